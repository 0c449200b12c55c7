// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * What follows from the facts without any judgement.
 */
#include "cli/facts.h"

#include <string.h>
#include <sys/param.h>

struct facts_node *facts_find(struct facts *facts, const char *name)
{
    for_each_node (node, facts)
        if (str_eq(node->name, name))
            return node;
    return NULL;
}

const struct facts_node *facts_primary(const struct facts *facts)
{
    for_each_node (node, facts) {
        bool leads = node->redis.status == PROTOCOL_STATUS_PRIMARY ||
                     node->redis.status == PROTOCOL_STATUS_PAUSED;

        if (facts->watch == FACTS_ANSWERS ? str_eq(node->name, facts->report.primary)
                                          : node->has_redis && leads)
            return node;
    }
    return NULL;
}

const struct report_promotion *facts_last_change(const struct report *report)
{
    static const struct report_promotion never = {.lost = -1};

    return report->promotion_count ? &report->promotions[report->promotion_count - 1] : &never;
}

uint64_t facts_no_primary_s(const struct facts *facts)
{
    const struct report_node *here = report_find(&facts->report, facts->here);
    uint64_t since_s = facts->report.down_since_s;

    if (here && here->since_s > since_s)
        since_s = here->since_s;
    return since_s && since_s < facts->now_s ? facts->now_s - since_s : 0;
}

bool facts_is_replicating(const struct facts_node *node)
{
    return node->has_redis && node->redis.presence == REPORT_PRESENT && !node->redis.hangs &&
           node->redis.status == PROTOCOL_STATUS_REPLICA;
}

size_t facts_count_linked(const struct facts *facts)
{
    size_t count = 0;

    for_each_node (node, facts)
        count += node != facts_primary(facts) && facts_is_replicating(node);
    return count;
}

int64_t facts_lag_bytes(const struct facts *facts, const struct facts_node *node)
{
    const struct facts_node *primary = facts_primary(facts);

    if (!primary || node == primary || !primary->is_heard || !facts_link(facts, node) ||
        node->redis.epoch != primary->redis.epoch || !node->redis.offset)
        return -1;
    return node->redis.offset >= primary->redis.offset
               ? 0
               : (int64_t)(primary->redis.offset - node->redis.offset);
}

const char *facts_role(const struct facts *facts, const struct facts_node *node)
{
    if (node == facts_primary(facts))
        return "primary";
    if (node->redis.presence == REPORT_OFFLINE)
        return "offline";
    if (node->redis.presence == REPORT_SILENT || node->redis.hangs)
        return "down";
    switch (node->redis.status) {
    case PROTOCOL_STATUS_DOWN:
        return "down";
    case PROTOCOL_STATUS_SEALED:
    case PROTOCOL_STATUS_LOADING:
    case PROTOCOL_STATUS_PRIMARY: /* of an epoch that is over, or of none */
    case PROTOCOL_STATUS_PAUSED:
        return "waits";
    case PROTOCOL_STATUS_REPLICA:
    case PROTOCOL_STATUS_SYNCING:
    case PROTOCOL_STATUS_DISCONNECTED:
        break;
    }
    return "replica";
}

const char *facts_link(const struct facts *facts, const struct facts_node *node)
{
    if (!str_eq(facts_role(facts, node), "replica"))
        return NULL;
    if (node->redis.status == PROTOCOL_STATUS_SYNCING)
        return "syncing";
    return node->redis.status == PROTOCOL_STATUS_REPLICA ? "up" : "down";
}

int facts_names_width(const struct facts *facts)
{
    size_t width = strlen("NODE");

    for_each_node (node, facts)
        width = MAX(width, strlen(node->name));
    return (int)width;
}
