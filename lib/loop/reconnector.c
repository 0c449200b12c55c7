// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Maintains a connection to a daemon, and reopens it on a thread when it is lost. The loop does not
 * watch the descriptor while the thread uses the connection.
 */

#include "lib/base/memory.h"
#include "lib/loop/loop.h"
#include <errno.h>
#include <unistd.h>

constexpr int TIMEOUT_MS = 2000; /* After this long, the daemon is reported as unresponsive. */
constexpr int RETRY_MS = 250;    /* Delay between connection attempts. */

struct reconnector {
    struct loop *loop;
    const struct reconnector_ops *ops;
    void *owner;
    struct worker *worker;
    struct loop_timer *retry, *timeout;
    int fd;
    struct loop_watch *watch; /* NULL while disconnected or while the thread uses the connection. */
    bool reported_down;
    int (*call)(void *owner);          /* The operation passed to reconnector_call(). */
    void (*done)(void *owner, int rc); /* NULL unless such an operation is in progress. */
};

static void report_down(struct reconnector *reconnector, int rc)
{
    if (!reconnector->reported_down)
        reconnector->ops->down(reconnector->owner, rc);
    reconnector->reported_down = true;
}

static void on_timeout(void *data)
{
    report_down(data, -ETIMEDOUT);
}

/* Handles a lost connection. The thread closes it before the next attempt. */
static void handle_disconnect(struct reconnector *reconnector, int rc)
{
    loop_watch_free(steal_pointer(&reconnector->watch));
    report_down(reconnector, rc);
    loop_timer_start(reconnector->retry, RETRY_MS);
}

static void on_readable(void *data)
{
    struct reconnector *reconnector = data;
    struct pollfd entry = {.fd = reconnector->fd, .events = POLLIN};
    int rc = reconnector->ops->read(reconnector->owner);

    if (rc == 0 && poll(&entry, 1, 0) == 1 && !(entry.revents & POLLIN))
        rc = -ENOTCONN; /* The peer has closed the connection, and all input has been read. */
    if (rc)
        handle_disconnect(reconnector, rc);
}

/* ---- Work on the thread ---- */

static int run_job(void *data)
{
    struct reconnector *reconnector = data;

    if (reconnector->done)
        return reconnector->call(reconnector->owner);
    reconnector->ops->close(reconnector->owner);
    reconnector->fd = reconnector->ops->open(reconnector->owner);
    if (reconnector->fd >= 0)
        return 0;
    reconnector->ops->close(reconnector->owner);
    return reconnector->fd;
}

static void on_job_done(void *data, int rc)
{
    struct reconnector *reconnector = data;
    void (*done)(void *owner, int rc) = steal_pointer(&reconnector->done);

    loop_timer_stop(reconnector->timeout);
    if (!rc)
        rc = loop_watch_new(reconnector->loop, reconnector->fd, POLLIN, on_readable, reconnector,
                            &reconnector->watch);
    if (done)
        done(reconnector->owner, rc); /* The callback may start another call. */
    if (rc) {
        handle_disconnect(reconnector, rc);
    } else if (!done || reconnector->reported_down) {
        reconnector->reported_down = false;
        if (reconnector->ops->up)
            reconnector->ops->up(reconnector->owner);
    }
}

static void start_job(void *data)
{
    struct reconnector *reconnector = data;

    loop_timer_start(reconnector->timeout, TIMEOUT_MS);
    (void)worker_start(reconnector->worker, run_job, on_job_done); /* The worker is idle here. */
}

/* ---- Public functions ---- */

struct reconnector *reconnector_new(struct loop *loop, const struct reconnector_ops *ops,
                                    void *owner)
{
    struct reconnector *reconnector = xcalloc(1, sizeof(*reconnector));

    *reconnector = (struct reconnector){.loop = loop, .ops = ops, .owner = owner};
    reconnector->retry = loop_timer_new(loop, start_job, reconnector);
    reconnector->timeout = loop_timer_new(loop, on_timeout, reconnector);
    reconnector->worker = worker_new(loop, reconnector);
    start_job(reconnector);
    return reconnector;
}

bool reconnector_is_open(const struct reconnector *reconnector)
{
    return reconnector->watch;
}

void reconnector_call(struct reconnector *reconnector, int (*call)(void *owner),
                      void (*done)(void *owner, int rc))
{
    loop_watch_free(steal_pointer(&reconnector->watch));
    reconnector->call = call;
    reconnector->done = done;
    start_job(reconnector);
}
