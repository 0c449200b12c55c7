// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The barrier decides when redis-gate may release a reply. It has no I/O and no clock, so the
 * simulation runs the same code. docs/dev/protocol.md explains why the rule is sound.
 *
 * A reply is released once queries that were sent after it was read have shown two things. Each
 * query serves all clients at once.
 *
 * 1. The local server is the primary of the epoch, at some offset. In a durable epoch, its
 *    node's watermark has that offset.
 * 2. Enough replicas are linked to it, and have at least that offset. In a durable epoch, their
 *    gates are asked instead, and confirm it by their watermarks (recorder.h).
 *
 * A session lasts while the first is true, on one connection. Clients may be connected to the
 * server only within a session, and must be closed at its end.
 *
 * A replica has a read session instead. Its reply is released once a later query has shown that it
 * is still a read-only replica, so that the reply cannot acknowledge a write.
 *
 * Times are in microseconds of a monotonic clock.
 */
#ifndef RHA_REDIS_GATE_CORE_BARRIER_H
#define RHA_REDIS_GATE_CORE_BARRIER_H

#include <stddef.h>
#include <stdint.h>

#define BARRIER_REPLICAS_MAX 9
#define BARRIER_BATCHES_MAX  256
#define BARRIER_REPLID_SIZE  41
#define BARRIER_LIMIT_US     4000000  /* The servers may make no progress for this long. */
#define BARRIER_WORK_US      30000000 /* Slow work on a write postpones that by up to this. */
#define BARRIER_NO_OFFSET    (-1)
/* The window is what the servers confirm in this time, within these limits in bytes. */
#define BARRIER_WINDOW_US  250000
#define BARRIER_WINDOW_MIN (128 << 10)
#define BARRIER_WINDOW_MAX (2 << 20)

/* A server's reply to INFO. The fields from `has_aof` on matter only in a durable epoch. */
struct barrier_position {
    bool is_primary;
    bool is_linked;    /* The server is a replica, and its link is up. */
    bool is_read_only; /* It is a replica that rejects writes. */
    char replid[BARRIER_REPLID_SIZE], previous_replid[BARRIER_REPLID_SIZE];
    int64_t offset;
    bool has_aof;
    bool has_aof_error; /* Its last write or its own sync of that has failed. */
    bool is_rewriting;  /* A rewrite of the AOF is running or scheduled. */
    int64_t backlog_start;
    int64_t aof_size;      /* The bytes of all files, once they have `offset`. */
    int64_t aof_written;   /* Likewise, but without what the server has only buffered. */
    int64_t aof_base_size; /* This changes with a rewrite. */
    int64_t changes;       /* This counts the writes, until a save resets it. */
};

/* What redis-watch allows. See struct protocol_gate_orders. */
struct barrier_orders {
    uint64_t ended;
    uint64_t epoch; /* With 0, a session continues, but nothing is confirmed. */
    char replid[BARRIER_REPLID_SIZE];
    bool is_durable, has_abandoned_aof, awaits_work, closes_readers;
    size_t required;
    int64_t on_disk;
};

/* All replies up to `ticket` depend only on writes up to `offset`. */
struct barrier_batch {
    uint64_t ticket;
    int64_t offset;
    int64_t since_us;
};

struct barrier_replica {
    uint64_t asked, answered; /* The numbers of its last query, and of its last valid reply. */
    int64_t offset;           /* The offset in that reply, or BARRIER_NO_OFFSET. */
};

/*
 * Queries to all servers are numbered in one sequence. A ticket is the number of the first query
 * that can count for a reply. A zeroed struct is ready for use, and callers only read its fields.
 */
struct barrier {
    struct barrier_orders orders;
    bool has_session, has_read_session;
    bool passes_through; /* See barrier_pass_through(). */
    bool is_stalled;     /* Replicas have exceeded the time limit, so clients must be closed. */
    uint64_t released;   /* The session's replies with a ticket up to this one may be sent. */
    /* No gate of this node has released a reply that depends on a later offset of this epoch. */
    uint64_t released_epoch;
    int64_t released_offset;
    size_t window; /* The bytes of requests that may be unconfirmed. It does not affect safety. */

    int64_t confirmed, progress_us; /* The highest offset that a majority had, and since when. */
    int64_t worked_us;              /* When a server was last at work on a slow write. */
    int64_t measured_us;            /* When the window was last set. */
    size_t passed;                  /* The bytes of requests that have been confirmed since. */
    uint64_t queries;
    uint64_t issued;         /* The latest ticket. */
    uint64_t asked, stamped; /* The local server's last query, and its last with an offset. */
    uint64_t as_replica;     /* Its last query that has shown a replica. */
    char read_replid[BARRIER_REPLID_SIZE]; /* The replication ID in that reply. */
    struct barrier_position written;       /* The first reply that has covered all writes so far. */
    bool is_quiet;                         /* The last reply has shown no new write. */
    int64_t watermark;                     /* What the local node confirms in a durable epoch. */
    struct barrier_replica replica[BARRIER_REPLICAS_MAX];
    size_t first, count; /* The unconfirmed batches, in a ring buffer. */
    struct barrier_batch batch[BARRIER_BATCHES_MAX];
};

/* Returns true if a server has data of the epoch that is served. `position` may be NULL. */
bool barrier_is_of_epoch(const struct barrier_orders *orders,
                         const struct barrier_position *position);

/*
 * Applies new orders. An epoch that has ended is never served again. Returns true if a session has
 * ended. The caller must then discard all held replies and close all clients.
 */
bool barrier_configure(struct barrier *barrier, const struct barrier_orders *orders);

/*
 * Releases every reply at once from now on, whatever the server's role. Nothing undoes this. The
 * barrier must not have had a session, and must get no epoch.
 */
void barrier_pass_through(struct barrier *barrier);

/* Returns the ticket for bytes that have just been read from the server. Tickets never decrease. */
uint64_t barrier_hold(struct barrier *barrier);
/* Returns the same, but causes no query. */
uint64_t barrier_next_ticket(const struct barrier *barrier);

/* These return true if a query to that server could lead to a release. Extra ones are harmless. */
bool barrier_needs_primary(const struct barrier *barrier);
bool barrier_needs_replica(const struct barrier *barrier, size_t replica);

/*
 * These must be called before each query is sent. Only one may be outstanding for each server. An
 * error reply, such as BUSY, need not be reported. `replica` is below BARRIER_REPLICAS_MAX.
 */
void barrier_ask_primary(struct barrier *barrier);
void barrier_ask_replica(struct barrier *barrier, size_t replica);

/*
 * Records the local server's reply, or the loss of the connection if `position` is NULL. The result
 * is like that of barrier_configure().
 */
bool barrier_on_primary(struct barrier *barrier, const struct barrier_position *position,
                        int64_t now_us);

/* Counts requests whose ticket has been released, which widens the window. */
void barrier_on_requests_confirmed(struct barrier *barrier, size_t bytes);

/* Restarts the time limit after the local server has been too busy to feed its replicas. */
void barrier_on_primary_delay(struct barrier *barrier, int64_t now_us);

/* Records a replica's reply outside a durable epoch. NULL means that its position is unknown. */
void barrier_on_replica(struct barrier *barrier, size_t replica,
                        const struct barrier_position *position);

/* These record a result of recorder_confirm() on a replica's node, and on the local one. */
void barrier_on_confirmation(struct barrier *barrier, size_t replica, int64_t offset);
void barrier_on_watermark(struct barrier *barrier, int64_t offset);

/* Returns the number of replicas whose last reply in this session could confirm writes. */
size_t barrier_linked_replicas(const struct barrier *barrier);

#endif
