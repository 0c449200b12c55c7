// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Models replication and clients: links, resynchronization, the replication stream and WAIT.
 */
#include "sim.h"

#define REPL_TIMEOUT (10 * SECOND) /* As in the redis.conf of `redis-ha setup`. */

/* Returns true if PSYNC succeeds, which requires the primary's stream or its parent. */
static bool is_partial(const struct sim *sim, int node, int primary)
{
    const struct sim_server *replica = &sim->node[node].server, *from = &sim->node[primary].server;
    const struct sim_stream *stream = &sim->stream[from->stream];

    if (replica->emptied || sim->now < replica->sync_fails_until ||
        replica->length + sim->backlog < from->length)
        return false;
    if (replica->stream == from->stream)
        return replica->length <= from->length;
    return stream->parent == replica->stream && replica->length <= stream->fork &&
           stream->shift == sim->stream[replica->stream].shift;
}

/* Establishes the replication link after a partial or full resynchronization. */
static void link_up(struct sim *sim, int node, int primary, bool partial)
{
    struct sim_server *replica = &sim->node[node].server, *from = &sim->node[primary].server;

    bool other = replica->stream != from->stream;
    if (other) {
        replica->has_replid2 = partial;
        replica->replid2_length = replica->length;
    }
    replica->stream = from->stream;
    replica->link = MEMBER_LINK_UP;
    replica->emptied = replica->hides_aof = false;
    if (!replica->live || other)
        replica->live_since = sim->now;
    replica->live = true;
    replica->files_lost = false;
    from->linked_at = sim->now;
    from->has_replica[node] = true;
    from->ack_at[node] = sim->now;
    from->ack_length[node] = replica->length;
    struct sim_event *event =
        sim_at(sim, sim->now + sim_delay(sim, 300, 2 * MS) + replica->lag, EV_STREAM, node);
    event->a = replica->link_generation;
    event->b = from->length;
}

/* Returns true if the server is a running primary that has loaded its data. */
static bool accepts_replicas(const struct sim *sim, int node)
{
    const struct sim_server *server = &sim->node[node].server;

    return server_runs(sim, node) && !server->loading && server->role == MEMBER_ROLE_PRIMARY;
}

/* Connects a replica to its primary and starts to resynchronize, or retries in a second. */
static void connect_to(struct sim *sim, const struct sim_event *event)
{
    int node = event->node;
    struct sim_server *replica = &sim->node[node].server;
    int primary = replica->upstream;

    if (event->a != replica->link_generation || !replica->up || primary < 0)
        return;
    bool is_ready = server_runs(sim, node) && !replica->loading;
    if (!is_ready || !network_connects(sim, node, primary, SERVICE_REDIS) ||
        !accepts_replicas(sim, primary)) {
        sim_at(sim, sim->now + SECOND, EV_CONNECT, node)->a = event->a;
        return;
    }
    /* After BUSY in reply to PSYNC, a replica tries SYNC, which INFO shows as a full sync. */
    if (sim->node[primary].server.script) {
        replica->link = MEMBER_LINK_SYNCING;
        sim_at(sim, sim->now + 300 * MS, EV_LINK_DOWN, node)->a = event->a;
        return;
    }
    if (is_partial(sim, node, primary)) {
        link_up(sim, node, primary, true);
        return;
    }
    startup_check_full_sync(sim, node, primary);
    replica->link = MEMBER_LINK_SYNCING;
    struct sim_event *synced =
        sim_at(sim, sim->now + sim_delay(sim, 50 * MS, 1500 * MS), EV_SYNCED, node);
    synced->a = event->a;
    synced->b = sim->node[primary].server.run;
    synced->c = sim->node[primary].server.length;
}

/* Returns true if replicated data, which needs large packets, gets from one node to the other. */
static bool carries_data(const struct sim *sim, int to, int from)
{
    bool has_only_small_writes = sim->small_input >> from & 1;

    return redis_connected(sim, to, from) &&
           (has_only_small_writes || !(sim->small_packets & (1U << to | 1U << from)));
}

void server_store_full_sync(struct sim *sim, int node)
{
    struct sim_server *replica = &sim->node[node].server;

    if (sim->persistence == SIM_RDB) {
        replica->disk_stream = replica->stream; /* A full sync leaves its RDB file on disk. */
        replica->disk_length = replica->length;
    }
    replica->replaces_aof = true;
    replica->base_length = replica->length;
    if (sim->persistence == SIM_AOF)
        replica->aof_complete_at = sim->now + sim_delay(sim, 10 * MS, 8 * SECOND) + sim->aof_delay;
    sim_trace(sim, node, "full resync to %d:%u", replica->stream, replica->length);
}

/* Completes a full sync. A failed one is retried and may leave the replica empty. */
static void synced(struct sim *sim, const struct sim_event *event)
{
    struct sim_server *replica = &sim->node[event->node].server;
    int primary = replica->upstream;

    if (event->a != replica->link_generation || !replica->up || primary < 0)
        return;
    struct sim_server *from = &sim->node[primary].server;
    server_sync_aof(sim, event->node);
    bool is_same_primary = from->up && from->run == event->b && from->role == MEMBER_ROLE_PRIMARY;
    bool can_load = server_runs(sim, event->node) && !replica->disk_full &&
                    sim->now >= replica->sync_fails_until;
    if (!carries_data(sim, event->node, primary) || !is_same_primary || !can_load) {
        replica->link = MEMBER_LINK_DOWN;
        if (replica->length && sim_chance(sim, 30)) {
            replica->emptied = true;
            replica->length = 0;
            sim_trace(sim, event->node, "emptied by a failed full sync");
        }
        sim_at(sim, sim->now + SECOND, EV_CONNECT, event->node)->a = event->a;
        return;
    }
    replica->backlog_start = replica->length = (uint32_t)event->c;
    link_up(sim, event->node, primary, false);
    server_store_full_sync(sim, event->node);
}

/* Sends REPLCONF ACK with the replica's offset to its primary. */
static void send_ack(struct sim *sim, int node)
{
    struct sim_server *replica = &sim->node[node].server;
    struct sim_event *ack =
        sim_at(sim, sim->now + sim_delay(sim, 200, 2 * MS), EV_ACK, replica->upstream);
    ack->a = (uint64_t)node;
    ack->b = replica->length;
    ack->c = sim->node[replica->upstream].server.run;
    ack->d = (uint64_t)replica->stream;
}

/* Delivers replicated data. A partition, a stall or a script delays it. */
static void stream_arrives(struct sim *sim, const struct sim_event *event)
{
    struct sim_server *replica = &sim->node[event->node].server;

    if (event->a != replica->link_generation || !replica->up || replica->link != MEMBER_LINK_UP)
        return;
    if (!server_runs(sim, event->node) || replica->script ||
        fault_stalls_stream(sim, replica->upstream) ||
        !carries_data(sim, event->node, replica->upstream)) {
        if (!sim->node[replica->upstream].up)
            return; /* The data is lost with the node. */
        sim_again(sim, event, sim->now + 25 * MS);
        return;
    }
    if (event->b > replica->length && event->b <= sim->stream[replica->stream].length)
        replica->length = (uint32_t)event->b;
    if (event->c)
        send_ack(sim, event->node);
}

static bool awaits(const struct sim_write *write, int primary)
{
    return write->server == primary && write->wait;
}

/* Disconnects all clients, so that no pending WAIT is confirmed. */
void server_drop_clients(struct sim *sim, int node)
{
    for (uint32_t i = 0; i < sim->write_count; i++)
        if (awaits(&sim->write[i], node))
            sim->write[i].wait = false;
    gate_close_connections(sim, node);
}

/* Returns the mask of the write's server and of the replicas that have acknowledged it. */
static unsigned find_holders(const struct sim *sim, const struct sim_write *write)
{
    const struct sim_server *server = &sim->node[write->server].server;
    unsigned holders = 1U << write->server;

    for (int i = 0; i < sim_servers(sim); i++)
        if (server->has_replica[i] && write->position < server->ack_length[i])
            holders |= 1U << i;
    return holders;
}

/* Answers WAIT for the writes that have reached a majority of the servers. */
static void confirm(struct sim *sim, int primary)
{
    struct sim_server *server = &sim->node[primary].server;

    while (server->unconfirmed_from < sim->write_count &&
           !awaits(&sim->write[server->unconfirmed_from], primary))
        server->unconfirmed_from++;
    for (uint32_t i = server->unconfirmed_from; i < sim->write_count; i++) {
        struct sim_write *write = &sim->write[i];
        if (!awaits(write, primary))
            continue;
        unsigned holders = find_holders(sim, write);
        if (2 * __builtin_popcount(holders) <= sim_listed_servers(sim))
            return;
        write->wait = false;
        loss_record_acknowledgment(sim, MODE_WAIT, i, holders, sim->now);
    }
}

/* Processes a replica's acknowledgment on the primary, which may confirm writes. */
static void ack_arrives(struct sim *sim, const struct sim_event *event)
{
    struct sim_server *server = &sim->node[event->node].server;
    int replica = (int)event->a;
    bool is_same_primary =
        server->up && server->run == event->c && server->role == MEMBER_ROLE_PRIMARY;

    if (!is_same_primary || !redis_connected(sim, event->node, replica) ||
        server->stream != (int)event->d)
        return;
    if (!server_runs(sim, event->node)) {
        sim_again(sim, event, sim->now + 10 * MS);
        return;
    }
    server->has_replica[replica] = true;
    server->ack_at[replica] = sim->now;
    if (event->b > server->ack_length[replica])
        server->ack_length[replica] = (uint32_t)event->b;
    confirm(sim, event->node);
}

/* Records that other nodes receive this node's state messages. */
static void record_visibility(struct sim *sim, int node)
{
    struct sim_node *n = &sim->node[node];
    const struct sim_ring *ring = ring_of(sim, node);
    /* A single node can be quorate through two_node. */
    bool single_node = ring && ring->members == 1U << node && !sim->device;
    bool ring_works = ring && ring->id == n->ring && !ring->broken;
    bool has_quorate_peers = n->quorate && ring_works && !single_node;

    if (has_quorate_peers && watch_runs(&n->watch))
        n->visible_at = sim->now;
}

/* Appends an entry to the stream and sends it to the replicas. */
static void propagate(struct sim *sim, int node, uint32_t write, bool wait)
{
    struct sim_server *server = &sim->node[node].server;
    struct sim_stream *stream = &sim->stream[server->stream];

    stream->write[server->length++] = (uint16_t)write;
    stream->length = server->length;
    for (int i = 0; i < sim->nodes; i++) {
        struct sim_server *replica = &sim->node[i].server;
        bool is_linked = i != node && replica->upstream == node && replica->link == MEMBER_LINK_UP;
        if (!is_linked || replica->stream != server->stream)
            continue;
        struct sim_event *event =
            sim_at(sim, sim->now + sim_delay(sim, 200, 2 * MS) + replica->lag, EV_STREAM, i);
        event->a = replica->link_generation;
        event->b = server->length;
        event->c = wait;
        replica->stream_due = event->at;
    }
}

/* Records a client's write and replicates it. With `wait`, the client also sends WAIT. */
static void append(struct sim *sim, int node, bool wait)
{
    struct sim_server *server = &sim->node[node].server;
    uint32_t length = server->length;

    if (sim->write_count == SIM_WRITES || length == SIM_WRITES) {
        sim_violation(sim, "capacity", "there were more than %d writes", SIM_WRITES);
        return;
    }
    sim->write[sim->write_count] =
        (struct sim_write){.at = sim->now,
                           .position = length,
                           .server = node,
                           .stream = server->stream,
                           .promotion = server->promotion,
                           .on_manual_primary = check_is_of_no_epoch(sim, server->stream),
                           .wait = wait};
    server->changes++;
    sim_hash_action(sim, node, EV_CLIENT, length);
    gate_observe_write(sim, sim->write_count);
    propagate(sim, node, sim->write_count++, wait);
}

/* Returns true if the primary's node has rebooted, so that it resets the replica's connection. */
static bool is_link_stale(const struct sim *sim, int node)
{
    const struct sim_server *server = &sim->node[node].server;

    if (server->link != MEMBER_LINK_UP || !redis_connected(sim, node, server->upstream))
        return false;
    return accepts_replicas(sim, server->upstream) &&
           sim->node[server->upstream].server.stream != server->stream;
}

/* Returns true if a script has kept the primary from sending anything for repl-timeout. */
static bool has_link_timed_out(const struct sim *sim, const struct sim_server *replica)
{
    if (replica->link != MEMBER_LINK_UP)
        return false;
    const struct sim_server *primary = &sim->node[replica->upstream].server;
    return primary->script && sim->now >= primary->script_since + REPL_TIMEOUT;
}

/* Runs the server's replication tasks, once per second. */
static void cron(struct sim *sim, const struct sim_event *event)
{
    struct sim_server *server = &sim->node[event->node].server;

    if (!server->up || server->run != event->a)
        return;
    bool is_responsive = server_runs(sim, event->node) && !server->script;
    if (is_responsive && server->link == MEMBER_LINK_UP &&
        !sim->node[server->upstream].server.paused)
        send_ack(sim, event->node);
    if (is_responsive && (is_link_stale(sim, event->node) || has_link_timed_out(sim, server)))
        sim_at(sim, sim->now, EV_LINK_DOWN, event->node)->a = server->link_generation;
    /* A primary sends PING about every 10 s. In a handover, the worst case of 1 s is used. */
    bool hands_over = sim->node[event->node].watch.protocol.role.state >= PROTOCOL_PAUSING;
    bool may_ping = is_responsive && server->role == MEMBER_ROLE_PRIMARY;
    if (may_ping && server->length < SIM_WRITES && sim_chance(sim, hands_over ? 100 : 10))
        propagate(sim, event->node, SIM_PING, false);
    record_visibility(sim, event->node);
    sim_at(sim, sim->now + SECOND, EV_CRON, event->node)->a = event->a;
}

/* Clients write to every server that accepts writes and that they can reach. */
void server_client(struct sim *sim)
{
    for (int i = 0; i < sim->nodes; i++)
        if (server_accepts(sim, i) && (!sim->node[i].clients_blocked || vip_leads_to(sim, i))) {
            const struct protocol *p = &sim->node[i].watch.protocol;
            if (!sim->node[i].server.priority && !check_is_manual_primary(sim, i))
                sim_violation(sim, "priority 0", "n%d accepts writes", i + 1);
            if (p->early.promoted && !sim->node[i].allowed && !sim->node[i].server.manual)
                sim_violation(sim, "Pacemaker approval", "n%d accepts writes without it", i + 1);
            append(sim, i, sim_chance(sim, 60));
        }
}

/* Breaks the replica's link and schedules a reconnection. */
static void link_down(struct sim *sim, const struct sim_event *event)
{
    struct sim_server *server = &sim->node[event->node].server;

    if (event->a != server->link_generation || !server->up)
        return;
    server->link = MEMBER_LINK_DOWN;
    server->link_generation++;
    if (server->upstream >= 0)
        sim_at(sim, sim->now + sim_delay(sim, MS, SECOND), EV_CONNECT, event->node)->a =
            server->link_generation;
}

/* Handles an event that concerns a Redis server. Returns false for any other kind. */
bool server_event(struct sim *sim, const struct sim_event *event)
{
    struct sim_server *server = &sim->node[event->node].server;

    switch ((int)event->kind) {
    case EV_CONNECT:
        connect_to(sim, event);
        return true;
    case EV_SYNCED:
        synced(sim, event);
        return true;
    case EV_STREAM:
        stream_arrives(sim, event);
        return true;
    case EV_ACK:
        ack_arrives(sim, event);
        return true;
    case EV_CRON:
        cron(sim, event);
        return true;
    case EV_LINK_DOWN:
        link_down(sim, event);
        return true;
    case EV_LOADED:
        if (server->up && server->run == event->a) {
            server->loading = false;
            server->responsive_since = sim->now;
        }
        return true;
    case EV_SCRIPT_END: /* A script's writes take effect even during a pause. */
        if (!server->up || server->run != event->a || !server->script)
            return true;
        if (server->stopped) {
            uint64_t run = event->a;
            sim_at(sim, sim->now + 50 * MS, EV_SCRIPT_END, event->node)->a = run;
        } else {
            server->script = false;
            server->responsive_since = sim->now;
            if (server->role == MEMBER_ROLE_PRIMARY)
                append(sim, event->node, false);
        }
        return true;
    case EV_SNAPSHOT:
        if (server->up && !server->loading && sim->persistence == SIM_RDB) {
            server->disk_stream = server->stream;
            server->disk_length = server->length;
            server->saved_at = sim->now;
        }
        if (sim_is_durable(sim))
            server->rewrites_until = sim->now + sim_below(sim, SECOND);
        sim_at(sim, sim->now + sim_delay(sim, SECOND, 20 * SECOND), EV_SNAPSHOT, event->node);
        return true;
    }
    return false;
}
