// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Keeps the information that `redis-ha status` and `redis-ha history` display: the cause, data loss
 * and write downtime of each promotion, their totals, and the status of the local server.
 *
 * It only reads the protocol's state. What it keeps is stored in the epoch file, and exchanged in
 * display records. The module does no I/O, and a zeroed struct history is ready for use. Times that
 * end in `_s` are Unix times.
 */
#ifndef RHA_REDIS_WATCH_CORE_HISTORY_H
#define RHA_REDIS_WATCH_CORE_HISTORY_H

#include "lib/ha/redis_resource/messages/display.h"

/* A period during which one server process had the same status. */
struct status_period {
    enum protocol_status status;
    uint64_t run;     /* The process, as in struct info_snapshot. */
    uint64_t since_s; /* 0 if the period began before this watch started. */
};

/* The primary had not written beyond this position at `taken_s`, which is 0 for no sample. */
struct primary_sample {
    uint64_t epoch, offset, taken_s;
};

struct history_epoch {
    struct promotion_details promotion;
    struct redis_last_offset last_offset;
    uint64_t lost; /* Bytes lost from the previous epoch, as logged by this watch. */
};

/* The history's part of the epoch file. */
struct history_record {
    uint64_t served_s; /* When a primary last accepted writes; rounded down while one does. */
    struct redis_totals totals;
    struct history_epoch epochs[PROTOCOL_TIMELINES]; /* In the order of the protocol's timelines. */
};

struct history_member {
    struct display_record display; /* The last one that was received. */
    uint64_t session, sequence;    /* The state message that it came with. */
    bool was_in_ring;
    uint64_t left_s; /* When the node last left the ring, or 0. */
};

struct history {
    struct history_record record;
    struct history_member members[NODES_MAX]; /* In the order of the protocol's members. */
    struct display_record display; /* The local one. The caller sets what it reads itself. */
    struct promotion_details next; /* What to record if the local server is promoted now. */
    /* The caller resets these when it has stored `record` or sent `display`, or requested that. */
    bool needs_write;
    enum protocol_urgency needs_send;

    uint64_t started_ms; /* The time of the first update with the epoch file loaded, or 0. */

    /* Write availability. */
    uint32_t last_writable_node; /* The node that accepts writes or last did, or 0 if unknown. */
    uint64_t last_writable_epoch;
    uint64_t promoted_epoch; /* The last epoch whose local promotion ended an outage. */
    bool writes_unavailable;
    uint64_t silent_since_ms; /* When the last writable node was last heard, if it was silent. */
    /* When writes became unavailable; 0 if they are available, or if unknown. */
    uint64_t outage_start_ms;
    uint64_t pending_outage_ms; /* The start of an outage whose duration is not recorded yet. */
    uint64_t vip_lost_ms;       /* Since when no node has served the virtual IP, or 0. */
    uint64_t counted_until_ms;  /* The end of the last outage that this watch has counted, or 0. */
    uint32_t gate_wait_ms;      /* Set by the caller, as in struct display_record. */
    bool awaits_vip;            /* Set by the caller while the VIP has yet to move to this node. */
    bool is_restoring;  /* The local server was started by a restore, and no promotion has followed.
                         */
    bool has_lost_link; /* Set by the caller if this process of the server had a primary before. */

    /* How the previous primary lost its role. These persist until the election ends. */
    bool primary_hung;        /* It may have been killed since. */
    bool primary_crashed;     /* Pacemaker may have stopped it since. */
    bool primary_handed_over; /* It may have been restarted since. */
    /* Why the primary of `requesting_epoch` has asked to be replaced. That is 0 if none has. */
    enum redis_cause requested_cause;
    uint64_t requesting_epoch;

    /* The local server. */
    bool was_killed;              /* As in struct display_record. */
    struct status_period current; /* The current status. */
    struct status_period stable;  /* The last status that was not transient. */

    /* The local server as a replica. */
    uint64_t complete_s;          /* It has every write up to this time; 0 if unknown. */
    uint64_t primary_offset;      /* The offset that the primary reported last. */
    struct primary_sample sample; /* It has not replicated this far yet. */

    /* The local server as a primary. */
    uint64_t primary_epoch;                   /* The last epoch in which it was primary. */
    uint64_t checkpoint_offset, checkpoint_s; /* An earlier offset, and when it was current. */
    bool was_paused;

    /* The index of the timeline for which the latest update discovered data loss, or 0. */
    size_t data_loss_index;
};

/* Updates the history. This must be called after each event, before the effects are applied. */
void history_update(struct history *history, const struct protocol *protocol);

/*
 * Attributes the next local promotion to a restore that paused writes at `paused_ms`, which is 0 if
 * there was no primary. This must precede the first update.
 */
void history_expect_restore(struct history *history, uint64_t paused_ms);

/*
 * Stores the display record that came with a state message of `node`, unless a later one has
 * overtaken it. This must precede the event that delivers the message.
 */
void history_receive(struct history *history, const struct protocol *protocol, uint32_t node,
                     const struct redis_state_message *state, const struct display_record *display);

/* Returns what is known about one of the protocol's members. */
static inline const struct history_member *history_of(const struct history *history,
                                                      const struct protocol *protocol,
                                                      const struct protocol_member *member)
{
    return &history->members[member - protocol->member];
}

/* Returns the details of the protocol's newest timeline. They are all zero if there are none. */
static inline const struct promotion_details *history_newest(const struct history *history,
                                                             const struct protocol *protocol)
{
    static const struct promotion_details none;
    size_t count = protocol->file.loaded ? protocol->record.timeline_count : 0;

    return count ? &history->record.epochs[count - 1].promotion : &none;
}

/* Returns the member that accepts writes according to its last message, or NULL. */
const struct protocol_member *history_writable_member(const struct history *history,
                                                      const struct protocol *protocol);

/*
 * Adds an outage that ends now, at `end_ms`, to the total write downtime, except for any part that
 * has been added before. Only the watch of the primary may do so, and the others adopt its total. A
 * node that sees no primary may merely be partitioned.
 */
void history_count_outage(struct history *history, uint64_t duration_ms, uint64_t end_ms);

/*
 * Returns how many bytes of the previous primary's replication stream are known to be missing from
 * the timeline at `index`. The details are in `last_offset` of the preceding epoch.
 */
uint64_t history_lost_bytes(const struct history *history, const struct protocol_record *record,
                            size_t index);

/* Returns the Unix time at which a primary was last known to accept writes, or 0 if none has. */
uint64_t history_last_writable_s(const struct history *history, const struct protocol *protocol);

#endif
