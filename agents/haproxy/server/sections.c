// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Splits HAProxy's configuration into sections, and finds the write backends among them. HAProxy's
 * runtime API does not show health check rules, so they have to be read from the files.
 * Conditional blocks are not evaluated: the lines of all branches count.
 */
#include "haproxy/haproxy.h"

#include <string.h>

/* What the health checks of a backend require of a Redis server. */
enum required_role {
    ROLE_UNSPECIFIED, /* The section has no check rules. */
    ROLE_ANY,         /* Every server that responds passes. */
    ROLE_OTHER,       /* The checks look for replicas, or their purpose is unknown. */
    ROLE_PRIMARY,
};

/* ---- sections ---- */

static bool starts_section(const char *keyword)
{
    static const char *const keywords[] = {
        "global",    "defaults",    "frontend",  "backend", "listen", "peers",
        "resolvers", "userlist",    "mailers",   "program", "cache",  "ring",
        "fcgi-app",  "http-errors", "crt-store", "traces",  "acme",   "log-forward"};

    for (size_t i = 0; i < ARRAY_SIZE(keywords); i++)
        if (str_eq(keyword, keywords[i]))
            return true;
    return false;
}

const char *haproxy_option(const struct strlist *line, const char *keyword)
{
    const char *value = NULL;

    for (size_t i = 0; i + 1 < line->count; i++)
        if (str_eq(line->item[i], keyword))
            value = line->item[i + 1];
    return value;
}

/*
 * Returns the defaults section that applies, or NULL. A section inherits from the defaults that it
 * names with `from`, or else from the latest ones.
 */
static const struct haproxy_section *find_defaults(const struct haproxy_sections *earlier,
                                                   const struct strlist *header)
{
    const char *name = haproxy_option(header, "from");

    if (!name)
        return str_eq(header->item[0], "defaults") ? NULL : earlier->latest_defaults;
    for (const struct haproxy_section *section = earlier->first; section; section = section->next)
        if (str_eq(section->kind, "defaults") && str_eq(section->name, name))
            return section;
    return NULL;
}

void haproxy_sections_add_line(struct haproxy_sections *sections, const struct strlist *line)
{
    struct haproxy_section *section = sections->last;

    if (starts_section(line->item[0])) {
        section = xcalloc(1, sizeof(*section));
        section->kind = xstrdup(line->item[0]);
        section->name = xstrdup(line->item[1]);
        section->defaults = find_defaults(sections, line);
        if (str_eq(section->kind, "defaults"))
            sections->latest_defaults = section;
        *(sections->last ? &sections->last->next : &sections->first) = section;
        sections->last = section;
        return;
    }
    if (!section)
        return;
    section->line = reallocarray(section->line, section->count + 1, sizeof(*section->line));
    if (!section->line)
        abort();
    section->line[section->count] = (struct strlist){0};
    for (size_t i = 0; i < line->count; i++)
        strlist_add(&section->line[section->count], xstrdup(line->item[i]));
    section->count++;
}

void haproxy_sections_clear(struct haproxy_sections *sections)
{
    while (sections->first) {
        struct haproxy_section *section = sections->first;

        sections->first = section->next;
        for (size_t i = 0; i < section->count; i++)
            strlist_clear(&section->line[i]);
        free(section->line);
        free(section->kind);
        free(section->name);
        free(section);
    }
    *sections = (struct haproxy_sections){0};
}

bool haproxy_section_is_backend(const struct haproxy_section *section)
{
    return section->name && (str_eq(section->kind, "backend") || str_eq(section->kind, "listen"));
}

bool haproxy_section_holds_connections(const struct haproxy_section *section)
{
    for (; section; section = section->defaults)
        for_each_line (line, section)
            if (strlist_contains(line, "lua.redis-ha-hold"))
                return true;
    return false;
}

/* ---- health checks ---- */

/* Fields such as master_link_status appear in the INFO output of replicas. */
static bool names_primary_role(const char *pattern)
{
    for (const char *at = pattern; (at = strstr(at, "master")); at++)
        if (at[strlen("master")] != '_')
            return true;
    return false;
}

static enum required_role role_of_expect_rule(const struct strlist *line)
{
    const char *pattern = haproxy_option(line, "string");

    if (!pattern)
        pattern = haproxy_option(line, "rstring");
    if (!pattern)
        return ROLE_OTHER;

    bool names_replica = strstr(pattern, "slave") || strstr(pattern, "master_");
    bool accepts_replica = names_replica && strchr(pattern, '|');

    if (strlist_contains(line, "!") && str_eq(pattern, "role:slave"))
        return ROLE_PRIMARY;
    if (!strlist_contains(line, "!") && names_primary_role(pattern) && !accepts_replica)
        return ROLE_PRIMARY;
    return names_replica || strstr(pattern, "master") ? ROLE_OTHER : ROLE_ANY;
}

static enum required_role role_of_line(const struct strlist *line)
{
    const char *keyword = line->item[0], *argument = line->item[1];

    if (str_eq(keyword, "tcp-check"))
        return str_eq(argument, "expect") ? role_of_expect_rule(line) : ROLE_ANY;
    if (!str_eq(keyword, "option"))
        return ROLE_UNSPECIFIED;
    if (str_eq(argument, "redis-check"))
        return ROLE_ANY;
    if (str_eq(argument, "httpchk") || str_eq(argument, "external-check"))
        return ROLE_OTHER;
    return ROLE_UNSPECIFIED;
}

/*
 * Returns the role that the health check requires. A server must pass all rules, so the strictest
 * one decides.
 */
static enum required_role role_of_rules(const struct haproxy_section *section)
{
    enum required_role role = ROLE_UNSPECIFIED;

    for (; section && role == ROLE_UNSPECIFIED; section = section->defaults) {
        for_each_line (line, section) {
            enum required_role of_line = role_of_line(line);

            if (of_line > role)
                role = of_line;
        }
    }
    return role == ROLE_UNSPECIFIED ? ROLE_ANY : role;
}

bool haproxy_section_has_server_option(const struct haproxy_section *section, const char *keyword)
{
    for (; section; section = section->defaults) {
        for_each_line (line, section) {
            bool describes_server = str_eq(line->item[0], "server") ||
                                    str_eq(line->item[0], "server-template") ||
                                    str_eq(line->item[0], "default-server");

            if (describes_server && strlist_contains(line, keyword))
                return true;
        }
    }
    return false;
}

static enum required_role role_of_backend(const struct haproxy_section *backend)
{
    enum required_role role = ROLE_ANY;

    if (haproxy_section_has_server_option(backend, "track"))
        return ROLE_OTHER;
    if (haproxy_section_has_server_option(backend, "check"))
        role = role_of_rules(backend);
    if (role == ROLE_ANY && haproxy_section_has_server_option(backend, "agent-check"))
        return ROLE_OTHER;
    return role;
}

/* ---- write backends ---- */

static bool line_refers_to(const struct strlist *line, const char *backend)
{
    const char *keyword = line->item[0], *target = line->item[1];
    const char *tracked = haproxy_option(line, "track");

    if (str_eq(keyword, "use_backend") && target && strpbrk(target, "%$"))
        return true; /* The name is computed at run time, so it can be any backend. */
    if (str_eq(keyword, "use_backend") || str_eq(keyword, "default_backend"))
        return str_eq(target, backend);
    return str_starts(tracked, backend) && tracked[strlen(backend)] == '/';
}

/*
 * Returns true if clients are sent to the backend. A backend that only feeds <haproxy>-status
 * carries no traffic. It has to keep its own slow checks, which stop the virtual IP from moving
 * during a failover.
 */
static bool carries_traffic(const struct haproxy_sections *sections,
                            const struct haproxy_section *backend)
{
    if (str_eq(backend->kind, "listen"))
        return true;
    for (const struct haproxy_section *section = sections->first; section; section = section->next)
        for_each_line (line, section)
            if (line_refers_to(line, backend->name))
                return true;
    return false;
}

void haproxy_write_backends(const struct haproxy_sections *sections, const char *parameter,
                            struct strlist *names)
{
    for (const struct haproxy_section *section = sections->first; section;
         section = section->next) {
        if (!haproxy_section_is_backend(section))
            continue;

        enum required_role role = role_of_backend(section);
        bool is_for_writes =
            role == ROLE_PRIMARY || (role == ROLE_ANY && str_eq(section->name, parameter));

        if (is_for_writes && carries_traffic(sections, section))
            strlist_add(names, xstrdup(section->name));
    }
}
