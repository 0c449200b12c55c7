// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Tests the judgment of reachability, on the primary of three servers that also holds the VIP.
 */
#include "protocol_machine.h"

#define POLL_MS    100
#define VERDICT_MS 4000 /* This is enough for a verdict and its consequences. */
#define SERVER     PATH_BIT(PATH_SERVER)
#define GATE       PATH_BIT(PATH_GATE)
#define FRONTEND   PATH_BIT(PATH_FRONTEND)
#define VIP        PATH_BIT(PATH_VIP)

static struct connectivity connectivity;
static const struct redis_reachability *const verdict = &machine.outgoing.reachability;
static unsigned failing[4][4]; /* The paths that fail from one node to another */
static bool clients_write, replicates;
static uint64_t now;

static struct redis_probe_result probe(uint32_t from, uint32_t to)
{
    unsigned paths = SERVER | GATE | FRONTEND | (to == SELF && *connectivity.targets.vip ? VIP : 0);

    return (struct redis_probe_result){to, (uint16_t)(paths & ~failing[from][to]),
                                       (uint16_t)(paths & failing[from][to])};
}

/* Lets time pass with a valid lease, while all nodes probe and report. */
static void run_for(uint64_t duration_ms)
{
    for (uint64_t end = now + duration_ms; now < end;) {
        now += POLL_MS;
        snapshot.changes += clients_write;
        snapshot.offset++;
        inject_tick(now, now);
        inject_snapshot(now);
        for (uint32_t i = 2; i <= 3; i++) {
            connectivity.peers[i - 2] = (struct path_probes){
                .node = i, .accepted = probe(SELF, i).reached, .unanswered = probe(SELF, i).failed};
            peer[i].reachability.results[0] = probe(i, SELF);
            peer[i].reachability.results[1] = probe(i, 5 - i);
            peer[i].offset += replicates;
            inject_state(now, i, &peer[i]);
        }
        inject(now, (struct protocol_event){.kind = PROTOCOL_EVENT_CONNECTIVITY,
                                            .connectivity = connectivity});
        deliver_own_state(now);
    }
}

static void setup_with(void (*start_in_role)(void))
{
    start_in_role();
    memset(failing, 0, sizeof(failing));
    connectivity = (struct connectivity){.targets = {.port = {6379, 16379}, .vip = "192.0.2.10"},
                                         .peer_count = 2};
    peer[2].reachability = (struct redis_reachability){.targets.port = {6379}, .result_count = 2};
    peer[3].reachability = peer[2].reachability;
    clients_write = replicates = true;
    now = 1000;
    run_for(1000);
}

static int setup(void **unused)
{
    setup_with(start_as_primary);
    return 0;
}

static void block(uint32_t node, unsigned paths)
{
    for (uint32_t from = 1; from <= 3; from++)
        failing[from][node] = paths;
}

static void block_everywhere(unsigned paths)
{
    for (uint32_t node = 1; node <= 3; node++)
        block(node, paths);
}

/* Waits for a verdict, and returns the node to which the role is to move, or 0. */
static uint32_t successor(void)
{
    run_for(VERDICT_MS);
    return machine.outgoing.move_to;
}

static void blocked_primary_hands_over(void **unused)
{
    block(SELF, SERVER);
    assert_int_equal(successor(), 2);
    assert_false(verdict->is_isolated);
    assert_true(machine.outgoing.full);
    assert_int_equal(machine.outgoing.memory_capacity, 0);
    assert_int_equal(machine.diagnostics.unreachable_ms, 3500);
    assert_int_equal(protocol_vip_verdict(&machine), VIP_OBSERVED);
    block(SELF, 0);
    run_for(PROTOCOL_PROBE_INTERVAL_MS);
    assert_int_equal(machine.outgoing.move_to, 2);
    assert_int_equal(successor(), 0);
    assert_false(machine.outgoing.full);
}

static void unfit_replica_is_not_the_successor(void **unused)
{
    block(SELF, GATE);
    peer[2].reachability.is_unfit_as_primary = true;
    assert_int_equal(successor(), 3);
}

static void one_observer_is_not_enough(void **unused)
{
    failing[2][SELF] = SERVER | VIP;
    assert_int_equal(successor(), 0);
    assert_int_equal(verdict->blocked, 0);
}

static void the_same_fault_everywhere_moves_nothing(void **unused)
{
    block_everywhere(SERVER | FRONTEND | VIP);
    assert_int_equal(successor(), 0);
    assert_int_equal(verdict->blocked, SERVER | FRONTEND | VIP);
    assert_int_equal(verdict->unfit, 0);
}

static void busy_port_is_not_blocked(void **unused)
{
    block(SELF, SERVER | VIP);
    connectivity.local.excused = SERVER | VIP;
    assert_int_equal(successor(), 0);
    assert_int_equal(verdict->blocked, 0);
}

static void gate_needs_connections_to_the_replicas(void **unused)
{
    failing[SELF][2] = SERVER;
    assert_int_equal(successor(), 0);
    failing[SELF][3] = SERVER;
    peer[2].reachability.excused = peer[3].reachability.excused = SERVER;
    assert_int_equal(successor(), 0);
    peer[2].reachability.excused = peer[3].reachability.excused = 0;
    assert_int_equal(successor(), 2);
}

static void role_moves_with_a_colocated_vip(void **unused)
{
    block(SELF, VIP);
    assert_int_equal(successor(), 0);
    assert_int_equal(protocol_vip_verdict(&machine), VIP_UNFIT);
    assert_false(machine.outgoing.full);
    connectivity.local.vip_follows_primary = true;
    assert_int_equal(successor(), 2);
    *connectivity.targets.vip = '\0'; /* It is stopped before the demotion. */
    assert_int_equal(successor(), 2);
}

static void previous_holder_needs_evidence_and_a_cooldown(void **unused)
{
    block(SELF, FRONTEND | VIP);
    run_for(VERDICT_MS);
    *connectivity.targets.vip = '\0';
    run_for(120000);
    block(SELF, 0);
    run_for(9000);
    assert_int_equal(protocol_vip_verdict(&machine), VIP_UNFIT);
    run_for(2000);
    assert_int_equal(protocol_vip_verdict(&machine), VIP_UNJUDGED);
}

static void client_path_that_never_worked_proves_nothing(void **unused)
{
    machine.reachability.verified = PATHS_BACKEND;
    block_everywhere(SERVER | FRONTEND);
    run_for(VERDICT_MS);
    assert_int_equal(redis_probe_result_for(verdict, 2).failed, SERVER);
}

static void lost_carrier_needs_no_observer(void **unused)
{
    connectivity.local.no_carrier = SERVER;
    run_for(PROTOCOL_WAIT_MS + POLL_MS);
    assert_true(verdict->is_isolated);
    assert_true(machine.outgoing.full);
    assert_int_equal(machine.diagnostics.unreachable_ms, 1);
    assert_int_equal(machine.outgoing.move_to, 2);
}

static void isolated_primary_chooses_the_newest_replica(void **unused)
{
    block(SELF, SERVER);
    replicates = false;
    peer[3].offset++;
    assert_int_equal(successor(), 3);
    assert_true(verdict->is_isolated);
}

static void isolated_primary_keeps_the_only_copy_of_a_confirmed_write(void **unused)
{
    block(SELF, SERVER);
    replicates = false;
    peer[3].live = false;
    assert_int_equal(successor(), 0);
}

/* Closes all firewalls for a minute, and then opens those of the replicas. */
static void repair_the_replicas_first(void)
{
    block_everywhere(SERVER);
    replicates = false;
    run_for(60000);
    block(2, 0);
    block(3, 0);
}

static void a_minute_of_writes_is_not_given_up(void **unused)
{
    repair_the_replicas_first();
    assert_int_equal(successor(), 0);
}

static void a_minute_without_writes_costs_nothing(void **unused)
{
    clients_write = false;
    repair_the_replicas_first();
    assert_int_equal(successor(), 2);
}

static void restarted_daemon_isolates_its_primary(void **unused)
{
    block(SELF, SERVER);
    replicates = false;
    run_for(POLL_MS);
    memset(&machine.isolation, 0, sizeof(machine.isolation));
    assert_int_equal(successor(), 2);
}

static void holder_that_cannot_be_judged_does_not_restrain_vrrp(void **unused)
{
    block_everywhere(FRONTEND | VIP);
    run_for(POLL_MS);
    assert_int_equal(protocol_vip_verdict(&machine), VIP_OBSERVED);
    peer[3].reachability.unfit = FRONTEND;
    run_for(POLL_MS);
    assert_int_equal(protocol_vip_verdict(&machine), VIP_UNJUDGED);
}

/* Returns true if the VIP is found unfit in ten cycles of failing for a second and then working. */
static bool is_caught_flapping(uint64_t working_ms)
{
    for (int i = 0; i < 10; i++) {
        block(SELF, 0);
        run_for(working_ms);
        block(SELF, VIP);
        run_for(1000);
        if (verdict->unfit)
            return true;
    }
    return false;
}

static void frequent_short_failures_add_up(void **unused)
{
    assert_false(is_caught_flapping(5000));
    assert_true(is_caught_flapping(1000));
}

/* Each observer loses every other probe, and both lose one only now and then. */
static void packet_loss_adds_up_for_each_observer(void **unused)
{
    for (unsigned round = 0; round < 24 && !verdict->unfit; round++) {
        failing[2][SELF] = round % 2 ? VIP : 0;
        failing[3][SELF] = round % 2 == 0 || round % 8 == 7 ? VIP : 0;
        run_for(PROTOCOL_PROBE_TIMEOUT_MS);
    }
    assert_int_equal(verdict->unfit, VIP);
}

static void one_bad_link_and_a_lost_probe_are_not_enough(void **unused)
{
    failing[2][SELF] = VIP;
    run_for(60000);
    failing[3][SELF] = VIP;
    run_for(PROTOCOL_PROBE_TIMEOUT_MS);
    assert_int_equal(verdict->unfit, 0);
}

static void flapping_outbound_path_adds_up(void **unused)
{
    for (int i = 0; i < 4; i++) {
        failing[SELF][2] = failing[SELF][3] = 0;
        run_for(500);
        failing[SELF][2] = failing[SELF][3] = SERVER;
        run_for(1500);
    }
    assert_int_equal(verdict->unfit, PATH_BIT(PATH_TO_REPLICAS));
}

/* Returns true if the release of the VIP is sent although another message has just been. */
static bool is_release_sent_at_once(void)
{
    machine.sent.at_ms = now;
    *connectivity.targets.vip = '\0';
    seen = 0;
    inject(now, (struct protocol_event){.kind = PROTOCOL_EVENT_CONNECTIVITY,
                                        .connectivity = connectivity});
    return was_seen(PROTOCOL_EFFECT_SEND_STATE);
}

/* Until the primary closes this node's blocked workers, they take the next holder's jobs. */
static void holder_that_misses_the_primary_reports_its_release_at_once(void **unused)
{
    run_for(1000);
    assert_false(is_release_sent_at_once());

    setup_with(start_as_replica);
    failing[SELF][2] = SERVER;
    run_for(VERDICT_MS);
    assert_int_equal(verdict->unfit, PATH_BIT(PATH_TO_PRIMARY));
    assert_true(is_release_sent_at_once());
}

static void verdict_survives_the_wire(void **unused)
{
    struct redis_message sent = {.kind = REDIS_MESSAGE_STATE}, received;
    uint8_t bytes[REDIS_MESSAGE_SIZE];
    int length;

    isolated_primary_chooses_the_newest_replica(unused);
    sent.state = machine.outgoing;
    sent.state.holder_count = REDIS_MEMBERS_MAX;
    sent.state.reachability.result_count = PATH_PEERS_MAX;
    sent.state.newest.servers.count = QUORUM_SERVERS_MAX;
    length = redis_message_encode(&sent, bytes, sizeof(bytes));
    assert_true(length > 0);
    assert_int_equal(redis_message_decode(bytes, (size_t)length, &received), length);
    assert_memory_equal(received.state.reachability.results, verdict->results,
                        sizeof(verdict->results));
    assert_string_equal(received.state.reachability.targets.vip, "192.0.2.10");
    assert_true(received.state.reachability.is_isolated);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(blocked_primary_hands_over, setup),
        cmocka_unit_test_setup(unfit_replica_is_not_the_successor, setup),
        cmocka_unit_test_setup(one_observer_is_not_enough, setup),
        cmocka_unit_test_setup(the_same_fault_everywhere_moves_nothing, setup),
        cmocka_unit_test_setup(busy_port_is_not_blocked, setup),
        cmocka_unit_test_setup(gate_needs_connections_to_the_replicas, setup),
        cmocka_unit_test_setup(role_moves_with_a_colocated_vip, setup),
        cmocka_unit_test_setup(previous_holder_needs_evidence_and_a_cooldown, setup),
        cmocka_unit_test_setup(client_path_that_never_worked_proves_nothing, setup),
        cmocka_unit_test_setup(lost_carrier_needs_no_observer, setup),
        cmocka_unit_test_setup(isolated_primary_chooses_the_newest_replica, setup),
        cmocka_unit_test_setup(isolated_primary_keeps_the_only_copy_of_a_confirmed_write, setup),
        cmocka_unit_test_setup(a_minute_of_writes_is_not_given_up, setup),
        cmocka_unit_test_setup(a_minute_without_writes_costs_nothing, setup),
        cmocka_unit_test_setup(restarted_daemon_isolates_its_primary, setup),
        cmocka_unit_test_setup(holder_that_cannot_be_judged_does_not_restrain_vrrp, setup),
        cmocka_unit_test_setup(frequent_short_failures_add_up, setup),
        cmocka_unit_test_setup(packet_loss_adds_up_for_each_observer, setup),
        cmocka_unit_test_setup(one_bad_link_and_a_lost_probe_are_not_enough, setup),
        cmocka_unit_test_setup(flapping_outbound_path_adds_up, setup),
        cmocka_unit_test_setup(holder_that_misses_the_primary_reports_its_release_at_once, setup),
        cmocka_unit_test_setup(verdict_survives_the_wire, setup),
    };

    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
