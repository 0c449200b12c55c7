// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The state that the protocol keeps between events, and the queries on it. Only the protocol's
 * modules modify it. redis-watch and the simulation read it.
 *
 * Timestamps ending in _ms are on the local monotonic clock, and those ending in _s are Unix time.
 * Unless stated otherwise, a timestamp or node ID of 0 means none.
 */
#ifndef RHA_LIB_HA_PROTOCOL_CORE_STATE_H
#define RHA_LIB_HA_PROTOCOL_CORE_STATE_H

#include "lib/ha/protocol/core/events.h"
#include "lib/ha/protocol/core/rank.h"

/* The exchange of heartbeats with the present daemon of another node (heartbeat.c). */
struct protocol_peer {
    uint64_t heard_ms; /* When its last heartbeat arrived */
    /* These are copied from that heartbeat. */
    uint64_t number, sent_ms, echo_ms, acknowledged, interim_ring;
    bool has_entered;
    uint32_t missed, missed_by;
    uint64_t idle_offset;
    bool receives_large, holds_vip;
    uint64_t large_ms;    /* When the last large copy of a heartbeat arrived */
    uint64_t resigned_ms; /* When its last heartbeat arrived, if that was a resignation */
    uint32_t other_end;   /* The `missed_by` of our heartbeats for it (broken_link.c) */
    uint64_t granted_epoch, granted_ms; /* Its last grant, and our timestamp in it */
    /* Heartbeats have worked in both directions, and have not failed since in a working ring. */
    bool connected;
    uint32_t probes_returned; /* Ticks that corosync has delivered since it became late */
    uint64_t disconnected_ms; /* Since when it has not been connected */
    uint64_t silence_ms;      /* How long it had not been heard at that time */
    bool is_released;         /* Its daemon exited while our lease was valid (lease.c) */
};

/* What is known about one node. The entry is kept when the node leaves. */
struct protocol_member {
    uint32_t id;
    char name[NODE_SHORT_NAME_SIZE];
    bool in_ring;       /* Member of the corosync ring */
    bool in_group;      /* Its redis-watch is in the CPG group */
    bool left;          /* Has left the ring since its last state message */
    bool has_vanished;  /* It counts as having left only because of its port */
    bool has_reported;  /* Has sent its state since it joined the group */
    bool fresh;         /* Has sent its state in the present ring */
    bool has_state;     /* `last` is valid */
    uint64_t fresh_ms;  /* When it first sent its state in the present ring */
    uint64_t last_ms;   /* When `last` was delivered */
    uint64_t joined_ms; /* When it joined the group */
    /* Its latest claim that this daemon saw appear, and which is thus younger than the daemon */
    uint64_t witnessed_claim;
    struct protocol_peer peer;
    struct redis_state_message last; /* Its most recent state message */
};

/* The reasons for which writes are paused, as a bit mask. */
enum protocol_pause {
    PROTOCOL_PAUSE_LEASE = 1 << 0,          /* The lease has expired or is about to */
    PROTOCOL_PAUSE_AWAITS_REPORTS = 1 << 1, /* Not all nodes have reported since it did */
    PROTOCOL_PAUSE_STALE_EPOCH = 1 << 2,    /* The server has no epoch, or not the newest */
    PROTOCOL_PAUSE_PROMOTE = 1 << 3,        /* A promotion is in progress */
    PROTOCOL_PAUSE_HANDOVER = 1 << 4,       /* A planned change is in progress */
};

/*
 * The role states of the local server; role.c lists the transitions. The order matters: the first
 * three are idle states, and the others follow the steps of a promotion and then of a handover.
 */
enum protocol_role {
    PROTOCOL_REPLICA, /* Replicating from a primary, or connecting to one */
    PROTOCOL_SEALED,  /* Detached until there is a primary */
    PROTOCOL_PRIMARY,
    PROTOCOL_CLAIMING,     /* Waiting for CPG to deliver our claim */
    PROTOCOL_PREPARING,    /* Pausing, and waiting for the old lease to expire */
    PROTOCOL_PROMOTING,    /* Waiting for the server to execute REPLICAOF NO ONE */
    PROTOCOL_PERSISTING,   /* Waiting for the new epoch to be persisted */
    PROTOCOL_CANCELING,    /* Accepting writes until Pacemaker knows that the role stays here */
    PROTOCOL_CATCHING_UP,  /* Accepting writes until a successor is close enough for a pause */
    PROTOCOL_PAUSING,      /* Pausing writes for a planned change */
    PROTOCOL_HANDING_OVER, /* Waiting for a successor to receive the last write */
    PROTOCOL_DETACHING,    /* Becoming a sealed replica */
};

/* A setting of the local server, as last sent to it. */
struct protocol_setting {
    int value;         /* -1 if unknown */
    bool confirmed;    /* The server has executed the command */
    uint64_t sequence; /* Sequence number of the command */
    uint64_t sent_ms;
};

/* The judgment of one path of the local node (policy/reachability.c). */
struct protocol_path {
    uint64_t blocked_ms; /* Since when it has been blocked */
    struct protocol_observation {
        bool was_at_fault; /* Its probe had failed when last judged, while another node worked */
        uint16_t penalty;  /* Grows while that is so, and decays otherwise */
    } observer[NODES_MAX]; /* In the order of `member` */
    uint64_t failed_ms;    /* When probes last failed, and none succeeded */
    bool is_unfit;
    bool had_job; /* The node had a job that needs the path while it was unfit */
};

/* How far a replica of the local primary has come (policy/isolation.c). */
struct protocol_progress {
    uint64_t offset;
    uint64_t at_ms; /* When it last advanced, or had everything */
};

/* A replica's request to the local primary for an offset to recover to (voting.c). */
struct protocol_recovery {
    uint32_t request, answer;
    uint64_t sequence; /* A command that was sent after the request */
};

/*
 * What the protocol has found out on its way to a decision. No rule reads this, and no message
 * contains it. A change causes a state message, so that the caller can pass it on with that.
 */
struct protocol_diagnostics {
    /* The position of what the server did load if files are missing; 0 otherwise or if unknown */
    uint64_t loaded_epoch, loaded_offset;
    /*
     * How long clients had not been served when a problem was detected, or 0. This is about the
     * server if it has failed as a primary, and otherwise about an unfit node.
     */
    uint32_t unreachable_ms;
    uint32_t unheard_node; /* A peer with which heartbeats fail although corosync works, or 0 */
    uint32_t longest_silence_ms; /* Longest past gap in a peer's heartbeats; 0 if unknown */
    bool is_interim;             /* The server is a read-only interim primary */
    bool is_last_copy;           /* The server is hung, but is spared */
    enum startup_wait startup_wait;
    uint32_t wait_left_s; /* With STARTUP_WAIT_APPLIES, the time until the promotion */
};

/* Why the local primary has asked to be treated as silent (policy/resignation.c). */
enum protocol_resignation {
    PROTOCOL_NOT_RESIGNED,
    PROTOCOL_RESIGNED_FAILED,      /* It has exited or hangs, and a broken link stalls the ring */
    PROTOCOL_RESIGNED_NO_PROGRESS, /* Writes do not reach it, or the replicas */
};

/* How soon a state message is needed. */
enum protocol_urgency {
    PROTOCOL_SEND_PERIODIC,
    PROTOCOL_SEND_BATCHED,
    PROTOCOL_SEND_NOW,
};

/* The state machine. Each part is modified only by protocol_init() and the module named. */
struct protocol {
    struct protocol_config config;
    uint64_t now_ms; /* Time of the latest event */
    uint64_t unix_s;
    struct protocol_effects *effects; /* Valid only during protocol_event() */

    /* What the event being processed has revealed about the local server (server.c). */
    struct {
        bool new_process;   /* It is a different process than before */
        bool was_reloaded;  /* It is, or a full sync may have replaced its data */
        bool new_data_file; /* The process or the persistence mode has changed */
        bool in_service;    /* It is the cluster's primary or a connected replica */
    } event;

    /*
     * Membership (cluster.c). The first `member_count` entries are the members, which are the nodes
     * that have a vote. The proxy nodes are at the end of the table.
     */
    size_t self; /* Index of the local node in `member` */
    size_t member_count;
    struct protocol_member member[NODES_MAX];
    const struct protocol_member *primary; /* Reported primary with the highest epoch, or NULL */
    uint64_t claimed;                      /* Highest epoch claimed by any node */
    struct {
        uint64_t number;
        uint64_t since_ms;      /* When the ring was announced */
        uint32_t count;         /* Number of members, which excludes proxy nodes */
        uint32_t quorum;        /* Smallest number of members that can be quorate */
        uint64_t quorum_number; /* Ring of the last quorum notification, or 0 */
        bool connected;         /* The CPG connection is up */
        bool quorate;           /* Result of the last quorum notification */
        uint64_t lost_ms;       /* When the CPG connection was lost */
        uint32_t resend_count;  /* Incremented whenever all nodes must resend their state */
        bool may_have_rivals;   /* The nodes that joined could have had their own quorum */
        bool current;           /* The local data is up to date, and no promotion was missed */
        uint64_t linked_ms;     /* When the local replica was last seen replicating */
        uint64_t linked_offset; /* Its offset at that time */
        bool knows_history;     /* Has been current, or started with a complete epoch file */
    } ring;
    struct {
        uint64_t awaited_offset; /* An offset of the primary that the local replica must reach */
        uint64_t awaited_ms;     /* Since when it has been awaited, or its link has been down */
        bool is_long;            /* It lacks writes that were old when the primary was last seen */
    } lag;

    /* Epochs (epochs.c) and their persistence (file.c). */
    struct protocol_record record; /* What the epoch file should contain */
    struct protocol_position own;  /* Position of the local data */
    struct {
        bool loaded;                      /* The file has been read */
        struct protocol_record writing;   /* Contents of the write in progress */
        struct protocol_record on_disk;   /* Contents that are known to be on disk */
        struct quorum_position watermark; /* The local one, as read after that write */
        bool write_pending;
        uint64_t began_ms;                       /* When that write began */
        uint64_t failed_ms;                      /* When the last write failed; 0 if it succeeded */
        struct protocol_position next_stored;    /* Position to store once it is durable */
        uint64_t checkpoint_ms;                  /* When `next_stored` was taken */
        uint64_t saved_s;                        /* Completion time of the last RDB save seen */
        uint64_t next_aof_size, stored_aof_size; /* Size of the AOF at those two positions */
    } file;

    /* The local server (server.c). */
    struct {
        enum member_server state;
        bool answered; /* `snapshot` is from the running process */
        struct info_snapshot snapshot;
        uint64_t snapshot_ms; /* When the snapshot arrived */
        bool is_on_disk;      /* See struct redis_vote */
        uint64_t polled_ms;   /* When one was last requested */
        bool live;            /* This process has been a primary or a connected replica */
        bool had_data;        /* See struct redis_vote */
        uint64_t refused_ms;  /* Since when it has refused our connection */
        uint64_t full_ms;     /* Since when it has been full, or without its gate */
        uint32_t stalled_ms;  /* How long a failed primary had not served commands, or 0 */
        bool replies_busy;    /* Its last reply was BUSY */
        bool silent;          /* It has not responded for half of down_after */
        uint64_t child_ms;    /* When it was last seen saving in the background */
        bool stopping;        /* The agent is about to shut it down */
    } server;

    /* Sequence numbers of the commands sent to the local server (effects.c). */
    struct {
        uint64_t last;
        uint64_t last_before_reconnect; /* Last one sent over a previous connection */
    } commands;

    /* The role state, and the last seal, replicate or promote command (role.c). */
    struct {
        enum protocol_role state;
        bool invalid_transition; /* One has occurred; the simulation fails on this */
        uint64_t sequence;       /* 0 if no command was sent to this process */
        uint64_t sent_ms;
        enum protocol_effect_kind kind;
        uint32_t node; /* Target of a replicate command */
    } role;

    /* Failed full resynchronizations of the local replica (server.c). */
    struct {
        uint32_t node;      /* The primary concerned */
        uint32_t failed;    /* Number of consecutive failures */
        uint64_t failed_ms; /* Time of the last failure */
    } full_sync;

    /* Hang detection (policy/hang.c). */
    struct {
        uint32_t node;             /* The peer whose server we are probing */
        enum member_answer answer; /* Whether that server responded */
        uint64_t probed_ms;
        enum member_answer sentinel; /* Whether the local server responds to Sentinel */
        uint64_t traced_ms;          /* When an awaited server last had a daemon or an open port */
    } witness;
    struct {
        size_t replicas;          /* The local primary's working replicas at its last snapshot */
        uint64_t offset;          /* What others must have before the local server is killed */
        uint64_t hung_ms;         /* Since when the local replica has been hung */
        bool is_last_copy;        /* The server is hung, but must not be killed */
        uint64_t spared_until_ms; /* Nor must a hung replica before this time */
        uint64_t dispensable_ms;  /* When its restart would last have gained nothing */
        bool has_hung_disk;       /* The primary counts as hung, because its gate cannot sync */
    } hang;
    struct {
        uint64_t since_ms; /* Since when only the disk of the local replica has hung, or 0 */
    } lone_stall;

    /* Stalled disks (policy/disk.c). */
    struct {
        uint64_t waited_ms; /* When the silent server was last seen waiting for its disk, or 0 */
        bool is_probing;
        uint64_t probed_ms; /* When the last probe began */
        uint64_t due_ms;    /* The last success counts until this time, when the next is due */
        uint64_t needed_ms; /* Since when a remote primary has been waiting for its disk, or 0 */
        uint64_t failed_ms; /* When the last slow or failed one ended, or 0 */
        /* The first and the last report of the gate's overdue sync; the first is 0 without one */
        uint64_t overdue_since_ms, overdue_seen_ms;
    } disk;

    /* A large write that the local replica is receiving (policy/slow_work.c). */
    struct {
        uint64_t applied, applied_ms;   /* Its offset, and when no write was last incomplete */
        uint64_t received, received_ms; /* Its received offset, and when that last grew */
    } work;

    /* The local part of the promotion quorum (voting.c). */
    struct {
        struct quorum_memory memory;
        uint32_t request; /* It changes whenever the server may have forgotten something */
        struct protocol_recovery recovery[QUORUM_SERVERS_MAX];
    } voting;
    struct protocol_gate gate;

    /* Whether the local node can be reached (policy/reachability.c). */
    struct {
        struct redis_reachability state; /* All but `is_isolated` */
        struct local_paths local;
        struct protocol_path path[PATHS];
        uint64_t judged_ms;
        uint64_t probe_failed_ms; /* When one of our own probes last failed */
        unsigned verified;        /* The paths on which our probes have been seen to work */
        unsigned unfit_anywhere;  /* The paths whose verification a verdict has already ended */
        uint64_t unfit_ms;        /* Since when the node has been unfit as a primary */
        uint32_t outage_ms;       /* How long it had been unreachable at that time, or 0 */
        bool must_hand_over;      /* It is time to move the role, if it is here */
    } reachability;

    /* The progress of the local primary's replicas (policy/isolation.c). */
    struct {
        uint64_t epoch;      /* The epoch that the offsets belong to */
        int64_t changes;     /* The server's change counter in the previous snapshot */
        uint64_t written_ms; /* When it last increased */
        struct protocol_progress replica[NODES_MAX]; /* In the order of `member` */
        struct protocol_progress best;               /* The highest of their values */
        uint64_t successor_ms; /* The latest progress of one with a priority, if any has one */
        bool is_isolated;
    } isolation;

    /* Heartbeats (heartbeat.c). */
    struct {
        uint64_t number, sent_ms; /* Number and time of the last heartbeats sent */
        bool wants_reply;
        bool is_awaited;         /* The next ones must be sent at once */
        uint64_t event_ms;       /* Time of the previous event */
        uint64_t resumed_ms;     /* When the last stall of this daemon ended */
        uint64_t probe_since_ms; /* When the oldest outstanding probe of the ring was sent */
        uint64_t probe_due_ms;   /* Earliest time for the next probe */
        uint64_t granted_epoch;  /* The epoch whose primary gets our grants, or 0 */
        uint64_t granted_since_ms;
        uint64_t armed_sequence; /* The first state message that has reported the next two */
        /* See struct redis_heartbeat_state for these. */
        uint64_t armed_epoch;
        bool allows_interim_ring;
        uint32_t unheard_node, longest_silence_ms; /* See struct protocol_diagnostics */
    } heartbeat;

    /* The interim ring (interim_ring.c). While it lasts, `ring` and `member` describe it. */
    struct {
        uint64_t id;              /* ID of the ring that this node proposes or has entered, or 0 */
        uint32_t lost;            /* The silent primary's node; 0 unless this node has entered */
        uint64_t epoch;           /* The epoch that the last interim ring has ended */
        uint64_t silent_since_ms; /* When the primary of that epoch was last heard */
        bool is_persisted;        /* This node has entered, and the end of that epoch is on disk */
    } interim_ring;

    /* The link between two members that is known to be broken (broken_link.c). */
    struct {
        uint32_t missed; /* See struct redis_heartbeat */
        uint32_t end[2];
        uint64_t since_ms, seen_ms; /* When it was found, and when there last was a sign of it */
    } broken_link;

    /* What corosync has reported, but `ring` and `member` do not show yet (postponement.c). */
    struct {
        bool is_alone;              /* Any of the following is set */
        bool has_group;             /* The CPG group has only this node */
        uint64_t ring, quorum_ring; /* The last such ring, and that of the last loss of quorum */
    } postponed;

    /* Progress and resignation (policy/resignation.c). */
    struct {
        uint64_t received;    /* How much of the stream the local replica has read */
        uint64_t active_ms;   /* When that last grew, or the server was not waiting for more */
        uint64_t idle_offset; /* See struct redis_heartbeat */
        bool receives_large;  /* Likewise */
        bool lacks_large;     /* No large copy has arrived since the local primary resigned */
        uint64_t fed_ms;      /* When the local primary last had no starved majority */
        uint64_t reached_ms;  /* When it last had no majority that receives more */
        enum protocol_resignation reason;
        uint64_t since_ms; /* When `reason` last changed */
        uint64_t seen_ms;  /* When any node was last seen to resign */
    } resignation;

    /* The lease and its enforcement (lease.c). */
    struct {
        uint64_t expiry_ms;    /* Expiry time, derived from `until_ms` and from the grants */
        uint64_t limit_ms;     /* Latest expiry if an interim ring is possible, or UINT64_MAX */
        uint64_t until_ms;     /* Expiry time according to ticks and links */
        uint64_t tick_ms;      /* When the last valid tick was delivered */
        uint64_t tick_sent_ms; /* When the last tick was sent */
        uint64_t links_polled_ms;
        bool awaits_reports; /* The lease was lost, and not all nodes have reported since */
        uint64_t lost_ms;    /* When it was lost; 0 if not needed or reports were invalidated */
    } lease;
    struct {
        unsigned reasons;        /* Mask of enum protocol_pause */
        bool stopped;            /* SIGSTOP is in effect */
        bool continued;          /* This daemon has sent SIGCONT at least once */
        bool must_kill;          /* The process must be killed */
        uint64_t killed_ms;      /* When SIGKILL was last sent */
        uint64_t unconfirmed_ms; /* Since when a pause has been waiting for confirmation */
        uint64_t blocked_ms;     /* Since when the lease or the epoch has forbidden writes */
        uint64_t partitioned_ms; /* When the lease ended */
        uint64_t drop_sequence;  /* Command that disconnects the clients, or 0 */
        uint64_t dropped_ms;     /* When that command was sent */
    } pause;
    struct protocol_setting paused;   /* CLIENT PAUSE: 1 or 0 */
    struct protocol_setting replicas; /* min-replicas-to-write */

    /* The limited wait after an outage of all servers (startup_wait.c). */
    struct {
        enum startup_wait state;
        uint64_t since_ms; /* Since when a majority of the servers has been waiting */
        uint32_t left_s;   /* See struct protocol_diagnostics */
        bool has_expired;  /* The election has a winner only because the time is up */
        /* Since when a primary has worked without each server, in the order of the holders */
        uint64_t disconnected_ms[REDIS_MEMBERS_MAX];
        uint64_t changed_offset; /* The offset of the primary at the latest of those times */
    } startup;

    /* The local data files that a resumption has passed over (latecomer.c). */
    struct {
        uint64_t epoch; /* The resumption for which they have been set aside */
        uint64_t requested_ms;
    } set_aside;

    /* The upstream (standby.c). */
    struct {
        struct upstream_probe probe;
        uint64_t probed_ms;
        uint64_t epoch, epoch_ms; /* The newest epoch, and when it became known */
        uint32_t successor;       /* The upstream, if it has been this cluster's own standby */
        uint64_t uncounted_ms;    /* When the size of the dataset was last unknown */
        uint64_t reserved;        /* The epoch that this node is about to begin, or 0 */
        uint64_t reserved_ms;     /* When that was last the highest */
        uint64_t retired_ms;      /* When the local server was last told to retire */
    } standby;

    /* The election (election.c). */
    struct {
        bool in_progress;
        bool is_suspended; /* The cluster is a standby, so the winner is not promoted */
        uint64_t since_ms;
        struct rank_result rank;
        uint64_t decided_ms; /* Since when the ranking has had its present winner */
        bool waives_proof;   /* All servers are sealed, and none can be proven */
        uint64_t forced_ms;  /* When force-promote was requested for the local server */
    } election;

    /* The promotion in progress (claim.c). */
    struct {
        uint64_t epoch;                 /* The claimed epoch, or 0 */
        uint64_t since_ms;              /* When the present phase began */
        uint64_t deadline_ms;           /* Deadline of the agent's request */
        bool request_pending;           /* The agent is waiting for a reply */
        bool fenced;                    /* Pacemaker fenced lost nodes before this request */
        struct redis_timeline timeline; /* The new epoch, as far as it is known in advance */
        uint32_t change;                /* The server to add or remove in the next epoch, or 0 */
        uint64_t change_after;          /* The epoch that the next one must continue for that */
    } claim;

    /* The handover in progress, and the operator's switchover request (handover.c). */
    struct {
        enum protocol_request request;
        uint32_t to;          /* The named successor; 0 for any */
        bool request_pending; /* The agent is waiting for a reply */
        bool caught_up;       /* A successor has reached `final_offset` */
        bool yields;          /* The role was given up with all data handed over */
        bool is_switchover;   /* The operator's request caused it, so it may be canceled */
        uint64_t began_ms;
        uint64_t deadline_ms;
        uint64_t sample_offset; /* An offset by which the successors' lag is measured */
        uint64_t sample_ms;     /* When the primary had that offset */
        uint64_t paused_ms;     /* When the latest pause took effect */
        uint64_t canceled_ms;
        uint64_t polled_offset; /* On a replica, the last final offset that caused a poll */
        uint64_t ready_ms;      /* When the first successor caught up */
        uint64_t final_offset;  /* Offset of the paused primary */
        /* The position at which the primary has paused. The epoch is 0 while it accepts writes. */
        uint64_t last_write_epoch, last_write_offset;
        bool awaits_end_of_stream; /* The local replica must not be sealed yet */
    } handover;
    struct {
        uint32_t to; /* The switchover target */
        uint64_t since_ms;
        bool has_begun;        /* The primary has reported a handover since the request */
        uint32_t cancel_count; /* Switchovers that this daemon has seen canceled */
    } move;

    /* Early promotion (claim.c). */
    struct {
        bool promoted; /* The local server is a primary that Pacemaker has not promoted */
        bool interim;  /* Pacemaker has not approved that either, so it is read-only */
    } early;

    /* The last query to Pacemaker's scheduler (policy/early_promotion.c). */
    struct {
        uint64_t epoch;    /* Newest epoch at the time of the query */
        uint64_t ring;     /* Ring at the time of the query */
        bool primary_lost; /* Made after the loss of the primary, not for a switchover */
        uint64_t query_id;
        bool will_promote;    /* The scheduler would promote the local server */
        bool approval_valid;  /* That reply is recent and still applies */
        uint64_t replied_ms;  /* 0 while the reply is outstanding */
        uint64_t barred_ms;   /* Since when a constraint has banned the early primary */
        bool is_for_handover; /* A query was made for the handover in progress */
    } scheduler;

    /* Where clients are sent (policy/route.c). */
    struct {
        uint64_t epoch, epoch_since_ms; /* The newest epoch, and when it became known */
        uint64_t reported_epoch;
        struct redis_route reported; /* What the primary of that epoch has last said */
        /* When each server was last known to be fit for reads, in the order of `member` */
        uint64_t up_to_date_ms[NODES_MAX];
        uint64_t watched_ms[NODES_MAX]; /* When its daemon was last in the group */
        uint64_t tracked_ms;            /* When both were last updated */
    } route;

    /* The state message as it is now, and as it was last sent (policy/state_message.c). */
    struct redis_state_message outgoing;
    struct protocol_diagnostics diagnostics;
    struct {
        struct redis_state_message outgoing;
        struct protocol_diagnostics diagnostics;
        enum protocol_urgency requested; /* What the caller has requested since then */
        uint64_t at_ms;
        uint32_t resend_count; /* Value of ring.resend_count at that time */
    } sent;

    /* The promotion score last given to Pacemaker (policy/score.c). */
    struct {
        bool has_score;
        int score;
        uint64_t outdated_ms; /* Since when the computed score has been different */
    } published;
};

/* Iterates over all known nodes that have a vote. No rule of the election sees any other. */
#define for_each_member(p, m) for (auto m = (p)->member; m < (p)->member + (p)->member_count; m++)

#define first_proxy(p) ((p)->member + NODES_MAX - (p)->config.proxy_count)

/* Iterates over the proxy nodes. */
#define for_each_proxy(p, m) for (auto m = first_proxy(p); m < (p)->member + NODES_MAX; m++)

/* Iterates over the members, of which there is at least one, and then over the proxy nodes. */
#define for_each_with_proxies(p, m)                                                                \
    for (auto m = (p)->member; m < (p)->member + NODES_MAX;                                        \
         m = m + 1 == (p)->member + (p)->member_count ? first_proxy(p) : m + 1)

#define find_first(for_each, p, m, condition)                                                      \
    ({                                                                                             \
        const struct protocol_member *found_ = nullptr;                                            \
        for_each(p, m) if (!found_ && (condition)) found_ = m;                                     \
        found_;                                                                                    \
    })

/* These evaluate to the first entry that satisfies `condition`, or to NULL. */
#define find_member(p, m, condition)       find_first(for_each_member, p, m, condition)
#define find_with_proxies(p, m, condition) find_first(for_each_with_proxies, p, m, condition)

/* Returns true if `m` is a proxy node, which has neither a vote nor a server. */
static inline bool protocol_is_proxy(const struct protocol *protocol,
                                     const struct protocol_member *m)
{
    return m >= first_proxy(protocol);
}

/* Returns true if the local node is a proxy node. */
static inline bool protocol_runs_on_proxy(const struct protocol *protocol)
{
    return protocol_is_proxy(protocol, &protocol->member[protocol->self]);
}

/* Returns true from the claim of an epoch until writes are allowed in it. */
static inline bool protocol_is_claiming(const struct protocol *protocol)
{
    return protocol->role.state >= PROTOCOL_CLAIMING && protocol->role.state <= PROTOCOL_PERSISTING;
}

/* Returns true from the promote command until writes are allowed. */
static inline bool protocol_is_promoting(const struct protocol *protocol)
{
    return protocol->role.state == PROTOCOL_PROMOTING ||
           protocol->role.state == PROTOCOL_PERSISTING;
}

/* Returns true if a claim is in progress or Pacemaker's promote request is pending. */
static inline bool protocol_wants_promotion(const struct protocol *protocol)
{
    return protocol_is_claiming(protocol) || protocol->claim.request_pending;
}

/* Returns true if the local server has confirmed that writes are paused. */
static inline bool protocol_is_paused(const struct protocol *protocol)
{
    return protocol->paused.value == 1 && protocol->paused.confirmed;
}

/* Returns true if a claim or a handover is in progress. */
static inline bool protocol_is_in_transition(const struct protocol *protocol)
{
    return protocol->role.state > PROTOCOL_PRIMARY;
}

/* Returns true if no claim or handover is in progress and no promote request is pending. */
static inline bool protocol_is_idle(const struct protocol *protocol)
{
    return !protocol_is_in_transition(protocol) && !protocol->claim.request_pending;
}

/* Returns true if the local server's last INFO shows the primary role. */
static inline bool protocol_is_primary(const struct protocol *protocol)
{
    return protocol->server.answered && protocol->server.snapshot.role == MEMBER_ROLE_PRIMARY;
}

/*
 * Returns true if this node runs the tasks that only one daemon in the cluster needs to run. That
 * is the first node in the CPG group, other than the primary's. During a membership change, two
 * nodes may briefly both qualify.
 */
bool protocol_is_coordinator(const struct protocol *protocol);

/*
 * Pointers returned by the functions below point into the state machine or to constants. They must
 * not be freed, and what they point to may change with the next event.
 */

/* Returns the entry for a node ID, or NULL if the node is unknown or a proxy node. */
const struct protocol_member *protocol_find_member(const struct protocol *protocol, uint32_t node);

/* Returns the entry of a member or of a proxy node, or NULL if the node is unknown. */
const struct protocol_member *protocol_find_node(const struct protocol *protocol, uint32_t node);

/* Returns true if the present ring is known to be quorate (rule 1). */
bool protocol_quorate(const struct protocol *protocol);

/* Returns an absent node that may know of a promotion unknown to this ring, or 0 (rule 3). */
uint32_t protocol_missing_node(const struct protocol *protocol);

/* Returns the primary of the newest epoch, or NULL if there is none or that epoch has ended. */
const struct protocol_member *protocol_writable_primary(const struct protocol *protocol);

/* Returns true if every server in the ring has only what was on its disk. */
bool protocol_follows_outage(const struct protocol *protocol);

/* Returns the timeline of the last known promotion. Its epoch is 0 if there has been none. */
const struct redis_timeline *protocol_newest_timeline(const struct protocol *protocol);

/* Returns the recorded epoch of a node's data. The result's `node` is 0 if there is no entry. */
const struct redis_holder *protocol_find_holder(const struct protocol *protocol, uint32_t node);

/*
 * Returns the holder entry for `node` in `record`, adding it if necessary. If the table is full,
 * the entry with the oldest epoch is replaced. Returns NULL if none is older than `epoch`.
 */
struct redis_holder *protocol_holder_slot(struct protocol_record *record, uint32_t node,
                                          uint64_t epoch);

/*
 * Returns true if the local server is, or would become, a read-only interim primary (rule 3). A
 * server with the newest data is promoted that way if it has replica-priority 0 or its node cannot
 * write the epoch file. It steps down as soon as a successor has caught up. After force-promote it
 * is an ordinary primary.
 */
bool protocol_is_interim_primary(const struct protocol *protocol);

/* Returns rank_why_lower() for `m`. An election must be decided, and not for `m`. */
const char *protocol_why_not_winner(const struct protocol *p, const struct protocol_member *m);

/* Returns true if this node or any other that has reported has an upstream. */
bool protocol_is_standby(const struct protocol *protocol);

/* Returns true if a server with this replication ID has it from a primary of this cluster. */
bool protocol_is_own_stream(const struct protocol *protocol, const struct redis_replid *replid);

/* Returns true if the upstream has returned with too little data to follow it unasked. */
bool protocol_upstream_has_lost_data(const struct protocol *protocol);

/*
 * Rule 3: returns true if the absent servers cannot have taken over. A node that was partitioned at
 * that time still has the parameter when it returns.
 */
bool protocol_knows_of_takeovers(const struct protocol *protocol);

/* Returns true if an upstream has replaced the dataset since that epoch. */
bool protocol_is_replaced(const struct protocol *protocol, uint64_t epoch);

/* Returns true if the local server must not replicate until its files have been set aside. */
bool protocol_must_set_aside(const struct protocol *protocol);

/* Returns true while the local replica backs off after repeated full sync failures. */
bool protocol_full_sync_is_delayed(const struct protocol *protocol);

/*
 * Returns true if the local server is the primary of a superseded epoch. Its Promoted monitor then
 * fails with OCF_FAILED_PROMOTED, unless the server has stepped down first.
 */
bool protocol_is_deposed(const struct protocol *protocol);

/*
 * Returns true if Pacemaker is moving the Promoted role or is about to. Changing a node attribute
 * at such a time makes it compute a new transition.
 */
bool protocol_role_is_moving(const struct protocol *protocol);

/* Returns true if the last primary's own daemon has reported this process state in this ring. */
bool protocol_primary_is(const struct protocol *protocol, enum member_server state);

/* Returns the number of corosync's ring, which differs from `ring.number` in an interim ring. */
uint64_t protocol_corosync_ring(const struct protocol *protocol);

/* Returns when the silence of `m` began, not counting a stall of this daemon. */
uint64_t protocol_unheard_since(const struct protocol *protocol, const struct protocol_member *m);

/* Returns true if a probe has not come back through corosync for `duration_ms`. */
bool protocol_ring_is_stalled(const struct protocol *protocol, uint64_t duration_ms);

/* Returns true if the heartbeats of `m` have stopped for 0.3 s, and corosync's ring is stalled. */
bool protocol_is_silent(const struct protocol *protocol, const struct protocol_member *m);

/*
 * Returns true if so many nodes are silent that the rest of the ring cannot be quorate. A firewall
 * or a dead daemon alone does not cause this, because neither stalls the ring. If it begins while a
 * lost node does, it cannot be distinguished from a partition.
 */
bool protocol_is_in_minority(const struct protocol *protocol);

/* Returns the other end if `node` is at one end of a broken link, or NULL. */
const struct protocol_member *protocol_across_broken_link(const struct protocol *protocol,
                                                          uint32_t node);

/* Returns true if this node is in a minority, or a broken link separates it from the primary. */
bool protocol_is_partitioned(const struct protocol *protocol);

/* Returns true if the heartbeats show that VRRP must not put a virtual IP on this node. */
bool protocol_vetoes_vip(const struct protocol *protocol);

/* Returns true if heartbeats have recently passed in both directions. */
bool protocol_hears(const struct protocol *protocol, const struct protocol_member *m);

/* Returns true if the heartbeats of another node ask for it to be treated as silent. */
bool protocol_has_resigned(const struct protocol *protocol, const struct protocol_member *m);

/* Returns true if the replicas' daemons alone are a quorum, and any two quorums share a node. */
bool protocol_can_bind(const struct protocol *protocol);

/* Returns true if a quorum of replicas is armed, so that the primary depends on their grants. */
bool protocol_is_bound(const struct protocol *protocol);

/* Fills in the heartbeat for the member `to`. Returns false if that node gets none. */
bool protocol_make_heartbeat(const struct protocol *protocol, const struct protocol_member *to,
                             struct redis_heartbeat *heartbeat);

/* Returns the time from the start of the last round of path probes to that of the next. */
uint32_t protocol_probe_interval_ms(const struct protocol *protocol);

/* Returns the mask of the local node's paths on which other nodes have recently failed. */
unsigned protocol_failing_paths(const struct protocol *protocol);

/* Returns whether the local node can be reached as the holder of a virtual IP. */
enum vip_verdict protocol_vip_verdict(const struct protocol *protocol);

/* Returns true if the epoch of the local data is not about to change, and may go into the CIB. */
bool protocol_may_publish_epoch(const struct protocol *protocol);

/*
 * Returns true, and fills in `now`, if the local primary must record the disconnected servers in
 * the CIB, because a majority could otherwise resume without knowing of them.
 */
bool protocol_must_publish_disconnected(const struct protocol *protocol,
                                        const struct protocol_disconnected *published,
                                        struct protocol_disconnected *now);

/* Adopts what the CIB says about disconnected servers, if that is later than `record`. */
void protocol_merge_disconnected(struct protocol_record *record,
                                 const struct protocol_disconnected *published);

/* Returns true if the primary's gate may count the server of `m`. Nothing else decides that. */
bool protocol_may_confirm(const struct protocol *protocol, const struct protocol_member *m);

/* Returns the epoch up to which a node with this record must confirm nothing any more. */
uint64_t protocol_ended_in(const struct protocol_record *record);

/* Fills in the orders for the local gate, including their padding, so that they can be compared. */
void protocol_gate_orders(const struct protocol *protocol, struct protocol_gate_orders *orders);

/*
 * Fills in how this node's clients reach the primary of the newest epoch. Returns false if that is
 * not known yet, as just after the start of this daemon. They then keep the route that they have.
 */
bool protocol_route(const struct protocol *protocol, struct redis_route *route);

/* Returns true if the server of `m` has rejected writes, or has loaded less than its files had. */
bool protocol_has_incomplete_data(const struct protocol_member *m);

/* Returns true if that server is gone, too far behind or incomplete. Its readers must leave. */
bool protocol_is_stale(const struct protocol *protocol, const struct protocol_member *m);
/* Returns true if that is known of the local server. A daemon that has just started cannot know. */
bool protocol_must_close_readers(const struct protocol *protocol);

/* Returns true if the local server is hung, and the agent may kill it. */
static inline bool protocol_may_kill(const struct protocol *protocol)
{
    if (protocol->server.state != MEMBER_SERVER_HUNG || protocol->hang.is_last_copy)
        return false;
    return protocol->now_ms >= protocol->hang.spared_until_ms;
}

/* Returns true if the local server could not accept writes, for lack of space or of its gate. */
static inline bool protocol_cannot_serve(const struct protocol *protocol)
{
    return protocol->server.snapshot.full || protocol->gate.has_failed;
}

/*
 * Returns true if the local server has all that its node has confirmed, so that new data files may
 * be written from its memory. The next start takes any rewritten AOF for a complete one.
 */
bool protocol_may_replace_files(const struct protocol *p);

/*
 * Returns true if another node's durable primary is proven to have all acknowledged writes of the
 * local data, so that a full sync may replace that without keeping its files.
 */
bool protocol_has_source(const struct protocol *p);

/* Returns true if the local server lacks the data of its files, and must be restarted for it. */
bool protocol_needs_files(const struct protocol *p);

/* Returns true if the protocol allows clients to write to the local server. */
bool protocol_accepts_writes(const struct protocol *protocol);

#endif
