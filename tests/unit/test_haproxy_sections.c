// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Tests which backends of a haproxy.cfg are recognized as write backends.
 */
#include "haproxy/haproxy.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
// cmocka needs setjmp, stdarg and stddef first.
#include <cmocka.h>

#include <string.h>

#define CHECKED      "server n1 192.0.2.11:6379 check\n"
#define EXPECT(rule) "option tcp-check\ntcp-check expect " rule "\n"
#define PRIMARY      EXPECT("string role:master")
#define REPLICA      EXPECT("string master_link_status:up")

/* The parameter `backend` is "named". */
static void assert_write_backends(const char *config, const char *expected)
{
    cleanup_haproxy_sections struct haproxy_sections sections = {0};
    cleanup_strlist struct strlist names = {0};
    cleanup_free char *text = xstrdup(config), *found = NULL;
    char *rest = text, *line;

    while ((line = strsep(&rest, "\n"))) {
        cleanup_strlist struct strlist words = {0};

        strlist_split(line, &words);
        if (words.count)
            haproxy_sections_add_line(&sections, &words);
    }
    haproxy_write_backends(&sections, "named", &names);
    found = strlist_join((const char *const *)names.item, " ", " ");
    assert_string_equal(found, expected);
}

static void checks_must_require_the_primary_role(void **state)
{
    assert_write_backends("listen a\n" PRIMARY CHECKED, "a");
    assert_write_backends("listen a\n" EXPECT("string master") CHECKED, "a");
    assert_write_backends("listen a\n" EXPECT("! string role:slave") CHECKED, "a");
    assert_write_backends("listen a\n" PRIMARY EXPECT("rstring connected_slaves:[1-9]") CHECKED,
                          "a");
    assert_write_backends("listen a\n" REPLICA CHECKED, "");
    assert_write_backends("listen a\n" EXPECT("! string role:master") CHECKED, "");
    assert_write_backends("listen a\n" EXPECT("rstring role:(master|slave)") CHECKED, "");
    assert_write_backends("listen a\n" EXPECT("rstring role:master|master_link_status:up") CHECKED,
                          "");
}

static void rules_are_inherited_from_defaults(void **state)
{
    assert_write_backends("defaults\n" PRIMARY "listen a\n" CHECKED "listen b\n" REPLICA CHECKED,
                          "a");
    assert_write_backends("defaults\n" PRIMARY "listen a\noption redis-check\n" CHECKED, "");
    assert_write_backends("defaults\n" PRIMARY "listen a\nserver n1 192.0.2.11:6379\n", "");
    assert_write_backends(
        "defaults x\n" PRIMARY "defaults y\nlisten a\n" CHECKED "listen b from x\n" CHECKED, "b");
}

static void a_backend_must_carry_traffic(void **state)
{
    assert_write_backends("backend named\n" PRIMARY CHECKED, "");
    assert_write_backends("frontend f\ndefault_backend a\nbackend a\n" PRIMARY CHECKED, "a");
    assert_write_backends(
        "listen a\nserver n1 192.0.2.11:6379 track b/n1\nbackend b\n" PRIMARY CHECKED, "b");
}

static void the_named_backend_counts_if_its_checks_accept_any_role(void **state)
{
    assert_write_backends("listen named\n" CHECKED "listen all\n" CHECKED, "named");
    assert_write_backends("listen named\n" REPLICA CHECKED, "");
    assert_write_backends("listen named\noption external-check\n" CHECKED, "");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(checks_must_require_the_primary_role),
        cmocka_unit_test(rules_are_inherited_from_defaults),
        cmocka_unit_test(a_backend_must_carry_traffic),
        cmocka_unit_test(the_named_backend_counts_if_its_checks_accept_any_role),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
