// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Keeps a log of the primary's offsets, and looks up when it passed the offset of a replica.
 */
#include "agents/redis/watch/core/lag.h"

/* The offset in a state message is at most this old: one poll, plus PROTOCOL_STATE_INTERVAL_MS. */
constexpr int OFFSET_AGE_MS = 2000;
constexpr int RATE_MIN_MS = 5000;
constexpr int RATE_MAX_MS = 60000;

/* Drops every other sample of the older half, so that only long lags lose precision. */
static void thin_out(struct lag_log *log)
{
    size_t kept = 0;

    for (size_t i = 0; i < log->count; i++) {
        if (i >= log->count / 2 || i % 2 == 0)
            log->samples[kept++] = log->samples[i];
    }
    log->count = kept;
}

void lag_log_update(struct lag_log *log, const struct protocol *p)
{
    const struct protocol_member *primary = protocol_writable_primary(p);

    if (!primary)
        return;
    if (primary->last.epoch != log->epoch) {
        log->epoch = primary->last.epoch;
        log->count = 0;
    }
    if (log->count && primary->last.offset <= log->samples[log->count - 1].offset)
        return;
    if (log->count == LAG_SAMPLES_MAX)
        thin_out(log);
    log->samples[log->count++] =
        (struct lag_sample){.offset = primary->last.offset, .received_ms = p->now_ms};
}

int64_t lag_log_seconds(const struct lag_log *log, const struct protocol *p,
                        const struct protocol_member *member)
{
    const struct protocol_member *primary = protocol_writable_primary(p);

    if (!primary || member == primary || !member->fresh || member->last.epoch != log->epoch)
        return -1;
    for (size_t i = 0; i < log->count; i++) {
        uint64_t age_ms = p->now_ms - log->samples[i].received_ms;

        if (log->samples[i].offset > member->last.offset)
            return age_ms < OFFSET_AGE_MS ? 0 : (int64_t)(age_ms / 1000);
    }
    return 0;
}

uint64_t lag_log_write_rate(const struct lag_log *log, const struct protocol *p)
{
    for (size_t i = 0; i < log->count; i++) {
        uint64_t age_ms = p->now_ms - log->samples[i].received_ms;

        if (age_ms >= RATE_MIN_MS && age_ms <= RATE_MAX_MS)
            return (log->samples[log->count - 1].offset - log->samples[i].offset) * 1000 / age_ms;
    }
    return 0;
}
