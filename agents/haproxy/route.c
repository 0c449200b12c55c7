// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Decides which of HAProxy's servers to mark up or down when the primary changes, and which clients
 * to disconnect. It also detects backends that mix the primary and replicas.
 *
 * The servers come from `show stat`, which lists those of one backend consecutively. They are
 * matched to the announced servers by address and port, or else by name and port.
 */
#include "haproxy/haproxy.h"

#include "common/blocked.h"
#include <arpa/inet.h>
#include <string.h>
#include <strings.h>

#define UNIDENTIFIED  ANNOUNCEMENT_SERVERS_MAX
#define PRIMARY_INDEX 0  /* An announcement lists the primary first. */
#define STATE_CLOSED  10 /* SC_ST_CLO in HAProxy's include/haproxy/stconn-t.h. */

struct server {
    const struct haproxy_row *row;
    size_t index; /* The index in the announcement, or UNIDENTIFIED. */
};

/* ---- identifying servers ---- */

bool haproxy_same_host(const char *a, const char *b)
{
    struct in6_addr first, second;

    if (inet_pton(AF_INET6, a, &first) == 1 && inet_pton(AF_INET6, b, &second) == 1)
        return memcmp(&first, &second, sizeof(first)) == 0;
    return str_eq(a, b);
}

char *haproxy_split_address(const char *address, int *port)
{
    const char *colon = strrchr(address, ':');

    if (!colon)
        return NULL;
    *port = (int)strtol(colon + 1, NULL, 10);
    if (*address == '[')
        return strndup(address + 1, strcspn(address + 1, "]"));
    return strndup(address, (size_t)(colon - address));
}

static bool row_matches(const struct haproxy_row *row, const struct announced_server *server,
                        bool by_name)
{
    int port;
    cleanup_free char *host = haproxy_split_address(row->field[HAPROXY_ADDRESS], &port);

    if (!host || port != server->port)
        return false;
    return by_name ? strcasecmp(row->field[HAPROXY_NAME], server->node) == 0
                   : haproxy_same_host(host, server->host);
}

/* Sets the index of each server. Returns true if any of them belongs to the resource. */
static bool identify_servers(struct server *servers, size_t count,
                             const struct announcement *announcement, bool by_name)
{
    bool found = false;

    for (struct server *server = servers; server < servers + count; server++) {
        server->index = UNIDENTIFIED;
        for (size_t i = 0; i < announcement->count; i++) {
            if (row_matches(server->row, &announcement->server[i], by_name)) {
                server->index = i;
                found = true;
                break;
            }
        }
    }
    return found;
}

/* ---- backends that rely on their own health checks ---- */

static bool has_status(const struct server *server, const char *status)
{
    return str_starts(server->row->field[HAPROXY_STATUS], status);
}

static bool is_up(const struct server *server)
{
    return haproxy_row_is_up(server->row);
}

static bool is_tracking(const struct server *server)
{
    return *server->row->field[HAPROXY_TRACKED];
}

/* Returns false if an operator has put the server into maintenance or drain mode. */
static bool is_in_service(const struct server *server)
{
    return !has_status(server, "MAINT") && !has_status(server, "DRAIN");
}

/*
 * Returns true if the servers' states suggest that the backend's checks select the primary.
 * haproxy.h describes the rule.
 */
static bool routes_by_role(const struct server *servers, size_t count,
                           const struct announcement *announcement)
{
    bool has_primary = false, is_primary_up = false, has_replica_down = false;

    for (const struct server *server = servers; server < servers + count; server++) {
        if (server->index == UNIDENTIFIED || server->index == announcement->previous)
            continue;
        if (!is_in_service(server))
            continue;
        if (server->index == PRIMARY_INDEX) {
            has_primary = true;
            is_primary_up |= is_up(server);
        } else if (is_up(server)) {
            return false;
        } else {
            has_replica_down = true;
        }
    }
    return has_primary && (!is_primary_up || has_replica_down);
}

/*
 * Adds the command that marks a server up or down. With `toggle_check`, its health check is also
 * enabled or disabled, respectively.
 */
static void set_health(struct haproxy_route *route, const struct server *server, bool up,
                       bool toggle_check)
{
    struct strlist *commands = up ? &route->up : &route->down;
    cleanup_free char *name = haproxy_row_name(server->row);

    if (toggle_check)
        strlist_add(commands, xasprintf("%s health %s;", up ? "enable" : "disable", name));
    strlist_add(commands, xasprintf("set server %s health %s;", name, up ? "up" : "down"));
}

/* Plans the change for the new or the previous primary. */
static void plan_server(struct haproxy_route *route, const struct server *server, bool is_by_role)
{
    bool is_primary = server->index == PRIMARY_INDEX;
    bool has_check = *server->row->field[HAPROXY_CHECK];
    bool must_change = is_by_role && is_in_service(server) && is_up(server) != is_primary;

    if (must_change && has_check)
        set_health(route, server, is_primary, false);
    if (is_primary)
        return;
    if (must_change || !is_up(server))
        strlist_add(&route->to_disconnect, haproxy_row_name(server->row));
}

static void plan_backend(struct haproxy_route *route, const struct server *servers, size_t count,
                         const struct announcement *announcement)
{
    bool is_by_role = routes_by_role(servers, count, announcement);

    if (is_by_role)
        strlist_add(&route->backends, xstrdup(servers->row->field[HAPROXY_PROXY]));
    for (size_t i = 0; i < count; i++) {
        size_t index = servers[i].index;
        bool was_primary = index != UNIDENTIFIED && index == announcement->previous;

        if (index == PRIMARY_INDEX || was_primary)
            plan_server(route, &servers[i], is_by_role);
    }
}

static size_t backend_size(const struct server *servers, size_t count)
{
    size_t size = 1;

    while (size < count &&
           str_eq(servers->row->field[HAPROXY_PROXY], servers[size].row->field[HAPROXY_PROXY]))
        size++;
    return size;
}

/* ---- backends in which only the elected primary may be up ---- */

/* Returns true if the server gets no new connections, but keeps its sessions. */
static bool is_drained(const struct server *server)
{
    return has_status(server, "NOLB");
}

/*
 * Returns true if the server is blocked, that is, down or drained with its health check disabled.
 * The caller must exclude tracking servers, which never have a check status.
 */
static bool is_forced_down(const struct server *server)
{
    if (*server->row->field[HAPROXY_CHECK])
        return false;
    return has_status(server, "DOWN") || is_drained(server);
}

/* Returns true if the server has passed a health check, or has none. */
static bool is_confirmed_up(const struct server *server)
{
    const char *const *field = server->row->field;

    if (has_status(server, "no check"))
        return true;
    return str_eq(field[HAPROXY_STATUS], "UP") && strstr(field[HAPROXY_CHECK], "OK");
}

enum health { /* Flags that summarize the resource's servers in one backend. */
    PRIMARY_UP = 1,
    REPLICA_UP = 2,
    HAS_BLOCKED = 4,
};

static unsigned summarize_health(const struct server *servers, size_t count)
{
    unsigned health = 0;

    for (const struct server *server = servers; server < servers + count; server++) {
        if (server->index == UNIDENTIFIED || is_tracking(server))
            continue;
        if (is_confirmed_up(server))
            health |= server->index == PRIMARY_INDEX ? PRIMARY_UP : REPLICA_UP;
        else if (is_forced_down(server))
            health |= HAS_BLOCKED;
    }
    return health;
}

static void block(struct haproxy_route *route, const struct server *server, bool is_promotion)
{
    if (!is_in_service(server))
        return;
    if (!is_forced_down(server) || is_drained(server))
        set_health(route, server, false, true);
    if (is_up(server) || is_promotion)
        strlist_add(&route->to_disconnect, haproxy_row_name(server->row));
}

/*
 * Returns true if the previous primary's last replies may still be on their way to its clients.
 * Marking it down would shut down their sessions.
 */
static bool is_delivering(const struct server *server, const struct haproxy_route_request *request)
{
    if (!request->lets_sessions_finish || !is_drained(server) || !is_forced_down(server))
        return false;
    return atoi(server->row->field[HAPROXY_SESSIONS]) > 0;
}

static void unblock(struct haproxy_route *route, const struct server *server, bool is_promotion)
{
    cleanup_free char *name = haproxy_row_name(server->row);

    /* A server that left maintenance mode while it was blocked is up, but not checked. */
    if (has_status(server, "no check"))
        strlist_add(&route->up, xasprintf("enable health %s;", name));
    else if (is_forced_down(server))
        set_health(route, server, true, true);
    else if (is_promotion && has_status(server, "DOWN"))
        set_health(route, server, true, false);
}

/* Returns the best state among the resources that have this server, or -1 if none has it. */
static int best_claim_on(const struct haproxy_row *row, const struct haproxy_route_request *request)
{
    int best = -1;

    for (const struct haproxy_primary *resource = request->all;
         resource < request->all + request->count; resource++)
        for (size_t i = 0; i < resource->announcement.count; i++)
            if (row_matches(row, &resource->announcement.server[i], false) &&
                (int)resource->state > best)
                best = (int)resource->state;
    return best;
}

static bool has_first_server(const struct server *servers, size_t count)
{
    for (size_t i = 0; i < count; i++)
        if (servers[i].index == PRIMARY_INDEX)
            return true;
    return false;
}

/*
 * Returns true if the server must not receive clients. If the primary was not identified in the
 * backend, an unidentified server may be the primary.
 */
static bool must_be_blocked(const struct server *server, enum primary_state state,
                            bool is_primary_identified)
{
    switch (state) {
    case PRIMARY_ELECTED:
        return server->index == UNIDENTIFIED ? is_primary_identified
                                             : server->index != PRIMARY_INDEX;
    case PRIMARY_NONE:
        return true;
    case PRIMARY_RESOURCE_DELETED:
        return false;
    default:
        return is_forced_down(server);
    }
}

static void list_server(struct haproxy_route *route, const struct server *server,
                        const struct announcement *announcement, bool is_blocked)
{
    const char *node =
        server->index == UNIDENTIFIED ? BLOCKED_NO_NODE : announcement->server[server->index].node;
    cleanup_free char *name = haproxy_row_name(server->row);
    char *line =
        blocked_line(announcement->resource, node, server->row->field[HAPROXY_ADDRESS], name);

    if (is_blocked)
        strlist_add(&route->blocked, xstrdup(line));
    strlist_add(&route->servers, line);
}

static void pin_backend(struct haproxy_route *route, const struct server *servers, size_t count,
                        const struct haproxy_route_request *request)
{
    const struct haproxy_primary *primary = request->primary;
    bool is_primary_identified = has_first_server(servers, count);
    bool is_promotion = request->trigger == ROUTE_PROMOTION;

    strlist_add(&route->backends, xstrdup(servers->row->field[HAPROXY_PROXY]));
    for (const struct server *server = servers; server < servers + count; server++) {
        if (is_tracking(server))
            continue;
        if (server->index == UNIDENTIFIED && best_claim_on(server->row, request) >= 0)
            continue;

        bool is_blocked = must_be_blocked(server, primary->state, is_primary_identified);

        if (server->index != UNIDENTIFIED)
            strlist_add(&route->writers, haproxy_row_name(server->row));
        else if (!is_blocked)
            route->has_unknown_writer = true;
        if (is_blocked && !is_delivering(server, request))
            block(route, server, is_promotion);
        else if (!is_blocked && !request->is_draining)
            unblock(route, server, is_promotion && server->index == PRIMARY_INDEX);
        if (primary->state != PRIMARY_RESOURCE_DELETED)
            list_server(route, server, &primary->announcement, is_blocked);
    }
}

/*
 * Returns true if the backend serves the resource of this request. A resource that was replaced by
 * one with another ID must leave their servers to the new one.
 */
static bool belongs_to_resource(const struct server *servers, size_t count,
                                const struct haproxy_route_request *request)
{
    bool has_server = false;

    for (const struct server *server = servers; server < servers + count; server++) {
        if (server->index == UNIDENTIFIED)
            continue;
        if (best_claim_on(server->row, request) > (int)request->primary->state)
            return false;
        has_server = true;
    }
    return has_server;
}

static bool must_be_pinned(const char *backend, unsigned health, bool is_mixed,
                           const struct haproxy_route_request *request)
{
    if (strlist_contains(request->write_backends, backend))
        return true;
    /* This backend may feed <haproxy>-status, which has to stay `up` during a failover. */
    if (!str_eq(backend, request->backend) || request->primary->state == PRIMARY_NONE)
        return false;
    return is_mixed || (health & HAS_BLOCKED);
}

static bool proxy_has_servers(const struct haproxy_stat *stat, const char *proxy)
{
    for (const struct haproxy_row *row = stat->row; row < stat->row + stat->count; row++)
        if (haproxy_row_is_server(row) && str_eq(row->field[HAPROXY_PROXY], proxy))
            return true;
    return false;
}

/*
 * Returns true if clients may reach the backend: it is a listen section, or some frontend has no
 * servers of its own and therefore forwards to a backend.
 */
static bool receives_traffic(const struct haproxy_stat *stat, const char *backend)
{
    for (const struct haproxy_row *row = stat->row; row < stat->row + stat->count; row++) {
        const char *proxy = row->field[HAPROXY_PROXY];

        if (!haproxy_row_is_frontend(row))
            continue;
        if (str_eq(proxy, backend) || !proxy_has_servers(stat, proxy))
            return true;
    }
    return false;
}

/*
 * Plans the changes to all backends. The previous primary can stay up for a moment, so only a
 * periodic run detects mixed roles.
 */
static void plan_backends(struct haproxy_route *route, const struct haproxy_stat *stat,
                          const struct server *servers, size_t count,
                          const struct haproxy_route_request *request)
{
    bool is_stable =
        request->trigger == ROUTE_PERIODIC && request->primary->state == PRIMARY_ELECTED;
    const char *mixed = NULL;
    bool is_served = false;

    for (size_t i = 0, size; i < count; i += size) {
        const char *backend = servers[i].row->field[HAPROXY_PROXY];
        size = backend_size(servers + i, count - i);
        unsigned health = summarize_health(servers + i, size);
        bool is_mixed = is_stable && (health & PRIMARY_UP) && (health & REPLICA_UP);

        if (!belongs_to_resource(servers + i, size, request))
            continue;
        if (must_be_pinned(backend, health, is_mixed, request))
            pin_backend(route, servers + i, size, request);
        else if (request->trigger == ROUTE_PROMOTION)
            plan_backend(route, servers + i, size, &request->primary->announcement);
        else if (is_mixed)
            mixed = backend;
        if ((health & PRIMARY_UP) && !is_mixed)
            is_served |= receives_traffic(stat, backend);
    }
    route->mixed = mixed && !is_served ? xstrdup(mixed) : NULL;
}

/* Drains the primary in the write backends, and disables its check, which would undo that. */
static void plan_drain(struct haproxy_route *route, const struct server *servers, size_t count,
                       const struct haproxy_route_request *request)
{
    for (const struct server *server = servers; server < servers + count; server++) {
        const char *const *field = server->row->field;

        if (server->index != PRIMARY_INDEX || is_tracking(server) || !is_in_service(server))
            continue;
        if (!is_up(server) || is_forced_down(server))
            continue;
        if (!strlist_contains(request->write_backends, field[HAPROXY_PROXY]))
            continue;
        if (best_claim_on(server->row, request) > (int)request->primary->state)
            continue;

        cleanup_free char *name = haproxy_row_name(server->row);

        strlist_add(&route->down,
                    xasprintf("disable health %s;set server %s health stopping;", name, name));
        list_server(route, server, &request->primary->announcement, true);
        route->has_running_check |= str_starts(field[HAPROXY_CHECK], "* ");
    }
}

static bool is_identified(const struct server *server)
{
    return server->index != UNIDENTIFIED;
}

/* Extends *names by the qualifying servers that track one in it, directly or through others. */
static void add_tracking_servers(struct strlist *names, const struct server *servers, size_t count,
                                 bool (*qualifies)(const struct server *))
{
    for (size_t i = 0; i < names->count; i++) {
        for (const struct server *server = servers; server < servers + count; server++) {
            if (!str_eq(server->row->field[HAPROXY_TRACKED], names->item[i]))
                continue;

            cleanup_free char *name = haproxy_row_name(server->row);

            if (qualifies(server) && !strlist_contains(names, name))
                strlist_add(names, steal_pointer(&name));
        }
    }
}

/*
 * Describes a check that has marked the primary DOWN, as in "L7RSP for writes/n2 at
 * 192.0.2.12:6379: TCPCHK did not match content ...", or returns NULL. `backend` limits the search
 * unless it is NULL. The caller frees the result.
 */
static char *find_failed_check(const struct server *servers, size_t count, const char *backend)
{
    for (const struct server *server = servers; server < servers + count; server++) {
        const char *const *field = server->row->field;
        const char *result = strchr(field[HAPROXY_CHECK], 'L'), *text = field[HAPROXY_CHECK_TEXT];

        if (server->index != PRIMARY_INDEX || !has_status(server, "DOWN"))
            continue;
        if (backend && !str_eq(field[HAPROXY_PROXY], backend))
            continue;
        if (result && !strstr(result, "OK"))
            return xasprintf("%s for %s/%s at %s: %s", result, field[HAPROXY_PROXY],
                             field[HAPROXY_NAME], field[HAPROXY_ADDRESS], text + strspn(text, " "));
    }
    return NULL;
}

void haproxy_route_plan(const struct haproxy_stat *stat,
                        const struct haproxy_route_request *request, struct haproxy_route *route)
{
    const struct announcement *announcement = &request->primary->announcement;
    cleanup_free struct server *servers = xcalloc(stat->count + 1, sizeof(*servers));
    size_t count = 0;

    *route = (struct haproxy_route){0};
    for (size_t i = 0; i < stat->count; i++)
        if (haproxy_row_is_server(&stat->row[i]))
            servers[count++].row = &stat->row[i];
    route->has_servers = identify_servers(servers, count, announcement, false) ||
                         identify_servers(servers, count, announcement, true);
    if (request->primary->state == PRIMARY_RESOURCE_DELETED)
        route->has_servers = false;
    if (request->trigger == ROUTE_DRAIN)
        plan_drain(route, servers, count, request);
    else
        plan_backends(route, stat, servers, count, request);
    add_tracking_servers(&route->to_disconnect, servers, count, is_in_service);
    add_tracking_servers(&route->writers, servers, count, is_identified);
    if (request->trigger == ROUTE_PERIODIC && request->primary->state == PRIMARY_ELECTED)
        route->failed_check = find_failed_check(servers, count, request->backend);
}

void haproxy_route_clear(struct haproxy_route *route)
{
    strlist_clear(&route->backends);
    strlist_clear(&route->up);
    strlist_clear(&route->down);
    strlist_clear(&route->to_disconnect);
    strlist_clear(&route->servers);
    strlist_clear(&route->blocked);
    strlist_clear(&route->writers);
    free(route->mixed);
    free(route->failed_check);
}

/* ---- clients ---- */

static bool is_assigned_to(const char *session, const struct strlist *to_disconnect)
{
    for (size_t i = 0; i < to_disconnect->count; i++) {
        int backend = (int)strcspn(to_disconnect->item[i], "/");
        cleanup_free char *assigned = xasprintf(" be=%.*s srv=%s ", backend, to_disconnect->item[i],
                                                to_disconnect->item[i] + backend + 1);

        if (strstr(session, assigned))
            return true;
    }
    return false;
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
static bool read_client(const char *session, const struct strlist *to_disconnect,
                        struct haproxy_client *client)
{
    const char *source = strstr(session, " src="), *client_side = strstr(session, "h,fd=");
    const char *server_side = strrchr(session, '[');

    if (!source || !client_side || !server_side)
        return false;
    if (sscanf(source, " src=%63s", client->address) != 1)
        return false;
    if (sscanf(client_side, "h,fd=%d", &client->fd) != 1 || client->fd < 0)
        return false;
    return is_assigned_to(session, to_disconnect) && !is_finishing(client_side, server_side);
}

bool haproxy_route_next_client(char **sessions, const struct strlist *to_disconnect,
                               struct haproxy_client *client)
{
    const char *session;

    while ((session = strsep(sessions, "\n")))
        if (read_client(session, to_disconnect, client))
            return true;
    return false;
}
