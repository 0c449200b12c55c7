// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * What `redis-ha history` shows of each promotion: its cause, what was lost, how long writes were
 * off. The server's status (primary, syncing, ...) is found here too; status.c writes it.
 */
#include "watch/core/history.h"

/* The time of the last write is noted this often: after a full outage nothing else tells it. */
#define SERVED_S 10
#define BRIEF_S  10 /* an interruption that is no news: any failover interrupts each replica */
/* The offset in a state message is at most this old: one poll, plus PROTOCOL_STATE_INTERVAL_MS. */
#define OFFSET_AGE_S 2

/* ---- the service ---- */

/* Who takes writes, as the bus has it. */
static const struct protocol_member *find_writer(const struct protocol *p)
{
    const struct protocol_member *m = protocol_writable_primary(p);

    return m && m->last.display.status == PROTOCOL_STATUS_PRIMARY ? m : NULL;
}

uint64_t history_served_s(const struct protocol *p)
{
    uint64_t last_s = p->record.served_s;

    for_each_member (p, m)
        if (m->last.display.served_s > last_s)
            last_s = m->last.display.served_s;
    return last_s;
}

/* How long the last writer has been silent at least. Corosync says that a node is gone when its
 * time has run out. */
static uint64_t find_silence_ms(const struct history *h, const struct protocol *p)
{
    const struct protocol_member *m = protocol_find_member(p, h->writer);
    uint64_t silence_ms = 0;

    if (m && !m->in_ring)
        silence_ms = p->config.ring_change_ms;
    else if (m && m->last.server == MEMBER_SERVER_HUNG)
        silence_ms = p->config.down_after_ms;
    else if (m && m->last.unreachable_ms)
        silence_ms = m->last.unreachable_ms + PROTOCOL_WAIT_MS;
    return silence_ms < p->now_ms ? silence_ms : 0;
}

/* After a full outage only the time of day is left. */
static uint64_t find_outage_ms(const struct history *h, const struct protocol *p)
{
    uint64_t served_s = history_served_s(p);

    if (h->lost_ms)
        return p->now_ms - h->lost_ms;
    return served_s && served_s < p->unix_s ? (p->unix_s - served_s) * 1000 : 0;
}

static struct redis_timeline *find_timeline(struct protocol *p, uint64_t epoch)
{
    for (size_t i = 0; i < p->record.timeline_count; i++)
        if (p->record.timelines[i].epoch == epoch)
            return &p->record.timelines[i];
    return NULL;
}

/* Our server takes writes again. The promotion's outage is over when clients reach it. */
static void note_outage(struct history *h, struct protocol *p)
{
    struct redis_timeline *newest = (struct redis_timeline *)protocol_newest_timeline(p);
    uint64_t ms = h->off ? find_outage_ms(h, p) : 0;

    if (ms)
        h->back_ms = p->now_ms - ms;
    if (!h->back_ms || h->is_out_of_reach)
        return;
    ms = p->now_ms - h->back_ms;
    h->back_ms = 0;
    if (newest->primary != p->config.self || newest->downtime_ms)
        return;
    newest->downtime_ms = ms < UINT32_MAX ? (uint32_t)ms : UINT32_MAX;
    protocol_mark_record_dirty(p);
}

/* Should all lose their power, it is known how far the last primary came. */
static void note_served(struct history *h, struct protocol *p, const struct protocol_member *writer)
{
    struct redis_timeline *timeline = find_timeline(p, writer->last.epoch);
    uint64_t served_s = p->unix_s - p->unix_s % SERVED_S;
    bool ours = writer->id == p->config.self;

    if (ours)
        note_outage(h, p);
    h->off = false;
    h->lost_ms = 0;
    h->writer = writer->id;
    if (timeline && !ours && writer->last.offset > timeline->last_offset.offset)
        timeline->last_offset =
            (struct redis_last_offset){.offset = writer->last.offset,
                                       .keys = writer->last.keys,
                                       .shared_s = timeline->last_offset.shared_s,
                                       .last_s = p->unix_s};
    if (served_s <= p->record.served_s)
        return;
    p->record.served_s = served_s;
    protocol_mark_record_dirty(p);
}

/* Its watch is missed a moment before its node: then it was lost earlier than it first seemed. The
 * time goes into the file with whatever is written next, as the end of an epoch is: a write of its
 * own would hold that up. */
static void note_lost(struct history *h, struct protocol *p)
{
    uint64_t silence_ms = find_silence_ms(h, p);

    h->off = true;
    if (!h->writer || (h->lost_ms && h->lost_ms <= p->now_ms - silence_ms))
        return;
    h->lost_ms = p->now_ms - silence_ms;
    p->record.served_s = p->unix_s - silence_ms / 1000;
}

/* ---- our server ---- */

static enum protocol_status find_status(const struct protocol *p)
{
    const struct info_snapshot *snapshot = &p->server.snapshot;
    bool refuses = snapshot->lacks_replicas || (snapshot->full && !snapshot->unreachable_ms);

    if (!p->server.answered)
        return PROTOCOL_STATUS_DOWN;
    if (p->server.state == MEMBER_SERVER_LOADING)
        return PROTOCOL_STATUS_LOADING;
    if (protocol_is_primary(p))
        return protocol_accepts_writes(p) && !refuses ? PROTOCOL_STATUS_PRIMARY
                                                      : PROTOCOL_STATUS_PAUSED;
    if (snapshot->upstream == 0)
        return PROTOCOL_STATUS_SEALED;
    if (snapshot->link == MEMBER_LINK_SYNCING || snapshot->awaits_full_sync)
        return PROTOCOL_STATUS_SYNCING;
    return snapshot->link == MEMBER_LINK_UP ? PROTOCOL_STATUS_REPLICA
                                            : PROTOCOL_STATUS_DISCONNECTED;
}

static bool is_same(const struct standing *a, const struct standing *b)
{
    return a->status == b->status && a->run == b->run;
}

/* To lead and to follow last. What comes between is no news unless it lasts, too. */
static void note_standing(struct history *h, const struct protocol *p)
{
    struct standing seen = {
        .status = find_status(p), .run = p->server.snapshot.run, .since_s = p->unix_s};
    bool lasts = seen.status == PROTOCOL_STATUS_PRIMARY || seen.status == PROTOCOL_STATUS_REPLICA;
    bool found = lasts && !h->standing.run; /* it was so before this watch began */

    if (found)
        seen.since_s = 0;
    else if (is_same(&seen, &h->steady))
        seen.since_s = h->steady.since_s;
    if (!is_same(&seen, &h->standing))
        h->standing = seen;
    if (lasts || p->unix_s >= h->standing.since_s + BRIEF_S)
        h->steady = h->standing;
}

/*
 * Advances the time up to which the local replica is known to have every write. A link that is up
 * proves nothing, because the replica may lag or be partitioned. So it samples the offset that the
 * primary reports, and takes the time of that sample once it has replicated that far.
 */
static void track_replication(struct history *h, const struct protocol *p)
{
    const struct protocol_member *primary = find_writer(p);
    struct primary_sample *sample = &h->sample;

    if (sample->epoch != p->own.epoch)
        *sample = (struct primary_sample){0};
    if (sample->taken_s && p->own.offset >= sample->offset) {
        h->complete_s = sample->taken_s;
        *sample = (struct primary_sample){0};
    }
    if (!primary || primary->last.offset == h->primary_offset)
        return;
    h->primary_offset = primary->last.offset;
    if (!sample->taken_s)
        *sample = (struct primary_sample){.epoch = primary->last.epoch,
                                          .offset = primary->last.offset,
                                          .taken_s = p->unix_s - OFFSET_AGE_S};
}

/*
 * Returns the time up to which the local server's data have every write, or 0 if that is unknown,
 * or if the server is the primary or replicates from it.
 */
static uint64_t find_until_s(struct history *h, const struct protocol *p)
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
    return snapshot->link == MEMBER_LINK_UP ? 0 : h->complete_s;
}

/* ---- what a promotion lost ---- */

/* Bytes of the PING that Redis itself writes into the stream each ten seconds. No write is as
 * short. */
#define PING   14
#define PING_S 10

/* Of two primaries that both went on, the one that won began a new epoch in place: it has nothing
 * of the epoch before. */
static bool began_beside(const struct protocol_record *record, size_t at)
{
    for (size_t i = at; i-- > 0;)
        if (redis_replid_equal(&record->timelines[i].replid, &record->timelines[at].replid))
            return i + 1 < at;
    return false;
}

uint64_t history_lost(const struct protocol_record *record, size_t at)
{
    const struct redis_timeline *next = &record->timelines[at];
    const struct redis_last_offset *reach;
    uint64_t text_own = next->begin, pings = 1;

    if (!at || !next->begin) /* a server that was started from AOF counts from 0 */
        return 0;
    if (began_beside(record, at))
        text_own = next[-1].begin;
    reach = &next[-1].last_offset;
    if (next->until_s && reach->last_s > next->until_s)
        pings += (reach->last_s - next->until_s) / PING_S + 1;
    return reach->offset > text_own + pings * PING ? reach->offset - text_own : 0;
}

/* The farthest that anybody knows of counts. */
static void note_reach(struct protocol *p, uint64_t epoch, const struct redis_last_offset *reach)
{
    struct redis_timeline *known = find_timeline(p, epoch);

    if (!known || reach->offset < known->last_offset.offset ||
        (reach->offset == known->last_offset.offset && reach->last_s <= known->last_offset.last_s))
        return;
    known->last_offset = *reach;
    protocol_mark_record_dirty(p);
}

/* What the others know of promotions: how long writes were off, how far a former primary came. */
static void hear(struct protocol *p)
{
    for_each_member (p, m) {
        const struct redis_timeline *told = &m->last.newest;
        struct redis_timeline *known = told->downtime_ms ? find_timeline(p, told->epoch) : NULL;
        if (known && !known->downtime_ms) {
            known->downtime_ms = told->downtime_ms;
            protocol_mark_record_dirty(p);
        }
        if (m->last.led_epoch)
            note_reach(p, m->last.led_epoch, &m->last.last_offset);
    }
}

/* Another server has what ours had at the last mark. */
static bool is_shared(const struct history *h, const struct protocol *p)
{
    for_each_member (p, m)
        if (m->id != p->config.self && m->has_state && m->last.epoch == p->own.epoch &&
            m->last.offset >= h->mark)
            return true;
    return false;
}

/* What our server takes as the primary. It may take writes until its pause stands. */
static void follow_reign(struct history *h, struct protocol *p, struct redis_timeline *timeline)
{
    struct redis_last_offset *reach = &timeline->last_offset;
    bool paused = p->outgoing.final;

    if (h->reign != timeline->epoch) {
        h->paused = false;
        h->mark = 0;
        reach->shared_s = h->mark_s = timeline->unix_s;
    }
    h->reign = timeline->epoch;
    if (!paused || !h->paused) {
        reach->offset = p->own.offset;
        reach->keys = p->server.snapshot.keys;
        reach->last_s = p->unix_s;
    }
    h->paused = paused;
    if (is_shared(h, p)) {
        reach->shared_s = h->mark_s;
        h->mark = p->own.offset;
        h->mark_s = p->unix_s - 1; /* our server's answer is up to a second old */
    }
}

static void follow_own(struct history *h, struct protocol *p)
{
    struct redis_timeline *timeline = find_timeline(p, p->own.epoch);

    if (!timeline || timeline->primary != p->config.self || !p->server.answered)
        return;
    if (protocol_is_primary(p))
        follow_reign(h, p, timeline);
    else if (p->own.exact &&
             !timeline->last_offset.offset) /* started again, with what its disk has */
        note_reach(p, timeline->epoch, &(struct redis_last_offset){.offset = p->own.offset});
}

/* Each loss is told once, and again should it turn out to be larger. */
static void look_for_loss(struct history *h, struct protocol *p)
{
    for (size_t i = 1; i < p->record.timeline_count; i++) {
        struct redis_timeline *timeline = &p->record.timelines[i];
        uint64_t lost = history_lost(&p->record, i);
        bool should_continue = protocol_is_primary(p) && timeline[-1].epoch == p->own.epoch;
        if (should_continue || lost <= timeline->lost)
            continue;
        timeline->lost = lost;
        if (h->began_ms)
            h->lacks = i;
    }
}

/* ---- why our server would be promoted ---- */

/* A restart makes the last primary forget its handover, so that is remembered for the election. */
static bool has_primary_handed_over(const struct history *h, const struct protocol *p)
{
    const struct protocol_member *m = protocol_find_member(p, protocol_newest_timeline(p)->primary);

    if (!m)
        return false;
    return m->last.yields || (h->handed_over && p->election.in_progress && !m->last.live);
}

static enum redis_cause find_cause(const struct history *h, const struct protocol *p)
{
    const struct redis_timeline *newest = protocol_newest_timeline(p);
    const struct protocol_member *m = protocol_find_member(p, newest->primary);

    if (p->outgoing.forced ||
        (newest->epoch && protocol_find_holder(p, newest->primary)->written_off))
        return REDIS_CAUSE_FORCED;
    if (!m)
        return newest->epoch ? REDIS_CAUSE_LOST : REDIS_CAUSE_FIRST;
    if (protocol_is_primary(p))
        return REDIS_CAUSE_STAYED;
    if (!m->in_ring || (h->lost_ms && m->left_s > p->record.served_s)) /* it may be back */
        return REDIS_CAUSE_LOST;
    if (!h->lost_ms && !m->last.live) /* no watch was there to see how it ended */
        return REDIS_CAUSE_STARTED;
    if (h->hung)
        return REDIS_CAUSE_HUNG;
    if (m->last.display.killed)
        return REDIS_CAUSE_KILLED;
    if (m->last.yields && m->last.full)
        return m->last.unreachable_ms ? REDIS_CAUSE_UNREACHABLE : REDIS_CAUSE_FULL;
    if (h->handed_over || (m->last.server == MEMBER_SERVER_STOPPED && !h->crashed))
        return REDIS_CAUSE_MOVED;
    return m->last.live ? REDIS_CAUSE_DETACHED : REDIS_CAUSE_CRASHED;
}

/* ---- what goes out ---- */

/* How far our server came in the last epoch that it led. */
static void tell_reach(struct protocol *p)
{
    p->outgoing.led_epoch = 0;
    p->outgoing.last_offset = (struct redis_last_offset){0};
    for (size_t i = 0; i < p->record.timeline_count; i++) {
        const struct redis_timeline *timeline = &p->record.timelines[i];
        bool is_over = !protocol_is_primary(p) || timeline->epoch != p->own.epoch;
        if (is_over && timeline->primary == p->config.self && timeline->last_offset.offset) {
            p->outgoing.led_epoch = timeline->epoch;
            p->outgoing.last_offset = timeline->last_offset;
        }
    }
}

static void tell(const struct history *h, struct protocol *p, uint64_t until_s)
{
    p->outgoing.display = (struct redis_display_state){.status = h->standing.status,
                                                       .since_s = h->standing.since_s,
                                                       .served_s = p->record.served_s,
                                                       .until_s = until_s,
                                                       .killed = h->killed};
    tell_reach(p);
    if (p->role.is <= PROTOCOL_CLAIMING)
        p->next = (struct redis_timeline){.from = protocol_newest_timeline(p)->primary,
                                          .cause = find_cause(h, p),
                                          .keys = p->server.snapshot.keys,
                                          .until_s = until_s,
                                          .unix_s = p->unix_s};
}

void history_update(struct history *h, struct protocol *p)
{
    const struct protocol_member *writer = find_writer(p);

    h->lacks = 0;
    if (!p->file.loaded)
        return;
    hear(p);
    follow_own(h, p);
    h->killed = (p->pause.doomed && protocol_is_primary(p)) ||
                (h->killed && !(p->server.answered && p->server.live));
    h->hung = protocol_primary_is(p, MEMBER_SERVER_HUNG) || (h->hung && p->election.in_progress);
    h->crashed =
        protocol_primary_is(p, MEMBER_SERVER_GONE) || (h->crashed && p->election.in_progress);
    h->handed_over = has_primary_handed_over(h, p);
    if (writer)
        note_served(h, p, writer);
    else if (h->writer || p->election.in_progress)
        note_lost(h, p);
    look_for_loss(h, p);
    if (!h->began_ms)
        h->began_ms = p->now_ms;
    note_standing(h, p);
    tell(h, p, find_until_s(h, p));
}
