// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Every node passes its route to its own helper daemons, which works while Corosync is stalled. One
 * node also sends it to the CPG group, for the nodes on which no redis-watch runs.
 *
 * Reads behind a stalled link are up to 7 s old. The replica learns within 1.3 s that it is behind,
 * remains current for 2 s more, and is stale 3 s later (protocol/policy/route.c). The last two can
 * each be noticed one poll of 0.3 s late. Shorter periods would leave it less time to reconnect.
 * While a firewall blocks the heartbeats, a primary that has stopped writing is heard only
 * every 5 s, which adds 3 s. Without a writable primary, a current replica keeps its readers.
 */
#include "agents/redis/watch/routing/publisher.h"

#include "agents/redis/watch/clients/endpoint_probes.h"
#include "agents/redis/watch/core/node_map.h"
#include "agents/redis/watch/routing/direct_readers.h"
#include "lib/base/clock.h"
#include "lib/ha/routing/relay.h"
#include "lib/ha/routing/route.h"
#include <string.h>
#include <sys/param.h>

/* The repetition serves a helper daemon that has just started. */
constexpr int LOCAL_REPEAT_MS = 1000;
constexpr int RESERVED_CLIENTS = 100; /* For replicas, health checks, our daemons and operators. */

struct route_publisher {
    struct watch *watch;
    struct direct_readers *direct_readers;
    char *message;                      /* The current route, or NULL. */
    int64_t local_due_ms, group_due_ms; /* When it is next sent to each kind of receiver. */
    uint64_t open_epoch;                /* The last epoch in which the route was open. */
};

/* The server that was last promoted is no replica, even if the route does not name it now. */
static void add_server(const struct watch *watch, const struct protocol_member *m,
                       struct route *route)
{
    const struct protocol *p = watch->protocol;
    struct route_server *server = &route->server[route->count];

    if (route->count == ROUTE_SERVERS_MAX ||
        node_map_get_address(watch->node_map, m->id, server->host, &server->port))
        return;
    snprintf(server->node, sizeof(server->node), "%s", node_map_name(watch->node_map, m->id));
    server->is_stale = protocol_is_stale(p, m) ||
                       (m->id == protocol_newest_timeline(p)->primary && !route->is_standby);
    server->is_incomplete = protocol_has_incomplete_data(m);
    route->count++;
}

/* Behind a load balancer, every HAProxy has clients, and each gets an equal part. */
static int clients_per_proxy(const struct watch *watch, const struct protocol_member *primary)
{
    const struct protocol *p = watch->protocol;
    int limit = history_of(&watch->history, p, primary)->display.max_clients, proxies = 0;

    for_each_with_proxies (p, m) {
        const struct redis_probe_targets *targets = &m->last.reachability.targets;

        proxies += m->in_ring && targets->clients == CLIENTS_BY_LOAD_BALANCER &&
                   targets->port[PATH_FRONTEND];
    }
    return limit > 0 ? MAX(limit - RESERVED_CLIENTS, limit / 2) / MAX(proxies, 1) : 0;
}

/* Returns the message, which the caller frees, or NULL if the primary's address is unknown. */
static char *format_route(const struct watch *watch, const struct redis_route *current)
{
    const struct protocol *p = watch->protocol;
    const struct redis_timeline *newest = protocol_newest_timeline(p);
    const struct protocol_member *primary =
        current->state == ROUTE_NONE ? nullptr : protocol_find_member(p, newest->primary);
    struct route route = {.epoch = newest->epoch,
                          .serial = current->serial,
                          .state = current->state,
                          .is_standby = !primary && protocol_is_standby(p),
                          .gate_port = current->gate_port,
                          .announced_port = current->announced_port,
                          .max_clients = primary ? clients_per_proxy(watch, primary) : 0};

    snprintf(route.resource, sizeof(route.resource), "%s", watch->context.instance);
    if (primary)
        add_server(watch, primary, &route);
    if (primary && !route.count)
        return nullptr;
    for_each_member (p, m)
        if (m != primary && node_map_runs_redis(watch->node_map, m))
            add_server(watch, m, &route);
    return route.count ? route_write(&route) : nullptr;
}

/* The primary's daemon speaks for the cluster. Another does while that one is missing. */
static bool speaks_for_cluster(const struct protocol *p)
{
    const struct protocol_member *primary =
        protocol_find_member(p, protocol_newest_timeline(p)->primary);

    if (primary && primary->in_group)
        return primary->id == p->config.self;
    return protocol_is_coordinator(p);
}

/* Heartbeats and polls cause enough events to need no timer here. */
void route_publisher_update(struct route_publisher *publisher)
{
    const struct watch *watch = publisher->watch;
    uint64_t epoch = protocol_newest_timeline(watch->protocol)->epoch;
    struct redis_route route;
    char *message = protocol_route(watch->protocol, &route) ? format_route(watch, &route) : nullptr;
    int64_t now_ms = clock_ms();

    direct_readers_update(publisher->direct_readers);
    if (!str_eq(message, publisher->message))
        publisher->local_due_ms = publisher->group_due_ms = 0;
    free(publisher->message);
    publisher->message = message;
    if (!message)
        return;
    if (now_ms >= publisher->local_due_ms) {
        relay_send(message, strlen(message));
        publisher->local_due_ms = now_ms + LOCAL_REPEAT_MS;
    }
    if (now_ms >= publisher->group_due_ms && speaks_for_cluster(watch->protocol) &&
        helper_group_send(watch->helper_group, message) == 0)
        publisher->group_due_ms = now_ms + ROUTE_REPEAT_MS;
    if (route.state == ROUTE_OPEN && epoch != publisher->open_epoch) {
        publisher->open_epoch = epoch;
        endpoint_probes_on_new_primary(watch->endpoint_probes);
    }
}

static void on_group_changed(void *data)
{
    struct route_publisher *publisher = data;

    publisher->local_due_ms = publisher->group_due_ms = 0;
    route_publisher_update(publisher);
}

struct route_publisher *route_publisher_open(struct watch *watch)
{
    struct route_publisher *publisher = xcalloc(1, sizeof(*publisher));

    publisher->watch = watch;
    publisher->direct_readers = direct_readers_open(watch);
    helper_group_on_change(watch->helper_group, on_group_changed, publisher);
    return publisher;
}
