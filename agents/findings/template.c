// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Expands the templates of table.def. Only the template is scanned for placeholders, never the
 * value of an argument, which may come from another node.
 */
#include "findings/findings.h"

#include "lib/base/util.h"
#include <ctype.h>
#include <string.h>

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
    cleanup_strlist struct strlist words = {0};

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
        const char *value = NULL;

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
    char *result = NULL;
    size_t size;
    struct expansion expansion = {open_memstream(&result, &size), args, mode};
    const char *begin;

    if (!expansion.out)
        abort();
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
    if (fclose(expansion.out))
        abort();
    return result;
}

char *template_describe(const char *template)
{
    char *result = xstrdup(template), *out = result;

    while (*template) {
        struct placeholder placeholder;

        if (parse_placeholder(template, &placeholder)) {
            for (const char *c = placeholder.name; *c && !placeholder.is_flag; c++)
                *out++ = (char)toupper((unsigned char)*c);
            template += placeholder.length;
        } else if (str_starts(template, OPTIONAL_BEGIN) || str_starts(template, OPTIONAL_END)) {
            *out++ = *template;
            template += strlen(OPTIONAL_BEGIN);
        } else {
            *out++ = *template ++;
        }
    }
    *out = '\0';
    return result;
}
