// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Finds what would keep a virtual IP of ocf:redis-ha:vrrp from failing over. Whether clients reach
 * it now is decided in endpoints.c, as for any other address.
 */
#include "agents/cli/rules/private.h"

/* A node that has just started is not expected to be ready. */
static void report_unready(const struct facts *facts, const struct facts_endpoint *endpoint,
                           struct findings *findings)
{
    const struct facts_node *node = facts_find(facts, endpoint->vrrp.unready_node);
    bool has_failed = str_eq(endpoint->failed_node, endpoint->vrrp.unready_node);

    if (!node || !*endpoint->node || !is_settled(facts, node))
        return;
    findings_add(findings, FINDING_VRRP_NOT_READY, node->name, "endpoint", endpoint->id, "ip",
                 endpoint->ip, "reason", has_failed ? endpoint->failure_reason : nullptr);
}

void rule_vrrp(const struct facts *facts, struct findings *findings)
{
    if (!facts_are_current(facts))
        return;
    for_each_endpoint (endpoint, facts) {
        if (*endpoint->vrrp.duplicate_nodes)
            findings_add(findings, FINDING_VRRP_BLOCKED, nullptr, "ip", endpoint->ip, "holders",
                         endpoint->vrrp.duplicate_nodes);
        else if (*endpoint->vrrp.blocked_nodes)
            findings_add(findings, FINDING_VRRP_BLOCKED, nullptr, "ip", endpoint->ip, "nodes",
                         endpoint->vrrp.blocked_nodes);
        report_unready(facts, endpoint, findings);
    }
}
