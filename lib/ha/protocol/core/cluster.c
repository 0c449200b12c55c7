// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Tracks membership, quorum and the state messages of all nodes, and derives from them which server
 * is the primary and whether the local server is current.
 *
 * CPG delivers the same messages in the same order to all nodes of a ring, so anything derived from
 * messages alone is identical on all of them. For that reason even the local state counts here only
 * as CPG has delivered it back.
 *
 * A proxy node only listens. The members take nothing from its messages that an election depends
 * on, and it draws no conclusion that a member has not reported.
 */
#include "lib/ha/protocol/core/core.h"

#include "lib/base/macros.h"
#include <stdio.h>
#include <sys/param.h>

/* A server remains current for this long after it loses contact with the primary or with CPG. */
constexpr int CURRENT_MS = 2000;

/* ---- Membership and quorum ---- */

const struct protocol_member *protocol_find_member(const struct protocol *p, uint32_t id)
{
    return find_member(p, m, m->id == id);
}

const struct protocol_member *protocol_find_node(const struct protocol *p, uint32_t id)
{
    return id ? find_with_proxies(p, m, m->id == id) : nullptr;
}

/*
 * Returns the entry for a node, adding it as a member if necessary, or NULL if `id` is 0 or the
 * table is full.
 */
static struct protocol_member *add_member(struct protocol *p, uint32_t id)
{
    struct protocol_member *m = (struct protocol_member *)protocol_find_node(p, id);

    if (m)
        return m;
    if (!id || p->member + p->member_count == first_proxy(p))
        return nullptr;
    m = &p->member[p->member_count++];
    m->id = id;
    return m;
}

/* Fills the member table from corosync's node list. */
void protocol_cluster_init(struct protocol *p)
{
    for_each_proxy (p, m) {
        const struct protocol_node *node = &p->config.proxies[m - first_proxy(p)];

        m->id = node->id;
        snprintf(m->name, sizeof(m->name), "%s", node->name);
    }
    for (size_t i = 0; i < p->config.node_count; i++) {
        struct protocol_member *m = add_member(p, p->config.nodes[i].id);

        if (m)
            snprintf(m->name, sizeof(m->name), "%s", p->config.nodes[i].name);
    }
    p->self = (size_t)(add_member(p, p->config.self) - p->member);
}

/* Returns true if the membership list contains the node `id`. */
static bool is_listed(const struct protocol_members *members, uint32_t id)
{
    for (size_t i = 0; i < members->count; i++)
        if (members->id[i] == id)
            return true;
    return false;
}

/*
 * Caches the reported primary with the highest epoch. This must be called after every change to the
 * member table.
 */
static void update_primary(struct protocol *p)
{
    p->primary = nullptr;
    for_each_member (p, m) {
        if (!m->has_reported || !responds_as(&m->last, MEMBER_ROLE_PRIMARY))
            continue;
        if (!p->primary || m->last.epoch > p->primary->last.epoch)
            p->primary = m;
    }
}

/*
 * Returns true if the CPG connection has been down long enough that this node may have missed a
 * promotion or fallen behind.
 */
static bool was_disconnected_too_long(const struct protocol *p)
{
    if (p->ring.connected || !p->ring.number)
        return false;
    return has_elapsed(p, p->ring.lost_ms, CURRENT_MS);
}

/* Records a new ring. Reports from earlier rings may be outdated and must be sent again. */
void protocol_on_ring(struct protocol *p, const struct protocol_members *members)
{
    p->ring.count = (uint32_t)members->count;
    for (size_t i = 0; i < members->count; i++)
        add_member(p, members->id[i]);
    for_each_with_proxies (p, m) {
        bool present = is_listed(members, m->id);

        p->ring.count -= present && protocol_is_proxy(p, m);
        m->fresh = false;
        if (present != m->in_ring)
            m->has_reported = false;
        if (!present && m->in_ring) {
            m->left = true;
            m->has_vanished = false;
            m->in_group = false;
        }
        m->in_ring = present;
    }
    update_primary(p);
    if (was_disconnected_too_long(p))
        p->ring.current = false;
    p->ring.connected = true;
    p->ring.number = members->ring;
    p->ring.since_ms = p->now_ms;
    p->ring.quorum = members->quorum;
}

/* Records a change of the CPG group. All nodes resend their state, which a new member lacks. */
void protocol_on_group(struct protocol *p, const struct protocol_members *members)
{
    for (size_t i = 0; i < members->count; i++)
        add_member(p, members->id[i]);
    for_each_with_proxies (p, m) {
        bool present = is_listed(members, m->id);

        if (present == m->in_group)
            continue;
        m->has_reported = false;
        m->fresh = false;
        m->in_group = present;
        if (present)
            m->joined_ms = p->now_ms;
        p->ring.resend_count++;
    }
    update_primary(p);
}

/*
 * Records the loss of the CPG connection, which invalidates all reports. The quorum state is kept:
 * it comes over a separate connection, and corosync does not repeat it if the ring is unchanged.
 */
void protocol_on_group_lost(struct protocol *p)
{
    /* The event is repeated for every failed attempt to reconnect. */
    if (p->ring.connected)
        p->ring.lost_ms = p->now_ms;
    p->ring.connected = false;
    for_each_with_proxies (p, m) {
        m->has_reported = false;
        m->fresh = false;
    }
    update_primary(p);
}

/*
 * Rule 3: checks whether the nodes that have just joined could have had a quorum, and so a
 * promotion, of their own. If so, the local server is no longer current. If all nodes are present,
 * that decision is deferred to protocol_reconcile_current(), because their daemons can report.
 */
static void check_ring_merge(struct protocol *p, const struct protocol_event *event)
{
    bool others_had_quorum =
        event->joined && p->config.node_count >= event->stayed + p->ring.quorum;
    bool all_present = p->config.node_count <= event->stayed + event->joined;

    p->ring.may_have_rivals = others_had_quorum && all_present;
    if (!p->ring.quorate)
        p->ring.current = false;
    if (others_had_quorum && !all_present)
        p->ring.current = false;
}

/* Rule 1: records a quorum notification. */
void protocol_on_quorum(struct protocol *p, const struct protocol_event *event)
{
    /* This daemon was restarted within the ring in which its predecessor was current. */
    bool only_restarted = !p->ring.quorum_number && event->ring == p->config.current_ring;

    if (event->ring != p->ring.quorum_number)
        check_ring_merge(p, event);
    if (!event->quorate)
        p->ring.current = false;
    else if (only_restarted)
        p->ring.current = true;
    p->ring.quorum_number = event->ring;
    p->ring.quorate = event->quorate;
}

/* Rule 1: only a node in a quorate ring acts. The notification must be for the present ring. */
bool protocol_quorate(const struct protocol *p)
{
    if (p->ring.quorum_number != p->ring.number)
        return false;
    return p->ring.connected && p->ring.quorate;
}

/* Returns true if any set of `nodes` nodes shares a node with every possible quorate ring. */
bool protocol_intersects_quorums(const struct protocol *p, size_t nodes)
{
    return p->ring.quorum && nodes + p->ring.quorum > p->config.node_count;
}

/* Returns true if all daemons here know something, or so many that every quorum includes one. */
bool protocol_is_known_to_quorums(const struct protocol *p, member_filter *knows)
{
    size_t present = 0, knowing = 0;

    for_each_member (p, m) {
        present += m->in_group;
        knowing += m->in_group && knows(p, m);
    }
    return knowing == present || protocol_intersects_quorums(p, knowing);
}

/* ---- State messages ---- */

/* Returns true if the primary of `epoch` reports that it has exited, is hung or was demoted. */
static bool reports_end_of_epoch(const struct redis_state_message *state, uint64_t epoch)
{
    if (has_exited(state->server) || state->server == MEMBER_SERVER_HUNG)
        return true;
    /* A node that still claims this epoch has simply not reported its promotion yet. */
    return responds_as(state, MEMBER_ROLE_REPLICA) && state->claim != epoch;
}

/*
 * Returns true if `m` was still a replica of an earlier epoch at its last report. A node that was
 * left out of an interim ring sees no ring change that would invalidate such reports.
 */
static bool report_predates_epoch(const struct protocol *p, const struct protocol_member *m)
{
    uint64_t armed_epoch = m->last.heartbeat.armed_epoch;

    return armed_epoch && armed_epoch < newest_epoch(p);
}

/* Rule 2: ends the newest epoch if `m` is its primary and is no longer serving it. */
static void check_primary_report(struct protocol *p, const struct protocol_member *m)
{
    const struct redis_timeline *newest = protocol_newest_timeline(p);

    if (m->id != newest->primary || !m->has_reported || report_predates_epoch(p, m))
        return;
    if (reports_end_of_epoch(&m->last, newest->epoch))
        protocol_end_epoch(p, newest->epoch);
}

/* Rule 2: records the claim of `m`. A claim of the next epoch implies that this one has ended. */
static void record_claim(struct protocol *p, const struct protocol_member *m)
{
    p->claimed = MAX(p->claimed, m->last.claim);
    if (m->last.claim > newest_epoch(p) && m != protocol_writable_primary(p))
        protocol_end_epoch(p, newest_epoch(p));
}

/* Returns the highest epoch that is known to have been claimed, begun or ended. */
uint64_t protocol_highest_epoch(const struct protocol *p)
{
    return MAX(newest_epoch(p), MAX(p->claimed, p->record.ended));
}

/*
 * Rule 3: makes the next epoch higher than any that absent nodes can have, after the operator has
 * overridden them. With a quorum device, or after another override, they may have continued in
 * rings that share no node with ours. The latest override must win, so the epoch is derived from
 * the wall clock, which is far above any ring number.
 */
void protocol_claim_above_absent(struct protocol *p)
{
    uint64_t from_clock = p->unix_s << PROTOCOL_PROMOTIONS_BITS;

    p->claimed = MAX(p->claimed, from_clock);
    /* An earlier override may have used a clock that is ahead, and be known only from the CIB. */
    for (size_t i = 0; i < p->record.holder_count; i++)
        if (p->record.holders[i].epoch >> PROTOCOL_PROMOTIONS_BITS <= p->unix_s + UINT32_MAX)
            p->claimed = MAX(p->claimed, p->record.holders[i].epoch);
}

/*
 * Returns false if a message contains an epoch that no ring number or clock can have produced. An
 * epoch close to UINT64_MAX would be persisted and leave no room for another promotion. The limit
 * is generous because the nodes' clocks may differ widely.
 */
static bool has_plausible_epochs(const struct protocol *p, const struct redis_state_message *state)
{
    uint64_t highest = protocol_highest_epoch(p);
    uint64_t from_clock = (p->unix_s + UINT32_MAX) << PROTOCOL_PROMOTIONS_BITS;
    uint64_t limit = MAX(highest, from_clock) + (1 << PROTOCOL_PROMOTIONS_BITS);
    const uint64_t epochs[] = {state->epoch,        state->claim,      state->ended,
                               state->newest.epoch, state->vote.ended, state->vote.accepted.epoch};

    for (size_t i = 0; i < ARRAY_SIZE(epochs); i++)
        if (epochs[i] > limit)
            return false;
    for (size_t i = 0; i < state->holder_count; i++)
        if (state->holders[i].epoch > limit)
            return false;
    return true;
}

/*
 * Returns true if the report of `m` states which data its server has. That is not the case after a
 * crash, or if the server was stopped before it had loaded and so reports no epoch: the data may
 * still be on disk.
 */
static bool reports_own_data(const struct protocol_member *m)
{
    if (!m->fresh || m->last.link == MEMBER_LINK_SYNCING)
        return false;
    if (m->last.server == MEMBER_SERVER_STOPPED)
        return m->last.epoch != 0;
    return m->last.server == MEMBER_SERVER_RESPONDING;
}

/*
 * Rule 3: returns true if a peer's holder entry should replace ours. The higher epoch is preferred
 * because it errs on the side of waiting.
 */
static bool supersedes(const struct redis_holder *theirs, const struct redis_holder *ours)
{
    if (!ours->node || theirs->epoch > ours->epoch)
        return true;
    return theirs->epoch == ours->epoch && theirs->written_off;
}

/* Merges what `sender` knows about the data of nodes that cannot report it themselves. */
static void merge_holders(struct protocol *p, const struct protocol_member *sender)
{
    for (size_t i = 0; i < sender->last.holder_count; i++) {
        const struct redis_holder *theirs = &sender->last.holders[i];
        const struct protocol_member *m = protocol_find_member(p, theirs->node);

        if (!m)
            continue;
        bool has_own_report = m == sender ? reports_own_data(m) : m->fresh;
        if (!has_own_report && supersedes(theirs, protocol_find_holder(p, theirs->node)))
            protocol_set_holder(p, theirs->node, theirs->epoch, theirs->written_off);
    }
}

/* Merges the timeline, the ended epoch and the holders reported by `m` into the local record. */
static void merge_report(struct protocol *p, const struct protocol_member *m)
{
    protocol_learn_timeline(p, &m->last);
    protocol_end_epoch(p, m->last.ended);
    /* No node can have data of an epoch whose timeline was never announced. */
    if (reports_own_data(m))
        protocol_set_holder(p, m->id, MIN(m->last.epoch, newest_epoch(p)), false);
    merge_holders(p, m);
}

/*
 * Merges the reports that arrived while the epoch file was being read. After a clean stop the
 * file's history counts as incomplete, because the node may have stayed in the ring and contributed
 * to the quorum of a promotion.
 */
void protocol_restore_cluster(struct protocol *p)
{
    p->ring.knows_history = p->record.timeline_count > 0 && !p->record.stored.exact;
    for_each_member (p, m)
        if (m->has_state)
            merge_report(p, m);
}

/* Records only which epochs have begun and ended, according to a node in another ring. */
void protocol_learn_epochs(struct protocol *p, const struct redis_state_message *state)
{
    if (!has_plausible_epochs(p, state))
        return;
    protocol_timeline_add(p, &state->newest);
    protocol_end_epoch(p, state->ended);
}

/* Returns true if a later message of `m` arrived in a heartbeat while corosync queued this one. */
static bool is_overtaken(const struct protocol_member *m, const struct redis_state_message *state)
{
    if (state->heartbeat.session != m->last.heartbeat.session || !state->heartbeat.session)
        return false;
    return state->heartbeat.sequence < m->last.heartbeat.sequence;
}

/*
 * Keeps a proxy node's record in line with the members' reports. It starts afresh if none of them
 * knows its newest epoch, as after the resource has been created again. The others may continue in
 * an epoch that only a lost member had ended, because a proxy node would never tell them.
 */
static void follow_members(struct protocol *p)
{
    if (!find_member(p, m, m->last.newest.epoch >= newest_epoch(p)))
        p->record = (struct protocol_record){};
    for_each_member (p, m)
        if (m->has_state)
            merge_report(p, m);
    p->record.ended = 0;
    for_each_member (p, m)
        if (m->in_ring)
            protocol_end_epoch(p, m->last.ended);
}

/* Records a state message from `node`, which may be the local node. */
void protocol_on_state_message(struct protocol *p, uint32_t node,
                               const struct redis_state_message *state)
{
    struct protocol_member *m;

    if (!has_plausible_epochs(p, state))
        return;
    m = add_member(p, node);
    if (!m || is_overtaken(m, state))
        return;
    /* Corosync may have queued a message of an earlier ring for any length of time. */
    if (m->fresh && state->claim > m->last.claim)
        m->witnessed_claim = state->claim;
    m->last = *state;
    m->last_ms = p->now_ms;
    m->has_state = true;
    m->left = m->has_vanished = false;
    /* Our heartbeats acknowledge this message, so its sender may rely on being armed (rule 5). */
    if (m->in_group)
        m->peer.is_released = false;

    /* A message that was queued during a ring change describes the time before that change. */
    bool is_member = m->in_ring && m->in_group;
    if (is_member && state->ring == p->ring.number) {
        if (!m->fresh)
            m->fresh_ms = p->now_ms;
        m->has_reported = true;
        m->fresh = true;
    }
    update_primary(p);
    if (protocol_runs_on_proxy(p)) {
        follow_members(p);
    } else if (!protocol_is_proxy(p, m)) {
        merge_report(p, m);
        record_claim(p, m);
        check_primary_report(p, m);
    }
}

/*
 * Rule 3: stops waiting for the data of `node`, at the operator's request. The request is ignored
 * if that node's daemon is running, since it can then report its data itself.
 */
void protocol_write_off(struct protocol *p, uint32_t node)
{
    const struct protocol_member *m = protocol_find_member(p, node);
    const struct redis_holder *holder = protocol_find_holder(p, node);

    if (!m || m->in_group)
        return;
    if (holder->written_off)
        return;
    protocol_set_holder(p, node, holder->epoch, true);
    protocol_claim_above_absent(p);
}

/* ---- Detecting missed promotions ---- */

/*
 * Returns true if the last report of `m` is still valid: it was sent in this ring, or it announced
 * a clean stop and the node has not left the ring since.
 */
bool protocol_has_valid_report(const struct protocol_member *m)
{
    if (m->fresh)
        return true;
    if (!m->in_ring || m->left)
        return false;
    if (m->in_group || !m->has_state)
        return false;
    return m->last.server == MEMBER_SERVER_STOPPED;
}

/* Returns true if all group members have reported, and no node that may know more is missing. */
bool protocol_all_reported(const struct protocol *p)
{
    if (find_member(p, m, m->in_group && !m->fresh))
        return false;
    if (!find_member(p, m, protocol_has_valid_report(m)))
        return false;
    return !protocol_missing_node(p);
}

/* Returns true if the last INFO shows a link to `primary` and data of the primary's epoch. */
bool protocol_is_linked(const struct protocol *p, const struct protocol_member *primary)
{
    const struct info_snapshot *snapshot = &p->server.snapshot;

    if (snapshot->link != MEMBER_LINK_UP || snapshot->upstream != primary->id)
        return false;
    return p->own.epoch == primary->last.epoch;
}

/*
 * Rule 3: returns true if the local server is demonstrably replicating from a current primary. The
 * link status is not enough: a hung server reports nothing new, and Redis shows a link as up for a
 * minute after the last byte.
 */
static bool is_replicating(const struct protocol *p, const struct protocol_member *primary)
{
    bool stalled = p->own.offset < primary->last.offset && p->own.offset == p->ring.linked_offset;

    if (stalled || has_elapsed(p, p->server.snapshot_ms, CURRENT_MS))
        return false;
    if (!primary->fresh || !primary->last.current)
        return false;
    return protocol_is_linked(p, primary);
}

/*
 * Returns when the primary's node was last known to run. Heartbeats are given up only while the
 * ring works, so a node that then stays in the ring is alive, although its daemon is silent.
 */
static uint64_t last_seen_ms(const struct protocol *p, const struct protocol_member *primary)
{
    const struct protocol_peer *peer = &primary->peer;
    bool is_daemon_silent = !peer->connected && peer->disconnected_ms > primary->last_ms;

    if (is_daemon_silent && has_elapsed(p, peer->disconnected_ms, CURRENT_MS))
        return p->now_ms;
    return MAX(primary->last_ms, peer->echo_ms);
}

/*
 * Rule 3: judges whether the local server lags by CURRENT_MS or more, by timing how long it needs
 * to reach an offset that the primary has reported. A primary that is out of contact or busy writes
 * nothing that we know of, so the judgment stands while Corosync excludes a lost one. One that is
 * seen but idle does count, because readers miss those writes too.
 */
static void measure_lag(struct protocol *p, const struct protocol_member *primary)
{
    bool is_overdue = last_seen_ms(p, primary) >= p->lag.awaited_ms + CURRENT_MS;
    bool is_long = primary->last.is_busy ? p->lag.is_long : is_overdue;

    if (p->own.offset < MIN(p->lag.awaited_offset, primary->last.offset)) {
        p->lag.is_long |= is_long;
        return;
    }
    p->lag.is_long = is_long && p->own.offset < primary->last.offset;
    p->lag.awaited_offset = primary->last.offset;
    p->lag.awaited_ms = p->ring.linked_ms;
}

/* Rule 3: a replica becomes current when it catches up, and remains so while it replicates. */
static void update_replica_current(struct protocol *p, const struct protocol_member *primary)
{
    bool behind = p->own.offset < primary->last.offset;
    bool in_sync = p->ring.current || !behind;

    if (in_sync && is_replicating(p, primary)) {
        p->ring.current = true;
        p->ring.linked_ms = p->now_ms;
        p->ring.linked_offset = p->own.offset;
    }
    measure_lag(p, primary);
    if (p->lag.is_long && has_elapsed(p, p->ring.linked_ms, CURRENT_MS))
        p->ring.current = false;
}

/* Rule 3: a server is current if it is a primary with a lease, or replicates from one. */
static void update_current(struct protocol *p)
{
    const struct protocol_member *primary = protocol_writable_primary(p);

    if (!primary)
        return;
    if (!protocol_quorate(p) || !p->server.answered)
        return;
    if (!is_self(p, primary))
        update_replica_current(p, primary);
    else if (protocol_is_primary(p) && !p->lease.awaits_reports)
        p->ring.current = true;
}

/*
 * Returns true if `m` is a peer that joined the present ring with its daemon running. A node that
 * returns without its daemon was powered off and cannot have been a primary. Waiting for it would
 * deadlock, because Pacemaker starts its server only after ours is promoted.
 */
static bool joined_with_daemon(const struct protocol *p, const struct protocol_member *m)
{
    if (is_self(p, m))
        return false;
    return m->in_group && m->joined_ms >= p->ring.since_ms;
}

/* Rule 3: updates whether the local server is current and whether this node knows all epochs. */
void protocol_reconcile_current(struct protocol *p)
{
    if (p->ring.may_have_rivals && find_member(p, m, joined_with_daemon(p, m))) {
        p->ring.current = false;
        p->ring.may_have_rivals = false;
    }
    update_current(p);
    if (p->ring.current)
        p->ring.knows_history = true;
}

/* Rule 3: records that a proof or the operator has settled which epochs can exist. */
void protocol_mark_current(struct protocol *p)
{
    p->ring.current = true;
}

/*
 * Rule 5: marks all reports as outdated, because the other nodes may have formed a ring without
 * this one since. `same_ring` is true if corosync has not announced any such change.
 */
void protocol_invalidate_reports(struct protocol *p, bool same_ring)
{
    /* The others may have had a quorum that included no node of our ring. */
    if (same_ring && !protocol_intersects_quorums(p, p->ring.quorum))
        p->ring.current = false;
    p->ring.resend_count++;
    for_each_member (p, m)
        m->fresh = false;
}

/*
 * Rule 3: returns true if `m` may have taken part in a promotion that no node here knows about. A
 * server with data of an older epoch cannot have, but an empty one may have been synchronized
 * since.
 */
static bool may_know_newer_epoch(const struct protocol *p, const struct protocol_member *m)
{
    const struct redis_holder *holder = protocol_find_holder(p, m->id);

    if (!holder->node || holder->written_off)
        return false;
    return !holder->epoch || holder->epoch >= newest_epoch(p);
}

/*
 * Rule 3: quorate rings share a node, but that node may only vote and keep no record. No promotion
 * can have been missed if the daemons here intersect every quorum, if one of them is current, or if
 * all nodes that may know more are present.
 */
uint32_t protocol_missing_node(const struct protocol *p)
{
    uint32_t missing = 0;
    uint32_t with_history = 0;

    for_each_member (p, m)
        if (protocol_has_valid_report(m) && m->last.knows_history)
            with_history++;
    if (protocol_intersects_quorums(p, with_history))
        return 0;
    for_each_member (p, m) {
        if (m->fresh && m->last.current)
            return 0;
        if (!protocol_has_valid_report(m) && may_know_newer_epoch(p, m))
            missing = m->id;
    }
    return missing;
}

/* Returns how many of `servers` have reported in this ring, and pass the test. */
size_t protocol_count_servers(const struct protocol *p, const struct quorum_servers *servers,
                              member_filter *passes)
{
    size_t count = 0;

    for_each_member (p, m)
        count += m->fresh && quorum_includes(servers, m->id) && passes(p, m);
    return count;
}

/* ---- The primary ---- */

const struct protocol_member *protocol_writable_primary(const struct protocol *p)
{
    const struct protocol_member *m = p->primary;

    if (!m || m->last.epoch <= p->record.ended)
        return nullptr;
    return m->last.epoch >= newest_epoch(p) ? m : nullptr;
}

/* Returns the node that was promoted in the newest epoch, or NULL if it is not known. */
const struct protocol_member *protocol_last_primary(const struct protocol *p)
{
    return protocol_find_member(p, protocol_newest_timeline(p)->primary);
}

/*
 * Returns true if `m` is in the ring and its daemon can still be expected to report. A node that
 * rejoined without its daemon was powered off. Waiting for it could deadlock, because Pacemaker
 * starts its server only after our promotion.
 */
static bool report_is_outstanding(const struct protocol *p, const struct protocol_member *m)
{
    if (!m->in_ring || (m->has_reported && !report_predates_epoch(p, m)))
        return false;
    if (m->left && !m->in_group)
        return false;
    return !protocol_find_holder(p, m->id)->written_off;
}

/* Returns true if the last report of `m`, or else the record, makes it the newest primary. */
static bool may_be_primary(const struct protocol *p, const struct protocol_member *m)
{
    const struct redis_timeline *newest = protocol_newest_timeline(p);

    if (responds_as(&m->last, MEMBER_ROLE_PRIMARY) && m->last.epoch >= newest->epoch)
        return true;
    if (!newest->epoch || newest->primary != m->id)
        return false;
    return m->in_group || !m->has_state;
}

/*
 * Rule 2: returns true if the primary's daemon is down or has not reported since it restarted. The
 * server may well be healthy, so no election starts. Its monitor restarts the daemon, and Pacemaker
 * handles a failure of the node.
 */
bool protocol_primary_unknown(const struct protocol *p)
{
    if (newest_epoch(p) && p->record.ended >= newest_epoch(p))
        return false;
    return find_member(p, m, report_is_outstanding(p, m) && may_be_primary(p, m));
}

bool protocol_primary_is(const struct protocol *p, enum member_server state)
{
    const struct protocol_member *m = protocol_last_primary(p);

    if (!m || !m->fresh)
        return false;
    return m->last.server == state && m->last.role != MEMBER_ROLE_REPLICA;
}

/* Rule 4: returns true if another node has claimed the next epoch in this ring. */
bool protocol_peer_claims(const struct protocol *p)
{
    for_each_member (p, m) {
        if (is_self(p, m) || !m->fresh)
            continue;
        if (m->last.claim > newest_epoch(p))
            return true;
    }
    return false;
}

bool protocol_is_coordinator(const struct protocol *p)
{
    const struct protocol_member *primary = protocol_writable_primary(p);

    for_each_member (p, m)
        if (m->in_group && m != primary)
            return is_self(p, m);
    return !protocol_runs_on_proxy(p);
}
