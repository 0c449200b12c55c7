// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * One machine of the protocol, driven by hand: what it is given, what it wanted at that, and the
 * positions that tests begin with. Whole stories are tests/sim's.
 */
#ifndef RHA_TEST_PROTOCOL_MACHINE_H
#define RHA_TEST_PROTOCOL_MACHINE_H

#include "watch/core/history.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
// cmocka wants setjmp, stdarg, stddef and stdint before it
#include <cmocka.h>

#define SELF 1

static struct protocol machine;
static struct history history; /* which the watch beside it keeps */
static struct protocol_config config;
static struct redis_state_message peer[4];
static struct info_snapshot snapshot;
static uint64_t day_s; /* the time of day of each event */

/* What came out: of the last event, and of all. */
static struct protocol_effects effects;
static uint64_t seen; /* kinds of all effects since somebody cleared it */
static int score, min_replicas;
static uint64_t last_order, pause_order, question;
static struct protocol_record disk, writing; /* its generation is 0 if nothing is on its way */

static inline bool has(enum protocol_effect_kind kind)
{
    for (size_t i = 0; i < effects.count; i++)
        if (effects.effect[i].kind == kind)
            return true;
    return false;
}

static inline bool was_seen(enum protocol_effect_kind kind)
{
    return seen >> kind & 1;
}

static inline void take_effect(const struct protocol_effect *effect)
{
    seen |= 1ULL << effect->kind;
    if (effect->order)
        last_order = effect->order;
    if (effect->kind == PROTOCOL_EFFECT_PAUSE)
        pause_order = effect->order;
    else if (effect->kind == PROTOCOL_EFFECT_MIN_REPLICAS)
        min_replicas = (int)effect->number;
    else if (effect->kind == PROTOCOL_EFFECT_SCORE)
        score = effect->score;
    else if (effect->kind == PROTOCOL_EFFECT_QUERY_SCHEDULER)
        question = effect->number;
    else if (effect->kind == PROTOCOL_EFFECT_WRITE_FILE)
        writing = machine.record;
}

static inline void give(uint64_t now, struct protocol_event event)
{
    event.now_ms = now;
    event.unix_s = day_s;
    protocol_event(&machine, &event, &effects);
    history_update(&history, &machine);
    for (size_t i = 0; i < effects.count; i++)
        take_effect(&effects.effect[i]);
}

static inline void wake(uint64_t now)
{
    give(now, (struct protocol_event){.kind = PROTOCOL_EVENT_WAKE});
}

static inline void give_members(uint64_t now, enum protocol_event_kind kind, uint64_t ring,
                                size_t count)
{
    struct protocol_event event = {.kind = kind};

    event.members.ring = ring;
    event.members.quorum = 2;
    for (event.members.count = 0; event.members.count < count; event.members.count++)
        event.members.id[event.members.count] = (uint32_t)event.members.count + 1;
    give(now, event);
}

static inline void give_ring(uint64_t now, uint64_t ring, size_t count, bool quorate)
{
    struct protocol_event event = {.kind = PROTOCOL_EVENT_QUORUM};

    give_members(now, PROTOCOL_EVENT_RING, ring, count);
    give_members(now, PROTOCOL_EVENT_GROUP, ring, count);
    event.ring = ring;
    event.yes = quorate;
    give(now, event);
}

static inline void give_tick(uint64_t now, uint64_t sent)
{
    struct protocol_event event = {.kind = PROTOCOL_EVENT_MESSAGE};

    event.node = SELF;
    event.message.kind = REDIS_MESSAGE_TICK;
    event.message.tick_ms = sent;
    give(now, event);
}

static inline void give_told(uint64_t now, uint32_t node, const struct redis_state_message *told)
{
    struct protocol_event event = {.kind = PROTOCOL_EVENT_MESSAGE};

    event.node = node;
    event.message.kind = REDIS_MESSAGE_STATE;
    event.message.state = *told;
    give(now, event);
}

/* What this machine tells comes back to it. */
static inline void echo(uint64_t now)
{
    give_told(now, SELF, &machine.outgoing);
}

static inline void give_snapshot(uint64_t now)
{
    struct protocol_event event = {.kind = PROTOCOL_EVENT_SNAPSHOT};

    snapshot.order = last_order;
    event.snapshot = snapshot;
    give(now, event);
}

static inline void write_file(uint64_t now)
{
    struct protocol_event event = {.kind = PROTOCOL_EVENT_FILE, .number = 1};

    if (!writing.generation)
        return;
    disk = writing;
    writing.generation = 0;
    give(now, event);
}

/* A watch begins, and knows nothing. */
static inline void start_watch(void)
{
    protocol_init(&machine, &config);
    history = (struct history){0};
    seen = last_order = writing.generation = 0;
}

/* A ring of three in which node `primary` leads epoch 1, at 1000 ms. */
static inline void start(uint32_t primary)
{
    struct protocol_event event = {.kind = PROTOCOL_EVENT_RECORD};

    config = (struct protocol_config){.self = SELF,
                                      .down_after_ms = 1000,
                                      .priority = 100,
                                      .ring_change_ms = 3000,
                                      .node_count = 3,
                                      .nodes = {{1, "n1"}, {2, "n2"}, {3, "n3"}}};
    event.record.timeline_count = 1;
    event.record.timelines[0] =
        (struct redis_timeline){.epoch = 1, .replid = {{7}}, .primary = primary};
    snapshot = (struct info_snapshot){.run = 1,
                                      .eligible = true,
                                      .is_persistent = true,
                                      .role = MEMBER_ROLE_PRIMARY,
                                      .replid = {{7}},
                                      .offset = 100,
                                      .replicas = 2,
                                      .priority = 100};
    if (primary != SELF) {
        snapshot.role = MEMBER_ROLE_REPLICA;
        snapshot.link = MEMBER_LINK_UP;
        snapshot.upstream = primary;
    }
    start_watch();
    give(900, event);
    give_snapshot(900);
    give_ring(950, 1, 3, true);
    for (uint32_t i = 2; i <= 3; i++) {
        peer[i] = (struct redis_state_message){
            .ring = 1,
            .server = MEMBER_SERVER_RESPONDING,
            .role = i == primary ? MEMBER_ROLE_PRIMARY : MEMBER_ROLE_REPLICA,
            .link = MEMBER_LINK_UP,
            .writable = i == primary,
            .current = i == primary,
            .live = true,
            .display.status = i == primary ? PROTOCOL_STATUS_PRIMARY : PROTOCOL_STATUS_REPLICA,
            .knows_history = true,
            .exact = true,
            .eligible = true,
            .epoch = 1,
            .replid = {{7}},
            .offset = 100,
            .priority = 100,
            .newest = event.record.timelines[0]};
        give_told(960, i, &peer[i]);
    }
    echo(970);
    give_tick(1000, 1000);
    write_file(1000);
    give_snapshot(1000);
    echo(1000);
    give_tick(1000, 1000);
}

/* With the lease. */
static inline void lead(void)
{
    start(SELF);
}

/* Node 2; we and node 3 follow it. */
static inline void follow(void)
{
    start(2);
}

static inline uint64_t newest_epoch(void)
{
    return protocol_newest_timeline(&machine)->epoch;
}

static inline void confirm_pause(uint64_t now)
{
    struct protocol_event event = {.kind = PROTOCOL_EVENT_CONFIRMED, .number = pause_order};
    give(now, event);
}

/* The watch of this node ends and another one starts, as configured; returns what its file tells
 * it. */
static inline struct protocol_event restart_watch(void)
{
    start_watch();
    return (struct protocol_event){.kind = PROTOCOL_EVENT_RECORD, .record = disk};
}

/* What is left is sealed, node 3 last and no further than we are. */
static inline void lose_the_primary_as(enum member_server state)
{
    peer[2].server = state;
    peer[2].role = state == MEMBER_SERVER_HUNG ? MEMBER_ROLE_PRIMARY : MEMBER_ROLE_UNKNOWN;
    peer[2].writable = false;
    give_told(1020, 2, &peer[2]);
    snapshot.link = MEMBER_LINK_DOWN;
    snapshot.upstream = 0;
    give_snapshot(1021);
    echo(1022);
}

/* Its process ends. */
static inline void lose_the_primary(void)
{
    lose_the_primary_as(MEMBER_SERVER_GONE);
}

static inline void seal_node_3(uint64_t now)
{
    peer[3].final = true;
    peer[3].link = MEMBER_LINK_DOWN;
    peer[3].ended = 1;
    peer[3].offset = 90;
    give_told(now, 3, &peer[3]);
}

/* Node 2 has handed everything over, and is a replica of nobody, as all are. */
static inline void demote_the_primary(void)
{
    peer[2].role = MEMBER_ROLE_REPLICA;
    peer[2].link = MEMBER_LINK_DOWN;
    peer[2].writable = false;
    peer[2].final = peer[2].yields = true;
    peer[2].ended = 1;
    give_told(1020, 2, &peer[2]);
    snapshot.link = MEMBER_LINK_DOWN;
    snapshot.upstream = 0;
    give_snapshot(1021);
    echo(1022);
    seal_node_3(1023);
}

#endif
