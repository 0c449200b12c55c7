// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The first line of redis-ha in each state of a cluster: whoever reads no more than that must not
 * be misled. And the JSON, to the letter.
 */
#include "cli/judge.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
// cmocka wants setjmp, stdarg and stddef before it
#include <cmocka.h>

#include "common/state_file.h"
#include "lib/base/util.h"
#include <errno.h>
#include <string.h>

#define NOW_S 1000000000 /* Sep 09 2001, 01:46:40 UTC */

static struct facts facts;
static struct facts_node *n1 = &facts.nodes[0], *n2 = &facts.nodes[1], *n3 = &facts.nodes[2];

/* n2 leads, n1 and n3 follow it, with Sentinel, HAProxy and an address. Asked on n1. */
static void begin(void)
{
    static const char *const names[] = {"n1", "n2", "n3"};

    facts = (struct facts){
        .resource = "redis",
        .clone = "redis-clone",
        .sentinel = "sentinel-clone",
        .here = "n1",
        .now_s = NOW_S,
        .in_cluster = true,
        .corosync_runs = true,
        .reaches_primary = true,
        .led = true,
        .quorate = true,
        .managed = true,
        .node_count = 3,
        .endpoint_count = 1,
        .endpoints = {{.id = "floating-ip", .ip = "192.0.2.10", .node = "n2", .is_sure = true}}};
    facts.report =
        (struct report){.resource = "redis", .node = "n1", .primary = "n2", .saw_end = true};
    for (size_t i = 0; i < 3; i++) {
        struct facts_node *node = &facts.nodes[i];

        *node = (struct facts_node){.has_redis = true,
                                    .is_heard = true,
                                    .is_listed = true,
                                    .online = true,
                                    .promoted = i == 1,
                                    .sentinel = "ok",
                                    .haproxy = "up",
                                    .named = "n2",
                                    .redis = {.presence = REPORT_PRESENT,
                                              .status = PROTOCOL_STATUS_REPLICA,
                                              .since_s = NOW_S - 5000,
                                              .epoch = 7,
                                              .offset = 1000,
                                              .priority = 100,
                                              .host = "192.0.2.12",
                                              .port = 6379}};
        snprintf(node->name, sizeof(node->name), "%s", names[i]);
        snprintf(node->redis.name, sizeof(node->redis.name), "%s", names[i]);
    }
    n2->redis.status = PROTOCOL_STATUS_PRIMARY;
}

/* As the gathering leaves them. */
static void put_nodes_into_report(void)
{
    facts.report.node_count = facts.watch == FACTS_ANSWERS ? facts.node_count : 0;
    for (size_t i = 0; i < facts.report.node_count; i++)
        facts.report.nodes[i] = facts.nodes[i].redis;
}

/* ---- states ---- */

static void all_is_well(void)
{
}

/* Pacemaker is held, and the crashed primary was started by hand, with older data. */
static void a_stray_waits(void)
{
    facts.managed = false;
    facts.maintained = true;
    facts.report.state = REPORT_ELECTING;
    facts.report.down_since_s = NOW_S - 130;
    facts.report.primary[0] = '\0';
    n1->redis.status = n3->redis.status = PROTOCOL_STATUS_SEALED;
    n2->redis.status = PROTOCOL_STATUS_PAUSED;
}

static void a_stray_beside_the_primary(void)
{
    facts.managed = false;
    n3->redis.status = PROTOCOL_STATUS_PAUSED;
}

static void a_replica_is_cut_off_from_the_primary(void)
{
    n3->redis.status = PROTOCOL_STATUS_DISCONNECTED;
}

static void asked_there(void)
{
    n1->redis.status = PROTOCOL_STATUS_DISCONNECTED;
    facts.reaches_primary = false;
}

static void a_replica_is_off(void)
{
    n3->redis.presence = REPORT_OFFLINE;
    n3->online = false;
}

static void the_primary_is_alone(void)
{
    n1->redis.presence = n3->redis.presence = REPORT_SILENT;
}

static void a_server_that_never_had_a_replica(void)
{
    facts.node_count = 2;
    n1->has_redis = false;
}

static void the_primary_hangs(void)
{
    n2->redis.hangs = true;
}

static void the_primary_has_just_begun_to_hang(void)
{
    snprintf(facts.here, sizeof(facts.here), "n2");
    facts.reaches_primary = false;
}

static void the_primary_has_just_lost_its_power(void)
{
    facts.reaches_primary = false;
}

static void the_primary_may_not_write(void)
{
    n2->redis.status = PROTOCOL_STATUS_PAUSED;
}

static void a_server_takes_over(void)
{
    facts.report.state = REPORT_ELECTING;
    facts.report.primary[0] = '\0';
    facts.report.down_since_s = NOW_S - 2;
    n1->redis.status = n3->redis.status = PROTOCOL_STATUS_SEALED;
}

static void nobody_has_taken_over(void)
{
    a_server_takes_over();
    facts.report.down_since_s = NOW_S - 130;
}

static void rules_let_nobody_take_over(void)
{
    a_server_takes_over();
    facts.plan = (struct facts_plan){
        .is_known = true, .rules = "no-lead", .ahead = "vip", .may_follow = true};
}

static void redis_needs_what_is_switched_off(void)
{
    rules_let_nobody_take_over();
    facts.plan.ahead_is_off = facts.plan.ahead_is_disabled = true;
}

static void a_backup_is_restored(void)
{
    a_server_takes_over();
    snprintf(facts.locked_by, sizeof(facts.locked_by), "n1");
}

static void nobody_may_take_over(void)
{
    a_server_takes_over();
    facts.managed = false;
}

static void the_lost_primary_is_being_fenced(void)
{
    a_server_takes_over();
    n2->unclean = true;
}

static void the_last_primary_does_not_come_back(void)
{
    a_server_takes_over();
    facts.report.state = REPORT_BLOCKED;
    facts.report.reason = RANK_REASON_HOLDER_ABSENT;
    facts.report.down_since_s = NOW_S - 1500;
    n2->redis.presence = REPORT_OFFLINE;
    n2->redis.awaited = true;
}

/* After a power failure of all: the nodes had noted some seconds before that it took writes. */
static void nobody_saw_the_last_writes(void)
{
    the_last_primary_does_not_come_back();
    facts.report.saw_end = false;
}

/* Its files are damaged, or Redis refuses a line of redis.conf. */
static void the_last_primary_does_not_start(void)
{
    the_last_primary_does_not_come_back();
    n2->redis.presence = REPORT_SILENT;
    snprintf(n2->redis_trouble.why, sizeof(n2->redis_trouble.why), "move the files away");
}

static void the_last_primary_is_banned(void)
{
    the_last_primary_does_not_start();
    n2->redis_trouble.why[0] = '\0';
    facts.plan = (struct facts_plan){.is_known = true, .node = "n2", .rules = "cli-ban-2"};
}

static void a_replica_is_banned(void)
{
    n3->redis.presence = REPORT_SILENT;
    facts.plan = (struct facts_plan){.is_known = true, .node = "n3", .rules = "cli-ban-3"};
}

static void a_replica_starts(void)
{
    n3->redis.presence = REPORT_SILENT;
    facts.plan = (struct facts_plan){.is_known = true, .node = "n3", .comes = true};
}

static void a_node_stops(void)
{
    n3->redis.presence = REPORT_SILENT;
    n3->leaves = true;
}

static void a_node_starts(void)
{
    n3->redis.presence = REPORT_SILENT;
    n3->joins = true;
}

static void the_primary_cuts_copies_off(void)
{
    n3->redis.status = PROTOCOL_STATUS_SYNCING;
    n2->redis_trouble = (struct facts_trouble){
        .why = "set `client-output-buffer-limit replica 64mb`", .lasts = true};
}

static void full_copies_fail(void)
{
    n3->redis.status = PROTOCOL_STATUS_SEALED;
    n3->redis_trouble =
        (struct facts_trouble){.why = "x. Redis says: No space left on device", .lasts = true};
}

static void a_replica_is_too_old(void)
{
    n3->redis.status = PROTOCOL_STATUS_SYNCING;
    n3->redis_trouble = (struct facts_trouble){
        .why = "x. Redis says: Can't handle RDB format version 11", .lasts = true};
}

static void nobody_knows_whose_data_are_the_newest(void)
{
    the_last_primary_does_not_come_back();
    facts.report.reason = RANK_REASON_NO_POSITION;
    n2->redis.awaited = false;
    n1->redis.awaited = n3->redis.awaited = true;
}

static void files_are_missing(void)
{
    the_last_primary_does_not_come_back();
    facts.report.reason = RANK_REASON_FILES_MISSING;
    n2->redis.presence = REPORT_PRESENT;
}

static void their_directory_is_known(void)
{
    files_are_missing();
    snprintf(n2->redis_trouble.why, sizeof(n2->redis_trouble.why),
             "[data-files-missing dir=/var/lib/redis] no primary");
}

static void the_database_is_empty(void)
{
    facts.report.promotions[facts.report.promotion_count++] =
        (struct report_promotion){.when_s = NOW_S - 20,
                                  .to = "n2",
                                  .from = "n1",
                                  .cause = REDIS_CAUSE_STARTED,
                                  .keys_before = 2001,
                                  .lost = -1};
}

/* All had been off, and the last file was two minutes old. */
static void two_minutes_are_lost(void)
{
    the_database_is_empty();
    facts.report.promotions[0].keys = 1990;
    facts.report.promotions[0].lost = 168000;
    facts.report.promotions[0].until_s = NOW_S - 160;
    facts.report.promotions[0].last_s = NOW_S - 40;
}

static void a_backup_has_some_of_them(void)
{
    two_minutes_are_lost();
    facts.backup_s = NOW_S - 100;
}

/* FLUSHALL saves an empty file. */
static void all_since_a_flush_is_lost(void)
{
    two_minutes_are_lost();
    facts.report.promotions[0].keys = 0;
}

/* An append only file has no time. */
static void nobody_knows_since_when(void)
{
    two_minutes_are_lost();
    facts.report.promotions[0].until_s = 0;
}

static void the_lost_primary_had_more(void)
{
    two_minutes_are_lost();
    facts.report.promotions[0].cause = REDIS_CAUSE_LOST;
    facts.report.promotions[0].until_s = NOW_S - 40;
    n1->redis.presence = REPORT_OFFLINE;
    n1->redis.epoch = 6;
}

static void this_node_is_cut_off(void)
{
    facts.report.state = REPORT_NO_QUORUM;
    facts.report.primary[0] = '\0';
    n1->redis.status = PROTOCOL_STATUS_SEALED;
}

static void corosync_has_died_here(void)
{
    this_node_is_cut_off();
    facts.corosync_runs = false;
    facts.pacemaker = FACTS_ABSENT;
}

static void a_sentinel_lags(void)
{
    snprintf(n3->named, sizeof(n3->named), "n1");
}

static void an_haproxy_sees_no_server(void)
{
    snprintf(n3->haproxy, sizeof(n3->haproxy), "degraded");
}

static void an_haproxy_takes_a_replica_for_the_primary(void)
{
    strcpy(facts.haproxy, "haproxy");
    facts.nodes[2].haproxy_trouble =
        (struct facts_trouble){.why = "set the parameter backend=writes", .lasts = true};
}

static void a_sentinel_has_failed_for_good(void)
{
    *n3->sentinel = *n3->named = '\0';
    n3->sentinel_trouble = (struct facts_trouble){.why = "no answer in time"};
}

static void an_haproxy_has_a_bad_file(void)
{
    n3->haproxy_trouble = (struct facts_trouble){.why = "haproxy.cfg:10", .lasts = true};
}

/* Its monitor looked during the outage, and will look again. */
static void an_haproxy_saw_no_server(void)
{
    snprintf(n3->haproxy, sizeof(n3->haproxy), "up");
    n3->haproxy_trouble =
        (struct facts_trouble){.why = "no usable server in writes: 0 of 3", .lasts = true};
}

static void bans_would_let_nobody_take_over(void)
{
    facts.plan = (struct facts_plan){.is_known = true, .is_for_loss = true, .rules = "cli-ban-n1"};
}

static void a_fence_device_is_disabled(void)
{
    strcpy(n3->device, "fence-n3");
}

static void no_haproxy_sees_a_server(void)
{
    for (size_t i = 0; i < 3; i++)
        snprintf(facts.nodes[i].haproxy, sizeof(n1->haproxy), "degraded");
}

static void its_check_expects_another_answer(void)
{
    no_haproxy_sees_a_server();
    strcpy(facts.check_says, "L7RSP for writes/n2 at 192.0.2.12:6379: no 'role:primary'");
}

static void its_check_gets_no_connection(void)
{
    no_haproxy_sees_a_server();
    strcpy(facts.check_says, "L4TOUT for writes/n2 at 192.0.2.12:6379: at step 1");
}

static void the_haproxy_of_the_address_sees_no_server(void)
{
    snprintf(n2->haproxy, sizeof(n2->haproxy), "degraded");
}

static void the_address_is_down(void)
{
    facts.endpoints[0].node[0] = '\0';
}

static void the_address_moves(void)
{
    the_address_is_down();
    facts.endpoints[0].is_sure = false;
}

/* It follows the primary, and another agent than IPaddr2 keeps it. */
static void the_agent_of_the_address_fails(void)
{
    facts.endpoints[0] = (struct facts_endpoint){.id = "floating-ip",
                                                 .is_sure = true,
                                                 .follows_role = true,
                                                 .failed = "start on n2",
                                                 .why = "UnauthorizedOperation (ec2:ReplaceRoute)"};
}

static void the_address_is_with_a_replica(void)
{
    facts.endpoints[0].follows_role = true;
    snprintf(facts.endpoints[0].node, sizeof(facts.endpoints[0].node), "n1");
}

static void one_of_two_ways_is_down(void)
{
    facts.endpoints[facts.endpoint_count++] = facts.endpoints[0];
    snprintf(facts.endpoints[1].id, sizeof(facts.endpoints[1].id), "second-ip");
    facts.endpoints[1].node[0] = '\0';
}

static void add_try(const char *node, int error, uint64_t open_s)
{
    struct report_endpoint_probe *way = &facts.report.endpoints[facts.report.endpoint_count++];

    *way = (struct report_endpoint_probe){
        .host = "192.0.2.10", .port = 6379, .error = error, .open_s = open_s};
    snprintf(way->node, sizeof(way->node), "%s", node);
}

static void a_firewall_is_between_the_nodes_alone(void)
{
    facts.reaches_primary = false;
    facts.has_tried = true;
    add_try("n3", 0, NOW_S);
}

static void two_nodes_do_not_come_through(void)
{
    add_try("n1", ETIMEDOUT, NOW_S - 70);
    add_try("n3", EHOSTUNREACH, NOW_S - 60);
}

static void nor_is_the_primary_reached(void)
{
    two_nodes_do_not_come_through();
    facts.reaches_primary = false;
}

static void one_node_does_not_come_through(void)
{
    add_try("n1", ETIMEDOUT, NOW_S - 70);
}

static void another_port_is_open(void)
{
    two_nodes_do_not_come_through();
    add_try("n1", 0, NOW_S);
    facts.report.endpoints[facts.report.endpoint_count - 1].port = 6380;
}

/* The other node has just booted, and never came to that port. */
static void one_node_comes_to_one_port_alone(void)
{
    one_node_does_not_come_through();
    add_try("n1", 0, NOW_S);
    facts.report.endpoints[facts.report.endpoint_count - 1].port = 6380;
}

/* From its own node, where no firewall is between. */
static void the_address_reaches_itself(void)
{
    two_nodes_do_not_come_through();
    add_try("n2", 0, NOW_S);
}

static void another_does(void)
{
    one_node_does_not_come_through();
    add_try("n3", 0, NOW_S);
}

static void redis_does_not_listen_at_the_address(void)
{
    facts.endpoints[0].follows_role = true;
    add_try("n1", ECONNREFUSED, 0);
    add_try("n2", ECONNREFUSED, 0);
}

static void nobody_ever_came_through(void)
{
    add_try("n1", ETIMEDOUT, 0);
    add_try("n3", ETIMEDOUT, 0);
}

static void no_haproxy_starts(void)
{
    for_each_node (node, &facts)
        snprintf(node->haproxy, sizeof(node->haproxy), "down");
    n3->haproxy_trouble = (struct facts_trouble){.why = "haproxy.cfg:9: add `transparent`"};
}

static void one_haproxy_does_not_start(void)
{
    snprintf(n3->haproxy, sizeof(n3->haproxy), "down");
    n3->haproxy_trouble = (struct facts_trouble){.why = "haproxy.cfg:9: add `transparent`"};
}

static void the_primary_is_full_of_clients(void)
{
    no_haproxy_sees_a_server();
    n2->redis_trouble =
        (struct facts_trouble){.why = "[maxclients-reached] port 6379", .lasts = true};
}

static void haproxy_is_full_of_clients(void)
{
    two_nodes_do_not_come_through();
    n2->haproxy_trouble =
        (struct facts_trouble){.why = "[haproxy-maxconn-reached] maxconn 20", .lasts = true};
}

/* That is not why. */
static void haproxy_has_a_bad_file_behind_a_firewall(void)
{
    two_nodes_do_not_come_through();
    n2->haproxy_trouble = (struct facts_trouble){.why = "haproxy.cfg:10", .lasts = true};
}

static void the_address_is_banned(void)
{
    the_address_is_down();
    facts.plan = (struct facts_plan){.is_known = true, .way = "floating-ip", .rules = "cli-ban"};
}

static void the_address_is_locked(void)
{
    the_address_is_down();
    snprintf(facts.endpoints[0].lock, sizeof(facts.endpoints[0].lock), "n3");
}

static void the_address_is_tied_wrongly(void)
{
    the_address_is_with_a_replica();
    facts.plan = (struct facts_plan){.is_known = true, .way = "floating-ip", .node = "n2"};
}

static void the_address_is_about_to_follow(void)
{
    the_address_is_tied_wrongly();
    facts.plan.comes = true;
}

static void nobody_manages_the_address(void)
{
    the_address_is_tied_wrongly();
    facts.endpoints[0].unmanaged = true;
}

static void a_node_is_not_healthy(void)
{
    n3->redis.presence = REPORT_SILENT;
    n3->is_red = true;
}

static void the_newest_data_are_behind_another_password(void)
{
    the_last_primary_does_not_come_back();
    facts.report.reason = RANK_REASON_AHEAD;
    n2->redis_trouble = (struct facts_trouble){.why = "its password is not known", .lasts = true};
}

static void pacemaker_hangs(void)
{
    facts.pacemaker = FACTS_SILENT;
}

static void nothing_is_managed(void)
{
    facts.managed = false;
}

static void a_node_that_votes_is_off(void)
{
    facts.nodes[facts.node_count++] = (struct facts_node){.name = "n4", .is_listed = true};
}

/* It has no redis-watch. */
static void asked_on_a_node_that_votes(void)
{
    snprintf(facts.here, sizeof(facts.here), "n4");
    facts.watch = FACTS_ABSENT;
    facts.report = (struct report){0};
    for (size_t i = 0; i < 3; i++)
        facts.nodes[i].is_heard = false;
}

static void nobody_leads_as_seen_from_there(void)
{
    asked_on_a_node_that_votes();
    n2->redis.status = PROTOCOL_STATUS_DOWN;
}

/* A new cluster, or all nodes have booted. */
static void redis_starts_everywhere(void)
{
    asked_on_a_node_that_votes();
    for (size_t i = 0; i < 3; i++)
        facts.nodes[i].redis.status = PROTOCOL_STATUS_DOWN;
    n2->promoted = false;
    facts.plan = (struct facts_plan){.is_known = true, .comes = true};
}

static void a_server_runs_already(void)
{
    redis_starts_everywhere();
    n3->runs = true;
}

static void nobody_starts_it(void)
{
    redis_starts_everywhere();
    facts.plan.comes = false;
}

static void a_node_that_comes_back(void)
{
    asked_on_a_node_that_votes();
    facts.led = facts.quorate = false;
}

static void a_node_that_votes_is_cut_off(void)
{
    asked_on_a_node_that_votes();
    facts.quorate = false;
}

static void an_operator_switched_it_off(void)
{
    nobody_leads_as_seen_from_there();
    facts.disabled = true;
}

static void nothing_runs_here(void)
{
    asked_on_a_node_that_votes();
    facts.pacemaker = FACTS_ABSENT;
    facts.corosync_runs = false;
}

static void no_cluster(void)
{
    nothing_runs_here();
    facts.in_cluster = false;
    facts.node_count = 0;
}

static void no_right_to_ask(void)
{
    nothing_runs_here();
    facts.watch = FACTS_REFUSED;
}

#define NAMED(change) #change, change

static const struct {
    const char *name;
    void (*change)(void);
    enum verdict_state state;
    const char *line;
} states[] = {
    {NAMED(all_is_well), VERDICT_OK, "Clients can write. Primary: n2. 2 of 2 replicas follow it."},
    {NAMED(a_stray_waits), VERDICT_DOWN,
     "Nobody takes writes since 01:44:30 (2 min). Pacemaker promotes nobody."},
    {NAMED(a_stray_beside_the_primary), VERDICT_DEGRADED,
     "Clients can write. Primary: n2. Only 1 of 2 replicas follows it."},
    {NAMED(a_replica_is_cut_off_from_the_primary), VERDICT_DEGRADED,
     "Clients can write. Primary: n2. Only 1 of 2 replicas follows it."},
    {NAMED(asked_there), VERDICT_DEGRADED,
     "Clients can write. Primary: n2. Only 1 of 2 replicas follows it."},
    {NAMED(a_replica_is_off), VERDICT_DEGRADED,
     "Clients can write. Primary: n2. Only 1 of 2 replicas follows it."},
    {NAMED(the_primary_is_alone), VERDICT_DEGRADED,
     "Clients can write. Primary: n2. No replica follows it."},
    {NAMED(a_server_that_never_had_a_replica), VERDICT_OK,
     "Clients can write. Primary: n2. It has no replica."},
    {NAMED(the_primary_hangs), VERDICT_DOWN, "Redis on n2, the primary, gives no answer."},
    {NAMED(the_primary_has_just_begun_to_hang), VERDICT_UNKNOWN,
     "Redis on n2, the primary, gives no answer."},
    {NAMED(the_primary_has_just_lost_its_power), VERDICT_UNKNOWN,
     "Redis on n2, the primary, cannot be reached from n1."},
    {NAMED(a_firewall_is_between_the_nodes_alone), VERDICT_OK,
     "Clients can write. Primary: n2. 2 of 2 replicas follow it."},
    {NAMED(the_primary_may_not_write), VERDICT_DOWN,
     "n2 is the primary, and takes no writes since 00:23:20."},
    {NAMED(a_server_takes_over), VERDICT_DOWN,
     "Nobody takes writes since 01:46:38 (2 s). Another is being chosen."},
    {NAMED(nobody_has_taken_over), VERDICT_DOWN,
     "Nobody takes writes since 01:44:30 (2 min). No server is promoted."},
    {NAMED(rules_let_nobody_take_over), VERDICT_DOWN,
     "Nobody takes writes since 01:46:38 (2 s). No server may be promoted."},
    {NAMED(nobody_may_take_over), VERDICT_DOWN,
     "Nobody takes writes since 01:46:38 (2 s). Pacemaker promotes nobody."},
    {NAMED(a_backup_is_restored), VERDICT_DOWN,
     "Nobody takes writes since 01:46:38 (2 s). redis-ha is at work on n1."},
    {NAMED(the_lost_primary_is_being_fenced), VERDICT_DOWN,
     "Nobody takes writes since 01:46:38 (2 s). n2 is being fenced."},
    {NAMED(the_last_primary_does_not_come_back), VERDICT_DOWN,
     "Nobody takes writes since 01:21:40 (25 min). All wait for n2."},
    {NAMED(nobody_saw_the_last_writes), VERDICT_DOWN,
     "Nobody takes writes since 01:21:40 or later. All wait for n2."},
    {NAMED(nobody_knows_whose_data_are_the_newest), VERDICT_DOWN,
     "Nobody takes writes since 01:21:40 (25 min). All wait for you."},
    {NAMED(files_are_missing), VERDICT_DOWN,
     "Nobody takes writes since 01:21:40 (25 min). All wait for you."},
    {NAMED(the_database_is_empty), VERDICT_DEGRADED,
     "Clients can write. The database is EMPTY since 01:46:20."},
    {NAMED(two_minutes_are_lost), VERDICT_OK,
     "Clients can write. Primary: n2. 2 of 2 replicas follow it."},
    {NAMED(a_backup_has_some_of_them), VERDICT_OK,
     "Clients can write. Primary: n2. 2 of 2 replicas follow it."},
    {NAMED(the_lost_primary_had_more), VERDICT_DEGRADED,
     "Clients can write. Primary: n2. Only 1 of 2 replicas follows it."},
    {NAMED(this_node_is_cut_off), VERDICT_UNKNOWN,
     "n1 is cut off since 00:23:20. It takes no writes."},
    {NAMED(corosync_has_died_here), VERDICT_UNKNOWN,
     "n1 is cut off since 00:23:20. It takes no writes."},
    {NAMED(a_sentinel_lags), VERDICT_DEGRADED,
     "Clients can write to n2, but the Sentinel on n3 sends them to n1."},
    {NAMED(an_haproxy_sees_no_server), VERDICT_DEGRADED,
     "Clients can write to n2, but HAProxy on n3 serves no clients."},
    {NAMED(an_haproxy_takes_a_replica_for_the_primary), VERDICT_DEGRADED,
     "n2 takes writes, but HAProxy may send them to a replica."},
    {NAMED(a_sentinel_has_failed_for_good), VERDICT_DEGRADED,
     "Clients can write to n2, but the Sentinel on n3 is down."},
    {NAMED(an_haproxy_has_a_bad_file), VERDICT_DEGRADED,
     "Clients can write to n2, but HAProxy on n3 needs a look."},
    {NAMED(an_haproxy_saw_no_server), VERDICT_OK,
     "Clients can write. Primary: n2. 2 of 2 replicas follow it."},
    {NAMED(no_haproxy_sees_a_server), VERDICT_DOWN,
     "n2 takes writes, but no HAProxy lets clients through."},
    {NAMED(the_haproxy_of_the_address_sees_no_server), VERDICT_DOWN,
     "Clients cannot write to n2: HAProxy on n2 serves no clients."},
    {NAMED(the_address_is_down), VERDICT_DOWN,
     "Clients cannot write to n2: floating-ip is stopped."},
    {NAMED(the_address_moves), VERDICT_UNKNOWN,
     "n2 takes writes. The clients' 192.0.2.10 may be moving."},
    {NAMED(the_agent_of_the_address_fails), VERDICT_DOWN,
     "Clients cannot write to n2: floating-ip is stopped there."},
    {NAMED(the_address_is_with_a_replica), VERDICT_DOWN,
     "Clients cannot write to n2: 192.0.2.10 is on n1."},
    {NAMED(one_of_two_ways_is_down), VERDICT_DEGRADED,
     "Clients can write to n2, but second-ip is stopped."},
    {NAMED(two_nodes_do_not_come_through), VERDICT_DOWN,
     "Clients cannot write to n2: nobody reaches 192.0.2.10."},
    {NAMED(redis_does_not_listen_at_the_address), VERDICT_DOWN,
     "Clients cannot write to n2: nobody listens at 192.0.2.10."},
    {NAMED(nor_is_the_primary_reached), VERDICT_DOWN,
     "Clients cannot write to n2: nobody reaches 192.0.2.10."},
    {NAMED(one_node_does_not_come_through), VERDICT_UNKNOWN,
     "n2 takes writes, but n1 does not reach 192.0.2.10."},
    {NAMED(another_port_is_open), VERDICT_DEGRADED,
     "Some clients cannot write to n2: nobody reaches 192.0.2.10:6379."},
    {NAMED(one_node_comes_to_one_port_alone), VERDICT_DEGRADED,
     "Some clients cannot write to n2: nobody reaches 192.0.2.10:6379."},
    {NAMED(the_address_reaches_itself), VERDICT_DOWN,
     "Clients cannot write to n2: nobody reaches 192.0.2.10."},
    {NAMED(another_does), VERDICT_OK, "Clients can write. Primary: n2. 2 of 2 replicas follow it."},
    {NAMED(nobody_ever_came_through), VERDICT_OK,
     "Clients can write. Primary: n2. 2 of 2 replicas follow it."},
    {NAMED(pacemaker_hangs), VERDICT_DEGRADED,
     "Clients can write to n2, but Pacemaker on n1 gives no answer."},
    {NAMED(bans_would_let_nobody_take_over), VERDICT_DEGRADED,
     "Clients can write to n2, but constraints would let nobody take over."},
    {NAMED(a_fence_device_is_disabled), VERDICT_DEGRADED,
     "Clients can write to n2, but nothing would fence n3."},
    {NAMED(nothing_is_managed), VERDICT_DEGRADED,
     "Clients can write to n2, but nobody would take over from it."},
    {NAMED(a_node_that_votes_is_off), VERDICT_DEGRADED,
     "Clients can write to n2, but n4, which votes, is off."},
    {NAMED(asked_on_a_node_that_votes), VERDICT_OK,
     "Clients can write. Primary: n2. 2 of 2 replicas follow it."},
    {NAMED(nobody_leads_as_seen_from_there), VERDICT_DOWN,
     "Nobody is the primary, as far as Pacemaker knows."},
    {NAMED(redis_starts_everywhere), VERDICT_DOWN, "Nobody is the primary yet: Redis is starting."},
    {NAMED(a_server_runs_already), VERDICT_DOWN,
     "Nobody is the primary, as far as Pacemaker knows."},
    {NAMED(nobody_starts_it), VERDICT_DOWN, "Nobody is the primary, as far as Pacemaker knows."},
    {NAMED(a_node_that_comes_back), VERDICT_UNKNOWN,
     "Pacemaker is starting on n4. Ask another node."},
    {NAMED(a_node_that_votes_is_cut_off), VERDICT_UNKNOWN, "n4 is cut off. It takes no writes."},
    {NAMED(an_operator_switched_it_off), VERDICT_DOWN, "Redis is switched off on all nodes."},
    {NAMED(nothing_runs_here), VERDICT_UNKNOWN, "corosync does not run on n4. Ask another node."},
    {NAMED(no_cluster), VERDICT_UNKNOWN, "n4 is in no cluster."},
    {NAMED(no_right_to_ask), VERDICT_UNKNOWN, "This user may not ask."},
};

static void the_first_line_of_each_state(void **unused)
{
    for (size_t i = 0; i < ARRAY_SIZE(states); i++) {
        struct verdict verdict = {0};

        begin();
        states[i].change();
        put_nodes_into_report();
        judge(&facts, &verdict);
        if (verdict.state != states[i].state || !str_eq(verdict.headline, states[i].line))
            fail_msg("%s: %s %s", states[i].name, verdict_names[verdict.state], verdict.headline);
    }
}

static void a_server_that_somebody_else_started_is_named(void **unused)
{
    static void (*const changes[])(void) = {a_stray_waits, a_stray_beside_the_primary};
    static const char *const names[] = {"Redis on n2 as", "Redis on n3 as"};

    for (size_t i = 0; i < ARRAY_SIZE(changes); i++) {
        struct verdict verdict = {0};

        begin();
        changes[i]();
        put_nodes_into_report();
        judge(&facts, &verdict);
        assert_string_equal(verdict.said[0].label, "Mind");
        assert_non_null(strstr(verdict.said[0].text, names[i]));
    }
}

static void nobody_is_said_to_have_started_a_primary_that_hangs(void **unused)
{
    struct verdict verdict = {0};

    begin();
    a_stray_waits();
    n2->redis.hangs = true;
    put_nodes_into_report();
    judge(&facts, &verdict);
    assert_string_equal(verdict.said[0].label, "Why");
}

static void nothing_is_wider_than_the_terminal(void **unused)
{
    for (size_t i = 0; i < ARRAY_SIZE(states); i++) {
        struct verdict verdict = {0};
        cleanup_free char *text = NULL;
        char *state = NULL;
        size_t size;
        FILE *out = open_memstream(&text, &size);

        begin();
        states[i].change();
        put_nodes_into_report();
        judge(&facts, &verdict);
        print_headline(out, &verdict, "");
        print_details(out, &facts, &verdict);
        print_all(out, &facts);
        assert_int_equal(fclose(out), 0);
        for (char *line = strtok_r(text, "\n", &state); line; line = strtok_r(NULL, "\n", &state)) {
            if (strlen(line) > 80)
                fail_msg("%s: %zu columns: %s", states[i].name, strlen(line), line);
        }
    }
}

/* Where no redis-watch answers, too. */
static void whoever_reads_that_nobody_leads_knows_what_to_do(void **unused)
{
    static const struct {
        void (*change)(void);
        const char *remedy, *where;
    } remedies[] = {
        {redis_starts_everywhere, "Ask again in 10 s.", COMMAND "ssh n1 redis-ha"},
        {a_server_runs_already, "Ask there, or see why: crm_mon -1rf", COMMAND "ssh n3 redis-ha"},
        {nobody_starts_it, "Ask there, or see why: crm_mon -1rf", COMMAND "ssh n1 redis-ha"},
        {a_node_that_comes_back, "If all nodes are starting, ask again in 10 s.",
         COMMAND "ssh n1 redis-ha"},
    };

    for (size_t i = 0; i < ARRAY_SIZE(remedies); i++) {
        struct verdict verdict = {0};
        bool has_remedy = false, has_place = false;

        begin();
        remedies[i].change();
        put_nodes_into_report();
        judge(&facts, &verdict);
        for (size_t j = 0; j < verdict.said_count; j++) {
            const char *label = verdict.said[j].label, *text = verdict.said[j].text;

            has_remedy =
                has_remedy || (str_eq(label, "Do now") && str_eq(text, remedies[i].remedy));
            has_place =
                has_place || (str_eq(label, "Ask there") && str_eq(text, remedies[i].where));
        }
        if (!has_remedy || !has_place)
            fail_msg("no %s", has_remedy ? remedies[i].where : remedies[i].remedy);
    }
}

static void nobody_waits_for_what_will_not_come(void **unused)
{
    struct verdict verdict = {0};

    begin();
    n3->redis.status = PROTOCOL_STATUS_SEALED; /* since long */
    put_nodes_into_report();
    judge(&facts, &verdict);
    assert_true(verdict.said_count > 0);
    for (size_t i = 0; i < verdict.said_count; i++)
        assert_null(strstr(verdict.said[i].text, "Nothing"));
}

/* Somebody always knew it: the servers' logs, or Pacemaker. */
static void the_true_cause_is_on_the_first_screen(void **unused)
{
    static const struct {
        const char *name;
        void (*change)(void);
        const char *cause, *remedy; /* cause NULL: none is known */
    } causes[] = {
        {NAMED(the_last_primary_does_not_start), "Redis does not run on n2: move the files away",
         "Then: " COMMAND "pcs resource cleanup redis-clone"},
        {NAMED(the_last_primary_is_banned), "Constraints keep Redis off n2.",
         "pcs constraint delete cli-ban-2"},
        {NAMED(a_replica_is_banned), "Constraints keep Redis off n3.",
         "pcs constraint delete cli-ban-3"},
        {NAMED(rules_let_nobody_take_over), "Constraints keep the role of primary off",
         "pcs constraint colocation add vip with Promoted redis-clone"},
        {NAMED(redis_needs_what_is_switched_off),
         "By a constraint Redis needs vip, and that is switched off.", "pcs resource enable vip"},
        {NAMED(a_replica_starts), "Redis on n3 is starting.", "Ask again in 10 s."},
        {NAMED(a_node_starts), "n3 is starting.", "Ask again in 10 s."},
        {NAMED(a_node_stops), "n3 is stopping", "on n3: " COMMAND "systemctl start pacemaker"},
        {NAMED(the_primary_cuts_copies_off), "n2 cuts it off",
         "On n2, set `client-output-buffer-limit replica 64mb 64mb 60` by CONFIG SET"},
        {NAMED(full_copies_fail), "No space left on device", "Put that right on n3"},
        {NAMED(a_replica_is_too_old), "Can't handle RDB format version 11",
         "Install the primary's version of Redis on n3"},
        {NAMED(files_are_missing), "The files of n2 held more", "Is their volume mounted on n2?"},
        {NAMED(their_directory_is_known), "The files of n2 held more",
         "Is the volume of /var/lib/redis mounted on n2?"},
        {NAMED(the_newest_data_are_behind_another_password), "It has newer data",
         "on n2: its password is not known"},
        {NAMED(a_node_is_not_healthy), "The health of n3 is red", "grep '#health'"},
        {NAMED(no_haproxy_starts), "HAProxy on n3: haproxy.cfg:9",
         "then: " COMMAND "pcs resource cleanup"},
        {NAMED(one_haproxy_does_not_start), "add `transparent`", "pcs resource cleanup"},
        {NAMED(no_haproxy_sees_a_server), NULL, "/etc/haproxy/haproxy.cfg has the primary"},
        {NAMED(its_check_expects_another_answer), "'role:primary'", "Mend the check"},
        {NAMED(its_check_gets_no_connection), "L4TOUT for writes/n2", "Open the way there"},
        {NAMED(bans_would_let_nobody_take_over), "Constraints keep the role", "delete cli-ban-n1"},
        {NAMED(the_primary_is_full_of_clients), "n2 has reached `maxclients`", "End some of its"},
        {NAMED(haproxy_is_full_of_clients), "maxconn 20", "Put that right."},
        {NAMED(haproxy_has_a_bad_file_behind_a_firewall), NULL, "the firewall of n2"},
        {NAMED(the_address_is_banned), "Constraints keep floating-ip off the nodes",
         "pcs constraint delete cli-ban"},
        {NAMED(the_address_is_locked), "shutdown-lock keeps floating-ip for n3",
         "crm_resource --refresh --resource floating-ip --node n3"},
        {NAMED(the_address_is_tied_wrongly), "No constraint makes floating-ip follow",
         "colocation add floating-ip with Promoted redis-clone"},
        {NAMED(the_address_is_about_to_follow), NULL, "Ask again in 5 s."},
        {NAMED(nobody_manages_the_address), NULL, "pcs resource manage floating-ip"},
        {NAMED(redis_does_not_listen_at_the_address), NULL, "add -192.0.2.10 to `bind`"},
    };

    for (size_t i = 0; i < ARRAY_SIZE(causes); i++) {
        struct verdict verdict = {0};
        bool has_cause = !causes[i].cause, has_remedy = false;

        begin();
        causes[i].change();
        put_nodes_into_report();
        judge(&facts, &verdict);
        for (size_t j = 0; j < verdict.said_count; j++) {
            const char *label = verdict.said[j].label, *text = verdict.said[j].text;

            has_cause = has_cause || (str_eq(label, "Why") && strstr(text, causes[i].cause));
            has_remedy = has_remedy || (str_eq(label, "Do now") && strstr(text, causes[i].remedy));
            assert_null(strstr(text, "No action needed."));
        }
        if (!has_cause || !has_remedy)
            fail_msg("%s: no %s", causes[i].name, has_cause ? causes[i].remedy : causes[i].cause);
    }
}

static void each_trouble_of_the_primarys_node_is_told(void **unused)
{
    struct verdict verdict = {0};
    bool is_told = false;

    begin();
    snprintf(n2->named, sizeof(n2->named), "n1");
    n2->redis_trouble = (struct facts_trouble){.why = "the disk is full", .lasts = true};
    put_nodes_into_report();
    judge(&facts, &verdict);
    assert_non_null(strstr(verdict.headline, "the Sentinel on n2 sends them to n1"));
    for (size_t i = 0; i < verdict.said_count; i++)
        is_told =
            is_told || strstr(verdict.said[i].text, "Redis on n2 needs a look: the disk is full.");
    assert_true(is_told);
}

static void a_loss_is_told_in_the_first_lines(void **unused)
{
    static const struct {
        const char *name;
        void (*change)(void);
        const char *lost, *remedy;
    } losses[] = {
        {NAMED(the_database_is_empty), "2,001 keys when last counted.",
         "If the lost data matter: redis-ha restore FILE"},
        {NAMED(two_minutes_are_lost), "The writes from 01:44:00 to the outage, at least 168 kB.",
         "No action needed."},
        {NAMED(a_backup_has_some_of_them),
         "The writes from 01:44:00 to the outage, at least 168 kB.",
         "If the lost data matter: redis-ha restore FILE. The last backup is of 01:45:00"},
        {NAMED(the_lost_primary_had_more),
         "The writes from 01:46:00 to the outage, at least 168 kB. They may still be on n1.",
         "Start n1, or repair its network. It catches up by itself."},
        {NAMED(all_since_a_flush_is_lost),
         "The writes from 01:44:00 to the outage, 2,001 keys when last counted.",
         "If the lost data matter: redis-ha restore FILE"},
        {NAMED(nobody_knows_since_when), "The last writes, at least 168 kB.", "No action needed."},
    };

    for (size_t i = 0; i < ARRAY_SIZE(losses); i++) {
        struct verdict verdict = {0};
        bool has_remedy = false;

        begin();
        losses[i].change();
        put_nodes_into_report();
        judge(&facts, &verdict);
        for (size_t j = 0; j < verdict.said_count; j++)
            has_remedy = has_remedy || str_eq(verdict.said[j].text, losses[i].remedy);
        if (!str_eq(verdict.lost, losses[i].lost) || !has_remedy)
            fail_msg("%s: %s", losses[i].name, verdict.lost);
    }
}

static void only_what_is_known_is_said_of_an_empty_database(void **unused)
{
    for (int is_known = 0; is_known < 2; is_known++) {
        struct verdict verdict = {0};
        int told = 0;

        begin();
        the_database_is_empty();
        facts.keeps_nothing = is_known;
        put_nodes_into_report();
        judge(&facts, &verdict);
        for (size_t i = 0; i < verdict.said_count; i++)
            told += strstr(verdict.said[i].text, "Redis keeps nothing on disk") != NULL;
        assert_int_equal(told, is_known);
    }
}

static void keys_are_counted_in_thousands(void **unused)
{
    assert_string_equal(format_keys(0), "0 keys");
    assert_string_equal(format_keys(1), "1 key");
    assert_string_equal(format_keys(999), "999 keys");
    assert_string_equal(format_keys(1000), "1,000 keys");
    assert_string_equal(format_keys(1004011), "1,004,011 keys");
}

/* After an outage of all, when writes ended is known to ten seconds. */
static void only_what_was_seen_has_a_time(void **unused)
{
    struct verdict verdict = {0};
    bool is_told = false;

    begin();
    two_minutes_are_lost();
    facts.report.promotions[0].downtime_ms = 20000;
    put_nodes_into_report();
    judge(&facts, &verdict);
    assert_string_equal(verdict.below,
                        "Change 20 s ago, n1 -> n2: writes were off for up to 20 s.");
    for (size_t i = 0; i < verdict.said_count; i++)
        is_told =
            is_told || str_eq(verdict.said[i].text, "start after a full outage, at 01:46:20.");
    assert_true(is_told);
    facts.report.promotions[0].cause = REDIS_CAUSE_CRASHED;
    assert_string_equal(format_downtime(&facts.report.promotions[0]), "20 s");
    facts.report.promotions[0].downtime_ms = 0;
    assert_string_equal(format_downtime(&facts.report.promotions[0]), "-");
}

/* `redis-ha restore` gives the same order as `force-promote`. */
static void a_cause_is_true_of_all_that_have_it(void **unused)
{
    struct report_promotion promotion = {.from = "n1", .cause = REDIS_CAUSE_FORCED};

    assert_string_equal(format_cause(&promotion), "forced by an operator");
    promotion.cause = REDIS_CAUSE_DETACHED;
    assert_string_equal(format_cause(&promotion), "n1 was partitioned or demoted");
}

static void a_long_command_is_complete_and_on_one_line(void **unused)
{
    struct verdict verdict = {0};
    cleanup_free char *text = NULL;
    size_t size;
    FILE *out = open_memstream(&text, &size);

    begin();
    the_last_primary_does_not_come_back();
    snprintf(n1->redis.name, sizeof(n1->redis.name), "redis-01.production.eu-west.example.org");
    snprintf(facts.report.successor, sizeof(facts.report.successor), "%s", n1->redis.name);
    facts.is_one_of_several = true;
    put_nodes_into_report();
    judge(&facts, &verdict);
    print_details(out, &facts, &verdict);
    assert_int_equal(fclose(out), 0);
    assert_non_null(strstr(text, " redis-ha force-promote redis-01.production.eu-west.example.org "
                                 "--resource redis\n"));
}

/* A name may be any text. */
static void what_is_to_be_pasted_is_quoted(void **unused)
{
    struct verdict verdict = {0};
    bool is_there = false;

    begin();
    snprintf(n2->name, sizeof(n2->name), "n2;id");
    n3->unclean = true;
    the_lost_primary_is_being_fenced();
    put_nodes_into_report();
    judge(&facts, &verdict);
    for (size_t i = 0; i < verdict.said_count; i++) {
        is_there = is_there || str_eq(verdict.said[i].text, COMMAND "pcs stonith confirm 'n2;id'");
        assert_null(strstr(verdict.said[i].text, "confirm n2"));
    }
    assert_true(is_there);
}

static void the_way_of_clients_is_explained(void **unused)
{
    static const char *const expected[][2] = {
        {"Tried", "192.0.2.10:6379 from n1 and n3: No route to host (since 01:45:40)"},
        {"Why", "floating-ip start on n2: UnauthorizedOperation (ec2:ReplaceRoute)"},
        {"Do now", "Put that right, then: pcs resource cleanup floating-ip"},
    };
    struct verdict verdict = {0};

    begin();
    the_agent_of_the_address_fails();
    snprintf(facts.endpoints[0].ip, sizeof(facts.endpoints[0].ip), "192.0.2.10");
    two_nodes_do_not_come_through();
    put_nodes_into_report();
    judge(&facts, &verdict);
    for (size_t i = 0; i < ARRAY_SIZE(expected); i++) {
        assert_string_equal(verdict.said[i].label, expected[i][0]);
        assert_string_equal(verdict.said[i].text, expected[i][1]);
    }
}

static void the_json_to_the_letter(void **unused)
{
    static const char expected[] =
        "{\"resource\": \"redis\", \"state\": \"degraded\", \"says\": \"Clients can write. "
        "Primary: n2. Only 1 of 2 replicas follows it.\", \"primary\": \"n2\", "
        "\"replicas_linked\": 1, \"writes_off_since\": null, \"nodes\": ["
        "{\"name\": \"n1\", \"role\": \"replica\", \"link\": \"up\", \"behind_bytes\": 10, "
        "\"since\": \"2001-09-09T00:23:20Z\"}, "
        "{\"name\": \"n2\", \"role\": \"primary\", \"link\": null, \"behind_bytes\": null, "
        "\"since\": \"2001-09-09T00:23:20Z\"}, "
        "{\"name\": \"n3\", \"role\": \"replica\", \"link\": \"down\", \"behind_bytes\": 900, "
        "\"since\": \"2001-09-09T00:23:20Z\"}]}";
    struct verdict verdict = {0};
    cleanup_free char *text = NULL;
    size_t size;
    FILE *out = open_memstream(&text, &size);

    begin();
    a_replica_is_cut_off_from_the_primary();
    n1->redis.offset = 990;
    n3->redis.offset = 100;
    put_nodes_into_report();
    judge(&facts, &verdict);
    print_json(out, &facts, &verdict);
    assert_int_equal(fclose(out), 0);
    assert_string_equal(text, expected);
}

static void the_metrics_to_the_letter(void **unused)
{
    static const char *const expected[] = {
        "redis_ha_state{resource=\"redis\"} 1\n",
        "redis_ha_writes_off_seconds{resource=\"redis\"} 0\n",
        "# HELP redis_ha_last_change_writes_off_seconds How long nobody took writes at that "
        "change.\n# TYPE redis_ha_last_change_writes_off_seconds gauge\n"
        "redis_ha_last_change_writes_off_seconds{resource=\"redis\"} 0.312\n",
        "redis_ha_lost_bytes{resource=\"redis\"} 223\n",
        "redis_ha_last_backup_time_seconds{resource=\"redis\"} 1000\n",
        "redis_ha_certificate_end_time_seconds{resource=\"redis\",file=\"/a b.crt\"} 2000\n",
        "redis_ha_primary{resource=\"redis\",node=\"n1\"} 0\n"
        "redis_ha_primary{resource=\"redis\",node=\"n2\"} 1\n"
        "redis_ha_primary{resource=\"redis\",node=\"n3\"} 0\n",
        ("redis_ha_replica_linked{resource=\"redis\",node=\"n1\"} 1\n"
         "redis_ha_replica_linked{resource=\"redis\",node=\"n3\"} 0\n"),
        "redis_ha_replica_behind_bytes{resource=\"redis\",node=\"n1\"} 0\n",
        "redis_ha_says{resource=\"redis\",says=\"Clients can write. Primary: n2. Only 1 of 2 "
        "replicas follows it.\",do_now=\"redis-ha check\\nIt says",
    };
    struct verdict verdict = {0};
    struct facts *all[] = {&facts};
    cleanup_free char *text = NULL;
    size_t size;
    FILE *out = open_memstream(&text, &size);

    begin();
    a_replica_is_cut_off_from_the_primary();
    put_nodes_into_report();
    facts.backup_s = 1000;
    facts.report.certificate_s = 2000;
    snprintf(facts.report.certificate, sizeof(facts.report.certificate), "/a b.crt");
    facts.report.promotion_count = 3;
    facts.report.promotions[0] = (struct report_promotion){.when_s = NOW_S - 3600, .lost = 1000};
    facts.report.promotions[1] = (struct report_promotion){.when_s = NOW_S - 3599, .lost = 223};
    facts.report.promotions[2] = (struct report_promotion){
        .when_s = NOW_S - 3500, .to = "n2", .downtime_ms = 312, .lost = -1};
    judge(&facts, &verdict);
    print_metrics(out, all, &verdict, 1);
    assert_int_equal(fclose(out), 0);
    for (size_t i = 0; i < ARRAY_SIZE(expected); i++)
        if (!strstr(text, expected[i]))
            fail_msg("%s is not in\n%s", expected[i], text);
}

/* The text format of Prometheus has no escape for a control character. */
static void the_metrics_of_each_state_can_be_parsed(void **unused)
{
    for (size_t i = 0; i < ARRAY_SIZE(states); i++) {
        struct verdict verdict = {0};
        cleanup_free char *text = NULL;
        size_t size;
        FILE *out = open_memstream(&text, &size);

        begin();
        states[i].change();
        put_nodes_into_report();
        judge(&facts, &verdict);
        print_metrics(out, (struct facts *[]){&facts}, &verdict, 1);
        assert_int_equal(fclose(out), 0);
        assert_null(strstr(text, "\\u"));
    }
}

/* ---- the report, as text ---- */

static void a_report_survives_its_text(void **unused)
{
    struct report report, read;
    cleanup_free char *text = NULL;
    cleanup_free char *again = NULL;

    begin();
    the_last_primary_does_not_come_back();
    put_nodes_into_report();
    report = facts.report;
    snprintf(report.successor, sizeof(report.successor), "n3");
    report.nodes[0].keys = 2001;
    two_nodes_do_not_come_through();
    report.endpoint_count = facts.report.endpoint_count;
    memcpy(report.endpoints, facts.report.endpoints, sizeof(report.endpoints));
    report.promotion_count = 2;
    report.promotions[0] =
        (struct report_promotion){.when_s = 1, .to = "n1", .cause = REDIS_CAUSE_FIRST, .lost = -1};
    report.promotions[1] = (struct report_promotion){.when_s = 2,
                                                     .to = "n2",
                                                     .from = "n1",
                                                     .cause = REDIS_CAUSE_HUNG,
                                                     .downtime_ms = 2100,
                                                     .lost = 77};
    text = report_write(&report);
    assert_int_equal(report_read(text, &read), 0);
    again = report_write(&read);
    assert_string_equal(text, again);
    assert_int_equal(read.promotions[1].lost, 77);
    assert_string_equal(read.promotions[0].from, "");
    assert_string_equal(read.successor, "n3");
    assert_true(read.nodes[1].awaited);
    assert_true(read.saw_end);
    assert_int_equal(read.nodes[0].keys, 2001);
    for (size_t length = strlen(text) - 1; length > 0; length--) {
        text[length] = '\0';
        assert_int_equal(report_read(text, &read), -EBADMSG);
    }
}

/* A redis-watch goes on for a while when the package is another. */
static void what_only_a_newer_watch_knows_is_skipped(void **unused)
{
    struct report read;

    assert_int_equal(report_read("redis-ha-report 1 redis n1 x\nmoon full\nstate 0 99 0 0 n1 - x\n"
                                 "node n1 2 99 5 0 7 8 100 0 0 - 192.0.2.1 6379 12 x\n"
                                 "promotion 1 99 0 0 - n1 x\nend",
                                 &read),
                     0);
    assert_string_equal(read.primary, "n1");
    assert_string_equal(read.nodes[0].host, "192.0.2.1");
    assert_false(read.saw_end);
    assert_int_equal(read.promotion_count, 1);
}

/* Else redis-ha understands no report while such a promotion is on record. */
static void every_cause_of_a_promotion_can_be_read(void **unused)
{
    for (int cause = REDIS_CAUSE_FIRST; cause <= (int)REDIS_CAUSE_LAST; cause++) {
        struct report report = {.resource = "redis", .node = "n1", .promotion_count = 1}, read;
        cleanup_free char *text = NULL;

        report.promotions[0] =
            (struct report_promotion){.when_s = 1, .to = "n1", .cause = (enum redis_cause)cause};
        text = report_write(&report);
        assert_int_equal(report_read(text, &read), 0);
        assert_int_equal(read.promotions[0].cause, cause);
        assert_non_null(format_cause(&read.promotions[0]));
    }
}

static void an_undeclared_address_degrades_only_a_cluster_without_another_endpoint(void **state)
{
    struct verdict verdict;

    begin();
    put_nodes_into_report();
    facts.foreign_count = 1;
    facts.foreign[0] = (struct facts_foreign){.id = "vip", .ip = "192.0.2.30"};
    judge(&facts, &verdict);
    assert_int_equal(verdict.state, VERDICT_OK);
    facts.endpoint_count = 0;
    judge(&facts, &verdict);
    assert_int_equal(verdict.state, VERDICT_DEGRADED);
    assert_non_null(strstr(verdict.headline, "192.0.2.30"));
    assert_non_null(strstr(verdict.said[0].text, "pcs resource meta vip redis-ha-endpoint=true"));
    assert_non_null(strstr(verdict.said[1].text, "pcs resource meta vip redis-ha-endpoint=false"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_first_line_of_each_state),
        cmocka_unit_test(a_server_that_somebody_else_started_is_named),
        cmocka_unit_test(nobody_is_said_to_have_started_a_primary_that_hangs),
        cmocka_unit_test(nothing_is_wider_than_the_terminal),
        cmocka_unit_test(whoever_reads_that_nobody_leads_knows_what_to_do),
        cmocka_unit_test(nobody_waits_for_what_will_not_come),
        cmocka_unit_test(the_true_cause_is_on_the_first_screen),
        cmocka_unit_test(each_trouble_of_the_primarys_node_is_told),
        cmocka_unit_test(a_loss_is_told_in_the_first_lines),
        cmocka_unit_test(only_what_is_known_is_said_of_an_empty_database),
        cmocka_unit_test(keys_are_counted_in_thousands),
        cmocka_unit_test(only_what_was_seen_has_a_time),
        cmocka_unit_test(a_cause_is_true_of_all_that_have_it),
        cmocka_unit_test(a_long_command_is_complete_and_on_one_line),
        cmocka_unit_test(what_is_to_be_pasted_is_quoted),
        cmocka_unit_test(the_way_of_clients_is_explained),
        cmocka_unit_test(an_undeclared_address_degrades_only_a_cluster_without_another_endpoint),
        cmocka_unit_test(the_json_to_the_letter),
        cmocka_unit_test(the_metrics_to_the_letter),
        cmocka_unit_test(the_metrics_of_each_state_can_be_parsed),
        cmocka_unit_test(a_report_survives_its_text),
        cmocka_unit_test(what_only_a_newer_watch_knows_is_skipped),
        cmocka_unit_test(every_cause_of_a_promotion_can_be_read),
    };

    setenv("TZ", "UTC0", 1);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
