// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * A cluster that resumes after an outage without all of its servers may leave newer data behind.
 * The files of such a server are set aside before it replicates, because a full sync replaces them.
 *
 * Later timelines inherit the position of that resumption, because a latecomer hears only of the
 * newest. What it has only in memory is not kept.
 */
#include "lib/ha/protocol/core/core.h"

constexpr int SET_ASIDE_RETRY_MS = 5000;

/* Returns the resumption for the timeline of the claimed epoch. */
struct redis_resumption protocol_next_resumption(const struct protocol *p, bool passes_over_files)
{
    if (!passes_over_files)
        return protocol_newest_timeline(p)->resumption;
    return (struct redis_resumption){p->claim.epoch, {p->own.epoch, p->own.offset}};
}

/*
 * Rule 3: returns true if the data at `own` predates the resumption, and is not known to be part of
 * what the cluster resumed with. An earlier resumption may have passed over an older epoch.
 */
static bool may_be_newer(const struct protocol_position *own,
                         const struct redis_resumption *resumption)
{
    if (own->epoch >= resumption->epoch)
        return false;
    if (own->epoch != resumption->from.epoch || !own->exact || own->from_watermark)
        return true;
    return own->offset > resumption->from.offset;
}

bool protocol_must_set_aside(const struct protocol *p)
{
    const struct redis_resumption *resumption = &protocol_newest_timeline(p)->resumption;

    if (p->set_aside.epoch == resumption->epoch)
        return false;
    if (p->server.snapshot.empty && !protocol_has_load_errors(p) && !awaits_skipped_data(p))
        return false;
    return may_be_newer(&p->own, resumption);
}

/* Records that the files from before `epoch` are safe. */
void protocol_on_set_aside(struct protocol *p, uint64_t epoch)
{
    p->set_aside.epoch = epoch;
    p->set_aside.requested_ms = 0;
}

/* Returns true if a full sync may replace the local files, and otherwise has them set aside. */
bool protocol_require_set_aside(struct protocol *p)
{
    uint64_t requested_ms = p->set_aside.requested_ms;

    if (!protocol_must_set_aside(p))
        return true;
    if (awaits_skipped_data(p)) /* protocol_reconcile_reload() first gets the files back. */
        return false;
    if (requested_ms && !has_elapsed(p, requested_ms, SET_ASIDE_RETRY_MS))
        return false;
    p->set_aside.requested_ms = p->now_ms;
    protocol_add_effect(p, PROTOCOL_EFFECT_SET_ASIDE)->number =
        protocol_newest_timeline(p)->resumption.epoch;
    return false;
}
