// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * If HAProxy serves several resources, each field describes the first that has the problem.
 */
#include "agents/haproxy/watch/diagnostics.h"

#include "agents/haproxy/server/bypass.h"
#include "agents/haproxy/server/hold.h"
#include "agents/haproxy/watch/own_backends.h"
#include "lib/base/str.h"
#include "lib/ha/routing/haproxy_diagnostics.h"
#include <string.h>

/*
 * Describes a check that has marked the primary DOWN, as in "L7RSP for writes/n2 at
 * 192.0.2.12:6379: TCPCHK did not match content ...", or returns NULL. `backend` limits the search
 * unless it is NULL. The caller frees the result.
 */
static char *find_failed_check(const struct haproxy_stat *stat, const struct route *route,
                               const char *backend)
{
    for_each_row (row, stat) {
        const char *const *field = row->field;
        const char *result = strchr(field[HAPROXY_CHECK], 'L'), *text = field[HAPROXY_CHECK_TEXT];

        if (!haproxy_row_has_status(row, "DOWN") || !result || strstr(result, "OK"))
            continue;
        if (backend && !str_eq(field[HAPROXY_PROXY], backend))
            continue;
        if (bypass_identify(route, field[HAPROXY_NAME], field[HAPROXY_ADDRESS]) == route->server)
            return xasprintf("%s for %s/%s at %s: %s", result, field[HAPROXY_PROXY],
                             field[HAPROXY_NAME], field[HAPROXY_ADDRESS], text + strspn(text, " "));
    }
    return nullptr;
}

/* Returns false only if HAProxy says that no backend uses the action of hold.lua. */
static bool holds_connections(const struct haproxy_server *server)
{
    cleanup_free char *reply = nullptr;

    return haproxy_request(server->socket, "show env " HOLD_VARIABLE,
                           deadline_in(HAPROXY_REQUEST_MS), &reply) ||
           str_starts(reply, HOLD_VARIABLE "=");
}

void diagnostics_write(const struct haproxy_server *server, const struct haproxy_stat *stat,
                       const struct backends *backends, bool *was_mixed)
{
    const char *run_dir = server->context->run_dir, *mixed = nullptr, *writes = nullptr;
    cleanup_free char *failed_check = nullptr, *list = nullptr;
    cleanup_strlist struct strlist served = {};
    struct haproxy_diagnostics diagnostics;
    struct state_edit edit;
    bool lacks_hold;

    for (size_t i = 0; i < backends->routes.count; i++) {
        const struct route *route = &backends->routes.route[i];
        struct own_backends own = own_backends_survey(stat, backends, route);

        if (own.any || backends_route_writes(backends, route->resource))
            strlist_add(&served, xstrdup(route->resource));
        if (!failed_check && route_primary(route))
            failed_check = find_failed_check(stat, route, server->params->backend);
        mixed = mixed ? mixed : own.mixed;
        writes = writes ? writes : own.writes;
    }
    list = strlist_join((const char *const *)served.item, " ", " ");
    lacks_hold = writes && !holds_connections(server);

    edit = haproxy_diagnostics_edit(run_dir, &diagnostics);
    if (*list)
        str_replace(&diagnostics.resources, list);
    str_replace(&diagnostics.failed_check, failed_check);
    str_replace(&diagnostics.mixed, *was_mixed ? mixed : nullptr);
    str_replace(&diagnostics.not_holding, lacks_hold ? writes : nullptr);
    (void)state_edit_commit(&edit);
    *was_mixed = mixed;
}
