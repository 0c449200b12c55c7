// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Tests the record of writes that the next primary lacks.
 */
#include "protocol_machine.h"

/* The primary of epoch 2 has the data of epoch 1 up to this offset. */
static const struct redis_timeline next = {
    .epoch = 2, .replid = {{8}}, .begin = 150, .primary = 2, .from = SELF};

static void write_up_to(uint64_t now, uint64_t offset)
{
    snapshot.offset = offset;
    inject_snapshot(now);
}

/* The local primary replicates up to offset 100, and writes up to `offset` without replicas. */
static void write_unreplicated(uint64_t offset)
{
    start_as_primary();
    wall_clock_s = 5000;
    write_up_to(1001, 100);
    write_up_to(1002, 100);
    wall_clock_s = 5010;
    write_up_to(1003, offset);
}

/* Makes node 2 the primary of epoch 2, and the local server its replica. */
static void step_down(uint64_t now)
{
    peer[2].role = MEMBER_ROLE_PRIMARY;
    peer[2].epoch = 2;
    peer[2].offset = 900;
    peer[2].newest = next;
    inject_state(now, 2, &peer[2]);
    snapshot.role = MEMBER_ROLE_REPLICA;
    wall_clock_s = 5020;
    inject_snapshot(now + 1);
}

static bool is_recorded(void)
{
    return history.data_loss_index == 1;
}

static void unreplicated_writes_are_lost(void **unused)
{
    write_unreplicated(500);
    step_down(1010);
    assert_true(is_recorded());
    assert_int_equal(history_lost_bytes(&history, &machine.record, 1), 350);
    assert_int_equal(history.record.epochs[0].last_offset.shared_s, 4999);
    assert_int_equal(history.record.epochs[0].last_offset.last_s, 5010);
    inject_snapshot(1012);
    assert_false(is_recorded());
}

/* Redis keeps sending PINGs to replicas that it believes to be connected. */
static void offset_growth_after_pause_is_not_a_write(void **unused)
{
    write_unreplicated(150);
    inject_ring(1100, 2, 1, false);
    assert_true(has_effect(PROTOCOL_EFFECT_PAUSE) || was_seen(PROTOCOL_EFFECT_PAUSE));
    confirm_pause(1101);
    write_up_to(1102, 164);
    write_up_to(1103, 164 + 5 * 14);
    inject_ring(1200, 3, 3, true);
    step_down(1210);
    assert_false(is_recorded());
    assert_int_equal(history_lost_bytes(&history, &machine.record, 1), 0);
}

static void loss_is_reported_to_peers(void **unused)
{
    struct redis_state_message *previous = &peer[2];

    start_as_replica();
    previous->role = MEMBER_ROLE_REPLICA;
    previous->newest = next;
    previous->newest.primary = 3;
    inject_state(1100, 2, previous);
    assert_false(is_recorded());
    peer_display[2].primary_epoch = 1;
    peer_display[2].last_offset =
        (struct redis_last_offset){.offset = 400, .shared_s = 50, .last_s = 60};
    inject_state(1101, 2, previous);
    assert_true(is_recorded());
    assert_int_equal(history_lost_bytes(&history, &machine.record, 1), 250);
    inject_state(1102, 2, previous);
    assert_false(is_recorded());
}

/* A primary that has lost power reports nothing more, so its last report is a lower bound. */
static void lost_primary_counts_with_last_reported_offset(void **unused)
{
    struct protocol_event event = {.kind = PROTOCOL_EVENT_RING};

    start_as_replica();
    peer[2].offset = 300;
    inject_state(1100, 2, &peer[2]);
    event.members = (struct protocol_members){.ring = 2, .quorum = 2, .count = 2, .id = {1, 3}};
    inject(1200, event);
    peer[3].ring = 2;
    peer[3].newest = next;
    peer[3].newest.primary = 3;
    inject_state(1201, 3, &peer[3]);
    assert_true(is_recorded());
    assert_int_equal(history_lost_bytes(&history, &machine.record, 1), 150);
}

/* Both partitions continued, and the one with epoch 3 never knew of epoch 2. */
static void split_brain_loses_all_writes_of_other_side(void **unused)
{
    struct protocol_record record = {
        .timeline_count = 3,
        .timelines = {{.epoch = 1, .replid = {{7}}, .primary = 1},
                      {.epoch = 2, .replid = {{8}}, .begin = 100, .primary = 2},
                      {.epoch = 3, .replid = {{7}}, .begin = 450, .primary = 1}}};

    history.record = (struct history_record){.epochs[1].last_offset.offset = 500};
    assert_int_equal(history_lost_bytes(&history, &record, 0), 0);
    assert_int_equal(history_lost_bytes(&history, &record, 1), 0);
    assert_int_equal(history_lost_bytes(&history, &record, 2), 400);
    record.timelines[2].begin = 0; /* Offsets restart after an AOF load. */
    assert_int_equal(history_lost_bytes(&history, &record, 2), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(unreplicated_writes_are_lost),
        cmocka_unit_test(offset_growth_after_pause_is_not_a_write),
        cmocka_unit_test(loss_is_reported_to_peers),
        cmocka_unit_test(lost_primary_counts_with_last_reported_offset),
        cmocka_unit_test(split_brain_loses_all_writes_of_other_side),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
