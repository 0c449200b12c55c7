// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Tests the report that redis-ha reads from redis-watch, and how its values are formatted.
 */
#include "lib/ha/text/format.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
// cmocka wants setjmp, stdarg and stddef before it
#include <cmocka.h>

#include <errno.h>
#include <string.h>

static void a_report_survives_serialization(void **unused)
{
    struct report report = {
        .resource = "redis",
        .node = "n1",
        .state = REPORT_BLOCKED,
        .is_down_since_exact = true,
        .successor = "n3",
        .node_count = 2,
        .nodes = {{.name = "n1", .keys = 2001}, {.name = "n2", .awaited = true}},
        .endpoint_count = 1,
        .endpoints =
            {{.node = "n1", .host = "192.0.2.10", .port = 6379, .error = 110, .last_success_s = 7}},
    };
    struct report read;
    cleanup_free char *text = nullptr;
    cleanup_free char *again = nullptr;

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
    assert_true(read.is_down_since_exact);
    assert_int_equal(read.nodes[0].keys, 2001);
    for (size_t length = strlen(text) - 1; length > 0; length--) {
        text[length] = '\0';
        assert_int_equal(report_read(text, &read), -EBADMSG);
    }
}

/* redis-watch keeps running for a while after the package has been replaced. */
static void unknown_fields_are_skipped(void **unused)
{
    struct report read;

    assert_int_equal(
        report_read(
            "redis-ha-report 2 resource=redis node=n1 state=has-primary reason=new primary=n1\n"
            "moon phase=full\nnode name=n1 status=new host=192.0.2.1 x=1\n"
            "promotion cause=new to=n1\nend",
            &read),
        0);
    assert_string_equal(read.primary, "n1");
    assert_string_equal(read.nodes[0].host, "192.0.2.1");
    assert_false(read.is_down_since_exact);
    assert_int_equal(read.promotion_count, 1);
    assert_int_equal(read.promotions[0].lost, -1);
    assert_int_equal(read.nodes[0].lag_s, -1);
    assert_false(read.has_totals);
    assert_int_equal(report_read("redis-ha-report 1 redis n1\nend", &read), -EPROTONOSUPPORT);
}

/* Otherwise redis-ha could not read any report while such a promotion is on record. */
static void every_cause_of_a_promotion_can_be_read(void **unused)
{
    for (int cause = REDIS_CAUSE_FIRST; cause <= (int)REDIS_CAUSE_LAST; cause++) {
        struct report report = {.resource = "redis", .node = "n1", .promotion_count = 1}, read;
        cleanup_free char *text = nullptr;

        report.promotions[0] =
            (struct report_promotion){.when_s = 1, .to = "n1", .cause = (enum redis_cause)cause};
        text = report_write(&report);
        assert_int_equal(report_read(text, &read), 0);
        assert_int_equal(read.promotions[0].cause, cause);
        assert_non_null(format_cause(&read.promotions[0]));
    }
}

static void key_counts_have_separators(void **unused)
{
    assert_string_equal(format_keys(0), "0 keys");
    assert_string_equal(format_keys(1), "1 key");
    assert_string_equal(format_keys(999), "999 keys");
    assert_string_equal(format_keys(1000), "1,000 keys");
    assert_string_equal(format_keys(1004011), "1,004,011 keys");
}

static void only_a_real_loss_is_a_lower_bound(void **unused)
{
    struct report_promotion promotion = {.from = "n1", .lost = 168000};

    assert_string_equal(format_loss(&promotion), "at least 168 kB");
    promotion.lost = 0;
    assert_string_equal(format_loss(&promotion), "nothing");
    promotion.lost = -1;
    assert_string_equal(format_loss(&promotion), "unknown");
}

static void downtime_is_never_presented_as_more_exact_than_it_is(void **unused)
{
    struct report_promotion promotion = {.downtime_ms = 20000, .cause = REDIS_CAUSE_STARTED};

    assert_string_equal(format_downtime(&promotion), "up to 20 s");
    promotion.cause = REDIS_CAUSE_HUNG;
    assert_string_equal(format_downtime(&promotion), "at least 20 s");
    promotion.cause = REDIS_CAUSE_MOVED;
    assert_string_equal(format_downtime(&promotion), "20 s");
    promotion.cause = REDIS_CAUSE_FORCED;
    promotion.is_unobserved = true;
    assert_string_equal(format_downtime(&promotion), "up to 20 s");
    promotion.downtime_ms = 0;
    assert_string_equal(format_downtime(&promotion), "-");
}

/* `take-over` forces a promotion too, so the text must not name `force-promote`. */
static void a_cause_fits_every_promotion_that_has_it(void **unused)
{
    struct report_promotion promotion = {.from = "n1", .cause = REDIS_CAUSE_FORCED};

    assert_string_equal(format_cause(&promotion), "forced by an operator");
    promotion.cause = REDIS_CAUSE_DETACHED;
    assert_string_equal(format_cause(&promotion), "n1 was partitioned or demoted");
}

static void selfcheck_messages_for_other_resources_are_ignored(void **unused)
{
    cleanup_strlist struct strlist values = {};
    char node[NODE_NAME_SIZE];

    assert_false(selfcheck_read("redis-ha-checked 1 other n1\n", 28, "redis", node, &values));
    assert_false(selfcheck_read("redis-ha-checked 1 redis \n", 26, "redis", node, &values));
    assert_false(selfcheck_read("", 0, "redis", node, &values));
    assert_true(
        selfcheck_read("redis-ha-checked 1 redis n1\na=\033[2J", 34, "redis", node, &values));
    assert_string_equal(strlist_lookup(&values, "a"), " [2J");
    assert_true(request_matches("redis-ha-check 1 redis\n", SELFCHECK_COMMAND, "redis"));
    assert_true(request_matches("redis-ha-check 1 redis later\n", SELFCHECK_COMMAND, "redis"));
    assert_false(request_matches("redis-ha-check 1 redis2\n", SELFCHECK_COMMAND, "redis"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_report_survives_serialization),
        cmocka_unit_test(unknown_fields_are_skipped),
        cmocka_unit_test(every_cause_of_a_promotion_can_be_read),
        cmocka_unit_test(key_counts_have_separators),
        cmocka_unit_test(only_a_real_loss_is_a_lower_bound),
        cmocka_unit_test(downtime_is_never_presented_as_more_exact_than_it_is),
        cmocka_unit_test(a_cause_fits_every_promotion_that_has_it),
        cmocka_unit_test(selfcheck_messages_for_other_resources_are_ignored),
    };

    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
