// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Only repeated short gaps count. One long gap is a partition, a firewall or a stall, which have
 * findings of their own.
 */
#include "agents/redis/watch/core/loss.h"

#include <sys/param.h>

constexpr int GAP_MAX = 10;
constexpr int SILENT_MS = 5000;

/* The two thresholds keep a steady loss of a few percent from coming and going. */
constexpr int LOSSY_GAPS = 7;
constexpr int SOUND_GAPS = 1;

void loss_meter_add(struct loss_meter *meter, uint64_t session, uint64_t number, uint64_t now_ms)
{
    uint64_t gap;
    uint8_t *slot;

    if (session != meter->session)
        *meter = (struct loss_meter){.session = session, .number = number};
    if (number <= meter->number)
        return;
    gap = number - meter->number - 1;
    meter->number = number;
    meter->heard_ms = now_ms;

    slot = &meter->gaps[meter->received++ % LOSS_WINDOW];
    meter->lost -= *slot;
    meter->gap_count -= *slot > 0;
    *slot = gap <= GAP_MAX ? (uint8_t)gap : 0;
    meter->lost += *slot;
    meter->gap_count += *slot > 0;

    if (meter->gap_count >= LOSSY_GAPS)
        meter->is_lossy = true;
    else if (meter->gap_count <= SOUND_GAPS)
        meter->is_lossy = false;
}

unsigned loss_meter_percent(const struct loss_meter *meter, uint64_t now_ms)
{
    unsigned sent = (unsigned)MIN(meter->received, LOSS_WINDOW) + meter->lost;

    if (!meter->is_lossy || now_ms > meter->heard_ms + SILENT_MS)
        return 0;
    return (100 * meter->lost + sent - 1) / sent;
}
