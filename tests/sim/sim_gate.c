// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Models redis-gate around the real barrier and recorder, in synchronous schedules.
 *
 * Each write also counts as sent through its server's gate without WAIT, provided that the gate
 * admits clients. A client also reads through every gate at each poll.
 */
#include "sim.h"

#include "lib/ha/protocol/core/core.h"
#include <string.h>
#include <sys/param.h>

#define POLL_INTERVAL  (100 * MS)
#define FAULT_POLLS    200    /* A gate fails once in this many polls. */
#define HUNG_LIMIT     SECOND /* Its daemon kills a gate that takes no orders for this long. */
#define SETTLE_TIME    SECOND /* By then, a sync has ended, and its watermark is firm. */
#define RECOVERY_LIMIT (3 * SECOND)

static uint64_t draw(struct sim *sim, uint64_t limit)
{
    uint64_t random = sim->random, value;

    sim->random = sim->gate_random;
    value = sim_below(sim, limit);
    sim->gate_random = sim->random;
    sim->random = random;
    return value;
}

/* Returns the arrival time of a message. A few take long enough for a failover to overtake them. */
static uint64_t draw_arrival(struct sim *sim)
{
    bool is_slow = !sim->healed && draw(sim, 16) == 0;

    return sim->now + 50 + draw(sim, is_slow ? 300 * MS : 2 * MS);
}

static bool gate_runs(const struct sim *sim, int node)
{
    const struct sim_gate *gate = &sim->node[node].gate;

    return gate->running && sim->now >= gate->frozen_until && node_runs(&sim->node[node]);
}

/* Suspends a running gate, but not beyond the end of all faults. */
static void freeze(struct sim *sim, int node)
{
    uint64_t length = draw(sim, 6 * SECOND);

    if (!gate_runs(sim, node) || sim->now + length > sim->heal_at)
        return;
    sim_trace(sim, node, "gate freezes for %.3f s", (double)length / 1e6);
    sim->node[node].gate.frozen_until = sim->now + length;
}

/* ---- Clients ---- */

static void discard_replies(struct sim_gate *gate)
{
    gate->first = gate->unread = gate->end;
    gate->stale_ticket = 0;
}

/* Passes a write that the server has just executed to its gate, which reads the reply later. */
void gate_observe_write(struct sim *sim, uint32_t number)
{
    int node = sim->write[number].server;
    struct sim_gate *gate = &sim->node[node].gate;

    if (!gate_runs(sim, node) || !gate->barrier.has_session || gate->barrier.is_stalled)
        return;
    if (sim_is_durable(sim))
        sim->write[number].on_disk_at[node] = sim->node[node].server.aof_complete_at;
    gate->pending[gate->end++] = (uint16_t)number;
    sim_at(sim, draw_arrival(sim), EV_GATE_READ, node)->a = gate->end;
}

static void read_replies(struct sim *sim, struct sim_gate *gate, size_t end)
{
    while (gate->unread < end)
        sim->write[gate->pending[gate->unread++]].ticket = barrier_hold(&gate->barrier);
}

/* Returns the mask of that epoch's servers, as recorded by its primary. */
static unsigned members_of(const struct sim *sim, int primary, uint64_t epoch)
{
    const struct protocol_record *record = &sim->node[primary].disk;
    unsigned members = 0;

    for (size_t i = 0; i < record->timeline_count; i++) {
        const struct redis_timeline *timeline = &record->timelines[i];

        for (size_t j = 0; j < timeline->servers.count && timeline->epoch == epoch; j++)
            members |= 1U << (timeline->servers.node[j] - 1);
    }
    return members;
}

/* Reads through the gate. Only a reply that lacks a write of a later primary needs tracking. */
static void read_data(struct sim *sim, int node)
{
    const struct sim_server *server = &sim->node[node].server;
    struct sim_gate *gate = &sim->node[node].gate;
    uint32_t last = sim->last_acknowledged - 1;

    if (!sim->last_acknowledged || !gate->barrier.has_session || !server_runs(sim, node))
        return;
    if (gate->stale_ticket || sim->write[last].promotion <= server->promotion || sim->loss_accepted)
        return;
    if (!data_has(sim, server->stream, server->length, last))
        gate->stale_ticket = barrier_hold(&gate->barrier);
}

/* Records a reply that the gate releases, and checks that a majority has shown its write. */
static void acknowledge(struct sim *sim, const struct sim_gate *gate, uint32_t number)
{
    struct sim_write *write = &sim->write[number];
    unsigned holders = write->copies | 1U << write->server;

    for (int i = 0; i < sim_servers(sim); i++)
        if (write->on_disk_at[i] > sim->now)
            holders &= ~(1U << i);
    loss_record_acknowledgment(sim, MODE_GATE, number, holders, write->copied_at);
    sim->last_acknowledged = number + 1;
    liveness_on_acknowledgment(sim, number);
    write->members = members_of(sim, write->server, gate->barrier.orders.epoch);
    if (2 * __builtin_popcount(holders & write->members) <= __builtin_popcount(write->members))
        sim_violation(sim, "acknowledged write is on a majority",
                      "n%d acknowledged write %u, which %d replicas had shown", write->server + 1,
                      number, __builtin_popcount(write->copies));
}

static void release_replies(struct sim *sim, struct sim_gate *gate)
{
    if (gate->stale_ticket && gate->stale_ticket <= gate->barrier.released)
        sim_violation(sim, "linearizable reads", "a read lacks an acknowledged write");
    for (; gate->first < gate->unread; gate->first++) {
        uint32_t number = gate->pending[gate->first];

        if (sim->write[number].ticket > gate->barrier.released)
            return;
        acknowledge(sim, gate, number);
        sim->gate_idle_since = sim->now;
    }
}

/* ---- The watermark ---- */

static void store_watermark(struct sim_node *n, uint32_t extent)
{
    struct sim_watermark *stored = &n->watermark;
    struct recorder_mark mark = n->gate.recorder.written;

    stored->previous = stored->position;
    stored->previous_extent = stored->extent;
    stored->position = (struct quorum_position){mark.epoch, (uint64_t)mark.offset};
    stored->extent = extent;
    stored->is_tentative = n->gate.recorder.may_overtake && extent > stored->previous_extent;
    stored->is_retraction = stored->precedes_boot = false;
}

/* Starts a write if one is due, and tells the barrier what the local node confirms. */
static void update_watermark(struct sim *sim, int node)
{
    struct sim_node *n = &sim->node[node];
    struct sim_gate *gate = &n->gate;

    if (recorder_begin_write(&gate->recorder)) {
        uint64_t done = draw_arrival(sim) + draw(sim, sim->slow_file);
        struct sim_event *event = sim_at(sim, MAX(done, n->disk_stalls_until), EV_GATE_SYNC, node);

        event->b = gate->syncing = ++sim->gate_queries;
        gate->syncing_since = sim->now;
        event->c = (uint64_t)gate->recorder.on_disk.offset + gate->shift;
        gate->has_stored = gate->recorder.may_overtake && sim->now >= n->disk_stalls_until;
        if (gate->has_stored)
            store_watermark(n, (uint32_t)event->c);
    }
    barrier_on_watermark(&gate->barrier, recorder_confirm(&gate->recorder, n->watermark.ended));
    release_replies(sim, gate);
}

/* The files may have been lost since the write began. */
static void complete_write(struct sim *sim, int node, uint32_t extent)
{
    struct sim_node *n = &sim->node[node];

    if (n->server.up)
        server_sync_aof(sim, node);
    n->server.synced_length = MAX(n->server.synced_length, MIN(extent, n->server.disk_length));
    if (!n->gate.has_stored)
        store_watermark(n, extent);
    n->watermark.is_damaged = !n->server.live && n->server.disk_length < extent;
    recorder_on_written(&n->gate.recorder, true);
    update_watermark(sim, node);
}

/* ---- Queries ---- */

static void schedule_message(struct sim *sim, enum sim_event_kind kind, int node, int target)
{
    struct sim_event *event = sim_at(sim, draw_arrival(sim), kind, node);

    event->a = (uint64_t)target;
    event->b = sim->node[node].gate.connection[target].query;
}

static void send_query(struct sim *sim, int node, int target)
{
    struct sim_gate *gate = &sim->node[node].gate;

    gate->connection[target].query = ++sim->gate_queries;
    gate->connection[target].awaits_sync = false;
    gate->connection[target].request = gate->recorder.requested;
    if (target == node || !gate->barrier.orders.is_durable)
        gate->connection[target].request.epoch = 0;
    if (target == node)
        barrier_ask_primary(&gate->barrier);
    else
        barrier_ask_replica(&gate->barrier, (size_t)target);
    schedule_message(sim, EV_GATE_QUERY, node, target);
}

/* Sends the queries that the barrier needs. A query is also how a closed connection is noticed. */
static void send_needed_queries(struct sim *sim, int node)
{
    const struct sim_gate *gate = &sim->node[node].gate;

    for (int i = 0; i < sim_servers(sim); i++) {
        const struct sim_gate_connection *connection = &gate->connection[i];

        if (!connection->is_configured || connection->query || connection->awaits_poll)
            continue;
        bool is_needed = i == node ? barrier_needs_primary(&gate->barrier)
                                   : barrier_needs_replica(&gate->barrier, (size_t)i);
        if (is_needed || connection->is_closed)
            send_query(sim, node, i);
    }
}

/* Closes the connections of all gates to a server. Replies in transit still arrive. */
void gate_close_connections(struct sim *sim, int server)
{
    for (int i = 0; i < sim_servers(sim); i++) {
        struct sim_gate_connection *connection = &sim->node[i].gate.connection[server];

        connection->is_closed = connection->is_connected;
    }
    if (gate_runs(sim, server))
        recorder_on_position(&sim->node[server].gate.recorder, nullptr);
    /* This is the worst moment for a freeze, since the gate may then hear a replica first. */
    if (sim->node[server].gate.first < sim->node[server].gate.end && draw(sim, 2))
        freeze(sim, server);
}

/* Executes the CLIENT KILL of a handover or demotion. It may fail, so nothing may depend on it. */
void gate_on_step_down(struct sim *sim, int server)
{
    if (sim->node[server].server.role == MEMBER_ROLE_PRIMARY && draw(sim, 4))
        gate_close_connections(sim, server);
}

static struct barrier_position position_of(const struct sim *sim, const struct sim_server *server)
{
    return (struct barrier_position){
        .is_primary = server->role == MEMBER_ROLE_PRIMARY,
        .is_linked = server->role == MEMBER_ROLE_REPLICA && server->link == MEMBER_LINK_UP,
        .has_aof = sim->persistence == SIM_AOF && !server->emptied,
        .is_rewriting = sim->now < MAX(server->aof_complete_at, server->rewrites_until),
        .backlog_start = server->backlog_start - sim->stream[server->stream].shift + 1,
        .changes = server->changes,
        .replid = {(char)(server->stream + 1)},
        .offset = server->emptied ? 0 : server->length - sim->stream[server->stream].shift};
}

/* Records which pending writes a replica really has, whatever the barrier makes of its reply. */
static void record_copies(struct sim *sim, const struct sim_gate *gate, int replica)
{
    const struct sim_server *server = &sim->node[replica].server;

    for (size_t i = gate->first; i < gate->end; i++) {
        struct sim_write *write = &sim->write[gate->pending[i]];

        if (!data_has(sim, server->stream, server->length, gate->pending[i]))
            continue;
        if (!(write->copies >> replica & 1) || write->on_disk_at[replica] > sim->now)
            write->on_disk_at[replica] = sim_is_durable(sim) ? server->aof_complete_at : 0;
        if (!(write->copies >> replica & 1)) {
            write->copies |= 1U << replica;
            write->copied_at = sim->now;
        }
    }
}

/* Records what a server shows its own gate, which may confirm that to a durable primary later. */
static void observe_locally(struct sim *sim, int node)
{
    const struct sim_server *server = &sim->node[node].server;

    sim->node[node].gate.shift = sim->stream[server->stream].shift;
    if (server->upstream >= 0 && sim->node[node].gate.barrier.orders.is_durable)
        record_copies(sim, &sim->node[server->upstream].gate, node);
}

/* Lets a server answer INFO. Returns false if the query has to wait in its socket. */
static bool execute_query(struct sim *sim, int node, int target)
{
    struct sim_gate *gate = &sim->node[node].gate;
    struct sim_gate_connection *connection = &gate->connection[target];
    const struct sim_server *server = &sim->node[target].server;
    bool is_refused = !connection->is_connected && sim->now < server->refuses_until;

    if (connection->is_closed || !server->up || is_refused) {
        connection->reply = GATE_REPLY_CLOSED;
    } else if (!server_runs(sim, target)) {
        return false;
    } else {
        connection->is_connected = true;
        connection->reply = server->script ? GATE_REPLY_BUSY : GATE_REPLY_POSITION;
        connection->position = position_of(sim, server);
        if (target == node)
            observe_locally(sim, node);
        else if (!server->script)
            record_copies(sim, gate, target);
    }
    schedule_message(sim, EV_GATE_REPLY, node, target);
    return true;
}

/* Lets a replica's gate query its server. Returns false if it must wait. */
static bool query_for_primary(struct sim *sim, int target)
{
    const struct sim_server *server = &sim->node[target].server;
    struct sim_gate *gate = &sim->node[target].gate;
    struct sim_gate_connection *local = &gate->connection[target];
    struct barrier_position position = position_of(sim, server);
    bool is_connected = local->is_connected && !local->is_closed;

    if (!server->up || (!is_connected && sim->now < server->refuses_until)) {
        recorder_on_position(&gate->recorder, nullptr);
        return true;
    }
    if (!server_runs(sim, target) || local->query)
        return false;
    if (!is_connected)
        recorder_on_position(&gate->recorder, nullptr);
    local->is_connected = true;
    local->is_closed = false;
    if (server->script)
        return true;
    observe_locally(sim, target);
    recorder_on_position(&gate->recorder, &position);
    update_watermark(sim, target);
    return true;
}

/* Lets a replica's gate answer a request. Returns false if that has to wait. */
static bool execute_request(struct sim *sim, int node, int target)
{
    struct sim_gate_connection *connection = &sim->node[node].gate.connection[target];
    struct sim_node *replica = &sim->node[target];
    struct recorder *recorder = &replica->gate.recorder;

    if (replica->gate.running && !gate_runs(sim, target))
        return false;
    connection->reply = GATE_REPLY_CONFIRMATION;
    connection->position.offset = BARRIER_NO_OFFSET;
    if (connection->request.epoch == replica->gate.barrier.orders.epoch) {
        int64_t confirmed = recorder_confirm(recorder, replica->watermark.ended);

        recorder_request(recorder, connection->request.offset);
        if (confirmed < connection->request.offset && !connection->awaits_sync) {
            if (!query_for_primary(sim, target))
                return false;
            connection->awaits_sync = true;
        }
        if (recorder->is_writing) {
            schedule_message(sim, EV_GATE_QUERY, node, target);
            return true;
        }
        connection->position.offset = recorder_confirm(recorder, replica->watermark.ended);
    }
    schedule_message(sim, EV_GATE_REPLY, node, target);
    return true;
}

static void on_primary_reply(struct sim *sim, int node, const struct barrier_position *position)
{
    struct sim_gate *gate = &sim->node[node].gate;

    if (barrier_on_primary(&gate->barrier, position, (int64_t)(watch_clock(sim, node) * MS))) {
        sim_trace(sim, node, "gate ends its session and discards %zu replies",
                  gate->end - gate->first);
        discard_replies(gate);
    }
    recorder_on_position(&gate->recorder, position);
    if (position && gate->barrier.has_session)
        recorder_request(&gate->recorder, gate->barrier.written.offset);
    update_watermark(sim, node);
}

/* Passes a reply to the barrier. A query without progress is repeated only at the next poll. */
static void receive_reply(struct sim *sim, int node, int target)
{
    struct sim_gate *gate = &sim->node[node].gate;
    struct sim_gate_connection *connection = &gate->connection[target];
    const struct barrier_position *position = &connection->position;

    connection->query = 0;
    if (connection->reply == GATE_REPLY_BUSY) {
        connection->awaits_poll = true;
        return;
    }
    if (connection->reply == GATE_REPLY_CLOSED) {
        connection->is_connected = connection->is_closed = false;
        position = nullptr;
    }
    if (target == node) {
        on_primary_reply(sim, node, position);
    } else {
        int64_t previous = gate->barrier.replica[target].offset;
        uint64_t released = gate->barrier.released;

        if (connection->reply == GATE_REPLY_CONFIRMATION)
            barrier_on_confirmation(&gate->barrier, (size_t)target, connection->position.offset);
        else
            barrier_on_replica(&gate->barrier, (size_t)target, position);
        connection->awaits_poll =
            gate->barrier.replica[target].offset <= previous && gate->barrier.released == released;
    }
    release_replies(sim, gate);
    if (gate->barrier.is_stalled)
        discard_replies(gate);
}

/* ---- The process ---- */

/* Kills the gate, which invalidates its outstanding queries. */
void gate_end(struct sim *sim, int node)
{
    struct sim_gate *gate = &sim->node[node].gate;

    if (!gate->running)
        return;
    sim_trace(sim, node, "gate exits");
    if (!gate->recorder.is_writing && gate->recorder.synced.epoch &&
        sim->now > MAX(gate->syncing_since, gate->frozen_until) + SETTLE_TIME)
        sim->node[node].watermark.is_tentative = false;
    gate->running = false;
    gate->frozen_until = gate->syncing = 0;
    discard_replies(gate);
    memset(&gate->barrier, 0, sizeof(gate->barrier));
    memset(gate->connection, 0, sizeof(gate->connection));
}

/* Applies the daemon's orders. Here, the index of a replica is that of its node. */
static void apply_orders(struct sim *sim, int node)
{
    struct sim_gate *gate = &sim->node[node].gate;
    const struct protocol_gate_orders *given = &gate->orders;
    struct barrier_orders orders = {.ended = given->ended,
                                    .epoch = given->epoch,
                                    .replid = {(char)given->replid.byte[0]},
                                    .is_durable = given->is_durable,
                                    .has_abandoned_aof = given->has_abandoned_aof,
                                    .awaits_work = given->awaits_work,
                                    .required = given->required,
                                    .on_disk = (int64_t)given->on_disk};
    unsigned targets = 1U << node;

    for (int i = 0; i < SIM_NODES; i++)
        if (given->replica[i])
            targets |= 1U << (given->replica[i] - 1);
    if (barrier_configure(&gate->barrier, &orders))
        discard_replies(gate);
    for (int i = 0; i < sim_servers(sim); i++) {
        bool is_target = targets >> i & 1;

        if (gate->connection[i].is_configured == is_target)
            continue;
        gate->connection[i] = (struct sim_gate_connection){.is_configured = is_target};
        barrier_on_replica(&gate->barrier, (size_t)i, nullptr);
    }
    send_needed_queries(sim, node);
}

/* Starts the gate if necessary, sends it the orders and reads its status, as redis-watch does. */
static void configure(struct sim *sim, int node)
{
    struct sim_node *n = &sim->node[node];
    struct sim_gate *gate = &n->gate;
    const struct protocol *p = &n->watch.protocol;
    struct protocol_event event;

    if (!node_runs(n) || !watch_runs(&n->watch))
        return;
    if (sim->now < gate->frozen_until) {
        if (!gate->outdated_at || sim->now < gate->outdated_at + HUNG_LIMIT)
            return;
        gate_end(sim, node);
    }
    if (!gate->running)
        gate->recorder = (struct recorder){
            .orders = &gate->barrier.orders,
            .written = {n->watermark.position.epoch, (int64_t)n->watermark.position.offset}};
    gate->running = true;
    gate->outdated_at = 0;
    protocol_gate_orders(p, &gate->orders);
    apply_orders(sim, node);

    uint64_t syncing_ms = gate->recorder.is_writing ? (sim->now - gate->syncing_since) / MS : 0;

    event.kind = PROTOCOL_EVENT_GATE;
    event.gate = (struct protocol_gate){
        .is_known = true,
        .port = SIM_GATE_PORT,
        .is_stalled = gate->barrier.is_stalled,
        .syncing_ms = syncing_ms,
        .overdue_ms = syncing_ms,
        .ended = gate->barrier.orders.ended,
        .watermark_epoch = gate->recorder.synced.epoch,
        .released = {gate->barrier.released_epoch, (uint64_t)gate->barrier.released_offset}};
    if (!p->gate.is_known || p->gate.ended != event.gate.ended ||
        p->gate.watermark_epoch != event.gate.watermark_epoch ||
        p->gate.is_stalled != event.gate.is_stalled ||
        p->gate.syncing_ms != event.gate.syncing_ms ||
        p->gate.released.offset != event.gate.released.offset)
        watch_event(sim, node, &event);
}

/* Has new orders sent at once. */
void gate_after_event(struct sim *sim, int node)
{
    struct sim_gate *gate = &sim->node[node].gate;
    struct protocol_gate_orders orders;

    if (!sim->vip.uses_gate || gate->outdated_at)
        return;
    protocol_gate_orders(&sim->node[node].watch.protocol, &orders);
    if (memcmp(&orders, &gate->orders, offsetof(struct protocol_gate_orders, on_disk)) == 0)
        return;
    gate->outdated_at = sim->now;
    sim_at(sim, draw_arrival(sim), EV_GATE_ORDERS, node);
}

static void inject_fault(struct sim *sim, int node)
{
    if (draw(sim, 2))
        gate_end(sim, node);
    else
        freeze(sim, node);
}

/* Runs a gate's periodic tasks. Queries that would only find a replica again are left out. */
static void poll_gate(struct sim *sim, int node)
{
    struct sim_node *n = &sim->node[node];
    struct sim_gate *gate = &n->gate;

    configure(sim, node);
    if (gate->recorder.synced.epoch && !sim->healed && draw(sim, 4 * FAULT_POLLS) == 0)
        inject_fault(sim, node); /* The gate of a durable epoch's replica matters too. */
    if (!gate_runs(sim, node) ||
        (!gate->barrier.has_session && n->server.role != MEMBER_ROLE_PRIMARY))
        return;
    for (int i = 0; i < sim_servers(sim); i++)
        gate->connection[i].awaits_poll = false;
    read_data(sim, node);
    if (!gate->connection[node].query)
        send_query(sim, node, node);
    for (int i = 0; i < sim_servers(sim) && gate->barrier.has_session; i++)
        if (gate->barrier.orders.is_durable && gate->connection[i].is_configured &&
            !gate->connection[i].query && gate->barrier.replica[i].offset == BARRIER_NO_OFFSET)
            send_query(sim, node, i); /* This gives it its first watermark. */
    send_needed_queries(sim, node);
    if (!sim->healed && draw(sim, FAULT_POLLS) == 0)
        inject_fault(sim, node);
}

/* Until a majority of a durable epoch's servers has its data on disk, no other can be added. */
static bool awaits_first_aof(const struct sim *sim)
{
    for (int primary = 0; primary < sim_servers(sim) && sim_is_durable(sim); primary++) {
        const struct quorum_servers *servers = newest_servers(&sim->node[primary].watch.protocol);
        size_t writing = 0;

        for (size_t i = 0; i < servers->count && server_accepts(sim, primary); i++)
            writing += sim->now < sim->node[servers->node[i] - 1].server.aof_complete_at;
        if (writing && servers->count - writing < quorum_majority(servers))
            return true;
    }
    return false;
}

/* Returns true if the cluster has recovered, and the primary and a majority are usable. */
static bool must_acknowledge(const struct sim *sim)
{
    int servers = sim_listed_servers(sim), usable = 0;

    if (!sim->healed || !check_is_healthy(sim))
        return false;
    for (int i = 0; i < sim_servers(sim); i++) {
        const struct sim_server *server = &sim->node[i].server;
        bool is_usable = sim->node[i].watch.running && sim->now >= server->refuses_until;
        bool is_exhausted = server->length == SIM_WRITES || sim->write_count == SIM_WRITES;

        if (sim_is_durable(sim) && sim->now < server->aof_complete_at)
            is_usable = false;
        if (server_accepts(sim, i) && (!is_usable || is_exhausted))
            return false;
        if (server_accepts(sim, i)) /* A removed server counts until a majority has agreed. */
            servers = MAX(servers, (int)newest_servers(&sim->node[i].watch.protocol)->count);
        usable += server->up && is_usable;
    }
    return !awaits_first_aof(sim) && usable > 1 && usable > servers / 2;
}

/* Returns false if the primary should have added or removed a server by now, and has not. */
bool gate_counts_all_servers(const struct sim *sim)
{
    for (int primary = 0; primary < sim_servers(sim) && sim->vip.uses_gate; primary++) {
        const struct quorum_servers *servers = newest_servers(&sim->node[primary].watch.protocol);

        for (int i = 0; i < sim_servers(sim) && server_accepts(sim, primary); i++) {
            const struct sim_node *n = &sim->node[i];
            bool is_usable = n->up && sim->now >= n->server.refuses_until;

            if (quorum_includes(servers, (uint32_t)i + 1) ? n->removed : is_usable)
                return false;
        }
    }
    return true;
}

static void poll_gates(struct sim *sim)
{
    for (int i = 0; i < sim_servers(sim); i++)
        poll_gate(sim, i);
    liveness_check(sim);
    if (!must_acknowledge(sim))
        sim->gate_idle_since = sim->now;
    else if (sim->now > sim->gate_idle_since + RECOVERY_LIMIT)
        sim_violation(sim, "gate liveness", "no write is acknowledged in a healthy cluster");
    else if (sim->now > sim->gate_idle_since + SECOND && !liveness_forbids_operator(sim))
        operator_restore_votes(sim);
    sim_at(sim, sim->now + POLL_INTERVAL, EV_GATE_POLL, 0);
}

void gate_enable(struct sim *sim)
{
    if (!sim->vip.uses_gate)
        return;
    sim->gate_random = ~sim->seed * 7;
    sim->totals.mode[MODE_GATE].schedules = 1;
    sim_at(sim, draw(sim, POLL_INTERVAL), EV_GATE_POLL, 0);
}

/* Delivers a query or a reply. Returns false if a partition or a suspended process delays it. */
static bool deliver(struct sim *sim, const struct sim_event *event)
{
    int node = event->node, target = (int)event->a;
    struct sim_gate *gate = &sim->node[node].gate;

    if (event->kind == EV_GATE_READ) {
        if (!gate_runs(sim, node))
            return !gate->running;
        read_replies(sim, gate, event->a);
    } else if (event->kind == EV_GATE_SYNC) {
        if (gate->syncing != event->b || !gate_runs(sim, node))
            return gate->syncing != event->b;
        complete_write(sim, node, (uint32_t)event->c);
    } else {
        if (gate->connection[target].query != event->b)
            return true;
        if (!redis_connected(sim, node, target))
            return false;
        if (event->kind == EV_GATE_QUERY && gate->connection[target].request.epoch)
            return execute_request(sim, node, target);
        if (event->kind == EV_GATE_QUERY)
            return execute_query(sim, node, target);
        if (!gate_runs(sim, node))
            return false;
        receive_reply(sim, node, target);
    }
    send_needed_queries(sim, node);
    return true;
}

/* Handles an event that concerns a gate. Returns false for any other kind. */
bool gate_event(struct sim *sim, const struct sim_event *event)
{
    switch ((int)event->kind) {
    case EV_GATE_POLL:
        poll_gates(sim);
        return true;
    case EV_GATE_ORDERS:
        configure(sim, event->node);
        return true;
    case EV_GATE_READ:
    case EV_GATE_QUERY:
    case EV_GATE_REPLY:
    case EV_GATE_SYNC:
        if (!deliver(sim, event))
            sim_again(sim, event, sim->now + MS + draw(sim, 2 * POLL_INTERVAL));
        return true;
    }
    return false;
}
