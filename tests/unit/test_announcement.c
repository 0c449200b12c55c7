// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Tests the encoding and parsing of the message that announces a new primary.
 */
#include "common/announcement.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
// cmocka.h requires setjmp.h, stdarg.h and stddef.h.
#include <cmocka.h>

#include "lib/base/util.h"
#include <errno.h>
#include <string.h>

static const struct announcement announcement = {
    .resource = "redis",
    .epoch = ANNOUNCEMENT_EPOCH_MAX,
    .count = 3,
    .previous = 2,
    .gate_port = 16379,
    .server = {{"n2", "192.0.2.12", 6379}, {"n3", "2001:db8::3", 1}, {"n1", "n1.example", 65535}}};

static void announcement_survives_round_trip(void **state)
{
    char bytes[ANNOUNCEMENT_MAX];
    struct announcement read;
    int length = announcement_write(&announcement, bytes, sizeof(bytes));

    assert_true(length > 0);
    assert_int_equal(announcement_read(bytes, (size_t)length, &read), 0);
    assert_memory_equal(&read, &announcement, sizeof(announcement));
}

static void small_buffer_and_invalid_name_are_rejected(void **state)
{
    static char bytes[ANNOUNCEMENT_MAX];
    struct announcement more = announcement;
    int length = announcement_write(&announcement, bytes, sizeof(bytes));

    for (size_t size = 0; size <= (size_t)length; size++)
        assert_int_equal(announcement_write(&announcement, bytes, size), -ENOSPC);
    strcpy(more.server[1].node, "n 3");
    assert_int_equal(announcement_write(&more, bytes, sizeof(bytes)), -EINVAL);
}

#define HEADER "redis-ha-leader 1 redis 0 7\n"

static int read_text(const char *text, struct announcement *read)
{
    return announcement_read(text, strlen(text), read);
}

static void unknown_fields_and_lines_are_ignored(void **state)
{
    struct announcement read;

    assert_int_equal(read_text("redis-ha-leader 1 redis 0 7 more\nleads n2 192.0.2.12 6379 more\n"
                               "witness n9\n",
                               &read),
                     0);
    assert_int_equal(read.count, 1);
    assert_int_equal(read.previous, ANNOUNCEMENT_SERVERS_MAX);
    assert_int_equal(read_text("redis-ha-leader 2 redis\n", &read), -EPROTONOSUPPORT);
}

static void malformed_messages_are_rejected(void **state)
{
    static const char *const bad[] = {"",
                                      "\n",
                                      "RH",
                                      HEADER,
                                      "redis-ha-leader 1 redis 0\nleads n2 h 1\n",
                                      "redis-ha-leader 1 redis x 7\nleads n2 h 1\n",
                                      "redis-ha-leader 1 redis 0 1125899906842625\nleads n2 h 1\n",
                                      "redis-ha-leader 1 redis 0 -1\nleads n2 h 1\n",
                                      HEADER "led n1 h 1\nleads n2 h 1\n",
                                      HEADER "leads n2 h 1\nleads n3 h 1\n",
                                      HEADER "leads n2 h\n",
                                      HEADER "leads n2 h 0\n",
                                      HEADER "leads n2 h 65536\n",
                                      HEADER "leads n2 h 1x\n",
                                      HEADER "leads n\033[2J h 1\n"};
    struct announcement read;

    for (size_t i = 0; i < ARRAY_SIZE(bad); i++)
        if (read_text(bad[i], &read) != -EBADMSG)
            fail_msg("accepted an invalid message: \"%s\"", bad[i]);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(announcement_survives_round_trip),
        cmocka_unit_test(small_buffer_and_invalid_name_are_rejected),
        cmocka_unit_test(unknown_fields_and_lines_are_ignored),
        cmocka_unit_test(malformed_messages_are_rejected),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
