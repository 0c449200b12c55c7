// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Probes and reserves TCP ports.
 */
#include "lib/process/ports.h"

#include "lib/base/file.h"
#include "lib/base/socket.h"
#include "lib/base/str.h"
#include "lib/process/tcp_sockets.h"
#include <errno.h>
#include <linux/inet_diag.h>
#include <linux/netlink.h>
#include <linux/rtnetlink.h>
#include <linux/sock_diag.h>
#include <netinet/tcp.h>
#include <string.h>

constexpr int NETSTAT_MAX = 32768; /* Bytes in /proc/net/netstat. */

static void set_option(int fd, int level, int name, bool value)
{
    (void)setsockopt(fd, level, name, &(int){value}, sizeof(int));
}

/* ---- Probing a port ---- */

bool port_is_open(const char *address, int port)
{
    cleanup_close int fd = fd_tcp_connect(address, port, false);
    socklen_t size = sizeof(int);
    int error = 1;

    /* A loopback connection is refused before connect() returns, but only SO_ERROR reports it. */
    return fd >= 0 && getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &size) == 0 && !error;
}

struct port_search {
    union socket_address address;
    int64_t drops;
};

/* Returns the drop counter from the attributes that follow a listener's entry in its message. */
static uint32_t read_drops(const struct inet_diag_msg *entry)
{
    const struct nlmsghdr *message = (const struct nlmsghdr *)entry - 1;
    int left = (int)NLMSG_PAYLOAD(message, sizeof(*entry));

    for (const struct rtattr *attr = (const struct rtattr *)(entry + 1); RTA_OK(attr, left);
         attr = RTA_NEXT(attr, left)) {
        if (attr->rta_type == INET_DIAG_SKMEMINFO &&
            RTA_PAYLOAD(attr) > SK_MEMINFO_DROPS * sizeof(uint32_t))
            return ((const uint32_t *)RTA_DATA(attr))[SK_MEMINFO_DROPS];
    }
    return 0;
}

static void record_listener(void *data, const struct inet_diag_msg *entry)
{
    struct port_search *search = data;
    const union socket_address *wanted = &search->address;
    const uint32_t *bound = entry->id.idiag_src;
    bool is_specific = wanted->any.sa_family == AF_INET
                           ? bound[0] == wanted->v4.sin_addr.s_addr
                           : memcmp(bound, &wanted->v6.sin6_addr, sizeof(in6addr_any)) == 0;

    if (is_specific || memcmp(bound, &in6addr_any, sizeof(in6addr_any)) == 0)
        search->drops = (search->drops < 0 ? 0 : search->drops) + read_drops(entry);
}

int64_t port_drops(const char *address, int port)
{
    struct port_search search = {.drops = -ENOENT};

    if (!socket_make_address(address, port, &search.address))
        return -ENOENT;
    if (search.address.any.sa_family == AF_INET)
        (void)tcp_sockets_visit(AF_INET, 1U << TCP_LISTEN, port, record_listener, &search);
    /* An IPv6 wildcard may accept IPv4 connections too. */
    (void)tcp_sockets_visit(AF_INET6, 1U << TCP_LISTEN, port, record_listener, &search);
    return search.drops;
}

/* The file begins with a line of TCP's counter names, followed by a line of their values. */
int64_t listen_overflows(void)
{
    cleanup_free char *text = nullptr;
    int rc = file_read("/proc/net/netstat", NETSTAT_MAX, &text);
    char *values = text, *names = strsep(&values, "\n");
    int64_t count = -1;

    while (names && values) {
        const char *name = strsep(&names, " "), *value = strsep(&values, " ");

        if (str_eq(name, "ListenOverflows"))
            count = parse_leading(value, INT64_MAX);
    }
    if (rc)
        return rc;
    return count < 0 ? -ENOENT : count;
}

int port_probe_start(const char *address, int port)
{
    const struct linger reset_on_close = {.l_onoff = 1};
    union socket_address peer;
    int fd;

    if (!socket_make_address(address, port, &peer))
        return -EAFNOSUPPORT;
    fd = socket(peer.any.sa_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (fd < 0)
        return -errno;
    set_option(fd, IPPROTO_TCP, TCP_QUICKACK, false); /* This delays the handshake's last ACK. */
    if (peer.any.sa_family == AF_INET)
        set_option(fd, SOL_IP, IP_RECVERR, true);
    else
        set_option(fd, SOL_IPV6, IPV6_RECVERR, true);
    (void)setsockopt(fd, SOL_SOCKET, SO_LINGER, &reset_on_close, sizeof(reset_on_close));
    if (connect(fd, &peer.any, sizeof(peer)) < 0 && errno != EINPROGRESS)
        return close_with_errno(fd);
    return fd;
}

int port_probe_finish(int fd)
{
    union socket_address peer;
    int error = 0;

    (void)getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &(socklen_t){sizeof(error)});
    if (!error && getpeername(fd, &peer.any, &(socklen_t){sizeof(peer)}) < 0)
        error = EINPROGRESS;
    /* A closed port answers with RST, so an ICMP error is from a firewall. Linux 5.8 queues it. */
    if (error == ECONNREFUSED && recv(fd, nullptr, 0, MSG_ERRQUEUE) >= 0)
        error = EACCES;
    close(fd);
    return -error;
}

/* ---- Sharing a port ---- */

/* The kernel lets sockets with SO_REUSEPORT share a port only if they belong to the same user. */
static int bind_shared(const char *host, int port, bool is_dual_stack)
{
    union socket_address address;
    int fd;

    if (!socket_make_address(host, port, &address))
        return -EINVAL;
    fd = socket(address.any.sa_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (fd < 0)
        return -errno;
    set_option(fd, SOL_SOCKET, SO_REUSEADDR, true);
    set_option(fd, SOL_SOCKET, SO_REUSEPORT, true);
    set_option(fd, SOL_IP, IP_FREEBIND, true);
    if (address.any.sa_family == AF_INET6)
        set_option(fd, SOL_IPV6, IPV6_V6ONLY, !is_dual_stack);
    return bind(fd, &address.any, sizeof(address)) ? close_with_errno(fd) : fd;
}

int port_bind_shared(const char *address, int port)
{
    return bind_shared(address, port, false);
}

int port_reserve(int port)
{
    int fd = bind_shared("::", port, true);

    if (fd == -EAFNOSUPPORT)
        fd = bind_shared("0.0.0.0", port, false);
    /* SO_REUSEADDR was needed to bind beside old connections, but would now admit any user. */
    if (fd >= 0)
        set_option(fd, SOL_SOCKET, SO_REUSEADDR, false);
    return fd;
}
