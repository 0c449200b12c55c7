// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Tests that the recorded write downtime starts when the primary stopped serving commands, rather
 * than when that was detected. A busy server is given 30 s before it is declared hung.
 */
#include "protocol_machine.h"

#define LAST_INFO_MS 1000  /* The time of the last snapshot in the fixture. */
#define DETECTED_MS  32000 /* 30 s of slow scripts, plus down_after. */

static void declare_hung(uint64_t now)
{
    inject(now,
           (struct protocol_event){.kind = PROTOCOL_EVENT_WITNESS, .answer = MEMBER_ANSWER_NO});
    inject(now, (struct protocol_event){.kind = PROTOCOL_EVENT_SERVER_SILENT,
                                        .silent_ms = config.down_after_ms});
    assert_int_equal(machine.server.state, MEMBER_SERVER_HUNG);
}

/* Keeps the lease until `end`, without any reply from the server. */
static void run_without_replies(uint64_t end)
{
    for (uint64_t now = LAST_INFO_MS; now <= end; now += PROTOCOL_TICK_MS)
        inject_tick(now, now);
}

/* Passes the local primary's state message to a replica, and returns the outage's start there. */
static uint64_t outage_start_on_replica(uint64_t now)
{
    struct redis_state_message state = machine.outgoing;

    start_as_replica();
    state.newest.primary = 2;
    inject_state(now, 2, &state);
    return history.outage_start_ms;
}

static void downtime_includes_the_busy_period_before_a_hang(void **unused)
{
    start_as_primary();
    run_without_replies(DETECTED_MS);
    declare_hung(DETECTED_MS);
    assert_int_equal(outage_start_on_replica(DETECTED_MS), LAST_INFO_MS);
}

static void downtime_includes_the_busy_period_before_a_crash(void **unused)
{
    start_as_primary();
    run_without_replies(DETECTED_MS);
    inject(DETECTED_MS, (struct protocol_event){.kind = PROTOCOL_EVENT_SERVER_GONE});
    assert_int_equal(outage_start_on_replica(DETECTED_MS), LAST_INFO_MS);
}

static void downtime_of_a_responsive_primary_starts_at_its_crash(void **unused)
{
    start_as_primary();
    inject(1200, (struct protocol_event){.kind = PROTOCOL_EVENT_SERVER_GONE});
    assert_int_equal(outage_start_on_replica(1200), 1200);
}

/* Release 1.0.0 does not report how long its server was unresponsive. */
static void a_hang_without_a_duration_counts_as_down_after(void **unused)
{
    start_as_replica();
    peer[2].server = MEMBER_SERVER_HUNG;
    inject_state(DETECTED_MS, 2, &peer[2]);
    assert_int_equal(history.outage_start_ms, DETECTED_MS - config.down_after_ms);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(downtime_includes_the_busy_period_before_a_hang),
        cmocka_unit_test(downtime_includes_the_busy_period_before_a_crash),
        cmocka_unit_test(downtime_of_a_responsive_primary_starts_at_its_crash),
        cmocka_unit_test(a_hang_without_a_duration_counts_as_down_after),
    };

    return cmocka_run_group_tests_name("watch_downtime", tests, NULL, NULL);
}
