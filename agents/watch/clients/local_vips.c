// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * A virtual IP arrives on a node after its server has been promoted. If `bind` lists specific
 * addresses, Redis has no socket on the new one until `bind` is set again.
 */
#include "watch/clients/local_vips.h"

#include "lib/base/clock.h"
#include "lib/base/log.h"
#include "lib/base/strlist.h"
#include "lib/process/sockets.h"
#include "watch/core/node_map.h"
#include "watch/server/commands.h"
#include <string.h>

static void on_bind_set(void *data, const struct redis_reply *reply)
{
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
    const char *current = reply->rc ? NULL : redis_field(reply->elements, "bind");
    cleanup_strlist struct strlist addresses = {0};
    cleanup_free char *value = NULL;

    if (!current)
        return;
    strlist_split(current, &addresses);
    for (size_t i = 0; i < vips->endpoints->client_count; i++) {
        const struct endpoint *endpoint = &vips->endpoints->endpoint[i];
        cleanup_free char *optional = xasprintf("-%s", endpoint->probe.host);
        bool is_listed = strlist_contains(&addresses, optional) ||
                         strlist_contains(&addresses, endpoint->probe.host);

        if (endpoint->may_bind && !is_listed)
            strlist_add(&addresses, steal_pointer(&optional));
    }
    value = strlist_join((const char *const *)addresses.item, " ", " ");
    (void)commands_send(vips->watch->commands, on_bind_set, NULL,
                        COMMAND("CONFIG", "SET", "bind", value));
}

/* A new IPv6 address is not usable at first. The kernel reports it again once it is. */
void local_vips_check_arrival(struct local_vips *vips)
{
    struct watch *watch = vips->watch;
    bool is_primary = protocol_is_primary(&watch->protocol);
    bool awaits_vip = false;
    bool needs_bind = false;

    for (size_t i = 0; i < vips->endpoints->client_count; i++) {
        const struct endpoint *endpoint = &vips->endpoints->endpoint[i];

        if (!endpoint->is_direct)
            continue;
        if (!is_primary || !address_is_local(endpoint->probe.host))
            awaits_vip = true;
        else if (endpoint->may_bind && !port_is_open(endpoint->probe.host, endpoint->probe.port))
            needs_bind = true;
    }
    if (needs_bind)
        (void)commands_send(watch->commands, on_bind_read, vips, COMMAND("CONFIG", "GET", "bind"));
    if (watch->history.awaits_vip == awaits_vip)
        return;
    watch->history.awaits_vip = awaits_vip;
    watch_signal_event(watch, PROTOCOL_EVENT_WAKE);
}

static bool has_server_lost_carrier(const struct watch *watch)
{
    char host[REDIS_HOST_SIZE];
    int port;

    if (node_map_get_address(watch->node_map, watch->protocol.config.self, host, &port) < 0)
        return false;
    return address_has_no_carrier(host) && address_is_local(host);
}

void local_vips_update(struct local_vips *vips)
{
    struct connectivity *connectivity = &vips->watch->connectivity;
    bool had_local_vip = connectivity->vip_arrived_ms != 0;
    bool has_local_vip = false;

    connectivity->server_has_no_carrier = has_server_lost_carrier(vips->watch);
    connectivity->vip_follows_primary = false;
    connectivity->vips_have_no_carrier = vips->endpoints->client_count > 0;
    for (size_t i = 0; i < vips->endpoints->client_count; i++) {
        const struct endpoint *endpoint = &vips->endpoints->endpoint[i];

        if (endpoint->is_direct)
            connectivity->vip_follows_primary = true;
        if (connectivity->vips_have_no_carrier)
            connectivity->vips_have_no_carrier = address_has_no_carrier(endpoint->probe.host);
        if (!has_local_vip)
            has_local_vip = address_is_local(endpoint->probe.host);
    }
    if (has_local_vip != had_local_vip) {
        connectivity->vip_arrived_ms = has_local_vip ? (uint64_t)clock_ms() : 0;
        connectivity->vip_was_reachable = false;
    }
    local_vips_check_arrival(vips);
}
