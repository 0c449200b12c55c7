// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Decides when a silent node has stalled Corosync's ring for long enough to be reported. During a
 * stall, CPG delivers nothing, the CIB cannot be changed, and Pacemaker's status is out of date.
 */
#ifndef RHA_REDIS_WATCH_CORE_STALL_H
#define RHA_REDIS_WATCH_CORE_STALL_H

#include "lib/ha/protocol/protocol.h"

/* Returns the node to which the link of `m` has been broken for that long, or NULL. */
const struct protocol_member *stall_across_link(const struct protocol *p,
                                                const struct protocol_member *m);

/* Returns true if this node's silence has caused a stall, whether or not it has been replaced. */
bool stall_is_caused_by(const struct protocol *p, const struct protocol_member *m);

/*
 * Returns true if this node was the silent primary, and hears its successor in an interim ring.
 * Corosync can take a token timeout to resume after the node's return.
 */
bool stall_excludes_local_node(const struct protocol *p);

/* Returns true in either case. A stall by a node that sends no heartbeats goes unnoticed. */
bool stall_is_in_progress(const struct protocol *p);

#endif
