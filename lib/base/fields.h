// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Converts between a struct and a record of NAME=VALUE fields, as a table describes it:
 *
 *     static const struct field peer_fields[] = {
 *         FIELD("port", struct peer, port, .is_required = true, .max = 65535),
 *         FIELD("state", struct peer, state, FIELD_KEYWORDS(state_names)),
 *         FIELD("lag", struct peer, lag_s, FIELD_IF(struct peer, has_lag)),
 *         FIELD("problem", struct peer, problem, .omits_zero = true),
 *         {0},
 *     };
 *
 *     port=6379 state=failed problem="does not respond"
 *
 * Spaces or newlines separate the fields. A value is in double quotes if it contains a space or one
 * of the escapes \", \\ and \xNN, so it never spans lines. A reader accepts any order, and skips
 * unknown names and words without `=`. A later release can therefore add fields, and a line can
 * begin with a keyword.
 */
#ifndef RHA_LIB_BASE_FIELDS_H
#define RHA_LIB_BASE_FIELDS_H

#include "lib/base/macros.h"
#include "lib/base/strlist.h"
#include <stdint.h>
#include <stdio.h>

enum field_type {
    FIELD_TYPE_BOOL, /* 0 or 1. */
    FIELD_TYPE_SIGNED,
    FIELD_TYPE_UNSIGNED,
    FIELD_TYPE_TEXT,   /* An array of char with a string. A longer value is malformed. */
    FIELD_TYPE_STRING, /* A pointer to an allocated string. NULL is not written. */
    FIELD_TYPE_BYTES,  /* An array of uint8_t, as two hexadecimal digits for each. */
};

/* One row of a table, which ends with {0}. The macros below fill it in. */
struct field {
    const char *name;
    size_t offset, size;
    enum field_type type;

    bool is_required;  /* A record without this field is malformed. */
    bool omits_zero;   /* Zero, false or an empty text is not written. */
    bool is_hex;       /* An unsigned number is hexadecimal. */
    bool is_verbatim;  /* Control characters are read as they are, and not as spaces. */
    uint64_t max;      /* Unless this is 0, a number outside 0 to `max` is malformed. */
    const char *alias; /* A field of this name is read like one of `name`, but never written. */

    const char *const *keywords;
    size_t keyword_count;
    size_t flag_end; /* The offset just past the bool of FIELD_IF(), or 0. */
    size_t capacity, count_offset, count_size; /* These describe a FIELD_LIST(). */
};

// clang-format off
#define FIELD_MEMBER(record, member) (((record *)0)->member)
#define FIELD_TYPE_OF(value)                                                                       \
    _Generic(&(value),                                                                             \
        bool *: FIELD_TYPE_BOOL,                                                                   \
        short *: FIELD_TYPE_SIGNED, int *: FIELD_TYPE_SIGNED,                                      \
        long *: FIELD_TYPE_SIGNED, long long *: FIELD_TYPE_SIGNED,                                 \
        unsigned char *: FIELD_TYPE_UNSIGNED, unsigned short *: FIELD_TYPE_UNSIGNED,               \
        unsigned *: FIELD_TYPE_UNSIGNED, unsigned long *: FIELD_TYPE_UNSIGNED,                     \
        unsigned long long *: FIELD_TYPE_UNSIGNED,                                                 \
        char (*)[]: FIELD_TYPE_TEXT, char **: FIELD_TYPE_STRING, const char **: FIELD_TYPE_STRING, \
        unsigned char (*)[]: FIELD_TYPE_BYTES)

/* Describes a member, which may be nested. Its C type selects the format. Options may follow. */
#define FIELD(field_name, record, member, ...)                                                     \
    {.name = (field_name), .offset = offsetof(record, member),                                     \
     .size = sizeof(FIELD_MEMBER(record, member)),                                                 \
     .type = FIELD_TYPE_OF(FIELD_MEMBER(record, member)), __VA_ARGS__}

/*
 * Describes an array, of which the unsigned member `count` says how many items are in use. The name
 * is repeated for each item. More items than fit are malformed.
 */
#define FIELD_LIST(field_name, record, array, count, ...)                                          \
    FIELD(field_name, record, array[0], /* NOLINT(bugprone-macro-parentheses) */                   \
          .capacity = ARRAY_SIZE(FIELD_MEMBER(record, array)),                                     \
          .count_offset = offsetof(record, count),                                                 \
          .count_size = sizeof(FIELD_MEMBER(record, count)), __VA_ARGS__)
// clang-format on

/* This option writes an enumeration as a keyword. An unknown keyword counts as a missing field. */
#define FIELD_KEYWORDS(names) .keywords = (names), .keyword_count = ARRAY_SIZE(names)

/* With this option, a field is written only if the bool `flag` is set, and reading it sets that. */
#define FIELD_IF(record, flag) .flag_end = (offsetof(record, flag) + sizeof(bool))

/* Returns the fields on one line, without a newline. The caller frees the text. */
char *fields_format(const struct field *table, const void *record);

/* Prints `keyword`, a space, the fields and a newline. */
void fields_print(FILE *out, const char *keyword, const struct field *table, const void *record);

/*
 * Parses untrusted text into an initialized record. NULL counts as an empty text. A member whose
 * field is missing keeps its value, so the caller can preset it to "unknown". If a name is
 * repeated, or followed by its alias, the last value applies. Returns 0, or -EBADMSG if the text is
 * malformed; the record is then unchanged. If the table has allocated strings, the caller releases
 * them with fields_free().
 */
[[nodiscard]] int fields_parse(const char *text, const struct field *table, void *record);

/*
 * These two work on a list of unquoted NAME=VALUE strings, for a transport that has its own
 * framing. The first appends to the list, and the second is otherwise like fields_parse().
 */
void fields_to_list(const struct field *table, const void *record, struct strlist *pairs);
[[nodiscard]] int fields_from_list(const struct strlist *pairs, const struct field *table,
                                   void *record);

/*
 * These two convert the unquoted value of a single member. The caller frees the text, which is NULL
 * for a NULL string. After an error (-errno), the member is unchanged.
 */
char *field_format(const struct field *field, const char *member);
[[nodiscard]] int field_parse(const struct field *field, const char *value, char *member);

/* Wipes and frees the allocated strings of a record, and sets them to NULL. */
void fields_free(const struct field *table, void *record);

#endif
