// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The protocol suspects a node early, because that costs nothing. An operator should not be alarmed
 * by every lost packet, so a stall counts only once it has lasted.
 */
#include "agents/redis/watch/core/stall.h"

constexpr int LASTING_MS = 500;

const struct protocol_member *stall_across_link(const struct protocol *p,
                                                const struct protocol_member *m)
{
    if (p->now_ms < p->broken_link.since_ms + LASTING_MS)
        return nullptr;
    return protocol_across_broken_link(p, m->id);
}

bool stall_is_caused_by(const struct protocol *p, const struct protocol_member *m)
{
    if (m->id == p->interim_ring.lost)
        return true;
    return protocol_is_silent(p, m) && protocol_ring_is_stalled(p, LASTING_MS);
}

bool stall_excludes_local_node(const struct protocol *p)
{
    const struct redis_timeline *newest = protocol_newest_timeline(p);
    const struct protocol_member *successor = protocol_find_member(p, newest->primary);

    if (!successor || newest->from != p->config.self)
        return false;
    if (p->interim_ring.lost || protocol_writable_primary(p))
        return false;
    return successor->peer.connected && successor->peer.has_entered;
}

bool stall_is_in_progress(const struct protocol *p)
{
    return stall_excludes_local_node(p) ||
           find_with_proxies(p, m, stall_is_caused_by(p, m)) != nullptr;
}
