// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Sends requests to redis-watch, and restarts it when necessary.
 */
#include "lib/ha/redis_resource/messages/watch_client.h"

#include "lib/base/file.h"
#include "lib/base/log.h"
#include "lib/ha/redis_resource/running/acl_check.h"
#include "lib/ha/redis_resource/settings/action_state.h"
#include "lib/ha/redis_resource/settings/state_files.h"
#include <errno.h>
#include <string.h>
#include <sys/param.h>

#define REDIS_WATCH_PARAMS "watch.params"
constexpr int HANDOVER_MS = 5000;
constexpr int FORCED_MS = 5000; /* An operator is waiting for an action that was run by hand. */
/* A hung server must not delay the start of redis-watch for long. */
constexpr int ACL_CHECK_MS = 500;
constexpr int OLD_MONITOR_MS = 5000;
constexpr int RING_PROBE_MS = 1500;
constexpr int SOURCE_MS = 200;
constexpr int REPLY_MARGIN_MS = 500; /* The reply has to arrive before the action times out. */

/*
 * Sends a request to redis-watch. *reason is NULL with REDIS_WATCH_DONE, and otherwise a message
 * that the caller frees.
 */
static enum redis_watch_reply send_request(const struct redis_server *server, const char *request,
                                           struct deadline deadline, char **reason)
{
    char line[REQUEST_LINE_SIZE] = "";
    int rc = helper_request(server->context, request, deadline, line);

    *reason = nullptr;
    if (rc == -ETIMEDOUT)
        *reason = xstrdup("redis-watch does not respond");
    else if (rc)
        *reason = xasprintf("redis-watch is not running (%s)", strerror(-rc));
    if (rc)
        return REDIS_WATCH_ABSENT;
    if (str_starts(line, "done"))
        return REDIS_WATCH_DONE;
    *reason = xstrdup(str_starts(line, "refused ") ? line + strlen("refused ") : line);
    return REDIS_WATCH_REFUSED;
}

const char *const redis_watch_state_names[REDIS_WATCH_STATES] = {
    [REDIS_WATCH_NONE] = "",
    [REDIS_WATCH_OK] = "ok",
    [REDIS_WATCH_MOVING] = "moving",
    [REDIS_WATCH_PAUSED] = "paused",
    [REDIS_WATCH_NO_PRIMARY] = "no-primary",
    [REDIS_WATCH_ELECTED] = "elected",
    [REDIS_WATCH_HUNG] = "hung",
    [REDIS_WATCH_DEPOSED] = "deposed",
    [REDIS_WATCH_REJECTING] = "rejecting",
    [REDIS_WATCH_EARLY] = "early",
};

void redis_watch_query(const struct redis_server *server, struct redis_watch_status *status)
{
    char line[REQUEST_LINE_SIZE] = "", name[16] = "";

    *status = (struct redis_watch_status){.state = REDIS_WATCH_NONE};
    if (!redis_server_is_watched(server) || !helper_ping(server->context, line))
        return;
    if (sscanf(line, "done %15s %511[^\n]", name, status->reason) < 1)
        return;
    status->state = REDIS_WATCH_OK; /* A later release may have more states. */
    for (size_t i = REDIS_WATCH_OK; i < REDIS_WATCH_STATES; i++) {
        if (str_eq(name, redis_watch_state_names[i]))
            status->state = (enum redis_watch_state)i;
    }
}

const char *const redis_failure_advice_names[REDIS_FAILURE_ADVICES] = {
    [REDIS_FAILURE_MOVING] = "moving",
    [REDIS_FAILURE_WAIT] = "wait",
    [REDIS_FAILURE_REPORT] = "report",
    [REDIS_FAILURE_SKIP] = "skip",
};

enum redis_failure_advice redis_watch_query_failure(const struct redis_server *server,
                                                    struct deadline deadline)
{
    cleanup_free char *request = xasprintf("failure %lld", (long long)server->context->interval_ms);
    char line[REQUEST_LINE_SIZE] = "", name[16] = "";

    if (helper_request(server->context, request, deadline, line) ||
        sscanf(line, "done %15s", name) != 1)
        return REDIS_FAILURE_MOVING;
    for (size_t i = 0; i < REDIS_FAILURE_ADVICES; i++) {
        if (str_eq(name, redis_failure_advice_names[i]))
            return (enum redis_failure_advice)i;
    }
    return REDIS_FAILURE_MOVING;
}

bool redis_watch_is_ring_changing(const struct ocf_context *context, int64_t recent_ms)
{
    struct deadline deadline = deadline_min(context->deadline, deadline_in(RING_PROBE_MS));
    cleanup_free char *request = xasprintf("ring %d", (int)MIN(recent_ms, INT32_MAX));
    char line[REQUEST_LINE_SIZE] = "";

    if (helper_request(context, request, deadline, line))
        return false;
    return str_starts(line, "done changing");
}

bool redis_watch_is_recovery_urgent(const struct redis_server *server, struct deadline deadline)
{
    char line[REQUEST_LINE_SIZE] = "";

    return !helper_request(server->context, "recovery", deadline, line) &&
           str_starts(line, "done urgent");
}

bool redis_watch_has_source(const struct redis_server *server)
{
    char line[REQUEST_LINE_SIZE] = "";

    return !helper_request(server->context, "source", deadline_in(SOURCE_MS), line) &&
           str_starts(line, "done present");
}

void redis_watch_ensure_running(const struct redis_server *server,
                                struct redis_watch_status *status)
{
    cleanup_free char *missing = nullptr;

    redis_watch_query(server, status);
    if (status->state != REDIS_WATCH_NONE)
        return;
    missing = redis_missing_permission(server, deadline_in(ACL_CHECK_MS));
    if (missing) {
        status->state = REDIS_WATCH_REJECTING;
        snprintf(status->reason, sizeof(status->reason), "%s", missing);
        return;
    }
    if (!redis_has_saved_endpoint(server)) {
        log_error("cannot start redis-watch: this server's address is not known yet");
        return;
    }
    helper_launch(server->context, redis_param_table, server->params,
                  "this server cannot be promoted");
    redis_watch_query(server, status);
}

/* A monitor with the previous parameters can still run just after reload-agent. */
static bool may_have_outdated_params(const struct redis_server *server)
{
    cleanup_free char *path = helper_path(server->context, "params");
    int64_t age_ms = file_age_ms(path);

    if (!server->context->interval_ms || server->has_moved)
        return false;
    return age_ms >= 0 && age_ms < OLD_MONITOR_MS;
}

void redis_watch_reload(const struct redis_server *server)
{
    const char *run_dir = server->context->run_dir;
    cleanup_free char *text = helper_params_text(redis_param_table, server->params);
    cleanup_free char *previous = state_file_read(run_dir, REDIS_WATCH_PARAMS);
    cleanup_free char *reason = nullptr, *altered = nullptr;
    bool has_changed = server->has_moved || !str_eq(previous, text);

    if (!server->context->params_valid || !has_changed || may_have_outdated_params(server))
        return;
    if (state_file_write(run_dir, REDIS_WATCH_PARAMS, text) < 0)
        return;
    if (send_request(server, "reload", server->context->deadline, &reason) == REDIS_WATCH_DONE)
        return;
    log_warning("redis-watch keeps its previous parameters until the next monitor: %s", reason);

    /* The extra blank line makes the next monitor see a change, so that it retries. */
    altered = xasprintf("%s\n", text);
    (void)state_file_write(run_dir, REDIS_WATCH_PARAMS, altered);
}

static void save_credential_stamps(const struct redis_server *server, const char *stamps)
{
    struct action_state state;
    struct state_edit edit = action_state_edit(server->context, &state);

    str_replace(&state.credentials, stamps);
    (void)state_edit_commit(&edit);
}

void redis_watch_update_password(const struct redis_server *server)
{
    const char *auth_file = server->auth_file;
    cleanup_free char *config = server->config ? file_stamp(server->config) : xstrdup("");
    cleanup_free char *auth = auth_file ? file_stamp(auth_file) : xstrdup("");
    cleanup_free char *stamps = xasprintf("%s%s", config, auth), *reason = nullptr;
    cleanup_action_state struct action_state state = action_state_read(server->context);

    if (!server->context->params_valid || str_eq(state.credentials, stamps))
        return;
    if (send_request(server, "password", server->context->deadline, &reason) == REDIS_WATCH_DONE)
        save_credential_stamps(server, stamps);
}

/*
 * Returns the time for the handover before a stop. Pacemaker stops a primary without a demotion if
 * it has not promoted it yet, and a lagging replica then needs a share of the stop timeout.
 */
static int64_t handover_time_ms(const struct redis_server *server, enum redis_watch_state state)
{
    int64_t share_ms = deadline_left_ms(server->context->deadline) / 4;

    return state == REDIS_WATCH_EARLY && share_ms > HANDOVER_MS ? share_ms : HANDOVER_MS;
}

void redis_watch_announce_stop(const struct redis_server *server, enum redis_watch_state state)
{
    struct deadline deadline =
        deadline_min(server->context->deadline, deadline_in(handover_time_ms(server, state)));
    cleanup_free char *request = xasprintf("stop %lld", (long long)deadline_left_ms(deadline));
    cleanup_free char *reason = nullptr;

    if (send_request(server, request, deadline, &reason) != REDIS_WATCH_DONE)
        log_warning("stopping without confirmation from redis-watch: %s", reason);
}

enum redis_watch_reply redis_watch_request(const struct redis_server *server, const char *action,
                                           char **reason)
{
    struct deadline deadline = server->context->deadline;
    cleanup_free char *request = nullptr;
    enum redis_watch_reply reply;
    struct redis_watch_status status;

    if (server->context->is_forced)
        deadline = deadline_min(deadline, deadline_in(FORCED_MS));
    redis_watch_ensure_running(server, &status);
    request = xasprintf("%s %lld", action, (long long)deadline_left_ms(deadline) - REPLY_MARGIN_MS);
    reply = send_request(server, request, deadline, reason);
    if (reply == REDIS_WATCH_ABSENT && status.state == REDIS_WATCH_REJECTING)
        str_replace(reason, status.reason);
    return reply;
}
