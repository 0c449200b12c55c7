// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The role state machine of the local server. When idle, the server is the primary, replicates from
 * the known primary, or is sealed. It is sealed while there is no primary, while the primary
 * rejects replicas, and while it backs off after failed full resynchronizations. claim.c and
 * handover.c drive the states in between.
 */
#include "lib/ha/protocol/core/core.h"

#include "lib/base/macros.h"

/* The delay between full resynchronizations once PROTOCOL_SYNC_ATTEMPTS of them have failed. */
constexpr int FULL_SYNC_BACKOFF_MS = 30000;
/* This applies instead while synchronous writes wait for it. */
constexpr int URGENT_BACKOFF_MS = 5000;

/* The regular transitions. A test compares this table with the one in docs/dev/protocol.md. */
static const struct {
    enum protocol_role from, to;
    const char *condition;
} transitions[] = {
    {PROTOCOL_REPLICA, PROTOCOL_SEALED, "there is no primary, or this node has lost quorum"},
    {PROTOCOL_SEALED, PROTOCOL_REPLICA, "another server is the primary"},
    {PROTOCOL_REPLICA, PROTOCOL_PRIMARY, "the server is found to be a primary already"},
    {PROTOCOL_SEALED, PROTOCOL_PRIMARY, "the server is found to be a primary already"},
    {PROTOCOL_PRIMARY, PROTOCOL_REPLICA, "the server has become a replica of another primary"},
    {PROTOCOL_PRIMARY, PROTOCOL_SEALED, "the server exited or was demoted, leaving no primary"},
    {PROTOCOL_SEALED, PROTOCOL_CLAIMING, "all servers are sealed, and this one is the newest"},
    {PROTOCOL_PRIMARY, PROTOCOL_CLAIMING, "its epoch has ended, but it remains the primary"},
    {PROTOCOL_CLAIMING, PROTOCOL_PREPARING, "no other claim was delivered first"},
    {PROTOCOL_PREPARING, PROTOCOL_PROMOTING, "no other server can accept writes"},
    {PROTOCOL_PREPARING, PROTOCOL_PERSISTING, "likewise, and the server is a primary already"},
    {PROTOCOL_PROMOTING, PROTOCOL_PERSISTING, "the server has become a primary"},
    {PROTOCOL_PERSISTING, PROTOCOL_PRIMARY, "enough nodes persisted the epoch, or had time to"},
    {PROTOCOL_PRIMARY, PROTOCOL_CATCHING_UP, "a planned change begins"},
    {PROTOCOL_CATCHING_UP, PROTOCOL_PAUSING, "a successor is close, or waiting must end"},
    {PROTOCOL_PAUSING, PROTOCOL_HANDING_OVER, "the pause is confirmed"},
    {PROTOCOL_HANDING_OVER, PROTOCOL_DETACHING, "a successor has caught up, or none can"},
    {PROTOCOL_HANDING_OVER, PROTOCOL_CATCHING_UP, "the pause has reached its time limit"},
    {PROTOCOL_HANDING_OVER, PROTOCOL_CANCELING, "likewise, in the operator's switchover"},
    {PROTOCOL_CATCHING_UP, PROTOCOL_CANCELING, "the operator's target does not come close"},
    {PROTOCOL_CANCELING, PROTOCOL_CATCHING_UP, "the agent sends another request"},
};

/* Returns true if the transition is in the table or is one of the general exceptions. */
static bool is_valid_transition(enum protocol_role from, enum protocol_role to)
{
    /* The agent can stop the server in any state. */
    if (from == to || to == PROTOCOL_DETACHING)
        return true;
    /* A claim can be dropped, and a handover can end, at any step. */
    if (from > PROTOCOL_PRIMARY && to <= PROTOCOL_PRIMARY)
        return true;
    for (size_t i = 0; i < ARRAY_SIZE(transitions); i++)
        if (transitions[i].from == from && transitions[i].to == to)
            return true;
    return false;
}

/* Changes the role state. An invalid transition is made too, but flagged for the simulation. */
void protocol_transition(struct protocol *p, enum protocol_role to)
{
    if (!is_valid_transition(p->role.state, to))
        p->role.invalid_transition = true;
    p->role.state = to;
}

/* Enters the idle state that matches what the server currently is. */
void protocol_become_idle(struct protocol *p)
{
    if (protocol_is_primary(p))
        protocol_transition(p, PROTOCOL_PRIMARY);
    else if (p->role.sequence && p->role.kind == PROTOCOL_EFFECT_SEAL)
        protocol_transition(p, PROTOCOL_SEALED);
    else
        protocol_transition(p, PROTOCOL_REPLICA);
}

/* Sends a seal, replicate or promote command and remembers it as the last role command. */
void protocol_send_role_command(struct protocol *p, enum protocol_effect_kind kind, uint32_t node)
{
    p->role.kind = kind;
    p->role.node = node;
    p->role.sent_ms = p->now_ms;
    p->role.sequence = protocol_add_command(p, kind, node)->order;
}

/* Forgets the last role command, because it was sent to a previous server process. */
void protocol_reset_role_command(struct protocol *p)
{
    p->role.sequence = 0;
}

/* Returns true if the last role command had this kind and this target node. */
bool protocol_last_command_was(const struct protocol *p, enum protocol_effect_kind kind,
                               uint32_t node)
{
    if (!p->role.sequence)
        return false;
    return p->role.kind == kind && p->role.node == node;
}

/* Returns true if the INFO snapshot was taken after the last role command. */
bool protocol_role_command_done(const struct protocol *p)
{
    return p->server.snapshot.order >= p->role.sequence;
}

/* Rule 2: returns true if an INFO taken after our seal command shows a detached replica. */
static bool is_detached(const struct protocol *p)
{
    if (!protocol_last_command_was(p, PROTOCOL_EFFECT_SEAL, 0))
        return false;
    if (!p->server.answered || !protocol_role_command_done(p))
        return false;
    if (p->server.snapshot.has_retired && !p->config.upstream)
        return false;
    return p->server.snapshot.role == MEMBER_ROLE_REPLICA && p->server.snapshot.upstream == 0;
}

/* Rule 2: returns true if the server is detached and has loaded, so that its position is final. */
bool protocol_is_sealed(const struct protocol *p)
{
    return is_detached(p) && !p->server.snapshot.loading;
}

/* Returns true if it is time to repeat a role command that had no effect or was lost. */
static bool retry_is_due(const struct protocol *p)
{
    if (protocol_role_command_done(p))
        return has_elapsed(p, p->role.sent_ms, PROTOCOL_RETRY_MS);
    return has_elapsed(p, p->role.sent_ms, PROTOCOL_COMMAND_TIMEOUT_MS);
}

/* Rule 2: makes the server a replica without a primary. Returns true once that is confirmed. */
bool protocol_detach(struct protocol *p)
{
    if (is_detached(p))
        return true;
    if (!protocol_last_command_was(p, PROTOCOL_EFFECT_SEAL, 0) || retry_is_due(p))
        protocol_send_role_command(p, PROTOCOL_EFFECT_SEAL, 0);
    return false;
}

/* Makes the server replicate from `node`, unless it does already. */
static void replicate_from(struct protocol *p, uint32_t node)
{
    bool configured = p->server.snapshot.upstream == node;

    if (protocol_last_command_was(p, PROTOCOL_EFFECT_REPLICATE, node)) {
        bool succeeded = configured && protocol_role_command_done(p);

        if (succeeded || !retry_is_due(p))
            return;
    } else if (configured && !p->role.sequence) {
        /* A restarted daemon has found the server configured correctly. */
        return;
    }
    protocol_send_role_command(p, PROTOCOL_EFFECT_REPLICATE, node);
}

/*
 * Rules 3 and 4: returns true if the server may replicate from `primary`. It must not discard newer
 * data, and the primary's timeline must be in our epoch file first, so that data of that timeline
 * is never unknown to a quorum.
 */
static bool may_replicate_from(const struct protocol *p, const struct protocol_member *primary)
{
    if (!protocol_quorate(p) || protocol_is_claiming(p))
        return false;
    if (is_self(p, primary) || !primary->fresh)
        return false;
    if (p->own.epoch > primary->last.epoch || newest_epoch(p) != primary->last.epoch)
        return false;
    return protocol_newest_in(&p->file.on_disk)->epoch >= primary->last.epoch;
}

/*
 * Returns true if, before the first epoch, the server is linked to a primary that predates the
 * cluster and has no daemon yet. The probe that starts that daemon may run later than ours.
 * Detaching meanwhile would take the primary's replicas away and might elect another server.
 */
static bool awaits_adoption(const struct protocol *p)
{
    const struct protocol_member *upstream;

    if (newest_epoch(p) || p->server.snapshot.link != MEMBER_LINK_UP)
        return false;
    upstream = protocol_find_member(p, p->server.snapshot.upstream);
    return upstream && !upstream->has_reported;
}

/* Returns true if the server is a responding replica that no promotion or handover controls. */
bool protocol_is_managed_replica(const struct protocol *p)
{
    if (!p->server.answered || p->server.snapshot.role != MEMBER_ROLE_REPLICA)
        return false;
    if (p->server.stopping || p->server.state != MEMBER_SERVER_RESPONDING)
        return false;
    if (protocol_is_promoting(p) || p->role.state >= PROTOCOL_CANCELING)
        return false;
    return !awaits_adoption(p);
}

/*
 * Returns true if the replica has no link, and cannot get one until a script on the primary ends.
 * Redis would retry without a pause, and each attempt would look like a failed full sync. Not
 * counting those would not do: if the script ends between PSYNC and the fallback to SYNC, the
 * replica gets a link without offsets or acknowledgments.
 */
static bool awaits_end_of_script(const struct protocol *p)
{
    const struct protocol_member *primary = protocol_writable_primary(p);

    if (!primary || !primary->fresh || !primary->last.rejects_replicas)
        return false;
    return p->server.snapshot.link == MEMBER_LINK_DOWN;
}

/*
 * Rules 1 and 2: returns true if a replica must be sealed. That includes a node without quorum,
 * because the quorate partition could not know which writes it has acknowledged.
 */
static bool must_be_sealed(const struct protocol *p)
{
    bool lost_quorum = p->ring.quorum_number && !p->ring.quorate;

    if (lost_quorum || !p->ring.connected)
        return true;
    if (p->election.in_progress)
        return !p->handover.awaits_end_of_stream;
    return awaits_end_of_script(p) || protocol_full_sync_is_delayed(p);
}

static bool is_in_service(const struct protocol *p, const struct protocol_member *m)
{
    if (m->last.server != MEMBER_SERVER_RESPONDING)
        return false;
    return m == p->primary || m->last.link == MEMBER_LINK_UP;
}

static bool lacks_majority(const struct protocol *p)
{
    const struct quorum_servers *servers = newest_servers(p);

    return servers->count &&
           protocol_count_servers(p, servers, is_in_service) < quorum_majority(servers);
}

bool protocol_full_sync_is_delayed(const struct protocol *p)
{
    const struct protocol_member *primary = protocol_writable_primary(p);

    if (p->full_sync.node != (primary ? primary->id : PROTOCOL_UPSTREAM))
        return false;
    if (protocol_is_primary(p) || p->full_sync.failed < PROTOCOL_SYNC_ATTEMPTS)
        return false;
    return !has_elapsed(p, p->full_sync.failed_ms,
                        lacks_majority(p) ? URGENT_BACKOFF_MS : FULL_SYNC_BACKOFF_MS);
}

/* Seals a replica or points it at the primary, and keeps an idle role state up to date. */
void protocol_reconcile_role(struct protocol *p, bool follows_upstream)
{
    const struct protocol_member *primary = protocol_writable_primary(p);

    if (protocol_is_managed_replica(p) && !follows_upstream) {
        if (must_be_sealed(p))
            protocol_detach(p);
        else if (primary && may_replicate_from(p, primary) && protocol_require_set_aside(p))
            replicate_from(p, primary->id);
    }
    if (!protocol_is_in_transition(p))
        protocol_become_idle(p);
}
