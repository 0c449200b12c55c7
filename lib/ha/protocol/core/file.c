// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Decides when the epoch file is written, and tracks the position that the server's data files are
 * known to have reached (rule 3).
 */
#include "lib/ha/protocol/core/core.h"

constexpr int AOF_CHECKPOINT_MS = 2000; /* Interval between stored positions when AOF is enabled */

/* Adopts the epoch file that was read at startup. */
void protocol_on_file_loaded(struct protocol *p, const struct protocol_record *record,
                             struct quorum_position watermark)
{
    p->record = *record;
    p->file.loaded = true;
    p->file.on_disk = *record;
    p->file.watermark = watermark;
}

/* Records the result of writing the epoch file. */
void protocol_on_file_written(struct protocol *p, bool success, struct quorum_position watermark)
{
    p->file.write_pending = false;
    p->file.failed_ms = success ? 0 : p->now_ms;
    if (!success)
        return;
    p->file.on_disk = p->file.writing;
    p->file.watermark = watermark;
}

/* Treats the write in progress as failed until it completes. */
void protocol_time_out_write(struct protocol *p)
{
    p->file.failed_ms = p->now_ms;
}

/* Sets the position that the data files are known to have reached. */
static void set_stored(struct protocol *p, struct protocol_position position, bool exact)
{
    p->record.stored = position;
    p->record.stored.exact = exact;
    protocol_mark_record_dirty(p);
}

/* Records that nothing is known about the data files. */
static void clear_stored(struct protocol *p)
{
    set_stored(p, (struct protocol_position){}, false);
}

/* Rule 3: stores the final position of a server that is about to be stopped. */
void protocol_store_position(struct protocol *p)
{
    const struct protocol_position *stored = &p->record.stored;
    bool exact = p->own.exact && !p->own.from_watermark;

    if (!p->server.snapshot.is_persistent)
        return;
    /* The old position remains valid if files are still missing or the server is still loading. */
    if (p->own.files_missing || p->server.snapshot.loading)
        return;
    /* If this stop fails, the AOF still has the data that an upstream has replaced. */
    if (p->server.snapshot.aof && p->server.snapshot.saving &&
        protocol_is_replaced(p, stored->epoch))
        return;

    bool state_changed = stored->epoch != p->own.epoch || stored->exact != exact;
    bool offset_changed = exact && stored->offset != p->own.offset;
    if (state_changed || offset_changed)
        set_stored(p, p->own, exact);
}

static bool is_out_of_service(const struct protocol *p, const struct protocol_member *m)
{
    return protocol_find_holder(p, m->id)->node && !(m->fresh && m->last.current);
}

/*
 * Returns true if only replication pings lie between the stored position and the next. They move
 * the offset, but not the AOF. They still count while another server is out of service, because an
 * election may compare its offset with the stored one.
 */
static bool adds_only_pings(const struct protocol *p)
{
    if (!p->server.snapshot.aof || p->file.next_stored.epoch != p->record.stored.epoch)
        return false;
    if (p->server.snapshot.aof_size != p->file.stored_aof_size)
        return false;
    return !find_member(p, m, is_out_of_service(p, m));
}

/*
 * Rule 3: advances the stored position to one that has certainly reached the disk, so that the
 * files have at least that much after a crash. With RDB, that is a position from before the last
 * completed save. With AOF, which is synced every second, it is the position of two seconds ago.
 */
static void checkpoint_position(struct protocol *p)
{
    const struct protocol_position *stored = &p->record.stored;
    const struct info_snapshot *snapshot = &p->server.snapshot;
    bool save_completed = p->file.saved_s && snapshot->saved_s != p->file.saved_s;

    /* The server is running again, so the position of its last stop is only a lower bound. */
    if (stored->exact)
        set_stored(p, *stored, false);
    if (!snapshot->is_persistent) {
        if (stored->epoch)
            clear_stored(p);
        return;
    }
    /* A standby has no watermark, so only this shows which stream a durable AOF belongs to. */
    if (protocol_newest_timeline(p)->upstream && p->server.is_on_disk &&
        stored->epoch < p->own.epoch)
        set_stored(p, p->own, false);
    p->file.saved_s = snapshot->saved_s;
    if (snapshot->aof) {
        if (!has_elapsed(p, p->file.checkpoint_ms, AOF_CHECKPOINT_MS))
            return;
    } else if (snapshot->saving && !save_completed) {
        return;
    }

    bool durable = snapshot->aof || save_completed;
    if (durable && protocol_is_before(stored, &p->file.next_stored) && !adds_only_pings(p)) {
        set_stored(p, p->file.next_stored, false);
        p->file.stored_aof_size = p->file.next_aof_size;
    }
    p->file.checkpoint_ms = p->now_ms;
    p->file.next_stored = p->own;
    p->file.next_aof_size = snapshot->aof_size;
    /* A save that is already running need not contain the present position. */
    if (snapshot->saving)
        p->file.next_stored.epoch = 0;
}

/* Keeps the stored position consistent with the running server. */
static void update_stored_position(struct protocol *p)
{
    bool are_files_intact =
        protocol_has_load_errors(p) && p->server.snapshot.files == PROTOCOL_FILES_CLEAN;

    if (p->event.new_data_file) {
        p->file.next_stored.epoch = 0;
        p->file.saved_s = 0;
    }
    /* The agent saw this data reach the disk, so it stays missing even after an unclean stop. */
    if (p->own.files_missing && p->record.stored.exact && !are_files_intact)
        set_stored(p, p->record.stored, false);
    if (!p->server.answered || !p->server.live)
        return;
    /* The cluster has continued with older data than the files had. */
    if (protocol_is_before(&p->own, &p->record.stored))
        clear_stored(p);
    if (!p->server.stopping && p->own.epoch)
        checkpoint_position(p);
}

/*
 * Writes the epoch file if the record has changed. Only one write is in progress at a time, however
 * slow the disk is; the next one includes all changes made meanwhile.
 */
void protocol_reconcile_file(struct protocol *p)
{
    update_stored_position(p);
    if (p->record.generation == p->file.on_disk.generation || p->file.write_pending)
        return;
    if (p->file.failed_ms && !has_elapsed(p, p->file.failed_ms, PROTOCOL_RETRY_MS))
        return;
    p->file.writing = p->record;
    p->file.write_pending = true;
    p->file.began_ms = p->now_ms;
    protocol_add_effect(p, PROTOCOL_EFFECT_WRITE_FILE);
}
