// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Derives the cause, the data loss and the write downtime of each promotion from the protocol's
 * state. It also derives the local server's status, which pacemaker/attributes.c publishes.
 */
#include "agents/redis/watch/core/history.h"

#include <string.h>
#include <sys/param.h>

/* Write availability is persisted this often, since nothing else records it for a full outage. */
constexpr int PERSIST_INTERVAL_S = 10;
/* A shorter interruption does not reset a status's age. Every failover interrupts each replica. */
constexpr int TRANSIENT_S = 10;
/* The offset in a state message is at most this old: one poll, plus PROTOCOL_STATE_INTERVAL_MS. */
constexpr int OFFSET_AGE_S = 2;
/* The last probe of an upstream is at most this old, including its timeout. */
constexpr int UPSTREAM_AGE_S = 5;
/* Redis adds a PING to the replication stream periodically. Any write is longer than a PING. */
constexpr int PING_BYTES = 14;
constexpr int PING_INTERVAL_S = 10;

/* ---- Members and epochs ---- */

static const struct display_record *display_of(const struct history *h, const struct protocol *p,
                                               const struct protocol_member *m)
{
    return &history_of(h, p, m)->display;
}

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

static struct history_epoch *find_epoch(struct history_record *record, uint64_t epoch)
{
    for (size_t i = 0; epoch && i < PROTOCOL_TIMELINES; i++) {
        if (record->epochs[i].promotion.epoch == epoch)
            return &record->epochs[i];
    }
    return nullptr;
}

const struct promotion_details *history_newest(const struct history *h, const struct protocol *p)
{
    static const struct promotion_details none;
    size_t count = p->file.loaded ? p->record.timeline_count : 0;

    return count ? &h->record.epochs[count - 1].promotion : &none;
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

void history_count_outage(struct history *h, uint64_t duration_ms, uint64_t end_ms)
{
    if (h->counted_until_ms)
        duration_ms = MIN(duration_ms, end_ms - h->counted_until_ms);
    h->counted_until_ms = end_ms;
    h->record.totals.downtime_ms += duration_ms;
    h->needs_write = true;
}

/* ---- Write availability ---- */

const struct protocol_member *history_writable_member(const struct history *h,
                                                      const struct protocol *p)
{
    const struct protocol_member *m = protocol_writable_primary(p);

    if (!m || display_of(h, p, m)->status != PROTOCOL_STATUS_PRIMARY)
        return nullptr;
    return m;
}

uint64_t history_last_writable_s(const struct history *h, const struct protocol *p)
{
    uint64_t latest_s = h->record.served_s;

    for_each_member (p, m) {
        if (display_of(h, p, m)->served_s > latest_s)
            latest_s = display_of(h, p, m)->served_s;
    }
    return latest_s;
}

/*
 * Returns how long the last primary had been failing, at least, before that was detected. Corosync,
 * for example, reports a lost node only after its timeouts have expired. Heartbeats date the
 * loss more exactly.
 */
static uint64_t detection_delay_ms(const struct history *h, const struct protocol *p)
{
    const struct protocol_member *m = protocol_find_member(p, h->last_writable_node);
    uint64_t delay_ms = 0, unreachable_ms;

    if (!m)
        return 0;
    unreachable_ms = display_of(h, p, m)->diagnostics.unreachable_ms;
    if (!m->in_ring && h->silent_since_ms)
        delay_ms = p->now_ms - h->silent_since_ms;
    else if (!m->in_ring)
        delay_ms = protocol_across_broken_link(p, m->id)
                       ? 0
                       : MIN(p->config.ring_change_ms, p->now_ms - m->peer.heard_ms);
    else if (m->last.server == MEMBER_SERVER_HUNG)
        delay_ms = MAX(unreachable_ms, p->config.down_after_ms);
    else if (m->last.server == MEMBER_SERVER_GONE)
        delay_ms = unreachable_ms;
    else if (unreachable_ms)
        delay_ms = unreachable_ms + PROTOCOL_WAIT_MS;
    else
        delay_ms = display_of(h, p, m)->gate_wait_ms;
    return delay_ms < p->now_ms ? delay_ms : 0;
}

/* Returns the duration of the current outage, or 0 if it is unknown. */
static uint64_t outage_duration_ms(const struct history *h, const struct protocol *p)
{
    uint64_t writable_s = history_last_writable_s(h, p);

    if (h->outage_start_ms)
        return p->now_ms - h->outage_start_ms;
    /* After an outage of the whole cluster, only the persisted wall-clock time is left. */
    if (!writable_s || writable_s >= p->unix_s)
        return 0;
    return (p->unix_s + 1 - writable_s) * 1000; /* This is an upper bound, so it is rounded up. */
}

/*
 * Returns true if an outage certainly took place. A watch that has just started sees no primary at
 * first, which proves an outage only if a server has been promoted since.
 */
static bool was_outage(const struct history *h, const struct protocol *p)
{
    const struct promotion_details *newest = history_newest(h, p);

    if (!h->writes_unavailable)
        return false;
    if (h->outage_start_ms)
        return true;
    return !newest->downtime_ms && newest->unix_s >= history_last_writable_s(h, p);
}

/* Returns false only if the node is known to have no address that clients connect to. */
static bool may_have_clients(const struct protocol *p, const struct protocol_member *m)
{
    const struct redis_probe_targets *targets =
        m->id == p->config.self ? &p->reachability.state.targets : &m->last.reachability.targets;

    if (!m->in_group || targets->clients == CLIENTS_BY_LOAD_BALANCER)
        return true;
    if (targets->port[PATH_VIP])
        return m->peer.connected ? m->peer.holds_vip : *targets->vip;
    /* Its daemon has found no virtual IP so far. That is normal for a server behind proxy nodes. */
    return protocol_is_proxy(p, m) || !find_with_proxies(p, other, protocol_is_proxy(p, other));
}

static void track_vip(struct history *h, const struct protocol *p)
{
    uint64_t heard_ms = 0;

    for_each_with_proxies (p, m) {
        /* An interim ring also excludes a node that has resumed or resigned, but VRRP does not. */
        bool is_running = protocol_hears(p, m) || protocol_has_resigned(p, m);

        if (!(m->in_ring || is_running) || !may_have_clients(p, m))
            continue;
        if (is_running || !protocol_is_silent(p, m)) {
            h->vip_lost_ms = 0;
            return;
        }
        heard_ms = MAX(heard_ms, protocol_unheard_since(p, m));
    }
    if (!h->vip_lost_ms)
        h->vip_lost_ms = heard_ms ? heard_ms : p->now_ms;
}

/* Durations are compared, because an outage can have begun before this node's clock did. */
static void extend_pending_outage(struct history *h, const struct protocol *p, uint64_t duration_ms)
{
    if (!h->pending_outage_ms || duration_ms > p->now_ms - h->pending_outage_ms)
        h->pending_outage_ms = p->now_ms - duration_ms;
}

/*
 * Records the outage after which the local server accepts writes, in the totals and as the downtime
 * of its promotion. The outage lasts until clients can reach the server, so this waits for the
 * virtual IP. The absence of that address is an outage too.
 */
static void record_downtime(struct history *h, const struct protocol *p)
{
    const struct redis_timeline *newest = protocol_newest_timeline(p);
    struct history_epoch *entry = find_epoch(&h->record, newest->epoch);
    uint64_t duration_ms = was_outage(h, p) ? outage_duration_ms(h, p) : 0;

    if (duration_ms)
        extend_pending_outage(h, p, duration_ms);
    if (h->vip_lost_ms)
        extend_pending_outage(h, p, p->now_ms - h->vip_lost_ms);
    /* A later pause in the same epoch, as in a canceled switchover, is not the promotion's. */
    if (duration_ms && newest->epoch != h->last_writable_epoch)
        h->promoted_epoch = newest->epoch;
    if (!h->pending_outage_ms || h->awaits_vip || h->vip_lost_ms)
        return;
    /* A partitioned primary cannot deliver its pause, so its last message still says writable. */
    if (!protocol_accepts_writes(p))
        return;
    duration_ms = p->now_ms - h->pending_outage_ms;
    h->pending_outage_ms = 0;
    history_count_outage(h, duration_ms, p->now_ms);
    if (!entry || newest->primary != p->config.self || entry->promotion.downtime_ms)
        return;
    if (newest->epoch != h->promoted_epoch)
        return;
    entry->promotion.downtime_ms = duration_ms < UINT32_MAX ? (uint32_t)duration_ms : UINT32_MAX;
    h->needs_write = true;
}

/* Tracks a remote primary's offset, so that it is known even if all nodes lose power. */
static void track_remote_offset(struct history *h, const struct protocol *p,
                                const struct protocol_member *primary)
{
    struct history_epoch *entry = find_epoch(&h->record, primary->last.epoch);

    if (!entry || primary->last.offset <= entry->last_offset.offset)
        return;
    entry->last_offset = (struct redis_last_offset){.offset = primary->last.offset,
                                                    .keys = display_of(h, p, primary)->keys,
                                                    .shared_s = entry->last_offset.shared_s,
                                                    .last_s = p->unix_s};
}

static void record_available(struct history *h, const struct protocol *p,
                             const struct protocol_member *primary)
{
    uint64_t rounded_s = p->unix_s - p->unix_s % PERSIST_INTERVAL_S;

    if (primary->id == p->config.self)
        record_downtime(h, p);
    else
        h->pending_outage_ms = 0;
    h->writes_unavailable = false;
    h->outage_start_ms = 0;
    h->silent_since_ms = 0;
    if (protocol_is_silent(p, primary) && !protocol_across_broken_link(p, primary->id))
        h->silent_since_ms = protocol_unheard_since(p, primary);
    h->last_writable_node = primary->id;
    h->last_writable_epoch = primary->last.epoch;
    if (rounded_s <= h->record.served_s)
        return;
    h->record.served_s = rounded_s;
    h->needs_write = true;
}

/*
 * Records the start of an outage. The start can move to an earlier time, because a lost node's
 * watch leaves the CPG group just before the node leaves the ring.
 *
 * No write is requested. An extra one would delay the one that persists the end of the
 * epoch, which saves this time as well.
 */
static void record_unavailable(struct history *h, const struct protocol *p)
{
    uint64_t delay_ms = detection_delay_ms(h, p);
    uint64_t start_ms = p->now_ms - delay_ms;

    h->writes_unavailable = true;
    if (!h->last_writable_node)
        return;
    if (h->outage_start_ms && h->outage_start_ms <= start_ms)
        return;
    h->outage_start_ms = start_ms;
    h->record.served_s = p->unix_s - delay_ms / 1000;
}

/* A standby is not meant to accept writes, so its outage begins only with the takeover. */
static void record_standby(struct history *h, const struct protocol *p)
{
    h->outage_start_ms = p->now_ms;
    h->last_writable_node = 0;
    h->record.served_s = p->unix_s - p->unix_s % PERSIST_INTERVAL_S;
}

/* ---- The status of the local server ---- */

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
static void track_status(struct history *h, const struct protocol *p)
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

/*
 * Returns the time up to which the local server's data has every write. Returns 0 if that is
 * unknown, or if the server is the primary or replicates from it.
 */
static uint64_t update_recovery_point(struct history *h, const struct protocol *p)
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

/* ---- Data loss ---- */

/*
 * Returns true if this timeline continues an older one than its predecessor. That happens when the
 * winner of a split-brain starts a new epoch in place; it then has none of the loser's epoch.
 */
static bool bypasses_previous_timeline(const struct protocol_record *record, size_t index)
{
    for (size_t i = index; i-- > 0;) {
        if (redis_replid_equal(&record->timelines[i].replid, &record->timelines[index].replid))
            return i + 1 < index;
    }
    return false;
}

uint64_t history_lost_bytes(const struct history *h, const struct protocol_record *record,
                            size_t index)
{
    const struct redis_timeline *timeline = &record->timelines[index];
    const struct redis_timeline *previous;
    const struct redis_last_offset *last;
    uint64_t retained_offset = timeline->begin;
    uint64_t until_s = h->record.epochs[index].promotion.until_s;
    uint64_t pings = 1;

    /* A server that was started from an AOF counts from 0, so its offset cannot be compared. */
    if (!index || !timeline->begin || timeline->upstream)
        return 0;
    /* A backup may come from another cluster. */
    if (h->record.epochs[index].promotion.is_restore)
        return 0;
    previous = &record->timelines[index - 1];
    last = &h->record.epochs[index - 1].last_offset;
    if (bypasses_previous_timeline(record, index))
        retained_offset = previous->begin;
    if (until_s && last->last_s > until_s)
        pings += (last->last_s - until_s) / PING_INTERVAL_S + 1;
    if (last->offset <= retained_offset + pings * PING_BYTES)
        return 0;
    return last->offset - retained_offset;
}

static bool is_further(const struct redis_last_offset *a, const struct redis_last_offset *b)
{
    if (a->offset != b->offset)
        return a->offset > b->offset;
    return a->last_s > b->last_s;
}

/* Keeps the highest last offset that any node has reported for an epoch. */
static void merge_last_offset(struct history *h, uint64_t epoch,
                              const struct redis_last_offset *reported)
{
    struct history_epoch *known = find_epoch(&h->record, epoch);

    if (!known || !is_further(reported, &known->last_offset))
        return;
    known->last_offset = *reported;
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
        merge_last_offset(h, display->primary_epoch, &display->last_offset);
    }
}

static bool is_checkpoint_replicated(const struct history *h, const struct protocol *p)
{
    for_each_member (p, m) {
        if (m->id == p->config.self || !m->has_state)
            continue;
        if (m->last.epoch == p->own.epoch && m->last.offset >= h->checkpoint_offset)
            return true;
    }
    return false;
}

/* Tracks the writes of the local primary, which can accept them until a pause is confirmed. */
static void track_local_writes(struct history *h, const struct protocol *p,
                               struct history_epoch *entry)
{
    struct redis_last_offset *last = &entry->last_offset;
    bool is_paused = p->outgoing.final;

    if (h->primary_epoch != entry->promotion.epoch) {
        h->primary_epoch = entry->promotion.epoch;
        h->was_paused = false;
        h->checkpoint_offset = 0;
        h->checkpoint_s = entry->promotion.unix_s;
        last->shared_s = entry->promotion.unix_s;
    }
    if (!is_paused || !h->was_paused) {
        last->offset = p->own.offset;
        last->keys = h->display.keys;
        last->last_s = p->unix_s;
    }
    h->was_paused = is_paused;
    if (is_checkpoint_replicated(h, p)) {
        last->shared_s = h->checkpoint_s;
        h->checkpoint_offset = p->own.offset;
        h->checkpoint_s = p->unix_s - 1; /* The INFO snapshot is up to a second old. */
    }
}

/* Tracks the last offset of an epoch in which the local server is or was the primary. */
static void track_local_epoch(struct history *h, const struct protocol *p)
{
    struct history_epoch *entry = find_epoch(&h->record, p->own.epoch);

    if (!entry || !p->server.answered)
        return;
    if (p->record.timelines[entry - h->record.epochs].primary != p->config.self)
        return;
    if (protocol_is_primary(p)) {
        track_local_writes(h, p, entry);
    } else if (p->own.exact && !entry->last_offset.offset) {
        /* The server was restarted, so the data that it has loaded are the only evidence. */
        merge_last_offset(h, entry->promotion.epoch,
                          &(struct redis_last_offset){.offset = p->own.offset});
    }
}

/* Flags each loss for the log once, and again if it turns out to be larger. */
static void detect_data_loss(struct history *h, const struct protocol *p)
{
    for (size_t i = 1; i < p->record.timeline_count; i++) {
        struct history_epoch *entry = &h->record.epochs[i];
        uint64_t lost = history_lost_bytes(h, &p->record, i);
        bool may_still_grow = protocol_is_primary(p) && entry[-1].promotion.epoch == p->own.epoch;

        if (may_still_grow || lost <= entry->lost)
            continue;
        entry->lost = lost;
        if (h->started_ms)
            h->data_loss_index = i;
    }
}

/* ---- The cause of the next promotion ---- */

/*
 * Returns true if the last primary gave up its role voluntarily. A restart makes the last primary
 * forget its handover, so that is remembered for the election.
 */
static bool has_primary_handed_over(const struct history *h, const struct protocol *p)
{
    const struct protocol_member *m = protocol_find_member(p, protocol_newest_timeline(p)->primary);

    if (!m)
        return false;
    if (m->last.yields)
        return true;
    return h->primary_handed_over && p->election.in_progress && !m->last.live;
}

/*
 * Remembers why the primary has requested an automatic switchover. Its state after the demotion
 * does not show that: a server may be full without that being the reason for its demotion.
 */
static void track_switchover_request(struct history *h, const struct protocol *p)
{
    const struct redis_timeline *newest = protocol_newest_timeline(p);
    const struct protocol_member *m = protocol_find_member(p, newest->primary);

    if (!m || m->last.role != MEMBER_ROLE_PRIMARY)
        return;
    if (!m->last.move_to || !m->last.full) {
        /* A request also ends when the handover begins, which does not withdraw it. */
        if (m->last.writable && !m->last.moving)
            h->requesting_epoch = 0;
        return;
    }
    h->requesting_epoch = newest->epoch;
    if (m->last.has_failed_gate)
        h->requested_cause = REDIS_CAUSE_GATE;
    else if (display_of(h, p, m)->diagnostics.unreachable_ms ||
             m->last.reachability.is_unfit_as_primary)
        h->requested_cause = REDIS_CAUSE_UNREACHABLE;
    else
        h->requested_cause = REDIS_CAUSE_FULL;
}

static void track_primary_failure(struct history *h, const struct protocol *p)
{
    bool has_recovered = p->server.answered && p->server.live;

    if (p->pause.must_kill && protocol_is_primary(p))
        h->was_killed = true;
    else if (has_recovered)
        h->was_killed = false;

    if (!p->election.in_progress) {
        h->primary_hung = false;
        h->primary_crashed = false;
    }
    if (protocol_primary_is(p, MEMBER_SERVER_HUNG))
        h->primary_hung = true;
    if (protocol_primary_is(p, MEMBER_SERVER_GONE))
        h->primary_crashed = true;
    h->primary_handed_over = has_primary_handed_over(h, p);
}

void history_expect_restore(struct history *h, uint64_t paused_ms)
{
    h->is_restoring = true;
    h->outage_start_ms = paused_ms;
}

/* Returns the cause to record if the local server were promoted now. */
static enum redis_cause promotion_cause(const struct history *h, const struct protocol *p)
{
    const struct redis_timeline *newest = protocol_newest_timeline(p);
    const struct protocol_member *previous = protocol_find_member(p, newest->primary);

    if (h->is_restoring)
        return REDIS_CAUSE_STARTED;
    if (p->outgoing.forced)
        return REDIS_CAUSE_FORCED;
    if (newest->upstream)
        return REDIS_CAUSE_TAKEOVER;
    if (p->startup.has_expired)
        return REDIS_CAUSE_STARTED;
    if (newest->epoch && protocol_find_holder(p, newest->primary)->written_off)
        return REDIS_CAUSE_FORCED;
    if (!previous)
        return newest->epoch ? REDIS_CAUSE_LOST : REDIS_CAUSE_FIRST;
    if (protocol_is_primary(p))
        return p->claim.change_after == newest->epoch ? REDIS_CAUSE_RECONFIGURED
                                                      : REDIS_CAUSE_STAYED;

    bool left_during_outage =
        h->outage_start_ms && history_of(h, p, previous)->left_s > h->record.served_s;
    bool outage_was_unobserved = !h->outage_start_ms && !previous->last.live;
    bool was_stopped = previous->last.server == MEMBER_SERVER_STOPPED && !h->primary_crashed;

    if (protocol_has_resigned(p, previous))
        return protocol_across_broken_link(p, previous->id) ? REDIS_CAUSE_CRASHED
                                                            : REDIS_CAUSE_DETACHED;
    if (!previous->in_ring || left_during_outage)
        return REDIS_CAUSE_LOST;
    if (outage_was_unobserved && !h->has_lost_link)
        return REDIS_CAUSE_STARTED;
    if (outage_was_unobserved && !h->primary_crashed)
        return REDIS_CAUSE_FIRST; /* Only this daemon has restarted, so the cause is unknown. */
    if (h->primary_hung)
        return REDIS_CAUSE_HUNG;
    if (display_of(h, p, previous)->killed)
        return REDIS_CAUSE_KILLED;
    if (h->primary_handed_over && h->requesting_epoch == newest->epoch)
        return h->requested_cause;
    if (h->primary_handed_over || was_stopped)
        return REDIS_CAUSE_MOVED;
    return previous->last.live ? REDIS_CAUSE_DETACHED : REDIS_CAUSE_CRASHED;
}

/* Returns the memory of the last primary if the kernel has killed it for lack of that, or 0. */
static uint64_t find_oom_limit(const struct history *h, const struct protocol *p)
{
    const struct redis_timeline *newest = protocol_newest_timeline(p);
    const struct protocol_member *previous = protocol_find_member(p, newest->primary);
    const struct oom_kills *kills = previous ? &display_of(h, p, previous)->oom : nullptr;

    return kills && kills->server_s && kills->server_epoch == newest->epoch ? kills->limit : 0;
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
        h->next = (struct promotion_details){.cause = promotion_cause(h, p),
                                             .is_unobserved = is_unobserved,
                                             .is_restore = h->is_restoring,
                                             .keys = display.keys,
                                             .until_s = recovery_point_s,
                                             .oom_limit = find_oom_limit(h, p),
                                             .unix_s = p->unix_s};
}

void history_update(struct history *h, const struct protocol *p)
{
    const struct protocol_member *writable = history_writable_member(h, p);

    h->data_loss_index = 0;
    track_ring(h, p);
    if (!p->file.loaded)
        return;
    track_timelines(h, p);
    if (writable || protocol_is_primary(p))
        h->is_restoring = false;
    count_promotions(h, &p->record);
    merge_member_reports(h, p);
    track_local_epoch(h, p);
    track_switchover_request(h, p);
    track_primary_failure(h, p);
    track_vip(h, p);
    if (writable && writable->id != p->config.self)
        track_remote_offset(h, p, writable);
    if (writable && !display_of(h, p, writable)->gate_wait_ms)
        record_available(h, p, writable);
    else if (p->election.is_suspended)
        record_standby(h, p);
    else if (h->last_writable_node || p->election.in_progress)
        record_unavailable(h, p);
    detect_data_loss(h, p);
    if (!h->started_ms)
        h->started_ms = p->now_ms;
    track_status(h, p);
    publish(h, p, update_recovery_point(h, p));
}
