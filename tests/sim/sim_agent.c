// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Models the resource agent's start, stop, promote and demote actions.
 */
#include "sim.h"

/* Reports the result of the running action to Pacemaker. */
static void finish_action(struct sim *sim, int node, bool success)
{
    struct sim_node *n = &sim->node[node];
    enum sim_act act = n->act;

    if (act == ACT_NONE)
        return;
    sim_trace(sim, node, "agent: act %d %s", act, success ? "done" : "FAILED");
    n->act = ACT_NONE;
    n->act_token++;
    n->demotes = !success && act == ACT_PROMOTE; /* on-fail=demote */
    if (!success) {
        n->failed = !n->demotes;
    } else if (act == ACT_START) {
        n->started = true;
        n->failed = n->promoted = false;
    } else if (act == ACT_STOP) {
        n->started = n->promoted = n->failed = false;
    } else {
        n->promoted = act == ACT_PROMOTE;
        n->promoted_run = n->server.run;
    }
    pacemaker_kick(sim, node);
}

/* Schedules the next step of the running action. */
static void step_later(struct sim *sim, int node, uint64_t delay)
{
    sim_at(sim, sim->now + delay, EV_ACT_STEP, node)->a = sim->node[node].act_token;
}

/* Records, before a stop, that a server which has loaded may have changed its files. */
static void clear_clean_mark(struct sim_server *server)
{
    server->saved = server->saved && server->loading;
}

/* Sends a request to the node's daemon. */
static void request(struct sim *sim, int node, enum protocol_request request, uint64_t deadline)
{
    struct protocol_event event = {.kind = PROTOCOL_EVENT_REQUEST};

    event.request = request;
    event.deadline_ms = watch_clock(sim, node) + deadline / MS;
    event.fenced = sim->fencing && !sim->requires_quorum;
    watch_event(sim, node, &event);
}

/* Delivers the daemon's reply to the agent action that is waiting for it. */
void pacemaker_reply(struct sim *sim, int node, const struct protocol_effect *effect)
{
    struct sim_node *n = &sim->node[node];

    sim_trace(sim, node, "reply %d (act %d)", effect->result, n->act);
    if (n->act == ACT_NONE || n->act == ACT_START || n->act_step != 1)
        return;
    n->act_step = 2;
    n->act_result = effect->result;
    step_later(sim, node, sim_delay(sim, 100, MS));
}

/* Starts the server and its daemon, unless they are running. */
static void start_server(struct sim *sim, int node)
{
    struct sim_node *n = &sim->node[node];

    if (!n->server.up)
        server_start(sim, node);
    if (!n->watch.running)
        watch_start(sim, node);
}

/* Demotes the server when the daemon cannot, restarting it if necessary. */
static void demote_without_daemon(struct sim *sim, int node)
{
    struct sim_node *n = &sim->node[node];
    bool daemon_responds = n->watch.running && !n->watch.frozen;
    bool reported_hung = daemon_responds && protocol_may_kill(&n->watch.protocol);

    /* As in redis_demote_hung(), this also kills a server that has just recovered. */
    if (n->server.up && (reported_hung || !server_runs(sim, node)))
        server_end(sim, node, false, false);
    else if (n->server.up && n->server.script)
        server_end(sim, node, false, false);
    else if (n->server.up && sim->now < n->server.refuses_until)
        server_end(sim, node, true, false); /* The agent is refused too and uses SIGTERM. */
    else if (n->server.up)
        server_seal(sim, node);
    if (!n->server.up)
        server_start(sim, node);
}

/* Starts an action. */
void agent_begin(struct sim *sim, int node, enum sim_act act)
{
    struct sim_node *n = &sim->node[node];
    bool watch = n->watch.running && n->server.up;
    uint64_t late = 5 * SECOND + 2 * sim->ring_change; /* Two rings may fail in a row. */

    n->act = act;
    n->has_canceled = false;
    n->act_token++;
    n->act_step = 1;
    n->act_deadline = sim->now + late + SECOND;
    n->act_stopped = n->clock_stopped;
    sim_trace(sim, node, "agent: act %d begins", act);
    step_later(sim, node, act == ACT_STOP ? 2500 * MS : late);
    switch (act) {
    case ACT_NONE:
        break;
    case ACT_START:
        start_server(sim, node);
        finish_action(sim, node, true);
        break;
    case ACT_STOP:
        clear_clean_mark(&n->server);
        if (watch)
            request(sim, node, PROTOCOL_REQUEST_STOP, 2 * SECOND);
        else
            step_later(sim, node, MS);
        break;
    case ACT_DEMOTE:
        if (watch)
            request(sim, node, PROTOCOL_REQUEST_DEMOTE, 3 * SECOND);
        else
            step_later(sim, node, MS);
        break;
    case ACT_PROMOTE:
        if (watch)
            request(sim, node, PROTOCOL_REQUEST_PROMOTE, late - SECOND);
        else
            finish_action(sim, node, false); /* Promotion requires the daemon. */
        break;
    }
}

/* Announces a stop and never performs it, like an interrupted agent. */
void agent_abandon(struct sim *sim, int node)
{
    struct sim_node *n = &sim->node[node];

    if (n->act != ACT_NONE || !n->watch.running || !n->server.up)
        return;
    clear_clean_mark(&n->server);
    request(sim, node, PROTOCOL_REQUEST_STOP, 2 * SECOND);
}

/* Continues an action after the daemon has replied or timed out. */
void agent_step(struct sim *sim, const struct sim_event *event)
{
    int node = event->node;
    struct sim_node *n = &sim->node[node];

    if (n->act == ACT_NONE || event->a != n->act_token || !n->up)
        return;
    if (n->frozen) {
        uint64_t stoppage = n->clock_stops ? n->frozen_until - n->frozen_at : 0;
        n->act_stopped = n->clock_stopped + stoppage;
        step_later(sim, node, stoppage ? stoppage : 100 * MS);
        return;
    }
    if (n->clock_stopped > n->act_stopped) { /* The deadline is on the clock that stopped. */
        step_later(sim, node, n->clock_stopped - n->act_stopped);
        n->act_stopped = n->clock_stopped;
        return;
    }
    bool answered = n->act_step == 2;
    switch (n->act) {
    case ACT_NONE:
    case ACT_START:
        finish_action(sim, node, true);
        break;
    case ACT_STOP:
        /* SHUTDOWN is retried until the AOF is complete. One stop in ten times out. */
        if (server_runs(sim, node) && sim->now < n->server.aof_complete_at &&
            !sim_chance(sim, 10)) {
            step_later(sim, node, n->server.aof_complete_at - sim->now);
            return;
        }
        /* A script blocks SHUTDOWN and SIGTERM until the agent sends SIGKILL. */
        server_end(sim, node, server_runs(sim, node) && !n->server.script, false);
        if (n->watch.running && !n->watch.frozen && protocol_has_source(&n->watch.protocol))
            n->server.source_until = sim->now + 5 * SECOND;
        watch_end(sim, node);
        gate_end(sim, node);
        finish_action(sim, node, true);
        break;
    case ACT_DEMOTE:
        if (!answered || n->act_result)
            demote_without_daemon(sim, node);
        finish_action(sim, node, true);
        break;
    case ACT_PROMOTE:
        finish_action(sim, node, answered && !n->act_result);
        break;
    }
}
