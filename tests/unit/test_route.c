// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Tests how routes are encoded, parsed and ordered.
 */
#include "lib/ha/routing/route.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
// cmocka.h requires the headers above.
#include <cmocka.h>

#include "lib/base/memory.h"
#include <errno.h>
#include <string.h>

static const struct route sample = {
    .resource = "redis",
    .epoch = ROUTE_EPOCH_MAX,
    .serial = ROUTE_SERIAL_FINAL,
    .state = ROUTE_OPEN,
    .gate_port = 16379,
    .count = 3,
    .server = {{.node = "n2", .host = "192.0.2.12", .port = 6379},
               {.node = "n3", .host = "2001:db8::3", .port = 1, .is_stale = true},
               {.node = "n1", .host = "n1.example", .port = 65535}}};

static int read_text(const char *text, struct route *read)
{
    return route_read(text, strlen(text), read);
}

/* ---- The format ---- */

static void a_route_survives_a_round_trip_in_every_state(void **state)
{
    for (enum route_state each = ROUTE_NONE; each <= ROUTE_OPEN; each++) {
        struct route written, read;
        cleanup_free char *text = nullptr;

        memcpy(&written, &sample, sizeof(written));
        written.state = each;
        text = route_write(&written);
        assert_int_equal(read_text(text, &read), 0);
        assert_memory_equal(&read, &written, sizeof(written));
    }
}

static void invalid_names_and_long_routes_are_not_written(void **state)
{
    static const char *const names[] = {"", "n 3", "n3\nprimary", "n\t3"};
    struct route route = sample;

    for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
        strcpy(route.server[1].node, names[i]);
        assert_null(route_write(&route));
    }
    memset(route.server[0].node, 'n', ROUTE_NAME_SIZE - 1);
    for (route.count = 1; route.count < ROUTE_SERVERS_MAX; route.count++)
        route.server[route.count] = route.server[0];
    assert_null(route_write(&route));
}

#define START   "redis-ha-route 1 resource=redis "
#define HEADER  START "epoch=7 serial=1 state=open\n"
#define PRIMARY "primary node=n2 host=h port=1\n"
#define REPLICA "replica node=n1 host=h port=1 stale=0\n"

static void unknown_fields_and_lines_are_ignored(void **state)
{
    struct route read;

    assert_int_equal(read_text(START "epoch=7 serial=9 state=draining more=1\n"
                                     "primary node=n2 host=h port=1 more=1\n"
                                     "replica node=n1 host=h port=1 stale=1 more=1\n"
                                     "witness node=n9\n",
                               &read),
                     0);
    assert_int_equal(read.count, 2);
    assert_int_equal(read.state, ROUTE_DRAINING);
    assert_true(read.server[1].is_stale);
    assert_int_equal(read_text("redis-ha-route 2\n", &read), -EPROTONOSUPPORT);
}

static void malformed_messages_are_rejected(void **state)
{
    static const char *const bad[] = {"",
                                      "\n",
                                      "RH",
                                      HEADER,
                                      START "epoch=7\n" PRIMARY,
                                      START "epoch=x serial=1 state=open\n" PRIMARY,
                                      START "epoch=1125899906842625 serial=1 state=open\n" PRIMARY,
                                      START "epoch=-1 serial=1 state=open\n" PRIMARY,
                                      START "epoch=7 serial=1 state=none\n" PRIMARY,
                                      START "epoch=7 serial=1 state=ajar\n" PRIMARY,
                                      HEADER REPLICA,
                                      HEADER "primary node=\"n 2\" host=h port=1\n",
                                      HEADER REPLICA PRIMARY,
                                      HEADER PRIMARY PRIMARY,
                                      HEADER PRIMARY "gate port=0\n",
                                      HEADER "primary node=n2 host=h\n",
                                      HEADER "primary node=n2 host=h port=0\n",
                                      HEADER "primary node=n2 host=h port=65536\n",
                                      HEADER "primary node=n2 host=h port=1x\n",
                                      HEADER "primary node=n\033[2J host=h port=1\n"};
    struct route read;

    for (size_t i = 0; i < ARRAY_SIZE(bad); i++)
        if (read_text(bad[i], &read) != -EBADMSG)
            fail_msg("accepted an invalid message: \"%s\"", bad[i]);
}

static void a_receipt_survives_a_round_trip(void **state)
{
    const struct route_receipt receipt = {
        .resource = "redis", .can_drain = true, .serial = 1ULL << 40};
    cleanup_free char *text = route_receipt_write(&receipt);
    struct route_receipt read = {};

    assert_true(route_receipt_read(text, &read));
    assert_string_equal(read.resource, "redis");
    assert_true(read.can_drain);
    assert_int_equal(read.serial, receipt.serial);
    assert_false(route_receipt_read(HEADER, &read));
}

/* ---- Ordering ---- */

static struct route_table table;

static int setup(void **state)
{
    table.count = 0;
    return 0;
}

static bool is_accepted(uint64_t epoch, uint64_t serial, enum route_state state, int64_t now_ms)
{
    struct route route;

    memcpy(&route, &sample, sizeof(route));
    route.epoch = epoch;
    route.serial = serial;
    route.state = state;
    return route_table_update(&table, &route, now_ms);
}

static void routes_are_ordered_by_epoch_and_then_by_serial(void **state)
{
    assert_true(is_accepted(7, 100, ROUTE_OPEN, 0));
    assert_false(is_accepted(7, 100, ROUTE_OPEN, 0));
    assert_true(is_accepted(7, 101, ROUTE_DRAINING, 0));
    assert_false(is_accepted(7, 100, ROUTE_OPEN, 0));
    assert_true(is_accepted(7, ROUTE_SERIAL_FINAL, ROUTE_NONE, 0));
    assert_false(is_accepted(7, 102, ROUTE_OPEN, 0));
    assert_true(is_accepted(8, 0, ROUTE_NONE, 0));
    assert_false(is_accepted(7, ROUTE_SERIAL_FINAL, ROUTE_NONE, 0));
    assert_int_equal(table.count, 1);
}

static void the_later_of_two_equal_serials_counts(void **state)
{
    assert_true(is_accepted(7, 100, ROUTE_OPEN, 0));
    assert_true(is_accepted(7, 100, ROUTE_NONE, 0));
    assert_true(is_accepted(7, 100, ROUTE_OPEN, 0));
}

static void an_erased_resource_may_begin_with_the_same_epoch(void **state)
{
    assert_true(is_accepted(8, ROUTE_SERIAL_FINAL, ROUTE_NONE, 0));
    assert_false(is_accepted(8, 100, ROUTE_OPEN, 2 * ROUTE_REPEAT_MS));
    assert_true(is_accepted(8, 100, ROUTE_OPEN, 3 * ROUTE_REPEAT_MS));
}

static void an_epoch_is_forgotten_only_if_nobody_repeats_it(void **state)
{
    assert_true(is_accepted(8, 100, ROUTE_OPEN, 0));
    assert_false(is_accepted(8, 99, ROUTE_OPEN, 10000));
    assert_false(is_accepted(7, 1, ROUTE_OPEN, 24999));
    assert_true(is_accepted(7, 1, ROUTE_OPEN, 25000));
}

static void resources_keep_their_entries_in_a_full_table(void **state)
{
    struct route route = sample;

    for (int i = 0; i <= ROUTE_RESOURCES_MAX; i++) {
        snprintf(route.resource, sizeof(route.resource), "redis%d", i);
        route.epoch--;
        assert_ptr_equal(route_table_update(&table, &route, 0),
                         i < ROUTE_RESOURCES_MAX ? &table.route[i] : nullptr);
    }
    route = table.route[3];
    route.epoch++;
    assert_ptr_equal(route_table_update(&table, &route, 0), &table.route[3]);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(a_route_survives_a_round_trip_in_every_state, setup),
        cmocka_unit_test_setup(invalid_names_and_long_routes_are_not_written, setup),
        cmocka_unit_test_setup(unknown_fields_and_lines_are_ignored, setup),
        cmocka_unit_test_setup(malformed_messages_are_rejected, setup),
        cmocka_unit_test_setup(a_receipt_survives_a_round_trip, setup),
        cmocka_unit_test_setup(routes_are_ordered_by_epoch_and_then_by_serial, setup),
        cmocka_unit_test_setup(the_later_of_two_equal_serials_counts, setup),
        cmocka_unit_test_setup(an_epoch_is_forgotten_only_if_nobody_repeats_it, setup),
        cmocka_unit_test_setup(an_erased_resource_may_begin_with_the_same_epoch, setup),
        cmocka_unit_test_setup(resources_keep_their_entries_in_a_full_table, setup),
    };

    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
