// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The owner may free the connection in any callback. In that case it is only marked, and the event
 * handler frees it before returning to the loop.
 */
#include "lib/redis/async.h"

#include "lib/redis/tls.h"
#include "lib/redis/wire.h"
#include <errno.h>
#include <sys/socket.h>

/* A command that awaits its reply. */
struct pending_command {
    struct pending_command *next;
    redis_reply_fn fn; /* NULL if there is no callback or it was already called. */
    void *data;
    int64_t deadline_ms;
};

struct redis_async {
    struct redis_wire wire;
    struct privileges user; /* The server's user, if the endpoint specifies one. */
    bool has_password;
    struct redis_async_events events;
    void *data;
    struct loop_watch *watch;
    short watched_events;     /* The events that `watch` waits for. */
    struct loop_timer *timer; /* Fires at the earliest deadline of a command. */
    struct pending_command *first, **last;
    size_t pending;
    int connect_error; /* An immediate connection error that is yet to be reported, or 0. */
    bool is_up, is_down;
    bool in_handler; /* An event handler is running, so freeing is deferred. */
    bool is_freed;
};

/* ---- Replies ---- */

static struct pending_command *dequeue(struct redis_async *connection)
{
    struct pending_command *command = connection->first;

    connection->first = command->next;
    if (!connection->first)
        connection->last = &connection->first;
    connection->pending--;
    return command;
}

static void complete_command(struct pending_command *command, int rc, const struct strlist *reply)
{
    static const struct strlist none;
    redis_reply_fn fn = command->fn;

    command->fn = nullptr;
    if (fn)
        fn(command->data, &(struct redis_reply){.rc = rc,
                                                .text = reply ? reply->item[0] : nullptr,
                                                .elements = reply ? reply : &none});
}

/* ---- Closing ---- */

static void destroy(struct redis_async *connection)
{
    while (connection->first)
        free(dequeue(connection));
    loop_watch_free(connection->watch);
    loop_timer_free(connection->timer);
    redis_wire_close(&connection->wire);
    free(connection);
}

/* Fails all pending commands and then reports `down`, at most once. */
static void disconnect(struct redis_async *connection, int rc, const char *text)
{
    if (connection->is_down || connection->is_freed)
        return;
    connection->is_down = true;
    loop_watch_free(steal_pointer(&connection->watch));
    loop_timer_stop(connection->timer);
    while (connection->first && !connection->is_freed) {
        struct pending_command *command = dequeue(connection);

        complete_command(command, -ECONNRESET, nullptr);
        free(command);
    }
    if (!connection->is_freed)
        connection->events.down(connection->data, rc, text);
}

/* ---- Event handlers ---- */

/*
 * Arms the timer for the earliest deadline. This is not done after each reply, because the next
 * command usually rearms the timer before it fires.
 */
static void set_timer(struct redis_async *connection)
{
    int64_t deadline_ms = INT64_MAX;

    for (const struct pending_command *command = connection->first; command;
         command = command->next)
        if (command->fn && command->deadline_ms < deadline_ms)
            deadline_ms = command->deadline_ms;
    if (deadline_ms == INT64_MAX)
        loop_timer_stop(connection->timer);
    else
        loop_timer_start(connection->timer, deadline_ms - clock_ms());
}

static void set_events(struct redis_async *connection)
{
    short events = redis_wire_events(&connection->wire);
    bool has_changed = connection->watch && connection->watched_events != events;

    /* The next command tries again. Those that are pending run into their deadlines. */
    if (has_changed && loop_watch_events(connection->watch, events))
        return;
    connection->watched_events = events;
}

static bool is_open(const struct redis_async *connection)
{
    return !connection->is_down && !connection->is_freed;
}

static void finish_handler(struct redis_async *connection)
{
    connection->in_handler = false;
    if (connection->is_freed)
        destroy(connection);
    else if (connection->is_down)
        redis_wire_close(&connection->wire);
    else
        set_events(connection);
}

static void on_socket_ready(void *data)
{
    struct redis_async *connection = data;
    int rc = redis_wire_pump(&connection->wire);

    connection->in_handler = true;
    while (!rc && is_open(connection)) {
        cleanup_strlist struct strlist reply = {};
        struct pending_command *command;

        rc = redis_wire_reply(&connection->wire, &reply);
        if (!reply.count)
            break;
        command = connection->first ? dequeue(connection) : nullptr;
        if (command)
            complete_command(command, rc, &reply);
        rc = command ? 0 : -EPROTO; /* The server sent an unsolicited reply. */
        free(command);
    }
    if (rc)
        disconnect(connection, rc, redis_wire_problem(&connection->wire, rc));
    finish_handler(connection);
}

static struct pending_command *find_overdue(const struct redis_async *connection)
{
    struct pending_command *command = connection->first;

    for (; command; command = command->next)
        if (command->fn && clock_ms() >= command->deadline_ms)
            return command;
    return nullptr;
}

/*
 * Fails the overdue commands. A command stays in the queue after it times out, because replies are
 * matched by their order.
 */
static void on_timeout(void *data)
{
    struct redis_async *connection = data;
    struct pending_command *command;

    connection->in_handler = true;
    while (is_open(connection) && (command = find_overdue(connection)))
        complete_command(
            command, connection->connect_error ? connection->connect_error : -ETIMEDOUT, nullptr);
    if (is_open(connection))
        set_timer(connection);
    finish_handler(connection);
}

/* ---- Commands ---- */

static void enqueue(struct redis_async *connection, int64_t timeout_ms, redis_reply_fn fn,
                    void *data)
{
    struct pending_command *command = xcalloc(1, sizeof(*command));

    *command =
        (struct pending_command){.fn = fn, .data = data, .deadline_ms = clock_ms() + timeout_ms};
    *connection->last = command;
    connection->last = &command->next;
    connection->pending++;
    set_timer(connection);
    set_events(connection);
}

bool redis_async_has_room(const struct redis_async *connection, size_t count)
{
    return connection->pending + count <= REDIS_ASYNC_PENDING_MAX;
}

int redis_async_command(struct redis_async *connection, int64_t timeout_ms, redis_reply_fn fn,
                        void *data, const char *const *argv)
{
    if (!connection->is_up || !is_open(connection))
        return -ENOTCONN;
    if (!redis_async_has_room(connection, 1))
        return -EBUSY;
    redis_wire_queue(&connection->wire, argv);
    enqueue(connection, timeout_ms, fn, data);
    return 0;
}

/* ---- Opening ---- */

static void on_greeting(void *data, const struct redis_reply *greeting)
{
    struct redis_async *connection = data;
    const char *text = greeting->text;
    int rc = greeting->rc;

    if (rc == -EREMOTEIO)
        rc = redis_wire_check_greeting(connection->has_password, text);
    if (rc) {
        if (!text)
            text = connection->connect_error ? redis_wire_problem(&connection->wire, rc) : "";
        disconnect(connection, rc, text);
        return;
    }
    connection->is_up = true;
    if (connection->events.up)
        connection->events.up(connection->data);
    else
        disconnect(connection, 0, "");
}

int redis_async_open(struct loop *loop, const struct redis_endpoint *endpoint, int64_t timeout_ms,
                     const struct redis_async_events *events, void *data,
                     struct redis_async **connection)
{
    struct redis_async *created = xcalloc(1, sizeof(*created));
    struct redis_endpoint server = *endpoint;
    int rc;

    *created = (struct redis_async){.events = *events, .data = data, .last = &created->first};
    created->has_password = endpoint->password;
    if (endpoint->user) {
        created->user = *endpoint->user;
        server.user = &created->user;
    }
    *connection = nullptr;
    rc = created->connect_error = redis_wire_open(&created->wire, &server, false);
    created->timer = loop_timer_new(loop, on_timeout, created);
    if (!rc)
        rc = loop_watch_new(loop, created->wire.fd, 0, on_socket_ready, created, &created->watch);
    else if (rc != -EINVAL && rc != -ENAMETOOLONG)
        rc = 0; /* The error is reported through `down`. */
    if (rc) {
        destroy(created);
        return rc;
    }
    enqueue(created, created->connect_error ? 0 : timeout_ms, on_greeting, created);
    *connection = created;
    return 0;
}

void redis_async_free(struct redis_async *connection)
{
    if (!connection)
        return;
    connection->is_freed = true;
    if (!connection->in_handler)
        destroy(connection);
}

bool redis_async_is_established(const struct redis_async *connection)
{
    struct sockaddr_storage peer;
    socklen_t size = sizeof(peer);

    return getpeername(connection->wire.fd, (struct sockaddr *)&peer, &size) == 0;
}

uint64_t redis_async_certificate_expiry(const struct redis_async *connection)
{
    return redis_tls_certificate_expiry(connection->wire.tls);
}
