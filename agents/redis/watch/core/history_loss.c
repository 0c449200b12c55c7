// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Measures the data loss of a promotion, by comparing the previous primary's last offset with the
 * offset at which the new timeline begins.
 */
#include "agents/redis/watch/core/history_private.h"

/* Redis adds a PING to the replication stream periodically. Any write is longer than a PING. */
constexpr int PING_BYTES = 14;
constexpr int PING_INTERVAL_S = 10;

/*
 * Returns true if this timeline continues an older one than its predecessor. That happens when the
 * winner of a split-brain starts a new epoch in place; it then has none of the loser's epoch.
 */
static bool bypasses_previous_timeline(const struct protocol_record *record, size_t index)
{
    for (size_t i = index; i-- > 0;) {
        if (redis_replid_equal(&record->timelines[i].replid, &record->timelines[index].replid))
            return i + 1 < index;
    }
    return false;
}

uint64_t history_lost_bytes(const struct history *h, const struct protocol_record *record,
                            size_t index)
{
    const struct redis_timeline *timeline = &record->timelines[index];
    const struct redis_timeline *previous;
    const struct redis_last_offset *last;
    uint64_t retained_offset = timeline->begin;
    uint64_t until_s = h->record.epochs[index].promotion.until_s;
    uint64_t pings = 1;

    /* A server that was started from an AOF counts from 0, so its offset cannot be compared. */
    if (!index || !timeline->begin || timeline->upstream)
        return 0;
    /* A backup may come from another cluster. */
    if (h->record.epochs[index].promotion.is_restore)
        return 0;
    previous = &record->timelines[index - 1];
    last = &h->record.epochs[index - 1].last_offset;
    if (bypasses_previous_timeline(record, index))
        retained_offset = previous->begin;
    if (until_s && last->last_s > until_s)
        pings += (last->last_s - until_s) / PING_INTERVAL_S + 1;
    if (last->offset <= retained_offset + pings * PING_BYTES)
        return 0;
    return last->offset - retained_offset;
}

static bool is_further(const struct redis_last_offset *a, const struct redis_last_offset *b)
{
    if (a->offset != b->offset)
        return a->offset > b->offset;
    return a->last_s > b->last_s;
}

void history_merge_last_offset(struct history *h, uint64_t epoch,
                               const struct redis_last_offset *reported)
{
    struct history_epoch *known = find_epoch(&h->record, epoch);

    if (!known || !is_further(reported, &known->last_offset))
        return;
    known->last_offset = *reported;
    h->needs_write = true;
}

static bool is_checkpoint_replicated(const struct history *h, const struct protocol *p)
{
    for_each_member (p, m) {
        if (m->id == p->config.self || !m->has_state)
            continue;
        if (m->last.epoch == p->own.epoch && m->last.offset >= h->checkpoint_offset)
            return true;
    }
    return false;
}

/* Tracks the writes of the local primary, which can accept them until a pause is confirmed. */
static void track_local_writes(struct history *h, const struct protocol *p,
                               struct history_epoch *entry)
{
    struct redis_last_offset *last = &entry->last_offset;
    bool is_paused = p->outgoing.final;

    if (h->primary_epoch != entry->promotion.epoch) {
        h->primary_epoch = entry->promotion.epoch;
        h->was_paused = false;
        h->checkpoint_offset = 0;
        h->checkpoint_s = entry->promotion.unix_s;
        last->shared_s = entry->promotion.unix_s;
    }
    if (!is_paused || !h->was_paused) {
        last->offset = p->own.offset;
        last->keys = h->display.keys;
        last->last_s = p->unix_s;
    }
    h->was_paused = is_paused;
    if (is_checkpoint_replicated(h, p)) {
        last->shared_s = h->checkpoint_s;
        h->checkpoint_offset = p->own.offset;
        h->checkpoint_s = p->unix_s - 1; /* The INFO snapshot is up to a second old. */
    }
}

/* Tracks the last offset of an epoch in which the local server is or was the primary. */
static void track_local_epoch(struct history *h, const struct protocol *p)
{
    struct history_epoch *entry = find_epoch(&h->record, p->own.epoch);

    if (!entry || !p->server.answered)
        return;
    if (p->record.timelines[entry - h->record.epochs].primary != p->config.self)
        return;
    if (protocol_is_primary(p)) {
        track_local_writes(h, p, entry);
    } else if (p->own.exact && !entry->last_offset.offset) {
        /* The server was restarted, so the data that it has loaded are the only evidence. */
        history_merge_last_offset(h, entry->promotion.epoch,
                                  &(struct redis_last_offset){.offset = p->own.offset});
    }
}

/* Tracks a remote primary's offset, so that it is known even if all nodes lose power. */
static void track_remote_offset(struct history *h, const struct protocol *p,
                                const struct protocol_member *primary)
{
    struct history_epoch *entry = find_epoch(&h->record, primary->last.epoch);

    if (!entry || primary->last.offset <= entry->last_offset.offset)
        return;
    entry->last_offset = (struct redis_last_offset){.offset = primary->last.offset,
                                                    .keys = display_of(h, p, primary)->keys,
                                                    .shared_s = entry->last_offset.shared_s,
                                                    .last_s = p->unix_s};
}

void history_track_offsets(struct history *h, const struct protocol *p)
{
    const struct protocol_member *writable = history_writable_member(h, p);

    track_local_epoch(h, p);
    if (writable && writable->id != p->config.self)
        track_remote_offset(h, p, writable);
}

void history_detect_data_loss(struct history *h, const struct protocol *p)
{
    for (size_t i = 1; i < p->record.timeline_count; i++) {
        struct history_epoch *entry = &h->record.epochs[i];
        uint64_t lost = history_lost_bytes(h, &p->record, i);
        bool may_still_grow = protocol_is_primary(p) && entry[-1].promotion.epoch == p->own.epoch;

        if (may_still_grow || lost <= entry->lost)
            continue;
        entry->lost = lost;
        if (h->started_ms)
            h->data_loss_index = i;
    }
}
