// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Finds the reasons why the local node knows the state of the cluster only in part, or not at all.
 */
#include "agents/cli/rules/private.h"

#include "lib/process/run.h"

/* A node without quorum may well be connected to the proxy nodes. */
static bool is_other_voting_node(const struct facts *facts, const struct facts_node *node)
{
    return !str_eq(node->name, facts->here) && !node->is_proxy;
}

/* Returns when the last of the nodes that Corosync is waiting for fell silent, or 0. */
static uint64_t silent_since_s(const struct facts *facts)
{
    uint64_t since_s = 0;

    for_each_node (node, facts) {
        if (node->redis.peer.stalls_ring && node->redis.since_s > since_s)
            since_s = node->redis.since_s;
    }
    return since_s;
}

/* Reports that the local node has no quorum, which is also the case if Corosync has stopped. */
static void report_no_quorum(const struct facts *facts, struct findings *findings)
{
    const struct report_node *local = report_find(&facts->report, facts->here);
    bool is_writable = local && local->status == PROTOCOL_STATUS_PRIMARY;
    bool has_lost_corosync = facts->watch == FACTS_RESPONDED && !facts->corosync_runs;
    enum finding_id id = has_lost_corosync ? FINDING_COROSYNC_STOPPED : FINDING_NO_QUORUM;
    struct finding *finding;

    /* It has withdrawn by itself, which rule_stalled_ring() reports. */
    if (local && local->peer.has_resigned && facts->quorate && !has_lost_corosync)
        return;
    finding = findings_add(findings, id, facts->here);
    if (!facts_are_from_proxy(facts))
        finding_set(finding, is_writable ? "is_writable" : "is_read_only", finding_flag(true));
    if (has_lost_corosync)
        return;
    finding_set(finding, "others", list_nodes(facts, is_other_voting_node));
    if (facts_ring_is_stalled(facts))
        finding_set(finding, "time", format_time(silent_since_s(facts), facts->now_s));
    else if (local && local->since_s)
        finding_set(finding, "time", format_time(local->since_s, facts->now_s));
    finding_set(finding, facts->has_dc ? "is_partitioned" : "is_starting", finding_flag(true));
}

static struct finding *report_failed_tool(const struct facts *facts, struct findings *findings)
{
    const char *failure = facts->tool_failure;
    struct finding *finding =
        findings_add(findings, FINDING_TOOL_FAILED, facts->here, "failure", failure, "tool",
                     text_format("%.*s", (int)strcspn(failure, " "), failure));

    if (strstr(failure, RUN_TIMED_OUT))
        finding_set(finding, "is_slow", finding_flag(true));
    else
        finding_set(finding, str_starts(failure, RHA_LIBEXEC_DIR) ? "is_ours" : "is_pacemakers",
                    finding_flag(true));
    if (facts->pacemaker == FACTS_FAILED)
        finding_escalate(finding, SERVICE_UNKNOWN);
    return finding;
}

static struct finding *report_no_pacemaker(const struct facts *facts, struct findings *findings)
{
    if (facts->pacemaker == FACTS_FAILED || facts->pacemaker == FACTS_REFUSED)
        return report_failed_tool(facts, findings);
    if (facts->pacemaker == FACTS_TIMED_OUT)
        return findings_add(findings, FINDING_PACEMAKER_UNRESPONSIVE, facts->here, "failure",
                            facts->tool_failure);
    return findings_add(findings, FINDING_CLUSTER_STOPPED, facts->here, "service",
                        facts->corosync_runs ? "Pacemaker" : "Corosync");
}

static void report_no_source(const struct facts *facts, struct findings *findings)
{
    if (facts->watch == FACTS_REFUSED || facts->pacemaker == FACTS_REFUSED)
        findings_add(findings, FINDING_PERMISSION_DENIED, nullptr);
    else if (!facts->has_corosync_conf)
        findings_add(findings, FINDING_NOT_IN_CLUSTER, nullptr);
    else
        finding_escalate(report_no_pacemaker(facts, findings), SERVICE_UNKNOWN);
}

static void report_pacemaker_only(const struct facts *facts, struct findings *findings)
{
    if (!facts->has_dc)
        findings_add(findings, FINDING_PACEMAKER_STARTING, facts->here);
    else if (!facts->quorate)
        report_no_quorum(facts, findings);
    else if (!*facts->resource)
        findings_add(findings, FINDING_RESOURCE_NOT_FOUND, nullptr, "legacy",
                     facts->legacy_resource);
    else if (runs_anywhere(facts)) /* Otherwise no node has a redis-watch that knows more. */
        findings_add(findings, FINDING_WATCH_UNAVAILABLE, facts->here);
}

void rule_local_view(const struct facts *facts, struct findings *findings)
{
    bool has_pacemaker = facts->pacemaker == FACTS_RESPONDED;

    if (facts->watch != FACTS_RESPONDED) {
        if (has_pacemaker)
            report_pacemaker_only(facts, findings);
        else
            report_no_source(facts, findings);
    } else if (facts_are_from_proxy(facts) && !facts->corosync_runs) {
        report_no_source(facts, findings);
    } else if (!facts_are_current(facts)) {
        report_no_quorum(facts, findings);
    } else if (!has_pacemaker) {
        report_no_pacemaker(facts, findings);
    }
    if (has_pacemaker && *facts->tool_failure)
        report_failed_tool(facts, findings);
}
