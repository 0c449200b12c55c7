// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Code shared by run.c and start.c to prepare a child process for exec and to report failures to
 * the parent. It also wraps the pidfd system calls, which glibc provides only since 2.36.
 */
#ifndef RHA_LIB_PROCESS_CHILD_H
#define RHA_LIB_PROCESS_CHILD_H

#include "lib/base/clock.h"
#include "lib/base/privileges.h"
#include "lib/base/strlist.h"
#include "lib/process/sandbox.h"
#include <sys/types.h>

/*
 * A message from a child to its parent. The status pipe closes automatically on a successful exec.
 */
struct child_status {
    pid_t pid; /* The process that will run the program, or 0 if not reported. */
    int error; /* The errno value of a failure before exec, or 0. */
};

/*
 * Fills an empty list with the environment for a child of another user, who can read it: a fixed
 * PATH, and our time zone and locale.
 */
void child_minimal_environment(struct strlist *environment);

/* These create descriptors with close-on-exec set. They return 0 or a negative errno value. */
[[nodiscard]] int child_pipe(int fds[2]);
[[nodiscard]] int child_socket_pair(int fds[2]);
/* These functions send a status to the parent. child_fail() then exits. */
void child_send_status(int fd, struct child_status status);
[[noreturn]] void child_fail(int fd, int error);
/*
 * Prepares the child for exec. It resets all signals, connects standard input to `input` (or to
 * /dev/null if that is 0) and standard output and error to `output`, and marks all other
 * descriptors close-on-exec. On failure it calls child_fail().
 */
void child_prepare(int input, int output, int status_fd);
/*
 * Enters the sandbox, which may be NULL or closed, and executes the program at the path argv[0]. On
 * failure it calls child_fail().
 */
[[noreturn]] void child_exec(const struct sandbox *sandbox, const char *const *argv,
                             char *const *environment, int status_fd);
/*
 * Sets no_new_privs, which is inherited and cannot be undone. Set-user-ID bits and file
 * capabilities then have no effect. SELinux keeps the next program in our domain, unless its policy
 * allows `nnp_transition`; see docs/dev/architecture.md#selinux.
 */
void child_forbid_new_privileges(void);
/* Permanently drops all of the child's capabilities except those whose bit is set in `mask`. */
void child_keep_capabilities(uint64_t mask);
/*
 * Permanently switches the child to `user`, with umask 077. Until the next exec, that user cannot
 * read its memory, environment or descriptors. Returns 0 or a negative errno value.
 */
[[nodiscard]] int child_become_user(const struct privileges *user);
/*
 * Collects the child's messages until the pipe closes. Returns 0, -ETIMEDOUT, or another negative
 * errno value.
 */
[[nodiscard]] int child_read_status(int fd, struct deadline deadline, struct child_status *status);

/*
 * Returns a pidfd, which becomes readable when the process exits and which the caller closes.
 * Returns -ESRCH if there is no such process, or -ENOSYS under valgrind.
 */
[[nodiscard]] int pidfd_of(pid_t pid);
/*
 * Sends a signal. Returns 0, -ENOSYS if kill() must be used instead, or another negative errno
 * value.
 */
[[nodiscard]] int pidfd_kill(int pidfd, int signal);
/*
 * Duplicates descriptor `fd` of another process. Returns a descriptor that the caller closes,
 * -EPERM, or another negative errno value.
 */
[[nodiscard]] int pidfd_copy_fd(int pidfd, int fd);

#endif
