// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The allowances of consecutive samples are not added up. A server that keeps writing faster than
 * the assumed rate has a faster disk, whose stall must still be noticed soon.
 */
#include "agents/redis/watch/monitor/disk_pace.h"

#include <sys/param.h>

/* This is 10 MB/s. A large write also starts a rewrite of the AOF, which shares the disk. */
constexpr uint64_t BYTES_PER_MS = 10000;
constexpr uint64_t ALLOWED_MAX_MS = 30000;

int64_t disk_pace_allowed_ms(uint64_t bytes)
{
    return (int64_t)MIN(bytes / BYTES_PER_MS, ALLOWED_MAX_MS);
}

uint64_t disk_pace_growth(const struct disk_pace *pace, const struct proc_id *server)
{
    uint64_t written = proc_written_bytes(server);

    return pace->written && written > pace->written ? written - pace->written : 0;
}

void disk_pace_sample(struct disk_pace *pace, const struct proc_id *server, int64_t now_ms)
{
    uint64_t written = proc_written_bytes(server);

    if (pace->written && written > pace->written)
        pace->due_ms = MAX(pace->due_ms, now_ms + disk_pace_allowed_ms(written - pace->written));
    pace->written = written;
}
