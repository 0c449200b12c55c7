// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The cluster: who is here, what they told, who leads, and whether our server is current. All
 * watches of a ring hear the same messages in the same order; what follows from messages alone is
 * therefore the same on all of them. That is why even the own state counts here only as it came
 * back over the bus.
 */
#include "protocol/core/core.h"

#include "lib/base/util.h"
#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#define CURRENT_MS 2000 /* without the primary, or the bus, data count as current */

/* ---- who is here ---- */

const struct protocol_member *protocol_find_member(const struct protocol *p, uint32_t id)
{
    return find_member(p, m, m->id == id);
}

/* Makes it known. NULL: the table is full. */
static struct protocol_member *add_member(struct protocol *p, uint32_t id)
{
    struct protocol_member *known = (struct protocol_member *)protocol_find_member(p, id);

    if (known)
        return known;
    if (!id || p->member_count == REDIS_NODES_MAX)
        return NULL;
    struct protocol_member *m = &p->member[p->member_count++];
    m->id = id;
    return m;
}

void protocol_cluster_init(struct protocol *p)
{
    for (size_t i = 0; i < p->config.node_count; i++) {
        struct protocol_member *m = add_member(p, p->config.nodes[i].id);
        if (m)
            snprintf(m->name, sizeof(m->name), "%s", p->config.nodes[i].name);
    }
    p->self = (size_t)(add_member(p, p->config.self) - p->member);
}

static bool is_listed(const struct protocol_members *members, uint32_t id)
{
    for (size_t i = 0; i < members->count; i++)
        if (members->id[i] == id)
            return true;
    return false;
}

/* To be called whenever what is known of the members has changed: everybody asks for it. */
static void find_primary(struct protocol *p)
{
    p->primary = NULL;
    for_each_member (p, m)
        if (m->has_reported && m->last.role == MEMBER_ROLE_PRIMARY &&
            m->last.server == MEMBER_SERVER_RESPONDING &&
            (!p->primary || m->last.epoch > p->primary->last.epoch))
            p->primary = m;
}

void protocol_ring(struct protocol *p, const struct protocol_members *members)
{
    for (size_t i = 0; i < members->count; i++)
        add_member(p, members->id[i]);
    for_each_member (p, m) {
        bool here = is_listed(members, m->id);
        m->fresh = false; /* what was told in another ring may be overtaken: say it again */
        if (here != m->in_ring)
            m->has_reported = false;
        if (!here && m->in_ring) {
            m->left = true;
            m->left_s = p->unix_s;
            m->in_group = false;
        }
        m->in_ring = here;
    }
    find_primary(p);
    /* Nobody is promoted, nor left behind, without a watch that was away for less. */
    if (!p->ring.on_group && p->ring.number && p->now_ms >= p->ring.lost_ms + CURRENT_MS)
        p->ring.current = false;
    p->ring.on_group = true;
    p->ring.number = members->ring;
    p->ring.count = (uint32_t)members->count;
    p->ring.since_ms = p->now_ms;
    p->ring.quorum = members->quorum;
}

void protocol_group(struct protocol *p, const struct protocol_members *members)
{
    for (size_t i = 0; i < members->count; i++)
        add_member(p, members->id[i]);
    for_each_member (p, m) {
        bool here = is_listed(members, m->id);
        if (here != m->in_group) {
            m->has_reported = m->fresh = false;
            p->ring.resend_count++; /* a newcomer has heard nothing: everybody tells again */
        }
        if (here && !m->in_group)
            m->joined_ms = p->now_ms;
        m->in_group = here;
    }
    find_primary(p);
}

/*
 * The connection, and what was told meanwhile. Corosync and the ring may stand as before: then
 * nobody tells the quorum once more, so what its own connection has told last counts on.
 */
void protocol_group_lost(struct protocol *p)
{
    if (p->ring.on_group) /* else another try has failed */
        p->ring.lost_ms = p->now_ms;
    p->ring.on_group = false;
    for_each_member (p, m)
        m->has_reported = m->fresh = false;
    find_primary(p);
}

/*
 * Could those who joined from another ring have had a quorum there, and a promotion that nobody
 * here knows of? If all nodes are here, their watches can tell.
 */
static void doubt_current(struct protocol *p, const struct protocol_event *event)
{
    bool possible = event->joined && p->config.node_count >= event->along + p->ring.quorum;
    bool all_here = p->config.node_count <= event->along + event->joined;

    p->ring.rivals = possible && all_here;
    if (!p->ring.quorate || (possible && !all_here))
        p->ring.current = false;
}

void protocol_quorum(struct protocol *p, const struct protocol_event *event)
{
    if (event->ring != p->ring.quorum_number)
        doubt_current(p, event);
    if (!event->yes)
        p->ring.current = false;
    if (event->yes && !p->ring.quorum_number && event->ring == p->config.current_ring)
        p->ring.current = true; /* nothing has changed but this watch */
    p->ring.quorum_number = event->ring;
    p->ring.quorate = event->yes;
}

/* Rule 1. Only a node of a quorate ring acts. */
bool protocol_quorate(const struct protocol *p)
{
    return p->ring.on_group && p->ring.quorate && p->ring.quorum_number == p->ring.number;
}

bool protocol_meets_quorums(const struct protocol *p, size_t nodes)
{
    return p->ring.quorum && nodes + p->ring.quorum > p->config.node_count;
}

/* ---- what they told ---- */

/* Its primary crashed, was stopped or demoted, or hangs by the word of two witnesses. */
static void note_end(struct protocol *p, const struct protocol_member *m)
{
    const struct redis_timeline *newest = protocol_newest_timeline(p);
    bool over =
        m->last.server == MEMBER_SERVER_GONE || m->last.server == MEMBER_SERVER_STOPPED ||
        m->last.server == MEMBER_SERVER_HUNG ||
        (m->last.server == MEMBER_SERVER_RESPONDING && m->last.role == MEMBER_ROLE_REPLICA &&
         m->last.claim != newest->epoch); /* it is taking the role: not told yet */

    if (m->id == newest->primary && over && m->has_reported)
        protocol_end_epoch(p, newest->epoch);
}

/* Whoever claims the next epoch has found the one before to be over. */
static void note_claim(struct protocol *p, const struct protocol_member *m)
{
    p->claimed = MAX(p->claimed, m->last.claim);
    if (m->last.claim > protocol_newest_timeline(p)->epoch && m != protocol_writable_primary(p))
        protocol_end_epoch(p, protocol_newest_timeline(p)->epoch);
}

uint64_t protocol_highest(const struct protocol *p)
{
    return MAX(protocol_newest_timeline(p)->epoch, MAX(p->claimed, p->record.ended));
}

/*
 * With a quorum device, or by another word of an operator's, they may have gone on in rings that
 * share no node with ours. The last word counts, so it is numbered by the time of day: a ring's
 * number is far below that.
 */
void protocol_claim_above_absent(struct protocol *p)
{
    uint64_t by_time = p->unix_s << PROTOCOL_PROMOTIONS_BITS;

    p->claimed = MAX(p->claimed, by_time);
}

/*
 * A ring's number, and the time of day, give an epoch far below this. One near the end of its type
 * would be on record for good, and leave none to lead. Clocks may be far apart.
 */
static bool is_possible(const struct protocol *p, const struct redis_state_message *told)
{
    uint64_t highest = protocol_highest(p), by_time = (p->unix_s + UINT32_MAX)
                                                      << PROTOCOL_PROMOTIONS_BITS;
    uint64_t limit = MAX(highest, by_time) + (1 << PROTOCOL_PROMOTIONS_BITS);
    const uint64_t epochs[] = {told->epoch, told->claim, told->ended, told->led_epoch,
                               told->newest.epoch};

    for (size_t i = 0; i < ARRAY_SIZE(epochs); i++)
        if (epochs[i] > limit)
            return false;
    for (size_t i = 0; i < told->holder_count; i++)
        if (told->holders[i].epoch > limit)
            return false;
    return true;
}

/* Its server has told which data it holds. One that crashed may have them on its disk, and so may
 * one that was stopped before it had loaded them: it tells no epoch. */
static bool speaks_for_itself(const struct protocol_member *m)
{
    return m->fresh && m->last.link != MEMBER_LINK_SYNCING &&
           (m->last.server == MEMBER_SERVER_RESPONDING ||
            (m->last.server == MEMBER_SERVER_STOPPED && m->last.epoch));
}

/* What a watch knows of absent holders, and of its own server from before: the higher epoch is
 * believed, for it makes us wait. */
static void absorb_held(struct protocol *p, const struct protocol_member *teller)
{
    const struct redis_state_message *told = &teller->last;

    for (size_t i = 0; i < told->holder_count; i++) {
        const struct redis_holder *theirs = &told->holders[i];
        const struct protocol_member *m = protocol_find_member(p, theirs->node);
        const struct redis_holder *ours = protocol_find_holder(p, theirs->node);
        if (m && (!m->fresh || (m == teller && !speaks_for_itself(m))) &&
            (!ours->node || theirs->epoch > ours->epoch ||
             (theirs->epoch == ours->epoch && theirs->written_off)))
            protocol_set_holder(p, theirs->node, theirs->epoch, theirs->written_off);
    }
}

/* What it told goes on record. */
static void absorb(struct protocol *p, const struct protocol_member *m)
{
    const struct redis_state_message *told = &m->last;

    protocol_timeline_add(p, &told->newest);
    protocol_end_epoch(p, told->ended);
    uint64_t newest = protocol_newest_timeline(p)->epoch;
    if (speaks_for_itself(m))
        /* of a timeline that nobody was told of, nobody can hold anything */
        protocol_set_holder(p, m->id, MIN(told->epoch, newest), false);
    absorb_held(p, m);
}

/* After a clean stop its node may have gone on, and have made a quorum for a promotion. */
void protocol_cluster_loaded(struct protocol *p)
{
    p->ring.knows_history = p->record.timeline_count > 0 && !p->record.stored.exact;
    for_each_member (p, m)
        if (m->has_state) /* while the file was being read */
            absorb(p, m);
}

void protocol_on_state_message(struct protocol *p, uint32_t node,
                               const struct redis_state_message *told)
{
    struct protocol_member *m = is_possible(p, told) ? add_member(p, node) : NULL;

    if (!m)
        return;
    m->last = *told;
    m->has_state = true;
    m->left = false;
    /* A message that waited through a ring change tells of a time before it. */
    if (told->ring == p->ring.number && m->in_ring && m->in_group)
        m->has_reported = m->fresh = true;
    find_primary(p);
    absorb(p, m);
    note_claim(p, m);
    note_end(p, m);
}

/* The operator's word. A node whose watch runs can speak for itself. */
void protocol_give_up(struct protocol *p, uint32_t node)
{
    const struct protocol_member *m = protocol_find_member(p, node);

    if (m && !m->in_group && !protocol_find_holder(p, node)->written_off) {
        protocol_set_holder(p, node, protocol_find_holder(p, node)->epoch, true);
        protocol_claim_above_absent(p);
    }
}

/* ---- may somebody have gone on without us? ---- */

/* It told all, or its agent stopped server and watch, and it has not left the ring since. */
bool protocol_is_heard(const struct protocol_member *m)
{
    bool stopped = m->in_ring && !m->in_group && m->has_state && !m->left &&
                   m->last.server == MEMBER_SERVER_STOPPED;

    return stopped || m->fresh;
}

bool protocol_everybody_heard(const struct protocol *p)
{
    return !find_member(p, m, m->in_group && !m->fresh) &&
           find_member(p, m, protocol_is_heard(m)) && !protocol_missing_watch(p);
}

/* By its last answer our server is linked to that one, and has data of its epoch. */
bool protocol_is_linked(const struct protocol *p, const struct protocol_member *primary)
{
    return p->server.snapshot.link == MEMBER_LINK_UP &&
           p->server.snapshot.upstream == primary->id && p->own.epoch == primary->last.epoch;
}

/* A server that hangs says nothing of its link any more, and Redis calls a link up for a minute
 * after the last byte. */
static bool is_linked_now(const struct protocol *p, const struct protocol_member *primary)
{
    bool moves = p->own.offset >= primary->last.offset || p->own.offset != p->ring.linked_offset;

    return moves && primary->fresh && primary->last.current && protocol_is_linked(p, primary) &&
           p->now_ms < p->server.snapshot_ms + CURRENT_MS;
}

/* A primary that may write, or a replica that follows one: nothing newer is elsewhere. */
static void find_current(struct protocol *p)
{
    const struct protocol_member *primary = protocol_writable_primary(p);

    if (!primary || !protocol_quorate(p) || !p->server.answered)
        return;
    if (is_self(p, primary)) {
        p->ring.current = p->ring.current || (protocol_is_primary(p) && !p->lease.unheard);
    } else if (is_linked_now(p, primary) &&
               (p->ring.current || p->own.offset >= primary->last.offset)) {
        p->ring.current = true;
        p->ring.linked_ms = p->now_ms;
        p->ring.linked_offset = p->own.offset;
    } else if (primary->last.offset > p->own.offset &&
               p->now_ms >= p->ring.linked_ms + CURRENT_MS) {
        p->ring.current = false; /* it has written on without us */
    }
}

/* A node that comes back without its watch was switched off, and has led nobody meanwhile. To wait
 * for it would be for ever: Pacemaker starts its server once ours is promoted. */
static bool rivals_are_here(const struct protocol *p)
{
    return p->ring.rivals &&
           find_member(p, m, !is_self(p, m) && m->in_group && m->joined_ms >= p->ring.since_ms);
}

void protocol_settle_current(struct protocol *p)
{
    if (rivals_are_here(p))
        p->ring.current = p->ring.rivals = false;
    find_current(p);
    p->ring.knows_history = p->ring.knows_history || p->ring.current;
}

/* What was told in this ring is old: the others may have had one without us since. */
void protocol_doubt_told(struct protocol *p, bool same_ring)
{
    if (same_ring && !protocol_meets_quorums(p, p->ring.quorum))
        p->ring.current = false; /* they may have had a quorum without any of ours */
    p->ring.resend_count++;
    for_each_member (p, m)
        m->fresh = false;
}

/*
 * By our record it may have taken part in a promotion that nobody here knows of. A server that was
 * last known to hold older data has not; an empty one may have been copied to since.
 */
static bool may_know_more(const struct protocol *p, const struct protocol_member *m)
{
    const struct redis_holder *held = protocol_find_holder(p, m->id);

    return held->node && !held->written_off &&
           (!held->epoch || held->epoch >= protocol_newest_timeline(p)->epoch);
}

/*
 * Rings that are quorate share a node, but that node may only vote, and know nothing. So either the
 * watches here are of so many nodes that every quorate ring had one of them, or one of them has
 * been in every quorate ring since it last was linked, or all that may know more are here.
 */
uint32_t protocol_missing_watch(const struct protocol *p)
{
    uint32_t missing = 0, knowing = 0;

    for_each_member (p, m)
        knowing += protocol_is_heard(m) && m->last.knows_history;
    if (protocol_meets_quorums(p, knowing))
        return 0;
    for_each_member (p, m) {
        if (m->fresh && m->last.current)
            return 0;
        if (!protocol_is_heard(m) && may_know_more(p, m))
            missing = m->id;
    }
    return missing;
}

/* ---- who leads ---- */

/* It leads the newest epoch that is known, and nobody has found that to be over. */
const struct protocol_member *protocol_writable_primary(const struct protocol *p)
{
    const struct protocol_member *m = p->primary;
    bool good =
        m && m->last.epoch > p->record.ended && m->last.epoch >= protocol_newest_timeline(p)->epoch;

    return good ? m : NULL;
}

/*
 * A primary whose watch does not run, or has not told yet since it came back: it may well be
 * sound, so nothing is done against it. Its agent's monitor starts the watch again, and Pacemaker
 * knows the node. One that had left the ring and is back without its watch was switched off: to
 * wait for it could make its own start wait for us (Pacemaker starts it after our promote).
 */
bool protocol_primary_unknown(const struct protocol *p)
{
    const struct redis_timeline *newest = protocol_newest_timeline(p);

    if (newest->epoch && p->record.ended >= newest->epoch)
        return false;
    for_each_member (p, m) {
        if (!m->in_ring || m->has_reported || (m->left && !m->in_group) ||
            protocol_find_holder(p, m->id)->written_off)
            continue;
        bool led = m->last.role == MEMBER_ROLE_PRIMARY &&
                   m->last.server == MEMBER_SERVER_RESPONDING && m->last.epoch >= newest->epoch;
        if (led || (newest->epoch && newest->primary == m->id && (m->in_group || !m->has_state)))
            return true;
    }
    return false;
}

bool protocol_primary_is(const struct protocol *p, enum member_server state)
{
    const struct protocol_member *m = protocol_find_member(p, protocol_newest_timeline(p)->primary);

    return m && m->fresh && m->last.server == state && m->last.role != MEMBER_ROLE_REPLICA;
}

bool protocol_somebody_claims(const struct protocol *p)
{
    uint64_t newest = protocol_newest_timeline(p)->epoch;

    return find_member(p, m, !is_self(p, m) && m->fresh && m->last.claim > newest);
}
