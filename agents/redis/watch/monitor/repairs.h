// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Collects the repairs that are failing on this node, and adds them to the display record.
 */
#ifndef RHA_REDIS_WATCH_MONITOR_REPAIRS_H
#define RHA_REDIS_WATCH_MONITOR_REPAIRS_H

#include "agents/redis/watch/core/watch.h"

/* The result lives as long as the program. */
struct repair_monitor *repair_monitor_open(struct watch *watch);

#endif
