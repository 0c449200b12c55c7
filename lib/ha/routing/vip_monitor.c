// SPDX-License-Identifier: GPL-2.0-or-later
/* This is separate from vip_clients.c, so that an agent does not load the event loop. */
#include "lib/base/fd.h"
#include "lib/base/log.h"
#include "lib/base/memory.h"
#include "lib/ha/routing/vip_clients.h"
#include "lib/process/connections.h"
#include "lib/process/interfaces.h"
#include <string.h>

struct monitor {
    int fd;
    struct loop_watch *watch;
};

/*
 * A closed socket lingers for a minute or more, in which its client may use the same port with
 * another holder. If that one is lost, the old socket would ignore the client instead of resetting
 * it.
 *
 * Such a client would hang for minutes despite keepalive. A socket with more than an initial window
 * of data stays, because its client may still be waiting for that reply. Destroying 28,000 sockets
 * takes 0.2 s. A kernel without the fix "tcp: fix forever orphan socket caused by tcp_abort" (6.11,
 * backported to 6.1) leaks those whose FIN was never acknowledged. Nodes without HAProxy are not
 * covered.
 */
static void destroy_old_sockets(const char *address)
{
    int rc = closed_sockets_destroy(address);

    if (rc < 0)
        log_warning("could not destroy the old sockets of %s: %s; clients of the previous holder "
                    "may have to wait for their timeout",
                    address, strerror(-rc));
}

static void on_address_event(void *data, const char *address, bool is_removed)
{
    if (!is_removed)
        destroy_old_sockets(address);
    else if (!address_is_local(address))
        vip_clients_drain(address);
}

static void on_readable(void *data)
{
    const struct monitor *monitor = data;

    address_events_read(monitor->fd, on_address_event, nullptr);
}

void vip_clients_monitor(struct loop *loop)
{
    struct monitor *monitor = xcalloc(1, sizeof(*monitor));
    int rc = monitor->fd = address_events_open();

    if (rc >= 0)
        rc = loop_watch_new(loop, monitor->fd, POLLIN, on_readable, monitor, &monitor->watch);
    if (!rc)
        return;
    log_warning("cannot monitor the addresses: %s; clients will not be drained when a virtual IP "
                "moves",
                strerror(-rc));
    cleanup_closep(&monitor->fd);
    free(monitor);
}
