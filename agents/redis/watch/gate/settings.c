// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The protocol decides what the gate may do. This file adds the addresses and the credentials.
 */
#include "agents/redis/watch/gate/settings.h"

#include "agents/redis/gate/core/barrier.h"
#include "agents/redis/watch/core/node_map.h"
#include "lib/ha/redis_resource/gate_control.h"
#include "lib/ha/redis_resource/login.h"
#include <inttypes.h>

static void add_setting(struct strlist *settings, const char *name, const char *value)
{
    if (value)
        strlist_add(settings, xasprintf("%s=%s", name, value));
}

_Static_assert(BARRIER_REPLICAS_MAX >= QUORUM_SERVERS_MAX, "The gate has a slot for each server.");

static void add_orders(const struct watch *watch, const struct protocol_gate_orders *orders,
                       struct strlist *settings)
{
    char replid[REDIS_REPLID_DIGITS + 1];

    strlist_add(settings, xasprintf(GATE_SETTING_ENDED "=%" PRIu64, orders->ended));
    strlist_add(settings, xasprintf(GATE_SETTING_EPOCH "=%" PRIu64, orders->epoch));
    strlist_add(settings, xasprintf(GATE_SETTING_DURABLE "=%d", orders->is_durable));
    strlist_add(settings, xasprintf(GATE_SETTING_REQUIRED "=%" PRIu32, orders->required));
    add_setting(settings, GATE_SETTING_REPLID, redis_replid_format(&orders->replid, replid));
    for (size_t i = 0; i < QUORUM_SERVERS_MAX; i++) {
        char host[REDIS_HOST_SIZE];
        int port;

        if (!orders->replica[i] ||
            node_map_get_address(watch->node_map, orders->replica[i], host, &port))
            continue;
        strlist_add(settings, xasprintf(GATE_SETTING_REPLICA "%zu=%s %d", i, host, port));
        strlist_add(settings,
                    xasprintf(GATE_SETTING_ON_DISK "%zu=%" PRIu64, i, orders->on_disk[i]));
    }
}

void gate_settings_collect(const struct watch *watch, const struct protocol_gate_orders *orders,
                           struct strlist *settings)
{
    const struct redis_endpoint *local = &watch->server.endpoint;

    strlist_add(settings, xasprintf(GATE_SETTING_SERVER "=%s %d", local->host, local->port));
    login_export(local, settings);
    add_orders(watch, orders, settings);
}
