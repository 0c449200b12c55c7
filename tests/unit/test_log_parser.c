// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Tests that a server's log gives the same causes in every format.
 */
#include "lib/ha/redis_resource/running/log_parser.h"

#include "lib/base/str.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>
// cmocka.h requires setjmp.h, stdarg.h and stddef.h.
#include <cmocka.h>

constexpr time_t LOGGED_S = 1767261600; /* This is 10:00 UTC on 1 January 2026. */

static const char *const stamps[] = {"01 Jan 2026 10:00:00.000", "2026-01-01T07:30:00.000-02:30",
                                     "1767261600000"};
constexpr size_t STYLES = 3 * ARRAY_SIZE(stamps);

/* Each entry begins with "#" or "*", and "-" marks plain output. The caller frees the log. */
static char *log_of(size_t style, const char *const *entries)
{
    const char *stamp = stamps[style % ARRAY_SIZE(stamps)];
    char *log = nullptr;
    size_t size;
    FILE *out = xopen_memstream(&log, &size);

    for (; *entries; entries++) {
        const char *text = *entries + 1, *level = **entries == '#' ? "warning" : "notice";

        if (**entries == '-')
            fprintf(out, "%s\n", text);
        else if (style / ARRAY_SIZE(stamps) == 0)
            fprintf(out, "7:S %s %c %s\n", stamp, **entries, text);
        else if (style / ARRAY_SIZE(stamps) == 1)
            fprintf(out, "pid=7 role=replica timestamp=\"%s\" level=%s message=\"%s\"\n", stamp,
                    level, text);
        else
            fprintf(out,
                    "{\"pid\":7,\"role\":\"replica\",\"timestamp\":\"%s\",\"level\":\"%s\","
                    "\"message\":\"%s\"}\n",
                    stamp, level, text);
    }
    xclose_memstream(out);
    return log;
}
#define LOG(style, ...) log_of(style, (const char *const[]){__VA_ARGS__, nullptr})

static void assert_exit_reason(char *text, const char *expected)
{
    cleanup_free char *log = text;
    bool in_config;
    cleanup_free char *reason = redis_log_exit_reason(log, "/dev/null", nullptr, &in_config);

    assert_string_equal(reason ? reason : "none", expected);
}

static void link_error_is_found(void **state)
{
    for (size_t style = 0; style < STYLES; style++) {
        cleanup_free char *log =
            LOG(style, "*Connecting to PRIMARY n1:6379", "#Unable to AUTH to PRIMARY: -WRONGPASS",
                "*Connecting to PRIMARY 127.0.0.1:1",
                "#Error condition on socket for SYNC: Connection refused");
        cleanup_free char *error = redis_log_link_error(log);

        assert_string_equal(error ? error : "none", "Unable to AUTH to PRIMARY: -WRONGPASS");
    }
}

static void rejected_login_counts_until_a_sync_begins(void **state)
{
    static const char cause[] = "#PRIMARY aborted replication with an error: NOAUTH";
    cleanup_free char *rejected = LOG(0, cause, "#Replica bio thread: Error reading sync metadata",
                                      "#Replica bio thread: Error downloading RDB");
    cleanup_free char *accepted = LOG(0, cause, "*Full resync from primary: 1a:0");
    cleanup_free char *error = redis_log_link_error(rejected);

    assert_string_equal(error, cause + 1);
    assert_null(redis_log_link_error(accepted));
}

static void error_of_a_step_that_has_succeeded_is_forgotten(void **state)
{
    static const char failure[] = "#Timeout receiving bulk data from MASTER";
    static const char greeting[] = "*Master replied to PING, replication can continue...";
    cleanup_free char *synced = LOG(0, failure, "*MASTER <-> REPLICA sync: Finished with success");
    cleanup_free char *connected =
        LOG(0, "#Error condition on socket for SYNC: Connection refused", greeting);
    cleanup_free char *repeated = LOG(0, failure, greeting);
    cleanup_free char *error = redis_log_link_error(repeated);

    assert_null(redis_log_link_error(synced));
    assert_null(redis_log_link_error(connected));
    assert_string_equal(error, failure + 1);
}

static void cause_of_a_failed_download_by_valkey_is_found(void **state)
{
    static const char *const cases[][3] = {
        {"#Replica bio thread: Write error or short write writing to the DB dump file needed for "
         "PRIMARY <-> REPLICA synchronization: No space left on device",
         "#Replica bio thread: Error downloading RDB", "No space left on device"},
        {"#Replica bio thread: Error writing the received RDB to the DB dump file needed for "
         "PRIMARY <-> REPLICA synchronization",
         "#Replica bio thread: Error downloading RDB", "Error writing the received RDB"},
        {"#Timeout receiving bulk data from PRIMARY...",
         "#Replica bio thread: Main thread asked to abort the save while Bio thread is reading the "
         "sync payload",
         "Timeout receiving bulk data"},
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        cleanup_free char *log = LOG(0, cases[i][0], cases[i][1]);
        cleanup_free char *error = redis_log_link_error(log);

        assert_true(str_starts(error, cases[i][2]));
    }
}

/* This is the wording after Valkey 9.2. */
static void truncated_earlier_part_of_an_aof_is_damage(void **state)
{
    cleanup_free char *damage = redis_log_describe_damage(
        "AOF file a.1.incr.aof ends unexpectedly, but it isn't the last AOF file");

    assert_non_null(damage);
}

static bool reports_overflow(size_t style, const char *flags, time_t age_s)
{
    cleanup_free char *entry = xasprintf(
        "#Client id=9 addr=10.0.0.2:5 laddr=10.0.0.1:6379 fd=8 name=*redacted* age=2 idle=0 "
        "flags=%s capa= db=0 obl=0 oll=64 omem=1048600 events=r cmd=psync user=*redacted* "
        "scheduled to be closed ASAP for overcoming of output buffer limits.",
        flags);
    cleanup_free char *log = LOG(style, entry);
    cleanup_free char *advice = redis_log_aborted_sync(log, LOGGED_S + age_s, 0);

    return advice;
}

/* Valkey 9.2 gives a replica the flag H, and Redis 8 gives its second connection the flag C. */
static void replica_is_recognized_among_other_flags(void **state)
{
    assert_true(reports_overflow(0, "S", 0));
    assert_true(reports_overflow(0, "SH", 0));
    assert_true(reports_overflow(0, "SC", 0));
    assert_false(reports_overflow(0, "P", 0));
}

static void overflow_counts_only_while_it_is_recent(void **state)
{
    for (size_t style = 0; style < STYLES; style++) {
        assert_true(reports_overflow(style, "S", 60));
        assert_false(reports_overflow(style, "S", 80));
    }
}

static void only_an_error_is_a_reason(void **state)
{
    for (size_t style = 0; style < STYLES; style++) {
        assert_exit_reason(LOG(style, "#Failed opening Unix socket"), "Failed opening Unix socket");
        assert_exit_reason(LOG(style, "#A module is old", "*Loading RDB"), "none");
        assert_exit_reason(LOG(style, "#WARNING Memory overcommit must be enabled!"), "none");
        assert_exit_reason(LOG(style, "#Server initialized"), "none");
        assert_exit_reason(LOG(style, "*Loading RDB", "-symbol lookup error"),
                           "symbol lookup error");
    }
}

static void crash_is_the_reason_and_not_its_report(void **state)
{
    for (size_t style = 0; style < STYLES; style++) {
        assert_exit_reason(LOG(style, "#valkey 9.1.0 crashed by signal: 11, si_code: 1",
                               "#Accessing address: (nil)", "-=== VALKEY BUG REPORT END. ===",
                               "-  Some other issues could be detected by valkey-server"),
                           "valkey 9.1.0 crashed by signal: 11, si_code: 1");
        assert_exit_reason(LOG(style, "#=== ASSERTION FAILED ===", "#==> db.c:1 'de' is not true",
                               "#Redis 7.0.15 crashed by signal: 11, si_code: 1", "-EIP:"),
                           "db.c:1 'de' is not true");
    }
}

/* With `loglevel warning`, a server does not log its start. */
static void panic_of_an_earlier_process_is_ignored(void **state)
{
    assert_exit_reason(LOG(0, "#Guru Meditation: old", "-8:M 1767261600000 # Out of disk space"),
                       "Out of disk space");
}

static void json_escapes_are_decoded(void **state)
{
    assert_exit_reason(LOG(STYLES - 1, "#\\nno \\\"a\\\\b\\\"\\u001bhere"), "no \"a\\b\" here");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(link_error_is_found),
        cmocka_unit_test(rejected_login_counts_until_a_sync_begins),
        cmocka_unit_test(error_of_a_step_that_has_succeeded_is_forgotten),
        cmocka_unit_test(cause_of_a_failed_download_by_valkey_is_found),
        cmocka_unit_test(truncated_earlier_part_of_an_aof_is_damage),
        cmocka_unit_test(replica_is_recognized_among_other_flags),
        cmocka_unit_test(overflow_counts_only_while_it_is_recent),
        cmocka_unit_test(only_an_error_is_a_reason),
        cmocka_unit_test(crash_is_the_reason_and_not_its_report),
        cmocka_unit_test(panic_of_an_earlier_process_is_ignored),
        cmocka_unit_test(json_escapes_are_decoded),
    };

    setenv("TZ", "UTC", 1);
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
