// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The messages that the redis-watch daemons of one resource exchange over CPG, and their encoding.
 * A state message contains the sender's complete state, so only the latest one matters. The decoder
 * accepts untrusted input and never reads past its end.
 *
 * A message has only what a decision depends on. Values for the operator are not part of it; see
 * lib/ha/redis_resource/messages/display.h. Fields and kinds may only be appended, because
 * different releases run side by side (docs/dev/formats.md).
 */
#ifndef RHA_LIB_HA_PROTOCOL_CORE_MESSAGE_H
#define RHA_LIB_HA_PROTOCOL_CORE_MESSAGE_H

#include "lib/ha/protocol/core/paths.h"
#include "lib/ha/protocol/core/quorum.h"

#include <stddef.h>
#include <stdint.h>
#include <string.h>

#define REDIS_MESSAGE_VERSION 11
#define REDIS_MEMBERS_MAX     16   /* Servers of one resource */
#define REDIS_PROXIES_MAX     8    /* Nodes without a vote that a report describes */
#define REDIS_MESSAGE_SIZE    1102 /* The most bytes that fit into a heartbeat */
#define REDIS_HEARTBEAT_SIZE  (REDIS_MESSAGE_SIZE + 94) /* The most that fit into a datagram */

/* A replication ID in binary form. All zero means none. */
struct redis_replid {
    uint8_t byte[20];
};

/* The state of a server process. Replies of -LOADING and -BUSY count as responses. */
enum member_server {
    MEMBER_SERVER_UNKNOWN,
    MEMBER_SERVER_GONE,    /* Exited without being stopped by the agent */
    MEMBER_SERVER_STOPPED, /* Stopped by the agent; its final position was reported */
    MEMBER_SERVER_HUNG,    /* Unresponsive; for a primary, confirmed by two witnesses */
    MEMBER_SERVER_LOADING, /* Its position is not known yet */
    MEMBER_SERVER_RESPONDING,
};

enum member_role {
    MEMBER_ROLE_UNKNOWN,
    MEMBER_ROLE_REPLICA, /* Includes a sealed replica */
    MEMBER_ROLE_PRIMARY,
};

/* The state of a replica's link to its primary. */
enum member_link {
    MEMBER_LINK_UNKNOWN,
    MEMBER_LINK_DOWN,
    MEMBER_LINK_SYNCING, /* In a full sync, which will discard its data */
    MEMBER_LINK_UP,
};

/* Whether a server responded to a witness. UNKNOWN means that the probe was inconclusive. */
enum member_answer {
    MEMBER_ANSWER_UNKNOWN,
    MEMBER_ANSWER_YES,
    MEMBER_ANSWER_NO,
};

/* Whether a promotion is known to have kept every write that a gate had acknowledged. */
enum redis_proof {
    REDIS_PROOF_NOT_NEEDED, /* The mode was off before it, or is off since */
    REDIS_PROOF_GIVEN,
    REDIS_PROOF_MISSING, /* This also marks a promotion at the end of startup_wait */
};

/*
 * An epoch that has passed over files which may have had newer data. That is a promotion after an
 * outage or, if `from` is zero, an upstream that has replaced the dataset.
 */
struct redis_resumption {
    uint64_t epoch;              /* The epoch that it began, or 0 if there has been none */
    struct quorum_position from; /* The new primary had at least this */
};

/* A completed promotion, or a replication stream of the upstream. */
struct redis_timeline {
    uint64_t epoch;
    struct redis_replid replid;
    uint64_t begin;    /* Offset at which the epoch began */
    uint32_t primary;  /* Node ID of its primary; 0 if it has an upstream instead */
    uint32_t upstream; /* As in struct protocol_config */
    bool is_final;     /* The upstream has retired at `begin` */
    struct quorum_servers servers;
    uint64_t parent;   /* The epoch whose data a synchronous one has continued, or 0 */
    uint64_t given_up; /* Without a proof, the latest epoch that other servers were known to have */
    bool is_durable;   /* Its writes are acknowledged only when they are on disk */
    enum redis_proof proof;
    /* The proof holds only if a retracted watermark has really confirmed nothing. */
    bool trusts_retraction;
    uint32_t from; /* Node ID of the previous primary, or 0 */
    /* The latest one so far. Later epochs inherit it, because only the newest is announced. */
    struct redis_resumption resumption;
};

/* The epoch of the data that a node was last known to have. */
struct redis_holder {
    uint32_t node;
    uint64_t epoch;
    bool written_off; /* The operator has given up its data up to that epoch */
};

/* The servers that were not replicating when a node last saw the primary accept writes. */
struct redis_disconnected {
    uint64_t offset;  /* That of the primary, which dates the observation within its epoch */
    uint16_t holders; /* One bit for each entry in that node's list of holders */
};

/* The part of a state message that concerns heartbeats. */
struct redis_heartbeat_state {
    uint64_t session;         /* Random number that identifies this run of the daemon */
    uint64_t sequence;        /* Counts the state messages of the session */
    uint64_t armed_epoch;     /* The primary of this epoch depends on our grants; 0 if disarmed */
    bool allows_interim_ring; /* The sender may enter one while it is armed */
};

/* The part of a state message that concerns the quorum. */
struct redis_vote {
    bool is_valid; /* `ended` and `accepted` are a struct quorum_vote */
    uint64_t ended;
    struct quorum_position accepted;
    bool is_open;     /* It has accepted all of an epoch on disk, and that epoch has not ended */
    bool is_intact;   /* See struct quorum_memory */
    uint32_t request; /* A random number while it is recovering, or 0 */
    uint32_t answers[QUORUM_SERVERS_MAX]; /* Requests that preceded the primary's `offset` */
    /* The rest describes the sender's server. */
    bool has_position; /* It really has the data at `epoch` and `offset` */
    bool had_data;     /* This process has loaded or received some, even if it is empty now */
    bool has_rejected_writes;
    bool lacks_fsync;   /* It is known not to sync every write to disk */
    bool is_on_disk;    /* Its AOF has all of its data, and is synced with every write */
    bool has_watermark; /* Its gate has synced one in the newest epoch */
    bool may_lack_tail; /* See struct info_snapshot */
    bool has_retracted; /* Its start has retracted one, and it has not replicated since */
};

enum route_state {
    ROUTE_NONE,     /* No server may get writing clients */
    ROUTE_DRAINING, /* The primary keeps its clients, but gets no new ones */
    ROUTE_OPEN,
};

#define ROUTE_SERIAL_FINAL UINT64_MAX /* The epoch has ended */

/* How clients reach the primary of an epoch (policy/route.c). */
struct redis_route {
    uint64_t serial; /* Orders the routes of one epoch; 0 if its primary has not sent any */
    enum route_state state;
    uint16_t gate_port;      /* In synchronous mode, the only port for clients; otherwise 0 */
    uint16_t announced_port; /* That of struct protocol_config */
};

/*
 * The complete state of one node. `holders` must be last, because policy/state_message.c compares
 * messages bytewise.
 */
struct redis_state_message {
    uint64_t ring; /* The ring in which the message was sent */
    enum member_server server;
    enum member_role role;
    enum member_link link;
    enum member_answer suspect_answers; /* Result of probing the server of `suspect` */
    bool final;                         /* The offset cannot grow: sealed, or confirmed as paused */
    bool writable;                      /* A primary that is not paused */
    bool current;                       /* Up to date, and cannot have missed a promotion */
    bool knows_history;                 /* Its epoch file covers the promotions so far */
    bool live;                          /* This process has been a primary or a connected replica */
    bool exact;                         /* The offset is known, which it is not after an AOF load */
    bool empty;                         /* The server has no keys */
    bool eligible;                      /* Nothing on its node prevents a promotion */
    bool full;              /* It could not serve as a primary: full, unfit, or without a gate */
    bool yields;            /* Has just handed over, so it loses a tie */
    bool forced;            /* The operator has run force-promote for it */
    bool early;             /* A primary that Pacemaker has not promoted yet */
    bool switchover_target; /* Target of the operator's switchover, so it wins a tie */
    bool promote_requested; /* Pacemaker has requested a promotion that has not begun */
    /* The server loaded less than its files once had; `epoch` and `offset` describe those. */
    bool files_missing;
    bool has_load_errors; /* They still have it, but the server has rejected some commands */
    uint64_t epoch;       /* Epoch of the data; 0 if it belongs to none */
    struct redis_replid replid;
    uint64_t offset;              /* Reported only periodically */
    uint32_t priority;            /* The replica-priority; lower is preferred, and 0 means never */
    uint64_t memory_capacity;     /* Memory limit in bytes; 0 if the disk prevents writes */
    uint64_t claim;               /* The epoch being claimed, or 0 */
    uint64_t ended;               /* This epoch and all earlier ones have ended */
    struct redis_timeline newest; /* Newest timeline in the sender's epoch file */
    uint32_t upstream;            /* As in the sender's struct protocol_config */
    uint32_t suspect;             /* Node whose server is unresponsive, or 0 */
    uint32_t move_to;             /* Target of an automatic switchover, or 0 */
    bool moving;                  /* In a handover; replicas must report offsets immediately */
    struct redis_heartbeat_state heartbeat;
    struct redis_reachability reachability;
    struct redis_vote vote;
    bool has_failed_gate;
    bool is_busy;        /* The server is not considered hung, but has not answered INFO in time */
    bool is_at_work;     /* It is executing, receiving or syncing something that takes long */
    bool awaits_disk;    /* The server, its gate or the epoch file is waiting for a disk */
    bool has_synced;     /* In response to that, this node has just completed a synced write */
    bool has_prediction; /* Its scheduler has replied since the primary began a handover */
    bool rejects_replicas;    /* The primary replies with BUSY, so no replica can connect */
    uint8_t other_primaries;  /* Primaries of other resources on its node; fewer win a tie */
    struct redis_route route; /* Set only by the primary of `newest` */
    struct redis_disconnected disconnected; /* In the epoch `newest`; zero while `live` */
    uint8_t holder_count;
    struct redis_holder holders[REDIS_MEMBERS_MAX];
};

/* The address at which other nodes connect to a server. */
struct redis_address {
    char host[64]; /* Numeric address; empty if unknown */
    uint32_t port;
};

/* The key with which a daemon authenticates its heartbeats. All zero means none. */
struct redis_heartbeat_key {
    uint8_t byte[32];
};

enum redis_message_kind {
    REDIS_MESSAGE_STATE = 1,
    REDIS_MESSAGE_TICK = 2,
    REDIS_MESSAGE_GIVE_UP = 3,
    REDIS_MESSAGE_FORCE = 4,
    REDIS_MESSAGE_MOVE = 5,
};

struct redis_message {
    enum redis_message_kind kind;
    struct redis_address address;   /* Address of the sender's server, in a state message */
    struct redis_heartbeat_key key; /* The sender's key, in a state message that CPG carries */
    union {
        struct redis_state_message state;
        /*
         * The node whose data is written off (GIVE_UP), that is promoted at any cost (FORCE), or
         * that is the target of a switchover (MOVE).
         */
        uint32_t node;
        uint64_t tick_ms; /* The sender's monotonic clock; meaningless to other nodes */
    };
};

/* Encodes a message. Returns the number of bytes written, or -ENOSPC if `size` is too small. */
[[nodiscard]] int redis_message_encode(const struct redis_message *message, uint8_t *bytes,
                                       size_t size);
/*
 * Decodes the message at the start of `bytes`. Fields of a later release are skipped, and its new
 * enumeration values are read as 0. Returns the length of the message, -EPROTONOSUPPORT for an
 * unknown version or kind, which the caller should ignore, or -EBADMSG if it is malformed.
 */
[[nodiscard]] int redis_message_decode(const uint8_t *bytes, size_t length,
                                       struct redis_message *message);

/* A datagram from one daemon to another. It may be lost, delayed, duplicated or overtaken. */
struct redis_heartbeat {
    uint32_t from;                /* Node ID of the sender */
    uint64_t session, to_session; /* Sessions of the sender and of the receiver */
    uint64_t number;              /* Counts the heartbeats of the sender's session */
    uint64_t sent_ms;             /* Send time on the sender's monotonic clock */
    uint64_t echo_ms;             /* The last `sent_ms` of the receiver, or 0 */
    uint64_t granted_epoch;       /* The echo renews the receiver's lease for this epoch, or 0 */
    uint64_t acknowledged;        /* Sequence number of the receiver's last state message */
    uint64_t interim_ring;        /* ID of the interim ring that is proposed or entered, or 0 */
    uint32_t missed;              /* The only member that the sender does not hear, or 0 */
    uint32_t missed_by;           /* A member that misses the receiver and is missed by it, or 0 */
    uint64_t idle_offset;         /* The offset at which a healthy replica has long waited, or 0 */
    bool has_resigned;            /* The sender is to be treated as silent */
    bool receives_large;          /* It is a healthy replica that gets large copies from another */
    bool is_large;                /* A large copy is due, or this is one; it is not encoded */
    bool holds_vip;               /* Only the history needs this, while the ring is stalled */
    bool wants_reply;
    bool has_entered;                 /* The sender is in that ring */
    struct redis_state_message state; /* Valid only if `has_entered` is set */
};

/* These work like their counterparts for messages. Authentication is left to the caller. */
[[nodiscard]] int redis_heartbeat_encode(const struct redis_heartbeat *heartbeat, uint8_t *bytes,
                                         size_t size);
[[nodiscard]] int redis_heartbeat_decode(const uint8_t *bytes, size_t length,
                                         struct redis_heartbeat *heartbeat);

/* Compares two replication IDs. This is inline because it is on the simulation's hot path. */
static inline bool redis_replid_equal(const struct redis_replid *a, const struct redis_replid *b)
{
    return memcmp(a->byte, b->byte, sizeof(a->byte)) == 0;
}

#define REDIS_REPLID_DIGITS (2 * sizeof(struct redis_replid))

/* Writes a replication ID as Redis shows it, and returns `text`. */
char *redis_replid_format(const struct redis_replid *replid, char text[REDIS_REPLID_DIGITS + 1]);
/* Parses 40 lowercase hexadecimal digits. Returns 0 on success, or -EINVAL. */
[[nodiscard]] int redis_replid_parse(const char *text, struct redis_replid *replid);

#endif
