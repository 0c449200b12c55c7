// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Tests the policies for an isolated primary and for a node that clients cannot reach.
 */
#include "protocol_machine.h"

#define POLL_MS    100
#define START_MS   20000 /* Later than any interval that is counted from time 0. */
#define COOLDOWN_S 600

static struct connectivity connectivity;
static uint64_t now;
static bool clients_write;

static void send_event(enum protocol_event_kind kind)
{
    snapshot.order = last_command;
    inject(now, (struct protocol_event){
                    .kind = kind, .snapshot = snapshot, .connectivity = connectivity});
}

/* Polls the server for a while, with a valid lease. */
static void run_for(uint64_t duration_ms)
{
    for (uint64_t end = now + duration_ms; now < end;) {
        now += POLL_MS;
        snapshot.changes += clients_write;
        inject_tick(now, now);
        send_event(PROTOCOL_EVENT_SNAPSHOT);
    }
}

/* Starts with a primary to which clients have just stopped writing. */
static int setup(void **unused)
{
    wall_clock_s = 0;
    start_as_primary();
    snapshot.memory_capacity = UINT64_MAX;
    connectivity = (struct connectivity){.vip_follows_primary = true};
    now = 1000;
    clients_write = true;
    run_for(START_MS - now);
    clients_write = false;
    seen = 0;
    return 0;
}

static void lose_replicas(void)
{
    snapshot.replicas = 0;
    connectivity.remote_link_works = true;
    run_for(3000);
    assert_false(was_seen(PROTOCOL_EFFECT_PROBE_ENDPOINTS));
    run_for(POLL_MS);
}

static void a_primary_that_no_node_reaches_is_isolated(void **unused)
{
    lose_replicas();
    assert_true(was_seen(PROTOCOL_EFFECT_PROBE_ENDPOINTS));
    send_event(PROTOCOL_EVENT_PROBED);
    assert_true(was_seen(PROTOCOL_EFFECT_ISOLATE));
    assert_true(protocol_is_isolated(&machine, now + 9999));
    assert_false(protocol_is_isolated(&machine, now + 10000));
    send_event(PROTOCOL_EVENT_SERVER_GONE);
    assert_false(protocol_is_isolated(&machine, now));
}

static void one_working_link_prevents_isolation(void **unused)
{
    lose_replicas();
    connectivity.local_link_works = true;
    send_event(PROTOCOL_EVENT_PROBED);
    assert_false(was_seen(PROTOCOL_EFFECT_ISOLATE));
}

static void a_failure_of_all_links_is_not_isolation(void **unused)
{
    lose_replicas();
    connectivity.remote_link_works = false;
    send_event(PROTOCOL_EVENT_PROBED);
    assert_false(was_seen(PROTOCOL_EFFECT_ISOLATE));
}

static void a_write_during_the_probe_prevents_isolation(void **unused)
{
    lose_replicas();
    clients_write = true;
    run_for(POLL_MS);
    send_event(PROTOCOL_EVENT_PROBED);
    assert_false(was_seen(PROTOCOL_EFFECT_ISOLATE));
}

static void a_lost_carrier_isolates_after_one_lease(void **unused)
{
    connectivity.server_has_no_carrier = true;
    run_for(POLL_MS + PROTOCOL_LEASE_MS);
    assert_false(was_seen(PROTOCOL_EFFECT_ISOLATE));
    run_for(POLL_MS);
    assert_true(was_seen(PROTOCOL_EFFECT_ISOLATE));
    assert_false(was_seen(PROTOCOL_EFFECT_PROBE_ENDPOINTS));
}

static void isolation_waits_for_the_cooldown(void **unused)
{
    machine.record.timelines[0].cause = REDIS_CAUSE_HUNG;
    wall_clock_s = COOLDOWN_S - 1;
    connectivity.server_has_no_carrier = true;
    run_for(2000);
    assert_false(was_seen(PROTOCOL_EFFECT_ISOLATE));
    wall_clock_s = COOLDOWN_S;
    run_for(POLL_MS);
    assert_true(was_seen(PROTOCOL_EFFECT_ISOLATE));
}

/* Waits for the probe round that a lack of writes triggers, and prepares results that fail it. */
static void start_failing_probe(void)
{
    connectivity.vip_arrived_ms = 1000;
    connectivity.vip_was_reachable = true;
    run_for(3000 - POLL_MS);
    assert_false(was_seen(PROTOCOL_EFFECT_PROBE_ENDPOINTS));
    run_for(POLL_MS);
    assert_true(was_seen(PROTOCOL_EFFECT_PROBE_ENDPOINTS));
    connectivity.failed_nodes = 2;
    connectivity.primary_responds = true;
}

static bool is_unreachable_after_probe(void)
{
    send_event(PROTOCOL_EVENT_PROBED);
    run_for(POLL_MS);
    return machine.reachability.outage_ms != 0;
}

static void an_unreachable_primary_is_full_until_a_client_writes(void **unused)
{
    start_failing_probe();
    assert_true(is_unreachable_after_probe());
    assert_true(machine.outgoing.full);
    assert_int_equal(machine.outgoing.memory_capacity, 0);
    assert_int_equal(machine.outgoing.unreachable_ms, now - START_MS);
    clients_write = true;
    run_for(POLL_MS);
    assert_false(machine.outgoing.full);
}

static void a_vip_of_haproxy_does_not_move_the_primary(void **unused)
{
    connectivity.vip_follows_primary = false;
    start_failing_probe();
    assert_true(is_unreachable_after_probe());
    assert_false(machine.outgoing.full);
}

static void one_failed_node_is_not_enough(void **unused)
{
    start_failing_probe();
    connectivity.failed_nodes = 1;
    assert_false(is_unreachable_after_probe());
}

static void a_stalled_haproxy_is_not_a_network_failure(void **unused)
{
    start_failing_probe();
    connectivity.haproxy_is_stalled = true;
    assert_false(is_unreachable_after_probe());
}

static void a_vip_that_has_never_worked_stays(void **unused)
{
    start_failing_probe();
    connectivity.vip_was_reachable = false;
    assert_false(is_unreachable_after_probe());
}

static void unreachability_waits_for_the_cooldown(void **unused)
{
    machine.record.timelines[0].cause = REDIS_CAUSE_UNREACHABLE;
    start_failing_probe();
    assert_false(is_unreachable_after_probe());
}

static void a_lost_carrier_makes_the_node_unreachable_at_once(void **unused)
{
    connectivity.vips_have_no_carrier = true;
    run_for(POLL_MS);
    assert_true(machine.outgoing.full);
    assert_int_equal(machine.outgoing.unreachable_ms, 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(a_primary_that_no_node_reaches_is_isolated, setup),
        cmocka_unit_test_setup(one_working_link_prevents_isolation, setup),
        cmocka_unit_test_setup(a_failure_of_all_links_is_not_isolation, setup),
        cmocka_unit_test_setup(a_write_during_the_probe_prevents_isolation, setup),
        cmocka_unit_test_setup(a_lost_carrier_isolates_after_one_lease, setup),
        cmocka_unit_test_setup(isolation_waits_for_the_cooldown, setup),
        cmocka_unit_test_setup(an_unreachable_primary_is_full_until_a_client_writes, setup),
        cmocka_unit_test_setup(a_vip_of_haproxy_does_not_move_the_primary, setup),
        cmocka_unit_test_setup(one_failed_node_is_not_enough, setup),
        cmocka_unit_test_setup(a_stalled_haproxy_is_not_a_network_failure, setup),
        cmocka_unit_test_setup(a_vip_that_has_never_worked_stays, setup),
        cmocka_unit_test_setup(unreachability_waits_for_the_cooldown, setup),
        cmocka_unit_test_setup(a_lost_carrier_makes_the_node_unreachable_at_once, setup),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
