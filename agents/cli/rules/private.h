// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The rules, and the conditions that several of them share. rules.c lists them in the order in
 * which they run.
 */
#ifndef RHA_CLI_RULES_PRIVATE_H
#define RHA_CLI_RULES_PRIVATE_H

#include "agents/cli/rules/rules.h"

/* A state that is younger than this may be part of an ordinary change of the primary. */
#define SETTLE_S 10

/* Under ordinary load a replica is milliseconds behind, and a burst of writes stays below this. */
#define LASTING_LAG_S 5

typedef void rule_fn(const struct facts *facts, struct findings *findings);
typedef void node_rule_fn(const struct facts *facts, const struct facts_node *node,
                          struct findings *findings);

/* A check has a title, which `check --all` prints if it applies and finds nothing. */
struct cluster_check {
    const char *title;
    rule_fn *rule;
    bool (*applies)(const struct facts *facts); /* NULL if it always applies. */
};

struct node_check {
    const char *title;
    node_rule_fn *rule;
    size_t needs;        /* The SELFCHECK_FACT() without which it does not apply, or 0. */
    const char *subject; /* The subject of that fact, if it has one. */
};

/* These lists end with an entry that has no title. */
extern const struct cluster_check cluster_checks[];
extern const struct node_check node_checks[], proxy_checks[];

/* ---- local.c, election.c, writes.c, endpoints.c and history.c ---- */

rule_fn rule_local_view;
rule_fn rule_stopped_on_purpose, rule_blocked_election, rule_no_primary;
rule_fn rule_writes, rule_primary_reachable;
rule_fn rule_endpoints, rule_read_only_ip, rule_foreign_addresses, rule_vrrp;
rule_fn rule_packet_loss, rule_reachability, rule_recent_promotion;
rule_fn check_address_subnets;

/* Adds to a finding about a failed save since when the node's RDB file has been out of date. */
void describe_failed_save(const struct facts *facts, const struct facts_node *node,
                          struct finding *finding);

/* Returns true if there is a virtual IP that check_address_subnets() can judge. */
bool has_uniform_address(const struct facts *facts);

/* Returns the finding about a node that is blocked or unfit, and adds it if necessary. */
struct finding *report_path(const struct facts_node *node, struct findings *findings);

/* Returns the node at which the route from an endpoint to the primary is blocked, or NULL. */
const struct facts_node *find_blocked_hop(const struct facts *facts,
                                          const struct facts_endpoint *endpoint);
/* Does the same for the path from the holder to the primary alone. */
const struct facts_node *find_blocked_backend(const struct facts *facts,
                                              const struct facts_endpoint *endpoint);

/*
 * Adds and returns the finding if the primary refused us or its monitor. There must be a primary.
 */
struct finding *report_primary_at_maxclients(const struct facts *facts, struct findings *findings);

/* ---- cluster.c ---- */

rule_fn rule_management, rule_stalled_ring, rule_fencing, rule_constraints, rule_voters;

/*
 * Returns the finding that explains why Pacemaker does not act on that resource, and adds it if
 * needed.
 */
struct finding *report_unmanaged(const struct facts *facts, const char *id,
                                 struct findings *findings);
/* Returns the finding about the outstanding fencing of a node, or of any node if it is NULL. */
struct finding *find_fencing(const struct findings *findings, const char *node);

/* ---- servers.c ---- */

node_rule_fn rule_server_absent, rule_replication, rule_lag, rule_server_degraded;
node_rule_fn rule_failing_repairs, rule_memory_stall;
node_rule_fn rule_lost_files, rule_storage, rule_not_set_up, rule_acl, rule_config_drift;

/* ---- memory.c ---- */

node_rule_fn rule_out_of_memory, check_memory;

/* Returns true if the server lacks a full sync because the primary's fork for that was killed. */
bool awaits_killed_sync(const struct facts *facts, const struct facts_node *node);

/* ---- proxies.c ---- */

node_rule_fn rule_proxy_absent, rule_proxy_heartbeats;
rule_fn check_votes;

/* Returns true if some node has no vote, or runs HAProxy without Redis. */
bool has_proxy_layout(const struct facts *facts);

/* ---- differences.c ---- */

node_rule_fn rule_differences;
rule_fn check_running_servers;

/* ---- services.c ---- */

rule_fn rule_haproxy_available, rule_haproxy_routing;
node_rule_fn rule_haproxy, rule_sentinel;

/*
 * Returns the finding that explains why the node's HAProxy forwards no clients, and adds it if
 * needed. Returns NULL if nothing is known to keep clients out.
 */
struct finding *report_haproxy_outage(const struct facts *facts, const struct facts_node *node,
                                      struct findings *findings);

/* ---- synchronous.c ---- */

rule_fn rule_primary_gate, rule_synchronous;
rule_fn check_direct_clients, check_synchronous_layout;
node_rule_fn rule_durability, rule_replica_gate, rule_gate_only, check_gate_ports;

/* Returns true if there is a primary, and synchronous mode is requested and not refused. */
bool has_synchronous_primary(const struct facts *facts);

/* ---- check_cluster.c ---- */

/* Returns for how many days a primary has observed the network, or 0 if too few to advise on. */
int64_t observed_days(const struct facts *facts);

/* ---- check_heartbeats.c ---- */

rule_fn check_heartbeats;

/* ---- check_settings.c ---- */

node_rule_fn check_backlog, check_replica_buffer, check_repl_timeout, check_replica_copy;
node_rule_fn check_sync_buffer, check_maxclients, check_port_reuse;

/* ---- check_updates.c ---- */

node_rule_fn check_updates;

/* ---- common.c ---- */

/* Sets the arguments that every finding has. */
void set_context(const struct facts *facts, struct findings *findings);

/* Returns the first finding whose argument `name` has this value, or NULL. */
struct finding *find_with_arg(const struct findings *findings, const char *name, const char *value);

/* Adds the finding about the maintenance lock, and returns it. */
struct finding *add_maintenance_lock(const struct facts *facts, struct findings *findings);
/* Adds a finding about a node in standby, with the remedy for each cause of that. */
void add_standby(struct findings *findings, enum finding_id id, const struct facts_node *node);

/* Returns the names of the nodes that match, as in "n1, n2 and n3", or "" if there are none. */
const char *list_nodes(const struct facts *facts,
                       bool (*matches)(const struct facts *facts, const struct facts_node *node));
const char *format_integer(int64_t number);
/* Returns the self-check of the first node that knows the fact, or one that knows nothing. */
const struct selfcheck *any_selfcheck(const struct facts *facts, size_t fact);
#define FROM_ANY_NODE(facts, member) (any_selfcheck(facts, SELFCHECK_FACT(member))->member)
/* Returns the node's self-check if it knows HAProxy's maxconn, and otherwise a proxy's. */
const struct selfcheck *haproxy_selfcheck(const struct facts *facts, const struct facts_node *node);
/* Records a check that has found nothing. `node` is empty for the whole cluster. */
void record_passed(struct findings *findings, const char *node, const char *title);

/* Returns true if the primary changed so recently that virtual IPs and proxies may lag behind. */
bool has_just_changed(const struct facts *facts);
/* Returns true if the node's server entered its current state less than SETTLE_S ago. */
bool is_recent(const struct facts *facts, const struct facts_node *node);
/* Returns true if the node is online, and neither it nor the primary role is in transition. */
bool is_settled(const struct facts *facts, const struct facts_node *node);
/* Returns true if there is no primary, and the election itself has no reason to wait. */
bool awaits_promotion(const struct facts *facts);

/* Returns the last primary if it has no daemon but still feeds a replica, or NULL. */
const struct facts_node *find_unwatched_primary(const struct facts *facts);
/* Returns true if Pacemaker has an active instance of Redis. */
bool runs_anywhere(const struct facts *facts);
/* Returns true if redis-watch or Pacemaker regards the primary as accepting writes. */
bool primary_is_writable(const struct facts *facts);
/* Returns true unless Pacemaker reports that it does not manage Redis. */
bool is_managed(const struct facts *facts);
/* Returns true if Pacemaker is waiting for that node to be fenced. */
bool awaits_fencing(const struct facts *facts, const struct facts_node *node);

/* Returns the ID in the tag of a degraded result, or FINDING_ID_COUNT if there is none. */
enum finding_id degraded_id(const struct facts_failure *failure);
/* Returns an exit reason without its tag. */
const char *reason_text(const char *reason);

/* Returns true if the cluster is durable, and the node's server would not count after a restart. */
bool restarts_without_fsync(const struct facts *facts, const struct facts_node *node);
/*
 * Adds a finding with the arguments of the reason's tag, and its text as "reason". If that finding
 * already exists for the node, it is returned instead.
 */
struct finding *add_from_reason(struct findings *findings, enum finding_id id, const char *node,
                                const char *reason);
/* Does the same for a result of `resource`, with the arguments that say how it is cleared. */
struct finding *add_from_failure(struct findings *findings, enum finding_id id, const char *node,
                                 const char *resource, const struct facts_failure *failure);

/* Returns the name of the client that the node has reported, or else "redis-cli". */
const char *redis_cli_program(const struct facts_node *node);
/* Sets the arguments of REDIS_CLI, which reaches that node's server. Returns `finding`. */
struct finding *set_redis_cli(struct finding *finding, const struct facts_node *node);
/* Sets the arguments of the command that appends `line` to the node's redis.conf. */
void set_config_line(struct finding *finding, const struct facts *facts,
                     const struct facts_node *node, const char *line);
/* Adds a finding whose remedy changes a setting in the running server and in redis.conf. */
struct finding *add_with_setting(const struct facts *facts, const struct facts_node *node,
                                 struct findings *findings, enum finding_id id, const char *setting,
                                 const char *value);

/* standby.c */
rule_fn rule_upstream;
node_rule_fn explain_upstream_link;

#endif
