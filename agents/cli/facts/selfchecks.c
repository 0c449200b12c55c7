// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Collects the self-check of every node, either from the local redis-watch, which keeps the last
 * results, or by a request to the CPG group of the helper daemons.
 */
#include "agents/cli/facts/facts.h"

#include "agents/cli/support/group_request.h"
#include <string.h>
#include <time.h>
#include <unistd.h>

struct collector {
    const struct facts *facts;
    int max_age_ms;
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
        report_request(facts->resource, SELFCHECK_STORED, GROUP_REPLIES_MAX,
                       deadline_in(GATHER_WATCH_MS), &text) == 0)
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

static bool on_message(void *data, const char *text, FILE *out)
{
    struct collector *collector = data;
    const struct facts *facts = collector->facts;
    cleanup_strlist struct strlist values = {};
    char name[NODE_NAME_SIZE];
    const struct facts_node *node;
    bool is_background;

    if (!selfcheck_read(text, strlen(text), facts->resource, name, &values))
        return true;
    node = facts_find(facts, name);
    is_background = strlist_lookup(&values, SELFCHECK_BACKGROUND);
    if (!node || (is_background && !collector->max_age_ms))
        return true;
    if (!is_background)
        selfcheck_add_clock_bounds(&values, collector->started);
    selfcheck_write(out, facts->resource, name, &values);
    collector->is_awaited[node - facts->nodes] = false;
    return awaits_reply(collector);
}

void gather_recent_selfchecks(struct facts *facts, int max_age_ms, int64_t wait_ms)
{
    struct collector collector = {
        .facts = facts, .max_age_ms = max_age_ms, .started = time(nullptr)};
    cleanup_free char *text = nullptr;

    for_each_node (node, facts)
        collector.is_awaited[node - facts->nodes] = facts_has_watch(facts, node);
    if (geteuid() != 0 || !awaits_reply(&collector))
        return;
    text = group_request(text_format(SELFCHECK_REQUEST, facts->resource, max_age_ms), wait_ms,
                         nullptr, on_message, &collector);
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
