// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The text of redis.conf, sentinel.conf and the ACL file, and the words of one line.
 */
#ifndef RHA_LIB_REDIS_CONF_TEXT_H
#define RHA_LIB_REDIS_CONF_TEXT_H

#include "lib/base/strlist.h"

#define REDIS_CONF_NUL_PROBLEM "has a NUL byte, as text in UTF-16 does; expected UTF-8"

/*
 * Works like file_read(). A line of nothing but NUL bytes, which a crash can leave, is dropped, as
 * the server drops it. At any other NUL byte the server would silently lose text, so the result is
 * -EILSEQ, and *line_number is set unless it is NULL. The caller frees *text with secret_free().
 */
[[nodiscard]] int redis_conf_read_text(const char *path, size_t limit, char **text,
                                       int *line_number);

enum redis_quoting {
    REDIS_QUOTING_COMMON,     /* Every server accepts the line. */
    REDIS_QUOTING_JOINED,     /* A word goes on after a closing quote, which needs Valkey 9. */
    REDIS_QUOTING_UNBALANCED, /* No server accepts the line, and the words are incomplete. */
};

/* Appends the words of a line of redis.conf, without their quotes and escapes. */
enum redis_quoting redis_conf_split_line(const char *line, struct strlist *words);

#endif
