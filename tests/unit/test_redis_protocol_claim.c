// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * A change of primary, on one machine by hand: claims and who notes what comes of them, what was
 * heard before one's own file, what a demotion waits for.
 */
#include "protocol_machine.h"

#include <errno.h>

/* The promote's order. */
static void claim_here(uint64_t now)
{
    struct protocol_event event = {.kind = PROTOCOL_EVENT_REQUEST};

    event.request = PROTOCOL_REQUEST_PROMOTE;
    event.deadline_ms = now + 5000;
    write_file(now);
    write_file(now); /* the one that has the end of the epoch, if another was under way */
    give(now, event);
    echo(now + 1);
}

/* The pause, seen to stand. */
static void pause_for_the_claim(uint64_t now)
{
    confirm_pause(now);
    give_snapshot(now + 1);
    echo(now + 2);
}

/* The promote's order until the server is told to take the role, and has taken it. */
static void have_the_role(uint64_t now)
{
    claim_here(now);
    pause_for_the_claim(now + 3);
    snapshot.role = MEMBER_ROLE_PRIMARY;
    snapshot.replicas = 1;
    snapshot.replid = (struct redis_replid){{8}};
    give_snapshot(now + 10);
    echo(now + 11);
}

static void take_the_role(uint64_t now)
{
    have_the_role(now);
    write_file(now + 12);
    echo(now + 13);
}

static void be_the_next(void)
{
    follow();
    lose_the_primary();
    seal_node_3(1023);
    seen = 0;
}

/* A server that takes the role open for writes has taken some before it can be told to wait. */
static void writes_are_paused_before_the_role_is_taken(void **unused)
{
    be_the_next();
    claim_here(1030);
    give_snapshot(1034);
    echo(1035);
    assert_false(was_seen(PROTOCOL_EFFECT_PROMOTE));
    pause_for_the_claim(1036);
    assert_true(was_seen(PROTOCOL_EFFECT_PROMOTE));
}

/* Two claim at once: one that leads early, and one whom Pacemaker has asked. Numbers decide
 * nothing. */
static void the_first_claim_on_the_group_counts(void **unused)
{
    for (int first = 0; first < 2; first++) {
        struct protocol_event event = {.kind = PROTOCOL_EVENT_REQUEST};

        be_the_next();
        event.request = PROTOCOL_REQUEST_PROMOTE;
        event.deadline_ms = 6000;
        write_file(1030);
        write_file(1030);
        give(1030, event);
        peer[3].claim = machine.claim.epoch + 1;
        if (!first)
            give_told(1031, 3, &peer[3]);
        echo(1032);
        if (first)
            give_told(1033, 3, &peer[3]);
        pause_for_the_claim(1034);
        assert_int_equal(was_seen(PROTOCOL_EFFECT_PROMOTE), first);
        assert_false(was_seen(PROTOCOL_EFFECT_REPLY));
    }
}

/* With a quorum device they may have gone on in a ring of the same number. */
static void the_operators_word_outdoes_whatever_the_absent_did(void **unused)
{
    const enum redis_message_kind words[] = {REDIS_MESSAGE_FORCE, REDIS_MESSAGE_GIVE_UP};
    struct protocol_event event = {.kind = PROTOCOL_EVENT_MESSAGE, .node = 3};

    for (size_t i = 0; i < 2; i++) {
        be_the_next();
        day_s = 1000000;
        uint64_t missed = newest_epoch() + (1ULL << (PROTOCOL_PROMOTIONS_BITS + 10));
        give_members(1024, PROTOCOL_EVENT_GROUP, 1, 1); /* the watches of the others end */
        event.message.kind = words[i];
        event.message.node = i ? 2 : SELF;
        give(1025, event);
        give_members(1026, PROTOCOL_EVENT_GROUP, 1, 3);
        give_told(1027, 2, &peer[2]);
        seal_node_3(1027);
        claim_here(1030);
        assert_true(machine.claim.epoch > missed);
    }
}

/* What one node says once must not last: the numbers go on above it, or nobody heard it. */
static void no_number_leaves_none_to_lead(void **unused)
{
    const uint64_t numbers[] = {1ULL << (32 + PROTOCOL_PROMOTIONS_BITS), 1ULL << 63, UINT64_MAX};

    for (size_t i = 0; i < sizeof(numbers) / sizeof(numbers[0]); i++) {
        be_the_next();
        struct redis_state_message told = peer[3];
        told.ended = numbers[i];
        told.holder_count = 1;
        told.holders[0] = (struct redis_holder){.node = 2, .epoch = numbers[i]};
        give_told(1024, 3, &told);
        give_told(1025, 3, &peer[3]);
        take_the_role(1030);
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

/* The pause is refused: an ACL forbids it. */
static void a_server_that_is_barred_is_passed_over_at_once(void **unused)
{
    be_the_next();
    claim_here(1030);
    assert_false(was_seen(PROTOCOL_EFFECT_REPLY));
    snapshot.rejects_commands = true;
    snapshot.eligible = false;
    give_snapshot(1031);
    echo(1032);
    give_snapshot(1033);
    assert_false(was_seen(PROTOCOL_EFFECT_PROMOTE));
    assert_true(was_seen(PROTOCOL_EFFECT_REPLY));
}

static void a_primary_that_is_barred_refuses_its_demotion_at_once(void **unused)
{
    struct protocol_event event = {.kind = PROTOCOL_EVENT_REQUEST};

    lead();
    event.request = PROTOCOL_REQUEST_DEMOTE;
    event.deadline_ms = 31000;
    seen = 0;
    give(1010, event);
    assert_false(was_seen(PROTOCOL_EFFECT_REPLY));
    snapshot.rejects_commands = true;
    give_snapshot(1011);
    assert_int_equal(find_result(), -EPERM);
}

/* The answer waits in its socket. A server that is sound must not pay for that with its data. */
static void a_watch_that_stood_still_kills_no_server_that_has_taken_the_role(void **unused)
{
    be_the_next();
    claim_here(1030);
    pause_for_the_claim(1034);
    assert_true(was_seen(PROTOCOL_EFFECT_PROMOTE));
    wake(3000);
    assert_false(was_seen(PROTOCOL_EFFECT_KILL));
    wake(4000);
    assert_true(was_seen(PROTOCOL_EFFECT_KILL));
    seen = 0; /* the signal may have failed */
    wake(5000);
    assert_true(was_seen(PROTOCOL_EFFECT_KILL));
    give(5001, (struct protocol_event){.kind = PROTOCOL_EVENT_SERVER_GONE});
    seen = 0;
    wake(7000);
    assert_false(was_seen(PROTOCOL_EFFECT_KILL));
}

/* Else nodes that come back after an outage without us might not know that there were writes. */
static void a_promotion_is_noted_by_a_node_of_each_quorum_before_the_first_write(void **unused)
{
    be_the_next();
    take_the_role(1030);
    give_tick(1044, 1043);
    assert_false(protocol_accepts_writes(&machine));
    peer[3].newest = machine.outgoing.newest;
    give_told(1045, 3, &peer[3]);
    assert_true(protocol_accepts_writes(&machine));
}

/* The others hear of it at once, and write it down meanwhile. */
static void a_promotion_is_in_the_own_file_before_the_first_write(void **unused)
{
    be_the_next();
    have_the_role(1030);
    assert_int_equal(machine.outgoing.newest.primary, 1);
    for (uint32_t i = 2; i <= 3; i++) {
        peer[i].newest = machine.outgoing.newest;
        give_told(1042, i, &peer[i]);
    }
    give_tick(1400, 1399);
    assert_false(protocol_accepts_writes(&machine));
    write_file(1401);
    assert_true(protocol_accepts_writes(&machine));
}

/* What it wrote counts, although the record has changed since. */
static void a_slow_disk_is_asked_for_one_file_at_a_time(void **unused)
{
    start(SELF);
    write_file(1990);
    protocol_mark_record_dirty(&machine);
    wake(2000);
    uint64_t asked = writing.generation;
    assert_int_not_equal(asked, 0);
    for (uint64_t now = 2100; now < 6000; now += 100) {
        protocol_mark_record_dirty(&machine);
        wake(now);
        assert_int_equal(writing.generation, asked);
    }
    write_file(6000);
    assert_int_equal(machine.file.on_disk.generation, asked);
    assert_true(writing.generation > asked);
}

/* Without one the server refuses writes. In the pause they wait. */
static void writes_wait_for_a_replica_but_not_for_long(void **unused)
{
    be_the_next();
    take_the_role(1030);
    snapshot.replicas = 0;
    give_snapshot(1044);
    give_tick(1045, 1044);
    peer[3].newest = machine.outgoing.newest;
    give_told(1046, 3, &peer[3]);
    assert_int_equal(min_replicas, 0);
    assert_false(protocol_accepts_writes(&machine));
    give_tick(1345, 1344);
    assert_true(protocol_accepts_writes(&machine));
    assert_int_equal(min_replicas, 1);
}

/* Until its timeline is told the new primary tells of itself as a replica. */
static void take_over_from_node_2(bool is_out_of_reach)
{
    follow();
    history.is_out_of_reach = is_out_of_reach;
    peer[2].display.status = PROTOCOL_STATUS_PRIMARY;
    give_told(1015, 2, &peer[2]);
    lose_the_primary(); /* at 1020 */
    seal_node_3(1023);
    take_the_role(1030);
    give_tick(1044, 1043);
    for (uint32_t i = 2; i <= 3; i++) {
        peer[i].newest = machine.outgoing.newest;
        give_told(1219, i, &peer[i]);
    }
    echo(1220);
}

static void writes_were_off_from_the_last_writer_to_the_next(void **unused)
{
    take_over_from_node_2(false);
    assert_int_equal(machine.record.timelines[1].downtime_ms, 200);
}

static void writes_were_off_until_the_address_of_clients_came(void **unused)
{
    take_over_from_node_2(true);
    assert_int_equal(machine.record.timelines[1].downtime_ms, 0);
    history.is_out_of_reach = false;
    wake(1620);
    assert_int_equal(machine.record.timelines[1].downtime_ms, 600);
}

static void taking_the_role_is_not_its_end(void **unused)
{
    be_the_next();
    take_the_role(1030);
    assert_true(newest_epoch() > 1);
    assert_true(machine.record.ended < newest_epoch());
}

/* Where the next epoch begins that our server takes with data of that id. */
static uint64_t begin_after(uint8_t replid, bool from_aof)
{
    be_the_next();
    snapshot.from_aof = from_aof;
    snapshot.replid2 = (struct redis_replid){{replid}};
    snapshot.replid2_offset = snapshot.offset;
    take_the_role(1030);
    return protocol_newest_timeline(&machine)->begin;
}

/* A primary by hand may have had a write since it was started from AOF. That offset says nothing:
 * once it is demoted, its data must not count as those of an epoch before. */
static void an_epoch_begins_at_0_after_a_start_from_aof(void **unused)
{
    assert_int_equal(begin_after(7, false), 100);
    assert_int_equal(begin_after(9, false), 100);
    assert_int_equal(begin_after(7, true), 100); /* it was linked since */
    assert_int_equal(begin_after(9, true), 0);
}

/* The epoch of data at `offset`, which may belong to an epoch that began at `begin`. */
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
    give(1000, event);
    snapshot.role = MEMBER_ROLE_REPLICA;
    snapshot.replid = event.record.timelines[1].replid;
    snapshot.offset = offset;
    give_snapshot(1001);
    return machine.own.epoch;
}

/* Others may have gone on from the epoch before, and know nothing of this one. */
static void an_epoch_without_a_write_is_the_one_before(void **unused)
{
    assert_int_equal(epoch_of(100, 100), 1);
    assert_int_equal(epoch_of(100, 101), 2);
    assert_int_equal(epoch_of(0, 0), 2); /* after a start from AOF */
}

/* Somebody starts the last primary by hand, as one, with what its disk has. */
static void start_by_hand(uint64_t offset)
{
    lead();
    give(1010, (struct protocol_event){.kind = PROTOCOL_EVENT_SERVER_GONE});
    echo(1011);
    for (uint32_t i = 2; i <= 3; i++) {
        peer[i].final = true;
        peer[i].link = MEMBER_LINK_DOWN;
        peer[i].ended = 1;
        give_told(1012, i, &peer[i]);
    }
    snapshot.run = 2;
    snapshot.replid2 = snapshot.replid;
    snapshot.replid2_offset = snapshot.offset = offset;
    snapshot.replid = (struct redis_replid){{9}};
    give_tick(1020, 1020);
    give_snapshot(1020);
    echo(1021);
    confirm_pause(1022);
    give_snapshot(1023);
    echo(1024);
}

static void a_server_that_was_started_by_hand_goes_on_with_all_data(void **unused)
{
    start_by_hand(100);
    assert_int_equal(machine.own.epoch, 1);
    assert_false(machine.server.live); /* it has what its disk had */
    assert_true(protocol_is_claiming(&machine));
    assert_false(protocol_accepts_writes(&machine));
}

static void a_server_that_was_started_by_hand_with_older_data_does_not(void **unused)
{
    start_by_hand(99);
    assert_int_equal(machine.own.epoch, 1);
    assert_int_equal(machine.own.offset, 99);
    assert_true(protocol_is_idle(&machine));
    assert_true(machine.paused.value);
}

/* Its replication id belongs to no promotion, and no other server may have as much. */
static void a_server_that_was_started_by_hand_keeps_its_place_when_it_is_demoted(void **unused)
{
    start_by_hand(100);
    snapshot.role = MEMBER_ROLE_REPLICA;
    give_snapshot(1030);
    assert_int_equal(machine.own.epoch, 1);
    assert_int_equal(machine.own.offset, 100);
}

static void begin_epoch_in_place(void)
{
    for (uint64_t now = 1030; now < 1500; now += 10) {
        give_tick(now, now);
        write_file(now);
        give_snapshot(now);
        echo(now);
    }
    assert_true(newest_epoch() > 1);
    assert_true(protocol_is_idle(&machine));
}

/* What it took before it was paused is in no other server. */
static void the_epoch_of_a_server_that_was_started_by_hand_begins_with_its_writes(void **unused)
{
    start_by_hand(100);
    snapshot.offset = 105;
    begin_epoch_in_place();
    assert_int_equal(protocol_newest_timeline(&machine)->begin, 100);
    assert_true(protocol_accepts_writes(&machine));
}

/* As any other of priority 0. */
static void a_server_that_was_started_by_hand_only_hands_on_with_priority_0(void **unused)
{
    start_by_hand(100);
    snapshot.priority = 0;
    begin_epoch_in_place();
    assert_false(protocol_accepts_writes(&machine));
}

/* A score outlives the server that is stopped meanwhile, and Pacemaker promotes the next one. */
static void a_server_of_priority_0_takes_no_writes_though_pacemaker_promotes_it(void **unused)
{
    follow();
    snapshot.priority = 0;
    lose_the_primary();
    give(1022, (struct protocol_event){.kind = PROTOCOL_EVENT_REQUEST,
                                       .request = PROTOCOL_REQUEST_PROMOTE,
                                       .deadline_ms = 6000});
    seal_node_3(1023);
    take_the_role(1030);
    for (uint32_t i = 2; i <= 3; i++) {
        peer[i].newest = *protocol_newest_timeline(&machine);
        give_told(1050, i, &peer[i]);
    }
    echo(1051);
    assert_true(was_seen(PROTOCOL_EFFECT_REPLY));
    assert_true(protocol_is_primary(&machine) && protocol_is_idle(&machine));
    assert_false(protocol_accepts_writes(&machine));
    assert_int_equal(score, RANK_SCORE_NEVER);
}

/* Node 3 has found our epoch to be over, and may have detached from us: we need a new one. */
static void a_primary_that_others_gave_up_begins_a_new_epoch(void **unused)
{
    lead();
    peer[3].claim = 3;
    give_told(1050, 3, &peer[3]);
    assert_false(protocol_accepts_writes(&machine));
    for (uint32_t i = 2; i <= 3; i++) {
        peer[i].claim = 0;
        peer[i].final = true;
        peer[i].link = MEMBER_LINK_DOWN;
        peer[i].ended = 1;
        give_told(1051, i, &peer[i]);
    }
    give_tick(1052, 1051);
    pause_for_the_claim(1053);
    write_file(1056);
    write_file(1056);
    echo(1057);
    give_snapshot(1058);
    write_file(1059);
    echo(1060);
    assert_true(newest_epoch() > 3);
    assert_true(protocol_is_primary(&machine));
}

/* The file is read while the others tell already: what they know is not forgotten for it. */
static void what_was_heard_before_the_file_counts(void **unused)
{
    lead();
    struct protocol_event record = restart_watch();
    give_ring(1000, 1, 3, true);
    peer[2].newest = (struct redis_timeline){.epoch = 2, .replid = {{8}}, .primary = 2};
    give_told(1001, 2, &peer[2]);
    give_told(1002, 3, &peer[3]);
    give_snapshot(1003);
    give(1004, record);
    give_tick(1005, 1004);
    echo(1006);
    give_tick(1007, 1006);
    assert_int_equal(newest_epoch(), 2);
    assert_true(protocol_is_deposed(&machine));
    assert_false(protocol_accepts_writes(&machine));
}

static void a_demotion_waits_for_a_replica_that_is_being_copied_to(void **unused)
{
    struct protocol_event event = {.kind = PROTOCOL_EVENT_REQUEST};

    lead();
    peer[2].link = MEMBER_LINK_SYNCING;
    give_told(1010, 2, &peer[2]);
    peer[3].server = MEMBER_SERVER_GONE;
    give_told(1011, 3, &peer[3]);
    event.request = PROTOCOL_REQUEST_DEMOTE;
    event.deadline_ms = 60000;
    give(1020, event);
    confirm_pause(1021);
    give_snapshot(1022);
    seen = 0;
    wake(9000);
    assert_false(was_seen(PROTOCOL_EFFECT_SEAL));
    peer[2].link = MEMBER_LINK_DOWN;
    give_told(9001, 2, &peer[2]);
    assert_true(was_seen(PROTOCOL_EFFECT_SEAL));
}

/* Others went on without it: nobody will ever hold what it has, so nothing is to be waited for. */
static void a_deposed_primary_is_demoted_at_once(void **unused)
{
    struct protocol_event event = {.kind = PROTOCOL_EVENT_REQUEST};

    lead();
    peer[2].newest = (struct redis_timeline){.epoch = 2, .replid = {{8}}, .primary = 2};
    peer[2].epoch = 2;
    peer[2].role = MEMBER_ROLE_PRIMARY;
    give_told(1050, 2, &peer[2]);
    peer[3].epoch = 2;
    give_told(1051, 3, &peer[3]);
    confirm_pause(1052);
    give_snapshot(1053);
    seen = 0;
    event.request = PROTOCOL_REQUEST_DEMOTE;
    event.deadline_ms = 60000;
    give(1060, event);
    assert_true(was_seen(PROTOCOL_EFFECT_SEAL));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(writes_are_paused_before_the_role_is_taken),
        cmocka_unit_test(the_first_claim_on_the_group_counts),
        cmocka_unit_test(the_operators_word_outdoes_whatever_the_absent_did),
        cmocka_unit_test(no_number_leaves_none_to_lead),
        cmocka_unit_test(a_server_that_is_barred_is_passed_over_at_once),
        cmocka_unit_test(a_primary_that_is_barred_refuses_its_demotion_at_once),
        cmocka_unit_test(a_watch_that_stood_still_kills_no_server_that_has_taken_the_role),
        cmocka_unit_test(a_promotion_is_noted_by_a_node_of_each_quorum_before_the_first_write),
        cmocka_unit_test(a_promotion_is_in_the_own_file_before_the_first_write),
        cmocka_unit_test(a_slow_disk_is_asked_for_one_file_at_a_time),
        cmocka_unit_test(writes_wait_for_a_replica_but_not_for_long),
        cmocka_unit_test(writes_were_off_from_the_last_writer_to_the_next),
        cmocka_unit_test(writes_were_off_until_the_address_of_clients_came),
        cmocka_unit_test(taking_the_role_is_not_its_end),
        cmocka_unit_test(an_epoch_begins_at_0_after_a_start_from_aof),
        cmocka_unit_test(an_epoch_without_a_write_is_the_one_before),
        cmocka_unit_test(a_server_that_was_started_by_hand_goes_on_with_all_data),
        cmocka_unit_test(a_server_that_was_started_by_hand_with_older_data_does_not),
        cmocka_unit_test(a_server_that_was_started_by_hand_keeps_its_place_when_it_is_demoted),
        cmocka_unit_test(the_epoch_of_a_server_that_was_started_by_hand_begins_with_its_writes),
        cmocka_unit_test(a_server_that_was_started_by_hand_only_hands_on_with_priority_0),
        cmocka_unit_test(a_server_of_priority_0_takes_no_writes_though_pacemaker_promotes_it),
        cmocka_unit_test(a_primary_that_others_gave_up_begins_a_new_epoch),
        cmocka_unit_test(what_was_heard_before_the_file_counts),
        cmocka_unit_test(a_demotion_waits_for_a_replica_that_is_being_copied_to),
        cmocka_unit_test(a_deposed_primary_is_demoted_at_once),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
