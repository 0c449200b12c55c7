// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Tests the route that one node computes: its state, its serial, and which replicas are stale.
 */
#include "heartbeat_machine.h"

static struct redis_route current_route(void)
{
    struct redis_route route;

    assert_true(protocol_route(&machine, &route));
    return route;
}

static bool is_stale(uint32_t node)
{
    return protocol_is_stale(&machine, protocol_find_member(&machine, node));
}

static void report_route(uint32_t node, uint64_t serial, enum route_state state)
{
    peer[node].route = (struct redis_route){.serial = serial, .state = state};
    inject_state(machine.now_ms, node, &peer[node]);
}

static void report_gate(struct protocol_gate gate)
{
    inject(machine.now_ms, (struct protocol_event){.kind = PROTOCOL_EVENT_GATE, .gate = gate});
}

/* ---- The local primary ---- */

static void the_primary_opens_its_route_and_tells_the_others(void **state)
{
    start_as_primary();
    assert_int_equal(current_route().state, ROUTE_OPEN);
    assert_int_equal(current_route().gate_port, 0);
    assert_int_equal(machine.outgoing.route.state, ROUTE_OPEN);
    assert_int_equal(machine.outgoing.route.serial, current_route().serial);
}

static void the_serial_grows_only_with_a_change(void **state)
{
    uint64_t serial;

    start_bound(SELF);
    serial = current_route().serial;
    pass(500, ALL);
    assert_int_equal(current_route().serial, serial);
    snapshot.run++; /* The server has restarted, as a replica. */
    snapshot.role = MEMBER_ROLE_REPLICA;
    pass(STEP_MS, ALL);
    assert_int_equal(current_route().state, ROUTE_NONE);
    assert_true(current_route().serial > serial);
}

static void the_route_follows_the_gate(void **state)
{
    struct redis_route route;

    start_as_primary();
    for (uint32_t node = 2; node <= 3; node++) {
        peer[node].vote.is_valid = true;
        inject_state(machine.now_ms, node, &peer[node]);
    }
    machine.record.timelines[0].servers = (struct quorum_servers){3, {1, 2, 3}};
    machine.config.synchronous = true;
    report_gate((struct protocol_gate){.is_known = true, .port = 16379});
    route = current_route();
    assert_int_equal(route.state, ROUTE_OPEN);
    assert_int_equal(route.gate_port, 16379);
    report_gate((struct protocol_gate){.is_known = true, .port = 16379, .has_failed = true});
    assert_int_equal(current_route().state, ROUTE_DRAINING);
    assert_true(current_route().serial > route.serial);
}

/* Restarts the daemon at 2000 ms. It has seen the ring, but has not joined its group. */
static void restart_until_ring(bool is_synchronous)
{
    struct protocol_event record = {.kind = PROTOCOL_EVENT_RECORD, .record = machine.record};

    config.synchronous = is_synchronous;
    start_watch();
    inject(2000, record);
    inject_snapshot(2000);
    inject_members(2000, PROTOCOL_EVENT_RING, 1, 3);
}

static void rejoin(void)
{
    inject_ring(2010, 1, 3, true);
    inject_state(2010, 2, &peer[2]);
    inject_state(2010, 3, &peer[3]);
    deliver_own_state(2010);
    pass(100, RING | DISK);
}

static void a_restarted_primary_continues_with_a_higher_serial(void **state)
{
    uint64_t serial;

    start_as_primary();
    serial = current_route().serial;
    restart_until_ring(false);
    rejoin();
    assert_int_equal(current_route().state, ROUTE_OPEN);
    assert_true(current_route().serial > serial);
}

static void a_restarted_daemon_has_no_route_until_it_knows_its_gate(void **state)
{
    struct redis_route route;

    start_as_primary();
    restart_until_ring(true);
    rejoin();
    assert_false(protocol_route(&machine, &route));
    assert_int_equal(machine.outgoing.route.serial, 0);
}

static void a_restarted_daemon_does_not_drive_readers_away(void **state)
{
    struct redis_route route;

    start_as_primary();
    peer[2].current = true;
    restart_until_ring(false);
    assert_false(protocol_route(&machine, &route) && is_stale(2));
    /* The addresses of the other servers arrive with their state messages. */
    inject_ring(2005, 1, 3, true);
    assert_false(protocol_route(&machine, &route));
    rejoin();
    assert_true(protocol_route(&machine, &route));
    assert_false(is_stale(2));
}

static void a_restarted_daemon_does_not_wait_forever_for_a_silent_one(void **state)
{
    struct redis_route route;

    start_as_primary();
    restart_until_ring(false);
    inject_ring(2005, 1, 3, true);
    pass(1000, RING | DISK);
    assert_true(protocol_route(&machine, &route));
}

/* ---- Another primary ---- */

static void a_replica_repeats_the_latest_route_of_its_primary(void **state)
{
    start_as_replica();
    assert_int_equal(current_route().state, ROUTE_NONE);
    assert_int_equal(current_route().serial, 0);
    report_route(2, 50, ROUTE_OPEN);
    assert_int_equal(current_route().state, ROUTE_OPEN);
    report_route(2, 51, ROUTE_DRAINING);
    report_route(2, 50, ROUTE_OPEN);
    assert_int_equal(current_route().state, ROUTE_DRAINING);
    assert_int_equal(current_route().serial, 51);
    assert_int_equal(machine.outgoing.route.serial, 0);
}

static void an_ended_epoch_cannot_be_reopened(void **state)
{
    start_as_replica();
    report_route(2, 50, ROUTE_OPEN);
    lose_primary();
    report_route(2, 60, ROUTE_OPEN);
    assert_int_equal(current_route().state, ROUTE_NONE);
    assert_true(current_route().serial == ROUTE_SERIAL_FINAL);
}

static void a_silent_primary_gets_no_clients_until_it_is_heard_again(void **state)
{
    start_bound(2);
    report_route(2, 50, ROUTE_OPEN);
    while (!protocol_is_silent(&machine, protocol_find_member(&machine, 2)) &&
           machine.now_ms < 9000)
        pass(STEP_MS, N3);
    assert_int_equal(current_route().state, ROUTE_NONE);
    assert_int_equal(current_route().serial, 50);
    pass(STEP_MS, ALL);
    assert_int_equal(current_route().state, ROUTE_OPEN);
}

static void blocked_heartbeats_alone_do_not_close_the_route(void **state)
{
    start_bound(2);
    report_route(2, 50, ROUTE_OPEN);
    pass(3000, RING | DISK);
    assert_int_equal(current_route().state, ROUTE_OPEN);
}

/* ---- Replicas ---- */

static void report_replica(bool is_current, bool is_busy)
{
    peer[3].current = is_current;
    peer[3].is_busy = is_busy;
    inject_state(machine.now_ms, 3, &peer[3]);
}

static void a_replica_is_stale_after_three_seconds_behind(void **state)
{
    start_bound(SELF);
    report_replica(true, false);
    report_replica(false, false);
    pass(2900, ALL);
    assert_false(is_stale(3));
    pass(200, ALL);
    assert_true(is_stale(3));
    report_replica(true, false);
    assert_false(is_stale(3));
}

static void a_busy_replica_keeps_its_readers(void **state)
{
    start_bound(SELF);
    report_replica(true, false);
    report_replica(false, true);
    pass(5000, ALL);
    assert_false(is_stale(3));
}

static void slow_commands_do_not_excuse_a_replica_that_is_behind_between_them(void **state)
{
    start_bound(SELF);
    report_replica(true, false);
    for (int i = 0; i < 2; i++) {
        report_replica(false, true);
        pass(1000, ALL);
        report_replica(false, false);
        pass(1500, ALL);
    }
    assert_true(is_stale(3));
}

static void a_replica_without_its_daemon_keeps_its_readers_only_for_a_restart(void **state)
{
    start_bound(SELF);
    report_replica(true, false);
    inject_members(machine.now_ms, PROTOCOL_EVENT_GROUP, 1, 2);
    pass(6000, ALL);
    assert_false(is_stale(3));
    pass(1000, ALL);
    assert_true(is_stale(3));
}

static void a_restarted_replica_is_stale_until_it_has_caught_up(void **state)
{
    start_bound(SELF);
    report_replica(true, false);
    peer[3].live = false;
    report_replica(false, false);
    assert_true(is_stale(3));
    pass(3000, ALL);
    peer[3].live = true;
    report_replica(false, false);
    assert_true(is_stale(3));
    report_replica(true, false);
    assert_false(is_stale(3));
}

static void a_restart_of_its_daemon_does_not_give_a_stale_replica_readers(void **state)
{
    start_bound(SELF);
    report_replica(false, false);
    pass(3100, ALL);
    inject_members(machine.now_ms, PROTOCOL_EVENT_GROUP, 1, 2);
    inject_members(machine.now_ms, PROTOCOL_EVENT_GROUP, 1, 3);
    assert_true(is_stale(3));
    report_replica(false, false);
    assert_true(is_stale(3));
}

static void a_daemon_that_is_stopped_before_its_report_leaves_a_stale_replica(void **state)
{
    start_bound(SELF);
    report_replica(true, false);
    inject_members(machine.now_ms + 1, PROTOCOL_EVENT_GROUP, 1, 2);
    inject_members(machine.now_ms + 1, PROTOCOL_EVENT_GROUP, 1, 3);
    assert_false(is_stale(3));
    inject_members(machine.now_ms + 1, PROTOCOL_EVENT_GROUP, 1, 2);
    assert_true(is_stale(3));
}

static void a_restarted_daemon_gives_a_stale_replica_no_readers(void **state)
{
    start_as_primary();
    peer[3].current = false;
    restart_until_ring(false);
    rejoin();
    assert_true(is_stale(3));
}

static void a_returning_node_gets_readers_only_once_it_replicates(void **state)
{
    start_as_primary();
    report_replica(true, false);
    inject_ring(1010, 2, 2, true);
    pass(3100, RING | DISK);
    inject_ring(machine.now_ms, 3, 3, true);
    assert_true(is_stale(3));
    peer[3].ring = 3;
    peer[3].link = MEMBER_LINK_DOWN;
    report_replica(true, false);
    assert_true(is_stale(3));
    peer[3].link = MEMBER_LINK_UP;
    report_replica(true, false);
    assert_false(is_stale(3));
}

static void a_loading_replica_is_stale_at_once(void **state)
{
    start_bound(SELF);
    report_replica(true, false);
    peer[3].server = MEMBER_SERVER_LOADING;
    report_replica(false, false);
    assert_true(is_stale(3));
}

static void a_replica_that_has_rejected_writes_is_stale_until_its_full_sync(void **state)
{
    start_bound(SELF);
    report_replica(true, false);
    peer[3].vote.has_rejected_writes = true;
    report_replica(true, false);
    assert_true(is_stale(3));
    pass(5000, ALL);
    report_replica(true, false);
    assert_true(is_stale(3));
    peer[3].vote.has_rejected_writes = false;
    report_replica(true, false);
    assert_false(is_stale(3));
}

/* Any other server of a standby may serve what it has loaded. */
static void a_standby_server_that_has_loaded_too_little_is_stale(void **state)
{
    start_bound(SELF);
    peer[3].upstream = 1;
    peer[3].live = false;
    report_replica(false, false);
    assert_false(is_stale(3));
    peer[3].files_missing = true;
    report_replica(false, false);
    assert_true(is_stale(3));
}

static void a_replica_outside_the_ring_is_stale_at_once(void **state)
{
    start_as_primary();
    report_replica(true, false);
    inject_ring(1010, 2, 2, true);
    assert_true(is_stale(3));
}

/* ---- A proxy node ---- */

/* Restarts the local node without a vote. The members are 2, 3 and the absent node 4. */
static void start_as_proxy(void)
{
    start_as_replica();
    config.nodes[0] = (struct protocol_node){4, "n4"};
    config.proxy_count = 1;
    config.proxies[0] = (struct protocol_node){SELF, "n1"};
    start_watch();
    inject_ring(2000, 1, 3, true);
    inject_state(2000, 3, &peer[3]);
    report_route(2, 5, ROUTE_OPEN);
}

static void a_proxy_node_ends_no_epoch_by_itself(void **state)
{
    start_as_proxy();
    assert_int_equal(machine.ring.count, 2);
    assert_int_equal(current_route().state, ROUTE_OPEN);
    peer[2].server = MEMBER_SERVER_GONE;
    inject_state(2010, 2, &peer[2]);
    assert_int_equal(machine.record.ended, 0);
    seal_node_3(2020);
    assert_int_equal(current_route().state, ROUTE_NONE);
    assert_false(protocol_is_coordinator(&machine));
    assert_int_equal(seen, 1U << PROTOCOL_EFFECT_SEND_STATE);
}

static void a_proxy_node_forgets_an_epoch_that_no_member_knows(void **state)
{
    start_as_proxy();
    for (uint64_t epoch = 9; epoch >= 8; epoch--) {
        peer[2].epoch = peer[2].newest.epoch = peer[3].newest.epoch = epoch;
        inject_state(machine.now_ms, 3, &peer[3]);
        report_route(2, 5, ROUTE_OPEN);
        assert_int_equal(newest_epoch(), epoch);
        assert_int_equal(current_route().state, ROUTE_OPEN);
    }
}

static void a_proxy_node_reopens_an_epoch_that_only_a_lost_member_had_ended(void **state)
{
    start_as_proxy();
    seal_node_3(2020);
    assert_int_equal(current_route().state, ROUTE_NONE);
    assert_int_equal(current_route().serial, 5);
    inject_ring(2030, 2, 2, true);
    peer[2].ring = 2;
    report_route(2, 5, ROUTE_OPEN);
    assert_int_equal(current_route().state, ROUTE_OPEN);
}

/* Lets the local proxy node fail on the primary for 4 s, while node 3 reaches it. */
static void miss_primary(bool other_proxy_reaches_it)
{
    struct protocol_event probes = {.kind = PROTOCOL_EVENT_CONNECTIVITY};
    struct redis_state_message other = {.ring = 1, .reachability.result_count = 1};
    const struct redis_probe_result reached = {.node = 2, .reached = PATH_BIT(PATH_SERVER)};
    const struct redis_probe_result failed = {.node = 2, .failed = PATH_BIT(PATH_SERVER)};

    start_as_proxy();
    config.nodes[0] = (struct protocol_node){5, "n5"};
    config.proxies[config.proxy_count++] = (struct protocol_node){4, "n4"};
    start_watch();
    inject_ring(2000, 1, 4, true);
    probes.connectivity.peer_count = 1;
    probes.connectivity.peers[0] = (struct path_probes){2, .unanswered = PATH_BIT(PATH_SERVER)};
    peer[3].reachability = (struct redis_reachability){.result_count = 1, .results = {reached}};
    other.reachability.results[0] = other_proxy_reaches_it ? reached : failed;
    for (uint64_t now = 2000; now < 6000; now += 500) {
        inject_state(now, 2, &peer[2]);
        inject_state(now, 3, &peer[3]);
        inject_state(now, 4, &other);
        inject(now, probes);
        deliver_own_state(now);
    }
    assert_int_equal(machine.reachability.state.blocked, PATH_BIT(PATH_TO_PRIMARY));
}

static void a_proxy_node_is_unfit_only_if_another_one_reaches_the_primary(void **state)
{
    miss_primary(true);
    assert_int_equal(protocol_vip_verdict(&machine), VIP_UNFIT);
    miss_primary(false);
    assert_int_equal(protocol_vip_verdict(&machine), VIP_UNJUDGED);
}

static void a_member_ignores_what_a_proxy_node_says_about_epochs(void **state)
{
    struct protocol_event record;

    start_as_replica();
    config.node_count = 2;
    config.proxy_count = 1;
    config.proxies[0] = config.nodes[2];
    record = restart_watch();
    inject(2000, record);
    inject_ring(2000, 1, 3, true);
    peer[3].ended = peer[3].claim = 7;
    report_route(2, 5, ROUTE_OPEN);
    inject_state(2000, 3, &peer[3]);
    assert_null(protocol_find_member(&machine, 3));
    assert_true(machine.record.ended < 7);
    assert_int_equal(machine.claimed, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_primary_opens_its_route_and_tells_the_others),
        cmocka_unit_test(the_serial_grows_only_with_a_change),
        cmocka_unit_test(the_route_follows_the_gate),
        cmocka_unit_test(a_restarted_primary_continues_with_a_higher_serial),
        cmocka_unit_test(a_restarted_daemon_has_no_route_until_it_knows_its_gate),
        cmocka_unit_test(a_restarted_daemon_does_not_drive_readers_away),
        cmocka_unit_test(a_restarted_daemon_does_not_wait_forever_for_a_silent_one),
        cmocka_unit_test(a_replica_repeats_the_latest_route_of_its_primary),
        cmocka_unit_test(an_ended_epoch_cannot_be_reopened),
        cmocka_unit_test(a_silent_primary_gets_no_clients_until_it_is_heard_again),
        cmocka_unit_test(blocked_heartbeats_alone_do_not_close_the_route),
        cmocka_unit_test(a_replica_is_stale_after_three_seconds_behind),
        cmocka_unit_test(a_busy_replica_keeps_its_readers),
        cmocka_unit_test(slow_commands_do_not_excuse_a_replica_that_is_behind_between_them),
        cmocka_unit_test(a_replica_without_its_daemon_keeps_its_readers_only_for_a_restart),
        cmocka_unit_test(a_restarted_replica_is_stale_until_it_has_caught_up),
        cmocka_unit_test(a_restart_of_its_daemon_does_not_give_a_stale_replica_readers),
        cmocka_unit_test(a_daemon_that_is_stopped_before_its_report_leaves_a_stale_replica),
        cmocka_unit_test(a_restarted_daemon_gives_a_stale_replica_no_readers),
        cmocka_unit_test(a_returning_node_gets_readers_only_once_it_replicates),
        cmocka_unit_test(a_loading_replica_is_stale_at_once),
        cmocka_unit_test(a_replica_that_has_rejected_writes_is_stale_until_its_full_sync),
        cmocka_unit_test(a_standby_server_that_has_loaded_too_little_is_stale),
        cmocka_unit_test(a_replica_outside_the_ring_is_stale_at_once),
        cmocka_unit_test(a_proxy_node_ends_no_epoch_by_itself),
        cmocka_unit_test(a_proxy_node_forgets_an_epoch_that_no_member_knows),
        cmocka_unit_test(a_proxy_node_reopens_an_epoch_that_only_a_lost_member_had_ended),
        cmocka_unit_test(a_proxy_node_is_unfit_only_if_another_one_reaches_the_primary),
        cmocka_unit_test(a_member_ignores_what_a_proxy_node_says_about_epochs),
    };

    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
