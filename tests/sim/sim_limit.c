// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Asserts the limits of docs/guarantees.md. A scenario that names one must violate the
 * limit's invariant with some seed. With every seed, it may lose only the writes that the limit
 * describes, whether they were confirmed or not.
 */
#include "sim.h"

#include <string.h>

#define IN_TRANSIT (5 * MS)   /* The longest way of a write to a replica that does not lag */
#define PAUSE_TIME (700 * MS) /* The rest of a lease on a stopped clock, plus the time to pause */

const char *const limit_names[LIMITS] = {"none", "unsealed-replica", "resumed-primary"};

/* Returns the scenario's fault of that kind, or one that matches nothing. */
static const struct sim_fault *find_fault(const struct sim *sim, enum sim_fault_kind kind)
{
    static const struct sim_fault none = {.node = SIM_NODES};

    for (const struct sim_fault *f = sim->fault; f < sim->fault + sim->fault_count; f++)
        if (f->kind == kind && !f->dropped)
            return f;
    return &none;
}

static bool is_confirmed_only_by(const struct sim_write *write, int replica)
{
    return !(write->acknowledgment[MODE_WAIT].holders & ~(1U << write->server | 1U << replica));
}

/* The write came between the successor's seal and its promotion. */
static bool missed_sealed_successor(const struct sim *sim, const struct sim_write *write)
{
    const struct sim_promotion *next = &sim->promotion[write->promotion + 1];

    if (write->promotion + 1 >= sim->promotion_count)
        return false;
    if (write->at + IN_TRANSIT < next->sealed_at || write->at > next->at)
        return false;
    return is_confirmed_only_by(write, find_fault(sim, FAULT_COROSYNC_STOP)->node);
}

/* A frozen primary accepted the write just after it had resumed, and no replica confirmed it. */
static bool followed_freeze(const struct sim *sim, const struct sim_write *write)
{
    uint64_t resumed_at = sim->node[write->server].freeze_end;

    if (!resumed_at || write->acknowledgment[MODE_WAIT].at)
        return false;
    return write->at >= resumed_at && write->at < resumed_at + PAUSE_TIME;
}

static const struct {
    const char *invariant;
    bool (*allows_loss)(const struct sim *sim, const struct sim_write *write);
} limits[LIMITS] = {
    [LIMIT_UNSEALED_REPLICA] = {"no write is lost", missed_sealed_successor},
    [LIMIT_RESUMED_PRIMARY] = {"newest data wins in a stalled ring", followed_freeze},
};

/* Returns true, and counts the schedule, if the scenario's limit takes the invariant's place. */
bool limit_replaces(struct sim *sim, const char *invariant)
{
    if (!sim->limit || strcmp(invariant, limits[sim->limit].invariant) != 0)
        return false;
    sim->totals.reached_limit = 1;
    return true;
}

/* Checks a write that the final primary lacks. No limit covers one that a gate has acknowledged. */
void limit_check_loss(struct sim *sim, uint32_t number)
{
    const struct sim_write *write = &sim->write[number];

    if (!sim->limit)
        return;
    if (write->acknowledgment[MODE_GATE].at || !limits[sim->limit].allows_loss(sim, write))
        sim_violation(sim, "loss is within the limit", "write %u, which n%d took at %.3f s, is not",
                      number, write->server + 1, (double)write->at / 1e6);
}
