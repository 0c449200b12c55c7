// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Refuses a reload after which HAProxy would no longer serve what it serves now.
 */
#ifndef RHA_HAPROXY_SERVER_RELOAD_GUARD_H
#define RHA_HAPROXY_SERVER_RELOAD_GUARD_H

#include "agents/haproxy/server/server.h"

/* Describes the configuration on disk, for `services` in instance.h. The caller frees the text. */
char *reload_guard_describe(const struct haproxy_server *server);

/*
 * Returns the exit reason, which the caller frees, if the configuration on disk must not replace
 * the running one, or else NULL. This queries HAProxy, and may query the CIB.
 */
char *reload_guard_check(const struct haproxy_server *server);

#endif
