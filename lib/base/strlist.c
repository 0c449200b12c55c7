// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Lists of words, their quoting as in a shell, and environments. In double quotes a backslash is
 * itself, unless it stands before a character that is special there.
 */
#include "lib/base/strlist.h"

#include "lib/base/util.h"
#include <string.h>

#define BLANKS " \t\r\v\f"

void strlist_add(struct strlist *words, char *word)
{
    words->item = reallocarray(words->item, words->count + 2, sizeof(*words->item));
    if (!words->item)
        abort();
    words->item[words->count++] = word;
    words->item[words->count] = NULL;
}

void strlist_append(struct strlist *words, const char *word, ...)
{
    va_list more;

    va_start(more, word);
    for (; word; word = va_arg(more, const char *))
        strlist_add(words, xstrdup(word));
    va_end(more);
}

void strlist_add_pair(struct strlist *words, const char *first, const char *second)
{
    if (second)
        strlist_append(words, first, second, NULL);
}

void strlist_clear(struct strlist *words)
{
    for (size_t i = 0; i < words->count; i++)
        free(words->item[i]);
    free(words->item);
    *words = (struct strlist){0};
}

bool strlist_contains(const struct strlist *words, const char *word)
{
    for (size_t i = 0; i < words->count; i++)
        if (str_eq(words->item[i], word))
            return true;
    return false;
}

char *strlist_join(const char *const *word, const char *gap, const char *last)
{
    char *text = xstrdup(word && *word ? *word : "");

    while (word && *word && *++word) {
        cleanup_free char *before = text;

        text = xasprintf("%s%s%s", before, word[1] ? gap : last, *word);
    }
    return text;
}

/* ---- quotes ---- */

/* Whether the backslash at `at` only says that the next character is not special. */
static bool is_escape(const char *at, char quote)
{
    return *at == '\\' && at[1] && quote != '\'' && (!quote || strchr("\"\\$`\n", at[1]));
}

/* Up to a character of `ends` that is not quoted. Blanks at the end count only in quotes. */
static char *take(const char **at, const char *ends)
{
    char *taken = xcalloc(strlen(*at) + 1, 1), *out = taken, *end = taken;
    char quote = '\0';

    for (; **at && (quote || !strchr(ends, **at)); (*at)++) {
        bool escaped = is_escape(*at, quote);

        *at += escaped;
        if (escaped && **at == '\n')
            continue; /* the line goes on */
        if (!escaped && (quote ? **at == quote : **at == '"' || **at == '\'')) {
            quote = quote ? '\0' : **at;
            end = out;
            continue;
        }
        *out++ = **at;
        end = escaped || quote || !strchr(BLANKS, **at) ? out : end;
    }
    *end = '\0';
    return taken;
}

char *shell_next_word(const char **at, bool comments)
{
    const char *ends = comments ? BLANKS "\n#" : BLANKS "\n";

    *at += strspn(*at, BLANKS "\n");
    return **at && !(comments && **at == '#') ? take(at, ends) : NULL;
}

void strlist_split(const char *text, struct strlist *words)
{
    char *word;

    while ((word = shell_next_word(&text, false)))
        strlist_add(words, word);
}

char *shell_quote(const char *word)
{
    size_t plain = strspn(word, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"
                                "%+,-./:=@_");
    char *quoted, *to;

    if (*word && !word[plain])
        return xstrdup(word);
    quoted = to = xcalloc(4 * strlen(word) + 3, 1);
    *to++ = '\'';
    for (; *word; word++) {
        if (*word == '\'')
            to = stpcpy(to, "'\\'");
        *to++ = *word;
    }
    *to = '\'';
    return quoted;
}

/* ---- environments ---- */

static char **find_variable(const struct strlist *environment, const char *name, size_t length)
{
    for (size_t i = 0; i < environment->count; i++) {
        const char *word = environment->item[i];

        if (strncmp(word, name, length) == 0 && word[length] == '=')
            return &environment->item[i];
    }
    return NULL;
}

const char *strlist_lookup(const struct strlist *environment, const char *name)
{
    size_t length = strlen(name);
    char **found = find_variable(environment, name, length);

    return found ? *found + length + 1 : NULL;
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
