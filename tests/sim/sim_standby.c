// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Models an upstream, and an operator who runs `redis-ha follow` and later `redis-ha take-over`
 * amid the faults of the schedule. The upstream either has unrelated data, or is the cluster's own
 * standby, which takes over first. It fails over, and its links break.
 *
 * Its writes are anonymous entries of its streams, so datasets are compared by their ancestry.
 *
 * The first promotion must have all writes of the upstream, replaced data must be saved and never
 * return, and the cluster must accept no write once its own standby has taken over. A promotion
 * counts as forced if the operator has given up every node that has the last write.
 */
#include <string.h>
#include <sys/param.h>

#include "lib/ha/protocol/core/core.h"
#include "tests/sim/sim.h"

#define UPSTREAM_ID   1
#define FAILOVERS_MAX 3
#define CATCH_UP_TIME (3 * SECOND)  /* After this, the operator lets the upstream resume. */
#define PATIENCE      (30 * SECOND) /* After the last fault, a swap gets this long. */

static void enter(struct sim *sim, enum sim_standby_phase phase, const char *description)
{
    sim->standby.phase = phase;
    sim->standby.since = sim->now;
    sim_trace(sim, 0, "standby: %s", description);
}

/* Returns true if the first dataset has all of the second. */
static bool includes(const struct sim *sim, struct sim_data data, struct sim_data part)
{
    for (; part.stream >= 0; part.stream = sim->stream[part.stream].parent) {
        uint32_t length = data.length;

        for (int s = data.stream; s >= 0; s = sim->stream[s].parent) {
            if (s == part.stream)
                return length >= part.length;
            length = MIN(length, sim->stream[s].fork);
        }
        if (part.length > sim->stream[part.stream].fork)
            break;
    }
    return false;
}

static struct sim_data data_of(const struct sim_server *server)
{
    return (struct sim_data){server->stream, server->length};
}

static bool is_partitioned(const struct sim *sim, int node)
{
    return sim->nodes > 1 && sim->node[node].partitioned_at;
}

/* ---- The upstream ---- */

static void begin_stream(struct sim *sim, struct sim_data from)
{
    sim->standby.data = (struct sim_data){stream_new(sim, from.stream, from.length), from.length};
    sim->stream[sim->standby.data.stream].promotion = (uint32_t)++sim->promotion_counter;
    sim->stream[sim->standby.data.stream].manual = false;
}

static void write_upstream(struct sim *sim)
{
    struct sim_data *data = &sim->standby.data;

    if (data->length >= SIM_WRITES / 2)
        return;
    sim->stream[data->stream].write[data->length++] = SIM_PING;
    sim->stream[data->stream].length = data->length;
}

static bool has_data_of_upstream(const struct sim *sim, int node)
{
    const struct sim_server *server = &sim->node[node].server;

    return server->up && server->stream == sim->standby.data.stream && !server->emptied;
}

static void run_upstream(struct sim *sim)
{
    write_upstream(sim);
    if (!sim->healed && sim->standby.failovers < FAILOVERS_MAX && sim_chance(sim, 1)) {
        sim->standby.failovers++;
        begin_stream(sim, sim->standby.data);
        sim_trace(sim, 0, "standby: the upstream fails over");
    }
}

static void probe_upstream(struct sim *sim, int node)
{
    struct sim_data data = sim->standby.data;
    const struct sim_stream *stream = &sim->stream[data.stream];
    struct protocol_event event = {.kind = PROTOCOL_EVENT_UPSTREAM,
                                   .at_ms = watch_clock(sim, node)};

    event.upstream = (struct upstream_probe){.upstream = UPSTREAM_ID,
                                             .is_usable = sim->standby.phase < STANDBY_RETIRED,
                                             .has_retired = sim->standby.phase >= STANDBY_RETIRED,
                                             .offset = data.length - stream->shift,
                                             .replid2_offset = stream->fork - stream->shift};
    memcpy(event.upstream.replid.byte, &(uint64_t){(uint64_t)data.stream + 1}, 8);
    memcpy(event.upstream.replid2.byte, &(uint64_t){(uint64_t)stream->parent + 1}, 8);
    watch_event(sim, node, &event);
}

/* ---- Replication ---- */

static bool is_old_data(const struct sim *sim, struct sim_data data)
{
    for (uint32_t i = 0; i < sim->standby.replaced_writes; i++)
        if (!sim->write[i].on_manual_primary && data_has(sim, data.stream, data.length, i))
            return true;
    return false;
}

static void link_up(struct sim *sim, struct sim_server *server)
{
    server->stream = sim->standby.data.stream;
    server->remote_link = MEMBER_LINK_UP;
    server->has_replid2 = server->emptied = server->files_lost = false;
    server->live = true;
    server->live_since = sim->now;
}

static void connect_to_upstream(struct sim *sim, int node)
{
    struct sim_server *server = &sim->node[node].server;
    struct sim_data data = sim->standby.data;
    bool is_known =
        server->stream == data.stream || server->stream == sim->stream[data.stream].parent;

    if (sim->standby.phase == STANDBY_SWAPPING)
        sim_violation(sim, "no circular replication", "n%d follows its own standby", node + 1);
    server->may_connect = false;
    if (is_known && !server->emptied && includes(sim, data, data_of(server))) {
        link_up(sim, server);
        return;
    }
    if (is_old_data(sim, data_of(server)) && !sim->node[node].has_set_aside)
        sim_violation(sim, "replaced data is saved", "n%d discards it", node + 1);
    server->remote_link = MEMBER_LINK_SYNCING;
}

static void complete_full_sync(struct sim *sim, int node)
{
    struct sim_server *server = &sim->node[node].server;

    server_sync_aof(sim, node);
    if (server->disk_full || sim->now < server->sync_fails_until) {
        server->remote_link = MEMBER_LINK_DOWN;
        return;
    }
    server->backlog_start = server->length = sim->standby.data.length;
    link_up(sim, server);
    server_store_full_sync(sim, node);
}

/* redis-watch keeps the server from reconnecting by itself. */
static void replicate(struct sim *sim, int node)
{
    struct sim_server *server = &sim->node[node].server;
    bool is_outdated = server->remote_link == MEMBER_LINK_UP && !has_data_of_upstream(sim, node);

    if (!server->remote_link || !server_runs(sim, node) || server->script || server->loading)
        return;
    if (is_partitioned(sim, node) || is_outdated || (!sim->healed && sim_chance(sim, 1)))
        server->remote_link = MEMBER_LINK_DOWN;
    else if (server->may_connect && sim->standby.phase < STANDBY_RETIRED)
        connect_to_upstream(sim, node);
    else if (server->remote_link == MEMBER_LINK_SYNCING && sim_chance(sim, 15))
        complete_full_sync(sim, node);
    else if (server->remote_link == MEMBER_LINK_UP && sim_chance(sim, server->lag ? 5 : 60))
        server->length = sim->standby.data.length;
}

/* ---- The parameter ---- */

static bool has_pacemaker(const struct sim *sim, int node)
{
    const struct sim_node *n = &sim->node[node];

    return node_runs(n) && n->quorate && !is_partitioned(sim, node) && !sim->maintenance;
}

/* Returns the parameter for a daemon that starts. A monitor may still have an old value. */
uint32_t standby_parameter(struct sim *sim, int node)
{
    if (sim->node[node].act == ACT_START)
        sim->node[node].upstream = sim->standby.in_cib;
    return sim->node[node].upstream;
}

/* Runs reload-agent, which reaches each node at another time. */
static void reload(struct sim *sim, int node)
{
    struct sim_node *n = &sim->node[node];
    struct protocol_config config;

    if (n->upstream == sim->standby.in_cib || !has_pacemaker(sim, node))
        return;
    if (!watch_runs(&n->watch) || n->act != ACT_NONE || !sim_chance(sim, 30))
        return;
    config = n->watch.protocol.config;
    config.upstream = n->upstream = sim->standby.in_cib;
    sim_trace(sim, node, "reloads with upstream %u", n->upstream);
    watch_event(sim, node,
                &(struct protocol_event){.kind = PROTOCOL_EVENT_CONFIG, .config = &config});
}

/* ---- The operator ---- */

static void follow(struct sim *sim)
{
    sim->disturbing++;
    sim->faults_begun += 2; /* No time limit for a single fault applies to this outage. */
    sim->moves_only = false;
    sim->standby.in_cib = UPSTREAM_ID;
    if (sim_chance(sim, 50)) {
        sim->standby.data = data_of(&sim->node[sim->last_primary].server);
        enter(sim, STANDBY_SWAPPING, "follow, with the cluster's own standby");
        return;
    }
    sim->standby.is_unrelated = true;
    begin_stream(sim, (struct sim_data){.stream = -1});
    write_upstream(sim);
    enter(sim, STANDBY_FOLLOWING, "follow, with unrelated data");
}

/* The other site takes over once it has all that a retired server has. That is like a promotion. */
static void await_retirement(struct sim *sim)
{
    for (int i = 0; i < sim_servers(sim); i++) {
        if (!server_runs(sim, i) || !sim->node[i].server.has_retired)
            continue;
        begin_stream(sim, data_of(&sim->node[i].server));
        enter(sim, STANDBY_FOLLOWING, "the other site takes over");
        return;
    }
    if (sim->now > sim->heal_at + PATIENCE) {
        sim->standby.in_cib = 0;
        enter(sim, STANDBY_ABANDONED, "take-over --force, because the election is blocked");
    }
}

/* Records the data of all servers when one retires, so that a loss can be classified. */
void standby_on_retirement(struct sim *sim, int node)
{
    sim_trace(sim, node, "RETIRED");
    loss_record_decision(sim, node);
    loss_record_promotion(sim, node, check_is_forced(&sim->node[node]));
    sim->promotion[sim->promotion_count - 1].is_proven = false;
}

/* Returns true if take-over would find the cluster ready. `is_final` is for its second step. */
static bool has_caught_up(const struct sim *sim, bool is_final)
{
    int servers = 0, ready = 0;

    for (int i = 0; i < sim_servers(sim); i++) {
        const struct sim_node *n = &sim->node[i];
        const struct redis_state_message *state = &local_member(&n->watch.protocol)->last;

        servers += !n->gone && sim->now >= n->server.refuses_until;
        if (!has_pacemaker(sim, i) || !watch_runs(&n->watch) || !has_data_of_upstream(sim, i))
            continue;
        if (sim_is_durable(sim) && !state->vote.is_on_disk)
            continue;
        if (state->epoch == state->newest.epoch && state->newest.upstream)
            ready += is_final ? state->newest.is_final : state->link == MEMBER_LINK_UP;
    }
    return 2 * ready > servers;
}

/* Follows the advice of a standby that has too few servers left to rule out a takeover. */
static void remove_lost_servers(struct sim *sim)
{
    for (int i = 0; i < sim_servers(sim); i++) {
        if (!watch_runs(&sim->node[i].watch) ||
            protocol_knows_of_takeovers(&sim->node[i].watch.protocol))
            continue;
        for (int lost = 0; lost < sim_servers(sim); lost++)
            if (sim->node[lost].gone && !sim->node[lost].removed)
                ring_remove_node(sim, lost);
    }
}

static void run_operator(struct sim *sim)
{
    struct sim_standby *standby = &sim->standby;

    if (standby->in_cib && sim->now > sim->heal_at + PATIENCE)
        remove_lost_servers(sim);
    if (standby->phase == STANDBY_SWAPPING) {
        await_retirement(sim);
    } else if (standby->phase == STANDBY_FOLLOWING) {
        run_upstream(sim);
        if (has_caught_up(sim, false) && sim_chance(sim, sim->healed ? 20 : 3))
            enter(sim, STANDBY_RETIRED, "take-over stops the upstream");
    } else if (standby->phase == STANDBY_RETIRED && has_caught_up(sim, true)) {
        standby->in_cib = 0;
        enter(sim, STANDBY_TAKING_OVER, "take-over removes the parameter");
    } else if (standby->phase == STANDBY_RETIRED && sim->now > standby->since + CATCH_UP_TIME) {
        begin_stream(sim, standby->data);
        enter(sim, STANDBY_FOLLOWING, "take-over gives up");
    }
}

/* ---- The checks ---- */

/* A cluster whose machines were all replaced is a new one. */
static bool has_any_record(const struct sim *sim)
{
    for (int i = 0; i < sim_servers(sim); i++)
        if (sim->node[i].disk.timeline_count)
            return true;
    return false;
}

/* To write off all nodes that have the last write is to force a promotion without it. */
static bool has_written_off_last_write(const struct sim *sim)
{
    int holders = 0, written_off = 0;

    for (int i = 0; i < sim_servers(sim); i++) {
        if (!includes(sim, data_of(&sim->node[i].server), sim->standby.data))
            continue;
        holders++;
        written_off += sim->node[i].written_off;
    }
    return holders && written_off == holders;
}

/* Checks a server that has just been promoted, unless the operator has forced any promotion. */
void standby_check_promotion(struct sim *sim, int node)
{
    struct sim_data data = data_of(&sim->node[node].server);

    /* A promotion that precedes the arrival of the parameter is replaced too. */
    if (sim->standby.is_unrelated && sim->standby.in_cib) {
        for (int s = sim->standby.data.stream; s >= 0; s = sim->stream[s].parent)
            sim->stream[s].promotion += (uint32_t)sim->promotion_counter;
        sim->promotion_counter *= 2;
    }
    if (sim->standby.phase >= STANDBY_TAKING_OVER)
        sim->standby.was_forced |= local_member(&sim->node[node].watch.protocol)->last.forced;
    if (sim->standby.phase < STANDBY_TAKING_OVER || sim->standby.phase == STANDBY_ABANDONED ||
        sim->standby.was_forced)
        return;
    if (is_old_data(sim, data))
        sim_violation(sim, "replaced data stays replaced", "n%d was promoted with it", node + 1);
    if (sim->standby.phase == STANDBY_TAKING_OVER && has_any_record(sim) &&
        !has_written_off_last_write(sim) && !includes(sim, data, sim->standby.data))
        sim_violation(sim, "lossless takeover", "n%d lacks writes of the upstream", node + 1);
    enter(sim, STANDBY_ENDED, "the cluster has taken over");
}

static void check_single_site(struct sim *sim, int node)
{
    bool is_other_active = sim->standby.phase == STANDBY_FOLLOWING && !sim->standby.is_unrelated;

    if (is_other_active && server_accepts(sim, node) && !check_is_excused(sim, node))
        sim_violation(sim, "single writable site", "n%d accepts writes", node + 1);
}

/* Returns true from `follow` until the next promotion. No durable epoch exists meanwhile. */
bool standby_is_in_effect(const struct sim *sim)
{
    return sim->standby.phase > STANDBY_NOT_YET && sim->standby.phase < STANDBY_ENDED;
}

bool standby_is_pending(const struct sim *sim)
{
    return sim->options.standby && sim->standby.phase < STANDBY_TAKING_OVER;
}

/* Advances all of these models. This is called whenever the clients write. */
void standby_step(struct sim *sim)
{
    if (!sim->options.standby)
        return;
    if (sim->standby.phase == STANDBY_NOT_YET) {
        bool can_run = server_accepts(sim, sim->last_primary) &&
                       has_pacemaker(sim, sim->last_primary) &&
                       !check_is_of_no_epoch(sim, sim->node[sim->last_primary].server.stream);

        if (sim->settled && can_run && sim_chance(sim, sim->healed ? 50 : 2))
            follow(sim);
        return;
    }
    if (sim->standby.is_unrelated && sim->standby.in_cib)
        sim->standby.replaced_writes = sim->write_count;
    run_operator(sim);
    for (int i = 0; i < sim_servers(sim); i++) {
        reload(sim, i);
        replicate(sim, i);
        check_single_site(sim, i);
        if (sim->node[i].upstream && !is_partitioned(sim, i) && sim_chance(sim, 30))
            probe_upstream(sim, i);
    }
}
