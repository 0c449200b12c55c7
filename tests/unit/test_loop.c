// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Timers, watches, signals and the worker's thread, freed in their own callbacks too; the run
 * under valgrind and the sanitizers says what the assertions cannot.
 */
#include "lib/base/clock.h"
#include "lib/loop/loop.h"

#include "lib/base/util.h"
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

#define GUARD_MS 60000 /* a loop that nobody stops */

static struct loop *loop;
static struct loop_timer *guard;
static char order[64];

static void guard_passed(void *data)
{
    fail_msg("the loop was not stopped; so far: %s", order);
}

static int loop_begin(void **state)
{
    if (!loop)
        loop = loop_new();
    guard = loop_timer_new(loop, guard_passed, NULL);
    order[0] = '\0';
    loop_timer_start(guard, GUARD_MS);
    return 0;
}

static int loop_end(void **state)
{
    loop_timer_free(guard);
    return 0;
}

static void note(const char *what)
{
    strncat(order, what, sizeof(order) - strlen(order) - 1);
}

/* --- loop --- */

static struct loop_timer *timers[3];

static void timer_a(void *data)
{
    note("a");
    loop_timer_free(timers[0]);
}

static void timer_b(void *data)
{
    note("b");
    assert_false(loop_timer_is_running(timers[1]));
    loop_stop(loop);
}

static void timer_c(void *data)
{
    note("c");
}

static void timers_come_in_order_once(void **state)
{
    int64_t before;

    timers[0] = loop_timer_new(loop, timer_a, NULL);
    timers[1] = loop_timer_new(loop, timer_b, NULL);
    timers[2] = loop_timer_new(loop, timer_c, NULL);
    do { /* the later one first; again should we have been held up in between */
        before = clock_ms();
        loop_timer_start(timers[1], 100);
        loop_timer_start(timers[0], 20);
    } while (clock_ms() - before > 20);
    loop_timer_start(timers[2], 1);
    loop_timer_start(timers[2], GUARD_MS); /* moved away */
    loop_run(loop);
    assert_string_equal(order, "ab");
    assert_true(loop_timer_is_running(timers[2]));
    loop_timer_free(timers[1]);
    loop_timer_free(timers[2]);
}

static struct loop_watch *watches[2];
static int events_fd[2];

/* Both are ready in the same round: the first takes the second away, which must not be called. */
static void watch_takes_the_other_away(void *data)
{
    note(data);
    for (size_t i = 0; i < ARRAY_SIZE(watches); i++) {
        loop_watch_free(watches[i]);
        close(events_fd[i]);
    }
    loop_stop(loop);
}

static void a_watch_that_was_freed_is_not_called(void **state)
{
    for (size_t i = 0; i < ARRAY_SIZE(watches); i++) {
        events_fd[i] = eventfd(1, EFD_CLOEXEC);
        assert_int_equal(loop_watch_new(loop, events_fd[i], POLLIN, watch_takes_the_other_away, "w",
                                        &watches[i]),
                         0);
    }
    loop_run(loop);
    assert_string_equal(order, "w");
}

static void stop_run(void *data)
{
    loop_stop(loop);
}

static void note_late(void *data)
{
    note("late");
}

/* Both are ready in the same round. The first has others in their place, on the same numbers. */
static void watch_makes_others(void *data)
{
    note(data);
    for (size_t i = 0; i < ARRAY_SIZE(watches); i++) {
        loop_watch_free(watches[i]);
        close(events_fd[i]);
    }
    for (size_t i = 0; i < ARRAY_SIZE(watches); i++) {
        events_fd[i] = eventfd(0, EFD_CLOEXEC);
        assert_int_equal(loop_watch_new(loop, events_fd[i], POLLIN, note_late, NULL, &watches[i]),
                         0);
    }
}

static void a_new_watch_does_not_get_what_came_for_the_old_one(void **state)
{
    struct loop_timer *end = loop_timer_new(loop, stop_run, NULL);

    for (size_t i = 0; i < ARRAY_SIZE(watches); i++) {
        events_fd[i] = eventfd(1, EFD_CLOEXEC);
        assert_int_equal(
            loop_watch_new(loop, events_fd[i], POLLIN, watch_makes_others, "w", &watches[i]), 0);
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

static void a_descriptor_is_watched_once(void **state)
{
    struct loop_watch *first, *second;
    cleanup_close int fd = eventfd(0, EFD_CLOEXEC);

    assert_int_equal(loop_watch_new(loop, fd, POLLIN, NULL, NULL, &first), 0);
    assert_int_equal(loop_watch_new(loop, fd, POLLIN, NULL, NULL, &second), -EEXIST);
    assert_null(second);
    loop_watch_free(first);
}

static void nothing(void *data)
{
}

static void a_signal_ends_the_loop(void **state)
{
    struct loop_watch *busy;
    cleanup_close int always_ready = eventfd(1, EFD_CLOEXEC);

    assert_int_equal(loop_watch_new(loop, always_ready, POLLIN, nothing, NULL, &busy), 0);
    loop_stop_on_signals();
    raise(SIGTERM);
    assert_int_equal(loop_run(loop), SIGTERM);
    loop_watch_free(busy);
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
    note("d");
    loop_stop(loop);
}

static void a_result_comes_on_the_loop(void **state)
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

static void let_go(void *data)
{
    struct owner *owner = data;

    note("g");
    assert_true(worker_busy(owner->worker));
    sem_post(&owner->go);
}

/* The call hangs, and nothing else may be asked; then it comes back after all. */
static void one_call_at_a_time(void **state)
{
    struct owner owner = {0};
    struct loop_timer *go = loop_timer_new(loop, let_go, &owner);

    sem_init(&owner.go, 0, 0);
    owner.worker = worker_new(loop, &owner);
    assert_int_equal(worker_start(owner.worker, call_run, call_done), 0);
    assert_int_equal(worker_start(owner.worker, call_run, call_done), -EBUSY);
    loop_timer_start(go, 10);
    loop_run(loop);
    assert_string_equal(order, "gd");
    loop_timer_free(go);
}

#define LOOP_TEST(f) cmocka_unit_test_setup_teardown(f, loop_begin, loop_end)

int main(void)
{
    const struct CMUnitTest tests[] = {
        LOOP_TEST(timers_come_in_order_once),
        LOOP_TEST(a_watch_that_was_freed_is_not_called),
        LOOP_TEST(a_new_watch_does_not_get_what_came_for_the_old_one),
        LOOP_TEST(a_descriptor_is_watched_once),
        LOOP_TEST(a_result_comes_on_the_loop),
        LOOP_TEST(one_call_at_a_time),
        LOOP_TEST(a_signal_ends_the_loop), /* and would end the others */
    };

    return cmocka_run_group_tests_name("loop", tests, NULL, NULL);
}
