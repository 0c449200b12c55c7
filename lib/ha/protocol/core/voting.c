// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Makes the local node an acceptor of the promotion quorum (quorum.h), and decides what its gate
 * may serve. A node votes in synchronous epochs whatever its own parameter says, because a change
 * of the mode does not reach all nodes at once.
 *
 * The gate queries only servers that their own daemon has reported, so a foreign replica neither
 * counts nor receives the password. Every durable epoch has watermarks, so a timeline needs no flag
 * for them. The epoch file names the last epoch without any, and only a later watermark gives a
 * position.
 */
#include "lib/ha/protocol/core/core.h"

#include <sys/param.h>

/* ---- The servers ---- */

/* Returns true unless the operator has removed the node from the cluster, or written it off. */
bool protocol_is_retained(const struct protocol *p, uint32_t node)
{
    const struct protocol_member *m = protocol_find_member(p, node);

    if (m && m->in_group)
        return true;
    if (!m || (size_t)(m - p->member) >= p->config.node_count)
        return false;
    return !protocol_find_holder(p, node)->written_off;
}

/* Returns the nodes that run Redis or have done so, as far as this one knows. */
struct quorum_servers protocol_known_servers(const struct protocol *p)
{
    struct quorum_servers servers = {};

    for_each_member (p, m) {
        bool runs_redis = m->in_group || protocol_find_holder(p, m->id)->node;

        if (runs_redis && protocol_is_retained(p, m->id))
            quorum_toggle(&servers, m->id);
    }
    return servers;
}

/* Returns a retained server of the newest epoch that has not reported or fails the test, or 0. */
uint32_t protocol_find_straggler(const struct protocol *p, member_filter *passes)
{
    const struct quorum_servers *servers = newest_servers(p);

    for_each_member (p, m) {
        bool is_needed = quorum_includes(servers, m->id) && protocol_is_retained(p, m->id);

        if (is_needed && !(m->fresh && passes(p, m)))
            return m->id;
    }
    return 0;
}

/* ---- The local data ---- */

/* Returns the position that the local server really has now, without anything that is assumed. */
static struct quorum_position real_position(const struct protocol *p)
{
    bool is_known = p->server.answered && p->server.snapshot.run != PROTOCOL_RUN_UNKNOWN;

    if (!is_known || p->server.snapshot.loading)
        return (struct quorum_position){};
    if (!p->own.epoch || !p->own.exact || p->own.files_missing)
        return (struct quorum_position){};
    return (struct quorum_position){p->own.epoch, p->own.offset};
}

bool protocol_may_replace_files(const struct protocol *p)
{
    const struct info_snapshot *snapshot = &p->server.snapshot;
    struct quorum_position position = real_position(p);

    if (!position.epoch || quorum_is_before(position, snapshot->watermark))
        return false;
    return snapshot->link != MEMBER_LINK_SYNCING && !snapshot->has_rejected_writes;
}

static bool is_primary_of_an_epoch(const struct protocol *p)
{
    return protocol_is_primary(p) && protocol_server_epoch(p);
}

/* ---- Recovery ---- */

/*
 * A server that has forgotten sends a random request, and the primary repeats it together with a
 * later offset, as in the recovery of Viewstamped Replication. That needs no clock.
 */
static void track_memory(struct protocol *p)
{
    const struct protocol_member *primary = protocol_writable_primary(p);
    int index = quorum_index_of(newest_servers(p), p->config.self);
    struct quorum_memory *memory = &p->voting.memory;
    struct quorum_position position = real_position(p), accepted = p->record.vote.accepted;

    if (p->event.was_reloaded || quorum_is_before(position, memory->position) ||
        !p->voting.request) {
        quorum_forget(memory);
        p->voting.request += (uint32_t)(p->config.session + p->now_ms) | 1;
    }
    if (is_primary_of_an_epoch(p))
        quorum_recover(memory, accepted, position);
    else if (primary && index >= 0 && primary->last.vote.answers[index] == p->voting.request)
        quorum_recover(memory, accepted,
                       (struct quorum_position){primary->last.epoch, primary->last.offset});
    quorum_observe(memory, accepted, position);
}

/* A setting is repeated after each request, because that dates the snapshots that follow it. */
static void answer_recoveries(struct protocol *p)
{
    const struct quorum_servers *servers = newest_servers(p);

    for (size_t i = 0; i < servers->count; i++) {
        const struct protocol_member *m = protocol_find_member(p, servers->node[i]);
        struct protocol_recovery *recovery = &p->voting.recovery[i];
        uint32_t request = m ? m->last.vote.request : 0;

        if (request && request != recovery->request && p->replicas.value >= 0) {
            protocol_set_min_replicas(p, p->replicas.value);
            recovery->request = request;
            recovery->sequence = p->replicas.sequence;
        } else if (p->server.snapshot.order >= recovery->sequence && !p->server.refused_ms) {
            recovery->answer = recovery->request;
        }
    }
}

/* ---- The vote ---- */

bool protocol_has_vote(const struct protocol *p, const struct protocol_member *m)
{
    return m->last.vote.is_valid;
}

/*
 * Returns true if a node without a vote in its epoch file has learned every epoch and promise that
 * it may have had a part in. It cannot distinguish a new cluster from the loss of that file. An
 * epoch that was claimed after this daemon's start has settled them all, if only as a possible
 * loss. A claim that was already there does not count, because its node may have been frozen while
 * later epochs passed.
 */
static bool has_heard_enough(const struct protocol *p)
{
    const struct protocol_member *primary = protocol_last_primary(p);
    const struct quorum_servers *servers = newest_servers(p);

    if (primary && primary->witnessed_claim == newest_epoch(p))
        return true;
    return protocol_count_servers(p, servers, protocol_has_vote) >= quorum_majority(servers);
}

/* Promises an uncontested claim to end all earlier epochs. Rivals would cancel each other. */
static void promise(struct protocol *p)
{
    uint64_t claim = protocol_is_claiming(p) ? p->claim.epoch : 0;

    for_each_member (p, m) {
        if (is_self(p, m) || !m->fresh || m->last.claim <= newest_epoch(p))
            continue;
        if (claim)
            return;
        claim = m->last.claim;
    }
    if (claim && p->role.state != PROTOCOL_CLAIMING)
        protocol_end_epoch(p, claim - 1);
}

/*
 * Returns true if the local server is to count in the newest epoch. One that is not intact could
 * not close that epoch again, so it keeps its earlier vote until it has replicated. It may
 * replicate without counting, and so has a usable vote during its full sync.
 */
static bool should_open(const struct protocol *p)
{
    if (protocol_newest_timeline(p)->primary == p->config.self)
        return protocol_is_primary(p);
    if (!quorum_includes(newest_servers(p), p->config.self))
        return false;
    return p->voting.memory.is_intact && !p->server.snapshot.has_rejected_writes;
}

/* This is persisted no later than the vote that opens such an epoch. */
static void track_unmarked_epochs(struct protocol *p)
{
    if (protocol_newest_timeline(p)->is_durable || p->record.vote.unmarked == newest_epoch(p))
        return;
    p->record.vote.unmarked = newest_epoch(p);
    if (p->record.vote.is_valid)
        protocol_mark_record_dirty(p);
}

/*
 * The watermark was read after the last write of the epoch file, so only that promise applies. One
 * that predates an unmarked epoch still shows that the node has confirmed nothing after that epoch.
 */
static struct quorum_position close_by_watermark(const struct protocol *p)
{
    struct quorum_vote own = {.ended = p->file.on_disk.ended, .accepted = p->record.vote.accepted};
    struct quorum_position mark = p->file.watermark,
                           unmarked = {p->record.vote.unmarked, QUORUM_ALL};

    if (!mark.epoch || mark.epoch > newest_epoch(p))
        return own.accepted;
    return quorum_close_watermark(&own, quorum_is_before(mark, unmarked) ? unmarked : mark);
}

static void update_accepted(struct protocol *p)
{
    struct quorum_vote own = {.ended = p->record.ended, .accepted = close_by_watermark(p)};

    if (protocol_is_sealed(p))
        own.accepted = quorum_close_epoch(&own, &p->voting.memory);
    if (p->gate.ended >= p->gate.released.epoch)
        own.accepted = quorum_close_gate(&own, p->gate.released);
    if (should_open(p))
        own.accepted = quorum_open_epoch(&own, newest_epoch(p));
    if (memcmp(&own.accepted, &p->record.vote.accepted, sizeof(own.accepted)) == 0)
        return;
    p->record.vote.accepted = own.accepted;
    protocol_mark_record_dirty(p);
}

/* Updates the local vote. This precedes the election, and follows the start of an epoch. */
void protocol_reconcile_vote(struct protocol *p)
{
    track_unmarked_epochs(p);
    if (!newest_servers(p)->count) {
        quorum_forget(&p->voting.memory);
        return;
    }
    if (!p->record.vote.is_valid && has_heard_enough(p)) {
        p->record.vote.is_valid = true;
        p->record.vote.accepted = (struct quorum_position){newest_epoch(p), QUORUM_ALL};
        protocol_mark_record_dirty(p);
    }
    promise(p);
    if (!p->record.vote.is_valid)
        return;
    track_memory(p);
    update_accepted(p);
    if (protocol_is_primary(p))
        answer_recoveries(p);
}

/* Returns true if the epoch file on disk accepts all of the newest epoch, which has not ended. */
static bool is_open(const struct protocol *p)
{
    struct quorum_position accepted = p->file.on_disk.vote.accepted;

    if (!newest_servers(p)->count || newest_epoch(p) <= p->record.ended)
        return false;
    return accepted.epoch == newest_epoch(p) && accepted.offset == QUORUM_ALL;
}

/* Describes the local vote and data for the other nodes. */
void protocol_describe_vote(const struct protocol *p, struct redis_vote *vote)
{
    const struct info_snapshot *snapshot = &p->server.snapshot;

    memset(vote, 0, sizeof(*vote));
    vote->has_rejected_writes = snapshot->has_rejected_writes;
    vote->lacks_fsync = p->server.answered && !snapshot->syncs_every_write;
    vote->is_on_disk = p->server.answered && p->server.is_on_disk;
    vote->has_position = real_position(p).epoch;
    if (newest_servers(p)->count || p->config.upstream)
        vote->ended = p->file.on_disk.ended;
    if (!newest_servers(p)->count)
        return;
    vote->had_data = p->server.had_data;
    vote->may_lack_tail = snapshot->may_lack_tail && !p->server.live;
    vote->has_retracted = snapshot->has_retracted && !p->server.live;
    vote->is_valid = p->file.on_disk.vote.is_valid;
    vote->accepted = p->record.vote.accepted;
    vote->is_open = is_open(p);
    vote->is_intact = p->voting.memory.is_intact;
    vote->has_watermark = p->gate.watermark_epoch == newest_epoch(p);
    if (vote->is_valid && !vote->is_intact && snapshot->link == MEMBER_LINK_UP)
        vote->request = p->voting.request;
    for (size_t i = 0; i < newest_servers(p)->count && protocol_is_primary(p); i++)
        vote->answers[i] = p->voting.recovery[i].answer;
}

/* ---- The gate ---- */

bool protocol_may_confirm(const struct protocol *p, const struct protocol_member *m)
{
    const struct redis_timeline *newest = protocol_newest_timeline(p);
    const struct redis_vote *vote = &m->last.vote;

    /* Without its server, any user of that node could take the port and obtain the password. */
    if (!m->in_ring || !m->has_state || m->left || has_exited(m->last.server))
        return false;
    if (m->id == newest->primary || vote->has_rejected_writes)
        return false;
    if (!quorum_includes(&newest->servers, m->id) || (newest->is_durable && vote->lacks_fsync))
        return false;
    return vote->is_open && vote->accepted.epoch == newest->epoch;
}

uint64_t protocol_ended_in(const struct protocol_record *record)
{
    uint64_t newest = protocol_newest_in(record)->epoch;

    return newest ? MAX(record->ended, newest - 1) : 0;
}

void protocol_gate_orders(const struct protocol *p, struct protocol_gate_orders *orders)
{
    const struct redis_timeline *newest = protocol_newest_timeline(p);
    const struct quorum_servers *servers = &newest->servers;
    bool is_primary = newest->primary == p->config.self;

    memset(orders, 0, sizeof(*orders));
    orders->ended = protocol_ended_in(&p->record);
    if (!is_open(p) || (!newest->is_durable && !is_primary))
        return;
    orders->epoch = newest->epoch;
    orders->replid = newest->replid;
    orders->is_durable = newest->is_durable;
    orders->has_abandoned_aof = protocol_lacks_aof(p);
    if (p->server.answered && p->server.is_on_disk &&
        redis_replid_equal(&p->server.snapshot.replid, &newest->replid))
        orders->on_disk = p->server.snapshot.offset;
    if (!is_primary)
        return;
    orders->required = (uint32_t)quorum_confirmations(servers, p->config.self);
    /* A gate of release 3.1.0 neither syncs the AOF nor knows `has_abandoned_aof`. */
    if (orders->has_abandoned_aof && !p->server.snapshot.syncs_every_write)
        return;
    orders->awaits_work = p->outgoing.is_at_work;
    for (size_t i = 0; i < servers->count; i++) {
        const struct protocol_member *m = protocol_find_member(p, servers->node[i]);

        if (!m || !protocol_may_confirm(p, m))
            continue;
        orders->replica[i] = m->id;
        orders->awaits_work |= m->last.is_at_work;
    }
}

/* Records what the local gate has reported. */
void protocol_on_gate(struct protocol *p, const struct protocol_gate *gate)
{
    p->gate = *gate;
}
