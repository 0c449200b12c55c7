// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Notifications from Corosync about whether the local node's ring is quorate.
 */
#ifndef RHA_LIB_COROSYNC_QUORUM_H
#define RHA_LIB_COROSYNC_QUORUM_H

#include "lib/loop/loop.h"
#include <stdint.h>

/*
 * The most recent quorum state, which applies to this ring only. It can be stale: a partitioned
 * node is notified only after the token and consensus timeouts. A node whose Corosync was suspended
 * may never learn that the others formed a quorate ring without it. Being quorate is therefore a
 * necessary condition, never a sufficient one.
 */
struct quorum_view {
    bool quorate;
    uint64_t ring; /* The same number that the CPG group reports for this ring. */
    size_t count;  /* Number of nodes in the ring that count. */
    /*
     * The number of members, including this node, that came directly from this node's previous
     * ring. A member that was in another ring in between is not counted.
     */
    size_t from_previous_ring;
};

/* These run on the loop. */
struct quorum_events {
    /*
     * Reports the initial state and every change of ring or quorum. `view` is valid only during the
     * call.
     */
    void (*change)(void *data, const struct quorum_view *view);
    /*
     * Reports that the state is unknown, so the last view may be wrong. `rc` is -ENOTCONN if
     * Corosync is not running, -ETIMEDOUT if it does not respond, or -ENOTSUP if it has no quorum
     * provider and is therefore never quorate. Attempts continue until `change` is called.
     */
    void (*unknown)(void *data, int rc);
    /* Returns true if a view counts this node. If this is NULL, it counts all. */
    bool (*counts)(void *data, uint32_t node);
};

/* Tracks the quorum until the process exits. No callback runs before this function returns. */
void quorum_open(struct loop *loop, const struct quorum_events *events, void *data);

#endif
