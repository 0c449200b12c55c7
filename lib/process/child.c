// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The functions that run in the child, between fork and exec, use only system calls.
 */
#include "lib/process/child.h"

#include "lib/base/fd.h"
#include "lib/base/str.h"
#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <linux/close_range.h>
#include <linux/seccomp.h>
#include <poll.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>

void child_minimal_environment(struct strlist *environment)
{
    /* These decide the time stamps in a server's log, and the order of Redis's SORT. */
    static const char *const kept[] = {"TZ=", "LANG=", "LC_ALL=", "LC_COLLATE="};

    strlist_add(environment,
                xstrdup("PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"));
    for (char **variable = environ; variable && *variable; variable++) {
        for (size_t i = 0; i < ARRAY_SIZE(kept); i++)
            if (str_starts(*variable, kept[i]))
                strlist_add(environment, xstrdup(*variable));
    }
}

/*
 * Opens the standard descriptors that are closed. Otherwise a new descriptor could get one of their
 * numbers, and child_prepare() would overwrite it.
 */
static void fill_standard_descriptors(void)
{
    int fd;

    do
        fd = open("/dev/null", O_RDWR);
    while (fd >= 0 && fd <= STDERR_FILENO);
    cleanup_closep(&fd);
}

int child_pipe(int fds[2])
{
    fill_standard_descriptors();
    return pipe2(fds, O_CLOEXEC) ? -errno : 0;
}

int child_socket_pair(int fds[2])
{
    fill_standard_descriptors();
    return socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, fds) ? -errno : 0;
}

void child_send_status(int fd, struct child_status status)
{
    /*
     * The write is atomic because it is smaller than PIPE_BUF. It fails only if the parent has
     * exited.
     */
    ssize_t n = write(fd, &status, sizeof(status));

    (void)n;
}

void child_fail(int fd, int error)
{
    child_send_status(fd, (struct child_status){.error = error});
    _exit(127);
}

static void reset_signals(void)
{
    sigset_t none;

    /* Ignored signals and the mask survive exec, and ocf_main ignores SIGPIPE. */
    for (int signal_number = 1; signal_number < NSIG; signal_number++)
        signal(signal_number, SIG_DFL);
    sigemptyset(&none);
    sigprocmask(SIG_SETMASK, &none, nullptr);
}

static int redirect_descriptors(int output)
{
    int null = open("/dev/null", O_RDONLY);
    int copy = fcntl(output, F_DUPFD, STDERR_FILENO + 1);

    if (null < 0 || copy < 0)
        return -errno;
    if (dup2(null, STDIN_FILENO) < 0)
        return -errno;
    if (dup2(copy, STDOUT_FILENO) < 0 || dup2(copy, STDERR_FILENO) < 0)
        return -errno;
    return close_range(STDERR_FILENO + 1, ~0U, CLOSE_RANGE_CLOEXEC) ? -errno : 0;
}

void child_prepare(int input, int output, int status_fd)
{
    int rc = redirect_descriptors(output);

    if (rc)
        child_fail(status_fd, -rc);
    if (input && dup2(input, STDIN_FILENO) < 0)
        child_fail(status_fd, errno);
    reset_signals();
}

static int enter_sandbox(const struct sandbox *sandbox)
{
    child_forbid_new_privileges();
    if (sandbox->ruleset >= 0 && syscall(SYS_landlock_restrict_self, sandbox->ruleset, 0))
        return -errno;
    if (sandbox->filter.len && syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER, 0, &sandbox->filter))
        return -errno;
    return 0;
}

void child_exec(const struct sandbox *sandbox, const char *const *argv, char *const *environment,
                int status_fd)
{
    int rc = sandbox ? enter_sandbox(sandbox) : 0;

    if (rc)
        child_fail(status_fd, -rc);
    if (sandbox)
        syscall(SYS_execve, argv[0], argv, environment, sandbox->key[0], sandbox->key[1]);
    else
        execve(argv[0], (char *const *)argv, environment);
    child_fail(status_fd, errno);
}

void child_forbid_new_privileges(void)
{
    (void)prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0);
}

/*
 * The restriction is inherited, and neither set-user-ID bits nor file capabilities can lift it.
 * Errors are ignored, because a container that forbids dropping capabilities has already reduced
 * them.
 */
void child_keep_capabilities(uint64_t mask)
{
    for (int i = 0; prctl(PR_CAPBSET_READ, i, 0, 0, 0) >= 0; i++)
        if (!(mask >> i & 1))
            (void)prctl(PR_CAPBSET_DROP, i, 0, 0, 0);
    child_forbid_new_privileges();
}

int child_become_user(const struct privileges *user)
{
    child_keep_capabilities(0);
    umask(077);
    if (setgroups(user->count, user->groups))
        return -errno;
    if (setresgid(user->gid, user->gid, user->gid))
        return -errno;
    if (setresuid(user->uid, user->uid, user->uid))
        return -errno;
    return prctl(PR_SET_DUMPABLE, 0) ? -errno : 0;
}

int child_read_status(int fd, struct deadline deadline, struct child_status *status)
{
    *status = (struct child_status){};
    for (;;) {
        struct child_status message;
        int rc = fd_wait(fd, POLLIN, deadline);
        ssize_t n;

        if (rc)
            return rc;
        n = read(fd, &message, sizeof(message));
        if (n < 0 && errno == EINTR)
            continue;
        if (n < 0)
            return -errno;
        if (n != sizeof(message))
            return 0;
        if (message.pid)
            status->pid = message.pid;
        if (message.error)
            status->error = message.error;
    }
}

int pidfd_of(pid_t pid)
{
    long fd = syscall(SYS_pidfd_open, pid, 0);

    return fd < 0 ? -errno : (int)fd;
}

int pidfd_kill(int pidfd, int signal)
{
    return syscall(SYS_pidfd_send_signal, pidfd, signal, nullptr, 0) ? -errno : 0;
}

int pidfd_copy_fd(int pidfd, int fd)
{
    long copy = syscall(SYS_pidfd_getfd, pidfd, fd, 0);

    return copy < 0 ? -errno : (int)copy;
}
