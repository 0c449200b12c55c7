// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Servers whose disk or memory is full, on one machine by hand: who takes writes in the place of a
 * primary that cannot, and how often one that cannot keep a copy asks for it.
 */
#include "protocol_machine.h"

#define COPY_MS 30000 /* as in core/role.c */

#define FULL_FROM 1100

/* Our server, the primary, takes no writes from then on. Others may fill as much memory. */
static void be_full(uint64_t room, uint64_t room_of_2, uint64_t room_of_3)
{
    lead();
    peer[2].memory_capacity = room_of_2;
    peer[3].memory_capacity = room_of_3;
    give_told(1010, 2, &peer[2]);
    give_told(1010, 3, &peer[3]);
    snapshot.full = true;
    snapshot.memory_capacity = room;
    give_snapshot(FULL_FROM);
    assert_int_equal(machine.outgoing.move_to, 0); /* the others may be full as well */
    for (uint64_t now = FULL_FROM; now <= FULL_FROM + PROTOCOL_WAIT_MS; now += 100) {
        give_tick(now, now);
        give_snapshot(now);
        echo(now);
    }
}

static void a_primary_whose_disk_is_full_gives_way_to_one_that_can_save(void **unused)
{
    be_full(0, 0, UINT64_MAX);
    assert_int_equal(machine.outgoing.move_to, 3);
    assert_int_equal(score, RANK_SCORE_SECOND);
    assert_int_equal(history.standing.status, PROTOCOL_STATUS_PAUSED);
    be_full(0, 0, 0);
    assert_int_equal(machine.outgoing.move_to, 0);
    assert_int_equal(score, RANK_SCORE_CHOSEN);
}

static void only_a_higher_limit_helps_where_memory_is_out(void **unused)
{
    be_full(100, 100, 100);
    assert_int_equal(machine.outgoing.move_to, 0);
    assert_int_equal(score, RANK_SCORE_CHOSEN);
    be_full(100, 100, 101);
    assert_int_equal(machine.outgoing.move_to, 3);
}

/* Its link ends with the demotion. A score that changed between that and the promotion would have
 * Pacemaker promote the former primary again. */
static void the_successors_score_stands_while_the_role_moves(void **unused)
{
    follow();
    snapshot.memory_capacity = UINT64_MAX;
    give_snapshot(1014);
    peer[2].full = true;
    peer[2].move_to = 3;
    give_told(1015, 2, &peer[2]);
    wake(1015 + PROTOCOL_WAIT_MS);
    assert_int_equal(score, RANK_SCORE_WRITABLE); /* should a rule bar node 3 */
    peer[2].move_to = SELF;
    give_told(2016, 2, &peer[2]);
    assert_int_equal(score, RANK_SCORE_CHOSEN);
    seen = 0;
    snapshot.link = MEMBER_LINK_DOWN;
    give_snapshot(2020);
    peer[2].role = MEMBER_ROLE_REPLICA;
    peer[2].writable = false;
    peer[2].move_to = 0;
    peer[2].final = peer[2].yields = true;
    peer[2].ended = 1;
    give_told(2021, 2, &peer[2]);
    assert_false(was_seen(PROTOCOL_EFFECT_SCORE));
}

/* The primary forks for each copy. */
static void a_copy_that_fails_again_and_again_is_asked_for_less_often(void **unused)
{
    uint64_t now = 1100;

    follow();
    seen = 0;
    for (int i = 0; i < PROTOCOL_SYNC_ATTEMPTS; i++) {
        assert_false(was_seen(PROTOCOL_EFFECT_SEAL));
        snapshot.link = MEMBER_LINK_SYNCING;
        give_snapshot(now += 100);
        snapshot.link = MEMBER_LINK_DOWN;
        give_snapshot(now += 100);
    }
    assert_true(was_seen(PROTOCOL_EFFECT_SEAL));
    assert_true(protocol_full_sync_is_delayed(&machine));
    snapshot.upstream = 0;
    give_snapshot(now + 100);
    seen = 0;
    give_snapshot(now + COPY_MS);
    assert_true(was_seen(PROTOCOL_EFFECT_REPLICATE));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_primary_whose_disk_is_full_gives_way_to_one_that_can_save),
        cmocka_unit_test(only_a_higher_limit_helps_where_memory_is_out),
        cmocka_unit_test(the_successors_score_stands_while_the_role_moves),
        cmocka_unit_test(a_copy_that_fails_again_and_again_is_asked_for_less_often),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
