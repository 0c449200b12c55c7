// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Builds the state message for the other nodes and decides when it is sent.
 */
#include "lib/ha/protocol/policy/policy.h"

#include <string.h>

constexpr int RESEND_MS = 5000;  /* Interval at which an unchanged state is sent again */
constexpr int FORCED_MS = 60000; /* Lifetime of a force-promote request */
constexpr int BUSY_MS = 1200;    /* Age of the last INFO at which a server counts as busy */
constexpr int BATCH_MS = 200;    /* Longest delay of a change that is not urgent */

/*
 * Returns the process state to report. A replica that refuses our connection cannot be sealed. It
 * is reported as hung, so that the election does not wait for it.
 */
static enum member_server reported_server_state(const struct protocol *p)
{
    if (p->server.stopping)
        return MEMBER_SERVER_STOPPED;
    if (protocol_is_locked_out(p))
        return MEMBER_SERVER_HUNG;
    return p->server.state;
}

/* Returns true if the server may be promoted. */
static bool is_eligible(const struct protocol *p)
{
    if (p->server.stopping || p->own.files_missing)
        return false;
    return p->server.answered && p->server.snapshot.eligible;
}

/* A slow command or script does not count as a hang, but delays every client. */
static bool is_busy(const struct protocol *p)
{
    if (p->server.state != MEMBER_SERVER_RESPONDING || !p->server.answered || p->server.refused_ms)
        return false;
    return has_elapsed(p, p->server.snapshot_ms, BUSY_MS);
}

/* Fills in the fields that describe the server and its data. */
static void fill_server(const struct protocol *p, struct redis_state_message *state)
{
    const struct info_snapshot *snapshot = &p->server.snapshot;

    state->server = reported_server_state(p);
    state->ended = p->record.ended;
    state->eligible = is_eligible(p);
    state->is_busy = is_busy(p);
    state->is_at_work = protocol_is_at_work(p, state->is_busy);
    state->rejects_replicas = protocol_is_primary(p) && p->server.replies_busy;
    state->has_failed_gate = p->gate.has_failed;
    state->full = protocol_cannot_serve(p) || protocol_gate_awaits_disk(p) ||
                  state->reachability.is_unfit_as_primary;
    state->priority = p->file.failed_ms ? 0 : snapshot->priority;
    state->memory_capacity =
        state->reachability.is_unfit_as_primary ? 0 : snapshot->memory_capacity;
    state->replid = snapshot->replid;
    state->offset = p->own.offset;
    state->epoch = p->own.epoch;
    state->exact = p->own.exact;
    state->files_missing = p->own.files_missing;
    state->has_load_errors = protocol_has_load_errors(p);
    state->empty = snapshot->empty;
    state->knows_history = p->ring.knows_history;
    state->live = p->server.answered && p->server.live;
    state->current = state->live && p->ring.current && protocol_quorate(p);
    state->yields = p->handover.yields;
    if (!state->final) /* The last message has not entered the server in an election. */
        state->other_primaries = snapshot->other_primaries;
    state->forced = p->election.forced_ms && !awaits_skipped_data(p) &&
                    !has_elapsed(p, p->election.forced_ms, FORCED_MS);
}

/* Rule 2: fills in the server's role and whether its position is final. */
static void fill_role(const struct protocol *p, struct redis_state_message *state)
{
    state->final = false;
    state->writable = false;
    if (!p->server.answered) {
        /* A primary that refuses connections counts as responding, so this must be a replica. */
        state->role = p->server.refused_ms ? MEMBER_ROLE_REPLICA : MEMBER_ROLE_UNKNOWN;
        state->link = MEMBER_LINK_UNKNOWN;
        return;
    }
    state->role = p->server.snapshot.role;
    state->link = p->server.snapshot.link;
    if (p->role.state == PROTOCOL_PROMOTING) {
        /* No node knows the new timeline yet, so the server still appears as a sealed replica. */
        state->role = MEMBER_ROLE_REPLICA;
        state->final = true;
    } else if (state->role == MEMBER_ROLE_PRIMARY) {
        state->final = protocol_offset_is_frozen(p);
        state->writable = !protocol_is_paused(p);
    } else {
        state->final = protocol_is_sealed(p);
    }
}

/*
 * Rule 4: fills in what the epoch file on disk contains. A new primary announces its timeline
 * before that is on disk, so that all nodes persist it in parallel.
 */
static void fill_record(const struct protocol *p, struct redis_state_message *state)
{
    const struct protocol_record *on_disk = &p->file.on_disk;

    if (p->role.state == PROTOCOL_PERSISTING)
        state->newest = *protocol_newest_timeline(p);
    else
        state->newest = *protocol_newest_in(on_disk);
    state->holder_count = (uint8_t)on_disk->holder_count;
    memcpy(state->holders, on_disk->holders, sizeof(state->holders));

    /* This matters only after an outage, and its offset would cause a message with every write. */
    bool is_relevant = !state->live && on_disk->disconnected_epoch == state->newest.epoch;
    state->disconnected.offset = is_relevant ? on_disk->disconnected.offset : 0;
    state->disconnected.holders = is_relevant ? on_disk->disconnected.holders : 0;
}

/* Fills in the heartbeat fields, except for the sequence number, which changes when it is sent. */
static void fill_heartbeat(const struct protocol *p, struct redis_heartbeat_state *heartbeat)
{
    heartbeat->session = p->config.session;
    heartbeat->armed_epoch = p->heartbeat.armed_epoch;
    heartbeat->allows_interim_ring = p->heartbeat.allows_interim_ring;
}

static void fill_diagnostics(const struct protocol *p, struct protocol_diagnostics *found)
{
    found->loaded_epoch = p->own.files_missing ? protocol_server_epoch(p) : 0;
    found->loaded_offset = p->own.files_missing ? p->server.snapshot.offset : 0;
    found->unreachable_ms = p->server.stalled_ms ? p->server.stalled_ms : p->reachability.outage_ms;
    found->unheard_node = p->heartbeat.unheard_node;
    found->longest_silence_ms = p->heartbeat.longest_silence_ms;
    found->is_interim = p->outgoing.early && protocol_is_interim_primary(p);
    found->is_last_copy = p->hang.is_last_copy;
    found->startup_wait = p->startup.state;
    found->wait_left_s = p->startup.left_s;
}

static void build_message(struct protocol *p)
{
    struct redis_state_message *state = &p->outgoing;

    state->ring = p->ring.number;
    state->reachability = p->reachability.state;
    state->reachability.is_isolated = p->isolation.is_isolated;
    fill_heartbeat(p, &state->heartbeat);
    if (protocol_runs_on_proxy(p))
        return;
    fill_server(p, state);
    protocol_yield_to_better_dataset(p, state);
    protocol_describe_vote(p, &state->vote);
    fill_role(p, state);
    fill_record(p, state);
    protocol_describe_route(p, state);
    protocol_describe_disk(p, state);
    state->upstream = p->config.upstream;
    state->claim = protocol_is_claiming(p) ? p->claim.epoch : 0;
    state->early = p->early.promoted && protocol_is_primary(p);
    state->promote_requested = p->claim.request_pending && p->role.state < PROTOCOL_PRIMARY;
    state->moving = p->role.state >= PROTOCOL_CATCHING_UP && p->role.state < PROTOCOL_DETACHING;
    state->switchover_target = p->move.to == p->config.self;
    state->has_prediction = p->scheduler.is_for_handover && p->scheduler.replied_ms;
    state->move_to = protocol_auto_switchover_target(p);
    state->suspect = p->server.silent ? p->config.self : p->witness.node;
    state->suspect_answers = p->server.silent ? MEMBER_ANSWER_UNKNOWN : p->witness.answer;
}

/* Compares two messages bytewise, ignoring `offset` and unused holder entries. */
static bool differs_except_offset(const struct redis_state_message *a,
                                  const struct redis_state_message *b)
{
    size_t skip_from = offsetof(struct redis_state_message, offset);
    size_t skip_to = skip_from + sizeof(a->offset);
    size_t end =
        offsetof(struct redis_state_message, holders) + sizeof(a->holders[0]) * a->holder_count;
    const uint8_t *left = (const uint8_t *)a;
    const uint8_t *right = (const uint8_t *)b;

    if (memcmp(left, right, skip_from) != 0)
        return true;
    return memcmp(left + skip_to, right + skip_to, end - skip_to) != 0;
}

/*
 * Returns true if a changed offset must be sent now. It is sent immediately while an election or a
 * handover depends on it, and otherwise at a fixed interval.
 */
static bool offset_is_due(const struct protocol *p)
{
    if (p->outgoing.offset == p->sent.outgoing.offset)
        return false;
    if (p->outgoing.final || p->outgoing.moving)
        return true;
    if (p->primary && p->primary->last.moving)
        return true;
    return has_elapsed(p, p->sent.at_ms, PROTOCOL_STATE_INTERVAL_MS);
}

/*
 * Returns true if the state has changed in a field that other nodes are waiting for. Fields
 * that matter only after an outage, and flags that were cleared can be batched.
 * Every message makes the corosync token rotate at full speed on all nodes, and most messages are
 * sent during a failover.
 */
static bool has_urgent_change(const struct protocol *p)
{
    const struct redis_state_message *state = &p->outgoing, *sent = &p->sent.outgoing;
    struct redis_state_message urgent = *state;

    urgent.holder_count = sent->holder_count;
    memcpy(urgent.holders, sent->holders, sizeof(urgent.holders));
    urgent.reachability = sent->reachability;
    urgent.reachability.is_isolated = state->reachability.is_isolated;
    /* The primary closes this node's connections once it has released the VIP (lost_nodes.c). */
    if (state->reachability.unfit & PATHS_HOLDER)
        urgent.reachability.targets = state->reachability.targets;
    urgent.memory_capacity = sent->memory_capacity;
    urgent.other_primaries = sent->other_primaries;
    /* The primary of an ended epoch is paused anyway, so it is not waiting to be released. */
    if (!state->heartbeat.armed_epoch && state->ended >= sent->heartbeat.armed_epoch)
        urgent.heartbeat.armed_epoch = sent->heartbeat.armed_epoch;
    urgent.writable = sent->writable;
    urgent.switchover_target = state->switchover_target || sent->switchover_target;
    urgent.has_prediction = state->has_prediction || sent->has_prediction;
    urgent.moving = state->moving || sent->moving;
    /* While CPG works, the helper daemons of all nodes get the route directly. */
    if (!p->interim_ring.lost)
        urgent.route = sent->route;
    /* The ended epoch is urgent only because it validates a seal. */
    if (!state->final)
        urgent.ended = sent->ended;
    if (state->newest.epoch == sent->newest.epoch)
        urgent.newest = sent->newest;
    return differs_except_offset(&urgent, sent);
}

/* Returns true if a failed probe must be reported again, which shows that it is still current. */
static bool failure_is_due(const struct protocol *p)
{
    return protocol_reports_failure(&p->outgoing.reachability) &&
           has_elapsed(p, p->sent.at_ms, PROTOCOL_PROBE_TIMEOUT_MS);
}

/* Returns how soon the caller needs a message, whether or not the state has changed. */
static enum protocol_urgency urgency_for_caller(const struct protocol *p)
{
    const struct protocol_diagnostics *now = &p->diagnostics, *sent = &p->sent.diagnostics;

    if (now->loaded_epoch != sent->loaded_epoch || now->loaded_offset != sent->loaded_offset)
        return PROTOCOL_SEND_NOW;
    if (now->is_interim != sent->is_interim || now->is_last_copy != sent->is_last_copy)
        return PROTOCOL_SEND_NOW;
    if (now->unreachable_ms != sent->unreachable_ms || p->sent.requested == PROTOCOL_SEND_NOW)
        return PROTOCOL_SEND_NOW;
    if (now->unheard_node != sent->unheard_node ||
        now->longest_silence_ms != sent->longest_silence_ms)
        return PROTOCOL_SEND_BATCHED;
    if (now->startup_wait != sent->startup_wait || now->wait_left_s != sent->wait_left_s)
        return PROTOCOL_SEND_BATCHED;
    return p->sent.requested;
}

/* Remembers the most urgent of the caller's requests until the next message. */
void protocol_on_send_request(struct protocol *p, enum protocol_urgency urgency)
{
    if (urgency > p->sent.requested)
        p->sent.requested = urgency;
}

/* Returns true if the message must be sent now, and schedules a wakeup for batched changes. */
static bool message_is_due(struct protocol *p)
{
    uint64_t batch_end_ms = p->sent.at_ms + BATCH_MS;
    enum protocol_urgency urgency = urgency_for_caller(p);

    if (!p->sent.at_ms || p->sent.resend_count != p->ring.resend_count)
        return true;
    /* CPG does not lose messages, so the periodic resend is only a safeguard. */
    if (has_elapsed(p, p->sent.at_ms, RESEND_MS) || offset_is_due(p) || failure_is_due(p))
        return true;
    if (urgency == PROTOCOL_SEND_PERIODIC &&
        !differs_except_offset(&p->outgoing, &p->sent.outgoing))
        return false;
    if (p->now_ms >= batch_end_ms || urgency == PROTOCOL_SEND_NOW || has_urgent_change(p))
        return true;
    protocol_wake_at(p, batch_end_ms);
    return false;
}

/* Updates the outgoing state message and sends it if that is due. */
void protocol_reconcile_state_message(struct protocol *p)
{
    build_message(p);
    fill_diagnostics(p, &p->diagnostics);
    if (!p->ring.connected) {
        p->sent.at_ms = 0;
        return;
    }
    if (!message_is_due(p))
        return;
    if (p->interim_ring.lost)
        protocol_hasten_heartbeat(p);
    else
        protocol_add_effect(p, PROTOCOL_EFFECT_SEND_STATE);
    p->outgoing.heartbeat.sequence++;
    p->sent.outgoing = p->outgoing;
    p->sent.diagnostics = p->diagnostics;
    p->sent.requested = PROTOCOL_SEND_PERIODIC;
    p->sent.at_ms = p->now_ms;
    p->sent.resend_count = p->ring.resend_count;
}
