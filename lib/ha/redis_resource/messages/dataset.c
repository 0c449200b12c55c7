// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Compares the datasets of two servers when the election cannot decide: which one should the
 * operator promote, and whose data would that discard? Only data that a server has loaded count in
 * its favor. What its files once held does not, because promoting it would not bring that back.
 */
#include "lib/ha/redis_resource/messages/dataset.h"

#include "lib/ha/redis_resource/messages/report.h"

bool report_has_dataset(const struct report_node *node)
{
    if (node->presence != REPORT_PRESENT || node->is_hung)
        return false;
    return node->status != PROTOCOL_STATUS_DOWN && node->status != PROTOCOL_STATUS_LOADING &&
           node->status != PROTOCOL_STATUS_SYNCING;
}

/*
 * Returns true if `a` is preferred to `b`. A lower `replica-priority` is better, except that 0
 * means "never promote".
 */
static bool has_better_priority(const struct report_node *a, const struct report_node *b)
{
    if (a->priority == 0 || b->priority == 0)
        return a->priority > b->priority;
    return a->priority < b->priority;
}

bool report_has_more_data(const struct report_node *a, const struct report_node *b)
{
    bool a_is_empty = a->keys == 0, b_is_empty = b->keys == 0;
    bool a_is_primary = a->status == PROTOCOL_STATUS_PAUSED;
    bool b_is_primary = b->status == PROTOCOL_STATUS_PAUSED;
    bool both_have_position = a->dataset.epoch && b->dataset.epoch;

    if (a_is_empty != b_is_empty)
        return b_is_empty;
    if (both_have_position && a->dataset.epoch != b->dataset.epoch)
        return a->dataset.epoch > b->dataset.epoch;
    if (both_have_position && a->dataset.offset != b->dataset.offset)
        return a->dataset.offset > b->dataset.offset;
    if (a->keys != b->keys)
        return a->keys > b->keys;
    if (a_is_primary != b_is_primary)
        return a_is_primary;
    return has_better_priority(a, b);
}

const struct report_node *report_find_most_data(const struct report *report)
{
    const struct report_node *best = nullptr;

    for (size_t i = 0; i < report->node_count; i++) {
        const struct report_node *node = &report->nodes[i];

        if (node->presence == REPORT_PRESENT && node->status == PROTOCOL_STATUS_LOADING)
            return nullptr;
        if (!report_has_dataset(node) || node->dataset.rejects_commands)
            continue;
        if (report->reason == RANK_REASON_DIVERGED && node->awaited)
            continue;
        if (!best || report_has_more_data(node, best))
            best = node;
    }
    return best;
}

static bool has_exact_position(const struct report_node *node)
{
    return node->dataset.epoch && node->dataset.is_exact;
}

/*
 * Returns true if `node` is known to have had a write that `target` lacks. Offsets continue across
 * epochs, so a higher offset in an older epoch is a write that the newer epoch never had.
 */
static bool is_ahead(const struct report_node *node, const struct report_node *target)
{
    if (!node->epoch)
        return false;
    return node->epoch > target->dataset.epoch || node->offset > target->dataset.offset;
}

bool report_may_lose_data(const struct report_node *node, const struct report_node *target)
{
    if (!report_has_dataset(node) || is_ahead(node, target))
        return true;
    if (node->dataset.files_missing && node->awaited)
        return true;
    if (node->keys == 0)
        return false;
    if (target->comparison.has_rejected_writes)
        return true;
    /* The higher epoch of a server that blocks the election need not continue the lower one. */
    if (target->awaited && node->dataset.epoch != target->dataset.epoch)
        return true;
    /* A lower offset does not rule out a loss if the target has fewer keys. */
    return node->keys > target->keys || !has_exact_position(node) || !has_exact_position(target);
}
