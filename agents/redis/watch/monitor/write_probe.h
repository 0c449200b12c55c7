// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Measures the write outages that the protocol does not see: a CLIENT PAUSE by somebody else, and a
 * slow command or script on the primary. They are added to the total write downtime. No decision
 * depends on the probe.
 */
#ifndef RHA_REDIS_WATCH_MONITOR_WRITE_PROBE_H
#define RHA_REDIS_WATCH_MONITOR_WRITE_PROBE_H

#include "agents/redis/watch/core/watch.h"

struct write_probe *write_probe_open(struct watch *watch);

/* Sends a probe if one is due and the local server is the primary. Call this with every poll. */
void write_probe_update(struct write_probe *probe);

#endif
