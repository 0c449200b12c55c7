// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Tests vrrp-watch's rules of eligibility as node 2 of three, and its sets of connections.
 */
#include "agents/vrrp/watch/connections.h"
#include "agents/vrrp/watch/eligibility.h"
#include <setjmp.h>

#include <cmocka.h>

static struct vrrp_view view;
static struct vrrp_member *const n1 = &view.peers[0], *const n3 = &view.peers[1];
static struct eligibility verdict;
static int64_t now_ms;

static int reset(void **state)
{
    now_ms = 1000;
    verdict = (struct eligibility){};
    view = (struct vrrp_view){.is_joined = true, .peer_count = 2};
    view.self = (struct vrrp_member){.node = 2, .fitness = FITNESS_FULL};
    *n1 = (struct vrrp_member){.node = 1, .fitness = FITNESS_FULL, .reported_ms = now_ms};
    *n3 = (struct vrrp_member){.node = 3, .fitness = FITNESS_FULL, .reported_ms = now_ms};
    return 0;
}

enum ring {
    STALLED,
    WORKING
};

/* Lets ten seconds pass, and returns true if the node was eligible throughout. */
static bool stays_eligible(enum ring ring)
{
    bool is_eligible = true;

    for (int i = 0; i < 100; i++) {
        now_ms += 100;
        if (ring == WORKING)
            n1->reported_ms = n3->reported_ms = now_ms;
        eligibility_update(&verdict, &view, now_ms);
        is_eligible &= !verdict.obstacle;
    }
    return is_eligible;
}

static void degraded_node_gives_way_only_to_a_live_healthy_peer(void **state)
{
    view.self.fitness = n3->fitness = FITNESS_DEGRADED;
    assert_true(stays_eligible(STALLED));
    assert_false(stays_eligible(WORKING));
    n1->fitness = FITNESS_DEGRADED;
    assert_true(stays_eligible(WORKING));
}

static void holder_gives_way_only_to_a_live_holder(void **state)
{
    view.self.holds = n1->holds = true;
    assert_true(stays_eligible(STALLED));
    assert_string_equal(verdict.status, "holder");
    assert_false(stays_eligible(WORKING));
}

static void holder_that_others_hear_remains(void **state)
{
    view.self.holds = n1->holds = true;
    n3->hears = 2;
    assert_true(stays_eligible(WORKING));
}

static void two_instances_are_not_arbitrated(void **state)
{
    view.peer_count = 1;
    view.self.holds = n1->holds = true;
    assert_true(stays_eligible(WORKING));
    assert_string_equal(verdict.status, "duplicate");
}

static void unreachable_third_node_does_not_arbitrate(void **state)
{
    view.self.holds = n1->holds = true;
    n3->verdict = VIP_UNFIT;
    assert_true(stays_eligible(WORKING));
}

static void starting_node_waits_for_advertisements(void **state)
{
    verdict.is_deferring = n3->holds = true;
    assert_false(stays_eligible(WORKING));
    assert_string_equal(verdict.status, "blocked");
    view.self.hears = 3;
    assert_true(stays_eligible(WORKING));
}

static void first_fit_node_takes_a_free_address(void **state)
{
    verdict.is_deferring = true;
    assert_false(stays_eligible(WORKING));
    n1->fitness = FITNESS_NONE;
    assert_true(stays_eligible(WORKING));
}

static void blocked_node_stays_out_of_a_planned_move(void **state)
{
    verdict.is_deferring = n1->holds = true;
    assert_false(stays_eligible(WORKING));
    *n1 = (struct vrrp_member){.node = 1, .reported_ms = now_ms};
    eligibility_update(&verdict, &view, now_ms + 100);
    assert_true(verdict.is_deferring);
}

static void backup_stays_out_only_if_the_holder_answers(void **state)
{
    n1->holds = true;
    n1->verdict = VIP_OBSERVED;
    eligibility_update(&verdict, &view, now_ms + 100);
    assert_null(verdict.obstacle);
    n1->reported_ms = now_ms + 101;
    eligibility_update(&verdict, &view, now_ms + 101);
    assert_non_null(verdict.obstacle);
    assert_string_equal(verdict.status, "backup");
    n1->verdict = VIP_UNFIT;
    eligibility_update(&verdict, &view, now_ms + 102);
    assert_null(verdict.obstacle);
}

static void backup_replaces_a_holder_that_nobody_hears_or_judges(void **state)
{
    n1->holds = true;
    n3->hears = 1;
    eligibility_update(&verdict, &view, now_ms);
    assert_non_null(verdict.obstacle);
    n3->hears = 0;
    eligibility_update(&verdict, &view, now_ms + 100);
    assert_null(verdict.obstacle);
}

static void unreachable_node_is_the_last_resort(void **state)
{
    view.self.verdict = VIP_UNFIT;
    n1->fitness = FITNESS_NONE;
    n3->fitness = FITNESS_DEGRADED;
    assert_false(stays_eligible(STALLED));
    n3->verdict = VIP_UNFIT;
    assert_true(stays_eligible(WORKING));
}

static void sets_of_connections(void **state)
{
    static struct connections all, some;
    struct connection difference[4];

    for (const char *c = "cadbac"; *c; c++) {
        connections_add(&all, &(struct connection){.client = {(uint8_t)*c}});
        connections_add(&some, &(struct connection){.client = {(uint8_t)*c}});
    }
    for (const char *c = "dxa"; *c; c++)
        connections_remove(&some, &(struct connection){.client = {(uint8_t)*c}});
    assert_int_equal(all.count, 4);
    assert_int_equal(connections_subtract(&some, &all, difference, 4), 0);
    assert_int_equal(connections_subtract(&all, &some, difference, 1), 1);
    assert_int_equal(connections_subtract(&all, &some, difference, 4), 2);
    assert_int_equal(difference[0].client[0], 'a');
    assert_int_equal(difference[1].client[0], 'd');
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(degraded_node_gives_way_only_to_a_live_healthy_peer, reset),
        cmocka_unit_test_setup(holder_gives_way_only_to_a_live_holder, reset),
        cmocka_unit_test_setup(holder_that_others_hear_remains, reset),
        cmocka_unit_test_setup(two_instances_are_not_arbitrated, reset),
        cmocka_unit_test_setup(unreachable_third_node_does_not_arbitrate, reset),
        cmocka_unit_test_setup(starting_node_waits_for_advertisements, reset),
        cmocka_unit_test_setup(first_fit_node_takes_a_free_address, reset),
        cmocka_unit_test_setup(blocked_node_stays_out_of_a_planned_move, reset),
        cmocka_unit_test_setup(backup_stays_out_only_if_the_holder_answers, reset),
        cmocka_unit_test_setup(backup_replaces_a_holder_that_nobody_hears_or_judges, reset),
        cmocka_unit_test_setup(unreachable_node_is_the_last_resort, reset),
        cmocka_unit_test(sets_of_connections),
    };

    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
