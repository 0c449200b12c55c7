// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Derives the local server's status, which pacemaker/attributes.c publishes, and its recovery
 * point.
 */
#include "agents/redis/watch/core/history_private.h"

#include <sys/param.h>

/* A shorter interruption does not reset a status's age. Every failover interrupts each replica. */
constexpr int TRANSIENT_S = 10;
/* The offset in a state message is at most this old: one poll, plus PROTOCOL_STATE_INTERVAL_MS. */
constexpr int OFFSET_AGE_S = 2;
/* The last probe of an upstream is at most this old, including its timeout. */
constexpr int UPSTREAM_AGE_S = 5;

static enum protocol_status primary_status(const struct protocol *p)
{
    const struct info_snapshot *snapshot = &p->server.snapshot;
    bool rejects_writes = snapshot->full && !snapshot->writes_anyway;

    if (snapshot->lacks_replicas || rejects_writes || p->gate.has_failed)
        return PROTOCOL_STATUS_PAUSED;
    return protocol_accepts_writes(p) ? PROTOCOL_STATUS_PRIMARY : PROTOCOL_STATUS_PAUSED;
}

static enum protocol_status local_status(const struct protocol *p)
{
    const struct info_snapshot *snapshot = &p->server.snapshot;

    if (!p->server.answered)
        return PROTOCOL_STATUS_DOWN;
    if (p->server.state == MEMBER_SERVER_LOADING)
        return PROTOCOL_STATUS_LOADING;
    if (protocol_is_primary(p))
        return primary_status(p);
    if (snapshot->upstream == 0)
        return PROTOCOL_STATUS_SEALED;
    if (snapshot->link == MEMBER_LINK_SYNCING || snapshot->awaits_full_sync)
        return PROTOCOL_STATUS_SYNCING;
    if (snapshot->link == MEMBER_LINK_UP)
        return PROTOCOL_STATUS_REPLICA;
    return PROTOCOL_STATUS_DISCONNECTED;
}

static bool is_same_status(const struct status_period *a, const struct status_period *b)
{
    return a->status == b->status && a->run == b->run;
}

/*
 * Tracks the status and its age. Primary and replica are stable at once, and any other status after
 * TRANSIENT_S. A server that returns to its stable status keeps the original start time.
 */
void history_track_status(struct history *h, const struct protocol *p)
{
    struct status_period now = {
        .status = local_status(p), .run = p->server.snapshot.run, .since_s = p->unix_s};
    bool is_stable = now.status == PROTOCOL_STATUS_PRIMARY || now.status == PROTOCOL_STATUS_REPLICA;
    bool predates_watch = is_stable && !h->current.run;

    if (predates_watch)
        now.since_s = 0;
    else if (is_same_status(&now, &h->stable))
        now.since_s = h->stable.since_s;
    if (!is_same_status(&now, &h->current))
        h->current = now;
    if (is_stable || p->unix_s >= h->current.since_s + TRANSIENT_S)
        h->stable = h->current;
}

/*
 * Advances the time up to which the local replica is known to have every write. A link that is up
 * proves nothing, because the replica may lag or be partitioned. So it samples the offset that the
 * primary reports, and takes the time of that sample once it has replicated that far.
 */
static void track_replication(struct history *h, const struct protocol *p)
{
    const struct protocol_member *primary = history_writable_member(h, p);
    struct primary_sample *sample = &h->sample;

    if (sample->epoch != p->own.epoch)
        *sample = (struct primary_sample){};
    if (sample->taken_s && p->own.offset >= sample->offset) {
        h->complete_s = sample->taken_s;
        *sample = (struct primary_sample){};
    }
    if (!primary || primary->last.offset == h->primary_offset)
        return;
    h->primary_offset = primary->last.offset;
    if (!sample->taken_s)
        *sample = (struct primary_sample){.epoch = primary->last.epoch,
                                          .offset = primary->last.offset,
                                          .taken_s = p->unix_s - OFFSET_AGE_S};
}

uint64_t history_update_recovery_point(struct history *h, const struct protocol *p)
{
    const struct info_snapshot *snapshot = &p->server.snapshot;

    if (!p->server.answered)
        return 0;
    if (protocol_is_primary(p)) {
        h->complete_s = p->unix_s;
        return 0;
    }
    if (!p->server.live) {
        h->complete_s = snapshot->stored_s;
        return h->complete_s;
    }
    track_replication(h, p);
    if (h->display.upstream.has_lag)
        h->complete_s = p->unix_s - MIN(h->display.upstream.lag_s + UPSTREAM_AGE_S, p->unix_s);
    /* The link to a lost upstream stays up for a minute. */
    return snapshot->link == MEMBER_LINK_UP && !p->config.upstream ? 0 : h->complete_s;
}
