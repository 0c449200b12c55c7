// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * An election takes place while a quorate ring has no working primary. All servers are sealed (rule
 * 2) and then ranked (rule 3). This file prepares the input for rank.c.
 */
#include "lib/ha/protocol/core/core.h"

#include <string.h>

/* An election waits this long for a running server whose redis-watch is down. */
constexpr int UNWATCHED_MS = 30000;

/*
 * Rule 2: returns true if the position of `m` is final. A replica's seal counts only if it knew
 * that the epoch had ended, because otherwise it may have reconnected to the primary since.
 */
static bool seal_is_valid(const struct protocol *p, const struct protocol_member *m)
{
    if (!m->last.final)
        return false;
    return m->last.role == MEMBER_ROLE_PRIMARY || m->last.ended >= newest_epoch(p);
}

/*
 * Rule 2: returns true if the server of `m` is probably running without its redis-watch, and so may
 * still acknowledge writes. The agent's next monitor restarts the daemon.
 */
static bool is_unwatched(const struct protocol *p, const struct protocol_member *m)
{
    if (!m->in_ring || m->left)
        return false;
    if (m->fresh || m->last.server != MEMBER_SERVER_RESPONDING)
        return false;
    if (m->in_group && has_elapsed(p, m->joined_ms, PROTOCOL_WAIT_MS))
        return false;
    return !has_elapsed(p, p->election.since_ms, UNWATCHED_MS);
}

/* Returns true if `m` is a replica with a known position that has replicated since its start. */
bool protocol_has_stream(const struct protocol_member *m)
{
    if (!m->fresh || !responds_as(&m->last, MEMBER_ROLE_REPLICA))
        return false;
    return m->last.live && m->last.exact && m->last.link != MEMBER_LINK_SYNCING;
}

/* Rule 3: returns true if `m` has not joined the newest epoch, but has the data it began with. */
bool protocol_has_start_of_epoch(const struct protocol *p, const struct protocol_member *m)
{
    const struct redis_timeline *newest = protocol_newest_timeline(p);

    if (p->record.timeline_count < 2 || !newest->begin || !protocol_has_stream(m))
        return false;
    return m->last.epoch == newest[-1].epoch && m->last.offset == newest->begin;
}

/*
 * Rule 3: returns true if every write of `primary` that a majority has confirmed is in the memory
 * of another server here, and all daemons know how to rank an isolated primary. If no server has
 * joined its epoch, those are the writes with which that epoch began.
 */
bool protocol_can_pass_over(const struct protocol *p, const struct protocol_member *primary)
{
    size_t others = 0, replicas = 0, outside = 0;

    for_each_member (p, m) {
        uint64_t recorded = protocol_find_holder(p, m->id)->epoch;

        if (m == primary || (!m->in_group && !recorded))
            continue;
        if (m->in_group && !m->last.reachability.targets.port[PATH_SERVER])
            return false;
        others++;
        replicas += protocol_has_stream(m) && m->last.epoch == primary->last.epoch;
        outside += m->fresh && recorded < primary->last.epoch;
    }
    if (outside == others)
        return find_member(p, m, m != primary && protocol_has_start_of_epoch(p, m));
    return replicas == others || 2 * replicas > others + 1;
}

/* Describes `m` for the ranking. If its server cannot be queried, the epoch file is used. */
static void make_candidate(const struct protocol *p, const struct protocol_member *m,
                           struct rank_candidate *c)
{
    const struct redis_timeline *newest = protocol_newest_timeline(p);

    *c = (struct rank_candidate){
        .node = m->id,
        .name = m->name,
        .in_ring = m->in_ring,
        .has_reported = protocol_has_valid_report(m),
        .final = seal_is_valid(p, m),
        .unwatched = is_unwatched(p, m),
        .epoch = m->last.epoch,
        .last = &m->last,
    };
    if (!m->fresh || m->last.server != MEMBER_SERVER_RESPONDING) {
        const struct redis_holder *holder = protocol_find_holder(p, m->id);

        c->written_off = holder->written_off;
        c->epoch = holder->epoch;
        c->has_recorded_data = holder->epoch > 0;
    }
    if (newest->epoch && newest->primary == m->id)
        c->last_primary = c->epoch == newest->epoch;
    if (m->fresh && m->last.reachability.is_isolated)
        c->passed_over = m->last.role == MEMBER_ROLE_REPLICA && protocol_can_pass_over(p, m);
    /* The proof will show that the writes which only this primary has were not acknowledged. */
    if (!m->in_ring && protocol_has_resigned(p, m))
        c->passed_over = p->config.synchronous && newest->servers.count;
}

const char *protocol_why_not_winner(const struct protocol *p, const struct protocol_member *m)
{
    struct rank_candidate loser, winner;

    make_candidate(p, m, &loser);
    make_candidate(p, &p->member[p->election.rank.winner], &winner);
    return rank_why_lower(&loser, &winner);
}

bool protocol_is_standby(const struct protocol *p)
{
    return p->config.upstream || find_member(p, m, m->has_reported && m->last.upstream);
}

/* Rule 3: blocks a winner that lacks writes of the upstream, or has data that it has replaced. */
static void require_upstream_data(const struct protocol *p, struct rank_result *rank)
{
    const struct redis_state_message *winner = &p->member[rank->winner].last;
    bool is_outdated = protocol_newest_timeline(p)->upstream
                           ? winner->epoch < newest_epoch(p)
                           : !winner->empty && protocol_is_replaced(p, winner->epoch);

    if (rank->verdict == RANK_DECIDED && !winner->forced && is_outdated)
        protocol_withhold(p, rank, RANK_BLOCKED, RANK_REASON_BEHIND_UPSTREAM, 0);
}

/*
 * Returns true if the local server is current, but its last report does not say so. None does that
 * was sent between a change of the ring and the notification of its quorum.
 */
static bool has_outdated_report(const struct protocol *p)
{
    bool is_current = p->server.answered && p->server.live && p->ring.current;

    return is_current && !local_member(p)->last.current;
}

/* Rule 3: ranks all known nodes and stores the result in the election state. */
static void rank_members(struct protocol *p)
{
    const struct redis_timeline *newest = protocol_newest_timeline(p);
    struct rank_input input; /* Not zeroed, because it is large and this runs for every event. */
    bool was_decided = p->election.rank.verdict == RANK_DECIDED && !p->election.is_suspended;
    size_t previous_winner = p->election.rank.winner;

    input.count = p->member_count;
    input.max_lag = p->config.max_lag;
    input.primary_offset = 0;
    input.missing = protocol_missing_node(p);
    input.grace_expired = has_elapsed(p, p->election.since_ms, PROTOCOL_WAIT_MS) &&
                          has_elapsed(p, p->ring.since_ms, PROTOCOL_WAIT_MS);
    for_each_member (p, m) {
        bool reported_newest = m->has_state && m->last.epoch == newest->epoch;

        make_candidate(p, m, &input.candidate[m - p->member]);
        if (m->id == newest->primary && reported_newest)
            input.primary_offset = m->last.offset;
    }
    rank_candidates(&input, &p->election.rank);
    if (p->election.rank.reason == RANK_REASON_HOLDER_ABSENT && has_outdated_report(p))
        protocol_withhold(p, &p->election.rank, RANK_WAIT, RANK_REASON_NOT_FINAL, p->config.self);
    protocol_limit_wait(p, &input, &p->election.rank);
    p->election.waives_proof = protocol_require_proof(p, &input, &p->election.rank);
    require_upstream_data(p, &p->election.rank);
    if (!was_decided || p->election.rank.winner != previous_winner)
        p->election.decided_ms = p->now_ms;
    protocol_admit_runner_up(p, &input);
}

/* Returns true if a force-promote request for the local server no longer applies. */
static bool force_is_obsolete(const struct protocol *p)
{
    /* The data that the operator chose is gone with the process. */
    if (p->event.new_process)
        return true;
    /* A node that cannot persist an epoch accepts no writes, and would block all the others. */
    if (p->file.failed_ms)
        return true;
    /* The request was fulfilled, or another server has become the primary. */
    return p->event.in_service && !p->early.promoted;
}

/* Rule 1: returns true if the ring is quorate and certainly has no working primary. */
static bool needs_election(const struct protocol *p)
{
    if (!protocol_quorate(p) || protocol_writable_primary(p))
        return false;
    return !protocol_primary_unknown(p);
}

/* Rules 2 and 3: starts or ends the election, and updates the ranking while it lasts. */
void protocol_reconcile_election(struct protocol *p)
{
    bool was_in_progress = p->election.in_progress, was_suspended = p->election.is_suspended;

    if (force_is_obsolete(p))
        p->election.forced_ms = 0;
    p->election.in_progress = needs_election(p);
    p->election.is_suspended = protocol_is_standby(p);
    if (!p->election.in_progress) {
        memset(&p->election.rank, 0, sizeof(p->election.rank));
        return;
    }

    /* The primary of the newest epoch must not end it merely because it has not reported yet. */
    bool is_newest_primary = protocol_is_primary(p) && p->own.epoch >= newest_epoch(p);

    if (!is_newest_primary && !protocol_runs_on_proxy(p))
        protocol_end_epoch(p, newest_epoch(p));
    if (!was_in_progress || (was_suspended && !p->election.is_suspended))
        p->election.since_ms = p->now_ms;
    rank_members(p);
    if (p->election.rank.verdict == RANK_WAIT) {
        protocol_wake_at(p, p->election.since_ms + PROTOCOL_WAIT_MS);
        protocol_wake_at(p, p->ring.since_ms + PROTOCOL_WAIT_MS);
    }
}

/* Returns the local server's RANK_SCORE_* value, or RANK_SCORE_NEVER if there is no winner. */
int protocol_own_rank(const struct protocol *p)
{
    if (!p->election.in_progress || p->election.rank.verdict != RANK_DECIDED)
        return RANK_SCORE_NEVER;
    return p->election.is_suspended ? RANK_SCORE_NEVER : p->election.rank.score[p->self];
}

/* Records or clears the operator's force-promote request for the local server. */
void protocol_set_forced(struct protocol *p, bool forced)
{
    p->election.forced_ms = forced ? p->now_ms : 0;
}

bool protocol_role_is_moving(const struct protocol *p)
{
    const struct protocol_member *primary = protocol_writable_primary(p);
    bool peer_is_early = primary && primary->last.early;

    if (p->move.to)
        return true;
    if (has_elapsed(p, p->election.since_ms, PROTOCOL_PROMOTE_WAIT_MS))
        return false;
    return p->election.in_progress || p->early.promoted || peer_is_early;
}

/* A write without quorum could make an outdated CIB win against that of the majority. */
bool protocol_may_publish_epoch(const struct protocol *p)
{
    if (!p->file.loaded || !protocol_quorate(p))
        return false;
    if (!p->server.answered || p->server.state != MEMBER_SERVER_RESPONDING)
        return false;
    if (p->election.in_progress && !p->election.is_suspended)
        return false;
    if (protocol_role_is_moving(p) || p->early.promoted)
        return false;
    return protocol_is_idle(p) && p->server.snapshot.link != MEMBER_LINK_SYNCING;
}
