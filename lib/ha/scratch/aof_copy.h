// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Turns an append-only file (AOF) into an RDB file. It is copied, the copy may be cut, and a
 * scratch server loads and saves that. The original is only read, and a server may go on writing
 * it.
 *
 * A function that returns a string returns NULL on success and otherwise the problem. The string
 * need not be freed.
 */
#ifndef RHA_LIB_HA_SCRATCH_AOF_COPY_H
#define RHA_LIB_HA_SCRATCH_AOF_COPY_H

#include "lib/ha/scratch/scratch.h"
#include "lib/redis/aof_cut.h"

/* The caller zeroes this at first, and closes it in any case. */
struct aof_copy {
    int64_t size; /* The bytes of all files. */
    size_t count;
    size_t torn_bytes; /* What follows the last complete command or transaction. */
    /* The remaining fields are private. */
    struct aof_part *parts;
    bool has_manifest;
    const char *directory;
    struct rdb_summary snapshot; /* All zero unless the first file begins with an RDB file. */
};

/*
 * These return the only manifest in `directory`, and the manifest that is or lists `file`, or NULL
 * if there is none. The paths are absolute, and the result need not be freed.
 */
const char *aof_copy_manifest_in(const char *directory);
const char *aof_copy_manifest_of(const char *file);

/* Returns true if a command or a timestamp begins at this offset of `fd`. */
bool aof_copy_has_commands_at(int fd, int64_t offset);

/*
 * Opens a manifest and its files, or the single file of Redis 6. They are opened with the
 * privileges of `user`, or if that is NULL, as by untrusted_open_file().
 */
const char *aof_copy_open(struct aof_copy *copy, const char *path, const struct privileges *user);

/*
 * Copies the files to the result of scratch_make_directory(), and has aof_cut_scan() read them all.
 * The caller has set `until_s` of *cut.
 */
const char *aof_copy_write(struct aof_copy *copy, const struct dump *dump, const char *directory,
                           struct aof_cut *cut);

/*
 * Leaves SCRATCH_RDB in that directory, with what precedes `end`, if the outcome is SCRATCH_LOADED.
 */
struct scratch_result aof_copy_convert(struct aof_copy *copy, const struct dump *dump,
                                       struct aof_position end);

void aof_copy_close(struct aof_copy *copy);
#define cleanup_aof_copy __attribute__((cleanup(aof_copy_close)))

/* Returns the free bytes that the directory needs for the copy and its RDB file. */
static inline int64_t aof_copy_space(const struct aof_copy *copy)
{
    return copy->size / 2 * 5; /* The running server's files may grow meanwhile. */
}

#endif
