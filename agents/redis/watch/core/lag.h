// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Measures replication lag in seconds: the age of the oldest write that a replica lacks. Every node
 * derives it from the offsets in the state messages, so it needs no synchronized clocks.
 *
 * No decision of the protocol depends on it. The module does no I/O, and a zeroed struct lag_log is
 * ready for use.
 */
#ifndef RHA_REDIS_WATCH_CORE_LAG_H
#define RHA_REDIS_WATCH_CORE_LAG_H

#include "lib/ha/protocol/protocol.h"

#define LAG_SAMPLES_MAX 256

/* The offsets that the present primary has reported, in ascending order. */
struct lag_log {
    uint64_t epoch;
    size_t count;
    struct lag_sample {
        uint64_t offset;
        uint64_t received_ms;
    } samples[LAG_SAMPLES_MAX];
};

/* Records the primary's offset if it has advanced. This must be called after each event. */
void lag_log_update(struct lag_log *log, const struct protocol *protocol);

/*
 * Returns the lag of a member in seconds, or -1 if it is unknown or the member is the primary. Lag
 * below two seconds cannot be distinguished from the age of the member's report, and is returned as
 * 0. The result is a lower bound if the lag began before the primary's promotion or this daemon's
 * start.
 */
int64_t lag_log_seconds(const struct lag_log *log, const struct protocol *protocol,
                        const struct protocol_member *member);

/* Returns the primary's writes in bytes per second, averaged over the last 5 to 60 s, or 0. */
uint64_t lag_log_write_rate(const struct lag_log *log, const struct protocol *protocol);

#endif
