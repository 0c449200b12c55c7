// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * What is noted of writes that the next primary lacks.
 */
#include "protocol_machine.h"

/* The next primary, of epoch 2, has all of epoch 1 up to this offset. */
static const struct redis_timeline next = {
    .epoch = 2, .replid = {{8}}, .begin = 150, .primary = 2, .from = SELF};

static void write_up_to(uint64_t now, uint64_t offset)
{
    snapshot.offset = offset;
    give_snapshot(now);
}

/* Our server, node 1, writes up to 100 with the others and up to `offset` alone. */
static void write_alone(uint64_t offset)
{
    lead();
    day_s = 5000;
    write_up_to(1001, 100);
    write_up_to(1002, 100);
    day_s = 5010;
    write_up_to(1003, offset);
}

/* Node 2 leads epoch 2 now, and ours is its replica. */
static void step_down(uint64_t now)
{
    peer[2].role = MEMBER_ROLE_PRIMARY;
    peer[2].epoch = 2;
    peer[2].offset = 900;
    peer[2].newest = next;
    give_told(now, 2, &peer[2]);
    snapshot.role = MEMBER_ROLE_REPLICA;
    day_s = 5020;
    give_snapshot(now + 1);
}

static bool is_noted(void)
{
    return history.lacks == 1;
}

static void what_a_primary_wrote_alone_is_lost(void **unused)
{
    write_alone(500);
    step_down(1010);
    assert_true(is_noted());
    assert_int_equal(history_lost(&machine.record, 1), 350);
    assert_int_equal(machine.record.timelines[0].last_offset.shared_s, 4999);
    assert_int_equal(machine.record.timelines[0].last_offset.last_s, 5010);
    give_snapshot(1012);
    assert_false(is_noted());
}

/* Redis goes on with its PINGs, which replicas that it takes for linked do not get. */
static void what_comes_after_the_pause_is_no_write(void **unused)
{
    write_alone(150);
    give_ring(1100, 2, 1, false);
    assert_true(has(PROTOCOL_EFFECT_PAUSE) || was_seen(PROTOCOL_EFFECT_PAUSE));
    confirm_pause(1101);
    write_up_to(1102, 164);
    write_up_to(1103, 164 + 5 * 14);
    give_ring(1200, 3, 3, true);
    step_down(1210);
    assert_false(is_noted());
    assert_int_equal(history_lost(&machine.record, 1), 0);
}

static void others_hear_of_it(void **unused)
{
    struct redis_state_message *former = &peer[2];

    follow();
    former->role = MEMBER_ROLE_REPLICA;
    former->newest = next;
    former->newest.primary = 3;
    give_told(1100, 2, former);
    assert_false(is_noted());
    former->led_epoch = 1;
    former->last_offset = (struct redis_last_offset){.offset = 400, .shared_s = 50, .last_s = 60};
    give_told(1101, 2, former);
    assert_true(is_noted());
    assert_int_equal(history_lost(&machine.record, 1), 250);
    give_told(1102, 2, former);
    assert_false(is_noted());
}

/* A primary without power tells nothing any more: at least what it told last is lost. */
static void a_primary_that_is_gone_for_good_counts_by_its_last_word(void **unused)
{
    struct protocol_event event = {.kind = PROTOCOL_EVENT_RING};

    follow();
    peer[2].offset = 300;
    give_told(1100, 2, &peer[2]);
    event.members = (struct protocol_members){.ring = 2, .quorum = 2, .count = 2, .id = {1, 3}};
    give(1200, event);
    peer[3].ring = 2;
    peer[3].newest = next;
    peer[3].newest.primary = 3;
    give_told(1201, 3, &peer[3]);
    assert_true(is_noted());
    assert_int_equal(history_lost(&machine.record, 1), 150);
}

/* Both sides of a cut went on, and the side of epoch 3 had never heard of epoch 2. */
static void a_primary_that_stayed_has_nothing_of_the_one_beside_it(void **unused)
{
    struct protocol_record record = {
        .timeline_count = 3,
        .timelines = {{.epoch = 1, .replid = {{7}}, .primary = 1},
                      {.epoch = 2,
                       .replid = {{8}},
                       .begin = 100,
                       .primary = 2,
                       .last_offset = {.offset = 500}},
                      {.epoch = 3, .replid = {{7}}, .begin = 450, .primary = 1}}};

    assert_int_equal(history_lost(&record, 0), 0);
    assert_int_equal(history_lost(&record, 1), 0);
    assert_int_equal(history_lost(&record, 2), 400);
    record.timelines[2].begin = 0; /* started from AOF, it counts anew */
    assert_int_equal(history_lost(&record, 2), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(what_a_primary_wrote_alone_is_lost),
        cmocka_unit_test(what_comes_after_the_pause_is_no_write),
        cmocka_unit_test(others_hear_of_it),
        cmocka_unit_test(a_primary_that_is_gone_for_good_counts_by_its_last_word),
        cmocka_unit_test(a_primary_that_stayed_has_nothing_of_the_one_beside_it),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
