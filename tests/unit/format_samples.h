// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Checks an encoder and a decoder against a sample. A sample lists the pieces of one message in
 * their order, each with the member and the value that it stands for. Define RECORD as the type of
 * the decoded message before each sample.
 *
 * No two fields can be confused: a value must either be unique in its sample, or have alternatives,
 * which are tried one at a time. A field or keyword without a piece fails the check too.
 *
 * A released sample may only grow. See "Compatibility between releases" in
 * docs/dev/formats.md.
 */
#ifndef RHA_TEST_FORMAT_SAMPLES_H
#define RHA_TEST_FORMAT_SAMPLES_H

#include "lib/base/fields.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <unistd.h>
// cmocka wants setjmp, stdarg, stddef and stdint before it
#include <cmocka.h>

/* The codec is wrapped below, to see the tables that a decoder uses. */
static int real_fields_parse(const char *text, const struct field *table, void *record);
#define fields_parse real_fields_parse
#include "lib/base/fields.c"
#undef fields_parse

#define SAMPLE_SIZE 8192

struct piece {
    const char *wire; /* Text, or hexadecimal digits for a binary format. NULL ends the sample. */
    const char *member;
    size_t offset, size;
    const void *value;
    bool is_alternative; /* It can replace the last piece before it that is not one. */
};

// clang-format off
#define PIECE(alternative, text, name, ...)                                                        \
    {text, #name, offsetof(RECORD, name), sizeof(FIELD_MEMBER(RECORD, name)),                      \
     &(typeof(FIELD_MEMBER(RECORD, name))){__VA_ARGS__}, alternative}
#define FIXED(text)            {.wire = (text)}
#define VALUE(text, name, ...) PIECE(false, text, name, __VA_ARGS__)
#define OR(text, name, ...)    PIECE(true, text, name, __VA_ARGS__)
#define IMPLIED(name, ...)     VALUE("", name, __VA_ARGS__) /* Such as the length of a list */
#define BOOLEAN(prefix, name)  VALUE(prefix "1", name, true), OR(prefix "0", name, false)
/* A name of two characters and this padding is one too long for NODE_SHORT_NAME_SIZE. */
#define NAME_PADDING "--------------------------------------------------------------"
#define NODE_NAME(space, key, name, text)                                                          \
    VALUE(space key "=" text NAME_PADDING, name, text NAME_PADDING),                               \
    OR(space key "=" text, name, text)
// clang-format on

struct format {
    const struct piece *sample;
    size_t record_size;
    char *(*write)(const void *record); /* Returns an allocated string like `wire`. */
    bool (*read)(const char *wire, void *record);
    bool is_binary;
};

static const struct piece *sample_being_read;

static inline void require_keyword(const struct field *field, const char *keyword)
{
    for (const struct piece *piece = sample_being_read; piece->wire; piece++) {
        const char *found = strstr(piece->wire, keyword);

        if (piece->member && found && strcspn(found, "\n") == strlen(keyword))
            return;
    }
    fail_msg("%s=%s has no sample", field->name, keyword);
}

int fields_parse(const char *text, const struct field *table, void *record)
{
    for (const struct field *field = table; sample_being_read && field->name; field++) {
        cleanup_free char *name = xasprintf(" %s=", field->name);

        if (!strstr(text, name) && !str_starts(text, name + 1))
            fail_msg("the field %s has no sample in: %s", field->name, text);
        for (size_t i = 0; i < field->keyword_count; i++)
            require_keyword(field, field->keywords[i]);
    }
    return real_fields_parse(text, table, record);
}

static inline char *to_hex(const uint8_t *bytes, int length)
{
    char *hex = xcalloc(SAMPLE_SIZE, 1);

    for (int i = 0; i < length; i++)
        snprintf(hex + strlen(hex), 3, "%02x", bytes[i]);
    return hex;
}

static inline size_t from_hex(const char *hex, uint8_t bytes[SAMPLE_SIZE])
{
    for (size_t i = 0; hex[2 * i]; i++)
        bytes[i] = (uint8_t)hex_byte(hex + 2 * i);
    return strlen(hex) / 2;
}

/* Fills in a zeroed record and its encoding, with one alternative unless that is NULL. */
static inline void assemble(const struct piece *sample, const struct piece *alternative,
                            void *record, char wire[SAMPLE_SIZE])
{
    size_t start = 0;

    *wire = '\0';
    for (const struct piece *piece = sample; piece->wire; piece++) {
        if (!piece->is_alternative)
            start = strlen(wire);
        else if (piece != alternative)
            continue;
        snprintf(wire + start, SAMPLE_SIZE - start, "%s", piece->wire);
        if (piece->member)
            memcpy((char *)record + piece->offset, piece->value, piece->size);
    }
}

static inline void check_decoder(const struct format *format, const char *wire,
                                 const char *expected)
{
    cleanup_free char *decoded = xcalloc(1, format->record_size);

    if (!format->read(wire, decoded))
        fail_msg("the sample was rejected: %s", wire);
    for (const struct piece *piece = format->sample; piece->wire; piece++) {
        if (memcmp(decoded + piece->offset, expected + piece->offset, piece->size) != 0)
            fail_msg("%s was decoded wrongly from: %s", piece->member, wire);
    }
}

/* Adds a field to every line that has any, and a line after it, as a later release may. */
static inline void check_additions_are_skipped(const struct format *format, char *wire,
                                               const char *record)
{
    char longer[SAMPLE_SIZE] = "";

    while (wire) {
        const char *line = strsep(&wire, "\n");

        snprintf(longer + strlen(longer), sizeof(longer) - strlen(longer), "%.1000s%s%s", line,
                 strchr(line, ' ') ? " later=9" : "", wire ? "\nlater later=9\n" : "");
    }
    check_decoder(format, longer, record);
}

static inline void check_variant(const struct format *format, const struct piece *alternative)
{
    cleanup_free char *record = xcalloc(1, format->record_size), *written = nullptr;
    char wire[SAMPLE_SIZE];

    assemble(format->sample, alternative, record, wire);
    written = format->write(record);
    assert_non_null(written);
    assert_string_equal(written, wire);
    sample_being_read = alternative ? nullptr : format->sample;
    check_decoder(format, wire, record);
    sample_being_read = nullptr;
    if (!format->is_binary)
        check_additions_are_skipped(format, wire, record);
}

/* Release 3.1.0 cuts a long node name, and repeats it whole as full-NAME. */
static inline void check_cut_names_are_read(const struct format *format)
{
    cleanup_free char *record = xcalloc(1, format->record_size);
    char wire[SAMPLE_SIZE], with_cuts[SAMPLE_SIZE] = "";

    assemble(format->sample, nullptr, record, wire);
    for (const struct piece *piece = format->sample; piece->wire; piece++) {
        size_t length = strlen(with_cuts);
        const char *field = piece->wire + strspn(piece->wire, " ");

        if (piece->is_alternative)
            continue;
        if (strstr(field, NAME_PADDING))
            snprintf(with_cuts + length, SAMPLE_SIZE - length, "%.*s full-%s",
                     (int)strlen(piece->wire) - 1, piece->wire, field);
        else
            snprintf(with_cuts + length, SAMPLE_SIZE - length, "%s", piece->wire);
    }
    if (!str_eq(with_cuts, wire))
        check_decoder(format, with_cuts, record);
}

static inline bool has_single_value(const struct piece *piece)
{
    return piece->member && *piece->wire && !piece->is_alternative && !piece[1].is_alternative;
}

static inline bool has_same_value(const struct piece *a, const struct piece *b)
{
    if (a->size <= sizeof(uint64_t) && b->size <= sizeof(uint64_t))
        return load_number(a->value, a->size) == load_number(b->value, b->size);
    return memcmp(a->value, b->value, a->size < b->size ? a->size : b->size) == 0;
}

/* This is a test case whose state is a struct format. */
static inline void check_format(void **state)
{
    const struct format *format = *state;

    check_variant(format, nullptr);
    check_cut_names_are_read(format);
    for (const struct piece *piece = format->sample; piece->wire; piece++) {
        if (piece->is_alternative)
            check_variant(format, piece);
        for (const struct piece *other = format->sample; other < piece; other++) {
            if (has_single_value(piece) && has_single_value(other) && has_same_value(piece, other))
                fail_msg("%s and %s need different values", other->member, piece->member);
        }
    }
}

/* The test case for NAME_sample, with the functions write_CODEC() and read_CODEC(). */
// clang-format off
#define FORMAT_TEST(sample_name, type, codec, binary)                                              \
    {.name = #sample_name "_matches_its_sample", .test_func = check_format,                        \
     .initial_state = &(struct format){sample_name##_sample, sizeof(type), write_##codec,          \
                                       read_##codec, binary}}
// clang-format on
#define TEXT_TEST(name, type)          FORMAT_TEST(name, type, name, false)
#define BINARY_TEST(name, type, codec) FORMAT_TEST(name, type, codec, true)

#endif
