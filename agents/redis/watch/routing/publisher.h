// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Sends the protocol's route to the helper daemons (lib/ha/routing/route.h), so that HAProxy and
 * Sentinel direct clients to the primary.
 *
 * This module owns the connection to the helper daemons' CPG group, and dispatches its messages.
 */
#ifndef RHA_REDIS_WATCH_ROUTING_PUBLISHER_H
#define RHA_REDIS_WATCH_ROUTING_PUBLISHER_H

#include "agents/redis/watch/core/watch.h"

/* Creates the publisher. Also opens the other modules that use the same group. */
struct route_publisher *route_publisher_open(struct watch *watch);

/* Sends the route if it has changed, or a repetition is due. This must follow each event. */
void route_publisher_update(struct route_publisher *publisher);

#endif
