// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * On a proxy node, haproxy-watch runs a redis-watch without a server for each Redis resource that
 * its HAProxy has a generated backend for. Such a daemon has the usual run directory. Its parameter
 * file has one line, which names that HAProxy resource.
 *
 * It is the same program as on a server, because a separate one would need its own copy of the
 * heartbeats, the route and the judgment of paths, which the simulation could not check against the
 * first. It has no epoch file and no node attributes. It adopts the epochs that the members report,
 * and forgets an end that only a lost member has reported, which would leave its node without a
 * route. In a stalled ring it grants nothing, derives the route from the members' heartbeats, and
 * vetoes the virtual IP if most of them are silent. The primary's lease does not depend on it.
 */
#ifndef RHA_LIB_HA_ROUTING_PROXY_WATCH_H
#define RHA_LIB_HA_ROUTING_PROXY_WATCH_H

#include "lib/base/memory.h"
#include "lib/ha/resource/helper.h"

#define PROXY_WATCH_OWNER "haproxy" /* The name of that parameter. */

/* Returns that HAProxy resource, which the caller frees, or NULL for the daemon of a server. */
static inline char *proxy_watch_owner(const struct ocf_context *redis)
{
    cleanup_free char *path = helper_path(redis, "params");

    return helper_params_value(path, PROXY_WATCH_OWNER);
}

#endif
