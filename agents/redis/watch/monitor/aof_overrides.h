// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Keeps the running server's settings as aof_settings.h needs them, and has the AOF rewritten if
 * one of them may have left a gap in it.
 */
#ifndef RHA_REDIS_WATCH_MONITOR_AOF_OVERRIDES_H
#define RHA_REDIS_WATCH_MONITOR_AOF_OVERRIDES_H

#include "agents/redis/watch/core/watch.h"
#include "lib/redis/info.h"

/* The result lives until the process exits. */
struct aof_overrides *aof_overrides_open(struct watch *watch);

/* Forgets which settings the server lacks, since a new connection may lead to another program. */
void aof_overrides_reset(struct aof_overrides *overrides);

/* Queries the settings. INFO must follow in the same write. */
void aof_overrides_query(struct aof_overrides *overrides);

/* Acts on the replies. Amends *snapshot while the cluster must not rely on the server's AOF. */
void aof_overrides_update(struct aof_overrides *overrides, const struct redis_info *info,
                          struct info_snapshot *snapshot);

#endif
