// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Tries once a second to open a TCP connection on each path of the other nodes, and passes the
 * results to the protocol together with the rest of `watch->connectivity`. Unlike an endpoint
 * probe, a path probe is answered by the kernel, so it shows the state of the network alone. A
 * server at maxclients thus counts as reachable, and logs nothing, even with TLS.
 */
#ifndef RHA_REDIS_WATCH_CLIENTS_PATH_PROBER_H
#define RHA_REDIS_WATCH_CLIENTS_PATH_PROBER_H

#include "agents/redis/watch/core/watch.h"

/* Starts probing until the process exits. */
struct path_prober *path_prober_open(struct watch *watch);

/* Writes the address of an inbound path of `m`, and returns its port, or 0 if it has none. */
int path_address(const struct watch *watch, const struct protocol_member *m, enum redis_path path,
                 char host[HOST_SIZE]);

#endif
