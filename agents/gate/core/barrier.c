// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Each reply of the primary is step 1 for the newest tickets, and step 3 for older ones. The
 * batches in between wait for replicas.
 */
#include "gate/core/barrier.h"

#include <string.h>

size_t barrier_confirmations(size_t servers)
{
    return servers < 2 ? 1 : servers / 2;
}

static size_t count_replicas_at(const struct barrier *barrier, int64_t offset)
{
    size_t count = 0;

    for (size_t i = 0; i < BARRIER_REPLICAS_MAX; i++) {
        if (barrier->replica_offset[i] >= offset)
            count++;
    }
    return count;
}

/* Returns the highest offset that enough replicas have shown, or BARRIER_NO_OFFSET. */
static int64_t replicated_offset(const struct barrier *barrier)
{
    int64_t highest = BARRIER_NO_OFFSET;

    if (!barrier->has_session || !barrier->required)
        return highest;
    for (size_t i = 0; i < BARRIER_REPLICAS_MAX; i++) {
        int64_t offset = barrier->replica_offset[i];

        if (offset > highest && count_replicas_at(barrier, offset) >= barrier->required)
            highest = offset;
    }
    return highest;
}

size_t barrier_linked_replicas(const struct barrier *barrier)
{
    return barrier->has_session ? count_replicas_at(barrier, 0) : 0;
}

uint64_t barrier_hold(struct barrier *barrier)
{
    /* An outstanding query may have been executed before the command that caused this reply. */
    barrier->issued = barrier->queries + 1;
    return barrier->issued;
}

static bool is_oldest_batch_replicated(const struct barrier *barrier)
{
    return barrier->batch[barrier->first].offset <= replicated_offset(barrier);
}

bool barrier_needs_primary(const struct barrier *barrier)
{
    if (!barrier->has_session)
        return false;
    if (barrier->issued > barrier->stamped)
        return true;
    return barrier->count > 0 && is_oldest_batch_replicated(barrier);
}

bool barrier_needs_replica(const struct barrier *barrier, size_t replica)
{
    if (!barrier->count || barrier->replica_offset[replica] >= barrier->offset)
        return false;
    return replicated_offset(barrier) < barrier->offset;
}

void barrier_begin_query(struct barrier *barrier)
{
    barrier->queries++;
    barrier->replicated_at_query = replicated_offset(barrier);
}

static void begin_session(struct barrier *barrier, const struct barrier_position *position)
{
    barrier->has_session = true;
    memcpy(barrier->replid, position->replid, sizeof(barrier->replid));
    barrier->confirmed = BARRIER_NO_OFFSET;
    for (size_t i = 0; i < BARRIER_REPLICAS_MAX; i++)
        barrier->replica_offset[i] = BARRIER_NO_OFFSET;
}

static void end_session(struct barrier *barrier)
{
    barrier->has_session = false;
    barrier->is_stalled = false;
    barrier->count = 0;
}

static struct barrier_batch *newest_batch(struct barrier *barrier)
{
    return &barrier->batch[(barrier->first + barrier->count - 1) % BARRIER_BATCHES_MAX];
}

/* Performs step 1. If the buffer is full, the newest batch grows, which can only delay it. */
static void stamp(struct barrier *barrier, int64_t offset, int64_t now_us)
{
    bool has_same_offset = barrier->count > 0 && offset == barrier->offset;

    if (!has_same_offset && barrier->count < BARRIER_BATCHES_MAX) {
        barrier->count++;
        newest_batch(barrier)->since_us = now_us;
    }
    newest_batch(barrier)->ticket = barrier->queries;
    newest_batch(barrier)->offset = offset;
    barrier->stamped = barrier->queries;
    barrier->offset = offset;
}

/* Performs step 3. Replicas that have responded since the query was sent do not count yet. */
static void release(struct barrier *barrier)
{
    if (barrier->replicated_at_query > barrier->confirmed)
        barrier->confirmed = barrier->replicated_at_query;
    while (barrier->count > 0 && barrier->batch[barrier->first].offset <= barrier->confirmed) {
        barrier->released = barrier->batch[barrier->first].ticket;
        barrier->first = (barrier->first + 1) % BARRIER_BATCHES_MAX;
        barrier->count--;
    }
}

/* Returns true if the replicas are late. A primary that is busy with a script is waited for. */
static bool are_replicas_overdue(const struct barrier *barrier, int64_t now_us)
{
    if (!barrier->count || is_oldest_batch_replicated(barrier))
        return false;
    return now_us - barrier->batch[barrier->first].since_us >= BARRIER_LIMIT_US;
}

static bool has_session_replid(const struct barrier *barrier,
                               const struct barrier_position *position)
{
    return strcmp(position->replid, barrier->replid) == 0;
}

bool barrier_on_primary(struct barrier *barrier, const struct barrier_position *position,
                        int64_t now_us)
{
    bool is_primary = position && position->is_primary && position->offset >= 0;

    if (barrier->has_session && (!is_primary || !has_session_replid(barrier, position))) {
        end_session(barrier);
        return true;
    }
    if (!is_primary)
        return false;
    if (!barrier->has_session)
        begin_session(barrier, position);
    stamp(barrier, position->offset, now_us);
    release(barrier);
    barrier->is_stalled = are_replicas_overdue(barrier, now_us);
    return false;
}

void barrier_on_replica(struct barrier *barrier, size_t replica,
                        const struct barrier_position *position)
{
    bool is_replicating = position && position->is_linked && has_session_replid(barrier, position);

    barrier->replica_offset[replica] = is_replicating ? position->offset : BARRIER_NO_OFFSET;
}
