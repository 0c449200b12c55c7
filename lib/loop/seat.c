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

struct seat {
    struct loop *loop;
    const struct seat_kind *kind;
    void *owner;
    struct worker *worker;
    struct loop_timer *retry, *late;
    int fd;
    struct loop_watch *watch; /* NULL: there is no connection, or the thread has it */
    bool told_down;
    int (*run)(void *owner);           /* of the call that the thread makes */
    void (*done)(void *owner, int rc); /* NULL: it makes none, or connects */
};

static void tell_down(struct seat *seat, int rc)
{
    if (!seat->told_down)
        seat->kind->down(seat->owner, rc);
    seat->told_down = true;
}

static void is_late(void *data)
{
    tell_down(data, -ETIMEDOUT);
}

/* The thread closes it before it connects again. */
static void lose(struct seat *seat, int rc)
{
    loop_watch_free(steal_pointer(&seat->watch));
    tell_down(seat, rc);
    loop_timer_start(seat->retry, RETRY_MS);
}

static void ready(void *data)
{
    struct seat *seat = data;
    struct pollfd now = {.fd = seat->fd, .events = POLLIN};
    int rc = seat->kind->read(seat->owner);

    if (rc == 0 && poll(&now, 1, 0) == 1 && !(now.revents & POLLIN))
        rc = -ENOTCONN; /* the other side's end, all read */
    if (rc)
        lose(seat, rc);
}

/* ---- on the thread, and what came of it ---- */

static int run(void *data)
{
    struct seat *seat = data;

    if (seat->done)
        return seat->run(seat->owner);
    seat->kind->close(seat->owner);
    seat->fd = seat->kind->open(seat->owner);
    if (seat->fd >= 0)
        return 0;
    seat->kind->close(seat->owner);
    return seat->fd;
}

static void run_done(void *data, int rc)
{
    struct seat *seat = data;
    void (*done)(void *owner, int rc) = steal_pointer(&seat->done);

    loop_timer_stop(seat->late);
    if (!rc)
        rc = loop_watch_new(seat->loop, seat->fd, POLLIN, ready, seat, &seat->watch);
    if (done)
        done(seat->owner, rc); /* may call again */
    if (rc) {
        lose(seat, rc);
    } else if (!done || seat->told_down) {
        seat->told_down = false;
        if (seat->kind->up)
            seat->kind->up(seat->owner);
    }
}

static void start(void *data)
{
    struct seat *seat = data;

    loop_timer_start(seat->late, LATE_MS);
    (void)worker_start(seat->worker, run, run_done); /* it is free: the seat was open */
}

/* ---- for the owner ---- */

struct seat *seat_new(struct loop *loop, const struct seat_kind *kind, void *owner)
{
    struct seat *seat = xcalloc(1, sizeof(*seat));

    *seat = (struct seat){.loop = loop, .kind = kind, .owner = owner};
    seat->retry = loop_timer_new(loop, start, seat);
    seat->late = loop_timer_new(loop, is_late, seat);
    seat->worker = worker_new(loop, seat);
    start(seat);
    return seat;
}

bool seat_is_open(const struct seat *seat)
{
    return seat->watch;
}

void seat_call(struct seat *seat, int (*call)(void *owner), void (*done)(void *owner, int rc))
{
    loop_watch_free(steal_pointer(&seat->watch));
    seat->run = call;
    seat->done = done;
    start(seat);
}
