// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Reads the local node's transient attributes back from the CIB, and detects those that it has
 * lost.
 *
 * With Pacemaker 2.1.5, the CIB can lose attributes that attrd considers written. When a partition
 * heals, the controller of the partitioned node deletes the attributes of all other nodes. When a
 * controller exits, the others delete those of its node. This affects the attributes of all
 * programs, including fail counts.
 */
#ifndef RHA_LIB_PACEMAKER_ATTR_READBACK_H
#define RHA_LIB_PACEMAKER_ATTR_READBACK_H

#include "lib/base/strlist.h"

/* The caller sets `node` and zeroes the rest. */
struct attr_readback {
    const char *node;
    struct strlist values; /* NAME=VALUE for each attribute that the last read found. */
    char *lost;            /* An attribute that has left the CIB although attrd has it, or NULL. */
    struct strlist names;  /* The attributes that the CIB is expected to have. */
};

/*
 * Updates `values` and `lost`. This blocks, so a daemon must call it on a thread. Returns 0, or
 * -ENOTCONN if the CIB cannot be read or shows the node's controller as offline.
 */
[[nodiscard]] int attr_readback_update(struct attr_readback *readback);

#endif
