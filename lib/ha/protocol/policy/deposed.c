// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Demotes a primary as soon as it learns of a later epoch, typically when its node returns from a
 * partition or a freeze. It is paused already, but would serve stale reads and block writers until
 * Pacemaker's demote action, which can take a minute after a partition.
 *
 * It steps down even if its successor has failed meanwhile. It may then win the election, but needs
 * a promotion like any replica, which waits for the end of maintenance mode.
 */
#include "lib/ha/protocol/policy/policy.h"

/*
 * Returns true if the local server is the primary of an epoch that is not the newest. A server that
 * was promoted manually has no epoch of its own, and is left to Pacemaker and the operator.
 */
static bool is_primary_of_older_epoch(const struct protocol *p)
{
    return protocol_is_deposed(p) && protocol_server_epoch(p);
}

/* Starts the demotion of a deposed primary. One that is hung cannot execute it. */
void protocol_reconcile_deposed(struct protocol *p)
{
    if (protocol_is_in_transition(p) || !protocol_server_is_available(p))
        return;
    if (is_primary_of_older_epoch(p))
        protocol_step_down(p, 0);
}
