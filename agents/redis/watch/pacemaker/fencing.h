// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Detects that the local node is about to be fenced. A node that returns to the ring is fenced all
 * the same if the request has already been made. With requires=quorum the cluster does not wait for
 * that, so the local server must not be chosen as the next primary meanwhile.
 */
#ifndef RHA_REDIS_WATCH_PACEMAKER_FENCING_H
#define RHA_REDIS_WATCH_PACEMAKER_FENCING_H

#include "agents/redis/watch/core/watch.h"

/* Creates the module, which maintains `watch->awaits_fencing`. */
struct fencing_monitor *fencing_monitor_open(struct watch *watch);

/* Starts polling the fencer if the ring has changed. It must be called after each event. */
void fencing_monitor_update(struct fencing_monitor *monitor);

#endif
