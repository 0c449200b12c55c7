// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Tests elections: which seals count, which nodes are waited for, and when scores change.
 */
#include "protocol_machine.h"

#define UNWATCHED_MS 30000 /* As in core/election.c */

/* The primary on node 2 hangs. Node 3 was sealed before it knew that and may have reconnected. */
static void seal_from_before_end_of_epoch_is_ignored(void **unused)
{
    start_as_replica();
    lose_primary();
    seal_node_3(1023);
    peer[3].ended = 0;
    inject_state(1024, 3, &peer[3]);
    assert_int_equal(machine.election.rank.verdict, RANK_WAIT);
    peer[3].ended = 1;
    inject_state(1025, 3, &peer[3]);
    assert_int_equal(machine.election.rank.verdict, RANK_DECIDED);
}

/*
 * Node 2 was the primary of epoch 5 while this node was partitioned, and crashed when it returned.
 * The daemon on node 2 knows that.
 */
static void disk_of_crashed_server_is_waited_for(void **unused)
{
    start_as_replica();
    lose_primary();
    peer[2].server = MEMBER_SERVER_GONE;
    peer[2].newest =
        (struct redis_timeline){.epoch = 5, .replid = {{9}}, .begin = 50, .primary = 2};
    peer[2].ended = 5;
    peer[2].holder_count = 1;
    peer[2].holders[0] = (struct redis_holder){.node = 2, .epoch = 5};
    inject_state(1023, 2, &peer[2]);
    seal_node_3(1024);
    peer[3].ended = 5;
    inject_state(1025, 3, &peer[3]);
    deliver_own_state(1026);
    assert_int_equal(machine.election.rank.verdict, RANK_BLOCKED);
    assert_int_equal(machine.election.rank.node, 2);
}

/* The server on node 2 predates the cluster, and its daemon is started last. */
static void replica_stays_connected_until_primary_is_adopted(void **unused)
{
    for (int linked = 0; linked < 2; linked++) {
        start_as_replica();
        restart_watch();
        seen = 0;
        snapshot.link = linked ? MEMBER_LINK_UP : MEMBER_LINK_DOWN;
        peer[2].epoch = 0;
        memset(&peer[2].newest, 0, sizeof(peer[2].newest));
        inject(1100, (struct protocol_event){.kind = PROTOCOL_EVENT_RECORD});
        inject_ring(1101, 2, 3, true);
        inject_snapshot(1102);
        deliver_own_state(1103);
        assert_true(machine.election.in_progress);
        assert_int_equal(was_seen(PROTOCOL_EFFECT_SEAL), !linked);
        peer[2].ring = machine.ring.number;
        inject_state(1104, 2, &peer[2]);
        assert_true(was_seen(PROTOCOL_EFFECT_SEAL));
    }
}

static void negative_score_is_kept_until_verdict(void **unused)
{
    start_as_replica();
    assert_int_equal(score, RANK_SCORE_EQUAL);
    seen = 0;
    lose_primary();
    assert_true(was_seen(PROTOCOL_EFFECT_SEAL));
    assert_false(was_seen(PROTOCOL_EFFECT_SCORE));
    seal_node_3(1023);
    assert_int_equal(score, RANK_SCORE_CHOSEN);
}

/* Otherwise Pacemaker would compute two additional transitions. */
static void replica_keeps_score_during_brief_silence_of_primary(void **unused)
{
    start_as_replica();
    seen = 0;
    inject_members(1100, PROTOCOL_EVENT_GROUP, 1, 1);
    assert_false(was_seen(PROTOCOL_EFFECT_SCORE));
    assert_true(effects.wake_ms <= 1100 + PROTOCOL_WAIT_MS);
    wake(1100 + PROTOCOL_WAIT_MS);
    assert_int_equal(score, RANK_SCORE_NEVER);
}

static void old_primary_score_drops_after_role_has_moved(void **unused)
{
    struct protocol_event event = {.kind = PROTOCOL_EVENT_MESSAGE, .node = 3};

    start_as_primary();
    event.message = (struct redis_message){.kind = REDIS_MESSAGE_MOVE, .node = 2};
    inject(1010, event);
    assert_int_equal(score, RANK_SCORE_SECOND);
    snapshot.role = MEMBER_ROLE_REPLICA;
    snapshot.link = MEMBER_LINK_DOWN;
    inject_snapshot(1030);
    deliver_own_state(1031);
    peer[2].role = MEMBER_ROLE_PRIMARY;
    peer[2].writable = peer[2].early = true;
    peer[2].epoch = 2;
    peer[2].newest = (struct redis_timeline){.epoch = 2, .replid = {{8}}, .primary = 2};
    inject_state(1100, 2, &peer[2]);
    assert_int_equal(score, RANK_SCORE_SECOND);
    wake(1100 + PROTOCOL_PROMOTE_WAIT_MS);
    assert_int_equal(score, RANK_SCORE_NEVER); /* It is not connected yet. */
}

static void verdict_is_kept_while_a_server_returns(void **unused)
{
    start_as_replica();
    lose_primary();
    seal_node_3(1023);
    seen = 0;
    peer[2].server = MEMBER_SERVER_RESPONDING;
    peer[2].role = MEMBER_ROLE_REPLICA;
    inject_state(1030, 2, &peer[2]);
    assert_int_equal(machine.election.rank.verdict, RANK_WAIT);
    assert_false(was_seen(PROTOCOL_EFFECT_SCORE));
    /* The server turns out to be ahead, so the score is withdrawn. */
    peer[2].final = true;
    peer[2].ended = 1;
    peer[2].offset = 200;
    inject_state(1031, 2, &peer[2]);
    assert_int_equal(score, RANK_SCORE_NEVER);
}

static void crashed_primary_keeps_score_until_ranking(void **unused)
{
    start_as_primary();
    seen = 0;
    inject(1010, (struct protocol_event){.kind = PROTOCOL_EVENT_SERVER_GONE});
    deliver_own_state(1011);
    assert_true(machine.election.in_progress);
    assert_false(was_seen(PROTOCOL_EFFECT_SCORE));
    for (uint32_t i = 2; i <= 3; i++) {
        peer[i].final = true;
        peer[i].link = MEMBER_LINK_DOWN;
        peer[i].ended = 1;
        inject_state(1012, i, &peer[i]);
    }
    assert_int_equal(score, RANK_SCORE_NEVER);
}

/* Any other score change would abort the transition between the demotion and the promotion. */
static void only_winner_score_changes_during_transition(void **unused)
{
    for (int ahead = 0; ahead < 2; ahead++) {
        start_as_replica();
        seen = 0;
        peer[2].offset = ahead ? 200 : 100;
        demote_primary();
        assert_int_equal(machine.election.rank.verdict, RANK_DECIDED);
        assert_int_equal(was_seen(PROTOCOL_EFFECT_SCORE), !ahead);
        assert_int_equal(score, ahead ? RANK_SCORE_EQUAL : RANK_SCORE_CHOSEN);
    }
}

static void crashed_primary_loses_score_after_timeout(void **unused)
{
    start_as_primary();
    inject(1010, (struct protocol_event){.kind = PROTOCOL_EVENT_SERVER_GONE});
    deliver_own_state(1011);
    assert_true(effects.wake_ms <= 1011 + PROTOCOL_WAIT_MS);
    wake(1011 + PROTOCOL_WAIT_MS);
    assert_int_equal(score, RANK_SCORE_NEVER);
}

static void new_ring_keeps_score_until_quorum_is_known(void **unused)
{
    struct protocol_event event = {.kind = PROTOCOL_EVENT_QUORUM, .ring = 2, .quorate = true};

    start_as_primary();
    seen = 0;
    inject_members(1050, PROTOCOL_EVENT_RING, 2, 3);
    inject(1055, event);
    inject_members(1056, PROTOCOL_EVENT_GROUP, 2, 3);
    for (uint32_t i = 2; i <= 3; i++) {
        peer[i].ring = 2;
        inject_state(1057, i, &peer[i]);
    }
    deliver_own_state(1058);
    inject_tick(1059, 1058);
    assert_false(was_seen(PROTOCOL_EFFECT_SCORE));
    inject_members(1060, PROTOCOL_EVENT_RING, 3, 1);
    wake(1060 + PROTOCOL_WAIT_MS);
    assert_int_equal(score, RANK_SCORE_NEVER);
}

/*
 * The daemon on node 3 was killed, but its server still acknowledges writes. This applies even to a
 * server that was last known to be empty, since it may have been synchronized since.
 */
static void replica_without_daemon_is_waited_for(void **unused)
{
    for (int empty = 0; empty < 2; empty++) {
        start_as_replica();
        if (empty) {
            peer[3].epoch = peer[3].offset = 0;
            peer[3].link = MEMBER_LINK_DOWN;
            inject_state(1014, 3, &peer[3]);
            peer[3].link = MEMBER_LINK_SYNCING;
            inject_state(1014, 3, &peer[3]);
        }
        inject_members(1015, PROTOCOL_EVENT_GROUP, 1, 2);
        inject_state(1016, 2, &peer[2]);
        deliver_own_state(1017);
        lose_primary();
        inject_tick(3000, 2999);
        deliver_own_state(3001);
        assert_true(machine.election.in_progress);
        assert_int_equal(machine.election.rank.verdict, RANK_WAIT);
        inject_tick(1023 + UNWATCHED_MS, 1022 + UNWATCHED_MS);
        deliver_own_state(1024 + UNWATCHED_MS);
        assert_int_equal(machine.election.rank.verdict, RANK_DECIDED);
    }
}

/* The last primary's node is up, but nothing shows whether Redis runs there. */
static void unreported_primary_is_waited_for_until_written_off(void **unused)
{
    struct protocol_event event = {.kind = PROTOCOL_EVENT_MESSAGE, .node = 3};

    start_as_replica();
    inject(2000, restart_watch());
    inject_ring(2001, 2, 3, true);
    inject_members(2002, PROTOCOL_EVENT_GROUP, 2, 1);
    snapshot.link = MEMBER_LINK_DOWN;
    snapshot.upstream = 0;
    inject_snapshot(2003);
    deliver_own_state(2004);
    wake(2004 + UNWATCHED_MS);
    assert_false(machine.election.in_progress);
    event.message = (struct redis_message){.kind = REDIS_MESSAGE_GIVE_UP, .node = 2};
    inject(2005 + UNWATCHED_MS, event);
    assert_true(machine.election.in_progress);
}

/* A daemon that restarts next to a healthy primary must not withdraw its score prematurely. */
static void new_daemon_delays_its_first_score(void **unused)
{
    start_as_primary();
    struct protocol_event record = restart_watch();
    inject(1000, record);
    inject_snapshot(1001);
    inject_ring(1002, 1, 3, true);
    deliver_own_state(1003);
    inject_state(1004, 2, &peer[2]);
    assert_false(was_seen(PROTOCOL_EFFECT_SCORE));
    wake(1000 + PROTOCOL_FIRST_SCORE_MS);
    assert_true(was_seen(PROTOCOL_EFFECT_SCORE));
}

/*
 * With AOF, the epoch file may be read before or after the first snapshot, which may show loading.
 */
static void stored_position_counts_in_any_event_order(void **unused)
{
    for (int file_first = 0; file_first < 2; file_first++) {
        start_as_replica();
        struct protocol_event event = restart_watch();
        event.record.stored.epoch = 1;
        event.record.stored.offset = 90;
        event.record.stored.exact = true;
        if (file_first)
            inject(2000, event);
        snapshot.link = MEMBER_LINK_DOWN;
        snapshot.upstream = 0;
        snapshot.from_aof = snapshot.loading = snapshot.empty = true;
        snapshot.files = PROTOCOL_FILES_CLEAN;
        snapshot.replid = (struct redis_replid){{99}};
        snapshot.offset = 1;
        inject_snapshot(2001);
        snapshot.loading = snapshot.empty = false;
        inject_snapshot(2002);
        if (!file_first)
            inject(2003, event);
        assert_int_equal(machine.own.epoch, 1);
        assert_int_equal(machine.own.offset, 90);
        assert_true(machine.own.exact);
    }
}

/* Advances the offset, and lets two checkpoints pass. Returns the stored offset. */
static uint64_t checkpoint_after(uint64_t bytes)
{
    snapshot.offset += bytes;
    for (int i = 0; i < 2; i++)
        inject_snapshot(machine.now_ms + 2000);
    return machine.record.stored.offset;
}

static void pings_are_not_stored_while_all_servers_replicate(void **unused)
{
    start_as_replica();
    peer[3].current = true;
    inject_state(machine.now_ms, 3, &peer[3]);
    deliver_own_state(machine.now_ms);
    snapshot.aof = true;
    snapshot.aof_size = 50;
    assert_int_equal(checkpoint_after(50), 150);
    assert_int_equal(checkpoint_after(14), 150);
    snapshot.aof_size += 30;
    assert_int_equal(checkpoint_after(30), 194);
    peer[3].current = false;
    inject_state(machine.now_ms, 3, &peer[3]);
    assert_int_equal(checkpoint_after(14), 208);
}

/* A restarted server reports the position at which its file was saved. */
static void data_missing_from_files_is_detected(void **unused)
{
    static const struct {
        uint64_t offset;
        enum protocol_files files;
        bool aof, lacks;
    } found[] = {
        {100, PROTOCOL_FILES_UNCLEAN, false, false}, {99, PROTOCOL_FILES_UNCLEAN, false, true},
        {0, PROTOCOL_FILES_UNCLEAN, false, true},    {0, PROTOCOL_FILES_CLEAN, false, true},
        {1, PROTOCOL_FILES_CLEAN, true, false},      {1, PROTOCOL_FILES_TRUNCATED, true, true},
        {120, PROTOCOL_FILES_CLEAN, false, false},
    };

    for (size_t i = 0; i < sizeof(found) / sizeof(found[0]); i++) {
        start_as_replica();
        snapshot.saved_s = 5;
        inject_snapshot(1100);
        snapshot.offset = 120;
        snapshot.saved_s = 6; /* The offset was 100 when that save began. */
        inject_snapshot(1200);
        assert_int_equal(machine.record.stored.offset, 100);
        snapshot.run = 2;
        snapshot.link = MEMBER_LINK_DOWN;
        snapshot.upstream = 0;
        snapshot.offset = found[i].offset;
        snapshot.files = found[i].files;
        snapshot.aof = snapshot.from_aof = found[i].aof;
        snapshot.empty = true; /* The number of keys is no evidence. */
        if (!found[i].offset || found[i].aof)
            snapshot.replid = (struct redis_replid){{99}};
        inject_snapshot(1300);
        assert_int_equal(machine.outgoing.files_missing, found[i].lacks);
        if (found[i].lacks)
            assert_int_equal(machine.outgoing.offset, 100);
    }
}

/* With the epoch that its disk was known to have, it would accept writes alongside n2. */
static void manual_primary_has_no_epoch(void **unused)
{
    for (int aof = 0; aof < 2; aof++) {
        start_as_replica();
        snapshot.saved_s = 5;
        inject_snapshot(1100);
        snapshot.offset = 120;
        snapshot.saved_s = 6;
        inject_snapshot(1200);
        snapshot.run = 2;
        snapshot.role = MEMBER_ROLE_PRIMARY;
        snapshot.link = MEMBER_LINK_UNKNOWN;
        snapshot.upstream = 0;
        snapshot.replid = (struct redis_replid){{99}};
        snapshot.offset = 1;
        snapshot.aof = snapshot.from_aof = aof;
        inject_snapshot(1300);
        assert_int_equal(machine.own.epoch, 0);
        assert_false(protocol_accepts_writes(&machine));
    }
}

static void reports_during_epoch_file_read_are_kept(void **unused)
{
    struct protocol_event record;

    start_as_replica();
    record = restart_watch();
    inject_ring(2000, 1, 3, true);
    peer[3].ended = 1;
    inject_state(2001, 3, &peer[3]);
    inject(2002, record);
    assert_int_equal(machine.record.ended, 1);
}

static void inject_nodes(uint64_t now, enum protocol_event_kind kind, uint32_t first,
                         uint32_t second)
{
    struct protocol_event event = {.kind = kind};

    event.members = (struct protocol_members){.ring = 2, .quorum = 2, .id = {first, second}};
    event.members.count = second ? 2 : 1;
    inject(now, event);
}

/* According to the epoch file, node 2 was the last primary and may have continued meanwhile. */
static void new_daemon_knows_last_primary(void **unused)
{
    struct protocol_event record;

    start_as_replica();
    record = restart_watch();
    record.record.holder_count = 1;
    record.record.holders[0] = (struct redis_holder){.node = 2, .epoch = 1};
    inject(2000, record);
    snapshot.link = MEMBER_LINK_DOWN;
    snapshot.upstream = 0;
    inject_snapshot(2001);
    inject_nodes(2002, PROTOCOL_EVENT_RING, 1, 3);
    inject_nodes(2002, PROTOCOL_EVENT_GROUP, 1, 3);
    inject(2003,
           (struct protocol_event){.kind = PROTOCOL_EVENT_QUORUM, .ring = 2, .quorate = true});
    peer[3].ring = 2;
    peer[3].link = MEMBER_LINK_DOWN;
    seal_node_3(2004);
    deliver_own_state(2005);
    inject_snapshot(2006);
    deliver_own_state(2007);
    inject_tick(2008, 2007);
    assert_true(machine.election.in_progress);
    assert_int_equal(machine.election.rank.verdict, RANK_BLOCKED);
    assert_int_equal(machine.election.rank.node, 2);
}

static void hung_server_is_current_after_catching_up(void **unused)
{
    start_as_replica();
    peer[2].current = true;
    inject_state(1100, 2, &peer[2]);
    assert_true(machine.ring.current);
    peer[2].offset = 500;
    inject_state(3200, 2, &peer[2]);
    assert_false(machine.ring.current);
    inject_snapshot(3201);
    assert_false(machine.ring.current);
    snapshot.offset = 500;
    inject_snapshot(3202);
    assert_true(machine.ring.current);
}

/*
 * Node 3 only votes, and the primary's node is gone. The primary cannot have continued with node 3
 * only if node 3 came from the same ring as this node.
 */
static void possible_unknown_promotion_blocks_election_with_voter(void **unused)
{
    for (uint32_t along = 1; along <= 2; along++) {
        start_as_replica();
        struct protocol_event record = restart_watch();
        record.record.holder_count = 1;
        record.record.holders[0] = (struct redis_holder){.node = 2, .epoch = 1};
        inject(1012, record);
        inject_snapshot(1012);
        inject_ring(1013, 1, 3, true);
        peer[2].current = true;
        inject_state(1014, 2, &peer[2]);
        inject_snapshot(1015);
        inject_nodes(1016, PROTOCOL_EVENT_RING, 1, 3);
        inject_nodes(1016, PROTOCOL_EVENT_GROUP, 1, 0);
        inject(1016, (struct protocol_event){.kind = PROTOCOL_EVENT_QUORUM,
                                             .ring = 2,
                                             .quorate = true,
                                             .stayed = along,
                                             .joined = 2 - along});
        snapshot.link = MEMBER_LINK_DOWN;
        snapshot.upstream = 0;
        deliver_own_state(1017);
        inject_snapshot(1018);
        deliver_own_state(1019);
        inject_tick(2020, 2019);
        deliver_own_state(2021);
        assert_int_equal(machine.election.rank.verdict, along == 2 ? RANK_DECIDED : RANK_BLOCKED);
        if (machine.election.rank.verdict == RANK_BLOCKED)
            assert_int_equal(machine.election.rank.node, 2);
    }
}

/*
 * Two nodes had a quorum without the other two, whose daemons can report what they did meanwhile. A
 * node without a daemon was powered off, and its start may be waiting for our promotion.
 */
static void node_returning_without_daemon_does_not_block(void **unused)
{
    struct protocol_event quorum = {
        .kind = PROTOCOL_EVENT_QUORUM, .ring = 3, .quorate = true, .stayed = 2, .joined = 2};

    start_as_replica();
    config.node_count = 4;
    inject(1012, restart_watch());
    inject_snapshot(1012);
    inject_ring(1013, 1, 2, true);
    peer[2].current = true;
    inject_state(1014, 2, &peer[2]);
    inject_snapshot(1015);
    assert_true(machine.outgoing.current);
    inject_members(1100, PROTOCOL_EVENT_RING, 3, 4);
    inject(1101, quorum);
    assert_true(machine.outgoing.current);
    inject_members(1102, PROTOCOL_EVENT_GROUP, 3, 3);
    assert_false(machine.outgoing.current);
}

/* The winner may be banned by a constraint, which no daemon knows about. */
static void equal_replica_becomes_promotable_if_winner_is_not_promoted(void **unused)
{
    start_as_replica();
    lose_primary();
    peer[3].priority = 10;
    seal_node_3(1023);
    peer[3].offset = 100;
    inject_state(1024, 3, &peer[3]);
    write_file(1025);
    write_file(1026);
    deliver_own_state(1027);
    assert_int_equal(score, RANK_SCORE_EQUAL);
    wake(4100);
    assert_int_equal(score, RANK_SCORE_SECOND);
}

/*
 * This happens in standby: Pacemaker demotes and stops the server, and promotes another meanwhile.
 */
static void cleanly_stopped_server_is_not_waited_for(void **unused)
{
    struct protocol_event event = {.kind = PROTOCOL_EVENT_GROUP,
                                   .members = {.count = 2, .id = {1, 3}}};

    start_as_replica();
    demote_primary();
    assert_int_equal(machine.election.rank.verdict, RANK_DECIDED);
    peer[2].server = MEMBER_SERVER_STOPPED;
    inject_state(1030, 2, &peer[2]);
    event.members.ring = machine.ring.number;
    event.members.quorum = 2;
    inject(1031, event);
    assert_int_equal(machine.election.rank.verdict, RANK_DECIDED);
}

/* Redis reports no replication ID while it loads, so its data appears to have no epoch. */
static void server_stopped_while_loading_keeps_its_epoch(void **unused)
{
    start_as_replica();
    peer[3].server = MEMBER_SERVER_LOADING;
    peer[3].epoch = 0;
    inject_state(1010, 3, &peer[3]);
    peer[3].server = MEMBER_SERVER_STOPPED;
    inject_state(1020, 3, &peer[3]);
    assert_int_equal(protocol_find_holder(&machine, 3)->epoch, 1);
    peer[3].server = MEMBER_SERVER_RESPONDING;
    inject_state(1030, 3, &peer[3]);
    assert_int_equal(protocol_find_holder(&machine, 3)->epoch, 0);
}

/* No node has seen the full sync. A server that was emptied by FLUSHALL keeps its position. */
static void server_emptied_by_failed_sync_holds_no_epoch(void **unused)
{
    start_as_replica();
    snapshot.link = MEMBER_LINK_DOWN;
    snapshot.empty = true;
    inject_snapshot(1300);
    assert_int_equal(machine.own.epoch, 1);
    snapshot.replid = (struct redis_replid){};
    snapshot.offset = 0;
    inject_snapshot(1600);
    assert_int_equal(machine.own.epoch, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(possible_unknown_promotion_blocks_election_with_voter),
        cmocka_unit_test(node_returning_without_daemon_does_not_block),
        cmocka_unit_test(seal_from_before_end_of_epoch_is_ignored),
        cmocka_unit_test(disk_of_crashed_server_is_waited_for),
        cmocka_unit_test(replica_stays_connected_until_primary_is_adopted),
        cmocka_unit_test(negative_score_is_kept_until_verdict),
        cmocka_unit_test(replica_keeps_score_during_brief_silence_of_primary),
        cmocka_unit_test(old_primary_score_drops_after_role_has_moved),
        cmocka_unit_test(verdict_is_kept_while_a_server_returns),
        cmocka_unit_test(cleanly_stopped_server_is_not_waited_for),
        cmocka_unit_test(server_stopped_while_loading_keeps_its_epoch),
        cmocka_unit_test(server_emptied_by_failed_sync_holds_no_epoch),
        cmocka_unit_test(crashed_primary_keeps_score_until_ranking),
        cmocka_unit_test(only_winner_score_changes_during_transition),
        cmocka_unit_test(crashed_primary_loses_score_after_timeout),
        cmocka_unit_test(new_ring_keeps_score_until_quorum_is_known),
        cmocka_unit_test(replica_without_daemon_is_waited_for),
        cmocka_unit_test(unreported_primary_is_waited_for_until_written_off),
        cmocka_unit_test(new_daemon_delays_its_first_score),
        cmocka_unit_test(stored_position_counts_in_any_event_order),
        cmocka_unit_test(pings_are_not_stored_while_all_servers_replicate),
        cmocka_unit_test(data_missing_from_files_is_detected),
        cmocka_unit_test(manual_primary_has_no_epoch),
        cmocka_unit_test(reports_during_epoch_file_read_are_kept),
        cmocka_unit_test(new_daemon_knows_last_primary),
        cmocka_unit_test(hung_server_is_current_after_catching_up),
        cmocka_unit_test(equal_replica_becomes_promotable_if_winner_is_not_promoted),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
