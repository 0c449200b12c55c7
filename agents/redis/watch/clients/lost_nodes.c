// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * A node's connections are closed when its clients are about to resume elsewhere, and no earlier,
 * because they survive a pause that moves nothing. That is so in three cases:
 *
 * - The node has clients, and has been silent for as long as keepalived or a load balancer waits.
 * - The node has given up its clients because of a blocked path. The same fault may have kept the
 *   primary from seeing them being drained.
 * - The node has left the ring, and its kernel does not answer. One that has merely stopped its
 *   cluster services may still run applications.
 *
 * A node that is itself partitioned closes nothing, because all others look lost to it.
 */
#include "agents/redis/watch/clients/lost_nodes.h"

#include "agents/redis/watch/core/node_map.h"
#include "agents/redis/watch/server/commands.h"
#include "lib/base/log.h"
#include "lib/ha/redis_resource/messages/gate_control.h"
#include "lib/ha/redis_resource/running/own_clients.h"
#include "lib/ha/routing/vip_verdict.h"
#include "lib/ha/routing/vrrp.h"
#include "lib/process/connections.h"
#include "lib/process/ports.h"
#include <errno.h>
#include <string.h>

constexpr int PROBE_MS = 100;
/* No more are sent ahead, so that the protocol's commands find room. */
constexpr int KILLS_MAX = 32;
constexpr int PROBING_MS = 120000; /* A node that still answers may be fenced within this time. */

struct peer {
    struct watch *watch;
    const struct node *node;
    bool was_in_ring;
    char vip[PATH_HOST_SIZE]; /* The virtual IP that it last reported, or empty. */
    bool was_ready;           /* It was fit to serve the clients of a load balancer. */
    bool is_closed;           /* Its connections were closed, and it has not returned since. */
    struct strlist hosts;     /* The addresses whose connections were closed last. */
    struct strlist ids;       /* The clients that the server had from those. */
    size_t next_id;           /* The first of them that has not been killed. */
    int pending_kills;
    struct deadline probing;
    struct loop_timer *probe_timer;
    int probe_fd; /* A negative errno value if the probe could not be started. */
};

struct lost_nodes {
    struct watch *watch;
    struct peer peers[NODES_MAX]; /* In the order of the node list. */
};

/* ---- Closing ---- */

/*
 * Returns false if the client may be replication, Sentinel or our own programs. An
 * application that is taken for one of them is neither subscribed nor waiting for a job.
 */
static bool is_application(const struct client_entry *client)
{
    if (client_has_flag(client, CLIENT_REPLICA) || client_has_flag(client, CLIENT_PRIMARY))
        return false;
    if (client_is_sentinel(client))
        return false;
    return client_has_flag(client, CLIENT_SUBSCRIBER) || !client_has_cluster_command(client);
}

static bool is_from_peer(const struct peer *peer, const struct client_entry *client)
{
    char host[HOST_PORT_SIZE];
    int port;

    return parse_host_port(client->address, host, &port) && strlist_contains(&peer->hosts, host);
}

static void on_killed(void *data, const struct redis_reply *reply);

static void give_up(struct peer *peer, int rc)
{
    if (peer->next_id < peer->ids.count)
        log_warning("cannot close all connections of %s: %s", peer->node->name, strerror(-rc));
    strlist_clear(&peer->ids);
}

static void kill_next_clients(struct peer *peer)
{
    while (peer->pending_kills < KILLS_MAX && peer->next_id < peer->ids.count) {
        int rc = commands_send(peer->watch->commands, on_killed, peer,
                               COMMAND("CLIENT", "KILL", "ID", peer->ids.item[peer->next_id]));

        if (rc) {
            give_up(peer, rc);
            return;
        }
        peer->next_id++;
        peer->pending_kills++;
    }
}

/* After a lost connection, the IDs may be those of another server process. */
static void on_killed(void *data, const struct redis_reply *reply)
{
    struct peer *peer = data;

    peer->pending_kills--;
    if (reply->rc)
        give_up(peer, reply->rc);
    kill_next_clients(peer);
}

static void on_client_list(void *data, const struct redis_reply *reply)
{
    struct peer *peer = data;
    cleanup_free char *text = nullptr;
    const char *misread = nullptr;
    struct client_entry client;
    char *rest;

    if (reply->rc || !reply->text) {
        log_warning("cannot close the connections of %s, because CLIENT LIST failed: %s",
                    peer->node->name, reply->text ? reply->text : strerror(-reply->rc));
        return;
    }
    strlist_clear(&peer->ids);
    peer->next_id = 0;
    rest = text = xstrdup(reply->text);
    while (client_list_next(&rest, &client)) {
        if (client.misread)
            misread = client.misread;
        else if (is_from_peer(peer, &client) && is_application(&client))
            strlist_add(&peer->ids, xstrdup(client.id));
    }
    if (misread)
        log_warning("cannot close all connections of %s: the field `%s` of CLIENT LIST was not "
                    "understood",
                    peer->node->name, misread);
    log_notice("closing the connections that %s has left on the server: %zu", peer->node->name,
               peer->ids.count);
    kill_next_clients(peer);
}

static void abort_if_from_peer(void *data, struct tcp_connection *connection)
{
    const struct peer *peer = data;
    bool is_client = connection->local_port == gate_port_of(&peer->watch->server);

    if (is_client && strlist_contains(&peer->hosts, connection->peer_host))
        connection_abort(connection->fd);
}

/* The server sees the gate's clients as local ones. The gate passes a reset on to it. */
static void close_gate_clients(struct peer *peer)
{
    struct proc_id gate;

    if (gate_find(&peer->watch->context, &gate))
        connections_visit(gate.pid, abort_if_from_peer, peer);
}

/*
 * Linux prefers its newest IPv6 address as the source of a connection, so those of a holder may
 * come from the virtual IP. They are the next holder's once there is one.
 */
static bool is_last_holder(const struct protocol *p, uint32_t lost, const char *vip)
{
    for_each_with_proxies (p, m)
        if (m->id != lost && m->in_ring && str_eq(m->last.reachability.targets.vip, vip))
            return false;
    return *vip;
}

static void close_connections(struct peer *peer)
{
    struct watch *watch = peer->watch;
    const struct protocol_member *m = protocol_find_node(watch->protocol, peer->node->id);
    char host[HOST_SIZE];
    int port;

    peer->is_closed = true;
    strlist_clear(&peer->hosts);
    strlist_add(&peer->hosts, xstrdup(peer->node->address));
    if (node_map_get_address(watch->node_map, peer->node->id, host, &port) == 0)
        strlist_add(&peer->hosts, xstrdup(host));
    if (m && *m->last.reachability.targets.frontend)
        strlist_add(&peer->hosts, xstrdup(m->last.reachability.targets.frontend));
    if (is_last_holder(watch->protocol, peer->node->id, peer->vip))
        strlist_add(&peer->hosts, xstrdup(peer->vip));
    close_gate_clients(peer);
    (void)commands_send(watch->commands, on_client_list, peer, COMMAND("CLIENT", "LIST"));
}

/* ---- A node that has left the ring ---- */

static void start_probe(struct peer *peer)
{
    char host[HOST_SIZE];
    int port;

    if (node_map_get_address(peer->watch->node_map, peer->node->id, host, &port))
        return;
    peer->probe_fd = port_probe_start(host, port);
    loop_timer_start(peer->probe_timer, PROBE_MS);
}

static void on_probe_timer(void *data)
{
    struct peer *peer = data;
    int rc = peer->probe_fd < 0 ? peer->probe_fd : port_probe_finish(peer->probe_fd);
    bool has_answered = rc == 0 || rc == -ECONNREFUSED;

    if (peer->was_in_ring)
        return;
    if (!has_answered && protocol_quorate(peer->watch->protocol))
        close_connections(peer);
    else if (deadline_left_ms(peer->probing) > 0)
        start_probe(peer);
}

static void on_left_ring(struct peer *peer)
{
    peer->probing = deadline_in(PROBING_MS);
    if (!loop_timer_is_running(peer->probe_timer))
        start_probe(peer);
}

/* ---- A node with clients that is still in the ring ---- */

static bool is_holder(const struct protocol_member *m)
{
    return *m->last.reachability.targets.vip;
}

static bool is_ready(const struct protocol_member *m)
{
    const struct redis_reachability *state = &m->last.reachability;

    return state->targets.clients == CLIENTS_BY_LOAD_BALANCER &&
           !(state->unfit & PATH_BIT(PATH_TO_PRIMARY));
}

/* Returns the silence after which the clients of `m` go elsewhere, or 0 if they wait for it. */
static uint64_t client_patience_ms(const struct protocol_member *m)
{
    enum client_access clients = m->last.reachability.targets.clients;

    if (clients == CLIENTS_BY_LOAD_BALANCER)
        return BALANCED_NODE_DOWN_MS;
    return clients == CLIENTS_BY_VRRP && is_holder(m) ? VRRP_HOLDER_DOWN_MS : 0;
}

static bool is_losing_clients(const struct protocol *p, const struct protocol_member *m)
{
    uint64_t patience_ms = client_patience_ms(m);

    if (!patience_ms || !protocol_is_silent(p, m))
        return false;
    return p->now_ms >= protocol_unheard_since(p, m) + patience_ms && !protocol_is_in_minority(p);
}

static bool has_withdrawn(const struct peer *peer, const struct protocol_member *m)
{
    unsigned unfit = m->last.reachability.unfit;

    if (peer->was_ready)
        return unfit & PATH_BIT(PATH_TO_PRIMARY);
    return *peer->vip && !is_holder(m) && (unfit & PATHS_HOLDER);
}

/* ---- All nodes ---- */

static void update_member(struct peer *peer, const struct protocol_member *m, bool has_joined)
{
    const struct protocol *p = peer->watch->protocol;

    if (protocol_is_primary(p) && !has_joined && has_withdrawn(peer, m)) {
        close_connections(peer);
        return;
    }
    if (has_joined || p->now_ms < m->peer.heard_ms + VRRP_HOLDER_DOWN_MS)
        peer->is_closed = false;
    else if (!peer->is_closed && is_losing_clients(p, m))
        close_connections(peer);
}

static void update_peer(struct peer *peer)
{
    const struct protocol *p = peer->watch->protocol;
    const struct protocol_member *m = protocol_find_node(p, peer->node->id);
    bool is_in_ring = m && m->in_ring, was_in_ring = peer->was_in_ring;

    peer->was_in_ring = is_in_ring;
    if (is_in_ring)
        update_member(peer, m, !was_in_ring);
    else if (was_in_ring)
        on_left_ring(peer);
    peer->was_ready = is_in_ring && is_ready(m);
    if (is_in_ring)
        memcpy(peer->vip, m->last.reachability.targets.vip, sizeof(peer->vip));
}

void lost_nodes_update(struct lost_nodes *lost)
{
    const struct nodes *nodes = &lost->watch->nodes;

    for (size_t i = 0; i < nodes->count; i++) {
        if (i != nodes->local)
            update_peer(&lost->peers[i]);
    }
}

struct lost_nodes *lost_nodes_open(struct watch *watch)
{
    struct lost_nodes *lost = xcalloc(1, sizeof(*lost));

    lost->watch = watch;
    for (size_t i = 0; i < watch->nodes.count; i++) {
        struct peer *peer = &lost->peers[i];

        *peer = (struct peer){.watch = watch, .node = &watch->nodes.node[i]};
        peer->probe_timer = loop_timer_new(watch->loop, on_probe_timer, peer);
    }
    return lost;
}
