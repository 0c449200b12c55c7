// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The first phase of a switchover: waiting for the target while the primary accepts writes. Nothing
 * has been requested from the cluster yet, so the command may end at any moment of it.
 */
#ifndef RHA_CLI_VERBS_PROMOTION_CATCH_UP_H
#define RHA_CLI_VERBS_PROMOTION_CATCH_UP_H

#include "agents/cli/verbs/safeguards/maintenance_lock.h"

/*
 * Waits until the replica `to` keeps up with the report's primary, and prints its lag meanwhile.
 * Refreshes `report`, into which `to` must not point, and keeps `lock` alive unless it is NULL.
 * Returns CLI_DONE, or prints the reason for giving up and returns CLI_NOT_DONE.
 */
int catch_up_wait(struct report *report, const char *to, struct maintenance_lock *lock);

#endif
