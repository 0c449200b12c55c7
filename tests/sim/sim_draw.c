// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Generates a schedule's faults from its seed, deliberately close together, and prints them.
 */
#include "sim.h"

#include <stdio.h>

const char *const fault_names[FAULT_KINDS] = {
    "crash",
    "hang",
    "watch killed",
    "watch frozen",
    "power off",
    "stale data directory",
    "machine replaced",
    "node lost",
    "node frozen",
    "node partitioned",
    "corosync partitioned",
    "link down",
    "link down one way",
    "cluster split",
    "Redis link down",
    "corosync stopped",
    "corosync killed",
    "CPG disconnect",
    "replication lag",
    "long script",
    "slow scheduler",
    "slow epoch file",
    "CPG delay",
    "switchover",
    "standby",
    "resource disabled",
    "abandoned stop",
    "full outage",
    "restart without data",
    "false silence",
    "epoch file error",
    "connection reset",
    "connections refused",
    "commands rejected",
    "full sync fails",
    "disk full",
    "memory full",
    "manual promotion",
    "node isolated",
    "unreachable for clients",
    "heartbeat port closed",
    "heartbeats disturbed",
};

static const uint8_t weight[FAULT_KINDS] = {
    14, 10, 3, 3, 8, 3, 2, 2, 2, 9, 6, 4, 3, 3, 4, 5, 2, 3, 8,
    5,  5,  2, 3, 6, 4, 3, 2, 3, 2, 2, 4, 4, 4, 3, 3, 4, 2,
};

/* These faults exercise the heartbeats, and are drawn more often with node_down_after. */
static const uint8_t heartbeat_faults[] = {FAULT_PORT_CLOSED, FAULT_DATAGRAMS, FAULT_FREEZE,
                                           FAULT_PARTITION_NODE};

/* Returns one of the fault kinds given with --aim, all with equal probability. */
static enum sim_fault_kind draw_aimed(struct sim *sim)
{
    uint64_t left = sim->options.aim;

    for (uint64_t skip = sim_below(sim, (uint64_t)__builtin_popcountll(left)); skip; skip--)
        left &= left - 1;
    return (enum sim_fault_kind)__builtin_ctzll(left);
}

/* Returns a random fault kind, by weight or from those given with --aim. */
static enum sim_fault_kind draw_kind(struct sim *sim)
{
    unsigned total = 0;

    if (sim->options.aim && sim_chance(sim, 85))
        return draw_aimed(sim);
    if (sim_chance(sim, sim->node_down_after ? 35 : 8))
        return heartbeat_faults[sim_below(sim, sizeof(heartbeat_faults))];

    for (int i = 0; i < FAULT_KINDS; i++)
        total += weight[i];
    unsigned at = (unsigned)sim_below(sim, total);
    for (int i = 0; i < FAULT_KINDS; i++) {
        if (at < weight[i])
            return (enum sim_fault_kind)i;
        at -= weight[i];
    }
    return FAULT_CRASH;
}

/* Returns an interval from 1 ms to about 16 s, uniform over the orders of magnitude. */
static uint64_t draw_gap(struct sim *sim)
{
    uint64_t gap = MS << sim_below(sim, 14);
    return gap + sim_below(sim, gap);
}

/* Returns true if the fault takes whole nodes out of service. */
static bool takes_node_down(enum sim_fault_kind kind)
{
    switch ((int)kind) {
    case FAULT_POWER:
    case FAULT_OLD_DISK:
    case FAULT_REPLACE:
    case FAULT_GONE:
    case FAULT_OUTAGE:
    case FAULT_STANDBY:
    case FAULT_STOP_ALL:
        return true;
    default:
        return false;
    }
}

/* Returns true for the faults that should sometimes outlast even a long token. */
static bool stalls_ring(enum sim_fault_kind kind)
{
    return kind == FAULT_POWER || kind == FAULT_COROSYNC_STOP ||
           (kind >= FAULT_FREEZE && kind <= FAULT_SPLIT);
}

/* Returns a random duration that suits the kind of fault. */
static uint64_t draw_length(struct sim *sim, enum sim_fault_kind kind)
{
    if (kind == FAULT_COROSYNC_STOP && sim_chance(sim, 50))
        return 6 * SECOND;
    if (kind == FAULT_FREEZE && sim_chance(sim, 50))
        return sim_delay(sim, 300 * MS, 3 * SECOND);
    if (sim->token >= 3 * SECOND && stalls_ring(kind) && sim_chance(sim, 30))
        return sim_delay(sim, sim->token, sim->ring_change + 5 * SECOND);
    if (kind == FAULT_LINK_DOWN && sim->device && sim_chance(sim, 50))
        return sim_delay(sim, 10 * SECOND, 20 * SECOND);
    if ((kind == FAULT_ISOLATION || kind == FAULT_UNREACHABLE) && sim_chance(sim, 70))
        return sim_delay(sim, 8 * SECOND, 24 * SECOND);
    if (kind == FAULT_STANDBY && sim_chance(sim, 30))
        return sim_delay(sim, 10 * SECOND, 20 * SECOND);
    if (takes_node_down(kind))
        return sim_delay(sim, 2 * SECOND, 10 * SECOND);
    if (sim_chance(sim, 40))
        return sim_delay(sim, 3 * SECOND, 6 * SECOND);
    return 20 * MS + draw_gap(sim);
}

/* Appends a random fault that begins at `at` to the schedule. */
static void draw_fault(struct sim *sim, uint64_t at)
{
    struct sim_fault *fault = &sim->fault[sim->fault_count++];

    fault->kind = draw_kind(sim);
    fault->at = at;
    fault->length = draw_length(sim, fault->kind);
    if (sim_chance(sim, 55))
        fault->node = AT_PRIMARY;
    else if (sim_chance(sim, 50))
        fault->node = AT_REPLICA;
    else
        fault->node = (int)sim_below(sim, (uint64_t)sim->nodes);
    fault->other = (int)sim_below(sim, (uint64_t)sim->nodes - 1);
    fault->mask = (unsigned)sim_below(sim, 1U << sim->nodes);
    fault->phase = sim_random(sim);
}

/*
 * Adds a manual promotion to one schedule in eight, and a network failure that corosync does not
 * see to one in eight. A separate random sequence keeps the rest of the schedule unchanged.
 */
static void draw_rare(struct sim *sim)
{
    uint64_t random = sim->random;

    sim->random = ~sim->seed * 3;
    if (sim_below(sim, 8) == 0)
        sim->fault[sim_below(sim, sim->fault_count)].kind = FAULT_MANUAL_PROMOTION;
    if (sim_below(sim, 8) == 0) {
        struct sim_fault *fault = &sim->fault[sim_below(sim, sim->fault_count)];

        fault->kind = sim_chance(sim, 50) ? FAULT_ISOLATION : FAULT_UNREACHABLE;
        fault->length = draw_length(sim, fault->kind);
    }
    sim->random = random;
}

/* Generates the faults of a schedule. Most follow each other closely, so that they overlap. */
void fault_generate(struct sim *sim)
{
    uint64_t at = sim_delay(sim, 3500 * MS, 7 * SECOND);
    size_t count = 1 + sim_below(sim, 7);

    for (size_t i = 0; i < count && at < 28 * SECOND; i++) {
        draw_fault(sim, at);
        at += sim_chance(sim, 70) ? draw_gap(sim) : sim_delay(sim, SECOND, 8 * SECOND);
    }
    draw_rare(sim);
}

/* Prints the cluster's configuration and the faults of the schedule. */
void fault_print(const struct sim *sim)
{
    static const char *const persistence[] = {"RDB", "AOF", "nothing"};
    static const char *const fence_device[] = {"quick", "slow", "failing"};

    printf("  %d nodes%s, Redis on %d, fencing %s, persistence %s, ring change after %.2f s%s%s\n",
           sim->nodes, sim->device ? " and a quorum device" : "", sim_servers(sim),
           sim->fencing ? "on" : "off", persistence[sim->persistence],
           (double)sim->ring_change / 1e6, sim->external_replica ? ", a replica outside" : "",
           sim->demote_without_quorum ? "" : ", no demotion without quorum");
    printf("  %s, node_down_after %llu ms, nodes without heartbeats %#x\n",
           sim->udpu ? "udpu" : "knet", (unsigned long long)(sim->node_down_after / MS),
           sim->old_release);
    if (sim->requires_quorum)
        printf("  requires=quorum, %s fence device\n", fence_device[sim->fence_device]);
    for (int i = 0; i < sim_servers(sim); i++)
        if (sim->node[i].server.priority != 100)
            printf("  n%d has priority %u\n", i + 1, sim->node[i].server.priority);
    for (size_t i = 0; i < sim->fault_count; i++) {
        const struct sim_fault *fault = &sim->fault[i];
        char target[16] = "the primary";
        if (fault->node == AT_REPLICA)
            snprintf(target, sizeof(target), "a replica");
        else if (fault->node >= 0)
            snprintf(target, sizeof(target), "n%d", fault->node + 1);
        if (!fault->dropped)
            printf("  %7.3f s  %s: %s, %.3f s, other %d, mask %#x\n", (double)fault->at / 1e6,
                   fault_names[fault->kind], target, (double)fault->length / 1e6, fault->other,
                   fault->mask);
    }
}
