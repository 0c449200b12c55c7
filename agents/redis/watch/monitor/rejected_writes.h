// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Tracks whether the local server's dataset lacks writes because the server has rejected commands
 * from its primary. Such a replica acknowledges the writes and advances its offset like any other.
 */
#ifndef RHA_REDIS_WATCH_MONITOR_REJECTED_WRITES_H
#define RHA_REDIS_WATCH_MONITOR_REJECTED_WRITES_H

#include "agents/redis/watch/core/watch.h"
#include "lib/redis/info.h"

/* Loads what an earlier redis-watch has recorded. */
struct rejected_writes *rejected_writes_open(struct watch *watch);

/*
 * Evaluates an INFO reply, and adjusts its snapshot so that an incomplete dataset loses every
 * election against a complete one. The reply that makes a replica's position final also shows its
 * last rejection, so no crash of the primary can come too early for this.
 */
void rejected_writes_update(struct rejected_writes *tracker, const struct redis_info *info,
                            struct info_snapshot *snapshot);

#endif
