// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The message to the others. Nothing is said twice while nothing changes.
 */
#include "protocol/policy/policy.h"

#include <string.h>

#define RETELL_MS 5000  /* everything is told again this often */
#define FORCED_MS 60000 /* the operator's word to lead holds so long */
#define GATHER_MS 200   /* for what is not urgent: it goes with the next message */

static void tell_server(const struct protocol *p, struct redis_state_message *told)
{
    const struct info_snapshot *snapshot = &p->server.snapshot;

    /* Nobody can seal one that is shut, and the others need not wait for that. */
    told->server = p->server.stopping    ? MEMBER_SERVER_STOPPED
                   : protocol_is_shut(p) ? MEMBER_SERVER_HUNG
                                         : p->server.state;
    told->ended = p->record.ended;
    /* Older builds do not know `lacks`. */
    told->eligible =
        p->server.answered && snapshot->eligible && !p->server.stopping && !p->own.files_missing;
    told->full = snapshot->full;
    told->unreachable_ms = snapshot->unreachable_ms;
    told->priority = p->file.failed_ms ? 0 : snapshot->priority;
    told->memory_capacity = snapshot->memory_capacity;
    told->replid = snapshot->replid;
    told->offset = p->own.offset;
    told->keys = snapshot->keys;
    told->epoch = p->own.epoch;
    told->exact = p->own.exact;
    told->files_missing = p->own.files_missing;
    told->loaded_epoch = p->own.files_missing ? protocol_server_epoch(p) : 0;
    told->loaded_offset = p->own.files_missing ? snapshot->offset : 0;
    told->empty = snapshot->empty;
    told->knows_history = p->ring.knows_history;
    told->live = p->server.answered && p->server.live;
    told->current = p->ring.current && protocol_quorate(p) && told->live;
    told->yields = p->handover.yields;
    told->forced = p->election.forced_ms && p->now_ms < p->election.forced_ms + FORCED_MS;
}

static void tell_role(const struct protocol *p, struct redis_state_message *told)
{
    told->role = p->server.answered     ? p->server.snapshot.role
                 : p->server.refused_ms ? MEMBER_ROLE_REPLICA /* a primary counts as answering */
                                        : MEMBER_ROLE_UNKNOWN;
    told->link = p->server.answered ? p->server.snapshot.link : MEMBER_LINK_UNKNOWN;
    told->final = told->writable = false;
    if (!p->server.answered)
        return;
    /* While the role is being taken its timeline is not known to anybody: still a sealed server. */
    bool taking = p->role.is == PROTOCOL_PROMOTING;
    if (taking)
        told->role = MEMBER_ROLE_REPLICA;
    if (told->role == MEMBER_ROLE_PRIMARY) {
        told->final = protocol_pause_stands(p);
        told->writable = !protocol_is_paused(p);
    } else {
        told->final = protocol_sealed(p) || taking;
    }
}

static void tell_records(const struct protocol *p, struct redis_state_message *told)
{
    const struct protocol_record *saved = &p->file.on_disk;
    bool begins = p->role.is == PROTOCOL_PERSISTING; /* the others are to write it down too */

    told->newest = *(begins ? protocol_newest_timeline(p) : protocol_newest_in(saved));
    told->newest.last_offset = (struct redis_last_offset){0}; /* each node hears of it apart */
    told->newest.lost = 0;
    told->holder_count = (uint8_t)saved->holder_count;
    memcpy(told->holders, saved->holders, sizeof(told->holders));
}

/* Every field at every time, but for what the watch writes for people. */
static void compose(struct protocol *p)
{
    struct redis_state_message *told = &p->outgoing;

    told->ring = p->ring.number;
    tell_server(p, told);
    tell_role(p, told);
    tell_records(p, told);
    told->claim = protocol_is_claiming(p) ? p->claim.epoch : 0;
    told->early = p->early.promoted && protocol_is_primary(p);
    told->interim = told->early && protocol_is_interim_primary(p);
    told->promote_requested = p->claim.awaited && p->role.is < PROTOCOL_PRIMARY;
    told->moving = p->role.is == PROTOCOL_PAUSING || p->role.is == PROTOCOL_HANDING_OVER;
    told->switchover_target = p->move.to == p->config.self;
    told->move_to = protocol_auto_switchover_target(p);
    told->suspect = p->server.silent ? p->config.self : p->witness.node;
    told->suspect_answers = p->server.silent ? MEMBER_ANSWER_UNKNOWN : p->witness.answer;
}

/* Byte for byte, offset and keys aside. What follows the nodes held means nothing. */
static bool differs_but_for_offset(const struct redis_state_message *a,
                                   const struct redis_state_message *b)
{
    size_t at = offsetof(struct redis_state_message, offset),
           after = at + sizeof(a->offset) + sizeof(a->keys);
    size_t end =
        offsetof(struct redis_state_message, holders) + sizeof(a->holders[0]) * a->holder_count;
    const uint8_t *left = (const uint8_t *)a, *right = (const uint8_t *)b;

    return memcmp(left, right, at) != 0 || memcmp(left + after, right + after, end - after) != 0;
}

static bool somebody_waits_for_position(const struct protocol *p)
{
    return p->outgoing.final || p->outgoing.moving || (p->primary && p->primary->last.moving);
}

/*
 * What people ask for can wait, and so can what only the next outage asks for, and what is taken
 * back. Corosync's ring turns at full speed after each message, on every node, and most messages
 * come while another server is about to lead.
 */
static bool is_urgent(const struct redis_state_message *now, const struct redis_state_message *said)
{
    struct redis_state_message urgent = *now;

    urgent.display = said->display;
    if (now->display.status == PROTOCOL_STATUS_PRIMARY) /* the end of an outage */
        urgent.display.status = now->display.status;
    urgent.holder_count = said->holder_count;
    memcpy(urgent.holders, said->holders, sizeof(urgent.holders));
    urgent.memory_capacity = said->memory_capacity;
    urgent.writable = said->writable;
    urgent.switchover_target = now->switchover_target || said->switchover_target;
    urgent.moving = (now->moving && now->final) || said->moving;
    if (!now->final) /* nobody asks whether it was sealed after that */
        urgent.ended = said->ended;
    if (now->newest.epoch == said->newest.epoch)
        urgent.newest = said->newest;
    return differs_but_for_offset(&urgent, said);
}

static bool has_news(struct protocol *p)
{
    uint64_t due_ms = p->sent.at_ms + GATHER_MS;

    /* Nothing is lost on the bus; should something be, it must not stay lost. */
    if (p->sent.resend_count != p->ring.resend_count || !p->sent.at_ms ||
        p->now_ms >= p->sent.at_ms + RETELL_MS)
        return true;
    if (p->outgoing.offset != p->sent.outgoing.offset &&
        (somebody_waits_for_position(p) || p->now_ms >= p->sent.at_ms + PROTOCOL_STATE_INTERVAL_MS))
        return true;
    if (!differs_but_for_offset(&p->outgoing, &p->sent.outgoing))
        return false;
    if (p->now_ms >= due_ms || is_urgent(&p->outgoing, &p->sent.outgoing))
        return true;
    protocol_wake(p, due_ms);
    return false;
}

void protocol_settle_state_message(struct protocol *p)
{
    compose(p);
    if (!p->ring.on_group) {
        p->sent.at_ms = 0;
        return;
    }
    if (!has_news(p))
        return;
    protocol_add(p, PROTOCOL_EFFECT_SEND_STATE);
    p->sent.outgoing = p->outgoing;
    p->sent.at_ms = p->now_ms;
    p->sent.resend_count = p->ring.resend_count;
}
