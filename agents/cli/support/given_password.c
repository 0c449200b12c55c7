// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Standard input is never opened again by its name, because that fails for a socket, and misses the
 * end of a FIFO whose writer has left.
 */
#include "agents/cli/support/given_password.h"

#include "agents/cli/support/cli.h"
#include "lib/base/fd.h"
#include "lib/redis/password_input.h"
#include <errno.h>
#include <fcntl.h>
#include <string.h>

constexpr int PIPE_MS = 30000; /* A password manager may ask its user before it writes. */

static bool ask_on_terminal(struct credentials *given, char **problem)
{
    char *typed = getpass("Password: ");
    bool is_valid;

    if (!typed) {
        *problem = xstrdup("the terminal cannot be read");
        return false;
    }
    is_valid = password_input_parse(typed, strlen(typed), given, problem);
    explicit_bzero(typed, strlen(typed));
    return is_valid;
}

static bool read_path(const char *path, struct credentials *given, char **problem)
{
    /* Without O_NONBLOCK, opening a FIFO would wait for a writer without a deadline. */
    cleanup_close int fd = str_eq(path, STANDARD_INPUT)
                               ? fcntl(STDIN_FILENO, F_DUPFD_CLOEXEC, 0)
                               : open(path, O_RDONLY | O_NONBLOCK | O_NOCTTY | O_CLOEXEC);

    if (fd < 0) {
        *problem = xasprintf("the file cannot be opened: %s", strerror(errno));
        return false;
    }
    if (isatty(fd))
        return ask_on_terminal(given, problem);
    return password_input_read(fd, deadline_in(PIPE_MS), given, problem);
}

const char *given_password_read(const char *path, const char *user, char **password)
{
    __attribute__((cleanup(credentials_clear))) struct credentials given = {};
    char *problem = nullptr;

    if (!read_path(path, &given, &problem))
        return text_own(problem);
    if (given.username && !str_eq(given.username, user))
        return text_format("the line `username` names another user; expected the password of the "
                           "user %s",
                           user);
    if (strlen(given.password) > PASSWORD_MAX)
        return text_format(
            "the password is too long for a client to log in with; expected 1 to %d bytes",
            PASSWORD_MAX);
    /* The remedies that we print take this password from its file with sed. */
    if (str_eq(user, ADMIN_USER) && !credentials_is_literal(given.password))
        return "the administrator's password must not begin with a space or a tab, or have a line "
               "break";
    *password = steal_pointer(&given.password);
    return nullptr;
}
