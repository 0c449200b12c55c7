// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Which monitor may report a crash of the primary. In a cluster the order in which the monitors run
 * cannot be chosen, so the module's neighbours are replaced here.
 */
#include "watch/core/watch.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
// cmocka wants setjmp, stdarg and stddef before it
#include <cmocka.h>

#define FAST_MS 1000
#define DEEP_MS 15000

static int published_score;

#define watch_status_write_score(score) (published_score = (score))
#define watch_process_check(watch)      ((void)0)
#define watch_process_is_draining()     false
#include "watch/pacemaker/failure.c" // NOLINT(bugprone-suspicious-include)

static void only_the_most_frequent_monitor_reports(void **state)
{
    static struct watch watch;

    watch.loop = loop_new();
    watch_failure_open(&watch);
    watch.failure->interval_ms = FAST_MS;
    watch.failure->state = FAILURE_AWAITS_SUCCESSOR;
    watch_failure_set_score(&watch, RANK_SCORE_NEVER);
    assert_int_equal(watch_failure_advise(&watch, DEEP_MS), REDIS_FAILURE_SKIP);
    assert_int_equal(watch_failure_advise(&watch, FAST_MS), REDIS_FAILURE_WAIT);

    watch.failure->state = FAILURE_AWAITS_MONITOR;
    assert_int_equal(watch_failure_advise(&watch, DEEP_MS), REDIS_FAILURE_SKIP);
    assert_int_equal(published_score, 0);
    assert_int_equal(watch_failure_advise(&watch, FAST_MS), REDIS_FAILURE_REPORT);
    assert_int_equal(published_score, RANK_SCORE_NEVER);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_the_most_frequent_monitor_reports),
    };

    return cmocka_run_group_tests_name("watch_failure", tests, NULL, NULL);
}
