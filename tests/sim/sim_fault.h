// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The faults of a schedule. sim_draw.c generates them, and sim_fault.c injects and ends them.
 */
#ifndef RHA_SIM_FAULT_H
#define RHA_SIM_FAULT_H

#include <stdint.h>

struct sim;
struct sim_event;

enum sim_fault_kind {
    FAULT_CRASH,
    FAULT_HANG,
    FAULT_WATCH_KILL,
    FAULT_WATCH_FREEZE,
    FAULT_POWER,
    FAULT_OLD_DISK, /* Power loss, then a stale or empty data directory */
    FAULT_REPLACE,  /* Replaced by an empty machine with the same identity */
    FAULT_GONE,     /* Permanent loss; mask bit 1 removes it from the cluster */
    FAULT_FREEZE,   /* Mask bit 1 also stops the clock, as in a paused VM */
    FAULT_PARTITION_NODE,
    FAULT_PARTITION_RING,
    FAULT_LINK_DOWN,
    FAULT_LINK_ONE_WAY,
    FAULT_SPLIT,
    FAULT_REDIS_LINK_DOWN,
    FAULT_COROSYNC_STOP,
    FAULT_COROSYNC_KILL,
    FAULT_GROUP_BREAKS, /* Only the daemon's CPG connection fails */
    FAULT_LAG,
    FAULT_SCRIPT,
    FAULT_SLOW_SCHEDULER,
    FAULT_SLOW_FILE,
    FAULT_LATE_GROUP,
    FAULT_MOVE,
    FAULT_STANDBY,
    FAULT_STOP_ALL, /* `pcs resource disable`, later followed by `enable` */
    FAULT_ABANDON,  /* The agent dies between announcing and doing a stop */
    FAULT_OUTAGE,   /* Mask bit 1 crashes the server first. See also enum sim_outage_victim. */
    FAULT_RESTART_EMPTY,
    FAULT_FALSE_SILENCE,
    FAULT_FILE,  /* The epoch file cannot be written */
    FAULT_RESET, /* The daemon's connection to Redis keeps breaking */
    /*
     * Redis refuses connections. Mask bit 1 breaks the existing one, 2 kills the daemon, and 4
     * makes the fault permanent.
     */
    FAULT_REFUSAL,
    FAULT_REJECT_COMMANDS, /* Redis rejects commands after an ACL change */
    FAULT_FULL_SYNC,       /* The replica needs a full sync, and each one fails */
    FAULT_FULL,            /* A full disk, which fails writes and full syncs */
    FAULT_MEMORY,          /* The dataset reaches this server's maxmemory */
    /* A manual promotion. Mask bit 1 restarts the server, and 2 enables maintenance mode. */
    FAULT_MANUAL_PROMOTION,
    /*
     * All of the node's Redis links fail while corosync works. With FAULT_MASK_FIREWALL, clients
     * can still connect.
     */
    FAULT_ISOLATION,
    FAULT_UNREACHABLE, /* Only the clients' network fails on this node */
    /* A firewall drops heartbeats. Mask bit 1 spares one direction, and 2 selects which. */
    FAULT_PORT_CLOSED,
    FAULT_DATAGRAMS, /* Heartbeats of all nodes are lost, late, duplicated and reordered */
    /* Replication stops, or with mask bit 2 large input. Bit 1 also cuts corosync off. */
    FAULT_LARGE_PACKETS,
    /* These partial faults spare corosync where they can. Their masks consist of PARTIAL_* bits. */
    FAULT_NO_RECEIVE,
    FAULT_NO_SEND,
    FAULT_NO_NEW,     /* Only established flows arrive */
    FAULT_NO_CONNECT, /* Only established flows leave */
    FAULT_NO_ADDRESS, /* The node's own address in the clients' network is gone */
    FAULT_KINDS
};

/* What else happens to the node of FAULT_OUTAGE in a durable cluster, as bits of the mask. */
enum sim_outage_victim {
    OUTAGE_SHORT_AOF = 2, /* Its disk loses the last writes, although they were synced. */
    OUTAGE_NO_BOOT = 4,
    OUTAGE_TORN_AOF = 6, /* Garbage follows the last writes, or replaces them. */
};

#define PARTIAL_SERVICES   15 /* The affected bits of enum sim_service */
#define PARTIAL_REJECTS    16 /* FAULT_NO_NEW refuses connections. */
#define PARTIAL_EVERYWHERE 32 /* FAULT_NO_NEW affects all nodes. */

/*
 * The mask bits of FAULT_ISOLATION and FAULT_UNREACHABLE. A firewall has no effect on the carrier.
 */
#define FAULT_MASK_NO_CARRIER 1
#define FAULT_MASK_FIREWALL   2

/* The mask bits of FAULT_LINK_DOWN and FAULT_LINK_ONE_WAY; see keeps_looping() in sim_ring.c. */
#define LINK_LOOPS          1 /* Corosync does not agree on a new membership. */
#define LINK_EXCLUDES_OTHER 2 /* It leaves `other` alone, and not `node`. */

/* The values of sim_fault.phase. Before the fault begins, it holds a random number. */
#define FAULT_ACTIVE 1
#define FAULT_ENDED  2

#define AT_PRIMARY (-1) /* The primary at the time of the fault */
#define AT_REPLICA (-2)

struct sim_fault {
    enum sim_fault_kind kind;
    uint64_t at, length;
    uint64_t lag; /* Its node's replication stream stalls this long before it begins. */
    int node, other;
    unsigned mask;
    uint64_t phase;
    bool awaits_promotion; /* It begins at the first promotion of its node from `at` on */
    bool stays_off;        /* Nothing else boots the node of a FAULT_POWER before its end */
    int bans;     /* ID of a node that a constraint bans from the role from then on, or 0 */
    bool dropped; /* Removed while minimizing the schedule */
};

/* The mixes from which the faults of a schedule are drawn. */
enum sim_mix {
    MIX_USUAL,   /* Up to 7 faults of any kind */
    MIX_SINGLE,  /* One fault of one node or link */
    MIX_DENSE,   /* Up to 20 faults of any kind */
    MIX_DELAYS,  /* Up to 20 partitions, pauses and delays, without fencing */
    MIX_PARTIAL, /* A half-broken node, sometimes with up to 4 more faults; at least 3 servers */
    MIX_DOUBLE,  /* Two faults of any kind, often long, after all servers have been filled */
    MIX_OUTAGE,  /* A full outage with late nodes and startup_wait, and up to 4 more faults */
    MIXES
};

bool fault_is_single(const struct sim *sim, const struct sim_fault *fault);
bool fault_is_partial(enum sim_fault_kind kind);
bool fault_is_everywhere(const struct sim_fault *fault);
bool fault_stalls_ring(const struct sim *sim, const struct sim_fault *fault);
bool fault_takes_node_down(enum sim_fault_kind kind);
enum sim_outage_victim fault_outage_victim(const struct sim *sim, const struct sim_fault *fault);
bool fault_only_delays(enum sim_fault_kind kind);
void fault_generate(struct sim *sim);
extern const char *const fault_names[FAULT_KINDS];
bool fault_event(struct sim *sim, const struct sim_event *event);
bool fault_stalls_stream(const struct sim *sim, int primary);
void fault_on_promotion(struct sim *sim, int node);
void fault_heal(struct sim *sim);

/* With this bit in the mask of FAULT_SLOW_FILE or FAULT_HANG, the node's disks stall. */
#define STALLED_DISK 0x100
/* With this one in the mask of FAULT_SLOW_FILE, each write takes longer than a brief stall. */
#define SLOW_DISK 0x200

#endif
