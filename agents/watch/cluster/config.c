// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * What the protocol is told before its first event, and by a reload.
 */
#include "watch/core/watch.h"

#include "lib/base/log.h"
#include "lib/pacemaker/cib.h"
#include <errno.h>

#define NAMES_MS 2000 /* for the names of nodes that corosync does not name */

static void set_reloadable(struct protocol_config *config, const struct redis_params *params)
{
    config->down_after_ms = (uint32_t)params->down_after_ms;
    config->max_lag = (uint64_t)params->max_lag_bytes;
}

int watch_config_open(struct watch *watch)
{
    struct protocol_config config = {.was_primary = redis_process_was_primary(&watch->server),
                                     .was_promoted_early = redis_was_promoted_early(&watch->server),
                                     .priority = (uint32_t)watch->server.priority,
                                     .current_ring = watch_corosync_current_ring(watch)};
    struct votes votes;
    int rc = nodes_read(&watch->nodes);

    if (!rc)
        rc = votes_read(&watch->nodes, &votes);
    if (!rc)
        rc = cib_name_nodes(&watch->nodes, deadline_in(NAMES_MS));
    if (rc || watch->nodes.local >= watch->nodes.count)
        return rc ? rc : -ENOENT;
    watch->smallest_quorum = votes_smallest_quorum(&votes);
    log_info("a quorum needs at least %u of %zu nodes", watch->smallest_quorum, watch->nodes.count);
    set_reloadable(&config, &watch->params);
    config.self = watch->nodes.node[watch->nodes.local].id;
    config.ring_change_ms = watch->nodes.ring_change_ms;
    for (size_t i = 0; i < watch->nodes.count; i++) {
        config.nodes[i].id = watch->nodes.node[i].id;
        snprintf(config.nodes[i].name, sizeof(config.nodes[i].name), "%.63s",
                 watch->nodes.node[i].name);
        config.node_count = i + 1;
    }
    protocol_init(&watch->protocol, &config);
    return 0;
}

int watch_config_reload(struct watch *watch)
{
    struct redis_params fresh = {0};
    int rc = helper_params_read(&watch->context, redis_param_table, &fresh);

    if (rc)
        return rc;
    set_reloadable(&watch->protocol.config, &fresh);
    watch->params.early_promotion = fresh.early_promotion;
    (void)redis_server_reload(&watch->server);
    log_notice("from now on down_after is %lld ms, max_lag %lld bytes, early_promotion %s",
               (long long)fresh.down_after_ms, (long long)fresh.max_lag_bytes,
               fresh.early_promotion ? "true" : "false");
    watch_event(watch, &(struct protocol_event){.kind = PROTOCOL_EVENT_WAKE});
    return 0;
}
