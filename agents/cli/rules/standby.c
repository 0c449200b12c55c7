// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Finds why a server of a standby cluster does not keep up with the upstream.
 */
#include "agents/cli/rules/private.h"

/*
 * Returns the finding for a state of the upstream that concerns all servers, or FINDING_ID_COUNT.
 */
static enum finding_id common_cause(const struct facts *facts)
{
    for_each_node (node, facts) {
        if (node->redis.upstream.state == UPSTREAM_RETIRED)
            return FINDING_TAKEOVER_PENDING;
        if (node->redis.upstream.state == UPSTREAM_OWN_STANDBY)
            return FINDING_SWAP_PENDING;
        if (node->redis.upstream.state == UPSTREAM_LOST_DATA)
            return FINDING_UPSTREAM_DATA_LOST;
    }
    return FINDING_ID_COUNT;
}

void rule_upstream(const struct facts *facts, struct findings *findings)
{
    if (facts_upstream(facts) && common_cause(facts) != FINDING_ID_COUNT)
        findings_add(findings, common_cause(facts), nullptr);
}

/* A link can stay up for a minute after the last byte, so a failed probe counts too. */
void explain_upstream_link(const struct facts *facts, const struct facts_node *node,
                           struct findings *findings)
{
    const struct upstream_status *upstream = &node->redis.upstream;
    const char *reason = node->redis_failure.is_degraded ? node->redis_failure.reason : "";
    bool has_link = facts_is_replicating(node) && upstream->state != UPSTREAM_UNUSABLE;

    if (upstream->exceeds_memory)
        findings_add(findings, FINDING_UPSTREAM_TOO_LARGE, node->name, "needed",
                     upstream->memory ? rules_maxmemory_for(upstream->memory) : nullptr);
    if (common_cause(facts) != FINDING_ID_COUNT)
        return;
    if (!has_link || (node->in_report && !upstream->has_lag))
        findings_add(findings, FINDING_UPSTREAM_LINK_DOWN, node->name, "reason",
                     *upstream->problem ? upstream->problem : reason);
    else if (upstream->lag_s >= LASTING_LAG_S)
        findings_add(findings, FINDING_UPSTREAM_LAGGING, node->name, "bytes",
                     format_bytes((int64_t)upstream->lag_bytes), "age",
                     format_age(upstream->lag_s));
}
