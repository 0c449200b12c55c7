// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Reads the files that nodes of release 3.1.0 have written. See tests/stored/README.md.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
// cmocka wants setjmp, stdarg and stddef before it
#include <cmocka.h>

#define nodes_read_cluster_identity read_recorded_identity
#include "agents/cli/verbs/backup/backup_dir.c" // NOLINT(bugprone-suspicious-include)
#include "agents/redis/watch/core/epoch_file.h"
#include "lib/base/dual_file.h"
#include "lib/ha/redis_resource/data/watermark.h"

#define STATE "var/lib/redis-ha/redis/redis"

struct promotion {
    uint64_t epoch;
    const char *from, *to;
    enum redis_cause cause;
    uint64_t unix_s, downtime_ms;
    enum redis_proof proof;
};

static const struct promotion fast_history[] = {
    {589953, "", "n2", REDIS_CAUSE_FIRST, 1799422361, 0, REDIS_PROOF_NOT_NEEDED},
    {117926944702592, "n2", "n1", REDIS_CAUSE_STARTED, 1799422374, 3354, REDIS_PROOF_NOT_NEEDED},
    {117926944702721, "n1", "n2", REDIS_CAUSE_CRASHED, 1799422378, 144, REDIS_PROOF_NOT_NEEDED},
    {117926944702850, "n2", "n3", REDIS_CAUSE_MOVED, 1799422384, 62, REDIS_PROOF_NOT_NEEDED},
    {117926944702976, "n3", "n1", REDIS_CAUSE_CRASHED, 1799422385, 128, REDIS_PROOF_NOT_NEEDED},
};

static const struct promotion durable_history[] = {
    {852097, "", "n2", REDIS_CAUSE_FIRST, 1799422239, 0, REDIS_PROOF_NOT_NEEDED},
    {117926937362560, "n2", "n1", REDIS_CAUSE_STARTED, 1799422262, 7776, REDIS_PROOF_MISSING},
    {117926937362689, "n1", "n2", REDIS_CAUSE_CRASHED, 1799422269, 141, REDIS_PROOF_GIVEN},
    {117926937362818, "n2", "n3", REDIS_CAUSE_MOVED, 1799422280, 223, REDIS_PROOF_GIVEN},
    {117926937362944, "n3", "n1", REDIS_CAUSE_CRASHED, 1799422283, 407, REDIS_PROOF_GIVEN},
};

#define PROMOTIONS ARRAY_SIZE(fast_history)

static const char *cluster_name;

/* This stands in for Corosync. */
int read_recorded_identity(char **name, char **identity)
{
    *name = xstrdup(cluster_name);
    *identity = xstrdup("10.201.0.1");
    return 0;
}

static const char *sample(const char *node, const char *path)
{
    const char *top = getenv("srcdir");

    return text_format("%s/tests/stored/3.1.0/%s/%s", top ? top : ".", node, path);
}

static int tear_down(void **state)
{
    text_free_all();
    return 0;
}

static struct epoch_file read_epochs(const char *node)
{
    cleanup_free char *text = nullptr;
    struct epoch_file file;

    assert_int_equal(dual_file_read(sample(node, STATE "/epochs"), &text), 0);
    assert_int_equal(epoch_file_read(text, &file), 0);
    return file;
}

static void assert_history(const char *node, const struct promotion *expected)
{
    struct epoch_file file = read_epochs(node);

    assert_int_equal(file.protocol.timeline_count, PROMOTIONS);
    assert_int_equal(file.names.count, PROMOTIONS);
    for (size_t i = 0; i < PROMOTIONS; i++) {
        const struct promotion_details *details = &file.history.epochs[i].promotion;

        assert_int_equal(file.protocol.timelines[i].epoch, expected[i].epoch);
        assert_int_equal(file.protocol.timelines[i].proof, expected[i].proof);
        assert_int_equal(file.protocol.timelines[i].is_durable, expected == durable_history);
        assert_string_equal(file.names.promotions[i].from, expected[i].from);
        assert_string_equal(file.names.promotions[i].primary, expected[i].to);
        assert_int_equal(details->cause, expected[i].cause);
        assert_int_equal(details->unix_s, expected[i].unix_s);
        assert_int_equal(details->downtime_ms, expected[i].downtime_ms);
        assert_int_equal(details->is_restore, i == 1);
    }
    assert_int_equal(file.history.totals.failovers, 2);
    assert_int_equal(file.history.totals.switchovers, 1);
}

static void history_is_complete(void **state)
{
    assert_history("fast/n1", fast_history);
    assert_history("fast/n2", fast_history);
    assert_history("durable/n1", durable_history);
    assert_history("durable/n2", durable_history);
}

static void assert_position(const char *node, uint64_t epoch, uint64_t offset, bool is_exact)
{
    struct protocol_record record = read_epochs(node).protocol;

    assert_int_equal(record.stored.epoch, epoch);
    assert_int_equal(record.stored.offset, offset);
    assert_int_equal(record.stored.exact, is_exact);
    assert_int_equal(record.holder_count, 3);
    for (size_t i = 0; i < record.holder_count; i++)
        assert_int_equal(record.holders[i].epoch, epoch);
}

static void positions_of_the_data_files_are_known(void **state)
{
    assert_position("fast/n1", 117926944702976, 13884, false);
    assert_position("fast/n2", 117926944702976, 13884, true);
    assert_position("durable/n1", 117926937362944, 3980, false);
    assert_position("durable/n2", 117926937362944, 8893, true);
}

static void vote_is_kept(void **state)
{
    struct protocol_record record = read_epochs("durable/n2").protocol;
    uint64_t epoch = durable_history[PROMOTIONS - 1].epoch;

    assert_int_equal(record.ended, epoch - 1);
    assert_true(record.vote.is_valid);
    assert_int_equal(record.vote.accepted.epoch, epoch);
    assert_int_equal(record.vote.accepted.offset, UINT64_MAX);
    assert_int_equal(record.vote.unmarked, 0);
}

static void assert_watermark(const char *node, struct watermark expected)
{
    struct watermark mark = watermark_load(sample(node, STATE));

    assert_int_equal(mark.sequence, expected.sequence);
    assert_int_equal(mark.epoch, durable_history[PROMOTIONS - 1].epoch);
    assert_int_equal(mark.offset, expected.offset);
    assert_int_equal(mark.aof_base, expected.aof_base);
    assert_int_equal(mark.aof_size, expected.aof_size);
}

/* The two nodes have their last watermark in different halves of the file. */
static void watermarks_are_the_last_that_were_written(void **state)
{
    assert_watermark(
        "durable/n1",
        (struct watermark){.sequence = 40, .offset = 8907, .aof_base = 2, .aof_size = 6220});
    assert_watermark(
        "durable/n2",
        (struct watermark){.sequence = 41, .offset = 8893, .aof_base = 3, .aof_size = 6300});
}

static void assert_backup_is_counted(const char *node, const char *cluster)
{
    cleanup_close int fd = open(sample(node, "var/backups/redis"), O_RDONLY | O_CLOEXEC);
    struct backup_dir dir = {.fd = fd};
    cleanup_strlist struct strlist names = {};

    cluster_name = cluster;
    assert_null(choose_names(&dir, "redis"));
    names = list_names(&dir, dir.prefix);
    assert_int_equal(names.count, 1);
    assert_int_equal(parse_name(&dir, names.item[0]), 101);
}

static void retention_recognizes_the_backups(void **state)
{
    assert_backup_is_counted("fast/n1", "record-23675");
    assert_backup_is_counted("durable/n1", "record-11982");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(history_is_complete),
        cmocka_unit_test(positions_of_the_data_files_are_known),
        cmocka_unit_test(vote_is_kept),
        cmocka_unit_test(watermarks_are_the_last_that_were_written),
        cmocka_unit_test(retention_recognizes_the_backups),
    };

    return cmocka_run_group_tests_name("stored", tests, nullptr, tear_down);
}
