// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Inspects and resets the TCP connections of other processes, including those that have exited.
 */
#ifndef RHA_LIB_PROCESS_CONNECTIONS_H
#define RHA_LIB_PROCESS_CONNECTIONS_H

#include <netinet/in.h>
#include <stdint.h>
#include <sys/types.h>

/*
 * Resets the TCP connection that another process has open as `fd`, so that both sides notice
 * immediately. `peer` is the expected remote ADDRESS:PORT. Returns 0, -ESTALE if the descriptor
 * refers to a different connection, -EPERM, or another negative errno value.
 */
[[nodiscard]] int connection_reset(pid_t pid, int fd, const char *peer);

/* Returns a duplicate of that connection instead, which the caller closes, or the same errors. */
[[nodiscard]] int connection_copy(pid_t pid, int fd, const char *peer);

/* Resets all of a process's TCP connections to `peer`. Returns 0 or a negative errno value. */
[[nodiscard]] int connections_reset(pid_t pid, const char *peer);

/* Writes the numeric local address of a TCP connection. Returns 0 or a negative errno value. */
[[nodiscard]] int connection_local_host(int fd, char host[INET6_ADDRSTRLEN]);

/* *fd is a duplicate. It is closed afterwards, unless the function takes it and sets it to -1. */
typedef int descriptor_fn(void *data, int *fd);

/*
 * Calls `visit` for each descriptor of a process. Returns 0, the first negative errno value that
 * `visit` has returned, or one that says why the descriptors are inaccessible.
 */
[[nodiscard]] int descriptors_visit(pid_t pid, descriptor_fn *visit, void *data);

/* A TCP connection of another process. An IPv4 address is never in the form ::ffff:a.b.c.d. */
struct tcp_connection {
    int fd; /* A duplicate, which keeps the connection open even if the process exits. */
    char local_host[INET6_ADDRSTRLEN], peer_host[INET6_ADDRSTRLEN];
    int local_port;
};

/* The descriptor is closed afterwards, unless the function takes it and sets `fd` to -1. */
typedef void tcp_connection_fn(void *data, struct tcp_connection *connection);

/* Calls `visit` for each TCP connection of a process. It does nothing if they are inaccessible. */
void connections_visit(pid_t pid, tcp_connection_fn *visit, void *data);

/* Returns for how long a connection has carried no data, or a negative errno value. */
[[nodiscard]] int64_t connection_idle_ms(int fd);

/* Returns a time for which a connection has at least existed: that of its quieter direction. */
int64_t connection_minimum_age_ms(int fd);

/*
 * Resets a connection. The peer is notified even if the local address has been removed from this
 * machine. The caller still has to close `fd`.
 */
void connection_abort(int fd);

/*
 * Returns the bytes that are still queued for sending on all sockets with this local TCP port,
 * including those of exited processes, or a negative errno value. A small amount that is in flight
 * counts as delivered.
 */
[[nodiscard]] int64_t port_unsent(int port);

/* Returns the connections that the kernel is seen to have queued for this port's listeners. */
size_t port_unaccepted(int port);

/*
 * Destroys the TCP sockets of a local address that no process has open, and whose data counts as
 * delivered. Returns their number, -EPERM without CAP_NET_ADMIN, -EOPNOTSUPP before Linux 6.0 or
 * without CONFIG_INET_DIAG_DESTROY, or another negative errno value.
 */
[[nodiscard]] int closed_sockets_destroy(const char *address);

#endif
