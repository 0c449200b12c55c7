// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Tests renewed certificates before HAProxy loads them.
 */
#ifndef RHA_HAPROXY_SERVER_CERTIFICATES_H
#define RHA_HAPROXY_SERVER_CERTIFICATES_H

#include "agents/haproxy/server/server.h"
#include "lib/redis/tls_check.h"

/* Returns true if HAProxy replies, and none of its certificates has changed since it was loaded. */
bool haproxy_certificates_are_current(const struct haproxy_server *server);

/*
 * Tests the running HAProxy's certificates if one has changed on disk since it was loaded. This
 * uses half of the action's remaining time at most. `is_requested` means that an operator asked for
 * the reload: then files are tested at once, including those that the configuration on disk adds,
 * and only a failed handshake refuses them. With TLS_REFUSED, *problem is set; the caller frees it.
 */
enum tls_renewal_state haproxy_certificates_check(const struct haproxy_server *server,
                                                  bool is_requested, char **problem);

#endif
