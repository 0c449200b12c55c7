// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Tests that a server is identified by its contents, whatever its path.
 */
#include "lib/ha/resource/product.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
// cmocka wants setjmp, stdarg and stddef before it
#include <cmocka.h>

#include "server_run.h"

static const struct product *const redis = &products[PRODUCT_REDIS];
static const struct product *const valkey = &products[PRODUCT_VALKEY];

/* Creates a program that has `text` at this offset. The caller frees the path. */
static char *make_program(const char *name, const char *text, off_t offset)
{
    char *path = scratch_path(name);
    cleanup_close int fd = open(path, O_WRONLY | O_CREAT | O_TRUNC, 0700);

    assert_int_equal(pwrite(fd, text, strlen(text), offset), strlen(text));
    return path;
}

static void real_server_is_identified_under_either_name(void **state)
{
    const struct product *expected = tests_valkey() ? valkey : redis;

    for_each_product (product) {
        cleanup_free char *link = scratch_path(product->programs[PROGRAM_SERVER]);

        assert_int_equal(symlink(product_find_program(expected, PROGRAM_SERVER), link), 0);
        assert_ptr_equal(product_of(link), expected);
    }
}

static void mark_is_found_across_two_reads(void **state)
{
    for (off_t offset = 65536 - 20; offset <= 65536; offset++) {
        cleanup_free char *path = make_program("redis-server", "ValkeyModule_OnLoad", offset);

        assert_ptr_equal(product_of(path), valkey);
    }
}

static void what_cannot_be_read_counts_as_redis(void **state)
{
    cleanup_free char *fifo = scratch_path("valkey-server");

    assert_int_equal(mkfifo(fifo, 0600), 0);
    assert_ptr_equal(product_of(fifo), redis);
    assert_ptr_equal(product_of("/dev/zero"), redis);
    assert_ptr_equal(product_of("/nonexistent/valkey-server"), redis);
    assert_ptr_equal(product_of(nullptr), redis);
}

static void checker_of_the_same_product_is_preferred(void **state)
{
    cleanup_free char *server = make_program("redis-server", "ValkeyModule_OnLoad", 0);
    cleanup_free char *other = make_program("redis-check-rdb", "-", 0);
    cleanup_free char *first = product_find_tool(server, PROGRAM_RDB_CHECKER);
    cleanup_free char *own = make_program("valkey-check-rdb", "-", 0);
    cleanup_free char *second = product_find_tool(server, PROGRAM_RDB_CHECKER);

    assert_string_equal(first, other);
    assert_string_equal(second, own);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(real_server_is_identified_under_either_name, scratch_empty),
        cmocka_unit_test_teardown(mark_is_found_across_two_reads, scratch_empty),
        cmocka_unit_test_teardown(what_cannot_be_read_counts_as_redis, scratch_empty),
        cmocka_unit_test_teardown(checker_of_the_same_product_is_preferred, scratch_empty),
    };

    return cmocka_run_group_tests_name("product", tests, scratch_make, scratch_remove);
}
