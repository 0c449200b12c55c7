// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Tests the exit code and the exit reason of a monitor for each state of the server.
 */
#include "agents/redis/agent/redis.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>
// cmocka.h requires setjmp.h, stdarg.h and stddef.h.
#include <cmocka.h>

struct sample {
    enum redis_state state;
    bool promoted; /* The agent's last role change was a promotion. */
    enum redis_watch_state watch;
    enum ocf_exit code;
    const char *reason; /* A substring of the exit reason, or NULL if there must be none. */
    struct redis_monitor_input input; /* Inputs that differ from the defaults. */
    struct redis_view view;
};

#define PROBE .input = {.is_probe = true}
#define PLAIN .input.mode = REDIS_MODE_PLAIN

static const struct sample samples[] = {
    /* The server is not running. */
    {REDIS_STOPPED, .code = OCF_NOT_RUNNING},
    {REDIS_STOPPED, .promoted = true, .code = OCF_NOT_RUNNING},
    {REDIS_STOPPED, .view.crashed = true, .code = OCF_NOT_RUNNING,
     .reason = "(pid 77) exited unexpectedly"},
    {REDIS_STOPPED, true, .view.crashed = true, .code = OCF_FAILED_PROMOTED,
     .reason = "(pid 77) exited unexpectedly"},
    {REDIS_STOPPED, true, .view.crashed = true, PROBE, .code = OCF_NOT_RUNNING},
    {REDIS_STOPPED, true, .view.crashed = true, .input.crashes = 3, .code = OCF_NOT_RUNNING,
     .reason = "crashed 3 times"},
    {REDIS_FOREIGN, .code = OCF_NOT_RUNNING},
    /* The server is running, but its role is not available. */
    {REDIS_LOADING, .code = OCF_SUCCESS},
    {REDIS_LOADING, true, .code = OCF_RUNNING_PROMOTED},
    {REDIS_LOADING, .view.info.role = REDIS_ROLE_PRIMARY, .code = OCF_RUNNING_PROMOTED},
    {REDIS_LOADING, true, PLAIN, .code = OCF_SUCCESS},
    {REDIS_BUSY, .code = OCF_SUCCESS},
    {REDIS_BUSY, true, .code = OCF_RUNNING_PROMOTED},
    {REDIS_FULL, .code = OCF_DEGRADED, .reason = "[maxclients-reached] Redis on port 6379"},
    {REDIS_FULL, true, .code = OCF_DEGRADED_PROMOTED, .reason = "[maxclients-reached]"},
    {REDIS_FULL, PROBE, .code = OCF_SUCCESS},
    {REDIS_UNTRUSTED, .code = OCF_DEGRADED, .reason = "port 6379: why"},
    {REDIS_UNTRUSTED, true, .code = OCF_DEGRADED_PROMOTED, .reason = "why"},
    {REDIS_ACCESS_DENIED, .code = OCF_DEGRADED, .reason = "port 6379: why"},
    {REDIS_ACCESS_DENIED, true, .code = OCF_DEGRADED_PROMOTED, .reason = "why"},
    {REDIS_FULL, true, PROBE, .code = OCF_RUNNING_PROMOTED},
    /*
     * The server does not respond. A failure needs two witnesses, unless there is no redis-watch.
     */
    {REDIS_UNRESPONSIVE, .code = OCF_ERR_GENERIC, .reason = "(pid 77) is unreachable: why"},
    {REDIS_UNRESPONSIVE, .view.timed_out = true, .code = OCF_SUCCESS},
    {REDIS_UNRESPONSIVE, .view.timed_out = true, .input.unresponsive_ms = 2000,
     .code = OCF_ERR_GENERIC, .reason = "within 2000 ms"},
    {REDIS_UNRESPONSIVE, false, REDIS_WATCH_HUNG, .view.timed_out = true, .code = OCF_ERR_GENERIC,
     .reason = "pid 77"},
    {REDIS_UNRESPONSIVE, true, .code = OCF_FAILED_PROMOTED, .reason = "pid 77"},
    {REDIS_UNRESPONSIVE, true, REDIS_WATCH_HUNG, .code = OCF_FAILED_PROMOTED, .reason = "pid 77"},
    {REDIS_UNRESPONSIVE, true, REDIS_WATCH_OK, .code = OCF_DEGRADED_PROMOTED, .reason = "pid 77"},
    {REDIS_UNRESPONSIVE, false, REDIS_WATCH_OK, .code = OCF_DEGRADED, .reason = "pid 77"},
    {REDIS_UNKNOWN, .code = OCF_ERR_GENERIC, .reason = "port 6379 is in an unknown state: why"},
    {REDIS_UNKNOWN, true, .view.timed_out = true, .code = OCF_FAILED_PROMOTED, .reason = "unknown"},
    /* The server is a replica. */
    {REDIS_REPLICA, .code = OCF_SUCCESS},
    {REDIS_REPLICA, true, .code = OCF_SUCCESS, .reason = "no longer the primary"},
    {REDIS_REPLICA, true, PROBE, .code = OCF_SUCCESS},
    {REDIS_REPLICA, .input.link_lost = true, .code = OCF_DEGRADED,
     .reason = "no link to the primary n2:6379"},
    {REDIS_REPLICA, .input.link_lost = true, .view.info.sync_in_progress = true,
     .code = OCF_DEGRADED, .reason = "full sync from n2:6379"},
    {REDIS_REPLICA, .input.link_lost = true, .view.info = {.link_up = true, .last_io_s = 40},
     .code = OCF_DEGRADED, .reason = "no traffic from the primary n2:6379; check"},
    {REDIS_REPLICA, false, REDIS_WATCH_ELECTED, .input.link_lost = true, .code = OCF_SUCCESS},
    {REDIS_REPLICA, false, REDIS_WATCH_NO_PRIMARY, .input.link_lost = true,
     .view.info = {.primary_host = "127.0.0.1", .primary_port = 1}, .code = OCF_DEGRADED,
     .reason = "from redis-watch"},
    {REDIS_REPLICA, .input = {.save_error = "free space in /data", .link_lost = true},
     .code = OCF_DEGRADED, .reason = "free space in /data"},
    /* The server is a primary. */
    {REDIS_PRIMARY, true, .code = OCF_RUNNING_PROMOTED},
    {REDIS_PRIMARY, .code = OCF_RUNNING_PROMOTED},
    {REDIS_PRIMARY, PLAIN, .code = OCF_SUCCESS},
    {REDIS_PRIMARY, true, REDIS_WATCH_PAUSED, .code = OCF_DEGRADED_PROMOTED,
     .reason = "writes are paused: from redis-watch"},
    {REDIS_PRIMARY, true, REDIS_WATCH_DEPOSED, .code = OCF_FAILED_PROMOTED,
     .reason = "from redis-watch"},
    {REDIS_PRIMARY, true, .input.write_error = "MISCONF Redis is", .code = OCF_DEGRADED_PROMOTED,
     .reason = "rejects writes: MISCONF"},
    {REDIS_PRIMARY, .input = {.mode = REDIS_MODE_PLAIN, .write_error = "OOM"}, .code = OCF_DEGRADED,
     .reason = "OOM"},
    {REDIS_PRIMARY, true,
     .input = {.save_error = "free space in /data", .write_error = "MISCONF Redis is"},
     .code = OCF_DEGRADED_PROMOTED, .reason = "free space in /data"},
    {REDIS_PRIMARY, true, .input.write_error = "NOPERM this", .code = OCF_DEGRADED_PROMOTED,
     .reason = "could not be checked: NOPERM"},
    /* The server rejects a command that its next role change needs. */
    {REDIS_PRIMARY, true, REDIS_WATCH_REJECTING, .code = OCF_DEGRADED_PROMOTED,
     .reason = "from redis-watch"},
    {REDIS_REPLICA, false, REDIS_WATCH_REJECTING, .code = OCF_DEGRADED,
     .reason = "from redis-watch"},
    {REDIS_PRIMARY, false, REDIS_WATCH_REJECTING, PROBE, .code = OCF_RUNNING_PROMOTED},
    {REDIS_STOPPED, false, REDIS_WATCH_REJECTING, .code = OCF_NOT_RUNNING},
    /* During an early promotion, the role that Pacemaker assigned is reported. */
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
        struct redis_monitor_input input = sample->input;
        struct redis_watch_status watch = {.state = sample->watch, .reason = "from redis-watch"};
        cleanup_free char *reason = nullptr;
        enum ocf_exit code;

        view.state = sample->state;
        view.process.pid = 77;
        view.problem = (char[]){"why"};
        if (!view.info.primary_port) {
            snprintf(view.info.primary_host, sizeof(view.info.primary_host), "n2");
            view.info.primary_port = 6379;
        }
        if (!input.mode)
            input.mode = REDIS_MODE_PROMOTABLE;
        input.port = 6379;
        input.down_after_ms = 2000;
        input.promoted = sample->promoted;
        input.view = &view;
        input.watch = &watch;
        code = redis_monitor_result(&input, &reason);
        if (code != sample->code || !sample->reason != !reason ||
            (reason && !strstr(reason, sample->reason)))
            fail_msg("sample %zu, %s: %d, %s", i, redis_state_names[sample->state], code,
                     reason ? reason : "no reason");
    }
}

static void connection_error_maps_to_server_state(void **state)
{
    static const struct {
        int error;
        enum redis_state gone, alive, unknown; /* By the state of the recorded process. */
    } cases[] = {
        {-ECONNREFUSED, REDIS_STOPPED, REDIS_UNRESPONSIVE, REDIS_UNKNOWN},
        {-ENOENT, REDIS_STOPPED, REDIS_UNRESPONSIVE, REDIS_UNKNOWN},
        {-ETIMEDOUT, REDIS_UNKNOWN, REDIS_UNRESPONSIVE, REDIS_UNKNOWN},
        {-EPROTO, REDIS_UNKNOWN, REDIS_UNKNOWN, REDIS_UNKNOWN},
        {-ENOTSUP, REDIS_UNKNOWN, REDIS_UNKNOWN, REDIS_UNKNOWN},
        {-EACCES, REDIS_ACCESS_DENIED, REDIS_ACCESS_DENIED, REDIS_ACCESS_DENIED},
        {-EUSERS, REDIS_FULL, REDIS_FULL, REDIS_FULL},
        {-EKEYREJECTED, REDIS_UNTRUSTED, REDIS_UNTRUSTED, REDIS_UNTRUSTED},
        {-ENOKEY, REDIS_UNKNOWN, REDIS_UNTRUSTED, REDIS_UNKNOWN},
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        int error = cases[i].error;

        assert_int_equal(redis_state_unconnected(PROC_GONE, error), cases[i].gone);
        assert_int_equal(redis_state_unconnected(PROC_ALIVE, error), cases[i].alive);
        assert_int_equal(redis_state_unconnected(PROC_UNKNOWN, error), cases[i].unknown);
    }
}

/*
 * Redis 7.0 replicates from a newer version. Its last warning only says that the full sync failed.
 */
static void failed_full_sync_reports_its_cause(void **unused)
{
    char log[] = "7:S 01 Jan 2026 10:00:00.000 * MASTER <-> REPLICA sync: Loading DB in memory\n"
                 "7:S 01 Jan 2026 10:00:00.001 # Can't handle RDB format version 11\n"
                 "7:S 01 Jan 2026 10:00:00.001 # Failed trying to load the MASTER synchronization "
                 "DB from disk: Invalid argument\n"
                 "7:S 01 Jan 2026 10:00:00.002 * Reconnecting to MASTER n1:6379 after failure\n";
    cleanup_free char *error = redis_log_link_error(log);

    assert_string_equal(error, "Can't handle RDB format version 11");
}

static void quoted_directive_is_not_a_link_error(void **unused)
{
    char log[] = "7:S 01 Jan 2026 10:00:00.000 # >>> 'masterauht hunter2'\n"
                 "8:S 01 Jan 2026 10:00:09.000 # Connection with master lost.\n";
    cleanup_free char *error = redis_log_link_error(log);

    assert_null(error);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_state_has_its_exit_code),
        cmocka_unit_test(failed_full_sync_reports_its_cause),
        cmocka_unit_test(quoted_directive_is_not_a_link_error),
        cmocka_unit_test(connection_error_maps_to_server_state),
    };

    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
