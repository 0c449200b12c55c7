// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Keeps the measurement of the last background save. The state file has one line: "ENDED DURATION
 * BYTES FORKS".
 */
#include "lib/ha/redis_resource/last_save.h"

#include "lib/ha/resource/state_file.h"
#include <inttypes.h>

#define STATE_FILE "last-save"

static struct last_save read_last_save(const struct ocf_context *context)
{
    cleanup_free char *text = state_file_read(context->run_dir, STATE_FILE);
    struct last_save last;

    if (!text || sscanf(text, "%" SCNd64 " %" SCNd64 " %" SCNd64 " %" SCNd64, &last.ended_s,
                        &last.duration_s, &last.bytes, &last.forks) != 4)
        return (struct last_save){.duration_s = -1};
    return last;
}

struct last_save last_save_update(const struct ocf_context *context, const struct redis_info *info)
{
    struct last_save last = read_last_save(context);
    cleanup_free char *text = NULL;
    bool has_saved, has_forked;
    int64_t forks;

    if (!info || info->loading)
        return last;
    forks = info->forks - (info->rdb_saving || info->aof_rewriting ? 1 : 0);
    has_saved = info->rdb_saved_s != last.ended_s;
    has_forked = forks != last.forks;
    if (!has_saved && !has_forked)
        return last;

    /*
     * SAVE, FLUSHALL and a restart also change rdb_last_save_time. They do not fork, and the
     * duration in INFO then belongs to an earlier dataset.
     */
    if (has_saved && (has_forked || info->forks < 0) && info->rdb_last_duration_s >= 0 &&
        info->keys > 0) {
        last.duration_s = info->rdb_last_duration_s;
        last.bytes = info->memory_used;
    }
    last.ended_s = info->rdb_saved_s;
    last.forks = forks;
    text = xasprintf("%" PRId64 " %" PRId64 " %" PRId64 " %" PRId64 "\n", last.ended_s,
                     last.duration_s, last.bytes, last.forks);
    (void)state_file_write(context->run_dir, STATE_FILE, text);
    return last;
}
