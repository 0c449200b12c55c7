// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Who comes next, on one machine by hand: seals from before the end of an epoch, whom a verdict
 * waits for, scores that stand until it is there.
 */
#include "protocol_machine.h"

#define UNWATCHED_MS 30000 /* as in core/election.c */

/* Node 2 led and hangs. Node 3 was sealed before it knew that, so it may have followed since. */
static void a_seal_from_before_the_end_does_not_count(void **unused)
{
    follow();
    lose_the_primary();
    seal_node_3(1023);
    peer[3].ended = 0;
    give_told(1024, 3, &peer[3]);
    assert_int_equal(machine.election.rank.verdict, RANK_WAIT);
    peer[3].ended = 1;
    give_told(1025, 3, &peer[3]);
    assert_int_equal(machine.election.rank.verdict, RANK_DECIDED);
}

/* Node 2 led epoch 5 while we were cut off, and crashed when we came back. Its watch knows that. */
static void what_a_crashed_server_has_on_its_disk_is_waited_for(void **unused)
{
    follow();
    lose_the_primary();
    peer[2].server = MEMBER_SERVER_GONE;
    peer[2].newest =
        (struct redis_timeline){.epoch = 5, .replid = {{9}}, .begin = 50, .primary = 2};
    peer[2].ended = 5;
    peer[2].holder_count = 1;
    peer[2].holders[0] = (struct redis_holder){.node = 2, .epoch = 5};
    give_told(1023, 2, &peer[2]);
    seal_node_3(1024);
    peer[3].ended = 5;
    give_told(1025, 3, &peer[3]);
    echo(1026);
    assert_int_equal(machine.election.rank.verdict, RANK_BLOCKED);
    assert_int_equal(machine.election.rank.about, 2);
}

/* Node 2 was in use before there was a cluster, and its watch is launched last. */
static void a_replica_stays_linked_until_its_primary_is_adopted(void **unused)
{
    for (int linked = 0; linked < 2; linked++) {
        follow();
        restart_watch();
        seen = 0;
        snapshot.link = linked ? MEMBER_LINK_UP : MEMBER_LINK_DOWN;
        peer[2].epoch = 0;
        memset(&peer[2].newest, 0, sizeof(peer[2].newest));
        give(1100, (struct protocol_event){.kind = PROTOCOL_EVENT_RECORD});
        give_ring(1101, 2, 3, true);
        give_snapshot(1102);
        echo(1103);
        assert_true(machine.election.in_progress);
        assert_int_equal(was_seen(PROTOCOL_EFFECT_SEAL), !linked);
        peer[2].ring = machine.ring.number;
        give_told(1104, 2, &peer[2]);
        assert_true(was_seen(PROTOCOL_EFFECT_SEAL));
    }
}

static void a_score_that_promotes_nobody_stands_until_the_verdict(void **unused)
{
    follow();
    assert_int_equal(score, RANK_SCORE_EQUAL);
    seen = 0;
    lose_the_primary();
    assert_true(was_seen(PROTOCOL_EFFECT_SEAL));
    assert_false(was_seen(PROTOCOL_EFFECT_SCORE));
    seal_node_3(1023);
    assert_int_equal(score, RANK_SCORE_CHOSEN);
}

/* Pacemaker would reckon twice for it. */
static void a_replica_keeps_its_score_while_its_primary_is_unheard_for_a_moment(void **unused)
{
    follow();
    seen = 0;
    give_members(1100, PROTOCOL_EVENT_GROUP, 1, 1);
    assert_false(was_seen(PROTOCOL_EFFECT_SCORE));
    assert_true(effects.wake_ms <= 1100 + PROTOCOL_WAIT_MS);
    wake(1100 + PROTOCOL_WAIT_MS);
    assert_int_equal(score, RANK_SCORE_NEVER);
}

static void the_former_primarys_score_falls_after_the_role_has_moved(void **unused)
{
    struct protocol_event event = {.kind = PROTOCOL_EVENT_MESSAGE, .node = 3};

    lead();
    event.message = (struct redis_message){.kind = REDIS_MESSAGE_MOVE, .node = 2};
    give(1010, event);
    assert_int_equal(score, RANK_SCORE_SECOND);
    snapshot.role = MEMBER_ROLE_REPLICA;
    snapshot.link = MEMBER_LINK_DOWN;
    give_snapshot(1030);
    echo(1031);
    peer[2].role = MEMBER_ROLE_PRIMARY;
    peer[2].writable = peer[2].early = true;
    peer[2].epoch = 2;
    peer[2].newest = (struct redis_timeline){.epoch = 2, .replid = {{8}}, .primary = 2};
    give_told(1100, 2, &peer[2]);
    assert_int_equal(score, RANK_SCORE_SECOND);
    wake(1100 + PROTOCOL_BARRED_MS);
    assert_int_equal(score, RANK_SCORE_NEVER); /* it is not linked yet */
}

static void a_verdict_stands_while_a_server_comes_back(void **unused)
{
    follow();
    lose_the_primary();
    seal_node_3(1023);
    seen = 0;
    peer[2].server = MEMBER_SERVER_RESPONDING;
    peer[2].role = MEMBER_ROLE_REPLICA;
    give_told(1030, 2, &peer[2]);
    assert_int_equal(machine.election.rank.verdict, RANK_WAIT);
    assert_false(was_seen(PROTOCOL_EFFECT_SCORE));
    /* It turns out to be ahead: then the score goes. */
    peer[2].final = true;
    peer[2].ended = 1;
    peer[2].offset = 200;
    give_told(1031, 2, &peer[2]);
    assert_int_equal(score, RANK_SCORE_NEVER);
}

static void a_crashed_primary_keeps_its_score_until_the_others_are_ranked(void **unused)
{
    lead();
    seen = 0;
    give(1010, (struct protocol_event){.kind = PROTOCOL_EVENT_SERVER_GONE});
    echo(1011);
    assert_true(machine.election.in_progress);
    assert_false(was_seen(PROTOCOL_EFFECT_SCORE));
    for (uint32_t i = 2; i <= 3; i++) {
        peer[i].final = true;
        peer[i].link = MEMBER_LINK_DOWN;
        peer[i].ended = 1;
        give_told(1012, i, &peer[i]);
    }
    assert_int_equal(score, RANK_SCORE_NEVER);
}

/* Each other change of a score would end Pacemaker's plan between the demotion and the promotion.
 */
static void only_the_chosen_score_changes_between_a_demotion_and_its_promotion(void **unused)
{
    for (int ahead = 0; ahead < 2; ahead++) {
        follow();
        seen = 0;
        peer[2].offset = ahead ? 200 : 100;
        demote_the_primary();
        assert_int_equal(machine.election.rank.verdict, RANK_DECIDED);
        assert_int_equal(was_seen(PROTOCOL_EFFECT_SCORE), !ahead);
        assert_int_equal(score, ahead ? RANK_SCORE_EQUAL : RANK_SCORE_CHOSEN);
    }
}

static void a_crashed_primary_does_not_keep_its_score_for_long(void **unused)
{
    lead();
    give(1010, (struct protocol_event){.kind = PROTOCOL_EVENT_SERVER_GONE});
    echo(1011);
    assert_true(effects.wake_ms <= 1011 + PROTOCOL_WAIT_MS);
    wake(1011 + PROTOCOL_WAIT_MS);
    assert_int_equal(score, RANK_SCORE_NEVER);
}

static void a_new_ring_takes_no_score_before_its_quorum_is_known(void **unused)
{
    struct protocol_event event = {.kind = PROTOCOL_EVENT_QUORUM, .ring = 2, .yes = true};

    lead();
    seen = 0;
    give_members(1050, PROTOCOL_EVENT_RING, 2, 3);
    give(1055, event);
    give_members(1056, PROTOCOL_EVENT_GROUP, 2, 3);
    for (uint32_t i = 2; i <= 3; i++) {
        peer[i].ring = 2;
        give_told(1057, i, &peer[i]);
    }
    echo(1058);
    give_tick(1059, 1058);
    assert_false(was_seen(PROTOCOL_EFFECT_SCORE));
    give_members(1060, PROTOCOL_EVENT_RING, 3, 1);
    wake(1060 + PROTOCOL_WAIT_MS);
    assert_int_equal(score, RANK_SCORE_NEVER);
}

/* Node 3's watch was killed: its server confirms writes all the same, so it is waited for. So is
 * one that was last known to be empty: it may have been copied to since. */
static void a_replica_without_its_watch_is_waited_for(void **unused)
{
    for (int empty = 0; empty < 2; empty++) {
        follow();
        if (empty) {
            peer[3].epoch = peer[3].offset = 0;
            peer[3].link = MEMBER_LINK_DOWN;
            give_told(1014, 3, &peer[3]);
            peer[3].link = MEMBER_LINK_SYNCING;
            give_told(1014, 3, &peer[3]);
        }
        give_members(1015, PROTOCOL_EVENT_GROUP, 1, 2);
        give_told(1016, 2, &peer[2]);
        echo(1017);
        lose_the_primary();
        give_tick(3000, 2999);
        echo(3001);
        assert_true(machine.election.in_progress);
        assert_int_equal(machine.election.rank.verdict, RANK_WAIT);
        give_tick(1023 + UNWATCHED_MS, 1022 + UNWATCHED_MS);
        echo(1024 + UNWATCHED_MS);
        assert_int_equal(machine.election.rank.verdict, RANK_DECIDED);
    }
}

/* The last primary's node is on, and Redis does not start there: only the operator can know. */
static void a_primary_that_was_never_heard_is_waited_for_until_given_up(void **unused)
{
    struct protocol_event event = {.kind = PROTOCOL_EVENT_MESSAGE, .node = 3};

    follow();
    give(2000, restart_watch());
    give_ring(2001, 2, 3, true);
    give_members(2002, PROTOCOL_EVENT_GROUP, 2, 1);
    snapshot.link = MEMBER_LINK_DOWN;
    snapshot.upstream = 0;
    give_snapshot(2003);
    echo(2004);
    wake(2004 + UNWATCHED_MS);
    assert_false(machine.election.in_progress);
    event.message = (struct redis_message){.kind = REDIS_MESSAGE_GIVE_UP, .node = 2};
    give(2005 + UNWATCHED_MS, event);
    assert_true(machine.election.in_progress);
}

/* A watch that was started again beside a sound primary takes no score away before it knows. */
static void a_new_watch_says_no_score_before_it_knows(void **unused)
{
    lead();
    struct protocol_event record = restart_watch();
    give(1000, record);
    give_snapshot(1001);
    give_ring(1002, 1, 3, true);
    echo(1003);
    give_told(1004, 2, &peer[2]);
    assert_false(was_seen(PROTOCOL_EFFECT_SCORE));
    wake(1000 + PROTOCOL_UNKNOWN_MS);
    assert_true(was_seen(PROTOCOL_EFFECT_SCORE));
}

/* With AOF; the file is read after the first look, or before, and the first look may find it
 * loading. */
static void a_stored_position_counts_whatever_comes_first(void **unused)
{
    for (int file_first = 0; file_first < 2; file_first++) {
        follow();
        struct protocol_event event = restart_watch();
        event.record.stored.epoch = 1;
        event.record.stored.offset = 90;
        event.record.stored.exact = true;
        if (file_first)
            give(2000, event);
        snapshot.link = MEMBER_LINK_DOWN;
        snapshot.upstream = 0;
        snapshot.from_aof = snapshot.loading = snapshot.empty = true;
        snapshot.files = PROTOCOL_FILES_CLEAN;
        snapshot.replid = (struct redis_replid){{99}};
        snapshot.offset = 1;
        give_snapshot(2001);
        snapshot.loading = snapshot.empty = false;
        give_snapshot(2002);
        if (!file_first)
            give(2003, event);
        assert_int_equal(machine.own.epoch, 1);
        assert_int_equal(machine.own.offset, 90);
        assert_true(machine.own.exact);
    }
}

/* A server that was started anew says what its file had when that was saved. */
static void what_a_file_was_known_to_hold_is_missed(void **unused)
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
        follow();
        snapshot.saved_s = 5;
        give_snapshot(1100);
        snapshot.offset = 120;
        snapshot.saved_s = 6; /* it had 100 when that save began */
        give_snapshot(1200);
        assert_int_equal(machine.record.stored.offset, 100);
        snapshot.run = 2;
        snapshot.link = MEMBER_LINK_DOWN;
        snapshot.upstream = 0;
        snapshot.offset = found[i].offset;
        snapshot.files = found[i].files;
        snapshot.aof = snapshot.from_aof = found[i].aof;
        snapshot.empty = true; /* the number of keys says nothing */
        if (!found[i].offset || found[i].aof)
            snapshot.replid = (struct redis_replid){{99}};
        give_snapshot(1300);
        assert_int_equal(machine.outgoing.files_missing, found[i].lacks);
        if (found[i].lacks)
            assert_int_equal(machine.outgoing.offset, 100);
    }
}

/* Whatever its disk was known to hold: with the epoch of that it would take writes beside n2. */
static void a_primary_of_somebody_elses_has_no_epoch(void **unused)
{
    for (int aof = 0; aof < 2; aof++) {
        follow();
        snapshot.saved_s = 5;
        give_snapshot(1100);
        snapshot.offset = 120;
        snapshot.saved_s = 6;
        give_snapshot(1200);
        snapshot.run = 2;
        snapshot.role = MEMBER_ROLE_PRIMARY;
        snapshot.link = MEMBER_LINK_UNKNOWN;
        snapshot.upstream = 0;
        snapshot.replid = (struct redis_replid){{99}};
        snapshot.offset = 1;
        snapshot.aof = snapshot.from_aof = aof;
        give_snapshot(1300);
        assert_int_equal(machine.own.epoch, 0);
        assert_false(protocol_accepts_writes(&machine));
    }
}

static void what_is_told_while_the_file_is_read_counts(void **unused)
{
    struct protocol_event record;

    follow();
    record = restart_watch();
    give_ring(2000, 1, 3, true);
    peer[3].ended = 1;
    give_told(2001, 3, &peer[3]);
    give(2002, record);
    assert_int_equal(machine.record.ended, 1);
}

static void give_nodes(uint64_t now, enum protocol_event_kind kind, uint32_t first, uint32_t second)
{
    struct protocol_event event = {.kind = kind};

    event.members = (struct protocol_members){.ring = 2, .quorum = 2, .id = {first, second}};
    event.members.count = second ? 2 : 1;
    give(now, event);
}

/* By our file node 2 led last. It wrote on while this server was down, or it may have. */
static void a_new_watch_knows_who_led_last(void **unused)
{
    struct protocol_event record;

    follow();
    record = restart_watch();
    record.record.holder_count = 1;
    record.record.holders[0] = (struct redis_holder){.node = 2, .epoch = 1};
    give(2000, record);
    snapshot.link = MEMBER_LINK_DOWN;
    snapshot.upstream = 0;
    give_snapshot(2001);
    give_nodes(2002, PROTOCOL_EVENT_RING, 1, 3);
    give_nodes(2002, PROTOCOL_EVENT_GROUP, 1, 3);
    give(2003, (struct protocol_event){.kind = PROTOCOL_EVENT_QUORUM, .ring = 2, .yes = true});
    peer[3].ring = 2;
    peer[3].link = MEMBER_LINK_DOWN;
    seal_node_3(2004);
    echo(2005);
    give_snapshot(2006);
    echo(2007);
    give_tick(2008, 2007);
    assert_true(machine.election.in_progress);
    assert_int_equal(machine.election.rank.verdict, RANK_BLOCKED);
    assert_int_equal(machine.election.rank.about, 2);
}

static void a_server_that_hung_is_current_once_it_has_caught_up(void **unused)
{
    follow();
    peer[2].current = true;
    give_told(1100, 2, &peer[2]);
    assert_true(machine.ring.current);
    peer[2].offset = 500;
    give_told(3200, 2, &peer[2]);
    assert_false(machine.ring.current);
    give_snapshot(3201);
    assert_false(machine.ring.current);
    snapshot.offset = 500;
    give_snapshot(3202);
    assert_true(machine.ring.current);
}

/*
 * Node 3 only votes, and the primary's node is gone. Whether node 3 came along from the same ring
 * is what tells this node that the primary cannot have gone on with it.
 */
static void beside_a_voter_nobody_leads_while_a_promotion_may_be_unknown(void **unused)
{
    for (uint32_t along = 1; along <= 2; along++) {
        follow();
        struct protocol_event record = restart_watch();
        record.record.holder_count = 1;
        record.record.holders[0] = (struct redis_holder){.node = 2, .epoch = 1};
        give(1012, record);
        give_snapshot(1012);
        give_ring(1013, 1, 3, true);
        peer[2].current = true;
        give_told(1014, 2, &peer[2]);
        give_snapshot(1015);
        give_nodes(1016, PROTOCOL_EVENT_RING, 1, 3);
        give_nodes(1016, PROTOCOL_EVENT_GROUP, 1, 0);
        give(1016, (struct protocol_event){.kind = PROTOCOL_EVENT_QUORUM,
                                           .ring = 2,
                                           .yes = true,
                                           .along = along,
                                           .joined = 2 - along});
        snapshot.link = MEMBER_LINK_DOWN;
        snapshot.upstream = 0;
        echo(1017);
        give_snapshot(1018);
        echo(1019);
        give_tick(2020, 2019);
        echo(2021);
        assert_int_equal(machine.election.rank.verdict, along == 2 ? RANK_DECIDED : RANK_BLOCKED);
        if (machine.election.rank.verdict == RANK_BLOCKED)
            assert_int_equal(machine.election.rank.about, 2);
    }
}

/*
 * Two nodes had a quorum without the other two, whose watches can tell what they did meanwhile. Who
 * has none was switched off, and its start may wait for our promotion.
 */
static void whoever_comes_back_without_a_watch_holds_no_promotion_up(void **unused)
{
    struct protocol_event quorum = {
        .kind = PROTOCOL_EVENT_QUORUM, .ring = 3, .yes = true, .along = 2, .joined = 2};

    follow();
    config.node_count = 4;
    give(1012, restart_watch());
    give_snapshot(1012);
    give_ring(1013, 1, 2, true);
    peer[2].current = true;
    give_told(1014, 2, &peer[2]);
    give_snapshot(1015);
    assert_true(machine.outgoing.current);
    give_members(1100, PROTOCOL_EVENT_RING, 3, 4);
    give(1101, quorum);
    assert_true(machine.outgoing.current);
    give_members(1102, PROTOCOL_EVENT_GROUP, 3, 3);
    assert_false(machine.outgoing.current);
}

/* The chosen one may be barred by a rule of the operator's, which no watch knows of. */
static void another_with_the_same_data_may_lead_if_the_chosen_one_is_not_promoted(void **unused)
{
    follow();
    lose_the_primary();
    peer[3].priority = 10;
    seal_node_3(1023);
    peer[3].offset = 100;
    give_told(1024, 3, &peer[3]);
    write_file(1025);
    write_file(1026);
    echo(1027);
    assert_int_equal(score, RANK_SCORE_EQUAL);
    wake(4100);
    assert_int_equal(score, RANK_SCORE_SECOND);
}

/* As where its node goes to standby: Pacemaker has it demoted, then stopped, and promotes another
 * meanwhile. */
static void a_server_that_was_stopped_with_its_watch_is_not_waited_for(void **unused)
{
    struct protocol_event event = {.kind = PROTOCOL_EVENT_GROUP,
                                   .members = {.count = 2, .id = {1, 3}}};

    follow();
    demote_the_primary();
    assert_int_equal(machine.election.rank.verdict, RANK_DECIDED);
    peer[2].server = MEMBER_SERVER_STOPPED;
    give_told(1030, 2, &peer[2]);
    event.members.ring = machine.ring.number;
    event.members.quorum = 2;
    give(1031, event);
    assert_int_equal(machine.election.rank.verdict, RANK_DECIDED);
}

/* Redis shows no id while it loads, so it seems to have data of no epoch. */
static void what_a_server_had_that_was_stopped_as_it_loaded_is_not_forgotten(void **unused)
{
    follow();
    peer[3].server = MEMBER_SERVER_LOADING;
    peer[3].epoch = 0;
    give_told(1010, 3, &peer[3]);
    peer[3].server = MEMBER_SERVER_STOPPED;
    give_told(1020, 3, &peer[3]);
    assert_int_equal(protocol_find_holder(&machine, 3)->epoch, 1);
    peer[3].server = MEMBER_SERVER_RESPONDING;
    give_told(1030, 3, &peer[3]);
    assert_int_equal(protocol_find_holder(&machine, 3)->epoch, 0);
}

/* Nobody has seen it copy. A server that FLUSHALL has emptied keeps its position. */
static void what_a_failed_copy_has_emptied_holds_nothing(void **unused)
{
    follow();
    snapshot.link = MEMBER_LINK_DOWN;
    snapshot.empty = true;
    give_snapshot(1300);
    assert_int_equal(machine.own.epoch, 1);
    snapshot.replid = (struct redis_replid){0};
    snapshot.offset = 0;
    give_snapshot(1600);
    assert_int_equal(machine.own.epoch, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(beside_a_voter_nobody_leads_while_a_promotion_may_be_unknown),
        cmocka_unit_test(whoever_comes_back_without_a_watch_holds_no_promotion_up),
        cmocka_unit_test(a_seal_from_before_the_end_does_not_count),
        cmocka_unit_test(what_a_crashed_server_has_on_its_disk_is_waited_for),
        cmocka_unit_test(a_replica_stays_linked_until_its_primary_is_adopted),
        cmocka_unit_test(a_score_that_promotes_nobody_stands_until_the_verdict),
        cmocka_unit_test(a_replica_keeps_its_score_while_its_primary_is_unheard_for_a_moment),
        cmocka_unit_test(the_former_primarys_score_falls_after_the_role_has_moved),
        cmocka_unit_test(a_verdict_stands_while_a_server_comes_back),
        cmocka_unit_test(a_server_that_was_stopped_with_its_watch_is_not_waited_for),
        cmocka_unit_test(what_a_server_had_that_was_stopped_as_it_loaded_is_not_forgotten),
        cmocka_unit_test(what_a_failed_copy_has_emptied_holds_nothing),
        cmocka_unit_test(a_crashed_primary_keeps_its_score_until_the_others_are_ranked),
        cmocka_unit_test(only_the_chosen_score_changes_between_a_demotion_and_its_promotion),
        cmocka_unit_test(a_crashed_primary_does_not_keep_its_score_for_long),
        cmocka_unit_test(a_new_ring_takes_no_score_before_its_quorum_is_known),
        cmocka_unit_test(a_replica_without_its_watch_is_waited_for),
        cmocka_unit_test(a_primary_that_was_never_heard_is_waited_for_until_given_up),
        cmocka_unit_test(a_new_watch_says_no_score_before_it_knows),
        cmocka_unit_test(a_stored_position_counts_whatever_comes_first),
        cmocka_unit_test(what_a_file_was_known_to_hold_is_missed),
        cmocka_unit_test(a_primary_of_somebody_elses_has_no_epoch),
        cmocka_unit_test(what_is_told_while_the_file_is_read_counts),
        cmocka_unit_test(a_new_watch_knows_who_led_last),
        cmocka_unit_test(a_server_that_hung_is_current_once_it_has_caught_up),
        cmocka_unit_test(another_with_the_same_data_may_lead_if_the_chosen_one_is_not_promoted),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
