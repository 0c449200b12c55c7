// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * String lists, shell quoting and environments.
 */
#include "lib/base/strlist.h"

#include "lib/base/str.h"
#include <string.h>

#define WHITESPACE " \t\r\v\f"

void strlist_add(struct strlist *list, char *string)
{
    list->item = xreallocarray(list->item, list->count + 2, sizeof(*list->item));
    list->item[list->count++] = string;
    list->item[list->count] = nullptr;
}

void strlist_append(struct strlist *list, const char *string, ...)
{
    va_list args;

    va_start(args, string);
    for (; string; string = va_arg(args, const char *))
        strlist_add(list, xstrdup(string));
    va_end(args);
}

void strlist_add_pair(struct strlist *list, const char *first, const char *second)
{
    if (second)
        strlist_append(list, first, second, nullptr);
}

void strlist_add_value(struct strlist *list, const char *name, const char *value)
{
    if (value)
        strlist_add(list, xasprintf("%s=%s", name, value));
}

void strlist_clear(struct strlist *list)
{
    for (size_t i = 0; i < list->count; i++)
        free(list->item[i]);
    free(list->item);
    *list = (struct strlist){};
}

void strlist_wipe(struct strlist *list)
{
    for (size_t i = 0; i < list->count; i++)
        secret_free(steal_pointer(&list->item[i]));
    strlist_clear(list);
}

void strlist_lookup_all(const struct strlist *list, const char *name, struct strlist *values)
{
    size_t length = strlen(name);

    for (size_t i = 0; i < list->count; i++)
        if (str_starts(list->item[i], name) && list->item[i][length] == '=')
            strlist_add(values, xstrdup(list->item[i] + length + 1));
}

bool strlist_contains(const struct strlist *list, const char *string)
{
    for (size_t i = 0; i < list->count; i++)
        if (str_eq(list->item[i], string))
            return true;
    return false;
}

static int compare_items(const void *a, const void *b)
{
    return strcmp(*(char *const *)a, *(char *const *)b);
}

void strlist_sort(struct strlist *list)
{
    if (list->count)
        qsort(list->item, list->count, sizeof(*list->item), compare_items);
}

char *strlist_join(const char *const *items, const char *separator, const char *last_separator)
{
    size_t size = strlen(last_separator) + 1;
    char *text, *end;

    for (size_t i = 0; items && items[i]; i++)
        size += strlen(items[i]) + strlen(separator);
    end = text = xcalloc(1, size);
    for (size_t i = 0; items && items[i]; i++) {
        if (i > 0)
            end = stpcpy(end, items[i + 1] ? separator : last_separator);
        end = stpcpy(end, items[i]);
    }
    return text;
}

/* ---- Shell quoting ---- */

/*
 * Returns true if `cursor` points to a backslash that escapes the next character. Within double
 * quotes only a few characters can be escaped, and within single quotes none.
 */
static bool is_escape(const char *cursor, char quote)
{
    if (cursor[0] != '\\' || cursor[1] == '\0')
        return false;
    if (quote == '"')
        return strchr("\"\\$`\n", cursor[1]) != nullptr;
    return quote != '\'';
}

/* Reads and unquotes a token, up to the first unquoted delimiter. The caller frees the result. */
static char *read_token(const char **cursor, const char *delimiters)
{
    char *token = xcalloc(strlen(*cursor) + 1, 1);
    char *out = token;
    char quote = '\0';
    const char *c;

    for (c = *cursor; *c; c++) {
        bool is_quote_mark = *c == '"' || *c == '\'';

        if (!quote && strchr(delimiters, *c))
            break;
        if (is_escape(c, quote)) {
            c++;
            if (*c != '\n') /* An escaped newline only continues the line. */
                *out++ = *c;
        } else if (*c == quote) {
            quote = '\0';
        } else if (!quote && is_quote_mark) {
            quote = *c;
        } else {
            *out++ = *c;
        }
    }
    *cursor = c;
    return token;
}

char *shell_next_word(const char **cursor, bool comments)
{
    const char *delimiters = comments ? WHITESPACE "\n#" : WHITESPACE "\n";

    *cursor += strspn(*cursor, WHITESPACE "\n");
    if (**cursor == '\0')
        return nullptr;
    if (comments && **cursor == '#')
        return nullptr;
    return read_token(cursor, delimiters);
}

void strlist_split_at_spaces(const char *text, struct strlist *list)
{
    while (*(text += strspn(text, " "))) {
        size_t length = strcspn(text, " ");

        strlist_add(list, xstrndup(text, length));
        text += length;
    }
}

void strlist_split(const char *text, struct strlist *list)
{
    char *string;

    while ((string = shell_next_word(&text, false)))
        strlist_add(list, string);
}

char *shell_quote(const char *string)
{
    size_t safe_length =
        strspn(string, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"
                       "%+,-./:=@_");
    char *quoted, *out;

    if (*string && !string[safe_length])
        return xstrdup(string);
    quoted = out = xcalloc(4 * strlen(string) + 3, 1);
    *out++ = '\'';
    for (; *string; string++) {
        if (*string == '\'')
            out = stpcpy(out, "'\\'");
        *out++ = *string;
    }
    *out = '\'';
    return quoted;
}

/* ---- Environments ---- */

static char **find_variable(const struct strlist *environment, const char *name, size_t length)
{
    for (size_t i = 0; i < environment->count; i++) {
        const char *string = environment->item[i];

        if (strncmp(string, name, length) == 0 && string[length] == '=')
            return &environment->item[i];
    }
    return nullptr;
}

const char *strlist_lookup(const struct strlist *environment, const char *name)
{
    size_t length = strlen(name);
    char **found = find_variable(environment, name, length);

    return found ? *found + length + 1 : nullptr;
}

void strlist_assign(struct strlist *environment, char *assignment)
{
    char **found = find_variable(environment, assignment, strcspn(assignment, "="));

    if (!found) {
        strlist_add(environment, assignment);
        return;
    }
    free(*found);
    *found = assignment;
}
