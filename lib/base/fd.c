// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * File descriptors: closing, waiting and reading with a deadline.
 */
#include "lib/base/fd.h"

#include "lib/base/memory.h"
#include <errno.h>
#include <limits.h>
#include <poll.h>
#include <sys/param.h>

int close_with_errno(int fd)
{
    int rc = -errno;

    close(fd);
    return rc;
}

/* If a signal interrupts poll(), it is restarted with the remaining time. */
int fd_wait(int fd, short events, struct deadline deadline)
{
    for (;;) {
        struct pollfd entry = {.fd = fd, .events = events};
        int ready = poll(&entry, 1, (int)MIN(deadline_left_ms(deadline), INT_MAX));

        if (ready > 0)
            return entry.revents & POLLNVAL ? -EBADF : 0;
        if (ready < 0 && errno != EINTR)
            return -errno;
        if (deadline_passed(deadline))
            return -ETIMEDOUT;
    }
}

/* The size is not known in advance, because files in /proc report a size of 0. */
int fd_read_all(int fd, size_t expected, size_t limit, const struct deadline *deadline, char **text)
{
    cleanup_free char *buffer = nullptr;
    size_t length = 0, size = 0;
    ssize_t n;

    do {
        int rc = deadline ? fd_wait(fd, POLLIN, *deadline) : 0;

        if (rc)
            return rc;
        if (length + 1 >= size) {
            size = size ? size * 2 : expected + 4096;
            char *larger = realloc(buffer, size);

            if (!larger)
                abort();
            buffer = larger;
        }
        n = read(fd, buffer + length, size - 1 - length);
        if (n < 0 && errno != EINTR && errno != EAGAIN)
            return -errno;
        length += n > 0 ? (size_t)n : 0;
        if (length > limit)
            return -EFBIG;
        /* A peer that sends data continuously must not defeat the deadline. */
        if (n && deadline && deadline_passed(*deadline))
            return -ETIMEDOUT;
    } while (n);
    buffer[length] = '\0';
    *text = steal_pointer(&buffer);
    return 0;
}
