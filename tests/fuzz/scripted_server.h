// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Makes every Redis connection to a Unix socket receive a script. A read ends at each "|", as it
 * would at the end of a reply, and the connection is closed at the end of the script. A real server
 * would need a thread, and would make the result depend on timing.
 */
#ifndef RHA_FUZZ_SCRIPTED_SERVER_H
#define RHA_FUZZ_SCRIPTED_SERVER_H

#include <sys/param.h>
#include <sys/socket.h>

#define SCRIPT_PAUSE '|'

/* What the server has not sent yet. The target sets this before it connects. */
static struct {
    const char *next;
    size_t left;
} script;

/* Returns a socket that is always readable, and on which sending fails, which is not fatal. */
static int connect_to_script(const char *path)
{
    int ends[2];

    require(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, ends) == 0);
    close(ends[1]);
    return ends[0];
}

static ssize_t receive_script(int fd, void *bytes, size_t size, int flags)
{
    size_t count = 0;

    for (; script.left && *script.next == SCRIPT_PAUSE; script.left--)
        script.next++;
    while (count < MIN(size, script.left) && script.next[count] != SCRIPT_PAUSE)
        count++;
    memcpy(bytes, script.next, count);
    script.next += count;
    script.left -= count;
    return (ssize_t)count;
}

#define fd_unix_connect connect_to_script
#define recv            receive_script
#include "lib/redis/wire.c"
#undef fd_unix_connect
#undef recv

#endif
