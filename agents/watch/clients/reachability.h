// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Applies the decisions of protocol/policy/isolation.c and protocol/policy/reachability.c.
 */
#ifndef RHA_WATCH_CLIENTS_REACHABILITY_H
#define RHA_WATCH_CLIENTS_REACHABILITY_H

#include "watch/core/watch.h"

/* Applies PROTOCOL_EFFECT_PROBE_ENDPOINTS. The result is delivered as PROTOCOL_EVENT_PROBED. */
void reachability_start_probe(struct watch *watch);

/* Applies PROTOCOL_EFFECT_ISOLATE: the server counts as unresponsive for the past `silent_ms`. */
void reachability_isolate_server(struct watch *watch, uint64_t silent_ms);

/*
 * Notifies HAProxy's agent if the node is unreachable for clients, and logs that unless it
 * `was_unreachable` before. It must be called after each snapshot, since the notification expires.
 */
void reachability_publish(const struct watch *watch, bool was_unreachable);

#endif
