// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Tests the bound on repairs that do not help, with a clock that the test advances.
 */
#define clock_ms fake_clock_ms
#include "lib/ha/resource/repair.c"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
// cmocka.h requires the headers above.
#include <cmocka.h>

#include "scratch.h"

constexpr int64_t MINUTE_MS = 60000;

static int64_t now_ms;
static struct repair repair;
static const struct ocf_context context = {.run_dir = scratch_dir};

int64_t fake_clock_ms(void)
{
    return now_ms;
}

static int setup(void **state)
{
    now_ms = 1;
    repair = (struct repair){};
    return scratch_empty(state);
}

/* Asks once a second for that long, and returns the number of attempts. */
static int persist(int64_t duration_ms, bool is_undone)
{
    int attempts = 0;

    for (int64_t end_ms = now_ms + duration_ms; now_ms < end_ms; now_ms += 1000) {
        if (!repair_try(&repair, &context, REPAIR_LINK))
            continue;
        attempts++;
        if (is_undone)
            repair_not_needed(&repair, &context, REPAIR_LINK);
    }
    return attempts;
}

static void the_first_minute_is_free(void **state)
{
    assert_int_equal(persist(MINUTE_MS, false), 60);
    assert_int_equal(read_reports(scratch_dir), 0);
}

static void a_useless_repair_slows_down_and_is_reported(void **state)
{
    (void)persist(30 * MINUTE_MS, false);
    assert_int_equal(persist(60 * MINUTE_MS, false), 12);
    assert_int_equal(read_reports(scratch_dir), 1 << REPAIR_LINK);
    repair_not_needed(&repair, &context, REPAIR_LINK);
    assert_int_equal(read_reports(scratch_dir), 0);
}

static void a_repair_that_is_undone_slows_down_too(void **state)
{
    (void)persist(30 * MINUTE_MS, true);
    assert_int_equal(persist(60 * MINUTE_MS, true), 12);
    assert_int_equal(read_reports(scratch_dir), 1 << REPAIR_LINK);
}

static void a_later_fault_begins_afresh(void **state)
{
    (void)persist(30 * MINUTE_MS, false);
    now_ms += MINUTE_MS;
    repair_not_needed(&repair, &context, REPAIR_LINK);
    the_first_minute_is_free(state);
}

static void the_report_of_an_earlier_process_does_not_stay(void **state)
{
    (void)persist(2 * MINUTE_MS, false);
    repair_not_needed(&(struct repair){}, &context, REPAIR_LINK);
    assert_int_equal(read_reports(scratch_dir), 0);

    (void)persist(1000, false);
    assert_int_equal(read_reports(scratch_dir), 1 << REPAIR_LINK);
    now_ms += 2 * MINUTE_MS;
    assert_int_equal(read_reports(scratch_dir), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(the_first_minute_is_free, setup),
        cmocka_unit_test_setup(a_useless_repair_slows_down_and_is_reported, setup),
        cmocka_unit_test_setup(a_repair_that_is_undone_slows_down_too, setup),
        cmocka_unit_test_setup(a_later_fault_begins_afresh, setup),
        cmocka_unit_test_setup(the_report_of_an_earlier_process_does_not_stay, setup),
    };

    return cmocka_run_group_tests(tests, scratch_make, scratch_remove);
}
