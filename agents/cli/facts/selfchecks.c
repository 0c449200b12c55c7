// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Collects the self-check of every node. The request goes to the CPG group of the helper daemons,
 * where each redis-watch replies with the output of redis-selfcheck. The local node is also checked
 * directly, because it may have no redis-watch.
 */
#include "cli/facts/facts.h"

#include "common/route.h"
#include "lib/corosync/cpg_group.h"
#include "lib/loop/loop.h"
#include <inttypes.h>
#include <string.h>
#include <time.h>

#define REPLIES_MS (SELFCHECK_MS + 1000)

struct collector {
    struct loop *loop;
    struct cpg_group *group;
    struct facts *facts;
    time_t started;
};

static bool can_reply(const struct facts *facts, const struct facts_node *node)
{
    if (!node->has_redis)
        return false;
    if (str_eq(node->name, facts->here))
        return true;
    /* Without a local redis-watch, only Pacemaker knows where the others run. */
    if (facts->watch != FACTS_RESPONDED)
        return node->online && node->runs;
    return node->online && node->redis.presence == REPORT_PRESENT;
}

static bool have_all_replied(const struct facts *facts)
{
    for_each_node (node, facts) {
        if (can_reply(facts, node) && !node->selfcheck.count)
            return false;
    }
    return true;
}

/*
 * Adds the node's clock skew to its self-check results. The node read its clock at some time
 * between our request and now.
 */
static void add_clock_skew(const struct collector *collector, struct facts_node *node)
{
    int64_t remote_s = facts_selfcheck_number(node, "clock");
    int64_t now_s = time(NULL), skew_s = 0;

    if (remote_s < 0)
        return;
    if (remote_s < collector->started)
        skew_s = collector->started - remote_s;
    else if (remote_s > now_s)
        skew_s = remote_s - now_s;
    strlist_assign(&node->selfcheck, xasprintf("clock-off=%" PRId64, skew_s));
}

static void handle_reply(const struct collector *collector, const void *bytes, size_t length)
{
    cleanup_strlist struct strlist values = {0};
    char name[SELFCHECK_NODE_SIZE];
    struct facts_node *node;

    if (!selfcheck_read(bytes, length, collector->facts->resource, name, &values))
        return;
    node = facts_find(collector->facts, name);
    /* The local node replies twice if it has a redis-watch. */
    if (!node || !node->has_redis || node->selfcheck.count)
        return;
    node->selfcheck = values;
    values = (struct strlist){0};
    add_clock_skew(collector, node);
    if (have_all_replied(collector->facts))
        loop_stop(collector->loop);
}

static void on_joined(void *data, struct cpg_group_member self)
{
    const struct collector *collector = data;
    cleanup_free char *request = xasprintf(SELFCHECK_REQUEST, collector->facts->resource);

    /* If this fails, the other nodes are reported as not checked. */
    (void)cpg_group_send(collector->group, request, strlen(request));
}

static void on_message(void *data, struct cpg_group_member from, const void *bytes, size_t length)
{
    handle_reply(data, bytes, length);
}

static void on_local_result(void *data, const char *reply)
{
    handle_reply(data, reply, strlen(reply));
}

static void on_timeout(void *loop)
{
    loop_stop(loop);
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
    static const struct cpg_group_events events = {.up = on_joined, .message = on_message};
    /* The worker thread may outlive this function. */
    static struct collector collector;

    collector = (struct collector){.facts = facts, .loop = loop_new(), .started = time(NULL)};
    loop_timer_start(loop_timer_new(collector.loop, on_timeout, collector.loop), REPLIES_MS);
    collector.group = cpg_group_open(collector.loop, HELPER_CPG_GROUP, &events, &collector);
    (void)selfcheck_start(worker_new(collector.loop, &collector), facts->resource, facts->here,
                          on_local_result);
    loop_run(collector.loop);
    refresh_comparisons(facts);
}
