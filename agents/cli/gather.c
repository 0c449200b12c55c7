// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Gathers the facts for a verb from all who know something. The redis-watch of this node first: it
 * knows most, and answers at once. Pacemaker's tools last, since they may hang with it.
 */

#include "cli/facts.h"
#include "cli/support/cli.h"
#include "cli/support/dump.h"
#include "common/state_file.h"
#include "config.h"
#include "lib/redis/client.h"
#include <errno.h>
#include <signal.h>
#include <string.h>
#include <time.h>

/* A second in all, whatever hangs but Pacemaker, and the clients' way where it is dead. */
#define WATCHES_MS    700
#define PRIMARY_MS    250
#define COROSYNC_CONF "/etc/corosync/corosync.conf"
#define COROSYNC_PID  "/run/corosync.pid"
#define CONF_MAX      (1024 * 1024)

/* ---- the watch ---- */

static enum facts_source source_of(int rc)
{
    if (!rc)
        return FACTS_ANSWERS;
    if (rc == -EACCES || rc == -EPERM)
        return FACTS_REFUSED;
    return rc == -ENOENT || rc == -ECONNREFUSED || rc == -ENOTCONN ? FACTS_ABSENT : FACTS_SILENT;
}

static void add_report(struct facts *facts, struct deadline deadline, int64_t watch_ms)
{
    facts->watch =
        source_of(report_query(facts->resource, REPORT_NOW,
                               deadline_min(deadline, deadline_in(watch_ms)), &facts->report));
    memcpy(facts->here, facts->report.node, sizeof(facts->here));
    for (size_t i = 0; i < facts->report.node_count; i++) {
        struct facts_node *node = &facts->nodes[facts->node_count++];

        memcpy(node->name, facts->report.nodes[i].name, sizeof(node->name));
        node->redis = facts->report.nodes[i];
        node->has_redis = node->is_heard = true;
    }
}

/* ---- the primary itself ---- */

/* The cluster knows only after two seconds that it hangs, or that its node has no power. */
bool gather_probe_primary(const struct report *report, struct deadline deadline)
{
    const struct report_node *primary = report_find(report, report->primary);
    cleanup_redis_client struct redis_client *client = NULL;
    cleanup_free char *problem = NULL;
    int rc;

    if (!primary || !*primary->host)
        return true;
    rc = redis_client_open(&(struct redis_endpoint){.host = primary->host, .port = primary->port},
                           deadline_min(deadline, deadline_in(PRIMARY_MS)), &client, &problem);
    /* Anything else is an answer, though not to this question: of a server that wants TLS, say. */
    return rc != -ETIMEDOUT && rc != -ECONNREFUSED && rc != -EHOSTUNREACH && rc != -ENETUNREACH;
}

/* ---- the clients' way ---- */

static void try_ways(struct facts *facts)
{
    struct report tried;

    if (facts->watch != FACTS_ANSWERS || facts->report.state != REPORT_HAS_PRIMARY ||
        report_query(facts->resource, REPORT_PROBE, deadline_in(REPORT_PROBE_MS), &tried))
        return;
    facts->has_tried = true;
    facts->report.endpoint_count = tried.endpoint_count;
    memcpy(facts->report.endpoints, tried.endpoints, sizeof(tried.endpoints));
}

/* ---- this node ---- */

/* Only root may read who it is, and only root may signal it. */
static bool corosync_runs(void)
{
    cleanup_free char *text = NULL;
    int rc = file_read(COROSYNC_PID, 32, &text);
    pid_t pid = rc ? 0 : (pid_t)atoi(text);

    return rc == -EACCES || (pid > 0 && (kill(pid, 0) == 0 || errno == EPERM));
}

static void read_redis_conf(struct facts *facts)
{
    struct dump dump = {0};

    if (geteuid() != 0 || dump_open(&dump, facts->resource))
        return;
    facts->keeps_nothing = dump.server.conf && !redis_conf_is_persistent(dump.server.conf);
    redis_server_close(&dump.server);
}

static void read_failed_check(struct facts *facts)
{
    const char *said = text_own(
        state_file_read(text_format(HAPROXY_RUN_DIRS "%s", facts->haproxy), FAILED_CHECK_FILE));

    snprintf(facts->check_says, sizeof(facts->check_says), "%s", said ? said : "");
}

/* The names in corosync's own file, for a node where nothing else tells any. */
static void read_corosync_conf(struct facts *facts)
{
    cleanup_free char *text = NULL;
    char *state = NULL;

    facts->in_cluster = file_read(COROSYNC_CONF, CONF_MAX, &text) == 0;
    facts->corosync_runs = corosync_runs();
    if (facts->node_count)
        return;
    for (char *line = text ? strtok_r(text, "\n", &state) : NULL;
         line && facts->node_count < FACTS_NODES_MAX; line = strtok_r(NULL, "\n", &state)) {
        if (sscanf(line, " name: %63s", facts->nodes[facts->node_count].name) == 1)
            facts->node_count++;
    }
    if (facts->node_count == 1 && !facts->corosync_runs) { /* Debian's own file: of no cluster */
        facts->in_cluster = false;
        facts->node_count = 0;
    }
}

static void find_here(struct facts *facts)
{
    char name[REPORT_NAME_SIZE] = "";

    if (*facts->here)
        return;
    (void)gethostname(name, sizeof(name) - 1);
    if (!facts_find(facts, name)) /* names of nodes are short, as a rule */
        name[strcspn(name, ".")] = '\0';
    memcpy(facts->here, name, sizeof(name));
}

/* ---- all ---- */

static struct facts *add_resource(struct gathered *gathered, const char *resource)
{
    struct facts *facts = xcalloc(1, sizeof(*facts));

    snprintf(facts->resource, sizeof(facts->resource), "%.63s", resource);
    memcpy(facts->clone, facts->resource, sizeof(facts->clone)); /* unless Pacemaker knows better */
    facts->now_s = (uint64_t)time(NULL);
    facts->watch = FACTS_ABSENT;
    gathered->facts[gathered->count++] = facts;
    return facts;
}

static bool is_known(const struct gathered *gathered, const char *resource)
{
    for (size_t i = 0; i < gathered->count; i++) {
        if (str_eq(gathered->facts[i]->resource, resource))
            return true;
    }
    return false;
}

static void add_unknown(struct gathered *gathered, struct strlist resources)
{
    for (size_t i = 0; i < resources.count; i++)
        if (gathered->count < GATHER_MAX && !is_known(gathered, resources.item[i]))
            (void)add_resource(gathered, resources.item[i]);
    strlist_clear(&resources);
}

static int compare_nodes(const void *a, const void *b)
{
    return strverscmp(((const struct facts_node *)a)->name, ((const struct facts_node *)b)->name);
}

static int compare(const void *a, const void *b)
{
    return strcmp((*(struct facts *const *)a)->resource, (*(struct facts *const *)b)->resource);
}

void gather(const char *resource, int64_t watch_ms, int64_t pacemaker_ms, struct gathered *gathered)
{
    struct deadline deadline = deadline_in(WATCHES_MS + watch_ms);
    cleanup_strlist struct strlist local = cli_resources();
    enum facts_source pacemaker;

    *gathered = (struct gathered){0};
    if (resource)
        (void)add_resource(gathered, resource);
    else
        add_unknown(gathered, cli_resources());
    for (size_t i = 0; i < gathered->count; i++) {
        add_report(gathered->facts[i], deadline, watch_ms);
        gathered->facts[i]->reaches_primary =
            gather_probe_primary(&gathered->facts[i]->report, deadline);
    }
    for (size_t i = 0; i < gathered->count; i++)
        try_ways(gathered->facts[i]);
    pacemaker = source_of(cluster_status_query(deadline_in(pacemaker_ms), &gathered->monitor));
    if (gathered->monitor && !resource)
        add_unknown(gathered, pacemaker_resources(gathered->monitor));
    if (!gathered->count)
        (void)add_resource(gathered, "");
    for (size_t i = 0; i < gathered->count; i++) {
        struct facts *facts = gathered->facts[i];

        facts->pacemaker = pacemaker;
        facts->is_one_of_several = local.count > 1;
        if (gathered->monitor)
            pacemaker_add_facts(gathered->monitor, facts);
        if (promotion_emptied_database(facts_last_change(&facts->report)))
            read_redis_conf(facts);
        read_failed_check(facts);
        read_corosync_conf(facts);
        find_here(facts);
        qsort(facts->nodes, facts->node_count, sizeof(facts->nodes[0]), compare_nodes);
    }
    qsort(gathered->facts, gathered->count, sizeof(struct facts *), compare);
}

void gathered_clear(struct gathered *gathered)
{
    for (size_t i = 0; i < gathered->count; i++)
        free(gathered->facts[i]);
    cluster_status_free(&gathered->monitor);
}
