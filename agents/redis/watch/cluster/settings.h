// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Checks the cluster settings that an operator can change at run time: those that put writes at
 * risk (lib/ha/resource/risk.c), whether a failover waits for fencing, and the replication address
 * of this node.
 */
#ifndef RHA_REDIS_WATCH_CLUSTER_SETTINGS_H
#define RHA_REDIS_WATCH_CLUSTER_SETTINGS_H

#include "agents/redis/watch/core/watch.h"
#include "lib/ha/resource/address.h"
#include "lib/ha/resource/risk.h"

/* The result of the last check. A zeroed struct is ready for use. */
struct cluster_settings {
    char address[HOST_SIZE]; /* Empty if it could not be determined. */
    struct cluster_risk risk;
    int rc;
};

/*
 * Reads the settings. This must run on a worker's thread, because Corosync and Pacemaker may hang.
 * Returns 0 on success, or a negative errno if the check needs to be repeated.
 */
[[nodiscard]] int cluster_settings_read(struct cluster_settings *settings,
                                        const struct watch *watch, struct deadline deadline);

/* Publishes the warning, and advertises a changed address. This must run on the event loop. */
void cluster_settings_apply(const struct cluster_settings *settings, struct watch *watch);

#endif
