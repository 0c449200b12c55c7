// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Models the heartbeat datagrams, which use the same network as Redis, and checks what the protocol
 * guarantees while they work.
 */
#include "sim.h"

#define SOCKET_BUFFER 16 /* Datagrams that wait for a frozen daemon; later ones are lost. */

/* ---- The network ---- */

static bool is_dropped(const struct sim *sim, int from, int to)
{
    if ((sim->node[from].filter.out | sim->node[to].filter.in) & SERVICE_REDIS)
        return true;
    return ((sim->redis_drops[from] | sim->datagram_drops[from]) >> to & 1) || !sim->node[to].up;
}

/* Schedules the arrival of the next stored heartbeat, unless it is lost. */
static void transmit(struct sim *sim, int to)
{
    uint64_t delay = sim_delay(sim, 100, 600);

    if (sim->datagram_loss) {
        if (sim_chance(sim, sim->datagram_loss))
            return;
        if (sim_chance(sim, sim->datagram_loss))
            delay += sim_below(sim, MS << sim_below(sim, 12));
    }
    sim_at(sim, sim->now + delay, EV_DATAGRAM, to)->a = sim->datagram_next;
}

/* Returns true if the receiver's socket has room. */
static bool reserve_buffer(struct sim_node *n)
{
    if (!n->frozen && !n->watch.frozen)
        n->watch.buffered = 0;
    return n->watch.buffered++ < SOCKET_BUFFER;
}

void datagram_send(struct sim *sim, int node)
{
    const struct protocol *p = &sim->node[node].watch.protocol;

    for_each_with_proxies (p, m) {
        int to = (int)m->id - 1;
        struct protocol_event *stored = &sim->datagram[sim->datagram_next % SIM_DATAGRAMS];

        if (is_dropped(sim, node, to) || !protocol_make_heartbeat(p, m, &stored->heartbeat))
            continue;
        if (!reserve_buffer(&sim->node[to]))
            continue;
        if (sim->small_input >> to & 1)
            stored->heartbeat.is_large = false;
        stored->kind = PROTOCOL_EVENT_HEARTBEAT;
        transmit(sim, to);
        if (sim->datagram_loss && sim_chance(sim, 20))
            transmit(sim, to);
        sim->datagram_next++;
    }
}

/* Delivers a heartbeat. One that is so old that its storage has been reused is lost. */
void datagram_arrives(struct sim *sim, const struct sim_event *event)
{
    if (sim->datagram_next - event->a < SIM_DATAGRAMS)
        watch_event(sim, event->node, &sim->datagram[event->a % SIM_DATAGRAMS]);
}

/* ---- The guarantees ---- */

/* Returns true if all replicas send heartbeats, and are a majority without the primary. */
bool layout_binds(const struct sim *sim)
{
    return !sim->no_heartbeats && sim->quorum == sim_majority(sim) &&
           sim_servers(sim) > sim->quorum;
}

/* Returns the only fault so far if the cluster had been healthy for a second before, or NULL. */
static const struct sim_fault *single_fault(const struct sim *sim)
{
    if (sim->faults_begun != 1 || !sim->was_healthy || sim->planned_moves)
        return nullptr;
    if (!sim->settled || sim->last_fault_at < sim->settled_at + SECOND)
        return nullptr;
    return check_only_fault(sim);
}

/* Returns true if the fault stops both the heartbeats and the corosync traffic of its node. */
static bool silences_node(const struct sim_fault *fault)
{
    switch ((int)fault->kind) {
    case FAULT_POWER:
    case FAULT_OLD_DISK:
    case FAULT_REPLACE:
    case FAULT_GONE:
    case FAULT_FREEZE:
    case FAULT_PARTITION_NODE:
        return true;
    default:
        return false;
    }
}

/* Returns true if the primary is alive, but the fault has taken its quorum or its replicas. */
static bool disables_primary(const struct sim *sim, const struct sim_fault *fault)
{
    if (fault->kind == FAULT_LARGE_PACKETS || sim->node[fault->node].disk_stalls_until)
        return sim->vip.uses_gate && fault->node == sim->faulted_primary;
    return sim->excluded >> sim->faulted_primary & 1;
}

/* Checks that the daemon on `node`, which has just entered an interim ring, had a reason to. */
void check_interim_ring(struct sim *sim, int node)
{
    const struct sim_fault *fault = single_fault(sim);

    sim_trace(sim, node, "enters the interim ring");
    sim->totals.interim_rings++;
    /* A daemon that has lost its corosync is paused, and sends no heartbeats. */
    if (!fault || fault->kind == FAULT_SPLIT || fault->kind == FAULT_COROSYNC_KILL)
        return;
    if (disables_primary(sim, fault))
        return;
    /* Any fault may have got the node fenced. */
    if (!sim->node[sim->node[node].watch.protocol.interim_ring.lost - 1].up)
        return;

    bool is_pause = fault->kind == FAULT_FREEZE || fault->kind == FAULT_PARTITION_NODE;
    bool is_short = is_pause && fault->length + 300 * MS < sim->node_down_after;
    if (!silences_node(fault) || fault->node != sim->faulted_primary || is_short)
        sim_violation(sim, "no needless failover", "n%d entered an interim ring", node + 1);
}

/* Checks that a silent primary stops within a lease, and is replaced without corosync. */
static void check_silent_primary(struct sim *sim, const struct sim_fault *fault)
{
    uint64_t entered_at = fault->at + sim->node_down_after + 10 * MS;
    /* This allows for a few slow or negative replies of the scheduler. */
    uint64_t replaced_at = entered_at + 4 * SECOND;

    if (sim->now > fault->at + PROTOCOL_LEASE_MS * MS && server_accepts(sim, fault->node))
        sim_violation(sim, "partitioned primary stops", "n%d accepts writes", fault->node + 1);
    for (int i = 0; i < sim_servers(sim); i++)
        if (!sim->node[i].server.priority)
            return;
    if (!sim->node_down_after || sim->now > fault->at + sim->ring_change ||
        check_lacks_successor(sim))
        return;

    bool has_not_entered = sim->now > entered_at && !sim->totals.interim_rings;
    if (has_not_entered || (sim->now > replaced_at && sim->now > sim->served_at + 300 * MS))
        sim_violation(sim, "failover", "writes wait for corosync to miss n%d", fault->node + 1);
}

/* Checks the effect of a single fault on the primary's writes, at any token and transport. */
void check_heartbeats(struct sim *sim)
{
    const struct sim_fault *fault = single_fault(sim);

    if (!fault || fault->phase != FAULT_ACTIVE || !layout_binds(sim))
        return;
    if (silences_node(fault) && fault->node == sim->faulted_primary) {
        check_silent_primary(sim, fault);
        return;
    }
    if (!silences_node(fault) && fault->kind != FAULT_PORT_CLOSED)
        return;

    const struct sim_server *primary = &sim->node[sim->faulted_primary].server;
    if (primary->paused && sim->now > primary->paused_at + 300 * MS)
        sim_violation(sim, "no needless pause", "n%d is paused", sim->faulted_primary + 1);
}
