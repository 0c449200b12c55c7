// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * A client on the loop. The owner may free the connection in each call that he gets. So it is
 * marked then, and freed by the function that the loop called.
 */
#include "lib/redis/async.h"

#include "lib/base/util.h"
#include "lib/redis/tls.h"
#include "lib/redis/wire.h"
#include <errno.h>

/* A command that has no answer yet. */
struct ask {
    struct ask *next;
    redis_reply_fn fn; /* NULL: was called, or was never given */
    void *data;
    int64_t until_ms;
};

struct redis_async {
    struct redis_wire wire;
    struct privileges user; /* the server's, if the endpoint names it */
    bool has_password;
    struct redis_async_events events;
    void *data;
    struct loop_watch *watch;
    short watched;            /* the events that `watch` waits for */
    struct loop_timer *timer; /* to the earliest deadline of a command */
    struct ask *first, **last;
    size_t pending;
    int refused; /* what is known before the loop could tell it; 0 */
    bool is_up, is_down;
    bool is_called; /* by the loop: it is freed at the end of that call */
    bool is_freed;
};

/* ---- answers ---- */

static struct ask *take_first(struct redis_async *connection)
{
    struct ask *ask = connection->first;

    connection->first = ask->next;
    if (!connection->first)
        connection->last = &connection->first;
    connection->pending--;
    return ask;
}

static void tell_answer(struct ask *ask, int rc, const struct strlist *reply)
{
    static const struct strlist none;
    redis_reply_fn fn = ask->fn;

    ask->fn = NULL;
    if (fn)
        fn(ask->data, &(struct redis_reply){.rc = rc,
                                            .text = reply ? reply->item[0] : NULL,
                                            .words = reply ? reply : &none});
}

/* ---- the end ---- */

static void destroy(struct redis_async *connection)
{
    while (connection->first)
        free(take_first(connection));
    loop_watch_free(connection->watch);
    loop_timer_free(connection->timer);
    redis_wire_close(&connection->wire);
    free(connection);
}

/* Tells it once, after the answers of all commands. */
static void end(struct redis_async *connection, int rc, const char *text)
{
    if (connection->is_down || connection->is_freed)
        return;
    connection->is_down = true;
    loop_watch_free(steal_pointer(&connection->watch));
    loop_timer_stop(connection->timer);
    while (connection->first && !connection->is_freed) {
        struct ask *ask = take_first(connection);

        tell_answer(ask, -ECONNRESET, NULL);
        free(ask);
    }
    if (!connection->is_freed)
        connection->events.down(connection->data, rc, text);
}

/* ---- what the loop calls ---- */

/* An answer leaves the timer as it is: mostly another command sets it anew before it ends. */
static void set_timer(struct redis_async *connection)
{
    int64_t until_ms = INT64_MAX;

    for (const struct ask *ask = connection->first; ask; ask = ask->next)
        if (ask->fn && ask->until_ms < until_ms)
            until_ms = ask->until_ms;
    if (until_ms == INT64_MAX)
        loop_timer_stop(connection->timer);
    else
        loop_timer_start(connection->timer, until_ms - clock_ms());
}

static void set_events(struct redis_async *connection)
{
    short events = redis_wire_events(&connection->wire);

    if (connection->watch && connection->watched != events)
        loop_watch_events(connection->watch, events);
    connection->watched = events;
}

static bool is_open(const struct redis_async *connection)
{
    return !connection->is_down && !connection->is_freed;
}

static void leave(struct redis_async *connection)
{
    connection->is_called = false;
    if (connection->is_freed)
        destroy(connection);
    else if (connection->is_down)
        redis_wire_close(&connection->wire);
    else
        set_events(connection);
}

static void socket_ready(void *data)
{
    struct redis_async *connection = data;
    int rc = redis_wire_pump(&connection->wire);

    connection->is_called = true;
    while (!rc && is_open(connection)) {
        cleanup_strlist struct strlist reply = {0};
        struct ask *ask;

        rc = redis_wire_reply(&connection->wire, &reply);
        if (!reply.count)
            break;
        ask = connection->first ? take_first(connection) : NULL;
        if (ask)
            tell_answer(ask, rc, &reply);
        rc = ask ? 0 : -EPROTO; /* it answers what was not asked */
        free(ask);
    }
    if (rc)
        end(connection, rc, redis_wire_problem(&connection->wire, rc));
    leave(connection);
}

static struct ask *find_overdue(const struct redis_async *connection)
{
    struct ask *ask = connection->first;

    while (ask && !(ask->fn && clock_ms() >= ask->until_ms))
        ask = ask->next;
    return ask;
}

/* A command keeps its place after its deadline: the order of answers tells whose they are. */
static void deadline_passes(void *data)
{
    struct redis_async *connection = data;
    struct ask *ask;

    connection->is_called = true;
    while (is_open(connection) && (ask = find_overdue(connection)))
        tell_answer(ask, connection->refused ? connection->refused : -ETIMEDOUT, NULL);
    if (is_open(connection))
        set_timer(connection);
    leave(connection);
}

/* ---- commands ---- */

static void add_ask(struct redis_async *connection, int64_t deadline_ms, redis_reply_fn fn,
                    void *data)
{
    struct ask *ask = xcalloc(1, sizeof(*ask));

    *ask = (struct ask){.fn = fn, .data = data, .until_ms = clock_ms() + deadline_ms};
    *connection->last = ask;
    connection->last = &ask->next;
    connection->pending++;
    set_timer(connection);
    set_events(connection);
}

int redis_async_command(struct redis_async *connection, int64_t deadline_ms, redis_reply_fn fn,
                        void *data, const char *const *words)
{
    if (!connection->is_up || !is_open(connection))
        return -ENOTCONN;
    if (connection->pending >= REDIS_ASYNC_PENDING_MAX)
        return -EBUSY;
    redis_wire_queue(&connection->wire, words);
    add_ask(connection, deadline_ms, fn, data);
    return 0;
}

/* ---- opening ---- */

static void greeting_answered(void *data, const struct redis_reply *greeting)
{
    struct redis_async *connection = data;
    const char *text = greeting->text;
    int rc = greeting->rc;

    if (rc == -EREMOTEIO)
        rc = redis_wire_check_greeting(connection->has_password, text);
    if (rc) {
        if (!text)
            text = connection->refused ? redis_wire_problem(&connection->wire, rc) : "";
        end(connection, rc, text);
        return;
    }
    connection->is_up = true;
    if (connection->events.up)
        connection->events.up(connection->data);
    else
        end(connection, 0, "");
}

int redis_async_open(struct loop *loop, const struct redis_endpoint *endpoint, int64_t deadline_ms,
                     const struct redis_async_events *events, void *data,
                     struct redis_async **connection)
{
    struct redis_async *made = xcalloc(1, sizeof(*made));
    struct redis_endpoint server = *endpoint;
    int rc;

    *made = (struct redis_async){.events = *events, .data = data, .last = &made->first};
    made->has_password = endpoint->password;
    if (endpoint->user) {
        made->user = *endpoint->user;
        server.user = &made->user;
    }
    *connection = NULL;
    rc = made->refused = redis_wire_open(&made->wire, &server, false);
    made->timer = loop_timer_new(loop, deadline_passes, made);
    if (!rc)
        rc = loop_watch_new(loop, made->wire.fd, 0, socket_ready, made, &made->watch);
    else if (rc != -EINVAL && rc != -ENAMETOOLONG)
        rc = 0; /* told by `down` */
    if (rc) {
        destroy(made);
        return rc;
    }
    add_ask(made, made->refused ? 0 : deadline_ms, greeting_answered, made);
    *connection = made;
    return 0;
}

void redis_async_free(struct redis_async *connection)
{
    if (!connection)
        return;
    connection->is_freed = true;
    if (!connection->is_called)
        destroy(connection);
}

uint64_t redis_async_certificate_expiry(const struct redis_async *connection)
{
    return redis_tls_certificate_expiry(connection->wire.tls);
}
