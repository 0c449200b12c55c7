// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Decides whether the local server may accept writes (rule 5). There are four layers: the lease
 * itself, CLIENT PAUSE while there is no lease, SIGSTOP and SIGKILL for a server that does not
 * confirm the pause, and min-replicas-to-write in case this daemon fails.
 *
 * The primary derives from the replicas' last state messages whether they are armed, so a restart
 * of this daemon or a ring change needs no rule of its own. Without node_down_after, a tick always
 * renews the lease, or two frozen daemons would get a healthy primary demoted. Unlike link state, a
 * grant can restore an expired lease, or one brief delay would pause writes until a stall ends.
 */
#include "lib/ha/protocol/core/core.h"

#include <sys/param.h>

constexpr int SLOW_TICK_MS = 700; /* Interval between ticks while all grants arrive */
/* Age of a grant at which ticks return to their usual interval */
constexpr int GRANT_LATE_MS = 150;
constexpr int TICK_LATE_MS = 50;  /* Delay of a tick at which link polling starts */
constexpr int LINK_POLL_MS = 100; /* Interval between link polls */
constexpr int CONFIRM_MS = 200;   /* Time allowed for confirming a pause; deducted from the lease */

/*
 * With any of these pause reasons, another primary may exist or may soon be promoted. No write may
 * be executed until the pause is confirmed.
 */
#define SPLIT_BRAIN_RISK (PROTOCOL_PAUSE_NO_LEASE | PROTOCOL_PAUSE_STALE_EPOCH)

/* ---- Grants ---- */

/* Returns when the last grant of `m` for the local server's epoch expires, or 0. */
static uint64_t grant_expiry(const struct protocol *p, const struct protocol_member *m)
{
    if (!p->own.epoch || m->peer.granted_epoch != p->own.epoch)
        return 0;
    return m->peer.granted_ms + PROTOCOL_LEASE_MS;
}

static bool is_other(const struct protocol *p, const struct protocol_member *m)
{
    return !is_self(p, m);
}

/* Returns true if `m` has reported that the local primary can rely on getting its grants. */
static bool is_armed(const struct protocol *p, const struct protocol_member *m)
{
    if (is_self(p, m) || m->peer.is_released || !protocol_is_primary(p))
        return false;
    return p->own.epoch && m->last.heartbeat.armed_epoch == p->own.epoch;
}

/* Returns true if `m` may help to replace the local primary once its last grant has expired. */
static bool may_enter_interim_ring(const struct protocol *p, const struct protocol_member *m)
{
    return m->last.heartbeat.allows_interim_ring && is_armed(p, m);
}

/* Returns until when at least `needed` of the selected nodes have granted the lease. */
static uint64_t granted_until(const struct protocol *p, size_t needed, member_filter *counts)
{
    uint64_t until_ms = 0;

    for_each_member (p, candidate) {
        uint64_t expiry_ms = grant_expiry(p, candidate);
        size_t grants = 0;

        if (expiry_ms <= until_ms)
            continue;
        for_each_member (p, m)
            if (grant_expiry(p, m) >= expiry_ms && counts(p, m))
                grants++;
        if (grants >= needed)
            until_ms = expiry_ms;
    }
    return until_ms;
}

/* Returns when the selected nodes whose grants have expired will be a quorum, or UINT64_MAX. */
static uint64_t quorum_expiry(const struct protocol *p, member_filter *counts)
{
    size_t selected = 0;

    for_each_member (p, m)
        if (counts(p, m))
            selected++;
    if (!selected || selected < p->ring.quorum)
        return UINT64_MAX;
    return granted_until(p, selected - p->ring.quorum + 1, counts);
}

/* ---- The lease ---- */

/* Extends the lease to `until_ms`, unless it already lasts longer. */
static void extend_lease(struct protocol *p, uint64_t until_ms)
{
    if (until_ms > p->lease.until_ms)
        p->lease.until_ms = until_ms;
}

/*
 * Rule 5: renews the lease when CPG delivers our own tick, which proves that the ring was working
 * when the tick was sent. It counts only in a ring that is known to be quorate: a partitioned node
 * receives its queued ticks in its single-node ring before it is notified of the loss of quorum.
 */
void protocol_on_own_tick(struct protocol *p, uint64_t sent_ms)
{
    if (!protocol_quorate(p))
        return;
    if (has_elapsed(p, sent_ms, PROTOCOL_LEASE_MS) || sent_ms > p->now_ms)
        return;
    p->lease.tick_ms = p->now_ms;
    extend_lease(p, sent_ms + PROTOCOL_LEASE_MS);
}

/* Returns true if the last notification reported a quorum, possibly for the previous ring. */
static bool was_last_quorate(const struct protocol *p)
{
    return p->ring.connected && p->ring.quorate;
}

/*
 * Returns until when links can extend the lease. A ring with just a quorum has no armed replicas,
 * although one replica is enough for the nodes outside it. To form their ring, they need the
 * consensus timeout, which is the greater half of `ring_change_ms`.
 */
static uint64_t links_limit(const struct protocol *p)
{
    uint64_t limit_ms = quorum_expiry(p, is_armed);

    if (p->ring.count > p->ring.quorum)
        return limit_ms;
    return MIN(limit_ms, MAX(p->ring.since_ms, p->lease.tick_ms) + p->config.ring_change_ms / 2);
}

/*
 * Rule 5: extends the lease based on the knet link status, read at `at_ms`. Ticks stall on all
 * nodes for seconds while another node is being declared dead. If we have links to so many members
 * of this ring that the rest cannot form a quorum, no ring can be quorate without us. Links to just
 * any node are not enough, since two nodes can be partitioned together. Links can extend a lease
 * but never grant one.
 *
 * The status lags by half of the token, so the silence of armed replicas overrules it. Links do not
 * count in an interim ring, which corosync may end at any moment.
 */
void protocol_on_links(struct protocol *p, const struct protocol_members *members, uint64_t at_ms)
{
    bool read_during_lease = at_ms < p->lease.until_ms && at_ms <= p->now_ms;
    size_t peers = 0;

    if (!was_last_quorate(p) || !read_during_lease || p->interim_ring.lost)
        return;
    for (size_t i = 0; i < members->count; i++) {
        const struct protocol_member *m = protocol_find_member(p, members->id[i]);

        if (!m || is_self(p, m))
            continue;
        if (m->in_ring)
            peers++;
    }
    if (peers && protocol_intersects_quorums(p, peers + 1))
        extend_lease(p, MIN(at_ms + PROTOCOL_LEASE_MS, links_limit(p)));
}

/*
 * Stops depending on daemons that have exited without disarming. This is safe only before the
 * limit, since they may otherwise have helped to promote another server first. It lasts until the
 * next state message of that node, without which no daemon there can be armed.
 */
static void release_exited_daemons(struct protocol *p)
{
    for_each_member (p, m)
        if (!m->in_group && m->in_ring && p->now_ms < p->lease.limit_ms)
            m->peer.is_released = true;
}

/*
 * Rule 5: combines the sources of the lease. Grants renew it without corosync if they come from so
 * many nodes that the rest cannot form a quorum. Whatever corosync reports, it ends before an
 * interim ring can form.
 */
static void update_expiry(struct protocol *p)
{
    p->lease.expiry_ms = p->lease.until_ms;
    if (!protocol_is_primary(p) || !p->ring.quorum) {
        p->lease.limit_ms = UINT64_MAX;
        return;
    }
    release_exited_daemons(p);
    p->lease.limit_ms = quorum_expiry(p, may_enter_interim_ring);

    uint64_t granted_ms = granted_until(p, p->config.node_count - p->ring.quorum, is_other);
    p->lease.expiry_ms = MIN(MAX(p->lease.until_ms, granted_ms), p->lease.limit_ms);
}

/*
 * Rule 5: returns true if the lease is valid. Writes must have stopped by the time it expires, so
 * it counts as lost CONFIRM_MS earlier.
 */
bool protocol_has_lease(const struct protocol *p)
{
    return p->now_ms + CONFIRM_MS < p->lease.expiry_ms;
}

/* Returns true if the local server is a primary or may become one. Other replicas need no ticks. */
static bool needs_lease(const struct protocol *p)
{
    if (protocol_is_primary(p))
        return true;
    return protocol_wants_promotion(p) || p->election.in_progress;
}

/*
 * Returns the interval between ticks. While all other nodes are armed and their grants arrive,
 * neither ticks nor links add to the lease. Ticks then only show whether the ring works. Each costs
 * corosync dozens of token rotations.
 */
static uint64_t tick_interval_ms(struct protocol *p)
{
    uint64_t granted_ms = granted_until(p, p->config.node_count - 1, is_armed);

    if (p->role.state != PROTOCOL_PRIMARY || p->lease.awaits_reports)
        return PROTOCOL_TICK_MS;
    if (p->now_ms + PROTOCOL_LEASE_MS >= granted_ms + GRANT_LATE_MS)
        return PROTOCOL_TICK_MS;
    protocol_wake_at(p, granted_ms + GRANT_LATE_MS - PROTOCOL_LEASE_MS);
    return SLOW_TICK_MS;
}

/* Sends ticks while a lease is needed. */
static void send_ticks(struct protocol *p)
{
    if (!p->ring.connected || !needs_lease(p))
        return;

    uint64_t interval_ms = tick_interval_ms(p);
    if (has_elapsed(p, p->lease.tick_sent_ms, interval_ms)) {
        p->lease.tick_sent_ms = p->now_ms;
        protocol_add_effect(p, PROTOCOL_EFFECT_TICK);
    }
    protocol_wake_at(p, p->lease.tick_sent_ms + interval_ms);
}

/*
 * Returns when corosync stopped supporting a lease that is now lost. That can be long ago if this
 * daemon was stalled, or if grants had kept the lease.
 */
static uint64_t lease_end_ms(const struct protocol *p)
{
    return p->lease.until_ms ? MIN(p->lease.until_ms, p->now_ms) : p->now_ms;
}

/*
 * Returns when corosync was last known to work, while the lease is lost. A ring change proves that,
 * unless this daemon has stalled and may have handled it late.
 */
static uint64_t ring_worked_ms(const struct protocol *p)
{
    if (p->heartbeat.resumed_ms > p->lease.lost_ms)
        return p->lease.lost_ms;
    return MAX(p->lease.lost_ms, p->ring.since_ms);
}

/*
 * Rule 5: after the loss of a lease, keeps writes paused until all nodes have reported, because
 * they may have promoted another server. This is unnecessary if the lease returns in the same ring
 * before another ring could have formed.
 */
static void track_lease_loss(struct protocol *p, bool has_lease)
{
    if (!has_lease && !p->lease.awaits_reports) {
        p->lease.awaits_reports = true;
        p->lease.lost_ms = needs_lease(p) ? lease_end_ms(p) : 0;
    }
    if (!p->lease.awaits_reports)
        return;

    /*
     * A corosync process that was stopped resumes in its old ring and delivers our last ticks
     * before it learns that the other nodes formed a new ring long ago.
     */
    if (p->lease.lost_ms && has_elapsed(p, ring_worked_ms(p), p->config.ring_change_ms)) {
        protocol_invalidate_reports(p, p->ring.since_ms <= p->lease.lost_ms);
        p->lease.lost_ms = 0;
    }
    if (!has_lease)
        return;

    bool same_ring = p->lease.lost_ms && p->ring.since_ms <= p->lease.lost_ms;
    if (same_ring || protocol_all_reported(p))
        p->lease.awaits_reports = false;
}

/*
 * Rule 1: returns false as soon as this node cannot be quorate. A ring that is too small is
 * announced before the quorum notification, and the other nodes count from their own new ring.
 */
static bool may_be_quorate(const struct protocol *p)
{
    if (!was_last_quorate(p))
        return false;
    return p->ring.count >= p->ring.quorum || p->ring.quorum_number == p->ring.number;
}

/* Polls the link status while ticks are not being delivered. */
static void poll_links_if_stalled(struct protocol *p)
{
    uint64_t stall_ms = tick_interval_ms(p) + TICK_LATE_MS;

    if (!has_elapsed(p, p->lease.tick_ms, stall_ms)) {
        protocol_wake_at(p, p->lease.tick_ms + stall_ms);
    } else if (has_elapsed(p, p->lease.links_polled_ms, LINK_POLL_MS)) {
        p->lease.links_polled_ms = p->now_ms;
        protocol_add_effect(p, PROTOCOL_EFFECT_POLL_LINKS);
    }
}

/* Rule 5: revokes the lease when quorum is lost, and otherwise keeps renewing it. */
void protocol_reconcile_lease(struct protocol *p)
{
    update_expiry(p);
    if (!may_be_quorate(p))
        p->lease.until_ms = p->lease.expiry_ms = 0;

    bool has_lease = protocol_has_lease(p);
    track_lease_loss(p, has_lease);
    send_ticks(p);
    if (!has_lease)
        return;
    if (protocol_is_primary(p) || protocol_is_claiming(p)) {
        protocol_wake_at(p, p->lease.expiry_ms - CONFIRM_MS);
        poll_links_if_stalled(p);
    }
}

/* ---- Pausing writes ---- */

/*
 * Rules 2 and 5: returns true unless the local primary is known to all nodes as the primary of the
 * newest epoch, and that epoch has not ended.
 */
static bool has_stale_epoch(const struct protocol *p)
{
    const struct protocol_member *self = local_member(p);
    uint64_t epoch = p->own.epoch;

    if (protocol_is_claiming(p) || epoch == 0)
        return true;
    if (epoch <= p->record.ended || epoch < newest_epoch(p))
        return true;
    if (!self->has_state)
        return true;
    return self->last.role != MEMBER_ROLE_PRIMARY || self->last.epoch != epoch;
}

/* Rule 5: returns `role_reasons` plus the pause reasons that follow from lease and epoch. */
static unsigned pause_reasons(const struct protocol *p, unsigned role_reasons)
{
    unsigned reasons = role_reasons;

    if (!protocol_is_primary(p) && !(role_reasons & PROTOCOL_PAUSE_PROMOTE))
        return role_reasons;
    if (!protocol_has_lease(p))
        reasons |= PROTOCOL_PAUSE_LEASE;
    if (p->lease.awaits_reports)
        reasons |= PROTOCOL_PAUSE_AWAITS_REPORTS;
    if (protocol_is_primary(p) && has_stale_epoch(p))
        reasons |= PROTOCOL_PAUSE_STALE_EPOCH;
    return reasons;
}

/* Sends the command `kind` to change a server setting, which is unconfirmed until the reply. */
static void send_setting(struct protocol *p, struct protocol_setting *setting, int value,
                         enum protocol_effect_kind kind)
{
    struct protocol_effect *effect = protocol_add_command(p, kind, 0);

    effect->number = (uint64_t)value;
    setting->value = value;
    setting->confirmed = false;
    setting->sent_ms = p->now_ms;
    setting->sequence = effect->order;
}

/*
 * Returns true if `value` must be sent to the server now. Commands are repeated until they are
 * confirmed, because Redis rejects them with -BUSY while a script is running.
 */
static bool setting_is_due(struct protocol *p, const struct protocol_setting *setting, int value)
{
    uint64_t retry_ms = setting->sent_ms + PROTOCOL_RETRY_MS;

    if (setting->value != value)
        return true;
    if (setting->confirmed)
        return false;
    protocol_wake_at(p, retry_ms);
    return p->now_ms >= retry_ms;
}

/* Records that the server has executed the command with this sequence number. */
void protocol_on_confirmed(struct protocol *p, uint64_t sequence)
{
    if (sequence == p->paused.sequence)
        p->paused.confirmed = true;
    if (sequence == p->replicas.sequence)
        p->replicas.confirmed = true;
}

/* Returns true if the pause is confirmed and the known offset was read after it took effect. */
bool protocol_offset_is_frozen(const struct protocol *p)
{
    return protocol_is_paused(p) && p->server.snapshot.order >= p->paused.sequence;
}

/*
 * Forgets the server's settings, because its process has exited or a new one was found. The pause
 * state of a running process is unknown, since a previous daemon may have paused it.
 */
void protocol_reset_pause(struct protocol *p, bool exited)
{
    p->paused = (struct protocol_setting){.value = exited ? 0 : -1, .confirmed = true};
    p->replicas = (struct protocol_setting){.value = -1};
    /* A running process may have replied just before our SIGSTOP, and still needs SIGCONT. */
    if (exited)
        p->pause.stopped = false;
    p->pause.must_kill = false;
    p->pause.killed_ms = 0;
}

/*
 * Rule 5: returns true if a newer epoch exists, or if the lease has been lost for so long after
 * `since_ms` that another ring can have formed. While the lease is valid, any competing claim would
 * have reached us.
 */
static bool may_be_superseded(const struct protocol *p, uint64_t since_ms)
{
    if (p->own.epoch < newest_epoch(p))
        return true;
    if (!(p->pause.reasons & PROTOCOL_PAUSE_LEASE))
        return false;
    return has_elapsed(p, since_ms, p->config.ring_change_ms);
}

/* Rule 5: returns true if the replicas may have entered an interim ring by now. */
static bool may_be_declared_down(const struct protocol *p)
{
    if (p->lease.limit_ms == UINT64_MAX)
        return false;
    return p->now_ms + PROTOCOL_LEASE_MS >=
           p->lease.limit_ms + MAX(p->config.node_down_after_ms, PROTOCOL_LEASE_MS);
}

/* Returns true if the command to disconnect clients has not been sent yet, or was lost. */
static bool client_drop_is_due(const struct protocol *p)
{
    if (!p->pause.drop_sequence)
        return true;
    if (p->server.snapshot.order >= p->pause.drop_sequence)
        return false;
    return has_elapsed(p, p->pause.dropped_ms, PROTOCOL_COMMAND_TIMEOUT_MS);
}

/*
 * Rule 5: disconnects the clients of a paused primary that may have been superseded. A client
 * blocked in WAIT could otherwise get its acknowledgement from a replica that was hung and resumes
 * reading before it learns of the new primary.
 */
static void drop_waiting_clients(struct protocol *p)
{
    if (!(p->pause.reasons & SPLIT_BRAIN_RISK)) {
        p->pause.drop_sequence = 0;
        return;
    }
    if (!may_be_superseded(p, p->pause.partitioned_ms) && !may_be_declared_down(p)) {
        if (p->pause.reasons & PROTOCOL_PAUSE_LEASE)
            protocol_wake_at(p, p->pause.partitioned_ms + p->config.ring_change_ms);
        return;
    }
    if (protocol_is_paused(p) && client_drop_is_due(p)) {
        p->pause.dropped_ms = p->now_ms;
        p->pause.drop_sequence = protocol_add_command(p, PROTOCOL_EFFECT_DROP_CLIENTS, 0)->order;
    }
}

/* Marks the local server process for SIGKILL, which protocol_reconcile_pause() then sends. */
void protocol_kill(struct protocol *p)
{
    p->pause.must_kill = true;
}

/*
 * Rule 2: returns true if the other nodes will wait for the local primary to pause before they
 * begin a new epoch, so that no signal is needed. A stopped one is then resumed, or it would stay
 * suspended forever.
 */
static bool peers_wait_for_pause(const struct protocol *p)
{
    if (p->pause.reasons & PROTOCOL_PAUSE_NO_LEASE)
        return false;
    if (p->own.epoch < newest_epoch(p) || protocol_peer_claims(p))
        return false;
    /* One that refuses us is stopped so that it counts as hung, which a last copy never does. */
    return p->server.state == MEMBER_SERVER_RESPONDING &&
           (!p->server.refused_ms || p->hang.is_last_copy);
}

/* Rule 5: returns true if the local primary must not write but has not confirmed its pause. */
static bool is_unsafe_primary(const struct protocol *p)
{
    if (!(p->pause.reasons & SPLIT_BRAIN_RISK) || !protocol_is_primary(p))
        return false;
    if (protocol_is_paused(p) || p->server.state == MEMBER_SERVER_GONE)
        return false;
    return !peers_wait_for_pause(p);
}

/* Sends SIGCONT to a server that this daemon stopped, or that its predecessor may have stopped. */
static void continue_server(struct protocol *p)
{
    bool maybe_stopped = p->server.snapshot.run == PROTOCOL_RUN_UNKNOWN && !p->pause.continued;

    if (!p->pause.stopped && !maybe_stopped)
        return;
    p->pause.stopped = false;
    p->pause.continued = true;
    protocol_add_effect(p, PROTOCOL_EFFECT_CONTINUE);
}

/* Sends SIGKILL, and repeats it until the process is gone, because a signal can fail. */
static void kill_server(struct protocol *p)
{
    if (has_elapsed(p, p->pause.killed_ms, PROTOCOL_COMMAND_TIMEOUT_MS)) {
        p->pause.killed_ms = p->now_ms;
        protocol_add_effect(p, PROTOCOL_EFFECT_KILL);
    }
    protocol_wake_at(p, p->pause.killed_ms + PROTOCOL_COMMAND_TIMEOUT_MS);
}

/*
 * Rule 5: stops a primary that a long script or a hang keeps from pausing while its lease runs out.
 * Client requests queue up in its sockets and would be executed when it resumed, so it is killed
 * once another primary may exist.
 */
static void enforce_pause(struct protocol *p)
{
    if (p->pause.must_kill) {
        kill_server(p);
        return;
    }
    if (!is_unsafe_primary(p)) {
        continue_server(p);
        return;
    }
    if (!p->pause.stopped) {
        protocol_wake_at(p, p->pause.unconfirmed_ms + CONFIRM_MS);
        if (!has_elapsed(p, p->pause.unconfirmed_ms, CONFIRM_MS))
            return;
        p->pause.stopped = true;
        protocol_add_effect(p, PROTOCOL_EFFECT_STOP);
    }
    /*
     * If the whole machine was stalled, the later time lets corosync show whether the ring
     * survived.
     */
    if (may_be_superseded(p, MAX(p->pause.partitioned_ms, p->pause.unconfirmed_ms))) {
        protocol_kill(p);
        kill_server(p);
    }
}

/*
 * Pauses or resumes writes as required. Clients that were blocked on a demoted primary are
 * disconnected before it resumes, so that they reconnect to the new one (rule 6).
 */
static void send_pause_command(struct protocol *p, unsigned previous_reasons)
{
    bool must_pause = p->pause.reasons != 0;
    bool was_paused = p->paused.value == 1;
    bool handed_over = (previous_reasons & PROTOCOL_PAUSE_HANDOVER) && !protocol_is_primary(p);

    if (!setting_is_due(p, &p->paused, must_pause))
        return;
    if (must_pause) {
        if (!was_paused)
            p->pause.unconfirmed_ms = p->now_ms;
        send_setting(p, &p->paused, 1, PROTOCOL_EFFECT_PAUSE);
        return;
    }
    if (was_paused && handed_over)
        protocol_add_command(p, PROTOCOL_EFFECT_DROP_CLIENTS, 0);
    send_setting(p, &p->paused, 0, PROTOCOL_EFFECT_RESUME);
}

/*
 * Rule 5: keeps the server paused while there is any reason for it. `role_reasons` is the result of
 * protocol_role_pause_reasons().
 */
void protocol_reconcile_pause(struct protocol *p, unsigned role_reasons)
{
    unsigned previous = p->pause.reasons;
    unsigned reasons = pause_reasons(p, role_reasons);
    unsigned added = reasons & ~previous;

    p->pause.reasons = reasons;
    if (!(reasons & SPLIT_BRAIN_RISK)) {
        p->pause.blocked_ms = 0;
    } else if (!(previous & SPLIT_BRAIN_RISK)) {
        p->pause.blocked_ms = p->now_ms;
        p->pause.unconfirmed_ms = p->now_ms;
    }
    if (added & PROTOCOL_PAUSE_LEASE)
        p->pause.partitioned_ms = lease_end_ms(p);

    if (p->server.answered)
        send_pause_command(p, previous);
    if (protocol_is_primary(p))
        drop_waiting_clients(p);
    enforce_pause(p);
}

/* ---- min-replicas-to-write ---- */

/*
 * Rule 5: returns true if the primary needs min-replicas-to-write 0 and may have it. It needs that
 * if it has no replicas, or if they are too busy to acknowledge, as under heavy write load. It may
 * have it only while this daemon has a lease. After a slow command, no replica has acknowledged
 * recently, and the next write comes before any change. So a durable epoch leaves it to the gate.
 * The gate has no use for the setting, since it would hold NOREPLICAS like any other reply.
 */
static bool may_write_without_replicas(const struct protocol *p)
{
    if (protocol_wants_promotion(p) || p->lease.awaits_reports)
        return false;
    if (p->own.epoch != newest_epoch(p))
        return false;
    if (protocol_newest_timeline(p)->is_durable)
        return true;
    return p->server.snapshot.replicas_late || !p->server.snapshot.replicas;
}

/* Sets min-replicas-to-write on the local server. */
void protocol_set_min_replicas(struct protocol *p, int replicas)
{
    send_setting(p, &p->replicas, replicas, PROTOCOL_EFFECT_MIN_REPLICAS);
}

/*
 * Rule 5: keeps min-replicas-to-write at 1 where possible. If this daemon dies or freezes, a
 * partitioned or deposed primary then rejects writes by itself once no replica has acknowledged for
 * 2 seconds.
 */
void protocol_reconcile_min_replicas(struct protocol *p)
{
    /*
     * During a promotion the server is paused, and claim.c sets the value before the first write.
     */
    if (protocol_is_promoting(p))
        return;
    if (!protocol_is_primary(p)) {
        p->replicas.value = -1;
        return;
    }

    int wanted = may_write_without_replicas(p) ? 0 : 1;
    if (setting_is_due(p, &p->replicas, wanted))
        protocol_set_min_replicas(p, wanted);
}
