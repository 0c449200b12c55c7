// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Tests each step of the gate's barrier, its sessions and its time limit.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "agents/redis/gate/core/barrier.h"

#define PRIMARY(id, at)                                                                            \
    (&(struct barrier_position){.is_primary = true, .has_aof = true, .replid = id, .offset = at})
#define REPLICA(id, at) (&(struct barrier_position){.is_linked = true, .replid = id, .offset = at})
#define SEALED(id, at)  (&(struct barrier_position){.replid = id, .offset = at})

static const struct barrier_orders first_epoch = {.epoch = 1, .replid = "a", .required = 1};
static struct barrier barrier;
static int64_t now_us;
static uint64_t ticket;

/* Completes a query to the local server. Returns true if that ends the session. */
static bool query(const struct barrier_position *position)
{
    barrier_ask_primary(&barrier);
    return barrier_on_primary(&barrier, position, now_us);
}

/* Holds a reply and performs step 1 for it. */
static void hold_at(int64_t offset)
{
    ticket = barrier_hold(&barrier);
    assert_true(barrier_needs_primary(&barrier));
    assert_false(query(PRIMARY("a", offset)));
}

static bool is_released(void)
{
    return barrier.released >= ticket;
}

/* Completes a query to a replica. Returns true if the latest reply has been released. */
static bool confirm(size_t replica, const struct barrier_position *position)
{
    barrier_ask_replica(&barrier, replica);
    barrier_on_replica(&barrier, replica, position);
    return is_released();
}

/* Each test begins with a reply that waits for one replica to show offset 10. */
static int setup(void **state)
{
    barrier = (struct barrier){};
    barrier_configure(&barrier, &first_epoch);
    now_us = 0;
    query(PRIMARY("a", 5));
    hold_at(10);
    return 0;
}

static void release_takes_two_steps(void **state)
{
    assert_false(barrier_needs_primary(&barrier));
    assert_true(barrier_needs_replica(&barrier, 0));
    assert_false(is_released());
    assert_true(confirm(0, REPLICA("a", 10)));
    assert_false(barrier_needs_replica(&barrier, 1));
    assert_false(barrier_needs_primary(&barrier));
}

static void outstanding_query_is_not_step_1(void **state)
{
    barrier_ask_primary(&barrier);
    ticket = barrier_hold(&barrier);
    barrier_on_primary(&barrier, PRIMARY("a", 10), now_us);
    assert_false(confirm(0, REPLICA("a", 10)));
    assert_true(barrier_needs_primary(&barrier));
}

static void read_needs_a_later_query_to_a_replica(void **state)
{
    assert_true(confirm(0, REPLICA("a", 10)));
    barrier_ask_replica(&barrier, 0);
    hold_at(10);
    barrier_on_replica(&barrier, 0, REPLICA("a", 10));
    assert_false(is_released());
    assert_true(barrier_needs_replica(&barrier, 0));
    assert_true(confirm(0, REPLICA("a", 10)));
}

static void ended_epoch_is_never_served_again(void **state)
{
    assert_true(barrier_configure(&barrier, &(struct barrier_orders){.ended = 1}));
    barrier_configure(&barrier, &first_epoch);
    query(PRIMARY("a", 10));
    assert_false(barrier.has_session);
    assert_false(confirm(0, REPLICA("a", 10)));
}

static void released_offset_allows_for_an_earlier_gate(void **state)
{
    assert_int_equal(barrier.released_offset, 5);
    confirm(0, REPLICA("a", 20));
    hold_at(30);
    assert_int_equal(barrier.released_epoch, 1);
    assert_int_equal(barrier.released_offset, 10);
}

static void durable_session_ends_without_an_aof(void **state)
{
    struct barrier_position *primary = PRIMARY("a", 10);

    primary->has_aof = false;
    assert_false(query(primary));
    barrier.orders.is_durable = true;
    assert_true(query(primary));
}

static void durable_release_needs_watermarks_of_both(void **state)
{
    struct barrier_position *replica = REPLICA("a", 10);

    barrier.orders.is_durable = replica->has_aof = true;
    barrier_on_watermark(&barrier, 10);
    assert_false(confirm(0, replica));
    barrier_on_watermark(&barrier, 9);
    barrier_on_confirmation(&barrier, 0, 10);
    assert_false(is_released());
    barrier_on_watermark(&barrier, 10);
    assert_true(is_released());
}

static void only_a_write_needs_new_watermarks(void **state)
{
    struct barrier_position *primary = PRIMARY("a", 10);
    int64_t *signs[] = {&primary->aof_size, &primary->aof_base_size, &primary->changes};

    barrier.orders.is_durable = true;
    primary->offset += 14;
    query(primary);
    assert_int_equal(barrier.written.offset, 10);
    for (size_t i = 0; i < sizeof(signs) / sizeof(signs[0]); i++) {
        primary->offset++;
        ++*signs[i];
        query(primary);
        assert_int_equal(barrier.written.offset, primary->offset);
    }
    for (int i = 0; i < 2; i++) {
        primary->offset++;
        primary->is_rewriting = i == 0;
        query(primary);
        assert_int_equal(barrier.written.offset, primary->offset);
    }
}

static void read_asks_the_replicas_together_with_the_primary(void **state)
{
    hold_at(10);
    assert_true(confirm(0, REPLICA("a", 10)));
    ticket = barrier_hold(&barrier);
    assert_false(barrier_needs_replica(&barrier, 0));
    barrier_ask_primary(&barrier);
    assert_true(barrier_needs_replica(&barrier, 0));
    assert_false(confirm(0, REPLICA("a", 10)));
    assert_false(barrier_needs_replica(&barrier, 0));
    barrier_on_primary(&barrier, PRIMARY("a", 10), now_us);
    assert_true(is_released());
}

static void replica_needs_replid_link_and_offset(void **state)
{
    assert_false(confirm(0, REPLICA("b", 10)));
    assert_false(confirm(0, SEALED("a", 10)));
    assert_int_equal(barrier_linked_replicas(&barrier), 0);
    assert_false(confirm(0, REPLICA("a", 9)));
    assert_int_equal(barrier_linked_replicas(&barrier), 1);
    assert_true(confirm(0, REPLICA("a", 10)));
}

static void each_replica_counts_once(void **state)
{
    barrier.orders.required = 2;
    assert_false(confirm(0, REPLICA("a", 10)));
    assert_false(confirm(0, REPLICA("a", 11)));
    assert_true(confirm(BARRIER_REPLICAS_MAX - 1, REPLICA("a", 10)));
}

static void nothing_is_released_without_settings(void **state)
{
    assert_false(barrier_configure(&barrier, &(struct barrier_orders){}));
    assert_false(confirm(0, REPLICA("a", 10)));
}

static void session_ends_with_connection_role_or_replid(void **state)
{
    const struct barrier_position *replies[] = {nullptr, SEALED("a", 10), PRIMARY("b", 10)};

    for (size_t i = 0; i < sizeof(replies) / sizeof(replies[0]); i++) {
        setup(state);
        assert_true(query(replies[i]));
        assert_false(barrier.has_session);
        assert_false(confirm(0, REPLICA("a", 10)));
        assert_false(query(nullptr));
    }
}

static void new_session_forgets_confirmations(void **state)
{
    assert_true(confirm(0, REPLICA("a", 10)));
    assert_true(barrier_configure(
        &barrier, &(struct barrier_orders){.epoch = 2, .replid = "b", .required = 1}));
    query(PRIMARY("b", 0));
    ticket = barrier_hold(&barrier);
    query(PRIMARY("b", 5));
    assert_false(is_released());
}

static void lost_connection_forgets_confirmations(void **state)
{
    assert_true(confirm(0, REPLICA("a", 10)));
    assert_true(query(nullptr));
    assert_false(query(PRIMARY("a", 10)));
    assert_int_equal(barrier_linked_replicas(&barrier), 0);
    hold_at(10);
    assert_false(is_released());
}

static void stall_lasts_while_replicas_are_late(void **state)
{
    now_us = BARRIER_LIMIT_US - 1;
    query(PRIMARY("a", 10));
    assert_false(barrier.is_stalled);
    now_us++;
    query(PRIMARY("a", 10));
    assert_true(barrier.is_stalled);
    confirm(0, REPLICA("a", 10));
    query(PRIMARY("a", 10));
    assert_false(barrier.is_stalled);
}

static bool is_stalled_at(int64_t time_us)
{
    now_us = time_us;
    query(PRIMARY("a", 10));
    return barrier.is_stalled;
}

static void the_time_limit_begins_when_slow_work_ends(void **state)
{
    barrier.orders.awaits_work = true;
    assert_false(is_stalled_at(3 * BARRIER_LIMIT_US));
    barrier.orders.awaits_work = false;
    assert_false(is_stalled_at(4 * BARRIER_LIMIT_US - 1));
    assert_true(is_stalled_at(4 * BARRIER_LIMIT_US));
    barrier.orders.awaits_work = true;
    assert_true(is_stalled_at(4 * BARRIER_LIMIT_US + 1));
}

static void slow_work_is_not_waited_for_forever(void **state)
{
    barrier.orders.awaits_work = true;
    assert_false(is_stalled_at(BARRIER_WORK_US - 1));
    assert_false(is_stalled_at(BARRIER_WORK_US));
    assert_true(is_stalled_at(BARRIER_WORK_US + BARRIER_LIMIT_US));
}

static void replicas_that_advance_cause_no_stall(void **state)
{
    hold_at(1000);
    for (int64_t offset = 11; offset < 20; offset++) {
        confirm(0, REPLICA("a", offset));
        now_us += BARRIER_LIMIT_US / 2;
        query(PRIMARY("a", 1000));
        assert_false(barrier.is_stalled);
    }
    now_us += BARRIER_LIMIT_US;
    query(PRIMARY("a", 1000));
    assert_true(barrier.is_stalled);
}

static void window_follows_the_rate_of_confirmed_requests(void **state)
{
    const int64_t offset = 10; /* Reads and parts of a large value do not advance it. */

    assert_int_equal(barrier.window, BARRIER_WINDOW_MIN);
    barrier_on_requests_confirmed(&barrier, 8 * (size_t)BARRIER_WINDOW_MIN);
    now_us += 2 * BARRIER_WINDOW_US;
    query(PRIMARY("a", offset));
    assert_int_equal(barrier.window, 4 * BARRIER_WINDOW_MIN);
    now_us += BARRIER_WINDOW_US;
    query(PRIMARY("a", offset));
    assert_int_equal(barrier.window, BARRIER_WINDOW_MIN);
}

static void busy_primary_causes_no_stall(void **state)
{
    barrier_ask_primary(&barrier);
    confirm(0, REPLICA("a", 10));
    barrier_on_primary(&barrier, PRIMARY("a", 20), BARRIER_LIMIT_US);
    assert_false(barrier.is_stalled);
}

static void full_ring_releases_nothing_early(void **state)
{
    const int64_t last = BARRIER_BATCHES_MAX + 100;
    uint64_t first_ticket = ticket;

    for (int64_t offset = 11; offset <= last; offset++)
        hold_at(offset);
    assert_false(confirm(0, REPLICA("a", 10)));
    assert_int_equal(barrier.released, first_ticket);
    assert_false(confirm(0, REPLICA("a", last - 1)));
    assert_true(confirm(0, REPLICA("a", last)));
}

/* ---- Read sessions ---- */

#define READ_ONLY(id, previous, linked)                                                            \
    (&(struct barrier_position){                                                                   \
        .is_read_only = true, .is_linked = linked, .replid = id, .previous_replid = previous})

/* Each of these tests begins with a reply of a replica that waits for the next query. */
static int setup_replica(void **state)
{
    barrier = (struct barrier){};
    query(READ_ONLY("a", "", true));
    ticket = barrier_hold(&barrier);
    return 0;
}

static void reader_needs_a_later_query(void **state)
{
    assert_true(barrier.has_read_session && barrier_needs_primary(&barrier));
    barrier_ask_primary(&barrier);
    ticket = barrier_hold(&barrier);
    assert_false(barrier_on_primary(&barrier, READ_ONLY("a", "", true), now_us));
    assert_false(is_released());
    assert_false(query(READ_ONLY("a", "", true)));
    assert_true(is_released());
    assert_false(barrier_needs_primary(&barrier));
}

static void readers_survive_the_promotion_of_another_server(void **state)
{
    assert_false(query(READ_ONLY("a", "", false)));
    ticket = barrier_hold(&barrier);
    assert_false(query(READ_ONLY("b", "a", true)));
    assert_true(is_released());
}

static void read_session_ends_unless_the_server_has_stayed_a_replica(void **state)
{
    const struct barrier_position *const doubtful[] = {
        PRIMARY("b", 10),
        READ_ONLY("b", "a", false), /* Promoted, and sealed again */
        READ_ONLY("c", "b", true),  /* Promoted, and then replaced */
        READ_ONLY("b", "", true),   /* After a full sync */
        REPLICA("a", 10),           /* Writable */
        nullptr,
    };

    for (size_t i = 0; i < sizeof(doubtful) / sizeof(doubtful[0]); i++) {
        setup_replica(state);
        assert_true(query(doubtful[i]));
        assert_false(is_released() || barrier.has_read_session || barrier.has_session);
    }
}

static void one_reply_does_not_both_end_and_begin_a_session(void **state)
{
    barrier_configure(&barrier, &(struct barrier_orders){.epoch = 2, .replid = "b", .required = 1});
    assert_true(query(PRIMARY("b", 10)));
    assert_true(!barrier.has_session && barrier_needs_primary(&barrier));
    assert_false(query(PRIMARY("b", 10)));
    assert_true(barrier.has_session);

    ticket = barrier_hold(&barrier);
    assert_true(query(READ_ONLY("b", "a", false)));
    assert_false(barrier.has_read_session || is_released());
}

static void stale_replica_has_no_read_session(void **state)
{
    assert_true(barrier_configure(&barrier, &(struct barrier_orders){.closes_readers = true}));
    assert_false(query(READ_ONLY("a", "", true)));
    assert_false(barrier.has_read_session || is_released());
    assert_true(barrier.as_replica >= ticket);
}

static void passing_barrier_releases_everything(void **state)
{
    barrier = (struct barrier){};
    barrier_pass_through(&barrier);
    ticket = barrier_hold(&barrier);
    assert_true(is_released());
    assert_false(query(READ_ONLY("a", "", true)) || query(PRIMARY("b", 10)) || query(nullptr));
    ticket = barrier_hold(&barrier);
    assert_true(is_released() && !barrier_needs_primary(&barrier));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(release_takes_two_steps, setup),
        cmocka_unit_test_setup(outstanding_query_is_not_step_1, setup),
        cmocka_unit_test_setup(read_needs_a_later_query_to_a_replica, setup),
        cmocka_unit_test_setup(ended_epoch_is_never_served_again, setup),
        cmocka_unit_test_setup(released_offset_allows_for_an_earlier_gate, setup),
        cmocka_unit_test_setup(durable_session_ends_without_an_aof, setup),
        cmocka_unit_test_setup(durable_release_needs_watermarks_of_both, setup),
        cmocka_unit_test_setup(only_a_write_needs_new_watermarks, setup),
        cmocka_unit_test_setup(read_asks_the_replicas_together_with_the_primary, setup),
        cmocka_unit_test_setup(replica_needs_replid_link_and_offset, setup),
        cmocka_unit_test_setup(each_replica_counts_once, setup),
        cmocka_unit_test_setup(nothing_is_released_without_settings, setup),
        cmocka_unit_test_setup(session_ends_with_connection_role_or_replid, setup),
        cmocka_unit_test_setup(new_session_forgets_confirmations, setup),
        cmocka_unit_test_setup(lost_connection_forgets_confirmations, setup),
        cmocka_unit_test_setup(stall_lasts_while_replicas_are_late, setup),
        cmocka_unit_test_setup(replicas_that_advance_cause_no_stall, setup),
        cmocka_unit_test_setup(the_time_limit_begins_when_slow_work_ends, setup),
        cmocka_unit_test_setup(slow_work_is_not_waited_for_forever, setup),
        cmocka_unit_test_setup(window_follows_the_rate_of_confirmed_requests, setup),
        cmocka_unit_test_setup(busy_primary_causes_no_stall, setup),
        cmocka_unit_test_setup(full_ring_releases_nothing_early, setup),
        cmocka_unit_test_setup(reader_needs_a_later_query, setup_replica),
        cmocka_unit_test_setup(readers_survive_the_promotion_of_another_server, setup_replica),
        cmocka_unit_test_setup(read_session_ends_unless_the_server_has_stayed_a_replica,
                               setup_replica),
        cmocka_unit_test_setup(one_reply_does_not_both_end_and_begin_a_session, setup_replica),
        cmocka_unit_test_setup(stale_replica_has_no_read_session, setup_replica),
        cmocka_unit_test(passing_barrier_releases_everything),
    };

    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
