// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Restarts a keepalived that has exited or hangs. Either would leave the virtual IP on this node
 * while another one takes it over. It does so in maintenance mode too, because the other node has
 * taken the address in any case.
 */
#ifndef RHA_VRRP_WATCH_SUPERVISOR_H
#define RHA_VRRP_WATCH_SUPERVISOR_H

#include "agents/vrrp/server/keepalived.h"

#define SUPERVISOR_INTERVAL_MS  100
#define SUPERVISOR_RESTARTS_MAX 3 /* The number of restarts allowed within a minute. */

struct supervisor {
    const struct keepalived *keepalived;
    struct proc_id parent, child;
    uint64_t cpu_time_ns;
    int idle_checks, stray_checks; /* These count consecutive checks. */
    struct rate_limit restarts;
};

/* Adopts the running keepalived. There is nothing to close. */
void supervisor_open(struct supervisor *supervisor, const struct keepalived *keepalived);

/*
 * Checks keepalived, and must be called every SUPERVISOR_INTERVAL_MS. Returns 0, or -errno if it
 * has been stopped and Pacemaker must recover it.
 */
[[nodiscard]] int supervisor_check(struct supervisor *supervisor, bool is_eligible, bool holds);

#endif
