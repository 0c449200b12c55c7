// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Finds what would go wrong on one node at the next failure or restart. The facts come from
 * redis-selfcheck on that node. They may be any text, because Redis's user can write redis.conf, so
 * free text is quoted where it is shown, and never decides which command is advised.
 */
#include "agents/cli/rules/private.h"

#include "agents/cli/facts/save_fit.h"
#include "lib/ha/resource/product.h"
#include "lib/ha/resource/versions.h"
#include <string.h>
#include <sys/param.h>

constexpr int CERTIFICATE_WARNING_S = 14 * 86400;
constexpr int CLOCK_SKEW_MAX_S = 2;
constexpr int RUN_FREE_MIN = 4000000;
constexpr int DISK_FREE_DIVISOR = 20; /* A twentieth of the file system should be free. */

static bool is_in_service(const struct facts_node *node)
{
    /* A proxy node is checked through a redis-watch that runs only beside its HAProxy. */
    bool has_job = node->is_proxy ? !node->haproxy.is_excluded : node->has_redis;

    return has_job && node->online && !node->standby;
}

/* Adds a finding that quotes the node's own text, unless that is empty. */
static struct finding *add_reported(struct findings *findings, enum finding_id id,
                                    const struct facts_node *node, const char *report)
{
    if (str_is_empty(report))
        return nullptr;
    return findings_add(findings, id, node->name, "report", shell_quoted(reason_text(report)));
}

/* Reports that a part of the self-check has failed, if it has. */
static void add_if_failed(struct findings *findings, const struct facts_node *node,
                          const char *failure, const char *subject)
{
    struct finding *finding = add_reported(findings, FINDING_NODE_CHECK_FAILED, node, failure);

    if (finding)
        finding_set(finding, "subject", subject);
}

/* ---- Participation ---- */

static void check_reply(const struct facts *facts, const struct facts_node *node,
                        struct findings *findings)
{
    const struct selfcheck *check = facts_selfcheck(node);

    if (node->standby && !node->has_redis && !node->is_proxy)
        add_standby(findings, FINDING_SPARE_NODE_STANDBY, node);
    if (!is_in_service(node))
        return;
    if (!check->package_version)
        findings_add(findings, FINDING_NODE_NOT_CHECKED, node->name, "is_silent",
                     finding_flag(true));
    else if (!check->is_complete)
        findings_add(findings, FINDING_NODE_NOT_CHECKED, node->name, "is_slow", finding_flag(true));
    add_if_failed(findings, node, check->corosync_failure, "Corosync's settings");
    add_if_failed(findings, node, check->addresses_failure, "the subnets of its virtual IPs");
    if (!facts->fencing_disabled)
        add_if_failed(findings, node, check->fence_failure, "its fence devices");
}

static void check_past_failure(const struct facts *facts, const struct facts_node *node,
                               struct findings *findings)
{
    if (node->runs && node->has_past_failure)
        findings_add(findings, FINDING_PAST_FAILURE, node->name);
}

/* ---- The next start and the next failover ---- */

static void check_start(const struct facts *facts, const struct facts_node *node,
                        struct findings *findings)
{
    const struct selfcheck *check = facts_selfcheck(node);
    struct finding *finding =
        add_reported(findings, FINDING_START_WOULD_FAIL, node, check->start_problem);

    if (!finding) {
        add_reported(findings, FINDING_START_NOT_VERIFIED, node, check->start_unverified);
        return;
    }
    if (check->needed_bind)
        set_config_line(finding, facts, node, text_format("bind %s", check->needed_bind));
    else if (check->can_fix_auth_file)
        finding_set(finding, "auth_file",
                    facts->config.auth_file ? facts->config.auth_file : ADMIN_AUTH_FILE);
    else
        return;
    finding_set(finding, "has_command", finding_flag(true));
}

static void check_comparison(const struct facts *facts, const struct facts_node *node,
                             struct findings *findings)
{
    add_reported(findings, FINDING_FILES_NOT_COMPARED, node,
                 facts_selfcheck(node)->comparison_failure);
}

static void check_files(const struct facts *facts, const struct facts_node *node,
                        struct findings *findings)
{
    const struct selfcheck *check = facts_selfcheck(node);

    add_reported(findings, FINDING_SETTINGS_NOT_SAVED, node, check->unsaved_harmful);
    add_reported(findings, FINDING_FILES_DIFFER, node, check->unsaved_harmless);
    add_reported(findings, FINDING_EDITS_NOT_APPLIED, node, check->pending_edits);
}

bool restarts_without_fsync(const struct facts *facts, const struct facts_node *node)
{
    return facts->wants_synchronous && facts->report.is_durable &&
           facts_selfcheck(node)->durable == 0;
}

/* A server that already runs without these settings has a finding of its own. */
static void check_durable_config(const struct facts *facts, const struct facts_node *node,
                                 struct findings *findings)
{
    if (restarts_without_fsync(facts, node) && !node->redis.lacks_fsync)
        findings_add(findings, FINDING_CONFIG_NOT_DURABLE, node->name);
}

static void check_saved_users(const struct facts *facts, const struct facts_node *node,
                              struct findings *findings)
{
    add_reported(findings, FINDING_USERS_NOT_SAVED, node, facts_selfcheck(node)->unsaved_users);
}

static void check_aof_replay(const struct facts *facts, const struct facts_node *node,
                             struct findings *findings)
{
    if (facts_selfcheck(node)->aof_replay_errors > 0)
        findings_add(findings, FINDING_AOF_REPLAY_DENIED, node->name);
}

static void check_shared_files(const struct facts *facts, const struct facts_node *node,
                               struct findings *findings)
{
    add_reported(findings, FINDING_FILE_SHARED, node, facts_selfcheck(node)->shared_file);
}

/* Returns true if the node could not replicate from that peer. */
static bool report_peer(const struct facts_node *node, const struct facts_node *peer,
                        struct findings *findings)
{
    const struct selfcheck *check = selfcheck_about(node->selfcheck, peer->name);
    const char *result = check->peer_result;

    if (check->peer_port < 0 || !peer->runs || str_eq(result, "open"))
        return false;
    if (str_eq(result, "auth-failed"))
        findings_add(findings, FINDING_PEER_AUTH_FAILED, node->name, "peer", peer->name);
    else
        findings_add(findings, FINDING_PEER_UNREACHABLE, node->name, "peer", peer->name, "program",
                     redis_cli_program(node), "host", check->peer_host, "port",
                     format_integer(check->peer_port),
                     str_eq(result, "closed") ? "is_refused" : "is_silent", finding_flag(true));
    return true;
}

static bool is_rejected_by(const struct facts_node *node, const struct facts_node *peer)
{
    return str_eq(selfcheck_about(node->selfcheck, peer->name)->peer_result, "auth-failed");
}

/*
 * Reports only the first peer that fails, because the cause is usually the same for all. The
 * primary comes first, because it decides whether the node may be restarted.
 */
static void check_peers(const struct facts *facts, const struct facts_node *node,
                        struct findings *findings)
{
    const struct facts_node *primary = facts_primary(facts);

    if (!is_in_service(node) || (primary && report_peer(node, primary, findings)))
        return;
    for_each_node (peer, facts) {
        /* A peer whose login the primary rejects too has the wrong password, and says so itself. */
        if (primary && is_rejected_by(peer, primary) && is_rejected_by(node, peer))
            continue;
        if (report_peer(node, peer, findings))
            return;
    }
}

static void check_min_replicas(const struct facts *facts, const struct facts_node *node,
                               struct findings *findings)
{
    int64_t required = facts_selfcheck(node)->min_replicas;
    int64_t servers = 0, remaining;

    for_each_node (other, facts)
        servers += other->has_redis;
    /* One server fails, and one of the others is the primary. */
    remaining = MAX(servers - 2, 0);
    if (required > remaining)
        finding_set(add_with_setting(facts, node, findings, FINDING_MIN_REPLICAS_TOO_HIGH,
                                     "min-replicas-to-write", format_integer(remaining)),
                    "current", format_integer(required));
}

static void report_rewritten(const struct facts *facts, const struct facts_node *node,
                             const char *name, int64_t used, int64_t ignored,
                             struct findings *findings)
{
    if (ignored >= 0)
        finding_set(add_with_setting(facts, node, findings, FINDING_SETTING_REWRITTEN, name,
                                     format_integer(used)),
                    "ignored", text_format("%s %s", name, format_integer(ignored)));
}

static void check_rewritten(const struct facts *facts, const struct facts_node *node,
                            struct findings *findings)
{
    const struct selfcheck *check = facts_selfcheck(node);

    report_rewritten(facts, node, "replica-priority", check->priority, check->rewritten_priority,
                     findings);
    report_rewritten(facts, node, "min-replicas-to-write", check->min_replicas,
                     check->rewritten_min_replicas, findings);
}

static void check_persistence(const struct facts *facts, const struct facts_node *node,
                              struct findings *findings)
{
    if (facts_selfcheck(node)->persists == 0)
        set_config_line(
            set_redis_cli(findings_add(findings, FINDING_PERSISTENCE_DISABLED, node->name), node),
            facts, node, nullptr);
}

void rules_evaluate_save(const struct facts *facts, const struct facts_node *node,
                         struct findings *findings)
{
    static const enum finding_id ids[] = {
        [SAVE_TOO_SLOW] = FINDING_SAVE_TOO_SLOW,
        [SAVE_UNMEASURED] = FINDING_SAVE_UNMEASURED,
        [SAVE_FAILS] = FINDING_SAVE_WOULD_FAIL,
        [SAVE_UNKNOWN] = FINDING_SAVE_UNMEASURED,
    };
    struct save_fit fit = save_fit_evaluate(node, facts->config.stop_timeout_ms);
    struct finding *finding;

    if (fit.verdict == SAVE_NOT_NEEDED || fit.verdict == SAVE_FITS)
        return;
    finding = findings_add(findings, ids[fit.verdict], node->name, "resource", facts->resource);
    finding_set(set_redis_cli(finding, node), "size", format_bytes(fit.bytes));
    finding_set(finding, "duration", format_duration((uint64_t)fit.save_ms));
    finding_set(finding, "timeout", text_format("%g s", (double)fit.timeout_ms / 1000));
    finding_set(finding, "seconds", format_integer(save_fit_suggested_timeout_s(&fit)));
    finding_set(finding, facts->config.has_stop_op ? "has_op" : "lacks_op", finding_flag(true));
    if (fit.verdict == SAVE_UNMEASURED)
        finding_set(finding, "lacks_sample", finding_flag(true));
    else
        finding_set(finding, fit.timeout_ms < 0 ? "bad_timeout" : "no_size", finding_flag(true));
}

static void check_save(const struct facts *facts, const struct facts_node *node,
                       struct findings *findings)
{
    if (save_fit_applies(node))
        rules_evaluate_save(facts, node, findings);
}

static bool is_foreign_address(const struct facts *facts, const char *address)
{
    for (size_t i = 0; i < facts->foreign_count; i++) {
        if (str_eq(address, facts->foreign[i].ip))
            return true;
    }
    return false;
}

static void check_foreign_bind(const struct facts *facts, const struct facts_node *node,
                               struct findings *findings)
{
    cleanup_strlist struct strlist bound = {}, own = {}, foreign = {};

    strlist_split(facts_selfcheck(node)->running_bind, &bound);
    for (size_t i = 0; i < bound.count; i++) {
        /* A leading dash marks an address as optional. */
        const char *address = bound.item[i] + (bound.item[i][0] == '-');

        if (is_foreign_address(facts, address))
            strlist_add(&foreign, xstrdup(address));
        else
            strlist_add(&own, xstrdup(bound.item[i]));
    }
    if (foreign.count)
        finding_set(
            set_redis_cli(findings_add(findings, FINDING_FOREIGN_ADDRESS_BOUND, node->name), node),
            "bind", text_join(&own, " "), "addresses", format_list(&foreign), "is_filtered",
            finding_flag(facts->wants_gate_only));
}

/* ---- The machine ---- */

static void check_overcommit(const struct facts *facts, const struct facts_node *node,
                             struct findings *findings)
{
    if (facts_selfcheck(node)->overcommit == 0)
        findings_add(findings, FINDING_OVERCOMMIT_DISABLED, node->name);
}

static void check_output(const struct facts *facts, const struct facts_node *node,
                         struct findings *findings)
{
    const char *misread = facts_selfcheck(node)->misread_output;

    if (*misread)
        findings_add(findings, FINDING_SERVER_OUTPUT_UNKNOWN, node->name, "what", misread);
}

static void check_sandbox(const struct facts *facts, const struct facts_node *node,
                          struct findings *findings)
{
    const char *lacking = facts_selfcheck(node)->sandbox_lacks;

    if (*lacking)
        findings_add(findings, FINDING_SANDBOX_INCOMPLETE, node->name, "lacks_seccomp",
                     finding_flag(strstr(lacking, "seccomp")), "lacks_landlock",
                     finding_flag(strstr(lacking, "landlock")));
}

/* A node must not name any user but that of a product. */
static const char *default_user(const struct facts_node *node)
{
    for_each_product (product) {
        if (str_eq(facts_selfcheck(node)->user, product->name))
            return product->name;
    }
    return products[PRODUCT_REDIS].name;
}

static void check_run_directory(const struct facts *facts, const struct facts_node *node,
                                struct findings *findings)
{
    int64_t available = facts_selfcheck(node)->run_free_bytes;

    if (available >= 0 && available < RUN_FREE_MIN)
        findings_add(findings, FINDING_RUN_DIRECTORY_FULL, node->name, "free",
                     format_bytes(available));
}

static void check_disk(const struct facts *facts, const struct facts_node *node,
                       struct findings *findings)
{
    /* Redis's user chooses the directory, so the remedy lists it with that user's privileges. */
    const char *user = facts->config.user;
    const struct selfcheck *check = facts_selfcheck(node);
    int64_t available = check->disk_free_bytes;

    if (str_is_empty(check->disk_dir))
        return;
    if (available >= check->used_bytes && available >= check->disk_bytes / DISK_FREE_DIVISOR)
        return;
    if (!user)
        user = default_user(node);
    findings_add(findings, FINDING_DISK_SPACE_LOW, node->name, "dir", check->disk_dir, "free",
                 format_bytes(available), "user", user);
}

/* A service that has no ID in the facts may still run on the node for another Redis resource. */
static bool is_absent(const struct facts_clone *resource, const struct facts_service *service)
{
    return *resource->id && service->is_excluded;
}

static bool has_haproxy(const struct facts *facts, const struct facts_node *node)
{
    return facts->config.has_haproxy && !is_absent(&facts->haproxy, &node->haproxy);
}

/* Pacemaker runs the service of this unit on the node. */
static void check_unit(const struct facts *facts, const struct facts_node *node, const char *unit,
                       struct findings *findings)
{
    const char *state = selfcheck_about(node->selfcheck, unit)->unit_state;
    const struct finding *blocked = findings_find(findings, FINDING_PORT_IN_USE, node->name);
    /* While Pacemaker runs no action, nothing records a server that systemd has restarted. */
    bool is_recorded = facts->managed && !facts->maintenance_mode && !node->in_maintenance;
    bool is_unmanaged = is_recorded && str_eq(state, "unmanaged");
    bool is_stopped = str_eq(state, "inactive") || str_eq(state, "failed");

    /* That finding has the same command, and also protects the server's data. */
    if (!state || (blocked && str_eq(finding_arg(blocked, "unit"), unit)))
        return;
    findings_add(findings, FINDING_SYSTEMD_UNIT_ENABLED, node->name, "unit", unit, "is_running",
                 finding_flag(is_unmanaged), "may_be_adopted",
                 finding_flag(!is_unmanaged && !is_stopped));
}

static void check_units(const struct facts *facts, const struct facts_node *node,
                        struct findings *findings)
{
    const struct facts_config *config = &facts->config;
    bool has_sentinel = config->has_sentinel && !is_absent(&facts->sentinel, &node->sentinel);

    add_if_failed(findings, node, facts_selfcheck(node)->units_failure, "its systemd units");
    for_each_product (product) {
        for (size_t i = 0; !node->is_proxy && i < ARRAY_SIZE(product->server_units); i++)
            check_unit(facts, node, product->server_units[i], findings);
        if (has_sentinel)
            check_unit(facts, node, product->sentinel_unit, findings);
    }
    if (has_haproxy(facts, node) && !config->haproxy_has_own_file)
        check_unit(facts, node, "haproxy", findings);
}

static void check_versions(const struct facts *facts, const struct facts_node *node,
                           struct findings *findings)
{
    for (enum software software = 0; software < SOFTWARE_COUNT; software++) {
        const char *name = software_name(software);
        const char *version = selfcheck_about(node->selfcheck, name)->version;
        const char *shortcoming = software_shortcoming(software, version);

        if (shortcoming && (software != SOFTWARE_HAPROXY || has_haproxy(facts, node)))
            findings_add(findings, FINDING_VERSION_TOO_OLD, node->name, "software", name, "version",
                         shell_quoted(version), "shortcoming", shortcoming, "minimum",
                         software_minimum(software));
    }
}

static void check_holding(const struct facts *facts, const struct facts_node *node,
                          struct findings *findings)
{
    const struct selfcheck *check = facts_selfcheck(node);

    if (!str_is_empty(check->not_holding_backend))
        findings_add(findings, FINDING_HAPROXY_NOT_HOLDING, node->name, "haproxy",
                     check->not_holding_haproxy, "backend", check->not_holding_backend);
}

static void check_own_backends(const struct facts *facts, const struct facts_node *node,
                               struct findings *findings)
{
    bool is_reported = findings_find(findings, FINDING_SYNCHRONOUS_OWN_BACKENDS, node->name);

    if (*node->own_backend && !is_reported)
        findings_add(findings, FINDING_HAPROXY_OWN_BACKENDS, node->name, "haproxy",
                     node->own_backend_haproxy, "backend", node->own_backend);
}

/* Returns how many seconds the clock of `node` is certainly ahead of that of `other`, or 0. */
static int64_t clock_lead_s(const struct facts_node *node, const struct facts_node *other)
{
    const struct selfcheck *own = facts_selfcheck(node), *theirs = facts_selfcheck(other);

    if (!own->has_clock_bounds || !theirs->has_clock_bounds)
        return 0;
    return MAX(own->clock_ahead_min_s - theirs->clock_ahead_max_s, 0);
}

static int64_t clock_skew_s(const struct facts_node *a, const struct facts_node *b)
{
    return MAX(clock_lead_s(a, b), clock_lead_s(b, a));
}

/* Returns the number of nodes, including this one, whose clocks are known to agree with its own. */
static size_t count_agreeing_clocks(const struct facts *facts, const struct facts_node *node)
{
    size_t count = 0;

    if (!node || !facts_selfcheck(node)->has_clock_bounds)
        return 0;
    for_each_node (other, facts)
        count += facts_selfcheck(other)->has_clock_bounds &&
                 clock_skew_s(node, other) <= CLOCK_SKEW_MAX_S;
    return count;
}

/*
 * Compares the node's clock with the one that most nodes agree with, or in a tie with the
 * primary's. The result is thus the same on whichever node the command runs.
 */
static void check_clock(const struct facts *facts, const struct facts_node *node,
                        struct findings *findings)
{
    const struct facts_node *reference = facts_primary(facts);
    bool is_ahead, is_early;
    struct finding *finding;

    for_each_node (other, facts) {
        if (count_agreeing_clocks(facts, other) > count_agreeing_clocks(facts, reference))
            reference = other;
    }
    if (!reference || clock_skew_s(node, reference) <= CLOCK_SKEW_MAX_S)
        return;
    is_ahead = clock_lead_s(node, reference) > 0;
    is_early = node == facts_primary(facts) ? !is_ahead : is_ahead;
    finding = findings_add(findings, FINDING_CLOCK_SKEW, node->name, "reference", reference->name,
                           "seconds", format_integer(clock_skew_s(node, reference)));
    finding_set(finding, is_ahead ? "is_ahead" : "is_behind", finding_flag(true));
    if (node->has_redis)
        finding_set(finding, "effect", is_early ? "early" : "late");
    if (count_agreeing_clocks(facts, node) == count_agreeing_clocks(facts, reference))
        finding_set(finding, "is_tie", finding_flag(true));
}

static void check_renewed_certificates(const struct facts *facts, const struct facts_node *node,
                                       struct findings *findings)
{
    add_reported(findings, FINDING_CERTIFICATE_REJECTED, node,
                 facts_selfcheck(node)->certificate_problem);
}

static void check_certificate_expiry(const struct facts *facts, const struct facts_node *node,
                                     struct findings *findings)
{
    const char *file = facts_selfcheck(node)->certificate_file;
    uint64_t expires_s = (uint64_t)facts_selfcheck(node)->certificate_end_s;

    if (expires_s < facts->now_s + CERTIFICATE_WARNING_S)
        findings_add(findings, FINDING_CERTIFICATE_EXPIRING, node->name, "file",
                     str_is_empty(file) ? nullptr : shell_quoted(file), "date",
                     text_format("%.10s", format_utc(expires_s)));
}

#define NEEDS(member) .needs = SELFCHECK_FACT(member)

const struct node_check node_checks[] = {
    {"the node was checked", check_reply, .needs = 0},
    {"Pacemaker has no failure on record", check_past_failure, .needs = 0},
    {"Redis would start again", check_start, NEEDS(start_problem)},
    {"Redis would load the transactions in its AOF", check_aof_replay, NEEDS(aof_replay_errors)},
    {"the server could be compared with its files", check_comparison, NEEDS(comparison_failure)},
    {"the server runs as its files say", check_files, NEEDS(unsaved_harmful)},
    {"a restart would not end durability", check_durable_config, NEEDS(durable)},
    {"every ACL user would survive a restart", check_saved_users, NEEDS(unsaved_users)},
    {"no other Redis uses the same log or pid file", check_shared_files, NEEDS(shared_file)},
    {"Redis could replicate from every other node", check_peers, NEEDS(port)},
    {"the gates of the other nodes are reachable", check_gate_ports, NEEDS(unreachable_gate)},
    {"writes continue after a single failure", check_min_replicas, NEEDS(min_replicas)},
    {"CONFIG REWRITE has hidden no setting", check_rewritten, NEEDS(priority)},
    {"Redis persists its data", check_persistence, NEEDS(persists)},
    {"a save fits in the stop timeout", check_save, NEEDS(is_complete)},
    {"Redis is not bound to another service's address", check_foreign_bind, NEEDS(running_bind)},
    {"vm.overcommit_memory is set", check_overcommit, NEEDS(overcommit)},
    {"the output of Redis is understood", check_output, NEEDS(misread_output)},
    {"the kernel supports the sandbox", check_sandbox, NEEDS(sandbox_lacks)},
    {"there is enough memory for a save", check_memory, NEEDS(used_bytes)},
    {"the backlog leaves room for keys", check_backlog, NEEDS(backlog_bytes)},
    {"a replica can catch up from the backlog", check_replica_buffer, NEEDS(buffer_limits)},
    {"no full sync is known to overflow the replica buffer", check_sync_buffer,
     NEEDS(buffer_limits)},
    {"an idle replication link stays up", check_repl_timeout, NEEDS(repl_timeout_s)},
    {"a replica keeps an exact copy", check_replica_copy, NEEDS(replica_read_only)},
    {"Redis accepts as many clients as HAProxy", check_maxclients, NEEDS(haproxy_maxconn)},
    {"HAProxy can reuse its ports", check_port_reuse, NEEDS(port_reuse)},
    {"there is enough disk space", check_disk, NEEDS(disk_free_bytes)},
    {"there is space for run-time files", check_run_directory, NEEDS(run_free_bytes)},
    {"systemd leaves the servers to Pacemaker", check_units, NEEDS(package_version)},
    {"no program is known to be too old", check_versions, NEEDS(version), .subject = "Redis"},
    {"HAProxy has reported no servers of its own", check_own_backends, .needs = 0},
    {"HAProxy holds new connections during a failover", check_holding, NEEDS(not_holding_haproxy)},
    {"no program needs a restart after an update", check_updates, NEEDS(package_version)},
    {"the clock is synchronized", check_clock, NEEDS(has_clock_bounds)},
    {"no new certificate was rejected", check_renewed_certificates, NEEDS(certificate_problem)},
    {"the certificate is valid for two more weeks", check_certificate_expiry,
     NEEDS(certificate_end_s)},
    {},
};

const struct node_check proxy_checks[] = {
    {"the node was checked", check_reply, .needs = 0},
    {"the gates of the servers are reachable", check_gate_ports, NEEDS(unreachable_gate)},
    {"HAProxy can reuse its ports", check_port_reuse, NEEDS(port_reuse)},
    {"there is space for run-time files", check_run_directory, NEEDS(run_free_bytes)},
    {"systemd leaves the servers to Pacemaker", check_units, NEEDS(package_version)},
    {"no program is known to be too old", check_versions, NEEDS(version), .subject = "HAProxy"},
    {"HAProxy has reported no servers of its own", check_own_backends, .needs = 0},
    {"HAProxy holds new connections during a failover", check_holding, NEEDS(not_holding_haproxy)},
    {"no program needs a restart after an update", check_updates, NEEDS(package_version)},
    {"the clock is synchronized", check_clock, NEEDS(has_clock_bounds)},
    {"no new certificate was rejected", check_renewed_certificates, NEEDS(certificate_problem)},
    {},
};
