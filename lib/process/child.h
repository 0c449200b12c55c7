// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * What run and start have in common: a child that becomes a program, or tells why it could not. And
 * handles of processes (pidfd), for which glibc has functions since 2.36 only.
 */
#ifndef RHA_LIB_PROCESS_CHILD_H
#define RHA_LIB_PROCESS_CHILD_H

#include "lib/base/clock.h"
#include "lib/base/privileges.h"
#include <sys/types.h>

/* What a child writes into its pipe. The pipe closes by itself when the child becomes the program.
 */
struct child_status {
    pid_t pid; /* of the process that will be the program; 0: not told */
    int error; /* why that process could not become the program; 0: not told */
};

/* Makes the pipe; both ends close on exec. 0 or -errno. */
int child_pipe(int fds[2]);
/* In the child. child_fail also ends it. */
void child_send_status(int fd, struct child_status news);
_Noreturn void child_fail(int fd, int error);
/*
 * In the child: signals as a fresh process has them, standard input from /dev/null, standard output
 * and error to `output`, every other descriptor closed on exec. Else it ends by child_fail.
 */
void child_prepare(int output, int news);
/* In the child: permanently drops all capabilities except those whose bit is set in `kept`. */
void child_keep_capabilities(uint64_t text_own);
/* In the child: permanently becomes that user, with umask 077. Returns 0 or -errno. */
int child_become_user(const struct privileges *user);
/* In the parent: gathers news until the pipe closes. 0; -ETIMEDOUT; -errno. */
int child_read_status(int fd, struct deadline deadline, struct child_status *news);

/* Returns a descriptor that is readable once the process has ended, the caller's; -ESRCH; -ENOSYS:
 * under valgrind. */
int pidfd_of(pid_t pid);
/* 0; -ENOSYS: the signal has to be sent by pid; -errno. */
int pidfd_kill(int pidfd, int signal);
/* Returns a copy of that process's descriptor `fd`, the caller's; -EPERM; -errno. */
int pidfd_copy_fd(int pidfd, int fd);

#endif
