// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Extends protocol_machine.h with scripted heartbeats from nodes 2 and 3, and with a clock.
 */
#ifndef RHA_TEST_HEARTBEAT_MACHINE_H
#define RHA_TEST_HEARTBEAT_MACHINE_H

#include "protocol_machine.h"

#define STEP_MS 10

/* What works while time passes, as a bit mask. */
enum {
    RING = 1 << 0,  /* Corosync delivers our ticks and state messages. */
    LINKS = 1 << 1, /* knet reports all links as up. */
    N2 = 1 << 2,    /* Heartbeats arrive from that node. */
    N3 = 1 << 3,
    DISK = 1 << 4, /* The epoch file can be written. */
    ALL = RING | N2 | N3 | DISK,
};

static struct redis_heartbeat beat[4]; /* What each peer sends; tests may modify it. */
static bool peers_acknowledge;         /* They have received all our state messages. */

static inline void inject_heartbeat(const struct redis_heartbeat *heartbeat)
{
    inject(machine.now_ms,
           (struct protocol_event){.kind = PROTOCOL_EVENT_HEARTBEAT, .heartbeat = *heartbeat});
}

/* Delivers a new heartbeat from `node` that echoes our latest one. */
static inline void hear(uint32_t node)
{
    beat[node].number++;
    beat[node].sent_ms = machine.now_ms;
    beat[node].echo_ms = machine.heartbeat.sent_ms;
    if (peers_acknowledge)
        beat[node].acknowledged = machine.outgoing.heartbeat.sequence;
    inject_heartbeat(&beat[node]);
}

static inline struct redis_heartbeat heartbeat_for(uint32_t node)
{
    struct redis_heartbeat heartbeat = {};

    assert_true(
        protocol_make_heartbeat(&machine, protocol_find_member(&machine, node), &heartbeat));
    return heartbeat;
}

static inline void pass(uint64_t duration_ms, unsigned works)
{
    for (uint64_t end = machine.now_ms + duration_ms; machine.now_ms < end;) {
        uint64_t now = machine.now_ms + STEP_MS;

        inject_snapshot(now);
        confirm_pause(now);
        if (works & RING) {
            inject_tick(now, now);
            deliver_own_state(now);
        }
        if (works & LINKS)
            inject(now, (struct protocol_event){.kind = PROTOCOL_EVENT_LINKS,
                                                .members = {.count = 2, .id = {2, 3}},
                                                .at_ms = now});
        if (works & N2)
            hear(2);
        if (works & N3)
            hear(3);
        if (works & DISK)
            write_file(now);
    }
}

/* Like start(), with node_down_after=1000. No heartbeat has been exchanged yet. */
static inline void start_with_sessions(uint32_t primary)
{
    start(primary);
    machine.config.session = 100 + SELF;
    machine.config.node_down_after_ms = 1000;
    machine.config.requires_quorum = machine.config.has_equal_votes = true;
    peers_acknowledge = true;
    for (uint32_t i = 2; i <= 3; i++) {
        peer[i].heartbeat = (struct redis_heartbeat_state){.session = 100 + i, .sequence = 1};
        beat[i] = (struct redis_heartbeat){.from = i,
                                           .session = 100 + i,
                                           .to_session = machine.config.session,
                                           .granted_epoch = primary == SELF};
        inject_state(1000, i, &peer[i]);
    }
}

/* Starts with heartbeats that work, and with both replicas armed. */
static inline void start_bound(uint32_t primary)
{
    start_with_sessions(primary);
    pass(500, ALL);
    for (uint32_t i = 2; i <= 3; i++) {
        peer[i].heartbeat.armed_epoch = i != primary;
        peer[i].heartbeat.allows_interim_ring = true;
        inject_state(machine.now_ms, i, &peer[i]);
    }
    assert_true(protocol_is_bound(&machine));
    seen = 0;
}

/* Lets the primary on node 2 fall silent, and enters the interim ring together with node 3. */
static inline void enter_interim_ring(void)
{
    start_bound(2);
    pass(1000, N3);
    beat[3].interim_ring = heartbeat_for(3).interim_ring;
    hear(3);
    assert_int_equal(machine.interim_ring.lost, 2);
    beat[3].has_entered = true;
    beat[3].state = peer[3];
    beat[3].state.ring = machine.ring.number;
    beat[3].state.heartbeat.sequence = 5;
    beat[3].state.ended = 1;
    beat[3].state.final = true;
}

#endif
