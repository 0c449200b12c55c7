// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Monitors the local server's process through a pidfd.
 *
 * The pidfd becomes readable only after the kernel has reclaimed all of the process's memory. For a
 * large primary, this module therefore also polls for the start of the exit.
 */
#include "agents/redis/watch/server/process.h"

#include "agents/redis/watch/server/commands.h"
#include "agents/redis/watch/server/oom_monitor.h"
#include "lib/base/clock.h"
#include "lib/base/log.h"
#include "lib/ha/redis_resource/data/data_files.h"
#include "lib/ha/redis_resource/running/probe.h"
#include "lib/ha/redis_resource/settings/action_state.h"
#include "lib/ha/resource/process.h"
#include "lib/process/child.h"
#include "lib/process/connections.h"
#include <errno.h>
#include <signal.h>
#include <string.h>
#include <unistd.h>

constexpr int EXIT_POLL_MIN_MS = 10;  /* The polling interval for a primary with 1 GiB or more. */
constexpr int EXIT_POLL_MAX_MS = 300; /* Beyond this, the second regular poll is as fast. */
constexpr int DRAIN_POLL_MS = 2;
constexpr int DRAIN_TIMEOUT_MS = 50;
#define GIB (1LL << 30)

struct process_monitor {
    struct watch *watch;
    int pidfd;
    struct loop_watch *pidfd_watch;
    struct loop_timer *exit_poll_timer;
    int64_t exit_poll_interval_ms;
    struct loop_timer *drain_timer; /* Runs from the exit until the protocol is notified. */
    int64_t drain_deadline_ms;
    int64_t unsent_bytes; /* In the server's sockets, at the previous poll. */
};

void process_monitor_report_gone(struct process_monitor *monitor)
{
    monitor->watch->local.last_response_ms = clock_ms();
    watch_signal_event(monitor->watch, PROTOCOL_EVENT_SERVER_GONE);
}

/*
 * Reports the server's exit once its sockets have drained. The kernel keeps sending what an exited
 * server has written to its sockets, and a replica that is sealed too early would lose those
 * writes. The exit is therefore reported when everything has been sent, or when sending stalls,
 * because a client may not be reading at all.
 */
static void drain_sockets(void *data)
{
    struct process_monitor *monitor = data;
    struct watch *watch = monitor->watch;
    int64_t unsent = protocol_is_primary(watch->protocol) ? port_unsent(watch->server.port) : 0;
    bool is_progressing = unsent > 0 && unsent < monitor->unsent_bytes;

    if (is_progressing && clock_ms() < monitor->drain_deadline_ms) {
        monitor->unsent_bytes = unsent;
        loop_timer_start(monitor->drain_timer, DRAIN_POLL_MS);
        return;
    }
    commands_disconnect(watch->commands);
    close(monitor->pidfd);
    watch->local.process.pid = 0;
    process_monitor_report_gone(monitor);
}

bool process_monitor_is_draining(const struct process_monitor *monitor)
{
    return loop_timer_is_running(monitor->drain_timer);
}

void process_monitor_check(struct process_monitor *monitor)
{
    const struct proc_id *process = &monitor->watch->local.process;
    bool is_exiting;

    if (!process->pid || process_monitor_is_draining(monitor))
        return;
    /* An exiting process cannot write any more, although its sockets may stay open for seconds. */
    is_exiting = proc_is_dying(process);
    if (!is_exiting && proc_check(process) != PROC_GONE)
        return;
    log_notice("Redis (pid %d) %s", (int)process->pid, is_exiting ? "is exiting" : "has exited");
    oom_monitor_on_exit(monitor->watch->oom_monitor);
    loop_watch_free(steal_pointer(&monitor->pidfd_watch));
    monitor->unsent_bytes = INT64_MAX;
    monitor->drain_deadline_ms = clock_ms() + DRAIN_TIMEOUT_MS;
    drain_sockets(monitor);
}

static void on_pidfd_ready(void *monitor)
{
    process_monitor_check(monitor);
}

static void poll_for_exit(void *data)
{
    struct process_monitor *monitor = data;
    const struct watch *watch = monitor->watch;

    if (!watch->local.process.pid || !protocol_is_primary(watch->protocol))
        return;
    if (proc_is_dying(&watch->local.process))
        process_monitor_check(monitor);
    else
        loop_timer_start(monitor->exit_poll_timer, monitor->exit_poll_interval_ms);
}

/* A poll costs 30 microseconds, so the rate is proportional to the time that polling can save. */
void process_monitor_set_memory(struct process_monitor *monitor, int64_t bytes)
{
    monitor->exit_poll_interval_ms =
        bytes > GIB ? EXIT_POLL_MIN_MS : EXIT_POLL_MIN_MS * GIB / (bytes + 1);
    if (monitor->exit_poll_interval_ms >= EXIT_POLL_MAX_MS)
        loop_timer_stop(monitor->exit_poll_timer);
    else if (!loop_timer_is_running(monitor->exit_poll_timer))
        poll_for_exit(monitor);
}

bool process_monitor_attach(struct process_monitor *monitor)
{
    struct watch *watch = monitor->watch;
    struct local_server *local = &watch->local;
    struct proc_id process;
    bool is_recorded;

    if (local->process.pid)
        return true;
    if (server_is_dying(&watch->context, &process))
        return false;
    is_recorded = server_recorded(&watch->context, &process) == PROC_ALIVE;
    if (!is_recorded && !redis_find_running(&watch->server, &process))
        return false;
    monitor->pidfd = pidfd_of(process.pid);
    if (monitor->pidfd < 0)
        return false;
    if (loop_watch_new(watch->loop, monitor->pidfd, POLLIN, on_pidfd_ready, monitor,
                       &monitor->pidfd_watch)) {
        close(monitor->pidfd);
        return false;
    }
    local->process = process;
    oom_monitor_on_attach(watch->oom_monitor);
    local->stored = is_recorded ? redis_stored_load(&watch->context) : (struct redis_stored){};
    local->awaits_aof = is_recorded && redis_data_awaits_aof(&watch->server);
    local->last_response_ms = clock_ms();
    log_notice("monitoring Redis (pid %d)%s", (int)process.pid,
               is_recorded ? "" : ", which was started outside the cluster");
    return true;
}

static int signal_for_effect(enum protocol_effect_kind kind)
{
    if (kind == PROTOCOL_EFFECT_STOP)
        return SIGSTOP;
    if (kind == PROTOCOL_EFFECT_CONTINUE)
        return SIGCONT;
    return SIGKILL;
}

void process_monitor_signal(struct process_monitor *monitor, enum protocol_effect_kind kind)
{
    struct local_server *local = &monitor->watch->local;
    int signal = signal_for_effect(kind);
    const struct protocol *p = monitor->watch->protocol;
    bool is_reload = signal == SIGKILL && !protocol_is_primary(p) && protocol_needs_files(p);
    int rc;

    /* A failure might be the one that bans the only server with the data. */
    if (is_reload && local->process.pid)
        redis_flag_set(&monitor->watch->server, REDIS_FLAG_RESTART, true);
    rc = local->process.pid ? proc_signal(&local->process, signal) : -ESRCH;
    if (signal == SIGSTOP)
        log_error("Redis did not confirm the write pause in time; suspending it");
    if (is_reload && !rc)
        log_notice("killed Redis, so that the next monitor restarts it with its data files");
    else if (signal == SIGKILL && !rc && p->lone_stall.since_ms)
        log_error("killed Redis while its disk is stalled and a majority of the disks work");
    else if (signal == SIGKILL && !rc)
        log_error("killed Redis to prevent it from accepting writes alongside the next primary");
    if (signal == SIGCONT)
        local->last_response_ms = clock_ms(); /* It could not respond while it was suspended. */
    if (rc)
        log_warning("could not send signal %d to Redis: %s", signal, strerror(-rc));
    else
        log_warning("sent signal %d to Redis", signal);
}

struct process_monitor *process_monitor_open(struct watch *watch)
{
    struct process_monitor *monitor = xcalloc(1, sizeof(*monitor));

    monitor->watch = watch;
    monitor->exit_poll_timer = loop_timer_new(watch->loop, poll_for_exit, monitor);
    monitor->drain_timer = loop_timer_new(watch->loop, drain_sockets, monitor);
    return monitor;
}
