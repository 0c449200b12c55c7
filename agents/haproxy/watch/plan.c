// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * A plan depends only on its arguments, so it can be repeated at any time.
 *
 * A new server needs a reload, because spare entries would clutter the statistics, and `add server`
 * ignores `default-server`. A new address or port needs none, so that a broken haproxy.cfg cannot
 * prevent leaving synchronous mode.
 */
#include "agents/haproxy/watch/plan.h"

#include "lib/base/str.h"
#include "lib/corosync/nodes.h"

void plan_clear(struct plan *plan)
{
    strlist_clear(&plan->disable);
    strlist_clear(&plan->enable);
    strlist_clear(&plan->to_disconnect);
    strlist_clear(&plan->readdress);
}

const char *plan_first_command(const struct plan *plan)
{
    if (plan->disable.count)
        return plan->disable.item[0];
    if (plan->enable.count)
        return plan->enable.item[0];
    return plan->readdress.count ? plan->readdress.item[0] : nullptr;
}

bool plan_is_empty(const struct plan *plan)
{
    return !plan_first_command(plan);
}

static bool is_in_backend(const struct haproxy_row *row, const struct backend *backend)
{
    return haproxy_row_is_server(row) && str_eq(row->field[HAPROXY_PROXY], backend->name);
}

/*
 * Sets `rows[i]` to HAProxy's server for the route's server `i`, or to NULL. Returns false if one
 * is missing. A primary that has none borrows the first, so that writes never wait for a reload.
 */
static bool assign_rows(const struct haproxy_stat *stat, const struct backend *backend,
                        const struct route *route, const struct haproxy_row **rows)
{
    const struct haproxy_row *first = nullptr;
    bool may_borrow = route_primary(route) && address_is_numeric(route->server->host) &&
                      backend->kind != BACKEND_REPLICAS;
    bool is_complete = true;

    for (size_t i = 0; i < route->count; i++) {
        cleanup_free char *name = backend_server_name(&route->server[i]);

        for_each_row (row, stat) {
            if (!first && is_in_backend(row, backend))
                first = row;
            if (is_in_backend(row, backend) && str_eq(row->field[HAPROXY_NAME], name))
                rows[i] = row;
        }
        is_complete = is_complete && (rows[i] || !name);
    }
    if (!rows[0] && may_borrow)
        rows[0] = first;
    return is_complete;
}

static void disable(struct plan *plan, const struct haproxy_row *row, bool must_disconnect)
{
    cleanup_free char *name = haproxy_row_name(row);
    bool is_enabled = !haproxy_row_has_status(row, "MAINT");

    if (is_enabled)
        strlist_add(&plan->disable, xasprintf("set server %s state maint;", name));
    if (must_disconnect && (is_enabled || haproxy_row_may_have_sessions(row)))
        strlist_add(&plan->to_disconnect, steal_pointer(&name));
}

/* Writers are sent to a server at once. For any other use, it has to pass its health check. */
static void enable(struct plan *plan, const struct haproxy_row *row, bool is_for_writes)
{
    cleanup_free char *name = haproxy_row_name(row);

    if (haproxy_row_has_status(row, "MAINT"))
        strlist_add(&plan->enable, xasprintf("set server %s state ready;set server %s health %s;",
                                             name, name, is_for_writes ? "up" : "down"));
}

static void limit_clients(struct plan *plan, const struct haproxy_row *row, int limit)
{
    cleanup_free char *name = haproxy_row_name(row);

    if (limit && limit != parse_leading(row->field[HAPROXY_LIMIT], INT32_MAX))
        strlist_add(&plan->enable, xasprintf("set maxconn server %s %d;", name, limit));
}

static void readdress(struct plan *plan, const struct haproxy_row *row,
                      const struct route_server *server, const struct backend_target *target)
{
    cleanup_free char *name = haproxy_row_name(row);

    disable(plan, row, true);
    strlist_add(&plan->readdress,
                xasprintf("set server %s check-port %d;set server %s addr %s port %d;", name,
                          target->check_port, name, server->host, target->port));
}

/*
 * Returns true if the clients of a disabled server must leave. Those of a primary stay until there
 * is another, because it may yet resume.
 */
static bool must_disconnect(const struct backend *backend, const struct route *route,
                            const struct route_server *server, const char *finishing)
{
    if (backend->kind != BACKEND_PRIMARY)
        return true;
    if (!route_primary(route) || server == route_primary(route))
        return false;
    return !server || !str_eq(server->node, finishing);
}

/* hold.lua refuses clients at once while no server of their backend has any weight. */
static void plan_refusal(struct plan *plan, const struct haproxy_row *row, bool is_standby)
{
    cleanup_free char *name = haproxy_row_name(row);

    if (haproxy_row_has_status(row, "MAINT") &&
        str_eq(row->field[HAPROXY_WEIGHT], "0") != is_standby)
        strlist_add(&plan->enable,
                    xasprintf("set server %s weight %d%%;", name, is_standby ? 0 : 100));
}

/*
 * Health checks that log in expect a primary that pings its replicas often, so they would reject
 * every server of a standby. All checks are suspended until there is a primary again.
 */
static void plan_check(struct plan *plan, const struct haproxy_row *row, const struct route *route,
                       bool should_pass)
{
    cleanup_free char *name = haproxy_row_name(row);
    bool is_checked = *row->field[HAPROXY_CHECK];

    if (haproxy_row_has_status(row, "MAINT"))
        return;
    if (route->is_standby && (is_checked || haproxy_row_has_status(row, "DOWN")))
        strlist_add(&plan->enable,
                    xasprintf("enable health %s;set server %s health up;disable health %s;", name,
                              name, name));
    else if (route_primary(route) && !is_checked)
        strlist_add(&plan->enable, xasprintf("enable health %s;set server %s health %s;", name,
                                             name, should_pass ? "up" : "down"));
}

static void plan_server(struct plan *plan, const struct haproxy_row *row,
                        const struct backend *backend, const struct route *route,
                        const struct route_server *server, struct transition transition)
{
    bool is_kept = backend->kind == BACKEND_HEALTH && transition.is_recent;
    struct backend_target target = {};

    if (server)
        target = backend_target(backend, route, server);
    limit_clients(plan, row, target.max_clients);
    if (backend->kind == BACKEND_PRIMARY)
        plan_refusal(plan, row, route->is_standby);
    else if (target.is_enabled)
        plan_check(plan, row, route,
                   backend->kind == BACKEND_REPLICAS || server == route_primary(route));
    if (server && !haproxy_row_has_address(row, server->host, target.port))
        readdress(plan, row, server, &target);
    else if (target.is_enabled)
        enable(plan, row, backend->kind == BACKEND_PRIMARY);
    else if (!is_kept)
        disable(plan, row, must_disconnect(backend, route, server, transition.finishing));
}

void plan_generated(struct plan *plan, const struct haproxy_stat *stat,
                    const struct backend *backend, const struct route *route,
                    struct transition transition)
{
    const struct haproxy_row *rows[ROUTE_SERVERS_MAX] = {};

    if (!assign_rows(stat, backend, route, rows))
        plan->lacks_server = true;
    for_each_row (row, stat) {
        size_t i = 0;

        while (i < route->count && rows[i] != row)
            i++;
        if (is_in_backend(row, backend))
            plan_server(plan, row, backend, route, i < route->count ? &route->server[i] : nullptr,
                        transition);
    }
}
