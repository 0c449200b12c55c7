// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Drives a struct redis_wire, which handles TLS and the protocol, or a struct channel with
 * libevent.
 */
#include "agents/redis/gate/query.h"

#include "lib/base/socket.h"
#include "lib/base/str.h"
#include "lib/redis/info.h"
#include <errno.h>
#include <string.h>

static void fail(struct query *query, int rc, const char *problem)
{
    snprintf(query->problem, sizeof(query->problem), "%s", problem);
    if (query->readable) {
        event_free(steal_pointer(&query->readable));
        event_free(steal_pointer(&query->writable));
    }
    free(steal_pointer(&query->replication));
    if (query->is_to_gate)
        channel_close(&query->channel);
    else
        redis_wire_close(&query->wire);
    query->state = QUERY_CLOSED;
    query->done(query->data, rc, nullptr);
}

void query_close(struct query *query, int rc)
{
    if (query->state != QUERY_CLOSED)
        fail(query, rc, query->is_to_gate ? strerror(-rc) : redis_wire_problem(&query->wire, rc));
}

/* Waits for a new connection. `fd` may be a negative errno value. */
static void await_connection(struct query *query, int fd, event_callback_fn on_event)
{
    query->state = QUERY_CONNECTING;
    query->started_us = clock_us();
    if (fd < 0) {
        query_close(query, fd);
        return;
    }
    query->readable = event_new(query->base, fd, EV_READ | EV_PERSIST, on_event, query);
    query->writable = event_new(query->base, fd, EV_WRITE, on_event, query);
    if (!query->readable || !query->writable)
        abort();
    if (event_add(query->readable, nullptr) || event_add(query->writable, nullptr))
        query_close(query, -ENOMEM);
}

/* ---- A server ---- */

static void handle_info(struct query *query, const char *text)
{
    struct barrier_position position;
    struct redis_info info;

    if (redis_info_parse(text, &info) < 0 || !*info.replid) {
        query_close(query, -EPROTO);
        return;
    }
    position.is_primary = info.role == REDIS_ROLE_PRIMARY;
    position.is_linked = info.role == REDIS_ROLE_REPLICA && info.link_up;
    position.is_read_only = info.role == REDIS_ROLE_REPLICA && info.is_read_only;
    position.offset = redis_info_offset(&info);
    position.has_aof = info.aof_enabled;
    position.has_aof_error = info.aof_enabled && str_eq(info.aof_write_status, "err");
    position.is_rewriting = info.aof_rewriting || info.aof_rewrite_scheduled;
    position.backlog_start = info.has_backlog ? info.backlog_start : INT64_MAX;
    position.aof_size = (int64_t)((uint64_t)info.aof_size + (uint64_t)info.aof_buffered);
    position.aof_written = info.aof_size;
    position.aof_base_size = info.aof_base_size;
    position.changes = info.changes;
    memcpy(position.replid, info.replid, sizeof(position.replid));
    memcpy(position.previous_replid, info.replid2, sizeof(position.previous_replid));
    query->problem[0] = '\0';
    query->done(query->data, 0, &position);
}

static void handle_reply(struct query *query, bool is_error, const char *text)
{
    enum query_state state = query->state;
    cleanup_free char *replication = steal_pointer(&query->replication);

    if (state == QUERY_PENDING && query->wants_persistence && !replication) {
        query->replication = xstrdup(text ? text : "");
        return;
    }
    query->state = QUERY_IDLE;
    if (state == QUERY_IDLE) {
        query_close(query, -EPROTO);
    } else if (state == QUERY_CONNECTING) {
        int rc = redis_wire_check_greeting(query->has_password, is_error ? text : nullptr);

        if (rc)
            fail(query, rc, text);
    } else if (!is_error) {
        cleanup_free char *both =
            replication && text ? xasprintf("%s%s", replication, text) : nullptr;

        handle_info(query, both ? both : text);
    } else if (redis_error_of(text) == REDIS_ERROR_BUSY) {
        query->done(query->data, -EBUSY, nullptr);
    } else {
        fail(query, -EACCES, text);
    }
}

/* Handles the next reply. Returns true if it was the first of two. */
static bool receive(struct query *query)
{
    cleanup_strlist struct strlist reply = {};
    int rc = redis_wire_reply(&query->wire, &reply);

    if (reply.count)
        handle_reply(query, rc == -EREMOTEIO, reply.item[0]);
    else if (rc)
        query_close(query, rc);
    return reply.count && query->replication;
}

static void on_ready(evutil_socket_t fd, short what, void *data)
{
    struct query *query = data;
    int rc = redis_wire_pump(&query->wire);

    if (query->wire.wants_write)
        (void)event_add(query->writable, nullptr);
    if (rc)
        query_close(query, rc);
    else if (receive(query))
        (void)receive(query);
}

void query_connect(struct query *query, const struct redis_endpoint *endpoint)
{
    int rc = redis_wire_open(&query->wire, endpoint, false);

    query->is_to_gate = false;
    query->has_password = endpoint->password;
    await_connection(query, rc ? rc : query->wire.fd, on_ready);
}

/* Before Redis 7, INFO takes only one section. */
void query_send(struct query *query, bool wants_persistence)
{
    query->wants_persistence = wants_persistence;
    query->state = QUERY_PENDING;
    query->started_us = clock_us();
    redis_wire_queue(&query->wire, (const char *const[]){"INFO", "replication", nullptr});
    if (wants_persistence)
        redis_wire_queue(&query->wire, (const char *const[]){"INFO", "persistence", nullptr});
    on_ready(query->wire.fd, EV_WRITE, query);
}

/* ---- Another gate ---- */

/* Returns 0, or the -errno with which the connection must be closed. */
static int receive_from_gate(struct query *query)
{
    struct recorder_mark answer = {};
    /* Our greeting must be the first line. */
    int rc = query->channel.lines ? channel_receive(&query->channel, &answer) : -EAGAIN;

    if (query->state == QUERY_CONNECTING && query->channel.is_established)
        query->state = QUERY_IDLE;
    if (rc)
        return rc == -EAGAIN ? 0 : rc;
    if (query->state != QUERY_PENDING)
        return -EPROTO;
    query->state = QUERY_IDLE;
    query->problem[0] = '\0';
    query->done(query->data, 0, &(struct barrier_position){.offset = answer.offset});
    return 0;
}

static void on_gate_ready(evutil_socket_t fd, short what, void *data)
{
    struct query *query = data;
    int rc = what & EV_WRITE ? channel_greet(&query->channel) : receive_from_gate(query);

    if (rc)
        query_close(query, rc);
}

void query_connect_gate(struct query *query, const char *host, int port,
                        const uint8_t key[GATE_KEY_SIZE])
{
    query->is_to_gate = true;
    channel_open(&query->channel, fd_tcp_connect(host, port, false), key);
    await_connection(query, query->channel.fd, on_gate_ready);
}

void query_request(struct query *query, struct recorder_mark request)
{
    int rc = channel_send(&query->channel, request);

    query->state = QUERY_PENDING;
    query->started_us = clock_us();
    if (rc)
        query_close(query, rc);
}
