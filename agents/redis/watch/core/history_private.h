// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The parts of the history that history_update() calls. Like it, they do no I/O.
 */
#ifndef RHA_REDIS_WATCH_CORE_HISTORY_PRIVATE_H
#define RHA_REDIS_WATCH_CORE_HISTORY_PRIVATE_H

#include "agents/redis/watch/core/history.h"

/* Returns the last display record that a member has sent. */
static inline const struct display_record *display_of(const struct history *h,
                                                      const struct protocol *p,
                                                      const struct protocol_member *m)
{
    return &history_of(h, p, m)->display;
}

/* Returns the entry of an epoch, or NULL if there is none. */
static inline struct history_epoch *find_epoch(struct history_record *record, uint64_t epoch)
{
    for (size_t i = 0; epoch && i < PROTOCOL_TIMELINES; i++) {
        if (record->epochs[i].promotion.epoch == epoch)
            return &record->epochs[i];
    }
    return nullptr;
}

/* ---- history_downtime.c ---- */

/* Tracks whether clients can write, and records the duration of each outage when it ends. */
void history_track_downtime(struct history *h, const struct protocol *p);

/* ---- history_loss.c ---- */

/* Tracks how far the local server as a primary, and the current primary, have written. */
void history_track_offsets(struct history *h, const struct protocol *p);
/* Keeps the highest last offset that any node has reported for an epoch. */
void history_merge_last_offset(struct history *h, uint64_t epoch,
                               const struct redis_last_offset *reported);
/* Flags each loss for the log once, and again if it turns out to be larger. */
void history_detect_data_loss(struct history *h, const struct protocol *p);

/* ---- history_cause.c ---- */

/* Remembers how the primary has lost its role, which later states no longer show. */
void history_track_cause(struct history *h, const struct protocol *p);
/* Returns the cause to record if the local server were promoted now. */
enum redis_cause history_promotion_cause(const struct history *h, const struct protocol *p);
/* Returns the last primary's memory in bytes if the kernel has killed it for lack of that, or 0. */
uint64_t history_find_oom_limit(const struct history *h, const struct protocol *p);

/* ---- history_status.c ---- */

/* Updates `h->current`, the status of the local server and its age. */
void history_track_status(struct history *h, const struct protocol *p);
/*
 * Returns the Unix time up to which the local server's data has every write. Returns 0 if that is
 * unknown, or if the server is the primary or replicates from it.
 */
uint64_t history_update_recovery_point(struct history *h, const struct protocol *p);

#endif
