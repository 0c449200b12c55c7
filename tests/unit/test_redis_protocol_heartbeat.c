// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Tests the lease by grants, the arming of replicas, and the interim ring.
 */
#include "heartbeat_machine.h"

/* ---- The primary ---- */

static void bound_primary_pauses_whatever_corosync_reports(void **unused)
{
    start_bound(SELF);
    pass(300, RING | LINKS);
    assert_false(protocol_accepts_writes(&machine));
}

/* Without node_down_after, frozen daemons on the replicas' nodes must not stop the primary. */
static void ticks_suffice_unless_an_interim_ring_is_allowed(void **unused)
{
    start_bound(SELF);
    for (uint32_t i = 2; i <= 3; i++) {
        peer[i].heartbeat.allows_interim_ring = false;
        inject_state(machine.now_ms, i, &peer[i]);
    }
    pass(2000, RING);
    assert_false(was_seen(PROTOCOL_EFFECT_PAUSE));
    pass(300, LINKS);
    assert_false(protocol_accepts_writes(&machine));
}

static unsigned count_ticks(uint64_t duration_ms, unsigned works)
{
    unsigned ticks = 0;

    for (uint64_t passed_ms = 0; passed_ms < duration_ms; passed_ms += STEP_MS) {
        seen = 0;
        pass(STEP_MS, works);
        ticks += was_seen(PROTOCOL_EFFECT_TICK);
    }
    return ticks;
}

static void ticks_are_rare_only_while_all_grants_arrive(void **unused)
{
    start_bound(SELF);
    assert_int_equal(count_ticks(2100, ALL), 3);
    pass(150, RING | N2 | DISK);
    assert_int_equal(count_ticks(1000, RING | N2 | DISK), 10);
}

static void primary_keeps_its_score_and_role_through_a_stall(void **unused)
{
    start_bound(SELF);
    machine.early.promoted = true;
    pass(2500, 0);
    pass(100, ALL);
    assert_true(protocol_accepts_writes(&machine));
    assert_false(was_seen(PROTOCOL_EFFECT_SCORE) || was_seen(PROTOCOL_EFFECT_SEAL));
}

static void one_replica_keeps_the_lease_through_a_stall(void **unused)
{
    start_bound(SELF);
    pass(66000, N2);
    assert_false(was_seen(PROTOCOL_EFFECT_PAUSE));
}

/* A short hiccup during a long stall must not pause writes until the new ring has formed. */
static void grant_restores_an_expired_lease(void **unused)
{
    start_bound(SELF);
    pass(600, 0);
    assert_false(protocol_accepts_writes(&machine));
    pass(20, N2);
    assert_true(protocol_accepts_writes(&machine));
}

static void grants_do_not_count_if_the_rest_is_a_quorum(void **unused)
{
    start_with_sessions(SELF);
    machine.config.node_count = 4;
    pass(500, N2);
    assert_false(protocol_accepts_writes(&machine));
}

static void daemons_that_exit_release_the_primary(void **unused)
{
    start_bound(SELF);
    inject_members(machine.now_ms, PROTOCOL_EVENT_GROUP, 1, 1);
    pass(2000, RING);
    assert_false(was_seen(PROTOCOL_EFFECT_PAUSE));
}

/* Node 3 may have helped to promote node 2, whose report is still queued. */
static void daemon_that_exits_after_the_limit_releases_nothing(void **unused)
{
    start_bound(SELF);
    pass(1500, 0);
    inject_members(machine.now_ms, PROTOCOL_EVENT_GROUP, 1, 2);
    pass(100, RING);
    assert_false(protocol_accepts_writes(&machine));
}

/* Node 3 rejoins the group and arms, but corosync delivers that only in the next ring. */
static void acknowledged_arming_ends_the_release(void **unused)
{
    start_bound(SELF);
    inject_members(machine.now_ms, PROTOCOL_EVENT_GROUP, 1, 2);
    inject_members(machine.now_ms, PROTOCOL_EVENT_GROUP, 1, 3);
    inject_ring(machine.now_ms, 2, 3, true);
    peer[3].heartbeat.sequence = 5;
    inject_state(machine.now_ms, 3, &peer[3]);
    pass(200, ALL);
    assert_int_equal(heartbeat_for(3).acknowledged, 5);
    assert_true(protocol_accepts_writes(&machine));
    pass(1500, LINKS);
    assert_false(protocol_accepts_writes(&machine));
}

static void clients_are_dropped_when_a_successor_may_exist(void **unused)
{
    start_bound(SELF);
    pass(800, LINKS);
    assert_false(was_seen(PROTOCOL_EFFECT_DROP_CLIENTS));
    pass(200, LINKS);
    assert_true(was_seen(PROTOCOL_EFFECT_DROP_CLIENTS));
}

static void returning_primary_steps_down_without_corosync(void **unused)
{
    start_bound(SELF);
    beat[2].has_entered = true;
    beat[2].state.newest = (struct redis_timeline){.epoch = 2, .replid = {{8}}, .primary = 2};
    pass(50, N2);
    assert_true(was_seen(PROTOCOL_EFFECT_SEAL));
}

/* Its last report of node 2, and another that corosync had queued, still show a replica. */
static void returning_primary_does_not_end_its_successors_epoch(void **unused)
{
    start_bound(SELF);
    peer[3].heartbeat.armed_epoch = 0;
    peer[3].newest = (struct redis_timeline){.epoch = 2, .replid = {{8}}, .primary = 2};
    inject_state(machine.now_ms, 3, &peer[3]);
    inject_state(machine.now_ms, 2, &peer[2]);
    assert_true(machine.record.ended < 2);
}

static void only_a_stalled_ring_makes_a_minority(void **unused)
{
    start_bound(SELF);
    pass(1000, N2);
    assert_false(protocol_is_in_minority(&machine));
    pass(310, 0);
    assert_true(protocol_is_in_minority(&machine));

    start_bound(SELF);
    for (int i = 0; i < 400; i++) {
        pass(STEP_MS, RING);
        assert_false(protocol_is_in_minority(&machine));
    }
    assert_int_not_equal(machine.diagnostics.unheard_node, 0);
}

static void silence_is_reported_once_it_has_ended(void **unused)
{
    start_bound(SELF);
    pass(680, N2);
    assert_int_equal(machine.diagnostics.longest_silence_ms, 50);
    hear(3);
    assert_int_equal(machine.diagnostics.longest_silence_ms, 700);
}

/* ---- A replica ---- */

static void replica_arms_only_after_its_grant_has_arrived(void **unused)
{
    start_bound(2);
    peer[2].epoch = peer[2].newest.epoch = 2;
    inject_state(machine.now_ms, 2, &peer[2]);
    assert_int_equal(heartbeat_for(2).granted_epoch, 2);
    assert_int_equal(machine.outgoing.heartbeat.armed_epoch, 0);
    pass(200, ALL);
    assert_int_equal(machine.outgoing.heartbeat.armed_epoch, 2);
}

/* Lets the primary on node 2 report writes that the local server does not receive. */
static void start_lagging(void)
{
    start_bound(2);
    peer[2].current = true;
    inject_state(machine.now_ms, 2, &peer[2]);
    peer[2].offset += 500;
    inject_state(machine.now_ms, 2, &peer[2]);
    pass(1900, ALL);
    assert_true(machine.ring.current);
}

static void lag_counts_while_the_primary_is_heard(void **unused)
{
    start_lagging();
    pass(200, ALL);
    assert_false(machine.ring.current);
}

static void lag_does_not_count_while_the_primary_is_silent(void **unused)
{
    start_lagging();
    pass(25000, DISK);
    assert_true(machine.ring.current);
}

static void lag_does_not_count_while_the_primary_is_busy(void **unused)
{
    start_lagging();
    peer[2].is_busy = true;
    inject_state(machine.now_ms, 2, &peer[2]);
    pass(5000, ALL);
    assert_true(machine.ring.current);
}

/* Lets the local server receive the primary's writes `lag_s` late, until the primary is lost. */
static void lose_primary_with_lag(unsigned lag_s, unsigned duration_s)
{
    start_bound(2);
    peer[2].current = true;
    inject_state(machine.now_ms, 2, &peer[2]);
    for (unsigned second = 0; second < duration_s; second++) {
        peer[2].offset += 1000;
        snapshot.offset += second < lag_s ? 1 : 1000;
        inject_state(machine.now_ms, 2, &peer[2]);
        pass(1000, ALL);
        assert_true(machine.ring.current);
    }
    pass(7000, DISK);
}

/* The result must not depend on when the replica last reached an offset that it had awaited. */
static void only_a_long_lag_outlasts_the_primary(void **unused)
{
    for (unsigned duration_s = 20; duration_s < 32; duration_s++) {
        lose_primary_with_lag(1, duration_s);
        assert_true(machine.ring.current);
        lose_primary_with_lag(10, duration_s);
        assert_false(machine.ring.current);
    }
}

/* Node 2 learns of the new ring late, and grants the lease to node 3 until then. */
static void successor_outwaits_the_last_grant(void **unused)
{
    start_bound(3);
    inject_ring(machine.now_ms, 2, 2, true);
    snapshot.link = MEMBER_LINK_DOWN;
    snapshot.upstream = 0;
    inject(machine.now_ms,
           (struct protocol_event){.kind = PROTOCOL_EVENT_REQUEST, .deadline_ms = 9000});
    pass(400, RING | DISK);
    peer[2].ring = 2;
    peer[2].ended = 1;
    peer[2].final = true;
    inject_state(machine.now_ms, 2, &peer[2]);
    pass(490, RING | DISK);
    assert_false(was_seen(PROTOCOL_EFFECT_PROMOTE));
    pass(20, RING | DISK);
    assert_true(was_seen(PROTOCOL_EFFECT_PROMOTE));
}

static void replica_that_is_no_quorum_does_not_arm(void **unused)
{
    start_bound(2);
    inject_members(machine.now_ms, PROTOCOL_EVENT_GROUP, 1, 2);
    assert_int_equal(machine.outgoing.heartbeat.armed_epoch, 0);
}

static void replica_disarms_if_the_ring_turns(void **unused)
{
    start_bound(2);
    pass(260, RING | N3);
    assert_int_equal(machine.sent.outgoing.heartbeat.armed_epoch, 0);
    pass(2000, N3);
    assert_int_equal(heartbeat_for(3).interim_ring, 0);
}

static void replays_do_not_hide_a_silent_primary(void **unused)
{
    struct redis_heartbeat from_old_daemon, for_old_daemon;

    start_bound(2);
    from_old_daemon = for_old_daemon = beat[2];
    from_old_daemon.number = for_old_daemon.number = 99999;
    from_old_daemon.session = for_old_daemon.to_session = 7;
    pass(900, N3);
    inject_heartbeat(&beat[2]);
    inject_heartbeat(&from_old_daemon);
    inject_heartbeat(&for_old_daemon);
    pass(100, N3);
    assert_int_not_equal(heartbeat_for(3).interim_ring, 0);
}

static void no_proposal_unless_the_primary_knew_of_the_arming(void **unused)
{
    start_with_sessions(2);
    peers_acknowledge = false;
    pass(500, ALL);
    pass(2000, N3);
    assert_int_equal(heartbeat_for(3).interim_ring, 0);
}

static void no_proposal_without_the_operators_consent_or_equal_votes(void **unused)
{
    for (int lacking = 0; lacking < 3; lacking++) {
        start_bound(2);
        machine.config.node_down_after_ms = lacking == 0 ? 0 : 1000;
        machine.config.requires_quorum = lacking != 1;
        machine.config.has_equal_votes = lacking != 2;
        pass(2000, N3);
        assert_int_equal(heartbeat_for(3).interim_ring, 0);
    }
}

static void no_proposal_while_a_slow_ring_still_turns(void **unused)
{
    start_bound(2);
    pass(900, N3);
    pass(STEP_MS, RING | N3);
    pass(200, N3);
    assert_int_equal(heartbeat_for(3).interim_ring, 0);
}

static void own_stall_does_not_count_as_silence(void **unused)
{
    start_bound(2);
    wake(machine.now_ms + 5000);
    pass(990, N3);
    assert_int_equal(heartbeat_for(3).interim_ring, 0);
}

/* ---- The interim ring ---- */

static void replica_does_not_enter_alone(void **unused)
{
    start_bound(2);
    pass(1500, N3);
    beat[3].interim_ring = heartbeat_for(3).interim_ring + 1;
    pass(100, N3);
    assert_false(was_seen(PROTOCOL_EFFECT_SEAL));
}

static void entering_ends_the_grants_for_good(void **unused)
{
    enter_interim_ring();
    inject_state(machine.now_ms, 2, &peer[2]);
    assert_int_equal(machine.interim_ring.lost, 0);
    assert_int_equal(machine.ring.number, 1);
    pass(200, ALL);
    assert_int_equal(heartbeat_for(2).granted_epoch, 0);
}

static void entry_is_persisted_before_it_counts(void **unused)
{
    enter_interim_ring();
    pass(100, N3);
    assert_false(heartbeat_for(3).has_entered);
    pass(20, N3 | DISK);
    assert_true(heartbeat_for(3).has_entered);
}

static void own_message_counts_once_it_is_acknowledged(void **unused)
{
    enter_interim_ring();
    peers_acknowledge = false;
    pass(100, N3 | DISK);
    assert_false(machine.member[machine.self].fresh);
    peers_acknowledge = true;
    hear(3);
    assert_true(machine.member[machine.self].fresh);
}

static void links_extend_no_lease_in_an_interim_ring(void **unused)
{
    enter_interim_ring();
    pass(100, N3 | DISK);
    assert_true(machine.lease.expiry_ms > machine.now_ms);
    pass(500, LINKS);
    assert_true(machine.lease.expiry_ms <= machine.now_ms);
}

/* The outdated message would report the new primary as a replica. */
static void message_that_corosync_had_queued_is_dropped(void **unused)
{
    enter_interim_ring();
    beat[3].state.role = MEMBER_ROLE_PRIMARY;
    beat[3].state.epoch = 2;
    beat[3].state.newest = (struct redis_timeline){.epoch = 2, .replid = {{8}}, .primary = 3};
    hear(3);
    inject_state(machine.now_ms, 3, &peer[3]);
    assert_int_equal(machine.record.ended, 1);
    assert_int_equal(protocol_find_member(&machine, 3)->last.role, MEMBER_ROLE_PRIMARY);
}

/* ---- Broken links ---- */

static void break_link_to_primary(void)
{
    start_bound(2);
    pass(400, N3);
    assert_false(protocol_vetoes_vip(&machine)); /* So far, the primary may simply be lost. */
    beat[3].missed_by = 2;
    pass(100, N3);
    assert_true(protocol_vetoes_vip(&machine));
}

static void replaced_primary_takes_no_vip_until_large_packets_arrive(void **unused)
{
    start_bound(2);
    machine.config.synchronous = beat[3].is_large = true;
    hear(3);
    beat[3].is_large = false;
    pass(4000, ALL);
    assert_false(protocol_vetoes_vip(&machine));
    machine.resignation.reason = PROTOCOL_RESIGNED_NO_PROGRESS;
    machine.resignation.since_ms = machine.now_ms;
    pass(15000, ALL);
    assert_int_equal(machine.resignation.reason, PROTOCOL_NOT_RESIGNED);
    assert_true(protocol_vetoes_vip(&machine));
    beat[3].is_large = true;
    hear(3);
    assert_false(protocol_vetoes_vip(&machine));
}

/* Otherwise the veto of its only replica would never end. */
static void primary_sends_large_copies(void **unused)
{
    start_bound(SELF);
    machine.config.synchronous = true;
    machine.heartbeat.number = 0;
    assert_true(heartbeat_for(2).is_large);
}

static void be_excluded(void)
{
    inject_members(machine.now_ms, PROTOCOL_EVENT_GROUP, 2, 1);
    inject_members(machine.now_ms, PROTOCOL_EVENT_RING, 2, 1);
    inject(machine.now_ms,
           (struct protocol_event){.kind = PROTOCOL_EVENT_QUORUM, .ring = 2, .stayed = 1});
}

static void link_is_broken_only_while_both_ends_say_so(void **unused)
{
    start_bound(SELF);
    beat[2].missed = 3;
    pass(100, ALL);
    assert_null(protocol_across_broken_link(&machine, 2));
    beat[3].missed = 2;
    pass(100, ALL);
    assert_int_equal(heartbeat_for(2).missed_by, 3);
    assert_non_null(protocol_across_broken_link(&machine, 2));
    beat[2].missed = beat[3].missed = 0;
    pass(100, ALL);
    assert_null(protocol_across_broken_link(&machine, 2));
}

static void exclusion_is_postponed_only_while_a_majority_is_heard(void **unused)
{
    break_link_to_primary();
    be_excluded();
    pass(5000, RING | N3);
    assert_true(protocol_quorate(&machine));
    assert_true(protocol_ring_is_stalled(&machine, 5000));
    pass(2000, RING);
    assert_false(protocol_quorate(&machine));
    assert_int_equal(machine.ring.count, 1);
}

static void primary_does_not_postpone_its_exclusion(void **unused)
{
    start_bound(SELF);
    beat[3].missed_by = 2;
    pass(500, N3);
    be_excluded();
    assert_false(protocol_accepts_writes(&machine));
}

/* ---- Progress ---- */

/* Starts as a synchronous primary at offset 100, with a stalled gate and idle replicas. */
static void stall_gate(uint64_t idle_offset)
{
    start_bound(SELF);
    machine.config.synchronous = true;
    machine.record.timelines[0].servers = (struct quorum_servers){3, {1, 2, 3}};
    machine.gate = (struct protocol_gate){.is_known = true, .port = 1, .is_stalled = true};
    for (uint32_t i = 2; i <= 3; i++) {
        peer[i].vote =
            (struct redis_vote){.is_open = true, .lacks_fsync = true, .accepted.epoch = 1};
        inject_state(machine.now_ms, i, &peer[i]);
        beat[i].idle_offset = idle_offset;
    }
}

static void primary_resigns_at_most_once_a_minute(void **unused)
{
    stall_gate(90);
    pass(1600, ALL);
    assert_true(heartbeat_for(2).has_resigned);
    pass(10000, ALL);
    for (int i = 0; i < 59; i++) {
        assert_false(heartbeat_for(2).has_resigned);
        pass(1000, ALL);
    }
}

static void primary_stays_if_the_replicas_have_its_writes(void **unused)
{
    stall_gate(100);
    pass(5000, ALL);
    assert_false(heartbeat_for(2).has_resigned);
}

static void working_corosync_does_not_interrupt_a_resignation(void **unused)
{
    enter_interim_ring();
    beat[2].has_resigned = true;
    hear(2);
    inject_tick(machine.now_ms, machine.now_ms);
    inject_state(machine.now_ms, 2, &peer[2]);
    inject_state(machine.now_ms, 3, &peer[3]);
    assert_int_equal(machine.interim_ring.lost, 2);
    peer[3].ended = 1;
    inject_state(machine.now_ms, 3, &peer[3]);
    assert_int_equal(machine.interim_ring.lost, 0);
}

static void slow_or_blocked_replica_is_not_idle(void **unused)
{
    start_bound(2);
    for (snapshot.received_offset = 101; snapshot.received_offset < 105;
         snapshot.received_offset++) {
        pass(2000, ALL);
        assert_int_equal(heartbeat_for(2).idle_offset, 0);
    }
    pass(3000, ALL);
    assert_int_equal(heartbeat_for(2).idle_offset, 105);
    wake(machine.now_ms + 1000);
    assert_int_equal(heartbeat_for(2).idle_offset, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(bound_primary_pauses_whatever_corosync_reports),
        cmocka_unit_test(ticks_suffice_unless_an_interim_ring_is_allowed),
        cmocka_unit_test(ticks_are_rare_only_while_all_grants_arrive),
        cmocka_unit_test(primary_keeps_its_score_and_role_through_a_stall),
        cmocka_unit_test(one_replica_keeps_the_lease_through_a_stall),
        cmocka_unit_test(grant_restores_an_expired_lease),
        cmocka_unit_test(grants_do_not_count_if_the_rest_is_a_quorum),
        cmocka_unit_test(daemons_that_exit_release_the_primary),
        cmocka_unit_test(daemon_that_exits_after_the_limit_releases_nothing),
        cmocka_unit_test(acknowledged_arming_ends_the_release),
        cmocka_unit_test(clients_are_dropped_when_a_successor_may_exist),
        cmocka_unit_test(returning_primary_steps_down_without_corosync),
        cmocka_unit_test(returning_primary_does_not_end_its_successors_epoch),
        cmocka_unit_test(only_a_stalled_ring_makes_a_minority),
        cmocka_unit_test(silence_is_reported_once_it_has_ended),
        cmocka_unit_test(replica_arms_only_after_its_grant_has_arrived),
        cmocka_unit_test(lag_counts_while_the_primary_is_heard),
        cmocka_unit_test(lag_does_not_count_while_the_primary_is_silent),
        cmocka_unit_test(lag_does_not_count_while_the_primary_is_busy),
        cmocka_unit_test(only_a_long_lag_outlasts_the_primary),
        cmocka_unit_test(successor_outwaits_the_last_grant),
        cmocka_unit_test(replica_that_is_no_quorum_does_not_arm),
        cmocka_unit_test(replica_disarms_if_the_ring_turns),
        cmocka_unit_test(replays_do_not_hide_a_silent_primary),
        cmocka_unit_test(no_proposal_unless_the_primary_knew_of_the_arming),
        cmocka_unit_test(no_proposal_without_the_operators_consent_or_equal_votes),
        cmocka_unit_test(no_proposal_while_a_slow_ring_still_turns),
        cmocka_unit_test(own_stall_does_not_count_as_silence),
        cmocka_unit_test(replica_does_not_enter_alone),
        cmocka_unit_test(entering_ends_the_grants_for_good),
        cmocka_unit_test(entry_is_persisted_before_it_counts),
        cmocka_unit_test(own_message_counts_once_it_is_acknowledged),
        cmocka_unit_test(links_extend_no_lease_in_an_interim_ring),
        cmocka_unit_test(message_that_corosync_had_queued_is_dropped),
        cmocka_unit_test(link_is_broken_only_while_both_ends_say_so),
        cmocka_unit_test(exclusion_is_postponed_only_while_a_majority_is_heard),
        cmocka_unit_test(primary_does_not_postpone_its_exclusion),
        cmocka_unit_test(primary_resigns_at_most_once_a_minute),
        cmocka_unit_test(primary_stays_if_the_replicas_have_its_writes),
        cmocka_unit_test(working_corosync_does_not_interrupt_a_resignation),
        cmocka_unit_test(slow_or_blocked_replica_is_not_idle),
        cmocka_unit_test(replaced_primary_takes_no_vip_until_large_packets_arrive),
        cmocka_unit_test(primary_sends_large_copies),
    };

    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
