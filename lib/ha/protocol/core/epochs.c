// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Tracks which epoch the data of each node belongs to (rule 3). file.c persists this record.
 *
 * The epoch of a dataset is derived from its replication ID and never from what the daemon
 * remembers. A server that was restarted with less data, or with none, is therefore ranked by what
 * it really has.
 */
#include "lib/ha/protocol/core/core.h"

#include <string.h>

/* Returns the newest timeline in `record`, or one with epoch 0 if there is none. */
const struct redis_timeline *protocol_newest_in(const struct protocol_record *record)
{
    static const struct redis_timeline none;

    return record->timeline_count ? &record->timelines[record->timeline_count - 1] : &none;
}

const struct redis_timeline *protocol_newest_timeline(const struct protocol *p)
{
    return protocol_newest_in(&p->record);
}

/*
 * Returns the timeline whose data `timeline` has continued, or NULL if it is not known. Only a
 * synchronous epoch names it; for the others, it is taken to be the previous one.
 */
static const struct redis_timeline *parent_of(const struct protocol *p,
                                              const struct redis_timeline *timeline)
{
    for (size_t i = (size_t)(timeline - p->record.timelines); i-- > 0;) {
        const struct redis_timeline *earlier = &p->record.timelines[i];

        if (!timeline->servers.count || earlier->epoch == timeline->parent)
            return earlier;
        /* This node has missed an epoch in which the same primary continued. */
        if (redis_replid_equal(&earlier->replid, &timeline->replid))
            return earlier;
    }
    return nullptr;
}

/*
 * Rule 3: returns the epoch of a replication position, or 0 if it belongs to none. In a partial
 * resynchronization a replica adopts the new replication ID before it has the data, so an offset
 * below the start of a timeline still belongs to its parent.
 */
static uint64_t epoch_of(const struct protocol *p, const struct redis_replid *replid,
                         uint64_t offset)
{
    const struct redis_timeline *timeline = nullptr;

    for (size_t i = p->record.timeline_count; i > 0 && !timeline; i--)
        if (redis_replid_equal(&p->record.timelines[i - 1].replid, replid))
            timeline = &p->record.timelines[i - 1];
    while (timeline && timeline->begin > offset)
        timeline = parent_of(p, timeline);
    return timeline ? timeline->epoch : 0;
}

/* Returns the epoch of the position in the local server's INFO, or 0 if it belongs to none. */
uint64_t protocol_server_epoch(const struct protocol *p)
{
    return epoch_of(p, &p->server.snapshot.replid, p->server.snapshot.offset);
}

/* Returns true if the stored position was recorded at a stop that then saved all data. */
static bool stored_position_is_exact(const struct protocol *p)
{
    if (!p->record.stored.exact)
        return false;
    return !p->server.answered || p->server.snapshot.files == PROTOCOL_FILES_CLEAN;
}

/*
 * Returns true if the local server is a primary that we are not promoting. If it has no epoch, it
 * was promoted manually and must not inherit the stored one, which would let it accept writes.
 */
static bool is_established_primary(const struct protocol *p)
{
    return protocol_is_primary(p) && !protocol_is_promoting(p);
}

/*
 * Rule 3: returns true if the stored position stands in for the server's own. A server has no
 * position while it loads, and none at all after loading an append-only file.
 */
static bool uses_stored_position(const struct protocol *p)
{
    const struct info_snapshot *snapshot = &p->server.snapshot;
    bool not_loaded_yet = p->server.answered ? snapshot->loading : !p->server.stopping;

    if (is_established_primary(p))
        return false;
    /* After a clean stop, the server will load exactly what it had. */
    if (not_loaded_yet)
        return stored_position_is_exact(p);
    if (p->server.live)
        return false;
    return snapshot->from_aof && !snapshot->empty;
}

/* Returns true if position `a` is older than `b`, comparing the epoch and then the offset. */
bool protocol_is_before(const struct protocol_position *a, const struct protocol_position *b)
{
    if (a->epoch != b->epoch)
        return a->epoch < b->epoch;
    return a->offset < b->offset;
}

/*
 * Rule 3: returns true if the server has loaded less than the stored position, for example from the
 * wrong directory, an old backup or a truncated file. The number of keys is no evidence either way.
 * Such a server is still ranked at the stored position, so advice to the operator must go by what
 * it has loaded.
 */
static bool loaded_less_than_stored(const struct protocol *p, const struct protocol_position *own)
{
    const struct protocol_position *stored = &p->record.stored;
    const struct info_snapshot *snapshot = &p->server.snapshot;

    /* A live server has the cluster's data, whatever it loaded. */
    if (p->server.live || is_established_primary(p))
        return false;
    if (!p->server.answered || snapshot->loading)
        return false;
    /* An append-only file has no position, so only its length can reveal a loss. */
    if (snapshot->from_aof && snapshot->files != PROTOCOL_FILES_TRUNCATED)
        return false;
    if (!stored->epoch)
        return false;
    /* The timeline of this ID may have been dropped from the record, so compare offsets only. */
    if (redis_replid_equal(&own->replid, &stored->replid))
        return own->offset < stored->offset;
    return protocol_is_before(own, stored);
}

/*
 * Returns true if a disconnected replica at `offset` has received nothing of `timeline`. A timeline
 * that begins at 0 restarted the offsets after an AOF load, so they cannot be compared with those
 * of the previous one. A synchronous epoch always counts, because votes refer to it, and
 * so does that of an upstream.
 */
static bool has_nothing_of(const struct protocol *p, const struct redis_timeline *timeline,
                           uint64_t offset)
{
    if (p->server.snapshot.link == MEMBER_LINK_UP || timeline->servers.count || timeline->upstream)
        return false;
    return timeline->begin && offset <= timeline->begin;
}

/*
 * Rule 3: returns the newest epoch of which a replica has any data. If it has no write of its
 * nominal epoch, its data is still that of the previous one, and other nodes may have continued
 * from there without ever learning of the empty epoch.
 */
static uint64_t skip_empty_epochs(const struct protocol *p, const struct protocol_position *own)
{
    const struct protocol_record *record = &p->record;
    size_t i = record->timeline_count;

    while (i > 0 && record->timelines[i - 1].epoch > own->epoch)
        i--;
    while (i > 1 && has_nothing_of(p, &record->timelines[i - 1], own->offset))
        i--;
    if (i == 0 || !own->epoch)
        return own->epoch;
    return record->timelines[i - 1].epoch;
}

/*
 * Rule 3: returns the epoch from which manually promoted data continues, or 0 if there is none or
 * that epoch has not ended yet.
 *
 * A server that starts as a primary, or is made one, takes a new replication ID and reports the
 * previous one as replid2. So do its replicas, and so does the server itself after a demotion.
 * Whether other servers have more of that epoch is left to the ranking. Data that an operator has
 * started deliberately is thus not discarded. Its epoch is lost with a restart or a full sync, and
 * with an AOF it is never known.
 */
static uint64_t replid2_epoch(const struct protocol *p)
{
    const struct info_snapshot *snapshot = &p->server.snapshot;
    bool promoted_by_us = protocol_is_promoting(p) && protocol_is_primary(p);

    if (promoted_by_us || protocol_server_epoch(p))
        return 0;

    uint64_t epoch = epoch_of(p, &snapshot->replid2, snapshot->replid2_offset);
    bool ended = epoch < newest_epoch(p) || epoch <= p->record.ended;
    return ended ? epoch : 0;
}

/*
 * Returns the offset at which a new epoch of the local server begins; data after it belongs to no
 * other epoch. The result is 0 after an AOF load, and for a manually promoted server of unknown
 * origin.
 */
uint64_t protocol_new_epoch_offset(const struct protocol *p)
{
    const struct info_snapshot *snapshot = &p->server.snapshot;

    if (protocol_server_epoch(p))
        return snapshot->offset;
    if (p->role.state == PROTOCOL_PROMOTING && !snapshot->from_aof)
        return snapshot->offset;
    if (epoch_of(p, &snapshot->replid2, snapshot->replid2_offset))
        return snapshot->replid2_offset;
    return 0;
}

/* Rule 3: returns true if the server lacks writes that its AOF still has. */
bool protocol_has_load_errors(const struct protocol *p)
{
    if (!p->server.answered || p->server.live || is_established_primary(p))
        return false;
    return p->server.snapshot.has_load_errors && !p->server.snapshot.loading;
}

/* Rule 3: returns true if data that had certainly reached the disk was not loaded. */
static bool files_are_missing(const struct protocol *p, const struct protocol_position *own)
{
    if (awaits_skipped_data(p) && !protocol_is_primary(p))
        return true;
    /* What the server had at a stop that did not complete may never have reached the disk. */
    if (p->record.stored.exact && p->server.snapshot.files == PROTOCOL_FILES_UNCLEAN)
        return false;
    return loaded_less_than_stored(p, own);
}

/* Returns true if a watermark of this node covers every write that the node has confirmed. */
bool protocol_is_watermark_valid(const struct protocol *p, struct quorum_position watermark)
{
    return p->record.vote.unmarked < watermark.epoch && watermark.epoch <= newest_epoch(p);
}

/* Returns true if a server that is not live has dropped what it had loaded, for a full sync. */
static bool was_emptied(const struct protocol *p)
{
    const struct info_snapshot *snapshot = &p->server.snapshot;

    return snapshot->empty && (p->server.had_data || has_stopped_aof(snapshot));
}

/*
 * Rule 3: gives a server that has only what it has loaded the position of its watermark, unless a
 * higher one is known. If it lacks that data, its files are missing.
 */
static void apply_watermark(const struct protocol *p, struct protocol_position *own)
{
    const struct info_snapshot *snapshot = &p->server.snapshot;
    const struct protocol_position mark = {.epoch = snapshot->watermark.epoch,
                                           .offset = snapshot->watermark.offset};

    if (!p->server.answered || snapshot->loading || p->server.live || is_established_primary(p))
        return;
    if (snapshot->has_load_errors || !protocol_is_watermark_valid(p, snapshot->watermark))
        return;
    bool is_known = own->exact && !own->files_missing && !protocol_is_before(own, &mark);
    bool is_damaged = snapshot->from_aof && !snapshot->has_loaded_watermark;

    if (is_known && !is_damaged)
        return;
    own->epoch = mark.epoch;
    own->offset = mark.offset;
    own->exact = own->from_watermark = true;
    own->files_missing = !snapshot->has_loaded_watermark || was_emptied(p);
}

/*
 * Rule 3: recomputes the position of the local data. The result is cached because every module
 * reads it for every event, so this must be called whenever the INFO snapshot or the record
 * changes.
 */
void protocol_update_position(struct protocol *p)
{
    struct protocol_position *own = &p->own;
    uint64_t origin = replid2_epoch(p);

    own->replid = p->server.snapshot.replid;
    own->epoch = origin ? origin : protocol_server_epoch(p);
    own->offset = origin ? p->server.snapshot.replid2_offset : p->server.snapshot.offset;
    own->exact = true;
    own->from_watermark = false;

    bool are_lost = files_are_missing(p, own);
    bool needs_stored = !own->epoch && uses_stored_position(p);

    own->files_missing = are_lost || protocol_has_load_errors(p);
    if (own->files_missing || needs_stored) {
        own->epoch = p->record.stored.epoch;
        own->offset = p->record.stored.offset;
        own->exact = are_lost || stored_position_is_exact(p);
    }
    apply_watermark(p, own);
    if (!protocol_is_primary(p))
        own->epoch = skip_empty_epochs(p, own);
}

/* Schedules a write of the epoch file. This must be called after every change to the record. */
void protocol_mark_record_dirty(struct protocol *p)
{
    p->record.generation++;
    protocol_update_position(p);
}

/*
 * Removes one timeline from a full record and returns its index. A timeline with the same
 * replication ID as its predecessor is preferred, because its data then counts as the
 * predecessor's. Otherwise the oldest is removed.
 */
static size_t evict_timeline(struct protocol_record *record)
{
    struct redis_timeline *timelines = record->timelines;
    size_t last = --record->timeline_count;
    size_t at = 1;

    while (at < last && !redis_replid_equal(&timelines[at].replid, &timelines[at - 1].replid))
        at++;
    if (at == last)
        at = 0;
    memmove(&timelines[at], &timelines[at + 1], sizeof(timelines[0]) * (last - at));
    return at;
}

/* Inserts a timeline in epoch order, unless it is known already or too old for a full record. */
void protocol_timeline_add(struct protocol *p, const struct redis_timeline *timeline)
{
    struct protocol_record *record = &p->record;
    struct redis_timeline *timelines = record->timelines;
    size_t at = record->timeline_count;

    if (!timeline->epoch)
        return;
    while (at > 0 && timelines[at - 1].epoch > timeline->epoch)
        at--;
    if (at > 0 && timelines[at - 1].epoch == timeline->epoch)
        return;
    if (record->timeline_count == PROTOCOL_TIMELINES) {
        if (at == 0)
            return;
        if (evict_timeline(record) < at)
            at--;
    }
    memmove(&timelines[at + 1], &timelines[at],
            sizeof(timelines[0]) * (record->timeline_count - at));
    timelines[at] = *timeline;
    record->timeline_count++;
    protocol_mark_record_dirty(p);
}

/*
 * Rule 4: adds the newest timeline of a state message. After a power failure, a node can reuse an
 * epoch that it had announced but not persisted. With intact disks, that one had no writes, so the
 * timeline of the running primary replaces it. Nothing does so in a standby, or once that primary
 * has ended.
 */
void protocol_learn_timeline(struct protocol *p, const struct redis_state_message *state)
{
    const struct redis_timeline *timeline = &state->newest, *known = protocol_newest_timeline(p);
    bool is_running = responds_as(state, MEMBER_ROLE_PRIMARY) &&
                      redis_replid_equal(&state->replid, &timeline->replid);
    bool is_reused = known->epoch && known->epoch == timeline->epoch &&
                     known->primary == timeline->primary &&
                     !redis_replid_equal(&known->replid, &timeline->replid);

    if (is_running && is_reused)
        p->record.timeline_count--;
    protocol_timeline_add(p, timeline);
}

const struct redis_holder *protocol_find_holder(const struct protocol *p, uint32_t node)
{
    static const struct redis_holder none;

    for (size_t i = 0; i < p->record.holder_count; i++)
        if (p->record.holders[i].node == node)
            return &p->record.holders[i];
    return &none;
}

struct redis_holder *protocol_holder_slot(struct protocol_record *record, uint32_t node,
                                          uint64_t epoch)
{
    struct redis_holder *slot = record->holders;

    for (size_t i = 0; i < record->holder_count; i++) {
        struct redis_holder *holder = &record->holders[i];

        if (holder->node == node)
            return holder;
        if (holder->epoch < slot->epoch)
            slot = holder;
    }
    if (record->holder_count < REDIS_MEMBERS_MAX)
        slot = &record->holders[record->holder_count++];
    else if (slot->epoch >= epoch)
        return nullptr;
    *slot = (struct redis_holder){.node = node};
    return slot;
}

/* Records the epoch of the data on `node`, and whether the operator has written it off. */
void protocol_set_holder(struct protocol *p, uint32_t node, uint64_t epoch, bool written_off)
{
    struct redis_holder *holder = protocol_holder_slot(&p->record, node, epoch);

    if (!holder)
        return;
    if (holder->epoch == epoch && holder->written_off == written_off)
        return;
    holder->epoch = epoch;
    holder->written_off = written_off;
    protocol_mark_record_dirty(p);
}

/*
 * Rule 2: ends `epoch` and all earlier ones permanently. This node will not replicate from their
 * primary again. A server that remains the primary must begin a new epoch.
 */
void protocol_end_epoch(struct protocol *p, uint64_t epoch)
{
    if (epoch <= p->record.ended)
        return;
    p->record.ended = epoch;
    protocol_mark_record_dirty(p);
}

bool protocol_is_replaced(const struct protocol *p, uint64_t epoch)
{
    const struct redis_resumption *resumption = &protocol_newest_timeline(p)->resumption;

    return !resumption->from.epoch && epoch < resumption->epoch;
}
