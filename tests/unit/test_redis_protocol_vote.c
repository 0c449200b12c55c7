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

static uint64_t epoch_of_gate(void)
{
    struct protocol_gate_orders orders;

    protocol_gate_orders(&machine, &orders);
    return orders.epoch;
}

static void gate_waits_until_a_lost_aof_is_recorded(void **unused)
{
    start_as_primary();
    disk.timelines[0].servers = next.servers;
    disk.timelines[0].is_durable = disk.vote.is_valid = true;
    disk.vote.accepted = (struct quorum_position){1, QUORUM_ALL};
    config.synchronous = snapshot.aof = snapshot.syncs_every_write = true;
    snapshot.run = PROTOCOL_RUN_UNKNOWN + 1;
    inject(1010, restart_watch());
    inject_snapshot(1010);
    write_file(1010);
    assert_int_equal(epoch_of_gate(), 1);

    snapshot.syncs_every_write = false;
    inject_snapshot(1020);
    assert_int_equal(epoch_of_gate(), 0);
    write_file(1030);
    assert_int_equal(epoch_of_gate(), 1);
}

/*
 * Returns the epoch up to which the AOF counts as lost, after a daemon has found the durable
 * primary to be a replica. That process had loaded an RDB file, and `run` identifies the present
 * one.
 */
static uint64_t aof_lost_after_unseen_demotion(uint64_t run)
{
    start_as_primary();
    disk.timelines[0].servers = next.servers;
    disk.timelines[0].is_durable = disk.vote.is_valid = true;
    config.synchronous = snapshot.aof = snapshot.syncs_every_write = true;
    snapshot.stored_s = 1;
    snapshot.run = 10;
    inject(1010, restart_watch());
    inject_snapshot(1010);
    write_file(1010);

    snapshot.role = MEMBER_ROLE_REPLICA;
    snapshot.link = MEMBER_LINK_DOWN;
    snapshot.run = run;
    inject(1020, restart_watch());
    inject_snapshot(1020);
    return machine.record.vote.aof_lost;
}

static void demoted_primary_keeps_its_aof(void **unused)
{
    assert_int_equal(aof_lost_after_unseen_demotion(10), 0);
}

static void restart_from_an_rdb_file_loses_the_aof(void **unused)
{
    assert_int_equal(aof_lost_after_unseen_demotion(11), 1);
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
    peer[2].vote = (struct redis_vote){.is_valid = true, .is_on_disk = true, .epoch_in_aof = 1};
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
        cmocka_unit_test(gate_waits_until_a_lost_aof_is_recorded),
        cmocka_unit_test(demoted_primary_keeps_its_aof),
        cmocka_unit_test(restart_from_an_rdb_file_loses_the_aof),
        cmocka_unit_test(proof_waits_for_a_forced_epoch),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
