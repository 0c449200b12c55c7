// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Finds out whether clients can reach the primary through the client endpoints, and if not, why.
 * The nodes' probes count first. Where a probe has never succeeded, or there is no address to
 * probe, Pacemaker's placement of the resource decides.
 */
#include "agents/cli/rules/private.h"

#include "lib/ha/redis_resource/settings/server.h"
#include <errno.h>
#include <string.h>

constexpr int HAPROXY_REPORT_S = 12; /* This allows for two monitors at the usual interval. */

enum reachability {
    REACHABLE,
    UNCONFIRMED,      /* It is moving, or only one node reports it as unreachable. */
    PARTLY_REACHABLE, /* One of its write ports is unreachable. */
    UNREACHABLE,
};

/* The nodes that used to reach one port of an endpoint, if no node reaches it now. */
struct failed_probes {
    size_t count;
    const char *nodes[NODES_MAX + 1];
    const struct report_endpoint_probe *latest; /* The one that succeeded most recently. */
};

struct assessment {
    const struct facts_endpoint *endpoint;
    enum reachability reachability;
    bool is_placed;  /* It routes to the primary, as far as Pacemaker knows. */
    bool is_unbound; /* Its own node gets "connection refused", so nothing listens on it. */
    struct failed_probes failed;       /* Those of a write port. */
    struct failed_probes failed_reads; /* Those of a port that leads to the replicas. */
};

/* ---- Reachability ---- */

static bool is_placed(const struct facts *facts, const struct facts_endpoint *endpoint)
{
    const struct facts_node *node = facts_find(facts, endpoint->node);

    if (!node)
        return false;

    /* Pacemaker lists the resources of a lost node as running until that node has been fenced. */
    bool is_lost = awaits_fencing(facts, node) || node->redis.peer.stalls_ring;

    if (is_lost && !facts_endpoint_is_reached(facts, endpoint))
        return false;
    if (endpoint->with_primary)
        return node == facts_primary(facts);
    /* HAProxy's attribute follows a change of the primary a second later. */
    if (has_just_changed(facts))
        return true;
    return !*node->haproxy.status || str_eq(node->haproxy.status, "up");
}

/* Returns true if the latest round of probes has no result from any other node, as in a stall. */
static bool has_only_local_probes(const struct facts *facts)
{
    for (size_t i = 0; i < facts->report.endpoint_count; i++)
        if (!str_eq(facts->report.endpoints[i].node, facts->here))
            return false;
    return true;
}

/*
 * Collects the nodes whose probes now fail. A probe from the node that holds the address proves
 * nothing, because clients are elsewhere. Its failure does count if there are no other probes.
 */
static struct failed_probes find_failed_probes(const struct facts *facts,
                                               const struct facts_endpoint *endpoint, int port)
{
    const struct report *report = &facts->report;
    struct failed_probes failed = {};

    for (size_t i = 0; i < report->endpoint_count; i++) {
        const struct report_endpoint_probe *probe = &report->endpoints[i];

        if (!str_eq(probe->host, endpoint->ip) || probe->port != port)
            continue;
        if (str_eq(probe->node, endpoint->node) && !has_only_local_probes(facts))
            continue;
        if (!probe->error)
            return (struct failed_probes){};
        if (!probe->last_success_s || failed.count == NODES_MAX)
            continue;
        failed.nodes[failed.count++] = probe->node;
        if (!failed.latest || probe->last_success_s > failed.latest->last_success_s)
            failed.latest = probe;
    }
    return failed;
}

static bool is_offset_for_replicas(int offset)
{
    return offset == READS_PORT_OFFSET || offset == UPSTREAM_PORT_OFFSET;
}

/* Returns true if `redis-ha setup` would give this number to a port that leads to the replicas. */
static bool has_number_for_replicas(const struct facts *facts, int port)
{
    const struct facts_node *primary = facts_primary(facts);

    if (is_offset_for_replicas(port - REDIS_PORT))
        return true;
    return facts->is_one_of_several && primary &&
           (is_offset_for_replicas(port - primary->redis.port) ||
            is_offset_for_replicas(port - facts_gate_port(facts)));
}

/*
 * HAProxy's configuration decides, if any node knows it. Otherwise the port's number does, provided
 * that the address has another port for the writes.
 */
static bool leads_to_replicas(const struct facts *facts, const struct report_endpoint_probe *probe)
{
    bool has_write_port = false;

    for (size_t i = 0; i < facts->report.endpoint_count; i++) {
        const struct report_endpoint_probe *other = &facts->report.endpoints[i];

        if (!str_eq(other->host, probe->host))
            continue;
        if (other->port == probe->port && other->use != REPORT_PORT_UNKNOWN)
            return other->use == REPORT_PORT_READS;
        if (!has_number_for_replicas(facts, other->port))
            has_write_port = true;
    }
    return has_write_port && has_number_for_replicas(facts, probe->port);
}

static void read_probes(const struct facts *facts, struct assessment *result)
{
    const struct facts_endpoint *endpoint = result->endpoint;
    bool should_be_bound = endpoint->with_primary && !has_just_changed(facts);

    for (size_t i = 0; i < facts->report.endpoint_count; i++) {
        const struct report_endpoint_probe *probe = &facts->report.endpoints[i];
        struct failed_probes failed, *worst;

        if (!str_eq(probe->host, endpoint->ip))
            continue;
        if (str_eq(probe->node, endpoint->node))
            result->is_unbound = should_be_bound && probe->error == ECONNREFUSED;
        failed = find_failed_probes(facts, endpoint, probe->port);
        worst = leads_to_replicas(facts, probe) ? &result->failed_reads : &result->failed;
        if (failed.count > worst->count)
            *worst = failed;
    }
}

/* Returns false if the ports that still respond are known to lead only to replicas. */
static bool may_serve_writes(const struct facts *facts, const struct assessment *result)
{
    const struct facts_endpoint *endpoint = result->endpoint;

    if (!result->failed.count)
        return facts_endpoint_is_reached(facts, endpoint);
    if (find_blocked_backend(facts, endpoint))
        return false;
    for (size_t i = 0; i < facts->report.endpoint_count; i++) {
        const struct report_endpoint_probe *probe = &facts->report.endpoints[i];

        if (facts_probe_reaches(probe, endpoint) && !leads_to_replicas(facts, probe))
            return true;
    }
    return false;
}

/* A failing probe takes longest, so packet loss delays just its result beyond the round's end. */
static bool may_lack_results(const struct facts *facts, const struct facts_endpoint *endpoint)
{
    for_each_node (node, facts) {
        if (node->redis.peer.loss_percent)
            return *endpoint->ip;
    }
    return false;
}

static bool is_closed_at_once(const struct failed_probes *failed)
{
    return failed->latest && failed->latest->error == ECONNRESET;
}

/* HAProxy closes new clients at its connection limit, which only its next monitor will report. */
static bool is_confirmed(const struct facts *facts, const struct failed_probes *failed)
{
    if (failed->count < 2)
        return false;
    return !is_closed_at_once(failed) ||
           facts->now_s >= failed->latest->last_success_s + HAPROXY_REPORT_S;
}

static struct assessment assess(const struct facts *facts, const struct facts_endpoint *endpoint)
{
    struct assessment result = {.endpoint = endpoint, .is_placed = is_placed(facts, endpoint)};
    /* An address that responds while Pacemaker shows it as stopped is just being started. */
    bool may_reach_primary = result.is_placed || !*endpoint->node;

    read_probes(facts, &result);
    if (may_reach_primary && may_serve_writes(facts, &result))
        result.reachability = result.failed.count ? PARTLY_REACHABLE : REACHABLE;
    else if (is_confirmed(facts, &result.failed) || result.is_unbound ||
             find_blocked_hop(facts, endpoint))
        result.reachability = UNREACHABLE;
    else if (result.is_placed)
        result.reachability =
            result.failed.count || may_lack_results(facts, endpoint) ? UNCONFIRMED : REACHABLE;
    else
        result.reachability = endpoint->is_settled ? UNREACHABLE : UNCONFIRMED;
    return result;
}

/* ---- Causes ---- */

static struct finding *add_endpoint_finding(struct findings *findings, enum finding_id id,
                                            const struct facts_endpoint *endpoint)
{
    return findings_add(findings, id, endpoint->node, "endpoint", endpoint->id, "ip", endpoint->ip,
                        "address", *endpoint->ip ? endpoint->ip : endpoint->id, "rival_mac",
                        endpoint->rival_mac);
}

static struct finding *report_misplaced(const struct facts_endpoint *endpoint, bool is_moving,
                                        struct findings *findings)
{
    struct finding *finding = add_endpoint_finding(findings, FINDING_ENDPOINT_MISPLACED, endpoint);

    finding_set(finding, "is_stopped", finding_flag(!*endpoint->node), "is_moving",
                finding_flag(is_moving));
    return finding;
}

/* Returns NULL unless the endpoint is stopped for a reason of its own. */
static struct finding *explain_stopped(const struct facts_endpoint *endpoint,
                                       struct findings *findings)
{
    struct finding *finding;

    if (*endpoint->node)
        return nullptr;
    if (endpoint->disabled)
        return add_endpoint_finding(findings, FINDING_ENDPOINT_DISABLED, endpoint);
    if (!*endpoint->failed_node || endpoint->vrrp.is_running)
        return nullptr;
    finding = add_endpoint_finding(findings, FINDING_ENDPOINT_FAILED, endpoint);
    finding_set(finding, "node", endpoint->failed_node, "action", endpoint->failed_action);
    finding_set(finding, "reason", endpoint->failure_reason, "no_interface",
                finding_flag(endpoint->lacks_interface));
    return finding;
}

/* Explains why the endpoint is stopped, or runs on a node with no route to the primary. */
static struct finding *explain_placement(const struct facts *facts,
                                         const struct facts_endpoint *endpoint,
                                         struct findings *findings)
{
    const struct facts_simulation *placement = &facts->placement;
    bool is_simulated = placement->is_known && str_eq(placement->endpoint, endpoint->id);
    bool is_running_cleanly = *endpoint->node && !*endpoint->failed_node;
    struct finding *finding = find_fencing(findings, nullptr);

    if (facts->maintenance_mode || endpoint->unmanaged)
        return report_unmanaged(facts, endpoint->id, findings);
    if (*endpoint->locked_to) {
        finding = add_endpoint_finding(findings, FINDING_ENDPOINT_SHUTDOWN_LOCKED, endpoint);
        finding_set(finding, "node", endpoint->locked_to);
        return finding;
    }
    if (is_simulated && *placement->constraints)
        return find_with_arg(findings, "is_placement", finding_flag(true));
    if (finding)
        return finding;
    if (is_simulated && !placement->is_scheduled && is_running_cleanly)
        return add_endpoint_finding(findings, FINDING_ENDPOINT_NOT_COLOCATED, endpoint);
    return report_misplaced(endpoint, is_simulated && placement->is_scheduled, findings);
}

static struct finding *explain_unreachable(const struct facts *facts,
                                           const struct assessment *result,
                                           struct findings *findings)
{
    const struct facts_endpoint *endpoint = result->endpoint;
    const struct facts_node *node = facts_find(facts, endpoint->node);
    const struct facts_node *blocked = find_blocked_hop(facts, endpoint);
    struct finding *finding =
        node ? find_fencing(findings, node->name) : explain_stopped(endpoint, findings);

    if (finding)
        return finding;
    if (blocked)
        return report_path(blocked, findings);
    if (endpoint->vrrp.is_running && (!node || node->redis.peer.stalls_ring))
        return add_endpoint_finding(findings, FINDING_VRRP_NO_HOLDER, endpoint);
    if (node && node->redis.peer.stalls_ring) {
        finding = findings_find(findings, FINDING_NODE_SILENT, node->name);
        finding_set(finding, "address", *endpoint->ip ? endpoint->ip : endpoint->id);
        return finding;
    }
    if (has_just_changed(facts) && !result->is_placed)
        return report_misplaced(endpoint, true, findings);
    if (result->is_unbound) {
        finding = add_endpoint_finding(findings, FINDING_ENDPOINT_NOT_BOUND, endpoint);
        finding_set(finding, "family", strchr(endpoint->ip, ':') ? "6" : "4");
        return finding;
    }
    if (node && !endpoint->with_primary && !has_just_changed(facts))
        finding = report_haproxy_outage(facts, node, findings);
    if (finding)
        return finding;
    if (!result->is_placed)
        return explain_placement(facts, endpoint, findings);
    finding = add_endpoint_finding(findings, FINDING_ENDPOINT_UNREACHABLE, endpoint);
    finding_set(finding, is_closed_at_once(&result->failed) ? "was_accepted" : "was_not_accepted",
                finding_flag(true));
    return finding;
}

static void add_probe_result(struct finding *finding, const struct facts *facts,
                             const struct failed_probes *failed)
{
    const struct report_endpoint_probe *latest = failed->latest;

    if (!latest)
        return;
    finding_set(finding, "ip", latest->host, "port", format_integer(latest->port));
    finding_set(finding, "probers", text_own(strlist_join(failed->nodes, ", ", " and ")));
    finding_set(finding, "probe_error", strerror(latest->error));
    finding_set(finding, "probe_time", format_time(latest->last_success_s, facts->now_s));
}

static bool has_settled_replica(const struct facts *facts)
{
    for_each_node (node, facts) {
        if (node->redis.comparison.has_rejected_writes) /* It gets no readers. */
            continue;
        if (facts_is_replicating(node) && is_settled(facts, node))
            return true;
    }
    return false;
}

/* Without a replica, such a port has no server, and other findings give the cause. */
static void report_read_port(const struct facts *facts, const struct assessment *result,
                             struct findings *findings)
{
    const struct report_endpoint_probe *latest = result->failed_reads.latest;
    struct finding *finding;
    const char *was_accepted;

    if (!latest || !has_settled_replica(facts))
        return;
    /* HAProxy accepts a client and closes it if none of the replicas is usable. */
    was_accepted = finding_flag(latest->error == ECONNRESET);
    finding = add_endpoint_finding(findings, FINDING_ENDPOINT_PORT_CLOSED, result->endpoint);
    finding_set(finding, "was_accepted", was_accepted, "depends_on_all", was_accepted);
    add_probe_result(finding, facts, &result->failed_reads);
}

static void report_endpoint(const struct facts *facts, const struct assessment *result,
                            bool is_any_reachable, struct findings *findings)
{
    struct finding *finding;

    if (result->reachability == REACHABLE) {
        report_read_port(facts, result, findings);
        return;
    }
    if (result->reachability == PARTLY_REACHABLE) {
        finding = add_endpoint_finding(findings, FINDING_ENDPOINT_PORT_CLOSED, result->endpoint);
        finding_set(finding, "is_write_port", finding_flag(true));
    } else if (result->reachability == UNREACHABLE) {
        finding = explain_unreachable(facts, result, findings);
        if (!is_any_reachable) {
            finding_escalate(finding, SERVICE_DOWN);
            findings->down_since_s =
                result->failed.latest ? result->failed.latest->last_success_s : 0;
        }
    } else if (result->reachability == UNCONFIRMED && !is_any_reachable) {
        finding = add_endpoint_finding(findings, FINDING_ENDPOINT_UNCONFIRMED, result->endpoint);
        finding_set(finding, "is_moving", finding_flag(!result->failed.count && !result->is_placed),
                    "lacks_results", finding_flag(!result->failed.count && result->is_placed));
    } else {
        return;
    }
    add_probe_result(finding, facts, &result->failed);
}

/* A resource that the primary depends on is colocated with it, and so counts as an endpoint too. */
static bool is_reported_as_dependency(const struct findings *findings,
                                      const struct facts_endpoint *endpoint)
{
    const struct finding *finding = findings_find(findings, FINDING_DEPENDENCY_STOPPED, nullptr);

    if (!finding || !endpoint->disabled)
        return false;
    return str_eq(finding_arg(finding, "dependency"), endpoint->id);
}

void rule_endpoints(const struct facts *facts, struct findings *findings)
{
    bool is_any_reachable = false;

    if (!facts_are_current(facts))
        return;
    /* During an outage of the primary or of all proxies, only an endpoint's own faults matter. */
    if (!primary_is_writable(facts) || findings_state(findings) == SERVICE_DOWN) {
        for_each_endpoint (endpoint, facts) {
            if (is_reported_as_dependency(findings, endpoint) ||
                explain_stopped(endpoint, findings))
                continue;
            /* A standby needs its address for readers, and for the other site. */
            if (facts_upstream(facts) && !endpoint->with_primary && !*endpoint->node)
                explain_unreachable(facts, &(struct assessment){.endpoint = endpoint}, findings);
        }
        return;
    }
    for_each_endpoint (endpoint, facts) {
        enum reachability reachability = assess(facts, endpoint).reachability;

        if (reachability == REACHABLE || reachability == PARTLY_REACHABLE)
            is_any_reachable = true;
    }
    for_each_endpoint (endpoint, facts) {
        struct assessment result = assess(facts, endpoint);

        report_endpoint(facts, &result, is_any_reachable, findings);
    }
}

/* Without a replica the address may be stopped by design, and other findings give the cause. */
void rule_read_only_ip(const struct facts *facts, struct findings *findings)
{
    const struct facts_endpoint *endpoint = &facts->stopped_read_only_ip;

    if (!*endpoint->id || !primary_is_writable(facts) || explain_stopped(endpoint, findings))
        return;
    if (endpoint->is_settled && has_settled_replica(facts))
        add_endpoint_finding(findings, FINDING_READ_ONLY_IP_STOPPED, endpoint);
}

/* If Redis has no other client endpoint, its clients may well be using such an address. */
void rule_foreign_addresses(const struct facts *facts, struct findings *findings)
{
    enum finding_id id =
        facts->endpoint_count ? FINDING_FOREIGN_ADDRESS : FINDING_ENDPOINT_UNDECLARED;

    for (size_t i = 0; i < facts->foreign_count; i++)
        findings_add(findings, id, nullptr, "endpoint", facts->foreign[i].id, "ip",
                     facts->foreign[i].ip);
}

/* ---- The next failure ---- */

bool has_uniform_address(const struct facts *facts)
{
    for_each_endpoint (endpoint, facts) {
        if (endpoint->is_uniform_address && !endpoint->disabled)
            return true;
    }
    return false;
}

/* Returns true if the node's self-check shows that the agent would find no interface there. */
static bool lacks_interface(const struct facts_node *node, const struct facts_endpoint *endpoint)
{
    const char *subnet = selfcheck_about(node->selfcheck, endpoint->ip)->subnet;
    bool is_vrrp = *endpoint->vrrp.clone;

    if (*endpoint->nic) {
        if (selfcheck_about(node->selfcheck, endpoint->nic)->interface_exists == 0)
            return true;
        if (is_vrrp || endpoint->has_netmask)
            return false;
    }
    return str_eq(subnet, "none") || (is_vrrp && str_eq(subnet, "route"));
}

void check_address_subnets(const struct facts *facts, struct findings *findings)
{
    for_each_endpoint (endpoint, facts) {
        const char *names[NODES_MAX + 1] = {};
        uint32_t bit = 1U << (endpoint - facts->endpoints);
        size_t count = 0;

        for_each_node (node, facts) {
            if ((node->allowed_endpoints & bit) && lacks_interface(node, endpoint))
                names[count++] = node->name;
        }
        if (count && !endpoint->disabled)
            findings_add(findings, FINDING_VIRTUAL_IP_UNSERVABLE, nullptr, "endpoint", endpoint->id,
                         "ip", endpoint->ip, "nic", endpoint->nic, "nodes",
                         text_own(strlist_join(names, ", ", " and ")));
    }
}
