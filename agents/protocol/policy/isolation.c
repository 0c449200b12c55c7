// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Replaces a primary that no other machine can reach.
 *
 * Corosync may still reach the node over a second link. No failover would then happen, and clients
 * would wait indefinitely. This policy makes the local daemon treat its server as unresponsive, so
 * that hang.c declares it hung if a second witness gets no response either.
 *
 * A primary is isolated if no replica acknowledges, no client has written since, and one of the
 * following is true:
 * - In a probe round, other nodes can connect to each other, but not to or from this node.
 * - The kernel reports that the server's interface has no carrier.
 *
 * A firewall between the nodes therefore causes no failover as long as clients can write.
 */
#include "protocol/policy/policy.h"

#define IN_FLIGHT_MS      1500 /* Writes that were already in transit can arrive for this long. */
#define CONFIRM_MS        3000 /* The replicas must be missing for this long before a probe. */
#define PROBE_INTERVAL_MS 10000
#define VERDICT_MS        10000 /* The server is treated as unresponsive for this long. */

/* `since_ms` is the time from which the server counts as unresponsive. */
static void isolate(struct protocol *p, uint64_t since_ms)
{
    if (!p->isolation.since_ms || !protocol_is_primary(p))
        return;
    if (p->isolation.has_writes || protocol_in_cooldown(p, REDIS_CAUSE_HUNG))
        return;
    p->isolation.until_ms = p->now_ms + VERDICT_MS;
    protocol_add_effect(p, PROTOCOL_EFFECT_ISOLATE)->number = p->now_ms - since_ms;
}

/* Records whether a client has written since the replicas stopped acknowledging. */
static void track_writes(struct protocol *p, bool has_no_carrier)
{
    int64_t changes = p->server.snapshot.changes;

    /* Without a carrier, nothing is in transit. */
    if (!has_elapsed(p, p->isolation.since_ms, has_no_carrier ? 1 : IN_FLIGHT_MS))
        p->isolation.has_writes = false;
    else if (changes > p->isolation.changes)
        p->isolation.has_writes = true;
    p->isolation.changes = changes;
}

/* A probe round needs two other nodes, to show that the rest of the network works. */
static bool should_probe(const struct protocol *p)
{
    size_t peers = 0;

    for_each_member (p, m)
        if (m->in_group && !is_self(p, m))
            peers++;
    if (peers < 2 || p->isolation.has_writes)
        return false;
    return has_elapsed(p, p->isolation.since_ms, CONFIRM_MS) &&
           has_elapsed(p, p->isolation.probed_ms, PROBE_INTERVAL_MS);
}

/* Evaluates the latest snapshot. This runs after the other modules have reconciled their state. */
void protocol_check_isolation(struct protocol *p, const struct connectivity *connectivity)
{
    bool has_no_carrier = connectivity->server_has_no_carrier;
    bool is_replicating = p->server.snapshot.replicas && !has_no_carrier;

    /* Without a lease the server is paused, so the lack of writes says nothing about clients. */
    if (!protocol_is_primary(p) || is_replicating || !protocol_has_lease(p)) {
        p->isolation.since_ms = 0;
        return;
    }
    if (!p->isolation.since_ms)
        p->isolation.since_ms = p->now_ms;
    track_writes(p, has_no_carrier);

    /* If corosync used the same interface, the lease would have expired by now. */
    bool outlived_lease = p->now_ms > p->isolation.since_ms + PROTOCOL_LEASE_MS;

    if (has_no_carrier && outlived_lease && protocol_accepts_writes(p)) {
        /* A lost carrier is certain, so the verdict is backdated to skip down_after. */
        isolate(p, p->isolation.since_ms - p->config.down_after_ms);
    } else if (should_probe(p)) {
        p->isolation.probed_ms = p->now_ms;
        p->isolation.awaits_probe = true;
        protocol_add_effect(p, PROTOCOL_EFFECT_PROBE_ENDPOINTS);
    }
}

/* Evaluates a probe round, if this policy has requested one. */
void protocol_isolation_on_probe(struct protocol *p, const struct connectivity *connectivity)
{
    if (!p->isolation.awaits_probe)
        return;
    p->isolation.awaits_probe = false;
    if (connectivity->remote_link_works && !connectivity->local_link_works)
        isolate(p, p->isolation.since_ms);
}

/* Ends the verdict when the server has exited, so that its next process is polled at once. */
void protocol_end_isolation(struct protocol *p)
{
    p->isolation.until_ms = 0;
}

bool protocol_is_isolated(const struct protocol *p, uint64_t now_ms)
{
    return now_ms < p->isolation.until_ms;
}
