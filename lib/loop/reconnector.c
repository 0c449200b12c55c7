// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * A lasting connection to a daemon, which a thread opens again when it is lost. While the thread
 * has the connection, the loop does not watch its descriptor.
 */

#include "lib/base/util.h"
#include "lib/loop/loop.h"
#include <errno.h>

#define LATE_MS  2000 /* then `down` is told that the daemon does not answer */
#define RETRY_MS 250  /* from a failure to the next attempt */

struct reconnector {
    struct loop *loop;
    const struct reconnector_ops *kind;
    void *owner;
    struct worker *worker;
    struct loop_timer *retry, *late;
    int fd;
    struct loop_watch *watch; /* NULL: there is no connection, or the thread has it */
    bool told_down;
    int (*run)(void *owner);           /* of the call that the thread makes */
    void (*done)(void *owner, int rc); /* NULL: it makes none, or connects */
};

static void tell_down(struct reconnector *reconnector, int rc)
{
    if (!reconnector->told_down)
        reconnector->kind->down(reconnector->owner, rc);
    reconnector->told_down = true;
}

static void is_late(void *data)
{
    tell_down(data, -ETIMEDOUT);
}

/* The thread closes it before it connects again. */
static void lose(struct reconnector *reconnector, int rc)
{
    loop_watch_free(steal_pointer(&reconnector->watch));
    tell_down(reconnector, rc);
    loop_timer_start(reconnector->retry, RETRY_MS);
}

static void ready(void *data)
{
    struct reconnector *reconnector = data;
    struct pollfd now = {.fd = reconnector->fd, .events = POLLIN};
    int rc = reconnector->kind->read(reconnector->owner);

    if (rc == 0 && poll(&now, 1, 0) == 1 && !(now.revents & POLLIN))
        rc = -ENOTCONN; /* the other side's end, all read */
    if (rc)
        lose(reconnector, rc);
}

/* ---- on the thread, and what came of it ---- */

static int run(void *data)
{
    struct reconnector *reconnector = data;

    if (reconnector->done)
        return reconnector->run(reconnector->owner);
    reconnector->kind->close(reconnector->owner);
    reconnector->fd = reconnector->kind->open(reconnector->owner);
    if (reconnector->fd >= 0)
        return 0;
    reconnector->kind->close(reconnector->owner);
    return reconnector->fd;
}

static void run_done(void *data, int rc)
{
    struct reconnector *reconnector = data;
    void (*done)(void *owner, int rc) = steal_pointer(&reconnector->done);

    loop_timer_stop(reconnector->late);
    if (!rc)
        rc = loop_watch_new(reconnector->loop, reconnector->fd, POLLIN, ready, reconnector,
                            &reconnector->watch);
    if (done)
        done(reconnector->owner, rc); /* may call again */
    if (rc) {
        lose(reconnector, rc);
    } else if (!done || reconnector->told_down) {
        reconnector->told_down = false;
        if (reconnector->kind->up)
            reconnector->kind->up(reconnector->owner);
    }
}

static void start(void *data)
{
    struct reconnector *reconnector = data;

    loop_timer_start(reconnector->late, LATE_MS);
    (void)worker_start(reconnector->worker, run, run_done); /* it is free: the seat was open */
}

/* ---- for the owner ---- */

struct reconnector *reconnector_new(struct loop *loop, const struct reconnector_ops *kind,
                                    void *owner)
{
    struct reconnector *reconnector = xcalloc(1, sizeof(*reconnector));

    *reconnector = (struct reconnector){.loop = loop, .kind = kind, .owner = owner};
    reconnector->retry = loop_timer_new(loop, start, reconnector);
    reconnector->late = loop_timer_new(loop, is_late, reconnector);
    reconnector->worker = worker_new(loop, reconnector);
    start(reconnector);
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
    reconnector->run = call;
    reconnector->done = done;
    start(reconnector);
}
