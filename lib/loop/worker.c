// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The first call starts the worker's thread, which then waits for further calls. The thread owns
 * `rc` until it has signalled the eventfd.
 */
#include "lib/loop/loop.h"

#include "lib/base/memory.h"
#include <errno.h>
#include <malloc.h>
#include <pthread.h>
#include <semaphore.h>
#include <sys/eventfd.h>

struct worker {
    void *data;
    int event; /* Becomes readable when the call has finished. */
    sem_t calls;
    bool has_thread, is_busy;
    worker_run_fn run;
    worker_done_fn done;
    int rc;
};

static void *run_calls(void *data)
{
    struct worker *worker = data;

    pthread_detach(pthread_self());
    for (;;) {
        if (sem_wait(&worker->calls) < 0)
            continue; /* A signal has interrupted it. */
        worker->rc = worker->run(worker->data);
        (void)eventfd_write(worker->event, 1); /* The 64-bit counter cannot overflow. */
    }
    return nullptr;
}

static void on_call_finished(void *data)
{
    struct worker *worker = data;
    eventfd_t count;

    if (eventfd_read(worker->event, &count) < 0)
        return;
    worker->is_busy = false;
    worker->done(worker->data, worker->rc); /* The callback may start another call. */
}

struct worker *worker_new(struct loop *loop, void *data)
{
    struct worker *worker = xcalloc(1, sizeof(*worker));
    struct loop_watch *watch;

    /*
     * glibc adds a heap whenever more calls overlap than ever before, and each heap comes to retain
     * the memory of the largest call. That is about 2 MB for parsing the CIB.
     */
    mallopt(M_ARENA_MAX, 1);
    worker->data = data;
    sem_init(&worker->calls, 0, 0);
    worker->event = eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC);
    if (loop_watch_new(loop, worker->event, POLLIN, on_call_finished, worker, &watch) < 0)
        abort();
    return worker;
}

int worker_start(struct worker *worker, worker_run_fn run, worker_done_fn done)
{
    pthread_t thread;

    if (worker->is_busy)
        return -EBUSY;
    worker->is_busy = true;
    worker->run = run;
    worker->done = done;
    worker->rc = worker->has_thread ? 0 : -pthread_create(&thread, nullptr, run_calls, worker);
    worker->has_thread = !worker->rc;
    if (worker->has_thread)
        sem_post(&worker->calls);
    else
        (void)eventfd_write(worker->event, 1);
    return 0;
}

bool worker_busy(const struct worker *worker)
{
    return worker->is_busy;
}
