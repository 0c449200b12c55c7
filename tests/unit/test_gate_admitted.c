// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Tests for how long the address of a node stays admitted.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "agents/redis/watch/gate/admitted.h"
#include "lib/base/str.h"

static struct admitted admitted;

static bool admits_at(const char *host, int64_t now_ms)
{
    admitted_expire(&admitted, now_ms);
    for (size_t i = 0; i < admitted.count; i++) {
        if (str_eq(admitted.address[i].host, host))
            return true;
    }
    return false;
}

static int teardown(void **state)
{
    admitted_clear(&admitted);
    return 0;
}

static void virtual_ip_stays_admitted_while_it_moves(void **state)
{
    admitted_announce(&admitted, 1, "192.0.2.11 2001:db8::10", 1000);
    admitted_announce(&admitted, 1, "192.0.2.11", 2000);
    assert_true(admits_at("2001:db8::10", 3000));
    admitted_announce(&admitted, 2, "192.0.2.12 2001:db8::10", 3000);
    assert_true(admits_at("2001:db8::10", 3000 + 2 * ADMITTED_GRACE_MS));
}

static void only_an_address_that_was_given_up_expires(void **state)
{
    admitted_announce(&admitted, 1, "192.0.2.11 198.51.100.11", 1000);
    admitted_announce(&admitted, 2, "192.0.2.12", 1000);
    admitted_announce(&admitted, 1, "192.0.2.11", 2000);
    admitted_announce(&admitted, 1, "192.0.2.11", 3000);
    assert_true(admits_at("198.51.100.11", 1999 + ADMITTED_GRACE_MS));
    assert_false(admits_at("198.51.100.11", 2000 + ADMITTED_GRACE_MS));
    assert_int_equal(admitted.count, 2);
}

static void only_numeric_addresses_are_admitted(void **state)
{
    admitted_announce(&admitted, 1, "n1 192.0.2.0/24 '' 2001:DB8:0::11 fe80::1%eth0", 1000);
    assert_true(admits_at("2001:db8::11", 1000));
    assert_int_equal(admitted.count, 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(virtual_ip_stays_admitted_while_it_moves, teardown),
        cmocka_unit_test_teardown(only_an_address_that_was_given_up_expires, teardown),
        cmocka_unit_test_teardown(only_numeric_addresses_are_admitted, teardown),
    };

    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
