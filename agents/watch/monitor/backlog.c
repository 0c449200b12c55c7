// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * A primary without a replication backlog has no position: it counts no writes, saves no
 * replication id, and takes a new id when its first replica comes (Redis, syncCommand). Nobody
 * could tell whose data it holds. Redis makes a backlog only for a replica, so the watch asks as a
 * replica and disconnects at once. A server that was a replica since its start has a backlog.
 */
#include "watch/core/watch.h"

#include "lib/base/clock.h"
#include "lib/base/log.h"
#include <errno.h>
#include <string.h>

#define GIVE_UP_MS 2000

static struct {
    struct redis_async *connection;
    int64_t began_ms;
    char run_id[REDIS_REPLID_SIZE]; /* of the server that is to get a backlog */
    bool is_refused;                /* it gives none */
} backlog;

static void disconnect(void)
{
    redis_async_free(steal_pointer(&backlog.connection));
}

static void refused(const char *text)
{
    log_error("the server gives us no replication backlog (%s): may its user PSYNC and REPLCONF? "
              "Until a replica is linked its data has no position",
              text);
    backlog.is_refused = true;
    disconnect();
}

static void psync_answered(void *data, const struct redis_reply *answer)
{
    if (answer->rc == -EREMOTEIO && backlog.connection)
        refused(answer->text);
}

/* Redis takes PSYNC only from a client that has read all answers before. */
static void replconf_answered(void *data, const struct redis_reply *answer)
{
    if (answer->rc == 0)
        (void)redis_async_command_args(backlog.connection, GIVE_UP_MS, psync_answered, data,
                                       "PSYNC", "?", "-1", NULL);
    else
        psync_answered(data, answer);
}

/* With `capa eof` Redis begins to copy its data a little later, when the watch is gone again. */
static void connected(void *data)
{
    (void)redis_async_command_args(backlog.connection, GIVE_UP_MS, replconf_answered, data,
                                   "REPLCONF", "capa", "eof", NULL);
}

static void disconnected(void *data, int rc, const char *text)
{
    log_debug("the connection for the backlog ended: %s %s", strerror(-rc), text);
    disconnect();
}

bool watch_backlog_is_due(struct watch *watch, const struct redis_info *info)
{
    static const struct redis_async_events events = {.up = connected, .down = disconnected};

    if (info->role != REDIS_ROLE_PRIMARY || info->loading || info->has_backlog) {
        disconnect();
        backlog.run_id[0] = '\0';
        return false;
    }
    if (!str_eq(backlog.run_id, info->run_id)) {
        snprintf(backlog.run_id, sizeof(backlog.run_id), "%s", info->run_id);
        backlog.is_refused = false;
        backlog.began_ms = clock_ms();
        log_info("the server has no replication backlog: it gets one");
    }
    if (backlog.is_refused)
        return false;
    if (!backlog.connection)
        (void)redis_async_open(watch->loop, &watch->server.endpoint, GIVE_UP_MS, &events, watch,
                               &backlog.connection);
    if (clock_ms() - backlog.began_ms <= GIVE_UP_MS)
        return true;
    refused("no answer");
    return false;
}
