// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Finds out whether the heartbeats between the nodes work, what a lost node costs where they do not
 * help, and whether node_down_after has an effect and a safe value.
 */
#include "agents/cli/rules/private.h"

#include "lib/ha/redis_resource/settings/params.h"
#include <sys/param.h>

/* A safe node_down_after exceeds every silence by this much. */
constexpr int SILENCE_MARGIN_MS = 300;

static bool sends_no_heartbeats(const struct facts *facts, const struct facts_node *node)
{
    return facts_is_reporting(node) && !node->redis.peer.sends_heartbeats;
}

/* ---- Blocked heartbeats ---- */

/* Returns the node with which this one reports failing heartbeats, or NULL. */
static const struct facts_node *unheard_peer(const struct facts *facts,
                                             const struct facts_node *node)
{
    return facts_is_reporting(node) ? facts_find(facts, node->redis.peer.unheard) : nullptr;
}

static void check_port(const struct facts *facts, struct findings *findings)
{
    cleanup_strlist struct strlist pairs = {};
    int port = 0;

    for_each_node (node, facts) {
        const struct facts_node *peer = unheard_peer(facts, node);
        const char *pair;

        /* The lease does not depend on a proxy node, which has a rule of its own. */
        if (!peer || peer->is_proxy)
            continue;
        pair = text_format("between %s and %s", MIN(node, peer)->name, MAX(node, peer)->name);
        if (!strlist_contains(&pairs, pair))
            strlist_add(&pairs, xstrdup(pair));
        port = peer->redis.port;
    }
    if (pairs.count)
        findings_add(findings, FINDING_HEARTBEATS_BLOCKED, nullptr, "port", format_integer(port),
                     "pairs",
                     text_own(strlist_join((const char *const *)pairs.item, ", ", ", and ")));
}

/* ---- The lease ---- */

/* Returns why heartbeats do not bound the primary's lease, or NULL if they do. */
static const char *lease_obstacle(const struct facts *facts, const struct findings *findings)
{
    const char *silent = list_nodes(facts, sends_no_heartbeats);

    if (facts_count_replicas(facts) < 2)
        return "there are fewer than three Redis servers";
    if (!facts->report.heartbeats.needs_majority)
        return "half of the nodes can have quorum";
    if (!facts->report.heartbeats.can_bind)
        return "the nodes of the running replicas alone are not a quorum";
    if (*silent)
        return text_format("redis-watch on %s sends no heartbeats", silent);
    if (findings_find(findings, FINDING_HEARTBEATS_BLOCKED, nullptr))
        return "heartbeats are blocked";
    return nullptr;
}

/* Reports what a partition or a lost node costs. A figure that is not known is left out. */
static void report_corosync_lease(const struct facts *facts, const char *obstacle,
                                  struct findings *findings)
{
    const struct selfcheck *ring = any_selfcheck(facts, SELFCHECK_FACT(ring_change_ms));
    int64_t link_state = FROM_ANY_NODE(facts, knows_link_state);
    bool needs_majority = facts->report.heartbeats.needs_majority;
    struct finding *finding =
        findings_add(findings, FINDING_LEASE_DEPENDS_ON_COROSYNC, nullptr, "reason", obstacle,
                     "may_keep_quorum", finding_flag(!needs_majority));

    if (ring->token_ms <= 0)
        return;
    if (link_state == 0)
        finding_set(finding, "pause", text_format("%.1f", (double)ring->ring_change_ms / 1000));
    else if (link_state > 0 && needs_majority)
        finding_set(finding, "window", text_format("%.1f", (double)ring->token_ms / 2000));
}

/* ---- node_down_after ---- */

/* Returns why the scheduler rules out an early promotion, or NULL if any replica may have one. */
static const char *scheduler_obstacle(const struct facts *facts)
{
    const char *obstacle = nullptr;

    for_each_node (node, facts) {
        if (!facts_is_replicating(node))
            continue;
        obstacle = facts_selfcheck(node)->early_promotion_obstacle;
        if (!obstacle)
            return nullptr;
    }
    return obstacle ? text_format("no replica can be promoted early: %s", shell_quoted(obstacle))
                    : nullptr;
}

/* Returns why a silent primary would not be replaced after node_down_after, or NULL. */
static const char *failover_obstacle(const struct facts *facts, const struct findings *findings)
{
    const char *obstacle = lease_obstacle(facts, findings);

    if (obstacle)
        return obstacle;
    if (!facts->report.heartbeats.has_equal_votes)
        return "the cluster has a quorum device or unequal votes";
    if (!facts->requires_quorum)
        return "the primitive does not have requires=quorum";
    if (!facts->report.heartbeats.early_promotion)
        return "early_promotion is false";
    return scheduler_obstacle(facts);
}

static bool routes_without_watch(const struct facts *facts, const struct facts_node *node)
{
    bool has_router = str_eq(node->haproxy.status, "up") || *node->sentinel.status;

    if (node->is_proxy && node->redis.presence == REPORT_PRESENT)
        return false;
    return has_router && node->online && !node->has_redis;
}

static void check_node_down_after(const struct facts *facts, struct findings *findings)
{
    const char *obstacle = failover_obstacle(facts, findings);
    const char *routers = list_nodes(facts, routes_without_watch);

    if (obstacle) {
        findings_add(findings, FINDING_NODE_DOWN_AFTER_INEFFECTIVE, nullptr, "reason", obstacle);
        return;
    }
    record_passed(findings, "", "node_down_after is in effect");
    if (*routers)
        findings_add(findings, FINDING_ROUTING_WAITS_FOR_COROSYNC, nullptr, "clients",
                     text_format("HAProxy or Sentinel on %s", routers));
    for_each_endpoint (endpoint, facts) {
        if (endpoint->with_primary && *endpoint->ip)
            findings_add(findings, FINDING_ROUTING_WAITS_FOR_COROSYNC, nullptr, "clients",
                         endpoint->ip);
    }
}

/* Reports the longest silence if it is too long, or if a short one has been observed for days. */
static void report_silence(const struct facts *facts, struct findings *findings)
{
    uint32_t current_ms = facts->report.heartbeats.node_down_after_ms;
    int64_t longest_ms = 0, safe_ms, days = observed_days(facts);
    bool is_too_short;
    struct finding *finding;

    for_each_node (node, facts)
        longest_ms = MAX(longest_ms, node->redis.peer.longest_silence_ms);
    if (!longest_ms)
        return;
    safe_ms = MAX(longest_ms + SILENCE_MARGIN_MS, NODE_DOWN_AFTER_MIN_MS);
    is_too_short = current_ms && current_ms < safe_ms;
    if (!is_too_short && !(days && facts->requires_quorum)) {
        record_passed(findings, "",
                      text_format("the longest silence of a node so far was %s ms",
                                  format_integer(longest_ms)));
        return;
    }
    finding = findings_add(findings, FINDING_LONGEST_SILENCE, nullptr, "silence",
                           format_integer(longest_ms), "safe", format_integer(safe_ms));
    if (current_ms)
        finding_set(finding, "current", format_integer(current_ms), "is_too_short",
                    finding_flag(is_too_short));
    if (days)
        finding_set(finding, "days", format_integer(days));
}

void check_heartbeats(const struct facts *facts, struct findings *findings)
{
    const char *obstacle;

    if (!facts->report.heartbeats.is_known || !facts_active_primary(facts))
        return;
    check_port(facts, findings);
    obstacle = lease_obstacle(facts, findings);
    if (obstacle && facts_count_replicas(facts))
        report_corosync_lease(facts, obstacle, findings);
    if (facts->report.heartbeats.node_down_after_ms)
        check_node_down_after(facts, findings);
    if (!obstacle)
        report_silence(facts, findings);
}
