// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * A virtual IP arrives on a node after its server has been promoted. If `bind` lists specific
 * addresses, Redis has no socket on the new one until `bind` is set again.
 */
#include "agents/redis/watch/clients/local_vips.h"

#include "agents/redis/watch/core/node_map.h"
#include "agents/redis/watch/server/commands.h"
#include "config.h"
#include "lib/base/log.h"
#include "lib/base/strlist.h"
#include "lib/ha/routing/vrrp.h"
#include "lib/process/interfaces.h"
#include "lib/process/ports.h"
#include <glob.h>
#include <string.h>

/* The write downtime of a promotion lasts until clients can connect to the virtual IP. */
static void set_awaits_vip(struct watch *watch, bool awaits_vip)
{
    if (watch->history.awaits_vip == awaits_vip)
        return;
    watch->history.awaits_vip = awaits_vip;
    watch_signal_event(watch, PROTOCOL_EVENT_WAKE);
}

static void on_bind_set(void *data, const struct redis_reply *reply)
{
    const struct local_vips *vips = data;

    set_awaits_vip(vips->watch, vips->is_absent);
    if (reply->rc)
        log_error("clients cannot connect to the virtual IP, because CONFIG SET bind failed: %s; "
                  "run `redis-ha` for details",
                  reply->text ? reply->text : strerror(-reply->rc));
}

/*
 * Adds the missing virtual IPs to `bind`. Setting `bind` makes Redis reopen its listening sockets
 * and keeps existing connections. The prefix `-` marks an address as optional, so that it does no
 * harm while it is on another node.
 */
static void on_bind_read(void *data, const struct redis_reply *reply)
{
    const struct local_vips *vips = data;
    const char *current = reply->rc ? nullptr : redis_field(reply->elements, "bind");
    cleanup_strlist struct strlist addresses = {};
    cleanup_free char *value = nullptr;

    if (!current)
        return;
    strlist_split(current, &addresses);
    for (size_t i = 0; i < vips->endpoints->count; i++) {
        const struct endpoint *endpoint = &vips->endpoints->endpoint[i];
        cleanup_free char *optional = xasprintf("-%s", endpoint->probe.host);
        bool is_listed = strlist_contains(&addresses, optional) ||
                         strlist_contains(&addresses, endpoint->probe.host);

        if (endpoint->may_bind && !is_listed)
            strlist_add(&addresses, steal_pointer(&optional));
    }
    value = strlist_join((const char *const *)addresses.item, " ", " ");
    (void)commands_send(vips->watch->commands, on_bind_set, data,
                        COMMAND("CONFIG", "SET", "bind", value));
}

/* A new IPv6 address is not usable at first. The kernel reports it again once it is. */
void local_vips_check_arrival(struct local_vips *vips)
{
    struct watch *watch = vips->watch;
    bool is_primary = protocol_is_primary(watch->protocol);
    bool needs_bind = false;

    vips->is_absent = false;
    for (size_t i = 0; i < vips->endpoints->count; i++) {
        const struct endpoint *endpoint = &vips->endpoints->endpoint[i];

        if (!endpoint->is_direct)
            continue;
        if (!is_primary || !address_is_local(endpoint->probe.host))
            vips->is_absent = true;
        else if (endpoint->may_bind && !port_is_open(endpoint->probe.host, endpoint->probe.port))
            needs_bind = true;
    }
    if (needs_bind)
        (void)commands_send(watch->commands, on_bind_read, vips, COMMAND("CONFIG", "GET", "bind"));
    set_awaits_vip(watch, vips->is_absent || needs_bind);
}

static bool has_server_lost_carrier(const struct watch *watch)
{
    char host[HOST_SIZE];
    int port;

    if (node_map_get_address(watch->node_map, watch->protocol->config.self, host, &port) < 0)
        return false;
    return address_has_no_carrier(host) && address_is_local(host);
}

/* Returns an endpoint whose address the other nodes are to probe, preferably a local one. */
static const struct endpoint *choose_endpoint(const struct endpoint_list *list)
{
    for (size_t i = 0; i < list->count; i++) {
        if (address_is_local(list->endpoint[i].probe.host))
            return &list->endpoint[i];
    }
    return list->count ? &list->endpoint[0] : nullptr;
}

/* Returns the lowest port of `vip` above `after` that may lead to Redis, or 0. */
static int next_port(const struct endpoint_list *list, const char *vip, int after)
{
    bool has_responded = false;
    int port = 0;

    for (size_t i = 0; i < list->count; i++)
        has_responded |= !list->endpoint[i].is_direct && endpoint_is_proven(&list->endpoint[i]);
    for (size_t i = 0; i < list->count; i++) {
        const struct endpoint *endpoint = &list->endpoint[i];
        bool is_proven = endpoint_is_proven(endpoint);

        if (!str_eq(endpoint->probe.host, vip) || endpoint_is_other_service(endpoint))
            continue;
        if (endpoint->probe.port <= after || (has_responded && !is_proven))
            continue;
        if (!port || endpoint->probe.port < port)
            port = endpoint->probe.port;
    }
    return port;
}

/* Sets the addresses and ports at which this node is probed on behalf of the clients of `vip`. */
static void set_client_targets(const struct endpoint_list *list, const char *vip,
                               struct redis_probe_targets *targets)
{
    const char *all_vips[CLIENT_ENDPOINTS_MAX + 1] = {nullptr};
    int port = next_port(list, vip, 0);

    for (size_t i = 0; i < list->count; i++)
        all_vips[i] = list->endpoint[i].probe.host;
    /* An address that has disappeared stays a target, so that the other nodes notice its loss. */
    if (list->is_balanced)
        snprintf(targets->frontend, sizeof(targets->frontend), "%.45s", vip);
    else
        (void)address_find_in_subnet(vip, all_vips, targets->frontend);
    memset(targets->vip, 0, sizeof(targets->vip));
    if (!list->is_balanced && address_is_local(vip))
        snprintf(targets->vip, sizeof(targets->vip), "%.45s", vip);
    for (int i = 0; i < PATH_CLIENT_PORTS; i++) {
        targets->port[PATH_FRONTEND + i] = targets->port[PATH_VIP + i] = (uint16_t)port;
        port = port ? next_port(list, vip, port) : 0;
    }
    /* A load balancer sends no client to a node whose readiness it cannot check. */
    if (list->is_balanced && list->readiness_port)
        targets->port[PATH_FRONTEND + PATH_CLIENT_PORTS - 1] = (uint16_t)list->readiness_port;
}

static enum client_access find_client_access(const struct endpoint_list *list)
{
    glob_t files = {};
    bool runs_vrrp = glob(VRRP_RUN_DIRS "*/" VRRP_ROUTER_FILE, 0, nullptr, &files) == 0;

    globfree(&files);
    if (list->is_balanced)
        return CLIENTS_BY_LOAD_BALANCER;
    return runs_vrrp ? CLIENTS_BY_VRRP : CLIENTS_BY_PACEMAKER;
}

void local_vips_update(struct local_vips *vips)
{
    struct connectivity *connectivity = &vips->watch->connectivity;
    const struct endpoint *endpoint = choose_endpoint(vips->endpoints);
    bool has_carrier = !endpoint;

    for (size_t i = 0; i < vips->endpoints->count && !has_carrier; i++)
        has_carrier = !address_has_no_carrier(vips->endpoints->endpoint[i].probe.host);
    connectivity->local.no_carrier = has_carrier ? 0 : PATH_BIT(PATH_FRONTEND);
    if (!vips->watch->proxy_owner && has_server_lost_carrier(vips->watch))
        connectivity->local.no_carrier |= PATH_BIT(PATH_SERVER);
    connectivity->local.vip_follows_primary = endpoint && endpoint->is_direct;
    connectivity->targets.clients = find_client_access(vips->endpoints);
    set_client_targets(vips->endpoints, endpoint ? endpoint->probe.host : "",
                       &connectivity->targets);
    watch_signal_connectivity(vips->watch);
    local_vips_check_arrival(vips);
}
