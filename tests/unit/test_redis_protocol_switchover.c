// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Tests the switchover through promotion scores, and the cause and downtime that are recorded for a
 * promotion.
 */
#include "agents/redis/watch/core/lag.h"
#include "agents/redis/watch/core/past_names.h"
#include "protocol_machine.h"

#define GATHER_MS 200 /* As in policy/state_message.c */
#define PING_SIZE 14

static void move_to(uint64_t now, uint32_t node)
{
    struct protocol_event event = {.kind = PROTOCOL_EVENT_MESSAGE, .node = 3};

    event.message.kind = REDIS_MESSAGE_MOVE;
    event.message.node = node;
    inject(now, event);
}

/* Pacemaker demotes the primary because of its score. If it does not, the score is restored. */
static void primary_scores_second_during_switchover(void **unused)
{
    start_as_primary();
    move_to(1010, 2);
    assert_int_equal(score, RANK_SCORE_SECOND);
    assert_true(protocol_accepts_writes(&machine)); /* Until the demotion */
    for (uint64_t now = 1100; now < 1010 + PROTOCOL_SWITCHOVER_MS; now += 100)
        inject_tick(now, now);
    assert_int_equal(score, RANK_SCORE_SECOND);
    inject_tick(1010 + PROTOCOL_SWITCHOVER_MS, 1010 + PROTOCOL_SWITCHOVER_MS);
    assert_int_equal(score, RANK_SCORE_CHOSEN);
}

static void no_switchover_to_disconnected_replica(void **unused)
{
    start_as_primary();
    peer[2].link = MEMBER_LINK_DOWN;
    inject_state(1009, 2, &peer[2]);
    move_to(1010, 2);
    assert_int_equal(score, RANK_SCORE_CHOSEN);
}

static void switchover_target_gets_top_score(void **unused)
{
    start_as_replica();
    assert_int_equal(score, RANK_SCORE_EQUAL);
    move_to(1020, SELF);
    assert_int_equal(score, RANK_SCORE_CHOSEN);
    assert_true(machine.outgoing.switchover_target);
    move_to(1021, 3);
    assert_int_equal(score, RANK_SCORE_EQUAL);
}

/* The target's link breaks shortly before the old primary reports its demotion. */
static void switchover_target_score_is_stable(void **unused)
{
    start_as_replica();
    move_to(1020, SELF);
    seen = 0;
    snapshot.link = MEMBER_LINK_DOWN;
    inject_snapshot(1030);
    assert_false(was_seen(PROTOCOL_EFFECT_SCORE));
    demote_primary();
    assert_int_equal(score, RANK_SCORE_CHOSEN);
    assert_false(was_seen(PROTOCOL_EFFECT_SCORE));
}

static void report_predictions(uint64_t now)
{
    for (uint32_t node = 2; node <= 3; node++) {
        peer[node].has_prediction = true;
        inject_state(now, node, &peer[node]);
    }
}

static void demote(uint64_t now)
{
    inject(now, (struct protocol_event){.kind = PROTOCOL_EVENT_REQUEST,
                                        .request = PROTOCOL_REQUEST_DEMOTE,
                                        .deadline_ms = now + 60000});
}

/* Lets time pass for a healthy primary, which keeps its lease and responds to polls. */
static void run_until(uint64_t end)
{
    while (machine.now_ms < end) {
        uint64_t now = machine.now_ms + 10;

        inject_tick(now, now);
        inject_snapshot(now);
        deliver_own_state(now);
    }
}

static void report_offset(uint32_t node, uint64_t offset)
{
    peer[node].offset = offset;
    inject_state(machine.now_ms, node, &peer[node]);
}

/* Demotes the primary while the replicas keep up, but lack a write that precedes the pause. */
static void pause_with_one_write_in_flight(void)
{
    demote(1020);
    report_predictions(1020);
    confirm_pause(1021);
    snapshot.offset = 110;
    inject_snapshot(1022);
    assert_int_equal(machine.role.state, PROTOCOL_HANDING_OVER);
    seen = 0;
}

static void writes_continue_until_a_replica_is_close(void **unused)
{
    start_as_primary();
    snapshot.offset = 5000;
    inject_snapshot(1010);
    demote(1020);
    snapshot.offset = 6000;
    run_until(9000);
    report_offset(2, 5000); /* This took eight seconds. */
    assert_true(protocol_accepts_writes(&machine));
    snapshot.offset = 7000;
    run_until(9300);
    report_offset(2, 6000); /* A steady lag of 0.3 s is no obstacle. */
    assert_int_equal(machine.role.state, PROTOCOL_PAUSING);
}

static void stalled_demotion_resumes_writes_until_its_last_attempt(void **unused)
{
    start_as_primary();
    pause_with_one_write_in_flight();
    run_until(1800);
    assert_true(protocol_accepts_writes(&machine));
    run_until(31000);
    assert_false(was_seen(PROTOCOL_EFFECT_PAUSE));
    run_until(31100);
    confirm_pause(31100);
    run_until(50000);
    assert_int_equal(machine.role.state, PROTOCOL_HANDING_OVER);
    report_offset(3, 110);
    run_until(50200);
    assert_int_equal(machine.role.state, PROTOCOL_DETACHING);
}

/* No other server claims the role here, so only the agent can kill the primary. */
static void hang_during(enum protocol_request request)
{
    struct protocol_event silent = {.kind = PROTOCOL_EVENT_SERVER_SILENT, .silent_ms = 1500};
    struct protocol_event witness = {.kind = PROTOCOL_EVENT_WITNESS, .answer = MEMBER_ANSWER_NO};

    start_as_primary();
    seen = 0;
    inject(1020, (struct protocol_event){
                     .kind = PROTOCOL_EVENT_REQUEST, .request = request, .deadline_ms = 60000});
    inject(1030, silent);
    assert_false(was_seen(PROTOCOL_EFFECT_REPLY));
    inject(1040, witness);
    inject(1050, silent);
    assert_true(protocol_may_kill(&machine));
}

static void hang_ends_a_demotion_but_not_a_stop(void **unused)
{
    hang_during(PROTOCOL_REQUEST_DEMOTE);
    assert_true(was_seen(PROTOCOL_EFFECT_REPLY));
    hang_during(PROTOCOL_REQUEST_STOP);
    assert_false(was_seen(PROTOCOL_EFFECT_REPLY));
}

static void stalled_switchover_is_canceled(void **unused)
{
    start_as_primary();
    move_to(1010, 2);
    pause_with_one_write_in_flight();
    run_until(1800);
    assert_true(protocol_accepts_writes(&machine));
    assert_int_equal(score, RANK_SCORE_CHOSEN);
    assert_false(was_seen(PROTOCOL_EFFECT_REPLY)); /* Pacemaker must see the scores first. */
    run_until(2800);
    assert_true(was_seen(PROTOCOL_EFFECT_REPLY) && machine.early.promoted);
    assert_false(was_seen(PROTOCOL_EFFECT_SEAL) || was_seen(PROTOCOL_EFFECT_DROP_CLIENTS));
    assert_int_equal(machine.role.state, PROTOCOL_PRIMARY);
    assert_int_equal(history_newest(&history, &machine)->downtime_ms, 0);
}

static void switchover_to_a_lagging_target_never_pauses(void **unused)
{
    start_as_primary();
    report_offset(2, 90);
    move_to(1010, 2);
    seen = 0;
    demote(1020);
    run_until(4100);
    assert_true(was_seen(PROTOCOL_EFFECT_REPLY));
    assert_false(was_seen(PROTOCOL_EFFECT_PAUSE));
    assert_int_equal(machine.move.cancel_count, 1);
}

static void target_of_a_canceled_switchover_lowers_its_score(void **unused)
{
    start_as_replica();
    move_to(1020, SELF);
    peer[2].moving = true;
    inject_state(1050, 2, &peer[2]);
    assert_int_equal(score, RANK_SCORE_CHOSEN);
    peer[2].moving = false;
    inject_state(1800, 2, &peer[2]);
    assert_int_equal(score, RANK_SCORE_EQUAL);
    assert_int_equal(machine.move.cancel_count, 1);
}

/* The primary reports 1,000 more bytes every second, for much longer than the log can hold. */
static void lag_is_the_age_of_the_oldest_missing_write(void **unused)
{
    struct lag_log log = {};
    const struct protocol_member *replica;

    start_as_replica();
    replica = protocol_find_member(&machine, 3);
    for (uint64_t second = 2; second <= 1000; second++) {
        peer[2].offset = second * 1000;
        inject_state(second * 1000, 2, &peer[2]);
        lag_log_update(&log, &machine);
    }
    assert_int_equal(lag_log_seconds(&log, &machine, replica), 998);
    report_offset(3, 990000);
    assert_int_equal(lag_log_seconds(&log, &machine, replica), 9);
    report_offset(3, 998500);
    assert_int_equal(lag_log_seconds(&log, &machine, replica), 0);
    peer[3].epoch = 0;
    report_offset(3, 5);
    assert_int_equal(lag_log_seconds(&log, &machine, replica), -1);
}

/* The target must catch up, even if another replica does so first. */
static void handover_waits_for_named_target(void **unused)
{
    start_as_primary();
    move_to(1010, 2);
    pause_with_one_write_in_flight();
    report_offset(3, 110);
    wake(1200);
    assert_int_equal(machine.role.state, PROTOCOL_HANDING_OVER);
    peer[2].offset = 110;
    inject_state(1201, 2, &peer[2]);
    assert_int_equal(machine.role.state, PROTOCOL_DETACHING);
}

/* Node 2 pauses at this offset, sends two PINGs, and is demoted. The local replica is at 100. */
static void hand_over_with_pings_in_flight(uint64_t last_write)
{
    start_as_replica();
    seen = 0;
    peer[2].final = true;
    peer[2].writable = false;
    report_offset(2, last_write);
    report_offset(2, last_write + PING_SIZE);
    peer[2].role = MEMBER_ROLE_REPLICA;
    peer[2].link = MEMBER_LINK_DOWN;
    peer[2].yields = true;
    peer[2].ended = 1;
    report_offset(2, peer[2].offset + PING_SIZE);
    assert_true(machine.election.in_progress);
}

static void replica_reads_the_last_ping_before_it_is_sealed(void **unused)
{
    hand_over_with_pings_in_flight(100);
    seal_node_3(1010);
    snapshot.offset += PING_SIZE;
    run_until(1100);
    assert_false(was_seen(PROTOCOL_EFFECT_SEAL));
    assert_int_equal(machine.election.rank.verdict, RANK_WAIT);
    snapshot.offset += PING_SIZE;
    run_until(1110);
    assert_true(was_seen(PROTOCOL_EFFECT_SEAL));
    snapshot.link = MEMBER_LINK_DOWN;
    snapshot.upstream = 0;
    run_until(1120);
    assert_int_equal(score, RANK_SCORE_CHOSEN);
}

/* The ranking never assumes that the missing bytes are PINGs. */
static void old_primary_wins_if_the_end_of_the_stream_never_arrives(void **unused)
{
    hand_over_with_pings_in_flight(100);
    seal_node_3(1010);
    run_until(4000);
    assert_true(was_seen(PROTOCOL_EFFECT_SEAL));
    snapshot.link = MEMBER_LINK_DOWN;
    snapshot.upstream = 0;
    run_until(4010);
    assert_int_equal(machine.election.rank.verdict, RANK_DECIDED);
    assert_int_equal(machine.member[machine.election.rank.winner].id, 2);
}

static void lagging_replica_does_not_delay_the_election(void **unused)
{
    hand_over_with_pings_in_flight(101);
    assert_true(was_seen(PROTOCOL_EFFECT_SEAL));
}

static void disconnected_replica_does_not_delay_the_election(void **unused)
{
    hand_over_with_pings_in_flight(100);
    snapshot.link = MEMBER_LINK_DOWN;
    inject_snapshot(1010);
    assert_true(was_seen(PROTOCOL_EFFECT_SEAL));
}

static void other_replica_does_not_delay_the_target(void **unused)
{
    hand_over_with_pings_in_flight(100);
    report_offset(3, peer[2].offset);
    assert_false(was_seen(PROTOCOL_EFFECT_SEAL)); /* Pacemaker may want the local server. */
    peer[3].promote_requested = true;
    inject_state(1010, 3, &peer[3]);
    assert_true(was_seen(PROTOCOL_EFFECT_SEAL));
}

static void bystander_delays_a_move_without_a_target_only_briefly(void **unused)
{
    hand_over_with_pings_in_flight(100);
    report_offset(3, peer[2].offset);
    run_until(1400);
    assert_false(was_seen(PROTOCOL_EFFECT_SEAL));
    run_until(1510);
    assert_true(was_seen(PROTOCOL_EFFECT_SEAL));
}

static void replica_does_not_wait_for_the_stream_of_a_crashed_server(void **unused)
{
    hand_over_with_pings_in_flight(100);
    peer[2].server = MEMBER_SERVER_GONE;
    inject_state(1010, 2, &peer[2]);
    assert_true(was_seen(PROTOCOL_EFFECT_SEAL));
}

static void switchover_waits_for_a_script(void **unused)
{
    struct protocol_event event = {
        .kind = PROTOCOL_EVENT_REQUEST, .request = PROTOCOL_REQUEST_DEMOTE, .deadline_ms = 60000};

    start_as_primary();
    move_to(1010, 2);
    inject(1020, event); /* The pause is not confirmed. */
    for (uint64_t now = 1100; now < 1100 + 2 * PROTOCOL_SWITCHOVER_MS; now += 100) {
        inject_tick(now, now);
        deliver_own_state(now);
    }
    assert_int_equal(machine.role.state, PROTOCOL_PAUSING);
    assert_int_equal(machine.move.to, 2);
}

/* Every message costs CPU time in corosync on all nodes. */
static void non_urgent_changes_are_batched(void **unused)
{
    start_as_primary();
    snapshot.full = true;
    seen = 0;
    inject_snapshot(1100);
    assert_true(was_seen(PROTOCOL_EFFECT_SEND_STATE));
    snapshot.memory_capacity = 4711;
    seen = 0;
    inject_snapshot(1101);
    assert_false(was_seen(PROTOCOL_EFFECT_SEND_STATE));
    assert_true(effects.wake_ms <= 1100 + GATHER_MS);
    wake(1100 + GATHER_MS);
    assert_true(was_seen(PROTOCOL_EFFECT_SEND_STATE));
}

static void hand_over_to_node_2(void)
{
    struct protocol_event event = {
        .kind = PROTOCOL_EVENT_REQUEST, .request = PROTOCOL_REQUEST_DEMOTE, .deadline_ms = 30000};

    start_as_primary();
    inject(1020, event);
    assert_true(protocol_accepts_writes(&machine));
    report_predictions(1020);
    confirm_pause(1021);
    inject_snapshot(1022);
    snapshot.role = MEMBER_ROLE_REPLICA;
    snapshot.link = MEMBER_LINK_DOWN;
    seen = 0;
    inject_snapshot(1030);
    deliver_own_state(1031);
    assert_true(protocol_is_idle(&machine));
    assert_true(machine.handover.yields);
    assert_false(was_seen(PROTOCOL_EFFECT_RESUME));
    peer[2].role = MEMBER_ROLE_PRIMARY;
    peer[2].writable = true;
    peer[2].epoch = 2;
    peer[2].newest = (struct redis_timeline){.epoch = 2, .replid = {{8}}, .primary = 2};
    inject_state(1060, 2, &peer[2]);
}

static void stop_ends_the_pause_before_it_closes_the_new_link(void **unused)
{
    hand_over_to_node_2();
    write_file(1061);
    write_file(1062);
    assert_true(was_seen(PROTOCOL_EFFECT_REPLICATE));
    inject(1063, (struct protocol_event){.kind = PROTOCOL_EVENT_REQUEST,
                                         .request = PROTOCOL_REQUEST_STOP,
                                         .deadline_ms = 30000});
    assert_true(was_seen(PROTOCOL_EFFECT_RESUME));
    assert_false(was_seen(PROTOCOL_EFFECT_SEAL));
    inject(1064, (struct protocol_event){.kind = PROTOCOL_EVENT_CONFIRMED,
                                         .number = machine.paused.sequence});
    assert_true(was_seen(PROTOCOL_EFFECT_SEAL));
}

/* Otherwise the server that they still connect to would reject all their writes. */
static void clients_of_old_primary_wait_for_new_one(void **unused)
{
    hand_over_to_node_2();
    assert_false(was_seen(PROTOCOL_EFFECT_RESUME));
    assert_false(was_seen(PROTOCOL_EFFECT_DROP_CLIENTS));
    snapshot.link = MEMBER_LINK_UP;
    snapshot.upstream = 2;
    inject_snapshot(1080);
    assert_true(was_seen(PROTOCOL_EFFECT_DROP_CLIENTS));
    assert_true(was_seen(PROTOCOL_EFFECT_RESUME));
}

/* Corosync reports the loss of a node only after its timeouts have expired. */
static void downtime_of_lost_node_includes_detection_time(void **unused)
{
    start_as_replica();
    peer_display[2].status = PROTOCOL_STATUS_PRIMARY;
    inject_state(1015, 2, &peer[2]);
    inject_members(4990, PROTOCOL_EVENT_GROUP, 2, 1); /* The loss of its daemon is noticed first. */
    inject_members(5000, PROTOCOL_EVENT_RING, 2, 1);
    inject_members(5010, PROTOCOL_EVENT_RING, 2, 1);
    assert_int_equal(history.outage_start_ms, 5000 - config.ring_change_ms);
}

/* Returns the cause of the next promotion if node 2, the last primary, has reported this state. */
static enum redis_cause cause_if(uint64_t now, bool yields, bool live)
{
    peer[2].yields = yields;
    peer[2].live = live;
    inject_state(now, 2, &peer[2]);
    return history.next.cause;
}

/* This happens after a loss of quorum, for example. */
static void running_process_is_not_recorded_as_crashed(void **unused)
{
    start_as_replica();
    demote_primary();
    assert_int_equal(cause_if(1030, true, true), REDIS_CAUSE_MOVED);
    assert_int_equal(cause_if(1031, false, true), REDIS_CAUSE_DETACHED);
    assert_int_equal(cause_if(1032, false, false), REDIS_CAUSE_CRASHED);
    assert_int_equal(cause_if(1033, true, true), REDIS_CAUSE_MOVED);
    /* A restart after the handover does not turn it into a crash. */
    assert_int_equal(cause_if(1034, false, false), REDIS_CAUSE_MOVED);
}

static void full_primary_that_requested_nothing_was_moved(void **unused)
{
    start_as_replica();
    peer[2].full = true;
    demote_primary();
    assert_int_equal(history.next.cause, REDIS_CAUSE_MOVED);
}

static void requested_switchover_keeps_its_cause_unless_withdrawn(void **unused)
{
    for (int is_withdrawn = 0; is_withdrawn <= 1; is_withdrawn++) {
        start_as_replica();
        peer[2].full = true;
        peer[2].move_to = 1;
        inject_state(1015, 2, &peer[2]);
        peer[2].full = false;
        peer[2].move_to = 0;
        peer[2].moving = !is_withdrawn;
        inject_state(1016, 2, &peer[2]);
        demote_primary();
        assert_int_equal(history.next.cause, is_withdrawn ? REDIS_CAUSE_MOVED : REDIS_CAUSE_FULL);
    }
}

/* The local node has just joined with the ID of a failed primary, and then the list changes. */
static void history_keeps_the_names_of_replaced_nodes(void **unused)
{
    static struct nodes nodes = {
        .count = 3,
        .node = {{.id = 1, .name = "n4"}, {.id = 2, .name = "n2"}, {.id = 3, .name = "n3"}}};
    struct past_names names = {};

    start_as_replica();
    machine.record.timelines[0].from = 1;
    machine.file.on_disk.timeline_count = 0;
    past_names_update(&names, &machine, &history, &nodes);

    machine.file.on_disk = machine.record;
    machine.record.timelines[machine.record.timeline_count++] =
        (struct redis_timeline){.epoch = 2, .primary = 3, .from = 2};
    strcpy(nodes.node[1].name, "n5");
    past_names_update(&names, &machine, &history, &nodes);
    assert_string_equal(names.promotions[0].from, "");
    assert_string_equal(names.promotions[0].primary, "n2");
    assert_string_equal(names.promotions[1].from, "n2");
    assert_string_equal(names.promotions[1].primary, "n3");
}

/* Its lease expired and it did not confirm the pause, but no witness had declared it hung. */
static void killed_primary_is_not_recorded_as_crashed(void **unused)
{
    start_as_primary();
    wake(1300);
    wake(1500);
    wake(4300);
    assert_true(has_effect(PROTOCOL_EFFECT_KILL));
    inject(4301, (struct protocol_event){.kind = PROTOCOL_EVENT_SERVER_GONE});
    assert_true(history.display.killed);
    snapshot.run++;
    snapshot.role = MEMBER_ROLE_REPLICA;
    inject_snapshot(4400);
    assert_true(history.display.killed); /* It may return before the next promotion. */
    snapshot.link = MEMBER_LINK_UP;
    inject_snapshot(4500);
    assert_false(history.display.killed);
}

static void next_primary_knows_that_previous_was_killed(void **unused)
{
    start_as_replica();
    peer_display[2].killed = true;
    lose_primary();
    assert_int_equal(history.next.cause, REDIS_CAUSE_KILLED);
}

/* Fencing takes as long as the node needs to boot. */
static void lost_node_may_return_before_next_promotion(void **unused)
{
    wall_clock_s = 5000;
    start_as_replica();
    wall_clock_s = 5010;
    inject_members(5000, PROTOCOL_EVENT_RING, 2, 1);
    wall_clock_s = 5040;
    inject_ring(35000, 3, 3, true);
    peer[2].ring = 3;
    peer[2].role = MEMBER_ROLE_REPLICA;
    peer[2].link = MEMBER_LINK_DOWN;
    peer[2].writable = false;
    assert_int_equal(cause_if(35010, false, false), REDIS_CAUSE_LOST);
    wall_clock_s = 0;
}

static void outage_recorded_by_peer_is_adopted(void **unused)
{
    start_as_replica();
    peer_display[2].promotion.downtime_ms = 250;
    inject_state(1020, 2, &peer[2]);
    assert_int_equal(history.record.epochs[0].promotion.downtime_ms, 250);
    peer_display[2].promotion.downtime_ms = 0;
    inject_state(1021, 2, &peer[2]);
    assert_int_equal(history.record.epochs[0].promotion.downtime_ms, 250);
}

/* Every failover interrupts the links of all replicas. */
static void brief_link_loss_is_not_reported(void **unused)
{
    start_as_replica();
    wall_clock_s = 1000;
    snapshot.run = 2; /* A different server, which connects now */
    snapshot.link = MEMBER_LINK_DOWN;
    inject_snapshot(2000);
    snapshot.link = MEMBER_LINK_UP;
    inject_snapshot(2010);
    wall_clock_s = 1060;
    wake(62000);
    assert_int_equal(history.display.since_s, 1000);
    wall_clock_s = 1061;
    snapshot.link = MEMBER_LINK_DOWN;
    inject_snapshot(63000);
    assert_int_equal(history.display.since_s, 1061);
    wall_clock_s = 1062;
    snapshot.link = MEMBER_LINK_UP;
    inject_snapshot(64000);
    assert_int_equal(history.display.since_s, 1000);
    wall_clock_s = 0;
}

/* Its primary may have to save the dataset first, which can take minutes. */
static void replica_awaiting_full_sync_is_syncing(void **unused)
{
    start_as_replica();
    snapshot.link = MEMBER_LINK_DOWN;
    inject_snapshot(2000);
    assert_int_equal(history.current.status, PROTOCOL_STATUS_DISCONNECTED);
    snapshot.awaits_full_sync = true;
    inject_snapshot(2010);
    assert_int_equal(history.current.status, PROTOCOL_STATUS_SYNCING);
    snapshot.awaits_full_sync = false;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(primary_scores_second_during_switchover),
        cmocka_unit_test(no_switchover_to_disconnected_replica),
        cmocka_unit_test(switchover_target_gets_top_score),
        cmocka_unit_test(switchover_target_score_is_stable),
        cmocka_unit_test(writes_continue_until_a_replica_is_close),
        cmocka_unit_test(stalled_demotion_resumes_writes_until_its_last_attempt),
        cmocka_unit_test(hang_ends_a_demotion_but_not_a_stop),
        cmocka_unit_test(stalled_switchover_is_canceled),
        cmocka_unit_test(switchover_to_a_lagging_target_never_pauses),
        cmocka_unit_test(target_of_a_canceled_switchover_lowers_its_score),
        cmocka_unit_test(lag_is_the_age_of_the_oldest_missing_write),
        cmocka_unit_test(handover_waits_for_named_target),
        cmocka_unit_test(replica_reads_the_last_ping_before_it_is_sealed),
        cmocka_unit_test(old_primary_wins_if_the_end_of_the_stream_never_arrives),
        cmocka_unit_test(lagging_replica_does_not_delay_the_election),
        cmocka_unit_test(disconnected_replica_does_not_delay_the_election),
        cmocka_unit_test(other_replica_does_not_delay_the_target),
        cmocka_unit_test(bystander_delays_a_move_without_a_target_only_briefly),
        cmocka_unit_test(replica_does_not_wait_for_the_stream_of_a_crashed_server),
        cmocka_unit_test(switchover_waits_for_a_script),
        cmocka_unit_test(non_urgent_changes_are_batched),
        cmocka_unit_test(clients_of_old_primary_wait_for_new_one),
        cmocka_unit_test(stop_ends_the_pause_before_it_closes_the_new_link),
        cmocka_unit_test(downtime_of_lost_node_includes_detection_time),
        cmocka_unit_test(running_process_is_not_recorded_as_crashed),
        cmocka_unit_test(full_primary_that_requested_nothing_was_moved),
        cmocka_unit_test(requested_switchover_keeps_its_cause_unless_withdrawn),
        cmocka_unit_test(history_keeps_the_names_of_replaced_nodes),
        cmocka_unit_test(killed_primary_is_not_recorded_as_crashed),
        cmocka_unit_test(next_primary_knows_that_previous_was_killed),
        cmocka_unit_test(lost_node_may_return_before_next_promotion),
        cmocka_unit_test(outage_recorded_by_peer_is_adopted),
        cmocka_unit_test(brief_link_loss_is_not_reported),
        cmocka_unit_test(replica_awaiting_full_sync_is_syncing),
    };

    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
