// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * tests/former has each message and file as the build before this one writes them, with a value in
 * every field. This build reads them, and writes what that one can read: the same, with new words
 * at the end of a line, new lines and new bytes after all others. It skips such news itself.
 */
#include "scratch.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
// cmocka wants setjmp, stdarg and stddef before it
#include <cmocka.h>

#include "common/announcement.h"
#include "common/redis/report.h"
#include "common/redis/state_files.h"
#include "lib/base/dual_file.h"
#include "lib/process/proc.h"

#include <stdlib.h>

#define BYTES_MAX 4096
#define COPY_SIZE 8192

struct bytes {
    size_t length;
    char at[BYTES_MAX + 1]; /* a NUL after the last */
};

static void set(struct bytes *bytes, const char *text)
{
    bytes->length = strlen(text);
    assert_true(bytes->length <= BYTES_MAX);
    memcpy(bytes->at, text, bytes->length + 1);
}

/* ---- reads it, and writes the same again ---- */

static void message_again(struct bytes *bytes)
{
    struct redis_message message;
    int length;

    assert_int_equal(redis_message_decode((uint8_t *)bytes->at, bytes->length, &message), 0);
    length = redis_message_encode(&message, (uint8_t *)bytes->at, BYTES_MAX);
    assert_true(length > 0);
    bytes->length = (size_t)length;
}

static void leader_again(struct bytes *bytes)
{
    struct announcement news;
    int length;

    assert_int_equal(announcement_read(bytes->at, bytes->length, &news), 0);
    length = announcement_write(&news, bytes->at, BYTES_MAX);
    assert_true(length > 0);
    bytes->length = (size_t)length;
}

static void report_again(struct bytes *bytes)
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

static void process_again(struct bytes *bytes)
{
    cleanup_free char *path = scratch_path("process"), *text = NULL;
    struct proc_id id;

    put_file(path, bytes);
    assert_int_equal(proc_load(path, &id), 0);
    assert_int_equal(proc_save(path, &id), 0);
    text = scratch_text("process");
    set(bytes, text);
}

static void stored_again(struct bytes *bytes)
{
    const struct ocf_context context = {.run_dir = scratch_dir};
    cleanup_free char *path = scratch_path("stored"), *text = NULL;
    struct redis_stored stored;

    put_file(path, bytes);
    stored = redis_stored_load(&context);
    assert_true(stored.is_noted);
    redis_stored_save(&context, &stored);
    text = scratch_text("stored");
    set(bytes, text);
}

static void record_again(struct bytes *bytes)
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
    } kind; /* what a newer build may add to it */
} subjects[] = {
    {"told", message_again, BYTES},    {"tick", message_again, BYTES},
    {"give-up", message_again, BYTES}, {"force", message_again, BYTES},
    {"move", message_again, BYTES},    {"leader", leader_again, WORDS},
    {"report", report_again, WORDS},   {"epochs", record_again, WORDS},
    {"process", process_again, LINES}, {"stored", stored_again, WORDS},
};

/* ---- the copies ---- */

static void read_former(const char *name, struct bytes *bytes)
{
    cleanup_free char *path = xasprintf("%s/tests/former/%s", getenv("srcdir"), name);
    FILE *file = fopen(path, "r");

    assert_non_null(file);
    bytes->length = fread(bytes->at, 1, BYTES_MAX, file);
    bytes->at[bytes->length] = '\0';
    fclose(file);
}

/* Whether `now` has each of these lines, in that order, maybe with more words and lines. */
static bool has_lines(const char *now, const char *former)
{
    while (*former) {
        size_t length = strcspn(former, "\n");

        while (*now && !(strncmp(now, former, length) == 0 && strchr(" \n", now[length])))
            now += strcspn(now, "\n") + (now[strcspn(now, "\n")] == '\n');
        if (!*now)
            return false;
        now += length;
        former += length + (former[length] == '\n');
    }
    return true;
}

static void add_news(const struct subject *subject, struct bytes *bytes)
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

static void the_former_build_is_understood_and_understands(void **state)
{
    for (size_t i = 0; i < ARRAY_SIZE(subjects); i++) {
        const struct subject *subject = &subjects[i];
        struct bytes former, now, news;

        read_former(subject->name, &former);
        now = former;
        subject->again(&now);
        if (subject->kind == BYTES
                ? now.length < former.length || memcmp(now.at, former.at, former.length) != 0
                : !has_lines(now.at, former.at))
            fail_msg("%s: the former build would read something else:\n%s", subject->name, now.at);
        news = now;
        add_news(subject, &news);
        subject->again(&news);
        if (news.length != now.length || memcmp(news.at, now.at, now.length) != 0)
            fail_msg("%s: what a later build adds is taken for something:\n%s", subject->name,
                     news.at);
    }
}

/* The epochs are in a file of two copies. */
static void the_copies_on_disk_are_read(void **state)
{
    cleanup_free char *file = xcalloc(1, 2 * COPY_SIZE + 1), *text = NULL;
    cleanup_free char *path = scratch_path("copies");
    struct bytes former, epochs;

    read_former("copies", &former);
    read_former("epochs", &epochs);
    memset(file, '\n', 2 * COPY_SIZE);
    memcpy(file, former.at, former.length);
    memcpy(file + former.length, epochs.at, epochs.length);
    memcpy(file + COPY_SIZE, file, COPY_SIZE);
    assert_int_equal(file_write_atomic(path, file, 0600), 0);
    assert_int_equal(dual_file_read(path, &text), 0);
    assert_true(str_starts(text, epochs.at));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_former_build_is_understood_and_understands),
        cmocka_unit_test(the_copies_on_disk_are_read),
    };

    return cmocka_run_group_tests(tests, scratch_make, scratch_remove);
}
