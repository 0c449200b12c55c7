// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Finds HAProxy's configuration files, and splits their lines into tokens.
 */
#ifndef RHA_LIB_HA_ROUTING_HAPROXY_FILES_H
#define RHA_LIB_HA_ROUTING_HAPROXY_FILES_H

#include "lib/base/strlist.h"

/* The largest file that is read, in bytes. */
#define HAPROXY_FILE_LIMIT (16 * 1024 * 1024)

/*
 * Adds what HAProxy loads for `-f path`: the file, or the directory's *.cfg files. Returns 0,
 * -EINVAL if there are none, or -errno.
 */
[[nodiscard]] int haproxy_expand_path(const char *path, struct strlist *files);

/* Appends the tokens of a line. The condition of `.if` and `.elif` is one token, with its quotes.
 */
void haproxy_split_line(const char *line, struct strlist *tokens);

/* This is called for each line that has a token. Returning an allocated string ends the search. */
typedef char *(*haproxy_line_fn)(const struct strlist *line, void *data);

/* Returns "NAME:LINE: " and the first string that `fn` returns, or NULL. The caller frees it. */
char *haproxy_search_text(const char *name, const char *text, haproxy_line_fn fn, void *data);
/* Does the same for each of the files that can be read. */
char *haproxy_search_files(const struct strlist *files, haproxy_line_fn fn, void *data);

#endif
