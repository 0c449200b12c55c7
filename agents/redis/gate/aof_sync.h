// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Makes sure that the AOF on disk has what the server has reported, before a watermark vouches for
 * it. INFO alone does not show that: the files may have been deleted, and with I/O threads it has
 * offsets that are not written yet.
 *
 * The gate syncs whatever `appendfsync` is, once for each batch and off Redis's only thread. It
 * misses a failure that only Redis's own sync has seen, before a gate has opened that file. If it
 * may not read the files, only redis-watch notices their loss, which takes up to 1.5 s.
 */
#ifndef RHA_REDIS_GATE_AOF_SYNC_H
#define RHA_REDIS_GATE_AOF_SYNC_H

#include "agents/redis/gate/core/barrier.h"
#include "lib/ha/redis_resource/data/aof_files.h"
#include <limits.h>
#include <sys/types.h>

struct aof_sync_request {
    char path[PATH_MAX]; /* As in aof_files.h. */
    pid_t server_pid;
    bool needs_sync;                  /* As in struct gate_settings. */
    struct barrier_position position; /* The server's reply, */
    int64_t asked_us;                 /* and the time of its query. */
};

/* The fields are private. */
struct aof_sync {
    /* These were synced up to `extent`. They stay open, so that no error of the disk is missed. */
    struct aof_files files;
    uint64_t extent;
    uint64_t due_extent; /* aof_sync_finish() syncs them up to here. */
    uint64_t base;
    int64_t base_since_us; /* The manifest has had that base file since then; 0 if never read. */
    int server_fd;         /* The server's descriptor of the last file, when it was last seen. */
    bool is_unreadable;
};

#define AOF_SYNC_CLOSED {.files = AOF_FILES_CLOSED}

/*
 * Checks that the files have the request's position, and sets the extent in *mark. `previous` is
 * the watermark that they must still have, or all zero. New files are synced at once. Returns 0,
 * -EAGAIN if a later reply is needed, -ENODATA if the files lack the position, or the -errno of a
 * sync.
 *
 * If the gate's user may not read the files, as with a server that runs as root, and that server
 * syncs each write by itself, the result is 0 without an extent.
 */
[[nodiscard]] int aof_sync_begin(struct aof_sync *sync, const struct aof_sync_request *request,
                                 const struct watermark *previous, struct watermark *mark);

/* Returns true if the same files as before have grown, and have yet to be synced. */
bool aof_sync_is_due(const struct aof_sync *sync);

/*
 * Syncs them if that is due. Returns 0 or -errno. Both functions block for as long as the disk
 * takes, and kill the server if the sync of a file fails.
 */
[[nodiscard]] int aof_sync_finish(struct aof_sync *sync, pid_t server);
void aof_sync_close(struct aof_sync *sync);

/* Returns a disk's 0 or -errno, with -EIO in place of those that ask for another attempt. */
int aof_sync_as_failure(int rc);

/* Ends a server whose AOF has failed, as it would itself with `appendfsync always`. */
void aof_sync_kill_server(pid_t server);

#endif
