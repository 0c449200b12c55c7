// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The state of synchronous mode on one node. redis-gate reports it to its redis-watch, which passes
 * it on to the other nodes and to redis-ha, always as the same line of text.
 */
#ifndef RHA_LIB_HA_REDIS_RESOURCE_MESSAGES_GATE_STATUS_H
#define RHA_LIB_HA_REDIS_RESOURCE_MESSAGES_GATE_STATUS_H

#include <stdint.h>

/* With fewer servers, the failure of any one would stop all writes. */
#define SYNCHRONOUS_SERVERS_MIN 3
#define GATE_PORT_OFFSET        10000 /* The default gate_port is this far above the server's. */
#define GATE_PROBLEM_SIZE       160

enum gate_state {
    GATE_OFF,      /* The mode is off on this node, or the node has not reported otherwise. */
    GATE_REFUSED,  /* The parameter is set, but the layout does not allow it. No gate runs. */
    GATE_STARTING, /* The gate is being started or restarted. */
    GATE_FAILED,   /* The gate cannot be kept running, or cannot query its server. */
    GATE_STANDBY,  /* The gate is running, and has no epoch to serve. It may relay readers. */
    GATE_OPEN,     /* The gate relays clients to its primary. */
    GATE_STALLED,  /* Replicas have not confirmed in time, so the gate closes all clients. */
    GATE_STATES
};

struct gate_status {
    enum gate_state state;
    int port;
    uint32_t required; /* The number of replicas that must confirm a write. */
    uint32_t linked;   /* The replicas that respond to the gate and replicate from its server. */
    uint32_t clients;
    uint64_t oldest_held_us; /* The age of the oldest held reply, or 0 if none is held. */
    /* These count from the start of the gate. Replies that were read together are one hold. */
    uint64_t holds;      /* Holds that were released. */
    uint64_t held_us;    /* The sum of their durations, which is the added latency. */
    uint64_t unanswered; /* Clients that were closed while a reply was held. */
    /* The age of this status on the reporting node. Nodes send it every second. */
    uint64_t age_ms;
    bool misses_primary; /* The primary's gate is open, but this node cannot connect to it. */
    /* These are as in struct protocol_gate. */
    uint64_t ended, released_epoch, released_offset, watermark_epoch;
    bool syncs_aof; /* This is false for a gate of release 3.1.0, which reports none of the next. */
    /* How long the disk has been at work on the present sync, and the bytes that it involves. */
    uint64_t syncing_ms, syncing_bytes;
    uint64_t syncs, synced_us; /* The completed syncs, and the sum of their durations. */
    uint64_t recent_sync_us;   /* A moving average of the last ones. */
    bool passes_through;       /* It holds no reply. redis-watch reports such a gate as GATE_OFF. */
    /* redis-watch adds whether only nodes reach the server's ports, or else an errno value or 0. */
    bool is_filtered;
    int filter_error;
    /* Why the gate has failed, or why it cannot query a replica. This may be empty. */
    char problem[GATE_PROBLEM_SIZE];
};

/* The keyword of each enum gate_state. */
extern const char *const gate_state_names[];

/* Formats a status as one line without a newline. The caller frees it. */
char *gate_status_write(const struct gate_status *status);

/* Parses an untrusted line. Returns false, and leaves *status unchanged, if it is malformed. */
bool gate_status_read(const char *line, struct gate_status *status);

#endif
