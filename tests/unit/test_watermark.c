// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Tests the watermark file, and how an AOF is compared with it before a start.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "lib/ha/redis_resource/data/aof_check.h"
#include "lib/ha/redis_resource/data/data_settings.h"
#include "lib/ha/redis_resource/settings/state_files.h"
#include "lib/redis/aof.h"
#include "scratch.h"
#include <errno.h>
#include <glob.h>
#include <inttypes.h>

#define BASE  "REDIS0010"
#define WRITE "*2\r\n$4\r\nINCR\r\n$1\r\nx\r\n"
#define MULTI "*1\r\n$5\r\nMULTI\r\n"
#define EXEC  "*1\r\n$4\r\nEXEC\r\n"
#define LAST  "appendonlydir/last"

static const struct watermark first = {.sequence = 1,
                                       .epoch = 7,
                                       .offset = 100,
                                       .aof_base = 2,
                                       .aof_size = sizeof(BASE WRITE WRITE) - 1};

static void put(const char *name, const char *text)
{
    cleanup_free char *path = scratch_path(name);

    assert_int_equal(text ? file_write_atomic(path, text, 0600) : file_remove(path), 0);
}

/*
 * Asserts the contents of the only file that matches, or that there is none if `expected` is NULL.
 */
static void assert_file(const char *pattern, const char *expected)
{
    cleanup_free char *path = scratch_path(pattern), *text = nullptr;
    glob_t found = {};

    (void)glob(path, 0, nullptr, &found);
    assert_int_equal(found.gl_pathc, expected != nullptr);
    if (expected) {
        assert_int_equal(file_read(found.gl_pathv[0], 1000, &text), 0);
        assert_string_equal(text, expected);
    }
    globfree(&found);
}

static bool check(int base, const char *last, bool was_damaged)
{
    cleanup_free char *manifest =
        xasprintf("file base seq %d type b\nfile last seq 1 type i\n", base);
    cleanup_free char *directory = scratch_path("appendonlydir"),
                      *config = scratch_path("redis.conf");
    cleanup_free char *line = xasprintf("dir %s\n", scratch_dir), *problem = nullptr;
    cleanup_strlist struct strlist settings = {};
    struct ocf_context context = {.run_dir = scratch_dir};
    struct redis_server server = {.context = &context,
                                  .privileges = {.uid = geteuid(), .gid = getegid()}};
    bool is_intact;

    assert_int_equal(dir_make(directory, 0700), 0);
    put("redis.conf", line);
    put("appendonlydir/appendonly.aof.manifest", manifest);
    put("appendonlydir/base", BASE);
    put(LAST, last);
    assert_int_equal(redis_conf_read(config, nullptr, &server.conf, &problem), 0);
    redis_data_configured(&server, &settings);
    is_intact = aof_check(&server, &settings, &first, was_damaged, false);
    redis_conf_free(&server.conf);
    return is_intact;
}

/* Asserts that a manifest with this text names one file, which is base number 3. */
static void assert_manifest_names(const char *text, const char *name)
{
    cleanup_free char *path = scratch_path("manifest"), *expected = scratch_path(name);
    struct aof_manifest manifest;

    put("manifest", text);
    manifest = aof_manifest_read(path);
    assert_int_equal(manifest.paths.count, 1);
    assert_string_equal(manifest.paths.item[0], expected);
    assert_int_equal(manifest.base, 3);
    aof_manifest_clear(&manifest);
}

static void manifest_is_read_as_the_server_reads_it(void **state)
{
    assert_manifest_names("file \"donn\\xc3\\xa9es.aof\" seq 3 type b\n", "données.aof");
    assert_manifest_names("file \"a seq 9 type i\" seq 3 type b\n", "a seq 9 type i");
    assert_manifest_names("file \"\\\"it's\\\"\\t\" seq 3 type b\n", "\"it's\"\t");
    assert_manifest_names("# file x seq 1 type i\n TYPE b checksum 1 seq 3 file a\r\n", "a");
    assert_manifest_names("file \"..\\x2fx\" seq 1 type i\nfile \"x seq 2 type i\n"
                          "file a seq 3 type b\n",
                          "a");
}

static void manifest_may_have_a_long_history(void **state)
{
    cleanup_strlist struct strlist lines = {};
    cleanup_free char *text = nullptr;

    strlist_append(&lines, "file a seq 3 type b", nullptr);
    for (int i = 1; i < 5000; i++)
        strlist_add(&lines, xasprintf("file appendonly.aof.%d.incr.aof seq %d type h", i, i));
    text = strlist_join((const char *const *)lines.item, "\n", "\n");
    assert_manifest_names(text, "a");
}

static void complete_aof_is_left_alone(void **state)
{
    assert_true(check(2, WRITE WRITE "#TS:1\r\n" MULTI WRITE EXEC, false));
    assert_file(LAST, WRITE WRITE "#TS:1\r\n" MULTI WRITE EXEC);
    assert_file("aof-tail-*", nullptr);
    assert_file("damaged-*", nullptr);
}

static void unreadable_tail_is_saved_and_removed(void **state)
{
    assert_true(check(2, WRITE WRITE WRITE MULTI WRITE "garbage", false));
    assert_file(LAST, WRITE WRITE WRITE);
    assert_file("aof-tail-*", MULTI WRITE "garbage");
}

static void short_aof_is_set_aside(void **state)
{
    assert_false(check(2, WRITE "*2\r\n", false));
    assert_file("damaged-1/" LAST, WRITE "*2\r\n");
    assert_file(LAST, WRITE);
}

static void garbage_below_the_extent_is_damage(void **state)
{
    assert_false(check(2, WRITE "garbage that is longer than a write", false));
    assert_file(LAST, WRITE);
}

static void aof_without_one_file_is_moved(void **state)
{
    put("dump.rdb", BASE);
    assert_false(check(2, nullptr, false));
    assert_file("dump.rdb", BASE);
    assert_file("damaged-1/appendonlydir/base", BASE);
    assert_file("appendonlydir", nullptr);
}

static void only_the_rewrite_of_an_intact_aof_has_the_extent(void **state)
{
    assert_true(check(3, "", false));
    assert_false(check(3, WRITE WRITE, true));
    assert_false(check(1, WRITE WRITE, false));
    assert_true(check(2, WRITE WRITE, true)); /* The volume has been mounted since. */
}

static void torn_write_leaves_the_previous_watermark(void **state)
{
    cleanup_close int fd = watermark_open(scratch_dir, true);
    struct watermark read = watermark_read(fd);
    char text[100] = "";

    assert_int_equal(read.epoch, 0);
    assert_int_equal(watermark_write(fd, &first), 0);
    assert_int_equal(pread(fd, text, sizeof(text), 8192), sizeof(text));
    assert_string_equal(text,
                        "48c4d1dbdcb819bf sequence=1 epoch=7 offset=100 aof-base=2 aof-size=51\n");
    assert_int_equal(watermark_write(fd, &(struct watermark){.sequence = 2, .epoch = 8}), 0);
    assert_int_equal(watermark_load(scratch_dir).epoch, 8);
    assert_int_equal(pwrite(fd, "9", 1, 4096 + 34), 1);
    assert_int_equal(watermark_end_epochs(fd, 7, &read), 0);
    assert_memory_equal(&read, &first, offsetof(struct watermark, is_unreadable));
    assert_int_equal(*watermark_map_ended(fd), 7);
}

/* Asserts that the file is not taken for an unused one, and is kept when a gate begins another. */
static void assert_unreadable(void)
{
    cleanup_free char *kept = scratch_path(WATERMARK_UNREADABLE_FILE);

    assert_true(watermark_load(scratch_dir).is_unreadable);
    assert_int_equal(watermark_load(scratch_dir).epoch, 0);
    watermark_keep_unreadable(scratch_dir);
    assert_int_equal(access(kept, F_OK), 0);
    assert_false(watermark_load(scratch_dir).is_unreadable);
}

static void two_torn_halves_are_unreadable(void **state)
{
    cleanup_close int fd = watermark_open(scratch_dir, true);

    assert_int_equal(pwrite(fd, "torn", 4, 8192), 4);
    assert_false(watermark_read(fd).is_unreadable);
    assert_int_equal(pwrite(fd, "torn", 4, 4096), 4);
    assert_unreadable();
}

static void truncated_file_is_unreadable(void **state)
{
    put(WATERMARK_FILE, "garbage");

    cleanup_close int fd = watermark_open(scratch_dir, true);
    struct watermark mark;

    assert_int_equal(watermark_end_epochs(fd, 6, &mark), 0);
    assert_int_equal(watermark_load_ended(scratch_dir), 6);
    assert_true(mark.is_unreadable);
    assert_null(watermark_map_ended(fd));
    assert_unreadable();
}

static void later_format_is_not_taken_for_a_torn_half(void **state)
{
    cleanup_close int fd = watermark_open(scratch_dir, true);
    const char *fields = "sequence=2 position=8:200";
    cleanup_free char *line =
        xasprintf("%016" PRIx64 " %s\n", str_hash(STR_HASH_START, fields), fields);

    assert_int_equal(watermark_write(fd, &first), 0);
    assert_int_equal(pwrite(fd, line, strlen(line), 4096), strlen(line));
    assert_unreadable();
}

static void deleted_file_is_not_written(void **state)
{
    cleanup_close int fd = watermark_open(scratch_dir, true);

    put(WATERMARK_FILE, nullptr);
    assert_int_equal(watermark_write(fd, &first), -ESTALE);
    assert_int_equal(watermark_open(scratch_dir, false), -ENOENT);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(manifest_is_read_as_the_server_reads_it, scratch_empty),
        cmocka_unit_test_setup(manifest_may_have_a_long_history, scratch_empty),
        cmocka_unit_test_setup(complete_aof_is_left_alone, scratch_empty),
        cmocka_unit_test_setup(unreadable_tail_is_saved_and_removed, scratch_empty),
        cmocka_unit_test_setup(short_aof_is_set_aside, scratch_empty),
        cmocka_unit_test_setup(garbage_below_the_extent_is_damage, scratch_empty),
        cmocka_unit_test_setup(aof_without_one_file_is_moved, scratch_empty),
        cmocka_unit_test_setup(only_the_rewrite_of_an_intact_aof_has_the_extent, scratch_empty),
        cmocka_unit_test_setup(torn_write_leaves_the_previous_watermark, scratch_empty),
        cmocka_unit_test_setup(two_torn_halves_are_unreadable, scratch_empty),
        cmocka_unit_test_setup(truncated_file_is_unreadable, scratch_empty),
        cmocka_unit_test_setup(later_format_is_not_taken_for_a_torn_half, scratch_empty),
        cmocka_unit_test_setup(deleted_file_is_not_written, scratch_empty),
    };

    return cmocka_run_group_tests(tests, scratch_make, scratch_remove);
}
