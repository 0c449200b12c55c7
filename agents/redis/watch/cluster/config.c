// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Configures the protocol at startup and on a reload.
 */
#include "agents/redis/watch/cluster/config.h"

#include "agents/redis/watch/cluster/membership.h"
#include "lib/base/log.h"
#include "lib/corosync/votes.h"
#include "lib/ha/redis_resource/messages/gate_control.h"
#include "lib/ha/redis_resource/settings/loader.h"
#include "lib/pacemaker/cib.h"
#include <errno.h>

static void apply_reloadable_params(struct protocol_config *config,
                                    const struct redis_params *params)
{
    config->down_after_ms = (uint32_t)params->down_after_ms;
    /* Without early promotion, an interim ring could depose a primary but never replace it. */
    config->node_down_after_ms = params->early_promotion ? (uint32_t)params->node_down_after_ms : 0;
    config->startup_wait_ms = (uint32_t)params->startup_wait_s * 1000;
    config->synchronous = params->synchronous;
    config->upstream =
        params->upstream ? (uint32_t)str_hash(STR_HASH_START, params->upstream) | 1U << 31 : 0;
    config->max_lag = (uint64_t)params->max_lag_bytes;
}

/* The daemon of a server counts itself as a member in any case, and then never has quorum. */
static void list_nodes(const struct watch *watch, const struct votes *votes,
                       struct protocol_config *config)
{
    const struct nodes *nodes = &watch->nodes;

    for (size_t i = 0; i < nodes->count; i++) {
        bool is_proxy =
            i == nodes->local ? watch->proxy_owner != nullptr : votes_is_proxy(votes, i);
        struct protocol_node *node = is_proxy ? &config->proxies[config->proxy_count++]
                                              : &config->nodes[config->node_count++];

        node->id = nodes->node[i].id;
        snprintf(node->name, sizeof(node->name), "%.63s", nodes->node[i].name);
    }
}

static int load_nodes(struct watch *watch, struct protocol_config *config)
{
    struct votes votes;
    int rc = nodes_read(&watch->nodes);

    if (rc)
        return rc;
    rc = votes_read(&watch->nodes, &votes);
    if (rc)
        return rc;
    rc = cib_name_nodes(&watch->nodes, deadline_in(CIB_QUERY_MS));
    if (rc)
        return rc;
    if (watch->nodes.local >= watch->nodes.count)
        return -ENOENT;
    watch->smallest_quorum = votes_smallest_quorum(&votes);
    config->has_equal_votes = votes_are_equal(&votes);
    watch->lacks_vote = votes_is_proxy(&votes, watch->nodes.local);
    list_nodes(watch, &votes, config);
    if (watch->proxy_owner && (!watch->lacks_vote || !config->node_count))
        return -EPERM;
    if (watch->lacks_vote && !watch->proxy_owner)
        log_error("this node has no vote, so its server can neither be promoted nor accept writes");
    log_info("a quorum needs at least %u of %zu nodes", watch->smallest_quorum, config->node_count);
    return 0;
}

int watch_config_load(struct watch *watch)
{
    struct protocol_config config = {.was_primary = redis_process_was_primary(&watch->server),
                                     .was_promoted_early = redis_was_promoted_early(&watch->server),
                                     .priority = (uint32_t)watch->server.priority,
                                     .current_ring = membership_read_persisted_ring(watch)};
    const struct nodes *nodes = &watch->nodes;
    int rc = load_nodes(watch, &config);

    if (rc)
        return rc;
    apply_reloadable_params(&config, &watch->params);
    config.announced_port = (uint16_t)gate_announced_port(&watch->server);
    config.self = nodes->node[nodes->local].id;
    config.ring_change_ms = nodes->ring_change_ms;
    watch->config = config;
    return 0;
}

int watch_config_reload(struct watch *watch)
{
    struct redis_params params = {};
    int rc = helper_params_read(&watch->context, redis_param_table, &params);

    if (rc)
        return rc;
    apply_reloadable_params(&watch->config, &params);
    watch->params.upstream = params.upstream;
    watch->params.upstream_auth_file = params.upstream_auth_file;
    watch->params.early_promotion = params.early_promotion;
    watch->params.node_down_after_ms = params.node_down_after_ms;
    watch->params.synchronous = params.synchronous;
    watch->params.gate_only = params.gate_only;
    (void)redis_server_reload(&watch->server);
    watch->config.announced_port = (uint16_t)gate_announced_port(&watch->server);
    log_notice("reloaded parameters: down_after is %lld ms, max_lag %lld bytes, early_promotion "
               "%s, node_down_after %lld ms, startup_wait %lld s",
               (long long)params.down_after_ms, (long long)params.max_lag_bytes,
               params.early_promotion ? "true" : "false", (long long)params.node_down_after_ms,
               (long long)params.startup_wait_s);
    watch_signal_config(watch);
    return 0;
}
