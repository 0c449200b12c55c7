// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Children on their way to exec. Everything here that runs in the child uses system calls only.
 */
#include "lib/process/child.h"

#include "lib/base/util.h"
#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <linux/close_range.h>
#include <poll.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/syscall.h>

int child_pipe(int fds[2])
{
    int fd;

    /* We may have been started without the standard ones, which child_prepare lays anew. */
    do
        fd = open("/dev/null", O_RDWR);
    while (fd >= 0 && fd <= STDERR_FILENO);
    cleanup_closep(&fd);
    return pipe2(fds, O_CLOEXEC) ? -errno : 0;
}

void child_send_status(int fd, struct child_status news)
{
    /* Whole or not at all (less than PIPE_BUF); with the parent gone there is nobody to tell. */
    ssize_t n = write(fd, &news, sizeof(news));

    (void)n;
}

void child_fail(int fd, int error)
{
    child_send_status(fd, (struct child_status){.error = error});
    _exit(127);
}

static void signals_reset(void)
{
    sigset_t none;

    /* Ignored signals and the mask survive exec, and ocf_main ignores SIGPIPE. */
    for (int signal_number = 1; signal_number < NSIG; signal_number++)
        signal(signal_number, SIG_DFL);
    sigemptyset(&none);
    sigprocmask(SIG_SETMASK, &none, NULL);
}

void child_prepare(int output, int news)
{
    int null = open("/dev/null", O_RDONLY), out = fcntl(output, F_DUPFD, STDERR_FILENO + 1);

    if (null < 0 || out < 0 || dup2(null, STDIN_FILENO) < 0 || dup2(out, STDOUT_FILENO) < 0 ||
        dup2(out, STDERR_FILENO) < 0 || close_range(STDERR_FILENO + 1, ~0U, CLOSE_RANGE_CLOEXEC))
        child_fail(news, errno);
    signals_reset();
}

/* For good, whatever the program runs: nobody gains rights by a program's mode or file
 * capabilities. A container that may not take them away has fewer itself. */
void child_keep_capabilities(uint64_t text_own)
{
    for (int i = 0; prctl(PR_CAPBSET_READ, i, 0, 0, 0) >= 0; i++)
        if (!(text_own >> i & 1))
            (void)prctl(PR_CAPBSET_DROP, i, 0, 0, 0);
    (void)prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0);
}

int child_become_user(const struct privileges *user)
{
    child_keep_capabilities(0);
    umask(077);
    if (setgroups(user->count, user->groups) || setresgid(user->gid, user->gid, user->gid) ||
        setresuid(user->uid, user->uid, user->uid))
        return -errno;
    return 0;
}

int child_read_status(int fd, struct deadline deadline, struct child_status *news)
{
    *news = (struct child_status){0};
    for (;;) {
        struct child_status item;
        int rc = fd_wait(fd, POLLIN, deadline);
        ssize_t n;

        if (rc)
            return rc;
        n = read(fd, &item, sizeof(item));
        if (n < 0 && errno == EINTR)
            continue;
        if (n < 0)
            return -errno;
        if (n != sizeof(item))
            return 0;
        news->pid = item.pid ? item.pid : news->pid;
        news->error = item.error ? item.error : news->error;
    }
}

int pidfd_of(pid_t pid)
{
    long fd = syscall(SYS_pidfd_open, pid, 0);

    return fd < 0 ? -errno : (int)fd;
}

int pidfd_kill(int pidfd, int signal)
{
    return syscall(SYS_pidfd_send_signal, pidfd, signal, NULL, 0) ? -errno : 0;
}

int pidfd_copy_fd(int pidfd, int fd)
{
    long taken = syscall(SYS_pidfd_getfd, pidfd, fd, 0);

    return taken < 0 ? -errno : (int)taken;
}
