<?php
// SPDX-License-Identifier: GPL-2.0-or-later
// Each request opens a session on a new connection. A job is accepted when its session was saved
// without a warning, and done when a later request finds the data in it.

const UNREAD = 3; // The newest sessions are left unread, so that a failover can lose them.

function record($kind, $value)
{
    $line = sprintf("%.3f %s %s\n", microtime(true), $kind, preg_replace('/\s+/', ' ', $value));
    file_put_contents('records', $line, FILE_APPEND);
}

// Returns true if the request had neither a warning nor an exception.
function request($id, $handler)
{
    $succeeded = true;
    set_error_handler(function ($level, $message) use (&$succeeded) {
        record('error', "Warning: $message");
        $succeeded = false;
    });
    try {
        require 'settings.php';
        session_id($id);
        if (session_start(['use_cookies' => 0, 'cache_limiter' => ''])) {
            $handler();
            session_write_close();
        }
    } catch (Throwable $error) {
        record('error', get_class($error) . ': ' . $error->getMessage());
        $succeeded = false;
        session_abort();
    }
    restore_error_handler();
    return $succeeded;
}

function recorded($kind)
{
    preg_match_all("/ $kind (.*)/", file_get_contents('records'), $matches);
    return $matches[1];
}

$saved = array_diff(recorded('accepted'), recorded('done')); // Left by a process that was killed
for ($number = 0; ; $number++) {
    $job = getmypid() . "-$number";
    if (request($job, fn () => $_SESSION['job'] = $job)) {
        record('accepted', $job);
        $saved[] = $job;
    }
    $read = function () use (&$found) {
        $found = $_SESSION['job'] ?? null;
    };
    while (count($saved) > UNREAD && request($saved[0], $read)) {
        if (array_shift($saved) === $found) {
            record('done', $found);
        }
    }
    usleep(200000);
}
