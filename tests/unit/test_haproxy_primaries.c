// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Tests how haproxy-watch combines announcements, resignations and Pacemaker's replies.
 */
#include "haproxy/haproxy.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
// cmocka needs setjmp, stdarg and stddef first.
#include <cmocka.h>

#include <string.h>

static struct haproxy_primaries all;
static struct haproxy_primary *const redis = all.primary;

static bool announce(uint64_t epoch)
{
    const struct announcement announcement = {
        .resource = "redis",
        .epoch = epoch,
        .count = 2,
        .server = {{"n1", "192.0.2.11", 6379}, {"n2", "192.0.2.12", 6379}}};

    return haproxy_primaries_announce(&all, &announcement);
}

static void poll_twice(bool exists, const char *node)
{
    haproxy_primary_polled(redis, exists, node);
    haproxy_primary_polled(redis, exists, node);
}

static int elect_n1(void **state)
{
    all.count = 0;
    return !announce(7);
}

static void outdated_messages_are_ignored(void **state)
{
    assert_false(announce(7));
    assert_false(haproxy_primaries_resign(&all, "redis", 6));
    assert_true(haproxy_primaries_resign(&all, "redis", 7));
    assert_false(announce(6));
    assert_int_equal(redis->state, PRIMARY_NONE);
    assert_true(announce(7));
}

static void pacemaker_decides_only_about_an_unconfirmed_primary(void **state)
{
    poll_twice(true, NULL);
    assert_int_equal(redis->state, PRIMARY_ELECTED);
    haproxy_primaries_unconfirm(&all, false);
    haproxy_primary_polled(redis, true, NULL);
    assert_int_equal(redis->state, PRIMARY_ELECTED);
    haproxy_primary_polled(redis, true, NULL);
    assert_int_equal(redis->state, PRIMARY_NONE);
    poll_twice(true, "n2");
    assert_int_equal(redis->state, PRIMARY_ELECTED);
    assert_string_equal(redis->announcement.server[0].host, "192.0.2.12");
}

static void a_stale_attribute_does_not_undo_a_resignation(void **state)
{
    haproxy_primaries_resign(&all, "redis", 7);
    poll_twice(true, "n1");
    assert_int_equal(redis->state, PRIMARY_NONE);
    poll_twice(false, NULL);
    assert_int_equal(redis->state, PRIMARY_RESOURCE_DELETED);
}

static void a_recreated_resource_may_begin_with_a_lower_epoch(void **state)
{
    haproxy_primaries_resign(&all, "redis", 7);
    poll_twice(false, NULL);
    assert_true(announce(1));
}

static void pacemaker_overrules_a_resignation_after_some_polls(void **state)
{
    haproxy_primaries_resign(&all, "redis", 7);
    assert_false(announce(1));
    poll_twice(true, "n1");
    assert_false(haproxy_primary_is_settled(redis));
    poll_twice(true, "n1");
    assert_int_equal(redis->state, PRIMARY_NONE);
    poll_twice(true, "n1");
    assert_int_equal(redis->state, PRIMARY_ELECTED);
    assert_true(announce(2));
}

static void servers_are_restored_without_a_primary(void **state)
{
    char list[] = "redis n1 [2001:db8::11]:6379 a/n1\nredis n1 [2001:db8::11]:6379 b/n1\n"
                  "redis - 192.0.2.14:6379 a/n4\ndamaged\n";

    all.count = 0;
    haproxy_primaries_restore(&all, list);
    assert_int_equal(redis->state, PRIMARY_UNKNOWN);
    assert_int_equal(redis->announcement.count, 1);
    assert_string_equal(redis->announcement.server[0].host, "2001:db8::11");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(outdated_messages_are_ignored, elect_n1),
        cmocka_unit_test_setup(pacemaker_decides_only_about_an_unconfirmed_primary, elect_n1),
        cmocka_unit_test_setup(a_stale_attribute_does_not_undo_a_resignation, elect_n1),
        cmocka_unit_test_setup(a_recreated_resource_may_begin_with_a_lower_epoch, elect_n1),
        cmocka_unit_test_setup(pacemaker_overrules_a_resignation_after_some_polls, elect_n1),
        cmocka_unit_test(servers_are_restored_without_a_primary),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
