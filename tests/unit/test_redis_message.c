// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Tests the encoding of CPG messages: limits, later releases and untrusted input.
 */
#include "protocol_machine.h"

#include <errno.h>
#include <stdio.h>

#define LENGTH_AT   4
#define HOLDER_SIZE ((size_t)13)

static void set_length(uint8_t *bytes, size_t length)
{
    bytes[LENGTH_AT] = (uint8_t)length;
    bytes[LENGTH_AT + 1] = (uint8_t)(length >> 8);
}

static size_t encode(const struct redis_message *message, uint8_t *bytes)
{
    int length = redis_message_encode(message, bytes, REDIS_MESSAGE_SIZE);

    assert_true(length > 0);
    return (size_t)length;
}

/* Returns the position of the only field of a state that is not zero. */
static size_t position_of(struct redis_state_message state)
{
    uint8_t bytes[REDIS_MESSAGE_SIZE];
    size_t at = LENGTH_AT + 2;

    encode(&(struct redis_message){.kind = REDIS_MESSAGE_STATE, .state = state}, bytes);
    while (!bytes[at])
        at++;
    return at;
}

constexpr int LONGEST_IN_3_1_0 = 904; /* A message of that release lacks the last fields. */

static void the_longest_message_fits_and_must_be_complete(void **unused)
{
    struct redis_message message = {.kind = REDIS_MESSAGE_STATE}, read;
    struct redis_probe_targets *targets = &message.state.reachability.targets;
    uint8_t bytes[REDIS_MESSAGE_SIZE];
    size_t length;

    memset(message.address.host, '1', sizeof(message.address.host) - 1);
    memset(targets->frontend, '1', sizeof(targets->frontend) - 1);
    memset(targets->vip, '1', sizeof(targets->vip) - 1);
    message.state.holder_count = REDIS_MEMBERS_MAX;
    message.state.newest.servers.count = QUORUM_SERVERS_MAX;
    message.state.reachability.result_count = PATH_PEERS_MAX;
    length = encode(&message, bytes);
    print_message("# The longest message has %zu bytes.\n", length);
    assert_int_equal(redis_message_decode(bytes, length, &read), length);
    for (size_t i = 0; i < length; i++) {
        assert_int_equal(redis_message_encode(&message, bytes, i), -ENOSPC);
        encode(&message, bytes);
        assert_int_equal(redis_message_decode(bytes, i, &read), -EBADMSG);
        set_length(bytes, i);
        assert_int_equal(redis_message_decode(bytes, length, &read),
                         i == LONGEST_IN_3_1_0 ? LONGEST_IN_3_1_0 : -EBADMSG);
    }
}

static void additions_of_a_later_release_are_skipped(void **unused)
{
    struct redis_message message = {.kind = REDIS_MESSAGE_STATE, .state.route.serial = 7}, read;
    size_t holders = position_of((struct redis_state_message){.holder_count = 1});
    uint8_t bytes[REDIS_MESSAGE_SIZE] = {};
    size_t length = encode(&message, bytes);

    bytes[position_of((struct redis_state_message){.server = MEMBER_SERVER_GONE})] = 200;
    bytes[position_of((struct redis_state_message){.final = true})] = 2;
    memmove(bytes + holders + 20 * HOLDER_SIZE, bytes + holders, length - holders);
    bytes[holders] = 20;
    length += 20 * HOLDER_SIZE + sizeof(uint64_t);
    set_length(bytes, length);
    assert_int_equal(redis_message_decode(bytes, sizeof(bytes), &read), length);
    assert_int_equal(read.state.server, MEMBER_SERVER_UNKNOWN);
    assert_false(read.state.final);
    assert_int_equal(read.state.holder_count, REDIS_MEMBERS_MAX);
    assert_int_equal(read.state.route.serial, 7);

    bytes[3] = REDIS_MESSAGE_MOVE + 1;
    assert_int_equal(redis_message_decode(bytes, length, &read), -EPROTONOSUPPORT);
    length = encode(&message, bytes);
    bytes[2]++;
    assert_int_equal(redis_message_decode(bytes, length, &read), -EPROTONOSUPPORT);
}

/* The address is used in commands and logs. */
static void non_numeric_address_is_cleared(void **unused)
{
    static const char *const bad[] = {"n1\nfoo", "192.0.2.1 x", "$(id)"};
    struct redis_message message = {.kind = REDIS_MESSAGE_STATE, .address.port = 6379}, read;
    uint8_t bytes[REDIS_MESSAGE_SIZE];

    for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++) {
        snprintf(message.address.host, sizeof(message.address.host), "%s", bad[i]);
        int length = redis_message_encode(&message, bytes, sizeof(bytes));
        assert_int_equal(redis_message_decode(bytes, (size_t)length, &read), length);
        assert_string_equal(read.address.host, "");
    }
    memset(bytes + LENGTH_AT + 2, '1', sizeof(message.address.host) + 1);
    bytes[LENGTH_AT + 2] = sizeof(message.address.host); /* This leaves no room for the NUL. */
    set_length(bytes, sizeof(bytes));
    assert_int_equal(redis_message_decode(bytes, sizeof(bytes), &read), -EBADMSG);
}

static void short_message_round_trip(void **unused)
{
    static const struct redis_message sent[] = {
        {.kind = REDIS_MESSAGE_TICK, .tick_ms = 1ULL << 40},
        {.kind = REDIS_MESSAGE_MOVE, .node = 1U << 31},
    };
    uint8_t bytes[REDIS_MESSAGE_SIZE];
    struct redis_message read;

    for (size_t i = 0; i < sizeof(sent) / sizeof(sent[0]); i++) {
        int length = redis_message_encode(&sent[i], bytes, sizeof(bytes));
        assert_int_equal(redis_message_decode(bytes, (size_t)length, &read), length);
        assert_int_equal(read.kind, sent[i].kind);
        assert_int_equal(read.tick_ms, sent[i].tick_ms);
        assert_int_equal(redis_message_decode(bytes, (size_t)length - 1, &read), -EBADMSG);
    }
}

static void arbitrary_bytes_are_decoded_safely(void **unused)
{
    uint8_t bytes[800];
    struct redis_message read;
    uint32_t state = 1;

    for (int i = 0; i < 200000; i++) {
        size_t length = (state >> 8) % sizeof(bytes);
        for (size_t j = 0; j < length; j++)
            bytes[j] = (uint8_t)((state = state * 1664525 + 1013904223) >> 24) & 3;
        if (length > 4)
            memcpy(bytes, (uint8_t[]){'R', 'H', REDIS_MESSAGE_VERSION, (uint8_t)(i % 5)}, 4);
        set_length(bytes, length);
        int result = redis_message_decode(bytes, length, &read);
        assert_true(result > 0 || result == -EBADMSG || result == -EPROTONOSUPPORT);
        state++;
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_longest_message_fits_and_must_be_complete),
        cmocka_unit_test(additions_of_a_later_release_are_skipped),
        cmocka_unit_test(non_numeric_address_is_cleared),
        cmocka_unit_test(short_message_round_trip),
        cmocka_unit_test(arbitrary_bytes_are_decoded_safely),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
