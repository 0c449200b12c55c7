// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Keeps the clients that do not pass HAProxy away from a local replica that has rejected writes.
 *
 * The read-only virtual IP leaves such a replica because its status is `syncing`, a value that
 * existing constraints already exclude.
 */
#ifndef RHA_REDIS_WATCH_ROUTING_DIRECT_READERS_H
#define RHA_REDIS_WATCH_ROUTING_DIRECT_READERS_H

#include "agents/redis/watch/core/watch.h"

/* The result lasts as long as the process. */
struct direct_readers *direct_readers_open(struct watch *watch);

/* Hides the server or announces it again, if that is due. Call this after each protocol event. */
void direct_readers_update(struct direct_readers *readers);

#endif
