// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Tells a disk that has stalled on one node from a stall that the nodes share, in which a failover
 * could only do harm. An idle replica looks healthy on a stalled disk. So while any node waits for
 * its disk, the others keep testing theirs with a synced write.
 *
 * A shared stall still moves the role if it begins on the primary 0.5 s earlier. Waiting longer for
 * the others to stall would keep a primary with a hung disk for more than 2 s.
 */
#include "lib/ha/protocol/policy/policy.h"

#include <sys/param.h>

constexpr int STALL_MS = 500; /* A write that takes this long has stalled. */
/* A shared stall does not end everywhere at once, so a disk is not trusted for this long. */
constexpr int RECOVERY_MS = 5000;
/* A slower probe counts once the primary has waited this many times as long. */
constexpr int WAIT_PER_PROBE = 4;
/* A longer one is taken for a shared stall that comes in bursts. */
constexpr int SLOWEST_MS = 2000;
/* A gate that waits for its disk answers each poll. After this long, it has been paused. */
constexpr int REPORT_GAP_MS = 400;

/* Returns how long a probe may take. A slow disk is better than one that does not return. */
static uint64_t probe_limit_ms(const struct protocol *p)
{
    uint64_t waited_ms = p->disk.needed_ms ? p->now_ms - p->disk.needed_ms : 0;

    return MIN(MAX(waited_ms / WAIT_PER_PROBE, STALL_MS), SLOWEST_MS);
}

void protocol_on_disk_probed(struct protocol *p, bool success)
{
    uint64_t took_ms = p->now_ms - p->disk.probed_ms;

    p->disk.is_probing = false;
    if (success && took_ms < probe_limit_ms(p))
        p->disk.due_ms = p->disk.probed_ms + PROTOCOL_RETRY_MS + MAX(STALL_MS, 2 * took_ms);
    else
        p->disk.failed_ms = p->now_ms;
}

/* Records that the silent server is waiting for its disk. */
void protocol_on_disk_wait(struct protocol *p)
{
    p->disk.waited_ms = p->now_ms;
}

/* A server whose disk has just returned gets down_after to respond, like any other. */
bool protocol_server_awaits_disk(const struct protocol *p)
{
    if (!p->server.silent || p->disk.waited_ms <= p->server.snapshot_ms)
        return false;
    return !has_elapsed(p, p->disk.waited_ms, p->config.down_after_ms);
}

bool protocol_gate_awaits_disk(const struct protocol *p)
{
    return p->gate.overdue_ms >= STALL_MS;
}

/* Follows each report of the gate. */
void protocol_track_gate_disk(struct protocol *p)
{
    if (!protocol_gate_awaits_disk(p))
        p->disk.overdue_since_ms = 0;
    else if (!p->disk.overdue_since_ms || has_elapsed(p, p->disk.overdue_seen_ms, REPORT_GAP_MS))
        p->disk.overdue_since_ms = p->now_ms;
    p->disk.overdue_seen_ms = p->now_ms;
}

/*
 * Returns true if the gate's sync is overdue by down_after. A gate that has itself been paused
 * reports that too, but not for poll after poll.
 */
bool protocol_gate_disk_hangs(const struct protocol *p)
{
    return p->gate.overdue_ms >= MAX(p->config.down_after_ms, STALL_MS) &&
           p->disk.overdue_seen_ms >= p->disk.overdue_since_ms + STALL_MS;
}

static bool is_write_stalled(const struct protocol *p)
{
    return p->file.write_pending && has_elapsed(p, p->file.began_ms, STALL_MS);
}

static bool is_healthy_peer(const struct protocol *p, const struct protocol_member *m)
{
    return !is_self(p, m) && m->fresh && m->last.has_synced;
}

static bool is_healthy_successor(const struct protocol *p, const struct protocol_member *m)
{
    return is_healthy_peer(p, m) && protocol_has_stream(m) && m->last.eligible && m->last.priority;
}

/* Returns true if the other servers have shown that they can continue without the local disk. */
bool protocol_others_have_synced(const struct protocol *p)
{
    const struct quorum_servers *servers = newest_servers(p);

    if (servers->count &&
        protocol_count_servers(p, servers, is_healthy_peer) < quorum_majority(servers))
        return false;
    return find_member(p, m,
                       protocol_is_primary(p) ? is_healthy_successor(p, m) : is_healthy_peer(p, m));
}

void protocol_describe_disk(const struct protocol *p, struct redis_state_message *state)
{
    bool is_recovering = p->disk.failed_ms && !has_elapsed(p, p->disk.failed_ms, RECOVERY_MS);
    bool is_recent = p->now_ms < p->disk.due_ms;

    state->awaits_disk =
        protocol_server_awaits_disk(p) || protocol_gate_awaits_disk(p) || is_write_stalled(p);
    state->has_synced = is_recent && !is_recovering && !state->awaits_disk;
}

static bool is_waiting_peer(const struct protocol *p, const struct protocol_member *m)
{
    return !is_self(p, m) && m->fresh && m->last.awaits_disk;
}

static void keep_probing(struct protocol *p)
{
    if (!p->disk.is_probing && has_elapsed(p, p->disk.probed_ms, PROTOCOL_RETRY_MS)) {
        p->disk.is_probing = true;
        p->disk.probed_ms = p->now_ms;
        protocol_add_effect(p, PROTOCOL_EFFECT_PROBE_DISK);
    }
    protocol_wake_at(p, p->disk.probed_ms + PROTOCOL_RETRY_MS);
}

/* A replica whose epoch file stalls gives way to another, as if it could not write that file. */
void protocol_reconcile_disk(struct protocol *p)
{
    if (!find_member(p, m, is_waiting_peer(p, m) && m == protocol_writable_primary(p)))
        p->disk.needed_ms = 0;
    else if (!p->disk.needed_ms)
        p->disk.needed_ms = p->now_ms;
    if (find_member(p, m, is_waiting_peer(p, m)))
        keep_probing(p);
    if (p->file.write_pending)
        protocol_wake_at(p, p->file.began_ms + STALL_MS);
    if (!is_write_stalled(p) || protocol_is_primary(p) || protocol_is_promoting(p))
        return;
    if (!p->outgoing.forced && find_member(p, m, is_healthy_successor(p, m)))
        protocol_time_out_write(p);
}
