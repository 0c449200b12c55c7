// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * What we know of an RDB file: its first bytes, and what redis-check-rdb prints about the rest.
 */
#ifndef RHA_LIB_HA_SCRATCH_RDB_FILE_H
#define RHA_LIB_HA_SCRATCH_RDB_FILE_H

#include <stdint.h>

/* The contents of a verified RDB file. */
struct rdb_summary {
    int64_t keys;
    int64_t volatile_keys; /* The keys that have a TTL. */
    int64_t saved_s;       /* The Unix time of the snapshot; 0 if the file does not say. */
    int64_t size;          /* Bytes of the file. */
    int64_t end;           /* Bytes up to the end of the RDB data. Redis ignores the others. */
    int64_t last_database; /* The highest number of a database with keys. */
    bool is_compressed;    /* The file is one compressed frame, whose trailer may follow `end`. */
    bool is_aof_base;      /* It says that it is the first file of an append-only file. */
    int64_t memory;        /* Bytes that the server used at that time; 0 if unknown. */
};

/* Returns true if an RDB file of any server, compressed or not, begins at this offset of `fd`. */
bool rdb_file_begins_at(int fd, int64_t offset);

/* Returns the name of the program that has compressed or archived the file, such as "gzip", or
 * NULL. */
const char *rdb_file_packer(int fd);

/*
 * Fills in all but `size` from the output of a checker that has accepted the file. `output` is
 * modified. Returns false if it lacks the number of keys or the end of the data.
 */
bool rdb_summary_parse(char *output, struct rdb_summary *summary);

#endif
