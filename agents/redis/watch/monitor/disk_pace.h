// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Says how long a disk may take for what has been written to it. Only a longer wait is a stall.
 */
#ifndef RHA_REDIS_WATCH_MONITOR_DISK_PACE_H
#define RHA_REDIS_WATCH_MONITOR_DISK_PACE_H

#include "lib/process/proc.h"

/* A zeroed struct is ready for use. */
struct disk_pace {
    uint64_t written; /* proc_written_bytes() at the last sample, or 0. */
    int64_t due_ms;   /* Until then, the disk may be at work on the server's writes. */
};

/* Returns the milliseconds that a slow but working disk takes for this many bytes, up to 30 s. */
int64_t disk_pace_allowed_ms(uint64_t bytes);

/* Returns the bytes that the server has written since the last sample, or 0 if that is unknown. */
uint64_t disk_pace_growth(const struct disk_pace *pace, const struct proc_id *server);

/* Updates `due_ms` by what the server has written since the last call. */
void disk_pace_sample(struct disk_pace *pace, const struct proc_id *server, int64_t now_ms);

#endif
