// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Persists the state that must survive a reboot: the epoch file, and the permanent node attribute
 * `<redis>-epoch`. The attribute names the promotion that the node's data belongs to. Operators and
 * Pacemaker rules can use it, and a starting watch reads it for all nodes.
 */
#ifndef RHA_REDIS_WATCH_PACEMAKER_EPOCHS_H
#define RHA_REDIS_WATCH_PACEMAKER_EPOCHS_H

#include "agents/redis/watch/core/watch.h"

/*
 * Reads the epoch file and starts reading the attributes. The protocol begins when both have been
 * delivered as PROTOCOL_EVENT_RECORD, so this module must be opened last.
 *
 * Returns 0 on success, including when there is no file. Returns a negative errno, which has been
 * logged, if the file is unusable; the daemon must not run in that case.
 */
[[nodiscard]] int epoch_store_open(struct watch *watch, struct epoch_store **result);

/*
 * Starts writing the protocol's record to the epoch file. The result is delivered as
 * PROTOCOL_EVENT_FILE, and no other write may be started before that.
 */
void epoch_store_write(struct epoch_store *store);

/* Schedules a write of the attribute if it is out of date. It must be called after each event. */
void epoch_store_update(struct epoch_store *store);

#endif
