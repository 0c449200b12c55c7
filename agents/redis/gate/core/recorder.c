// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * A watermark has the requested offset even if the server is further. The replicas of an idle
 * primary then have the same one as it has, so that it wins the election after an outage.
 */
#include "agents/redis/gate/core/recorder.h"

#include <sys/param.h>

/* Returns the offset of a mark that belongs to the epoch of the orders, or BARRIER_NO_OFFSET. */
static int64_t offset_of(const struct recorder *recorder, struct recorder_mark mark)
{
    const struct barrier_orders *orders = recorder->orders;
    bool is_current = mark.epoch == orders->epoch && orders->epoch > orders->ended;

    return is_current && orders->is_durable ? mark.offset : BARRIER_NO_OFFSET;
}

void recorder_request(struct recorder *recorder, int64_t offset)
{
    if (recorder->requested.epoch != recorder->orders->epoch)
        recorder->first_request = offset;
    recorder->requested = (struct recorder_mark){recorder->orders->epoch, offset};
}

/*
 * Returns true if the server appends to an AOF that has all its data. For a primary, redis-watch
 * knows that. The first rewrite after a full sync looks like any other, but a full sync also begins
 * a new backlog.
 */
static bool is_on_disk(const struct recorder *recorder, const struct barrier_position *position)
{
    int64_t known_offset = MAX(offset_of(recorder, recorder->on_disk), recorder->orders->on_disk);

    if (recorder->orders->has_abandoned_aof)
        return false;
    if (position->is_primary || !position->is_rewriting)
        return true;
    return known_offset > 0 && position->backlog_start <= known_offset;
}

void recorder_on_position(struct recorder *recorder, const struct barrier_position *position)
{
    bool is_in_service = barrier_is_of_epoch(recorder->orders, position) &&
                         (position->is_primary || position->is_linked);

    if (!is_in_service || !is_on_disk(recorder, position)) {
        recorder->on_disk.epoch = 0;
        recorder->has_old_extent = true;
        return;
    }
    recorder->on_disk = (struct recorder_mark){recorder->orders->epoch, position->offset};
    if (position->aof_base_size != recorder->aof_base_size)
        recorder->has_old_extent = true;
    recorder->aof_base_size = position->aof_base_size;
    recorder->is_rewriting = position->is_rewriting;
}

/*
 * Returns the lowest offset that may be written. A watermark never decreases. The first request
 * covers what a lost file may have had. It also covers the start of the epoch, whose replication ID
 * a replica adopts before it has that data.
 */
static int64_t lowest_offset(const struct recorder *recorder)
{
    if (recorder->written.epoch > recorder->orders->epoch)
        return INT64_MAX;
    return MAX(recorder->first_request, offset_of(recorder, recorder->written));
}

/*
 * A start can fall back only to a watermark of the same epoch and files. It trusts any later base
 * file, although a rewrite that has begun earlier leaves the last writes in the incremental one.
 */
static bool may_overtake(const struct recorder *recorder)
{
    return offset_of(recorder, recorder->synced) >= 0 && !recorder->has_old_extent &&
           !recorder->is_rewriting;
}

bool recorder_begin_write(struct recorder *recorder)
{
    int64_t offset =
        MIN(offset_of(recorder, recorder->requested), offset_of(recorder, recorder->on_disk));

    if (recorder->is_writing || offset < 0 || offset < lowest_offset(recorder))
        return false;
    if (offset == offset_of(recorder, recorder->synced) && !recorder->has_old_extent)
        return false;
    recorder->may_overtake = may_overtake(recorder);
    recorder->written = (struct recorder_mark){recorder->orders->epoch, offset};
    recorder->has_old_extent = false;
    recorder->is_writing = true;
    return true;
}

void recorder_on_written(struct recorder *recorder, bool is_synced)
{
    recorder->is_writing = false;
    if (is_synced)
        recorder->synced = recorder->written;
    else
        recorder->has_old_extent = true;
}

int64_t recorder_confirm(const struct recorder *recorder, uint64_t ended)
{
    if (recorder->orders->epoch <= ended || offset_of(recorder, recorder->on_disk) < 0)
        return BARRIER_NO_OFFSET;
    return offset_of(recorder, recorder->synced);
}
