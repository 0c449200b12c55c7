// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Reads the state of the cluster from the XML of crm_mon and redis-ha-cib: the nodes and their
 * attributes, the Redis, Sentinel and HAProxy resources, and the client endpoints.
 */
#include "agents/cli/facts/private.h"

#include "lib/ha/routing/route.h"
#include "lib/ha/routing/vrrp.h"
#include "lib/ocf/ocf.h"
#include "lib/pacemaker/effective.h"
#include <string.h>
#include <sys/param.h>

/* Takes a node, and the two parts of an attribute's name. */
#define ATTRIBUTE STATUS "/node_attributes/node[@name='%s']/attribute[@name='%s%s']/@value"
/* Takes the ID of a primitive twice. Instances of a unique clone have a number after a colon. */
#define ACTIVE_INSTANCES                                                                           \
    STATUS "/resources//resource[@id='%s' or starts-with(@id, '%s:')][@active='true']"
#define UNCLEAN_NODES STATUS "/nodes/node[@unclean='true']/@name"
/* Takes the ID of a primitive that is not cloned. */
#define PLAIN_RESOURCE STATUS "/resources//resource[@id='%s']"

struct reader {
    const struct cluster_status *cluster;
    struct failed_actions failures;
    struct facts *facts;
};

struct strlist pacemaker_resources(const struct cluster_status *cluster)
{
    return cluster_status_all(cluster, OUR_PRIMITIVES "/@id", "redis");
}

bool pacemaker_has_primary(const struct cluster_status *cluster, const char *resource)
{
    return cluster_status_has(cluster,
                              STATUS "/node_attributes/node[not(@name = " UNCLEAN_NODES ")]"
                                     "/attribute[@name='%s-status']"
                                     "[@value='primary' or @value='paused']",
                              resource);
}

const char *pacemaker_clone(const struct cluster_status *cluster, const char *id)
{
    const char *clone = xpath_text(cluster, CIB_PRIMITIVE "/ancestor::clone/@id", id);

    return clone ? clone : id;
}

const char *pacemaker_param(const struct cluster_status *cluster, const char *resource,
                            const char *name)
{
    return xpath_text(cluster, CIB_PRIMITIVE "/param[@name='%s']" CIB_ON_LOCAL_NODE "/@value",
                      resource, name);
}

bool pacemaker_param_is_true(const struct cluster_status *cluster, const char *resource,
                             const char *name)
{
    return cluster_status_has(
        cluster, CIB_PRIMITIVE "/param[@name='%s']" CIB_ON_LOCAL_NODE CIB_IS_TRUE, resource, name);
}

static int64_t clone_max(const struct cluster_status *cluster, const char *clone)
{
    const char *value = xpath_text(
        cluster, CONFIGURATION "//clone[@id='%s']/meta[@name='clone-max']/@number", clone);
    int64_t max;

    return parse_int64(value, INT64_MIN, INT64_MAX, &max) == 0 ? max : NODES_MAX;
}

bool pacemaker_is_active_on(const struct cluster_status *cluster, const char *id, const char *node)
{
    return cluster_status_has(cluster, ACTIVE_INSTANCES "/node[@name='%s']", id, id, node);
}

bool pacemaker_may_run_on(const struct cluster_status *cluster, const char *id, const char *node)
{
    if (!*id)
        return false;
    if (pacemaker_is_active_on(cluster, id, node))
        return true;
    return placement_on(cluster, id, node) != PLACEMENT_EXCLUDED;
}

bool pacemaker_is_unmanaged_on(const struct cluster_status *cluster, const char *id,
                               const char *node)
{
    return cluster_status_has(cluster, ACTIVE_INSTANCES "[@managed='false']/node[@name='%s']", id,
                              id, node);
}

const char *pacemaker_settled_status(const struct cluster_status *cluster, const char *id,
                                     const char *node)
{
    if (!cluster_status_has(cluster,
                            ACTIVE_INSTANCES
                            "[@role='Started' and @failed='false' and not(@pending)]"
                            "/node[@name='%s' and not(@name = " UNCLEAN_NODES ")]",
                            id, id, node))
        return nullptr;
    return xpath_text(cluster, ATTRIBUTE, node, id, "-status");
}

/*
 * Returns true if an online node has no resource history yet. When a node joins, Pacemaker briefly
 * forgets what runs on the other nodes.
 */
static bool is_reprobing(const struct cluster_status *cluster)
{
    return cluster_status_has(cluster, STATUS "/nodes/node[@type='member' and @online='true' and "
                                              "not(@name=" STATUS "/node_history/node/@name)]");
}

/* ---- Nodes ---- */

static bool node_flag(const struct reader *reader, const char *node, const char *attribute)
{
    return cluster_status_has(reader->cluster, STATUS "/nodes/node[@name='%s' and @%s='true']",
                              node, attribute);
}

/*
 * Reads a node's status from its attribute. For a node that is not in the report of redis-watch,
 * the status attribute is all there is. A probe writes that attribute also on nodes from which
 * Redis is excluded.
 */
static void read_status_attribute(const struct reader *reader, struct facts_node *node)
{
    const struct facts *facts = reader->facts;
    const char *status =
        xpath_text(reader->cluster, ATTRIBUTE, node->name, facts->resource, "-status");

    COPY_TEXT(node->redis.name, node->name);
    if (!node->is_proxy || facts->watch != FACTS_RESPONDED)
        node->redis.presence = node->online ? REPORT_PRESENT : REPORT_OFFLINE;
    if (node->is_proxy || str_is_empty(status))
        return;
    for (int i = PROTOCOL_STATUS_DOWN; i <= (int)PROTOCOL_STATUS_SEALED; i++) {
        if (str_eq(status, report_status_names[i]))
            node->redis.status = (enum protocol_status)i;
    }
    if (!node->excludes_redis)
        node->has_redis = true;
}

/*
 * Finds the node that a Sentinel announces as the primary. The attribute has the address and port
 * of the server that the Sentinel announces.
 */
static void read_sentinel_primary(const struct reader *reader, struct facts_node *node)
{
    const struct facts *facts = reader->facts;
    const char *address =
        xpath_text(reader->cluster, ATTRIBUTE, node->name, facts->sentinel.id, "-master");
    int gate_port = facts_gate_port(facts);

    for_each_node (other, facts) {
        bool is_server =
            str_eq(text_format("%s:%d", other->redis.host, other->redis.port), address);

        if (is_server || str_eq(text_format("%s:%d", other->redis.host, gate_port), address))
            COPY_TEXT(node->sentinel_primary, other->name);
        node->sentinel_bypasses_gate |= is_server;
    }
}

/*
 * Finds the failed resource that has put the node in standby. If no configured operation is to
 * blame, the setting comes from the defaults, which also apply to all other actions.
 */
static void read_standby_failure(const struct reader *reader, struct facts_node *node)
{
    for (size_t i = 0; i < reader->failures.count; i++) {
        const struct failed_action *failure = &reader->failures.items[i];

        if (!str_eq(failure->node, node->name) || failure->exit_code >= OCF_DEGRADED)
            continue;
        COPY_TEXT(node->standby_failure, failure->resource);
        if (cluster_status_has(reader->cluster,
                               CIB_PRIMITIVE "/action[@name='%s'][@on-fail='standby']",
                               failure->resource, failure->action))
            return;
    }
}

static void read_standby(const struct reader *reader, struct facts_node *node)
{
    node->standby = node_flag(reader, node->name, "standby");
    if (!node->standby)
        return;
    node->has_permanent_standby = cluster_status_has(
        reader->cluster,
        CONFIGURATION "/nodes/node[@uname='%s']/permanent[@name='standby']" CIB_IS_TRUE,
        node->name);
    if (node_flag(reader, node->name, "standby_onfail"))
        read_standby_failure(reader, node);
}

static void read_membership(const struct reader *reader, struct facts_node *node)
{
    node->in_cib = true;
    node->online = node_flag(reader, node->name, "online");
    read_standby(reader, node);
    node->in_maintenance = node_flag(reader, node->name, "maintenance");
    node->unclean = node_flag(reader, node->name, "unclean");
    node->is_joining = node_flag(reader, node->name, "pending");
    node->is_leaving = node_flag(reader, node->name, "shutdown");
    node->is_unhealthy =
        cluster_status_has(reader->cluster,
                           STATUS "/nodes/node[@name='%s' and @health='red'][" PROPERTY
                                  "[@name='node-health-strategy' and @keyword!='none']]",
                           node->name);
    node->fencing_pending = cluster_status_has(
        reader->cluster, STATUS "/fence_history/fence_event[@target='%s' and @status='pending']",
        node->name);
    /* The fencing history lists the newest event first. */
    node->fencing_failed = cluster_status_has(
        reader->cluster,
        STATUS
        "/fence_history/fence_event[@target='%s' and @status!='pending'][1][@status='failed']",
        node->name);
}

static bool has_proxy(const struct facts *facts)
{
    for_each_node (node, facts) {
        if (node->is_proxy)
            return true;
    }
    return false;
}

/* Where proxy nodes run HAProxy, a server needs none, so even a manual ban is no fault. */
static bool is_service_excluded(const struct reader *reader, const char *id,
                                const struct facts_node *node)
{
    if (!pacemaker_may_run_on(reader->cluster, id, node->name))
        return true;
    if (!str_eq(id, reader->facts->haproxy.id) || node->is_proxy || !has_proxy(reader->facts))
        return false;
    return placement_has_manual_ban(reader->cluster, id, node->name) &&
           !pacemaker_is_active_on(reader->cluster, id, node->name);
}

/*
 * A probe leaves a status, and perhaps a failure, also on a node that the service may not run on.
 */
static void read_service(const struct reader *reader, const char *id, const struct facts_node *node,
                         struct facts_service *service)
{
    service->is_excluded = is_service_excluded(reader, id, node);
    if (service->is_excluded)
        return;
    COPY_XPATH(service->status, reader->cluster, ATTRIBUTE, node->name, id, "-status");
    service->failure = failed_actions_current(reader->cluster, &reader->failures, id, node->name);
}

static void read_node(const struct reader *reader, const char *name)
{
    const struct cluster_status *cluster = reader->cluster;
    struct facts *facts = reader->facts;
    const char *id = facts->resource;
    struct facts_node *node = facts_find(facts, name);

    if (!node) {
        if (facts->node_count == NODES_MAX)
            return;
        node = &facts->nodes[facts->node_count++];
        COPY_TEXT(node->name, name);
    }
    read_membership(reader, node);
    node->runs = pacemaker_is_active_on(cluster, id, name);
    node->excludes_redis = !pacemaker_may_run_on(cluster, id, name);
    node->promoted = cluster_status_has(
        cluster, ACTIVE_INSTANCES "[@role='Promoted' or @role='Master']/node[@name='%s']", id, id,
        name);
    COPY_XPATH(node->score, cluster, ATTRIBUTE, name, "master-", id);
    node->redis_failure = failed_actions_current(cluster, &reader->failures, id, name);
    node->has_past_failure = failed_actions_may_restart(cluster, &reader->failures, id, name);
    read_service(reader, facts->sentinel.id, node, &node->sentinel);
    read_service(reader, facts->haproxy.id, node, &node->haproxy);
    read_sentinel_primary(reader, node);
    node->is_sentinel_out_of_sync = str_eq(
        xpath_text(reader->cluster, ATTRIBUTE, name, facts->sentinel.id, "-out-of-sync"), "true");
    if (!node->in_report)
        read_status_attribute(reader, node);
}

/* Marks the nodes that should run Redis although no server has ever been seen there. */
static void find_expected_servers(const struct reader *reader)
{
    struct facts *facts = reader->facts;
    int64_t vacancies = clone_max(reader->cluster, facts->clone);

    facts->clone_max = vacancies;
    for_each_node (node, facts)
        vacancies -= node->has_redis;
    for_each_node (node, facts) {
        if (vacancies <= 0 || node->has_redis || node->standby)
            continue;
        if (node->is_proxy || node->excludes_redis)
            continue;
        node->has_redis = true;
        vacancies--;
    }
}

/*
 * Returns true if an instance of the clone should run on a node, and does not. Where a rule
 * about a passing state decides on the placement, that cannot be determined from the configuration.
 */
static bool is_instance_missing(const struct reader *reader, const struct facts_clone *resource,
                                const struct facts_node *node)
{
    const struct cluster_status *cluster = reader->cluster;
    const char *id = resource->id;
    bool is_cloned = !str_eq(id, resource->clone);
    bool is_expected = node->has_redis || (node->is_proxy && resource != &reader->facts->sentinel);

    if (!is_cloned || !is_expected || pacemaker_is_active_on(cluster, id, node->name))
        return false;
    if (is_reprobing(cluster) || placement_on(cluster, id, node->name) != PLACEMENT_ALLOWED)
        return false;
    return cluster_status_find(cluster, nullptr, xasprintf(ACTIVE_INSTANCES, id, id)) <
           clone_max(cluster, resource->clone);
}

static void read_nodes(const struct reader *reader)
{
    struct facts *facts = reader->facts;
    cleanup_strlist struct strlist names =
        cluster_status_all(reader->cluster, STATUS "/nodes/node[@type='member']/@name");

    for (size_t i = 0; i < names.count; i++)
        read_node(reader, names.item[i]);
    find_expected_servers(reader);
    for_each_node (node, facts) {
        node->sentinel.is_missing = is_instance_missing(reader, &facts->sentinel, node);
        node->haproxy.is_missing =
            !node->haproxy.is_excluded && is_instance_missing(reader, &facts->haproxy, node);
    }
}

/* ---- Synchronous mode ---- */

/* Takes the ID of an HAProxy, the suffix of its attribute, and the ID of a Redis resource. */
#define NODES_USING_GATE                                                                           \
    STATUS "/node_attributes/node[attribute[@name='%s%s']"                                         \
           "[contains(concat(' ', @value, ' '), ' %s ')]]/@name"

/* An HAProxy that routes to several Redis resources is recognized only by its attribute. */
static void read_gate_routing(const struct reader *reader, const char *haproxy)
{
    struct facts *facts = reader->facts;
    cleanup_strlist struct strlist routed = cluster_status_all(
        reader->cluster, NODES_USING_GATE, haproxy, GATED_ATTRIBUTE, facts->resource);
    cleanup_strlist struct strlist with_readers = cluster_status_all(
        reader->cluster, NODES_USING_GATE, haproxy, GATED_READS_ATTRIBUTE, facts->resource);

    if (!routed.count && !str_eq(haproxy, facts->haproxy.id))
        return;
    for_each_node (node, facts) {
        /* The attribute covers the time in which Pacemaker probes its resources again. */
        const char *status = xpath_text(reader->cluster, ATTRIBUTE, node->name, haproxy, "-status");
        bool is_running =
            str_eq(status, "up") || pacemaker_is_active_on(reader->cluster, haproxy, node->name);

        if (!node->online || !is_running)
            continue;
        if (strlist_contains(&routed, node->name)) {
            node->uses_gate = true;
            node->readers_bypass_gate |= !strlist_contains(&with_readers, node->name);
        } else {
            node->bypasses_gate = true;
        }
    }
}

/* The attribute is a list of RESOURCE:BACKEND. */
static void read_own_backends(const struct reader *reader, const char *haproxy)
{
    const char *prefix = text_format(" %s:", reader->facts->resource);

    for_each_node (node, reader->facts) {
        const char *list =
            xpath_text(reader->cluster, ATTRIBUTE, node->name, haproxy, OWN_BACKENDS_ATTRIBUTE);
        const char *entry = list ? strstr(text_format(" %s", list), prefix) : nullptr;

        if (!entry || !node->online)
            continue;
        entry += strlen(prefix);
        COPY_TEXT(node->own_backend, text_format("%.*s", (int)strcspn(entry, " "), entry));
        COPY_TEXT(node->own_backend_haproxy, haproxy);
    }
}

static void read_synchronous(const struct reader *reader)
{
    struct facts *facts = reader->facts;
    cleanup_strlist struct strlist ids =
        cluster_status_all(reader->cluster, OUR_PRIMITIVES "/@id", "haproxy");

    COPY_TEXT(facts->upstream, pacemaker_param(reader->cluster, facts->resource, "upstream"));
    facts->wants_synchronous =
        pacemaker_param_is_true(reader->cluster, facts->resource, "synchronous");
    facts->wants_gate_only = pacemaker_param_is_true(reader->cluster, facts->resource, "gate_only");
    for (size_t i = 0; i < ids.count; i++) {
        read_gate_routing(reader, ids.item[i]);
        read_own_backends(reader, ids.item[i]);
    }
}

/* ---- Client endpoints ---- */

static void read_endpoint_failure(const struct reader *reader, struct facts_endpoint *endpoint)
{
    const struct failed_action *failure = failed_actions_last(&reader->failures, endpoint->id);

    if (!failure)
        return;
    COPY_TEXT(endpoint->failed_action, failure->action);
    COPY_TEXT(endpoint->failed_node, failure->node);
    COPY_TEXT(endpoint->failure_reason, failure->reason);
    /* ocf:heartbeat:IPaddr2 reports nothing more specific than "[findif] failed". */
    endpoint->lacks_interface = strstr(failure->reason, "[findif]") != nullptr;
}

static void read_vrrp(const struct reader *reader, struct facts_endpoint *endpoint)
{
    const struct cluster_status *cluster = reader->cluster;
    cleanup_strlist struct strlist blocked = {}, duplicate = {};
    struct facts_clone clone = {};

    COPY_TEXT(clone.id, endpoint->id);
    COPY_TEXT(clone.clone, pacemaker_clone(cluster, endpoint->id));
    COPY_TEXT(endpoint->vrrp.clone, clone.clone);
    endpoint->vrrp.is_running = *endpoint->node;
    *endpoint->node = '\0';
    for_each_node (node, reader->facts) {
        const char *status = xpath_text(cluster, ATTRIBUTE, node->name, endpoint->id, "-status");
        bool is_unready =
            str_eq(status, VRRP_INELIGIBLE) || is_instance_missing(reader, &clone, node);

        if (!node->online || node->unclean)
            continue;
        if (is_unready && str_eq(node->haproxy.status, "up"))
            COPY_TEXT(endpoint->vrrp.unready_node, node->name);
        if (!pacemaker_is_active_on(cluster, endpoint->id, node->name))
            continue;
        if (str_eq(status, VRRP_HOLDER) || str_eq(status, VRRP_DUPLICATE))
            COPY_TEXT(endpoint->node, node->name);
        if (str_eq(status, VRRP_DUPLICATE))
            strlist_add(&duplicate, xstrdup(node->name));
        if (str_eq(status, VRRP_BLOCKED))
            strlist_add(&blocked, xstrdup(node->name));
    }
    COPY_TEXT(endpoint->vrrp.blocked_nodes, format_list(&blocked));
    COPY_TEXT(endpoint->vrrp.duplicate_nodes, format_list(&duplicate));
}

static void read_endpoint(const struct reader *reader, const char *id, bool with_primary,
                          struct facts_endpoint *endpoint)
{
    const struct cluster_status *cluster = reader->cluster;

    COPY_TEXT(endpoint->id, id);
    /* With requires=quorum, it is listed on its new node and on a lost one that is not fenced. */
    COPY_XPATH(endpoint->node, cluster,
               PLAIN_RESOURCE "[@active='true']/node[not(@name = " UNCLEAN_NODES ")]/@name", id);
    if (!*endpoint->node)
        COPY_XPATH(endpoint->node, cluster, PLAIN_RESOURCE "[@active='true']/node/@name", id);
    COPY_XPATH(endpoint->locked_to, cluster, PLAIN_RESOURCE "/@locked_to", id);
    endpoint->with_primary = with_primary;
    endpoint->is_settled =
        !cluster_status_has(cluster, PLAIN_RESOURCE "[@pending]", id) && !is_reprobing(cluster);
    endpoint->disabled = cluster_status_has(cluster, PLAIN_RESOURCE "[@target_role='Stopped']", id);
    endpoint->unmanaged = cluster_status_has(cluster, PLAIN_RESOURCE "[@managed='false']", id);
    read_endpoint_failure(reader, endpoint);
    if (cluster_status_has(cluster, OUR_PRIMITIVES "[@id='%s']", "vrrp", id))
        read_vrrp(reader, endpoint);
    COPY_TEXT(endpoint->ip, *endpoint->node ? pacemaker_param_on(cluster, endpoint->node, id, "ip")
                                            : pacemaker_param(cluster, id, "ip"));
}

static bool is_grouped_with_address(const struct cluster_status *cluster, const char *id,
                                    const char *address)
{
    return cluster_status_has(cluster,
                              CIB_PRIMITIVE "/parent::group/primitive"
                                            "[param[@name='ip' and @value='%s']]",
                              id, address);
}

/*
 * Returns true for an address that redis-watch reports as foreign, and records it. Also returns
 * true for the service behind such an address: a resource in its group that has no address itself.
 */
static bool record_if_foreign(const struct reader *reader, const char *id)
{
    struct facts *facts = reader->facts;
    const char *ip = pacemaker_param(reader->cluster, id, "ip");

    for (size_t i = 0; i < facts->report.foreign_count; i++) {
        const char *address = facts->report.foreign[i];

        if (!ip && is_grouped_with_address(reader->cluster, id, address))
            return true;
        if (!str_eq(ip, address) || facts->foreign_count == ARRAY_SIZE(facts->foreign))
            continue;

        struct facts_foreign *foreign = &facts->foreign[facts->foreign_count++];

        COPY_TEXT(foreign->id, id);
        COPY_TEXT(foreign->ip, ip);
        return true;
    }
    return false;
}

/* Returns true if Pacemaker could place the endpoint on that node after some failure. */
static bool may_host(const struct reader *reader, const struct facts_endpoint *endpoint,
                     const struct facts_node *node)
{
    bool is_promotable = node->has_redis && (!node->in_report || node->redis.priority > 0);

    if (!pacemaker_may_run_on(reader->cluster, endpoint->id, node->name))
        return false;
    if (!endpoint->with_primary)
        return !node->haproxy.is_excluded;
    return is_promotable &&
           !placement_excludes_primary(reader->cluster, reader->facts->resource, node->name);
}

static void read_address_needs(const struct reader *reader, struct facts_endpoint *endpoint)
{
    const struct cluster_status *cluster = reader->cluster;

    endpoint->is_uniform_address = cluster_status_has(
        cluster, CIB_PRIMITIVE "[@type='IPaddr2' or @type='vrrp'][not(param/@node)]", endpoint->id);
    if (!endpoint->is_uniform_address)
        return;
    COPY_TEXT(endpoint->nic, pacemaker_param(cluster, endpoint->id, "nic"));
    endpoint->has_netmask = !str_is_empty(pacemaker_param(cluster, endpoint->id, "cidr_netmask"));
    for_each_node (node, reader->facts) {
        if (may_host(reader, endpoint, node))
            node->allowed_endpoints |= 1U << (endpoint - reader->facts->endpoints);
    }
}

static void read_endpoints(const struct reader *reader, const char *resource, bool with_primary)
{
    struct facts *facts = reader->facts;
    cleanup_free char *path = cib_endpoints_xpath(resource, with_primary);
    cleanup_strlist struct strlist ids = cluster_status_all(reader->cluster, "%s/@id", path);

    for (size_t i = 0; i < ids.count; i++) {
        if (with_primary && record_if_foreign(reader, ids.item[i]))
            continue;
        if (facts->endpoint_count < FACTS_ENDPOINTS_MAX)
            read_endpoint(reader, ids.item[i], with_primary,
                          &facts->endpoints[facts->endpoint_count++]);
    }
}

/* A read-only virtual IP is an address whose location rule refers to the replicas of Redis. */
static void read_stopped_read_only_ip(const struct reader *reader)
{
    struct facts *facts = reader->facts;
    const char *id = xpath_text(reader->cluster,
                                "id(" CONFIGURATION "/constraints/rsc_location"
                                "[.//expression[@attribute='%s-status' and @value='replica']]/@rsc)"
                                "/self::primitive[parent::resources][param[@name='ip']]"
                                "[@id=" STATUS "/resources/resource[@active='false']/@id]/@id",
                                facts->resource);

    if (id)
        read_endpoint(reader, id, false, &facts->stopped_read_only_ip);
}

/* ---- Resources and cluster properties ---- */

static void read_clone(const struct cluster_status *cluster, const char *id,
                       struct facts_clone *resource)
{
    if (!id)
        return;
    COPY_TEXT(resource->id, id);
    COPY_TEXT(resource->clone, pacemaker_clone(cluster, id));
    resource->disabled =
        cluster_status_has(cluster, INSTANCES_OF "[@target_role='Stopped']", resource->clone);
    resource->unmanaged =
        cluster_status_has(cluster, INSTANCES_OF "[@managed='false']", resource->clone);
}

/* Only a running HAProxy says which resources it serves. */
static bool are_proxies_silent(const struct facts *facts)
{
    for (size_t i = 0; i < facts->report.proxy_count; i++) {
        if (facts->report.proxies[i].presence == REPORT_PRESENT)
            return false;
    }
    return has_proxy(facts);
}

static const char *find_haproxy(const struct cluster_status *cluster, const struct facts *facts)
{
    const char *reported =
        xpath_text(cluster, OUR_PRIMITIVES "[@id='%s']/@id", "haproxy", facts->report.haproxy);
    cleanup_free char *own_endpoints = cib_endpoints_xpath(facts->resource, true);

    if (reported)
        return reported;
    /*
     * With only one Redis resource, an HAProxy can serve no other. One of several that has no
     * endpoint of its own must be assumed to depend on the proxy nodes.
     */
    if (cluster_status_has(cluster, "(" OUR_PRIMITIVES ")[2]", "redis") &&
        (!are_proxies_silent(facts) || cluster_status_has(cluster, "%s", own_endpoints)))
        return nullptr;
    return xpath_text(cluster, OUR_PRIMITIVES "/@id", "haproxy");
}

#define ENDS_WITH_PORT "contains(concat(@value, '$'), ':%d$')"

/* Returns true if the Sentinel announces a server, and always at a port that is not ours. */
static bool watches_other_port(const struct cluster_status *cluster, const struct facts *facts,
                               const char *sentinel)
{
    const char *announced = text_format(
        STATUS "/node_attributes/node/attribute[@name='%s-master'][@value!='']", sentinel);
    bool knows_port = false;

    for_each_node (server, &facts->report) {
        if (cluster_status_has(cluster, "%s[" ENDS_WITH_PORT " or " ENDS_WITH_PORT "]", announced,
                               server->port, facts_gate_port(facts)))
            return false;
        knows_port = knows_port || server->port;
    }
    return knows_port && cluster_status_has(cluster, "%s", announced);
}

/* A Sentinel without the parameter `redis` stays with the resource that was once the only one. */
static const char *find_sentinel(const struct cluster_status *cluster, const struct facts *facts)
{
    const char *id =
        xpath_text(cluster, OUR_PRIMITIVES "[param[@name='redis'][@value='%s' or @value='%s']]/@id",
                   "sentinel", facts->resource, facts->clone);

    if (id)
        return id;
    id = xpath_text(cluster, OUR_PRIMITIVES "[not(param[@name='redis'])]/@id", "sentinel");
    return id && facts->is_one_of_several && watches_other_port(cluster, facts, id) ? nullptr : id;
}

/*
 * Returns false if no constraint could keep the role off a node that runs the server. The scheduler
 * then need not be asked, which is the case with the constraints of `setup`.
 */
static bool may_constrain_promotion(const struct cluster_status *cluster, const char *id,
                                    const char *clone)
{
    const char *is_redis = text_format("[.='%s' or .='%s']", id, clone);

    if (cluster_status_has(cluster,
                           CONFIGURATION
                           "/constraints/rsc_location[@rsc%s or @rsc-pattern]"
                           "/descendant-or-self::*[@role='Promoted' or @role='Master']"
                           "/descendant-or-self::*"
                           "[starts-with(@score, '-') or @score-attribute]",
                           is_redis))
        return true;
    return cluster_status_has(cluster,
                              CONFIGURATION "/constraints/*[self::rsc_colocation/@rsc%s or "
                                            "self::rsc_ticket/@rsc%s or .//resource_ref/@id%s or "
                                            "self::*[not(@kind='Optional')]/@then%s]",
                              is_redis, is_redis, is_redis, is_redis);
}

static void read_resources(const struct cluster_status *cluster, struct facts *facts)
{
    const char *id = facts->resource;

    if (!cluster_status_has(cluster, OUR_PRIMITIVES "[@id='%s']", "redis", id))
        facts->resource[0] = '\0';
    COPY_TEXT(facts->clone, pacemaker_clone(cluster, id));
    if (cluster_status_has(cluster, "(" OUR_PRIMITIVES ")[2]", "redis"))
        facts->is_one_of_several = true;
    COPY_XPATH(facts->legacy_resource, cluster, PACEMAKER_HEARTBEAT);
    read_clone(cluster, find_sentinel(cluster, facts), &facts->sentinel);
    read_clone(cluster, find_haproxy(cluster, facts), &facts->haproxy);
    COPY_TEXT(facts->haproxy_file, pacemaker_param(cluster, facts->haproxy.id, "config"));

    facts->is_starting =
        cluster_status_has(cluster, INSTANCES_OF "[@role='Starting']", facts->resource);
    facts->managed = !facts->maintenance_mode &&
                     !cluster_status_has(cluster, PLAIN_RESOURCE "[@managed='false']", id);
    facts->disabled = cluster_status_has(cluster, PLAIN_RESOURCE "[@target_role='Stopped']", id);
    COPY_XPATH(facts->maintenance_resource, cluster,
               CONFIGURATION "//primitive[@id='%s' or @id='%s'][@managed='false']"
                             "/ancestor-or-self::*[@sets-maintenance='true']/@id",
               id, facts->haproxy.id);
    COPY_XPATH(facts->blocked_node, cluster,
               PLAIN_RESOURCE "[@role='Promoted' or @role='Master']"
                              "[@failed='true' and @blocked='true']/node/@name",
               id);
    facts->requires_quorum = cluster_status_has(cluster, CIB_PRIMITIVE CIB_REQUIRES_QUORUM, id);
    facts->has_promotion_bans = may_constrain_promotion(cluster, id, facts->clone);
}

static void read_summary(const struct cluster_status *cluster, struct facts *facts)
{
    COPY_XPATH(facts->version, cluster, STATUS "/summary/current_dc/@version");
    COPY_XPATH(facts->cluster_name, cluster, PROPERTY "[@name='cluster-name']/@value");
    COPY_XPATH(facts->dc, cluster, STATUS "/summary/current_dc/@name");
    facts->has_dc = cluster_status_has(cluster, STATUS "/summary/current_dc[@present='true']");
    facts->quorate = cluster_status_has(cluster, STATUS "/summary/current_dc[@with_quorum='true']");
    facts->maintenance_mode =
        cluster_status_has(cluster, STATUS "/summary/cluster_options[@maintenance-mode='true']");
    facts->fencing_disabled = cluster_status_has(
        cluster,
        STATUS "/summary/cluster_options[@stonith-enabled='false' or @fencing-enabled='false']");
    /* Pacemaker before 3.0.2 ignores that name, and does not show it. */
    facts->has_fencing_property =
        cluster_status_has(cluster, STATUS "/summary/cluster_options[@fencing-enabled]") &&
        cluster_status_has(cluster, PROPERTY "[@name='fencing-enabled']");
}

/*
 * Reads the owner of the maintenance lock, unless the lock has expired. XPath can only compare
 * numbers, so the separators are removed from both dates.
 */
static void read_maintenance_lock(const struct cluster_status *cluster, struct facts *facts)
{
    const char *prefix = text_format(LOCK_OWNER_ID, facts->resource);
    const char *id = xpath_text(
        cluster,
        CONFIGURATION "//date_expression[starts-with(@id, '%s')]"
                      "[not(translate(@end, '-:TZ', '') <= translate('%s', '-:TZ', ''))]/@id",
        prefix, format_utc(facts->now_s));

    if (!id)
        return;
    COPY_TEXT(facts->locked_by, id + strlen(prefix));
    COPY_XPATH(facts->command_node, cluster,
               CONFIGURATION "//rule[date_expression[@id='%s' and not(@end)]]/expression/@value",
               id);
}

/* Reads the time of the most recent backup. A node that was added later has no attribute. */
static void read_last_backup(const struct cluster_status *cluster, struct facts *facts)
{
    cleanup_strlist struct strlist times = cluster_status_all(
        cluster, CONFIGURATION "/nodes/node/permanent[@name='%s-backup']/@value", facts->resource);
    int64_t time_s;

    for (size_t i = 0; i < times.count; i++)
        if (parse_int64(times.item[i], 0, INT64_MAX, &time_s) == 0)
            facts->backup_s = MAX(facts->backup_s, (uint64_t)time_s);
}

void pacemaker_add_facts(const struct cluster_status *cluster, struct facts *facts)
{
    struct reader reader = {cluster, failed_actions_read(cluster), facts};

    read_summary(cluster, facts);
    read_resources(cluster, facts);
    read_maintenance_lock(cluster, facts);
    read_last_backup(cluster, facts);
    read_nodes(&reader);
    fencing_read_coverage(cluster, facts);
    read_synchronous(&reader);
    read_endpoints(&reader, facts->resource, true);
    read_endpoints(&reader, facts->haproxy.id, false);
    for_each_endpoint (endpoint, facts)
        read_address_needs(&reader, endpoint);
    read_stopped_read_only_ip(&reader);
    failed_actions_clear(&reader.failures);
}
