// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * What our server is doing: one state, and the table of its changes. While nothing is under way it
 * leads, follows the primary that everybody knows, or follows nobody (it is sealed) while there is
 * none, or while it rests after full copies that failed. claim.c and handover.c have the ways
 * between.
 */
#include "protocol/core/core.h"

#include "lib/base/util.h"

#define COPY_MS 30000 /* between two full copies, once PROTOCOL_COPIES have failed */

/* docs/dev/protocol.md has these rows too. */
static const struct {
    enum protocol_role from, to;
    const char *why;
} changes[] = {
    {PROTOCOL_FOLLOWING, PROTOCOL_SEALED, "nobody leads, or this node has no quorum"},
    {PROTOCOL_SEALED, PROTOCOL_FOLLOWING, "another leads"},
    {PROTOCOL_FOLLOWING, PROTOCOL_LEADING, "it is a primary already"},
    {PROTOCOL_SEALED, PROTOCOL_LEADING, "it is a primary already"},
    {PROTOCOL_LEADING, PROTOCOL_FOLLOWING, "it is a replica now, and another leads"},
    {PROTOCOL_LEADING, PROTOCOL_SEALED, "it ended, or is a replica now, and nobody leads"},
    {PROTOCOL_SEALED, PROTOCOL_CLAIMING, "everybody is sealed, and its data are the newest"},
    {PROTOCOL_LEADING, PROTOCOL_CLAIMING, "its epoch is over, and it stays"},
    {PROTOCOL_CLAIMING, PROTOCOL_PREPARING, "no other claim came first"},
    {PROTOCOL_PREPARING, PROTOCOL_TAKING, "no other server can take writes"},
    {PROTOCOL_PREPARING, PROTOCOL_NOTING, "the same, and it leads already"},
    {PROTOCOL_TAKING, PROTOCOL_NOTING, "it is a primary"},
    {PROTOCOL_NOTING, PROTOCOL_LEADING, "enough have noted the epoch, or had time to"},
    {PROTOCOL_LEADING, PROTOCOL_PAUSING, "a planned change"},
    {PROTOCOL_PAUSING, PROTOCOL_HANDING_OVER, "no write can come any more"},
    {PROTOCOL_HANDING_OVER, PROTOCOL_DETACHING, "another has everything, or nobody will"},
};

/* From any of the others back to rest: the claim was dropped, or the planned change is over. */
static bool is_allowed(enum protocol_role from, enum protocol_role to)
{
    bool allowed = from == to || (from > PROTOCOL_LEADING && to <= PROTOCOL_LEADING) ||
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

    protocol_change(p, protocol_leads(p) ? PROTOCOL_LEADING
                       : sealed          ? PROTOCOL_SEALED
                                         : PROTOCOL_FOLLOWING);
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
    return p->server.digest.order >= p->role.order;
}

/* And told so after that. */
static bool is_detached(const struct protocol *p)
{
    return was_given(p, PROTOCOL_EFFECT_SEAL, 0) && p->server.answered && protocol_has_order(p) &&
           p->server.digest.role == MEMBER_ROLE_REPLICA && p->server.digest.following == 0;
}

bool protocol_sealed(const struct protocol *p)
{
    return is_detached(p) && !p->server.digest.loading;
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
    bool follows = p->server.digest.following == node;

    if (was_given(p, PROTOCOL_EFFECT_FOLLOW, node)
            ? is_due_again(p) && !(follows && protocol_has_order(p))
            : p->role.order || !follows) /* after its start our watch finds a server that does */
        protocol_order_role(p, PROTOCOL_EFFECT_FOLLOW, node);
}

/* Would following it throw newer data away? */
static bool may_follow(const struct protocol *p, const struct protocol_member *primary)
{
    /* The timeline is in our file first: data under it must never be unknown to a quorum. */
    return p->own.epoch <= primary->last.epoch && primary->fresh &&
           protocol_newest(p)->epoch == primary->last.epoch &&
           protocol_newest_in(&p->file.on_disk)->epoch >= primary->last.epoch;
}

/*
 * Before there is an epoch: a server that was in use before the cluster, and lives, since we are
 * linked to it. Its watch is launched by a probe that may come after ours; to detach meanwhile
 * would take its replicas away from it, and might choose another.
 */
static bool awaits_adoption(const struct protocol *p)
{
    const struct protocol_member *m = protocol_find_member(p, p->server.digest.following);

    return !protocol_newest(p)->epoch && p->server.digest.link == MEMBER_LINK_UP && m && !m->told;
}

/*
 * A replica of a node that lost its quorum detaches too: what it acknowledged there, the ring that
 * goes on could not know.
 */
static void settle_orders(struct protocol *p)
{
    const struct protocol_member *primary = protocol_good_primary(p);
    bool lost = (p->ring.quorum_number && !p->ring.quorate) || !p->ring.on_bus;

    if (!p->server.answered || p->server.digest.role != MEMBER_ROLE_REPLICA || p->server.stopping ||
        p->server.state != MEMBER_SERVER_ANSWERS || protocol_takes(p) ||
        p->role.is >= PROTOCOL_PAUSING || awaits_adoption(p))
        return;
    if (p->election.held || lost || protocol_copy_waits(p))
        (void)protocol_detach(p);
    else if (primary && !is_self(p, primary) && protocol_quorate(p) && !protocol_claims(p) &&
             may_follow(p, primary))
        follow(p, primary->id);
}

bool protocol_copy_waits(const struct protocol *p)
{
    const struct protocol_member *primary = protocol_good_primary(p);

    return primary && p->copy.node == primary->id && !protocol_leads(p) &&
           p->copy.failed >= PROTOCOL_COPIES && p->now_ms < p->copy.tried_ms + COPY_MS;
}

void protocol_settle_role(struct protocol *p)
{
    settle_orders(p);
    if (p->role.is <= PROTOCOL_LEADING)
        protocol_rest(p);
}
