// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Decides when a primary that reachability.c has found unfit may be replaced without a handover.
 *
 * It is isolated if its server port is blocked and no possible successor receives its writes any
 * more. It gives up those that no replica has, as a partitioned primary would.
 * Pacemaker demotes it, and the election passes it over (rule 3). The server keeps its data until
 * it replicates again, so it is still there if no other can be promoted.
 *
 * Killing it would need no exception to rule 3, but would destroy the same writes before a
 * successor is certain, and would fail if the server has saved them.
 */
#include "lib/ha/protocol/policy/policy.h"

#include <string.h>
#include <sys/param.h>

/* Replicas report their offsets once a second, so shorter gaps in their progress are normal. */
#define STALL_MS (2 * PROTOCOL_STATE_INTERVAL_MS + 500)

/* A primary that has served clients alone for this much longer has too much to lose. */
constexpr int UNREPLICATED_MS = 10000;

/*
 * Records when a client last wrote, and when a replica last made progress or had everything. For a
 * daemon that has just started, a link that is still up has to pass for progress. That can extend
 * the time in which the primary may be isolated by up to repl-timeout.
 */
static void track_replication(struct protocol *p)
{
    bool has_successor = find_member(p, m, !is_self(p, m) && m->fresh && m->last.priority);

    if (p->server.snapshot.changes > p->isolation.changes)
        p->isolation.written_ms = p->now_ms;
    p->isolation.changes = p->server.snapshot.changes;
    if (p->role.state == PROTOCOL_PERSISTING) { /* Nothing has been written in this epoch yet. */
        p->isolation.best.offset = protocol_newest_timeline(p)->begin;
        p->isolation.best.at_ms = p->isolation.successor_ms = p->now_ms;
    }

    for_each_member (p, m) {
        struct protocol_progress *progress = &p->isolation.replica[m - p->member];
        bool is_linked = m->last.epoch == p->own.epoch && m->last.link == MEMBER_LINK_UP;
        bool has_advanced = m->last.offset > progress->offset;

        if (is_self(p, m) || !m->fresh || !is_linked)
            continue;
        if (has_advanced || m->last.offset >= p->own.offset)
            p->isolation.best.at_ms = progress->at_ms = p->now_ms;
        /* A replica with priority 0 limits the loss, but the role cannot be handed over to it. */
        if (m->last.priority || !has_successor)
            p->isolation.successor_ms = MAX(p->isolation.successor_ms, progress->at_ms);
        progress->offset = m->last.offset;
        p->isolation.best.offset = MAX(p->isolation.best.offset, m->last.offset);
    }
}

/* Returns true if the server of `m` still receives the writes of the local primary. */
bool protocol_receives_writes(const struct protocol *p, const struct protocol_member *m)
{
    uint64_t progress_ms = p->isolation.replica[m - p->member].at_ms;

    return progress_ms && !has_elapsed(p, progress_ms, STALL_MS);
}

/* Returns the time without progress after which replication counts as stopped for good. */
static uint64_t patience_ms(const struct protocol *p)
{
    return MAX(STALL_MS, p->config.down_after_ms);
}

/* Returns true if the writes that no replica has are known to be few enough to give up. */
static bool is_loss_limited(const struct protocol *p)
{
    uint64_t replicated_ms = p->isolation.best.at_ms;

    if (p->config.max_lag && p->own.offset > p->isolation.best.offset + p->config.max_lag)
        return false;
    return replicated_ms &&
           p->isolation.written_ms <= replicated_ms + patience_ms(p) + UNREPLICATED_MS;
}

/* Returns true if replicas have had writes of this epoch, but none of them has any left. */
static bool has_lost_its_replicas(const struct protocol *p)
{
    if (p->isolation.best.offset <= protocol_newest_timeline(p)->begin)
        return false;
    return !find_member(p, m, !is_self(p, m) && m->last.epoch >= p->own.epoch);
}

static bool is_isolated(const struct protocol *p)
{
    const struct redis_reachability *state = &p->reachability.state;

    if (!p->reachability.must_hand_over || !(state->unfit & state->blocked & PATH_BIT(PATH_SERVER)))
        return false;
    if (!is_loss_limited(p) || has_lost_its_replicas(p))
        return false;

    /* A demotion has closed the replicas' connections, and they cannot open new ones. */
    if (!protocol_is_primary(p))
        return true;
    if (!protocol_can_pass_over(p, local_member(p)))
        return false;
    if (p->reachability.local.no_carrier & PATH_BIT(PATH_SERVER))
        return true;
    return has_elapsed(p, p->isolation.successor_ms, patience_ms(p));
}

/* Updates whether the local server is isolated. This follows protocol_judge_reachability(). */
void protocol_judge_isolation(struct protocol *p)
{
    if (p->event.new_process || p->isolation.epoch != p->own.epoch) {
        memset(&p->isolation, 0, sizeof(p->isolation));
        p->isolation.epoch = p->own.epoch;
    }
    if (protocol_is_primary(p))
        track_replication(p);
    p->isolation.is_isolated = is_isolated(p);
}
