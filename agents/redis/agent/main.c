// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The resource agent ocf:redis-ha:redis manages a promotable Redis or Valkey server. Each action
 * probes the server, makes its change, and confirms the result. The table at the end has the
 * timeouts and intervals that the meta-data recommends.
 */
#include "agents/redis/agent/redis.h"

#include "agents/redis/watch/core/state_check.h"
#include "lib/base/log.h"
#include "lib/ha/redis_resource/data/data_files.h"
#include "lib/ha/redis_resource/data/set_aside.h"
#include "lib/ha/redis_resource/messages/gate_control.h"
#include "lib/ha/redis_resource/settings/action_state.h"
#include "lib/ha/redis_resource/settings/loader.h"
#include "lib/ha/redis_resource/settings/state_files.h"
#include "lib/ha/resource/process.h"
#include <string.h>
#include <time.h>

/* A server that is known to be hung still gets a short probe, because it may have recovered. */
constexpr int HUNG_PROBE_MS = 100;

/* Probes the server. If it cannot be reached, CONFIG SET may have changed its address or port. */
static void probe_server(struct redis_server *server, int64_t timeout_ms, struct redis_view *view)
{
    struct deadline deadline = deadline_in(timeout_ms);

    redis_probe(server, deadline, view);
    if (view->state != REDIS_UNRESPONSIVE || view->timed_out)
        return;
    if (!redis_server_find_listener(server, &view->process))
        return;
    if (redis_has_saved_endpoint(server))
        (void)redis_save_endpoint(server);
    redis_view_close(view);
    redis_probe(server, deadline, view);
}

/*
 * Queries redis-watch and probes the server before a demotion or a stop. If redis-watch has already
 * declared the server hung, there is no need to wait for down_after again.
 */
static void query_watch_and_probe(struct redis_server *server, struct redis_watch_status *watch,
                                  struct redis_view *view)
{
    redis_watch_query(server, watch);
    probe_server(server,
                 watch->state == REDIS_WATCH_HUNG ? HUNG_PROBE_MS : server->response_timeout_ms,
                 view);
}

/* Determines the server's address, and checks that the server can be started on this node. */
static enum ocf_exit check_server(struct redis_server *server)
{
    cleanup_free char *problem = nullptr;
    enum ocf_exit rc;

    if (server->context->is_remote && redis_server_is_watched(server))
        return ocf_fail(OCF_ERR_INSTALLED, "a promotable Redis cannot run on remote nodes or in "
                                           "bundles; restrict this resource to full cluster nodes");
    if (redis_server_locate(server, &problem))
        return ocf_fail(OCF_ERR_GENERIC, "%s", problem);
    rc = redis_server_validate(server);
    if (rc)
        return rc;
    problem = redis_find_unusable_state(server->context);
    if (problem)
        return ocf_fail(OCF_ERR_GENERIC, "%s", problem);
    return gate_validate(server);
}

/*
 * Kills an unmanaged server whose data is older than the files. This is done only if it is a
 * detached replica, because no client can have written to one. A retired server was a primary.
 */
static void kill_outdated_server(const struct redis_server *server, struct redis_view *view)
{
    if (!view->is_outdated || !redis_awaits_role(&view->info))
        return;
    if (proc_terminate(&view->process, 0, 0, server->context->deadline))
        return;
    log_notice("killed pid %d, an unmanaged server with stale data", (int)view->process.pid);
    view->state = REDIS_STOPPED;
}

static enum ocf_exit redis_validate_all(const struct ocf_context *context, const void *params)
{
    cleanup_redis_server struct redis_server server = {};
    enum ocf_exit rc;

    redis_server_open(&server, context, params);
    rc = check_server(&server);
    if (rc)
        return rc;
    return gate_validate_layout(&server);
}

static enum ocf_exit ensure_running(const struct redis_server *server, struct redis_view *view)
{
    enum ocf_exit rc;

    redis_probe_other_addresses(server, view);
    kill_outdated_server(server, view);
    if (redis_state_is_alive(view->state)) {
        log_info("the server is already running, pid %d", (int)view->process.pid);
        return OCF_SUCCESS;
    }
    if (view->state != REDIS_STOPPED)
        return redis_view_fail(server, view, "start");

    redis_set_promoted(server, false);
    rc = redis_unhide_aof(server);
    if (!rc)
        rc = set_aside_if_requested(server);
    if (rc)
        return rc;
    return redis_launch_and_wait(server, server->context->deadline, view);
}

static enum ocf_exit redis_start(const struct ocf_context *context, const void *params)
{
    cleanup_redis_server struct redis_server server = {};
    cleanup_redis_view struct redis_view view = {};
    struct redis_watch_status watch = {.state = REDIS_WATCH_NONE};
    enum ocf_exit rc;
    int error;

    redis_server_open(&server, context, params);
    rc = check_server(&server);
    if (rc)
        return rc;
    error = redis_save_endpoint(&server);
    if (error)
        return ocf_fail(OCF_ERR_GENERIC, "%s in %s or %s", strerror(-error), context->run_dir,
                        context->state_dir);

    probe_server(&server, server.response_timeout_ms, &view);
    rc = ensure_running(&server, &view);
    if (rc)
        return rc;
    rc = redis_promote_plain(&server, &view);
    if (rc)
        return rc;
    if (redis_server_is_watched(&server))
        redis_watch_ensure_running(&server, &watch);
    if (watch.state == REDIS_WATCH_NONE)
        redis_status_publish(&server, &view);
    redis_past_failure_on_start(&server);
    return OCF_SUCCESS;
}

/*
 * Returns true if the parameters and redis.conf identify the server. Otherwise defaults are in use,
 * and a probe may have reached an unrelated server.
 */
static bool is_identified(const struct redis_server *server)
{
    return server->conf && server->context->identity_params_valid;
}

/* Returns true if it is certain that a resource without a recorded, running process is stopped. */
static bool is_known_stopped(const struct redis_server *server, const struct redis_view *view)
{
    if (view->recorded == PROC_UNKNOWN)
        return false;
    if (!is_identified(server))
        return true;
    return view->state == REDIS_STOPPED || view->state == REDIS_FOREIGN;
}

static enum ocf_exit redis_stop(const struct ocf_context *context, const void *params)
{
    cleanup_redis_server struct redis_server server = {};
    cleanup_redis_view struct redis_view view = {};
    struct redis_watch_status watch = {.state = REDIS_WATCH_NONE};
    time_t requested;

    redis_server_open(&server, context, params);
    query_watch_and_probe(&server, &watch, &view);
    if (view.has_process) {
        if (redis_data_awaits_aof(&server))
            redis_data_end_overrides(&server, &view);
        redis_data_record(&server, &view);
        if (redis_server_is_watched(&server))
            redis_watch_announce_stop(&server, watch.state);
    }
    requested = time(nullptr);
    if ((view.has_process || view.dying) && redis_shutdown(&server, &view))
        return OCF_ERR_GENERIC;
    if (view.saved)
        redis_data_record_shutdown(&server, &view, requested);
    if (!view.has_process && !is_known_stopped(&server, &view))
        return ocf_fail(OCF_ERR_GENERIC, "stop: cannot determine whether the server is running: %s",
                        view.problem ? view.problem : "no response");

    /* The server is no longer running, so nothing below may fail the stop. */
    server_remove_record(context);
    redis_flag_set(&server, REDIS_FLAG_RESTART, false);
    redis_set_promoted(&server, false);
    if (redis_server_is_watched(&server)) {
        redis_remember_source(&server);
        (void)helper_terminate(context);
        (void)gate_terminate(context, context->deadline);
        (void)redis_unhide_aof(&server);
    }
    redis_status_publish_stopped(&server);
    return OCF_SUCCESS;
}

/* Saves the address of an adopted server. A failure is logged. */
static void save_adopted_address(struct redis_server *server)
{
    cleanup_free char *problem = nullptr;
    int rc = redis_server_locate(server, &problem);

    if (!rc)
        rc = redis_save_endpoint(server);
    if (rc)
        log_warning("cannot save the server's address: %s", problem ? problem : strerror(-rc));
}

static enum ocf_exit redis_monitor(const struct ocf_context *context, const void *params)
{
    cleanup_redis_server struct redis_server server = {};
    cleanup_redis_view struct redis_view view = {};
    enum ocf_exit rc;

    redis_server_open(&server, context, params);
    probe_server(&server, server.response_timeout_ms, &view);
    if (view.has_process && is_identified(&server) && !redis_has_saved_endpoint(&server)) {
        save_adopted_address(&server);
        if (redis_state_is_alive(view.state))
            redis_set_replication_credentials(&server, &view, context->deadline);
    }
    /* A probe must not promote, because Pacemaker may not want the server on this node at all. */
    if (!context->is_probe) {
        rc = redis_promote_plain(&server, &view);
        if (rc)
            return rc;
    }
    return redis_monitor_server(&server, &view);
}

static enum ocf_exit redis_promote(const struct ocf_context *context, const void *params)
{
    cleanup_redis_server struct redis_server server = {};
    cleanup_redis_view struct redis_view view = {};
    enum ocf_exit rc;

    redis_server_open(&server, context, params);
    probe_server(&server, server.response_timeout_ms, &view);
    rc = redis_promote_server(&server, &view);
    if (rc)
        return rc;
    redis_set_promoted(&server, true);
    redis_past_failure_on_promote(&server);
    return OCF_SUCCESS;
}

static enum ocf_exit redis_demote(const struct ocf_context *context, const void *params)
{
    cleanup_redis_server struct redis_server server = {};
    cleanup_redis_view struct redis_view view = {};
    struct redis_watch_status watch;
    enum ocf_exit rc;

    redis_server_open(&server, context, params);
    query_watch_and_probe(&server, &watch, &view);
    rc = redis_demote_server(&server, &watch, &view);
    if (!rc)
        redis_set_promoted(&server, false);
    return rc;
}

/* Notifications are not needed, because the redis-watch daemons exchange the same information. */
static enum ocf_exit redis_notify(const struct ocf_context *context, const void *params)
{
    return OCF_SUCCESS;
}

/*
 * Implements the reload-agent action. All reloadable parameters concern redis-watch rather than the
 * server. The configuration is not validated here, because a failed reload would make Pacemaker
 * restart a healthy server.
 */
static enum ocf_exit redis_reload_agent(const struct ocf_context *context, const void *params)
{
    cleanup_redis_server struct redis_server server = {};

    redis_server_open(&server, context, params);
    if (redis_server_is_watched(&server))
        redis_watch_reload(&server);
    return OCF_SUCCESS;
}

static const struct ocf_action redis_actions[] = {
    {.name = "start", .run = redis_start, .needs_valid_params = true, .timeout_s = 60},
    {.name = "stop", .run = redis_stop, .timeout_s = 120}, /* Includes the final save. */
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
    {.name = nullptr},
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
    .finish_monitor = redis_finish_monitor,
};

int main(int argc, char **argv)
{
    return ocf_main(&redis_agent, argc, argv);
}
