// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Planned changes: pause, hand the last write over, detach. Nothing is lost, and a demotion never
 * fails for want of catching up: the server then keeps its place in the ranks, with the newest
 * data, and the role comes back to it. An operator's switchover, and how long clients wait in the
 * former primary, are here too.
 */
#include "protocol/core/core.h"

#include <errno.h>

#define GRACE_MS    100 /* for the other replicas, once one has everything: priority may choose */
#define HANDOVER_MS 4000
#define NOBODY_MS   3000 /* for a replica to link up, where none that could take over is linked */

static bool is_under_way(const struct protocol *p)
{
    return p->role.is >= PROTOCOL_PAUSING;
}

static void finish(struct protocol *p, int result)
{
    if (p->handover.awaited)
        protocol_reply(p, result, false);
    p->handover.awaited = false;
    if (is_under_way(p))
        protocol_rest(p);
    p->handover.to = 0;
}

/* `reached`: another has everything. */
static void detach(struct protocol *p, bool reached)
{
    p->handover.reached = reached;
    protocol_change(p, PROTOCOL_DETACHING);
}

void protocol_handover_ask(struct protocol *p, enum protocol_request request, uint32_t to,
                           uint64_t deadline_ms)
{
    bool busy = is_under_way(p);

    p->handover.request = request;
    p->handover.awaited = true;
    p->handover.began_ms = p->now_ms;
    p->handover.deadline_ms = deadline_ms;
    if (!protocol_is_promoting(p) && (protocol_is_claiming(p) || p->claim.awaited))
        protocol_claim_drop(p);
    if (!p->server.answered || p->server.state == MEMBER_SERVER_HUNG)
        finish(p, -ESRCH);
    else if (busy)
        return; /* asked again: the same work answers both */
    else if (protocol_is_promoting(p)) {
        protocol_claim_drop(p);
        detach(p, false); /* its order comes after the one that takes the role */
    } else if (protocol_is_primary(p)) {
        p->handover.to = to;
        protocol_rest(p); /* it may have been found a moment ago */
        protocol_change(p, PROTOCOL_PAUSING);
    } else if (request == PROTOCOL_REQUEST_STOP) {
        detach(p, p->handover.yields); /* after its demotion */
    } else {
        finish(p, 0);
    }
}

bool protocol_can_take_over(const struct protocol *p, const struct protocol_member *m)
{
    return !is_self(p, m) && m->has_reported && (!p->handover.to || p->handover.to == m->id) &&
           m->last.server == MEMBER_SERVER_RESPONDING && m->last.role == MEMBER_ROLE_REPLICA &&
           m->last.link == MEMBER_LINK_UP && m->last.priority && m->last.eligible &&
           m->last.epoch == p->own.epoch;
}

/* Whether anybody could still come to hold what we have: others went on without us, or none is
 * here. */
static bool is_hopeless(const struct protocol *p)
{
    if (protocol_is_deposed(p) || !protocol_quorate(p))
        return true;
    for_each_member (p, m) {
        bool comes =
            m->last.server == MEMBER_SERVER_LOADING ||
            (m->last.server == MEMBER_SERVER_RESPONDING && m->last.link == MEMBER_LINK_SYNCING);
        bool serves = comes || m->last.server == MEMBER_SERVER_RESPONDING ||
                      m->last.server == MEMBER_SERVER_UNKNOWN;
        if (is_self(p, m) || !m->in_group || !serves || (m->has_reported && !m->last.priority))
            continue;
        if (comes || p->now_ms < p->handover.began_ms + NOBODY_MS)
            return false; /* the deadline of the demotion is the end of the wait */
    }
    return true;
}

static void check_pausing(struct protocol *p)
{
    if (!protocol_pause_stands(p))
        return;
    p->handover.final = p->server.snapshot.offset;
    p->handover.ready_ms = 0;
    protocol_change(p, PROTOCOL_HANDING_OVER);
}

/* Rule 6. The role is given up once another has everything, or nobody can have it. */
static void check_handing_over(struct protocol *p)
{
    size_t able = 0, ready = 0; /* to take over; of them, those who hold everything */

    for_each_member (p, m) {
        bool can = protocol_can_take_over(p, m);
        able += can;
        ready += can && m->last.offset >= p->handover.final;
    }
    if (ready && !p->handover.ready_ms)
        p->handover.ready_ms = p->now_ms;
    if (ready && (ready == able || p->now_ms >= p->handover.ready_ms + GRACE_MS))
        detach(p, true);
    else if (!able && p->handover.to)
        p->handover.to = 0; /* it was to take over, and cannot any more: whoever can */
    else if (!able && is_hopeless(p))
        detach(p, false);
}

static void check_detaching(struct protocol *p)
{
    if (!protocol_detach(p))
        return;
    p->handover.yields = p->handover.reached; /* else ranks bring the role back to the data */
    if (p->handover.request == PROTOCOL_REQUEST_STOP) {
        protocol_server_stops(p);
        protocol_store_position(p);
        if (p->file.on_disk.generation != p->record.generation &&
            p->now_ms < p->handover.deadline_ms)
            return;
    }
    finish(p, 0);
}

/* Half a second is kept for the detaching itself. */
static void check_deadline(struct protocol *p)
{
    bool late = p->now_ms + 500 >= p->handover.deadline_ms;

    if (late && p->role.is != PROTOCOL_DETACHING)
        detach(p, false);
    else if (p->now_ms >= p->handover.deadline_ms + 1000)
        finish(p, -ETIMEDOUT);
}

void protocol_move(struct protocol *p, uint32_t to)
{
    p->move.to = to;
    p->move.since_ms = p->now_ms;
}

/*
 * The operator's switchover: scores alone make Pacemaker move the role, and its demotion hands
 * everything over. Where Pacemaker does not follow them, nothing has changed, and nothing is left.
 */
static void settle_move(struct protocol *p)
{
    const struct protocol_member *primary = protocol_writable_primary(p);

    if (!p->move.to)
        return;
    if (primary && primary->last.moving)
        p->move.since_ms = p->now_ms;
    if ((primary && primary->id == p->move.to) || p->now_ms >= p->move.since_ms + PROTOCOL_MOVE_MS)
        p->move.to = 0;
    else
        protocol_wake(p, p->move.since_ms + PROTOCOL_MOVE_MS);
}

bool protocol_is_moving_away(const struct protocol *p)
{
    const struct protocol_member *m = protocol_find_member(p, p->move.to);

    return m && protocol_can_take_over(p, m);
}

/* A replica whose primary waits for it says at once how far it is. */
static void look_for_mover(struct protocol *p)
{
    if (!p->primary || !p->primary->last.moving || p->server.snapshot.role != MEMBER_ROLE_REPLICA)
        return;
    protocol_keep_asking(p, 20);
}

void protocol_settle_handover(struct protocol *p)
{
    enum protocol_role before;

    if (p->event.process || p->event.rests)
        p->handover.yields = false;
    settle_move(p);
    look_for_mover(p);
    if (!is_under_way(p))
        return;
    if (!p->server.answered || p->event.process) {
        finish(p, -ESRCH);
        return;
    }
    if (p->server.snapshot.rejects_commands) {
        finish(p, -EPERM);
        return;
    }
    check_deadline(p);
    do {
        before = p->role.is;
        if (before == PROTOCOL_PAUSING)
            check_pausing(p);
        else if (before == PROTOCOL_HANDING_OVER)
            check_handing_over(p);
        else if (before == PROTOCOL_DETACHING)
            check_detaching(p);
    } while (p->role.is > before);
    if (is_under_way(p))
        protocol_wake(p, p->now_ms + 20);
}

/* The role is moved away without a request of Pacemaker's. */
void protocol_step_down(struct protocol *p, uint32_t to)
{
    protocol_handover_ask(p, PROTOCOL_REQUEST_DEMOTE, to, p->now_ms + HANDOVER_MS);
    p->handover.awaited = false;
}

/*
 * Clients of a former primary wait in it for the next one. Would they be refused or dropped at
 * once, they came back to it: HAProxy and Sentinel name the next one a moment after it leads.
 */
static bool holds_clients(const struct protocol *p)
{
    return p->handover.yields && p->server.snapshot.link != MEMBER_LINK_SYNCING &&
           p->now_ms < p->handover.began_ms + PROTOCOL_MOVE_MS;
}

unsigned protocol_role_pauses(const struct protocol *p)
{
    bool planned = protocol_is_primary(p) || protocol_is_claiming(p)
                       ? is_under_way(p) || protocol_is_interim_primary(p)
                       : holds_clients(p);

    return (protocol_is_claiming(p) ? PROTOCOL_PAUSE_PROMOTE : 0) |
           (planned ? PROTOCOL_PAUSE_HANDOVER : 0);
}
