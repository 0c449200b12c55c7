// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Runs all rules in every state of the cluster. Each rule tests its own preconditions. The order
 * matters only where a rule builds on an earlier finding: rule_endpoints(), for example, escalates
 * the finding about a node that cannot be fenced if that node holds the virtual IP.
 */
#include "agents/cli/rules/private.h"

static rule_fn *const cluster_rules[] = {
    rule_local_view,   rule_stopped_on_purpose, rule_blocked_election,  rule_upstream,
    rule_management,   rule_stalled_ring,       rule_fencing,           rule_constraints,
    rule_voters,       rule_packet_loss,        rule_reachability,      rule_writes,
    rule_primary_gate, rule_synchronous,        rule_haproxy_available, rule_haproxy_routing,
    rule_endpoints,    rule_primary_reachable,  rule_read_only_ip,      rule_foreign_addresses,
    rule_vrrp,
};

static node_rule_fn *const node_rules[] = {
    rule_server_absent, rule_replication,  rule_lag,          rule_server_degraded,
    rule_acl,           rule_config_drift, rule_differences,  rule_haproxy,
    rule_sentinel,      rule_durability,   rule_replica_gate, rule_lost_files,
    rule_out_of_memory, rule_storage,      rule_not_set_up,   rule_failing_repairs,
    rule_memory_stall,  rule_gate_only,
};

static node_rule_fn *const proxy_rules[] = {
    rule_proxy_absent, rule_proxy_heartbeats, rule_haproxy,        rule_sentinel,
    rule_storage,      rule_not_set_up,       rule_failing_repairs};

/* These depend on whether anything else was found. */
static rule_fn *const final_rules[] = {rule_no_primary, rule_recent_promotion};

/* The settings of a server must also suit the HAProxy of the proxy nodes. */
static bool has_fact(const struct facts *facts, const struct facts_node *node,
                     const struct node_check *check)
{
    if (check->needs == SELFCHECK_FACT(haproxy_maxconn) && facts_selfcheck(node)->port >= 0)
        return selfcheck_knows(haproxy_selfcheck(facts, node), check->needs);
    return selfcheck_knows(selfcheck_about(node->selfcheck, check->subject), check->needs);
}

static void run_node_rules(const struct facts *facts, const struct facts_node *node,
                           struct findings *findings)
{
    node_rule_fn *const *rules = node->is_proxy ? proxy_rules : node_rules;
    size_t count = node->is_proxy ? ARRAY_SIZE(proxy_rules) : ARRAY_SIZE(node_rules);

    for (size_t i = 0; i < count; i++)
        rules[i](facts, node, findings);
}

static void run_node_checks(const struct facts *facts, const struct facts_node *node,
                            struct findings *findings)
{
    const struct node_check *checks = node->is_proxy ? proxy_checks : node_checks;

    for (const struct node_check *check = checks; check->title; check++) {
        size_t before = findings->count;

        if (check->needs && !has_fact(facts, node, check))
            continue;
        check->rule(facts, node, findings);
        if (findings->count == before && node->selfcheck)
            record_passed(findings, node->name, check->title);
    }
}

static void run_checks(const struct facts *facts, struct findings *findings)
{
    if (findings_state(findings) == SERVICE_OK)
        record_passed(findings, "",
                      facts_upstream(facts) ? "all servers replicate from the upstream"
                                            : "clients can write, and all services are running");
    for_each_node (node, facts)
        run_node_checks(facts, node, findings);
    for (const struct cluster_check *check = cluster_checks; check->title; check++) {
        size_t before = findings->count;

        if (check->applies && !check->applies(facts))
            continue;
        check->rule(facts, findings);
        if (findings->count == before)
            record_passed(findings, "", check->title);
    }
    check_heartbeats(facts, findings);
    if (facts->failover.is_known && !*facts->failover.constraints)
        record_passed(findings, "", "constraints allow a failover");
}

void rules_evaluate(const struct facts *facts, struct findings *findings)
{
    *findings = (struct findings){.down_since_s = facts->report.down_since_s};
    set_context(facts, findings);
    for (size_t i = 0; i < ARRAY_SIZE(cluster_rules); i++)
        cluster_rules[i](facts, findings);
    for_each_node (node, facts) {
        /* Whatever else is known about a silent node is out of date. */
        if (!node->redis.peer.stalls_ring)
            run_node_rules(facts, node, findings);
    }
    for (size_t i = 0; i < ARRAY_SIZE(final_rules); i++)
        final_rules[i](facts, findings);
    if (facts->config.is_known)
        run_checks(facts, findings);
    findings_link_causes(findings);
    findings_sort(findings);
}
