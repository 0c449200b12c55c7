// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Tests the lines between two gates, with an attacker between them.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "agents/redis/gate/channel.h"
#include <errno.h>
#include <string.h>
#include <sys/socket.h>

static const uint8_t key[GATE_KEY_SIZE] = {1};
static struct channel primary = {.fd = -1}, replica = {.fd = -1};
static struct recorder_mark mark;
static char line[CHANNEL_LINE_MAX];

static void connect_with(const uint8_t primary_key[GATE_KEY_SIZE])
{
    int ends[2];

    channel_close(&primary);
    channel_close(&replica);
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, ends), 0);
    channel_open(&primary, ends[0], primary_key);
    channel_open(&replica, ends[1], key);
    assert_int_equal(channel_greet(&primary), 0);
    assert_true(channel_is_greeting(replica.fd));
    assert_int_equal(channel_receive(&replica, &mark), -EAGAIN);
    assert_int_equal(channel_receive(&primary, &mark), -EAGAIN);
    assert_true(primary.is_established && replica.is_established);
}

static void intercept_request(void)
{
    memset(line, 0, sizeof(line));
    assert_int_equal(channel_send(&primary, (struct recorder_mark){7, 100}), 0);
    assert_true(recv(replica.fd, line, sizeof(line) - 1, 0) > 0);
}

static int deliver(struct channel *to, const char *text, size_t length)
{
    assert_int_equal(send(to == &replica ? primary.fd : replica.fd, text, length, 0), length);
    return channel_receive(to, &mark);
}

static int setup(void **state)
{
    connect_with(key);
    intercept_request();
    return 0;
}

static void request_is_answered(void **state)
{
    assert_string_equal(line + 2 * GATE_KEY_SIZE, " epoch=7 offset=100\n");
    assert_int_equal(deliver(&replica, line, 10), -EAGAIN);
    assert_int_equal(deliver(&replica, line + 10, strlen(line) - 10), 0);
    assert_int_equal(mark.epoch, 7);
    assert_int_equal(mark.offset, 100);
    assert_int_equal(channel_send(&replica, (struct recorder_mark){7, BARRIER_NO_OFFSET}), 0);
    assert_int_equal(channel_receive(&primary, &mark), 0);
    assert_int_equal(mark.offset, BARRIER_NO_OFFSET);
}

static void changed_line_is_rejected(void **state)
{
    line[strlen(line) - 2]++;
    assert_int_equal(deliver(&replica, line, strlen(line)), -EKEYREJECTED);
}

static void line_is_valid_only_once(void **state)
{
    assert_int_equal(deliver(&replica, line, strlen(line)), 0);
    assert_int_equal(deliver(&replica, line, strlen(line)), -EKEYREJECTED);
    assert_int_equal(deliver(&primary, line, strlen(line)), -EKEYREJECTED);
    connect_with(key);
    assert_int_equal(deliver(&replica, line, strlen(line)), -EKEYREJECTED);
}

static void other_key_or_none_is_rejected(void **state)
{
    connect_with((const uint8_t[GATE_KEY_SIZE]){2});
    intercept_request();
    assert_int_equal(deliver(&replica, line, strlen(line)), -EKEYREJECTED);
    channel_open(&primary, primary.fd, (const uint8_t[GATE_KEY_SIZE]){});
    assert_int_equal(channel_greet(&primary), -ENOKEY);
}

static void endless_line_is_rejected(void **state)
{
    memset(line, 'x', sizeof(line));
    assert_int_equal(deliver(&replica, line, sizeof(line)), -EPROTO);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(request_is_answered, setup),
        cmocka_unit_test_setup(changed_line_is_rejected, setup),
        cmocka_unit_test_setup(line_is_valid_only_once, setup),
        cmocka_unit_test_setup(other_key_or_none_is_rejected, setup),
        cmocka_unit_test_setup(endless_line_is_rejected, setup),
    };

    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
