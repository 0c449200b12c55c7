// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Reads what a node's self-check says about programs that need a restart after an update. The
 * format is described in agents/redis/selfcheck/private.h.
 */
#include "agents/cli/facts/facts.h"

#include <string.h>

/* Returns the ID by which the resource is restarted, or NULL if it does not serve this Redis. */
static const char *find_clone(const struct facts *facts, const char *resource)
{
    if (strcmp(resource, facts->resource) == 0)
        return facts->clone;
    if (str_eq(resource, facts->sentinel.id))
        return facts->sentinel.clone;
    if (str_eq(resource, facts->haproxy.id))
        return facts->haproxy.clone;
    for_each_endpoint (endpoint, facts) {
        if (str_eq(resource, endpoint->id) && *endpoint->vrrp.clone)
            return endpoint->vrrp.clone;
    }
    return nullptr;
}

bool facts_next_program(const struct facts *facts, const struct facts_node *node,
                        struct facts_program *program)
{
    const struct selfcheck *check = program->position ? program->position->next : node->selfcheck;

    for (; check; check = check->next) {
        const char *dot = check->outdated_file ? strchr(check->subject, '.') : nullptr;

        if (!dot)
            continue;
        snprintf(program->name, sizeof(program->name), "%.*s",
                 (int)strspn(check->subject, "abcdefghijklmnopqrstuvwxyz-"), check->subject);
        snprintf(program->resource, sizeof(program->resource), "%s", dot + 1);
        /* The name becomes the label of a metric, so nothing else is accepted. */
        if (!*program->name || check->subject + strlen(program->name) != dot)
            continue;
        /* The redis-watch of a proxy node is started and stopped with its HAProxy. */
        if (node->is_proxy && str_eq(program->resource, facts->resource))
            snprintf(program->resource, sizeof(program->resource), "%s", facts->haproxy.id);
        program->clone = find_clone(facts, program->resource);
        if (!program->clone)
            continue;
        program->position = check;
        program->detail = check->outdated_file;
        program->is_outdated = *program->detail == '/';
        program->is_known = program->is_outdated || !*program->detail;
        return true;
    }
    return false;
}
