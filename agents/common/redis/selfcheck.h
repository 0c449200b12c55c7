// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * `redis-ha check` runs on one node, but needs facts that each node can only determine for itself.
 * It sends a request to the CPG group of the helper daemons (common/route.h). Every
 * redis-watch of the resource runs redis-selfcheck and replies to the group with its output:
 *
 *     redis-ha-checked 1 RESOURCE NODE
 *     NAME=VALUE
 *
 * Unknown names are ignored, so that a later release can add more.
 */
#ifndef RHA_COMMON_REDIS_SELFCHECK_H
#define RHA_COMMON_REDIS_SELFCHECK_H

#include "lib/base/strlist.h"
#include "lib/loop/loop.h"

#define SELFCHECK_MS        4000 /* The time limit for redis-selfcheck. */
#define SELFCHECK_NODE_SIZE 64
#define SELFCHECK_COMMAND   "redis-ha-check"
#define SELFCHECK_REQUEST   SELFCHECK_COMMAND " 1 %s\n" /* The argument is the resource. */

/* Returns true if `text` is the request "COMMAND 1 RESOURCE". Any further fields are ignored. */
bool request_matches(const char *text, const char *command, const char *resource);

/* This is called on the event loop with the reply to send. `data` is the worker's user data. */
typedef void selfcheck_fn(void *data, const char *reply);

/*
 * Runs redis-selfcheck on the worker thread. If it times out, the reply has the facts that it has
 * printed so far. `resource` and `node` must remain valid until `fn` is called. Returns 0, -EBUSY
 * if the worker is in use, or the -errno of worker_start().
 */
int selfcheck_start(struct worker *worker, const char *resource, const char *node,
                    selfcheck_fn *fn);

/*
 * Parses untrusted bytes and adds the NAME=VALUE pairs to *facts. Returns false if the message is
 * not a reply for that resource.
 */
bool selfcheck_read(const void *bytes, size_t length, const char *resource,
                    char node[SELFCHECK_NODE_SIZE], struct strlist *facts);

#endif
