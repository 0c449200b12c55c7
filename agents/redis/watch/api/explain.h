// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Describes the protocol's current state, for the log, for exit reasons and for redis-ha.
 */
#ifndef RHA_REDIS_WATCH_API_EXPLAIN_H
#define RHA_REDIS_WATCH_API_EXPLAIN_H

#include "agents/redis/watch/core/watch.h"

/* Fills in what a member's state message reports about its server and its data. */
void explain_member(const struct protocol_member *member, const struct redis_state_message *state,
                    const struct display_record *display, struct report_node *node);

/*
 * Returns the name of the available node with the most data (see report_find_most_data()), or an
 * empty string. Every node arrives at the same name.
 */
const char *explain_successor(const struct watch *watch);

/*
 * Writes why there is no primary while this node's data is awaited. Like explain_election(), it
 * puts the remedy early, because Pacemaker shows only 128 bytes of an exit reason.
 */
void explain_absent_node(const struct watch *watch, uint32_t node, char *text, size_t size);

/* Writes why the current election has no winner. */
void explain_election(const struct watch *watch, char *text, size_t size);

/* Writes a list of the bits of enum protocol_pause that are set in `reasons`, or "none". */
void explain_pause(unsigned reasons, char *text, size_t size);

#endif
