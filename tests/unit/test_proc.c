// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Processes recognised, waited for and ended, all of them real.
 */
#include "lib/process/proc.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
// cmocka wants setjmp, stdarg and stddef before it
#include <cmocka.h>

#include <dirent.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <poll.h>
#include <pthread.h>
#include <sys/mman.h>
#include <sys/syscall.h>

#include "server_run.h"

/* A child that has become `program`, which is told `arguments`. */
static pid_t spawn_as(const char *program, const char *const *argv, struct proc_id *id)
{
    pid_t pid = server_spawn(argv);

    wait_for(proc_identify(pid, id) == 0 && proc_runs_binary(id, program));
    return pid;
}

static pid_t spawn_sleep(struct proc_id *id)
{
    const char *const argv[] = {"/bin/sleep", "1000", NULL};

    return spawn_as("/bin/sleep", argv, id);
}

/* A copy of sleep under another name. Caller frees the path. */
static char *sleep_copy(const char *name)
{
    char *path = scratch_path(name);
    const char *const argv[] = {"cp", "/bin/sleep", path, NULL};
    int status;

    assert_int_equal(waitpid(server_spawn(argv), &status, 0) > 0 && status == 0, true);
    return path;
}

static void identity_is_pid_start_and_program(void **state)
{
    cleanup_free char *sleep = realpath("/bin/sleep", NULL);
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
    assert_int_equal(proc_terminate(&other, SIGKILL, 0, patience()), 0);
    other = id;
    strcpy(other.exe, "/bin/other");
    assert_int_equal(proc_check(&other), PROC_GONE);
    other.exe[0] = '\0'; /* could not be read then */
    assert_int_equal(proc_check(&other), PROC_ALIVE);
    assert_int_equal(proc_check(&id), PROC_ALIVE); /* nothing of that hit it */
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
    assert_int_equal(kill(pid, 0), 0); /* its number is still there */
    assert_int_equal(proc_check(&id), PROC_GONE);
    assert_int_equal(proc_identify(pid, &other), -ESRCH);
    assert_int_equal(proc_wait_gone(&id, deadline_in(0)), 0);
    assert_int_equal(proc_terminate(&id, SIGTERM, 0, patience()), 0);
    assert_int_equal(waitpid(pid, NULL, 0), pid);
}

static void *end_later(void *data)
{
    deadline_sleep(patience(), 20);
    _exit(0);
}

static void *end_with_pipe(void *data)
{
    char byte;

    (void)!read(*(int *)data, &byte, 1);
    _exit(0);
}

/* How the child ended. */
static int reap(pid_t pid)
{
    int status;

    assert_int_equal(waitpid(pid, &status, 0), pid);
    assert_true(WIFSIGNALED(status));
    return WTERMSIG(status);
}

/* The first thread of a server ends before the others, and they have its sockets still. */
static void one_whose_first_thread_has_ended_is_gone_with_the_last(void **state)
{
    struct pollfd held = {.events = POLLIN};
    struct proc_id id;
    pthread_t thread;
    int ends[2];
    pid_t pid;

    assert_int_equal(pipe(ends), 0);
    pid = fork();
    if (pid == 0) {
        scratch_forget();
        if (read(ends[0], &id, 1) == 1 && pthread_create(&thread, NULL, end_later, NULL) == 0)
            syscall(SYS_exit, 0);
        _exit(1);
    }
    assert_int_equal(proc_identify(pid, &id), 0);
    assert_int_equal(write(ends[1], "", 1), 1);
    close(ends[1]);
    held.fd = ends[0];
    wait_for(proc_check(&id) == PROC_GONE);
    assert_int_equal(poll(&held, 1, 0), 1); /* nobody has the other end any more */
    close(ends[0]);
    assert_int_equal(waitpid(pid, NULL, 0), pid);
}

/* Its other threads have its memory and sockets still: so is a killed server with much data. */
static void one_that_ends_slowly_is_dying_until_it_is_gone(void **state)
{
    struct proc_id id;
    pthread_t thread;
    int ends[2];
    pid_t pid;

    assert_int_equal(pipe(ends), 0);
    pid = fork();
    if (pid == 0) {
        close(ends[1]);
        scratch_forget();
        if (pthread_create(&thread, NULL, end_with_pipe, &ends[0]) == 0)
            syscall(SYS_exit, 0);
        _exit(1);
    }
    close(ends[0]);
    assert_int_equal(proc_identify(pid, &id), 0);
    wait_for(proc_is_dying(&id));
    assert_int_equal(proc_wait_gone(&id, deadline_in(20)), -ETIMEDOUT);
    assert_true(proc_is_dying(&id));
    close(ends[1]);
    assert_int_equal(proc_wait_gone(&id, patience()), 0);
    assert_false(proc_is_dying(&id));
    assert_int_equal(waitpid(pid, NULL, 0), pid);
    assert_false(proc_is_dying(&id));
}

/* A process with so much memory that the kernel needs a moment to take it back. */
static pid_t spawn_large(struct proc_id *id)
{
    const size_t size = (size_t)1 << 28;
    int ready[2];
    char byte;
    pid_t pid;

    assert_int_equal(pipe(ready), 0);
    pid = fork();
    if (pid == 0) {
        char *memory = mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);

        scratch_forget();
        (void)madvise(memory, size, MADV_NOHUGEPAGE); /* those are given back at once */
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

/* On a busy machine one may be gone before it is looked at. */
static void kill_does_not_wait_for_the_memory(void **state)
{
    bool seen = false;

    for (int i = 0; i < 20 && !seen; i++) {
        struct proc_id id;
        pid_t pid = spawn_large(&id);

        assert_false(proc_is_dying(&id));
        assert_int_equal(proc_kill(&id, patience()), 0);
        seen = proc_is_dying(&id);
        assert_int_equal(proc_wait_gone(&id, patience()), 0);
        assert_int_equal(proc_kill(&id, patience()), 0);
        assert_int_equal(reap(pid), SIGKILL);
    }
    assert_true(seen);
}

#define FREEZER "/sys/fs/cgroup/freezer"

/* Writes a word to a file of a cgroup that is this test's. false: there is no such file. */
static bool freezer_write(const char *file, const char *word)
{
    cleanup_free char *path = xasprintf("%s/test-proc-%d/%s", FREEZER, getpid(), file);
    cleanup_close int fd = open(path, O_WRONLY | O_CLOEXEC);

    return fd >= 0 && write(fd, word, strlen(word)) == (ssize_t)strlen(word);
}

static int freezer_remove(void **state)
{
    cleanup_free char *directory = xasprintf("%s/test-proc-%d", FREEZER, getpid());

    (void)freezer_write("freezer.state", "THAWED");
    wait_for(rmdir(directory) == 0 || errno != EBUSY);
    return 0;
}

/* A frozen process or thread does not die before it thaws. */
static void freeze(pid_t tid)
{
    cleanup_free char *directory = xasprintf("%s/test-proc-%d", FREEZER, getpid());
    cleanup_free char *number = xasprintf("%d", tid);

    if (mkdir(directory, 0700) < 0 && errno != EEXIST)
        skip(); /* no root, or no cgroups of version 1 */
    assert_true(freezer_write("tasks", number));
    assert_true(freezer_write("freezer.state", "FROZEN"));
}

static void one_that_no_signal_ends_is_not_waited_for(void **state)
{
    struct proc_id id;
    pid_t pid = spawn_sleep(&id);

    freeze(pid);
    assert_false(proc_is_dying(&id));
    assert_false(proc_is_stuck(&id));
    assert_int_equal(proc_terminate(&id, 0, 0, patience()), -EBUSY);
    assert_true(proc_is_dying(&id)); /* it will never run again */
    assert_int_equal(proc_kill(&id, deadline_in(0)), 0);
    assert_int_equal(proc_terminate(&id, 0, PATIENCE_MS, patience()), -EBUSY);
    assert_true(freezer_write("freezer.state", "THAWED"));
    assert_int_equal(reap(pid), SIGKILL);
    assert_false(proc_is_stuck(&id));
}

/* 0: it has none yet. */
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

/* Its first thread has ended, another waits for the disk. */
static void one_with_a_thread_that_no_signal_ends_is_stuck(void **state)
{
    struct proc_id id;
    pthread_t thread;
    int ends[2];
    pid_t pid, tid;

    assert_int_equal(pipe(ends), 0);
    pid = fork();
    if (pid == 0) {
        scratch_forget();
        if (pthread_create(&thread, NULL, end_with_pipe, &ends[0]))
            _exit(1);
        for (;;)
            pause();
    }
    assert_int_equal(proc_identify(pid, &id), 0);
    wait_for((tid = second_thread(pid)));
    freeze(tid);
    assert_int_equal(proc_terminate(&id, 0, 0, patience()), -EBUSY);
    assert_true(freezer_write("freezer.state", "THAWED"));
    assert_int_equal(reap(pid), SIGKILL);
    close(ends[0]);
    close(ends[1]);
}

static void name_cannot_forge_the_numbers(void **state)
{
    cleanup_free char *path = sleep_copy("a) Z 1 (b");
    const char *const argv[] = {path, "1000", NULL};
    struct proc_id id, plain;
    pid_t pid = spawn_as(path, argv, &id), other = spawn_sleep(&plain);

    assert_int_equal(proc_check(&id), PROC_ALIVE);
    assert_true(id.start_ticks > 0 && id.start_ticks <= plain.start_ticks);
    assert_string_equal(id.exe, path);
    server_kill(pid);
    server_kill(other);
}

static void program_is_known_through_links_and_after_an_upgrade(void **state)
{
    cleanup_free char *path = sleep_copy("server"), *link = scratch_path("link");
    cleanup_free char *second = NULL;
    const char *const argv[] = {path, "1000", NULL};
    struct proc_id id, now;
    pid_t pid = spawn_as(path, argv, &id);

    assert_int_equal(symlink("server", link), 0);
    assert_true(proc_runs_binary(&id, link));
    assert_false(proc_runs_binary(&id, "/bin/sleep"));
    assert_false(proc_runs_binary(&id, ""));
    assert_int_equal(unlink(path), 0);
    assert_int_equal(proc_identify(pid, &now), 0);
    assert_string_equal(now.exe, id.exe);
    assert_true(proc_runs_binary(&now, path)); /* removed */
    second = sleep_copy("server");
    assert_true(proc_runs_binary(&now, link)); /* replaced */
    assert_int_equal(proc_check(&id), PROC_ALIVE);
    assert_int_equal(proc_check(&now), PROC_ALIVE);
    server_kill(pid);
}

static void record_is_read_as_it_was_written(void **state)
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

static void record_that_is_none_is_refused(void **state)
{
    static const char *const bad[] = {"",          "\n",          "4711\n",
                                      "4711 12\n", "x 1 /a\n",    "0 1 /a\n",
                                      "-5 1 /a\n", "4711 x /a\n", "4711 12 /bin/sl"};
    cleanup_free char *path = scratch_path("process");
    struct proc_id read;

    for (size_t i = 0; i < ARRAY_SIZE(bad); i++) {
        assert_int_equal(file_write_atomic(path, bad[i], 0600), 0);
        if (proc_load(path, &read) != -EINVAL)
            fail_msg("taken for a record: \"%s\"", bad[i]);
    }
}

static void wait_ends_with_the_process_or_the_deadline(void **state)
{
    struct proc_id id;
    pid_t pid = spawn_sleep(&id);

    assert_int_equal(proc_wait_gone(&id, deadline_in(20)), -ETIMEDOUT);
    assert_int_equal(proc_wait_gone(&id, deadline_in(-5)), -ETIMEDOUT);
    assert_int_equal(proc_signal(&id, SIGTERM), 0);
    assert_int_equal(proc_wait_gone(&id, patience()), 0);
    assert_int_equal(waitpid(pid, NULL, 0), pid);
    assert_int_equal(proc_wait_gone(&id, patience()), 0);
}

static void end_begins_with_the_milder_signal(void **state)
{
    struct proc_id id;
    pid_t pid = spawn_sleep(&id);

    assert_int_equal(proc_terminate(&id, SIGINT, PATIENCE_MS, patience()), 0);
    assert_int_equal(reap(pid), SIGINT);
}

static void end_comes_to_one_that_will_not_or_cannot(void **state)
{
    const char *const deaf[] = {"sh", "-c", "trap '' TERM; exec /bin/sleep 1000", NULL};
    struct proc_id id;
    pid_t pid = spawn_as("/bin/sleep", deaf, &id);

    assert_int_equal(proc_terminate(&id, SIGTERM, 20, patience()), 0);
    assert_int_equal(reap(pid), SIGKILL);
    pid = spawn_sleep(&id);
    server_freeze(pid);
    assert_int_equal(proc_terminate(&id, SIGTERM, 20, patience()), 0);
    assert_int_equal(reap(pid), SIGKILL);
    pid = spawn_sleep(&id);
    assert_int_equal(proc_terminate(&id, 0, 20, patience()), 0); /* told by other means, in vain */
    assert_int_equal(reap(pid), SIGKILL);
}

static void end_is_tried_at_the_deadline_too(void **state)
{
    struct proc_id id;

    for (int i = 0; i < 10; i++) { /* a killed process needs a moment to be gone */
        pid_t pid = spawn_sleep(&id);

        assert_int_equal(proc_terminate(&id, 0, 1000, deadline_in(0)), 0);
        assert_int_equal(reap(pid), SIGKILL);
    }
}

/* From here on the kernel does not know that call. False: it has no seccomp either. */
static bool kernel_without(int call)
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
           syscall(call, -1, 0, NULL, 0) == -1 && errno == ENOSYS;
}

/* A process is waited for and ended where the kernel lacks that call. */
static void ended_without(int call)
{
    struct proc_id id;
    pid_t pid = spawn_sleep(&id), old;
    int status;

    old = fork();
    if (old == 0) {
        scratch_forget();
        if (!kernel_without(call))
            _exit(77);
        if (proc_wait_gone(&id, deadline_in(20)) != -ETIMEDOUT)
            _exit(1);
        if (proc_terminate(&id, SIGINT, PATIENCE_MS, patience()) != 0)
            _exit(2);
        _exit(proc_check(&id) == PROC_GONE ? 0 : 3);
    }
    assert_int_equal(waitpid(old, &status, 0), old);
    assert_int_equal(waitpid(pid, NULL, WNOHANG) == pid || kill(pid, SIGKILL) == 0, true);
    if (WIFEXITED(status) && WEXITSTATUS(status) == 77) {
        waitpid(pid, NULL, 0);
        skip();
    }
    assert_true(WIFEXITED(status));
    assert_int_equal(WEXITSTATUS(status), 0);
}

static void without_pidfd_the_same_holds(void **state)
{
    ended_without(SYS_pidfd_open); /* valgrind 3.19 */
}

static void handle_that_takes_no_signal_does_too(void **state)
{
    ended_without(SYS_pidfd_send_signal); /* valgrind 3.24 */
}

static void redis_server_is_known_by_its_link(void **state)
{
    cleanup_free char *socket = scratch_path("redis.sock"), *name = program_name("redis-server");
    cleanup_free char *program = xasprintf("/usr/bin/%s", name);
    struct proc_id id;
    pid_t pid = redis_spawn(socket, NULL);

    assert_int_equal(proc_identify(pid, &id), 0);
    assert_true(proc_runs_binary(&id, program));
    assert_false(proc_runs_binary(&id, "/usr/bin/redis-cli"));
    assert_int_equal(proc_terminate(&id, SIGTERM, PATIENCE_MS, patience()), 0);
    assert_int_equal(waitpid(pid, NULL, 0), pid);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(identity_is_pid_start_and_program),
        cmocka_unit_test(zombie_is_gone),
        cmocka_unit_test(one_whose_first_thread_has_ended_is_gone_with_the_last),
        cmocka_unit_test(one_that_ends_slowly_is_dying_until_it_is_gone),
        cmocka_unit_test(kill_does_not_wait_for_the_memory),
        cmocka_unit_test_teardown(one_that_no_signal_ends_is_not_waited_for, freezer_remove),
        cmocka_unit_test_teardown(one_with_a_thread_that_no_signal_ends_is_stuck, freezer_remove),
        cmocka_unit_test_setup(name_cannot_forge_the_numbers, scratch_empty),
        cmocka_unit_test_setup(program_is_known_through_links_and_after_an_upgrade, scratch_empty),
        cmocka_unit_test_setup(record_is_read_as_it_was_written, scratch_empty),
        cmocka_unit_test_setup(record_that_is_none_is_refused, scratch_empty),
        cmocka_unit_test(wait_ends_with_the_process_or_the_deadline),
        cmocka_unit_test(end_begins_with_the_milder_signal),
        cmocka_unit_test(end_comes_to_one_that_will_not_or_cannot),
        cmocka_unit_test(end_is_tried_at_the_deadline_too),
        cmocka_unit_test(without_pidfd_the_same_holds),
        cmocka_unit_test(handle_that_takes_no_signal_does_too),
        cmocka_unit_test_setup(redis_server_is_known_by_its_link, scratch_empty),
    };

    return cmocka_run_group_tests_name("proc", tests, scratch_make, scratch_remove);
}
