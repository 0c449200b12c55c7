// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The loop is built on epoll(7), with a timerfd for each timer. Signals are unblocked only while it
 * waits for events.
 */
#include "lib/loop/loop.h"

#include "lib/base/util.h"
#include <errno.h>
#include <signal.h>
#include <sys/epoll.h>
#include <sys/timerfd.h>

#define EVENTS_MAX      32
#define DESCRIPTORS_MAX 1024
#define NS_PER_MS       1000000ULL
#define NS_PER_S        1000000000ULL

struct loop {
    int epoll;
    bool stopped;
    uint64_t iteration;                        /* Number of the current batch of events. */
    struct loop_watch *watch[DESCRIPTORS_MAX]; /* Indexed by descriptor. */
};

struct loop_timer {
    int fd;
    struct loop_watch *watch;
    loop_fn fn;
    void *data;
    bool is_running;
};

struct loop_watch {
    struct loop *loop;
    /*
     * The iteration that created the watch. Events from that batch belong to an earlier descriptor
     * with the same number.
     */
    uint64_t created_in;
    int fd;
    loop_fn fn;
    void *data;
};

static volatile sig_atomic_t signal_number; /* The signal that stops the loop, or 0. */

struct loop *loop_new(void)
{
    struct loop *loop = xcalloc(1, sizeof(*loop));

    loop->epoll = epoll_create1(EPOLL_CLOEXEC);
    if (loop->epoll < 0)
        abort();
    return loop;
}

/* A callback may free or replace a watch that has an event later in the same batch. */
int loop_run(struct loop *loop)
{
    struct epoll_event ready[EVENTS_MAX];
    sigset_t none, mask;

    sigemptyset(&none);
    while (!loop->stopped && !signal_number) {
        int count = epoll_pwait(loop->epoll, ready, EVENTS_MAX, -1, &none);

        loop->iteration++;
        for (int i = 0; i < count && !loop->stopped; i++) {
            const struct loop_watch *watch = loop->watch[ready[i].data.fd];

            if (watch && watch->created_in != loop->iteration)
                watch->fn(watch->data);
        }
        /*
         * epoll_pwait() delivers no signal if an event is already pending, so unblock them briefly.
         */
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

/* ---- Descriptors ---- */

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
    **watch = (struct loop_watch){
        .loop = loop, .created_in = loop->iteration, .fd = fd, .fn = fn, .data = data};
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

/* ---- Timers ---- */

static void on_timer_expired(void *data)
{
    struct loop_timer *timer = data;
    uint64_t count;

    if (read(timer->fd, &count, sizeof(count)) != sizeof(count) || !timer->is_running)
        return; /* The timer was restarted or stopped after it had expired. */
    timer->is_running = false;
    timer->fn(timer->data); /* The callback may free the timer. */
}

struct loop_timer *loop_timer_new(struct loop *loop, loop_fn fn, void *data)
{
    struct loop_timer *timer = xcalloc(1, sizeof(*timer));

    *timer = (struct loop_timer){.fn = fn, .data = data};
    timer->fd = timerfd_create(CLOCK_MONOTONIC, TFD_NONBLOCK | TFD_CLOEXEC);
    if (timer->fd < 0 ||
        loop_watch_new(loop, timer->fd, POLLIN, on_timer_expired, timer, &timer->watch) < 0)
        abort();
    return timer;
}

/* Arms the timer, or disarms it if `ns` is 0. */
static void timer_set(const struct loop_timer *timer, uint64_t ns)
{
    struct itimerspec set = {
        .it_value = {.tv_sec = (time_t)(ns / NS_PER_S), .tv_nsec = (long)(ns % NS_PER_S)}};

    (void)timerfd_settime(timer->fd, 0, &set, NULL); /* This cannot fail for a valid time. */
}

void loop_timer_start(struct loop_timer *timer, int64_t ms)
{
    timer_set(timer, ms > 0 ? (uint64_t)ms * NS_PER_MS : 1);
    timer->is_running = true;
}

void loop_timer_stop(struct loop_timer *timer)
{
    if (timer->is_running)
        timer_set(timer, 0);
    timer->is_running = false;
}

bool loop_timer_is_running(const struct loop_timer *timer)
{
    return timer->is_running;
}

void loop_timer_free(struct loop_timer *timer)
{
    loop_watch_free(timer->watch);
    close(timer->fd);
    free(timer);
}

/* ---- Signals ---- */

static void handle_signal(int number)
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
    signal(SIGTERM, handle_signal);
    signal(SIGINT, handle_signal);
}
