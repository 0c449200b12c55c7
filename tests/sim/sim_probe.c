// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Models the filters of half-broken nodes, and the path probes by which redis-watch observes them.
 */
#include "sim.h"

#include <string.h>

/* ---- The network ---- */

/* Returns true if a packet of a new flow gets from one node to another. */
bool network_delivers(const struct sim *sim, int from, int to, enum sim_service service)
{
    const struct sim_filter *sender = &sim->node[from].filter, *receiver = &sim->node[to].filter;
    bool shares_redis_network = !sim->has_client_network || (service & SERVICES_BACKEND);

    if (!node_runs(&sim->node[from]) || !node_runs(&sim->node[to]))
        return false;
    if (from == to)
        return true;
    if (shares_redis_network && (sim->redis_drops[from] >> to & 1))
        return false;
    return !((sender->out | sender->new_out | receiver->in | receiver->new_in) & service);
}

/* Returns true if a TCP handshake succeeds as far as the network is concerned. */
bool network_connects(const struct sim *sim, int from, int to, enum sim_service service)
{
    bool loses_reply = (sim->node[to].filter.out | sim->node[from].filter.in) & service;

    return network_delivers(sim, from, to, service) && (from == to || !loses_reply);
}

/* ---- The probes ---- */

static enum sim_service service_of(enum redis_path path)
{
    if (path == PATH_SERVER)
        return SERVICE_REDIS;
    return path == PATH_GATE ? SERVICE_GATE : SERVICE_CLIENTS;
}

/* Clients fill the accept queue of a server that does not run its event loop. */
static bool has_full_queue(const struct sim *sim, int node)
{
    return sim->node[node].server.up && (!server_runs(sim, node) || sim->node[node].server.script);
}

static bool is_listening(const struct sim *sim, int node, enum redis_path path)
{
    const struct sim_server *server = &sim->node[node].server;

    if (path == PATH_GATE)
        return server->up && server->role == MEMBER_ROLE_PRIMARY;
    return path == PATH_SERVER ? server->up : path == PATH_VIP;
}

static void probe(const struct sim *sim, int from, int to, enum redis_path path,
                  struct path_probes *probes)
{
    const struct sim_filter *filter = &sim->node[to].filter;
    bool connects = network_connects(sim, from, to, service_of(path));
    bool is_rejected = filter->rejects && (filter->new_in & service_of(path));

    if (connects && path == PATH_SERVER && has_full_queue(sim, to))
        connects = false;
    if (!connects && !is_rejected)
        probes->unanswered |= PATH_BIT(path);
    else if (connects && is_listening(sim, to, path))
        probes->accepted |= PATH_BIT(path);
    else
        probes->refused |= PATH_BIT(path);
}

/* Probes all peers now. Returns true if every probe was answered. */
static bool start_round(struct sim *sim, int node)
{
    struct sim_watch *watch = &sim->node[node].watch;
    struct connectivity *c = &watch->connectivity;
    unsigned unanswered = 0;

    c->peer_count = 0;
    for_each_with_proxies (&watch->protocol, m) {
        const struct redis_probe_targets *targets = &m->last.reachability.targets;
        struct path_probes probes = {.node = m->id};

        if (!m->in_group || m->id == (uint32_t)node + 1)
            continue;
        for (enum redis_path path = 0; path < PATHS_PROBED; path++) {
            bool has_address = path < PATH_VIP || (*targets->vip && !vip_is_on(sim, node));

            if (targets->port[path] && has_address)
                probe(sim, node, (int)m->id - 1, path, &probes);
        }
        unanswered |= probes.unanswered;
        c->peers[c->peer_count++] = probes;
    }
    return !unanswered;
}

/* Passes the results of the round to the protocol, together with what the kernel knows. */
static void finish_round(struct sim *sim, int node)
{
    struct sim_node *n = &sim->node[node];
    struct protocol_event event;
    struct connectivity *c = &event.connectivity;

    event.kind = PROTOCOL_EVENT_CONNECTIVITY;
    *c = n->watch.connectivity;
    c->local.no_carrier = n->filter.no_carrier;
    c->local.excused = has_full_queue(sim, node) ? PATH_BIT(PATH_SERVER) : 0;
    c->local.vip_follows_primary = sim->vip.layout == LAYOUT_DIRECT;
    if (sim_is_proxy(sim, node) || !sim->options.proxies)
        c->targets.port[PATH_FRONTEND] = c->targets.port[PATH_VIP] = 6379;
    else
        c->local.no_carrier &= ~PATHS_CLIENT;
    if (sim_is_proxy(sim, node)) {
        c->local.no_carrier &= PATHS_CLIENT;
    } else {
        c->targets.port[PATH_SERVER] = 6379;
        c->targets.port[PATH_GATE] = sim->vip.uses_gate ? SIM_GATE_PORT : 0;
    }
    c->targets.has_open_gate = sim->vip.uses_gate && is_listening(sim, node, PATH_GATE);
    strcpy(c->targets.vip, vip_is_on(sim, node) ? "192.0.2.10" : "");
    watch_event(sim, node, &event);
}

/* Starts a round, or finishes the one that has timed out if `event->b` is set. */
void probe_event(struct sim *sim, const struct sim_event *event)
{
    const struct protocol *p = &sim->node[event->node].watch.protocol;
    struct sim_event next = *event;
    uint64_t delay_ms = PROTOCOL_PROBE_TIMEOUT_MS;

    next.b = !event->b && !start_round(sim, event->node);
    if (!next.b) {
        finish_round(sim, event->node);
        delay_ms = protocol_probe_interval_ms(p) - (event->b ? PROTOCOL_PROBE_TIMEOUT_MS : 0);
    }
    sim_again(sim, &next, sim->now + delay_ms * MS + 1);
}
