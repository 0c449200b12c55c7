// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Follows `setenv` and the conditional blocks through the files. HAProxy itself evaluates the
 * conditions.
 */
#include "agents/haproxy/server/variables.h"

#include "lib/base/str.h"
#include "lib/ha/routing/haproxy_files.h"
#include "lib/process/run.h"
#include <ctype.h>
#include <string.h>

constexpr int BLOCKS_MAX = 100; /* HAProxy accepts no deeper nesting. */

enum branch {
    BRANCH_ACTIVE,
    BRANCH_UNKNOWN, /* It counts as active, but a later one may be so too. */
    BRANCH_SKIPPED, /* A later one may be active. */
    BRANCH_CLOSED,  /* An earlier one was active, or the enclosing one is not. */
};

struct scan {
    const struct haproxy_server *server;
    struct strlist variables;
    enum branch branches[BLOCKS_MAX + 1]; /* The first is for the lines outside all blocks. */
    int depth;
};

static bool is_active(enum branch branch)
{
    return branch == BRANCH_ACTIVE || branch == BRANCH_UNKNOWN;
}

/* HAProxy 2.4 lacks -cc, and prints its usage. */
static enum branch evaluate(const struct scan *scan, const char *condition)
{
    const char *const argv[] = {scan->server->binary, "-W", "-cc", condition, nullptr};
    const struct run_options options = {.environment = &scan->variables,
                                        .deadline = scan->server->context->deadline,
                                        .is_server = true};
    cleanup_run struct run_result result = {};

    if (run_program_as(&options, argv, &result) || !str_is_empty(result.output))
        return BRANCH_UNKNOWN;
    return result.exit_code == 0 ? BRANCH_ACTIVE : BRANCH_SKIPPED;
}

static void follow_blocks(struct scan *scan, const struct strlist *line)
{
    const char *keyword = line->item[0];
    enum branch *branch = &scan->branches[scan->depth];
    bool is_decided = *branch == BRANCH_ACTIVE || *branch == BRANCH_CLOSED;

    if (str_eq(keyword, ".if") && scan->depth < BLOCKS_MAX)
        scan->branches[++scan->depth] =
            is_active(*branch) ? evaluate(scan, line->item[1]) : BRANCH_CLOSED;
    else if (str_eq(keyword, ".elif"))
        *branch = is_decided ? BRANCH_CLOSED : evaluate(scan, line->item[1]);
    else if (str_eq(keyword, ".else"))
        *branch = is_decided ? BRANCH_CLOSED : BRANCH_ACTIVE;
    else if (str_eq(keyword, ".endif") && scan->depth > 0)
        scan->depth--;
}

/* HAProxy itself sets the variables that begin with HAPROXY_. */
static char *check_address(const char *address, const struct strlist *variables)
{
    for (const char *at = address; (at = strchr(at, '$'));) {
        size_t length = 0;

        at += at[1] == '{' ? 2 : 1;
        while (isalnum((unsigned char)at[length]) || at[length] == '_')
            length++;
        cleanup_free char *name = xstrndup(at, length);
        bool has_default = at[length] == '-';

        if (!*name || has_default || str_starts(name, "HAPROXY_"))
            continue;
        if (!strlist_lookup(variables, name))
            return xasprintf("%s is not set in environment; this line would bind all addresses",
                             name);
    }
    return nullptr;
}

static char *check_line(const struct strlist *line, void *data)
{
    char *const *token = line->item;
    struct scan *scan = data;

    follow_blocks(scan, line);
    if (line->count < 2 || !is_active(scan->branches[scan->depth]))
        return nullptr;
    if (str_eq(token[0], "setenv") ||
        (str_eq(token[0], "presetenv") && !strlist_lookup(&scan->variables, token[1])))
        strlist_assign(&scan->variables, xasprintf("%s=%s", token[1], token[2] ? token[2] : ""));
    return str_eq(token[0], "bind") ? check_address(token[1], &scan->variables) : nullptr;
}

char *haproxy_find_unset_variable(const struct haproxy_server *server, const struct strlist *files)
{
    struct scan scan = {.server = server};
    char *problem;

    for (size_t i = 0; i < server->environment.count; i++)
        strlist_append(&scan.variables, server->environment.item[i], nullptr);
    problem = haproxy_search_files(files, check_line, &scan);
    strlist_wipe(&scan.variables);
    return problem;
}
