// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Tests what a daemon inherits and what it does not, and how a failed start is reported.
 */
#include "lib/process/proc.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
// cmocka wants setjmp, stdarg and stddef before it
#include <cmocka.h>

#include <linux/capability.h>
#include <pwd.h>
#include <sys/resource.h>

#include "server_run.h"

/* Reads a file in /proc/PID, with NULs replaced by spaces. The caller frees the result. */
static char *proc_text(pid_t pid, const char *name)
{
    cleanup_free char *path = xasprintf("/proc/%d/%s", pid, name);
    char *text = xcalloc(1, 65536);
    cleanup_close int fd = open(path, O_RDONLY);
    ssize_t n = read(fd, text, 65535);

    assert_true(n >= 0);
    for (ssize_t i = 0; i < n; i++)
        if (text[i] == '\0')
            text[i] = ' ';
    return text;
}

static char *proc_link(pid_t pid, const char *name)
{
    cleanup_free char *path = xasprintf("/proc/%d/%s", pid, name);

    return realpath(path, nullptr);
}

/* The daemon is not our child, so the teardown must kill it if a test fails halfway. */
static struct proc_id started;

static int start(const struct proc_spec *spec, struct proc_id *id)
{
    int rc = proc_start(spec, id);

    started = *id;
    return rc;
}

static int kill_started(void **state)
{
    return started.pid ? proc_terminate(&started, SIGKILL, 0, test_deadline()) : 0;
}

/* valgrind emulates the soft limit instead of passing it to the kernel. */
static bool limits_reach_the_kernel(void)
{
    struct rlimit before, limit;
    cleanup_free char *text = nullptr;

    assert_int_equal(getrlimit(RLIMIT_NOFILE, &before), 0);
    limit = before;
    limit.rlim_cur = 98;
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &limit), 0);
    text = proc_text(getpid(), "limits");
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &before), 0);
    return strstr(text, "Max open files            98 ");
}

static void daemon_is_fully_detached(void **state)
{
    const char *const argv[] = {"/bin/sleep", "1000", nullptr};
    struct proc_spec spec = {.argv = argv};
    cleanup_free char *input = nullptr, *output = nullptr, *cwd = nullptr, *status = nullptr;
    cleanup_close int null = open("/dev/null", O_RDONLY | O_CLOEXEC);
    int leak = dup2(null, 77); /* This descriptor is not close-on-exec. */
    struct proc_id id;
    sigset_t blocked;
    const char *ignored;

    sigemptyset(&blocked);
    sigaddset(&blocked, SIGTERM);
    sigprocmask(SIG_BLOCK, &blocked, nullptr);
    signal(SIGPIPE, SIG_IGN);
    assert_int_equal(start(&spec, &id), 0);
    sigprocmask(SIG_UNBLOCK, &blocked, nullptr);
    close(leak);
    assert_true(proc_runs_binary(&id, "/bin/sleep")); /* exec has already happened. */
    assert_int_equal(proc_check(&id), PROC_ALIVE);
    assert_int_equal(waitpid(id.pid, nullptr, WNOHANG), -1); /* It is not our child. */
    assert_int_not_equal(getsid(id.pid), getsid(0));
    input = proc_link(id.pid, "fd/0");
    output = proc_link(id.pid, "fd/2");
    cwd = proc_link(id.pid, "cwd");
    status = proc_text(id.pid, "status");
    assert_string_equal(input, "/dev/null");
    assert_string_equal(output, "/dev/null");
    assert_string_equal(cwd, "/");
    assert_null(proc_link(id.pid, "fd/77"));
    assert_non_null(strstr(status, "SigBlk:\t0000000000000000"));
    ignored = strstr(status, "SigIgn:\t");
    assert_non_null(ignored);
    /*
     * Signals 32 and 33 are internal to glibc. make leaves them ignored, and no program can change
     * that.
     */
    assert_int_equal(strtoull(ignored + strlen("SigIgn:\t"), nullptr, 16) & ~0x180000000ULL, 0);
}

/* The kernel reports an empty environment until exec has finished. */
static bool has_environment(pid_t pid)
{
    cleanup_free char *environment = proc_text(pid, "environ");

    return *environment;
}

static void cluster_variables_are_not_inherited(void **state)
{
    const char *const argv[] = {"/bin/sleep", "1000", nullptr};
    struct proc_spec spec = {.argv = argv};
    cleanup_free char *environment = nullptr;
    struct proc_id id;

    setenv("OCF_RESKEY_password", "secret", 1);
    setenv("HA_debug", "1", 1);
    setenv("PCMK_logfile", "/x", 1);
    setenv("NOTIFY_SOCKET", "/run/x", 1);
    setenv("TZ", "Europe/Berlin", 1);
    setenv("OCFX", "kept", 1);
    assert_int_equal(start(&spec, &id), 0);
    wait_for(has_environment(id.pid));
    environment = proc_text(id.pid, "environ");
    assert_null(strstr(environment, "OCF_"));
    assert_null(strstr(environment, "HA_debug"));
    assert_null(strstr(environment, "PCMK_"));
    assert_null(strstr(environment, "NOTIFY_SOCKET"));
    assert_non_null(strstr(environment, "PATH="));
    assert_non_null(strstr(environment, "TZ=Europe/Berlin"));
    assert_non_null(strstr(environment, "OCFX=kept"));
}

static void directory_log_and_limit_are_applied(void **state)
{
    cleanup_free char *log = scratch_path("server.log");
    const char *const argv[] = {"/bin/sh", "-c", "echo out; echo err >&2; exec /bin/sleep 1000",
                                nullptr};
    struct proc_spec spec = {.argv = argv, .dir = scratch_dir, .log_path = log, .nofile = 99};
    cleanup_free char *cwd = nullptr, *limits = nullptr, *text = nullptr;
    struct proc_id id;

    assert_int_equal(file_write_atomic(log, "before\n", 0600), 0);
    assert_int_equal(start(&spec, &id), 0);
    wait_for(proc_identify(id.pid, &id) == 0 && proc_runs_binary(&id, "/bin/sleep"));
    started = id; /* exec has changed its executable. */
    cwd = proc_link(id.pid, "cwd");
    limits = proc_text(id.pid, "limits");
    text = scratch_text("server.log");
    assert_string_equal(cwd, scratch_dir);
    if (limits_reach_the_kernel())
        assert_non_null(strstr(limits, "Max open files            99 "));
    assert_string_equal(text, "before\nout\nerr\n");
}

static void excessive_limit_is_not_an_error(void **state)
{
    const char *const argv[] = {"/bin/sleep", "1000", nullptr};
    struct proc_spec spec = {.argv = argv, .nofile = UINT64_MAX - 1};
    struct proc_id id;

    assert_int_equal(start(&spec, &id), 0);
}

static void start_reports_the_cause_of_failure(void **state)
{
    cleanup_free char *no_log = scratch_path("absent/log");
    const char *const absent[] = {"/nonexistent/redis-server", nullptr};
    const char *const directory[] = {"/tmp", nullptr};
    const char *const sleep[] = {"/bin/sleep", "1000", nullptr};
    struct proc_id id;

    assert_int_equal(start(&(struct proc_spec){.argv = absent}, &id), -ENOENT);
    assert_int_equal(id.pid, 0);
    assert_int_equal(start(&(struct proc_spec){.argv = directory}, &id), -EACCES);
    assert_int_equal(start(&(struct proc_spec){.argv = sleep, .dir = "/nonexistent"}, &id),
                     -ENOENT);
    assert_int_equal(start(&(struct proc_spec){.argv = sleep, .dir = "/etc/passwd"}, &id),
                     -ENOTDIR);
    assert_int_equal(start(&(struct proc_spec){.argv = sleep, .log_path = no_log}, &id), -ENOENT);
    assert_int_equal(
        start(&(struct proc_spec){.argv = sleep, .user = "redis-ha-no-such-user"}, &id), -ENOENT);
    assert_int_equal(waitpid(-1, nullptr, WNOHANG), -1); /* No child process is left. */
}

static void immediate_exit_is_reported(void **state)
{
    const char *const argv[] = {"/bin/true", nullptr};
    struct proc_id id;
    int rc = start(&(struct proc_spec){.argv = argv}, &id);

    assert_true(rc == -ESRCH || (rc == 0 && proc_wait_gone(&id, test_deadline()) == 0));
}

static void user_switch_includes_all_groups(void **state)
{
    const char *const argv[] = {"/bin/sleep", "1000", nullptr};
    cleanup_free char *status = nullptr, *uids = nullptr, *gids = nullptr, *groups = nullptr;
    const struct passwd *nobody = getpwnam("nobody");
    struct proc_id id;

    /* In a container, even root may not inspect the process of another user. */
    if (geteuid() != 0 || !nobody || !prctl(PR_CAPBSET_READ, CAP_SYS_PTRACE))
        skip();
    uids = xasprintf("Uid:\t%d\t%d\t%d\t%d\n", nobody->pw_uid, nobody->pw_uid, nobody->pw_uid,
                     nobody->pw_uid);
    gids = xasprintf("Gid:\t%d\t%d\t%d\t%d\n", nobody->pw_gid, nobody->pw_gid, nobody->pw_gid,
                     nobody->pw_gid);
    groups = xasprintf("Groups:\t%d \n", nobody->pw_gid);
    assert_int_equal(start(&(struct proc_spec){.argv = argv, .user = "nobody"}, &id), 0);
    status = proc_text(id.pid, "status");
    assert_non_null(strstr(status, uids));
    assert_non_null(strstr(status, gids));
    assert_non_null(strstr(status, groups));
    assert_non_null(strstr(status, "CapEff:\t0000000000000000"));
    assert_non_null(strstr(status, "CapBnd:\t0000000000000000"));
    assert_non_null(strstr(status, "NoNewPrivs:\t1"));
    assert_non_null(strstr(status, "Umask:\t0077"));
    assert_true(proc_runs_binary(&id, "/bin/sleep"));
}

static void root_keeps_only_requested_capabilities(void **state)
{
    const char *const argv[] = {"/bin/sleep", "1000", nullptr};
    cleanup_free char *status = nullptr;
    struct proc_id id;

    if (geteuid() != 0)
        skip();
    assert_int_equal(start(&(struct proc_spec){.argv = argv, .capabilities = 1 << 5}, &id), 0);
    status = proc_text(id.pid, "status");
    assert_non_null(strstr(status, "CapEff:\t0000000000000020"));
    assert_non_null(strstr(status, "CapBnd:\t0000000000000020"));
}

static void only_root_can_switch_user(void **state)
{
    const char *const argv[] = {"/bin/sleep", "1000", nullptr};
    pid_t pid;
    int status;

    if (geteuid() != 0 || !getpwnam("nobody"))
        skip();
    pid = fork();
    if (pid == 0) {
        struct proc_id id;
        int rc;

        scratch_forget();
        if (setresuid(65534, 65534, 65534))
            _exit(1);
        rc = proc_start(&(struct proc_spec){.argv = argv, .user = "root"}, &id);
        _exit(rc == -EPERM ? 0 : 2);
    }
    assert_int_equal(waitpid(pid, &status, 0), pid);
    assert_int_equal(status, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(daemon_is_fully_detached, kill_started),
        cmocka_unit_test_teardown(cluster_variables_are_not_inherited, kill_started),
        cmocka_unit_test_setup_teardown(directory_log_and_limit_are_applied, scratch_empty,
                                        kill_started),
        cmocka_unit_test_teardown(excessive_limit_is_not_an_error, kill_started),
        cmocka_unit_test_setup_teardown(start_reports_the_cause_of_failure, scratch_empty,
                                        kill_started),
        cmocka_unit_test_teardown(immediate_exit_is_reported, kill_started),
        cmocka_unit_test_teardown(user_switch_includes_all_groups, kill_started),
        cmocka_unit_test_teardown(root_keeps_only_requested_capabilities, kill_started),
        cmocka_unit_test(only_root_can_switch_user),
    };

    return cmocka_run_group_tests_name("proc_start", tests, scratch_make, scratch_remove);
}
