// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Early promotion. When the primary has crashed or is hung, the election winner is promoted
 * immediately, provided that Pacemaker's scheduler predicts that promotion. The same applies when
 * Pacemaker has demoted the primary but runs other actions before the promotion. Pacemaker's own
 * demote and promote actions follow later.
 *
 * With requires=quorum, it also applies when the primary's node has left the ring. Pacemaker need
 * not fence that node first, but starts no new transition until the fencing has ended. The claim
 * still waits for the lost primary's lease to expire (rule 5).
 *
 * If Pacemaker promotes a different server after all, the early primary hands over to it. Pacemaker
 * considers the early primary a replica and would never demote it.
 *
 * Only a node whose clock or daemon stands still can outlast its lease. It can get a write
 * confirmed only by replicas that were outside the ring too, which are fewer than half. A node that
 * returns while its fencing is pending is ineligible once the fencer knows of that; a promotion in
 * the seconds before causes a second failover.
 */
#include "lib/ha/protocol/policy/policy.h"

/* A barred early primary waits this long, the time of a demotion, for a successor to catch up. */
constexpr int SUCCESSOR_MS = 30000;
/* Pacemaker normally promotes within this time after a demotion in the same transition. */
constexpr int PROMOTION_DELAY_MS = 100;
/* With requires=quorum, a query that did not lead to a promotion is repeated after this time. */
constexpr int REPEAT_QUERY_MS = 300;

/*
 * Returns true if Pacemaker has demoted the primary but has not promoted a successor in the usual
 * time. It may be waiting for that server to stop, which is slow with a large dataset, or to
 * restart after a recent monitor failure.
 */
static bool promotion_is_late(struct protocol *p)
{
    const struct protocol_member *m = protocol_last_primary(p);
    uint64_t late_ms = p->election.since_ms + PROMOTION_DELAY_MS;

    if (!m || !protocol_has_valid_report(m))
        return false;
    if (!m->last.yields && m->last.server != MEMBER_SERVER_STOPPED)
        return false;
    protocol_wake_at(p, late_ms);
    return p->now_ms >= late_ms;
}

/*
 * Returns true if the primary's own daemon has reported a crash or hang in this ring. After any
 * other kind of failure, Pacemaker may have to fence first.
 */
static bool primary_has_failed(const struct protocol *p)
{
    return protocol_primary_is(p, MEMBER_SERVER_GONE) || protocol_primary_is(p, MEMBER_SERVER_HUNG);
}

/* Returns true if the primary's node has left the ring, and may be replaced without fencing. */
static bool primary_node_is_lost(const struct protocol *p)
{
    const struct protocol_member *m = protocol_last_primary(p);

    if (!p->config.requires_quorum)
        return false;
    /* A ring that is quorate with fewer nodes than expected shows that the votes have changed. */
    if (p->ring.count < p->ring.quorum)
        return false;
    return m && !m->in_ring;
}

/* Returns true if the last scheduler query was made in the present epoch and ring. */
static bool query_is_current(const struct protocol *p)
{
    return p->scheduler.epoch == newest_epoch(p) && p->scheduler.ring == p->ring.number;
}

/* Queries whether Pacemaker would promote the local server. */
static void query_scheduler(struct protocol *p, bool primary_lost)
{
    p->scheduler.epoch = newest_epoch(p);
    p->scheduler.ring = p->ring.number;
    p->scheduler.primary_lost = primary_lost;
    p->scheduler.will_promote = false;
    p->scheduler.replied_ms = 0;
    protocol_add_effect(p, PROTOCOL_EFFECT_QUERY_SCHEDULER)->number = ++p->scheduler.query_id;
}

/* Returns true if the scheduler has recently predicted the local server's promotion. */
static bool has_scheduler_approval(const struct protocol *p)
{
    if (!p->scheduler.will_promote || !query_is_current(p))
        return false;
    return !has_elapsed(p, p->scheduler.replied_ms, PROTOCOL_WAIT_MS);
}

/*
 * Returns true if it is time to repeat the query. The CIB is incomplete while a new DC collects the
 * nodes' status, and Pacemaker's own promotion may be as far away as the end of a fencing.
 */
static bool query_must_be_repeated(struct protocol *p)
{
    uint64_t due_ms = p->scheduler.replied_ms + REPEAT_QUERY_MS;

    if (!p->config.requires_quorum || !p->scheduler.replied_ms)
        return false;
    protocol_wake_at(p, due_ms);
    return p->now_ms >= due_ms;
}

/* Returns true if the scheduler should be queried, which is normally once per loss of a primary. */
static bool needs_query(struct protocol *p)
{
    bool already_queried = query_is_current(p) && p->scheduler.primary_lost;

    if (!newest_epoch(p) || p->election.is_suspended)
        return false;
    if (already_queried && !query_must_be_repeated(p))
        return false;
    return primary_has_failed(p) || primary_node_is_lost(p) || promotion_is_late(p);
}

/* Returns true if Pacemaker has sent a promote request to another node. */
static bool peer_has_promote_request(const struct protocol *p)
{
    for_each_member (p, m) {
        if (is_self(p, m))
            continue;
        if (m->fresh && m->last.promote_requested)
            return true;
    }
    return false;
}

/* Returns true if early promotion is safe and approved, and queries the scheduler if needed. */
static bool early_promotion_is_allowed(struct protocol *p)
{
    /*
     * In a two-node cluster each node may be quorate by itself. Only fencing then ends the lease of
     * an absent primary (rule 5), and an early promotion would not wait for it.
     */
    if (!protocol_intersects_quorums(p, p->ring.quorum))
        return false;
    if (peer_has_promote_request(p))
        return false;
    if (p->scheduler.approval_valid)
        return true;
    if (needs_query(p))
        query_scheduler(p, true);
    return false;
}

/* In a standby or a shutdown, the handover is the first sign that a successor will be needed. */
static void anticipate_handover(struct protocol *p)
{
    const struct protocol_member *primary = protocol_writable_primary(p);
    bool is_due = primary && primary->last.moving && !p->move.to;

    if (is_due && !p->scheduler.is_for_handover)
        protocol_prepare_early_promotion(p);
    p->scheduler.is_for_handover = is_due;
}

/*
 * Starts a claim if the local server has won the election and Pacemaker has not requested its
 * promotion yet. An interim primary accepts no writes and needs no approval.
 */
void protocol_consider_early_promotion(struct protocol *p)
{
    anticipate_handover(p);
    p->scheduler.approval_valid = has_scheduler_approval(p);
    if (protocol_own_rank(p) != RANK_SCORE_CHOSEN || protocol_is_primary(p))
        return;
    if (p->claim.request_pending || !protocol_may_claim(p))
        return;
    if (!protocol_is_interim_primary(p) && !early_promotion_is_allowed(p))
        return;
    if (protocol_has_lease(p))
        protocol_start_claim(p);
}

/*
 * Queries the scheduler as soon as the operator names the local server as switchover target, so
 * that the reply is available by the time Pacemaker has demoted the primary.
 */
void protocol_prepare_early_promotion(struct protocol *p)
{
    bool is_replica = p->server.answered && !protocol_is_primary(p);

    if (is_replica && newest_epoch(p))
        query_scheduler(p, false);
}

/*
 * Records the scheduler's reply. A reply to an older query is ignored, but `barred`, which means
 * that a constraint forbids the local server's promotion, arrives without a query.
 */
void protocol_on_scheduler(struct protocol *p, uint64_t query_id, bool promotes, bool barred)
{
    if (!barred)
        p->scheduler.barred_ms = 0;
    else if (p->early.promoted && !p->scheduler.barred_ms)
        p->scheduler.barred_ms = p->now_ms;
    if (query_id != p->scheduler.query_id && !barred)
        return;
    p->scheduler.will_promote = promotes && !barred;
    p->scheduler.replied_ms = p->now_ms;
}

/*
 * Returns true if the primary has been unable to write for a second in a stable, quorate ring. A
 * primary known to Pacemaker would have lost its score by now and be demoted.
 */
static bool is_stuck(const struct protocol *p)
{
    if (!protocol_quorate(p) || !p->pause.blocked_ms)
        return false;
    /* The ring is not stable if it had to be probed within that time. */
    if (p->interim_ring.lost || !has_elapsed(p, p->heartbeat.probe_due_ms, PROTOCOL_WAIT_MS))
        return false;
    return has_elapsed(p, p->pause.blocked_ms, PROTOCOL_WAIT_MS) &&
           has_elapsed(p, p->ring.since_ms, PROTOCOL_WAIT_MS);
}

/*
 * Rule 5: returns true if the local primary is hung and must be killed, as a demotion would do.
 * Otherwise it would execute queued writes when it resumed, alongside the new primary. A daemon
 * that resumes from a freeze may thus kill a server that responds again.
 */
static bool must_kill_hung_primary(const struct protocol *p)
{
    if (p->server.state != MEMBER_SERVER_HUNG || !protocol_is_primary(p))
        return false;
    return p->early.promoted || protocol_peer_claims(p);
}

/*
 * Returns true if the early primary should hand over to `m`, because Pacemaker wants to promote `m`
 * or will never promote the local server. An interim primary does not wait for that after
 * the loss of a node, whose fencing would keep the cluster read-only.
 */
static bool is_successor(const struct protocol *p, const struct protocol_member *m)
{
    if (!m->fresh || !protocol_can_take_over(p, m))
        return false;
    if (p->early.interim && p->config.requires_quorum && find_member(p, lost, lost->left))
        return true;
    return m->last.promote_requested || p->scheduler.barred_ms;
}

/* Returns true if the early primary must step down even though it has no successor. */
static bool must_step_down(const struct protocol *p)
{
    /* After force-promote, an interim primary is elected again and then accepts writes. */
    if (p->early.interim && p->outgoing.forced)
        return true;
    if (protocol_is_deposed(p) || is_stuck(p) || p->config.upstream)
        return true;
    return p->scheduler.barred_ms && has_elapsed(p, p->scheduler.barred_ms, SUCCESSOR_MS);
}

/* Demotes or kills a primary in the situations in which Pacemaker would not, or not in time. */
void protocol_reconcile_early_primary(struct protocol *p)
{
    if (!p->early.promoted)
        p->scheduler.barred_ms = 0;
    if (must_kill_hung_primary(p)) {
        protocol_kill(p);
        return;
    }
    if (!p->early.promoted || !protocol_is_idle(p))
        return;

    const struct protocol_member *successor = find_member(p, m, is_successor(p, m));
    if (successor && successor->last.promote_requested)
        protocol_step_down(p, successor->id);
    else if (successor || must_step_down(p))
        protocol_step_down(p, 0);
}
