// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Everything that a verb can know about one Redis resource, as seen from the local node. The
 * sources are the report of the local redis-watch, Pacemaker, the primary itself and the self-check
 * of every node. An empty string means that there is no such thing, or that it is
 * not known.
 */
#ifndef RHA_CLI_FACTS_FACTS_H
#define RHA_CLI_FACTS_FACTS_H

#include "agents/cli/facts/fence_race.h"
#include "lib/ha/redis_resource/messages/report.h"
#include "lib/ha/redis_resource/messages/selfcheck.h"
#include "lib/ha/text/format.h"
#include "lib/pacemaker/cluster_status.h"

#define FACTS_ENDPOINTS_MAX 16
#define FACTS_TEXT_SIZE     160
#define FACTS_NAMES_SIZE                                                                           \
    (8 * NODE_NAME_SIZE) /* A list of nodes, or of IDs that contain their names. */

/* The outcome of querying redis-watch or Pacemaker. */
enum facts_source {
    FACTS_RESPONDED, /* It responded. */
    FACTS_ABSENT,    /* It is not running on this node. */
    FACTS_TIMED_OUT, /* It did not respond in time. */
    FACTS_REFUSED,   /* This user may not query it. */
    FACTS_FAILED,    /* The tool that queries it has failed, so nothing is known about it. */
};

/* The current failure or degraded result of a resource on one node. */
struct facts_failure {
    char reason[FACTS_TEXT_SIZE]; /* The exit reason, with its tag. */
    bool is_degraded;             /* The resource is running, and its monitor still reports this. */
    int interval_s;               /* The interval of that monitor. */
    bool is_not_installed;        /* It failed for lack of its agent, a program or a file. */
};

/* The HAProxy or Sentinel instance of one node. */
struct facts_service {
    char status[16];  /* The value of its status attribute. */
    bool is_excluded; /* It is deliberately absent from this node, so the rest is empty. */
    bool is_missing;  /* It should run on this node and does not. */
    struct facts_failure failure;
};

struct facts_node {
    char name[NODE_NAME_SIZE];
    bool has_redis; /* Redis runs, ran or should run there. */
    bool is_proxy;  /* It has no vote. A node that is neither of the two only votes. */
    bool in_report; /* redis-watch reported on its server. */
    /* If not `in_report`, this has only what the report has about a proxy, or Pacemaker knows. */
    struct report_node redis;

    /* The following come from Pacemaker. */
    bool in_cib, online, standby, in_maintenance, unclean;
    bool has_permanent_standby; /* The standby is in the configuration, where pcs sets it. */
    char standby_failure[REPORT_NAME_SIZE]; /* The failed resource that has on-fail=standby. */
    bool is_unhealthy;                      /* Its health is red, and a health strategy is set. */
    bool is_joining, is_leaving;            /* Pacemaker is starting or shutting down there. */
    bool runs, promoted;                    /* The state of its Redis instance. */
    bool excludes_redis;                    /* The configuration keeps Redis off this node. */
    uint32_t allowed_endpoints;             /* A bit for each of the endpoints that may run here. */
    bool has_past_failure;                  /* A failed monitor of Redis is still in the history. */
    bool fencing_pending; /* A request to fence it has not ended, even if it has returned. */
    bool fencing_failed;  /* The last completed attempt to fence it failed. */
    char disabled_device[REPORT_NAME_SIZE]; /* One of its fence devices, if all are disabled. */
    bool lacks_fence_device;               /* None is configured for it, not even a disabled one. */
    char score[16];                        /* Its promotion score. */
    char sentinel_primary[NODE_NAME_SIZE]; /* The node that its Sentinel announces. */
    struct facts_failure redis_failure;
    bool is_sentinel_out_of_sync;
    struct facts_service sentinel, haproxy;
    bool uses_gate;     /* An HAProxy on this node sends all writes through redis-gate. */
    bool bypasses_gate; /* An HAProxy of this Redis runs here, and does not report that. */
    /* Such an HAProxy sends readers, or the node's Sentinel its clients, to Redis's own port. */
    bool readers_bypass_gate, sentinel_bypasses_gate;
    /* A backend of an HAProxy on this node that lists the servers itself, and that HAProxy's ID. */
    char own_backend[REPORT_NAME_SIZE], own_backend_haproxy[REPORT_NAME_SIZE];

    struct selfcheck *selfcheck; /* NULL without a reply. Read it with facts_selfcheck(). */
};

/* A virtual IP or another resource that clients depend on to reach the primary. */
struct facts_endpoint {
    char id[REPORT_NAME_SIZE];
    char ip[REPORT_NAME_SIZE]; /* Empty if the resource has no address that can be probed. */
    char node[NODE_NAME_SIZE]; /* Where it runs; empty if it is stopped. */
    bool is_settled;           /* `node` is reliable, because Pacemaker is not changing it. */
    bool with_primary;         /* It is colocated with the primary, rather than with HAProxy. */
    bool disabled, unmanaged;
    char locked_to[NODE_NAME_SIZE]; /* The node for which shutdown-lock reserves it. */
    char failed_action[32], failed_node[NODE_NAME_SIZE]; /* Its last failure. */
    char failure_reason[FACTS_TEXT_SIZE];
    char rival_mac[18];   /* The hardware address that it has here, if that is not its node's. */
    bool lacks_interface; /* IPaddr2 found no matching interface. */

    /* These are set if it is an IPaddr2 or vrrp with the same parameters on all nodes. */
    bool is_uniform_address, has_netmask;
    char nic[REPORT_NAME_SIZE];

    /* These are for ocf:redis-ha:vrrp, which runs on several nodes. `node` is then the holder. */
    struct {
        bool is_running;
        char clone[REPORT_NAME_SIZE];
        /* These are lists for display, such as "n1 and n2". */
        char blocked_nodes[FACTS_NAMES_SIZE], duplicate_nodes[FACTS_NAMES_SIZE];
        char unready_node[NODE_NAME_SIZE]; /* This node should be a backup, but is not. */
    } vrrp;
};

/* What Pacemaker's scheduler reported about a resource that is not where it should be. */
struct facts_simulation {
    bool is_known;
    char endpoint[REPORT_NAME_SIZE]; /* The resource in question; empty for Redis. */
    char node[NODE_NAME_SIZE];       /* Where it should run; empty for anywhere, or a promotion. */
    bool is_scheduled;               /* Pacemaker is about to do that by itself. */
    char constraints[FACTS_NAMES_SIZE]; /* The IDs of those that prevent it, as shell words. */

    /* The following describe the first of those constraints. */
    char dependency[REPORT_NAME_SIZE]; /* The resource that it requires. */
    bool dependency_stopped, dependency_disabled;
    bool can_colocate;                /* The dependency could be placed with the primary instead. */
    char attribute[REPORT_NAME_SIZE]; /* The node attribute that its rule tests. */
    char ping[REPORT_NAME_SIZE];      /* The ping resource that has set that attribute to 0. */
    char ping_hosts[FACTS_TEXT_SIZE];
};

/* The result of a test write to the primary. */
enum facts_write {
    WRITE_NOT_TESTED,  /* There were no credentials, or no connection. */
    WRITE_INTERRUPTED, /* The server closed the connection, as it does when it is demoted. */
    WRITE_MAXCLIENTS,  /* The server refused the connection. */
    WRITE_ACCEPTED,
    WRITE_BLOCKED, /* The server responds to other commands, but holds writes back. */
    WRITE_OOM,
    WRITE_MISCONF,
    WRITE_NOREPLICAS,
    WRITE_READONLY,
    WRITE_DENIED, /* The applications' user has lost a permission that redis.conf gives it. */
    WRITE_WRONG_PASSWORD, /* That user has no password that redis.conf gives it. */
    WRITE_REJECTED,       /* For any other reason. */
};

/* The configuration that matters at the next failure. Strings are NULL if not set. */
struct facts_config {
    bool is_known;
    const char *config_file, *binary, *user, *auth_file; /* Parameters of the Redis resource. */
    bool has_stop_op, has_promote_op, promote_demotes_on_failure;
    int64_t stop_timeout_ms; /* -1 if it is unknown. */
    bool has_sentinel, has_haproxy;
    bool haproxy_has_own_file; /* It leaves haproxy.cfg to another service's HAProxy. */
    bool has_watchdog;
    bool ignores_quorum;                       /* The cluster has no-quorum-policy=ignore. */
    size_t device_count, onboard_device_count; /* All fence devices, and those like IPMI. */
    struct strlist stopped_devices;
    struct fence_race fence_race;
    struct strlist pinned_resources; /* Those with a constraint from `move` or `ban`. */
    bool has_placed_devices;         /* Constraints decide on which nodes fence devices run. */
    const char *split_brain_setting; /* See votes_split_brain_setting(). */
    bool knows_votes;                /* Corosync was asked for that setting, and has responded. */
};

/* The ID of a maintenance lock's date expression. The name of the owner's node follows it. */
#define LOCK_OWNER_ID "%s-restart-by-"

struct facts {
    char resource[REPORT_NAME_SIZE]; /* The ID of the Redis primitive. */
    char clone[REPORT_NAME_SIZE];
    bool is_one_of_several; /* There are other Redis resources, so verbs need --resource. */
    uint64_t now_s;

    /* The local node. */
    char here[NODE_NAME_SIZE];
    bool has_corosync_conf, corosync_runs;
    enum facts_source watch, pacemaker;
    char tool_failure[FACTS_TEXT_SIZE];      /* Which of Pacemaker's tools has failed, and how. */
    bool lacks_persistence;                  /* The local redis.conf disables persistence. */
    bool permits_applications;               /* It lets the user `default` write everything. */
    char haproxy_check[2 * FACTS_TEXT_SIZE]; /* The local HAProxy's failed check. */

    struct report report;      /* Empty unless redis-watch responded. */
    bool has_fresh_selfchecks; /* The self-checks were run for this command. */
    bool probes_are_fresh;     /* The endpoint probes in the report were run for this command. */

    /* The primary, as seen from the local node. */
    bool reaches_primary;
    enum facts_write write;
    char write_error[FACTS_TEXT_SIZE];
    bool is_near_maxmemory; /* The test write was accepted, but a larger one might not be. */

    /* The following come from Pacemaker. */
    char version[REPORT_NAME_SIZE], cluster_name[REPORT_NAME_SIZE];
    char dc[NODE_NAME_SIZE];
    bool has_dc, quorate, maintenance_mode, fencing_disabled;
    bool has_fencing_property;     /* fencing-enabled is set, and overrides stonith-enabled. */
    bool managed, disabled;        /* The state of the Redis resource. */
    int64_t clone_max;             /* The most servers that Pacemaker runs. */
    bool is_starting;              /* The start of one of its servers is in progress. */
    bool requires_quorum;          /* Its failover does not wait for fencing. */
    char upstream[HOST_PORT_SIZE]; /* The parameter, or empty. */
    bool wants_gate_only;          /* It has gate_only=true. */
    bool wants_synchronous;        /* It has synchronous=true. */
    char maintenance_resource[REPORT_NAME_SIZE]; /* Redis or its HAProxy, if in maintenance. */
    char blocked_node[NODE_NAME_SIZE];           /* Where on-fail=block leaves a failed primary. */
    char locked_by[NODE_NAME_SIZE];              /* The node that holds the maintenance lock. */
    char command_node[NODE_NAME_SIZE];      /* The node that it bans indefinitely, for --run. */
    bool has_promotion_bans;                /* A constraint may keep the role off a node. */
    char legacy_resource[REPORT_NAME_SIZE]; /* A resource of ocf:heartbeat:redis. */
    uint64_t backup_s;                      /* The Unix time of the last backup, or 0. */
    struct facts_clone {
        char id[REPORT_NAME_SIZE];    /* The ID of the primitive. */
        char clone[REPORT_NAME_SIZE]; /* The ID of its clone, or of the primitive if it has none. */
        bool disabled, unmanaged;
    } sentinel, haproxy; /* Those that serve this Redis resource. */
    char haproxy_file[FACTS_TEXT_SIZE];
    struct facts_simulation placement; /* This explains a missing resource or promotion. */
    struct facts_simulation failover;  /* This predicts a promotion after the primary's loss. */
    struct facts_config config;

    size_t node_count;
    struct facts_node nodes[NODES_MAX]; /* Sorted by name. */
    size_t endpoint_count;
    struct facts_endpoint endpoints[FACTS_ENDPOINTS_MAX];
    /* The first read-only virtual IP that is stopped. Its `id` is empty if there is none. */
    struct facts_endpoint stopped_read_only_ip;
    /* These virtual IPs are colocated with the primary, but are not configured for Redis. */
    size_t foreign_count;
    struct facts_foreign {
        char id[REPORT_NAME_SIZE], ip[REPORT_NAME_SIZE];
    } foreign[REPORT_FOREIGN_MAX];
};

#define for_each_endpoint(endpoint, facts)                                                         \
    for (auto endpoint = &(facts)->endpoints[0];                                                   \
         endpoint < (facts)->endpoints + (facts)->endpoint_count; endpoint++)

/* ---- facts.c: what follows directly from the facts ---- */

/* Returns the node of that name, or NULL. Like strchr(), it leaves constness to the caller. */
struct facts_node *facts_find(const struct facts *facts, const char *name);
/* Returns the node that has the primary role, whether or not it accepts writes, or NULL. */
const struct facts_node *facts_primary(const struct facts *facts);
/* Returns true if the local node is known to be a proxy node. */
bool facts_are_from_proxy(const struct facts *facts);
/* Returns true if the node is online, and is neither in standby nor shutting down. */
bool facts_is_available(const struct facts_node *node);
/* Returns true if the node has left or does not respond, whatever its attributes still say. */
bool facts_is_lost(const struct facts_node *node);
/* Returns "offline", the status of the proxy's HAProxy, or NULL. These are values of the JSON. */
const char *facts_proxy_state(const struct facts *facts, const struct facts_node *node);
/* Returns true if any client endpoint is placed on the node. */
bool facts_has_endpoint(const struct facts *facts, const struct facts_node *node);

/* Returns true if the node has the endpoint's address, and is the only one that does. */
bool facts_holds_address(const struct facts_node *node, const struct facts_endpoint *endpoint);
/*
 * To be called while another Redis resource behind the same HAProxy has no primary, or an unfit
 * node. HAProxy has one status, so it may then be degraded on all nodes although they serve this
 * resource. Such a status is changed to "up", unless a fault is known that concerns this resource.
 */
void facts_excuse_haproxy(struct facts *facts);
/* Returns true if the local node has quorum and a current view of the resource. */
bool facts_are_current(const struct facts *facts);
/* Returns true if Corosync is waiting for a silent node, so that Pacemaker's status is stale. */
bool facts_ring_is_stalled(const struct facts *facts);
/* Returns the primary, or NULL if the facts are not current or if the election is blocked. */
const struct facts_node *facts_active_primary(const struct facts *facts);
/* Returns for how many seconds the local node has seen no primary, or 0 if that is unknown. */
uint64_t facts_no_primary_s(const struct facts *facts);
/* Returns the last promotion. If there is none, its `when_s` is 0. */
const struct report_promotion *facts_last_promotion(const struct report *report);

/* Returns true if the node's server is a responding replica whose link is up. */
bool facts_is_replicating(const struct facts_node *node);

/* Returns a text such as "Valkey 8.1.1", or NULL if the server's version is unknown. */
const char *facts_server_version(const struct report_node *server);
/* Returns the Unix time of the server's last successful save, or else of its start, or 0. */
uint64_t facts_last_save_s(const struct facts_node *node);
/* Returns the bytes of the largest dataset that the node has the memory to save, or 0 if unknown.
 */
int64_t facts_dataset_capacity(const struct facts_node *node);
/* Returns true if both versions are known, and `replica` may not understand `primary`. */
bool facts_is_incompatible(const struct report_node *replica, const struct report_node *primary);

/* Returns true if Pacemaker lists the server as started, but no daemon reports on it. */
bool facts_lacks_watch(const struct facts_node *node);
/* Returns the number of such replicas, and the number of nodes that should be one. */
size_t facts_count_linked(const struct facts *facts);
size_t facts_count_replicas(const struct facts *facts);
/* Returns the replication lag in bytes, or -1 if it is unknown or the node is not a replica. */
int64_t facts_lag_bytes(const struct facts *facts, const struct facts_node *node);
/* Returns the age of the oldest write that a replica lacks, in seconds, or -1 if it is unknown. */
int64_t facts_lag_s(const struct facts *facts, const struct facts_node *node);

/* Returns the address of the upstream if the cluster is running as a standby, or NULL. */
const char *facts_upstream(const struct facts *facts);

/* Returns the lag of a standby's best server, which a forced takeover would lose, or -1. */
int64_t facts_upstream_lag_s(const struct facts *facts);
/* Returns the number of differences between a replica and the primary, or -1 if it is unknown. */
int64_t facts_count_differences(const struct facts_node *node);
/* Returns "primary", "replica", "waits", "down" or "offline". These are values of the JSON. */
const char *facts_role(const struct facts *facts, const struct facts_node *node);
/* Returns "up", "down" or "syncing" for a replica, and otherwise NULL. */
const char *facts_link(const struct facts *facts, const struct facts_node *node);
/* Returns true if a node other than the one that holds the address has got a reply from it. */
bool facts_endpoint_is_reached(const struct facts *facts, const struct facts_endpoint *endpoint);
/* Returns true if this probe is one that shows it. */
bool facts_probe_reaches(const struct report_endpoint_probe *probe,
                         const struct facts_endpoint *endpoint);

/* Returns the node's self-check. Without one, all facts in the result are unknown. */
const struct selfcheck *facts_selfcheck(const struct facts_node *node);
/* Returns true if the node is known to run a redis-watch, which can run its self-check. */
bool facts_has_watch(const struct facts *facts, const struct facts_node *node);
/* Returns true if the self-check of such a node is missing. */
bool facts_lack_selfcheck(const struct facts *facts);

/* Sets `tool_failure` if `rc`, the result of a function of lib/pacemaker, is a tool's failure. */
void facts_record_tool_failure(struct facts *facts, int rc);
/* Returns why there are no facts from Pacemaker, as a clause for an error message. */
const char *facts_pacemaker_problem(const struct facts *facts);

/* Frees the lists in the facts, but not the struct itself. */
void facts_clear(struct facts *facts);

/* ---- synchronous.c: the state of synchronous mode ---- */

enum synchronous_state {
    SYNCHRONOUS_OFF,
    SYNCHRONOUS_ON,
    SYNCHRONOUS_BLOCKED, /* No write is acknowledged, for lack of a primary, a gate or replicas. */
    SYNCHRONOUS_TURNING_ON,
    SYNCHRONOUS_TURNING_OFF,
    SYNCHRONOUS_REFUSED,
    SYNCHRONOUS_NO_HAPROXY,
    SYNCHRONOUS_UNKNOWN,
};

/* The keyword of each state. These are values of the JSON. */
extern const char *const synchronous_state_names[];

enum synchronous_state facts_synchronous(const struct facts *facts);
/* Returns true if the mode is configured, and any node's redis.conf has it sync every write. */
bool facts_want_durable(const struct facts *facts);
/* Returns true if the node is a server whose redis-watch is sending its state. */
bool facts_is_reporting(const struct facts_node *node);

/* Returns the status of a node's gate, or NULL if `node` is NULL or has no recent one. */
const struct gate_status *facts_gate(const struct facts_node *node);
/* What a failure can lose. */
enum guarantee {
    GUARANTEE_UNKNOWN,
    GUARANTEE_NONE,      /* Replication is asynchronous, at least for some clients of HAProxy. */
    GUARANTEE_IN_MEMORY, /* A majority of the servers have each write that a gate acknowledges. */
    GUARANTEE_ON_DISK,   /* They have it on disk. */
};
/* The keyword of each value in `redis-ha --json`, or NULL for GUARANTEE_UNKNOWN. */
extern const char *const guarantee_names[];
enum guarantee facts_guarantee(const struct facts *facts);
/* Returns true if no client outside the nodes can bypass the gates. */
bool facts_gates_cover_all(const struct facts *facts);
/* Returns the profile of `setup` whose parts the cluster has, "custom", or NULL if unknown. */
const char *facts_profile(const struct facts *facts);

/* Returns the port of the gates, or 0 if no node has reported one. */
int facts_gate_port(const struct facts *facts);
/* Returns the status of the primary's gate if its figures are valid, and otherwise NULL. */
const struct gate_status *facts_active_gate(const struct facts *facts);
/* Returns the status of a node's gate if that has timed a sync of the AOF, and otherwise NULL. */
const struct gate_status *facts_syncing_gate(const struct facts_node *node);
/* Returns true if the primary's gate lacks replicas, or has held a reply for seconds. */
bool facts_gate_is_waiting(const struct facts *facts);
/* Returns true if Pacemaker shows that neither an HAProxy nor gate_only sends clients to it. */
bool facts_gate_is_unused(const struct facts *facts);
/* These return true if the node's server or its HAProxy has the mode on, or has it off. */
bool facts_node_is_synchronous(const struct facts *facts, const struct facts_node *node);
bool facts_node_is_asynchronous(const struct facts *facts, const struct facts_node *node);

/* ---- updates.c: the programs that need a restart after an update ---- */

/* A running server or helper daemon. Its pointers are valid as long as the facts are. */
struct facts_program {
    char name[32], resource[REPORT_NAME_SIZE];
    const char *clone; /* The ID of the resource's clone, or its own if it has none. */
    bool is_known, is_outdated;
    const char *detail; /* The file that was replaced, or why that is not known. */
    const struct selfcheck *position;
};

/*
 * Advances *program, which must be zeroed at first, to the next program that serves this Redis on
 * the node. Returns false if there is none.
 */
bool facts_next_program(const struct facts *facts, const struct facts_node *node,
                        struct facts_program *program);

/* ---- gather.c: queries the sources ---- */

#define GATHER_MAX      64  /* The most Redis resources in one cluster. */
#define GATHER_WATCH_MS 200 /* A healthy redis-watch responds at once. */

struct gathered {
    size_t count; /* At least 1. If no resource is known, the facts have an empty `resource`. */
    struct facts *facts[GATHER_MAX];
    struct cluster_status *cluster; /* NULL if Pacemaker did not respond. */
};

/*
 * Gathers the facts of one resource, or of all if `resource` is NULL. Each redis-watch gets
 * `watch_ms` to respond, and Pacemaker's tools get `pacemaker_ms`; on a busy machine they need a
 * second. The caller clears the result.
 */
void gather(const char *resource, int64_t watch_ms, int64_t pacemaker_ms,
            struct gathered *gathered);
/*
 * Does the same and adds what the rules need, except for the self-checks: a test write, the
 * configuration, and the scheduler's explanations.
 */
void gather_for_rules(const char *resource, int64_t pacemaker_ms, struct gathered *gathered);
void gathered_clear(struct gathered *gathered);
#define cleanup_gathered __attribute__((cleanup(gathered_clear)))
/*
 * Returns this node, or NULL with a tool_failure(). Without a redis-watch, `here` is only the host
 * name, so this asks Pacemaker and corrects it.
 */
struct facts_node *gather_local_node(struct facts *facts);

/* ---- primary.c: contacts the primary directly ---- */

/*
 * Opens one connection to the primary, for a fraction of a second at most. Returns false if the
 * server does not respond, and true if it does or if the report has no address to try.
 */
bool gather_probe_primary(const struct report *report, struct deadline deadline);
/* Does the same to set `reaches_primary`. Resets `write`, or sets it to WRITE_MAXCLIENTS. */
void gather_contact_primary(struct facts *facts, struct deadline deadline);
/*
 * Sets `write`, its details and `lacks_persistence`. This needs root and a local redis-watch, and
 * takes a second if writes are paused. The report must be fresh, because it decides whether the
 * password may be sent.
 */
void gather_test_write(struct facts *facts);

/* ---- selfchecks.c ---- */

/* Every node that works replies in this time. */
#define GATHER_SELFCHECKS_MS (SELFCHECK_MS + 1000)

/* Has every node check itself now, and waits that long at most. This requires root. */
void gather_selfchecks(struct facts *facts);
/* Checks only `node`, which is this one. It needs no redis-watch, but requires root. */
void gather_local_selfcheck(const struct facts *facts, struct facts_node *node);
/* Fills in the last results that the local redis-watch has seen, which are minutes old at most. */
void gather_stored_selfchecks(struct facts *facts);
/*
 * Asks the nodes for results that are at most `max_age_ms` old, and waits for `wait_ms`. A node
 * that does not reply keeps its result. For a user other than root, this does nothing.
 */
void gather_recent_selfchecks(struct facts *facts, int max_age_ms, int64_t wait_ms);

/* ---- pacemaker.c, config.c and simulation.c: read Pacemaker's XML ---- */

/* Adds what Pacemaker knows about `facts->resource`. The report must already be filled in. */
void pacemaker_add_facts(const struct cluster_status *cluster, struct facts *facts);
/* Fills in `facts->config`, except for what Corosync knows. */
void pacemaker_add_config(const struct cluster_status *cluster, struct facts *facts);
/* Fills in `facts->placement` if something is missing and the cause is not known yet. */
void pacemaker_explain_placement(const struct cluster_status *cluster, struct deadline deadline,
                                 struct facts *facts);
/* Fills in `facts->failover` if there is a primary. */
void pacemaker_simulate_failover(const struct cluster_status *cluster, struct deadline deadline,
                                 struct facts *facts);

/* Returns the resource's stop timeout in milliseconds, or -1 if there is no such resource. */
int64_t pacemaker_stop_timeout_ms(const struct cluster_status *cluster, const char *resource);
/* Returns true if a boolean parameter of the resource is true on this node. */
bool pacemaker_param_is_true(const struct cluster_status *cluster, const char *resource,
                             const char *name);
/* Reads what decides a fence race for a Redis resource, which need not exist yet. */
struct fence_race pacemaker_fence_race(const struct cluster_status *cluster, const char *resource);
/* Returns the IDs of all resources of ocf:redis-ha:redis. The caller clears them. */
struct strlist pacemaker_resources(const struct cluster_status *cluster);
/* Returns true if the status attribute of some node says that it has the resource's primary. */
bool pacemaker_has_primary(const struct cluster_status *cluster, const char *resource);
/* Returns the ID of the clone that contains the primitive, or `id` if there is none. */
const char *pacemaker_clone(const struct cluster_status *cluster, const char *id);
/* Returns a parameter on the local node, or NULL if it is not set. It need not be freed. */
const char *pacemaker_param(const struct cluster_status *cluster, const char *resource,
                            const char *name);

/* These take the ID of a primitive. An instance that is starting or stopping counts as active. */
bool pacemaker_is_active_on(const struct cluster_status *cluster, const char *id, const char *node);
bool pacemaker_is_unmanaged_on(const struct cluster_status *cluster, const char *id,
                               const char *node);
/* Returns false if `id` is empty, or if a permanent constraint keeps the resource off the node. */
bool pacemaker_may_run_on(const struct cluster_status *cluster, const char *id, const char *node);
/* Returns <id>-status if the instance is started, and has no failure or pending action, or NULL. */
const char *pacemaker_settled_status(const struct cluster_status *cluster, const char *id,
                                     const char *node);

/* This XPath selects the IDs of all resources of ocf:heartbeat:redis. */
#define PACEMAKER_HEARTBEAT                                                                        \
    "/all/configuration//primitive[@provider='heartbeat' and @type='redis']/@id"

#endif
