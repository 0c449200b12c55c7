// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The simulation: several protocol machines in one process, with simulated Redis servers, corosync,
 * Pacemaker, clients and operators, on schedules that a seed number makes. Everything is a function
 * of seed and options, so a schedule that breaks a promise can be had again.
 */
#ifndef RHA_SIM_H
#define RHA_SIM_H

#include "protocol/protocol.h"
#include "sim_fault.h"

#define SIM_NODES    7
#define SIM_STREAMS  96
#define SIM_RENEWALS 16
#define SIM_WRITES   2048   /* a schedule's writes at most; also a stream's length */
#define SIM_PING     0xffff /* in a stream: no write, but it counts in offsets */
#define SIM_ORDERS   64
#define SIM_OUTBOX   256
#define SIM_FAULTS   24
#define SIM_COUNTERS 4
#define SIM_JOBS     256
#define SIM_MESSAGES 2048
#define SIM_EVENTS   8192  /* waiting at once */
#define SIM_BUCKETS  65536 /* of 2 ms each: longer than any schedule */

#define MS     1000ULL /* the simulation's clock counts microseconds */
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
    EV_RING,
    EV_QUORUM,
    EV_GROUP,
    EV_GROUP_MENDS,
    EV_LINKS,
    EV_REFORM,
    EV_ORDER,
    EV_INFO,
    EV_GONE,
    EV_FILE,
    EV_WITNESS,
    EV_PLAN,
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
    EV_WATCH_AGAIN,
    EV_END,
};

struct sim_event {
    uint64_t at;
    enum sim_event_kind kind;
    int node;
    uint64_t a, b, c, d;
};

/*
 * What is to come. A key is the time, then the order in which it was asked for. A bucket's events
 * are a list without order; `used` has a bit for each bucket that is not empty. A watch has one
 * waking, so those stand beside.
 */
struct sim_queue {
    uint64_t sequence;
    size_t first_word;        /* no bit below it is set */
    uint32_t free, fresh;     /* slots: given back; never used */
    uint64_t wake[SIM_NODES]; /* keys; NEVER: none */
    uint64_t used[SIM_BUCKETS / 64];
    uint32_t head[SIM_BUCKETS]; /* of buckets that are not empty */
    struct sim_slot {
        uint64_t key;
        uint32_t next; /* in its bucket, or free */
        struct sim_event event;
    } slot[SIM_EVENTS];
};

enum sim_persistence {
    SIM_RDB,
    SIM_AOF,
    SIM_NOTHING
};

/* The data of a server are the first `length` writes of a stream; a stream is a replication id. */
struct sim_stream {
    int parent;
    uint32_t fork;      /* length at which it left its parent */
    uint32_t shift;     /* what Redis calls offset is length - shift */
    uint32_t promotion; /* number of the promotion that began it; 0: none */
    uint32_t length;
    bool by_hand; /* somebody else made its server a primary; no epoch has it before a renewal */
    int renewals;
    struct {
        uint32_t length, promotion;
    } renewal[SIM_RENEWALS]; /* promotions of the primary that it had already */
    uint16_t write[SIM_WRITES];
};

struct sim_write {
    uint64_t at, confirmed_at;
    uint32_t position;
    uint8_t server, holders;
    bool wait, confirmed, lost;
    bool apart; /* when it was confirmed, by check_is_apart() */
};

struct sim_server {
    bool up, hung, stopped, paused, loading, script, live;
    bool took_role; /* and its watch has not noted the promotion yet */
    uint64_t run, up_since, live_since, ended_at;
    bool has_former; /* it tells the replication id of before, and up to where that one's data go */
    uint32_t former_length;
    bool by_hand;           /* somebody else made it a primary; */
    uint64_t found_at;      /* when its watch found that */
    uint64_t linked_at;     /* when a replica last was */
    uint64_t answers_since; /* after a hang, a stop or a script */
    enum member_role role;
    enum member_link link;
    int following; /* node; -1: nowhere */
    uint64_t link_generation;
    int stream;
    uint32_t length;
    bool hollow; /* a copy that failed has emptied it, and it tells no position */
    uint64_t hollow_at;
    int min_replicas; /* -1: its watch has said nothing of that, so it needs none */
    uint32_t priority;
    bool follower[SIM_NODES]; /* as the primary sees its replicas */
    uint32_t ack_length[SIM_NODES];
    uint64_t ack_at[SIM_NODES];
    uint32_t unconfirmed_from; /* index into writes */
    int disk_stream;
    uint32_t disk_length;
    uint64_t aof_whole_at;     /* until then its file is that of before the last full copy */
    uint64_t saved_at;         /* when a save has ended last, as INFO has it */
    bool saved, robbed;        /* it saved all and ended; its files were replaced by less since */
    enum protocol_files files; /* as the agent found them */
    uint64_t lag;              /* extra delay of its replication stream */
    bool disk_full;
    uint64_t room;              /* maxmemory */
    uint64_t heard_at;          /* last answer to its watch */
    uint64_t refuses_until;     /* new connections */
    uint64_t unfit_until;       /* it refuses orders */
    uint64_t copies_fail_until; /* of a primary's data to it */
    uint64_t flaky_until;       /* the connection to its watch */
};

struct sim_watch {
    bool running, frozen;
    bool off_group; /* though corosync runs */
    uint64_t frozen_until, generation, joined_at, ended_at;
    uint32_t quorum; /* by the list of nodes with which it began */
    struct protocol protocol;
    struct protocol_effect orders[SIM_ORDERS];
    uint64_t order_run[SIM_ORDERS]; /* the process that the order was for */
    size_t order_head, order_count;
    uint64_t order_at, last_order, signal_at;
    size_t restless;       /* so often in a row it wanted to be woken after a millisecond */
    uint64_t connected_to; /* a run of the server; 0: none */
    size_t unanswered;     /* orders that a broken connection has brought, but not their answers */
    enum member_answer sentinel_sees, sentinel_said;
    uint64_t sentinel_at; /* when what it sees is said */
};

enum sim_act {
    ACT_NONE,
    ACT_START,
    ACT_STOP,
    ACT_PROMOTE,
    ACT_DEMOTE
};

struct sim_node {
    bool up, frozen, corosync, corosync_stopped, standby, fence_wanted;
    bool clock_stands; /* while it is frozen, as that of a virtual machine does */
    uint64_t frozen_at, frozen_until, freeze_end, watch_ill_until;
    uint64_t stale_at;     /* when what a frozen watch that was killed would have read comes */
    uint64_t disturbed_at; /* last */
    bool gone;             /* for good; `removed`: from corosync's list of nodes too */
    bool removed;
    bool redis_cut;        /* from somebody */
    uint64_t redis_cut_at; /* last, or that it ended */
    uint64_t cut_off_at;   /* from everybody, in every way; 0: it is not */
    bool device_cut;       /* from the quorum device */
    uint64_t in_sight_at;  /* last seen linked or leading in a quorate ring that turned */
    int disturbances;
    uint64_t clock_offset, clock_stood;
    struct sim_server server;
    struct sim_watch watch;
    struct protocol_record disk;
    uint64_t file_fails_until;
    bool is_in_cib;
    uint64_t epoch_in_cib, epoch_due_at; /* the attribute <redis>-epoch; since when it is another */
    bool written_off;
    uint64_t forced_run; /* the process that an operator wants to lead, whatever that loses; 0 */
    uint64_t passed_over_at; /* an operator had another one lead; 0: he did not */
    /* corosync */
    uint64_t ring, ring_before, ring_at;
    uint64_t current_ring;               /* as its watch has noted it in the run folder */
    uint64_t sequence, sequence_on_disk; /* of the last ring; written without fsync */
    unsigned ring_members, group_told;
    uint64_t quorum_ring;  /* of the last quorum callback */
    uint64_t quorum_at;    /* when the last one that is on its way comes */
    bool quorate, saw_all; /* saw_all: a ring of all nodes, since corosync was started */
    struct {
        bool tick;
        uint64_t value;
    } outbox[SIM_OUTBOX];
    size_t outbox_count;
    uint64_t last_delivery, hold_until;
    /* Pacemaker */
    bool started, promoted, failed;
    bool demotes; /* its promotion failed, so it is demoted next */
    enum sim_act act;
    uint64_t act_token, act_deadline;
    uint64_t act_stood; /* of clock_stood: what this action has waited for */
    int act_step, act_result;
    int score;
    int seen[SIM_NODES];
    bool scheduler_busy, scheduler_due;
    uint64_t scheduler_token;
    int planned;
    uint64_t named_ring; /* in which the scheduler said that it will promote this server; 0 */
    bool allowed;        /* it said so, or Pacemaker asked, before the server took the role */
    bool led_early;      /* as its watch has noted it in the run folder */
    uint64_t led_run;    /* the process that was promoted, or led early, last */
};

struct sim_ring {
    uint64_t id;
    unsigned members;
    bool broken;
    uint64_t broken_at;
};

struct sim_options {
    int nodes;    /* 0: each seed draws how many, and how many of them only vote */
    int voters;   /* the last so many of them: no Redis, no watch */
    uint64_t aim; /* bits of the kinds of faults that most are of; 0: all alike */
    bool trace;
};

struct sim {
    struct sim_options options;
    uint64_t seed, random;
    uint64_t now;
    int nodes, quorum;
    int listed; /* nodes in corosync's list */
    /* drawn from the seed */
    bool fencing, outsider, demote_without_quorum;
    bool device;          /* a quorum device */
    uint64_t device_ring; /* that has its vote; 0: none */
    int outsider_of;
    uint64_t ring_change, token;
    enum sim_persistence persistence;
    size_t fault_count;
    struct sim_fault fault[SIM_FAULTS], drawn[SIM_FAULTS]; /* with whom they met; as drawn */

    struct sim_ring ring[SIM_NODES * 2];
    uint64_t promotion_counter, run_counter;
    bool reform_pending;
    uint64_t reform_at;
    unsigned cut_ring[SIM_NODES], cut_redis[SIM_NODES]; /* [a] bit b: a's packets to b are lost */
    uint64_t link_changed[SIM_NODES][SIM_NODES];
    uint64_t late_group, slow_scheduler, slow_file;
    uint32_t backlog;   /* writes that a replica may lack without needing a full copy */
    uint64_t data_size; /* a server that may fill no more takes no writes */
    int moves;          /* since a disk or a memory was full, while nothing else befell */
    size_t message_next;
    int stream_count;
    uint32_t write_count;
    int planned_moves, powered_off, last_leader;
    int befallen;             /* faults that have begun */
    uint64_t befallen_at;     /* the last */
    bool was_well;            /* when it came */
    uint64_t served_at;       /* somebody took writes */
    int primaries;            /* servers with that role, also dead ones */
    bool moves_only;          /* of all faults so far, and replicas that lag */
    bool lagged;              /* by more than a demotion may take */
    bool maintenance;         /* Pacemaker does nothing */
    bool gave_up;             /* the operator did, on somebody's data */
    bool cut_short;           /* a save: the agent's time was over before Redis could end */
    int banned;               /* node from which a rule keeps the role, plus 1; 0: none */
    int moved_to, disturbing; /* faults so far that take something away */
    uint64_t heal_at;
    bool healed, ended;
    bool settled; /* it was well once: whatever moves the role from now on has a cause */
    uint64_t events;
    uint64_t deeds;     /* hash of what was done to servers, scores and clients, and when */
    const char *broken; /* the promise, or NULL */
    char detail[200];
    uint64_t counters[SIM_COUNTERS]; /* promotions, confirmed, lost excused, forced */

    /* From here on nothing is cleared for a schedule; what is not in use is never looked at. */
    struct sim_node node[SIM_NODES]; /* those that take part are cleared */
    struct sim_queue queue;
    struct protocol_event message[SIM_MESSAGES]; /* on the bus, as it will be given to watches */
    struct sim_write write[SIM_WRITES];
    struct sim_stream stream[SIM_STREAMS];
};

/* How many of the nodes, the first ones, have Redis. */
static inline int sim_servers(const struct sim *sim)
{
    return sim->nodes - sim->options.voters;
}

/* A node that only votes. */
static inline bool sim_is_voter(const struct sim *sim, int node)
{
    return node >= sim_servers(sim);
}

/* What Sentinels and servers need, whatever corosync was told of two nodes. */
static inline int sim_majority(const struct sim *sim)
{
    return sim->listed / 2 + 1;
}

/* Of two nodes one may go on (two_node), but only if it can have the other fenced. */
static inline void sim_list_nodes(struct sim *sim, int count)
{
    sim->listed = count;
    sim->quorum = count == 2 && sim->fencing ? 1 : sim_majority(sim);
    if (sim->device)
        sim->quorum = (count + 1) / 2;
}

/* sim_core.c */
uint64_t sim_random(struct sim *sim);
uint64_t sim_below(struct sim *sim, uint64_t limit);
bool sim_chance(struct sim *sim, unsigned percent);
uint64_t sim_delay(struct sim *sim, uint64_t low, uint64_t high);
/* Adds it to `deeds`. */
void sim_note_deed(struct sim *sim, int node, uint64_t kind, uint64_t number);
void sim_trace(struct sim *sim, int node, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
void sim_break(struct sim *sim, const char *promise, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/* sim_queue.c */
void queue_clear(struct sim_queue *queue);
struct sim_event *sim_at(struct sim *sim, uint64_t at, enum sim_event_kind kind, int node);
void sim_again(struct sim *sim, const struct sim_event *event, uint64_t at);
void sim_wake(struct sim *sim, uint64_t at, int node);
bool sim_next(struct sim *sim, struct sim_event *event);

/* sim_redis.c */
void server_start(struct sim *sim, int node);
void server_end(struct sim *sim, int node, bool clean, bool power);
bool server_runs(const struct sim *sim, int node);
bool server_accepts(const struct sim *sim, int node);
bool server_is_full(const struct sim *sim, int node);
void server_order(struct sim *sim, int node, const struct protocol_effect *order, bool *done);
void server_seal(struct sim *sim, int node);
void server_snapshot(const struct sim *sim, int node, struct info_snapshot *snapshot);
bool redis_reaches(const struct sim *sim, int a, int b);
bool server_event(struct sim *sim, const struct sim_event *event);
void server_client(struct sim *sim);
void server_drop_clients(struct sim *sim, int node);
void server_promoted(struct sim *sim, int node);
void server_lead_by_hand(struct sim *sim, int node);
uint32_t data_promotion(const struct sim *sim, int stream, uint32_t length);
int data_compare(const struct sim *sim, int stream_a, uint32_t a, int stream_b, uint32_t b);
bool data_has(const struct sim *sim, int stream, uint32_t length, uint32_t write);

/* sim_ring.c */
bool ring_reaches(const struct sim *sim, int a, int b);
void ring_check(struct sim *sim);
void ring_leave(struct sim *sim, int node);
void ring_tell(struct sim *sim, int node, const struct redis_state_message *told);
void ring_order(struct sim *sim, int node, enum redis_message_kind kind, int of);
void ring_tick(struct sim *sim, int node, uint64_t tick_ms);
void ring_catch_up(struct sim *sim, int node);
void ring_remove_node(struct sim *sim, int node);
void ring_join_group(struct sim *sim, int node);
void ring_tell_quorum(struct sim *sim, int node, uint64_t wait, bool quorate);
void ring_break_group(struct sim *sim, int node);
bool ring_runs(const struct sim *sim, int node);
struct sim_ring *ring_of(struct sim *sim, int node);
unsigned ring_group(const struct sim *sim, unsigned members);
uint64_t ring_delivery(struct sim *sim, int node, uint64_t earliest);
bool ring_event(struct sim *sim, const struct sim_event *event);

/* sim_device.c */
bool device_votes(struct sim *sim, uint64_t ring);
void device_look(struct sim *sim);

/* sim_bus.c */
void group_flush(struct sim *sim, int node);
void group_message(struct sim *sim, const struct sim_event *event);
void group_group(struct sim *sim, const struct sim_event *event);

/* sim_effect.c */
void effect_carry_out(struct sim *sim, int node, const struct protocol_effect *effect);

/* sim_watch.c */
void watch_start(struct sim *sim, int node);
void watch_end(struct sim *sim, int node);
void watch_reset(struct sim *sim, int node);
void watch_event(struct sim *sim, int node, struct protocol_event *event);
uint64_t watch_clock(const struct sim *sim, int node);
void watch_members(const struct sim *sim, int node, unsigned mask, struct protocol_members *out);
bool watch_sim_event(struct sim *sim, const struct sim_event *event);
bool sim_has_sentinel(const struct sim *sim);

/* sim_operator.c */
void operator_visit(struct sim *sim);
void operator_moves(struct sim *sim, int to);

/* sim_pacemaker.c */
void pacemaker_score(struct sim *sim, int node, int score);
void pacemaker_reply(struct sim *sim, int node, const struct protocol_effect *effect);
void pacemaker_ring(struct sim *sim, int node);
void pacemaker_ask(struct sim *sim, int node, uint64_t number);
void pacemaker_answer(struct sim *sim, const struct sim_event *event);
void pacemaker_kick(struct sim *sim, int node);
bool pacemaker_event(struct sim *sim, const struct sim_event *event);
void node_power_off(struct sim *sim, int node);
void node_boot(struct sim *sim, int node);

/* sim_agent.c */
void agent_begin(struct sim *sim, int node, enum sim_act act);
void agent_step(struct sim *sim, const struct sim_event *event);
void agent_abandon(struct sim *sim, int node);

/* sim_check.c */
void check_step(struct sim *sim);
void check_pause(struct sim *sim, int node);
void check_kill(struct sim *sim, int node);
void check_promotion(struct sim *sim, int node);
void check_adoption(struct sim *sim, int node);
void check_available(struct sim *sim);
bool check_is_apart(struct sim *sim, int primary, int replica);
bool check_is_by_hand(const struct sim *sim, int node);
bool check_is_of_no_epoch(const struct sim *sim, int stream);
void check_end(struct sim *sim);
bool check_is_well(const struct sim *sim);

/* sim_report.c */
void report_broken(struct sim *sim, uint64_t seed, const struct sim_options *options);

/* sim_campaign.c */
struct sim_campaign {
    uint64_t from, to; /* seeds */
    int jobs;
    bool keep_going; /* after a broken promise */
    bool deeds;      /* prints a hash of them for each thousand seeds */
    struct sim_options options;
};
int campaign_run(const struct sim_campaign *asked);

/* sim_run.c */
void sim_run(struct sim *sim, uint64_t seed, const struct sim_options *options,
             const struct sim_fault *faults, size_t fault_count);

#endif
