// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Measures packet loss by the gaps in the numbers of one peer's heartbeats. The result is only
 * shown to the operator. The election never sees it. Corosync's own counters would be too slow,
 * with about one ping a second.
 */
#ifndef RHA_REDIS_WATCH_CORE_LOSS_H
#define RHA_REDIS_WATCH_CORE_LOSS_H

#include <stddef.h>
#include <stdint.h>

#define LOSS_WINDOW 200 /* This many heartbeats arrive in 20 s. */

/* A meter that is all zero has seen no heartbeat yet. */
struct loss_meter {
    uint64_t session, number, heard_ms; /* Of the last heartbeat. */
    uint8_t gaps[LOSS_WINDOW];          /* How many were missing before each recent one. */
    uint64_t received;
    unsigned gap_count, lost; /* These summarize `gaps`. */
    bool is_lossy;
};

/* Records an authenticated heartbeat. Copies and latecomers are ignored. */
void loss_meter_add(struct loss_meter *meter, uint64_t session, uint64_t number, uint64_t now_ms);

/* Returns the share that was lost, or 0 if it is negligible or if the peer has fallen silent. */
unsigned loss_meter_percent(const struct loss_meter *meter, uint64_t now_ms);

#endif
