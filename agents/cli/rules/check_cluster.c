// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Finds what would go wrong in the cluster as a whole at the next failure: fencing, Corosync's
 * token, Pacemaker's configuration, and differences between the nodes.
 */
#include "agents/cli/rules/private.h"

#include "lib/corosync/votes.h"
#include "lib/ha/resource/risk.h"
#include <inttypes.h>
#include <sys/param.h>

constexpr int VM_TOKEN_MS = 3000; /* A virtual machine may pause for seconds during a backup. */
constexpr int SHORTEST_TOKEN_MS = 1000;
constexpr int TOKEN_MARGIN = 4; /* A suggested token is this many times the longest delay. */
constexpr int TOKEN_STEP_MS = 500;
#define CONSENSUS_FACTOR 1.2      /* Corosync's default for consensus, relative to the token. */
constexpr int PROMOTION_MS = 300; /* The rest of a failover, once the ring has changed. */
#define OBSERVATION_S (3 * DAY_S)

/* The nodes start to fence up to a few seconds apart, because one must elect itself DC first. */
constexpr int SHORTEST_HEAD_START_S = 5;

/* ---- Fencing ---- */

/* Only root may ask Corosync. For other users, the nodes have done so in their self-checks. */
static const char *split_brain_setting(const struct facts *facts)
{
    if (facts->config.knows_votes)
        return facts->config.split_brain_setting;
    for_each_node (node, facts) {
        if (!str_is_empty(facts_selfcheck(node)->split_brain_setting))
            return facts_selfcheck(node)->split_brain_setting;
    }
    return nullptr;
}

static const char *find_risk(const struct facts *facts)
{
    const struct facts_config *config = &facts->config;
    const char *setting = split_brain_setting(facts);
    char *reason = risk_reason(setting, facts->fencing_disabled, facts->requires_quorum,
                               config->ignores_quorum);

    return reason ? text_own(reason) : "";
}

static void check_fencing(const struct facts *facts, struct findings *findings)
{
    const struct facts_config *config = &facts->config;
    const char *risk = find_risk(facts);
    bool has_device = config->device_count > 0;
    enum finding_id id;

    if (config->ignores_quorum)
        findings_add(findings, FINDING_QUORUM_IGNORED, nullptr);
    if (finding_reason_is(risk, FINDING_FAST_FAILOVER_UNSAFE))
        findings_add(findings, FINDING_FAST_FAILOVER_UNSAFE, nullptr, "reason", reason_text(risk));
    if (finding_reason_is(risk, FINDING_SPLIT_BRAIN_POSSIBLE))
        id = FINDING_SPLIT_BRAIN_POSSIBLE;
    else if (facts->fencing_disabled)
        id = FINDING_FENCING_DISABLED;
    else if (!config->device_count && !config->has_watchdog)
        id = FINDING_NO_FENCE_DEVICE;
    else
        return;
    findings_add(findings, id, nullptr, "reason", reason_text(risk), "fencing_property",
                 facts->has_fencing_property ? "fencing-enabled" : "stonith-enabled", "has_device",
                 finding_flag(has_device), "needs_stonith_enabled",
                 finding_flag(has_device && !facts->has_fencing_property), "needs_fencing_enabled",
                 finding_flag(has_device && facts->has_fencing_property));
}

static void check_devices(const struct facts *facts, struct findings *findings)
{
    const struct strlist *stopped = &facts->config.stopped_devices;

    /* Without quorum or a DC, Pacemaker starts nothing, and other findings say so. */
    if (!facts->quorate)
        return;
    for (size_t i = 0; i < stopped->count; i++) {
        if (!find_with_arg(findings, "device", stopped->item[i]))
            findings_add(findings, FINDING_FENCE_DEVICE_STOPPED, nullptr, "device",
                         stopped->item[i]);
    }
}

static bool has_fence_devices(const struct facts *facts)
{
    return !facts->fencing_disabled && facts->config.device_count > 0;
}

/*
 * Returns true if the fencer of every other node has found no device for the target. A node without
 * Redis has no self-check, but has the same devices unless constraints say otherwise.
 */
static bool is_unknown_to_fencers(const struct facts *facts, const struct facts_node *target)
{
    size_t denials = 0;

    /* A fencer lists the watchdog only for its own node. */
    if (facts->config.has_watchdog)
        return false;
    for_each_node (node, facts) {
        int64_t devices = selfcheck_about(node->selfcheck, target->name)->fence_devices;

        if (node == target || !node->online)
            continue;
        if (devices > 0 || (devices < 0 && facts->config.has_placed_devices))
            return false;
        denials += devices == 0;
    }
    return denials > 0;
}

static void check_coverage(const struct facts *facts, struct findings *findings)
{
    for_each_node (node, facts) {
        if (*node->disabled_device || !node->in_cib)
            continue;
        if (node->lacks_fence_device || is_unknown_to_fencers(facts, node))
            findings_add(findings, FINDING_NODE_NOT_FENCEABLE, node->name);
    }
}

static void check_device_power(const struct facts *facts, struct findings *findings)
{
    const struct facts_config *config = &facts->config;

    if (!config->has_watchdog && config->onboard_device_count == config->device_count)
        findings_add(findings, FINDING_FENCING_SHARES_POWER, nullptr);
}

/* With a third vote, only one side fences. */
static bool has_fence_race(const struct facts *facts)
{
    return !facts->fencing_disabled && str_eq(split_brain_setting(facts), VOTES_TWO_NODES);
}

static void check_fence_race(const struct facts *facts, struct findings *findings)
{
    const struct fence_race *race = &facts->config.fence_race;
    bool lacks_delay = race->delay_s < race->device_delay_s + SHORTEST_HEAD_START_S;
    const char *reason;
    struct finding *finding;

    if (race->rival)
        reason = text_format("the priority of %s may count for the other node", race->rival);
    else if (!race->delay_s)
        reason = "priority-fencing-delay is off";
    else if (lacks_delay && race->device_delay_s)
        reason = "priority-fencing-delay is too short for the delays of the fence devices";
    else if (lacks_delay)
        reason = "priority-fencing-delay is too short";
    else if (!race->has_priority)
        reason = "Redis has no priority";
    else
        return;
    finding = findings_add(findings, FINDING_PRIMARY_MAY_LOSE_FENCE_RACE, nullptr, "reason", reason,
                           "rival", race->rival);
    finding_set(finding, "lacks_priority", finding_flag(!race->has_priority));
    if (lacks_delay)
        finding_set(finding, "fencing_delay",
                    text_format("%" PRId64 "s", fence_race_suggested_delay_s(race)));
}

/* ---- Corosync's token ---- */

static bool knows_token(const struct facts *facts)
{
    return FROM_ANY_NODE(facts, ring_change_ms) >= 0;
}

/* What the nodes have observed of Corosync's latency while they were the primary. */
struct latency {
    int64_t observed_s, longest_ms;
};

static struct latency observed_latency(const struct facts *facts)
{
    struct latency latency = {};

    for_each_node (node, facts) {
        const struct selfcheck *check = facts_selfcheck(node);

        latency.observed_s = MAX(latency.observed_s, check->ticks_observed_s);
        latency.longest_ms = MAX(latency.longest_ms, MIN(check->ticks_late_ms, INT32_MAX));
    }
    return latency;
}

int64_t observed_days(const struct facts *facts)
{
    int64_t observed_s = observed_latency(facts).observed_s;

    return observed_s >= OBSERVATION_S ? observed_s / DAY_S : 0;
}

static const char *format_failover_s(double ring_change_ms)
{
    return text_format("%.1f", (ring_change_ms + PROMOTION_MS) / 1000);
}

static void suggest_shorter_token(struct latency latency, const struct selfcheck *ring,
                                  struct findings *findings)
{
    int64_t shorter_ms =
        MAX(roundup(latency.longest_ms * TOKEN_MARGIN, TOKEN_STEP_MS), SHORTEST_TOKEN_MS);
    double consensus_ms = (double)shorter_ms * CONSENSUS_FACTOR;
    struct finding *finding;

    /* A gain of less than a third is not worth a change. */
    if (shorter_ms * 3 / 2 > ring->token_ms)
        return;
    finding = findings_add(findings, FINDING_TOKEN_COULD_BE_SHORTER, nullptr, "token",
                           format_integer(shorter_ms));
    finding_set(finding, "consensus", text_format("%.0f", consensus_ms));
    finding_set(finding, "days", format_integer(latency.observed_s / DAY_S));
    finding_set(finding, "delay", format_integer(latency.longest_ms));
    finding_set(finding, "downtime", format_failover_s((double)ring->ring_change_ms));
    finding_set(finding, "shorter_downtime", format_failover_s((double)shorter_ms + consensus_ms));
}

static void check_token(const struct facts *facts, struct findings *findings)
{
    struct latency latency = observed_latency(facts);
    const struct selfcheck *ring = any_selfcheck(facts, SELFCHECK_FACT(ring_change_ms));

    if (ring->token_ms <= 0)
        return;
    /* Enough measurements replace the general advice for virtual machines. */
    if (latency.observed_s >= OBSERVATION_S) {
        /* With node_down_after, the downtime does not depend on the token. */
        if (!facts->report.heartbeats.node_down_after_ms)
            suggest_shorter_token(latency, ring, findings);
        return;
    }
    if (ring->token_ms < VM_TOKEN_MS && !facts->fencing_disabled &&
        FROM_ANY_NODE(facts, is_virtual))
        findings_add(findings, FINDING_TOKEN_TOO_SHORT, nullptr, "current",
                     format_integer(ring->token_ms), "token", format_integer(VM_TOKEN_MS));
}

/* ---- Pacemaker's configuration ---- */

static void check_leftover_constraints(const struct facts *facts, struct findings *findings)
{
    const struct strlist *pinned = &facts->config.pinned_resources;

    for (size_t i = 0; i < pinned->count; i++)
        findings_add(findings, FINDING_LEFTOVER_CONSTRAINT, nullptr, "target", pinned->item[i]);
}

static void check_promote_operation(const struct facts *facts, struct findings *findings)
{
    if (!facts->config.promote_demotes_on_failure)
        findings_add(findings, FINDING_PROMOTE_FAILURE_RESTARTS, nullptr,
                     facts->config.has_promote_op ? "has_op" : "lacks_op", finding_flag(true));
}

/* ---- Differences between the nodes ---- */

static bool has_several_replies(const struct facts *facts)
{
    size_t replies = 0;

    for_each_node (node, facts)
        replies += facts_selfcheck(node)->priority >= 0;
    return replies > 1;
}

static void check_priorities(const struct facts *facts, struct findings *findings)
{
    const struct facts_node *ineligible = nullptr;
    size_t eligible = 0;

    for_each_node (node, facts) {
        int64_t priority = facts_selfcheck(node)->priority;

        /* A server that has not reported its priority may well be eligible. */
        if (priority == 0)
            ineligible = node;
        else if (node->has_redis)
            eligible++;
    }
    if (ineligible && eligible < 2)
        set_config_line(findings_add(findings, FINDING_NO_PROMOTABLE_REPLICA, ineligible->name),
                        facts, ineligible, "replica-priority 100");
}

static const char *text_fact(const struct facts_node *node, size_t fact)
{
    return *(const char *const *)((const char *)facts_selfcheck(node) + fact);
}

/* Returns the value that most nodes have. In a tie, the first node's value wins. */
static const char *most_common_value(const struct facts *facts, size_t fact)
{
    const char *common = nullptr;
    size_t most = 0;

    for_each_node (node, facts) {
        const char *value = text_fact(node, fact);
        size_t count = 0;

        for_each_node (other, facts)
            count += value && str_eq(value, text_fact(other, fact));
        if (count > most) {
            most = count;
            common = value;
        }
    }
    return common;
}

/*
 * Reports each node whose value differs from the most common one. `software` is NULL if `name` is a
 * setting of redis.conf rather than a version.
 */
static void compare_nodes(const struct facts *facts, size_t fact, const char *name,
                          const char *software, struct findings *findings)
{
    const char *common = most_common_value(facts, fact);

    for_each_node (node, facts) {
        const char *value = text_fact(node, fact);
        struct finding *finding;

        if (!value || str_eq(value, common))
            continue;
        finding =
            findings_add(findings, software ? FINDING_VERSION_MISMATCH : FINDING_SETTING_MISMATCH,
                         node->name, "software", software, "setting", name);
        finding_set(finding, "local", shell_quoted(value), "common", shell_quoted(common));
        if (!software)
            set_config_line(finding, facts, node, text_format("%s %s", name, common));
    }
}

static void check_consistency(const struct facts *facts, struct findings *findings)
{
    compare_nodes(facts, SELFCHECK_FACT(package_version), "redis-ha", "redis-ha-agents", findings);
    compare_nodes(facts, SELFCHECK_FACT(server_version), "version", "Redis", findings);
    compare_nodes(facts, SELFCHECK_FACT(maxmemory), "maxmemory", nullptr, findings);
    compare_nodes(facts, SELFCHECK_FACT(maxmemory_policy), "maxmemory-policy", nullptr, findings);
    compare_nodes(facts, SELFCHECK_FACT(databases), "databases", nullptr, findings);
}

static bool has_unrestricted_default(const struct facts *facts, const struct facts_node *node)
{
    return facts_selfcheck(node)->default_is_admin > 0;
}

static bool knows_default_user(const struct facts *facts)
{
    return FROM_ANY_NODE(facts, default_is_admin) >= 0;
}

static void check_default_user(const struct facts *facts, struct findings *findings)
{
    const char *nodes = list_nodes(facts, has_unrestricted_default);

    if (*nodes)
        findings_add(findings, FINDING_CLIENTS_ARE_ADMINISTRATORS, nullptr, "nodes", nodes);
}

const struct cluster_check cluster_checks[] = {
    {"fencing is configured", check_fencing, nullptr},
    {"every node has a fence device", check_coverage, has_fence_devices},
    {"no other fence device is stopped", check_devices, has_fence_devices},
    {"fencing does not depend on a node's power", check_device_power, has_fence_devices},
    {"the primary is set to win a fence race", check_fence_race, has_fence_race},
    {"the votes suit the jobs of the nodes", check_votes, has_proxy_layout},
    {"every node can serve its virtual IPs", check_address_subnets, has_uniform_address},
    {"Corosync's token timeout is suitable", check_token, knows_token},
    {"no constraint is left from a manual move", check_leftover_constraints, nullptr},
    {"a failed promotion loses no data", check_promote_operation, nullptr},
    {"at least two servers can be promoted", check_priorities, has_several_replies},
    {"versions and settings are the same on all nodes", check_consistency, nullptr},
    {"the replicas run with the primary's users and settings", check_running_servers, nullptr},
    {"the default user is no administrator", check_default_user, knows_default_user},
    {"no client was seen to bypass redis-gate", check_direct_clients, has_synchronous_primary},
    {"every quorum has all acknowledged writes", check_synchronous_layout, has_synchronous_primary},
    {},
};
