// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Connections are reset through a duplicate of HAProxy's own descriptor (process/connections.h).
 */
#include "agents/haproxy/server/sessions.h"

#include "agents/haproxy/server/ports.h"
#include "agents/haproxy/server/stats.h"
#include "lib/base/fd.h"
#include "lib/base/str.h"
#include "lib/process/connections.h"
#include <errno.h>
#include <string.h>
#include <sys/param.h>

constexpr int NOTICE_MS = 100; /* HAProxy has this long to end the sessions that were reset. */
constexpr int POLL_MS = 2;
constexpr int TICKS_MS = 100;      /* TCP's clock ticks only every few milliseconds, and may lag. */
constexpr int COUNT_MAX = 1000000; /* No worker has more sessions to report. */
constexpr int STATE_CLOSED = 10;   /* SC_ST_CLO in HAProxy's include/haproxy/stconn-t.h. */

/* ---- The newest worker ---- */

/* Returns the index of the server to which the session is assigned, or `servers->count`. */
static size_t find_assignment(const char *session, const struct strlist *servers)
{
    for (size_t i = 0; i < servers->count; i++) {
        int backend = (int)strcspn(servers->item[i], "/");
        cleanup_free char *assigned = xasprintf(" be=%.*s srv=%s ", backend, servers->item[i],
                                                servers->item[i] + backend + 1);

        if (strstr(session, assigned))
            return i;
    }
    return servers->count;
}

/* Returns the first descriptor in the text, or -1. Since 3.5, a thread group precedes it: "1/11".
 */
static int read_descriptor(const char *text)
{
    const char *field = strstr(text, "h,fd=");
    int fd;

    if (field && (sscanf(field, "h,fd=%*u/%d", &fd) == 1 || sscanf(field, "h,fd=%d", &fd) == 1))
        return fd;
    return -1;
}

/*
 * Returns true if the server side of a session is closed and the client is still reading.
 *
 * HAProxy 2.8 to 3.1 also leave sessions stuck in that state with nothing to write, if they were
 * waiting for a connection when `on-marked-down shutdown-sessions` fired. Those have no write
 * timeout ("wex=]") and must be disconnected.
 */
static bool is_finishing(const char *client_side, const char *server_side)
{
    const char *write_timeout = strstr(client_side, "wex=");
    int state;

    if (sscanf(server_side, "[%d,", &state) != 1 || state != STATE_CLOSED)
        return false;
    if (!write_timeout || write_timeout >= server_side)
        return true;
    return !str_starts(write_timeout, "wex=]");
}

/*
 * Parses a line of `show sess` and returns true if its client must be disconnected. The line looks
 * like "0x55d0: proto=tcpv4 src=192.0.2.9:4711 fe=writes be=writes srv=n1 ... scf=[8,200h,fd=11]
 * scb=[3,1h,fd=-1] ...". scf is the client side and scb the server side; before HAProxy 2.6 they
 * were called s0 and s1.
 */
static bool read_client(const char *session, const struct strlist *servers,
                        struct session_client *client)
{
    const char *source = strstr(session, " src="), *client_side = strstr(session, "h,fd=");
    const char *server_side = strrchr(session, '[');

    if (!source || !client_side || !server_side)
        return false;
    if (sscanf(source, " src=%63s", client->address) != 1)
        return false;
    client->fd = read_descriptor(client_side);
    client->server_fd = read_descriptor(server_side);
    client->server = find_assignment(session, servers);
    return client->fd >= 0 && client->server < servers->count &&
           !is_finishing(client_side, server_side);
}

bool sessions_next_client(char **sessions, const struct strlist *servers,
                          struct session_client *client)
{
    const char *session;

    while ((session = strsep(sessions, "\n")))
        if (read_client(session, servers, client))
            return true;
    return false;
}

/* Returns the HOST:PORT of a BACKEND/SERVER, or "" if it is unknown. The caller frees it. */
static char *find_peer(const struct haproxy_stat *stat, const char *server)
{
    for_each_row (row, stat) {
        int port = 0;
        cleanup_free char *name = haproxy_row_name(row);
        cleanup_free char *host = haproxy_split_address(row->field[HAPROXY_ADDRESS], &port);

        if (host && str_eq(name, server))
            return xasprintf("%s:%d", host, port);
    }
    return xstrdup("");
}

/*
 * Resets both sides of a session, and returns true if it has reset either. If a client has given up
 * on a lost server, HAProxy only waits for the reply, and heeds neither a reset of the client nor
 * `shutdown sessions`.
 *
 * The session may have ended, and a new writer may have its descriptor, with the same peer. So that
 * side is spared unless it is known to be older than the listing. That is true of every connection
 * to a lost server, which has sent nothing for longer.
 */
static bool reset_session(pid_t worker, const struct session_client *client, const char *peer,
                          int64_t requested_ms)
{
    cleanup_close int server_side = connection_copy(worker, client->server_fd, peer);
    int64_t age_ms = server_side < 0 ? 0 : connection_minimum_age_ms(server_side);
    bool has_client = connection_reset(worker, client->fd, client->address) == 0;

    if (clock_ms() - age_ms + TICKS_MS > requested_ms)
        return has_client;
    connection_abort(server_side);
    return true;
}

int sessions_reset_clients(const struct haproxy_server *server, const struct strlist *servers,
                           char *reply, int64_t requested_ms)
{
    cleanup_haproxy_stat struct haproxy_stat stat = {};
    cleanup_strlist struct strlist peers = {};
    pid_t worker = haproxy_worker_pid(reply);
    struct session_client client;
    int count = 0;

    if (haproxy_stat_read(reply, &stat))
        stat.count = 0;
    for (size_t i = 0; i < servers->count; i++)
        strlist_add(&peers, find_peer(&stat, servers->item[i]));
    /* The PID comes from the unprivileged worker, so it is verified before each reset. */
    while (haproxy_is_ours(server, worker) && sessions_next_client(&reply, servers, &client))
        count += reset_session(worker, &client, peers.item[client.server], requested_ms);
    return count;
}

/* Replaces *occupied by those of `servers` that have sessions. Returns their total, or -errno. */
static int count_sessions(const char *socket, const struct strlist *servers,
                          struct strlist *occupied)
{
    cleanup_haproxy_stat struct haproxy_stat stat = {};
    cleanup_free char *reply = nullptr;
    int rc = haproxy_request(socket, "show stat", deadline_in(HAPROXY_REQUEST_MS), &reply),
        count = 0;

    if (!rc)
        rc = haproxy_stat_read(reply, &stat);
    if (rc)
        return rc;
    strlist_clear(occupied);
    for_each_row (row, &stat) {
        cleanup_free char *name = haproxy_row_name(row);

        if (!strlist_contains(servers, name) || !haproxy_row_may_have_sessions(row))
            continue;
        count += (int)MAX(parse_leading(row->field[HAPROXY_SESSIONS], COUNT_MAX), 1);
        count = MIN(count, COUNT_MAX);
        strlist_add(occupied, steal_pointer(&name));
    }
    return count;
}

/* Asks HAProxy to close all sessions of the servers. Returns 0 or -errno. */
static int shutdown_sessions(const char *socket, const struct strlist *servers)
{
    for (size_t i = 0; i < servers->count; i++) {
        cleanup_free char *command = xasprintf("shutdown sessions server %s", servers->item[i]);
        cleanup_free char *reply = nullptr;
        int rc = haproxy_request(socket, command, deadline_in(HAPROXY_REQUEST_MS), &reply);

        if (rc)
            return rc;
    }
    return 0;
}

/*
 * `shutdown sessions` misses clients whose connection the server has refused: HAProxy retries those
 * a second later, up to three times, and HAProxy 2.8 to 3.1 then never close the session. So the
 * connections are reset first. That depends on the format of `show sess`, which is not stable.
 * Whatever the statistics still count afterwards is left to `shutdown sessions`.
 */
int sessions_disconnect(const struct haproxy_server *server, const struct strlist *servers,
                        char *reply, int64_t requested_ms)
{
    cleanup_strlist struct strlist occupied = {};
    int reset_count, remaining, rc;
    struct deadline noticed;

    if (!servers->count)
        return 0;
    reset_count = sessions_reset_clients(server, servers, reply, requested_ms);
    noticed = deadline_in(reset_count ? NOTICE_MS : 0);
    do
        remaining = count_sessions(server->socket, servers, &occupied);
    while (remaining > 0 && deadline_sleep(noticed, POLL_MS));
    if (remaining < 0)
        return remaining;
    rc = shutdown_sessions(server->socket, &occupied);
    return rc ? rc : reset_count + remaining;
}

/* ---- Old workers ---- */

static int reset_peer(pid_t worker, const char *host, int port)
{
    cleanup_free char *peer = xasprintf("%s:%d", host, port);

    return connections_reset(worker, peer);
}

/*
 * The address does not show whether a client writes or reads. A previous primary that is a healthy
 * replica now is therefore left alone, and has closed its writers itself.
 */
static int reset_worker(pid_t worker, const struct route *route, const char *finishing)
{
    const struct route_server *primary = route_primary(route);
    int rc = 0;

    for (size_t i = 0; !rc && i < route->count; i++) {
        const struct route_server *s = &route->server[i];
        bool may_be_primary = primary ? s == primary : !route->is_standby;
        bool is_stale = !may_be_primary && s->is_stale && !str_eq(s->node, finishing);

        if (is_stale || (may_be_primary && route->gate_port) || route_gates_readers(route))
            rc = reset_peer(worker, s->host, s->port);
        if (!rc && is_stale && route->gate_port)
            rc = reset_peer(worker, s->host, route->gate_port);
    }
    return rc;
}

/* Lists the workers from before `server->worker`, and returns their number. */
static size_t list_old_workers(const struct haproxy_server *server,
                               pid_t workers[HAPROXY_WORKERS_MAX])
{
    struct proc_id master;
    size_t count = 0, old = 0;

    if (server_recorded(server->context, &master) == PROC_ALIVE)
        count = proc_children(master.pid, workers, HAPROXY_WORKERS_MAX);
    /* The children are in the order of their age, and a newer one may have appeared meanwhile. */
    while (old < count && workers[old] != server->worker)
        old++;
    return old;
}

int sessions_reset_old_workers(const struct haproxy_server *server, const struct route *route,
                               const char *finishing)
{
    pid_t workers[HAPROXY_WORKERS_MAX];
    size_t count = list_old_workers(server, workers);
    int rc = 0;

    for (size_t i = 0; !rc && i < count; i++)
        rc = reset_worker(workers[i], route, finishing);
    return rc;
}

int sessions_reset_incomplete(const struct haproxy_server *server, const struct route *route)
{
    int rc = 0;

    for (const struct route_server *s = route->server; s < route->server + route->count; s++) {
        pid_t workers[HAPROXY_WORKERS_MAX];
        size_t count = s->is_incomplete ? list_old_workers(server, workers) : 0;

        for (size_t i = 0; !rc && i < count; i++)
            rc = reset_peer(workers[i], s->host, s->port);
    }
    return rc;
}
