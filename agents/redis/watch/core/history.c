// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Keeps an entry for each epoch and the totals, merges what the other nodes report, and composes
 * the local display record.
 *
 * The totals cannot be derived from the entries, since only the latest promotions have one. In
 * synchronous mode, an outage lasts until the gate acknowledges writes, which can be long after the
 * promotion.
 */
#include "agents/redis/watch/core/history_private.h"

#include <string.h>
#include <sys/param.h>

/* ---- Members and epochs ---- */

void history_receive(struct history *h, const struct protocol *p, uint32_t node,
                     const struct redis_state_message *state, const struct display_record *display)
{
    const struct protocol_member *m = protocol_find_node(p, node);
    const struct redis_heartbeat_state *sender = &state->heartbeat;
    struct history_member *known;

    if (!m)
        return;
    known = &h->members[m - p->member];
    if (sender->session && sender->session == known->session && sender->sequence < known->sequence)
        return;
    known->session = sender->session;
    known->sequence = sender->sequence;
    known->display = *display;
}

static void track_ring(struct history *h, const struct protocol *p)
{
    for_each_with_proxies (p, m) {
        struct history_member *known = &h->members[m - p->member];

        if (known->was_in_ring && !m->in_ring)
            known->left_s = p->unix_s;
        known->was_in_ring = m->in_ring;
    }
}

/* Returns the details of a new timeline. They come from the node that has announced it. */
static struct promotion_details describe_timeline(const struct history *h, const struct protocol *p,
                                                  const struct redis_timeline *timeline)
{
    const struct protocol_member *source =
        find_member(p, m, display_of(h, p, m)->promotion.epoch == timeline->epoch);
    struct promotion_details details = {};

    if (source)
        details = display_of(h, p, source)->promotion;
    else if (timeline->primary == p->config.self)
        details = h->next;
    details.epoch = timeline->epoch;
    return details;
}

/* Keeps one entry for each of the protocol's timelines, which it inserts and evicts anywhere. */
static void track_timelines(struct history *h, const struct protocol *p)
{
    struct history_record before = h->record;

    for (size_t i = 0; i < p->record.timeline_count; i++) {
        const struct redis_timeline *timeline = &p->record.timelines[i];
        const struct history_epoch *known = find_epoch(&before, timeline->epoch);

        if (known)
            h->record.epochs[i] = *known;
        else
            h->record.epochs[i] =
                (struct history_epoch){.promotion = describe_timeline(h, p, timeline)};
    }
}

/* ---- Totals ---- */

/* Returns true if a promotion was the cluster's or the operator's response to a failure. */
static bool is_failover(const struct redis_timeline *timeline, enum redis_cause cause)
{
    switch (cause) {
    case REDIS_CAUSE_STARTED:
    case REDIS_CAUSE_MOVED:
    case REDIS_CAUSE_STAYED:
    case REDIS_CAUSE_RECONFIGURED:
    case REDIS_CAUSE_TAKEOVER:
        return false;
    default:
        /* REDIS_CAUSE_FIRST with a previous primary is a cause that only a newer release knows. */
        return timeline->from != 0;
    }
}

/*
 * Counts the promotions that are new to this node. No write is requested: the timelines
 * are persisted anyway, and a restarted watch continues from the epoch in its totals.
 */
static void count_promotions(struct history *h, const struct protocol_record *record)
{
    struct redis_totals *totals = &h->record.totals;

    for (size_t i = 0; i < record->timeline_count; i++) {
        const struct redis_timeline *timeline = &record->timelines[i];
        enum redis_cause cause = h->record.epochs[i].promotion.cause;

        if (timeline->epoch <= totals->epoch)
            continue;
        /* The details are still to come. Until then, only other nodes can count this one. */
        if (timeline->from && cause == REDIS_CAUSE_FIRST && !h->record.epochs[i].promotion.unix_s)
            continue;
        totals->epoch = timeline->epoch;
        if (is_failover(timeline, cause))
            totals->failovers++;
        else if (cause == REDIS_CAUSE_MOVED && timeline->from != timeline->primary)
            totals->switchovers++;
    }
}

/*
 * Adopts what another node has counted while this one was absent. Both have counted a subset of the
 * same events, so the maximum counts none of them twice.
 */
static void merge_totals(struct history *h, const struct redis_totals *reported)
{
    struct redis_totals *totals = &h->record.totals;

    totals->epoch = MAX(totals->epoch, reported->epoch);
    totals->failovers = MAX(totals->failovers, reported->failovers);
    totals->switchovers = MAX(totals->switchovers, reported->switchovers);
    if (reported->downtime_ms <= totals->downtime_ms)
        return;
    totals->downtime_ms = reported->downtime_ms;
    h->needs_write = true;
}

/* The downtime becomes known after the promotion. A full heartbeat may have lacked all details. */
static void merge_promotion(struct history *h, const struct promotion_details *reported)
{
    struct history_epoch *known = find_epoch(&h->record, reported->epoch);

    if (!known)
        return;
    if (reported->unix_s && !known->promotion.unix_s)
        known->promotion = *reported;
    else if (reported->downtime_ms && !known->promotion.downtime_ms)
        known->promotion.downtime_ms = reported->downtime_ms;
    else
        return;
    h->needs_write = true;
}

static void merge_member_reports(struct history *h, const struct protocol *p)
{
    for_each_member (p, m) {
        const struct display_record *display = display_of(h, p, m);

        merge_promotion(h, &display->promotion);
        merge_totals(h, &display->totals);
        history_merge_last_offset(h, display->primary_epoch, &display->last_offset);
    }
}

/* ---- The local display record ---- */

/* Adds the last offset of the latest finished epoch in which the local server was primary. */
static void add_last_offset(const struct history *h, const struct protocol *p,
                            struct display_record *display)
{
    for (size_t i = 0; i < p->record.timeline_count; i++) {
        const struct redis_timeline *timeline = &p->record.timelines[i];
        const struct redis_last_offset *last = &h->record.epochs[i].last_offset;
        bool is_ongoing = protocol_is_primary(p) && timeline->epoch == p->own.epoch;

        if (is_ongoing || timeline->primary != p->config.self || !last->offset)
            continue;
        display->primary_epoch = timeline->epoch;
        display->last_offset = *last;
    }
}

/* Returns true if a change is worth a message. The other values wait until one is sent anyway. */
static bool has_news(const struct display_record *a, const struct display_record *b)
{
    if (a->status != b->status || a->since_s != b->since_s || a->killed != b->killed)
        return true;
    if (a->served_s != b->served_s || a->until_s != b->until_s)
        return true;
    if (a->primary_epoch != b->primary_epoch ||
        a->promotion.downtime_ms != b->promotion.downtime_ms)
        return true;
    return memcmp(&a->totals, &b->totals, sizeof(a->totals)) != 0 ||
           memcmp(&a->last_offset, &b->last_offset, sizeof(a->last_offset)) != 0;
}

static void publish(struct history *h, const struct protocol *p, uint64_t recovery_point_s)
{
    const struct history_epoch *announced = find_epoch(&h->record, p->outgoing.newest.epoch);
    bool is_unobserved = !h->last_writable_node && !h->outage_start_ms;
    struct display_record display = {.status = h->current.status,
                                     .since_s = h->current.since_s,
                                     .served_s = h->record.served_s,
                                     .until_s = recovery_point_s,
                                     .keys = h->display.keys,
                                     .killed = h->was_killed,
                                     .set_aside_epoch = h->display.set_aside_epoch,
                                     .damaged = h->display.damaged,
                                     .oom = h->display.oom,
                                     .failing_repairs = h->display.failing_repairs,
                                     .file_loss = h->display.file_loss,
                                     .progress = h->display.progress,
                                     .upstream = h->display.upstream,
                                     .tested = h->display.tested,
                                     .max_clients = h->display.max_clients,
                                     .gate_wait_ms = protocol_is_primary(p) ? h->gate_wait_ms : 0,
                                     .diagnostics = p->diagnostics,
                                     .totals = h->record.totals};

    if (announced)
        display.promotion = announced->promotion;
    if (p->server.answered && p->now_ms < p->server.snapshot_ms + INFO_VALUES_EXPIRY_MS)
        display.info = h->display.info;
    add_last_offset(h, p, &display);
    /* These mark the end of write downtime. */
    if (display.status == PROTOCOL_STATUS_PRIMARY &&
        (display.status != h->display.status || display.gate_wait_ms != h->display.gate_wait_ms))
        h->needs_send = PROTOCOL_SEND_NOW;
    else if (h->needs_send == PROTOCOL_SEND_PERIODIC && has_news(&display, &h->display))
        h->needs_send = PROTOCOL_SEND_BATCHED;
    h->display = display;
    if (p->role.state <= PROTOCOL_CLAIMING)
        h->next = (struct promotion_details){.cause = history_promotion_cause(h, p),
                                             .is_unobserved = is_unobserved,
                                             .is_restore = h->is_restoring,
                                             .keys = display.keys,
                                             .until_s = recovery_point_s,
                                             .oom_limit = history_find_oom_limit(h, p),
                                             .unix_s = p->unix_s};
}

void history_update(struct history *h, const struct protocol *p)
{
    h->data_loss_index = 0;
    track_ring(h, p);
    if (!p->file.loaded)
        return;
    track_timelines(h, p);
    if (history_writable_member(h, p) || protocol_is_primary(p))
        h->is_restoring = false;
    count_promotions(h, &p->record);
    merge_member_reports(h, p);
    history_track_offsets(h, p);
    history_track_cause(h, p);
    history_track_downtime(h, p);
    history_detect_data_loss(h, p);
    if (!h->started_ms)
        h->started_ms = p->now_ms;
    history_track_status(h, p);
    publish(h, p, history_update_recovery_point(h, p));
}
