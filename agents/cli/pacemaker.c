// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Reads facts from the XML of crm_mon and cibadmin: nodes and their attributes, the role that
 * Pacemaker gave, failed actions, maintenance, constraints that are in the way, Sentinel's and
 * HAProxy's resources, and what leads clients to them.
 */
#include "cli/facts.h"

#include "lib/pacemaker/cib.h"
#include <string.h>
#include <sys/param.h>
#include <time.h>

#define STATUS        "/all/pacemaker-result"
#define CONFIGURATION "/all/configuration"
#define PRIMITIVE     CONFIGURATION "//primitive[@provider='redis-ha' and @type='%s']"

#define ATTRIBUTE STATUS "/node_attributes/node[@name='%s']/attribute[@name='%s%s']/@value"

/* "": the path leads nowhere. */
#define COPY(monitor, text, ...)                                                                   \
    copy(text, sizeof(text), text_own(cluster_status_text(monitor, __VA_ARGS__)))

static void copy(char *text, size_t size, const char *found)
{
    snprintf(text, size, "%s", found ? found : "");
}

struct strlist pacemaker_resources(const struct cluster_status *monitor)
{
    return cluster_status_all(monitor, PRIMITIVE "/@id", "redis");
}

/* ---- nodes ---- */

struct all_nodes {
    const struct cluster_status *monitor;
    struct facts *facts;
    char sentinel[REPORT_NAME_SIZE]; /* its resource; "": none that belongs to this Redis */
    int64_t instances;               /* how many servers there are to be at most */
};

static bool node_has(const struct all_nodes *nodes, const char *node, const char *attribute)
{
    return cluster_status_has(nodes->monitor, STATUS "/nodes/node[@name='%s' and @%s='true']", node,
                              attribute);
}

/* Of a node and a resource. */
#define HISTORY STATUS "/node_history/node[@name='%s']/resource_history[@id='%s']/operation_history"
#define REASON  STATUS "/failures/failure[@node='%s'][starts-with(concat(@op_key, '_'), '%s_%s')]"

/* When the first operation there came to its result; 0: there is none. */
static time_t time_of(const struct cluster_status *monitor, const char *operation)
{
    const char *text = text_own(cluster_status_text(monitor, "%s/@last-rc-change", operation));
    struct tm when = {.tm_isdst = -1};

    return text && strptime(text, "%a %b %d %T %Y", &when) ? mktime(&when) : 0;
}

/* The interval of a monitor that calls it degraded; 0: none does. A result that is over stays in
 * the history: of the same monitor, or of a role of before. */
static int find_degraded(const struct cluster_status *monitor, const char *node,
                         const char *resource)
{
    const char *failed = text_format(
        HISTORY "[@rc='190' or @rc='191'][not(@call < ../operation_history[not(@interval)]/@call)]",
        node, resource);
    const char *interval = text_own(cluster_status_text(monitor, "%s/@interval", failed));
    const char *content = text_format(HISTORY "[@interval='%s'][@rc='0' or @rc='8']", node,
                                      resource, interval ? interval : "");

    return interval && time_of(monitor, failed) >= time_of(monitor, content) ? atoi(interval) : 0;
}

/*
 * Returns a predicate for a crash of the primary that Pacemaker has recovered from by a demotion.
 * The history keeps only the last action, so a later promotion or stop counts too, unless that stop
 * can be the result of the crash.
 */
static const char *recovered_crash(const char *node, const char *resource)
{
    const char *history = text_format(HISTORY, node, resource);
    const char *stays_stopped =
        text_format("%s/parent::*[@fail-count >= @migration-threshold] or " CONFIGURATION
                    "//primitive[@id='%s']//op[@name='monitor' and @on-fail='stop']",
                    history, resource);

    return text_format("@exitcode=9 and contains(@op_key, '_monitor_') and @call < %s[@rc='0']"
                       "[@task='demote' or @task='promote' or (@task='stop' and not(%s))]/@call",
                       history, stays_stopped);
}

/* Of such a monitor, else of its death: of a start, or whatever failed last. */
static void read_trouble(const struct all_nodes *nodes, const char *node, const char *resource,
                         struct facts_trouble *trouble)
{
    static const char *const actions[] = {"start_", ""};
    int interval = find_degraded(nodes->monitor, node, resource);

    trouble->lasts = interval;
    trouble->every_s = (interval + 999) / 1000;
    copy(trouble->resource, sizeof(trouble->resource), resource);
    if (interval)
        COPY(nodes->monitor, trouble->why, "(" REASON ")/@exitreason", node, resource,
             text_format("monitor_%d_", interval));
    for (size_t i = 0; !interval && !*trouble->why && i < ARRAY_SIZE(actions); i++)
        COPY(nodes->monitor, trouble->why,
             "(" REASON "[@exitcode < 190][not(%s)]"
             "[not(@call < " HISTORY "[@task='start' and @rc='0']/@call)])[last()]/@exitreason",
             node, resource, actions[i], recovered_crash(node, resource), node, resource);
}

/* A lasting rule keeps Redis away from it; `ban` makes one that is to go again. */
static bool is_avoided(const struct all_nodes *nodes, const char *node)
{
    return cluster_status_has(nodes->monitor,
                              CONFIGURATION "/constraints/rsc_location[@rsc='%s' or @rsc='%s']"
                                            "[@node='%s' and @score='-INFINITY' and "
                                            "not(starts-with(@id, 'cli-'))]",
                              nodes->facts->resource, nodes->facts->clone, node);
}

/* Of a node whose redis-watch told nothing there is the attribute that it wrote. Where Redis is
 * kept away, a probe has written it. */
static void claim_status(const struct all_nodes *nodes, struct facts_node *node)
{
    char status[16];

    COPY(nodes->monitor, status, ATTRIBUTE, node->name, nodes->facts->resource, "-status");
    snprintf(node->redis.name, sizeof(node->redis.name), "%s", node->name);
    node->redis.presence = node->online ? REPORT_PRESENT : REPORT_OFFLINE;
    for (int i = PROTOCOL_STATUS_DOWN; *status && i <= (int)PROTOCOL_STATUS_SEALED; i++) {
        if (str_eq(status, report_status_names[i]))
            node->redis.status = (enum protocol_status)i;
    }
    node->has_redis = node->has_redis || (*status && !is_avoided(nodes, node->name));
}

/* `more`: a further condition. */
static bool runs_redis(const struct all_nodes *nodes, const char *node, const char *more)
{
    const char *id = nodes->facts->resource;

    return cluster_status_has(nodes->monitor,
                              STATUS "/resources//resource[@id='%s' or starts-with(@id, '%s:')]"
                                     "[@active='true']%s/node[@name='%s']",
                              id, id, more, node);
}

/* Its Sentinel says an address and a port. */
static void read_named(const struct all_nodes *nodes, struct facts_node *node)
{
    const struct facts *facts = nodes->facts;
    char primary[REPORT_HOST_SIZE + 8];

    COPY(nodes->monitor, primary, ATTRIBUTE, node->name, nodes->sentinel, "-master");
    for_each_node (other, facts)
        if (str_eq(text_format("%s:%d", other->redis.host, other->redis.port), primary))
            memcpy(node->named, other->name, sizeof(node->named));
}

/* A device without a list of nodes may be for any. */
static void read_device(const struct cluster_status *monitor, struct facts_node *node)
{
    static const char is_disabled[] = "@id=" STATUS "/resources//*[@target_role='Stopped']/@id";
    static const char lists[] = ".//nvpair[@name='pcmk_host_list' or @name='pcmk_host_map']";
    const char *devices = text_format(
        CONFIGURATION "//primitive[@class='stonith'][not(%s) or %s[contains(@value, '%s')]]", lists,
        lists, node->name);

    if (!cluster_status_has(monitor, PACEMAKER_UNFENCED "|" PACEMAKER_WATCHDOG "|%s[not(%s)]",
                            devices, is_disabled))
        COPY(monitor, node->device, "%s/@id", devices);
}

static void add_node(const struct all_nodes *nodes, const char *name)
{
    struct facts *facts = nodes->facts;
    struct facts_node *node = facts_find(facts, name);

    if (!node && facts->node_count == FACTS_NODES_MAX)
        return;
    if (!node) {
        node = &facts->nodes[facts->node_count++];
        snprintf(node->name, sizeof(node->name), "%.63s", name);
    }
    node->is_listed = true;
    node->online = node_has(nodes, name, "online");
    node->standby = node_has(nodes, name, "standby");
    node->unclean = node_has(nodes, name, "unclean");
    node->joins = node_has(nodes, name, "pending");
    node->leaves = node_has(nodes, name, "shutdown");
    node->is_red = cluster_status_has(
        nodes->monitor,
        STATUS "/nodes/node[@name='%s' and @health='red'][" CONFIGURATION
               "/crm_config//nvpair[@name='node-health-strategy' and @value!='none']]",
        name);
    node->runs = runs_redis(nodes, name, "");
    node->promoted = runs_redis(nodes, name, "[@role='Promoted' or @role='Master']");
    node->fencing_failed = cluster_status_has(
        nodes->monitor, /* the newest comes first */
        STATUS "/fence_history/fence_event[@target='%s' and @status!='pending'][1]"
               "[@status='failed']",
        name);
    COPY(nodes->monitor, node->score, ATTRIBUTE, name, "master-", facts->resource);
    COPY(nodes->monitor, node->sentinel, ATTRIBUTE, name, nodes->sentinel, "-status");
    COPY(nodes->monitor, node->haproxy, ATTRIBUTE, name, facts->haproxy, "-status");
    read_device(nodes->monitor, node);
    read_named(nodes, node);
    read_trouble(nodes, name, facts->resource, &node->redis_trouble);
    read_trouble(nodes, name, nodes->sentinel, &node->sentinel_trouble);
    read_trouble(nodes, name, facts->haproxy, &node->haproxy_trouble);
    if (!node->is_heard)
        claim_status(nodes, node);
}

/* Those that are to run Redis, and were not heard of since. */
static void find_missing(const struct all_nodes *nodes)
{
    struct facts *facts = nodes->facts;
    int64_t count = 0;

    for_each_node (node, facts)
        count += node->has_redis;
    for_each_node (node, facts) {
        if (count >= nodes->instances || node->has_redis || node->standby ||
            is_avoided(nodes, node->name))
            continue;
        node->has_redis = true;
        count++;
    }
}

/* ---- the clients' way ---- */

/* When a node joins, Pacemaker forgets for a moment what runs on the others. */
static bool is_rejoining(const struct cluster_status *monitor)
{
    return cluster_status_has(monitor, STATUS "/nodes/node[@type='member' and @online='true' and "
                                              "not(@name=" STATUS "/node_history/node/@name)]");
}

/* "start on n1": of its last failure. */
static void read_failure(const struct cluster_status *monitor, struct facts_endpoint *way)
{
    const char *last =
        text_format("(" STATUS "/failures/failure[starts-with(@op_key, '%s_')])[last()]", way->id);
    char key[2 * REPORT_NAME_SIZE], node[REPORT_NAME_SIZE], *action = key + strlen(way->id) + 1;

    COPY(monitor, key, "%s/@op_key", last);
    COPY(monitor, node, "%s/@node", last);
    COPY(monitor, way->why, "%s/@exitreason", last);
    if (*node)
        snprintf(way->failed, sizeof(way->failed), "%.*s on %s", (int)strcspn(action, "_"), action,
                 node);
}

static void add_way(const struct cluster_status *monitor, struct facts *facts, const char *id,
                    bool follows_role)
{
    struct facts_endpoint *way = &facts->endpoints[facts->endpoint_count];

    if (facts->endpoint_count == FACTS_ENDPOINTS_MAX)
        return;
    facts->endpoint_count++;
    snprintf(way->id, sizeof(way->id), "%.63s", id);
    way->follows_role = follows_role;
    COPY(monitor, way->ip,
         CONFIGURATION "//primitive[@id='%s']/instance_attributes/nvpair[@name='ip']/@value", id);
    COPY(monitor, way->node, STATUS "/resources//resource[@id='%s' and @active='true']/node/@name",
         id);
    way->is_sure =
        !cluster_status_has(monitor, STATUS "/resources//resource[@id='%s' and @pending]", id) &&
        !is_rejoining(monitor);
    way->disabled = cluster_status_has(
        monitor, STATUS "/resources//resource[@id='%s' and @target_role='Stopped']", id);
    way->unmanaged = cluster_status_has(
        monitor, STATUS "/resources//resource[@id='%s' and @managed='false']", id);
    COPY(monitor, way->lock, STATUS "/resources//resource[@id='%s']/@locked_to", id);
    read_failure(monitor, way);
}

#define HAS_IP "[instance_attributes/nvpair[@name='ip' and @value='%s']]"

/*
 * Returns true for an address that redis-watch reports as foreign, and records it. Also returns
 * true for the service behind such an address: a resource in its group that has no address itself.
 */
static bool skip_foreign(const struct cluster_status *monitor, struct facts *facts, const char *id)
{
    const char *ip = pacemaker_param(monitor, id, "ip");

    for (size_t i = 0; i < facts->report.foreign_count; i++) {
        const char *address = facts->report.foreign[i];

        if (!ip && cluster_status_has(monitor,
                                      CONFIGURATION "//group[primitive/@id='%s']/primitive" HAS_IP,
                                      id, address))
            return true;
        if (!str_eq(ip, address) || facts->foreign_count == ARRAY_SIZE(facts->foreign))
            continue;

        struct facts_foreign *foreign = &facts->foreign[facts->foreign_count++];

        copy(foreign->id, sizeof(foreign->id), id);
        copy(foreign->ip, sizeof(foreign->ip), ip);
        return true;
    }
    return false;
}

static void find_ways(const struct all_nodes *nodes, const char *resource, bool to_primary)
{
    cleanup_free char *path = cib_endpoints_xpath(resource, to_primary);
    cleanup_strlist struct strlist ids = cluster_status_all(nodes->monitor, "%s/@id", path);

    for (size_t i = 0; i < ids.count; i++)
        if (!to_primary || !skip_foreign(nodes->monitor, nodes->facts, ids.item[i]))
            add_way(nodes->monitor, nodes->facts, ids.item[i], to_primary);
}

/* ---- all ---- */

#define ITS_RESOURCES STATUS "/resources//*[@id='%s']/descendant-or-self::resource"

const char *pacemaker_clone(const struct cluster_status *monitor, const char *id)
{
    const char *clone = text_own(
        cluster_status_text(monitor, CONFIGURATION "//clone[.//primitive/@id='%s']/@id", id));

    return clone ? clone : id;
}

/* What Pacemaker is to leave alone, or keep off. */
static void read_operators_wishes(const struct cluster_status *monitor, struct facts *facts)
{
    facts->maintained =
        cluster_status_has(monitor, STATUS "/summary/cluster_options[@maintenance-mode='true']");
    COPY(monitor, facts->maintained_node, STATUS "/nodes/node[@maintenance='true']/@name");
    COPY(monitor, facts->maintained_id,
         CONFIGURATION "//*[descendant-or-self::primitive[@id='%s' or @id='%s']]"
                       "[meta_attributes/nvpair[@name='maintenance']" CIB_IS_TRUE "]/@id",
         facts->resource, facts->haproxy);
    facts->managed =
        !facts->maintained &&
        !cluster_status_has(monitor, STATUS "/resources//resource[@id='%s' and @managed='false']",
                            facts->resource);
    COPY(monitor, facts->unrecovered,
         STATUS "/resources//resource[@id='%s'][@role='Promoted' or @role='Master']"
                "[@failed='true' and @blocked='true']/node/@name",
         facts->resource);
    facts->disabled = cluster_status_has(
        monitor, STATUS "/resources//resource[@id='%s' and @target_role='Stopped']",
        facts->resource);
    facts->has_bans =
        cluster_status_has(monitor,
                           CONFIGURATION "/constraints/rsc_location[@rsc='%s' or @rsc='%s']"
                                         "/descendant-or-self::*[@score='-INFINITY']"
                                         "[@role='Promoted' or @role='Master']",
                           facts->resource, facts->clone);
    COPY(monitor, facts->loose,
         STATUS
         "/resources/clone[resource[@id='%s'][@managed='false' or @target_role='Stopped']]/@id",
         facts->haproxy);
    facts->loose_is_disabled =
        cluster_status_has(monitor, ITS_RESOURCES "[@target_role='Stopped']", facts->loose);
}

void pacemaker_add_facts(const struct cluster_status *monitor, struct facts *facts)
{
    struct all_nodes nodes = {.monitor = monitor, .facts = facts};
    const char *hold;
    char instances[8];
    cleanup_strlist struct strlist names =
        cluster_status_all(monitor, STATUS "/nodes/node[@type='member']/@name");
    cleanup_strlist struct strlist backups = cluster_status_all(
        monitor, CONFIGURATION "/nodes//nvpair[@name='%s-backup']/@value", facts->resource);

    if (!cluster_status_has(monitor, PRIMITIVE "[@id='%s']", "redis", facts->resource))
        facts->resource[0] = '\0'; /* there is none of that name */
    COPY(monitor, facts->haproxy, PRIMITIVE "[@id='%s']/@id", "haproxy", facts->report.haproxy);
    if (!*facts->haproxy && !cluster_status_has(monitor, "(" PRIMITIVE ")[2]", "redis"))
        COPY(monitor, facts->haproxy, PRIMITIVE "/@id", "haproxy"); /* it can serve no other */
    copy(facts->haproxy_file, sizeof(facts->haproxy_file),
         pacemaker_param(monitor, facts->haproxy, "config"));
    COPY(monitor, facts->heartbeat, PACEMAKER_HEARTBEAT);
    hold = text_own(cluster_status_text(
        monitor,
        CONFIGURATION "//date_expression[starts-with(@id, '%s')]"
                      "[translate(@end, '-:TZ', '') > translate('%s', '-:TZ', '')]/@id",
        text_format(LOCK_OWNER_ID, facts->resource), format_utc(facts->now_s)));
    if (hold)
        copy(facts->locked_by, sizeof(facts->locked_by),
             hold + strlen(text_format(LOCK_OWNER_ID, facts->resource)));
    snprintf(facts->clone, sizeof(facts->clone), "%.63s",
             pacemaker_clone(monitor, facts->resource));
    COPY(monitor, nodes.sentinel,
         PRIMITIVE "[not(.//nvpair[@name='redis']) or "
                   ".//nvpair[@name='redis'][@value='%s' or @value='%s']]/@id",
         "sentinel", facts->resource, facts->clone);
    snprintf(facts->sentinel, sizeof(facts->sentinel), "%.63s",
             pacemaker_clone(monitor, nodes.sentinel));
    COPY(monitor, instances,
         CONFIGURATION "//clone[@id='%s']/meta_attributes/nvpair[@name='clone-max']/@value",
         facts->clone);
    nodes.instances = *instances ? strtoll(instances, NULL, 10) : FACTS_NODES_MAX;
    facts->led = cluster_status_has(monitor, STATUS "/summary/current_dc[@present='true']");
    COPY(monitor, facts->version, STATUS "/summary/current_dc/@version");
    facts->quorate = cluster_status_has(monitor, STATUS "/summary/current_dc[@with_quorum='true']");
    read_operators_wishes(monitor, facts);
    for (size_t i = 0; i < names.count; i++)
        add_node(&nodes, names.item[i]);
    find_missing(&nodes);
    find_ways(&nodes, facts->resource, true);
    find_ways(&nodes, facts->haproxy, false);
    for (size_t i = 0; i < backups.count; i++) /* each node that has made one tells of its last */
        facts->backup_s = MAX(facts->backup_s, strtoull(backups.item[i], NULL, 10));
}

/* Of ocf:pacemaker:ping. Unless it reaches none of its hosts, the rule wants something else. */
static void read_pinger(const struct cluster_status *monitor, struct facts_plan *plan)
{
    cleanup_strlist struct strlist ids =
        cluster_status_all(monitor, CONFIGURATION "//primitive[@type='ping']/@id");

    for (size_t i = 0; i < ids.count; i++) {
        const char *name = pacemaker_param(monitor, ids.item[i], "name");

        if (!str_eq(name ? name : "pingd", plan->asks) ||
            !cluster_status_has(monitor,
                                STATUS "/node_attributes/node/attribute[@name='%s' and @value='0']",
                                plan->asks))
            continue;
        copy(plan->pinger, sizeof(plan->pinger), ids.item[i]);
        copy(plan->pinged, sizeof(plan->pinged),
             pacemaker_param(monitor, ids.item[i], "host_list"));
    }
}

void pacemaker_add_plan(const struct cluster_status *monitor, const struct simulate_goal *wish,
                        struct deadline deadline, struct facts *facts)
{
    struct facts_plan *plan = &facts->plan;
    cleanup_strlist struct strlist ids = {0};

    plan->is_known = simulate_find_constraints(wish, deadline, &plan->comes, &ids) == 0;
    plan->is_for_loss = wish->lost;
    copy(plan->way, sizeof(plan->way), wish->keeps_ties ? wish->resource : "");
    snprintf(plan->node, sizeof(plan->node), "%s", wish->node ? wish->node : "");
    for (size_t i = 0; i < ids.count; i++) {
        const char *rule = shell_quoted(ids.item[i]);
        size_t length = strlen(plan->rules);

        if (length + strlen(rule) + 1 < sizeof(plan->rules)) /* else the next question names it */
            sprintf(plan->rules + length, "%s%s", length ? " " : "", rule);
    }
    if (!ids.count)
        return;
    COPY(monitor, plan->ahead,
         CONFIGURATION "/constraints/*[@id='%s']/@*[name()='with-rsc' or name()='first'][.!='%s']"
                       "[.!='%s']",
         ids.item[0], facts->resource, facts->clone);
    plan->ahead_is_off =
        !cluster_status_has(monitor, ITS_RESOURCES "[@active='true']", plan->ahead);
    plan->ahead_is_disabled =
        cluster_status_has(monitor, ITS_RESOURCES "[@target_role='Stopped']", plan->ahead);
    plan->may_follow =
        cluster_status_has(monitor, CONFIGURATION "/constraints/rsc_colocation[@id='%s']",
                           ids.item[0]) &&
        !cluster_status_has(monitor, CONFIGURATION "/constraints/rsc_colocation[@rsc='%s']",
                            plan->ahead);
    COPY(monitor, plan->asks,
         CONFIGURATION "/constraints/*[@id='%s']//expression[not(starts-with(@attribute, '#'))]"
                       "/@attribute",
         ids.item[0]);
    read_pinger(monitor, plan);
}

const char *pacemaker_param(const struct cluster_status *monitor, const char *resource,
                            const char *name)
{
    return text_own(
        cluster_status_text(monitor,
                            "/all/configuration//primitive[@id='%s']/instance_attributes"
                            "/nvpair[@name='%s']/@value",
                            resource, name));
}
