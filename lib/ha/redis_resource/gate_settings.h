// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * What redis-watch tells redis-gate in a request of gate_control.h.
 */
#ifndef RHA_LIB_HA_REDIS_RESOURCE_GATE_SETTINGS_H
#define RHA_LIB_HA_REDIS_RESOURCE_GATE_SETTINGS_H

#include "lib/base/fields.h"
#include "lib/redis/info.h"

#define GATE_REPLICAS_MAX 9
#define GATE_ADDRESS_SIZE (REDIS_HOST_SIZE + 16)

/* A request has these settings, and those of login.h. */
struct gate_settings {
    /* These are "HOST PORT" of the local server and of the others, or empty. */
    char server[GATE_ADDRESS_SIZE], replica[GATE_REPLICAS_MAX][GATE_ADDRESS_SIZE];
    /* The rest is as in struct protocol_gate_orders. */
    uint64_t ended, epoch;
    char replid[41];
    bool is_durable;
    uint32_t required;
    int64_t on_disk[GATE_REPLICAS_MAX];
};

extern const struct field gate_setting_fields[];

#endif
