// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Decides when a primary resigns, which it does if it cannot serve and corosync cannot be relied on
 * to replace it. Its heartbeats then ask the others to treat it as silent. Its lease expires, its
 * node gives up the virtual IP, and the replicas enter an interim ring, all by the usual rules.
 *
 * The election does not wait for a primary that has resigned, but the promotion quorum still has to
 * prove the successor. An automatic switchover is no alternative, because it needs changes to the
 * CIB, whose messages are large. These limits remain:
 *
 * - A primary without progress also resigns in maintenance mode, or if all others are banned.
 *   Nobody is promoted, so writes pause for 10 s in every 70 s.
 * - Without node_down_after, nothing resigns, and writes stop if Corosync excludes the primary.
 * - If large requests vanish but large heartbeats arrive, the role stays.
 * - While large packets vanish, Corosync may later exclude a healthy node, including the
 *   successor's. The virtual IP can then move to the faulty one, if large heartbeats still reach it
 *   or its daemon has restarted.
 */
#include "lib/ha/protocol/policy/policy.h"

#include <sys/param.h>

constexpr int STALL_MS = 300; /* Corosync must have delivered nothing for this long. */
/* A server whose last INFO is older is busy, or waits for its disk. */
constexpr int RESPONSIVE_MS = 1000;
/* A replica is idle after this time without a byte from its primary. */
constexpr int IDLE_MS = 2500;
constexpr int STARVED_MS = 1500; /* The replicas must then lack writes for this long. */
/* The others get this long to replace a primary that is running. */
constexpr int ELECTION_MS = 10000;
constexpr int COOLDOWN_MS = 60000; /* No running primary resigns this soon after any other has. */

static bool is_responsive(const struct protocol *p)
{
    if (!p->server.answered || p->server.state != MEMBER_SERVER_RESPONDING)
        return false;
    return !p->server.replies_busy && !has_elapsed(p, p->server.snapshot_ms, RESPONSIVE_MS);
}

/* Returns true if the local server is a replica that would apply a write at once. */
static bool awaits_writes(const struct protocol *p)
{
    const struct protocol_member *primary = protocol_writable_primary(p);

    return primary && is_responsive(p) && protocol_is_linked(p, primary);
}

/* A part of a large value counts as progress, although it does not advance the offset. */
static void track_idleness(struct protocol *p)
{
    uint64_t received = MAX(p->own.offset, p->server.snapshot.received_offset);

    if (!awaits_writes(p) || received != p->resignation.received)
        p->resignation.active_ms = p->now_ms;
    p->resignation.received = received;
    p->resignation.idle_offset = has_elapsed(p, p->resignation.active_ms, IDLE_MS) ? received : 0;
}

/* Returns true if a healthy replica gets no writes, because of the network. */
static bool is_starved(const struct protocol *p, const struct protocol_member *m)
{
    bool lacks_writes = m->peer.idle_offset && m->peer.idle_offset < p->own.offset;

    return lacks_writes && protocol_hears(p, m) && protocol_may_confirm(p, m);
}

static bool has_large_copy(const struct protocol *p, const struct protocol_member *m)
{
    return m->peer.large_ms && !has_elapsed(p, m->peer.large_ms, IDLE_MS);
}

/*
 * Returns true if a replica receives large packets, while its own have stopped arriving here. Large
 * requests then vanish too, which the gate cannot notice.
 */
static bool receives_more(const struct protocol *p, const struct protocol_member *m)
{
    if (!m->peer.receives_large || !m->peer.large_ms || has_large_copy(p, m))
        return false;
    return protocol_hears(p, m) && protocol_may_confirm(p, m);
}

/* Returns true if the replicas that pass `test` are a majority, and could continue alone. */
static bool has_majority(const struct protocol *p,
                         bool (*test)(const struct protocol *, const struct protocol_member *))
{
    const struct quorum_servers *servers = newest_servers(p);

    if (!servers->count || p->role.state != PROTOCOL_PRIMARY || !is_responsive(p))
        return false;
    if (protocol_count_servers(p, servers, test) < quorum_majority(servers))
        return false;
    return find_member(p, m, test(p, m) && protocol_can_take_over(p, m) && !m->last.full);
}

static bool is_cooling_down(const struct protocol *p)
{
    return p->resignation.seen_ms && !has_elapsed(p, p->resignation.seen_ms, COOLDOWN_MS);
}

static bool lacks_progress(const struct protocol *p)
{
    bool starves_replicas = p->gate.is_stalled && has_elapsed(p, p->resignation.fed_ms, STARVED_MS);

    if (p->resignation.reason == PROTOCOL_RESIGNED_NO_PROGRESS)
        return !has_elapsed(p, p->resignation.since_ms, ELECTION_MS);
    if (!starves_replicas && !has_elapsed(p, p->resignation.reached_ms, STARVED_MS))
        return false;
    /* Without a limit on the lease there is no interim ring. isolation.c covers a blocked port. */
    if (p->lease.limit_ms == UINT64_MAX || p->reachability.state.is_unfit_as_primary)
        return false;
    return !is_cooling_down(p);
}

/* Returns true if the primary has failed, and a broken link keeps corosync from reporting that. */
static bool has_failed_unreported(const struct protocol *p)
{
    const struct protocol_member *other = protocol_across_broken_link(p, p->config.self);

    if (!p->heartbeat.allows_interim_ring || !protocol_ring_is_stalled(p, STALL_MS))
        return false;
    if (p->resignation.reason == PROTOCOL_RESIGNED_FAILED)
        return true;
    if (p->primary != local_member(p) || !other || !protocol_is_silent(p, other))
        return false;
    return !p->interim_ring.lost &&
           (has_exited(p->server.state) || p->server.state == MEMBER_SERVER_HUNG);
}

/*
 * The cause of a resignation may outlast it, and would then hit the clients of the local HAProxy.
 */
static void track_large_input(struct protocol *p)
{
    if (!p->config.synchronous || find_member(p, m, has_large_copy(p, m)))
        p->resignation.lacks_large = false;
    else if (p->resignation.reason == PROTOCOL_RESIGNED_NO_PROGRESS)
        p->resignation.lacks_large = find_member(p, m, m->peer.large_ms);
}

/* Begins or ends the resignation of the local primary. */
void protocol_reconcile_resignation(struct protocol *p)
{
    enum protocol_resignation reason = PROTOCOL_NOT_RESIGNED;

    track_idleness(p);
    p->resignation.receives_large =
        awaits_writes(p) && find_member(p, m, m != p->primary && has_large_copy(p, m));
    if (!has_majority(p, is_starved))
        p->resignation.fed_ms = p->now_ms;
    if (!has_majority(p, receives_more))
        p->resignation.reached_ms = p->now_ms;
    if (lacks_progress(p))
        reason = PROTOCOL_RESIGNED_NO_PROGRESS;
    else if (has_failed_unreported(p))
        reason = PROTOCOL_RESIGNED_FAILED;
    if (reason || find_member(p, m, protocol_has_resigned(p, m)))
        p->resignation.seen_ms = p->now_ms;
    if (reason != p->resignation.reason)
        p->resignation.since_ms = p->now_ms;
    p->resignation.reason = reason;
    track_large_input(p);
}
