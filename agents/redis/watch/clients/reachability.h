// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Makes the judgment of protocol/policy/reachability.c known: to the programs that place the
 * virtual IP, to the log, and to redis-ha.
 */
#ifndef RHA_REDIS_WATCH_CLIENTS_REACHABILITY_H
#define RHA_REDIS_WATCH_CLIENTS_REACHABILITY_H

#include "agents/redis/watch/core/watch.h"

struct verdict_publisher *verdict_publisher_open(struct watch *watch);

/* Publishes the local verdict if that is due. This must be called after each event. */
void verdict_publisher_update(struct verdict_publisher *publisher);

/* Describes the most important path of `m` that is blocked or makes it unfit, if there is one. */
struct report_path reachability_describe(const struct watch *watch,
                                         const struct protocol_member *m);

#endif
