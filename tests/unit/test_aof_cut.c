// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Tests where an AOF is cut for `redis-ha backup --until`.
 */
#include "lib/redis/aof_cut.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>
// cmocka.h requires setjmp.h, stdarg.h and stddef.h.
#include <cmocka.h>

#define AT(second) "#TS:" #second "\r\n"
#define SELECT     "*2\r\n$6\r\nSELECT\r\n$1\r\n0\r\n"
#define DEL        "*2\r\n$3\r\nDEL\r\n$1\r\na\r\n"
#define MULTI      "*1\r\n$5\r\nMULTI\r\n"
#define EXEC       "*1\r\n$4\r\nEXEC\r\n"
#define FLUSHDB    "*1\r\n$7\r\nflushdb\r\n"
#define FLUSHALL   "*2\r\n$8\r\nFLUSHALL\r\n$5\r\nASYNC\r\n"
#define LOOKALIKE  "*2\r\n$3\r\nDEL\r\n$26\r\n" AT(999) FLUSHDB "\r\n"

/* The base file is a snapshot of the second 100. */
static struct aof_cut scan(int64_t until_s, const char *first, const char *second)
{
    struct aof_cut cut = {.until_s = until_s, .snapshot_s = 100};

    assert_true(aof_cut_scan(&cut, 0, nullptr, 0, 0));
    assert_true(aof_cut_scan(&cut, 1, first, 0, strlen(first)));
    assert_true(aof_cut_scan(&cut, 2, second, 0, strlen(second)));
    return cut;
}

static void assert_cut(const struct aof_cut *cut, size_t file, const char *kept, uint64_t omitted)
{
    assert_true(cut->is_found);
    assert_int_equal(cut->position.file, file);
    assert_int_equal(cut->position.offset, strlen(kept));
    assert_int_equal(cut->end.writes - cut->position.writes, omitted);
}

static void a_time_keeps_the_writes_before_that_second(void **state)
{
    static const char first[] = AT(100) SELECT DEL AT(102) DEL DEL, second[] = AT(105) SELECT DEL;
    struct aof_cut cut = scan(102, first, second);

    assert_cut(&cut, 1, AT(100) SELECT DEL AT(102), 3);
    cut = scan(103, first, second);
    assert_cut(&cut, 2, AT(105), 1);
    assert_int_equal(cut.position.last_write_s, 102);
    cut = scan(106, first, second);
    assert_false(cut.is_found);
    assert_int_equal(cut.end.offset, strlen(second));
}

static void a_transaction_that_has_begun_before_the_time_is_kept(void **state)
{
    struct aof_cut cut = scan(102, AT(101) MULTI DEL AT(102) DEL EXEC DEL, "");

    assert_cut(&cut, 1, AT(101) MULTI DEL AT(102) DEL EXEC, 1);
}

static void the_last_flush_is_found_but_no_value_that_looks_like_one(void **state)
{
    struct aof_cut cut = scan(0, AT(101) FLUSHDB DEL AT(103) FLUSHALL DEL, LOOKALIKE);

    assert_cut(&cut, 1, AT(101) FLUSHDB DEL AT(103), 3);
    assert_string_equal(cut.flush, "FLUSHALL");
    assert_int_equal(cut.position.time_s, 103);
    assert_int_equal(cut.end.time_s, 103);
    assert_int_equal(cut.earlier_flushes, 1);
    assert_int_equal(cut.earlier_flush_s, 101);
}

static void a_transaction_with_a_flush_is_omitted(void **state)
{
    struct aof_cut cut = scan(0, DEL, DEL MULTI DEL FLUSHDB DEL EXEC);

    assert_cut(&cut, 2, DEL, 3);
    assert_true(cut.is_in_transaction);
}

static void an_incomplete_end_is_not_counted(void **state)
{
    static const char bytes[] = DEL MULTI FLUSHALL EXEC;

    for (size_t size = strlen(DEL) + 1; size < strlen(bytes); size++) {
        struct aof_cut cut = {};

        assert_false(aof_cut_scan(&cut, 1, bytes, 0, size));
        assert_false(cut.is_found || cut.is_damaged);
        assert_int_equal(cut.end.offset, strlen(DEL));
        assert_int_equal(cut.end.writes, 1);
    }
}

static void damage_is_no_incomplete_end(void **state)
{
    static const char bytes[] = DEL "*2\r\n$3\r\nDEL\r\n$999\r\na\r\n" FLUSHDB;
    struct aof_cut cut = {};

    assert_false(aof_cut_scan(&cut, 1, bytes, 0, strlen(bytes)));
    assert_true(cut.is_damaged);
}

static int64_t earliest_of(const char *commands)
{
    struct aof_cut cut = scan(1, commands, "");

    return aof_cut_earliest_s(&cut);
}

static void the_earliest_time_follows_all_writes_of_an_unknown_time(void **state)
{
    static const char base[] = AT(200) SELECT DEL;
    struct aof_cut cut = {.until_s = 1};

    assert_int_equal(earliest_of(""), 101);
    assert_int_equal(earliest_of(AT(150) DEL), 101);
    assert_int_equal(earliest_of(DEL AT(150) DEL), 150);
    assert_int_equal(earliest_of(DEL), 0);
    assert_true(aof_cut_scan(&cut, 0, base, 0, strlen(base)));
    assert_int_equal(aof_cut_earliest_s(&cut), 201);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_time_keeps_the_writes_before_that_second),
        cmocka_unit_test(a_transaction_that_has_begun_before_the_time_is_kept),
        cmocka_unit_test(the_last_flush_is_found_but_no_value_that_looks_like_one),
        cmocka_unit_test(a_transaction_with_a_flush_is_omitted),
        cmocka_unit_test(an_incomplete_end_is_not_counted),
        cmocka_unit_test(damage_is_no_incomplete_end),
        cmocka_unit_test(the_earliest_time_follows_all_writes_of_an_unknown_time),
    };

    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
