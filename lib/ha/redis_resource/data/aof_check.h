// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Compares the AOF of a stopped server with its node's watermark (watermark.h), and makes it
 * loadable without deleting anything. Anything that is missing below the watermark's extent is
 * damage. What follows the extent was never confirmed, so it may be incomplete.
 *
 * `settings` are KEY=VALUE pairs that locate the files, as from redis_data_configured(). All files
 * are accessed with the privileges of the server's user, and failures are logged.
 */
#ifndef RHA_LIB_HA_REDIS_RESOURCE_DATA_AOF_CHECK_H
#define RHA_LIB_HA_REDIS_RESOURCE_DATA_AOF_CHECK_H

#include "lib/ha/redis_resource/data/stored.h"
#include "lib/ha/redis_resource/data/watermark.h"
#include "lib/ha/redis_resource/settings/server.h"

struct redis_info;
struct redis_stored;

/* Returns the watermark if the mode is on and it has an extent, and otherwise all zeros. */
struct watermark aof_check_watermark(const struct redis_server *server);

/*
 * Returns the watermark, or all zeros if the running server was started without its files. A new
 * AOF can have the same base number as those.
 */
struct watermark aof_check_current_watermark(const char *state_dir,
                                             const struct redis_stored *stored);

/*
 * Undoes what a power failure has left of syncs that were in progress. A tentative watermark is
 * retracted if the AOF has only the extent of the one before. What the server has written to files
 * that are neither in the watermark nor in `synced` is saved and removed. Nothing happens while a
 * gate runs. Returns 0 or -errno, and then the files may have a gap.
 */
[[nodiscard]] int aof_check_after_boot(const struct redis_server *server,
                                       const struct strlist *settings,
                                       const struct redis_extent *synced);

/*
 * Returns true if the AOF has the extent of `mark`. Otherwise its files are set aside, and whatever
 * can be loaded of them stays. `was_damaged` says that an earlier start has not loaded that extent,
 * so that a rewrite since then does not have it either. With `has_final_rdb`, the RDB file has all
 * data, so nothing stays of a damaged AOF. That file is never moved. Starting the server empty
 * instead would leave force-promote nothing to choose if most disks are damaged.
 */
bool aof_check(const struct redis_server *server, const struct strlist *settings,
               const struct watermark *mark, bool was_damaged, bool has_final_rdb);

struct aof_probe {
    pid_t server;        /* The caller sets this, and keeps the rest between calls. */
    int server_fd;       /* See aof_files_are_abandoned(). */
    uint64_t generation; /* That of the files that were examined. */
};

/*
 * Compares the AOF at `path` (aof_files.h) with the reply of a running server. Returns 0, -ENOENT
 * if a file is missing or is not the server's, -ENODATA if they are too short, or another -errno.
 * The caller assumes the privileges of the server's user.
 *
 * A failure means nothing if a rewrite has begun or ended since the reply. The files also seem too
 * short if the server has dropped a torn tail while loading, which INFO counts until a rewrite.
 */
[[nodiscard]] int aof_check_running(struct aof_probe *probe, const char *path,
                                    const struct redis_info *info, const struct watermark *mark);

/* Reads all of the last file, and returns true if it has anything but commands. */
bool aof_check_is_malformed(const struct redis_server *server, const struct strlist *settings);

/* Returns true if files that lacked the extent of `mark` were set aside, and are still there. */
bool aof_check_has_kept_files(const struct redis_server *server, const struct watermark *mark);

#endif
