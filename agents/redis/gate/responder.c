// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Anyone can connect, and a deposed primary may keep asking. A new connection replaces the oldest,
 * but never the one that has last made a valid request.
 */
#include "agents/redis/gate/responder.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>

struct peer {
    struct gate_responder *responder;
    struct event *readable; /* NULL if there is no connection. */
    struct channel channel;
    bool has_request;
    struct recorder_mark request;
};

struct gate_responder {
    struct event_base *base;
    const struct barrier_orders *orders;
    struct gate_writer *writer;
    uint8_t key[GATE_KEY_SIZE];
    struct peer peer[RESPONDER_PEERS_MAX];
    size_t next;
    const struct peer *primary;
};

static void peer_close(struct peer *peer)
{
    if (!peer->readable)
        return;
    event_free(steal_pointer(&peer->readable));
    channel_close(&peer->channel);
    peer->has_request = false;
}

static bool is_of_epoch(const struct peer *peer)
{
    const struct barrier_orders *orders = peer->responder->orders;

    return orders->is_durable && peer->request.epoch == orders->epoch;
}

static void on_readable(evutil_socket_t fd, short what, void *data)
{
    struct peer *peer = data;
    int rc = channel_receive(&peer->channel, &peer->request);

    if (rc == -EAGAIN)
        return;
    if (rc || peer->has_request) {
        peer_close(peer);
        return;
    }
    peer->has_request = true;
    if (!is_of_epoch(peer))
        return;
    peer->responder->primary = peer;
    gate_writer_request(peer->responder->writer, peer->request.offset);
}

/* A replica that lags answers with what it has, and is asked again. */
static void answer_if_due(struct peer *peer)
{
    const struct gate_writer *writer = peer->responder->writer;
    struct recorder_mark answer = {peer->request.epoch, BARRIER_NO_OFFSET};

    if (is_of_epoch(peer)) {
        answer.offset = gate_writer_confirm(writer);
        if (answer.offset < peer->request.offset && gate_writer_is_busy(writer))
            return;
    }
    peer->has_request = false;
    if (channel_send(&peer->channel, answer))
        peer_close(peer);
}

void gate_responder_update(struct gate_responder *responder)
{
    for (size_t i = 0; i < RESPONDER_PEERS_MAX; i++)
        if (responder->peer[i].has_request)
            answer_if_due(&responder->peer[i]);
}

bool gate_responder_adopt(struct gate_responder *responder, int fd)
{
    int copy = channel_is_greeting(fd) ? fcntl(fd, F_DUPFD_CLOEXEC, 0) : -1;
    struct peer *peer;

    if (copy < 0)
        return false;
    do
        peer = &responder->peer[responder->next++ % RESPONDER_PEERS_MAX];
    while (peer == responder->primary);
    peer_close(peer);
    peer->responder = responder;
    channel_open(&peer->channel, copy, responder->key);
    peer->readable = event_new(responder->base, copy, EV_READ | EV_PERSIST, on_readable, peer);
    if (!peer->readable || event_add(peer->readable, NULL))
        abort();
    return true;
}

void gate_responder_configure(struct gate_responder *responder, const uint8_t key[GATE_KEY_SIZE])
{
    memcpy(responder->key, key, GATE_KEY_SIZE);
}

struct gate_responder *gate_responder_open(struct event_base *base,
                                           const struct barrier_orders *orders,
                                           struct gate_writer *writer)
{
    struct gate_responder *responder = xcalloc(1, sizeof(*responder));

    responder->base = base;
    responder->orders = orders;
    responder->writer = writer;
    return responder;
}

void gate_responder_close(struct gate_responder *responder)
{
    for (size_t i = 0; i < RESPONDER_PEERS_MAX; i++)
        peer_close(&responder->peer[i]);
    free(responder);
}
