// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Serves `redis-ha sync --save`. See lib/ha/redis_resource/messages/config_save.h.
 */
#ifndef RHA_REDIS_WATCH_MONITOR_CONFIG_SAVES_H
#define RHA_REDIS_WATCH_MONITOR_CONFIG_SAVES_H

#include "agents/redis/watch/core/watch.h"

struct config_saves *config_saves_open(struct watch *watch);

#endif
