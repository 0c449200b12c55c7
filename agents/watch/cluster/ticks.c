// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * A tick is a message to this node itself. It proves that corosync's ring turned with this node in
 * it, and so gives a primary the right to take writes.
 *
 * All watches of a node, one for each Redis resource, share their ticks in a group of their own.
 * The watch with the lowest process id sends them. The others send when they have heard none.
 */
#include "watch/core/watch.h"

#include "lib/base/clock.h"
#include "lib/corosync/cpg_group.h"
#include <time.h>

#define OTHER_TICKS_MS (PROTOCOL_TICK_MS + 50) /* the other watch that ticks is gone after that */

static struct {
    struct cpg_group *group;
    uint64_t ring;         /* 0: not told yet */
    int64_t ring_ms;       /* since when */
    int64_t other_tick_ms; /* last tick of a watch with a lower process id; 0: none */
} ticks;

static void group_lost(void *data, int rc)
{
    ticks.ring = 0;
}

static void ring_changed(void *data, uint64_t ring, const uint32_t *nodes, size_t count)
{
    ticks.ring = ring;
    ticks.ring_ms = clock_ms();
}

/* Those of a ring that has ended do not count. */
static void note_late(struct report *known, int64_t sent_ms)
{
    int64_t late_ms = clock_ms() - sent_ms;

    if (!known->ticks_since_s)
        known->ticks_since_s = (uint64_t)time(NULL);
    if (sent_ms > ticks.ring_ms && late_ms > known->late_ms)
        known->late_ms = late_ms;
}

/* The two groups may hear of a new ring at different times. A tick counts only while both are in
 * the same ring. */
static void tick_came(void *data, struct cpg_group_member from, const void *bytes, size_t length)
{
    struct protocol_event event = {.kind = PROTOCOL_EVENT_MESSAGE, .node = from.node};
    struct watch *watch = data;

    if (from.node != watch->protocol.config.self ||
        redis_message_decode(bytes, length, &event.message) < 0 ||
        event.message.kind != REDIS_MESSAGE_TICK)
        return;
    if (from.pid < (uint32_t)getpid())
        ticks.other_tick_ms = clock_ms();
    note_late(&watch->known, (int64_t)event.message.tick_ms);
    if (ticks.ring == watch->protocol.ring.number)
        watch_event(watch, &event);
}

void watch_tick(void)
{
    int64_t now = clock_ms();
    const struct redis_message message = {.kind = REDIS_MESSAGE_TICK, .tick_ms = (uint64_t)now};

    if (!ticks.other_tick_ms || now >= ticks.other_tick_ms + OTHER_TICKS_MS)
        (void)watch_send(ticks.group, &message); /* if refused, the next tick follows soon */
}

void watch_ticks_open(struct watch *watch)
{
    static const struct cpg_group_events events = {
        .down = group_lost, .ring = ring_changed, .message = tick_came};
    cleanup_free char *group = xasprintf("redis-ha/ticks/%u", watch->protocol.config.self);

    ticks.group = cpg_group_open(watch->loop, group, &events, watch);
}
