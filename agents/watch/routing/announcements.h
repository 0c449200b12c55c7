// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Announces the local primary to the helper daemons of all nodes (common/announcement.h), so that
 * HAProxy and Sentinel direct clients to it. When the server loses the role, it sends a
 * resignation, so that HAProxy stops trusting that address.
 *
 * This module owns the connection to the helper daemons' CPG group, and dispatches its messages.
 */
#ifndef RHA_WATCH_ROUTING_ANNOUNCEMENTS_H
#define RHA_WATCH_ROUTING_ANNOUNCEMENTS_H

#include "watch/core/watch.h"

/* Creates the announcer. Also opens the other modules that use the same group. */
struct announcer *announcer_open(struct watch *watch);

/* Sends whatever announcement or resignation is due. It must be called after each event. */
void announcer_update(struct announcer *announcer);

#endif
