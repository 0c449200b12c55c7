// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Each reply of the primary closes a batch of tickets, which then waits for the replicas. They are
 * asked again even if the offset is unchanged, as in Raft's ReadIndex: that they are still linked
 * shows that no successor had been promoted when the reply was read.
 */
#include "agents/redis/gate/core/barrier.h"

#include <string.h>
#include <sys/param.h>

/* ---- Sessions ---- */

static bool has_epoch(const struct barrier *barrier)
{
    return barrier->orders.epoch > barrier->orders.ended;
}

bool barrier_is_of_epoch(const struct barrier_orders *orders,
                         const struct barrier_position *position)
{
    if (!position || orders->epoch <= orders->ended || (orders->is_durable && !position->has_aof))
        return false;
    return position->offset >= 0 && strcmp(position->replid, orders->replid) == 0;
}

static void begin_session(struct barrier *barrier, const struct barrier_position *position)
{
    barrier->written = *position;
    barrier->has_session = true;
    barrier->watermark = barrier->confirmed = BARRIER_NO_OFFSET;
    barrier->window = BARRIER_WINDOW_MIN;
    for (size_t i = 0; i < BARRIER_REPLICAS_MAX; i++)
        barrier->replica[i] = (struct barrier_replica){.offset = BARRIER_NO_OFFSET};
    if (barrier->released_epoch == barrier->orders.epoch)
        return;
    /* An earlier gate may have released anything that the server has by now. */
    barrier->released_epoch = barrier->orders.epoch;
    barrier->released_offset = position->offset;
}

static bool end_session(struct barrier *barrier)
{
    bool had_session = barrier->has_session;

    barrier->has_session = false;
    barrier->is_stalled = false;
    barrier->count = 0;
    return had_session;
}

static bool end_read_session(struct barrier *barrier)
{
    bool had_session = barrier->has_read_session;

    barrier->has_read_session = false;
    return had_session;
}

bool barrier_configure(struct barrier *barrier, const struct barrier_orders *orders)
{
    uint64_t ended = MAX(barrier->orders.ended, orders->ended);
    bool is_new_epoch = orders->epoch > barrier->orders.epoch;

    if (orders->epoch >= barrier->orders.epoch)
        barrier->orders = *orders;
    else
        barrier->orders.required = 0;
    barrier->orders.ended = ended;
    barrier->orders.closes_readers = orders->closes_readers;
    if (is_new_epoch) /* An outstanding query may show an offset from before the epoch. */
        barrier->asked = 0;
    if (orders->closes_readers && end_read_session(barrier))
        return true;
    return (is_new_epoch || !has_epoch(barrier)) && end_session(barrier);
}

void barrier_pass_through(struct barrier *barrier)
{
    barrier->passes_through = true;
    barrier->released = barrier->stamped = UINT64_MAX;
    barrier->window = BARRIER_WINDOW_MAX;
}

/* ---- Queries ---- */

/* An outstanding query may have been executed before the command that caused a reply. */
uint64_t barrier_next_ticket(const struct barrier *barrier)
{
    return barrier->queries + 1;
}

uint64_t barrier_hold(struct barrier *barrier)
{
    barrier->issued = barrier_next_ticket(barrier);
    return barrier->issued;
}

bool barrier_needs_primary(const struct barrier *barrier)
{
    if (!barrier->has_session && has_epoch(barrier) && !barrier->asked)
        return true;
    return (barrier->has_session || barrier->has_read_session) &&
           barrier->issued > barrier->stamped;
}

static size_t newest_index(const struct barrier *barrier)
{
    return (barrier->first + barrier->count - 1) % BARRIER_BATCHES_MAX;
}

static bool confirms(const struct barrier_replica *replica, const struct barrier_batch *batch)
{
    return replica->answered >= batch->ticket && replica->offset >= batch->offset;
}

bool barrier_needs_replica(const struct barrier *barrier, size_t replica)
{
    /* While nothing is written, the primary's reply need not be waited for. */
    if (!barrier->count) {
        bool is_asking = barrier->issued > barrier->stamped && barrier->asked > barrier->stamped;

        return barrier->is_quiet && is_asking && barrier->replica[replica].asked < barrier->asked;
    }
    return !confirms(&barrier->replica[replica], &barrier->batch[newest_index(barrier)]);
}

void barrier_ask_primary(struct barrier *barrier)
{
    barrier->asked = ++barrier->queries;
}

void barrier_ask_replica(struct barrier *barrier, size_t replica)
{
    barrier->replica[replica].asked = ++barrier->queries;
}

/* ---- Replies ---- */

static size_t count_confirmations(const struct barrier *barrier, const struct barrier_batch *batch)
{
    size_t count = 0;

    for (size_t i = 0; i < BARRIER_REPLICAS_MAX; i++)
        count += confirms(&barrier->replica[i], batch);
    return count;
}

size_t barrier_linked_replicas(const struct barrier *barrier)
{
    return barrier->has_session ? count_confirmations(barrier, &(struct barrier_batch){}) : 0;
}

static void release(struct barrier *barrier)
{
    while (barrier->count && barrier->orders.required) {
        const struct barrier_batch *oldest = &barrier->batch[barrier->first];

        if (count_confirmations(barrier, oldest) < barrier->orders.required)
            return;
        if (barrier->orders.is_durable && barrier->watermark < oldest->offset)
            return;
        barrier->released = oldest->ticket;
        barrier->released_offset = MAX(barrier->released_offset, oldest->offset);
        barrier->first = (barrier->first + 1) % BARRIER_BATCHES_MAX;
        barrier->count--;
    }
}

/* Closes a batch. If the buffer is full, the newest one grows, which can only delay it. */
static void stamp(struct barrier *barrier, int64_t offset, int64_t now_us)
{
    if (barrier->count < BARRIER_BATCHES_MAX) {
        barrier->count++;
        barrier->batch[newest_index(barrier)].since_us = now_us;
    }
    barrier->batch[newest_index(barrier)].ticket = barrier->asked;
    barrier->batch[newest_index(barrier)].offset = offset;
    barrier->stamped = barrier->asked;
}

/* Returns the highest offset that enough servers have, even in the middle of a batch. */
static int64_t majority_offset(const struct barrier *barrier)
{
    int64_t highest = BARRIER_NO_OFFSET;

    for (size_t i = 0; i < BARRIER_REPLICAS_MAX && barrier->orders.required; i++) {
        const struct barrier_batch part = {.offset = barrier->replica[i].offset};

        if (part.offset > highest &&
            count_confirmations(barrier, &part) >= barrier->orders.required)
            highest = part.offset;
    }
    return barrier->orders.is_durable ? MIN(highest, barrier->watermark) : highest;
}

/* Servers that advance are waited for, however far behind they are. */
static void track_progress(struct barrier *barrier, int64_t now_us)
{
    int64_t confirmed = majority_offset(barrier), idle_us = 0;

    if (confirmed > barrier->confirmed) {
        barrier->confirmed = confirmed;
        barrier->progress_us = now_us;
    }
    if (barrier->count)
        idle_us = now_us - MAX(barrier->progress_us, barrier->batch[barrier->first].since_us);
    if (barrier->orders.awaits_work && !barrier->is_stalled && idle_us < BARRIER_WORK_US)
        barrier->worked_us = now_us;
    barrier->is_stalled = MIN(idle_us, now_us - barrier->worked_us) >= BARRIER_LIMIT_US;
}

/* The window grows at once, and shrinks at the end of each measurement. */
static void adapt_window(struct barrier *barrier, int64_t now_us)
{
    int64_t elapsed_us = now_us - barrier->measured_us;
    int64_t bytes = (int64_t)MIN(barrier->passed, INT32_MAX);

    if (elapsed_us >= BARRIER_WINDOW_US) {
        bytes = bytes * BARRIER_WINDOW_US / elapsed_us;
        barrier->window = BARRIER_WINDOW_MIN;
        barrier->passed = 0;
        barrier->measured_us = now_us;
    }
    barrier->window = MAX(barrier->window, (size_t)MIN(bytes, BARRIER_WINDOW_MAX));
}

/*
 * Returns true if the server has written nothing between two replies. A PING to the replicas or a
 * published message moves only the offset, and no disk needs it. During a rewrite, the AOF may be
 * one that is not being appended to.
 */
static bool has_same_data(const struct barrier *barrier, const struct barrier_position *position)
{
    const struct barrier_position *written = &barrier->written;

    if (position->offset == written->offset)
        return true;
    if (!barrier->orders.is_durable || position->is_rewriting || written->is_rewriting)
        return false;
    return position->aof_size == written->aof_size && position->changes == written->changes &&
           position->aof_base_size == written->aof_base_size;
}

/*
 * Returns true if the server has been a replica since its last reply. A promotion changes the
 * replication ID. So does following a successor, but only that leaves a link with the next ID.
 */
static bool has_stayed_replica(const struct barrier *barrier,
                               const struct barrier_position *position)
{
    if (!position || !position->is_read_only)
        return false;
    if (strcmp(position->replid, barrier->read_replid) == 0)
        return true;
    return position->is_linked && strcmp(position->previous_replid, barrier->read_replid) == 0;
}

static void on_reply_as_replica(struct barrier *barrier, const struct barrier_position *position)
{
    memcpy(barrier->read_replid, position->replid, sizeof(barrier->read_replid));
    barrier->as_replica = MAX(barrier->as_replica, barrier->asked);
    barrier->has_read_session = position->is_read_only && !barrier->orders.closes_readers;
    if (!barrier->has_read_session)
        return;
    barrier->released = barrier->stamped = MAX(barrier->released, barrier->asked);
    barrier->window = BARRIER_WINDOW_MAX;
}

/* No reply both ends a session and begins one, because the clients must be closed in between. */
bool barrier_on_primary(struct barrier *barrier, const struct barrier_position *position,
                        int64_t now_us)
{
    if (barrier->passes_through)
        return false;
    if (barrier->has_read_session && !has_stayed_replica(barrier, position)) {
        barrier->asked = 0;
        return end_read_session(barrier);
    }
    if (position && !position->is_primary && !barrier->has_session) {
        on_reply_as_replica(barrier, position);
        return false;
    }
    if (!barrier_is_of_epoch(&barrier->orders, position) || !position->is_primary ||
        !barrier->asked)
        return end_session(barrier);
    if (!barrier->has_session)
        begin_session(barrier, position);
    barrier->is_quiet = has_same_data(barrier, position);
    if (!barrier->is_quiet)
        barrier->written = *position;
    stamp(barrier, barrier->written.offset, now_us);
    release(barrier);
    track_progress(barrier, now_us);
    adapt_window(barrier, now_us);
    return false;
}

void barrier_on_requests_confirmed(struct barrier *barrier, size_t bytes)
{
    barrier->passed += bytes;
}

void barrier_on_primary_delay(struct barrier *barrier, int64_t now_us)
{
    if (!barrier->is_stalled)
        barrier->progress_us = now_us;
}

void barrier_on_confirmation(struct barrier *barrier, size_t replica, int64_t offset)
{
    struct barrier_replica *state = &barrier->replica[replica];

    state->answered = state->asked;
    state->offset = offset;
    if (offset != BARRIER_NO_OFFSET)
        release(barrier);
}

void barrier_on_replica(struct barrier *barrier, size_t replica,
                        const struct barrier_position *position)
{
    bool counts = barrier_is_of_epoch(&barrier->orders, position) && position->is_linked &&
                  !barrier->orders.is_durable;

    barrier_on_confirmation(barrier, replica, counts ? position->offset : BARRIER_NO_OFFSET);
}

void barrier_on_watermark(struct barrier *barrier, int64_t offset)
{
    barrier->watermark = offset;
    release(barrier);
}
