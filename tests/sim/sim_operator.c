// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Models an operator who runs `redis-ha force-promote` and `redis-ha switchover`. Both commands
 * send a CPG message from a daemon in a quorate ring.
 */
#include "sim.h"

#include "lib/ha/protocol/core/core.h"

/* Returns true if an election is in progress and no node can win it. */
static bool election_is_blocked(const struct protocol *p)
{
    return !p->election.is_suspended && p->election.rank.verdict == RANK_BLOCKED;
}

/* Returns true if the election waits for a node that will never return. */
static bool awaits_lost_node(const struct sim *sim, const struct protocol *p)
{
    return p->election.rank.reason == RANK_REASON_HOLDER_ABSENT &&
           sim->node[p->election.rank.node - 1].gone;
}

/* Returns the server with the most data among those in a blocked election, or -1. */
static int find_waiting(const struct sim *sim)
{
    int node = -1;

    for (int i = 0; i < sim->nodes; i++) {
        const struct sim_node *n = &sim->node[i];
        const struct protocol *p = &n->watch.protocol;
        bool is_blocked = watch_runs(&n->watch) && protocol_quorate(p) && election_is_blocked(p);
        bool is_eligible = server_runs(sim, i) && (n->server.priority || awaits_lost_node(sim, p));
        if (!is_blocked || !is_eligible)
            continue;
        if (node < 0 || n->server.length > sim->node[node].server.length)
            node = i;
    }
    return node;
}

/*
 * Returns true if the election is legitimately blocked. Any other standstill after all faults have
 * ended is a bug.
 */
static bool needs_operator(const struct sim *sim, const struct protocol *p)
{
    bool absent = p->election.rank.node && !sim->node[p->election.rank.node - 1].up;

    switch (p->election.rank.reason) {
    case RANK_REASON_NO_CANDIDATE:
        return absent || !protocol_all_reported(p);
    case RANK_REASON_AHEAD:
    case RANK_REASON_NO_PROOF:
        return absent;
    case RANK_REASON_DIVERGED:
        return sim->loss_accepted;
    case RANK_REASON_UNRELATED_DATA:
    case RANK_REASON_NO_POSITION:
    case RANK_REASON_FILES_MISSING:
    case RANK_REASON_LOAD_ERRORS:
    case RANK_REASON_BEHIND_UPSTREAM:
        return true;
    case RANK_REASON_NONE:
    case RANK_REASON_NOT_FINAL:
    case RANK_REASON_HOLDER_ABSENT:
    case RANK_REASON_LAG:
    case RANK_REASON_AOF_INCOMPLETE:
        break;
    }
    return false;
}

/* Returns true if the operator has banned the only server with the newest data. */
bool operator_ban_blocks(const struct sim *sim)
{
    if (!sim->banned)
        return false;

    const struct protocol *p = &sim->node[sim->banned - 1].watch.protocol;
    size_t equal = 0;

    for (size_t i = 0; i < p->member_count; i++)
        equal += p->election.rank.score[i] == RANK_SCORE_EQUAL;
    return p->election.in_progress && protocol_own_rank(p) == RANK_SCORE_CHOSEN && !equal;
}

static void clear_blocking_ban(struct sim *sim)
{
    if (!operator_ban_blocks(sim))
        return;
    sim_trace(sim, sim->banned - 1, "operator: clears the ban");
    sim->banned = 0;
    pacemaker_kick(sim, 0);
}

/* Requests a switchover through the first available daemon. */
void operator_switchover(struct sim *sim, int to)
{
    for (int i = 0; i < sim_servers(sim); i++) {
        const struct sim_watch *watch = &sim->node[i].watch;
        if (!watch->running || watch->frozen || !protocol_quorate(&watch->protocol))
            continue;
        sim_trace(sim, i, "operator: switchover to n%d", to + 1);
        sim->switchover_requested = true;
        ring_send_request(sim, i, REDIS_MESSAGE_MOVE, to);
        return;
    }
}

/*
 * Makes servers accept connections again where needed. A primary that refuses its daemon can be
 * neither paused nor resumed, and any such server may be the one that an election, a handover or a
 * change of the servers waits for.
 */
static void fix_refusals(struct sim *sim)
{
    bool waits = !gate_counts_all_servers(sim) || sim->standby.in_cib;

    for (int i = 0; i < sim_servers(sim); i++) {
        const struct protocol *p = &sim->node[i].watch.protocol;
        bool is_read_only = protocol_is_primary(p) && protocol_is_interim_primary(p);
        if (election_is_blocked(p) || is_read_only)
            waits = true;
    }
    for (int i = 0; i < sim->nodes; i++)
        if (waits || sim->node[i].server.role == MEMBER_ROLE_PRIMARY)
            sim->node[i].server.refuses_until = sim->now;
}

static void write_off(struct sim *sim, int node, int about)
{
    sim_trace(sim, node, "operator: writes off n%d", about + 1);
    loss_record_write_off(sim, about);
    ring_send_request(sim, node, REDIS_MESSAGE_GIVE_UP, about);
    sim->totals.needed_operator |= sim->healed;
}

/* Returns true if the node cannot join, because no majority of the servers with a vote is left. */
static bool lacks_majority(const struct sim *sim, const struct protocol *p)
{
    const struct quorum_servers *servers = newest_servers(p);
    size_t voters = 0;

    if (p->record.vote.is_valid && quorum_includes(servers, p->config.self))
        return false;
    for (size_t i = 0; i < servers->count; i++) {
        const struct sim_node *n = &sim->node[servers->node[i] - 1];

        voters += !n->gone && n->disk.vote.is_valid;
    }
    return voters < quorum_majority(servers);
}

/* Follows the advice of the finding replica-not-counted, and removes the lost servers. */
void operator_restore_votes(struct sim *sim)
{
    for (int i = 0; i < sim_servers(sim); i++) {
        const struct sim_node *n = &sim->node[i];

        if (!n->up || !n->watch.running || !lacks_majority(sim, &n->watch.protocol))
            continue;
        for (int lost = 0; lost < sim_servers(sim); lost++) {
            if (!sim->node[lost].gone || sim->node[lost].removed)
                continue;
            sim_trace(sim, i, "operator: removes n%d", lost + 1);
            ring_remove_node(sim, lost);
            sim->totals.needed_operator = 1;
        }
    }
}

/* Writes off a powered-off node that blocks an election, or else may force a promotion. */
void operator_visit(struct sim *sim)
{
    int node = find_waiting(sim);

    if (sim->banned && sim->healed)
        clear_blocking_ban(sim);

    if (sim->healed) {
        fix_refusals(sim);
        sim_at(sim, sim->now + SECOND, EV_OPERATOR, 0);
    } else {
        sim_at(sim, sim->now + 4 * SECOND, EV_OPERATOR, 0);
    }
    if (node < 0 || liveness_forbids_operator(sim) || (sim->healed && loss_must_recover_alone(sim)))
        return;
    const struct protocol *p = &sim->node[node].watch.protocol;
    int about = (int)p->election.rank.node - 1;
    bool awaits_node = p->election.rank.reason == RANK_REASON_HOLDER_ABSENT ||
                       p->election.rank.reason == RANK_REASON_NO_PROOF;
    /* The status advises to wait for that AOF, and never to force a server with less data. */
    if (p->election.rank.reason == RANK_REASON_AOF_INCOMPLETE && !sim->node[about].server.priority)
        return;
    if (awaits_node && !sim->node[about].up) {
        sim->loss_accepted = true;
        write_off(sim, node, about);
    } else if (sim->healed ? needs_operator(sim, p) : sim_chance(sim, 50)) {
        sim_trace(sim, node, "operator: force, reason %d about n%d", p->election.rank.reason,
                  about + 1);
        sim->loss_accepted = true;
        ring_send_request(sim, node, REDIS_MESSAGE_FORCE, node);
        sim->totals.needed_operator |= sim->healed;
    }
}
