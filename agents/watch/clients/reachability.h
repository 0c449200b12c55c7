// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Detects a node that clients cannot reach, although the other nodes can.
 */
#ifndef RHA_WATCH_CLIENTS_REACHABILITY_H
#define RHA_WATCH_CLIENTS_REACHABILITY_H

#include "lib/redis/info.h"
#include "watch/core/watch.h"

struct reachability *reachability_open(void);

/* Evaluates an INFO reply. */
void reachability_on_info(struct watch *watch, const struct redis_info *info);

/* Returns how long the node had been unreachable when that was detected, or 0 if it is not. */
uint32_t reachability_outage_ms(const struct watch *watch);

#endif
