// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Starts a server or helper daemon with its user, environment, capabilities and open file limit.
 * The user and its groups are resolved and the log is opened before the fork, so that only system
 * calls are needed between fork and exec.
 */
#include "lib/process/proc.h"

#include "lib/base/fd.h"
#include "lib/base/privileges.h"
#include "lib/base/str.h"
#include "lib/process/child.h"
#include <errno.h>
#include <fcntl.h>
#include <pwd.h>
#include <signal.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/wait.h>

constexpr int EXEC_MS = 10000; /* Time from fork to exec, exceeded only if a file system hangs. */

struct launch {
    const struct proc_spec *spec;
    bool switch_user;
    struct privileges user;
    struct strlist environment;
    int output;
    char oom_score[12]; /* Empty if it is inherited. */
};

/*
 * Returns true for variables that a daemon must not inherit: the agent's parameters (OCF_*), which
 * may refer to secrets, the settings of the cluster daemons, and those of systemd's service
 * supervision. With the latter, a server with `supervised auto` would notify systemd on behalf of
 * Pacemaker.
 */
static bool is_private_variable(const char *variable)
{
    static const char *const prefixes[] = {
        "OCF_", "HA_", "PCMK_", "CRM_", "NOTIFY_SOCKET=", "LISTEN_", "WATCHDOG_", "UPSTART_JOB=",
    };

    for (size_t i = 0; i < ARRAY_SIZE(prefixes); i++)
        if (str_starts(variable, prefixes[i]))
            return true;
    return false;
}

static void inherit_environment(struct strlist *environment)
{
    for (char **variable = environ; variable && *variable; variable++)
        if (!is_private_variable(*variable))
            strlist_add(environment, xstrdup(*variable));
}

/*
 * Resolves the user to run as. Returns 0, -ENOENT if it does not exist, -EPERM if we are not root,
 * or another negative errno value.
 */
static int resolve_user(const char *name, struct launch *launch)
{
    const struct passwd *user;

    if (!name)
        return 0;
    errno = 0;
    user = getpwnam(name);
    if (!user)
        return errno && errno != ESRCH ? -errno : -ENOENT;
    if (user->pw_uid == geteuid())
        return 0;
    if (geteuid() != 0)
        return -EPERM;
    launch->user = privileges_of_user(name);
    launch->switch_user = true;
    return 0;
}

static void raise_nofile_limit(uint64_t wanted)
{
    struct rlimit limit, raised = {.rlim_cur = wanted};

    if (wanted == 0 || getrlimit(RLIMIT_NOFILE, &limit))
        return;
    raised.rlim_max = wanted > limit.rlim_max ? wanted : limit.rlim_max;
    /* Only root may raise the hard limit, and only up to fs.nr_open. */
    if (setrlimit(RLIMIT_NOFILE, &raised) == 0)
        return;
    limit.rlim_cur = limit.rlim_max;
    setrlimit(RLIMIT_NOFILE, &limit);
}

static void set_oom_score(const char *score)
{
    cleanup_close int fd = *score ? open("/proc/self/oom_score_adj", O_WRONLY | O_CLOEXEC) : -1;

    if (fd >= 0)
        (void)!write(fd, score, strlen(score));
}

static int drop_privileges(const struct launch *launch)
{
    child_forbid_new_privileges();
    if (launch->switch_user)
        return child_become_user(&launch->user);
    if (launch->spec->capabilities)
        child_keep_capabilities(launch->spec->capabilities);
    return 0;
}

/* Runs in the grandchild, which becomes the daemon. */
[[noreturn]] static void exec_daemon(const struct launch *launch, int status_fd)
{
    const struct strlist *environment =
        launch->spec->environment ? launch->spec->environment : &launch->environment;
    int rc;

    raise_nofile_limit(launch->spec->nofile);
    set_oom_score(launch->oom_score);
    rc = drop_privileges(launch);
    if (rc == 0 && chdir(launch->spec->dir ? launch->spec->dir : "/"))
        rc = -errno;
    if (rc)
        child_fail(status_fd, -rc);
    child_prepare(launch->spec->input, launch->output, status_fd);
    child_exec(launch->spec->sandbox, launch->spec->argv, environment->item, status_fd);
}

/* Runs in the intermediate child, which exits so that the daemon is reparented to init. */
[[noreturn]] static void detach(const struct launch *launch, int status_fd)
{
    pid_t pid;

    if (setsid() < 0)
        child_fail(status_fd, errno);
    pid = fork();
    if (pid < 0)
        child_fail(status_fd, errno);
    if (pid == 0)
        exec_daemon(launch, status_fd);
    child_send_status(status_fd, (struct child_status){.pid = pid});
    _exit(0);
}

static int wait_for_exec(int status_fd, struct proc_id *id)
{
    struct child_status status;
    int rc = child_read_status(status_fd, deadline_in(EXEC_MS), &status);
    int identify_rc = proc_identify(status.pid, id);

    if (rc && identify_rc == 0)
        (void)proc_signal(id, SIGKILL); /* The process is stuck before exec. */
    if (rc == 0)
        rc = status.error ? -status.error : identify_rc;
    if (rc)
        *id = (struct proc_id){};
    return rc;
}

static int spawn(const struct launch *launch, struct proc_id *id)
{
    int status_pipe[2];
    int rc = child_pipe(status_pipe);
    pid_t child;

    if (rc)
        return rc;
    child = fork();
    if (child == 0)
        detach(launch, status_pipe[1]);
    rc = child < 0 ? -errno : 0;
    close(status_pipe[1]);
    if (rc == 0) {
        rc = wait_for_exec(status_pipe[0], id);
        while (waitpid(child, nullptr, 0) < 0 && errno == EINTR)
            ;
    }
    close(status_pipe[0]);
    return rc;
}

int proc_start(const struct proc_spec *spec, struct proc_id *id)
{
    struct launch launch = {.spec = spec};
    int rc = resolve_user(spec->user, &launch);

    *id = (struct proc_id){};
    if (rc)
        return rc;
    launch.output = open(spec->log_path ? spec->log_path : "/dev/null",
                         O_WRONLY | O_CLOEXEC | O_NOCTTY | O_APPEND | O_CREAT | O_NOFOLLOW, 0600);
    if (launch.output < 0)
        return -errno;
    if (spec->user || spec->changes_user)
        child_minimal_environment(&launch.environment);
    else
        inherit_environment(&launch.environment);
    if (spec->oom_score_adj)
        snprintf(launch.oom_score, sizeof(launch.oom_score), "%d", spec->oom_score_adj);
    rc = spawn(&launch, id);
    strlist_clear(&launch.environment);
    close(launch.output);
    return rc;
}

int proc_exec(const char *path, char *const *argv)
{
    sigset_t none;

    sigemptyset(&none);
    sigprocmask(SIG_SETMASK, &none, nullptr);
    execv(path, argv);
    return -errno;
}
