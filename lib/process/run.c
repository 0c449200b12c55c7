// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Runs a program to its end. Its output goes into memory that has a descriptor, so that nobody has
 * to read while it runs. It has a process group of its own, so that what it started can be killed
 * with it, and dies with this process, so that an agent that Pacemaker kills leaves nothing.
 */
#include "lib/process/run.h"

#include "lib/base/util.h"
#include "lib/process/child.h"
#include "lib/process/proc.h"
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/wait.h>

#define REAP_MS 1000 /* for a killed process to be gone; longer only in uninterruptible sleep */
#define ASK_MS  100

/* A new session keeps the program from typing into the terminal of the user who started us. */
static int drop_privileges(const struct privileges *user)
{
    if (setsid() < 0 || chdir("/") < 0)
        return -errno;
    return child_become_user(user);
}

static _Noreturn void run_child(const struct run_options *how, const char *const *argv, int output,
                                int news, pid_t parent)
{
    int rc = how->user ? drop_privileges(how->user) : 0;

    if (rc)
        child_fail(news, -rc);
    setpgid(0, 0);
    prctl(PR_SET_PDEATHSIG, SIGKILL); /* A change of user would reset this. */
    if (getppid() != parent)          /* the parent died before prctl() */
        _exit(127);
    child_prepare(output, news);
    if (how->input && dup2(how->input, STDIN_FILENO) < 0)
        child_fail(news, errno);
    execvpe(argv[0], (char *const *)argv, how->environment ? how->environment->item : environ);
    child_fail(news, errno);
}

/* Waits for the end of the program, not of its output: a daemon that it started may keep that open.
 * It becomes a zombie, which is gone for proc_wait_gone(), and has its number until it is reaped.
 */
static int wait_for_end(pid_t pid, const struct run_options *how)
{
    struct deadline deadline = how->deadline;
    struct proc_id id;
    int rc = proc_identify(pid, &id);

    if (rc)
        return rc == -ESRCH ? 0 : rc;
    id.exe[0] = '\0'; /* it may go on as another program */
    if (!how->should_continue)
        return proc_wait_gone(&id, deadline);
    do {
        rc = proc_wait_gone(&id, deadline_min(deadline, deadline_in(ASK_MS)));
    } while (rc == -ETIMEDOUT && !deadline_passed(deadline) && how->should_continue(how->data));
    return rc;
}

static int wait_for_program(pid_t pid, int news_fd, const struct run_options *how,
                            struct run_result *result)
{
    struct child_status news;
    int rc = child_read_status(news_fd, how->deadline, &news), status = 0;

    if (!rc)
        rc = wait_for_end(pid, how);
    if (rc) {
        kill(-pid, SIGKILL);
        kill(pid, SIGKILL); /* not yet in its group */
        (void)wait_for_end(pid, &(struct run_options){.deadline = deadline_in(REAP_MS)});
    }
    if (waitpid(pid, &status, rc ? WNOHANG : 0) == pid)
        result->exit_code = WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
    return rc ? rc : -news.error;
}

int run_program_as(const struct run_options *how, const char *const *argv,
                   struct run_result *result)
{
    cleanup_close int output = memfd_create("output", MFD_CLOEXEC | MFD_ALLOW_SEALING);
    pid_t parent = getpid(), pid;
    int news[2] = {-1, -1}, rc;

    *result = (struct run_result){0};
    /* Who writes more than there is room for gets an error: it may write for ever. */
    rc = output < 0 || ftruncate(output, RUN_OUTPUT_MAX) || fcntl(output, F_ADD_SEALS, F_SEAL_GROW)
             ? -errno
             : child_pipe(news);
    if (rc)
        return rc;
    pid = fork();
    if (pid == 0)
        run_child(how, argv, output, news[1], parent);
    rc = pid < 0 ? -errno : 0;
    close(news[1]);
    if (!rc) {
        rc = wait_for_program(pid, news[0], how, result);
        result->output = xcalloc(1, RUN_OUTPUT_MAX + 1);
        if (pread(output, result->output, RUN_OUTPUT_MAX, 0) < 0)
            *result->output = '\0';
    }
    close(news[0]);
    return rc;
}

int run_program(const char *const *argv, struct deadline deadline, struct run_result *result)
{
    return run_program_as(&(struct run_options){.deadline = deadline}, argv, result);
}

const char *run_last_line(struct run_result *result)
{
    char *last = NULL, *state = NULL;

    for (char *line = strtok_r(result->output, "\r\n", &state); line;
         line = strtok_r(NULL, "\r\n", &state))
        last = line;
    if (last)
        str_one_line(last);
    return last ? last : "";
}

void run_clear(struct run_result *result)
{
    free(result->output);
    *result = (struct run_result){0};
}

int run_function(int (*function)(const void *data), const void *data)
{
    pid_t child;
    int status;

    fflush(NULL);
    child = fork();
    if (child < 0)
        return -errno;
    if (child == 0) {
        (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
        status = function(data);
        fflush(NULL);
        _exit(status);
    }
    while (waitpid(child, &status, 0) < 0) {
        if (errno != EINTR)
            return -errno;
    }
    return WIFEXITED(status) ? WEXITSTATUS(status) : -EINTR;
}
