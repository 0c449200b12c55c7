// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * A replica that has rejected a write from its primary has an incomplete dataset, although its
 * offset is as high as any. It stays out of the election while another server has a better one. If
 * none has, it competes as usual, since the alternative is an outage that brings no write back.
 *
 * The gate does not look for rejected writes, which would double the size of each query. A replica
 * can therefore confirm writes for one more poll. Its vote covers those, and it cannot be proven.
 */
#include "lib/ha/protocol/policy/policy.h"

#include <sys/param.h>

/* Returns true if the server of `m` has a write that the local one may have rejected. */
static bool has_better_dataset(const struct protocol *p, const struct protocol_member *m)
{
    if (is_self(p, m) || !m->fresh || m->last.vote.has_rejected_writes)
        return false;
    if (m->last.server != MEMBER_SERVER_RESPONDING || m->last.link == MEMBER_LINK_SYNCING)
        return false;
    if (m->last.epoch < p->own.epoch)
        return false;
    /* Data that was loaded from disk may lack far more than the rejected writes. */
    if (p->server.live && !m->last.live)
        return false;
    /* Until its position is final, a server may have more than it has reported. */
    return !m->last.final || m->last.offset > p->server.snapshot.complete_offset;
}

/*
 * Withdraws the local server's candidacy from its state message if that is due. Its vote keeps the
 * true offset, because it may have confirmed writes up to there.
 */
void protocol_yield_to_better_dataset(const struct protocol *p, struct redis_state_message *state)
{
    const struct protocol_member *best = nullptr;

    if (!p->server.snapshot.has_rejected_writes || p->election.forced_ms)
        return;
    for_each_member (p, m)
        if (has_better_dataset(p, m) && (!best || m->last.offset > best->last.offset))
            best = m;
    if (!best)
        return;
    state->eligible = false;
    /* The ranking waits for an ineligible server that is ahead. */
    if (p->election.in_progress && p->server.live)
        state->offset =
            MIN(state->offset, MAX(best->last.offset, p->server.snapshot.complete_offset));
}
