// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Probes the upstream of a standby for the protocol and the operator.
 */
#ifndef RHA_REDIS_WATCH_SERVER_UPSTREAM_H
#define RHA_REDIS_WATCH_SERVER_UPSTREAM_H

#include "agents/redis/watch/core/watch.h"
#include "lib/redis/info.h"

struct upstream *upstream_open(struct watch *watch);

/* Acts on changed parameters, and on the protocol's state. This must follow each event. */
void upstream_update(struct upstream *upstream);

/* Returns true if the server with this INFO is configured to replicate from the upstream. */
bool upstream_is_source_of(const struct upstream *upstream, const struct redis_info *info);

/* Keeps the local server from reconnecting by itself, once this INFO shows a link. */
void upstream_on_info(struct upstream *upstream, const struct redis_info *info);

/* Sends the arguments of an UPSTREAM_REQUEST to all nodes. Returns 0 or -errno. */
[[nodiscard]] int upstream_send_request(struct upstream *upstream, const char *arguments);

#endif
