// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Tests claims and promotions: persisting the new epoch, manually promoted servers, and what a
 * demotion waits for.
 */
#include "protocol_machine.h"

#include <errno.h>

/* Sends a promote request and delivers the resulting claim. */
static void claim_here(uint64_t now)
{
    struct protocol_event event = {.kind = PROTOCOL_EVENT_REQUEST};

    event.request = PROTOCOL_REQUEST_PROMOTE;
    event.deadline_ms = now + 5000;
    write_file(now);
    write_file(now); /* If a write was pending, this one has the epoch's end. */
    inject(now, event);
    deliver_own_state(now + 1);
}

/* Confirms the pause and takes a snapshot after it. */
static void pause_for_the_claim(uint64_t now)
{
    confirm_pause(now);
    inject_snapshot(now + 1);
    deliver_own_state(now + 2);
}

/* Runs a requested promotion until the server has executed the promote command. */
static void run_promote_command(uint64_t now)
{
    claim_here(now);
    pause_for_the_claim(now + 3);
    snapshot.role = MEMBER_ROLE_PRIMARY;
    snapshot.replicas = 1;
    snapshot.replid = (struct redis_replid){{8}};
    inject_snapshot(now + 10);
    deliver_own_state(now + 11);
}

static void complete_promotion(uint64_t now)
{
    run_promote_command(now);
    write_file(now + 12);
    deliver_own_state(now + 13);
}

static void become_successor(void)
{
    start_as_replica();
    lose_primary();
    seal_node_3(1023);
    seen = 0;
}

/* A server that was promoted unpaused would accept writes before it could be paused. */
static void writes_are_paused_before_promotion(void **unused)
{
    become_successor();
    claim_here(1030);
    inject_snapshot(1034);
    deliver_own_state(1035);
    assert_false(was_seen(PROTOCOL_EFFECT_PROMOTE));
    pause_for_the_claim(1036);
    assert_true(was_seen(PROTOCOL_EFFECT_PROMOTE));
}

/* An early promotion and a requested one claim concurrently. The epoch numbers must not decide. */
static void first_delivered_claim_wins(void **unused)
{
    for (int first = 0; first < 2; first++) {
        struct protocol_event event = {.kind = PROTOCOL_EVENT_REQUEST};

        become_successor();
        event.request = PROTOCOL_REQUEST_PROMOTE;
        event.deadline_ms = 6000;
        write_file(1030);
        write_file(1030);
        inject(1030, event);
        peer[3].claim = machine.claim.epoch + 1;
        if (!first)
            inject_state(1031, 3, &peer[3]);
        deliver_own_state(1032);
        if (first)
            inject_state(1033, 3, &peer[3]);
        pause_for_the_claim(1034);
        assert_int_equal(was_seen(PROTOCOL_EFFECT_PROMOTE), first);
        assert_false(was_seen(PROTOCOL_EFFECT_REPLY));
    }
}

/* With a quorum device, the absent nodes may have continued in a ring with the same number. */
static void forced_epoch_exceeds_those_of_absent_nodes(void **unused)
{
    const enum redis_message_kind kinds[] = {REDIS_MESSAGE_FORCE, REDIS_MESSAGE_GIVE_UP};
    struct protocol_event event = {.kind = PROTOCOL_EVENT_MESSAGE, .node = 3};

    for (size_t i = 0; i < 2; i++) {
        become_successor();
        wall_clock_s = 1000000;
        uint64_t missed = newest_epoch() + (1ULL << (PROTOCOL_PROMOTIONS_BITS + 10));
        inject_members(1024, PROTOCOL_EVENT_GROUP, 1, 1); /* The other daemons exit. */
        event.message.kind = kinds[i];
        event.message.node = i ? 2 : SELF;
        inject(1025, event);
        inject_members(1026, PROTOCOL_EVENT_GROUP, 1, 3);
        inject_state(1027, 2, &peer[2]);
        seal_node_3(1027);
        claim_here(1030);
        assert_true(machine.claim.epoch > missed);
    }
}

/* One bad message must do no lasting harm: either higher epochs remain, or it is ignored. */
static void implausible_epoch_cannot_exhaust_epochs(void **unused)
{
    const uint64_t numbers[] = {1ULL << (32 + PROTOCOL_PROMOTIONS_BITS), 1ULL << 63, UINT64_MAX};

    for (size_t i = 0; i < sizeof(numbers) / sizeof(numbers[0]); i++) {
        become_successor();
        struct redis_state_message reported = peer[3];
        reported.ended = numbers[i];
        reported.holder_count = 1;
        reported.holders[0] = (struct redis_holder){.node = 2, .epoch = numbers[i]};
        inject_state(1024, 3, &reported);
        inject_state(1025, 3, &peer[3]);
        complete_promotion(1030);
        assert_true(machine.record.ended < 1ULL << 63 && newest_epoch() > machine.record.ended);
        assert_int_equal(machine.outgoing.role, MEMBER_ROLE_PRIMARY);
    }
}

static int find_result(void)
{
    for (size_t i = 0; i < effects.count; i++)
        if (effects.effect[i].kind == PROTOCOL_EFFECT_REPLY)
            return effects.effect[i].result;
    return 1;
}

/* An ACL forbids the pause. */
static void server_that_rejects_commands_is_skipped_immediately(void **unused)
{
    become_successor();
    claim_here(1030);
    assert_false(was_seen(PROTOCOL_EFFECT_REPLY));
    snapshot.rejects_commands = true;
    snapshot.eligible = false;
    inject_snapshot(1031);
    deliver_own_state(1032);
    inject_snapshot(1033);
    assert_false(was_seen(PROTOCOL_EFFECT_PROMOTE));
    assert_true(was_seen(PROTOCOL_EFFECT_REPLY));
}

static void primary_that_rejects_commands_fails_demotion_immediately(void **unused)
{
    struct protocol_event event = {.kind = PROTOCOL_EVENT_REQUEST};

    start_as_primary();
    event.request = PROTOCOL_REQUEST_DEMOTE;
    event.deadline_ms = 31000;
    seen = 0;
    inject(1010, event);
    assert_false(was_seen(PROTOCOL_EFFECT_REPLY));
    snapshot.rejects_commands = true;
    inject_snapshot(1011);
    assert_int_equal(find_result(), -EPERM);
}

/* The reply is waiting in the socket. A healthy server must not lose its data for that. */
static void stalled_daemon_does_not_kill_promoted_server(void **unused)
{
    become_successor();
    claim_here(1030);
    pause_for_the_claim(1034);
    assert_true(was_seen(PROTOCOL_EFFECT_PROMOTE));
    wake(3000);
    assert_false(was_seen(PROTOCOL_EFFECT_KILL));
    wake(4000);
    assert_true(was_seen(PROTOCOL_EFFECT_KILL));
    seen = 0; /* The signal may have failed. */
    wake(5000);
    assert_true(was_seen(PROTOCOL_EFFECT_KILL));
    inject(5001, (struct protocol_event){.kind = PROTOCOL_EVENT_SERVER_GONE});
    seen = 0;
    wake(7000);
    assert_false(was_seen(PROTOCOL_EFFECT_KILL));
}

/* Otherwise nodes that return after an outage without this one might not know of the writes. */
static void epoch_is_persisted_in_every_quorum_before_first_write(void **unused)
{
    become_successor();
    complete_promotion(1030);
    inject_tick(1044, 1043);
    assert_false(protocol_accepts_writes(&machine));
    peer[3].newest = machine.outgoing.newest;
    inject_state(1045, 3, &peer[3]);
    assert_true(protocol_accepts_writes(&machine));
}

/* The peers are informed immediately and persist the epoch in parallel. */
static void epoch_is_persisted_locally_before_first_write(void **unused)
{
    become_successor();
    run_promote_command(1030);
    assert_int_equal(machine.outgoing.newest.primary, 1);
    for (uint32_t i = 2; i <= 3; i++) {
        peer[i].newest = machine.outgoing.newest;
        inject_state(1042, i, &peer[i]);
    }
    inject_tick(1400, 1399);
    assert_false(protocol_accepts_writes(&machine));
    write_file(1401);
    assert_true(protocol_accepts_writes(&machine));
}

/* A completed write counts even if the record has changed since. */
static void only_one_file_write_is_pending(void **unused)
{
    start(SELF);
    write_file(1990);
    protocol_request_write(&machine);
    wake(2000);
    uint64_t requested = writing.generation;
    assert_int_not_equal(requested, 0);
    for (uint64_t now = 2100; now < 6000; now += 100) {
        protocol_request_write(&machine);
        wake(now);
        assert_int_equal(writing.generation, requested);
    }
    write_file(6000);
    assert_int_equal(machine.file.on_disk.generation, requested);
    assert_true(writing.generation > requested);
}

/* Without a replica the server would reject writes, whereas during the pause they only block. */
static void first_write_waits_briefly_for_a_replica(void **unused)
{
    become_successor();
    complete_promotion(1030);
    snapshot.replicas = 0;
    inject_snapshot(1044);
    inject_tick(1045, 1044);
    peer[3].newest = machine.outgoing.newest;
    inject_state(1046, 3, &peer[3]);
    assert_int_equal(min_replicas, 0);
    assert_false(protocol_accepts_writes(&machine));
    inject_tick(1345, 1344);
    assert_true(protocol_accepts_writes(&machine));
    assert_int_equal(min_replicas, 1);
}

/* The new primary reports itself as a replica until its timeline is announced. */
static void take_over_from_node_2(bool is_unreachable)
{
    start_as_replica();
    history.awaits_vip = is_unreachable;
    peer_display[2].status = PROTOCOL_STATUS_PRIMARY;
    inject_state(1015, 2, &peer[2]);
    lose_primary(); /* At 1020 ms */
    seal_node_3(1023);
    complete_promotion(1030);
    inject_tick(1044, 1043);
    for (uint32_t i = 2; i <= 3; i++) {
        peer[i].newest = machine.outgoing.newest;
        inject_state(1219, i, &peer[i]);
    }
    deliver_own_state(1220);
}

static void downtime_spans_from_old_primary_to_new(void **unused)
{
    take_over_from_node_2(false);
    assert_int_equal(history.record.epochs[1].promotion.downtime_ms, 200);
}

static void downtime_lasts_until_virtual_ip_arrives(void **unused)
{
    take_over_from_node_2(true);
    assert_int_equal(history.record.epochs[1].promotion.downtime_ms, 0);
    for (uint64_t now = 1300; now < 1620; now += PROTOCOL_TICK_MS)
        inject_tick(now, now);
    history.awaits_vip = false;
    wake(1620);
    assert_int_equal(history.record.epochs[1].promotion.downtime_ms, 600);
}

static void promotion_in_progress_does_not_end_its_epoch(void **unused)
{
    become_successor();
    complete_promotion(1030);
    assert_true(newest_epoch() > 1);
    assert_true(machine.record.ended < newest_epoch());
}

/* Returns the offset at which the next epoch begins for data with this replication ID. */
static uint64_t begin_after(uint8_t replid, bool from_aof)
{
    become_successor();
    snapshot.from_aof = from_aof;
    snapshot.replid2 = (struct redis_replid){{replid}};
    snapshot.replid2_offset = snapshot.offset;
    complete_promotion(1030);
    return protocol_newest_timeline(&machine)->begin;
}

/*
 * A manual primary may have accepted a write since it loaded its AOF. That offset is meaningless,
 * so after a demotion its data must not count as that of an earlier epoch.
 */
static void epoch_begins_at_0_after_aof_load(void **unused)
{
    assert_int_equal(begin_after(7, false), 100);
    assert_int_equal(begin_after(9, false), 100);
    assert_int_equal(begin_after(7, true), 100); /* It has been connected since. */
    assert_int_equal(begin_after(9, true), 0);
}

/* Returns the epoch of data at `offset`, given an epoch that began at `begin`. */
static uint64_t epoch_of(uint64_t begin, uint64_t offset)
{
    struct protocol_event event = {.kind = PROTOCOL_EVENT_RECORD};

    start(SELF);
    start_watch();
    event.record = machine.record;
    event.record.timeline_count = 2;
    event.record.timelines[0] =
        (struct redis_timeline){.epoch = 1, .replid = {{7}}, .primary = SELF};
    event.record.timelines[1] =
        (struct redis_timeline){.epoch = 2, .replid = {{8}}, .begin = begin, .primary = 2};
    inject(1000, event);
    snapshot.role = MEMBER_ROLE_REPLICA;
    snapshot.replid = event.record.timelines[1].replid;
    snapshot.offset = offset;
    inject_snapshot(1001);
    return machine.own.epoch;
}

/* Other nodes may have continued from the previous epoch without knowing of this one. */
static void epoch_without_writes_counts_as_previous_epoch(void **unused)
{
    assert_int_equal(epoch_of(100, 100), 1);
    assert_int_equal(epoch_of(100, 101), 2);
    assert_int_equal(epoch_of(0, 0), 2); /* After an AOF load */
}

/* Starts the last primary manually, as a primary, with the data on its disk. */
static void start_manually(uint64_t offset)
{
    start_as_primary();
    inject(1010, (struct protocol_event){.kind = PROTOCOL_EVENT_SERVER_GONE});
    deliver_own_state(1011);
    for (uint32_t i = 2; i <= 3; i++) {
        peer[i].final = true;
        peer[i].link = MEMBER_LINK_DOWN;
        peer[i].ended = 1;
        inject_state(1012, i, &peer[i]);
    }
    snapshot.run = 2;
    snapshot.replid2 = snapshot.replid;
    snapshot.replid2_offset = snapshot.offset = offset;
    snapshot.replid = (struct redis_replid){{9}};
    inject_tick(1020, 1020);
    inject_snapshot(1020);
    deliver_own_state(1021);
    confirm_pause(1022);
    inject_snapshot(1023);
    deliver_own_state(1024);
}

static void manual_primary_with_all_data_continues(void **unused)
{
    start_manually(100);
    assert_int_equal(machine.own.epoch, 1);
    assert_false(machine.server.live); /* It has only the data from its disk. */
    assert_true(protocol_is_claiming(&machine));
    assert_false(protocol_accepts_writes(&machine));
}

static void manual_primary_with_older_data_does_not_continue(void **unused)
{
    start_manually(99);
    assert_int_equal(machine.own.epoch, 1);
    assert_int_equal(machine.own.offset, 99);
    assert_true(protocol_is_idle(&machine));
    assert_true(machine.paused.value);
}

/* Its replication ID belongs to no epoch, but it may have more data than any other server. */
static void manual_primary_keeps_its_rank_after_demotion(void **unused)
{
    start_manually(100);
    snapshot.role = MEMBER_ROLE_REPLICA;
    inject_snapshot(1030);
    assert_int_equal(machine.own.epoch, 1);
    assert_int_equal(machine.own.offset, 100);
}

static void begin_epoch_in_place(void)
{
    for (uint64_t now = 1030; now < 1500; now += 10) {
        inject_tick(now, now);
        write_file(now);
        inject_snapshot(now);
        deliver_own_state(now);
    }
    assert_true(newest_epoch() > 1);
    assert_true(protocol_is_idle(&machine));
}

/* No other server has the writes that it accepted before it was paused. */
static void epoch_of_manual_primary_includes_its_writes(void **unused)
{
    start_manually(100);
    snapshot.offset = 105;
    begin_epoch_in_place();
    assert_int_equal(protocol_newest_timeline(&machine)->begin, 100);
    assert_true(protocol_accepts_writes(&machine));
}

/* It is treated like any other server with replica-priority 0. */
static void manual_primary_with_priority_0_is_interim(void **unused)
{
    start_manually(100);
    snapshot.priority = 0;
    begin_epoch_in_place();
    assert_false(protocol_accepts_writes(&machine));
}

/* A score can outlive a stopped server, so that Pacemaker promotes the next process. */
static void priority_0_stays_read_only_when_pacemaker_promotes(void **unused)
{
    start_as_replica();
    snapshot.priority = 0;
    lose_primary();
    inject(1022, (struct protocol_event){.kind = PROTOCOL_EVENT_REQUEST,
                                         .request = PROTOCOL_REQUEST_PROMOTE,
                                         .deadline_ms = 6000});
    seal_node_3(1023);
    complete_promotion(1030);
    for (uint32_t i = 2; i <= 3; i++) {
        peer[i].newest = *protocol_newest_timeline(&machine);
        inject_state(1050, i, &peer[i]);
    }
    deliver_own_state(1051);
    assert_true(was_seen(PROTOCOL_EFFECT_REPLY));
    assert_true(protocol_is_primary(&machine) && protocol_is_idle(&machine));
    assert_false(protocol_accepts_writes(&machine));
    assert_int_equal(score, RANK_SCORE_NEVER);
}

/* Node 3 considers our epoch ended and may have detached, so a new epoch is needed. */
static void primary_of_ended_epoch_begins_a_new_one(void **unused)
{
    start_as_primary();
    peer[3].claim = 3;
    inject_state(1050, 3, &peer[3]);
    assert_false(protocol_accepts_writes(&machine));
    for (uint32_t i = 2; i <= 3; i++) {
        peer[i].claim = 0;
        peer[i].final = true;
        peer[i].link = MEMBER_LINK_DOWN;
        peer[i].ended = 1;
        inject_state(1051, i, &peer[i]);
    }
    inject_tick(1052, 1051);
    pause_for_the_claim(1053);
    write_file(1056);
    write_file(1056);
    deliver_own_state(1057);
    inject_snapshot(1058);
    write_file(1059);
    deliver_own_state(1060);
    assert_true(newest_epoch() > 3);
    assert_true(protocol_is_primary(&machine));
}

/* State messages that arrive while the epoch file is being read must not be discarded. */
static void reports_received_before_epoch_file_are_kept(void **unused)
{
    start_as_primary();
    struct protocol_event record = restart_watch();
    inject_ring(1000, 1, 3, true);
    peer[2].newest = (struct redis_timeline){.epoch = 2, .replid = {{8}}, .primary = 2};
    inject_state(1001, 2, &peer[2]);
    inject_state(1002, 3, &peer[3]);
    inject_snapshot(1003);
    inject(1004, record);
    inject_tick(1005, 1004);
    deliver_own_state(1006);
    inject_tick(1007, 1006);
    assert_int_equal(newest_epoch(), 2);
    assert_true(protocol_is_deposed(&machine));
    assert_false(protocol_accepts_writes(&machine));
}

static void demotion_waits_for_replica_in_full_sync(void **unused)
{
    struct protocol_event event = {.kind = PROTOCOL_EVENT_REQUEST};

    start_as_primary();
    peer[2].link = MEMBER_LINK_SYNCING;
    inject_state(1010, 2, &peer[2]);
    peer[3].server = MEMBER_SERVER_GONE;
    inject_state(1011, 3, &peer[3]);
    event.request = PROTOCOL_REQUEST_DEMOTE;
    event.deadline_ms = 60000;
    inject(1020, event);
    seen = 0;
    for (uint64_t now = 1100; now <= 9000; now += 100)
        inject_tick(now, now);
    assert_false(was_seen(PROTOCOL_EFFECT_PAUSE) || was_seen(PROTOCOL_EFFECT_SEAL));
    peer[2].link = MEMBER_LINK_DOWN;
    inject_state(9001, 2, &peer[2]);
    confirm_pause(9002);
    inject_snapshot(9003);
    assert_true(was_seen(PROTOCOL_EFFECT_SEAL));
}

/* It has been superseded, so no replica will ever catch up with it. */
static void deposed_primary_is_demoted_immediately(void **unused)
{
    struct protocol_event event = {.kind = PROTOCOL_EVENT_REQUEST};

    start_as_primary();
    peer[2].newest = (struct redis_timeline){.epoch = 2, .replid = {{8}}, .primary = 2};
    peer[2].epoch = 2;
    peer[2].role = MEMBER_ROLE_PRIMARY;
    inject_state(1050, 2, &peer[2]);
    peer[3].epoch = 2;
    inject_state(1051, 3, &peer[3]);
    seen = 0;
    confirm_pause(1052);
    inject_snapshot(1053);
    assert_true(was_seen(PROTOCOL_EFFECT_SEAL));

    /* Pacemaker's request joins the demotion that is in progress. */
    event.request = PROTOCOL_REQUEST_DEMOTE;
    event.deadline_ms = 60000;
    inject(1060, event);
    assert_false(was_seen(PROTOCOL_EFFECT_REPLY));
    snapshot.role = MEMBER_ROLE_REPLICA;
    snapshot.upstream = 0;
    inject_snapshot(1061);
    assert_true(was_seen(PROTOCOL_EFFECT_REPLY));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(writes_are_paused_before_promotion),
        cmocka_unit_test(first_delivered_claim_wins),
        cmocka_unit_test(forced_epoch_exceeds_those_of_absent_nodes),
        cmocka_unit_test(implausible_epoch_cannot_exhaust_epochs),
        cmocka_unit_test(server_that_rejects_commands_is_skipped_immediately),
        cmocka_unit_test(primary_that_rejects_commands_fails_demotion_immediately),
        cmocka_unit_test(stalled_daemon_does_not_kill_promoted_server),
        cmocka_unit_test(epoch_is_persisted_in_every_quorum_before_first_write),
        cmocka_unit_test(epoch_is_persisted_locally_before_first_write),
        cmocka_unit_test(only_one_file_write_is_pending),
        cmocka_unit_test(first_write_waits_briefly_for_a_replica),
        cmocka_unit_test(downtime_spans_from_old_primary_to_new),
        cmocka_unit_test(downtime_lasts_until_virtual_ip_arrives),
        cmocka_unit_test(promotion_in_progress_does_not_end_its_epoch),
        cmocka_unit_test(epoch_begins_at_0_after_aof_load),
        cmocka_unit_test(epoch_without_writes_counts_as_previous_epoch),
        cmocka_unit_test(manual_primary_with_all_data_continues),
        cmocka_unit_test(manual_primary_with_older_data_does_not_continue),
        cmocka_unit_test(manual_primary_keeps_its_rank_after_demotion),
        cmocka_unit_test(epoch_of_manual_primary_includes_its_writes),
        cmocka_unit_test(manual_primary_with_priority_0_is_interim),
        cmocka_unit_test(priority_0_stays_read_only_when_pacemaker_promotes),
        cmocka_unit_test(primary_of_ended_epoch_begins_a_new_one),
        cmocka_unit_test(reports_received_before_epoch_file_are_kept),
        cmocka_unit_test(demotion_waits_for_replica_in_full_sync),
        cmocka_unit_test(deposed_primary_is_demoted_immediately),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
