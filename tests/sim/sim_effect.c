// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * What the protocol wants, carried out on a simulated server, file, bus and cluster; each with its
 * delay.
 */
#include "sim.h"

static void give_order(struct sim *sim, int node, const struct protocol_effect *effect)
{
    struct sim_watch *watch = &sim->node[node].watch;

    if (watch->order_count == SIM_ORDERS || !watch->connected_to)
        return;
    size_t slot = (watch->order_head + watch->order_count++) % SIM_ORDERS;
    watch->orders[slot] = *effect;
    watch->order_run[slot] = watch->protocol.server.snapshot.run;
    uint64_t at = sim->now + sim_delay(sim, 100, MS);
    if (at <= watch->order_at)
        at = watch->order_at + 1;
    watch->order_at = at;
    sim_at(sim, at, EV_ORDER, node)->a = watch->generation;
}

static void write_file(struct sim *sim, int node)
{
    struct sim_watch *watch = &sim->node[node].watch;
    uint64_t length = sim_delay(sim, MS, 12 * MS) + sim_below(sim, sim->slow_file);

    sim_at(sim, sim->now + length, EV_FILE, node)->a = watch->generation;
}

static void ask(struct sim *sim, int node, const struct protocol_effect *effect)
{
    bool server = effect->kind == PROTOCOL_EFFECT_POLL_SERVER;
    bool links = effect->kind == PROTOCOL_EFFECT_POLL_LINKS;
    uint64_t delay = server  ? sim_delay(sim, 200, MS)
                     : links ? sim_delay(sim, MS, 5 * MS)
                             : sim_delay(sim, MS, 300 * MS);
    struct sim_event *event = sim_at(sim, sim->now + delay,
                                     server  ? EV_INFO
                                     : links ? EV_LINKS
                                             : EV_WITNESS,
                                     node);

    event->a = sim->node[node].watch.generation;
    event->b = effect->node;
}

void effect_carry_out(struct sim *sim, int node, const struct protocol_effect *effect)
{
    struct sim_watch *watch = &sim->node[node].watch;
    uint64_t at, known = watch->protocol.server.snapshot.run; /* another may run by now */
    struct sim_event *event;

    switch (effect->kind) {
    case PROTOCOL_EFFECT_SEAL:
    case PROTOCOL_EFFECT_REPLICATE:
    case PROTOCOL_EFFECT_PROMOTE:
    case PROTOCOL_EFFECT_PAUSE:
    case PROTOCOL_EFFECT_RESUME:
    case PROTOCOL_EFFECT_MIN_REPLICAS:
    case PROTOCOL_EFFECT_DROP_CLIENTS:
        sim_trace(sim, node, "order %llu kind %d node %u number %llu",
                  (unsigned long long)effect->order, effect->kind, effect->node,
                  (unsigned long long)effect->number);
        sim_note_deed(sim, node, effect->kind, effect->node ^ effect->number << 8);
        if (effect->kind == PROTOCOL_EFFECT_PAUSE)
            check_pause(sim, node);
        give_order(sim, node, effect);
        break;
    case PROTOCOL_EFFECT_STOP:
    case PROTOCOL_EFFECT_CONTINUE:
    case PROTOCOL_EFFECT_KILL:
        sim_note_deed(sim, node, effect->kind, 0);
        at = sim->now + sim_delay(sim, 50, 500);
        watch->signal_at = at > watch->signal_at ? at : watch->signal_at; /* they come in order */
        event = sim_at(sim, watch->signal_at, EV_SIGNAL, node);
        event->a = watch->generation;
        event->b = effect->kind;
        event->c = known > PROTOCOL_UNSEEN ? known : sim->node[node].server.run;
        break;
    case PROTOCOL_EFFECT_POLL_SERVER:
    case PROTOCOL_EFFECT_POLL_LINKS:
    case PROTOCOL_EFFECT_PING_SUSPECT:
        ask(sim, node, effect);
        break;
    case PROTOCOL_EFFECT_QUERY_SCHEDULER:
        pacemaker_ask(sim, node, effect->number);
        break;
    case PROTOCOL_EFFECT_WRITE_FILE:
        write_file(sim, node);
        break;
    case PROTOCOL_EFFECT_SEND_STATE:
        ring_tell(sim, node, &watch->protocol.outgoing);
        break;
    case PROTOCOL_EFFECT_TICK:
        ring_tick(sim, node, watch_clock(sim, node));
        break;
    case PROTOCOL_EFFECT_SCORE:
        sim_note_deed(sim, node, effect->kind, (uint64_t)effect->score);
        pacemaker_score(sim, node, effect->score);
        break;
    case PROTOCOL_EFFECT_REPLY:
        pacemaker_reply(sim, node, effect);
        break;
    }
}
