// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * ocf:redis-ha:redis - a promotable Redis (or Valkey) server. One short function for each action,
 * in the order of a server's life. Each looks at the server first, then acts, then confirms. The
 * table at the end has the timeouts and intervals that the meta-data advise.
 */
#include "redis/redis.h"

#include "common/process.h"
#include "common/redis/set_aside.h"
#include "common/redis/state_files.h"
#include "lib/base/log.h"
#include <string.h>
#include <time.h>

#define HUNG_LOOK_MS 100 /* at a server that is known to hang: it may have woken */

/* The server may have been told to listen elsewhere since its start (CONFIG SET). */
static void look(struct redis_server *server, struct deadline deadline, struct redis_view *view)
{
    redis_probe(server, deadline, view);
    if (view->state != REDIS_SILENT || view->timed_out ||
        !redis_server_find(server, &view->process))
        return;
    if (redis_has_saved_endpoint(server))
        (void)redis_save_endpoint(server);
    redis_view_close(view);
    redis_probe(server, deadline, view);
}

/* Before a server is demoted or ended. If its watch already knows that it hangs, `down_after` need
 * not pass again. */
static void hear_and_look(struct redis_server *server, struct redis_watch_status *word,
                          struct redis_view *view)
{
    redis_watch_query(server, word);
    look(server,
         deadline_in(word->state == REDIS_WATCH_HUNG ? HUNG_LOOK_MS : server->response_timeout_ms),
         view);
}

/* Also works out the server's address. */
static enum ocf_exit check_server(struct redis_server *server)
{
    cleanup_free char *problem = NULL;

    if (server->context->is_remote && redis_server_is_watched(server))
        return ocf_fail(OCF_ERR_INSTALLED, "a promotable Redis cannot run on remote nodes or in "
                                           "bundles; restrict this resource to full cluster nodes");
    if (redis_server_locate(server, &problem))
        return ocf_fail(OCF_ERR_GENERIC, "%s", problem);
    return redis_server_validate(server);
}

/* A server of ours but for its data, which are older than the files (common/redis/probe.h). Nobody
 * has written to a replica of nobody. */
static void end_outdated(const struct redis_server *server, struct redis_view *view)
{
    if (!view->is_outdated || !redis_is_detached(&view->info) ||
        proc_terminate(&view->process, 0, 0, server->context->deadline))
        return;
    log_notice("killed pid %d, an unmanaged server with stale data", (int)view->process.pid);
    view->state = REDIS_STOPPED;
}

static enum ocf_exit redis_validate_all(const struct ocf_context *context, const void *params)
{
    cleanup_redis_server struct redis_server server = {0};

    redis_server_open(&server, context, params);
    return check_server(&server);
}

static enum ocf_exit redis_start(const struct ocf_context *context, const void *params)
{
    cleanup_redis_server struct redis_server server = {0};
    cleanup_redis_view struct redis_view view = {0};
    struct redis_watch_status word = {.state = REDIS_WATCH_NONE};
    enum ocf_exit rc;
    int error;

    redis_server_open(&server, context, params);
    rc = check_server(&server);
    if (rc)
        return rc;
    error = redis_save_endpoint(&server);
    if (error)
        return ocf_fail(OCF_ERR_GENERIC, "cannot save the server's address in %s: %s",
                        context->run_dir, strerror(-error));

    look(&server, deadline_in(server.response_timeout_ms), &view);
    end_outdated(&server, &view);
    if (redis_state_is_alive(view.state)) {
        log_info("the server is already running, pid %d", (int)view.process.pid);
    } else if (view.state == REDIS_STOPPED) {
        redis_flag_set(&server, "promoted", false);
        rc = set_aside_if_requested(&server);
        if (!rc)
            rc = redis_launch_and_wait(&server, context->deadline, &view);
    } else {
        rc = redis_view_unusable(&server, &view, "start");
    }
    if (!rc)
        rc = redis_promote_plain(&server, &view);
    if (!rc && redis_server_is_watched(&server))
        redis_watch_ensure_running(&server, &word);
    if (!rc && word.state == REDIS_WATCH_NONE)
        redis_status_publish(&server, &view);
    return rc;
}

/* No process of this resource is left. With a wrong parameter the look may have been at somebody
 * else's server, so only the recorded process counts then. */
static bool is_known_stopped(const struct redis_server *server, const struct redis_view *view)
{
    if (view->recorded == PROC_UNKNOWN)
        return false;
    return view->state == REDIS_STOPPED || view->state == REDIS_FOREIGN ||
           !(server->conf && server->context->params_name_server);
}

static enum ocf_exit redis_stop(const struct ocf_context *context, const void *params)
{
    cleanup_redis_server struct redis_server server = {0};
    cleanup_redis_view struct redis_view view = {0};
    struct redis_watch_status word = {.state = REDIS_WATCH_NONE};
    time_t began;

    redis_server_open(&server, context, params);
    hear_and_look(&server, &word, &view);
    if (view.has_process)
        redis_data_record(&server, &view);
    if (view.has_process && redis_server_is_watched(&server))
        redis_watch_announce_stop(&server);
    began = time(NULL);
    if ((view.has_process || view.dying) && redis_shutdown(&server, &view))
        return OCF_ERR_GENERIC;
    if (view.saved)
        redis_data_record_shutdown(&server, &view, began);
    if (!view.has_process && !is_known_stopped(&server, &view))
        return ocf_fail(OCF_ERR_GENERIC, "stop: cannot determine whether the server is running: %s",
                        view.problem ? view.problem : "no response");

    /* From here the server is not running. */
    server_forget(context);
    redis_flag_set(&server, "restart", false);
    redis_flag_set(&server, "promoted", false);
    if (redis_server_is_watched(&server))
        (void)helper_terminate(context);
    redis_status_publish_stopped(&server);
    return OCF_SUCCESS;
}

/* Of a server that was adopted. A failure is logged. */
static void note_address(struct redis_server *server)
{
    cleanup_free char *problem = NULL;
    int rc = redis_server_locate(server, &problem);

    if (!rc)
        rc = redis_save_endpoint(server);
    if (rc)
        log_warning("cannot save the server's address: %s", problem ? problem : strerror(-rc));
}

static enum ocf_exit redis_monitor(const struct ocf_context *context, const void *params)
{
    cleanup_redis_server struct redis_server server = {0};
    cleanup_redis_view struct redis_view view = {0};
    enum ocf_exit rc;

    redis_server_open(&server, context, params);
    look(&server, deadline_in(server.response_timeout_ms), &view);
    if (view.has_process && context->params_name_server && server.conf &&
        !redis_has_saved_endpoint(&server)) {
        note_address(&server);
        if (redis_state_is_alive(view.state))
            redis_set_replication_credentials(&server, &view, context->deadline);
    }
    /* A probe finds servers where Pacemaker may not want them. */
    rc = context->is_probe ? OCF_SUCCESS : redis_promote_plain(&server, &view);
    return rc ? rc : redis_monitor_server(&server, &view);
}

static enum ocf_exit redis_promote(const struct ocf_context *context, const void *params)
{
    cleanup_redis_server struct redis_server server = {0};
    cleanup_redis_view struct redis_view view = {0};
    enum ocf_exit rc;

    redis_server_open(&server, context, params);
    look(&server, deadline_in(server.response_timeout_ms), &view);
    rc = redis_promote_server(&server, &view);
    if (!rc)
        redis_flag_set(&server, "promoted", true);
    return rc;
}

static enum ocf_exit redis_demote(const struct ocf_context *context, const void *params)
{
    cleanup_redis_server struct redis_server server = {0};
    cleanup_redis_view struct redis_view view = {0};
    struct redis_watch_status word;
    enum ocf_exit rc;

    redis_server_open(&server, context, params);
    hear_and_look(&server, &word, &view);
    rc = redis_demote_server(&server, &word, &view);
    if (!rc)
        redis_flag_set(&server, "promoted", false);
    return rc;
}

/* The watches tell each other all that a notification could. */
static enum ocf_exit redis_notify(const struct ocf_context *context, const void *params)
{
    return OCF_SUCCESS;
}

/* No reloadable parameter is the server's own, so only the watch is told. Files are not checked: a
 * reload that fails has Pacemaker restart the server, though it runs well. */
static enum ocf_exit redis_reload_agent(const struct ocf_context *context, const void *params)
{
    cleanup_redis_server struct redis_server server = {0};

    redis_server_open(&server, context, params);
    if (redis_server_is_watched(&server))
        redis_watch_reload(&server);
    return OCF_SUCCESS;
}

static const struct ocf_action redis_actions[] = {
    {.name = "start", .run = redis_start, .needs_valid_params = true, .timeout_s = 60},
    {.name = "stop", .run = redis_stop, .timeout_s = 120}, /* Redis saves its data first */
    {.name = "monitor", .run = redis_monitor, .timeout_s = 20, .interval_s = 1, .role = "Promoted"},
    {.name = "monitor", .timeout_s = 20, .interval_s = 3, .role = "Unpromoted"},
    {.name = "monitor", .timeout_s = 20, .interval_s = 15, .depth = 10, .role = "Promoted"},
    {.name = "monitor", .timeout_s = 20, .interval_s = 17, .depth = 10, .role = "Unpromoted"},
    {.name = "promote", .run = redis_promote, .timeout_s = 30},
    {.name = "demote", .run = redis_demote, .timeout_s = 60},
    {.name = "notify", .run = redis_notify, .timeout_s = 20},
    {.name = "reload-agent", .run = redis_reload_agent, .timeout_s = 20},
    {.name = "validate-all",
     .run = redis_validate_all,
     .needs_valid_params = true,
     .timeout_s = 20},
    {.name = NULL},
};

static const struct ocf_agent redis_agent = {
    .name = "redis",
    .shortdesc = "Promotable Redis or Valkey server",
    .longdesc =
        "Manages a Redis or Valkey server with asynchronous replication and automatic failover. "
        "Configure it as a promotable clone: every instance starts as a replica, and Pacemaker "
        "promotes the one with the most recent data. It can also run as a plain primitive that "
        "manages a single server.\n\nThe agent reads the server's configuration file but never "
        "modifies it. In a promotable clone, it starts and stops the helper daemon redis-watch "
        "together with each server. redis-watch exchanges replication offsets with the other nodes "
        "over corosync, detects a crash immediately, sets the promotion score, and pauses writes "
        "when they could lead to split-brain.\n\nA crash or hang of the primary is added to "
        "Pacemaker's fail count, and the on-fail setting of the most frequent Promoted monitor "
        "applies. A monitor with OCF_CHECK_LEVEL=10 also verifies that the primary accepts writes "
        "and that a replica has recently received traffic from the primary.",
    .params = redis_param_table,
    .params_size = sizeof(struct redis_params),
    .actions = redis_actions,
};

int main(int argc, char **argv)
{
    return ocf_main(&redis_agent, argc, argv);
}
