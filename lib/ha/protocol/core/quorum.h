// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The promotion quorum of synchronous mode. It has no I/O and no clock. docs/dev/protocol.md has
 * the argument, and tests/model/quorum.pml is its model. The terms are those of Paxos.
 *
 * Each node is an acceptor, whose vote makes one statement that never becomes false:
 *
 *     In the epochs up to `ended`, no write beyond `accepted` was or will be acknowledged with
 *     my help.
 *
 * The barrier releases a reply only with the help of a majority of the epoch's servers. A candidate
 * that has reached what another majority has accepted therefore has every acknowledged write.
 */
#ifndef RHA_LIB_HA_PROTOCOL_CORE_QUORUM_H
#define RHA_LIB_HA_PROTOCOL_CORE_QUORUM_H

#include <stddef.h>
#include <stdint.h>

#define QUORUM_SERVERS_MAX 9          /* Further servers replicate, but do not count. */
#define QUORUM_ALL         UINT64_MAX /* This offset stands for all of an epoch. */

/* Positions are ordered by epoch, and then by offset. An unknown one is all zero. */
struct quorum_position {
    uint64_t epoch, offset;
};

/*
 * The node IDs of the servers that count in an epoch. An asynchronous epoch has none. Their number
 * is limited so that a heartbeat fits into one datagram.
 */
struct quorum_servers {
    uint32_t count;
    uint32_t node[QUORUM_SERVERS_MAX];
};

/* `ended` must be on the voter's disk, and so must an `accepted` that is at least this high. */
struct quorum_vote {
    uint32_t node;
    uint64_t ended;
    struct quorum_position accepted;
};

/* What an acceptor knows about its server. It starts as all zero, and is not persisted. */
struct quorum_memory {
    struct quorum_position position;
    bool is_intact;                /* The server has every write that it helped to acknowledge. */
    struct quorum_position target; /* It is intact again at this position, if that is known. */
};

/* A request to begin `epoch` with the data at `position`. */
struct quorum_claim {
    uint64_t epoch; /* 0 asks whether it would be proven once the voters have promised. */
    struct quorum_position position;
    /* These describe the epoch of that position. */
    const struct quorum_servers *servers;
    uint32_t primary;
};

bool quorum_is_before(struct quorum_position a, struct quorum_position b);

/* Returns the index of a node in `servers`, or -1. */
int quorum_index_of(const struct quorum_servers *servers, uint32_t node);
bool quorum_includes(const struct quorum_servers *servers, uint32_t node);
/* Adds a node that is absent, unless the set is full, or removes one that is present. */
void quorum_toggle(struct quorum_servers *servers, uint32_t node);
size_t quorum_majority(const struct quorum_servers *servers);

/* Returns how many replicas must confirm a write of `primary`. That is at least one. */
size_t quorum_confirmations(const struct quorum_servers *servers, uint32_t primary);

/* Records that the server may have lost data, as in a restart or a full sync. */
void quorum_forget(struct quorum_memory *memory);

/* Records a position that a primary had after the last call of quorum_forget(). */
void quorum_recover(struct quorum_memory *memory, struct quorum_position accepted,
                    struct quorum_position primary);

/* Records the server's present position. */
void quorum_observe(struct quorum_memory *memory, struct quorum_position accepted,
                    struct quorum_position position);

/*
 * These four return the acceptor's new value of `accepted`. quorum_open_epoch() accepts all of
 * `epoch`, which must be on disk before the server counts in it. quorum_close_epoch() requires a
 * sealed server. quorum_close_gate() takes the last position that the gate of an epoch's primary
 * will ever release. quorum_close_watermark() takes a watermark that was read after the node's
 * gate had been shown `ended`.
 */
struct quorum_position quorum_open_epoch(const struct quorum_vote *own, uint64_t epoch);
struct quorum_position quorum_close_epoch(const struct quorum_vote *own,
                                          const struct quorum_memory *memory);
struct quorum_position quorum_close_gate(const struct quorum_vote *own,
                                         struct quorum_position released);
struct quorum_position quorum_close_watermark(const struct quorum_vote *own,
                                              struct quorum_position watermark);

/*
 * Returns true if the votes prove that the claim's position has every write that was or will be
 * acknowledged before its epoch. No node may have more than one of the `count` votes.
 */
bool quorum_is_proven(const struct quorum_claim *claim, const struct quorum_vote *votes,
                      size_t count);

#endif
