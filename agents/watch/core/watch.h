// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * What the parts of redis-watch know of each other: one struct, and for each file the functions
 * that files below it in this list call. Nothing calls upwards: what happens is an event for the
 * protocol (protocol/protocol.h), and watch.c has its effects carried out.
 *
 * Everything runs on one loop, so nothing here blocks. What can block runs on workers
 * (lib/loop/worker.c). Each part has an `open`, which returns 0 or -errno, and lasts as long as the
 * program. All times are milliseconds of the monotonic clock. Nodes are corosync's node ids.
 */
#ifndef RHA_WATCH_WATCH_H
#define RHA_WATCH_WATCH_H

#include "common/redis/report.h"
#include "common/redis/server.h"
#include "common/redis/state_files.h"
#include "common/redis/watch_client.h"
#include "lib/corosync/votes.h"
#include "lib/loop/loop.h"
#include "lib/ocf/ocf.h"
#include "lib/pacemaker/scheduler.h"
#include "lib/redis/async.h"
#include "lib/redis/info.h"
#include "protocol/protocol.h"
#include "watch/core/history.h"

struct cpg_group;
struct watch_failure;

#define WATCH_WORKERS_MAX 256 /* of HAProxy, with those from before reloads */

/* The clients' addresses, as ways.c knows them. */
struct watch_clients {
    bool follow_role;   /* one of them does */
    bool are_unplugged; /* each would be at an interface without a carrier here */
    int64_t came_ms;    /* since when one is on this node; 0: none is */
    bool was_reached;   /* there, by another node, since then */
    /* Since all nodes were asked last: */
    bool is_reached;      /* the same */
    size_t missed;        /* nodes that found no way to this one there */
    bool primary_answers; /* on the way from this node */
    bool is_jammed;       /* HAProxy gives this node no answer either, as at its maxconn */
    char *haproxy;        /* the run folder of the one that leads to this Redis; NULL: none */
};

struct watch {
    struct ocf_context context; /* as the agent's actions have it */
    struct redis_params params; /* A reload updates early_promotion here, and protocol.config. */
    struct redis_server server; /* its address, configuration and passwords */
    struct nodes nodes;         /* at the start */
    uint32_t smallest_quorum;   /* in nodes, at the start; see votes_smallest_quorum() */
    struct loop *loop;
    struct protocol protocol;
    struct history history;
    struct scheduler *scheduler;   /* early.c opens it. */
    struct watch_failure *failure; /* It is private to failure.c. */
    struct watch_clients clients;
    struct report known; /* what no other part knows: ways, ticks, the certificate (report.c) */
    bool is_fenced;      /* a lost node, before Pacemaker promotes anybody (risk.c) */
    void (*event)(struct watch *watch, struct protocol_event *event); /* watch.c's */
    bool begins_anew; /* the loop ends because the nodes are others (nodes.c) */

    /* The local server. */
    struct proc_id process;         /* pid 0: none is known (process.c) */
    struct redis_stored stored;     /* what it found when it was started (process.c) */
    struct redis_async *connection; /* NULL: none (server.c) */
    bool is_up;                     /* it takes commands */
    bool is_unplugged;              /* its interface has no carrier (ways.c) */
    int64_t heard_ms;               /* its last answer */
    uint64_t order_done;            /* orders up to this one were done or refused (order.c) */
};

/* Gives the event to the protocol and carries out its effects. Sets now_ms itself. */
static inline void watch_event(struct watch *watch, struct protocol_event *event)
{
    watch->event(watch, event);
}

/* ---- nodes.c: the nodes and where their servers are ---- */

#define WATCH_STRANGER UINT32_MAX /* in place of a node: a server that is none of this resource */

void watch_nodes_open(struct watch *watch);
/* One may have come or left. */
void watch_nodes_look(void);
/* NULL: it is not in the list. */
const struct node *watch_find_node(const struct nodes *nodes, uint32_t id);
/* The node's name, else "node ID"; "a foreign server" for WATCH_STRANGER. Valid until the next
 * call. */
const char *watch_node_name(const struct watch *watch, uint32_t id);
/* A watch has told where its server is. */
void watch_node_told(struct watch *watch, uint32_t id, const struct redis_address *address);
/* Where a node's server is; before that was told, where corosync has the node. 0 or -ENOENT. */
int watch_address_of(const struct watch *watch, uint32_t id, char host[REDIS_HOST_SIZE], int *port);
/* The node whose server has that address, this node included; else WATCH_STRANGER. */
uint32_t watch_node_at(const struct watch *watch, const char *host, int port);

/* ---- witness.c: whether a server hangs, as seen from elsewhere ---- */

void watch_witness_open(struct watch *watch);
/* Sends a PING to another node's server. The answer comes as an event. */
void watch_witness_ask(struct watch *watch, uint32_t node);
/* The server here has given no answer for long: where no other watch can look, a connection of its
 * own is the second witness. */
void watch_witness_stand_in(struct watch *watch);
/* Somebody beside this watch has no answer from the server here. That is believed for three
 * seconds. */
void watch_witness_heard(struct watch *watch);

/* ---- certificates.c: those of the local server ---- */

void watch_certificates_open(struct watch *watch);

/* ---- order.c: commands to the local server ---- */

/* `words` end with NULL. 0; -ENOTCONN; -errno of redis_async_command. */
int watch_command(const struct watch *watch, redis_reply_fn fn, void *data,
                  const char *const *words);
/* Whether the server took the value is not looked at. */
void watch_config_set(const struct watch *watch, const char *name, const char *value);
/* Carries out an order, PROTOCOL_EFFECT_SEAL to PROTOCOL_EFFECT_DROP_CLIENTS. Without a connection
 * nothing is done: the protocol gives the order again. */
void watch_order(struct watch *watch, const struct protocol_effect *effect);
/* min-replicas-max-lag in force: the user's, if that is stricter. */
int watch_max_lag_s(const struct watch *watch);
void watch_disconnect(struct watch *watch);
/* The server has refused an order for good: its role cannot be changed now. */
bool watch_refusal_bars(void);
/* Nor is it chosen as the next primary, for some time longer. */
bool watch_refusal_unfits(void);
/* The server's words; NULL: it has refused nothing lately. */
const char *watch_refusal_text(void);

/* ---- process.c: the local server's process ---- */

void watch_process_open(struct watch *watch);
/*
 * Watches the process that the agent recorded; else one of ours that somebody else started, which
 * would take writes beside the next primary. false: there is none.
 */
bool watch_process_find(struct watch *watch);
/* It may have ended. */
void watch_process_check(struct watch *watch);
/* Returns true if the process has exited, but the protocol has not been notified yet because the
 * kernel is still sending its last data to the replicas. That takes 50 ms at most. */
bool watch_process_is_draining(void);
/* The more bytes of memory it has, the longer takes its end. */
void watch_process_size(struct watch *watch, int64_t memory);
void watch_process_is_gone(struct watch *watch);
/* Carries out the effects STOP, CONTINUE and KILL. A failure is logged. */
void watch_process_signal(struct watch *watch, enum protocol_effect_kind kind);

/* ---- backlog.c: a replication backlog for a new primary ---- */

/* True for a primary that is about to get it, and is to be asked again. */
bool watch_backlog_is_due(struct watch *watch, const struct redis_info *info);

/* ---- digest.c: what the local server says of itself ---- */

void watch_snapshot_open(struct watch *watch);
/* Asks for INFO. The answer comes as an event. False: it cannot be asked, or the last answer is
 * still to come. */
bool watch_snapshot_ask(struct watch *watch);
/* Also if it was asked before. */
void watch_snapshot_ask_anew(struct watch *watch);
/* It loaded its data, or was copied to, when it last answered. */
bool watch_snapshot_loads(const struct watch *watch);

/* ---- server.c: whether the local server lives, and its settings ---- */

void watch_server_open(struct watch *watch);

/* ---- status.c: the node attributes master-<redis> and <redis>-status ---- */

void watch_status_open(struct watch *watch);
void watch_status_write_score(int score);
/* After each event: writes a new status, when the role of primary does not move any more. */
void watch_status_update(const struct watch *watch);
/* Sets `<redis>-warning`; NULL: there is nothing to warn of. */
void watch_status_warn(const struct watch *watch, const char *text);
/* After nodes came or left: has all attributes written again for a while, since Pacemaker may
 * delete some. */
void watch_status_repeat(void);
/* Of the nodes with a watch, this one does what one of them has to: the first that is not the
 * primary. For a moment two may think so. */
bool watch_is_first(const struct protocol *protocol);

/* ---- corosync.c: messages to other nodes, the quorum, links ---- */

void watch_corosync_open(struct watch *watch);
/* The ring in which the watch before this one knew of every promotion; 0: none. */
uint64_t watch_corosync_current_ring(const struct watch *watch);
/* After each event: notes that ring. */
void watch_corosync_update(const struct watch *watch);
/* 0 or -errno of cpg_group_send. */
int watch_send(struct cpg_group *group, const struct redis_message *message);
/* Sends protocol.told to all watches of this resource; tries again until corosync takes it. */
void watch_corosync_tell(const struct watch *watch);
/* The operator's word to all watches: REDIS_MESSAGE_GIVE_UP, _FORCE or _MOVE. 0, or -errno: not
 * sent. */
int watch_corosync_order(enum redis_message_kind kind, uint32_t node);
/* The answer comes as an event. */
void watch_corosync_ask_links(void);

/* ---- ticks.c: the proof that corosync's ring turns ---- */

void watch_ticks_open(struct watch *watch);
void watch_tick(void);

/* ---- epochs.c: the epoch file and the attribute <redis>-epoch ---- */

/* Also reads the file; then the protocol begins. To be opened last. */
int watch_epochs_open(struct watch *watch);
/* Writes protocol.record to the epoch file. What comes of it is an event. */
void watch_epochs_write_file(const struct watch *watch);
/* After each event: writes the attribute where the epoch of this node's data has changed. */
void watch_epochs_update(const struct watch *watch);

/* ---- failure.c: how a crash or hang of the promoted server reaches Pacemaker ---- */

void watch_failure_open(struct watch *watch);
/* Detects such a failure. It must be called after each event, before the effects are applied. */
void watch_failure_update(struct watch *watch);
/* Publishes the promotion score, or keeps it until Pacemaker has seen the failure. */
void watch_failure_set_score(struct watch *watch, int score);
/* Receives the answer to scheduler_query_failure(). `data` is the watch. */
void watch_failure_apply_rules(void *data, const struct failure_rules *rules);
/* Returns what the monitor with this interval is to do about the failure that it has found. The
 * interval of a probe is 0. */
enum redis_failure_advice watch_failure_advise(struct watch *watch, int64_t interval_ms);

/* ---- early.c: leading before Pacemaker has carried the move out ---- */

void watch_early_open(struct watch *watch);
/* Asks whether Pacemaker will promote the local server. The answer comes as an event. */
void watch_early_ask(const struct watch *watch, uint64_t number);
/* After each event: notes whether the server leads early. */
void watch_early_update(struct watch *watch);

/* ---- addresses.c: those that come to this node, and leave it ---- */

typedef void watch_change_fn(struct watch *watch);
/* Calls `changed` whenever one has come or left, or an interface has changed. Clients of Redis or
 * HAProxy here who came by one that leaves are disconnected. 0 or -errno. */
int watch_addresses_open(struct watch *watch, watch_change_fn *changed);

/* ---- vips.c: which virtual IPs belong to Redis. These functions block. ---- */

struct watch_vips {
    /* The caller sets these. */
    const char *config; /* The path of redis.conf, or NULL. */
    struct privileges privileges;
    pid_t server; /* 0 if the server is not running. */

    struct strlist colocated, declared; /* watch_vips_query() sets these from the CIB. */

    /* watch_vips_classify() sorts each colocated address into one of these. */
    struct strlist configured; /* These may be added to `bind`. */
    struct strlist covered;    /* The server already listens on these, through a wildcard. */
    struct strlist foreign;
};

/* Returns 0, or -errno of Pacemaker's tools. */
int watch_vips_query(struct watch_vips *vips, const char *resource, struct deadline deadline);
void watch_vips_classify(struct watch_vips *vips);

/* ---- ways.c: how clients come to the primary, and whether they do ---- */

/* `bus`: that of all companions. */
void watch_ways_open(struct watch *watch, struct cpg_group *group);
/* A companion, this watch included, has said something. */
void watch_ways_hear(struct watch *watch, const char *text);
/* `is_cut_off`: no node comes through to the server here, nor this one to others, which meet. */
typedef void watch_tried_fn(struct watch *watch, bool is_cut_off);
/* Has every node try, and the other nodes' servers as well. Calls `tried` when they have, or no
 * more can be waited for: once, though it was given more often. */
void watch_ways_ask(struct watch *watch, watch_tried_fn *tried);

/* ---- alone.c: whether any other machine reaches the server here ---- */

/* What it has just said. `is_followed`: a replica has acknowledged lately. */
void watch_alone_note(struct watch *watch, const struct redis_info *info, bool is_followed);
/* Its answers do not count now. */
bool watch_is_alone(const struct watch *watch);

/* ---- unreached.c: whether clients come to this node, while the other nodes hear it well ---- */

/* What the server here has just said. */
void watch_unreachable_note(struct watch *watch, const struct redis_info *info);
/* 0: they do. Else for how long they had not when that was found. */
uint32_t watch_unreachable_ms(void);

/* ---- haproxy_fallback.c: unblocking a new primary if haproxy-watch does not ---- */

/* The result and `resource` live until the program exits. */
struct haproxy_fallback *haproxy_fallback_open(struct loop *loop, const char *resource);
/* Call this for every message in the helper daemons' CPG group. */
void haproxy_fallback_on_message(struct haproxy_fallback *fallback, const char *text);

/* ---- leader.c: what companions of all nodes are told of a new primary ---- */

void watch_leader_open(struct watch *watch);
/* After each event: says so when the server here has become the primary. */
void watch_leader_update(struct watch *watch);

/* ---- risk.c: the node attribute <redis>-warning ---- */

/* On a thread, since corosync and Pacemaker may hang. 0 or -errno: to be looked at again. */
int watch_risk_look(const struct watch *watch, struct deadline deadline);
/* On the loop: what came of it. */
void watch_risk_tell(struct watch *watch);
/* Adds a refused certificate renewal to the attribute. NULL removes it. The text is copied. */
void watch_risk_set_certificate_refusal(const struct watch *watch, const char *text);

/* ---- explain.c: decisions in words ---- */

/* After each event: logs what has changed. */
void watch_log_changes(const struct watch *watch);
/* Fills in what a member's state message says about its server and its data. */
void watch_describe_server(const struct protocol_member *m, const struct redis_state_message *state,
                           struct report_node *node);
/* Returns the name of report_find_most_data(), or "". Every node names the same one. */
const char *watch_successor(const struct watch *watch);
/* The answer to a monitor. `why`: the reason in words, "" where there is nothing to say. */
enum redis_watch_state watch_state(const struct watch *watch, char *why, size_t size);

/* ---- config.c: what the protocol is told at its start ---- */

/* Finds the nodes, and makes the protocol's machine. To be opened first. */
int watch_config_open(struct watch *watch);
/* Takes the reloadable parameters anew. 0 or -errno. */
int watch_config_reload(struct watch *watch);

/* ---- agent.c: the socket for agents (common/redis/watch_client.h) ---- */

int watch_agent_open(struct watch *watch);
/* Answers the agent that asked for a promotion, a demotion or a stop, if it still waits. */
void watch_agent_reply(const struct watch *watch, const struct protocol_effect *effect);

/* ---- report.c: the socket for redis-ha, which answers and does nothing (common/redis/report.h)
 * ---- */

/* Without it only redis-ha has nobody to ask. A failure is logged. */
void watch_report_open(struct watch *watch);

#endif
