// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Monitors this node's IP addresses and links through rtnetlink(7). When an address is removed, it
 * resets the client connections to Redis that used that address.
 */
#ifndef RHA_REDIS_WATCH_CLIENTS_ADDRESSES_H
#define RHA_REDIS_WATCH_CLIENTS_ADDRESSES_H

#include "agents/redis/watch/core/watch.h"

/*
 * Calls `on_change(data)` whenever an address has been added or removed, or a link has changed.
 * Returns 0 on success, or a negative errno. *result is set in both cases and must be passed to
 * address_monitor_close().
 */
[[nodiscard]] int address_monitor_open(struct watch *watch, loop_fn on_change, void *data,
                                       struct address_monitor **result);

/*
 * Resets the connections that are still retained, and frees the monitor, which may be NULL. The
 * watch can exit, together with the server, before another node has taken over the address.
 */
void address_monitor_close(struct address_monitor *monitor);

#endif
