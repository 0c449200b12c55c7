// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Tests the encoding and the authentication of heartbeats, and the measurement of their loss.
 */
#include "heartbeat_machine.h"

#include "agents/redis/watch/cluster/datagram.h"
#include "agents/redis/watch/core/loss.h"
#include <errno.h>

static const struct redis_heartbeat_key key = {{1, 2, 3}};
static struct datagram sent, received;
static uint8_t bytes[DATAGRAM_LARGE_SIZE];

/* Writes the longest possible datagram, and returns its length. */
static size_t write_datagram(const struct redis_heartbeat_key *with)
{
    int length;

    enter_interim_ring();
    pass(20, N3 | DISK);
    sent = (struct datagram){heartbeat_for(3), true, history.display, 0};
    sent.heartbeat.state.newest.servers.count = QUORUM_SERVERS_MAX;
    sent.heartbeat.state.reachability.result_count = PATH_PEERS_MAX;
    sent.heartbeat.state.holder_count = REDIS_MEMBERS_MAX;
    length = datagram_write(&sent, with, bytes);
    assert_true(length > 0);
    return (size_t)length;
}

static void datagram_round_trip(void **unused)
{
    size_t length = write_datagram(&key);

    assert_int_equal(datagram_sender(bytes, length), SELF);
    assert_int_equal(datagram_read(bytes, length, &key, &received), 0);
    assert_memory_equal(&received.heartbeat.session, &sent.heartbeat.session,
                        offsetof(struct redis_heartbeat, has_entered) -
                            offsetof(struct redis_heartbeat, session));
    assert_true(received.heartbeat.has_entered);
    assert_true(received.has_display);
    assert_int_equal(received.display.status, history.display.status);
    assert_memory_equal(&received.heartbeat.state.heartbeat, &sent.heartbeat.state.heartbeat,
                        sizeof(sent.heartbeat.state.heartbeat));
}

static void large_copy_is_recognized(void **unused)
{
    assert_int_equal(datagram_read(bytes, write_datagram(&key), &key, &received), 0);
    assert_false(received.heartbeat.is_large);
    sent = (struct datagram){.heartbeat = {.from = SELF}, .large_size = 9000};
    assert_int_equal(datagram_write(&sent, &key, bytes), DATAGRAM_LARGE_SIZE);
    assert_int_equal(datagram_read(bytes, DATAGRAM_LARGE_SIZE, &key, &received), 0);
    assert_true(received.heartbeat.is_large);
}

static void any_change_is_rejected(void **unused)
{
    size_t length = write_datagram(&key);

    for (size_t i = 0; i < length; i++) {
        assert_int_equal(datagram_read(bytes, i, &key, &received), -EACCES);
        bytes[i] ^= 1;
        assert_int_equal(datagram_read(bytes, length, &key, &received), -EACCES);
        bytes[i] ^= 1;
    }
    assert_int_equal(datagram_read(bytes, length + 1, &key, &received), -EACCES);
}

/* The key of a node that has sent none is all zero, which an attacker could use too. */
static void wrong_and_missing_keys_are_rejected(void **unused)
{
    static const struct redis_heartbeat_key none;
    size_t length = write_datagram(&none);

    assert_int_equal(datagram_read(bytes, length, &key, &received), -EACCES);
    assert_int_equal(datagram_read(bytes, length, &none, &received), -EACCES);
}

static void fields_of_a_later_release_are_skipped(void **unused)
{
    size_t header, length;

    (void)write_datagram(&key);
    length = (size_t)redis_heartbeat_encode(&sent.heartbeat, bytes, sizeof(bytes));
    header = bytes[4];
    memmove(bytes + header + 8, bytes + header, length - header);
    bytes[4] += 8;
    assert_int_equal(redis_heartbeat_decode(bytes, length + 16, &received.heartbeat), length + 8);
    assert_int_equal(received.heartbeat.state.ended, 1);
}

/* Delivers the next heartbeats, each of them twice, except for every `nth`. Returns the loss. */
static unsigned deliver(struct loss_meter *meter, uint64_t *number, unsigned count, unsigned nth)
{
    for (unsigned i = 1; i <= count; i++) {
        ++*number;
        for (int copy = 0; copy < 2 && i % nth; copy++)
            loss_meter_add(meter, 1, *number, *number * 100);
    }
    return loss_meter_percent(meter, *number * 100);
}

static void only_repeated_short_gaps_count_as_loss(void **unused)
{
    struct loss_meter meter = {};
    uint64_t number = 5000;

    assert_int_equal(deliver(&meter, &number, 1000, 100), 0);
    for (int partition = 0; partition < 10; partition++) {
        number += 30;
        assert_int_equal(deliver(&meter, &number, 10, 100), 0);
    }
    assert_int_equal(deliver(&meter, &number, 1001, 10), 11);
    assert_int_equal(loss_meter_percent(&meter, number * 100 + 6000), 0);
    assert_int_equal(deliver(&meter, &number, 1000, 50), 2);
    assert_int_equal(deliver(&meter, &number, 200, 1000), 0);
}

static void a_restarted_peer_has_lost_nothing(void **unused)
{
    struct loss_meter meter = {};
    uint64_t number = 0;

    assert_true(deliver(&meter, &number, 200, 5) > 0);
    loss_meter_add(&meter, 2, 1, number * 100);
    assert_int_equal(loss_meter_percent(&meter, number * 100), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(datagram_round_trip),
        cmocka_unit_test(large_copy_is_recognized),
        cmocka_unit_test(any_change_is_rejected),
        cmocka_unit_test(wrong_and_missing_keys_are_rejected),
        cmocka_unit_test(fields_of_a_later_release_are_skipped),
        cmocka_unit_test(only_repeated_short_gaps_count_as_loss),
        cmocka_unit_test(a_restarted_peer_has_lost_nothing),
    };

    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
