// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Epochs: which promotion's data a server holds, who else held them. All of it is in a file
 * (file.c). The epoch of data follows from their replication id alone, never from what a
 * watch remembers: so a server that was restarted with less, or nothing, says so.
 */
#include "protocol/core/core.h"

#include <string.h>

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
 * A replica that resyncs partially takes the new replication id at once and the data a little
 * later: below the beginning of the timeline it still holds the one before.
 */
static uint64_t epoch_of(const struct protocol *p, const struct redis_replid *replid,
                         uint64_t offset)
{
    size_t i = p->record.timeline_count;

    while (i > 0 && !redis_replid_equal(&p->record.timelines[i - 1].replid, replid))
        i--;
    while (i > 0 && p->record.timelines[i - 1].begin > offset)
        i--;
    return i > 0 ? p->record.timelines[i - 1].epoch : 0;
}

uint64_t protocol_server_epoch(const struct protocol *p)
{
    return epoch_of(p, &p->server.snapshot.replid, p->server.snapshot.offset);
}

/* It was noted before the server was stopped, and all of it has reached the disk since. */
static bool store_is_exact(const struct protocol *p)
{
    return p->record.stored.exact &&
           (!p->server.answered || p->server.snapshot.files == PROTOCOL_FILES_CLEAN);
}

/* Somebody else started our server as a primary. It is of no epoch, and must not get one from the
 * store: with one it would take writes. */
static bool is_stray(const struct protocol *p)
{
    return protocol_is_primary(p) && !protocol_is_promoting(p);
}

/*
 * Before it has loaded, and with AOF even then, a server knows no position; what was stored stands
 * in for it.
 */
static bool speaks_from_store(const struct protocol *p)
{
    if (is_stray(p))
        return false;
    if (p->server.answered ? p->server.snapshot.loading : !p->server.stopping)
        return store_is_exact(p); /* stopped cleanly, loads: it will have what it had */
    return p->server.snapshot.from_aof && !p->server.snapshot.empty && !p->server.live;
}

bool protocol_is_before(const struct protocol_position *a, const struct protocol_position *b)
{
    return a->epoch < b->epoch || (a->epoch == b->epoch && a->offset < b->offset);
}

/*
 * Our server has loaded less than what was stored: another folder, an older copy, a file that was
 * cut. How many keys there are says nothing. Once it was linked, or led, its data are those of the
 * cluster. Older builds stored a position of data that were in memory only, and no id with it.
 */
static bool is_below_store(const struct protocol *p, const struct protocol_position *own)
{
    static const struct redis_replid none;
    const struct protocol_position *stored = &p->record.stored;
    const struct info_snapshot *snapshot = &p->server.snapshot;
    /* An append only file has no position: its length tells. */
    bool tells = !snapshot->from_aof || snapshot->files == PROTOCOL_FILES_TRUNCATED;

    if (!p->server.answered || snapshot->loading || is_stray(p) || p->server.live || !tells ||
        !stored->epoch || redis_replid_equal(&stored->replid, &none))
        return false;
    /* The epoch of that id may have left the record since. */
    if (redis_replid_equal(&own->replid, &stored->replid))
        return own->offset < stored->offset;
    return protocol_is_before(own, stored);
}

/*
 * Nothing of that epoch was written, as far as our data go: they are still those of the one before.
 * Others may have gone on from there without ever hearing of it. One that begins at 0 counts anew,
 * after a start from AOF: its offsets say nothing of the epoch before.
 */
static uint64_t drop_void(const struct protocol *p, const struct protocol_position *own)
{
    const struct protocol_record *record = &p->record;
    size_t i = record->timeline_count;

    while (i > 0 && record->timelines[i - 1].epoch > own->epoch)
        i--;
    while (i > 1 && p->server.snapshot.link != MEMBER_LINK_UP && record->timelines[i - 1].begin &&
           own->offset <= record->timelines[i - 1].begin)
        i--;
    return i > 0 && own->epoch ? record->timelines[i - 1].epoch : own->epoch;
}

/*
 * A server that begins as a primary, or is made one, has its data under a new id, and tells the one
 * of before. So do its replicas, and it too once it is a replica again. If somebody else did that,
 * the data go on from the epoch of before, once that is over. Whether others have more is for the
 * ranks. 0: they go on from none.
 */
static uint64_t former_epoch(const struct protocol *p)
{
    const struct info_snapshot *snapshot = &p->server.snapshot;
    uint64_t epoch;

    if ((protocol_is_promoting(p) && protocol_is_primary(p)) || protocol_server_epoch(p))
        return 0;
    epoch = epoch_of(p, &snapshot->replid2, snapshot->replid2_offset);
    return epoch < protocol_newest_timeline(p)->epoch || epoch <= p->record.ended ? epoch : 0;
}

/* Where a new epoch begins: what our server has from there on belongs to no other one. 0: all that
 * it has, of a primary by hand whose origin nobody knows, or after a start from AOF. */
uint64_t protocol_begin_of_data(const struct protocol *p)
{
    const struct info_snapshot *snapshot = &p->server.snapshot;

    if (protocol_server_epoch(p) || (p->role.is == PROTOCOL_PROMOTING && !snapshot->from_aof))
        return snapshot->offset;
    return epoch_of(p, &snapshot->replid2, snapshot->replid2_offset) ? snapshot->replid2_offset : 0;
}

/*
 * To be called whenever something changed that the position of our data follows from. Every part
 * asks for it at every event, so it is not worked out anew each time.
 */
void protocol_find_own(struct protocol *p)
{
    struct protocol_position *own = &p->own;
    uint64_t former = former_epoch(p);

    own->replid = p->server.snapshot.replid;
    own->epoch = former ? former : protocol_server_epoch(p);
    own->offset = former ? p->server.snapshot.replid2_offset : p->server.snapshot.offset;
    own->exact = true;
    /* What it had when it was stopped may never have reached the disk. */
    own->files_missing =
        is_below_store(p, own) &&
        (!p->record.stored.exact || p->server.snapshot.files != PROTOCOL_FILES_UNCLEAN);
    if (own->files_missing || (!own->epoch && speaks_from_store(p))) {
        own->epoch = p->record.stored.epoch;
        own->offset = p->record.stored.offset;
        own->exact = own->files_missing || store_is_exact(p);
    }
    if (!protocol_is_primary(p))
        own->epoch = drop_void(p, own);
}

void protocol_mark_record_dirty(struct protocol *p)
{
    p->record.generation++;
    protocol_find_own(p);
}

/* One that goes on from the one before it, if there is one: its data then count as that one's. Else
 * the oldest. Returns where it was. */
static size_t drop_timeline(struct protocol_record *record)
{
    size_t at = 1, last = --record->timeline_count;

    while (at < last &&
           !redis_replid_equal(&record->timelines[at].replid, &record->timelines[at - 1].replid))
        at++;
    if (at == last)
        at = 0;
    memmove(&record->timelines[at], &record->timelines[at + 1],
            sizeof(record->timelines[0]) * (last - at));
    return at;
}

void protocol_timeline_add(struct protocol *p, const struct redis_timeline *timeline)
{
    struct protocol_record *record = &p->record;
    struct redis_timeline *timelines = record->timelines;
    size_t at = record->timeline_count;

    while (at > 0 && timelines[at - 1].epoch > timeline->epoch)
        at--;
    if (!timeline->epoch || (at > 0 && timelines[at - 1].epoch == timeline->epoch))
        return;
    if (record->timeline_count == PROTOCOL_TIMELINES) {
        if (!at)
            return;
        at -= drop_timeline(record) < at;
    }
    memmove(&timelines[at + 1], &timelines[at],
            sizeof(timelines[0]) * (record->timeline_count++ - at));
    timelines[at] = *timeline;
    protocol_mark_record_dirty(p);
}

const struct redis_holder *protocol_find_holder(const struct protocol *p, uint32_t node)
{
    static const struct redis_holder nothing;

    for (size_t i = 0; i < p->record.holder_count; i++)
        if (p->record.holders[i].node == node)
            return &p->record.holders[i];
    return &nothing;
}

struct redis_holder *protocol_holder_slot(struct protocol_record *record, uint32_t node,
                                          uint64_t epoch)
{
    struct redis_holder *oldest = record->holders, *end = record->holders + record->holder_count;

    for (struct redis_holder *held = record->holders; held < end; held++) {
        if (held->node == node)
            return held;
        if (held->epoch < oldest->epoch)
            oldest = held;
    }
    if (record->holder_count < REDIS_MEMBERS_MAX)
        oldest = &record->holders[record->holder_count++];
    else if (oldest->epoch >= epoch)
        return NULL;
    *oldest = (struct redis_holder){.node = node};
    return oldest;
}

void protocol_set_holder(struct protocol *p, uint32_t node, uint64_t epoch, bool written_off)
{
    struct redis_holder *held = protocol_holder_slot(&p->record, node, epoch);

    if (held && (held->epoch != epoch || held->written_off != written_off)) {
        held->epoch = epoch;
        held->written_off = written_off;
        protocol_mark_record_dirty(p);
    }
}

/*
 * Whoever says so follows its primary no more, nor counts what it confirms. A primary that stays
 * all the same begins a new epoch, in place.
 */
void protocol_end_epoch(struct protocol *p, uint64_t epoch)
{
    if (epoch <= p->record.ended)
        return;
    p->record.ended = epoch;
    protocol_mark_record_dirty(p);
}
