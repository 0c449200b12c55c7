// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The promotion score, by which Pacemaker moves the role. One rule says when a score goes out: the
 * chosen server's at once, any other once it is known and Pacemaker has no plan under way. Each
 * change has it plan anew, and by that plan it may restart a server that is well. The numbers are
 * in core/rank.h.
 */
#include "protocol/policy/policy.h"

/* A linked replica beside a sound primary: not by itself, but an operator's rule may ask for it, or
 * bar the heir of a primary that takes no writes. */
static int standby_score(const struct protocol *p, const struct protocol_member *primary)
{
    const struct info_snapshot *snapshot = &p->server.snapshot;

    if (primary->last.move_to == p->config.self) /* its demotion ends the link */
        return RANK_SCORE_CHOSEN;
    if (!protocol_is_linked(p, primary) || !snapshot->eligible)
        return RANK_SCORE_NEVER;
    if (p->move.to == p->config.self)
        return RANK_SCORE_CHOSEN;
    bool better = !snapshot->full && snapshot->memory_capacity > primary->last.memory_capacity;
    return primary->last.move_to && (better || !primary->last.writable) ? RANK_SCORE_ABLE
                                                                        : RANK_SCORE_EQUAL;
}

static int election_score(struct protocol *p)
{
    uint64_t barred_ms = p->election.since_ms + PROTOCOL_BARRED_MS;

    if (protocol_own_rank(p) != RANK_SCORE_EQUAL)
        return protocol_own_rank(p);
    /* A rule of the operator's may bar the chosen one: it shows in that nobody is promoted. */
    protocol_wake(p, barred_ms);
    return p->now_ms >= barred_ms ? RANK_SCORE_SECOND : RANK_SCORE_EQUAL;
}

/* By what is known now. */
static int find_score(struct protocol *p)
{
    const struct protocol_member *primary = protocol_writable_primary(p);

    if (!p->server.answered || p->server.stopping || p->server.state != MEMBER_SERVER_RESPONDING ||
        protocol_is_shut(p) || (protocol_is_interim_primary(p) && !p->outgoing.priority))
        return RANK_SCORE_NEVER;
    if (protocol_is_promoting(p))
        return RANK_SCORE_CHOSEN;
    if (!protocol_quorate(p))
        return RANK_SCORE_NEVER;
    if (p->election.in_progress)
        return election_score(p);
    if (!protocol_is_primary(p))
        return primary ? standby_score(p, primary) : RANK_SCORE_NEVER;
    if (!primary || !is_self(p, primary) || p->pause.blocked_ms)
        return RANK_SCORE_NEVER;
    /* It keeps the role if a rule bars the one that is to lead. */
    return protocol_is_moving_away(p) || protocol_auto_switchover_target(p) ? RANK_SCORE_SECOND
                                                                            : RANK_SCORE_CHOSEN;
}

/* Is all known that a score follows from? Else it may be another in a moment. */
static bool is_known(const struct protocol *p)
{
    const struct protocol_member *primary = protocol_writable_primary(p);

    if (protocol_is_primary(p) ? !protocol_lease_holds(p) : primary && is_self(p, primary))
        return false;
    return protocol_quorate(p) && protocol_everybody_heard(p) && !protocol_primary_unknown(p) &&
           !(p->election.in_progress && p->election.rank.verdict == RANK_WAIT);
}

/* Pacemaker has had the last primary demoted, or is to move the role, and promotes by that plan. */
static bool is_planned(const struct protocol *p)
{
    const struct protocol_member *last =
        protocol_find_member(p, protocol_newest_timeline(p)->primary);

    if (p->election.in_progress)
        return last && last->in_group && last->last.yields;
    return !protocol_is_primary(p) && protocol_role_is_moving(p);
}

/* The rule of above: when this score is to go out. */
static uint64_t find_due(const struct protocol *p, int score)
{
    bool known = is_known(p), answers = p->server.state == MEMBER_SERVER_RESPONDING;
    uint64_t since_ms = p->election.in_progress ? p->election.since_ms : p->published.differs_ms;

    /* The heir of a planned change is detached from the old primary before that says so. */
    bool inherits = p->move.to == p->config.self;

    if (score == RANK_SCORE_CHOSEN ||
        (known && !p->election.in_progress && !inherits && p->published.score == RANK_SCORE_CHOSEN))
        return 0;
    if (known && answers && is_planned(p))
        return since_ms + PROTOCOL_BARRED_MS;
    if (known && (!p->published.has_score || p->election.in_progress))
        return 0;
    return p->published.differs_ms +
           (p->published.has_score ? PROTOCOL_WAIT_MS : PROTOCOL_UNKNOWN_MS);
}

void protocol_settle_score(struct protocol *p)
{
    int score = find_score(p);

    if (p->published.has_score && score == p->published.score) {
        p->published.differs_ms = 0;
        return;
    }
    if (!p->published.differs_ms)
        p->published.differs_ms = p->now_ms;
    uint64_t due_ms = find_due(p, score);
    if (p->now_ms < due_ms) {
        protocol_wake(p, due_ms);
        return;
    }
    protocol_add(p, PROTOCOL_EFFECT_SCORE)->score = score;
    p->published.score = score;
    p->published.has_score = true;
    p->published.differs_ms = 0;
}
