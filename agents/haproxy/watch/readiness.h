// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Decides whether a load balancer should send clients to this node. That does not depend on whether
 * there is a primary, so a failover never waits for the balancer.
 *
 * A node is not ready while HAProxy is being stopped, without quorum or in a minority, while it is
 * unfit to hold a virtual IP, and before it has any route. Nor is it if all routes have been open
 * for 3 s, during which its HAProxy was degraded and another was not. The other nodes probe its
 * write port and the port of the balancer's checks. If either is blocked on all nodes, the status
 * is DOWN.
 */
#ifndef RHA_HAPROXY_WATCH_READINESS_H
#define RHA_HAPROXY_WATCH_READINESS_H

#include "agents/haproxy/watch/plan.h"

/* All zero is the initial state. */
struct readiness {
    /* The caller sets this while HAProxy is degraded and that of another node is not. */
    bool is_outdone;
    bool has_evicted; /* See readiness_plan(). */

    /* The rest is private. */
    const char *obstacle;   /* Why the node is not ready, or NULL. */
    int64_t outdone_ms;     /* Since when it has been outdone although all routes are open, or 0. */
    int64_t unreachable_ms; /* Since when it has been partitioned or unfit, or 0. */
};

/* Sets `backends->is_ready` from the routes and the files in the run directory. */
void readiness_update(struct readiness *readiness, const char *run_dir, struct backends *backends);

/*
 * Adds the change of the readiness backend. Established clients are disconnected once if the node
 * stays out of reach, because many balancers leave them on a node that has failed its checks.
 * Returns true if the plan does that. The caller then sets `has_evicted` once it has been executed.
 */
bool readiness_plan(const struct readiness *readiness, struct plan *plan,
                    const struct haproxy_stat *stat, const struct backends *backends);

#endif
