// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The rules of the promotion quorum. voting.c supplies their inputs, and persists their results.
 */
#include "lib/ha/protocol/core/quorum.h"

bool quorum_is_before(struct quorum_position a, struct quorum_position b)
{
    return a.epoch != b.epoch ? a.epoch < b.epoch : a.offset < b.offset;
}

/* ---- The servers ---- */

int quorum_index_of(const struct quorum_servers *servers, uint32_t node)
{
    for (uint32_t i = 0; i < servers->count; i++)
        if (servers->node[i] == node)
            return (int)i;
    return -1;
}

bool quorum_includes(const struct quorum_servers *servers, uint32_t node)
{
    return quorum_index_of(servers, node) >= 0;
}

void quorum_toggle(struct quorum_servers *servers, uint32_t node)
{
    int index = quorum_index_of(servers, node);

    if (index >= 0)
        servers->node[index] = servers->node[--servers->count];
    else if (servers->count < QUORUM_SERVERS_MAX)
        servers->node[servers->count++] = node;
}

size_t quorum_majority(const struct quorum_servers *servers)
{
    return servers->count / 2 + 1;
}

size_t quorum_confirmations(const struct quorum_servers *servers, uint32_t primary)
{
    size_t replicas = quorum_majority(servers) - quorum_includes(servers, primary);

    return replicas ? replicas : 1;
}

/* ---- The server's memory ---- */

void quorum_forget(struct quorum_memory *memory)
{
    *memory = (struct quorum_memory){};
}

/* Whatever the server confirmed before it forgot, a primary has had at any later time. */
void quorum_recover(struct quorum_memory *memory, struct quorum_position accepted,
                    struct quorum_position primary)
{
    if (!memory->target.epoch && primary.epoch >= accepted.epoch)
        memory->target = primary;
}

void quorum_observe(struct quorum_memory *memory, struct quorum_position accepted,
                    struct quorum_position position)
{
    memory->position = position;
    if (!quorum_is_before(position, accepted))
        memory->is_intact = true;
    if (memory->target.epoch && !quorum_is_before(position, memory->target))
        memory->is_intact = true;
}

/* ---- The acceptor ---- */

struct quorum_position quorum_open_epoch(const struct quorum_vote *own, uint64_t epoch)
{
    if (epoch <= own->ended || epoch < own->accepted.epoch)
        return own->accepted;
    return (struct quorum_position){epoch, QUORUM_ALL};
}

/* An epoch that has not ended stays open, because its gate may count this server at any time. */
static struct quorum_position lower(const struct quorum_vote *own, struct quorum_position limit)
{
    bool has_ended = own->accepted.epoch <= own->ended;

    return has_ended && quorum_is_before(limit, own->accepted) ? limit : own->accepted;
}

struct quorum_position quorum_close_epoch(const struct quorum_vote *own,
                                          const struct quorum_memory *memory)
{
    return memory->is_intact ? lower(own, memory->position) : own->accepted;
}

struct quorum_position quorum_close_gate(const struct quorum_vote *own,
                                         struct quorum_position released)
{
    return released.epoch == own->accepted.epoch ? lower(own, released) : own->accepted;
}

struct quorum_position quorum_close_watermark(const struct quorum_vote *own,
                                              struct quorum_position watermark)
{
    return lower(own, watermark);
}

/* ---- The proof ---- */

static bool supports(const struct quorum_vote *vote, uint64_t epoch,
                     struct quorum_position position)
{
    bool has_promised = vote->ended + 1 >= epoch;

    return has_promised && !quorum_is_before(position, vote->accepted);
}

bool quorum_is_proven(const struct quorum_claim *claim, const struct quorum_vote *votes,
                      size_t count)
{
    struct quorum_position position = claim->position;
    size_t supporters = 0;

    /* Every acknowledgment has had the primary's help, so its vote covers its whole epoch. */
    for (size_t i = 0; i < count; i++)
        if (votes[i].node == claim->primary && supports(&votes[i], claim->epoch, position))
            position.offset = QUORUM_ALL;
    for (size_t i = 0; i < count; i++)
        if (quorum_includes(claim->servers, votes[i].node))
            supporters += supports(&votes[i], claim->epoch, position);
    return supporters >= quorum_majority(claim->servers);
}
