// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The generated `global` section that HAProxy loads before the user's files.
 */
#ifndef RHA_HAPROXY_SERVER_PREAMBLE_H
#define RHA_HAPROXY_SERVER_PREAMBLE_H

#include "agents/haproxy/server/backends.h"
#include "agents/haproxy/server/server.h"

/*
 * Returns the section for the user's `sections`, and the backends that they declare. The caller
 * frees it.
 */
char *preamble_format(const struct haproxy_server *server, const struct haproxy_sections *sections,
                      const struct backends *generated);

#endif
