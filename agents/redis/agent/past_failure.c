// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Keeps Pacemaker from restarting the server a second time for the same failure.
 *
 * The history of an instance consists of its last failure, its last action and its active monitors.
 * The scheduler regards a failure as recovered only while that history has a later start, promotion
 * or success of the same monitor. After a promotion and a demotion, only the monitor is left, and
 * every change of role cancels it. If the scheduler runs then, the old failure counts again.
 *
 * A degraded result takes the place of the last failure, and causes no recovery. A monitor
 * therefore returns one after the first promotion that follows a start. The fail count is not
 * affected. Deleting the entry from the CIB would not last, because the controller reports its own
 * copy to each new DC.
 */
#include "agents/redis/agent/redis.h"

#include "lib/ha/redis_resource/settings/action_state.h"
#include "lib/pacemaker/cib.h"

void redis_past_failure_on_start(const struct redis_server *server)
{
    struct action_state state;
    struct state_edit edit = action_state_edit(server->context, &state);

    state.flags[REDIS_FLAG_STARTED] = redis_server_is_watched(server);
    state.flags[REDIS_FLAG_CHECK_HISTORY] = false;
    (void)state_edit_commit(&edit);
}

void redis_past_failure_on_promote(const struct redis_server *server)
{
    struct action_state state;
    struct state_edit edit = action_state_edit(server->context, &state);

    if (state.flags[REDIS_FLAG_STARTED])
        state.flags[REDIS_FLAG_CHECK_HISTORY] = true;
    state.flags[REDIS_FLAG_STARTED] = false;
    (void)state_edit_commit(&edit);
}

char *redis_past_failure_reason(const struct redis_server *server)
{
    const struct ocf_context *context = server->context;
    cleanup_free char *cause = nullptr;
    int rc;

    if (!redis_flag_is_set(server, REDIS_FLAG_CHECK_HISTORY))
        return nullptr;
    rc = cib_last_failure(context->node, context->instance,
                          deadline_min(context->deadline, deadline_in(CIB_QUERY_MS)), &cause);
    /* The flag stays until the CIB has changed, because a canceled monitor's result is dropped. */
    if (cause)
        return xasprintf("recovered from: %s", cause);
    if (!rc)
        redis_flag_set(server, REDIS_FLAG_CHECK_HISTORY, false);
    return nullptr;
}
