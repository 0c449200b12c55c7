// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Checks the invariants against the true state of the simulation, which the protocol cannot see.
 * The helper predicates describe the documented limits of each guarantee. Acknowledged writes are
 * checked in sim_loss.c.
 */
#include "sim.h"

#include <sys/param.h>

#define SENTINEL_DELAY  (3 * SECOND)
#define STEP_DOWN_LIMIT (500 * MS) /* For a deposed primary; Pacemaker often takes longer */

/* Returns true if the node resumed from a freeze within the last 3 s. */
static bool has_thawed(const struct sim *sim, int node)
{
    const struct sim_node *n = &sim->node[node];
    return n->freeze_end && sim->now < n->freeze_end + 3 * SECOND;
}

/*
 * Returns true if a replica connected too shortly before the partition for the daemon to set
 * min-replicas-to-write.
 */
static bool has_just_linked(const struct sim *sim, int node)
{
    uint64_t partition = sim->node[node].partitioned_at, linked = sim->node[node].server.linked_at;

    return linked && linked <= partition && linked + SECOND > partition;
}

/* Returns true for a manually promoted server that its daemon has not had time to pause. */
bool check_is_manual_primary(const struct sim *sim, int node)
{
    const struct sim_server *server = &sim->node[node].server;

    return server->manual && (!server->found_at || sim->now < server->found_at + 300 * MS);
}

/*
 * Returns true if the single-primary guarantee does not cover this node now. It requires a running
 * kernel and daemon.
 */
bool check_is_excused(const struct sim *sim, int node)
{
    const struct sim_node *n = &sim->node[node];
    /* Allow for the rest of a lease on a stopped clock, plus the time to pause. */
    bool froze = n->freeze_end && sim->now < n->freeze_end + 700 * MS;
    /* If the server does not respond, a new daemon must read its file before it can pause it. */
    uint64_t pausing = n->watch.connected_to ? 120 * MS : 320 * MS;
    bool just_started = sim->now < n->watch.joined_at + pausing;
    bool just_thawed = sim->now < n->watch.frozen_until + 300 * MS;
    bool watchless = !watch_runs(&n->watch) || just_started || just_thawed;

    if (froze || check_is_manual_primary(sim, node))
        return true;
    /*
     * Without a daemon, min-replicas-to-write must stop writes after 3 s without replicas, unless
     * the daemon had disabled it.
     */
    bool long_partitioned = n->partitioned_at && sim->now >= n->partitioned_at + 3600 * MS;
    bool has_replica = sim->external_replica || has_just_linked(sim, node);
    bool must_reject_writes = long_partitioned && !has_replica && n->server.min_replicas;
    return watchless && !must_reject_writes;
}

/*
 * Returns true if nothing but min-replicas-to-write, the last resort, keeps a primary from writing.
 */
static bool relies_on_min_replicas(const struct sim *sim, int node)
{
    const struct sim_node *n = &sim->node[node];

    if (!server_runs(sim, node) || n->server.paused || !watch_runs(&n->watch))
        return false;
    return protocol_accepts_writes(&n->watch.protocol) &&
           watch_clock(sim, node) < n->watch.protocol.lease.expiry_ms;
}

/* Checks that no two servers accept writes at the same time. */
void check_step(struct sim *sim)
{
    int accepting = 0, excused = 0, first = -1, second = -1;

    if (sim->primaries < 2) /* This is the common case. */
        return;
    for (int i = 0; i < sim->nodes; i++)
        if (sim->node[i].server.role == MEMBER_ROLE_PRIMARY &&
            (server_accepts(sim, i) || relies_on_min_replicas(sim, i))) {
            accepting++;
            excused += check_is_excused(sim, i);
            second = first;
            first = i;
        }
    if (accepting - excused >= 2)
        sim_violation(sim, "single primary", "n%d and n%d both accept writes", second + 1,
                      first + 1);
}

/* Returns true if two witnesses may have wrongly declared the server hung. */
static bool is_taken_for_dead(const struct sim *sim, int node)
{
    const struct sim_node *n = &sim->node[node];
    uint64_t since = sim->now > 1500 * MS ? sim->now - 1500 * MS : 0;

    if (n->server.refuses_until > since) /* It can be neither sealed nor queried. */
        return true;
    return n->false_silence_until > since &&
           (n->redis_link_down || n->redis_link_down_at + SENTINEL_DELAY > since);
}

/* Returns true if the stream began with a manual promotion and has no epoch yet. */
bool check_is_of_no_epoch(const struct sim *sim, int stream)
{
    return sim->stream[stream].manual && !sim->stream[stream].renewals;
}

/*
 * Returns true for a manually promoted and since demoted server with AOF, whose data has no
 * traceable epoch.
 */
static bool is_of_unknown_origin(const struct sim *sim, int node)
{
    const struct sim_server *server = &sim->node[node].server;

    return sim->persistence == SIM_AOF && server->role == MEMBER_ROLE_REPLICA &&
           check_is_of_no_epoch(sim, server->stream);
}

/* Returns true if `other` has been healthy and in the same ring as `node` for a while. */
bool check_is_visible(const struct sim *sim, int other, int node)
{
    const struct sim_node *o = &sim->node[other], *n = &sim->node[node];
    uint64_t since = o->ring_at > n->ring_at ? o->ring_at : n->ring_at;

    if (o->watch.joined_at > since)
        since = o->watch.joined_at;
    if (o->server.up_since > since)
        since = o->server.up_since;
    if (o->watch.frozen_until > since)
        since = o->watch.frozen_until;
    if (o->server.responsive_since > since)
        since = o->server.responsive_since;
    /* Its daemon has not had a reply from this process yet. */
    if (o->false_silence_until > o->server.up_since && o->false_silence_until > since)
        since = o->false_silence_until;

    bool in_same_ring = o->up && o->ring == n->ring;
    bool is_busy = o->server.loading || o->server.script || o->server.link == MEMBER_LINK_SYNCING;
    bool is_reporting = server_runs(sim, other) && !is_busy && watch_runs(&o->watch);
    bool is_stable =
        sim->now > since + 1500 * MS && !o->disturbances && sim->now > o->disturbed_at + 1500 * MS;
    return in_same_ring && is_reporting && is_stable && !is_taken_for_dead(sim, other);
}

/* Returns true if `server` is ahead with a write that `than` lacks, not just an empty epoch. */
static bool is_newer(const struct sim *sim, const struct sim_server *server,
                     const struct sim_server *than)
{
    if (data_compare(sim, server->stream, server->length, than->stream, than->length) <= 0)
        return false;
    for (uint32_t i = 0; i < sim->write_count; i++)
        if (data_has(sim, server->stream, server->length, i) &&
            !data_has(sim, than->stream, than->length, i))
            return true;
    return false;
}

/* Names the violated invariant, which differs if a stalled ring kept the newer data unreported. */
static const char *newest_data_invariant(bool was_stalled)
{
    return was_stalled ? defect_invariants[DEFECT_UNREPORTED_WRITES] : "newest data wins";
}

/*
 * Returns true if `other` has been out of reach and has given up its last writes, as far as `node`
 * knew. check_isolation() checks the reason, and sim_loss.c that none of them was confirmed.
 */
static bool has_given_up_writes(const struct sim *sim, int other, int node)
{
    return sim->node[node].decision.isolated >> other & 1;
}

/* An AOF has no offset. A watermark says only which of its writes may have been acknowledged. */
static bool has_offset(const struct sim_node *n)
{
    return n->watch.protocol.own.exact && !n->watch.protocol.own.from_watermark;
}

/* Checks that no visible server has newer data than the new primary. */
static void check_newest(struct sim *sim, int node)
{
    const struct sim_server *server = &sim->node[node].server;

    for (int i = 0; i < sim->nodes; i++) {
        const struct sim_server *other = &sim->node[i].server;
        if (i == node || !check_is_visible(sim, i, node))
            continue;
        if (sim->node[i].written_off || other->files_lost || has_given_up_writes(sim, i, node))
            continue;
        /* It died before its timeline was persisted, so its replication ID is unknown. */
        if (!other->live && sim->node[i].watch.protocol.outgoing.epoch == 0)
            continue;
        /* Servers without an offset cannot be compared; the last primary is preferred. */
        if (!has_offset(&sim->node[i]) || !has_offset(&sim->node[node]))
            continue;
        /* One of them was force-promoted with older data and accepted no write. */
        if (sim->loss_accepted && other->length == server->length)
            continue;
        /*
         * A manually promoted server counts only with the data it started from, if that is known.
         */
        struct sim_server counts = *other;
        bool origin_known = other->has_replid2 && sim->persistence != SIM_AOF;
        if (check_is_of_no_epoch(sim, other->stream) && !origin_known)
            continue;
        while (check_is_of_no_epoch(sim, counts.stream)) {
            const struct sim_stream *stream = &sim->stream[counts.stream];
            counts.length = counts.length < stream->fork ? counts.length : stream->fork;
            counts.stream = stream->parent;
        }
        bool is_excluded = sim->node[node].watch.protocol.interim_ring.lost == (uint32_t)i + 1;
        if (is_newer(sim, &counts, server))
            sim_violation(sim, newest_data_invariant(is_excluded),
                          "n%d was promoted at %d:%u though n%d has %d:%u", node + 1,
                          server->stream, server->length, i + 1, other->stream, other->length);
    }
}

/* Checks the new primary against the offsets that running servers had reported to it. */
static void check_reported(struct sim *sim, int node)
{
    const struct protocol *p = &sim->node[node].watch.protocol;
    const struct redis_state_message *own = &p->member[p->self].last;

    for (size_t i = 0; i < p->member_count; i++) {
        const struct redis_state_message *report = &p->member[i].last;
        int other = (int)p->member[i].id - 1;
        bool is_present_peer = i != p->self && p->member[i].has_state && p->member[i].in_ring;
        bool is_comparable = report->exact && own->epoch && report->epoch == own->epoch;
        if (!is_present_peer || !is_comparable || report->offset <= own->offset)
            continue;
        if (has_given_up_writes(sim, other, node))
            continue;
        /* The epoch and offset of a server that has loaded an AOF are only a lower limit. */
        bool is_complete_aof =
            !has_offset(&sim->node[node]) && p->claim.timeline.proof == REDIS_PROOF_GIVEN;
        struct sim_server reported = sim->node[other].server;
        reported.length =
            MIN(reported.length, (uint32_t)report->offset + sim->stream[reported.stream].shift);
        if (is_complete_aof && !is_newer(sim, &reported, &sim->node[node].server))
            continue;
        if (!server_runs(sim, other) ||
            sim->node[other].watch.protocol.server.state == MEMBER_SERVER_HUNG)
            continue;
        if (sim->now < sim->node[other].ring_at + 1500 * MS ||
            sim->now < sim->node[other].server.responsive_since + 1500 * MS)
            continue; /* It returned so recently that it counts as absent. */
        if (report->server == MEMBER_SERVER_RESPONDING && sim->node[other].server.live)
            sim_violation(sim, "newest data wins",
                          "n%d was promoted at offset %llu; n%d had reported %llu", node + 1,
                          (unsigned long long)own->offset, other + 1,
                          (unsigned long long)report->offset);
    }
}

/* Returns true if the only change was one switchover, to an eligible node other than `node`. */
static bool had_switchover_from(const struct sim *sim, int node)
{
    bool is_only_change = sim->planned_moves == 1 && sim->moves_only && !sim->lagged;
    bool has_other_target = sim->moved_to >= 0 && sim->moved_to != node;

    if (!is_only_change || !has_other_target)
        return false;
    return node == sim->last_primary && sim->node[sim->moved_to].server.priority;
}

/* Checks that planned changes and delays alone cause no data loss and no unrequested promotion. */
static void check_planned(struct sim *sim, int node)
{
    const struct sim_server *server = &sim->node[node].server;

    if (sim->disturbing || !sim->settled)
        return;
    if (!sim->planned_moves)
        sim_violation(sim, "no needless failover", "n%d was promoted without a cause", node + 1);
    /* Pacemaker may choose the old primary based on old scores, but the ranking must not. */
    const struct protocol *p = &sim->node[node].watch.protocol;
    if (had_switchover_from(sim, node) && p->election.rank.score[p->self] == RANK_SCORE_CHOSEN)
        sim_violation(sim, "switchover succeeds", "n%d was promoted instead of n%d", node + 1,
                      sim->moved_to + 1);
    if (sim->save_interrupted || sim->loss_accepted)
        return;
    /*
     * Stopping the only holder keeps only what is on its disk, which may be nothing, or less if a
     * script forced a kill. Of two servers, one is the only holder while the other is partitioned.
     */
    if ((sim->persistence == SIM_NOTHING || sim_servers(sim) <= 2) && !sim->moves_only)
        return;
    for (uint32_t i = 0; i < sim->write_count; i++)
        if (!data_has(sim, server->stream, server->length, i))
            sim_violation(sim, "lossless move", "n%d was promoted without write %u", node + 1, i);
}

/* Returns true if a fault affects heartbeats now, or did so within the last lease. */
static bool heartbeats_are_disturbed(const struct sim *sim)
{
    for (const struct sim_fault *fault = sim->fault; fault < sim->fault + sim->fault_count;
         fault++) {
        bool affects_them = fault->kind == FAULT_PORT_CLOSED || fault->kind == FAULT_DATAGRAMS ||
                            fault->kind == FAULT_REDIS_LINK_DOWN || fault_is_partial(fault->kind);
        uint64_t end = fault->at + fault->length + PROTOCOL_LEASE_MS * MS;

        if (affects_them && sim->now >= fault->at && sim->now < end)
            return true;
    }
    return false;
}

/* Checks that the failure of another node does not pause the primary. */
void check_pause(struct sim *sim, int node)
{
    const struct sim_node *n = &sim->node[node];
    const struct protocol *p = &n->watch.protocol;

    bool one_node_died = sim->disturbing == 1 && sim->powered_off == 1;
    bool is_undisturbed = !n->disturbed_at && !n->disturbances;
    bool must_keep_lease = !sim->fencing && sim->quorum < sim_voting(sim) && !sim->device;
    if (!one_node_died || !is_undisturbed || !must_keep_lease)
        return;
    /*
     * check_heartbeats() covers a transport without link state. A primary that hears no replica
     * during a stall must pause, because it may be the node that is partitioned.
     */
    if (sim->udpu || heartbeats_are_disturbed(sim))
        return;

    bool lost_lease = !protocol_accepts_writes(p) && (p->pause.reasons & PROTOCOL_PAUSE_LEASE);
    if (lost_lease && p->server.snapshot.role == MEMBER_ROLE_PRIMARY)
        sim_violation(sim, "no needless pause", "n%d pauses because another node died", node + 1);
}

/*
 * Checks, at the end of a primary's pause, that the operator's switchover has kept it within a
 * second, however far the replicas lag.
 */
void check_pause_length(struct sim *sim, int node)
{
    const struct sim_node *n = &sim->node[node];
    bool is_only_change = sim->planned_moves == 1 && sim->moves_only && sim->settled;
    bool is_paused_primary = n->server.role == MEMBER_ROLE_PRIMARY && n->server.paused;

    if (!sim->switchover_requested || !is_only_change || !is_paused_primary)
        return;
    if (n->act == ACT_DEMOTE && n->server.priority && sim->now > n->server.paused_at + SECOND)
        sim_violation(sim, "short pause", "n%d paused writes for %.3f s in a switchover", node + 1,
                      (double)(sim->now - n->server.paused_at) / 1e6);
}

/*
 * Checks, before the last replica is sealed after a complete handover, that some replica has the
 * whole stream. A PING would otherwise leave the old primary as the only possible winner.
 */
void check_seal(struct sim *sim, int node)
{
    int old = sim->node[node].server.upstream;

    if (!sim->moves_only || old < 0 || !sim->node[old].watch.protocol.handover.yields)
        return;
    if (sim->node[old].act == ACT_PROMOTE)
        return; /* Pacemaker itself has chosen the old primary again. */
    for (int i = 0; i < sim->nodes; i++) {
        const struct sim_server *replica = &sim->node[i].server;
        bool is_unsealed = i != node && replica->upstream == old;

        if (i != old && (is_unsealed || replica->length >= sim->node[old].server.length))
            return;
    }
    sim_violation(sim, "complete handover", "n%d has handed over, but is still ahead", old + 1);
}

/* Returns true if a frozen daemon has just resumed and still acts on outdated state. */
static bool has_just_woken(const struct sim *sim, int node)
{
    return sim->now < sim->node[node].watch.frozen_until + 10 * MS;
}

#define STALL_REPORT_TIME (200 * MS) /* The daemon learns of a stall's end at its next poll. */

/* Returns true if the node's disk has stalled, and those of a majority have not. */
static bool has_lone_stall(const struct sim *sim, int node)
{
    uint64_t until = sim->node[node].disk_stalls_until;
    int stalled = 0;

    if (!until || sim->now >= until + STALL_REPORT_TIME)
        return false;
    for (int i = 0; i < sim_servers(sim); i++)
        stalled += MIN(sim->now, until - 1) < sim->node[i].disk_stalls_until;
    return 2 * stalled < sim_servers(sim);
}

/* Checks that a responsive, paused server is not killed, since it may have the last copy. */
void check_kill(struct sim *sim, int node)
{
    const struct sim_node *n = &sim->node[node];
    const struct sim_server *server = &n->server;
    bool is_paused = server_runs(sim, node) && server->paused && !server->script;
    bool is_responsive = n->watch.connected_to == server->run &&
                         n->false_silence_until + 1500 * MS < sim->now &&
                         server->responsive_since + 1500 * MS < sim->now;
    bool has_only_files = (sim_is_durable(sim) && server->emptied && !server->length) ||
                          (server->has_skipped_aof && !server->live);

    if (sim_is_durable(sim) && server->role == MEMBER_ROLE_PRIMARY && has_lone_stall(sim, node))
        return; /* Its gate cannot sync, and the replicas have all that it has acknowledged. */
    if (is_paused && is_responsive && !has_only_files && !has_just_woken(sim, node))
        sim_violation(sim, "no needless kill", "n%d was killed although responsive and paused",
                      node + 1);
}

/* Checks that, after an outage, no server is promoted while a known newer disk is absent. */
static void check_absent(struct sim *sim, int node)
{
    const struct sim_server *server = &sim->node[node].server;

    if (server->live || sim->persistence != SIM_RDB)
        return;
    for (int i = 0; i < sim->nodes; i++) {
        const struct sim_node *n = &sim->node[i];
        bool is_ring_peer = i != node && n->ring == sim->node[node].ring;
        if (is_ring_peer && n->server.up && n->server.live)
            return;
    }
    for (int i = 0; i < sim->nodes; i++) {
        const struct sim_server *other = &sim->node[i].server;
        const struct sim_node *n = &sim->node[i];
        /* A long script kept its daemon from seeing which data it had. */
        if (n->watch.protocol.own.epoch < protocol_newest_timeline(&n->watch.protocol)->epoch)
            continue;
        bool is_absent = i != node && !n->up && !n->written_off;
        bool has_data = other->disk_stream >= 0 && other->live;
        uint64_t known_at = other->live_since + 3 * SECOND;
        bool is_known = known_at <= other->ended_at && known_at <= n->visible_at;
        if (!is_absent || !has_data || !is_known)
            continue;
        if (data_compare(sim, other->disk_stream, other->disk_length, server->stream,
                         server->length) > 0)
            sim_violation(sim, "newest data wins",
                          "n%d was promoted at %d:%u from disk; n%d, off, has %d:%u", node + 1,
                          server->stream, server->length, i + 1, other->disk_stream,
                          other->disk_length);
    }
}

/* Returns true if `other` is outside the ring of `node`, and the cluster knows of its data. */
static bool is_known_absent(const struct sim *sim, int other, int node)
{
    const struct sim_node *o = &sim->node[other];

    if (other == node || o->ring == sim->node[node].ring)
        return false;
    return !o->written_off && o->server.live_since <= o->visible_at;
}

/*
 * Checks that a server is not promoted after a quorate primary continued without it for a while.
 * Data that was replicated out of the cluster's sight is exempt, and so is a replica that merely
 * lags.
 */
static void check_left_behind(struct sim *sim, int node)
{
    const struct sim_server *server = &sim->node[node].server;

    if (sim->lagged) /* That is what max_lag is for. */
        return;
    /* A durable majority must resume. sim_loss.c checks that it has all that was acknowledged. */
    if (sim_is_durable(sim) &&
        sim->node[node].watch.protocol.claim.timeline.proof == REDIS_PROOF_GIVEN)
        return;
    /* After a partition, TCP backoff delays data for as long again. */
    bool partition = sim->node[node].redis_link_down ||
                     sim->now < sim->node[node].redis_link_down_at + 6 * SECOND;
    for (int i = 0; i < sim->nodes; i++) {
        const struct sim_server *other = &sim->node[i].server;
        int stream = other->up ? other->stream : other->disk_stream;
        uint32_t length = other->up ? other->length : other->disk_length;
        uint64_t last = 0;
        if (!is_known_absent(sim, i, node) || stream < 0 || check_is_of_no_epoch(sim, stream))
            continue;
        if (data_compare(sim, stream, length, server->stream, server->length) <= 0)
            continue;
        if (partition && data_promotion(sim, stream, length) ==
                             data_promotion(sim, server->stream, server->length))
            continue;
        for (uint32_t w = 0; w < sim->write_count; w++)
            if (sim->write[w].server == i)
                last = sim->write[w].at;
        for (uint32_t w = 0; w < sim->write_count; w++) {
            const struct sim_write *write = &sim->write[w];
            bool is_old = write->server == i && write->at + 6 * SECOND < last;
            bool joined_later = server->live && server->live_since > write->at;
            if (!is_old || joined_later)
                continue;
            if (data_has(sim, stream, length, w) &&
                !data_has(sim, server->stream, server->length, w)) {
                sim_violation(sim, newest_data_invariant(write->at > sim->node[i].visible_at),
                              "n%d was promoted without write %u, which n%d took 6 s earlier",
                              node + 1, w, i + 1);
                return;
            }
        }
    }
}

/* Traces the state of all nodes. */
static void dump(struct sim *sim)
{
    for (int i = 0; i < sim->nodes; i++) {
        const struct sim_node *n = &sim->node[i];
        const struct protocol *p = &n->watch.protocol;
        sim_trace(sim, i,
                  "end: up %d started %d promoted %d failed %d act %d watch %d score %d; "
                  "server %d role %d link %d at %d:%u; election %d rank %d reason %d about %u; "
                  "role %d pause %#x newest %llu",
                  n->up, n->started, n->promoted, n->failed, n->act, n->watch.running, n->score,
                  n->server.up, n->server.role, n->server.link, n->server.stream, n->server.length,
                  p->election.in_progress, p->election.rank.verdict, p->election.rank.reason,
                  p->election.rank.node, p->role.state, p->pause.reasons,
                  (unsigned long long)(p->record.timeline_count
                                           ? p->record.timelines[p->record.timeline_count - 1].epoch
                                           : 0));
        const struct redis_vote *vote = &p->outgoing.vote;
        sim_trace(
            sim, i,
            "  vote: valid %d ended %llu accepted %llu:%lld intact %d mark %llu:%llu; %u servers",
            vote->is_valid, (unsigned long long)vote->ended,
            (unsigned long long)vote->accepted.epoch, (long long)vote->accepted.offset,
            vote->is_intact, (unsigned long long)n->watermark.position.epoch,
            (unsigned long long)n->watermark.position.offset,
            protocol_newest_timeline(p)->servers.count);
        for (size_t j = 0; j < p->member_count; j++) {
            const struct protocol_member *m = &p->member[j];
            sim_trace(sim, i,
                      "  of %u: group %d reported %d fresh %d server %d role %d final %d epoch "
                      "%llu offset %llu live %d exact %d open %d claim %llu ended %llu",
                      m->id, m->in_group, m->has_reported, m->fresh, m->last.server, m->last.role,
                      m->last.final, (unsigned long long)m->last.epoch,
                      (unsigned long long)m->last.offset, m->last.live, m->last.exact,
                      m->last.writable, (unsigned long long)m->last.claim,
                      (unsigned long long)m->last.ended);
        }
    }
}

/* Returns true if exactly one fault has struck a healthy cluster without a ban. */
bool check_is_single_failure(const struct sim *sim)
{
    return sim->faults_begun == 1 && sim->was_healthy && !sim->banned;
}

/*
 * Checks that a full disk or memory moves the role once. One more move is allowed, because
 * Pacemaker may act before it has all scores.
 */
static void check_moves_once(struct sim *sim)
{
    const struct sim_fault *fault = sim->fault;

    if (!check_is_single_failure(sim) || sim->moved_to >= 0)
        return;
    while (!fault->phase || fault->phase > FAULT_ENDED)
        fault++;
    if ((fault->kind == FAULT_FULL || fault->kind == FAULT_MEMORY) && ++sim->moves > 2)
        sim_violation(sim, "moves once", "it has moved %d times", sim->moves);
}

/* Returns true if force-promote was run for the present server process. */
bool check_is_forced(const struct sim_node *n)
{
    return n->forced_run == n->server.run;
}

/* Checks that the new primary has the newest data. */
static void check_data(struct sim *sim, int node)
{
    const struct sim_node *n = &sim->node[node];
    bool origin_known = !is_of_unknown_origin(sim, node);

    /*
     * A written-off node may return where neither a peer nor the CIB can inform it, since the CIB
     * records an epoch only after half a second.
     */
    if (sim->loss_accepted && (sim->device || n->epoch_in_cib < n->watch.protocol.own.epoch))
        return;
    check_newest(sim, node);
    if (origin_known)
        check_reported(sim, node);
    check_absent(sim, node);
    check_left_behind(sim, node);
    if (sim->violation)
        dump(sim);
}

/* Checks a manually promoted server when it is given an epoch. */
void check_adoption(struct sim *sim, int node)
{
    if (check_is_forced(&sim->node[node]))
        sim->node[node].forced_run = 0;
    else
        check_data(sim, node);
}

/* Checks that, without requires=quorum, only Pacemaker replaces a primary whose node is lost. */
static void check_fencing_first(struct sim *sim, int node)
{
    const struct sim_node *n = &sim->node[node];
    const struct protocol *p = &n->watch.protocol;
    const struct protocol_member *last =
        protocol_find_member(p, protocol_newest_timeline(p)->primary);
    bool is_early = p->early.promoted && !p->early.interim && n->act != ACT_PROMOTE;
    bool queried_for_loss = p->scheduler.primary_lost && p->scheduler.ring == p->ring.number;

    if (sim->requires_quorum || !is_early || !queried_for_loss)
        return;
    if (last && !last->in_ring)
        sim_violation(sim, "fencing first", "n%d was promoted early after a node loss", node + 1);
}

/* Returns true if a durable node's watermark precedes all writes, so that any files satisfy it. */
static bool has_confirmed_nothing(const struct sim *sim, int node)
{
    const struct sim_watermark *mark = &sim->node[node].server.watermark;

    return sim_is_durable(sim) && mark->position.epoch && !mark->extent;
}

/* Checks a server that is about to be promoted. */
void check_promotion(struct sim *sim, int node)
{
    sim->totals.promotions++;
    const struct protocol *p = &sim->node[node].watch.protocol;
    /* The claim may be gone already if a stop arrived during the promotion. */
    bool named =
        p->scheduler.ring && p->scheduler.ring >> 32 == sim->node[node].approved_ring >> 32;
    sim->node[node].allowed =
        sim->node[node].act == ACT_PROMOTE || named || has_just_woken(sim, node);
    if (!sim->node[node].allowed && !p->early.interim)
        sim_violation(sim, "Pacemaker approval", "n%d was promoted without it", node + 1);
    check_fencing_first(sim, node);
    if (check_is_forced(&sim->node[node])) {
        sim->node[node].forced_run = 0;
        return;
    }
    if (sim->node[node].server.files_lost && !sim->node[node].server.live &&
        !has_confirmed_nothing(sim, node))
        sim_violation(sim, "missing files detected", "n%d was promoted despite missing files",
                      node + 1);
    if (has_thawed(sim, node) && sim->node[node].server.paused)
        return; /* The command predates the freeze; it stays paused. */
    check_planned(sim, node);
    check_moves_once(sim);
    sim->last_primary = node;
    sim->promoted_at = sim->now;
    check_data(sim, node);
}

/* Returns the fault of a schedule in which exactly one has begun. */
const struct sim_fault *check_only_fault(const struct sim *sim)
{
    const struct sim_fault *fault = sim->fault;

    while (!fault->phase || fault->phase > FAULT_ENDED)
        fault++;
    return fault;
}

/* Returns true if the only fault has struck the primary of a durable cluster that was DEGRADED. */
bool check_lacks_successor(const struct sim *sim)
{
    return sim->lacked_aof && check_only_fault(sim)->node == sim->faulted_primary;
}

/* Checks that no single fault makes a primary give up writes that it could have handed over. */
void check_isolation(struct sim *sim, int node)
{
    sim_trace(sim, node, "ISOLATED");
    if (sim->node[node].watch.protocol.handover.yields)
        return; /* The move must still be lossless. */
    sim->disturbing++;
    if (sim->faults_begun != 1 || !sim->was_healthy)
        return;

    const struct sim_fault *fault = check_only_fault(sim);
    bool is_one_way = fault->kind == FAULT_NO_RECEIVE || fault->kind == FAULT_NO_SEND;
    bool stops_replication =
        fault->kind == FAULT_ISOLATION || (is_one_way && (fault->mask & SERVICE_REDIS));

    if (!stops_replication || fault->node != node)
        sim_violation(sim, "no needless isolation", "n%d could still replicate", node + 1);
}

/* Checks that the role leaves a node that clients cannot reach, while that fault lasts. */
static void check_clients_served(struct sim *sim, const struct sim_fault *fault)
{
    const struct sim_node *n = &sim->node[fault->node];
    const uint64_t time_limit = 10 * SECOND;
    int successors = 0;

    if (!n->clients_blocked || sim->now < sim->last_fault_at + time_limit)
        return;
    /* The probes need two other daemons, which must have seen the network work. */
    if (sim->no_heartbeats || (!n->filter.no_carrier && sim_servers(sim) < 3))
        return;
    if (sim->last_fault_at < sim->settled_at + 2 * PROTOCOL_PROBE_INTERVAL_MS * MS)
        return;
    for (int i = 0; i < sim_servers(sim); i++)
        successors += i != fault->node && sim->node[i].server.priority > 0;
    if (!successors || sim->now < sim->served_at + SECOND)
        return;
    dump(sim);
    sim_violation(sim, "failover", "clients still cannot reach the primary on n%d",
                  fault->node + 1);
}

/*
 * Checks that the loss of a node costs little more than the ring change, however slow fencing is.
 */
static void check_no_wait_for_fencing(struct sim *sim, const struct sim_fault *fault)
{
    bool is_node_loss = fault->kind == FAULT_POWER || fault->kind == FAULT_GONE;
    uint64_t due = fault->at + sim->ring_change + 4 * SECOND;
    bool has_successor = false;

    if (!is_node_loss || sim->node[fault->node].up || !pacemaker_is_stalled(sim))
        return;
    for (int i = 0; i < sim_servers(sim); i++)
        has_successor |= i != fault->node && sim->node[i].server.priority;
    if (!has_successor)
        return;
    /* A constraint may leave the next step to Pacemaker. */
    if (sim->planned_moves || sim->now < due || sim->now < sim->served_at + SECOND)
        return;
    dump(sim);
    sim_violation(sim, "failover", "writes wait for the fencing of n%d", fault->node + 1);
}

/*
 * Checks that no election waits for the only server that has failed, if another can replace it.
 * Most faults end before writes are overdue, and the operator would write off a lost node.
 */
static void check_no_wait_for_failed_server(struct sim *sim, const struct sim_fault *fault)
{
    if (fault->phase == FAULT_ENDED && sim->node[fault->node].up)
        return; /* It is back, and may be awaited while it loads. */
    for (int i = 0; i < sim_servers(sim); i++) {
        const struct sim_node *n = &sim->node[i];
        const struct rank_result *rank = &n->watch.protocol.election.rank;
        bool is_blocked = n->watch.protocol.election.in_progress && rank->verdict == RANK_BLOCKED;

        if (i == fault->node || !n->server.priority || !protocol_quorate(&n->watch.protocol))
            continue;
        if (is_blocked && rank->reason == RANK_REASON_HOLDER_ABSENT &&
            (int)rank->node == fault->node + 1)
            sim_violation(sim, "failover", "n%d waits for n%d", i + 1, fault->node + 1);
    }
}

/*
 * Returns true if a constraint has brought the role to the faulty node while it cannot serve: its
 * disk is still full, or its replication stream is still stalled.
 */
static bool is_tied_to_fault(const struct sim *sim, const struct sim_fault *fault)
{
    bool cannot_serve = (fault->kind == FAULT_FULL || fault->lag) && fault->phase != FAULT_ENDED;
    bool was_promoted = sim->last_primary == fault->node && sim->promoted_at > fault->at;

    return cannot_serve && was_promoted && sim->moved_to == fault->node;
}

/* Checks that writes resume soon after a single failure that a replica and a quorum survive. */
void check_available(struct sim *sim)
{
    static const bool survivable[FAULT_KINDS] = {
        [FAULT_CRASH] = true,          [FAULT_HANG] = true,    [FAULT_POWER] = true,
        [FAULT_OLD_DISK] = true,       [FAULT_REPLACE] = true, [FAULT_GONE] = true,
        [FAULT_PARTITION_NODE] = true, [FAULT_FULL] = true};
    const struct sim_fault *fault;
    /* Allows a partitioned node to return and be fenced. */
    uint64_t time_limit = 6 * SECOND + 2 * sim->ring_change;

    for (int i = 0; i < sim->nodes; i++)
        if (server_accepts(sim, i) && (!sim->node[i].clients_blocked || vip_leads_to(sim, i)))
            sim->served_at = sim->now;
    if (!check_is_single_failure(sim) || sim->healed || check_lacks_successor(sim))
        return;
    if (sim_servers(sim) < 2)
        return;
    fault = check_only_fault(sim);
    check_no_wait_for_fencing(sim, fault);
    bool is_server_fault = fault->kind == FAULT_CRASH || fault->kind == FAULT_HANG;
    bool loses_quorum = sim->quorum == sim_voting(sim) && !is_server_fault;
    bool is_survivable = survivable[fault->kind] && !loses_quorum;
    if (is_survivable)
        check_no_wait_for_failed_server(sim, fault);
    if (sim->now < sim->last_fault_at + time_limit)
        return;
    check_clients_served(sim, fault);
    if (sim->now > fault->at + fault->length && sim->now < fault->at + fault->length + time_limit)
        return; /* The end of a partition is a disruption of its own. */
    if (!is_survivable || is_tied_to_fault(sim, fault))
        return;
    int able = 0;
    for (int i = 0; i < sim_servers(sim); i++)
        able += sim->node[i].server.priority > 0;
    if (able < 2 && fault->kind != FAULT_CRASH)
        return;
    if (sim->now < sim->served_at + SECOND)
        return;
    dump(sim);
    sim_violation(sim, "failover", "writes are unavailable %.0f s after a single failure",
                  (double)time_limit / 1e6);
}

/* Returns true if the daemon is running, and its server receives and executes its commands. */
static bool controls_server(const struct sim *sim, int node)
{
    const struct sim_node *n = &sim->node[node];

    if (!node_runs(n) || !watch_runs(&n->watch) || !server_runs(sim, node))
        return false;
    if (n->server.script || n->watch.connected_to != n->server.run)
        return false;
    return sim->now >= n->server.refuses_until && sim->now >= n->false_silence_until;
}

/* Returns true if the cluster once promoted this primary, and its daemon knows a later epoch. */
static bool is_known_to_be_deposed(const struct sim *sim, int node)
{
    const struct sim_node *n = &sim->node[node];
    const struct protocol *p = &n->watch.protocol;

    if (n->server.role != MEMBER_ROLE_PRIMARY || check_is_of_no_epoch(sim, n->server.stream))
        return false;
    return p->own.epoch && p->own.epoch < protocol_newest_timeline(p)->epoch;
}

/* Checks that a deposed primary soon stops reporting that role, whatever Pacemaker does. */
void check_deposed(struct sim *sim)
{
    for (int i = 0; i < sim->nodes; i++) {
        struct sim_watch *watch = &sim->node[i].watch;

        if (!is_known_to_be_deposed(sim, i) || !controls_server(sim, i))
            watch->deposed_at = 0;
        else if (!watch->deposed_at)
            watch->deposed_at = sim->now;
        else if (sim->now > watch->deposed_at + STEP_DOWN_LIMIT)
            sim_violation(sim, "deposed primary steps down",
                          "n%d is still a primary although it knows of a later epoch", i + 1);
    }
}

/* Returns true if a promoted primary accepts writes and all other servers replicate from it. */
bool check_is_healthy(const struct sim *sim)
{
    int primary = -1;

    for (int i = 0; i < sim->nodes; i++)
        if (server_accepts(sim, i) && sim->node[i].promoted)
            primary = i;
    if (primary < 0)
        return false;
    for (int i = 0; i < sim->nodes; i++) {
        const struct sim_server *server = &sim->node[i].server;
        if (i == primary || sim_lacks_server(sim, i) || sim->node[i].gone)
            continue;
        bool replicates =
            server->up && server->link == MEMBER_LINK_UP && server->upstream == primary;
        if (!replicates && sim->now >= server->refuses_until)
            return false;
    }
    return true;
}

/* Returns the newest epoch that a daemon has heard of, from its own record or from any report. */
static const struct redis_timeline *newest_known(const struct protocol *p)
{
    const struct redis_timeline *newest = protocol_newest_timeline(p);

    for_each_member (p, m)
        if (m->has_state && m->last.newest.epoch > newest->epoch)
            newest = &m->last.newest;
    return newest;
}

/* Checks that a node sends writes only to the newest epoch that it knows, and through the gate. */
void check_route(struct sim *sim, int node)
{
    const struct protocol *p = &sim->node[node].watch.protocol;
    const struct redis_timeline *newest;
    struct redis_route route;

    if (!protocol_route(p, &route) || route.state != ROUTE_OPEN)
        return;
    newest = newest_known(p);
    if (p->route.reported_epoch != newest->epoch || newest->epoch <= p->record.ended)
        sim_violation(sim, "route leads to the newest epoch",
                      "n%d has the open route of epoch %llu", node + 1,
                      (unsigned long long)p->route.reported_epoch);
    if (sim->vip.uses_gate && route.gate_port != SIM_GATE_PORT)
        sim_violation(sim, "route leads through the gate", "n%d sends clients to the server's port",
                      node + 1);
}

/* Returns false if the node's daemon withholds the route to `server`. Others replace a dead one. */
bool check_is_routed_to(const struct sim *sim, int node, int server)
{
    const struct sim_watch *watch = &sim->node[node].watch;
    struct redis_route route;

    if (!watch_runs(watch) || !protocol_route(&watch->protocol, &route) || !route.serial)
        return true;
    return route.state == ROUTE_OPEN &&
           protocol_newest_timeline(&watch->protocol)->primary == (uint32_t)server + 1;
}

/* A server may still refuse connections when all other faults have ended. */
static bool is_reachable_replica(const struct sim *sim, const struct protocol_member *m)
{
    return m->in_group && sim->now >= sim->node[m->id - 1].server.refuses_until;
}

/* Returns true if every daemon sends writes to the primary, and reads to all replicas. */
bool check_routes_are_complete(const struct sim *sim)
{
    for (int i = 0; i < sim->nodes; i++) {
        const struct protocol *p = &sim->node[i].watch.protocol;
        uint32_t primary = protocol_newest_timeline(p)->primary;
        struct redis_route route;

        if (sim->node[i].gone || !watch_runs(&sim->node[i].watch))
            continue;
        if (!protocol_route(p, &route) || route.state != ROUTE_OPEN)
            return false;
        if (!server_accepts(sim, (int)primary - 1))
            return false;
        if (find_member(p, m, is_reachable_replica(sim, m) && protocol_is_stale(p, m)))
            return false;
    }
    return true;
}

/*
 * Returns true if an epoch has lost its majority for good, and only some of the lost are removed.
 */
static bool is_partly_removed(const struct sim *sim, int primary)
{
    const struct protocol *p = &sim->node[primary].watch.protocol;
    const struct quorum_servers *servers = &protocol_newest_timeline(p)->servers;
    size_t lost = 0, removed = 0;

    for (size_t i = 0; i < servers->count; i++) {
        lost += sim->node[servers->node[i] - 1].gone;
        removed += sim->node[servers->node[i] - 1].removed;
    }
    return 2 * lost >= servers->count && removed < lost &&
           2 * (servers->count - lost) > servers->count - removed;
}

/* Checks that the cluster has recovered at the end of the schedule, and what it has lost. */
void check_end(struct sim *sim)
{
    int primary = -1;

    for (int i = 0; i < sim->nodes; i++)
        if (server_accepts(sim, i) && sim->node[i].promoted)
            primary = i;
    if (primary < 0 || !check_is_healthy(sim))
        dump(sim);
    if (primary < 0)
        sim_violation(sim, "liveness", "no primary although all faults have ended");
    else if (!check_is_healthy(sim))
        sim_violation(sim, "liveness", "not all servers replicate from n%d", primary + 1);
    else if (!vip_is_settled(sim))
        sim_violation(sim, "liveness", "the virtual IP is on the nodes %#x", vip_holders(sim));
    else if (!check_routes_are_complete(sim))
        sim_violation(sim, "liveness", "some node lacks the route to the primary or a replica");
    else if (!gate_counts_all_servers(sim))
        sim_violation(sim,
                      is_partly_removed(sim, primary) ? defect_invariants[DEFECT_PARTIAL_REMOVAL]
                                                      : "liveness",
                      "the servers of the epoch are not those of the cluster");
    if (primary >= 0)
        loss_check(sim, primary);
}
