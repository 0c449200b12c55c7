// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Growable string lists, used for command lines, environments and Redis replies. Splitting and
 * quoting follow the shell's rules, which HAProxy and systemd use as well.
 */
#ifndef RHA_LIB_BASE_STRLIST_H
#define RHA_LIB_BASE_STRLIST_H

#include <stddef.h>

struct strlist {
    size_t count;
    char **item; /* NULL-terminated array, or NULL while the list is empty. */
};

/* Appends a string and takes ownership of it. */
void strlist_add(struct strlist *list, char *string);
/* Appends copies of the arguments, which must end with NULL. */
void strlist_append(struct strlist *list, const char *string, ...) __attribute__((sentinel));
/* Appends copies of two strings, such as an option and its value, unless `second` is NULL. */
void strlist_add_pair(struct strlist *list, const char *first, const char *second);
/* Appends NAME=VALUE, unless `value` is NULL. */
void strlist_add_value(struct strlist *list, const char *name, const char *value);
void strlist_clear(struct strlist *list);
#define cleanup_strlist __attribute__((cleanup(strlist_clear)))
/* Works like strlist_clear(), for strings that may contain a password. */
void strlist_wipe(struct strlist *list);
#define cleanup_secrets __attribute__((cleanup(strlist_wipe)))
bool strlist_contains(const struct strlist *list, const char *string);
/* Sorts the strings in the order of strcmp(). */
void strlist_sort(struct strlist *list);

/*
 * Joins a NULL-terminated array, which may itself be NULL. `last_separator` precedes the last item,
 * as in "a, b or c". The caller frees the result.
 */
char *strlist_join(const char *const *items, const char *separator, const char *last_separator);

/*
 * Returns the next shell token, unquoted, and advances *cursor past it. If `comments` is true, `#`
 * starts a comment. Returns NULL if there are no more tokens. The caller frees the result.
 */
char *shell_next_word(const char **cursor, bool comments);
/* Splits `text` into shell tokens and appends them to the list. */
void strlist_split(const char *text, struct strlist *list);
/* Appends the words between the spaces of `text`. Quotes and backslashes have no meaning. */
void strlist_split_at_spaces(const char *text, struct strlist *list);

/*
 * Quotes a string, if necessary, so that it can be pasted into a shell. The caller frees the
 * result.
 */
char *shell_quote(const char *string);

/* Returns the value of a variable in a list of NAME=VALUE strings, or NULL if it is not set. */
const char *strlist_lookup(const struct strlist *environment, const char *name);
/* Appends a copy of every value that such a list has for this name. */
void strlist_lookup_all(const struct strlist *list, const char *name, struct strlist *values);
/* Adds or replaces a NAME=VALUE string, and takes ownership of it. */
void strlist_assign(struct strlist *environment, char *assignment);

#endif
