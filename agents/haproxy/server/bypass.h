// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Finds the user's own servers that lead to a Redis resource. The route does not control them, so
 * in synchronous mode their clients would bypass redis-gate.
 *
 * 1. haproxy-watch lists them in <haproxy>-own-backends. No gate starts for the first time while
 *    any node does, nor for 30 s afterwards, since that HAProxy may only be restarting. A state
 *    file of Redis carries this refusal across a reboot.
 * 2. Once the route has a gate, the agent loads no configuration that has them.
 * 3. An HAProxy that is found to run one anyway is terminated. One that was running before the
 *    route had a gate is left alone, and keeps the mode from being reported as on.
 */
#ifndef RHA_HAPROXY_SERVER_BYPASS_H
#define RHA_HAPROXY_SERVER_BYPASS_H

#include "agents/haproxy/server/backends.h"

/*
 * Returns the server of the route that a server of HAProxy leads to, or NULL. They match by their
 * port, and by their address or else by the name of the node. `address` is HOST:PORT.
 */
const struct route_server *bypass_identify(const struct route *route, const char *name,
                                           const char *address);

/* Returns the address in a line that defines a server, or NULL for any other line. */
const char *bypass_server_address(const struct strlist *line);

/*
 * Returns true if a server of the user's may lead to the resource. An HAProxy that `serves` the
 * resource with a generated backend is judged by the port alone, since a node has several
 * addresses. Any other may belong to another service, and gets the benefit of the doubt.
 */
bool bypass_is_possible(const struct route *route, bool serves, const char *name,
                        const char *address);

/*
 * Returns the exit reason, which the caller frees, if a configuration could bypass a gate that is
 * in use, or else NULL. `loaded` describes the running HAProxy. This may query DNS.
 */
char *bypass_check_config(const struct backends *loaded, const struct haproxy_sections *sections);

#endif
