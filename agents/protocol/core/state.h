// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * What the protocol's machine remembers between two events. Its parts write it; the watch and the
 * simulation read it, to say what state it is in.
 */
#ifndef RHA_PROTOCOL_CORE_STATE_H
#define RHA_PROTOCOL_CORE_STATE_H

#include "protocol/core/events.h"
#include "protocol/core/rank.h"

/* What is known of one node. `last` outlives its presence. */
struct protocol_member {
    uint32_t id;
    char name[64];
    bool in_ring, in_group;
    bool left;          /* the ring, since it was last heard */
    bool has_reported;  /* since its watch joined */
    bool fresh;         /* told in the current ring */
    bool has_state;     /* `last` holds something */
    uint64_t joined_ms; /* the group of watches */
    uint64_t left_s;    /* when it left the ring, by the time of day; 0: not known */
    struct redis_state_message last;
};

enum protocol_pause {
    PROTOCOL_PAUSE_LEASE = 1 << 0,    /* the lease ends or ended */
    PROTOCOL_PAUSE_UNHEARD = 1 << 1,  /* it is back, but not everybody was heard */
    PROTOCOL_PAUSE_HIGHER = 1 << 2,   /* a higher epoch is known, or ours is none */
    PROTOCOL_PAUSE_PROMOTE = 1 << 3,  /* the role is being taken */
    PROTOCOL_PAUSE_HANDOVER = 1 << 4, /* a planned change */
};

/* What our server is doing. role.c has the table of its changes. From CLAIMING on, states are
 * compared by this order. */
enum protocol_role {
    PROTOCOL_REPLICA, /* a primary, or it is on the way to one */
    PROTOCOL_SEALED,  /* detached, until somebody leads */
    PROTOCOL_PRIMARY,
    PROTOCOL_CLAIMING,     /* our claim is on its way over the bus */
    PROTOCOL_PREPARING,    /* the claim stands: pause, and wait for the end of the old lease */
    PROTOCOL_PROMOTING,    /* it is told to take the role, and does, unless that order is lost */
    PROTOCOL_PERSISTING,   /* it has it: everybody notes its epoch before the first write */
    PROTOCOL_PAUSING,      /* a planned change: its clients are to wait */
    PROTOCOL_HANDING_OVER, /* until another has everything */
    PROTOCOL_DETACHING,    /* it is to become a sealed replica */
};

/* Of our server: as last ordered. */
struct protocol_setting {
    int value; /* -1: not known */
    bool confirmed;
    uint64_t order, ordered_ms;
};

/* Each part is written by the file that it names alone, and by protocol_init(). */
struct protocol {
    struct protocol_config config;
    uint64_t now_ms, unix_s;
    struct protocol_effects *effects; /* of the event under way */
    struct {
        bool process; /* it told of another process of our server; */
        bool file;    /* of other files that keep its data; */
        bool rests;   /* that our server leads, or is linked to who does */
    } event;

    /* Who is there (cluster.c). */
    size_t self, member_count;
    struct protocol_member member[REDIS_NODES_MAX];
    const struct protocol_member *primary; /* who tells that it leads; NULL: nobody */
    uint64_t claimed;                      /* highest epoch that anybody has claimed */
    struct {
        uint64_t number, since_ms;
        uint32_t count, quorum; /* its members; as many as are needed */
        uint64_t quorum_number; /* of the ring that the last quorum callback was about; 0: none */
        bool on_group, quorate;
        uint64_t lost_ms;      /* when the bus was lost */
        uint32_t resend_count; /* counts up whenever everybody has to tell all again */
        bool rivals;           /* those who joined it could have had a quorum before */
        /* Our data are the newest but for a moment, and no promotion can have gone unheard. */
        bool current;
        uint64_t linked_ms, linked_offset; /* last seen so, and where */
        bool knows_history; /* this node was current some time, or had an epoch file when its watch
                               began */
    } ring;

    /*
     * Which promotion's data everybody holds (epochs.c), and the file that keeps it (file.c). What
     * is stored is noted by file.c. What only people ask for is the watch's: it writes that in
     * here, in `next` and in `told`, and nothing is decided by it.
     */
    struct protocol_record record; /* as it should be */
    struct protocol_position own;  /* of our server's data: protocol_find_own() */
    struct redis_timeline next;    /* of our server's next promotion: from whom, why, when */
    struct {
        bool loaded;
        struct protocol_record writing, on_disk; /* on its way there; as it is there */
        bool asked;                              /* it is being written */
        uint64_t failed_ms;
        struct protocol_position next_stored; /* that is stored next */
        uint64_t kept_ms, saved_s; /* saved_s: the last save that was seen to end; 0: none yet */
    } file;

    /* Our server (server.c), and the orders that it was given last (effects.c). */
    struct {
        enum member_server state;
        bool answered; /* `digest` is of this process */
        struct info_snapshot snapshot;
        uint64_t snapshot_ms, asked_ms; /* when it came, when it was asked for */
        bool live;                      /* this process was linked, or led, since it started */
        uint64_t refused_ms;            /* since when it does not let us in; 0 */
        uint64_t full_ms;               /* since when its disk or memory is full; 0 */
        bool silent, stopping;
    } server;
    struct {
        uint64_t last;   /* number */
        uint64_t before; /* the last that was given over an earlier connection */
    } orders;
    struct { /* role.c */
        enum protocol_role is;
        bool odd; /* it changed as the table does not allow: the simulation ends there */
        /* The last order to seal, follow or take the role. */
        uint64_t order, ordered_ms;
        enum protocol_effect_kind kind;
        uint32_t node;
    } role;
    struct {                   /* of the primary's data to our server (server.c) */
        uint32_t node, failed; /* from there, in a row */
        uint64_t tried_ms;
    } full_sync;
    struct {
        uint32_t node; /* whose server we look at for another watch */
        enum member_answer answer;
        uint64_t asked_ms;
        enum member_answer sentinel; /* has a Sentinel an answer from our server? */
    } witness;

    /* The right to take writes (lease.c). */
    struct {
        uint64_t until_ms;
        uint64_t tick_ms, tick_sent_ms; /* last good tick; last sent */
        uint64_t links_asked_ms;
        bool unheard;     /* it does not hold, or not everybody was heard since */
        uint64_t lost_ms; /* when; 0: it was given up, or what was told before is forgotten */
    } lease;
    struct {
        unsigned reasons; /* enum protocol_pause */
        bool stopped, continued;
        bool doomed; /* its process is to end */
        uint64_t killed_ms, unconfirmed_ms;
        uint64_t blocked_ms;     /* since when it may not write, but for a planned change; 0 */
        uint64_t partitioned_ms; /* since when others may go on without us */
        uint64_t drop_order, dropped_ms; /* of its clients, when others can have gone on */
    } pause;
    struct protocol_setting paused, replicas; /* replicas: without which it takes no writes */

    /* Nobody leads: all are sealed and ranked (election.c). */
    struct {
        bool in_progress;
        uint64_t since_ms;
        struct rank_result rank;
        uint64_t forced_ms; /* when the operator wanted our server to lead; 0: he does not */
    } election;

    /* Taking the role (claim.c), and handing it over (handover.c). */
    struct {
        uint64_t epoch, since_ms, deadline_ms;
        bool awaited; /* the agent waits for an answer */
        bool fenced;  /* as the agent's request has it */
    } claim;
    struct {
        enum protocol_request request;
        uint32_t to;
        bool awaited; /* the agent waits for an answer */
        bool reached;
        bool yields; /* the role was given up with all data handed over */
        uint64_t began_ms, deadline_ms, ready_ms, final;
    } handover;
    struct {
        uint32_t to; /* whom the operator wants to lead; 0: he moves nothing */
        uint64_t since_ms;
    } move;

    /* Leading before Pacemaker has carried the move out (claim.c). */
    struct {
        bool promoted; /* our server does, and Pacemaker has not given it the role yet */
        bool interim;  /* nor said that it will, as far as this watch knows: it takes no writes */
    } early;
    struct {                  /* Pacemaker's (early.c) */
        uint64_t epoch, ring; /* it was asked who leads after this epoch, in this ring */
        bool lost;            /* it had ended; else an operator moves the role */
        uint64_t question;    /* the last one's number: an answer to another is out of date */
        bool allows;          /* it will promote our server */
        bool stands;          /* and that is no old word */
        uint64_t answered_ms; /* when it said so */
        uint64_t barred_ms;   /* since when it will promote nobody while ours does; 0 */
    } scheduler;

    /* What goes out (policy/tell.c). */
    struct redis_state_message outgoing;
    struct { /* when it was sent last */
        struct redis_state_message outgoing;
        uint64_t at_ms;
        uint32_t resend_count; /* ring.anew */
    } sent;
    struct { /* to Pacemaker (score.c) */
        bool has_score;
        int score;
        uint64_t differs_ms; /* since when another score follows from what is known; 0 */
    } published;
};

/* Each node that is known. */
#define for_each_member(p, m)                                                                      \
    for (__auto_type m = (p)->member; m < (p)->member + (p)->member_count; m++)
/* The first of which `condition` is true; NULL: there is none. */
#define find_member(p, m, condition)                                                               \
    ({                                                                                             \
        const struct protocol_member *found_ = NULL;                                               \
        for_each_member (p, m)                                                                     \
            if (!found_ && (condition))                                                            \
                found_ = m;                                                                        \
        found_;                                                                                    \
    })

/* From its claim of an epoch to the first write in it. */
static inline bool protocol_is_claiming(const struct protocol *protocol)
{
    return protocol->role.is >= PROTOCOL_CLAIMING && protocol->role.is <= PROTOCOL_PERSISTING;
}
/* It was told to take the role, and is not to write yet. */
static inline bool protocol_is_promoting(const struct protocol *protocol)
{
    return protocol->role.is == PROTOCOL_PROMOTING || protocol->role.is == PROTOCOL_PERSISTING;
}
/* And has confirmed it. */
static inline bool protocol_is_paused(const struct protocol *protocol)
{
    return protocol->paused.value == 1 && protocol->paused.confirmed;
}
/* Nothing is under way. */
static inline bool protocol_is_idle(const struct protocol *protocol)
{
    return protocol->role.is <= PROTOCOL_PRIMARY && !protocol->claim.awaited;
}

/* Questions, for everybody. */
const struct protocol_member *protocol_find_member(const struct protocol *protocol, uint32_t node);
bool protocol_quorate(const struct protocol *protocol); /* the ring that stands now is */
/* The node to wait for, as it may know of a promotion that no watch of this ring knows of; or 0. */
uint32_t protocol_missing_watch(const struct protocol *protocol);
/* The primary that leads the newest epoch and may write; NULL: there is none. */
const struct protocol_member *protocol_writable_primary(const struct protocol *protocol);
/* The last promotion that is known; epoch 0: none. */
const struct redis_timeline *protocol_newest_timeline(const struct protocol *protocol);
/* What a node was last known to hold. Its `node` is 0 if nothing is on record. */
const struct redis_holder *protocol_find_holder(const struct protocol *protocol, uint32_t node);
/* Where that node's epoch is noted. A full table gives up the node of the oldest epoch for it;
 * NULL: none is older than `epoch`. */
struct redis_holder *protocol_holder_slot(struct protocol_record *record, uint32_t node,
                                          uint64_t epoch);
/* The record has changed: it is to be written. */
void protocol_mark_record_dirty(struct protocol *protocol);
/* Our server has the role of primary. */
static inline bool protocol_is_primary(const struct protocol *protocol)
{
    return protocol->server.answered && protocol->server.snapshot.role == MEMBER_ROLE_PRIMARY;
}
/* It is to have it only until another has its data, and to take no writes meanwhile. */
bool protocol_is_interim_primary(const struct protocol *protocol);
/* Full copies of the primary's data to our server fail again and again: it waits with the next. */
bool protocol_full_sync_is_delayed(const struct protocol *protocol);
/* A monitor of the Promoted role fails (9): this server leads a timeline that is over. */
bool protocol_is_deposed(const struct protocol *protocol);
/* Pacemaker is to move the role, or about to. Each change of an attribute has it plan anew. */
bool protocol_role_is_moving(const struct protocol *protocol);
/* Pacemaker has given our server the role. */
void protocol_on_promoted(struct protocol *protocol);
/* The last primary is so by the word of its own watch, in this ring. */
bool protocol_primary_is(const struct protocol *protocol, enum member_server state);
/* May clients write to this node's server as far as the protocol is concerned. */
bool protocol_accepts_writes(const struct protocol *protocol);

#endif
