// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Lists of texts: the words of a line, a command line, an environment. Words are quoted as in a
 * shell, which is also how HAProxy and systemd have them.
 */
#ifndef RHA_LIB_BASE_STRLIST_H
#define RHA_LIB_BASE_STRLIST_H

#include <stdbool.h>
#include <stddef.h>

struct strlist {
    size_t count;
    char **item; /* with a NULL behind the last one; NULL: nothing was added yet */
};

void strlist_add(struct strlist *words, char *word); /* takes the word over */
/* Adds copies of words up to a NULL. */
void strlist_append(struct strlist *words, const char *word, ...) __attribute__((sentinel));
/* Adds copies of both, such as an option and its value; nothing where the second is NULL. */
void strlist_add_pair(struct strlist *words, const char *first, const char *second);
void strlist_clear(struct strlist *words);
#define cleanup_strlist __attribute__((cleanup(strlist_clear)))
bool strlist_contains(const struct strlist *words, const char *word);

/* One text of words that NULL ends, with `gap` between them, and `last` before the last one: "a, b
 * or c". `word` may be NULL. Caller frees. */
char *strlist_join(const char *const *word, const char *gap, const char *last);

/* The next word, and *at is behind it. A `#` begins a comment if `comments`. NULL: none is left.
 * Caller frees. */
char *shell_next_word(const char **at, bool comments);
void strlist_split(const char *text, struct strlist *words);

/* The word as it has to be in a command that is to be pasted into a shell. Caller frees. */
char *shell_quote(const char *word);

/* An environment has NAME=VALUE in each word. */
const char *strlist_lookup(const struct strlist *environment, const char *name); /* NULL: not set */
/* Sets a variable; takes over the text. */
void strlist_assign(struct strlist *environment, char *assignment);

#endif
