// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The files of an AOF as they are on disk, whatever the server reports about them. An extent is a
 * number of bytes of all files, in the order in which they are loaded.
 *
 * A path is that of a manifest, or of the single file of Redis 6, whose base number is 0. The files
 * are untrusted, so root must first assume the privileges of the server's user.
 */
#ifndef RHA_LIB_HA_REDIS_RESOURCE_DATA_AOF_FILES_H
#define RHA_LIB_HA_REDIS_RESOURCE_DATA_AOF_FILES_H

#include "lib/ha/redis_resource/data/watermark.h"
#include "lib/redis/aof.h"
#include <sys/types.h>

#define AOF_MANIFEST_SUFFIX ".manifest"

struct aof_files {
    struct aof_manifest manifest;
    size_t count;        /* The files of the manifest that the other fields describe. */
    uint64_t base_size;  /* The bytes of the base file. */
    uint64_t last_start; /* Those of all files before the last. */
    uint64_t last_size, last_inode;
    int last_fd; /* The file to which the server appends, open for reading. */
};

#define AOF_FILES_CLOSED {.last_fd = -1}

/*
 * Returns 0, -ENOENT if the manifest or any file is missing, or another -errno. The manifest is
 * kept even then, and the caller closes *files in any case.
 */
[[nodiscard]] int aof_files_open(const char *path, struct aof_files *files);
/* Likewise, but ignores the files that were added to those of `mark`. */
[[nodiscard]] int aof_files_open_marked(const char *path, const struct watermark *mark,
                                        struct aof_files *files);
void aof_files_close(struct aof_files *files);
#define cleanup_aof_files __attribute__((cleanup(aof_files_close)))

/* Returns a number that grows whenever the server changes the manifest. */
uint64_t aof_files_generation(const struct aof_files *files);

/*
 * Returns true if the server is seen not to have the last file open, as after that was replaced by
 * a copy, or `appendonly` was switched off and on. *server_fd keeps its descriptor between calls.
 */
bool aof_files_are_abandoned(const struct aof_files *files, pid_t server, int *server_fd);

/* Returns the extent for these values of `aof_current_size` and `aof_base_size` in INFO. */
uint64_t aof_files_extent(const struct aof_files *files, int64_t size, int64_t base_size);

/* Returns true if the files have that many bytes, and a line ends there. */
bool aof_files_reach(const struct aof_files *files, uint64_t extent);

/*
 * Returns true if the files of a running server have `extent`, and still have that of `mark` unless
 * they were rewritten since. Comparing sizes is not enough: a server keeps writing at its old
 * offset after a truncation, which leaves a hole.
 */
bool aof_files_are_complete(const struct aof_files *files, uint64_t extent,
                            const struct watermark *mark);

#endif
