// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Tests which server is suggested for a forced promotion, and whose data that would discard.
 */
#include "lib/ha/redis_resource/messages/dataset.h"
#include "lib/ha/redis_resource/messages/report.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
// cmocka.h requires setjmp.h, stdarg.h and stddef.h.
#include <cmocka.h>

static struct report_node server(uint64_t keys, uint64_t epoch, uint64_t offset)
{
    return (struct report_node){.presence = REPORT_PRESENT,
                                .status = PROTOCOL_STATUS_SEALED,
                                .priority = 100,
                                .keys = keys,
                                .epoch = epoch,
                                .offset = offset,
                                .dataset = {.epoch = epoch, .offset = offset, .is_exact = true}};
}

/* Returns the node as it would be if its missing files had reached offset 9000 of epoch 7. */
static struct report_node with_missing_files(struct report_node node)
{
    node.epoch = 7;
    node.offset = 9000;
    node.dataset.files_missing = true;
    return node;
}

static void assert_better(struct report_node a, struct report_node b)
{
    assert_true(report_has_more_data(&a, &b));
    assert_false(report_has_more_data(&b, &a));
}

static bool may_lose(struct report_node node, struct report_node target)
{
    return report_may_lose_data(&node, &target);
}

static void only_loaded_data_counts(void **unused)
{
    assert_better(server(200, 7, 500), with_missing_files(server(0, 0, 0)));
    assert_better(server(200, 7, 500), with_missing_files(server(300, 7, 400)));
    assert_better(server(200, 7, 500), with_missing_files(server(5, 0, 99999)));
    assert_better(with_missing_files(server(100, 7, 600)), server(200, 7, 500));
}

static void an_empty_server_is_suggested_last(void **unused)
{
    assert_better(server(1, 6, 100), server(0, 7, 500));
}

static void priority_only_decides_between_equal_data(void **unused)
{
    struct report_node never = server(200, 7, 500), preferred = never;

    never.priority = 0;
    preferred.priority = 10;
    assert_better(never, server(200, 7, 499));
    assert_better(server(200, 7, 500), never);
    assert_better(preferred, server(200, 7, 500));
}

static void nothing_is_suggested_while_a_server_is_loading(void **unused)
{
    static struct report report = {.node_count = 3};

    report.nodes[0] = server(0, 0, 0);
    report.nodes[1] = server(200, 7, 500);
    report.nodes[2] = server(300, 7, 600);
    assert_ptr_equal(report_find_most_data(&report), &report.nodes[2]);
    report.nodes[2].dataset.rejects_commands = true;
    assert_ptr_equal(report_find_most_data(&report), &report.nodes[1]);
    report.nodes[1].status = PROTOCOL_STATUS_LOADING;
    assert_null(report_find_most_data(&report));
}

static void a_loss_is_ruled_out_only_where_that_is_certain(void **unused)
{
    struct report_node target = server(200, 7, 500), other = server(200, 7, 400);

    assert_false(may_lose(target, target));
    assert_false(may_lose(other, target));
    assert_false(may_lose(server(0, 0, 1), target));
    assert_true(may_lose(server(200, 7, 501), target));
    assert_true(may_lose(server(200, 6, 501), target));
    assert_true(may_lose(server(201, 7, 400), target));
    assert_true(may_lose(server(1, 0, 0), target));
    assert_true(may_lose(with_missing_files(server(0, 0, 0)), target));
    assert_true(may_lose(target, with_missing_files(server(200, 7, 400))));
    other.dataset.is_exact = false;
    assert_true(may_lose(other, target));
    other = server(0, 0, 0);
    other.status = PROTOCOL_STATUS_LOADING;
    assert_true(may_lose(other, target));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_loaded_data_counts),
        cmocka_unit_test(an_empty_server_is_suggested_last),
        cmocka_unit_test(priority_only_decides_between_equal_data),
        cmocka_unit_test(nothing_is_suggested_while_a_server_is_loading),
        cmocka_unit_test(a_loss_is_ruled_out_only_where_that_is_certain),
    };

    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
