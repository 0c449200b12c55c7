// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Gets a password that the cluster is to have from a file, a pipe or the terminal.
 * lib/redis/password_input.h describes the forms.
 */
#ifndef RHA_CLI_SUPPORT_GIVEN_PASSWORD_H
#define RHA_CLI_SUPPORT_GIVEN_PASSWORD_H

#define STANDARD_INPUT "/dev/stdin"

/*
 * Reads the password of the Redis user `user` into *password, which the caller frees with
 * secret_free(). Returns NULL on success, and otherwise a clause that need not be freed. That has
 * neither the input nor `path`, which may be a password that was given by mistake.
 */
const char *given_password_read(const char *path, const char *user, char **password);

#endif
