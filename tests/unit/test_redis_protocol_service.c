// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * What operators ask of the protocol: a switchover by scores alone, and how long clients could not
 * write.
 */
#include "protocol_machine.h"

#define GATHER_MS 200 /* as in policy/tell.c */

static void move_to(uint64_t now, uint32_t node)
{
    struct protocol_event event = {.kind = PROTOCOL_EVENT_MESSAGE, .node = 3};

    event.message.kind = REDIS_MESSAGE_MOVE;
    event.message.node = node;
    give(now, event);
}

/* Pacemaker demotes the primary for its score. Should it not, the score is as before. */
static void a_primary_that_is_to_hand_over_is_second(void **unused)
{
    lead();
    move_to(1010, 2);
    assert_int_equal(score, RANK_SCORE_SECOND);
    assert_true(protocol_accepts_writes(&machine)); /* until the demotion */
    for (uint64_t now = 1100; now < 1010 + PROTOCOL_MOVE_MS; now += 100)
        give_tick(now, now);
    assert_int_equal(score, RANK_SCORE_SECOND);
    give_tick(1010 + PROTOCOL_MOVE_MS, 1010 + PROTOCOL_MOVE_MS);
    assert_int_equal(score, RANK_SCORE_CHOSEN);
}

static void nobody_hands_over_to_a_replica_that_is_not_linked(void **unused)
{
    lead();
    peer[2].link = MEMBER_LINK_DOWN;
    give_told(1009, 2, &peer[2]);
    move_to(1010, 2);
    assert_int_equal(score, RANK_SCORE_CHOSEN);
}

static void the_replica_that_is_to_lead_is_chosen(void **unused)
{
    follow();
    assert_int_equal(score, RANK_SCORE_EQUAL);
    move_to(1020, SELF);
    assert_int_equal(score, RANK_SCORE_CHOSEN);
    assert_true(machine.outgoing.switchover_target);
    move_to(1021, 3);
    assert_int_equal(score, RANK_SCORE_EQUAL);
}

/* Its link ends a moment before the old primary tells that it leads no more. */
static void the_score_of_whom_the_role_is_moved_to_does_not_waver(void **unused)
{
    follow();
    move_to(1020, SELF);
    seen = 0;
    snapshot.link = MEMBER_LINK_DOWN;
    give_snapshot(1030);
    assert_false(was_seen(PROTOCOL_EFFECT_SCORE));
    demote_the_primary();
    assert_int_equal(score, RANK_SCORE_CHOSEN);
    assert_false(was_seen(PROTOCOL_EFFECT_SCORE));
}

/* Whoever it is moved to must have everything, though another replica has it sooner. */
static void the_role_waits_for_the_one_that_it_is_moved_to(void **unused)
{
    struct protocol_event event = {.kind = PROTOCOL_EVENT_REQUEST,
                                   .request = PROTOCOL_REQUEST_DEMOTE};

    lead();
    peer[2].offset = 90;
    give_told(1009, 2, &peer[2]);
    move_to(1010, 2);
    event.deadline_ms = 30000;
    give(1020, event);
    confirm_pause(1021);
    give_snapshot(1022);
    assert_int_equal(machine.role.is, PROTOCOL_HANDING_OVER);
    wake(1200);
    assert_int_equal(machine.role.is, PROTOCOL_HANDING_OVER);
    peer[2].offset = 100;
    give_told(1201, 2, &peer[2]);
    assert_int_equal(machine.role.is, PROTOCOL_DETACHING);
}

static void a_switchover_waits_for_a_script(void **unused)
{
    struct protocol_event event = {
        .kind = PROTOCOL_EVENT_REQUEST, .request = PROTOCOL_REQUEST_DEMOTE, .deadline_ms = 60000};

    lead();
    move_to(1010, 2);
    give(1020, event); /* the pause is not confirmed */
    for (uint64_t now = 1100; now < 1100 + 2 * PROTOCOL_MOVE_MS; now += 100) {
        give_tick(now, now);
        echo(now);
    }
    assert_int_equal(machine.role.is, PROTOCOL_PAUSING);
    assert_int_equal(machine.move.to, 2);
}

/* Corosync's ring costs every node time after each message. */
static void what_is_not_urgent_goes_with_the_next_message(void **unused)
{
    lead();
    snapshot.full = true;
    seen = 0;
    give_snapshot(1100);
    assert_true(was_seen(PROTOCOL_EFFECT_SEND_STATE));
    snapshot.memory_capacity = 4711;
    seen = 0;
    give_snapshot(1101);
    assert_false(was_seen(PROTOCOL_EFFECT_SEND_STATE));
    assert_true(effects.wake_ms <= 1100 + GATHER_MS);
    wake(1100 + GATHER_MS);
    assert_true(was_seen(PROTOCOL_EFFECT_SEND_STATE));
}

/* Else the server that they still reach would refuse all that they write. */
static void clients_of_a_former_primary_wait_for_the_next_one(void **unused)
{
    struct protocol_event event = {
        .kind = PROTOCOL_EVENT_REQUEST, .request = PROTOCOL_REQUEST_DEMOTE, .deadline_ms = 30000};

    lead();
    give(1020, event);
    confirm_pause(1021);
    give_snapshot(1022);
    snapshot.role = MEMBER_ROLE_REPLICA;
    snapshot.link = MEMBER_LINK_DOWN;
    seen = 0;
    give_snapshot(1030);
    echo(1031);
    assert_true(protocol_is_idle(&machine));
    assert_true(machine.handover.yields);
    assert_false(was_seen(PROTOCOL_EFFECT_RESUME));
    peer[2].role = MEMBER_ROLE_PRIMARY;
    peer[2].writable = true;
    peer[2].epoch = 2;
    peer[2].newest = (struct redis_timeline){.epoch = 2, .replid = {{8}}, .primary = 2};
    give_told(1060, 2, &peer[2]);
    assert_false(was_seen(PROTOCOL_EFFECT_RESUME));
    assert_false(was_seen(PROTOCOL_EFFECT_DROP_CLIENTS));
    snapshot.link = MEMBER_LINK_UP;
    snapshot.upstream = 2;
    give_snapshot(1080);
    assert_true(was_seen(PROTOCOL_EFFECT_DROP_CLIENTS));
    assert_true(was_seen(PROTOCOL_EFFECT_RESUME));
}

/* Corosync says that a node is gone when its time has run out. */
static void a_lost_node_was_silent_before(void **unused)
{
    follow();
    peer[2].display.status = PROTOCOL_STATUS_PRIMARY;
    give_told(1015, 2, &peer[2]);
    give_members(4990, PROTOCOL_EVENT_GROUP, 2, 1); /* its watch is missed first */
    give_members(5000, PROTOCOL_EVENT_RING, 2, 1);
    give_members(5010, PROTOCOL_EVENT_RING, 2, 1);
    assert_int_equal(history.lost_ms, 5000 - config.ring_change_ms);
}

/* Of the next promotion, if node 2, the last primary, tells that by then. */
static enum redis_cause cause_if(uint64_t now, bool yields, bool live)
{
    peer[2].yields = yields;
    peer[2].live = live;
    give_told(now, 2, &peer[2]);
    return machine.next.cause;
}

/* After a loss of quorum, say. */
static void a_process_that_runs_on_did_not_end(void **unused)
{
    follow();
    demote_the_primary();
    assert_int_equal(cause_if(1030, true, true), REDIS_CAUSE_MOVED);
    assert_int_equal(cause_if(1031, false, true), REDIS_CAUSE_DETACHED);
    assert_int_equal(cause_if(1032, false, false), REDIS_CAUSE_CRASHED);
    assert_int_equal(cause_if(1033, true, true), REDIS_CAUSE_MOVED);
    /* A restart after the handover does not turn it into a crash. */
    assert_int_equal(cause_if(1034, false, false), REDIS_CAUSE_MOVED);
}

/* Its lease ran out, and it did not confirm the pause. No witness had called it hung yet. */
static void a_primary_that_its_watch_killed_did_not_end_by_itself(void **unused)
{
    lead();
    wake(1300);
    wake(1500);
    wake(4300);
    assert_true(has(PROTOCOL_EFFECT_KILL));
    give(4301, (struct protocol_event){.kind = PROTOCOL_EVENT_SERVER_GONE});
    assert_true(machine.outgoing.display.killed);
    snapshot.run++;
    snapshot.role = MEMBER_ROLE_REPLICA;
    give_snapshot(4400);
    assert_true(machine.outgoing.display.killed); /* it may be back before another leads */
    snapshot.link = MEMBER_LINK_UP;
    give_snapshot(4500);
    assert_false(machine.outgoing.display.killed);
}

static void the_next_primary_knows_that_the_last_was_killed(void **unused)
{
    follow();
    peer[2].display.killed = true;
    lose_the_primary();
    assert_int_equal(machine.next.cause, REDIS_CAUSE_KILLED);
}

/* Fencing lasts as long as the node takes to boot. */
static void a_lost_node_may_be_back_before_another_leads(void **unused)
{
    day_s = 5000;
    follow();
    day_s = 5010;
    give_members(5000, PROTOCOL_EVENT_RING, 2, 1);
    day_s = 5040;
    give_ring(35000, 3, 3, true);
    peer[2].ring = 3;
    peer[2].role = MEMBER_ROLE_REPLICA;
    peer[2].link = MEMBER_LINK_DOWN;
    peer[2].writable = false;
    assert_int_equal(cause_if(35010, false, false), REDIS_CAUSE_LOST);
    day_s = 0;
}

static void what_another_has_noted_of_an_outage_is_taken_over(void **unused)
{
    follow();
    peer[2].newest.downtime_ms = 250;
    give_told(1020, 2, &peer[2]);
    assert_int_equal(machine.record.timelines[0].downtime_ms, 250);
    peer[2].newest.downtime_ms = 0;
    give_told(1021, 2, &peer[2]);
    assert_int_equal(machine.record.timelines[0].downtime_ms, 250);
}

/* A failover interrupts the link of each replica. */
static void a_moment_without_a_link_is_no_news(void **unused)
{
    follow();
    day_s = 1000;
    snapshot.run = 2; /* another server, which links up now */
    snapshot.link = MEMBER_LINK_DOWN;
    give_snapshot(2000);
    snapshot.link = MEMBER_LINK_UP;
    give_snapshot(2010);
    day_s = 1060;
    wake(62000);
    assert_int_equal(machine.outgoing.display.since_s, 1000);
    day_s = 1061;
    snapshot.link = MEMBER_LINK_DOWN;
    give_snapshot(63000);
    assert_int_equal(machine.outgoing.display.since_s, 1061);
    day_s = 1062;
    snapshot.link = MEMBER_LINK_UP;
    give_snapshot(64000);
    assert_int_equal(machine.outgoing.display.since_s, 1000);
    day_s = 0;
}

/* Its primary may have to save its data first, which takes minutes. */
static void a_replica_that_awaits_its_copy_is_syncing(void **unused)
{
    follow();
    snapshot.link = MEMBER_LINK_DOWN;
    give_snapshot(2000);
    assert_int_equal(history.standing.status, PROTOCOL_STATUS_DISCONNECTED);
    snapshot.awaits_full_sync = true;
    give_snapshot(2010);
    assert_int_equal(history.standing.status, PROTOCOL_STATUS_SYNCING);
    snapshot.awaits_full_sync = false;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_primary_that_is_to_hand_over_is_second),
        cmocka_unit_test(nobody_hands_over_to_a_replica_that_is_not_linked),
        cmocka_unit_test(the_replica_that_is_to_lead_is_chosen),
        cmocka_unit_test(the_score_of_whom_the_role_is_moved_to_does_not_waver),
        cmocka_unit_test(the_role_waits_for_the_one_that_it_is_moved_to),
        cmocka_unit_test(a_switchover_waits_for_a_script),
        cmocka_unit_test(what_is_not_urgent_goes_with_the_next_message),
        cmocka_unit_test(clients_of_a_former_primary_wait_for_the_next_one),
        cmocka_unit_test(a_lost_node_was_silent_before),
        cmocka_unit_test(a_process_that_runs_on_did_not_end),
        cmocka_unit_test(a_primary_that_its_watch_killed_did_not_end_by_itself),
        cmocka_unit_test(the_next_primary_knows_that_the_last_was_killed),
        cmocka_unit_test(a_lost_node_may_be_back_before_another_leads),
        cmocka_unit_test(what_another_has_noted_of_an_outage_is_taken_over),
        cmocka_unit_test(a_moment_without_a_link_is_no_news),
        cmocka_unit_test(a_replica_that_awaits_its_copy_is_syncing),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
