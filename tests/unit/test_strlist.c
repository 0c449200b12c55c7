// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Tests splitting, joining and quoting of string lists, and environments.
 */
#include "lib/base/strlist.h"

#include "lib/base/memory.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
// cmocka wants setjmp, stdarg and stddef before it
#include <cmocka.h>

static void split_follows_shell_rules(void **state)
{
    static const char *const expected[] = {"-f", "a b", "c d", "e\"f", "", "g\\h", "i#j", "k  l"};
    cleanup_strlist struct strlist list = {};

    strlist_split(" -f 'a b'\tc\\ d \"e\\\"f\" '' \"g\\h\"\n i#j  \"k  l\" ", &list);
    assert_int_equal(list.count, ARRAY_SIZE(expected));
    for (size_t i = 0; i < list.count; i++)
        assert_string_equal(list.item[i], expected[i]);
    assert_null(list.item[list.count]);
    assert_true(strlist_contains(&list, "a b"));
    assert_false(strlist_contains(&list, "a"));
}

static void join_uses_both_separators(void **state)
{
    static const char *const list[] = {"", "a", "b", "c", nullptr};
    static const char *const expected[] = {", a, b and c", "a, b and c", "b and c", "c", ""};

    for (size_t i = 0; i < ARRAY_SIZE(list); i++) {
        cleanup_free char *text = strlist_join(list + i, ", ", " and ");

        assert_string_equal(text, expected[i]);
    }
}

static void comment_ends_the_line(void **state)
{
    const char *line = "  bind# nothing more", *comment = " # nothing";
    cleanup_free char *token = shell_next_word(&line, true);

    assert_string_equal(token, "bind");
    assert_null(shell_next_word(&line, true));
    assert_null(shell_next_word(&comment, true));
}

static void assignment_replaces_a_variable(void **state)
{
    cleanup_strlist struct strlist environment = {};

    strlist_assign(&environment, xstrdup("IP=192.0.2.1"));
    strlist_assign(&environment, xstrdup("IPS=none"));
    strlist_assign(&environment, xstrdup("IP=192.0.2.2"));
    assert_int_equal(environment.count, 2);
    assert_string_equal(strlist_lookup(&environment, "IP"), "192.0.2.2");
    assert_string_equal(strlist_lookup(&environment, "IPS"), "none");
    assert_null(strlist_lookup(&environment, "I"));
}

static void quoted_string_is_safe_to_paste(void **state)
{
    static const char *const quoted[][2] = {
        {"pcs", "pcs"},
        {"a=1", "a=1"},
        {"", "''"},
        {"a b", "'a b'"},
        {"$(id)", "'$(id)'"},
        {"~", "'~'"},
        {"';id;'", "''\\'';id;'\\'''"},
    };

    for (size_t i = 0; i < ARRAY_SIZE(quoted); i++) {
        cleanup_free char *text = shell_quote(quoted[i][0]);
        const char *at = text;
        cleanup_free char *back = shell_next_word(&at, false);

        assert_string_equal(text, quoted[i][1]);
        assert_string_equal(back, quoted[i][0]);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(split_follows_shell_rules),
        cmocka_unit_test(join_uses_both_separators),
        cmocka_unit_test(comment_ends_the_line),
        cmocka_unit_test(assignment_replaces_a_variable),
        cmocka_unit_test(quoted_string_is_safe_to_paste),
    };

    return cmocka_run_group_tests_name("strlist", tests, nullptr, nullptr);
}
