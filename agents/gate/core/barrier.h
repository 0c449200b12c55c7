// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The barrier decides when redis-gate may release a reply. It has no I/O and no clock, so the
 * simulation runs the same code. docs/dev/synchronous.md explains why the rule is sound.
 *
 * A reply is released after three steps, each of which serves all clients at once:
 *
 * 1. After the reply was read, the primary is queried for its replication offset.
 * 2. Enough replicas show the primary's replication ID, a link, and at least that offset.
 * 3. After that, the primary responds once more in the same session.
 *
 * The last two steps are skipped for an offset that has already passed them.
 *
 * A session lasts while the local server is a primary with one replication ID, on one connection.
 * Clients may be connected to the server only within a session, and must be closed at its end.
 * Times are in microseconds of a monotonic clock.
 */
#ifndef RHA_GATE_CORE_BARRIER_H
#define RHA_GATE_CORE_BARRIER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define BARRIER_REPLICAS_MAX 32
#define BARRIER_BATCHES_MAX  256
#define BARRIER_REPLID_SIZE  41
#define BARRIER_LIMIT_US     4000000 /* Replicas have this long to show an offset. */
#define BARRIER_NO_OFFSET    (-1)

/* A server's reply to INFO replication. */
struct barrier_position {
    bool is_primary;
    bool is_linked; /* The server is a replica, and its link is up. */
    char replid[BARRIER_REPLID_SIZE];
    int64_t offset;
};

/* All replies up to `ticket` depend only on writes up to `offset`. */
struct barrier_batch {
    uint64_t ticket;
    int64_t offset;
    int64_t since_us;
};

/* A zeroed struct is ready for use once `required` is set. Callers only read the other fields. */
struct barrier {
    size_t required; /* The number of replicas that must confirm. With 0, nothing is confirmed. */
    bool has_session;
    bool is_stalled;   /* Replicas have exceeded the time limit, so clients must be closed. */
    uint64_t released; /* The session's replies with a ticket up to this one may be sent. */

    char replid[BARRIER_REPLID_SIZE];
    uint64_t queries; /* The number of queries sent to the local server. */
    uint64_t issued;  /* The latest ticket, which is the number of the query that it needs. */
    uint64_t stamped; /* The latest query that has returned an offset. */
    int64_t offset;   /* That offset. */
    int64_t replica_offset[BARRIER_REPLICAS_MAX];
    int64_t replicated_at_query; /* The offset that had passed step 2 at the latest query. */
    int64_t confirmed;           /* The offset that has passed step 3. */
    size_t first, count;         /* The unconfirmed batches, in a ring buffer. */
    struct barrier_batch batch[BARRIER_BATCHES_MAX];
};

/* Returns the confirmations that put a write on a majority of `servers`, but at least one. */
size_t barrier_confirmations(size_t servers);

/* Returns the ticket for bytes that have just been read from the server. Tickets never decrease. */
uint64_t barrier_hold(struct barrier *barrier);

/* These return true if a query to that server could lead to a release. Extra ones are harmless. */
bool barrier_needs_primary(const struct barrier *barrier);
bool barrier_needs_replica(const struct barrier *barrier, size_t replica);

/*
 * Must be called before each query to the local server is sent. Only one may be outstanding. An
 * error reply, such as BUSY, need not be reported.
 */
void barrier_begin_query(struct barrier *barrier);

/*
 * Records the reply to that query, or the loss of the connection if `position` is NULL. Returns
 * true if a session has ended. The caller must then discard all held replies and close all clients.
 */
bool barrier_on_primary(struct barrier *barrier, const struct barrier_position *position,
                        int64_t now_us);

/*
 * Records the reply of the replica with this index, which is below BARRIER_REPLICAS_MAX. NULL means
 * that its position is no longer known.
 */
void barrier_on_replica(struct barrier *barrier, size_t replica,
                        const struct barrier_position *position);

/* Returns the number of replicas that were last seen replicating in this session. */
size_t barrier_linked_replicas(const struct barrier *barrier);

#endif
