// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The loop is libevent's. This file gives it callbacks with one argument, and times in
 * milliseconds.
 */
#include "lib/loop/loop.h"

#include "lib/base/memory.h"
#include <errno.h>
#include <event2/event.h>
#include <signal.h>
#include <sys/signalfd.h>
#include <unistd.h>

struct loop {
    struct event_base *base;
    bool is_stopped;
};

struct callback {
    struct event *event;
    loop_fn fn;
    void *data;
};

struct loop_timer {
    struct callback callback;
};

struct loop_watch {
    struct callback read, write;
};

struct loop *loop_new(void)
{
    /* By default, libevent reads a coarse clock once per iteration, and timers may fire early. */
    const int flags =
        EVENT_BASE_FLAG_PRECISE_TIMER | EVENT_BASE_FLAG_NO_CACHE_TIME | EVENT_BASE_FLAG_IGNORE_ENV;
    struct loop *loop = xcalloc(1, sizeof(*loop));
    struct event_config *config = event_config_new();

    if (!config || event_config_set_flag(config, flags) < 0)
        abort();
    loop->base = event_base_new_with_config(config);
    if (!loop->base)
        abort();
    event_config_free(config);
    return loop;
}

void loop_run(struct loop *loop)
{
    if (!loop->is_stopped && event_base_loop(loop->base, EVLOOP_NO_EXIT_ON_EMPTY) < 0)
        abort();
    loop->is_stopped = false;
}

void loop_stop(struct loop *loop)
{
    loop->is_stopped = true; /* libevent forgets a request that precedes its loop. */
    event_base_loopbreak(loop->base);
}

static void on_event(evutil_socket_t fd, short what, void *data)
{
    const struct callback *callback = data;

    callback->fn(callback->data); /* This may free the callback. */
}

static void callback_init(struct callback *callback, struct loop *loop, int fd, short what,
                          loop_fn fn, void *data)
{
    *callback = (struct callback){.fn = fn, .data = data};
    callback->event = event_new(loop->base, fd, what, on_event, callback);
    if (!callback->event)
        abort();
}

/* ---- Descriptors ---- */

static int set_pending(struct event *event, bool is_pending)
{
    return is_pending ? event_add(event, nullptr) : event_del(event);
}

int loop_watch_events(struct loop_watch *watch, short events)
{
    if (set_pending(watch->read.event, events & POLLIN) < 0)
        return -EIO;
    return set_pending(watch->write.event, events & POLLOUT) < 0 ? -EIO : 0;
}

int loop_watch_new(struct loop *loop, int fd, short events, loop_fn fn, void *data,
                   struct loop_watch **watch)
{
    int rc;

    *watch = xcalloc(1, sizeof(**watch));
    callback_init(&(*watch)->read, loop, fd, EV_READ | EV_PERSIST, fn, data);
    callback_init(&(*watch)->write, loop, fd, EV_WRITE | EV_PERSIST, fn, data);
    rc = fd < 0 ? -EBADF : loop_watch_events(*watch, events);
    if (rc)
        loop_watch_free(steal_pointer(watch));
    return rc;
}

void loop_watch_free(struct loop_watch *watch)
{
    if (!watch)
        return;
    event_free(watch->read.event);
    event_free(watch->write.event);
    free(watch);
}

/* ---- Timers ---- */

struct loop_timer *loop_timer_new(struct loop *loop, loop_fn fn, void *data)
{
    struct loop_timer *timer = xcalloc(1, sizeof(*timer));

    callback_init(&timer->callback, loop, -1, 0, fn, data);
    return timer;
}

void loop_timer_start(struct loop_timer *timer, int64_t ms)
{
    struct timeval delay = {};

    if (ms > 0)
        delay = (struct timeval){.tv_sec = ms / 1000, .tv_usec = ms % 1000 * 1000};
    if (evtimer_add(timer->callback.event, &delay) < 0)
        abort();
}

void loop_timer_stop(struct loop_timer *timer)
{
    evtimer_del(timer->callback.event);
}

bool loop_timer_is_running(const struct loop_timer *timer)
{
    return evtimer_pending(timer->callback.event, nullptr);
}

void loop_timer_free(struct loop_timer *timer)
{
    event_free(timer->callback.event);
    free(timer);
}

/* ---- Signals ---- */

struct signal_watch {
    int fd;
    loop_fn fn;
    void *data;
};

static void on_signal(void *data)
{
    const struct signal_watch *watch = data;
    struct signalfd_siginfo info;

    if (read(watch->fd, &info, sizeof(info)) == sizeof(info))
        watch->fn(watch->data);
}

/* The handlers of libevent are not used, because they would interrupt the calls of the workers. */
void loop_on_signal(struct loop *loop, int number, loop_fn fn, void *data)
{
    struct signal_watch *watch = xcalloc(1, sizeof(*watch));
    struct loop_watch *input;
    sigset_t set;

    sigemptyset(&set);
    sigaddset(&set, number);
    pthread_sigmask(SIG_BLOCK, &set, nullptr);
    *watch = (struct signal_watch){signalfd(-1, &set, SFD_NONBLOCK | SFD_CLOEXEC), fn, data};
    if (loop_watch_new(loop, watch->fd, POLLIN, on_signal, watch, &input) < 0)
        abort();
}
