// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * A route is text, with a header and one line per server:
 *
 *     redis-ha-route 1 resource=ID epoch=NUMBER serial=NUMBER state=open|draining|none
 *     primary node=NAME host=HOST port=PORT
 *     replica node=NAME host=HOST port=PORT stale=0|1
 *     gate port=PORT
 *
 * The state `none` has no primary, and only synchronous mode has a gate. Unknown lines, and extra
 * fields at the end of a line, are ignored, so that a later release can add them.
 */
#include "lib/ha/routing/route.h"

#include "lib/base/strlist.h"
#include "lib/base/util.h"
#include <errno.h>
#include <inttypes.h>
#include <string.h>

#define VERSION 1

/*
 * A lower epoch is accepted once nobody has repeated the higher one for this long. The resource
 * may have been erased and created again, or a forced promotion may have been given up.
 */
#define FORGET_MS (5 * ROUTE_REPEAT_MS / 2)

const char *const route_state_names[] = {
    [ROUTE_NONE] = "none", [ROUTE_DRAINING] = "draining", [ROUTE_OPEN] = "open"};

const struct route_server *route_primary(const struct route *route)
{
    return route->state == ROUTE_NONE ? NULL : route->server;
}

/* ---- Encoding ---- */

static bool is_printable(char c)
{
    return c >= ' ' && c <= '~';
}

static bool is_valid_name(const char *text)
{
    for (const char *c = text; *c; c++) {
        if (*c == ' ' || !is_printable(*c))
            return false;
    }
    return *text != '\0';
}

char *route_write(const struct route *route)
{
    cleanup_strlist struct strlist lines = {0};
    cleanup_free char *text = NULL;

    if (!is_valid_name(route->resource))
        return NULL;
    strlist_add(&lines, xasprintf("redis-ha-route %d resource=%s epoch=%" PRIu64 " serial=%" PRIu64
                                  " state=%s\n",
                                  VERSION, route->resource, route->epoch, route->serial,
                                  route_state_names[route->state]));
    for (const struct route_server *s = route->server; s < route->server + route->count; s++) {
        if (!is_valid_name(s->node) || !is_valid_name(s->host))
            return NULL;
        if (s == route_primary(route))
            strlist_add(&lines,
                        xasprintf("primary node=%s host=%s port=%d\n", s->node, s->host, s->port));
        else
            strlist_add(&lines, xasprintf("replica node=%s host=%s port=%d stale=%d\n", s->node,
                                          s->host, s->port, s->is_stale));
    }
    if (route->gate_port)
        strlist_add(&lines, xasprintf("gate port=%d\n", route->gate_port));
    text = strlist_join((const char *const *)lines.item, "", "");
    return strlen(text) < ROUTE_MESSAGE_MAX ? steal_pointer(&text) : NULL;
}

/* ---- Decoding ---- */

static int parse_state(const char *name, struct route *route)
{
    for (size_t i = 0; i < ARRAY_SIZE(route_state_names); i++) {
        if (str_eq(name, route_state_names[i])) {
            route->state = (enum route_state)i;
            return 0;
        }
    }
    return -EBADMSG;
}

static int parse_header(const char *line, struct route *route)
{
    char state[16];
    int version;

    if (!line || sscanf(line, "redis-ha-route %d", &version) != 1)
        return -EBADMSG;
    if (version != VERSION)
        return -EPROTONOSUPPORT;
    if (sscanf(line, "%*s %*s resource=%255s epoch=%" SCNu64 " serial=%" SCNu64 " state=%15s",
               route->resource, &route->epoch, &route->serial, state) != 4)
        return -EBADMSG;
    return route->epoch <= ROUTE_EPOCH_MAX ? parse_state(state, route) : -EBADMSG;
}

static int parse_port(const char *text, int *port)
{
    int64_t number;

    if (parse_int64(text, 1, 65535, &number))
        return -EBADMSG;
    *port = (int)number;
    return 0;
}

static int parse_server(const char *line, struct route *route)
{
    struct route_server *server = &route->server[route->count];
    bool is_primary = str_starts(line, "primary ");
    char port[8], flag[16] = "";

    if (route->count == ROUTE_SERVERS_MAX || is_primary != (server == route_primary(route)))
        return -EBADMSG;
    if (sscanf(line, "%*s node=%255s host=%255s port=%7s %15s", server->node, server->host, port,
               flag) < 3)
        return -EBADMSG;
    server->is_stale = !is_primary && str_eq(flag, "stale=1");
    route->count++;
    return parse_port(port, &server->port);
}

static int parse_line(const char *line, struct route *route)
{
    char port[8] = "";

    if (str_starts(line, "primary ") || str_starts(line, "replica "))
        return parse_server(line, route);
    if (!str_starts(line, "gate "))
        return 0;
    (void)sscanf(line, "gate port=%7s", port);
    return parse_port(port, &route->gate_port);
}

static bool is_text(const char *bytes, size_t length)
{
    for (size_t i = 0; i < length; i++) {
        if (bytes[i] != '\n' && !is_printable(bytes[i]))
            return false;
    }
    return true;
}

int route_read(const void *bytes, size_t length, struct route *route)
{
    char text[ROUTE_MESSAGE_MAX + 1];
    char *rest = text, *line;
    int rc;

    /* The padding is cleared too, so that routes can be compared bytewise. */
    memset(route, 0, sizeof(*route));
    if (length > ROUTE_MESSAGE_MAX || !is_text(bytes, length))
        return -EBADMSG;
    memcpy(text, bytes, length);
    text[length] = '\0';

    rc = parse_header(strsep(&rest, "\n"), route);
    while (!rc && (line = strsep(&rest, "\n")))
        rc = parse_line(line, route);
    return rc || route->count ? rc : -EBADMSG;
}

/* ---- Ordering ---- */

const struct route *route_table_find(const struct route_table *table, const char *resource)
{
    for (size_t i = 0; i < table->count; i++)
        if (str_eq(table->route[i].resource, resource))
            return &table->route[i];
    return NULL;
}

bool route_table_is_abandoned(const struct route_table *table, size_t index, int64_t now_ms)
{
    return now_ms >= table->heard_ms[index] + FORGET_MS;
}

void route_table_copy(struct route_table *to, const struct route_table *from)
{
    to->count = from->count;
    memcpy(to->route, from->route, from->count * sizeof(from->route[0]));
    memcpy(to->heard_ms, from->heard_ms, sizeof(to->heard_ms));
}

/* Of two routes with the same serial, the later counts: a node may lose and regain its primary. */
const struct route *route_table_update(struct route_table *table, const struct route *route,
                                       int64_t now_ms)
{
    const struct route *known = route_table_find(table, route->resource);
    size_t index = known ? (size_t)(known - table->route) : table->count;

    if (index == ROUTE_RESOURCES_MAX)
        return NULL;
    if (known && route->epoch < known->epoch && !route_table_is_abandoned(table, index, now_ms))
        return NULL;
    table->heard_ms[index] = now_ms;
    if (known && route->epoch == known->epoch && route->serial < known->serial)
        return NULL;
    if (known && memcmp((const void *)known, (const void *)route, sizeof(*route)) == 0)
        return NULL;
    table->count += !known;
    return memcpy(&table->route[index], route, sizeof(*route));
}

/* ---- Receipts ---- */

char *route_receipt_write(const struct route_receipt *receipt)
{
    return xasprintf("redis-ha-routed 1 resource=%s can-drain=%d serial=%" PRIu64,
                     receipt->resource, receipt->can_drain, receipt->serial);
}

bool route_receipt_read(const char *text, struct route_receipt *receipt)
{
    char can_drain;

    if (sscanf(text, "redis-ha-routed 1 resource=%255s can-drain=%c serial=%" SCNu64,
               receipt->resource, &can_drain, &receipt->serial) != 3)
        return false;
    receipt->can_drain = can_drain == '1';
    return true;
}
