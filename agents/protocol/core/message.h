// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * What the watches of one Redis resource tell each other on the bus, as structs and as bytes. A
 * message is the whole of what its teller knows, never a difference, so the last one heard is
 * enough. Pure; the decoder takes bytes from anybody and never reads past their end.
 *
 * Releases live side by side (docs/dev/architecture.md). So fields and kinds are only added, at the
 * end, and the version stays. A reader takes a value that it does not know, or misses, for 0.
 */
#ifndef RHA_PROTOCOL_MESSAGE_H
#define RHA_PROTOCOL_MESSAGE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#define REDIS_MESSAGE_VERSION 10
#define REDIS_MEMBERS_MAX     16  /* servers of one resource */
#define REDIS_NODES_MAX       128 /* of the cluster, those without a server too */
#define REDIS_MESSAGE_SIZE    640 /* bytes: the longest that this build writes */

/* A replication id, its 40 hexadecimal digits as bytes. All zero: none. */
struct redis_replid {
    uint8_t byte[20];
};

/* What is known of a server's process. Loading and a long script (BUSY) count as answers. */
enum member_server {
    MEMBER_SERVER_UNKNOWN,
    MEMBER_SERVER_GONE,    /* the process ended, and no agent had stopped it */
    MEMBER_SERVER_STOPPED, /* an agent ended it; its last position was told */
    MEMBER_SERVER_HUNG,    /* alive, no answer; of a primary: two witnesses say so */
    MEMBER_SERVER_LOADING, /* its position is not known yet */
    MEMBER_SERVER_RESPONDING,
};

enum member_role {
    MEMBER_ROLE_UNKNOWN,
    MEMBER_ROLE_REPLICA, /* also a sealed one */
    MEMBER_ROLE_PRIMARY,
};

enum member_link { /* of a replica to its primary */
    MEMBER_LINK_UNKNOWN,
    MEMBER_LINK_DOWN,
    MEMBER_LINK_SYNCING, /* a full resync: what it holds is about to be thrown away */
    MEMBER_LINK_UP,
};

enum member_answer { /* a witness' word; "could not find out" is its own value */
    MEMBER_ANSWER_UNKNOWN,
    MEMBER_ANSWER_YES,
    MEMBER_ANSWER_NO,
};

enum protocol_status { /* of a server, for people */
    PROTOCOL_STATUS_DOWN,
    PROTOCOL_STATUS_LOADING,
    PROTOCOL_STATUS_PRIMARY,
    PROTOCOL_STATUS_PAUSED,
    PROTOCOL_STATUS_REPLICA,
    PROTOCOL_STATUS_SYNCING,
    PROTOCOL_STATUS_DISCONNECTED,
    PROTOCOL_STATUS_SEALED,
};

enum redis_cause {       /* of a promotion */
    REDIS_CAUSE_FIRST,   /* nobody had led before */
    REDIS_CAUSE_STARTED, /* all servers had been off */
    REDIS_CAUSE_MOVED,   /* planned */
    REDIS_CAUSE_CRASHED, /* the primary's process ended by itself */
    REDIS_CAUSE_HUNG,
    REDIS_CAUSE_LOST,        /* its node left the ring */
    REDIS_CAUSE_FORCED,      /* the operator wanted it so */
    REDIS_CAUSE_STAYED,      /* the same primary goes on in a new epoch */
    REDIS_CAUSE_FULL,        /* the primary took no writes for want of disk or memory */
    REDIS_CAUSE_DETACHED,    /* it was cut off, or demoted without an heir; its process ran on */
    REDIS_CAUSE_UNREACHABLE, /* clients did not come to the primary's node */
    REDIS_CAUSE_KILLED,      /* by its watch, which could not pause it */
};
#define REDIS_CAUSE_LAST REDIS_CAUSE_KILLED

/* How far the writes of a promotion came. What the next promotion lacks of them is lost. */
struct redis_last_offset {
    uint64_t offset; /* 0: not known */
    uint64_t keys;   /* that the primary had there */
    /* By the primary's clock, 0: not known. Others had all that was written until `shared_s`. The
     * last write came at `last_s`, or before. */
    uint64_t shared_s, last_s;
};

/* A promotion whose role was taken: which data belong to it, and what operators ask of it. */
struct redis_timeline {
    uint64_t epoch;
    struct redis_replid replid;
    uint64_t begin;   /* offset at which it began */
    uint32_t primary; /* node id */
    uint32_t from;    /* who led before; 0: nobody */
    enum redis_cause cause;
    uint64_t unix_s;      /* when, by the new primary's clock */
    uint32_t downtime_ms; /* how long nobody took writes; 0: not known */
    uint64_t keys;        /* with which it began */
    uint64_t until_s;     /* they have every write until then, by the time of day; 0: not known */
    struct redis_last_offset last_offset; /* when it is over; each node hears of it apart */
    uint64_t lost; /* bytes of the epoch before that it lacks, as this node told people */
};

/* The epoch whose data a node was last known to hold. */
struct redis_holder {
    uint32_t node;
    uint64_t epoch;
    bool written_off; /* by the operator, up to that epoch */
};

/* What people ask of a server. Times are those of the day, in seconds; 0: not known. */
struct redis_display_state {
    enum protocol_status status;
    uint64_t since_s;
    uint64_t served_s; /* when a primary was last known to take writes */
    uint64_t until_s;  /* its data have every write until then; 0 also: it leads or follows */
    bool killed;       /* by its watch (rule 5), and no server here has been live since */
};

struct redis_state_message {
    uint64_t ring; /* sequence of the ring in which it was sent */
    enum member_server server;
    enum member_role role;
    enum member_link link;
    enum member_answer suspect_answers; /* the teller's word on the server of `suspect` */
    bool final;    /* this position cannot grow: detached, or writes are paused and confirmed so */
    bool writable; /* a primary that may take writes */
    bool current;  /* no promotion can have happened that the teller does not know of */
    bool knows_history; /* of the promotions so far: its epoch file is none that began a moment ago
                         */
    bool live;     /* this process was linked or primary since it started: not just what disk had */
    bool exact;    /* the offset is known, not guessed (AOF keeps none) */
    bool empty;    /* no keys */
    bool eligible; /* may lead, as far as its node can tell */
    bool full;     /* takes no writes as a primary, for want of disk, memory or clients */
    bool yields;   /* gave its role up with all data handed over: others first at equal data */
    bool forced;   /* the operator wants it to lead and accepts what that loses */
    bool early;    /* leads, and Pacemaker has not given it the role yet */
    bool interim;  /* leads only to hand its data on, and takes no writes */
    bool switchover_target; /* the operator moves the role here: first at equal data */
    bool promote_requested; /* Pacemaker has asked for its promotion, which has not begun */
    /* Its disk was known to hold data that the server has not loaded: `epoch` and `offset` are of
     * those. */
    bool files_missing;
    uint64_t epoch; /* of the data; 0: belongs to no promotion that is known */
    struct redis_replid replid;
    uint64_t offset, keys; /* they move together */
    uint32_t priority;     /* replica-priority; lower leads, 0 never */
    uint64_t
        memory_capacity; /* bytes of memory that it may fill; 0: its disk is in the way of writes */
    uint64_t claim;      /* active claim; 0: none */
    uint64_t ended; /* this epoch, and any before it, is over: its primary is followed no more */
    struct redis_timeline newest; /* newest timeline in this node's file */
    uint32_t suspect;             /* node id; 0: none */
    uint32_t move_to;             /* the server here can take no writes: this node is to lead; 0 */
    bool moving;                  /* writes paused for a planned change: tell positions at once */
    struct redis_display_state display;
    uint32_t unreachable_ms; /* as the digest has it */
    uint64_t led_epoch;      /* the last epoch that the server led, and that is over; 0: none */
    struct redis_last_offset last_offset; /* of that epoch */
    /* The position of what the server did load while `lacks` is set, otherwise 0. It is shown to
     * the operator; no protocol rule depends on it. An epoch of 0 means that it is unknown. */
    uint64_t loaded_epoch, loaded_offset;
    uint8_t holder_count;
    struct redis_holder holders[REDIS_MEMBERS_MAX];
};

/* By which the other nodes reach a server. */
struct redis_address {
    char host[64]; /* a number; "": not known */
    uint32_t port;
};

enum redis_message_kind {
    REDIS_MESSAGE_STATE = 1,
    REDIS_MESSAGE_TICK = 2,
    REDIS_MESSAGE_GIVE_UP = 4, /* 3 is an older build's: nobody acts on it */
    REDIS_MESSAGE_FORCE = 5,
    REDIS_MESSAGE_MOVE = 6,
};

struct redis_message {
    enum redis_message_kind kind;
    struct redis_address address; /* TELL: of the teller's server */
    union {
        struct redis_state_message state;
        /* GIVE_UP: the operator gives up its data. FORCE: he wants it to lead, whatever that loses.
         * MOVE: he wants it to lead once it has everything. */
        uint32_t node;
        uint64_t tick_ms; /* the sender's monotonic clock; means something to the sender only */
    };
};

/* The number of bytes written, or -ENOSPC. */
int redis_message_encode(const struct redis_message *message, uint8_t *bytes, size_t size);
/*
 * 0; -EPROTONOSUPPORT for another version or kind (to be ignored, a newer build's); -EBADMSG for
 * what is no message. Bytes after the known fields are a newer build's: ignored.
 */
int redis_message_decode(const uint8_t *bytes, size_t length, struct redis_message *message);

/* Inline: the protocol compares them at every step, and the simulation takes millions of steps. */
static inline bool redis_replid_equal(const struct redis_replid *a, const struct redis_replid *b)
{
    return memcmp(a->byte, b->byte, sizeof(a->byte)) == 0;
}

/* From 40 hexadecimal digits. 0 or -EINVAL. */
int redis_replid_parse(const char *text, struct redis_replid *replid);

#endif
