// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Reads a password that a user gives us. The input is UTF-8 text in one of three forms:
 *
 *     PASSWORD                 The only line.
 *     password PASSWORD        As in an auth file, whose other keys and comments may accompany it.
 *     requirepass "PASSWORD"   Likewise, but with the quotes and escapes of redis.conf.
 *
 * A byte order mark, CRLF and blank lines are ignored. What could mean more than one password is
 * refused, and the last form can express it.
 *
 * The functions return true if *out has a password, and the caller then frees it with
 * credentials_clear(). Otherwise *out is empty, and *problem is a clause without any part of the
 * input, which the caller frees.
 */
#ifndef RHA_LIB_REDIS_PASSWORD_INPUT_H
#define RHA_LIB_REDIS_PASSWORD_INPUT_H

#include "lib/base/clock.h"
#include "lib/redis/credentials.h"

/* Reads a file, pipe or socket to its end, or to CREDENTIALS_TEXT_MAX. */
bool password_input_read(int fd, struct deadline deadline, struct credentials *out, char **problem);

/* Reads a file that must be protected like an auth_file. *problem begins as for that parameter. */
bool password_input_read_protected(const char *path, struct credentials *out, char **problem);

/* Parses `length` bytes, which a NUL must follow. */
bool password_input_parse(const char *text, size_t length, struct credentials *out, char **problem);

#endif
