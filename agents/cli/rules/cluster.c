// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Finds what keeps Pacemaker from acting: maintenance, fencing, constraints and lost votes. Each
 * of these degrades a cluster that has a primary, and is the cause of the outage in one that has
 * none.
 */
#include "agents/cli/rules/private.h"

/* Fencing that has kept the cluster without a primary for this long is not going to succeed. */
constexpr int FENCING_STUCK_S = 60;

static void escalate_without_primary(const struct facts *facts, struct finding *finding)
{
    if (awaits_promotion(facts))
        finding_escalate(finding, SERVICE_DOWN);
}

/* ---- Maintenance ---- */

static struct finding *add_once(struct findings *findings, enum finding_id id, const char *node,
                                const char *target)
{
    for_each_finding (finding, findings) {
        bool is_same_node = str_eq(finding_arg(finding, "node"), node);

        if (finding->id == id && is_same_node && str_eq(finding_arg(finding, "target"), target))
            return finding;
    }
    return findings_add(findings, id, node, "target", target);
}

struct finding *report_unmanaged(const struct facts *facts, const char *id,
                                 struct findings *findings)
{
    if (facts->maintenance_mode)
        return add_once(findings, FINDING_CLUSTER_MAINTENANCE, "", "");
    for_each_node (node, facts) {
        if (node->in_maintenance)
            return add_once(findings, FINDING_NODE_MAINTENANCE, node->name, "");
    }
    if (*facts->maintenance_resource)
        return add_once(findings, FINDING_RESOURCE_MAINTENANCE, "", facts->maintenance_resource);
    return add_once(findings, FINDING_RESOURCE_UNMANAGED, "", id);
}

void rule_management(const struct facts *facts, struct findings *findings)
{
    if (!facts_are_current(facts))
        return;
    for_each_node (node, facts) {
        struct finding *finding;

        if (!node->in_maintenance)
            continue;
        finding = add_once(findings, FINDING_NODE_MAINTENANCE, node->name, "");
        /* Redis is still managed, so it has no instance on that node. */
        if (facts->managed)
            finding->state = SERVICE_OK;
    }
    /* Pacemaker also shows a resource as unmanaged when on-fail=block has stopped its recovery. */
    if (*facts->blocked_node && !facts->maintenance_mode)
        escalate_without_primary(
            facts, findings_add(findings, FINDING_RECOVERY_BLOCKED, facts->blocked_node));
    else if (!is_managed(facts))
        escalate_without_primary(facts, report_unmanaged(facts, facts->clone, findings));
}

/* ---- A stalled ring ---- */

void rule_stalled_ring(const struct facts *facts, struct findings *findings)
{
    for_each_node (node, facts) {
        const struct report_peer *peer = &node->redis.peer;

        if (strcmp(node->name, peer->broken_link) < 0) /* Both ends name each other. */
            escalate_without_primary(facts, findings_add(findings, FINDING_LINK_BROKEN, node->name,
                                                         "other", peer->broken_link));
        if (peer->has_resigned)
            finding_escalate(findings_add(findings, FINDING_PRIMARY_RESIGNED, node->name),
                             facts_are_current(facts) ? SERVICE_DEGRADED : SERVICE_UNKNOWN);
    }
    if (!facts_are_current(facts))
        return;
    for_each_node (node, facts) {
        struct finding *finding;

        if (!node->redis.peer.stalls_ring)
            continue;
        if ((*node->redis.peer.broken_link || node->redis.peer.has_resigned) &&
            node != facts_primary(facts))
            continue;
        finding = findings_add(findings, FINDING_NODE_SILENT, node->name, "time",
                               format_time(node->redis.since_s, facts->now_s));
        finding_set(finding, "awaits_failover", finding_flag(awaits_promotion(facts)));
        escalate_without_primary(facts, finding);
        if (node == facts_primary(facts))
            finding_escalate(finding, SERVICE_UNKNOWN);
    }
}

/* ---- Fencing ---- */

struct finding *find_fencing(const struct findings *findings, const char *node)
{
    for_each_finding (finding, findings) {
        if (finding->id != FINDING_FENCING_FAILED && finding->id != FINDING_FENCING_PENDING)
            continue;
        if (!node || str_eq(finding_arg(finding, "node"), node))
            return finding;
    }
    return nullptr;
}

static void report_fencing(const struct facts *facts, const struct facts_node *node,
                           struct findings *findings)
{
    bool is_stuck = awaits_promotion(facts) && facts_no_primary_s(facts) > FENCING_STUCK_S;
    bool has_failed = node->fencing_failed || *node->disabled_device || is_stuck;
    enum finding_id id = has_failed ? FINDING_FENCING_FAILED : FINDING_FENCING_PENDING;
    struct finding *finding =
        findings_add(findings, id, node->name, "device", node->disabled_device);
    bool waits = !facts->requires_quorum;
    bool has_primary = facts_active_primary(facts);

    finding_set(finding, "waits_for_fencing", finding_flag(waits));
    finding_set(finding, "blocks_failover", finding_flag(waits && has_primary));
    finding_set(finding, "requires_quorum", finding_flag(!waits && has_primary));
    /* An order constraint or early_promotion=false can still make the promotion wait. */
    finding_set(finding, runs_anywhere(facts) ? "may_wait" : "blocks_start",
                finding_flag(!waits && !has_primary));
    escalate_without_primary(facts, finding);
}

/*
 * Reports a disabled fence device. One device may serve several nodes, which then share a finding.
 */
static void report_disabled_device(const struct facts_node *node, struct findings *findings)
{
    struct finding *finding = find_with_arg(findings, "device", node->disabled_device);

    if (!finding)
        findings_add(findings, FINDING_FENCE_DEVICE_DISABLED, nullptr, "device",
                     node->disabled_device, "nodes", node->name);
    else if (finding->id == FINDING_FENCE_DEVICE_DISABLED)
        finding_set(finding, "nodes",
                    text_format("%s, %s", finding_arg(finding, "nodes"), node->name));
}

void rule_fencing(const struct facts *facts, struct findings *findings)
{
    if (!facts_are_current(facts))
        return;
    for_each_node (node, facts) {
        if (awaits_fencing(facts, node))
            report_fencing(facts, node, findings);
    }
    for_each_node (node, facts) {
        if (*node->disabled_device)
            report_disabled_device(node, findings);
    }
}

/* ---- Constraints ---- */

static bool is_server_in_standby(const struct facts *facts, const struct facts_node *node)
{
    return node->has_redis && node->standby;
}

static struct finding *report_constraints(const struct facts *facts,
                                          const struct facts_simulation *result, enum finding_id id,
                                          struct findings *findings)
{
    bool is_endpoint = *result->endpoint;
    bool can_colocate = *result->dependency && result->can_colocate && !is_endpoint;
    struct finding *finding;

    if (*result->dependency && result->dependency_stopped)
        id = FINDING_DEPENDENCY_STOPPED;
    else if (*result->ping)
        id = FINDING_PING_TARGET_UNREACHABLE;
    finding = findings_add(findings, id, result->node, "constraints", result->constraints);
    finding_set(finding, "target", is_endpoint ? result->endpoint : facts->clone);
    finding_set(finding, "is_anywhere", finding_flag(!*result->node));
    finding_set(finding, "dependency", result->dependency);
    finding_set(finding, "is_disabled", finding_flag(result->dependency_disabled));
    finding_set(finding, "can_colocate", finding_flag(can_colocate));
    finding_set(finding, "attribute", result->attribute);
    finding_set(finding, "ping", result->ping, "hosts", result->ping_hosts);
    finding_set(finding, "standby", list_nodes(facts, is_server_in_standby));
    return finding;
}

void rule_constraints(const struct facts *facts, struct findings *findings)
{
    const struct facts_simulation *placement = &facts->placement;
    bool is_promotion = !*placement->endpoint && !*placement->node;

    if (!facts_are_current(facts))
        return;
    if (*placement->constraints) {
        enum finding_id id =
            is_promotion ? FINDING_PROMOTION_CONSTRAINED : FINDING_PLACEMENT_CONSTRAINED;
        struct finding *finding = report_constraints(facts, placement, id, findings);

        finding_set(finding, "is_placement", finding_flag(true));
        escalate_without_primary(facts, finding);
    }
    if (*facts->failover.constraints)
        report_constraints(facts, &facts->failover, FINDING_FAILOVER_CONSTRAINED, findings);
}

/* ---- Quorum ---- */

void rule_voters(const struct facts *facts, struct findings *findings)
{
    if (!facts_are_current(facts))
        return;
    for_each_node (node, facts) {
        bool is_voter = node->in_cib && !node->has_redis && !node->is_proxy;

        if (is_voter && !node->online && !awaits_fencing(facts, node))
            findings_add(findings, FINDING_NODE_OFFLINE, node->name, "is_voter", finding_flag(true),
                         "successors", nullptr);
    }
}
