// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Leading before Pacemaker has carried the move out, on one machine by hand.
 */
#include "protocol_machine.h"

#define LATE_MS 100 /* as in policy/early.c */

static void give_word(uint64_t now, bool promotes)
{
    struct protocol_event event = {.kind = PROTOCOL_EVENT_SCHEDULER};

    event.asked = question;
    event.promotes = promotes;
    give(now, event);
}

/* The primary's process has ended, everybody is sealed, and we have the most data. */
static void be_chosen(void)
{
    seen = 0;
    follow();
    lose_the_primary();
    seal_node_3(1023);
    give_tick(1024, 1023);
    write_file(1025);
    write_file(1025);
}

/* From Pacemaker's word until the role is to be taken, or not. */
static void go_on(uint64_t now)
{
    echo(now);
    confirm_pause(now + 1);
    give_snapshot(now + 2);
    echo(now + 3);
}

static void take_the_role(void)
{
    go_on(1031);
    assert_true(was_seen(PROTOCOL_EFFECT_PROMOTE));
    snapshot.role = MEMBER_ROLE_PRIMARY;
    snapshot.replicas = 1;
    snapshot.replid = (struct redis_replid){{8}};
    give_snapshot(1040);
    write_file(1041);
    echo(1042);
    for (uint32_t i = 2; i <= 3; i++) {
        peer[i].newest = machine.outgoing.newest;
        give_told(1043, i, &peer[i]);
    }
}

static void lead_early_as(uint32_t priority)
{
    be_chosen();
    snapshot.priority = priority;
    give_snapshot(1026);
    echo(1027);
    if (priority)
        give_word(1030, true);
    take_the_role();
}

static void lead_early(void)
{
    lead_early_as(100);
}

static void pacemaker_is_asked_and_its_word_is_enough(void **unused)
{
    be_chosen();
    assert_true(was_seen(PROTOCOL_EFFECT_QUERY_SCHEDULER));
    go_on(1026);
    assert_false(was_seen(PROTOCOL_EFFECT_PROMOTE));
    give_word(1030, true);
    go_on(1031);
    assert_true(was_seen(PROTOCOL_EFFECT_PROMOTE));
}

static void nobody_leads_early_against_pacemakers_word(void **unused)
{
    be_chosen();
    give_word(1030, false);
    go_on(1031);
    assert_false(was_seen(PROTOCOL_EFFECT_PROMOTE));
}

/* A rule has come while its claim was under way. */
static void pacemakers_last_word_counts(void **unused)
{
    struct protocol_event event = {.kind = PROTOCOL_EVENT_SCHEDULER, .barred = true};

    be_chosen();
    give_word(1030, true);
    echo(1031);
    assert_true(protocol_is_claiming(&machine));
    give(1032, event);
    go_on(1033);
    assert_false(was_seen(PROTOCOL_EFFECT_PROMOTE));
}

/* With an early primary in one half, a promotion that is under way in the other would come too
 * early. */
static void nobody_leads_early_where_both_halves_are_quorate(void **unused)
{
    follow();
    config.node_count = 4;
    give(1014, restart_watch());
    give_snapshot(1014);
    give_ring(1015, 1, 3, true);
    give_told(1016, 2, &peer[2]);
    give_told(1016, 3, &peer[3]);
    echo(1017);
    seen = 0;
    lose_the_primary();
    seal_node_3(1023);
    give_tick(1024, 1023);
    assert_true(was_seen(PROTOCOL_EFFECT_SEAL));
    assert_false(was_seen(PROTOCOL_EFFECT_QUERY_SCHEDULER));
}

/* Pacemaker may have to fence it first. */
static void a_primary_whose_node_is_lost_has_no_early_successor(void **unused)
{
    follow();
    seen = 0;
    give_ring(1100, 2, 1, true);
    snapshot.link = MEMBER_LINK_DOWN;
    snapshot.upstream = 0;
    give_snapshot(1101);
    go_on(1102);
    assert_false(was_seen(PROTOCOL_EFFECT_QUERY_SCHEDULER));
}

static void link_node_3(uint64_t now)
{
    peer[3].epoch = newest_epoch();
    peer[3].replid = snapshot.replid;
    peer[3].offset = snapshot.offset;
    peer[3].link = MEMBER_LINK_UP;
    peer[3].final = false;
    give_told(now, 3, &peer[3]);
}

/* It was of another ring: whoever came since may be promoted instead. */
static void an_answer_to_an_earlier_question_counts_for_nothing(void **unused)
{
    struct protocol_event event = {.kind = PROTOCOL_EVENT_SCHEDULER, .promotes = true};

    be_chosen();
    event.asked = question - 1;
    give(1030, event);
    go_on(1031);
    assert_false(was_seen(PROTOCOL_EFFECT_PROMOTE));
}

static void be_handed_the_role(void)
{
    seen = 0;
    demote_the_primary();
    give_tick(1024, 1023);
    write_file(1025);
    write_file(1025);
}

/* Pacemaker promotes another by the same plan. If it does not, it has made a new one. */
static void a_demotion_without_a_promotion_is_a_loss_too(void **unused)
{
    follow();
    be_handed_the_role();
    assert_false(was_seen(PROTOCOL_EFFECT_QUERY_SCHEDULER));
    wake(machine.election.since_ms + LATE_MS);
    assert_true(was_seen(PROTOCOL_EFFECT_QUERY_SCHEDULER));
}

static void whom_an_operator_chose_leads_once_it_is_handed_the_role(void **unused)
{
    struct protocol_event event = {.kind = PROTOCOL_EVENT_MESSAGE, .node = 3};

    follow();
    event.message = (struct redis_message){.kind = REDIS_MESSAGE_MOVE, .node = SELF};
    seen = 0;
    give(1015, event);
    assert_true(was_seen(PROTOCOL_EFFECT_QUERY_SCHEDULER));
    give_word(1016, true);
    assert_true(protocol_is_idle(&machine));
    be_handed_the_role();
    go_on(1026);
    assert_true(was_seen(PROTOCOL_EFFECT_PROMOTE));
}

/* For people it hung, though its demotion has killed it. */
static void a_primary_that_hung_did_not_end_by_itself(void **unused)
{
    follow();
    lose_the_primary_as(MEMBER_SERVER_HUNG);
    seal_node_3(1023);
    peer[2].server = MEMBER_SERVER_GONE;
    give_told(1024, 2, &peer[2]);
    give_tick(1025, 1024);
    write_file(1026);
    give_word(1030, true);
    assert_int_equal(machine.role.is, PROTOCOL_CLAIMING);
    assert_int_equal(machine.next.cause, REDIS_CAUSE_HUNG);
}

static void force(uint64_t now)
{
    give(now, (struct protocol_event){.kind = PROTOCOL_EVENT_MESSAGE,
                                      .node = 3,
                                      .message = {.kind = REDIS_MESSAGE_FORCE, .node = SELF}});
    echo(now);
}

/* Nobody may ever come to take its data. The operator's word holds for the election that follows.
 */
static void one_that_hands_on_steps_down_when_it_is_forced(void **unused)
{
    lead_early_as(0);
    assert_true(machine.outgoing.interim);
    force(1050);
    go_on(1051);
    assert_true(machine.outgoing.moving && machine.outgoing.forced);
}

/* It could not take the role again, and its word would keep all others from it. */
static void one_that_cannot_note_a_promotion_is_not_forced(void **unused)
{
    lead_early_as(0);
    give(1049, (struct protocol_event){.kind = PROTOCOL_EVENT_FILE});
    force(1050);
    go_on(1051);
    assert_true(machine.outgoing.interim && !machine.outgoing.moving && !machine.outgoing.forced);
    write_file(1060); /* another may have led since */
    assert_false(machine.outgoing.forced);
}

/* The operator chose the data that he saw. The next process may have none. */
static void the_operators_word_ends_with_the_process(void **unused)
{
    be_chosen();
    force(1026);
    assert_true(machine.outgoing.forced);
    give(1027, (struct protocol_event){.kind = PROTOCOL_EVENT_SERVER_GONE});
    snapshot.run++;
    give_snapshot(1028);
    assert_false(machine.outgoing.forced);
}

/* Else it would hand over to the first that asks, and its epoch would never come into the CIB. */
static void a_forced_server_of_priority_0_leads_as_any_other_once_it_is_promoted(void **unused)
{
    be_chosen();
    snapshot.priority = 0;
    force(1026);
    give_snapshot(1026);
    echo(1027);
    write_file(1028);
    give_word(1030, true);
    take_the_role();
    assert_true(protocol_accepts_writes(&machine) && machine.outgoing.early &&
                !machine.outgoing.interim);
    protocol_on_promoted(&machine);
    wake(1050);
    assert_true(protocol_accepts_writes(&machine) && !machine.outgoing.early);
}

/* It takes our server for a replica, and would never have it demoted. */
static void whom_pacemaker_promotes_gets_the_role(void **unused)
{
    lead_early();
    assert_true(machine.early.promoted);
    link_node_3(1050);
    seen = 0;
    peer[3].promote_requested = true;
    give_told(1051, 3, &peer[3]);
    go_on(1052);
    give_told(1060, 3, &peer[3]);
    assert_true(was_seen(PROTOCOL_EFFECT_SEAL));
}

/* A rule has come since that bars our server. Pacemaker has nothing to demote, and waits for scores
 * that no replica has beside a primary. */
static void whom_pacemaker_will_never_promote_steps_down(void **unused)
{
    struct protocol_event event = {.kind = PROTOCOL_EVENT_SCHEDULER};

    lead_early();
    seen = 0;
    event.barred = true;
    give(1050, event);
    go_on(1051);
    assert_false(was_seen(PROTOCOL_EFFECT_SEAL)); /* nobody has its data yet */
    link_node_3(1060);
    go_on(1061);
    give_told(1070, 3, &peer[3]);
    assert_true(was_seen(PROTOCOL_EFFECT_SEAL));
}

/* A client may have been told that this server has its write. */
static void a_server_of_priority_0_hands_the_newest_data_on(void **unused)
{
    lead_early_as(0);
    assert_true(protocol_is_primary(&machine));
    assert_false(protocol_accepts_writes(&machine));
    assert_int_equal(score, RANK_SCORE_NEVER);
    assert_int_equal(machine.outgoing.move_to, 0); /* nobody has its data yet */
    link_node_3(1050);
    go_on(1051);
    assert_int_equal(machine.outgoing.move_to, 3);
    seen = 0;
    peer[3].promote_requested = true;
    give_told(1060, 3, &peer[3]);
    go_on(1061);
    give_told(1070, 3, &peer[3]);
    assert_true(was_seen(PROTOCOL_EFFECT_SEAL));
}

/* It took the role to hand its data on, and nobody else has allowed it. */
static void a_file_that_works_again_is_no_word_of_pacemakers(void **unused)
{
    be_chosen();
    give(1026, (struct protocol_event){.kind = PROTOCOL_EVENT_FILE});
    give_word(1027, false);
    go_on(1028);
    assert_true(was_seen(PROTOCOL_EFFECT_PROMOTE));
    snapshot.role = MEMBER_ROLE_PRIMARY;
    snapshot.replid = (struct redis_replid){{8}};
    give_snapshot(1040);
    echo(1041);
    wake(1300);
    assert_true(was_seen(PROTOCOL_EFFECT_WRITE_FILE));
    write_file(1301);
    for (uint64_t now = 1310; now < 2000; now += 50) {
        give_tick(now, now);
        write_file(now);
        echo(now);
        give_snapshot(now);
    }
    assert_int_equal(machine.role.is, PROTOCOL_PRIMARY);
    assert_false(protocol_accepts_writes(&machine));
    assert_int_equal(score, RANK_SCORE_CHOSEN);
}

/* Back in a ring, but it cannot hear of everybody. Pacemaker would demote a primary of its own. */
static void an_early_primary_that_may_not_write_steps_down(void **unused)
{
    lead_early();
    give_ring(1100, 2, 1, false);
    give_ring(1200, 3, 2, true);
    seen = 0;
    for (uint64_t now = 1210; now < 8000 && !was_seen(PROTOCOL_EFFECT_SEAL); now += 50) {
        echo(now);
        give_tick(now, now);
        confirm_pause(now);
        give_snapshot(now);
    }
    assert_true(was_seen(PROTOCOL_EFFECT_SEAL));
}

/* Our server gives no answer, to node 3 neither. */
static void hang(void)
{
    struct protocol_event event = {.kind = PROTOCOL_EVENT_SERVER_SILENT};

    peer[3].suspect = SELF;
    peer[3].suspect_answers = MEMBER_ANSWER_NO;
    give_told(1050, 3, &peer[3]);
    event.silent_ms = 1500;
    give(1051, event);
    assert_int_equal(machine.outgoing.server, MEMBER_SERVER_HUNG);
}

/* Pacemaker promotes another without a demotion, which would have killed it. */
static void an_early_primary_that_hangs_is_killed_before_others_hear_of_it(void **unused)
{
    lead_early();
    hang();
    assert_true(has(PROTOCOL_EFFECT_KILL));
}

/* On waking it would carry out what waits in its sockets. */
static void nobody_takes_the_role_of_a_hung_primary_before_that_is_dead(void **unused)
{
    follow();
    seen = 0;
    lose_the_primary_as(MEMBER_SERVER_HUNG);
    seal_node_3(1023);
    give_tick(1024, 1023);
    write_file(1025);
    write_file(1025);
    give_word(1030, true);
    go_on(1031);
    assert_int_equal(machine.role.is, PROTOCOL_PREPARING);
    assert_false(was_seen(PROTOCOL_EFFECT_PROMOTE));
    peer[2].server = MEMBER_SERVER_GONE;
    peer[2].role = MEMBER_ROLE_UNKNOWN;
    give_told(1040, 2, &peer[2]);
    go_on(1041);
    assert_true(was_seen(PROTOCOL_EFFECT_PROMOTE));
    assert_int_equal(machine.next.cause, REDIS_CAUSE_HUNG);
}

static void a_hung_primary_is_killed_for_whoever_claims_its_role(void **unused)
{
    lead();
    hang();
    assert_false(has(PROTOCOL_EFFECT_KILL));
    peer[3].claim = newest_epoch() + 1;
    give_told(1060, 3, &peer[3]);
    assert_true(has(PROTOCOL_EFFECT_KILL));
}

/* By then the configuration may be another, and Pacemaker has had its time. */
static void the_schedulers_word_holds_for_a_moment(void **unused)
{
    be_chosen();
    give_word(1030, true);
    for (uint64_t now = 1031; now < 2500; now += 50) {
        echo(now);
        give_tick(now, now);
    }
    confirm_pause(2500);
    give_snapshot(2501);
    echo(2502);
    assert_false(was_seen(PROTOCOL_EFFECT_PROMOTE));
}

static void pacemakers_promotion_makes_it_a_usual_primary(void **unused)
{
    struct protocol_event event = {.kind = PROTOCOL_EVENT_REQUEST};

    lead_early();
    event.request = PROTOCOL_REQUEST_PROMOTE;
    event.deadline_ms = 5000;
    give(1050, event);
    assert_true(has(PROTOCOL_EFFECT_REPLY));
    assert_int_equal(effects.effect[0].result, 0);
    assert_false(machine.early.promoted);
}

/* A promotion that it missed is not ended by a node that is back. */
static void a_watch_that_lost_the_group_waits_for_the_primary_to_tell(void **unused)
{
    follow();
    give(1100, (struct protocol_event){.kind = PROTOCOL_EVENT_GROUP_LOST});
    give_ring(1200, 1, 3, true);
    peer[2].newest = (struct redis_timeline){.epoch = 5, .replid = {{9}}, .primary = 3};
    peer[2].role = MEMBER_ROLE_REPLICA;
    give_told(1201, 2, &peer[2]);
    assert_int_equal(newest_epoch(), 5);
    assert_true(machine.record.ended < 5);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(pacemaker_is_asked_and_its_word_is_enough),
        cmocka_unit_test(pacemakers_last_word_counts),
        cmocka_unit_test(nobody_leads_early_against_pacemakers_word),
        cmocka_unit_test(a_primary_whose_node_is_lost_has_no_early_successor),
        cmocka_unit_test(nobody_leads_early_where_both_halves_are_quorate),
        cmocka_unit_test(an_answer_to_an_earlier_question_counts_for_nothing),
        cmocka_unit_test(a_primary_that_hung_did_not_end_by_itself),
        cmocka_unit_test(a_demotion_without_a_promotion_is_a_loss_too),
        cmocka_unit_test(whom_an_operator_chose_leads_once_it_is_handed_the_role),
        cmocka_unit_test(one_that_hands_on_steps_down_when_it_is_forced),
        cmocka_unit_test(one_that_cannot_note_a_promotion_is_not_forced),
        cmocka_unit_test(the_operators_word_ends_with_the_process),
        cmocka_unit_test(a_forced_server_of_priority_0_leads_as_any_other_once_it_is_promoted),
        cmocka_unit_test(whom_pacemaker_promotes_gets_the_role),
        cmocka_unit_test(whom_pacemaker_will_never_promote_steps_down),
        cmocka_unit_test(a_server_of_priority_0_hands_the_newest_data_on),
        cmocka_unit_test(a_file_that_works_again_is_no_word_of_pacemakers),
        cmocka_unit_test(an_early_primary_that_may_not_write_steps_down),
        cmocka_unit_test(an_early_primary_that_hangs_is_killed_before_others_hear_of_it),
        cmocka_unit_test(nobody_takes_the_role_of_a_hung_primary_before_that_is_dead),
        cmocka_unit_test(a_hung_primary_is_killed_for_whoever_claims_its_role),
        cmocka_unit_test(the_schedulers_word_holds_for_a_moment),
        cmocka_unit_test(pacemakers_promotion_makes_it_a_usual_primary),
        cmocka_unit_test(a_watch_that_lost_the_group_waits_for_the_primary_to_tell),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
