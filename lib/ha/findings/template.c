// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Expands the templates of table.def. Only the template is scanned for placeholders, never the
 * value of an argument, which may come from another node.
 */
#include "lib/ha/findings/findings.h"

#include "lib/base/str.h"
#include <ctype.h>
#include <string.h>
#include <sys/param.h>

#define OPTIONAL_BEGIN "[["
#define OPTIONAL_END   "]]"
#define LIST_SUFFIX    "..."
#define FLAG_SUFFIX    '?'

struct expansion {
    FILE *out;
    const struct strlist *args;
    enum template_mode mode;
};

struct placeholder {
    char name[32];
    bool is_list;  /* The value is a list of shell words, as in "{constraints...}". */
    bool is_flag;  /* The value is tested but not printed, as in "{is_recent?}". */
    size_t length; /* In the template, with the braces. */
};

/* Returns true if `text` begins with a placeholder. */
static bool parse_placeholder(const char *text, struct placeholder *placeholder)
{
    size_t name_length;
    const char *end;

    if (*text != '{')
        return false;
    name_length = strspn(text + 1, "abcdefghijklmnopqrstuvwxyz_");
    if (name_length == 0 || name_length >= sizeof(placeholder->name))
        return false;
    end = text + 1 + name_length;
    placeholder->is_list = str_starts(end, LIST_SUFFIX);
    if (placeholder->is_list)
        end += strlen(LIST_SUFFIX);
    placeholder->is_flag = *end == FLAG_SUFFIX;
    if (placeholder->is_flag)
        end++;
    snprintf(placeholder->name, sizeof(placeholder->name), "%.*s", (int)name_length, text + 1);
    placeholder->length = (size_t)(end + 1 - text);
    return *end == '}';
}

static void print_quoted(FILE *out, const char *word)
{
    cleanup_free char *quoted = shell_quote(word);

    fputs(quoted, out);
}

static void print_value(const struct expansion *expansion, const char *value, bool is_list)
{
    cleanup_strlist struct strlist words = {};

    if (expansion->mode == TEMPLATE_TEXT) {
        fputs(value, expansion->out);
        return;
    }
    if (!is_list) {
        print_quoted(expansion->out, value);
        return;
    }
    strlist_split(value, &words);
    for (size_t i = 0; i < words.count; i++) {
        if (i > 0)
            fputc(' ', expansion->out);
        print_quoted(expansion->out, words.item[i]);
    }
}

static void expand_range(const struct expansion *expansion, const char *text, const char *end)
{
    while (text < end) {
        struct placeholder placeholder;
        const char *value = nullptr;

        if (parse_placeholder(text, &placeholder))
            value = strlist_lookup(expansion->args, placeholder.name);
        if (value) {
            if (!placeholder.is_flag)
                print_value(expansion, value, placeholder.is_list);
            text += placeholder.length;
        } else {
            fputc(*text++, expansion->out);
        }
    }
}

static bool has_all_values(const struct strlist *args, const char *text, const char *end)
{
    for (; text < end; text++) {
        struct placeholder placeholder;

        if (!parse_placeholder(text, &placeholder))
            continue;
        if (str_is_empty(strlist_lookup(args, placeholder.name)))
            return false;
    }
    return true;
}

char *template_expand(const char *template, const struct strlist *args, enum template_mode mode)
{
    char *result = nullptr;
    size_t size;
    struct expansion expansion = {xopen_memstream(&result, &size), args, mode};
    const char *begin;

    while ((begin = strstr(template, OPTIONAL_BEGIN))) {
        const char *end = strstr(begin, OPTIONAL_END);

        if (!end)
            break;
        expand_range(&expansion, template, begin);
        begin += strlen(OPTIONAL_BEGIN);
        if (has_all_values(args, begin, end))
            expand_range(&expansion, begin, end);
        template = end + strlen(OPTIONAL_END);
    }
    expand_range(&expansion, template, template + strlen(template));
    xclose_memstream(expansion.out);
    return result;
}

/* ---- Descriptions for the reference ---- */

struct description {
    FILE *out;
    const struct template_markup *markup;
    bool is_in_backticks;
};

/* Returns the text after the optional part that `text` begins with, or NULL if there is none. */
static const char *skip_optional(const char *text)
{
    const char *end = str_starts(text, OPTIONAL_BEGIN) ? strstr(text, OPTIONAL_END) : nullptr;

    return end ? end + strlen(OPTIONAL_END) : nullptr;
}

/* Returns the number of adjacent optional parts that `text` begins with. */
static size_t count_alternatives(const char *text)
{
    size_t count = 0;

    while ((text = skip_optional(text)))
        count++;
    return count;
}

size_t template_count_forms(const char *template)
{
    size_t count = 1;

    for (; *template; template += 1)
        count = MAX(count, count_alternatives(template));
    return count;
}

static void describe_range(struct description *description, const char *text, const char *end)
{
    while (text < end) {
        const char *mark = description->is_in_backticks ? "" : description->markup->placeholder;
        struct placeholder placeholder;

        if (!parse_placeholder(text, &placeholder)) {
            if (*text == '`')
                description->is_in_backticks = !description->is_in_backticks;
            fputc(*text++, description->out);
            continue;
        }
        text += placeholder.length;
        if (placeholder.is_flag)
            continue;
        for (char *c = placeholder.name; *c; c++)
            *c = (char)toupper((unsigned char)*c);
        fprintf(description->out, "%s%s%s", mark, placeholder.name, mark);
    }
}

/* Prints an optional part in its markup. Surrounding whitespace stays outside the markup. */
static void describe_optional(struct description *description, const char *text, const char *end)
{
    const char *last = end;

    while (text < end && isspace((unsigned char)*text))
        fputc(*text++, description->out);
    while (last > text && isspace((unsigned char)last[-1]))
        last--;
    fputs(description->markup->optional_begin, description->out);
    describe_range(description, text, last);
    fputs(description->markup->optional_end, description->out);
    describe_range(description, last, end);
}

/* Prints one of the adjacent optional parts at `text`. Returns the text after the last of them. */
static const char *describe_alternatives(struct description *description, const char *text,
                                         size_t form)
{
    size_t count = count_alternatives(text);

    for (size_t i = 0; i < count; i++) {
        const char *next = skip_optional(text);
        const char *begin = text + strlen(OPTIONAL_BEGIN), *end = next - strlen(OPTIONAL_END);

        if (count == 1)
            describe_optional(description, begin, end);
        else if (i == MIN(form, count - 1))
            describe_range(description, begin, end);
        text = next;
    }
    return text;
}

char *template_describe(const char *template, size_t form, const struct template_markup *markup)
{
    char *result = nullptr;
    size_t size;
    struct description description = {xopen_memstream(&result, &size), markup, false};
    const char *begin;

    while ((begin = strstr(template, OPTIONAL_BEGIN)) && skip_optional(begin)) {
        describe_range(&description, template, begin);
        template = describe_alternatives(&description, begin, form);
    }
    describe_range(&description, template, template + strlen(template));
    xclose_memstream(description.out);
    return result;
}
