// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Formats and parses NAME=VALUE records. The parser makes two passes, and only the second stores
 * anything, so that a malformed record changes nothing.
 */
#include "lib/base/fields.h"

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
    uint64_t all_bits = UINT64_MAX >> (64 - 8 * field->size);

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

static void print_number(FILE *out, const struct field *field, uint64_t number)
{
    if (number < field->keyword_count && field->keywords[number])
        print_text(out, field->keywords[number]);
    else if (number > type_max(field)) /* The sign bit is set. */
        fprintf(out, "%" PRId64, (int64_t)(number | ~type_max(field)));
    else
        fprintf(out, field->is_hex ? "%" PRIx64 : "%" PRIu64, number);
}

static void print_value(FILE *out, const struct field *field, const char *member)
{
    if (field->type == FIELD_TYPE_TEXT) {
        print_text(out, member);
    } else if (field->type == FIELD_TYPE_STRING) {
        print_text(out, load_string(member));
    } else if (field->type == FIELD_TYPE_BYTES) {
        for (size_t i = 0; i < field->size; i++)
            fprintf(out, "%02x", (unsigned char)member[i]);
    } else {
        print_number(out, field, load_number(member, field->size));
    }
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

static void print_fields(FILE *out, const struct field *table, const char *record)
{
    const char *separator = "";

    for (const struct field *field = table; field->name; field++) {
        for (size_t i = 0; i < count_values(field, record); i++) {
            fprintf(out, "%s%s=", separator, field->name);
            print_value(out, field, record + field->offset + i * field->size);
            separator = " ";
        }
    }
}

char *fields_format(const struct field *table, const void *record)
{
    char *text = NULL;
    size_t size;
    FILE *out = open_memstream(&text, &size);

    if (!out)
        abort();
    print_fields(out, table, record);
    if (fclose(out))
        abort();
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
    const char *high = text[0] ? strchr(digits, text[0]) : NULL;
    const char *low = high && text[1] ? strchr(digits, text[1]) : NULL;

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
            return NULL;
        if (*text != '\\') {
            *value++ = *text;
        } else if (text[1] == '"' || text[1] == '\\') {
            *value++ = *++text;
        } else if (text[1] == 'x' && hex_byte(text + 2) > 0) {
            *value++ = (char)hex_byte(text + 2);
            text += 3;
        } else {
            return NULL;
        }
    }
    *value = '\0';
    return strcspn(text + 1, SEPARATORS) ? NULL : text + 1;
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
    *number = strtoull(digits, NULL, field->is_hex ? 16 : 10);
    if (errno || *number > type_max(field) + is_negative || (field->max && *number > field->max))
        return -EBADMSG;
    if (is_negative)
        *number = -*number;
    return 0;
}

static int parse_text(const struct field *field, char *value, char *member)
{
    if (field->type == FIELD_TYPE_TEXT && strlen(value) >= field->size)
        return -EBADMSG;
    if (!member)
        return 0;
    if (!field->is_verbatim)
        str_one_line(value);
    if (field->type == FIELD_TYPE_TEXT)
        memcpy(member, value, strlen(value) + 1);
    else
        replace_string(member, value);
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

static int parse_value(const struct field *field, char *value, char *member)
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
static bool parse_field(const struct field *field, char *value, size_t *count, char *record)
{
    size_t index = field->capacity ? *count : 0;
    int rc;

    if (field->capacity && index == field->capacity)
        return false;
    rc = parse_value(field, value, record ? record + field->offset + index * field->size : NULL);
    if (rc)
        return rc == -ENOENT;
    ++*count;
    if (record && field->capacity)
        store_number(record + field->count_offset, field->count_size, *count);
    if (record && field->flag_end)
        store_number(record + field->flag_end - sizeof(bool), sizeof(bool), true);
    return true;
}

/* Makes one pass. `value` is a buffer of the text's size. Returns false if the text is malformed.
 */
static bool parse_record(const char *text, const struct field *table, char *value, char *record)
{
    cleanup_free size_t *counts = NULL;
    size_t rows = 0;

    while (table[rows].name)
        rows++;
    counts = xcalloc(rows, sizeof(*counts));
    while (*text) {
        const char *name = text + strspn(text, SEPARATORS);
        size_t length = strcspn(name, "=" SEPARATORS);

        text = name + length;
        if (*text != '=')
            continue;
        text = unquote(text + 1, value);
        if (!text)
            return false;
        for (size_t i = 0; i < rows; i++) {
            bool matches = strncmp(table[i].name, name, length) == 0 && !table[i].name[length];

            if (matches && !parse_field(&table[i], value, &counts[i], record))
                return false;
        }
    }
    for (size_t i = 0; i < rows; i++) {
        if (table[i].is_required && !counts[i])
            return false;
    }
    return true;
}

int fields_parse(const char *text, const struct field *table, void *record)
{
    const char *input = text ? text : "";
    size_t size = strlen(input) + 1;
    cleanup_free char *value = xcalloc(size, 1);
    bool is_valid = parse_record(input, table, value, NULL);

    if (is_valid)
        (void)parse_record(input, table, value, record);
    explicit_bzero(value, size); /* A value may be a password. */
    return is_valid ? 0 : -EBADMSG;
}

void fields_free(const struct field *table, void *record)
{
    for (const struct field *field = table; field->name; field++) {
        size_t count = field->capacity ? field->capacity : 1;

        for (size_t i = 0; field->type == FIELD_TYPE_STRING && i < count; i++)
            replace_string((char *)record + field->offset + i * field->size, NULL);
    }
}
