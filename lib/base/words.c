// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Lists of words, their quoting as in a shell, and environments. In double quotes a backslash is
 * itself, unless it stands before a character that is special there.
 */
#include "lib/base/words.h"

#include "lib/base/util.h"
#include <string.h>

#define BLANKS " \t\r\v\f"

void words_add(struct words *words, char *word)
{
    words->word = reallocarray(words->word, words->count + 2, sizeof(*words->word));
    if (!words->word)
        abort();
    words->word[words->count++] = word;
    words->word[words->count] = NULL;
}

void words_append(struct words *words, const char *word, ...)
{
    va_list more;

    va_start(more, word);
    for (; word; word = va_arg(more, const char *))
        words_add(words, xstrdup(word));
    va_end(more);
}

void words_add_pair(struct words *words, const char *first, const char *second)
{
    if (second)
        words_append(words, first, second, NULL);
}

void words_clear(struct words *words)
{
    for (size_t i = 0; i < words->count; i++)
        free(words->word[i]);
    free(words->word);
    *words = (struct words){0};
}

bool words_have(const struct words *words, const char *word)
{
    for (size_t i = 0; i < words->count; i++)
        if (str_eq(words->word[i], word))
            return true;
    return false;
}

char *words_join(const char *const *word, const char *gap, const char *last)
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

char *word_next(const char **at, bool comments)
{
    const char *ends = comments ? BLANKS "\n#" : BLANKS "\n";

    *at += strspn(*at, BLANKS "\n");
    return **at && !(comments && **at == '#') ? take(at, ends) : NULL;
}

void words_split(const char *text, struct words *words)
{
    char *word;

    while ((word = word_next(&text, false)))
        words_add(words, word);
}

char *word_quote(const char *word)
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

static char **find_variable(const struct words *environment, const char *name, size_t length)
{
    for (size_t i = 0; i < environment->count; i++) {
        const char *word = environment->word[i];

        if (strncmp(word, name, length) == 0 && word[length] == '=')
            return &environment->word[i];
    }
    return NULL;
}

const char *words_value(const struct words *environment, const char *name)
{
    size_t length = strlen(name);
    char **found = find_variable(environment, name, length);

    return found ? *found + length + 1 : NULL;
}

void words_assign(struct words *environment, char *assignment)
{
    char **found = find_variable(environment, assignment, strcspn(assignment, "="));

    if (!found) {
        words_add(environment, assignment);
        return;
    }
    free(*found);
    *found = assignment;
}
