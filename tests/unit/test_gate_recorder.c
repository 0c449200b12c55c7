// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Tests when a gate writes a watermark, and what it then confirms.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "agents/redis/gate/core/recorder.h"

static struct barrier_orders orders;
static struct recorder recorder;
static struct barrier_position replica;

static int setup(void **state)
{
    orders = (struct barrier_orders){.epoch = 2, .replid = "a", .is_durable = true};
    recorder = (struct recorder){.orders = &orders};
    replica = (struct barrier_position){.is_linked = true, .has_aof = true, .replid = "a"};
    return 0;
}

/* Returns true if a request causes a write, with the server at `offset`. */
static bool request(int64_t requested, int64_t offset)
{
    replica.offset = offset;
    recorder_request(&recorder, requested);
    recorder_on_position(&recorder, &replica);
    return recorder_begin_write(&recorder);
}

static int64_t answer(int64_t requested, int64_t offset)
{
    if (request(requested, offset))
        recorder_on_written(&recorder, true);
    return recorder_confirm(&recorder, 0);
}

static void nothing_is_confirmed_before_the_sync(void **state)
{
    assert_true(request(10, 10));
    assert_int_equal(recorder_confirm(&recorder, 0), BARRIER_NO_OFFSET);
    recorder_on_written(&recorder, false);
    assert_int_equal(recorder_confirm(&recorder, 0), BARRIER_NO_OFFSET);
    assert_int_equal(answer(10, 10), 10);
}

static void promise_during_the_sync_voids_it(void **state)
{
    assert_int_equal(answer(10, 10), 10);
    assert_int_equal(recorder_confirm(&recorder, 2), BARRIER_NO_OFFSET);
}

static void watermark_is_what_was_requested_and_reached(void **state)
{
    assert_int_equal(answer(10, 15), 10);
    assert_int_equal(answer(30, 20), 20);
}

static void first_request_must_be_reached(void **state)
{
    assert_int_equal(answer(10, 9), BARRIER_NO_OFFSET);
    assert_int_equal(answer(20, 10), 10);
}

static bool overtakes(int64_t offset)
{
    assert_int_equal(answer(offset, offset), offset);
    return recorder.may_overtake;
}

static void only_a_successor_for_the_same_files_overtakes_the_aof(void **state)
{
    assert_false(overtakes(10));
    assert_true(overtakes(20));
    replica.is_rewriting = true;
    assert_false(overtakes(30));
    replica.is_rewriting = false;
    replica.aof_base_size++;
    assert_false(overtakes(40));
    assert_true(overtakes(50));
    recorder_on_position(&recorder, nullptr);
    assert_false(overtakes(60));
    orders.epoch++;
    assert_false(overtakes(70));
}

static void watermark_never_decreases(void **state)
{
    recorder.written = (struct recorder_mark){2, 20};
    assert_false(request(10, 30));
    assert_int_equal(answer(20, 30), 20);
    recorder.written = (struct recorder_mark){3, 0};
    assert_false(request(30, 30));
}

static void only_a_new_epoch_or_aof_needs_a_sync_at_the_same_offset(void **state)
{
    answer(10, 10);
    assert_false(request(10, 10));
    replica.aof_base_size++;
    assert_true(request(10, 10));
    recorder_on_written(&recorder, true);
    orders.epoch++;
    assert_true(request(10, 10));
    assert_int_equal(recorder_confirm(&recorder, 0), BARRIER_NO_OFFSET);
}

static void first_aof_after_a_full_sync_confirms_nothing(void **state)
{
    replica.has_aof = false;
    assert_int_equal(answer(10, 10), BARRIER_NO_OFFSET);
    replica.has_aof = replica.is_rewriting = true;
    assert_int_equal(answer(10, 10), BARRIER_NO_OFFSET);
    replica.is_rewriting = false;
    assert_int_equal(answer(10, 10), 10);

    replica.is_rewriting = true;
    assert_int_equal(answer(20, 20), 20);
    /* It restarts, and joins a snapshot that had begun at an earlier offset. */
    recorder_on_position(&recorder, nullptr);
    assert_int_equal(answer(20, 20), BARRIER_NO_OFFSET);
    orders.on_disk = 20;
    assert_int_equal(answer(20, 20), 20);
    replica.backlog_start = 21;
    assert_int_equal(answer(30, 30), BARRIER_NO_OFFSET);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(nothing_is_confirmed_before_the_sync, setup),
        cmocka_unit_test_setup(promise_during_the_sync_voids_it, setup),
        cmocka_unit_test_setup(watermark_is_what_was_requested_and_reached, setup),
        cmocka_unit_test_setup(first_request_must_be_reached, setup),
        cmocka_unit_test_setup(watermark_never_decreases, setup),
        cmocka_unit_test_setup(only_a_successor_for_the_same_files_overtakes_the_aof, setup),
        cmocka_unit_test_setup(only_a_new_epoch_or_aof_needs_a_sync_at_the_same_offset, setup),
        cmocka_unit_test_setup(first_aof_after_a_full_sync_confirms_nothing, setup),
    };

    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
