// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Runs Pacemaker's scheduler to find the constraints that keep something from running. One query
 * takes up to a second, so it is made only for the first thing that is missing without a known
 * cause.
 */
#include "agents/cli/facts/private.h"

#include <string.h>

/* An election that takes longer than this may be blocked by constraints. */
constexpr int SLOW_ELECTION_S = 2;

/* Takes the ID of a constraint. */
#define CONSTRAINT CONFIGURATION "/constraints/*[@id='%s']"

/*
 * Finds the ping resource that sets the attribute, if any. The ping resource is to blame only if it
 * has reached none of its hosts on some node.
 */
static void read_ping_resource(const struct cluster_status *cluster,
                               struct facts_simulation *result)
{
    cleanup_strlist struct strlist ids =
        cluster_status_all(cluster, CONFIGURATION "//primitive[@type='ping']/@id");

    if (!cluster_status_has(cluster,
                            STATUS "/node_attributes/node/attribute[@name='%s' and @value='0']",
                            result->attribute))
        return;
    for (size_t i = 0; i < ids.count; i++) {
        const char *attribute = pacemaker_param(cluster, ids.item[i], "name");

        if (!str_eq(attribute ? attribute : "pingd", result->attribute))
            continue;
        COPY_TEXT(result->ping, ids.item[i]);
        COPY_TEXT(result->ping_hosts, pacemaker_param(cluster, ids.item[i], "host_list"));
    }
}

static void read_constraint(const struct cluster_status *cluster, const struct facts *facts,
                            const char *id, struct facts_simulation *result)
{
    const char *dependency = result->dependency;

    COPY_XPATH(result->dependency, cluster,
               CONSTRAINT "/@*[name()='with-rsc' or name()='first'][.!='%s'][.!='%s']", id,
               facts->resource, facts->clone);
    result->dependency_stopped =
        !cluster_status_has(cluster, INSTANCES_OF "[@active='true']", dependency);
    result->dependency_disabled =
        cluster_status_has(cluster, INSTANCES_OF "[@target_role='Stopped']", dependency);
    result->can_colocate =
        cluster_status_has(cluster, CONSTRAINT "[self::rsc_colocation]", id) &&
        !cluster_status_has(cluster, CONFIGURATION "/constraints/rsc_colocation[@rsc='%s']",
                            dependency);
    COPY_XPATH(result->attribute, cluster,
               CONSTRAINT "//expression[not(starts-with(@attribute, '#'))]/@attribute", id);
    read_ping_resource(cluster, result);
}

static struct facts_simulation simulate(const struct cluster_status *cluster, struct facts *facts,
                                        const struct simulate_goal *goal, struct deadline deadline)
{
    struct facts_simulation result = {};
    cleanup_strlist struct strlist ids = {};
    int rc = simulate_find_constraints(goal, deadline, &result.is_scheduled, &ids);

    facts_record_tool_failure(facts, rc);
    result.is_known = rc == 0;
    if (!str_eq(goal->resource, facts->resource))
        COPY_TEXT(result.endpoint, goal->resource);
    COPY_TEXT(result.node, goal->node);
    for (size_t i = 0; i < ids.count; i++) {
        const char *list = text_format("%s%s%s", result.constraints, *result.constraints ? " " : "",
                                       shell_quoted(ids.item[i]));

        /* An ID that does not fit is reported once the others have been deleted. */
        if (strlen(list) < sizeof(result.constraints))
            COPY_TEXT(result.constraints, list);
    }
    if (ids.count)
        read_constraint(cluster, facts, ids.item[0], &result);
    return result;
}

static bool is_stopped_without_cause(const struct facts_node *node)
{
    return node->has_redis && facts_is_available(node) && !node->runs &&
           !*node->redis_failure.reason;
}

/* The simulation would then blame the constraints that keep HAProxy off the other nodes. */
static bool are_haproxy_hosts_unavailable(const struct facts *facts)
{
    bool has_host = false;

    for_each_node (node, facts) {
        if (node->haproxy.is_excluded)
            continue;
        if (facts_is_available(node))
            return false;
        has_host = true;
    }
    return has_host;
}

static bool is_misplaced_without_cause(const struct facts_endpoint *endpoint, const char *primary)
{
    if (!endpoint->is_settled || endpoint->disabled || endpoint->vrrp.is_running)
        return false;
    if (!*endpoint->node)
        return !*endpoint->failed_node;
    return endpoint->with_primary && !str_eq(endpoint->node, primary);
}

static bool is_missing_without_cause(const struct facts_clone *resource,
                                     const struct facts_service *service)
{
    if (resource->disabled || resource->unmanaged)
        return false;
    return service->is_missing && !*service->failure.reason;
}

/* Looks for an instance of HAProxy, Sentinel or keepalived that does not run, and has not failed.
 */
static bool find_missing_service(const struct cluster_status *cluster, const struct facts *facts,
                                 struct simulate_goal *goal)
{
    for_each_node (node, facts) {
        *goal = (struct simulate_goal){.node = node->name};
        if (!facts_is_available(node))
            continue;
        if (is_missing_without_cause(&facts->haproxy, &node->haproxy))
            goal->resource = facts->haproxy.id;
        else if (is_missing_without_cause(&facts->sentinel, &node->sentinel))
            goal->resource = facts->sentinel.id;
        if (goal->resource)
            return true;
    }
    for_each_endpoint (endpoint, facts) {
        const char *node = endpoint->vrrp.unready_node;

        *goal = (struct simulate_goal){
            .resource = endpoint->id, .node = node, .keeps_dependencies = true};
        if (*node && !endpoint->disabled && !*endpoint->failed_node &&
            !pacemaker_is_active_on(cluster, endpoint->id, node))
            return true;
    }
    return false;
}

/* Looks for a missing promotion, a missing server, a misplaced endpoint and a missing service. */
static bool find_goal(const struct cluster_status *cluster, const struct facts *facts,
                      struct simulate_goal *goal)
{
    const struct facts_node *primary = facts_primary(facts);
    bool has_report = facts->watch == FACTS_RESPONDED;
    bool is_blocked = has_report && facts->report.state == REPORT_BLOCKED;

    *goal = (struct simulate_goal){.resource = facts->resource};
    if (!primary && !is_blocked)
        return !has_report || facts_no_primary_s(facts) > SLOW_ELECTION_S;
    for_each_node (node, facts) {
        if (is_blocked && !node->redis.awaited)
            continue;
        if (is_stopped_without_cause(node)) {
            goal->node = node->name;
            return true;
        }
    }
    for_each_endpoint (endpoint, facts) {
        if (!endpoint->with_primary && are_haproxy_hosts_unavailable(facts))
            continue;
        if (primary && is_misplaced_without_cause(endpoint, primary->name)) {
            *goal = (struct simulate_goal){.resource = endpoint->id,
                                           .node = endpoint->with_primary ? primary->name : nullptr,
                                           .keeps_dependencies = true};
            return true;
        }
    }
    return primary && find_missing_service(cluster, facts, goal);
}

/* Returns false in states in which the scheduler would do nothing, whatever the constraints. */
static bool is_scheduler_in_charge(const struct facts *facts)
{
    if (!*facts->resource || facts->disabled || *facts->locked_by)
        return false;
    return facts->managed && facts->quorate;
}

void pacemaker_explain_placement(const struct cluster_status *cluster, struct deadline deadline,
                                 struct facts *facts)
{
    struct simulate_goal goal;

    if (is_scheduler_in_charge(facts) && find_goal(cluster, facts, &goal))
        facts->placement = simulate(cluster, facts, &goal, deadline);
}

void pacemaker_simulate_failover(const struct cluster_status *cluster, struct deadline deadline,
                                 struct facts *facts)
{
    const struct facts_node *primary = facts_primary(facts);
    struct simulate_goal goal = {.resource = facts->resource};

    if (!primary || !is_scheduler_in_charge(facts))
        return;
    goal.failed_primary = primary->name;
    facts->failover = simulate(cluster, facts, &goal, deadline);
}
