// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Keeps a corosync that works only in part from preventing or ending an interim ring. The other
 * modules then see a corosync that has stalled, which all rules allow for. Nothing here is agreed
 * with other nodes, and a membership that includes another node is never postponed.
 *
 * Over a broken link, corosync puts one end into a ring of its own again and again, and delivers
 * nothing to the rest. That end stays in the ring of the rest for as long as it hears them there.
 * If large packets vanish, corosync works until the election itself causes one.
 */
#include "lib/ha/protocol/core/core.h"

/* A peer that has been silent for longer has probably left the ring. */
constexpr int CONTACT_MS = 2000;

/* A daemon sends heartbeats only to the members of its own ring. */
static bool is_in_ring_of_majority(const struct protocol *p)
{
    uint32_t count = 1;

    for_each_member (p, m)
        if (m->in_ring && m->peer.connected)
            count += !has_elapsed(p, protocol_unheard_since(p, m), CONTACT_MS);
    return count > 1 && count >= p->ring.quorum;
}

/* Rule 5: outside an interim ring, link state would extend the lease of a primary. */
static bool may_stay_in_ring(const struct protocol *p)
{
    bool needs_lease = protocol_is_primary(p) || protocol_wants_promotion(p);

    if (!p->heartbeat.allows_interim_ring || (needs_lease && !p->interim_ring.lost))
        return false;
    return protocol_quorate(p) && is_in_ring_of_majority(p);
}

/* Returns true if the event only says that corosync has left this node alone, and records it. */
static bool postpone_exclusion(struct protocol *p, const struct protocol_event *event)
{
    if (!p->postponed.is_alone && !protocol_across_broken_link(p, p->config.self))
        return false;
    if (!may_stay_in_ring(p) || event->kind == PROTOCOL_EVENT_GROUP_LOST)
        return false;
    if (event->kind == PROTOCOL_EVENT_QUORUM) {
        if (event->quorate || event->stayed + event->joined != 1)
            return false;
        p->postponed.quorum_ring = event->ring;
    } else if (event->members.count != 1 || event->members.id[0] != p->config.self) {
        return false;
    } else if (event->kind == PROTOCOL_EVENT_RING) {
        p->postponed.ring = event->members.ring;
    } else {
        p->postponed.has_group = true;
    }
    p->postponed.is_alone = true;
    return true;
}

/* Returns true if the interim ring has no use for a state message that CPG has delivered. */
static bool is_superfluous(const struct protocol *p, const struct protocol_event *event)
{
    const struct protocol_member *m = protocol_find_member(p, event->node);

    if (!p->interim_ring.lost || event->message.kind != REDIS_MESSAGE_STATE)
        return false;
    if (!m || !m->in_ring || is_self(p, m))
        return true;
    /* A member that reports the end of the epoch this way has left the interim ring. */
    return event->message.state.ended < p->interim_ring.epoch;
}

/* Returns true if a message is no sign that corosync could carry an election. */
static bool ignores_message(const struct protocol *p, const struct protocol_event *event)
{
    bool is_tick = event->message.kind == REDIS_MESSAGE_TICK;
    bool is_own = event->node == p->config.self;

    if (p->postponed.is_alone)
        return is_own;
    if (p->resignation.reason == PROTOCOL_RESIGNED_NO_PROGRESS)
        return is_tick;
    /* A node gets its own queued messages just before it learns that it is alone. */
    if (is_own && p->interim_ring.lost && protocol_across_broken_link(p, p->config.self))
        return is_tick || is_superfluous(p, event);
    return find_member(p, m, protocol_has_resigned(p, m)) && (is_tick || is_superfluous(p, event));
}

/* Returns true if an event of corosync must not be handled now. */
bool protocol_postpone(struct protocol *p, const struct protocol_event *event)
{
    if (event->kind == PROTOCOL_EVENT_MESSAGE)
        return ignores_message(p, event);
    return postpone_exclusion(p, event);
}

/* Leaves any interim ring, and applies what has been postponed. */
void protocol_follow_corosync(struct protocol *p)
{
    protocol_leave_interim_ring(p);
    if (!p->postponed.is_alone)
        return;

    struct protocol_members alone = {
        .ring = p->postponed.ring, .count = 1, .id = {p->config.self}, .quorum = p->ring.quorum};

    if (p->postponed.ring)
        protocol_on_ring(p, &alone);
    if (p->postponed.has_group)
        protocol_on_group(p, &alone);
    if (p->postponed.quorum_ring)
        protocol_on_quorum(p,
                           &(struct protocol_event){.ring = p->postponed.quorum_ring, .stayed = 1});
    memset(&p->postponed, 0, sizeof(p->postponed));
}

/* Rule 1: accepts the loss of quorum once the other nodes have gone on without this one. */
void protocol_reconcile_postponement(struct protocol *p)
{
    if (p->postponed.is_alone && !may_stay_in_ring(p))
        protocol_follow_corosync(p);
}
