// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Receives the routes on the event loop, has the writer apply the latest ones on its thread, and
 * reports the result to the cluster.
 */
#ifndef RHA_HAPROXY_WATCH_RECEIVER_H
#define RHA_HAPROXY_WATCH_RECEIVER_H

#include "agents/haproxy/server/params.h"
#include "lib/loop/loop.h"
#include "lib/ocf/ocf.h"
#include "lib/pacemaker/attr_manager.h"

#define RECEIVER_INTERVAL_MS 2000 /* HAProxy is compared with the routes at least this often. */

struct receiver;

/* Runs until the program exits. The arguments must live as long. */
struct receiver *receiver_open(struct loop *loop, const struct ocf_context *context,
                               const struct haproxy_params *params,
                               struct attr_manager *attributes);

/* Returns true if a route has a server that HAProxy gets only from a reload. */
bool receiver_needs_reload(const struct receiver *receiver);

/* Says whether the local HAProxy is degraded while that of another node is not. */
void receiver_set_outdone(struct receiver *receiver, bool is_outdone);

#endif
