// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Anyone can connect, and a deposed primary may keep asking. A connection is a stranger until its
 * first authentic request, and strangers can displace only each other. They are closed after a few
 * seconds, so it takes a flood to displace a primary during its handshake.
 */
#include "agents/redis/gate/responder.h"

#include "lib/base/memory.h"
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/param.h>
#include <sys/queue.h>

constexpr int STRANGERS_MAX = 1024;
constexpr int HANDSHAKE_S = 3;

struct peer {
    struct gate_responder *responder;
    struct peers *list;
    TAILQ_ENTRY(peer) entry;
    struct event *readable;
    struct event *timeout; /* It is pending while the peer is a stranger. */
    struct channel channel;
    bool has_request;
    struct recorder_mark request;
};

TAILQ_HEAD(peer_queue, peer);

struct peers {
    struct peer_queue queue; /* The oldest comes first. */
    size_t count, limit;
};

struct gate_responder {
    struct event_base *base;
    const struct barrier_orders *orders;
    struct gate_writer *writer;
    uint8_t key[GATE_KEY_SIZE];
    struct peers strangers, gates;
    const struct peer *primary; /* The one that has last made a valid request, or NULL. */
};

static void peer_unlist(struct peer *peer)
{
    TAILQ_REMOVE(&peer->list->queue, peer, entry);
    peer->list->count--;
}

static void peer_close(struct peer *peer)
{
    if (peer == peer->responder->primary)
        peer->responder->primary = nullptr;
    peer_unlist(peer);
    event_free(peer->readable);
    event_free(peer->timeout);
    channel_close(&peer->channel);
    free(peer);
}

/* In a full list, the new peer replaces the oldest one that is not the primary. */
static void peer_enlist(struct peer *peer, struct peers *list)
{
    struct peer *oldest = TAILQ_FIRST(&list->queue);

    if (list->count == list->limit)
        peer_close(oldest == peer->responder->primary ? TAILQ_NEXT(oldest, entry) : oldest);
    TAILQ_INSERT_TAIL(&list->queue, peer, entry);
    list->count++;
    peer->list = list;
}

static void for_each_peer (struct peers *list, void (*visit)(struct peer *peer))
{
    for (struct peer *peer = TAILQ_FIRST(&list->queue), *next; peer; peer = next) {
        next = TAILQ_NEXT(peer, entry);
        visit(peer);
    }
}

static void on_timeout(evutil_socket_t fd, short what, void *peer)
{
    peer_close(peer);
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
    if (peer->list == &peer->responder->strangers) {
        (void)evtimer_del(peer->timeout);
        peer_unlist(peer);
        peer_enlist(peer, &peer->responder->gates);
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

    if (!peer->has_request)
        return;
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
    for_each_peer (&responder->gates, answer_if_due)
        ;
}

bool gate_responder_adopt(struct gate_responder *responder, int fd)
{
    int copy = channel_is_greeting(fd) ? fcntl(fd, F_DUPFD_CLOEXEC, 0) : -1;
    struct peer *peer;

    if (copy < 0)
        return false;
    peer = xcalloc(1, sizeof(*peer));
    peer->responder = responder;
    peer_enlist(peer, &responder->strangers);
    channel_open(&peer->channel, copy, responder->key);
    peer->readable = event_new(responder->base, copy, EV_READ | EV_PERSIST, on_readable, peer);
    peer->timeout = evtimer_new(responder->base, on_timeout, peer);
    if (!peer->readable || event_add(peer->readable, nullptr))
        abort();
    if (!peer->timeout || evtimer_add(peer->timeout, &(struct timeval){.tv_sec = HANDSHAKE_S}))
        abort();
    return true;
}

void gate_responder_configure(struct gate_responder *responder, const uint8_t key[GATE_KEY_SIZE])
{
    memcpy(responder->key, key, GATE_KEY_SIZE);
}

struct gate_responder *gate_responder_open(struct event_base *base,
                                           const struct barrier_orders *orders,
                                           struct gate_writer *writer, size_t descriptors)
{
    struct gate_responder *responder = xcalloc(1, sizeof(*responder));

    responder->base = base;
    responder->orders = orders;
    responder->writer = writer;
    TAILQ_INIT(&responder->strangers.queue);
    TAILQ_INIT(&responder->gates.queue);
    responder->strangers.limit = MIN(MAX(descriptors, 1), STRANGERS_MAX);
    responder->gates.limit = RESPONDER_PEERS_MAX;
    return responder;
}

void gate_responder_close(struct gate_responder *responder)
{
    for_each_peer (&responder->strangers, peer_close)
        ;
    for_each_peer (&responder->gates, peer_close)
        ;
    free(responder);
}
