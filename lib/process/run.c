// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The program's output goes to a memfd, so it does not have to be read while the program runs. The
 * program gets its own process group, so that its children can be killed with it. It also dies with
 * this process, so that an agent that Pacemaker kills leaves nothing running.
 */
#include "lib/process/run.h"

#include "lib/base/file.h"
#include "lib/base/str.h"
#include "lib/process/child.h"
#include "lib/process/proc.h"
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <signal.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/wait.h>

/* Time for a killed process to exit, unless it is in uninterruptible sleep. */
constexpr int REAP_MS = 1000;
constexpr int CANCEL_POLL_MS = 100;

/*
 * Switches to `user` in a new session. A new session keeps the program from typing into the
 * terminal of the user who started us.
 */
static int drop_privileges(const struct privileges *user)
{
    if (setsid() < 0 || chdir("/") < 0)
        return -errno;
    return child_become_user(user);
}

[[noreturn]] static void run_child(const struct run_options *options, const char *const *argv,
                                   int output, int status_fd, pid_t parent)
{
    char *const *environment = options->environment ? options->environment->item : environ;
    int rc = options->user ? drop_privileges(options->user) : 0;

    if (rc)
        child_fail(status_fd, -rc);
    if (options->is_server)
        child_forbid_new_privileges();
    setpgid(0, 0);
    prctl(PR_SET_PDEATHSIG, SIGKILL); /* A change of user would reset this. */
    if (getppid() != parent)          /* The parent died before prctl(). */
        _exit(127);
    child_prepare(options->input, output, status_fd);
    if (options->inherited && fcntl(options->inherited, F_SETFD, 0) < 0)
        child_fail(status_fd, errno);
    if (options->sandbox)
        child_exec(options->sandbox, argv, environment, status_fd);
    execvpe(argv[0], (char *const *)argv, environment);
    child_fail(status_fd, errno);
}

/*
 * Waits for the program to exit rather than for its output to close, because a daemon that it
 * started may keep that open. The program stays a zombie until it is reaped, so its PID cannot be
 * reused, and proc_wait_gone() treats it as gone.
 */
static int wait_for_exit(pid_t pid, const struct run_options *options)
{
    struct deadline deadline = options->deadline;
    struct proc_id id;
    int rc = proc_identify(pid, &id);

    if (rc)
        return rc == -ESRCH ? 0 : rc;
    id.exe[0] = '\0'; /* The process may execute another program. */
    if (!options->should_continue)
        return proc_wait_gone(&id, deadline);
    do {
        rc = proc_wait_gone(&id, deadline_min(deadline, deadline_in(CANCEL_POLL_MS)));
    } while (rc == -ETIMEDOUT && !deadline_passed(deadline) &&
             options->should_continue(options->data));
    return rc;
}

static int wait_for_program(pid_t pid, int status_fd, const struct run_options *options,
                            struct run_result *result)
{
    struct child_status child;
    int rc = child_read_status(status_fd, options->deadline, &child), status = 0;

    if (!rc)
        rc = wait_for_exit(pid, options);
    if (rc) {
        kill(-pid, SIGKILL);
        kill(pid, SIGKILL); /* The child may not have created its process group yet. */
        (void)wait_for_exit(pid, &(struct run_options){.deadline = deadline_in(REAP_MS)});
    }
    if (waitpid(pid, &status, rc ? WNOHANG : 0) == pid)
        result->exit_code = WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
    if (rc)
        return rc;
    return -child.error;
}

/* Fixes the size of the output file, so that a program that never stops writing gets an error. */
static int limit_output(int fd)
{
    if (ftruncate(fd, RUN_OUTPUT_MAX) < 0)
        return -errno;
    return fcntl(fd, F_ADD_SEALS, F_SEAL_GROW) < 0 ? -errno : 0;
}

static int run(const struct run_options *options, const char *const *argv,
               struct run_result *result)
{
    cleanup_close int output = memfd_create("output", MFD_CLOEXEC | MFD_ALLOW_SEALING);
    pid_t parent = getpid(), pid;
    int status_pipe[2] = {-1, -1}, rc;

    *result = (struct run_result){};
    if (output < 0)
        return -errno;
    rc = limit_output(output);
    if (rc)
        return rc;
    rc = child_pipe(status_pipe);
    if (rc)
        return rc;
    pid = fork();
    if (pid == 0)
        run_child(options, argv, output, status_pipe[1], parent);
    rc = pid < 0 ? -errno : 0;
    close(status_pipe[1]);
    if (!rc) {
        rc = wait_for_program(pid, status_pipe[0], options, result);
        result->output = xcalloc(1, RUN_OUTPUT_MAX + 1);
        if (pread(output, result->output, RUN_OUTPUT_MAX, 0) < 0)
            *result->output = '\0';
    }
    close(status_pipe[0]);
    return rc;
}

int run_program_as(const struct run_options *options, const char *const *argv,
                   struct run_result *result)
{
    cleanup_strlist struct strlist minimal = {};
    struct run_options effective = *options;

    if (options->user && !options->environment) {
        child_minimal_environment(&minimal);
        effective.environment = &minimal;
    }
    return run(&effective, argv, result);
}

int run_program(const char *const *argv, struct deadline deadline, struct run_result *result)
{
    return run_program_as(&(struct run_options){.deadline = deadline}, argv, result);
}

/* Returns a copy of `path` that lives until the process exits. Equal paths share one copy. */
static const char *intern(const char *path)
{
    static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
    static struct strlist paths;
    const char *copy;
    size_t i = 0;

    pthread_mutex_lock(&lock);
    while (i < paths.count && !str_eq(paths.item[i], path))
        i++;
    if (i == paths.count)
        strlist_add(&paths, xstrdup(path));
    copy = paths.item[i];
    pthread_mutex_unlock(&lock);
    return copy;
}

const char *run_find_program(const char *name)
{
    static const char *const directories[] = {"/usr/bin", "/usr/sbin", "/usr/local/bin",
                                              "/usr/local/sbin"};
    char path[64];

    for (size_t i = 0; i < ARRAY_SIZE(directories); i++) {
        snprintf(path, sizeof(path), "%s/%s", directories[i], name);
        if (file_is_program(path))
            return intern(path);
    }
    return nullptr;
}

int run_instead(const char *const *argv)
{
    (void)signal(SIGPIPE, SIG_DFL);
    execv(argv[0], (char *const *)argv);
    return -errno;
}

const char *run_last_line(struct run_result *result)
{
    char *last = nullptr, *state = nullptr;

    for (char *line = strtok_r(result->output, "\r\n", &state); line;
         line = strtok_r(nullptr, "\r\n", &state))
        last = line;
    if (last)
        str_one_line(last);
    return last ? last : "";
}

char *run_describe_failure(const char *program, int rc, struct run_result *result)
{
    const char *line;

    if (rc == -ETIMEDOUT)
        return xasprintf("%s " RUN_TIMED_OUT, program);
    if (rc)
        return xasprintf("%s cannot be run: %s", program, strerror(-rc));
    if (result->exit_code > 128 && result->exit_code < 128 + NSIG)
        return xasprintf("%s was killed by signal %d", program, result->exit_code - 128);
    line = run_last_line(result);
    /* A tool that was asked for XML reports errors as XML, whose last line explains nothing. */
    if (!*line || *line == '<')
        return xasprintf("%s failed with exit code %d", program, result->exit_code);
    return xasprintf("%s failed with exit code %d: %s", program, result->exit_code, line);
}

void run_clear(struct run_result *result)
{
    free(result->output);
    *result = (struct run_result){};
}

int run_function(int (*function)(const void *data), const void *data)
{
    pid_t child;
    int status;

    fflush(nullptr);
    child = fork();
    if (child < 0)
        return -errno;
    if (child == 0) {
        (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
        status = function(data);
        fflush(nullptr);
        _exit(status);
    }
    while (waitpid(child, &status, 0) < 0) {
        if (errno != EINTR)
            return -errno;
    }
    return WIFEXITED(status) ? WEXITSTATUS(status) : -EINTR;
}

struct writer {
    int (*function)(const void *data, FILE *out);
    const void *data;
    FILE *out;
};

static int call_writer(const void *data)
{
    const struct writer *writer = data;

    return writer->function(writer->data, writer->out);
}

int run_function_output(int (*function)(const void *data, FILE *out), const void *data,
                        size_t limit, char **output)
{
    int fd = memfd_create("output", MFD_CLOEXEC), rc;
    struct writer writer = {function, data, fd < 0 ? nullptr : fdopen(fd, "w")};
    cleanup_free char *path = nullptr;

    if (!writer.out) {
        rc = -errno;
        cleanup_closep(&fd);
        return rc;
    }
    rc = run_function(call_writer, &writer);
    path = xasprintf("/proc/self/fd/%d", fd);
    (void)file_read(path, limit, output);
    fclose(writer.out);
    return rc;
}

pid_t run_detached(void (*function)(void *data, int to_parent), void *data, int *from_child)
{
    cleanup_close int null = open("/dev/null", O_RDWR | O_CLOEXEC);
    int ends[2], error;
    pid_t child;

    if (null < 0 || pipe2(ends, O_CLOEXEC) < 0)
        return -errno;
    child = fork();
    error = errno;
    if (child == 0) {
        close(ends[0]);
        (void)setsid();
        for (int fd = STDIN_FILENO; fd <= STDERR_FILENO; fd++)
            (void)dup2(null, fd);
        function(data, ends[1]);
        _exit(EXIT_SUCCESS);
    }
    close(ends[1]);
    if (child < 0) {
        close(ends[0]);
        return -error;
    }
    *from_child = ends[0];
    return child;
}
