// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Turns the state of the server into its status and score where no redis-watch does (that is in
 * watch/status.c). Also decides, for every monitor, when a silent link to the primary is lost.
 */
#include "redis/redis.h"

#include "common/redis/state_files.h"
#include "lib/pacemaker/cib.h"

#define PING_PERIOD_S 10
#define PING_MARGIN_S 2

/*
 * Redis itself calls a link up until repl-timeout, 60 s by default, has passed without a word from
 * the primary. The primary pings every repl-ping-replica-period, so two missed pings are enough to
 * call the link lost; at OCF_CHECK_LEVEL 10 one. A primary that hangs is replaced after down_after.
 */
bool redis_has_link(const struct redis_server *server, const struct redis_info *info)
{
    int64_t period =
        redis_conf_number(server->conf, "repl-ping-replica-period", 1, INT32_MAX, PING_PERIOD_S);

    if (server->context->check_level < OCF_CHECK_LEVEL_DEEP)
        period *= 2;
    if (period < server->params->down_after_ms / 1000)
        period = server->params->down_after_ms / 1000;
    return info->link_up && info->last_io_s <= period + PING_MARGIN_S;
}

static const char *replica_status(const struct redis_server *server, const struct redis_info *info)
{
    if (redis_has_link(server, info))
        return "replica";
    if (redis_is_detached(info))
        return "waiting";
    return info->sync_in_progress ? "syncing" : "disconnected";
}

static const char *status_of(const struct redis_server *server, const struct redis_view *view)
{
    if (view->state == REDIS_REPLICA)
        return replica_status(server, &view->info);
    if (redis_state_hides_role(view->state))
        return redis_flag_is_set(server, "promoted") ? "primary" : "replica";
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
 * The score is -INFINITY, since an agent knows its own server only and cannot tell whose data is
 * the newest. A primary that a probe finds gets a score of 1: without any Pacemaker would demote it
 * before its watch has heard the others.
 */
void redis_status_publish(const struct redis_server *server, const struct redis_view *view)
{
    bool is_probe = server->context->is_probe;

    if (view->state == REDIS_STOPPED && is_probe && !view->crashed)
        redis_status_publish_stopped(server);
    else
        publish(server, status_of(server, view),
                is_probe && view->state == REDIS_PRIMARY ? "1" : ATTR_MINUS_INFINITY);
}

void redis_status_publish_stopped(const struct redis_server *server)
{
    publish(server, "down", NULL);
}
