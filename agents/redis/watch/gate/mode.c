// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The status changes from GATE_OFF only when the supervisor has a result, so HAProxy is not sent to
 * a gate that has yet to start. In the other direction, the status changes first, and the gate is
 * stopped after HAProxy has had time to leave it. With gate_only, one that passes its clients
 * through replaces it then. Only the clients of Sentinel and of the node's own port use that.
 *
 * The gate is polled often while clients use it or anything changes. Otherwise a poll each second
 * is enough, because it gets new orders at once, and a pidfd shows its exit.
 */
#include "agents/redis/watch/gate/mode.h"

#include "agents/redis/gate/core/barrier.h"
#include "agents/redis/watch/core/node_map.h"
#include "agents/redis/watch/gate/port_filter.h"
#include "agents/redis/watch/gate/settings.h"
#include "agents/redis/watch/gate/supervisor.h"
#include "agents/redis/watch/monitor/disk_pace.h"
#include "agents/redis/watch/monitor/snapshot.h"
#include "lib/base/log.h"
#include "lib/ha/redis_resource/settings/loader.h"
#include "lib/ha/redis_resource/settings/login.h"
#include "lib/process/child.h"
#include <errno.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

constexpr int POLL_MS = 100;
/* This applies in the first second of an outage, to find its end. */
constexpr int FAST_POLL_MS = 15;
/* The interval for sending an unchanged state, and for new credentials. */
constexpr int REPEAT_MS = 1000;
constexpr int QUIET_MS = 3000; /* After this long without activity, polls are REPEAT_MS apart. */
/* Sentinels alone cause fewer held replies than this in a second. */
constexpr int RESTING_HOLDS = 50;
constexpr int STOP_DELAY_MS = 1500;
constexpr int MISSED_MS = 1200; /* At least two path probes fail in this time. */
constexpr int FLUSH_MS = 100;

#define STATUS_PREFIX "redis-ha-gate 1 %s " /* The resource's ID is followed by the status. */

struct known_status {
    struct gate_status status;
    int64_t received_ms; /* 0 if nothing is known. */
};

struct gate_mode {
    struct watch *watch;
    struct loop_timer *timer;
    char *prefix;
    struct known_status known[NODES_MAX]; /* In the order of the node list. */
    bool needs_stop;                      /* A gate may be running. */
    int64_t stop_ms;                      /* When it is stopped if the mode is off. */
    bool needs_sending;                   /* Other nodes may have an outdated state. */
    int64_t sent_ms, reloaded_ms;
    int64_t missed_ms; /* Since when the probes of the primary's gate have failed, or 0. */
    char *password;    /* The one that the gate has last acknowledged, or NULL. */

    int64_t active_ms; /* When there was last a reason to poll often. */
    int64_t changes;   /* The server's count of writes at that time. */
    pid_t watched_pid; /* The gate to which the next two belong, or 0. */
    int pidfd;
    struct loop_watch *exit_watch;

    struct redis_async *flush;
    loop_fn on_flushed;
    void *flush_data;

    /* The worker owns these while it runs. */
    struct worker *worker;
    struct gate_supervisor supervisor;
    struct disk_pace disk_pace;
    struct gate_task task;
    struct protocol_gate_orders orders; /* These two are as in the task. */
    bool closes_readers;
};

/* ---- The status of all gates ---- */

static struct known_status *local_status(struct gate_mode *mode)
{
    return &mode->known[mode->watch->nodes.local];
}

struct gate_status gate_mode_status(const struct gate_mode *mode, uint32_t node)
{
    int index = node_map_index(mode->watch->node_map, node);
    struct gate_status status = {.state = GATE_OFF};

    if (index < 0)
        return status;
    status = mode->known[index].status;
    status.age_ms = (uint64_t)(clock_ms() - mode->known[index].received_ms);
    return status;
}

/* Returns the port that clients must use, even if the gate has failed, or 0 if the mode is off. */
static uint16_t client_port(const struct gate_status *status)
{
    if (status->state == GATE_OFF || status->state == GATE_REFUSED)
        return 0;
    return (uint16_t)status->port;
}

static bool is_in_use(const struct gate_mode *mode)
{
    for (size_t i = 0; i < mode->watch->nodes.count; i++) {
        bool is_recent = clock_ms() < mode->known[i].received_ms + 2 * REPEAT_MS;

        if (is_recent && client_port(&mode->known[i].status))
            return true;
    }
    return false;
}

static void send_status_if_due(struct gate_mode *mode)
{
    const struct gate_status *status = &local_status(mode)->status;
    bool is_undecided = mode->watch->params.synchronous && !local_status(mode)->received_ms;
    bool is_repetition_due = status->state != GATE_OFF && clock_ms() >= mode->sent_ms + REPEAT_MS;
    cleanup_free char *line = nullptr, *text = nullptr;

    if (is_undecided || (!mode->needs_sending && !is_repetition_due))
        return;
    line = gate_status_write(status);
    text = xasprintf("%s%s", mode->prefix, line);
    mode->needs_sending = helper_group_send(mode->watch->helper_group, text) != 0;
    mode->sent_ms = clock_ms();
}

static bool has_changed(const struct protocol_gate *a, const struct protocol_gate *b)
{
    if (a->is_known != b->is_known || a->port != b->port || a->has_failed != b->has_failed)
        return true;
    if (a->is_stalled != b->is_stalled || a->watermark_epoch != b->watermark_epoch)
        return true;
    if (a->syncing_ms != b->syncing_ms || a->overdue_ms != b->overdue_ms)
        return true;
    return a->ended != b->ended || memcmp(&a->released, &b->released, sizeof(a->released)) != 0;
}

/* Tells the history whether the gate keeps clients from writing. Returns true if that is new. */
static bool track_outage(struct history *history, const struct gate_status *status)
{
    bool acknowledges = status->state == GATE_OPEN && status->linked >= status->required;
    bool blocks = client_port(status) && !acknowledges;
    /* A stalled gate has closed the clients that were waiting. */
    uint64_t waited_us = status->state == GATE_STALLED ? BARRIER_LIMIT_US : status->oldest_held_us;

    if (blocks == (history->gate_wait_ms != 0))
        return false;
    history->gate_wait_ms = blocks ? (uint32_t)(waited_us / 1000 + 1) : 0;
    return true;
}

/*
 * Even a small sync can wait behind what the server has written before, and its rewrite of that.
 * What it writes meanwhile counts from the start of the sync, so that a trickle hides no hang.
 */
static uint64_t overdue_ms(struct gate_mode *mode, const struct gate_status *status)
{
    const struct gate_status *previous = &local_status(mode)->status;
    const struct proc_id *server = &mode->watch->local.process;
    uint64_t bytes = status->syncing_bytes;
    int64_t now_ms = clock_ms(), due_ms;

    if (status->syncing_ms && previous->syncing_ms && status->syncs == previous->syncs)
        bytes += disk_pace_growth(&mode->disk_pace, server);
    else if (status->syncs)
        disk_pace_sample(&mode->disk_pace, server, now_ms);
    due_ms = now_ms - (int64_t)status->syncing_ms + disk_pace_allowed_ms(bytes);
    return (uint64_t)MAX(now_ms - MAX(due_ms, mode->disk_pace.due_ms), 0);
}

static bool is_news(const struct gate_status *status, const struct gate_status *previous)
{
    if (status->state != previous->state || status->linked != previous->linked)
        return true;
    if (status->state == GATE_OFF && !str_eq(status->problem, previous->problem))
        return true;
    return status->is_filtered != previous->is_filtered ||
           status->filter_error != previous->filter_error;
}

static void set_local_status(struct gate_mode *mode, struct gate_status *status)
{
    struct known_status *local = local_status(mode);
    struct redis_probe_targets *targets = &mode->watch->connectivity.targets;
    struct protocol_event event = {
        .kind = PROTOCOL_EVENT_GATE,
        .gate = {.is_known = true,
                 .port = client_port(status),
                 .has_failed = status->state == GATE_FAILED,
                 .is_stalled = status->state == GATE_STALLED,
                 .syncing_ms = status->syncing_ms,
                 .overdue_ms = overdue_ms(mode, status),
                 .ended = status->ended,
                 .watermark_epoch = status->watermark_epoch,
                 .released = {status->released_epoch, status->released_offset}},
    };

    if (status->state != local->status.state)
        log_notice("synchronous mode: %s%s%s", gate_state_names[status->state],
                   *status->problem ? "; " : "", status->problem);
    if (mode->watch->port_filter)
        port_filter_describe(mode->watch->port_filter, status);
    mode->needs_sending |= is_news(status, &local->status);
    *local = (struct known_status){.status = *status, .received_ms = clock_ms()};
    targets->port[PATH_GATE] = client_port(status);
    targets->has_open_gate = status->state == GATE_OPEN;
    send_status_if_due(mode);
    if (track_outage(&mode->watch->history, status) ||
        has_changed(&event.gate, &mode->watch->protocol->gate))
        watch_event(mode->watch, &event);
}

static void on_message(void *data, struct cpg_group_member from, const char *text)
{
    struct gate_mode *mode = data;
    int index = node_map_index(mode->watch->node_map, from.node);

    if (index < 0 || from.node == mode->watch->protocol->config.self)
        return;
    if (gate_status_read(text + strlen(mode->prefix), &mode->known[index].status))
        mode->known[index].received_ms = clock_ms();
}

/* Even GATE_OFF is sent, because a node that was partitioned may remember another state. */
static void on_group_changed(void *data)
{
    struct gate_mode *mode = data;

    if (mode->watch->proxy_owner)
        return;
    mode->needs_sending = true;
    if (!loop_timer_is_running(mode->timer))
        loop_timer_start(mode->timer, POLL_MS);
}

/* ---- The pace of the polls ---- */

static bool is_quiet(const struct gate_mode *mode)
{
    return mode->watched_pid && clock_ms() >= mode->active_ms + QUIET_MS;
}

static void note_activity(struct gate_mode *mode)
{
    if (is_quiet(mode))
        loop_timer_start(mode->timer, POLL_MS);
    mode->active_ms = clock_ms();
}

/* Returns true if the gate works, and has had little to do since the previous poll. */
static bool is_at_rest(struct gate_mode *mode, const struct gate_status *status)
{
    const struct known_status *previous = local_status(mode);
    uint64_t elapsed_ms = (uint64_t)MAX(clock_ms() - previous->received_ms, REPEAT_MS / 2);
    bool is_ready = status->state == GATE_OPEN && status->linked >= status->required;

    if (mode->supervisor.failed_polls || mode->missed_ms || *status->problem || status->syncing_ms)
        return false;
    if (status->oldest_held_us >= POLL_MS * 1000 ||
        status->holds > previous->status.holds + RESTING_HOLDS * elapsed_ms / 1000)
        return false;
    return is_ready || status->state == GATE_STANDBY;
}

static void stop_watching(struct gate_mode *mode)
{
    if (!mode->watched_pid)
        return;
    loop_watch_free(mode->exit_watch);
    close(mode->pidfd);
    mode->watched_pid = 0;
}

static void on_gate_exited(void *data)
{
    struct gate_mode *mode = data;

    stop_watching(mode);
    mode->active_ms = clock_ms();
    loop_timer_start(mode->timer, 0);
}

/* If this fails, the frequent polls continue. */
static void watch_for_exit(struct gate_mode *mode, pid_t pid)
{
    if (pid == mode->watched_pid)
        return;
    stop_watching(mode);
    mode->pidfd = pid ? pidfd_of(pid) : -ESRCH;
    if (mode->pidfd < 0)
        return;
    if (loop_watch_new(mode->watch->loop, mode->pidfd, POLLIN, on_gate_exited, mode,
                       &mode->exit_watch))
        close(mode->pidfd);
    else
        mode->watched_pid = pid;
}

/* ---- The local gate ---- */

static bool runs_gate(const struct gate_mode *mode)
{
    return mode->watch->params.synchronous || mode->watch->params.gate_only;
}

static int run_check(void *data)
{
    struct gate_mode *mode = data;
    struct gate_status *status = &mode->supervisor.status;
    struct proc_id process;

    gate_supervisor_check(&mode->supervisor, &mode->task);
    /* A gate that is gone releases nothing more, but cannot report what it has released. */
    if (status->ended < mode->orders.ended && !gate_find(mode->supervisor.context, &process)) {
        status->ended = mode->orders.ended;
        status->released_epoch = 0;
    }
    return 0;
}

/* Returns true if another node's gate is open, but accepts no connection from this node. */
static bool misses_primary_gate(struct gate_mode *mode)
{
    const struct connectivity *connectivity = &mode->watch->connectivity;
    const struct protocol_member *primary = protocol_writable_primary(mode->watch->protocol);
    unsigned missed = 0;

    for (size_t i = 0; primary && i < connectivity->peer_count; i++) {
        const struct path_probes *probes = &connectivity->peers[i];

        if (probes->node == primary->id && gate_mode_status(mode, primary->id).state == GATE_OPEN)
            missed = probes->refused | probes->unanswered;
    }
    return condition_has_lasted(&mode->missed_ms, missed & PATH_BIT(PATH_GATE), clock_ms(),
                                MISSED_MS);
}

/* A gate that is not running gets the password when it starts. */
static void record_password(struct gate_mode *mode)
{
    const char *sent = strlist_lookup(&mode->task.settings, LOGIN_PASSWORD);

    if (mode->supervisor.failed_polls || str_eq(sent, mode->password))
        return;
    str_replace(&mode->password, sent);
}

bool gate_mode_has_password(const struct gate_mode *mode)
{
    const struct watch *watch = mode->watch;

    return !watch->params.synchronous || str_eq(mode->password, watch->server.endpoint.password);
}

/* A gate outlives an upgrade. Until it has replied, one that was found running may be older. */
static void track_gate_release(struct gate_mode *mode, const struct gate_status *status)
{
    struct watch *watch = mode->watch;
    bool is_older = mode->supervisor.pid && !status->syncs_aof;

    if (mode->supervisor.failed_polls || is_older == watch->local.has_older_gate)
        return;
    watch->local.has_older_gate = is_older;
    (void)snapshots_request(watch->snapshots);
}

/* To the protocol and to HAProxy, a gate that holds no replies is none. */
static void report_passing_gate(struct gate_mode *mode, const struct gate_status *status)
{
    struct gate_status off = {.state = GATE_OFF, .port = status->port, .passes_through = true};

    if (status->state == GATE_FAILED && !mode->supervisor.pid)
        memcpy(off.problem, status->problem, sizeof(off.problem));
    if (status->state == GATE_STARTING)
        note_activity(mode);
    set_local_status(mode, &off);
}

static void on_checked(void *data, int rc)
{
    struct gate_mode *mode = data;
    struct gate_status *status = &mode->supervisor.status;
    const struct history *history = &mode->watch->history;

    if (!rc)
        record_password(mode);
    strlist_clear(&mode->task.settings);
    if (rc || !runs_gate(mode) || mode->task.passes_through == mode->watch->params.synchronous)
        return;
    /* Our own connection outlives a change of the password, so the gate may notice that first. */
    if (*status->problem && status->state != GATE_REFUSED &&
        clock_ms() >= mode->reloaded_ms + REPEAT_MS) {
        mode->reloaded_ms = clock_ms();
        (void)redis_server_reload(&mode->watch->server);
    }
    watch_for_exit(mode, mode->supervisor.pid);
    if (mode->task.passes_through) {
        report_passing_gate(mode, status);
        return;
    }
    status->misses_primary = misses_primary_gate(mode);
    if (!is_at_rest(mode, status))
        note_activity(mode);
    track_gate_release(mode, status);
    set_local_status(mode, status);
    if (history->display.gate_wait_ms && clock_ms() < (int64_t)history->outage_start_ms + REPEAT_MS)
        loop_timer_start(mode->timer, FAST_POLL_MS);
    gate_mode_update(mode);
}

static void start_check(struct gate_mode *mode)
{
    const struct watch *watch = mode->watch;
    const struct privileges *user = &watch->server.privileges;

    mode->task = (struct gate_task){
        .port = gate_port_of(&watch->server),
        .server_port = watch->server.port,
        .server_pid = watch->local.is_connected ? watch->local.process.pid : 0,
        .uid = gate_user_of(user),
        .gid = user->uid ? user->gid : NOBODY_ID,
        .nodes = watch->nodes.count,
        .is_in_use = is_in_use(mode),
        .passes_through = !watch->params.synchronous,
        .is_gate_only = watch->params.gate_only,
    };
    mode->closes_readers = protocol_must_close_readers(watch->protocol);
    protocol_gate_orders(watch->protocol, &mode->orders);
    gate_settings_collect(watch, &mode->orders, &mode->task.settings);
    mode->needs_stop = true;
    (void)worker_start(mode->worker, run_check, on_checked);
}

static int run_stop(void *data)
{
    struct gate_mode *mode = data;

    return gate_supervisor_stop(&mode->supervisor);
}

static void on_stopped(void *data, int rc)
{
    struct gate_mode *mode = data;

    if (rc)
        log_warning("cannot stop redis-gate: %s", proc_terminate_error(rc));
    mode->needs_stop = rc != 0;
    mode->stop_ms = clock_ms() + STOP_DELAY_MS;
}

static void on_timer(void *data)
{
    struct gate_mode *mode = data;
    bool may_leave_mode = clock_ms() >= mode->stop_ms;

    send_status_if_due(mode);
    if (runs_gate(mode) || mode->needs_stop || mode->needs_sending)
        loop_timer_start(mode->timer,
                         runs_gate(mode) && may_leave_mode && is_quiet(mode) ? REPEAT_MS : POLL_MS);
    if (worker_busy(mode->worker) || (!mode->watch->params.synchronous && !may_leave_mode))
        return;
    if (runs_gate(mode))
        start_check(mode);
    else if (mode->needs_stop)
        (void)worker_start(mode->worker, run_stop, on_stopped);
}

/* The offset changes all the time, and can wait for the next poll. */
void gate_mode_update(struct gate_mode *mode)
{
    const struct protocol *p = mode->watch->protocol;
    struct protocol_gate_orders orders;

    if (!mode->watch->params.synchronous || worker_busy(mode->worker))
        return;
    if (p->server.snapshot.changes != mode->changes || p->server.silent || !p->server.answered)
        note_activity(mode);
    mode->changes = p->server.snapshot.changes;
    protocol_gate_orders(p, &orders);
    if (memcmp(&orders, &mode->orders, offsetof(struct protocol_gate_orders, on_disk)) == 0 &&
        mode->closes_readers == protocol_must_close_readers(p))
        return;
    note_activity(mode);
    start_check(mode);
}

void gate_mode_reload(struct gate_mode *mode)
{
    mode->stop_ms = clock_ms() + STOP_DELAY_MS;
    loop_timer_start(mode->timer, 0);
    if (!mode->watch->params.synchronous)
        set_local_status(mode, &(struct gate_status){.state = GATE_OFF});
}

static void on_flushed(void *data, int rc, const char *error)
{
    struct gate_mode *mode = data;

    if (rc)
        log_info("redis-gate may still be holding replies: %s", strerror(-rc));
    redis_async_free(steal_pointer(&mode->flush));
    mode->on_flushed(mode->flush_data);
}

/* The gate releases replies in order, so the reply to one more command follows all held ones. */
void gate_mode_flush(struct gate_mode *mode, loop_fn done, void *data)
{
    static const struct redis_async_events events = {.down = on_flushed};
    const struct gate_status *status = &local_status(mode)->status;
    struct redis_endpoint gate = mode->watch->server.endpoint;

    redis_async_free(steal_pointer(&mode->flush));
    mode->on_flushed = done;
    mode->flush_data = data;
    gate.port = status->port;
    if (status->state == GATE_OPEN)
        (void)redis_async_open(mode->watch->loop, &gate, FLUSH_MS, &events, mode, &mode->flush);
    if (!mode->flush)
        done(data);
}

struct gate_mode *gate_mode_open(struct watch *watch)
{
    struct gate_mode *mode = xcalloc(1, sizeof(*mode));

    mode->watch = watch;
    mode->prefix = xasprintf(STATUS_PREFIX, watch->context.instance);
    mode->needs_stop = true;
    mode->stop_ms = clock_ms() + STOP_DELAY_MS;
    mode->worker = worker_new(watch->loop, mode);
    mode->timer = loop_timer_new(watch->loop, on_timer, mode);
    gate_supervisor_open(&mode->supervisor, &watch->context);
    watch->local.has_older_gate = gate_find(&watch->context, &(struct proc_id){});
    if (!watch->proxy_owner) /* A proxy node only collects the status of the gates. */
        loop_timer_start(mode->timer, 0);
    helper_group_subscribe(watch->helper_group, mode->prefix, on_message, mode);
    helper_group_on_change(watch->helper_group, on_group_changed, mode);
    return mode;
}
