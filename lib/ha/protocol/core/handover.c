// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Planned changes (rule 6): the primary accepts writes until a replica is close, pauses them until
 * that replica has the last one, and detaches. No write is lost.
 *
 * If the pause takes too long, writes resume. The operator's switchover is then canceled. Any other
 * demotion tries again, and stays paused for the second half of its time. It does not fail if no
 * replica catches up: the server then has the newest data, wins the election and is promoted again.
 *
 * The offset of a paused primary still grows, for example by PINGs. The replicas that have all
 * writes therefore read the stream to its end before they are sealed.
 *
 * The ranking cannot ignore those PINGs instead: an offset does not show what is a write, and the
 * old primary would need a full sync. Pausing before the scores change would need no cancellation,
 * but would add Pacemaker's reaction time to the downtime of every switchover.
 *
 * This file also tracks the operator's switchover request and decides how long clients stay blocked
 * on the previous primary.
 */
#include "lib/ha/protocol/core/core.h"

#include <errno.h>
#include <sys/param.h>

/* Once one replica has caught up, the others get this long, so that priority can decide. */
constexpr int GRACE_MS = 100;
/* A primary without a suitable replica waits this long for one to connect. */
constexpr int CONNECT_WAIT_MS = 3000;
/* The time limit of a pause. It leaves the rest of a second for the promotion. */
constexpr int PAUSE_MS = 700;
/* redis-ha has seen the target keep up, so a switchover waits only this long for it. */
constexpr int SWITCHOVER_CATCH_UP_MS = 2000;
/* Any other demotion waits this long for the successors' schedulers, before it pauses. */
constexpr int PREDICTION_MS = 1500;
/* Pacemaker gets this long to notice the restored scores and drop the target's promotion. */
constexpr int CANCEL_MS = 1000;
/* A replica waits this long for the end of the stream, in which TCP can retransmit three times. */
constexpr int END_OF_STREAM_MS = 3000;
/* If another replica can take over, it waits only this long to be chosen by Pacemaker. */
constexpr int BYSTANDER_MS = 500;

constexpr int STEP_DOWN_MS = 8000; /* Time limit for a handover that Pacemaker did not request */
constexpr int DETACH_RESERVE_MS = 500; /* Time before the deadline that is reserved for detaching */
constexpr int OVERRUN_MS = 1000;       /* Time after the deadline at which the request fails */
constexpr int POLL_MS = 20;            /* Interval between checks during a handover */

/* Returns true if the local server is at any step of a handover. */
static bool handover_in_progress(const struct protocol *p)
{
    return p->role.state >= PROTOCOL_CANCELING;
}

/* Returns true unless the server's configuration or its node rules it out as a successor. */
static bool is_promotable(const struct redis_state_message *state)
{
    return state->priority && state->eligible && !state->reachability.is_unfit_as_primary;
}

/* Ends the handover and replies to the agent's request, if one is pending. */
static void finish_handover(struct protocol *p, int result)
{
    if (p->handover.request_pending)
        protocol_reply(p, result, false);
    p->handover.request_pending = false;
    if (handover_in_progress(p))
        protocol_become_idle(p);
    p->handover.to = 0;
}

/* Enters the last step of a handover. `caught_up` is true if a successor has all the data. */
static void start_detaching(struct protocol *p, bool caught_up)
{
    p->handover.caught_up = caught_up;
    protocol_transition(p, PROTOCOL_DETACHING);
}

/* Records the primary's latest offset, in order to measure when a successor reaches it. */
static void take_sample(struct protocol *p)
{
    p->handover.sample_offset = p->server.snapshot.offset;
    p->handover.sample_ms = p->server.snapshot_ms;
}

/* Enters the step of a handover in which the primary accepts writes. */
static void start_catching_up(struct protocol *p)
{
    take_sample(p);
    protocol_transition(p, PROTOCOL_CATCHING_UP);
}

/* Pacemaker demotes after a failed promotion. If that failed too, it would kill the server. */
static bool is_spared_replica(const struct protocol *p)
{
    bool may_be_promoted = protocol_last_command_was(p, PROTOCOL_EFFECT_PROMOTE, 0);

    return !protocol_may_kill(p) && p->server.answered && !protocol_is_primary(p) &&
           !may_be_promoted;
}

/*
 * Rule 6: handles a demote or stop request. `to` is the preferred successor, or 0 for any. The
 * request fails with -ESRCH if the server is down or hung, unless a demotion has nothing to do.
 */
void protocol_start_handover(struct protocol *p, enum protocol_request request, uint32_t to,
                             uint64_t deadline_ms)
{
    bool already_started = handover_in_progress(p);

    p->handover.request = request;
    p->handover.request_pending = true;
    p->handover.began_ms = p->now_ms;
    p->handover.deadline_ms = deadline_ms;
    p->handover.is_switchover =
        request == PROTOCOL_REQUEST_DEMOTE && p->move.to && p->published.score == RANK_SCORE_SECOND;
    if (protocol_wants_promotion(p) && !protocol_is_promoting(p))
        protocol_abort_claim(p);
    if (!protocol_server_is_available(p)) {
        finish_handover(p, request == PROTOCOL_REQUEST_DEMOTE && is_spared_replica(p) ? 0 : -ESRCH);
        return;
    }
    if (p->role.state == PROTOCOL_CANCELING)
        start_catching_up(p);
    /* The handover in progress serves the new request too. */
    if (already_started)
        return;

    if (protocol_is_promoting(p)) {
        /* The server executes the seal command after the promote command. */
        protocol_abort_claim(p);
        start_detaching(p, false);
    } else if (protocol_is_primary(p)) {
        p->handover.to = to;
        /* The role state lags behind if the server has only just been found to be a primary. */
        protocol_become_idle(p);
        start_catching_up(p);
    } else if (request == PROTOCOL_REQUEST_STOP) {
        /* A stop that follows a demotion keeps the result of that demotion. */
        start_detaching(p, p->handover.yields);
    } else {
        finish_handover(p, 0);
    }
}

/*
 * Rule 6: returns true if `m` is a connected replica of the local server that may be promoted. If
 * the handover has a named successor, no other node qualifies. An isolated primary has no connected
 * replicas, so its successor need not be one.
 */
bool protocol_can_take_over(const struct protocol *p, const struct protocol_member *m)
{
    /* A primary that has learned of a later epoch from a heartbeat still has the old reports. */
    if (protocol_is_deposed(p))
        return false;
    if (is_self(p, m) || !m->has_reported)
        return false;
    if (p->handover.to && p->handover.to != m->id)
        return false;
    if (!responds_as(&m->last, MEMBER_ROLE_REPLICA))
        return false;
    if (m->last.link != MEMBER_LINK_UP && !p->isolation.is_isolated)
        return false;
    if (!is_promotable(&m->last) || protocol_awaits_aof(p, &m->last.vote))
        return false;
    if (p->isolation.is_isolated && protocol_has_start_of_epoch(p, m))
        return true;
    return m->last.epoch == p->own.epoch;
}

/*
 * Returns true if `m` may still become a successor. A server that is loading or in a full sync is
 * waited for until the demotion's deadline; one that is merely disconnected only briefly.
 */
static bool may_catch_up(const struct protocol *p, const struct protocol_member *m)
{
    bool may_connect = !has_elapsed(p, p->handover.began_ms, CONNECT_WAIT_MS);
    /* A server without capacity cannot save, so its AOF will not come. */
    bool is_writing_aof = protocol_awaits_aof(p, &m->last.vote) && m->last.memory_capacity;

    if (is_self(p, m) || !m->in_group)
        return false;
    if (m->has_reported && !m->last.priority)
        return false;
    if (m->last.server == MEMBER_SERVER_LOADING)
        return true;
    if (m->last.server == MEMBER_SERVER_RESPONDING)
        return m->last.link == MEMBER_LINK_SYNCING || may_connect || is_writing_aof;
    return m->last.server == MEMBER_SERVER_UNKNOWN && may_connect;
}

/* Rule 6: returns true if waiting is pointless, because no server can still receive our data. */
static bool no_successor_possible(const struct protocol *p)
{
    if (protocol_is_deposed(p) || !protocol_quorate(p))
        return true;
    return !find_member(p, m, may_catch_up(p, m));
}

/* Returns true if a successor has reported at least this offset. */
static bool successor_has_reached(const struct protocol *p, uint64_t offset)
{
    return find_member(p, m, protocol_can_take_over(p, m) && m->last.offset >= offset);
}

/*
 * Returns true if no replica is or can become a successor. If the named successor can no longer
 * take over, any other replica may from now on.
 */
static bool has_run_out_of_successors(struct protocol *p)
{
    if (p->isolation.is_isolated)
        return true;
    if (successor_has_reached(p, 0))
        return false;
    if (!p->handover.to)
        return no_successor_possible(p);
    p->handover.to = 0;
    return false;
}

/*
 * Returns true in the second half of the request's time. Writes then stay paused, because a
 * successor that cannot keep up with them may still receive the rest before the deadline.
 */
static bool is_last_attempt(const struct protocol *p)
{
    return 2 * p->now_ms >= p->handover.began_ms + p->handover.deadline_ms;
}

/* Returns true if only the operator's request is the reason for this server to give up its role. */
static bool may_cancel(const struct protocol *p)
{
    if (!p->handover.is_switchover || !p->handover.request_pending)
        return false;
    return !(p->pause.reasons & ~PROTOCOL_PAUSE_HANDOVER) && !protocol_is_interim_primary(p);
}

/* Withdraws the operator's request, which restores the promotion scores. */
static void withdraw_switchover(struct protocol *p)
{
    p->move.to = 0;
    p->move.cancel_count++;
}

/*
 * Rule 6: abandons the operator's switchover. The server keeps its role and its epoch. The
 * demote action must succeed nonetheless, or Pacemaker would restart the server. It is therefore a
 * primary that Pacemaker has yet to promote, exactly as after an early promotion, and hands over
 * after all if Pacemaker chooses another.
 */
static void start_canceling(struct protocol *p)
{
    withdraw_switchover(p);
    p->handover.to = 0;
    p->handover.canceled_ms = p->now_ms;
    protocol_await_promotion(p);
    protocol_transition(p, PROTOCOL_CANCELING);
}

/*
 * Returns true if a successor lags by at most PROTOCOL_CLOSE_MS, or has all writes that the primary
 * is known to have. The stream is delivered in order, so a pause would last about as long.
 */
static bool successor_is_close(const struct protocol *p)
{
    if (successor_has_reached(p, p->server.snapshot.offset))
        return true;
    return successor_has_reached(p, p->handover.sample_offset) &&
           !has_elapsed(p, p->handover.sample_ms, PROTOCOL_CLOSE_MS);
}

/* Returns true while clients can write, and a successor could not be promoted at once yet. */
static bool awaits_prediction(const struct protocol *p)
{
    if (p->move.to || !p->handover.request_pending || p->pause.reasons || p->outgoing.full)
        return false;
    if (p->config.upstream || has_elapsed(p, p->handover.began_ms, PREDICTION_MS))
        return false;
    return find_member(p, m, protocol_can_take_over(p, m) && !m->last.has_prediction);
}

/* Rule 6: keeps accepting writes until a short pause will be enough. */
static void step_catching_up(struct protocol *p)
{
    bool is_overdue =
        is_last_attempt(p) || has_elapsed(p, p->handover.began_ms, SWITCHOVER_CATCH_UP_MS);
    bool is_ready = successor_is_close(p) && !awaits_prediction(p);

    if (is_overdue && may_cancel(p)) {
        start_canceling(p);
    } else if (is_ready || is_last_attempt(p) || has_run_out_of_successors(p)) {
        protocol_transition(p, PROTOCOL_PAUSING);
    } else {
        if (successor_has_reached(p, p->handover.sample_offset))
            take_sample(p);
        protocol_keep_polling(p, POLL_MS);
    }
}

/*
 * Rule 6: resumes writes if the pause has reached its time limit without a result. That counts from
 * the server's confirmation, since a running script blocks writes in any case.
 */
static void limit_pause(struct protocol *p)
{
    if (!has_elapsed(p, p->handover.paused_ms, PAUSE_MS))
        return;
    if (may_cancel(p))
        start_canceling(p);
    else if (!is_last_attempt(p))
        start_catching_up(p);
}

/* Rule 6: waits for the pause to take effect, and records the offset a successor must reach. */
static void step_pausing(struct protocol *p)
{
    if (!protocol_offset_is_frozen(p))
        return;
    p->handover.final_offset = p->server.snapshot.offset;
    p->handover.paused_ms = p->now_ms;
    p->handover.ready_ms = 0;
    protocol_transition(p, PROTOCOL_HANDING_OVER);
}

/* Rule 6: gives up the primary role once a successor has caught up, or none can. */
static void step_handing_over(struct protocol *p)
{
    size_t successors = 0;
    size_t caught_up = 0;

    for_each_member (p, m) {
        if (!protocol_can_take_over(p, m))
            continue;
        successors++;
        if (m->last.offset >= p->handover.final_offset)
            caught_up++;
    }
    if (caught_up) {
        if (!p->handover.ready_ms)
            p->handover.ready_ms = p->now_ms;
        if (caught_up == successors || has_elapsed(p, p->handover.ready_ms, GRACE_MS))
            start_detaching(p, true);
        return;
    }
    if (has_run_out_of_successors(p))
        start_detaching(p, false);
    else
        limit_pause(p);
}

/*
 * Returns true if a stop finds the server attached. A pause also blocks the link to the primary,
 * and Redis forgets its offset if it closes a blocked link, so any pause must end first.
 */
static bool must_resume_first(const struct protocol *p)
{
    return p->role.state == PROTOCOL_DETACHING && !protocol_is_primary(p) &&
           protocol_last_command_was(p, PROTOCOL_EFFECT_REPLICATE, p->role.node);
}

/* Rule 6: seals the server. Before a stop, it also waits for the position to be persisted. */
static void step_detaching(struct protocol *p)
{
    if (must_resume_first(p) && (p->paused.value || !p->paused.confirmed))
        return;
    if (!protocol_detach(p))
        return;
    p->handover.yields = p->handover.caught_up;
    if (p->handover.request == PROTOCOL_REQUEST_STOP) {
        protocol_mark_stopping(p);
        protocol_store_position(p);

        bool persisted = p->file.on_disk.generation == p->record.generation;
        if (!persisted && p->now_ms < p->handover.deadline_ms)
            return;
    }
    finish_handover(p, 0);
}

/* Detaches shortly before the deadline, and fails with -ETIMEDOUT if even that takes too long. */
static void check_deadline(struct protocol *p)
{
    bool must_detach = p->now_ms + DETACH_RESERVE_MS >= p->handover.deadline_ms;

    if (must_detach && p->role.state == PROTOCOL_CANCELING)
        finish_handover(p, 0);
    else if (must_detach && p->role.state != PROTOCOL_DETACHING)
        start_detaching(p, false);
    else if (has_elapsed(p, p->handover.deadline_ms, OVERRUN_MS))
        finish_handover(p, -ETIMEDOUT);
}

/* Records the operator's request for a switchover to the node `to`. */
void protocol_on_switchover(struct protocol *p, uint32_t to)
{
    p->move.to = to;
    p->move.since_ms = p->now_ms;
    p->move.has_begun = false;
}

/*
 * Clears a switchover request that has succeeded, was canceled or has timed out. The request only
 * changes the promotion scores, and Pacemaker's demotion performs the handover. If Pacemaker does
 * not act on the scores, nothing needs to be undone.
 */
static void expire_switchover(struct protocol *p)
{
    const struct protocol_member *primary = protocol_writable_primary(p);

    if (!p->move.to)
        return;
    if (primary && primary->last.moving) {
        p->move.since_ms = p->now_ms;
        p->move.has_begun = true;
    }

    bool succeeded = primary && primary->id == p->move.to;
    bool carries_on = primary && primary->last.writable && !primary->last.moving;
    if (succeeded || has_elapsed(p, p->move.since_ms, PROTOCOL_SWITCHOVER_MS))
        p->move.to = 0;
    else if (p->move.has_begun && carries_on)
        withdraw_switchover(p);
    else
        protocol_wake_at(p, p->move.since_ms + PROTOCOL_SWITCHOVER_MS);
}

/* Returns true if the operator has requested a switchover to a replica that can take over. */
bool protocol_switchover_target_ready(const struct protocol *p)
{
    const struct protocol_member *m = protocol_find_member(p, p->move.to);

    return m && protocol_can_take_over(p, m);
}

/* Polls the local replica frequently while the primary is waiting for it to catch up. */
static void poll_for_waiting_primary(struct protocol *p)
{
    if (!p->primary || !p->primary->last.moving)
        return;
    if (p->server.snapshot.role != MEMBER_ROLE_REPLICA)
        return;
    /* Once writes are paused, the wait for the next poll would add to the downtime. */
    if (p->primary->last.final && p->primary->last.offset != p->handover.polled_offset) {
        p->handover.polled_offset = p->primary->last.offset;
        protocol_poll_server(p, 0);
    }
    protocol_keep_polling(p, POLL_MS);
}

/* Records the first position that the primary reports in a pause. No write follows it. */
static void track_last_write(struct protocol *p)
{
    if (!p->primary)
        return;
    if (!p->primary->last.final) {
        p->handover.last_write_epoch = 0;
    } else if (p->handover.last_write_epoch != p->primary->last.epoch) {
        p->handover.last_write_epoch = p->primary->last.epoch;
        p->handover.last_write_offset = p->primary->last.offset;
    }
}

/* Returns true if the local replica has all writes of `old`, and can still receive the rest. */
static bool lacks_only_end_of_stream(const struct protocol *p, const struct protocol_member *old)
{
    if (p->server.snapshot.upstream != old->id || p->server.snapshot.link != MEMBER_LINK_UP)
        return false;
    if (p->own.epoch != p->handover.last_write_epoch)
        return false;
    return p->own.offset >= p->handover.last_write_offset && p->own.offset < old->last.offset;
}

/* Returns true if the operator or Pacemaker has chosen this server. */
static bool is_target(const struct redis_state_message *state)
{
    return state->switchover_target || state->promote_requested;
}

/* Returns true if `m` has all that `old` sent, and can take over in place of the local replica. */
static bool is_ready_successor(struct protocol *p, const struct protocol_member *m,
                               const struct protocol_member *old)
{
    if (m == old || m->last.epoch != old->last.epoch || m->last.offset < old->last.offset)
        return false;
    if (is_target(&m->last))
        return true;
    if (is_target(&local_member(p)->last) || !is_promotable(&m->last))
        return false;
    return has_elapsed(p, p->election.since_ms, BYSTANDER_MS);
}

/*
 * Rule 6: returns true, and keeps polling, while the seal of the local replica must wait for what
 * the old primary sent between its pause and its demotion. Without those bytes the replica would
 * rank below the old primary. The delay is safe, because the election waits for the seal (rule 2).
 */
static bool awaits_end_of_stream(struct protocol *p)
{
    const struct protocol_member *old = protocol_last_primary(p);

    if (!old || !old->last.yields || !lacks_only_end_of_stream(p, old))
        return false;
    if (!old->in_ring || old->last.server == MEMBER_SERVER_GONE)
        return false;
    if (old->last.reachability.is_isolated)
        return false;
    if (!p->election.in_progress || has_elapsed(p, p->election.since_ms, END_OF_STREAM_MS))
        return false;
    if (find_member(p, m, is_ready_successor(p, m, old)))
        return false;
    protocol_keep_polling(p, POLL_MS);
    return true;
}

/* A demotion kills a hung server once it has our reply. A stop leaves it time to save instead. */
static bool delays_kill(const struct protocol *p)
{
    return p->handover.request_pending && p->handover.request == PROTOCOL_REQUEST_DEMOTE &&
           protocol_may_kill(p);
}

/* Rule 6: advances the handover through as many states as possible. */
void protocol_reconcile_handover(struct protocol *p)
{
    enum protocol_role before;

    if (p->event.new_process || p->event.in_service)
        p->handover.yields = false;
    expire_switchover(p);
    poll_for_waiting_primary(p);
    track_last_write(p);
    p->handover.awaits_end_of_stream = awaits_end_of_stream(p);
    if (!handover_in_progress(p))
        return;
    if (!p->server.answered || p->event.new_process || delays_kill(p)) {
        finish_handover(p, -ESRCH);
        return;
    }
    if (p->server.snapshot.rejects_commands) {
        finish_handover(p, -EPERM);
        return;
    }

    check_deadline(p);
    do {
        before = p->role.state;
        if (before == PROTOCOL_CANCELING && has_elapsed(p, p->handover.canceled_ms, CANCEL_MS))
            finish_handover(p, 0);
        else if (before == PROTOCOL_CATCHING_UP)
            step_catching_up(p);
        else if (before == PROTOCOL_PAUSING)
            step_pausing(p);
        else if (before == PROTOCOL_HANDING_OVER)
            step_handing_over(p);
        else if (before == PROTOCOL_DETACHING)
            step_detaching(p);
    } while (p->role.state > before);
    if (handover_in_progress(p))
        protocol_wake_at(p, p->now_ms + POLL_MS);
}

/*
 * Rule 6: starts a handover that Pacemaker did not request. `to` is the successor, or 0 to leave
 * the choice to the election.
 */
void protocol_step_down(struct protocol *p, uint32_t to)
{
    protocol_start_handover(p, PROTOCOL_REQUEST_DEMOTE, to, p->now_ms + STEP_DOWN_MS);
    p->handover.request_pending = false;
}

/*
 * Rule 6: returns true while a demoted primary keeps its clients blocked. HAProxy and Sentinel
 * announce the new primary a moment after its promotion, so clients that were refused or
 * disconnected immediately would only come back here.
 */
static bool keeps_clients_blocked(const struct protocol *p)
{
    if (!p->handover.yields || p->server.snapshot.link == MEMBER_LINK_SYNCING ||
        must_resume_first(p))
        return false;
    return !has_elapsed(p, MAX(p->handover.began_ms, p->handover.paused_ms),
                        PROTOCOL_SWITCHOVER_MS);
}

/* Returns true if writes must be paused for a planned change or on an interim primary. */
static bool needs_handover_pause(const struct protocol *p)
{
    if (protocol_is_primary(p) || protocol_is_claiming(p))
        return p->role.state >= PROTOCOL_PAUSING || protocol_is_interim_primary(p);
    return keeps_clients_blocked(p);
}

/* Rules 4 and 6: returns the PROTOCOL_PAUSE_* reasons that follow from the role state. */
unsigned protocol_role_pause_reasons(const struct protocol *p)
{
    unsigned reasons = 0;

    if (protocol_is_claiming(p))
        reasons |= PROTOCOL_PAUSE_PROMOTE;
    if (needs_handover_pause(p))
        reasons |= PROTOCOL_PAUSE_HANDOVER;
    return reasons;
}
