// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The interim ring replaces a primary whose node is silent, without waiting until corosync has
 * declared that node dead. It is corosync's last ring without that node, and the other modules
 * treat it like any other ring. State messages travel in heartbeats until corosync delivers
 * anything again.
 *
 * There is no membership protocol. All other daemons must take part, and each can enter only once
 * per epoch, because entering ends the epoch. If a second node fails, the rest wait for corosync.
 * They also wait if a replica cannot write its epoch file.
 */
#include "lib/ha/protocol/core/core.h"

#include <sys/param.h>

constexpr int STALL_MS = 300; /* Corosync must have delivered nothing for this long. */

/* This bit distinguishes the number of an interim ring from that of corosync's ring. */
#define INTERIM_BIT 0x80000000U

uint64_t protocol_corosync_ring(const struct protocol *p)
{
    return p->interim_ring.lost ? p->ring.number ^ INTERIM_BIT : p->ring.number;
}

/* Moves between corosync's ring and the interim ring, which differ only in the node `lost`. */
static void switch_ring(struct protocol *p, uint32_t lost, bool includes_lost)
{
    struct protocol_members ring = {.ring = p->ring.number ^ INTERIM_BIT, .quorum = p->ring.quorum};
    struct protocol_members group = {};
    struct protocol_event quorum = {.ring = ring.ring, .quorate = true};

    for_each_with_proxies (p, m) {
        if (m->id == lost ? includes_lost : m->in_ring)
            ring.id[ring.count++] = m->id;
        if (m->id == lost ? includes_lost : m->in_group)
            group.id[group.count++] = m->id;
    }
    protocol_on_ring(p, &ring);
    protocol_on_group(p, &group);
    quorum.stayed = p->ring.count;
    protocol_on_quorum(p, &quorum);
}

/* Returns to corosync's last ring. This precedes every event that corosync delivers. */
void protocol_leave_interim_ring(struct protocol *p)
{
    if (!p->interim_ring.lost)
        return;
    switch_ring(p, p->interim_ring.lost, true);
    p->interim_ring.lost = 0;
    p->interim_ring.id = 0;
    p->interim_ring.is_persisted = false;
}

/* ---- Entering ---- */

/*
 * Rule 5: returns true if the primary knows that this replica is armed, and our last grant has
 * expired. Once that is true on all replicas, the primary has no lease.
 */
static bool primary_is_down(struct protocol *p, const struct protocol_member *primary)
{
    uint64_t down_ms = protocol_unheard_since(p, primary) + p->config.node_down_after_ms;

    if (p->heartbeat.armed_epoch != primary->last.epoch || !primary->peer.connected)
        return false;
    if (primary->peer.acknowledged < p->heartbeat.armed_sequence)
        return false;
    protocol_wake_at(p, down_ms);
    return p->now_ms >= down_ms && protocol_ring_is_stalled(p, STALL_MS);
}

/*
 * Returns an ID that is equal on two nodes only if they see the same ring, epoch and daemons.
 * Sessions are random, so their sum identifies the set.
 */
static uint64_t interim_ring_id(const struct protocol *p)
{
    uint64_t id = p->ring.number + p->heartbeat.armed_epoch;

    for_each_member (p, m)
        if (m->in_group)
            id += m->last.heartbeat.session;
    return id;
}

/* Returns the ID of the interim ring that this node wants to enter, or 0. */
static uint64_t proposal(struct protocol *p, const struct protocol_member *primary)
{
    if (!primary || !p->heartbeat.allows_interim_ring || !protocol_quorate(p))
        return 0;
    return primary_is_down(p, primary) && protocol_can_bind(p) ? interim_ring_id(p) : 0;
}

/* Returns true if all daemons except the primary's propose our interim ring or have entered it. */
static bool is_unanimous(const struct protocol *p, const struct protocol_member *primary)
{
    for_each_member (p, m) {
        if (!m->in_group || m == primary || is_self(p, m))
            continue;
        if (m->peer.interim_ring != p->interim_ring.id || !protocol_hears(p, m))
            return false;
    }
    return true;
}

/* Proposes an interim ring while the primary is down, and enters it once all others do too. */
static void consider_entering(struct protocol *p)
{
    const struct protocol_member *primary = protocol_writable_primary(p);
    uint64_t id = proposal(p, primary);

    if (id != p->interim_ring.id)
        protocol_hasten_heartbeat(p);
    p->interim_ring.id = id;
    if (!id || !is_unanimous(p, primary))
        return;
    p->interim_ring.lost = primary->id;
    p->interim_ring.epoch = primary->last.epoch;
    p->interim_ring.silent_since_ms = primary->peer.heard_ms;
    protocol_end_epoch(p, primary->last.epoch);
    switch_ring(p, primary->id, false);
}

/*
 * Enters the interim ring when that is due. The peers are informed only once the end of the epoch
 * is on disk, because a restarted daemon would otherwise grant the old primary its lease again.
 */
void protocol_reconcile_interim_ring(struct protocol *p)
{
    if (!p->interim_ring.lost)
        consider_entering(p);
    if (!p->interim_ring.lost || p->interim_ring.is_persisted)
        return;
    if (p->file.on_disk.ended >= p->interim_ring.epoch) {
        p->interim_ring.is_persisted = true;
        protocol_hasten_heartbeat(p);
    }
}

/* ---- Delivering messages ---- */

/* Returns true if the last heartbeat of `m` came from inside our interim ring. */
static bool is_inside(const struct protocol *p, const struct protocol_member *m)
{
    if (!p->interim_ring.lost || !m->peer.has_entered)
        return false;
    return m->peer.interim_ring == p->interim_ring.id;
}

/*
 * Rules 4 and 5: delivers our own tick and state message once all members have acknowledged them.
 * Each acknowledgment carries its sender's state, so of two claims at least one sees the other.
 */
static void deliver_own_messages(struct protocol *p)
{
    const struct redis_state_message *sent = &p->sent.outgoing;
    uint64_t acknowledged = UINT64_MAX;
    uint64_t echo_ms = UINT64_MAX;

    for_each_member (p, m) {
        if (!m->in_group || is_self(p, m))
            continue;
        if (!is_inside(p, m))
            return;
        acknowledged = MIN(acknowledged, m->peer.acknowledged);
        echo_ms = MIN(echo_ms, m->peer.echo_ms);
    }
    protocol_on_own_tick(p, echo_ms);

    bool is_new = sent->heartbeat.sequence > local_member(p)->last.heartbeat.sequence;
    if (is_new && acknowledged >= sent->heartbeat.sequence)
        protocol_on_state_message(p, p->config.self, sent);
}

/*
 * Handles the state message in a heartbeat that protocol_on_heartbeat() has accepted. A proxy node
 * stays in corosync's ring, and learns the new route from these messages.
 */
void protocol_on_interim_state(struct protocol *p, const struct redis_heartbeat *heartbeat)
{
    const struct protocol_member *m = protocol_find_member(p, heartbeat->from);

    if (!m)
        return;
    if (protocol_runs_on_proxy(p)) {
        protocol_on_state_message(p, m->id, &heartbeat->state);
        return;
    }
    if (!is_inside(p, m)) {
        /* The lost primary has returned, and must not wait for corosync to step down. */
        if (protocol_is_primary(p))
            protocol_learn_epochs(p, &heartbeat->state);
        return;
    }
    if (heartbeat->state.heartbeat.sequence > m->last.heartbeat.sequence) {
        protocol_on_state_message(p, m->id, &heartbeat->state);
        protocol_hasten_heartbeat(p);
    }
    deliver_own_messages(p);
}
