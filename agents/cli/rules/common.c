// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Conditions and arguments that several rules share.
 */
#include "agents/cli/rules/private.h"

#include "lib/ha/redis_resource/settings/server.h"
#include "lib/ha/resource/product.h"
#include <inttypes.h>

const char *list_nodes(const struct facts *facts,
                       bool (*matches)(const struct facts *facts, const struct facts_node *node))
{
    const char *names[NODES_MAX + 1] = {};
    size_t count = 0;

    for_each_node (node, facts) {
        if (matches(facts, node))
            names[count++] = node->name;
    }
    return text_own(strlist_join(names, ", ", " and "));
}

const char *format_integer(int64_t number)
{
    return text_format("%" PRId64, number);
}

const struct selfcheck *any_selfcheck(const struct facts *facts, size_t fact)
{
    for_each_node (node, facts) {
        if (selfcheck_knows(facts_selfcheck(node), fact))
            return facts_selfcheck(node);
    }
    return selfcheck_about(nullptr, nullptr);
}

const struct selfcheck *haproxy_selfcheck(const struct facts *facts, const struct facts_node *node)
{
    const struct selfcheck *check = facts_selfcheck(node);

    for_each_node (other, facts) {
        if (!selfcheck_knows(check, SELFCHECK_FACT(haproxy_maxconn)) && other->is_proxy)
            check = facts_selfcheck(other);
    }
    return check;
}

void record_passed(struct findings *findings, const char *node, const char *title)
{
    strlist_add(&findings->passed, xasprintf("%s=%s", node, title));
}

/* ---- Conditions ---- */

bool has_just_changed(const struct facts *facts)
{
    return facts->now_s < facts_last_promotion(&facts->report)->when_s + SETTLE_S;
}

bool is_recent(const struct facts *facts, const struct facts_node *node)
{
    return facts->now_s < node->redis.since_s + SETTLE_S;
}

bool is_settled(const struct facts *facts, const struct facts_node *node)
{
    if (!facts_is_available(node))
        return false;
    return !has_just_changed(facts) && !is_recent(facts, node);
}

bool runs_anywhere(const struct facts *facts)
{
    for_each_node (node, facts) {
        if (node->runs)
            return true;
    }
    return false;
}

bool awaits_promotion(const struct facts *facts)
{
    if (facts->watch == FACTS_RESPONDED)
        return facts->report.state == REPORT_ELECTING && !find_unwatched_primary(facts);
    return facts_are_current(facts) && !facts_primary(facts) && !facts_upstream(facts);
}

/* Pacemaker 2.1 lists a primary as unpromoted while its node is in maintenance. */
const struct facts_node *find_unwatched_primary(const struct facts *facts)
{
    const struct facts_node *last = facts_find(facts, facts_last_promotion(&facts->report)->to);

    if (!last || !facts_lacks_watch(last) || facts_active_primary(facts))
        return nullptr;
    return facts_count_linked(facts) ? last : nullptr;
}

bool primary_is_writable(const struct facts *facts)
{
    const struct facts_node *primary = facts_active_primary(facts);

    if (!primary || primary->redis.is_hung || primary->redis.is_busy)
        return false;
    return primary->redis.status == PROTOCOL_STATUS_PRIMARY;
}

bool is_managed(const struct facts *facts)
{
    return facts->pacemaker != FACTS_RESPONDED || facts->managed;
}

/* A node without quorum sees all others as unclean and must not advise confirming that. */
bool awaits_fencing(const struct facts *facts, const struct facts_node *node)
{
    return node->unclean && !facts->fencing_disabled && facts_are_current(facts);
}

/* ---- The arguments of every finding ---- */

static bool is_failover_possible(const struct facts *facts)
{
    for_each_node (node, facts) {
        if (awaits_fencing(facts, node) && !facts->requires_quorum)
            return false;
    }
    if (*facts->failover.constraints)
        return false;
    return !facts->maintenance_mode && is_managed(facts);
}

static bool can_take_over(const struct facts *facts, const struct facts_node *node)
{
    bool is_eligible = !node->in_report || node->redis.priority > 0;

    if (node->redis.comparison.has_rejected_writes || node->redis.gate.state == GATE_FAILED)
        return false;
    if (facts_selfcheck(node)->storage_problem)
        return false;
    return node != facts_primary(facts) && facts_is_replicating(node) && is_eligible;
}

/* Prefers a node that runs Redis, or at least should, because it knows more. */
static const char *best_other_node(const struct facts *facts)
{
    const struct facts_node *best = nullptr;

    for_each_node (node, facts) {
        if (str_eq(node->name, facts->here))
            continue;
        if (!best || node->has_redis + node->runs > best->has_redis + best->runs)
            best = node;
    }
    return best ? best->name : "";
}

static void set(struct findings *findings, const char *name, const char *value)
{
    strlist_assign(&findings->context, xasprintf("%s=%s", name, value));
}

void set_context(const struct facts *facts, struct findings *findings)
{
    const struct facts_node *primary = facts_active_primary(facts);
    size_t replicas = facts_count_replicas(facts);
    const struct gate_status *gate =
        facts_gate_is_unused(facts) ? nullptr : facts_active_gate(facts);

    set(findings, "resource", facts->resource);
    set(findings, "selector", facts->is_one_of_several ? facts->resource : "");
    set(findings, "clone", facts->clone);
    set(findings, "sentinel", facts->sentinel.clone);
    set(findings, "haproxy", facts->haproxy.id);
    set(findings, "here", facts->here);
    set(findings, "other", best_other_node(facts));
    set(findings, "primary", primary ? primary->name : "");
    set(findings, "upstream", facts_upstream(facts) ? facts_upstream(facts) : "");
    set(findings, "linked", format_integer((int64_t)facts_count_linked(facts)));
    set(findings, "replicas", replicas ? format_integer((int64_t)replicas) : "");
    set(findings, "gate_port", gate ? format_integer(gate->port) : "");
    set(findings, "gate_only", finding_flag(facts->wants_gate_only));
    if (primary) {
        const char *successors =
            is_failover_possible(facts) ? list_nodes(facts, can_take_over) : "";

        set(findings, "successors", successors);
        set(findings, "no_successor", finding_flag(!*successors));
    }
}

/* ---- Findings that several rules raise ---- */

struct finding *find_with_arg(const struct findings *findings, const char *name, const char *value)
{
    for_each_finding (finding, findings) {
        if (str_eq(finding_arg(finding, name), value))
            return finding;
    }
    return nullptr;
}

struct finding *add_maintenance_lock(const struct facts *facts, struct findings *findings)
{
    return findings_add(findings, FINDING_MAINTENANCE_LOCK_HELD, nullptr, "owner", facts->locked_by,
                        "command_node", facts->command_node);
}

void add_standby(struct findings *findings, enum finding_id id, const struct facts_node *node)
{
    bool is_transient = !node->has_permanent_standby && !*node->standby_failure;

    /* Pacemaker lists a node as in standby while only its Corosync has joined. */
    if (node->is_joining && is_transient) {
        findings_add(findings, FINDING_NODE_WITHOUT_PACEMAKER, node->name, "is_joining",
                     finding_flag(true));
        return;
    }
    findings_add(findings, id, node->name, "is_permanent",
                 finding_flag(node->has_permanent_standby), "standby_failure",
                 node->standby_failure, "is_transient", finding_flag(is_transient));
}

/* ---- Findings that agents have raised ---- */

enum finding_id degraded_id(const struct facts_failure *failure)
{
    const char *text;

    return failure->is_degraded ? finding_parse_reason(failure->reason, nullptr, &text)
                                : FINDING_ID_COUNT;
}

const char *reason_text(const char *reason)
{
    const char *text;

    (void)finding_parse_reason(reason, nullptr, &text);
    return text;
}

struct finding *add_from_reason(struct findings *findings, enum finding_id id, const char *node,
                                const char *reason)
{
    struct finding *finding = findings_find(findings, id, node);
    const char *text;

    if (finding)
        return finding;
    finding = findings_add(findings, id, node);
    (void)finding_parse_reason(reason, &finding->args, &text);
    finding_set(finding, "reason", text);
    return finding;
}

struct finding *add_from_failure(struct findings *findings, enum finding_id id, const char *node,
                                 const char *resource, const struct facts_failure *failure)
{
    struct finding *finding = add_from_reason(findings, id, node, failure->reason);

    if (!*failure->reason)
        return finding;
    if (failure->is_degraded)
        finding_set(finding, "interval", format_integer(failure->interval_s));
    else
        finding_set(finding, "failed", resource);
    return finding;
}

/* ---- Commands ---- */

const char *redis_cli_program(const struct facts_node *node)
{
    for_each_product (product) {
        if (str_starts(facts_selfcheck(node)->cli, product->programs[PROGRAM_CLIENT]))
            return product->programs[PROGRAM_CLIENT];
    }
    return products[PRODUCT_REDIS].programs[PROGRAM_CLIENT];
}

/* A user that was made for the cluster alone may lack the permission for a remedy. */
struct finding *set_redis_cli(struct finding *finding, const struct facts_node *node)
{
    finding_set(finding, "server", node->name, "login",
                facts_selfcheck(node)->has_own_user ? "default" : nullptr);
    return finding;
}

void set_config_line(struct finding *finding, const struct facts *facts,
                     const struct facts_node *node, const char *line)
{
    const char *path = facts->config.config_file;
    const char *reported = facts_selfcheck(node)->config_file;

    /* With another binary the default file may differ. A node must not name an arbitrary one. */
    if (!path && facts->config.binary)
        path = product_is_default_config(reported) ? reported : "redis.conf";
    finding_set(finding, "line", line, "config", path);
}

struct finding *add_with_setting(const struct facts *facts, const struct facts_node *node,
                                 struct findings *findings, enum finding_id id, const char *setting,
                                 const char *value)
{
    struct finding *finding =
        findings_add(findings, id, node->name, "setting", setting, "value", value);

    set_redis_cli(finding, node);
    set_config_line(finding, facts, node, text_format("%s %s", setting, value));
    return finding;
}
