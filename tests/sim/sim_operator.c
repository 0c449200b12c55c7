// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The operator, who has two buttons: `redis-ha force-promote` and `redis-ha switchover`. Both send
 * his word over the bus, from a watch in a quorate ring.
 */
#include "sim.h"

#include "protocol/core/core.h"

/* Of the servers that wait, the one with the most data; -1: none waits. */
static int find_waiting(const struct sim *sim)
{
    int node = -1;

    for (int i = 0; i < sim->nodes; i++) {
        const struct sim_node *n = &sim->node[i];
        const struct protocol *p = &n->watch.protocol;
        if (n->watch.running && !n->watch.frozen && protocol_quorate(p) &&
            p->election.in_progress && p->election.rank.verdict == RANK_BLOCKED &&
            server_runs(sim, i) && n->server.priority &&
            (node < 0 || n->server.length > sim->node[node].server.length))
            node = i;
    }
    return node;
}

/* Anything else that stands still when all is healed is a fault of ours. */
static bool needs_person(const struct sim *sim, const struct protocol *p)
{
    bool absent = p->election.rank.about && !sim->node[p->election.rank.about - 1].up;

    switch (p->election.rank.reason) {
    case RANK_REASON_NO_CANDIDATE:
        return absent || !protocol_everybody_heard(p);
    case RANK_REASON_AHEAD:
        return absent;
    case RANK_REASON_UNRELATED_DATA:
    case RANK_REASON_NO_POSITION:
    case RANK_REASON_FILES_MISSING:
        return true;
    case RANK_REASON_NONE:
    case RANK_REASON_NOT_FINAL:
    case RANK_REASON_HOLDER_ABSENT:
    case RANK_REASON_LAG:
        break;
    }
    return false;
}

/* Clears a ban of the only server that has the newest data, once nobody leads. */
static void mind_ban(struct sim *sim)
{
    const struct protocol *p = &sim->node[sim->banned - 1].watch.protocol;
    size_t equal = 0;

    for (size_t i = 0; i < p->member_count; i++)
        equal += p->election.rank.score[i] == RANK_SCORE_EQUAL;
    if (!p->election.in_progress || protocol_own_rank(p) != RANK_SCORE_CHOSEN || equal)
        return;
    sim_trace(sim, sim->banned - 1, "operator: clears the ban");
    sim->banned = 0;
    pacemaker_kick(sim, 0);
}

/* `redis-ha switchover`, wherever somebody listens. */
void operator_moves(struct sim *sim, int to)
{
    for (int i = 0; i < sim->nodes; i++) {
        const struct sim_watch *watch = &sim->node[i].watch;
        if (!watch->running || watch->frozen || !protocol_quorate(&watch->protocol))
            continue;
        sim_trace(sim, i, "operator: switchover to n%d", to + 1);
        ring_order(sim, i, REDIS_MESSAGE_MOVE, to);
        return;
    }
}

/* A primary that lets its watch in no more can neither be paused nor write again after a pause.
 * Where somebody waits for data, or for an heir, any such server may be who is missed. */
static void mind_refusals(struct sim *sim)
{
    bool waits = false;

    for (int i = 0; i < sim->nodes; i++) {
        const struct protocol *p = &sim->node[i].watch.protocol;
        waits = waits || (p->election.in_progress && p->election.rank.verdict == RANK_BLOCKED) ||
                (protocol_is_primary(p) && protocol_is_interim_primary(p));
    }
    for (int i = 0; i < sim->nodes; i++)
        if (waits || sim->node[i].server.role == MEMBER_ROLE_PRIMARY)
            sim->node[i].server.refuses_until = sim->now;
}

/* Gives up what is off and waited for. Lets a server lead anyway only when all is healed. */
void operator_visit(struct sim *sim)
{
    int node = find_waiting(sim);

    if (sim->banned && sim->healed)
        mind_ban(sim);

    if (sim->healed) {
        mind_refusals(sim);
        sim_at(sim, sim->now + SECOND, EV_OPERATOR, 0);
    } else {
        sim_at(sim, sim->now + 4 * SECOND, EV_OPERATOR, 0);
    }
    if (node < 0)
        return;
    const struct protocol *p = &sim->node[node].watch.protocol;
    int about = (int)p->election.rank.about - 1;
    if (p->election.rank.reason == RANK_REASON_HOLDER_ABSENT && !sim->node[about].up) {
        sim_trace(sim, node, "operator: gives up n%d", about + 1);
        sim->node[about].written_off = sim->gave_up = true;
        ring_order(sim, node, REDIS_MESSAGE_GIVE_UP, about);
    } else if (sim->healed ? needs_person(sim, p) : sim_chance(sim, 50)) {
        sim_trace(sim, node, "operator: force, reason %d about n%d", p->election.rank.reason,
                  about + 1);
        sim->counters[3]++;
        sim->gave_up = true;
        if (about >= 0)
            sim->node[about].passed_over_at = sim->now;
        ring_order(sim, node, REDIS_MESSAGE_FORCE, node);
    }
}
