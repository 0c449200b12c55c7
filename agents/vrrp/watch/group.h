// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The CPG group of a resource's vrrp-watch daemons. It distributes in advance what a takeover
 * needs: the peers' addresses and the holder's client connections. A takeover never waits for it.
 *
 * HAProxy's `peers` could replicate the connections too, but would need another open port and
 * changes to the operator's haproxy.cfg.
 */
#ifndef RHA_VRRP_WATCH_GROUP_H
#define RHA_VRRP_WATCH_GROUP_H

#include "agents/vrrp/server/keepalived.h"
#include "agents/vrrp/watch/connections.h"
#include "agents/vrrp/watch/eligibility.h"
#include "lib/base/fields.h"
#include "lib/loop/loop.h"

struct vrrp_group;

/*
 * Joins the group until the process exits. It maintains the peers in *view and in keepalived, and
 * calls `on_change` when a message has been delivered.
 */
struct vrrp_group *vrrp_group_open(struct loop *loop, const struct keepalived *keepalived,
                                   struct vrrp_view *view, loop_fn on_change, void *data);

/* Sends this node's state and connections if that is due. This must be called periodically. */
void vrrp_group_publish(struct vrrp_group *group);

/* Returns the client connections that a holder has reported last. */
const struct connections *vrrp_group_connections(const struct vrrp_group *group);

/* The fields of struct vrrp_member that a state message carries. */
extern const struct field vrrp_state_fields[];

#endif
