// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Publishes the server's status and promotion score while redis-watch is not running. It also
 * defines, for all monitors, when an idle replication link counts as lost.
 */
#include "agents/redis/agent/redis.h"

#include "lib/ha/redis_resource/running/log_parser.h"
#include "lib/ha/redis_resource/settings/state_files.h"
#include "lib/pacemaker/cib.h"

constexpr int PING_PERIOD_S = 10;
constexpr int PING_MARGIN_S = 2;

/*
 * Redis considers a link up until nothing has arrived for repl-timeout, which is 60 s by default.
 * The primary sends a ping every repl-ping-replica-period, so the agent considers the link lost
 * after two missed pings, or one at OCF_CHECK_LEVEL 10. The limit is never below down_after, since
 * a hung primary is tolerated for that long.
 */
bool redis_has_link(const struct redis_server *server, const struct redis_info *info)
{
    int64_t period =
        redis_conf_number(server->conf, "repl-ping-replica-period", 1, INT32_MAX, PING_PERIOD_S);

    /* The period of an upstream is not ours, and redis-watch measures the lag behind it. */
    if (server->params->upstream)
        return info->link_up;
    if (server->context->check_level < OCF_CHECK_LEVEL_DEEP)
        period *= 2;
    if (period < server->params->down_after_ms / 1000)
        period = server->params->down_after_ms / 1000;
    return info->link_up && info->last_io_s <= period + PING_MARGIN_S;
}

/* Valkey 9 shows a request that was rejected as a sync in progress until it sends the next. */
static bool is_login_rejected(const struct redis_server *server)
{
    cleanup_free char *log = redis_log_tail(server), *error = redis_log_link_error(log);

    return redis_log_is_auth_error(error);
}

static const char *replica_status(const struct redis_server *server, const struct redis_info *info)
{
    if (redis_has_link(server, info))
        return "replica";
    if (redis_is_detached(info))
        return "waiting";
    if (info->sync_in_progress && (info->sync_bytes >= 0 || !is_login_rejected(server)))
        return "syncing";
    return "disconnected";
}

static const char *status_of(const struct redis_server *server, const struct redis_view *view)
{
    if (view->state == REDIS_REPLICA)
        return replica_status(server, &view->info);
    if (redis_state_hides_role(view->state))
        return redis_is_promoted(server) ? "primary" : "replica";
    return redis_state_is_alive(view->state) ? redis_state_names[view->state] : "down";
}

static void publish(const struct redis_server *server, const char *status, const char *score)
{
    const struct ocf_context *context = server->context;
    cleanup_free char *status_name = xasprintf("%s-status", context->instance);
    cleanup_free char *score_name = xasprintf("master-%s", context->instance);

    if (server->mode == REDIS_MODE_PROMOTABLE)
        attribute_publish(context, score_name, score);
    attribute_publish(context, status_name, status);
}

/*
 * The score is -INFINITY because the agent knows only its own server, and cannot determine which
 * one has the most recent data. The exception is a primary that a probe finds, which gets a score
 * of 1. Otherwise Pacemaker would demote it before redis-watch has contacted the other nodes.
 */
void redis_status_publish(const struct redis_server *server, const struct redis_view *view)
{
    bool is_probe = server->context->is_probe;
    bool is_cleanly_stopped = view->state == REDIS_STOPPED && !view->crashed;
    const char *score = ATTR_MINUS_INFINITY;

    if (is_probe && is_cleanly_stopped) {
        redis_status_publish_stopped(server);
        return;
    }
    if (is_probe && view->state == REDIS_PRIMARY)
        score = "1";
    publish(server, status_of(server, view), score);
}

void redis_status_publish_stopped(const struct redis_server *server)
{
    publish(server, "down", nullptr);
}
