// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Injects each kind of fault and ends it again.
 */
#include "sim.h"

#include <string.h>
#include <sys/param.h>

/* Returns the node that a fault affects, resolving AT_PRIMARY and AT_REPLICA. */
static int resolve_target(const struct sim *sim, const struct sim_fault *fault)
{
    int primary = -1, servers = sim_servers(sim);

    if (fault->node >= 0)
        return fault->node;
    for (int i = 0; i < sim->nodes; i++)
        if (sim->node[i].server.role == MEMBER_ROLE_PRIMARY && server_runs(sim, i))
            primary = i;
    if (primary < 0)
        primary = fault->other;
    if (fault->node == AT_PRIMARY)
        return primary;
    if (servers == 1) /* Choose a voter, if there is one. */
        return sim->nodes - 1;
    return (primary + 1 + fault->other % (servers - 1)) % servers;
}

/* Returns true if the `lag` of a fault holds back what `primary` sends to its replicas. */
bool fault_stalls_stream(const struct sim *sim, int primary)
{
    for (const struct sim_fault *f = sim->fault; f < sim->fault + sim->fault_count; f++) {
        bool is_due = f->lag && sim->now + f->lag >= f->at && sim->now < f->at + f->length;

        if (is_due && !f->dropped && resolve_target(sim, f) == primary)
            return true;
    }
    return false;
}

/* Drops the packets from `a` to `b`, and the reverse direction too if `both` is set. */
static void drop_link(unsigned *matrix, int a, int b, bool both)
{
    if (a == b) /* This happens in a single-node cluster. */
        return;
    matrix[a] |= 1U << b;
    if (both)
        matrix[b] |= 1U << a;
}

/* Records when each node lost a Redis link or became fully partitioned. */
static void record_partitions(struct sim *sim)
{
    bool is_filtered = sim->small_packets; /* Every node has a link to the one with the filter. */

    for (const struct sim_node *n = sim->node; n < sim->node + sim->nodes; n++)
        is_filtered |=
            (n->filter.in | n->filter.out | n->filter.new_in | n->filter.new_out) & SERVICE_REDIS;
    for (int i = 0; i < sim->nodes; i++) {
        unsigned others = ((1U << sim->nodes) - 1) & ~(1U << i);
        struct sim_node *n = &sim->node[i];
        if (n->redis_link_down || sim->redis_drops[i] || is_filtered)
            n->redis_link_down_at = sim->now;
        n->redis_link_down = sim->redis_drops[i] || is_filtered;
        n->clients_blocked = (n->filter.in | n->filter.out) & SERVICE_CLIENTS;
        if (sim->ring_drops[i] != others || sim->redis_drops[i] != others)
            n->partitioned_at = 0;
        else if (!n->partitioned_at)
            n->partitioned_at = sim->now;
    }
}

/* Applies a fault of the network that Redis or its clients use, but corosync does not. */
static void apply_network_fault(struct sim *sim, const struct sim_fault *fault)
{
    struct sim_node *n = &sim->node[fault->node];
    bool has_no_carrier = fault->mask & FAULT_MASK_NO_CARRIER;

    if (fault->kind != FAULT_UNREACHABLE && fault->kind != FAULT_ISOLATION)
        return;
    if (fault->kind == FAULT_ISOLATION) {
        for (int i = 0; i < sim->nodes; i++)
            drop_link(sim->redis_drops, fault->node, i, true);
        if (fault->mask & FAULT_MASK_FIREWALL)
            return;
        n->filter.no_carrier |= has_no_carrier ? PATH_BIT(PATH_SERVER) : 0;
    }
    n->filter.in |= SERVICES_FRONTEND;
    n->filter.out |= SERVICES_FRONTEND;
    n->filter.no_carrier |= has_no_carrier ? PATH_BIT(PATH_FRONTEND) : 0;
}

/* Adds a partial fault to the filter of one of its nodes. */
static void apply_partial_fault(const struct sim_fault *fault, struct sim_filter *filter)
{
    unsigned services = fault->mask & PARTIAL_SERVICES;

    if (fault->kind == FAULT_NO_RECEIVE) {
        filter->in |= services;
    } else if (fault->kind == FAULT_NO_SEND) {
        filter->out |= services;
    } else if (fault->kind == FAULT_NO_CONNECT) {
        filter->new_out |= services;
    } else if (fault->kind == FAULT_NO_NEW) {
        filter->new_in |= services;
        filter->rejects = fault->mask & PARTIAL_REJECTS;
    } else if (fault->kind == FAULT_NO_ADDRESS) {
        filter->in |= SERVICES_FRONTEND;
        filter->out |= SERVICES_FRONTEND;
        filter->has_no_address = true;
    }
}

/* Applies a fault that affects heartbeats differently from Redis's connections. */
static void apply_datagram_fault(struct sim *sim, const struct sim_fault *fault)
{
    if (fault->kind == FAULT_DATAGRAMS)
        sim->datagram_loss = 5 + fault->mask % 8 * 10;
    if (fault->kind == FAULT_LINK_ONE_WAY)
        drop_link(sim->datagram_drops, fault->node, fault->other, false);
    for (int i = 0; i < sim->nodes && fault->kind == FAULT_PORT_CLOSED; i++) {
        if (fault->mask & 2)
            drop_link(sim->datagram_drops, fault->node, i, !(fault->mask & 1));
        else
            drop_link(sim->datagram_drops, i, fault->node, !(fault->mask & 1));
    }
}

/* Applies a fault under which corosync works only in part. */
static void apply_ring_fault(struct sim *sim, const struct sim_fault *fault)
{
    bool is_link = fault->kind == FAULT_LINK_DOWN || fault->kind == FAULT_LINK_ONE_WAY;

    if (is_link && (fault->mask & LINK_LOOPS))
        sim->outcasts |= 1U << (fault->mask & LINK_EXCLUDES_OTHER ? fault->other : fault->node);
    if (fault->kind != FAULT_LARGE_PACKETS)
        return;
    sim->small_packets |= 1U << fault->node;
    if (fault->mask & 2)
        sim->small_input |= 1U << fault->node;
    for (int i = 0; i < sim->nodes && (fault->mask & 1); i++)
        drop_link(sim->ring_drops, fault->node, i, true);
}

/* Rebuilds the link matrices from all active faults, since partitions can overlap. */
static void update_partitions(struct sim *sim)
{
    memset(sim->ring_drops, 0, sizeof(sim->ring_drops));
    memset(sim->redis_drops, 0, sizeof(sim->redis_drops));
    memset(sim->datagram_drops, 0, sizeof(sim->datagram_drops));
    sim->datagram_loss = sim->outcasts = sim->small_packets = sim->small_input = 0;
    for (int i = 0; i < sim->nodes; i++) {
        sim->node[i].device_unreachable = false;
        sim->node[i].filter = (struct sim_filter){};
    }
    for (size_t i = 0; i < sim->fault_count; i++) {
        const struct sim_fault *fault = &sim->fault[i];
        if (fault->dropped || fault->phase != FAULT_ACTIVE)
            continue;
        int node = fault->node, other = fault->other;
        apply_network_fault(sim, fault);
        apply_datagram_fault(sim, fault);
        apply_ring_fault(sim, fault);
        if (fault->kind == FAULT_PARTITION_NODE || fault_stalls_ring(sim, fault))
            sim->node[node].device_unreachable = true;
        for (int j = 0; j < sim->nodes; j++) {
            bool all = fault->kind == FAULT_PARTITION_NODE || fault_stalls_ring(sim, fault);
            if (j == node || fault_is_everywhere(fault))
                apply_partial_fault(fault, &sim->node[j].filter);
            if ((all || fault->kind == FAULT_PARTITION_RING) && j != node)
                drop_link(sim->ring_drops, node, j, true);
            if (all && j != node)
                drop_link(sim->redis_drops, node, j, true);
            for (int k = 0; k < sim->nodes && fault->kind == FAULT_SPLIT; k++)
                if ((fault->mask >> j & 1) != (fault->mask >> k & 1)) {
                    drop_link(sim->ring_drops, j, k, true);
                    drop_link(sim->redis_drops, j, k, true);
                }
        }
        if (fault->kind == FAULT_LINK_DOWN || fault->kind == FAULT_LINK_ONE_WAY)
            drop_link(sim->ring_drops, node, other, fault->kind == FAULT_LINK_DOWN);
        if (fault->kind == FAULT_LINK_DOWN || fault->kind == FAULT_REDIS_LINK_DOWN)
            drop_link(sim->redis_drops, node, other, true);
    }
    record_partitions(sim);
    ring_check(sim);
}

/* Returns true if the fault counts as a failure of the nodes that it affects. */
static bool is_disruptive(const struct sim_fault *fault)
{
    switch ((int)fault->kind) {
    case FAULT_SLOW_FILE:
        return fault->mask & STALLED_DISK;
    case FAULT_REDIS_LINK_DOWN:
    case FAULT_LAG:
    case FAULT_SLOW_SCHEDULER:
    case FAULT_LATE_GROUP:
    case FAULT_MOVE:
    case FAULT_FALSE_SILENCE:
    case FAULT_SCRIPT:
    case FAULT_STANDBY:
    case FAULT_STOP_ALL:
    case FAULT_ABANDON:
    case FAULT_FULL:
    case FAULT_FULL_SYNC:
    case FAULT_MEMORY:
    case FAULT_RESET:
    case FAULT_FILE:
    case FAULT_REFUSAL:
    case FAULT_UNREACHABLE:
    case FAULT_PORT_CLOSED:
    case FAULT_DATAGRAMS:
        return false;
    default:
        return !fault_is_partial(fault->kind);
    }
}

/* Updates the affected nodes' fault counts. `by` is 1 when a fault begins and -1 when it ends. */
static void count_disruption(struct sim *sim, const struct sim_fault *fault, int by)
{
    unsigned mask = 1U << fault->node;
    bool pair = fault->kind == FAULT_LINK_DOWN || fault->kind == FAULT_LINK_ONE_WAY;

    if (!is_disruptive(fault) && !fault_stalls_ring(sim, fault))
        return;
    sim->disturbing += by > 0;
    if (fault->kind == FAULT_OUTAGE)
        mask = (1U << sim->nodes) - 1;
    if (fault->kind == FAULT_SPLIT)
        mask = (1U << sim->nodes) - 1;
    if (pair)
        mask |= 1U << fault->other;
    for (int i = 0; i < sim->nodes; i++)
        if (mask >> i & 1) {
            sim->node[i].disturbances += by;
            sim->node[i].disturbed_at = sim->now;
        }
}

static void freeze_watch(struct sim *sim, int node, uint64_t until)
{
    if (sim->node[node].watch.frozen || sim->node[node].frozen)
        return;
    sim->node[node].watch.frozen = true;
    sim->node[node].watch.frozen_until = until;
}

/* Powers a node off and erases its data, its epoch file and its ring sequence. */
static void replace(struct sim *sim, int node)
{
    struct sim_node *n = &sim->node[node];

    node_power_off(sim, node);
    n->server.disk_stream = -1;
    n->server.files_lost = n->server.is_truncated = n->has_intact_disk = false;
    n->disk = (struct protocol_record){};
    n->watermark = (struct sim_watermark){};
    n->sequence = n->sequence_on_disk = 0;
}

/*
 * Returns true if the files have older data than `record` says. The position at a stop counts only
 * if that stop completed.
 */
static bool misses_data(const struct sim *sim, const struct sim_server *server,
                        const struct protocol_record *record)
{
    const struct protocol_position *stored = &record->stored;
    uint64_t replid; /* Stream number + 1 */

    if (!stored->epoch || sim->persistence == SIM_AOF)
        return stored->epoch;
    if (stored->exact && !server->saved)
        return false;
    if (server->disk_stream < 0)
        return stored->offset > 0;
    memcpy(&replid, stored->replid.byte, sizeof(replid));
    return data_compare(sim, server->disk_stream, server->disk_length, (int)replid - 1,
                        (uint32_t)stored->offset) < 0;
}

/* Records that the files have just become shorter. */
static void record_damage(struct sim_node *n)
{
    n->has_intact_disk = false;
    n->watermark.is_damaged |= n->server.disk_length < n->watermark.extent;
}

/*
 * Simulates an unmounted volume or a restored old backup. A running daemon relies on its memory
 * rather than its epoch file.
 */
static void lose_files(struct sim *sim, int node, bool all)
{
    struct sim_server *server = &sim->node[node].server;
    const struct sim_watch *watch = &sim->node[node].watch;
    bool runs = sim->node[node].up && watch->running && watch->protocol.file.loaded;

    if (server->disk_stream < 0 || server->disk_length == 0)
        return;
    if (all)
        server->disk_stream = -1;
    server->disk_length = all ? 0 : server->disk_length / 2;
    server->is_truncated = true;
    record_damage(&sim->node[node]);
    server->files_lost = misses_data(sim, server, &sim->node[node].disk) &&
                         (!runs || misses_data(sim, server, &watch->protocol.record));
    sim_trace(sim, node, "its files have only %d:%u", server->disk_stream, server->disk_length);
}

/* Restarts the server without data before Pacemaker notices. */
static void restart_empty(struct sim *sim, int node)
{
    if (!sim->node[node].server.up)
        return;
    server_end(sim, node, false, false);
    lose_files(sim, node, true);
    server_start(sim, node);
}

/* Promotes a server without Pacemaker's knowledge. */
static void promote_manually(struct sim *sim, int node, bool start)
{
    if (!sim->node[node].up || sim_lacks_server(sim, node))
        return;
    if (start) {
        server_end(sim, node, sim_chance(sim, 50), false);
        server_start(sim, node);
    }
    if (server_runs(sim, node))
        server_promote_manually(sim, node);
}

/* Powers a node off, permanently if the others can continue without it. */
static void lose_node(struct sim *sim, int node)
{
    int nodes = 0, servers = 0;
    bool has_proxy = !sim->options.proxies;

    for (int i = 0; i < sim->nodes; i++)
        if (i != node && !sim->node[i].gone) {
            nodes += !sim_is_proxy(sim, i);
            has_proxy |= sim_is_proxy(sim, i);
            servers += !sim_lacks_server(sim, i) && sim->node[i].server.priority;
        }
    sim->node[node].gone =
        sim->node[node].gone || (nodes >= sim_majority(sim) && servers && has_proxy);
    node_power_off(sim, node);
}

/*
 * Damages the end of an AOF, in writes that are too recent for the agent's monitor to have seen.
 * The agent cuts garbage off, so only the readable part of a torn file is modeled.
 */
static void damage_tail(struct sim *sim, int node, bool is_torn)
{
    struct sim_server *server = &sim->node[node].server;
    uint32_t lost = is_torn && sim_chance(sim, 50) ? 0 : 1 + (uint32_t)sim_below(sim, 8);

    node_power_off(sim, node);
    if (server->disk_stream < 0)
        return;
    server->disk_length -= MIN(lost, server->disk_length);
    server->is_truncated |= lost && server->saved; /* A clean stop records the final extent. */
    record_damage(&sim->node[node]);
    sim_trace(sim, node, "its AOF ends at %d:%u", server->disk_stream, server->disk_length);
}

/* Powers off all nodes, sometimes during the promotion that follows a crash. */
static void full_outage(struct sim *sim, struct sim_fault *fault)
{
    enum sim_outage_victim victim = fault_outage_victim(sim, fault);
    uint64_t at = sim->now;

    if (fault->mask & 1) {
        server_end(sim, fault->node, false, false);
        at += sim_below(sim, 200 * MS);
    }
    if (victim == OUTAGE_NO_BOOT)
        lose_node(sim, fault->node);
    else if (victim)
        damage_tail(sim, fault->node, victim == OUTAGE_TORN_AOF);
    for (int i = 0; i < sim->nodes; i++) {
        uint64_t off = sim_below(sim, fault->length);
        sim_at(sim, at, EV_POWER_OFF, i);
        sim_at(sim, at + SECOND + off * (uint64_t)(1 + i % 2), EV_BOOT, i);
    }
}

/* Injects a fault that affects a single node or one of its processes. */
static void begin_process_fault(struct sim *sim, struct sim_fault *fault)
{
    struct sim_node *n = &sim->node[fault->node];
    uint64_t until = sim->now + fault->length;

    switch ((int)fault->kind) {
    case FAULT_CRASH:
        server_end(sim, fault->node, false, false);
        break;
    case FAULT_HANG:
        n->server.hung = n->server.up;
        break;
    case FAULT_WATCH_KILL:
        watch_end(sim, fault->node);
        break;
    case FAULT_WATCH_FREEZE:
        freeze_watch(sim, fault->node, until);
        break;
    case FAULT_POWER:
        if (fault->stays_off)
            n->startup.off_until = until;
        node_power_off(sim, fault->node);
        break;
    case FAULT_OLD_DISK:
        node_power_off(sim, fault->node);
        lose_files(sim, fault->node, fault->mask & 1);
        break;
    case FAULT_REPLACE:
        replace(sim, fault->node);
        break;
    case FAULT_GONE:
        lose_node(sim, fault->node);
        break;
    case FAULT_FREEZE:
        if (n->watch.frozen || n->frozen)
            break;
        n->frozen = n->up;
        n->clock_stops = fault->mask & 1;
        n->frozen_at = sim->now;
        n->frozen_until = until;
        ring_check(sim);
        break;
    case FAULT_COROSYNC_STOP:
        n->corosync_stopped = n->up;
        ring_check(sim);
        break;
    case FAULT_COROSYNC_KILL: {
        struct protocol_event lost = {.kind = PROTOCOL_EVENT_GROUP_LOST};
        n->corosync = false;
        watch_event(sim, fault->node, &lost);
        ring_leave(sim, fault->node);
        break;
    }
    case FAULT_GROUP_BREAKS:
        ring_break_group(sim, fault->node);
        break;
    case FAULT_SCRIPT:
        n->server.script = n->server.up;
        n->server.script_since = sim->now;
        sim_at(sim, until, EV_SCRIPT_END, fault->node)->a = n->server.run;
        break;
    case FAULT_RESTART_EMPTY:
        restart_empty(sim, fault->node);
        break;
    case FAULT_ABANDON:
        agent_abandon(sim, fault->node);
        break;
    case FAULT_MANUAL_PROMOTION:
        sim->maintenance = sim->maintenance || fault->mask & 2;
        promote_manually(sim, fault->node, fault->mask & 1);
        break;
    case FAULT_FALSE_SILENCE:
        n->false_silence_until = until;
        break;
    case FAULT_REFUSAL:
        n->server.refuses_until = fault->mask & 4 ? NEVER : until; /* It may be permanent. */
        if (fault->mask & 2) {
            watch_end(sim, fault->node);
            n->disturbed_at = sim->now;
        }
        if (fault->mask & 1)
            watch_reset(sim, fault->node);
        break;
    case FAULT_REJECT_COMMANDS:
        n->server.rejects_until = until;
        break;
    case FAULT_FILE:
        n->file_fails_until = until;
        break;
    case FAULT_RESET:
        n->server.flaky_until = until;
        break;
    case FAULT_FULL_SYNC:
        n->server.sync_fails_until = until;
        sim_at(sim, sim->now, EV_LINK_DOWN, fault->node)->a = n->server.link_generation;
        break;
    }
}

/*
 * Returns true if two impairments coincide, so that witnesses consider the server hung or it can
 * neither pause nor hand over.
 */
static bool is_unreachable(const struct sim *sim, int node)
{
    const struct sim_node *n = &sim->node[node];

    return (n->false_silence_until > sim->now) + !n->watch.connected_to + n->server.script +
               (n->redis_link_down != 0) + (n->server.refuses_until > sim->now) >=
           2;
}

/* Requests a switchover, either with `redis-ha switchover` or with a constraint. */
static void request_switchover(struct sim *sim, const struct sim_fault *fault)
{
    int to = fault->other % sim_servers(sim);

    if (fault->mask & 1) {
        operator_switchover(sim, to);
        return;
    }
    sim->moved_to = to;
    pacemaker_kick(sim, to);
}

/* Sets or clears standby on the fault's node, or on all nodes for FAULT_STOP_ALL. */
static void set_standby(struct sim *sim, const struct sim_fault *fault, bool standby)
{
    for (int i = 0; i < sim->nodes; i++)
        if (i == fault->node || fault->kind == FAULT_STOP_ALL) {
            sim->node[i].standby = standby;
            pacemaker_kick(sim, i);
        }
}

/* Returns true if the fault is a legitimate cause for a promotion although no node has failed. */
static bool justifies_promotion(const struct sim *sim, enum sim_fault_kind kind)
{
    switch ((int)kind) {
    case FAULT_MOVE:
    case FAULT_STANDBY:
    case FAULT_STOP_ALL:
    case FAULT_ABANDON:
    case FAULT_MANUAL_PROMOTION:
    case FAULT_FULL:
    case FAULT_MEMORY:
    case FAULT_UNREACHABLE:
    case FAULT_REDIS_LINK_DOWN: /* It can produce a second witness. */
        return true;
    case FAULT_SCRIPT:
        return sim->sentinel;
    default:
        return fault_is_partial(kind);
    }
}

/* Returns true if the fault causes at most a switchover, which must not lose a write. */
static bool is_switchover_or_lag(enum sim_fault_kind kind)
{
    switch ((int)kind) {
    case FAULT_MOVE:
    case FAULT_LAG:
    case FAULT_FULL:
    case FAULT_MEMORY:
        return true;
    default:
        return false;
    }
}

/* Injects a fault, records it for the invariant checks and schedules its end. */
static void begin_fault(struct sim *sim, struct sim_fault *fault)
{
    fault->node = resolve_target(sim, fault);
    if (fault->other >= fault->node && sim->nodes > 1)
        fault->other++;
    sim_trace(sim, fault->node, "FAULT %s for %.3f s (other n%d)", fault_names[fault->kind],
              (double)fault->length / 1e6, fault->other + 1);
    fault->phase = FAULT_ACTIVE;
    if (fault->bans)
        sim->banned = fault->bans;
    sim->faults_begun++;
    sim->last_fault_at = sim->now;
    sim->was_healthy = check_is_healthy(sim);
    sim->lacked_aof = false;
    for (int i = 0; i < sim_servers(sim) && sim_is_durable(sim); i++)
        sim->lacked_aof |= sim->now < sim->node[i].server.aof_complete_at;
    sim->vip.holders_at_fault = vip_holders(sim);
    sim->faulted_primary = sim->last_primary;
    sim->planned_moves += fault->bans || justifies_promotion(sim, fault->kind);
    sim->moves_only = sim->moves_only && is_switchover_or_lag(fault->kind);
    sim->powered_off += fault->kind == FAULT_POWER;
    count_disruption(sim, fault, 1);
    if (fault->mask & STALLED_DISK && (fault->kind == FAULT_HANG || fault->kind == FAULT_SLOW_FILE))
        sim->node[fault->node].disk_stalls_until = fault->at + fault->length;
    if (fault->mask & SLOW_DISK && fault->kind == FAULT_SLOW_FILE)
        sim->node[fault->node].disk_is_slow_until = fault->at + fault->length;
    switch (fault->kind) {
    case FAULT_CRASH:
    case FAULT_HANG:
    case FAULT_WATCH_KILL:
    case FAULT_WATCH_FREEZE:
    case FAULT_POWER:
    case FAULT_OLD_DISK:
    case FAULT_REPLACE:
    case FAULT_GONE:
    case FAULT_FREEZE:
    case FAULT_COROSYNC_STOP:
    case FAULT_COROSYNC_KILL:
    case FAULT_GROUP_BREAKS:
    case FAULT_SCRIPT:
    case FAULT_RESTART_EMPTY:
    case FAULT_ABANDON:
    case FAULT_MANUAL_PROMOTION:
    case FAULT_FALSE_SILENCE:
    case FAULT_FILE:
    case FAULT_RESET:
    case FAULT_REFUSAL:
    case FAULT_REJECT_COMMANDS:
    case FAULT_FULL_SYNC:
        begin_process_fault(sim, fault);
        break;
    case FAULT_PARTITION_NODE:
    case FAULT_PARTITION_RING:
    case FAULT_LINK_DOWN:
    case FAULT_LINK_ONE_WAY:
    case FAULT_SPLIT:
    case FAULT_REDIS_LINK_DOWN:
    case FAULT_ISOLATION:
    case FAULT_UNREACHABLE:
    case FAULT_PORT_CLOSED:
    case FAULT_DATAGRAMS:
    case FAULT_LARGE_PACKETS:
    case FAULT_NO_RECEIVE:
    case FAULT_NO_SEND:
    case FAULT_NO_NEW:
    case FAULT_NO_CONNECT:
    case FAULT_NO_ADDRESS:
        update_partitions(sim);
        break;
    case FAULT_LAG:
        sim->node[fault->node].server.lag = sim_delay(sim, 50 * MS, 3 * SECOND);
        sim->lagged = sim->lagged || sim->node[fault->node].server.lag > SECOND;
        break;
    case FAULT_FULL:
        sim->node[fault->node].server.disk_full = true;
        break;
    case FAULT_MEMORY:
        sim->data_size = sim->node[fault->node].server.maxmemory;
        break;
    case FAULT_SLOW_SCHEDULER:
        sim->slow_scheduler = 1500 * MS;
        break;
    case FAULT_SLOW_FILE:
        sim->slow_file = 400 * MS;
        break;
    case FAULT_LATE_GROUP:
        sim->late_group = 100 * MS;
        break;
    case FAULT_MOVE:
        request_switchover(sim, fault);
        break;
    case FAULT_STANDBY:
    case FAULT_STOP_ALL:
        set_standby(sim, fault, true);
        break;
    case FAULT_OUTAGE:
        full_outage(sim, fault);
        break;
    case FAULT_KINDS:
        break;
    }
    sim_at(sim, sim->now + fault->length, EV_FAULT_END, 0)->a = (uint64_t)(fault - sim->fault);
    sim->disturbing += is_unreachable(sim, fault->node);
}

/* Resumes a frozen node, unless a later freeze is still in effect. */
static void thaw(struct sim *sim, int node)
{
    struct sim_node *n = &sim->node[node];

    if (n->frozen && n->frozen_until > sim->now)
        return;
    if (n->frozen)
        n->freeze_end = sim->now;
    if (n->frozen && n->clock_stops)
        n->clock_stopped += sim->now - n->frozen_at;
    n->frozen = false;
    pacemaker_kick(sim, node); /* Its scheduler has work pending. */
    ring_check(sim);
}

/* Removes the delay that the fault had added. */
static void end_slowness(struct sim *sim, const struct sim_fault *fault)
{
    if (fault->kind == FAULT_LAG)
        sim->node[fault->node].server.lag = 0;
    else if (fault->kind == FAULT_SLOW_SCHEDULER)
        sim->slow_scheduler = 0;
    else if (fault->kind == FAULT_SLOW_FILE)
        sim->slow_file = 0;
    else
        sim->late_group = 0;
}

/* Reverts the effects of a fault that do not end by themselves. */
static void end_fault(struct sim *sim, struct sim_fault *fault)
{
    struct sim_node *n = &sim->node[fault->node];

    fault->phase = FAULT_ENDED;
    count_disruption(sim, fault, -1);
    sim_trace(sim, fault->node, "END of %s", fault_names[fault->kind]);
    switch (fault->kind) {
    case FAULT_CRASH:
    case FAULT_WATCH_KILL:
    case FAULT_SCRIPT:
    case FAULT_OUTAGE:
    case FAULT_RESTART_EMPTY:
    case FAULT_ABANDON:
    case FAULT_FALSE_SILENCE:
    case FAULT_FILE:
    case FAULT_RESET:
    case FAULT_REFUSAL:
    case FAULT_REJECT_COMMANDS:
    case FAULT_FULL_SYNC:
    case FAULT_KINDS:
        break;
    case FAULT_HANG:
        n->server.hung = false;
        n->server.responsive_since = sim->now;
        break;
    case FAULT_WATCH_FREEZE:
        n->watch.frozen = n->watch.frozen && n->watch.frozen_until > sim->now;
        break;
    case FAULT_POWER:
    case FAULT_OLD_DISK:
    case FAULT_REPLACE:
    case FAULT_GONE:
        if (n->gone && (fault->mask & 1) && !n->removed)
            ring_remove_node(sim, fault->node);
        node_boot(sim, fault->node);
        break;
    case FAULT_FREEZE:
        thaw(sim, fault->node);
        break;
    case FAULT_COROSYNC_STOP:
        n->corosync_stopped = false;
        ring_check(sim);
        break;
    case FAULT_COROSYNC_KILL:
        n->corosync = n->up;
        ring_check(sim);
        break;
    case FAULT_GROUP_BREAKS:
        sim_at(sim, sim->now, EV_GROUP_REJOIN, fault->node);
        break;
    case FAULT_PARTITION_NODE:
    case FAULT_PARTITION_RING:
    case FAULT_LINK_DOWN:
    case FAULT_LINK_ONE_WAY:
    case FAULT_SPLIT:
    case FAULT_REDIS_LINK_DOWN:
    case FAULT_ISOLATION:
    case FAULT_UNREACHABLE:
    case FAULT_PORT_CLOSED:
    case FAULT_DATAGRAMS:
    case FAULT_LARGE_PACKETS:
    case FAULT_NO_RECEIVE:
    case FAULT_NO_SEND:
    case FAULT_NO_NEW:
    case FAULT_NO_CONNECT:
    case FAULT_NO_ADDRESS:
        update_partitions(sim);
        break;
    case FAULT_FULL:
        n->server.disk_full = false;
        break;
    case FAULT_MEMORY:
        sim->data_size = 0;
        break;
    case FAULT_LAG:
    case FAULT_SLOW_SCHEDULER:
    case FAULT_SLOW_FILE:
    case FAULT_LATE_GROUP:
        end_slowness(sim, fault);
        break;
    case FAULT_MOVE:
        sim->moved_to = -1;
        break;
    case FAULT_MANUAL_PROMOTION:
        sim->maintenance = false;
        for (int i = 0; i < sim->nodes; i++) /* The faulty node may be gone. */
            pacemaker_kick(sim, i);
        break;
    case FAULT_STANDBY:
    case FAULT_STOP_ALL:
        set_standby(sim, fault, false);
        break;
    }
}

/* Handles the beginning or end of a fault. Returns false for any other kind of event. */
bool fault_event(struct sim *sim, const struct sim_event *event)
{
    struct sim_fault *fault = &sim->fault[event->a];

    switch ((int)event->kind) {
    case EV_FAULT:
        begin_fault(sim, fault);
        return true;
    case EV_FAULT_END:
        if (fault->phase == FAULT_ACTIVE)
            end_fault(sim, fault);
        return true;
    }
    return false;
}

/* Begins the faults that wait for the node's daemon to send REPLICAOF NO ONE. */
void fault_on_promotion(struct sim *sim, int node)
{
    for (size_t i = 0; i < sim->fault_count && !sim->healed; i++) {
        struct sim_fault *fault = &sim->fault[i];

        if (!fault->awaits_promotion || fault->dropped || fault->node != node ||
            sim->now < fault->at)
            continue;
        fault->awaits_promotion = false;
        fault->at = sim->now;
        fault->length = MIN(fault->length, sim->heal_at - sim->now);
        sim_at(sim, sim->now, EV_FAULT, 0)->a = i;
    }
}

/* Ends all faults and boots all nodes. */
void fault_heal(struct sim *sim)
{
    for (size_t i = 0; i < sim->fault_count; i++)
        if (sim->fault[i].phase == FAULT_ACTIVE)
            end_fault(sim, &sim->fault[i]);
    for (int i = 0; i < sim->nodes; i++)
        node_boot(sim, i);
    sim_trace(sim, -1, "all faults have ended");
}
