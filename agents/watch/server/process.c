// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The process of the local server: which one it is, its end, and the signals that it gets.
 */
#include "watch/core/watch.h"

#include "common/process.h"
#include "common/redis/probe.h"
#include "lib/base/clock.h"
#include "lib/base/log.h"
#include "lib/process/child.h"
#include "lib/process/sockets.h"
#include <errno.h>
#include <signal.h>
#include <string.h>

#define DYING_LOOK_MS   10  /* between two looks whether a primary with a GB of data is dying */
#define DYING_MOST_MS   300 /* with less data the poll (server.c) finds it, at its second turn */
#define DELIVER_LOOK_MS 2   /* between two looks at what a dead primary has not delivered yet */
#define DELIVER_MOST_MS 50
#define GB              (1LL << 30)

static struct {
    int fd;
    struct loop_watch *end; /* on fd */
    struct loop_timer *dying_look;
    int64_t look_ms;            /* between two of them */
    struct loop_timer *deliver; /* runs from the end of the process until that is told */
    int64_t deliver_until_ms, undelivered;
} process;

/*
 * The kernel goes on delivering what the server has written into its sockets. A replica that is
 * sealed before it has read that would lose it, so the end is told when all is delivered, or when
 * no more is: a client may not read at all.
 */
static void deliver(void *data)
{
    struct watch *watch = data;
    int64_t undelivered =
        protocol_is_primary(&watch->protocol) ? port_unsent(watch->server.port) : 0;

    if (undelivered > 0 && undelivered < process.undelivered &&
        clock_ms() < process.deliver_until_ms) {
        process.undelivered = undelivered;
        loop_timer_start(process.deliver, DELIVER_LOOK_MS);
        return;
    }
    watch_disconnect(watch);
    close(process.fd);
    watch->process.pid = 0;
    watch_process_is_gone(watch);
}

void watch_process_is_gone(struct watch *watch)
{
    watch->heard_ms = clock_ms();
    watch_event(watch, &(struct protocol_event){.kind = PROTOCOL_EVENT_SERVER_GONE});
}

/* A process that is dying writes no more, though its sockets may stay open for seconds. */
void watch_process_check(struct watch *watch)
{
    bool dying = watch->process.pid && proc_is_dying(&watch->process);

    if (!watch->process.pid || loop_timer_is_running(process.deliver) ||
        (!dying && proc_check(&watch->process) != PROC_GONE))
        return;
    log_notice("the server, pid %d, %s", (int)watch->process.pid, dying ? "is dying" : "has ended");
    loop_watch_free(steal_pointer(&process.end));
    process.undelivered = INT64_MAX;
    process.deliver_until_ms = clock_ms() + DELIVER_MOST_MS;
    deliver(watch);
}

bool watch_process_is_draining(void)
{
    return loop_timer_is_running(process.deliver);
}

static void ended(void *data)
{
    watch_process_check(data);
}

/* The kernel tells of the end of a process only when it has taken back all memory. */
static void look_whether_dying(void *data)
{
    struct watch *watch = data;

    if (!watch->process.pid || !protocol_is_primary(&watch->protocol))
        return;
    if (proc_is_dying(&watch->process))
        watch_process_check(watch);
    else
        loop_timer_start(process.dying_look, process.look_ms);
}

/* A look costs 30 us, so there are as many as what they can save is worth. */
void watch_process_size(struct watch *watch, int64_t memory)
{
    process.look_ms = memory > GB ? DYING_LOOK_MS : DYING_LOOK_MS * GB / (memory + 1);
    if (process.look_ms >= DYING_MOST_MS)
        loop_timer_stop(process.dying_look);
    else if (!loop_timer_is_running(process.dying_look))
        look_whether_dying(watch);
}

bool watch_process_find(struct watch *watch)
{
    bool is_recorded;
    struct proc_id id;

    if (watch->process.pid)
        return true;
    if (server_is_dying(&watch->context, &id))
        return false;
    is_recorded = server_recorded(&watch->context, &id) == PROC_ALIVE;
    if (!is_recorded && !redis_find_running(&watch->server, &id))
        return false;
    process.fd = pidfd_of(id.pid);
    if (process.fd < 0)
        return false;
    if (loop_watch_new(watch->loop, process.fd, POLLIN, ended, watch, &process.end)) {
        close(process.fd);
        return false;
    }
    watch->process = id;
    watch->stored = is_recorded ? redis_stored_load(&watch->context) : (struct redis_stored){0};
    watch->heard_ms = clock_ms();
    log_notice("watching the server, pid %d%s", (int)id.pid,
               is_recorded ? "" : ", which somebody else started");
    return true;
}

void watch_process_signal(struct watch *watch, enum protocol_effect_kind kind)
{
    int signal = kind == PROTOCOL_EFFECT_STOP       ? SIGSTOP
                 : kind == PROTOCOL_EFFECT_CONTINUE ? SIGCONT
                                                    : SIGKILL;
    int rc = watch->process.pid ? proc_signal(&watch->process, signal) : -ESRCH;

    if (signal == SIGSTOP)
        log_error("the server did not confirm the pause of writes in time, so it is stopped");
    if (signal == SIGKILL && !rc)
        log_error("the server is killed, or it might take writes beside the next primary");
    if (signal == SIGCONT)
        watch->heard_ms = clock_ms(); /* it could not answer before */
    log_warning("signal %d to the server%s%s", signal, rc ? ": " : "", rc ? strerror(-rc) : "");
}

void watch_process_open(struct watch *watch)
{
    process.dying_look = loop_timer_new(watch->loop, look_whether_dying, watch);
    process.deliver = loop_timer_new(watch->loop, deliver, watch);
}
