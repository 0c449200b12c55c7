// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Models redis-watch, which turns observations of the server, the epoch file and the cluster into
 * protocol events.
 */
#include "sim.h"

#include <stdio.h>
#include <string.h>

#define BUSY_WAKEUPS_MAX 100

uint64_t watch_clock(const struct sim *sim, int node)
{
    const struct sim_node *n = &sim->node[node];
    return (sim->now + n->clock_offset - n->clock_stopped) / MS;
}

/* Converts a mask of nodes to the member list that corosync would report to `node`. */
void watch_members(const struct sim *sim, int node, unsigned mask, struct protocol_members *out)
{
    memset(out, 0, sizeof(*out));
    out->ring = sim->node[node].ring;
    out->quorum = sim->node[node].watch.quorum;
    for (int i = 0; i < sim->nodes; i++)
        if (mask >> i & 1)
            out->id[out->count++] = (uint32_t)i + 1;
}

/* Updates the epoch attribute as redis-watch does. Quorate rings share a node and thus the CIB. */
static void write_cib(struct sim *sim, int node)
{
    struct sim_node *n = &sim->node[node];
    const struct protocol *p = &n->watch.protocol;
    bool due = p->outgoing.epoch != n->epoch_in_cib && protocol_may_publish_epoch(p);

    if (!due) {
        n->epoch_due_at = 0;
    } else if (!n->epoch_due_at) {
        n->epoch_due_at = sim->now + (protocol_is_primary(p) ? 500 * MS : 2 * SECOND);
    } else if (sim->now >= n->epoch_due_at) {
        n->epoch_in_cib = p->outgoing.epoch;
        n->is_in_cib = true;
    }
}

/* Returns true if the event shows `node` that the server of another one is back. */
static bool reports_data_to(const struct sim *sim, const struct protocol_event *event, int node)
{
    if (event->kind != PROTOCOL_EVENT_MESSAGE || event->message.kind != REDIS_MESSAGE_STATE)
        return false;
    if (event->node == (uint32_t)node + 1 || !sim->node[event->node - 1].up)
        return false;
    return event->message.state.server == MEMBER_SERVER_RESPONDING;
}

/* Passes an event to a running daemon's state machine and executes the effects. */
void watch_event(struct sim *sim, int node, struct protocol_event *event)
{
    struct sim_node *n = &sim->node[node];
    struct sim_watch *watch = &n->watch;
    struct protocol_effects effects;

    if (!watch_runs(watch) || !node_runs(n))
        return;
    event->now_ms = watch_clock(sim, node);
    event->unix_s = 86400 + (sim->now + n->wall_clock_ahead) / SECOND;
    uint64_t claimed =
        protocol_newest_timeline(&watch->protocol)->epoch < watch->protocol.claim.epoch
            ? watch->protocol.claim.epoch
            : 0;
    if (event->kind == PROTOCOL_EVENT_MESSAGE && event->message.kind == REDIS_MESSAGE_FORCE &&
        event->message.node == (uint32_t)node + 1)
        n->forced_run = n->server.run;
    if (reports_data_to(sim, event, node))
        sim->node[event->node - 1].written_off = false;
    bool was_in_interim_ring = watch->protocol.interim_ring.lost;
    unsigned was_unfit = watch->protocol.reachability.state.unfit;
    bool was_isolated = watch->protocol.isolation.is_isolated;
    protocol_event(&watch->protocol, event, &effects);
    if (watch->protocol.reachability.state.unfit != was_unfit)
        sim_trace(sim, node, "unfit paths: %#x", watch->protocol.reachability.state.unfit);
    if (watch->protocol.isolation.is_isolated && !was_isolated)
        check_isolation(sim, node);
    if (watch->protocol.interim_ring.lost && !was_in_interim_ring)
        check_interim_ring(sim, node);
    else if (!watch->protocol.interim_ring.lost && was_in_interim_ring)
        sim_trace(sim, node, "leaves the interim ring");
    if (claimed && protocol_newest_timeline(&watch->protocol)->epoch == claimed)
        server_promoted(sim, node);
    check_route(sim, node);
    if (watch->protocol.role.invalid_transition)
        sim_violation(sim, "role transitions", "n%d made an invalid transition to %d", node + 1,
                      watch->protocol.role.state);
    watch->busy_wakeups = event->kind == PROTOCOL_EVENT_WAKE && effects.wake_ms <= event->now_ms + 1
                              ? watch->busy_wakeups + 1
                              : 0;
    if (watch->busy_wakeups > BUSY_WAKEUPS_MAX)
        sim_violation(sim, "no busy loop", "n%d woke up each millisecond", node + 1);
    sim->events++;
    n->current_ring = watch->protocol.ring.current && protocol_quorate(&watch->protocol)
                          ? watch->protocol.ring.number
                          : 0;
    if (watch->protocol.role.state == PROTOCOL_CANCELING)
        n->has_canceled = true;
    if (n->promoted && !n->has_canceled) /* A probe can do this too. */
        protocol_confirm_promotion(&watch->protocol);
    n->promoted_early = watch->protocol.early.promoted;
    if (n->promoted_early)
        n->promoted_run = n->server.run;
    for (size_t i = 0; i < effects.count; i++)
        effect_execute(sim, node, &effects.effect[i]);
    write_cib(sim, node);
    startup_write_cib(sim, node);
    gate_after_event(sim, node);
    uint64_t wake = effects.wake_ms == UINT64_MAX
                        ? sim->now + SECOND
                        : effects.wake_ms * MS - n->clock_offset + n->clock_stopped;
    if (wake <= sim->now)
        wake = sim->now + 1;
    sim_wake(sim, wake, node);
}

static void list_nodes(const struct sim *sim, struct protocol_config *config)
{
    for (int i = 0; i < sim->nodes; i++) {
        if (sim->node[i].removed)
            continue;

        struct protocol_node *listed = sim_is_proxy(sim, i)
                                           ? &config->proxies[config->proxy_count++]
                                           : &config->nodes[config->node_count++];

        listed->id = (uint32_t)i + 1;
        snprintf(listed->name, sizeof(listed->name), "n%d", i + 1);
    }
}

/* Starts a daemon, which then loads its epoch file, polls Redis and joins the CPG group. */
void watch_start(struct sim *sim, int node)
{
    struct sim_node *n = &sim->node[node];
    struct sim_watch *watch = &n->watch;
    bool was_promoted = n->promoted || n->promoted_early;
    bool is_promoted_process = n->server.up && n->promoted_run == n->server.run;
    struct protocol_config config = {.self = (uint32_t)node + 1,
                                     .down_after_ms = 1000,
                                     .upstream = standby_parameter(sim, node),
                                     .node_down_after_ms = (uint32_t)(sim->node_down_after / MS),
                                     .startup_wait_ms = (uint32_t)(sim->startup_wait / MS),
                                     .session =
                                         sim->no_heartbeats >> node & 1 ? 0 : sim_random(sim),
                                     .synchronous = sim->vip.uses_gate,
                                     .has_equal_votes = !sim->device,
                                     .priority = n->server.priority,
                                     .ring_change_ms = (uint32_t)(sim->ring_change / MS),
                                     .requires_quorum = sim->requires_quorum,
                                     .was_promoted_early = n->promoted_early && n->server.up,
                                     .was_primary = was_promoted && is_promoted_process,
                                     .current_ring = n->current_ring};
    uint64_t generation = watch->generation + 1;

    list_nodes(sim, &config);
    if (watch->frozen_until > sim->now) {
        n->stale_at = watch->frozen_until + 1;
        ring_catch_up(sim, node);
    }
    memset(watch, 0, sizeof(*watch));
    watch->generation = generation;
    watch->running = true;
    watch->joined_at = sim->now;
    watch->quorum = (uint32_t)sim->quorum;
    n->server.replied_at = sim->now;
    if (check_is_of_no_epoch(sim, n->server.stream)) /* The previous daemon's knowledge is lost. */
        n->server.found_at = 0;
    protocol_init(&watch->protocol, &config);
    sim_trace(sim, node, "watch starts");
    struct protocol_event event;
    if (!sim_is_proxy(sim, node)) {
        sim_at(sim, sim->now + sim_delay(sim, MS, 100 * MS), EV_WATCH_LOAD, node)->a = generation;
        sim_at(sim, sim->now + MS, EV_WATCH_POLL, node)->a = generation;
    }
    if (config.session) /* The session also sets the phase of the probes. */
        sim_at(sim, sim->now + config.session % SECOND, EV_PROBE, node)->a = generation;
    if (!n->corosync || !n->ring)
        return;
    event = (struct protocol_event){.kind = PROTOCOL_EVENT_QUORUM}; /* Quorum is reported first. */
    event.ring = n->ring;
    event.quorate = n->quorate;
    event.stayed = 0;
    watch_event(sim, node, &event);
    event = (struct protocol_event){.kind = PROTOCOL_EVENT_RING};
    watch_members(sim, node, n->ring_members, &event.members);
    watch_event(sim, node, &event);
    ring_join_group(sim, node);
}

/* Kills the daemon, which invalidates its pending events and changes the CPG group. */
void watch_end(struct sim *sim, int node)
{
    struct sim_watch *watch = &sim->node[node].watch;

    if (!watch->running)
        return;
    watch->running = watch->frozen = false;
    watch->generation++;
    watch->ended_at = sim->now;
    sim_trace(sim, node, "watch ends");
    ring_join_group(sim, node);
}

/* Breaks the connection to the server. Some pending commands arrive, but no replies do. */
void watch_reset(struct sim *sim, int node)
{
    struct sim_watch *watch = &sim->node[node].watch;

    watch->connected_to = 0;
    watch->unanswered = watch->command_count = sim_below(sim, watch->command_count + 1);
}

/* Returns true if the command changes a setting, whose execution the protocol waits for. */
static bool needs_confirmation(enum protocol_effect_kind kind)
{
    return kind == PROTOCOL_EFFECT_PAUSE || kind == PROTOCOL_EFFECT_RESUME ||
           kind == PROTOCOL_EFFECT_MIN_REPLICAS;
}

/* Lets the server execute the daemon's oldest pending command. The reply may be lost. */
static void execute_command(struct sim *sim, int node)
{
    struct sim_watch *watch = &sim->node[node].watch;
    bool done;

    if (!watch->command_count)
        return;
    if (!server_runs(sim, node)) { /* The command waits in the socket. */
        if (!sim->node[node].server.up)
            watch->command_count = 0;
        else
            sim_at(sim, sim->now + sim_delay(sim, MS, 10 * MS), EV_COMMAND, node)->a =
                watch->generation;
        return;
    }
    struct protocol_effect command = watch->commands[watch->command_head];
    bool lost = watch->command_run[watch->command_head] != sim->node[node].server.run;
    watch->command_head = (watch->command_head + 1) % SIM_COMMANDS;
    watch->command_count--;
    if (lost)
        return; /* The command was for a previous process. */
    server_command(sim, node, &command, &done);
    if (watch->unanswered) {
        watch->unanswered--;
        return;
    }
    if (sim->now < sim->node[node].server.flaky_until && sim_chance(sim, 30)) {
        watch_reset(sim, node);
        return;
    }
    watch->last_command = command.order;
    if (done && needs_confirmation(command.kind)) {
        struct protocol_event event = {.kind = PROTOCOL_EVENT_CONFIRMED, .number = command.order};
        watch_event(sim, node, &event);
    }
    sim_at(sim, sim->now + sim_delay(sim, 100, 500), EV_INFO, node)->a = watch->generation;
}

/* Delivers the reply to INFO, if the daemon is connected and the server responds. */
static void deliver_snapshot(struct sim *sim, int node)
{
    struct sim_node *n = &sim->node[node];
    struct protocol_event event;

    if (!server_runs(sim, node) || n->watch.connected_to != n->server.run)
        return;
    n->server.replied_at = sim->now;
    if (n->server.script) { /* A -BUSY reply shows only that it is alive. */
        watch_event(sim, node, &(struct protocol_event){.kind = PROTOCOL_EVENT_SERVER_BUSY});
        return;
    }
    event.kind = PROTOCOL_EVENT_SNAPSHOT;
    server_snapshot(sim, node, &event.snapshot);
    event.snapshot.order = n->watch.last_command;
    if (n->server.manual && !n->server.found_at)
        n->server.found_at = sim->now;
    watch_event(sim, node, &event);
}

/*
 * Reports Sentinel's view of a local primary, one to two seconds late, in schedules that have
 * Sentinel. Sentinel treats -BUSY as no response.
 */
static void poll_sentinel(struct sim *sim, int node)
{
    struct sim_node *n = &sim->node[node];
    struct sim_watch *watch = &n->watch;
    struct protocol_event event = {.kind = PROTOCOL_EVENT_WITNESS};
    int reachable = 0;

    if (!sim->sentinel || !watch->running)
        return;
    for (int i = 0; i < sim->nodes; i++)
        reachable += i == node || redis_connected(sim, i, node);
    if (n->server.role != MEMBER_ROLE_PRIMARY)
        event.answer = MEMBER_ANSWER_UNKNOWN;
    else if (!server_runs(sim, node) || n->server.script || reachable < sim_majority(sim))
        event.answer = MEMBER_ANSWER_NO;
    else if (watch->sentinel_reported == MEMBER_ANSWER_NO)
        event.answer = MEMBER_ANSWER_YES;
    if (event.answer != watch->sentinel_sees)
        watch->sentinel_at = sim->now + SECOND + sim->now / MS * 7919 % 1000 * MS;
    watch->sentinel_sees = event.answer;
    if (watch->sentinel_reported == event.answer || sim->now < watch->sentinel_at)
        return;
    watch->sentinel_reported = event.answer;
    sim_trace(sim, node, "Sentinel's quorum: answer %d", event.answer);
    watch_event(sim, node, &event);
}

/* Restarts a daemon that depends on the node list, as redis-watch does, if that has changed. */
static void reload_node_list(struct sim *sim, int node)
{
    const struct protocol *p = &sim->node[node].watch.protocol;

    bool needs_list =
        p->election.rank.verdict == RANK_BLOCKED || sim->vip.uses_gate || p->config.upstream;

    if (!needs_list || (int)p->config.node_count == sim->listed)
        return;
    watch_end(sim, node);
    sim_at(sim, sim->now + sim_delay(sim, 10 * MS, 60 * MS), EV_WATCH_RESTART, node);
}

/* Connects the daemon to the running server process, which may refuse. */
static void connect_server(struct sim *sim, int node)
{
    struct sim_node *n = &sim->node[node];

    bool refuses = sim->now < n->server.refuses_until;

    if (n->watch.connected_to == n->server.run || (n->watch.unanswered && n->watch.command_count))
        return;
    n->watch.unanswered = 0;
    n->server.replied_at = sim->now;
    n->watch.connected_to = refuses ? 0 : n->server.run;
    watch_event(sim, node,
                &(struct protocol_event){.kind = refuses ? PROTOCOL_EVENT_SERVER_REFUSES
                                                         : PROTOCOL_EVENT_CONNECTED});
}

/* Reports the server's state or silence to the protocol, and schedules the next poll. */
static void poll_server(struct sim *sim, int node)
{
    struct sim_node *n = &sim->node[node];
    uint64_t silent = sim->now - n->server.replied_at;

    if (!n->server.up) {
        struct protocol_event event = {.kind = PROTOCOL_EVENT_SERVER_GONE};
        n->server.replied_at = sim->now;
        watch_event(sim, node, &event);
    } else if (server_runs(sim, node) && n->false_silence_until <= sim->now) {
        connect_server(sim, node);
        deliver_snapshot(sim, node);
    } else if (silent >= 300 * MS || n->false_silence_until > sim->now) {
        struct protocol_event event = {.kind = PROTOCOL_EVENT_SERVER_SILENT};
        event.silent_ms = silent / MS;
        event.awaits_disk = n->server.hung && sim->now < n->disk_stalls_until;
        if (n->false_silence_until > sim->now)
            event.silent_ms = 3000;
        watch_event(sim, node, &event);
    }
    poll_sentinel(sim, node);
    reload_node_list(sim, node);
    bool often = silent > 300 * MS;
    sim_at(sim, sim->now + (often ? 100 * MS : 300 * MS), EV_WATCH_POLL, node)->a =
        n->watch.generation;
}

/* Delivers SIGSTOP, SIGCONT or SIGKILL, unless the target process has exited. */
static void deliver_signal(struct sim *sim, const struct sim_event *event)
{
    struct sim_server *server = &sim->node[event->node].server;

    if (!server->up || server->run != event->c)
        return;
    sim_trace(sim, event->node, "signal %d", (int)event->b);
    if (event->b == PROTOCOL_EFFECT_STOP)
        server->stopped = true;
    else if (event->b == PROTOCOL_EFFECT_CONTINUE) {
        server->stopped = false;
        server->responsive_since = server->replied_at = sim->now;
    } else {
        check_kill(sim, event->node);
        server_end(sim, event->node, false, false);
    }
}

/* Shows the gate which epochs have ended on disk, and then reads its watermark. */
static struct quorum_position read_watermark(struct sim_node *n)
{
    n->watermark.ended = protocol_ended_in(&n->disk);
    return n->watermark.position;
}

/* Completes a write of the epoch file and reports success or failure. */
static void on_file_written(struct sim *sim, const struct sim_event *event)
{
    struct sim_node *n = &sim->node[event->node];
    struct protocol_event input = {.kind = PROTOCOL_EVENT_FILE,
                                   .number = sim->now >= n->file_fails_until};

    if (input.number)
        n->disk = n->watch.protocol.file.writing;
    input.watermark = read_watermark(n);
    watch_event(sim, event->node, &input);
}

static void on_disk_probed(struct sim *sim, int node)
{
    const struct sim_node *n = &sim->node[node];
    struct protocol_event input = {.kind = PROTOCOL_EVENT_DISK_PROBED,
                                   .number =
                                       sim->now >= n->file_fails_until && !n->server.disk_full};

    watch_event(sim, node, &input);
}

/* Reports to a witness whether the suspected server responded to its probe. */
static void on_probe_result(struct sim *sim, const struct sim_event *event)
{
    int of = (int)event->b - 1;
    struct protocol_event input = {.kind = PROTOCOL_EVENT_WITNESS, .suspect = (uint32_t)event->b};
    bool reached = network_connects(sim, event->node, of, SERVICE_REDIS) && server_runs(sim, of);

    input.answer = reached ? MEMBER_ANSWER_YES : MEMBER_ANSWER_NO;
    if (!network_connects(sim, event->node, of, SERVICE_REDIS) || !node_runs(&sim->node[of]))
        input.port = PROTOCOL_PORT_UNREACHABLE;
    else if (!sim->node[of].server.up)
        input.port = PROTOCOL_PORT_CLOSED;
    watch_event(sim, event->node, &input);
}

/* Reschedules an event for a frozen daemon or node. Returns true if it did. */
static bool defer_if_frozen(struct sim *sim, const struct sim_event *event)
{
    const struct sim_node *n = &sim->node[event->node];

    if (!n->watch.running || !(n->watch.frozen || n->frozen))
        return false;
    uint64_t until = n->watch.frozen ? n->watch.frozen_until : n->frozen_until;
    uint64_t awake = until > sim->now ? until + 1 : sim->now + MS;
    if (event->kind == EV_WATCH_WAKE)
        sim_wake(sim, awake, event->node);
    else
        sim_again(sim, event, awake);
    return true;
}

/* Delivers the epoch file, merged with any newer epochs in the CIB. */
static void load_record(struct sim *sim, int node)
{
    struct protocol_event event = {.kind = PROTOCOL_EVENT_RECORD, .record = sim->node[node].disk};
    struct protocol_record *record = &event.record;

    event.watermark = read_watermark(&sim->node[node]);
    for (int i = 0; i < sim->nodes && !sim->stale_cib; i++) {
        uint32_t id = (uint32_t)i + 1;
        size_t at = 0;
        while (at < record->holder_count && record->holders[at].node != id)
            at++;
        uint64_t epoch = sim->node[i].epoch_in_cib;
        bool is_recorded = at < record->holder_count && record->holders[at].epoch >= epoch;
        if (!sim->node[i].is_in_cib || sim->node[i].removed || is_recorded)
            continue;
        record->holders[at] = (struct redis_holder){.node = id, .epoch = epoch};
        record->holder_count += at == record->holder_count;
    }
    for (int i = 0; i < sim->nodes && !sim->stale_cib; i++)
        protocol_merge_disconnected(&event.record, &sim->node[i].startup.in_cib);
    watch_event(sim, node, &event);
}

/* Handles an event that is valid only for the daemon instance that caused it. */
static void own_event(struct sim *sim, const struct sim_event *event)
{
    const struct sim_watch *watch = &sim->node[event->node].watch;

    if (!watch->running || event->a != watch->generation)
        return;
    switch ((int)event->kind) {
    case EV_WATCH_LOAD:
        load_record(sim, event->node);
        break;
    case EV_WATCH_POLL:
        poll_server(sim, event->node);
        break;
    case EV_COMMAND:
        execute_command(sim, event->node);
        break;
    case EV_INFO:
        deliver_snapshot(sim, event->node);
        break;
    case EV_SIGNAL:
        deliver_signal(sim, event);
        break;
    case EV_FILE:
        on_file_written(sim, event);
        break;
    case EV_DISK_PROBED:
        on_disk_probed(sim, event->node);
        break;
    case EV_SET_ASIDE:
        startup_set_aside(sim, event);
        break;
    case EV_WITNESS:
        on_probe_result(sim, event);
        break;
    case EV_LINKS:
        ring_event(sim, event);
        break;
    case EV_PROBE:
        probe_event(sim, event);
        break;
    case EV_PLAN:
        pacemaker_query_reply(sim, event);
        break;
    }
}

/* Restarts the daemon, unless its node has failed or it is already running. */
static void restart_daemon(struct sim *sim, int node)
{
    struct sim_node *n = &sim->node[node];

    if (n->up && n->frozen)
        sim_at(sim, sim->now + 50 * MS, EV_WATCH_RESTART, node);
    else if (n->up && !n->watch.running)
        watch_start(sim, node);
}

/*
 * Returns true if the daemon is connected to the running process. Even after an immediate restart,
 * it first sees the old process exit.
 */
static bool knows_server(const struct sim_node *n)
{
    return n->server.up && n->watch.connected_to == n->server.run;
}

/* Handles an event that concerns the daemon. Returns false for any other kind. */
bool watch_sim_event(struct sim *sim, const struct sim_event *event)
{
    struct protocol_event input;

    switch ((int)event->kind) {
    case EV_WATCH_WAKE:
        input.kind = PROTOCOL_EVENT_WAKE;
        if (!defer_if_frozen(sim, event))
            watch_event(sim, event->node, &input);
        return true;
    case EV_MESSAGE:
    case EV_RING:
    case EV_QUORUM:
    case EV_GROUP:
    case EV_GROUP_REJOIN:
        if (!defer_if_frozen(sim, event))
            ring_event(sim, event);
        return true;
    case EV_DATAGRAM:
        if (!defer_if_frozen(sim, event))
            datagram_arrives(sim, event);
        return true;
    case EV_GONE:
        input.kind = PROTOCOL_EVENT_SERVER_GONE;
        if (!defer_if_frozen(sim, event) && !knows_server(&sim->node[event->node]))
            watch_event(sim, event->node, &input);
        return true;
    case EV_WATCH_LOAD:
    case EV_WATCH_POLL:
    case EV_COMMAND:
    case EV_INFO:
    case EV_SIGNAL:
    case EV_FILE:
    case EV_DISK_PROBED:
    case EV_SET_ASIDE:
    case EV_WITNESS:
    case EV_LINKS:
    case EV_PLAN:
    case EV_PROBE:
        if (!defer_if_frozen(sim, event))
            own_event(sim, event);
        return true;
    case EV_WATCH_RESTART:
        restart_daemon(sim, event->node);
        return true;
    }
    return false;
}
