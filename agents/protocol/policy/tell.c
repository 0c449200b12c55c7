// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The message to the others. Nothing is said twice while nothing changes.
 */
#include "protocol/policy/policy.h"

#include <string.h>

#define RETELL_MS 5000  /* everything is told again this often */
#define FORCED_MS 60000 /* the operator's word to lead holds so long */
#define GATHER_MS 200   /* for what is not urgent: it goes with the next message */

static void tell_server(const struct protocol *p, struct redis_told *told)
{
    const struct protocol_digest *digest = &p->server.digest;

    /* Nobody can seal one that is shut, and the others need not wait for that. */
    told->server = p->server.stopping    ? MEMBER_SERVER_STOPPED
                   : protocol_is_shut(p) ? MEMBER_SERVER_HUNG
                                         : p->server.state;
    told->ended = p->record.ended;
    /* Older builds do not know `lacks`. */
    told->fit = p->server.answered && digest->fit && !p->server.stopping && !p->own.lacks;
    told->full = digest->full;
    told->unreached_ms = digest->unreached_ms;
    told->priority = p->file.failed_ms ? 0 : digest->priority;
    told->room = digest->room;
    told->replid = digest->replid;
    told->offset = p->own.offset;
    told->keys = digest->keys;
    told->epoch = p->own.epoch;
    told->exact = p->own.exact;
    told->lacks = p->own.lacks;
    told->loaded_epoch = p->own.lacks ? protocol_server_epoch(p) : 0;
    told->loaded_offset = p->own.lacks ? digest->offset : 0;
    told->empty = digest->empty;
    told->knows = p->ring.knows;
    told->live = p->server.answered && p->server.live;
    told->current = p->ring.current && protocol_quorate(p) && told->live;
    told->yields = p->handover.yields;
    told->forced = p->election.forced_ms && p->now_ms < p->election.forced_ms + FORCED_MS;
}

static void tell_role(const struct protocol *p, struct redis_told *told)
{
    told->role = p->server.answered     ? p->server.digest.role
                 : p->server.refused_ms ? MEMBER_ROLE_REPLICA /* a primary counts as answering */
                                        : MEMBER_ROLE_UNKNOWN;
    told->link = p->server.answered ? p->server.digest.link : MEMBER_LINK_UNKNOWN;
    told->final = told->open = false;
    if (!p->server.answered)
        return;
    /* While the role is being taken its timeline is not known to anybody: still a sealed server. */
    bool taking = p->role.is == PROTOCOL_TAKING;
    if (taking)
        told->role = MEMBER_ROLE_REPLICA;
    if (told->role == MEMBER_ROLE_PRIMARY) {
        told->final = protocol_pause_stands(p);
        told->open = !protocol_is_paused(p);
    } else {
        told->final = protocol_sealed(p) || taking;
    }
}

static void tell_records(const struct protocol *p, struct redis_told *told)
{
    const struct protocol_record *saved = &p->file.on_disk;
    bool begins = p->role.is == PROTOCOL_NOTING; /* the others are to write it down too */

    told->newest = *(begins ? protocol_newest(p) : protocol_newest_in(saved));
    told->newest.reach = (struct redis_reach){0}; /* each node hears of it apart */
    told->newest.lost = 0;
    told->held_count = (uint8_t)saved->held_count;
    memcpy(told->held, saved->held, sizeof(told->held));
}

/* Every field at every time, but for what the watch writes for people. */
static void compose(struct protocol *p)
{
    struct redis_told *told = &p->told;

    told->ring = p->ring.number;
    tell_server(p, told);
    tell_role(p, told);
    tell_records(p, told);
    told->claim = protocol_claims(p) ? p->claim.epoch : 0;
    told->early = p->early.leads && protocol_leads(p);
    told->mute = told->early && protocol_hands_on(p);
    told->asked = p->claim.awaited && p->role.is < PROTOCOL_LEADING;
    told->moving = p->role.is == PROTOCOL_PAUSING || p->role.is == PROTOCOL_HANDING_OVER;
    told->heir = p->move.to == p->config.self;
    told->move_to = protocol_heir(p);
    told->suspect = p->server.silent ? p->config.self : p->witness.node;
    told->suspect_answers = p->server.silent ? MEMBER_ANSWER_UNKNOWN : p->witness.answer;
}

/* Byte for byte, offset and keys aside. What follows the nodes held means nothing. */
static bool differs_but_for_offset(const struct redis_told *a, const struct redis_told *b)
{
    size_t at = offsetof(struct redis_told, offset),
           after = at + sizeof(a->offset) + sizeof(a->keys);
    size_t end = offsetof(struct redis_told, held) + sizeof(a->held[0]) * a->held_count;
    const uint8_t *left = (const uint8_t *)a, *right = (const uint8_t *)b;

    return memcmp(left, right, at) != 0 || memcmp(left + after, right + after, end - after) != 0;
}

static bool somebody_waits_for_position(const struct protocol *p)
{
    return p->told.final || p->told.moving || (p->primary && p->primary->last.moving);
}

/*
 * What people ask for can wait, and so can what only the next outage asks for, and what is taken
 * back. Corosync's ring turns at full speed after each message, on every node, and most messages
 * come while another server is about to lead.
 */
static bool is_urgent(const struct redis_told *now, const struct redis_told *said)
{
    struct redis_told urgent = *now;

    urgent.shown = said->shown;
    if (now->shown.status == PROTOCOL_STATUS_PRIMARY) /* the end of an outage */
        urgent.shown.status = now->shown.status;
    urgent.held_count = said->held_count;
    memcpy(urgent.held, said->held, sizeof(urgent.held));
    urgent.room = said->room;
    urgent.open = said->open;
    urgent.heir = now->heir || said->heir;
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
    if (p->sent.anew != p->ring.anew || !p->sent.at_ms || p->now_ms >= p->sent.at_ms + RETELL_MS)
        return true;
    if (p->told.offset != p->sent.told.offset &&
        (somebody_waits_for_position(p) || p->now_ms >= p->sent.at_ms + PROTOCOL_TELL_MS))
        return true;
    if (!differs_but_for_offset(&p->told, &p->sent.told))
        return false;
    if (p->now_ms >= due_ms || is_urgent(&p->told, &p->sent.told))
        return true;
    protocol_wake(p, due_ms);
    return false;
}

void protocol_settle_tell(struct protocol *p)
{
    compose(p);
    if (!p->ring.on_bus) {
        p->sent.at_ms = 0;
        return;
    }
    if (!has_news(p))
        return;
    protocol_add(p, PROTOCOL_EFFECT_TELL);
    p->sent.told = p->told;
    p->sent.at_ms = p->now_ms;
    p->sent.anew = p->ring.anew;
}
