// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The watches of one node, one for each Redis resource, share their ticks in a separate CPG group.
 * The daemon with the lowest process ID sends them, and the others take over if it stops or
 * slows down.
 */
#include "agents/redis/watch/cluster/ticks.h"

#include "agents/redis/watch/cluster/membership.h"
#include "lib/base/clock.h"
#include <time.h>
#include <unistd.h>

#define SENDER_TIMEOUT_MS (PROTOCOL_TICK_MS + 50)

struct ticks {
    struct watch *watch;
    struct cpg_group *group;
    uint64_t ring;           /* This group's current ring, or 0 if it is unknown. */
    int64_t ring_started_ms; /* When that ring was reported. */
    int64_t shared_tick_ms;  /* The last tick from a watch with a lower process ID, or 0. */
    bool are_shared_often;   /* That tick followed the previous one at the usual interval. */
};

static void on_group_lost(void *data, int rc)
{
    struct ticks *ticks = data;

    ticks->ring = 0;
}

static void on_ring_changed(void *data, uint64_t ring, const uint32_t *nodes, size_t count)
{
    struct ticks *ticks = data;

    ticks->ring = ring;
    ticks->ring_started_ms = clock_ms();
}

/* Tracks the highest latency for `redis-ha check`, ignoring ticks that span a ring change. */
static void record_latency(struct ticks *ticks, int64_t sent_ms)
{
    struct report *diagnostics = &ticks->watch->diagnostics;
    int64_t latency_ms = clock_ms() - sent_ms;

    if (!diagnostics->ticks_since_s)
        diagnostics->ticks_since_s = (uint64_t)time(nullptr);
    if (sent_ms > ticks->ring_started_ms && latency_ms > diagnostics->late_ms)
        diagnostics->late_ms = latency_ms;
}

static void on_tick(void *data, struct cpg_group_member from, const void *bytes, size_t length)
{
    struct protocol_event event = {.kind = PROTOCOL_EVENT_MESSAGE, .node = from.node};
    struct ticks *ticks = data;
    struct watch *watch = ticks->watch;

    if (from.node != watch->protocol->config.self)
        return;
    if (redis_message_decode(bytes, length, &event.message) < 0)
        return;
    if (event.message.kind != REDIS_MESSAGE_TICK)
        return;
    if (from.pid < (uint32_t)getpid()) {
        ticks->are_shared_often = clock_ms() < ticks->shared_tick_ms + SENDER_TIMEOUT_MS;
        ticks->shared_tick_ms = clock_ms();
    }
    record_latency(ticks, (int64_t)event.message.tick_ms);
    /* The two groups may learn of a new ring at different times. A tick needs them to agree. */
    if (ticks->ring == protocol_corosync_ring(watch->protocol))
        watch_event(watch, &event);
}

void ticks_send_own(struct ticks *ticks)
{
    const struct redis_message message = {.kind = REDIS_MESSAGE_TICK,
                                          .tick_ms = (uint64_t)clock_ms()};

    (void)send_protocol_message(ticks->group, &message, nullptr); /* The next tick is the retry. */
}

void ticks_send(struct ticks *ticks)
{
    if (!ticks->are_shared_often || clock_ms() >= ticks->shared_tick_ms + SENDER_TIMEOUT_MS)
        ticks_send_own(ticks);
}

struct ticks *ticks_open(struct watch *watch)
{
    static const struct cpg_group_events events = {
        .down = on_group_lost, .ring = on_ring_changed, .message = on_tick};
    struct ticks *ticks = xcalloc(1, sizeof(*ticks));
    cleanup_free char *group_name = xasprintf("redis-ha-3/ticks/%u", watch->protocol->config.self);

    ticks->watch = watch;
    ticks->group = cpg_group_open(watch->loop, group_name, &events, ticks);
    return ticks;
}
