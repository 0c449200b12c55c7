// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * A tick is a message that a node sends to itself through Corosync. Its delivery proves that the
 * ring is working and includes this node, which renews a primary's lease to accept writes.
 */
#ifndef RHA_REDIS_WATCH_CLUSTER_TICKS_H
#define RHA_REDIS_WATCH_CLUSTER_TICKS_H

#include "agents/redis/watch/core/watch.h"

struct ticks *ticks_open(struct watch *watch);

/* Sends a tick, unless another watch on this node does. It returns as PROTOCOL_EVENT_MESSAGE. */
void ticks_send(struct ticks *ticks);

/* Sends a tick even if another watch on this node supplies the usual ones. */
void ticks_send_own(struct ticks *ticks);

#endif
