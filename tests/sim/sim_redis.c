// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Models the Redis server process: role changes, CLIENT PAUSE, min-replicas-to-write, hangs,
 * scripts and persistence. sim_replication.c models replication.
 */
#include "sim.h"

#include <string.h>
#include <sys/param.h>

/* Returns the number of the promotion to which the end of this data belongs. */
uint32_t data_promotion(const struct sim *sim, int stream, uint32_t length)
{
    while (sim->stream[stream].parent >= 0 && length < sim->stream[stream].fork)
        stream = sim->stream[stream].parent;
    const struct sim_stream *s = &sim->stream[stream];
    for (int i = s->renewals - 1; i >= 0; i--)
        if (length >= s->renewal[i].length)
            return s->renewal[i].promotion;
    return s->promotion;
}

/* Creates a stream that forks from `parent` at `length`, and returns its index. */
int stream_new(struct sim *sim, int parent, uint32_t length)
{
    if (sim->stream_count == SIM_STREAMS) {
        sim_violation(sim, "capacity", "there were more than %d streams", SIM_STREAMS);
        sim->ended = true;
        return parent;
    }
    struct sim_stream *stream = &sim->stream[sim->stream_count];
    stream->parent = parent;
    stream->fork = stream->length = length;
    stream->promotion = 0;
    stream->shift = 0;
    stream->renewals = 0;
    stream->manual = false;
    if (parent >= 0) {
        memcpy(stream->write, sim->stream[parent].write, sizeof(stream->write[0]) * length);
        stream->shift = sim->stream[parent].shift;
        if (stream->shift > length) /* A failed full sync has emptied it. */
            stream->shift = length;
        stream->promotion = data_promotion(sim, parent, length);
        stream->manual = check_is_of_no_epoch(sim, parent);
    }
    return sim->stream_count++;
}

/* Returns a positive value if dataset a is newer, a negative one if b is, and otherwise 0. */
int data_compare(const struct sim *sim, int stream_a, uint32_t a, int stream_b, uint32_t b)
{
    uint32_t promotion_a = data_promotion(sim, stream_a, a);
    uint32_t promotion_b = data_promotion(sim, stream_b, b);

    if (promotion_a != promotion_b)
        return promotion_a > promotion_b ? 1 : -1;
    return a > b ? 1 : a < b ? -1 : 0;
}

bool data_has(const struct sim *sim, int stream, uint32_t length, uint32_t write)
{
    uint32_t position = sim->write[write].position;
    return position < length && sim->stream[stream].write[position] == write;
}

/* Returns true if the server process exists and is able to run. */
bool server_runs(const struct sim *sim, int node)
{
    const struct sim_node *n = &sim->node[node];

    if (!node_runs(n))
        return false;
    return n->server.up && !n->server.hung && !n->server.stopped;
}

/* Returns true if both nodes are up and Redis traffic passes in both directions. */
bool redis_connected(const struct sim *sim, int a, int b)
{
    bool drops = (sim->redis_drops[a] >> b & 1) || (sim->redis_drops[b] >> a & 1);
    const struct sim_filter *x = &sim->node[a].filter, *y = &sim->node[b].filter;
    bool is_filtered = a != b && ((x->in | x->out | y->in | y->out) & SERVICE_REDIS);

    return !drops && !is_filtered && sim->node[a].up && sim->node[b].up;
}

/* Counts the replicas that satisfy min-replicas-to-write. */
static int good_replicas(const struct sim *sim, int node)
{
    const struct sim_server *server = &sim->node[node].server;
    int good = sim->external_replica && sim->external_replica_of == node;

    for (int i = 0; i < sim->nodes; i++)
        good += server->has_replica[i] && sim->now < server->ack_at[i] + 3 * SECOND;
    return good;
}

/* Returns true once Redis has noticed a full disk, which happens at its next save. */
static bool cannot_save(const struct sim *sim, const struct sim_server *server)
{
    return server->disk_full && sim->persistence != SIM_NOTHING &&
           sim->now >= server->up_since + 3 * SECOND;
}

bool server_is_full(const struct sim *sim, int node)
{
    const struct sim_server *server = &sim->node[node].server;

    return cannot_save(sim, server) || sim->data_size >= server->maxmemory;
}

/* Returns true if the server would accept a client's write now. */
bool server_accepts(const struct sim *sim, int node)
{
    const struct sim_server *server = &sim->node[node].server;

    if (server->role != MEMBER_ROLE_PRIMARY || !server_runs(sim, node))
        return false;
    if (server->paused || server->loading || server->script)
        return false;
    return !server_is_full(sim, node) && good_replicas(sim, node) >= server->min_replicas;
}

static void set_role(struct sim *sim, struct sim_server *server, enum member_role role)
{
    sim->primaries += (role == MEMBER_ROLE_PRIMARY) - (server->role == MEMBER_ROLE_PRIMARY);
    server->role = role;
}

/* Compares the AOF with the watermark, as the agent does before a start. */
static void check_watermark(struct sim *sim, int node)
{
    struct sim_node *n = &sim->node[node];
    struct sim_watermark *mark = &n->watermark;

    if (!mark->is_tentative)
        return;
    mark->is_tentative = false;
    if (n->server.disk_stream < 0 || n->server.disk_length >= mark->extent)
        return;
    mark->is_damaged = true;
    if (!n->server.has_lost_power || n->server.disk_length < mark->previous_extent)
        return;
    sim_trace(sim, node, "retracts its watermark");
    for (uint32_t i = mark->previous_extent; i < MIN(mark->extent, n->server.synced_length); i++) {
        uint32_t write = sim->stream[n->server.disk_stream].write[i];

        if (write < sim->write_count)
            sim->write[write].was_retracted = true;
    }
    mark->position = mark->previous;
    mark->extent = mark->previous_extent;
    mark->is_damaged = false;
    mark->is_retraction = true;
}

/* The AOF is large in three of four schedules. */
static bool skips_aof(const struct sim *sim, int node)
{
    const struct sim_node *n = &sim->node[node];
    const struct sim_server *server = &n->server;
    bool is_intact = server->length && n->watermark.position.epoch && !n->watermark.is_damaged;

    if (!sim_is_durable(sim) || !is_intact || server->from_shutdown || sim->seed % 4 == 0)
        return false;
    return sim->now < server->source_until ||
           (n->watch.running && !n->watch.frozen && protocol_has_source(&n->watch.protocol));
}

/* Starts a new server process from the data on disk. */
void server_start(struct sim *sim, int node)
{
    struct sim_server *server = &sim->node[node].server;

    check_watermark(sim, node);
    server->has_lost_power = false;
    server->up = true;
    server->hung = server->stopped = server->paused = server->script = server->live = false;
    server->epoch_pending = server->has_replid2 = server->replaces_aof = false;
    server->run = ++sim->run_counter;
    server->up_since = sim->now;
    server->aof_complete_at = server->refuses_until = server->rejects_until = server->flaky_until =
        0;
    set_role(sim, server, MEMBER_ROLE_REPLICA); /* It always starts as a detached replica. */
    server->link = MEMBER_LINK_DOWN;
    server->upstream = -1;
    server->remote_link = MEMBER_LINK_UNKNOWN;
    server->has_retired = false;
    server->link_generation++;
    server->min_replicas = -1;
    memset(server->has_replica, 0, sizeof(server->has_replica));
    server->stream = server->disk_stream;
    server->length = server->disk_length;
    server->synced_length = MIN(server->synced_length, server->disk_length);
    server->saved_at = sim->now;
    server->had_files = server->disk_stream >= 0;
    server->from_shutdown = server->has_twins && server->had_files && !server->is_truncated &&
                            sim->node[node].watermark.position.epoch &&
                            !sim->node[node].watermark.is_damaged;
    server->has_twins = false;
    server->emptied = server->has_skipped_aof = server->hides_aof = skips_aof(sim, node);
    server->source_until = 0;
    if (server->emptied)
        server->length = 0;
    server->has_load_errors = server->had_files && !server->from_shutdown && !server->emptied &&
                              sim->now < server->rejects_aof_until;
    if (server->has_load_errors)
        server->length /= 2;
    server->rewrites_until = 0;
    server->watermark = sim->node[node].watermark;
    server->files = sim->persistence == SIM_AOF && server->files_lost ? PROTOCOL_FILES_TRUNCATED
                    : server->saved                                   ? PROTOCOL_FILES_CLEAN
                                                                      : PROTOCOL_FILES_UNCLEAN;
    /* Damage that the agent cannot notice is outside the guarantee of durable epochs. */
    if (sim_is_durable(sim) && server->is_truncated)
        server->files = PROTOCOL_FILES_TRUNCATED;
    if (server->stream < 0) {
        server->stream = stream_new(sim, -1, 0);
        server->length = 0;
    } else if (server->from_shutdown) {
        server->saved = false;
        server->aof_complete_at = sim->now + sim_delay(sim, 10 * MS, 5 * SECOND);
    } else if (sim->persistence == SIM_AOF) {
        /* An AOF restores the data but not the replication position. */
        server->stream = stream_new(sim, server->stream, server->length);
        sim->stream[server->stream].shift = server->length;
    }
    server->backlog_start = server->length;
    server->loading = sim->stream[server->stream].length > 0 && sim_chance(sim, 50);
    if (server->loading)
        sim_at(sim, sim->now + sim_delay(sim, 10 * MS, 3 * SECOND), EV_LOADED, node)->a =
            server->run;
    sim_at(sim, sim->now + SECOND, EV_CRON, node)->a = server->run;
    sim_trace(sim, node, "server starts with stream %d:%u%s", server->stream, server->length,
              server->loading ? ", loading" : "");
}

/* Returns true if the last write in the data file is less than a second old. */
static bool is_fresh(const struct sim *sim, int node)
{
    const struct sim_server *server = &sim->node[node].server;
    uint16_t last = sim->stream[server->disk_stream].write[server->disk_length - 1];

    return last == SIM_PING || sim->write[last].at + SECOND > sim->now;
}

/* Records what the AOF has now. Redis stops writing it from a full sync until the next rewrite. */
void server_sync_aof(struct sim *sim, int node)
{
    struct sim_server *server = &sim->node[node].server;

    if (sim->persistence != SIM_AOF || server->emptied || sim->now < server->aof_complete_at)
        return;
    if (server->hides_aof || (server->has_load_errors && !server->live))
        return;
    server->is_truncated = server->is_truncated && !server->live;
    server->disk_stream = server->stream;
    server->disk_length = server->length;
    if (server->replaces_aof)
        server->synced_length = server->base_length;
    server->replaces_aof = false;
}

/* In a power failure, a durable server's AOF can lose whatever its gate has not synced. */
void server_lose_unsynced(struct sim *sim, int node)
{
    struct sim_server *server = &sim->node[node].server;

    server->has_lost_power = sim->node[node].watermark.precedes_boot = true;
    if (!sim_is_durable(sim) || sim->syncs_every_write || server->disk_stream < 0)
        return;
    if (server->disk_length > server->synced_length && sim_chance(sim, 80))
        server->disk_length = server->synced_length +
                              (uint32_t)sim_below(sim, server->disk_length - server->synced_length);
    server->synced_length = server->disk_length;
    sim_trace(sim, node, "its AOF ends at %d:%u", server->disk_stream, server->disk_length);
}

/* Determines what the data files contain after the process exits. */
static void keep_on_disk(struct sim *sim, int node, bool clean, bool power)
{
    struct sim_server *server = &sim->node[node].server;

    if (server->loading)
        return;
    switch (sim->persistence) {
    case SIM_NOTHING:
        server->disk_stream = -1;
        break;
    case SIM_RDB:
        if (clean) {
            server->disk_stream = server->stream;
            server->disk_length = server->length;
        }
        break;
    case SIM_AOF:
        if (sim->now < server->aof_complete_at) { /* SHUTDOWN is refused until then. */
            sim->save_interrupted = sim->save_interrupted || clean;
            break;
        }
        server_sync_aof(sim, node);
        if (clean)
            server->synced_length = server->disk_length;
        if (!power || sim->syncs_every_write || sim_is_durable(sim) || server->emptied)
            break;
        while (server->disk_length > 0 && is_fresh(sim, node) && sim_chance(sim, 80))
            server->disk_length--; /* appendfsync everysec */
        break;
    }
}

/*
 * Closes the server's replication links. The replicas notice after a delay. If `is_orderly`,
 * they first receive what it has sent.
 */
static void drop_replicas(struct sim *sim, int node, bool is_orderly)
{
    for (int i = 0; i < sim->nodes; i++) {
        const struct sim_server *replica = &sim->node[i].server;
        uint64_t at = is_orderly ? MAX(sim->now, replica->stream_due) : sim->now;

        if (replica->upstream == node && i != node && replica->up)
            sim_at(sim, at + sim_delay(sim, 300, 3 * MS), EV_LINK_DOWN, i)->a =
                replica->link_generation;
        sim->node[node].server.has_replica[i] = false;
    }
}

static bool has_final_position(const struct sim_server *server)
{
    if (server->role != MEMBER_ROLE_REPLICA || server->upstream >= 0 || server->emptied)
        return false;
    return server->live || server->from_shutdown;
}

/* Terminates the server: by SHUTDOWN if `clean`, by power loss if `power`, or by a crash. */
void server_end(struct sim *sim, int node, bool clean, bool power)
{
    struct sim_server *server = &sim->node[node].server;

    if (!server->up)
        return;
    if (sim->keeps_servers && sim->faults_begun)
        sim_violation(sim, "no needless kill", "the server of n%d has ended", node + 1);
    keep_on_disk(sim, node, clean, power);
    if (clean && !server->loading && sim->now >= server->aof_complete_at) {
        server->saved = true; /* Valid until the next stop of a loaded server. */
        server->has_twins =
            sim_is_durable(sim) && has_final_position(server) && sim_chance(sim, 70);
    }
    gate_close_connections(sim, node);
    server->up = false;
    server->ended_at = sim->now;
    server->link_generation++;
    if (!power)
        drop_replicas(sim, node, clean);
    sim_trace(sim, node, "server ends%s at %d:%u, disk %d:%u", clean ? " clean" : "",
              server->stream, server->length, server->disk_stream, server->disk_length);
    if (sim->node[node].watch.running && !power)
        sim_at(sim, sim->now + sim_delay(sim, 100, 3 * MS), EV_GONE, node)->a = server->run;
}

/* Closes the link to the server's primary and stops reconnecting. */
static void detach(struct sim *sim, int node)
{
    struct sim_server *server = &sim->node[node].server;
    int primary = server->upstream;

    server->link_generation++;
    server->link = MEMBER_LINK_DOWN;
    server->upstream = -1;
    server->remote_link = MEMBER_LINK_UNKNOWN;
    server->has_retired = false;
    if (primary >= 0 && redis_connected(sim, node, primary))
        sim->node[primary].server.has_replica[node] = false;
}

/* Makes the server a primary with a new replication ID. */
static void become_primary(struct sim *sim, int node)
{
    struct sim_server *server = &sim->node[node].server;

    detach(sim, node);
    server->emptied = false;
    server->manual = false;
    server->has_replid2 = true;
    server->replid2_length = server->length;
    set_role(sim, server, MEMBER_ROLE_PRIMARY);
    server->stream = stream_new(sim, server->stream, server->length);
    server->unconfirmed_from = sim->write_count;
    memset(server->has_replica, 0, sizeof(server->has_replica));
    sim_trace(sim, node, "PROMOTED stream %d:%u", server->stream, server->length);
}

/* Executes an operator's REPLICAOF NO ONE, which begins a stream without an epoch. */
void server_promote_manually(struct sim *sim, int node)
{
    struct sim_server *server = &sim->node[node].server;

    if (server->role == MEMBER_ROLE_PRIMARY)
        return;
    become_primary(sim, node);
    server->manual = true;
    server->files_lost = false; /* The operator has accepted its data. */
    server->found_at = 0;
    sim->stream[server->stream].manual = true;
    loss_record_decision(sim, node);
    loss_record_promotion(sim, node, true);
}

/* Executes the daemon's REPLICAOF NO ONE, after checking the invariants of a promotion. */
static void promote(struct sim *sim, int node)
{
    struct sim_server *server = &sim->node[node].server;
    bool is_forced = check_is_forced(&sim->node[node]);

    check_promotion(sim, node);
    become_primary(sim, node);
    sim->stream[server->stream].promotion = (uint32_t)++sim->promotion_counter;
    sim->stream[server->stream].manual = false;
    server->live = server->epoch_pending = true;
    server->files_lost = false;
    server->live_since = sim->now;
    loss_record_promotion(sim, node, is_forced);
}

/* Records that the daemon has begun an epoch. For an existing primary, that is a renewal. */
void server_promoted(struct sim *sim, int node)
{
    struct sim_server *server = &sim->node[node].server;
    struct sim_stream *stream = &sim->stream[server->stream];
    const struct redis_timeline *timeline =
        protocol_newest_timeline(&sim->node[node].watch.protocol);

    if (sim->node[node].watch.protocol.server.snapshot.run != server->run)
        return; /* The epoch was for a previous process. */
    sim_trace(sim, node, "EPOCH %llu, proof %d, %u servers, durable %d",
              (unsigned long long)timeline->epoch, timeline->proof, timeline->servers.count,
              timeline->is_durable);
    standby_check_promotion(sim, node);
    if (!server->epoch_pending) {
        loss_record_decision(sim, node);
        loss_record_promotion(sim, node, check_is_forced(&sim->node[node]));
        sim->promotion[server->promotion].adds_server =
            timeline->proof == REDIS_PROOF_GIVEN &&
            timeline->servers.count > timeline[-1].servers.count;
    }
    if (!server->epoch_pending && check_is_of_no_epoch(sim, server->stream))
        check_adoption(sim, node);
    if (!server->epoch_pending && stream->renewals < SIM_RENEWALS) {
        stream->renewal[stream->renewals].length = server->length;
        stream->renewal[stream->renewals++].promotion = (uint32_t)++sim->promotion_counter;
    }
    server->epoch_pending = false;
}

/* Turns the server into a replica without a primary, so that its offset cannot change. */
void server_seal(struct sim *sim, int node)
{
    struct sim_server *server = &sim->node[node].server;

    startup_observe(sim); /* Its link may have returned since the last write. */
    if (server->upstream >= 0)
        server->sealed_at = sim->now;
    gate_on_step_down(sim, node);
    detach(sim, node);
    if (server->role == MEMBER_ROLE_PRIMARY)
        drop_replicas(sim, node, true);
    set_role(sim, server, MEMBER_ROLE_REPLICA);
}

/* Executes REPLICAOF. The connection attempt follows after a delay. */
static void replicate_from(struct sim *sim, int node, uint32_t id)
{
    struct sim_server *server = &sim->node[node].server;

    gate_on_step_down(sim, node);
    if (server->role == MEMBER_ROLE_PRIMARY)
        drop_replicas(sim, node, true);
    detach(sim, node);
    set_role(sim, server, MEMBER_ROLE_REPLICA);
    if (id == PROTOCOL_UPSTREAM) {
        server->remote_link = MEMBER_LINK_DOWN;
        server->may_connect = true;
        return;
    }
    server->upstream = (int)id - 1;
    sim_at(sim, sim->now + sim_delay(sim, 500, 4 * MS), EV_CONNECT, node)->a =
        server->link_generation;
}

/* Executes a command. `*done` is set to false if the server replies -BUSY. */
void server_command(struct sim *sim, int node, const struct protocol_effect *command, bool *done)
{
    struct sim_server *server = &sim->node[node].server;

    *done = !server->script;
    if (!*done)
        return;
    switch (command->kind) {
    case PROTOCOL_EFFECT_SEAL:
        check_pause_length(sim, node);
        check_seal(sim, node);
        server_seal(sim, node);
        server->has_retired = command->node == PROTOCOL_UPSTREAM;
        if (server->has_retired)
            standby_on_retirement(sim, node);
        break;
    case PROTOCOL_EFFECT_REPLICATE:
        replicate_from(sim, node, command->node);
        break;
    case PROTOCOL_EFFECT_PROMOTE:
        if (server->role != MEMBER_ROLE_PRIMARY)
            promote(sim, node);
        break;
    case PROTOCOL_EFFECT_PAUSE:
        if (!server->paused)
            server->paused_at = sim->now;
        server->paused = true;
        if (sim->node[node].watch.protocol.pause.reasons & PROTOCOL_PAUSE_HANDOVER)
            gate_on_step_down(sim, node);
        break;
    case PROTOCOL_EFFECT_RESUME:
        check_pause_length(sim, node);
        server->paused = false;
        break;
    case PROTOCOL_EFFECT_MIN_REPLICAS:
        server->min_replicas = (int)command->number;
        break;
    case PROTOCOL_EFFECT_DROP_CLIENTS:
        server_drop_clients(sim, node);
        break;
    default:
        break; /* The other effects are not server commands. */
    }
}

/* Fills in what the daemon would read from the server's INFO. */
void server_snapshot(const struct sim *sim, int node, struct info_snapshot *snapshot)
{
    const struct sim_server *server = &sim->node[node].server;
    const struct sim_stream *stream = &sim->stream[server->stream];
    bool has_position = !server->loading && !server->emptied; /* redis_info_has_no_data() */
    bool any = false, fresh = false;

    memset(snapshot, 0, sizeof(*snapshot));
    snapshot->run = server->run;
    snapshot->changes = server->changes;
    snapshot->loading = server->loading;
    snapshot->empty = server->loading || server->length == 0;
    snapshot->is_persistent = sim->persistence != SIM_NOTHING;
    snapshot->from_aof = sim->persistence == SIM_AOF && server->had_files && !server->from_shutdown;
    snapshot->aof = sim->persistence == SIM_AOF &&
                    (!server->emptied || (server->has_skipped_aof && !server->live));
    for (uint32_t i = 0; snapshot->aof && i < server->length; i++)
        snapshot->aof_size += stream->write[i] != SIM_PING;
    snapshot->syncs_every_write = snapshot->should_sync = sim->persistence == SIM_AOF;
    snapshot->saving = sim->now < MAX(server->aof_complete_at, server->rewrites_until);
    snapshot->rewrite = snapshot->saving ? PROTOCOL_REWRITE_ANY : PROTOCOL_REWRITE_NONE;
    snapshot->stored_s = server->had_files;
    snapshot->backlog_start = server->backlog_start - stream->shift + 1;
    snapshot->saved_s = server->saved_at;
    snapshot->files = server->files;
    snapshot->watermark = server->watermark.position;
    snapshot->has_loaded_watermark =
        server->had_files && !server->watermark.is_damaged && !server->has_skipped_aof;
    snapshot->has_skipped_aof = server->has_skipped_aof;
    snapshot->may_lack_tail = server->watermark.precedes_boot && !sim->syncs_every_write;
    snapshot->has_retracted = server->watermark.is_retraction;
    snapshot->has_load_errors = server->has_load_errors;
    snapshot->eligible = sim->now >= server->rejects_until && !pacemaker_awaits_fencing(sim, node);
    snapshot->full = server_is_full(sim, node);
    snapshot->memory_capacity = cannot_save(sim, server) ? 0 : server->maxmemory;
    snapshot->role = server->role;
    snapshot->link = server->role == MEMBER_ROLE_REPLICA ? server->link : MEMBER_LINK_UNKNOWN;
    snapshot->upstream = (uint32_t)(server->upstream + 1);
    snapshot->has_retired = server->has_retired;
    if (server->remote_link) {
        snapshot->link = server->remote_link;
        snapshot->upstream = PROTOCOL_UPSTREAM;
    }
    if (has_position) {
        memcpy(snapshot->replid.byte, &(uint64_t){(uint64_t)server->stream + 1}, 8);
        snapshot->offset = server->length - stream->shift;
    }
    if (has_position && server->has_replid2) {
        memcpy(snapshot->replid2.byte, &(uint64_t){(uint64_t)stream->parent + 1}, 8);
        snapshot->replid2_offset = server->replid2_length - stream->shift;
    }
    snapshot->priority = server->priority;
    for (int i = 0; i < sim->nodes; i++) {
        snapshot->replicas += server->has_replica[i] && sim->now < server->ack_at[i] + 3 * SECOND;
        any = any || server->has_replica[i];
        fresh = fresh || (server->has_replica[i] && sim->now < server->ack_at[i] + 2 * SECOND);
    }
    snapshot->replicas_late = any && !fresh;
}
