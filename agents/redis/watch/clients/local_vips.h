// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Tracks which virtual IPs (VIPs) are on this node, and makes the local primary listen on them.
 */
#ifndef RHA_REDIS_WATCH_CLIENTS_LOCAL_VIPS_H
#define RHA_REDIS_WATCH_CLIENTS_LOCAL_VIPS_H

#include "agents/redis/watch/clients/endpoints.h"

/* Both pointers must remain valid until the program exits. */
struct local_vips {
    struct watch *watch;
    const struct endpoint_list *endpoints;
    bool is_absent; /* A virtual IP that follows the primary is not on this node. */
};

/*
 * Updates the carriers and targets in `watch->connectivity`, reports them, and then calls
 * local_vips_check_arrival(). It must be called when the kernel or the CIB reports a change.
 */
void local_vips_update(struct local_vips *vips);

/*
 * Checks whether the primary's VIPs have arrived, which ends the recorded write downtime. If the
 * server does not listen on one that is configured for Redis, that VIP is added to `bind`.
 */
void local_vips_check_arrival(struct local_vips *vips);

#endif
