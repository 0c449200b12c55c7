// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Heartbeats are datagrams between the daemons of one resource. They keep flowing while corosync's
 * ring is stalled, so they show which node has caused the stall long before corosync does.
 *
 * A replica echoes the primary's timestamp as a grant, on which lease.c bases the lease. Once that
 * works, the replica reports through CPG that it is armed, and the primary then depends on grants.
 * If heartbeats stop although the ring still works, the cause is a firewall or a daemon and not a
 * lost node. The replica then disarms, and the lease depends on corosync alone again.
 *
 * A proxy node exchanges heartbeats with the members too, but grants nothing. They show it the
 * primary of an interim ring, and whether it is in a minority.
 */
#include "lib/ha/protocol/core/core.h"

#include <sys/param.h>

constexpr int INTERVAL_MS = 100; /* Interval between heartbeats */
constexpr int JITTER_MS = 20;    /* A heartbeat is overdue if it is delayed by more than this */
constexpr int RETRY_MS = 40;     /* Interval while the heartbeat of a peer is overdue */
constexpr int LATE_MS = 220;     /* Silence after which the ring is probed; allows for one loss */
constexpr int SILENT_MS = 80; /* A late peer is silent once the ring has been stalled this long */
constexpr int PROBE_GAP_MS = 10; /* Separates two probes, so that they cannot share a token visit */
/* A longer gap between events means that this daemon was stalled */
constexpr int OWN_STALL_MS = 200;
constexpr int UNHEARD_MS = 3000;    /* Time without a connection after which a peer is reported */
constexpr int SILENCE_STEP_MS = 50; /* Resolution of the reported silence */
constexpr int LARGE_EVERY = 4;      /* One in this many heartbeats is also sent as a large copy */

/* One probe may return although a node is lost, if the idle token was resting on this node. */
constexpr int PROBES_TO_DISCONNECT = 2;

/* ---- Peers ---- */

/* Returns true if heartbeats are exchanged with `m`. A daemon without a key has no session. */
bool protocol_is_peer(const struct protocol *p, const struct protocol_member *m)
{
    if (is_self(p, m) || !m->last.heartbeat.session || !p->config.session)
        return false;
    if (protocol_runs_on_proxy(p) && protocol_is_proxy(p, m))
        return false;
    return p->ring.connected && (m->in_group || m->id == p->interim_ring.lost);
}

uint64_t protocol_unheard_since(const struct protocol *p, const struct protocol_member *m)
{
    return MAX(m->peer.heard_ms, p->heartbeat.resumed_ms);
}

/* Returns when `m` becomes late in either direction. An echo is up to one interval old. */
static uint64_t late_at(const struct protocol *p, const struct protocol_member *m)
{
    uint64_t exchanged_ms = MIN(m->peer.heard_ms, m->peer.echo_ms + INTERVAL_MS);

    return MAX(exchanged_ms, p->heartbeat.resumed_ms) + LATE_MS;
}

bool protocol_hears(const struct protocol *p, const struct protocol_member *m)
{
    return m->peer.connected && p->now_ms < late_at(p, m);
}

bool protocol_ring_is_stalled(const struct protocol *p, uint64_t duration_ms)
{
    return p->heartbeat.probe_since_ms && has_elapsed(p, p->heartbeat.probe_since_ms, duration_ms);
}

bool protocol_is_silent(const struct protocol *p, const struct protocol_member *m)
{
    if (!m->peer.connected || !protocol_ring_is_stalled(p, SILENT_MS))
        return false;
    return has_elapsed(p, late_at(p, m), SILENT_MS);
}

bool protocol_has_resigned(const struct protocol *p, const struct protocol_member *m)
{
    return m->peer.resigned_ms && !has_elapsed(p, m->peer.resigned_ms, PROTOCOL_WAIT_MS);
}

bool protocol_is_in_minority(const struct protocol *p)
{
    uint32_t silent = 0;

    for_each_member (p, m)
        if (m->in_ring && protocol_is_silent(p, m))
            silent++;
    return silent && p->ring.count - silent < p->ring.quorum;
}

/* Resets a peer whose daemon has been replaced. This runs before its state message is applied. */
void protocol_on_session(struct protocol *p, uint32_t node, uint64_t session)
{
    for_each_with_proxies (p, m)
        if (m->id == node && m->last.heartbeat.session != session)
            m->peer = (struct protocol_peer){.disconnected_ms = p->now_ms};
}

/*
 * Detects that this daemon has not run for a while, as on a paused machine. Heartbeats may be
 * waiting in its socket, so the peers get the full time again. This precedes every event.
 */
void protocol_detect_own_stall(struct protocol *p)
{
    if (has_elapsed(p, p->heartbeat.event_ms, OWN_STALL_MS))
        p->heartbeat.resumed_ms = p->now_ms;
    p->heartbeat.event_ms = p->now_ms;
}

/* Returns true unless the heartbeat is for or from another daemon, or has been overtaken. */
static bool is_acceptable(const struct protocol *p, const struct protocol_member *m,
                          const struct redis_heartbeat *heartbeat)
{
    if (!protocol_is_peer(p, m) || heartbeat->echo_ms > p->now_ms)
        return false;
    if (heartbeat->session != m->last.heartbeat.session)
        return false;
    return heartbeat->to_session == p->config.session && heartbeat->number >= m->peer.number;
}

/* Records the length of a silence that has ended, for `redis-ha check`. */
static void record_silence(struct protocol *p, const struct protocol_member *m)
{
    uint64_t silence_ms = m->peer.silence_ms;

    if (m->peer.connected)
        silence_ms = p->now_ms - protocol_unheard_since(p, m);
    silence_ms = roundup(silence_ms, SILENCE_STEP_MS);
    p->heartbeat.longest_silence_ms = (uint32_t)MAX(p->heartbeat.longest_silence_ms, silence_ms);
}

/* Records an authenticated heartbeat. Returns false if it must be ignored. */
bool protocol_on_heartbeat(struct protocol *p, const struct redis_heartbeat *heartbeat)
{
    struct protocol_member *m = (struct protocol_member *)protocol_find_node(p, heartbeat->from);

    if (!m || !is_acceptable(p, m, heartbeat))
        return false;
    if (heartbeat->is_large)
        m->peer.large_ms = p->now_ms;
    if (heartbeat->number == m->peer.number)
        return false;
    m->peer.number = heartbeat->number;
    if (heartbeat->has_resigned) {
        m->peer.resigned_ms = p->now_ms;
        return false;
    }
    if (!protocol_is_proxy(p, m) && !m->peer.resigned_ms)
        record_silence(p, m);
    m->peer.resigned_ms = 0;
    m->peer.heard_ms = p->now_ms;
    m->peer.sent_ms = heartbeat->sent_ms;
    m->peer.echo_ms = heartbeat->echo_ms;
    m->peer.acknowledged = heartbeat->acknowledged;
    m->peer.interim_ring = heartbeat->interim_ring;
    m->peer.has_entered = heartbeat->has_entered;
    m->peer.missed = heartbeat->missed;
    m->peer.missed_by = heartbeat->missed_by;
    m->peer.idle_offset = heartbeat->idle_offset;
    m->peer.receives_large = heartbeat->receives_large;
    m->peer.holds_vip = heartbeat->holds_vip;
    if (heartbeat->granted_epoch && heartbeat->echo_ms) {
        m->peer.granted_epoch = heartbeat->granted_epoch;
        m->peer.granted_ms = heartbeat->echo_ms;
    }
    if (heartbeat->echo_ms && !has_elapsed(p, heartbeat->echo_ms, LATE_MS)) {
        m->peer.connected = true;
        m->peer.probes_returned = 0;
    }
    if (heartbeat->wants_reply)
        protocol_hasten_heartbeat(p);
    return true;
}

/* ---- Probing the ring ---- */

/* Stops relying on the heartbeats of `m` until they work again. */
static void disconnect(struct protocol *p, struct protocol_member *m, uint64_t silence_ms)
{
    m->peer.connected = false;
    m->peer.disconnected_ms = p->now_ms;
    m->peer.silence_ms = silence_ms;
}

/* Records that corosync has delivered our own tick, so the nodes of late peers are still there. */
void protocol_on_probe_tick(struct protocol *p, uint64_t sent_ms)
{
    if (!p->heartbeat.probe_since_ms || sent_ms < p->heartbeat.probe_since_ms)
        return;
    p->heartbeat.probe_since_ms = 0;
    p->heartbeat.probe_due_ms = p->now_ms + PROBE_GAP_MS;
    for_each_with_proxies (p, m) {
        if (!m->peer.connected || sent_ms < late_at(p, m))
            continue;
        if (++m->peer.probes_returned >= PROBES_TO_DISCONNECT)
            disconnect(p, m, p->now_ms - protocol_unheard_since(p, m));
    }
}

/* Sends ticks through corosync while a peer is late. They are repeated, since sending can fail. */
static void probe_ring(struct protocol *p, bool has_late_peer)
{
    if (!has_late_peer) {
        p->heartbeat.probe_since_ms = 0;
        return;
    }
    if (p->now_ms >= p->heartbeat.probe_due_ms) {
        protocol_add_effect(p, PROTOCOL_EFFECT_PROBE_RING);
        p->heartbeat.probe_due_ms = p->now_ms + 2 * RETRY_MS;
        if (!p->heartbeat.probe_since_ms)
            p->heartbeat.probe_since_ms = p->now_ms;
    }
    protocol_wake_at(p, p->heartbeat.probe_due_ms);
}

/* Finds the peers that have left, are late, or have not been heard for seconds. */
void protocol_reconcile_peers(struct protocol *p)
{
    bool has_late_peer = false;

    p->heartbeat.unheard_node = 0;
    for_each_with_proxies (p, m) {
        if (!protocol_is_peer(p, m)) {
            disconnect(p, m, 0);
        } else if (m->peer.connected) {
            has_late_peer = has_late_peer || !protocol_hears(p, m);
            protocol_wake_at(p, late_at(p, m));
            protocol_wake_at(p, late_at(p, m) + SILENT_MS);
        } else if (has_elapsed(p, m->peer.disconnected_ms, UNHEARD_MS)) {
            p->heartbeat.unheard_node = m->id;
        }
    }
    probe_ring(p, has_late_peer);
}

/* ---- Granting and arming ---- */

bool protocol_can_bind(const struct protocol *p)
{
    uint32_t daemons = 0;

    for_each_member (p, m)
        if (m->in_group)
            daemons++;
    return daemons > p->ring.quorum && protocol_intersects_quorums(p, p->ring.quorum);
}

/* Returns true if the operator has asked for interim rings, and the votes allow them. */
static bool allows_interim_ring(const struct protocol *p)
{
    if (p->config.node_down_after_ms <= PROTOCOL_LEASE_MS)
        return false;
    return p->config.requires_quorum && p->config.has_equal_votes;
}

bool protocol_is_bound(const struct protocol *p)
{
    const struct protocol_member *primary = protocol_writable_primary(p);
    uint32_t armed = 0;

    if (!primary)
        return false;
    for_each_member (p, m)
        if (m->in_group && m->last.heartbeat.armed_epoch == primary->last.epoch)
            armed++;
    return armed && armed >= p->ring.quorum;
}

/*
 * Rule 5: grants the lease to the primary of an epoch that has not ended, while it is in our ring.
 * The replica arms only after the primary has received such a grant, so arming pauses nothing.
 */
void protocol_reconcile_grant(struct protocol *p)
{
    const struct protocol_member *primary = protocol_writable_primary(p);
    uint64_t epoch = primary && protocol_is_peer(p, primary) ? primary->last.epoch : 0;
    uint64_t armed_epoch = 0;
    bool is_allowed = allows_interim_ring(p);

    if (epoch != p->heartbeat.granted_epoch) {
        p->heartbeat.granted_epoch = epoch;
        p->heartbeat.granted_since_ms = p->now_ms;
    }
    if (epoch && primary->peer.connected && protocol_can_bind(p)) {
        if (primary->peer.echo_ms > p->heartbeat.granted_since_ms)
            armed_epoch = epoch;
    }
    if (armed_epoch != p->heartbeat.armed_epoch || is_allowed != p->heartbeat.allows_interim_ring) {
        p->heartbeat.allows_interim_ring = is_allowed;
        p->heartbeat.armed_epoch = armed_epoch;
        p->heartbeat.armed_sequence = p->outgoing.heartbeat.sequence + 1;
    }
}

/* ---- Sending ---- */

/* Sends the next heartbeats at the end of this event, because a peer is waiting for them. */
void protocol_hasten_heartbeat(struct protocol *p)
{
    p->heartbeat.is_awaited = true;
}

/*
 * Returns when the next heartbeats are due. The primary sets the pace and the others reply, so
 * their own timers run only if its heartbeat is overdue.
 */
static uint64_t next_heartbeat_ms(const struct protocol *p)
{
    uint64_t due_ms = p->heartbeat.sent_ms + INTERVAL_MS;

    if (p->heartbeat.granted_epoch || protocol_runs_on_proxy(p))
        due_ms += JITTER_MS;
    for_each_with_proxies (p, m)
        if (m->peer.connected)
            due_ms = MIN(due_ms, m->peer.heard_ms + INTERVAL_MS + JITTER_MS);
    return MAX(due_ms, p->heartbeat.sent_ms + RETRY_MS);
}

/* Sends heartbeats to all peers when they are due. */
void protocol_reconcile_heartbeat(struct protocol *p)
{
    bool is_due = p->now_ms >= next_heartbeat_ms(p);

    if (!find_with_proxies(p, m, protocol_is_peer(p, m)))
        return;
    if (is_due || p->heartbeat.is_awaited) {
        p->heartbeat.number++;
        p->heartbeat.sent_ms = p->now_ms;
        p->heartbeat.wants_reply = is_due && protocol_is_primary(p);
        p->heartbeat.is_awaited = false;
        protocol_add_effect(p, PROTOCOL_EFFECT_SEND_HEARTBEATS);
    }
    protocol_wake_at(p, next_heartbeat_ms(p));
}

/* Servers send these, so that resignation.c can tell which nodes receive large packets. */
static bool is_large_copy_due(const struct protocol *p)
{
    bool is_in_service = p->heartbeat.granted_epoch || p->role.state == PROTOCOL_PRIMARY;

    if (!p->config.synchronous || !is_in_service || p->interim_ring.lost)
        return false;
    return p->heartbeat.number % LARGE_EVERY == 0;
}

bool protocol_make_heartbeat(const struct protocol *p, const struct protocol_member *to,
                             struct redis_heartbeat *heartbeat)
{
    if (!protocol_is_peer(p, to))
        return false;
    heartbeat->from = p->config.self;
    heartbeat->session = p->config.session;
    heartbeat->to_session = to->last.heartbeat.session;
    heartbeat->number = p->heartbeat.number;
    heartbeat->sent_ms = p->heartbeat.sent_ms;
    heartbeat->echo_ms = to->peer.sent_ms;
    heartbeat->granted_epoch = to == p->primary ? p->heartbeat.granted_epoch : 0;
    heartbeat->acknowledged = to->last.heartbeat.sequence;
    heartbeat->interim_ring = p->interim_ring.id;
    heartbeat->wants_reply = p->heartbeat.wants_reply;
    heartbeat->missed = p->broken_link.missed;
    heartbeat->missed_by = to->peer.other_end;
    heartbeat->idle_offset = p->resignation.idle_offset;
    heartbeat->receives_large = p->resignation.receives_large;
    heartbeat->holds_vip = *p->reachability.state.targets.vip;
    heartbeat->is_large =
        is_large_copy_due(p) && protocol_hears(p, to) && !protocol_is_proxy(p, to);
    heartbeat->has_resigned = p->resignation.reason != PROTOCOL_NOT_RESIGNED;
    heartbeat->has_entered = p->interim_ring.is_persisted;
    if (heartbeat->has_entered)
        heartbeat->state = p->sent.outgoing;
    return true;
}
