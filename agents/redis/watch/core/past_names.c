// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Each node records the names when it learns of a promotion. They are not sent to other nodes,
 * because a state message must fit into one heartbeat.
 */
#include "agents/redis/watch/core/past_names.h"

#include "lib/base/util.h"
#include <inttypes.h>
#include <string.h>

#define UNKNOWN "-" /* No node can have this name. */

static void copy_current_name(const struct nodes *nodes, uint32_t id, char name[REPORT_NAME_SIZE])
{
    for (size_t i = 0; i < nodes->count; i++) {
        if (nodes->node[i].id == id)
            snprintf(name, REPORT_NAME_SIZE, "%.63s", nodes->node[i].name);
    }
}

static const struct promotion_names *find_names(const struct past_names *names, uint64_t epoch)
{
    for (size_t i = 0; i < names->count; i++) {
        if (names->promotions[i].epoch == epoch)
            return &names->promotions[i];
    }
    return NULL;
}

/* Returns true if the node that now has the previous primary's ID was a primary before that. */
static bool is_previous_primary_confirmed(const struct protocol *p,
                                          const struct redis_timeline *timeline)
{
    const struct protocol_member *m = protocol_find_member(p, timeline->from);

    return m && m->last.primary_epoch && m->last.primary_epoch < timeline->epoch;
}

void past_names_update(struct past_names *names, const struct protocol *p,
                       const struct nodes *nodes)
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
        else if ((!recorded && !is_new_node) || is_previous_primary_confirmed(p, timeline))
            copy_current_name(nodes, timeline->from, entry->from);
    }
}

char *past_names_format(const struct past_names *names)
{
    char *text = NULL;
    size_t size;
    FILE *out = open_memstream(&text, &size);

    if (!out)
        abort();
    for (size_t i = 0; i < names->count; i++) {
        const struct promotion_names *entry = &names->promotions[i];

        fprintf(out, "names epoch=%" PRIu64 " primary=%s from=%s\n", entry->epoch,
                *entry->primary ? entry->primary : UNKNOWN, *entry->from ? entry->from : UNKNOWN);
    }
    if (fclose(out))
        abort();
    return text;
}

void past_names_parse(const char *text, struct past_names *names)
{
    names->count = 0;
    while (names->count < PROTOCOL_TIMELINES && (text = strstr(text, "\nnames "))) {
        struct promotion_names *entry = &names->promotions[names->count];

        if (sscanf(++text, "names epoch=%" SCNu64 " primary=%63s from=%63s", &entry->epoch,
                   entry->primary, entry->from) != 3)
            continue;
        if (str_eq(entry->primary, UNKNOWN))
            *entry->primary = '\0';
        if (str_eq(entry->from, UNKNOWN))
            *entry->from = '\0';
        names->count++;
    }
}
