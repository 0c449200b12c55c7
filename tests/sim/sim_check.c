// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The promises, checked against what really is, which no machine in here can see.
 */
#include "sim.h"

#define SENTINELS_NEXT_LOOK (3 * SECOND)

static bool has_thawed(const struct sim *sim, int node)
{
    const struct sim_node *n = &sim->node[node];
    return n->freeze_end && sim->now < n->freeze_end + 3 * SECOND;
}

/* A replica was linked a moment before the cut: its watch had no time to ask for one. */
static bool has_just_linked(const struct sim *sim, int node)
{
    uint64_t cut = sim->node[node].cut_off_at, linked = sim->node[node].server.linked_at;

    return linked && linked <= cut && linked + SECOND > cut;
}

/* Somebody else made it a primary, and its watch has not found that, or had no time to pause it. */
bool check_is_by_hand(const struct sim *sim, int node)
{
    const struct sim_server *server = &sim->node[node].server;

    return server->by_hand && (!server->found_at || sim->now < server->found_at + 300 * MS);
}

/* "While the primary's node runs its kernel and its watch." */
static bool is_excused(const struct sim *sim, int node)
{
    const struct sim_node *n = &sim->node[node];
    /* What was left of its lease, if its clock stood still too, and the time of a pause. */
    bool froze = n->freeze_end && sim->now < n->freeze_end + 700 * MS;
    /* Beside a server that gives it no answer a new watch reads its file, then takes the time of a
     * pause.
     */
    uint64_t pausing = n->watch.connected_to ? 120 * MS : 320 * MS;
    bool watchless = !n->watch.running || n->watch.frozen ||
                     sim->now < n->watch.joined_at + pausing ||
                     sim->now < n->watch.frozen_until + 300 * MS;

    if (froze || check_is_by_hand(sim, node))
        return true;
    /* The server's own backstop must do instead, once it has been without replicas for 3 s. From
     * one that had none before, its watch has taken it away. */
    bool alone = n->cut_off_at && sim->now >= n->cut_off_at + 3600 * MS && !sim->outsider &&
                 n->server.min_replicas && !has_just_linked(sim, node);
    return watchless && !alone;
}

/* Promise 2. */
void check_step(struct sim *sim)
{
    int accepting = 0, excused = 0, first = -1, second = -1;

    if (sim->primaries < 2) /* nearly always */
        return;
    for (int i = 0; i < sim->nodes; i++)
        if (sim->node[i].server.role == MEMBER_ROLE_PRIMARY && server_accepts(sim, i)) {
            accepting++;
            excused += is_excused(sim, i);
            second = first;
            first = i;
        }
    if (accepting - excused >= 2)
        sim_break(sim, "promise 2", "n%d and n%d take writes at once", second + 1, first + 1);
}

static bool is_disturbed_since(const struct sim *sim, int node, uint64_t at)
{
    const struct sim_node *n = &sim->node[node];
    return n->disturbances || n->disturbed_at >= at || !n->up || n->standby;
}

/* Its own watch gets no answer, nor does another that a cut keeps from it: two witnesses. */
static bool is_taken_for_dead(const struct sim *sim, int node)
{
    const struct sim_node *n = &sim->node[node];
    uint64_t since = sim->now > 1500 * MS ? sim->now - 1500 * MS : 0;

    if (n->server.refuses_until > since) /* nobody can seal it, nor tell what it has */
        return true;
    return n->watch_ill_until > since &&
           (n->redis_cut || n->redis_cut_at + SENTINELS_NEXT_LOOK > since);
}

/*
 * A restart of the process loses what its disk has not, be it Pacemaker's recovery or our killing
 * of a server that would not pause. It takes more than one failure to come to that.
 */
static bool was_restarted(const struct sim *sim, int node, uint64_t at)
{
    const struct sim_server *server = &sim->node[node].server;
    bool keeps_nothing = sim->persistence == SIM_NOTHING;

    return (sim->befallen > 1 || keeps_nothing) &&
           (server->up_since > at || server->hollow_at > at || (keeps_nothing && !server->up));
}

/* Disturbed a moment ago, and in no ring yet. */
static bool is_in_no_ring(struct sim *sim, int node)
{
    const struct sim_node *n = &sim->node[node];
    const struct sim_ring *ring = ring_of(sim, node);

    return sim->now < n->disturbed_at + 3 * SECOND && (!ring || ring->id != n->ring);
}

/* Begun by somebody else's primary, and no promotion was noted since. */
bool check_is_of_no_epoch(const struct sim *sim, int stream)
{
    return sim->stream[stream].by_hand && !sim->stream[stream].renewals;
}

/*
 * Of a write that such a replica acknowledges nobody can know, nor of one that a primary takes
 * without its watch when there was a next one already.
 */
bool check_is_apart(struct sim *sim, int primary, int replica)
{
    const struct sim_server *server = &sim->node[primary].server;
    bool old = data_promotion(sim, server->stream, server->length) < sim->promotion_counter;

    /* Its watch cannot drop the clients that wait in it. */
    bool refuses = sim->now < sim->node[primary].server.refuses_until;

    return is_in_no_ring(sim, replica) || (old && is_excused(sim, primary)) ||
           check_is_of_no_epoch(sim, server->stream) ||
           (refuses && sim->node[primary].disturbed_at);
}

/* The replica's watch does not run, and the primary's was frozen or has ended, or its data are
 * gone: nobody could tell. */
static bool is_unwatched(const struct sim *sim, int holder, const struct sim_write *write)
{
    const struct sim_watch *primary = &sim->node[write->server].watch;

    return !sim->node[holder].watch.running &&
           (primary->frozen_until > write->at || primary->joined_at > write->at ||
            !primary->running || sim->node[write->server].server.up_since > write->at);
}

/* With a quorum device whom an operator has passed over may lead again where nobody knows of that.
 */
static bool is_passed_over(const struct sim *sim, const struct sim_write *write)
{
    uint64_t since = sim->node[write->server].passed_over_at;

    return sim->device && since && write->at >= since;
}

/* Cut off together with the primary: nobody else can know what only those two have. */
static bool is_apart_with(const struct sim *sim, int holder, int primary, int node)
{
    return sim->node[holder].ring == sim->node[primary].ring &&
           sim->node[holder].ring != sim->node[node].ring;
}

/* Somebody else made it a primary, and it is one no more: an append only file does not tell from
 * which epoch its data go on. */
static bool is_of_unknown_origin(const struct sim *sim, int node)
{
    const struct sim_server *server = &sim->node[node].server;

    return sim->persistence == SIM_AOF && server->role == MEMBER_ROLE_REPLICA &&
           check_is_of_no_epoch(sim, server->stream);
}

/* Promise 1: a confirmed write that the new primary lacks, with a holder that nothing befell. */
static void check_confirmed(struct sim *sim, int node)
{
    const struct sim_server *server = &sim->node[node].server;

    for (uint32_t i = 0; i < sim->write_count; i++) {
        struct sim_write *write = &sim->write[i];
        if (!write->confirmed || write->apart || write->lost || is_passed_over(sim, write) ||
            data_has(sim, server->stream, server->length, i))
            continue;
        write->lost = true;
        sim->counters[2]++;
        for (int holder = 0; holder < sim->nodes; holder++)
            if ((write->holders >> holder & 1) && !is_disturbed_since(sim, holder, write->at) &&
                !is_taken_for_dead(sim, holder) && !was_restarted(sim, holder, write->at) &&
                !is_unwatched(sim, holder, write) &&
                !check_is_of_no_epoch(sim, sim->node[holder].server.stream) &&
                !sim->node[holder].written_off && !is_apart_with(sim, holder, write->server, node))
                sim_break(sim, "promise 1",
                          "n%d leads without write %u, confirmed at %.3f s; n%d, sound, had it",
                          node + 1, i, (double)write->confirmed_at / 1e6, holder + 1);
    }
}

/* In sight: in the same ring for a while, its server and its watch at work. */
static bool is_known(const struct sim *sim, int other, int node)
{
    const struct sim_node *o = &sim->node[other], *n = &sim->node[node];
    uint64_t since = o->ring_at > n->ring_at ? o->ring_at : n->ring_at;

    if (o->watch.joined_at > since)
        since = o->watch.joined_at;
    if (o->server.up_since > since)
        since = o->server.up_since;
    if (o->watch.frozen_until > since)
        since = o->watch.frozen_until;
    if (o->server.answers_since > since)
        since = o->server.answers_since;
    /* Its watch has yet to hear from this process. */
    if (o->watch_ill_until > o->server.up_since && o->watch_ill_until > since)
        since = o->watch_ill_until;
    return o->up && o->ring == n->ring && server_runs(sim, other) && !o->server.loading &&
           !o->server.script && o->server.link != MEMBER_LINK_SYNCING && o->watch.running &&
           !o->watch.frozen && sim->now > since + 1500 * MS && !o->disturbances &&
           sim->now > o->disturbed_at + 1500 * MS;
}

/* Data at the very beginning of a timeline are those of the one before: of two such none is older.
 */
static bool has_more(const struct sim *sim, const struct sim_server *server,
                     const struct sim_server *than)
{
    for (uint32_t i = 0; i < sim->write_count; i++)
        if (data_has(sim, server->stream, server->length, i) &&
            !data_has(sim, than->stream, than->length, i))
            return true;
    return false;
}

/* Promise 3, with all in sight. */
static void check_newest(struct sim *sim, int node)
{
    const struct sim_server *server = &sim->node[node].server;

    for (int i = 0; i < sim->nodes; i++) {
        const struct sim_server *other = &sim->node[i].server;
        if (i == node || !is_known(sim, i, node) || is_taken_for_dead(sim, i) ||
            sim->node[i].written_off || other->robbed)
            continue;
        /* It died between taking the role and writing its timeline: a replication id of nobody's.
         */
        if (!other->live && sim->node[i].watch.protocol.outgoing.epoch == 0)
            continue;
        if (other->robbed) /* it has an old copy, and counts with what it had */
            continue;
        /* Without a position nobody can say who is newer; the last primary is preferred. */
        if (!sim->node[i].watch.protocol.own.exact || !sim->node[node].watch.protocol.own.exact)
            continue;
        /* An operator had one of them lead with older data, and it took no write. */
        if (sim->gave_up && other->length == server->length)
            continue;
        /* Of a primary by hand only what it began with counts, as long as it can tell that. */
        struct sim_server counts = *other;
        bool tells = other->has_former && sim->persistence != SIM_AOF;
        if (check_is_of_no_epoch(sim, other->stream) && !tells)
            continue;
        while (check_is_of_no_epoch(sim, counts.stream)) {
            const struct sim_stream *stream = &sim->stream[counts.stream];
            counts.length = counts.length < stream->fork ? counts.length : stream->fork;
            counts.stream = stream->parent;
        }
        if (data_compare(sim, counts.stream, counts.length, server->stream, server->length) > 0 &&
            has_more(sim, &counts, server))
            sim_break(sim, "promise 3", "n%d leads at %d:%u though n%d has %d:%u", node + 1,
                      server->stream, server->length, i + 1, other->stream, other->length);
    }
}

/* Promise 3, by what the new primary itself was told of servers that still run. */
static void check_told(struct sim *sim, int node)
{
    const struct protocol *p = &sim->node[node].watch.protocol;
    const struct redis_state_message *own = &p->member[p->self].last;

    for (size_t i = 0; i < p->member_count; i++) {
        const struct redis_state_message *told = &p->member[i].last;
        int other = (int)p->member[i].id - 1;
        if (i == p->self || !p->member[i].has_state || !p->member[i].in_ring || !told->exact ||
            !own->epoch || told->epoch != own->epoch || told->offset <= own->offset ||
            !server_runs(sim, other) ||
            sim->node[other].watch.protocol.server.state == MEMBER_SERVER_HUNG)
            continue;
        if (sim->now < sim->node[other].ring_at + 1500 * MS ||
            sim->now < sim->node[other].server.answers_since + 1500 * MS)
            continue; /* it has just come back, and may have stayed away as well */
        if (told->server == MEMBER_SERVER_RESPONDING && sim->node[other].server.live)
            sim_break(sim, "promise 3", "n%d leads at offset %llu; n%d had told %llu", node + 1,
                      (unsigned long long)own->offset, other + 1, (unsigned long long)told->offset);
    }
}

/* With nothing but planned moves (and slowness) nothing is lost, nor does anybody lead unasked. */
static void check_planned(struct sim *sim, int node)
{
    const struct sim_server *server = &sim->node[node].server;

    if (sim->disturbing || !sim->settled)
        return;
    if (!sim->planned_moves)
        sim_break(sim, "no needless failover", "n%d leads and nothing had happened", node + 1);
    /* Pacemaker may have planned so from older scores; ranks must not. */
    const struct protocol *p = &sim->node[node].watch.protocol;
    if (sim->planned_moves == 1 && sim->moves_only && !sim->lagged && node == sim->last_leader &&
        sim->moved_to >= 0 && sim->moved_to != node && sim->node[sim->moved_to].server.priority &&
        p->election.rank.score[p->self] == RANK_SCORE_CHOSEN)
        sim_break(sim, "moves move", "n%d leads again, n%d was to", node + 1, sim->moved_to + 1);
    if (sim->cut_short || sim->gave_up)
        return;
    /* Who switches the only holder off keeps what its disk has: nothing, or less if a script made
     * it end by a signal. Of two servers one is the only holder while the other is cut off. */
    if ((sim->persistence == SIM_NOTHING || sim_servers(sim) <= 2) && !sim->moves_only)
        return;
    for (uint32_t i = 0; i < sim->write_count; i++)
        if (!data_has(sim, server->stream, server->length, i))
            sim_break(sim, "lossless move", "n%d leads without write %u", node + 1, i);
}

/* The death of another node pauses nothing. */
void check_pause(struct sim *sim, int node)
{
    const struct sim_node *n = &sim->node[node];
    const struct protocol *p = &n->watch.protocol;

    if (!protocol_accepts_writes(p) && (p->pause.reasons & PROTOCOL_PAUSE_LEASE) &&
        sim->disturbing == 1 && sim->powered_off == 1 && !n->disturbed_at && !n->disturbances &&
        !sim->fencing && p->server.snapshot.role == MEMBER_ROLE_PRIMARY &&
        sim->quorum < sim->nodes && !sim->device)
        sim_break(sim, "no needless pause", "n%d pauses because another node died", node + 1);
}

/* What a frozen watch ordered before, or still believes: it reads a moment later what has come. */
static bool has_just_woken(const struct sim *sim, int node)
{
    return sim->now < sim->node[node].watch.frozen_until + 10 * MS;
}

/* A server that answers and takes no writes does no harm, and its memory may be the last copy. */
void check_kill(struct sim *sim, int node)
{
    const struct sim_node *n = &sim->node[node];
    const struct sim_server *server = &n->server;

    if (server_runs(sim, node) && server->paused && !server->script &&
        n->watch.connected_to == server->run && n->watch_ill_until + 1500 * MS < sim->now &&
        server->answers_since + 1500 * MS < sim->now && !has_just_woken(sim, node))
        sim_break(sim, "no needless kill", "n%d answers, takes no writes, and is killed", node + 1);
}

/* Promise 3, after an outage: what disks said, while a disk with more was known and not there. */
static void check_absent(struct sim *sim, int node)
{
    const struct sim_server *server = &sim->node[node].server;

    if (server->live || sim->persistence != SIM_RDB)
        return;
    for (int i = 0; i < sim->nodes; i++)
        if (i != node && sim->node[i].ring == sim->node[node].ring && sim->node[i].server.up &&
            sim->node[i].server.live)
            return;
    for (int i = 0; i < sim->nodes; i++) {
        const struct sim_server *other = &sim->node[i].server;
        const struct sim_node *n = &sim->node[i];
        /* A long script keeps its watch from seeing what it holds. */
        if (n->watch.protocol.own.epoch < protocol_newest_timeline(&n->watch.protocol)->epoch)
            continue;
        if (i == node || n->up || n->written_off || other->disk_stream < 0 || !other->live ||
            other->live_since + 3 * SECOND > other->ended_at ||
            other->live_since + 3 * SECOND > n->in_sight_at)
            continue;
        if (data_compare(sim, other->disk_stream, other->disk_length, server->stream,
                         server->length) > 0)
            sim_break(sim, "promise 3", "n%d leads at %d:%u from disk; n%d, off, has %d:%u",
                      node + 1, server->stream, server->length, i + 1, other->disk_stream,
                      other->disk_length);
    }
}

/*
 * Promise 3, after a primary had gone on without this server for a while, in a quorum: whoever asks
 * the operator knows that there are newer data. Nobody knows of a copy that was made out of sight.
 * A server that was linked since the write only lags.
 */
static void check_left_behind(struct sim *sim, int node)
{
    const struct sim_server *server = &sim->node[node].server;

    if (sim->lagged) /* max_lag is for that */
        return;
    /* After a cut TCP holds data back for as long again. */
    bool cut = sim->node[node].redis_cut || sim->now < sim->node[node].redis_cut_at + 6 * SECOND;
    for (int i = 0; i < sim->nodes; i++) {
        const struct sim_server *other = &sim->node[i].server;
        int stream = other->up ? other->stream : other->disk_stream;
        uint32_t length = other->up ? other->length : other->disk_length;
        uint64_t last = 0;
        if (i == node || sim->node[i].written_off || stream < 0 ||
            check_is_of_no_epoch(sim, stream) || sim->node[i].ring == sim->node[node].ring ||
            other->live_since > sim->node[i].in_sight_at ||
            data_compare(sim, stream, length, server->stream, server->length) <= 0 ||
            (cut && data_promotion(sim, stream, length) ==
                        data_promotion(sim, server->stream, server->length)))
            continue;
        for (uint32_t w = 0; w < sim->write_count; w++)
            if (sim->write[w].server == i)
                last = sim->write[w].at;
        for (uint32_t w = 0; w < sim->write_count; w++)
            if (sim->write[w].server == i && sim->write[w].at + 6 * SECOND < last &&
                !(server->live && server->live_since > sim->write[w].at) &&
                data_has(sim, stream, length, w) &&
                !data_has(sim, server->stream, server->length, w)) {
                sim_break(sim, "promise 3",
                          "n%d leads without write %u, which n%d took 6 s earlier", node + 1, w,
                          i + 1);
                return;
            }
    }
}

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
                  p->election.rank.about, p->role.is, p->pause.reasons,
                  (unsigned long long)(p->record.timeline_count
                                           ? p->record.timelines[p->record.timeline_count - 1].epoch
                                           : 0));
        for (size_t j = 0; j < p->member_count; j++) {
            const struct protocol_member *m = &p->member[j];
            sim_trace(sim, i,
                      "  of %u: group %d told %d fresh %d server %d role %d final %d epoch "
                      "%llu offset %llu live %d exact %d open %d claim %llu ended %llu",
                      m->id, m->in_group, m->has_reported, m->fresh, m->last.server, m->last.role,
                      m->last.final, (unsigned long long)m->last.epoch,
                      (unsigned long long)m->last.offset, m->last.live, m->last.exact,
                      m->last.writable, (unsigned long long)m->last.claim,
                      (unsigned long long)m->last.ended);
        }
    }
}

/* Who takes no writes gives the role to one that does, and that was it. Pacemaker may plan once
 * before it has heard all scores. */
static void check_moves_once(struct sim *sim)
{
    const struct sim_fault *fault = sim->fault;

    if (sim->befallen != 1 || !sim->was_well || sim->banned || sim->moved_to >= 0)
        return;
    while (!fault->salt || fault->salt > 2)
        fault++;
    if ((fault->kind == FAULT_FULL || fault->kind == FAULT_MEMORY) && ++sim->moves > 2)
        sim_break(sim, "moves once", "it has moved %d times", sim->moves);
}

/* He chose the data of that process, and not those of the next. */
static bool is_forced(const struct sim_node *n)
{
    return n->forced_run == n->server.run;
}

/* By the operator's word, or since nobody can tell. */
static void accept_loss(struct sim *sim, int node)
{
    const struct sim_server *server = &sim->node[node].server;

    sim->node[node].forced_run = 0;
    for (uint32_t i = 0; i < sim->write_count; i++)
        if (!data_has(sim, server->stream, server->length, i))
            sim->write[i].lost = true;
}

/* Is anything newer than what leads from now on? */
static void check_data(struct sim *sim, int node)
{
    const struct sim_node *n = &sim->node[node];
    bool tells = !is_of_unknown_origin(sim, node);

    if (!tells)
        accept_loss(sim, node);
    else if (!sim->cut_short)
        check_confirmed(sim, node);
    /* Whom he gave up may be back where nobody could tell it so, nor the CIB: that has an epoch
     * half a second after it began. */
    if (sim->gave_up && (sim->device || n->epoch_in_cib < n->watch.protocol.own.epoch))
        return;
    check_newest(sim, node);
    if (tells)
        check_told(sim, node);
    check_absent(sim, node);
    check_left_behind(sim, node);
    if (sim->broken)
        dump(sim);
}

/* A server that somebody else made a primary has an epoch now. */
void check_adoption(struct sim *sim, int node)
{
    if (is_forced(&sim->node[node]))
        accept_loss(sim, node);
    else
        check_data(sim, node);
}

/* The server of `node` is about to take the role. */
void check_promotion(struct sim *sim, int node)
{
    sim->counters[0]++;
    const struct protocol *p = &sim->node[node].watch.protocol;
    /* `leads` may be over again: a stop comes while the server is taking the role. */
    bool named = p->scheduler.ring && p->scheduler.ring == sim->node[node].named_ring;
    sim->node[node].allowed =
        sim->node[node].act == ACT_PROMOTE || named || has_just_woken(sim, node);
    if (!sim->node[node].allowed && !p->early.interim)
        sim_break(sim, "promise 3", "n%d leads before Pacemaker said so", node + 1);
    if (is_forced(&sim->node[node])) {
        accept_loss(sim, node);
        return;
    }
    if (sim->node[node].server.robbed && !sim->node[node].server.live)
        sim_break(sim, "promise 8", "n%d leads without what its files held", node + 1);
    if (has_thawed(sim, node) && sim->node[node].server.paused)
        return; /* an order of before the freeze: it takes no writes, and is deposed */
    check_planned(sim, node);
    check_moves_once(sim);
    sim->last_leader = node;
    check_data(sim, node);
}

/* One failure, of a kind that a sound replica and a quorum outlive: clients write again soon. */
void check_available(struct sim *sim)
{
    static const bool outlived[FAULT_KINDS] = {
        [FAULT_CRASH] = true,    [FAULT_HANG] = true,    [FAULT_POWER] = true,
        [FAULT_OLD_DISK] = true, [FAULT_REPLACE] = true, [FAULT_GONE] = true,
        [FAULT_CUT_NODE] = true, [FAULT_FULL] = true};
    const struct sim_fault *fault = sim->fault;
    uint64_t patience = 6 * SECOND + 2 * sim->ring_change; /* who was cut off is back, and fenced */

    for (int i = 0; i < sim->nodes; i++)
        if (server_accepts(sim, i))
            sim->served_at = sim->now;
    if (sim->befallen != 1 || sim->banned || !sim->was_well || sim->healed ||
        sim_servers(sim) < 2 || sim->now < sim->befallen_at + patience)
        return;
    while (!fault->salt || fault->salt > 2)
        fault++;
    if (sim->now > fault->at + fault->length && sim->now < fault->at + fault->length + patience)
        return; /* the end of a cut is an event of its own */
    if (!outlived[fault->kind] ||
        (sim->quorum == sim->nodes && fault->kind != FAULT_CRASH && fault->kind != FAULT_HANG))
        return;
    int able = 0;
    for (int i = 0; i < sim_servers(sim); i++)
        able += sim->node[i].server.priority > 0;
    if (able < 2 && fault->kind != FAULT_CRASH)
        return;
    if (sim->now < sim->served_at + SECOND)
        return;
    dump(sim);
    sim_break(sim, "failover", "nobody takes writes %.0f s after a single failure",
              (double)patience / 1e6);
}

bool check_is_well(const struct sim *sim)
{
    int primary = -1;

    for (int i = 0; i < sim->nodes; i++)
        if (server_accepts(sim, i) && sim->node[i].promoted)
            primary = i;
    if (primary < 0)
        return false;
    for (int i = 0; i < sim->nodes; i++) {
        const struct sim_server *server = &sim->node[i].server;
        if (i != primary && !sim_is_voter(sim, i) && !sim->node[i].gone &&
            sim->now >= server->refuses_until &&
            (!server->up || server->link != MEMBER_LINK_UP || server->following != primary))
            return false;
    }
    return true;
}

void check_end(struct sim *sim)
{
    int primary = -1;

    for (int i = 0; i < sim->nodes; i++)
        if (server_accepts(sim, i) && sim->node[i].promoted)
            primary = i;
    if (primary < 0 || !check_is_well(sim))
        dump(sim);
    if (primary < 0)
        sim_break(sim, "liveness", "all is healed and quiet, and nobody takes writes");
    else if (!check_is_well(sim))
        sim_break(sim, "liveness", "n%d leads, but not every server follows it", primary + 1);
}
