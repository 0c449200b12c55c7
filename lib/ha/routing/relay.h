// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Carries routes (route.h) from redis-watch to the other helper daemons of its own node, even
 * while Corosync delivers nothing. Each receiver has a Unix datagram socket in its run
 * directory, which only root can access.
 */
#ifndef RHA_LIB_HA_ROUTING_RELAY_H
#define RHA_LIB_HA_ROUTING_RELAY_H

#include "lib/loop/loop.h"
#include <sys/un.h>

#define RELAY_SOCKET_NAME "relay.sock"

/* Receives one message on the loop. The bytes are valid only during the call. */
typedef void (*relay_fn)(void *data, const void *bytes, size_t length);

/*
 * Receives relayed messages until the process exits. A failure is only logged, because the same
 * messages arrive later through Corosync.
 */
void relay_listen(struct loop *loop, const char *run_dir, relay_fn fn, void *data);

/* This message tells haproxy-watch that a file on which its readiness depends has changed. */
#define RELAY_READINESS_NEWS "readiness"
/* This one tells it that HAProxy has a new worker. */
#define RELAY_WORKER_NEWS "worker"

/* Sends a message to every receiver on this node. It never blocks, and skips a dead or hung one. */
void relay_send(const void *bytes, size_t length);

/*
 * These carry other messages of 1 to ROUTE_MESSAGE_MAX bytes in the same way. `pattern` is a
 * glob(3) pattern for the receivers' paths. Listening returns 0 or -errno, and logs nothing.
 */
[[nodiscard]] int relay_listen_at(struct loop *loop, const char *path, relay_fn fn, void *data);
void relay_send_to(const char *pattern, const void *bytes, size_t length);

#endif
