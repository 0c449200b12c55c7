// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Tests the epoch file format. A record survives a round trip, and truncated or damaged text is
 * never accepted.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "agents/redis/watch/core/epoch_file.h"
#include "lib/base/dual_file.h"

#include <errno.h>
#include <string.h>

static struct epoch_file file;

/* Formats a record together with the longest possible history and names. */
static char *format_record(const struct protocol_record *record)
{
    file = (struct epoch_file){.protocol = *record, .names.count = record->timeline_count};
    memset(&file.history, 0xff, sizeof(file.history));
    for (size_t i = 0; i < record->timeline_count; i++) {
        file.history.epochs[i].promotion.cause = REDIS_CAUSE_RECONFIGURED;
        file.history.epochs[i].promotion.is_unobserved = true;
        file.history.epochs[i].promotion.is_restore = true;
        memset(file.names.promotions[i].primary, 'n', NODE_SHORT_NAME_SIZE - 1);
        memset(file.names.promotions[i].from, 'n', NODE_SHORT_NAME_SIZE - 1);
    }
    return epoch_file_write(&file);
}

static int parse_record(const char *text, struct protocol_record *record)
{
    int rc = epoch_file_read(text, &file);

    *record = file.protocol;
    return rc;
}

static struct protocol_record full(void)
{
    struct protocol_record record = {.generation = 12, .ended = 7};

    record.timeline_count = PROTOCOL_TIMELINES;
    for (size_t i = 0; i < PROTOCOL_TIMELINES; i++) {
        record.timelines[i] = (struct redis_timeline){
            .epoch = i + 1,
            .begin = UINT64_MAX - i,
            .primary = (uint32_t)i + 1,
        };
        memset(record.timelines[i].replid.byte, (int)(0xa0 + i), sizeof(struct redis_replid));
    }
    record.holder_count = REDIS_MEMBERS_MAX;
    for (size_t i = 0; i < REDIS_MEMBERS_MAX; i++)
        record.holders[i] = (struct redis_holder){
            .node = UINT32_MAX - (uint32_t)i, .epoch = i, .written_off = i & 1};
    record.stored.epoch = 6;
    record.stored.offset = 123456789012345;
    record.stored.exact = true;
    record.vote.is_valid = true;
    record.vote.unmarked = UINT64_MAX - 1;
    return record;
}

static void record_round_trip(void **state)
{
    struct protocol_record before = full(), after;
    cleanup_free char *text = format_record(&before);
    cleanup_free char *again = nullptr;

    assert_int_equal(parse_record(text, &after), 0);
    again = epoch_file_write(&file);
    assert_string_equal(text, again);
    assert_int_equal(after.stored.offset, before.stored.offset);
    assert_int_equal(after.ended, 7);
    assert_int_equal(after.vote.unmarked, before.vote.unmarked);
    assert_memory_equal(&after.timelines[3].replid, &before.timelines[3].replid,
                        sizeof(struct redis_replid));
    assert_true(strlen(text) < DUAL_FILE_TEXT_MAX);
}

static void empty_record_round_trip(void **state)
{
    struct protocol_record before = {}, after;
    cleanup_free char *text = format_record(&before);

    assert_int_equal(parse_record(text, &after), 0);
    assert_int_equal(after.timeline_count, 0);
    assert_int_equal(after.holder_count, 0);
}

static void truncated_record_is_rejected(void **state)
{
    struct protocol_record before = full(), after;
    cleanup_free char *text = format_record(&before);

    for (size_t length = (size_t)(strstr(text, "\nend\n") - text) + 3; length > 0; length--) {
        text[length] = '\0';
        assert_int_equal(parse_record(text, &after), -EBADMSG);
        assert_int_equal(after.generation, 0);
    }
}

static void malformed_line_is_rejected(void **state)
{
    struct protocol_record record;

    assert_int_equal(parse_record("redis-ha-epochs 2\ngeneration 1\nheld x\nend\n", &record),
                     -EBADMSG);
    assert_int_equal(parse_record("", &record), -EBADMSG);
}

static void newer_format_is_rejected(void **state)
{
    struct protocol_record record;

    assert_int_equal(parse_record("redis-ha-epochs 3\nend\n", &record), -EPROTONOSUPPORT);
}

/* After a package downgrade, the file was written by a newer build. */
static void unknown_fields_are_skipped(void **state)
{
    cleanup_free char *text = xstrdup("redis-ha-epochs 2\ngeneration 9 more\nmoon full\n");
    cleanup_free char *whole = nullptr;
    struct protocol_record record;

    for (size_t i = 1; i <= PROTOCOL_TIMELINES + 2; i++) {
        char *longer = xasprintf(
            "%stimeline %zu 1 60 2 bored 1700000000 "
            "0d2bd9302baa8cb78871e7f11b6e3b15a5df5e91 7 0 0 0 0 0 0 more\nheld %zu 1 0 x\n",
            text, i, i);
        free(text);
        text = longer;
    }
    whole = xasprintf("%send\n", text);
    assert_int_equal(parse_record(whole, &record), 0);
    assert_int_equal(record.generation, 9);
    assert_int_equal(record.timeline_count, PROTOCOL_TIMELINES);
    assert_int_equal(record.timelines[0].epoch, 3);
    assert_int_equal(record.timelines[PROTOCOL_TIMELINES - 1].epoch, PROTOCOL_TIMELINES + 2);
    assert_int_equal(file.history.epochs[0].promotion.unix_s, 1700000000);
    assert_int_equal(file.history.epochs[0].promotion.cause, 0);
    assert_int_equal(record.holder_count, PROTOCOL_TIMELINES + 2);
}

/* A stored vote may have two fields that nothing reads, and may lack the last one. */
static void stored_votes_with_other_fields_are_read(void **state)
{
#define START                                                                                      \
    "redis-ha-epochs 2\ntimeline 7 1 60 2 first 1700000000 "                                       \
    "0d2bd9302baa8cb78871e7f11b6e3b15a5df5e91 7 0 0 0 0 0 0\n"                                     \
    "vote epoch=6 offset=90 aof-lost=6 primary-run=0"
    struct protocol_record record;
    cleanup_free char *text = nullptr;

    assert_int_equal(parse_record(START "\nend\n", &record), 0);
    assert_int_equal(record.vote.unmarked, 7);

    assert_int_equal(parse_record(START " unmarked=0\nend\n", &record), 0);
    assert_int_equal(record.vote.unmarked, 0);
    text = format_record(&record);
    assert_non_null(strstr(text, "\nvote epoch=6 offset=90 unmarked=0\n"));
#undef START
}

/* Over the years, nodes are added and removed, each with a new ID. */
static void full_table_evicts_holder_of_oldest_epoch(void **unused)
{
    struct protocol_record record = {};

    for (uint32_t node = 1; node <= REDIS_MEMBERS_MAX; node++)
        protocol_holder_slot(&record, node, 100 + node)->epoch = 100 + node;
    assert_null(protocol_holder_slot(&record, 50, 101));
    assert_int_equal(protocol_holder_slot(&record, 50, 102)->node, 50);
    assert_int_equal(record.holder_count, REDIS_MEMBERS_MAX);
    assert_int_equal(record.holders[0].node, 50);
    assert_int_equal(protocol_holder_slot(&record, 2, 0)->epoch, 102);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(record_round_trip),
        cmocka_unit_test(empty_record_round_trip),
        cmocka_unit_test(truncated_record_is_rejected),
        cmocka_unit_test(malformed_line_is_rejected),
        cmocka_unit_test(newer_format_is_rejected),
        cmocka_unit_test(unknown_fields_are_skipped),
        cmocka_unit_test(stored_votes_with_other_fields_are_read),
        cmocka_unit_test(full_table_evicts_holder_of_oldest_epoch),
    };

    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
