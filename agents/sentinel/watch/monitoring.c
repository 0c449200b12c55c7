// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The settings follow SENTINEL MONITOR in the same pipeline, so Sentinel has them when it connects.
 */
#include "agents/sentinel/watch/monitoring.h"

#include "agents/sentinel/server/applied.h"
#include "lib/base/log.h"
#include <string.h>

constexpr int COMMAND_MS = 5000; /* Sentinel syncs its file after each of these commands. */

static void on_reply(void *data, const struct redis_reply *reply)
{
    if (reply->rc)
        log_warning("Could not change what Sentinel monitors: %s",
                    reply->text ? reply->text : strerror(-reply->rc));
}

void monitoring_end(const struct sentinel_server *server, struct redis_async *sentinel)
{
    sentinel_applied_set_removed(server->context->run_dir);
    (void)redis_async_command_args(sentinel, COMMAND_MS, on_reply, nullptr, "SENTINEL", "REMOVE",
                                   server->params->master_name);
}

void monitoring_begin(const struct sentinel_server *server, struct redis_async *sentinel,
                      const char *host, int port, int other_sentinels)
{
    cleanup_sentinel_redis struct sentinel_redis redis = {};
    cleanup_secrets struct strlist settings = {};
    cleanup_free char *port_text = xasprintf("%d", port);

    sentinel_redis_read(server, &redis);
    sentinel_format_settings(server, &redis, other_sentinels, &settings);
    strlist_split("rename-command " SENTINEL_HELLO_FILTER, &settings);
    (void)redis_async_command_args(sentinel, COMMAND_MS, on_reply, nullptr, "SENTINEL", "MONITOR",
                                   server->params->master_name, host, port_text, "2");
    (void)redis_async_command(sentinel, COMMAND_MS, on_reply, nullptr,
                              (const char *const *)settings.item);
}
