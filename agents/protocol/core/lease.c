// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * May our server take writes? The lease, the pause while it may not, what happens to a server that
 * does not confirm its pause (SIGSTOP, SIGKILL), and the backstop that it holds itself
 * (min-replicas-to-write). The lease's length is in events.h.
 */
#include "protocol/core/core.h"

#define STALL_MS   150 /* tick age from which the links are asked for */
#define LINKS_MS   100 /* between two questions for the links */
#define CONFIRM_MS 200 /* for a pause to be confirmed; taken off the lease's end */

/* ---- the lease ---- */

static void extend(struct protocol *p, uint64_t until_ms)
{
    if (until_ms > p->lease.until_ms)
        p->lease.until_ms = until_ms;
}

/*
 * A tick proves that the ring turned when it was sent. It counts only in the ring of the last
 * quorum callback: a cut-off node gets its queued ticks back in its ring of one, before the loss of
 * quorum is told.
 */
void protocol_tick_back(struct protocol *p, uint64_t sent_ms)
{
    bool old = p->now_ms >= sent_ms + PROTOCOL_LEASE_MS;

    if (!protocol_quorate(p) || old || sent_ms > p->now_ms)
        return;
    p->lease.tick_ms = p->now_ms;
    extend(p, sent_ms + PROTOCOL_LEASE_MS);
}

/*
 * Ticks stall on everybody for seconds while some other node is being declared dead. Links that
 * show a quorum of this ring (not just anybody: two nodes cut off together see each other) say that
 * nobody can form a ring without us meanwhile. They keep a lease, they never give one.
 */
void protocol_links(struct protocol *p, const struct protocol_members *members, uint64_t at_ms)
{
    size_t seen = 0;

    for (size_t i = 0; i < members->count; i++) {
        const struct protocol_member *m = protocol_find_member(p, members->id[i]);
        seen += m && m->in_ring && !is_self(p, m);
    }
    if (p->ring.on_group && p->ring.quorate && seen && protocol_meets_quorums(p, seen + 1) &&
        at_ms < p->lease.until_ms && at_ms <= p->now_ms)
        extend(p, at_ms + PROTOCOL_LEASE_MS);
}

/* The end of the lease is when writes *are* paused, so pausing begins earlier. */
bool protocol_lease_holds(const struct protocol *p)
{
    return p->now_ms + CONFIRM_MS < p->lease.until_ms;
}

/* A lease is for one who leads, or may come to: a replica beside a sound primary needs no ticks. */
static bool needs_lease(const struct protocol *p)
{
    return protocol_is_primary(p) || p->claim.awaited || protocol_is_claiming(p) ||
           p->election.in_progress;
}

static void settle_tick(struct protocol *p)
{
    if (!p->ring.on_group || !needs_lease(p))
        return;
    if (p->now_ms >= p->lease.tick_sent_ms + PROTOCOL_TICK_MS) {
        p->lease.tick_sent_ms = p->now_ms;
        protocol_add(p, PROTOCOL_EFFECT_TICK);
    }
    protocol_wake(p, p->lease.tick_sent_ms + PROTOCOL_TICK_MS);
}

/* Of the lease that does not hold any more. We may have stood still since. */
static uint64_t find_end_ms(const struct protocol *p)
{
    return p->lease.until_ms && p->lease.until_ms < p->now_ms ? p->lease.until_ms : p->now_ms;
}

/* While the lease was lost, others may have gone on without us. In the very ring in which it was
 * lost nothing can have happened, unless that took long; in another one everybody is heard first.
 */
static void settle_unheard(struct protocol *p, bool holds)
{
    bool same_ring;

    if (!holds && !p->lease.unheard) {
        p->lease.unheard = true;
        p->lease.lost_ms = needs_lease(p) ? find_end_ms(p) : 0;
    }
    /* A corosync that was stopped wakes up in the ring of before, and gives our last ticks back,
     * before it learns that the others have had one without us for long. */
    if (p->lease.unheard && p->lease.lost_ms &&
        p->now_ms >= p->lease.lost_ms + p->config.ring_change_ms) {
        protocol_doubt_told(p, p->ring.since_ms <= p->lease.lost_ms);
        p->lease.lost_ms = 0;
    }
    same_ring = p->lease.lost_ms && p->ring.since_ms <= p->lease.lost_ms;
    if (holds && p->lease.unheard && (same_ring || protocol_everybody_heard(p)))
        p->lease.unheard = false;
}

/* A ring that is too small to be quorate is told of first, and the others count from theirs. */
static bool may_be_quorate(const struct protocol *p)
{
    return p->ring.on_group && p->ring.quorate &&
           (p->ring.count >= p->ring.quorum || p->ring.quorum_number == p->ring.number);
}

void protocol_settle_lease(struct protocol *p)
{
    if (!may_be_quorate(p))
        p->lease.until_ms = 0;
    bool holds = protocol_lease_holds(p);

    settle_unheard(p, holds);
    settle_tick(p);
    if (!holds || !(protocol_is_primary(p) || protocol_is_claiming(p)))
        return;
    protocol_wake(p, p->lease.until_ms - CONFIRM_MS);
    if (p->now_ms < p->lease.tick_ms + STALL_MS)
        protocol_wake(p, p->lease.tick_ms + STALL_MS);
    else if (p->now_ms >= p->lease.links_asked_ms + LINKS_MS) {
        p->lease.links_asked_ms = p->now_ms;
        protocol_add(p, PROTOCOL_EFFECT_POLL_LINKS);
    }
}

/* ---- the pause ---- */

/* Others may have gone on, or soon can: no write may come to pass before the pause is confirmed. */
#define GRAVE (PROTOCOL_PAUSE_LEASE | PROTOCOL_PAUSE_HIGHER | PROTOCOL_PAUSE_UNHEARD)

/* We lead, but not as the one that everybody knows as the leader of the newest timeline. */
static bool is_overtaken(const struct protocol *p)
{
    const struct protocol_member *self = self_of(p);
    uint64_t epoch = p->own.epoch;

    if (protocol_is_claiming(p))
        return true;
    return epoch == 0 || epoch <= p->record.ended || epoch < protocol_newest_timeline(p)->epoch ||
           !self->has_state || self->last.role != MEMBER_ROLE_PRIMARY || self->last.epoch != epoch;
}

/* `role`: those that follow from what our server is doing. */
static unsigned pause_reasons(const struct protocol *p, unsigned role)
{
    unsigned reasons = role;

    if (!protocol_is_primary(p) && !(role & PROTOCOL_PAUSE_PROMOTE))
        return role;
    if (!protocol_lease_holds(p))
        reasons |= PROTOCOL_PAUSE_LEASE;
    if (p->lease.unheard)
        reasons |= PROTOCOL_PAUSE_UNHEARD;
    if (protocol_is_primary(p) && is_overtaken(p))
        reasons |= PROTOCOL_PAUSE_HIGHER;
    return reasons;
}

/* A script refuses what else cannot fail (-BUSY), so an order is repeated until it is confirmed. */
static void order_setting(struct protocol *p, struct protocol_setting *setting, int value,
                          enum protocol_effect_kind kind)
{
    setting->value = value;
    setting->confirmed = false;
    setting->ordered_ms = p->now_ms;
    struct protocol_effect *effect = protocol_order(p, kind, 0);
    effect->number = (uint64_t)value;
    setting->order = effect->order;
}

static bool is_due(struct protocol *p, const struct protocol_setting *setting, int value)
{
    uint64_t again_ms = setting->ordered_ms + PROTOCOL_RETRY_MS;

    if (setting->value != value)
        return true;
    if (!setting->confirmed)
        protocol_wake(p, again_ms);
    return !setting->confirmed && p->now_ms >= again_ms;
}

void protocol_confirmed(struct protocol *p, uint64_t order)
{
    if (order == p->paused.order)
        p->paused.confirmed = true;
    if (order == p->replicas.order)
        p->replicas.confirmed = true;
}

bool protocol_pause_stands(const struct protocol *p)
{
    return protocol_is_paused(p) && p->server.snapshot.order >= p->paused.order;
}

/* The watch before us may have paused one that runs. */
void protocol_pause_forget(struct protocol *p, bool ended)
{
    p->paused = (struct protocol_setting){.value = ended ? 0 : -1, .confirmed = true};
    p->replicas = (struct protocol_setting){.value = -1};
    if (ended) /* else it answered before that signal came: SIGCONT is owed */
        p->pause.stopped = false;
    p->pause.doomed = false;
    p->pause.killed_ms = 0;
}

/* While we hold the lease nobody can have gone on: their claim would have reached us. */
static bool others_went_on(const struct protocol *p, uint64_t since_ms)
{
    return p->own.epoch < protocol_newest_timeline(p)->epoch ||
           ((p->pause.reasons & PROTOCOL_PAUSE_LEASE) &&
            p->now_ms >= since_ms + p->config.ring_change_ms);
}

/*
 * Who waits for the confirmation of an earlier write could still get it from a replica that hung
 * meanwhile, and reads on before it hears of the next primary.
 */
static void end_waits(struct protocol *p)
{
    bool over = others_went_on(p, p->pause.partitioned_ms);
    bool late = p->server.snapshot.order < p->pause.drop_order &&
                p->now_ms >= p->pause.dropped_ms + PROTOCOL_LOST_MS;

    if (!(p->pause.reasons & GRAVE)) {
        p->pause.drop_order = 0;
    } else if (!over && (p->pause.reasons & PROTOCOL_PAUSE_LEASE)) {
        protocol_wake(p, p->pause.partitioned_ms + p->config.ring_change_ms);
    } else if (over && protocol_is_paused(p) && (!p->pause.drop_order || late)) {
        p->pause.dropped_ms = p->now_ms;
        p->pause.drop_order = protocol_order(p, PROTOCOL_EFFECT_DROP_CLIENTS, 0)->order;
    }
}

void protocol_kill(struct protocol *p)
{
    p->pause.doomed = true;
}

/* Its epoch is over, and no other begins before our server is paused (rule 2). */
static bool is_waited_for(const struct protocol *p)
{
    return !(p->pause.reasons & (PROTOCOL_PAUSE_LEASE | PROTOCOL_PAUSE_UNHEARD)) &&
           p->own.epoch >= protocol_newest_timeline(p)->epoch && !protocol_somebody_claims(p) &&
           p->server.state == MEMBER_SERVER_RESPONDING && !p->server.refused_ms;
}

/*
 * Rule 5. A long script or a hang keeps the server from pausing while its lease runs out: stop the
 * process. What clients have sent waits in its sockets and would be carried out on waking, so once
 * others can have a ring without us, or have gone on, it must not wake at all.
 */
static void stop_server(struct protocol *p)
{
    bool must = (p->pause.reasons & GRAVE) && protocol_is_primary(p) && !protocol_is_paused(p) &&
                p->server.state != MEMBER_SERVER_GONE && !is_waited_for(p);

    if (!must && !p->pause.doomed) {
        /* The watch before us may have stopped it, and ended before it could let it go on. */
        bool inherited = p->server.snapshot.run == PROTOCOL_UNSEEN && !p->pause.continued;
        if (p->pause.stopped || inherited) {
            p->pause.stopped = false;
            p->pause.continued = true;
            protocol_add(p, PROTOCOL_EFFECT_CONTINUE);
        }
        return;
    }
    if (!p->pause.stopped && !p->pause.doomed) {
        protocol_wake(p, p->pause.unconfirmed_ms + CONFIRM_MS);
        if (p->now_ms < p->pause.unconfirmed_ms + CONFIRM_MS)
            return;
        p->pause.stopped = true;
        protocol_add(p, PROTOCOL_EFFECT_STOP);
    }
    /* After a standstill of this machine the ring has time to tell whether it is still there. */
    uint64_t since_ms = p->pause.partitioned_ms > p->pause.unconfirmed_ms ? p->pause.partitioned_ms
                                                                          : p->pause.unconfirmed_ms;
    p->pause.doomed = p->pause.doomed || others_went_on(p, since_ms);
    if (!p->pause.doomed)
        return;
    if (p->now_ms >= p->pause.killed_ms + PROTOCOL_LOST_MS) { /* a signal may fail */
        p->pause.killed_ms = p->now_ms;
        protocol_add(p, PROTOCOL_EFFECT_KILL);
    }
    protocol_wake(p, p->pause.killed_ms + PROTOCOL_LOST_MS);
}

/* Orders the pause, or its end. */
static void settle_paused(struct protocol *p, unsigned before)
{
    bool wanted = p->pause.reasons;

    if (!is_due(p, &p->paused, wanted))
        return;
    if (wanted && p->paused.value != 1)
        p->pause.unconfirmed_ms = p->now_ms;
    if (!wanted && p->paused.value == 1 && (before & PROTOCOL_PAUSE_HANDOVER) &&
        !protocol_is_primary(p))
        (void)protocol_order(p, PROTOCOL_EFFECT_DROP_CLIENTS, 0);
    order_setting(p, &p->paused, wanted, wanted ? PROTOCOL_EFFECT_PAUSE : PROTOCOL_EFFECT_RESUME);
}

void protocol_settle_pause(struct protocol *p, unsigned role)
{
    unsigned before = p->pause.reasons, reasons = pause_reasons(p, role);

    p->pause.reasons = reasons;
    if ((reasons & GRAVE) && !(before & GRAVE))
        p->pause.unconfirmed_ms = p->pause.blocked_ms = p->now_ms;
    if (!(reasons & GRAVE))
        p->pause.blocked_ms = 0;
    if ((reasons & PROTOCOL_PAUSE_LEASE) && !(before & PROTOCOL_PAUSE_LEASE))
        p->pause.partitioned_ms = find_end_ms(p);
    if (p->server.answered)
        settle_paused(p, before);
    if (protocol_is_primary(p))
        end_waits(p);
    stop_server(p);
}

/* ---- the backstop ---- */

/*
 * May a primary write with no replica at all? Only while its watch stands by with a lease. So may
 * one whose replicas are merely too busy to acknowledge, as while much is written at once.
 */
static bool may_write_alone(const struct protocol *p)
{
    return !p->claim.awaited && !protocol_is_claiming(p) && !p->lease.unheard &&
           p->own.epoch == protocol_newest_timeline(p)->epoch &&
           (p->server.snapshot.replicas_late || !p->server.snapshot.replicas);
}

void protocol_order_min_replicas(struct protocol *p, int replicas)
{
    order_setting(p, &p->replicas, replicas, PROTOCOL_EFFECT_MIN_REPLICAS);
}

/*
 * min-replicas-to-write 1: should this watch die or freeze, a primary that was cut off or deposed
 * stops taking writes by itself as soon as no replica has acknowledged for 2 seconds.
 */
void protocol_settle_min_replicas(struct protocol *p)
{
    if (protocol_is_promoting(p))
        return; /* paused; it comes before the first write (claim.c) */
    if (!protocol_is_primary(p)) {
        p->replicas.value = -1;
        return;
    }
    int wanted = may_write_alone(p) ? 0 : 1;
    if (is_due(p, &p->replicas, wanted))
        protocol_order_min_replicas(p, wanted);
}
