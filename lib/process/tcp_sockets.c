// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Lists TCP sockets with sock_diag(7), and converts socket addresses.
 */
#include "lib/process/tcp_sockets.h"

#include "lib/base/fd.h"
#include <arpa/inet.h>
#include <errno.h>
#include <linux/sock_diag.h>
#include <netinet/tcp.h>
#include <string.h>

constexpr int DUMP_SIZE = 32768; /* Bytes in the largest part of a netlink dump. */

const char *const tcp_tables[2] = {"/proc/net/tcp", "/proc/net/tcp6"};

int tcp_sockets_visit(uint8_t family, uint32_t states, int port, tcp_socket_fn *visit, void *data)
{
    const struct diag_request request = {
        .header = {.nlmsg_len = sizeof(request),
                   .nlmsg_type = SOCK_DIAG_BY_FAMILY,
                   .nlmsg_flags = NLM_F_REQUEST | NLM_F_DUMP},
        .body = {.sdiag_family = family,
                 .sdiag_protocol = IPPROTO_TCP,
                 .idiag_ext = states == 1U << TCP_LISTEN ? 1U << (INET_DIAG_SKMEMINFO - 1) : 0,
                 .idiag_states = states,
                 .id = {.idiag_sport = htons((uint16_t)port)}},
    };
    struct nlmsghdr replies[DUMP_SIZE / sizeof(struct nlmsghdr)];
    cleanup_close int fd = socket(AF_NETLINK, SOCK_DGRAM | SOCK_CLOEXEC, NETLINK_SOCK_DIAG);
    ssize_t left;

    if (fd < 0 || send(fd, &request, sizeof(request), 0) < 0)
        return -errno;
    /* The kernel produces each part of the reply during the preceding call. */
    while ((left = recv(fd, replies, sizeof(replies), MSG_DONTWAIT)) > 0) {
        for (struct nlmsghdr *reply = replies; NLMSG_OK(reply, (size_t)left);
             reply = NLMSG_NEXT(reply, left)) {
            /* Both of these messages begin with 0 or a negative errno value. */
            if (reply->nlmsg_type == NLMSG_DONE || reply->nlmsg_type == NLMSG_ERROR)
                return *(const int *)NLMSG_DATA(reply);
            if (reply->nlmsg_type != SOCK_DIAG_BY_FAMILY)
                return -EIO;
            visit(data, NLMSG_DATA(reply));
        }
    }
    return -EIO;
}

int socket_get_address(int fd, socket_name_fn name, char host[INET6_ADDRSTRLEN], int *port)
{
    union socket_address address = {};
    socklen_t size = sizeof(address);

    if (name(fd, &address.any, &size))
        return -errno;
    if (address.any.sa_family == AF_INET)
        inet_ntop(AF_INET, &address.v4.sin_addr, host, INET6_ADDRSTRLEN);
    else if (address.any.sa_family == AF_INET6)
        inet_ntop(AF_INET6, &address.v6.sin6_addr, host, INET6_ADDRSTRLEN);
    /* sin6_port has the same offset. */
    *port = address.any.sa_family == AF_UNIX ? 0 : ntohs(address.v4.sin_port);
    return 0;
}

bool socket_make_address(const char *host, int port, union socket_address *address)
{
    int family = strchr(host, ':') ? AF_INET6 : AF_INET;
    void *bytes =
        family == AF_INET6 ? (void *)&address->v6.sin6_addr : (void *)&address->v4.sin_addr;

    *address = (union socket_address){
        .v6 = {.sin6_family = (sa_family_t)family, .sin6_port = htons((uint16_t)port)}};
    return port <= UINT16_MAX && inet_pton(family, host, bytes) == 1;
}
