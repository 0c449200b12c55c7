// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Automatic switchover: a primary whose disk or memory is full, whose redis-gate has failed, or
 * that clients cannot reach, is replaced by a replica that can accept writes. redis-watch detects
 * these conditions and reports them in the `full` field of the INFO snapshot.
 */
#include "protocol/policy/policy.h"

#include <string.h>

/* Compares two replicas with the same data by replica-priority and then by node name. */
static bool has_better_priority(const struct protocol_member *a, const struct protocol_member *b)
{
    if (a->last.priority != b->last.priority)
        return a->last.priority < b->last.priority;
    return strcmp(a->name, b->name) < 0;
}

/*
 * Returns true if the local server has been full for long enough that replicas with the same
 * problem have had time to report it.
 */
static bool is_persistently_full(const struct protocol *p)
{
    return p->server.full_ms && has_elapsed(p, p->server.full_ms, PROTOCOL_WAIT_MS);
}

/* Returns true if `m` is not full and would not soon be, because its memory limit is higher. */
static bool has_more_capacity(const struct protocol *p, const struct protocol_member *m)
{
    return !m->last.full && m->last.memory_capacity > p->server.snapshot.memory_capacity;
}

/*
 * Returns the node that should replace the local primary, or 0 if there is no need or no suitable
 * replica. Any replica may replace an interim primary. A switchover requested by the operator takes
 * precedence.
 */
uint32_t protocol_auto_switchover_target(const struct protocol *p)
{
    const struct protocol_member *best = NULL;
    bool interim = protocol_is_interim_primary(p);

    if (!protocol_is_primary(p) || p->move.to)
        return 0;
    if (!interim && !is_persistently_full(p))
        return 0;
    for_each_member (p, m) {
        bool suitable = interim || has_more_capacity(p, m);

        if (!suitable || !protocol_can_take_over(p, m))
            continue;
        if (!best || has_better_priority(m, best))
            best = m;
    }
    return best ? best->id : 0;
}
