// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Tests how `redis-ha sync --save` changes the texts of redis.conf, its includes and its ACL file.
 */
#include "lib/redis/conf_edit.h"

#include "lib/redis/conf_text.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
// cmocka.h requires setjmp.h, stdarg.h and stddef.h.
#include <cmocka.h>

#include "scratch.h"

#define LINES(...) ((const char *const[]){__VA_ARGS__, nullptr})

static void write_file(const char *name, const char *text)
{
    cleanup_free char *path = scratch_path(name);

    assert_int_equal(file_write_unsynced(path, text, 0600), 0);
}

static void assert_file(const char *name, const char *expected)
{
    cleanup_free char *text = scratch_text(name);

    assert_string_equal(text, expected);
}

static struct redis_conf *read_conf(const char *name)
{
    cleanup_free char *path = scratch_path(name), *problem = nullptr;
    struct redis_conf *conf = nullptr;

    assert_int_equal(redis_conf_read(path, nullptr, &conf, &problem), 0);
    return conf;
}

static void apply(const char *const *lines)
{
    cleanup_redis_conf struct redis_conf *conf = read_conf("redis.conf");
    cleanup_conf_edit struct conf_edit *edit = conf_edit_new(conf);
    const struct strlist *files = redis_conf_files(conf);

    for (; *lines; lines++) {
        cleanup_strlist struct strlist words = {};

        assert_int_equal(redis_conf_split_line(*lines, &words), REDIS_QUOTING_COMMON);
        assert_true(conf_edit_add(edit, &words));
    }
    for (size_t i = files->count; i-- > 0;) {
        cleanup_strlist struct strlist changes = {};
        cleanup_free char *text = nullptr, *edited = nullptr;

        assert_int_equal(file_read(files->item[i], 4096, &text), 0);
        edited = conf_edit_apply(edit, i, text, &changes);
        assert_int_equal(changes.count > 0, strcmp(text, edited) != 0);
        assert_int_equal(file_write_unsynced(files->item[i], edited, 0600), 0);
    }
}

static void only_the_line_in_effect_is_replaced(void **state)
{
    write_file("redis.conf", "hz 1\n# hz 2\n\n  HZ 3\nslave-read-only no\ntimeout 0");
    apply(LINES("hz 4", "replica-read-only yes", "maxmemory 1gb"));
    assert_file("redis.conf",
                "hz 1\n# hz 2\n\nhz 4\nreplica-read-only yes\ntimeout 0\nmaxmemory 1gb\n");
}

static void lines_that_add_up_are_all_replaced(void **state)
{
    write_file("redis.conf", "save 1 1\r\n# Often.\r\nsave 2 2\r\nhz 1\r\n");
    apply(LINES("save 3 3", "save 4 4"));
    assert_file("redis.conf", "# Often.\r\nsave 3 3\r\nsave 4 4\r\nhz 1\r\n");
}

static void a_value_stays_one_value(void **state)
{
    static const char *const values[] = {"", "a b", "it's", "\"", "a\\nb", "a\nport 1", "#", "ü"};

    for (size_t i = 0; i < ARRAY_SIZE(values); i++) {
        cleanup_free char *quoted = redis_conf_quote(values[i]);
        cleanup_free char *line = xasprintf("module.text %s", quoted);
        cleanup_redis_conf struct redis_conf *conf = nullptr;

        write_file("redis.conf", "");
        apply(LINES(line));
        conf = read_conf("redis.conf");
        assert_string_equal(redis_conf_argument(conf, "module.text", 0), values[i]);
        assert_null(redis_conf_argument(conf, "module.text", 1));
        assert_null(redis_conf_value(conf, "port"));
    }
}

static void an_included_file_keeps_its_settings_and_users(void **state)
{
    cleanup_free char *start = xasprintf("dir %s\nhz 1\ninclude *.inc\n", scratch_dir);
    cleanup_free char *expected = xasprintf("%suser new on\n", start);

    write_file("redis.conf", start);
    write_file("a.inc", "hz 2\nuser old on\nuser Old on\n");
    write_file("b.inc", "user app off\n");
    apply(LINES("hz 3", "user old", "user app on", "user new on"));
    assert_file("redis.conf", expected);
    assert_file("a.inc", "hz 3\nuser Old on\n");
    assert_file("b.inc", "user app on\n");
}

static void an_acl_file_gets_the_users_without_quotes(void **state)
{
    cleanup_free char *start = xasprintf("aclfile %s/users.acl\n", scratch_dir);
    cleanup_free char *expected = xasprintf("%shz 2\n", start);
    cleanup_redis_conf struct redis_conf *conf = nullptr;
    cleanup_conf_edit struct conf_edit *edit = nullptr;
    cleanup_strlist struct strlist words = {};

    write_file("redis.conf", start);
    write_file("users.acl", "user it's on\nuser app on ~\"\n");
    apply(LINES("user \"it's\"", "user new on \"~\\\"\"", "hz 2"));
    assert_file("redis.conf", expected);
    assert_file("users.acl", "user app on ~\"\nuser new on ~\"\n");

    conf = read_conf("redis.conf");
    edit = conf_edit_new(conf);
    strlist_append(&words, "user", "app", "on\nuser other on", nullptr);
    assert_false(conf_edit_add(edit, &words));
}

static void copies_include_each_other(void **state)
{
    cleanup_free char *text = xasprintf("dir %s\ninclude *.inc\naclfile users.acl", scratch_dir);
    cleanup_free char *expected = xasprintf(
        "dir %s\ninclude /c/1\ninclude /c/2\naclfile users.acl\naclfile /c/3\n", scratch_dir);
    cleanup_redis_conf struct redis_conf *conf = nullptr;
    cleanup_free char *copy = nullptr;

    write_file("redis.conf", text);
    write_file("a.inc", "");
    write_file("b.inc", "");
    write_file("users.acl", "");
    conf = read_conf("redis.conf");
    copy = conf_edit_redirect(conf, 0, text, "/c");
    assert_string_equal(copy, expected);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_the_line_in_effect_is_replaced),
        cmocka_unit_test(lines_that_add_up_are_all_replaced),
        cmocka_unit_test(a_value_stays_one_value),
        cmocka_unit_test(an_included_file_keeps_its_settings_and_users),
        cmocka_unit_test(an_acl_file_gets_the_users_without_quotes),
        cmocka_unit_test(copies_include_each_other),
    };

    return cmocka_run_group_tests(tests, scratch_make, scratch_remove);
}
