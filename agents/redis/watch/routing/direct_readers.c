// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Sentinel does not list a replica that has `replica-announced no`. Its clients keep their
 * connections, so those are closed once every Sentinel has read the setting.
 */
#include "agents/redis/watch/routing/direct_readers.h"

#include "agents/redis/watch/server/commands.h"
#include "lib/base/clock.h"
#include "lib/base/log.h"
#include "lib/redis/conf.h"

#define SETTING "replica-announced"
constexpr int RETRY_MS = 5000;
/* Sentinel sends INFO every 10 s (SENTINEL_INFO_PERIOD in sentinel.c). */
constexpr int SENTINEL_REFRESH_MS = 11000;

struct direct_readers {
    struct watch *watch;
    struct loop_timer *close_timer;
    uint64_t hidden_run;    /* The process that this daemon has hidden, or 0. */
    uint64_t requested_run; /* The value of `hidden_run` if the outstanding command succeeds. */
    bool is_pending;
    int64_t retry_ms;
};

static bool must_hide(const struct protocol *p)
{
    return p->server.answered && p->server.snapshot.has_rejected_writes;
}

static void close_readers(void *data)
{
    const struct direct_readers *readers = data;
    const struct watch *watch = readers->watch;

    if (!must_hide(watch->protocol) || watch->protocol->role.state > PROTOCOL_SEALED)
        return;
    log_notice("closing the clients of the server, because it has rejected writes");
    (void)commands_send(watch->commands, nullptr, nullptr,
                        COMMAND("CLIENT", "KILL", "TYPE", "normal"));
}

static void on_reply(void *data, const struct redis_reply *reply)
{
    struct direct_readers *readers = data;

    readers->is_pending = false;
    if (reply->rc) {
        readers->retry_ms = clock_ms() + RETRY_MS;
        return;
    }
    readers->hidden_run = readers->requested_run;
    if (readers->hidden_run)
        loop_timer_start(readers->close_timer, SENTINEL_REFRESH_MS);
}

static const char *configured_value(const struct watch *watch)
{
    const struct redis_conf *conf = watch->server.conf;

    return conf && redis_conf_equals(conf, SETTING, "no") ? "no" : "yes";
}

void direct_readers_update(struct direct_readers *readers)
{
    const struct watch *watch = readers->watch;
    const struct protocol *p = watch->protocol;
    uint64_t wanted_run = must_hide(p) ? p->server.snapshot.run : 0;
    const char *value;

    if (!p->server.answered || readers->is_pending || clock_ms() < readers->retry_ms)
        return;
    if (readers->hidden_run != p->server.snapshot.run) /* A restart has undone the setting. */
        readers->hidden_run = 0;
    if (wanted_run == readers->hidden_run)
        return;
    value = wanted_run ? "no" : configured_value(watch);
    readers->requested_run = wanted_run;
    readers->is_pending = commands_send(watch->commands, on_reply, readers,
                                        COMMAND("CONFIG", "SET", SETTING, value)) == 0;
}

struct direct_readers *direct_readers_open(struct watch *watch)
{
    struct direct_readers *readers = xcalloc(1, sizeof(*readers));

    readers->watch = watch;
    readers->close_timer = loop_timer_new(watch->loop, close_readers, readers);
    return readers;
}
