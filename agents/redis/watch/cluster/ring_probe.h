// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Determines on request whether Corosync's ring is stalled or has changed recently. In both cases
 * Pacemaker may elect a new DC, which the agent's monitor has to know (see
 * agents/redis/agent/monitor.c).
 */
#ifndef RHA_REDIS_WATCH_CLUSTER_RING_PROBE_H
#define RHA_REDIS_WATCH_CLUSTER_RING_PROBE_H

#include "lib/loop/loop.h"

struct ring_probe;

typedef void (*ring_probe_fn)(void *data, bool is_changing);

/* `node` is the local node's ID. The probe lives until the process exits. */
struct ring_probe *ring_probe_open(struct loop *loop, uint32_t node, ring_probe_fn done,
                                   void *data);

/*
 * Starts a probe, which replaces one that is in progress. `done` is called within half a second,
 * possibly before this function returns. A ring counts as changing if it delivers no messages, or
 * if it has replaced another within the last `recent_ms`. Without Corosync, it does not.
 */
void ring_probe_start(struct ring_probe *probe, int64_t recent_ms);

#endif
