// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Notifies every local vrrp-watch while this node is in a minority or at the wrong end of a broken
 * link, so that it gives up its virtual IP long before corosync reports the loss of quorum.
 * Every local sentinel-feed gets the same notification.
 */
#ifndef RHA_REDIS_WATCH_CLIENTS_MINORITY_H
#define RHA_REDIS_WATCH_CLIENTS_MINORITY_H

#include <stdint.h>

/*
 * Sends the notification if one is due, without blocking. This must be called after every event.
 * *sent_ms is the time of the last notification, and starts as 0.
 */
void minority_notify(bool is_vetoed, int64_t *sent_ms);

#endif
