// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Finds out whether a CPG group has members, without joining it. The members notice nothing.
 */
#ifndef RHA_LIB_COROSYNC_CPG_LOOKUP_H
#define RHA_LIB_COROSYNC_CPG_LOOKUP_H

#include "lib/base/clock.h"

/*
 * Sets *node to the name of a node in the local ring that has a member of `group`. The caller frees
 * it. Returns 0, -ENOENT if there is none, -ETIMEDOUT, -ENOTCONN if Corosync is not running, or
 * another negative errno value. After a timeout, a thread remains until Corosync responds.
 */
int cpg_lookup_member(const char *group, struct deadline deadline, char **node);

#endif
