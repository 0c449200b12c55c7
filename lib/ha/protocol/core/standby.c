// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Standby mode (docs/dev/protocol.md) is an election that no server may win while any node has an
 * upstream. Meanwhile the servers replicate from that upstream instead of being sealed.
 *
 * Each replication ID of the upstream gets an epoch without a primary, before any server attaches.
 * Rule 3 thus ranks its data above the cluster's previous data, on absent nodes too.
 *
 * Each node sets the replaced files aside by itself. Unlike a backup by `redis-ha follow`, that
 * covers a node that was off, and a parameter that was set by hand. A standby writes no watermark,
 * so after a crash its AOF has no position. Trusting it anyway loses writes if it is damaged.
 */
#include "lib/ha/protocol/core/core.h"

constexpr int PROBE_EXPIRY_MS = 3000; /* An older probe says nothing about the upstream. */
/* A server has this long to begin its handshake with the upstream. */
constexpr int CONNECT_MS = 3000;
constexpr int POLL_MS = 20; /* This applies while the server connects, or awaits the last writes. */

/* Records a probe of the upstream that began at `began_ms`. */
void protocol_on_upstream(struct protocol *p, const struct upstream_probe *probe, uint64_t began_ms)
{
    p->standby.probe = *probe;
    p->standby.probed_ms = began_ms;
    if (protocol_is_own_stream(p, &probe->replid))
        p->standby.successor = probe->upstream;
}

/* Returns true if the newest epoch belongs to the configured upstream. */
static bool is_following(const struct protocol *p)
{
    return p->config.upstream && protocol_newest_timeline(p)->upstream == p->config.upstream;
}

static bool has_recent_probe(const struct protocol *p)
{
    return p->standby.probe.upstream == p->config.upstream &&
           !has_elapsed(p, p->standby.probed_ms, PROBE_EXPIRY_MS);
}

/* Returns true if the upstream has the replication ID of the newest epoch. */
static bool has_newest_stream(const struct protocol *p)
{
    return is_following(p) &&
           redis_replid_equal(&p->standby.probe.replid, &protocol_newest_timeline(p)->replid);
}

bool protocol_is_own_stream(const struct protocol *p, const struct redis_replid *replid)
{
    for (size_t i = 0; i < p->record.timeline_count; i++)
        if (!p->record.timelines[i].upstream &&
            redis_replid_equal(&p->record.timelines[i].replid, replid))
            return true;
    return false;
}

static bool may_become_primary(const struct protocol *p, const struct protocol_member *m)
{
    if (!m->fresh || m->last.upstream != p->config.upstream)
        return true;
    return m->last.claim || m->last.role == MEMBER_ROLE_PRIMARY;
}

/* A parameter reaches the nodes at different times, so one node's value proves nothing. */
static bool is_unanimous(const struct protocol *p)
{
    if (!p->config.upstream || !p->election.in_progress || !local_member(p)->fresh)
        return false;
    return !find_member(p, m, m->in_group && may_become_primary(p, m));
}

bool protocol_knows_of_takeovers(const struct protocol *p)
{
    size_t present = 0;

    for_each_member (p, m)
        present += m->in_group;
    if (protocol_intersects_quorums(p, present) || p->ring.current)
        return true;
    return !find_member(p, m,
                        !m->in_group && protocol_find_holder(p, m->id)->node &&
                            protocol_is_retained(p, m->id));
}

/* ---- Beginning an epoch ---- */

/* Returns true if the history of the upstream includes all that this server has. */
static bool upstream_includes(const struct protocol *p, const struct redis_state_message *server)
{
    const struct upstream_probe *probe = &p->standby.probe;

    if (redis_replid_equal(&server->replid, &probe->replid))
        return true;
    return redis_replid_equal(&server->replid, &probe->replid2) &&
           server->offset <= probe->replid2_offset;
}

static bool has_loaded_keys(const struct protocol *p, const struct protocol_member *m)
{
    if (!m->fresh || m->last.server != MEMBER_SERVER_RESPONDING)
        return false;
    return !m->last.empty && !protocol_is_replaced(p, m->last.epoch);
}

static bool is_absent_with_data(const struct protocol *p, const struct protocol_member *m)
{
    const struct redis_holder *holder = protocol_find_holder(p, m->id);

    if (m->in_group &&
        (m->last.server == MEMBER_SERVER_RESPONDING || m->last.server == MEMBER_SERVER_LOADING))
        return false;
    return holder->node && protocol_is_retained(p, m->id) &&
           !protocol_is_replaced(p, holder->epoch);
}

bool protocol_upstream_has_lost_data(const struct protocol *p)
{
    const struct upstream_probe *probe = &p->standby.probe;

    if (has_newest_stream(p) || !probe->was_emptied)
        return false;
    /* This node may have missed an epoch in which others have copied the upstream. */
    if (!is_following(p) && !p->standby.successor)
        return find_member(p, m,
                           is_absent_with_data(p, m) &&
                               protocol_find_holder(p, m->id)->epoch > newest_epoch(p));
    if (find_member(p, m, has_loaded_keys(p, m)))
        return find_member(p, m, has_loaded_keys(p, m) && !upstream_includes(p, &m->last));
    return !redis_replid_equal(&probe->replid2, &protocol_newest_timeline(p)->replid) &&
           find_member(p, m, is_absent_with_data(p, m));
}

static bool is_starting(const struct protocol_member *m)
{
    return m->last.server == MEMBER_SERVER_LOADING || m->last.server == MEMBER_SERVER_UNKNOWN;
}

/* A loss of the upstream's data shows only against a server that has loaded its own. */
static bool has_uncounted_keys(const struct protocol *p)
{
    return is_following(p) && !find_member(p, m, has_loaded_keys(p, m)) &&
           find_member(p, m, m->in_group && is_starting(m));
}

static bool needs_epoch(const struct protocol *p)
{
    const struct upstream_probe *probe = &p->standby.probe;

    if (!has_recent_probe(p) || protocol_is_own_stream(p, &probe->replid))
        return false;
    /* Only the servers that have all writes of a retired upstream will belong to this epoch. */
    if (probe->has_retired)
        return has_newest_stream(p) && !protocol_newest_timeline(p)->is_final;
    /* Another node may have begun the newest epoch with a later probe than ours. */
    if (!probe->is_usable || has_newest_stream(p) || p->standby.probed_ms < p->standby.epoch_ms)
        return false;
    if (protocol_upstream_has_lost_data(p))
        return probe->is_accepted;
    if (is_following(p))
        return p->standby.probed_ms > p->standby.uncounted_ms;
    return p->election.rank.verdict != RANK_WAIT;
}

static bool may_have_keys(const struct protocol *p, const struct protocol_member *m)
{
    if (m->fresh && m->last.server == MEMBER_SERVER_RESPONDING)
        return !m->last.empty || m->last.has_load_errors;
    return m->in_group || protocol_find_holder(p, m->id)->node;
}

/* Returns true if the new epoch discards a dataset, as opposed to continuing it. */
static bool replaces_data(const struct protocol *p)
{
    const struct rank_result *rank = &p->election.rank;

    if (is_following(p))
        return protocol_upstream_has_lost_data(p);
    if (rank->verdict == RANK_DECIDED && upstream_includes(p, &p->member[rank->winner].last))
        return false;
    return find_member(p, m, may_have_keys(p, m));
}

/*
 * Rule 4: ends an epoch before it begins. Once that is persisted, every promotion gets a higher
 * one, even if the others never hear of the timeline.
 */
static void reserve_epoch(struct protocol *p)
{
    bool may_be_outranked =
        protocol_missing_node(p) ||
        find_member(p, m, protocol_find_holder(p, m->id)->epoch > newest_epoch(p));

    if (may_be_outranked && !is_following(p))
        protocol_claim_above_absent(p);
    p->standby.reserved = protocol_next_epoch(p);
    p->standby.reserved_ms = p->now_ms;
    protocol_end_epoch(p, p->standby.reserved);
}

static bool has_reservation(const struct protocol *p, const struct protocol_member *m)
{
    return m->last.vote.ended >= p->standby.reserved;
}

static void begin_epoch(struct protocol *p)
{
    const struct upstream_probe *probe = &p->standby.probe;
    struct redis_timeline timeline = {.epoch = p->standby.reserved,
                                      .replid = probe->replid,
                                      .begin = probe->has_retired ? probe->offset
                                                                  : probe->replid2_offset,
                                      .is_final = probe->has_retired,
                                      .upstream = p->config.upstream,
                                      .resumption = protocol_newest_timeline(p)->resumption};

    if (replaces_data(p))
        timeline.resumption = (struct redis_resumption){.epoch = timeline.epoch};
    protocol_timeline_add(p, &timeline);
    p->standby.reserved = 0;
}

/* Any node may do this. One that sees a higher reservation gives its owner time to use it. */
static void reconcile_epoch(struct protocol *p)
{
    if (!is_unanimous(p) || !protocol_knows_of_takeovers(p) || !needs_epoch(p) ||
        p->file.failed_ms) {
        p->standby.reserved = 0;
    } else if (p->standby.reserved && p->standby.reserved == protocol_highest_epoch(p)) {
        p->standby.reserved_ms = p->now_ms;
        if (protocol_is_known_to_quorums(p, has_reservation))
            begin_epoch(p);
    } else if (!p->standby.reserved ||
               has_elapsed(p, p->standby.reserved_ms, PROTOCOL_PROMOTE_WAIT_MS)) {
        reserve_epoch(p);
    }
}

/* ---- The local server ---- */

/* Returns true if the cluster's own writes have ended, and a promotion would lose none of them. */
static bool has_last_write(const struct protocol *p)
{
    const struct rank_result *rank = &p->election.rank;

    if (protocol_newest_timeline(p)->upstream || !is_unanimous(p))
        return false;
    /* Rule 5: a primary that has left the ring may still have a lease. */
    if (!has_elapsed(p, p->ring.since_ms, PROTOCOL_WAIT_MS))
        return false;
    return rank->verdict == RANK_DECIDED && rank->score[p->self] > RANK_SCORE_NEVER;
}

/* Shows another site that it may take over. It cannot tell any other seal from a failover. */
static void reconcile_retirement(struct protocol *p)
{
    if (!has_last_write(p) || !protocol_is_sealed(p) || p->server.snapshot.has_retired)
        return;
    if (!has_elapsed(p, p->standby.retired_ms, PROTOCOL_COMMAND_TIMEOUT_MS))
        return;
    p->standby.retired_ms = p->now_ms;
    protocol_add_command(p, PROTOCOL_EFFECT_SEAL, PROTOCOL_UPSTREAM);
}

static bool has_timeline(const struct protocol *p, const struct protocol_member *m)
{
    return m->last.newest.epoch >= newest_epoch(p);
}

static bool is_upstream_ready(const struct protocol *p)
{
    return has_recent_probe(p) && p->standby.probe.is_usable && has_newest_stream(p);
}

/* Every attempt needs a probe of its own, because the upstream may have restarted without data. */
static bool may_attach(const struct protocol *p)
{
    if (!protocol_is_sealed(p) || p->standby.probed_ms < p->role.sent_ms)
        return false;
    if (!is_upstream_ready(p) || protocol_full_sync_is_delayed(p))
        return false;
    return has_timeline(p, local_member(p)) && protocol_is_known_to_quorums(p, has_timeline);
}

static bool may_stay_attached(struct protocol *p)
{
    const struct info_snapshot *snapshot = &p->server.snapshot;
    bool is_connecting =
        protocol_last_command_was(p, PROTOCOL_EFFECT_REPLICATE, PROTOCOL_UPSTREAM) &&
        !has_elapsed(p, p->role.sent_ms, CONNECT_MS);

    if (is_connecting && snapshot->link == MEMBER_LINK_DOWN)
        protocol_keep_polling(p, POLL_MS);
    if (is_connecting)
        return true;
    if (snapshot->upstream != PROTOCOL_UPSTREAM ||
        protocol_last_command_was(p, PROTOCOL_EFFECT_SEAL, 0))
        return false;
    /* A link to a server that the upstream has replaced would last until repl-timeout. */
    if (snapshot->link == MEMBER_LINK_UP)
        return !is_upstream_ready(p) ||
               redis_replid_equal(&snapshot->replid, &p->standby.probe.replid);
    return snapshot->link == MEMBER_LINK_SYNCING || snapshot->awaits_full_sync;
}

/* Attaches the local replica to the upstream if it may be. Returns false if it must be sealed. */
bool protocol_follow_upstream(struct protocol *p)
{
    if (!is_following(p) || !p->election.in_progress || !protocol_is_managed_replica(p))
        return false;
    if (may_stay_attached(p))
        return true;
    if (!may_attach(p) || !protocol_require_set_aside(p))
        return false;
    protocol_send_role_command(p, PROTOCOL_EFFECT_REPLICATE, PROTOCOL_UPSTREAM);
    return true;
}

void protocol_reconcile_standby(struct protocol *p)
{
    if (p->standby.successor != p->config.upstream)
        p->standby.successor = 0;
    if (has_uncounted_keys(p))
        p->standby.uncounted_ms = p->now_ms;
    if (p->standby.epoch != newest_epoch(p)) {
        p->standby.epoch = newest_epoch(p);
        p->standby.epoch_ms = p->now_ms;
    }
    reconcile_epoch(p);
    reconcile_retirement(p);
    if (!is_following(p) || !p->election.in_progress || p->server.snapshot.link != MEMBER_LINK_UP)
        return;
    if (p->own.epoch == newest_epoch(p) && is_unanimous(p) && protocol_knows_of_takeovers(p))
        protocol_mark_current(p);
    else if (!has_elapsed(p, p->standby.epoch_ms, PROTOCOL_WAIT_MS))
        protocol_keep_polling(p, POLL_MS);
}
