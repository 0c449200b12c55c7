// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Maintains the permanent node attribute `<redis>-disconnected`. A primary that continues while
 * most servers are stopped names them there, so that startup_wait does not promote one after an
 * outage.
 */
#ifndef RHA_REDIS_WATCH_PACEMAKER_DISCONNECTED_H
#define RHA_REDIS_WATCH_PACEMAKER_DISCONNECTED_H

#include "agents/redis/watch/core/watch.h"

struct disconnected_store *disconnected_store_open(struct watch *watch);

/* Schedules a write if the attribute is outdated. This is called after each event. */
void disconnected_store_update(struct disconnected_store *store);

/* Reads the latest value of all nodes, which is zero if there is none. Returns 0 or -errno. */
[[nodiscard]] int disconnected_read(const char *resource, struct protocol_disconnected *latest);

#endif
