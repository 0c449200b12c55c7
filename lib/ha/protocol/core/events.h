// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The inputs and outputs of the protocol: configuration, epoch file, events and effects.
 */
#ifndef RHA_LIB_HA_PROTOCOL_CORE_EVENTS_H
#define RHA_LIB_HA_PROTOCOL_CORE_EVENTS_H

#include "lib/base/sizes.h"
#include "lib/ha/protocol/core/message.h"

#define PROTOCOL_TICK_MS            100   /* Interval between ticks, unless all grants arrive */
#define PROTOCOL_LEASE_MS           500   /* Lease granted by one tick */
#define PROTOCOL_WAIT_MS            1000  /* Grace period for unresponsive ring members */
#define PROTOCOL_RETRY_MS           200   /* Retry interval for a failed command */
#define PROTOCOL_COMMAND_TIMEOUT_MS 1000  /* Time after which a command counts as lost */
#define PROTOCOL_STATE_INTERVAL_MS  1000  /* Interval for reporting a changed offset */
#define PROTOCOL_PROMOTE_WAIT_MS    3000  /* Time for Pacemaker to promote the winner */
#define PROTOCOL_FIRST_SCORE_MS     15000 /* Longest delay of the first score */
#define PROTOCOL_SWITCHOVER_MS      10000 /* Time for Pacemaker to act on a switchover */
#define PROTOCOL_CLOSE_MS           500   /* Highest lag at which a handover pauses writes */
#define PROTOCOL_PROBE_INTERVAL_MS  1000  /* Interval between path probes while all succeed */
#define PROTOCOL_PROBE_TIMEOUT_MS   500   /* Their time limit, and the interval after a failure */
#define PROTOCOL_PATIENCE_MS        60000 /* Time for which a hung replica is left alone */
#define PROTOCOL_DISCONNECTED_MS    3000  /* Delay until disconnected servers go into the CIB */
#define PROTOCOL_SYNC_ATTEMPTS      3     /* Failed full syncs before a replica backs off */
#define PROTOCOL_PROMOTIONS_BITS    16    /* Epoch bits for promotions within one ring */
#define PROTOCOL_TIMELINES          8
#define PROTOCOL_EFFECTS_MAX        32

#define PROTOCOL_UPSTREAM UINT32_MAX /* In place of a node ID, the upstream of a standby */

struct protocol_node {
    uint32_t id;
    char name[NODE_SHORT_NAME_SIZE];
};

struct protocol_config {
    uint32_t self;               /* Corosync ID of the local node */
    uint32_t down_after_ms;      /* The down_after parameter */
    uint32_t node_down_after_ms; /* The node_down_after parameter; 0 for no interim ring */
    uint32_t startup_wait_ms;    /* The startup_wait parameter; 0 for no limit */
    uint32_t upstream;           /* A hash of the upstream parameter; 0 if it is not set */
    uint64_t session;        /* Random and unique to this run of the daemon; 0 for no heartbeats */
    uint32_t priority;       /* The configured replica-priority */
    uint64_t max_lag;        /* In bytes; 0 for no limit */
    uint32_t ring_change_ms; /* Corosync's token + consensus timeouts */
    uint64_t current_ring;   /* Ring in which the previous daemon was current, or 0 */
    bool synchronous;        /* The parameter of that name */
    uint16_t announced_port; /* The gate's port if the parameter gate_only is true; otherwise 0 */
    bool was_primary;        /* The server was the primary when this daemon started */
    bool was_promoted_early; /* Pacemaker had not promoted it yet */
    bool requires_quorum;    /* The resource has requires=quorum and need not wait for fencing */
    bool has_equal_votes;    /* Any set of nodes as large as the smallest quorum is quorate */
    /* The nodes of corosync's list that have a vote. Others are added without a name. */
    size_t node_count;
    struct protocol_node nodes[NODES_MAX];
    /* Those that have none. The two counts add up to NODES_MAX at most. */
    size_t proxy_count;
    struct protocol_node proxies[NODES_MAX];
};

/* A position in the replication stream. */
struct protocol_position {
    uint64_t epoch; /* 0 if the data belongs to no known epoch */
    uint64_t offset;
    struct redis_replid replid;
    bool exact;          /* The offset is known, not estimated */
    bool files_missing;  /* This is what the files once had; the server loaded less */
    bool from_watermark; /* The data may go further, by writes that this node has not confirmed */
};

/*
 * What must survive a restart. redis-watch writes it to the epoch file crash-safely
 * (lib/base/dual_file.h), and then reports PROTOCOL_EVENT_FILE.
 */
struct protocol_record {
    uint64_t generation; /* Incremented with every change */
    uint64_t ended;      /* This epoch and all earlier ones have ended */
    size_t timeline_count;
    struct redis_timeline timelines[PROTOCOL_TIMELINES]; /* In ascending order of epoch */
    size_t holder_count;
    struct redis_holder holders[REDIS_MEMBERS_MAX];
    uint64_t disconnected_epoch; /* The epoch in which `disconnected` was observed */
    struct redis_disconnected disconnected;
    /*
     * The position that the server's data files are known to have reached. `exact` means that it
     * was recorded at a stop and the server has not run since.
     */
    struct protocol_position stored;
    struct {
        bool is_valid;
        struct quorum_position accepted; /* Together with `ended`, this is a struct quorum_vote */
        uint64_t unmarked; /* Up to this epoch, it may have confirmed writes without a watermark */
    } vote;
};

/* The disconnected servers as the CIB has them, for nodes whose daemons were not running. */
struct protocol_disconnected {
    uint64_t epoch, offset; /* The primary's position at the time */
    size_t count;
    uint32_t node[REDIS_MEMBERS_MAX];
};

/* The state of the data files, as found by the agent before it started the server. */
enum protocol_files {
    PROTOCOL_FILES_UNCLEAN,   /* The previous server was not seen to save and exit */
    PROTOCOL_FILES_CLEAN,     /* The previous server saved its data and exited */
    PROTOCOL_FILES_TRUNCATED, /* The append-only files are older or shorter than recorded */
};

/*
 * Whether a rewrite of the AOF is running or scheduled. A first one that fails is scheduled again.
 */
enum protocol_rewrite {
    PROTOCOL_REWRITE_NONE,
    PROTOCOL_REWRITE_ANY,
    PROTOCOL_REWRITE_FIRST, /* The files lack the data until it ends, or are waiting for one */
};

/* What a witness has found out about the port of another node's server. */
enum protocol_port {
    PROTOCOL_PORT_OPEN,        /* It has accepted the connection, or could not be probed */
    PROTOCOL_PORT_UNREACHABLE, /* It has not accepted the connection */
    PROTOCOL_PORT_CLOSED,      /* It has refused it, and Pacemaker manages the server */
};

#define PROTOCOL_RUN_UNKNOWN 1 /* The `run` of a server that has never responded */

/* The state of the local server, taken from one INFO reply. */
struct info_snapshot {
    uint64_t run;   /* Identifies the process: the first 64 bits of run_id */
    uint64_t order; /* All commands up to this sequence number preceded the INFO */
    bool loading;
    bool empty;         /* The server has no keys */
    bool is_persistent; /* Data is saved to disk, at the latest on shutdown */
    bool aof;           /* AOF is enabled */
    /* The data was loaded from an AOF, so the initial offset and ID are meaningless. */
    bool from_aof;
    bool has_load_errors;   /* The server has rejected commands of that AOF */
    bool has_child;         /* A background save or an AOF rewrite is running */
    bool saving;            /* A new data file is being written and is not yet in use */
    bool syncs_every_write; /* It has an AOF, and it or its gate would sync each write to that */
    bool should_sync;       /* That follows from its redis.conf too */
    uint64_t saved_s;       /* Completion time of the last RDB save */
    uint64_t aof_size;      /* Size of the AOF in bytes */
    /* The node's watermark before this process started, and whether it has loaded that extent */
    struct quorum_position watermark;
    bool has_loaded_watermark;
    bool has_skipped_aof; /* It was started empty, although the files have that extent */
    bool may_lack_tail;   /* A power failure may have cost the AOF what no gate had synced */
    bool has_retracted;   /* That watermark has replaced one that the AOF did not reach */
    enum protocol_files files;
    enum protocol_rewrite rewrite;
    bool eligible;         /* Nothing on this node prevents a promotion */
    bool rejects_commands; /* It permanently rejects commands that change its role */
    enum member_role role;
    enum member_link link;
    bool awaits_full_sync; /* Its primary may have to save the dataset first */
    uint32_t upstream;     /* Node ID of its configured primary, PROTOCOL_UPSTREAM or 0 */
    bool has_retired;      /* It is sealed, and shows other sites that it has the last write */
    /*
     * The replication position. This and the replid2 position are all zero if the server has no
     * data of any replication stream, as after a failed full sync.
     */
    struct redis_replid replid;
    uint64_t offset;
    uint64_t received_offset; /* This includes a partly received command; 0 if unknown */
    /* The first offset in the replication backlog. It moves only if that is full, or in a full
     * sync. */
    uint64_t backlog_start;
    bool is_backlog_full;
    /* The replica has rejected a write, so its data is complete only up to `complete_offset`. */
    bool has_rejected_writes;
    uint64_t complete_offset;
    int64_t changes; /* Changes since the last save; an increase shows that a client has written */
    /* The previous replication ID, and the offset up to which the data belongs to it. */
    struct redis_replid replid2;
    uint64_t replid2_offset;
    uint32_t priority;        /* The configured replica-priority */
    uint32_t replicas;        /* Replicas that count for min-replicas-to-write */
    bool replicas_late;       /* Replicas are connected, but soon none will count */
    bool lacks_replicas;      /* The user's own min-replicas-to-write is not met */
    uint64_t stored_s;        /* Unix time at which the loaded data was saved, or 0 */
    bool full;                /* Disk or memory is full */
    bool writes_anyway;       /* It is full, but accepts writes. This is only displayed */
    uint64_t memory_capacity; /* Memory limit in bytes; 0 if the disk prevents writes */
    uint8_t other_primaries;  /* Primaries of other Redis resources on this node */
};

/* What a standby has found at the address of its upstream. */
struct upstream_probe {
    uint32_t upstream; /* As in struct protocol_config */
    bool is_usable;    /* The local server could replicate from it now */
    bool has_retired;  /* It has stopped accepting writes for good */
    bool was_emptied;  /* It has had far fewer keys than the cluster, or has no history */
    bool is_accepted;  /* The operator has just agreed to replace the cluster's data with that */
    struct redis_replid replid, replid2; /* These four are as in struct info_snapshot */
    uint64_t offset, replid2_offset;
};

/* The state of the local redis-gate. All of this is zero while synchronous mode is off. */
struct protocol_gate {
    bool is_known; /* Its supervisor has reported since this daemon started */
    uint16_t port; /* Its port for clients, or 0 if the layout does not allow the mode */
    bool has_failed;
    bool is_stalled; /* Writes have not been confirmed in time */
    /* How long its present sync has taken, and how much longer that is than its size explains */
    uint64_t syncing_ms, overdue_ms;
    uint64_t ended; /* It releases nothing more in the epochs up to this one */
    /* It and its predecessors have released nothing beyond this in that epoch; zero if unknown. */
    struct quorum_position released;
    uint64_t watermark_epoch; /* The epoch of the last watermark that it has synced, or 0 */
};

/* What the local redis-gate may do. The array is in the order of the epoch's servers. */
struct protocol_gate_orders {
    uint64_t ended;
    /* The epoch to serve. If this is 0, so is the rest, and nothing is confirmed. */
    uint64_t epoch;
    struct redis_replid replid;
    bool is_durable;
    bool has_abandoned_aof; /* The local AOF may lack writes, so this node confirms nothing */
    bool awaits_work;       /* A server that is needed is slow, but makes progress */
    uint32_t required;      /* 0 on a replica, whose gate only writes watermarks */
    uint32_t replica[QUORUM_SERVERS_MAX]; /* The nodes that may confirm, or 0 */
    uint64_t on_disk;                     /* An offset at which the local AOF was complete, or 0 */
};

/* How the attempts to connect to another node have ended. These are masks of paths. */
struct path_probes {
    uint32_t node;
    unsigned accepted, refused;
    unsigned unanswered; /* The attempt timed out, or there was no route. */
};

/* What the kernel and the CIB say about the local node's paths. */
struct local_paths {
    unsigned no_carrier;
    unsigned excused; /* The accept queue overflows, or nothing is bound to the VIP. */
    bool vip_follows_primary;
};

/* What redis-watch has observed about the network. */
struct connectivity {
    struct local_paths local;
    struct redis_probe_targets targets;
    size_t peer_count;
    struct path_probes peers[PATH_PEERS_MAX];
};

/* A request from the resource agent. Each is answered by PROTOCOL_EFFECT_REPLY. */
enum protocol_request {
    PROTOCOL_REQUEST_PROMOTE, /* Completes when the promotion has been announced */
    PROTOCOL_REQUEST_DEMOTE,  /* Completes when the server is a sealed replica */
    PROTOCOL_REQUEST_STOP,    /* Hand over and store the position before a shutdown */
};

enum protocol_event_kind {
    PROTOCOL_EVENT_WAKE,      /* The requested wakeup; harmless at any other time */
    PROTOCOL_EVENT_RECORD,    /* The epoch file read at startup; empty if there is none */
    PROTOCOL_EVENT_CONNECTED, /* Reconnected to the server; earlier commands are done or lost */
    PROTOCOL_EVENT_SNAPSHOT,
    PROTOCOL_EVENT_SERVER_REFUSES, /* The server refuses us, for example at maxclients */
    PROTOCOL_EVENT_SERVER_BUSY,    /* The server has replied with BUSY, as in a long script */
    PROTOCOL_EVENT_SERVER_SILENT,  /* No reply for `silent_ms`, while our event loop was running */
    PROTOCOL_EVENT_SERVER_GONE,    /* The server process has exited */
    PROTOCOL_EVENT_RING,           /* A new ring, from CPG's totem callback */
    PROTOCOL_EVENT_GROUP,          /* `members` lists the nodes in the CPG group */
    PROTOCOL_EVENT_QUORUM,         /* A libquorum notification for `ring` */
    PROTOCOL_EVENT_GROUP_LOST,     /* The CPG connection was lost */
    PROTOCOL_EVENT_MESSAGE,        /* A CPG message from `node`, which may be the local node */
    PROTOCOL_EVENT_LINKS,          /* `members` lists the knet links that were up at `at_ms` */
    PROTOCOL_EVENT_FILE,           /* `number` is 1 if the epoch file was written, and 0 if not */
    PROTOCOL_EVENT_SET_ASIDE,      /* The effect of that name has succeeded for `number` */
    PROTOCOL_EVENT_DISK_PROBED,    /* `number` is 1 if PROTOCOL_EFFECT_PROBE_DISK succeeded */
    /* The PAUSE, RESUME or MIN_REPLICAS command `number` succeeded */
    PROTOCOL_EVENT_CONFIRMED,
    PROTOCOL_EVENT_WITNESS, /* The result of probing a server */
    PROTOCOL_EVENT_REQUEST, /* A request from the resource agent */
    /*
     * The reply to PROTOCOL_EFFECT_QUERY_SCHEDULER. It also arrives unsolicited, with `barred` set,
     * if the scheduler promotes no server because the local one is banned.
     */
    PROTOCOL_EVENT_SCHEDULER,
    PROTOCOL_EVENT_CONNECTIVITY, /* Path probes have ended, or a local interface has changed */
    PROTOCOL_EVENT_HEARTBEAT,    /* A heartbeat whose authentication code is valid */
    PROTOCOL_EVENT_GATE,
    PROTOCOL_EVENT_UPSTREAM, /* The result of a probe that began at `at_ms` */
    PROTOCOL_EVENT_CONFIG,   /* The parameters, `requires_quorum` or `has_equal_votes` may differ */
};

/* A list of node IDs: the members of a ring or of the CPG group, or the connected links. */
struct protocol_members {
    uint64_t ring;
    size_t count;
    uint32_t id[NODES_MAX];
    uint32_t quorum; /* Smallest number of members that can be quorate */
};

/* One input to the state machine. `kind` selects the member of the union. */
struct protocol_event {
    enum protocol_event_kind kind;
    uint64_t now_ms;
    uint64_t unix_s; /* Wall clock, for forced epochs */
    union {
        const struct protocol_config *config;
        struct protocol_record record;
        struct info_snapshot snapshot;
        struct connectivity connectivity;
        struct protocol_gate gate;
        struct upstream_probe upstream;
        struct protocol_members members;
        struct redis_heartbeat heartbeat;
        struct {
            uint32_t node;
            struct redis_message message;
        };
        struct {
            uint64_t ring;
            bool quorate;    /* The ring is quorate */
            uint32_t stayed; /* Voting members from this node's previous ring, including itself */
            uint32_t joined; /* Voting members from other rings */
        };
        struct {
            uint32_t suspect; /* The probed node; 0 for Sentinel's view of the local server */
            enum member_answer answer;
            enum protocol_port port;
        };
        struct {
            enum protocol_request request;
            uint64_t deadline_ms; /* Absolute time */
            bool fenced;          /* Pacemaker fences lost nodes before it promotes */
        };
        struct {
            uint64_t query_id; /* The `number` of the query */
            bool promotes;     /* The scheduler would promote the local server */
            bool barred;
        };
        struct {
            uint64_t silent_ms;
            bool awaits_disk; /* The process is in uninterruptible sleep */
        };
        uint64_t number;
    };
    uint64_t at_ms; /* When the link status or the upstream was read */
    /*
     * With the epoch file's events, the watermark that was read after the gate had been shown
     * protocol_ended_in() of that file. It is zero if there is none.
     */
    struct quorum_position watermark;
};

enum protocol_effect_kind {
    /* Commands for the local server. They must be executed in sequence. */
    PROTOCOL_EFFECT_SEAL,         /* REPLICAOF to no server; with PROTOCOL_UPSTREAM, it retires */
    PROTOCOL_EFFECT_REPLICATE,    /* REPLICAOF node */
    PROTOCOL_EFFECT_PROMOTE,      /* REPLICAOF NO ONE */
    PROTOCOL_EFFECT_PAUSE,        /* CLIENT PAUSE WRITE, indefinitely */
    PROTOCOL_EFFECT_RESUME,       /* CLIENT UNPAUSE */
    PROTOCOL_EFFECT_MIN_REPLICAS, /* min-replicas-to-write `number`, max-lag 2 */
    PROTOCOL_EFFECT_DROP_CLIENTS,
    /* Signals for the server process. */
    PROTOCOL_EFFECT_STOP,     /* SIGSTOP */
    PROTOCOL_EFFECT_CONTINUE, /* SIGCONT */
    PROTOCOL_EFFECT_KILL,     /* SIGKILL */
    /* Queries, each of which is answered by an event. */
    PROTOCOL_EFFECT_POLL_SERVER, /* Take an INFO snapshot now */
    PROTOCOL_EFFECT_POLL_LINKS,
    PROTOCOL_EFFECT_PING_SUSPECT, /* PING the server on `node` */
    /*
     * Asks whether Pacemaker would promote the local server, given the scores of the ranking. The
     * reply must carry `number`.
     */
    PROTOCOL_EFFECT_QUERY_SCHEDULER,
    /* Outputs. */
    PROTOCOL_EFFECT_WRITE_FILE,      /* Write protocol->file.writing to the epoch file */
    PROTOCOL_EFFECT_SEND_STATE,      /* Send protocol->outgoing to the CPG group */
    PROTOCOL_EFFECT_TICK,            /* Send a tick with the time of this event */
    PROTOCOL_EFFECT_SCORE,           /* Publish `score` as the promotion score */
    PROTOCOL_EFFECT_REPLY,           /* Reply to the agent's request with `result` */
    PROTOCOL_EFFECT_SEND_HEARTBEATS, /* Send each member what protocol_make_heartbeat() returns */
    /* Send a tick now, even if another daemon supplies the usual ones */
    PROTOCOL_EFFECT_PROBE_RING,
    /* Keep the data files from before the epoch `number`. This is repeated until it succeeds. */
    PROTOCOL_EFFECT_SET_ASIDE,
    PROTOCOL_EFFECT_PROBE_DISK, /* Sync a write in the data directory and in the state directory */
};

struct protocol_effect {
    enum protocol_effect_kind kind;
    uint64_t order; /* Sequence number of a server command */
    uint64_t number;
    uint32_t node;
    int score;
    int result;      /* 0 or a negative errno value */
    bool to_promote; /* The reply is for a promote request */
};

struct protocol_effects {
    size_t count;
    struct protocol_effect effect[PROTOCOL_EFFECTS_MAX];
    uint64_t wake_ms; /* Latest time for PROTOCOL_EVENT_WAKE; UINT64_MAX for none */
};

#endif
