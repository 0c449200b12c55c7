// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Computes and publishes the promotion score, by which Pacemaker places the Promoted role. The
 * winner's score is published immediately. Any other is published once it is stable and no
 * transition is in progress, because every change makes Pacemaker compute a new transition, which
 * may restart a healthy server. The values are defined in core/rank.h.
 */
#include "lib/ha/protocol/policy/policy.h"

/*
 * Returns the score of a replica of a working primary. Normally it is not promoted, but a
 * constraint may ask for it, or may ban the target of an automatic switchover.
 */
static int replica_score(const struct protocol *p, const struct protocol_member *primary)
{
    const struct info_snapshot *snapshot = &p->server.snapshot;

    /* The link is not checked for this case, because the primary's demotion breaks it. */
    if (primary->last.move_to == p->config.self)
        return RANK_SCORE_CHOSEN;
    if (!protocol_is_linked(p, primary) || !p->outgoing.eligible)
        return RANK_SCORE_NEVER;
    if (p->reachability.state.is_unfit_as_primary || protocol_awaits_aof(p, &p->outgoing.vote))
        return RANK_SCORE_NEVER;
    if (p->move.to == p->config.self)
        return RANK_SCORE_CHOSEN;
    if (!primary->last.move_to)
        return RANK_SCORE_EQUAL;

    bool is_larger = snapshot->memory_capacity > primary->last.memory_capacity;
    bool has_room = !protocol_cannot_serve(p) && (is_larger || primary->last.has_failed_gate);
    return has_room || !primary->last.writable ? RANK_SCORE_WRITABLE : RANK_SCORE_EQUAL;
}

/* Returns the score of the local primary. */
static int primary_score(const struct protocol *p)
{
    if (protocol_writable_primary(p) != local_member(p) || p->pause.blocked_ms)
        return RANK_SCORE_NEVER;
    /* The score stays positive, so that it keeps the role if a constraint bans the successor. */
    if (protocol_switchover_target_ready(p) || protocol_auto_switchover_target(p))
        return RANK_SCORE_SECOND;
    return RANK_SCORE_CHOSEN;
}

/*
 * Returns the score during an election. If no server is promoted for a while, a constraint probably
 * bans the winner, so servers with the same data become promotable.
 */
static int election_score(struct protocol *p)
{
    uint64_t barred_ms = p->election.since_ms + PROTOCOL_PROMOTE_WAIT_MS;

    if (protocol_own_rank(p) != RANK_SCORE_EQUAL)
        return protocol_own_rank(p);
    protocol_wake_at(p, barred_ms);
    return p->now_ms >= barred_ms ? RANK_SCORE_SECOND : RANK_SCORE_EQUAL;
}

/* Returns true if Pacemaker could promote the local server at all. */
static bool is_promotable(const struct protocol *p)
{
    if (!p->server.answered || p->server.state != MEMBER_SERVER_RESPONDING)
        return false;
    if (p->server.stopping || protocol_is_locked_out(p) || p->config.upstream)
        return false;
    return p->outgoing.priority || !protocol_is_interim_primary(p);
}

/* Returns the score that follows from the present state. */
static int compute_score(struct protocol *p)
{
    const struct protocol_member *primary = protocol_writable_primary(p);

    if (!is_promotable(p))
        return RANK_SCORE_NEVER;
    if (protocol_is_promoting(p))
        return RANK_SCORE_CHOSEN;
    if (!protocol_quorate(p))
        return RANK_SCORE_NEVER;
    if (p->election.in_progress)
        return election_score(p);
    if (protocol_is_primary(p))
        return primary_score(p);
    return primary ? replica_score(p, primary) : RANK_SCORE_NEVER;
}

/* Returns true if all inputs of the score are known, so that it is not about to change again. */
static bool score_is_stable(const struct protocol *p)
{
    if (protocol_is_primary(p)) {
        if (!protocol_has_lease(p))
            return false;
    } else if (protocol_writable_primary(p) == local_member(p)) {
        return false; /* The demotion has not been reported yet. */
    }
    if (p->election.in_progress && p->election.rank.verdict == RANK_WAIT)
        return false;
    if (!protocol_quorate(p) || !protocol_all_reported(p))
        return false;
    return !protocol_primary_unknown(p);
}

/* Returns true if Pacemaker is moving the role in a transition that should not be aborted. */
static bool transition_in_progress(const struct protocol *p)
{
    const struct protocol_member *previous = protocol_last_primary(p);

    if (!p->election.in_progress)
        return !protocol_is_primary(p) && protocol_role_is_moving(p);
    if (!previous)
        return false;
    return previous->in_group && previous->last.yields;
}

/*
 * Returns true if the local server is giving up the winner's score outside an election. The target
 * of a switchover is exempt, because it is detached before the old primary reports that.
 */
static bool is_losing_top_score(const struct protocol *p)
{
    if (p->election.in_progress || p->move.to == p->config.self)
        return false;
    return p->published.score == RANK_SCORE_CHOSEN;
}

/* Returns when a changed score is to be published; 0 means immediately. */
static uint64_t publish_time_ms(const struct protocol *p, int score)
{
    uint64_t since_ms = p->election.in_progress ? p->election.since_ms : p->published.outdated_ms;
    uint64_t delay_ms = p->published.has_score ? PROTOCOL_WAIT_MS : PROTOCOL_FIRST_SCORE_MS;

    if (score == RANK_SCORE_CHOSEN || p->config.upstream)
        return 0;
    if (score_is_stable(p)) {
        if (is_losing_top_score(p))
            return 0;
        if (p->server.state == MEMBER_SERVER_RESPONDING && transition_in_progress(p))
            return since_ms + PROTOCOL_PROMOTE_WAIT_MS;
        if (!p->published.has_score || p->election.in_progress)
            return 0;
    }
    return p->published.outdated_ms + delay_ms;
}

/*
 * Returns true if the primary is only waiting for the end of a stall. A lower score would reach
 * Pacemaker just when it is outdated, and would get a healthy server demoted.
 */
static bool awaits_end_of_stall(const struct protocol *p)
{
    if (protocol_writable_primary(p) != local_member(p) || !is_promotable(p))
        return false;
    return p->pause.blocked_ms && protocol_ring_is_stalled(p, 0);
}

/* Publishes the promotion score if it has changed and the change is due. */
void protocol_reconcile_score(struct protocol *p)
{
    int score = compute_score(p);

    if (p->published.has_score && (score == p->published.score || awaits_end_of_stall(p))) {
        p->published.outdated_ms = 0;
        return;
    }
    if (!p->published.outdated_ms)
        p->published.outdated_ms = p->now_ms;

    uint64_t due_ms = publish_time_ms(p, score);
    if (p->now_ms < due_ms) {
        protocol_wake_at(p, due_ms);
        return;
    }
    protocol_add_effect(p, PROTOCOL_EFFECT_SCORE)->score = score;
    p->published.score = score;
    p->published.has_score = true;
    p->published.outdated_ms = 0;
}
