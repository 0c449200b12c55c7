// SPDX-License-Identifier: GPL-2.0-or-later
/* Tests the parsing of Sentinel's replies, and the status that is derived from them. */
#include "agents/sentinel/server/sentinel.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
// cmocka.h requires the headers above.
#include <cmocka.h>

#define PRIMARY(name, host, flags, epoch)                                                          \
    "name", name, "ip", host, "port", "6379", "flags", flags, "config-epoch", epoch,               \
        "num-other-sentinels", "2"
#define LIST(...)                                                                                  \
    (struct strlist)                                                                               \
    {                                                                                              \
        .item = (char *[]){__VA_ARGS__}, .count = sizeof((char *[]){__VA_ARGS__}) / sizeof(char *) \
    }

static void entries_are_parsed_up_to_the_limit(void **unused)
{
    struct strlist list = LIST(PRIMARY("shop", "192.0.2.11", "master", "7"),
                               PRIMARY("cache", "n2.example", "master,s_down,o_down", "9"));
    struct sentinel_entry entries[2];

    assert_int_equal(sentinel_entries_read(&list, entries, 1), 1);
    assert_int_equal(sentinel_entries_read(&list, entries, 2), 2);
    assert_string_equal(entries[0].name, "shop");
    assert_string_equal(entries[0].host, "192.0.2.11");
    assert_int_equal(entries[0].port, 6379);
    assert_int_equal(entries[0].other_sentinels, 2);
    assert_false(entries[0].is_sdown || entries[0].is_odown);
    assert_true(entries[1].is_sdown && entries[1].is_odown);
    assert_int_equal(entries[1].epoch, 9);
}

static void malformed_replies_are_tolerated(void **unused)
{
    struct strlist lists[] = {{},
                              LIST("name"),
                              LIST("ip", "192.0.2.11"),
                              LIST("name", nullptr),
                              LIST("name", "x", nullptr, "y", "port", "-7", "ip", "a b")};
    static const size_t counts[] = {0, 0, 0, 1, 1};
    struct sentinel_entry entries[2];

    for (size_t i = 0; i < sizeof(lists) / sizeof(lists[0]); i++) {
        entries[0] = (struct sentinel_entry){.port = 0};
        assert_int_equal(sentinel_entries_read(&lists[i], entries, 2), counts[i]);
        assert_int_equal(entries[0].port, 0);
        assert_string_equal(entries[0].host, "");
    }
}

static void status_is_the_most_severe_condition(void **unused)
{
    struct sentinel_view view = {.is_tilt = true};

    assert_string_equal(sentinel_status(&view), "tilt");
    view.is_tilt = false;
    sentinel_quorum_read("NOQUORUM 1 usable Sentinels. Not enough", &view);
    assert_string_equal(sentinel_status(&view), "no-quorum");
    assert_int_equal(view.usable, 1);
    sentinel_quorum_read("OK 3 usable Sentinels. Quorum and failover authorization", &view);
    assert_int_equal(view.usable, 3);
    assert_string_equal(sentinel_status(&view), "ok");
    view.primary.is_sdown = true;
    assert_string_equal(sentinel_status(&view), "sdown");
    view.primary.is_odown = true;
    assert_string_equal(sentinel_status(&view), "odown");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(entries_are_parsed_up_to_the_limit),
        cmocka_unit_test(malformed_replies_are_tolerated),
        cmocka_unit_test(status_is_the_most_severe_condition),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
