// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Tests deadlines in the past, in the future and at the limits of the range. No test asserts how
 * long something took, only that a wait did not finish early.
 */
#include "lib/base/clock.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
// cmocka wants setjmp, stdarg and stddef before it
#include <cmocka.h>
#include <signal.h>
#include <sys/time.h>
#include <unistd.h>

static void past_deadline_has_passed(void **state)
{
    assert_true(deadline_passed(deadline_in(0)));
    assert_true(deadline_passed(deadline_in(-5)));
    assert_int_equal(deadline_left_ms(deadline_in(-5)), 0);
}

static void future_deadline_has_time_left(void **state)
{
    struct deadline hour = deadline_in(3600000);

    assert_false(deadline_passed(hour));
    assert_true(deadline_left_ms(hour) > 0);
    assert_true(deadline_left_ms(hour) <= 3600000);
}

static void extreme_deadlines_do_not_overflow(void **state)
{
    assert_false(deadline_passed(deadline_in(INT64_MAX)));
    assert_true(deadline_left_ms(deadline_in(INT64_MAX)) > 0);
    assert_true(deadline_passed(deadline_in(INT64_MIN)));
}

static void min_returns_the_earlier_deadline(void **state)
{
    struct deadline early = {.at_ms = 1}, late = {.at_ms = 2};

    assert_int_equal(deadline_min(early, late).at_ms, 1);
    assert_int_equal(deadline_min(late, early).at_ms, 1);
}

static void sleep_stops_at_the_deadline(void **state)
{
    struct deadline soon = deadline_in(20);

    assert_false(deadline_sleep(soon, INT64_MAX)); /* Only the deadline ends this sleep. */
    assert_true(deadline_passed(soon));
    assert_false(deadline_sleep(soon, INT64_MAX));
}

static void sleep_returns_before_the_deadline(void **state)
{
    int64_t before = clock_ms();

    assert_true(deadline_sleep(deadline_in(INT64_MAX), 20));
    assert_true(clock_ms() - before >= 20);
    assert_true(deadline_sleep(deadline_in(INT64_MAX), -1));
}

static void on_alarm(int signal)
{
}

static void sleep_resumes_after_a_signal(void **state)
{
    struct sigaction action = {.sa_handler = on_alarm};
    struct itimerval each_ms = {.it_interval.tv_usec = 1000, .it_value.tv_usec = 1000};
    struct itimerval never = {.it_interval.tv_usec = 0};
    int64_t before = clock_ms();

    sigaction(SIGALRM, &action, nullptr);
    setitimer(ITIMER_REAL, &each_ms, nullptr);
    assert_true(deadline_sleep(deadline_in(INT64_MAX), 30));
    setitimer(ITIMER_REAL, &never, nullptr);
    assert_true(clock_ms() - before >= 30);
}

static void rate_limit_counts_only_the_events_in_its_window(void **state)
{
    const int64_t hour_ms = 3600000;
    struct rate_limit limit = {};

    /* The rounds go around the ring buffer several times. */
    for (int round = 0; round < RATE_LIMIT_MAX; round++) {
        for (int event = 0; event < 3; event++) {
            assert_false(rate_limit_reached(&limit, 3, hour_ms));
            rate_limit_record(&limit);
        }
        assert_true(rate_limit_reached(&limit, 3, hour_ms));
        for (size_t i = 0; i < RATE_LIMIT_MAX; i++)
            limit.event_ms[i] -= hour_ms;
    }
}

/* Fails the test if a sleep never returns. */
static int limit_time(void **state)
{
    signal(SIGALRM, SIG_DFL);
    alarm(60);
    return 0;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(past_deadline_has_passed),
        cmocka_unit_test(future_deadline_has_time_left),
        cmocka_unit_test(extreme_deadlines_do_not_overflow),
        cmocka_unit_test(min_returns_the_earlier_deadline),
        cmocka_unit_test_setup(sleep_stops_at_the_deadline, limit_time),
        cmocka_unit_test_setup(sleep_returns_before_the_deadline, limit_time),
        cmocka_unit_test(sleep_resumes_after_a_signal),
        cmocka_unit_test(rate_limit_counts_only_the_events_in_its_window),
    };

    return cmocka_run_group_tests_name("clock", tests, nullptr, nullptr);
}
