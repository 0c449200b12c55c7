// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The unit of a cut is one command, or a transaction. Redis logs the writes of a script as one.
 */
#include "lib/redis/aof_cut.h"

#include "lib/redis/aof.h"
#include <string.h>
#include <sys/param.h>

struct unit {
    struct aof_position start;
    const char *flush;
    bool is_transaction;
};

static void add_command(struct unit *unit, const struct aof_entry *entry)
{
    if (aof_entry_is(entry, "FLUSHALL"))
        unit->flush = "FLUSHALL";
    else if (aof_entry_is(entry, "FLUSHDB"))
        unit->flush = "FLUSHDB";
}

static bool is_write(const struct aof_entry *entry)
{
    return !aof_entry_is(entry, "SELECT") && !aof_entry_is(entry, "MULTI") &&
           !aof_entry_is(entry, "EXEC");
}

static void end_unit(struct aof_cut *cut, const struct unit *unit)
{
    bool is_cut = cut->until_s ? !cut->is_found && unit->start.time_s >= cut->until_s
                               : unit->flush != nullptr;

    if (!is_cut)
        return;
    if (cut->is_found) {
        cut->earlier_flushes++;
        cut->earlier_flush_s = cut->position.time_s;
    }
    cut->is_found = true;
    cut->position = unit->start;
    cut->flush = cut->until_s ? nullptr : unit->flush;
    cut->is_in_transaction = unit->is_transaction;
}

static void add_timestamp(struct aof_cut *cut, struct aof_position *at, int64_t time_s)
{
    if (!cut->first_s) {
        cut->first_s = time_s;
        cut->has_undated = at->writes;
        cut->is_base_dated = at->file == 0;
    }
    at->time_s = time_s;
}

/* A write that is in progress, or that a crash has torn, is the last one. */
static bool has_later_command(const char *bytes, size_t size)
{
    const char *end = bytes + size;
    struct aof_entry entry;

    while ((bytes = memmem(bytes, (size_t)(end - bytes), "\n*", 2))) {
        bytes++;
        if (aof_read_entry(bytes, (size_t)(end - bytes), &entry))
            return true;
    }
    return false;
}

bool aof_cut_scan(struct aof_cut *cut, size_t file, const char *bytes, size_t offset, size_t size)
{
    struct aof_position at = cut->end;
    bool is_open = false;
    struct aof_entry entry;
    struct unit unit = {};

    at.file = file;
    at.offset = offset;
    cut->end = at;
    for (size_t length; at.offset < size &&
                        (length = aof_read_entry(bytes + at.offset, size - at.offset, &entry));) {
        if (entry.time_s)
            add_timestamp(cut, &at, entry.time_s);
        if (!is_open)
            unit = (struct unit){.start = at, .is_transaction = aof_entry_is(&entry, "MULTI")};
        at.offset += length;
        if (entry.name) {
            add_command(&unit, &entry);
            at.writes += is_write(&entry);
            at.last_write_s = at.time_s;
            is_open = unit.is_transaction && !aof_entry_is(&entry, "EXEC");
        }
        if (is_open)
            continue;
        if (entry.name)
            end_unit(cut, &unit);
        cut->end = at;
    }
    cut->is_damaged = at.offset < size && has_later_command(bytes + at.offset, size - at.offset);
    return cut->end.offset == size;
}

int64_t aof_cut_earliest_s(const struct aof_cut *cut)
{
    if (!cut->first_s)
        return cut->snapshot_s && !cut->end.writes ? cut->snapshot_s + 1 : 0;
    if (cut->is_base_dated || !cut->snapshot_s)
        return cut->first_s + 1;
    return cut->has_undated ? MAX(cut->first_s, cut->snapshot_s + 1) : cut->snapshot_s + 1;
}
