// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Restores the local node's transient attributes if the CIB has lost them or has outdated values.
 * Also resynchronizes a local CIB that lacks a member's history. Otherwise it writes nothing.
 */
#ifndef RHA_REDIS_WATCH_PACEMAKER_ATTRIBUTE_REPAIR_H
#define RHA_REDIS_WATCH_PACEMAKER_ATTRIBUTE_REPAIR_H

#include "agents/redis/watch/core/watch.h"

/* The result lives as long as the program. */
struct attribute_repair *attribute_repair_open(struct watch *watch, struct attr_manager *manager);

/* Checks the CIB frequently for the next 10 s, because Pacemaker may be about to delete from it. */
void attribute_repair_expect_loss(struct attribute_repair *repair);

#endif
