// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * A primary that can take no writes, or that no client reaches, gives way to a replica that can.
 * watch/digest.c finds that it is full, watch/unreached.c that it is not reached.
 */
#include "protocol/policy/policy.h"

#include <string.h>

/* Of two with the same data. */
static bool goes_first(const struct protocol_member *m, const struct protocol_member *than)
{
    if (m->last.priority != than->last.priority)
        return m->last.priority < than->last.priority;
    return strcmp(m->name, than->name) < 0;
}

/*
 * Others may be just as full, and need a moment to tell. With a limit of memory no higher than ours
 * they soon would be. An operator's switchover comes first.
 */
uint32_t protocol_auto_switchover_target(const struct protocol *p)
{
    const struct protocol_member *first = NULL;
    bool any = protocol_is_interim_primary(p);
    bool full = p->server.full_ms && p->now_ms >= p->server.full_ms + PROTOCOL_WAIT_MS;

    if (!protocol_is_primary(p) || p->move.to || !(any || full))
        return 0;
    for_each_member (p, m) {
        bool better = !m->last.full && m->last.memory_capacity > p->server.snapshot.memory_capacity;
        if (protocol_can_take_over(p, m) && (any || better) && (!first || goes_first(m, first)))
            first = m;
    }
    return first ? first->id : 0;
}
