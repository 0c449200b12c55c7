// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Tests number parsing, string helpers and file operations.
 */
#include "scratch.h"

#include "lib/base/str.h"
#include <errno.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
// cmocka wants setjmp, stdarg and stddef before it
#include <cmocka.h>

static void int64_accepts_only_integers(void **state)
{
    static const char *const bad[] = {"",   " 1",   "1 ",  "+1", "-",    "--1",
                                      "1a", "0x10", "1.0", "a",  nullptr};
    int64_t value = 77;

    for (size_t i = 0; bad[i]; i++)
        assert_int_equal(parse_int64(bad[i], INT64_MIN, INT64_MAX, &value), -EINVAL);
    assert_int_equal(parse_int64(nullptr, 0, 1, &value), -EINVAL);
    assert_int_equal(value, 77); /* The value is unchanged. */
    assert_int_equal(parse_int64("-12", -12, 0, &value), 0);
    assert_int_equal(value, -12);
    assert_int_equal(parse_int64("007", 0, 9, &value), 0);
    assert_int_equal(value, 7);
}

static void int64_checks_its_range(void **state)
{
    int64_t value;

    assert_int_equal(parse_int64("9223372036854775807", INT64_MIN, INT64_MAX, &value), 0);
    assert_true(value == INT64_MAX);
    assert_int_equal(parse_int64("-9223372036854775808", INT64_MIN, INT64_MAX, &value), 0);
    assert_int_equal(parse_int64("9223372036854775808", INT64_MIN, INT64_MAX, &value), -ERANGE);
    assert_int_equal(parse_int64("0", 1, 65535, &value), -ERANGE);
    assert_int_equal(parse_int64("65536", 1, 65535, &value), -ERANGE);
    assert_int_equal(parse_int64("65535", 1, 65535, &value), 0);
}

static void a_leading_number_may_be_followed_by_anything(void **state)
{
    assert_int_equal(parse_leading("0", 0), 0);
    assert_int_equal(parse_leading("42\n", 42), 42);
    assert_int_equal(parse_leading("10000ms", INT32_MAX), 10000);
    assert_true(parse_leading("9223372036854775807]", INT64_MAX) == INT64_MAX);
}

static void a_missing_leading_number_is_unknown(void **state)
{
    static const char *const bad[] = {nullptr, "", "\n", "x1", " 1", "+1", "-5", "65536"};

    for (size_t i = 0; i < ARRAY_SIZE(bad); i++)
        assert_true(parse_leading(bad[i], UINT16_MAX) == -1);
    assert_true(parse_leading("9223372036854775808", INT64_MAX) == -1);
}

static void strings_may_be_null(void **state)
{
    assert_true(str_eq(nullptr, nullptr));
    assert_false(str_eq(nullptr, ""));
    assert_false(str_eq("", nullptr));
    assert_true(str_eq("a", "a"));
    assert_true(str_is_empty(nullptr));
    assert_true(str_is_empty(""));
    assert_false(str_is_empty(" "));
    assert_true(str_starts("redis:0", "redis"));
    assert_false(str_starts("red", "redis"));
    assert_false(str_starts(nullptr, "redis"));
    assert_false(str_starts("redis", nullptr));
}

static void steal_pointer_clears_the_source(void **state)
{
    char *owner = xstrdup("text");
    char *new_owner = steal_pointer(&owner);

    assert_null(owner);
    assert_string_equal(new_owner, "text");
    free(new_owner);
}

static void read_returns_the_whole_file(void **state)
{
    cleanup_free char *path = scratch_path("big");
    cleanup_free char *big = xcalloc(1, 50001);
    cleanup_free char *text = nullptr;

    memset(big, 'x', 50000);
    assert_int_equal(file_write_atomic(path, big, 0600), 0);
    assert_int_equal(file_read(path, 50000, &text), 0);
    assert_string_equal(text, big);
}

static void read_enforces_its_limit(void **state)
{
    cleanup_free char *path = scratch_path("five");
    char *text = nullptr;

    assert_int_equal(file_write_atomic(path, "12345", 0600), 0);
    assert_int_equal(file_read(path, 4, &text), -EFBIG);
    assert_null(text);
    assert_int_equal(file_read(path, 0, &text), -EFBIG);
    assert_int_equal(file_read(path, 5, &text), 0);
    free(text);
}

static void read_handles_proc_and_empty_files(void **state)
{
    cleanup_free char *path = scratch_path("empty");
    cleanup_free char *stat = nullptr, *nothing = nullptr;

    assert_int_equal(file_read("/proc/self/stat", 65536, &stat), 0);
    assert_true(atoi(stat) > 0);
    assert_int_equal(file_write_atomic(path, "", 0600), 0);
    assert_int_equal(file_read(path, 0, &nothing), 0);
    assert_string_equal(nothing, "");
}

static void read_rejects_non_regular_files(void **state)
{
    cleanup_free char *fifo = scratch_path("fifo");
    char *text = nullptr;

    assert_int_equal(mkfifo(fifo, 0600), 0);
    alarm(60); /* This aborts the test if it blocks waiting for a writer. */
    assert_int_equal(file_read(fifo, 10, &text), -EINVAL);
    alarm(0);
    assert_int_equal(file_read(scratch_dir, 10, &text), -EISDIR);
    assert_int_equal(file_read("/nowhere/at/all", 10, &text), -ENOENT);
    assert_null(text);
}

static int count_one(const char *path, const struct stat *st, int type, struct FTW *ftw)
{
    return type == FTW_F ? 1 : 0; /* A non-zero result stops the walk at the first file. */
}

static bool scratch_has_files(void)
{
    return nftw(scratch_dir, count_one, 16, FTW_PHYS) == 1;
}

static void write_replaces_and_sets_the_mode(void **state)
{
    cleanup_free char *path = scratch_path("file");
    cleanup_free char *text = nullptr;
    mode_t before = umask(0077);
    struct stat first, second;

    assert_int_equal(file_write_atomic(path, "old\n", 0600), 0);
    assert_int_equal(stat(path, &first), 0);
    assert_int_equal(file_write_atomic(path, "new\n", 0644), 0);
    umask(before);
    assert_int_equal(stat(path, &second), 0);
    assert_int_equal(second.st_mode & 07777, 0644);
    /* The file was replaced, not rewritten in place. */
    assert_int_not_equal(first.st_ino, second.st_ino);
    assert_int_equal(file_read(path, 100, &text), 0);
    assert_string_equal(text, "new\n");
}

static void write_leaves_nothing_when_it_fails(void **state)
{
    cleanup_free char *directory = scratch_path("directory");
    cleanup_free char *below = scratch_path("missing/file");

    assert_int_equal(mkdir(directory, 0700), 0);
    assert_int_equal(file_write_atomic(directory, "text", 0600), -EISDIR);
    assert_int_equal(file_write_atomic(below, "text", 0600), -ENOENT);
    assert_false(scratch_has_files());
}

static void write_restores_the_signal_mask(void **state)
{
    cleanup_free char *path = scratch_path("signals");
    sigset_t now;

    assert_int_equal(file_write_atomic(path, "text", 0600), 0);
    assert_int_equal(sigprocmask(SIG_SETMASK, nullptr, &now), 0);
    assert_false(sigismember(&now, SIGTERM));
}

static void removing_a_missing_file_succeeds(void **state)
{
    cleanup_free char *path = scratch_path("gone");

    assert_int_equal(file_write_atomic(path, "text", 0600), 0);
    assert_int_equal(file_remove(path), 0);
    assert_int_equal(access(path, F_OK), -1);
    assert_int_equal(file_remove(path), 0);
    assert_int_equal(file_remove(scratch_dir), -EISDIR);
}

static void directory_is_created_with_its_parents(void **state)
{
    cleanup_free char *deep = scratch_path("a/b//c/");
    cleanup_free char *parent = scratch_path("a/b");
    mode_t before = umask(0177);
    struct stat st;

    assert_int_equal(dir_make(deep, 0710), 0);
    umask(before);
    assert_int_equal(stat(deep, &st), 0);
    assert_int_equal(st.st_mode & 07777, 0710);
    assert_int_equal(stat(parent, &st), 0);
    assert_int_equal(st.st_mode & 07777, 0710);
    assert_int_equal(dir_make(deep, 0700), 0); /* An existing directory is not changed. */
    assert_int_equal(stat(deep, &st), 0);
    assert_int_equal(st.st_mode & 07777, 0710);
}

static void directory_cannot_replace_a_file(void **state)
{
    cleanup_free char *file = scratch_path("file");
    cleanup_free char *below = scratch_path("file/dir");

    assert_int_equal(file_write_atomic(file, "", 0600), 0);
    assert_int_equal(dir_make(file, 0700), -ENOTDIR);
    assert_int_equal(dir_make(below, 0700), -ENOTDIR);
    assert_int_equal(dir_make("", 0700), -ENOENT);
}

static void program_must_be_an_executable_file(void **state)
{
    cleanup_free char *path = scratch_path("program");

    assert_true(file_is_program("/proc/self/exe"));
    /* A directory has execute bits but is not a program. */
    assert_false(file_is_program(scratch_dir));
    assert_false(file_is_program(nullptr));
    assert_int_equal(file_write_atomic(path, "", 0644), 0);
    assert_false(file_is_program(path));
    assert_int_equal(chmod(path, 0755), 0);
    assert_true(file_is_program(path));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(int64_accepts_only_integers),
        cmocka_unit_test(int64_checks_its_range),
        cmocka_unit_test(a_leading_number_may_be_followed_by_anything),
        cmocka_unit_test(a_missing_leading_number_is_unknown),
        cmocka_unit_test(strings_may_be_null),
        cmocka_unit_test(steal_pointer_clears_the_source),
        cmocka_unit_test_setup(read_returns_the_whole_file, scratch_empty),
        cmocka_unit_test_setup(read_enforces_its_limit, scratch_empty),
        cmocka_unit_test_setup(read_handles_proc_and_empty_files, scratch_empty),
        cmocka_unit_test_setup(read_rejects_non_regular_files, scratch_empty),
        cmocka_unit_test_setup(write_replaces_and_sets_the_mode, scratch_empty),
        cmocka_unit_test_setup(write_leaves_nothing_when_it_fails, scratch_empty),
        cmocka_unit_test_setup(write_restores_the_signal_mask, scratch_empty),
        cmocka_unit_test_setup(removing_a_missing_file_succeeds, scratch_empty),
        cmocka_unit_test_setup(directory_is_created_with_its_parents, scratch_empty),
        cmocka_unit_test_setup(directory_cannot_replace_a_file, scratch_empty),
        cmocka_unit_test_setup(program_must_be_an_executable_file, scratch_empty),
    };

    return cmocka_run_group_tests_name("util", tests, scratch_make, scratch_remove);
}
