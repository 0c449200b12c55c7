// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Models a quorum device, whose vote makes half of the nodes quorate. One ring at a time has the
 * vote, and loses it when the device can no longer reach any of its nodes.
 */
#include "sim.h"

#define POLL_INTERVAL (500 * MS)

static bool reaches_device(const struct sim *sim, const struct sim_ring *ring)
{
    for (int i = 0; i < sim->nodes; i++)
        if ((ring->members >> i & 1) && ring_runs(sim, i) && !sim->node[i].device_unreachable)
            return true;
    return false;
}

static const struct sim_ring *find_ring(const struct sim *sim, uint64_t id)
{
    for (int i = 0; i < SIM_NODES * 2; i++)
        if (id && sim->ring[i].id == id)
            return &sim->ring[i];
    return nullptr;
}

/* Returns true if the ring has the vote, granting it if it is free. */
bool device_votes(struct sim *sim, uint64_t ring)
{
    const struct sim_ring *candidate = find_ring(sim, ring);

    if (!sim->device || !candidate || !reaches_device(sim, candidate))
        return false;
    if (!find_ring(sim, sim->device_ring))
        sim->device_ring = ring;
    return sim->device_ring == ring;
}

/* Notifies the ring's members of their quorum, with or without the device's vote. */
static void notify_quorum(struct sim *sim, uint64_t ring, bool votes)
{
    for (int i = 0; i < sim->nodes; i++) {
        const struct sim_node *n = &sim->node[i];
        if (n->ring != ring)
            continue;
        ring_notify_quorum(sim, i, sim_below(sim, 50 * MS),
                           __builtin_popcount(n->ring_members) + votes > sim->quorum);
    }
}

/* Moves the vote. A ring that loses contact gives it up before another ring can get it. */
void device_poll(struct sim *sim)
{
    const struct sim_ring *owner = find_ring(sim, sim->device_ring);

    if (owner && !reaches_device(sim, owner)) {
        notify_quorum(sim, owner->id, false);
        sim->device_ring = 0;
    } else if (!owner) {
        for (int i = 0; i < SIM_NODES * 2 && !sim->device_ring; i++)
            if (sim->ring[i].id && !sim->ring[i].broken && device_votes(sim, sim->ring[i].id))
                notify_quorum(sim, sim->ring[i].id, true);
    }
    sim_at(sim, sim->now + POLL_INTERVAL, EV_DEVICE, 0);
}
