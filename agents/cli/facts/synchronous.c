// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Derives the state of synchronous mode from three sources: the parameter, the status of each gate,
 * and the attribute of each HAProxy. The mode counts as on only if all of them agree.
 */
#include "agents/cli/facts/facts.h"

constexpr int STALE_MS = 3000; /* A node sends the status of its gate every second. */
constexpr int LONG_HOLD_US = 2000000;

const char *const synchronous_state_names[] = {
    [SYNCHRONOUS_OFF] = "off",
    [SYNCHRONOUS_ON] = "on",
    [SYNCHRONOUS_BLOCKED] = "blocked",
    [SYNCHRONOUS_TURNING_ON] = "turning-on",
    [SYNCHRONOUS_TURNING_OFF] = "turning-off",
    [SYNCHRONOUS_REFUSED] = "refused",
    [SYNCHRONOUS_NO_HAPROXY] = "no-haproxy",
    [SYNCHRONOUS_UNKNOWN] = "unknown",
};

bool facts_is_reporting(const struct facts_node *node)
{
    return node->in_report && node->redis.presence == REPORT_PRESENT;
}

const struct gate_status *facts_gate(const struct facts_node *node)
{
    if (!node || !facts_is_reporting(node))
        return nullptr;
    /* GATE_OFF is sent only once, so it does not age. */
    if (node->redis.gate.state != GATE_OFF && node->redis.gate.age_ms > STALE_MS)
        return nullptr;
    return &node->redis.gate;
}

int facts_gate_port(const struct facts *facts)
{
    for_each_node (server, &facts->report) {
        if (server->gate.port)
            return server->gate.port;
    }
    return 0;
}

const struct gate_status *facts_active_gate(const struct facts *facts)
{
    const struct gate_status *gate = facts_gate(facts_active_primary(facts));

    return gate && (gate->state == GATE_OPEN || gate->state == GATE_STALLED) ? gate : nullptr;
}

const struct gate_status *facts_syncing_gate(const struct facts_node *node)
{
    const struct gate_status *gate = facts_gate(node);

    return gate && gate->syncs ? gate : nullptr;
}

bool facts_gate_is_waiting(const struct facts *facts)
{
    const struct gate_status *gate = facts_active_gate(facts);

    if (!gate)
        return false;
    if (facts_active_primary(facts)->redis.lacks_aof)
        return true;
    return gate->state == GATE_STALLED || gate->linked < gate->required ||
           gate->oldest_held_us > LONG_HOLD_US;
}

bool facts_gate_is_unused(const struct facts *facts)
{
    for_each_node (node, facts) {
        if (node->uses_gate)
            return false;
    }
    return facts->pacemaker == FACTS_RESPONDED && !*facts->haproxy.id && !facts->wants_gate_only;
}

bool facts_node_is_synchronous(const struct facts *facts, const struct facts_node *node)
{
    return node->uses_gate || (facts_is_reporting(node) && node->redis.gate.state != GATE_OFF);
}

bool facts_node_is_asynchronous(const struct facts *facts, const struct facts_node *node)
{
    bool has_server = facts_is_reporting(node) && node->redis.status != PROTOCOL_STATUS_DOWN;

    return node->bypasses_gate || (has_server && node->redis.gate.state == GATE_OFF);
}

static bool has_durable_config(const struct facts *facts, const struct facts_node *node)
{
    return facts_selfcheck(node)->durable > 0;
}

static bool has_refused(const struct facts *facts, const struct facts_node *node)
{
    return facts_is_reporting(node) && node->redis.gate.state == GATE_REFUSED;
}

static bool any_node(const struct facts *facts,
                     bool (*matches)(const struct facts *facts, const struct facts_node *node))
{
    for_each_node (node, facts) {
        if (matches(facts, node))
            return true;
    }
    return false;
}

bool facts_want_durable(const struct facts *facts)
{
    return facts->wants_synchronous &&
           (facts->report.is_durable || any_node(facts, has_durable_config));
}

/* Returns the state of a resource that has synchronous=true. */
static enum synchronous_state requested_state(const struct facts *facts)
{
    const struct facts_node *primary = facts_active_primary(facts);
    const struct gate_status *gate = facts_gate(primary);

    if (facts->watch != FACTS_RESPONDED || !facts_are_current(facts))
        return SYNCHRONOUS_UNKNOWN;
    if (any_node(facts, has_refused))
        return SYNCHRONOUS_REFUSED;
    if (facts_gate_is_unused(facts))
        return SYNCHRONOUS_NO_HAPROXY;
    if (any_node(facts, facts_node_is_asynchronous))
        return SYNCHRONOUS_TURNING_ON;
    if (!primary)
        return SYNCHRONOUS_BLOCKED;
    if (!gate)
        return SYNCHRONOUS_UNKNOWN;
    if (gate->state != GATE_OPEN || facts_gate_is_waiting(facts))
        return SYNCHRONOUS_BLOCKED;
    return SYNCHRONOUS_ON;
}

enum synchronous_state facts_synchronous(const struct facts *facts)
{
    bool is_in_use = any_node(facts, facts_node_is_synchronous);

    if (facts->pacemaker != FACTS_RESPONDED)
        return is_in_use || facts->watch != FACTS_RESPONDED ? SYNCHRONOUS_UNKNOWN : SYNCHRONOUS_OFF;
    if (facts->wants_synchronous)
        return requested_state(facts);
    return is_in_use ? SYNCHRONOUS_TURNING_OFF : SYNCHRONOUS_OFF;
}
