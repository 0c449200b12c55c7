// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The agent's part in reporting a crash of the primary to Pacemaker. redis-watch decides whether
 * the Promoted monitor reports it or the role moves first.
 *
 * If the role moves first, Pacemaker cancels that monitor and the demotion restarts the server. A
 * monitor that failed afterwards would make Pacemaker restart a healthy replica, and again at later
 * changes of its role. The crash is therefore added to the fail count directly, and one degraded
 * result takes it to crm_mon and to the alert agents.
 */
#include "agents/redis/agent/redis.h"

#include "lib/base/log.h"
#include "lib/ha/redis_resource/settings/action_state.h"
#include "lib/pacemaker/cib.h"
#include <string.h>

constexpr int ADVICE_MS = 6000; /* This is longer than redis-watch takes to decide. */
constexpr int ADVICE_PAUSE_MS = 10;
constexpr int UPDATE_MS = 2000;

enum redis_failure_advice redis_crash_await_advice(const struct redis_server *server)
{
    int64_t half_ms = deadline_left_ms(server->context->deadline) / 2;
    struct deadline deadline = deadline_min(deadline_in(half_ms), deadline_in(ADVICE_MS));
    enum redis_failure_advice advice;

    do {
        advice = redis_watch_query_failure(server, deadline);
    } while (advice == REDIS_FAILURE_WAIT && deadline_sleep(deadline, ADVICE_PAUSE_MS));
    return advice == REDIS_FAILURE_WAIT ? REDIS_FAILURE_REPORT : advice;
}

void redis_crash_set_reported(const struct redis_server *server, const struct redis_view *view)
{
    cleanup_free char *pid = xasprintf("%d", (int)view->process.pid);
    struct action_state state;
    struct state_edit edit = action_state_edit(server->context, &state);

    if (!server->context->is_probe)
        str_replace(&state.reported_crash, pid);
    (void)state_edit_commit(&edit);
}

void redis_crash_set_recovered(const struct redis_server *server, const struct redis_view *view)
{
    cleanup_free char *pid = xasprintf("%d", (int)view->process.pid);
    struct action_state state;
    struct state_edit edit = action_state_edit(server->context, &state);

    if (redis_server_is_watched(server) && !str_eq(pid, state.reported_crash))
        str_replace(&state.pending_crash, pid);
    (void)state_edit_commit(&edit);
}

char *redis_crash_pending_reason(const struct redis_server *server,
                                 const struct redis_watch_status *watch)
{
    const struct ocf_context *context = server->context;
    bool role_moves = watch->state == REDIS_WATCH_MOVING || watch->state == REDIS_WATCH_EARLY;
    cleanup_action_state struct action_state state = {};

    /* Without redis-watch it is not known whether the role has moved. */
    if (role_moves || watch->state == REDIS_WATCH_NONE)
        return nullptr;
    /* The deep monitor runs rarely, so its degraded result would be shown for too long. */
    if (!context->interval_ms || context->check_level >= OCF_CHECK_LEVEL_DEEP)
        return nullptr;
    state = action_state_read(context);
    if (!state.pending_crash)
        return nullptr;
    return xasprintf("the primary on this node (pid %s) crashed or hung, and was restarted",
                     state.pending_crash);
}

void redis_crash_count_pending(const struct redis_server *server)
{
    const struct ocf_context *context = server->context;
    int rc = attr_add_failure(context->instance, context->interval_ms,
                              deadline_min(context->deadline, deadline_in(UPDATE_MS)));
    struct action_state state;
    struct state_edit edit;

    if (rc) {
        log_warning("cannot update the fail count (%s); the next monitor will retry",
                    strerror(-rc));
        return;
    }
    edit = action_state_edit(context, &state);
    str_replace(&state.pending_crash, nullptr);
    (void)state_edit_commit(&edit);
}
