// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The kernel's list of TCP sockets, and the address of a socket. Listeners, connections and ports
 * are built on these.
 */
#ifndef RHA_LIB_PROCESS_TCP_SOCKETS_H
#define RHA_LIB_PROCESS_TCP_SOCKETS_H

#include <linux/inet_diag.h>
#include <linux/netlink.h>
#include <netinet/in.h>
#include <stdint.h>

/* The tables of IPv4 and of IPv6 sockets, in the format of proc(5). */
extern const char *const tcp_tables[2];

/* A request of sock_diag(7). */
struct diag_request {
    struct nlmsghdr header;
    struct inet_diag_req_v2 body;
};

typedef void tcp_socket_fn(void *data, const struct inet_diag_msg *entry);

/*
 * Calls `visit` for each TCP socket of a family, by sock_diag(7) and without waiting. `states` is a
 * mask of bits such as 1 << TCP_ESTABLISHED, and `port` is the local port or 0 for any. Returns 0
 * or a negative errno value.
 */
[[nodiscard]] int tcp_sockets_visit(uint8_t family, uint32_t states, int port, tcp_socket_fn *visit,
                                    void *data);

union socket_address {
    struct sockaddr any;
    struct sockaddr_in v4;
    struct sockaddr_in6 v6;
};

typedef int (*socket_name_fn)(int fd, struct sockaddr *address, socklen_t *size);

/*
 * Gets one address of a socket, using getpeername() or getsockname(). *port is 0 for a Unix socket.
 * Returns 0 or a negative errno value.
 */
[[nodiscard]] int socket_get_address(int fd, socket_name_fn name, char host[INET6_ADDRSTRLEN],
                                     int *port);

/* Returns false unless `host` is a numeric address and `port` is in range. */
bool socket_make_address(const char *host, int port, union socket_address *address);

#endif
