// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * A text that is replaced in place: whatever a power failure left of the last write, the text
 * before it is read.
 */
#include "lib/base/dual_file.h"
#include "scratch.h"

#include <errno.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
// cmocka wants setjmp, stdarg and stddef before it
#include <cmocka.h>

static void assert_reads(const char *path, const char *expected)
{
    cleanup_free char *text = NULL;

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

static void the_last_text_is_read(void **state)
{
    cleanup_free char *path = scratch_path("file"), *text = NULL;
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
    assert_true(inode(path) == file); /* in place */
}

/* Byte by byte, as far as the write may have come. */
static void a_write_that_was_cut_short_is_passed_over(void **state)
{
    cleanup_free char *path = scratch_path("file"), *before = NULL, *after = NULL;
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
    for (size_t cut = first; cut <= last; cut++) {
        cleanup_free char *torn = xstrdup(before);

        memcpy(torn + first, after + first, cut - first);
        assert_int_equal(file_write_atomic(path, torn, 0600), 0);
        assert_reads(path, "a text\nend\n");
    }
    /* The next write does not touch the copy that is whole. */
    after[last] = '?';
    assert_int_equal(file_write_atomic(path, after, 0600), 0);
    assert_int_equal(dual_file_write(path, "new\n", 0600), 0);
    assert_reads(path, "new\n");
    free(steal_pointer(&after));
    after = scratch_text("file");
    assert_non_null(strstr(after, "a text\nend\n"));
}

static void neither_copy_is_whole(void **state)
{
    cleanup_free char *path = scratch_path("file"), *text = NULL, *file = NULL;

    assert_int_equal(dual_file_write(path, "text\n", 0600), 0);
    file = scratch_text("file");
    for (char *c = file; (c = strstr(c, "text"));)
        *c = 'T';
    assert_int_equal(file_write_atomic(path, file, 0600), 0);
    assert_int_equal(dual_file_read(path, &text), -EBADMSG);
}

static void another_text_is_read_as_it_is(void **state)
{
    cleanup_free char *path = scratch_path("file"), *text = NULL;

    assert_int_equal(file_write_atomic(path, "by hand\n", 0600), 0);
    assert_int_equal(dual_file_read(path, &text), 0);
    assert_string_equal(text, "by hand\n");
    assert_int_equal(dual_file_write(path, "ours\n", 0600), 0);
    assert_reads(path, "ours\n");
}

static void what_is_too_long_changes_nothing(void **state)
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

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(the_last_text_is_read, scratch_empty),
        cmocka_unit_test_setup(a_write_that_was_cut_short_is_passed_over, scratch_empty),
        cmocka_unit_test_setup(neither_copy_is_whole, scratch_empty),
        cmocka_unit_test_setup(another_text_is_read_as_it_is, scratch_empty),
        cmocka_unit_test_setup(what_is_too_long_changes_nothing, scratch_empty),
    };

    return cmocka_run_group_tests(tests, scratch_make, scratch_remove);
}
