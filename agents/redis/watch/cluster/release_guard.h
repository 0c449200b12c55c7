// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Notices release 2.0.0 on a node that joins later. A watch that has not seen a primary yet then
 * exits. Any other only warns, so that the primary stays in service.
 */
#ifndef RHA_REDIS_WATCH_CLUSTER_RELEASE_GUARD_H
#define RHA_REDIS_WATCH_CLUSTER_RELEASE_GUARD_H

#include "agents/redis/watch/core/watch.h"

struct release_guard *release_guard_open(struct watch *watch);

#endif
