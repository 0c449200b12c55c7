// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The state file has a line INTERVAL=MS for each monitor, with the monotonic time at which it is
 * overdue. It only saves queries: the CIB decides whether a monitor is lost, or has been canceled
 * because the role has changed.
 */
#include "lib/ha/resource/lost_monitor.h"

#include "lib/base/log.h"
#include "lib/ha/resource/state_file.h"
#include "lib/pacemaker/cib.h"

#include "lib/base/memory.h"
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>

#define MONITORS_FILE "monitors"
constexpr int GRACE_MS = 5000;

/*
 * Handles one line of the state file. Returns true if that monitor is overdue, and the history has
 * no entry that could be the reason. It has then been canceled for good, or will be started again.
 */
static bool is_settled(const struct ocf_context *context, const char *line,
                       struct deadline deadline)
{
    int64_t interval_ms, overdue_at;
    int rc;

    if (sscanf(line, "%" SCNd64 "=%" SCNd64, &interval_ms, &overdue_at) != 2)
        return true;
    if (clock_ms() < overdue_at)
        return false;
    rc = cib_delete_canceled_monitor(context->node, context->instance, interval_ms, deadline);
    if (!rc)
        log_notice("removed the degraded result of a canceled monitor, so that it runs again");
    return rc == -ENODATA;
}

void lost_monitor_recover(const struct ocf_context *context)
{
    cleanup_strlist struct strlist lines = {}, remaining = {};
    struct deadline deadline = deadline_min(context->deadline, deadline_in(CIB_QUERY_MS));
    bool is_recurring = context->interval_ms > 0;

    if (!context->in_cluster || context->is_forced || !is_recurring)
        return;
    state_file_read_pairs(context->run_dir, MONITORS_FILE, &lines);
    strlist_assign(&lines, xasprintf("%" PRId64 "=%" PRId64, context->interval_ms,
                                     clock_ms() + context->interval_ms + GRACE_MS));
    for (size_t i = 0; i < lines.count; i++) {
        if (!is_settled(context, lines.item[i], deadline))
            strlist_add(&remaining, xstrdup(lines.item[i]));
    }
    (void)state_file_write_pairs(context->run_dir, MONITORS_FILE, &remaining);
}
