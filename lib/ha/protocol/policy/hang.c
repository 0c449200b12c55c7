// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * A server counts as hung only if two witnesses agree: its own redis-watch, and either another
 * redis-watch or a Sentinel on another node. redis-watch allows for loading and slow commands
 * before it reports any silence.
 *
 * A hung primary is killed at once, and a hung replica after a minute, unless its memory may be the
 * last copy of a confirmed write, or it waits for a disk like the other servers.
 *
 * Allowing for slow commands keeps one of them from taking down the primary and then its successor.
 * The minute spares a replica a load, and often a full sync. A server that refuses our connection,
 * or whose reply was lost with it, is not hung, or the newest copy of the data could be killed.
 */
#include "lib/ha/protocol/policy/policy.h"

/* A server without a daemon or an open port is awaited this long. */
constexpr int VANISHED_MS = 3000;

/* Returns true if a Sentinel or another node has probed the local server with this result. */
static bool witness_reports(const struct protocol *p, enum member_answer answer)
{
    if (p->witness.sentinel == answer)
        return true;
    for_each_member (p, m) {
        if (is_self(p, m) || !m->has_reported)
            continue;
        if (m->last.suspect == p->config.self && m->last.suspect_answers == answer)
            return true;
    }
    return false;
}

/* ---- The last copy ---- */

/* Returns true if `m` is another server that responds, and has data of the newest epoch. */
static bool is_working(const struct protocol *p, const struct protocol_member *m)
{
    if (is_self(p, m) || m->last.suspect == m->id || m->last.epoch != newest_epoch(p))
        return false;
    return protocol_has_stream(m) || m == protocol_writable_primary(p);
}

static bool has_working_primary(const struct protocol *p)
{
    const struct protocol_member *primary = protocol_writable_primary(p);

    return primary && protocol_quorate(p) && is_working(p, primary);
}

static bool is_intact(const struct protocol *p, const struct protocol_member *m)
{
    return is_working(p, m) && m->last.vote.is_intact;
}

static bool has_needed_offset(const struct protocol *p, const struct protocol_member *m)
{
    return is_working(p, m) && m->last.offset >= p->hang.offset;
}

static size_t count_working(const struct protocol *p)
{
    size_t count = 0;

    for_each_member (p, m)
        count += is_working(p, m);
    return count;
}

/*
 * Returns true if the local server's data survives a restart. Synchronous mode also needs its
 * position then, and spares a replica in any case, because a fencing may delay that restart.
 */
static bool survives_restart(const struct protocol *p)
{
    if (!newest_servers(p)->count)
        return p->server.snapshot.aof && !p->server.snapshot.saving;
    if (!protocol_is_primary(p) || !protocol_newest_timeline(p)->is_durable)
        return false;
    if (p->server.snapshot.rewrite == PROTOCOL_REWRITE_FIRST)
        return false;
    return p->outgoing.vote.has_watermark || protocol_is_watermark_valid(p, p->file.watermark);
}

/* A replica that drops out may have been the only one to confirm the primary's writes so far. */
static void track_replicas(struct protocol *p)
{
    size_t replicas = count_working(p);

    if (replicas < p->hang.replicas)
        p->hang.offset = p->server.snapshot.offset;
    p->hang.replicas = replicas;
}

/* Records that the local server is not hung. This follows each snapshot, and its exit. */
void protocol_track_copies(struct protocol *p)
{
    p->hang.is_last_copy = false;
    if (protocol_is_primary(p))
        track_replicas(p);
    else
        memset(&p->hang, 0, sizeof(p->hang));
}

/* Returns true if `m` has stopped in order, or never had data, so that it has lost no copy. */
static bool has_lost_nothing(const struct protocol *p, const struct protocol_member *m)
{
    if (is_self(p, m) || (!m->in_group && m->last.server == MEMBER_SERVER_STOPPED))
        return true;
    return !protocol_find_holder(p, m->id)->node || !protocol_is_retained(p, m->id);
}

static bool is_primary_last_copy(struct protocol *p)
{
    const struct quorum_servers *servers = newest_servers(p);

    if (protocol_is_deposed(p) || survives_restart(p))
        return false;
    if (protocol_count_servers(p, servers, is_intact) >= quorum_majority(servers))
        return false;
    track_replicas(p);
    if (servers->count && p->gate.released.epoch == newest_epoch(p))
        p->hang.offset = p->gate.released.offset;
    if (find_member(p, m,
                    has_needed_offset(p, m) ||
                        (!p->hang.offset && protocol_has_start_of_epoch(p, m))))
        return false;
    return find_member(p, m, !has_lost_nothing(p, m));
}

/* A replica is needed until a primary works without it. That primary's reports lag by a second. */
static bool is_replica_last_copy(struct protocol *p)
{
    const struct quorum_servers *servers = newest_servers(p);

    if (p->server.answered && (!p->server.live || survives_restart(p)))
        return false;
    if (p->config.upstream && find_member(p, m, is_working(p, m) && m->last.link == MEMBER_LINK_UP))
        return false;
    if (!has_working_primary(p)) {
        p->hang.hung_ms = 0;
        return newest_epoch(p);
    }
    if (!servers->count || protocol_newest_timeline(p)->is_durable)
        return false;
    if (!p->hang.hung_ms)
        p->hang.hung_ms = p->now_ms;
    if (!has_elapsed(p, p->hang.hung_ms, PROTOCOL_STATE_INTERVAL_MS)) {
        p->hang.offset = protocol_writable_primary(p)->last.offset;
        return true;
    }
    return protocol_count_servers(p, servers, has_needed_offset) < quorum_majority(servers);
}

/* ---- The verdict ---- */

static bool shares_stall(const struct protocol *p)
{
    return protocol_server_awaits_disk(p) && !protocol_others_have_synced(p);
}

/* Returns true if writes wait for the local replica. A restart cannot help a stalled disk. */
static bool needs_restart(const struct protocol *p)
{
    const struct quorum_servers *servers = newest_servers(p);

    if (protocol_server_awaits_disk(p) || p->config.upstream)
        return false;
    if (servers->count)
        return protocol_count_servers(p, servers, is_working) < quorum_majority(servers);
    return !protocol_writable_primary(p);
}

/* A hung replica gets a minute. A shared stall does not count, and an outage ends it early. */
static void spare_replica(struct protocol *p)
{
    bool is_hung = p->server.state == MEMBER_SERVER_HUNG;

    p->hang.is_last_copy = is_hung && is_replica_last_copy(p);
    if (!is_hung || !needs_restart(p))
        p->hang.dispensable_ms = p->now_ms;
    if (!is_hung || !p->hang.spared_until_ms || shares_stall(p))
        p->hang.spared_until_ms = p->now_ms + PROTOCOL_PATIENCE_MS;
    else if (has_elapsed(p, p->hang.dispensable_ms, p->config.down_after_ms))
        p->hang.spared_until_ms = p->now_ms;
}

/*
 * Decides whether a server that has been silent for `silent_ms` is hung. That costs a primary its
 * role and excludes a replica from the ranking, so a second witness is required: the fault may be
 * in our own connection. For the same reason, the verdict is revoked when witnesses reach the
 * server again. A primary that has the last copy is not declared hung, since its demotion kills it.
 */
void protocol_detect_hang(struct protocol *p, uint64_t silent_ms)
{
    bool confirmed = witness_reports(p, MEMBER_ANSWER_NO);

    if (p->server.state == MEMBER_SERVER_HUNG) {
        if (!confirmed && witness_reports(p, MEMBER_ANSWER_YES))
            protocol_set_hung(p, false);
    } else if (!has_exited(p->server.state) && confirmed && silent_ms >= p->config.down_after_ms) {
        if (protocol_is_primary(p) && shares_stall(p))
            return;
        p->hang.is_last_copy = protocol_is_primary(p) && is_primary_last_copy(p);
        if (!p->hang.is_last_copy)
            protocol_set_hung(p, true);
    }
    if (protocol_is_primary(p))
        p->hang.spared_until_ms = 0;
    else
        spare_replica(p);
}

/*
 * A primary whose gate cannot sync is as good as hung, although it responds. The other nodes' tests
 * of their own disks take the place of the second witness. The verdict lasts as long as the stall:
 * those tests end with it, and the server would win the election, and could not begin its epoch.
 */
void protocol_detect_hung_disk(struct protocol *p)
{
    /* That includes the epoch file, since a gate that has been replaced knows of no stall. */
    if (!protocol_is_primary(p) || (!p->outgoing.awaits_disk && !p->file.write_pending))
        p->hang.has_hung_disk = false;
    if (!protocol_is_primary(p) || p->server.state != MEMBER_SERVER_RESPONDING)
        return;
    if (!p->hang.has_hung_disk && (!protocol_gate_disk_hangs(p) || !protocol_others_have_synced(p)))
        return;
    p->hang.is_last_copy = is_primary_last_copy(p);
    p->hang.has_hung_disk = !p->hang.is_last_copy;
    if (p->hang.has_hung_disk)
        protocol_set_hung(p, true);
}

/*
 * A replica can go on writing to the page cache of a hung disk. It is killed after the same minute
 * as a silent one. The primary has its data, and a majority of working disks.
 */
void protocol_end_stalled_replica(struct protocol *p)
{
    bool is_running =
        p->server.state == MEMBER_SERVER_RESPONDING || p->server.state == MEMBER_SERVER_HUNG;
    bool is_replica = is_running && !protocol_is_primary(p) && !p->event.new_process;
    bool is_dispensable = has_working_primary(p) && protocol_newest_timeline(p)->is_durable &&
                          protocol_others_have_synced(p);

    if (!is_replica || !is_dispensable || !protocol_gate_awaits_disk(p))
        p->lone_stall.since_ms = 0;
    else if (!p->lone_stall.since_ms)
        p->lone_stall.since_ms = p->now_ms;
    if (!p->lone_stall.since_ms || !has_elapsed(p, p->lone_stall.since_ms, PROTOCOL_PATIENCE_MS))
        return;
    if (protocol_gate_disk_hangs(p) && !p->hang.is_last_copy && !p->server.stopping)
        protocol_kill(p);
}

/* Records our probe of the server on `suspect`, or, if that is 0, Sentinel's view of ours. */
void protocol_on_witness(struct protocol *p, uint32_t suspect, enum member_answer answer)
{
    if (!suspect) {
        p->witness.sentinel = answer;
        return;
    }
    p->witness.node = suspect;
    p->witness.answer = answer;
}

static bool is_suspect(const struct protocol *p, const struct protocol_member *m)
{
    return !is_self(p, m) && m->has_reported && m->last.suspect == m->id;
}

/* Returns a peer that reports its server as unresponsive, or 0. One without a verdict is first. */
static uint32_t find_suspect(const struct protocol *p)
{
    const struct protocol_member *found =
        find_member(p, m, is_suspect(p, m) && m->last.server != MEMBER_SERVER_HUNG);

    if (!found)
        found = find_member(p, m, is_suspect(p, m));
    return found ? found->id : 0;
}

static bool has_upstream(const struct protocol_member *m)
{
    return m->fresh && (m->last.link == MEMBER_LINK_UP || m->last.link == MEMBER_LINK_SYNCING);
}

/* Returns true if an election waits for `m`: it was loading, or is a primary without a replica. */
static bool is_awaited(const struct protocol *p, const struct protocol_member *m)
{
    if (m != protocol_last_primary(p) && m->last.server != MEMBER_SERVER_LOADING)
        return false;
    return protocol_quorate(p) && !find_member(p, replica, has_upstream(replica));
}

/* Returns an awaited server whose node is here without its daemon, else one that was, or 0. */
static uint32_t find_vanished(const struct protocol *p)
{
    const struct protocol_member *found =
        find_member(p, m, protocol_may_run_unwatched(m) && is_awaited(p, m));

    if (!found)
        found = find_member(p, m, m->has_vanished && !m->in_group && is_awaited(p, m));
    return found ? found->id : 0;
}

/*
 * Rule 2: stops waiting for the report of a server that is not running. It has been stopped while
 * its daemon was down, or its node has rebooted unnoticed and starts no server. While others are
 * live, it may just be behind a firewall, so its port must be known to be closed. A node that has
 * left the ring is not probed again, so only fencing and min-replicas-to-write stop a primary that
 * outlives its daemon and corosync.
 */
void protocol_on_port(struct protocol *p, uint32_t node, enum protocol_port port)
{
    struct protocol_member *m = (struct protocol_member *)protocol_find_member(p, node);

    if (!m || node != find_vanished(p))
        return;
    if (port == PROTOCOL_PORT_OPEN) {
        p->witness.traced_ms = p->now_ms;
        m->left = m->has_vanished = false;
    } else if (has_elapsed(p, p->witness.traced_ms, VANISHED_MS) &&
               (port == PROTOCOL_PORT_CLOSED || protocol_follows_outage(p))) {
        m->left = m->has_vanished = true;
    }
}

/* Acts as the second witness by probing a peer's suspect server every PROTOCOL_RETRY_MS. */
void protocol_reconcile_witness(struct protocol *p)
{
    uint32_t suspect = find_suspect(p), vanished = find_vanished(p);

    if (!vanished || p->witness.node != vanished)
        p->witness.traced_ms = p->now_ms;
    if (!suspect)
        suspect = vanished;
    if (p->witness.node != suspect)
        p->witness.answer = MEMBER_ANSWER_UNKNOWN;
    else if (!suspect || !has_elapsed(p, p->witness.probed_ms, PROTOCOL_RETRY_MS))
        return;
    p->witness.node = suspect;
    p->witness.probed_ms = p->now_ms;
    if (suspect)
        protocol_add_effect(p, PROTOCOL_EFFECT_PING_SUSPECT)->node = suspect;
}
