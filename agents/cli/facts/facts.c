// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Derives simple values from the facts. Nothing here does any I/O.
 */
#include "agents/cli/facts/facts.h"

#include "lib/ha/resource/versions.h"
#include "lib/pacemaker/cib.h"
#include <errno.h>
#include <string.h>

struct facts_node *facts_find(const struct facts *facts, const char *name)
{
    for_each_node (node, facts) {
        if (str_eq(node->name, name))
            return (struct facts_node *)node;
    }
    return nullptr;
}

static bool has_primary_role(const struct facts_node *node)
{
    return node->redis.status == PROTOCOL_STATUS_PRIMARY ||
           node->redis.status == PROTOCOL_STATUS_PAUSED;
}

const struct facts_node *facts_primary(const struct facts *facts)
{
    if (facts->watch == FACTS_RESPONDED)
        return facts_find(facts, facts->report.primary);
    for_each_node (node, facts) {
        if (node->has_redis && has_primary_role(node))
            return node;
    }
    return nullptr;
}

bool facts_are_from_proxy(const struct facts *facts)
{
    const struct facts_node *local = facts_find(facts, facts->here);

    return local && local->is_proxy;
}

bool facts_is_available(const struct facts_node *node)
{
    return node->online && !node->standby && !node->is_leaving;
}

bool facts_is_lost(const struct facts_node *node)
{
    if (node->redis.presence == REPORT_OFFLINE)
        return true;
    return node->in_cib && (!node->online || node->unclean);
}

const char *facts_proxy_state(const struct facts *facts, const struct facts_node *node)
{
    if (!facts_are_current(facts))
        return nullptr;
    if (facts_is_lost(node))
        return "offline";
    if (*node->haproxy.status)
        return node->haproxy.status;
    return node->haproxy.is_missing ? "down" : nullptr;
}

bool facts_has_endpoint(const struct facts *facts, const struct facts_node *node)
{
    for_each_endpoint (endpoint, facts) {
        if (str_eq(endpoint->node, node->name))
            return true;
    }
    return false;
}

bool facts_holds_address(const struct facts_node *node, const struct facts_endpoint *endpoint)
{
    if (!*endpoint->ip || *endpoint->vrrp.duplicate_nodes)
        return false;
    return str_eq(endpoint->node, node->name) && !facts_is_lost(node);
}

void facts_excuse_haproxy(struct facts *facts)
{
    for_each_node (node, facts) {
        if (str_eq(node->haproxy.status, "up") && !facts_is_lost(node))
            return;
    }
    /* Only a resource that has a primary can have a failed check. */
    if (*facts->haproxy_check)
        return;
    for_each_node (node, facts) {
        bool has_own_fault = node->redis.path.blocked || node->redis.path.unfit;

        if (str_eq(node->haproxy.status, "degraded") && !has_own_fault)
            strcpy(node->haproxy.status, "up");
    }
}

bool facts_are_current(const struct facts *facts)
{
    if (facts->watch == FACTS_RESPONDED)
        return facts->report.state < REPORT_NO_QUORUM;
    if (facts->pacemaker != FACTS_RESPONDED || !*facts->resource)
        return false;
    return facts->has_dc && facts->quorate;
}

bool facts_ring_is_stalled(const struct facts *facts)
{
    for_each_node (node, facts) {
        if (node->redis.peer.stalls_ring)
            return true;
    }
    return false;
}

const struct facts_node *facts_active_primary(const struct facts *facts)
{
    if (facts->watch == FACTS_RESPONDED && facts->report.state != REPORT_HAS_PRIMARY)
        return nullptr;
    return facts_are_current(facts) ? facts_primary(facts) : nullptr;
}

const struct report_promotion *facts_last_promotion(const struct report *report)
{
    static const struct report_promotion never = {.lost = -1};

    return report->promotion_count ? &report->promotions[report->promotion_count - 1] : &never;
}

uint64_t facts_no_primary_s(const struct facts *facts)
{
    const struct report_node *here = report_find(&facts->report, facts->here);
    uint64_t since_s = facts->report.down_since_s;

    /* After a full outage, only the time since the local server came back counts. */
    if (here && here->since_s > since_s)
        since_s = here->since_s;
    if (!since_s || since_s >= facts->now_s)
        return 0;
    return facts->now_s - since_s;
}

bool facts_is_replicating(const struct facts_node *node)
{
    bool is_responding = node->redis.presence == REPORT_PRESENT && !node->redis.is_hung;

    return node->has_redis && is_responding && node->redis.status == PROTOCOL_STATUS_REPLICA;
}

const char *facts_server_version(const struct report_node *server)
{
    if (*server->info.valkey_version)
        return text_format("Valkey %s", server->info.valkey_version);
    return *server->info.redis_version ? text_format("Redis %s", server->info.redis_version)
                                       : nullptr;
}

uint64_t facts_last_save_s(const struct facts_node *node)
{
    return strtoull(node->redis.info.rdb_last_save_time, nullptr, 10);
}

/* While a forked process saves the dataset, Redis may need twice its memory. */
int64_t facts_dataset_capacity(const struct facts_node *node)
{
    int64_t memory = facts_selfcheck(node)->memory_bytes;

    return memory > 0 ? redis_usable_memory(memory) / 2 : 0;
}

bool facts_is_incompatible(const struct report_node *replica, const struct report_node *primary)
{
    const char *own = facts_server_version(replica), *other = facts_server_version(primary);

    return own && other && !version_can_replicate(own, other);
}

size_t facts_count_linked(const struct facts *facts)
{
    const struct facts_node *primary = facts_primary(facts);
    size_t count = 0;

    for_each_node (node, facts)
        count += node != primary && facts_is_replicating(node) &&
                 node->redis.upstream.state != UPSTREAM_UNUSABLE;
    return count;
}

size_t facts_count_replicas(const struct facts *facts)
{
    const struct facts_node *primary = facts_primary(facts);
    size_t count = 0;

    for_each_node (node, facts)
        count += node != primary && node->has_redis;
    return count;
}

int64_t facts_lag_bytes(const struct facts *facts, const struct facts_node *node)
{
    const struct facts_node *primary = facts_primary(facts);

    if (facts_upstream(facts) && node->redis.upstream.has_lag)
        return (int64_t)node->redis.upstream.lag_bytes;
    if (!primary || !primary->in_report || !facts_link(facts, node))
        return -1;
    /* The other nodes may have been unable to report their offsets. */
    if (facts_ring_is_stalled(facts))
        return -1;
    /* Offsets of different epochs cannot be compared. */
    if (node->redis.epoch != primary->redis.epoch || !node->redis.offset)
        return -1;
    if (node->redis.offset >= primary->redis.offset)
        return 0;
    return (int64_t)(primary->redis.offset - node->redis.offset);
}

int64_t facts_lag_s(const struct facts *facts, const struct facts_node *node)
{
    if (facts_lag_bytes(facts, node) < 0)
        return -1;
    return facts_upstream(facts) ? (int64_t)node->redis.upstream.lag_s : node->redis.lag_s;
}

const char *facts_upstream(const struct facts *facts)
{
    bool has_report = facts->watch == FACTS_RESPONDED;

    if (facts_primary(facts) || (has_report && facts->report.state != REPORT_STANDBY))
        return nullptr;
    for_each_node (node, facts) {
        if (*node->redis.upstream.address)
            return node->redis.upstream.address;
        if (node->runs && *facts->upstream)
            return facts->upstream;
    }
    return nullptr;
}

int64_t facts_upstream_lag_s(const struct facts *facts)
{
    int64_t best_s = -1;

    for_each_node (node, facts) {
        int64_t lag_s = facts_upstream(facts) ? facts_lag_s(facts, node) : -1;

        if (lag_s >= 0 && (best_s < 0 || lag_s < best_s))
            best_s = lag_s;
    }
    return best_s;
}

int64_t facts_count_differences(const struct facts_node *node)
{
    const struct report_comparison *comparison = &node->redis.comparison;
    int64_t count = 0;

    for (size_t i = 0; i < REPORT_GROUPS; i++)
        count += comparison->groups[i].count;
    if (count)
        return count;
    return *comparison->primary && !comparison->unknown ? 0 : -1;
}

bool facts_lacks_watch(const struct facts_node *node)
{
    return node->runs && node->redis.presence == REPORT_SILENT;
}

const char *facts_role(const struct facts *facts, const struct facts_node *node)
{
    if (node == facts_primary(facts))
        return "primary";
    if (node->redis.presence == REPORT_OFFLINE)
        return "offline";
    if (node->redis.presence == REPORT_SILENT || node->redis.is_hung)
        return "down";
    switch (node->redis.status) {
    case PROTOCOL_STATUS_DOWN:
        return "down";
    case PROTOCOL_STATUS_SEALED:
    case PROTOCOL_STATUS_LOADING:
    case PROTOCOL_STATUS_PRIMARY: /* It is the primary of a past epoch, or of none. */
    case PROTOCOL_STATUS_PAUSED:
        return "waits";
    case PROTOCOL_STATUS_REPLICA:
    case PROTOCOL_STATUS_SYNCING:
    case PROTOCOL_STATUS_DISCONNECTED:
        break;
    }
    return "replica";
}

const char *facts_link(const struct facts *facts, const struct facts_node *node)
{
    if (!str_eq(facts_role(facts, node), "replica"))
        return nullptr;
    if (node->redis.status == PROTOCOL_STATUS_SYNCING)
        return "syncing";
    return node->redis.status == PROTOCOL_STATUS_REPLICA ? "up" : "down";
}

bool facts_probe_reaches(const struct report_endpoint_probe *probe,
                         const struct facts_endpoint *endpoint)
{
    bool is_remote = !str_eq(probe->node, endpoint->node);

    return str_eq(probe->host, endpoint->ip) && is_remote && !probe->error;
}

bool facts_endpoint_is_reached(const struct facts *facts, const struct facts_endpoint *endpoint)
{
    for (size_t i = 0; i < facts->report.endpoint_count; i++)
        if (facts_probe_reaches(&facts->report.endpoints[i], endpoint))
            return true;
    return false;
}

const struct selfcheck *facts_selfcheck(const struct facts_node *node)
{
    return selfcheck_about(node->selfcheck, nullptr);
}

void facts_record_tool_failure(struct facts *facts, int rc)
{
    if (rc && rc != -ENOTCONN && !*facts->tool_failure)
        snprintf(facts->tool_failure, sizeof(facts->tool_failure), "%s", tool_failure());
}

const char *facts_pacemaker_problem(const struct facts *facts)
{
    if (*facts->tool_failure)
        return text_format("Pacemaker cannot be queried, because %s", facts->tool_failure);
    return "Pacemaker does not respond on this node";
}

void facts_clear(struct facts *facts)
{
    for_each_node (node, facts)
        selfcheck_free(steal_pointer(&node->selfcheck));
    strlist_clear(&facts->config.stopped_devices);
    strlist_clear(&facts->config.pinned_resources);
}

bool facts_has_watch(const struct facts *facts, const struct facts_node *node)
{
    if ((!node->has_redis && !node->is_proxy) || !node->online)
        return false;
    if (facts->watch == FACTS_RESPONDED)
        return node->redis.presence == REPORT_PRESENT;
    /* Without a local redis-watch, only Pacemaker knows where the others run. */
    if (str_eq(node->name, facts->here))
        return false;
    return node->is_proxy ? str_eq(node->haproxy.status, "up") : node->runs;
}

bool facts_lack_selfcheck(const struct facts *facts)
{
    for_each_node (node, facts) {
        if (facts_has_watch(facts, node) && !node->selfcheck)
            return true;
    }
    return false;
}
