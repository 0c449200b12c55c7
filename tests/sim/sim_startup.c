// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Checks the promotions at the end of startup_wait, and that the files which they pass over are set
 * aside. Such a promotion writes the absent servers off, as an operator would.
 */
#include "sim.h"

#include "lib/ha/protocol/core/core.h"

#define KNOWN_AFTER (9 * SECOND) /* A disconnection of this length is in the files or the CIB. */

/* Returns the node of a primary that accepts writes in a working ring, or -1. */
static int find_visible_primary(const struct sim *sim)
{
    for (int i = 0; i < sim_servers(sim); i++)
        if (server_accepts(sim, i) && sim->now <= sim->node[i].visible_at + SECOND)
            return i;
    return -1;
}

/* Records which servers the primary works without. */
void startup_observe(struct sim *sim)
{
    int primary = find_visible_primary(sim);

    for (int i = 0; i < sim_servers(sim); i++) {
        const struct sim_server *server = &sim->node[i].server;
        struct sim_startup *startup = &sim->node[i].startup;
        bool is_linked = server->link == MEMBER_LINK_UP && server->upstream >= 0 &&
                         redis_connected(sim, i, server->upstream);

        if (server_runs(sim, i) && (server->role == MEMBER_ROLE_PRIMARY || is_linked)) {
            startup->missed_at = 0;
            startup->was_disconnected = false;
        } else if (primary < 0) {
            startup->missed_at = 0;
        } else if (!startup->missed_at) {
            startup->missed_at = sim->now;
        } else if (sim->now > startup->missed_at + KNOWN_AFTER) {
            startup->was_disconnected = true;
        }
    }
}

/* Updates the attribute with the disconnected servers as redis-watch does. */
void startup_write_cib(struct sim *sim, int node)
{
    struct sim_startup *startup = &sim->node[node].startup;
    const struct protocol *p = &sim->node[node].watch.protocol;
    struct protocol_disconnected now;

    if (!protocol_must_publish_disconnected(p, &startup->in_cib, &now) ||
        !protocol_may_publish_epoch(p))
        startup->cib_due_at = 0;
    else if (!startup->cib_due_at)
        startup->cib_due_at = sim->now + PROTOCOL_DISCONNECTED_MS * MS;
    else if (sim->now >= startup->cib_due_at)
        startup->in_cib = now;
}

static bool has_more(const struct sim *sim, struct sim_data data, const struct sim_server *than)
{
    for (uint32_t i = 0; i < sim->write_count; i++)
        if (data_has(sim, data.stream, data.length, i) &&
            !data_has(sim, than->stream, than->length, i))
            return true;
    return false;
}

/* Checks that a majority has waited, and that no server has been loading in sight of `node`. */
static void check_wait(struct sim *sim, int node)
{
    const struct sim_node *n = &sim->node[node];
    int running = 0;

    for_each_member (&n->watch.protocol, m) {
        running += m->has_reported && m->last.server == MEMBER_SERVER_RESPONDING;
        if (m->fresh && m->last.server == MEMBER_SERVER_LOADING)
            sim_violation(sim, "loading server is awaited", "n%u is still loading", m->id);
    }
    if (2 * running <= sim_listed_servers(sim))
        sim_violation(sim, "only a majority resumes", "%d servers were running", running);
    if (!sim->startup_wait || sim->vip.uses_gate)
        sim_violation(sim, "wait has no limit", "n%d has given up waiting", node + 1);
    if (sim->now + MS < n->watch.joined_at + sim->startup_wait)
        sim_violation(sim, "startup_wait elapses", "n%d has given up too early", node + 1);
}

/* Checks that the data of `node` is of none of the kinds that always need an operator. */
static void check_candidate(struct sim *sim, int node)
{
    const struct sim_node *n = &sim->node[node];
    uint64_t epoch = n->watch.protocol.own.epoch;

    if (!n->server.length)
        sim_violation(sim, "empty server waits", "n%d has no data", node + 1);
    if (n->startup.was_disconnected)
        sim_violation(sim, "disconnected replica waits", "n%d had been left behind", node + 1);
    for (int i = 0; i < sim_servers(sim); i++) {
        const struct protocol_record *file = &sim->node[i].disk;

        if (n->decision.sealed >> i & 1 && file->timeline_count &&
            file->timelines[file->timeline_count - 1].epoch > epoch)
            sim_violation(sim, "superseded epoch waits", "n%d knows a later one", i + 1);
    }
}

/* Returns a server's data up to the last write that no manually promoted server has accepted. */
static struct sim_data data_of_epochs(const struct sim *sim, const struct sim_server *server)
{
    struct sim_data data = {server->stream, 0};

    for (uint32_t i = 0; data.stream >= 0 && i < sim->write_count; i++)
        if (!sim->write[i].on_manual_primary && data_has(sim, data.stream, server->length, i))
            data.length = sim->write[i].position + 1;
    return data;
}

/* Checks that a server that takes the place of a winner with more data has its files set aside. */
static void check_runner_up(struct sim *sim, int node)
{
    const struct protocol *p = &sim->node[node].watch.protocol;
    const struct protocol_member *winner = &p->member[p->election.rank.winner];
    struct sim_node *ahead;
    struct sim_data data;

    if (protocol_own_rank(p) != RANK_SCORE_EQUAL)
        return;
    ahead = &sim->node[winner->id - 1];
    data = data_of_epochs(sim, &ahead->server);
    if (data.stream < 0 || !has_more(sim, data, &sim->node[node].server))
        return;
    if (p->claim.timeline.resumption.epoch != p->claim.epoch)
        sim_violation(sim, "winner keeps its files", "n%d passes over n%u", node + 1, winner->id);
    ahead->startup.newer = data;
    ahead->startup.passed_over_in = p->claim.epoch;
}

/* Checks a daemon's decision to promote its server, if it has given up waiting for others. */
void startup_on_decision(struct sim *sim, int node)
{
    const struct sim_node *n = &sim->node[node];
    const struct protocol *p = &n->watch.protocol;

    check_runner_up(sim, node);
    if (!p->startup.has_expired)
        return;
    sim_trace(sim, node, "startup_wait has expired");
    sim->totals.ended_waits++;
    sim->loss_accepted = true;
    check_wait(sim, node);
    check_candidate(sim, node);
    if (p->claim.timeline.proof != REDIS_PROOF_MISSING)
        sim_violation(sim, "possible loss is announced", "n%d has not recorded it", node + 1);
    for (int i = 0; i < sim_servers(sim); i++) {
        struct sim_node *other = &sim->node[i];
        struct sim_data files = {other->server.disk_stream, other->server.disk_length};

        if (!(n->decision.sealed >> i & 1))
            loss_record_write_off(sim, i);
        if (files.stream < 0 || !has_more(sim, files, &n->server))
            continue;
        other->startup.newer = files;
        other->startup.passed_over_in = p->claim.epoch;
    }
}

/* Completes PROTOCOL_EFFECT_SET_ASIDE, which a full disk prevents. */
void startup_set_aside(struct sim *sim, const struct sim_event *event)
{
    struct protocol_event done = {.kind = PROTOCOL_EVENT_SET_ASIDE, .number = event->b};

    if (sim->node[event->node].server.disk_full)
        return;
    sim_trace(sim, event->node, "its files are set aside");
    sim->node[event->node].has_set_aside = true;
    sim->node[event->node].startup.passed_over_in = 0;
    watch_event(sim, event->node, &done);
}

/* Checks that a full sync does not destroy the writes that a promotion has passed over. */
void startup_check_full_sync(struct sim *sim, int node, int primary)
{
    struct sim_node *n = &sim->node[node];
    const struct protocol_record *record = &sim->node[primary].watch.protocol.record;
    struct sim_data loaded = {n->server.stream, n->server.length};

    /* A promotion that has never begun its epoch has passed over nothing. */
    for (size_t i = 0; i < record->timeline_count; i++) {
        if (record->timelines[i].epoch != n->startup.passed_over_in)
            continue;
        if (has_more(sim, n->startup.newer, &sim->node[primary].server) &&
            has_more(sim, loaded, &sim->node[primary].server))
            sim_violation(sim, "newer files are set aside", "n%d replaces them", node + 1);
    }
    n->startup.passed_over_in = 0;
}
