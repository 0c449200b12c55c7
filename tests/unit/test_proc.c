// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Tests identifying, waiting for and terminating real processes.
 */
#include "lib/process/proc.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
// cmocka wants setjmp, stdarg and stddef before it
#include <cmocka.h>

#include "lib/process/run.h"
#include <dirent.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <poll.h>
#include <pthread.h>
#include <sched.h>
#include <sys/mman.h>
#include <sys/mount.h>
#include <sys/syscall.h>

#include "server_run.h"

/* Starts a child that runs `program` with `arguments`. */
static pid_t spawn_as(const char *program, const char *const *argv, struct proc_id *id)
{
    pid_t pid = server_spawn(argv);

    wait_for(proc_identify(pid, id) == 0 && proc_runs_binary(id, program));
    return pid;
}

static pid_t spawn_sleep(struct proc_id *id)
{
    const char *const argv[] = {"/bin/sleep", "1000", nullptr};

    return spawn_as("/bin/sleep", argv, id);
}

/* Copies sleep under another name. The caller frees the path. */
static char *sleep_copy(const char *name)
{
    char *path = scratch_path(name);
    const char *const argv[] = {"cp", "/bin/sleep", path, nullptr};
    int status;

    assert_int_equal(waitpid(server_spawn(argv), &status, 0) > 0 && status == 0, true);
    return path;
}

static void identity_is_pid_start_time_and_executable(void **state)
{
    cleanup_free char *sleep = realpath("/bin/sleep", nullptr);
    struct proc_id id, other;
    pid_t pid = spawn_sleep(&id);

    assert_int_equal(id.pid, pid);
    assert_string_equal(id.exe, sleep);
    assert_int_equal(proc_check(&id), PROC_ALIVE);
    assert_true(proc_age_ms(&id) < 60000);
    other = id;
    other.start_ticks -= 60 * (uint64_t)sysconf(_SC_CLK_TCK);
    assert_in_range(proc_age_ms(&other), 60000, 120000);
    other = id;
    other.start_ticks++;
    assert_int_equal(proc_check(&other), PROC_GONE);
    assert_int_equal(proc_signal(&other, SIGKILL), -ESRCH);
    assert_int_equal(proc_terminate(&other, SIGKILL, 0, test_deadline()), 0);
    other = id;
    strcpy(other.exe, "/bin/other");
    assert_int_equal(proc_check(&other), PROC_GONE);
    other.exe[0] = '\0'; /* This simulates an unreadable executable link. */
    assert_int_equal(proc_check(&other), PROC_ALIVE);
    assert_int_equal(proc_check(&id), PROC_ALIVE); /* None of those calls affected the process. */
    server_kill(pid);
    assert_int_equal(proc_check(&id), PROC_GONE);
    assert_int_equal(proc_identify(pid, &other), -ESRCH);
    assert_int_equal(proc_identify(0, &other), -ESRCH);
    assert_int_equal(proc_identify(-1, &other), -ESRCH);
}

static void zombie_is_gone(void **state)
{
    struct proc_id id, other;
    pid_t pid = spawn_sleep(&id);
    siginfo_t info;

    kill(pid, SIGKILL);
    assert_int_equal(waitid(P_PID, (id_t)pid, &info, WEXITED | WNOWAIT), 0);
    assert_int_equal(kill(pid, 0), 0); /* The PID still exists. */
    assert_int_equal(proc_check(&id), PROC_GONE);
    assert_int_equal(proc_identify(pid, &other), -ESRCH);
    assert_int_equal(proc_wait_gone(&id, deadline_in(0)), 0);
    assert_int_equal(proc_terminate(&id, SIGTERM, 0, test_deadline()), 0);
    assert_int_equal(waitpid(pid, nullptr, 0), pid);
}

static void *exit_after_delay(void *data)
{
    deadline_sleep(test_deadline(), 20);
    _exit(0);
}

static void *exit_on_pipe_close(void *data)
{
    char byte;

    (void)!read(*(int *)data, &byte, 1);
    _exit(0);
}

/* Reaps the child and returns its status. */
static int reap(pid_t pid)
{
    int status;

    assert_int_equal(waitpid(pid, &status, 0), pid);
    assert_true(WIFSIGNALED(status));
    return WTERMSIG(status);
}

/* The main thread of a server exits first, while the other threads keep its sockets open. */
static void process_is_gone_only_with_its_last_thread(void **state)
{
    struct pollfd pipe_poll = {.events = POLLIN};
    struct proc_id id;
    pthread_t thread;
    int pipe_fds[2];
    pid_t pid;

    assert_int_equal(pipe(pipe_fds), 0);
    pid = fork();
    if (pid == 0) {
        scratch_forget();
        if (read(pipe_fds[0], &id, 1) == 1 &&
            pthread_create(&thread, nullptr, exit_after_delay, nullptr) == 0)
            syscall(SYS_exit, 0);
        _exit(1);
    }
    assert_int_equal(proc_identify(pid, &id), 0);
    assert_int_equal(write(pipe_fds[1], "", 1), 1);
    close(pipe_fds[1]);
    pipe_poll.fd = pipe_fds[0];
    wait_for(proc_check(&id) == PROC_GONE);
    assert_int_equal(poll(&pipe_poll, 1, 0), 1); /* The other end of the pipe has been closed. */
    close(pipe_fds[0]);
    assert_int_equal(waitpid(pid, nullptr, 0), pid);
}

/*
 * The other threads still hold the memory and sockets, as in a killed server with a large dataset.
 */
static void slowly_exiting_process_is_dying_until_gone(void **state)
{
    struct proc_id id;
    pthread_t thread;
    int pipe_fds[2];
    pid_t pid;

    assert_int_equal(pipe(pipe_fds), 0);
    pid = fork();
    if (pid == 0) {
        close(pipe_fds[1]);
        scratch_forget();
        if (pthread_create(&thread, nullptr, exit_on_pipe_close, &pipe_fds[0]) == 0)
            syscall(SYS_exit, 0);
        _exit(1);
    }
    close(pipe_fds[0]);
    assert_int_equal(proc_identify(pid, &id), 0);
    wait_for(proc_is_dying(&id));
    assert_int_equal(proc_wait_gone(&id, deadline_in(20)), -ETIMEDOUT);
    assert_true(proc_is_dying(&id));
    close(pipe_fds[1]);
    assert_int_equal(proc_wait_gone(&id, test_deadline()), 0);
    assert_false(proc_is_dying(&id));
    assert_int_equal(waitpid(pid, nullptr, 0), pid);
    assert_false(proc_is_dying(&id));
}

/* Starts a process with so much memory that the kernel needs noticeable time to release it. */
static pid_t spawn_large(struct proc_id *id)
{
    const size_t size = (size_t)1 << 28;
    int ready[2];
    char byte;
    pid_t pid;

    assert_int_equal(pipe(ready), 0);
    pid = fork();
    if (pid == 0) {
        char *memory =
            mmap(nullptr, size, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);

        scratch_forget();
        (void)madvise(memory, size, MADV_NOHUGEPAGE); /* Huge pages would be released instantly. */
        for (size_t at = 0; memory != MAP_FAILED && at < size; at += 4096)
            memory[at] = 1;
        (void)!write(ready[1], "", 1);
        for (;;)
            pause();
    }
    assert_int_equal(read(ready[0], &byte, 1), 1);
    close(ready[0]);
    close(ready[1]);
    assert_int_equal(proc_identify(pid, id), 0);
    return pid;
}

/* On a busy machine, the process may be gone before it is checked. */
static void kill_does_not_wait_for_memory_release(void **state)
{
    bool seen = false;

    for (int i = 0; i < 20 && !seen; i++) {
        struct proc_id id;
        pid_t pid = spawn_large(&id);

        assert_false(proc_is_dying(&id));
        assert_int_equal(proc_kill(&id, test_deadline()), 0);
        seen = proc_is_dying(&id);
        assert_int_equal(proc_wait_gone(&id, test_deadline()), 0);
        assert_int_equal(proc_kill(&id, test_deadline()), 0);
        assert_int_equal(reap(pid), SIGKILL);
    }
    assert_true(seen);
}

#define FREEZER "/sys/fs/cgroup" /* In the mount namespace of needs_freezer() */

/* Writes a value to a file of this test's cgroup. Returns false if the file does not exist. */
static bool freezer_write(const char *file, const char *value)
{
    cleanup_free char *path = xasprintf("%s/test-proc-%d/%s", FREEZER, getpid(), file);
    cleanup_close int fd = open(path, O_WRONLY | O_CLOEXEC);

    return fd >= 0 && write(fd, value, strlen(value)) == (ssize_t)strlen(value);
}

static int freezer_remove(void **state)
{
    cleanup_free char *directory = xasprintf("%s/test-proc-%d", FREEZER, getpid());

    (void)freezer_write("freezer.state", "THAWED");
    wait_for(rmdir(directory) == 0 || errno != EBUSY);
    return 0;
}

/*
 * Mounts the freezer of cgroup v1, which most hosts do not, because only that one delays SIGKILL.
 * This requires root. Call it first, because skip() cleans up nothing.
 */
static void needs_freezer(void)
{
    if (unshare(CLONE_NEWNS) || mount("none", "/", "none", MS_REC | MS_PRIVATE, nullptr))
        skip();
    if (mount("cgroup", FREEZER, "cgroup", 0, "freezer") && access(FREEZER "/tasks", W_OK))
        skip();
}

/* A frozen process or thread cannot die until it is thawed. */
static void freeze(pid_t tid)
{
    cleanup_free char *directory = xasprintf("%s/test-proc-%d", FREEZER, getpid());
    cleanup_free char *number = xasprintf("%d", tid);

    assert_true(mkdir(directory, 0700) == 0 || errno == EEXIST);
    assert_true(freezer_write("tasks", number));
    assert_true(freezer_write("freezer.state", "FROZEN"));
}

static void unkillable_process_is_stuck_at_the_deadline(void **state)
{
    struct proc_id id;
    pid_t pid;

    needs_freezer();
    pid = spawn_sleep(&id);
    freeze(pid);
    assert_false(proc_is_dying(&id));
    assert_false(proc_is_stuck(&id));
    assert_int_equal(proc_terminate(&id, 0, 0, deadline_in(100)), -EBUSY);
    assert_true(proc_is_dying(&id)); /* It will never run again. */
    assert_int_equal(proc_kill(&id, deadline_in(0)), 0);
    assert_int_equal(proc_terminate(&id, 0, TEST_DEADLINE_MS, deadline_in(100)), -EBUSY);
    assert_true(freezer_write("freezer.state", "THAWED"));
    assert_int_equal(reap(pid), SIGKILL);
    assert_false(proc_is_stuck(&id));
}

/* Returns the ID of the second thread, or 0 if there is none yet. */
static pid_t second_thread(pid_t pid)
{
    cleanup_free char *path = xasprintf("/proc/%d/task", pid);
    const struct dirent *entry;
    DIR *threads = opendir(path);
    pid_t found = 0;

    while (threads && (entry = readdir(threads)))
        if (atoi(entry->d_name) > 0 && atoi(entry->d_name) != pid)
            found = atoi(entry->d_name);
    closedir(threads);
    return found;
}

/* The main thread has exited, and another one is blocked as if on a disk. */
static void process_with_an_unkillable_thread_is_stuck(void **state)
{
    struct proc_id id;
    pthread_t thread;
    int pipe_fds[2];
    pid_t pid, tid;

    needs_freezer();
    assert_int_equal(pipe(pipe_fds), 0);
    pid = fork();
    if (pid == 0) {
        scratch_forget();
        if (pthread_create(&thread, nullptr, exit_on_pipe_close, &pipe_fds[0]))
            _exit(1);
        for (;;)
            pause();
    }
    assert_int_equal(proc_identify(pid, &id), 0);
    wait_for((tid = second_thread(pid)));
    freeze(tid);
    assert_int_equal(proc_terminate(&id, 0, 0, deadline_in(100)), -EBUSY);
    assert_true(freezer_write("freezer.state", "THAWED"));
    assert_int_equal(reap(pid), SIGKILL);
    close(pipe_fds[0]);
    close(pipe_fds[1]);
}

static void command_name_cannot_forge_stat_fields(void **state)
{
    cleanup_free char *path = sleep_copy("a) Z 1 (b");
    const char *const argv[] = {path, "1000", nullptr};
    struct proc_id id, plain;
    pid_t pid = spawn_as(path, argv, &id), other = spawn_sleep(&plain);

    assert_int_equal(proc_check(&id), PROC_ALIVE);
    assert_true(id.start_ticks > 0 && id.start_ticks <= plain.start_ticks);
    assert_string_equal(id.exe, path);
    server_kill(pid);
    server_kill(other);
}

static void executable_is_recognized_through_links_and_upgrades(void **state)
{
    cleanup_free char *path = sleep_copy("server"), *link = scratch_path("link");
    cleanup_free char *second = nullptr;
    const char *const argv[] = {path, "1000", nullptr};
    struct proc_id id, now;
    pid_t pid = spawn_as(path, argv, &id);

    assert_int_equal(symlink("server", link), 0);
    assert_true(proc_runs_binary(&id, link));
    assert_false(proc_runs_binary(&id, "/bin/sleep"));
    assert_false(proc_runs_binary(&id, ""));
    assert_int_equal(unlink(path), 0);
    assert_int_equal(proc_identify(pid, &now), 0);
    assert_string_equal(now.exe, id.exe);
    assert_true(proc_runs_binary(&now, path)); /* The executable was removed. */
    second = sleep_copy("server");
    assert_true(proc_runs_binary(&now, link)); /* The executable was replaced. */
    assert_int_equal(proc_check(&id), PROC_ALIVE);
    assert_int_equal(proc_check(&now), PROC_ALIVE);
    server_kill(pid);
}

static void saved_identity_round_trips(void **state)
{
    cleanup_free char *path = scratch_path("process");
    struct proc_id id = {.pid = 4711, .start_ticks = UINT64_MAX, .exe = "/opt/a b/redis"};
    struct proc_id empty = {.pid = 1, .start_ticks = 2}, read;
    struct stat st;

    assert_int_equal(proc_load(path, &read), -ENOENT);
    assert_int_equal(proc_save(path, &id), 0);
    assert_int_equal(stat(path, &st), 0);
    assert_int_equal(st.st_mode & 0777, 0600);
    assert_int_equal(proc_load(path, &read), 0);
    assert_int_equal(read.pid, id.pid);
    assert_true(read.start_ticks == id.start_ticks);
    assert_string_equal(read.exe, id.exe);
    assert_int_equal(proc_save(path, &empty), 0);
    assert_int_equal(proc_load(path, &read), 0);
    assert_int_equal(read.pid, 1);
    assert_string_equal(read.exe, "");
}

static void malformed_identity_is_rejected(void **state)
{
    static const char *const bad[] = {"",          "\n",          "4711\n",
                                      "4711 12\n", "x 1 /a\n",    "0 1 /a\n",
                                      "-5 1 /a\n", "4711 x /a\n", "4711 12 /bin/sl"};
    cleanup_free char *path = scratch_path("process");
    struct proc_id read;

    for (size_t i = 0; i < ARRAY_SIZE(bad); i++) {
        assert_int_equal(file_write_atomic(path, bad[i], 0600), 0);
        if (proc_load(path, &read) != -EINVAL)
            fail_msg("accepted as a record: \"%s\"", bad[i]);
    }
}

static void wait_returns_on_exit_or_deadline(void **state)
{
    struct proc_id id;
    pid_t pid = spawn_sleep(&id);

    assert_int_equal(proc_wait_gone(&id, deadline_in(20)), -ETIMEDOUT);
    assert_int_equal(proc_wait_gone(&id, deadline_in(-5)), -ETIMEDOUT);
    assert_int_equal(proc_signal(&id, SIGTERM), 0);
    assert_int_equal(proc_wait_gone(&id, test_deadline()), 0);
    assert_int_equal(waitpid(pid, nullptr, 0), pid);
    assert_int_equal(proc_wait_gone(&id, test_deadline()), 0);
}

static void terminate_sends_the_given_signal_first(void **state)
{
    struct proc_id id;
    pid_t pid = spawn_sleep(&id);

    assert_int_equal(proc_terminate(&id, SIGINT, TEST_DEADLINE_MS, test_deadline()), 0);
    assert_int_equal(reap(pid), SIGINT);
}

static void terminate_escalates_to_sigkill(void **state)
{
    const char *const ignores_sigterm[] = {"sh", "-c", "trap '' TERM; exec /bin/sleep 1000",
                                           nullptr};
    struct proc_id id;
    pid_t pid = spawn_as("/bin/sleep", ignores_sigterm, &id);

    assert_int_equal(proc_terminate(&id, SIGTERM, 20, test_deadline()), 0);
    assert_int_equal(reap(pid), SIGKILL);
    pid = spawn_sleep(&id);
    server_freeze(pid);
    assert_int_equal(proc_terminate(&id, SIGTERM, 20, test_deadline()), 0);
    assert_int_equal(reap(pid), SIGKILL);
    pid = spawn_sleep(&id);
    /* The process ignored a shutdown request that was sent by other means. */
    assert_int_equal(proc_terminate(&id, 0, 20, test_deadline()), 0);
    assert_int_equal(reap(pid), SIGKILL);
}

static void terminate_kills_even_after_the_deadline(void **state)
{
    struct proc_id id;

    for (int i = 0; i < 10; i++) { /* A killed process takes a moment to disappear. */
        pid_t pid = spawn_sleep(&id);

        assert_int_equal(proc_terminate(&id, 0, 1000, deadline_in(0)), 0);
        assert_int_equal(reap(pid), SIGKILL);
    }
}

/* Makes a system call fail with ENOSYS from now on. Returns false if seccomp is unavailable. */
static bool disable_syscall(int call)
{
    struct sock_filter filter[] = {
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr)),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, (unsigned)call, 0, 1),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ERRNO | ENOSYS),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
    };
    struct sock_fprog program = {.len = ARRAY_SIZE(filter), .filter = filter};

    return prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) == 0 &&
           prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &program) == 0 &&
           syscall(call, -1, 0, nullptr, 0) == -1 && errno == ENOSYS;
}

/* Checks that waiting and terminating work without the given system call. */
static void assert_terminates_without(int call)
{
    struct proc_id id;
    pid_t pid = spawn_sleep(&id), old;
    int status;

    old = fork();
    if (old == 0) {
        scratch_forget();
        if (!disable_syscall(call))
            _exit(77);
        if (proc_wait_gone(&id, deadline_in(20)) != -ETIMEDOUT)
            _exit(1);
        if (proc_terminate(&id, SIGINT, TEST_DEADLINE_MS, test_deadline()) != 0)
            _exit(2);
        _exit(proc_check(&id) == PROC_GONE ? 0 : 3);
    }
    assert_int_equal(waitpid(old, &status, 0), old);
    assert_int_equal(waitpid(pid, nullptr, WNOHANG) == pid || kill(pid, SIGKILL) == 0, true);
    if (WIFEXITED(status) && WEXITSTATUS(status) == 77) {
        waitpid(pid, nullptr, 0);
        skip();
    }
    assert_true(WIFEXITED(status));
    assert_int_equal(WEXITSTATUS(status), 0);
}

static void terminate_works_without_pidfd_open(void **state)
{
    assert_terminates_without(SYS_pidfd_open); /* As under valgrind 3.19. */
}

static void terminate_works_without_pidfd_send_signal(void **state)
{
    assert_terminates_without(SYS_pidfd_send_signal); /* As under valgrind 3.24. */
}

static void redis_server_is_recognized_through_its_link(void **state)
{
    cleanup_free char *socket = scratch_path("redis.sock"), *name = program_name("redis-server");
    cleanup_free char *program = xasprintf("/usr/bin/%s", name);
    struct proc_id id;
    pid_t pid = redis_spawn(socket, nullptr);

    assert_int_equal(proc_identify(pid, &id), 0);
    assert_true(proc_runs_binary(&id, program));
    assert_false(proc_runs_binary(&id, "/usr/bin/redis-cli"));
    assert_int_equal(proc_terminate(&id, SIGTERM, TEST_DEADLINE_MS, test_deadline()), 0);
    assert_int_equal(waitpid(pid, nullptr, 0), pid);
}

/* Two threads of haproxy-watch search at the same time, and both keep their result. */
static void found_program_survives_the_next_search(void **state)
{
    const char *found = run_find_program("env");

    assert_null(run_find_program("no-such-program"));
    assert_string_equal(found, "/usr/bin/env");
    assert_ptr_equal(run_find_program("env"), found);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(found_program_survives_the_next_search),
        cmocka_unit_test(identity_is_pid_start_time_and_executable),
        cmocka_unit_test(zombie_is_gone),
        cmocka_unit_test(process_is_gone_only_with_its_last_thread),
        cmocka_unit_test(slowly_exiting_process_is_dying_until_gone),
        cmocka_unit_test(kill_does_not_wait_for_memory_release),
        cmocka_unit_test_teardown(unkillable_process_is_stuck_at_the_deadline, freezer_remove),
        cmocka_unit_test_teardown(process_with_an_unkillable_thread_is_stuck, freezer_remove),
        cmocka_unit_test_setup(command_name_cannot_forge_stat_fields, scratch_empty),
        cmocka_unit_test_setup(executable_is_recognized_through_links_and_upgrades, scratch_empty),
        cmocka_unit_test_setup(saved_identity_round_trips, scratch_empty),
        cmocka_unit_test_setup(malformed_identity_is_rejected, scratch_empty),
        cmocka_unit_test(wait_returns_on_exit_or_deadline),
        cmocka_unit_test(terminate_sends_the_given_signal_first),
        cmocka_unit_test(terminate_escalates_to_sigkill),
        cmocka_unit_test(terminate_kills_even_after_the_deadline),
        cmocka_unit_test(terminate_works_without_pidfd_open),
        cmocka_unit_test(terminate_works_without_pidfd_send_signal),
        cmocka_unit_test_setup(redis_server_is_recognized_through_its_link, scratch_empty),
    };

    return cmocka_run_group_tests_name("proc", tests, scratch_make, scratch_remove);
}
