// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Lines are compared as text, and never interpreted. Whatever is not recognized counts as lost, so
 * that the operator is told.
 */
#include "agents/cli/verbs/setup/haproxy_file.h"

#include "lib/corosync/nodes.h"
#include "lib/ha/text/format.h"
#include <fnmatch.h>
#include <string.h>

#define BLANKS       " \t\r"
#define STATS_SOCKET "stats socket *"

static struct strlist split_lines(const char *text)
{
    struct strlist lines = {};

    while (*text) {
        size_t length = strcspn(text, "\n");

        strlist_add(&lines, xasprintf("%.*s", (int)length, text));
        text += length + (text[length] == '\n');
    }
    return lines;
}

/* Returns the lines without indentation. A comment becomes an empty line. */
static struct strlist split_directives(const char *text)
{
    struct strlist lines = split_lines(text);

    for (size_t i = 0; i < lines.count; i++) {
        char *line = lines.item[i];
        const char *start = line + strspn(line, BLANKS);

        memmove(line, start, strlen(start) + 1);
        if (*line == '#')
            *line = '\0';
    }
    return lines;
}

static bool matches(const char *line, const char *pattern)
{
    return fnmatch(pattern, line, 0) == 0;
}

/* Returns the first line that matches the pattern, or NULL. */
static const char *find_line(const struct strlist *lines, const char *pattern)
{
    for (size_t i = 0; i < lines->count; i++) {
        if (matches(lines->item[i], pattern))
            return lines->item[i];
    }
    return nullptr;
}

bool haproxy_file_has_generated_backends(const char *text)
{
    cleanup_strlist struct strlist lines = split_directives(text);

    return find_line(&lines, "defaults[ \t]*:primary-of:*");
}

bool haproxy_file_has_readiness(const char *text)
{
    cleanup_strlist struct strlist lines = split_directives(text);

    return find_line(&lines, "defaults[ \t]*:readiness*");
}

/* Returns ADDRESS:PORT of a bind line, with the address in its canonical form, or else NULL. */
static const char *bound_endpoint(const char *line)
{
    const char *endpoint, *colon, *address;

    if (!str_starts(line, "bind "))
        return nullptr;
    line += strlen("bind ");
    endpoint = text_format("%.*s", (int)strcspn(line, BLANKS), line);
    colon = strrchr(endpoint, ':');
    if (!colon)
        return nullptr;
    address = text_format("%.*s", (int)(colon - endpoint), endpoint);
    return text_format("%s%s", text_own(address_canonical(address)), colon);
}

bool haproxy_file_binds(const char *text, const char *ip, int port)
{
    cleanup_strlist struct strlist lines = split_directives(text);

    for (size_t i = 0; i < lines.count; i++) {
        if (str_eq(bound_endpoint(lines.item[i]), text_format("%s:%d", ip, port)))
            return true;
    }
    return false;
}

/* ---- Merging ---- */

/* Returns all bind lines of the first proxy that listens on `port`, or "" if there is none. */
static const char *bind_lines(const struct strlist *previous, const char *port)
{
    const char *pattern = text_format("bind *:%s[ \t]*", port), *result = "";
    bool has_port = false;

    for (size_t i = 0; i < previous->count; i++) {
        const char *line = previous->item[i];

        if (str_starts(line, "listen") || str_starts(line, "frontend")) {
            if (has_port)
                break;
            result = "";
        } else if (str_starts(line, "bind ")) {
            result = text_format("%s    %s\n", result, line);
            has_port |= matches(text_format("%s ", line), pattern);
        }
    }
    return has_port ? result : "";
}

/* Returns what takes the place of a directive of the generated file. */
static const char *merge_directive(const char *directive, const struct strlist *previous)
{
    const char *socket = find_line(previous, STATS_SOCKET);

    return socket && matches(directive, STATS_SOCKET) ? socket : directive;
}

static const char *port_of(const char *frontend)
{
    if (str_eq(frontend, "frontend write-port"))
        return "6380";
    if (str_eq(frontend, "frontend ready-port"))
        return "6382";
    return str_eq(frontend, "frontend replication-port") ? "6383" : "6381";
}

const char *haproxy_file_merge(const char *generated, const char *previous)
{
    cleanup_strlist struct strlist lines = split_lines(generated), old = split_directives(previous);
    const char *result = "", *binds = "";

    for (size_t i = 0; i < lines.count; i++) {
        const char *line = lines.item[i];
        int indent = (int)strspn(line, BLANKS);
        const char *directive = merge_directive(line + indent, &old);
        bool is_bind = str_starts(directive, "bind ") || str_starts(directive, "#bind ");

        if (!(is_bind && *binds))
            result = text_format("%s%.*s%s\n", result, indent, line, directive);
        if (str_starts(line, "frontend ")) {
            binds = bind_lines(&old, port_of(line));
            result = text_format("%s%s", result, binds);
        }
    }
    return result;
}

/* ---- What is lost ---- */

/* Returns true for a server without options of its own, which a generated backend replaces. */
static bool is_plain_server(const char *line)
{
    int end = 0;

    return sscanf(line, "server %*s %*s check%n", &end) == 0 && end && !line[end];
}

static bool is_lost(const char *line, const struct strlist *merged)
{
    return *line && !strlist_contains(merged, line) && !is_plain_server(line);
}

const char *haproxy_file_lost_lines(const char *merged, const char *previous)
{
    cleanup_strlist struct strlist kept = split_directives(merged),
                                   old = split_directives(previous);
    const char *result = "";

    for (size_t i = 0; i < old.count; i++) {
        size_t first = i;

        if (!is_lost(old.item[i], &kept))
            continue;
        while (i + 1 < old.count && is_lost(old.item[i + 1], &kept))
            i++;
        result = text_format("%s%s%zu", result, *result ? ", " : "", first + 1);
        if (i > first)
            result = text_format("%s-%zu", result, i + 1);
    }
    return result;
}
