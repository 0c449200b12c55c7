// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Tests the lease: when a primary is paused and resumed, and what happens to a server that does not
 * pause or does not respond.
 */
#include "protocol_machine.h"

#define CONFIRM_MS 200 /* As in core/lease.c */

/* If its daemon dies, the primary then rejects writes as soon as no replica acknowledges. */
static void primary_requires_one_replica(void **unused)
{
    seen = 0;
    start_as_primary();
    assert_true(was_seen(PROTOCOL_EFFECT_MIN_REPLICAS));
    assert_int_equal(min_replicas, 1);
}

/* Otherwise it would reject writes under heavy load. */
static void primary_with_lease_tolerates_busy_replicas(void **unused)
{
    start_as_primary();
    snapshot.replicas = 2;
    snapshot.replicas_late = true;
    inject_snapshot(1010);
    assert_int_equal(min_replicas, 0);
    snapshot.replicas_late = false;
    inject_snapshot(1020);
    assert_int_equal(min_replicas, 1);
}

static void pause_is_complete_when_lease_expires(void **unused)
{
    start_as_primary();
    wake(1299);
    assert_false(has_effect(PROTOCOL_EFFECT_PAUSE));
    assert_true(effects.wake_ms <= 1300);
    wake(1300);
    assert_true(has_effect(PROTOCOL_EFFECT_PAUSE));
    wake(1499);
    assert_false(has_effect(PROTOCOL_EFFECT_STOP));
    wake(1500);
    assert_true(has_effect(PROTOCOL_EFFECT_STOP));
    wake(4300);
    assert_true(has_effect(PROTOCOL_EFFECT_KILL));
}

/* A replica that resumes late could still acknowledge their writes after a failover. */
static void partitioned_primary_drops_waiting_clients(void **unused)
{
    uint64_t over_ms;

    start_as_primary();
    inject_ring(1100, 2, 1, false);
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

static void stall_in_same_ring_resumes_writes(void **unused)
{
    start_as_primary();
    wake(1300);
    confirm_pause(1310);
    inject_tick(1400, 1399);
    assert_true(has_effect(PROTOCOL_EFFECT_RESUME));
}

/* The other nodes had time to form their own ring, and corosync does not know that yet. */
static void stalled_machine_waits_for_all_reports(void **unused)
{
    start_as_primary();
    wake(9000);
    confirm_pause(9001);
    inject_tick(9002, 9001);
    assert_false(has_effect(PROTOCOL_EFFECT_RESUME));
    for (uint32_t i = 2; i <= 3; i++)
        inject_state(9003, i, &peer[i]);
    deliver_own_state(9004);
    assert_true(has_effect(PROTOCOL_EFFECT_RESUME));
}

/* The server may need as long to resume, and the next tick shows whether the ring survived. */
static void stalled_machine_does_not_kill_its_server(void **unused)
{
    start_as_primary();
    seen = 0;
    wake(9000);
    wake(9000 + CONFIRM_MS);
    assert_true(was_seen(PROTOCOL_EFFECT_STOP));
    assert_false(was_seen(PROTOCOL_EFFECT_KILL));
    inject_tick(9300, 9299);
    for (uint32_t i = 2; i <= 3; i++)
        inject_state(9301, i, &peer[i]);
    deliver_own_state(9302);
    assert_true(has_effect(PROTOCOL_EFFECT_CONTINUE));
}

static void stale_ticks_and_ticks_of_another_ring_grant_no_lease(void **unused)
{
    start_as_primary();
    wake(1300);
    confirm_pause(1310);
    inject_tick(2000, 1400);
    assert_false(has_effect(PROTOCOL_EFFECT_RESUME));
    inject_members(2100, PROTOCOL_EVENT_RING, 2, 1);
    inject_tick(2101, 2099);
    assert_false(has_effect(PROTOCOL_EFFECT_RESUME));
    assert_false(protocol_accepts_writes(&machine));
}

static void new_ring_resumes_after_all_reports(void **unused)
{
    start_as_primary();
    wake(1300);
    confirm_pause(1310);
    inject_ring(5000, 3, 3, true);
    inject_tick(5010, 5009);
    assert_false(has_effect(PROTOCOL_EFFECT_RESUME));
    peer[2].ring = peer[3].ring = 3;
    inject_state(5011, 2, &peer[2]);
    deliver_own_state(5012);
    inject_tick(5013, 5012);
    assert_false(has_effect(PROTOCOL_EFFECT_RESUME));
    inject_state(5014, 3, &peer[3]);
    assert_true(has_effect(PROTOCOL_EFFECT_RESUME));
}

/* Delivers a new ring shortly before the reports would expire, and the first tick shortly after. */
static bool resumes_in_late_ring(bool daemon_stalls)
{
    start_as_primary();
    wake(1300);
    confirm_pause(1310);

    uint64_t ring_ms = machine.lease.lost_ms + machine.config.ring_change_ms - 20;
    for (uint64_t now = 1350; !daemon_stalls && now < ring_ms; now += 50)
        wake(now);
    inject_ring(ring_ms, 3, 3, true);
    for (uint32_t i = 2; i <= 3; i++) {
        peer[i].ring = 3;
        inject_state(ring_ms, i, &peer[i]);
    }
    wake(ring_ms + 40);
    deliver_own_state(ring_ms + 40);
    inject_tick(ring_ms + 50, ring_ms + 49);
    return has_effect(PROTOCOL_EFFECT_RESUME);
}

static void reports_of_a_new_ring_are_kept(void **unused)
{
    assert_true(resumes_in_late_ring(false));
}

static void reports_that_waited_for_a_stalled_daemon_expire(void **unused)
{
    assert_false(resumes_in_late_ring(true));
}

/* A replica sends no ticks, so their absence means nothing. */
static void replica_without_lease_keeps_reports(void **unused)
{
    start_as_replica();
    peer[2].current = true;
    inject_state(1014, 2, &peer[2]);
    snapshot.link = MEMBER_LINK_DOWN;
    for (uint64_t now = 1500; now < 9000; now += 500)
        inject_snapshot(now);
    peer[2].offset = snapshot.offset = 500;
    inject_state(9000, 2, &peer[2]);
    assert_false(machine.ring.current);
    snapshot.link = MEMBER_LINK_UP;
    inject_snapshot(9000);
    assert_true(machine.ring.current);
}

/* Corosync keeps running, so it does not repeat the quorum notification. */
static void brief_cpg_disconnect_has_no_lasting_effect(void **unused)
{
    start_as_primary();
    inject(1100, (struct protocol_event){.kind = PROTOCOL_EVENT_GROUP_LOST});
    assert_true(has_effect(PROTOCOL_EFFECT_PAUSE));
    assert_false(has_effect(PROTOCOL_EFFECT_SCORE)); /* Otherwise Pacemaker would move the role. */
    confirm_pause(1101);
    seen = 0;
    inject_members(1200, PROTOCOL_EVENT_RING, 1, 3);
    assert_true(has_effect(PROTOCOL_EFFECT_SEND_STATE));
    inject_members(1201, PROTOCOL_EVENT_GROUP, 1, 3);
    deliver_own_state(1202);
    inject_tick(1203, 1202);
    inject_state(1204, 2, &peer[2]);
    assert_false(was_seen(PROTOCOL_EFFECT_RESUME));
    inject_state(1205, 3, &peer[3]);
    assert_true(has_effect(PROTOCOL_EFFECT_RESUME));
}

static void lasting_cpg_disconnect_costs_the_role(void **unused)
{
    start_as_primary();
    inject(1100, (struct protocol_event){.kind = PROTOCOL_EVENT_GROUP_LOST});
    /* Another failed attempt to reconnect */
    inject(1900, (struct protocol_event){.kind = PROTOCOL_EVENT_GROUP_LOST});
    assert_int_equal(score, RANK_SCORE_CHOSEN);
    wake(2100);
    assert_int_equal(score, RANK_SCORE_NEVER);
}

static void higher_epoch_keeps_primary_paused(void **unused)
{
    start_as_primary();
    peer[2].newest = (struct redis_timeline){.epoch = 2, .replid = {{8}}, .primary = 2};
    inject_state(1050, 2, &peer[2]);
    assert_true(has_effect(PROTOCOL_EFFECT_PAUSE));
    assert_true(protocol_is_deposed(&machine));
    wake(1050 + PROTOCOL_WAIT_MS);
    assert_int_equal(score, RANK_SCORE_NEVER);
}

static void deposed_primary_is_sealed_without_a_demote_request(void **unused)
{
    start_as_primary();
    peer[2].newest = (struct redis_timeline){.epoch = 2, .replid = {{8}}, .primary = 2};
    peer[2].link = MEMBER_LINK_DOWN;
    peer[3].link = MEMBER_LINK_DOWN;
    inject_state(1049, 3, &peer[3]);
    seen = 0;
    inject_state(1050, 2, &peer[2]);
    confirm_pause(1051);
    inject_snapshot(1052);
    assert_true(was_seen(PROTOCOL_EFFECT_SEAL));
    assert_false(was_seen(PROTOCOL_EFFECT_RESUME));
    assert_false(was_seen(PROTOCOL_EFFECT_KILL));
}

static void links_extend_but_never_grant_a_lease(void **unused)
{
    struct protocol_event links = {.kind = PROTOCOL_EVENT_LINKS};

    start_as_primary();
    wake(1150);
    assert_true(has_effect(PROTOCOL_EFFECT_POLL_LINKS));
    links.members.count = 1;
    links.members.id[0] = 2;
    links.at_ms = 1200;
    inject(1201, links);
    wake(1400);
    assert_false(has_effect(PROTOCOL_EFFECT_PAUSE));
    links.members.count = 0;
    links.at_ms = 1400;
    inject(1401, links);
    wake(1500);
    assert_true(has_effect(PROTOCOL_EFFECT_PAUSE));
    confirm_pause(1501);
    links.members.count = 1;
    links.at_ms = 2000;
    inject(2001, links);
    assert_false(has_effect(PROTOCOL_EFFECT_RESUME));
}

static void brief_stall_keeps_score(void **unused)
{
    start_as_primary();
    seen = 0;
    wake(1300);
    confirm_pause(1310);
    assert_false(protocol_accepts_writes(&machine));
    assert_false(was_seen(PROTOCOL_EFFECT_SCORE));
    wake(2300);
    assert_int_equal(score, RANK_SCORE_NEVER);
}

/* The daemon restarts next to an unresponsive server while no other node is reachable. */
static void possible_primary_that_never_responded_is_stopped(void **unused)
{
    for (int before = 0; before < 2; before++) {
        start_as_primary();
        config.was_primary = before;
        inject(2000, restart_watch());
        wake(2000 + CONFIRM_MS);
        assert_int_equal(was_seen(PROTOCOL_EFFECT_STOP), before);
        assert_false(was_seen(PROTOCOL_EFFECT_KILL));
        wake(2000 + 3000);
        assert_int_equal(was_seen(PROTOCOL_EFFECT_KILL), before);
    }
}

static void hang_lasts_while_second_witness_confirms_it(void **unused)
{
    struct protocol_event silent = {.kind = PROTOCOL_EVENT_SERVER_SILENT, .silent_ms = 1500};

    start_as_primary();
    inject(1010, silent);
    assert_int_equal(machine.outgoing.server, MEMBER_SERVER_RESPONDING);
    peer[2].suspect = SELF;
    peer[2].suspect_answers = MEMBER_ANSWER_NO;
    inject_state(1020, 2, &peer[2]);
    inject(1030, silent);
    assert_int_equal(machine.outgoing.server, MEMBER_SERVER_HUNG);
    peer[2].suspect_answers = MEMBER_ANSWER_UNKNOWN;
    inject_state(1040, 2, &peer[2]);
    inject(1050, silent);
    assert_int_equal(machine.outgoing.server, MEMBER_SERVER_HUNG);
    peer[2].suspect_answers = MEMBER_ANSWER_YES;
    inject_state(1060, 2, &peer[2]);
    inject(1070, silent);
    assert_int_equal(machine.outgoing.server, MEMBER_SERVER_RESPONDING);
    snapshot.loading = true; /* It was restarted meanwhile. */
    inject_snapshot(1080);
    peer[2].suspect_answers = MEMBER_ANSWER_NO;
    inject_state(1090, 2, &peer[2]);
    inject(1100, silent);
    peer[2].suspect_answers = MEMBER_ANSWER_YES;
    inject_state(1110, 2, &peer[2]);
    inject(1120, silent);
    assert_int_equal(machine.outgoing.server, MEMBER_SERVER_LOADING);
}

/* It may have the only copy of a write, and is continued when the ring works again. */
static void server_stopped_by_its_daemon_is_not_hung(void **unused)
{
    struct protocol_event silent = {.kind = PROTOCOL_EVENT_SERVER_SILENT, .silent_ms = 1500};

    start_as_primary();
    inject(1010, silent);
    assert_int_equal(machine.outgoing.suspect, SELF);
    wake(1300);
    wake(1500);
    assert_true(has_effect(PROTOCOL_EFFECT_STOP));
    peer[2].suspect = SELF;
    peer[2].suspect_answers = MEMBER_ANSWER_NO;
    inject_state(1510, 2, &peer[2]);
    inject(1520, silent);
    assert_int_equal(machine.outgoing.server, MEMBER_SERVER_RESPONDING);
    assert_int_equal(machine.outgoing.suspect, 0); /* No witness needs to probe it. */
}

/* The other nodes consider its epoch ended and cannot continue until it is paused. */
static void server_that_peers_wait_for_is_continued(void **unused)
{
    start_as_primary();
    wake(1300);
    wake(1500);
    assert_true(has_effect(PROTOCOL_EFFECT_STOP));
    peer[2].ended = 1;
    inject_state(1510, 2, &peer[2]);
    seen = 0;
    inject_tick(1600, 1599);
    assert_true(was_seen(PROTOCOL_EFFECT_CONTINUE));
    wake(3000);
    assert_false(protocol_accepts_writes(&machine));
}

/* It would never confirm a pause. */
static void server_that_refuses_its_daemon_is_not_waited_for(void **unused)
{
    struct protocol_event silent = {.kind = PROTOCOL_EVENT_SERVER_SILENT, .silent_ms = 1500};

    start_as_primary();
    inject(1200, (struct protocol_event){.kind = PROTOCOL_EVENT_SERVER_REFUSES});
    wake(1300);
    wake(1500);
    assert_true(has_effect(PROTOCOL_EFFECT_STOP));
    peer[2].ended = 1;
    peer[2].suspect = SELF;
    peer[2].suspect_answers = MEMBER_ANSWER_NO;
    inject_state(1510, 2, &peer[2]);
    seen = 0;
    inject_tick(1600, 1599);
    inject(1700, silent);
    assert_false(was_seen(PROTOCOL_EFFECT_CONTINUE));
    assert_int_equal(machine.outgoing.server, MEMBER_SERVER_HUNG);
}

static void sentinel_quorum_is_a_second_witness(void **unused)
{
    struct protocol_event silent = {.kind = PROTOCOL_EVENT_SERVER_SILENT, .silent_ms = 1500};
    struct protocol_event sentinel = {.kind = PROTOCOL_EVENT_WITNESS};

    start_as_primary();
    sentinel.answer = MEMBER_ANSWER_NO;
    inject(1010, sentinel);
    assert_int_equal(machine.outgoing.server,
                     MEMBER_SERVER_RESPONDING); /* A running script does not count as silence. */
    silent.silent_ms = 900;
    inject(1020, silent);
    assert_int_equal(machine.outgoing.server, MEMBER_SERVER_RESPONDING);
    silent.silent_ms = 1000;
    inject(1030, silent);
    assert_int_equal(machine.outgoing.server, MEMBER_SERVER_HUNG);
    sentinel.answer = MEMBER_ANSWER_UNKNOWN; /* Its sentinel-feed has exited. */
    inject(1040, sentinel);
    inject(1050, silent);
    assert_int_equal(machine.outgoing.server, MEMBER_SERVER_HUNG);
    sentinel.answer = MEMBER_ANSWER_YES;
    inject(1060, sentinel);
    inject(1070, silent);
    assert_int_equal(machine.outgoing.server, MEMBER_SERVER_RESPONDING);
}

static void either_second_witness_is_sufficient(void **unused)
{
    struct protocol_event silent = {.kind = PROTOCOL_EVENT_SERVER_SILENT, .silent_ms = 1500};
    struct protocol_event sentinel = {.kind = PROTOCOL_EVENT_WITNESS, .answer = MEMBER_ANSWER_YES};

    start_as_primary();
    peer[2].suspect = SELF;
    peer[2].suspect_answers = MEMBER_ANSWER_NO;
    inject_state(1010, 2, &peer[2]);
    inject(1020, sentinel);
    inject(1030, silent);
    assert_int_equal(machine.outgoing.server, MEMBER_SERVER_HUNG);
    peer[2].suspect_answers = MEMBER_ANSWER_YES;
    inject_state(1040, 2, &peer[2]);
    sentinel.answer = MEMBER_ANSWER_NO;
    inject(1050, sentinel);
    inject(1060, silent);
    assert_int_equal(machine.outgoing.server, MEMBER_SERVER_HUNG);
}

/* The lease is back and no other daemon is running, so nothing contradicts this primary. */
static void silent_primary_with_lease_is_not_killed(void **unused)
{
    start_as_primary();
    config.was_primary = true;
    inject(2000, restart_watch());
    inject_ring(2010, 1, 3, true);
    for (uint64_t now = 2020; now < 9000; now += 100)
        inject_tick(now, now);
    assert_true(was_seen(PROTOCOL_EFFECT_STOP));
    assert_false(was_seen(PROTOCOL_EFFECT_KILL));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(primary_requires_one_replica),
        cmocka_unit_test(primary_with_lease_tolerates_busy_replicas),
        cmocka_unit_test(pause_is_complete_when_lease_expires),
        cmocka_unit_test(partitioned_primary_drops_waiting_clients),
        cmocka_unit_test(stall_in_same_ring_resumes_writes),
        cmocka_unit_test(stalled_machine_waits_for_all_reports),
        cmocka_unit_test(stalled_machine_does_not_kill_its_server),
        cmocka_unit_test(stale_ticks_and_ticks_of_another_ring_grant_no_lease),
        cmocka_unit_test(new_ring_resumes_after_all_reports),
        cmocka_unit_test(reports_of_a_new_ring_are_kept),
        cmocka_unit_test(reports_that_waited_for_a_stalled_daemon_expire),
        cmocka_unit_test(replica_without_lease_keeps_reports),
        cmocka_unit_test(brief_cpg_disconnect_has_no_lasting_effect),
        cmocka_unit_test(lasting_cpg_disconnect_costs_the_role),
        cmocka_unit_test(higher_epoch_keeps_primary_paused),
        cmocka_unit_test(deposed_primary_is_sealed_without_a_demote_request),
        cmocka_unit_test(links_extend_but_never_grant_a_lease),
        cmocka_unit_test(brief_stall_keeps_score),
        cmocka_unit_test(possible_primary_that_never_responded_is_stopped),
        cmocka_unit_test(hang_lasts_while_second_witness_confirms_it),
        cmocka_unit_test(server_stopped_by_its_daemon_is_not_hung),
        cmocka_unit_test(server_that_peers_wait_for_is_continued),
        cmocka_unit_test(server_that_refuses_its_daemon_is_not_waited_for),
        cmocka_unit_test(sentinel_quorum_is_a_second_witness),
        cmocka_unit_test(either_second_witness_is_sufficient),
        cmocka_unit_test(silent_primary_with_lease_is_not_killed),
    };

    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
