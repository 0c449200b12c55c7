// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Tests which servers are marked up or down after a promotion, and which clients are disconnected.
 */
#include "haproxy/haproxy.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
// cmocka.h requires the headers above.
#include <cmocka.h>

#include "lib/base/util.h"
#include <errno.h>
#include <string.h>

/* n2 is the primary, and n1 was the previous one. */
static const struct announcement announcement = {
    .resource = "redis",
    .epoch = 7,
    .count = 3,
    .previous = 1,
    .server = {{"n2", "192.0.2.12", 6379}, {"n1", "192.0.2.11", 6379}, {"n3", "192.0.2.13", 6379}}};

/* This is the output of `show stat`, reduced to the columns that we use. */
#define HEAD "# pxname,svname,status,type,check_status,addr,scur,slim,tracked,last_chk\n"
#define ROW(backend, name, address, status, check)                                                 \
    backend "," name "," status ",2," check "," address ":6379,,,,\n"
#define N1(backend, status) ROW(backend, "n1", "192.0.2.11", status, "L7OK")
#define N2(backend, status) ROW(backend, "n2", "192.0.2.12", status, "L7OK")
#define N3(backend, status) ROW(backend, "n3", "192.0.2.13", status, "L7OK")

#define SWITCH(backend, primary, previous)                                                         \
    "set server " backend "/" primary " health up;"                                                \
    "set server " backend "/" previous " health down; disconnect " backend "/" previous

static bool is_periodic;
static bool is_drain_request, is_draining, lets_sessions_finish;
static bool is_replaced; /* Another resource has taken over the same servers. */
static enum primary_state primary_state = PRIMARY_ELECTED;

/* The configuration declares one write backend, "pinned". */
static void plan(const char *servers, struct haproxy_route *route)
{
    cleanup_haproxy_stat struct haproxy_stat stat;
    char *names[] = {"pinned", NULL};
    struct haproxy_primary all[] = {
        {.announcement = announcement, .state = primary_state},
        {.announcement = {.resource = "cache", .count = 1, .server = {{"n1", "192.0.2.21", 6379}}},
         .state = PRIMARY_ELECTED}};
    struct haproxy_route_request request = {
        .primary = all,
        .all = all,
        .count = ARRAY_SIZE(all),
        .write_backends = &(struct strlist){.count = 1, .item = names},
        .backend = "own",
        .is_draining = is_draining,
        .lets_sessions_finish = lets_sessions_finish,
        .trigger = is_periodic ? ROUTE_PERIODIC : ROUTE_PROMOTION};

    if (is_drain_request)
        request.trigger = ROUTE_DRAIN;
    if (is_replaced)
        all[1].announcement = announcement;
    assert_int_equal(haproxy_stat_read(servers, &stat), 0);
    haproxy_route_plan(&stat, &request, route);
}

static char *join(const struct strlist *list, const char *separator)
{
    return strlist_join((const char *const *)list->item, separator, separator);
}

/* Compares the planned commands, followed by the servers whose clients are to be disconnected. */
static void check_commands(const char *servers, const char *commands)
{
    cleanup_haproxy_route struct haproxy_route route;
    cleanup_free char *up = NULL, *down = NULL, *to_disconnect = NULL, *all = NULL;

    plan(servers, &route);
    up = join(&route.up, "");
    down = join(&route.down, "");
    to_disconnect = join(&route.to_disconnect, " ");
    all = xasprintf("%s%s%s%s", up, down, *to_disconnect ? " disconnect " : "", to_disconnect);
    assert_string_equal(all, commands);
}

static void a_backend_that_checks_the_role_is_switched(void **state)
{
    check_commands(HEAD N1("w", "UP") N2("w", "DOWN") N3("w", "DOWN"), SWITCH("w", "n2", "n1"));
    /* HAProxy has noticed the failure of the previous primary. */
    check_commands(HEAD N1("w", "DOWN") N2("w", "DOWN") N3("w", "DOWN"),
                   "set server w/n2 health up; disconnect w/n1");
    /* It has also noticed the promotion. */
    check_commands(HEAD N1("w", "DOWN") N2("w", "UP") N3("w", "DOWN"), " disconnect w/n1");
    /* It has only noticed the promotion. */
    check_commands(HEAD N1("w", "UP") N2("w", "UP") N3("w", "DOWN"),
                   "set server w/n1 health down; disconnect w/n1");
}

static void a_read_backend_is_not_changed(void **state)
{
    check_commands(HEAD N1("replicas", "DOWN") N2("replicas", "UP") N3("replicas", "UP"),
                   " disconnect replicas/n1");
    check_commands(HEAD N1("all", "UP") N2("all", "UP") N3("all", "UP"), "");
    /* The new primary has already left the read backend, where the other replica is up. */
    check_commands(HEAD N1("replicas", "DOWN") N2("replicas", "DOWN") N3("replicas", "UP"),
                   " disconnect replicas/n1");
    check_commands(HEAD N1("replicas", "UP") N2("replicas", "DOWN") N3("replicas", "UP"), "");
}

static void backends_are_planned_independently(void **state)
{
    check_commands(
        HEAD N1("w", "UP") N2("w", "DOWN") N1("r", "DOWN") N2("r", "UP") N2("x", "DOWN")
            N1("x", "UP") ROW("web", "n1", "192.0.2.11", "UP", "L7OK"),
        "set server w/n2 health up;set server x/n2 health up;"
        "set server w/n1 health down;set server x/n1 health down; disconnect w/n1 r/n1 x/n1");
}

static void maintenance_and_drain_modes_are_respected(void **state)
{
    /* The new primary is in maintenance, or drained. */
    check_commands(HEAD N1("w", "UP") ROW("w", "n2", "192.0.2.12", "MAINT", ""), "");
    check_commands(HEAD N1("w", "UP") ROW("w", "n2", "192.0.2.12", "DRAIN", "L7OK"), "");
    /* The previous primary is drained. */
    check_commands(HEAD ROW("w", "n1", "192.0.2.11", "DRAIN", "L7OK") N2("w", "DOWN"),
                   "set server w/n2 health up;");
}

#define BLOCK_OWN(server)   "disable health own/" server ";set server own/" server " health down;"
#define UNBLOCK_OWN(server) "enable health own/" server ";set server own/" server " health up;"

/* The checks of this backend accept any Redis server, or there are none. */
static void the_named_backend_routes_to_the_primary_only(void **state)
{
    is_periodic = true;
    check_commands(HEAD N1("own", "UP") N2("own", "UP") N1("all", "UP") N2("all", "UP"),
                   BLOCK_OWN("n1") " disconnect own/n1");
    check_commands(HEAD ROW("own", "n1", "192.0.2.11", "no check", "")
                       ROW("own", "n2", "192.0.2.12", "no check", ""),
                   "enable health own/n2;" BLOCK_OWN("n1") " disconnect own/n1");
    /* The first check of a new worker has no result yet. */
    check_commands(HEAD ROW("own", "n1", "192.0.2.11", "UP", "INI") N2("own", "UP"), "");
    /* The backend routes only to replicas, or only to the primary. */
    check_commands(HEAD N1("own", "UP") N2("own", "DOWN") N3("own", "UP"), "");
    check_commands(HEAD N1("own", "DOWN") N2("own", "UP") N3("own", "DOWN"), "");
    is_periodic = false;
    check_commands(HEAD ROW("own", "n1", "192.0.2.11", "DOWN", "L4CON")
                       ROW("own", "n2", "192.0.2.12", "DOWN", "")
                           ROW("own", "n3", "192.0.2.13", "DOWN", ""),
                   UNBLOCK_OWN("n2") BLOCK_OWN("n1") " disconnect own/n1 own/n3");
}

#define BLOCK(server)          "disable health pinned/" server ";set server pinned/" server " health down;"
#define UNBLOCK(server)        "enable health pinned/" server ";set server pinned/" server " health up;"
#define BLOCKED(name, address) ROW("pinned", name, address, "DOWN", "")

static void a_write_backend_admits_only_the_elected_primary(void **state)
{
    is_periodic = true;
    check_commands(HEAD N1("pinned", "DOWN") N2("pinned", "UP") N3("pinned", "UP"),
                   BLOCK("n1") BLOCK("n3") " disconnect pinned/n3");
    /* The primary's own health check can still mark it down. */
    check_commands(HEAD BLOCKED("n1", "192.0.2.11") N2("pinned", "DOWN"), "");
    /* A server of a removed node is blocked, but not one of another Redis resource. */
    check_commands(HEAD N2("pinned", "UP") ROW("pinned", "n4", "192.0.2.14", "UP", "L7OK")
                       ROW("pinned", "cache", "192.0.2.21", "UP", "L7OK"),
                   BLOCK("n4") " disconnect pinned/n4");
    /* The primary may be the server with an address that the cluster does not know. */
    check_commands(HEAD BLOCKED("n1", "192.0.2.11") BLOCKED("local", "127.0.0.1"),
                   UNBLOCK("local"));
    is_periodic = false;
}

static void without_a_primary_only_write_backends_are_blocked(void **state)
{
    const char *servers = HEAD BLOCKED("n1", "192.0.2.11") N2("pinned", "UP") N2("own", "UP")
        ROW("own", "n1", "192.0.2.11", "DOWN", "");

    is_periodic = true;
    primary_state = PRIMARY_NONE;
    check_commands(servers, BLOCK("n2") " disconnect pinned/n2");
    primary_state = PRIMARY_UNKNOWN;
    check_commands(servers, "");
    primary_state = PRIMARY_RESOURCE_DELETED;
    check_commands(servers, UNBLOCK("n1") UNBLOCK_OWN("n1"));
    is_replaced = true;
    check_commands(servers, "");
    is_replaced = false;
    primary_state = PRIMARY_ELECTED;
    is_periodic = false;
}

static void the_primary_is_drained_only_in_write_backends(void **state)
{
    cleanup_haproxy_route struct haproxy_route route;

    is_drain_request = true;
    check_commands(HEAD N1("pinned", "DOWN") N2("pinned", "UP") N2("own", "UP") N2("reads", "UP"),
                   "disable health pinned/n2;set server pinned/n2 health stopping;");
    check_commands(HEAD N2("pinned", "DOWN"), "");
    check_commands(HEAD N2("pinned", "DRAIN"), "");
    plan(HEAD ROW("pinned", "n2", "192.0.2.12", "UP", "* L7OK"), &route);
    assert_true(route.has_running_check);
    is_drain_request = false;
}

static void a_server_that_remains_the_primary_does_not_stay_drained(void **state)
{
    is_periodic = is_draining = true;
    check_commands(HEAD ROW("pinned", "n2", "192.0.2.12", "NOLB", ""), "");
    is_draining = false;
    check_commands(HEAD ROW("pinned", "n2", "192.0.2.12", "NOLB", ""), UNBLOCK("n2"));
    /* This server is busy with a script, and was drained by its own health check. */
    check_commands(HEAD ROW("pinned", "n2", "192.0.2.12", "NOLB", "L7OKC"), "");
    is_periodic = false;
}

#define DRAINED_N1(check, sessions)                                                                \
    HEAD "pinned,n1,NOLB,2," check ",192.0.2.11:6379," sessions ",,,\n" N2("pinned", "UP")

static void sessions_of_a_drained_server_may_finish(void **state)
{
    lets_sessions_finish = true;
    check_commands(DRAINED_N1("", "1"), "");
    check_commands(DRAINED_N1("", "0"), BLOCK("n1") " disconnect pinned/n1");
    lets_sessions_finish = false;
    check_commands(DRAINED_N1("", "1"), BLOCK("n1") " disconnect pinned/n1");
    /* A restarted haproxy-watch must not mistake the former primary for a usable server. */
    primary_state = PRIMARY_UNKNOWN;
    check_commands(DRAINED_N1("", "1"), BLOCK("n1") " disconnect pinned/n1");
    primary_state = PRIMARY_ELECTED;
}

static void check_mixed(const char *servers, const char *backend)
{
    cleanup_haproxy_route struct haproxy_route route;

    is_periodic = true;
    plan(servers, &route);
    is_periodic = false;
    assert_int_equal(route.up.count + route.down.count, 0);
    assert_true(str_eq(route.mixed, backend));
}

static void mixed_backends_are_detected(void **state)
{
    check_mixed(HEAD N1("all", "UP") N2("all", "UP") N3("all", "UP"), "all");
    check_mixed(HEAD N1("all", "UP") N2("all", "UP") N1("w", "DOWN") N2("w", "UP"), "all");
    check_mixed(HEAD "w,FRONTEND,OPEN,0,,,,,,\n" N1("all", "UP") N2("all", "UP") N1("w", "DOWN")
                    N2("w", "UP"),
                NULL);
    check_mixed(HEAD N1("replicas", "UP") N2("replicas", "DOWN") N3("replicas", "UP"), NULL);
}

#define FAILED(backend, name, address, check, text)                                                \
    backend "," name ",DOWN,2," check "," address ":6379,,,," text "\n"

static void check_failure(const char *servers, const char *expected)
{
    cleanup_haproxy_route struct haproxy_route route;

    is_periodic = true;
    plan(servers, &route);
    is_periodic = false;
    assert_true(str_eq(route.failed_check, expected));
}

static void only_a_failed_check_of_the_primary_is_reported(void **state)
{
    check_failure(HEAD FAILED("own", "n1", "192.0.2.11", "L7RSP", "no master")
                      FAILED("own", "n2", "192.0.2.12", "* L4TOUT", " at step 1"),
                  "L4TOUT for own/n2 at 192.0.2.12:6379: at step 1");
    check_failure(HEAD FAILED("replicas", "n2", "192.0.2.12", "L7RSP", "no slave"), NULL);
    check_failure(HEAD N2("own", "DOWN"), NULL); /* The server is coming up. */
}

/* Without a check, nothing would ever correct a wrong state. */
static void servers_without_checks_are_not_changed(void **state)
{
    check_commands(
        HEAD ROW("w", "n1", "192.0.2.11", "UP", "") ROW("w", "n2", "192.0.2.12", "UP", ""), "");
    /* These servers track those of a later backend. */
    check_commands(HEAD ROW("w", "n1", "192.0.2.11", "UP", "")
                       ROW("w", "n2", "192.0.2.12", "DOWN", "") N1("checks", "UP")
                           N2("checks", "DOWN"),
                   "set server checks/n2 health up;set server checks/n1 health down;"
                   " disconnect w/n1 checks/n1");
}

/* HAProxy 2.6 shows no check status for a server with `track`, whether it is up or down. */
#define TRACKING(backend, name, address, status, tracked)                                          \
    backend "," name "," status ",2,," address ":6379,,," tracked "/" name ",\n"
#define T1(backend, status, tracked) TRACKING(backend, "n1", "192.0.2.11", status, tracked)
#define T2(backend, status, tracked) TRACKING(backend, "n2", "192.0.2.12", status, tracked)
#define T3(backend, status, tracked) TRACKING(backend, "n3", "192.0.2.13", status, tracked)

static void a_tracking_server_is_never_blocked(void **state)
{
    is_periodic = true;
    check_commands(HEAD T1("own", "DOWN", "all") T2("own", "UP", "all") T3("own", "UP", "all"), "");
    check_commands(HEAD T1("own", "UP", "replicas") T2("own", "DOWN", "replicas"), "");
    /* The checks of the tracked servers are disabled. */
    check_commands(HEAD T1("own", "no check", "all") T2("own", "no check", "all"), "");
    /* The other servers of the backend have their own checks. */
    check_commands(HEAD N1("own", "UP") N2("own", "UP") T3("own", "UP", "all"),
                   BLOCK_OWN("n1") " disconnect own/n1");
    is_periodic = false;
}

static void clients_of_a_server_that_tracks_a_blocked_one_are_disconnected(void **state)
{
    is_periodic = true;
    check_commands(HEAD T1("outer", "UP", "w") T1("w", "UP", "pinned") T2("w", "UP", "pinned")
                       N1("pinned", "UP") N2("pinned", "UP"),
                   BLOCK("n1") " disconnect pinned/n1 w/n1 outer/n1");
    check_commands(HEAD T1("w", "DOWN", "pinned") T2("w", "UP", "pinned")
                       BLOCKED("n1", "192.0.2.11") N2("pinned", "UP"),
                   "");
    is_periodic = false;
}

static void a_server_is_found_by_its_name(void **state)
{
    /* HAProxy uses a separate client network. */
    check_commands(HEAD ROW("w", "n1", "198.51.100.1", "UP", "L7OK")
                       ROW("w", "n2", "198.51.100.2", "DOWN", "L7OK"),
                   SWITCH("w", "n2", "n1"));
    /* The backend "other" belongs to another Redis resource on the same nodes. */
    check_commands(HEAD N1("w", "UP") N2("w", "DOWN")
                       ROW("other", "n1", "198.51.100.1", "UP", "L7OK")
                           ROW("other", "n2", "198.51.100.2", "DOWN", "L7OK"),
                   SWITCH("w", "n2", "n1"));
    check_commands(HEAD "w,n1,UP,2,L7OK,192.0.2.11:7000,,,,\nw,n2,DOWN,2,L7OK,192.0.2.12:7000,,,,\n"
                        "w,n22,DOWN,2,L7OK,198.51.100.2:6379,,,,\n",
                   "");
    check_commands(HEAD "w,a,UP,2,L7OK,[2001:db8:0::11]:6379,,,,\nw,b,DOWN,2,L7OK,:6379,,,,\n", "");
}

/*
 * The samples come from HAProxy 2.6, 2.4 and 3.0. Of the two sessions from 3.0, the first is stuck
 * and the second is still sending a reply.
 */
static void clients_of_the_previous_primary_are_found(void **state)
{
    char sessions[] =
        "Name: HAProxy\nPid: 12\n\n"
        "0x1: proto=tcpv4 src=192.0.2.9:1 fe=w be=w srv=n1 ts=00 rq[f=80c000h,i=0,an=00h] "
        "rp[f=80000060h,i=0] scf=[8,200h,fd=11] scb=[3,1h,fd=-1] exp=0s rc=1 c_exp=0s\n"
        "0x2: proto=tcpv4 src=192.0.2.9:2 fe=w be=w srv=n1 ts=00 rq[f=80c000h,i=0,an=00h] "
        "rp[f=80000060h,i=0] scf=[8,200h,fd=12] scb=[8,1h,fd=13] exp=0s rc=1 c_exp=0s\n"
        "0x3: proto=tcpv4 src=192.0.2.9:3 fe=w be=w srv=n12 ts=00 rq[f=80c000h,i=0,an=00h] "
        "rp[f=80000060h,i=0] scf=[8,200h,fd=14] scb=[3,1h,fd=-1] exp=0s rc=1 c_exp=0s\n"
        "0x4: proto=unix_stream src=unix:1 fe=GLOBAL be=<NONE> srv=<none> ts=00 scf=[8,0h,fd=15] "
        "scb=[8,1h,fd=-1] exp=9s\n"
        "0x5: proto=tcpv6 src=2001:db8::9:5 fe=r be=r srv=n1 ts=00 s0=[8,80008h,fd=16,ex=] "
        "s1=[5,118h,fd=17,ex=] exp=\n"
        "0x6: proto=tcpv4 src=192.0.2.9:6 fe=w be=w srv=n1 ts=00 scf=[8,14200h,fd=18,rex=,wex=] "
        "scb=[10,30005h,fd=-1,rex=,wex=] exp=0s rc=1 c_exp=\n"
        "0x7: proto=tcpv4 src=192.0.2.9:7 fe=w be=w srv=n1 ts=00 scf=[8,14200h,fd=19,rex=,wex=59s] "
        "scb=[10,30005h,fd=-1,rex=,wex=] exp=59s rc=0 c_exp=\n";
    char *names[] = {"w/n1", "r/n1", NULL};
    const struct strlist to_disconnect = {.count = 2, .item = names};
    char *rest = sessions;
    struct haproxy_client client;

    assert_true(haproxy_route_next_client(&rest, &to_disconnect, &client));
    assert_int_equal(client.fd, 11);
    assert_string_equal(client.address, "192.0.2.9:1");
    assert_true(haproxy_route_next_client(&rest, &to_disconnect, &client));
    assert_int_equal(client.fd, 12);
    assert_true(haproxy_route_next_client(&rest, &to_disconnect, &client));
    assert_int_equal(client.fd, 16);
    assert_string_equal(client.address, "2001:db8::9:5");
    assert_true(haproxy_route_next_client(&rest, &to_disconnect, &client));
    assert_int_equal(client.fd, 18);
    assert_false(haproxy_route_next_client(&rest, &to_disconnect, &client));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_backend_that_checks_the_role_is_switched),
        cmocka_unit_test(a_read_backend_is_not_changed),
        cmocka_unit_test(backends_are_planned_independently),
        cmocka_unit_test(maintenance_and_drain_modes_are_respected),
        cmocka_unit_test(the_named_backend_routes_to_the_primary_only),
        cmocka_unit_test(a_write_backend_admits_only_the_elected_primary),
        cmocka_unit_test(without_a_primary_only_write_backends_are_blocked),
        cmocka_unit_test(the_primary_is_drained_only_in_write_backends),
        cmocka_unit_test(a_server_that_remains_the_primary_does_not_stay_drained),
        cmocka_unit_test(sessions_of_a_drained_server_may_finish),
        cmocka_unit_test(mixed_backends_are_detected),
        cmocka_unit_test(only_a_failed_check_of_the_primary_is_reported),
        cmocka_unit_test(servers_without_checks_are_not_changed),
        cmocka_unit_test(a_tracking_server_is_never_blocked),
        cmocka_unit_test(clients_of_a_server_that_tracks_a_blocked_one_are_disconnected),
        cmocka_unit_test(a_server_is_found_by_its_name),
        cmocka_unit_test(clients_of_the_previous_primary_are_found),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
