// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The mode, the servers and durability are part of an epoch. When one of them changes, the primary
 * ends its epoch, wins the election and continues in a new one. Durability ends only with the mode.
 *
 * The primary keeps its replication ID, because sealing and promoting it would show Pacemaker's
 * monitor a replica. That is safe since its gate must first report that it has ended the old epoch.
 */
#include "lib/ha/protocol/policy/policy.h"

static bool has_joined(const struct protocol *p, const struct protocol_member *m)
{
    const struct redis_vote *vote = &m->last.vote;

    if (m->last.server != MEMBER_SERVER_RESPONDING || m->last.epoch != newest_epoch(p))
        return false;
    return vote->is_open && vote->is_intact && vote->accepted.epoch == newest_epoch(p);
}

/* Returns true if the vote of `m` can never again fall below the start of the newest epoch. */
static bool has_committed(const struct protocol *p, const struct protocol_member *m)
{
    return has_joined(p, m) &&
           (m->last.vote.has_watermark || !protocol_newest_timeline(p)->is_durable);
}

/* Returns true if `m` could confirm writes at once, so that a larger majority costs nothing. */
static bool has_caught_up(const struct protocol *p, const struct protocol_member *m)
{
    const struct redis_vote *vote = &m->last.vote;

    if (!m->fresh || !m->last.current || m->last.epoch != newest_epoch(p))
        return false;
    return vote->is_valid && (vote->is_on_disk || vote->lacks_fsync);
}

/* Returns the one server to add or remove next, or 0. Additions come first. */
static uint32_t next_change(const struct protocol *p)
{
    const struct quorum_servers *servers = newest_servers(p);

    for_each_member (p, m)
        if (servers->count < QUORUM_SERVERS_MAX && !quorum_includes(servers, m->id) &&
            has_caught_up(p, m))
            return m->id;
    for (size_t i = 0; i < servers->count; i++)
        if (!protocol_is_retained(p, servers->node[i]))
            return servers->node[i];
    return 0;
}

static bool becomes_durable(const struct protocol *p)
{
    return !protocol_newest_timeline(p)->is_durable &&
           protocol_must_be_durable(p, newest_servers(p));
}

/* Until a new epoch, the vote of such a replica would cover writes that it no longer confirms. */
static bool has_dropped_out(const struct protocol *p, const struct protocol_member *m)
{
    return m->last.vote.is_open && m->last.vote.has_rejected_writes &&
           m->last.vote.accepted.epoch == newest_epoch(p);
}

static bool knows_epoch(const struct protocol *p, const struct protocol_member *m)
{
    if (m->last.server != MEMBER_SERVER_RESPONDING)
        return false;
    /* A claimant announces its epoch before that is on disk, together with its vote. */
    return m->last.newest.epoch == newest_epoch(p) && !m->last.claim;
}

/* Returns true if so many servers were removed or erased that only an unproven epoch can follow. */
static bool has_lost_majority(const struct protocol *p)
{
    const struct quorum_servers *servers = newest_servers(p);

    return protocol_count_servers(p, servers, protocol_has_vote) < quorum_majority(servers) &&
           !protocol_find_straggler(p, knows_epoch);
}

/* Returns true if the election would not have to wait for anything. */
static bool is_calm(const struct protocol *p)
{
    if (p->role.state != PROTOCOL_PRIMARY || !protocol_accepts_writes(p))
        return false;
    if (protocol_switchover_target_ready(p))
        return false;
    if (p->file.failed_ms || !p->server.snapshot.eligible || p->server.refused_ms)
        return false;
    if (p->server.snapshot.syncs_every_write && !p->server.is_on_disk && p->config.synchronous)
        return false;
    return protocol_all_reported(p) && !p->server.silent && !protocol_ring_is_stalled(p, 0);
}

/* Ends the local primary's epoch if its configuration is out of date. */
void protocol_reconcile_configuration(struct protocol *p)
{
    const struct quorum_servers *servers = newest_servers(p);

    if ((!p->config.synchronous && !servers->count) || !is_calm(p))
        return;
    if (!p->config.synchronous || !servers->count) {
        if (servers->count || protocol_wants_quorum(p))
            protocol_request_renewal(p, 0);
        return;
    }
    if (has_lost_majority(p)) {
        protocol_request_renewal(p, 0);
        return;
    }

    bool may_change = protocol_count_servers(p, servers, has_committed) >= quorum_majority(servers);
    uint32_t change = may_change ? next_change(p) : 0;

    if (!change && !becomes_durable(p) && !protocol_count_servers(p, servers, has_dropped_out))
        return;
    if (protocol_count_servers(p, servers, has_joined) >= quorum_majority(servers))
        protocol_request_renewal(p, change);
}
