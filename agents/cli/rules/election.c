// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Finds why there is no primary, as far as the cause is Redis or its election. The causes within
 * Pacemaker are in cluster.c.
 */
#include "agents/cli/rules/private.h"
#include "lib/ha/redis_resource/messages/dataset.h"

/* If a standby has another cause, each node needs a remedy of its own. */
static bool are_all_in_standby(const struct facts *facts)
{
    bool has_standby = false;

    for_each_node (node, facts) {
        if (node->is_proxy)
            continue;
        if (node->has_permanent_standby && !*node->standby_failure)
            has_standby = true;
        else if (node->online)
            return false;
    }
    return has_standby;
}

void rule_stopped_on_purpose(const struct facts *facts, struct findings *findings)
{
    if (facts_primary(facts))
        return;
    if (facts->disabled)
        findings_add(findings, FINDING_REDIS_DISABLED, nullptr);
    else if (*facts->locked_by && !facts_upstream(facts))
        finding_escalate(add_maintenance_lock(facts, findings), SERVICE_DOWN);
    if (facts_are_current(facts) && are_all_in_standby(facts))
        findings_add(findings, FINDING_ALL_NODES_STANDBY, nullptr);
}

static bool is_awaited(const struct facts *facts, const struct facts_node *node)
{
    return node->redis.awaited;
}

static enum finding_id blocked_id(enum rank_reason reason)
{
    switch (reason) {
    case RANK_REASON_HOLDER_ABSENT:
        return FINDING_NEWEST_DATA_UNAVAILABLE;
    case RANK_REASON_AHEAD:
        return FINDING_NEWEST_SERVER_UNUSABLE;
    case RANK_REASON_FILES_MISSING:
        return FINDING_DATA_FILES_MISSING;
    case RANK_REASON_LOAD_ERRORS:
        return FINDING_AOF_LOAD_ERRORS;
    case RANK_REASON_NO_PROOF:
        return FINDING_PROMOTION_QUORUM_MISSING;
    case RANK_REASON_AOF_INCOMPLETE:
        return FINDING_SUCCESSOR_WRITING_AOF;
    case RANK_REASON_DIVERGED:
        return FINDING_FORCED_PROMOTION_MISSED;
    case RANK_REASON_BEHIND_UPSTREAM:
        return FINDING_UPSTREAM_DATA_MISSING;
    case RANK_REASON_LAG:
        return FINDING_MAX_LAG_EXCEEDED;
    case RANK_REASON_UNRELATED_DATA:
        return FINDING_DATASETS_UNRELATED;
    case RANK_REASON_NO_POSITION:
        return FINDING_POSITION_UNKNOWN;
    default:
        return FINDING_NO_ELIGIBLE_CANDIDATE;
    }
}

static bool is_about_one_node(enum finding_id id)
{
    return id == FINDING_NEWEST_DATA_UNAVAILABLE || id == FINDING_NEWEST_SERVER_UNUSABLE ||
           id == FINDING_DATA_FILES_MISSING || id == FINDING_AOF_LOAD_ERRORS ||
           id == FINDING_PROMOTION_QUORUM_MISSING;
}

static void describe_awaited_node(struct finding *finding, const struct facts_node *node)
{
    const struct facts_failure *failure = &node->redis_failure;
    cleanup_strlist struct strlist tag = {};
    const char *text;
    const char *dir = nullptr;

    /* The exit reason reaches Pacemaker a few seconds after the election is blocked. */
    if (finding_parse_reason(failure->reason, &tag, &text) == FINDING_DATA_FILES_MISSING)
        dir = strlist_lookup(&tag, "dir");
    finding_set(finding, "node", node->name, "dir", str_starts(dir, "/") ? dir : nullptr);
    finding_set(finding, "reason", failure->is_degraded ? text : nullptr);
    finding_set(finding, "is_offline", finding_flag(node->redis.presence == REPORT_OFFLINE));
    finding_set(finding, "is_unclean", finding_flag(node->unclean));
}

static void suggest_candidate(struct finding *finding, const struct report *report)
{
    const struct report_node *best = report_find_most_data(report);

    if (!best)
        return;
    finding_set(finding, "candidate", best->name, "is_empty", finding_flag(!best->keys));
    if (best->keys)
        finding_set(finding, "keys", format_keys(best->keys));
}

static bool lacks_dataset(const struct facts *facts, const struct facts_node *node)
{
    return node->has_redis && !report_has_dataset(&node->redis);
}

/* A server is suggested only if all can be compared, and never the forced one or an empty one. */
static void describe_divergence(struct finding *finding, const struct facts *facts)
{
    const struct report_node *best = report_find_most_data(&facts->report);
    const char *absent = list_nodes(facts, lacks_dataset);

    if (*absent)
        finding_set(finding, "absent", absent);
    else if (best && best->keys)
        suggest_candidate(finding, &facts->report);
}

/* The server of such a node is ineligible only until the fencing has ended. `node` may be NULL. */
static bool has_returned_before_fencing(const struct facts *facts, const struct facts_node *node)
{
    if (!node || !facts->requires_quorum)
        return false;
    return node->fencing_pending && !node->unclean;
}

static void describe_startup_wait(struct finding *finding, const struct report *report)
{
    static const char *const obstacles[] = {
        [STARTUP_WAIT_MINORITY] = "no majority of the servers is running",
        [STARTUP_WAIT_LOADING] = "a server is still loading its data",
        [STARTUP_WAIT_EMPTY] = "the best server here is empty",
        [STARTUP_WAIT_SUPERSEDED] = "the data here was saved before the last promotion",
        [STARTUP_WAIT_DISCONNECTED] = "the best server here was disconnected before the outage",
    };

    if (report->startup_wait == STARTUP_WAIT_APPLIES)
        finding_set(finding, "time_left", text_format("%u s", report->wait_left_s));
    else
        finding_set(finding, "wait_obstacle", obstacles[report->startup_wait]);
}

void rule_blocked_election(const struct facts *facts, struct findings *findings)
{
    const char *awaited = list_nodes(facts, is_awaited);
    const struct facts_node *node = facts_find(facts, awaited);
    enum finding_id id = blocked_id(facts->report.reason);
    struct finding *finding;

    if (facts->watch != FACTS_RESPONDED || facts->report.state != REPORT_BLOCKED)
        return;
    /* redis-watch may not know yet for which node it waits. */
    if (find_unwatched_primary(facts) || (!*awaited && is_about_one_node(id)))
        return;
    /* While servers are stopped on purpose, a forced promotion would be harmful advice. */
    if (findings_find(findings, FINDING_REDIS_DISABLED, nullptr) ||
        findings_find(findings, FINDING_MAINTENANCE_LOCK_HELD, nullptr))
        return;
    if (id == FINDING_NEWEST_SERVER_UNUSABLE && has_returned_before_fencing(facts, node)) {
        finding = findings_add(findings, FINDING_FENCING_PENDING, node->name, "may_wait",
                               finding_flag(true));
        finding_escalate(finding, SERVICE_DOWN);
        return;
    }
    finding = findings_add(findings, id, nullptr, "awaited", awaited);
    if (id == FINDING_FORCED_PROMOTION_MISSED) {
        describe_divergence(finding, facts);
        return;
    }
    if (id == FINDING_NEWEST_DATA_UNAVAILABLE)
        describe_startup_wait(finding, &facts->report);
    if (node && is_about_one_node(id))
        describe_awaited_node(finding, node);
    suggest_candidate(finding, &facts->report);
}

/* This runs last, and reports the outage if no other rule has found its cause. */
void rule_no_primary(const struct facts *facts, struct findings *findings)
{
    bool has_report = facts->watch == FACTS_RESPONDED;
    bool is_about_to_start = !has_report && !runs_anywhere(facts) && facts->placement.is_scheduled;

    if (!facts_are_current(facts) || facts_active_primary(facts) || facts_upstream(facts))
        return;
    if (findings_state(findings) == SERVICE_DOWN || find_unwatched_primary(facts))
        return;
    if (has_report && facts_no_primary_s(facts) <= SETTLE_S)
        findings_add(findings, FINDING_ELECTION_IN_PROGRESS, nullptr);
    else if (facts->is_starting || is_about_to_start)
        findings_add(findings, FINDING_REDIS_STARTING, nullptr);
    else
        findings_add(findings, FINDING_NO_PRIMARY, nullptr);
}
