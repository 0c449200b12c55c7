// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The news of a new primary as bytes: what was written is read, and nothing else is taken for it.
 */
#include "common/announcement.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
// cmocka wants setjmp, stdarg and stddef before it
#include <cmocka.h>

#include "lib/base/util.h"
#include <errno.h>
#include <string.h>

static const struct announcement news = {
    .resource = "redis",
    .epoch = ANNOUNCEMENT_EPOCH_MAX,
    .count = 3,
    .previous = 2,
    .server = {{"n2", "192.0.2.12", 6379}, {"n3", "2001:db8::3", 1}, {"n1", "n1.example", 65535}}};

static void what_was_written_is_read(void **state)
{
    char bytes[ANNOUNCEMENT_MAX];
    struct announcement read;
    int length = announcement_write(&news, bytes, sizeof(bytes));

    assert_true(length > 0);
    assert_int_equal(announcement_read(bytes, (size_t)length, &read), 0);
    assert_memory_equal(&read, &news, sizeof(news));
}

static void what_does_not_fit_is_refused(void **state)
{
    static char bytes[ANNOUNCEMENT_MAX];
    struct announcement more = news;
    int length = announcement_write(&news, bytes, sizeof(bytes));

    for (size_t size = 0; size <= (size_t)length; size++)
        assert_int_equal(announcement_write(&news, bytes, size), -ENOSPC);
    strcpy(more.server[1].node, "n 3");
    assert_int_equal(announcement_write(&more, bytes, sizeof(bytes)), -EINVAL);
}

#define HEAD "redis-ha-leader 1 redis 0 7\n"

static int read_text(const char *text, struct announcement *read)
{
    return announcement_read(text, strlen(text), read);
}

static void words_and_lines_of_a_later_version_are_ignored(void **state)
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

static void other_bytes_are_refused(void **state)
{
    static const char *const bad[] = {"",
                                      "\n",
                                      "RH",
                                      HEAD,
                                      "redis-ha-leader 1 redis 0\nleads n2 h 1\n",
                                      "redis-ha-leader 1 redis x 7\nleads n2 h 1\n",
                                      "redis-ha-leader 1 redis 0 1125899906842625\nleads n2 h 1\n",
                                      "redis-ha-leader 1 redis 0 -1\nleads n2 h 1\n",
                                      HEAD "led n1 h 1\nleads n2 h 1\n",
                                      HEAD "leads n2 h 1\nleads n3 h 1\n",
                                      HEAD "leads n2 h\n",
                                      HEAD "leads n2 h 0\n",
                                      HEAD "leads n2 h 65536\n",
                                      HEAD "leads n2 h 1x\n",
                                      HEAD "leads n\033[2J h 1\n"};
    struct announcement read;

    for (size_t i = 0; i < ARRAY_SIZE(bad); i++)
        if (read_text(bad[i], &read) != -EBADMSG)
            fail_msg("taken for news: \"%s\"", bad[i]);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(what_was_written_is_read),
        cmocka_unit_test(what_does_not_fit_is_refused),
        cmocka_unit_test(words_and_lines_of_a_later_version_are_ignored),
        cmocka_unit_test(other_bytes_are_refused),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
