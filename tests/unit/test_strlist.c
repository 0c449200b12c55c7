// SPDX-License-Identifier: GPL-2.0-or-later
/* Quotes, blanks and comments, as people write them. */
#include "lib/base/strlist.h"

#include "lib/base/util.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
// cmocka wants setjmp, stdarg and stddef before it
#include <cmocka.h>

static void words_are_as_a_shell_has_them(void **state)
{
    static const char *const expected[] = {"-f", "a b", "c d", "e\"f", "", "g\\h", "i#j", "k  l"};
    cleanup_strlist struct strlist words = {0};

    strlist_split(" -f 'a b'\tc\\ d \"e\\\"f\" '' \"g\\h\"\n i#j  \"k  l\" ", &words);
    assert_int_equal(words.count, ARRAY_SIZE(expected));
    for (size_t i = 0; i < words.count; i++)
        assert_string_equal(words.item[i], expected[i]);
    assert_null(words.item[words.count]);
    assert_true(strlist_contains(&words, "a b"));
    assert_false(strlist_contains(&words, "a"));
}

static void words_make_a_text(void **state)
{
    static const char *const words[] = {"", "a", "b", "c", NULL};
    static const char *const expected[] = {", a, b and c", "a, b and c", "b and c", "c", ""};

    for (size_t i = 0; i < ARRAY_SIZE(words); i++) {
        cleanup_free char *text = strlist_join(words + i, ", ", " and ");

        assert_string_equal(text, expected[i]);
    }
}

static void a_comment_ends_a_line(void **state)
{
    const char *line = "  bind# nothing more", *comment = " # nothing";
    cleanup_free char *word = shell_next_word(&line, true);

    assert_string_equal(word, "bind");
    assert_null(shell_next_word(&line, true));
    assert_null(shell_next_word(&comment, true));
}

static void a_variable_has_one_value(void **state)
{
    cleanup_strlist struct strlist environment = {0};

    strlist_assign(&environment, xstrdup("IP=192.0.2.1"));
    strlist_assign(&environment, xstrdup("IPS=none"));
    strlist_assign(&environment, xstrdup("IP=192.0.2.2"));
    assert_int_equal(environment.count, 2);
    assert_string_equal(strlist_lookup(&environment, "IP"), "192.0.2.2");
    assert_string_equal(strlist_lookup(&environment, "IPS"), "none");
    assert_null(strlist_lookup(&environment, "I"));
}

static void a_word_is_safe_to_paste(void **state)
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
        cmocka_unit_test(words_are_as_a_shell_has_them), cmocka_unit_test(words_make_a_text),
        cmocka_unit_test(a_comment_ends_a_line),         cmocka_unit_test(a_variable_has_one_value),
        cmocka_unit_test(a_word_is_safe_to_paste),
    };

    return cmocka_run_group_tests_name("words", tests, NULL, NULL);
}
