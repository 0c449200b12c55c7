// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Passes redis-watch's judgment of this node's reachability to the programs that place the virtual
 * IP or answer a load balancer: HAProxy's agent, haproxy-watch and vrrp-watch. It is a file in the
 * run directory of each Redis resource, which names its HAProxy. It expires, so that a stopped
 * redis-watch leaves no verdict behind.
 */
#ifndef RHA_LIB_HA_ROUTING_VIP_VERDICT_H
#define RHA_LIB_HA_ROUTING_VIP_VERDICT_H

#include "lib/ha/protocol/core/paths.h"

#define VIP_VERDICT_REFRESH_MS 5000 /* An unchanged verdict must be written again this often. */

/* The clients of a load balancer must leave a node that has been out of reach for this long. */
#define BALANCED_NODE_DOWN_MS 1000

/* The keyword of each enum vip_verdict. */
extern const char *const vip_verdict_names[VIP_VERDICTS];

struct vip_judgment {
    enum vip_verdict verdict;
    char vip[PATH_HOST_SIZE]; /* The virtual IP that the other nodes probe here, or empty. */
    char reason[128];         /* For the operator; empty unless something is wrong. */
    bool lacks_majority;      /* The node has no quorum, or protocol_is_partitioned(). */
};

/* Replaces the file of a Redis resource whose HAProxy has that ID. A failure is logged. */
void vip_judgment_write(const char *redis_run_dir, const char *haproxy,
                        const struct vip_judgment *judgment);

/* Returns the worst judgment for an HAProxy. A malformed or expired one is VIP_UNJUDGED. */
struct vip_judgment vip_judgment_read(const char *haproxy_run_dir);

#endif
