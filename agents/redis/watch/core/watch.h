// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The context that the modules of redis-watch share: the configuration, the event loop, the
 * protocol's state machine, and a handle for each module.
 *
 * A module passes what it observes to the protocol with watch_event(), and main.c dispatches the
 * resulting effects. All modules run on one event loop and must not block; blocking calls go to a
 * worker thread (lib/loop/worker.c). A module lives until the program exits.
 *
 * Unless its name ends in `_s`, a time is in milliseconds of the monotonic clock. Nodes are
 * identified by their Corosync node ID.
 */
#ifndef RHA_REDIS_WATCH_CORE_WATCH_H
#define RHA_REDIS_WATCH_CORE_WATCH_H

#include "agents/redis/watch/core/helper_group.h"
#include "agents/redis/watch/core/history.h"
#include "agents/redis/watch/core/lag.h"
#include "agents/redis/watch/core/past_names.h"
#include "lib/corosync/nodes.h"
#include "lib/ha/redis_resource/data/stored.h"
#include "lib/ha/redis_resource/messages/report.h"
#include "lib/ha/redis_resource/messages/watch_client.h"
#include "lib/ha/redis_resource/settings/server.h"
#include "lib/ha/redis_resource/settings/state_files.h"
#include "lib/loop/loop.h"
#include "lib/ocf/ocf.h"
#include "lib/redis/async.h"
#include "lib/redis/info.h"

/* The state of the local Redis server that several modules observe. */
struct local_server {
    struct proc_id process;         /* The pid is 0 if no process is known. */
    bool awaits_aof;                /* See redis_data_awaits_aof(). */
    struct redis_stored stored;     /* The data files that the agent found at startup. */
    char aof_manifest[PATH_MAX];    /* As in aof_files.h, or empty if it is unknown. */
    bool syncs_aof;                 /* The server syncs each write to that AOF by itself. */
    bool has_older_gate;            /* The running redis-gate may not sync it. */
    struct redis_async *connection; /* NULL unless connected or connecting. */
    bool is_connected;              /* The connection is ready for commands. */
    int64_t last_response_ms;       /* The start of the period that counts as unresponsive. */
    uint64_t completed_order;       /* The last protocol order that was executed or rejected. */
};

struct watch {
    struct ocf_context context; /* The same context as in the agent's actions. */
    struct redis_params params; /* A reload updates some of these. */
    struct redis_server server; /* The local server's address, configuration and credentials. */
    struct upstream_login upstream_login; /* As of the last probe of the upstream. */
    struct nodes nodes;                   /* The node list at startup. */
    uint32_t smallest_quorum;             /* In nodes, at startup; see votes_smallest_quorum(). */
    /* On a proxy node, the HAProxy resource whose haproxy-watch has started this daemon. */
    char *proxy_owner;
    bool lacks_vote; /* The local node had no vote at startup. */
    struct loop *loop;
    struct loop_timer *wake_timer;   /* Delivers PROTOCOL_EVENT_WAKE when the protocol needs it. */
    struct protocol_config config;   /* A change takes effect with watch_signal_config(). */
    const struct protocol *protocol; /* Only main.c can pass inputs to it. */
    struct history history;
    struct past_names past_names;
    struct lag_log lag_log;
    struct local_server local;
    struct connectivity connectivity;
    int64_t minority_sent_ms;  /* See minority_notify(). */
    struct report diagnostics; /* The report's probe results, tick latency and certificate. */
    bool has_fencing;          /* Pacemaker fences a lost node before it promotes a replica. */
    bool awaits_fencing;       /* The local node is about to be fenced. */
    bool must_restart;         /* The loop was stopped because the node list has changed. */
    void (*dispatch)(struct watch *watch, struct protocol_event *event);

    /*
     * Each of these structs is private to the module of the same name. On a proxy node, those that
     * need a server are NULL.
     */
    struct trace *trace;
    struct node_map *node_map;
    struct helper_group *helper_group;
    struct commands *commands;
    struct process_monitor *process_monitor;
    struct oom_monitor *oom_monitor;
    struct disk_probe *disk_probe;
    struct file_keeper *file_keeper;
    struct upstream *upstream;
    struct witness *witness;
    struct attributes *attributes;
    struct failure_reporter *failure_reporter;
    struct early_promotion *early_promotion;
    struct fencing_monitor *fencing_monitor;
    struct epoch_store *epoch_store;
    struct disconnected_store *disconnected_store;
    struct heartbeats *heartbeats;
    struct membership *membership;
    struct ticks *ticks;
    struct address_monitor *address_monitor;
    struct endpoint_probes *endpoint_probes;
    struct path_prober *path_prober;
    struct verdict_publisher *verdict_publisher;
    struct lost_nodes *lost_nodes;
    struct snapshots *snapshots;
    struct comparison *comparison;
    struct selfchecks *selfchecks;
    struct config_saves *config_saves;
    struct repair_monitor *repair_monitor;
    struct poller *poller;
    struct certificate_monitor *certificate_monitor;
    struct gate_mode *gate_mode;
    struct port_filter *port_filter;
    struct replica_port *replica_port;
    struct route_publisher *route_publisher;
    struct drain *drain;
    struct decision_log *decision_log;
    struct agent_socket *agent_socket;
    struct report_socket *report_socket;

    struct scheduler *scheduler; /* Opened by early_promotion_open(). */
};

/*
 * Passes an event to the protocol and applies its effects before returning. The event's timestamps
 * are filled in. An effect can raise another event, so callers must allow for reentrancy.
 */
static inline void watch_event(struct watch *watch, struct protocol_event *event)
{
    watch->dispatch(watch, event);
}

/* Passes an event that carries no data to the protocol. */
static inline void watch_signal_event(struct watch *watch, enum protocol_event_kind kind)
{
    watch_event(watch, &(struct protocol_event){.kind = kind});
}

/* Passes the present contents of `watch->connectivity` to the protocol. */
static inline void watch_signal_connectivity(struct watch *watch)
{
    watch_event(watch, &(struct protocol_event){.kind = PROTOCOL_EVENT_CONNECTIVITY,
                                                .connectivity = watch->connectivity});
}

/* Passes the present contents of `watch->config` to the protocol. */
static inline void watch_signal_config(struct watch *watch)
{
    watch_event(watch,
                &(struct protocol_event){.kind = PROTOCOL_EVENT_CONFIG, .config = &watch->config});
}

#endif
