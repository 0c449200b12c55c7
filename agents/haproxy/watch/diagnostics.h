// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Saves what `redis-ha`, redis-watch and the agent's monitor need to know about the running
 * HAProxy. No routing decision depends on it.
 */
#ifndef RHA_HAPROXY_WATCH_DIAGNOSTICS_H
#define RHA_HAPROXY_WATCH_DIAGNOSTICS_H

#include "agents/haproxy/server/backends.h"
#include "agents/haproxy/server/server.h"
#include "agents/haproxy/server/stats.h"

/*
 * Writes the record of haproxy_diagnostics.h. After a
 * reload every server is up for a moment, so a backend is mixed only if two calls find it so.
 * *was_mixed carries that from one call to the next.
 */
void diagnostics_write(const struct haproxy_server *server, const struct haproxy_stat *stat,
                       const struct backends *backends, bool *was_mixed);

#endif
