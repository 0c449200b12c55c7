// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The report in which a redis-watch describes all servers of its resource to redis-ha. Every verb
 * uses the same report. Times are in seconds since the Unix epoch, and 0 means unknown. Only
 * report_query() and report_request() do I/O.
 */
#ifndef RHA_LIB_HA_REDIS_RESOURCE_MESSAGES_REPORT_H
#define RHA_LIB_HA_REDIS_RESOURCE_MESSAGES_REPORT_H

#include "lib/base/clock.h"
#include "lib/base/strlist.h"
#include "lib/corosync/nodes.h"
#include "lib/ha/redis_resource/messages/display.h"
#include "lib/ha/redis_resource/messages/gate_status.h"
#include "lib/ha/redis_resource/messages/selfcheck.h"
#include "lib/loop/loop.h"
#include <stdio.h>

/* This subdirectory of the run directory has RESOURCE.sock, which root and haclient may use. */
#define REPORT_DIRECTORY        "status"
#define REPORT_SOCKET_DIRECTORY RHA_RUN_DIR "/" REPORT_DIRECTORY "/"
#define REPORT_MAGIC            "redis-ha-report " /* Every report begins with this. */
#define REPORT_NAME_SIZE        64 /* For resource IDs and addresses. Nodes have NODE_NAME_SIZE. */
#define REPORT_TEXT_MAX         262144 /* Bytes. */
#define REPORT_PROBES_MAX       48

enum report_state {
    REPORT_HAS_PRIMARY, /* There is a primary, although it may not accept writes at the moment. */
    REPORT_ELECTING,    /* An election is in progress. */
    REPORT_BLOCKED,     /* There is no election until the awaited nodes return or are given up. */
    REPORT_STANDBY,     /* There is no primary, because the cluster has an upstream. */
    REPORT_NO_QUORUM,   /* The reporting node has no quorum, and knows nothing about the others. */
    REPORT_STATES
};

enum report_presence {
    REPORT_OFFLINE, /* The node is not a member of the Corosync ring. */
    REPORT_SILENT,  /* The node is online, but its redis-watch sends no state messages. */
    REPORT_PRESENT,
    REPORT_PRESENCES
};

/* The dataset that a server has in memory. Its number of keys is `keys` of struct report_node. */
struct report_dataset {
    uint64_t epoch, offset; /* Its replication position. An epoch of 0 means that it is unknown. */
    bool is_exact;          /* False for an estimate: an append-only file records no position. */
    bool rejects_commands;  /* The server rejects the commands of a promotion. */
    /* The node's files had newer data, up to `epoch` and `offset` of struct report_node. */
    bool files_missing;
};

/* The parts of a server's configuration that could not be read. These are bits. */
enum report_unknown {
    REPORT_UNKNOWN_MODULES = 1, /* This includes the version. */
    REPORT_UNKNOWN_USERS = 2,
    REPORT_UNKNOWN_SETTINGS = 4,
    REPORT_UNKNOWN_ALL = 7,
};

/*
 * With a difference in a group before REPORT_GROUP_HARMLESS, promoting the replica would lose data
 * or lock clients out.
 */
enum report_group {
    REPORT_GROUP_MODULES,
    REPORT_GROUP_USERS,
    REPORT_GROUP_SETTINGS,
    REPORT_GROUP_HARMLESS,
    REPORT_GROUP_SURPLUS, /* It is the primary that lacks something, as after such a promotion. */
    REPORT_GROUPS
};

struct report_differences {
    uint32_t count;
    char text[200]; /* Describes the first few, without any secret. */
};

/* How a running replica differs from the primary. See lib/ha/redis_resource/messages/differences.h.
 */
struct report_comparison {
    bool has_rejected_writes;     /* Its dataset lacks writes that it has acknowledged. */
    char primary[NODE_NAME_SIZE]; /* The node that it was compared with, or empty. */
    unsigned unknown;             /* Bits of enum report_unknown. */
    struct report_differences groups[REPORT_GROUPS];
};

/* A node's part in the heartbeats. All zero if its redis-watch sends none. */
struct report_peer {
    bool sends_heartbeats;
    bool stalls_ring; /* It is listed as offline, but Corosync is still waiting for it. */
    /* The longest gap in a peer's heartbeats that has ended, or 0 if unknown. */
    uint32_t longest_silence_ms;
    /* A peer with which heartbeats fail although Corosync works. */
    char unheard[NODE_NAME_SIZE];
    /* A peer with which they fail although a third node reaches both. */
    char broken_link[NODE_NAME_SIZE];
    /* The share of the heartbeats to this node that is lost, as in struct packet_loss. */
    uint32_t loss_percent;
    char loss_suspect[NODE_NAME_SIZE];
    bool has_resigned; /* It has asked to be replaced like a silent primary. */
};

/* The verdict on a node's reachability. All zero if nothing is known to be wrong. */
struct report_path {
    unsigned blocked, unfit; /* See struct redis_reachability for these three. */
    bool is_unfit_as_primary;
    /* These describe the most important of those paths. */
    bool is_inbound, is_outbound; /* Connections fail to the node, and from it. */
    char host[HOST_SIZE];         /* The node's address, or empty. */
    int port;
};

/* What the reporting node's configuration allows heartbeats to do. */
struct report_heartbeats {
    bool is_known; /* False in a report that has only the results of endpoint probes. */
    uint32_t node_down_after_ms; /* The parameter. */
    bool early_promotion;        /* The parameter. */
    bool can_bind;               /* See protocol_can_bind(). */
    bool needs_majority;         /* Every quorum has more than half of the nodes. */
    bool has_equal_votes; /* There is no quorum device, and no node has more votes than another. */
};

/* Whether a server plays its full part in a synchronous epoch, or why it does not. */
enum report_vote {
    REPORT_VOTE_COUNTS,
    REPORT_VOTE_JOINING, /* It is being added, or is catching up after a restart. */
    /* With the following values, it confirms no writes. */
    REPORT_VOTE_MISSING, /* Its node has lost its epoch file. */
    REPORT_VOTE_WRITING_AOF,
    REPORT_VOTE_NO_FSYNC,
    REPORT_VOTE_INCOMPLETE, /* It has rejected a write. */
    REPORT_VOTES
};

/* Apart from `name` and `presence`, the fields have the last values that the node has sent. */
struct report_node {
    char name[NODE_NAME_SIZE]; /* The node ID if the node was removed from the cluster. */
    enum report_presence presence;
    enum protocol_status status;
    uint64_t since_s; /* With REPORT_OFFLINE, the time at which the node left. */
    /* Its data has every write up to this time. This is 0 for a primary or a linked replica. */
    uint64_t until_s;
    uint64_t epoch, offset;
    uint32_t priority;    /* Lower values are preferred, and 0 is never promoted. */
    char host[HOST_SIZE]; /* The server's address, or empty if unknown. */
    int port;
    bool is_hung;    /* The server does not respond to its own redis-watch. */
    bool awaited;    /* Promoting another server would lose data that this one has. */
    uint64_t keys;   /* 0 if the server is empty or the number is unknown. */
    bool is_interim; /* The server is a read-only primary until another has its data. */
    int64_t lag_s;   /* The age of the oldest write that the server lacks, or -1 if unknown. */
    struct report_dataset dataset; /* Valid if report_has_dataset(). */
    struct report_comparison comparison;
    struct info_values info; /* Unknown unless the values are recent. */
    struct report_peer peer;
    struct report_path path;
    struct gate_status gate;
    enum report_vote vote;
    bool lacks_fsync;  /* The server's settings do not have it sync every write. */
    bool is_busy;      /* The server has not answered for a second. */
    bool awaits_disk;  /* The server or the epoch file is waiting for a disk. */
    bool is_last_copy; /* The server is hung, but is not killed. */
    struct load_progress progress;
    struct upstream_status upstream, tested; /* See struct display_record. */
    uint64_t set_aside_epoch, damaged;       /* See struct display_record. */
    uint32_t failing_repairs;                /* See repairs_failing(). */
    struct oom_kills oom;
    struct file_loss file_loss;
    bool lacks_aof; /* The epoch is durable, and the server cannot put a write on its disk. */
};

struct report_promotion {
    uint64_t when_s;
    char to[NODE_NAME_SIZE];
    char from[NODE_NAME_SIZE]; /* Empty if there was no previous primary. */
    enum redis_cause cause;
    enum redis_proof proof; /* This covers only the writes that the gate has acknowledged. */
    uint32_t downtime_ms;   /* Write downtime, or 0 if unknown. */
    bool is_unobserved;     /* The start of the outage was not seen, so that is an upper bound. */
    bool is_restore;        /* See struct promotion_details. */
    int64_t lost;           /* Bytes of writes that the new primary lacks, or -1 if unknown. */
    uint64_t keys;          /* Keys on the new primary when it was promoted. */
    uint64_t keys_before;   /* Keys on the previous primary when it was last seen. */
    uint64_t until_s;       /* The new primary has every write up to this time. */
    uint64_t last_s;        /* The time of the last write to the previous primary. */
    uint64_t oom_limit;     /* See struct promotion_details. */
};

/* Where a port of a client endpoint leads. */
enum report_port_use {
    REPORT_PORT_UNKNOWN, /* No route tells, as with the user's own backends. */
    REPORT_PORT_WRITES,
    REPORT_PORT_READS, /* It leads to the replicas, although it may fall back on the primary. */
};

/* The result of a node's last attempt to connect to a virtual IP the way clients do. */
struct report_endpoint_probe {
    char node[NODE_NAME_SIZE], host[REPORT_NAME_SIZE];
    int port;
    enum report_port_use use;
    int error;               /* An errno value, or 0 if a Redis server responded. */
    uint64_t last_success_s; /* The last successful probe from that node, or 0 if there was none. */
};

/* The epochs that the data of an upstream belong to. */
struct report_standby {
    uint64_t epoch;              /* The newest epoch if it is such a one, or 0. */
    struct redis_replid retired; /* Its servers have this stream to the end, or this is zero. */
    uint64_t replacing_epoch;    /* An upstream has replaced the data of all earlier epochs. */
};

#define REPORT_FOREIGN_MAX 16

struct report {
    char resource[REPORT_NAME_SIZE];
    char node[NODE_NAME_SIZE]; /* The node that produced the report. */
    enum report_state state;
    enum rank_reason reason; /* Valid with REPORT_BLOCKED. */
    enum startup_wait startup_wait;
    uint32_t wait_left_s; /* With STARTUP_WAIT_APPLIES, the time until the promotion. */
    /* The start of the write downtime. This is 0 if writes are accepted, or never have been. */
    uint64_t down_since_s;
    /* True if redis-watch saw writes stop. Otherwise they may have continued after that time. */
    bool is_down_since_exact;
    char primary[NODE_NAME_SIZE];   /* Empty if there is no primary. */
    char successor[NODE_NAME_SIZE]; /* The most up-to-date server that is present, or empty. */
    uint64_t write_rate;            /* Bytes per second in the last minute, or 0 if unknown. */
    uint32_t canceled_switchovers;  /* Counted since this redis-watch started. */
    bool awaits_promote;            /* Pacemaker does not list the primary as promoted yet. */
    /* The nodes that run Redis or have done so. Nodes that only vote are not listed. */
    size_t node_count;
    struct report_node nodes[NODES_MAX];
    /* The nodes without a vote. Only `name`, `presence`, `since_s`, `host`, `peer` and `path`
     * apply. */
    size_t proxy_count;
    struct report_node proxies[REDIS_PROXIES_MAX];
    /* The most recent promotion comes last. */
    size_t promotion_count;
    struct report_promotion promotions[PROTOCOL_TIMELINES];
    uint32_t quorum_servers; /* The servers of the newest epoch; 0 unless that is synchronous. */
    bool is_durable;         /* That epoch acknowledges writes only when they are on disk. */
    bool has_totals;         /* False until the epoch file has been read. */
    struct redis_totals totals;
    size_t endpoint_count;
    struct report_endpoint_probe endpoints[REPORT_PROBES_MAX];
    /* The HAProxy resource that routes to this Redis resource, or empty if unknown. */
    char haproxy[REPORT_NAME_SIZE];
    uint64_t certificate_s; /* Expiry of the local server's certificate, or 0 if it has none. */
    char certificate[256];  /* The path of that certificate. */
    uint64_t ticks_since_s; /* Start of the measurement of Corosync's latency, or 0 if none. */
    int64_t late_ms;        /* The highest latency measured outside of membership changes. */
    /* These addresses are colocated with the primary, but are not configured for Redis. */
    size_t foreign_count;
    char foreign[REPORT_FOREIGN_MAX][REPORT_NAME_SIZE];
    struct report_heartbeats heartbeats;
    struct report_standby standby;
    /* Why the scheduler last ruled out an early promotion of the local replica, or empty. */
    char obstacle[160];
};

/* Formats a report as text. The caller frees the result. */
char *report_write(const struct report *report);

/* Parses a report. Returns 0, -EPROTONOSUPPORT for another version of the format, or -EBADMSG. */
[[nodiscard]] int report_read(const char *text, struct report *report);

/*
 * These write the lines of one node's comparison, and parse one of them. Other lines are ignored.
 * The daemons exchange their results in the same format.
 */
void report_write_comparison(FILE *out, const struct report_comparison *result);
void report_read_comparison(const char *line, struct report_comparison *result);

/* This request returns the current report immediately. */
#define REPORT_NOW "report"
/* This request first lets every node probe the client endpoints, for at most REPORT_PROBE_MS. */
#define REPORT_PROBE    "probe"
#define REPORT_PROBE_MS 2000

/*
 * Sends one of these requests to the local redis-watch. Returns 0, an error of report_read(),
 * -ETIMEDOUT, or -ENOENT or -ECONNREFUSED if it is not running. On failure *report is unchanged.
 */
[[nodiscard]] int report_query(const char *resource, const char *request, struct deadline deadline,
                               struct report *report);

/* Does the same, but returns a reply of at most `limit` bytes as text, which the caller frees. */
[[nodiscard]] int report_request(const char *resource, const char *request, size_t limit,
                                 struct deadline deadline, char **reply);

/* Returns the node with that name, or NULL if there is none. */
const struct report_node *report_find(const struct report *report, const char *name);

/* Returns true if the previous primary paused writes and handed all of them over. */
bool report_is_handover(enum redis_cause cause);

#endif
