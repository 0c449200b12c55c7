// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Tests which of HAProxy's limits the self-check compares with the settings of Redis.
 */
#include "haproxy_samples.h"

#include "agents/redis/selfcheck/settings.c"

#define BACKENDS  "defaults reads:replicas-of:redis\ndefaults cached:replicas-of:cache\n"
#define READ_PORT "frontend read-port\n default_backend reads\n"
#define LOW_LIMITS                                                                                 \
    "frontend replication-port\n maxconn 256\n default_backend reads\n"                            \
    "defaults\n maxconn 64\nfrontend ready-port\ndefaults\n"

static int admitted(const char *configuration, const char *resource)
{
    cleanup_haproxy_sections struct haproxy_sections sections = {};

    haproxy_sections_add_text(&sections, configuration);
    return admitted_clients(&sections, resource);
}

static void lower_limits_of_other_ports_do_not_count(void **state)
{
    assert_int_equal(admitted(BACKENDS LOW_LIMITS READ_PORT " maxconn 4096\n", "redis"), 4096);
    assert_int_equal(admitted(BACKENDS LOW_LIMITS READ_PORT " # maxconn 9\n", "redis"), UNLIMITED);
}

static void a_read_port_inherits_its_limit(void **state)
{
    assert_int_equal(
        admitted("global\n maxconn 8192\n" BACKENDS "defaults\n maxconn 4096\n" READ_PORT, "redis"),
        4096);
    assert_int_equal(admitted(BACKENDS LOW_LIMITS READ_PORT "global\n maxconn 900\n", "redis"),
                     900);
}

static void each_instance_has_its_own_limit(void **state)
{
    const char *both =
        BACKENDS READ_PORT " maxconn 4096\n"
                           "frontend other\n maxconn 20000\n use_backend cached if TRUE\n";

    assert_int_equal(admitted(both, "redis"), 4096);
    assert_int_equal(admitted(both, "cache"), 20000);
}

static void the_lowest_limit_counts_for_own_backends(void **state)
{
    assert_int_equal(admitted("global\n maxconn 50000\nlisten redis\n maxconn 700\n", "redis"),
                     700);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(lower_limits_of_other_ports_do_not_count),
        cmocka_unit_test(a_read_port_inherits_its_limit),
        cmocka_unit_test(each_instance_has_its_own_limit),
        cmocka_unit_test(the_lowest_limit_counts_for_own_backends),
    };

    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
