// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Promotes and demotes the server. If it has a redis-watch, the change is delegated to that;
 * otherwise the agent sends REPLICAOF itself. A crashed primary is demoted by restarting it as a
 * replica, and a hung one is killed first.
 */
#include "agents/redis/agent/redis.h"

#include "agents/redis/watch/core/state_check.h"
#include "lib/base/log.h"
#include "lib/ha/redis_resource/data/data_files.h"
#include "lib/ha/redis_resource/settings/action_state.h"
#include "lib/ha/redis_resource/settings/loader.h"
#include "lib/ha/redis_resource/settings/state_files.h"
#include "lib/ha/resource/process.h"
#include <string.h>

/* A restart normally takes 20 to 60 ms, but a failed demotion costs more than a slow one. */
constexpr int RESTART_MS = 10000;

/* A server with a small dataset is gone within this time after SIGKILL. */
constexpr int EXIT_WAIT_MS = 20;

/*
 * Sends REPLICAOF, and confirms the new role with INFO. A demotion closes the clients first, since
 * blocked ones would otherwise get the error UNBLOCKED.
 */
static enum ocf_exit change_role(const struct redis_server *server, struct redis_view *view,
                                 enum redis_role role)
{
    static const char *const close_clients[] = {"CLIENT", "KILL", "TYPE", "normal", nullptr};
    static const char *const detach[] = {"REPLICAOF", REDIS_DETACHED_HOST, REDIS_DETACHED_PORT,
                                         nullptr};
    struct deadline deadline =
        deadline_min(server->context->deadline, deadline_in(SERVER_RESPONSE_MS));
    bool is_promotion = role == REDIS_ROLE_PRIMARY;
    const char *action = is_promotion ? "promote" : "demote";
    int rc;

    if (is_promotion)
        rc = redis_command_args(view->client, deadline, nullptr, "REPLICAOF", "NO", "ONE");
    else
        rc = redis_command_after(view->client, deadline, close_clients, detach);
    if (rc)
        return ocf_fail(OCF_ERR_GENERIC, "%s: REPLICAOF failed: %s", action,
                        redis_client_failure(view->client, rc));

    rc = redis_view_refresh(view, deadline);
    if (rc)
        return ocf_fail(OCF_ERR_GENERIC, "%s: no valid response to INFO: %s", action,
                        strerror(-rc));
    if (view->info.role != role)
        return ocf_fail(OCF_ERR_GENERIC, "%s: REPLICAOF succeeded, but the role did not change",
                        action);
    view->state = is_promotion ? REDIS_PRIMARY : REDIS_REPLICA;
    log_notice("%s at offset %lld of replication ID %s", is_promotion ? "promoted" : "demoted",
               (long long)view->info.offset, view->info.replid);
    return OCF_SUCCESS;
}

/*
 * Sets the exit reason of a failed promotion. For a manual run while there is no primary, it refers
 * the operator to redis-ha.
 */
static enum ocf_exit fail_promotion(const struct redis_server *server, const char *reason)
{
    struct redis_watch_status watch = {.state = REDIS_WATCH_NONE};

    if (server->context->is_forced)
        redis_watch_query(server, &watch);
    if (watch.state == REDIS_WATCH_NO_PRIMARY)
        return ocf_fail(OCF_ERR_GENERIC,
                        "run redis-ha to see which node to force. Not promoted: %s", reason);
    return ocf_fail(OCF_ERR_GENERIC, "cannot promote: %s", reason);
}

static enum ocf_exit promote_by_watch(const struct redis_server *server, struct redis_view *view)
{
    cleanup_free char *reason = nullptr;

    /*
     * The agent does not need to know the role itself. redis-watch has its own connection and
     * waits for a long script to finish.
     */
    if (!redis_state_is_ready(view->state) && !redis_state_hides_role(view->state))
        return redis_view_fail(server, view, "promote");
    if (redis_watch_request(server, "promote", &reason) != REDIS_WATCH_DONE)
        return fail_promotion(server, reason);
    return OCF_SUCCESS;
}

static enum ocf_exit fail_incomplete(void)
{
    return ocf_fail(OCF_ERR_GENERIC, "the server has rejected commands of its AOF, and lacks "
                                     "data; search its log for AOF-loading-client");
}

enum ocf_exit redis_promote_server(const struct redis_server *server, struct redis_view *view)
{
    if (redis_server_is_watched(server))
        return promote_by_watch(server, view);
    if (view->state == REDIS_PRIMARY)
        return OCF_SUCCESS;
    if (view->state != REDIS_REPLICA)
        return redis_view_fail(server, view, "promote");
    if (redis_data_has_load_errors(server, view))
        return fail_incomplete();
    return change_role(server, view, REDIS_ROLE_PRIMARY);
}

enum ocf_exit redis_promote_plain(const struct redis_server *server, struct redis_view *view)
{
    bool awaits_role = view->state == REDIS_REPLICA && redis_awaits_role(&view->info);

    if (server->mode != REDIS_MODE_PLAIN || (!awaits_role && view->state != REDIS_PRIMARY))
        return OCF_SUCCESS;
    if (redis_data_has_load_errors(server, view))
        return fail_incomplete();
    return awaits_role ? change_role(server, view, REDIS_ROLE_PRIMARY) : OCF_SUCCESS;
}

/*
 * Demotes the server without a handover. Writes that have not been replicated yet are not lost,
 * because the other nodes wait for the data of a server that has no redis-watch.
 */
static enum ocf_exit demote_by_agent(const struct redis_server *server, struct redis_view *view)
{
    if (view->state == REDIS_PRIMARY)
        return change_role(server, view, REDIS_ROLE_REPLICA);
    if (view->state == REDIS_REPLICA)
        return OCF_SUCCESS;
    if (view->state == REDIS_LOADING && !redis_view_is_loading_primary(view))
        return OCF_SUCCESS;
    return redis_view_fail(server, view, "demote");
}

static bool has_died(const struct redis_view *view)
{
    return proc_is_dying(&view->process) || proc_check(&view->process) == PROC_GONE;
}

static enum ocf_exit demote_by_watch(const struct redis_server *server, struct redis_view *view)
{
    cleanup_free char *reason = nullptr;
    enum redis_watch_reply result = redis_watch_request(server, "demote", &reason);
    struct redis_watch_status watch;

    if (result == REDIS_WATCH_DONE)
        return OCF_SUCCESS;

    /* A handover can take many seconds, in which the server may have crashed or hung. */
    redis_watch_query(server, &watch);
    if (has_died(view)) {
        view->crashed = true;
        return redis_demote_crashed(server, &watch, view);
    }
    if (watch.state == REDIS_WATCH_HUNG)
        return redis_demote_hung(server, &watch, view);
    if (result == REDIS_WATCH_REFUSED)
        return ocf_fail(OCF_ERR_GENERIC, "cannot demote: %s", reason);

    /* An unsupervised primary is a risk, so the demotion must not be abandoned. */
    log_warning("demote: %s; continuing without it", reason);
    return demote_by_agent(server, view);
}

/*
 * Returns true if the server is considered hung. A timeout alone is not enough if redis-watch is
 * running and has not declared the server hung. It may be executing a slow command and may have
 * data that no other server has.
 */
static bool is_hung(const struct redis_view *view, const struct redis_watch_status *watch)
{
    if (!redis_view_has_timed_out(view))
        return false;
    return watch->state == REDIS_WATCH_HUNG || watch->state == REDIS_WATCH_NONE;
}

enum ocf_exit redis_demote_server(const struct redis_server *server,
                                  const struct redis_watch_status *watch, struct redis_view *view)
{
    if (view->state == REDIS_STOPPED) {
        /* After a failed start, a second failure would hide the first one's reason in crm_mon. */
        if (!view->crashed && !redis_is_promoted(server))
            return OCF_SUCCESS;
        return redis_demote_crashed(server, watch, view);
    }
    if (!redis_server_is_watched(server))
        return demote_by_agent(server, view);
    if (is_hung(view, watch))
        return redis_demote_hung(server, watch, view);
    if (redis_state_is_alive(view->state) || view->state == REDIS_UNRESPONSIVE)
        return demote_by_watch(server, view);
    return demote_by_agent(server, view);
}

/*
 * Completes the demotion of a server that is not restarted. A server that stays down accepts no
 * writes, so its demotion succeeds, and a later monitor reports the failure. Failing now would make
 * Pacemaker stop and start it before promoting another server.
 *
 * The failure is reported immediately if redis-watch is not running, since no other server would be
 * promoted in the meantime, or if the process is still alive.
 */
static enum ocf_exit leave_down(const struct redis_server *server,
                                const struct redis_watch_status *watch, const char *reason)
{
    struct proc_id id;
    bool is_dead =
        server_is_dying(server->context, &id) || server_recorded(server->context, &id) == PROC_GONE;

    if (watch->state == REDIS_WATCH_NONE || !is_dead)
        return ocf_fail(OCF_NOT_RUNNING, "%s", reason);
    log_error("demote: %s; it stays down until another server is primary", reason);
    return OCF_SUCCESS;
}

/*
 * Restarts the server as a replica. If redis-watch is running, another server is about to be
 * promoted, so the demotion does not wait. The next monitor completes the restart, or performs it
 * if the port is still in use now.
 */
static enum ocf_exit restart_as_replica(const struct redis_server *server,
                                        const struct redis_watch_status *watch,
                                        struct redis_view *view)
{
    struct deadline deadline = deadline_min(server->context->deadline, deadline_in(RESTART_MS));
    struct proc_id id;

    if (watch->state == REDIS_WATCH_NONE)
        return redis_launch_and_wait(server, deadline, view);
    if (!server_is_dying(server->context, &id))
        return redis_launch(server, &id);
    log_notice("the server will be restarted when its previous process (pid %d) has exited",
               (int)id.pid);
    redis_flag_set(server, REDIS_FLAG_RESTART, true);
    return OCF_SUCCESS;
}

static bool may_restart(const struct redis_server *server, const struct redis_view *view)
{
    cleanup_free char *unusable = nullptr;

    if (!view->crashed || !redis_is_promoted(server))
        return false;
    unusable = redis_find_unusable_state(server->context);
    if (unusable)
        return false;
    return server->context->identity_params_valid && redis_server_validate(server) == OCF_SUCCESS;
}

enum ocf_exit redis_demote_crashed(const struct redis_server *server,
                                   const struct redis_watch_status *watch, struct redis_view *view)
{
    cleanup_free char *reason = nullptr;

    if (may_restart(server, view)) {
        bool has_failed = !redis_flag_is_set(server, REDIS_FLAG_DEPOSED);

        if (has_failed)
            reason = redis_crashes_reason(redis_crashes_add(server));
        if (reason)
            return leave_down(server, watch, reason);
        if (restart_as_replica(server, watch, view) == OCF_SUCCESS) {
            if (has_failed)
                redis_crash_set_recovered(server, view);
            return OCF_SUCCESS;
        }
    }
    reason = redis_corruption_advice(server);
    return leave_down(server, watch, reason ? reason : "the server is not running");
}

enum ocf_exit redis_demote_hung(const struct redis_server *server,
                                const struct redis_watch_status *watch, struct redis_view *view)
{
    int rc = proc_kill(&view->process, server->context->deadline);

    if (rc)
        return ocf_fail(OCF_ERR_GENERIC,
                        "demote: the server (pid %d) is hung and cannot be killed: %s",
                        (int)view->process.pid, strerror(-rc));
    log_error("the server (pid %d) did not respond and was killed", (int)view->process.pid);
    (void)proc_wait_gone(&view->process, deadline_in(EXIT_WAIT_MS));
    view->crashed = true;
    return redis_demote_crashed(server, watch, view);
}
