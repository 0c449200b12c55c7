// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Starts a server or a companion, with its user, environment, capabilities and limit of open files.
 * The user, its groups and the log are looked up before the fork, so that there are only system
 * calls between fork and exec.
 */
#include "lib/process/proc.h"

#include "lib/base/privileges.h"
#include "lib/process/child.h"
#include <errno.h>
#include <fcntl.h>
#include <pwd.h>
#include <signal.h>
#include <sys/resource.h>
#include <sys/wait.h>

#define EXEC_MS 10000 /* from fork to exec; longer only where the program's file system hangs */

struct plan {
    const struct proc_spec *spec;
    bool switch_user;
    struct privileges user;
    struct strlist environment;
    int output;
};

/*
 * Variables that a server must not get: the agent's parameters (OCF_*, which may name secrets), the
 * settings of the cluster's daemons, and those of systemd's supervision: a server with `supervised
 * auto` would report itself to systemd as Pacemaker.
 */
static bool variable_is_private(const char *variable)
{
    static const char *const prefixes[] = {
        "OCF_", "HA_", "PCMK_", "CRM_", "NOTIFY_SOCKET=", "LISTEN_", "WATCHDOG_", "UPSTART_JOB=",
    };

    for (size_t i = 0; i < ARRAY_SIZE(prefixes); i++)
        if (str_starts(variable, prefixes[i]))
            return true;
    return false;
}

/* 0; -ENOENT: no such user; -EPERM. */
static int plan_user(const char *name, struct plan *plan)
{
    const struct passwd *user;

    errno = 0;
    user = name ? getpwnam(name) : NULL;
    if (name && !user)
        return errno && errno != ESRCH ? -errno : -ENOENT;
    if (!name || user->pw_uid == geteuid())
        return 0;
    if (geteuid() != 0)
        return -EPERM;
    plan->user = privileges_of_user(name);
    plan->switch_user = true;
    return 0;
}

static void nofile_raise(uint64_t wanted)
{
    struct rlimit limit, more = {.rlim_cur = wanted};

    if (wanted == 0 || getrlimit(RLIMIT_NOFILE, &limit))
        return;
    more.rlim_max = wanted > limit.rlim_max ? wanted : limit.rlim_max;
    if (setrlimit(RLIMIT_NOFILE, &more) == 0) /* root may, up to fs.nr_open */
        return;
    limit.rlim_cur = limit.rlim_max;
    setrlimit(RLIMIT_NOFILE, &limit);
}

static int user_become(const struct plan *plan)
{
    if (plan->switch_user)
        return child_become_user(&plan->user);
    if (plan->spec->capabilities)
        child_keep_capabilities(plan->spec->capabilities);
    return 0;
}

/* The grandchild. */
static _Noreturn void server_become(const struct plan *plan, int news)
{
    const char *const *argv = plan->spec->argv;
    int rc;

    nofile_raise(plan->spec->nofile);
    rc = user_become(plan);
    if (rc == 0 && chdir(plan->spec->dir ? plan->spec->dir : "/"))
        rc = -errno;
    if (rc)
        child_fail(news, -rc);
    child_prepare(plan->output, news);
    execve(argv[0], (char *const *)argv,
           plan->spec->environment ? plan->spec->environment->item : plan->environment.item);
    child_fail(news, errno);
}

/* The child. It ends at once, so that the server's parent is PID 1. */
static _Noreturn void server_detach(const struct plan *plan, int news)
{
    pid_t pid;

    if (setsid() < 0)
        child_fail(news, errno);
    pid = fork();
    if (pid < 0)
        child_fail(news, errno);
    if (pid == 0)
        server_become(plan, news);
    child_send_status(news, (struct child_status){.pid = pid});
    _exit(0);
}

static int server_hear(int news_fd, struct proc_id *id)
{
    struct child_status news;
    int rc = child_read_status(news_fd, deadline_in(EXEC_MS), &news);
    int found = proc_identify(news.pid, id);

    if (rc && found == 0)
        proc_signal(id, SIGKILL); /* the server's process hangs before exec */
    if (rc == 0)
        rc = news.error ? -news.error : found;
    if (rc)
        *id = (struct proc_id){0};
    return rc;
}

static int plan_carry_out(const struct plan *plan, struct proc_id *id)
{
    int news[2];
    int rc = child_pipe(news);
    pid_t child;

    if (rc)
        return rc;
    child = fork();
    if (child == 0)
        server_detach(plan, news[1]);
    rc = child < 0 ? -errno : 0;
    close(news[1]);
    if (rc == 0) {
        rc = server_hear(news[0], id);
        while (waitpid(child, NULL, 0) < 0 && errno == EINTR)
            ;
    }
    close(news[0]);
    return rc;
}

int proc_start(const struct proc_spec *spec, struct proc_id *id)
{
    struct plan plan = {.spec = spec};
    int rc = plan_user(spec->user, &plan);

    *id = (struct proc_id){0};
    if (rc)
        return rc;
    plan.output = open(spec->log_path ? spec->log_path : "/dev/null",
                       O_WRONLY | O_CLOEXEC | O_NOCTTY | O_APPEND | O_CREAT | O_NOFOLLOW, 0600);
    if (plan.output < 0)
        return -errno;
    for (char **variable = environ; variable && *variable; variable++)
        if (!variable_is_private(*variable))
            strlist_add(&plan.environment, xstrdup(*variable));
    rc = plan_carry_out(&plan, id);
    strlist_clear(&plan.environment);
    close(plan.output);
    return rc;
}

int proc_exec(const char *path, char *const *argv)
{
    sigset_t none;

    sigemptyset(&none);
    sigprocmask(SIG_SETMASK, &none, NULL);
    execv(path, argv);
    return -errno;
}
