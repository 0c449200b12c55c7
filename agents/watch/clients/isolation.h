// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Detects a primary that no other machine can reach, although corosync still works.
 */
#ifndef RHA_WATCH_CLIENTS_ISOLATION_H
#define RHA_WATCH_CLIENTS_ISOLATION_H

#include "lib/redis/info.h"
#include "watch/core/watch.h"

struct isolation *isolation_open(void);

/* Evaluates an INFO reply. `has_replicas` is true if a replica has acknowledged recently. */
void isolation_on_info(struct watch *watch, const struct redis_info *info, bool has_replicas);

/* Returns true while the local server is treated as unresponsive because it is isolated. */
bool isolation_is_active(const struct watch *watch);

#endif
