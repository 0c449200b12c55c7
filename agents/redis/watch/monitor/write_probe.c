// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * INFO does not show a pause, so the probe is a write command that changes nothing and is not
 * replicated. It has a connection of its own, because a pause holds all commands behind it.
 */
#include "agents/redis/watch/monitor/write_probe.h"

#include "agents/redis/watch/server/commands.h"
#include "lib/base/clock.h"
#include <errno.h>

constexpr int INTERVAL_MS = 800;
constexpr int OUTAGE_MIN_MS = 1000; /* A shorter wait is latency, not an outage. */
constexpr int CONNECT_TIMEOUT_MS = 60000;
constexpr int REPLY_TIMEOUT_MS = 24 * 3600 * 1000;

struct write_probe {
    struct watch *watch;
    struct redis_async *connection;
    bool is_ready; /* The connection is up, and no reply is outstanding. */
    int64_t due_ms;
    int64_t waiting_since_ms; /* When the oldest probe that was not served was sent, or 0. */
};

/* An outage in progress is dropped. If it ends in a failover, the next primary counts it. */
static void disconnect(struct write_probe *probe)
{
    redis_async_free(steal_pointer(&probe->connection));
    probe->is_ready = false;
    probe->waiting_since_ms = 0;
}

static bool should_accept_writes(const struct watch *watch)
{
    return watch->local.is_connected && protocol_accepts_writes(watch->protocol);
}

static void on_reply(void *data, const struct redis_reply *reply)
{
    struct write_probe *probe = data;
    struct watch *watch = probe->watch;
    int64_t now_ms = clock_ms(), waited_ms = now_ms - probe->waiting_since_ms;
    bool is_error_reply = reply->rc == -EREMOTEIO;

    probe->is_ready = true;
    if (reply->rc && !is_error_reply)
        return;
    if (is_error_reply && str_starts(reply->text, "BUSY "))
        return;
    probe->waiting_since_ms = 0;
    if (waited_ms < OUTAGE_MIN_MS || !should_accept_writes(watch))
        return;
    history_count_outage(&watch->history, (uint64_t)waited_ms, (uint64_t)now_ms);
    watch_signal_event(watch, PROTOCOL_EVENT_WAKE);
}

static void send_probe(struct write_probe *probe)
{
    if (!probe->waiting_since_ms)
        probe->waiting_since_ms = clock_ms();
    probe->is_ready = false;
    if (redis_async_command(probe->connection, REPLY_TIMEOUT_MS, on_reply, probe,
                            COMMAND("SETRANGE", "redis-ha:write-check", "0", "")))
        disconnect(probe);
}

static void on_connected(void *probe)
{
    send_probe(probe);
}

static void on_disconnected(void *probe, int rc, const char *error)
{
    disconnect(probe);
}

void write_probe_update(struct write_probe *probe)
{
    static const struct redis_async_events events = {.up = on_connected, .down = on_disconnected};
    struct watch *watch = probe->watch;

    if (!should_accept_writes(watch)) {
        disconnect(probe);
        return;
    }
    if (clock_ms() < probe->due_ms)
        return;
    probe->due_ms = clock_ms() + INTERVAL_MS;
    /* The poller reports a server that cannot be connected to. */
    if (!probe->connection)
        (void)redis_async_open(watch->loop, &watch->server.endpoint, CONNECT_TIMEOUT_MS, &events,
                               probe, &probe->connection);
    else if (probe->is_ready)
        send_probe(probe);
}

struct write_probe *write_probe_open(struct watch *watch)
{
    struct write_probe *probe = xcalloc(1, sizeof(*probe));

    probe->watch = watch;
    return probe;
}
