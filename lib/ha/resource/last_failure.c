// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * MONITORS_FILE has a line INTERVAL=MS for each monitor, with the monotonic time at which it is
 * overdue. Both state files only save queries: the CIB decides whether an entry must be replaced,
 * and shows whether that has worked.
 */
#include "lib/ha/resource/last_failure.h"

#include "lib/base/memory.h"
#include "lib/ha/resource/repair.h"
#include "lib/ha/resource/state_file.h"
#include "lib/pacemaker/cib.h"
#include <inttypes.h>
#include <stdio.h>

#define MONITORS_FILE "monitors"
#define STATE_FILE    "last-failure"
/* A longer grace would hide a monitor that a short maintenance has lost from the other's first run.
 */
constexpr int GRACE_MS = 1000;
constexpr int RECORDED_MS = 5000; /* A result has reached the CIB after this time. */

struct state {
    int64_t stamp;       /* The cib_change_stamp() at which the request was last looked for. */
    bool is_requested;   /* It was found then. */
    int64_t degraded_by; /* The interval of the monitor whose last attempt was a degraded result. */
    struct repair repair;
};

static const struct field state_fields[] = {
    FIELD("stamp", struct state, stamp),
    FIELD("requested", struct state, is_requested),
    FIELD("degraded-by", struct state, degraded_by),
    FIELD("attempts", struct state, repair.attempts),
    FIELD("first", struct state, repair.first_ms),
    FIELD("last", struct state, repair.last_ms),
    FIELD("withdrawn", struct state, repair.is_withdrawn),
    {},
};

/*
 * Records that the calling monitor has run, and returns true if another one is lost. An overdue
 * monitor without a misleading entry has been canceled for good, or will be started again.
 */
static bool has_lost_monitor(const struct ocf_context *context, struct deadline deadline)
{
    cleanup_strlist struct strlist lines = {}, remaining = {};
    bool has_any = false;

    state_file_read_pairs(context->run_dir, MONITORS_FILE, &lines);
    strlist_assign(&lines, xasprintf("%" PRId64 "=%" PRId64, context->interval_ms,
                                     clock_ms() + context->interval_ms + GRACE_MS));
    for (size_t i = 0; i < lines.count; i++) {
        int64_t interval_ms, overdue_at;
        bool is_lost = false;

        if (sscanf(lines.item[i], "%" SCNd64 "=%" SCNd64, &interval_ms, &overdue_at) != 2)
            continue;
        /* The others cannot run while this one does. */
        if (context->started_ms >= overdue_at &&
            !cib_is_monitor_lost(context->node, context->instance, interval_ms, deadline,
                                 &is_lost) &&
            !is_lost)
            continue;
        has_any = has_any || is_lost;
        strlist_add(&remaining, xstrdup(lines.item[i]));
    }
    (void)state_file_write_pairs(context->run_dir, MONITORS_FILE, &remaining);
    return has_any;
}

static bool is_replacement_requested(const struct ocf_context *context, struct deadline deadline,
                                     struct state *state)
{
    cleanup_free char *attribute = xasprintf(LAST_FAILURE_REQUEST, context->instance);
    int64_t stamp = cib_change_stamp();
    bool was_requested = state->is_requested;

    if (stamp == state->stamp && !was_requested)
        return false;
    state->stamp = stamp;
    (void)cib_is_probe_marked(context->node, context->instance, attribute, deadline,
                              &state->is_requested);
    if (state->is_requested && !was_requested)
        state->repair = (struct repair){};
    return state->is_requested;
}

/* Pacemaker records only a change of the exit code, so a monitor's attempts alternate with a
 * success. */
static enum ocf_exit replacing_result(const struct ocf_context *context, struct state *state,
                                      enum ocf_exit result, const char *purpose)
{
    bool is_promoted = result == OCF_RUNNING_PROMOTED || result == OCF_DEGRADED_PROMOTED;
    enum ocf_exit degraded = is_promoted ? OCF_DEGRADED_PROMOTED : OCF_DEGRADED;

    state->degraded_by = state->degraded_by == context->interval_ms ? 0 : context->interval_ms;
    if (!state->degraded_by)
        return is_promoted ? OCF_RUNNING_PROMOTED : OCF_SUCCESS;
    if (result == degraded)
        return result;
    return ocf_fail(degraded, LAST_FAILURE_TAG " this result only %s", purpose);
}

static bool is_running(enum ocf_exit result)
{
    return result == OCF_SUCCESS || result == OCF_RUNNING_PROMOTED || result == OCF_DEGRADED ||
           result == OCF_DEGRADED_PROMOTED;
}

enum ocf_exit last_failure_correct_unless(const struct ocf_context *context, enum ocf_exit result,
                                          bool (*must_wait)(const struct ocf_context *context))
{
    struct deadline deadline = deadline_min(context->deadline, deadline_in(CIB_QUERY_MS));
    struct state state = {};
    const char *purpose = nullptr;

    if (!context->in_cluster || context->is_forced || !is_running(result))
        return result;
    (void)state_record_read(context->run_dir, STATE_FILE, state_fields, &state);
    if (has_lost_monitor(context, deadline))
        purpose = "makes Pacemaker start a canceled monitor again";
    else if (is_replacement_requested(context, deadline, &state))
        purpose = "lets Pacemaker reload the resource without a restart";

    if (!purpose) {
        state.degraded_by = 0;
        repair_not_needed(&state.repair, context, REPAIR_LAST_FAILURE);
    } else if (clock_ms() >= state.repair.last_ms + RECORDED_MS &&
               !(must_wait && must_wait(context)) &&
               repair_try(&state.repair, context, REPAIR_LAST_FAILURE)) {
        result = replacing_result(context, &state, result, purpose);
    }
    (void)state_record_write(context->run_dir, STATE_FILE, state_fields, &state);
    return result;
}

enum ocf_exit last_failure_correct(const struct ocf_context *context, enum ocf_exit result)
{
    return last_failure_correct_unless(context, result, nullptr);
}
