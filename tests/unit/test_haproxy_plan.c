// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Tests the commands that bring a generated backend into line with a route.
 */
#include "haproxy_samples.h"

#define ROW(name, address, status, sessions)                                                       \
    "b," name "," status ",2,L7OK," address "," sessions ",,,1\n"
#define N1(status, sessions) ROW("n1", "192.0.2.11:6379", status, sessions)
#define N2(status, sessions) ROW("n2", "192.0.2.12:6379", status, sessions)
#define N3(status, sessions) ROW("n3", "192.0.2.13:6379", status, sessions)
#define IDLE_N1              N1("MAINT", "0")
#define IDLE_N2              N2("MAINT", "0")
#define IDLE_N3              N3("MAINT", "0")

#define DISABLE(name) "set server b/" name " state maint;"
#define ENABLE(name, health)                                                                       \
    "set server b/" name " state ready;set server b/" name " health " health ";"
#define MOVE(name, host, port)                                                                     \
    "set server b/" name " check-port 6379;set server b/" name " addr " host " port " port ";"

static struct route route;
static struct backend backend;
static struct transition transition;
static bool lacks_server; /* This is the result of the last plan. */

static int setup(void **state)
{
    route = sample_route();
    backend = (struct backend){.name = "b", .resource = "redis", .kind = BACKEND_PRIMARY};
    transition = (struct transition){.finishing = ""};
    return 0;
}

static void check(const char *servers, const char *commands)
{
    cleanup_haproxy_stat struct haproxy_stat stat = {};
    cleanup_plan struct plan plan = {};

    assert_int_equal(haproxy_stat_read(servers, &stat), 0);
    plan_generated(&plan, &stat, &backend, &route, transition);
    assert_plan(&plan, commands);
    assert_int_equal(plan_is_empty(&plan), !strstr(commands, "set "));
    lacks_server = plan.lacks_server;
}

static void a_promotion_disables_the_previous_primary_first(void **state)
{
    check(HEAD IDLE_N2 N1("UP", "4") IDLE_N3, DISABLE("n1") ENABLE("n2", "up") "disconnect b/n1;");
    check(HEAD N2("UP", "4") IDLE_N1 IDLE_N3, "");
    assert_false(lacks_server);
}

static void an_unknown_number_of_sessions_is_not_taken_for_none(void **state)
{
    check(HEAD N2("UP", "4") N1("MAINT", "?") IDLE_N3, "disconnect b/n1;");
}

static void a_failed_check_of_the_primary_is_not_overruled(void **state)
{
    check(HEAD N2("DOWN", "4") IDLE_N1 IDLE_N3, "");
}

static void a_standby_has_no_weights_and_no_checks_until_it_takes_over(void **state)
{
    route.count = 1;
    route.state = ROUTE_NONE;
    route.is_standby = true;
    check(HEAD IDLE_N2, "set server b/n2 weight 0%;");
    route.is_standby = false;
    check(HEAD "b,n2,MAINT,2,,192.0.2.12:6379,0,,,0\n", "set server b/n2 weight 100%;");

    backend.kind = BACKEND_REPLICAS;
    route.is_standby = true;
    check(HEAD N2("DOWN", "0"),
          "enable health b/n2;set server b/n2 health up;disable health b/n2;");
    route = sample_route();
    check(HEAD IDLE_N2 N1("UP", "0") "b,n3,no check,2,,192.0.2.13:6379,0,,,1\n",
          "enable health b/n3;set server b/n3 health up;");
}

static void other_backends_are_not_changed(void **state)
{
    check(HEAD N2("UP", "0") IDLE_N1 IDLE_N3
          "b,BACKEND,UP,1,,,0,,,1\nweb,n1,UP,2,L7OK,192.0.2.11:6379,1,,,1\n",
          "");
}

static void clients_stay_until_there_is_a_successor(void **state)
{
    route.state = ROUTE_DRAINING;
    check(HEAD N2("UP", "4") IDLE_N1 IDLE_N3, DISABLE("n2"));
    route.state = ROUTE_NONE;
    check(HEAD N2("UP", "4") N1("MAINT", "4") IDLE_N3, DISABLE("n2"));
    route.state = ROUTE_OPEN;
    check(HEAD N2("UP", "4") N1("MAINT", "4") IDLE_N3, "disconnect b/n1;");
}

static void clients_may_read_their_last_replies_after_a_handover(void **state)
{
    transition.finishing = "n1";
    check(HEAD IDLE_N2 N1("MAINT", "4") N3("MAINT", "1"), ENABLE("n2", "up") "disconnect b/n3;");
}

static void a_server_is_disabled_while_it_moves_to_the_gate(void **state)
{
    route.gate_port = 16379;
    route.count = 1;
    check(HEAD N2("UP", "4"), DISABLE("n2") "disconnect b/n2;" MOVE("n2", "192.0.2.12", "16379"));
    check(HEAD ROW("n2", "192.0.2.12:16379", "MAINT", "0"), ENABLE("n2", "up"));
}

static void an_ipv6_address_matches_in_any_notation(void **state)
{
    route.count = 1;
    strcpy(route.server[0].host, "2001:db8:0::12");
    check(HEAD ROW("n2", "[2001:db8::12]:6379", "UP", "4"), "");
}

static void the_server_of_a_removed_node_is_disabled(void **state)
{
    route.count = 2;
    backend.kind = BACKEND_REPLICAS;
    check(HEAD IDLE_N2 N1("UP", "1") N3("UP", "1"), DISABLE("n3") "disconnect b/n3;");
    assert_false(lacks_server);
}

static void a_new_primary_borrows_a_server_until_the_reload(void **state)
{
    check(HEAD N1("UP", "4") IDLE_N3,
          DISABLE("n1") "disconnect b/n1;" MOVE("n1", "192.0.2.12", "6379"));
    check(HEAD ROW("n1", "192.0.2.12:6379", "MAINT", "0") IDLE_N3, ENABLE("n1", "up"));
    check(HEAD ROW("n1", "192.0.2.12:6379", "UP", "4") IDLE_N3, "");
    assert_true(lacks_server);
}

/* HAProxy would reject the command in every pass, and a semicolon would begin another. */
static void a_host_that_is_not_numeric_is_never_sent(void **state)
{
    strcpy(route.server[0].host, "n2.example;quit");
    check(HEAD IDLE_N1, "");
    assert_true(lacks_server);
}

static void readers_leave_the_primary_and_stale_replicas(void **state)
{
    backend.kind = BACKEND_REPLICAS;
    route.server[2].is_stale = true;
    check(HEAD N2("UP", "1") IDLE_N1 N3("DOWN", "1"),
          DISABLE("n2") DISABLE("n3") ENABLE("n1", "down") "disconnect b/n2 b/n3;");
}

static void a_read_backend_lends_no_server(void **state)
{
    backend.kind = BACKEND_REPLICAS;
    check(HEAD N1("UP", "1") N3("UP", "1"), "");
    assert_true(lacks_server);
}

static void a_health_backend_checks_only_the_primary(void **state)
{
    backend.kind = BACKEND_HEALTH;
    route.gate_port = 16379;
    check(HEAD IDLE_N2 N1("UP", "0") IDLE_N3,
          DISABLE("n1") ENABLE("n2", "down") "disconnect b/n1;");
    route.state = ROUTE_NONE;
    check(HEAD N2("UP", "0") IDLE_N1 IDLE_N3, DISABLE("n2") "disconnect b/n2;");
}

static void a_health_backend_keeps_the_previous_primary_during_a_failover(void **state)
{
    backend.kind = BACKEND_HEALTH;
    transition.is_recent = true;
    check(HEAD IDLE_N2 N1("UP", "0") IDLE_N3, ENABLE("n2", "down"));
    route.state = ROUTE_NONE;
    check(HEAD N2("UP", "0") IDLE_N1 IDLE_N3, "");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(a_promotion_disables_the_previous_primary_first, setup),
        cmocka_unit_test_setup(an_unknown_number_of_sessions_is_not_taken_for_none, setup),
        cmocka_unit_test_setup(a_failed_check_of_the_primary_is_not_overruled, setup),
        cmocka_unit_test_setup(a_standby_has_no_weights_and_no_checks_until_it_takes_over, setup),
        cmocka_unit_test_setup(other_backends_are_not_changed, setup),
        cmocka_unit_test_setup(clients_stay_until_there_is_a_successor, setup),
        cmocka_unit_test_setup(clients_may_read_their_last_replies_after_a_handover, setup),
        cmocka_unit_test_setup(a_server_is_disabled_while_it_moves_to_the_gate, setup),
        cmocka_unit_test_setup(an_ipv6_address_matches_in_any_notation, setup),
        cmocka_unit_test_setup(the_server_of_a_removed_node_is_disabled, setup),
        cmocka_unit_test_setup(a_new_primary_borrows_a_server_until_the_reload, setup),
        cmocka_unit_test_setup(a_host_that_is_not_numeric_is_never_sent, setup),
        cmocka_unit_test_setup(readers_leave_the_primary_and_stale_replicas, setup),
        cmocka_unit_test_setup(a_read_backend_lends_no_server, setup),
        cmocka_unit_test_setup(a_health_backend_checks_only_the_primary, setup),
        cmocka_unit_test_setup(a_health_backend_keeps_the_previous_primary_during_a_failover,
                               setup),
    };

    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
