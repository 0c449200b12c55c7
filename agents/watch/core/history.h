// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * What people ask: who led when and why, what that lost, since when clients can write, or cannot,
 * and since when a server is as it is. Nothing is decided by it. The protocol carries it: in its
 * record to the disk, in its messages to the others.
 */
#ifndef RHA_WATCH_HISTORY_H
#define RHA_WATCH_HISTORY_H

#include "protocol/protocol.h"

/* How a server is, since when, and which process that is of. */
struct standing {
    enum protocol_status status;
    uint64_t run, since_s;
};

/* The primary had not written beyond this position at `taken_s`, which is 0 for no sample. */
struct primary_sample {
    uint64_t epoch, offset, taken_s;
};

struct history {
    uint32_t writer;      /* node that takes writes, or did last; 0: not known */
    bool off;             /* nobody does */
    uint64_t lost_ms;     /* since when it does not; 0: it does, or not known */
    uint64_t back_ms;     /* our server does, and this is `lost_ms` of before; 0: that is noted */
    bool is_out_of_reach; /* the owner says: clients' address has yet to come to our server */
    bool hung;            /* the last primary did; it may have been killed for that since */
    bool crashed;         /* The last primary did, even if Pacemaker has stopped it since. */
    bool handed_over;     /* The last primary did, even if it has been restarted since. */
    bool killed;          /* our server, as struct redis_display_state has it */
    uint64_t complete_s;  /* The local server has every write up to this time; 0 if unknown. */
    uint64_t primary_offset;          /* The offset that the primary reported last. */
    struct primary_sample sample;     /* The local server has not replicated this far yet. */
    struct standing standing, steady; /* of our server: now; and when it last lasted */
    /* What our server took as the primary. */
    uint64_t reign;        /* the last epoch that it led */
    uint64_t mark, mark_s; /* an earlier offset, and when that was */
    bool paused;
    uint64_t began_ms; /* 0: there is nothing to know yet */
    size_t lacks; /* this one of the record turned out to lack writes of the one before it; 0 */
};

/* To be called after each event. */
void history_update(struct history *history, struct protocol *protocol);
/* Bytes of writes that the promotion at this place of the record lacks: the primary before it took
 * them. What is known of them is in the timeline before it. */
uint64_t history_lost(const struct protocol_record *record, size_t at);
/* When a primary was last known to take writes, by the time of day; 0: never. */
uint64_t history_served_s(const struct protocol *protocol);

#endif
