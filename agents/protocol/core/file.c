// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The epoch file: what it says at the start, when it is written, and the position of a server that
 * keeps none itself.
 */
#include "protocol/core/core.h"

#define KEEP_MS 2000 /* between two stores of a position that the server does not keep */

void protocol_file_loaded(struct protocol *p, const struct protocol_record *record)
{
    p->record = *record;
    p->file.loaded = true;
    p->file.on_disk = *record;
}

void protocol_file_written(struct protocol *p, bool well)
{
    p->file.asked = false;
    p->file.failed_ms = well ? 0 : p->now_ms;
    if (well)
        p->file.on_disk = p->file.writing;
}

static void store(struct protocol *p, struct protocol_position position, bool exact)
{
    p->record.stored = position;
    p->record.stored.exact = exact;
    protocol_mark_record_dirty(p);
}

void protocol_store_position(struct protocol *p)
{
    const struct protocol_position *stored = &p->record.stored;
    bool exact = p->own.exact;

    /* What its disk once held is still missed; or it was loading, and has written nothing. */
    if (p->own.files_missing || p->server.snapshot.loading || !p->server.snapshot.is_persistent)
        return;
    if (stored->epoch != p->own.epoch || stored->exact != exact ||
        (exact && stored->offset != p->own.offset))
        store(p, p->own, exact);
}

/*
 * What our server held a while ago is on its disk by now: after the end of the next save, or with
 * AOF, which is synced each second, after two of them. After a crash the disk has no less.
 */
static void keep_position(struct protocol *p)
{
    const struct protocol_position *stored = &p->record.stored;
    const struct info_snapshot *snapshot = &p->server.snapshot;
    const struct protocol_position *text_own = &p->file.next_stored;
    bool saved = p->file.saved_s && snapshot->saved_s != p->file.saved_s;

    if (stored->exact) /* it goes on from there */
        store(p, *stored, false);
    if (!snapshot->is_persistent && stored->epoch)
        store(p, (struct protocol_position){0}, false);
    if (!snapshot->is_persistent)
        return;
    p->file.saved_s = snapshot->saved_s;
    if (snapshot->aof ? p->now_ms < p->file.kept_ms + KEEP_MS : snapshot->saving && !saved)
        return;
    if ((snapshot->aof || saved) && protocol_is_before(stored, text_own))
        store(p, *text_own, false);
    p->file.kept_ms = p->now_ms;
    p->file.next_stored = p->own;
    if (snapshot->saving)
        p->file.next_stored.epoch = 0; /* nothing of what it holds now is surely there */
}

void protocol_settle_file(struct protocol *p)
{
    bool live = p->server.answered && p->server.live;

    if (p->event.file) /* another process, or another file, keeps the data */
        p->file.next_stored.epoch = p->file.saved_s = 0;
    if (p->own.files_missing &&
        p->record.stored.exact) /* it was on the disk, as the agent has seen */
        store(p, p->record.stored, false);
    if (live && protocol_is_before(&p->own, &p->record.stored)) /* the cluster went on with that */
        store(p, (struct protocol_position){0}, false);
    if (live && !p->server.stopping && p->own.epoch)
        keep_position(p);
    if (p->record.generation == p->file.on_disk.generation)
        return;
    if (p->file.failed_ms && p->now_ms < p->file.failed_ms + PROTOCOL_RETRY_MS)
        return;
    if (p->file.asked)
        return; /* one write at a time, however slow; the next has all that came meanwhile */
    p->file.writing = p->record;
    p->file.asked = true;
    protocol_add(p, PROTOCOL_EFFECT_WRITE_FILE);
}
