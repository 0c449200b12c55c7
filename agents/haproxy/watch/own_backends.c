// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * HAProxy's runtime API does not show health check rules, so the purpose of a backend is inferred
 * from the states of its servers.
 */
#include "agents/haproxy/watch/own_backends.h"

#include "agents/haproxy/server/bypass.h"
#include "lib/base/str.h"
#include <string.h>

/* The states of the route's servers in one backend. */
struct summary {
    bool has_primary, is_primary_up;
    bool has_replica_up, has_replica_down;
};

static bool is_own_server(const struct haproxy_row *row, const struct backends *generated)
{
    return haproxy_row_is_server(row) && !backends_find(generated, row->field[HAPROXY_PROXY]);
}

static const struct route_server *identify(const struct haproxy_row *row, const struct route *route)
{
    return bypass_identify(route, row->field[HAPROXY_NAME], row->field[HAPROXY_ADDRESS]);
}

/* Returns true if an own server has the address of one in the route. A NULL `backend` means any. */
static bool uses_addresses(const struct haproxy_stat *stat, const struct backends *generated,
                           const struct route *route, const char *backend)
{
    for_each_row (row, stat) {
        if (!is_own_server(row, generated) ||
            (backend && !str_eq(row->field[HAPROXY_PROXY], backend)))
            continue;
        if (bypass_identify(route, "", row->field[HAPROXY_ADDRESS]))
            return true;
    }
    return false;
}

/* Returns the server of the route that an own server leads to, or NULL. */
static const struct route_server *identify_own(const struct haproxy_stat *stat,
                                               const struct haproxy_row *row,
                                               const struct backends *generated,
                                               const struct route *route)
{
    const struct route_server *server =
        is_own_server(row, generated) ? identify(row, route) : nullptr;

    if (!server || uses_addresses(stat, generated, route, row->field[HAPROXY_PROXY]))
        return server;
    /* Beside a backend with our addresses, one with only our names belongs to another Redis. */
    return uses_addresses(stat, generated, route, nullptr) ? nullptr : server;
}

/* Returns false if an operator has put the server into maintenance or drain mode. */
static bool is_in_service(const struct haproxy_row *row)
{
    return !haproxy_row_has_status(row, "MAINT") && !haproxy_row_has_status(row, "DRAIN");
}

/* Returns true if the server has passed a health check, or has none. */
static bool is_confirmed_up(const struct haproxy_row *row)
{
    if (haproxy_row_has_status(row, "no check"))
        return true;
    return str_eq(row->field[HAPROXY_STATUS], "UP") && strstr(row->field[HAPROXY_CHECK], "OK");
}

/* Summarizes the backend of `member`, without the server of the node `ignored`. */
static struct summary summarize(const struct haproxy_stat *stat, const struct haproxy_row *member,
                                const struct route *route, const char *ignored,
                                bool (*is_up)(const struct haproxy_row *row))
{
    struct summary summary = {};

    for_each_row (row, stat) {
        bool is_sibling = str_eq(row->field[HAPROXY_PROXY], member->field[HAPROXY_PROXY]);
        const struct route_server *server = is_sibling ? identify(row, route) : nullptr;

        if (!server || !is_in_service(row))
            continue;
        if (server == route_primary(route)) {
            summary.has_primary = true;
            summary.is_primary_up |= is_up(row);
        } else if (!str_eq(server->node, ignored)) {
            summary.has_replica_up |= is_up(row);
            summary.has_replica_down |= !is_up(row);
        }
    }
    return summary;
}

/* ---- A promotion ---- */

static bool selects_primary(struct summary summary)
{
    if (!summary.has_primary || summary.has_replica_up)
        return false;
    return !summary.is_primary_up || summary.has_replica_down;
}

static void plan_primary(struct plan *plan, const struct haproxy_row *row)
{
    cleanup_free char *name = haproxy_row_name(row);

    if (haproxy_row_has_status(row, "DOWN"))
        strlist_add(&plan->enable, xasprintf("set server %s health up;", name));
}

static void plan_previous(struct plan *plan, const struct haproxy_row *row, bool is_switched)
{
    cleanup_free char *name = haproxy_row_name(row);

    if (is_switched && haproxy_row_is_up(row) && *row->field[HAPROXY_CHECK])
        strlist_add(&plan->disable, xasprintf("set server %s health down;", name));
    if (is_switched || !haproxy_row_is_up(row))
        strlist_add(&plan->to_disconnect, steal_pointer(&name));
}

void own_backends_plan(struct plan *plan, const struct haproxy_stat *stat,
                       const struct backends *generated, const struct route *route,
                       const char *previous)
{
    for_each_row (row, stat) {
        const struct route_server *server = identify_own(stat, row, generated, route);
        bool is_switched =
            server && is_in_service(row) &&
            selects_primary(summarize(stat, row, route, previous, haproxy_row_is_up));

        if (!server)
            continue;
        if (server == route_primary(route) && is_switched)
            plan_primary(plan, row);
        else if (server != route_primary(route) && str_eq(server->node, previous))
            plan_previous(plan, row, is_switched);
    }
}

/* ---- Incomplete replicas ---- */

static void plan_incomplete(struct plan *plan, const struct haproxy_row *row)
{
    cleanup_free char *name = haproxy_row_name(row);
    bool is_checked = *row->field[HAPROXY_CHECK];
    bool has_clients = haproxy_row_may_have_sessions(row);

    if (is_checked)
        strlist_add(&plan->disable,
                    xasprintf("disable health %s;set server %s health down;", name, name));
    /* A check that was in progress has marked it up again. The next pass starts over. */
    if (!is_checked && haproxy_row_is_up(row))
        strlist_add(&plan->enable, xasprintf("enable health %s;", name));
    if (is_checked || (has_clients && !haproxy_row_is_up(row)))
        strlist_add(&plan->to_disconnect, steal_pointer(&name));
}

static void plan_complete(struct plan *plan, const struct haproxy_row *row)
{
    cleanup_free char *name = haproxy_row_name(row);

    if (haproxy_row_has_status(row, "DOWN") && !*row->field[HAPROXY_CHECK])
        strlist_add(&plan->enable, xasprintf("enable health %s;", name));
}

void own_backends_plan_incomplete(struct plan *plan, const struct haproxy_stat *stat,
                                  const struct backends *generated, const struct route *route)
{
    for_each_row (row, stat) {
        const struct route_server *server = identify_own(stat, row, generated, route);

        if (server && server->is_incomplete)
            plan_incomplete(plan, row);
        else if (server)
            plan_complete(plan, row);
    }
}

/* ---- The survey ---- */

static bool has_servers(const struct haproxy_stat *stat, const char *proxy)
{
    for_each_row (row, stat)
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
    for_each_row (row, stat) {
        const char *proxy = row->field[HAPROXY_PROXY];

        if (haproxy_row_is_frontend(row) && (str_eq(proxy, backend) || !has_servers(stat, proxy)))
            return true;
    }
    return false;
}

struct own_backends own_backends_survey(const struct haproxy_stat *stat,
                                        const struct backends *generated, const struct route *route)
{
    bool serves = backends_route_writes(generated, route->resource);
    struct own_backends own = {};

    for_each_row (row, stat) {
        const char *backend = row->field[HAPROXY_PROXY];
        struct summary summary;

        if (!is_own_server(row, generated) ||
            !bypass_is_possible(route, serves, row->field[HAPROXY_NAME],
                                row->field[HAPROXY_ADDRESS]))
            continue;
        summary = summarize(stat, row, route, "", is_confirmed_up);
        if (!own.any)
            own.any = backend;
        if (!own.mixed && summary.is_primary_up && summary.has_replica_up)
            own.mixed = backend;
        if (!own.writes && summary.is_primary_up && !summary.has_replica_up &&
            receives_traffic(stat, backend))
            own.writes = backend;
    }
    if (own.writes || serves)
        own.mixed = nullptr;
    return own;
}
