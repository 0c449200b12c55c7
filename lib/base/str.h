// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Comparison, editing and parsing of NUL-terminated strings.
 */
#ifndef RHA_LIB_BASE_STR_H
#define RHA_LIB_BASE_STR_H

#include "lib/base/memory.h"
#include "lib/base/sizes.h"
#include <stdint.h>

/* Wipes and frees *text, and sets it to a copy of `value`. Either may be NULL. */
void str_replace(char **text, const char *value);

/* The next three predicates accept NULL. Two NULL pointers are equal. */
bool str_eq(const char *a, const char *b);
static inline bool str_is_empty(const char *text)
{
    return !text || !*text;
}
bool str_starts(const char *text, const char *prefix);
/* Returns true if the NULL-terminated array `list` has a string that equals `text`. */
bool str_is_one_of(const char *text, const char *const *list);
/* Returns true if `pattern`, a valid extended regular expression, matches a part of `text`. */
bool str_matches(const char *text, const char *pattern);
/* Sanitizes untrusted text for output by replacing control characters with spaces, in place. */
void str_one_line(char *text);
/* Adds a string to a 64-bit FNV-1a hash, which detects changes but does not resist an attacker. */
uint64_t str_hash(uint64_t hash, const char *text);
#define STR_HASH_START UINT64_C(0xcbf29ce484222325)
/*
 * Returns the text up to the next empty line and advances *text past that line. Returns NULL at the
 * end of the text. The caller frees the result.
 */
char *str_paragraph(const char **text);

/*
 * Appends random hexadecimal digits to the string in `buffer` until it is full. `size` must be odd.
 * Returns 0 or a negative errno value.
 */
[[nodiscard]] int random_hex(char *buffer, size_t size);

/*
 * Parses a string that consists of one decimal integer. Returns 0 on success, -EINVAL if it is not
 * a number, or -ERANGE if the number is outside [min, max].
 */
[[nodiscard]] int parse_int64(const char *text, int64_t min, int64_t max, int64_t *value);

/*
 * Returns the decimal number with which `text` begins, whatever follows it, such as a unit or a
 * newline. Returns -1 if `text` is NULL, does not begin with a digit, or the number exceeds `max`.
 */
int64_t parse_leading(const char *text, int64_t max);

/* Splits HOST:PORT or [IPV6]:PORT. Returns false if `address` is NULL or malformed. */
bool parse_host_port(const char *address, char host[HOST_PORT_SIZE], int *port);

#endif
