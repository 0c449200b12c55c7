// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Starts and stops the redis-watch daemons of a proxy node (lib/ha/routing/proxy_watch.h). Both
 * functions block, and only log a failure.
 */
#ifndef RHA_HAPROXY_SERVER_PROXY_H
#define RHA_HAPROXY_SERVER_PROXY_H

#include "lib/ocf/ocf.h"

/*
 * On a proxy node, makes sure that each Redis resource with a generated backend has a daemon that
 * responds. On any node, stops the daemons of this HAProxy resource that are not needed any more.
 */
void proxy_watches_update(const struct ocf_context *haproxy);

/* Stops all daemons of this HAProxy resource. */
void proxy_watches_stop(const struct ocf_context *haproxy);

#endif
