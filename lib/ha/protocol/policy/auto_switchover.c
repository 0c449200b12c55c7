// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Automatic switchover: a primary whose disk or memory is full, whose redis-gate has failed, or
 * that reachability.c has found unfit, is replaced by a replica that can accept writes.
 */
#include "lib/ha/protocol/policy/policy.h"

#include <string.h>

/* Compares two replicas with the same data by the last criteria of rank_is_higher(). */
static bool has_better_priority(const struct protocol_member *a, const struct protocol_member *b)
{
    if (a->last.priority != b->last.priority)
        return a->last.priority < b->last.priority;
    if (a->last.other_primaries != b->last.other_primaries)
        return a->last.other_primaries < b->last.other_primaries;
    return strcmp(a->name, b->name) < 0;
}

/* The replicas of an isolated primary cannot catch up, so the election will go by their offsets. */
static bool is_better_successor(const struct protocol *p, const struct protocol_member *a,
                                const struct protocol_member *b)
{
    if (p->isolation.is_isolated && a->last.offset != b->last.offset)
        return a->last.offset > b->last.offset;
    return has_better_priority(a, b);
}

/*
 * Returns true if the local server has been full for long enough that replicas with the same
 * problem have had time to report it.
 */
static bool is_persistently_full(const struct protocol *p)
{
    return p->server.full_ms && has_elapsed(p, p->server.full_ms, PROTOCOL_WAIT_MS);
}

/* Returns true if `m` can serve, and would not soon have the same problem as the local server. */
static bool has_more_capacity(const struct protocol *p, const struct protocol_member *m)
{
    if (m->last.full)
        return false;
    return p->gate.has_failed || m->last.memory_capacity > p->server.snapshot.memory_capacity;
}

/*
 * Returns true if the demotion of an unreachable primary would end with the promotion of `m`. The
 * link status alone does not show that, because Redis keeps a silent link for a minute.
 */
static bool can_replace_unreachable(const struct protocol *p, const struct protocol_member *m)
{
    if (m->last.full)
        return false;
    return p->isolation.is_isolated || protocol_receives_writes(p, m);
}

/*
 * Returns the node that should replace the local primary, or 0 if there is no need or no suitable
 * replica. Any replica may replace an interim primary. A switchover requested by the operator takes
 * precedence.
 */
uint32_t protocol_auto_switchover_target(const struct protocol *p)
{
    const struct protocol_member *best = nullptr;
    bool interim = protocol_is_interim_primary(p);
    bool is_unreachable = p->reachability.must_hand_over && protocol_has_lease(p);

    if (!protocol_is_primary(p) || p->move.to)
        return 0;
    if (!interim && !is_unreachable && !is_persistently_full(p))
        return 0;
    for_each_member (p, m) {
        bool suitable =
            interim || (is_unreachable ? can_replace_unreachable(p, m) : has_more_capacity(p, m));

        if (!suitable || !protocol_can_take_over(p, m))
            continue;
        if (!best || is_better_successor(p, m, best))
            best = m;
    }
    return best ? best->id : 0;
}
