// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The event queue, ordered by time and then by insertion. Events are kept in 2 ms buckets, which
 * rarely have more than one entry, and a bitmap finds the first. This is several times faster than
 * a heap. Wakeups are kept separately, because every event replaces its daemon's wakeup.
 */
#include "sim.h"

#include <stdlib.h>
#include <string.h>

#define BUCKET_BITS   11 /* A bucket spans 2^11 microseconds */
#define SEQUENCE_BITS 24
#define NONE          UINT32_MAX

/* Discards all pending events. */
void queue_clear(struct sim_queue *queue)
{
    memset(queue->used, 0, sizeof(queue->used));
    queue->sequence = 0;
    queue->first_word = 0;
    queue->free = NONE;
    queue->fresh = 0;
    for (int i = 0; i < SIM_NODES; i++)
        queue->wake[i] = NEVER;
}

static uint64_t make_key(struct sim_queue *queue, uint64_t at)
{
    if (queue->sequence >> SEQUENCE_BITS || at >> (64 - SEQUENCE_BITS))
        abort();
    return at << SEQUENCE_BITS | queue->sequence++;
}

/* Allocates an event slot. Aborts if the queue is full. */
static uint32_t take_slot(struct sim_queue *queue)
{
    uint32_t slot = queue->free;

    if (slot != NONE) {
        queue->free = queue->slot[slot].next;
        return slot;
    }
    if (queue->fresh == SIM_EVENTS)
        abort();
    return queue->fresh++;
}

/* Queues an event and returns it. The caller may set only the arguments `a` to `d`. */
struct sim_event *sim_at(struct sim *sim, uint64_t at, enum sim_event_kind kind, int node)
{
    struct sim_queue *queue = &sim->queue;
    uint32_t number = take_slot(queue);
    struct sim_slot *slot = &queue->slot[number];
    size_t bucket = at >> BUCKET_BITS;

    if (bucket >= SIM_BUCKETS)
        bucket = SIM_BUCKETS - 1;
    size_t word = bucket / 64;
    uint64_t bit = 1ULL << bucket % 64;
    slot->key = make_key(queue, at);
    slot->event = (struct sim_event){.at = at, .kind = kind, .node = node};
    slot->next = queue->used[word] & bit ? queue->head[bucket] : NONE;
    queue->head[bucket] = number;
    queue->used[word] |= bit;
    if (word < queue->first_word)
        queue->first_word = word;
    return &slot->event;
}

/* Queues a copy of an event for a later time. */
void sim_again(struct sim *sim, const struct sim_event *event, uint64_t at)
{
    struct sim_event *again = sim_at(sim, at, event->kind, event->node);

    again->a = event->a;
    again->b = event->b;
    again->c = event->c;
    again->d = event->d;
}

/* Sets the daemon's wakeup, replacing any previous one. */
void sim_wake(struct sim *sim, uint64_t at, int node)
{
    sim->queue.wake[node] = make_key(&sim->queue, at);
}

/* Returns the first non-empty bucket, or SIM_BUCKETS. */
static size_t first_bucket(struct sim_queue *queue)
{
    size_t word = queue->first_word;

    while (word < SIM_BUCKETS / 64 && !queue->used[word])
        word++;
    queue->first_word = word;
    return word < SIM_BUCKETS / 64 ? word * 64 + (size_t)__builtin_ctzll(queue->used[word])
                                   : SIM_BUCKETS;
}

/* Returns the link that points to the earliest event of a bucket. */
static uint32_t *first_of(struct sim_queue *queue, size_t bucket)
{
    uint32_t *best = &queue->head[bucket];
    uint64_t key = queue->slot[*best].key;

    for (uint32_t *at = &queue->slot[*best].next; *at != NONE; at = &queue->slot[*at].next)
        if (queue->slot[*at].key < key) {
            best = at;
            key = queue->slot[*at].key;
        }
    return best;
}

/* Returns the node whose daemon is the next to wake up. */
static int first_wake(const struct sim *sim)
{
    int first = 0;

    for (int i = 1; i < sim->nodes; i++)
        if (sim->queue.wake[i] < sim->queue.wake[first])
            first = i;
    return first;
}

static void take_wake(struct sim_queue *queue, int node, struct sim_event *event)
{
    event->at = queue->wake[node] >> SEQUENCE_BITS;
    event->kind = EV_WATCH_WAKE;
    event->node = node;
    queue->wake[node] = NEVER;
}

/* Removes the earliest event from the queue. Returns false if there is none. */
bool sim_next(struct sim *sim, struct sim_event *event)
{
    struct sim_queue *queue = &sim->queue;
    size_t bucket = first_bucket(queue);
    int node = first_wake(sim);
    uint64_t wake = queue->wake[node];

    if (bucket == SIM_BUCKETS) {
        if (wake == NEVER)
            return false;
        take_wake(queue, node, event);
        return true;
    }
    uint32_t *link = first_of(queue, bucket), number = *link;
    struct sim_slot *slot = &queue->slot[number];
    if (wake < slot->key) {
        take_wake(queue, node, event);
        return true;
    }
    *event = slot->event;
    *link = slot->next;
    if (queue->head[bucket] == NONE)
        queue->used[bucket / 64] &= ~(1ULL << bucket % 64);
    slot->next = queue->free;
    queue->free = number;
    return true;
}
