// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Probes whether a TCP port accepts connections, and reserves a port for our own user.
 */
#ifndef RHA_LIB_PROCESS_PORTS_H
#define RHA_LIB_PROCESS_PORTS_H

#include <stdint.h>

/*
 * Returns how many packets the listeners on a TCP port of a local address have dropped so far, or
 * -ENOENT if nothing listens there. That covers a full accept queue and a handshake that was reset,
 * but not what a firewall drops.
 */
[[nodiscard]] int64_t port_drops(const char *address, int port);

/* Returns how often any accept queue has overflowed so far, or a negative errno value. */
[[nodiscard]] int64_t listen_overflows(void);

/*
 * Starts a TCP handshake with a numeric address. Returns a descriptor that becomes writable when
 * there is an answer, or a negative errno value. If the probe is finished within 0.2 s of that, the
 * handshake is never completed, and the listening program sees no connection.
 */
[[nodiscard]] int port_probe_start(const char *address, int port);

/*
 * Closes `fd`. Returns 0 if the port accepted, -ECONNREFUSED if it is closed, -EINPROGRESS without
 * an answer, or another negative errno value, such as -EACCES if a firewall has rejected it.
 */
[[nodiscard]] int port_probe_finish(int fd);

/* Returns true if a local address accepts connections on `port`. This does not block. */
bool port_is_open(const char *address, int port);

/*
 * Reserves a TCP port on all addresses without listening. As long as the returned descriptor is
 * open, only our own user can listen there, and only with port_bind_shared(). Returns a negative
 * errno value on failure.
 */
[[nodiscard]] int port_reserve(int port);
/*
 * Binds a non-blocking socket to a numeric address, which need not be local at the moment. Returns
 * a descriptor that the caller closes, or a negative errno value.
 */
[[nodiscard]] int port_bind_shared(const char *address, int port);

#endif
