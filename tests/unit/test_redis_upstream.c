// SPDX-License-Identifier: GPL-2.0-or-later
/* Tests which addresses and versions an upstream may have. */
#include "lib/ha/redis_resource/settings/upstream.h"
#include "lib/ha/resource/versions.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static void address_needs_host_and_port(void **state)
{
    static const char *const malformed[] = {
        nullptr,         "",      "host",     "host:", ":1",   "host:0",
        "host:65536",    "a b:1", "::1:6379", "[::1]", "[]:1", "user:secret@host:1",
        "redis://host:1"};
    char host[HOST_PORT_SIZE];
    int port;

    for (size_t i = 0; i < ARRAY_SIZE(malformed); i++)
        assert_false(parse_host_port(malformed[i], host, &port));
    assert_true(parse_host_port("old-1.example.com:6379", host, &port));
    assert_string_equal(host, "old-1.example.com");
    assert_true(parse_host_port("[2001:db8::1]:6383", host, &port));
    assert_string_equal(host, "2001:db8::1");
    assert_int_equal(port, 6383);
}

static void upstream_must_not_be_newer(void **state)
{
    assert_true(version_can_replicate("Redis 7.0.11", "Redis 7.0.15"));
    assert_true(version_can_replicate("Redis 8.10.0", "Redis 8.2.0"));
    assert_false(version_can_replicate("Redis 7.0.15", "Redis 7.2.0"));
    assert_false(version_can_replicate("Valkey 8.1.1", "Valkey 9.0.0"));
}

static void products_share_only_the_format_of_the_fork(void **state)
{
    assert_true(version_can_replicate("Valkey 9.0.0", "Redis 7.2.4"));
    assert_false(version_can_replicate("Valkey 9.0.0", "Redis 7.4.0"));
    assert_true(version_can_replicate("Redis 7.2.4", "Valkey 8.1.1"));
    assert_false(version_can_replicate("Redis 7.0.15", "Valkey 7.2.5"));
    assert_false(version_can_replicate("Redis 8.0.2", "Valkey 9.0.0"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(address_needs_host_and_port),
        cmocka_unit_test(upstream_must_not_be_newer),
        cmocka_unit_test(products_share_only_the_format_of_the_fork),
    };

    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
