// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Formats and parses NAME=VALUE records. The parser makes two passes, and only the second stores
 * anything, so that a malformed record changes nothing.
 */
#include "lib/base/fields.h"

#include "lib/base/str.h"
#include <errno.h>
#include <inttypes.h>
#include <string.h>

#define SEPARATORS " \n"
#define DIGITS     "0123456789"
#define HEX_DIGITS DIGITS "abcdef"

union number {
    uint8_t u8;
    uint16_t u16;
    uint32_t u32;
    uint64_t u64;
};

static uint64_t load_number(const char *member, size_t size)
{
    union number number = {.u64 = 0};

    memcpy(&number, member, size);
    if (size == sizeof(number.u8))
        return number.u8;
    if (size == sizeof(number.u16))
        return number.u16;
    return size == sizeof(number.u32) ? number.u32 : number.u64;
}

static void store_number(char *member, size_t size, uint64_t value)
{
    union number number = {.u64 = value};

    if (size == sizeof(number.u8))
        number.u8 = (uint8_t)value;
    else if (size == sizeof(number.u16))
        number.u16 = (uint16_t)value;
    else if (size == sizeof(number.u32))
        number.u32 = (uint32_t)value;
    memcpy(member, &number, size);
}

/* Returns the highest number that the member's C type can hold. */
static uint64_t type_max(const struct field *field)
{
    uint64_t all_bits =
        field->size < sizeof(uint64_t) ? (UINT64_C(1) << 8 * field->size) - 1 : UINT64_MAX;

    if (field->type == FIELD_TYPE_BOOL)
        return 1;
    return field->type == FIELD_TYPE_SIGNED ? all_bits / 2 : all_bits;
}

static char *load_string(const char *member)
{
    return *(char *const *)(const void *)member;
}

static void replace_string(char *member, const char *value)
{
    str_replace((char **)(void *)member, value);
}

/* ---- Formatting ---- */

static bool is_control(char c)
{
    return (unsigned char)c < ' ' || c == 0x7f;
}

static void print_text(FILE *out, const char *text)
{
    const char *quote = "";

    for (const char *c = text; *c; c++) {
        if (is_control(*c) || strchr(" \"\\", *c))
            quote = "\"";
    }
    fputs(quote, out);
    for (const char *c = text; *c; c++) {
        if (is_control(*c))
            fprintf(out, "\\x%02x", (unsigned)*c);
        else if (*c == '"' || *c == '\\')
            fprintf(out, "\\%c", *c);
        else
            fputc(*c, out);
    }
    fputs(quote, out);
}

static char *format_number(const struct field *field, uint64_t number)
{
    if (number < field->keyword_count && field->keywords[number])
        return xstrdup(field->keywords[number]);
    if (number > type_max(field)) /* The sign bit is set. */
        return xasprintf("%" PRId64, (int64_t)(number | ~type_max(field)));
    return xasprintf(field->is_hex ? "%" PRIx64 : "%" PRIu64, number);
}

char *field_format(const struct field *field, const char *member)
{
    char *digits;

    if (field->type == FIELD_TYPE_TEXT)
        return xstrdup(member);
    if (field->type == FIELD_TYPE_STRING)
        return xstrdup(load_string(member));
    if (field->type != FIELD_TYPE_BYTES)
        return format_number(field, load_number(member, field->size));
    digits = xcalloc(2 * field->size + 1, 1);
    for (size_t i = 0; i < field->size; i++)
        snprintf(digits + 2 * i, 3, "%02x", (unsigned char)member[i]);
    return digits;
}

/* Returns how many values of this field are written. */
static size_t count_values(const struct field *field, const char *record)
{
    const char *member = record + field->offset;

    if (field->flag_end && !load_number(record + field->flag_end - sizeof(bool), sizeof(bool)))
        return 0;
    if (field->capacity)
        return (size_t)load_number(record + field->count_offset, field->count_size);
    if (field->type == FIELD_TYPE_STRING)
        return field->omits_zero ? !str_is_empty(load_string(member)) : !!load_string(member);
    for (size_t i = 0; i < (field->type == FIELD_TYPE_TEXT ? 1 : field->size); i++) {
        if (member[i])
            return 1;
    }
    return !field->omits_zero;
}

void fields_to_list(const struct field *table, const void *record, struct strlist *pairs)
{
    for (const struct field *field = table; field->name; field++) {
        const char *first = (const char *)record + field->offset;

        for (size_t i = 0; i < count_values(field, record); i++) {
            cleanup_secret char *value = field_format(field, first + i * field->size);

            strlist_add(pairs, xasprintf("%s=%s", field->name, value));
        }
    }
}

static void print_fields(FILE *out, const struct field *table, const void *record)
{
    cleanup_secrets struct strlist pairs = {};

    fields_to_list(table, record, &pairs);
    for (size_t i = 0; i < pairs.count; i++) {
        int length = (int)strcspn(pairs.item[i], "=") + 1;

        fprintf(out, "%s%.*s", i ? " " : "", length, pairs.item[i]);
        print_text(out, pairs.item[i] + length);
    }
}

char *fields_format(const struct field *table, const void *record)
{
    char *text = nullptr;
    size_t size;
    FILE *out = xopen_memstream(&text, &size);

    print_fields(out, table, record);
    xclose_memstream(out);
    return text;
}

void fields_print(FILE *out, const char *keyword, const struct field *table, const void *record)
{
    fprintf(out, "%s ", keyword);
    print_fields(out, table, record);
    fputc('\n', out);
}

/* ---- Parsing. The functions that take a member or a record only validate if that is NULL. ---- */

/* Returns the value of the two hexadecimal digits at `text`, or -1. */
static int hex_byte(const char *text)
{
    static const char digits[] = HEX_DIGITS;
    const char *high = text[0] ? strchr(digits, text[0]) : nullptr;
    const char *low = high && text[1] ? strchr(digits, text[1]) : nullptr;

    return low ? (int)((high - digits) * 16 + (low - digits)) : -1;
}

/* Copies the value at `text` without its quoting. Returns its end, or NULL if it is malformed. */
static const char *unquote(const char *text, char *value)
{
    if (*text != '"') {
        size_t length = strcspn(text, SEPARATORS);

        memcpy(value, text, length);
        value[length] = '\0';
        return text + length;
    }
    for (text++; *text != '"'; text++) {
        if (!*text || *text == '\n')
            return nullptr;
        if (*text != '\\') {
            *value++ = *text;
        } else if (text[1] == '"' || text[1] == '\\') {
            *value++ = *++text;
        } else if (text[1] == 'x' && hex_byte(text + 2) > 0) {
            *value++ = (char)hex_byte(text + 2);
            text += 3;
        } else {
            return nullptr;
        }
    }
    *value = '\0';
    return strcspn(text + 1, SEPARATORS) ? nullptr : text + 1;
}

/* Returns 0, -ENOENT for an unknown keyword, or -EBADMSG. */
static int parse_number(const struct field *field, const char *value, uint64_t *number)
{
    bool is_negative = field->type == FIELD_TYPE_SIGNED && !field->max && *value == '-';
    const char *digits = value + is_negative;

    if (field->keywords) {
        for (*number = 0; *number < field->keyword_count; ++*number) {
            if (str_eq(value, field->keywords[*number]))
                return 0;
        }
        return -ENOENT;
    }
    if (!*digits || digits[strspn(digits, field->is_hex ? HEX_DIGITS : DIGITS)])
        return -EBADMSG;
    errno = 0;
    *number = strtoull(digits, nullptr, field->is_hex ? 16 : 10);
    if (errno || *number > type_max(field) + is_negative || (field->max && *number > field->max))
        return -EBADMSG;
    if (is_negative)
        *number = -*number;
    return 0;
}

static int parse_text(const struct field *field, const char *value, char *member)
{
    if (field->type == FIELD_TYPE_TEXT && strlen(value) >= field->size)
        return -EBADMSG;
    if (!member)
        return 0;
    if (field->type == FIELD_TYPE_TEXT) {
        memset(member, 0, field->size); /* Some callers compare their records bytewise. */
        memcpy(member, value, strlen(value) + 1);
    } else {
        replace_string(member, value);
    }
    if (!field->is_verbatim)
        str_one_line(field->type == FIELD_TYPE_TEXT ? member : load_string(member));
    return 0;
}

static int parse_bytes(const struct field *field, const char *value, char *member)
{
    if (strlen(value) != 2 * field->size || value[strspn(value, HEX_DIGITS)])
        return -EBADMSG;
    for (size_t i = 0; member && i < field->size; i++)
        member[i] = (char)hex_byte(value + 2 * i);
    return 0;
}

int field_parse(const struct field *field, const char *value, char *member)
{
    uint64_t number;
    int rc;

    if (field->type == FIELD_TYPE_TEXT || field->type == FIELD_TYPE_STRING)
        return parse_text(field, value, member);
    if (field->type == FIELD_TYPE_BYTES)
        return parse_bytes(field, value, member);
    rc = parse_number(field, value, &number);
    if (!rc && member)
        store_number(member, field->size, number);
    return rc;
}

/* Parses one more value of a field that has had *count so far. Returns false if it is malformed. */
static bool parse_field(const struct field *field, const char *value, size_t *count, char *record)
{
    size_t index = field->capacity ? *count : 0;
    int rc;

    if (field->capacity && index == field->capacity)
        return false;
    rc = field_parse(field, value, record ? record + field->offset + index * field->size : nullptr);
    if (rc)
        return rc == -ENOENT;
    ++*count;
    if (record && field->capacity)
        store_number(record + field->count_offset, field->count_size, *count);
    if (record && field->flag_end)
        store_number(record + field->flag_end - sizeof(bool), sizeof(bool), true);
    return true;
}

/* Returns the value in a NAME=VALUE string, or NULL if it has another name. */
static const char *value_of(const char *pair, const char *name)
{
    size_t length = strlen(name);

    return strncmp(pair, name, length) == 0 && pair[length] == '=' ? pair + length + 1 : nullptr;
}

/* Makes one pass. Returns false if the record is malformed. */
static bool parse_pairs(const struct strlist *pairs, const struct field *table, char *record)
{
    for (const struct field *field = table; field->name; field++) {
        size_t count = 0;

        for (size_t i = 0; i < pairs->count; i++) {
            const char *value = value_of(pairs->item[i], field->name);

            if (!value && field->alias)
                value = value_of(pairs->item[i], field->alias);
            if (value && !parse_field(field, value, &count, record))
                return false;
        }
        if (field->is_required && !count)
            return false;
    }
    return true;
}

int fields_from_list(const struct strlist *pairs, const struct field *table, void *record)
{
    return parse_pairs(pairs, table, nullptr) && parse_pairs(pairs, table, record) ? 0 : -EBADMSG;
}

/* Appends the unquoted fields of the text. Returns false if its quoting is malformed. */
static bool split_fields(const char *text, struct strlist *pairs)
{
    size_t size = strlen(text) + 1;
    cleanup_free char *pair = xcalloc(size, 1);

    while (text && *text) {
        const char *name = text + strspn(text, SEPARATORS);
        size_t length = strcspn(name, "=" SEPARATORS);

        text = name + length;
        if (*text != '=')
            continue;
        memcpy(pair, name, length + 1);
        text = unquote(text + 1, pair + length + 1);
        strlist_add(pairs, xstrdup(pair));
    }
    explicit_bzero(pair, size); /* A value may be a password. */
    return text != nullptr;
}

int fields_parse(const char *text, const struct field *table, void *record)
{
    cleanup_secrets struct strlist pairs = {};

    if (text && !split_fields(text, &pairs))
        return -EBADMSG;
    return fields_from_list(&pairs, table, record);
}

void fields_free(const struct field *table, void *record)
{
    for (const struct field *field = table; field->name; field++) {
        size_t count = field->capacity ? field->capacity : 1;

        for (size_t i = 0; field->type == FIELD_TYPE_STRING && i < count; i++)
            replace_string((char *)record + field->offset + i * field->size, nullptr);
    }
}
