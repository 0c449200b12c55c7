// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Resets the server's own client connections when their virtual IP moves to another node.
 *
 * An idle or subscribed client would not notice the move, because it sends nothing that the new
 * node could reject. The reset is delayed until another node responds at the address: a client that
 * reconnects while the address is unassigned retries only after a second. Meanwhile, duplicates of
 * the server's sockets keep the connections open even if the server exits.
 * lib/ha/routing/vip_clients.c deals with the clients of HAProxy.
 */
#include "agents/redis/watch/clients/addresses.h"

#include "lib/base/fd.h"
#include "lib/base/log.h"
#include "lib/process/connections.h"
#include "lib/process/interfaces.h"
#include <arpa/inet.h>

constexpr int RETAINED_MAX = 512; /* Any further connections are reset immediately. */
constexpr int TAKEOVER_TIMEOUT_MS = 1000;

struct address_monitor {
    struct watch *watch;
    loop_fn on_change;
    void *data;
    int netlink_fd;
    struct loop_watch *netlink_watch;

    char removed[INET6_ADDRSTRLEN]; /* The address that was removed last. */
    int retained[RETAINED_MAX];     /* Duplicates of the server's connections at that address. */
    size_t retained_count;
    int takeover_fd; /* A connection attempt that completes when another node has the address. */
    struct loop_watch *takeover_watch;
    struct loop_timer *takeover_timer;
};

/* Resets the retained connections, or leaves them intact if their address has returned. */
static void release_connections(struct address_monitor *monitor, bool has_returned)
{
    if (monitor->retained_count == 0)
        return;
    log_notice("%s %s; client connections to it: %zu", monitor->removed,
               has_returned ? "has returned" : "has left this node", monitor->retained_count);
    loop_timer_stop(monitor->takeover_timer);
    loop_watch_free(steal_pointer(&monitor->takeover_watch));
    close(monitor->takeover_fd);
    while (monitor->retained_count > 0) {
        int fd = monitor->retained[--monitor->retained_count];

        if (!has_returned)
            connection_abort(fd);
        close(fd);
    }
}

static void reset_redis_clients(void *monitor)
{
    release_connections(monitor, false);
}

static void retain_if_affected(void *data, struct tcp_connection *connection)
{
    struct address_monitor *monitor = data;

    if (!str_eq(connection->local_host, monitor->removed))
        return;
    if (monitor->retained_count == RETAINED_MAX) {
        connection_abort(connection->fd);
        return;
    }
    monitor->retained[monitor->retained_count++] = connection->fd;
    connection->fd = -1;
}

/* Starts connecting to the local address of a socket. Errors show up when the result is polled. */
static int connect_to_address_of(int socket_fd)
{
    struct sockaddr_storage address = {};
    socklen_t size = sizeof(address);
    int fd;

    (void)getsockname(socket_fd, (struct sockaddr *)&address, &size);
    fd = socket(address.ss_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    (void)connect(fd, (struct sockaddr *)&address, size);
    return fd;
}

static void on_address_removed(struct address_monitor *monitor, const char *address)
{
    pid_t server = monitor->watch->local.process.pid;

    /* Only one address is tracked at a time, so finish with the previous one. */
    reset_redis_clients(monitor);
    snprintf(monitor->removed, sizeof(monitor->removed), "%s", address);
    if (server)
        connections_visit(server, retain_if_affected, monitor);
    if (monitor->retained_count == 0)
        return;
    monitor->takeover_fd = connect_to_address_of(monitor->retained[0]);
    (void)loop_watch_new(monitor->watch->loop, monitor->takeover_fd, POLLOUT, reset_redis_clients,
                         monitor, &monitor->takeover_watch);
    loop_timer_start(monitor->takeover_timer, TAKEOVER_TIMEOUT_MS);
}

static void on_address_event(void *data, const char *address, bool is_removed)
{
    struct address_monitor *monitor = data;

    if (is_removed)
        on_address_removed(monitor, address);
    else if (str_eq(address, monitor->removed))
        release_connections(monitor, true);
}

static void on_netlink_readable(void *data)
{
    struct address_monitor *monitor = data;

    address_events_read(monitor->netlink_fd, on_address_event, monitor);
    monitor->on_change(monitor->data);
}

int address_monitor_open(struct watch *watch, loop_fn on_change, void *data,
                         struct address_monitor **result)
{
    struct address_monitor *monitor = xcalloc(1, sizeof(*monitor));

    *result = monitor;
    monitor->watch = watch;
    monitor->on_change = on_change;
    monitor->data = data;
    monitor->takeover_timer = loop_timer_new(watch->loop, reset_redis_clients, monitor);
    monitor->netlink_fd = address_events_open();
    if (monitor->netlink_fd < 0)
        return monitor->netlink_fd;
    return loop_watch_new(watch->loop, monitor->netlink_fd, POLLIN, on_netlink_readable, monitor,
                          &monitor->netlink_watch);
}

void address_monitor_close(struct address_monitor *monitor)
{
    if (!monitor)
        return;
    reset_redis_clients(monitor);
    loop_timer_free(monitor->takeover_timer);
    loop_watch_free(monitor->netlink_watch);
    cleanup_closep(&monitor->netlink_fd);
    free(monitor);
}
