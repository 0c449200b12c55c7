// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Decides which of HAProxy's servers go up and down when another Redis leads. Servers are those of
 * `show stat`, found by their address and port, or else by their name. The servers of a backend
 * stand together. Also finds a backend that leads to replicas too, and the clients to disconnect.
 */
#include "haproxy/haproxy.h"

#include "common/blocked.h"
#include <arpa/inet.h>
#include <string.h>
#include <strings.h>

#define NOBODY ANNOUNCEMENT_SERVERS_MAX
#define CLOSED 10 /* a session's side to the server (HAProxy's include/haproxy/stconn-t.h) */

struct server {
    const struct haproxy_row *row;
    size_t who; /* index in the news, or NOBODY */
};

/* ---- whose server is it? ---- */

bool haproxy_same_host(const char *a, const char *b)
{
    struct in6_addr one, other;

    if (inet_pton(AF_INET6, a, &one) == 1 && inet_pton(AF_INET6, b, &other) == 1)
        return memcmp(&one, &other, sizeof(one)) == 0;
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

static bool is_at(const struct haproxy_row *row, const struct announced_server *server,
                  bool by_name)
{
    int port;
    cleanup_free char *host = haproxy_split_address(row->field[HAPROXY_ADDRESS], &port);

    if (!host || port != server->port)
        return false;
    return by_name ? strcasecmp(row->field[HAPROXY_NAME], server->node) == 0
                   : haproxy_same_host(host, server->host);
}

static bool find_owners(struct server *servers, size_t count, const struct announcement *news,
                        bool by_name)
{
    bool found = false;

    for (struct server *server = servers; server < servers + count; server++) {
        server->who = 0;
        while (server->who < news->count &&
               !is_at(server->row, &news->server[server->who], by_name))
            server->who++;
        found = found || server->who < news->count;
        if (server->who == news->count)
            server->who = NOBODY;
    }
    return found;
}

/* ---- what to change ---- */

static bool has_status(const struct server *server, const char *status)
{
    return str_starts(server->row->field[HAPROXY_STATUS], status);
}

static bool is_up(const struct server *server)
{
    return haproxy_row_is_up(server->row);
}

/* Not held by an operator's hand. */
static bool is_free(const struct server *server)
{
    return !has_status(server, "MAINT") && !has_status(server, "DRAIN");
}

static bool follows_role(const struct server *servers, size_t count,
                         const struct announcement *news)
{
    bool is_found = false, is_known = false, has_other = false;

    for (const struct server *server = servers; server < servers + count; server++) {
        if (server->who == NOBODY || server->who == news->previous || !is_free(server))
            continue;
        if (server->who == 0) {
            is_found = true;
            is_known = is_known || is_up(server);
        } else if (is_up(server)) {
            return false;
        } else {
            has_other = true;
        }
    }
    return is_found && (!is_known || has_other);
}

/* BACKEND/SERVER, as HAProxy's commands have it. Caller frees. */
static char *name_of(const struct server *server)
{
    return xasprintf("%s/%s", server->row->field[HAPROXY_PROXY], server->row->field[HAPROXY_NAME]);
}

/* `held`: and from now on, or no longer, by the cluster alone: HAProxy does not check it. */
static void turn(struct haproxy_route *route, const struct server *server, bool up, bool held)
{
    struct strlist *commands = up ? &route->up : &route->down;
    cleanup_free char *name = name_of(server);

    if (held)
        strlist_add(commands, xasprintf("%s health %s;", up ? "enable" : "disable", name));
    strlist_add(commands, xasprintf("set server %s health %s;", name, up ? "up" : "down"));
}

static void plan_server(struct haproxy_route *route, const struct server *server, bool follows)
{
    bool leads = server->who == 0, turns = follows && is_free(server) && is_up(server) != leads;

    if (turns && *server->row->field[HAPROXY_CHECK])
        turn(route, server, leads, false);
    if (!leads && (turns || !is_up(server)))
        strlist_add(&route->left, name_of(server));
}

static void plan_backend(struct haproxy_route *route, const struct server *servers, size_t count,
                         const struct announcement *news)
{
    bool follows = follows_role(servers, count, news);

    if (follows)
        strlist_add(&route->backends, xstrdup(servers->row->field[HAPROXY_PROXY]));
    for (size_t i = 0; i < count; i++)
        if (servers[i].who == 0 || (servers[i].who != NOBODY && servers[i].who == news->previous))
            plan_server(route, &servers[i], follows);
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

/* The cluster has set it so: HAProxy does not check it any more. */
static bool is_held(const struct server *server)
{
    return has_status(server, "DOWN") && !*server->row->field[HAPROXY_CHECK];
}

/* A check has passed, or there is none. */
static bool is_surely_up(const struct server *server)
{
    return has_status(server, "no check") || (str_eq(server->row->field[HAPROXY_STATUS], "UP") &&
                                              strstr(server->row->field[HAPROXY_CHECK], "OK"));
}

enum ups { /* who of the resource is up */
    UP_LEADER = 1,
    UP_OTHER = 2,
    UP_HELD = 4, /* and that the cluster holds somebody */
};

static unsigned find_ups(const struct server *servers, size_t count)
{
    unsigned ups = 0;

    for (const struct server *server = servers; server < servers + count; server++) {
        if (server->who == NOBODY)
            continue;
        if (is_surely_up(server))
            ups |= server->who == 0 ? UP_LEADER : UP_OTHER;
        else if (is_held(server))
            ups |= UP_HELD;
    }
    return ups;
}

static void block(struct haproxy_route *route, const struct server *server, bool is_promotion)
{
    if (!is_free(server))
        return;
    if (!is_held(server))
        turn(route, server, false, true);
    if (is_up(server) || is_promotion)
        strlist_add(&route->left, name_of(server));
}

static void unblock(struct haproxy_route *route, const struct server *server, bool is_promotion)
{
    cleanup_free char *name = name_of(server);

    /* A server that left maintenance mode while it was blocked is up, but not checked. */
    if (has_status(server, "no check"))
        strlist_add(&route->up, xasprintf("enable health %s;", name));
    else if (is_held(server))
        turn(route, server, true, true);
    else if (is_promotion && has_status(server, "DOWN"))
        turn(route, server, true, false);
}

/* Returns the best state among the resources that have this server, or -1 if none has it. */
static int best_claim_on(const struct haproxy_row *row, const struct haproxy_route_request *request)
{
    int best = -1;

    for (const struct haproxy_primary *one = request->all; one < request->all + request->count;
         one++)
        for (size_t i = 0; i < one->news.count; i++)
            if (is_at(row, &one->news.server[i], false) && (int)one->state > best)
                best = (int)one->state;
    return best;
}

static bool has_first_server(const struct server *servers, size_t count)
{
    for (size_t i = 0; i < count; i++)
        if (servers[i].who == 0)
            return true;
    return false;
}

/* If the primary was not identified in the backend, an unidentified server may be the primary. */
static bool must_be_blocked(const struct server *server, enum primary_state state,
                            bool is_primary_identified)
{
    switch (state) {
    case PRIMARY_ELECTED:
        return server->who == NOBODY ? is_primary_identified : server->who != 0;
    case PRIMARY_NONE:
        return true;
    case PRIMARY_RESOURCE_DELETED:
        return false;
    default:
        return is_held(server);
    }
}

static void list_server(struct haproxy_route *route, const struct server *server,
                        const struct announcement *news, bool is_blocked)
{
    const char *node = server->who == NOBODY ? BLOCKED_NO_NODE : news->server[server->who].node;
    cleanup_free char *name = name_of(server);
    char *line = blocked_line(news->resource, node, server->row->field[HAPROXY_ADDRESS], name);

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
        bool is_blocked = must_be_blocked(server, primary->state, is_primary_identified);

        if (server->who == NOBODY && best_claim_on(server->row, request) >= 0)
            continue;
        if (is_blocked)
            block(route, server, is_promotion);
        else
            unblock(route, server, is_promotion && server->who == 0);
        if (primary->state != PRIMARY_RESOURCE_DELETED)
            list_server(route, server, &primary->news, is_blocked);
    }
}

/* A resource that was replaced by one with another ID must leave their servers to the new one. */
static bool belongs_to_resource(const struct server *servers, size_t count,
                                const struct haproxy_route_request *request)
{
    bool has_server = false;

    for (const struct server *server = servers; server < servers + count; server++) {
        if (server->who == NOBODY)
            continue;
        if (best_claim_on(server->row, request) > (int)request->primary->state)
            return false;
        has_server = true;
    }
    return has_server;
}

static bool must_be_pinned(const char *backend, unsigned ups, bool is_mixed,
                           const struct haproxy_route_request *request)
{
    if (strlist_contains(request->write_backends, backend))
        return true;
    /* This backend may feed <haproxy>-status, which has to stay `up` during a failover. */
    if (!str_eq(backend, request->backend) || request->primary->state == PRIMARY_NONE)
        return false;
    return is_mixed || (ups & UP_HELD);
}

/* Whether clients come there: it listens itself, or some frontend has no servers of its own and so
 * sends its clients elsewhere. */
static bool is_reached(const struct haproxy_stat *stat, const char *backend)
{
    for (const struct haproxy_row *row = stat->row; row < stat->row + stat->count; row++) {
        const char *proxy = row->field[HAPROXY_PROXY];
        bool has_servers = false;

        if (!haproxy_row_is_frontend(row))
            continue;
        for (const struct haproxy_row *other = stat->row; other < stat->row + stat->count; other++)
            has_servers = has_servers || (haproxy_row_is_server(other) &&
                                          str_eq(other->field[HAPROXY_PROXY], proxy));
        if (!has_servers || str_eq(proxy, backend))
            return true;
    }
    return false;
}

/* The previous primary can stay up for a moment, so only a periodic run detects mixed roles. */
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
        unsigned ups = find_ups(servers + i, size);
        bool is_mixed = is_stable && (ups & UP_LEADER) && (ups & UP_OTHER);

        if (!belongs_to_resource(servers + i, size, request))
            continue;
        if (must_be_pinned(backend, ups, is_mixed, request))
            pin_backend(route, servers + i, size, request);
        else if (request->trigger == ROUTE_PROMOTION)
            plan_backend(route, servers + i, size, &request->primary->news);
        else if (is_mixed)
            mixed = backend;
        is_served = is_served || ((ups & UP_LEADER) && !is_mixed && is_reached(stat, backend));
    }
    route->mixed = mixed && !is_served ? xstrdup(mixed) : NULL;
}

/* "L7RSP for writes/n2 at 192.0.2.12:6379: TCPCHK did not match content ...". Caller frees. */
static char *find_failed_check(const struct server *servers, size_t count, const char *own)
{
    for (const struct server *server = servers; server < servers + count; server++) {
        const char *const *field = server->row->field;
        const char *result = strchr(field[HAPROXY_CHECK], 'L'), *text = field[HAPROXY_CHECK_TEXT];

        if (server->who == 0 && has_status(server, "DOWN") && result && !strstr(result, "OK") &&
            (!own || str_eq(field[HAPROXY_PROXY], own)))
            return xasprintf("%s for %s/%s at %s: %s", result, field[HAPROXY_PROXY],
                             field[HAPROXY_NAME], field[HAPROXY_ADDRESS], text + strspn(text, " "));
    }
    return NULL;
}

void haproxy_route_plan(const struct haproxy_stat *stat,
                        const struct haproxy_route_request *request, struct haproxy_route *route)
{
    const struct announcement *news = &request->primary->news;
    cleanup_free struct server *servers = xcalloc(stat->count + 1, sizeof(*servers));
    size_t count = 0;

    *route = (struct haproxy_route){0};
    for (size_t i = 0; i < stat->count; i++)
        if (haproxy_row_is_server(&stat->row[i]))
            servers[count++].row = &stat->row[i];
    route->serves =
        find_owners(servers, count, news, false) || find_owners(servers, count, news, true);
    if (request->primary->state == PRIMARY_RESOURCE_DELETED)
        route->serves = false;
    plan_backends(route, stat, servers, count, request);
    if (request->trigger == ROUTE_PERIODIC && request->primary->state == PRIMARY_ELECTED)
        route->fails = find_failed_check(servers, count, request->backend);
}

void haproxy_route_clear(struct haproxy_route *route)
{
    strlist_clear(&route->backends);
    strlist_clear(&route->up);
    strlist_clear(&route->down);
    strlist_clear(&route->left);
    strlist_clear(&route->servers);
    strlist_clear(&route->blocked);
    free(route->mixed);
    free(route->fails);
}

/* ---- clients ---- */

static bool is_left(const char *session, const struct strlist *left)
{
    for (size_t i = 0; i < left->count; i++) {
        int backend = (int)strcspn(left->item[i], "/");
        cleanup_free char *assigned =
            xasprintf(" be=%.*s srv=%s ", backend, left->item[i], left->item[i] + backend + 1);

        if (strstr(session, assigned))
            return true;
    }
    return false;
}

/*
 * The server's side is closed, and the client still reads. HAProxy 2.8 to 3.1 also forget clients
 * in that state, with nothing to be written to them: those who waited for a connection when
 * `on-marked-down shutdown-sessions` ended the server's sessions.
 */
static bool is_about_to_end(const char *client_side, const char *server_side)
{
    const char *write_expires = strstr(client_side, "wex=");
    int state;

    return sscanf(server_side, "[%d,", &state) == 1 && state == CLOSED &&
           !(write_expires && write_expires < server_side && str_starts(write_expires, "wex=]"));
}

/*
 * 0x55d0: proto=tcpv4 src=192.0.2.9:4711 fe=writes be=writes srv=n1 ... scf=[8,200h,fd=11]
 * scb=[3,1h,fd=-1] ..., where the brackets are of the client's side and of the server's (s0 and s1
 * before HAProxy 2.6).
 */
static bool read_client(const char *session, const struct strlist *left,
                        struct haproxy_client *client)
{
    const char *source = strstr(session, " src="), *client_side = strstr(session, "h,fd=");
    const char *server_side = strrchr(session, '[');

    return source && client_side && server_side &&
           sscanf(source, " src=%63s", client->address) == 1 &&
           sscanf(client_side, "h,fd=%d", &client->fd) == 1 && client->fd >= 0 &&
           is_left(session, left) && !is_about_to_end(client_side, server_side);
}

bool haproxy_route_client(char **sessions, const struct strlist *left,
                          struct haproxy_client *client)
{
    const char *session;

    while ((session = strsep(sessions, "\n")))
        if (read_client(session, left, client))
            return true;
    return false;
}
