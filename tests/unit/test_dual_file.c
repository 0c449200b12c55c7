// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Tests that the previous contents remain readable, whatever a power failure leaves of the last
 * write.
 */
#include "lib/base/dual_file.h"
#include "scratch.h"

#include "lib/base/str.h"
#include <errno.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
// cmocka wants setjmp, stdarg and stddef before it
#include <cmocka.h>

static void assert_reads(const char *path, const char *expected)
{
    cleanup_free char *text = nullptr;

    assert_int_equal(dual_file_read(path, &text), 0);
    assert_memory_equal(text, expected, strlen(expected));
    assert_int_equal(strspn(text + strlen(expected), "\n"), strlen(text) - strlen(expected));
}

static ino_t inode(const char *path)
{
    struct stat st;

    assert_int_equal(stat(path, &st), 0);
    return st.st_ino;
}

static void latest_text_is_read(void **state)
{
    cleanup_free char *path = scratch_path("file"), *text = nullptr;
    ino_t file;

    assert_int_equal(dual_file_read(path, &text), -ENOENT);
    assert_int_equal(dual_file_write(path, "one\n", 0600), 0);
    assert_reads(path, "one\n");
    file = inode(path);
    for (int i = 0; i < 5; i++) {
        cleanup_free char *next = xasprintf("%.*s\nend\n", 7 - i, "1234567");

        assert_int_equal(dual_file_write(path, next, 0600), 0);
        assert_reads(path, next);
    }
    assert_true(inode(path) == file); /* The file was updated in place. */
}

/* Simulates an interruption after every byte of the write. */
static void torn_write_is_ignored(void **state)
{
    cleanup_free char *path = scratch_path("file"), *before = nullptr, *after = nullptr;
    size_t first = 0, last = 0, size;

    assert_int_equal(dual_file_write(path, "old\n", 0600), 0);
    assert_int_equal(dual_file_write(path, "a text\nend\n", 0600), 0);
    before = scratch_text("file");
    assert_int_equal(dual_file_write(path, "a longer text\nend\n", 0600), 0);
    after = scratch_text("file");
    size = strlen(after);
    assert_int_equal(size, strlen(before));
    while (before[first] == after[first])
        first++;
    for (size_t i = 0; i < size; i++)
        last = before[i] != after[i] ? i : last;
    for (size_t end = first; end <= last; end++) {
        cleanup_free char *torn = xstrdup(before);

        memcpy(torn + first, after + first, end - first);
        assert_int_equal(file_write_atomic(path, torn, 0600), 0);
        assert_reads(path, "a text\nend\n");
    }
    /* The next write must not touch the intact copy. */
    after[last] = '?';
    assert_int_equal(file_write_atomic(path, after, 0600), 0);
    assert_int_equal(dual_file_write(path, "new\n", 0600), 0);
    assert_reads(path, "new\n");
    free(steal_pointer(&after));
    after = scratch_text("file");
    assert_non_null(strstr(after, "a text\nend\n"));
}

static void two_corrupt_copies_are_an_error(void **state)
{
    cleanup_free char *path = scratch_path("file"), *text = nullptr, *file = nullptr;

    assert_int_equal(dual_file_write(path, "text\n", 0600), 0);
    file = scratch_text("file");
    for (char *c = file; (c = strstr(c, "text"));)
        *c = 'T';
    assert_int_equal(file_write_atomic(path, file, 0600), 0);
    assert_int_equal(dual_file_read(path, &text), -EBADMSG);
}

static void plain_file_is_read_verbatim(void **state)
{
    cleanup_free char *path = scratch_path("file"), *text = nullptr;

    assert_int_equal(file_write_atomic(path, "by hand\n", 0600), 0);
    assert_int_equal(dual_file_read(path, &text), 0);
    assert_string_equal(text, "by hand\n");
    assert_int_equal(dual_file_write(path, "ours\n", 0600), 0);
    assert_reads(path, "ours\n");
}

static void oversized_text_changes_nothing(void **state)
{
    cleanup_free char *path = scratch_path("file"), *text = xcalloc(1, DUAL_FILE_TEXT_MAX + 2);

    memset(text, 'x', DUAL_FILE_TEXT_MAX + 1);
    assert_int_equal(dual_file_write(path, "short\n", 0600), 0);
    assert_int_equal(dual_file_write(path, text, 0600), -EFBIG);
    assert_reads(path, "short\n");
    text[DUAL_FILE_TEXT_MAX] = '\0';
    assert_int_equal(dual_file_write(path, text, 0600), 0);
    assert_reads(path, text);
}

/* The epoch file is stored this way, and outlives an upgrade. */
static void copies_keep_their_layout(void **state)
{
    cleanup_free char *path = scratch_path("file"), *raw = nullptr;

    assert_int_equal(dual_file_write(path, "one\n", 0600), 0);
    assert_int_equal(file_read(path, 16384, &raw), 0);
    assert_int_equal(strlen(raw), 16384);
    assert_true(str_starts(raw, "copy 00000000000000000001 941869dc12a26634\none\n"));
    assert_true(str_starts(raw + 8192, "copy 00000000000000000002 e97ee7815bd17c75\none\n"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(latest_text_is_read, scratch_empty),
        cmocka_unit_test_setup(torn_write_is_ignored, scratch_empty),
        cmocka_unit_test_setup(two_corrupt_copies_are_an_error, scratch_empty),
        cmocka_unit_test_setup(plain_file_is_read_verbatim, scratch_empty),
        cmocka_unit_test_setup(oversized_text_changes_nothing, scratch_empty),
        cmocka_unit_test_setup(copies_keep_their_layout, scratch_empty),
    };

    return cmocka_run_group_tests(tests, scratch_make, scratch_remove);
}
