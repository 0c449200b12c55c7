// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * A deterministic simulation of several protocol state machines in one process, with models of
 * Redis, corosync, Pacemaker, clients and an operator. A schedule depends only on its seed and the
 * options, so any invariant violation can be reproduced. Nodes are indexes from 0; the node ID is
 * the index + 1.
 */
#ifndef RHA_SIM_H
#define RHA_SIM_H

#include "agents/redis/gate/core/recorder.h"
#include "lib/ha/protocol/protocol.h"
#include "sim_fault.h"
#include "sim_loss.h"
#include "sim_vip.h"

#define SIM_NODES      7
#define SIM_STREAMS    96
#define SIM_RENEWALS   16
#define SIM_WRITES     4096   /* Maximum writes in a schedule or a stream */
#define SIM_PING       0xffff /* Stream entry that advances the offset without a write */
#define SIM_COMMANDS   64
#define SIM_OUTBOX     256
#define SIM_FAULTS     24
#define SIM_PROMOTIONS 256
#define SIM_JOBS       256
#define SIM_MESSAGES   2048
#define SIM_DATAGRAMS  512
#define SIM_EVENTS     8192   /* Maximum pending events */
#define SIM_BUCKETS    131072 /* 2 ms each, which covers nearly any schedule */
#define SIM_LINE       256    /* Maximum length of a line in a scenario */
#define SIM_GATE_PORT  16379
#define SIM_PRIORITY   100 /* Default replica-priority */
#define SIM_MAXMEMORY  100 /* Default maxmemory */

#define MS     1000ULL /* Simulated time is in microseconds */
#define SECOND (1000 * MS)
#define NEVER  UINT64_MAX

enum sim_event_kind {
    EV_FAULT,
    EV_FAULT_END,
    EV_CLIENT,
    EV_WATCH_WAKE,
    EV_WATCH_LOAD,
    EV_WATCH_POLL,
    EV_MESSAGE,
    EV_DATAGRAM,
    EV_RING,
    EV_QUORUM,
    EV_GROUP,
    EV_GROUP_REJOIN,
    EV_LINKS,
    EV_REFORM,
    EV_COMMAND,
    EV_INFO,
    EV_GONE,
    EV_FILE,
    EV_SET_ASIDE,
    EV_DISK_PROBED,
    EV_WITNESS,
    EV_PLAN,
    EV_PROBE,
    EV_VIP,
    EV_SIGNAL,
    EV_CONNECT,
    EV_SYNCED,
    EV_STREAM,
    EV_ACK,
    EV_CRON,
    EV_LINK_DOWN,
    EV_LOADED,
    EV_WAKE_SERVER,
    EV_SCRIPT_END,
    EV_ATTR,
    EV_SCHEDULER,
    EV_ACT,
    EV_ACT_STEP,
    EV_MONITOR,
    EV_FENCE,
    EV_POWER_OFF,
    EV_BOOT,
    EV_SNAPSHOT,
    EV_DEVICE,
    EV_HEAL,
    EV_OPERATOR,
    EV_WATCH_RESTART,
    EV_GATE_POLL,
    EV_GATE_ORDERS,
    EV_GATE_READ,
    EV_GATE_QUERY,
    EV_GATE_REPLY,
    EV_GATE_SYNC,
    EV_END,
};

/* A scheduled event. The meaning of the arguments `a` to `d` depends on the kind. */
struct sim_event {
    uint64_t at;
    enum sim_event_kind kind;
    int node;
    uint64_t a, b, c, d;
};

/*
 * The pending events. A key consists of the time and a sequence number. Each bucket is an unsorted
 * list, and `used` has a bit for each non-empty bucket. The single wakeup of each daemon is kept
 * separately.
 */
struct sim_queue {
    uint64_t sequence;
    size_t first_word;        /* No earlier word of `used` has a bit set */
    uint32_t free, fresh;     /* Head of the free list, and first unused slot */
    uint64_t wake[SIM_NODES]; /* Keys, or NEVER */
    uint64_t used[SIM_BUCKETS / 64];
    uint32_t head[SIM_BUCKETS]; /* Valid for non-empty buckets */
    struct sim_slot {
        uint64_t key;
        uint32_t next; /* Next slot in the bucket or the free list */
        struct sim_event event;
    } slot[SIM_EVENTS];
};

enum sim_persistence {
    SIM_RDB,
    SIM_AOF,
    SIM_NOTHING
};

enum sim_profile {
    PROFILE_ASYNCHRONOUS,
    PROFILE_SYNCHRONOUS,
    PROFILE_DURABLE, /* Synchronous, with an AOF */
    PROFILES
};

/* The history under one replication ID. A server's data is the first `length` entries of one. */
struct sim_stream {
    int parent;
    uint32_t fork;      /* Length at which it forked from its parent */
    uint32_t shift;     /* The Redis offset is length - shift */
    uint32_t promotion; /* Number of the promotion that began it, or 0 */
    uint32_t length;
    bool manual; /* Begun by a manual promotion; has no epoch until renewed */
    int renewals;
    struct {
        uint32_t length, promotion;
    } renewal[SIM_RENEWALS]; /* New epochs begun by the same primary */
    uint16_t write[SIM_WRITES];
};

struct sim_write {
    uint64_t at;
    uint32_t position;
    int server, stream;
    int promotion;                  /* Its server's entry in sim.promotion */
    unsigned members;               /* Mask of the servers of the epoch that acknowledged it */
    unsigned given_up;              /* Mask of the nodes that an operator has given up since */
    bool on_manual_primary;         /* An operator had promoted its server, which had no epoch */
    bool was_retracted;             /* A disk has lost it after its sync, which went unnoticed */
    bool wait;                      /* Its client is blocked in WAIT */
    uint64_t ticket;                /* Its place in the gate's barrier */
    unsigned copies;                /* Mask of replicas that had it when they answered the gate */
    uint64_t copied_at;             /* When the last of them first did so */
    uint64_t on_disk_at[SIM_NODES]; /* When their copies count, in a durable cluster */
    struct sim_acknowledgment acknowledgment[MODES];
};

/* A dataset, which consists of the first `length` entries of a stream. */
struct sim_data {
    int stream;
    uint32_t length;
};

/* What a daemon knew when it decided on a promotion. Its server may execute that much later. */
struct sim_decision {
    uint64_t epoch;
    unsigned sealed;   /* Mask of the servers whose final position it had */
    unsigned isolated; /* Those that had given up their last writes */
};

/* The state of the servers when one of them became a primary or renewed its epoch. */
struct sim_promotion {
    uint64_t at;
    uint64_t sealed_at; /* When its server had been detached from the previous primary */
    int node;
    bool by_operator;
    bool is_proven;
    bool trusts_retraction;
    bool adds_server;      /* The primary has merely begun to count another server */
    bool has_acknowledged; /* Its gate has released a reply */
    uint64_t epoch;        /* 0 for a manual promotion */
    unsigned skipped;      /* Mask of servers that took no part in the election */
    unsigned members;      /* Those that counted in the previous synchronous epoch */
    unsigned restarted;    /* Those that had only what they had loaded from disk */
    unsigned given_up; /* Those that an operator had written off, removed or promoted manually */
    struct sim_data memory[SIM_NODES], disk[SIM_NODES];
};

enum sim_gate_reply {
    GATE_REPLY_POSITION,
    GATE_REPLY_CONFIRMATION,
    GATE_REPLY_BUSY,
    GATE_REPLY_CLOSED
};

/* A gate's own connection to the local server or to a replica. */
struct sim_gate_connection {
    bool is_configured, is_connected;
    bool is_closed; /* The server has closed it, and the gate has yet to notice */
    bool awaits_poll;
    uint64_t query;               /* Number of the outstanding query, or 0 */
    struct recorder_mark request; /* For a replica's gate; the epoch is 0 for a server */
    bool awaits_sync;             /* That gate has the request, and is writing its watermark */
    enum sim_gate_reply reply;
    struct barrier_position position;
};

/* A node's watermark file. */
struct sim_watermark {
    uint64_t ended;
    struct quorum_position position;
    uint32_t extent; /* The length of the AOF in stream entries */
    bool is_damaged; /* The AOF has lost some of those */
    bool is_tentative, is_retraction;
    bool precedes_boot;              /* The node has lost power since it wrote this one */
    struct quorum_position previous; /* A tentative one can fall back to these two */
    uint32_t previous_extent;
};

struct sim_gate {
    bool running;
    uint64_t frozen_until;
    struct protocol_gate_orders orders;
    uint64_t outdated_at; /* Since when its daemon has had other orders, or 0 */
    struct sim_gate_connection connection[SIM_NODES];
    struct barrier barrier;
    struct recorder recorder;
    uint32_t shift;   /* That of the stream which the recorder has last seen */
    uint64_t syncing; /* Identifies the write of the watermark that is in progress */
    uint64_t syncing_since;
    bool has_stored; /* That watermark is on disk already, before the AOF */
    /* The replies to these writes are held from `first` on, and in transit from `unread` on. */
    size_t first, unread, end;
    uint16_t pending[SIM_WRITES];
    uint64_t stale_ticket; /* The ticket of a held read that lacks an acknowledged write, or 0 */
};

struct sim_server {
    bool up, hung, stopped, paused, loading, script, live;
    bool epoch_pending; /* Promoted, but the epoch has not begun yet */
    uint64_t run, up_since, live_since, ended_at;
    uint64_t sealed_at; /* When it was last detached from a primary */
    uint64_t paused_at; /* When the present pause began */
    int promotion;      /* Its latest entry in sim.promotion */
    bool has_replid2;   /* It reports a replid2 */
    uint32_t replid2_length;
    bool manual;        /* It was promoted manually */
    uint64_t found_at;  /* When its daemon detected that */
    uint64_t linked_at; /* When a replica last connected */
    uint64_t script_since;
    uint64_t rejects_aof_until; /* A process that starts earlier loads only half of its AOF */
    bool has_load_errors;
    struct sim_watermark watermark; /* As found by the agent */
    uint64_t responsive_since;      /* End of the last hang, SIGSTOP or script */
    enum member_role role;
    enum member_link link;
    int upstream;                 /* Its primary, or -1 */
    enum member_link remote_link; /* Its link to the upstream; unknown if it is not attached */
    bool may_connect, has_retired;
    uint64_t link_generation;
    int stream;
    uint32_t length;
    uint32_t backlog_start; /* Its length at its start, or after its last full sync */
    bool emptied;           /* Emptied by a failed full sync; reports no position */
    bool has_skipped_aof;   /* It was started like that */
    bool hides_aof;         /* It has had no full sync since, so its files are still the old ones */
    uint64_t source_until;  /* Until then, a start may rely on what its daemon said at the stop */
    int min_replicas;       /* -1 until its daemon sets it */
    uint32_t priority;
    bool has_replica[SIM_NODES]; /* Connected replicas, as seen by the primary */
    uint32_t ack_length[SIM_NODES];
    uint64_t ack_at[SIM_NODES];
    uint32_t unconfirmed_from; /* Index into sim.write */
    int disk_stream;
    uint32_t disk_length;
    uint32_t
        synced_length;   /* In a durable cluster, this much of the AOF survives a power failure */
    bool has_lost_power; /* Since its last start */
    bool replaces_aof;   /* The next AOF on disk is a new one, with a base file of this length: */
    uint32_t base_length;
    uint64_t rewrites_until; /* The end of an ordinary rewrite of the AOF */
    bool is_truncated;  /* Its files have lost data, whether or not the epoch file shows that */
    bool had_files;     /* It found data files at its start */
    bool has_twins;     /* The last stop has left an RDB file with the data of the AOF */
    bool from_shutdown; /* This process has loaded that file */
    uint64_t aof_complete_at;  /* Until then, the AOF predates the last full sync */
    uint64_t saved_at;         /* Completion of the last save, as shown by INFO */
    bool saved, files_lost;    /* Shut down cleanly; lost data files since */
    enum protocol_files files; /* As found by the agent */
    uint64_t lag;              /* Additional replication delay */
    uint64_t stream_due;       /* When the last entry that was sent to it arrives */
    int64_t changes;           /* Writes by clients */
    bool disk_full;
    uint64_t maxmemory;        /* maxmemory */
    uint64_t replied_at;       /* Last reply to its daemon */
    uint64_t refuses_until;    /* It refuses new connections */
    uint64_t rejects_until;    /* It rejects commands */
    uint64_t sync_fails_until; /* Its full syncs fail */
    uint64_t flaky_until;      /* Its daemon's connection is unreliable */
};

struct sim_watch {
    bool running, frozen;
    bool off_group; /* Disconnected from CPG although corosync runs */
    uint64_t frozen_until, generation, joined_at, ended_at;
    uint32_t quorum; /* According to the node list at its start */
    struct protocol protocol;
    struct protocol_effect commands[SIM_COMMANDS];
    uint64_t command_run[SIM_COMMANDS]; /* The process that each command is for */
    size_t command_head, command_count;
    uint64_t command_at, last_command, signal_at;
    size_t busy_wakeups;   /* Consecutive requests for a wakeup within 1 ms */
    uint64_t connected_to; /* The connected server process, or 0 */
    size_t unanswered;     /* Commands delivered over a connection that then broke */
    size_t buffered;       /* Datagrams that have arrived while it was frozen */
    struct connectivity connectivity;
    enum member_answer sentinel_sees, sentinel_reported;
    uint64_t sentinel_at; /* When Sentinel's view will be reported */
    uint64_t deposed_at;  /* Since when it could have demoted a deposed primary, or 0 */
};

enum sim_act {
    ACT_NONE,
    ACT_START,
    ACT_STOP,
    ACT_PROMOTE,
    ACT_DEMOTE
};

/* What sim_startup.c knows about a node. */
struct sim_startup {
    uint64_t off_until;      /* It does not boot before then */
    uint64_t missed_at;      /* Since when a primary has visibly worked without its server, or 0 */
    bool was_disconnected;   /* That had lasted long enough for the cluster to know */
    struct sim_data newer;   /* Its files when startup_wait passed over them, until they are safe */
    uint64_t passed_over_in; /* The epoch of that promotion */
    struct protocol_disconnected in_cib;
    uint64_t cib_due_at;
};

struct sim_node {
    bool up, frozen, corosync, corosync_stopped, standby, fence_wanted;
    bool clock_stops; /* The clock stops during a freeze, as in a paused VM */
    uint64_t frozen_at, frozen_until, freeze_end, false_silence_until;
    uint64_t stale_at;           /* Delivery time of messages for a killed, frozen daemon */
    uint64_t disturbed_at;       /* Time of the last fault */
    bool gone;                   /* Permanently lost */
    bool removed;                /* Also removed from corosync's node list */
    bool redis_link_down;        /* A Redis link to some node is down */
    uint64_t redis_link_down_at; /* When that was last the case */
    uint64_t partitioned_at;     /* Since when it has been fully partitioned, or 0 */
    bool device_unreachable;     /* Partitioned from the quorum device */
    uint64_t visible_at;         /* When its state last reached a working quorate ring */
    bool clients_blocked;        /* Not even established connections of clients work */
    struct sim_filter filter;
    int disturbances;
    uint64_t clock_offset, clock_stopped;
    struct sim_server server;
    struct sim_watch watch;
    struct sim_gate gate;
    struct protocol_record disk;
    struct sim_watermark watermark;
    uint64_t file_fails_until;
    uint64_t wall_clock_ahead;
    bool is_in_cib;
    uint64_t epoch_in_cib, epoch_due_at; /* The <redis>-epoch attribute and its update time */
    bool written_off;
    uint64_t disk_stalls_until, disk_is_slow_until;
    bool has_intact_disk; /* It has had the cluster's data on disk, and no damage since */
    struct sim_decision decision;
    struct sim_startup startup;
    uint32_t upstream; /* The parameter, as the last action on this node had it */
    bool has_set_aside;
    uint64_t forced_run; /* Process named by force-promote, or 0 */
    /* corosync */
    uint64_t ring, ring_before, ring_at;
    uint64_t current_ring;               /* As saved in its daemon's run directory */
    uint64_t sequence, sequence_on_disk; /* Ring sequence, which is written without fsync */
    unsigned ring_members, group_announced;
    uint64_t quorum_ring;  /* Ring of the last quorum notification */
    uint64_t quorum_at;    /* Arrival of the last pending notification */
    bool quorate, saw_all; /* saw_all implements wait_for_all */
    struct {
        bool tick;
        uint64_t value;
    } outbox[SIM_OUTBOX];
    size_t outbox_count;
    uint64_t last_delivery, delay_until;
    /* Pacemaker */
    bool started, promoted, failed;
    bool unclean; /* It lost power while it ran the resource, and a slow device must confirm that */
    uint64_t fence_retry_at; /* No new attempt to fence it is made before then */
    bool demotes;            /* Its promotion failed, so a demotion follows */
    enum sim_act act;
    uint64_t act_token, act_deadline;
    uint64_t act_stopped; /* Clock stoppage that this action has allowed for */
    int act_step, act_result;
    int score;
    int seen[SIM_NODES];
    bool scheduler_busy, scheduler_due;
    uint64_t scheduler_token;
    int planned;
    uint64_t approved_ring; /* Ring in which the scheduler approved it, or 0 */
    bool allowed;           /* Pacemaker approved or requested its promotion */
    bool promoted_early;    /* As saved in its daemon's run directory */
    bool has_canceled;      /* Its daemon has cleared the agent's flag during this demotion. */
    uint64_t promoted_run;  /* The process that was last promoted */
};

struct sim_ring {
    uint64_t id;
    unsigned members;
    bool broken;
    uint64_t broken_at;
    uint64_t idle_token_until; /* Until then, a broken ring can still return one tick */
    unsigned outcast; /* The mask of a former member for which this broken ring still waits */
};

/* How the fence device behaves until all faults have ended. */
enum sim_fence_device {
    FENCE_QUICK,
    FENCE_SLOW,  /* It takes up to 40 s, and fences even if the node has returned */
    FENCE_FAILS, /* Each attempt fails after up to 20 s */
};

enum sim_standby_phase {
    STANDBY_NOT_YET,
    STANDBY_SWAPPING, /* The upstream is the cluster's own standby, and has yet to take over */
    STANDBY_FOLLOWING,
    STANDBY_RETIRED, /* The upstream has stopped accepting writes */
    STANDBY_TAKING_OVER,
    STANDBY_ENDED,
    STANDBY_ABANDONED, /* The swap has not taken place */
};

struct sim_standby {
    enum sim_standby_phase phase;
    uint64_t since;
    uint32_t in_cib;      /* The parameter */
    struct sim_data data; /* That of the upstream */
    int failovers;
    bool is_unrelated, was_forced;
    uint32_t replaced_writes; /* The operator has agreed to discard this many of the first writes */
};

/* The lines of a scenario, without comments. */
struct sim_scenario {
    int count;
    char line[1 + SIM_NODES + SIM_FAULTS][SIM_LINE];
};

struct sim_options {
    const struct sim_scenario *scenario; /* If set, the seed determines only the timing */
    int nodes;                           /* If 0, the seed determines `nodes` and `voters` */
    int voters;                          /* This many nodes after the servers only vote */
    int proxies;                         /* This many of the last nodes have HAProxy, but no vote */
    uint64_t aim;                        /* Mask of preferred fault kinds; 0 for no preference */
    enum sim_mix mix;
    enum sim_profile profile;
    bool standby;            /* The operator runs follow and take-over */
    bool checks_only_proofs; /* All other invariants are ignored, for a build without their rules */
    unsigned expected;       /* Mask of the defects that are counted as expected failures */
    bool trace;
};

struct sim {
    struct sim_options options;
    uint64_t seed, random;
    uint64_t now;
    int nodes, quorum;
    int listed; /* The nodes in corosync's list that have a vote */
    /* These are generated from the seed. */
    bool fencing, external_replica, demote_without_quorum;
    bool requires_quorum; /* The resource has requires=quorum */
    enum sim_fence_device fence_device;
    bool device;          /* There is a quorum device */
    uint64_t device_ring; /* The ring that has its vote, or 0 */
    int external_replica_of;
    uint64_t ring_change, token;
    uint64_t node_down_after; /* 0 if it is off */
    uint64_t startup_wait;    /* 0 for no limit */
    bool sentinel;            /* Sentinel is a witness */
    bool stale_cib;           /* An older CIB replaces every epoch attribute before it is read */
    bool impatient_operator;  /* The operator intervenes before the faults have ended */
    bool udpu;                /* Corosync's transport has no link state */
    bool has_client_network;  /* The virtual IP is in another network than Redis and corosync */
    bool keeps_servers;       /* A scenario requires that its faults restart no server */
    bool keeps_primary;       /* A scenario requires that its faults move no role */
    bool checks_vip;          /* The guarantees for half-broken nodes apply to this cluster */
    struct sim_vip vip;
    struct sim_standby standby;
    unsigned no_heartbeats; /* Mask of nodes whose daemons send neither heartbeats nor probes */
    enum sim_persistence persistence;
    bool syncs_every_write;          /* The servers have `appendfsync always` */
    uint64_t aof_delay, score_delay; /* A scenario adds these to the random delays */
    enum sim_limit limit;
    bool lossless;       /* A scenario forbids every loss, in both modes */
    uint64_t healthy_by; /* From this time on, all replicas must be linked; 0 for no limit */
    uint64_t max_outage; /* A scenario limits each outage during its first fault, or 0 */
    uint64_t resumes_by; /* A scenario requires that clients can write at that time, or 0 */
    size_t fault_count;
    /* With targets resolved, and as generated */
    struct sim_fault fault[SIM_FAULTS], drawn[SIM_FAULTS];

    struct sim_ring ring[SIM_NODES * 2];
    uint64_t promotion_counter, run_counter;
    bool reform_pending;
    uint64_t reform_at;
    /* Bit b of entry a is set if packets from a to b are lost. */
    unsigned ring_drops[SIM_NODES], redis_drops[SIM_NODES], datagram_drops[SIM_NODES];
    unsigned outcasts;      /* The ends of broken links that corosync keeps excluding */
    unsigned excluded;      /* Those that have had a ring of their own so far */
    unsigned small_packets; /* The nodes from and to which no large write gets through */
    unsigned small_input;   /* Those that do not even receive one, so that replication goes on */
    unsigned datagram_loss; /* Percentage of datagrams that are lost, and of those that are late */
    uint64_t link_changed[SIM_NODES][SIM_NODES];
    uint64_t late_group, slow_scheduler, slow_file;
    uint32_t backlog;   /* Maximum writes that a partial resync can transfer */
    uint64_t data_size; /* A server with no higher maxmemory rejects writes */
    int moves;          /* Promotions after a single disk or memory fault */
    size_t message_next, datagram_next;
    int stream_count, promotion_count;
    uint32_t write_count;
    int planned_moves, powered_off, last_primary;
    uint64_t promoted_at;      /* When `last_primary` was promoted */
    int faults_begun;          /* Number of faults that have begun */
    uint64_t last_fault_at;    /* When the last one began */
    bool was_healthy;          /* The cluster was healthy at that time */
    bool lacked_aof;           /* A durable replica could not take over, as it had no AOF yet */
    int faulted_primary;       /* The primary at that time */
    uint64_t served_at;        /* When a server last accepted writes */
    int primaries;             /* Servers in the primary role, including dead ones */
    bool moves_only;           /* All faults so far were planned changes or lag */
    bool switchover_requested; /* The operator has run `redis-ha switchover` */
    bool lagged;               /* A replica lagged longer than a demotion may take */
    bool maintenance;          /* Pacemaker is in maintenance mode */
    bool loss_accepted;        /* The operator has accepted data loss */
    bool save_interrupted;     /* A stop timed out before Redis could save */
    int banned;                /* ID of the node banned by a constraint, or 0 */
    int moved_to, disturbing;  /* Preferred node; number of disruptive faults */
    uint64_t heal_at;
    bool healed, ended;
    bool settled;        /* The cluster has been healthy at least once */
    uint64_t settled_at; /* When it first became healthy */
    uint64_t gate_random, gate_queries;
    uint32_t last_acknowledged; /* The number of the latest write that a gate released, plus 1 */
    uint64_t gate_idle_since;   /* Since when an acknowledgment has been due */
    uint64_t resume_due_since;  /* Likewise, from a majority of a durable cluster */
    uint64_t events;
    uint64_t action_hash;  /* Hash of all actions on servers, scores and clients */
    const char *violation; /* The violated invariant, or NULL */
    char detail[256];
    struct sim_totals totals;

    /* The rest is not cleared between schedules; unused entries are never read. */
    struct sim_node node[SIM_NODES]; /* Entries in use are cleared */
    struct sim_router router[SIM_NODES];
    struct sim_queue queue;
    struct protocol_event message[SIM_MESSAGES];   /* CPG messages in transit */
    struct protocol_event datagram[SIM_DATAGRAMS]; /* Heartbeats in transit */
    struct sim_write write[SIM_WRITES];
    struct sim_promotion promotion[SIM_PROMOTIONS];
    struct sim_stream stream[SIM_STREAMS];
};

/* Returns the number of nodes that run Redis, which are the first ones. */
static inline int sim_servers(const struct sim *sim)
{
    return sim->nodes - sim->options.voters - sim->options.proxies;
}

/* Returns the number of nodes that have a vote, which are the first ones. */
static inline int sim_voting(const struct sim *sim)
{
    return sim->nodes - sim->options.proxies;
}

/* Returns the number of votes of the nodes in a mask. */
static inline int sim_votes(const struct sim *sim, unsigned mask)
{
    return __builtin_popcount(mask & ((1U << sim_voting(sim)) - 1));
}

static inline bool sim_is_proxy(const struct sim *sim, int node)
{
    return node >= sim_voting(sim);
}

/* HAProxy and the virtual IP run on the proxy nodes if there are any, and else on the servers. */
static inline int sim_first_router(const struct sim *sim)
{
    return sim->options.proxies ? sim_voting(sim) : 0;
}

static inline int sim_routers(const struct sim *sim)
{
    return sim->options.proxies ? sim->options.proxies : sim_servers(sim);
}

#define for_each_router(sim, i)                                                                    \
    for (int i = sim_first_router(sim); (i) < sim_first_router(sim) + sim_routers(sim); (i)++)

/* Returns the number of servers that have not been removed from the cluster. */
static inline int sim_listed_servers(const struct sim *sim)
{
    int count = 0;

    for (int i = 0; i < sim_servers(sim); i++)
        count += !sim->node[i].removed;
    return count;
}

/* Returns true if the node only votes, or is a proxy node. */
static inline bool sim_lacks_server(const struct sim *sim, int node)
{
    return node >= sim_servers(sim);
}

/* Returns true in synchronous mode with an AOF. */
static inline bool sim_is_durable(const struct sim *sim)
{
    return sim->vip.uses_gate && sim->persistence == SIM_AOF;
}

/* Returns true if the node is powered on and not frozen. */
static inline bool node_runs(const struct sim_node *node)
{
    return node->up && !node->frozen;
}

/* Returns true if the daemon has been started and is not frozen. */
static inline bool watch_runs(const struct sim_watch *watch)
{
    return watch->running && !watch->frozen;
}

/* Returns a strict majority of the nodes, regardless of two_node. */
static inline int sim_majority(const struct sim *sim)
{
    return sim->listed / 2 + 1;
}

/* Sets the size of the node list and the quorum. two_node is used only with fencing. */
static inline void sim_list_nodes(struct sim *sim, int count)
{
    sim->listed = count;
    sim->quorum = count == 2 && sim->fencing ? 1 : sim_majority(sim);
    if (count <= 2) /* See draw_requires(). */
        sim->fence_device = FENCE_QUICK;
    if (sim->device)
        sim->quorum = (count + 1) / 2;
}

/* sim_core.c */
uint64_t sim_random(struct sim *sim);
uint64_t sim_below(struct sim *sim, uint64_t limit);
bool sim_chance(struct sim *sim, unsigned percent);
uint64_t sim_delay(struct sim *sim, uint64_t low, uint64_t high);
int sim_find_name(const char *text, size_t length, const char *const *names, int count);
void sim_hash_action(struct sim *sim, int node, uint64_t kind, uint64_t number);
void sim_trace(struct sim *sim, int node, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
void sim_violation(struct sim *sim, const char *invariant, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/* sim_queue.c */
void queue_clear(struct sim_queue *queue);
struct sim_event *sim_at(struct sim *sim, uint64_t at, enum sim_event_kind kind, int node);
void sim_again(struct sim *sim, const struct sim_event *event, uint64_t at);
void sim_wake(struct sim *sim, uint64_t at, int node);
bool sim_next(struct sim *sim, struct sim_event *event);

/* sim_redis.c */
int stream_new(struct sim *sim, int parent, uint32_t length);
void server_store_full_sync(struct sim *sim, int node);
void server_start(struct sim *sim, int node);
void server_end(struct sim *sim, int node, bool clean, bool power);
bool server_runs(const struct sim *sim, int node);
void server_sync_aof(struct sim *sim, int node);
void server_lose_unsynced(struct sim *sim, int node);
bool server_accepts(const struct sim *sim, int node);
bool server_is_full(const struct sim *sim, int node);
void server_command(struct sim *sim, int node, const struct protocol_effect *command, bool *done);
void server_seal(struct sim *sim, int node);
void server_snapshot(const struct sim *sim, int node, struct info_snapshot *snapshot);
bool redis_connected(const struct sim *sim, int a, int b);
bool server_event(struct sim *sim, const struct sim_event *event);
void server_client(struct sim *sim);
void server_drop_clients(struct sim *sim, int node);
void server_promoted(struct sim *sim, int node);
void server_promote_manually(struct sim *sim, int node);
uint32_t data_promotion(const struct sim *sim, int stream, uint32_t length);
int data_compare(const struct sim *sim, int stream_a, uint32_t a, int stream_b, uint32_t b);
bool data_has(const struct sim *sim, int stream, uint32_t length, uint32_t write);

/* sim_ring.c */
bool ring_connected(const struct sim *sim, int a, int b);
void ring_check(struct sim *sim);
void ring_leave(struct sim *sim, int node);
void ring_send_state(struct sim *sim, int node, const struct redis_state_message *state);
void ring_send_request(struct sim *sim, int node, enum redis_message_kind kind, int of);
void ring_tick(struct sim *sim, int node, uint64_t tick_ms);
void ring_catch_up(struct sim *sim, int node);
void ring_remove_node(struct sim *sim, int node);
void ring_join_group(struct sim *sim, int node);
void ring_notify_quorum(struct sim *sim, int node, uint64_t wait, bool quorate);
void ring_break_group(struct sim *sim, int node);
bool ring_runs(const struct sim *sim, int node);
struct sim_ring *ring_of(struct sim *sim, int node);
unsigned ring_group(const struct sim *sim, unsigned members);
uint64_t ring_delivery(struct sim *sim, int node, uint64_t earliest);
bool ring_event(struct sim *sim, const struct sim_event *event);

/* sim_device.c */
bool device_votes(struct sim *sim, uint64_t ring);
void device_poll(struct sim *sim);

/* sim_bus.c */
void group_flush(struct sim *sim, int node);
void group_message(struct sim *sim, const struct sim_event *event);
void group_membership(struct sim *sim, const struct sim_event *event);

/* sim_datagram.c */
void datagram_send(struct sim *sim, int node);
void datagram_arrives(struct sim *sim, const struct sim_event *event);
bool layout_binds(const struct sim *sim);
void check_interim_ring(struct sim *sim, int node);
void check_heartbeats(struct sim *sim);

/* sim_effect.c */
void effect_execute(struct sim *sim, int node, const struct protocol_effect *effect);

/* sim_watch.c */
void watch_start(struct sim *sim, int node);
void watch_end(struct sim *sim, int node);
void watch_reset(struct sim *sim, int node);
void watch_event(struct sim *sim, int node, struct protocol_event *event);
uint64_t watch_clock(const struct sim *sim, int node);
void watch_members(const struct sim *sim, int node, unsigned mask, struct protocol_members *out);
bool watch_sim_event(struct sim *sim, const struct sim_event *event);

/* sim_gate.c */
void gate_enable(struct sim *sim);
void gate_after_event(struct sim *sim, int node);
bool gate_counts_all_servers(const struct sim *sim);
void gate_end(struct sim *sim, int node);
void gate_observe_write(struct sim *sim, uint32_t number);
void gate_close_connections(struct sim *sim, int server);
void gate_on_step_down(struct sim *sim, int server);
bool gate_event(struct sim *sim, const struct sim_event *event);

/* sim_liveness.c */
void liveness_on_acknowledgment(struct sim *sim, uint32_t number);
bool liveness_forbids_operator(const struct sim *sim);
void liveness_check(struct sim *sim);

/* sim_probe.c */
bool network_delivers(const struct sim *sim, int from, int to, enum sim_service service);
bool network_connects(const struct sim *sim, int from, int to, enum sim_service service);
void probe_event(struct sim *sim, const struct sim_event *event);

/* sim_vip.c */
void vip_enable(struct sim *sim);
void vip_step(struct sim *sim);
bool vip_is_on(const struct sim *sim, int node);
unsigned vip_holders(const struct sim *sim);
bool vip_leads_to(const struct sim *sim, int server);
bool vip_is_settled(const struct sim *sim);
void check_vip(struct sim *sim);

/* sim_operator.c */
bool operator_ban_blocks(const struct sim *sim);
void operator_restore_votes(struct sim *sim);
void operator_visit(struct sim *sim);
void operator_switchover(struct sim *sim, int to);

/* sim_pacemaker.c */
void pacemaker_score(struct sim *sim, int node, int score);
void pacemaker_reply(struct sim *sim, int node, const struct protocol_effect *effect);
void pacemaker_ring(struct sim *sim, int node);
void pacemaker_query(struct sim *sim, int node, uint64_t number);
void pacemaker_query_reply(struct sim *sim, const struct sim_event *event);
bool pacemaker_is_stalled(const struct sim *sim);
bool pacemaker_awaits_fencing(const struct sim *sim, int node);
void pacemaker_kick(struct sim *sim, int node);
bool pacemaker_event(struct sim *sim, const struct sim_event *event);
void node_power_off(struct sim *sim, int node);
void node_boot(struct sim *sim, int node);

/* sim_agent.c */
void agent_begin(struct sim *sim, int node, enum sim_act act);
void agent_step(struct sim *sim, const struct sim_event *event);
void agent_abandon(struct sim *sim, int node);

/* sim_check.c */
bool check_is_excused(const struct sim *sim, int node);
void check_step(struct sim *sim);
void check_pause(struct sim *sim, int node);
void check_pause_length(struct sim *sim, int node);
void check_seal(struct sim *sim, int node);
void check_kill(struct sim *sim, int node);
void check_isolation(struct sim *sim, int node);
void check_promotion(struct sim *sim, int node);
void check_adoption(struct sim *sim, int node);
void check_available(struct sim *sim);
void check_route(struct sim *sim, int node);
bool check_is_routed_to(const struct sim *sim, int node, int server);
bool check_routes_are_complete(const struct sim *sim);
void check_deposed(struct sim *sim);
bool check_is_visible(const struct sim *sim, int other, int node);
bool check_is_manual_primary(const struct sim *sim, int node);
bool check_is_of_no_epoch(const struct sim *sim, int stream);
const struct sim_fault *check_only_fault(const struct sim *sim);
void check_end(struct sim *sim);
bool check_is_single_failure(const struct sim *sim);
bool check_lacks_successor(const struct sim *sim);
bool check_is_forced(const struct sim_node *n);
bool check_is_healthy(const struct sim *sim);

/* sim_standby.c */
uint32_t standby_parameter(struct sim *sim, int node);
void standby_on_retirement(struct sim *sim, int node);
void standby_check_promotion(struct sim *sim, int node);
bool standby_is_in_effect(const struct sim *sim);
bool standby_is_pending(const struct sim *sim);
void standby_step(struct sim *sim);

/* sim_startup.c */
void startup_observe(struct sim *sim);
void startup_write_cib(struct sim *sim, int node);
void startup_on_decision(struct sim *sim, int node);
void startup_set_aside(struct sim *sim, const struct sim_event *event);
void startup_check_full_sync(struct sim *sim, int node, int primary);

/* sim_report.c */
void totals_add(struct sim_totals *sum, const struct sim_totals *more);
void report_losses(const struct sim_totals *totals, unsigned expected);
void report_violation(struct sim *sim, uint64_t seed, const struct sim_options *options);

/* sim_campaign.c */
struct sim_campaign {
    uint64_t from, to; /* Range of seeds */
    int jobs;
    bool keep_going;  /* Continue after a violation */
    bool action_hash; /* Print an action hash for every 1,000 seeds */
    struct sim_options options;
};
int campaign_run(const struct sim_campaign *config);

/* sim_scenario.c */
bool scenario_load(const char *path, struct sim_scenario *scenario);
void scenario_apply(struct sim *sim, const struct sim_scenario *scenario);
void scenario_print(const struct sim *sim);

/* sim_run.c */
void sim_reset_nodes(struct sim *sim);
void sim_run(struct sim *sim, uint64_t seed, const struct sim_options *options,
             const struct sim_fault *faults, size_t fault_count);

#endif
