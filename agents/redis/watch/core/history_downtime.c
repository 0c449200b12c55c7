// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Measures write downtime: the time during which clients cannot reach a primary that accepts
 * writes.
 *
 * Only the primary adds an outage to the total, when it accepts writes again. A node that sees no
 * primary may merely be partitioned, and an outage that several nodes added would count twice.
 */
#include "agents/redis/watch/core/history_private.h"

#include <sys/param.h>

/* Write availability is persisted this often, since nothing else records it for a full outage. */
constexpr int PERSIST_INTERVAL_S = 10;

void history_count_outage(struct history *h, uint64_t duration_ms, uint64_t end_ms)
{
    if (h->counted_until_ms)
        duration_ms = MIN(duration_ms, end_ms - h->counted_until_ms);
    h->counted_until_ms = end_ms;
    h->record.totals.downtime_ms += duration_ms;
    h->needs_write = true;
}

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

void history_track_downtime(struct history *h, const struct protocol *p)
{
    const struct protocol_member *writable = history_writable_member(h, p);

    track_vip(h, p);
    if (writable && !display_of(h, p, writable)->gate_wait_ms)
        record_available(h, p, writable);
    else if (p->election.is_suspended)
        record_standby(h, p);
    else if (h->last_writable_node || p->election.in_progress)
        record_unavailable(h, p);
}
