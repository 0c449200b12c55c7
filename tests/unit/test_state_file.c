// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Tests records that several actions change: at the same time, when one of them is killed or
 * frozen, and when the run directory is full.
 */
#include "scratch.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
// cmocka wants setjmp, stdarg and stddef before it
#include <cmocka.h>

#include "lib/ha/redis_resource/settings/action_state.h"
#include "lib/ha/redis_resource/settings/state_files.h"
#include <sched.h>
#include <sys/mount.h>

static struct ocf_context context = {.run_dir = scratch_dir};
static const struct redis_server server = {.context = &context};

static pid_t fork_action(void)
{
    pid_t pid = fork();

    assert_true(pid >= 0);
    if (!pid)
        scratch_forget();
    return pid;
}

static void concurrent_edits_lose_nothing(void **unused)
{
    struct action_state state;
    pid_t child = fork_action();

    for (int i = 0; i < 200; i++) {
        struct state_edit edit = action_state_edit(&context, &state);

        state.timers[0].since_ms++;
        (void)state_edit_commit(&edit);
    }
    if (!child)
        _exit(0);
    assert_int_equal(waitpid(child, nullptr, 0), child);
    assert_int_equal(action_state_read(&context).timers[0].since_ms, 400);
}

static void frozen_or_killed_writer_blocks_nobody(void **unused)
{
    pid_t child;

    redis_flag_set(&server, REDIS_FLAG_STARTED, true);
    child = fork_action();
    if (!child) {
        struct action_state state;

        (void)action_state_edit(&context, &state);
        raise(SIGSTOP);
        _exit(1);
    }
    waitpid(child, nullptr, WUNTRACED);
    redis_flag_set(&server, REDIS_FLAG_RESTART, true);
    kill(child, SIGKILL);
    waitpid(child, nullptr, 0);
    redis_flag_set(&server, REDIS_FLAG_CHECK_HISTORY, true);
    assert_true(redis_flag_is_set(&server, REDIS_FLAG_STARTED));
    assert_true(redis_flag_is_set(&server, REDIS_FLAG_RESTART));
    assert_true(redis_flag_is_set(&server, REDIS_FLAG_CHECK_HISTORY));
}

static bool needs_reset(int64_t interval_ms, const char *reason)
{
    context.interval_ms = interval_ms;
    return redis_reason_needs_reset(&server, reason);
}

static void each_monitor_has_its_own_reason(void **unused)
{
    for (int64_t interval_ms = 1; interval_ms <= ACTION_REASONS_MAX + 1; interval_ms++)
        assert_false(needs_reset(interval_ms, "first"));
    assert_false(needs_reset(1, "first"));
    assert_true(needs_reset(1, "second"));
    assert_false(needs_reset(1, nullptr));
    assert_false(needs_reset(1, "third"));
    assert_true(needs_reset(10, "second"));
    assert_true(needs_reset(ACTION_REASONS_MAX + 1, "second"));
}

static void condition_is_timed_for_one_subject(void **unused)
{
    assert_int_equal(state_file_write(scratch_dir, "actions",
                                      "dying=7 dying-since-ms=1 link-down=7 link-down-since-ms=1"),
                     0);
    assert_int_equal(condition_duration_ms(&context, REDIS_CONDITION_LINK_DOWN, "8"), 0);
    assert_true(condition_duration_ms(&context, REDIS_CONDITION_DYING, "7") > 0);
    condition_end(&context, REDIS_CONDITION_DYING);
    assert_int_equal(condition_duration_ms(&context, REDIS_CONDITION_DYING, "7"), 0);
}

static void flags_change_while_the_file_system_is_full(void **unused)
{
    if (unshare(CLONE_NEWNS) || mount("none", "/", "none", MS_REC | MS_PRIVATE, nullptr) ||
        mount("none", scratch_dir, "tmpfs", 0, "nr_blocks=1"))
        skip();
    redis_flag_set(&server, REDIS_FLAG_STARTED, true);
    assert_true(state_file_write(scratch_dir, "other", "text") < 0);
    redis_flag_set(&server, REDIS_FLAG_RESTART, true);
    redis_flag_set(&server, REDIS_FLAG_STARTED, false);
    assert_true(redis_flag_is_set(&server, REDIS_FLAG_RESTART));
    redis_flag_set(&server, REDIS_FLAG_RESTART, false);
    assert_false(redis_flag_is_set(&server, REDIS_FLAG_STARTED));
    assert_false(redis_flag_is_set(&server, REDIS_FLAG_RESTART));
}

static int unmount(void **unused)
{
    (void)umount(scratch_dir);
    return 0;
}

/* Like the run directory, this one is in memory, where no writer waits for a disk. */
static int use_memory(void **unused)
{
    static char directory[] = "/dev/shm/rha-test-XXXXXX";

    context.run_dir = mkdtemp(directory);
    return context.run_dir ? 0 : -1;
}

static int release_memory(void **unused)
{
    const char *directory = context.run_dir;

    context.run_dir = scratch_dir;
    return nftw(directory, scratch_remove_one, 16, FTW_DEPTH | FTW_PHYS);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(concurrent_edits_lose_nothing, use_memory, release_memory),
        cmocka_unit_test_setup(frozen_or_killed_writer_blocks_nobody, scratch_empty),
        cmocka_unit_test_setup(each_monitor_has_its_own_reason, scratch_empty),
        cmocka_unit_test_setup(condition_is_timed_for_one_subject, scratch_empty),
        cmocka_unit_test_teardown(flags_change_while_the_file_system_is_full, unmount),
    };

    return cmocka_run_group_tests_name("state_file", tests, scratch_make, scratch_remove);
}
