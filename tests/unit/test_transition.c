// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Reads small transition graphs in the format of crm_simulate. Graphs of a real cluster are covered
 * by tests/cluster/pacemaker/test_pacemaker_settings.py.
 */
#include "lib/base/str.h"
#include "lib/pacemaker/transition.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
// cmocka wants setjmp, stdarg and stddef before it
#include <cmocka.h>

#include <libxml/parser.h>

#define AFTER(id) "<trigger><rsc_op id='" #id "'/></trigger>"
#define SYNAPSE(action, inputs)                                                                    \
    "<synapse><action_set>" action "</action_set><inputs>" inputs "</inputs></synapse>"
#define OPERATION(id, resource, name, meta, inputs)                                                \
    SYNAPSE("<rsc_op id='" #id "' operation='" name "' operation_key='" resource "_" name          \
            "_0' on_node='n2'><primitive id='" resource "'/><attributes " meta "/></rsc_op>",      \
            inputs)
#define ACTION(id, resource, name, inputs) OPERATION(id, resource, name, "", inputs)
#define PSEUDO(id, inputs) SYNAPSE("<pseudo_event id='" #id "' operation='running'/>", inputs)
#define FENCING(id)                                                                                \
    SYNAPSE("<crm_event id='" #id "' operation='stonith' operation_key='stonith' on_node='n3'/>",  \
            "")
#define PROMOTION(inputs) ACTION(1, "redis", "promote", inputs)
#define MONITOR(resource, role, interval, meta)                                                    \
    OPERATION(9, resource, "monitor",                                                              \
              "CRM_meta_role='" role "' CRM_meta_interval='" #interval "' " meta, "")

static xmlDoc *parse(const char *synapses)
{
    cleanup_free char *text = xasprintf("<transition_graph>%s</transition_graph>", synapses);
    xmlDoc *graph = xmlParseDoc((const xmlChar *)text);

    assert_non_null(graph);
    return graph;
}

/* `beginning` is NULL if no obstacle is expected. */
static void assert_obstacle(const char *synapses, const char *beginning)
{
    xmlDoc *graph = parse(synapses);
    cleanup_free char *obstacle = transition_promotion_obstacle(graph, "redis", "n2");

    assert_true(beginning ? obstacle && str_starts(obstacle, beginning) : !obstacle);
    xmlFreeDoc(graph);
}

static void own_and_later_actions_are_not_obstacles(void **state)
{
    assert_obstacle(PROMOTION(AFTER(2)) PSEUDO(2, AFTER(3)) ACTION(3, "redis:1", "demote", "")
                        ACTION(4, "vip", "start", AFTER(1)),
                    nullptr);
}

static void indirect_dependency_is_an_obstacle(void **state)
{
    assert_obstacle(PROMOTION(AFTER(2)) PSEUDO(2, AFTER(3)) ACTION(3, "redis", "demote", AFTER(4))
                        ACTION(4, "redis-vip", "stop", ""),
                    "redis-vip_stop_0 on n2");
}

static void fencing_counts_only_if_it_is_ordered_first(void **state)
{
    assert_obstacle(PROMOTION(AFTER(2)) FENCING(2), "stonith on n3");
    assert_obstacle(PROMOTION("") FENCING(2), nullptr);
}

static void the_promotion_must_be_in_the_graph(void **state)
{
    assert_obstacle(ACTION(1, "redis2", "promote", ""), "Pacemaker would not");
}

static void search_terminates_on_a_cycle(void **state)
{
    assert_obstacle(PROMOTION(AFTER(2)) PSEUDO(2, AFTER(1)), nullptr);
}

static bool only_moves_role(const char *synapses)
{
    xmlDoc *graph = parse(synapses);
    bool result = transition_only_moves_role(graph, "redis");

    xmlFreeDoc(graph);
    return result;
}

static void a_plain_move_has_a_promotion_and_no_other_resource(void **state)
{
    assert_true(only_moves_role(PROMOTION("") ACTION(2, "vip", "monitor", "")));
    assert_false(only_moves_role(PROMOTION("") ACTION(2, "vip", "start", AFTER(1))));
    assert_false(only_moves_role(PROMOTION("") FENCING(2)));
    assert_false(only_moves_role(ACTION(1, "redis", "demote", "")));
}

static struct promoted_monitors monitors_of(const char *synapses)
{
    xmlDoc *graph = parse(synapses);
    struct promoted_monitors monitors = transition_promoted_monitors(graph, "redis");

    xmlFreeDoc(graph);
    return monitors;
}

static void the_most_frequent_promoted_monitor_decides(void **state)
{
    struct promoted_monitors monitors =
        monitors_of(MONITOR("redis", "Promoted", 15000, "CRM_meta_on_fail='block'")
                        MONITOR("redis", "Master", 1000, "CRM_meta_on_fail='Demote'"));

    assert_int_equal(monitors.on_fail, ON_FAIL_DEMOTE);
    assert_int_equal(monitors.interval_ms, 1000);
    assert_true(monitors.any_other);
    assert_int_equal(monitors_of(MONITOR("redis", "Promoted", 1000, "")).on_fail, ON_FAIL_RESTART);
}

static void other_roles_and_resources_do_not_count(void **state)
{
    struct promoted_monitors monitors =
        monitors_of(MONITOR("redis", "Unpromoted", 3000, "CRM_meta_on_fail='block'")
                        MONITOR("pgsql", "Promoted", 1000, "CRM_meta_on_fail='block'"));

    assert_int_equal(monitors.on_fail, ON_FAIL_UNKNOWN);
    assert_false(monitors.any_other);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(own_and_later_actions_are_not_obstacles),
        cmocka_unit_test(indirect_dependency_is_an_obstacle),
        cmocka_unit_test(fencing_counts_only_if_it_is_ordered_first),
        cmocka_unit_test(the_promotion_must_be_in_the_graph),
        cmocka_unit_test(search_terminates_on_a_cycle),
        cmocka_unit_test(a_plain_move_has_a_promotion_and_no_other_resource),
        cmocka_unit_test(the_most_frequent_promoted_monitor_decides),
        cmocka_unit_test(other_roles_and_resources_do_not_count),
    };

    return cmocka_run_group_tests_name("transition", tests, nullptr, nullptr);
}
