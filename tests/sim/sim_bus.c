// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Models CPG. Messages are totally ordered within a ring and are queued while it is broken.
 */
#include "sim.h"

#define TICK_WINDOW 64 /* Like redis-watch, the model drops further ticks during a long stall. */

/* Schedules delivery to all ring members. A tick matters only to its sender. */
static void broadcast(struct sim *sim, int node, bool tick, uint64_t value)
{
    struct sim_ring *ring = ring_of(sim, node);
    uint64_t at = sim->now + sim_delay(sim, 200, 2 * MS) + sim_below(sim, sim->late_group);

    for (int i = 0; i < sim->nodes; i++) {
        if (!(ring->members >> i & 1) || (tick && i != node))
            continue;
        struct sim_event *event = sim_at(sim, ring_delivery(sim, i, at), EV_MESSAGE, i);
        event->a = ring->id;
        event->b = (uint64_t)node;
        event->c = tick;
        event->d = value;
    }
}

/* Returns true if `ring` works and has been announced on this node. */
static bool can_broadcast(const struct sim *sim, int node, const struct sim_ring *ring)
{
    if (!ring || ring->broken)
        return false;
    return ring_runs(sim, node) && sim->node[node].ring == ring->id;
}

/* Returns true if the token of a broken ring was resting on this node, which happens only once. */
static bool takes_idle_token(struct sim *sim, int node, struct sim_ring *ring)
{
    const struct sim_node *n = &sim->node[node];

    if (!ring || sim->now >= ring->idle_token_until || n->ring != ring->id)
        return false;
    if (node != __builtin_ctz(ring->members) || !ring_runs(sim, node) || n->outbox_count)
        return false;
    ring->idle_token_until = 0;
    return true;
}

/* Broadcasts a tick or a stored message, or queues it while there is no working ring. */
static void send_message(struct sim *sim, int node, bool tick, uint64_t value)
{
    struct sim_node *n = &sim->node[node];
    struct sim_ring *ring = ring_of(sim, node);

    if (!n->corosync || n->watch.off_group)
        return;
    /* Messages are queued until the new ring has been announced on this node. */
    if (!can_broadcast(sim, node, ring) && !(tick && takes_idle_token(sim, node, ring))) {
        if (n->outbox_count < (tick ? TICK_WINDOW : SIM_OUTBOX)) {
            n->outbox[n->outbox_count].tick = tick;
            n->outbox[n->outbox_count++].value = value;
        }
        return;
    }
    broadcast(sim, node, tick, value);
}

/* Sends the messages that were queued on this node. */
void group_flush(struct sim *sim, int node)
{
    struct sim_node *n = &sim->node[node];
    size_t count = n->outbox_count;

    n->outbox_count = 0;
    for (size_t i = 0; i < count; i++)
        send_message(sim, node, n->outbox[i].tick, n->outbox[i].value);
}

/* Initializes the next entry in the circular buffer of messages in transit. */
static struct redis_message *new_message(struct sim *sim, int node, enum redis_message_kind kind)
{
    struct protocol_event *event = &sim->message[sim->message_next % SIM_MESSAGES];

    event->kind = PROTOCOL_EVENT_MESSAGE;
    event->node = (uint32_t)node + 1;
    event->message.kind = kind;
    return &event->message;
}

void ring_send_state(struct sim *sim, int node, const struct redis_state_message *input)
{
    new_message(sim, node, REDIS_MESSAGE_STATE)->state = *input;
    send_message(sim, node, false, sim->message_next++ % SIM_MESSAGES);
}

/* Sends an operator's request about the node `of` from the daemon on `node`. */
void ring_send_request(struct sim *sim, int node, enum redis_message_kind kind, int of)
{
    new_message(sim, node, kind)->node = (uint32_t)of + 1;
    send_message(sim, node, false, sim->message_next++ % SIM_MESSAGES);
}

void ring_tick(struct sim *sim, int node, uint64_t tick_ms)
{
    send_message(sim, node, true, tick_ms);
}

/* Returns true if the node can receive a CPG event that belongs to the given ring. */
static bool receives_from_ring(const struct sim_node *n, uint64_t ring)
{
    bool is_connected = n->up && n->corosync && !n->watch.off_group;

    return is_connected && n->ring == ring;
}

/* Delivers a message, unless it is delayed or lost in a ring change. */
void group_message(struct sim *sim, const struct sim_event *event)
{
    struct sim_node *n = &sim->node[event->node];
    int sender = (int)event->b;
    struct sim_ring *ring = ring_of(sim, event->node);
    struct protocol_event tick;

    if (!receives_from_ring(n, event->a) || sim->now == n->stale_at)
        return;
    if (n->corosync_stopped || n->frozen) /* Delivered later if the ring survives. */
        n->delay_until = sim->now + 20 * MS;
    bool gap = ring && ring->broken && !ring_connected(sim, event->node, sender);
    if (gap && ring->broken_at && sim->now < ring->broken_at + sim->token)
        n->delay_until = sim->now + 5 * MS; /* It may be retransmitted, and later messages wait. */
    if (sim->now < n->delay_until) {
        sim_again(sim, event, n->delay_until);
        return;
    }
    if (gap)
        return; /* Only nodes in the sender's partition receive it. */
    if (!event->c) {
        watch_event(sim, event->node, &sim->message[event->d]);
        return;
    }
    tick.kind = PROTOCOL_EVENT_MESSAGE;
    tick.node = (uint32_t)sender + 1;
    tick.message.kind = REDIS_MESSAGE_TICK;
    tick.message.tick_ms = event->d;
    watch_event(sim, event->node, &tick);
}

/* Announces that the daemon on `node` has joined or left the group. */
void ring_join_group(struct sim *sim, int node)
{
    struct sim_node *n = &sim->node[node];
    uint64_t at = sim->now + sim_delay(sim, 200, 2 * MS);

    for (int i = 0; i < sim->nodes; i++)
        if (sim->node[i].ring == n->ring && (n->ring_members >> i & 1) && sim->node[i].up)
            sim_at(sim, ring_delivery(sim, i, at), EV_GROUP, i)->a = n->ring;
}

/* Delivers a change of group membership. */
void group_membership(struct sim *sim, const struct sim_event *event)
{
    struct sim_node *n = &sim->node[event->node];
    struct protocol_event input = {.kind = PROTOCOL_EVENT_GROUP};

    if (!receives_from_ring(n, event->a))
        return;
    if (sim->now < n->delay_until) {
        sim_again(sim, event, n->delay_until);
        return;
    }
    n->group_announced = ring_group(sim, n->ring_members);
    watch_members(sim, event->node, n->group_announced, &input.members);
    watch_event(sim, event->node, &input);
}
