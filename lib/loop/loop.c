// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * epoll(7). Timers are descriptors too (timerfd). Signals are let in only while it waits.
 */
#include "lib/loop/loop.h"

#include "lib/base/util.h"
#include <errno.h>
#include <signal.h>
#include <sys/epoll.h>
#include <sys/timerfd.h>

#define READY_MAX       32
#define DESCRIPTORS_MAX 1024
#define NS_IN_MS        1000000ULL
#define NS_IN_S         1000000000ULL

struct loop {
    int epoll;
    bool stopped;
    uint64_t round;                            /* of what was ready at the same time */
    struct loop_watch *watch[DESCRIPTORS_MAX]; /* by descriptor */
};

struct loop_timer {
    int fd;
    struct loop_watch *watch;
    loop_fn fn;
    void *data;
    bool runs;
};

struct loop_watch {
    struct loop *loop;
    uint64_t made; /* in that round: what was ready then was an earlier descriptor of this number */
    int fd;
    loop_fn fn;
    void *data;
};

static volatile sig_atomic_t signal_number; /* by which the program ends; 0 */

struct loop *loop_new(void)
{
    struct loop *loop = xcalloc(1, sizeof(*loop));

    loop->epoll = epoll_create1(EPOLL_CLOEXEC);
    if (loop->epoll < 0)
        abort();
    return loop;
}

/* What is ready may free another's watch, and make a new one. */
int loop_run(struct loop *loop)
{
    struct epoll_event ready[READY_MAX];
    sigset_t none, mask;

    sigemptyset(&none);
    while (!loop->stopped && !signal_number) {
        int count = epoll_pwait(loop->epoll, ready, READY_MAX, -1, &none);

        loop->round++;
        for (int i = 0; i < count && !loop->stopped; i++) {
            const struct loop_watch *watch = loop->watch[ready[i].data.fd];

            if (watch && watch->made != loop->round)
                watch->fn(watch->data);
        }
        /* epoll_pwait lets no signal in where something is ready at once. */
        pthread_sigmask(SIG_SETMASK, &none, &mask);
        pthread_sigmask(SIG_SETMASK, &mask, NULL);
    }
    loop->stopped = false;
    return signal_number;
}

void loop_stop(struct loop *loop)
{
    loop->stopped = true;
}

/* --- descriptors --- */

int loop_watch_new(struct loop *loop, int fd, short events, loop_fn fn, void *data,
                   struct loop_watch **watch)
{
    struct epoll_event event = {.events = (uint32_t)events, .data.fd = fd};

    *watch = NULL;
    if (fd >= DESCRIPTORS_MAX)
        return -EMFILE;
    if (epoll_ctl(loop->epoll, EPOLL_CTL_ADD, fd, &event) < 0)
        return -errno;
    *watch = loop->watch[fd] = xcalloc(1, sizeof(**watch));
    **watch =
        (struct loop_watch){.loop = loop, .made = loop->round, .fd = fd, .fn = fn, .data = data};
    return 0;
}

int loop_watch_events(struct loop_watch *watch, short events)
{
    struct epoll_event event = {.events = (uint32_t)events, .data.fd = watch->fd};

    return epoll_ctl(watch->loop->epoll, EPOLL_CTL_MOD, watch->fd, &event) < 0 ? -errno : 0;
}

void loop_watch_free(struct loop_watch *watch)
{
    if (!watch)
        return;
    watch->loop->watch[watch->fd] = NULL;
    (void)epoll_ctl(watch->loop->epoll, EPOLL_CTL_DEL, watch->fd, NULL);
    free(watch);
}

/* --- timers --- */

static void timer_ready(void *data)
{
    struct loop_timer *timer = data;
    uint64_t count;

    if (read(timer->fd, &count, sizeof(count)) != sizeof(count) || !timer->runs)
        return; /* it was set anew after it had ended */
    timer->runs = false;
    timer->fn(timer->data); /* may free the timer */
}

struct loop_timer *loop_timer_new(struct loop *loop, loop_fn fn, void *data)
{
    struct loop_timer *timer = xcalloc(1, sizeof(*timer));

    *timer = (struct loop_timer){.fn = fn, .data = data};
    timer->fd = timerfd_create(CLOCK_MONOTONIC, TFD_NONBLOCK | TFD_CLOEXEC);
    if (timer->fd < 0 ||
        loop_watch_new(loop, timer->fd, POLLIN, timer_ready, timer, &timer->watch) < 0)
        abort();
    return timer;
}

/* 0 stops it. */
static void timer_set(const struct loop_timer *timer, uint64_t ns)
{
    struct itimerspec set = {
        .it_value = {.tv_sec = (time_t)(ns / NS_IN_S), .tv_nsec = (long)(ns % NS_IN_S)}};

    (void)timerfd_settime(timer->fd, 0, &set, NULL); /* fails for no valid time */
}

void loop_timer_start(struct loop_timer *timer, int64_t ms)
{
    timer_set(timer, ms > 0 ? (uint64_t)ms * NS_IN_MS : 1);
    timer->runs = true;
}

void loop_timer_stop(struct loop_timer *timer)
{
    if (timer->runs)
        timer_set(timer, 0);
    timer->runs = false;
}

bool loop_timer_is_running(const struct loop_timer *timer)
{
    return timer->runs;
}

void loop_timer_free(struct loop_timer *timer)
{
    loop_watch_free(timer->watch);
    close(timer->fd);
    free(timer);
}

/* --- signals --- */

static void signal_came(int number)
{
    signal_number = number;
}

void loop_stop_on_signals(void)
{
    sigset_t set;

    sigemptyset(&set);
    sigaddset(&set, SIGTERM);
    sigaddset(&set, SIGINT);
    pthread_sigmask(SIG_BLOCK, &set, NULL);
    signal(SIGTERM, signal_came);
    signal(SIGINT, signal_came);
}
