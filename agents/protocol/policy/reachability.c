// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Detects a node that clients cannot reach although corosync and replication work, which usually
 * means that clients use a separate network. The virtual IP (VIP) must leave such a node.
 *
 * - If the VIP is colocated with the primary, the server is marked as full. auto_switchover.c then
 *   moves the role to a replica without data loss, and this server is not selected as a target.
 * - If the VIP is colocated with HAProxy, redis-watch makes HAProxy's agent report degradation.
 *
 * A lost carrier is sufficient evidence. Otherwise, all of the following must be true:
 * - Another node has connected to the VIP since it arrived here. So a VIP that has never worked on
 *   its new node does not keep moving.
 * - At least two nodes now fail to reach it, and none succeeds.
 * - The primary responds to this node, and so does the local HAProxy.
 * - No client has written for a few seconds. So a firewall between the nodes moves nothing.
 */
#include "protocol/policy/policy.h"

#define IDLE_MS          3000  /* A probe requires this long without a write. */
#define VIP_SETTLE_MS    2000  /* The delay between the VIP's arrival and the first probe. */
#define RETRY_MS         10000 /* The probe interval while some node fails to reach the VIP. */
#define IDLE_PROBE_MS    60000 /* The probe interval if the only symptom is a lack of writes. */
#define VERDICT_MS       30000 /* The verdict ends earlier if a client or a node connects. */
#define RECENT_WRITE_MS  10000 /* An older write does not indicate when the outage began. */
#define MIN_FAILED_NODES 2

/* Requests a probe round if one is due. Probes are rare, because each appears in some logs. */
static void probe_if_due(struct protocol *p, const struct connectivity *c)
{
    uint64_t settled_ms = c->vip_arrived_ms + VIP_SETTLE_MS;
    uint64_t probed_ms = p->reachability.probed_ms;

    if (!c->vip_arrived_ms)
        return;
    if (!c->vip_was_reachable) {
        /* A new VIP is probed once, to establish that it works. */
        if (p->now_ms < settled_ms || probed_ms >= settled_ms)
            return;
    } else {
        /* The coordinator does the periodic probes, which prove nothing about its own VIP. */
        bool needs_peers = p->reachability.written_ms > probed_ms || protocol_is_coordinator(p);
        bool is_idle_probe = needs_peers && p->now_ms >= p->reachability.next_idle_probe_ms;
        bool is_failing = c->failed_nodes && !c->vip_is_reachable;
        bool is_retry = is_failing && has_elapsed(p, probed_ms, RETRY_MS);

        if (!has_elapsed(p, p->reachability.written_ms, IDLE_MS))
            return;
        if (is_idle_probe)
            p->reachability.next_idle_probe_ms = p->now_ms + IDLE_PROBE_MS;
        else if (!is_retry)
            return;
    }
    p->reachability.probed_ms = p->now_ms;
    p->reachability.awaits_probe = true;
    protocol_add_effect(p, PROTOCOL_EFFECT_PROBE_ENDPOINTS);
}

/* Estimates how long clients have been unable to connect. The result is at least 1. */
static uint32_t estimate_outage_ms(const struct protocol *p, const struct connectivity *c)
{
    uint64_t since_ms = p->reachability.written_ms;

    if (c->vips_have_no_carrier)
        return 1;
    if (has_elapsed(p, since_ms, RECENT_WRITE_MS))
        since_ms = p->reachability.probed_ms;
    return p->now_ms > since_ms ? (uint32_t)(p->now_ms - since_ms) : 1;
}

/* Evaluates a snapshot before it is recorded, and marks it as full if the role has to move. */
void protocol_check_reachability(struct protocol *p, const struct connectivity *c,
                                 struct info_snapshot *snapshot)
{
    if (snapshot->changes > p->reachability.changes)
        p->reachability.written_ms = p->now_ms;
    p->reachability.changes = snapshot->changes;
    if (p->reachability.written_ms == p->now_ms || c->vip_is_reachable)
        p->reachability.until_ms = 0;
    probe_if_due(p, c);

    if (!c->vips_have_no_carrier && p->now_ms >= p->reachability.until_ms) {
        p->reachability.outage_ms = 0;
        return;
    }
    if (!p->reachability.outage_ms)
        p->reachability.outage_ms = estimate_outage_ms(p, c);
    if (!c->vip_follows_primary)
        return;
    snapshot->unreachable_ms = p->reachability.outage_ms;
    snapshot->memory_capacity = 0;
    snapshot->full = true;
}

/* Evaluates a probe round, if this policy has requested one. */
void protocol_reachability_on_probe(struct protocol *p, const struct connectivity *c)
{
    if (!p->reachability.awaits_probe)
        return;
    p->reachability.awaits_probe = false;
    if (!c->vip_was_reachable || c->failed_nodes < MIN_FAILED_NODES)
        return;
    if (!c->primary_responds || c->haproxy_is_stalled)
        return;
    if (p->reachability.written_ms >= p->reachability.probed_ms)
        return;
    if (protocol_in_cooldown(p, REDIS_CAUSE_UNREACHABLE))
        return;
    p->reachability.until_ms = p->now_ms + VERDICT_MS;
}
