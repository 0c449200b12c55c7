// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Tests the parsing and the permission checks of an auth_file. The file must be owned by root, so
 * most tests are skipped for other users.
 */
#include "lib/redis/credentials.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
// cmocka wants setjmp, stdarg and stddef before it
#include <cmocka.h>

#include "scratch.h"

static char *file_of(const char *text, mode_t mode)
{
    char *path = scratch_path("auth");

    assert_int_equal(file_write_atomic(path, text, mode), 0);
    return path;
}

static int read_text(const char *text, struct credentials *credentials, char **problem)
{
    cleanup_free char *path = file_of(text, 0600);

    return credentials_read(path, credentials, problem);
}

static int needs_root(void)
{
    if (geteuid() != 0)
        skip();
    return 0;
}

static void assert_empty(const struct credentials *credentials)
{
    assert_null(credentials->username);
    assert_null(credentials->password);
    assert_null(credentials->replication_username);
    assert_null(credentials->replication_password);
    assert_null(credentials->sentinel_username);
    assert_null(credentials->sentinel_password);
}

static void every_key_is_read(void **state)
{
    struct credentials credentials;
    cleanup_free char *problem = NULL;

    needs_root();
    assert_int_equal(read_text("username a\npassword b\nreplication_username c\n"
                               "replication_password d\nsentinel_username e\nsentinel_password f",
                               &credentials, &problem),
                     0);
    assert_null(problem);
    assert_string_equal(credentials.username, "a");
    assert_string_equal(credentials.password, "b");
    assert_string_equal(credentials.replication_username, "c");
    assert_string_equal(credentials.replication_password, "d");
    assert_string_equal(credentials.sentinel_username, "e");
    assert_string_equal(credentials.sentinel_password, "f");
    credentials_clear(&credentials);
    assert_empty(&credentials);
}

static void value_extends_to_the_end_of_the_line(void **state)
{
    struct credentials credentials;
    cleanup_free char *problem = NULL;

    needs_root();
    assert_int_equal(
        read_text("# ours\r\n\n \t\n  # indented\npassword \t a b #c \r\n\tusername x\n",
                  &credentials, &problem),
        0);
    assert_string_equal(credentials.password, "a b #c ");
    assert_string_equal(credentials.username, "x");
    assert_null(credentials.replication_username);
    credentials_clear(&credentials);
}

static void last_line_of_a_key_wins(void **state)
{
    struct credentials credentials;
    cleanup_free char *problem = NULL;

    needs_root();
    assert_int_equal(read_text("password a\npassword b\n", &credentials, &problem), 0);
    assert_string_equal(credentials.password, "b");
    credentials_clear(&credentials);
}

static void empty_file_sets_nothing(void **state)
{
    struct credentials credentials;
    cleanup_free char *problem = NULL;

    needs_root();
    assert_int_equal(read_text("", &credentials, &problem), 0);
    assert_empty(&credentials);
}

static void invalid_line_is_reported_without_its_contents(void **state)
{
    static const char *const lines[] = {"pasword hunter2", "passwordhunter2",  "password",
                                        "password ",       "PASSWORD hunter2", "hunter2",
                                        "password=hunter2"};

    needs_root();
    for (size_t i = 0; i < ARRAY_SIZE(lines); i++) {
        cleanup_free char *text = xasprintf("username hunter2\n\n%s\n", lines[i]);
        cleanup_free char *problem = NULL;
        struct credentials credentials;

        assert_int_equal(read_text(text, &credentials, &problem), -EINVAL);
        assert_non_null(strstr(problem, "auth line 3 "));
        assert_null(strstr(problem, "hunter2"));
        assert_empty(&credentials);
    }
}

static void file_accessible_to_others_is_rejected(void **state)
{
    static const mode_t modes[] = {0640, 0620, 0610, 0604, 0602, 0601, 0666};

    needs_root();
    for (size_t i = 0; i < ARRAY_SIZE(modes); i++) {
        cleanup_free char *path = file_of("password hunter2\n", modes[i]);
        cleanup_free char *mode = xasprintf("%04o", (unsigned)modes[i]);
        cleanup_free char *problem = NULL;
        struct credentials credentials;

        assert_int_equal(credentials_read(path, &credentials, &problem), -EPERM);
        assert_non_null(strstr(problem, path));
        assert_non_null(strstr(problem, mode));
        assert_non_null(strstr(problem, "0600"));
        assert_empty(&credentials);
    }
}

static void file_of_another_user_is_rejected(void **state)
{
    cleanup_free char *path = NULL;
    cleanup_free char *problem = NULL;
    struct credentials credentials;

    needs_root();
    path = file_of("password hunter2\n", 0600);
    assert_int_equal(chown(path, 1, 1), 0);
    assert_int_equal(credentials_read(path, &credentials, &problem), -EPERM);
    assert_non_null(strstr(problem, "uid 1 "));
    assert_empty(&credentials);
}

static void stricter_mode_is_accepted(void **state)
{
    cleanup_free char *path = NULL;
    cleanup_free char *problem = NULL;
    struct credentials credentials;

    needs_root();
    path = file_of("password hunter2\n", 0400);
    assert_int_equal(credentials_read(path, &credentials, &problem), 0);
    credentials_clear(&credentials);
}

static void missing_file_is_reported(void **state)
{
    cleanup_free char *path = scratch_path("none");
    cleanup_free char *problem = NULL;
    struct credentials credentials;

    assert_int_equal(credentials_read(path, &credentials, &problem), -ENOENT);
    assert_non_null(strstr(problem, path));
    assert_empty(&credentials);
}

/* A FIFO without a writer must not block an action. */
static void non_regular_file_is_rejected_without_blocking(void **state)
{
    cleanup_free char *pipe = scratch_path("pipe");
    const char *const paths[] = {pipe, scratch_dir, "/dev/zero"};

    assert_int_equal(mkfifo(pipe, 0600), 0);
    alarm(60);
    for (size_t i = 0; i < ARRAY_SIZE(paths); i++) {
        cleanup_free char *problem = NULL;
        struct credentials credentials;

        assert_int_equal(credentials_read(paths[i], &credentials, &problem), -EINVAL);
        assert_non_null(strstr(problem, "not a regular file"));
        assert_empty(&credentials);
    }
    alarm(0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(every_key_is_read, scratch_empty),
        cmocka_unit_test_teardown(value_extends_to_the_end_of_the_line, scratch_empty),
        cmocka_unit_test_teardown(last_line_of_a_key_wins, scratch_empty),
        cmocka_unit_test_teardown(empty_file_sets_nothing, scratch_empty),
        cmocka_unit_test_teardown(invalid_line_is_reported_without_its_contents, scratch_empty),
        cmocka_unit_test_teardown(file_accessible_to_others_is_rejected, scratch_empty),
        cmocka_unit_test_teardown(file_of_another_user_is_rejected, scratch_empty),
        cmocka_unit_test_teardown(stricter_mode_is_accepted, scratch_empty),
        cmocka_unit_test_teardown(missing_file_is_reported, scratch_empty),
        cmocka_unit_test_teardown(non_regular_file_is_rejected_without_blocking, scratch_empty),
    };

    return cmocka_run_group_tests(tests, scratch_make, scratch_remove);
}
