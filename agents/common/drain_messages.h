// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The messages with which a primary's redis-watch has every HAProxy stop sending it new
 * connections, just before it gives up its role. They go to the helper daemons' CPG group
 * (announcement.h). Release 1.0.0 neither sends nor reads them.
 */
#ifndef RHA_COMMON_DRAIN_MESSAGES_H
#define RHA_COMMON_DRAIN_MESSAGES_H

#include <inttypes.h>

/*
 * haproxy-watch sends this after each change of the group's membership. redis-watch waits only for
 * the replies of those that have, so one that is dead or of release 1.0.0 causes no delay.
 */
#define DRAIN_HELLO "redis-ha-router 1"

/* The arguments are the resource, the primary's epoch, and a number that identifies the request. */
#define DRAIN_REQUEST      "redis-ha-drain 1 %s %" PRIu64 " %" PRIu64
#define DRAIN_REQUEST_SCAN "redis-ha-drain 1 %255s %" SCNu64 " %" SCNu64

/* The arguments are the resource and the number of the request. */
#define DRAIN_REPLY      "redis-ha-drained 1 %s %" PRIu64
#define DRAIN_REPLY_SCAN "redis-ha-drained 1 %255s %" SCNu64
/* This is appended to the reply if a backend of that HAProxy has the server, and was drained. */
#define DRAIN_REPLY_DRAINED " drained"

#endif
