// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Each obstacle names one problem. Those that the operator cannot fix come first, so that nobody
 * edits corosync.conf for a layout that is then refused anyway.
 */
#include "agents/cli/verbs/setup/plan_layout.h"

#include "lib/ha/redis_resource/messages/gate_status.h"
#include "lib/ha/text/format.h"

constexpr int SENTINEL_PORT_OFFSET = 20000; /* By convention, 6379 pairs with 26379. */
constexpr int VOTING_NODES_MIN = 3;         /* A cluster with proxy nodes needs this many. */

/* ---- Proxy nodes ---- */

size_t plan_count_proxies(const struct plan *plan)
{
    size_t count = 0;

    for (size_t i = 0; i < plan->nodes.count; i++)
        count += plan->is_proxy[i];
    return count;
}

bool plan_is_on_proxy(const struct plan *plan)
{
    return plan->nodes.local < plan->nodes.count && plan->is_proxy[plan->nodes.local];
}

static const char *node_obstacle(const struct plan *plan, size_t index)
{
    const char *name = plan->nodes.node[index].name;

    if (!plan->is_proxy[index] && !plan->has.no_vote[index])
        return nullptr;
    if (!plan->is_proxy[index])
        return text_format("node %s has no vote in Corosync, so it can only be a proxy node. Name "
                           "it with --proxy, or give it a vote",
                           name);
    if (plan->is_voter[index])
        return text_format("--voter: %s is a proxy node, which must not vote", name);
    if (plan->has.redis || plan->second)
        return plan->has.proxy[index]
                   ? nullptr
                   : text_format("--proxy: %s is not a proxy node yet, and setup assigns those "
                                 "only in a new cluster. See \"Add a node\" in docs/setup.md",
                                 name);
    return nullptr;
}

/* Returns the names of the proxy nodes that have a vote, or "". */
static const char *voting_proxies(const struct plan *plan)
{
    const char *names = "";

    for (size_t i = 0; i < plan->nodes.count; i++) {
        if (plan->is_proxy[i] && !plan->has.no_vote[i])
            names = text_format("%s%s%s", names, *names ? ", " : "", plan->nodes.node[i].name);
    }
    return names;
}

/* Returns false for a run that is to replace the haproxy.cfg of an existing cluster. */
static bool examines_server(const struct plan *plan)
{
    bool adds_to_servers = plan->second || plan->wants_sentinel || plan->wants_synchronous;

    return adds_to_servers || !plan->has.redis || !plan->requests_haproxy;
}

const char *plan_proxy_obstacle(const struct plan *plan)
{
    size_t proxy_count = plan_count_proxies(plan);

    for (size_t i = 0; i < plan->nodes.count; i++) {
        if (node_obstacle(plan, i))
            return node_obstacle(plan, i);
    }
    if (!proxy_count)
        return nullptr;
    if (plan->declines_haproxy && !plan->second)
        return "proxy nodes run HAProxy, so they cannot be combined with --no-haproxy";
    if (plan->nodes.count - proxy_count < VOTING_NODES_MIN)
        return "--proxy needs at least three other nodes, because proxy nodes do not vote";
    if (plan->has.quorum_device)
        return "--proxy cannot be combined with a quorum device. Remove the device first";
    if (!plan->has.haproxy && !plan->vip.ip && !plan->wants_load_balancer)
        return "--proxy needs a virtual IP, such as --address 192.0.2.10/24, or --load-balancer";
    if (plan->has.haproxy && !plan->has.redis && !plan->second)
        return "--proxy: the cluster already has HAProxy, and setup does not move it";
    if (*voting_proxies(plan))
        return text_format("--proxy: a proxy node must not vote, or it could give one server a "
                           "quorum. In /etc/corosync/corosync.conf on every node, add "
                           "`quorum_votes: 0` to the node section of %s. Then run "
                           "`corosync-cfgtool -R` on one node, and repeat this command",
                           voting_proxies(plan));
    if (plan_is_on_proxy(plan) && examines_server(plan))
        return "this is a proxy node, and setup examines the installed Redis. Run this command on "
               "a server";
    return nullptr;
}

/* ---- A load balancer ---- */

const char *plan_load_balancer_obstacle(const struct plan *plan)
{
    if (!plan->wants_load_balancer)
        return nullptr;
    if (plan->declines_haproxy)
        return "needs HAProxy, so it cannot be combined with --no-haproxy";
    if (plan->vip.ip)
        return "replaces the virtual IP, so it cannot be combined with --address";
    if (plan->wants_vrrp)
        return "replaces the virtual IP, so it cannot be combined with --vrrp";
    if (plan->readers.ip)
        return "cannot be combined with --readers. Let the balancer send reads to port 6381";
    if (plan->has.vip || plan->front.has_vip)
        return "replaces the virtual IP, but the cluster has one, and setup removes nothing";
    if (plan->lacks_readiness)
        return "needs the frontend for /ready, and setup does not add that to an existing "
               "haproxy.cfg";
    return nullptr;
}

/* ---- The ports of a new Redis ---- */

int plan_client_port(const struct plan *plan)
{
    return plan->second ? plan->second_port : REDIS_PORT;
}

int plan_server_port(const struct plan *plan)
{
    return plan_client_port(plan) + (plan->wants_synchronous ? GATE_PORT_OFFSET : 0);
}

/* ---- A second Redis behind HAProxy ---- */

bool plan_extends_haproxy(const struct plan *plan)
{
    return plan->second && plan->wants_haproxy && plan->has.haproxy;
}

size_t plan_second_ports(const struct plan *plan, int ports[PLAN_SECOND_PORTS_MAX])
{
    size_t count = 0;

    ports[count++] = plan->second_port;
    ports[count++] = plan->second_port + WRITES_PORT_OFFSET;
    ports[count++] = plan->second_port + READS_PORT_OFFSET;
    ports[count++] = plan->second_port + UPSTREAM_PORT_OFFSET;
    if (plan->wants_synchronous)
        ports[count++] = plan_server_port(plan);
    if (plan->wants_sentinel)
        ports[count++] = plan_second_sentinel_port(plan);
    return count;
}

/* Returns the resource that has the port at `index`, which may be the new one itself, or NULL. */
static const char *port_owner(const struct plan *plan, const int *ports, size_t index)
{
    for (size_t i = 0; i < plan->front.port_count; i++) {
        if (plan->front.ports[i].number == ports[index])
            return plan->front.ports[i].owner;
    }
    for (size_t i = 0; i < index; i++) {
        if (ports[i] == ports[index])
            return plan->second;
    }
    return nullptr;
}

static const char *port_obstacle(const struct plan *plan)
{
    int ports[PLAN_SECOND_PORTS_MAX];
    size_t count = plan_second_ports(plan, ports);

    for (size_t i = 0; i < count; i++) {
        if (ports[i] > UINT16_MAX)
            return text_format("it would need port %d; expected a lower port, such as 6390",
                               ports[i]);
        if (port_owner(plan, ports, i))
            return text_format("it would need port %d, which is reserved for %s; expected a port "
                               "that is unused, as are the next two",
                               ports[i], port_owner(plan, ports, i));
    }
    return nullptr;
}

const char *plan_extension_obstacle(const struct plan *plan)
{
    if (!plan_extends_haproxy(plan))
        return nullptr;
    if (plan->has.redis)
        return "that resource exists already, and setup puts only a new one behind HAProxy";
    if (plan->vip.ip)
        return "behind HAProxy, its clients use the same address as those of the first Redis. "
               "Omit --address, or add --no-haproxy";
    if (plan->outdated_config)
        return "haproxy.cfg needs generated backends. Replace it first, with --haproxy alone";
    if (plan->has_config_directory)
        return "the configuration of HAProxy is a directory, and setup extends only a file";
    if (plan->wants_fast_failover && plan->front.is_slow)
        return "fast failover also needs that of the shared HAProxy, and VRRP for its virtual IP. "
               "Use --profile standard, or give the first Redis the profile fast or durable";
    return port_obstacle(plan);
}

int plan_second_sentinel_port(const struct plan *plan)
{
    int port = SENTINEL_PORT_OFFSET + plan->second_port % SENTINEL_PORT_OFFSET;

    if (port == plan->second_port)
        port += UPSTREAM_PORT_OFFSET + 1;
    while (port_owner(plan, &port, 0))
        port++;
    return port;
}
