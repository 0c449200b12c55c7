// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Tests the headers of RDB files, and the output of the checkers of Redis 7 and Valkey 9.2.
 */
#include "lib/ha/scratch/rdb_file.h"

#include "lib/base/fd.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <sys/mman.h>
// cmocka.h requires setjmp.h, stdarg.h and stddef.h.
#include <cmocka.h>

static bool is_rdb(const char *bytes, size_t size)
{
    cleanup_close int fd = memfd_create("rdb", 0);

    assert_int_equal(write(fd, bytes, size), size);
    return rdb_file_begins_at(fd, 0);
}
#define IS_RDB(literal) is_rdb(literal, sizeof(literal) - 1)

static void header_of_every_server_is_recognized(void **state)
{
    assert_true(IS_RDB("REDIS0009"));
    assert_true(IS_RDB("VALKEY081"));
    assert_true(IS_RDB("VCS\1\1\0\1"));  /* The codec is lz4. */
    assert_true(IS_RDB("VCS\1\2\0\1"));  /* The codec is zstd. */
    assert_false(IS_RDB("VCS\1\1\0\2")); /* This is a replication stream. */
    assert_false(IS_RDB("VCS_TOKEN=secret"));
    assert_false(IS_RDB("VALKEY_PASSWORD=secret"));
    assert_false(IS_RDB(""));
}

static void compressed_file_ends_at_its_physical_offset(void **state)
{
    char output[] = "[offset 0] Checking RDB file /proc/self/fd/0\n"
                    "[logical offset 54, physical offset 900] AUX FIELD ctime = '1767261600'\n"
                    "[logical offset 69, physical offset 900] AUX FIELD used-mem = '4096'\n"
                    "[logical offset 81, physical offset 900] AUX FIELD aof-base = '1'\n"
                    "[logical offset 83, physical offset 900] Selecting DB ID 5\n"
                    "[logical offset 9000, physical offset 1234] Logical RDB CRC64 skipped\n"
                    "[offset 9000] \\o/ RDB looks OK! \\o/\n"
                    "[info] 300 keys read\n"
                    "[info] 2 expires\n"
                    "[info] 1 already expired\n";
    struct rdb_summary summary = {};

    assert_true(rdb_summary_parse(output, &summary));
    assert_int_equal(summary.end, 1234);
    assert_int_equal(summary.saved_s, 1767261600);
    assert_int_equal(summary.memory, 4096);
    assert_true(summary.is_aof_base);
    assert_int_equal(summary.last_database, 5);
    assert_int_equal(summary.keys, 300);
    assert_int_equal(summary.volatile_keys, 2);
}

static void output_without_an_end_or_a_count_is_not_understood(void **state)
{
    char complete[] = "[offset 88] \\o/ RDB looks OK! \\o/\n[info] 0 keys read\n";
    char no_end[] = "[offset 0] Checking\n[byte 88] RDB looks OK!\n[info] 0 keys read\n";
    char no_count[] = "[offset 88] \\o/ RDB looks OK! \\o/\n[info] keys: 0\n";

    assert_true(rdb_summary_parse(complete, &(struct rdb_summary){}));
    assert_false(rdb_summary_parse(no_end, &(struct rdb_summary){}));
    assert_false(rdb_summary_parse(no_count, &(struct rdb_summary){}));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(header_of_every_server_is_recognized),
        cmocka_unit_test(compressed_file_ends_at_its_physical_offset),
        cmocka_unit_test(output_without_an_end_or_a_count_is_not_understood),
    };

    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
