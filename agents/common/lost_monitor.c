// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The state file has a line INTERVAL=MS for each monitor, with the monotonic time at which it is
 * overdue. It only saves queries: the CIB decides whether a monitor is lost, or has been canceled
 * because the role has changed.
 */
#include "common/lost_monitor.h"

#include "common/state_file.h"
#include "lib/base/log.h"
#include "lib/pacemaker/cib.h"

#include <errno.h>
#include <inttypes.h>
#include <string.h>

#define MONITORS_FILE "monitors"
#define GRACE_MS      5000
#define CIB_MS        2000

static bool is_overdue(const char *line)
{
    const char *separator = strchr(line, '=');
    int64_t overdue_at;

    return separator && parse_int64(separator + 1, 0, clock_ms(), &overdue_at) == 0;
}

/* Returns true if the history is known to have no entry of a canceled monitor afterwards. */
static bool clear_history(const struct ocf_context *context)
{
    struct deadline deadline = deadline_min(context->deadline, deadline_in(CIB_MS));
    int rc = cib_delete_canceled_monitor(context->node, context->instance, deadline);

    if (!rc)
        log_notice("removed the degraded result of a canceled monitor, so that it runs again");
    return !rc || rc == -ENODATA;
}

void lost_monitor_recover(const struct ocf_context *context)
{
    cleanup_strlist struct strlist all = {0}, on_time = {0};
    bool is_recurring = context->interval_ms > 0;
    bool is_cleared;

    if (!context->in_cluster || context->is_forced || !is_recurring)
        return;
    state_file_read_pairs(context->run_dir, MONITORS_FILE, &all);
    strlist_assign(&all, xasprintf("%" PRId64 "=%" PRId64, context->interval_ms,
                                   clock_ms() + context->interval_ms + GRACE_MS));
    for (size_t i = 0; i < all.count; i++) {
        if (!is_overdue(all.item[i]))
            strlist_add(&on_time, xstrdup(all.item[i]));
    }
    is_cleared = on_time.count < all.count && clear_history(context);
    state_file_write_pairs(context->run_dir, MONITORS_FILE, is_cleared ? &on_time : &all);
}
