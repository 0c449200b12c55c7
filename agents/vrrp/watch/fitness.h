// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Determines from local sources whether this node can serve clients: HAProxy, the interface,
 * corosync's quorum and redis-watch's verdicts. None of them needs a working ring.
 */
#ifndef RHA_VRRP_WATCH_FITNESS_H
#define RHA_VRRP_WATCH_FITNESS_H

#include "agents/vrrp/server/keepalived.h"
#include "agents/vrrp/watch/eligibility.h"
#include "lib/loop/loop.h"

struct fitness_monitor;

/*
 * Starts monitoring until the process exits. `haproxy` is the parameter of that name. `on_change`
 * is called when quorum, the majority or the interface may have changed. Returns 0 or -errno.
 */
[[nodiscard]] int fitness_monitor_open(struct loop *loop, const struct keepalived *keepalived,
                                       const char *haproxy, loop_fn on_change, void *data,
                                       struct fitness_monitor **result);

/* Sets `fitness`, `verdict` and `holds`. Returns a static text for FITNESS_NONE, or else NULL. */
const char *fitness_monitor_read(const struct fitness_monitor *monitor, struct vrrp_member *self);

#endif
