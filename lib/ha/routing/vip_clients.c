// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Once the address has left, a connection can still send but no longer receives. A blocked worker
 * would get a job that it can neither fetch nor acknowledge. So the receiving side of HAProxy's
 * socket is shut down, which looks as if the client had finished. HAProxy passes that on, the
 * server replies to what it has executed and closes, and HAProxy closes the client after the last
 * reply.
 */
#include "lib/ha/routing/vip_clients.h"

#include "config.h"
#include "lib/base/log.h"
#include "lib/base/str.h"
#include "lib/ha/resource/process.h"
#include "lib/ha/resource/state_file.h"
#include "lib/process/connections.h"
#include "lib/process/interfaces.h"
#include "lib/process/listeners.h"
#include <glob.h>

/* A worker that is starting a job pauses for less between two commands. */
constexpr int LULL_MS = 20;
constexpr int LULL_WAIT_MS = 500; /* Clients are served as usual meanwhile. */

struct search {
    const char *address;
    struct listeners listeners;
    int64_t idle_ms; /* The shortest time for which a client has been idle. */
    size_t drained;
};

/* Visits the connections of every HAProxy worker, including those from before a reload. */
static void visit_haproxy(tcp_connection_fn *visit, struct search *search)
{
    glob_t directories = {};

    (void)glob(HAPROXY_RUN_DIRS "*", GLOB_ONLYDIR, nullptr, &directories);
    for (size_t i = 0; i < directories.gl_pathc; i++) {
        const struct ocf_context haproxy = {.run_dir = directories.gl_pathv[i]};
        pid_t workers[HAPROXY_WORKERS_MAX];
        struct proc_id master;

        if (server_recorded(&haproxy, &master) != PROC_ALIVE)
            continue;
        for (size_t n = proc_children(master.pid, workers, ARRAY_SIZE(workers)); n-- > 0;)
            connections_visit(workers[n], visit, search);
    }
    globfree(&directories);
}

/* ---- Waiting for a lull ---- */

static void measure_idle_time(void *data, struct tcp_connection *connection)
{
    struct search *search = data;
    int64_t idle_ms;

    if (!str_eq(connection->local_host, search->address))
        return;
    idle_ms = connection_idle_ms(connection->fd);
    if (idle_ms >= 0 && idle_ms < search->idle_ms)
        search->idle_ms = idle_ms;
}

void vip_clients_await_lull(const char *address, struct deadline deadline)
{
    struct search search = {.address = address};

    deadline = deadline_min(deadline, deadline_in(LULL_WAIT_MS));
    do {
        search.idle_ms = LULL_MS;
        visit_haproxy(measure_idle_time, &search);
    } while (search.idle_ms < LULL_MS && deadline_sleep(deadline, LULL_MS - search.idle_ms));
}

/* ---- Draining ---- */

/* Returns true if the socket has HAProxy's option `transparent`, and can send from any address. */
static bool is_transparent(int fd)
{
    int value = 0;

    (void)getsockopt(fd, SOL_IP, IP_TRANSPARENT, &value, &(socklen_t){sizeof(value)});
    return value;
}

/* HAProxy's own connections to the servers survive if the node's address returns, so they stay. */
static bool is_accepted(struct search *search, const struct tcp_connection *connection)
{
    /* This takes 10 ms or more, in which commands are lost, so the usual case does without it. */
    if (!search->listeners.count)
        (void)listeners_read(&search->listeners);
    for (size_t i = 0; i < search->listeners.count; i++) {
        if (search->listeners.listener[i].port == connection->local_port)
            return true;
    }
    return false;
}

static void drain_if_client(void *data, struct tcp_connection *connection)
{
    struct search *search = data;

    if (!str_eq(connection->local_host, search->address))
        return;
    if (is_transparent(connection->fd))
        (void)shutdown(connection->fd, SHUT_RD);
    else if (is_accepted(search, connection))
        connection_abort(connection->fd); /* Neither a reply nor a FIN could be sent. */
    else
        return;
    search->drained++;
}

void vip_clients_drain(const char *address)
{
    struct search search = {.address = address};

    visit_haproxy(drain_if_client, &search);
    listeners_clear(&search.listeners);
    if (search.drained)
        log_notice("draining the client connections to %s: %zu", address, search.drained);
}

static void reset_if_client(void *data, struct tcp_connection *connection)
{
    const struct search *search = data;

    if (str_eq(connection->local_host, search->address) && is_transparent(connection->fd))
        connection_abort(connection->fd);
}

void vip_clients_reset(const char *address)
{
    if (!address_is_local(address))
        visit_haproxy(reset_if_client, &(struct search){.address = address});
}
