// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Models Pacemaker. It places the role by score and runs one action at a time, with delays and
 * possibly from outdated scores. It restarts failed servers and, if enabled, fences lost nodes. It
 * knows nothing about data.
 */
#include "sim.h"

#include <string.h>

/* Schedules a scheduler run on the nodes of this node's ring. */
void pacemaker_kick(struct sim *sim, int node)
{
    unsigned members = sim->node[node].ring_members;

    for (int i = 0; i < sim->nodes; i++) {
        struct sim_node *dc = &sim->node[i];
        if (!(members >> i & 1) || dc->scheduler_due || !dc->up)
            continue;
        dc->scheduler_due = true;
        sim_at(sim,
               sim->now + sim_delay(sim, 5 * MS, 40 * MS) + sim_below(sim, sim->slow_scheduler),
               EV_SCHEDULER, i);
    }
}

/* Propagates a node's score to its ring, including a value that was set during a partition. */
static void spread_score(struct sim *sim, int node)
{
    struct sim_node *n = &sim->node[node];

    for (int i = 0; i < sim->nodes; i++) {
        if (sim->node[i].ring != n->ring || !(n->ring_members >> i & 1))
            continue;
        struct sim_event *event =
            sim_at(sim, sim->now + sim_delay(sim, MS, 20 * MS) + sim->score_delay, EV_ATTR, i);
        event->a = (uint64_t)node;
        event->c = n->ring;
    }
}

void pacemaker_score(struct sim *sim, int node, int score)
{
    sim_trace(sim, node, "score %d", score);
    sim->node[node].score = score;
    spread_score(sim, node);
}

/* Aborts the transition and redistributes the scores after a membership change. */
void pacemaker_ring(struct sim *sim, int node)
{
    struct sim_node *n = &sim->node[node];

    n->scheduler_busy = false;
    n->scheduler_token++;
    n->planned = -1;
    for (int i = 0; i < sim->nodes; i++)
        if (sim->node[i].ring == n->ring)
            spread_score(sim, i);
    pacemaker_kick(sim, node);
}

/* Sends an action from the DC to a node. The scheduler is busy until it arrives. */
static void schedule_action(struct sim *sim, int dc, int node, enum sim_act act)
{
    struct sim_node *n = &sim->node[dc];
    struct sim_event *event = sim_at(
        sim, sim->now + sim_delay(sim, 8 * MS, 30 * MS) + sim_below(sim, sim->slow_scheduler),
        EV_ACT, node);

    event->a = (uint64_t)act;
    event->b = n->ring;
    n->scheduler_busy = true;
}

/* Returns when an attempt to fence ends. The device works normally once all faults have ended. */
static uint64_t fence_end(struct sim *sim)
{
    uint64_t quick = sim_delay(sim, 200 * MS, 1500 * MS);
    uint64_t longest = sim->fence_device == FENCE_SLOW ? 40 * SECOND : 20 * SECOND;

    if (sim->fence_device == FENCE_QUICK || sim->healed)
        return sim->now + quick;

    uint64_t end = sim->now + sim_delay(sim, 2 * SECOND, longest);
    return (end < sim->heal_at ? end : sim->heal_at) + quick;
}

/* Returns true if Pacemaker is idle because it waits for a slow or failing fence device. */
bool pacemaker_is_stalled(const struct sim *sim)
{
    for (int i = 0; i < sim->nodes; i++)
        if (sim->node[i].fence_wanted && sim->fence_device != FENCE_QUICK)
            return true;
    return false;
}

/* Returns true if the node has returned and has learned that it is still being fenced. */
bool pacemaker_awaits_fencing(const struct sim *sim, int node)
{
    const struct sim_node *n = &sim->node[node];

    if (sim->fence_device == FENCE_QUICK || !n->fence_wanted)
        return false;
    return n->quorate && sim->now > n->ring_at + 2 * SECOND;
}

/* Returns true if the node runs Redis or, as a proxy node, HAProxy. */
static bool runs_resource(const struct sim *sim, int node)
{
    const struct sim_node *n = &sim->node[node];

    return n->started || (sim_is_proxy(sim, node) && n->up && !n->standby);
}

/*
 * Fences absent nodes that ran the resource. Returns true while that is pending: Pacemaker starts
 * no new transition then, even with requires=quorum. It does act between failed attempts.
 */
static bool fence_lost(struct sim *sim, int dc)
{
    bool any = false;

    for (int i = 0; i < sim->nodes; i++) {
        struct sim_node *n = &sim->node[i];
        if (sim->node[dc].ring_members >> i & 1) {
            if (sim->fence_device == FENCE_QUICK)
                n->fence_wanted = false;
            n->unclean = n->unclean && !n->up;
            continue;
        }
        if (!runs_resource(sim, i) && !n->promoted && !n->unclean)
            continue;
        if (!sim->fencing || sim->now < n->fence_retry_at)
            continue;
        any = true;
        if (!n->fence_wanted)
            sim_at(sim, fence_end(sim), EV_FENCE, i)->a = (uint64_t)dc;
        n->fence_wanted = true;
    }
    return any || pacemaker_is_stalled(sim);
}

/* Schedules one start, stop or demote action. Returns true if an action is pending. */
static bool repair(struct sim *sim, int dc)
{
    for (int i = 0; i < sim->nodes; i++) {
        struct sim_node *n = &sim->node[i];
        if (!(sim->node[dc].ring_members >> i & 1))
            continue;
        if (n->act != ACT_NONE)
            return true;
        enum sim_act act = ACT_NONE;
        bool must_stop = n->failed || (n->started && n->standby);
        if (n->demotes)
            act = ACT_DEMOTE;
        else if (must_stop)
            act = n->promoted && !n->failed ? ACT_DEMOTE : ACT_STOP;
        else if (!n->started && !n->standby && !sim_lacks_server(sim, i))
            act = ACT_START;
        if (act == ACT_NONE)
            continue;
        schedule_action(sim, dc, i, act);
        return true;
    }
    return false;
}

/* Returns true if a constraint bans the node, which applies only while there is an alternative. */
static bool is_banned(const struct sim *sim, int node)
{
    for (int i = 0; i < sim_servers(sim); i++)
        if (i != node && sim->node[i].server.priority && !sim->node[i].gone)
            return sim->banned == node + 1;
    return false;
}

/* A constraint would turn a single partial fault into two events, even if it comes first. */
static bool may_add_constraint(const struct sim *sim)
{
    bool is_partial = sim->checks_vip;

    if (sim->resumes_by) /* A constraint may tie the role to a node that cannot serve. */
        return false;
    for (int i = 0; i < sim->nodes; i++)
        is_partial |= sim->node[i].clients_blocked;
    return !sim->healed && !(is_partial && sim->faults_begun <= 1);
}

/* Returns the node with the best score as seen by the DC, or -1. */
static int choose(const struct sim *sim, int dc)
{
    int best = -1, best_score = -1;

    for (int i = 0; i < sim->nodes; i++) {
        const struct sim_node *n = &sim->node[i];
        int score = sim->node[dc].seen[i];
        bool in_ring = sim->node[dc].ring_members >> i & 1;
        bool is_active = n->started && !n->failed && !n->standby;
        if (!in_ring || !is_active || is_banned(sim, i))
            continue;
        if (score > RANK_SCORE_NEVER && sim->moved_to == i)
            score += 1000000;
        if (score > best_score || (score == best_score && n->promoted)) {
            best = i;
            best_score = score;
        }
    }
    return best;
}

/* Returns true if the node that the DC had planned to promote can still be promoted. */
static bool plan_is_feasible(const struct sim *sim, const struct sim_node *dc)
{
    if (dc->planned < 0 || !(dc->ring_members >> dc->planned & 1))
        return false;
    return sim->node[dc->planned].started && !sim->node[dc->planned].failed;
}

/* Schedules the next demotion or, if none is needed, the promotion of the best node. */
static void schedule_roles(struct sim *sim, int dc)
{
    struct sim_node *n = &sim->node[dc];
    int best = n->quorate ? choose(sim, dc) : -1;

    if (plan_is_feasible(sim, n) && sim_chance(sim, 50))
        best = n->planned; /* The transition was computed from older scores. */
    for (int i = 0; i < sim->nodes; i++)
        if ((n->ring_members >> i & 1) && sim->node[i].promoted && i != best) {
            n->planned = best;
            schedule_action(sim, dc, i, ACT_DEMOTE);
            return;
        }
    n->planned = -1;
    if (best >= 0 && !sim->node[best].promoted)
        schedule_action(sim, dc, best, ACT_PROMOTE);
}

/* Runs the scheduler on the DC: fencing comes first, then recovery, then roles. */
static void schedule(struct sim *sim, int dc)
{
    struct sim_node *n = &sim->node[dc];

    n->scheduler_due = false;
    if (!node_runs(n) || !n->corosync)
        return;
    if (n->scheduler_busy || sim->maintenance)
        return;
    /* In the other schedules, Pacemaker even acts during a stall, which covers late actions. */
    if (sim->node_down_after && (!ring_of(sim, dc) || ring_of(sim, dc)->broken))
        return;
    if (n->ring_members & ((1U << dc) - 1))
        return; /* Only the lowest node of the ring, the DC, decides. */
    if (n->quorum_ring != n->ring)
        return; /* Pacemaker learns of membership and quorum together. */
    if (!n->quorate) {
        if (sim->demote_without_quorum)
            schedule_roles(sim, dc);
        return;
    }
    if (fence_lost(sim, dc))
        return;
    if (!repair(sim, dc))
        schedule_roles(sim, dc);
}

/* Schedules the reply to whether present constraints would allow this server's promotion. */
void pacemaker_query(struct sim *sim, int node, uint64_t number)
{
    const struct sim_node *n = &sim->node[node];
    bool is_active = n->started && !n->failed && !n->standby;
    bool is_managed = n->quorate && !sim->maintenance;
    bool is_allowed = !is_banned(sim, node) && (sim->moved_to < 0 || sim->moved_to == node);
    bool is_candidate = is_active && is_managed && is_allowed;
    bool promotes = is_candidate && !sim_chance(sim, 10);
    /* If Pacemaker is stalled too, nothing can make up for a very late reply. */
    bool may_be_stalled = sim->fence_device != FENCE_QUICK || sim->node_down_after;
    uint64_t longest = may_be_stalled ? SECOND : 10 * SECOND;
    uint64_t late = 0;

    if (sim_chance(sim, 20)) /* The scheduler may be busy with another query. */
        late = sim_below(sim, sim_chance(sim, 20) ? longest : SECOND);
    struct sim_event *event =
        sim_at(sim, sim->now + sim_delay(sim, 10 * MS, 80 * MS) + late, EV_PLAN, node);

    event->a = n->watch.generation;
    event->b = number;
    event->c = promotes;
    event->d = n->ring;
}

/*
 * Delivers the scheduler's reply. Sometimes a constraint is then added that prefers another node or
 * bans this one.
 */
void pacemaker_query_reply(struct sim *sim, const struct sim_event *event)
{
    struct protocol_event input = {.kind = PROTOCOL_EVENT_SCHEDULER};

    input.query_id = event->b;
    input.promotes = event->c;
    sim_trace(sim, event->node, "the scheduler: %s", event->c ? "yes" : "no");
    if (event->c) {
        if (event->d > sim->node[event->node].approved_ring) /* Replies can be reordered. */
            sim->node[event->node].approved_ring = event->d;
        if (sim->moved_to < 0 && may_add_constraint(sim) && sim_chance(sim, 20)) {
            sim->planned_moves++;
            sim->moved_to = (int)sim_below(sim, (uint64_t)sim_servers(sim));
            sim_trace(sim, sim->moved_to, "is preferred by a constraint");
            pacemaker_kick(sim, sim->moved_to);
        } else if (!sim->banned && may_add_constraint(sim) && sim_chance(sim, 20)) {
            sim_trace(sim, event->node, "is banned from the role");
            sim->planned_moves++;
            sim->banned = event->node + 1;
        }
    }
    watch_event(sim, event->node, &input);
}

/* Starts an action that has arrived from the DC, if the node can execute it. */
static void run_action(struct sim *sim, const struct sim_event *event)
{
    struct sim_node *n = &sim->node[event->node];

    for (int i = 0; i < sim->nodes; i++)
        if (sim->node[i].ring == event->b)
            sim->node[i].scheduler_busy = false;
    bool is_late = sim_chance(sim, 30); /* Corosync queued the action during a ring change. */
    bool arrives = n->ring == event->b || is_late;
    if (arrives && node_runs(n) && n->act == ACT_NONE)
        agent_begin(sim, event->node, (enum sim_act)event->a);
    pacemaker_kick(sim, event->node);
}

/*
 * Returns true if a monitor would find the server dead. An unresponsive one counts as alive until
 * its daemon declares it hung.
 */
static bool is_dead(const struct sim *sim, int node)
{
    const struct sim_node *n = &sim->node[node];

    if (!n->server.up || server_runs(sim, node))
        return !n->server.up;
    return n->watch.running && protocol_may_kill(&n->watch.protocol);
}

/* Returns true if the monitor fails: the server is dead, deposed or in the wrong role. */
static bool is_failed(const struct sim *sim, int node, bool dead)
{
    const struct sim_node *n = &sim->node[node];
    const struct protocol *p = &n->watch.protocol;
    bool is_primary = n->server.role == MEMBER_ROLE_PRIMARY;

    if (!server_runs(sim, node)) /* Its role cannot be queried. */
        return dead;
    if (n->watch.running && p->early.promoted && is_primary) /* Pacemaker's promotion follows. */
        return dead;
    bool is_deposed = n->watch.running && is_primary && protocol_is_deposed(p);
    return dead || is_primary != n->promoted || is_deposed;
}

/* Reports the result of the daemon's periodic query if the early primary is banned. */
static void report_ban(struct sim *sim, int node)
{
    struct protocol_event input = {.kind = PROTOCOL_EVENT_SCHEDULER};
    const struct sim_node *n = &sim->node[node];

    for (int i = 0; i < sim->nodes; i++)
        if (sim->node[i].promoted || sim->node[i].act != ACT_NONE)
            return;
    if (!is_banned(sim, node) || !n->watch.running || !n->watch.protocol.early.promoted)
        return;
    sim_trace(sim, node, "the scheduler: never");
    input.barred = true;
    watch_event(sim, node, &input);
}

/* Returns true if the server is a primary by early promotion, which Pacemaker has yet to follow. */
static bool awaits_promote_action(const struct sim_node *n)
{
    bool promoted_early = n->watch.running && n->watch.protocol.early.promoted;

    return promoted_early && !n->promoted && n->server.role == MEMBER_ROLE_PRIMARY;
}

/* On a proxy node, haproxy-watch keeps the daemon running for as long as HAProxy does. */
static void supervise_proxy(struct sim *sim, int node)
{
    struct sim_node *n = &sim->node[node];
    bool is_outdated = (int)n->watch.protocol.config.node_count != sim->listed;

    sim_at(sim, sim->now + SECOND, EV_MONITOR, node);
    if (!node_runs(n) || !n->corosync)
        return;
    if (n->watch.running && (n->standby || is_outdated))
        watch_end(sim, node);
    else if (!n->watch.running && !n->standby && sim->now > n->watch.ended_at + 5 * MS)
        watch_start(sim, node);
}

/* Runs the recurring monitor, which also restarts the daemon, and schedules the next one. */
static void monitor(struct sim *sim, int node)
{
    struct sim_node *n = &sim->node[node];
    bool is_managed = node_runs(n) && n->corosync && !sim->maintenance;
    bool is_idle = n->started && n->act == ACT_NONE && !n->failed;

    if (is_managed && is_idle) {
        /* The agent replaces a frozen daemon. Here it does so only if it needs its verdict. */
        if (n->watch.running && n->watch.frozen && n->server.up && !server_runs(sim, node)) {
            watch_end(sim, node);
            sim_at(sim, sim->now + 10 * MS, EV_MONITOR, node);
            return;
        }
        /* All nodes see the old daemon leave the group before a new one joins. */
        if (!n->watch.running && n->server.up && sim->now > n->watch.ended_at + 5 * MS)
            watch_start(sim, node);
        bool dead = is_dead(sim, node);
        /* After `crm_resource --refresh`, a probe finds the primary and counts it as promoted. */
        bool may_be_probed = !dead && awaits_promote_action(n) && !sim->healed;
        if (may_be_probed && sim_chance(sim, 10)) {
            sim_trace(sim, node, "probe: promoted");
            n->promoted = true;
        }
        if (is_failed(sim, node, dead))
            n->failed = true;
        if (n->failed)
            sim_trace(sim, node, "monitor: failed");
        report_ban(sim, node);
        pacemaker_kick(sim, node);
    }
    uint64_t longest = n->promoted || sim->healed ? 3 * SECOND : 10 * SECOND;
    sim_at(sim, sim->now + sim_delay(sim, 1500 * MS, longest), EV_MONITOR, node);
}

/* Cuts a node's power. Whatever has not been synced to disk may be lost. */
void node_power_off(struct sim *sim, int node)
{
    struct sim_node *n = &sim->node[node];

    if (!n->up)
        return;
    sim_trace(sim, node, "power off");
    if (sim->now < n->ring_at + 30 * SECOND && sim_chance(sim, 50))
        n->sequence = n->sequence_on_disk;
    server_end(sim, node, false, true);
    server_lose_unsynced(sim, node);
    gate_end(sim, node);
    n->unclean = runs_resource(sim, node) && sim->fence_device != FENCE_QUICK;
    n->up = n->corosync = n->frozen = false;
    n->started = n->promoted = n->failed = n->demotes = false;
    n->current_ring = 0;
    n->act = ACT_NONE;
    n->act_token++;
    n->watch.generation++;
    n->watch.frozen = false;
    n->score = RANK_SCORE_NEVER;
    n->disturbed_at = sim->now;
    ring_leave(sim, node);
}

/* Boots a node with a new monotonic clock, unless it is up or permanently lost. */
void node_boot(struct sim *sim, int node)
{
    struct sim_node *n = &sim->node[node];

    if (n->up || n->gone || sim->now < n->startup.off_until)
        return;
    sim_trace(sim, node, "boots");
    n->up = n->corosync = true;
    n->corosync_stopped = false;
    n->watch.running = false;
    n->ring = 0;
    n->ring_members = 0;
    n->clock_offset = sim_below(sim, 1000 * SECOND);
    for (int i = 0; i < sim->nodes; i++)
        n->seen[i] = RANK_SCORE_NEVER;
    /* A joining node receives all scores first. */
    for (int other = 0; other < sim->nodes; other++)
        if (other != node && sim->node[other].up && sim->node[other].quorate)
            memcpy(n->seen, sim->node[other].seen, sizeof(n->seen));
    ring_check(sim);
}

/* Reboots a node, if the request still stands and the requesting node is up. */
static void fence(struct sim *sim, const struct sim_event *event)
{
    struct sim_node *n = &sim->node[event->node];

    if (!n->fence_wanted) { /* A partitioned node may have cancelled it too. */
        pacemaker_kick(sim, (int)event->a);
        return;
    }
    n->fence_wanted = false;
    if (!sim->node[event->a].up) { /* The remaining nodes request it again. */
        for (int i = 0; i < sim->nodes && sim->fence_device != FENCE_QUICK; i++)
            pacemaker_kick(sim, i);
        return;
    }
    if (sim->fence_device == FENCE_FAILS && !sim->healed) {
        sim_trace(sim, event->node, "cannot be fenced");
        n->fence_retry_at = sim->now + sim_delay(sim, 10 * MS, 2 * SECOND);
        pacemaker_kick(sim, (int)event->a);
        return;
    }
    node_power_off(sim, event->node);
    sim_at(sim, sim->now + sim_delay(sim, 3 * SECOND, 6 * SECOND), EV_BOOT, event->node);
    n->started = n->promoted = n->unclean = false;
    pacemaker_kick(sim, (int)event->a);
}

/* Handles an event that concerns Pacemaker. Returns false for any other kind. */
bool pacemaker_event(struct sim *sim, const struct sim_event *event)
{
    struct sim_node *n = &sim->node[event->node];

    switch ((int)event->kind) {
    case EV_ATTR:
        if (n->up && n->ring == event->c) {
            n->seen[event->a] = sim->node[event->a].score; /* Scores are never reordered. */
            pacemaker_kick(sim, event->node);
        }
        return true;
    case EV_SCHEDULER:
        schedule(sim, event->node);
        return true;
    case EV_ACT:
        run_action(sim, event);
        return true;
    case EV_ACT_STEP:
        agent_step(sim, event);
        return true;
    case EV_MONITOR:
        if (sim_is_proxy(sim, event->node))
            supervise_proxy(sim, event->node);
        else
            monitor(sim, event->node);
        return true;
    case EV_FENCE:
        fence(sim, event);
        return true;
    case EV_POWER_OFF:
        node_power_off(sim, event->node);
        return true;
    case EV_BOOT:
        node_boot(sim, event->node);
        return true;
    }
    return false;
}
