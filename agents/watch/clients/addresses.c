// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The kernel tells which address has come to this node, and which has left it (rtnetlink(7)).
 *
 * Clients who came by one that leaves would not hear of that: one that waits for a message, or is
 * idle, sends nothing that the next node could refuse. So their connections are reset. That happens
 * as soon as another node answers at the address, since a client that connects to an address which
 * is nowhere tries again after a second only. Copies of the connections keep them open meanwhile,
 * whatever becomes of the server. HAProxy's clients are reset a second later: it can still send the
 * answers that are under way.
 */
#include "watch/core/watch.h"

#include "common/process.h"
#include "lib/base/log.h"
#include "lib/base/util.h"
#include "lib/process/sockets.h"
#include <arpa/inet.h>
#include <errno.h>
#include <linux/rtnetlink.h>
#include <string.h>

#define HELD_MAX 512  /* connections; what is more is reset at once */
#define NEXT_MS  1000 /* for another node to answer there */

static struct {
    struct watch *watch;
    watch_change_fn *changed;
    int news;                       /* the kernel's */
    char address[INET6_ADDRSTRLEN]; /* that has left last */
    int held[HELD_MAX];             /* the connections that had come there */
    size_t held_count;
    int next; /* our own connection to whoever has the address now */
    struct loop_watch *answer;
    struct loop_timer *late, *answered;
} addresses;

/* `back`: the address is, and so is their way. */
static void let_go(bool back)
{
    if (addresses.held_count == 0)
        return;
    log_notice("%s %s; connections that had come there: %zu", addresses.address,
               back ? "is back" : "has left this node", addresses.held_count);
    loop_timer_stop(addresses.late);
    loop_watch_free(steal_pointer(&addresses.answer));
    close(addresses.next);
    while (addresses.held_count > 0) {
        int fd = addresses.held[--addresses.held_count];

        if (back)
            close(fd);
        else
            connection_abort(fd);
    }
}

static void end_all(void)
{
    let_go(false);
}

static void next_answered(void *data)
{
    end_all();
}

/* Begins to connect to where that connection had come. An error is seen when it is waited for. */
static int connect_to_next(int held)
{
    struct sockaddr_storage address = {0};
    socklen_t size = sizeof(address);
    int fd;

    (void)getsockname(held, (struct sockaddr *)&address, &size);
    fd = socket(address.ss_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    (void)connect(fd, (struct sockaddr *)&address, size);
    return fd;
}

/* Its workers have them, those from before a reload too. */
static void end_haproxys(void *data)
{
    const struct ocf_context haproxy = {.run_dir = addresses.watch->clients.haproxy};
    pid_t workers[WATCH_WORKERS_MAX];
    struct proc_id master;

    if (!haproxy.run_dir || server_recorded(&haproxy, &master) != PROC_ALIVE ||
        address_is_local(addresses.address))
        return;
    for (size_t i = proc_children(master.pid, workers, ARRAY_SIZE(workers)); i-- > 0;)
        (void)connections_take(workers[i], addresses.address, NULL, 0);
}

static void address_left(const char *address)
{
    pid_t server = addresses.watch->process.pid;

    end_all(); /* who had come by another one */
    if (loop_timer_is_running(addresses.answered))
        end_haproxys(NULL);
    loop_timer_start(addresses.answered, NEXT_MS);
    snprintf(addresses.address, sizeof(addresses.address), "%s", address);
    addresses.held_count = server ? connections_take(server, address, addresses.held, HELD_MAX) : 0;
    if (addresses.held_count == 0)
        return;
    addresses.next = connect_to_next(addresses.held[0]);
    (void)loop_watch_new(addresses.watch->loop, addresses.next, POLLOUT, next_answered, NULL,
                         &addresses.answer);
    loop_timer_start(addresses.late, NEXT_MS);
}

/* Where an interface has a peer's address too, its own one is IFA_LOCAL. */
static void read_address(const struct nlmsghdr *message, char address[INET6_ADDRSTRLEN])
{
    const struct ifaddrmsg *head = NLMSG_DATA(message);
    int left = (int)IFA_PAYLOAD(message);

    *address = '\0';
    for (const struct rtattr *part = IFA_RTA(head); RTA_OK(part, left); part = RTA_NEXT(part, left))
        if (part->rta_type == IFA_LOCAL || (part->rta_type == IFA_ADDRESS && !*address))
            inet_ntop(head->ifa_family, RTA_DATA(part), address, INET6_ADDRSTRLEN);
}

static void news_came(void *data)
{
    _Alignas(struct nlmsghdr) char bytes[16384];
    ssize_t length = recv(addresses.news, bytes, sizeof(bytes), 0);
    ssize_t left = length < 0 ? 0 : length; /* or news were lost */

    for (const struct nlmsghdr *message = (const struct nlmsghdr *)bytes; NLMSG_OK(message, left);
         message = NLMSG_NEXT(message, left)) {
        char address[INET6_ADDRSTRLEN];

        if (message->nlmsg_type != RTM_DELADDR && message->nlmsg_type != RTM_NEWADDR)
            continue;
        read_address(message, address);
        if (message->nlmsg_type == RTM_DELADDR)
            address_left(address);
        else if (str_eq(address, addresses.address))
            let_go(true);
    }
    addresses.changed(addresses.watch);
}

int watch_addresses_open(struct watch *watch, watch_change_fn *changed)
{
    struct sockaddr_nl self = {.nl_family = AF_NETLINK,
                               .nl_groups = RTMGRP_IPV4_IFADDR | RTMGRP_IPV6_IFADDR | RTMGRP_LINK};
    struct loop_watch *unused;

    addresses.watch = watch;
    addresses.changed = changed;
    addresses.answered = loop_timer_new(watch->loop, end_haproxys, NULL);
    addresses.late = loop_timer_new(watch->loop, next_answered, NULL);
    addresses.news = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, NETLINK_ROUTE);
    if (addresses.news < 0 || bind(addresses.news, (struct sockaddr *)&self, sizeof(self)))
        return -errno;
    atexit(end_all); /* the server may end before another node answers, and this program with it */
    return loop_watch_new(watch->loop, addresses.news, POLLIN, news_came, NULL, &unused);
}
