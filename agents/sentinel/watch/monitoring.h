// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Has the local Sentinel forget master_name, and monitor it again. Sentinel has no other way to
 * stop naming a primary, or to take another address for it in the same epoch. A client that gets no
 * answer asks the next Sentinel.
 */
#ifndef RHA_SENTINEL_WATCH_MONITORING_H
#define RHA_SENTINEL_WATCH_MONITORING_H

#include "agents/sentinel/server/sentinel.h"
#include "lib/redis/async.h"

/* Sends SENTINEL REMOVE, and records that as in applied.h. A failure is logged. */
void monitoring_end(const struct sentinel_server *server, struct redis_async *sentinel);

/*
 * Sends SENTINEL MONITOR with the agent's settings. Sentinel then has the epoch 0, and no peers.
 * The agent restarts it later if its parameter `config` may have further settings.
 */
void monitoring_begin(const struct sentinel_server *server, struct redis_async *sentinel,
                      const char *host, int port, int other_sentinels);

#endif
