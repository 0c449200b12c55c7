// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Tests which monitor may report a crash of the primary. A cluster test cannot control the order in
 * which monitors run, so this test replaces the module's dependencies with stubs.
 */
#include "agents/redis/watch/pacemaker/attributes.h"
#include "agents/redis/watch/server/process.h"
#include "lib/ha/redis_resource/settings/action_state.h"
#include "lib/ha/redis_resource/settings/state_files.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
// cmocka wants setjmp, stdarg and stddef before it
#include <cmocka.h>

#define FAST_MS 1000
#define DEEP_MS 15000

static int published_score;

#define attributes_set_score(attributes, score) (published_score = (score))
#define process_monitor_check(monitor)          ((void)0)
#define process_monitor_is_draining(monitor)    false
#define redis_flag_is_set(server, flag)         false
#include "agents/redis/watch/pacemaker/failure.c" // NOLINT(bugprone-suspicious-include)

static void only_the_most_frequent_monitor_reports(void **state)
{
    static const struct protocol machine;
    static struct watch watch = {.protocol = &machine};
    struct failure_reporter *reporter;

    watch.loop = loop_new();
    reporter = watch.failure_reporter = failure_reporter_open(&watch);
    reporter->interval_ms = FAST_MS;
    reporter->state = FAILURE_AWAITS_SUCCESSOR;
    failure_reporter_set_score(reporter, RANK_SCORE_NEVER);
    assert_int_equal(failure_reporter_advise(reporter, DEEP_MS), REDIS_FAILURE_SKIP);
    assert_int_equal(failure_reporter_advise(reporter, FAST_MS), REDIS_FAILURE_WAIT);

    reporter->state = FAILURE_AWAITS_MONITOR;
    assert_int_equal(failure_reporter_advise(reporter, DEEP_MS), REDIS_FAILURE_SKIP);
    assert_int_equal(published_score, 0);
    assert_int_equal(failure_reporter_advise(reporter, FAST_MS), REDIS_FAILURE_REPORT);
    assert_int_equal(published_score, RANK_SCORE_NEVER);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_the_most_frequent_monitor_reports),
    };

    return cmocka_run_group_tests_name("watch_failure", tests, nullptr, nullptr);
}
