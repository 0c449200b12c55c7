// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Runs one schedule, from an empty cluster until it has had time to recover from all faults.
 */
#include "sim.h"

#include <stddef.h>
#include <string.h>

#define QUIET (41 * SECOND) /* Time allowed for recovery */

/*
 * Chooses the cluster size from a separate random sequence, so that --nodes and --voters do not
 * change the rest of a seed's schedule.
 */
static void draw_shape(struct sim *sim)
{
    static const uint8_t sizes[] = {1, 2, 2, 3, 3, 3, 3, 3, 3, 4, 4, 5, 5, 5, 6, 7};

    sim->random = ~sim->seed;
    sim->options.nodes = sizes[sim_below(sim, sizeof(sizes))];
    sim->options.voters =
        sim_chance(sim, 50) ? 0 : (int)sim_below(sim, (uint64_t)sim->options.nodes);

    bool needs_three = sim->options.mix == MIX_PARTIAL || sim->options.mix == MIX_OUTAGE ||
                       sim->options.profile != PROFILE_ASYNCHRONOUS;
    if (needs_three && sim->options.nodes - sim->options.voters < 3) {
        sim->options.nodes = 3;
        sim->options.voters = 0;
    }
}

/* Puts all nodes into their state before the first boot, with the default settings. */
void sim_reset_nodes(struct sim *sim)
{
    memset(sim->node, 0, sizeof(sim->node[0]) * (size_t)sim->nodes);
    for (int i = 0; i < sim->nodes; i++) {
        struct sim_node *n = &sim->node[i];

        n->server.priority = SIM_PRIORITY;
        n->server.maxmemory = SIM_MAXMEMORY;
        n->server.disk_stream = -1;
        n->server.upstream = -1;
        n->planned = -1;
        n->score = RANK_SCORE_NEVER;
        for (int j = 0; j < sim->nodes; j++)
            sim->link_changed[i][j] = 1;
    }
}

/* Chooses the configuration of the cluster and its servers. */
static void draw_cluster(struct sim *sim)
{
    static const uint64_t rings[] = {1200 * MS, 2200 * MS, 3630 * MS};

    sim->fencing = sim_chance(sim, 30) && sim->options.mix != MIX_DELAYS;
    sim->impatient_operator = sim->options.mix != MIX_DELAYS;
    sim->sentinel = sim->seed % 2;
    sim->device =
        !sim->fencing && sim->nodes % 2 == 0 && !sim->options.proxies && sim_chance(sim, 30);
    sim_list_nodes(sim, sim_voting(sim));
    sim->external_replica = sim_chance(sim, 10);
    sim->demote_without_quorum = sim_chance(sim, 60);
    sim->external_replica_of = (int)sim_below(sim, (uint64_t)sim->nodes);
    sim->ring_change = rings[sim_below(sim, 3)];
    sim->token = sim->ring_change * 45 / 100;
    unsigned dice = (unsigned)sim_below(sim, 100);
    sim->persistence = dice < 60 ? SIM_RDB : dice < 80 ? SIM_AOF : SIM_NOTHING;
    sim->backlog = sim_chance(sim, 30) ? (uint32_t)sim_delay(sim, 1, 50) : SIM_WRITES;
    bool zero = false;
    for (int i = 0; i < sim->nodes; i++) {
        struct sim_node *n = &sim->node[i];
        n->server.maxmemory = sim_chance(sim, 80) ? SIM_MAXMEMORY : 2 * SIM_MAXMEMORY;
        if (sim_chance(sim, 20))
            n->server.priority = 10;
        else if (!zero && sim_chance(sim, 10) && sim_servers(sim) > 1) {
            n->server.priority = 0;
            zero = true;
        }
    }
}

/*
 * Chooses requires=quorum and the fence device, from a separate random sequence. With two nodes,
 * that setting is unsafe in Pacemaker itself. The model then keeps Pacemaker waiting for a working
 * device, so that it shows whether the daemon does any harm of its own.
 */
static void draw_requires(struct sim *sim)
{
    uint64_t random = sim->random;

    sim->random = ~sim->seed * 5;
    sim->requires_quorum = sim_chance(sim, sim->fencing ? 70 : 45);
    if (sim->requires_quorum && sim->fencing && sim_voting(sim) > 2)
        sim->fence_device = (enum sim_fence_device)sim_below(sim, FENCE_FAILS + 1);
    sim->random = random;
}

/* Chooses the transport, a token of 3, 10 or 30 s for some schedules, and the use of heartbeats. */
static void draw_timing(struct sim *sim)
{
    static const uint64_t node_down_after[] = {0, 600, 600, 700, 1000, 1000, 1000, 3000};
    uint64_t dice = sim_below(sim, 100);

    if (dice < 14) {
        sim->token = (dice < 1 ? 30 : dice < 4 ? 10 : 3) * SECOND;
        sim->ring_change = sim->token * 22 / 10;
    }
    sim->udpu = sim_chance(sim, 25);
    if (sim_chance(sim, 15))
        sim->no_heartbeats = sim_chance(sim, 50) ? ~0U : (unsigned)sim_below(sim, 1U << sim->nodes);
    if (sim->requires_quorum)
        sim->node_down_after = node_down_after[sim_below(sim, 8)] * MS;
}

/* Chooses how clients connect. The other mixes have the virtual IP on the primary's node. */
static void draw_layout(struct sim *sim)
{
    sim->vip.layout =
        sim_chance(sim, 60) ? LAYOUT_VRRP : (enum sim_layout)sim_below(sim, LAYOUT_VRRP);
    sim->has_client_network = sim_chance(sim, 50);
    sim->checks_vip = sim_servers(sim) >= 3;
    sim->vip.uses_gate = sim->checks_vip && sim->vip.layout != LAYOUT_DIRECT && sim_chance(sim, 40);
    sim->no_heartbeats = 0;
    sim->demote_without_quorum = true; /* `setup` configures that. */
}

static void draw_schedule(struct sim *sim)
{
    sim->nodes = sim->options.nodes;
    sim_reset_nodes(sim);
    draw_cluster(sim);
    draw_requires(sim);
    draw_timing(sim);
    if (sim->options.mix == MIX_PARTIAL)
        draw_layout(sim);
    if (sim->options.mix == MIX_OUTAGE) {
        sim->startup_wait = sim_delay(sim, 1, 6) * SECOND;
        sim->impatient_operator = false;
    }
    if (sim->options.proxies && sim->vip.layout == LAYOUT_DIRECT) {
        sim->vip.layout = LAYOUT_VRRP;
        sim->demote_without_quorum = true;
        sim->no_heartbeats = 0;
    }
    if (sim->options.profile != PROFILE_ASYNCHRONOUS) {
        sim->vip.uses_gate = true;
        sim->no_heartbeats = 0;
    }
    if (sim->options.profile == PROFILE_DURABLE) {
        sim->persistence = SIM_AOF;
        sim->syncs_every_write = sim->seed % 8 == 0; /* As in a cluster of release 3.1.0 */
    }
    fault_generate(sim);
}

/* Boots the nodes and schedules the faults and periodic events. */
static void schedule_initial_events(struct sim *sim)
{
    for (int i = 0; i < sim->nodes; i++) {
        node_boot(sim, i);
        sim_at(sim, sim->now + SECOND + sim_below(sim, SECOND), EV_MONITOR, i);
        sim_at(sim, sim->now + sim_delay(sim, 5 * SECOND, 20 * SECOND), EV_SNAPSHOT, i);
    }
    if (sim->device)
        sim_at(sim, SECOND, EV_DEVICE, 0);
    sim_at(sim, 2500 * MS, EV_CLIENT, 0);
    for (size_t i = 0; i < sim->fault_count; i++)
        if (!sim->fault[i].dropped && !sim->fault[i].awaits_promotion)
            sim_at(sim, sim->fault[i].at, EV_FAULT, 0)->a = i;
    if (!sim->heal_at)
        sim->heal_at = 6 * SECOND;
    for (size_t i = 0; i < sim->fault_count; i++) {
        uint64_t over = sim->fault[i].at + sim->fault[i].length + SECOND;
        if (over > sim->heal_at)
            sim->heal_at = over;
    }
    sim_at(sim, sim->heal_at, EV_HEAL, 0);
    if (sim->impatient_operator)
        sim_at(sim, sim_delay(sim, 8 * SECOND, 25 * SECOND), EV_OPERATOR, 0);
    sim_at(sim, sim->heal_at + 18 * SECOND, EV_OPERATOR, 0);
    sim_at(sim, sim->heal_at + QUIET * (1 + sim->options.standby) + 4 * sim->token, EV_END, 0);
}

/* Lets clients write, and ends the schedule early once the cluster has recovered. */
static void client(struct sim *sim)
{
    server_client(sim);
    standby_step(sim);
    startup_observe(sim);
    check_available(sim);
    check_deposed(sim);
    check_heartbeats(sim);
    check_vip(sim);
    sim_at(sim, sim->now + sim_delay(sim, 10 * MS, 130 * MS), EV_CLIENT, 0);
    /* Pacemaker may still be correcting a first promotion that it based on incomplete scores. */
    if (!sim->settled && check_is_healthy(sim) && sim->node[sim->last_primary].act == ACT_NONE) {
        sim->settled = true;
        sim->settled_at = sim->now;
    }
    if (standby_is_pending(sim))
        return;
    if (sim->healed && sim->now > sim->heal_at + 5 * SECOND && check_is_healthy(sim) &&
        vip_is_settled(sim) && gate_counts_all_servers(sim) && check_routes_are_complete(sim))
        sim->ended = true;
}

/* Passes an event to the first model that handles its kind. */
static void dispatch_to_model(struct sim *sim, const struct sim_event *event)
{
    if (watch_sim_event(sim, event) || server_event(sim, event))
        return;
    if (ring_event(sim, event) || pacemaker_event(sim, event))
        return;
    fault_event(sim, event);
}

/* Processes one event. */
static void step(struct sim *sim, const struct sim_event *event)
{
    if (event->kind == EV_CLIENT) {
        client(sim);
    } else if (event->kind == EV_VIP) {
        vip_step(sim);
    } else if (event->kind == EV_HEAL) {
        sim->healed = true;
        fault_heal(sim);
    } else if (event->kind == EV_DEVICE) {
        device_poll(sim);
    } else if (event->kind == EV_OPERATOR) {
        operator_visit(sim);
    } else if (event->kind == EV_END) {
        sim->ended = true;
    } else {
        dispatch_to_model(sim, event);
    }
}

/* Runs one schedule. If `faults` is not NULL, it replaces the generated list. */
void sim_run(struct sim *sim, uint64_t seed, const struct sim_options *options,
             const struct sim_fault *faults, size_t fault_count)
{
    struct sim_event event;

    memset(sim, 0, offsetof(struct sim, node));
    queue_clear(&sim->queue);
    sim->options = *options;
    sim->seed = seed;
    sim->run_counter = PROTOCOL_RUN_UNKNOWN; /* No process may get that reserved value. */
    sim->moved_to = -1;
    sim->moves_only = true;
    if (!options->nodes)
        draw_shape(sim);
    sim->random = seed * 0x2545f4914f6cdd1dULL + 1;
    if (options->scenario)
        scenario_apply(sim, options->scenario);
    else
        draw_schedule(sim);
    if (faults) {
        memcpy(sim->fault, faults, sizeof(*faults) * fault_count);
        sim->fault_count = fault_count;
    }
    memcpy(sim->drawn, sim->fault, sizeof(sim->drawn));
    schedule_initial_events(sim);
    gate_enable(sim);
    vip_enable(sim);
    sim->totals.mode[MODE_WAIT].schedules = sim_servers(sim) > 1;
    /* A schedule continues after a violation, so that its losses are counted too. */
    while (!sim->ended && sim_next(sim, &event)) {
        sim->now = event.at;
        if (gate_event(sim, &event))
            continue;
        step(sim, &event);
        check_step(sim);
    }
    check_end(sim);
}
