// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Each node records the names when it learns of a promotion. They are not sent to other nodes.
 */
#include "agents/redis/watch/core/past_names.h"

#include <string.h>

static void copy_current_name(const struct nodes *nodes, uint32_t id,
                              char name[NODE_SHORT_NAME_SIZE])
{
    for (size_t i = 0; i < nodes->count; i++) {
        if (nodes->node[i].id == id)
            snprintf(name, NODE_SHORT_NAME_SIZE, "%.63s", nodes->node[i].name);
    }
}

static const struct promotion_names *find_names(const struct past_names *names, uint64_t epoch)
{
    for (size_t i = 0; i < names->count; i++) {
        if (names->promotions[i].epoch == epoch)
            return &names->promotions[i];
    }
    return nullptr;
}

/* Returns true if the node that now has the previous primary's ID was a primary before that. */
static bool is_previous_primary_confirmed(const struct protocol *p, const struct history *history,
                                          const struct redis_timeline *timeline)
{
    const struct protocol_member *m = protocol_find_member(p, timeline->from);
    uint64_t epoch = m ? history_of(history, p, m)->display.primary_epoch : 0;

    return epoch && epoch < timeline->epoch;
}

void past_names_update(struct past_names *names, const struct protocol *p,
                       const struct history *history, const struct nodes *nodes)
{
    const struct past_names known = *names;
    /* A new node inherits the last promotion, whose previous primary may have been replaced. */
    bool is_new_node = !p->file.on_disk.timeline_count;

    if (!p->file.loaded)
        return;
    names->count = p->record.timeline_count;
    for (size_t i = 0; i < names->count; i++) {
        const struct redis_timeline *timeline = &p->record.timelines[i];
        const struct promotion_names *recorded = find_names(&known, timeline->epoch);
        struct promotion_names *entry = &names->promotions[i];

        *entry = recorded ? *recorded : (struct promotion_names){.epoch = timeline->epoch};
        if (!recorded)
            copy_current_name(nodes, timeline->primary, entry->primary);
        if (*entry->from)
            continue;
        if (i && timeline[-1].primary == timeline->from)
            memcpy(entry->from, entry[-1].primary, sizeof(entry->from));
        else if ((!recorded && !is_new_node) || is_previous_primary_confirmed(p, history, timeline))
            copy_current_name(nodes, timeline->from, entry->from);
    }
}

const char *past_name_in_full(const char *recorded, uint32_t id, const struct nodes *nodes)
{
    for (size_t i = 0; i < nodes->count; i++) {
        const struct node *node = &nodes->node[i];

        if (node->id == id && strncmp(node->name, recorded, NODE_SHORT_NAME_SIZE - 1) == 0)
            return node->name;
    }
    return recorded;
}
