// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The interfaces of vrrp-watch that other programs use.
 */
#ifndef RHA_LIB_HA_ROUTING_VRRP_H
#define RHA_LIB_HA_ROUTING_VRRP_H

#define VRRP_RUN_DIRS RHA_RUN_DIR "/vrrp/"

/* This file exists in the run directory while the resource is started. */
#define VRRP_ROUTER_FILE "router"

/* keepalived takes a holder for lost after this time without an advertisement. */
#define VRRP_HOLDER_DOWN_MS 400

/* These are the values of the node attribute <vrrp>-status. */
#define VRRP_HOLDER     "holder"
#define VRRP_DUPLICATE  "duplicate"
#define VRRP_BACKUP     "backup"
#define VRRP_BLOCKED    "blocked"
#define VRRP_INELIGIBLE "ineligible"

/*
 * The reply to this request is "done NODE" for the node that holds the address according to the
 * local interface and the advertisements, or "done" if there is no sign of one.
 */
#define VRRP_HOLDER_REQUEST "holder"

/*
 * A datagram on this Unix socket in the run directory is the veto of redis-watch. It
 * expires, so that a redis-watch which dies or freezes leaves the decision to corosync's quorum.
 */
#define VRRP_MINORITY_SOCKET    "minority.sock"
#define VRRP_MINORITY_REPEAT_MS 50
#define VRRP_MINORITY_EXPIRY_MS 300

#endif
