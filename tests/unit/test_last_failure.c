// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Tests when a monitor replaces the last failure, with a clock and a CIB that the test controls.
 */
#define clock_ms            fake_clock_ms
#define cib_change_stamp    fake_change_stamp
#define cib_is_monitor_lost fake_is_monitor_lost
#define cib_is_probe_marked fake_is_probe_marked
#include "lib/ha/resource/last_failure.c"
#include "lib/ha/resource/repair.c"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
// cmocka.h requires the headers above.
#include <cmocka.h>

#include "scratch.h"

constexpr int FREQUENT_MS = 3000;
constexpr int DEEP_MS = 17000;

static int64_t now_ms, lost_interval_ms;
static bool is_requested, is_ring_changing;

int64_t fake_clock_ms(void)
{
    return now_ms;
}

int64_t fake_change_stamp(void)
{
    return now_ms;
}

int fake_is_monitor_lost(const char *node, const char *resource, int64_t interval_ms,
                         struct deadline deadline, bool *is_lost)
{
    *is_lost = interval_ms == lost_interval_ms;
    return 0;
}

int fake_is_probe_marked(const char *node, const char *resource, const char *mark,
                         struct deadline deadline, bool *is_marked)
{
    *is_marked = is_requested;
    return 0;
}

static bool must_wait(const struct ocf_context *context)
{
    return is_ring_changing;
}

/* Lets some time pass, and returns what the monitor with that interval reports for `result`. */
static enum ocf_exit monitor_after(int64_t delay_ms, int64_t interval_ms, enum ocf_exit result)
{
    const struct ocf_context context = {.instance = "redis",
                                        .node = "n1",
                                        .run_dir = scratch_dir,
                                        .in_cluster = true,
                                        .interval_ms = interval_ms,
                                        .started_ms = now_ms + delay_ms};

    now_ms = context.started_ms;
    return last_failure_correct_unless(&context, result, must_wait);
}

static int setup(void **state)
{
    now_ms = 100000;
    lost_interval_ms = 0;
    is_requested = is_ring_changing = false;
    return scratch_empty(state);
}

static void the_first_run_after_a_short_maintenance_repairs(void **state)
{
    is_requested = true;
    assert_int_equal(monitor_after(0, FREQUENT_MS, OCF_SUCCESS), OCF_DEGRADED);
    is_requested = false;
    lost_interval_ms = FREQUENT_MS;
    assert_int_equal(monitor_after(5000, DEEP_MS, OCF_SUCCESS), OCF_DEGRADED);
}

static void a_monitor_that_runs_on_time_is_not_lost(void **state)
{
    lost_interval_ms =
        FREQUENT_MS; /* The history looks like this if its first result is degraded. */
    assert_int_equal(monitor_after(0, FREQUENT_MS, OCF_DEGRADED), OCF_DEGRADED);
    assert_int_equal(monitor_after(FREQUENT_MS, DEEP_MS, OCF_SUCCESS), OCF_SUCCESS);
}

static void a_degraded_monitor_succeeds_between_its_attempts(void **state)
{
    is_requested = true;
    assert_int_equal(monitor_after(0, FREQUENT_MS, OCF_DEGRADED), OCF_DEGRADED);
    assert_int_equal(monitor_after(FREQUENT_MS, FREQUENT_MS, OCF_DEGRADED), OCF_DEGRADED);
    assert_int_equal(monitor_after(FREQUENT_MS, FREQUENT_MS, OCF_DEGRADED), OCF_SUCCESS);
    assert_int_equal(monitor_after(FREQUENT_MS, FREQUENT_MS, OCF_DEGRADED), OCF_DEGRADED);
}

static void nothing_is_replaced_around_a_ring_change(void **state)
{
    is_requested = is_ring_changing = true;
    assert_int_equal(monitor_after(0, 1000, OCF_RUNNING_PROMOTED), OCF_RUNNING_PROMOTED);
    is_ring_changing = false;
    assert_int_equal(monitor_after(1000, 1000, OCF_RUNNING_PROMOTED), OCF_DEGRADED_PROMOTED);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(the_first_run_after_a_short_maintenance_repairs, setup),
        cmocka_unit_test_setup(a_monitor_that_runs_on_time_is_not_lost, setup),
        cmocka_unit_test_setup(a_degraded_monitor_succeeds_between_its_attempts, setup),
        cmocka_unit_test_setup(nothing_is_replaced_around_a_ring_change, setup),
    };

    return cmocka_run_group_tests(tests, scratch_make, scratch_remove);
}
