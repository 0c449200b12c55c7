// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Splits HAProxy's configuration into sections, for what its runtime API does not show.
 */
#include "lib/ha/routing/haproxy_sections.h"

#include "lib/base/str.h"
#include "lib/ha/routing/haproxy_files.h"
#include <string.h>

static bool starts_section(const char *keyword)
{
    static const char *const keywords[] = {
        "global",      "defaults",       "frontend",       "backend",     "listen",
        "peers",       "resolvers",      "userlist",       "mailers",     "program",
        "cache",       "ring",           "fcgi-app",       "http-errors", "crt-store",
        "traces",      "acme",           "log-forward",    "log-profile", "loggers",
        "healthcheck", "http-hardening", "namespace_list", nullptr};

    return str_is_one_of(keyword, keywords);
}

const char *haproxy_option(const struct strlist *line, const char *keyword)
{
    const char *value = nullptr;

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
        return str_eq(header->item[0], "defaults") ? nullptr : earlier->latest_defaults;
    for_each_section (section, earlier)
        if (str_eq(section->kind, "defaults") && str_eq(section->name, name))
            return section;
    return nullptr;
}

static void add_line(struct haproxy_sections *sections, const struct strlist *line)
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
    section->line = xreallocarray(section->line, section->count + 1, sizeof(*section->line));
    section->line[section->count] = (struct strlist){};
    for (size_t i = 0; i < line->count; i++)
        strlist_add(&section->line[section->count], xstrdup(line->item[i]));
    section->count++;
}

static char *add_to_sections(const struct strlist *line, void *sections)
{
    add_line(sections, line);
    return nullptr;
}

void haproxy_sections_add_text(struct haproxy_sections *sections, const char *text)
{
    free(haproxy_search_text("", text, add_to_sections, sections));
}

void haproxy_sections_add_files(struct haproxy_sections *sections, const struct strlist *files)
{
    free(haproxy_search_files(files, add_to_sections, sections));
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
    *sections = (struct haproxy_sections){};
}

bool haproxy_has_global(const struct haproxy_sections *sections, const char *keyword)
{
    for_each_section (section, sections)
        for_each_line (line, section)
            if (str_eq(section->kind, "global") && str_eq(line->item[0], keyword))
                return true;
    return false;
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

/* A check may name the role in a regular expression, such as `role:(primary|master)`. */
#define ROLE_IS(name) "role[^a-z]+([a-z]+[|])*" name

static enum haproxy_role expected_role(const struct strlist *line)
{
    bool is_negated = strlist_contains(line, "!");

    if (!str_eq(line->item[1], "expect"))
        return HAPROXY_ROLE_ANY;
    for (size_t i = 2; i < line->count; i++) {
        bool names_primary = str_matches(line->item[i], ROLE_IS("master"));
        bool names_replica = str_matches(line->item[i], ROLE_IS("slave"));

        if (names_primary && !names_replica)
            return is_negated ? HAPROXY_ROLE_REPLICA : HAPROXY_ROLE_PRIMARY;
        if (names_replica && !names_primary)
            return is_negated ? HAPROXY_ROLE_PRIMARY : HAPROXY_ROLE_REPLICA;
        if (strstr(line->item[i], "master_link_status:up") && !is_negated)
            return HAPROXY_ROLE_REPLICA;
    }
    return HAPROXY_ROLE_ANY;
}

/* A section that has tcp-check rules of its own inherits none. */
enum haproxy_role haproxy_section_checked_role(const struct haproxy_section *section)
{
    for (bool has_rules = false; section && !has_rules; section = section->defaults) {
        for_each_line (line, section) {
            if (!str_eq(line->item[0], "tcp-check"))
                continue;
            has_rules = true;
            if (expected_role(line) != HAPROXY_ROLE_ANY)
                return expected_role(line);
        }
    }
    return HAPROXY_ROLE_ANY;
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
