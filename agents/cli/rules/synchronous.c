// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Reports whether synchronous mode is in effect, whether it keeps clients from writing, and what it
 * does not cover. Our test write goes to the server's own port, so it says nothing about the gate.
 */
#include "agents/cli/rules/private.h"

#include "lib/ha/redis_resource/messages/dataset.h"
#include <string.h>
#include <sys/param.h>

#define LONG_SYNC_MS 1000 /* The text of FINDING_SYNCHRONOUS_STALLED repeats this. */

/* ---- The current state ---- */

/* The primary and this many replicas are a majority of the servers. */
static size_t required_replicas(const struct facts *facts)
{
    const struct gate_status *gate = facts_active_gate(facts);

    return gate ? gate->required : (facts_count_replicas(facts) + 1) / 2;
}

static bool uses_gate(const struct facts *facts, const struct facts_node *node)
{
    return node->uses_gate;
}

/*
 * Only an active gate asks the replicas itself. Without one, a linked replica confirms nothing
 * until a working ring has delivered its vote.
 */
static size_t count_confirming(const struct facts *facts)
{
    const struct gate_status *gate = facts_active_gate(facts);
    size_t count = 0;

    if (gate)
        return gate->linked;
    for_each_node (node, facts)
        count += facts_is_replicating(node) && node->redis.vote == REPORT_VOTE_COUNTS;
    return count;
}

static bool lacks_replicas(const struct facts *facts)
{
    return count_confirming(facts) < required_replicas(facts);
}

static void report_missing_replicas(const struct facts *facts, const char *problem,
                                    struct findings *findings)
{
    findings_add(findings, FINDING_SYNCHRONOUS_REPLICAS_MISSING, facts_primary(facts)->name,
                 "confirming", format_integer((int64_t)count_confirming(facts)), "required",
                 format_integer((int64_t)required_replicas(facts)), "problem", problem);
}

static struct finding *report_failed_gate(const struct facts_node *node, struct findings *findings)
{
    const struct gate_status *gate = &node->redis.gate;

    return findings_add(findings, FINDING_GATE_FAILED, node->name, "problem", gate->problem,
                        gate->passes_through ? "passes_through" : "holds_replies",
                        finding_flag(true));
}

static bool has_long_sync(const struct facts *facts, const struct facts_node *node)
{
    const struct gate_status *gate = facts_gate(node);

    return gate && MAX(gate->syncing_ms, gate->recent_sync_us / 1000) >= LONG_SYNC_MS;
}

void rule_primary_gate(const struct facts *facts, struct findings *findings)
{
    const struct facts_node *primary = facts_active_primary(facts);
    const struct gate_status *gate = facts_gate(primary);
    /* A paused or busy primary also makes the gate wait, and is the better explanation. */
    bool is_explained = findings_state(findings) == SERVICE_DOWN;

    if (!primary || primary->redis.is_hung)
        return;
    if (!gate) {
        if (*list_nodes(facts, uses_gate) && lacks_replicas(facts))
            report_missing_replicas(facts, nullptr, findings);
        return;
    }
    if (gate->state == GATE_OFF || gate->state == GATE_REFUSED || facts_gate_is_unused(facts))
        return;
    if (primary->redis.lacks_aof)
        findings_add(findings, FINDING_PRIMARY_NOT_ON_DISK, primary->name);
    else if (gate->state == GATE_FAILED)
        finding_escalate(report_failed_gate(primary, findings), SERVICE_DOWN);
    else if (lacks_replicas(facts))
        report_missing_replicas(facts, gate->problem, findings);
    else if (!is_explained && facts_gate_is_waiting(facts))
        findings_add(findings, FINDING_SYNCHRONOUS_STALLED, primary->name, "host",
                     primary->redis.host, "port", format_integer(primary->redis.port), "slow_disks",
                     list_nodes(facts, has_long_sync));
    else if (!is_explained && gate->state != GATE_OPEN)
        findings_add(findings, FINDING_GATE_STARTING, primary->name);
}

static void report_uncounted_replica(const struct facts_node *node, struct findings *findings)
{
    static const char *const reasons[REPORT_VOTES] = {
        [REPORT_VOTE_JOINING] = "is_joining",         [REPORT_VOTE_MISSING] = "has_no_vote",
        [REPORT_VOTE_WRITING_AOF] = "is_writing_aof", [REPORT_VOTE_NO_FSYNC] = "lacks_fsync",
        [REPORT_VOTE_INCOMPLETE] = "is_incomplete",
    };

    /* rule_durability() has said more about that. */
    if (node->redis.vote == REPORT_VOTE_NO_FSYNC &&
        findings_find(findings, FINDING_SERVER_NOT_DURABLE, node->name))
        return;
    findings_add(findings, FINDING_REPLICA_NOT_COUNTED, node->name, reasons[node->redis.vote],
                 finding_flag(true));
}

static bool needs_own_sync(const struct facts_node *node)
{
    const struct gate_status *gate = facts_gate(node);

    if (gate && gate->state >= GATE_STANDBY && !gate->syncs_aof)
        return true;
    return str_eq(facts_selfcheck(node)->user, "root") ||
           str_starts(facts_server_version(&node->redis), "Redis 6.");
}

void rule_durability(const struct facts *facts, const struct facts_node *node,
                     struct findings *findings)
{
    if (!facts_want_durable(facts) || !node->redis.lacks_fsync)
        return;
    finding_set(set_redis_cli(findings_add(findings, FINDING_SERVER_NOT_DURABLE, node->name), node),
                "is_in_memory", finding_flag(!facts->report.is_durable), "has_other_config",
                finding_flag(facts_selfcheck(node)->durable == 0), "needs_own_sync",
                finding_flag(needs_own_sync(node)));
}

void rule_replica_gate(const struct facts *facts, const struct facts_node *node,
                       struct findings *findings)
{
    const struct gate_status *gate = facts_gate(node);

    /* A gate also fails when its server does, which other rules report. */
    if (gate && gate->state == GATE_FAILED && facts_is_replicating(node))
        report_failed_gate(node, findings);
    if (node->redis.vote != REPORT_VOTE_COUNTS && facts_is_replicating(node))
        report_uncounted_replica(node, findings);
}

void rule_gate_only(const struct facts *facts, const struct facts_node *node,
                    struct findings *findings)
{
    const struct gate_status *gate = facts_gate(node);

    if (!facts->wants_gate_only || !gate || !report_has_dataset(&node->redis))
        return;
    if (gate->passes_through && *gate->problem)
        report_failed_gate(node, findings);
    if (!gate->is_filtered)
        findings_add(findings, FINDING_PORT_UNFILTERED, node->name, "error",
                     gate->filter_error ? strerror(gate->filter_error) : "");
}

/* A replica that the gate cannot query looks healthy, but confirms nothing. */
static void report_unqueried_replica(const struct facts *facts, struct findings *findings)
{
    const struct gate_status *gate = facts_active_gate(facts);

    if (*gate->problem && gate->linked < facts_count_linked(facts))
        findings_add(findings, FINDING_GATE_QUERY_FAILED, facts_primary(facts)->name, "problem",
                     gate->problem);
}

static bool has_all_endpoints(const struct facts *facts, const struct facts_node *node)
{
    for_each_endpoint (endpoint, facts) {
        if (!str_eq(endpoint->node, node->name))
            return false;
    }
    return facts->endpoint_count > 0;
}

static void report_blocked_ports(const struct facts *facts, struct findings *findings)
{
    for_each_node (node, facts) {
        const struct gate_status *gate = facts_gate(node);
        struct finding *finding;

        if (!gate || !gate->misses_primary || !node->uses_gate)
            continue;
        finding = findings_add(findings, FINDING_GATE_PORT_BLOCKED, node->name);
        if (has_all_endpoints(facts, node))
            finding_escalate(finding, SERVICE_DOWN);
    }
}

static void report_ungated_sentinel(const struct facts *facts, struct findings *findings)
{
    if (!facts->wants_gate_only && *facts->sentinel.id && !facts->sentinel.disabled)
        findings_add(findings, FINDING_SENTINEL_BYPASSES_GATE, nullptr, "port",
                     format_integer(facts_gate_port(facts)));
}

static bool gates_no_readers(const struct facts *facts, const struct facts_node *node)
{
    return node->readers_bypass_gate;
}

static bool names_no_gate(const struct facts *facts, const struct facts_node *node)
{
    return node->sentinel_bypasses_gate && *node->sentinel.status;
}

/* The helper daemons of release 3.1.0 ignore gate_only. */
static void report_ignored_gate_only(const struct facts *facts, struct findings *findings)
{
    const char *haproxies = list_nodes(facts, gates_no_readers);
    const char *sentinels = list_nodes(facts, names_no_gate);

    if (facts->wants_gate_only && (*haproxies || *sentinels))
        findings_add(findings, FINDING_GATE_ONLY_PENDING, nullptr, "haproxies", haproxies,
                     "sentinels", sentinels);
}

/* Reports each HAProxy that keeps the mode from taking effect. Returns false if there is none. */
static bool report_own_backends(const struct facts *facts, struct findings *findings)
{
    size_t before = findings->count;

    for_each_node (node, facts) {
        if (*node->own_backend)
            findings_add(findings, FINDING_SYNCHRONOUS_OWN_BACKENDS, node->name, "haproxy",
                         node->own_backend_haproxy, "backend", node->own_backend);
    }
    return findings->count > before;
}

void rule_synchronous(const struct facts *facts, struct findings *findings)
{
    if (!facts_active_primary(facts))
        return;
    switch (facts_synchronous(facts)) {
    case SYNCHRONOUS_ON:
        report_blocked_ports(facts, findings);
        report_ungated_sentinel(facts, findings);
        report_ignored_gate_only(facts, findings);
        report_unqueried_replica(facts, findings);
        break;
    case SYNCHRONOUS_TURNING_ON:
        if (!report_own_backends(facts, findings))
            findings_add(findings, FINDING_SYNCHRONOUS_PENDING, nullptr, "is_wanted",
                         finding_flag(true), "nodes",
                         list_nodes(facts, facts_node_is_asynchronous));
        break;
    case SYNCHRONOUS_TURNING_OFF:
        findings_add(findings, FINDING_SYNCHRONOUS_PENDING, nullptr, "is_unwanted",
                     finding_flag(true), "nodes", list_nodes(facts, facts_node_is_synchronous));
        break;
    case SYNCHRONOUS_REFUSED:
        if (!report_own_backends(facts, findings) ||
            facts_count_replicas(facts) + 1 < SYNCHRONOUS_SERVERS_MIN)
            findings_add(findings, FINDING_SYNCHRONOUS_REFUSED, nullptr);
        break;
    case SYNCHRONOUS_NO_HAPROXY:
        findings_add(findings, FINDING_SYNCHRONOUS_WITHOUT_HAPROXY, nullptr);
        break;
    case SYNCHRONOUS_UNKNOWN:
        /* A voter never knows the state, and rule_local_view() says so. */
        if (facts->watch == FACTS_RESPONDED)
            findings_add(findings, FINDING_SYNCHRONOUS_UNKNOWN, nullptr);
        break;
    case SYNCHRONOUS_OFF:
    case SYNCHRONOUS_BLOCKED:
        break;
    }
}

/* ---- The next failure ---- */

bool has_synchronous_primary(const struct facts *facts)
{
    bool is_refused = facts_synchronous(facts) == SYNCHRONOUS_REFUSED;

    return facts->wants_synchronous && !is_refused && facts_active_primary(facts);
}

void check_direct_clients(const struct facts *facts, struct findings *findings)
{
    const struct facts_node *primary = facts_primary(facts);
    const struct selfcheck *check = facts_selfcheck(primary);
    /* With gate_only, what is left runs on a node, and no parameter can stop it. */
    bool has_remedy = check->direct_writers > 0 && !facts->wants_gate_only;

    if (check->direct_count < 0)
        findings_add(findings, FINDING_GATE_BYPASS_UNKNOWN, primary->name);
    else if (check->direct_count > 0)
        findings_add(findings, has_remedy ? FINDING_DIRECT_WRITERS : FINDING_GATE_BYPASSED,
                     primary->name, "count", format_integer(check->direct_count), "addresses",
                     check->direct_addresses, "writers", format_integer(check->direct_writers),
                     "port", format_integer(facts_gate_port(facts)));
}

/* Reports a layout in which the nodes that need not have a write are a quorum by themselves. */
void check_synchronous_layout(const struct facts *facts, struct findings *findings)
{
    const struct report_heartbeats *quorum = &facts->report.heartbeats;
    bool half_is_quorum = quorum->is_known && !quorum->needs_majority;
    size_t copies = required_replicas(facts) + 1, voting = 0, smallest_quorum;

    for_each_node (node, facts)
        voting += !node->is_proxy;
    smallest_quorum = half_is_quorum ? (voting + 1) / 2 : voting / 2 + 1;
    if (copies + smallest_quorum <= voting)
        findings_add(findings, FINDING_SYNCHRONOUS_MINORITY, nullptr, "copies",
                     format_integer((int64_t)copies), "count", format_integer((int64_t)voting));
}

void check_gate_ports(const struct facts *facts, const struct facts_node *node,
                      struct findings *findings)
{
    const struct selfcheck *check = facts_selfcheck(node);

    if (check->unreachable_gate_port >= 0)
        findings_add(findings, FINDING_GATE_UNREACHABLE, node->name, "peer",
                     check->unreachable_gate, "port", format_integer(check->unreachable_gate_port));
}
