// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Keeps the server's table of error codes small. Up to Redis 7.2, the scripts of clients can add
 * any number of entries. Later versions and Valkey limit the table themselves.
 */
#ifndef RHA_REDIS_WATCH_MONITOR_ERROR_TABLE_H
#define RHA_REDIS_WATCH_MONITOR_ERROR_TABLE_H

#include "agents/redis/watch/core/watch.h"
#include "lib/redis/info.h"

/* `take_snapshot` is called just before and just after a reset of the statistics. */
struct error_table *error_table_open(struct watch *watch,
                                     void (*take_snapshot)(struct snapshots *snapshots));

/* Evaluates an INFO reply. This sends nothing unless thousands of errors have been added. */
void error_table_update(struct error_table *table, const struct redis_info *info);

#endif
