// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Queries the local server with INFO and a few other commands, and passes the result to the
 * protocol as an INFO snapshot (PROTOCOL_EVENT_SNAPSHOT).
 */
#ifndef RHA_REDIS_WATCH_MONITOR_SNAPSHOT_H
#define RHA_REDIS_WATCH_MONITOR_SNAPSHOT_H

#include "agents/redis/watch/core/watch.h"

struct snapshots *snapshots_open(struct watch *watch);

/* Requests a snapshot. Returns false if the server is not connected or a request is outstanding. */
bool snapshots_request(struct snapshots *snapshots);

/* Requests a snapshot even if a request is outstanding, because that one is already out of date. */
void snapshots_refresh(struct snapshots *snapshots);

/* Returns true if the server was loading data or in a full sync when it last responded. */
bool snapshots_server_was_loading(const struct snapshots *snapshots);

#endif
