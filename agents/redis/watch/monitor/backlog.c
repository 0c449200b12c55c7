// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Redis creates a backlog only for a replica, so this module sends PSYNC as if it were one, and
 * disconnects as soon as the backlog exists.
 *
 * That makes the primary forget its previous replication ID, so that all replicas need a full sync.
 * A server that may be promoted after a stop of all therefore gets its backlog as a replica.
 */
#include "agents/redis/watch/monitor/backlog.h"

#include "agents/redis/watch/server/commands.h"
#include "lib/base/clock.h"
#include "lib/base/fd.h"
#include "lib/base/log.h"
#include "lib/ha/redis_resource/running/probe.h"
#include "lib/redis/empty_sync.h"
#include <errno.h>
#include <string.h>

constexpr int TIMEOUT_MS = 2000;

struct backlog {
    struct watch *watch;
    struct redis_async *connection;
    char run_id[REDIS_REPLID_SIZE]; /* The server process that needs a backlog, or empty. */
    int64_t started_ms;
    bool has_failed;

    struct worker *worker;
    int listener;                          /* Of the empty sync in progress, or -1. */
    char synced_run_id[REDIS_REPLID_SIZE]; /* The last process for which one was begun. */
};

/* ---- A replica ---- */

/* The protocol gives no role to a server that it has not seen with its data yet. */
static bool needs_empty_sync(const struct backlog *backlog, const struct redis_info *info)
{
    const struct watch *watch = backlog->watch;
    const struct protocol *p = watch->protocol;
    const struct redis_stored *stored = &watch->local.stored;

    if (info->loading || info->has_backlog || !redis_is_detached(info))
        return false;
    if ((p->server.answered && !p->server.snapshot.loading) || protocol_writable_primary(p))
        return false;
    if (!stored->until_s || stored->from_aof || stored->files != PROTOCOL_FILES_CLEAN)
        return false;
    return !str_eq(backlog->synced_run_id, info->run_id);
}

static int serve_empty_sync(void *data)
{
    const struct backlog *backlog = data;

    return redis_empty_sync_serve(backlog->listener, deadline_in(TIMEOUT_MS));
}

static void on_detached(void *data, const struct redis_reply *reply)
{
    struct backlog *backlog = data;

    cleanup_closep(&backlog->listener);
    backlog->listener = -1;
}

static void on_tls_restored(void *data, const struct redis_reply *reply)
{
    if (reply->rc)
        log_error("could not set tls-replication to yes (%s); restart the server if it does not "
                  "replicate",
                  reply->text ? reply->text : strerror(-reply->rc));
}

static void restore_tls(const struct watch *watch)
{
    int rc;

    if (!watch->server.uses_tls)
        return;
    rc = commands_send(watch->commands, on_tls_restored, nullptr,
                       COMMAND("CONFIG", "SET", "tls-replication", "yes"));
    if (rc)
        on_tls_restored(nullptr, &(struct redis_reply){.rc = rc});
}

static void on_empty_sync(void *data, int rc)
{
    struct backlog *backlog = data;

    if (rc)
        log_notice(
            "the server has no backlog (%s); if it is promoted, its replicas need a full sync",
            strerror(-rc));
    if (commands_send(backlog->watch->commands, on_detached, backlog,
                      COMMAND("REPLICAOF", REDIS_DETACHED_HOST, REDIS_DETACHED_PORT)))
        on_detached(backlog, nullptr);
}

/*
 * The link stays on this machine, and uses no TLS. REPLICAOF opens it at once, and
 * the commands leave in one write, so the setting is restored even if the daemon dies.
 */
static void attach_to_listener(const struct watch *watch, const char *port)
{
    if (watch->server.uses_tls)
        commands_config_set(watch->commands, "tls-replication", "no");
    (void)commands_send(watch->commands, nullptr, nullptr,
                        COMMAND("REPLICAOF", REDIS_EMPTY_SYNC_HOST, port));
    restore_tls(watch);
}

static void begin_empty_sync(struct backlog *backlog, const struct redis_info *info)
{
    int port = 0, listener = redis_empty_sync_listen(&port);
    cleanup_free char *port_text = xasprintf("%d", port);

    snprintf(backlog->synced_run_id, sizeof(backlog->synced_run_id), "%s", info->run_id);
    if (listener < 0) {
        on_empty_sync(backlog, listener);
        return;
    }
    backlog->listener = listener;
    attach_to_listener(backlog->watch, port_text);
    (void)worker_start(backlog->worker, serve_empty_sync, on_empty_sync);
}

/* ---- A primary ---- */

static void disconnect(struct backlog *backlog)
{
    redis_async_free(steal_pointer(&backlog->connection));
}

static void give_up(struct backlog *backlog, const char *error)
{
    log_error("could not create a replication backlog (%s); check that the ACL allows PSYNC and "
              "REPLCONF. The data has no replication position until a replica connects",
              error);
    backlog->has_failed = true;
    disconnect(backlog);
}

static void check_for_error(void *data, const struct redis_reply *reply)
{
    struct backlog *backlog = data;

    if (reply->rc == -EREMOTEIO && backlog->connection)
        give_up(backlog, reply->text);
}

/* Sends PSYNC. Redis accepts PSYNC only from a client that has read all earlier replies. */
static void on_replconf_reply(void *data, const struct redis_reply *reply)
{
    struct backlog *backlog = data;

    if (reply->rc) {
        check_for_error(backlog, reply);
        return;
    }
    (void)redis_async_command_args(backlog->connection, TIMEOUT_MS, check_for_error, backlog,
                                   "PSYNC", "?", "-1", nullptr);
}

/*
 * Sends REPLCONF. With `capa eof`, Redis delays the full sync for long enough that the daemon has
 * disconnected.
 */
static void on_connected(void *data)
{
    struct backlog *backlog = data;

    (void)redis_async_command_args(backlog->connection, TIMEOUT_MS, on_replconf_reply, backlog,
                                   "REPLCONF", "capa", "eof", nullptr);
}

static void on_disconnected(void *backlog, int rc, const char *error)
{
    log_debug("the backlog connection was closed: %s %s", strerror(-rc), error);
    disconnect(backlog);
}

bool backlog_ensure(struct backlog *backlog, const struct redis_info *info)
{
    static const struct redis_async_events events = {.up = on_connected, .down = on_disconnected};
    struct watch *watch = backlog->watch;

    if (backlog->listener < 0 && needs_empty_sync(backlog, info))
        begin_empty_sync(backlog, info);
    if (backlog->listener >= 0)
        return true;
    if (info->role != REDIS_ROLE_PRIMARY || info->loading || info->has_backlog) {
        disconnect(backlog);
        backlog->run_id[0] = '\0';
        return false;
    }
    if (!str_eq(backlog->run_id, info->run_id)) {
        snprintf(backlog->run_id, sizeof(backlog->run_id), "%s", info->run_id);
        backlog->has_failed = false;
        backlog->started_ms = clock_ms();
        log_info("the server has no replication backlog; creating one");
    }
    if (backlog->has_failed)
        return false;
    if (!backlog->connection)
        (void)redis_async_open(watch->loop, &watch->server.endpoint, TIMEOUT_MS, &events, backlog,
                               &backlog->connection);
    if (clock_ms() - backlog->started_ms <= TIMEOUT_MS)
        return true;
    give_up(backlog, "no response");
    return false;
}

bool backlog_has_linked(const struct backlog *backlog, const struct redis_info *info)
{
    return str_eq(backlog->synced_run_id, info->run_id);
}

struct backlog *backlog_open(struct watch *watch)
{
    struct backlog *backlog = xcalloc(1, sizeof(*backlog));

    backlog->watch = watch;
    backlog->worker = worker_new(watch->loop, backlog);
    backlog->listener = -1;
    return backlog;
}
