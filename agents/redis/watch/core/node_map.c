// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Keeps the names and server addresses of the cluster's nodes, and detects changes to the list.
 */
#include "agents/redis/watch/core/node_map.h"

#include "lib/base/log.h"
#include "lib/corosync/votes.h"
#include "lib/pacemaker/cib.h"
#include <errno.h>

constexpr int POLL_INTERVAL_MS = 5000;

struct node_map {
    struct watch *watch;
    struct loop_timer *poll_timer;
    struct worker *worker;                      /* Reading the list blocks if Corosync hangs. */
    struct redis_address advertised[NODES_MAX]; /* In the order of watch->nodes. */
    char fallback_name[16];

    /* These belong to the worker's thread while it runs. */
    struct nodes current_nodes;
    struct votes current_votes;
};

const struct node *node_map_find(const struct node_map *map, uint32_t id)
{
    const struct nodes *nodes = &map->watch->nodes;

    for (size_t i = 0; i < nodes->count; i++) {
        if (nodes->node[i].id == id)
            return &nodes->node[i];
    }
    return nullptr;
}

int node_map_index(const struct node_map *map, uint32_t id)
{
    const struct node *node = node_map_find(map, id);

    return node ? (int)(node - map->watch->nodes.node) : -1;
}

const char *node_map_name(struct node_map *map, uint32_t id)
{
    const struct node *node = node_map_find(map, id);

    if (node)
        return node->name;
    if (id == NODE_ID_FOREIGN)
        return "a foreign server";
    snprintf(map->fallback_name, sizeof(map->fallback_name), "node %u", id);
    return map->fallback_name;
}

void node_map_set_address(struct node_map *map, uint32_t id, const struct redis_address *address)
{
    const struct node *node = node_map_find(map, id);

    if (node && *address->host)
        map->advertised[node - map->watch->nodes.node] = *address;
}

int node_map_get_address(const struct node_map *map, uint32_t id, char host[HOST_SIZE], int *port)
{
    const struct node *node = node_map_find(map, id);
    const struct redis_address *advertised;

    if (!node)
        return -ENOENT;
    advertised = &map->advertised[node - map->watch->nodes.node];
    if (*advertised->host) {
        snprintf(host, HOST_SIZE, "%s", advertised->host);
        *port = (int)advertised->port;
    } else {
        snprintf(host, HOST_SIZE, "%s", node->address);
        *port = map->watch->server.port;
    }
    return 0;
}

uint32_t node_map_lookup(const struct node_map *map, const char *host, int port)
{
    const struct nodes *nodes = &map->watch->nodes;

    for (size_t i = 0; i < nodes->count; i++) {
        const struct node *node = &nodes->node[i];
        char node_host[HOST_SIZE];
        int node_port;

        if (node_map_get_address(map, node->id, node_host, &node_port) < 0 || node_port != port)
            continue;
        if (str_eq(node_host, host) || address_is_name_of(host, node->name))
            return node->id;
    }
    return NODE_ID_FOREIGN;
}

/* Reads the node list and the votes. This runs on the worker's thread. */
static int read_node_list(void *data)
{
    struct node_map *map = data;
    int rc = nodes_read(&map->current_nodes);

    if (rc)
        return rc;
    rc = votes_read(&map->current_nodes, &map->current_votes);
    if (rc)
        return rc;
    if (!nodes_lack_names(&map->watch->nodes))
        return 0;
    return cib_name_nodes(&map->current_nodes, deadline_in(CIB_WORKER_QUERY_MS));
}

bool node_map_has_vote(const struct node_map *map, uint32_t id)
{
    const struct protocol *p = map->watch->protocol;
    const struct protocol_member *m = protocol_find_node(p, id);

    if (id == p->config.self)
        return !map->watch->lacks_vote;
    return !m || !protocol_is_proxy(p, m);
}

static bool has_node_list_changed(const struct node_map *map)
{
    const struct nodes *current = &map->current_nodes;

    if (current->count != map->watch->nodes.count)
        return true;
    if (votes_smallest_quorum(&map->current_votes) != map->watch->smallest_quorum)
        return true;
    for (size_t i = 0; i < current->count; i++) {
        const struct node *known = node_map_find(map, current->node[i].id);

        if (!known || node_map_has_vote(map, known->id) == votes_is_proxy(&map->current_votes, i))
            return true;
        if (!current->node[i].is_unnamed && !str_eq(known->name, current->node[i].name))
            return true;
    }
    return false;
}

/* Corosync reports a node's address in place of its host name only once that node has joined. */
static void replace_host_names(struct node_map *map)
{
    for (size_t i = 0; i < map->current_nodes.count; i++) {
        const struct node *node = &map->current_nodes.node[i];
        struct redis_address address = {.port = (uint32_t)map->watch->server.port};
        int index = node_map_index(map, node->id);

        if (index < 0 || *map->advertised[index].host || !address_is_numeric(node->address))
            continue;
        snprintf(address.host, sizeof(address.host), "%.63s", node->address);
        map->advertised[index] = address;
    }
}

/*
 * Restarts the daemon if the node list has changed. The node list determines what a majority is and
 * which nodes an election waits for. The daemon therefore restarts after any change, which takes a
 * few milliseconds.
 */
static void on_node_list_read(void *data, int rc)
{
    struct node_map *map = data;

    if (rc)
        return;
    map->watch->config.has_equal_votes = votes_are_equal(&map->current_votes);
    watch_signal_config(map->watch);
    replace_host_names(map);
    if (!has_node_list_changed(map))
        return;
    log_notice("the node list or the quorum has changed (%zu nodes); restarting redis-watch",
               map->current_nodes.count);
    map->watch->must_restart = true;
    loop_stop(map->watch->loop);
}

void node_map_check(struct node_map *map)
{
    (void)worker_start(map->worker, read_node_list, on_node_list_read);
    loop_timer_start(map->poll_timer, POLL_INTERVAL_MS);
}

/* Polls the node list, because Corosync sends no event when an offline node is removed. */
static void on_poll_timer(void *map)
{
    node_map_check(map);
}

bool node_map_runs_redis(const struct node_map *map, const struct protocol_member *m)
{
    const struct redis_holder *holder = protocol_find_holder(map->watch->protocol, m->id);

    if (m->has_state)
        return true;
    return holder->node && !holder->written_off;
}

struct node_map *node_map_open(struct watch *watch)
{
    struct node_map *map = xcalloc(1, sizeof(*map));

    map->watch = watch;
    map->worker = worker_new(watch->loop, map);
    map->poll_timer = loop_timer_new(watch->loop, on_poll_timer, map);
    loop_timer_start(map->poll_timer, POLL_INTERVAL_MS);
    return map;
}
