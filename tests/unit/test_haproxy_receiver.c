// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Tests how haproxy-watch recognizes a handover, and what it reports. No pass is run.
 */
#define attr_manager_set record_attribute
#define worker_busy      is_always_busy
#define cpg_group_send   record_receipt
#include "agents/haproxy/watch/receiver.c"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
// cmocka.h requires the headers above.
#include <cmocka.h>

static struct receiver receiver;
static int receipts;
static bool is_reported_as_gated;

bool is_always_busy(const struct worker *worker)
{
    return true;
}

int record_receipt(struct cpg_group *group, const void *bytes, size_t length)
{
    receipts++;
    return 0;
}

void record_attribute(struct attr_manager *manager, const char *name, const char *value,
                      unsigned dampening_ms)
{
    if (str_eq(name, "haproxy" GATED_ATTRIBUTE))
        is_reported_as_gated = value;
}

static int setup(void **state)
{
    static struct loop *loop; /* It does not run. */

    loop = loop ? loop : loop_new();
    memset(&receiver, 0, sizeof(receiver));
    receiver.announcer = address_announcer_open(loop, send_addresses, &receiver);
    receipts = 0;
    return 0;
}

static void deliver(uint64_t epoch, uint64_t serial, enum route_state state, const char *node)
{
    struct route route = {.resource = "redis",
                          .epoch = epoch,
                          .serial = serial,
                          .state = state,
                          .count = 1,
                          .server = {{.host = "192.0.2.1", .port = 6379}}};
    cleanup_free char *text = nullptr;

    strcpy(route.server[0].node, node);
    text = route_write(&route);
    handle_route(&receiver, text, strlen(text));
}

static const char *finishing_node(void)
{
    return receiver.resource[0].finish_by_ms ? receiver.resource[0].finishing : "";
}

static void a_drained_primary_may_finish_once_its_epoch_has_ended(void **state)
{
    deliver(7, 101, ROUTE_DRAINING, "n1");
    assert_string_equal(finishing_node(), "");
    deliver(7, ROUTE_SERIAL_FINAL, ROUTE_NONE, "n1");
    deliver(8, 5, ROUTE_OPEN, "n2");
    deliver(8, 5, ROUTE_OPEN, "n2");
    assert_string_equal(finishing_node(), "n1");
}

static void a_handover_is_recognized_if_the_closed_route_was_missed(void **state)
{
    deliver(7, 101, ROUTE_DRAINING, "n1");
    deliver(8, 5, ROUTE_OPEN, "n2");
    assert_string_equal(finishing_node(), "n1");
}

static void a_crash_is_no_handover(void **state)
{
    deliver(7, 100, ROUTE_OPEN, "n1");
    deliver(7, ROUTE_SERIAL_FINAL, ROUTE_NONE, "n1");
    deliver(8, 5, ROUTE_OPEN, "n2");
    assert_string_equal(finishing_node(), "");
}

static void a_node_that_is_lost_while_draining_has_not_handed_over(void **state)
{
    deliver(7, 101, ROUTE_DRAINING, "n1");
    deliver(7, 101, ROUTE_NONE, "n1");
    deliver(8, 5, ROUTE_OPEN, "n2");
    assert_string_equal(finishing_node(), "");
}

static void an_outdated_route_is_no_news(void **state)
{
    deliver(7, 101, ROUTE_DRAINING, "n1");
    receiver.has_news = false;
    deliver(7, 0, ROUTE_NONE, "n1");
    deliver(6, ROUTE_SERIAL_FINAL, ROUTE_NONE, "n1");
    assert_false(receiver.has_news);
    assert_string_equal(finishing_node(), "");
}

static void a_primary_that_regains_the_role_and_crashes_may_not_finish(void **state)
{
    deliver(7, 101, ROUTE_DRAINING, "n1");
    deliver(8, 102, ROUTE_OPEN, "n1");
    deliver(8, ROUTE_SERIAL_FINAL, ROUTE_NONE, "n1");
    assert_string_equal(finishing_node(), "");
}

static void a_receipt_is_sent_for_each_drain_and_each_change_of_the_group(void **state)
{
    struct route *applied = &receiver.writer.resource[0].applied;

    deliver(7, 100, ROUTE_OPEN, "n1");
    *applied = receiver.routes.route[0];
    send_receipt(&receiver, 0);
    send_receipt(&receiver, 0);
    assert_int_equal(receipts, 1);
    assert_int_equal(receiver.resource[0].receipt.serial, 0);
    applied->state = ROUTE_DRAINING;
    applied->serial = 101;
    send_receipt(&receiver, 0);
    assert_int_equal(receiver.resource[0].receipt.serial, 101);
    on_membership(&receiver, nullptr, 0);
    send_receipt(&receiver, 0);
    assert_int_equal(receipts, 3);
}

static void a_resource_that_has_gone_is_no_longer_reported_as_gated(void **state)
{
    static const struct ocf_context context = {.instance = "haproxy"};

    deliver(7, 100, ROUTE_OPEN, "n1");
    receiver.writer.context = &context;
    route_table_copy(&receiver.writer.routes, &receiver.routes);
    receiver.writer.resource[0].applied = receiver.routes.route[0];
    receiver.writer.resource[0].is_gated = true;
    report_pass(&receiver);
    assert_true(is_reported_as_gated);
    receiver.routes.heard_ms[0] -= 3 * ROUTE_REPEAT_MS;
    report_pass(&receiver);
    assert_false(is_reported_as_gated);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(a_drained_primary_may_finish_once_its_epoch_has_ended, setup),
        cmocka_unit_test_setup(a_handover_is_recognized_if_the_closed_route_was_missed, setup),
        cmocka_unit_test_setup(a_resource_that_has_gone_is_no_longer_reported_as_gated, setup),
        cmocka_unit_test_setup(a_crash_is_no_handover, setup),
        cmocka_unit_test_setup(a_node_that_is_lost_while_draining_has_not_handed_over, setup),
        cmocka_unit_test_setup(an_outdated_route_is_no_news, setup),
        cmocka_unit_test_setup(a_primary_that_regains_the_role_and_crashes_may_not_finish, setup),
        cmocka_unit_test_setup(a_receipt_is_sent_for_each_drain_and_each_change_of_the_group,
                               setup),
    };

    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
