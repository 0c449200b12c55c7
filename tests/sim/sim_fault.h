// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The faults of a schedule: drawn from its seed (sim_draw.c), then befalling whom they meet and
 * ending again (sim_fault.c).
 */
#ifndef RHA_SIM_FAULT_H
#define RHA_SIM_FAULT_H

#include <stdbool.h>
#include <stdint.h>

struct sim;
struct sim_event;

enum sim_fault_kind {
    FAULT_CRASH,
    FAULT_HANG,
    FAULT_WATCH_KILL,
    FAULT_WATCH_FREEZE,
    FAULT_POWER,
    FAULT_OLD_DISK, /* after the power is back, its data folder is an older one, or empty */
    FAULT_REPLACE,  /* another machine with the same name and node id, and an empty disk */
    FAULT_GONE,     /* a node never comes back; `mask` odd: it is taken out of the cluster then */
    FAULT_FREEZE,   /* `mask` odd: its clock stands too, as that of a virtual machine does */
    FAULT_CUT_NODE,
    FAULT_CUT_RING,
    FAULT_CUT_PAIR,
    FAULT_CUT_ONE_WAY,
    FAULT_CUT_HALF,
    FAULT_CUT_REDIS,
    FAULT_COROSYNC_STOP,
    FAULT_COROSYNC_KILL,
    FAULT_GROUP_BREAKS, /* the watch's connection alone: the ring and its quorum stand */
    FAULT_LAG,
    FAULT_SCRIPT,
    FAULT_SLOW_SCHEDULER,
    FAULT_SLOW_FILE,
    FAULT_LATE_GROUP,
    FAULT_MOVE,
    FAULT_STANDBY,
    FAULT_STOP_ALL, /* `pcs resource disable`, and `enable` at its end */
    FAULT_ABANDON,  /* an agent announces a stop, and dies before it has ended the server */
    FAULT_OUTAGE,
    FAULT_RESTART_EMPTY,
    FAULT_FALSE_SILENCE,
    FAULT_FILE,    /* the epoch file cannot be written */
    FAULT_RESET,   /* the connection between watch and server breaks again and again */
    FAULT_REFUSAL, /* the server lets nobody in; `mask`: 1 with a broken connection, 2 with a new
                      watch */
    FAULT_UNFIT,   /* the server refuses orders, since its users were changed under it */
    FAULT_COPY,    /* it needs full copies of the primary's data, and none comes to its end */
    FAULT_FULL,    /* its disk: a primary takes no writes, and no copy of the data can be kept */
    FAULT_MEMORY,  /* the data need as much as it may fill, and so on any with that limit */
    FAULT_BY_HAND, /* somebody makes a server a primary; `mask`: 1 by a start of his own, 2 while
                      Pacemaker is in maintenance */
    FAULT_KINDS
};

#define AT_PRIMARY (-1) /* whoever takes writes when the fault comes */
#define AT_REPLICA (-2)

struct sim_fault {
    enum sim_fault_kind kind;
    uint64_t at, length;
    int node, other;
    unsigned mask;
    uint64_t salt;
    bool dropped; /* taken out while shortening */
};

void fault_generate(struct sim *sim);
extern const char *const fault_names[FAULT_KINDS];
bool fault_event(struct sim *sim, const struct sim_event *event);
void fault_print(const struct sim *sim);
void fault_heal(struct sim *sim);

#endif
