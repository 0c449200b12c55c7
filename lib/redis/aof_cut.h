// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Finds where to cut an AOF, so that it has the dataset of an earlier moment. A transaction or a
 * script is never cut in two. Times are Unix times, and 0 is unknown. Nothing here does I/O.
 */
#ifndef RHA_LIB_REDIS_AOF_CUT_H
#define RHA_LIB_REDIS_AOF_CUT_H

#include <stddef.h>
#include <stdint.h>

struct aof_position {
    size_t file, offset;
    uint64_t writes;      /* The commands before it, other than SELECT, MULTI and EXEC. */
    int64_t time_s;       /* That of the command which follows. */
    int64_t last_write_s; /* That of the write before it. */
};

/* The caller sets the first two fields of a zeroed struct. */
struct aof_cut {
    int64_t until_s;    /* Cut before the writes of this second, or if 0, before the last flush. */
    int64_t snapshot_s; /* When the base file was begun, if it is an RDB file that says so. */

    bool is_found;
    struct aof_position position;
    const char *flush;        /* "FLUSHALL" or "FLUSHDB", if that is at `position`. */
    bool is_in_transaction;   /* That flush is part of a transaction or a script. */
    uint64_t earlier_flushes; /* Those before `position`, ... */
    int64_t earlier_flush_s;  /* ... and the time of the last of them. */
    struct aof_position end;  /* The end of the last complete command or transaction. */
    int64_t first_s;          /* The first timestamp. */
    bool has_undated;         /* Writes precede it. Redis repeats no timestamp in a new file. */
    bool is_base_dated; /* It is in a base file of commands, which has that second's dataset. */
    bool is_damaged;    /* More commands follow one that cannot be read. */
};

/*
 * Reads the files in order, from file 0, and each from `offset`, where its commands begin. Returns
 * true if it has nothing but complete commands and transactions.
 */
bool aof_cut_scan(struct aof_cut *cut, size_t file, const char *bytes, size_t offset, size_t size);

/* Returns the lowest `until_s` that gives the dataset of that time, or 0 if there is none. */
int64_t aof_cut_earliest_s(const struct aof_cut *cut);

#endif
