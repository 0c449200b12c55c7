<?php
// SPDX-License-Identifier: GPL-2.0-or-later
// Two of these compete for a locked session in test_public_reports.py. The one that gets the lock
// holds it until the test creates the file `finish`.

function record($kind)
{
    file_put_contents('records', sprintf("%.3f %s %d\n", microtime(true), $kind, getmypid()), FILE_APPEND);
}

require 'settings.php';
ini_set('redis.session.locking_enabled', 1);
ini_set('redis.session.lock_retries', -1);
ini_set('redis.session.lock_expire', 20);
session_id('locked');
record('started');
try {
    session_start(['use_cookies' => 0, 'cache_limiter' => '']);
    while (!file_exists('finish')) {
        usleep(100000);
    }
    session_write_close();
} finally {
    record('done');
    sleep(3600);
}
