// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The event loop of the companions: timers, descriptors and signals. One thread runs a loop and
 * everything on it, and no other thread may call any function here. An object may be freed in its
 * own callback. What lasts as long as the program is never freed: its end does that.
 *
 * Without memory or file descriptors the program aborts.
 */
#ifndef RHA_LIB_LOOP_LOOP_H
#define RHA_LIB_LOOP_LOOP_H

#include <poll.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct loop;
struct loop_timer;
struct loop_watch;

struct loop *loop_new(void);
/* SIGTERM and SIGINT end any loop. Else they are blocked from here on, in this thread and in those
 * that it begins: so call this before there is another thread. */
void loop_stop_on_signals(void);
/* Runs until loop_stop, which may also have been called before. The number of the signal that ended
 * it, else 0. */
int loop_run(struct loop *loop);
void loop_stop(struct loop *loop);

typedef void (*loop_fn)(void *data);

struct loop_timer *loop_timer_new(struct loop *loop, loop_fn fn, void *data);
/* Sets the timer to one call in `ms` milliseconds, instead of what it was set to before. Less than
 * 0 is 0. */
void loop_timer_start(struct loop_timer *timer, int64_t ms);
void loop_timer_stop(struct loop_timer *timer);
bool loop_timer_is_running(const struct loop_timer *timer);
void loop_timer_free(struct loop_timer *timer);

/*
 * Calls `fn` again and again as long as the descriptor is ready: for `events` of poll(2), or since
 * the other side has ended. The descriptor stays the caller's, who frees the watch before closing
 * it: else a later descriptor of the same number is taken for it. 0; -EEXIST: the descriptor has a
 * watch already, which serves reading and writing; -errno.
 */
int loop_watch_new(struct loop *loop, int fd, short events, loop_fn fn, void *data,
                   struct loop_watch **watch);
/* Changes what is waited for. `events` 0: errors and the other side's end only. */
int loop_watch_events(struct loop_watch *watch, short events);
void loop_watch_free(struct loop_watch *watch); /* NULL-safe */

/* ---- worker.c ---- */

/*
 * Calls that may block (connecting to a daemon that is stopped, running a program). A worker makes
 * them on a thread, one at a time, and tells the result on the loop. A call that hangs cannot be
 * ended from outside: the worker stays busy until it comes back.
 */
struct worker;

/* On the thread, which uses nothing that the loop changes meanwhile. 0 or -errno. */
typedef int (*worker_run_fn)(void *data);
/* On the loop. */
typedef void (*worker_done_fn)(void *data, int rc);

/* For as long as the program runs. */
struct worker *worker_new(struct loop *loop, void *data);
/* 0: `done` will be called, with -EAGAIN if no thread is to be had; -EBUSY: another call has not
 * come back. */
int worker_start(struct worker *worker, worker_run_fn run, worker_done_fn done);
bool worker_busy(const struct worker *worker);

/* ---- callers.c ---- */

/*
 * The socket at which agents ask a companion: one line each way, one request a connection.
 * Whoever may enter the socket's folder may ask.
 */
#define REQUEST_LINE_SIZE 512 /* bytes of a line, its newline and end included */

struct request_server;
struct request;

/*
 * Called on the loop with what a caller said. `line` has no newline and lives as long as the call.
 * The caller waits until request_reply, now or later. If it goes away meanwhile, request_find does
 * not find it any more.
 */
typedef void (*request_fn)(void *data, struct request *caller, const char *line);

/* Listens at `path`, where an earlier socket is replaced, as long as the program runs. 0 or -errno.
 */
int request_server_open(struct loop *loop, const char *path, request_fn fn, void *data,
                        struct request_server **callers);

/* Answers, and ends the connection. `text` has no newline at its end. It is one line, or more for a
 * caller that reads up to the end of the connection. */
void request_reply(struct request *caller, const char *text);
/* Gives a caller a number of your choice, not 0, by which it is found again. */
void request_set_tag(struct request *caller, unsigned mark);
/* The first caller with that mark; NULL: there is none. */
struct request *request_find(const struct request_server *callers, unsigned mark);

/* ---- seat.c ---- */

/*
 * A lasting connection to a daemon of the cluster. It is made on a thread, since connecting hangs
 * with the daemon, watched on the loop, and made again whenever it is lost. The bus, the quorum and
 * the attribute manager have a seat each.
 */
struct reconnector;

/* The connection itself is the owner's. Either the thread or the loop uses it, never both. */
struct reconnector_ops {
    /* On the thread: the descriptor, or -errno. */
    int (*open)(void *owner);
    /* On the thread: closes what `open` has left, also where it failed. */
    void (*close)(void *owner);
    /* On the loop: reads a little of what is there. 0; less than 0: the connection is lost. */
    int (*read)(void *owner);
    /* On the loop: the connection stands. May be NULL. */
    void (*up)(void *owner);
    /* On the loop: there is no connection, and attempts go on. Called once until the next `up`,
     * also if the first attempt fails. -ETIMEDOUT: the daemon does not answer; otherwise why. */
    void (*down)(void *owner, int rc);
};

/* Begins to connect. `owner` lives as long as the program. Nothing is called before this returns.
 */
struct reconnector *reconnector_new(struct loop *loop, const struct reconnector_ops *kind,
                                    void *owner);
/* The loop may use the connection now, for what cannot block. */
bool reconnector_is_open(const struct reconnector *reconnector);

/*
 * Uses an open connection for what may block: `call` on the thread, then `done` on the loop. 0 from
 * `call`; less than 0: the connection is lost, and `down` comes after `done`. `down` comes also if
 * there is no result for long, and `up` if there is one after all.
 */
void reconnector_call(struct reconnector *reconnector, int (*call)(void *owner),
                      void (*done)(void *owner, int rc));

#endif
