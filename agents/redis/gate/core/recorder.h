// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The recorder decides when redis-gate writes its node's watermark in a durable epoch, and which
 * offset the node may then confirm. It has no I/O and no clock, so the simulation runs the same
 * code. docs/dev/protocol.md explains what a watermark promises.
 *
 * Each gate has one. That of the primary gets its requests from the local barrier, and those of the
 * replicas get theirs from the primary's gate.
 */
#ifndef RHA_REDIS_GATE_CORE_RECORDER_H
#define RHA_REDIS_GATE_CORE_RECORDER_H

#include "agents/redis/gate/core/barrier.h"

/* The epoch is 0 if there is no position. */
struct recorder_mark {
    uint64_t epoch;
    int64_t offset;
};

/* The owner sets the first two fields of a zeroed struct, and afterwards only reads. */
struct recorder {
    const struct barrier_orders *orders;
    struct recorder_mark written; /* The highest watermark that the file may have. */
    struct recorder_mark synced;  /* The last one that this gate has synced. */
    bool is_writing;
    bool may_overtake; /* The present write need not wait for the sync of the AOF. */

    struct recorder_mark requested;
    int64_t first_request;        /* The first offset that was requested in that epoch. */
    struct recorder_mark on_disk; /* The server's last position, if its AOF had all of it. */
    int64_t aof_base_size;
    bool is_rewriting;
    bool has_old_extent; /* The AOF may have been replaced since the last write began. */
};

/* Records that the primary of the epoch in the orders has reached `offset`. */
void recorder_request(struct recorder *recorder, int64_t offset);

/* Records the local server's reply, or the loss of the connection if `position` is NULL. */
void recorder_on_position(struct recorder *recorder, const struct barrier_position *position);

/*
 * Returns true if `written` must now be written and synced, with the extent that the AOF had in the
 * last reply. The caller reports the result to recorder_on_written().
 */
bool recorder_begin_write(struct recorder *recorder);
void recorder_on_written(struct recorder *recorder, bool is_synced);

/*
 * Returns the offset that this node confirms in the epoch of the orders, or BARRIER_NO_OFFSET.
 * `ended` is the last epoch that redis-watch has ended in the watermark file. It must have been
 * read after the last sync, and after the request that is being answered.
 */
int64_t recorder_confirm(const struct recorder *recorder, uint64_t ended);

#endif
