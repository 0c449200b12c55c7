// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Only a problem that lasts is reported, because a degraded result stays in crm_mon.
 */
#include "agents/haproxy/watch/obedience.h"

#include "lib/base/log.h"
#include "lib/base/str.h"
#include "lib/ha/routing/haproxy_diagnostics.h"
#include <errno.h>
#include <string.h>

constexpr int LASTING_MS = 3000;

void obedience_expect_empty(struct obedience *obedience, const struct strlist *servers)
{
    for (size_t i = 0; i < servers->count; i++)
        if (!strlist_contains(&obedience->occupied, servers->item[i]))
            strlist_add(&obedience->occupied, xstrdup(servers->item[i]));
}

void obedience_observe(struct obedience *obedience, const struct haproxy_stat *stat)
{
    cleanup_strlist struct strlist expected = obedience->occupied;

    obedience->occupied = (struct strlist){};
    for_each_row (row, stat) {
        cleanup_free char *name = haproxy_row_name(row);

        if (strlist_contains(&expected, name) && haproxy_row_may_have_sessions(row) &&
            !haproxy_row_is_up(row))
            strlist_add(&obedience->occupied, steal_pointer(&name));
    }
    obedience->has_stayed = obedience->occupied.count;
}

/* Returns the problem of a pass, which the caller frees, or NULL. */
static char *describe(const struct obedience *obedience, int rc, const char *ignored)
{
    bool is_absent = rc == -ENOENT || rc == -ECONNREFUSED || rc == -ECONNRESET || rc == -EAGAIN;

    if (ignored)
        return xasprintf("HAProxy has not carried out `%.*s`", (int)strcspn(ignored, ";"), ignored);
    if (is_absent) /* HAProxy is starting or stopping, or the monitor fails anyway. */
        return nullptr;
    if (rc == -EINVAL)
        return xstrdup(HAPROXY_STAT_UNKNOWN);
    if (rc)
        return xasprintf("Could not apply the route to HAProxy: %s", strerror(-rc));
    if (obedience->has_stayed)
        return xasprintf("HAProxy has not closed the sessions of %s", obedience->occupied.item[0]);
    return nullptr;
}

void obedience_report(struct obedience *obedience, const char *run_dir, int rc, const char *ignored)
{
    cleanup_free char *problem = describe(obedience, rc, ignored);
    bool has_lasted = condition_has_lasted(&obedience->failing_ms, problem, clock_ms(), LASTING_MS);
    struct haproxy_diagnostics diagnostics;
    struct state_edit edit;

    if (has_lasted && !obedience->is_reported)
        log_warning("%s", problem);
    obedience->is_reported = has_lasted;
    edit = haproxy_diagnostics_edit(run_dir, &diagnostics);
    str_replace(&diagnostics.disobeyed, has_lasted ? problem : nullptr);
    (void)state_edit_commit(&edit);
}
