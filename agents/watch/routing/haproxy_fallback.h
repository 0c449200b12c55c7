// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Unblocks a new primary in the local HAProxy if haproxy-watch fails to do so.
 */
#ifndef RHA_WATCH_ROUTING_HAPROXY_FALLBACK_H
#define RHA_WATCH_ROUTING_HAPROXY_FALLBACK_H

#include "watch/core/watch.h"

/* Creates the fallback. `resource` is not copied and must live until the program exits. */
struct haproxy_fallback *haproxy_fallback_open(struct loop *loop, const char *resource);

/* Handles a message from the helper daemons' CPG group. Unrelated messages are ignored. */
void haproxy_fallback_on_message(struct haproxy_fallback *fallback, const char *text);

#endif
