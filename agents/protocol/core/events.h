// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * What comes into the protocol's machine and what goes out: configuration, epoch file, events,
 * effects.
 */
#ifndef RHA_PROTOCOL_CORE_EVENTS_H
#define RHA_PROTOCOL_CORE_EVENTS_H

#include "protocol/core/message.h"

#define PROTOCOL_TICK_MS  100  /* between own ticks */
#define PROTOCOL_LEASE_MS 500  /* how long a tick allows writes */
#define PROTOCOL_WAIT_MS  1000 /* the brief wait for members of the ring that do not answer */
#define PROTOCOL_RETRY_MS 200  /* an order without effect is given again */
#define PROTOCOL_LOST_MS  1000 /* so is one that a server which answers never got */
#define PROTOCOL_STATE_INTERVAL_MS                                                                 \
    1000 /* a moved position is told this often while nothing else is new */
#define PROTOCOL_BARRED_MS       3000  /* for Pacemaker to promote the chosen server */
#define PROTOCOL_UNKNOWN_MS      15000 /* a new watch says no score before it has heard the others */
#define PROTOCOL_MOVE_MS         10000 /* for Pacemaker to follow the scores of a switchover */
#define PROTOCOL_SYNC_ATTEMPTS   3     /* full copies that fail in a row are tried at once */
#define PROTOCOL_PROMOTIONS_BITS 16    /* of an epoch: the promotions of one ring */
#define PROTOCOL_TIMELINES       8
#define PROTOCOL_EFFECTS_MAX     32

struct protocol_node {
    uint32_t id;
    char name[64];
};

struct protocol_config {
    uint32_t self;           /* node id */
    uint32_t down_after_ms;  /* contract's down_after */
    uint32_t priority;       /* the user's replica-priority */
    uint64_t max_lag;        /* bytes; 0: no limit */
    uint32_t ring_change_ms; /* token + consensus: no ring without us stands earlier */
    uint64_t current_ring;   /* in which the watch before this one was current; 0: none */
    bool was_primary;        /* our server was the primary when this watch was started */
    bool was_promoted_early; /* it was, and Pacemaker had not given it the role */
    size_t node_count;       /* corosync's nodelist; others are added as they come, nameless */
    struct protocol_node nodes[REDIS_NODES_MAX];
};

struct protocol_position {
    uint64_t epoch, offset; /* epoch 0: data of no promotion that is known */
    struct redis_replid replid;
    bool exact;         /* else the offset is a guess */
    bool files_missing; /* the server has loaded less than its disk was known to hold: this is of
                           that */
};

/*
 * The epoch file: what must outlive the process. The watch writes it aside, fsyncs and renames,
 * then answers with the generation that it wrote.
 */
struct protocol_record {
    uint64_t generation;
    uint64_t ended; /* this epoch, and any before it, is over */
    size_t timeline_count;
    struct redis_timeline timelines[PROTOCOL_TIMELINES]; /* ascending epochs */
    size_t holder_count;
    struct redis_holder holders[REDIS_MEMBERS_MAX];
    /* What the files of our server were last known to hold. `exact`: noted before the server was
     * stopped, and it has not run since. */
    struct protocol_position stored;
    /* When a primary was last known to take writes, by the time of day. On the full minute: as last
     * noted while one did. */
    uint64_t served_s;
};

/* The word of each enum redis_cause. */
extern const char *const redis_cause_names[];
/* The record as text, one fact a line, so that an operator can read it; the caller frees it. */
char *redis_record_format(const struct protocol_record *record);
/* 0; -EPROTONOSUPPORT: of a newer suite; -EBADMSG: a line is not understood, or the end is missing.
 * *record is empty on failure. */
int redis_record_parse(const char *text, struct protocol_record *record);

/* What the agent found before it started our server (common/redis/data_files.c). */
enum protocol_files {
    PROTOCOL_FILES_UNCLEAN,   /* nobody saw the server that ran before save its data and end */
    PROTOCOL_FILES_CLEAN,     /* it did */
    PROTOCOL_FILES_TRUNCATED, /* the append only files are older, or shorter, than they were */
};

#define PROTOCOL_UNSEEN 1 /* the run of a server that has told us nothing */

/* What an INFO said. `order`: every order up to this number was carried out before it was asked. */
struct info_snapshot {
    uint64_t run; /* identity of the process (run_id's first 64 bits) */
    uint64_t order;
    bool loading;
    bool empty; /* no keys */
    bool
        is_persistent; /* its data on disk, at the latest when it is stopped; else in memory only */
    bool aof;          /* in an append only file */
    /* It has loaded such a file, so at start offset and replication id say nothing. */
    bool from_aof;
    bool saving;      /* the file that keeps its data is being written, and not yet in use */
    uint64_t saved_s; /* when a save of an RDB file has ended last; changes with each */
    enum protocol_files files;
    bool eligible;         /* may lead as far as the node can tell */
    bool rejects_commands; /* refuses orders for good, so that its role cannot be changed */
    enum member_role role;
    enum member_link link;
    bool awaits_full_sync; /* its primary may have to save its data first */
    uint32_t upstream;     /* node id of the primary that it is told to follow; 0: nowhere */
    /* Of its data. This position and the former one are all 0 where it has no data of any stream,
     * as after a copy that failed. */
    struct redis_replid replid;
    uint64_t offset;
    uint64_t keys;
    /* A primary goes on from the data of that id, which it has up to this offset. */
    struct redis_replid replid2;
    uint64_t replid2_offset;
    uint32_t priority;  /* the user's replica-priority */
    uint32_t replicas;  /* linked to it, as min-replicas-to-write counts them: heard of lately */
    bool replicas_late; /* there are replicas, and soon none of them will count */
    bool
        lacks_replicas; /* writes, for want of as many replicas as the user's own setting demands */
    uint64_t stored_s;  /* when what it loaded was stored, by the time of day; 0: not known */
    bool full;          /* a primary takes no writes so, for want of disk, memory or clients */
    uint64_t
        memory_capacity; /* bytes of memory that it may fill; 0: something else is in the way */
    /* Clients do not come to its node, and had not for so long when that was found; 0: they do. */
    uint32_t unreachable_ms;
};

enum protocol_request {
    PROTOCOL_REQUEST_PROMOTE, /* answered once the role is taken and told */
    PROTOCOL_REQUEST_DEMOTE,  /* answered once the server is a sealed replica */
    PROTOCOL_REQUEST_STOP,    /* the agent will end the server: hand over, note the position */
};

enum protocol_event_kind {
    PROTOCOL_EVENT_WAKE,      /* the time that the effects asked for, or any time */
    PROTOCOL_EVENT_RECORD,    /* the epoch file as found at start; empty if there is none */
    PROTOCOL_EVENT_CONNECTED, /* to the server, anew: what it was told before is done, or lost */
    PROTOCOL_EVENT_SNAPSHOT,
    PROTOCOL_EVENT_SERVER_REFUSES, /* it lives and lets us not in: it has maxclients, or such */
    PROTOCOL_EVENT_SERVER_SILENT,  /* asked, no answer for `silent_ms`, while our loop ran */
    PROTOCOL_EVENT_SERVER_GONE,    /* connection closed and process ended */
    PROTOCOL_EVENT_RING,           /* membership as CPG's totem callback tells it, with members */
    PROTOCOL_EVENT_GROUP,          /* `members`: nodes whose watch is in the CPG group */
    PROTOCOL_EVENT_QUORUM,         /* libquorum's callback: of `ring`, `yes` quorate */
    PROTOCOL_EVENT_GROUP_LOST,     /* the connection to it */
    PROTOCOL_EVENT_MESSAGE,        /* from `node`, our own too, in the order of the bus */
    PROTOCOL_EVENT_LINKS,          /* knet reading taken at `at_ms`: `members` connected */
    PROTOCOL_EVENT_FILE,           /* `number`: 1: it was written; 0: it could not be */
    PROTOCOL_EVENT_CONFIRMED,      /* `number`: a PAUSE, RESUME or BACKSTOP that the server did */
    PROTOCOL_EVENT_WITNESS,        /* did the server of `of` answer here? 0: ours, to a Sentinel */
    PROTOCOL_EVENT_REQUEST,        /* an agent's; `deadline_ms` absolute */
    /* Pacemaker's scheduler will promote our server, or not: `promotes`. `asked`: the question's
     * `number`. Unasked, with `barred`: it promotes nobody, and our server is not to lead. */
    PROTOCOL_EVENT_SCHEDULER,
};

struct protocol_members {
    uint64_t ring;
    size_t count;
    uint32_t id[REDIS_NODES_MAX];
    uint32_t quorum; /* smallest number of members that is quorate (votequorum) */
};

struct protocol_event {
    enum protocol_event_kind kind;
    uint64_t now_ms;
    uint64_t unix_s; /* the time of day: for people, and for an epoch above all others */
    union {
        struct protocol_record record;
        struct info_snapshot snapshot;
        struct protocol_members members;
        struct {
            uint32_t node;
            struct redis_message message;
        };
        struct {
            uint64_t ring;
            bool yes;
            /* Members that came with this node from its last ring, itself too; from others. */
            uint32_t along, joined;
        };
        struct {
            uint32_t of;
            enum member_answer answer;
        };
        struct {
            enum protocol_request request;
            uint64_t deadline_ms;
            bool fenced; /* a lost node is surely off before Pacemaker promotes anybody */
        };
        struct {
            uint64_t asked;
            bool promotes, barred;
        };
        uint64_t silent_ms;
        uint64_t number;
    };
    uint64_t at_ms; /* of a links reading */
};

enum protocol_effect_kind {
    /* Orders to the server. They are numbered and carried out in that order. */
    PROTOCOL_EFFECT_SEAL,         /* REPLICAOF to nowhere; of a primary too (it is paused then) */
    PROTOCOL_EFFECT_REPLICATE,    /* REPLICAOF node */
    PROTOCOL_EFFECT_PROMOTE,      /* REPLICAOF NO ONE */
    PROTOCOL_EFFECT_PAUSE,        /* CLIENT PAUSE WRITE, without an end; confirmed */
    PROTOCOL_EFFECT_RESUME,       /* CLIENT UNPAUSE */
    PROTOCOL_EFFECT_MIN_REPLICAS, /* min-replicas-to-write `number`, max-lag 2 */
    PROTOCOL_EFFECT_DROP_CLIENTS,
    /* Acts on the process. */
    PROTOCOL_EFFECT_STOP,     /* SIGSTOP */
    PROTOCOL_EFFECT_CONTINUE, /* SIGCONT */
    PROTOCOL_EFFECT_KILL,     /* SIGKILL */
    /* Questions. */
    PROTOCOL_EFFECT_POLL_SERVER, /* INFO, now */
    PROTOCOL_EFFECT_POLL_LINKS,
    PROTOCOL_EFFECT_PING_SUSPECT, /* PING the server of `node`, and say what came of it */
    /* Would Pacemaker promote our server, with the scores that the ranks give? `number` comes back
     * with the answer. */
    PROTOCOL_EFFECT_QUERY_SCHEDULER,
    /* Records. */
    PROTOCOL_EFFECT_WRITE_FILE, /* protocol->record, as it is now */
    PROTOCOL_EFFECT_SEND_STATE, /* protocol->told, as it is now */
    PROTOCOL_EFFECT_TICK,       /* a tick with this event's time */
    PROTOCOL_EFFECT_SCORE,      /* `score` */
    PROTOCOL_EFFECT_REPLY,      /* to a request, a promote or not: `result` */
};

struct protocol_effect {
    enum protocol_effect_kind kind;
    uint64_t order; /* of an order to the server */
    uint64_t number;
    uint32_t node;
    int score, result; /* result: 0 or -errno */
    bool to_promote;
};

struct protocol_effects {
    size_t count;
    struct protocol_effect effect[PROTOCOL_EFFECTS_MAX];
    uint64_t wake_ms; /* give PROTOCOL_EVENT_WAKE no later than this */
};

#endif
