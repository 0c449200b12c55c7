// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Generates a schedule's faults from its seed, deliberately close together.
 */
#include "sim.h"

#define LAG_MAX (1200 * MS) /* Replicas that lag no more than this must replace their primary. */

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
    "large packets lost",
    "cannot receive",
    "cannot send",
    "accepts no connections",
    "opens no connections",
    "address lost",
};

static const uint8_t weight[FAULT_KINDS] = {
    14, 10, 3, 3, 8, 3, 2, 2, 2, 9, 6, 4, 3, 3, 4, 5, 2, 3, 8,
    5,  5,  2, 3, 6, 4, 3, 2, 3, 2, 2, 4, 4, 4, 3, 3, 4, 2,
};

/* These faults exercise the heartbeats, and are drawn more often with node_down_after. */
static const uint8_t heartbeat_faults[] = {FAULT_PORT_CLOSED, FAULT_DATAGRAMS, FAULT_FREEZE,
                                           FAULT_PARTITION_NODE};

/* Returns true for a partition, a pause or a delay, none of which destroys data. */
bool fault_only_delays(enum sim_fault_kind kind)
{
    switch ((int)kind) {
    case FAULT_HANG:
    case FAULT_WATCH_FREEZE:
    case FAULT_FREEZE:
    case FAULT_PARTITION_NODE:
    case FAULT_PARTITION_RING:
    case FAULT_LINK_DOWN:
    case FAULT_LINK_ONE_WAY:
    case FAULT_SPLIT:
    case FAULT_REDIS_LINK_DOWN:
    case FAULT_COROSYNC_STOP:
    case FAULT_LAG:
    case FAULT_SLOW_FILE:
    case FAULT_LATE_GROUP:
    case FAULT_DATAGRAMS:
    case FAULT_LARGE_PACKETS:
        return true;
    default:
        return false;
    }
}

bool fault_is_partial(enum sim_fault_kind kind)
{
    return kind >= FAULT_NO_RECEIVE;
}

bool fault_is_everywhere(const struct sim_fault *fault)
{
    return fault->kind == FAULT_NO_NEW && (fault->mask & PARTIAL_EVERYWHERE);
}

/* Returns true for a partial fault that corosync cannot be spared. */
bool fault_stalls_ring(const struct sim *sim, const struct sim_fault *fault)
{
    return fault->kind == FAULT_NO_ADDRESS && !sim->has_client_network;
}

/* Returns false if the fault takes several nodes away, or is an operator's own promotion. */
bool fault_is_single(const struct sim *sim, const struct sim_fault *fault)
{
    int side = __builtin_popcount(fault->mask);

    switch ((int)fault->kind) {
    case FAULT_OUTAGE:
    case FAULT_STOP_ALL:
    case FAULT_MANUAL_PROMOTION:
        return false;
    case FAULT_SPLIT:
        return side <= 1 || side >= sim->nodes - 1;
    default:
        return !fault_is_everywhere(fault);
    }
}

/* Returns one of the fault kinds given with --aim, all with equal probability. */
static enum sim_fault_kind draw_aimed(struct sim *sim)
{
    uint64_t left = sim->options.aim;

    for (uint64_t skip = sim_below(sim, (uint64_t)__builtin_popcountll(left)); skip; skip--)
        left &= left - 1;
    return (enum sim_fault_kind)__builtin_ctzll(left);
}

/* Returns a random fault kind. Only the usual and the dense mix use the weights. */
static enum sim_fault_kind draw_kind(struct sim *sim)
{
    unsigned total = 0;

    if (sim->options.aim && sim_chance(sim, 85))
        return draw_aimed(sim);
    if (sim->options.mix == MIX_SINGLE || sim->options.mix == MIX_DELAYS)
        return (enum sim_fault_kind)sim_below(sim, FAULT_NO_RECEIVE);
    if (sim->options.mix == MIX_DOUBLE && sim_chance(sim, 30))
        return sim_chance(sim, 50) ? FAULT_OUTAGE : FAULT_GONE;
    if (sim->options.mix == MIX_DOUBLE && sim_chance(sim, 50))
        return (enum sim_fault_kind)sim_below(sim, FAULT_NO_RECEIVE);
    if (sim->options.mix == MIX_PARTIAL && sim_chance(sim, sim->fault_count == 1 ? 95 : 50))
        return FAULT_NO_RECEIVE +
               (enum sim_fault_kind)sim_below(sim, FAULT_KINDS - FAULT_NO_RECEIVE);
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
bool fault_takes_node_down(enum sim_fault_kind kind)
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

/* Returns the second fault that comes with a full outage, or 0. */
enum sim_outage_victim fault_outage_victim(const struct sim *sim, const struct sim_fault *fault)
{
    return fault->kind == FAULT_OUTAGE && sim_is_durable(sim) ? fault->mask & OUTAGE_TORN_AOF : 0;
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
    if (sim->options.mix == MIX_DOUBLE && kind != FAULT_OUTAGE && sim_chance(sim, 25))
        return sim_delay(sim, 35 * SECOND, 45 * SECOND);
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
    if (fault_is_partial(kind) && sim_chance(sim, 70))
        return sim_delay(sim, 11 * SECOND, 30 * SECOND);
    if (kind == FAULT_STANDBY && sim_chance(sim, 30))
        return sim_delay(sim, 10 * SECOND, 20 * SECOND);
    if (fault_takes_node_down(kind))
        return sim_delay(sim, 2 * SECOND, 10 * SECOND);
    if (sim_chance(sim, 40))
        return sim_delay(sim, 3 * SECOND, 6 * SECOND);
    return 20 * MS + draw_gap(sim);
}

static bool is_dense(const struct sim *sim)
{
    return sim->options.mix == MIX_DENSE || sim->options.mix == MIX_DELAYS;
}

/* Chooses what a partial fault affects: everything, one network, or any set of ports. */
static unsigned draw_partial_mask(struct sim *sim)
{
    unsigned services = 1 + (unsigned)sim_below(sim, PARTIAL_SERVICES);

    if (sim_chance(sim, 40))
        services = PARTIAL_SERVICES;
    else if (sim_chance(sim, 40))
        services = sim_chance(sim, 50) ? SERVICES_BACKEND : SERVICES_FRONTEND;
    if (sim_chance(sim, 25))
        services |= PARTIAL_REJECTS;
    return sim_chance(sim, 25) ? services | PARTIAL_EVERYWHERE : services;
}

/* Chooses a random fault that begins at `at`. */
static void draw_fault(struct sim *sim, struct sim_fault *fault, uint64_t at)
{
    fault->kind = draw_kind(sim);
    fault->at = at;
    fault->length = draw_length(sim, fault->kind);
    if (sim_chance(sim, is_dense(sim) ? 33 : 55))
        fault->node = AT_PRIMARY;
    else if (sim_chance(sim, 50))
        fault->node = AT_REPLICA;
    else
        fault->node = (int)sim_below(sim, (uint64_t)sim->nodes);
    fault->other = (int)sim_below(sim, (uint64_t)sim->nodes - 1);
    fault->mask = (unsigned)sim_below(sim, 1U << sim->nodes);
    if (fault_is_partial(fault->kind))
        fault->mask = draw_partial_mask(sim);
    fault->phase = sim_random(sim);
}

/*
 * Adds a manual promotion to one schedule in eight, and a network failure that corosync does not
 * see to one in eight. Some hangs and slow files become stalled disks. A separate random sequence
 * keeps the rest of the schedule unchanged.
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
    for (struct sim_fault *fault = sim->fault; fault < sim->fault + sim->fault_count; fault++)
        if ((fault->kind == FAULT_HANG || fault->kind == FAULT_SLOW_FILE) && sim_chance(sim, 30))
            fault->mask = STALLED_DISK;
    sim->random = random;
}

static bool loses_server(enum sim_fault_kind kind)
{
    return kind == FAULT_CRASH || kind == FAULT_HANG ||
           (kind >= FAULT_POWER && kind <= FAULT_PARTITION_NODE);
}

/*
 * Lets the replicas lag when a server or its node fails, as they do under a heavy load. That is no
 * second fault, so the cluster must recover as from any single one.
 */
static void draw_lag(struct sim *sim, struct sim_fault *fault)
{
    uint64_t random = sim->random;

    sim->random = ~sim->seed * 7;
    if (loses_server(fault->kind) && sim_chance(sim, 60))
        fault->lag = sim_delay(sim, 50 * MS, LAG_MAX);
    sim->random = random;
}

static bool belongs_to_mix(const struct sim *sim, const struct sim_fault *fault)
{
    if (sim->options.mix == MIX_SINGLE)
        return fault_is_single(sim, fault);
    if (sim->options.mix == MIX_DOUBLE)
        return fault == sim->fault || !fault_outage_victim(sim, fault);
    return sim->options.mix != MIX_DELAYS || fault_only_delays(fault->kind);
}

static size_t draw_count(struct sim *sim)
{
    if (sim->options.mix == MIX_SINGLE)
        return 1;
    if (sim->options.mix == MIX_DOUBLE)
        return 2;
    if (sim->options.mix == MIX_PARTIAL)
        return sim_chance(sim, 70) ? 1 : 2 + sim_below(sim, 4);
    return is_dense(sim) ? 8 + sim_below(sim, 13) : 1 + sim_below(sim, 7);
}

/* Generates a full outage after which some nodes are late, with other faults at any time. */
static void generate_outage(struct sim *sim)
{
    uint64_t at = sim_delay(sim, 12 * SECOND, 30 * SECOND);
    struct sim_fault *fault = sim->fault;

    draw_fault(sim, fault, at);
    fault->kind = sim_chance(sim, 70) ? FAULT_OUTAGE : FAULT_STOP_ALL;
    fault->length = sim_delay(sim, 2 * SECOND, 4 * SECOND);
    for (uint64_t late = sim_delay(sim, 1, (uint64_t)sim->nodes / 2); late; late--) {
        draw_fault(sim, ++fault, at + sim_below(sim, 2 * SECOND));
        fault->kind = FAULT_POWER;
        fault->length = sim_delay(sim, 5 * SECOND, 30 * SECOND);
        fault->stays_off = true;
    }
    for (uint64_t more = sim_below(sim, 5); more; more--) {
        draw_fault(sim, ++fault, sim_delay(sim, 5 * SECOND, at + 20 * SECOND));
        if (fault->at < at && sim_chance(sim, 50))
            fault->length = at - fault->at + SECOND;
    }
    sim->fault_count = (size_t)(fault - sim->fault) + 1;
}

/* Generates the faults of a schedule. Most follow each other closely, so that they overlap. */
void fault_generate(struct sim *sim)
{
    uint64_t at = sim_delay(sim, 3500 * MS, 7 * SECOND);
    size_t count = draw_count(sim);

    if (sim->options.mix == MIX_OUTAGE) {
        generate_outage(sim);
        return;
    }
    if (sim->options.mix == MIX_PARTIAL) /* The virtual IP comes up after Redis. */
        at += 5 * SECOND;
    if (sim->options.mix == MIX_DOUBLE)
        at += 9 * SECOND;
    while (sim->fault_count < count && at < 28 * SECOND) {
        struct sim_fault *fault = &sim->fault[sim->fault_count++];

        do
            draw_fault(sim, fault, at);
        while (!belongs_to_mix(sim, fault));
        if (sim->options.mix == MIX_DOUBLE && fault_outage_victim(sim, fault))
            break;
        at += sim_chance(sim, 70) ? draw_gap(sim) : sim_delay(sim, SECOND, 8 * SECOND);
    }
    if (sim->options.mix == MIX_USUAL || sim->options.mix == MIX_DENSE)
        draw_rare(sim);
    if (sim->options.mix == MIX_SINGLE)
        draw_lag(sim, sim->fault);
}
