// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Remembers what the nodes of each promotion were called at that time. The protocol knows only node
 * IDs, and a new node can get the ID of a removed one.
 *
 * The names are only displayed. The module does no I/O, and a zeroed struct is ready for use.
 */
#ifndef RHA_WATCH_CORE_PAST_NAMES_H
#define RHA_WATCH_CORE_PAST_NAMES_H

#include "lib/corosync/nodes.h"
#include "lib/ha/protocol/protocol.h"
#include "lib/ha/redis_resource/report.h"

struct promotion_names {
    uint64_t epoch;
    char primary[REPORT_NAME_SIZE], from[REPORT_NAME_SIZE]; /* A name is "" if it is unknown. */
};

struct past_names {
    size_t count;
    /* After an update, these are in the order of the protocol's timelines. */
    struct promotion_names promotions[PROTOCOL_TIMELINES];
};

/* Names the nodes of new timelines. Call this after each event, before the effects are applied. */
void past_names_update(struct past_names *names, const struct protocol *protocol,
                       const struct nodes *nodes);

/*
 * Returns the lines that follow the protocol's record in the epoch file. The caller frees them.
 * Earlier releases do not read that far.
 */
char *past_names_format(const struct past_names *names);
/* Reads those lines from the text of an epoch file, and skips all others. */
void past_names_parse(const char *text, struct past_names *names);

#endif
