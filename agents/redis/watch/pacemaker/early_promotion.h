// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Supports early promotion (protocol/policy/early_promotion.c). It queries Pacemaker's scheduler,
 * and persists an early promotion in the run directory in case the daemon is restarted.
 */
#ifndef RHA_REDIS_WATCH_PACEMAKER_EARLY_PROMOTION_H
#define RHA_REDIS_WATCH_PACEMAKER_EARLY_PROMOTION_H

#include "agents/redis/watch/core/watch.h"

/* Creates the module. Also opens `watch->scheduler`. */
struct early_promotion *early_promotion_open(struct watch *watch);

/*
 * Queries whether Pacemaker will promote the local server. The result is delivered as
 * PROTOCOL_EVENT_SCHEDULER, with the same query number.
 */
void early_promotion_query(struct early_promotion *early, uint64_t query_number);

/* Updates the state files and prepares the next query. It must be called after each event. */
void early_promotion_update(struct early_promotion *early);

/* Returns true if Pacemaker has come to consider the local early primary promoted. */
bool early_promotion_is_confirmed(const struct early_promotion *early);

#endif
