// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Tests running programs to completion or to a deadline, and capturing their output.
 */
#include "lib/process/proc.h"
#include "lib/process/run.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
// cmocka wants setjmp, stdarg and stddef before it
#include <cmocka.h>

#include "server_run.h"

static int run_sh(const char *script, struct run_result *result)
{
    const char *const argv[] = {"sh", "-c", script, nullptr};

    return run_program(argv, test_deadline(), result);
}

static void both_streams_and_exit_code_are_captured(void **state)
{
    struct run_result result;

    assert_int_equal(run_sh("echo out; echo err >&2; exit 3", &result), 0);
    assert_int_equal(result.exit_code, 3);
    assert_string_equal(result.output, "out\nerr\n");
    run_clear(&result);
    assert_null(result.output);
}

static void fatal_signal_is_reported(void **state)
{
    struct run_result result;

    assert_int_equal(run_sh("kill -KILL $$", &result), 0);
    assert_int_equal(result.exit_code, 128 + SIGKILL);
    assert_string_equal(result.output, "");
    run_clear(&result);
}

static void arguments_are_passed_verbatim(void **state)
{
    const char *const argv[] = {"printf", "%s|", "a b", "$HOME", "'\"", "", "-INFINITY", nullptr};
    struct run_result result;

    assert_int_equal(run_program(argv, test_deadline(), &result), 0);
    assert_string_equal(result.output, "a b|$HOME|'\"||-INFINITY|");
    run_clear(&result);
}

static void failed_exec_is_an_error(void **state)
{
    const char *const absent[] = {"redis-ha-no-such-program", nullptr};
    const char *const directory[] = {"/tmp", nullptr};
    struct run_result result;

    /* A directory in PATH that this user cannot search would make the error EACCES. */
    setenv("PATH", "/usr/bin:/bin", 1);
    assert_int_equal(run_program(absent, test_deadline(), &result), -ENOENT);
    run_clear(&result);
    assert_int_equal(run_program(directory, test_deadline(), &result), -EACCES);
    run_clear(&result);
}

static void long_output_is_truncated_without_blocking(void **state)
{
    struct run_result result;

    assert_int_equal(run_sh("seq 1 200000; exit 5", &result), 0);
    assert_int_equal(result.exit_code, 5);
    assert_int_equal(strlen(result.output), RUN_OUTPUT_MAX);
    assert_memory_equal(result.output, "1\n2\n3\n", 6);
    run_clear(&result);
    /* The line length does not divide the limit. */
    assert_int_equal(run_sh("yes 123456 | head -c 1200000", &result), 0);
    assert_int_equal(strlen(result.output), RUN_OUTPUT_MAX);
    run_clear(&result);
}

static bool should_continue(void *data)
{
    return ++*(int *)data < 3;
}

static void callback_can_cancel_the_program(void **state)
{
    const char *const argv[] = {"sh", "-c", "echo first; printf 'la\\33st\\n\\n'; sleep 60",
                                nullptr};
    int calls = 0;
    const struct run_options options = {
        .deadline = test_deadline(), .should_continue = should_continue, .data = &calls};
    struct run_result result;

    assert_int_equal(run_program_as(&options, argv, &result), -ETIMEDOUT);
    assert_int_equal(calls, 3);
    assert_string_equal(run_last_line(&result), "la st");
    run_clear(&result);
}

static void endless_output_uses_bounded_memory(void **state)
{
    struct run_result result;
    cleanup_free char *path = scratch_path("blocks");
    const char *const argv[] = {
        "sh", "-c", "head -c 50000000 /dev/zero; stat -L -c %b /dev/fd/2 > \"$0\"", path, nullptr};
    cleanup_free char *blocks = nullptr;

    assert_int_equal(run_program(argv, test_deadline(), &result), 0);
    run_clear(&result);
    blocks = scratch_text("blocks");
    assert_true(strtol(blocks, nullptr, 10) * 512 <= RUN_OUTPUT_MAX);
}

static void input_is_empty_and_nothing_is_inherited(void **state)
{
    struct run_result result;
    int fd = dup2(STDERR_FILENO, 77); /* This descriptor is not close-on-exec. */

    signal(SIGPIPE, SIG_IGN);
    assert_int_equal(fd, 77);
    assert_int_equal(
        run_sh("cat; test -e /proc/self/fd/77 && echo leaked; kill -PIPE $$; exit 0", &result), 0);
    assert_string_equal(result.output, "");
    assert_int_equal(result.exit_code, 128 + SIGPIPE); /* SIGPIPE is not ignored. */
    run_clear(&result);
    close(fd);
}

/*
 * Identifies the process whose PID a script printed. It must have executed `sleep` by now, because
 * the shell has a different identity.
 */
static struct proc_id identify_sleep(const char *output)
{
    pid_t pid = (pid_t)strtol(output, nullptr, 10);
    struct proc_id id;

    wait_for(proc_identify(pid, &id) == 0 && proc_runs_binary(&id, "/bin/sleep"));
    return id;
}

static void background_child_does_not_delay_the_result(void **state)
{
    struct run_result result;
    struct proc_id left;

    /* The script leaves a process that keeps the output open. */
    assert_int_equal(run_sh("sleep 1000 & echo $!", &result), 0);
    left = identify_sleep(result.output);
    assert_int_equal(proc_terminate(&left, SIGKILL, 0, test_deadline()), 0);
    run_clear(&result);
}

static void deadline_kills_the_process_group(void **state)
{
    cleanup_free char *path = scratch_path("pids");
    const char *const argv[] = {
        "sh", "-c",
        "sleep 1000 & echo output; echo \"$! $$\" > \"$0.new\"; mv \"$0.new\" \"$0\"; wait", path,
        nullptr};
    cleanup_free char *pids = nullptr;
    struct run_result result = {};
    char *rest;

    /* Double the timeout until the shell gets this far before its deadline. */
    for (int64_t ms = 100; access(path, F_OK); ms *= 2) {
        run_clear(&result);
        assert_true(ms < TEST_DEADLINE_MS);
        assert_int_equal(run_program(argv, deadline_in(ms), &result), -ETIMEDOUT);
    }
    assert_string_equal(result.output, "output\n");
    run_clear(&result);
    pids = scratch_text("pids");
    rest = pids;
    for (char *pid; (pid = strsep(&rest, " \n")) && *pid;) {
        struct proc_id id;

        wait_for(proc_identify((pid_t)strtol(pid, nullptr, 10), &id) == -ESRCH);
    }
}

static void expired_deadline_kills_the_program_immediately(void **state)
{
    const char *const argv[] = {"sleep", "1000", nullptr};
    struct run_result result;

    assert_int_equal(run_program(argv, deadline_in(-1), &result), -ETIMEDOUT);
    run_clear(&result);
}

static void program_dies_with_its_parent(void **state)
{
    cleanup_free char *path = scratch_path("pid");
    cleanup_free char *text = nullptr;
    struct proc_id id;
    pid_t agent = fork();

    if (agent == 0) {
        const char *const argv[] = {"sh", "-c",
                                    "echo $$ > \"$0.new\"; mv \"$0.new\" \"$0\"; exec sleep 1000",
                                    path, nullptr};
        struct run_result result;

        scratch_forget();
        (void)run_program(argv, test_deadline(), &result);
        _exit(0);
    }
    wait_for(file_read(path, 64, &text) == 0);
    id = identify_sleep(text);
    server_kill(agent);
    assert_int_equal(proc_wait_gone(&id, test_deadline()), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(both_streams_and_exit_code_are_captured),
        cmocka_unit_test(fatal_signal_is_reported),
        cmocka_unit_test(arguments_are_passed_verbatim),
        cmocka_unit_test(failed_exec_is_an_error),
        cmocka_unit_test(long_output_is_truncated_without_blocking),
        cmocka_unit_test(callback_can_cancel_the_program),
        cmocka_unit_test(endless_output_uses_bounded_memory),
        cmocka_unit_test(input_is_empty_and_nothing_is_inherited),
        cmocka_unit_test(background_child_does_not_delay_the_result),
        cmocka_unit_test_setup(deadline_kills_the_process_group, scratch_empty),
        cmocka_unit_test(expired_deadline_kills_the_program_immediately),
        cmocka_unit_test_setup(program_dies_with_its_parent, scratch_empty),
    };

    return cmocka_run_group_tests_name("run", tests, scratch_make, scratch_remove);
}
