// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * What our server is doing: one state, and the table of its changes. While nothing is under way it
 * leads, follows the primary that everybody knows, or follows nobody (it is sealed) while there is
 * none, or while it rests after full copies that failed. claim.c and handover.c have the ways
 * between.
 */
#include "protocol/core/core.h"

#include "lib/base/util.h"

#define COPY_MS 30000 /* between two full copies, once PROTOCOL_SYNC_ATTEMPTS have failed */

/* docs/dev/protocol.md has these rows too. */
static const struct {
    enum protocol_role from, to;
    const char *why;
} changes[] = {
    {PROTOCOL_REPLICA, PROTOCOL_SEALED, "nobody leads, or this node has no quorum"},
    {PROTOCOL_SEALED, PROTOCOL_REPLICA, "another leads"},
    {PROTOCOL_REPLICA, PROTOCOL_PRIMARY, "it is a primary already"},
    {PROTOCOL_SEALED, PROTOCOL_PRIMARY, "it is a primary already"},
    {PROTOCOL_PRIMARY, PROTOCOL_REPLICA, "it is a replica now, and another leads"},
    {PROTOCOL_PRIMARY, PROTOCOL_SEALED, "it ended, or is a replica now, and nobody leads"},
    {PROTOCOL_SEALED, PROTOCOL_CLAIMING, "everybody is sealed, and its data are the newest"},
    {PROTOCOL_PRIMARY, PROTOCOL_CLAIMING, "its epoch is over, and it stays"},
    {PROTOCOL_CLAIMING, PROTOCOL_PREPARING, "no other claim came first"},
    {PROTOCOL_PREPARING, PROTOCOL_PROMOTING, "no other server can take writes"},
    {PROTOCOL_PREPARING, PROTOCOL_PERSISTING, "the same, and it leads already"},
    {PROTOCOL_PROMOTING, PROTOCOL_PERSISTING, "it is a primary"},
    {PROTOCOL_PERSISTING, PROTOCOL_PRIMARY, "enough have noted the epoch, or had time to"},
    {PROTOCOL_PRIMARY, PROTOCOL_PAUSING, "a planned change"},
    {PROTOCOL_PAUSING, PROTOCOL_HANDING_OVER, "no write can come any more"},
    {PROTOCOL_HANDING_OVER, PROTOCOL_DETACHING, "another has everything, or nobody will"},
};

/* From any of the others back to rest: the claim was dropped, or the planned change is over. */
static bool is_allowed(enum protocol_role from, enum protocol_role to)
{
    bool allowed = from == to || (from > PROTOCOL_PRIMARY && to <= PROTOCOL_PRIMARY) ||
                   to == PROTOCOL_DETACHING; /* an agent will stop it, whatever it does */

    for (size_t i = 0; i < ARRAY_SIZE(changes); i++)
        allowed = allowed || (changes[i].from == from && changes[i].to == to);
    return allowed;
}

void protocol_change(struct protocol *p, enum protocol_role to)
{
    p->role.odd = p->role.odd || !is_allowed(p->role.is, to);
    p->role.is = to;
}

void protocol_rest(struct protocol *p)
{
    bool sealed = p->role.order && p->role.kind == PROTOCOL_EFFECT_SEAL;

    protocol_change(p, protocol_is_primary(p) ? PROTOCOL_PRIMARY
                       : sealed               ? PROTOCOL_SEALED
                                              : PROTOCOL_REPLICA);
}

void protocol_order_role(struct protocol *p, enum protocol_effect_kind kind, uint32_t node)
{
    p->role.kind = kind;
    p->role.node = node;
    p->role.ordered_ms = p->now_ms;
    p->role.order = protocol_order(p, kind, node)->order;
}

void protocol_orders_forget(struct protocol *p)
{
    p->role.order = 0;
}

static bool was_given(const struct protocol *p, enum protocol_effect_kind kind, uint32_t node)
{
    return p->role.order && p->role.kind == kind && p->role.node == node;
}

bool protocol_has_order(const struct protocol *p)
{
    return p->server.snapshot.order >= p->role.order;
}

/* And told so after that. */
static bool is_detached(const struct protocol *p)
{
    return was_given(p, PROTOCOL_EFFECT_SEAL, 0) && p->server.answered && protocol_has_order(p) &&
           p->server.snapshot.role == MEMBER_ROLE_REPLICA && p->server.snapshot.upstream == 0;
}

bool protocol_sealed(const struct protocol *p)
{
    return is_detached(p) && !p->server.snapshot.loading;
}

/* Carried out without effect, or never carried out though the server answers. */
static bool is_due_again(const struct protocol *p)
{
    return p->now_ms >=
           p->role.ordered_ms + (protocol_has_order(p) ? PROTOCOL_RETRY_MS : PROTOCOL_LOST_MS);
}

bool protocol_detach(struct protocol *p)
{
    if (!was_given(p, PROTOCOL_EFFECT_SEAL, 0) || (!is_detached(p) && is_due_again(p)))
        protocol_order_role(p, PROTOCOL_EFFECT_SEAL, 0);
    return is_detached(p);
}

static void follow(struct protocol *p, uint32_t node)
{
    bool follows = p->server.snapshot.upstream == node;

    if (was_given(p, PROTOCOL_EFFECT_REPLICATE, node)
            ? is_due_again(p) && !(follows && protocol_has_order(p))
            : p->role.order || !follows) /* after its start our watch finds a server that does */
        protocol_order_role(p, PROTOCOL_EFFECT_REPLICATE, node);
}

/* Would following it throw newer data away? */
static bool may_follow(const struct protocol *p, const struct protocol_member *primary)
{
    /* The timeline is in our file first: data under it must never be unknown to a quorum. */
    return p->own.epoch <= primary->last.epoch && primary->fresh &&
           protocol_newest_timeline(p)->epoch == primary->last.epoch &&
           protocol_newest_in(&p->file.on_disk)->epoch >= primary->last.epoch;
}

/*
 * Before there is an epoch: a server that was in use before the cluster, and lives, since we are
 * linked to it. Its watch is launched by a probe that may come after ours; to detach meanwhile
 * would take its replicas away from it, and might choose another.
 */
static bool awaits_adoption(const struct protocol *p)
{
    const struct protocol_member *m = protocol_find_member(p, p->server.snapshot.upstream);

    return !protocol_newest_timeline(p)->epoch && p->server.snapshot.link == MEMBER_LINK_UP && m &&
           !m->has_reported;
}

/*
 * A replica of a node that lost its quorum detaches too: what it acknowledged there, the ring that
 * goes on could not know.
 */
static void settle_orders(struct protocol *p)
{
    const struct protocol_member *primary = protocol_writable_primary(p);
    bool lost = (p->ring.quorum_number && !p->ring.quorate) || !p->ring.on_group;

    if (!p->server.answered || p->server.snapshot.role != MEMBER_ROLE_REPLICA ||
        p->server.stopping || p->server.state != MEMBER_SERVER_RESPONDING ||
        protocol_is_promoting(p) || p->role.is >= PROTOCOL_PAUSING || awaits_adoption(p))
        return;
    if (p->election.in_progress || lost || protocol_full_sync_is_delayed(p))
        (void)protocol_detach(p);
    else if (primary && !is_self(p, primary) && protocol_quorate(p) && !protocol_is_claiming(p) &&
             may_follow(p, primary))
        follow(p, primary->id);
}

bool protocol_full_sync_is_delayed(const struct protocol *p)
{
    const struct protocol_member *primary = protocol_writable_primary(p);

    return primary && p->full_sync.node == primary->id && !protocol_is_primary(p) &&
           p->full_sync.failed >= PROTOCOL_SYNC_ATTEMPTS &&
           p->now_ms < p->full_sync.tried_ms + COPY_MS;
}

void protocol_settle_role(struct protocol *p)
{
    settle_orders(p);
    if (p->role.is <= PROTOCOL_PRIMARY)
        protocol_rest(p);
}
