// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * A fixture that drives one protocol state machine with scripted events, records its effects, and
 * provides common starting states. Scenarios with several machines belong in tests/sim.
 */
#ifndef RHA_TEST_PROTOCOL_MACHINE_H
#define RHA_TEST_PROTOCOL_MACHINE_H

#include "agents/redis/watch/core/history.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
// cmocka wants setjmp, stdarg, stddef and stdint before it
#include <cmocka.h>

#define SELF 1

static struct protocol machine;
static struct history history; /* The history that redis-watch keeps */
static struct protocol_config config;
static struct redis_state_message peer[4];
static struct display_record peer_display[4];
static struct info_snapshot snapshot;
static uint64_t wall_clock_s; /* The Unix time of every event */

/* The effects of the last event, and a summary of all earlier ones. */
static struct protocol_effects effects;
static uint64_t seen; /* Mask of effect kinds since it was last cleared */
static int score, min_replicas;
static uint64_t last_command, pause_command, query_id;
static struct protocol_record disk, writing; /* Generation 0 means no pending write */
static struct history_record history_on_disk, history_writing;

static inline bool has_effect(enum protocol_effect_kind kind)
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

static inline void record_effect(const struct protocol_effect *effect)
{
    seen |= 1ULL << effect->kind;
    if (effect->order)
        last_command = effect->order;
    if (effect->kind == PROTOCOL_EFFECT_PAUSE)
        pause_command = effect->order;
    else if (effect->kind == PROTOCOL_EFFECT_MIN_REPLICAS)
        min_replicas = (int)effect->number;
    else if (effect->kind == PROTOCOL_EFFECT_SCORE)
        score = effect->score;
    else if (effect->kind == PROTOCOL_EFFECT_QUERY_SCHEDULER)
        query_id = effect->number;
    else if (effect->kind == PROTOCOL_EFFECT_SEND_STATE)
        history.needs_send = PROTOCOL_SEND_PERIODIC;
    if (effect->kind == PROTOCOL_EFFECT_WRITE_FILE) {
        writing = machine.record;
        history_writing = history.record;
        history.needs_write = false;
    }
}

/* Does what redis-watch does before each event. */
static inline void history_pass_on_requests(void)
{
    if (history.needs_write)
        protocol_request_write(&machine);
    protocol_request_send(&machine, history.needs_send);
    history.needs_write = false;
    history.needs_send = PROTOCOL_SEND_PERIODIC;
}

static inline void inject(uint64_t now, struct protocol_event event)
{
    event.now_ms = now;
    event.unix_s = wall_clock_s;
    history_pass_on_requests();
    protocol_event(&machine, &event, &effects);
    history_update(&history, &machine);
    for (size_t i = 0; i < effects.count; i++)
        record_effect(&effects.effect[i]);
}

static inline void wake(uint64_t now)
{
    inject(now, (struct protocol_event){.kind = PROTOCOL_EVENT_WAKE});
}

static inline void inject_members(uint64_t now, enum protocol_event_kind kind, uint64_t ring,
                                  size_t count)
{
    struct protocol_event event = {.kind = kind};

    event.members.ring = ring;
    event.members.quorum = 2;
    for (event.members.count = 0; event.members.count < count; event.members.count++)
        event.members.id[event.members.count] = (uint32_t)event.members.count + 1;
    inject(now, event);
}

static inline void inject_ring(uint64_t now, uint64_t ring, size_t count, bool quorate)
{
    struct protocol_event event = {.kind = PROTOCOL_EVENT_QUORUM};

    inject_members(now, PROTOCOL_EVENT_RING, ring, count);
    inject_members(now, PROTOCOL_EVENT_GROUP, ring, count);
    event.ring = ring;
    event.quorate = quorate;
    inject(now, event);
}

static inline void inject_tick(uint64_t now, uint64_t sent)
{
    struct protocol_event event = {.kind = PROTOCOL_EVENT_MESSAGE};

    event.node = SELF;
    event.message.kind = REDIS_MESSAGE_TICK;
    event.message.tick_ms = sent;
    inject(now, event);
}

static inline void inject_state(uint64_t now, uint32_t node,
                                const struct redis_state_message *reported)
{
    struct protocol_event event = {.kind = PROTOCOL_EVENT_MESSAGE};

    event.node = node;
    event.message.kind = REDIS_MESSAGE_STATE;
    event.message.state = *reported;
    if (node < ARRAY_SIZE(peer_display))
        history_receive(&history, &machine, node, reported,
                        node == SELF ? &history.display : &peer_display[node]);
    inject(now, event);
}

/* Delivers the machine's own state message back to it, as CPG does. */
static inline void deliver_own_state(uint64_t now)
{
    inject_state(now, SELF, &machine.outgoing);
}

static inline void inject_snapshot(uint64_t now)
{
    struct protocol_event event = {.kind = PROTOCOL_EVENT_SNAPSHOT};

    snapshot.order = last_command;
    event.snapshot = snapshot;
    inject(now, event);
}

static inline void write_file(uint64_t now)
{
    struct protocol_event event = {.kind = PROTOCOL_EVENT_FILE, .number = 1};

    if (!writing.generation)
        return;
    disk = writing;
    history_on_disk = history_writing;
    writing.generation = 0;
    inject(now, event);
}

/* Starts a daemon with no prior state. */
static inline void start_watch(void)
{
    protocol_init(&machine, &config);
    history = (struct history){};
    seen = last_command = writing.generation = 0;
}

/* Sets up a three-node ring in which `primary` is the primary of epoch 1, at 1000 ms. */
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
    inject(900, event);
    inject_snapshot(900);
    inject_ring(950, 1, 3, true);
    for (uint32_t i = 2; i <= 3; i++) {
        peer[i] = (struct redis_state_message){.ring = 1,
                                               .server = MEMBER_SERVER_RESPONDING,
                                               .role = i == primary ? MEMBER_ROLE_PRIMARY
                                                                    : MEMBER_ROLE_REPLICA,
                                               .link = MEMBER_LINK_UP,
                                               .writable = i == primary,
                                               .current = i == primary,
                                               .live = true,
                                               .knows_history = true,
                                               .exact = true,
                                               .eligible = true,
                                               .epoch = 1,
                                               .replid = {{7}},
                                               .offset = 100,
                                               .priority = 100,
                                               .newest = event.record.timelines[0]};
        peer_display[i] = (struct display_record){.status = i == primary ? PROTOCOL_STATUS_PRIMARY
                                                                         : PROTOCOL_STATUS_REPLICA,
                                                  .promotion.epoch = 1};
        inject_state(960, i, &peer[i]);
    }
    deliver_own_state(970);
    inject_tick(1000, 1000);
    write_file(1000);
    inject_snapshot(1000);
    deliver_own_state(1000);
    inject_tick(1000, 1000);
}

/* Starts with the local server as the primary, with a valid lease. */
static inline void start_as_primary(void)
{
    start(SELF);
}

/* Starts with node 2 as the primary, and the local server and node 3 as its replicas. */
static inline void start_as_replica(void)
{
    start(2);
}

static inline uint64_t newest_epoch(void)
{
    return protocol_newest_timeline(&machine)->epoch;
}

static inline void confirm_pause(uint64_t now)
{
    struct protocol_event event = {.kind = PROTOCOL_EVENT_CONFIRMED, .number = pause_command};
    inject(now, event);
}

/* Restarts the daemon and returns the event that delivers its epoch file. */
static inline struct protocol_event restart_watch(void)
{
    start_watch();
    history.record = history_on_disk;
    return (struct protocol_event){.kind = PROTOCOL_EVENT_RECORD, .record = disk};
}

/* Fails the primary on node 2 with the given process state, and seals the local server. */
static inline void lose_primary_as(enum member_server state)
{
    peer[2].server = state;
    peer[2].role = state == MEMBER_SERVER_HUNG ? MEMBER_ROLE_PRIMARY : MEMBER_ROLE_UNKNOWN;
    peer[2].writable = false;
    inject_state(1020, 2, &peer[2]);
    snapshot.link = MEMBER_LINK_DOWN;
    snapshot.upstream = 0;
    inject_snapshot(1021);
    deliver_own_state(1022);
}

/* Crashes the primary on node 2. */
static inline void lose_primary(void)
{
    lose_primary_as(MEMBER_SERVER_GONE);
}

static inline void seal_node_3(uint64_t now)
{
    peer[3].final = true;
    peer[3].link = MEMBER_LINK_DOWN;
    peer[3].ended = 1;
    peer[3].offset = 90;
    inject_state(now, 3, &peer[3]);
}

/* Completes a handover by node 2, after which all servers are sealed. */
static inline void demote_primary(void)
{
    peer[2].role = MEMBER_ROLE_REPLICA;
    peer[2].link = MEMBER_LINK_DOWN;
    peer[2].writable = false;
    peer[2].final = peer[2].yields = true;
    peer[2].ended = 1;
    inject_state(1020, 2, &peer[2]);
    snapshot.link = MEMBER_LINK_DOWN;
    snapshot.upstream = 0;
    inject_snapshot(1021);
    deliver_own_state(1022);
    seal_node_3(1023);
}

#endif
