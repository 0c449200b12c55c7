// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Leading early. When the primary's process has ended by itself, or hangs, the chosen server takes
 * the role at once, if Pacemaker's scheduler says that it will promote that server. So it does
 * when Pacemaker has the primary demoted, and then does something else first. Pacemaker's
 * demotion and promotion follow. Should Pacemaker promote another server after all, the early
 * primary hands over to that one: Pacemaker takes it for a replica, and would never demote it.
 */
#include "protocol/policy/policy.h"

#define SUCCESSOR_MS 30000 /* for a replica to come to hold our data, as long as a demotion has */
#define LATE_MS      100   /* from a demotion to the promotion that Pacemaker planned with it */

bool protocol_role_is_moving(const struct protocol *p)
{
    const struct protocol_member *primary = protocol_writable_primary(p);
    bool early = p->early.promoted || (primary && primary->last.early);

    return p->move.to || ((early || p->election.in_progress) &&
                          p->now_ms < p->election.since_ms + PROTOCOL_BARRED_MS);
}

/*
 * Pacemaker has had the primary demoted, and promotes nobody yet: it may wait until that server is
 * stopped, which takes long with much to save, or started again, if its monitor has failed within
 * the last minutes.
 */
static bool promotion_is_late(struct protocol *p)
{
    const struct protocol_member *m = protocol_find_member(p, protocol_newest_timeline(p)->primary);
    uint64_t late_ms = p->election.since_ms + LATE_MS;

    if (!m || !protocol_is_heard(m) || !(m->last.yields || m->last.server == MEMBER_SERVER_STOPPED))
        return false;
    protocol_wake(p, late_ms);
    return p->now_ms >= late_ms;
}

/* About the end of this epoch, in this ring. */
static bool is_asked(const struct protocol *p)
{
    return p->scheduler.epoch == protocol_newest_timeline(p)->epoch &&
           p->scheduler.ring == p->ring.number;
}

static void ask(struct protocol *p, bool lost)
{
    p->scheduler.epoch = protocol_newest_timeline(p)->epoch;
    p->scheduler.ring = p->ring.number;
    p->scheduler.lost = lost;
    p->scheduler.allows = false;
    protocol_add(p, PROTOCOL_EFFECT_QUERY_SCHEDULER)->number = ++p->scheduler.question;
}

/* Our server is chosen, and Pacemaker has not asked for it. */
void protocol_consider_leading(struct protocol *p)
{
    /* As its own watch saw it, in this ring. After another loss Pacemaker may have to fence first.
     */
    bool failed =
        protocol_primary_is(p, MEMBER_SERVER_GONE) || protocol_primary_is(p, MEMBER_SERVER_HUNG);
    bool chosen = protocol_own_rank(p) == RANK_SCORE_CHOSEN && !protocol_is_primary(p) &&
                  !p->claim.awaited && protocol_may_claim(p);

    p->scheduler.stands = p->scheduler.allows && is_asked(p) &&
                          p->now_ms < p->scheduler.answered_ms + PROTOCOL_WAIT_MS;
    if (!chosen)
        return;
    if (!protocol_is_interim_primary(p)) {
        /* Of two nodes each may be quorate alone. Then only fencing ends the lease of a primary
         * that left, and a promotion that is under way does not wait for that. */
        if (!protocol_meets_quorums(p, p->ring.quorum))
            return;
        /* Pacemaker has asked another node for its promotion. */
        if (find_member(p, m, !is_self(p, m) && m->fresh && m->last.promote_requested))
            return;
        if (!(is_asked(p) && p->scheduler.lost) && !p->scheduler.stands &&
            protocol_newest_timeline(p)->epoch && (failed || promotion_is_late(p)))
            ask(p, true);
        if (!p->scheduler.stands)
            return;
    }
    if (protocol_lease_holds(p))
        protocol_promote_early(p);
}

/* Pacemaker will have the primary demoted for its score. The answer is there by then. */
void protocol_early_prepare(struct protocol *p)
{
    if (p->server.answered && !protocol_is_primary(p) && protocol_newest_timeline(p)->epoch)
        ask(p, false);
}

void protocol_scheduler(struct protocol *p, uint64_t question, bool promotes, bool barred)
{
    if (!barred)
        p->scheduler.barred_ms = 0;
    else if (p->early.promoted && !p->scheduler.barred_ms)
        p->scheduler.barred_ms = p->now_ms;
    if (question != p->scheduler.question && !barred)
        return;
    p->scheduler.allows = promotes && !barred;
    p->scheduler.answered_ms = p->now_ms;
}

/* A primary of Pacemaker's has lost its score by now, and is demoted for that. */
static bool is_stuck(const struct protocol *p)
{
    return protocol_quorate(p) && p->pause.blocked_ms &&
           p->now_ms >= p->pause.blocked_ms + PROTOCOL_WAIT_MS &&
           p->now_ms >= p->ring.since_ms + PROTOCOL_WAIT_MS;
}

void protocol_settle_early(struct protocol *p)
{
    if (!p->early.promoted)
        p->scheduler.barred_ms = 0;
    /* As its demotion would. On waking the server would carry out what waits in its sockets, while
     * another leads. */
    if (p->server.state == MEMBER_SERVER_HUNG && protocol_is_primary(p) &&
        (p->early.promoted || protocol_somebody_claims(p))) {
        protocol_kill(p);
        return;
    }
    if (!p->early.promoted || !protocol_is_idle(p))
        return;
    const struct protocol_member *successor =
        find_member(p, m,
                    m->fresh && (m->last.promote_requested || p->scheduler.barred_ms) &&
                        protocol_can_take_over(p, m));
    /* After `force-promote` the ranks bring the role back, and then it takes writes. */
    bool forced = p->early.interim && p->outgoing.forced;

    if (successor || forced || protocol_is_deposed(p) || is_stuck(p) ||
        (p->scheduler.barred_ms && p->now_ms >= p->scheduler.barred_ms + SUCCESSOR_MS))
        protocol_step_down(p, successor && successor->last.promote_requested ? successor->id : 0);
}
