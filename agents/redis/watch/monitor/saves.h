// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Determines what a failed save means for the role: whether the local server rejects writes because
 * of it, and whether its disk is at fault, so that another node would do better.
 */
#ifndef RHA_REDIS_WATCH_MONITOR_SAVES_H
#define RHA_REDIS_WATCH_MONITOR_SAVES_H

#include "agents/redis/watch/core/watch.h"
#include "lib/redis/info.h"

struct saves *saves_open(struct watch *watch);

/* Sends the commands whose replies must precede that to INFO. */
void saves_query(struct saves *saves);

/*
 * Evaluates a reply to INFO. `is_scheduled` is true if the setting `save` is not empty, and
 * `data_dir` is NULL if it is unknown.
 */
void saves_on_info(struct saves *saves, const struct redis_info *info, bool is_scheduled,
                   const char *data_dir);

/* Returns true if the server rejects writes with MISCONF, or would as the primary. */
bool saves_block_writes(const struct saves *saves, const struct redis_info *info);

/* Returns true if the last save has failed, and the data directory is full or not writable. */
bool saves_lack_disk(const struct saves *saves);

#endif
