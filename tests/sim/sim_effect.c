// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Executes the protocol's effects on the simulated environment, each with a random delay.
 */
#include "sim.h"

/* Queues a command on the connection to the server. */
static void queue_command(struct sim *sim, int node, const struct protocol_effect *effect)
{
    struct sim_watch *watch = &sim->node[node].watch;

    if (watch->command_count == SIM_COMMANDS || !watch->connected_to)
        return;
    size_t slot = (watch->command_head + watch->command_count++) % SIM_COMMANDS;
    watch->commands[slot] = *effect;
    watch->command_run[slot] = watch->protocol.server.snapshot.run;
    uint64_t at = sim->now + sim_delay(sim, 100, MS);
    if (at <= watch->command_at)
        at = watch->command_at + 1;
    watch->command_at = at;
    sim_at(sim, at, EV_COMMAND, node)->a = watch->generation;
}

static void write_file(struct sim *sim, int node, enum sim_event_kind completion)
{
    struct sim_watch *watch = &sim->node[node].watch;
    uint64_t length = sim_delay(sim, MS, 12 * MS) + sim_below(sim, sim->slow_file);

    if (sim->now < sim->node[node].disk_is_slow_until)
        length += 600 * MS;
    if (sim->now < sim->node[node].disk_stalls_until)
        length += sim->node[node].disk_stalls_until - sim->now;
    sim_at(sim, sim->now + length, completion, node)->a = watch->generation;
}

static void set_aside(struct sim *sim, int node, uint64_t epoch)
{
    struct sim_event *event =
        sim_at(sim, sim->now + sim_delay(sim, MS, 500 * MS), EV_SET_ASIDE, node);

    event->a = sim->node[node].watch.generation;
    event->b = epoch;
}

/* Schedules the reply to an INFO, link or witness query. */
static void schedule_query(struct sim *sim, int node, const struct protocol_effect *effect)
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

/* Applies one effect of the protocol to the models, as redis-watch does to the real system. */
void effect_execute(struct sim *sim, int node, const struct protocol_effect *effect)
{
    struct sim_watch *watch = &sim->node[node].watch;
    /* A different process may be running by now. */
    uint64_t at, known = watch->protocol.server.snapshot.run;
    struct sim_event *event;

    switch (effect->kind) {
    case PROTOCOL_EFFECT_SEAL:
    case PROTOCOL_EFFECT_REPLICATE:
    case PROTOCOL_EFFECT_PROMOTE:
    case PROTOCOL_EFFECT_PAUSE:
    case PROTOCOL_EFFECT_RESUME:
    case PROTOCOL_EFFECT_MIN_REPLICAS:
    case PROTOCOL_EFFECT_DROP_CLIENTS:
        sim_trace(sim, node, "command %llu kind %d node %u number %llu",
                  (unsigned long long)effect->order, effect->kind, effect->node,
                  (unsigned long long)effect->number);
        sim_hash_action(sim, node, effect->kind, effect->node ^ effect->number << 8);
        if (effect->kind == PROTOCOL_EFFECT_PAUSE)
            check_pause(sim, node);
        if (effect->kind == PROTOCOL_EFFECT_PROMOTE) {
            loss_record_decision(sim, node);
            fault_on_promotion(sim, node);
        }
        queue_command(sim, node, effect);
        break;
    case PROTOCOL_EFFECT_STOP:
    case PROTOCOL_EFFECT_CONTINUE:
    case PROTOCOL_EFFECT_KILL:
        sim_hash_action(sim, node, effect->kind, 0);
        at = sim->now + sim_delay(sim, 50, 500);
        /* Signals arrive in order. */
        watch->signal_at = at > watch->signal_at ? at : watch->signal_at;
        event = sim_at(sim, watch->signal_at, EV_SIGNAL, node);
        event->a = watch->generation;
        event->b = effect->kind;
        event->c = known > PROTOCOL_RUN_UNKNOWN ? known : sim->node[node].server.run;
        break;
    case PROTOCOL_EFFECT_POLL_SERVER:
    case PROTOCOL_EFFECT_POLL_LINKS:
    case PROTOCOL_EFFECT_PING_SUSPECT:
        schedule_query(sim, node, effect);
        break;
    case PROTOCOL_EFFECT_QUERY_SCHEDULER:
        pacemaker_query(sim, node, effect->number);
        break;
    case PROTOCOL_EFFECT_WRITE_FILE:
        write_file(sim, node, EV_FILE);
        break;
    case PROTOCOL_EFFECT_PROBE_DISK:
        write_file(sim, node, EV_DISK_PROBED);
        break;
    case PROTOCOL_EFFECT_SET_ASIDE:
        set_aside(sim, node, effect->number);
        break;
    case PROTOCOL_EFFECT_SEND_STATE:
        ring_send_state(sim, node, &watch->protocol.outgoing);
        break;
    case PROTOCOL_EFFECT_SEND_HEARTBEATS:
        datagram_send(sim, node);
        break;
    case PROTOCOL_EFFECT_TICK:
    case PROTOCOL_EFFECT_PROBE_RING:
        ring_tick(sim, node, watch_clock(sim, node));
        break;
    case PROTOCOL_EFFECT_SCORE:
        sim_hash_action(sim, node, effect->kind, (uint64_t)effect->score);
        pacemaker_score(sim, node, effect->score);
        break;
    case PROTOCOL_EFFECT_REPLY:
        pacemaker_reply(sim, node, effect);
        break;
    }
}
