// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The event loop of the helper daemons: timers, descriptors and signals.
 *
 * A single thread runs a loop and all of its callbacks, and no other thread may call these
 * functions. An object may be freed in its own callback. Objects that live until the process exits
 * have no destructor. The process aborts if it runs out of memory or file descriptors.
 */
#ifndef RHA_LIB_LOOP_LOOP_H
#define RHA_LIB_LOOP_LOOP_H

#include <poll.h>
#include <stddef.h>
#include <stdint.h>

struct loop;
struct loop_timer;
struct loop_watch;

struct loop *loop_new(void);
/* Runs the loop until loop_stop() is called, which may already have happened. */
void loop_run(struct loop *loop);
void loop_stop(struct loop *loop);

typedef void (*loop_fn)(void *data);

/*
 * Calls `fn` on the loop whenever the process gets this signal. The signal is blocked, also in
 * threads that are created later, so this must be called before any thread is created.
 */
void loop_on_signal(struct loop *loop, int number, loop_fn fn, void *data);

struct loop_timer *loop_timer_new(struct loop *loop, loop_fn fn, void *data);
/*
 * Arms the timer to fire once after `ms` milliseconds, replacing any earlier setting. A negative
 * value counts as 0.
 */
void loop_timer_start(struct loop_timer *timer, int64_t ms);
void loop_timer_stop(struct loop_timer *timer);
bool loop_timer_is_running(const struct loop_timer *timer);
void loop_timer_free(struct loop_timer *timer);

/*
 * Calls `fn` repeatedly while the descriptor is ready for `events` (see poll(2)) or has been closed
 * by the peer. The caller still owns the descriptor and must free the watch before closing it, or a
 * reused descriptor number would be mistaken for it. A single watch serves both reading and
 * writing. Returns 0, -EBADF, or -EIO if libevent refuses the descriptor.
 */
[[nodiscard]] int loop_watch_new(struct loop *loop, int fd, short events, loop_fn fn, void *data,
                                 struct loop_watch **watch);
/* Changes the events to wait for. With 0, nothing is reported. Returns 0 or -EIO. */
[[nodiscard]] int loop_watch_events(struct loop_watch *watch, short events);
void loop_watch_free(struct loop_watch *watch); /* NULL is ignored. */

/* ---- worker.c ---- */

/*
 * A worker runs blocking calls, such as connecting to a stopped daemon or running a program. It
 * runs one at a time on a thread, and reports the result on the loop. A call cannot be canceled,
 * so the worker stays busy until it returns.
 */
struct worker;

/*
 * Runs on the thread and must not use data that the loop may change. Returns 0 or a negative errno
 * value.
 */
typedef int (*worker_run_fn)(void *data);
/* Runs on the loop and receives the result of the call. */
typedef void (*worker_done_fn)(void *data, int rc);

/* Creates a worker, which lives until the process exits. */
struct worker *worker_new(struct loop *loop, void *data);
/*
 * Starts a call. Returns -EBUSY if another call is still running. Otherwise returns 0 and calls
 * `done` later, with -EAGAIN if no thread could be created.
 */
[[nodiscard]] int worker_start(struct worker *worker, worker_run_fn run, worker_done_fn done);
bool worker_busy(const struct worker *worker);

/* ---- request_server.c ---- */

/*
 * A request server is the Unix socket on which a helper daemon serves agents. Each connection
 * carries one request line and its reply. Access is controlled by the permissions of the socket's
 * directory.
 */
#define REQUEST_LINE_SIZE 512 /* Maximum size of a line, including its newline and NUL. */

struct request_server;
struct request;

/*
 * Handles a request on the loop. `line` has no newline and is valid only during the call. The
 * client waits for request_reply(), which may be called later. If the client disconnects first, the
 * request is freed and request_find() no longer returns it.
 */
typedef void (*request_fn)(void *data, struct request *request, const char *line);

/*
 * Listens at `path` until the process exits, replacing any existing socket. Returns 0 or a negative
 * errno value.
 */
[[nodiscard]] int request_server_open(struct loop *loop, const char *path, request_fn fn,
                                      void *data, struct request_server **server);

/*
 * Sends `text` and a newline, closes the connection, and frees the request. The text may have
 * several lines if the client reads until end of file.
 */
void request_reply(struct request *request, const char *text);
/* Tags a request with a non-zero number for request_find(). */
void request_set_tag(struct request *request, unsigned tag);
/* Returns the oldest pending request with this tag, or NULL. */
struct request *request_find(const struct request_server *server, unsigned tag);

/* ---- reconnector.c ---- */

/*
 * A reconnector maintains a connection to a cluster daemon. It connects on a thread, because
 * connecting blocks while the daemon hangs. It then watches the connection on the loop, and
 * reconnects whenever it is lost. The CPG group, the quorum service and the attribute manager each
 * use one.
 */
struct reconnector;

/* The owner holds the connection itself. The thread and the loop never use it at the same time. */
struct reconnector_ops {
    /* Connects, on the thread. Returns the descriptor to watch, or a negative errno value. */
    int (*open)(void *owner);
    /* Cleans up after `open`, on the thread, even if that failed. */
    void (*close)(void *owner);
    /*
     * Processes some pending input, on the loop. Returns 0, or a negative errno value if the
     * connection is lost.
     */
    int (*read)(void *owner);
    /* Reports on the loop that the connection is established. This may be NULL. */
    void (*up)(void *owner);
    /*
     * Reports on the loop that the connection was lost or the first attempt failed. It is called
     * once per outage, while attempts continue. `rc` is -ETIMEDOUT if the daemon does not respond.
     */
    void (*down)(void *owner, int rc);
};

/*
 * Starts connecting. `owner` must live until the process exits. No callback runs on the loop before
 * this function returns.
 */
struct reconnector *reconnector_new(struct loop *loop, const struct reconnector_ops *ops,
                                    void *owner);
/* Returns true if the loop may currently use the connection for non-blocking calls. */
bool reconnector_is_open(const struct reconnector *reconnector);

/*
 * Runs a blocking operation on an open connection: `call` on the thread, then `done` on the loop.
 * If `call` returns a negative errno value, the connection counts as lost and `down` follows
 * `done`. If the call takes too long, `down` is called meanwhile, and `up` once it succeeds.
 */
void reconnector_call(struct reconnector *reconnector, int (*call)(void *owner),
                      void (*done)(void *owner, int rc));

#endif
