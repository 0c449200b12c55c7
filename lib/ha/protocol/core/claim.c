// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Promotion of the local server (rules 4 and 5). The node claims an epoch, pauses its server, waits
 * for the previous primary's lease to expire, promotes the server and has the new timeline
 * persisted. Only then may clients write. Until the promotion itself, a claim can be abandoned at
 * any step without affecting other nodes.
 */
#include "lib/ha/protocol/core/core.h"

#include <errno.h>
#include <sys/param.h>

/* Longest wait for peers to persist the epoch and for a replica */
constexpr int PERSIST_WAIT_MS = 300;
constexpr int REPLICA_POLL_MS = 2;     /* Interval between checks for a connected replica */
constexpr int CLAIM_POLL_MS = 50;      /* Interval between checks while a claim is in progress */
constexpr int CLAIM_TIMEOUT_MS = 5000; /* Time limit for a claim that Pacemaker did not request */

/* Replies to Pacemaker's promote request, if one is pending. */
static void reply_to_promote(struct protocol *p, int result)
{
    if (!p->claim.request_pending)
        return;
    protocol_reply(p, result, true);
    p->claim.request_pending = false;
    if (!result)
        protocol_on_promoted(p);
}

/*
 * Withdraws the claim but leaves a promote request pending, because a server that was promoted
 * early may still hand over to this one.
 */
static void withdraw_claim(struct protocol *p)
{
    p->claim.epoch = 0;
    p->claim.since_ms = p->now_ms;
    if (protocol_is_claiming(p))
        protocol_become_idle(p);
}

/* Withdraws the claim and fails a pending promote request with -ECANCELED. */
void protocol_abort_claim(struct protocol *p)
{
    reply_to_promote(p, -ECANCELED);
    withdraw_claim(p);
}

/* Records Pacemaker's promote request. A claim that is already in progress serves it too. */
void protocol_on_promote_request(struct protocol *p, uint64_t deadline_ms, bool fenced)
{
    p->claim.request_pending = true;
    p->claim.fenced = fenced;
    p->claim.deadline_ms = deadline_ms;
    if (!protocol_is_claiming(p))
        p->claim.since_ms = p->now_ms;
}

/*
 * Rule 4: returns an epoch higher than any that can exist, including epochs that no node in this
 * ring knows about. This works because quorate rings share a node, and corosync gives a ring a
 * higher number than any that its members have seen. The lowest bits hold the claimant's index,
 * which keeps epochs distinct if the ring number is lost or if rings share no node, as is possible
 * with a quorum device.
 */
uint64_t protocol_next_epoch(const struct protocol *p)
{
    /* A promise ends the epochs before the claimed one, which must not be used again either. */
    uint64_t epoch = protocol_highest_epoch(p) + 1;
    uint64_t ring_base = (p->ring.number >> 32) << PROTOCOL_PROMOTIONS_BITS;

    if (epoch < ring_base)
        epoch = ring_base;
    return (epoch / NODES_MAX + 1) * NODES_MAX + p->self;
}

/*
 * Rule 4: returns true if the local server is still at the position that was ranked, which is the
 * one in the last state message that CPG delivered back to us.
 */
static bool is_at_ranked_position(const struct protocol *p)
{
    const struct redis_state_message *ranked = &local_member(p)->last;

    if (ranked->epoch != p->own.epoch || ranked->offset != p->own.offset)
        return false;
    return redis_replid_equal(&ranked->replid, &p->server.snapshot.replid);
}

/* Rule 3: returns true if the ranking permits promoting the local server with its present data. */
static bool rank_allows_promotion(const struct protocol *p)
{
    return protocol_own_rank(p) > RANK_SCORE_NEVER && is_at_ranked_position(p);
}

/* Returns true if the local server is a primary but our state message does not say so yet. */
static bool promotion_is_unreported(const struct protocol *p)
{
    return protocol_is_primary(p) && local_member(p)->last.role != MEMBER_ROLE_PRIMARY;
}

/*
 * Rule 4: returns true if the local server may claim the next epoch: an election is in progress, no
 * other node has claimed, and Redis responds. The caller must still check the lease and the rank.
 */
bool protocol_may_claim(const struct protocol *p)
{
    if (protocol_is_in_transition(p) || !p->election.in_progress)
        return false;
    if (protocol_peer_claims(p))
        return false;
    return p->server.state == MEMBER_SERVER_RESPONDING;
}

/* Rule 4: claims the next epoch. The claim is sent with the next state message. */
void protocol_start_claim(struct protocol *p)
{
    protocol_transition(p, PROTOCOL_CLAIMING);
    if (p->startup.has_expired && protocol_missing_node(p))
        protocol_claim_above_absent(p);
    p->claim.epoch = protocol_next_epoch(p);
    p->claim.since_ms = p->now_ms;
}

/* Returns true if a claim could start now, provided that the ranking allows it. */
static bool is_ready_to_claim(const struct protocol *p)
{
    if (promotion_is_unreported(p))
        return false;
    return protocol_may_claim(p) && protocol_has_lease(p);
}

/*
 * Returns true if another primary or the result of the election rules out a requested promotion. A
 * primary that was promoted early is no obstacle, because it hands over to any node that is fit.
 */
static bool promotion_is_refused(const struct protocol *p)
{
    const struct protocol_member *primary = protocol_writable_primary(p);

    if (primary && (!primary->last.early || p->reachability.state.is_unfit_as_primary))
        return true;
    if (!is_ready_to_claim(p) || rank_allows_promotion(p))
        return false;
    return p->election.rank.verdict == RANK_DECIDED;
}

/*
 * Acts on Pacemaker's promote request while no claim is in progress. The request is refused only
 * after a grace period, because the obstacle may be a primary that is being demoted.
 */
static void handle_promote_request(struct protocol *p)
{
    bool grace_expired = has_elapsed(p, p->claim.since_ms, PROTOCOL_WAIT_MS);

    if (protocol_is_primary(p) && protocol_writable_primary(p) == local_member(p))
        reply_to_promote(p, 0);
    else if (grace_expired && promotion_is_refused(p))
        protocol_abort_claim(p);
    else if (is_ready_to_claim(p) && rank_allows_promotion(p))
        protocol_start_claim(p);
}

/* Rule 4: waits for CPG to deliver our claim. It wins unless another was delivered first. */
static void step_claiming(struct protocol *p)
{
    const struct protocol_member *self = local_member(p);
    bool delivered = self->fresh && self->last.claim == p->claim.epoch;

    if (!delivered)
        return;
    if (protocol_peer_claims(p))
        withdraw_claim(p);
    else
        protocol_transition(p, PROTOCOL_PREPARING);
}

/* Rule 4: creates the timeline of the claimed epoch, which all nodes then persist in parallel. */
static void begin_epoch(struct protocol *p)
{
    struct redis_timeline timeline = p->claim.timeline;

    timeline.epoch = p->claim.epoch;
    timeline.replid = p->server.snapshot.replid;
    timeline.begin = protocol_new_epoch_offset(p);
    timeline.primary = p->config.self;
    protocol_timeline_add(p, &timeline);
    p->claim.change = 0;
    protocol_mark_live(p);
    protocol_set_forced(p, false); /* A force-promote request is now fulfilled. */
    protocol_transition(p, PROTOCOL_PERSISTING);
    p->claim.since_ms = p->now_ms;
}

/*
 * Rule 5: returns true if Pacemaker must have fenced the absent node `m` before it requested this
 * promotion. Pacemaker does not know about claims and early promotions, so its request may predate
 * the loss of a node that was involved in one.
 */
static bool is_fenced(const struct protocol *p, const struct protocol_member *m)
{
    if (m->last.early || m->last.claim)
        return false;
    return p->claim.fenced && p->claim.request_pending;
}

/*
 * Rule 5: returns the last time at which a node of this ring can have renewed the lease of an
 * absent one. A daemon keeps granting until it learns of the ring, which its first report confirms.
 */
static uint64_t last_renewal_ms(const struct protocol *p)
{
    uint64_t renewed_ms = p->ring.since_ms;

    for_each_member (p, m)
        if (m->fresh && m->last.heartbeat.session)
            renewed_ms = MAX(renewed_ms, m->fresh_ms);
    return renewed_ms;
}

/*
 * Rule 5: returns true if `m` cannot be accepting writes unnoticed, and otherwise schedules
 * a wakeup.
 */
static bool lease_has_expired(struct protocol *p, const struct protocol_member *m)
{
    uint64_t expiry_ms = last_renewal_ms(p) + PROTOCOL_LEASE_MS;

    if (m->in_ring || is_self(p, m))
        return true;
    if (is_fenced(p, m))
        return true;
    protocol_wake_at(p, expiry_ms);
    return p->now_ms >= expiry_ms;
}

/*
 * Rule 5: returns true if `m` may have been a primary. If quorate rings need not share a node, as
 * with a quorum device, any node may have been promoted while our corosync was stalled.
 */
static bool may_have_lease(const struct protocol *p, const struct protocol_member *m)
{
    if (!protocol_intersects_quorums(p, p->ring.quorum))
        return true;
    if (m->id == protocol_newest_timeline(p)->primary)
        return true;
    if (!m->has_state)
        return false;
    return m->last.role == MEMBER_ROLE_PRIMARY || m->last.claim;
}

/*
 * Rule 5: returns true once no absent node can have a lease. A primary that left the ring without
 * being demoted accepts writes until its lease expires, and so may a node that claimed and then
 * left. An interim ring forms only after all leases have expired.
 */
static bool old_leases_have_expired(struct protocol *p)
{
    if (p->interim_ring.lost)
        return true;
    for_each_member (p, m)
        if (may_have_lease(p, m) && !lease_has_expired(p, m))
            return false;
    return true;
}

/* Rules 2 to 5: returns true if every condition for promoting the local server is met. */
static bool may_promote(struct protocol *p)
{
    /* This also proves that the epoch file is writable, which the promotion will need. */
    bool end_persisted = p->file.on_disk.ended >= newest_epoch(p);
    bool is_ranked_as_interim = protocol_is_interim_primary(p) && !local_member(p)->last.priority;

    if (!p->election.in_progress || !rank_allows_promotion(p))
        return false;
    if (!end_persisted && !is_ranked_as_interim)
        return false;
    if (!old_leases_have_expired(p))
        return false;
    return protocol_has_lease(p) && protocol_offset_is_frozen(p);
}

/*
 * Rule 3: returns true if the local server can only become a read-only interim primary, because it
 * has replica-priority 0 or its node cannot write the epoch file. force-promote overrides this.
 */
static bool must_be_interim(const struct protocol *p)
{
    if (local_member(p)->last.forced)
        return false;
    return !p->server.snapshot.priority || p->file.failed_ms;
}

/*
 * Returns true if the local server is an interim primary with replica-priority 0. Not even a
 * promotion by Pacemaker makes it writable, because that may be based on a score that the previous
 * server process left behind.
 */
static bool is_permanently_read_only(const struct protocol *p)
{
    return p->early.interim && !p->server.snapshot.priority;
}

/* Returns true if the local server was made a primary outside the cluster's control. */
static bool is_manually_promoted(const struct protocol *p)
{
    return protocol_is_primary(p) && !protocol_server_epoch(p);
}

/* Returns true if the election has a result that excludes the local server. */
static bool has_lost_election(const struct protocol *p)
{
    if (!p->election.in_progress || p->election.rank.verdict == RANK_WAIT)
        return false;
    return !rank_allows_promotion(p);
}

/*
 * Returns true if the previous primary is hung and has not been killed yet. If Pacemaker requested
 * this promotion, it has already had that server killed.
 */
static bool awaits_hung_primary(const struct protocol *p)
{
    return !p->claim.request_pending && protocol_primary_is(p, MEMBER_SERVER_HUNG);
}

/*
 * Returns true if Pacemaker has requested or predicted this promotion. An interim primary accepts
 * no writes and needs no approval.
 */
static bool promotion_is_approved(const struct protocol *p)
{
    if (protocol_is_interim_primary(p))
        return true;
    return p->claim.request_pending || p->scheduler.approval_valid;
}

/* Sends REPLICAOF NO ONE to the paused local server. */
static void promote_server(struct protocol *p)
{
    p->early.interim = protocol_is_interim_primary(p);
    p->early.promoted = !p->claim.request_pending || is_permanently_read_only(p);
    protocol_transition(p, PROTOCOL_PROMOTING);
    /* With min-replicas-to-write 0, writes block during the pause instead of failing. */
    protocol_set_min_replicas(p, 0);
    protocol_send_role_command(p, PROTOCOL_EFFECT_PROMOTE, 0);
}

/* Starts a new epoch on a server that is already a primary. */
static void renew_epoch(struct protocol *p)
{
    if (is_manually_promoted(p) && must_be_interim(p)) {
        p->early.promoted = true;
        p->early.interim = true;
    }
    begin_epoch(p);
}

/* Rule 5: waits until no other server can accept writes, and then promotes the local one. */
static void step_preparing(struct protocol *p)
{
    enum redis_proof proof;

    if (has_lost_election(p)) {
        protocol_abort_claim(p);
        return;
    }
    if (awaits_hung_primary(p) || !may_promote(p))
        return;
    if (!protocol_check_claim(p, &proof) || !protocol_require_recent_snapshot(p))
        return;

    if (p->startup.has_expired)
        proof = REDIS_PROOF_MISSING;
    /* The new primary would otherwise stay paused for a node that the election did without. */
    if (proof != REDIS_PROOF_NOT_NEEDED && protocol_missing_node(p))
        protocol_mark_current(p);
    p->claim.timeline =
        (struct redis_timeline){.from = protocol_newest_timeline(p)->primary, .proof = proof};
    p->claim.timeline.resumption = protocol_next_resumption(
        p, p->startup.has_expired || protocol_leaves_data_behind(p, proof));
    protocol_configure_epoch(p, &p->claim.timeline);
    if (protocol_is_primary(p))
        renew_epoch(p);
    else if (promotion_is_approved(p))
        promote_server(p);
    else
        protocol_abort_claim(p);
}

/*
 * Returns true if the server has not executed the promote command in time. It is polled once more
 * after the timeout, because this daemon may have been stalled with the reply unread.
 */
static bool promote_has_timed_out(struct protocol *p)
{
    uint64_t timeout_ms = p->role.sent_ms + PROTOCOL_COMMAND_TIMEOUT_MS;

    if (p->now_ms < timeout_ms)
        return false;
    if (p->server.polled_ms < timeout_ms)
        protocol_poll_server(p, 0);
    return has_elapsed(p, p->server.polled_ms, PROTOCOL_RETRY_MS);
}

/*
 * Waits for the server to execute the promote command. A server that hangs with the command in its
 * socket is killed, because it would become a primary whenever it resumed (rule 5).
 */
static void step_promoting(struct protocol *p)
{
    if (!protocol_role_command_done(p)) {
        if (promote_has_timed_out(p) || protocol_writable_primary(p)) {
            protocol_kill(p);
            protocol_abort_claim(p);
        }
        return;
    }
    if (protocol_is_primary(p))
        begin_epoch(p);
    else
        protocol_abort_claim(p);
}

/* Rule 4: after an outage, such a node knows that the new epoch may have writes. */
static bool has_persisted(const struct protocol *p, const struct protocol_member *m)
{
    return m->last.newest.epoch >= p->claim.epoch;
}

/*
 * Returns true if `m` is a replica that can connect quickly. One that is not live needs a full
 * resynchronization first, which can take arbitrarily long.
 */
static bool is_live_replica(const struct protocol *p, const struct protocol_member *m)
{
    if (is_self(p, m) || !m->has_reported)
        return false;
    return m->last.live && responds_as(&m->last, MEMBER_ROLE_REPLICA);
}

/* Returns true, and keeps polling, if no replica is connected yet but one is expected soon. */
static bool awaits_replica(struct protocol *p)
{
    if (p->server.snapshot.replicas)
        return false;
    if (!find_member(p, m, is_live_replica(p, m)))
        return false;
    protocol_keep_polling(p, REPLICA_POLL_MS);
    return true;
}

/*
 * Rule 4: completes the promotion once the new epoch is persisted. The local epoch file is
 * mandatory, whereas peers with slow disks and replicas are waited for only briefly.
 */
static void step_persisting(struct protocol *p)
{
    bool persisted_locally = protocol_newest_in(&p->file.on_disk)->epoch >= p->claim.epoch;

    if (!persisted_locally && !protocol_is_interim_primary(p))
        return;
    if (!has_elapsed(p, p->claim.since_ms, PERSIST_WAIT_MS)) {
        if (!protocol_is_known_to_quorums(p, has_persisted) || awaits_replica(p))
            return;
    }
    protocol_set_min_replicas(p, 1);
    protocol_become_idle(p);
    p->claim.epoch = 0;
}

/*
 * Rule 2: claims a new epoch for a primary that has won the election. Its old epoch has been
 * declared ended, so replicas no longer replicate from it under that epoch.
 */
static void consider_renewal(struct protocol *p)
{
    const struct protocol_member *self = local_member(p);
    bool reported_as_primary = self->fresh && self->last.role == MEMBER_ROLE_PRIMARY;

    /*
     * In a two-node cluster the absent node may be quorate too. A manually promoted server must
     * then wait for Pacemaker, which fences that node before it promotes.
     */
    if (is_manually_promoted(p) && !protocol_intersects_quorums(p, p->ring.count))
        return;
    if (!protocol_is_primary(p) || !reported_as_primary)
        return;
    if (protocol_own_rank(p) != RANK_SCORE_CHOSEN)
        return;
    if (protocol_may_claim(p) && protocol_has_lease(p))
        protocol_start_claim(p);
}

/*
 * Aborts a claim or promote request that has timed out or whose server has failed. Once the promote
 * command has been sent, step_promoting() is responsible instead.
 */
static void check_deadline(struct protocol *p)
{
    uint64_t deadline_ms = p->claim.since_ms + CLAIM_TIMEOUT_MS;

    if (protocol_is_promoting(p) || !protocol_wants_promotion(p))
        return;
    if (p->claim.request_pending)
        deadline_ms = p->claim.deadline_ms;
    if (!protocol_server_is_available(p) || p->now_ms >= deadline_ms)
        protocol_abort_claim(p);
}

/*
 * Rule 4: drops a claim whose basis is gone. A claim is valid only for the process that was ranked,
 * since a restarted server may have no data, and only in the ring in which it was made, since a new
 * ring may bring a competing claim. A promotion that has begun continues in a new ring.
 */
static void validate_claim(struct protocol *p)
{
    bool process_changed = !p->server.answered || p->event.new_process;

    if (protocol_is_claiming(p) && process_changed)
        protocol_abort_claim(p);
    check_deadline(p);
    if (!protocol_is_claiming(p) || protocol_is_promoting(p))
        return;
    if (p->claim.since_ms < p->ring.since_ms || p->claim.epoch <= p->record.ended)
        withdraw_claim(p);
}

/* Runs the step of the promotion that belongs to the current role state. */
static void step_claim(struct protocol *p)
{
    if (p->claim.request_pending && !protocol_is_in_transition(p))
        handle_promote_request(p);
    else if (p->role.state == PROTOCOL_PRIMARY)
        consider_renewal(p);
    else if (p->role.state == PROTOCOL_CLAIMING)
        step_claiming(p);
    else if (p->role.state == PROTOCOL_PREPARING)
        step_preparing(p);
    else if (p->role.state == PROTOCOL_PROMOTING)
        step_promoting(p);
    else if (p->role.state == PROTOCOL_PERSISTING)
        step_persisting(p);
}

/* Advances the promotion through as many states as possible. */
void protocol_reconcile_claim(struct protocol *p)
{
    bool server_known = p->server.answered || p->server.state != MEMBER_SERVER_UNKNOWN;
    enum protocol_role before;

    validate_claim(p);
    do {
        before = p->role.state;
        step_claim(p);
    } while (p->role.state > before);

    if (protocol_wants_promotion(p))
        protocol_wake_at(p, p->now_ms + CLAIM_POLL_MS);
    if (protocol_is_primary(p) || protocol_is_promoting(p))
        return;
    if (server_known)
        p->early.promoted = false;
}

bool protocol_is_interim_primary(const struct protocol *p)
{
    if (protocol_is_primary(p))
        return p->early.promoted && p->early.interim;
    return must_be_interim(p);
}

/*
 * Ends the local primary's epoch, so that it continues in a new one. `change` is a server to add or
 * remove, or 0. An epoch ends only once, so no two of its successors have different changes.
 */
void protocol_request_renewal(struct protocol *p, uint32_t change)
{
    p->claim.change = change;
    p->claim.change_after = newest_epoch(p);
    protocol_end_epoch(p, newest_epoch(p));
}

/* Records that the local primary keeps its role although Pacemaker will consider it demoted. */
void protocol_await_promotion(struct protocol *p)
{
    p->early.promoted = true;
    p->early.interim = false;
}

/* Ends an early promotion. A server that can only be an interim primary remains one. */
void protocol_on_promoted(struct protocol *p)
{
    if (!is_permanently_read_only(p) && !p->file.failed_ms)
        p->early.promoted = false;
}

bool protocol_is_deposed(const struct protocol *p)
{
    return protocol_is_primary(p) && p->own.epoch < newest_epoch(p);
}

bool protocol_accepts_writes(const struct protocol *p)
{
    bool paused = p->pause.reasons || p->paused.value == 1;

    return protocol_is_primary(p) && !paused;
}
