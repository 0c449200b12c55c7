// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Tests the window of a CPG group against a Corosync that drops messages which it has accepted.
 */
#define cpg_mcast_joined    queue_message
#define cpg_context_get     get_group
#define reconnector_is_open is_always_open
#include "lib/corosync/cpg_group.c"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
// cmocka.h requires the headers above.
#include <cmocka.h>

static struct loop *loop;
static struct cpg_group under_test;
static struct {
    char bytes[32];
    size_t length;
} queue[4 * CPG_GROUP_WINDOW];
static size_t queued;
static bool is_overloaded;
static int deliveries, losses;

cs_error_t queue_message(cpg_handle_t handle, cpg_guarantee_t guarantee, const struct iovec *iovec,
                         unsigned int count)
{
    if (!is_overloaded) {
        memcpy(queue[queued].bytes, iovec->iov_base, iovec->iov_len);
        queue[queued++].length = iovec->iov_len;
    }
    return CS_OK;
}

cs_error_t get_group(cpg_handle_t handle, void **context)
{
    *context = &under_test;
    return CS_OK;
}

bool is_always_open(const struct reconnector *reconnector)
{
    return true;
}

static void count_delivery(void *data, struct cpg_group_member from, const void *bytes,
                           size_t length)
{
    deliveries++;
}

static void count_loss(void *data)
{
    losses++;
}

static int setup(void **state)
{
    under_test = (struct cpg_group){.events = {.message = count_delivery, .dropped = count_loss},
                                    .marker_timer = loop_timer_new(loop, send_marker, &under_test)};
    queued = 0;
    deliveries = losses = 0;
    return 0;
}

static int send_up_to(int count, bool are_dropped)
{
    int sent = 0;

    is_overloaded = are_dropped;
    while (sent < count && cpg_group_send(&under_test, "same", 4) == 0)
        sent++;
    return sent;
}

static void expire_timer(bool is_dropped)
{
    assert_true(loop_timer_is_running(under_test.marker_timer));
    is_overloaded = is_dropped;
    send_marker(&under_test);
}

static void deliver_all(void)
{
    for (size_t i = 0; i < queued; i++)
        on_message(0, nullptr, 0, 0, queue[i].bytes, queue[i].length);
    queued = 0;
}

static void assert_window_is_free(void)
{
    assert_false(loop_timer_is_running(under_test.marker_timer));
    assert_int_equal(send_up_to(1000, false), CPG_GROUP_WINDOW);
}

static void a_dropped_message_gives_its_place_back(void **state)
{
    (void)send_up_to(3, true);
    (void)send_up_to(5, false);
    expire_timer(false);
    (void)send_up_to(2, false);
    deliver_all();
    assert_int_equal(deliveries, 7);
    assert_int_equal(losses, 1);
    assert_window_is_free();
}

static void a_window_that_was_dropped_whole_opens_again(void **state)
{
    assert_int_equal(send_up_to(1000, true), CPG_GROUP_WINDOW);
    expire_timer(true);
    expire_timer(false);
    deliver_all();
    assert_int_equal(losses, 1);
    assert_window_is_free();
}

static void a_late_message_is_not_taken_for_dropped(void **state)
{
    (void)send_up_to(1000, false);
    for (int i = 0; i < 20; i++)
        expire_timer(false);
    assert_true(under_test.marker_ms > 7 * 24 * 3600 * 1000);
    assert_int_equal(send_up_to(1, false), 0);
    deliver_all();
    assert_int_equal(deliveries, CPG_GROUP_WINDOW);
    assert_int_equal(losses, 0);
    assert_window_is_free();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(a_dropped_message_gives_its_place_back, setup),
        cmocka_unit_test_setup(a_window_that_was_dropped_whole_opens_again, setup),
        cmocka_unit_test_setup(a_late_message_is_not_taken_for_dropped, setup),
    };

    loop = loop_new();
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
