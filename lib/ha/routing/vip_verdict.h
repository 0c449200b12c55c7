// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Passes redis-watch's judgment of this node's reachability to the programs that place the virtual
 * IP: HAProxy's agent and haproxy-watch for IPaddr2, and vrrp-watch for VRRP. It is a file in
 * HAProxy's run directory. It expires, so that a stopped redis-watch leaves no verdict behind.
 */
#ifndef RHA_LIB_HA_ROUTING_VIP_VERDICT_H
#define RHA_LIB_HA_ROUTING_VIP_VERDICT_H

#include "lib/ha/protocol/core/paths.h"

#define VIP_VERDICT_REFRESH_MS 5000 /* An unchanged verdict must be written again this often. */

/* The keyword of each enum vip_verdict. */
extern const char *const vip_verdict_names[VIP_VERDICTS];

struct vip_judgment {
    enum vip_verdict verdict;
    char vip[PATH_HOST_SIZE]; /* The virtual IP that the other nodes probe here, or empty. */
    char reason[128];         /* For the operator; empty unless something is wrong. */
};

/* Replaces the file. A failure is logged. */
void vip_judgment_write(const char *haproxy_run_dir, const struct vip_judgment *judgment);

/* Reads the file. The verdict is VIP_UNJUDGED if it is missing, malformed or expired. */
struct vip_judgment vip_judgment_read(const char *haproxy_run_dir);

#endif
