// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Notices that the files of the running server or its watermark are gone or incomplete, which the
 * server itself does not, and has the data files written again from its memory.
 */
#ifndef RHA_REDIS_WATCH_MONITOR_FILES_H
#define RHA_REDIS_WATCH_MONITOR_FILES_H

#include "agents/redis/watch/core/watch.h"
#include "lib/redis/info.h"

struct file_monitor *file_monitor_open(struct watch *watch);

/*
 * Starts a check if one is due, and corrects *snapshot by the last result. `rdb_path` is where
 * the running server saves, or NULL if that is unknown.
 */
void file_monitor_on_info(struct file_monitor *monitor, const struct redis_info *info,
                          const char *rdb_path, struct info_snapshot *snapshot);

/* Has missing files written again if that is safe. The protocol must have that snapshot by now. */
void file_monitor_repair(struct file_monitor *monitor);

#endif
