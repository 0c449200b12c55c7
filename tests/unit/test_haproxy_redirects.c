// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Tests the commands that send a write backend through redis-gate and back.
 */
#include "haproxy/haproxy.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
// cmocka.h requires the headers above.
#include <cmocka.h>

#define STAT                                                                                       \
    "# pxname,svname,status,type,check_status,addr,scur,slim,tracked,last_chk\n"                   \
    "w,n1,UP,2,L7OK,[2001:db8::1]:%d,,,,\n"                                                        \
    "reads,n1,UP,2,L7OK,[2001:db8::1]:6379,,,,\n"
#define SEND_TO(port)                                                                              \
    "set server w/n1 addr 2001:db8::1 port " #port ";shutdown sessions server w/n1;"

#define NOT_ANNOUNCED (-1)

static void read_stat(const struct haproxy_redirects *redirects, int port,
                      struct haproxy_stat *stat)
{
    cleanup_free char *text = xasprintf(STAT, port);

    assert_int_equal(haproxy_stat_read(text, stat), 0);
    haproxy_redirects_resolve(redirects, stat);
}

static void assert_commands(const struct haproxy_route *changes, const char *expected)
{
    cleanup_free char *commands = strlist_join((const char *const *)changes->up.item, "", "");

    assert_string_equal(commands, expected);
}

/* Plans for a server that has `port` now, and checks the commands. Returns true if it is gated. */
static bool plan(struct haproxy_redirects *redirects, int port, int gate_port, const char *commands)
{
    cleanup_haproxy_stat struct haproxy_stat stat = {0};
    cleanup_haproxy_route struct haproxy_route changes = {0};
    const struct haproxy_primary primary = {
        .announcement = {.resource = "redis", .gate_port = gate_port},
        .state = PRIMARY_ELECTED,
        .was_announced = gate_port != NOT_ANNOUNCED};
    const struct strlist writers = {.count = 1, .item = (char *[]){"w/n1", NULL}};
    bool is_gated;

    read_stat(redirects, port, &stat);
    is_gated = haproxy_redirects_plan(redirects, &stat, &primary, &writers, &changes);
    assert_commands(&changes, commands);
    return is_gated;
}

static void nothing_is_recorded_while_the_mode_is_off(void **unused)
{
    struct haproxy_redirects redirects = {0};

    assert_false(plan(&redirects, 6379, 0, ""));
    assert_false(plan(&redirects, 6379, NOT_ANNOUNCED, ""));
    assert_null(redirects.first);
}

static void the_configured_port_is_restored_after_any_changes(void **unused)
{
    cleanup_haproxy_redirects struct haproxy_redirects redirects = {0};

    assert_false(plan(&redirects, 6379, 16379, SEND_TO(16379)));
    assert_true(plan(&redirects, 16379, 16379, ""));
    assert_true(plan(&redirects, 16379, ANNOUNCEMENT_CLOSED_PORT, SEND_TO(1)));
    assert_false(plan(&redirects, 1, 0, SEND_TO(6379)));
    /* A worker has loaded the list from before these changes. */
    assert_false(plan(&redirects, 16379, 0, SEND_TO(6379)));
}

static void a_restarted_daemon_keeps_the_mode_without_an_announcement(void **unused)
{
    cleanup_haproxy_redirects struct haproxy_redirects redirects = {0};

    assert_false(plan(&redirects, 6379, 16379, SEND_TO(16379)));
    assert_false(plan(&redirects, 6379, NOT_ANNOUNCED, SEND_TO(16379)));
    assert_true(plan(&redirects, 16379, NOT_ANNOUNCED, ""));
}

static void assert_check_commands(int check_port, const char *commands)
{
    cleanup_haproxy_redirects struct haproxy_redirects redirects = {0};
    cleanup_haproxy_stat struct haproxy_stat stat = {0};
    cleanup_haproxy_route struct haproxy_route changes = {0};
    cleanup_free char *state = xasprintf(
        "1\n2 w 1 n1 2001:db8::1 2 0 1 1 9 15 3 3 6 0 0 0 - 16379 - 0 %d - - 0\n", check_port);

    assert_false(plan(&redirects, 6379, 16379, SEND_TO(16379)));
    read_stat(&redirects, 16379, &stat);
    haproxy_redirects_plan_checks(&stat, state, &changes);
    assert_commands(&changes, commands);
}

static void health_checks_keep_their_port(void **unused)
{
    assert_check_commands(0, "set server w/n1 check-port 6379;");
    assert_check_commands(9000, "");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(nothing_is_recorded_while_the_mode_is_off),
        cmocka_unit_test(the_configured_port_is_restored_after_any_changes),
        cmocka_unit_test(a_restarted_daemon_keeps_the_mode_without_an_announcement),
        cmocka_unit_test(health_checks_keep_their_port),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
