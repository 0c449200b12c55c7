// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The life of the local server: whether it answers, and what it is set to whenever it is connected
 * to. How much of its silence counts towards a hang (policy/hang.c) is decided here: up to 30 s of
 * work at a slow command do not count, nor 60 s while it loads. Scripts get a time limit.
 */
#include "watch/core/watch.h"

#include "lib/base/clock.h"
#include "lib/base/log.h"
#include "lib/process/sockets.h"
#include <errno.h>
#include <string.h>

#define POLL_MS       300   /* between two INFOs to a server that answers */
#define POLL_OFTEN_MS 100   /* between two INFOs to a server that does not */
#define LOOP_LATE_MS  200   /* a poll that is later than this shows that the watch did not run */
#define LOADING_MS    60000 /* how long a server that loads its data may be silent */
#define ALONE_MS      30000 /* without a witness on another node */
#define WORKING_MS    30000 /* the same for one that works: Sentinel's default for all */
#define STRAY_LOOK_MS 10    /* between two looks whether somebody starts a server */

static struct {
    struct loop_timer *poll, *stray_look;
    int64_t poll_due_ms;
    int64_t looked_ms, worked_ms; /* at a silent server's work; how long it has worked since */
    uint64_t work_ns;             /* proc_work_ns() at that look */
    uint32_t scripts_for;         /* the down_after for which scripts were limited */
} server;

/* ---- settings ---- */

/*
 * Redis answers nobody while a script runs, for 5 s by default, and BUSY from then on. Longer than
 * down_after, that would look like a hang. Its name since Redis 7.0 is busy-reply-threshold.
 */
static void limit_scripts(const struct watch *watch)
{
    int most = (int)((watch->protocol.config.down_after_ms + 1) / 2);
    int limit = redis_conf_number(watch->server.conf, "lua-time-limit", 1, most, most);
    char text[16];

    limit = redis_conf_number(watch->server.conf, "busy-reply-threshold", 1, limit, limit);
    snprintf(text, sizeof(text), "%d", limit);
    watch_config_set(watch, "lua-time-limit", text);
    server.scripts_for = watch->protocol.config.down_after_ms;
}

/* As redis.conf has it, else `fallback`. */
static void set_unless_told(const struct watch *watch, const char *key, const char *fallback)
{
    const char *value = redis_conf_value(watch->server.conf, key);

    watch_config_set(watch, key, value ? value : fallback);
}

static void set_all(const struct watch *watch)
{
    limit_scripts(watch);
    /* After a crash Redis tests all its memory before it closes its sockets: with much data it
     * looks hung for seconds. */
    set_unless_told(watch, "crash-memcheck-enabled", "no");
    /* A replica deletes all its keys before it loads a full copy, and is as silent meanwhile. */
    watch_config_set(watch, "replica-lazy-flush", "yes");
    /* A replica that cannot save ends itself at the next write that it is sent (Redis 7.0). Started
     * again it asks for a full copy, which its disk has no room for, each second. */
    set_unless_told(watch, "replica-ignore-disk-write-errors", "yes");
    /*
     * Sentinel promotes no server of priority 0, so Pacemaker alone decides, even if no process of
     * ours runs. Should CONFIG REWRITE write both settings, the agent knows by the first that the
     * second is not the user's (common/redis/state_files.c). Besides, a server whose backlog is
     * freed has no position.
     */
    watch_config_set(watch, "repl-backlog-ttl", "0");
    watch_config_set(watch, "replica-priority", "0");
}

/* ---- the connection ---- */

static void connection_up(void *data)
{
    struct watch *watch = data;
    cleanup_free char *file = redis_conf_path(watch->server.conf, "tls-cert-file");

    watch->is_up = true;
    watch->known.certificate_s = redis_async_certificate_expiry(watch->connection);
    snprintf(watch->known.certificate, sizeof(watch->known.certificate), "%s", file ? file : "");
    watch_event(watch, &(struct protocol_event){.kind = PROTOCOL_EVENT_CONNECTED});
    set_all(watch);
    watch_snapshot_ask_anew(watch);
}

static void connection_down(void *data, int rc, const char *text)
{
    struct watch *watch = data;

    if (redis_client_was_refused(rc)) {
        watch->heard_ms = clock_ms();
        watch_event(watch, &(struct protocol_event){.kind = PROTOCOL_EVENT_SERVER_REFUSES});
    }
    /* The password, or the names of certificates, were changed since they were read, or are about
     * to be. */
    if ((rc == -EACCES || rc == -EKEYREJECTED || rc == -ENOKEY) &&
        redis_server_reload(&watch->server))
        log_notice("the server's password or certificates are others: taken anew from their files");
    log_info("the connection to the server ended: %s", *text ? text : strerror(-rc));
    watch_disconnect(watch);
    watch_process_check(watch);
}

static void connect_server(struct watch *watch)
{
    static const struct redis_async_events events = {.up = connection_up, .down = connection_down};
    int rc =
        redis_async_open(watch->loop, &watch->server.endpoint, watch->protocol.config.down_after_ms,
                         &events, watch, &watch->connection);

    if (rc)
        log_warning("the server cannot be connected to: %s", strerror(-rc));
}

/* ---- silence ---- */

/* How long of its silence the server has worked, 30 s at most. A command on much data (FLUSHALL,
 * KEYS) takes seconds, and so may the fork for a save. Another server would do the same. */
static int64_t look_at_work(const struct watch *watch, int64_t now)
{
    uint64_t work_ns = proc_work_ns(&watch->process);
    int64_t passed_ms = now - server.looked_ms;

    if (server.looked_ms <= watch->heard_ms)
        server.worked_ms = 0; /* the first look at this silence */
    else if (work_ns - server.work_ns >= (uint64_t)passed_ms * 1000000 / 2)
        server.worked_ms += passed_ms;
    server.looked_ms = now;
    server.work_ns = work_ns;
    return server.worked_ms < WORKING_MS ? server.worked_ms : WORKING_MS;
}

/* Between two pieces of its data a server that loads gives no answer, for seconds on a busy
 * machine. That is no hang yet: one that is ended for it begins to load anew. */
static void tell_silence(struct watch *watch, int64_t now)
{
    int64_t counts_ms = now - watch->heard_ms -
                        (watch_snapshot_loads(watch) ? LOADING_MS : look_at_work(watch, now));

    if (counts_ms >= POLL_MS)
        watch_event(watch, &(struct protocol_event){.kind = PROTOCOL_EVENT_SERVER_SILENT,
                                                    .silent_ms = (uint64_t)counts_ms});
    if (counts_ms >= ALONE_MS)
        watch_witness_stand_in(watch);
}

/* ---- the poll ---- */

/* False: it gives no answer. */
static bool ask_or_connect(struct watch *watch)
{
    if (watch_is_alone(watch))
        return false;
    if (!watch->connection)
        connect_server(watch);
    if (watch->is_up && server.scripts_for != watch->protocol.config.down_after_ms)
        limit_scripts(watch);
    return watch_snapshot_ask(watch);
}

static void poll_server(void *data)
{
    struct watch *watch = data;
    int64_t now = clock_ms(), delay = POLL_MS;

    if (now - server.poll_due_ms > LOOP_LATE_MS)
        watch->heard_ms = now; /* the watch did not run, so the silence is not the server's */
    if (!watch_process_find(watch)) {
        watch_process_is_gone(watch);
        if (!loop_timer_is_running(server.stray_look))
            loop_timer_start(server.stray_look, STRAY_LOOK_MS);
    } else if (!ask_or_connect(watch) && now - watch->heard_ms > POLL_MS) {
        tell_silence(watch, now);
        watch_process_check(watch); /* it hangs, and may have been killed for that */
        delay = POLL_OFTEN_MS;
    }
    server.poll_due_ms = clock_ms() + delay;
    loop_timer_start(server.poll, delay);
}

/* One that begins as a primary takes writes until it is found. */
static void look_for_stray(void *data)
{
    struct watch *watch = data;

    if (watch->process.pid)
        return;
    if (port_is_open(watch->server.endpoint.host, watch->server.endpoint.port)) {
        poll_server(watch);
        loop_timer_start(server.stray_look, POLL_MS); /* it may be no server of ours */
    } else {
        loop_timer_start(server.stray_look, STRAY_LOOK_MS);
    }
}

void watch_server_open(struct watch *watch)
{
    watch_process_open(watch);
    watch_snapshot_open(watch);
    watch->heard_ms = server.poll_due_ms = clock_ms();
    server.poll = loop_timer_new(watch->loop, poll_server, watch);
    server.stray_look = loop_timer_new(watch->loop, look_for_stray, watch);
    loop_timer_start(server.poll, 0);
}
