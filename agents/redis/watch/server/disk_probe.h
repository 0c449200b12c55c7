// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Tests whether the local disks complete a synced write.
 */
#ifndef RHA_REDIS_WATCH_SERVER_DISK_PROBE_H
#define RHA_REDIS_WATCH_SERVER_DISK_PROBE_H

#include "agents/redis/watch/core/watch.h"

struct disk_probe *disk_probe_open(struct watch *watch);

/* Executes PROTOCOL_EFFECT_PROBE_DISK. The previous probe must have ended. */
void disk_probe_start(struct disk_probe *probe);

#endif
