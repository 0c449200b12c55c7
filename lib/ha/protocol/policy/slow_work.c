// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * One command can keep a server from confirming anything for many seconds: it must be received,
 * executed and synced. Each node reports whether it sees such work go on, and the primary's gate
 * then holds its replies instead of closing the clients.
 */
#include "lib/ha/protocol/policy/policy.h"

constexpr int SLOW_MS = 500; /* Shorter work is not worth a message. */
/* This is a few polls. A large write that has not grown for so long has stopped arriving. */
constexpr int RECEIVED_MS = 1000;

/* Follows each snapshot. A replica applies a value or a transaction only once it is complete. */
void protocol_track_work(struct protocol *p)
{
    const struct info_snapshot *snapshot = &p->server.snapshot;

    if (snapshot->offset != p->work.applied || snapshot->received_offset <= snapshot->offset)
        p->work.applied_ms = p->now_ms;
    if (snapshot->received_offset != p->work.received)
        p->work.received_ms = p->now_ms;
    p->work.applied = snapshot->offset;
    p->work.received = snapshot->received_offset;
}

static bool is_receiving(const struct protocol *p)
{
    return p->work.received_ms >= p->work.applied_ms + SLOW_MS &&
           !has_elapsed(p, p->work.received_ms, RECEIVED_MS);
}

/* `is_busy` is as in the state message. A server that uses no CPU meanwhile counts as silent. */
bool protocol_is_at_work(const struct protocol *p, bool is_busy)
{
    if (!newest_servers(p)->count || p->server.silent || protocol_gate_awaits_disk(p))
        return false;
    return is_busy || is_receiving(p) || p->gate.syncing_ms >= SLOW_MS;
}
