// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The duration of the server's last background save, and the size of the dataset at that time.
 *
 * INFO reports the duration but not the size, and forgets the duration when the server restarts.
 * Both are therefore kept in the state file `last-save` in the run directory. `redis-ha` uses them
 * to predict whether a save fits in the stop timeout (cli/facts/save_fit.h).
 */
#ifndef RHA_LIB_HA_REDIS_RESOURCE_RUNNING_LAST_SAVE_H
#define RHA_LIB_HA_REDIS_RESOURCE_RUNNING_LAST_SAVE_H

#include "lib/base/privileges.h"
#include "lib/ocf/ocf.h"
#include "lib/redis/info.h"

struct last_save {
    int64_t ended_s;    /* The value of rdb_last_save_time that was last seen. */
    int64_t duration_s; /* Whole seconds, as Redis reports them; -1 if no save was measured. */
    int64_t bytes;      /* The value of used_memory when that save was first seen. */
    int64_t forks;      /* The number of child processes that had ended when it was last read. */
};

/*
 * Records the save that `info` reports, if it is a new one, and returns the latest measurement.
 * `info` may be NULL if the server does not respond. A failure to write the state file is logged.
 */
struct last_save last_save_update(const struct ocf_context *context, const struct redis_info *info);

struct save_place {
    struct privileges user; /* That of the server. */
    const char *directory;
    const char *logfile; /* NULL if the server logs to its standard output. */
};

/*
 * Examines the data directory after a failed save. Returns 0 if nothing is wrong with it, -ENOSPC
 * if it is full, or another -errno if it is not writable. This blocks if a disk is stalled.
 */
[[nodiscard]] int last_save_check_directory(const struct ocf_context *context,
                                            const struct save_place *place, int64_t dataset_bytes);

#endif
