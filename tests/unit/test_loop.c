// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Tests timers, watches, signals and workers, including objects that are freed in their own
 * callbacks. valgrind and the sanitizers detect the errors that the assertions cannot.
 */
#include "lib/base/clock.h"
#include "lib/loop/loop.h"

#include "lib/base/fd.h"
#include "lib/base/macros.h"
#include <errno.h>
#include <pthread.h>
#include <semaphore.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
// cmocka wants setjmp, stdarg and stddef before it
#include <cmocka.h>

#define GUARD_MS 60000 /* Fails a test whose loop is never stopped. */

static struct loop *loop;
static struct loop_timer *guard;
static char order[64];

static void on_guard_timeout(void *data)
{
    fail_msg("the loop was not stopped; so far: %s", order);
}

static int set_up(void **state)
{
    if (!loop)
        loop = loop_new();
    guard = loop_timer_new(loop, on_guard_timeout, nullptr);
    order[0] = '\0';
    loop_timer_start(guard, GUARD_MS);
    return 0;
}

static int tear_down(void **state)
{
    loop_timer_free(guard);
    return 0;
}

static void record(const char *what)
{
    strncat(order, what, sizeof(order) - strlen(order) - 1);
}

/* --- loop --- */

static struct loop_timer *timers[3];

static void timer_a(void *data)
{
    record("a");
    loop_timer_free(timers[0]);
}

static void timer_b(void *data)
{
    record("b");
    assert_false(loop_timer_is_running(timers[1]));
    loop_stop(loop);
}

static void timer_c(void *data)
{
    record("c");
}

static void timers_fire_once_in_order(void **state)
{
    int64_t before;

    timers[0] = loop_timer_new(loop, timer_a, nullptr);
    timers[1] = loop_timer_new(loop, timer_b, nullptr);
    timers[2] = loop_timer_new(loop, timer_c, nullptr);
    /* The later timer is started first. This is repeated if the test was delayed in between. */
    do {
        before = clock_ms();
        loop_timer_start(timers[1], 100);
        loop_timer_start(timers[0], 20);
    } while (clock_ms() - before > 20);
    loop_timer_start(timers[2], 1);
    loop_timer_start(timers[2], GUARD_MS); /* Postpone this timer. */
    loop_run(loop);
    assert_string_equal(order, "ab");
    assert_true(loop_timer_is_running(timers[2]));
    loop_timer_free(timers[1]);
    loop_timer_free(timers[2]);
}

static struct loop_watch *watches[2];
static int events_fd[2];

/*
 * Both watches are ready in the same iteration. The first frees the second, which must not be
 * called.
 */
static void free_other_watch(void *data)
{
    record(data);
    for (size_t i = 0; i < ARRAY_SIZE(watches); i++) {
        loop_watch_free(watches[i]);
        close(events_fd[i]);
    }
    loop_stop(loop);
}

static void freed_watch_is_not_called(void **state)
{
    for (size_t i = 0; i < ARRAY_SIZE(watches); i++) {
        events_fd[i] = eventfd(1, EFD_CLOEXEC);
        assert_int_equal(
            loop_watch_new(loop, events_fd[i], POLLIN, free_other_watch, "w", &watches[i]), 0);
    }
    loop_run(loop);
    assert_string_equal(order, "w");
}

static void stop_run(void *data)
{
    loop_stop(loop);
}

static void record_late(void *data)
{
    record("late");
}

/*
 * Both watches are ready in the same iteration. The first replaces both with new watches for the
 * same descriptor numbers.
 */
static void replace_watches(void *data)
{
    record(data);
    for (size_t i = 0; i < ARRAY_SIZE(watches); i++) {
        loop_watch_free(watches[i]);
        close(events_fd[i]);
    }
    for (size_t i = 0; i < ARRAY_SIZE(watches); i++) {
        events_fd[i] = eventfd(0, EFD_CLOEXEC);
        assert_int_equal(
            loop_watch_new(loop, events_fd[i], POLLIN, record_late, nullptr, &watches[i]), 0);
    }
}

static void new_watch_ignores_stale_events(void **state)
{
    struct loop_timer *end = loop_timer_new(loop, stop_run, nullptr);

    for (size_t i = 0; i < ARRAY_SIZE(watches); i++) {
        events_fd[i] = eventfd(1, EFD_CLOEXEC);
        assert_int_equal(
            loop_watch_new(loop, events_fd[i], POLLIN, replace_watches, "w", &watches[i]), 0);
    }
    loop_timer_start(end, 20);
    loop_run(loop);
    assert_string_equal(order, "w");
    for (size_t i = 0; i < ARRAY_SIZE(watches); i++) {
        loop_watch_free(watches[i]);
        close(events_fd[i]);
    }
    loop_timer_free(end);
}

static void nothing(void *data)
{
}

static void signal_stops_the_loop(void **state)
{
    struct loop_watch *busy;
    cleanup_close int always_ready = eventfd(1, EFD_CLOEXEC);

    assert_int_equal(loop_watch_new(loop, always_ready, POLLIN, nothing, nullptr, &busy), 0);
    loop_on_signal(loop, SIGTERM, stop_run, nullptr);
    raise(SIGTERM);
    loop_run(loop);
    loop_watch_free(busy);
}

static void stop_may_precede_the_run(void **state)
{
    loop_stop(loop);
    loop_run(loop);
}

static void start_timer_late(void *started_ms)
{
    usleep(30000);
    *(int64_t *)started_ms = clock_ms();
    loop_timer_start(timers[1], 20);
}

/* Leases and deadlines are compared with clock_ms(), so a timer must never fire early. */
static void timer_counts_from_its_start(void **state)
{
    int64_t started_ms = 0;

    timers[0] = loop_timer_new(loop, start_timer_late, &started_ms);
    timers[1] = loop_timer_new(loop, stop_run, nullptr);
    loop_timer_start(timers[0], 0);
    loop_run(loop);
    assert_true(clock_ms() >= started_ms + 20);
    loop_timer_free(timers[0]);
    loop_timer_free(timers[1]);
}

/* --- worker --- */

struct owner {
    sem_t go;
    pthread_t thread;
    int rc;
    struct worker *worker;
};

static int call_run(void *data)
{
    struct owner *owner = data;

    owner->thread = pthread_self();
    while (sem_wait(&owner->go) && errno == EINTR)
        ;
    return owner->rc;
}

static void call_done(void *data, int rc)
{
    const struct owner *owner = data;

    assert_int_equal(rc, owner->rc);
    assert_false(pthread_equal(owner->thread, pthread_self()));
    assert_false(worker_busy(owner->worker));
    record("d");
    loop_stop(loop);
}

static void worker_reports_on_the_loop(void **state)
{
    struct owner owner = {.rc = -ENXIO};

    sem_init(&owner.go, 0, 0);
    owner.worker = worker_new(loop, &owner);
    for (int round = 0; round < 3; round++) {
        sem_post(&owner.go);
        assert_int_equal(worker_start(owner.worker, call_run, call_done), 0);
        loop_run(loop);
    }
    assert_string_equal(order, "ddd");
}

static void unblock_call(void *data)
{
    struct owner *owner = data;

    record("g");
    assert_true(worker_busy(owner->worker));
    sem_post(&owner->go);
}

/* While a call is blocked, no other may start. The blocked call then completes normally. */
static void worker_runs_one_call_at_a_time(void **state)
{
    struct owner owner = {};
    struct loop_timer *go = loop_timer_new(loop, unblock_call, &owner);

    sem_init(&owner.go, 0, 0);
    owner.worker = worker_new(loop, &owner);
    assert_int_equal(worker_start(owner.worker, call_run, call_done), 0);
    assert_int_equal(worker_start(owner.worker, call_run, call_done), -EBUSY);
    loop_timer_start(go, 10);
    loop_run(loop);
    assert_string_equal(order, "gd");
    loop_timer_free(go);
}

#define LOOP_TEST(f) cmocka_unit_test_setup_teardown(f, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        LOOP_TEST(timers_fire_once_in_order),      LOOP_TEST(freed_watch_is_not_called),
        LOOP_TEST(new_watch_ignores_stale_events), LOOP_TEST(worker_reports_on_the_loop),
        LOOP_TEST(worker_runs_one_call_at_a_time), LOOP_TEST(timer_counts_from_its_start),
        LOOP_TEST(stop_may_precede_the_run),       LOOP_TEST(signal_stops_the_loop),
    };

    return cmocka_run_group_tests_name("loop", tests, nullptr, nullptr);
}
