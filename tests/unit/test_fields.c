// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Tests the codec for NAME=VALUE records.
 */
#include "sample_record.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
// cmocka wants setjmp, stdarg and stddef before it
#include <cmocka.h>

#include "lib/base/memory.h"
#include <errno.h>

static void assert_formats_as(const struct sample *sample, const char *expected)
{
    cleanup_free char *text = fields_format(sample_fields, sample);

    assert_string_equal(text, expected);
}

static void assert_reads_as(const char *text, const char *expected)
{
    struct sample sample = {};

    assert_int_equal(fields_parse(text, sample_fields, &sample), 0);
    assert_formats_as(&sample, expected);
    fields_free(sample_fields, &sample);
}

static void every_type_is_written_and_read_at_its_limit(void **state)
{
    char path[] = "a b\n\"\\=";
    const struct sample sample = {.port = 65535,
                                  .big = UINT64_MAX,
                                  .hash = 0xabc,
                                  .delta = INT32_MIN,
                                  .lag = INT64_MIN,
                                  .has_lag = true,
                                  .mode = ON,
                                  .flag = true,
                                  .id = {0, 0xfe},
                                  .nodes = {65535, 0},
                                  .node_count = 2,
                                  .name = "12345",
                                  .path = path};
    const char *text = "port=65535 big=18446744073709551615 hash=abc delta=-2147483648 "
                       "lag=-9223372036854775808 mode=on flag=1 id=00fe node=65535 node=0 "
                       "name=12345 path=\"a b\\x0a\\\"\\\\=\"";

    assert_formats_as(&sample, text);
    assert_reads_as(text, text);
}

static void additions_of_a_later_release_are_skipped(void **state)
{
    assert_reads_as("word flag=1\n port=1 ports=2 por=3 =4 new=\"a port=5\" mode=new\n",
                    "port=1 flag=1");
}

static void missing_is_not_zero(void **state)
{
    struct sample sample = {.delta = -1};

    assert_int_equal(fields_parse(nullptr, sample_fields, &sample), -EBADMSG);
    assert_int_equal(fields_parse("flag=1", sample_fields, &sample), -EBADMSG);
    assert_int_equal(fields_parse("port=0", sample_fields, &sample), 0);
    assert_formats_as(&sample, "port=0 delta=-1");
    assert_reads_as("port=0 lag=0 path=", "port=0 lag=0 path=");
}

static void last_value_applies(void **state)
{
    assert_reads_as("port=1 path=a port=2 path=b", "port=2 path=b");
}

static void control_characters_do_not_reach_a_terminal(void **state)
{
    assert_reads_as("port=1 name=\"a\\x1b\tb\"", "port=1 name=\"a  b\"");
}

static void malformed_record_changes_nothing(void **state)
{
    static const char *const fields[] = {"port=65536",
                                         "port=-1",
                                         "port=",
                                         "port=+1",
                                         "port=1x",
                                         "big=-1",
                                         "big=18446744073709551616",
                                         "hash=0x1",
                                         "delta=2147483648",
                                         "delta=-2147483649",
                                         "delta=-",
                                         "flag=2",
                                         "id=00",
                                         "id=00fg",
                                         "node=65536",
                                         "node=1 node=2 node=3",
                                         "name=123456",
                                         "name=\"a",
                                         "name=\"a\"b",
                                         "name=\"a\nb\"",
                                         "name=\"\\",
                                         "name=\"\\x1",
                                         "name=\"\\x00\"",
                                         "name=\"\\q\""};

    for (size_t i = 0; i < ARRAY_SIZE(fields); i++) {
        cleanup_free char *text = xasprintf("port=1 path=a %s", fields[i]);
        struct sample sample = {.port = 7};

        if (fields_parse(text, sample_fields, &sample) != -EBADMSG)
            fail_msg("accepted: %s", text);
        assert_formats_as(&sample, "port=7");
    }
}

static void lists_are_not_quoted(void **state)
{
    cleanup_strlist struct strlist pairs = {};
    struct sample written = {.name = "\"a b"}, parsed = {};

    fields_to_list(sample_fields, &written, &pairs);
    assert_string_equal(strlist_lookup(&pairs, "name"), written.name);
    assert_int_equal(fields_from_list(&pairs, sample_fields, &parsed), 0);
    assert_string_equal(parsed.name, written.name);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_type_is_written_and_read_at_its_limit),
        cmocka_unit_test(additions_of_a_later_release_are_skipped),
        cmocka_unit_test(missing_is_not_zero),
        cmocka_unit_test(last_value_applies),
        cmocka_unit_test(control_characters_do_not_reach_a_terminal),
        cmocka_unit_test(malformed_record_changes_nothing),
        cmocka_unit_test(lists_are_not_quoted),
    };

    return cmocka_run_group_tests_name("fields", tests, nullptr, nullptr);
}
