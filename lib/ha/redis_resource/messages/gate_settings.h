// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * What redis-watch tells redis-gate in a request of gate_control.h.
 */
#ifndef RHA_LIB_HA_REDIS_RESOURCE_MESSAGES_GATE_SETTINGS_H
#define RHA_LIB_HA_REDIS_RESOURCE_MESSAGES_GATE_SETTINGS_H

#include "lib/base/fields.h"
#include "lib/redis/info.h"
#include <limits.h>

#define GATE_REPLICAS_MAX 9
#define GATE_KEY_SIZE     32
#define GATE_ADDRESS_SIZE (HOST_SIZE + 16)

/* A request has these settings, and those of login.h. */
struct gate_settings {
    /* These are "HOST PORT" of the local server and of the others, or empty. In a durable epoch,
     * the others have the ports of their gates. */
    char server[GATE_ADDRESS_SIZE], replica[GATE_REPLICAS_MAX][GATE_ADDRESS_SIZE];
    int server_pid; /* The local server's process, or 0 if it is unknown. */
    /* These authenticate connections to the local gate, and to the others. */
    uint8_t key[GATE_KEY_SIZE], replica_key[GATE_REPLICAS_MAX][GATE_KEY_SIZE];
    char manifest[PATH_MAX]; /* That of the local AOF. */
    bool needs_sync;         /* The server does not sync each write to it by itself. */
    bool passes_through;     /* No reply is held. Only the first request to a gate decides this. */
    bool closes_readers;     /* The server is too stale to serve reads as a replica. */
    /* The watermark whose files the server lacked at its start, or 0. */
    uint64_t unloaded_epoch, unloaded_offset;
    /* The rest is as in struct protocol_gate_orders. */
    uint64_t ended, epoch;
    char replid[41];
    bool is_durable, has_abandoned_aof, awaits_work;
    uint32_t required;
    int64_t on_disk;
};

extern const struct field gate_setting_fields[];

#endif
