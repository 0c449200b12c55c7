// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * A full sync that fails while it is being loaded leaves a replica without its data, or at least
 * without a running AOF. The files still have all that the node has confirmed, so an election that
 * is blocked gets them back by a restart of that server. SHUTDOWN could save the empty dataset.
 * The same goes for a server that has not loaded its files, because it expected a full sync.
 *
 * Only the running daemon remembers such a failure. After its restart, an unproven promotion may
 * overlook the server's RDB file.
 */
#include "lib/ha/protocol/policy/policy.h"

bool protocol_has_source(const struct protocol *p)
{
    const struct protocol_member *primary = protocol_writable_primary(p);
    const struct redis_timeline *newest = protocol_newest_timeline(p);

    if (!primary || is_self(p, primary) || !primary->fresh || !newest->is_durable)
        return false;
    /* The last server may have been killed so that the next one loads the files. */
    if (awaits_skipped_data(p) || newest->resumption.epoch > p->own.epoch)
        return false;
    for (size_t i = p->record.timeline_count; i > 0; i--) {
        const struct redis_timeline *timeline = &p->record.timelines[i - 1];

        if (timeline->epoch == p->own.epoch)
            return true;
        if (timeline->proof != REDIS_PROOF_GIVEN || timeline->trusts_retraction)
            return false;
    }
    return false;
}

bool protocol_needs_files(const struct protocol *p)
{
    bool is_blocked = p->election.in_progress && p->election.rank.verdict == RANK_BLOCKED;

    if (awaits_skipped_data(p))
        return p->server.state == MEMBER_SERVER_RESPONDING &&
               (is_blocked || p->election.forced_ms || protocol_must_set_aside(p));
    if (!is_blocked || !protocol_is_sealed(p) || p->election.forced_ms)
        return false;
    return has_stopped_aof(&p->server.snapshot) &&
           protocol_is_watermark_valid(p, p->file.watermark);
}

/* Kills such a server, which Pacemaker then restarts. */
void protocol_reconcile_reload(struct protocol *p)
{
    if (!p->server.stopping && protocol_needs_files(p))
        protocol_kill(p);
}
