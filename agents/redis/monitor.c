// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The work of a monitor and of a probe: it tries a write, finds why Redis cannot save, and how long
 * a replica has had no link. monitor_answer.c chooses the OCF code. Beside a redis-watch a crashed
 * or hung primary is not reported at once: the watch moves the role first, since Pacemaker would
 * recover this server before it promotes another.
 */
#include "redis/redis.h"

#include "common/process.h"
#include "common/redis/last_save.h"
#include "common/redis/state_files.h"
#include "findings/findings.h"
#include "lib/base/log.h"
#include <errno.h>
#include <string.h>
#include <sys/statvfs.h>

#define LINK_GRACE_MS 5000
/* After a promotion the replicas take a moment to link up; until then min-replicas-to-write holds
 * writes back. */
#define SETTLES_MS       8000
#define SETTLES_PAUSE_MS 100
#define MOVES_MS         2000
#define MOVES_PAUSE_MS   50
#define YOUNG_MS         600000 /* the first monitor after a start may fail */
#define DYING_MS         10000  /* then crm_mon shows that the server is not back yet */

/* A start or a change of primary leaves a server without a link for a moment. The status attribute
 * says so at once; an exit code that says so would stay in crm_mon until somebody cleans up. */
static bool is_unlinked(const struct redis_server *server, const struct redis_info *info)
{
    int64_t lasts_ms = info->link_down_s * 1000;

    if (server->mode != REDIS_MODE_PROMOTABLE || server->context->is_probe)
        return false;
    if (info->link_up || lasts_ms >= 0)
        (void)state_file_write(server->context->run_dir, "unlinked", NULL);
    else /* Redis does not tell since when a new process has tried to link up for the first time */
        lasts_ms = condition_duration_ms(server->context, "unlinked", info->run_id);
    return info->link_up ? !redis_has_link(server, info) : lasts_ms >= LINK_GRACE_MS;
}

/*
 * Tries a write that changes nothing: SETRANGE of no bytes creates no key, and is refused for every
 * reason for which a write is (MISCONF, NOREPLICAS, READONLY, OOM). Returns NULL if it was taken,
 * else the reason, which lives as long as the view.
 */
static const char *try_write(const struct redis_server *server, struct redis_view *view)
{
    struct deadline settled = deadline_min(server->context->deadline, deadline_in(SETTLES_MS));
    const char *text = "";
    int rc;

    do {
        struct deadline deadline =
            deadline_min(server->context->deadline, deadline_in(server->response_timeout_ms));

        rc = redis_command_args(view->client, deadline, NULL, "SETRANGE", "redis-ha:write-check",
                                "0", "");
        text = redis_client_error_text(view->client);
    } while (rc == -EREMOTEIO && str_starts(text, "NOREPLICAS ") &&
             deadline_sleep(settled, SETTLES_PAUSE_MS));
    if (rc == 0)
        return NULL;
    return rc == -EREMOTEIO ? text : "no response; CLIENT PAUSE may be in effect";
}

/* Redis refuses PING when it refuses writes because it cannot save. It does not say why, so the
 * kernel is asked. NULL: it can save, or need not. Caller frees. */
static char *find_unsaved(const struct redis_server *server, struct redis_view *view)
{
    struct deadline deadline =
        deadline_min(server->context->deadline, deadline_in(server->response_timeout_ms));
    const char *dir = redis_conf_value(server->conf, "dir");
    int rc = redis_command_args(view->client, deadline, NULL, "PING");
    const char *user;
    struct statvfs disk;

    if (rc != -EREMOTEIO || !str_starts(redis_client_error_text(view->client), "MISCONF "))
        return NULL;
    user = server_user(server->params->user, server->binary);
    rc = dir ? server_user_access(user, dir, W_OK | X_OK) : 0;
    if (rc)
        return finding_reason(FINDING_SAVE_DENIED, "user", user, "dir", dir, "error",
                              strerror(-rc));

    cleanup_privileges struct privileges before = privileges_assume(&server->privileges);
    if (dir && statvfs(dir, &disk) == 0 &&
        (disk.f_bavail * disk.f_frsize < (uint64_t)view->info.memory_used ||
         (disk.f_files && !disk.f_favail)))
        return finding_reason(FINDING_SAVE_DISK_FULL, "dir", dir);
    return finding_reason(FINDING_SAVE_FAILED, NULL);
}

/* Only a monitor that is too short for down_after has to remember the ones before. */
static int64_t silent_ms(const struct redis_server *server, const struct redis_view *view)
{
    cleanup_free char *pid = NULL;

    if (server->response_timeout_ms >= server->params->down_after_ms)
        return server->response_timeout_ms;
    if (view->state != REDIS_SILENT) {
        (void)state_file_write(server->context->run_dir, "silent", NULL);
        return 0;
    }
    pid = xasprintf("%d", (int)view->process.pid);
    return condition_duration_ms(server->context, "silent", pid) + server->response_timeout_ms;
}

/* Why a replica has no link: its own log says so, or that of the primary. Caller frees. */
static char *read_log(const struct redis_server *server, const struct redis_view *view,
                      bool unlinked)
{
    cleanup_free char *log = NULL;

    if (!unlinked &&
        (view->state != REDIS_PRIMARY || server->context->check_level < OCF_CHECK_LEVEL_DEEP))
        return NULL;
    log = redis_log_tail(server);
    return unlinked ? redis_log_link_error(log)
                    : redis_log_aborted_sync(log, time(NULL), view->info.memory_used);
}

static void look_closer(const struct redis_server *server, struct redis_view *view,
                        struct redis_monitor_input *found)
{
    if (view->state == REDIS_STOPPED && view->crashed && !found->is_probe)
        found->crashes = redis_crashes_count(server);
    found->silent_ms = silent_ms(server, view);
    if (view->state == REDIS_REPLICA)
        found->unlinked = is_unlinked(server, &view->info);
    if (view->state != REDIS_PRIMARY)
        return;
    (void)state_file_write(server->context->run_dir, "unlinked", NULL);
    if (server->context->check_level >= OCF_CHECK_LEVEL_DEEP &&
        found->word->state != REDIS_WATCH_DEPOSED && found->word->state != REDIS_WATCH_PAUSED)
        found->refusal = try_write(server, view);
}

/* All is well now, and would not be after a restart. */
static enum ocf_exit look_ahead(const struct redis_server *server, const struct redis_view *view,
                                enum ocf_exit rc, char **reason)
{
    if (server->context->check_level >= OCF_CHECK_LEVEL_DEEP &&
        (rc == OCF_SUCCESS || rc == OCF_RUNNING_PROMOTED)) {
        *reason = redis_data_changes(server, view);
        *reason = *reason ? *reason : redis_data_owner(server, false);
    }
    if (!*reason)
        return rc;
    return rc == OCF_RUNNING_PROMOTED ? OCF_DEGRADED_PROMOTED : OCF_DEGRADED;
}

/* Pacemaker runs its alert agents for a degraded result, but does not restart the server. */
static enum ocf_exit report_past_crash(const struct redis_server *server, bool is_promoted,
                                       const char *reason)
{
    /* The crash remains pending while a success separates it from an earlier degraded result. */
    if (redis_reason_is_stale(server, is_promoted ? NULL : reason))
        return OCF_SUCCESS;
    redis_crash_count_pending(server);
    return ocf_fail(is_promoted ? OCF_DEGRADED_PROMOTED : OCF_DEGRADED, "%s", reason);
}

static enum ocf_exit find_answer(const struct redis_server *server, struct redis_view *view,
                                 const struct redis_watch_status *word)
{
    struct redis_monitor_input found = {.mode = server->mode,
                                        .port = server->port,
                                        .down_after_ms = server->params->down_after_ms,
                                        .is_probe = server->context->is_probe,
                                        .promoted = redis_flag_is_set(server, "promoted"),
                                        .view = view,
                                        .word = word};
    cleanup_free char *reason = NULL, *damage = NULL, *log = NULL, *unsaved = NULL;
    enum ocf_exit rc;

    if (!redis_role_will_follow(&found)) {
        if (!found.is_probe && (view->state == REDIS_PRIMARY || view->state == REDIS_REPLICA))
            found.unsaved = unsaved = find_unsaved(server, view);
        look_closer(server, view, &found);
        found.log = log = read_log(server, view, found.unlinked);
        if (view->state == REDIS_FOREIGN)
            log_warning("%s", view->problem);
    } else {
        log_info("the server is %s; waiting for Pacemaker to update its role",
                 redis_state_names[view->state]);
    }
    if (view->state == REDIS_STOPPED && view->crashed && !found.is_probe)
        found.damage = damage = redis_damage(server);
    rc = redis_monitor_result(&found, &reason);
    if (!reason)
        rc = look_ahead(server, view, rc, &reason);

    bool is_promoted = rc == OCF_RUNNING_PROMOTED || rc == OCF_DEGRADED_PROMOTED;
    bool is_running = is_promoted || rc == OCF_SUCCESS || rc == OCF_DEGRADED;
    cleanup_free char *crash = is_running ? redis_crash_pending_reason(server, word) : NULL;

    if (crash)
        return report_past_crash(server, is_promoted, crash);
    if (!found.is_probe && redis_reason_is_stale(server, rc == OCF_DEGRADED ? reason : NULL))
        return OCF_SUCCESS;
    return reason ? ocf_fail(rc, "%s", reason) : rc;
}

/* Launches a watch that does not run, except where no server of ours does either, and except by a
 * probe with a bad parameter. */
static void hear_watch(const struct redis_server *server, const struct redis_view *view,
                       struct redis_watch_status *word)
{
    if (view->state == REDIS_STOPPED || view->state == REDIS_FOREIGN ||
        (server->context->is_probe && !server->context->params_valid))
        redis_watch_query(server, word);
    else
        redis_watch_ensure_running(server, word);
}

/*
 * Waits while the watch moves the role away from a primary that crashed. Pacemaker cancels this
 * monitor when it demotes the server; a failure that is reported first would have the server
 * recovered before another is promoted. If nobody takes over, the failure is reported after this.
 */
static void let_the_role_move(const struct redis_server *server, struct redis_view *view)
{
    struct deadline deadline = deadline_min(server->context->deadline, deadline_in(MOVES_MS));

    while (view->state == REDIS_STOPPED && deadline_sleep(deadline, MOVES_PAUSE_MS)) {
        redis_view_close(view);
        redis_probe(server, deadline, view);
    }
}

/*
 * Pacemaker runs a monitor right after a demotion, and on a busy machine it runs nothing else until
 * that monitor has answered. To wait would delay the promotion of another server, and to report the
 * crash would have this one recovered first, so the next monitor reports it.
 */
static bool is_reported_later(const struct redis_server *server, const struct redis_view *view,
                              const struct redis_watch_status *word)
{
    bool later = view->state == REDIS_STOPPED && !server->context->is_probe &&
                 word->state == REDIS_WATCH_MOVING && !redis_flag_is_set(server, "promoted");

    if (later)
        log_notice("the server is down; this will be reported once another server is primary");
    return later;
}

/* A demotion that started a crashed server again did not wait for it (redis_launch). */
static void complete_restart(const struct redis_server *server, struct redis_view *view)
{
    if (view->client && view->has_process && redis_state_is_alive(view->state) &&
        !server->context->is_probe && proc_age_ms(&view->process) < YOUNG_MS)
        redis_set_replication_credentials(server, view, server->context->deadline);
}

/* A demotion does not start a crashed server again while its port is taken (redis/role.c). */
static enum ocf_exit make_up_for_restart(const struct redis_server *server,
                                         const struct redis_view *view)
{
    cleanup_free char *pid = xasprintf("%d", (int)view->process.pid);
    struct proc_id id;

    if (!view->dying)
        return redis_launch(server, &id);
    if (redis_view_is_stuck(server, view)) /* its stop fails too, so the node is fenced */
        return ocf_fail(OCF_ERR_GENERIC, "the server (pid %s) does not exit: %s", pid,
                        proc_terminate_error(-EBUSY));
    if (condition_duration_ms(server->context, "dying", pid) < DYING_MS)
        return OCF_SUCCESS;
    return ocf_fail(OCF_DEGRADED,
                    "the server crashed; it will be restarted when the kernel has written the core "
                    "dump of pid %s",
                    pid);
}

/*
 * Pacemaker (2.1.5) records a reload-agent as a start, in place of the promotion. When the role
 * moves it may then take this server for demoted already, and sends a monitor of the role
 * Unpromoted instead of a demotion.
 */
static bool is_demotion_missing(const struct redis_server *server, const struct redis_view *view,
                                const struct redis_watch_status *word)
{
    bool dead = (view->state == REDIS_STOPPED && view->crashed) || word->state == REDIS_WATCH_HUNG;

    return dead && server->context->for_unpromoted && redis_flag_is_set(server, "promoted");
}

static enum ocf_exit demote_now(const struct redis_server *server, struct redis_view *view,
                                const struct redis_watch_status *word)
{
    enum ocf_exit rc = word->state == REDIS_WATCH_HUNG ? redis_demote_hung(server, word, view)
                                                       : redis_demote_crashed(server, word, view);

    log_notice(
        "Pacemaker moved the role without a demote action; the monitor ran the demotion instead");
    if (!rc)
        redis_flag_set(server, "promoted", false);
    return rc;
}

/* Who writes the attributes, and whether the watch has missed the action reload-agent. A server
 * beside which no watch can work keeps what a probe has published. */
static void settle_with_watch(const struct redis_server *server, const struct redis_view *view,
                              const struct redis_watch_status *word)
{
    if (server->context->is_probe || word->state == REDIS_WATCH_REJECTING)
        return;
    if (word->state == REDIS_WATCH_NONE) {
        redis_status_publish(server, view);
        return;
    }
    (void)state_file_write(server->context->run_dir, ATTRIBUTES_FILE, NULL);
    redis_watch_reload(server);
}

/* Returns false if a failure of the promoted server is left to another monitor. Otherwise it
 * returns when the result, whatever it is, may be reported. */
static bool await_turn_to_report(const struct redis_server *server, struct redis_view *view,
                                 const struct redis_watch_status *word)
{
    bool has_failed = view->crashed || word->state == REDIS_WATCH_HUNG;
    enum redis_failure_advice advice;

    if (!has_failed || word->state == REDIS_WATCH_NONE || word->state == REDIS_WATCH_EARLY ||
        !redis_flag_is_set(server, "promoted"))
        return true;
    advice = redis_crash_await_advice(server);
    if (advice == REDIS_FAILURE_MOVING && view->crashed && !server->context->is_probe)
        let_the_role_move(server, view);
    return advice != REDIS_FAILURE_SKIP;
}

static enum ocf_exit monitor_with_watch(const struct redis_server *server, struct redis_view *view)
{
    cleanup_free char *output = redis_output_path(server);
    bool is_probe = server->context->is_probe;
    struct redis_watch_status word;
    enum ocf_exit rc;

    /* A primary that a probe finds needs a score before its watch can give one. */
    if (is_probe && !helper_is_running(server->context))
        redis_status_publish(server, view);
    server_log_trim(output);
    hear_watch(server, view, &word);
    if (is_demotion_missing(server, view, &word))
        return demote_now(server, view, &word);
    if (view->state == REDIS_STOPPED && !is_probe && redis_flag_is_set(server, "restart"))
        return make_up_for_restart(server, view);
    if (!await_turn_to_report(server, view, &word))
        return OCF_RUNNING_PROMOTED;
    complete_restart(server, view);
    if (is_probe && redis_state_is_alive(view->state))
        /* `crm_resource --cleanup` has every server probed */
        (void)state_file_write(server->context->run_dir, "crashes", NULL);
    settle_with_watch(server, view, &word);
    if (is_reported_later(server, view, &word))
        return OCF_SUCCESS;
    rc = find_answer(server, view, &word);
    if (rc == OCF_FAILED_PROMOTED || rc == OCF_NOT_RUNNING)
        redis_crash_set_reported(server, view);
    if ((rc == OCF_RUNNING_PROMOTED || rc == OCF_DEGRADED_PROMOTED) &&
        !redis_flag_is_set(server, "promoted")) /* a primary that was adopted */
        redis_flag_set(server, "promoted", true);
    return rc;
}

enum ocf_exit redis_monitor_server(const struct redis_server *server, struct redis_view *view)
{
    if (!server->context->is_probe)
        redis_data_complete(server, view);
    if (view->state == REDIS_PRIMARY || view->state == REDIS_REPLICA)
        (void)last_save_update(server->context, &view->info);
    if (redis_server_is_watched(server))
        return monitor_with_watch(server, view);
    redis_status_publish(server, view);
    return find_answer(server, view, &(struct redis_watch_status){.state = REDIS_WATCH_NONE});
}
