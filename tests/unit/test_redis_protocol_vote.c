// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Tests when a node without an epoch file gets a vote, and when a gate or a proof may rely on the
 * AOF.
 */
#include "protocol_machine.h"

static const struct redis_timeline next = {
    .epoch = 2, .replid = {{7}}, .begin = 100, .primary = 2, .servers = {3, {1, 2, 3}}};

static void begin_next_epoch(uint64_t now)
{
    peer[2].newest = next;
    peer[2].vote.is_valid = true;
    inject_state(now, 2, &peer[2]);
}

static void unknown_epoch_needs_a_majority(void **unused)
{
    start_as_replica();
    begin_next_epoch(1010);
    assert_false(machine.record.vote.is_valid);
    peer[3].vote.is_valid = true;
    inject_state(1020, 3, &peer[3]);
    assert_true(machine.record.vote.is_valid);
}

static void witnessed_claim_gives_a_vote(void **unused)
{
    start_as_replica();
    peer[2].claim = next.epoch;
    inject_state(1010, 2, &peer[2]);
    assert_false(machine.record.vote.is_valid);
    begin_next_epoch(1020);
    assert_true(machine.record.vote.is_valid);
}

static void claim_of_unknown_age_gives_no_vote(void **unused)
{
    start_as_replica();
    start_watch();
    inject(1010, (struct protocol_event){.kind = PROTOCOL_EVENT_RECORD});
    inject_ring(1010, 1, 3, true);
    peer[2].claim = next.epoch;
    inject_state(1020, 2, &peer[2]);
    begin_next_epoch(1030);
    assert_false(machine.record.vote.is_valid);
}

static const struct quorum_position watermark = {1, 90};

/* Restarts the daemon in a durable epoch that it has opened, beside a new server process. */
static void restart_in_durable_epoch(void)
{
    struct protocol_event event;

    disk.timelines[0].servers = next.servers;
    disk.timelines[0].is_durable = disk.vote.is_valid = true;
    disk.vote.accepted = (struct quorum_position){1, QUORUM_ALL};
    config.synchronous = snapshot.aof = snapshot.syncs_every_write = true;
    snapshot.run = PROTOCOL_RUN_UNKNOWN + 1;
    event = restart_watch();
    event.watermark = watermark;
    inject(1010, event);
}

static struct protocol_gate_orders gate_orders(void)
{
    struct protocol_gate_orders orders;

    protocol_gate_orders(&machine, &orders);
    return orders;
}

static void gate_learns_of_a_first_rewrite(void **unused)
{
    start_as_primary();
    restart_in_durable_epoch();
    inject_snapshot(1010);
    assert_false(gate_orders().has_abandoned_aof);
    snapshot.rewrite = PROTOCOL_REWRITE_FIRST;
    inject_snapshot(1020);
    assert_true(gate_orders().has_abandoned_aof);
}

static void server_without_the_settings_cannot_serve(void **unused)
{
    start_as_primary();
    restart_in_durable_epoch();
    snapshot.syncs_every_write = false;
    inject_snapshot(1010);
    assert_true(gate_orders().has_abandoned_aof);
    assert_true(protocol_cannot_serve(&machine));
}

/* Starts a durable primary whose replicas count, and have just passed the test of their disks. */
static void start_as_durable_primary(void)
{
    start_as_primary();
    restart_in_durable_epoch();
    inject_ring(1010, 1, 3, true);
    inject_snapshot(1010);
    for (uint32_t node = 2; node <= 3; node++) {
        peer[node].newest = disk.timelines[0];
        peer[node].vote = (struct redis_vote){.is_open = true, .accepted = {1, QUORUM_ALL}};
        peer[node].has_synced = true;
        inject_state(1020, node, &peer[node]);
    }
}

static void inject_sync(uint64_t now, uint64_t syncing_ms, uint64_t overdue_ms)
{
    inject(now, (struct protocol_event){.kind = PROTOCOL_EVENT_GATE,
                                        .gate = {.is_known = true,
                                                 .port = 1,
                                                 .watermark_epoch = 1,
                                                 .syncing_ms = syncing_ms,
                                                 .overdue_ms = overdue_ms}});
}

static void only_an_overdue_sync_is_a_hang(void **unused)
{
    start_as_durable_primary();
    inject_sync(1030, 4 * config.down_after_ms, 0);
    assert_int_equal(machine.server.state, MEMBER_SERVER_RESPONDING);
    assert_true(gate_orders().awaits_work);
    inject_sync(1040, 5 * config.down_after_ms, config.down_after_ms - 1);
    assert_int_equal(machine.server.state, MEMBER_SERVER_RESPONDING);
    assert_false(gate_orders().awaits_work);
    inject_sync(1050, 5 * config.down_after_ms, config.down_after_ms);
    assert_int_equal(machine.server.state, MEMBER_SERVER_RESPONDING); /* It may have been paused. */
    inject_sync(1300, 5 * config.down_after_ms + 250, config.down_after_ms);
    assert_int_equal(machine.server.state, MEMBER_SERVER_RESPONDING);
    inject_sync(1540, 6 * config.down_after_ms, config.down_after_ms);
    assert_int_equal(machine.server.state, MEMBER_SERVER_HUNG);
}

static void gate_that_is_paused_twice_is_no_hang(void **unused)
{
    start_as_durable_primary();
    inject_sync(1050, 5 * config.down_after_ms, config.down_after_ms);
    inject_sync(1600, 6 * config.down_after_ms, 2 * config.down_after_ms);
    assert_int_equal(machine.server.state, MEMBER_SERVER_RESPONDING);
}

/* Lets the gate's sync hang until that time. */
static void stall_replica(uint64_t from, uint64_t until, bool others_work)
{
    for (uint64_t now = from; now <= until; now += 250) {
        for (uint32_t node = 2; node <= 3; node++) {
            peer[node].newest = disk.timelines[0];
            peer[node].has_synced = others_work;
            inject_state(now, node, &peer[node]);
        }
        inject_snapshot(now);
        inject_sync(now, now, now);
    }
}

static void replica_is_killed_after_its_disk_alone_has_hung_for_a_minute(void **unused)
{
    start_as_replica();
    restart_in_durable_epoch();
    inject_ring(1010, 1, 3, true);
    stall_replica(2000, 100000, false);
    peer[2].suspect = 2; /* The primary is silent. */
    stall_replica(100250, 200000, true);
    peer[2].suspect = 0;
    stall_replica(200250, 259000, true);
    assert_false(was_seen(PROTOCOL_EFFECT_KILL));
    stall_replica(259250, 261000, true);
    assert_true(was_seen(PROTOCOL_EFFECT_KILL));
}

static void gate_waits_for_a_replica_that_is_at_work(void **unused)
{
    start_as_durable_primary();
    assert_false(gate_orders().awaits_work);
    peer[2].is_at_work = true;
    inject_state(1030, 2, &peer[2]);
    assert_true(gate_orders().awaits_work);
    peer[2].vote.has_rejected_writes = true;
    inject_state(1040, 2, &peer[2]);
    assert_false(gate_orders().awaits_work);
}

static void older_gate_gets_no_replicas_unless_the_server_syncs(void **unused)
{
    start_as_durable_primary();
    assert_int_equal(gate_orders().replica[1], 2);
    snapshot.syncs_every_write = false;
    inject_snapshot(1030);
    assert_int_equal(gate_orders().replica[1], 0);
}

static void replica_is_at_work_while_a_large_write_arrives(void **unused)
{
    start_as_replica();
    restart_in_durable_epoch();
    for (uint64_t now = 1010; now <= 1910; now += 300) {
        snapshot.received_offset = snapshot.offset + now - 1010;
        inject_snapshot(now);
    }
    assert_true(machine.outgoing.is_at_work);
    inject_snapshot(2910);
    assert_false(machine.outgoing.is_at_work);
}

static void emptied_server_may_not_replace_its_files(void **unused)
{
    start_as_replica();
    restart_in_durable_epoch();
    snapshot.watermark = watermark;
    inject_snapshot(1010);
    assert_true(protocol_may_replace_files(&machine));
    snapshot.has_rejected_writes = true;
    inject_snapshot(1020);
    assert_false(protocol_may_replace_files(&machine));
    snapshot.has_rejected_writes = snapshot.aof = false;
    snapshot.link = MEMBER_LINK_DOWN;
    snapshot.empty = true;
    snapshot.replid = (struct redis_replid){};
    snapshot.offset = 0;
    inject_snapshot(1030);
    assert_false(protocol_may_replace_files(&machine));
}

/* Returns the offset of the vote, after the gate has confirmed 95 while the epoch was ending. */
static uint64_t vote_after_end_of_epoch(uint64_t unmarked)
{
    start_as_replica();
    disk.vote.unmarked = unmarked;
    restart_in_durable_epoch();
    peer[2].ended = 1;
    inject_state(1020, 2, &peer[2]);
    assert_int_equal(machine.record.vote.accepted.offset, QUORUM_ALL);
    while (machine.file.write_pending)
        inject(1030, (struct protocol_event){
                         .kind = PROTOCOL_EVENT_FILE, .number = 1, .watermark = {1, 95}});
    return machine.record.vote.accepted.offset;
}

static void watermark_closes_the_vote_after_the_promise(void **unused)
{
    assert_int_equal(vote_after_end_of_epoch(0), 95);
}

static void watermark_does_not_cover_an_epoch_without_any(void **unused)
{
    assert_int_equal(vote_after_end_of_epoch(1), QUORUM_ALL);
}

static void only_a_loaded_extent_gives_a_position(void **unused)
{
    start_as_replica();
    disk.vote.unmarked = 0;
    restart_in_durable_epoch();
    snapshot.link = MEMBER_LINK_DOWN;
    snapshot.replid = (struct redis_replid){};
    snapshot.watermark = watermark;
    snapshot.from_aof = snapshot.has_loaded_watermark = snapshot.empty =
        true; /* As after FLUSHALL */
    inject_snapshot(1010);
    assert_true(machine.outgoing.vote.has_position);
    assert_int_equal(machine.outgoing.offset, watermark.offset);

    snapshot.aof = false; /* A full sync has failed. */
    inject_snapshot(1020);
    assert_false(machine.outgoing.vote.has_position);

    snapshot.aof = true;
    snapshot.from_aof = snapshot.has_loaded_watermark = snapshot.empty = false;
    inject_snapshot(1030);
    assert_false(machine.outgoing.vote.has_position);
    assert_false(machine.outgoing.eligible);
}

/* Node 2 was the durable primary and has loaded its AOF. Node 3 is absent. */
static void proof_waits_for_a_forced_epoch(void **unused)
{
    start_as_replica();
    disk.timelines[0].servers = next.servers;
    disk.timelines[0].is_durable = disk.vote.is_valid = config.synchronous = true;
    protocol_holder_slot(&disk, 3, 99)->epoch = 99; /* redis-watch adds this from the CIB. */
    inject(1010, restart_watch());
    inject_ring(1010, 1, 2, true);
    inject_snapshot(1010);
    lose_primary();
    peer[2].server = MEMBER_SERVER_RESPONDING;
    peer[2].role = MEMBER_ROLE_REPLICA;
    peer[2].final = true;
    peer[2].ended = 1;
    peer[2].vote = (struct redis_vote){.is_valid = true, .is_on_disk = true, .has_position = true};
    inject_state(1030, 2, &peer[2]);
    assert_int_equal(machine.election.rank.verdict, RANK_BLOCKED);
    assert_int_equal(machine.election.rank.node, 3);

    inject(1040, (struct protocol_event){.kind = PROTOCOL_EVENT_MESSAGE,
                                         .message = {.kind = REDIS_MESSAGE_GIVE_UP, .node = 3}});
    assert_int_equal(machine.election.rank.verdict, RANK_DECIDED);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(unknown_epoch_needs_a_majority),
        cmocka_unit_test(witnessed_claim_gives_a_vote),
        cmocka_unit_test(claim_of_unknown_age_gives_no_vote),
        cmocka_unit_test(gate_learns_of_a_first_rewrite),
        cmocka_unit_test(server_without_the_settings_cannot_serve),
        cmocka_unit_test(only_an_overdue_sync_is_a_hang),
        cmocka_unit_test(gate_that_is_paused_twice_is_no_hang),
        cmocka_unit_test(replica_is_killed_after_its_disk_alone_has_hung_for_a_minute),
        cmocka_unit_test(gate_waits_for_a_replica_that_is_at_work),
        cmocka_unit_test(older_gate_gets_no_replicas_unless_the_server_syncs),
        cmocka_unit_test(replica_is_at_work_while_a_large_write_arrives),
        cmocka_unit_test(emptied_server_may_not_replace_its_files),
        cmocka_unit_test(watermark_closes_the_vote_after_the_promise),
        cmocka_unit_test(watermark_does_not_cover_an_epoch_without_any),
        cmocka_unit_test(only_a_loaded_extent_gives_a_position),
        cmocka_unit_test(proof_waits_for_a_forced_epoch),
    };

    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
