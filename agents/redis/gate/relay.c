// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * A client has a stream for each direction. A stream stops reading while its buffer is full, so
 * back-pressure reaches the sender through TCP. Only `sendable` bytes ever leave a buffer, and for
 * replies that number grows nowhere but in release_hold().
 *
 * Requests are also limited by the barrier's window, so that the replicas stay close. Each client
 * may always use its share of it, so one with small requests does not queue behind a bulk load. The
 * window is narrowed while a client's buffer is full of held replies. Otherwise a publisher would
 * outrun its subscribers, and Redis would close them as if they were slow. The window counts
 * requests, because the gate cannot know what they will write. A short script that writes megabytes
 * thus delays everybody.
 */
#include "agents/redis/gate/relay.h"

#include "lib/base/clock.h"
#include "lib/base/fd.h"
#include "lib/base/memory.h"
#include <errno.h>
#include <event2/buffer.h>
#include <sys/param.h>
#include <sys/queue.h>
#include <sys/socket.h>

/* One direction of one client buffers more while all buffers together have less. */
constexpr size_t BUDGET = 32 << 20;
constexpr size_t BUFFER_LARGE = BARRIER_WINDOW_MAX; /* Up to half of the budget */
constexpr size_t BUFFER_SMALL = 256 << 10;          /* Up to all of it */
constexpr size_t BUFFER_MIN = 8 << 10;
constexpr int READ_MAX = 64 << 10;
constexpr int SHARE_MIN = 512;
constexpr int LARGE_REPLY = 1024;
/* A client that has lost its server is closed if it reads nothing for this long. */
constexpr int LINGER_S = 10;

struct stream {
    struct event *readable, *writable; /* These watch the source and the destination. */
    struct evbuffer *buffer;
    size_t sendable; /* The bytes at the start of the buffer that are not held. */
    bool has_ended;  /* Nothing more is read from the source. */
    bool was_reset;  /* It has ended with an error. */
};

/* A run of bytes that waits for one ticket. */
struct hold {
    TAILQ_ENTRY(hold) entry;
    struct client *client;
    size_t length; /* 0 if the hold is not in use. */
    uint64_t ticket;
    int64_t since_us;
};

TAILQ_HEAD(hold_list, hold);
TAILQ_HEAD(client_list, client);

struct client {
    TAILQ_ENTRY(client) entry;
    struct client_list *list;
    struct gate_relay *relay;
    int fd, server_fd; /* The latter is -1 unless the client is connected. */
    int64_t waiting_since_us;
    struct event *first_input; /* This exists only while the client is silent. */
    uint64_t admission;        /* The first query after its first input, or 0. */
    struct stream requests, replies;
    /* The older hold keeps its ticket, so that a steady flow of replies cannot postpone it. */
    struct hold holds[2];
    struct hold unconfirmed; /* Its requests that count toward the window. */
    bool is_throttled;       /* No more are read until that ticket is released. */
};

struct gate_relay {
    struct event_base *base;
    struct barrier *barrier;
    gate_connect_fn connect;
    gate_divert_fn divert;
    void *data;
    struct client_list silent; /* These may yet turn out to be other gates. */
    struct client_list waiting, connected, closing;
    size_t clients, clients_max;
    size_t relayed;                    /* The clients that have been connected to the server. */
    struct hold_list holds;            /* In the order of their tickets. */
    struct hold_list unconfirmed;      /* Likewise. */
    size_t senders, unconfirmed_bytes; /* The length of that list, and the sum of its bytes. */
    size_t buffered;                   /* The bytes in all buffers. */
    size_t narrowed_window;            /* A limit on the barrier's window, until this time: */
    int64_t narrowed_until_us;
    uint64_t activity, released_holds, held_us, unanswered;
};

/* ---- Streams ---- */

static size_t buffer_limit(const struct gate_relay *relay)
{
    if (relay->buffered < BUDGET / 2)
        return BUFFER_LARGE;
    return relay->buffered < BUDGET ? BUFFER_SMALL : BUFFER_MIN;
}

static size_t stream_room(const struct gate_relay *relay, const struct stream *stream)
{
    size_t limit = buffer_limit(relay);
    size_t length = evbuffer_get_length(stream->buffer);

    /* Reading ahead of a destination that is not keeping up would only use up the budget. */
    if (stream->has_ended || stream->sendable)
        return 0;
    return length < limit ? limit - length : 0;
}

/* Reads up to `limit` bytes, and returns their number. An error ends the stream. */
static size_t stream_receive(struct gate_relay *relay, struct stream *stream, size_t limit)
{
    UNINITIALIZED char bytes[READ_MAX];
    size_t room = MIN(stream_room(relay, stream), MIN(limit, sizeof(bytes)));
    ssize_t count;

    if (!room)
        return 0;
    count = recv(event_get_fd(stream->readable), bytes, room, 0);
    if (count <= 0) {
        stream->was_reset = count < 0 && errno != EAGAIN;
        stream->has_ended = count == 0 || stream->was_reset;
        return 0;
    }
    if (evbuffer_add(stream->buffer, bytes, (size_t)count))
        abort();
    relay->buffered += (size_t)count;
    return (size_t)count;
}

/* Writes once to the destination. Returns false if the connection has failed. */
static bool stream_send(struct gate_relay *relay, struct stream *stream)
{
    int count;

    if (!stream->sendable)
        return true;
    count = evbuffer_write_atmost(stream->buffer, event_get_fd(stream->writable),
                                  (ev_ssize_t)stream->sendable);
    if (count < 0)
        return errno == EAGAIN;
    stream->sendable -= (size_t)count;
    relay->buffered -= (size_t)count;
    return true;
}

static void stream_discard(struct gate_relay *relay, struct stream *stream)
{
    size_t length = evbuffer_get_length(stream->buffer);

    (void)evbuffer_drain(stream->buffer, length);
    relay->buffered -= length;
    stream->sendable = 0;
    stream->has_ended = true;
}

static void set_event(struct event *event, bool is_wanted, const struct timeval *timeout)
{
    if (!is_wanted)
        (void)event_del(event);
    else if (event_add(event, timeout))
        abort();
}

static void stream_set_events(const struct gate_relay *relay, struct stream *stream, bool may_read,
                              const struct timeval *write_timeout)
{
    set_event(stream->readable, may_read && stream_room(relay, stream) > 0, nullptr);
    set_event(stream->writable, stream->sendable > 0, write_timeout);
}

static void stream_close(struct gate_relay *relay, struct stream *stream)
{
    if (!stream->buffer)
        return;
    stream_discard(relay, stream);
    event_free(stream->readable);
    event_free(stream->writable);
    evbuffer_free(stream->buffer);
}

/* ---- Holds ---- */

static bool has_holds(const struct client *client)
{
    return client->holds[0].length || client->holds[1].length;
}

/* Holds the last `length` bytes of the client's replies. */
static void add_hold(struct client *client, size_t length)
{
    struct gate_relay *relay = client->relay;
    uint64_t ticket = barrier_hold(relay->barrier);
    size_t newer = client->holds[1].ticket > client->holds[0].ticket;
    bool must_extend = client->holds[newer].ticket == ticket || client->holds[!newer].length;
    struct hold *hold = &client->holds[must_extend ? newer : !newer];

    if (hold->length)
        TAILQ_REMOVE(&relay->holds, hold, entry);
    else
        hold->since_us = clock_us();
    hold->client = client;
    hold->ticket = ticket;
    hold->length += length;
    TAILQ_INSERT_TAIL(&relay->holds, hold, entry);
}

static void remove_hold(struct gate_relay *relay, struct hold *hold)
{
    if (hold->length)
        TAILQ_REMOVE(&relay->holds, hold, entry);
    hold->length = 0;
}

static void release_hold(struct gate_relay *relay, struct hold *hold, int64_t now_us)
{
    hold->client->replies.sendable += hold->length;
    relay->released_holds++;
    relay->held_us += (uint64_t)(now_us - hold->since_us);
    remove_hold(relay, hold);
}

/* Removes the holds without releasing them, so that their bytes are never sent. */
static void abandon_holds(struct client *client)
{
    if (has_holds(client))
        client->relay->unanswered++;
    remove_hold(client->relay, &client->holds[0]);
    remove_hold(client->relay, &client->holds[1]);
    client->replies.has_ended = true;
}

/* ---- Back-pressure ---- */

/* Returns the bytes of requests that may be read now. That is never 0 if none is unconfirmed. */
static size_t request_allowance(const struct client *client)
{
    const struct gate_relay *relay = client->relay;
    size_t window = MIN(relay->barrier->window, relay->narrowed_window);
    size_t share = MAX(window / (relay->senders + 1), SHARE_MIN);

    return MAX(window - MIN(window, relay->unconfirmed_bytes),
               share - MIN(share, client->unconfirmed.length));
}

/* Follows a read of replies, so none of them can be sent yet. */
static void narrow_window_if_full(const struct client *client)
{
    struct gate_relay *relay = client->relay;
    size_t limit = buffer_limit(relay);

    if (evbuffer_get_length(client->replies.buffer) < limit)
        return;
    relay->narrowed_window = MIN(relay->narrowed_window, MAX(limit / 4, READ_MAX));
    relay->narrowed_until_us = clock_us() + BARRIER_WINDOW_US;
}

static void uncount_requests(struct client *client)
{
    struct gate_relay *relay = client->relay;

    if (!client->unconfirmed.length)
        return;
    TAILQ_REMOVE(&relay->unconfirmed, &client->unconfirmed, entry);
    relay->senders--;
    relay->unconfirmed_bytes -= client->unconfirmed.length;
    client->unconfirmed.length = 0;
}

static void count_requests(struct client *client, size_t length)
{
    struct gate_relay *relay = client->relay;

    length += client->unconfirmed.length;
    uncount_requests(client);
    client->unconfirmed = (struct hold){
        .client = client, .length = length, .ticket = barrier_next_ticket(relay->barrier)};
    TAILQ_INSERT_TAIL(&relay->unconfirmed, &client->unconfirmed, entry);
    relay->senders++;
    relay->unconfirmed_bytes += length;
}

/* ---- Clients ---- */

static void client_move(struct client *client, struct client_list *list)
{
    if (client->first_input)
        event_free(steal_pointer(&client->first_input));
    if (client->list)
        TAILQ_REMOVE(client->list, client, entry);
    client->list = list;
    if (list)
        TAILQ_INSERT_TAIL(list, client, entry);
}

static void client_close(struct client *client)
{
    abandon_holds(client);
    uncount_requests(client);
    client->relay->relayed -= client->requests.buffer != nullptr;
    stream_close(client->relay, &client->requests);
    stream_close(client->relay, &client->replies);
    cleanup_closep(&client->server_fd);
    client_move(client, nullptr);
    close(client->fd);
    client->relay->clients--;
    free(client);
}

/* Sends what can be sent, and waits for what is needed next. This may free the client. */
static void client_pump(struct client *client)
{
    static const struct timeval linger = {.tv_sec = LINGER_S};
    struct gate_relay *relay = client->relay;
    struct stream *requests = &client->requests, *replies = &client->replies;

    /* A server that has closed the connection may have sent a reason first. */
    if (!stream_send(relay, requests))
        stream_discard(relay, requests);
    if (requests->was_reset && !requests->sendable) {
        client_close(client);
        return;
    }
    if (requests->has_ended && !requests->sendable && !replies->has_ended)
        (void)shutdown(client->server_fd, SHUT_WR);

    bool has_failed = !stream_send(relay, replies);
    bool is_complete = replies->has_ended && !replies->sendable && !has_holds(client);

    if (has_failed || is_complete) {
        client_close(client);
        return;
    }
    stream_set_events(relay, requests, !client->is_throttled, nullptr);
    stream_set_events(relay, replies, true, replies->has_ended ? &linger : nullptr);
}

static void on_request(evutil_socket_t fd, short what, void *data)
{
    struct client *client = data;
    size_t length = stream_receive(client->relay, &client->requests, request_allowance(client));

    client->requests.sendable += length;
    if (length)
        count_requests(client, length);
    client->is_throttled = !request_allowance(client);
    if (client->is_throttled) /* A part of a large request has no reply that would cause a query. */
        (void)barrier_hold(client->relay->barrier);
    client->relay->activity++;
    client_pump(client);
}

static void on_reply(evutil_socket_t fd, short what, void *data)
{
    struct client *client = data;
    size_t length = stream_receive(client->relay, &client->replies, READ_MAX);

    if (length) {
        add_hold(client, length);
        narrow_window_if_full(client);
    }
    if (length >= LARGE_REPLY)
        client->relay->activity++;
    client_pump(client);
}

static void on_writable(evutil_socket_t fd, short what, void *client)
{
    if (what & EV_WRITE)
        client_pump(client);
    else
        client_close(client);
}

static void stream_open(struct client *client, struct stream *stream, int from, int to,
                        event_callback_fn on_readable)
{
    struct event_base *base = client->relay->base;

    stream->readable = event_new(base, from, EV_READ | EV_PERSIST, on_readable, client);
    stream->writable = event_new(base, to, EV_WRITE | EV_PERSIST, on_writable, client);
    stream->buffer = evbuffer_new();
    if (!stream->readable || !stream->writable || !stream->buffer)
        abort();
}

static void client_connect(struct client *client)
{
    static const struct linger reset = {.l_onoff = 1};
    struct gate_relay *relay = client->relay;

    client->server_fd = relay->connect(relay->data, client->fd);
    if (client->server_fd < 0) {
        client_close(client);
        return;
    }
    /* An orderly close would occupy a local port for a minute, in the state TIME_WAIT. */
    (void)setsockopt(client->server_fd, SOL_SOCKET, SO_LINGER, &reset, sizeof(reset));
    stream_open(client, &client->requests, client->fd, client->server_fd, on_request);
    stream_open(client, &client->replies, client->server_fd, client->fd, on_reply);
    relay->relayed++;
    client_move(client, &relay->connected);
    client_pump(client);
}

static void client_disconnect(struct client *client)
{
    int server_fd = client->server_fd;

    abandon_holds(client);
    uncount_requests(client);
    stream_discard(client->relay, &client->requests);
    client->server_fd = -1;
    client_move(client, &client->relay->closing);
    client_pump(client);
    cleanup_closep(&server_fd); /* It must outlive its events. */
}

/* ---- The relay ---- */

static void for_each_client(struct client_list *list, void (*visit)(struct client *client))
{
    for (struct client *client = TAILQ_FIRST(list), *next; client; client = next) {
        next = TAILQ_NEXT(client, entry);
        visit(client);
    }
}

struct gate_relay *gate_relay_open(struct event_base *base, struct barrier *barrier,
                                   size_t clients_max, gate_connect_fn connect,
                                   gate_divert_fn divert, void *data)
{
    struct gate_relay *relay = xcalloc(1, sizeof(*relay));

    *relay = (struct gate_relay){.base = base,
                                 .barrier = barrier,
                                 .connect = connect,
                                 .divert = divert,
                                 .data = data,
                                 .clients_max = clients_max,
                                 .narrowed_window = SIZE_MAX};
    TAILQ_INIT(&relay->silent);
    TAILQ_INIT(&relay->waiting);
    TAILQ_INIT(&relay->connected);
    TAILQ_INIT(&relay->closing);
    TAILQ_INIT(&relay->holds);
    TAILQ_INIT(&relay->unconfirmed);
    return relay;
}

void gate_relay_close(struct gate_relay *relay)
{
    for_each_client(&relay->silent, client_close);
    for_each_client(&relay->waiting, client_close);
    for_each_client(&relay->connected, client_close);
    for_each_client(&relay->closing, client_close);
    free(relay);
}

static bool admits_at_once(const struct barrier *barrier)
{
    return barrier->has_session || barrier->passes_through;
}

static void on_first_input(evutil_socket_t fd, short what, void *data)
{
    struct client *client = data;
    struct gate_relay *relay = client->relay;

    if (relay->divert(relay->data, fd) || recv(fd, &(char){}, 1, MSG_PEEK) <= 0) {
        client_close(client);
        return;
    }
    client->admission = barrier_next_ticket(relay->barrier);
    client->waiting_since_us = clock_us();
    client_move(client, &relay->waiting);
    relay->activity++;
}

void gate_relay_add(struct gate_relay *relay, int client_fd)
{
    struct client *client;

    if (relay->clients >= relay->clients_max && !TAILQ_EMPTY(&relay->silent))
        client_close(TAILQ_FIRST(&relay->silent));
    if (relay->clients >= relay->clients_max) {
        close(client_fd);
        return;
    }
    client = xcalloc(1, sizeof(*client));
    *client = (struct client){
        .relay = relay, .fd = client_fd, .server_fd = -1, .waiting_since_us = clock_us()};
    relay->clients++;
    if (admits_at_once(relay->barrier)) {
        client_move(client, &relay->waiting);
        return;
    }
    client_move(client, &relay->silent);
    client->first_input = event_new(relay->base, client_fd, EV_READ, on_first_input, client);
    if (!client->first_input)
        abort();
    set_event(client->first_input, true, nullptr);
}

bool gate_relay_has_waiting_clients(const struct gate_relay *relay)
{
    return !TAILQ_EMPTY(&relay->waiting);
}

/*
 * Only a new query makes a client a reader. It may have come because of a promotion that the gate
 * has yet to notice, and would then be closed with its first write unanswered.
 */
static void admit_or_close(struct client *client)
{
    const struct gate_relay *relay = client->relay;
    const struct barrier *barrier = relay->barrier;
    bool has_room = relay->relayed < relay->clients_max - gate_relay_spare(relay->clients_max);
    bool is_reader = client->admission && client->admission <= barrier->as_replica;
    int64_t limit_us = barrier->has_read_session ? BARRIER_WORK_US : BARRIER_LIMIT_US;
    bool is_refused = barrier->is_stalled || clock_us() - client->waiting_since_us >= limit_us;
    bool can_read = is_reader && barrier->has_read_session && has_room;

    if (!is_refused && (admits_at_once(barrier) || can_read))
        client_connect(client);
    else if (is_refused || is_reader)
        client_close(client);
}

static void confirm_requests(struct client *client)
{
    barrier_on_requests_confirmed(client->relay->barrier, client->unconfirmed.length);
    uncount_requests(client);
    if (!client->is_throttled)
        return;
    client->is_throttled = false;
    client_pump(client);
}

void gate_relay_update(struct gate_relay *relay)
{
    int64_t now_us = clock_us();
    struct hold *hold;

    if (now_us >= relay->narrowed_until_us)
        relay->narrowed_window = SIZE_MAX;
    while ((hold = TAILQ_FIRST(&relay->unconfirmed)) && hold->ticket <= relay->barrier->released)
        confirm_requests(hold->client);
    while ((hold = TAILQ_FIRST(&relay->holds)) && hold->ticket <= relay->barrier->released) {
        release_hold(relay, hold, now_us);
        client_pump(hold->client);
    }
    if (relay->barrier->is_stalled)
        gate_relay_disconnect_all(relay);
    for_each_client(&relay->waiting, admit_or_close);
    if (!relay->barrier->has_read_session)
        for_each_client(&relay->silent, admit_or_close);
}

void gate_relay_disconnect_all(struct gate_relay *relay)
{
    for_each_client(&relay->connected, client_disconnect);
}

uint64_t gate_relay_activity(const struct gate_relay *relay)
{
    return relay->activity;
}

void gate_relay_describe(const struct gate_relay *relay, struct gate_status *status)
{
    int64_t now_us = clock_us(), oldest_us = now_us;

    for (const struct hold *hold = TAILQ_FIRST(&relay->holds); hold; hold = TAILQ_NEXT(hold, entry))
        oldest_us = MIN(oldest_us, hold->since_us);
    status->clients = (uint32_t)relay->clients;
    status->oldest_held_us = (uint64_t)(now_us - oldest_us);
    status->holds = relay->released_holds;
    status->held_us = relay->held_us;
    status->unanswered = relay->unanswered;
}
