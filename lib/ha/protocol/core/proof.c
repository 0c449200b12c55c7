// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Applies the promotion quorum (quorum.h) to the election and to the local claim. After a
 * synchronous epoch, a server is promoted if the votes prove its position. Without a proof, all
 * servers must be sealed and comparable, or the operator must force it.
 */
#include "lib/ha/protocol/core/core.h"

#include <stdlib.h>
#include <sys/param.h>

/* After a retraction, a server whose node is online is awaited this long. */
constexpr int RETRACTED_WAIT_MS = 10000;

static bool needs_proof(const struct protocol *p)
{
    return p->config.synchronous && newest_servers(p)->count;
}

/* ---- The proof ---- */

/* Returns the highest position of which a server is certain to have all acknowledged writes. */
static struct quorum_position offered_position(const struct redis_vote *vote, uint64_t epoch,
                                               uint64_t offset)
{
    if (vote->has_rejected_writes || !vote->has_position)
        return (struct quorum_position){};
    return (struct quorum_position){epoch, offset};
}

/* Returns the timeline of `epoch` if it and all later ones are synchronous, or NULL. */
static const struct redis_timeline *synchronous_since(const struct protocol *p, uint64_t epoch)
{
    for (size_t i = p->record.timeline_count; i > 0 && p->record.timelines[i - 1].servers.count;
         i--)
        if (p->record.timelines[i - 1].epoch == epoch)
            return &p->record.timelines[i - 1];
    return nullptr;
}

/* Only votes from this ring count, because an absent node may have lost its epoch file since. */
static bool is_proven(const struct protocol *p, uint64_t epoch, struct quorum_position position)
{
    const struct redis_timeline *timeline = synchronous_since(p, position.epoch);
    struct quorum_vote votes[NODES_MAX];
    size_t count = 0;

    if (!timeline)
        return false;
    for_each_member (p, m)
        if (m->fresh && m->last.vote.is_valid)
            votes[count++] = (struct quorum_vote){m->id, m->last.vote.ended, m->last.vote.accepted};
    return quorum_is_proven(
        &(struct quorum_claim){epoch, position, &timeline->servers, timeline->primary}, votes,
        count);
}

/* ---- The election ---- */

static bool is_sealed(const struct protocol *p, const struct protocol_member *m)
{
    return m->last.server == MEMBER_SERVER_RESPONDING && m->last.final;
}

/* Returns true if the server is writing the AOF that it would need as a durable primary. */
bool protocol_awaits_aof(const struct protocol *p, const struct redis_vote *vote)
{
    return !vote->lacks_fsync && !vote->is_on_disk && protocol_wants_quorum(p);
}

static bool can_be_proven(const struct protocol *p, const struct protocol_member *m)
{
    if (!m->fresh || !is_sealed(p, m) || !m->last.eligible || protocol_awaits_aof(p, &m->last.vote))
        return false;
    return is_proven(p, 0, offered_position(&m->last.vote, m->last.epoch, m->last.offset));
}

/* A forced epoch needs no promises, so only the CIB may show it. Its return would end ours. */
static bool has_unknown_epoch(const struct protocol *p, const struct protocol_member *m)
{
    return protocol_is_retained(p, m->id) &&
           protocol_find_holder(p, m->id)->epoch > newest_epoch(p);
}

/* Returns the best of the servers with the winner's data that can be proven, or NULL. */
static const struct protocol_member *find_provable(const struct protocol *p,
                                                   const struct rank_input *input,
                                                   const struct rank_result *rank)
{
    const struct protocol_member *best = nullptr;

    for_each_member (p, m) {
        if (rank->score[m - p->member] <= RANK_SCORE_NEVER || !can_be_proven(p, m))
            continue;
        if (!best ||
            rank_is_higher(&input->candidate[m - p->member], &input->candidate[best - p->member]))
            best = m;
    }
    return best;
}

/* A disk that has lost its last synced writes looks the same, and another server may have those. */
static bool has_retraction(const struct protocol *p)
{
    return find_member(p, m, m->fresh && m->last.vote.has_retracted);
}

/*
 * Returns true if the server of `m` is about to report its data. Pacemaker starts all servers at
 * once, so one that is not there after a few seconds is not waited for.
 */
static bool is_starting(const struct protocol *p, const struct protocol_member *m)
{
    if (m->fresh && !has_exited(m->last.server))
        return m->last.server == MEMBER_SERVER_LOADING;
    if (!m->in_ring || !quorum_includes(newest_servers(p), m->id))
        return false;
    return !has_elapsed(p, p->election.since_ms,
                        has_retraction(p) ? RETRACTED_WAIT_MS : PROTOCOL_PROMOTE_WAIT_MS);
}

/* Pacemaker counts it as a failure if a promotion that it has requested does not happen. */
static bool is_being_promoted(const struct protocol *p, const struct protocol_member *m)
{
    return m->fresh && (m->last.claim || (m->last.promote_requested && can_be_proven(p, m)));
}

/* Returns true if the data of `epoch` has not been replaced since, as by an operator. */
static bool has_only_proven_successors(const struct protocol *p, uint64_t epoch)
{
    for (size_t i = 0; i < p->record.timeline_count; i++)
        if (p->record.timelines[i].epoch > epoch &&
            p->record.timelines[i].proof != REDIS_PROOF_GIVEN)
            return false;
    return true;
}

/* A stop may be abandoned, so such a server counts until its daemon has left. */
static bool is_stopping_with_more(const struct protocol_member *m,
                                  const struct protocol_member *than)
{
    if (!m->fresh || m->last.server != MEMBER_SERVER_STOPPED)
        return false;
    return quorum_is_before((struct quorum_position){than->last.epoch, than->last.offset},
                            (struct quorum_position){m->last.epoch, m->last.offset});
}

/*
 * Ranks only the servers that have a position. If the winner can be proven, it is returned and
 * *rank is replaced: whatever else an absent or damaged server had was never acknowledged.
 */
static const struct protocol_member *rank_survivors(const struct protocol *p,
                                                    const struct rank_input *all,
                                                    struct rank_result *rank)
{
    struct rank_input input = *all;
    struct rank_result result;
    const struct protocol_member *winner;

    input.missing = 0;
    for_each_member (p, m)
        if (!m->fresh || !is_sealed(p, m) || !m->last.vote.has_position)
            input.candidate[m - p->member].epoch = 0;
    rank_candidates(&input, &result);
    winner = find_provable(p, &input, &result);
    if (!winner || !has_only_proven_successors(p, winner->last.epoch))
        return nullptr;
    if (find_member(p, m, is_stopping_with_more(m, winner)))
        return nullptr;
    *rank = result;
    return winner;
}

/* Returns a server that can be proven although the ranking has not chosen it, or NULL. */
static const struct protocol_member *overrule_ranking(const struct protocol *p,
                                                      const struct rank_input *input,
                                                      struct rank_result *rank)
{
    const struct protocol_member *last = protocol_last_primary(p);

    if (find_member(p, m, has_unknown_epoch(p, m)))
        return nullptr;
    if (last && last->last.live && can_be_proven(p, last))
        return last;
    if (!protocol_newest_timeline(p)->is_durable)
        return nullptr;
    if (find_member(p, m, is_starting(p, m)) && !find_member(p, m, is_being_promoted(p, m)))
        return nullptr;
    return rank_survivors(p, input, rank);
}

/* The scores of the others are withheld, or Pacemaker would keep trying to promote them. */
static void elect_provable(const struct protocol *p, struct rank_result *rank,
                           const struct protocol_member *winner)
{
    for_each_member (p, m)
        if (rank->score[m - p->member] > RANK_SCORE_NEVER && !can_be_proven(p, m))
            rank->score[m - p->member] = RANK_SCORE_NEVER;
    rank->verdict = RANK_DECIDED;
    rank->reason = RANK_REASON_NONE;
    rank->node = 0;
    rank->winner = (size_t)(winner - p->member);
    rank->score[rank->winner] = RANK_SCORE_CHOSEN;
}

/* Makes the ranking one without a winner. */
void protocol_withhold(const struct protocol *p, struct rank_result *rank,
                       enum rank_verdict verdict, enum rank_reason reason, uint32_t node)
{
    rank->verdict = verdict;
    rank->reason = reason;
    rank->node = node;
    for (size_t i = 0; i < p->member_count; i++)
        rank->score[i] = RANK_SCORE_NEVER;
}

/* Returns true if nothing says whether the data of `m` is newer than another server's. */
static bool is_incomparable(const struct protocol_member *m)
{
    if (!m->fresh || m->last.server != MEMBER_SERVER_RESPONDING || m->last.files_missing)
        return false;
    /* A failed full sync empties a server, but leaves its files. */
    return (!m->last.empty || m->last.vote.had_data) && !m->last.vote.has_position;
}

/*
 * Returns true if no other server can have an acknowledged write that `m` lacks, although its
 * position may be unknown. A durable epoch's primary that syncs by itself has each of those, but
 * its AOF may have no watermark, for example if Redis 6 has written it.
 */
static bool is_source_of_all(const struct protocol *p, const struct protocol_member *m)
{
    if (m->last.role == MEMBER_ROLE_PRIMARY)
        return true;
    if (m != protocol_last_primary(p) || !protocol_newest_timeline(p)->is_durable)
        return false;
    return !m->last.exact && m->last.vote.is_on_disk && !m->last.vote.may_lack_tail;
}

static bool has_confirmed_nothing_since_parent(const struct protocol *p,
                                               const struct protocol_member *m)
{
    const struct redis_vote *vote = &m->last.vote;

    return vote->is_valid && vote->ended >= newest_epoch(p) &&
           vote->accepted.epoch <= protocol_newest_timeline(p)->parent;
}

/*
 * Returns true if `m` has all writes of a retired upstream, and the durable epoch that took over
 * has acknowledged none. The record may lack epochs in between, so only the parent shows that.
 */
static bool can_repeat_takeover(const struct protocol *p, const struct protocol_member *m)
{
    const struct redis_timeline *newest = protocol_newest_timeline(p);
    const struct quorum_servers *servers = &newest->servers;
    bool is_takeover = false;

    for (size_t i = 0; i < p->record.timeline_count; i++)
        if (p->record.timelines[i].epoch == newest->parent)
            is_takeover = p->record.timelines[i].is_final && newest->is_durable;
    if (!is_takeover || offered_position(&m->last.vote, m->last.epoch, 0).epoch != newest->parent)
        return false;
    return protocol_count_servers(p, servers, has_confirmed_nothing_since_parent) >=
           quorum_majority(servers);
}

/* Lets the ranking's winner stand without a proof only if no server can have more. */
static void require_all_servers(const struct protocol *p, struct rank_result *rank,
                                bool grace_expired)
{
    const struct protocol_member *winner = &p->member[rank->winner];
    const struct protocol_member *unsealed =
        find_member(p, m,
                    m->fresh && m->last.server == MEMBER_SERVER_HUNG &&
                        quorum_includes(newest_servers(p), m->id));
    const struct protocol_member *incomplete =
        find_member(p, m, m->fresh && m->last.has_load_errors);
    /* A hung server is named first, because it may complete the proof as soon as it resumes. */
    uint32_t straggler = unsealed ? unsealed->id : protocol_find_straggler(p, is_sealed);

    if (!grace_expired) /* A vote may still be on its way. */
        protocol_withhold(p, rank, RANK_WAIT, RANK_REASON_NOT_FINAL, straggler);
    else if (protocol_awaits_aof(p, &winner->last.vote))
        protocol_withhold(p, rank, RANK_BLOCKED, RANK_REASON_AOF_INCOMPLETE, winner->id);
    else if (straggler)
        protocol_withhold(p, rank, RANK_BLOCKED, RANK_REASON_NO_PROOF, straggler);
    else if (winner->last.role != MEMBER_ROLE_PRIMARY && incomplete)
        protocol_withhold(p, rank, RANK_BLOCKED, RANK_REASON_LOAD_ERRORS, incomplete->id);
    else if (!is_source_of_all(p, winner) && !can_repeat_takeover(p, winner) &&
             find_member(p, m, is_incomparable(m)))
        protocol_withhold(p, rank, RANK_BLOCKED, RANK_REASON_NO_POSITION, 0);
}

/* Returns the latest epoch in which a server other than `except` is known to have taken part. */
static uint64_t latest_epoch_of_others(const struct protocol *p,
                                       const struct protocol_member *except)
{
    uint64_t latest = 0;

    for_each_member (p, m) {
        if (m == except)
            continue;
        latest = MAX(latest, protocol_find_holder(p, m->id)->epoch);
        /* An AOF has no epoch, but its node's vote does. The newest is opened without any data. */
        if (m->fresh && m->last.vote.accepted.epoch < newest_epoch(p))
            latest = MAX(latest, m->last.vote.accepted.epoch);
    }
    for (size_t i = 0; i < p->record.timeline_count; i++)
        if (p->record.timelines[i].primary != except->id)
            latest = MAX(latest, p->record.timelines[i].epoch);
    return latest;
}

/*
 * Returns true if no server has followed the last unproven promotion of `winner`, and the others
 * have an epoch that was unknown then. A forced promotion needs no promises, so they may have begun
 * that epoch afterwards, and the operator has never given up its writes. Writing the forced epoch
 * to the CIB first is no remedy, because Pacemaker may replace the CIB by an older copy. With five
 * servers, a vote for the first of two forced promotions can probably hide the others' epoch.
 */
static bool has_diverged(const struct protocol *p, const struct protocol_member *winner)
{
    uint64_t others = latest_epoch_of_others(p, winner);
    const struct redis_timeline *theirs = synchronous_since(p, others);

    if (winner->last.role == MEMBER_ROLE_PRIMARY)
        return false;
    if (theirs && theirs->primary == winner->id)
        return false;
    for (size_t i = p->record.timeline_count; i-- > 0;) {
        const struct redis_timeline *timeline = &p->record.timelines[i];

        if (timeline->proof == REDIS_PROOF_MISSING && timeline->servers.count)
            return MAX(timeline->parent, timeline->given_up) < others && others < timeline->epoch;
    }
    return false;
}

/* The first synchronous epoch needs no proof, but would not be durable without a complete AOF. */
static void require_first_aof(const struct protocol *p, struct rank_result *rank)
{
    const struct protocol_member *winner = &p->member[rank->winner];

    if (rank->verdict == RANK_DECIDED && protocol_awaits_aof(p, &winner->last.vote))
        protocol_withhold(p, rank, RANK_BLOCKED, RANK_REASON_AOF_INCOMPLETE, winner->id);
}

/*
 * Corrects the result of the ranking, so that its winner passes protocol_check_claim(). Returns
 * true if that winner may be promoted without a proof.
 */
bool protocol_require_proof(const struct protocol *p, const struct rank_input *input,
                            struct rank_result *rank)
{
    const struct protocol_member *provable;

    if (!p->config.synchronous || rank->verdict == RANK_WAIT)
        return false;
    if (rank->verdict == RANK_DECIDED && p->member[rank->winner].last.forced)
        return false;
    if (!needs_proof(p)) {
        require_first_aof(p, rank);
        return false;
    }
    provable = find_provable(p, input, rank);
    if (!provable)
        provable = overrule_ranking(p, input, rank);
    if (provable)
        elect_provable(p, rank, provable);
    else if (rank->verdict == RANK_DECIDED)
        require_all_servers(p, rank, input->grace_expired);
    if (rank->verdict == RANK_DECIDED && has_diverged(p, &p->member[rank->winner]))
        protocol_withhold(p, rank, RANK_BLOCKED, RANK_REASON_DIVERGED, p->member[rank->winner].id);
    return !provable && rank->verdict == RANK_DECIDED;
}

/*
 * A server that has loaded an AOF has a new replication ID, and only a watermark as its position.
 */
static bool has_recovered_from_aof(const struct protocol *p, const struct protocol_member *m)
{
    const struct redis_timeline *newest = protocol_newest_timeline(p);

    if (!newest->is_durable || m->last.live || m->last.epoch != newest->epoch)
        return false;
    return !redis_replid_equal(&m->last.replid, &newest->replid) && can_be_proven(p, m);
}

/* Only a running replica's final offset shows whether it has writes that WAIT has confirmed. */
static bool has_uncertain_data(const struct protocol *p, const struct protocol_member *m)
{
    if (!quorum_includes(newest_servers(p), m->id))
        return false;
    return !m->fresh || !m->last.live || !is_sealed(p, m) || !m->last.vote.has_position;
}

/*
 * Returns true if the winner may have a write that a client was told of, and the crashed primary's
 * AOF may not. That is one that WAIT has confirmed to a client that bypassed the gate, or any if
 * the retraction was due to a damaged disk.
 */
static bool may_lack_confirmed_writes(const struct protocol_member *last,
                                      const struct protocol_member *winner)
{
    const struct redis_vote *vote = &last->last.vote;

    if (winner->last.offset <= last->last.offset)
        return false;
    return vote->has_retracted || (vote->may_lack_tail && winner->last.live);
}

/*
 * Returns a server other than the winner that has all acknowledged writes of a crashed durable
 * primary, or NULL. That is the primary itself, or else the one that would have won without it.
 *
 * There is none after a demotion, if a retraction or a power failure may have cost that primary a
 * confirmed write, or if it is the winner and a replica has failed too. Under a ban of the winner,
 * writes then wait.
 */
static const struct protocol_member *find_runner_up(const struct protocol *p,
                                                    const struct rank_input *all, size_t winner)
{
    const struct protocol_member *last = protocol_last_primary(p);
    struct rank_input input;
    struct rank_result unused;

    if (!last || !has_recovered_from_aof(p, last))
        return nullptr;
    if (last != &p->member[winner])
        return may_lack_confirmed_writes(last, &p->member[winner]) ? nullptr : last;
    if (find_member(p, m, m != last && has_uncertain_data(p, m)))
        return nullptr;
    input = *all;
    input.candidate[winner].epoch = 0;
    return rank_survivors(p, &input, &unused);
}

/*
 * Makes the runner-up promotable if Pacemaker leaves the winner unpromoted. A constraint probably
 * bans the winner then, which must not stop a durable majority.
 */
void protocol_admit_runner_up(struct protocol *p, const struct rank_input *input)
{
    struct rank_result *rank = &p->election.rank;
    uint64_t due_ms = p->election.decided_ms + PROTOCOL_PROMOTE_WAIT_MS;
    const struct protocol_member *runner_up;

    if (!needs_proof(p) || rank->verdict != RANK_DECIDED || p->member[rank->winner].last.forced)
        return;
    if (find_member(p, m, rank->score[m - p->member] == RANK_SCORE_EQUAL))
        return;
    runner_up = find_runner_up(p, input, rank->winner);
    if (!runner_up || !runner_up->last.priority || has_diverged(p, runner_up))
        return;
    if (p->now_ms >= due_ms)
        rank->score[runner_up - p->member] = RANK_SCORE_EQUAL;
    else
        protocol_wake_at(p, due_ms);
}

/* ---- The claim ---- */

static bool has_promised(const struct protocol *p, const struct protocol_member *m)
{
    return m->last.vote.ended + 1 >= p->claim.epoch;
}

/* Returns true if no earlier epoch can acknowledge anything after the local claim. */
static bool is_promised(const struct protocol *p)
{
    const struct quorum_servers *servers = newest_servers(p);

    return protocol_count_servers(p, servers, has_promised) >= quorum_majority(servers) ||
           !protocol_find_straggler(p, has_promised);
}

/*
 * Returns true if the quorum lets the local server begin the claimed epoch with the data that it
 * has now, and sets *proof. This is the only check that the guarantee of synchronous mode rests on.
 */
bool protocol_check_claim(const struct protocol *p, enum redis_proof *proof)
{
    struct redis_vote own;

    *proof = needs_proof(p) ? REDIS_PROOF_MISSING : REDIS_PROOF_NOT_NEEDED;
    /* A primary keeps its replication ID, which its gate must not take for the old epoch. */
    if (p->config.synchronous && protocol_is_primary(p) && p->gate.ended < newest_epoch(p))
        return false;
    /* Only the gate's supervisor knows whether the first epoch is to be synchronous. */
    if (p->config.synchronous && !newest_epoch(p) && !p->gate.is_known)
        return false;
    if (local_member(p)->last.forced)
        return true;
    protocol_describe_vote(p, &own);
    if (protocol_awaits_aof(p, &own))
        return false;
    if (!needs_proof(p))
        return true;
    /* A restarted daemon must not claim the same epoch again. */
    if (p->file.on_disk.ended + 1 < p->claim.epoch && !p->file.failed_ms)
        return false;
    if (!is_proven(p, p->claim.epoch, offered_position(&own, p->own.epoch, p->own.offset)))
        return p->election.waives_proof && is_promised(p);
    *proof = REDIS_PROOF_GIVEN;
    return true;
}

/* ---- The new epoch ---- */

/*
 * Returns true if a durable epoch continues without some server, on one that has restarted or
 * fallen behind, or not on the winner. Clients that bypass the gate may have written much more to
 * the server that is left out.
 */
bool protocol_leaves_data_behind(const struct protocol *p, enum redis_proof proof)
{
    const struct protocol_member *winner = &p->member[p->election.rank.winner];
    /* The AOF of a restarted server may go beyond its watermark. */
    bool may_have_more = winner->last.offset > p->own.offset || !winner->last.live;

    if (proof != REDIS_PROOF_GIVEN || !protocol_newest_timeline(p)->is_durable)
        return false;
    if (p->election.rank.score[p->self] == RANK_SCORE_EQUAL && may_have_more)
        return true;
    return !local_member(p)->last.current && protocol_find_straggler(p, is_sealed);
}

static bool has_state(const struct protocol *p, const struct protocol_member *m)
{
    return m->has_state;
}

/* Returns true if a new epoch of the local server would be synchronous. */
bool protocol_wants_quorum(const struct protocol *p)
{
    struct quorum_servers known;

    if (!p->config.synchronous || needs_proof(p))
        return needs_proof(p);
    if (!p->gate.port)
        return false;
    known = protocol_known_servers(p);
    return protocol_count_servers(p, &known, has_state) >= quorum_majority(&known);
}

static bool lacks_fsync(const struct protocol *p, const struct protocol_member *m)
{
    return m->last.vote.lacks_fsync;
}

static bool is_on_disk(const struct protocol *p, const struct protocol_member *m)
{
    return m->last.vote.is_on_disk;
}

/* Returns true if no epoch has counted servers since the cluster took over from an upstream. */
static bool is_uncounted_takeover(const struct protocol *p)
{
    for (size_t i = p->record.timeline_count; i > 0; i--) {
        const struct redis_timeline *timeline = &p->record.timelines[i - 1];

        if (timeline->upstream || timeline->servers.count)
            return timeline->upstream;
    }
    return false;
}

/*
 * Returns true if a new epoch of the local server would be durable. After a durable one, it always
 * is, and waits for the disks if it must. Only a cluster that is being converted while it serves
 * clients keeps its copies in memory until a majority has them on disk.
 */
bool protocol_must_be_durable(const struct protocol *p, const struct quorum_servers *servers)
{
    const struct redis_timeline *newest = protocol_newest_timeline(p);
    const struct info_snapshot *snapshot = &p->server.snapshot;
    size_t majority = quorum_majority(servers);
    bool is_first = !newest->epoch || newest->upstream;

    if (newest->is_durable || (is_first && snapshot->should_sync))
        return true;
    if (!is_first && !is_uncounted_takeover(p) && p->server.live)
        return p->server.is_on_disk && protocol_count_servers(p, servers, is_on_disk) >= majority;
    if (!snapshot->syncs_every_write && !snapshot->should_sync)
        return false;
    return protocol_count_servers(p, servers, lacks_fsync) + majority <= servers->count;
}

/*
 * Sets the fields of the claimed epoch that concern the quorum. Majorities of consecutive epochs
 * must intersect, so a proven one keeps the servers of its parent, except for `p->claim.change`.
 * Any other takes all known servers.
 */
void protocol_configure_epoch(const struct protocol *p, struct redis_timeline *timeline)
{
    if (!protocol_wants_quorum(p))
        return;
    timeline->parent = p->own.epoch;
    if (timeline->proof == REDIS_PROOF_GIVEN) {
        const struct redis_timeline *parent = synchronous_since(p, timeline->parent);

        /* is_proven() has found it. Any other set of servers could lose acknowledged writes. */
        if (!parent)
            abort();
        timeline->servers = parent->servers;
        timeline->trusts_retraction =
            has_retraction(p) && !protocol_is_primary(p) && protocol_find_straggler(p, is_sealed);
        if (p->claim.change && protocol_is_primary(p) && timeline->parent == p->claim.change_after)
            quorum_toggle(&timeline->servers, p->claim.change);
    } else {
        timeline->servers = protocol_known_servers(p);
        timeline->given_up = latest_epoch_of_others(p, local_member(p));
    }
    timeline->is_durable = protocol_must_be_durable(p, &timeline->servers);
}
