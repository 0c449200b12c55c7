// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Queries the sources of the facts. The local redis-watch comes first, because it knows the most
 * and responds at once. Pacemaker's tools come last, because they hang when Pacemaker does.
 */
#include "agents/cli/facts/private.h"

#include "agents/cli/support/cli.h"
#include "config.h"
#include "lib/base/file.h"
#include "lib/corosync/votes.h"
#include "lib/ha/resource/helper.h"
#include "lib/ha/resource/state_file.h"
#include "lib/ha/routing/haproxy_diagnostics.h"
#include "lib/ha/routing/vrrp.h"
#include "lib/pacemaker/cib.h"
#include "lib/process/run.h"
#include <errno.h>
#include <net/if.h>
#include <signal.h>
#include <string.h>
#include <sys/time.h>
#include <time.h>

/* This is the budget for all watches and primaries together, beyond the timeout of one watch. */
constexpr int SERVERS_MS = 700;
/* After a demotion, the local watch may take this long to learn of the next primary. */
constexpr int SUCCESSOR_MS = 500;
constexpr int SUCCESSOR_POLL_MS = 25;
/* The status of HAProxy may follow a promotion this much later. */
constexpr int HAPROXY_LAG_S = 10;
constexpr int NODE_NAME_MS = 10000;
constexpr int VOTES_MS = 500;
#define COROSYNC_CONF "/etc/corosync/corosync.conf"
#define COROSYNC_PID  "/run/corosync.pid"
constexpr int COROSYNC_CONF_MAX = 1024 * 1024;
constexpr int ARP_TABLE_MAX = 1024 * 1024;

struct query {
    const char *resource; /* NULL selects all resources. */
    int64_t watch_ms, pacemaker_ms;
    bool tests_writes;
};

static enum facts_source source_status(int rc)
{
    switch (-rc) {
    case 0:
        return FACTS_RESPONDED;
    case EACCES:
    case EPERM:
        return FACTS_REFUSED;
    case ENOENT:
    case ECONNREFUSED:
    case ENOTCONN:
        return FACTS_ABSENT;
    default:
        return FACTS_TIMED_OUT;
    }
}

static enum facts_source pacemaker_status(int rc)
{
    bool is_understood = !rc || rc == -ENOTCONN || rc == -ETIMEDOUT || rc == -EACCES;

    return is_understood ? source_status(rc) : FACTS_FAILED;
}

/* ---- redis-watch ---- */

/* Marks the node as a proxy, and adds it if necessary. Returns NULL if there is no room. */
static struct facts_node *add_proxy(struct facts *facts, const char *name)
{
    struct facts_node *node = facts_find(facts, name);

    if (!node && facts->node_count < NODES_MAX) {
        node = &facts->nodes[facts->node_count++];
        COPY_TEXT(node->name, name);
    }
    if (node)
        node->is_proxy = true;
    return node;
}

static void add_nodes_from_report(struct facts *facts)
{
    COPY_TEXT(facts->here, facts->report.node);
    memset(facts->nodes, 0, sizeof(facts->nodes));
    facts->node_count = 0;
    for (size_t i = 0; i < facts->report.node_count; i++) {
        struct facts_node *node = &facts->nodes[facts->node_count++];

        node->redis = facts->report.nodes[i];
        COPY_TEXT(node->name, node->redis.name);
        node->has_redis = true;
        node->in_report = true;
    }
    for (size_t i = 0; i < facts->report.proxy_count; i++) {
        struct facts_node *node = add_proxy(facts, facts->report.proxies[i].name);

        /* The report may still list a server that the node had before it lost its vote. */
        if (node) {
            node->redis = facts->report.proxies[i];
            node->has_redis = node->in_report = false;
        }
    }
}

/* Returns 0 or an error of report_query(). On failure the previous report stays. */
static int update_report(struct facts *facts, struct deadline deadline)
{
    int rc = report_query(facts->resource, REPORT_NOW, deadline, &facts->report);

    if (rc == 0)
        add_nodes_from_report(facts);
    return rc;
}

/* Has every node probe the client endpoints now. Without a reply, the periodic results stay. */
static void refresh_endpoint_probes(struct facts *facts)
{
    struct report fresh;

    if (facts->watch != FACTS_RESPONDED || facts->report.state != REPORT_HAS_PRIMARY)
        return;
    if (report_query(facts->resource, REPORT_PROBE, deadline_in(REPORT_PROBE_MS), &fresh) < 0)
        return;
    facts->probes_are_fresh = true;
    facts->report.endpoint_count = fresh.endpoint_count;
    memcpy(facts->report.endpoints, fresh.endpoints, sizeof(fresh.endpoints));
}

/* ---- The test write ---- */

static bool has_new_primary(const struct facts *facts, const char *previous)
{
    const struct facts_node *primary = facts_active_primary(facts);

    if (!primary || str_eq(primary->name, previous))
        return false;
    return primary->redis.status == PROTOCOL_STATUS_PRIMARY;
}

/* Updates the report until it has another primary, or for `wait_ms`. Returns false on an error. */
static bool await_new_primary(struct facts *facts, const char *previous, int64_t wait_ms)
{
    struct deadline deadline = deadline_in(wait_ms);

    do {
        if (update_report(facts, deadline_in(GATHER_WATCH_MS)) < 0)
            return false;
    } while (!has_new_primary(facts, previous) && deadline_sleep(deadline, SUCCESSOR_POLL_MS));
    return true;
}

/* A test that spans a switchover fails on the previous primary, so it is repeated once. */
static void test_writes(struct facts *facts)
{
    const char *tested = text_format("%s", facts->report.primary);
    bool seems_demoted;

    gather_test_write(facts);
    seems_demoted = facts->write == WRITE_READONLY || facts->write == WRITE_INTERRUPTED;
    if (!seems_demoted && facts->reaches_primary && facts->write != WRITE_BLOCKED)
        return;
    if (!await_new_primary(facts, tested, seems_demoted ? SUCCESSOR_MS : 0))
        return;
    if (!seems_demoted && str_eq(facts->report.primary, tested))
        return;
    gather_contact_primary(facts, deadline_in(SERVERS_MS));
    gather_test_write(facts);
}

/* Updates a report that has aged while other resources were queried. Returns false on an error. */
static bool renew_report(struct facts *facts)
{
    const char *previous = text_format("%s", facts->report.primary);

    if (facts->watch != FACTS_RESPONDED || update_report(facts, deadline_in(GATHER_WATCH_MS)) < 0)
        return false;
    if (!str_eq(facts->report.primary, previous))
        gather_contact_primary(facts, deadline_in(SERVERS_MS));
    return true;
}

/* ---- The local node ---- */

/*
 * Returns true if Corosync is running. Only root may read the pid file or signal the process, so a
 * denial counts as running.
 */
static bool is_corosync_running(void)
{
    cleanup_free char *text = nullptr;
    int rc = file_read(COROSYNC_PID, 32, &text);
    pid_t pid;

    if (rc < 0)
        return rc == -EACCES;
    pid = (pid_t)parse_leading(text, INT32_MAX);
    if (pid <= 0)
        return false;
    return kill(pid, 0) == 0 || errno == EPERM;
}

static void add_nodes_from_corosync_conf(struct facts *facts, char *conf)
{
    char *state = nullptr;

    for (char *line = strtok_r(conf, "\n", &state); line; line = strtok_r(nullptr, "\n", &state)) {
        if (facts->node_count == NODES_MAX)
            break;
        if (sscanf(line, " name: " NODE_NAME_SCAN, facts->nodes[facts->node_count].name) == 1)
            facts->node_count++;
    }
    /* Debian installs an example with one node, which belongs to no cluster. */
    if (facts->node_count == 1 && !facts->corosync_runs) {
        facts->has_corosync_conf = false;
        facts->node_count = 0;
    }
}

static void add_local_name(struct facts *facts)
{
    (void)gethostname(facts->here, sizeof(facts->here) - 1);
    /* Clusters usually name their nodes without the domain. */
    if (!facts_find(facts, facts->here))
        facts->here[strcspn(facts->here, ".")] = '\0';
}

struct facts_node *gather_local_node(struct facts *facts)
{
    const struct run_options options = {.deadline = deadline_in(NODE_NAME_MS)};
    cleanup_run struct run_result result = {};

    if (facts->watch != FACTS_RESPONDED) {
        if (run_tool_program(&options, (const char *const[]){"crm_node", "--name", nullptr},
                             &result) ||
            result.exit_code)
            return nullptr;
        COPY_TEXT(facts->here, run_last_line(&result));
    }
    return facts_find(facts, facts->here);
}

/* The local vrrp-watch knows the holder even while the node attributes are stale. */
static void update_vrrp_holder(const struct facts *facts, struct facts_endpoint *endpoint)
{
    const struct ocf_context context = {.agent = "vrrp",
                                        .run_dir = text_format(VRRP_RUN_DIRS "%s", endpoint->id)};
    char line[REQUEST_LINE_SIZE];

    if (!endpoint->vrrp.is_running)
        return;
    if (helper_request(&context, VRRP_HOLDER_REQUEST, deadline_in(GATHER_WATCH_MS), line))
        return;
    if (sscanf(line, "done " NODE_NAME_SCAN, endpoint->node) != 1 &&
        str_eq(endpoint->node, facts->here))
        *endpoint->node = '\0';
}

/* Returns "HARDWARE-ADDRESS DEVICE" from the text of /proc/net/arp, or NULL. */
static const char *find_neighbor(const char *table, const char *ip)
{
    const char *line = strstr(table, text_format("\n%s ", ip));
    char address[18], device[IF_NAMESIZE];

    /* The flag 0x2 marks a complete entry. */
    if (!line || sscanf(line, "%*s %*s 0x2 %17s %*s %15s", address, device) != 2)
        return nullptr;
    return text_format("%s %s", address, device);
}

/* On one link, a virtual IP has the hardware address of the node that holds it. */
static void find_rival(const struct facts *facts, struct facts_endpoint *endpoint)
{
    const struct facts_node *holder = facts_find(facts, endpoint->node);
    cleanup_free char *table = nullptr;
    const char *virtual, *own;

    if (!holder || file_read("/proc/net/arp", ARP_TABLE_MAX, &table) < 0)
        return;
    virtual = find_neighbor(table, endpoint->ip);
    own = find_neighbor(table, holder->redis.host);
    if (virtual && own && !str_eq(virtual, own) && str_eq(strchr(virtual, ' '), strchr(own, ' ')))
        snprintf(endpoint->rival_mac, sizeof(endpoint->rival_mac), "%.17s", virtual);
}

static void add_local_facts(struct facts *facts)
{
    const char *haproxy_dir = text_format(HAPROXY_RUN_DIRS "%s", facts->haproxy.id);
    cleanup_haproxy_diagnostics struct haproxy_diagnostics diagnostics =
        haproxy_diagnostics_read(haproxy_dir);
    cleanup_free char *conf = nullptr;

    COPY_TEXT(facts->haproxy_check, diagnostics.failed_check);
    facts->corosync_runs = is_corosync_running();
    facts->has_corosync_conf = file_read(COROSYNC_CONF, COROSYNC_CONF_MAX, &conf) == 0;
    if (facts->has_corosync_conf && !facts->node_count)
        add_nodes_from_corosync_conf(facts, conf);
    if (!*facts->here)
        add_local_name(facts);
    for_each_endpoint (endpoint, facts) {
        update_vrrp_holder(facts, endpoint);
        find_rival(facts, endpoint);
    }
}

/* ---- Corosync ---- */

/* This runs only in a child process, because Corosync's library has no timeout. */
static bool read_votes_in_child(struct nodes *nodes, struct votes *votes)
{
    const struct itimerval timeout = {.it_value.tv_usec = VOTES_MS * 1000L};

    return !setitimer(ITIMER_REAL, &timeout, nullptr) && !nodes_read(nodes) &&
           !votes_read(nodes, votes);
}

static int write_proxy_names(const void *unused, FILE *out)
{
    struct nodes nodes;
    struct votes votes;

    if (!read_votes_in_child(&nodes, &votes))
        return EXIT_FAILURE;
    for (size_t i = 0; i < nodes.count; i++) {
        if (votes_is_proxy(&votes, i) && !nodes.node[i].is_unnamed)
            fprintf(out, "%s\n", nodes.node[i].name);
    }
    return EXIT_SUCCESS;
}

/* Without a report, only Corosync knows which nodes have no vote. */
static void add_proxies_from_corosync(struct facts *facts)
{
    cleanup_strlist struct strlist names = {};
    cleanup_free char *text = nullptr;

    if (run_function_output(write_proxy_names, nullptr, REPORT_TEXT_MAX, &text) || !text)
        return;
    strlist_split(text, &names);
    for (size_t i = 0; i < names.count; i++)
        add_proxy(facts, names.item[i]);
}

/* ---- All resources ---- */

static bool has_unfit_node(const struct report *report)
{
    for_each_node (node, report) {
        if (node->path.unfit & PATHS_HOLDER)
            return true;
    }
    for (size_t i = 0; i < report->proxy_count; i++) {
        if (report->proxies[i].path.unfit & PATHS_HOLDER)
            return true;
    }
    return false;
}

/* Returns true if another Redis resource may be the reason why the shared HAProxy is degraded. */
static bool may_degrade_haproxy(const struct cluster_status *cluster, const struct facts *facts,
                                const char *other)
{
    const struct report_node *primary;
    struct report report;

    if (report_query(other, REPORT_NOW, deadline_in(GATHER_WATCH_MS), &report) < 0)
        return !pacemaker_has_primary(cluster, other);
    if (!str_eq(report.haproxy, facts->haproxy.id))
        return false;
    if (has_unfit_node(&report))
        return true;
    primary = report_find(&report, report.primary);
    if (report.state != REPORT_HAS_PRIMARY || !primary || primary->is_hung)
        return true;
    return facts->now_s < facts_last_promotion(&report)->when_s + HAPROXY_LAG_S;
}

static void consider_other_resources(const struct cluster_status *cluster, struct facts *facts)
{
    cleanup_strlist struct strlist ids = pacemaker_resources(cluster);
    bool is_degraded = false;

    for_each_node (node, facts)
        is_degraded = is_degraded || str_eq(node->haproxy.status, "degraded");
    for (size_t i = 0; is_degraded && i < ids.count; i++) {
        if (!str_eq(ids.item[i], facts->resource) &&
            may_degrade_haproxy(cluster, facts, ids.item[i]))
            facts_excuse_haproxy(facts);
    }
}

static void add_resource(struct gathered *gathered, const char *resource)
{
    struct facts *facts;

    for (size_t i = 0; i < gathered->count; i++) {
        if (str_eq(gathered->facts[i]->resource, resource))
            return;
    }
    if (gathered->count == GATHER_MAX)
        return;
    facts = xcalloc(1, sizeof(*facts));
    COPY_TEXT(facts->resource, resource);
    COPY_TEXT(facts->clone, resource); /* Pacemaker corrects this, if it responds. */
    facts->now_s = (uint64_t)time(nullptr);
    facts->watch = FACTS_ABSENT;
    gathered->facts[gathered->count++] = facts;
}

static void add_resources(struct gathered *gathered, const struct strlist *resources)
{
    for (size_t i = 0; i < resources->count; i++)
        add_resource(gathered, resources->item[i]);
}

static int compare_nodes(const void *a, const void *b)
{
    return strverscmp(((const struct facts_node *)a)->name, ((const struct facts_node *)b)->name);
}

static int compare_resources(const void *a, const void *b)
{
    return strcmp((*(struct facts *const *)a)->resource, (*(struct facts *const *)b)->resource);
}

static void query_servers(const struct query *query, struct gathered *gathered)
{
    struct deadline deadline = deadline_in(SERVERS_MS + query->watch_ms);

    for (size_t i = 0; i < gathered->count; i++) {
        struct facts *facts = gathered->facts[i];
        int rc = update_report(facts, deadline_min(deadline, deadline_in(query->watch_ms)));

        facts->watch = source_status(rc);
        gather_contact_primary(facts, deadline);
    }
    for (size_t i = 0; query->tests_writes && i < gathered->count; i++) {
        if (gathered->count == 1 || renew_report(gathered->facts[i]))
            test_writes(gathered->facts[i]);
    }
    for (size_t i = 0; i < gathered->count; i++)
        refresh_endpoint_probes(gathered->facts[i]);
}

/* Without --resource, a verb selects the only resource of the local node. */
static bool has_other_resource(const struct strlist *local, const char *resource)
{
    return local->count > 1 || (local->count == 1 && !str_eq(local->item[0], resource));
}

static void run_query(const struct query *query, struct gathered *gathered)
{
    cleanup_strlist struct strlist local = cli_local_resources();
    int rc;

    *gathered = (struct gathered){};
    if (query->resource)
        add_resource(gathered, query->resource);
    else
        add_resources(gathered, &local);
    query_servers(query, gathered);

    rc = cluster_status_query(deadline_in(query->pacemaker_ms), &gathered->cluster);
    if (gathered->cluster && !query->resource) {
        cleanup_strlist struct strlist configured = pacemaker_resources(gathered->cluster);

        add_resources(gathered, &configured);
    }
    if (!gathered->count)
        add_resource(gathered, "");

    for (size_t i = 0; i < gathered->count; i++) {
        struct facts *facts = gathered->facts[i];

        facts->pacemaker = pacemaker_status(rc);
        facts_record_tool_failure(facts, rc);
        facts->is_one_of_several = has_other_resource(&local, facts->resource);
        if (gathered->cluster && facts->watch != FACTS_RESPONDED)
            add_proxies_from_corosync(facts);
        if (gathered->cluster)
            pacemaker_add_facts(gathered->cluster, facts);
        add_local_facts(facts);
        if (gathered->cluster)
            consider_other_resources(gathered->cluster, facts);
        qsort(facts->nodes, facts->node_count, sizeof(facts->nodes[0]), compare_nodes);
    }
    qsort(gathered->facts, gathered->count, sizeof(struct facts *), compare_resources);
}

void gather(const char *resource, int64_t watch_ms, int64_t pacemaker_ms, struct gathered *gathered)
{
    run_query(&(struct query){resource, watch_ms, pacemaker_ms, false}, gathered);
}

static int write_split_brain_setting(const void *unused, FILE *out)
{
    const char *setting;
    struct nodes nodes;
    struct votes votes;

    if (!read_votes_in_child(&nodes, &votes))
        return EXIT_FAILURE;
    setting = votes_split_brain_setting(&votes);
    if (setting)
        fputs(setting, out);
    return EXIT_SUCCESS;
}

/* Corosync is asked only if its settings matter, which they do unless a failover awaits fencing. */
static void add_votes(struct facts *facts)
{
    cleanup_free char *setting = nullptr;

    if (!facts->fencing_disabled && !facts->requires_quorum)
        return;
    if (run_function_output(write_split_brain_setting, nullptr, FACTS_TEXT_SIZE, &setting) ||
        !setting)
        return;
    facts->config.knows_votes = true;
    facts->config.split_brain_setting = *setting ? text_format("%s", setting) : nullptr;
}

void gather_for_rules(const char *resource, int64_t pacemaker_ms, struct gathered *gathered)
{
    run_query(&(struct query){resource, GATHER_WATCH_MS, pacemaker_ms, true}, gathered);
    if (!gathered->cluster)
        return;
    for (size_t i = 0; i < gathered->count; i++) {
        struct facts *facts = gathered->facts[i];

        if (*facts->resource)
            pacemaker_add_config(gathered->cluster, facts);
        if (facts_ring_is_stalled(facts))
            continue;
        add_votes(facts);
        pacemaker_explain_placement(gathered->cluster, deadline_in(pacemaker_ms), facts);
        if (facts->has_promotion_bans && !facts->placement.is_known)
            pacemaker_simulate_failover(gathered->cluster, deadline_in(pacemaker_ms), facts);
    }
}

void gathered_clear(struct gathered *gathered)
{
    for (size_t i = 0; i < gathered->count; i++) {
        facts_clear(gathered->facts[i]);
        free(gathered->facts[i]);
    }
    gathered->count = 0;
    cluster_status_free(&gathered->cluster);
}
