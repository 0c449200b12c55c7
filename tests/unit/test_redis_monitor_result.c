// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * A monitor's exit code and reason for each state that a server can be in, as a table.
 */
#include "redis/redis.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>
// cmocka wants setjmp, stdarg and stddef before it
#include <cmocka.h>

struct sample {
    enum redis_state state;
    bool promoted; /* by the agent's last action */
    enum redis_watch_state word;
    enum ocf_exit code;
    const char *reason;               /* a part of it; NULL: there is none */
    struct redis_monitor_input found; /* what else is not as usual */
    struct redis_view view;
};

#define PROBE .found = {.is_probe = true}
#define PLAIN .found.mode = REDIS_MODE_PLAIN

static const struct sample samples[] = {
    /* It does not run. */
    {REDIS_STOPPED, .code = OCF_NOT_RUNNING},
    {REDIS_STOPPED, .promoted = true, .code = OCF_NOT_RUNNING},
    {REDIS_STOPPED, .view.crashed = true, .code = OCF_NOT_RUNNING, .reason = "pid 77, died"},
    {REDIS_STOPPED, true, .view.crashed = true, .code = OCF_FAILED_PROMOTED,
     .reason = "pid 77, died"},
    {REDIS_STOPPED, true, .view.crashed = true, PROBE, .code = OCF_NOT_RUNNING},
    {REDIS_STOPPED, true, .view.crashed = true, .found.crashes = 3, .code = OCF_NOT_RUNNING,
     .reason = "crashed 3 times"},
    {REDIS_FOREIGN, .code = OCF_NOT_RUNNING},
    /* It lives, and tells little. */
    {REDIS_LOADING, .code = OCF_SUCCESS},
    {REDIS_LOADING, true, .code = OCF_RUNNING_PROMOTED},
    {REDIS_LOADING, .view.info.role = REDIS_ROLE_PRIMARY, .code = OCF_RUNNING_PROMOTED},
    {REDIS_LOADING, true, PLAIN, .code = OCF_SUCCESS},
    {REDIS_BUSY, .code = OCF_SUCCESS},
    {REDIS_BUSY, true, .code = OCF_RUNNING_PROMOTED},
    {REDIS_FULL, .code = OCF_DEGRADED, .reason = "port 6379: why"},
    {REDIS_FULL, true, .code = OCF_DEGRADED_PROMOTED, .reason = "why"},
    {REDIS_FULL, PROBE, .code = OCF_SUCCESS},
    {REDIS_UNTRUSTED, .code = OCF_DEGRADED, .reason = "port 6379: why"},
    {REDIS_UNTRUSTED, true, .code = OCF_DEGRADED_PROMOTED, .reason = "why"},
    {REDIS_REFUSING, .code = OCF_DEGRADED, .reason = "port 6379: why"},
    {REDIS_REFUSING, true, .code = OCF_DEGRADED_PROMOTED, .reason = "why"},
    {REDIS_FULL, true, PROBE, .code = OCF_RUNNING_PROMOTED},
    /* It gives no answer: two witnesses, or no watch that could ask another. */
    {REDIS_SILENT, .code = OCF_ERR_GENERIC, .reason = "pid 77, is not reached: why"},
    {REDIS_SILENT, .view.timed_out = true, .code = OCF_SUCCESS},
    {REDIS_SILENT, .view.timed_out = true, .found.silent_ms = 2000, .code = OCF_ERR_GENERIC,
     .reason = "within 2000 ms"},
    {REDIS_SILENT, false, REDIS_WATCH_HUNG, .view.timed_out = true, .code = OCF_ERR_GENERIC,
     .reason = "pid 77"},
    {REDIS_SILENT, true, .code = OCF_FAILED_PROMOTED, .reason = "pid 77"},
    {REDIS_SILENT, true, REDIS_WATCH_HUNG, .code = OCF_FAILED_PROMOTED, .reason = "pid 77"},
    {REDIS_SILENT, true, REDIS_WATCH_OK, .code = OCF_DEGRADED_PROMOTED, .reason = "pid 77"},
    {REDIS_SILENT, false, REDIS_WATCH_OK, .code = OCF_DEGRADED, .reason = "pid 77"},
    {REDIS_UNKNOWN, .code = OCF_ERR_GENERIC, .reason = "port 6379 is unknown: why"},
    {REDIS_UNKNOWN, true, .view.timed_out = true, .code = OCF_FAILED_PROMOTED, .reason = "unknown"},
    /* A replica. */
    {REDIS_REPLICA, .code = OCF_SUCCESS},
    {REDIS_REPLICA, .found.unlinked = true, .code = OCF_DEGRADED,
     .reason = "no link to the primary n2:6379"},
    {REDIS_REPLICA, .found.unlinked = true, .view.info.sync_in_progress = true,
     .code = OCF_DEGRADED, .reason = "full copy from n2:6379"},
    {REDIS_REPLICA, .found.unlinked = true, .view.info = {.link_up = true, .last_io_s = 40},
     .code = OCF_DEGRADED, .reason = "not a word from the primary n2:6379; look"},
    {REDIS_REPLICA, false, REDIS_WATCH_CHOSEN, .found.unlinked = true, .code = OCF_SUCCESS},
    {REDIS_REPLICA, false, REDIS_WATCH_NO_PRIMARY, .found.unlinked = true,
     .view.info = {.primary_host = "127.0.0.1", .primary_port = 1}, .code = OCF_DEGRADED,
     .reason = "the word"},
    {REDIS_REPLICA, .found = {.unsaved = "free space in /data", .unlinked = true},
     .code = OCF_DEGRADED, .reason = "free space in /data"},
    /* A primary. */
    {REDIS_PRIMARY, true, .code = OCF_RUNNING_PROMOTED},
    {REDIS_PRIMARY, .code = OCF_RUNNING_PROMOTED},
    {REDIS_PRIMARY, PLAIN, .code = OCF_SUCCESS},
    {REDIS_PRIMARY, true, REDIS_WATCH_PAUSED, .code = OCF_DEGRADED_PROMOTED,
     .reason = "writes are paused: the word"},
    {REDIS_PRIMARY, true, REDIS_WATCH_DEPOSED, .code = OCF_FAILED_PROMOTED, .reason = "the word"},
    {REDIS_PRIMARY, true, .found.refusal = "MISCONF Redis is", .code = OCF_DEGRADED_PROMOTED,
     .reason = "writes are not taken: MISCONF"},
    {REDIS_PRIMARY, .found = {.mode = REDIS_MODE_PLAIN, .refusal = "OOM"}, .code = OCF_DEGRADED,
     .reason = "OOM"},
    {REDIS_PRIMARY, true,
     .found = {.unsaved = "free space in /data", .refusal = "MISCONF Redis is"},
     .code = OCF_DEGRADED_PROMOTED, .reason = "free space in /data"},
    {REDIS_PRIMARY, true, .found.refusal = "NOPERM this", .code = OCF_DEGRADED_PROMOTED,
     .reason = "could not be checked: NOPERM"},
    /* It refuses a command that its next change of role needs. */
    {REDIS_PRIMARY, true, REDIS_WATCH_REJECTING, .code = OCF_DEGRADED_PROMOTED,
     .reason = "the word"},
    {REDIS_REPLICA, false, REDIS_WATCH_REJECTING, .code = OCF_DEGRADED, .reason = "the word"},
    {REDIS_PRIMARY, false, REDIS_WATCH_REJECTING, PROBE, .code = OCF_RUNNING_PROMOTED},
    {REDIS_STOPPED, false, REDIS_WATCH_REJECTING, .code = OCF_NOT_RUNNING},
    /* It leads early: the role that Pacemaker gave stands until it has followed. */
    {REDIS_PRIMARY, false, REDIS_WATCH_EARLY, .code = OCF_SUCCESS},
    {REDIS_REPLICA, true, REDIS_WATCH_EARLY, .code = OCF_RUNNING_PROMOTED},
    {REDIS_PRIMARY, true, REDIS_WATCH_EARLY, .code = OCF_RUNNING_PROMOTED},
    {REDIS_PRIMARY, false, REDIS_WATCH_EARLY, PROBE, .code = OCF_RUNNING_PROMOTED},
};

static void each_state_has_its_exit_code(void **state)
{
    for (size_t i = 0; i < ARRAY_SIZE(samples); i++) {
        const struct sample *sample = &samples[i];
        struct redis_view view = sample->view;
        struct redis_monitor_input found = sample->found;
        struct redis_watch_status word = {.state = sample->word, .reason = "the word"};
        cleanup_free char *reason = NULL;
        enum ocf_exit code;

        view.state = sample->state;
        view.process.pid = 77;
        view.problem = (char[]){"why"};
        if (!view.info.primary_port) {
            snprintf(view.info.primary_host, sizeof(view.info.primary_host), "n2");
            view.info.primary_port = 6379;
        }
        if (!found.mode)
            found.mode = REDIS_MODE_PROMOTABLE;
        found.port = 6379;
        found.down_after_ms = 2000;
        found.promoted = sample->promoted;
        found.view = &view;
        found.word = &word;
        code = redis_monitor_result(&found, &reason);
        if (code != sample->code || !sample->reason != !reason ||
            (reason && !strstr(reason, sample->reason)))
            fail_msg("sample %zu, %s: %d, %s", i, redis_state_names[sample->state], code,
                     reason ? reason : "no reason");
    }
}

static void a_connection_that_is_not_made_says_what_the_process_is(void **state)
{
    static const struct {
        int error;
        enum redis_state gone, alive, unknown; /* by the process that was noted */
    } answers[] = {
        {-ECONNREFUSED, REDIS_STOPPED, REDIS_SILENT, REDIS_UNKNOWN},
        {-ENOENT, REDIS_STOPPED, REDIS_SILENT, REDIS_UNKNOWN},
        {-ETIMEDOUT, REDIS_UNKNOWN, REDIS_SILENT, REDIS_UNKNOWN},
        {-EPROTO, REDIS_UNKNOWN, REDIS_UNKNOWN, REDIS_UNKNOWN},
        {-ENOTSUP, REDIS_UNKNOWN, REDIS_UNKNOWN, REDIS_UNKNOWN},
        {-EACCES, REDIS_REFUSING, REDIS_REFUSING, REDIS_REFUSING},
        {-EUSERS, REDIS_FULL, REDIS_FULL, REDIS_FULL},
        {-EKEYREJECTED, REDIS_UNTRUSTED, REDIS_UNTRUSTED, REDIS_UNTRUSTED},
        {-ENOKEY, REDIS_UNKNOWN, REDIS_UNTRUSTED, REDIS_UNKNOWN},
    };

    for (size_t i = 0; i < ARRAY_SIZE(answers); i++) {
        int error = answers[i].error;

        assert_int_equal(redis_state_unconnected(PROC_GONE, error), answers[i].gone);
        assert_int_equal(redis_state_unconnected(PROC_ALIVE, error), answers[i].alive);
        assert_int_equal(redis_state_unconnected(PROC_UNKNOWN, error), answers[i].unknown);
    }
}

/* Redis 7.0 as the replica of a newer one. Its last warning only says that the copy failed. */
static void a_copy_that_cannot_be_loaded_is_told_by_its_cause(void **unused)
{
    char log[] = "7:S 01 Jan 2026 10:00:00.000 * MASTER <-> REPLICA sync: Loading DB in memory\n"
                 "7:S 01 Jan 2026 10:00:00.001 # Can't handle RDB format version 11\n"
                 "7:S 01 Jan 2026 10:00:00.001 # Failed trying to load the MASTER synchronization "
                 "DB from disk: Invalid argument\n"
                 "7:S 01 Jan 2026 10:00:00.002 * Reconnecting to MASTER n1:6379 after failure\n";
    cleanup_free char *trouble = redis_log_link_error(log);

    assert_string_equal(trouble, "Can't handle RDB format version 11");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_state_has_its_exit_code),
        cmocka_unit_test(a_copy_that_cannot_be_loaded_is_told_by_its_cause),
        cmocka_unit_test(a_connection_that_is_not_made_says_what_the_process_is),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
