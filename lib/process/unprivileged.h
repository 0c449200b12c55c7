// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Lets root hand work on untrusted input to a program that has no privileges. That program runs as
 * "nobody", without groups or capabilities. It can neither gain privileges nor start processes, and
 * only root can read its memory. It inherits no descriptor but its connection to the caller.
 *
 * Requests and replies are lists of strings. The program serves one request after another, and
 * exits when the connection closes. Its replies are not trusted.
 */
#ifndef RHA_LIB_PROCESS_UNPRIVILEGED_H
#define RHA_LIB_PROCESS_UNPRIVILEGED_H

#include "lib/process/proc.h"

#define UNPRIVILEGED_REPLY_MAX 65536 /* In bytes. */

/* The caller sets the first two fields of a zeroed struct. One thread at a time may use it. */
struct unprivileged {
    const char *program; /* The path of a program whose main() calls unprivileged_serve(). */
    size_t reply_max;    /* In bytes, or 0 for UNPRIVILEGED_REPLY_MAX. */
    struct proc_id process;
    int fd; /* The connection. It is valid while process.pid is not 0. */
};

/*
 * Sends a request and appends the reply, which has only printable ASCII characters, to *reply. The
 * program is started if it is not running. Returns 0, -ETIMEDOUT, -ECONNRESET if the program has
 * exited, -EBADMSG if the reply is too large or malformed, or an error of proc_start(). After a
 * failure the program has been killed, and the next call starts it again.
 */
[[nodiscard]] int unprivileged_call(struct unprivileged *child, const struct strlist *request,
                                    struct deadline deadline, struct strlist *reply);
/* Kills the program if it is running. */
void unprivileged_close(struct unprivileged *child);
#define cleanup_unprivileged __attribute__((cleanup(unprivileged_close)))

/* Appends the reply to *reply. Characters that are not printable are sent as question marks. */
typedef void unprivileged_fn(const struct strlist *request, struct strlist *reply);

/* Drops all privileges, serves the requests on standard input, and exits. */
[[noreturn]] void unprivileged_serve(unprivileged_fn *handle);

#endif
