// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Finds out whether the primary accepts writes. There are three sources: our own test write,
 * which is the most recent but needs root; redis-watch; and the agent's deep monitor, which can be
 * some 15 s old. Writes count as unavailable if either of the first two says so, or if the monitor
 * does and the test write does not contradict it.
 */
#include "agents/cli/rules/private.h"
#include "lib/redis/conf_password.h"
#include <sys/param.h>

static bool is_save_failure(enum finding_id id)
{
    return id == FINDING_SAVE_FAILED || id == FINDING_SAVE_DISK_FULL || id == FINDING_SAVE_DENIED;
}

static bool is_write_failure(enum finding_id id)
{
    return id == FINDING_WRITES_REJECTED || id == FINDING_WRITES_REJECTED_OOM ||
           id == FINDING_WRITES_REJECTED_NOREPLICAS;
}

void describe_failed_save(const struct facts *facts, const struct facts_node *node,
                          struct finding *finding)
{
    const char *status = node->redis.info.rdb_last_bgsave_status;

    if (str_eq(status, "ok"))
        finding_set(finding, "is_rewrite", finding_flag(finding->state != SERVICE_DOWN));
    if (!str_eq(status, "err"))
        return;
    finding_set(finding, "saved", format_time(facts_last_save_s(node), facts->now_s));
    finding_set(finding, "stops_writes", finding_flag(finding->state == SERVICE_DOWN));
}

static struct finding *report_rejection(const struct facts *facts, enum finding_id id,
                                        const char *reason, struct findings *findings)
{
    const struct facts_node *primary = facts_primary(facts);
    struct finding *finding = add_from_reason(findings, id, primary->name, reason);
    int64_t replicas = (int64_t)facts_count_replicas(facts);

    finding_set(set_redis_cli(finding, primary), "is_certain", finding_flag(true));
    if ((int64_t)facts_count_linked(facts) == replicas)
        finding_set(finding, "has_all_replicas", finding_flag(true), "remaining",
                    format_integer(MAX(replicas - 1, 0)));
    finding_escalate(finding, SERVICE_DOWN);
    return finding;
}

/* Reports that the primary rejects writes with MISCONF. Its monitor may know why. */
static void report_failed_save(const struct facts *facts, const struct facts_node *primary,
                               struct findings *findings)
{
    const struct facts_failure *monitor = &primary->redis_failure;
    enum finding_id id = degraded_id(monitor);
    struct finding *finding = is_save_failure(id)
                                  ? report_rejection(facts, id, monitor->reason, findings)
                                  : report_rejection(facts, FINDING_SAVE_FAILED, "", findings);

    describe_failed_save(facts, primary, finding);
}

static void report_pause(const struct facts *facts, const struct facts_node *primary,
                         struct findings *findings)
{
    struct finding *finding = findings_add(findings, FINDING_PRIMARY_PAUSED, primary->name);
    bool is_dated = primary->redis.status == PROTOCOL_STATUS_PAUSED && primary->redis.since_s;

    if (is_dated)
        finding_set(finding, "time", format_time(primary->redis.since_s, facts->now_s));
    if (primary_is_writable(facts))
        finding_set(set_redis_cli(finding, primary), "is_foreign", finding_flag(true));
    finding_set(finding, "is_recent", finding_flag(!is_dated || is_recent(facts, primary)));
}

/* Returns false if the test write was not rejected for a lack of memory or of disk space. */
static bool report_exhaustion(const struct facts *facts, const struct facts_node *primary,
                              struct findings *findings)
{
    if (facts->write == WRITE_OOM)
        report_rejection(facts, FINDING_WRITES_REJECTED_OOM, facts->write_error, findings);
    else if (facts->write == WRITE_MISCONF)
        report_failed_save(facts, primary, findings);
    else
        return false;
    return true;
}

/* Determines why the primary does not accept writes. redis-watch reports only that it does not. */
static void explain_pause(const struct facts *facts, const struct facts_node *primary,
                          struct findings *findings)
{
    const struct facts_failure *monitor = &primary->redis_failure;
    enum finding_id id = degraded_id(monitor);

    if (is_recent(facts, primary)) {
        report_pause(facts, primary, findings);
        return;
    }
    if (primary->redis.is_interim)
        findings_add(findings, FINDING_INTERIM_PRIMARY, primary->name);
    else if (facts->write == WRITE_NOREPLICAS)
        report_rejection(facts, FINDING_WRITES_REJECTED_NOREPLICAS, "", findings);
    else if (is_write_failure(id))
        report_rejection(facts, id, monitor->reason, findings);
    else if (is_save_failure(id) && facts->write == WRITE_NOT_TESTED)
        report_failed_save(facts, primary, findings);
    else if (monitor->is_degraded && !is_save_failure(id))
        report_rejection(facts, FINDING_WRITES_REJECTED, monitor->reason, findings);
    else
        report_pause(facts, primary, findings);
}

/* Returns true if a replica was compared with the primary, and has its users and passwords. */
static bool has_users_of_primary(const struct facts_node *node)
{
    const struct report_comparison *comparison = &node->redis.comparison;

    if (!facts_is_replicating(node) || !*comparison->primary || comparison->unknown)
        return false;
    return !comparison->groups[REPORT_GROUP_USERS].count;
}

/*
 * Returns true if the local replica differs from the primary while another one does not. Our files
 * then say nothing about the password that the applications have.
 */
static bool is_local_replica_the_exception(const struct facts *facts)
{
    const struct facts_node *local = facts_find(facts, facts->here);

    if (!local || local == facts_primary(facts) || has_users_of_primary(local))
        return false;
    for_each_node (node, facts) {
        if (has_users_of_primary(node))
            return true;
    }
    return false;
}

/* Checks the report of redis-watch that the primary accepts writes against the test write. */
static void verify_writes(const struct facts *facts, const struct facts_node *primary,
                          struct findings *findings)
{
    const struct facts_failure *monitor = &primary->redis_failure;
    enum finding_id id = degraded_id(monitor);

    if (facts->write == WRITE_WRONG_PASSWORD && !is_local_replica_the_exception(facts))
        findings_add(findings, FINDING_PASSWORD_REJECTED, primary->name);
    switch (facts->write) {
    case WRITE_BLOCKED:
        report_pause(facts, primary, findings);
        break;
    case WRITE_NOREPLICAS:
        report_rejection(facts, FINDING_WRITES_REJECTED_NOREPLICAS, "", findings);
        break;
    case WRITE_DENIED:
        finding_set(report_rejection(facts, FINDING_WRITES_REJECTED, facts->write_error, findings),
                    "is_denied", finding_flag(true), "rules", ("on +@all " CLIENT_RESTRICTIONS));
        break;
    case WRITE_READONLY:
    case WRITE_REJECTED:
        report_rejection(facts, FINDING_WRITES_REJECTED, facts->write_error, findings);
        break;
    case WRITE_ACCEPTED:
        /* Close to the limit, our empty write may pass while those of real clients do not. */
        if (id == FINDING_WRITES_REJECTED_OOM && facts->is_near_maxmemory)
            report_rejection(facts, id, monitor->reason, findings);
        break;
    default:
        if (is_write_failure(id))
            report_rejection(facts, id, monitor->reason, findings);
        break;
    }
}

struct finding *report_primary_at_maxclients(const struct facts *facts, struct findings *findings)
{
    const struct facts_node *primary = facts_primary(facts);
    bool is_reported = degraded_id(&primary->redis_failure) == FINDING_MAXCLIENTS_REACHED;

    if (facts->write != WRITE_MAXCLIENTS && !is_reported)
        return nullptr;
    return add_from_reason(findings, FINDING_MAXCLIENTS_REACHED, primary->name, "");
}

void rule_writes(const struct facts *facts, struct findings *findings)
{
    const struct facts_node *primary = facts_active_primary(facts);

    if (!primary)
        return;
    if (primary->redis.awaits_disk) {
        struct finding *finding = findings_add(findings, FINDING_DISK_STALLED, primary->name);

        if (primary->redis.is_busy || primary->redis.is_hung) {
            finding_escalate(finding, SERVICE_DOWN);
            return;
        }
    }
    if (primary->redis.is_last_copy) {
        finding_escalate(findings_add(findings, FINDING_LAST_COPY_HUNG, primary->name),
                         SERVICE_DOWN);
        return;
    }
    if (primary->redis.is_hung) {
        finding_escalate(findings_add(findings, FINDING_PRIMARY_UNRESPONSIVE, primary->name,
                                      "is_managed", finding_flag(is_managed(facts))),
                         SERVICE_DOWN);
        return;
    }
    if (primary->redis.is_busy) {
        finding_set(
            set_redis_cli(findings_add(findings, FINDING_PRIMARY_BUSY, primary->name), primary),
            "runs_script", finding_flag(str_starts(facts->write_error, "BUSY ")));
        return;
    }
    if (facts->write == WRITE_MAXCLIENTS)
        finding_set(report_primary_at_maxclients(facts, findings), "is_refused",
                    finding_flag(true));
    if (report_exhaustion(facts, primary, findings))
        return;
    if (primary_is_writable(facts))
        verify_writes(facts, primary, findings);
    else
        explain_pause(facts, primary, findings);
}

/*
 * Returns true if our failure to connect says nothing about the primary. That is so if a client
 * endpoint has just responded, or if the local replica lost its link long ago: the cluster would
 * have replaced a dead primary since.
 */
static bool is_local_network_problem(const struct facts *facts)
{
    const struct facts_node *local = facts_find(facts, facts->here);

    for_each_endpoint (endpoint, facts) {
        if (facts->probes_are_fresh && facts_endpoint_is_reached(facts, endpoint))
            return true;
    }
    return local && local->redis.status == PROTOCOL_STATUS_DISCONNECTED && !is_recent(facts, local);
}

void rule_primary_reachable(const struct facts *facts, struct findings *findings)
{
    const struct facts_node *primary = facts_active_primary(facts);
    enum finding_id id = FINDING_PRIMARY_UNREACHABLE;

    if (!primary_is_writable(facts) || !primary->in_report)
        return;
    if (facts->reaches_primary || is_local_network_problem(facts))
        return;
    if (str_eq(primary->name, facts->here))
        id = FINDING_PRIMARY_UNRESPONSIVE;
    findings_add(findings, id, primary->name, "is_managed", finding_flag(is_managed(facts)));
}
