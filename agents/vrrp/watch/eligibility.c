// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Whether a node can be reached is not decided here, but in protocol/policy/reachability.c.
 *
 * A lost node remains a member, with its last state, until corosync has formed a new ring. A node
 * therefore gives way only to a peer that keeps reporting: a condition must last for CONFIRM_MS,
 * which is longer than one message stays fresh.
 */
#include "agents/vrrp/watch/eligibility.h"

#include "lib/base/clock.h"
#include "lib/ha/routing/vrrp.h"

#define FRESH_MS (3 * STATE_REPEAT_MS)
/* A backup has taken a released address and reported that by then. */
constexpr int TAKEOVER_MS = 1000;
/* This also exceeds the spread of the nodes' HAProxy health checks. */
constexpr int CONFIRM_MS = 3000;

static bool is_fresh(const struct vrrp_member *peer, int64_t now_ms)
{
    return peer->reported_ms && now_ms - peer->reported_ms < FRESH_MS;
}

size_t eligibility_count_other_holders(const struct vrrp_view *view)
{
    size_t count = 0;

    for_each_peer (peer, view)
        count += peer->holds;
    return count;
}

bool eligibility_is_contested(const struct vrrp_view *view)
{
    for_each_peer (peer, view) {
        if (peer->fitness == FITNESS_DEGRADED)
            return true;
    }
    return view->self.holds && eligibility_count_other_holders(view);
}

void eligibility_track_adverts(struct vrrp_view *view, int64_t now_ms)
{
    uint32_t lowest = 0;

    for_each_peer (peer, view) {
        bool is_recent = peer->advert_ms && now_ms - peer->advert_ms < ADVERT_SILENCE_MS;

        if (is_recent && (!lowest || peer->node < lowest))
            lowest = peer->node;
    }
    view->self.hears = lowest;
}

bool eligibility_must_answer(const struct vrrp_view *view, const struct vrrp_member *peer)
{
    return view->self.holds && !peer->holds && !peer->hears;
}

/* Orders the members as holders. An unreachable one is only better than none at all. */
static int suitability(const struct vrrp_member *member)
{
    if (member->fitness == FITNESS_NONE)
        return 0;
    return member->verdict == VIP_UNFIT ? 1 : 1 + (int)member->fitness;
}

/* Such a verdict has been confirmed already, and must hold while the ring is stalled. */
static bool must_give_way_as_unreachable(const struct vrrp_view *view)
{
    for_each_peer (peer, view) {
        if (view->self.verdict == VIP_UNFIT && suitability(peer) > suitability(&view->self))
            return true;
    }
    return false;
}

static bool has_fitter_peer(const struct vrrp_view *view, int64_t now_ms)
{
    for_each_peer (peer, view) {
        if (is_fresh(peer, now_ms) && suitability(peer) > suitability(&view->self))
            return true;
    }
    return false;
}

/* The backups withdraw before the holder does, or one as degraded as it might take over. */
static bool must_give_way_as_degraded(struct eligibility *state, const struct vrrp_view *view,
                                      int64_t now_ms)
{
    if (condition_has_lasted(&state->less_fit_ms, has_fitter_peer(view, now_ms), now_ms,
                             CONFIRM_MS))
        return true;
    return !view->self.holds && state->less_fit_ms && now_ms - state->less_fit_ms > FRESH_MS;
}

/* Returns true if the address is known to be free, and no peer is a better choice to take it. */
static bool is_first_in_line(const struct vrrp_view *view)
{
    const struct vrrp_member *self = &view->self;

    if (!view->is_joined || self->fitness == FITNESS_NONE)
        return false;
    for_each_peer (peer, view) {
        if (!peer->reported_ms || peer->holds || suitability(peer) > suitability(self))
            return false;
        if (suitability(peer) == suitability(self) && peer->node < self->node)
            return false;
    }
    return true;
}

static size_t count_listeners(const struct vrrp_view *view, uint32_t node)
{
    size_t count = view->self.hears == node;

    for_each_peer (peer, view)
        count += peer->hears == node;
    return count;
}

/*
 * Returns true if this node hears no advertisements, but must not take that for the loss of the
 * holder: the holder has answered through the ring since, and either another node hears it or its
 * reachability is being judged. A stalled ring brings no answer, so it does not delay a takeover.
 */
static bool misses_live_holder(struct eligibility *state, const struct vrrp_view *view,
                               int64_t now_ms)
{
    if (view->self.holds || view->self.hears) {
        state->silence_ms = 0;
        return false;
    }
    if (!state->silence_ms)
        state->silence_ms = now_ms;
    for_each_peer (peer, view) {
        bool has_answered = peer->holds && peer->reported_ms >= state->silence_ms;
        bool is_resigning = peer->fitness == FITNESS_NONE || peer->verdict == VIP_UNFIT;

        if (is_resigning && suitability(peer) < suitability(&view->self))
            continue;
        if (has_answered && (peer->verdict != VIP_UNJUDGED || count_listeners(view, peer->node)))
            return true;
    }
    return false;
}

/*
 * Returns true if another holder should keep the address rather than this one. The one that more
 * nodes hear is more likely to be reachable for clients. Without a third node in the client
 * network, the two cannot determine which of them has lost it, so both keep the address. Servers
 * that probe the address serve as such a node: they find out if the remaining holder is the wrong
 * one.
 */
static bool is_outranked_by(const struct vrrp_view *view, const struct vrrp_member *peer)
{
    size_t ours = count_listeners(view, view->self.node);
    size_t theirs = count_listeners(view, peer->node);

    if (ours != theirs)
        return theirs > ours;
    for_each_peer (third, view) {
        if (third != peer && third->verdict != VIP_UNFIT)
            return peer->node < view->self.node;
    }
    return view->peer_count == 1 && peer->verdict == VIP_OBSERVED && peer->node < view->self.node;
}

/*
 * Updates `is_deferring`. Returns true if this node and another have both held the address for
 * CONFIRM_MS.
 */
static bool arbitrate(struct eligibility *state, const struct vrrp_view *view, int64_t now_ms)
{
    bool is_duplicate = false, is_outranked = false;

    for_each_peer (peer, view) {
        if (!view->self.holds || !peer->holds || !is_fresh(peer, now_ms))
            continue;
        is_duplicate = true;
        is_outranked |= is_outranked_by(view, peer);
    }
    if (eligibility_count_other_holders(view))
        state->takeover_until_ms = now_ms + TAKEOVER_MS;
    if (condition_has_lasted(&state->outranked_ms, is_outranked, now_ms, CONFIRM_MS))
        state->is_deferring = true;
    else if (view->self.hears || (is_first_in_line(view) && now_ms >= state->takeover_until_ms))
        state->is_deferring = false;
    return condition_has_lasted(&state->duplicate_ms, is_duplicate, now_ms, CONFIRM_MS);
}

void eligibility_update(struct eligibility *state, const struct vrrp_view *view, int64_t now_ms)
{
    bool is_unfit = view->self.fitness == FITNESS_NONE;
    bool is_duplicate = arbitrate(state, view, now_ms);
    bool is_less_fit = must_give_way_as_degraded(state, view, now_ms);
    bool misses_adverts = !is_unfit && !view->self.hears && eligibility_count_other_holders(view);
    bool is_blocked = condition_has_lasted(&state->blocked_ms, misses_adverts, now_ms, CONFIRM_MS);
    bool misses_holder = misses_live_holder(state, view, now_ms);

    /* Nodes that hear nothing would all take the address once it is free, so they take turns. */
    if (is_blocked && !view->self.holds)
        state->is_deferring = true;

    if (is_unfit)
        state->obstacle = "it cannot serve clients";
    else if (must_give_way_as_unreachable(view))
        state->obstacle = "it is unreachable, and another node is not";
    else if (is_less_fit)
        state->obstacle = "its HAProxy is degraded, and that of another node is not";
    else if (state->is_deferring)
        state->obstacle = "it is waiting for advertisements from the holder";
    else
        state->obstacle = nullptr;

    if (view->self.holds)
        state->status = is_duplicate ? VRRP_DUPLICATE : VRRP_HOLDER;
    else if (is_blocked)
        state->status = VRRP_BLOCKED;
    else
        state->status = state->obstacle ? VRRP_INELIGIBLE : VRRP_BACKUP;

    /* A few lost advertisements are no reason to change the status. */
    if (misses_holder && !state->obstacle)
        state->obstacle = "the holder is alive, although its advertisements do not arrive";
}
