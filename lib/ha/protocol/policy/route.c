// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Computes the route: where this node's clients must be sent (docs/dev/architecture.md). Only the
 * primary's daemon opens a route, and says so in its state message. Every node repeats that until
 * it knows that the epoch has ended, or loses sight of the primary.
 */
#include "lib/ha/protocol/policy/policy.h"

#include <sys/param.h>

/* After this, clients are sent to a new primary even if it lacks replicas. No other is writable. */
constexpr int REPLICA_WAIT_MS = 500;
constexpr int REPLICA_POLL_MS = 5;
/* A replica may fall behind for this long, as it does while it reconnects, and keep its readers. */
constexpr int STALE_MS = 3000;
/* The last report of a daemon outlasts it until the next monitor can have started another. */
constexpr int UNWATCHED_MS = 3500;
/* A daemon that has just joined waits this long to learn the state of all servers. */
constexpr int MEETING_MS = 1000;

/* Returns false until it is known whether this node's clients have to pass a gate. */
static bool knows_mode(const struct protocol *p)
{
    if (protocol_runs_on_proxy(p))
        return p->route.reported_epoch || p->election.is_suspended;
    return !p->config.synchronous || p->gate.is_known;
}

/* Returns true if the local server may be about to count as a current replica. */
static bool is_being_assessed(const struct protocol *p)
{
    const struct protocol_member *self = local_member(p);

    if (protocol_runs_on_proxy(p) || !protocol_is_stale(p, self))
        return false;
    if (protocol_has_incomplete_data(self))
        return false;
    if (p->server.state == MEMBER_SERVER_UNKNOWN)
        return true;
    return p->server.answered && p->server.snapshot.link == MEMBER_LINK_UP;
}

/*
 * Returns false until a daemon that has just started knows all servers. Its route would call them
 * stale, or have other addresses for them, and so close their readers.
 */
static bool knows_servers(const struct protocol *p)
{
    const struct protocol_member *self = local_member(p);

    if (!self->joined_ms)
        return false;
    if (has_elapsed(p, self->joined_ms, MEETING_MS))
        return true;
    return !is_being_assessed(p) && !find_member(p, m, m != self && m->in_group && !m->has_state);
}

/* ---- The route of the local primary ---- */

/* A primary that lacks replicas would reject writes, whereas a paused one only delays them. */
static bool awaits_replicas(struct protocol *p)
{
    bool lacks_replicas = p->server.snapshot.lacks_replicas ||
                          (p->replicas.value > 0 && !p->server.snapshot.replicas);

    if (p->route.reported_epoch == newest_epoch(p) || !lacks_replicas)
        return false;
    if (has_elapsed(p, p->route.epoch_since_ms, REPLICA_WAIT_MS))
        return false;
    protocol_keep_polling(p, REPLICA_POLL_MS);
    return true;
}

static bool lacks_gate(const struct protocol *p)
{
    if (!p->config.synchronous)
        return false;
    return p->gate.has_failed || (newest_servers(p)->count && !p->gate.port);
}

static enum route_state own_state(const struct protocol *p)
{
    if (!protocol_is_primary(p) || p->own.epoch != newest_epoch(p))
        return ROUTE_NONE;
    if (protocol_is_interim_primary(p))
        return ROUTE_NONE;
    if (p->role.state >= PROTOCOL_PAUSING || lacks_gate(p))
        return ROUTE_DRAINING;
    return ROUTE_OPEN;
}

/*
 * Gives each change a higher serial. The clock supplies it, so that it also grows across a restart
 * of this daemon. An epoch does not outlive a reboot.
 */
static void update_own_route(struct protocol *p)
{
    struct redis_route *route = &p->route.reported;
    enum route_state state = own_state(p);
    bool is_new_epoch = p->route.reported_epoch != newest_epoch(p);
    bool has_same_ports =
        p->gate.port == route->gate_port && p->config.announced_port == route->announced_port;

    if (!knows_mode(p) || (!p->server.answered && !has_exited(p->server.state)))
        return;
    if (state == ROUTE_OPEN && awaits_replicas(p))
        return;
    if (!is_new_epoch && state == route->state && has_same_ports)
        return;
    p->route.reported_epoch = newest_epoch(p);
    *route = (struct redis_route){.serial = MAX(route->serial + 1, p->now_ms),
                                  .state = state,
                                  .gate_port = p->gate.port,
                                  .announced_port = p->config.announced_port};
}

/* ---- The route of another node ---- */

/* Records the route in a state message, which may have come by CPG or in a heartbeat. */
void protocol_on_route(struct protocol *p, uint32_t node, const struct redis_state_message *state)
{
    bool is_same_epoch = state->newest.epoch == p->route.reported_epoch;

    if (node == p->config.self || !state->route.serial || state->newest.epoch != newest_epoch(p))
        return;
    if (is_same_epoch && state->route.serial < p->route.reported.serial)
        return;
    p->route.reported_epoch = state->newest.epoch;
    p->route.reported = state->route;
}

/* Whatever responds at the address of a node that is out of sight need not be its server. */
static bool is_in_sight(const struct protocol *p, const struct protocol_member *m)
{
    return m && (is_self(p, m) || (m->in_ring && !protocol_is_silent(p, m)));
}

/* ---- Replicas ---- */

static bool has_upstream_link(const struct protocol *p, const struct protocol_member *m)
{
    return m->fresh && m->last.link == MEMBER_LINK_UP && m->last.epoch == newest_epoch(p);
}

/* A standby that has lost its upstream keeps serving what it has. */
static bool is_current_in_standby(const struct protocol *p, const struct protocol_member *m)
{
    if (!protocol_newest_timeline(p)->upstream || has_upstream_link(p, m))
        return m->last.epoch;
    if (!m->last.epoch || protocol_is_replaced(p, m->last.epoch))
        return false;
    return !find_member(p, other, has_upstream_link(p, other));
}

static bool is_up_to_date(const struct protocol *p, const struct protocol_member *m)
{
    if (!is_in_sight(p, m) || m->left || m->last.server != MEMBER_SERVER_RESPONDING)
        return false;
    if (is_self(p, m) && protocol_is_in_minority(p))
        return false;
    return m->last.upstream ? is_current_in_standby(p, m) : m->last.current;
}

bool protocol_has_incomplete_data(const struct protocol_member *m)
{
    /* A server that has replicated since its start no longer depends on what it has loaded. */
    return m->last.vote.has_rejected_writes || (m->last.files_missing && !m->last.live);
}

/*
 * Returns true if the server has exited, is loading, has only what its files had, has gaps in its
 * data, or has been replaced as the primary. It gets no time to catch up.
 */
static bool lacks_recent_data(const struct protocol *p, const struct protocol_member *m)
{
    if (protocol_has_incomplete_data(m))
        return true;
    if (m->last.role == MEMBER_ROLE_PRIMARY && m->id != protocol_newest_timeline(p)->primary)
        return true;
    /* Pacemaker has stopped a crashed server before its new daemon could report it. */
    if (m->last.server == MEMBER_SERVER_UNKNOWN || m->last_ms < m->joined_ms)
        return !m->in_group;
    if (is_up_to_date(p, m))
        return false;
    return !m->last.live || m->last.server == MEMBER_SERVER_LOADING;
}

/*
 * A replica that is busy with a slow command falls behind, but serves no stale reads meanwhile.
 * That does not excuse one that was behind before the command.
 */
static bool may_keep_readers(const struct protocol *p, const struct protocol_member *m)
{
    size_t index = (size_t)(m - p->member);
    bool was_fit = p->route.up_to_date_ms[index] == p->route.tracked_ms;

    if (has_elapsed(p, p->route.watched_ms[index], UNWATCHED_MS))
        return false;
    return is_up_to_date(p, m) || (was_fit && m->last.is_busy && is_in_sight(p, m));
}

/* A node that is partitioned, or has just returned, counts as current for a moment. */
static bool may_get_readers(const struct protocol *p, const struct protocol_member *m)
{
    const struct protocol_member *primary = protocol_writable_primary(p);

    if (!m->fresh || !is_up_to_date(p, m))
        return false;
    if (protocol_newest_timeline(p)->upstream)
        return true;
    if (m != primary && !has_upstream_link(p, m))
        return false;
    if (!is_self(p, m))
        return true;
    if (m == primary)
        return protocol_has_lease(p);
    return primary && !has_elapsed(p, MAX(primary->last_ms, primary->peer.heard_ms), STALE_MS);
}

static void track_replicas(struct protocol *p)
{
    for_each_member (p, m) {
        if (m->in_group || !p->ring.connected)
            p->route.watched_ms[m - p->member] = p->now_ms;
        if (lacks_recent_data(p, m))
            p->route.up_to_date_ms[m - p->member] = 0;
        else if (protocol_is_stale(p, m) ? may_get_readers(p, m) : may_keep_readers(p, m))
            p->route.up_to_date_ms[m - p->member] = p->now_ms;
    }
    p->route.tracked_ms = p->now_ms;
}

bool protocol_is_stale(const struct protocol *p, const struct protocol_member *m)
{
    uint64_t since_ms = p->route.up_to_date_ms[m - p->member];

    return !m->in_ring || !since_ms || has_elapsed(p, since_ms, STALE_MS);
}

bool protocol_must_close_readers(const struct protocol *p)
{
    return knows_servers(p) && protocol_is_stale(p, local_member(p));
}

/* ---- The result ---- */

void protocol_reconcile_route(struct protocol *p)
{
    if (p->route.epoch != newest_epoch(p)) {
        p->route.epoch = newest_epoch(p);
        p->route.epoch_since_ms = p->now_ms;
    }
    if (protocol_newest_timeline(p)->primary == p->config.self)
        update_own_route(p);
    track_replicas(p);
}

/* Describes the local primary's route for the other nodes. It belongs to `state->newest`. */
void protocol_describe_route(const struct protocol *p, struct redis_state_message *state)
{
    bool is_own = state->newest.primary == p->config.self;

    if (is_own && state->newest.epoch == p->route.reported_epoch)
        state->route = p->route.reported;
    else
        state->route = (struct redis_route){};
}

bool protocol_route(const struct protocol *p, struct redis_route *route)
{
    bool has_ended = newest_epoch(p) <= p->record.ended, is_proxy = protocol_runs_on_proxy(p);

    *route = (struct redis_route){.state = ROUTE_NONE};
    if (p->route.reported_epoch == newest_epoch(p))
        *route = p->route.reported;
    /* What a proxy node knows about the end of an epoch is not final. */
    if (has_ended && !is_proxy)
        route->serial = ROUTE_SERIAL_FINAL;
    if (has_ended || !is_in_sight(p, protocol_last_primary(p)))
        route->state = ROUTE_NONE;
    if (!p->file.loaded || !p->ring.number || !knows_servers(p))
        return false;
    if (route->state != ROUTE_NONE)
        return true;
    route->gate_port = is_proxy ? p->route.reported.gate_port : p->gate.port;
    route->announced_port = is_proxy ? p->route.reported.announced_port : p->config.announced_port;
    return knows_mode(p);
}
