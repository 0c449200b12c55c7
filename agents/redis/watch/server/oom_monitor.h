// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Notices that the kernel has killed the local server, or a fork of it, for lack of memory, and
 * that the server waits for memory. The results go into the display record.
 *
 * Only a primary is excused while it waits for memory. A replica is treated like any hung one. If
 * the daemon is stalled too, it sees nothing, and the other nodes treat its node as silent.
 */
#ifndef RHA_REDIS_WATCH_SERVER_OOM_MONITOR_H
#define RHA_REDIS_WATCH_SERVER_OOM_MONITOR_H

#include "agents/redis/watch/core/watch.h"
#include "lib/redis/info.h"

/* Loads what an earlier redis-watch has recorded. */
struct oom_monitor *oom_monitor_open(struct watch *watch);

/* These report a new process in `watch->local.process`, its replies to INFO, and its exit. */
void oom_monitor_on_attach(struct oom_monitor *monitor);
void oom_monitor_on_info(struct oom_monitor *monitor, const struct redis_info *info);
void oom_monitor_on_exit(struct oom_monitor *monitor);
/* Reports that it has not replied for this long. Returns true if it is waiting for memory. */
bool oom_monitor_on_silence(struct oom_monitor *monitor, int64_t silent_ms);

#endif
