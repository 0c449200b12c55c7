// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Collects the self-check of every node, either from the local redis-watch, which keeps the last
 * results, or by a request to the CPG group of the helper daemons.
 *
 * The group is joined in a child process, because a CPG connection lasts as long as its process.
 * A verb may run for hours, and Corosync would queue the group's messages for it all that time.
 */
#include "agents/cli/facts/facts.h"

#include "lib/corosync/cpg_group.h"
#include "lib/ha/routing/route.h"
#include "lib/loop/loop.h"
#include "lib/process/run.h"
#include <string.h>
#include <time.h>
#include <unistd.h>

#define RESULTS_MAX ((size_t)NODES_MAX * CPG_GROUP_MESSAGE_MAX)

struct request {
    const struct facts *facts;
    int max_age_ms;
    int64_t wait_ms;
};

struct collector {
    struct request request;
    struct loop *loop;
    struct cpg_group *group;
    FILE *out;
    time_t started;
    bool is_awaited[NODES_MAX]; /* Indexed like the nodes of the facts. */
};

/* ---- The stored results ---- */

/* Replaces the results of the nodes that `text` has a paragraph for. */
static void add_results(struct facts *facts, const char *text)
{
    for (char *result; (result = str_paragraph(&text)); free(result)) {
        cleanup_strlist struct strlist values = {};
        char name[NODE_NAME_SIZE];
        struct facts_node *node;

        if (!selfcheck_read(result, strlen(result), facts->resource, name, &values))
            continue;
        node = facts_find(facts, name);
        if (!node || !facts_has_watch(facts, node))
            continue;
        selfcheck_free(node->selfcheck);
        node->selfcheck = selfcheck_parse(&values);
    }
}

void gather_stored_selfchecks(struct facts *facts)
{
    cleanup_free char *text = nullptr;

    if (facts->watch == FACTS_RESPONDED &&
        report_request(facts->resource, SELFCHECK_STORED, RESULTS_MAX, deadline_in(GATHER_WATCH_MS),
                       &text) == 0)
        add_results(facts, text);
}

/* ---- The request to the group ---- */

static bool awaits_reply(const struct collector *collector)
{
    for (size_t i = 0; i < ARRAY_SIZE(collector->is_awaited); i++) {
        if (collector->is_awaited[i])
            return true;
    }
    return false;
}

static void on_message(void *data, struct cpg_group_member from, const void *bytes, size_t length)
{
    struct collector *collector = data;
    const struct facts *facts = collector->request.facts;
    cleanup_strlist struct strlist values = {};
    char name[NODE_NAME_SIZE];
    const struct facts_node *node;
    bool is_background;

    if (!selfcheck_read(bytes, length, facts->resource, name, &values))
        return;
    node = facts_find(facts, name);
    is_background = strlist_lookup(&values, SELFCHECK_BACKGROUND);
    if (!node || (is_background && !collector->request.max_age_ms))
        return;
    if (!is_background)
        selfcheck_add_clock_bounds(&values, collector->started);
    selfcheck_write(collector->out, facts->resource, name, &values);
    collector->is_awaited[node - facts->nodes] = false;
    if (!awaits_reply(collector))
        loop_stop(collector->loop);
}

static void on_joined(void *data, struct cpg_group_member self)
{
    const struct collector *collector = data;
    cleanup_free char *request = xasprintf(SELFCHECK_REQUEST, collector->request.facts->resource,
                                           collector->request.max_age_ms);

    /* If this fails, the other nodes are reported as not checked. */
    (void)cpg_group_send(collector->group, request, strlen(request));
}

static void on_timeout(void *loop)
{
    loop_stop(loop);
}

/* This runs in the child process, and writes the results that arrive in time. */
static int collect(const void *data, FILE *out)
{
    static const struct cpg_group_events events = {.up = on_joined, .message = on_message};
    /* The thread that connects to Corosync may outlive this function. */
    static struct collector collector;
    const struct request *request = data;

    collector = (struct collector){
        .request = *request, .loop = loop_new(), .out = out, .started = time(nullptr)};
    for_each_node (node, request->facts)
        collector.is_awaited[node - request->facts->nodes] = facts_has_watch(request->facts, node);
    if (!awaits_reply(&collector))
        return 0;
    loop_timer_start(loop_timer_new(collector.loop, on_timeout, collector.loop), request->wait_ms);
    collector.group = cpg_group_open(collector.loop, HELPER_CPG_GROUP, &events, &collector);
    loop_run(collector.loop);
    return 0;
}

void gather_recent_selfchecks(struct facts *facts, int max_age_ms, int64_t wait_ms)
{
    cleanup_free char *text = nullptr;

    if (geteuid() != 0)
        return;
    (void)run_function_output(collect, &(struct request){facts, max_age_ms, wait_ms}, RESULTS_MAX,
                              &text);
    if (text)
        add_results(facts, text);
}

void gather_local_selfcheck(const struct facts *facts, struct facts_node *node)
{
    time_t started = time(nullptr);
    cleanup_free char *result = selfcheck_run(facts->resource, facts->here, false);
    cleanup_strlist struct strlist values = {};
    char name[NODE_NAME_SIZE];

    (void)selfcheck_read(result, strlen(result), facts->resource, name, &values);
    selfcheck_add_clock_bounds(&values, started);
    selfcheck_free(node->selfcheck);
    node->selfcheck = selfcheck_parse(&values);
}

/* The request has also made every replica compare itself with the primary again. */
static void refresh_comparisons(struct facts *facts)
{
    struct report report;

    if (report_query(facts->resource, REPORT_NOW, deadline_in(GATHER_WATCH_MS), &report) < 0)
        return;
    for_each_node (node, facts) {
        const struct report_node *current = report_find(&report, node->name);

        if (current)
            node->redis.comparison = current->comparison;
    }
}

void gather_selfchecks(struct facts *facts)
{
    struct facts_node *self = facts_find(facts, facts->here);

    gather_recent_selfchecks(facts, 0, GATHER_SELFCHECKS_MS);
    /* The local node may have no redis-watch, for example because its server does not start. */
    if (self && (self->has_redis || self->is_proxy) && !self->selfcheck)
        gather_local_selfcheck(facts, self);
    refresh_comparisons(facts);
    facts->has_fresh_selfchecks = true;
}
