// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The last times that the kernel killed or stalled the local server, or a fork of it, for lack of
 * memory. redis-watch keeps them in the run directory, and sends them to the other nodes.
 */
#ifndef RHA_LIB_HA_REDIS_RESOURCE_RUNNING_OOM_KILLS_H
#define RHA_LIB_HA_REDIS_RESOURCE_RUNNING_OOM_KILLS_H

#include "lib/base/fields.h"
#include "lib/ocf/ocf.h"

/* The times are Unix times, or 0 if there has been no such kill since the node booted. */
struct oom_kills {
    uint64_t limit; /* The memory that Redis had at the last event, in bytes, or 0. */
    uint64_t server_s, server_epoch;
    uint64_t fork_s;
    uint64_t sync_s;  /* A replica had asked for a full sync when this fork was killed. */
    uint64_t stall_s; /* The server did not respond, and was waiting for memory. */
    bool is_stalled;  /* It still does. */
    uint64_t swapped; /* The bytes of it that were in swap when that began. */
};

extern const struct field oom_kills_fields[];

struct oom_kills oom_kills_load(const struct ocf_context *context);
void oom_kills_save(const struct ocf_context *context, const struct oom_kills *kills);

/* Returns the memory that a server of this node has, or would have if Pacemaker started it. */
int64_t redis_memory_limit(void);

/* Returns the bytes of that memory that the kernel and the cluster's daemons leave to Redis. */
int64_t redis_usable_memory(int64_t memory);

#endif
