// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * File descriptors: closing, waiting and reading with a deadline.
 */
#ifndef RHA_LIB_BASE_FD_H
#define RHA_LIB_BASE_FD_H

#include "lib/base/clock.h"
#include <stddef.h>
#include <unistd.h>

static inline void cleanup_closep(int *fd)
{
    if (*fd >= 0)
        close(*fd);
}

/* Closes a descriptor when its variable goes out of scope, unless it is negative. */
#define cleanup_close __attribute__((cleanup(cleanup_closep)))

/* Closes the descriptor of a call that has just failed, and returns its negative errno value. */
[[nodiscard]] int close_with_errno(int fd);

/*
 * Waits until `fd` is ready for `events` (POLLIN, POLLOUT), has been closed by the peer, or has an
 * error. The descriptor is polled once even if the deadline has passed. Returns 0, -ETIMEDOUT, or
 * another negative errno value.
 */
[[nodiscard]] int fd_wait(int fd, short events, struct deadline deadline);

/*
 * Reads until end of file into a NUL-terminated string, which the caller frees. The first buffer is
 * large enough for `expected` bytes, so that realloc() leaves no partial copy of a password file in
 * memory. `deadline` is NULL for regular files, which never block. Returns 0, -EFBIG beyond `limit`
 * bytes, -ETIMEDOUT, or another negative errno value.
 */
[[nodiscard]] int fd_read_all(int fd, size_t expected, size_t limit,
                              const struct deadline *deadline, char **text);

#endif
