// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * A route is text, with a header and one line per server:
 *
 *     redis-ha-route 1 resource=ID epoch=NUMBER serial=NUMBER state=open|draining|none
 *     primary|replica node=NAME host=HOST port=PORT stale=0|1
 *     gate port=PORT
 *
 * The primary comes first, and its `stale` is ignored. The state `none` has no primary, and only
 * synchronous mode has a gate. Unknown lines and fields are skipped, so that a later release can
 * add them.
 */
#include "lib/ha/routing/route.h"

#include "lib/base/fields.h"
#include "lib/base/str.h"
#include <errno.h>
#include <string.h>

constexpr int VERSION = 1;

/*
 * An epoch that has ended is accepted once nobody has repeated that for this long. The resource
 * may have been erased and created again, or a forced promotion may have been given up.
 */
#define FORGET_MS (5 * ROUTE_REPEAT_MS / 2)

const char *const route_state_names[] = {
    [ROUTE_NONE] = "none", [ROUTE_DRAINING] = "draining", [ROUTE_OPEN] = "open"};

static const struct field header_fields[] = {
    FIELD("resource", struct route, resource, .is_required = true),
    FIELD("epoch", struct route, epoch, .is_required = true, .max = ROUTE_EPOCH_MAX),
    FIELD("serial", struct route, serial, .is_required = true),
    FIELD("max-clients", struct route, max_clients, .omits_zero = true, .max = INT32_MAX),
    FIELD("announced-port", struct route, announced_port, .omits_zero = true, .max = UINT16_MAX),
    FIELD("standby", struct route, is_standby, .omits_zero = true),
    FIELD("state", struct route, state, .is_required = true, FIELD_KEYWORDS(route_state_names)),
    {},
};

#define SERVER_FIELDS                                                                              \
    FIELD("node", struct route_server, node, .is_required = true),                                 \
        FIELD("host", struct route_server, host, .is_required = true),                             \
        FIELD("port", struct route_server, port, .is_required = true, .max = UINT16_MAX),          \
        FIELD("stale", struct route_server, is_stale)

static const struct field primary_fields[] = {SERVER_FIELDS, {}};

static const struct field replica_fields[] = {
    SERVER_FIELDS,
    FIELD("incomplete", struct route_server, is_incomplete, .omits_zero = true),
    {},
};

static const struct field gate_fields[] = {
    FIELD("port", struct route, gate_port, .is_required = true, .max = UINT16_MAX),
    {},
};

const struct route_server *route_primary(const struct route *route)
{
    return route->state == ROUTE_NONE ? nullptr : route->server;
}

int route_announced_port(const struct route *route, const struct route_server *server)
{
    return route->announced_port ? route->announced_port : server->port;
}

bool route_gates_readers(const struct route *route)
{
    return route->gate_port && route->announced_port;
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

static bool has_valid_names(const struct route *route)
{
    for (size_t i = 0; i < route->count; i++) {
        if (!is_valid_name(route->server[i].node) || !is_valid_name(route->server[i].host))
            return false;
    }
    return is_valid_name(route->resource);
}

char *route_write(const struct route *route)
{
    cleanup_free char *header = xasprintf("redis-ha-route %d", VERSION), *text = nullptr;
    size_t size;
    FILE *out = xopen_memstream(&text, &size);

    fields_print(out, header, header_fields, route);
    for (const struct route_server *s = route->server; s < route->server + route->count; s++) {
        if (s == route_primary(route))
            fields_print(out, "primary", primary_fields, s);
        else
            fields_print(out, "replica", replica_fields, s);
    }
    if (route->gate_port)
        fields_print(out, "gate", gate_fields, route);
    xclose_memstream(out);
    return has_valid_names(route) && size < ROUTE_MESSAGE_MAX ? steal_pointer(&text) : nullptr;
}

/* ---- Decoding ---- */

static int parse_header(const char *line, struct route *route)
{
    int version;

    if (!line || sscanf(line, "redis-ha-route %d", &version) != 1)
        return -EBADMSG;
    return version == VERSION ? fields_parse(line, header_fields, route) : -EPROTONOSUPPORT;
}

static int parse_server(const char *line, struct route *route)
{
    struct route_server *server = &route->server[route->count];
    bool is_primary = str_starts(line, "primary ");

    if (route->count == ROUTE_SERVERS_MAX || is_primary != (server == route_primary(route)))
        return -EBADMSG;
    if (fields_parse(line, is_primary ? primary_fields : replica_fields, server) || !server->port)
        return -EBADMSG;
    if (is_primary)
        server->is_stale = false;
    route->count++;
    return 0;
}

static int parse_line(const char *line, struct route *route)
{
    if (str_starts(line, "primary ") || str_starts(line, "replica "))
        return parse_server(line, route);
    if (!str_starts(line, "gate "))
        return 0;
    return fields_parse(line, gate_fields, route) || !route->gate_port ? -EBADMSG : 0;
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
    if (rc)
        return rc;
    return route->count && has_valid_names(route) ? 0 : -EBADMSG;
}

/* ---- Ordering ---- */

const struct route *route_table_find(const struct route_table *table, const char *resource)
{
    for (size_t i = 0; i < table->count; i++)
        if (str_eq(table->route[i].resource, resource))
            return &table->route[i];
    return nullptr;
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

static bool has_ended(const struct route *route, const struct route *known)
{
    if (route->epoch != known->epoch)
        return route->epoch < known->epoch;
    return known->serial == ROUTE_SERIAL_FINAL && route->serial < known->serial;
}

/* Of two routes with the same serial, the later counts: a node may lose and regain its primary. */
const struct route *route_table_update(struct route_table *table, const struct route *route,
                                       int64_t now_ms)
{
    const struct route *known = route_table_find(table, route->resource);
    size_t index = known ? (size_t)(known - table->route) : table->count;
    bool is_outdated = known && has_ended(route, known);

    if (index == ROUTE_RESOURCES_MAX)
        return nullptr;
    if (is_outdated && !route_table_is_abandoned(table, index, now_ms))
        return nullptr;
    table->heard_ms[index] = now_ms;
    if (known && !is_outdated && route->epoch == known->epoch && route->serial < known->serial)
        return nullptr;
    if (known && memcmp((const void *)known, (const void *)route, sizeof(*route)) == 0)
        return nullptr;
    table->count += !known;
    return memcpy(&table->route[index], route, sizeof(*route));
}

/* ---- Receipts ---- */

static const struct field receipt_fields[] = {
    FIELD("resource", struct route_receipt, resource, .is_required = true),
    FIELD("can-drain", struct route_receipt, can_drain, .is_required = true),
    FIELD("serial", struct route_receipt, serial, .is_required = true),
    {},
};

char *route_receipt_write(const struct route_receipt *receipt)
{
    cleanup_free char *fields = fields_format(receipt_fields, receipt);

    return xasprintf(RECEIPT_HEADER "%s", fields);
}

bool route_receipt_read(const char *text, struct route_receipt *receipt)
{
    return str_starts(text, RECEIPT_HEADER) && fields_parse(text, receipt_fields, receipt) == 0;
}
