// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Tests the automatic switchover from a primary whose disk or memory is full, and the backoff of a
 * replica whose full syncs fail.
 */
#include "protocol_machine.h"

#define COPY_MS 30000 /* As in core/role.c */

#define FULL_FROM 1100

/* Makes the local primary reject writes. The replicas have the same memory limit. */
static void fill_primary(uint64_t room, uint64_t room_of_2, uint64_t room_of_3)
{
    start_as_primary();
    peer[2].memory_capacity = room_of_2;
    peer[3].memory_capacity = room_of_3;
    inject_state(1010, 2, &peer[2]);
    inject_state(1010, 3, &peer[3]);
    snapshot.full = true;
    snapshot.memory_capacity = room;
    inject_snapshot(FULL_FROM);
    assert_int_equal(machine.outgoing.move_to, 0); /* The replicas may be full too. */
    for (uint64_t now = FULL_FROM; now <= FULL_FROM + PROTOCOL_WAIT_MS; now += 100) {
        inject_tick(now, now);
        inject_snapshot(now);
        deliver_own_state(now);
    }
}

static void primary_with_full_disk_yields_to_replica_that_can_save(void **unused)
{
    fill_primary(0, 0, UINT64_MAX);
    assert_int_equal(machine.outgoing.move_to, 3);
    assert_int_equal(score, RANK_SCORE_SECOND);
    assert_int_equal(history.current.status, PROTOCOL_STATUS_PAUSED);
    fill_primary(0, 0, 0);
    assert_int_equal(machine.outgoing.move_to, 0);
    assert_int_equal(score, RANK_SCORE_CHOSEN);
}

static void full_memory_requires_successor_with_higher_limit(void **unused)
{
    fill_primary(100, 100, 100);
    assert_int_equal(machine.outgoing.move_to, 0);
    assert_int_equal(score, RANK_SCORE_CHOSEN);
    fill_primary(100, 100, 101);
    assert_int_equal(machine.outgoing.move_to, 3);
}

/*
 * The demotion breaks the successor's link. If its score changed before the promotion, Pacemaker
 * would promote the previous primary again.
 */
static void successor_keeps_score_during_switchover(void **unused)
{
    start_as_replica();
    snapshot.memory_capacity = UINT64_MAX;
    inject_snapshot(1014);
    peer[2].full = true;
    peer[2].move_to = 3;
    inject_state(1015, 2, &peer[2]);
    wake(1015 + PROTOCOL_WAIT_MS);
    assert_int_equal(score, RANK_SCORE_WRITABLE); /* In case a constraint bans node 3 */
    peer[2].move_to = SELF;
    inject_state(2016, 2, &peer[2]);
    assert_int_equal(score, RANK_SCORE_CHOSEN);
    seen = 0;
    snapshot.link = MEMBER_LINK_DOWN;
    inject_snapshot(2020);
    peer[2].role = MEMBER_ROLE_REPLICA;
    peer[2].writable = false;
    peer[2].move_to = 0;
    peer[2].final = peer[2].yields = true;
    peer[2].ended = 1;
    inject_state(2021, 2, &peer[2]);
    assert_false(was_seen(PROTOCOL_EFFECT_SCORE));
}

/* The primary forks for every full sync. */
static void repeated_full_sync_failures_back_off(void **unused)
{
    uint64_t now = 1100;

    start_as_replica();
    seen = 0;
    for (int i = 0; i < PROTOCOL_SYNC_ATTEMPTS; i++) {
        assert_false(was_seen(PROTOCOL_EFFECT_SEAL));
        snapshot.link = MEMBER_LINK_SYNCING;
        inject_snapshot(now += 100);
        snapshot.link = MEMBER_LINK_DOWN;
        inject_snapshot(now += 100);
    }
    assert_true(was_seen(PROTOCOL_EFFECT_SEAL));
    assert_true(protocol_full_sync_is_delayed(&machine));
    snapshot.upstream = 0;
    inject_snapshot(now + 100);
    seen = 0;
    inject_snapshot(now + COPY_MS);
    assert_true(was_seen(PROTOCOL_EFFECT_REPLICATE));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(primary_with_full_disk_yields_to_replica_that_can_save),
        cmocka_unit_test(full_memory_requires_successor_with_higher_limit),
        cmocka_unit_test(successor_keeps_score_during_switchover),
        cmocka_unit_test(repeated_full_sync_failures_back_off),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
