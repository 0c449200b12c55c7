// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Taking the role: claim an epoch, wait out what may be left of the old primary, pause, take the
 * role, have everybody note the timeline. Only then does the lease open it for writes. Every step
 * before the role is taken can be left without a trace that binds anybody.
 */
#include "protocol/core/core.h"

#include <errno.h>

#define NOTED_MS 300 /* for a promotion to be noted, and a replica to link */
#define LINK_MS  2   /* between two questions whether a replica has linked */

static void reply(struct protocol *p, int result)
{
    if (!p->claim.awaited)
        return;
    protocol_reply(p, result, true);
    p->claim.awaited = false;
    if (!result)
        protocol_on_promoted(p);
}

/* Without an answer to Pacemaker, which may have asked: an early primary may yet hand over to us.
 */
static void withdraw(struct protocol *p)
{
    p->claim.epoch = 0;
    p->claim.since_ms = p->now_ms;
    if (protocol_is_claiming(p))
        protocol_rest(p);
}

void protocol_claim_drop(struct protocol *p)
{
    reply(p, -ECANCELED);
    withdraw(p);
}

/* Asked again: the same work answers both. */
void protocol_claim_ask(struct protocol *p, uint64_t deadline_ms, bool fenced)
{
    p->claim.awaited = true;
    p->claim.fenced = fenced;
    p->claim.deadline_ms = deadline_ms;
    if (!protocol_is_claiming(p))
        p->claim.since_ms = p->now_ms;
}

/*
 * Above every epoch that may exist, also where nobody here knows of it: rings that are quorate
 * share a node, and corosync numbers a ring above all that its members have seen. Should its number
 * be lost, or rings share no node (with a quorum device), the claimant's place tells two apart.
 */
static uint64_t next_epoch(const struct protocol *p)
{
    uint64_t epoch = protocol_highest(p), ring = (p->ring.number >> 32) << PROTOCOL_PROMOTIONS_BITS;

    if (epoch < ring)
        epoch = ring;
    return (epoch / REDIS_NODES_MAX + 1) * REDIS_NODES_MAX + p->self;
}

/* What was ranked is what came back over the bus: is it still what the server holds? */
static bool is_as_told(const struct protocol *p)
{
    const struct redis_state_message *told = &self_of(p)->last;

    return told->epoch == p->own.epoch && told->offset == p->own.offset &&
           redis_replid_equal(&told->replid, &p->server.snapshot.replid);
}

static bool may_lead(const struct protocol *p)
{
    return protocol_own_rank(p) > RANK_SCORE_NEVER && is_as_told(p);
}

/* It has just taken the role, and that is not told yet. */
static bool is_news(const struct protocol *p)
{
    return protocol_is_primary(p) && self_of(p)->last.role != MEMBER_ROLE_PRIMARY;
}

/* But for the lease. */
bool protocol_may_claim(const struct protocol *p)
{
    return p->role.is <= PROTOCOL_PRIMARY && p->election.in_progress &&
           !protocol_somebody_claims(p) && p->server.state == MEMBER_SERVER_RESPONDING;
}

void protocol_promote_early(struct protocol *p)
{
    protocol_change(p, PROTOCOL_CLAIMING);
    p->claim.epoch = next_epoch(p);
    p->claim.since_ms = p->now_ms;
}

/* Pacemaker wants our server to lead. Whoever stands in its way is granted a moment: a demotion may
 * be under way. A primary that leads early hands over. */
static void check_asked(struct protocol *p)
{
    const struct protocol_member *primary = protocol_writable_primary(p);
    bool late = p->now_ms >= p->claim.since_ms + PROTOCOL_WAIT_MS;
    bool may = protocol_may_claim(p) && protocol_lease_holds(p) && !is_news(p);
    bool leads = may && may_lead(p);
    bool barred = (primary && !primary->last.early) ||
                  (may && !leads && p->election.rank.verdict == RANK_DECIDED);

    if (protocol_is_primary(p) && primary == self_of(p))
        reply(p, 0);
    else if (late && barred)
        protocol_claim_drop(p);
    else if (leads)
        protocol_promote_early(p);
}

/* Rule 4. Our claim came back: it stands if no other came before it on the bus. */
static void check_claiming(struct protocol *p)
{
    const struct protocol_member *self = self_of(p);
    bool back = self->fresh && self->last.claim == p->claim.epoch;

    if (back && protocol_somebody_claims(p))
        withdraw(p);
    else if (back)
        protocol_change(p, PROTOCOL_PREPARING);
}

/* All write the timeline into their files at once. */
static void begin_epoch(struct protocol *p)
{
    struct redis_timeline timeline = p->next;

    timeline.epoch = p->claim.epoch;
    timeline.replid = p->server.snapshot.replid;
    timeline.begin = protocol_begin_of_data(p);
    timeline.primary = p->config.self;
    protocol_timeline_add(p, &timeline);
    protocol_server_lives(p);
    protocol_force(p, false); /* the operator has what he wanted */
    protocol_change(p, PROTOCOL_PERSISTING);
    p->claim.since_ms = p->now_ms;
}

/* Pacemaker had it switched off before it asked for us. It does not know who leads early, so its
 * request may be older than the loss of that one. */
static bool is_fenced(const struct protocol *p, const struct protocol_member *m)
{
    return p->claim.fenced && p->claim.awaited && !m->last.early && !m->last.claim;
}

/* It may have led others, who are here now, until this ring began. */
static bool lease_is_over(struct protocol *p, const struct protocol_member *m)
{
    uint64_t over_ms = p->ring.since_ms + PROTOCOL_LEASE_MS;

    if (m->in_ring || is_self(p, m) || is_fenced(p, m))
        return true;
    protocol_wake(p, over_ms);
    return p->now_ms >= over_ms;
}

/*
 * Rule 5. A primary that left the ring without being demoted writes until its lease ends; so may
 * one that claimed and left. Where rings that are quorate need not share a node, as with a quorum
 * device, anybody may have led while our corosync stood still.
 */
static bool old_leases_are_over(struct protocol *p)
{
    bool over = true, unknown = !protocol_meets_quorums(p, p->ring.quorum);
    for_each_member (p, m) {
        bool led = m->has_state && (m->last.role == MEMBER_ROLE_PRIMARY || m->last.claim);
        if (led || unknown || m->id == protocol_newest_timeline(p)->primary)
            over = lease_is_over(p, m) && over;
    }
    return over;
}

static bool may_take(struct protocol *p)
{
    /* Its file can be written, which the promotion will need: the last epoch's end is there. */
    bool end_noted = p->file.on_disk.ended >= protocol_newest_timeline(p)->epoch ||
                     protocol_is_interim_primary(p);

    return p->election.in_progress && may_lead(p) && end_noted && old_leases_are_over(p) &&
           protocol_lease_holds(p) && protocol_pause_stands(p);
}

/* protocol_is_interim_primary() says why. */
static bool can_only_hand_on(const struct protocol *p)
{
    return (!p->server.snapshot.priority || p->file.failed_ms) && !self_of(p)->last.forced;
}

/* It has the role with priority 0, and without `force-promote`. No promotion of Pacemaker's changes
 * that: it may be for a score that the server before this one has left. */
static bool is_never_to_write(const struct protocol *p)
{
    return p->early.interim && !p->server.snapshot.priority;
}

/* Somebody else has made it a primary. */
static bool is_by_hand(const struct protocol *p)
{
    return protocol_is_primary(p) && !protocol_server_epoch(p);
}

static void check_preparing(struct protocol *p)
{
    if (p->election.in_progress && p->election.rank.verdict != RANK_WAIT && !may_lead(p)) {
        protocol_claim_drop(p);
        return;
    }
    bool asked = p->claim.awaited;
    /* Pacemaker has had it killed before it asked. */
    bool hangs = !asked && protocol_primary_is(p, MEMBER_SERVER_HUNG);
    if (hangs || !may_take(p) || !protocol_has_just_answered(p))
        return;
    if (protocol_is_primary(p)) {
        if (is_by_hand(p) && can_only_hand_on(p))
            p->early.promoted = p->early.interim = true;
        begin_epoch(p); /* a renewal: the role is ours, the epoch is new */
        return;
    }
    if (!asked && !protocol_is_interim_primary(p) && !p->scheduler.stands) {
        protocol_claim_drop(p);
        return;
    }
    p->early.interim = protocol_is_interim_primary(p);
    p->early.promoted = !asked || is_never_to_write(p);
    protocol_change(p, PROTOCOL_PROMOTING);
    protocol_order_min_replicas(p, 0); /* writes wait in the pause, and are not refused */
    protocol_order_role(p, PROTOCOL_EFFECT_PROMOTE, 0);
}

/* It was asked again since it is late: this watch may have stood still, with the answer unread. */
static bool has_not_answered(struct protocol *p)
{
    uint64_t late_ms = p->role.ordered_ms + PROTOCOL_LOST_MS;

    if (p->now_ms < late_ms)
        return false;
    if (p->server.asked_ms < late_ms)
        protocol_ask_server(p, 0);
    return p->now_ms >= p->server.asked_ms + PROTOCOL_RETRY_MS;
}

static void check_taking(struct protocol *p)
{
    if (!protocol_has_order(p)) {
        /* It hangs with the order in its socket, and would lead when it wakes, unasked by then. */
        if (has_not_answered(p) || protocol_writable_primary(p)) {
            protocol_kill(p);
            protocol_claim_drop(p);
        }
        return;
    }
    if (protocol_is_primary(p))
        begin_epoch(p);
    else
        protocol_claim_drop(p);
}

/*
 * Rule 4. In so many files before the first write that every quorum has one of them, or in all that
 * are here: so after an outage it is known that there may be writes of this epoch. Slow disks are
 * waited for briefly.
 */
static bool is_noted(const struct protocol *p)
{
    size_t here = 0, noted = 0;

    for_each_member (p, m) {
        here += m->in_group;
        noted += m->in_group && m->last.newest.epoch >= p->claim.epoch;
    }
    return noted == here || protocol_meets_quorums(p, noted);
}

/* One may soon link. Who has started since needs a copy of everything first, however long that
 * takes. */
static bool awaits_replica(struct protocol *p)
{
    if (p->server.snapshot.replicas ||
        !find_member(p, m,
                     !is_self(p, m) && m->has_reported && m->last.live &&
                         m->last.server == MEMBER_SERVER_RESPONDING &&
                         m->last.role == MEMBER_ROLE_REPLICA))
        return false;
    protocol_keep_asking(p, LINK_MS);
    return true;
}

static void check_noting(struct protocol *p)
{
    if (protocol_newest_in(&p->file.on_disk)->epoch < p->claim.epoch &&
        !protocol_is_interim_primary(p))
        return;
    if (p->now_ms < p->claim.since_ms + NOTED_MS && (!is_noted(p) || awaits_replica(p)))
        return;
    protocol_order_min_replicas(p, 1);
    protocol_rest(p);
    p->claim.epoch = 0;
}

/* Others found the epoch of a primary that stays to be over, and may follow another: it begins a
 * new one in place. */
static void consider_renewal(struct protocol *p)
{
    const struct protocol_member *self = self_of(p);

    /* Of two nodes each may be quorate alone, and Pacemaker has the other fenced before it
     * promotes.
     */
    if (is_by_hand(p) && !protocol_meets_quorums(p, p->ring.count))
        return;
    if (protocol_is_primary(p) && self->fresh && self->last.role == MEMBER_ROLE_PRIMARY &&
        protocol_own_rank(p) == RANK_SCORE_CHOSEN && protocol_may_claim(p) &&
        protocol_lease_holds(p))
        protocol_promote_early(p);
}

static void check_deadline(struct protocol *p)
{
    if (protocol_is_promoting(p) || !(protocol_is_claiming(p) || p->claim.awaited))
        return;
    uint64_t deadline_ms = p->claim.awaited ? p->claim.deadline_ms : p->claim.since_ms + 5000;
    if (!p->server.answered || p->server.state == MEMBER_SERVER_HUNG || p->now_ms >= deadline_ms)
        protocol_claim_drop(p);
}

void protocol_settle_claim(struct protocol *p)
{
    bool known = p->server.answered || p->server.state != MEMBER_SERVER_UNKNOWN;
    enum protocol_role before;

    /* A claim is for the process that was ranked; another under its name may hold nothing. */
    if (protocol_is_claiming(p) && (!p->server.answered || p->event.process))
        protocol_claim_drop(p);
    check_deadline(p);
    /* Another ring may have brought another claim. Whoever is taking the role goes on. */
    if (protocol_is_claiming(p) && !protocol_is_promoting(p) &&
        p->claim.since_ms < p->ring.since_ms)
        withdraw(p);
    do {
        before = p->role.is;
        if (p->claim.awaited && before <= PROTOCOL_PRIMARY)
            check_asked(p);
        else if (before == PROTOCOL_PRIMARY)
            consider_renewal(p);
        else if (before == PROTOCOL_CLAIMING)
            check_claiming(p);
        else if (before == PROTOCOL_PREPARING)
            check_preparing(p);
        else if (before == PROTOCOL_PROMOTING)
            check_taking(p);
        else if (before == PROTOCOL_PERSISTING)
            check_noting(p);
    } while (p->role.is > before);
    if (protocol_is_claiming(p) || p->claim.awaited)
        protocol_wake(p, p->now_ms + 50);
    if (known && !protocol_is_primary(p) && !protocol_is_promoting(p))
        p->early.promoted = false;
}

/*
 * With the newest data a server of priority 0, or one whose node cannot note a promotion, takes the
 * role only to hand them on: it takes no writes, and gives the role up as soon as another has
 * everything. So nobody need allow it. Where an operator had it promoted, it leads as any other.
 */
bool protocol_is_interim_primary(const struct protocol *p)
{
    return protocol_is_primary(p) ? p->early.promoted && p->early.interim : can_only_hand_on(p);
}

/* A probe may have found it. One that can only hand its data on does so all the same. */
void protocol_on_promoted(struct protocol *p)
{
    if (!is_never_to_write(p) && !p->file.failed_ms)
        p->early.promoted = false;
}

bool protocol_is_deposed(const struct protocol *p)
{
    return protocol_is_primary(p) && p->own.epoch < protocol_newest_timeline(p)->epoch;
}

bool protocol_accepts_writes(const struct protocol *p)
{
    return protocol_is_primary(p) && !p->pause.reasons && p->paused.value != 1;
}
