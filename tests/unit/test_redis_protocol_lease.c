// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The lease at its edges, on one machine by hand: when a primary is paused and opened again, a
 * process that does not pause, a server that hangs or that nothing is heard of.
 */
#include "protocol_machine.h"

#define CONFIRM_MS 200 /* as in core/lease.c */

/* Should its watch die, it stops taking writes by itself once no replica acknowledges. */
static void a_primary_is_told_to_need_a_replica(void **unused)
{
    seen = 0;
    lead();
    assert_true(was_seen(PROTOCOL_EFFECT_MIN_REPLICAS));
    assert_int_equal(min_replicas, 1);
}

/* Else it refuses writes while much is written at once. */
static void a_primary_with_a_lease_needs_no_word_of_busy_replicas(void **unused)
{
    lead();
    snapshot.replicas = 2;
    snapshot.replicas_late = true;
    give_snapshot(1010);
    assert_int_equal(min_replicas, 0);
    snapshot.replicas_late = false;
    give_snapshot(1020);
    assert_int_equal(min_replicas, 1);
}

static void the_lease_ends_paused_not_pausing(void **unused)
{
    lead();
    wake(1299);
    assert_false(has(PROTOCOL_EFFECT_PAUSE));
    assert_true(effects.wake_ms <= 1300);
    wake(1300);
    assert_true(has(PROTOCOL_EFFECT_PAUSE));
    wake(1499);
    assert_false(has(PROTOCOL_EFFECT_STOP));
    wake(1500);
    assert_true(has(PROTOCOL_EFFECT_STOP));
    wake(4300);
    assert_true(has(PROTOCOL_EFFECT_KILL));
}

/* A replica that wakes late could still confirm them, when others have gone on. */
static void whoever_waits_for_a_cut_off_primary_waits_no_longer_than_the_others(void **unused)
{
    uint64_t over_ms;

    lead();
    give_ring(1100, 2, 1, false);
    confirm_pause(1101);
    over_ms = 1100 + config.ring_change_ms;
    seen = 0;
    wake(over_ms - 1);
    assert_false(was_seen(PROTOCOL_EFFECT_DROP_CLIENTS));
    assert_int_equal(effects.wake_ms, over_ms);
    wake(over_ms);
    assert_true(was_seen(PROTOCOL_EFFECT_DROP_CLIENTS));
    seen = 0;
    wake(over_ms + 100);
    assert_false(was_seen(PROTOCOL_EFFECT_DROP_CLIENTS));
}

static void a_stall_ends_in_the_same_ring(void **unused)
{
    lead();
    wake(1300);
    confirm_pause(1310);
    give_tick(1400, 1399);
    assert_true(has(PROTOCOL_EFFECT_RESUME));
}

/* The others had time for a ring of their own, and corosync has yet to learn of it. */
static void a_machine_that_stood_still_hears_everybody_first(void **unused)
{
    lead();
    wake(9000);
    confirm_pause(9001);
    give_tick(9002, 9001);
    assert_false(has(PROTOCOL_EFFECT_RESUME));
    for (uint32_t i = 2; i <= 3; i++)
        give_told(9003, i, &peer[i]);
    echo(9004);
    assert_true(has(PROTOCOL_EFFECT_RESUME));
}

/* Its server may need as long to wake, and the next tick tells whether the ring stands. */
static void a_machine_that_stood_still_does_not_kill_its_server(void **unused)
{
    lead();
    seen = 0;
    wake(9000);
    wake(9000 + CONFIRM_MS);
    assert_true(was_seen(PROTOCOL_EFFECT_STOP));
    assert_false(was_seen(PROTOCOL_EFFECT_KILL));
    give_tick(9300, 9299);
    for (uint32_t i = 2; i <= 3; i++)
        give_told(9301, i, &peer[i]);
    echo(9302);
    assert_true(has(PROTOCOL_EFFECT_CONTINUE));
}

static void old_ticks_and_ticks_of_another_ring_give_nothing(void **unused)
{
    lead();
    wake(1300);
    confirm_pause(1310);
    give_tick(2000, 1400);
    assert_false(has(PROTOCOL_EFFECT_RESUME));
    give_members(2100, PROTOCOL_EVENT_RING, 2, 1);
    give_tick(2101, 2099);
    assert_false(has(PROTOCOL_EFFECT_RESUME));
    assert_false(protocol_accepts_writes(&machine));
}

static void another_ring_resumes_after_everybody_was_heard(void **unused)
{
    lead();
    wake(1300);
    confirm_pause(1310);
    give_ring(5000, 3, 3, true);
    give_tick(5010, 5009);
    assert_false(has(PROTOCOL_EFFECT_RESUME));
    peer[2].ring = peer[3].ring = 3;
    give_told(5011, 2, &peer[2]);
    echo(5012);
    give_tick(5013, 5012);
    assert_false(has(PROTOCOL_EFFECT_RESUME));
    give_told(5014, 3, &peer[3]);
    assert_true(has(PROTOCOL_EFFECT_RESUME));
}

/* It sends no ticks, so that none comes back says nothing. */
static void a_replica_without_need_of_a_lease_doubts_nobody(void **unused)
{
    follow();
    peer[2].current = true;
    give_told(1014, 2, &peer[2]);
    snapshot.link = MEMBER_LINK_DOWN;
    for (uint64_t now = 1500; now < 9000; now += 500)
        give_snapshot(now);
    peer[2].offset = snapshot.offset = 500;
    give_told(9000, 2, &peer[2]);
    assert_false(machine.ring.current);
    snapshot.link = MEMBER_LINK_UP;
    give_snapshot(9000);
    assert_true(machine.ring.current);
}

/* Corosync stands, so its quorum is told no second time. */
static void a_connection_that_broke_alone_is_forgotten_once_it_is_back(void **unused)
{
    lead();
    give(1100, (struct protocol_event){.kind = PROTOCOL_EVENT_GROUP_LOST});
    assert_true(has(PROTOCOL_EFFECT_PAUSE));
    assert_false(has(PROTOCOL_EFFECT_SCORE)); /* Pacemaker would move the role */
    confirm_pause(1101);
    seen = 0;
    give_members(1200, PROTOCOL_EVENT_RING, 1, 3);
    assert_true(has(PROTOCOL_EFFECT_SEND_STATE));
    give_members(1201, PROTOCOL_EVENT_GROUP, 1, 3);
    echo(1202);
    give_tick(1203, 1202);
    give_told(1204, 2, &peer[2]);
    assert_false(was_seen(PROTOCOL_EFFECT_RESUME));
    give_told(1205, 3, &peer[3]);
    assert_true(has(PROTOCOL_EFFECT_RESUME));
}

static void a_connection_that_stays_broken_costs_the_role(void **unused)
{
    lead();
    give(1100, (struct protocol_event){.kind = PROTOCOL_EVENT_GROUP_LOST});
    give(1900, (struct protocol_event){.kind = PROTOCOL_EVENT_GROUP_LOST}); /* tried again */
    assert_int_equal(score, RANK_SCORE_CHOSEN);
    wake(2100);
    assert_int_equal(score, RANK_SCORE_NEVER);
}

static void a_higher_epoch_keeps_it_paused(void **unused)
{
    lead();
    peer[2].newest = (struct redis_timeline){.epoch = 2, .replid = {{8}}, .primary = 2};
    give_told(1050, 2, &peer[2]);
    assert_true(has(PROTOCOL_EFFECT_PAUSE));
    assert_true(protocol_is_deposed(&machine));
    wake(1050 + PROTOCOL_WAIT_MS);
    assert_int_equal(score, RANK_SCORE_NEVER);
}

static void links_keep_a_lease_but_give_none(void **unused)
{
    struct protocol_event links = {.kind = PROTOCOL_EVENT_LINKS};

    lead();
    wake(1150);
    assert_true(has(PROTOCOL_EFFECT_POLL_LINKS));
    links.members.count = 1;
    links.members.id[0] = 2;
    links.at_ms = 1200;
    give(1201, links);
    wake(1400);
    assert_false(has(PROTOCOL_EFFECT_PAUSE));
    links.members.count = 0;
    links.at_ms = 1400;
    give(1401, links);
    wake(1500);
    assert_true(has(PROTOCOL_EFFECT_PAUSE));
    confirm_pause(1501);
    links.members.count = 1;
    links.at_ms = 2000;
    give(2001, links);
    assert_false(has(PROTOCOL_EFFECT_RESUME));
}

static void a_stall_that_passes_takes_no_score(void **unused)
{
    lead();
    seen = 0;
    wake(1300);
    confirm_pause(1310);
    assert_false(protocol_accepts_writes(&machine));
    assert_false(was_seen(PROTOCOL_EFFECT_SCORE));
    wake(2300);
    assert_int_equal(score, RANK_SCORE_NEVER);
}

/* The watch is started again beside a server that it hears nothing of, while nobody is in reach. */
static void a_server_that_may_lead_unseen_is_stopped(void **unused)
{
    for (int before = 0; before < 2; before++) {
        lead();
        config.was_primary = before;
        give(2000, restart_watch());
        wake(2000 + CONFIRM_MS);
        assert_int_equal(was_seen(PROTOCOL_EFFECT_STOP), before);
        assert_false(was_seen(PROTOCOL_EFFECT_KILL));
        wake(2000 + 3000);
        assert_int_equal(was_seen(PROTOCOL_EFFECT_KILL), before);
    }
}

static void a_hang_stands_as_long_as_another_witness_sees_it(void **unused)
{
    struct protocol_event silent = {.kind = PROTOCOL_EVENT_SERVER_SILENT, .silent_ms = 1500};

    lead();
    give(1010, silent);
    assert_int_equal(machine.outgoing.server, MEMBER_SERVER_RESPONDING);
    peer[2].suspect = SELF;
    peer[2].suspect_answers = MEMBER_ANSWER_NO;
    give_told(1020, 2, &peer[2]);
    give(1030, silent);
    assert_int_equal(machine.outgoing.server, MEMBER_SERVER_HUNG);
    peer[2].suspect_answers = MEMBER_ANSWER_UNKNOWN;
    give_told(1040, 2, &peer[2]);
    give(1050, silent);
    assert_int_equal(machine.outgoing.server, MEMBER_SERVER_HUNG);
    peer[2].suspect_answers = MEMBER_ANSWER_YES;
    give_told(1060, 2, &peer[2]);
    give(1070, silent);
    assert_int_equal(machine.outgoing.server, MEMBER_SERVER_RESPONDING);
    snapshot.loading = true; /* it was restarted meanwhile */
    give_snapshot(1080);
    peer[2].suspect_answers = MEMBER_ANSWER_NO;
    give_told(1090, 2, &peer[2]);
    give(1100, silent);
    peer[2].suspect_answers = MEMBER_ANSWER_YES;
    give_told(1110, 2, &peer[2]);
    give(1120, silent);
    assert_int_equal(machine.outgoing.server, MEMBER_SERVER_LOADING);
}

/* It may have the only copy of a write, and is let go on when the ring turns again. */
static void a_server_that_its_watch_holds_does_not_hang(void **unused)
{
    struct protocol_event silent = {.kind = PROTOCOL_EVENT_SERVER_SILENT, .silent_ms = 1500};

    lead();
    give(1010, silent);
    assert_int_equal(machine.outgoing.suspect, SELF);
    wake(1300);
    wake(1500);
    assert_true(has(PROTOCOL_EFFECT_STOP));
    peer[2].suspect = SELF;
    peer[2].suspect_answers = MEMBER_ANSWER_NO;
    give_told(1510, 2, &peer[2]);
    give(1520, silent);
    assert_int_equal(machine.outgoing.server, MEMBER_SERVER_RESPONDING);
    assert_int_equal(machine.outgoing.suspect, 0); /* nobody need look at it */
}

/* The others have found its epoch to be over, and cannot go on before it is paused. */
static void a_server_that_is_waited_for_is_let_go_on(void **unused)
{
    lead();
    wake(1300);
    wake(1500);
    assert_true(has(PROTOCOL_EFFECT_STOP));
    peer[2].ended = 1;
    give_told(1510, 2, &peer[2]);
    seen = 0;
    give_tick(1600, 1599);
    assert_true(was_seen(PROTOCOL_EFFECT_CONTINUE));
    wake(3000);
    assert_false(protocol_accepts_writes(&machine));
}

/* It would never confirm a pause. */
static void a_server_that_refuses_its_watch_is_not_waited_for(void **unused)
{
    struct protocol_event silent = {.kind = PROTOCOL_EVENT_SERVER_SILENT, .silent_ms = 1500};

    lead();
    give(1200, (struct protocol_event){.kind = PROTOCOL_EVENT_SERVER_REFUSES});
    wake(1300);
    wake(1500);
    assert_true(has(PROTOCOL_EFFECT_STOP));
    peer[2].ended = 1;
    peer[2].suspect = SELF;
    peer[2].suspect_answers = MEMBER_ANSWER_NO;
    give_told(1510, 2, &peer[2]);
    seen = 0;
    give_tick(1600, 1599);
    give(1700, silent);
    assert_false(was_seen(PROTOCOL_EFFECT_CONTINUE));
    assert_int_equal(machine.outgoing.server, MEMBER_SERVER_HUNG);
}

static void sentinels_quorum_is_a_second_witness(void **unused)
{
    struct protocol_event silent = {.kind = PROTOCOL_EVENT_SERVER_SILENT, .silent_ms = 1500};
    struct protocol_event sentinel = {.kind = PROTOCOL_EVENT_WITNESS};

    lead();
    sentinel.answer = MEMBER_ANSWER_NO;
    give(1010, sentinel);
    assert_int_equal(machine.outgoing.server,
                     MEMBER_SERVER_RESPONDING); /* a script is no silence */
    silent.silent_ms = 900;
    give(1020, silent);
    assert_int_equal(machine.outgoing.server, MEMBER_SERVER_RESPONDING);
    silent.silent_ms = 1000;
    give(1030, silent);
    assert_int_equal(machine.outgoing.server, MEMBER_SERVER_HUNG);
    sentinel.answer = MEMBER_ANSWER_UNKNOWN; /* its feed ended */
    give(1040, sentinel);
    give(1050, silent);
    assert_int_equal(machine.outgoing.server, MEMBER_SERVER_HUNG);
    sentinel.answer = MEMBER_ANSWER_YES;
    give(1060, sentinel);
    give(1070, silent);
    assert_int_equal(machine.outgoing.server, MEMBER_SERVER_RESPONDING);
}

static void either_second_witness_is_enough(void **unused)
{
    struct protocol_event silent = {.kind = PROTOCOL_EVENT_SERVER_SILENT, .silent_ms = 1500};
    struct protocol_event sentinel = {.kind = PROTOCOL_EVENT_WITNESS, .answer = MEMBER_ANSWER_YES};

    lead();
    peer[2].suspect = SELF;
    peer[2].suspect_answers = MEMBER_ANSWER_NO;
    give_told(1010, 2, &peer[2]);
    give(1020, sentinel);
    give(1030, silent);
    assert_int_equal(machine.outgoing.server, MEMBER_SERVER_HUNG);
    peer[2].suspect_answers = MEMBER_ANSWER_YES;
    give_told(1040, 2, &peer[2]);
    sentinel.answer = MEMBER_ANSWER_NO;
    give(1050, sentinel);
    give(1060, silent);
    assert_int_equal(machine.outgoing.server, MEMBER_SERVER_HUNG);
}

/* The lease is back, and of the others no watch runs: nothing speaks against this primary. */
static void a_silent_primary_with_a_lease_is_stopped_at_most(void **unused)
{
    lead();
    config.was_primary = true;
    give(2000, restart_watch());
    give_ring(2010, 1, 3, true);
    for (uint64_t now = 2020; now < 9000; now += 100)
        give_tick(now, now);
    assert_true(was_seen(PROTOCOL_EFFECT_STOP));
    assert_false(was_seen(PROTOCOL_EFFECT_KILL));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_primary_is_told_to_need_a_replica),
        cmocka_unit_test(a_primary_with_a_lease_needs_no_word_of_busy_replicas),
        cmocka_unit_test(the_lease_ends_paused_not_pausing),
        cmocka_unit_test(whoever_waits_for_a_cut_off_primary_waits_no_longer_than_the_others),
        cmocka_unit_test(a_stall_ends_in_the_same_ring),
        cmocka_unit_test(a_replica_without_need_of_a_lease_doubts_nobody),
        cmocka_unit_test(a_machine_that_stood_still_hears_everybody_first),
        cmocka_unit_test(a_machine_that_stood_still_does_not_kill_its_server),
        cmocka_unit_test(old_ticks_and_ticks_of_another_ring_give_nothing),
        cmocka_unit_test(another_ring_resumes_after_everybody_was_heard),
        cmocka_unit_test(a_connection_that_broke_alone_is_forgotten_once_it_is_back),
        cmocka_unit_test(a_connection_that_stays_broken_costs_the_role),
        cmocka_unit_test(a_higher_epoch_keeps_it_paused),
        cmocka_unit_test(links_keep_a_lease_but_give_none),
        cmocka_unit_test(a_stall_that_passes_takes_no_score),
        cmocka_unit_test(a_server_that_may_lead_unseen_is_stopped),
        cmocka_unit_test(a_hang_stands_as_long_as_another_witness_sees_it),
        cmocka_unit_test(a_server_that_its_watch_holds_does_not_hang),
        cmocka_unit_test(a_server_that_is_waited_for_is_let_go_on),
        cmocka_unit_test(a_server_that_refuses_its_watch_is_not_waited_for),
        cmocka_unit_test(sentinels_quorum_is_a_second_witness),
        cmocka_unit_test(either_second_witness_is_enough),
        cmocka_unit_test(a_silent_primary_with_a_lease_is_stopped_at_most),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
