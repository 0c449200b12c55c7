// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Finds a broken link: two members that cannot exchange heartbeats, although a third one exchanges
 * them with both. Each end names the other in its heartbeats, and the third node tells both if they
 * agree. A lost node names nobody, so it is never taken for an end.
 *
 * Some cases still wait for Corosync, because they would need a membership protocol of our own: a
 * failover while the link is between two replicas, neither of which takes the virtual IP then, a
 * second failover, and any after a daemon has restarted or one end has been fenced. The rebooted
 * end stalls Corosync again until it is powered off, which can leave a synchronous successor
 * without a replica's vote. A hang behind a broken link has no second witness, so it counts only
 * after 30 s. A link to a proxy node or a voter is not recognized.
 */
#include "lib/ha/protocol/core/core.h"

/* A link without evidence is forgotten once the ring works this long. */
constexpr int FORGET_MS = 10000;
/* A holder that is vetoed has released the virtual IP after this long. */
constexpr int RELEASE_MS = 1500;

static bool is_missed(const struct protocol *p, const struct protocol_member *m)
{
    return protocol_is_peer(p, m) && !protocol_hears(p, m);
}

/* Returns the only member with which heartbeats fail, or 0. */
static uint32_t find_missed(const struct protocol *p)
{
    const struct protocol_member *first = find_member(p, m, is_missed(p, m));

    return first && !find_member(p, m, m != first && is_missed(p, m)) ? first->id : 0;
}

/* Returns the member that misses `m` and is missed by it, if this node hears both, or else 0. */
static uint32_t find_other_end(const struct protocol *p, const struct protocol_member *m)
{
    const struct protocol_member *other =
        m->peer.missed ? protocol_find_member(p, m->peer.missed) : nullptr;

    if (!other || other->peer.missed != m->id)
        return 0;
    return protocol_hears(p, m) && protocol_hears(p, other) ? other->id : 0;
}

static void record_link(struct protocol *p, uint32_t a, uint32_t b)
{
    p->broken_link.end[0] = a < b ? a : b;
    p->broken_link.end[1] = a < b ? b : a;
    p->broken_link.seen_ms = p->now_ms;
}

const struct protocol_member *protocol_across_broken_link(const struct protocol *p, uint32_t node)
{
    const uint32_t *end = p->broken_link.end;

    if (node != end[0] && node != end[1])
        return nullptr;
    return protocol_find_member(p, end[node == end[0]]);
}

/* Returns true unless this node lacks the heartbeats of `node`, or that one reports such a lack. */
static bool has_all_links(const struct protocol *p, uint32_t node)
{
    const struct protocol_member *m = protocol_find_member(p, node);

    return is_self(p, m) || (protocol_hears(p, m) && !m->peer.missed);
}

/* The evidence ends when one end is excluded or fenced, but the link is what keeps that out. */
static void forget_link(struct protocol *p)
{
    const uint32_t *end = p->broken_link.end;
    bool is_repaired = has_all_links(p, end[0]) && has_all_links(p, end[1]);
    bool lacks_end = find_member(p, m, !m->in_ring && protocol_across_broken_link(p, m->id));

    if (lacks_end || protocol_ring_is_stalled(p, 0))
        p->broken_link.seen_ms = p->now_ms;
    if (is_repaired || has_elapsed(p, p->broken_link.seen_ms, FORGET_MS))
        record_link(p, 0, 0);
}

/* Updates the broken link, and what the heartbeats say about it. VRRP leaves no time to wait. */
void protocol_reconcile_broken_link(struct protocol *p)
{
    uint32_t missed = find_missed(p);

    if (missed && missed != p->broken_link.missed)
        protocol_hasten_heartbeat(p);
    p->broken_link.missed = missed;
    if (p->broken_link.end[0])
        forget_link(p);
    if (!p->broken_link.end[0])
        p->broken_link.since_ms = p->now_ms;
    for_each_member (p, m) {
        uint32_t other_end = find_other_end(p, m);

        if (other_end && other_end != m->peer.other_end)
            protocol_hasten_heartbeat(p);
        m->peer.other_end = other_end;
        if (other_end)
            record_link(p, m->id, other_end);
        else if (missed && m->peer.missed_by == missed && protocol_hears(p, m))
            record_link(p, p->config.self, missed);
    }
}

bool protocol_is_partitioned(const struct protocol *p)
{
    const struct protocol_member *other = protocol_across_broken_link(p, p->config.self);

    if (other && other == protocol_writable_primary(p) && protocol_is_silent(p, other))
        return true;
    return protocol_is_in_minority(p);
}

/* VRRP would take the silence of the other end for the loss of the holder. */
bool protocol_vetoes_vip(const struct protocol *p)
{
    const struct protocol_member *other = protocol_across_broken_link(p, p->config.self);

    if (p->resignation.lacks_large && protocol_writable_primary(p) != local_member(p))
        return true;
    /* By then, the primary's other end has given up the address, and stays out. */
    if (protocol_writable_primary(p) == local_member(p) &&
        has_elapsed(p, p->broken_link.since_ms, RELEASE_MS))
        return protocol_is_partitioned(p);
    if (other && !*p->reachability.state.targets.vip && protocol_is_silent(p, other))
        return true;
    return protocol_is_partitioned(p);
}
