// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Tests early promotion, which takes place before Pacemaker runs the promote action.
 */
#include "protocol_machine.h"

#define LATE_MS 100 /* As in policy/early_promotion.c */

static void inject_scheduler_reply(uint64_t now, bool promotes)
{
    struct protocol_event event = {.kind = PROTOCOL_EVENT_SCHEDULER};

    event.query_id = query_id;
    event.promotes = promotes;
    inject(now, event);
}

/* Crashes the primary and seals all replicas. The local server has the most data. */
static void win_election(void)
{
    seen = 0;
    start_as_replica();
    lose_primary();
    seal_node_3(1023);
    inject_tick(1024, 1023);
    write_file(1025);
    write_file(1025);
}

/* Advances from the scheduler's reply to the point at which the promotion is decided. */
static void advance_claim(uint64_t now)
{
    deliver_own_state(now);
    confirm_pause(now + 1);
    inject_snapshot(now + 2);
    deliver_own_state(now + 3);
}

static void complete_promotion(void)
{
    advance_claim(1031);
    assert_true(was_seen(PROTOCOL_EFFECT_PROMOTE));
    snapshot.role = MEMBER_ROLE_PRIMARY;
    snapshot.replicas = 1;
    snapshot.replid = (struct redis_replid){{8}};
    inject_snapshot(1040);
    write_file(1041);
    deliver_own_state(1042);
    for (uint32_t i = 2; i <= 3; i++) {
        peer[i].newest = machine.outgoing.newest;
        inject_state(1043, i, &peer[i]);
    }
}

static void promote_early_as(uint32_t priority)
{
    win_election();
    snapshot.priority = priority;
    inject_snapshot(1026);
    deliver_own_state(1027);
    if (priority)
        inject_scheduler_reply(1030, true);
    complete_promotion();
}

static void promote_early(void)
{
    promote_early_as(100);
}

static void scheduler_approval_is_sufficient(void **unused)
{
    win_election();
    assert_true(was_seen(PROTOCOL_EFFECT_QUERY_SCHEDULER));
    advance_claim(1026);
    assert_false(was_seen(PROTOCOL_EFFECT_PROMOTE));
    inject_scheduler_reply(1030, true);
    advance_claim(1031);
    assert_true(was_seen(PROTOCOL_EFFECT_PROMOTE));
}

static void no_early_promotion_without_approval(void **unused)
{
    win_election();
    inject_scheduler_reply(1030, false);
    advance_claim(1031);
    assert_false(was_seen(PROTOCOL_EFFECT_PROMOTE));
}

/* A constraint was added while the claim was in progress. */
static void latest_scheduler_reply_counts(void **unused)
{
    struct protocol_event event = {.kind = PROTOCOL_EVENT_SCHEDULER, .barred = true};

    win_election();
    inject_scheduler_reply(1030, true);
    deliver_own_state(1031);
    assert_true(protocol_is_claiming(&machine));
    inject(1032, event);
    advance_claim(1033);
    assert_false(was_seen(PROTOCOL_EFFECT_PROMOTE));
}

/*
 * With an early primary in one partition, a promotion in progress in the other would be premature.
 */
static void no_early_promotion_if_both_partitions_can_be_quorate(void **unused)
{
    start_as_replica();
    config.node_count = 4;
    inject(1014, restart_watch());
    inject_snapshot(1014);
    inject_ring(1015, 1, 3, true);
    inject_state(1016, 2, &peer[2]);
    inject_state(1016, 3, &peer[3]);
    deliver_own_state(1017);
    seen = 0;
    lose_primary();
    seal_node_3(1023);
    inject_tick(1024, 1023);
    assert_true(was_seen(PROTOCOL_EFFECT_SEAL));
    assert_false(was_seen(PROTOCOL_EFFECT_QUERY_SCHEDULER));
}

/* Pacemaker may have to fence the node first. */
static void no_early_promotion_after_node_loss(void **unused)
{
    start_as_replica();
    seen = 0;
    inject_ring(1100, 2, 1, true);
    snapshot.link = MEMBER_LINK_DOWN;
    snapshot.upstream = 0;
    inject_snapshot(1101);
    advance_claim(1102);
    assert_false(was_seen(PROTOCOL_EFFECT_QUERY_SCHEDULER));
}

static void link_node_3(uint64_t now)
{
    peer[3].epoch = newest_epoch();
    peer[3].replid = snapshot.replid;
    peer[3].offset = snapshot.offset;
    peer[3].link = MEMBER_LINK_UP;
    peer[3].final = false;
    inject_state(now, 3, &peer[3]);
}

/* The query was made in another ring, and a node that has joined since may be promoted instead. */
static void reply_to_earlier_query_is_ignored(void **unused)
{
    struct protocol_event event = {.kind = PROTOCOL_EVENT_SCHEDULER, .promotes = true};

    win_election();
    event.query_id = query_id - 1;
    inject(1030, event);
    advance_claim(1031);
    assert_false(was_seen(PROTOCOL_EFFECT_PROMOTE));
}

static void receive_handover(void)
{
    seen = 0;
    demote_primary();
    inject_tick(1024, 1023);
    write_file(1025);
    write_file(1025);
}

/* Pacemaker normally promotes in the same transition. If it does not, it has computed a new one. */
static void demotion_without_promotion_triggers_query(void **unused)
{
    start_as_replica();
    receive_handover();
    assert_false(was_seen(PROTOCOL_EFFECT_QUERY_SCHEDULER));
    wake(machine.election.since_ms + LATE_MS);
    assert_true(was_seen(PROTOCOL_EFFECT_QUERY_SCHEDULER));
}

static void switchover_target_is_promoted_after_handover(void **unused)
{
    struct protocol_event event = {.kind = PROTOCOL_EVENT_MESSAGE, .node = 3};

    start_as_replica();
    event.message = (struct redis_message){.kind = REDIS_MESSAGE_MOVE, .node = SELF};
    seen = 0;
    inject(1015, event);
    assert_true(was_seen(PROTOCOL_EFFECT_QUERY_SCHEDULER));
    inject_scheduler_reply(1016, true);
    assert_true(protocol_is_idle(&machine));
    receive_handover();
    advance_claim(1026);
    assert_true(was_seen(PROTOCOL_EFFECT_PROMOTE));
}

/* The reported cause is the hang, even though the demotion killed the server. */
static void hung_primary_is_not_recorded_as_crashed(void **unused)
{
    start_as_replica();
    lose_primary_as(MEMBER_SERVER_HUNG);
    seal_node_3(1023);
    peer[2].server = MEMBER_SERVER_GONE;
    inject_state(1024, 2, &peer[2]);
    inject_tick(1025, 1024);
    write_file(1026);
    inject_scheduler_reply(1030, true);
    assert_int_equal(machine.role.state, PROTOCOL_CLAIMING);
    assert_int_equal(history.next.cause, REDIS_CAUSE_HUNG);
}

static void force(uint64_t now)
{
    inject(now, (struct protocol_event){.kind = PROTOCOL_EVENT_MESSAGE,
                                        .node = 3,
                                        .message = {.kind = REDIS_MESSAGE_FORCE, .node = SELF}});
    deliver_own_state(now);
}

/* A successor may never appear. The force-promote request applies to the following election. */
static void interim_primary_steps_down_when_forced(void **unused)
{
    promote_early_as(0);
    assert_true(machine.diagnostics.is_interim);
    force(1050);
    advance_claim(1051);
    assert_true(machine.outgoing.moving && machine.outgoing.forced);
}

/* It could not be promoted again, and the request would block all other servers. */
static void unwritable_epoch_file_cancels_force(void **unused)
{
    promote_early_as(0);
    inject(1049, (struct protocol_event){.kind = PROTOCOL_EVENT_FILE});
    force(1050);
    advance_claim(1051);
    assert_true(machine.diagnostics.is_interim && !machine.outgoing.moving &&
                !machine.outgoing.forced);
    write_file(1060); /* There may have been another primary since. */
    assert_false(machine.outgoing.forced);
}

/* The operator chose the data of that process, and the next one may have none. */
static void force_ends_with_the_process(void **unused)
{
    win_election();
    force(1026);
    assert_true(machine.outgoing.forced);
    inject(1027, (struct protocol_event){.kind = PROTOCOL_EVENT_SERVER_GONE});
    snapshot.run++;
    inject_snapshot(1028);
    assert_false(machine.outgoing.forced);
}

/* Otherwise it would hand over at the first request, and its epoch would never reach the CIB. */
static void forced_priority_0_server_becomes_ordinary_primary(void **unused)
{
    win_election();
    snapshot.priority = 0;
    force(1026);
    inject_snapshot(1026);
    deliver_own_state(1027);
    write_file(1028);
    inject_scheduler_reply(1030, true);
    complete_promotion();
    assert_true(protocol_accepts_writes(&machine) && machine.outgoing.early &&
                !machine.diagnostics.is_interim);
    protocol_confirm_promotion(&machine);
    wake(1050);
    assert_true(protocol_accepts_writes(&machine) && !machine.outgoing.early);
}

/* Pacemaker considers the local server a replica and would never demote it. */
static void early_primary_hands_over_to_pacemakers_choice(void **unused)
{
    promote_early();
    assert_true(machine.early.promoted);
    link_node_3(1050);
    seen = 0;
    peer[3].promote_requested = true;
    inject_state(1051, 3, &peer[3]);
    advance_claim(1052);
    inject_state(1060, 3, &peer[3]);
    assert_true(was_seen(PROTOCOL_EFFECT_SEAL));
}

/*
 * A new constraint bans the local server. Pacemaker has nothing to demote, and waits for a score
 * that no replica publishes while there is a primary.
 */
static void banned_early_primary_steps_down(void **unused)
{
    struct protocol_event event = {.kind = PROTOCOL_EVENT_SCHEDULER};

    promote_early();
    seen = 0;
    event.barred = true;
    inject(1050, event);
    advance_claim(1051);
    assert_false(was_seen(PROTOCOL_EFFECT_SEAL)); /* No replica has its data yet. */
    link_node_3(1060);
    advance_claim(1061);
    inject_state(1070, 3, &peer[3]);
    assert_true(was_seen(PROTOCOL_EFFECT_SEAL));
}

/* This server may have acknowledged a write for WAIT. */
static void priority_0_server_hands_over_newest_data(void **unused)
{
    promote_early_as(0);
    assert_true(protocol_is_primary(&machine));
    assert_false(protocol_accepts_writes(&machine));
    assert_int_equal(score, RANK_SCORE_NEVER);
    assert_int_equal(machine.outgoing.move_to, 0); /* No replica has its data yet. */
    link_node_3(1050);
    advance_claim(1051);
    assert_int_equal(machine.outgoing.move_to, 3);
    seen = 0;
    peer[3].promote_requested = true;
    inject_state(1060, 3, &peer[3]);
    advance_claim(1061);
    inject_state(1070, 3, &peer[3]);
    assert_true(was_seen(PROTOCOL_EFFECT_SEAL));
}

/* It was promoted only as an interim primary, without Pacemaker's approval. */
static void recovered_epoch_file_is_no_approval(void **unused)
{
    win_election();
    inject(1026, (struct protocol_event){.kind = PROTOCOL_EVENT_FILE});
    inject_scheduler_reply(1027, false);
    advance_claim(1028);
    assert_true(was_seen(PROTOCOL_EFFECT_PROMOTE));
    snapshot.role = MEMBER_ROLE_PRIMARY;
    snapshot.replid = (struct redis_replid){{8}};
    inject_snapshot(1040);
    deliver_own_state(1041);
    wake(1300);
    assert_true(was_seen(PROTOCOL_EFFECT_WRITE_FILE));
    write_file(1301);
    for (uint64_t now = 1310; now < 2000; now += 50) {
        inject_tick(now, now);
        write_file(now);
        deliver_own_state(now);
        inject_snapshot(now);
    }
    assert_int_equal(machine.role.state, PROTOCOL_PRIMARY);
    assert_false(protocol_accepts_writes(&machine));
    assert_int_equal(score, RANK_SCORE_CHOSEN);
}

/*
 * It is back in a ring, but not all nodes report. Pacemaker would demote a primary it knew about.
 */
static void early_primary_that_cannot_write_steps_down(void **unused)
{
    promote_early();
    inject_ring(1100, 2, 1, false);
    inject_ring(1200, 3, 2, true);
    seen = 0;
    for (uint64_t now = 1210; now < 8000 && !was_seen(PROTOCOL_EFFECT_SEAL); now += 50) {
        deliver_own_state(now);
        inject_tick(now, now);
        confirm_pause(now);
        inject_snapshot(now);
    }
    assert_true(was_seen(PROTOCOL_EFFECT_SEAL));
}

/* Makes the local server unresponsive, with node 3 as the second witness. */
static void fall_silent(void)
{
    struct protocol_event event = {.kind = PROTOCOL_EVENT_SERVER_SILENT};

    peer[3].suspect = SELF;
    peer[3].suspect_answers = MEMBER_ANSWER_NO;
    inject_state(1050, 3, &peer[3]);
    event.silent_ms = 1500;
    inject(1051, event);
}

static void hang(void)
{
    fall_silent();
    assert_int_equal(machine.outgoing.server, MEMBER_SERVER_HUNG);
}

/* The old primary has crashed, and the other replica has not caught up yet. */
static void hung_primary_with_the_last_copy_is_spared(void **unused)
{
    promote_early();
    fall_silent();
    assert_true(machine.diagnostics.is_last_copy);
    assert_false(was_seen(PROTOCOL_EFFECT_KILL));
}

/* Pacemaker promotes another server without the demotion that would have killed this one. */
static void hung_early_primary_is_killed_before_it_is_reported(void **unused)
{
    promote_early();
    peer[3].epoch = machine.own.epoch;
    peer[3].offset = machine.own.offset;
    hang();
    assert_true(has_effect(PROTOCOL_EFFECT_KILL));
}

/* It would execute the writes queued in its sockets when it resumed. */
static void promotion_waits_until_hung_primary_is_dead(void **unused)
{
    start_as_replica();
    seen = 0;
    lose_primary_as(MEMBER_SERVER_HUNG);
    seal_node_3(1023);
    inject_tick(1024, 1023);
    write_file(1025);
    write_file(1025);
    inject_scheduler_reply(1030, true);
    advance_claim(1031);
    assert_int_equal(machine.role.state, PROTOCOL_PREPARING);
    assert_false(was_seen(PROTOCOL_EFFECT_PROMOTE));
    peer[2].server = MEMBER_SERVER_GONE;
    peer[2].role = MEMBER_ROLE_UNKNOWN;
    inject_state(1040, 2, &peer[2]);
    advance_claim(1041);
    assert_true(was_seen(PROTOCOL_EFFECT_PROMOTE));
    assert_int_equal(history.next.cause, REDIS_CAUSE_HUNG);
}

static void hung_primary_is_killed_when_a_peer_claims(void **unused)
{
    start_as_primary();
    hang();
    assert_false(has_effect(PROTOCOL_EFFECT_KILL));
    peer[3].claim = newest_epoch() + 1;
    inject_state(1060, 3, &peer[3]);
    assert_true(has_effect(PROTOCOL_EFFECT_KILL));
}

/* By then the configuration may have changed, and Pacemaker has had time to act. */
static void scheduler_approval_expires(void **unused)
{
    win_election();
    inject_scheduler_reply(1030, true);
    for (uint64_t now = 1031; now < 2500; now += 50) {
        deliver_own_state(now);
        inject_tick(now, now);
    }
    confirm_pause(2500);
    inject_snapshot(2501);
    deliver_own_state(2502);
    assert_false(was_seen(PROTOCOL_EFFECT_PROMOTE));
}

static void pacemaker_promotion_ends_early_state(void **unused)
{
    struct protocol_event event = {.kind = PROTOCOL_EVENT_REQUEST};

    promote_early();
    event.request = PROTOCOL_REQUEST_PROMOTE;
    event.deadline_ms = 5000;
    inject(1050, event);
    assert_true(has_effect(PROTOCOL_EFFECT_REPLY));
    assert_int_equal(effects.effect[0].result, 0);
    assert_false(machine.early.promoted);
}

/* A node that reconnects must not end the epoch of a promotion that it missed. */
static void reconnected_daemon_waits_for_primary_report(void **unused)
{
    start_as_replica();
    inject(1100, (struct protocol_event){.kind = PROTOCOL_EVENT_GROUP_LOST});
    inject_ring(1200, 1, 3, true);
    peer[2].newest = (struct redis_timeline){.epoch = 5, .replid = {{9}}, .primary = 3};
    peer[2].role = MEMBER_ROLE_REPLICA;
    inject_state(1201, 2, &peer[2]);
    assert_int_equal(newest_epoch(), 5);
    assert_true(machine.record.ended < 5);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(scheduler_approval_is_sufficient),
        cmocka_unit_test(latest_scheduler_reply_counts),
        cmocka_unit_test(no_early_promotion_without_approval),
        cmocka_unit_test(no_early_promotion_after_node_loss),
        cmocka_unit_test(no_early_promotion_if_both_partitions_can_be_quorate),
        cmocka_unit_test(reply_to_earlier_query_is_ignored),
        cmocka_unit_test(hung_primary_is_not_recorded_as_crashed),
        cmocka_unit_test(demotion_without_promotion_triggers_query),
        cmocka_unit_test(switchover_target_is_promoted_after_handover),
        cmocka_unit_test(interim_primary_steps_down_when_forced),
        cmocka_unit_test(unwritable_epoch_file_cancels_force),
        cmocka_unit_test(force_ends_with_the_process),
        cmocka_unit_test(forced_priority_0_server_becomes_ordinary_primary),
        cmocka_unit_test(early_primary_hands_over_to_pacemakers_choice),
        cmocka_unit_test(banned_early_primary_steps_down),
        cmocka_unit_test(priority_0_server_hands_over_newest_data),
        cmocka_unit_test(recovered_epoch_file_is_no_approval),
        cmocka_unit_test(early_primary_that_cannot_write_steps_down),
        cmocka_unit_test(hung_primary_with_the_last_copy_is_spared),
        cmocka_unit_test(hung_early_primary_is_killed_before_it_is_reported),
        cmocka_unit_test(promotion_waits_until_hung_primary_is_dead),
        cmocka_unit_test(hung_primary_is_killed_when_a_peer_claims),
        cmocka_unit_test(scheduler_approval_expires),
        cmocka_unit_test(pacemaker_promotion_ends_early_state),
        cmocka_unit_test(reconnected_daemon_waits_for_primary_report),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
