// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Tests the parsing and the permission checks of an auth_file, and the reader for passwords that
 * users give. An auth_file must be owned by root, so its tests are skipped for other users.
 */
#include "lib/redis/credentials.h"

#include "lib/ha/redis_resource/settings/server.h"
#include "lib/ha/redis_resource/settings/upstream.h"
#include "lib/redis/conf.h"
#include "lib/redis/password_input.h"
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
    cleanup_free char *problem = nullptr;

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
    cleanup_free char *problem = nullptr;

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
    cleanup_free char *problem = nullptr;

    needs_root();
    assert_int_equal(read_text("password a\npassword b\n", &credentials, &problem), 0);
    assert_string_equal(credentials.password, "b");
    credentials_clear(&credentials);
}

static void empty_file_sets_nothing(void **state)
{
    struct credentials credentials;
    cleanup_free char *problem = nullptr;

    needs_root();
    assert_int_equal(read_text("", &credentials, &problem), 0);
    assert_empty(&credentials);
}

static void invalid_line_is_reported_without_its_contents(void **state)
{
    static const char *const lines[] = {"pasword hunter2",
                                        "passwordhunter2",
                                        "password",
                                        "password ",
                                        "PASSWORD hunter2",
                                        "hunter2",
                                        "password=hunter2",
                                        "requirepass \"hunter2",
                                        "requirepass hunter2 b",
                                        "requirepass \"hunter2\\x00\""};

    needs_root();
    for (size_t i = 0; i < ARRAY_SIZE(lines); i++) {
        cleanup_free char *text = xasprintf("username hunter2\n\n%s\n", lines[i]);
        cleanup_free char *problem = nullptr;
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
        cleanup_free char *problem = nullptr;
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
    cleanup_free char *path = nullptr;
    cleanup_free char *problem = nullptr;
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
    cleanup_free char *path = nullptr;
    cleanup_free char *problem = nullptr;
    struct credentials credentials;

    needs_root();
    path = file_of("password hunter2\n", 0400);
    assert_int_equal(credentials_read(path, &credentials, &problem), 0);
    credentials_clear(&credentials);
}

static void missing_file_is_reported(void **state)
{
    cleanup_free char *path = scratch_path("none");
    cleanup_free char *problem = nullptr;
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
        cleanup_free char *problem = nullptr;
        struct credentials credentials;

        assert_int_equal(credentials_read(paths[i], &credentials, &problem), -EINVAL);
        assert_non_null(strstr(problem, "not a regular file"));
        assert_empty(&credentials);
    }
    alarm(0);
}

static void assert_read_back(const char *value)
{
    cleanup_free char *text =
        credentials_with_password("password old\nmasterauth \" old\"\nusername a\n", value);
    cleanup_free char *problem = nullptr;
    struct credentials credentials;

    assert_int_equal(read_text(text, &credentials, &problem), 0);
    assert_string_equal(credentials.password, value);
    assert_string_equal(credentials.replication_password, value);
    assert_string_equal(credentials.username, "a");
    credentials_clear(&credentials);
}

static void every_password_is_read_back(void **state)
{
    cleanup_free char *longest = xcalloc(PASSWORD_MAX + 1, 1);

    needs_root();
    for (int byte = 1; byte <= UINT8_MAX; byte++) {
        assert_read_back((const char[]){(char)byte, 'a', '\0'});
        assert_read_back((const char[]){'a', (char)byte, '\0'});
        assert_read_back((const char[]){'\n', (char)byte, '\0'});
    }
    memset(longest, '\xff', PASSWORD_MAX);
    longest[0] = ' ';
    assert_read_back(longest);
}

static void only_a_password_that_needs_quotes_gets_them(void **state)
{
    static const char *const cases[][2] = {
        {"\"a\" \\ # \xff\x01\t", "password \"a\" \\ # \xff\x01\t\nreplication_password "
                                  "\"a\" \\ # \xff\x01\t\n"},
        {" a\n", "requirepass \" a\\n\"\nmasterauth \" a\\n\"\n"},
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        cleanup_free char *text =
            credentials_with_password("requirepass \" b\"\nreplication_password b\n", cases[i][0]);

        assert_string_equal(text, cases[i][1]);
    }
}

/* ---- Passwords that users give ---- */

static void assert_gives(const char *text, const char *password)
{
    struct credentials given;
    cleanup_free char *problem = nullptr;

    if (!password_input_parse(text, strlen(text), &given, &problem))
        fail_msg("%s: %s", text, problem);
    assert_string_equal(given.password, password);
    credentials_clear(&given);
}

static void assert_refused(const char *text, size_t length, const char *cause)
{
    struct credentials given;
    cleanup_free char *problem = nullptr;

    if (password_input_parse(text, length, &given, &problem))
        fail_msg("%s is read as %s", text, given.password);
    if (!strstr(problem, cause) || strstr(problem, "hunter"))
        fail_msg("%s: %s", text, problem);
    assert_empty(&given);
}

static void every_form_is_read_however_it_was_saved(void **state)
{
    static const char *const forms[] = {"hunter2",
                                        "password hunter2",
                                        " password\thunter2",
                                        "requirepass hunter2",
                                        "requirepass \"hunter2\" ",
                                        "requirepass 'hunter2'",
                                        "# caf\xe9\npassword hunter2",
                                        "password hunter2\nmonitor_password other",
                                        "requirepass hunter2\nmasterauth other",
                                        "password hunter2\nrequirepass hunter2"};
    static const char *const starts[] = {"", "\xef\xbb\xbf", "\n", "\xef\xbb\xbf \r\n"};
    static const char *const ends[] = {"", "\n", "\r\n", "\r", "\r\r\n", "\r\n\r\n \t\n"};

    for (size_t form = 0; form < ARRAY_SIZE(forms); form++) {
        for (size_t start = 0; start < ARRAY_SIZE(starts); start++) {
            for (size_t end = 0; end < ARRAY_SIZE(ends); end++) {
                cleanup_free char *text =
                    xasprintf("%s%s%s", starts[start], forms[form], ends[end]);

                assert_gives(text, "hunter2");
            }
        }
    }
}

static void special_characters_need_no_quoting(void **state)
{
    static const char *const passwords[] = {
        "Ab/cd+ef==",        "Abcpass==", "#1",      "a#b",      "two  words", "secret sauce",
        "it's \"so\"",       "\"",        "\\x41\\", "password", "a=b",        "a:b",
        "p\xc3\xa2t\xc3\xa9"};

    for (size_t i = 0; i < ARRAY_SIZE(passwords); i++) {
        cleanup_free char *line = xasprintf("password %s\n", passwords[i]);

        assert_gives(passwords[i], passwords[i]);
        assert_gives(line, passwords[i]);
    }
    assert_gives("password password a", "password a");
}

static const struct {
    const char *text, *cause;
} doubtful[] = {
    {"\"hunter2\"", "line 1 has quotes"},
    {"password 'hunter2'", "quotes"},
    {"\xe2\x80\x9chunter2\xe2\x80\x9d", "quotes"},
    {"hunter2 ", "space"},
    {" hunter2", "space"},
    {"\npassword hunter2 \n", "line 2 begins or ends with a space"},
    {"hunter2\t", "tab"},
    {"hunter2\xc2\xa0", "no-break space"},
    {"password\xc2\xa0hunter2", "no-break space"},
    {"password \xe2\x80\x8bhunter2", "invisible"},
    {"requirepass hunter2\xc2\xa0", "invisible"},
    {"\x1b[1mhunter2", "control character"},
    {"password hunter2\rusername a\r", "carriage return"},
    {"hunter\xe9", "not UTF-8"},
    {"Password hunter2", "another syntax"},
    {"password=hunter2", "another syntax"},
    {"password = hunter2", "another syntax"},
    {"password: hunter2", "another syntax"},
    {"PASSWORD=", "another syntax"},
    {"export REDISCLI_AUTH='hunter2'", "another syntax"},
    {"{\"password\": \"hunter2\"}", "another syntax"},
    {"[redis]\nREDIS_PASSWORD=hunter2", "line 1 is one of several"},
    {"# Redis\nREDIS_PASSWORD=hunter2", "line 2 looks like a setting"},
    {"requirepass\"hunter2\"", "another syntax"},
    {"masterauth hunter2", "no password"},
    {"# requirepass hunter2", "another syntax"},
    {"user default on >hunter2 ~*", "another syntax"},
    {"redis://:hunter2@db.example", "another syntax"},
    {"# hunter2", "comment"},
    {"password hunter2 # production", "comment"},
    {"password \n", "no value"},
    {"# Redis\nhunter2", "line 2 is one of several"},
    {"password hunter2\npassword hunter3", "line 2 contradicts"},
    {"requirepass \"hunter2", "unbalanced"},
    {"requirepass hunter2 # production", "several words"},
    {"requirepass \"\"", "empty"},
    {"requirepass \"hunter\\x002\"", "NUL"},
    {"username hunter2", "no password"},
    {"\xef\xbb\xbf\r\n", "no password"},
};

static void doubtful_input_is_refused_with_its_cause(void **state)
{
    for (size_t i = 0; i < ARRAY_SIZE(doubtful); i++)
        assert_refused(doubtful[i].text, strlen(doubtful[i].text), doubtful[i].cause);
}

static void utf_16_is_refused(void **state)
{
    assert_refused("\xff\xfeh\0u\0\n\0", 8, "UTF-16");
    assert_refused("\xfe\xff\0h\0u\0\n", 8, "UTF-16");
    assert_refused("h\0u\0", 4, "UTF-16");
    assert_refused("\0h\0u", 4, "UTF-16");
}

static void the_quoted_form_gives_whatever_is_refused_otherwise(void **state)
{
    for (size_t i = 0; i < ARRAY_SIZE(doubtful); i++) {
        cleanup_free char *quoted = redis_conf_quote(doubtful[i].text);
        cleanup_free char *line = xasprintf("requirepass %s\n", quoted);

        assert_gives(line, doubtful[i].text);
    }
}

static void a_pipe_is_read_to_its_end_within_a_deadline(void **state)
{
    struct credentials given;
    cleanup_free char *problem = nullptr, *none = nullptr;
    int ends[2];

    assert_int_equal(pipe(ends), 0);
    assert_true(dprintf(ends[1], "hunt") > 0);
    assert_false(password_input_read(ends[0], deadline_in(10), &given, &problem));
    assert_non_null(strstr(problem, "has not ended"));
    assert_true(dprintf(ends[1], "hunter2\n") > 0);
    close(ends[1]);
    assert_true(password_input_read(ends[0], deadline_in(60000), &given, &none));
    assert_string_equal(given.password, "hunter2");
    credentials_clear(&given);
    close(ends[0]);
}

/* Returns the password that the servers send to an upstream, or NULL. The caller frees it. */
static char *upstream_password(const char *text, mode_t mode)
{
    static const struct redis_server server;
    cleanup_upstream_login struct upstream_login login = {};
    cleanup_free char *path = file_of(text, mode);

    if (!upstream_login_open(&login, &server, "192.0.2.1:6379", path))
        return nullptr;
    return xstrdup(login.endpoint.password);
}

static void an_upstream_takes_every_form_and_an_auth_file_keeps_its_meaning(void **state)
{
    static const char *const cases[][2] = {
        {"\xef\xbb\xbfhunter2\r\n", "hunter2"},
        {"username a\nrequirepass \" hunter2\"\n", " hunter2"},
        {"password \"hunter2\" \n", "\"hunter2\" "},
        {"password a\npassword \xe9 # b\n", "\xe9 # b"},
    };

    needs_root();
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        cleanup_free char *password = upstream_password(cases[i][0], 0600);

        assert_non_null(password);
        assert_string_equal(password, cases[i][1]);
    }
    assert_null(upstream_password("password=hunter2\n", 0600));
    assert_null(upstream_password("hunter2\n", 0644));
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
        cmocka_unit_test_teardown(every_password_is_read_back, scratch_empty),
        cmocka_unit_test(only_a_password_that_needs_quotes_gets_them),
        cmocka_unit_test(every_form_is_read_however_it_was_saved),
        cmocka_unit_test(special_characters_need_no_quoting),
        cmocka_unit_test(doubtful_input_is_refused_with_its_cause),
        cmocka_unit_test(utf_16_is_refused),
        cmocka_unit_test(the_quoted_form_gives_whatever_is_refused_otherwise),
        cmocka_unit_test(a_pipe_is_read_to_its_end_within_a_deadline),
        cmocka_unit_test_teardown(an_upstream_takes_every_form_and_an_auth_file_keeps_its_meaning,
                                  scratch_empty),
    };

    return cmocka_run_group_tests(tests, scratch_make, scratch_remove);
}
