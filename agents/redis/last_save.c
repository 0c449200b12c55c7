// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Keeps the measurement of the last background save. The state file has one line:
 * "ENDED DURATION BYTES".
 */
#include "redis/last_save.h"

#include "common/notes.h"
#include <inttypes.h>

#define STATE_FILE "last-save"

static struct last_save read_last_save(const struct ocf_context *context)
{
    cleanup_free char *text = note_read(context->run_dir, STATE_FILE);
    struct last_save last;

    if (!text || sscanf(text, "%" SCNd64 " %" SCNd64 " %" SCNd64, &last.ended_s, &last.duration_s,
                        &last.bytes) != 3)
        return (struct last_save){.duration_s = -1};
    return last;
}

struct last_save last_save_update(const struct ocf_context *context, const struct redis_info *info)
{
    struct last_save last = read_last_save(context);
    cleanup_free char *text = NULL;

    if (!info || info->loading || info->rdb_saved_s == last.ended_s)
        return last;

    /* A restart and FLUSHALL also change rdb_last_save_time, without a background save. */
    last.ended_s = info->rdb_saved_s;
    if (info->rdb_last_duration_s >= 0 && info->keys > 0) {
        last.duration_s = info->rdb_last_duration_s;
        last.bytes = info->memory_used;
    }
    text = xasprintf("%" PRId64 " %" PRId64 " %" PRId64 "\n", last.ended_s, last.duration_s,
                     last.bytes);
    (void)note_write(context->run_dir, STATE_FILE, text);
    return last;
}
