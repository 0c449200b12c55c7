// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The agent applies these tests to a configuration before it is loaded, and haproxy-watch to the
 * running HAProxy.
 */
#include "agents/haproxy/server/bypass.h"

#include "agents/haproxy/server/stats.h"
#include "lib/base/str.h"
#include "lib/corosync/nodes.h"
#include "lib/ha/findings/findings.h"
#include <string.h>
#include <strings.h>

const struct route_server *bypass_identify(const struct route *route, const char *name,
                                           const char *address)
{
    const struct route_server *by_name = nullptr;
    int port = 0;
    cleanup_free char *host = haproxy_split_address(address, &port);

    for (const struct route_server *s = route->server; host && s < route->server + route->count;
         s++) {
        if (port == s->port && haproxy_same_host(host, s->host))
            return s;
        if (port == s->port && strcasecmp(name, s->node) == 0)
            by_name = s;
    }
    return by_name;
}

bool bypass_is_possible(const struct route *route, bool serves, const char *name,
                        const char *address)
{
    int port = 0;

    if (!serves)
        return bypass_identify(route, name, address);
    /* A variable, a Unix socket or the port that the client used could stand for any port. */
    if (!strstr(address, ":+"))
        free(haproxy_split_address(address, &port));
    for (size_t i = 0; i < route->count; i++)
        if (port <= 0 || port == route->server[i].port)
            return true;
    return false;
}

/* Returns the address with a numeric host if its name can be resolved. The caller frees it. */
static char *resolve(const struct route *route, const char *address)
{
    char numeric[HOST_SIZE];
    int port = 0;
    cleanup_free char *host = haproxy_split_address(address, &port);

    if (!host || strstr(address, ":+") || !bypass_is_possible(route, true, "", address))
        return xstrdup(address);
    snprintf(numeric, sizeof(numeric), "%s", host);
    (void)address_resolve(numeric, sizeof(numeric));
    return xasprintf("%s:%d", numeric, port);
}

const char *bypass_server_address(const struct strlist *line)
{
    size_t position = 0;

    if (str_eq(line->item[0], "dispatch"))
        position = 1;
    else if (str_eq(line->item[0], "server"))
        position = 2;
    else if (str_eq(line->item[0], "server-template"))
        position = 3;
    return position && position < line->count ? line->item[position] : nullptr;
}

static bool line_may_bypass(const struct route *route, bool serves, const struct strlist *line)
{
    const char *configured = bypass_server_address(line);
    cleanup_free char *address = configured ? resolve(route, configured) : nullptr;

    return address && bypass_is_possible(route, serves, line->item[1], address);
}

static const char *find_bypass(const struct route *route, bool serves,
                               const struct haproxy_sections *sections)
{
    for_each_section (section, sections)
        for_each_line (line, section)
            if (haproxy_section_is_backend(section) && line_may_bypass(route, serves, line))
                return section->name;
    return nullptr;
}

char *bypass_check_config(const struct backends *loaded, const struct haproxy_sections *sections)
{
    cleanup_free struct backends *declared = xcalloc(1, sizeof(*declared));

    backends_declare(declared, sections);
    for (size_t i = 0; i < loaded->routes.count; i++) {
        const struct route *route = &loaded->routes.route[i];
        bool serves = backends_route_writes(loaded, route->resource) ||
                      backends_route_writes(declared, route->resource);
        const char *backend = route->gate_port ? find_bypass(route, serves, sections) : nullptr;

        if (backend)
            return finding_reason(FINDING_HAPROXY_BYPASSES_GATE, "backend", backend);
    }
    return nullptr;
}
