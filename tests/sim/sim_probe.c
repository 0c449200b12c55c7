// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Simulates what redis-watch observes of the network: carriers, the virtual IP and probe rounds.
 * The virtual IP is colocated with the instance that Pacemaker has promoted.
 */
#include "sim.h"

#define FAST_ROUND    (5 * MS)
#define PROBE_TIMEOUT (1500 * MS)

/* Returns true if this node takes part in a probe round that was requested by `origin`. */
static bool takes_part(const struct sim *sim, int node, int origin)
{
    const struct sim_node *n = &sim->node[node];

    if (!n->up || n->frozen || n->ring != sim->node[origin].ring)
        return false;
    return n->watch.running && !n->watch.frozen && !n->watch.off_group;
}

static bool can_connect(const struct sim *sim, int from, int to)
{
    return redis_connected(sim, from, to) && server_runs(sim, to);
}

/* Updates the observations that the kernel provides without a probe, and returns all of them. */
struct connectivity probe_observe(struct sim *sim, int node)
{
    struct sim_node *n = &sim->node[node];
    struct connectivity *c = &n->watch.connectivity;

    c->server_has_no_carrier = n->server_has_no_carrier;
    c->vips_have_no_carrier = n->vips_have_no_carrier;
    c->vip_follows_primary = true;
    if (n->promoted != (c->vip_arrived_ms != 0)) {
        c->vip_arrived_ms = n->promoted ? watch_clock(sim, node) : 0;
        c->vip_was_reachable = false;
    }
    return *c;
}

/* Probes the virtual IP on `node` from the node `from`, and records the result. */
static void probe_vip(struct sim *sim, int from, int node)
{
    struct connectivity *c = &sim->node[node].watch.connectivity;

    if (!c->vip_arrived_ms)
        return;
    if (sim->node[node].clients_blocked || !redis_connected(sim, from, node)) {
        c->failed_nodes++;
    } else if (server_runs(sim, node)) {
        c->vip_is_reachable = true;
        c->vip_was_reachable = true;
    }
}

/* Probes the other servers from the node `from`, and records the results on `node`. */
static void probe_servers(struct sim *sim, int from, int node)
{
    struct sim_watch *watch = &sim->node[node].watch;
    const struct protocol_member *primary = protocol_writable_primary(&watch->protocol);

    for (int to = 0; to < sim->nodes; to++) {
        if (to == from || !takes_part(sim, to, node) || !can_connect(sim, from, to))
            continue;
        if (from != node && to != node) {
            watch->connectivity.remote_link_works = true;
            continue;
        }
        watch->connectivity.local_link_works = true;
        if (primary && primary->id == (uint32_t)to + 1)
            watch->connectivity.primary_responds = true;
    }
}

/* Runs a probe round now. Its result is delivered when the slowest probe has finished. */
void probe_start(struct sim *sim, int node)
{
    struct sim_node *n = &sim->node[node];
    struct connectivity *c = &n->watch.connectivity;
    bool times_out = n->clients_blocked;

    *c = (struct connectivity){.vip_arrived_ms = c->vip_arrived_ms,
                               .vip_was_reachable = c->vip_was_reachable};
    for (int from = 0; from < sim->nodes; from++) {
        if (!takes_part(sim, from, node))
            continue;
        probe_servers(sim, from, node);
        if (from != node)
            probe_vip(sim, from, node);
        if (sim->node[from].redis_link_down)
            times_out = true;
    }
    sim_trace(sim, node, "probe round: %u nodes fail to reach the virtual IP", c->failed_nodes);
    sim_at(sim, sim->now + (times_out ? PROBE_TIMEOUT : FAST_ROUND), EV_PROBED, node)->a =
        n->watch.generation;
}

void probe_finish(struct sim *sim, int node)
{
    watch_event(sim, node,
                &(struct protocol_event){.kind = PROTOCOL_EVENT_PROBED,
                                         .connectivity = probe_observe(sim, node)});
}
