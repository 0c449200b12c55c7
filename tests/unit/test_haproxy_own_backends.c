// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Tests how a promotion changes the user's own backends, and how their purpose is inferred.
 */
#include "haproxy_samples.h"

#include "agents/haproxy/watch/diagnostics.c"

#define ROW(backend, name, address, status, check)                                                 \
    backend "," name "," status ",2," check "," address ":6379,,,,1\n"
#define N1(backend, status) ROW(backend, "n1", "192.0.2.11", status, "L7OK")
#define N2(backend, status) ROW(backend, "n2", "192.0.2.12", status, "L7OK")
#define N3(backend, status) ROW(backend, "n3", "192.0.2.13", status, "L7OK")

#define MARK_UP(server)   "set server " server " health up;"
#define MARK_DOWN(server) "set server " server " health down;"
#define SWITCH_W          MARK_DOWN("w/n1") MARK_UP("w/n2") "disconnect w/n1;"

/* ---- A promotion ---- */

/* The role has moved from n1 to n2. */
static void check_commands(const char *servers, const char *commands)
{
    const struct route route = sample_route();
    cleanup_free struct backends *generated =
        sample_backends("defaults generated:primary-of:redis", nullptr);
    cleanup_haproxy_stat struct haproxy_stat stat = {};
    cleanup_plan struct plan plan = {};

    assert_int_equal(haproxy_stat_read(servers, &stat), 0);
    own_backends_plan(&plan, &stat, generated, &route, "n1");
    assert_plan(&plan, commands);
}

static void a_backend_that_checks_the_role_is_switched(void **state)
{
    check_commands(HEAD N1("w", "UP") N2("w", "DOWN") N3("w", "DOWN"), SWITCH_W);
    /* HAProxy has noticed the failure of the previous primary. */
    check_commands(HEAD N1("w", "DOWN") N2("w", "DOWN") N3("w", "DOWN"),
                   MARK_UP("w/n2") "disconnect w/n1;");
    /* It has also noticed the promotion. */
    check_commands(HEAD N1("w", "DOWN") N2("w", "UP") N3("w", "DOWN"), "disconnect w/n1;");
    /* It has only noticed the promotion. */
    check_commands(HEAD N1("w", "UP") N2("w", "UP") N3("w", "DOWN"),
                   MARK_DOWN("w/n1") "disconnect w/n1;");
}

static void check_incomplete(bool is_incomplete, const char *servers, const char *commands)
{
    struct route route = sample_route();
    cleanup_free struct backends *generated = sample_backends("", nullptr);
    cleanup_haproxy_stat struct haproxy_stat stat = {};
    cleanup_plan struct plan plan = {};

    route.server[1].is_incomplete = is_incomplete;
    assert_int_equal(haproxy_stat_read(servers, &stat), 0);
    own_backends_plan_incomplete(&plan, &stat, generated, &route);
    assert_plan(&plan, commands);
}

static void an_incomplete_replica_stays_down_until_it_is_repaired(void **state)
{
    const char *suspended = HEAD ROW("r", "n1", "192.0.2.11", "DOWN", "") N3("r", "UP");

    check_incomplete(false, HEAD N1("r", "UP") N2("r", "DOWN") N3("r", "UP"), "");
    check_incomplete(true, HEAD N1("r", "UP") N2("r", "DOWN") N3("r", "UP"),
                     "disable health r/n1;" MARK_DOWN("r/n1") "disconnect r/n1;");
    check_incomplete(true, suspended, "");
    check_incomplete(false, suspended, "enable health r/n1;");
    /* This may be a server that never had a check, which nothing would bring back. */
    check_incomplete(true, HEAD ROW("r", "n1", "192.0.2.11", "no check", ""),
                     "enable health r/n1;");
}

static void a_read_backend_is_not_changed(void **state)
{
    check_commands(HEAD N1("replicas", "DOWN") N2("replicas", "UP") N3("replicas", "UP"),
                   "disconnect replicas/n1;");
    check_commands(HEAD N1("all", "UP") N2("all", "UP") N3("all", "UP"), "");
    /* The new primary has already left the read backend, where the other replica is up. */
    check_commands(HEAD N1("replicas", "DOWN") N2("replicas", "DOWN") N3("replicas", "UP"),
                   "disconnect replicas/n1;");
    check_commands(HEAD N1("replicas", "UP") N2("replicas", "DOWN") N3("replicas", "UP"), "");
}

static void a_generated_backend_is_not_changed(void **state)
{
    check_commands(HEAD N1("generated", "UP") N2("generated", "DOWN"), "");
}

static void backends_are_planned_independently(void **state)
{
    check_commands(HEAD N1("w", "UP") N2("w", "DOWN") N1("r", "DOWN") N2("r", "UP") N2("x", "DOWN")
                       N1("x", "UP") N1("web", "UP"),
                   MARK_DOWN("w/n1") MARK_DOWN("x/n1") MARK_UP("w/n2")
                       MARK_UP("x/n2") "disconnect w/n1 r/n1 x/n1;");
}

static void maintenance_and_drain_modes_are_respected(void **state)
{
    /* The new primary is in maintenance, or drained. */
    check_commands(HEAD N1("w", "UP") ROW("w", "n2", "192.0.2.12", "MAINT", ""), "");
    check_commands(HEAD N1("w", "UP") ROW("w", "n2", "192.0.2.12", "DRAIN", "L7OK"), "");
    /* The previous primary is drained. */
    check_commands(HEAD ROW("w", "n1", "192.0.2.11", "DRAIN", "L7OK") N2("w", "DOWN"),
                   MARK_UP("w/n2"));
}

/* Without a check, nothing would ever correct a wrong state. */
static void servers_without_checks_are_not_marked_down(void **state)
{
    check_commands(HEAD ROW("w", "n1", "192.0.2.11", "no check", "")
                       ROW("w", "n2", "192.0.2.12", "no check", ""),
                   "");
    /* These servers track those of a later backend. HAProxy rejects the commands for w/n2. */
    check_commands(
        HEAD ROW("w", "n1", "192.0.2.11", "UP", "") ROW("w", "n2", "192.0.2.12", "DOWN", "")
            N1("checks", "UP") N2("checks", "DOWN"),
        MARK_DOWN("checks/n1") MARK_UP("w/n2") MARK_UP("checks/n2") "disconnect w/n1 checks/n1;");
}

static void checks_that_release_1_1_has_disabled_are_enabled(void **state)
{
    check_commands(HEAD N1("w", "UP") ROW("w", "n2", "192.0.2.12", "DOWN", "")
                       ROW("w", "n3", "192.0.2.13", "DOWN", ""),
                   SWITCH_W);
}

#define ON_OTHER_NETWORK(backend)                                                                  \
    ROW(backend, "n1", "198.51.100.1", "UP", "L7OK")                                               \
    ROW(backend, "n2", "198.51.100.2", "DOWN", "L7OK")

static void a_server_is_found_by_its_name(void **state)
{
    check_commands(HEAD ON_OTHER_NETWORK("w"), SWITCH_W);
    check_commands(HEAD ON_OTHER_NETWORK("w") N1("generated", "MAINT"), SWITCH_W);
    check_commands(HEAD
                   "w,n1,UP,2,L7OK,192.0.2.11:7000,,,,1\nw,n2,DOWN,2,L7OK,192.0.2.12:7000,,,,1\n"
                   "w,n22,DOWN,2,L7OK,198.51.100.2:6379,,,,1\n",
                   "");
    check_commands(HEAD "w,a,UP,2,L7OK,[2001:db8:0::11]:6379,,,,1\nw,b,DOWN,2,L7OK,:6379,,,,1\n",
                   "");
}

static void another_redis_on_the_same_nodes_keeps_its_clients(void **state)
{
    check_commands(HEAD N1("w", "UP") N2("w", "DOWN") ON_OTHER_NETWORK("other"), SWITCH_W);
}

/* ---- The survey ---- */

#define FRONTEND(name) name ",FRONTEND,OPEN,0,,,,,,1\n"

static void check_survey(const char *config, const char *servers, struct own_backends expected)
{
    const struct route route = sample_route();
    cleanup_free struct backends *generated = sample_backends(config, nullptr);
    cleanup_haproxy_stat struct haproxy_stat stat = {};
    struct own_backends own;

    assert_int_equal(haproxy_stat_read(servers, &stat), 0);
    own = own_backends_survey(&stat, generated, &route);
    assert_true(str_eq(own.any, expected.any));
    assert_true(str_eq(own.writes, expected.writes));
    assert_true(str_eq(own.mixed, expected.mixed));
}

static void mixed_backends_are_detected(void **state)
{
    check_survey("", HEAD N1("all", "UP") N2("all", "UP") N3("all", "UP"),
                 (struct own_backends){.any = "all", .mixed = "all"});
    check_survey("", HEAD N1("all", "UP") N2("all", "UP") N1("w", "DOWN") N2("w", "UP"),
                 (struct own_backends){.any = "all", .mixed = "all"});
    check_survey("", HEAD N1("replicas", "UP") N2("replicas", "DOWN") N3("replicas", "UP"),
                 (struct own_backends){.any = "replicas"});
    /* The first check of a new worker has no result yet. */
    check_survey("", HEAD ROW("w", "n1", "192.0.2.11", "UP", "INI") N2("w", "UP"),
                 (struct own_backends){.any = "w"});
}

static void a_mixed_backend_is_harmless_beside_one_for_writes(void **state)
{
    check_survey("",
                 HEAD FRONTEND("w") N1("all", "UP") N2("all", "UP") N1("w", "DOWN") N2("w", "UP"),
                 (struct own_backends){.any = "all", .writes = "w"});
    check_survey("defaults w:primary-of:redis", HEAD N2("w", "UP") N1("all", "UP") N2("all", "UP"),
                 (struct own_backends){.any = "all"});
}

static void an_unknown_address_counts_only_beside_a_generated_backend(void **state)
{
    const char *servers = HEAD ROW("local", "a", "127.0.0.1", "MAINT", "");

    check_survey("", servers, (struct own_backends){});
    check_survey("defaults w:primary-of:redis", servers, (struct own_backends){.any = "local"});
}

#define FAILED(backend, name, address, check, text)                                                \
    backend "," name ",DOWN,2," check "," address ":6379,,," text ",1\n"

static void check_failure(const char *servers, const char *expected)
{
    const struct route route = sample_route();
    cleanup_haproxy_stat struct haproxy_stat stat = {};
    cleanup_free char *failure = nullptr;

    assert_int_equal(haproxy_stat_read(servers, &stat), 0);
    failure = find_failed_check(&stat, &route, "own");
    assert_true(str_eq(failure, expected));
}

static void only_a_failed_check_of_the_primary_is_reported(void **state)
{
    check_failure(HEAD FAILED("own", "n1", "192.0.2.11", "L7RSP", "no master")
                      FAILED("own", "n2", "192.0.2.12", "* L4TOUT", " at step 1"),
                  "L4TOUT for own/n2 at 192.0.2.12:6379: at step 1");
    check_failure(HEAD FAILED("replicas", "n2", "192.0.2.12", "L7RSP", "no slave"), nullptr);
    check_failure(HEAD N2("own", "DOWN"), nullptr); /* The server is coming up. */
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_backend_that_checks_the_role_is_switched),
        cmocka_unit_test(an_incomplete_replica_stays_down_until_it_is_repaired),
        cmocka_unit_test(a_read_backend_is_not_changed),
        cmocka_unit_test(a_generated_backend_is_not_changed),
        cmocka_unit_test(backends_are_planned_independently),
        cmocka_unit_test(maintenance_and_drain_modes_are_respected),
        cmocka_unit_test(servers_without_checks_are_not_marked_down),
        cmocka_unit_test(checks_that_release_1_1_has_disabled_are_enabled),
        cmocka_unit_test(a_server_is_found_by_its_name),
        cmocka_unit_test(another_redis_on_the_same_nodes_keeps_its_clients),
        cmocka_unit_test(mixed_backends_are_detected),
        cmocka_unit_test(a_mixed_backend_is_harmless_beside_one_for_writes),
        cmocka_unit_test(an_unknown_address_counts_only_beside_a_generated_backend),
        cmocka_unit_test(only_a_failed_check_of_the_primary_is_reported),
    };

    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
