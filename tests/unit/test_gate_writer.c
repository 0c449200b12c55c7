// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Tests what a gate confirms when INFO and the files of the AOF disagree.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "agents/redis/gate/writer.h"
#include "lib/ha/redis_resource/data/watermark.h"
#include "scratch.h"
#include <errno.h>
#include <string.h>

#define BASE       "REDIS0010"
#define WRITE      "*2\r\n$4\r\nINCR\r\n$1\r\nx\r\n"
#define SIZE(text) ((int64_t)sizeof(BASE text) - 1)

static const struct barrier_orders orders = {.epoch = 2, .replid = "a", .is_durable = true};
static struct event_base *base;
static struct gate_writer *writer;
static struct barrier_position position;
static struct gate_settings settings;
static int fd;

/* Replaces the contents of a file, and keeps its inode. */
static void put(const char *name, const char *bytes, size_t length)
{
    cleanup_free char *path = scratch_path(name);
    cleanup_fclose FILE *file = fopen(path, "w");

    assert_int_equal(fwrite(bytes, 1, length, file), length);
}

#define PUT(name, text) put(name, text, sizeof(text) - 1)

static int open_writer(void **state)
{
    scratch_empty(state);
    settings = (struct gate_settings){};
    snprintf(settings.manifest, sizeof(settings.manifest), "%s/aof.manifest", scratch_dir);
    PUT("aof.manifest", "file base seq 1 type b\nfile last seq 1 type i\n");
    PUT("base", BASE);
    PUT("last", WRITE);
    position = (struct barrier_position){
        .is_primary = true, .has_aof = true, .replid = "a", .aof_base_size = SIZE("")};
    base = event_base_new();
    fd = watermark_open(scratch_dir, true);
    writer = gate_writer_open(base, &orders, fd);
    gate_writer_configure(writer, &settings);
    return 0;
}

static int close_writer(void **state)
{
    gate_writer_close(writer);
    event_base_free(base);
    return close(fd);
}

/* Returns true if a new offset is confirmed with these sizes in INFO. */
static bool confirms(int64_t written, int64_t buffered)
{
    position.offset++;
    position.aof_written = written;
    position.aof_size = written + buffered;
    gate_writer_request(writer, position.offset);
    /* The first attempt may only read the manifest. */
    for (int i = 0; i < 2 && gate_writer_is_busy(writer); i++) {
        gate_writer_on_position(writer, &position, i ? INT64_MAX : clock_us());
        assert_int_equal(gate_writer_update(writer), 0);
        assert_true(gate_writer_is_busy(writer));
        assert_int_equal(event_base_loop(base, EVLOOP_ONCE), 0);
    }
    assert_int_equal(watermark_read(fd).offset == (uint64_t)position.offset,
                     gate_writer_confirm(writer) == position.offset);
    return gate_writer_confirm(writer) == position.offset;
}

static void a_buffered_write_counts_once_it_is_in_the_file(void **state)
{
    assert_false(confirms(SIZE(WRITE), sizeof(WRITE) - 1));
    PUT("last", WRITE WRITE WRITE);
    assert_true(confirms(SIZE(WRITE), sizeof(WRITE) - 1));
    assert_int_equal(watermark_read(fd).aof_size, SIZE(WRITE WRITE));
}

static void the_first_base_file_is_added(void **state)
{
    position.aof_base_size = 0;
    assert_true(confirms(sizeof(WRITE) - 1, 0));
    assert_int_equal(watermark_read(fd).aof_size, SIZE(WRITE));
}

static void a_missing_file_confirms_nothing(void **state)
{
    static const char *const names[] = {"base", "last", "aof.manifest"};
    cleanup_free char *away = scratch_path("away");

    for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
        cleanup_free char *path = scratch_path(names[i]);

        assert_true(confirms(SIZE(WRITE), 0));
        assert_int_equal(rename(path, away), 0);
        assert_false(confirms(SIZE(WRITE), 0));
        assert_int_equal(gate_writer_confirm(writer), BARRIER_NO_OFFSET);
        assert_int_equal(watermark_read(fd).aof_base, 1);
        assert_int_equal(rename(away, path), 0);
    }
}

static void later_writes_do_not_hide_that_the_files_are_short(void **state)
{
    assert_false(confirms(SIZE(WRITE "*2\r\n"), 0));
    PUT("last", WRITE WRITE);
    assert_false(confirms(SIZE(WRITE "*2\r\n"), 0));
}

static void a_hole_confirms_nothing_until_a_rewrite(void **state)
{
    char hole[2 * sizeof(WRITE)] = "";

    assert_true(confirms(SIZE(WRITE), 0));
    strcpy(hole + strlen(WRITE), WRITE);
    put("last", hole, 2 * strlen(WRITE));
    assert_false(confirms(SIZE(WRITE WRITE), 0));
    PUT("next", "");
    PUT("aof.manifest", "file base seq 2 type b\nfile next seq 2 type i\n");
    assert_true(confirms(SIZE(""), 0));
    assert_int_equal(watermark_read(fd).aof_base, 2);
}

/* Returns the bytes that the next sync reports while it runs. */
static uint64_t next_syncing_bytes(void)
{
    struct gate_status status = {};

    position.offset++;
    gate_writer_request(writer, position.offset);
    gate_writer_on_position(writer, &position, INT64_MAX);
    assert_int_equal(gate_writer_update(writer), 0);
    (void)usleep(2000); /* A sync of less than a millisecond reports nothing. */
    gate_writer_describe(writer, &status);
    assert_int_equal(event_base_loop(base, EVLOOP_ONCE), 0);
    return status.syncing_bytes;
}

static void only_the_first_sync_after_a_rewrite_includes_the_old_files(void **state)
{
    assert_true(confirms(SIZE(WRITE), 0));
    PUT("next", "");
    PUT("aof.manifest", "file base seq 2 type b\nfile next seq 2 type i\n");
    position.aof_written = position.aof_size = SIZE("");
    assert_int_equal(next_syncing_bytes(), SIZE(WRITE));
    assert_int_equal(next_syncing_bytes(), 0);

    PUT("larger", BASE WRITE);
    PUT("aof.manifest", "file larger seq 3 type b\nfile last seq 3 type i\n");
    position.aof_base_size = SIZE(WRITE);
    position.aof_written = position.aof_size = SIZE(WRITE WRITE);
    assert_int_equal(next_syncing_bytes(), SIZE("") + strlen(WRITE));
    assert_int_equal(next_syncing_bytes(), 0);
}

/* This process stands for the server, so it must have the last file open. */
static void restart_gate(void)
{
    settings.server_pid = getpid();
    gate_writer_close(writer);
    writer = gate_writer_open(base, &orders, fd);
    gate_writer_configure(writer, &settings);
}

static void a_restarted_gate_notices_a_hole(void **state)
{
    cleanup_free char *path = scratch_path("last");
    cleanup_fclose FILE *last = fopen(path, "a");

    restart_gate();
    assert_true(confirms(SIZE(WRITE), 0));
    PUT("last", "*2\r\n$4\r\nINCR\r\n$1\r\n\0\0\0" WRITE);
    restart_gate();
    assert_false(confirms(SIZE(WRITE WRITE), 0));
}

static void a_new_aof_need_not_have_a_watermark_that_was_not_loaded(void **state)
{
    cleanup_free char *path = scratch_path("last");
    cleanup_fclose FILE *last = fopen(path, "a");

    assert_true(confirms(SIZE(WRITE), 0));
    PUT("last", "");
    restart_gate();
    assert_false(confirms(SIZE(""), 0));
    settings.unloaded_epoch = watermark_read(fd).epoch;
    settings.unloaded_offset = watermark_read(fd).offset;
    gate_writer_configure(writer, &settings);
    assert_true(confirms(SIZE(""), 0));
}

static void an_overwritten_watermark_file_ends_the_gate(void **state)
{
    assert_true(confirms(SIZE(WRITE), 0));
    PUT(WATERMARK_FILE, "garbage");
    position.offset++;
    gate_writer_request(writer, position.offset);
    gate_writer_on_position(writer, &position, INT64_MAX);
    assert_int_equal(gate_writer_update(writer), 0);
    assert_int_equal(event_base_loop(base, EVLOOP_ONCE), 0);
    assert_int_equal(gate_writer_update(writer), -EBADMSG);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, open_writer, close_writer)
    const struct CMUnitTest tests[] = {
        TEST(a_buffered_write_counts_once_it_is_in_the_file),
        TEST(the_first_base_file_is_added),
        TEST(a_missing_file_confirms_nothing),
        TEST(later_writes_do_not_hide_that_the_files_are_short),
        TEST(a_hole_confirms_nothing_until_a_rewrite),
        TEST(only_the_first_sync_after_a_rewrite_includes_the_old_files),
        TEST(a_restarted_gate_notices_a_hole),
        TEST(a_new_aof_need_not_have_a_watermark_that_was_not_loaded),
        TEST(an_overwritten_watermark_file_ends_the_gate),
    };

    return cmocka_run_group_tests(tests, scratch_make, scratch_remove);
}
