// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Implements monitors and probes. This file runs the checks (a test write, the cause of a failed
 * save, the state of the replication link), and monitor_result.c turns their results into an exit
 * code.
 *
 * If redis-watch is running, a crashed or hung primary is not necessarily reported at once.
 * Pacemaker would recover this server before it promotes another, so redis-watch moves the role
 * first.
 *
 * An action waits for Redis for at most a third of its timeout, whatever down_after is. A monitor
 * would otherwise have no time left to query redis-watch, and would start a new one, which begins
 * to time the hang again.
 */
#include "agents/redis/agent/redis.h"

#include "agents/redis/watch/core/state_check.h"
#include "lib/base/fd.h"
#include "lib/base/log.h"
#include "lib/ha/findings/findings.h"
#include "lib/ha/protocol/protocol.h"
#include "lib/ha/redis_resource/data/data_files.h"
#include "lib/ha/redis_resource/running/last_save.h"
#include "lib/ha/redis_resource/settings/action_state.h"
#include "lib/ha/redis_resource/settings/state_files.h"
#include "lib/ha/resource/last_failure.h"
#include "lib/ha/resource/process.h"
#include "lib/ha/resource/product.h"
#include "lib/process/run.h"
#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <string.h>
#include <sys/statvfs.h>
#include <sys/wait.h>

/* A server that has completed a slow command responds in this time. */
constexpr int RECHECK_MS = 200;
constexpr int LINK_GRACE_MS = 5000;
constexpr int FILE_CHECK_MS = 4000;

/* After a promotion, min-replicas-to-write rejects writes until the replicas have reconnected. */
constexpr int RECONNECT_MS = 8000;
constexpr int RECONNECT_POLL_MS = 100;

constexpr int ROLE_MOVE_MS = 2000;
constexpr int ROLE_MOVE_POLL_MS = 50;

/* Credentials are sent for this long after a start, because the first monitors may fail. */
constexpr int RECENT_START_MS = 600000;

/* After this time, crm_mon shows that a crashed server is still waiting for its restart. */
constexpr int DYING_GRACE_MS = 10000;

/* Pacemaker has elected a DC within this time after a change of Corosync's ring. */
constexpr int DC_ELECTION_MS = 3000;

static bool is_deep_check(const struct redis_server *server)
{
    return server->context->check_level >= OCF_CHECK_LEVEL_DEEP;
}

static bool is_promoted_code(enum ocf_exit code)
{
    return code == OCF_RUNNING_PROMOTED || code == OCF_DEGRADED_PROMOTED;
}

static bool is_running_code(enum ocf_exit code)
{
    return is_promoted_code(code) || code == OCF_SUCCESS || code == OCF_DEGRADED;
}

static bool has_crashed(const struct redis_view *view)
{
    return view->state == REDIS_STOPPED && view->crashed;
}

/*
 * Returns for how long a link has been down that has never been up, for which Redis reports no
 * duration. The time starts again when the wait for a primary ends, because the first sync can only
 * begin then.
 */
static int64_t first_link_down_ms(const struct redis_server *server, const struct redis_info *info,
                                  const struct redis_watch_status *watch)
{
    bool is_waiting = redis_is_detached(info) && watch->state != REDIS_WATCH_OK;
    cleanup_free char *subject = xasprintf("%s%s", info->run_id, is_waiting ? "-waiting" : "");

    return condition_duration_ms(server->context, REDIS_CONDITION_LINK_DOWN, subject);
}

/*
 * Returns true if the monitor should report a lost replication link. Every start and every failover
 * interrupts the replication link briefly. The status attribute shows that immediately. The exit
 * code only does so after a grace period, because a degraded result stays in crm_mon until it is
 * cleaned up.
 */
static bool is_link_lost(const struct redis_server *server, const struct redis_info *info,
                         const struct redis_watch_status *watch)
{
    int64_t down_ms = info->link_down_s * 1000;

    if (server->mode != REDIS_MODE_PROMOTABLE || server->context->is_probe)
        return false;
    if (info->link_up || down_ms >= 0)
        condition_end(server->context, REDIS_CONDITION_LINK_DOWN);
    else
        down_ms = first_link_down_ms(server, info, watch);
    if (info->link_up)
        return !redis_has_link(server, info);
    return down_ms >= LINK_GRACE_MS;
}

static struct deadline response_deadline(const struct redis_server *server)
{
    return deadline_min(server->context->deadline, deadline_in(server->response_timeout_ms));
}

/*
 * Sends a write that changes nothing. SETRANGE with an empty value creates no key, but is rejected
 * for the same reasons as any other write (MISCONF, NOREPLICAS, READONLY, OOM). Returns NULL if it
 * was accepted, or else the error, which remains valid as long as the view.
 */
static const char *test_write(const struct redis_server *server, struct redis_view *view)
{
    struct deadline deadline = deadline_min(server->context->deadline, deadline_in(RECONNECT_MS));
    const char *error;

    do {
        int rc = redis_command_args(view->client, response_deadline(server), nullptr, "SETRANGE",
                                    "redis-ha:write-check", "0", "");

        if (rc == 0)
            return nullptr;
        if (rc != -EREMOTEIO)
            return "no response; CLIENT PAUSE may be in effect";
        error = redis_client_error_text(view->client);
        /*
         * A client has created the key. Redis checks its type only after it has accepted a write.
         */
        if (str_starts(error, "WRONGTYPE "))
            return nullptr;
    } while (str_starts(error, "NOREPLICAS ") && deadline_sleep(deadline, RECONNECT_POLL_MS));
    return error;
}

/* Returns true if a save or an AOF rewrite has failed, and Redis will try it again by itself. */
static bool has_failed_save(const struct redis_server *server, struct redis_view *view)
{
    cleanup_strlist struct strlist reply = {};

    if (view->info.aof_enabled && str_eq(view->info.aof_rewrite_status, "err"))
        return true;
    if (!str_eq(view->info.rdb_save_status, "err"))
        return false;
    if (redis_command_args(view->client, response_deadline(server), &reply, "CONFIG", "GET",
                           "save"))
        return true;
    return !str_is_empty(redis_field(&reply, "save"));
}

/* `df` then shows free space, unless it is asked for inodes. */
static bool lacks_inodes(const char *dir)
{
    struct statvfs disk;

    return statvfs(dir, &disk) == 0 && disk.f_files && !disk.f_favail;
}

/*
 * Returns an exit reason if the server cannot save, or NULL. If it rejects writes for that reason,
 * it also rejects PING. It does not give the cause, so the data directory is examined. The caller
 * frees the reason.
 */
static char *find_save_error(const struct redis_server *server, struct redis_view *view)
{
    const char *dir = redis_conf_value(server->conf, "dir");
    int rc = redis_command_args(view->client, response_deadline(server), nullptr, "PING");
    bool rejects_writes =
        rc == -EREMOTEIO && str_starts(redis_client_error_text(view->client), "MISCONF ");
    bool has_answered = !rc || redis_error_is_stale(redis_client_error_text(view->client));
    const char *rejects = rejects_writes ? "1" : nullptr;
    cleanup_free char *logfile = redis_conf_path(server->conf, "logfile");
    const struct save_place place = {server->privileges, dir, logfile};

    if (!rejects_writes && (!has_answered || !has_failed_save(server, view)))
        return nullptr;
    if (!dir)
        return finding_reason(FINDING_SAVE_FAILED, "rejects", rejects);
    rc = last_save_check_directory(server->context, &place, view->info.memory_used);
    if (rc == -ENOSPC)
        return finding_reason(FINDING_SAVE_DISK_FULL, "rejects", rejects, "dir", dir,
                              "lacks_inodes", lacks_inodes(dir) ? "1" : nullptr);
    if (rc)
        return finding_reason(FINDING_SAVE_DENIED, "rejects", rejects, "user",
                              server_user(server->params->user, server->binary), "dir", dir,
                              "error", strerror(-rc));
    return finding_reason(FINDING_SAVE_FAILED, "rejects", rejects);
}

static bool responds_again(const struct redis_server *server)
{
    cleanup_redis_client struct redis_client *client = nullptr;
    cleanup_free char *problem = nullptr;

    return redis_client_open(&server->endpoint, deadline_in(RECHECK_MS), &client, &problem) == 0;
}

/*
 * Returns true if the server is busy on a CPU, as it is in a script or a slow command, or has just
 * completed one. redis-watch decides when that has lasted too long (watch/monitor/poller.c).
 */
static bool is_busy_under_watch(const struct redis_server *server, const struct redis_view *view,
                                const struct redis_watch_status *watch)
{
    bool is_hung = watch->state == REDIS_WATCH_HUNG;

    if (!redis_view_has_timed_out(view) || watch->state == REDIS_WATCH_NONE)
        return false;
    return proc_sample_busy(&view->process) || (!is_hung && responds_again(server));
}

/*
 * Returns how long an unresponsive server has not responded. If the monitor's timeout is too short
 * to wait for down_after, the time is accumulated over several monitors.
 */
static int64_t unresponsive_ms(const struct redis_server *server, const struct redis_view *view)
{
    cleanup_free char *pid = nullptr;

    if (server->response_timeout_ms >= server->params->down_after_ms)
        return server->response_timeout_ms;
    if (view->state != REDIS_UNRESPONSIVE) {
        condition_end(server->context, REDIS_CONDITION_UNRESPONSIVE);
        return 0;
    }
    pid = xasprintf("%d", (int)view->process.pid);
    return condition_duration_ms(server->context, REDIS_CONDITION_UNRESPONSIVE, pid) +
           server->response_timeout_ms;
}

/*
 * Searches the log for the cause of a replication failure, which may be recorded on the replica or
 * on the primary. Returns NULL if there is none. The caller frees the text.
 */
static char *find_replication_error(const struct redis_server *server,
                                    const struct redis_view *view, bool link_lost)
{
    cleanup_free char *log = nullptr;

    if (link_lost) {
        log = redis_log_tail(server);
        return redis_log_link_error(log);
    }
    if (view->state != REDIS_PRIMARY || !is_deep_check(server))
        return nullptr;
    log = redis_log_tail(server);
    return redis_log_aborted_sync(log, time(nullptr), view->info.memory_used);
}

/* Runs the checks that apply to the server's role, and adds their results to *input. */
static void check_role(const struct redis_server *server, struct redis_view *view,
                       struct redis_monitor_input *input)
{
    bool is_paused =
        input->watch->state == REDIS_WATCH_DEPOSED || input->watch->state == REDIS_WATCH_PAUSED;

    if (view->state == REDIS_REPLICA)
        input->link_lost = is_link_lost(server, &view->info, input->watch);
    if (view->state != REDIS_PRIMARY)
        return;
    condition_end(server->context, REDIS_CONDITION_LINK_DOWN);
    /* `redis-ha follow` pauses a primary too, and its demotion would wait for this test. */
    if (is_deep_check(server) && !is_paused && !server->params->upstream)
        input->write_error = test_write(server, view);
}

/* Runs all checks and returns the exit code. The caller frees *reason, which may be NULL. */
static enum ocf_exit check_server(const struct redis_server *server, struct redis_view *view,
                                  const struct redis_watch_status *watch, char **reason)
{
    struct redis_monitor_input input = {.mode = server->mode,
                                        .port = server->port,
                                        .down_after_ms = server->params->down_after_ms,
                                        .is_probe = server->context->is_probe,
                                        .promoted = redis_is_promoted(server),
                                        .view = view,
                                        .watch = watch};
    cleanup_free char *advice = nullptr, *log = nullptr, *save_error = nullptr;

    if (redis_role_change_is_pending(&input)) {
        log_info("the server is %s; waiting for Pacemaker to update its role",
                 redis_state_names[view->state]);
        return redis_monitor_result(&input, reason);
    }
    if (view->state == REDIS_FOREIGN)
        log_warning("%s", view->problem);
    if (!input.is_probe && redis_state_is_ready(view->state))
        save_error = find_save_error(server, view);
    if (!input.is_probe && has_crashed(view)) {
        input.crashes = redis_crashes_count(server);
        advice = redis_corruption_advice(server);
        /* The test may wait for a disk, which must not delay a failover. */
        if (!advice && !redis_is_promoted(server))
            advice = redis_storage_reason(server);
    }
    input.unresponsive_ms =
        is_busy_under_watch(server, view, watch) ? 0 : unresponsive_ms(server, view);
    check_role(server, view, &input);
    log = find_replication_error(server, view, input.link_lost);

    input.save_error = save_error;
    input.corruption_advice = advice;
    input.log = log;
    return redis_monitor_result(&input, reason);
}

struct restart_check {
    const struct redis_server *server;
    const struct redis_view *view;
};

static void check_restart(void *data, int to_parent)
{
    const struct restart_check *check = data;
    cleanup_free char *reason = redis_find_unusable_state(check->server->context);

    if (!reason)
        reason = redis_data_changes(check->server, check->view);
    if (!reason)
        reason = redis_data_find_conflict(check->server, false);
    if (reason)
        dprintf(to_parent, "%s", reason);
}

/*
 * Returns why a restart would fail or would change the server's setup, or NULL. The caller frees
 * the reason. A child does the work, and uses up the view's connection, because a monitor that
 * waited for a stalled disk would time out and get the server restarted.
 */
static char *find_restart_problem(const struct redis_server *server, const struct redis_view *view)
{
    struct deadline deadline = deadline_min(server->context->deadline, deadline_in(FILE_CHECK_MS));
    cleanup_close int from_child = -1;
    pid_t child = run_detached(check_restart, &(struct restart_check){server, view}, &from_child);
    char reason[PIPE_BUF] = "";

    if (child < 0)
        return xasprintf("the data files could not be checked: %s", strerror(-child));
    if (fd_wait(from_child, POLLIN, deadline)) {
        (void)kill(child, SIGKILL);
        return xstrdup("the data files could not be checked in time; check the disk");
    }
    (void)waitpid(child, nullptr, 0);
    return read(from_child, reason, sizeof(reason) - 1) > 0 ? xstrdup(reason) : nullptr;
}

/*
 * Degrades the result `rc` of a healthy server if there is something else to report. The deep
 * monitor runs rarely, so it would show a past failure for too long.
 */
static enum ocf_exit check_healthy(const struct redis_server *server, const struct redis_view *view,
                                   enum ocf_exit rc, char **reason)
{
    if (rc != OCF_SUCCESS && rc != OCF_RUNNING_PROMOTED)
        return rc;
    if (is_deep_check(server))
        *reason = find_restart_problem(server, view);
    else if (!server->context->is_probe)
        *reason = redis_past_failure_reason(server);
    if (!*reason)
        return rc;
    return rc == OCF_RUNNING_PROMOTED ? OCF_DEGRADED_PROMOTED : OCF_DEGRADED;
}

/*
 * Reports an earlier crash as a degraded result. Pacemaker runs its alert agents for a degraded
 * result, but does not restart the server.
 */
static enum ocf_exit report_past_crash(const struct redis_server *server, bool is_promoted,
                                       const char *reason)
{
    /* The crash remains pending while a success separates it from an earlier degraded result. */
    if (redis_reason_needs_reset(server, is_promoted ? nullptr : reason))
        return OCF_SUCCESS;
    redis_crash_count_pending(server);
    return ocf_fail(is_promoted ? OCF_DEGRADED_PROMOTED : OCF_DEGRADED, "%s", reason);
}

/*
 * Returns true if a degraded result has to wait, because it could delay a promotion.
 *
 * A new DC rebuilds the operation history, and omits the entry of a monitor whose last result was
 * not a success. Before a role change it cancels that monitor, and takes the entry's removal as
 * the confirmation. Without an entry, it waits for the monitor's timeout plus cluster-delay. Each
 * monitor therefore succeeds while the ring is stalled, and at least once after the election.
 *
 * The node's direct confirmation has the transition key of the previous DC, so the new one logs
 * "Foreign event" and later "did not send cancel result". That wait is still possible if a replica
 * was already degraded and its monitor does not run during the stall, if a parameter is invalid,
 * and before the demotion of a degraded primary. The other agents have no roles, and are not
 * affected.
 */
static bool should_defer_degradation(const struct ocf_context *context)
{
    return !context->is_probe &&
           redis_watch_is_ring_changing(context, DC_ELECTION_MS + context->interval_ms);
}

enum ocf_exit redis_finish_monitor(const struct ocf_context *context, enum ocf_exit result)
{
    return last_failure_correct_unless(context, result, should_defer_degradation);
}

/* Checks the server, sets the exit reason, and returns the exit code. */
static enum ocf_exit report_state(const struct redis_server *server, struct redis_view *view,
                                  const struct redis_watch_status *watch)
{
    cleanup_free char *reason = nullptr, *crash = nullptr;
    enum ocf_exit rc = check_server(server, view, watch, &reason);

    if (!reason)
        rc = check_healthy(server, view, rc, &reason);
    if (is_running_code(rc))
        crash = redis_crash_pending_reason(server, watch);
    if (crash)
        return report_past_crash(server, is_promoted_code(rc), crash);
    if ((rc == OCF_DEGRADED || rc == OCF_DEGRADED_PROMOTED) && watch->state != REDIS_WATCH_NONE &&
        should_defer_degradation(server->context)) {
        log_info("not reported while the cluster's membership is changing: %s", reason);
        (void)redis_reason_needs_reset(server, nullptr);
        return rc == OCF_DEGRADED ? OCF_SUCCESS : OCF_RUNNING_PROMOTED;
    }
    if (!server->context->is_probe &&
        redis_reason_needs_reset(server, rc == OCF_DEGRADED ? reason : nullptr))
        return OCF_SUCCESS;
    return reason ? ocf_fail(rc, "%s", reason) : rc;
}

/*
 * Queries redis-watch, and starts it if necessary. It is not started if this resource has no server
 * here, or by a probe with an invalid parameter.
 */
static void query_or_start_watch(const struct redis_server *server, const struct redis_view *view,
                                 struct redis_watch_status *watch)
{
    bool has_no_server = view->state == REDIS_STOPPED || view->state == REDIS_FOREIGN;
    bool is_invalid_probe = server->context->is_probe && !server->context->params_valid;
    /* The other nodes must learn of the crash, or they would send readers to the next server. */
    bool has_replica_crashed =
        view->crashed && !server->context->is_probe && !redis_is_promoted(server);

    if ((has_no_server && !has_replica_crashed) || is_invalid_probe)
        redis_watch_query(server, watch);
    else
        redis_watch_ensure_running(server, watch);
}

/*
 * Waits while redis-watch moves the role away from a crashed primary. Pacemaker cancels this
 * monitor when it demotes the server. If no other server takes over, the failure is reported after
 * the wait.
 */
static void wait_for_role_move(const struct redis_server *server, struct redis_view *view)
{
    struct deadline deadline = deadline_min(server->context->deadline, deadline_in(ROLE_MOVE_MS));

    while (view->state == REDIS_STOPPED && deadline_sleep(deadline, ROLE_MOVE_POLL_MS)) {
        redis_view_close(view);
        redis_probe(server, deadline, view);
    }
}

/*
 * Returns true if a stopped server is left for a later monitor to report. Pacemaker runs a monitor
 * right after a demotion, and on a loaded node it runs nothing else until that monitor returns.
 * Waiting would delay the promotion of another server, and reporting the crash would make Pacemaker
 * recover this one first. The report is therefore left to the next monitor.
 */
static bool should_defer_report(const struct redis_server *server, const struct redis_view *view,
                                const struct redis_watch_status *watch)
{
    if (view->state != REDIS_STOPPED || server->context->is_probe)
        return false;
    return watch->state == REDIS_WATCH_MOVING && !redis_is_promoted(server);
}

/*
 * Sets the replication credentials of a server that has just started. A demotion that restarts a
 * crashed server does not wait for it, and so cannot send credentials.
 */
static void complete_restart(const struct redis_server *server, struct redis_view *view)
{
    if (server->context->is_probe || !redis_state_is_alive(view->state))
        return;
    if (!view->client || !view->has_process)
        return;
    if (proc_age_ms(&view->process) < RECENT_START_MS)
        redis_set_replication_credentials(server, view, server->context->deadline);
}

/*
 * Returns true if a demotion or redis-watch has left the restart to the monitor. A demotion cannot
 * restart a crashed server while the old process still holds the port.
 */
static bool is_restart_pending(const struct redis_server *server, const struct redis_view *view)
{
    if (view->state != REDIS_STOPPED || server->context->is_probe)
        return false;
    return redis_flag_is_set(server, REDIS_FLAG_RESTART);
}

static enum ocf_exit run_pending_restart(const struct redis_server *server,
                                         const struct redis_view *view)
{
    cleanup_free char *pid = xasprintf("%d", (int)view->process.pid);
    struct proc_id id;
    int64_t dying_ms;

    if (!view->dying)
        return redis_launch(server, &id);
    dying_ms = condition_duration_ms(server->context, REDIS_CONDITION_DYING, pid);
    if (dying_ms < DYING_GRACE_MS)
        return OCF_SUCCESS;
    /* If the stop that follows a failure fails too, the node is fenced. */
    if (proc_is_stuck(&view->process))
        return ocf_fail(dying_ms < PROTOCOL_PATIENCE_MS ? OCF_DEGRADED : OCF_ERR_GENERIC,
                        "the server (pid %s) does not exit: %s", pid, proc_terminate_error(-EBUSY));
    return ocf_fail(OCF_DEGRADED,
                    "the server crashed; it will be restarted when the kernel has written the core "
                    "dump of pid %s",
                    pid);
}

/*
 * Returns true if a primary that has failed, or has an upstream, is being monitored as a replica.
 * Pacemaker records a reload-agent as a start, which replaces its record of the promotion.
 * When the role moves, it may then assume that this server is already demoted, and run a monitor
 * for the Unpromoted role instead of a demotion.
 */
static bool is_demotion_missing(const struct redis_server *server, const struct redis_view *view,
                                const struct redis_watch_status *watch)
{
    if (!has_crashed(view) && watch->state != REDIS_WATCH_HUNG && !server->params->upstream)
        return false;
    return server->context->for_unpromoted && redis_is_promoted(server);
}

static enum ocf_exit run_missing_demotion(const struct redis_server *server,
                                          struct redis_view *view,
                                          const struct redis_watch_status *watch)
{
    enum ocf_exit rc;

    if (watch->state == REDIS_WATCH_HUNG)
        rc = redis_demote_hung(server, watch, view);
    else if (has_crashed(view))
        rc = redis_demote_crashed(server, watch, view);
    else
        rc = redis_demote_server(server, watch, view);
    log_notice(
        "Pacemaker moved the role without a demote action; the monitor ran the demotion instead");
    if (!rc)
        redis_set_promoted(server, false);
    return rc;
}

/*
 * Publishes the node attributes if redis-watch is not running. Otherwise it leaves them to
 * redis-watch, and passes on parameter changes in case it has missed a reload-agent. A server that
 * rejects the commands of redis-watch keeps the attributes that a probe has published.
 */
static void sync_with_watch(const struct redis_server *server, const struct redis_view *view,
                            const struct redis_watch_status *watch)
{
    if (server->context->is_probe || watch->state == REDIS_WATCH_REJECTING)
        return;
    if (watch->state == REDIS_WATCH_NONE) {
        redis_status_publish(server, view);
        return;
    }
    (void)state_file_write(server->context->run_dir, ATTRIBUTES_FILE, nullptr);
    redis_watch_reload(server);
    if (redis_state_is_ready(view->state))
        redis_watch_update_password(server);
}

/*
 * Returns false if a failure of the promoted server is left to another monitor, or is none.
 * Otherwise it waits until the result, whatever it is, may be reported.
 */
static bool await_turn_to_report(const struct redis_server *server, struct redis_view *view,
                                 const struct redis_watch_status *watch)
{
    bool has_failed = view->crashed || watch->state == REDIS_WATCH_HUNG;
    bool is_deposed =
        !server->context->for_unpromoted && redis_flag_is_set(server, REDIS_FLAG_DEPOSED);
    enum redis_failure_advice advice;

    if (!(has_failed || is_deposed) || !redis_is_promoted(server))
        return true;
    if (watch->state == REDIS_WATCH_NONE || watch->state == REDIS_WATCH_EARLY)
        return true;
    advice = redis_crash_await_advice(server);
    if (advice != REDIS_FAILURE_MOVING)
        return advice != REDIS_FAILURE_SKIP;
    if (view->crashed && !server->context->is_probe)
        wait_for_role_move(server, view);
    return true;
}

static enum ocf_exit monitor_with_watch(const struct redis_server *server, struct redis_view *view)
{
    cleanup_free char *output = redis_output_path(server->context);
    bool is_probe = server->context->is_probe;
    struct redis_watch_status watch;
    enum ocf_exit rc;

    /* A primary that a probe finds needs a promotion score before redis-watch can provide one. */
    if (is_probe && !helper_is_running(server->context))
        redis_status_publish(server, view);
    server_log_trim(output);
    query_or_start_watch(server, view, &watch);

    if (is_demotion_missing(server, view, &watch))
        return run_missing_demotion(server, view, &watch);
    if (is_restart_pending(server, view))
        return run_pending_restart(server, view);
    if (!await_turn_to_report(server, view, &watch))
        return OCF_RUNNING_PROMOTED;
    complete_restart(server, view);

    /* `crm_resource --cleanup` causes a probe and is expected to reset the crash count too. */
    if (is_probe && redis_state_is_alive(view->state))
        redis_crashes_clear(server);
    sync_with_watch(server, view, &watch);
    if (should_defer_report(server, view, &watch)) {
        log_notice("the server is down; this will be reported once another server is primary");
        return OCF_SUCCESS;
    }

    rc = report_state(server, view, &watch);
    if (rc == OCF_FAILED_PROMOTED || rc == OCF_NOT_RUNNING)
        redis_crash_set_reported(server, view);
    /* An adopted primary has never been through the promote action. */
    if (is_promoted_code(rc) && !redis_is_promoted(server))
        redis_set_promoted(server, true);
    /* Pacemaker never demotes a deposed primary that it already considers a replica. */
    if ((is_probe || server->context->for_unpromoted) && view->state == REDIS_REPLICA)
        redis_set_promoted(server, false);
    return rc;
}

enum ocf_exit redis_monitor_server(const struct redis_server *server, struct redis_view *view)
{
    if (!server->context->is_probe)
        redis_data_end_overrides(server, view);
    if (redis_state_is_ready(view->state))
        (void)last_save_update(server->context, &view->info);
    if (redis_server_is_watched(server))
        return monitor_with_watch(server, view);
    redis_status_publish(server, view);
    return report_state(server, view, &(struct redis_watch_status){.state = REDIS_WATCH_NONE});
}
