// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Shuts the server down. It gets as much time as possible to save its data, while enough of the
 * action's timeout is reserved to kill it.
 */
#include "agents/redis/agent/redis.h"

#include "lib/base/log.h"
#include "lib/ha/redis_resource/data/aof_check.h"
#include "lib/ha/redis_resource/data/data_files.h"
#include "lib/ha/redis_resource/data/stored.h"
#include <errno.h>
#include <signal.h>

constexpr int RETRY_MS = 1000; /* The interval between shutdown requests. */
constexpr int SAVE_POLL_MS = 50;
/* An outage that needs no action by Pacemaker ends within this time. */
constexpr int FAILOVER_MS = 1000;
constexpr int TERM_GRACE_MS = 2000;
constexpr int KILL_RESERVE_MS = 1500;
#define DISTANT_SAVE_POINT "86400 1"
constexpr int WORKING_MS = 30000; /* redis-watch tolerates a slow command for the same time. */

static bool refresh_info(struct redis_view *view)
{
    return view->client && redis_view_refresh(view, deadline_in(RETRY_MS)) == 0;
}

/*
 * Returns true if the process to be stopped is responding. The existing connection may have been
 * closed, because redis-watch and Sentinel disconnect all clients of a server whose role changes.
 */
static bool is_connected(const struct redis_server *server, struct redis_view *view)
{
    cleanup_free char *problem = nullptr;

    if (!refresh_info(view)) {
        redis_client_close(&view->client);
        (void)redis_client_open(&server->endpoint, deadline_in(RETRY_MS), &view->client, &problem);
        if (!refresh_info(view))
            return false;
    }
    return view->info.process_id == view->process.pid;
}

/*
 * Returns true if the shutdown must request a save. A plain SHUTDOWN saves only if the running
 * settings call for it. `save` or `appendonly` may have been changed since the start, at run time
 * or in redis.conf, so SHUTDOWN SAVE is used if redis.conf expects persistent data and there is no
 * AOF.
 */
static bool needs_explicit_save(const struct redis_server *server, const struct redis_view *view)
{
    if (view->info.aof_enabled)
        return false;
    return server->conf && redis_conf_is_persistent(server->conf);
}

/* Returns true if the server has the data of a replication offset, and can get no more. */
static bool has_final_position(const struct redis_info *info)
{
    if (!redis_is_detached(info) || info->loading || !info->aof_enabled)
        return false;
    return info->has_backlog && !redis_info_has_no_data(info);
}

/*
 * Waits until the server has no child. Returns false if it has no final position by then. Pacemaker
 * recovers no other server during this action, so the wait also ends if clients need that.
 */
static bool await_children(const struct redis_server *server, struct redis_view *view,
                           struct deadline deadline)
{
    const struct redis_info *info = &view->info;
    int64_t urgent_since_ms = 0;

    while (is_connected(server, view) && has_final_position(info)) {
        if (!info->rdb_saving && !info->aof_rewriting)
            return true;

        bool is_urgent =
            redis_watch_is_recovery_urgent(server, deadline_min(deadline, deadline_in(RETRY_MS)));

        if (condition_has_lasted(&urgent_since_ms, is_urgent, clock_ms(), FAILOVER_MS) ||
            !deadline_sleep(deadline, SAVE_POLL_MS))
            break;
    }
    return false;
}

/*
 * Has a durable server write an RDB file, which spares its next start a full sync. Returns true if
 * that has succeeded. Unlike the save of SHUTDOWN, one in the background can be abandoned.
 */
static bool save_position(const struct redis_server *server, struct redis_view *view,
                          struct deadline deadline)
{
    static const char *const bgsave[] = {"BGSAVE", nullptr};
    int64_t offset;

    if (!await_children(server, view, deadline))
        return false;
    offset = redis_info_offset(&view->info);
    if (redis_command_even_if_detached(view->client, deadline, nullptr, bgsave) ||
        !await_children(server, view, deadline))
        return false;
    return str_eq(view->info.rdb_save_status, "ok") && !view->info.changes &&
           redis_info_offset(&view->info) == offset && !view->info.aof_rewrite_scheduled;
}

/* Returns true if the server's AOF is known to be enough, whatever its save points say. */
static bool is_durable(const struct redis_server *server, const struct redis_view *view)
{
    if (!redis_conf_equals(server->conf, "appendonly", "yes") || !aof_check_watermark(server).epoch)
        return false;
    return has_final_position(&view->info);
}

/* Returns true if a full sync has not brought the server anything to replace its files with. */
static bool was_emptied(const struct redis_server *server, const struct redis_info *info)
{
    if (!info->has_backlog && redis_stored_load(server->context).skips_aof)
        return true;
    return info->offset > 1 && !info->aof_enabled && redis_info_has_no_data(info);
}

/* Returns the argument of SHUTDOWN, or NULL if the server's own settings are to decide. */
static const char *shutdown_mode(const struct redis_server *server, const struct redis_view *view)
{
    if (view->is_rescued || was_emptied(server, &view->info))
        return "NOSAVE";
    if (view->has_incomplete_aof && !view->saved_position)
        return "SAVE";
    if (is_durable(server, view))
        return "NOSAVE";
    return needs_explicit_save(server, view) ? "SAVE" : nullptr;
}

static bool has_data_to_save(const struct redis_server *server, const struct redis_view *view)
{
    if (view->info.loading || was_emptied(server, &view->info))
        return false;
    return view->info.aof_enabled || needs_explicit_save(server, view);
}

/* Has the agent save the data. Whatever AOF the next start would find is older. */
static void rescue(const struct redis_server *server, struct redis_view *view,
                   struct deadline deadline)
{
    view->is_rescued = redis_rescue_dataset(server, view, deadline) == 0;
    view->has_incomplete_aof = view->info.aof_enabled;
}

/*
 * Saves what the shutdown would not. An RDB file that only spares a full sync is attempted once,
 * in three quarters of the time. *has_tried records that.
 */
static void prepare_shutdown(const struct redis_server *server, struct redis_view *view,
                             struct deadline deadline, bool *has_tried)
{
    if (view->is_rescued)
        return;
    view->has_incomplete_aof = redis_data_has_incomplete_aof(server, view);
    /* With any save point, SIGTERM writes an RDB file too. */
    if (view->has_incomplete_aof)
        (void)redis_command_args(view->client, deadline, nullptr, "CONFIG", "SET", "save",
                                 DISTANT_SAVE_POINT);
    if (view->has_incomplete_aof || *has_tried || !is_durable(server, view))
        return;
    *has_tried = true;
    view->saved_position =
        save_position(server, view, deadline_in(deadline_left_ms(deadline) * 3 / 4));
    if (!view->saved_position)
        log_warning("BGSAVE has failed, timed out or given way to another node's recovery, so "
                    "the server will load its AOF and need a full sync");
}

/*
 * Sends SHUTDOWN. Returns 0 if the server closed the connection, which is the only sign of success,
 * or if the request should be repeated. Returns -EIO if the server cannot save, in which case
 * SIGTERM will not stop it either, or another -errno if the command was rejected or could not be
 * sent.
 */
static int send_shutdown(const struct redis_server *server, struct redis_view *view,
                         struct deadline deadline)
{
    const char *error;
    int rc;

    /* While its first AOF is only scheduled, Redis would exit without writing it. */
    if (view->info.aof_rewrite_scheduled && !str_eq(view->info.aof_rewrite_status, "err"))
        return 0;
    rc = redis_command_args(view->client, deadline, nullptr, "SHUTDOWN",
                            shutdown_mode(server, view));
    if (rc == -ECONNRESET || rc == -EPROTO)
        return 0;
    if (rc != -EREMOTEIO)
        return rc;

    error = redis_client_error_text(view->client);
    log_warning("SHUTDOWN failed: %s", error);
    if (!str_starts(error, "ERR Errors trying to SHUTDOWN"))
        return rc;
    /* Redis also rejects SHUTDOWN for as long as it is writing its first AOF. */
    return view->info.aof_rewriting ? 0 : -EIO;
}

/*
 * Requests a shutdown repeatedly, because a request may be rejected or lost. A server that is
 * running a script accepts no commands but does react to SIGTERM, which saves just like SHUTDOWN.
 * Returns 0 if the server has exited, -EIO if it cannot save, -ETIMEDOUT, or another -errno.
 */
static int shut_down_gracefully(const struct redis_server *server, struct redis_view *view,
                                struct deadline deadline)
{
    bool has_warned = false, has_tried = false;
    int rc;

    if (is_connected(server, view) && has_data_to_save(server, view) &&
        proc_has_lost_directory(view->process.pid))
        rescue(server, view, deadline);
    do {
        if (is_connected(server, view))
            prepare_shutdown(server, view, deadline, &has_tried);
        rc = is_connected(server, view) ? send_shutdown(server, view, deadline) : -ENOTCONN;
        /* A first AOF that cannot be written is scheduled again, and leaves the old one intact. */
        if (rc == -EIO && view->has_incomplete_aof && !view->info.aof_rewrite_scheduled) {
            rescue(server, view, deadline);
            rc = view->is_rescued ? send_shutdown(server, view, deadline) : rc;
        }
        if (rc == -EIO)
            return rc;
        if (rc) {
            if (!has_warned)
                log_warning("pid %d does not accept SHUTDOWN; sending SIGTERM",
                            (int)view->process.pid);
            has_warned = true;
            (void)proc_signal(&view->process, SIGTERM);
        }
        rc = proc_wait_gone(&view->process, deadline_min(deadline, deadline_in(RETRY_MS)));
    } while (rc == -ETIMEDOUT && !deadline_passed(deadline));
    return rc;
}

/* Returns how much of the remaining time may pass before the server has to be killed. */
static int64_t time_until_kill_ms(struct deadline deadline)
{
    int64_t left = deadline_left_ms(deadline);

    return left - KILL_RESERVE_MS > left / 2 ? left - KILL_RESERVE_MS : left / 2;
}

/*
 * Returns the time between SIGTERM and SIGKILL. It is short for a server that is hung or cannot
 * save. A process that is dumping core gets all the time available, because SIGKILL would truncate
 * the dump. So does one that waits for its disk, which SIGKILL would not interrupt.
 */
static int64_t term_grace_ms(const struct redis_view *view, struct deadline deadline)
{
    int64_t grace = TERM_GRACE_MS, limit;

    /* An unresponsive server that is busy with a slow command will save its data afterwards. */
    if (redis_view_has_timed_out(view) && proc_sample_busy(&view->process))
        grace = WORKING_MS;
    limit = time_until_kill_ms(deadline);
    if (view->dying || proc_awaits_disk(&view->process))
        return limit;
    return limit < grace ? limit : grace;
}

/* Stops the process by whatever means are necessary. Returns 0 or -errno. */
static int stop_process(const struct redis_server *server, struct redis_view *view)
{
    struct deadline deadline = server->context->deadline;
    bool is_hung = redis_view_has_timed_out(view);

    view->saved = false;
    if (!is_hung && !view->dying) {
        int rc = shut_down_gracefully(server, view, deadline_in(time_until_kill_ms(deadline)));

        view->saved = rc == 0;
        if (rc == 0)
            return rc;
        if (rc == -ETIMEDOUT)
            log_error("pid %d has not exited within the stop timeout. Writes that it has not saved "
                      "are lost on this node; raise the timeout (see redis-ha check)",
                      (int)view->process.pid);
    }
    if (!view->dying)
        log_warning("pid %d %s; sending SIGTERM, then SIGKILL", (int)view->process.pid,
                    is_hung ? "does not respond" : "did not exit");
    return proc_terminate(&view->process, SIGTERM, term_grace_ms(view, deadline), deadline);
}

enum ocf_exit redis_shutdown(const struct redis_server *server, struct redis_view *view)
{
    int rc = stop_process(server, view);

    if (rc)
        return ocf_fail(OCF_ERR_GENERIC, "stop: cannot terminate pid %d (%s): %s",
                        (int)view->process.pid, server->binary ? server->binary : "the server",
                        proc_terminate_error(rc));
    return OCF_SUCCESS;
}
