// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * A quorate ring without a sound primary: every server is sealed, then all are ranked.
 */
#include "protocol/core/core.h"

#include <string.h>

#define UNWATCHED_MS 30000 /* for a server at work whose watch does not run */

/*
 * A seal that was told before the epoch was over says nothing: its server may have followed the
 * primary again since.
 */
static bool seal_counts(const struct protocol *p, const struct protocol_member *m)
{
    return m->last.final && (m->last.role == MEMBER_ROLE_PRIMARY ||
                             m->last.ended >= protocol_newest_timeline(p)->epoch);
}

static void make_candidate(const struct protocol *p, const struct protocol_member *m,
                           struct rank_candidate *c)
{
    const struct redis_timeline *newest = protocol_newest_timeline(p);
    const struct redis_state_message *last = &m->last;
    bool works = last->server == MEMBER_SERVER_RESPONDING;

    *c = (struct rank_candidate){.node = m->id,
                                 .name = m->name,
                                 .in_ring = m->in_ring,
                                 .has_reported = protocol_is_heard(m),
                                 .final = seal_counts(p, m),
                                 .epoch = last->epoch,
                                 .last = last};
    if (!m->fresh || !works) { /* it cannot be asked now: what the record says of it */
        const struct redis_holder *held = protocol_find_holder(p, m->id);
        c->written_off = held->written_off;
        c->epoch = held->epoch;
        c->awaited = held->epoch > 0;
    }
    c->last_primary = newest->epoch && newest->primary == m->id && c->epoch == newest->epoch;
    /* Its server goes on and confirms writes; its monitor starts the watch again. */
    c->unwatched = m->in_ring && !m->left && !m->fresh && works &&
                   (!m->in_group || p->now_ms < m->joined_ms + PROTOCOL_WAIT_MS) &&
                   p->now_ms < p->election.since_ms + UNWATCHED_MS;
}

static void rank_all(struct protocol *p)
{
    struct rank_input question; /* large, and asked often: no more of it is written than asked */
    const struct redis_timeline *newest = protocol_newest_timeline(p);

    question.count = p->member_count;
    question.max_lag = p->config.max_lag;
    question.primary_offset = 0;
    question.missing = protocol_missing_watch(p);
    question.waited = p->now_ms >= p->election.since_ms + PROTOCOL_WAIT_MS &&
                      p->now_ms >= p->ring.since_ms + PROTOCOL_WAIT_MS;
    for_each_member (p, m) {
        make_candidate(p, m, &question.candidate[m - p->member]);
        if (m->id == newest->primary && m->has_state && m->last.epoch == newest->epoch)
            question.primary_offset = m->last.offset;
    }
    rank_candidates(&question, &p->election.rank);
}

void protocol_settle_election(struct protocol *p)
{
    bool before = p->election.in_progress;

    /* The operator has what he wanted, or another leads, or the data that he chose are gone. Who
     * cannot note a promotion takes no writes, and his word would keep all others from it. */
    if ((p->event.rests && !p->early.promoted) || p->event.process || p->file.failed_ms)
        p->election.forced_ms = 0;
    p->election.in_progress =
        protocol_quorate(p) && !protocol_writable_primary(p) && !protocol_primary_unknown(p);
    if (!p->election.in_progress) {
        memset(&p->election.rank, 0, sizeof(p->election.rank));
        return;
    }
    if (!protocol_is_primary(p) ||
        p->own.epoch < protocol_newest_timeline(p)->epoch) /* else it is not told yet */
        protocol_end_epoch(p, protocol_newest_timeline(p)->epoch);
    if (!before)
        p->election.since_ms = p->now_ms;
    rank_all(p);
    if (p->election.rank.verdict == RANK_WAIT) {
        protocol_wake(p, p->election.since_ms + PROTOCOL_WAIT_MS);
        protocol_wake(p, p->ring.since_ms + PROTOCOL_WAIT_MS);
    }
}

int protocol_own_rank(const struct protocol *p)
{
    if (!p->election.in_progress || p->election.rank.verdict != RANK_DECIDED)
        return RANK_SCORE_NEVER;
    return p->election.rank.score[p->self];
}

void protocol_force(struct protocol *p, bool ours)
{
    p->election.forced_ms = ours ? p->now_ms : 0;
}
