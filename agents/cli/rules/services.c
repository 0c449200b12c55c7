// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Finds what is wrong with HAProxy and Sentinel, from their status attributes and the results of
 * their agents.
 */
#include "agents/cli/rules/private.h"

#define DEFAULT_HAPROXY_FILE "/etc/haproxy/haproxy.cfg"

static bool has_status(const struct facts_service *service, const char *status)
{
    return str_eq(service->status, status);
}

static bool has_failed(const struct facts_service *service)
{
    return *service->failure.reason && !service->failure.is_degraded;
}

/*
 * Returns true if the service should be reported as down. A failure that Pacemaker has not
 * recovered from counts at once. Anything else may be transient.
 */
static bool is_down(const struct facts *facts, const struct facts_node *node,
                    const struct facts_service *service)
{
    bool is_stopped = service->is_missing || has_status(service, "down");

    if (!facts_is_available(node))
        return false;
    /* The attribute of a Sentinel is deleted when it is stopped after a failure. */
    if (has_failed(service) && (is_stopped || !*service->status))
        return true;
    /* On a proxy node, nothing waits for a local server, but the whole cluster may be starting. */
    if (node->is_proxy && service == &node->haproxy)
        return is_stopped && !node->unclean && !awaits_promotion(facts);
    return is_stopped && (facts_active_primary(facts) || facts_upstream(facts)) &&
           is_settled(facts, node);
}

/* ---- HAProxy ---- */

static struct finding *add_haproxy_failure(const struct facts *facts, const struct facts_node *node,
                                           enum finding_id id, struct findings *findings)
{
    const struct facts_failure *failure = &node->haproxy.failure;
    struct finding *finding;

    /* A refused configuration explains both a failed start and a degraded monitor. */
    if (finding_reason_is(failure->reason, FINDING_HAPROXY_BYPASSES_GATE))
        id = FINDING_HAPROXY_BYPASSES_GATE;
    finding = add_from_failure(findings, id, node->name, facts->haproxy.id, failure);
    finding_set(finding, "token", format_integer((int64_t)facts->now_s));
    return finding;
}

static struct finding *report_haproxy_down(const struct facts *facts, const struct facts_node *node,
                                           struct findings *findings)
{
    struct finding *finding = findings_find(findings, FINDING_HAPROXY_DISABLED, nullptr);

    if (finding)
        return finding;
    if (facts->haproxy.disabled)
        return findings_add(findings, FINDING_HAPROXY_DISABLED, nullptr, "target",
                            facts->haproxy.clone);
    return add_haproxy_failure(facts, node, FINDING_HAPROXY_DOWN, findings);
}

/*
 * Reports that an HAProxy has no usable server. Only the node itself has the result of the failed
 * health check.
 */
static struct finding *report_no_server(const struct facts *facts, const struct facts_node *node,
                                        struct findings *findings)
{
    const struct report_node *primary = &facts_primary(facts)->redis;
    bool is_local = str_eq(node->name, facts->here);
    bool has_check = is_local && *facts->haproxy_check;
    struct finding *finding = add_from_reason(
        findings, has_check ? FINDING_HAPROXY_CHECK_FAILED : FINDING_HAPROXY_NO_SERVER, node->name,
        "");

    finding_set(finding, "is_local", finding_flag(is_local), "check", facts->haproxy_check);
    finding_set(finding, "file", *facts->haproxy_file ? facts->haproxy_file : DEFAULT_HAPROXY_FILE);
    finding_set(finding, "address", text_format("%s:%d", primary->host, primary->port));
    finding_set(finding, "token", format_integer((int64_t)facts->now_s));
    /* HAProxy's check status begins with L4 if no connection was established. */
    finding_set(finding, "no_connection", finding_flag(str_starts(facts->haproxy_check, "L4")));
    return finding;
}

struct finding *report_haproxy_outage(const struct facts *facts, const struct facts_node *node,
                                      struct findings *findings)
{
    const struct facts_service *haproxy = &node->haproxy;
    enum finding_id id = degraded_id(&haproxy->failure);
    struct finding *maxclients;

    if (has_status(haproxy, "down"))
        return *haproxy->failure.reason ? report_haproxy_down(facts, node, findings) : nullptr;
    maxclients = report_primary_at_maxclients(facts, findings);
    if (maxclients)
        return maxclients;
    if (id == FINDING_HAPROXY_MAXCONN_REACHED)
        return add_haproxy_failure(facts, node, id, findings);
    if (!has_status(haproxy, "degraded"))
        return nullptr;
    if (node->redis.path.blocked || node->redis.path.unfit)
        return report_path(node, findings);
    if (haproxy->failure.is_degraded && id != FINDING_HAPROXY_NO_SERVER)
        return add_haproxy_failure(facts, node, FINDING_HAPROXY_DEGRADED, findings);
    return report_no_server(facts, node, findings);
}

/* Where a virtual IP exists, its probes decide whether a blocked path keeps clients out. */
static bool can_serve(const struct facts *facts, const struct facts_node *node)
{
    if (!has_status(&node->haproxy, "up") || facts_is_lost(node))
        return false;
    /* A primary that rejects all new clients still passes a check of its port. */
    if (facts->write == WRITE_MAXCLIENTS)
        return false;
    return facts->endpoint_count || !(node->redis.path.blocked & PATHS_HOLDER);
}

/* A node that has left has no status, and without Pacemaker no node has one. */
static bool have_all_hosts_left(const struct facts *facts)
{
    bool has_host = false;

    for_each_node (node, facts) {
        bool is_host = node->in_cib ? !node->haproxy.is_excluded : node->is_proxy;

        if (is_host && !facts_is_lost(node))
            return false;
        has_host = has_host || is_host;
    }
    return has_host;
}

static bool is_no_haproxy_up(const struct facts *facts)
{
    bool has_haproxy = false, is_excluded_everywhere = *facts->haproxy.id;

    for_each_node (node, facts) {
        if (can_serve(facts, node))
            return false;
        if (*node->haproxy.status || (node->is_proxy && node->haproxy.is_missing))
            has_haproxy = true;
        if (!node->haproxy.is_excluded)
            is_excluded_everywhere = false;
    }
    return has_haproxy || is_excluded_everywhere || have_all_hosts_left(facts);
}

/* Returns NULL for a node that has no HAProxy, or whose attributes are out of date. */
static struct finding *explain_host(const struct facts *facts, const struct facts_node *node,
                                    struct findings *findings)
{
    if (node->haproxy.is_excluded || facts_is_lost(node))
        return nullptr;
    if (has_status(&node->haproxy, "up") && node->redis.path.blocked)
        return report_path(node, findings);
    return report_haproxy_outage(facts, node, findings);
}

/* Unlike a status attribute, a failure does not lag behind a promotion. */
static bool have_all_hosts_failed(const struct facts *facts)
{
    for_each_node (node, facts) {
        if (node->haproxy.is_excluded || facts_is_lost(node) || !facts_is_available(node))
            continue;
        if (!has_failed(&node->haproxy) || !has_status(&node->haproxy, "down"))
            return false;
    }
    return true;
}

/*
 * Explains why no HAProxy is available, or returns NULL. The local HAProxy comes first, because the
 * most is known about it.
 */
static struct finding *explain_no_haproxy(const struct facts *facts, struct findings *findings)
{
    const struct facts_node *local = facts_find(facts, facts->here);
    struct finding *finding = nullptr;

    if (facts->haproxy.disabled)
        return report_haproxy_down(facts, local, findings);
    if (facts->haproxy.unmanaged)
        return report_unmanaged(facts, facts->haproxy.clone, findings);
    if (has_just_changed(facts) && !have_all_hosts_failed(facts))
        return nullptr;
    if (local)
        finding = explain_host(facts, local, findings);
    for_each_node (node, facts) {
        if (!finding)
            finding = explain_host(facts, node, findings);
    }
    return finding;
}

void rule_haproxy_available(const struct facts *facts, struct findings *findings)
{
    bool has_no_host = have_all_hosts_left(facts);
    /* The status attributes are dampened, so HAProxy may be serving a new primary already. */
    bool may_serve = has_just_changed(facts) && !has_no_host;
    struct finding *finding;

    if (!primary_is_writable(facts) || !is_no_haproxy_up(facts))
        return;
    finding = explain_no_haproxy(facts, findings);
    if (finding) {
        finding_escalate(finding, SERVICE_DOWN);
        return;
    }
    finding = findings_add(findings, FINDING_HAPROXY_UNAVAILABLE, nullptr, "is_recent",
                           finding_flag(has_just_changed(facts)), "has_no_host",
                           finding_flag(has_no_host));
    if (!may_serve)
        finding_escalate(finding, SERVICE_DOWN);
}

/*
 * A replica responds to an endpoint probe like the primary, so only HAProxy's agent notices this.
 */
void rule_haproxy_routing(const struct facts *facts, struct findings *findings)
{
    const enum finding_id id = FINDING_HAPROXY_ROUTES_TO_REPLICAS;

    for_each_node (node, facts) {
        const struct selfcheck *check = facts_selfcheck(node);
        bool is_freshly_checked = facts->has_fresh_selfchecks && check->is_complete;

        /* The self-check is newer than the monitor. */
        if (!str_is_empty(check->mixed_backend))
            findings_add(findings, id, node->name, "haproxy", check->mixed_haproxy, "backend",
                         check->mixed_backend);
        else if (!is_freshly_checked && degraded_id(&node->haproxy.failure) == id)
            add_haproxy_failure(facts, node, id, findings);
    }
}

void rule_haproxy(const struct facts *facts, const struct facts_node *node,
                  struct findings *findings)
{
    const struct facts_service *haproxy = &node->haproxy;
    enum finding_id id = degraded_id(&haproxy->failure);
    bool is_up = has_status(haproxy, "up") || !*haproxy->status;

    if (!facts_are_current(facts))
        return;
    if (is_down(facts, node, haproxy)) {
        report_haproxy_down(facts, node, findings);
        return;
    }
    if (!is_settled(facts, node) || has_status(haproxy, "down"))
        return;
    if (has_status(haproxy, "degraded") || id == FINDING_HAPROXY_MAXCONN_REACHED) {
        /* Without a writable primary, every HAProxy is degraded as a consequence. */
        if (primary_is_writable(facts))
            report_haproxy_outage(facts, node, findings);
        return;
    }
    /* The first is over if the status is up again, and the second has a rule of its own. */
    if (id == FINDING_HAPROXY_NO_SERVER || id == FINDING_HAPROXY_ROUTES_TO_REPLICAS)
        return;
    if (id == FINDING_HAPROXY_BIND_STALE)
        add_haproxy_failure(facts, node, id, findings);
    else if (haproxy->failure.is_degraded || !is_up)
        finding_set(add_haproxy_failure(facts, node, FINDING_HAPROXY_DEGRADED, findings), "status",
                    is_up ? nullptr : haproxy->status);
}

/* ---- Sentinel ---- */

static void report_sentinel_down(const struct facts *facts, const struct facts_node *node,
                                 struct findings *findings)
{
    if (!facts->sentinel.disabled)
        add_from_failure(findings, FINDING_SENTINEL_DOWN, node->name, facts->sentinel.id,
                         &node->sentinel.failure);
    else
        findings_add(findings, FINDING_SENTINEL_DOWN, node->name, "is_stopped", finding_flag(true),
                     "reason", "an operator has disabled it");
}

/* Returns true if the Sentinels that run are no majority. One that has stopped has no status. */
static bool do_too_few_sentinels_run(const struct facts *facts)
{
    size_t running = 0, stopped = 0;

    for_each_node (node, facts) {
        if (*node->sentinel.status)
            running++;
        else if (node->has_redis)
            stopped++;
    }
    return running <= stopped;
}

static void check_sentinel_status(const struct facts *facts, const struct facts_node *node,
                                  struct findings *findings)
{
    const struct facts_service *sentinel = &node->sentinel;
    /* TILT ends by itself after a node has stalled, and the Sentinel names the same primary. */
    bool is_ok = !*sentinel->status || has_status(sentinel, "ok") || has_status(sentinel, "tilt");
    bool sees_primary_down = has_status(sentinel, "sdown") || has_status(sentinel, "odown");
    bool lacks_quorum = has_status(sentinel, "no-quorum");
    struct facts_failure failure = {};
    struct finding *finding;

    if (sentinel->failure.is_degraded)
        failure = sentinel->failure;
    else if (is_ok)
        return;
    finding = add_from_failure(findings, FINDING_SENTINEL_DEGRADED, node->name, facts->sentinel.id,
                               &failure);
    finding_set(finding, "status", is_ok ? nullptr : sentinel->status);
    if (sees_primary_down)
        finding_set(finding, "primary_down", finding_flag(true), "peer",
                    facts_primary(facts)->name);
    finding_set(finding, "no_quorum", finding_flag(lacks_quorum), "depends_on_all",
                finding_flag(lacks_quorum && do_too_few_sentinels_run(facts)));
    finding_set(finding, "is_unresponsive", finding_flag(has_status(sentinel, "unreachable")));
}

/* Returns what the node's Sentinel announces instead of the primary, or NULL. */
static const char *wrong_primary(const struct facts *facts, const struct facts_node *node)
{
    bool announces = node->in_report && *node->sentinel.status && *node->sentinel_primary;

    if (!announces || str_eq(node->sentinel_primary, facts_primary(facts)->name))
        return nullptr;
    return node->sentinel_primary;
}

void rule_sentinel(const struct facts *facts, const struct facts_node *node,
                   struct findings *findings)
{
    const char *announced;

    if (!facts_are_current(facts))
        return;
    if (is_down(facts, node, &node->sentinel)) {
        report_sentinel_down(facts, node, findings);
        return;
    }
    /* Without a writable primary, every Sentinel reports that as a consequence. */
    if (!primary_is_writable(facts))
        return;
    /* A Sentinel's state reaches this node a moment after the promotion. */
    if (has_just_changed(facts))
        return;
    /* It stays stale while Corosync is stalled, or until Pacemaker has recorded the promotion. */
    if (facts_ring_is_stalled(facts) || facts->report.awaits_promote)
        return;
    announced = wrong_primary(facts, node);
    /* A Sentinel that does not respond cannot be probed, so the last result is out of date. */
    if (node->is_sentinel_out_of_sync && !has_status(&node->sentinel, "unreachable")) {
        findings_add(findings, FINDING_SENTINEL_OUT_OF_SYNC, node->name, "announced", announced);
        return;
    }
    if (announced)
        findings_add(findings, FINDING_SENTINEL_WRONG_PRIMARY, node->name, "announced", announced);
    if (is_settled(facts, node))
        check_sentinel_status(facts, node, findings);
}
