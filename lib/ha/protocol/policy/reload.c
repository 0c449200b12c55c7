// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * A full sync that fails while it is being loaded leaves a replica without its data, or at least
 * without a running AOF. The files still have all that the node has confirmed, so an election that
 * is blocked gets them back by a restart of that server. SHUTDOWN could save the empty dataset.
 */
#include "lib/ha/protocol/policy/policy.h"

/* Kills such a server, which Pacemaker then restarts. */
void protocol_reconcile_reload(struct protocol *p)
{
    if (!p->election.in_progress || p->election.rank.verdict != RANK_BLOCKED)
        return;
    if (!protocol_is_sealed(p) || p->server.stopping || p->election.forced_ms)
        return;
    if (has_stopped_aof(&p->server.snapshot) && protocol_is_watermark_valid(p, p->file.watermark))
        protocol_kill(p);
}
