// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Finds what is wrong with the Redis server of one node: why it is not running, why it does not
 * replicate, and what its monitor reports.
 */
#include "agents/cli/rules/private.h"

#include "lib/ha/redis_resource/running/acl_check.h"
#include "lib/ha/resource/repair.h"

/* ---- The server is not running ---- */

/* Returns true if the node is up but Redis is not running there, as opposed to hanging. */
static bool is_stopped(const struct facts_node *node)
{
    if (node->redis.presence == REPORT_OFFLINE || node->redis.is_hung)
        return false;
    return node->redis.presence == REPORT_SILENT || node->redis.status == PROTOCOL_STATUS_DOWN;
}

static struct finding *add_port_in_use(const struct facts_node *node, struct findings *findings)
{
    struct finding *finding =
        add_from_reason(findings, FINDING_PORT_IN_USE, node->name, node->redis_failure.reason);
    const char *owner = text_format("%s", finding_arg(finding, "owner"));
    int64_t pid, keys;
    bool is_pid = parse_int64(owner, 2, INT32_MAX, &pid) == 0;
    bool is_counted = parse_int64(finding_arg(finding, "keys"), 0, INT64_MAX, &keys) == 0;

    finding_set(finding, is_pid ? "pid" : "unit", owner);
    finding_set(finding, "is_other_program", finding_flag(!*owner));
    finding_set(finding, "is_uncounted", finding_flag(!is_counted));
    if (is_counted)
        finding_set(finding, "key_count", format_keys(keys));
    return finding;
}

static struct finding *add_state_file(const struct facts_node *node, struct findings *findings)
{
    struct finding *finding = add_from_reason(findings, FINDING_STATE_FILE_UNUSABLE, node->name,
                                              node->redis_failure.reason);

    /* The remedy must not leave the state directory. */
    if (strchr(finding_arg(finding, "file"), '/'))
        finding_set(finding, "file", "");
    finding_set(finding, "needs_full_sync",
                finding_flag(str_eq(finding_arg(finding, "file"), "rejected-writes")));
    return finding;
}

static void report_failed_server(const struct facts *facts, const struct facts_node *node,
                                 struct findings *findings)
{
    const char *reason = node->redis_failure.reason;
    bool is_damaged = finding_reason_is(reason, FINDING_DATA_FILES_DAMAGED);
    enum finding_id id = is_damaged ? FINDING_DATA_FILES_DAMAGED : FINDING_REDIS_FAILED;
    struct finding *finding;

    /* During an election Pacemaker is still recovering the server, or another finding covers it. */
    if (awaits_promotion(facts) && node->runs)
        return;
    if (finding_reason_is(reason, FINDING_PORT_IN_USE))
        finding = add_port_in_use(node, findings);
    else if (finding_reason_is(reason, FINDING_STATE_FILE_UNUSABLE))
        finding = add_state_file(node, findings);
    else
        finding = add_from_reason(findings, id, node->name, reason);
    if (awaits_promotion(facts) && facts->watch != FACTS_RESPONDED)
        finding_escalate(finding, SERVICE_DOWN);
}

/* Returns the number of servers if clone-max keeps one of them stopped, or NULL. */
static const char *needed_clone_max(const struct facts *facts)
{
    int64_t running = 0;

    for_each_node (node, facts)
        running += node->runs;
    if (!facts->clone_max || running < facts->clone_max)
        return nullptr;
    return format_integer((int64_t)facts_count_replicas(facts) + 1);
}

static void explain_stopped_server(const struct facts *facts, const struct facts_node *node,
                                   struct findings *findings)
{
    const struct facts_simulation *placement = &facts->placement;
    bool is_simulated = !*placement->endpoint && str_eq(placement->node, node->name);

    if (node->is_leaving)
        findings_add(findings, FINDING_NODE_WITHOUT_PACEMAKER, node->name, "is_leaving",
                     finding_flag(true));
    else if (node->is_joining)
        findings_add(findings, FINDING_NODE_WITHOUT_PACEMAKER, node->name, "is_joining",
                     finding_flag(true));
    else if (is_simulated && placement->is_scheduled)
        findings_add(findings, FINDING_NODE_STARTING, node->name);
    else if (node->in_cib && !node->online)
        findings_add(findings, FINDING_NODE_WITHOUT_PACEMAKER, node->name, "is_stopped",
                     finding_flag(true));
    else if (is_simulated && *placement->constraints)
        return; /* rule_constraints() reports that. */
    else if (*node->redis_failure.reason)
        report_failed_server(facts, node, findings);
    else if (node->is_unhealthy)
        findings_add(findings, FINDING_NODE_UNHEALTHY, node->name);
    else if (facts_lacks_watch(node) && !awaits_promotion(facts))
        findings_add(findings, FINDING_WATCH_MISSING, node->name);
    else if (!awaits_promotion(facts))
        findings_add(findings, FINDING_REDIS_STOPPED, node->name, "servers",
                     needed_clone_max(facts));
}

static void report_offline(const struct facts *facts, const struct facts_node *node,
                           struct findings *findings)
{
    /* The finding about the blocked election already says to start this node. */
    if (!node->redis.awaited && node != facts_primary(facts))
        findings_add(findings, FINDING_NODE_OFFLINE, node->name);
}

void rule_server_absent(const struct facts *facts, const struct facts_node *node,
                        struct findings *findings)
{
    if (!node->has_redis || !facts_are_current(facts) || awaits_fencing(facts, node))
        return;
    if (node->standby) {
        bool is_serving = node == facts_primary(facts) || facts_is_replicating(node);

        if (!is_serving && !findings_find(findings, FINDING_ALL_NODES_STANDBY, nullptr))
            add_standby(findings, FINDING_NODE_STANDBY, node);
        return;
    }
    if (node->redis.presence == REPORT_OFFLINE) {
        report_offline(facts, node, findings);
        return;
    }
    if (node == find_unwatched_primary(facts)) {
        finding_escalate(findings_add(findings, FINDING_WATCH_MISSING, node->name),
                         SERVICE_UNKNOWN);
        return;
    }
    if (!is_stopped(node) || node == facts_active_primary(facts))
        return;
    if (findings_find(findings, FINDING_REDIS_DISABLED, nullptr))
        return;
    if (!*facts->locked_by)
        explain_stopped_server(facts, node, findings);
    else if (!findings_find(findings, FINDING_MAINTENANCE_LOCK_HELD, nullptr))
        add_maintenance_lock(facts, findings);
}

/* ---- The node cannot run its services ---- */

void rule_lost_files(const struct facts *facts, const struct facts_node *node,
                     struct findings *findings)
{
    const struct file_loss *loss = &node->redis.file_loss;
    enum finding_id id = loss->is_repaired ? FINDING_FILES_WRITTEN_AGAIN : FINDING_FILES_LOST;

    if (!loss->since_s || node->redis.status == PROTOCOL_STATUS_DOWN)
        return;
    if (loss->file == LOST_FILE_DIRECTORY && !loss->is_repaired)
        findings_add(findings, FINDING_DATA_DIRECTORY_DELETED, node->name);
    else
        findings_add(findings, id, node->name, "problem", lost_file_descriptions[loss->file],
                     "time", format_time(loss->since_s, facts->now_s));
}

void rule_storage(const struct facts *facts, const struct facts_node *node,
                  struct findings *findings)
{
    const char *reasons[] = {node->redis_failure.reason, node->sentinel.failure.reason,
                             node->haproxy.failure.reason};
    const char *tested = facts_selfcheck(node)->storage_problem;

    if (!facts_are_current(facts) || !node->online)
        return;
    if (tested)
        findings_add(findings, FINDING_STORAGE_FAILED, node->name, "reason", shell_quoted(tested));
    for (size_t i = 0; i < ARRAY_SIZE(reasons); i++) {
        if (finding_reason_is(reasons[i], FINDING_STORAGE_FAILED))
            add_from_reason(findings, FINDING_STORAGE_FAILED, node->name, reasons[i]);
    }
}

static bool has_working_haproxy(const struct facts *facts, const struct facts_node *node)
{
    return str_eq(node->haproxy.status, "up");
}

static bool is_not_set_up(const struct facts *facts, const struct facts_failure *failure)
{
    /* A backend that every HAProxy lacks is rather a mistake in the parameter. */
    if (degraded_id(failure) == FINDING_NODE_NOT_SET_UP)
        return *list_nodes(facts, has_working_haproxy);
    return failure->is_not_installed || finding_reason_is(failure->reason, FINDING_NODE_NOT_SET_UP);
}

void rule_not_set_up(const struct facts *facts, const struct facts_node *node,
                     struct findings *findings)
{
    /* A missing file or program says more than a file with the distribution's contents. */
    const struct facts_failure *failures[] = {&node->sentinel.failure, &node->redis_failure,
                                              &node->haproxy.failure};

    if (!facts_are_current(facts) || !facts_is_available(node))
        return;
    for (size_t i = 0; i < ARRAY_SIZE(failures); i++) {
        struct finding *finding;

        if (!is_not_set_up(facts, failures[i]))
            continue;
        finding =
            add_from_reason(findings, FINDING_NODE_NOT_SET_UP, node->name, failures[i]->reason);
        if (str_eq(node->haproxy.status, "degraded"))
            finding_set(finding, "token", format_integer((int64_t)facts->now_s));
        return;
    }
}

/* ---- The server is running, but does not replicate ---- */

static bool is_replication_failure(enum finding_id id)
{
    switch (id) {
    case FINDING_RDB_VERSION_UNSUPPORTED:
    case FINDING_REPLICA_AUTH_FAILED:
    case FINDING_REPLICA_LINK_DOWN:
    case FINDING_FULL_SYNC_FAILED:
        return true;
    default:
        return false;
    }
}

static void report_progress(const struct facts_node *node, struct findings *findings)
{
    const struct load_progress *progress = &node->redis.progress;
    bool is_loading = node->redis.status == PROTOCOL_STATUS_LOADING;
    struct finding *finding =
        findings_add(findings, FINDING_REPLICA_SYNCING, node->name,
                     is_loading ? "is_loading" : "is_syncing", finding_flag(true));

    if (progress->total)
        finding_set(finding, "progress",
                    text_format("%.0f%% of %s",
                                100.0 * (double)progress->done / (double)progress->total,
                                format_bytes((int64_t)progress->total)));
    else if (progress->done)
        finding_set(finding, "progress", format_bytes((int64_t)progress->done));
}

static bool are_all_replicas_rejected(const struct facts *facts)
{
    size_t count = 0;

    for_each_node (node, facts)
        count += degraded_id(&node->redis_failure) == FINDING_REPLICA_AUTH_FAILED;
    return count == facts_count_replicas(facts);
}

static void explain_replica(const struct facts *facts, const struct facts_node *node,
                            const struct facts_node *primary, struct findings *findings)
{
    enum protocol_status status = node->redis.status;
    enum finding_id id = degraded_id(&node->redis_failure);
    const char *reason = is_replication_failure(id) ? node->redis_failure.reason : "";
    bool has_no_link = status == PROTOCOL_STATUS_DISCONNECTED && !is_recent(facts, node);
    /* A primary that is saving makes a sync wait, and the replica then logs no error. */
    bool is_waiting = status == PROTOCOL_STATUS_SYNCING && id == FINDING_REPLICA_LINK_DOWN &&
                      !strstr(reason, "Redis log: ");

    if (id == FINDING_RDB_VERSION_UNSUPPORTED || id == FINDING_REPLICA_AUTH_FAILED) {
        finding_set(add_from_reason(findings, id, node->name, reason), "is_common",
                    finding_flag(are_all_replicas_rejected(facts)));
    } else if (has_no_link && *primary->redis.host) {
        finding_set(add_from_reason(findings, FINDING_REPLICA_LINK_DOWN, node->name, reason),
                    "address", text_format("%s:%d", primary->redis.host, primary->redis.port),
                    "peer", primary->name);
    } else if (*reason && !is_waiting) {
        finding_set(add_from_reason(findings, FINDING_FULL_SYNC_FAILED, node->name, reason), "peer",
                    primary->name);
    } else if (facts_is_incompatible(&node->redis, &primary->redis)) {
        return; /* The findings below would say that no action is needed. */
    } else if (status == PROTOCOL_STATUS_LOADING || status == PROTOCOL_STATUS_SYNCING) {
        report_progress(node, findings);
    } else {
        bool is_transient = is_recent(facts, node) || status == PROTOCOL_STATUS_PAUSED;
        bool has_reason =
            !is_transient && node->redis_failure.is_degraded && id == FINDING_ID_COUNT;

        findings_add(findings, FINDING_REPLICA_DETACHED, node->name, "peer", primary->name,
                     "is_recent", finding_flag(is_transient), "reason",
                     has_reason ? node->redis_failure.reason : nullptr);
    }
}

static void explain_standby_server(const struct facts *facts, const struct facts_node *node,
                                   struct findings *findings)
{
    enum protocol_status status = node->redis.status;

    if (node->redis.is_hung)
        findings_add(findings, FINDING_REPLICA_UNRESPONSIVE, node->name);
    else if (status == PROTOCOL_STATUS_LOADING || status == PROTOCOL_STATUS_SYNCING)
        report_progress(node, findings);
    else
        explain_upstream_link(facts, node, findings);
}

void rule_replication(const struct facts *facts, const struct facts_node *node,
                      struct findings *findings)
{
    const struct facts_node *primary = facts_active_primary(facts);
    bool is_running =
        node->has_redis && node->redis.presence != REPORT_OFFLINE && !is_stopped(node);

    if (!is_running || !facts_are_current(facts) || node == facts_primary(facts))
        return;
    /* If Redis were managed, Pacemaker would have made such a server a replica. */
    if (node->redis.status == PROTOCOL_STATUS_PAUSED && !node->redis.is_hung &&
        !is_managed(facts)) {
        findings_add(findings, FINDING_UNEXPECTED_PRIMARY, node->name);
        return;
    }
    if (node->redis.awaits_disk || node->redis.is_last_copy) {
        findings_add(findings,
                     node->redis.awaits_disk ? FINDING_DISK_STALLED : FINDING_LAST_COPY_HUNG,
                     node->name);
        return;
    }
    if (facts_upstream(facts))
        explain_standby_server(facts, node, findings);
    else if (!primary && node->redis.status == PROTOCOL_STATUS_LOADING && node->redis.progress.done)
        report_progress(node, findings);
    if (!primary || node->standby)
        return;
    if (facts_is_incompatible(&node->redis, &primary->redis))
        findings_add(findings, FINDING_REPLICA_VERSION_INCOMPATIBLE, node->name, "version",
                     facts_server_version(&node->redis), "primary_version",
                     facts_server_version(&primary->redis));
    if (facts_is_replicating(node))
        return;
    if (node->redis.is_hung) {
        findings_add(findings, FINDING_REPLICA_UNRESPONSIVE, node->name);
        return;
    }
    if (primary->redis.awaits_disk && primary->redis.is_busy)
        return; /* The link has timed out, and will resume from the backlog. */
    if (awaits_killed_sync(facts, node))
        return; /* rule_out_of_memory() reports that. */
    if (degraded_id(&primary->redis_failure) == FINDING_FULL_SYNC_ABORTED)
        add_from_reason(findings, FINDING_FULL_SYNC_ABORTED, primary->name,
                        primary->redis_failure.reason);
    else
        explain_replica(facts, node, primary, findings);
}

/* ---- The server replicates, but lags ---- */

void rule_lag(const struct facts *facts, const struct facts_node *node, struct findings *findings)
{
    int64_t lag_s = facts_lag_s(facts, node);

    if (!facts_active_primary(facts) || !facts_is_replicating(node))
        return;
    if (lag_s >= LASTING_LAG_S)
        findings_add(findings, FINDING_REPLICA_LAGGING, node->name, "peer",
                     facts_primary(facts)->name, "bytes",
                     format_bytes(facts_lag_bytes(facts, node)), "age",
                     format_age((uint64_t)lag_s));
}

/* ---- What the monitor reports ---- */

/*
 * Returns the exit reason for something that both the monitor and the self-check can find, or NULL.
 * A self-check that has just run overrides the monitor, so that a remedy takes effect at once.
 */
static const char *current_reason(const struct facts *facts, const struct facts_node *node,
                                  const char *checked, enum finding_id id)
{
    if (checked && (*checked || facts->has_fresh_selfchecks))
        return *checked ? checked : nullptr;
    if (degraded_id(&node->redis_failure) == id && is_settled(facts, node))
        return node->redis_failure.reason;
    return nullptr;
}

static bool has_admin_file(const struct facts *facts, const struct facts_node *node)
{
    return facts_selfcheck(node)->has_admin_auth;
}

void rule_acl(const struct facts *facts, const struct facts_node *node, struct findings *findings)
{
    const char *reason = current_reason(facts, node, facts_selfcheck(node)->permission_reason,
                                        FINDING_ACL_PERMISSION_MISSING);
    cleanup_strlist struct strlist rules = {};
    struct finding *finding;

    if (!reason)
        return;
    if (!finding_reason_is(reason, FINDING_ACL_PERMISSION_MISSING)) {
        findings_add(findings, FINDING_COMMAND_REJECTED, node->name, "report",
                     shell_quoted(reason));
        return;
    }
    finding = add_from_reason(findings, FINDING_ACL_PERMISSION_MISSING, node->name, reason);
    if (str_eq(finding_arg(finding, "user"), "default") && *list_nodes(facts, has_admin_file)) {
        finding_set(finding, "admin_nodes", list_nodes(facts, has_admin_file));
        return;
    }
    /* Another node must not get root to grant arbitrary permissions. */
    if (!facts_selfcheck(node)->cli || !redis_permission_is_known(finding_arg(finding, "rules"))) {
        finding_set(finding, "other_rule", finding_flag(true));
        return;
    }
    /* Redis rejects a rule that the user already has in a wider form, so each gets a command. */
    strlist_split(finding_arg(finding, "rules"), &rules);
    finding_set(set_redis_cli(finding, node), "rule", rules.item[0], "second_rule", rules.item[1]);
}

/*
 * Returns true if the setting may be used in a remedy. Only these settings may appear in a command.
 * Any other could make Redis load a module.
 */
static bool is_tracked_setting(const char *name)
{
    static const char *const names[] = {
        "appendonly", "appendfilename", "appenddirname", "dbfilename", "dir", "port", "tls-port"};

    for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
        if (str_eq(names[i], name))
            return true;
    }
    return false;
}

/*
 * The server and its configuration differ, and one of them was changed on purpose. Writing the
 * running value to the file is advised only if it is known to be the later one.
 */
void rule_config_drift(const struct facts *facts, const struct facts_node *node,
                       struct findings *findings)
{
    const char *reason =
        current_reason(facts, node, facts_selfcheck(node)->drift_reason, FINDING_CONFIG_DRIFT);
    cleanup_strlist struct strlist tag = {};
    enum finding_id id = FINDING_CONFIG_DRIFT;
    const char *text, *setting;
    struct finding *finding;

    if (!reason)
        return;
    (void)finding_parse_reason(reason, &tag, &text);
    setting = strlist_lookup(&tag, "setting");
    if (!is_tracked_setting(setting)) {
        findings_add(findings, id, node->name, "reason", shell_quoted(text));
        return;
    }
    if (facts_selfcheck(node)->config_modified == 0)
        id = FINDING_CONFIG_NOT_SAVED;
    else if (str_eq(setting, "appendonly"))
        id = FINDING_RESTART_PENDING;
    finding = add_from_reason(findings, id, node->name, reason);
    /* Without the configuration, the path of redis.conf is not known. */
    if (facts->config.is_known)
        set_config_line(finding, facts, node,
                        text_format("%s %s", setting, finding_arg(finding, "value")));
}

static bool has_outage_finding(const struct findings *findings, const struct facts_node *node)
{
    for_each_finding (finding, findings) {
        if (finding->state == SERVICE_DOWN && str_eq(finding_arg(finding, "node"), node->name))
            return true;
    }
    return false;
}

void rule_server_degraded(const struct facts *facts, const struct facts_node *node,
                          struct findings *findings)
{
    const struct facts_failure *monitor = &node->redis_failure;
    enum finding_id id = degraded_id(monitor);
    bool has_role = node == facts_active_primary(facts) || facts_is_replicating(node);

    /* This does not depend on the role, and may be why redis-watch is not running. */
    if (id == FINDING_STATE_FILE_UNUSABLE) {
        add_state_file(node, findings);
        return;
    }
    if (has_outage_finding(findings, node))
        return;
    if (!monitor->is_degraded || !is_settled(facts, node)) {
        /* After a change of roles, the monitor takes a while to repeat what INFO shows. */
        if (has_role && str_eq(node->redis.info.rdb_last_bgsave_status, "err"))
            describe_failed_save(facts, node,
                                 add_from_reason(findings, FINDING_SAVE_FAILED, node->name, ""));
        return;
    }
    switch (id) {
    case FINDING_ACL_PERMISSION_MISSING:
    case FINDING_CONFIG_DRIFT:
        break; /* These have rules of their own. */
    case FINDING_SAVE_FAILED:
    case FINDING_SAVE_DISK_FULL:
    case FINDING_SAVE_DENIED:
        describe_failed_save(facts, node,
                             add_from_reason(findings, id, node->name, monitor->reason));
        break;
    case FINDING_MAXCLIENTS_REACHED:
    case FINDING_FULL_SYNC_ABORTED:
        add_from_reason(findings, id, node->name, monitor->reason);
        break;
    default:
        /* A server without a role reports only that, and other rules know more about the cause. */
        if (has_role)
            add_from_failure(findings, FINDING_REDIS_DEGRADED, node->name, facts->resource,
                             monitor);
        break;
    }
}

void rule_failing_repairs(const struct facts *facts, const struct facts_node *node,
                          struct findings *findings)
{
    cleanup_strlist struct strlist repairs = {};

    if (!node->redis.failing_repairs)
        return;
    for (int kind = 0; kind < REPAIR_KINDS; kind++) {
        if (node->redis.failing_repairs & 1U << kind)
            strlist_append(&repairs, repair_descriptions[kind], nullptr);
    }
    if (node->redis.failing_repairs >> REPAIR_KINDS)
        strlist_append(&repairs, "a repair of a later release", nullptr);
    findings_add(findings, FINDING_REPAIR_FAILING, node->name, "repairs",
                 text_own(strlist_join((const char *const *)repairs.item, ", ", " and ")));
}
