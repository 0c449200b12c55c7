// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * A server that must get no clients is `disabled`. No health check can undo that state.
 */
#include "agents/haproxy/server/backends.h"

#include "agents/haproxy/server/hold.h"
#include "agents/haproxy/server/stats.h"
#include "lib/base/str.h"
#include "lib/corosync/nodes.h"
#include "lib/ha/resource/state_file.h"
#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

constexpr int LOCK_POLL_MS = 2;

/* A route's message follows on the same line, with tabs in place of its newlines. */
#define ROUTE_COMMENT "# route: "

#define READINESS_KEYWORD "readiness"
#define READY_LINE        "    server " HAPROXY_READINESS_SERVER " 127.0.0.1:1 no-check"

#define HOLD_RULES                                                                                 \
    ".if defined(" HOLD_VARIABLE ")\n"                                                             \
    "    tcp-request inspect-delay 20s\n"                                                          \
    "    tcp-request content lua.redis-ha-hold\n"                                                  \
    ".endif\n"

/* This matches the port from which other sites replicate, by its number or its name in `setup`. */
#define IS_REPLICATION "{ dst_port 6383 } || { fe_name -m end replication-port }"

static const struct {
    const char *keyword, *rules;
} kinds[] = {
    [BACKEND_PRIMARY] = {"primary-of", HOLD_RULES},
    [BACKEND_REPLICAS] = {"replicas-of", ""},
    [BACKEND_HEALTH] = {"health-of", "    tcp-request content reject\n"},
};

/* ---- Servers ---- */

struct backend_target backend_target(const struct backend *backend, const struct route *route,
                                     const struct route_server *server)
{
    bool is_primary = server == route_primary(route);
    struct backend_target target = {
        .port = server->port, .check_port = server->port, .is_enabled = true};

    if (backend->kind == BACKEND_REPLICAS)
        target.is_enabled = !is_primary && !server->is_stale;
    if (backend->kind == BACKEND_HEALTH)
        target.is_enabled = is_primary || route->is_standby;
    if (backend->kind == BACKEND_PRIMARY) {
        target.is_enabled = is_primary && route->state == ROUTE_OPEN;
        target.max_clients = route->max_clients;
    }
    if (backend->kind == BACKEND_PRIMARY && route->gate_port)
        target.port = route->gate_port;
    /* The route does not show that a replica's gate has failed. */
    if (backend->kind == BACKEND_REPLICAS && route_gates_readers(route))
        target.port = target.check_port = route->gate_port;
    return target;
}

/* Returns true for the characters that HAProxy allows in a name. */
static bool is_name_character(char c)
{
    return isalnum((unsigned char)c) || strchr("-_.:", c);
}

char *backend_server_name(const struct route_server *server)
{
    char *name = address_is_numeric(server->host) ? xstrdup(server->node) : nullptr;

    for (char *c = name; c && *c; c++)
        if (!is_name_character(*c))
            *c = '_';
    return name;
}

/* ---- Declarations ---- */

const struct backend *backends_find(const struct backends *backends, const char *name)
{
    for_each_backend (backend, backends)
        if (str_eq(backend->name, name))
            return backend;
    return nullptr;
}

bool backends_route_writes(const struct backends *backends, const char *resource)
{
    for_each_backend (backend, backends)
        if (backend->kind == BACKEND_PRIMARY && str_eq(backend->resource, resource))
            return true;
    return false;
}

void backends_list_holding(const struct backends *backends, struct strlist *names)
{
    for_each_backend (backend, backends)
        if (backend->kind == BACKEND_PRIMARY)
            strlist_add(names, xstrdup(backend->name));
}

/* Adds the backend that a `defaults` section of this name declares, if any. */
static void declare(struct backends *backends, const char *defaults)
{
    struct backend backend;
    char keyword[16];
    int parts = sscanf(defaults, "%255[^:]:%15[^:]:%255s", backend.name, keyword, backend.resource);

    if (parts == 2 && str_eq(keyword, READINESS_KEYWORD))
        memcpy(backends->readiness, backend.name, sizeof(backend.name));
    if (parts != 3)
        return;
    /* Both branches of a conditional block may declare the same backend. */
    if (backends->count == BACKENDS_MAX || backends_find(backends, backend.name))
        return;
    for (size_t i = 0; i < ARRAY_SIZE(kinds); i++) {
        backend.kind = (enum backend_kind)i;
        if (str_eq(keyword, kinds[i].keyword))
            backends->backend[backends->count++] = backend;
    }
}

void backends_declare(struct backends *backends, const struct haproxy_sections *sections)
{
    backends->count = 0;
    *backends->readiness = '\0';
    backends->loads_hold = !hold_precedes_config(sections);
    backends->sets_conversion = hold_may_set_conversion(sections);
    for_each_section (section, sections)
        if (str_eq(section->kind, "defaults") && section->name)
            declare(backends, section->name);
}

/* ---- Ports ---- */

/* Adds the ports of a section's `bind` lines, each of which has a list of ADDRESS:PORT. */
static void add_ports(const struct haproxy_section *section, const char *resource,
                      struct strlist *pairs)
{
    for_each_line (line, section) {
        cleanup_free char *list = str_eq(line->item[0], "bind") ? xstrdup(line->item[1]) : nullptr;
        char *rest = list, *address;

        while ((address = strsep(&rest, ","))) {
            const char *colon = strrchr(address, ':');
            int port = colon ? (int)parse_leading(colon + 1, UINT16_MAX) : -1;
            cleanup_free char *pair = xasprintf("%d=%s", port, resource);

            if (port > 0 && !strlist_contains(pairs, pair))
                strlist_add(pairs, steal_pointer(&pair));
        }
    }
}

/* A read port may fall back on the primary, so only the default backend marks a write port. */
static bool leads_to(const char *directive, enum backend_kind kind, enum backend_ports wanted)
{
    bool is_default = str_eq(directive, "default_backend");

    if (wanted == PORTS_FOR_WRITES)
        return is_default && kind == BACKEND_PRIMARY;
    if (wanted == PORTS_FOR_READS)
        return is_default && kind == BACKEND_REPLICAS;
    return (is_default || str_eq(directive, "use_backend")) && kind != BACKEND_HEALTH;
}

void backends_list_ports(const struct backends *backends, const struct haproxy_sections *sections,
                         enum backend_ports wanted, struct strlist *pairs)
{
    for_each_section (section, sections) {
        for_each_line (line, section) {
            const struct backend *backend = backends_find(backends, line->item[1]);

            if (backend && leads_to(line->item[0], backend->kind, wanted))
                add_ports(section, backend->resource, pairs);
        }
    }
}

int backends_find_readiness_port(const struct backends *backends,
                                 const struct haproxy_sections *sections)
{
    cleanup_free char *fetch = xasprintf("nbsrv(%s)", backends->readiness);
    cleanup_strlist struct strlist pairs = {};

    for_each_section (section, sections) {
        for_each_line (line, section) {
            if (strlist_contains(line, fetch))
                add_ports(section, backends->readiness, &pairs);
        }
    }
    return pairs.count ? (int)parse_leading(pairs.item[0], UINT16_MAX) : 0;
}

/* ---- The file ---- */

static void replace_all(char *text, char from, char to)
{
    while ((text = strchr(text, from)))
        *text = to;
}

static void format_route(const struct route *route, struct strlist *lines)
{
    cleanup_free char *message = route_write(route);

    if (!message)
        return;
    replace_all(message, '\n', '\t');
    strlist_add(lines, xasprintf(ROUTE_COMMENT "%s\n", message));
}

static void format_global(const struct backends *backends, struct strlist *lines)
{
    cleanup_strlist struct strlist names = {};

    backends_list_holding(backends, &names);
    if (!backends->loads_hold || !names.count)
        return;
    strlist_add(lines, xstrdup("\nglobal\n"));
    strlist_add(lines, hold_directives(&names, backends->sets_conversion));
}

/*
 * The full sync of Redis 8 opens a second connection, as does Valkey's dual-channel replication,
 * and fails unless both reach the same server. So replication goes to the first usable server by
 * name. Unlike a hash of the source, that also holds behind NAT, and across the nodes of a load
 * balancer.
 */
static void format_replication_rules(const struct route *route, struct strlist *lines)
{
    cleanup_strlist struct strlist names = {};

    for (size_t i = 0; i < route->count; i++) {
        char *name = backend_server_name(&route->server[i]);

        if (name)
            strlist_add(&names, name);
    }
    strlist_sort(&names);
    for (size_t i = 0; i < names.count; i++)
        strlist_add(lines, xasprintf("    use-server %s if " IS_REPLICATION "\n", names.item[i]));
}

static void format_backend(const struct backend *backend, const struct route *route,
                           struct strlist *lines)
{
    size_t before;

    strlist_add(lines, xasprintf("\nbackend %s from %s:%s:%s\n%s", backend->name, backend->name,
                                 kinds[backend->kind].keyword, backend->resource,
                                 kinds[backend->kind].rules));
    if (route && backend->kind == BACKEND_REPLICAS)
        format_replication_rules(route, lines);
    before = lines->count;
    for (size_t i = 0; route && i < route->count; i++) {
        const struct route_server *server = &route->server[i];
        struct backend_target target = backend_target(backend, route, server);
        cleanup_free char *name = backend_server_name(server);
        cleanup_free char *limit = xasprintf(" maxconn %d", target.max_clients);

        if (name)
            strlist_add(lines,
                        xasprintf("    server %s %s:%d check port %d%s%s\n", name, server->host,
                                  target.port, target.check_port, target.max_clients ? limit : "",
                                  target.is_enabled ? "" : " disabled"));
    }
    /* A primary can use this server until a reload has given it one of its own. */
    if (lines->count == before)
        strlist_add(lines, xstrdup("    server unassigned 127.0.0.1:1 check port 1 disabled\n"));
}

char *backends_format(const struct backends *backends)
{
    cleanup_strlist struct strlist lines = {};

    strlist_add(&lines, xstrdup("# Generated by ocf:redis-ha:haproxy. Changes are overwritten.\n"));
    for (size_t i = 0; i < backends->routes.count; i++)
        format_route(&backends->routes.route[i], &lines);
    format_global(backends, &lines);
    for_each_backend (backend, backends)
        format_backend(backend, route_table_find(&backends->routes, backend->resource), &lines);
    if (*backends->readiness)
        strlist_add(&lines,
                    xasprintf("\nbackend %s from %s:" READINESS_KEYWORD "\n" READY_LINE "%s\n",
                              backends->readiness, backends->readiness,
                              backends->is_ready ? "" : " disabled"));
    return strlist_join((const char *const *)lines.item, "", "");
}

static void parse_route(char *message, struct route_table *routes)
{
    struct route route;

    replace_all(message, '\t', '\n');
    if (route_read(message, strlen(message), &route) == 0)
        (void)route_table_update(routes, &route, clock_ms());
}

struct backends *backends_parse(const char *text)
{
    struct backends *backends = xcalloc(1, sizeof(*backends));
    cleanup_free char *copy = xstrdup(text);
    char *rest = copy, *line;

    while ((line = strsep(&rest, "\n"))) {
        if (str_starts(line, ROUTE_COMMENT))
            parse_route(line + strlen(ROUTE_COMMENT), &backends->routes);
        else if (str_starts(line, "backend "))
            declare(backends, strrchr(line, ' ') + 1);
        else if (str_eq(line, READY_LINE))
            backends->is_ready = true;
        else if (str_starts(line, HOLD_LOAD_LINE))
            backends->loads_hold = true;
        else if (str_starts(line, HOLD_CONVERSION_LINE))
            backends->sets_conversion = true;
    }
    return backends;
}

struct backends *backends_load(const char *run_dir)
{
    cleanup_free char *text = state_file_read(run_dir, BACKENDS_FILE);

    return backends_parse(text);
}

int backends_save(const char *run_dir, const struct backends *backends)
{
    cleanup_free char *text = backends_format(backends);

    return state_file_write(run_dir, BACKENDS_FILE, text);
}

/* The directory is locked, because the file is replaced with each change. */
int backends_lock(const char *run_dir, struct deadline deadline)
{
    int fd = open(run_dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

    if (fd < 0)
        return -errno;
    while (flock(fd, LOCK_EX | LOCK_NB) < 0) {
        if (!deadline_sleep(deadline, LOCK_POLL_MS)) {
            close(fd);
            return -ETIMEDOUT;
        }
    }
    return fd;
}
