// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Derives what the cluster guarantees, and which profile that is. Both follow from what is in
 * effect, because a profile of `setup` is only shorthand, and is recorded nowhere.
 */
#include "agents/cli/facts/facts.h"

#include "lib/ha/redis_resource/messages/dataset.h"

const char *const guarantee_names[] = {
    [GUARANTEE_NONE] = "none",
    [GUARANTEE_IN_MEMORY] = "in-memory",
    [GUARANTEE_ON_DISK] = "on-disk",
};

enum guarantee facts_guarantee(const struct facts *facts)
{
    switch (facts_synchronous(facts)) {
    case SYNCHRONOUS_ON:
    case SYNCHRONOUS_BLOCKED:
        return facts->report.is_durable ? GUARANTEE_ON_DISK : GUARANTEE_IN_MEMORY;
    case SYNCHRONOUS_UNKNOWN:
        return GUARANTEE_UNKNOWN;
    default:
        return GUARANTEE_NONE;
    }
}

bool facts_gates_cover_all(const struct facts *facts)
{
    for_each_node (node, facts) {
        const struct gate_status *gate = facts_gate(node);

        if (gate && report_has_dataset(&node->redis) && !gate->is_filtered)
            return false;
        if (node->readers_bypass_gate)
            return false;
    }
    return facts->wants_gate_only;
}

/* With two servers and a voter, `setup` leaves node_down_after off. */
static bool has_fast_failover(const struct facts *facts)
{
    return facts->requires_quorum && *facts->haproxy.id &&
           (facts->report.heartbeats.node_down_after_ms ||
            facts_count_replicas(facts) + 1 < SYNCHRONOUS_SERVERS_MIN);
}

const char *facts_profile(const struct facts *facts)
{
    bool is_lossless = facts_guarantee(facts) == GUARANTEE_ON_DISK && facts_gates_cover_all(facts);

    if (facts->watch != FACTS_RESPONDED || facts->pacemaker != FACTS_RESPONDED)
        return nullptr;
    if (!*facts->sentinel.id)
        return "custom";
    if (facts->wants_synchronous)
        return is_lossless && has_fast_failover(facts) ? "durable" : "custom";
    if (!facts->requires_quorum)
        return "standard";
    return has_fast_failover(facts) ? "fast" : "custom";
}
