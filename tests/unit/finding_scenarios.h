// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The states of a cluster that test_cli_findings.c evaluates, and the findings that each must have.
 * Every scenario changes a healthy cluster in which n2 is the primary, as seen from n1.
 */
#ifndef RHA_TESTS_UNIT_FINDING_SCENARIOS_H
#define RHA_TESTS_UNIT_FINDING_SCENARIOS_H

#include "agents/cli/rules/rules.h"
#include "lib/ocf/ocf.h"
#include <errno.h>
#include <string.h>

#define NOW_S 1000000000 /* Sep 09 2001, 01:46:40 UTC */

static struct facts facts;
static struct facts_node *const n1 = &facts.nodes[0], *const n2 = &facts.nodes[1],
                                *const n3 = &facts.nodes[2];
static struct facts_node *const p1 = &facts.nodes[3], *const p2 = &facts.nodes[4];
static struct facts_endpoint *const vip = &facts.endpoints[0];
static struct report_promotion *const promotion = &facts.report.promotions[0];

static struct strlist reported[NODES_MAX]; /* The lines of each node's self-check. */

static void forget_selfcheck(struct facts_node *node)
{
    strlist_clear(&reported[node - facts.nodes]);
    selfcheck_free(steal_pointer(&node->selfcheck));
}

static void reset_facts(void)
{
    for (size_t i = 0; i < NODES_MAX; i++)
        forget_selfcheck(&facts.nodes[i]);
    facts_clear(&facts);
    facts = (struct facts){
        .resource = "redis",
        .clone = "redis-clone",
        .here = "n1",
        .now_s = NOW_S,
        .sentinel = {.id = "sentinel", .clone = "sentinel-clone"},
        .haproxy = {.id = "haproxy", .clone = "haproxy-clone"},
        .has_corosync_conf = true,
        .corosync_runs = true,
        .reaches_primary = true,
        .has_dc = true,
        .quorate = true,
        .managed = true,
        .node_count = 3,
        .endpoint_count = 1,
        .endpoints = {{.id = "vip", .ip = "192.0.2.10", .node = "n2", .is_settled = true}},
        .report = {.resource = "redis", .node = "n1", .primary = "n2", .is_down_since_exact = true},
    };
    for_each_node (node, &facts) {
        *node = (struct facts_node){
            .has_redis = true,
            .in_report = true,
            .in_cib = true,
            .online = true,
            .runs = true,
            .sentinel.status = "ok",
            .haproxy.status = "up",
            .sentinel_primary = "n2",
            .redis = {.presence = REPORT_PRESENT,
                      .status = PROTOCOL_STATUS_REPLICA,
                      .since_s = NOW_S - 5000,
                      .epoch = 7,
                      .offset = 1000,
                      .priority = 100,
                      .comparison.primary = "n2",
                      .host = "192.0.2.12",
                      .port = 6379},
        };
        snprintf(node->name, sizeof(node->name), "n%d", (int)(node - n1) + 1);
        memcpy(node->redis.name, node->name, sizeof(node->name));
    }
    n2->redis.status = PROTOCOL_STATUS_PRIMARY;
    n2->promoted = true;
    n2->redis.comparison = (struct report_comparison){};
}

/* ---- Building blocks ---- */

/* Takes ownership of `reason`. */
static void degrade(struct facts_failure *failure, char *reason)
{
    *failure = (struct facts_failure){.is_degraded = true, .interval_s = 15};
    snprintf(failure->reason, sizeof(failure->reason), "%.128s", text_own(reason));
}

static void differ(struct facts_node *node, enum report_group group, const char *text)
{
    struct report_differences *found = &node->redis.comparison.groups[group];

    found->count = 1;
    snprintf(found->text, sizeof(found->text), "%s", text);
}

static void lose_primary(uint64_t ago_s)
{
    facts.report.state = REPORT_ELECTING;
    facts.report.primary[0] = '\0';
    facts.report.down_since_s = NOW_S - ago_s;
    for_each_node (node, &facts)
        node->redis.status = PROTOCOL_STATUS_SEALED;
}

static void follow_upstream(enum upstream_state state)
{
    lose_primary(0);
    facts.report.state = REPORT_STANDBY;
    facts.report.down_since_s = 0;
    for_each_node (node, &facts) {
        node->promoted = false;
        node->redis.status = PROTOCOL_STATUS_REPLICA;
        node->redis.upstream = (struct upstream_status){
            .address = "198.51.100.10:6383", .state = state, .has_lag = true};
    }
}

static void block_election(enum rank_reason reason)
{
    lose_primary(1500);
    facts.report.state = REPORT_BLOCKED;
    facts.report.reason = reason;
    n2->redis.awaited = true;
}

static void power_off(struct facts_node *node)
{
    node->redis.presence = REPORT_OFFLINE;
    node->online = node->runs = false;
    node->haproxy = node->sentinel = (struct facts_service){};
}

static void lose_uncleanly(struct facts_node *node, bool fencing_failed)
{
    power_off(node);
    node->unclean = true;
    node->fencing_failed = fencing_failed;
}

/* Pacemaker still shows the node as online. */
static void fall_silent(struct facts_node *node)
{
    node->redis.presence = REPORT_OFFLINE;
    node->redis.peer.stalls_ring = true;
}

static void replace_silent_primary(void)
{
    fall_silent(n2);
    strcpy(facts.report.primary, "n3");
    n3->redis.status = PROTOCOL_STATUS_PRIMARY;
}

static void stop_redis(struct facts_node *node)
{
    node->redis.presence = REPORT_SILENT;
    node->runs = false;
}

static void forget_files(struct facts_node *node)
{
    stop_redis(node);
    strcpy(node->redis_failure.reason, "[node-not-set-up] config: `bind` lacks the address");
    node->sentinel = (struct facts_service){
        .failure = {.reason = "auth_file: cannot read it", .is_not_installed = true}};
    strcpy(node->haproxy.status, "degraded");
    degrade(&node->haproxy.failure, finding_reason(FINDING_NODE_NOT_SET_UP, "detail", "backend"));
}

static void lose_packets(struct facts_node *node, const char *suspect, uint32_t percent)
{
    snprintf(node->redis.peer.loss_suspect, NODE_NAME_SIZE, "%s", suspect);
    node->redis.peer.loss_percent = percent;
}

static void lose_watch(void)
{
    strcpy(facts.here, "n4");
    facts.watch = FACTS_ABSENT;
    facts.report = (struct report){};
    for_each_node (node, &facts)
        node->in_report = false;
}

static void stop_all_servers(void)
{
    lose_watch();
    for_each_node (node, &facts) {
        node->redis.status = PROTOCOL_STATUS_DOWN;
        node->runs = node->promoted = false;
    }
}

static void set_all_haproxies(const char *status)
{
    for_each_node (node, &facts)
        snprintf(node->haproxy.status, sizeof(node->haproxy.status), "%s", status);
}

static void add_probe(const char *node, int port, int error, uint64_t succeeded_s)
{
    struct report_endpoint_probe *probe = &facts.report.endpoints[facts.report.endpoint_count++];

    *probe = (struct report_endpoint_probe){
        .host = "192.0.2.10", .port = port, .error = error, .last_success_s = succeeded_s};
    snprintf(probe->node, sizeof(probe->node), "%s", node);
}

static void fail_two_probes(void)
{
    add_probe("n1", 6379, ETIMEDOUT, NOW_S - 70);
    add_probe("n3", 6379, EHOSTUNREACH, NOW_S - 60);
}

/* Of HAProxy's two ports, only the first responds. */
static void fail_second_port(int first, int second, int error)
{
    add_probe("n1", first, 0, NOW_S);
    add_probe("n1", second, error, NOW_S - 70);
    add_probe("n3", second, error, NOW_S - 70);
}

static void block_path(struct facts_node *node, enum redis_path path)
{
    node->redis.path = (struct report_path){.blocked = PATH_BIT(path),
                                            .unfit = PATH_BIT(path),
                                            .is_inbound = path < PATHS_PROBED,
                                            .is_outbound = path >= PATHS_PROBED,
                                            .port = 6379};
}

static void leave_vip_on_replica(void)
{
    vip->with_primary = true;
    strcpy(vip->node, "n1");
    facts.placement = (struct facts_simulation){.is_known = true, .endpoint = "vip", .node = "n2"};
}

static void stop_read_only_ip(void)
{
    facts.stopped_read_only_ip =
        (struct facts_endpoint){.id = "readers-ip", .ip = "192.0.2.20", .is_settled = true};
}

static void add_promotion(enum redis_cause cause, uint64_t keys, int64_t lost, uint64_t until_s)
{
    facts.report.promotion_count = 1;
    *promotion = (struct report_promotion){.when_s = NOW_S - 20,
                                           .to = "n2",
                                           .from = "n1",
                                           .cause = cause,
                                           .downtime_ms = 2700,
                                           .keys = keys,
                                           .keys_before = 2001,
                                           .lost = lost,
                                           .until_s = until_s};
}

static void report(struct facts_node *node, const char *lines)
{
    const char *reply = text_format("redis-ha-checked 1 redis %s\n%s", node->name, lines);
    char name[NODE_NAME_SIZE];

    if (!selfcheck_read(reply, strlen(reply), "redis", name, &reported[node - facts.nodes]))
        abort();
    selfcheck_free(node->selfcheck);
    node->selfcheck = selfcheck_parse(&reported[node - facts.nodes]);
}

static void set_clock(struct facts_node *node, int min_s, int max_s)
{
    report(node, text_format("clock-ahead-min=%d\nclock-ahead-max=%d", min_s, max_s));
}

static void report_everywhere(const char *lines)
{
    for_each_node (node, &facts)
        report(node, lines);
}

/* Adds the facts that `check` gathers in a healthy cluster. */
static void add_check_facts(void)
{
    facts.has_fresh_selfchecks = true;
    facts.config = (struct facts_config){.is_known = true,
                                         .auth_file = "/etc/ha auth",
                                         .has_stop_op = true,
                                         .has_promote_op = true,
                                         .promote_demotes_on_failure = true,
                                         .stop_timeout_ms = 600000,
                                         .device_count = 1};
    report_everywhere(
        "config=/etc/redis/redis.conf\ncli=redis-cli\nport=6379\nstart=\nrestart=\n"
        "misread=\n"
        "shared=\npermission=\nmin-replicas=0\nsaves=1\nsave.needed=1\nsave.bytes=1000000000\n"
        "overcommit=1\nmemory=8000000000\ndata=1000000000\nlimit=3000000000\nconfig-modified=1\n"
        "disk=9000000000 50000000000 /var/lib/redis\nclock-ahead-min=0\nclock-ahead-max=0\n"
        "clock-bounds=1\npriority=100\n"
        "ring-change=6600 3000\nvirtual=1\nsame.version=7.0.15\nsame.redis-ha=3.1.0\n"
        "same.maxmemory=0\npeer.n1=open 192.0.2.11 6379\npeer.n2=open 192.0.2.12 6379\nend=\n");
}

static void list_own_servers(struct facts_node *node)
{
    strcpy(node->own_backend, "writes");
    strcpy(node->own_backend_haproxy, "lb");
}

static void refuse_start(struct facts_node *node)
{
    degrade(&node->haproxy.failure, finding_reason(FINDING_HAPROXY_BYPASSES_GATE, "backend", "w"));
    node->haproxy.failure.is_degraded = false;
    strcpy(node->haproxy.status, "down");
}

static void enable_heartbeats(uint32_t node_down_after_ms)
{
    facts.requires_quorum = node_down_after_ms > 0;
    facts.report.heartbeats = (struct report_heartbeats){.is_known = true,
                                                         .node_down_after_ms = node_down_after_ms,
                                                         .early_promotion = true,
                                                         .can_bind = true,
                                                         .needs_majority = true,
                                                         .has_equal_votes = true};
    for_each_node (node, &facts)
        node->redis.peer.sends_heartbeats = true;
    report_everywhere("link-state=1");
}

static void set_proof(enum redis_proof proof)
{
    facts.report.promotions[facts.report.promotion_count - 1].proof = proof;
}

static void enable_gates(void)
{
    facts.report.quorum_servers = 3;
    facts.wants_synchronous = facts.wants_gate_only = true;
    facts.report.nodes[0].gate.port = 16379;
    facts.report.node_count = 1;
    for_each_node (node, &facts) {
        node->redis.gate = (struct gate_status){
            .state = GATE_STANDBY, .port = 16379, .required = 1, .is_filtered = true};
        node->uses_gate = true;
    }
    n2->redis.gate.state = GATE_OPEN;
    n2->redis.gate.linked = 2;
}

static void remove_haproxy(void)
{
    facts.haproxy = (struct facts_clone){};
    facts.wants_gate_only = false;
    set_all_haproxies("");
    for_each_node (node, &facts)
        node->uses_gate = false;
}

static void add_voter(const char *name)
{
    struct facts_node *node = &facts.nodes[facts.node_count++];

    *node = (struct facts_node){.in_cib = true, .online = true};
    snprintf(node->name, sizeof(node->name), "%s", name);
}

/* Moves HAProxy and the virtual IP from the servers to the nodes p1 and p2, which have votes. */
static void add_haproxy_hosts(int votes)
{
    for_each_node (node, &facts)
        node->haproxy = (struct facts_service){.is_excluded = true};
    add_voter("p1");
    add_voter("p2");
    for (struct facts_node *node = p1; node <= p2; node++) {
        node->excludes_redis = node->sentinel.is_excluded = true;
        node->redis = (struct report_node){.presence = REPORT_PRESENT, .since_s = NOW_S - 5000};
        strcpy(node->haproxy.status, "up");
    }
    strcpy(vip->node, "p1");
    report(n1,
           text_format("quorum=%d\nvotes.n1=1\nvotes.n2=1\nvotes.n3=1\nvotes.p1=%d\nvotes.p2=%d",
                       2 + votes, votes, votes));
}

static void add_proxies(void)
{
    add_haproxy_hosts(0);
    for (struct facts_node *node = p1; node <= p2; node++) {
        node->is_proxy = true;
        report(node, "same.redis-ha=3.1.0\nend=");
    }
}

static void use_load_balancer(void)
{
    add_proxies();
    facts.endpoint_count = 0;
}

static void allow_vip_everywhere(void)
{
    vip->is_uniform_address = true;
    for_each_node (node, &facts)
        node->allowed_endpoints = 1;
    report_everywhere("subnet.192.0.2.10=address\ninterface.eth0=1");
}

static void report_reason(const char *name, char *reason)
{
    report(n3, text_format("%s=%s", name, text_own(reason)));
}

#define DRIFT(setting, value)                                                                      \
    finding_reason(FINDING_CONFIG_DRIFT, "setting", setting, "value", value, "place", "redis.conf")
#define NO_ACL(user, rules)                                                                        \
    finding_reason(FINDING_ACL_PERMISSION_MISSING, "user", user, "rules", rules, "error", "NOPERM")
#define OOM finding_reason(FINDING_WRITES_REJECTED_OOM, "error", "OOM")

/* ---- The scenarios ---- */

/*
 * Each entry has a name, the state, the findings and the statements that produce them. Findings are
 * separated by "|" and listed worst first: an ID, followed by arguments that it must have.
 */
// clang-format off
#define STATUS_SCENARIOS(X) \
    X(healthy, OK, "", ) \
    X(single_server, OK, "", facts.node_count = 2; n1->has_redis = false) \
    /* The local node. */ \
    X(no_permission, UNKNOWN, "permission-denied", \
      lose_watch(); facts.watch = FACTS_REFUSED; facts.pacemaker = FACTS_ABSENT) \
    X(no_permission_for_pacemaker, UNKNOWN, "permission-denied", \
      lose_watch(); facts.pacemaker = FACTS_REFUSED) \
    X(no_cluster, UNKNOWN, "not-in-cluster", \
      lose_watch(); facts.pacemaker = FACTS_ABSENT; facts.has_corosync_conf = false) \
    X(nothing_runs_locally, UNKNOWN, "cluster-stopped service=Corosync other=n1", \
      lose_watch(); facts.pacemaker = FACTS_ABSENT; facts.corosync_runs = false) \
    X(partitioned, UNKNOWN, "no-quorum is_partitioned=yes is_read_only=yes", \
      lose_primary(5); facts.report.state = REPORT_NO_QUORUM; lose_uncleanly(n2, true)) \
    X(corosync_died, UNKNOWN, "corosync-stopped is_read_only=yes", \
      lose_primary(5); facts.report.state = REPORT_NO_QUORUM; facts.corosync_runs = false; \
      facts.pacemaker = FACTS_ABSENT) \
    X(partitioned_voter, UNKNOWN, "no-quorum node=n4", lose_watch(); facts.quorate = false) \
    X(no_dc, UNKNOWN, "pacemaker-starting", lose_watch(); facts.has_dc = false) \
    X(no_resource, UNKNOWN, "resource-not-found", lose_watch(); facts.resource[0] = '\0') \
    X(seen_from_voter, OK, "watch-unavailable other=n1", lose_watch()) \
    X(pacemaker_hangs, DEGRADED, "pacemaker-unresponsive", facts.pacemaker = FACTS_TIMED_OUT) \
    X(status_tool_is_missing, UNKNOWN, "tool-failed tool=crm_mon", \
      facts.pacemaker = FACTS_FAILED; strcpy(facts.tool_failure, "crm_mon cannot be run")) \
    X(our_tool_is_missing, UNKNOWN, "tool-failed is_ours=yes", facts.pacemaker = FACTS_FAILED; \
      strcpy(facts.tool_failure, RHA_LIBEXEC_DIR "/redis-ha-cib cannot be run")) \
    X(tool_fails_on_voter, UNKNOWN, "tool-failed tool=cibadmin", lose_watch(); \
      facts.pacemaker = FACTS_FAILED; strcpy(facts.tool_failure, "cibadmin was killed")) \
    X(scheduler_is_slow, DEGRADED, "tool-failed is_slow=yes is_pacemakers=", \
      strcpy(facts.tool_failure, "crm_simulate did not finish in time")) \
    X(scheduler_fails, DEGRADED, "tool-failed tool=crm_simulate", \
      strcpy(facts.tool_failure, "crm_simulate was killed")) \
    /* Corosync waits for a silent node. */ \
    X(silent_replica, DEGRADED, "node-silent node=n3 linked=1", \
      fall_silent(n3); n1->redis.lag_s = 60) \
    X(silent_primary, DOWN, "node-silent node=n2 awaits_failover=yes", \
      fall_silent(n2); lose_primary(40)) \
    X(silent_primary_may_still_write, UNKNOWN, "node-silent node=n2", \
      fall_silent(n2); strcpy(vip->node, "n1")) \
    X(silent_primary_is_replaced, DEGRADED, "node-silent node=n2 primary=n3", \
      replace_silent_primary(); strcpy(vip->node, "n1")) \
    X(link_is_broken, DEGRADED, "link-broken node=n1 other=n3", \
      strcpy(n1->redis.peer.broken_link, "n3"); strcpy(n3->redis.peer.broken_link, "n1"); fall_silent(n3)) \
    X(primary_has_resigned, DEGRADED, "primary-resigned node=n2", \
      replace_silent_primary(); n2->redis.peer.has_resigned = true; strcpy(vip->node, "n1")) \
    X(local_primary_has_resigned, UNKNOWN, "primary-resigned node=n1", \
      n1->redis.peer.has_resigned = true; facts.report.state = REPORT_NO_QUORUM) \
    X(resigned_without_quorum, UNKNOWN, "no-quorum | primary-resigned", \
      n1->redis.peer.has_resigned = true; facts.report.state = REPORT_NO_QUORUM; facts.quorate = false) \
    X(silent_node_has_the_vip, DOWN, "node-silent node=n2 address=192.0.2.10", \
      replace_silent_primary()) \
    X(vip_has_left_the_silent_node, DEGRADED, "node-silent node=n2", \
      replace_silent_primary(); add_probe("n1", 6379, 0, NOW_S)) \
    X(own_vip_fails_during_a_stall, UNKNOWN, "endpoint-unconfirmed | node-silent node=n3", \
      fall_silent(n3); strcpy(vip->node, "n1"); add_probe("n1", 6379, ECONNREFUSED, NOW_S - 5)) \
    X(own_vip_fails_during_an_unnoticed_stall, UNKNOWN, "endpoint-unconfirmed", \
      strcpy(vip->node, "n1"); add_probe("n1", 6379, ECONNREFUSED, NOW_S - 5)) \
    X(all_others_are_silent, UNKNOWN, "no-quorum", \
      fall_silent(n2); fall_silent(n3); facts.report.state = REPORT_NO_QUORUM) \
    /* There is no primary. */ \
    X(disabled, DOWN, "redis-disabled", \
      stop_all_servers(); facts.disabled = true) \
    X(starting, DOWN, "redis-starting", \
      stop_all_servers(); facts.placement.is_scheduled = true) \
    X(one_server_started, DOWN, "no-primary | watch-unavailable other=n3", \
      stop_all_servers(); facts.placement.is_scheduled = true; n3->runs = true) \
    X(one_server_is_starting, DOWN, "redis-starting | watch-unavailable other=n3", \
      stop_all_servers(); facts.is_starting = true; n3->runs = true) \
    X(daemon_is_up_before_its_server, DOWN, "redis-starting", \
      lose_primary(130); facts.is_starting = true) \
    X(start_waits_for_fencing, DOWN, "fencing-failed node=n2 blocks_start=yes may_wait=", \
      lose_uncleanly(n2, true); stop_all_servers(); facts.requires_quorum = true) \
    X(first_start_fails, DOWN, "redis-failed node=n1 reason=bad", \
      stop_all_servers(); strcpy(n1->redis_failure.reason, "bad")) \
    X(all_in_standby, DOWN, "all-nodes-standby", \
      stop_all_servers(); n1->standby = n2->standby = n3->standby = true; \
      n1->has_permanent_standby = n2->has_permanent_standby = n3->has_permanent_standby = true) \
    X(electing, DOWN, "election-in-progress", lose_primary(2)) \
    X(electing_for_long, DOWN, "no-primary", lose_primary(130)) \
    X(restoring, DOWN, "maintenance-lock-held owner=n1", \
      block_election(RANK_REASON_HOLDER_ABSENT); strcpy(facts.locked_by, "n1")) \
    X(unmanaged_without_primary, DOWN, "resource-unmanaged target=redis-clone", \
      lose_primary(2); facts.managed = false) \
    X(started_by_hand, DOWN, "cluster-maintenance | unexpected-primary node=n2", \
      lose_primary(130); facts.managed = false; facts.maintenance_mode = true; \
      n2->redis.status = PROTOCOL_STATUS_PAUSED) \
    X(hung_primary_was_not_started_by_hand, DOWN, "resource-unmanaged", \
      lose_primary(130); facts.managed = false; n2->redis.status = PROTOCOL_STATUS_PAUSED; \
      n2->redis.is_hung = true) \
    X(on_fail_block, DOWN, "recovery-blocked node=n2", \
      lose_primary(20); strcpy(facts.blocked_node, "n2")) \
    X(promotion_banned, DOWN, "promotion-constrained constraints=ban can_colocate=yes", \
      lose_primary(5); facts.placement = (struct facts_simulation){ \
          .constraints = "ban", .dependency = "vip", .can_colocate = true}) \
    X(dependency_disabled, DOWN, "dependency-stopped dependency=shop is_disabled=yes", \
      lose_primary(5); facts.placement = (struct facts_simulation){.constraints = "c", \
          .dependency = "shop", .dependency_stopped = true, .dependency_disabled = true}) \
    X(dependency_is_endpoint, DOWN, "dependency-stopped dependency=vip", \
      lose_primary(5); vip->node[0] = '\0'; vip->disabled = true; \
      facts.placement = (struct facts_simulation){.constraints = "c", \
          .dependency = "vip", .dependency_stopped = true, .dependency_disabled = true}) \
    X(ping_fails, DOWN, "ping-target-unreachable ping=ping", \
      lose_primary(5); facts.placement = (struct facts_simulation){.constraints = "c", \
          .attribute = "pingd", .ping = "ping", .ping_hosts = "192.0.2.1"}) \
    X(awaited_node_offline, DOWN, "newest-data-unavailable node=n2 is_offline=yes candidate=n1", \
      block_election(RANK_REASON_HOLDER_ABSENT); power_off(n2)) \
    X(no_node_is_awaited, DOWN, "no-primary", \
      block_election(RANK_REASON_HOLDER_ABSENT); n2->redis.awaited = false) \
    X(several_nodes_are_awaited, DOWN, "newest-data-unavailable is_offline=", \
      block_election(RANK_REASON_HOLDER_ABSENT); n3->redis.awaited = true) \
    X(startup_wait_counts_down, DOWN, "newest-data-unavailable wait_obstacle=", \
      block_election(RANK_REASON_HOLDER_ABSENT); power_off(n2); \
      facts.report.startup_wait = STARTUP_WAIT_APPLIES; facts.report.wait_left_s = 280) \
    X(startup_wait_has_no_candidate, DOWN, "newest-data-unavailable time_left=", \
      block_election(RANK_REASON_HOLDER_ABSENT); power_off(n2); \
      facts.report.startup_wait = STARTUP_WAIT_DISCONNECTED) \
    X(aof_is_lost, DEGRADED, "files-lost node=n3", \
      n3->redis.file_loss.since_s = 7; n3->redis.file_loss.file = LOST_FILE_AOF) \
    X(aof_was_written_again, OK, "files-written-again node=n3", n3->redis.file_loss.since_s = 7; \
      n3->redis.file_loss.file = LOST_FILE_AOF; n3->redis.file_loss.is_repaired = true) \
    X(data_directory_is_deleted, DEGRADED, "data-directory-deleted node=n3", \
      n3->redis.file_loss.since_s = 7; n3->redis.file_loss.file = LOST_FILE_DIRECTORY) \
    X(primary_writes_its_first_aof, DOWN, "primary-not-on-disk node=n2", \
      enable_gates(); facts.report.is_durable = true; n2->redis.lacks_aof = true) \
    X(aof_was_damaged, OK, "aof-damaged node=n2 directory=damaged-7", n2->redis.damaged = 7) \
    X(files_were_set_aside, OK, "files-set-aside node=n2 directory=before-epoch-7", \
      n2->redis.set_aside_epoch = 7) \
    X(awaited_node_fails, DOWN, "redis-failed node=n2 | newest-data-unavailable is_offline=", \
      block_election(RANK_REASON_HOLDER_ABSENT); stop_redis(n2); facts.report.is_down_since_exact = false; \
      strcpy(n2->redis_failure.reason, "move the files away")) \
    X(awaited_node_banned, DOWN, "newest-data-unavailable | placement-constrained node=n2", \
      block_election(RANK_REASON_HOLDER_ABSENT); stop_redis(n2); \
      facts.placement = (struct facts_simulation){.node = "n2", .constraints = "cli-ban-2"}) \
    X(newest_server_rejects_login, DOWN, "newest-server-unusable reason=password", \
      block_election(RANK_REASON_AHEAD); degrade(&n2->redis_failure, xstrdup("password"))) \
    X(load_errors, DOWN, "aof-load-errors node=n2", block_election(RANK_REASON_LOAD_ERRORS)) \
    X(files_missing, DOWN, "data-files-missing node=n2 dir=", \
      block_election(RANK_REASON_FILES_MISSING)) \
    X(files_missing_in_known_directory, DOWN, "data-files-missing 'dir=/my data'", \
      block_election(RANK_REASON_FILES_MISSING); degrade(&n2->redis_failure, finding_reason( \
          FINDING_DATA_FILES_MISSING, "dir", "/my data", "node", "n2", "successor", "n1"))) \
    X(too_much_lag, DOWN, "max-lag-exceeded", block_election(RANK_REASON_LAG); n1->redis.keys = 5) \
    X(unrelated_data, DOWN, "datasets-unrelated", block_election(RANK_REASON_UNRELATED_DATA)) \
    X(no_position, DOWN, "position-unknown", block_election(RANK_REASON_NO_POSITION)) \
    X(no_candidate, DOWN, "no-eligible-candidate", block_election(RANK_REASON_NO_CANDIDATE)) \
    /* Fencing is a finding in every state. */ \
    X(primary_is_being_fenced, DOWN, "fencing-pending node=n2", \
      lose_primary(2); lose_uncleanly(n2, false)) \
    X(fencing_is_stuck, DOWN, "fencing-failed node=n2", lose_primary(90); lose_uncleanly(n2, false)) \
    X(replica_is_being_fenced, DEGRADED, "fencing-pending node=n3 successors=", \
      lose_uncleanly(n3, false)) \
    X(replica_cannot_be_fenced, DEGRADED, "fencing-failed node=n3 | replica-syncing successors=", \
      lose_uncleanly(n3, true); n1->redis.status = PROTOCOL_STATUS_SYNCING) \
    X(failover_does_not_wait_for_fencing, DEGRADED, \
      "fencing-failed node=n3 requires_quorum=yes blocks_failover= successors=n1", \
      lose_uncleanly(n3, true); facts.requires_quorum = true) \
    X(failover_may_wait_for_fencing, DOWN, "fencing-pending node=n2 may_wait=yes requires_quorum=", \
      lose_primary(2); lose_uncleanly(n2, false); facts.requires_quorum = true) \
    X(newest_server_returned_before_its_fencing, DOWN, "fencing-pending node=n2", \
      block_election(RANK_REASON_AHEAD); n2->fencing_pending = true; facts.requires_quorum = true) \
    X(vip_holder_cannot_be_fenced, DOWN, "fencing-failed node=n3", \
      lose_uncleanly(n3, true); strcpy(vip->node, "n3")) \
    X(awaited_node_cannot_be_fenced, DOWN, "newest-data-unavailable is_unclean=yes | fencing-failed", \
      block_election(RANK_REASON_HOLDER_ABSENT); lose_uncleanly(n2, true)) \
    X(device_of_lost_node_disabled, DEGRADED, "fencing-failed device=pdu", \
      lose_uncleanly(n3, false); strcpy(n3->disabled_device, "pdu")) \
    X(device_disabled, DEGRADED, "fence-device-disabled 'nodes=n1, n3'", \
      strcpy(n1->disabled_device, "pdu"); strcpy(n3->disabled_device, "pdu")) \
    /* The primary does not accept writes. */ \
    X(primary_hangs, DOWN, "primary-unresponsive", n2->redis.is_hung = true) \
    X(primary_is_busy, DOWN, "primary-busy", n2->redis.is_busy = true; \
      facts.reaches_primary = false; fail_two_probes()) \
    X(local_primary_begins_to_hang, UNKNOWN, "primary-unresponsive", \
      strcpy(facts.here, "n2"); facts.reaches_primary = false) \
    X(primary_just_lost, UNKNOWN, "primary-unreachable", facts.reaches_primary = false) \
    X(firewall_between_nodes_only, OK, "", \
      facts.reaches_primary = false; facts.probes_are_fresh = true; add_probe("n3", 6379, 0, NOW_S)) \
    X(paused, DOWN, "primary-paused time=00:23:20", n2->redis.status = PROTOCOL_STATUS_PAUSED) \
    X(interim, DOWN, "interim-primary | node-offline node=n3", \
      n2->redis.status = PROTOCOL_STATUS_PAUSED; n2->redis.is_interim = true; power_off(n3)) \
    X(paused_without_replica, DOWN, "primary-paused is_foreign= | node-offline", \
      n2->redis.status = PROTOCOL_STATUS_PAUSED; power_off(n3)) \
    X(test_write_blocks, DOWN, "primary-paused", facts.write = WRITE_BLOCKED) \
    X(test_write_oom, DOWN, "writes-rejected-oom", facts.write = WRITE_OOM) \
    X(test_write_misconf, DOWN, "save-failed", facts.write = WRITE_MISCONF) \
    X(test_write_noreplicas, DOWN, "writes-rejected-noreplicas", facts.write = WRITE_NOREPLICAS) \
    X(password_changed_on_primary, UNKNOWN, "password-rejected node=n2", \
      facts.write = WRITE_WRONG_PASSWORD) \
    X(password_change_missed_here, DEGRADED, "replica-users-differ node=n1", \
      facts.write = WRITE_WRONG_PASSWORD; \
      differ(n1, REPORT_GROUP_USERS, "user default has a different password")) \
    X(test_write_busy, DOWN, "writes-rejected reason=BUSY", \
      facts.write = WRITE_REJECTED; strcpy(facts.write_error, "BUSY")) \
    X(only_monitor_saw_oom, DOWN, "writes-rejected-oom", degrade(&n2->redis_failure, OOM)) \
    X(oom_is_over, DEGRADED, "redis-degraded", \
      degrade(&n2->redis_failure, OOM); facts.write = WRITE_ACCEPTED) \
    X(oom_at_the_limit, DOWN, "writes-rejected-oom", \
      degrade(&n2->redis_failure, OOM); facts.write = WRITE_ACCEPTED; facts.is_near_maxmemory = true) \
    X(disks_full, DOWN, "save-disk-full node=n2 | save-denied node=n3", \
      facts.write = WRITE_MISCONF; \
      degrade(&n2->redis_failure, finding_reason(FINDING_SAVE_DISK_FULL, "dir", "/d")); \
      degrade(&n3->redis_failure, \
              finding_reason(FINDING_SAVE_DENIED, "dir", "/d", "user", "redis", "error", "no"))) \
    X(repairs_do_not_help, DEGRADED, "repair-failing node=n3", n3->redis.failing_repairs = 0x80000003) \
    /* Memory. */ \
    X(primary_waits_for_memory, DOWN, "memory-stall node=n2 | primary-busy node=n2", \
      n2->redis.is_busy = n2->redis.oom.is_stalled = true; n2->redis.oom.limit = 1) \
    X(server_has_waited_for_memory, OK, "memory-short node=n3 swapped=", \
      n3->redis.oom.limit = 1; n3->redis.oom.stall_s = NOW_S - 5) \
    X(server_waited_long_ago, OK, "", n3->redis.oom.limit = 1; n3->redis.oom.stall_s = NOW_S - 3600) \
    X(swap_alone_is_no_shortage, OK, "", \
      n3->redis.oom.limit = 1; n3->redis.oom.swapped = 100000000) \
    X(fork_was_killed, OK, "out-of-memory node=n2", \
      n2->redis.oom.limit = 1; n2->redis.oom.fork_s = NOW_S - 5) \
    X(fork_was_killed_long_ago, OK, "", n2->redis.oom.limit = 1; n2->redis.oom.fork_s = NOW_S - 3600) \
    X(killed_save, DEGRADED, "out-of-memory node=n2 | save-failed node=n2 is_certain=", \
      n2->redis.oom.limit = 1; n2->redis.oom.fork_s = NOW_S - 5; \
      degrade(&n2->redis_failure, finding_reason(FINDING_SAVE_FAILED, nullptr))) \
    X(killed_save_stops_writes, DOWN, "out-of-memory node=n2 | save-failed stops_writes=yes", \
      n2->redis.oom.limit = 1; n2->redis.oom.fork_s = NOW_S - 5; facts.write = WRITE_MISCONF; \
      strcpy(n2->redis.info.rdb_last_bgsave_status, "err")) \
    X(failed_rewrite, DEGRADED, "save-failed is_rewrite=yes", \
      strcpy(n2->redis.info.rdb_last_bgsave_status, "ok"); \
      degrade(&n2->redis_failure, finding_reason(FINDING_SAVE_FAILED, nullptr))) \
    X(killed_sync, DEGRADED, "out-of-memory node=n2 waiting=n3", \
      n2->redis.oom.limit = 1; n2->redis.oom.fork_s = n2->redis.oom.sync_s = NOW_S - 5; \
      n3->redis.status = PROTOCOL_STATUS_DISCONNECTED) \
    X(killed_replica, DEGRADED, "out-of-memory node=n3 victim=Redis | redis-stopped node=n3", \
      stop_redis(n3); n3->redis.oom.limit = 1; n3->redis.oom.server_s = n3->redis.since_s) \
    /* One cause and its symptoms. */ \
    X(not_set_up, DEGRADED, \
      "node-not-set-up node=n3 | redis-failed | haproxy-degraded | sentinel-down", forget_files(n3)) \
    X(two_not_set_up, DEGRADED, \
      "node-not-set-up node=n1 | node-not-set-up node=n3 | redis-failed | redis-failed " \
      "| haproxy-degraded | haproxy-degraded | sentinel-down | sentinel-down", \
      forget_files(n1); forget_files(n3)) \
    X(dead_disk, DEGRADED, "storage-failed node=n3 | redis-failed node=n3", stop_redis(n3); \
      snprintf(n3->redis_failure.reason, FACTS_TEXT_SIZE, OCF_STORAGE_REASON, "/var", "I/O error")) \
    X(dead_disk_under_a_server, DEGRADED, "storage-failed node=n3", \
      report(n3, "storage=/var/lib/redis: Input/output error")) \
    X(lossy_primary, UNKNOWN, "packet-loss node=n2 percent=12 | primary-unreachable | endpoint-unconfirmed", \
      lose_packets(n1, "n2", 9); lose_packets(n2, "n2", 12); lose_packets(n3, "n2", 8); \
      facts.reaches_primary = false) \
    X(loss_elsewhere_explains_no_closed_port, DEGRADED, "endpoint-port-closed | packet-loss node=n3", \
      lose_packets(n1, "n3", 9); lose_packets(n2, "n3", 8); fail_second_port(6379, 6380, ETIMEDOUT)) \
    X(loss_leaves_no_usable_replica, DEGRADED, "packet-loss node=n3 | endpoint-port-closed", \
      lose_packets(n1, "n3", 9); lose_packets(n2, "n3", 8); fail_second_port(6380, 6383, ECONNRESET)) \
    X(lossy_link, UNKNOWN, "packet-loss node=n1 | packet-loss node=n3 | endpoint-unconfirmed lacks_results=yes", \
      lose_packets(n1, "n3", 9); lose_packets(n3, "n1", 8)) \
    /* Replicas. */ \
    X(replica_offline, DEGRADED, "node-offline node=n3 successors=n1", power_off(n3)) \
    X(no_replica_runs, DEGRADED, "redis-stopped node=n1 no_successor=yes | redis-stopped node=n3", \
      stop_redis(n1); stop_redis(n3)) \
    X(replica_lacks_its_daemon, DEGRADED, "watch-missing node=n3", n3->redis.presence = REPORT_SILENT) \
    X(replica_in_standby, DEGRADED, "node-standby node=n3", stop_redis(n3); n3->standby = true) \
    X(standby_after_failure, DEGRADED, "node-standby standby_failure=shop is_permanent= is_transient=", \
      stop_redis(n3); n3->standby = true; strcpy(n3->standby_failure, "shop")) \
    X(standby_by_operator, DEGRADED, "node-standby is_permanent=yes is_transient=", \
      stop_redis(n3); n3->standby = n3->has_permanent_standby = true) \
    X(replica_has_damaged_file, DEGRADED, "data-files-damaged node=n3 user=redis path=/data/dump.rdb", \
      stop_redis(n3); strcpy(n3->redis_failure.reason, \
          "[data-files-damaged user=redis path=/data/dump.rdb] Redis log: RDB CRC error")) \
    X(state_file_damaged, DEGRADED, "state-file-unusable node=n3 file=epochs needs_full_sync=", \
      stop_redis(n3); strcpy(n3->redis_failure.reason, \
          "[state-file-unusable file=epochs] /var/lib/redis-ha/redis/redis/epochs is damaged")) \
    X(state_file_damaged_while_running, DEGRADED, "state-file-unusable needs_full_sync=yes", \
      degrade(&n3->redis_failure, xstrdup("[state-file-unusable file=rejected-writes] damaged"))) \
    X(state_file_elsewhere, DEGRADED, "state-file-unusable file=", \
      degrade(&n3->redis_failure, xstrdup("[state-file-unusable file=../x] damaged"))) \
    X(unit_uses_port, DEGRADED, "port-in-use node=n3 unit=redis-server pid=", \
      stop_redis(n3); report(n3, "unit.redis-server=unmanaged"); strcpy(n3->redis_failure.reason, \
          "[port-in-use owner=redis-server keys=0 dir=] process 7 on port 6379 runs /bin/x")) \
    X(process_with_keys_uses_port, DEGRADED, "port-in-use pid=7 unit= dir=/data", \
      stop_redis(n3); strcpy(n3->redis_failure.reason, \
          "[port-in-use owner=7 keys=12 dir=/data] process 7 on port 6379 runs /bin/x")) \
    X(other_program_uses_port, DEGRADED, "port-in-use pid= unit= is_other_program=yes", \
      stop_redis(n3); strcpy(n3->redis_failure.reason, \
          "[port-in-use owner= keys= dir=] process 7 on port 6379 runs /usr/bin/dockerd")) \
    X(unknown_server_blocks_first_start, DOWN, "port-in-use node=n1 is_uncounted=yes", \
      stop_all_servers(); strcpy(n1->redis_failure.reason, \
          "[port-in-use owner=7 keys= dir=] process 7 on port 6379 runs /bin/x")) \
    X(awaited_node_is_blocked, DOWN, "port-in-use node=n2 | newest-data-unavailable", \
      block_election(RANK_REASON_HOLDER_ABSENT); stop_redis(n2); strcpy(n2->redis_failure.reason, \
          "[port-in-use owner=7 keys= dir=] process 7 on port 6379 runs /bin/x")) \
    X(command_may_be_running, DEGRADED, "maintenance-lock-held command_node=n3", \
      stop_redis(n3); strcpy(facts.locked_by, "n1"); strcpy(facts.command_node, "n3")) \
    X(node_stops, DEGRADED, "node-without-pacemaker is_leaving=yes", stop_redis(n3); n3->is_leaving = true) \
    X(node_joins, DEGRADED, "node-without-pacemaker is_joining=yes", \
      stop_redis(n3); n3->is_joining = true) \
    X(only_corosync_has_joined, DEGRADED, "node-without-pacemaker is_joining=yes", \
      stop_redis(n3); n3->is_joining = n3->standby = true) \
    X(replica_starts, DEGRADED, "node-starting", \
      stop_redis(n3); facts.placement = (struct facts_simulation){.node = "n3", .is_scheduled = true}) \
    X(only_corosync_runs, DEGRADED, "node-without-pacemaker", stop_redis(n3); n3->online = false) \
    X(node_is_red, DEGRADED, "node-unhealthy", stop_redis(n3); n3->is_unhealthy = true) \
    X(replica_banned, DEGRADED, "placement-constrained node=n3", \
      stop_redis(n3); facts.placement = (struct facts_simulation){.node = "n3", .constraints = "b"}) \
    X(replica_restarts, DEGRADED, "maintenance-lock-held", \
      stop_redis(n3); strcpy(facts.locked_by, "n1")) \
    X(replica_hangs, DEGRADED, "replica-unresponsive", n3->redis.is_hung = true) \
    X(replica_awaits_disk, DEGRADED, "disk-stalled node=n3", n3->redis.is_hung = n3->redis.awaits_disk = true) \
    X(link_awaits_primarys_disk, DOWN, "disk-stalled node=n2", \
      n2->redis.is_busy = n2->redis.awaits_disk = true; n3->redis.status = PROTOCOL_STATUS_SYNCING) \
    X(primary_awaits_disk, DOWN, "disk-stalled node=n2", n2->redis.is_busy = n2->redis.awaits_disk = true) \
    X(second_primary, DEGRADED, "resource-unmanaged | unexpected-primary node=n3", \
      facts.managed = false; n3->redis.status = PROTOCOL_STATUS_PAUSED) \
    X(synchronous_on, OK, "", \
      enable_gates()) \
    X(no_replica_confirms, DOWN, \
      "synchronous-replicas-missing required=1 | redis-stopped | redis-stopped", \
      enable_gates(); n2->redis.gate.linked = 0; stop_redis(n1); stop_redis(n3); \
      fail_two_probes()) \
    X(turned_on_without_replicas, DOWN, \
      "synchronous-replicas-missing required=1 | redis-stopped | redis-stopped", \
      enable_gates(); n2->redis.gate.state = GATE_STANDBY; stop_redis(n1); stop_redis(n3)) \
    X(haproxy_bypasses_blocked_gate, DOWN, \
      "synchronous-replicas-missing | synchronous-pending nodes=n2 | redis-stopped | redis-stopped", \
      enable_gates(); n2->redis.gate.linked = 0; stop_redis(n1); stop_redis(n3); \
      n2->bypasses_gate = true) \
    X(gate_stalled, DOWN, "synchronous-stalled port=6379", \
      enable_gates(); n2->redis.gate.state = GATE_STALLED; fail_two_probes()) \
    X(reply_held_long, DOWN, "synchronous-stalled", \
      enable_gates(); n2->redis.gate.oldest_held_us = 2500000) \
    X(reply_held_by_disk, DOWN, "synchronous-stalled slow_disks=n3", \
      enable_gates(); n2->redis.gate.oldest_held_us = 2500000; n1->redis.gate.syncing_ms = 20; \
      n3->redis.gate.syncing_ms = 2400) \
    X(reply_held_by_script, DOWN, "writes-rejected", \
      enable_gates(); n2->redis.gate.oldest_held_us = 6000000; facts.write = WRITE_REJECTED) \
    X(primary_gate_failed, DOWN, "gate-failed node=n2", \
      enable_gates(); n2->redis.gate.state = GATE_FAILED; fail_two_probes()) \
    X(sentinel_without_gate_only, DEGRADED, "sentinel-bypasses-gate port=16379", \
      enable_gates(); facts.wants_gate_only = false) \
    X(old_haproxy_watch, DEGRADED, "gate-only-pending haproxies=n1 sentinels=", \
      enable_gates(); n1->readers_bypass_gate = true) \
    X(old_sentinel_feed, DEGRADED, "gate-only-pending haproxies= sentinels=n3", \
      enable_gates(); n3->sentinel_bypasses_gate = true) \
    X(filter_not_attached, DEGRADED, "port-unfiltered node=n3", \
      enable_gates(); n3->redis.gate.is_filtered = false; n3->redis.gate.filter_error = EPERM) \
    X(passing_gate_failed, DEGRADED, "gate-failed node=n3 passes_through=yes", \
      facts.wants_gate_only = true; for_each_node (node, &facts) node->redis.gate.is_filtered = true; \
      n3->redis.gate.passes_through = true; n3->redis.gate.problem[0] = 'x') \
    X(replica_gate_failed, DEGRADED, "gate-failed node=n3 successors=n1", \
      enable_gates(); n3->redis.gate.state = GATE_FAILED) \
    X(gate_restarts, UNKNOWN, "gate-starting", \
      enable_gates(); n2->redis.gate.state = GATE_STARTING) \
    X(replica_not_queried, DEGRADED, "gate-query-failed", \
      enable_gates(); n2->redis.gate.linked = 1; strcpy(n2->redis.gate.problem, "timeout")) \
    X(gate_port_blocked, DOWN, "endpoint-unreachable gate_port=16379", \
      enable_gates(); fail_two_probes()) \
    X(gate_port_blocked_for_a_replica, DEGRADED, "gate-port-blocked", \
      enable_gates(); n3->redis.gate.misses_primary = true) \
    X(synchronous_refused, DEGRADED, "synchronous-refused", \
      enable_gates(); n2->redis.gate.state = GATE_REFUSED) \
    X(gate_without_haproxy, DEGRADED, "synchronous-without-haproxy", \
      enable_gates(); remove_haproxy(); n2->redis.gate.linked = 0) \
    X(haproxy_bypasses_gate, DEGRADED, "synchronous-pending is_wanted=yes nodes=n3", \
      enable_gates(); n3->bypasses_gate = true) \
    X(own_backends_keep_gates_from_starting, DEGRADED, \
      "synchronous-own-backends node=n3 backend=writes haproxy=lb", \
      enable_gates(); n2->redis.gate.state = GATE_REFUSED; list_own_servers(n3)) \
    X(own_backends_predate_the_gates, DEGRADED, "synchronous-own-backends node=n3", \
      enable_gates(); n3->bypasses_gate = true; list_own_servers(n3)) \
    X(own_backends_leave_the_status_ok, OK, "", list_own_servers(n3)) \
    X(bypassing_reload_is_refused, DEGRADED, "haproxy-bypasses-gate node=n3 backend=w interval=15", \
      enable_gates(); degrade(&n3->haproxy.failure, \
          finding_reason(FINDING_HAPROXY_BYPASSES_GATE, "backend", "w"))) \
    X(bypassing_start_is_refused, DEGRADED, "haproxy-bypasses-gate node=n3 backend=w failed=haproxy", \
      enable_gates(); refuse_start(n3)) \
    X(bypassing_start_is_refused_everywhere, DOWN, \
      "haproxy-bypasses-gate node=n1 | haproxy-bypasses-gate | haproxy-bypasses-gate", \
      enable_gates(); refuse_start(n1); refuse_start(n2); refuse_start(n3)) \
    X(replica_without_gate, DEGRADED, "synchronous-pending is_wanted=yes nodes=n1", \
      enable_gates(); n1->redis.gate.state = GATE_OFF) \
    X(gates_still_running, DEGRADED, "synchronous-pending is_unwanted=yes", \
      enable_gates(); facts.wants_synchronous = false) \
    X(gate_status_stale, DEGRADED, "synchronous-unknown", \
      enable_gates(); n2->redis.gate.age_ms = 5000) \
    X(gate_seen_from_voter, OK, "watch-unavailable", \
      enable_gates(); lose_watch()) \
    X(no_replica_seen_from_voter, DOWN, \
      "synchronous-replicas-missing | redis-stopped | redis-stopped | watch-unavailable", \
      enable_gates(); lose_watch(); stop_redis(n1); stop_redis(n3)) \
    X(vote_waits_in_a_stalled_ring, DOWN, \
      "synchronous-replicas-missing | replica-not-counted | redis-stopped | synchronous-unknown", \
      enable_gates(); n2->redis.gate.age_ms = 9000; n1->redis.vote = REPORT_VOTE_JOINING; stop_redis(n3)) \
    X(synchronous_failover, OK, "recent-failover is_proven=yes", \
      enable_gates(); add_promotion(REDIS_CAUSE_CRASHED, 2001, -1, 0); set_proof(REDIS_PROOF_GIVEN)) \
    X(unproven_failover, OK, "promotion-unproven | recent-failover is_loss_unknown=yes", \
      enable_gates(); add_promotion(REDIS_CAUSE_CRASHED, 2001, -1, 0); \
      set_proof(REDIS_PROOF_MISSING)) \
    X(no_proof, DOWN, "promotion-quorum-missing", \
      block_election(RANK_REASON_NO_PROOF); n2->redis.awaited = true) \
    X(diverged, DOWN, "forced-promotion-missed candidate=n3", \
      block_election(RANK_REASON_DIVERGED); \
      n1->redis.presence = REPORT_PRESENT; n1->redis.status = n3->redis.status; \
      n1->redis.keys = 0; n2->redis.keys = 9; n3->redis.keys = 1) \
    X(diverged_and_absent, DOWN, "forced-promotion-missed absent=n1", \
      block_election(RANK_REASON_DIVERGED); \
      n1->redis.status = PROTOCOL_STATUS_LOADING) \
    X(aof_incomplete, DOWN, "successor-writing-aof", \
      block_election(RANK_REASON_AOF_INCOMPLETE); n2->redis.awaited = true) \
    X(hung_last_copy, DOWN, "last-copy-hung node=n2", \
      n2->redis.is_hung = true; n2->redis.is_last_copy = true) \
    X(replica_writes_aof, DEGRADED, "replica-not-counted is_writing_aof=yes", \
      enable_gates(); n3->redis.vote = REPORT_VOTE_WRITING_AOF) \
    X(link_down, DEGRADED, "replica-link-down address=192.0.2.12:6379", \
      n3->redis.status = PROTOCOL_STATUS_DISCONNECTED) \
    X(local_link_down, DEGRADED, "replica-link-down node=n1", \
      n1->redis.status = PROTOCOL_STATUS_DISCONNECTED; facts.reaches_primary = false) \
    X(wrong_masterauth, DEGRADED, "replica-auth-failed", \
      n3->redis.status = PROTOCOL_STATUS_DISCONNECTED; degrade(&n3->redis_failure, \
          finding_reason(FINDING_REPLICA_AUTH_FAILED, "address", "a", "log", "WRONGPASS"))) \
    X(output_buffer_overflows, DEGRADED, "full-sync-aborted node=n2 mb=64", \
      n3->redis.status = PROTOCOL_STATUS_SYNCING; \
      degrade(&n2->redis_failure, finding_reason(FINDING_FULL_SYNC_ABORTED, "mb", "64"))) \
    X(full_sync_fails, DEGRADED, "full-sync-failed node=n3", \
      n3->redis.status = PROTOCOL_STATUS_SEALED; degrade(&n3->redis_failure, \
          finding_reason(FINDING_FULL_SYNC_FAILED, "log", "No space", "detail", "x"))) \
    X(full_sync_waits, DEGRADED, "replica-syncing node=n3", \
      n3->redis.status = PROTOCOL_STATUS_SYNCING; \
      degrade(&n3->redis_failure, finding_reason(FINDING_REPLICA_LINK_DOWN, "address", "n2:6379"))) \
    X(replica_too_old, DEGRADED, "rdb-version-unsupported", \
      n3->redis.status = PROTOCOL_STATUS_SYNCING; \
      degrade(&n3->redis_failure, finding_reason(FINDING_RDB_VERSION_UNSUPPORTED, "log", "11"))) \
    X(replica_older, DEGRADED, "replica-version-incompatible node=n3", \
      strcpy(n2->redis.info.redis_version, "8.0.2"); strcpy(n3->redis.info.redis_version, "7.0.15")) \
    X(older_replica_syncs, DEGRADED, "replica-version-incompatible node=n3", \
      replica_older(); n3->redis.status = PROTOCOL_STATUS_SYNCING) \
    X(valkey_below_redis_8, DEGRADED, "replica-version-incompatible node=n3", \
      replica_older(); strcpy(n3->redis.info.valkey_version, "9.0.0")) \
    X(replica_newer, OK, "", replica_older(); strcpy(n3->redis.info.redis_version, "8.2.0")) \
    X(replica_lags, DEGRADED, "replica-lagging node=n3", n3->redis.offset = 100; n3->redis.lag_s = 5) \
    X(standby, OK, "", follow_upstream(UPSTREAM_READY)) \
    X(standby_lags, DEGRADED, "upstream-lagging node=n3", \
      follow_upstream(UPSTREAM_READY); n3->redis.upstream.lag_s = 5) \
    X(standby_has_silent_link, DEGRADED, "upstream-link-down node=n3", \
      follow_upstream(UPSTREAM_READY); n3->redis.upstream.state = UPSTREAM_UNUSABLE) \
    X(standby_is_too_small, DEGRADED, "upstream-too-large node=n3", \
      follow_upstream(UPSTREAM_READY); n3->redis.upstream.exceeds_memory = true) \
    X(upstream_is_empty, DEGRADED, "upstream-data-lost", follow_upstream(UPSTREAM_LOST_DATA)) \
    X(upstream_has_retired, DEGRADED, "takeover-pending", follow_upstream(UPSTREAM_RETIRED)) \
    X(upstream_is_own_standby, DEGRADED, "swap-pending", follow_upstream(UPSTREAM_OWN_STANDBY)) \
    X(takeover_lacks_data, DOWN, "upstream-data-missing", block_election(RANK_REASON_BEHIND_UPSTREAM)) \
    X(replica_lags_briefly, OK, "", n3->redis.offset = 100; n3->redis.lag_s = 4) \
    X(replica_stays_detached, DEGRADED, "replica-detached is_recent=", \
      n3->redis.status = PROTOCOL_STATUS_SEALED) \
    X(untagged_reason, DEGRADED, "redis-degraded reason=odd | sentinel-wrong-primary node=n2", \
      degrade(&n2->redis_failure, xstrdup("odd")); strcpy(n2->sentinel_primary, "n1")) \
    X(tag_of_newer_release, DEGRADED, "redis-degraded 'reason=[new x=1] odd'", \
      degrade(&n3->redis_failure, xstrdup("[new x=1] odd"))) \
    /* HAProxy and Sentinel. */ \
    X(sentinel_failed, DEGRADED, "sentinel-down node=n3 failed=sentinel", \
      n3->sentinel = (struct facts_service){.failure.reason = "timeout"}) \
    X(sentinel_banned, DEGRADED, "sentinel-down", \
      n3->sentinel = (struct facts_service){.is_missing = true}) \
    X(sentinels_disabled, DEGRADED, "sentinel-down is_stopped=yes | sentinel-down node=n3", facts.sentinel.disabled = true; \
      n1->sentinel = n3->sentinel = (struct facts_service){.is_missing = true}) \
    X(sentinel_ignores_hellos, DEGRADED, "sentinel-out-of-sync node=n3 announced=", \
      n3->is_sentinel_out_of_sync = true) \
    X(sentinel_missed_promotion, DEGRADED, "sentinel-out-of-sync announced=n1", \
      n3->is_sentinel_out_of_sync = true; strcpy(n3->sentinel_primary, "n1")) \
    X(sentinel_sdown, DEGRADED, "sentinel-degraded primary_down=yes", \
      strcpy(n3->sentinel.status, "sdown")) \
    X(haproxy_without_server, DEGRADED, "haproxy-no-server node=n3 is_local=", \
      strcpy(n3->haproxy.status, "degraded")) \
    X(haproxy_had_no_server, OK, "", degrade(&n3->haproxy.failure, \
          finding_reason(FINDING_HAPROXY_NO_SERVER, "backend", "w", "count", "3"))) \
    X(haproxy_uses_replicas, DEGRADED, "haproxy-routes-to-replicas backend=w", degrade( \
          &n3->haproxy.failure, finding_reason(FINDING_HAPROXY_ROUTES_TO_REPLICAS, "backend", "w"))) \
    X(haproxy_binds_old_address, DEGRADED, "haproxy-bind-stale port=6379 address=192.0.2.9", \
      degrade(&n3->haproxy.failure, \
              finding_reason(FINDING_HAPROXY_BIND_STALE, "port", "6379", "address", "192.0.2.9"))) \
    X(haproxy_file_invalid, DEGRADED, "haproxy-degraded interval=15", \
      degrade(&n3->haproxy.failure, xstrdup("haproxy.cfg:10"))) \
    X(one_haproxy_fails, DEGRADED, "haproxy-down node=n3 reason=bind", \
      n3->haproxy = (struct facts_service){.status = "down", .failure.reason = "bind"}) \
    X(all_haproxies_fail, DOWN, "haproxy-down node=n3 | haproxy-down | haproxy-down", \
      set_all_haproxies("down"); strcpy(n3->haproxy.failure.reason, "bind")) \
    X(all_haproxies_fail_in_a_start, DOWN, "haproxy-down reason=bind | haproxy-down | haproxy-down", \
      set_all_haproxies("down"); \
      for_each_node (node, &facts) strcpy(node->haproxy.failure.reason, "bind"); \
      add_promotion(REDIS_CAUSE_MOVED, 1, 0, 0); promotion->when_s = NOW_S) \
    X(haproxies_fail_beside_a_standby, DOWN, "haproxy-down reason=bind | node-standby | haproxy-down", \
      set_all_haproxies("down"); stop_redis(n3); n3->standby = true; \
      strcpy(n1->haproxy.failure.reason, "bind"); strcpy(n2->haproxy.failure.reason, "bind"); \
      add_promotion(REDIS_CAUSE_MOVED, 1, 0, 0); promotion->when_s = NOW_S) \
    X(haproxies_disabled, DOWN, "haproxy-disabled", \
      set_all_haproxies("down"); facts.haproxy.disabled = true) \
    X(haproxies_lag_behind, UNKNOWN, "haproxy-unavailable", set_all_haproxies("degraded"); \
      add_promotion(REDIS_CAUSE_MOVED, 1, 0, 0); promotion->when_s = NOW_S) \
    X(haproxies_lag_and_probes_fail, DOWN, "endpoint-unreachable | haproxy-unavailable", \
      set_all_haproxies("degraded"); fail_two_probes(); \
      add_promotion(REDIS_CAUSE_MOVED, 1, 0, 0); promotion->when_s = NOW_S) \
    X(both_proxies_lost_in_a_failover, DOWN, \
      "haproxy-unavailable has_no_host=yes | proxy-offline node=p1 | proxy-offline node=p2", \
      add_proxies(); power_off(p1); power_off(p2); \
      add_promotion(REDIS_CAUSE_MOVED, 1, 0, 0); promotion->when_s = NOW_S) \
    X(health_check_times_out, DOWN, \
      "haproxy-check-failed no_connection=yes | haproxy-no-server | haproxy-no-server", \
      set_all_haproxies("degraded"); strcpy(facts.haproxy_check, "L4TOUT for writes/n2")) \
    X(health_check_is_wrong, DOWN, \
      "haproxy-check-failed no_connection= | haproxy-no-server | haproxy-no-server", \
      set_all_haproxies("degraded"); strcpy(facts.haproxy_check, "L7RSP for writes/n2")) \
    X(maxclients, DOWN, "maxclients-reached node=n2", set_all_haproxies("degraded"); \
      degrade(&n2->redis_failure, finding_reason(FINDING_MAXCLIENTS_REACHED, "port", "6379"))) \
    X(maxclients_refuses_us, DOWN, "maxclients-reached node=n2", facts.write = WRITE_MAXCLIENTS) \
    X(maxclients_before_the_monitor_notices, DOWN, "maxclients-reached node=n2", \
      set_all_haproxies("degraded"); facts.write = WRITE_MAXCLIENTS) \
    X(maxconn, DOWN, "haproxy-maxconn-reached node=n2", fail_two_probes(); \
      degrade(&n2->haproxy.failure, finding_reason(FINDING_HAPROXY_MAXCONN_REACHED, "limit", "9"))) \
    /* Client endpoints. */ \
    X(haproxy_of_vip_without_server, DOWN, "haproxy-no-server node=n2", \
      strcpy(n2->haproxy.status, "degraded")) \
    X(vip_stopped, DOWN, "endpoint-misplaced is_stopped=yes", vip->node[0] = '\0') \
    X(vip_moving, UNKNOWN, "endpoint-unconfirmed is_moving=yes", \
      vip->node[0] = '\0'; vip->is_settled = false) \
    X(vip_disabled, DOWN, "endpoint-disabled", vip->node[0] = '\0'; vip->disabled = true) \
    X(vip_fails, DOWN, "endpoint-failed node=n2 action=start 'probers=n1 and n3'", \
      fail_two_probes(); vip->node[0] = '\0'; strcpy(vip->failed_node, "n2"); \
      strcpy(vip->failed_action, "start"); vip->lacks_interface = true) \
    X(vip_banned, DOWN, "placement-constrained target=vip", vip->node[0] = '\0'; facts.placement = \
          (struct facts_simulation){.is_known = true, .endpoint = "vip", .constraints = "ban"}) \
    X(vip_locked, DOWN, "endpoint-shutdown-locked node=n3", \
      vip->node[0] = '\0'; strcpy(vip->locked_to, "n3")) \
    X(vip_not_colocated, DOWN, "endpoint-not-colocated node=n1", leave_vip_on_replica()) \
    X(vip_about_to_move, DOWN, "endpoint-misplaced is_moving=yes", \
      leave_vip_on_replica(); facts.placement.is_scheduled = true) \
    X(vip_unmanaged, DOWN, "resource-unmanaged target=vip", \
      leave_vip_on_replica(); vip->unmanaged = true) \
    X(second_vip_stopped, DEGRADED, "endpoint-misplaced endpoint=second", \
      facts.endpoints[facts.endpoint_count++] = \
          (struct facts_endpoint){.id = "second", .is_settled = true}) \
    X(vip_begins_to_close_clients, UNKNOWN, "endpoint-unconfirmed", \
      add_probe("n1", 6379, ECONNRESET, NOW_S - 3); add_probe("n3", 6379, ECONNRESET, NOW_S - 3)) \
    X(vip_keeps_closing_clients, DOWN, "endpoint-unreachable was_accepted=yes", \
      add_probe("n1", 6379, ECONNRESET, NOW_S - 30); add_probe("n3", 6379, ECONNRESET, NOW_S - 30)) \
    X(vip_behind_firewall, DOWN, "endpoint-unreachable probe_time=01:45:40", \
      fail_two_probes(); add_probe("n2", 6379, 0, NOW_S)) \
    X(firewall_and_unrelated_problem, DOWN, "endpoint-unreachable | haproxy-degraded", \
      fail_two_probes(); degrade(&n2->haproxy.failure, xstrdup("haproxy.cfg:10"))) \
    X(one_probe_fails, UNKNOWN, "endpoint-unconfirmed probers=n1", \
      add_probe("n1", 6379, ETIMEDOUT, NOW_S - 70)) \
    X(another_probe_succeeds, OK, "", \
      add_probe("n1", 6379, ETIMEDOUT, NOW_S - 70); add_probe("n3", 6379, 0, NOW_S)) \
    X(probes_never_succeeded, OK, "", \
      add_probe("n1", 6379, ETIMEDOUT, 0); add_probe("n3", 6379, ETIMEDOUT, 0)) \
    X(one_port_closed, DEGRADED, "endpoint-port-closed port=6379", \
      add_probe("n1", 6379, ETIMEDOUT, NOW_S - 70); add_probe("n1", 6380, 0, NOW_S)) \
    X(read_port_blocked, DEGRADED, "endpoint-port-closed port=6381 is_write_port=", \
      fail_second_port(6380, 6381, ETIMEDOUT)) \
    X(replication_port_without_server, DEGRADED, "endpoint-port-closed was_accepted=yes", \
      fail_second_port(6380, 6383, ECONNRESET)) \
    X(unusual_read_port_blocked, DEGRADED, "endpoint-port-closed port=7001 is_write_port=", \
      fail_second_port(7000, 7001, ETIMEDOUT); facts.report.endpoints[1].use = REPORT_PORT_READS) \
    X(unusual_write_port_blocked, DEGRADED, "endpoint-port-closed port=6381 is_write_port=yes", \
      fail_second_port(6380, 6381, ETIMEDOUT); facts.report.endpoints[1].use = REPORT_PORT_WRITES) \
    X(read_and_write_port_blocked, DEGRADED, "endpoint-port-closed port=6379 is_write_port=yes", \
      fail_second_port(6380, 6381, ETIMEDOUT); add_probe("n1", 6379, ETIMEDOUT, NOW_S - 70)) \
    X(only_port_has_the_number_of_a_read_port, DOWN, "endpoint-unreachable port=6381", \
      add_probe("n1", 6381, ETIMEDOUT, NOW_S - 70); add_probe("n3", 6381, ETIMEDOUT, NOW_S - 70)) \
    X(only_the_replication_port_works, DOWN, "endpoint-unreachable port=6379", \
      fail_two_probes(); add_probe("n1", 6383, 0, NOW_S)) \
    X(only_the_read_port_works, DOWN, "endpoint-unreachable port=6379", \
      fail_two_probes(); add_probe("n1", 6381, 0, NOW_S)) \
    X(only_replicas_are_reachable, DOWN, "node-unreachable node=n2", \
      strcpy(vip->node, "n3"); block_path(n2, PATH_SERVER); \
      add_probe("n1", 6379, ETIMEDOUT, NOW_S - 70); add_probe("n1", 5001, 0, NOW_S)) \
    X(vip_not_bound, DOWN, "endpoint-not-bound family=4", \
      vip->with_primary = true; add_probe("n2", 6379, ECONNREFUSED, 0)) \
    X(vrrp_no_holder, DOWN, "vrrp-no-holder", vip->vrrp.is_running = true; *vip->node = 0) \
    X(vrrp_duplicate, DEGRADED, "vrrp-blocked nodes=", strcpy(vip->vrrp.duplicate_nodes, "n1 and n2")) \
    X(backup_is_unreachable, DEGRADED, "node-unreachable node=n3 blocked_port=6379", \
      block_path(n3, PATH_SERVER); strcpy(n3->haproxy.status, "degraded")) \
    X(holder_is_unreachable, DOWN, "node-unreachable node=n2 blocked_port=6379", \
      block_path(n2, PATH_VIP)) \
    X(holder_misses_the_primary, DOWN, "node-unreachable node=n3", \
      strcpy(vip->node, "n3"); block_path(n3, PATH_TO_PRIMARY)) \
    X(primary_is_unreachable_for_the_holder, DOWN, "node-unreachable node=n2", \
      strcpy(vip->node, "n3"); block_path(n2, PATH_GATE)) \
    X(node_in_cooldown, DEGRADED, "node-unverified node=n3", \
      block_path(n3, PATH_SERVER); n3->redis.path.blocked = 0) \
    X(vrrp_blocked, DEGRADED, "vrrp-blocked nodes=n3", strcpy(vip->vrrp.blocked_nodes, "n3")) \
    X(vrrp_not_ready, DEGRADED, "vrrp-not-ready node=n3", strcpy(vip->vrrp.unready_node, "n3")) \
    X(read_only_ip_stopped, DEGRADED, "read-only-ip-stopped ip=192.0.2.20", stop_read_only_ip()) \
    X(read_only_ip_disabled, DEGRADED, "endpoint-disabled endpoint=readers-ip", \
      stop_read_only_ip(); facts.stopped_read_only_ip.disabled = true) \
    X(foreign_address, OK, "foreign-address endpoint=web", \
      facts.foreign[facts.foreign_count++] = (struct facts_foreign){"web", "192.0.2.30"}) \
    X(only_a_foreign_address, DEGRADED, "endpoint-undeclared ip=192.0.2.30", \
      facts.endpoint_count = 0; \
      facts.foreign[facts.foreign_count++] = (struct facts_foreign){"web", "192.0.2.30"}) \
    /* The next failover. */ \
    X(node_in_maintenance, DEGRADED, "node-maintenance node=n3", \
      facts.managed = false; n3->in_maintenance = true) \
    X(resource_in_maintenance, DEGRADED, "resource-maintenance target=redis", \
      facts.managed = false; strcpy(facts.maintenance_resource, "redis")) \
    X(failover_banned, DEGRADED, "failover-constrained", strcpy(facts.failover.constraints, "ban")) \
    X(proxies, OK, "", add_proxies()) \
    X(seen_from_proxy, OK, "", add_proxies(); strcpy(facts.here, "p2")) \
    X(partitioned_proxy, UNKNOWN, "no-quorum node=p2 is_read_only=", \
      add_proxies(); strcpy(facts.here, "p2"); facts.report.state = REPORT_NO_QUORUM) \
    X(proxy_offline, DEGRADED, "proxy-offline node=p2", add_proxies(); power_off(p2)) \
    X(unused_proxy_offline, OK, "", add_proxies(); power_off(p2); p2->haproxy.is_excluded = true) \
    X(proxy_in_standby, DEGRADED, "proxy-standby node=p2", add_proxies(); \
      p2->standby = p2->has_permanent_standby = true; strcpy(p2->haproxy.status, "down")) \
    X(proxy_silent, DEGRADED, "node-silent node=p2", add_proxies(); fall_silent(p2)) \
    X(proxy_unreachable, DEGRADED, "node-unreachable node=p2", \
      add_proxies(); block_path(p2, PATH_FRONTEND)) \
    X(proxy_hears_nothing, DEGRADED, "proxy-heartbeats-blocked node=p2 peer=n1 port=6379", \
      add_proxies(); strcpy(p2->redis.peer.unheard, "n1")) \
    X(proxy_without_haproxy, DEGRADED, "haproxy-down node=p2", add_proxies(); \
      p2->haproxy = (struct facts_service){.is_missing = true}; p2->redis.since_s = NOW_S) \
    X(proxy_starts_with_the_cluster, DOWN, "election-in-progress", add_proxies(); \
      p2->haproxy = (struct facts_service){.is_missing = true}; lose_primary(2)) \
    X(proxy_without_vrrp, DEGRADED, "vrrp-not-ready node=p2", \
      add_proxies(); vip->vrrp.is_running = true; strcpy(vip->vrrp.unready_node, "p2")) \
    X(both_proxies_offline, DOWN, \
      "haproxy-unavailable has_no_host=yes | proxy-offline node=p1 | proxy-offline node=p2", \
      add_proxies(); power_off(p1); power_off(p2)) \
    X(both_proxies_silent, DOWN, "haproxy-unavailable | node-silent | node-silent", \
      use_load_balancer(); fall_silent(p1); fall_silent(p2)) \
    X(servers_in_standby, DOWN, "all-nodes-standby", add_proxies(); lose_primary(60); \
      for_each_node (node, &facts) node->standby = node->has_permanent_standby = !node->is_proxy) \
    X(load_balancer, OK, "", use_load_balancer()) \
    X(load_balancer_without_proxies, OK, "", facts.endpoint_count = 0) \
    X(balanced_proxies_miss_primary, DOWN, "node-unreachable node=p1 | node-unreachable node=p2", \
      use_load_balancer(); block_path(p1, PATH_TO_PRIMARY); block_path(p2, PATH_TO_PRIMARY)) \
    X(other_resource_has_no_primary, OK, "", \
      set_all_haproxies("degraded"); facts_excuse_haproxy(&facts)) \
    X(other_resource_hides_no_fault, DEGRADED, "haproxy-no-server node=n3", \
      strcpy(n3->haproxy.status, "degraded"); facts_excuse_haproxy(&facts)) \
    X(voter_offline, DEGRADED, "node-offline node=n4 is_voter=yes", \
      facts.nodes[facts.node_count++] = (struct facts_node){.name = "n4", .in_cib = true}) \
    /* History. */ \
    X(failover, OK, "recent-failover is_loss_unknown=yes 'downtime=at least 2.7 s'", \
      add_promotion(REDIS_CAUSE_HUNG, 2001, -1, 0)) \
    X(database_emptied, DEGRADED, \
      "database-emptied no_persistence= | recent-failover 'lost_keys=2,001 keys'", \
      add_promotion(REDIS_CAUSE_STARTED, 0, -1, 0)) \
    X(emptied_but_replica_has_keys, DEGRADED, \
      "replica-link-down | database-emptied holders=n3 is_accident= | recent-failover", \
      add_promotion(REDIS_CAUSE_CRASHED, 0, -1, 0); n3->redis.keys = 100; \
      n3->redis.status = PROTOCOL_STATUS_DISCONNECTED) \
    X(emptied_and_replica_counted_later, DEGRADED, \
      "database-emptied holders= is_accident=yes | recent-failover", \
      add_promotion(REDIS_CAUSE_CRASHED, 0, -1, 0); n3->redis.keys = 100) \
    X(rejected_writes, DEGRADED, "replica-rejected-writes node=n3 successors=n1", \
      n3->redis.comparison.has_rejected_writes = true) \
    X(module_missing, DEGRADED, "replica-module-missing node=n3", \
      differ(n3, REPORT_GROUP_MODULES, "module json is missing")) \
    X(user_missing, DEGRADED, "replica-users-differ node=n3", \
      differ(n3, REPORT_GROUP_USERS, "user app is missing")) \
    X(lower_maxmemory, DEGRADED, "replica-settings-differ node=n3", \
      differ(n3, REPORT_GROUP_SETTINGS, "maxmemory is 1 instead of 2")) \
    X(user_only_on_replica, DEGRADED, "primary-lacks-config node=n3", \
      differ(n3, REPORT_GROUP_SURPLUS, "user app is not on the primary")) \
    X(settings_differ_both_ways, DEGRADED, "replica-settings-differ node=n3 has_surplus=yes " \
      "'differences=maxclients is 1 instead of 2; maxmemory is 0 instead of 2'", \
      differ(n3, REPORT_GROUP_SETTINGS, "maxclients is 1 instead of 2"); \
      differ(n3, REPORT_GROUP_SURPLUS, "maxmemory is 0 instead of 2")) \
    X(users_differ_both_ways, DEGRADED, "replica-users-differ node=n3 has_surplus=yes", \
      differ(n3, REPORT_GROUP_USERS, "user new is missing"); \
      differ(n3, REPORT_GROUP_SURPLUS, "user app is not on the primary")) \
    X(user_lost_in_failover, DEGRADED, "users-lost node=n2", \
      differ(n2, REPORT_GROUP_USERS, "user app is missing")) \
    X(result_from_before_a_switchover, OK, "", add_promotion(REDIS_CAUSE_MOVED, 2001, 0, 0); \
      differ(n2, REPORT_GROUP_USERS, "user app is missing")) \
    X(harmless_difference, OK, "", differ(n3, REPORT_GROUP_HARMLESS, "hz is 9 instead of 10")) \
    X(cache_emptied, DEGRADED, "database-emptied no_persistence=yes | recent-failover", \
      add_promotion(REDIS_CAUSE_STARTED, 0, -1, NOW_S - 160); facts.lacks_persistence = true) \
    X(writes_lost, OK, \
      "recent-failover 'lost_bytes=168 kB' complete_until=01:44:00 is_resolved=yes", \
      add_promotion(REDIS_CAUSE_STARTED, 1990, 168000, NOW_S - 160)) \
    X(backup_has_lost_writes, OK, "recent-failover backup=01:45:00 is_resolved=", \
      add_promotion(REDIS_CAUSE_STARTED, 1990, 168000, NOW_S - 160); facts.backup_s = NOW_S - 100) \
    X(restore_is_no_failover, OK, "", add_promotion(REDIS_CAUSE_STARTED, 1990, 168000, 0); \
      facts.report.promotions[facts.report.promotion_count - 1].is_restore = true) \
    X(lost_node_has_the_writes, DEGRADED, "node-offline | recent-failover holder=n1 is_resolved=", \
      add_promotion(REDIS_CAUSE_LOST, 1990, 168000, 0); power_off(n1); n1->redis.epoch = 6)

/* These start from the facts that `check` gathers. */
#define CHECK_SCENARIOS(X) \
    X(checked_healthy, OK, "", ) \
    X(check_sees_services, DEGRADED, "haproxy-down node=n1 | haproxy-down node=n3", \
      n1->haproxy = n3->haproxy = (struct facts_service){.failure.reason = "bind"}) \
    X(no_reply, OK, "node-not-checked node=n3", forget_selfcheck(n3)) \
    X(partial_reply, OK, "node-not-checked is_slow=yes", \
      forget_selfcheck(n3); report(n3, "same.redis-ha=3.1.0")) \
    X(voter_in_standby, OK, "spare-node-standby", n3->standby = true; n3->has_redis = false) \
    X(failure_on_record, OK, "past-failure", n3->has_past_failure = true) \
    X(address_not_bound, DEGRADED, "start-would-fail 'line=bind 127.0.0.1 192.0.2.13'", \
      report(n3, "ocf-exit-reason:config: bind\nbind=127.0.0.1 192.0.2.13")) \
    X(auth_file_readable, DEGRADED, "start-would-fail 'auth_file=/etc/ha auth'", \
      report(n3, "start=auth_file\nauth-file=")) \
    X(scratch_server_too_slow, OK, "start-not-verified", report(n3, "start-unverified=slow")) \
    X(directory_changed, DEGRADED, "config-drift 'line=dir /data'", \
      report_reason("restart", DRIFT("dir", "/data"))) \
    X(appendonly_changed_in_file, DEGRADED, "restart-pending", \
      report_reason("restart", DRIFT("appendonly", "yes"))) \
    X(appendonly_changed_at_run_time, DEGRADED, "config-not-saved 'line=appendonly no'", \
      report_reason("restart", DRIFT("appendonly", "no")); report(n3, "config-modified=0")) \
    X(drift_is_fixed, OK, "", degrade(&n3->redis_failure, DRIFT("dir", "/data"))) \
    X(drift_is_newer_than_the_self_check, DEGRADED, "config-drift", \
      degrade(&n3->redis_failure, DRIFT("dir", "/data")); facts.has_fresh_selfchecks = false) \
    X(shared_pid_file, OK, "file-shared", report(n3, "shared=pidfile")) \
    X(acl_rule_missing, DEGRADED, "acl-missing user=ha rule=~redis-ha:* second_rule=+setrange", \
      report_reason("permission", NO_ACL("ha", "~redis-ha:* +setrange"))) \
    X(node_lacks_the_administrator, DEGRADED, "acl-missing admin_nodes=n1 rule= other_rule=", \
      report(n1, "admin-auth=1"); report_reason("permission", NO_ACL("default", "+replicaof"))) \
    X(command_renamed, DEGRADED, "command-rejected", report(n3, "permission=rename-command")) \
    X(peer_silent, DEGRADED, "peer-unreachable peer=n1 is_silent=yes", \
      report(n3, "peer.n1=silent 192.0.2.11 6379")) \
    X(all_peers_silent, DEGRADED, "peer-unreachable peer=n2", \
      report(n3, "peer.n1=silent h 6379\npeer.n2=silent h 6379")) \
    X(peer_closed, DEGRADED, "peer-unreachable is_refused=yes", report(n3, "peer.n1=closed h 6379")) \
    X(password_rejected_by_all, DEGRADED, "peer-auth-failed peer=n2", \
      report(n3, "peer.n1=auth-failed h 6379\npeer.n2=auth-failed h 6379")) \
    X(peer_password, DEGRADED, "peer-auth-failed peer=n2", report(n3, "peer.n2=auth-failed h 6379")) \
    X(min_replicas, OK, "min-replicas-too-high value=1", report(n3, "min-replicas=2")) \
    X(no_persistence, OK, "persistence-disabled server=n3", report(n3, "saves=0")) \
    X(slow_save, OK, "save-too-slow seconds=1260", \
      report(n3, "save.bytes=90000000\nsave.last-s=599\nsave.last-bytes=90000000")) \
    X(large_save, OK, "save-unmeasured", report(n3, "save.bytes=90000000000")) \
    X(failing_save, OK, "save-would-fail", report(n3, "save.fails=1")) \
    X(save_of_unknown_size, OK, "save-unmeasured no_size=yes", report(n3, "save.bytes=")) \
    X(bound_to_foreign_address, OK, "foreign-address | foreign-address-bound bind=::1", \
      facts.foreign[facts.foreign_count++] = (struct facts_foreign){"web", "192.0.2.30"}; \
      report(n3, "running-bind=::1 -192.0.2.30")) \
    X(filtered_port_bound_to_foreign_address, OK, \
      "foreign-address | foreign-address-bound is_filtered=yes", \
      enable_gates(); report(n2, "direct.count=0"); report(n3, "running-bind=::1 -192.0.2.30"); \
      facts.foreign[facts.foreign_count++] = (struct facts_foreign){"web", "192.0.2.30"}) \
    X(overcommit, OK, "overcommit-disabled", report(n3, "overcommit=0")) \
    X(unknown_output, OK, "server-output-unknown", report(n3, "misread=its `log-format`")) \
    X(no_landlock, OK, "sandbox-incomplete lacks_landlock=yes lacks_seccomp=", \
      report(n3, "sandbox-lacks=landlock")) \
    X(no_seccomp, OK, "sandbox-incomplete lacks_seccomp=yes", report(n3, "sandbox-lacks=seccomp ")) \
    X(one_password, OK, "clients-are-administrators nodes=n3", \
      report(n2, "default-is-admin=0"); report(n3, "default-is-admin=1")) \
    X(remedy_for_a_restricted_user, OK, "persistence-disabled server=n3 login=default", \
      report(n3, "saves=0\nown-user=1")) \
    X(large_maxmemory, OK, "maxmemory-too-high value=2846mb", report(n3, "limit=6000000000")) \
    X(maxmemory_leaves_nothing_to_the_system, OK, "maxmemory-too-high node=n3", \
      report(n3, "memory=3300000000\nlimit=1650000000")) \
    X(no_maxmemory, OK, "maxmemory-too-high node=n3 value=1321mb", \
      report(n3, "limit=0"); report(n1, "memory=4000000000\nlimit=1500000000")) \
    X(no_maxmemory_for_a_large_dataset, OK, "maxmemory-too-high value=3558mb", \
      report(n3, "limit=0\ndata=2900000000")) \
    X(no_maxmemory_leaves_room_to_grow, OK, "memory-low node=n3", report(n3, "limit=0\ndata=3600000000")) \
    X(no_maxmemory_would_fit, OK, "memory-low node=n1", \
      report(n3, "limit=0"); report(n1, "memory=1500000000")) \
    X(backlog_fills_maxmemory, OK, "backlog-too-large value=4mb", \
      report(n3, "setting.repl-backlog-size=67108864\nlimit=67108864")) \
    X(backlog_fills_tiny_maxmemory, OK, "backlog-too-large value=128kb", \
      report(n3, "setting.repl-backlog-size=67108864\nlimit=2097152")) \
    X(backlog_fits, OK, "", \
      report(n3, "setting.repl-backlog-size=67108864\nlimit=268435456")) \
    X(low_hard_limit, OK, "replica-buffer-too-small", \
      report(n3, "setting.repl-backlog-size=67108864\n" \
                 "setting.client-output-buffer-limit=normal 0 0 0 slave 1048576 0 0")) \
    X(low_soft_limit, OK, "replica-buffer-too-small", \
      report(n3, "setting.repl-backlog-size=67108864\n" \
                 "setting.client-output-buffer-limit=normal 0 0 0 replica 0 1048576 1")) \
    X(sync_overflows_hard_limit, OK, "sync-buffer-too-small seconds=30", facts.report.write_rate = 10000000; \
      report(n3, "save.child-s=15\nsetting.client-output-buffer-limit=slave 268435456 0 0")) \
    X(sync_overflows_soft_limit, OK, "sync-buffer-too-small", facts.report.write_rate = 2000000; \
      report(n3, "save.child-s=50\nsetting.client-output-buffer-limit=slave 268435456 67108864 60")) \
    X(default_buffer_limits, OK, "", \
      report(n3, "setting.repl-backlog-size=268435456\n" \
                 "setting.client-output-buffer-limit=normal 0 0 0 slave 268435456 67108864 60")) \
    X(rare_pings, OK, "repl-timeout-too-short setting=repl-ping-replica-period value=2", \
      report(n3, "setting.repl-timeout=10\nsetting.repl-ping-replica-period=10")) \
    X(short_repl_timeout, OK, "repl-timeout-too-short setting=repl-timeout value=10", \
      report(n3, "setting.repl-timeout=2\nsetting.repl-ping-replica-period=2")) \
    X(default_repl_timeout, OK, "", \
      report(n3, "setting.repl-timeout=60\nsetting.repl-ping-replica-period=10")) \
    X(writable_replica, OK, "replica-writable", \
      report(n3, "setting.replica-read-only=no")) \
    X(replay_denied, DEGRADED, "aof-replay-denied node=n3", report(n3, "aof-replay-errors=3")) \
    X(evicting_replica, OK, "replica-evicts", \
      report(n3, "setting.replica-read-only=yes\nsetting.replica-ignore-maxmemory=no")) \
    X(low_maxclients, OK, "maxclients-too-low value=5096", \
      report(n3, "haproxy.maxconn=4096\nsetting.maxclients=4096")) \
    X(default_maxclients, OK, "", \
      report(n3, "haproxy.maxconn=4096\nsetting.maxclients=10000")) \
    X(no_port_reuse, OK, "port-reuse-disabled", \
      report(n3, "ports.reuse=2\nports.count=28232\nports.time-wait=300")) \
    X(few_free_ports, OK, "ports-running-out count=14000", \
      report(n3, "ports.reuse=2\nports.count=28232\nports.time-wait=14000")) \
    X(ports_are_reused, OK, "", \
      report(n3, "ports.reuse=1\nports.count=28232\nports.time-wait=14000")) \
    X(large_dataset, OK, "memory-low", report(n3, "data=6000000000")) \
    X(disk_nearly_full, OK, "disk-space-low user=redis", report(n3, "disk=900000000 50000000000 /d")) \
    X(run_directory_full, OK, "run-directory-full node=n3", report(n3, "run-free=0")) \
    X(stopped_unit, DEGRADED, "systemd-unit-enabled may_be_adopted= is_running=", \
      report(n3, "unit.redis-server=inactive")) \
    X(unit_beside_cluster, DEGRADED, "systemd-unit-enabled may_be_adopted= is_running=yes", \
      report(n3, "unit.redis-server=unmanaged")) \
    X(unit_in_maintenance, DEGRADED, "cluster-maintenance | systemd-unit-enabled may_be_adopted=yes", \
      facts.managed = false; facts.maintenance_mode = true; \
      report(n3, "unit.redis-server=unmanaged")) \
    X(redis_unit, DEGRADED, "systemd-unit-enabled unit=redis-server may_be_adopted=yes", \
      report(n3, "unit.redis-server=active\nunit.haproxy=active")) \
    X(haproxy_unit, DEGRADED, "systemd-unit-enabled unit=haproxy", \
      report(n3, "unit.haproxy=active"); facts.config.has_haproxy = true) \
    X(haproxy_unit_of_another_service, OK, "", report(n3, "unit.haproxy=active"); \
      facts.config.has_haproxy = facts.config.haproxy_has_own_file = true) \
    X(haproxy_does_not_hold, OK, "haproxy-not-holding backend=writes", \
      report(n3, "not-holding=lb writes")) \
    X(haproxy_has_own_backends, OK, "haproxy-own-backends node=n3 backend=writes haproxy=lb", \
      list_own_servers(n3)) \
    X(systemctl_fails, OK, "node-check-failed node=n3", report(n3, "units-failed=killed")) \
    X(redis_was_updated, OK, "update-needs-restart program=redis is_cloned=yes", \
      report(n3, "outdated.redis.redis=/lib/libssl.so\noutdated.redis-watch.redis=/lib/libssl.so")) \
    X(haproxy_was_updated, OK, "update-needs-restart target=haproxy-clone is_cloned=yes", \
      report(n3, "outdated.redis.redis=\noutdated.haproxy.haproxy=/usr/sbin/haproxy")) \
    X(update_is_not_known, OK, "node-check-failed node=n3", \
      report(n3, "outdated.redis.redis=cannot read")) \
    X(clock_ahead, OK, "clock-skew node=n3 seconds=90 is_ahead=yes effect=early is_tie=", \
      set_clock(n3, 90, 91)) \
    X(clock_behind, OK, "clock-skew node=n3 seconds=90 is_behind=yes effect=late", \
      set_clock(n3, -91, -90)) \
    X(local_clock_ahead, OK, "clock-skew node=n1 is_ahead=yes", \
      set_clock(n2, -3600, -3600); set_clock(n3, -3604, -3600)) \
    X(primary_clock_behind, OK, "clock-skew node=n2 is_behind=yes effect=early", set_clock(n2, -9, -9)) \
    X(clocks_tie, OK, "clock-skew node=n1 reference=n2 is_tie=yes | clock-skew node=n3", \
      set_clock(n2, 60, 60); set_clock(n3, 120, 120)) \
    X(slow_reply_is_no_skew, OK, "", set_clock(n3, -4, 0)) \
    X(old_certificate, OK, "certificate-expiring date=1970-01-01", \
      report(n3, "certificate-end=1000 /r.crt")) \
    X(bad_certificate, DEGRADED, "certificate-rejected", report(n3, "certificate-unfit=mismatch")) \
    X(backend_has_replicas, DEGRADED, "haproxy-routes-to-replicas haproxy=lb backend=w", \
      report(n3, "mixed=lb w")) \
    X(no_fencing, OK, "fencing-disabled has_device=yes", facts.fencing_disabled = true) \
    X(no_fencing_by_its_new_name, OK, "fencing-disabled needs_fencing_enabled=yes", \
      facts.fencing_disabled = facts.has_fencing_property = true) \
    X(two_nodes_without_fencing, DEGRADED, "split-brain-possible has_device=", \
      facts.fencing_disabled = true; facts.config.device_count = 0; \
      facts.config.knows_votes = true; facts.config.split_brain_setting = "two nodes") \
    X(two_nodes_with_requires_quorum, DEGRADED, "fast-failover-unsafe | primary-may-lose-fence-race", \
      facts.requires_quorum = true; report(n1, "split-brain-setting=two nodes")) \
    X(third_node_added_since_the_self_check, OK, "", facts.config.knows_votes = true; \
      facts.requires_quorum = true; report(n1, "split-brain-setting=two nodes")) \
    X(quorum_policy, DEGRADED, "quorum-ignored", facts.config.ignores_quorum = true) \
    X(node_not_listed, DEGRADED, "node-not-fenceable node=n3", n3->lacks_fence_device = true) \
    X(node_unknown_to_devices, DEGRADED, "node-not-fenceable node=n3", \
      report(n1, "fence.n3=0\nfence.n2=1"); report(n2, "fence.n3=0")) \
    X(watchdog_instead_of_a_device, OK, "", facts.config.has_watchdog = true; \
      report(n1, "fence.n3=0"); report(n2, "fence.n3=0")) \
    X(device_on_one_node, OK, "", report(n1, "fence.n3=0"); report(n2, "fence.n3=1")) \
    X(device_may_be_on_a_voter, OK, "", report(n1, "fence.n3=0"); report(n2, "fence.n3=0"); \
      add_voter("n4"); facts.config.has_placed_devices = true) \
    X(no_device, DEGRADED, "no-fence-device", facts.config.device_count = 0) \
    X(device_stopped, DEGRADED, "fence-device-stopped device=pdu", \
      strlist_add(&facts.config.stopped_devices, xstrdup("pdu"))) \
    X(fence_race, OK, "primary-may-lose-fence-race fencing_delay=20s lacks_priority=yes", \
      report(n1, "split-brain-setting=two nodes")) \
    X(fence_race_with_rival, OK, "primary-may-lose-fence-race fencing_delay=60s rival=db", \
      report(n1, "split-brain-setting=two nodes"); \
      facts.config.fence_race = ((struct fence_race){true, "db", true, 20, 20})) \
    X(only_ipmi, OK, "fencing-shares-power", facts.config.onboard_device_count = 1) \
    X(direct_clients, OK, "gate-bypassed count=2 addresses=::1", \
      enable_gates(); report(n2, "direct.count=2\ndirect.addresses=::1")) \
    X(writer_on_a_node, OK, "gate-bypassed count=1", \
      enable_gates(); report(n2, "direct.count=1\ndirect.writers=1\ndirect.addresses=::1")) \
    X(direct_writer, DEGRADED, "direct-writers count=2 writers=1 port=16379", \
      enable_gates(); facts.wants_gate_only = false; facts.sentinel.disabled = true; \
      report(n2, "direct.count=2\ndirect.writers=1\ndirect.addresses=192.0.2.99")) \
    X(primary_does_not_sync, DEGRADED, \
      "server-not-durable node=n2 is_in_memory=yes has_other_config=", \
      enable_gates(); report(n2, "direct.count=0\ndurable=1"); n2->redis.lacks_fsync = true) \
    X(replica_has_other_config, DEGRADED, \
      "server-not-durable node=n3 is_in_memory= has_other_config=yes", \
      enable_gates(); facts.report.is_durable = true; report(n2, "direct.count=0\ndurable=1"); \
      report(n3, "durable=0"); n3->redis.lacks_fsync = true; n3->redis.vote = REPORT_VOTE_NO_FSYNC) \
    X(synchronous_in_memory, OK, "", \
      enable_gates(); report(n2, "direct.count=0\ndurable=0"); n2->redis.lacks_fsync = true) \
    X(clients_not_listed, OK, "gate-bypass-unknown", \
      enable_gates()) \
    X(gate_firewalled, DEGRADED, "gate-unreachable peer=n3 port=16379", \
      enable_gates(); report(n2, "direct.count=0\ngate-unreachable=n3 16379")) \
    X(gates_and_one_voter, OK, "", \
      enable_gates(); report(n2, "direct.count=0\ngate-unreachable="); add_voter("n4")) \
    X(gates_and_two_voters, OK, "synchronous-minority copies=2", \
      enable_gates(); report(n2, "direct.count=0"); add_voter("n4"); add_voter("n5")) \
    X(heartbeats_work, OK, "", enable_heartbeats(0); n1->redis.peer.longest_silence_ms = 150) \
    X(short_silence_so_far, OK, "", enable_heartbeats(1000); n1->redis.peer.longest_silence_ms = 150) \
    X(short_silence, OK, "longest-silence safe=600 is_too_short= days=12", \
      enable_heartbeats(1000); n1->redis.peer.longest_silence_ms = 150; \
      report(n3, "ticks=1040000 190")) \
    X(long_silence, OK, "longest-silence silence=850 safe=1150 is_too_short=yes", \
      enable_heartbeats(1000); n3->redis.peer.longest_silence_ms = 850) \
    X(udp_port_closed, OK, "heartbeats-blocked port=6379 | node-down-after-ineffective | " \
      "lease-depends-on-corosync window=1.5 pause=", \
      enable_heartbeats(1000); strcpy(n1->redis.peer.unheard, "n3")) \
    X(no_heartbeats_on_udpu, OK, "lease-depends-on-corosync window= pause=6.6", \
      enable_heartbeats(0); n3->redis.peer.sends_heartbeats = false; \
      report_everywhere("link-state=0")) \
    X(half_is_a_quorum, OK, "lease-depends-on-corosync window= may_keep_quorum=yes", \
      enable_heartbeats(0); facts.report.heartbeats.needs_majority = false) \
    X(node_down_after_waits_for_fencing, OK, "node-down-after-ineffective", \
      enable_heartbeats(1000); facts.requires_quorum = false) \
    X(node_down_after_without_early_promotion, OK, "node-down-after-ineffective", \
      enable_heartbeats(1000); report_everywhere("obstacle=a time-based rule")) \
    X(node_down_after_with_one_banned_replica, OK, "", \
      enable_heartbeats(1000); report(n1, "obstacle=a ban")) \
    X(node_down_after_without_haproxy, OK, "routing-waits-for-corosync clients=192.0.2.10", \
      enable_heartbeats(1000); vip->with_primary = true) \
    X(proxies_in_fast_profile, OK, "", enable_heartbeats(1000); add_proxies()) \
    X(durability_removed_from_file, OK, "config-not-durable node=n3", \
      enable_gates(); facts.report.is_durable = true; report(n2, "direct.count=0\ndurable=1"); \
      report(n3, "durable=0")) \
    X(proxies_in_durable_profile, OK, "", enable_heartbeats(1000); \
      enable_gates(); report(n2, "direct.count=0"); add_proxies()) \
    X(proxy_does_not_bind_lease, DEGRADED, "proxy-heartbeats-blocked node=p1 peer=n2", \
      enable_heartbeats(1000); add_proxies(); strcpy(n2->redis.peer.unheard, "p1")) \
    X(units_of_absent_services, OK, "", add_proxies(); facts.config.has_haproxy = true; \
      report(n3, "unit.haproxy=active\nversion.Redis=7.0.15\nversion.HAProxy=1.8.0"); \
      report(p1, "unit.redis-server=active")) \
    X(proxy_accepts_more_clients, OK, "maxclients-too-low node=n3", add_proxies(); \
      report(p1, "haproxy.maxconn=4096"); report(n3, "setting.maxclients=4096")) \
    X(proxy_watch_was_updated, OK, "update-needs-restart node=p1 target=haproxy-clone", \
      add_proxies(); report(p1, "outdated.redis-watch.redis=/usr/libexec/redis-watch")) \
    X(proxies_with_votes, DEGRADED, "proxy-has-vote 'nodes=p1 and p2'", add_haproxy_hosts(1)) \
    X(two_servers_and_voters_with_haproxy, OK, "", \
      add_haproxy_hosts(1); n3->has_redis = false; n3->excludes_redis = true) \
    X(one_voter_with_haproxy, OK, "", add_haproxy_hosts(1); p2->haproxy.is_excluded = true) \
    X(redis_allowed_on_proxy, DEGRADED, "server-lacks-vote node=p1", \
      add_proxies(); p1->excludes_redis = false) \
    X(vip_in_one_subnet, DEGRADED, "virtual-ip-unservable nodes=n3", \
      allow_vip_everywhere(); report(n3, "subnet.192.0.2.10=none")) \
    X(vip_banned_from_other_subnet, OK, "", \
      allow_vip_everywhere(); report(n3, "subnet.192.0.2.10=none"); n3->allowed_endpoints = 0) \
    X(vip_with_nic, OK, "", allow_vip_everywhere(); report(n3, "subnet.192.0.2.10=none"); \
      strcpy(vip->nic, "eth0"); vip->has_netmask = true) \
    X(vip_with_missing_nic, DEGRADED, "virtual-ip-unservable nodes=n3 nic=eth0", \
      allow_vip_everywhere(); report(n3, "interface.eth0=0"); strcpy(vip->nic, "eth0")) \
    X(short_token, OK, "token-too-short token=3000", report_everywhere("ring-change=8500 1000")) \
    X(long_token, OK, "token-could-be-shorter token=1000 downtime=12.8 shorter_downtime=2.5", \
      report_everywhere("ring-change=12500 5000"); report(n3, "ticks=1040000 190")) \
    X(proven_short_token, OK, "", \
      report_everywhere("ring-change=2200 1000"); report(n3, "ticks=1040000 190")) \
    X(leftover_ban, OK, "leftover-constraint target=vip", \
      strlist_add(&facts.config.pinned_resources, xstrdup("vip"))) \
    X(promote_restarts, OK, "promote-failure-restarts", \
      facts.config.promote_demotes_on_failure = false) \
    X(priorities, DEGRADED, "no-promotable-replica node=n3", \
      report(n1, "priority=0"); report(n3, "priority=0")) \
    X(priority_rewritten, OK, "setting-rewritten node=n3 value=150", \
      report(n3, "priority=150"); report(n3, "rewritten.priority=0")) \
    X(priority_of_a_server_unknown, OK, "node-not-checked node=n1", \
      forget_selfcheck(n1); report(n3, "priority=0")) \
    X(old_redis, OK, "version-too-old software=Redis version=6.2.6 minimum=7.0", \
      report(n3, "version.Redis=6.2.6")) \
    X(old_keepalived, OK, "version-too-old software=keepalived version=2.2.4 minimum=2.2.7", \
      report(n3, "version.Redis=10.0.1\nversion.Pacemaker=2.1.0\nversion.keepalived=2.2.4")) \
    X(versions, OK, "version-mismatch local=7.2.4 common=7.0.15", report(n3, "same.version=7.2.4")) \
    X(unsaved_user, OK, "users-not-saved node=n3 report=app", report(n3, "unsaved-users=app")) \
    X(users_not_listed, OK, "files-not-compared node=n3", report(n3, "users-failed=timed out")) \
    X(unsaved_limit, OK, "settings-not-saved node=n3", \
      report(n3, "unsaved-harmful=maxmemory is 5 instead of 9")) \
    X(unsaved_frequency, OK, "files-differ node=n3", \
      report(n3, "unsaved-harmful=\nunsaved-harmless=hz is 10 instead of 20")) \
    X(edited_limit, OK, "edits-not-applied node=n3", \
      report(n3, "unsaved-harmful=\npending-edits=maxmemory is 5 instead of 9")) \
    X(unsaved_user_twice, OK, "users-not-saved node=n2 | users-not-saved node=n3", \
      report(n2, "unsaved-users=app"); report(n3, "unsaved-users=app vault")) \
    X(unsaved_similar_users, OK, "users-not-saved node=n2 | users-not-saved node=n3", \
      report(n2, "unsaved-users=app"); report(n3, "unsaved-users=app2")) \
    X(running_settings, OK, "running-config-differs node=n3", \
      differ(n3, REPORT_GROUP_HARMLESS, "hz is 9 instead of 10")) \
    X(users_unknown, OK, "comparison-incomplete node=n3 'parts=ACL users'", \
      n3->redis.comparison.unknown = REPORT_UNKNOWN_USERS) \
    X(settings, OK, "setting-mismatch 'line=maxmemory 0'", report(n3, "same.maxmemory=2gb")) \
    /* Neither Redis's user nor another node may choose what root is advised to run. */ \
    X(hostile_path, DEGRADED, "start-would-fail config=", \
      report(n3, "start=x\nbind=';id;'\nconfig=/etc/cron.d/redis")) \
    X(hostile_setting, DEGRADED, "config-drift line=", \
      report_reason("restart", DRIFT("loadmodule", "/x.so")); report(n3, "config-modified=0")) \
    X(hostile_tag, DEGRADED, "config-drift node=n3 resource=redis", \
      report(n3, "restart=[config-drift setting=dir value=/$(id) node=n1 resource=x] y")) \
    X(hostile_acl, DEGRADED, "acl-missing rule=", report_reason("permission", NO_ACL("x", "+@all"))) \
    X(hostile_cli, DEGRADED, "peer-unreachable program=redis-cli", \
      report(n3, "peer.n1=silent h 6379\ncli=id;")) \
    X(hostile_names, OK, "", report(n3, "unit.ssh;id=active\nrisk=id\nfix=id"))
// clang-format on

struct scenario {
    const char *name;
    void (*prepare)(void);
    enum service_state state;
    const char *findings;
};

#define DEFINE_STATUS(name, state, findings, ...)                                                  \
    static void name(void)                                                                         \
    {                                                                                              \
        __VA_ARGS__;                                                                               \
    }
#define DEFINE_CHECK(name, state, findings, ...)                                                   \
    static void name(void)                                                                         \
    {                                                                                              \
        add_check_facts();                                                                         \
        __VA_ARGS__;                                                                               \
    }
#define LIST_SCENARIO(name, state, findings, ...) {#name, name, SERVICE_##state, findings},

STATUS_SCENARIOS(DEFINE_STATUS)
CHECK_SCENARIOS(DEFINE_CHECK)

static const struct scenario scenarios[] = {STATUS_SCENARIOS(LIST_SCENARIO)
                                                CHECK_SCENARIOS(LIST_SCENARIO)};

#endif
