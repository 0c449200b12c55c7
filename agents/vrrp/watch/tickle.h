// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Resets the clients of a previous holder with tickle ACKs. A client answers an ACK that has a
 * wrong sequence number with the right one. This node does not know the connection, so its kernel
 * replies with a valid RST. A connection that does exist here is not affected.
 */
#ifndef RHA_VRRP_WATCH_TICKLE_H
#define RHA_VRRP_WATCH_TICKLE_H

#include "agents/vrrp/watch/connections.h"
#include "lib/loop/loop.h"

struct tickler;

/* Creates a tickler, which lives until the process exits. */
struct tickler *tickler_open(struct loop *loop, const struct router *router);

/* Copies the set, and tickles it several times, beginning after `delay_ms`. */
void tickler_start(struct tickler *tickler, const struct connections *set, int64_t delay_ms);
void tickler_stop(struct tickler *tickler);

#endif
