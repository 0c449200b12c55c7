// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Derives the cause of the next promotion from how the previous primary has lost its role.
 */
#include "agents/redis/watch/core/history_private.h"

/*
 * Returns true if the last primary gave up its role voluntarily. A restart makes the last primary
 * forget its handover, so that is remembered for the election.
 */
static bool has_primary_handed_over(const struct history *h, const struct protocol *p)
{
    const struct protocol_member *m = protocol_find_member(p, protocol_newest_timeline(p)->primary);

    if (!m)
        return false;
    if (m->last.yields)
        return true;
    return h->primary_handed_over && p->election.in_progress && !m->last.live;
}

/*
 * Remembers why the primary has requested an automatic switchover. Its state after the demotion
 * does not show that: a server may be full without that being the reason for its demotion.
 */
static void track_switchover_request(struct history *h, const struct protocol *p)
{
    const struct redis_timeline *newest = protocol_newest_timeline(p);
    const struct protocol_member *m = protocol_find_member(p, newest->primary);

    if (!m || m->last.role != MEMBER_ROLE_PRIMARY)
        return;
    if (!m->last.move_to || !m->last.full) {
        /* A request also ends when the handover begins, which does not withdraw it. */
        if (m->last.writable && !m->last.moving)
            h->requesting_epoch = 0;
        return;
    }
    h->requesting_epoch = newest->epoch;
    if (m->last.has_failed_gate)
        h->requested_cause = REDIS_CAUSE_GATE;
    else if (display_of(h, p, m)->diagnostics.unreachable_ms ||
             m->last.reachability.is_unfit_as_primary)
        h->requested_cause = REDIS_CAUSE_UNREACHABLE;
    else
        h->requested_cause = REDIS_CAUSE_FULL;
}

static void track_primary_failure(struct history *h, const struct protocol *p)
{
    bool has_recovered = p->server.answered && p->server.live;

    if (p->pause.must_kill && protocol_is_primary(p))
        h->was_killed = true;
    else if (has_recovered)
        h->was_killed = false;

    if (!p->election.in_progress) {
        h->primary_hung = false;
        h->primary_crashed = false;
    }
    if (protocol_primary_is(p, MEMBER_SERVER_HUNG))
        h->primary_hung = true;
    if (protocol_primary_is(p, MEMBER_SERVER_GONE))
        h->primary_crashed = true;
    h->primary_handed_over = has_primary_handed_over(h, p);
}

void history_track_cause(struct history *h, const struct protocol *p)
{
    track_switchover_request(h, p);
    track_primary_failure(h, p);
}

void history_expect_restore(struct history *h, uint64_t paused_ms)
{
    h->is_restoring = true;
    h->outage_start_ms = paused_ms;
}

enum redis_cause history_promotion_cause(const struct history *h, const struct protocol *p)
{
    const struct redis_timeline *newest = protocol_newest_timeline(p);
    const struct protocol_member *previous = protocol_find_member(p, newest->primary);

    if (h->is_restoring)
        return REDIS_CAUSE_STARTED;
    if (p->outgoing.forced)
        return REDIS_CAUSE_FORCED;
    if (newest->upstream)
        return REDIS_CAUSE_TAKEOVER;
    if (p->startup.has_expired)
        return REDIS_CAUSE_STARTED;
    if (newest->epoch && protocol_find_holder(p, newest->primary)->written_off)
        return REDIS_CAUSE_FORCED;
    if (!previous)
        return newest->epoch ? REDIS_CAUSE_LOST : REDIS_CAUSE_FIRST;
    if (protocol_is_primary(p))
        return p->claim.change_after == newest->epoch ? REDIS_CAUSE_RECONFIGURED
                                                      : REDIS_CAUSE_STAYED;

    bool left_during_outage =
        h->outage_start_ms && history_of(h, p, previous)->left_s > h->record.served_s;
    bool outage_was_unobserved = !h->outage_start_ms && !previous->last.live;
    bool was_stopped = previous->last.server == MEMBER_SERVER_STOPPED && !h->primary_crashed;

    if (protocol_has_resigned(p, previous))
        return protocol_across_broken_link(p, previous->id) ? REDIS_CAUSE_CRASHED
                                                            : REDIS_CAUSE_DETACHED;
    if (!previous->in_ring || left_during_outage)
        return REDIS_CAUSE_LOST;
    if (outage_was_unobserved && !h->has_lost_link)
        return REDIS_CAUSE_STARTED;
    if (outage_was_unobserved && !h->primary_crashed)
        return REDIS_CAUSE_FIRST; /* Only this daemon has restarted, so the cause is unknown. */
    if (h->primary_hung)
        return REDIS_CAUSE_HUNG;
    if (display_of(h, p, previous)->killed)
        return REDIS_CAUSE_KILLED;
    if (h->primary_handed_over && h->requesting_epoch == newest->epoch)
        return h->requested_cause;
    if (h->primary_handed_over || was_stopped)
        return REDIS_CAUSE_MOVED;
    return previous->last.live ? REDIS_CAUSE_DETACHED : REDIS_CAUSE_CRASHED;
}

uint64_t history_find_oom_limit(const struct history *h, const struct protocol *p)
{
    const struct redis_timeline *newest = protocol_newest_timeline(p);
    const struct protocol_member *previous = protocol_find_member(p, newest->primary);
    const struct oom_kills *kills = previous ? &display_of(h, p, previous)->oom : nullptr;

    return kills && kills->server_s && kills->server_epoch == newest->epoch ? kills->limit : 0;
}
