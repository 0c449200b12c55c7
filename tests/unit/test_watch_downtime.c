// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Tests that the recorded write downtime starts when the primary stopped serving commands, rather
 * than when that was detected. A busy server is given 30 s before it is declared hung. Also tests
 * the totals from which the counters of `redis-ha metrics` are printed.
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
    struct display_record display = history.display;

    start_as_replica();
    peer_display[2] = display;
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

/* A server that has locked its redis-watch out is reported as hung, without a duration. */
static void a_hang_without_a_duration_counts_as_down_after(void **unused)
{
    start_as_replica();
    peer[2].server = MEMBER_SERVER_HUNG;
    inject_state(DETECTED_MS, 2, &peer[2]);
    assert_int_equal(history.outage_start_ms, DETECTED_MS - config.down_after_ms);
}

static void downtime_of_a_lost_node_starts_at_its_last_heartbeat(void **unused)
{
    struct protocol_member *primary;

    start_as_replica();
    primary = (struct protocol_member *)protocol_writable_primary(&machine);
    primary->peer = (struct protocol_peer){.connected = true, .heard_ms = 100000};
    machine.config.ring_change_ms = 66000;
    machine.heartbeat.probe_since_ms = 100300;
    machine.now_ms = 100900;
    history_update(&history, &machine);

    primary->in_ring = false;
    machine.primary = nullptr;
    machine.now_ms = 101000;
    history_update(&history, &machine);
    assert_int_equal(history.outage_start_ms, 100000);
}

static void a_node_that_resumes_outside_the_interim_ring_may_have_the_vip(void **unused)
{
    struct protocol_member *lost;

    start_as_replica();
    machine.reachability.state.targets.port[PATH_VIP] = 6379;
    for_each_member (&machine, m)
        m->last.reachability.targets.port[PATH_VIP] = 6379;
    lost = (struct protocol_member *)protocol_writable_primary(&machine);
    lost->in_ring = lost->in_group = false;
    machine.interim_ring.lost = lost->id;
    machine.now_ms = 100000;
    history_update(&history, &machine);
    assert_int_equal(history.vip_lost_ms, 100000);

    lost->peer = (struct protocol_peer){.connected = true, .heard_ms = 100000, .echo_ms = 100000};
    history_update(&history, &machine);
    assert_int_equal(history.vip_lost_ms, 0);
}

static void a_restarted_watch_has_not_seen_the_outage_begin(void **unused)
{
    start_as_replica();
    assert_false(history.next.is_unobserved);
    lose_primary();
    assert_false(history.next.is_unobserved);
    write_file(2000);
    inject(2001, restart_watch());
    inject_ring(2002, 1, 3, true);
    assert_true(history.next.is_unobserved);
}

static void a_crash_beside_a_running_replica_is_no_full_outage(void **unused)
{
    start_as_replica();
    peer[2].live = false;
    lose_primary();
    history.outage_start_ms = history.last_writable_node = 0; /* As after a restart of the watch. */
    history.has_lost_link = true;
    history_update(&history, &machine);
    assert_int_equal(history.next.cause, REDIS_CAUSE_CRASHED);
    history.has_lost_link = false;
    history_update(&history, &machine);
    assert_int_equal(history.next.cause, REDIS_CAUSE_STARTED);
}

/* ---- Totals ---- */

/* Lets node 2 report the next promotion, in which the role moves between the nodes 2 and 3. */
static void report_promotion(uint64_t now, enum redis_cause cause)
{
    struct redis_timeline *newest = &peer[2].newest;

    newest->epoch++;
    newest->replid.byte[0]++;
    newest->from = newest->primary;
    newest->primary = newest->from == 2 ? 3 : 2;
    peer_display[2].promotion = (struct promotion_details){.epoch = newest->epoch, .cause = cause};
    inject_state(now, 2, &peer[2]);
}

static void more_promotions_are_counted_than_the_history_keeps(void **unused)
{
    start_as_replica();
    assert_int_equal(history.record.totals.failovers, 0);
    for (uint64_t i = 0; i < 2 * PROTOCOL_TIMELINES; i++) {
        report_promotion(1100 + i, REDIS_CAUSE_CRASHED);
        report_promotion(1100 + i, REDIS_CAUSE_MOVED);
        report_promotion(1100 + i, REDIS_CAUSE_STARTED);
        peer_display[3].totals = history.display.totals;
        inject_state(1100 + i, 3, &peer[3]);
    }
    assert_int_equal(history.record.totals.failovers, 2 * PROTOCOL_TIMELINES);
    assert_int_equal(history.record.totals.switchovers, 2 * PROTOCOL_TIMELINES);
}

static void a_promotion_is_not_counted_before_its_cause_is_known(void **unused)
{
    start_as_replica();
    peer[2].newest = (struct redis_timeline){.epoch = 2, .primary = 3, .from = 2};
    inject_state(1100, 2, &peer[2]);
    peer_display[2].promotion =
        (struct promotion_details){.epoch = 2, .unix_s = 5000, .cause = REDIS_CAUSE_MOVED};
    inject_state(1101, 2, &peer[2]);
    wake(1102);
    assert_int_equal(history.record.totals.failovers, 0);
    assert_int_equal(history.record.totals.switchovers, 1);
}

static void a_returning_node_adopts_what_it_has_missed(void **unused)
{
    const struct redis_totals totals = {.epoch = 51, .failovers = 50, .downtime_ms = 9000};

    start_as_replica();
    peer[2].newest.epoch = 50;
    peer_display[2].totals = totals;
    report_promotion(1100, REDIS_CAUSE_LOST);
    assert_memory_equal(&history.record.totals, &totals, sizeof(totals));
}

static void a_restarted_watch_counts_each_promotion_once(void **unused)
{
    start_as_replica();
    for (uint64_t i = 1; i <= 3; i++) {
        report_promotion(2000 * i, REDIS_CAUSE_CRASHED);
        write_file(2000 * i);
        write_file(2000 * i);
        inject(2000 * i + 1, restart_watch());
        assert_int_equal(history.record.totals.failovers, i);
        inject_ring(2000 * i + 2, 1, 3, true);
    }
}

static void set_cannot_save(uint64_t now, bool cannot_save)
{
    snapshot.full = cannot_save;
    inject_snapshot(now);
    wake(now);
    deliver_own_state(now);
}

static void an_outage_without_a_promotion_is_counted_once(void **unused)
{
    start_as_primary();
    set_cannot_save(1050, false);
    set_cannot_save(1100, true);
    assert_int_equal(history.record.totals.downtime_ms, 0);
    set_cannot_save(1200, false);
    assert_int_equal(history.record.totals.downtime_ms, 100);

    /* The write probe has waited during a part of the same outage. */
    history_count_outage(&history, 80, 1250);
    assert_int_equal(history.record.totals.downtime_ms, 150);
}

static void a_replica_adds_no_downtime(void **unused)
{
    start_as_replica();
    peer_display[2].status = PROTOCOL_STATUS_PAUSED;
    inject_state(1100, 2, &peer[2]);
    assert_true(history.writes_unavailable);
    peer_display[2].status = PROTOCOL_STATUS_PRIMARY;
    peer_display[2].totals.downtime_ms = 300;
    inject_state(1400, 2, &peer[2]);
    assert_int_equal(history.record.totals.downtime_ms, 300);
}

/* ---- Messages ---- */

static void info_values_cause_no_message_and_expire(void **unused)
{
    start_as_replica();
    write_file(1000);
    wake(1300);
    seen = 0;
    history.display.keys = 7;
    strcpy(history.display.info.maxmemory, "4096");
    inject_snapshot(1600);
    wake(1900);
    assert_false(was_seen(PROTOCOL_EFFECT_SEND_STATE));
    assert_string_equal(history.display.info.maxmemory, "4096");
    wake(1600 + INFO_VALUES_EXPIRY_MS);
    assert_string_equal(history.display.info.maxmemory, "");
}

static void a_new_status_is_sent_although_the_state_is_the_same(void **unused)
{
    start_as_replica();
    snapshot.link = MEMBER_LINK_DOWN;
    inject_snapshot(1100);
    snapshot.awaits_full_sync = true;
    inject_snapshot(1400);
    assert_false(has_effect(PROTOCOL_EFFECT_SEND_STATE));
    wake(1401);
    assert_true(has_effect(PROTOCOL_EFFECT_SEND_STATE));
    assert_int_equal(history.display.status, PROTOCOL_STATUS_SYNCING);
}

/* Corosync delivers what it has queued during a stall after the heartbeats of an interim ring. */
static void an_overtaken_display_record_is_ignored(void **unused)
{
    start_as_replica();
    peer[2].heartbeat = (struct redis_heartbeat_state){.session = 5, .sequence = 9};
    inject_state(1100, 2, &peer[2]);
    peer[2].heartbeat.sequence--;
    peer_display[2].status = PROTOCOL_STATUS_PAUSED;
    inject_state(1101, 2, &peer[2]);
    assert_false(history.writes_unavailable);
    peer[2].heartbeat.session++;
    inject_state(1102, 2, &peer[2]);
    assert_true(history.writes_unavailable);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(downtime_includes_the_busy_period_before_a_hang),
        cmocka_unit_test(downtime_includes_the_busy_period_before_a_crash),
        cmocka_unit_test(downtime_of_a_responsive_primary_starts_at_its_crash),
        cmocka_unit_test(a_hang_without_a_duration_counts_as_down_after),
        cmocka_unit_test(downtime_of_a_lost_node_starts_at_its_last_heartbeat),
        cmocka_unit_test(a_node_that_resumes_outside_the_interim_ring_may_have_the_vip),
        cmocka_unit_test(a_restarted_watch_has_not_seen_the_outage_begin),
        cmocka_unit_test(a_crash_beside_a_running_replica_is_no_full_outage),
        cmocka_unit_test(more_promotions_are_counted_than_the_history_keeps),
        cmocka_unit_test(a_promotion_is_not_counted_before_its_cause_is_known),
        cmocka_unit_test(a_returning_node_adopts_what_it_has_missed),
        cmocka_unit_test(a_restarted_watch_counts_each_promotion_once),
        cmocka_unit_test(an_outage_without_a_promotion_is_counted_once),
        cmocka_unit_test(a_replica_adds_no_downtime),
        cmocka_unit_test(info_values_cause_no_message_and_expire),
        cmocka_unit_test(a_new_status_is_sent_although_the_state_is_the_same),
        cmocka_unit_test(an_overtaken_display_record_is_ignored),
    };

    return cmocka_run_group_tests_name("watch_downtime", tests, nullptr, nullptr);
}
