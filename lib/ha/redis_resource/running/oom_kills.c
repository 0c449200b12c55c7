// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The record outlasts redis-watch, which is restarted together with a replica that was killed.
 */
#include "lib/ha/redis_resource/running/oom_kills.h"

#include "lib/ha/resource/state_file.h"
#include "lib/process/memory.h"
#include <sys/param.h>

#define STATE_FILE   "oom-kills"
#define RESERVED_MAX (INT64_C(512) << 20) /* Corosync alone locks up to 200 MB. */

const struct field oom_kills_fields[] = {
    FIELD("limit", struct oom_kills, limit),
    FIELD("server", struct oom_kills, server_s, .omits_zero = true),
    FIELD("epoch", struct oom_kills, server_epoch, .omits_zero = true),
    FIELD("fork", struct oom_kills, fork_s, .omits_zero = true),
    FIELD("sync", struct oom_kills, sync_s, .omits_zero = true),
    FIELD("stall", struct oom_kills, stall_s, .omits_zero = true),
    FIELD("stalled", struct oom_kills, is_stalled, .omits_zero = true),
    FIELD("swapped", struct oom_kills, swapped, .omits_zero = true),
    {},
};

struct oom_kills oom_kills_load(const struct ocf_context *context)
{
    struct oom_kills kills = {};

    (void)state_record_read(context->run_dir, STATE_FILE, oom_kills_fields, &kills);
    return kills;
}

void oom_kills_save(const struct ocf_context *context, const struct oom_kills *kills)
{
    (void)state_record_write(context->run_dir, STATE_FILE, oom_kills_fields, kills);
}

/* A server inherits the cgroup of Pacemaker, whereas an operator's shell has another. */
int64_t redis_memory_limit(void)
{
    return memory_limit_of_program("pacemakerd");
}

int64_t redis_usable_memory(int64_t memory)
{
    return memory - MIN(memory / 2, RESERVED_MAX);
}
