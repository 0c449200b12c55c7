// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Polls the local server, and measures how long it has been unresponsive.
 *
 * protocol/policy/hang.c decides whether that is a hang, but this module decides how much of the
 * time counts. Up to 30 s of CPU work on a slow command are excluded, or of a primary's wait for
 * memory, and 60 s while loading data.
 *
 * It also applies the settings that the cluster needs:
 *
 * - replica-priority 0 cannot always be told from a line of the operator's, which `redis-ha check`
 *   reports. Without it, a forgotten Sentinel on another machine could promote a replica.
 * - Redis's memory test after a crash would take 1.8 to 9 s with 3.4 GB.
 * - Deleting 4 million keys before a full sync would take 9 s. In the background, that needs at
 *   most 8 % more memory.
 * - lua-time-limit is left alone. Time on a CPU is no hang, and rule 5 needs no BUSY reply, since
 *   it stops a server that has not confirmed a pause for any reason.
 */
#include "agents/redis/watch/monitor/poller.h"

#include "agents/redis/watch/monitor/disk_pace.h"
#include "agents/redis/watch/monitor/snapshot.h"
#include "agents/redis/watch/monitor/write_probe.h"
#include "agents/redis/watch/server/commands.h"
#include "agents/redis/watch/server/oom_monitor.h"
#include "agents/redis/watch/server/process.h"
#include "agents/redis/watch/server/witness.h"
#include "lib/base/clock.h"
#include "lib/base/log.h"
#include "lib/ha/redis_resource/settings/loader.h"
#include "lib/process/ports.h"
#include <errno.h>
#include <string.h>
#include <sys/param.h>

constexpr int POLL_INTERVAL_MS = 300;
constexpr int FAST_POLL_INTERVAL_MS = 100; /* This applies while the server does not respond. */
constexpr int LOOP_STALL_MS = 200; /* A poll that is this late shows that the daemon did not run. */
constexpr int LOADING_GRACE_MS = 60000;
constexpr int BUSY_GRACE_MS = 30000;   /* This equals Sentinel's default down-after-milliseconds. */
constexpr int SELF_WITNESS_MS = 30000; /* After this, a lone watch may be its own second witness. */
constexpr int PORT_POLL_INTERVAL_MS = 10; /* This applies while no server is running. */

struct poller {
    struct watch *watch;
    struct write_probe *write_probe;
    struct loop_timer *poll_timer, *port_timer;
    int64_t poll_due_ms;
    struct disk_pace disk_pace;

    /* The CPU usage of an unresponsive server. */
    int64_t cpu_sampled_ms;
    uint64_t cpu_ns; /* proc_sched_time_ns() at that time. */
    int64_t busy_ms; /* How long it has been busy since its last response. */
};

/* ---- Settings ---- */

/* Applies the value in redis.conf, or `default_value` if the file does not set one. */
static void apply_default(const struct watch *watch, const char *name, const char *default_value)
{
    const char *value = redis_conf_value(watch->server.conf, name);

    commands_config_set(watch->commands, name, value ? value : default_value);
}

static void apply_settings(struct poller *poller)
{
    const struct watch *watch = poller->watch;

    /*
     * After a crash, Redis tests all of its memory before it closes its sockets. With a large
     * dataset it then appears to hang for seconds.
     */
    apply_default(watch, "crash-memcheck-enabled", "no");

    /* A replica would otherwise be unresponsive while it deletes its keys before a full sync. */
    commands_config_set(watch->commands, "replica-lazy-flush", "yes");

    /*
     * Since Redis 7.0, a replica that cannot save exits on the next replicated write. After each
     * restart it would request a full sync, for which its disk has no room either.
     */
    apply_default(watch, "replica-ignore-disk-write-errors", "yes");

    /*
     * A server whose backlog has expired has no replication position. This setting is also a
     * marker: if CONFIG REWRITE saves it, the agent knows that the replica-priority below is not
     * the user's (lib/ha/redis_resource/settings/state_files.c).
     */
    commands_config_set(watch->commands, "repl-backlog-ttl", "0");

    /* Sentinel never promotes a server with priority 0, even if none of our daemons is running. */
    commands_config_set(watch->commands, "replica-priority", "0");
}

/* ---- The connection ---- */

static void on_connected(void *data)
{
    struct poller *poller = data;
    struct watch *watch = poller->watch;
    struct report *diagnostics = &watch->diagnostics;
    cleanup_free char *path = redis_conf_path(watch->server.conf, "tls-cert-file");

    watch->local.is_connected = true;
    diagnostics->certificate_s = redis_async_certificate_expiry(watch->local.connection);
    snprintf(diagnostics->certificate, sizeof(diagnostics->certificate), "%s", path ? path : "");
    watch_signal_event(watch, PROTOCOL_EVENT_CONNECTED);
    apply_settings(poller);
    snapshots_refresh(watch->snapshots);
}

static bool is_authentication_error(int rc)
{
    return rc == -EACCES || rc == -EKEYREJECTED || rc == -ENOKEY;
}

static void on_disconnected(void *data, int rc, const char *error)
{
    struct poller *poller = data;
    struct watch *watch = poller->watch;

    if (redis_client_was_refused(rc)) {
        watch->local.last_response_ms = clock_ms();
        watch_signal_event(watch, PROTOCOL_EVENT_SERVER_REFUSES);
    }
    /* The password or the certificate paths may have been changed since they were read. */
    if (is_authentication_error(rc) && redis_server_reload(&watch->server))
        log_notice("the server's password or certificates have changed; reloaded them");
    log_info("the connection to the server was closed: %s", *error ? error : strerror(-rc));
    commands_disconnect(watch->commands);
    process_monitor_check(watch->process_monitor);
}

static void connect_to_server(struct poller *poller)
{
    static const struct redis_async_events events = {.up = on_connected, .down = on_disconnected};
    struct watch *watch = poller->watch;
    int rc = redis_async_open(watch->loop, &watch->server.endpoint,
                              watch->protocol->config.down_after_ms, &events, poller,
                              &watch->local.connection);

    if (rc)
        log_warning("could not connect to the server: %s", strerror(-rc));
}

/* ---- An unresponsive server ---- */

/* Returns true if the server waits for a disk that cannot have completed its large write yet. */
static bool awaits_large_write(struct poller *poller, int64_t now)
{
    const struct proc_id *process = &poller->watch->local.process;

    disk_pace_sample(&poller->disk_pace, process, now);
    return now < poller->disk_pace.due_ms && proc_awaits_disk(process);
}

/*
 * Returns how long the server has been busy on a CPU since its last response, up to BUSY_GRACE_MS.
 * A script or a command such as KEYS can take seconds, and so can the fork for a save. A failover
 * would not help, because the next primary would be just as slow. The same holds for a lack of
 * memory, and the full sync after a failover would need more of it.
 */
static int64_t sample_busy_time(struct poller *poller, int64_t now, bool awaits_memory)
{
    const struct local_server *local = &poller->watch->local;
    uint64_t cpu_ns = proc_sched_time_ns(&local->process);
    int64_t elapsed_ms = now - MAX(poller->cpu_sampled_ms, local->last_response_ms);

    /* The first sample has no CPU time to compare with, so the state of the process decides. */
    if (poller->cpu_sampled_ms <= local->last_response_ms) {
        poller->busy_ms = 0;
        poller->cpu_ns = cpu_ns;
    }
    if ((awaits_memory && protocol_is_primary(poller->watch->protocol)) ||
        awaits_large_write(poller, now) ||
        proc_is_busy(&local->process, poller->cpu_ns, elapsed_ms))
        poller->busy_ms += elapsed_ms;
    poller->cpu_sampled_ms = now;
    poller->cpu_ns = cpu_ns;
    return poller->busy_ms < BUSY_GRACE_MS ? poller->busy_ms : BUSY_GRACE_MS;
}

/* After an outage, a server that has not responded yet may be loading the newest data. */
static bool may_be_loading(const struct watch *watch)
{
    if (snapshots_server_was_loading(watch->snapshots))
        return true;
    return !watch->protocol->server.answered && protocol_follows_outage(watch->protocol);
}

/*
 * Reports to the protocol how long the server has not responded. A loading server responds only
 * between chunks of data, which can be seconds apart on a busy machine. Treating that as a hang
 * would only make it start loading again.
 */
static void report_unresponsive(struct poller *poller, int64_t now)
{
    struct watch *watch = poller->watch;
    int64_t silent_ms = now - watch->local.last_response_ms;
    bool awaits_memory = oom_monitor_on_silence(watch->oom_monitor, silent_ms);
    int64_t grace_ms =
        may_be_loading(watch) ? LOADING_GRACE_MS : sample_busy_time(poller, now, awaits_memory);
    int64_t counted_ms = silent_ms - grace_ms;

    if (counted_ms >= POLL_INTERVAL_MS)
        watch_event(watch, &(struct protocol_event){.kind = PROTOCOL_EVENT_SERVER_SILENT,
                                                    .silent_ms = (uint64_t)counted_ms,
                                                    .awaits_disk =
                                                        proc_awaits_disk(&watch->local.process)});
    if (counted_ms >= SELF_WITNESS_MS)
        witness_ping_local_if_needed(watch->witness);
}

/* ---- Polling ---- */

/* Connects if necessary, and requests a snapshot. Returns false if no request could be sent. */
static bool send_poll(struct poller *poller)
{
    struct watch *watch = poller->watch;

    if (!watch->local.connection)
        connect_to_server(poller);
    return snapshots_request(watch->snapshots);
}

static void poll_server(void *data)
{
    struct poller *poller = data;
    struct watch *watch = poller->watch;
    int64_t now = clock_ms();
    int64_t interval_ms = POLL_INTERVAL_MS;

    /* If the daemon itself did not run, the missing response is not the server's fault. */
    if (now - poller->poll_due_ms > LOOP_STALL_MS)
        watch->local.last_response_ms = now;
    if (!process_monitor_attach(watch->process_monitor)) {
        process_monitor_report_gone(watch->process_monitor);
        if (!loop_timer_is_running(poller->port_timer))
            loop_timer_start(poller->port_timer, PORT_POLL_INTERVAL_MS);
    } else if (!send_poll(poller) && now - watch->local.last_response_ms > POLL_INTERVAL_MS) {
        report_unresponsive(poller, now);
        process_monitor_check(watch->process_monitor); /* It may have been killed for hanging. */
        interval_ms = FAST_POLL_INTERVAL_MS;
    }
    if (watch->protocol->server.snapshot.aof)
        disk_pace_sample(&poller->disk_pace, &watch->local.process, now);
    write_probe_update(poller->write_probe);
    poller->poll_due_ms = clock_ms() + interval_ms;
    loop_timer_start(poller->poll_timer, interval_ms);
}

/*
 * Polls the port while no server is known. A server that is started by hand as a primary accepts
 * writes until it is found.
 */
static void poll_port(void *data)
{
    struct poller *poller = data;
    const struct watch *watch = poller->watch;

    if (watch->local.process.pid)
        return;
    if (port_is_open(watch->server.endpoint.host, watch->server.endpoint.port)) {
        poll_server(poller);
        /* Slow down, because the port may belong to an unrelated process. */
        loop_timer_start(poller->port_timer, POLL_INTERVAL_MS);
    } else {
        loop_timer_start(poller->port_timer, PORT_POLL_INTERVAL_MS);
    }
}

struct poller *poller_open(struct watch *watch)
{
    struct poller *poller = xcalloc(1, sizeof(*poller));

    poller->watch = watch;
    poller->write_probe = write_probe_open(watch);
    poller->poll_due_ms = clock_ms();
    watch->local.last_response_ms = poller->poll_due_ms;
    poller->poll_timer = loop_timer_new(watch->loop, poll_server, poller);
    poller->port_timer = loop_timer_new(watch->loop, poll_port, poller);
    loop_timer_start(poller->poll_timer, 0);
    return poller;
}
