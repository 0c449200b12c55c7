// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Tests the encoding of CPG messages: round trips, compatibility and untrusted input.
 */
#include "protocol_machine.h"

#include <errno.h>
#include <stdio.h>

/* The size of a message with all holders, in builds that did not send the server address. */
#define OLD_LENGTH 509

static void state_message_round_trip(void **unused)
{
    struct redis_message message = {.kind = REDIS_MESSAGE_STATE}, read;
    uint8_t bytes[REDIS_MESSAGE_SIZE + 1];

    start_as_primary();
    message.state = machine.outgoing;
    message.state.holder_count = REDIS_MEMBERS_MAX;
    message.state.interim = message.state.display.killed = true;
    message.address = (struct redis_address){.host = "192.0.2.1", .port = 6390};
    int length = redis_message_encode(&message, bytes, sizeof(bytes));
    assert_int_equal(redis_message_decode(bytes, (size_t)length, &read), 0);
    assert_int_equal(read.state.offset, message.state.offset);
    assert_int_equal(read.state.newest.epoch, 1);
    assert_string_equal(read.address.host, "192.0.2.1");
    assert_int_equal(read.address.port, 6390);
    assert_true(read.state.interim && read.state.display.killed);
    assert_int_equal(redis_message_encode(&message, bytes, (size_t)length - 1), -ENOSPC);
    length = redis_message_encode(&message, bytes, sizeof(bytes));
    for (int i = 0; i < OLD_LENGTH; i++)
        assert_int_equal(redis_message_decode(bytes, (size_t)i, &read), -EBADMSG);
    /* Within a field */
    assert_int_equal(redis_message_decode(bytes, OLD_LENGTH + 1, &read), -EBADMSG);
    assert_int_equal(redis_message_decode(bytes, (size_t)length + 1, &read), 0);
    bytes[2]++;
    assert_int_equal(redis_message_decode(bytes, (size_t)length, &read), -EPROTONOSUPPORT);
}

static void the_longest_message_fits_and_has_the_route(void **unused)
{
    struct redis_message message = {.kind = REDIS_MESSAGE_STATE}, read;
    uint8_t bytes[REDIS_MESSAGE_SIZE];

    message.state.holder_count = REDIS_MEMBERS_MAX;
    message.state.newest.servers.count = QUORUM_SERVERS_MAX;
    message.state.reachability.result_count = PATH_PEERS_MAX;
    message.state.route =
        (struct redis_route){.serial = 1ULL << 40, .state = ROUTE_OPEN, .gate_port = 65535};
    int length = redis_message_encode(&message, bytes, sizeof(bytes));
    assert_true(length > 0);
    assert_int_equal(redis_message_decode(bytes, (size_t)length, &read), 0);
    assert_int_equal(read.state.route.serial, message.state.route.serial);
    assert_int_equal(read.state.route.state, ROUTE_OPEN);
    assert_int_equal(read.state.route.gate_port, 65535);
}

/* This build understands older and newer ones, and older builds understand this one. */
static void older_and_newer_builds_interoperate(void **unused)
{
    struct redis_message message = {.kind = REDIS_MESSAGE_STATE, .address.host = "192.0.2.1"}, read;
    uint8_t bytes[REDIS_MESSAGE_SIZE + 20 * 13] = {0};

    start_as_primary();
    message.state = machine.outgoing;
    message.state.holder_count = REDIS_MEMBERS_MAX;
    int length = redis_message_encode(&message, bytes, sizeof(bytes));
    assert_int_equal(redis_message_decode(bytes, OLD_LENGTH, &read), 0);
    assert_int_equal(read.state.offset, message.state.offset);
    assert_string_equal(read.address.host, "");
    assert_int_equal(redis_message_decode(bytes, OLD_LENGTH + sizeof(read.address.host), &read), 0);
    assert_string_equal(read.address.host, "192.0.2.1");

    bytes[4 + 8] = 200; /* The server's status */
    bytes[4 + 12] = 2;  /* `final` */
    assert_int_equal(redis_message_decode(bytes, (size_t)length, &read), 0);
    assert_int_equal(read.state.server, MEMBER_SERVER_UNKNOWN);
    assert_false(read.state.final);
    assert_int_equal(read.state.offset, message.state.offset);

    bytes[OLD_LENGTH - REDIS_MEMBERS_MAX * 13 - 1] = REDIS_MEMBERS_MAX + 20;
    memmove(bytes + OLD_LENGTH + 20 * 13, bytes + OLD_LENGTH, (size_t)length - OLD_LENGTH);
    assert_int_equal(redis_message_decode(bytes, (size_t)length + 20 * 13, &read), 0);
    assert_int_equal(read.state.holder_count, REDIS_MEMBERS_MAX);
    assert_string_equal(read.address.host, "192.0.2.1");

    bytes[3] = REDIS_MESSAGE_MOVE + 1;
    assert_int_equal(redis_message_decode(bytes, (size_t)length, &read), -EPROTONOSUPPORT);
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
        assert_int_equal(redis_message_decode(bytes, (size_t)length, &read), 0);
        assert_string_equal(read.address.host, "");
    }
    memset(message.address.host, '1', sizeof(message.address.host)); /* Not NUL-terminated */
    int length = redis_message_encode(&message, bytes, sizeof(bytes));
    assert_int_equal(redis_message_decode(bytes, (size_t)length, &read), 0);
    assert_string_equal(read.address.host, "");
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
        assert_int_equal(redis_message_decode(bytes, (size_t)length, &read), 0);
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
        int result = redis_message_decode(bytes, length, &read);
        assert_true(result == 0 || result == -EBADMSG || result == -EPROTONOSUPPORT);
        state++;
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(state_message_round_trip),
        cmocka_unit_test(the_longest_message_fits_and_has_the_route),
        cmocka_unit_test(older_and_newer_builds_interoperate),
        cmocka_unit_test(non_numeric_address_is_cleared),
        cmocka_unit_test(short_message_round_trip),
        cmocka_unit_test(arbitrary_bytes_are_decoded_safely),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
