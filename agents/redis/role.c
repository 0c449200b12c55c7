// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Changes the role by REPLICAOF and confirms it by INFO, orders the change from redis-watch, or
 * starts a dead primary again as a replica. A demotion kills a primary that hangs; redis.c says
 * how long it is given to answer first.
 */
#include "redis/redis.h"

#include "common/process.h"
#include "common/redis/state_files.h"
#include "lib/base/log.h"
#include <errno.h>
#include <string.h>

#define ANSWER_MS  5000
#define RESTART_MS 10000 /* it takes 20 to 60; a failed demotion costs more than a late one */
#define ENDS_MS    20    /* a server with little data is gone so soon after it was killed */

/* By REPLICAOF, confirmed by INFO. */
static enum ocf_exit change_role(const struct redis_server *server, struct redis_view *view,
                                 enum redis_role role)
{
    struct deadline deadline = deadline_min(server->context->deadline, deadline_in(ANSWER_MS));
    bool leads = role == REDIS_ROLE_PRIMARY;
    const char *action = leads ? "promote" : "demote";
    int rc =
        redis_command_args(view->client, deadline, NULL, "REPLICAOF",
                           leads ? "NO" : REDIS_NOWHERE_HOST, leads ? "ONE" : REDIS_NOWHERE_PORT);

    if (rc)
        return ocf_fail(OCF_ERR_GENERIC, "%s: REPLICAOF failed: %s", action,
                        rc == -EREMOTEIO ? redis_client_error_text(view->client) : strerror(-rc));
    rc = redis_view_refresh(view, deadline);
    if (rc)
        return ocf_fail(OCF_ERR_GENERIC, "%s: no valid response to INFO: %s", action,
                        strerror(-rc));
    if (view->info.role != role)
        return ocf_fail(OCF_ERR_GENERIC, "%s: REPLICAOF succeeded, but the role did not change",
                        action);
    view->state = leads ? REDIS_PRIMARY : REDIS_REPLICA;
    log_notice("%s at offset %lld of replication ID %s", leads ? "promoted" : "demoted",
               (long long)view->info.offset, view->info.replid);
    return OCF_SUCCESS;
}

static enum ocf_exit refuse_promotion(const struct redis_server *server, const char *reason)
{
    struct redis_watch_status word = {.state = REDIS_WATCH_NONE};

    if (server->context->is_forced)
        redis_watch_query(server, &word);
    if (word.state == REDIS_WATCH_NO_PRIMARY)
        return ocf_fail(OCF_ERR_GENERIC,
                        "run redis-ha to see which node to force. Not promoted: %s", reason);
    return ocf_fail(OCF_ERR_GENERIC, "cannot promote: %s", reason);
}

enum ocf_exit redis_promote_server(const struct redis_server *server, struct redis_view *view)
{
    bool is_watched = redis_server_is_watched(server);
    cleanup_free char *reason = NULL;

    /* The watch has a connection of its own, and waits until a long script has ended. */
    bool waits = is_watched && redis_state_hides_role(view->state);

    if (view->state != REDIS_REPLICA && view->state != REDIS_PRIMARY && !waits)
        return redis_view_unusable(server, view, "promote");
    if (is_watched && redis_watch_request(server, "promote", &reason) != REDIS_WATCH_DONE)
        return refuse_promotion(server, reason);
    if (is_watched || view->state == REDIS_PRIMARY)
        return OCF_SUCCESS;
    return change_role(server, view, REDIS_ROLE_PRIMARY);
}

enum ocf_exit redis_promote_plain(const struct redis_server *server, struct redis_view *view)
{
    if (server->mode != REDIS_MODE_PLAIN || view->state != REDIS_REPLICA ||
        !redis_is_detached(&view->info))
        return OCF_SUCCESS;
    return change_role(server, view, REDIS_ROLE_PRIMARY);
}

/* What its replicas lack yet is not lost: while a server has no watch, the others wait for its data
 * (protocol/core/rank.c). */
static enum ocf_exit demote_by_agent(const struct redis_server *server, struct redis_view *view)
{
    if (view->state == REDIS_PRIMARY)
        return change_role(server, view, REDIS_ROLE_REPLICA);
    if (view->state == REDIS_REPLICA ||
        (view->state == REDIS_LOADING && !redis_view_is_loading_primary(view)))
        return OCF_SUCCESS;
    return redis_view_unusable(server, view, "demote");
}

static enum ocf_exit demote_by_watch(const struct redis_server *server, struct redis_view *view)
{
    cleanup_free char *reason = NULL;
    struct redis_watch_status word;

    switch (redis_watch_request(server, "demote", &reason)) {
    case REDIS_WATCH_DONE:
        return OCF_SUCCESS;
    case REDIS_WATCH_REFUSED:
        redis_watch_query(server, &word);
        if (word.state == REDIS_WATCH_HUNG) /* since the order was given */
            return redis_demote_hung(server, &word, view);
        break;
    case REDIS_WATCH_ABSENT: /* a primary without a watch must go all the more */
        log_warning("demote: %s; continuing without it", reason);
        return demote_by_agent(server, view);
    }
    return ocf_fail(OCF_ERR_GENERIC, "cannot demote: %s", reason);
}

/* If the watch answers and does not call the server hung, the server may be in a long command, with
 * data that no other has. */
static bool hangs(const struct redis_view *view, const struct redis_watch_status *word)
{
    return view->state == REDIS_SILENT && view->timed_out &&
           (word->state == REDIS_WATCH_HUNG || word->state == REDIS_WATCH_NONE);
}

enum ocf_exit redis_demote_server(const struct redis_server *server,
                                  const struct redis_watch_status *word, struct redis_view *view)
{
    /* After a start that failed. Another failure would hide its reason in crm_mon. */
    if (view->state == REDIS_STOPPED && !view->crashed && !redis_flag_is_set(server, "promoted"))
        return OCF_SUCCESS;
    if (view->state == REDIS_STOPPED)
        return redis_demote_crashed(server, word, view);
    if (!redis_server_is_watched(server))
        return demote_by_agent(server, view);
    if (hangs(view, word))
        return redis_demote_hung(server, word, view);
    if (redis_state_is_alive(view->state) || view->state == REDIS_SILENT)
        return demote_by_watch(server, view);
    return demote_by_agent(server, view);
}

/*
 * A server that stays down takes no writes, so it counts as demoted: a failure would have Pacemaker
 * stop and start it before another is promoted. The next monitor reports it. Without a watch no
 * other server is promoted meanwhile, so the failure is reported at once; so is a process that
 * could not be ended.
 */
static enum ocf_exit leave_down(const struct redis_server *server,
                                const struct redis_watch_status *word, const char *reason)
{
    struct proc_id id;
    bool dead =
        server_is_dying(server->context, &id) || server_recorded(server->context, &id) == PROC_GONE;

    if (word->state == REDIS_WATCH_NONE || !dead)
        return ocf_fail(OCF_NOT_RUNNING, "%s", reason);
    log_error("demote: %s; it stays down until another server is primary", reason);
    return OCF_SUCCESS;
}

/* Beside a watch another server is promoted meanwhile, so the next monitor waits for this one, and
 * starts it if its port is still taken. */
static enum ocf_exit start_again(const struct redis_server *server,
                                 const struct redis_watch_status *word, struct redis_view *view)
{
    struct deadline deadline = deadline_min(server->context->deadline, deadline_in(RESTART_MS));
    struct proc_id former;

    if (word->state == REDIS_WATCH_NONE)
        return redis_launch_and_wait(server, deadline, view);
    if (!server_is_dying(server->context, &former))
        return redis_launch(server, &former);
    log_notice("the server will be restarted when its previous process (pid %d) has exited",
               (int)former.pid);
    redis_flag_set(server, "restart", true);
    return OCF_SUCCESS;
}

enum ocf_exit redis_demote_crashed(const struct redis_server *server,
                                   const struct redis_watch_status *word, struct redis_view *view)
{
    bool may_start = view->crashed && redis_flag_is_set(server, "promoted") &&
                     server->context->params_name_server &&
                     redis_server_validate(server) == OCF_SUCCESS;
    cleanup_free char *reason = may_start ? redis_crashes_reason(redis_crashes_add(server)) : NULL;

    if (may_start && !reason && start_again(server, word, view) == OCF_SUCCESS) {
        redis_crash_set_recovered(server, view);
        return OCF_SUCCESS;
    }
    reason = reason ? reason : redis_damage(server);
    return leave_down(server, word, reason ? reason : "the server is not running");
}

enum ocf_exit redis_demote_hung(const struct redis_server *server,
                                const struct redis_watch_status *word, struct redis_view *view)
{
    int rc = proc_kill(&view->process, server->context->deadline);

    if (rc)
        return ocf_fail(OCF_ERR_GENERIC,
                        "demote: the server (pid %d) is hung and cannot be killed: %s",
                        (int)view->process.pid, strerror(-rc));
    log_error("the server (pid %d) did not respond and was killed", (int)view->process.pid);
    (void)proc_wait_gone(&view->process, deadline_in(ENDS_MS));
    view->crashed = true;
    return redis_demote_crashed(server, word, view);
}
