// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Checks that a durable cluster resumes by itself after one or two faults, provided that a
 * connected majority of the servers has intact disks, and that no fencing is pending. The others
 * may stay away for good. The simulated operator does not help such a cluster.
 */
#include "sim.h"

#include <sys/param.h>

/* This covers two loads, full syncs and first rewrites of the longest simulated duration. */
#define RESUME_LIMIT (25 * SECOND)
/* A new or damaged server is intact once it has been in service with a complete AOF this long. */
#define FILL_TIME (2 * SECOND)

static bool is_checked(const struct sim *sim)
{
    int faults = 0;

    for (const struct sim_fault *f = sim->fault; f < sim->fault + sim->fault_count; f++)
        faults += f->dropped ? 0 : 1 + (fault_outage_victim(sim, f) != 0);
    return sim_is_durable(sim) && faults <= 2 && !sim->loss_accepted && !standby_is_in_effect(sim);
}

/* Records which servers have come to have the cluster's data on disk. A gate has just released. */
void liveness_on_acknowledgment(struct sim *sim, uint32_t number)
{
    sim->resume_due_since = sim->now;
    for (int i = 0; i < sim_servers(sim); i++) {
        struct sim_node *n = &sim->node[i];
        uint64_t since = MAX(n->server.live_since, n->server.aof_complete_at);
        bool has_shown_it = sim->write[number].server == i || sim->write[number].copies >> i & 1;

        if (has_shown_it && n->server.up && n->server.live && sim->now > since + FILL_TIME)
            n->has_intact_disk = true;
    }
}

/* Returns true if the nodes of `mask` have a majority of intact servers, and a possible primary. */
static bool has_intact_majority(const struct sim *sim, unsigned mask)
{
    int intact = 0;
    bool has_candidate = false;

    for (int i = 0; i < sim_servers(sim); i++) {
        const struct sim_node *n = &sim->node[i];

        if (!(mask >> i & 1) || n->gone || !n->has_intact_disk || n->server.has_load_errors)
            continue;
        intact++;
        has_candidate |= n->server.priority && sim->banned != i + 1;
    }
    return has_candidate && 2 * intact > sim_servers(sim);
}

bool liveness_forbids_operator(const struct sim *sim)
{
    return is_checked(sim) && has_intact_majority(sim, ~0U);
}

/* Returns true if the fault takes servers away, and does not impair the others. */
static bool only_removes_servers(enum sim_fault_kind kind)
{
    return fault_takes_node_down(kind) || kind == FAULT_CRASH || kind == FAULT_RESTART_EMPTY ||
           kind == FAULT_FREEZE || kind == FAULT_PARTITION_NODE;
}

static bool must_resume(const struct sim *sim)
{
    unsigned connected = 0, serving = 0;

    for (const struct sim_fault *f = sim->fault; f < sim->fault + sim->fault_count; f++)
        if (f->phase == FAULT_ACTIVE && !only_removes_servers(f->kind))
            return false;
    for (int i = 0; i < sim->nodes; i++) {
        const struct sim_node *n = &sim->node[i];
        bool is_connected = node_runs(n) && !n->partitioned_at;

        if (n->fence_wanted)
            return false;
        /* This fault may outlast its nominal end, and does not take the server away either. */
        if (is_connected && n->promoted && n->server.up && sim->now < n->server.refuses_until)
            return false;
        connected |= (unsigned)is_connected << i;
        serving |= (unsigned)(is_connected && !n->standby && sim->now >= n->server.refuses_until)
                   << i;
    }
    if (operator_ban_blocks(sim))
        serving &= ~(1U << (sim->banned - 1));
    return sim_votes(sim, connected) >= sim_majority(sim) && has_intact_majority(sim, serving);
}

void liveness_check(struct sim *sim)
{
    uint64_t limit = RESUME_LIMIT + 2 * sim->ring_change;

    if (!is_checked(sim) || !must_resume(sim))
        sim->resume_due_since = sim->now;
    else if (sim->now > MAX(sim->resume_due_since, sim->last_fault_at) + limit)
        sim_violation(sim, "a majority resumes", "no write was acknowledged for %.0f s",
                      (double)limit / 1e6);
}
