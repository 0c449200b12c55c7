// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The protocol decides what the gate may do. This file adds the addresses and the credentials.
 */
#include "agents/redis/watch/gate/settings.h"

#include "agents/redis/watch/cluster/heartbeats.h"
#include "agents/redis/watch/core/node_map.h"
#include "lib/ha/redis_resource/messages/gate_control.h"
#include "lib/ha/redis_resource/settings/login.h"

static_assert(GATE_REPLICAS_MAX >= QUORUM_SERVERS_MAX, "The gate has a slot for each server.");

/* A node that has not reported its port yet most likely has the same as this one. */
static int gate_port_on(const struct watch *watch, uint32_t node)
{
    const struct protocol_member *m = protocol_find_member(watch->protocol, node);
    int reported = m ? m->last.reachability.targets.port[PATH_GATE] : 0;

    return reported ? reported : gate_port_of(&watch->server);
}

void gate_settings_collect(const struct watch *watch, const struct protocol_gate_orders *orders,
                           struct strlist *settings)
{
    const struct redis_endpoint *local = &watch->server.endpoint;
    struct gate_settings values = {.ended = orders->ended,
                                   .epoch = orders->epoch,
                                   .is_durable = orders->is_durable,
                                   .has_abandoned_aof = orders->has_abandoned_aof,
                                   .awaits_work = orders->awaits_work,
                                   .needs_sync = !watch->local.syncs_aof,
                                   .passes_through = !watch->params.synchronous,
                                   .closes_readers = protocol_must_close_readers(watch->protocol),
                                   .required = orders->required,
                                   .server_pid = watch->local.process.pid,
                                   .on_disk = (int64_t)orders->on_disk};

    snprintf(values.server, sizeof(values.server), "%s %d", local->host, local->port);
    (void)redis_replid_format(&orders->replid, values.replid);
    snprintf(values.manifest, sizeof(values.manifest), "%s", watch->local.aof_manifest);
    if (!watch->local.stored.has_loaded_watermark) {
        values.unloaded_epoch = watch->local.stored.watermark.epoch;
        values.unloaded_offset = watch->local.stored.watermark.offset;
    }
    heartbeats_gate_key(watch->heartbeats, watch->config.self, values.key);
    for (size_t i = 0; i < QUORUM_SERVERS_MAX; i++) {
        char host[HOST_SIZE];
        int port;

        if (!orders->replica[i] ||
            node_map_get_address(watch->node_map, orders->replica[i], host, &port))
            continue;
        if (orders->is_durable)
            port = gate_port_on(watch, orders->replica[i]);
        snprintf(values.replica[i], sizeof(values.replica[i]), "%s %d", host, port);
        heartbeats_gate_key(watch->heartbeats, orders->replica[i], values.replica_key[i]);
    }
    fields_to_list(gate_setting_fields, &values, settings);
    login_export(local, settings);
}
