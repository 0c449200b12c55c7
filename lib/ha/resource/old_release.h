// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Keeps this release out of a cluster in which release 2.0.0 runs. Their daemons cannot read each
 * other's messages. See "Compatibility between releases" in docs/dev/compatibility.md.
 */
#ifndef RHA_LIB_HA_RESOURCE_OLD_RELEASE_H
#define RHA_LIB_HA_RESOURCE_OLD_RELEASE_H

#include "lib/ocf/ocf.h"

/*
 * Returns the name of a node on which a helper daemon of 2.0.0 runs, which the caller frees.
 * Returns NULL if there is none, or if Corosync does not answer that before the deadline.
 */
char *old_release_find(struct deadline deadline);

/* Does the same within a second, but returns a message for the operator. */
char *old_release_conflict(void);

/* Returns OCF_SUCCESS if a start may proceed. Otherwise it sets the exit reason. */
enum ocf_exit old_release_check(const struct ocf_context *context);

#endif
