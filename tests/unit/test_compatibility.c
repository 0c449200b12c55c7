// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * tests/compat contains every message and file as the previous release writes it, with a value in
 * every field. This build must read them, and must write output that the previous release can read:
 * the same content, with additions only at the end of a line, as new lines, or as trailing bytes.
 * It must also skip such additions itself.
 */
#include "scratch.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
// cmocka wants setjmp, stdarg and stddef before it
#include <cmocka.h>

#include "lib/base/dual_file.h"
#include "lib/ha/redis_resource/report.h"
#include "lib/ha/redis_resource/state_files.h"
#include "lib/ha/routing/route.h"
#include "lib/process/proc.h"

#include <stdlib.h>

#define BYTES_MAX 4096
#define COPY_SIZE 8192

struct bytes {
    size_t length;
    char at[BYTES_MAX + 1]; /* NUL-terminated */
};

static void set(struct bytes *bytes, const char *text)
{
    bytes->length = strlen(text);
    assert_true(bytes->length <= BYTES_MAX);
    memcpy(bytes->at, text, bytes->length + 1);
}

/* ---- Round trips ---- */

static void roundtrip_message(struct bytes *bytes)
{
    struct redis_message message;
    int length;

    assert_int_equal(redis_message_decode((uint8_t *)bytes->at, bytes->length, &message), 0);
    length = redis_message_encode(&message, (uint8_t *)bytes->at, BYTES_MAX);
    assert_true(length > 0);
    bytes->length = (size_t)length;
}

static void roundtrip_route(struct bytes *bytes)
{
    cleanup_free char *text = NULL;
    struct route route;

    assert_int_equal(route_read(bytes->at, bytes->length, &route), 0);
    text = route_write(&route);
    set(bytes, text);
}

static void roundtrip_report(struct bytes *bytes)
{
    static struct report report;
    cleanup_free char *text = NULL;

    assert_int_equal(report_read(bytes->at, &report), 0);
    text = report_write(&report);
    set(bytes, text);
}

static void put_file(const char *path, const struct bytes *bytes)
{
    assert_int_equal(file_write_atomic(path, bytes->at, 0600), 0);
}

static void roundtrip_process(struct bytes *bytes)
{
    cleanup_free char *path = scratch_path("process"), *text = NULL;
    struct proc_id id;

    put_file(path, bytes);
    assert_int_equal(proc_load(path, &id), 0);
    assert_int_equal(proc_save(path, &id), 0);
    text = scratch_text("process");
    set(bytes, text);
}

static void roundtrip_record(struct bytes *bytes)
{
    cleanup_free char *text = NULL;
    struct protocol_record record;

    assert_int_equal(redis_record_parse(bytes->at, &record), 0);
    text = redis_record_format(&record);
    set(bytes, text);
}

static const struct subject {
    const char *name;
    void (*again)(struct bytes *bytes);
    enum {
        BYTES,
        LINES,
        WORDS
    } kind; /* What a newer build might append */
} subjects[] = {
    {"told", roundtrip_message, BYTES},    {"tick", roundtrip_message, BYTES},
    {"give-up", roundtrip_message, BYTES}, {"force", roundtrip_message, BYTES},
    {"move", roundtrip_message, BYTES},    {"route", roundtrip_route, WORDS},
    {"report", roundtrip_report, WORDS},   {"epochs", roundtrip_record, WORDS},
    {"process", roundtrip_process, LINES},
};

/* ---- The samples ---- */

static void read_previous_release(const char *name, struct bytes *bytes)
{
    cleanup_free char *path = xasprintf("%s/tests/compat/%s", getenv("srcdir"), name);
    FILE *file = fopen(path, "r");

    assert_non_null(file);
    bytes->length = fread(bytes->at, 1, BYTES_MAX, file);
    bytes->at[bytes->length] = '\0';
    fclose(file);
}

/* Returns true if `now` contains all of these lines in order, possibly with additions. */
static bool has_lines(const char *now, const char *previous)
{
    while (*previous) {
        size_t length = strcspn(previous, "\n");

        while (*now && !(strncmp(now, previous, length) == 0 && strchr(" \n", now[length])))
            now += strcspn(now, "\n") + (now[strcspn(now, "\n")] == '\n');
        if (!*now)
            return false;
        now += length;
        previous += length + (previous[length] == '\n');
    }
    return true;
}

static void append_extensions(const struct subject *subject, struct bytes *bytes)
{
    cleanup_free char *text = xstrdup(bytes->at), *longer = xstrdup("");
    char *rest = text, *line;

    if (subject->kind == BYTES) {
        memset(bytes->at + bytes->length, 7, 20);
        bytes->length += 20;
        return;
    }
    while ((line = strsep(&rest, "\n")) && *line) {
        cleanup_free char *before = longer;
        bool has_words = subject->kind == WORDS && strchr(line, ' ');

        longer = xasprintf("%s%s%s\n%s", before, line, has_words ? " later 9" : "",
                           str_eq(line, "end") ? "" : "later 9 9\n");
    }
    set(bytes, longer);
}

static void previous_release_is_compatible_both_ways(void **state)
{
    for (size_t i = 0; i < ARRAY_SIZE(subjects); i++) {
        const struct subject *subject = &subjects[i];
        struct bytes previous, now, extension;

        read_previous_release(subject->name, &previous);
        now = previous;
        subject->again(&now);
        if (subject->kind == BYTES
                ? now.length < previous.length || memcmp(now.at, previous.at, previous.length) != 0
                : !has_lines(now.at, previous.at))
            fail_msg("%s: output is incompatible with the previous release:\n%s", subject->name,
                     now.at);
        extension = now;
        append_extensions(subject, &extension);
        subject->again(&extension);
        if (extension.length != now.length || memcmp(extension.at, now.at, now.length) != 0)
            fail_msg("%s: an extension of a newer build was not skipped:\n%s", subject->name,
                     extension.at);
    }
}

/* The epoch file contains two copies of the record. */
static void dual_copy_files_of_previous_release_are_read(void **state)
{
    cleanup_free char *file = xcalloc(1, 2 * COPY_SIZE + 1), *text = NULL;
    cleanup_free char *path = scratch_path("copies");
    struct bytes previous, epochs;

    read_previous_release("copies", &previous);
    read_previous_release("epochs", &epochs);
    memset(file, '\n', 2 * COPY_SIZE);
    memcpy(file, previous.at, previous.length);
    memcpy(file + previous.length, epochs.at, epochs.length);
    memcpy(file + COPY_SIZE, file, COPY_SIZE);
    assert_int_equal(file_write_atomic(path, file, 0600), 0);
    assert_int_equal(dual_file_read(path, &text), 0);
    assert_true(str_starts(text, epochs.at));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(previous_release_is_compatible_both_ways),
        cmocka_unit_test(dual_copy_files_of_previous_release_are_read),
    };

    return cmocka_run_group_tests(tests, scratch_make, scratch_remove);
}
