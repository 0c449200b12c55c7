// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The passwords of an earlier run are reused, so that files which are already installed stay valid.
 */
#include "agents/cli/verbs/setup/setup_passwords.h"

#include "agents/cli/support/cli.h"
#include "agents/cli/support/given_password.h"
#include "lib/redis/credentials.h"
#include <errno.h>
#include <string.h>
#include <unistd.h>

constexpr int GENERATED_SIZE = 33; /* This includes the terminating NUL. */

/* Sets *password if an earlier run has left one. Returns an exit code. */
static int read_existing(const char *directory, const char *installed, char **password)
{
    const char *generated = text_format("%s%s", directory, strrchr(installed, '/'));
    struct credentials credentials = {};
    cleanup_free char *problem = nullptr;
    int rc = credentials_read(access(generated, F_OK) == 0 ? generated : installed, &credentials,
                              &problem);

    *password = steal_pointer(&credentials.password);
    credentials_clear(&credentials);
    if (rc && rc != -ENOENT)
        return cli_refuse("the existing password cannot be read: %s", problem);
    return CLI_DONE;
}

static int generate_if_missing(char **password)
{
    int rc;

    if (*password)
        return CLI_DONE;
    *password = xcalloc(GENERATED_SIZE, 1);
    rc = random_hex(*password, GENERATED_SIZE);
    return rc ? cli_refuse("a password cannot be generated: %s", strerror(-rc)) : CLI_DONE;
}

static int read_client_password(const char *path, char **password)
{
    const char *problem = given_password_read(path, "default", password);

    return problem ? cli_refuse("--client-auth: %s.", problem) : CLI_DONE;
}

static int choose_client_password(const char *client_auth, const char *directory, char **password)
{
    if (str_eq(client_auth, "none"))
        return CLI_DONE;
    if (client_auth)
        return read_client_password(client_auth, password);
    if (read_existing(directory, CLIENT_AUTH_FILE, password))
        return CLI_NOT_DONE;
    return generate_if_missing(password);
}

/* A second Redis has the users of the first, which may have no administrator. */
static int choose_for_second(struct plan_passwords *passwords)
{
    if (read_existing(AUTH_DIRECTORY, CLIENT_AUTH_FILE, &passwords->client) ||
        read_existing(AUTH_DIRECTORY, ADMIN_AUTH_FILE, &passwords->admin))
        return CLI_NOT_DONE;
    return passwords->admin ? CLI_DONE : generate_if_missing(&passwords->client);
}

int setup_passwords_choose(const struct plan *plan, const char *client_auth, const char *directory,
                           struct plan_passwords *passwords)
{
    if (client_auth && plan->has.redis)
        return cli_refuse("--client-auth: the cluster already has Redis. To change its password, "
                          "use redis-ha password.");
    if (client_auth && plan->second)
        return cli_refuse("--client-auth cannot be combined with --second, which shares the "
                          "passwords of the first Redis.");
    if (plan->has.redis)
        return CLI_DONE;
    if (plan->second)
        return choose_for_second(passwords);
    if (choose_client_password(client_auth, directory, &passwords->client) ||
        read_existing(directory, ADMIN_AUTH_FILE, &passwords->admin) ||
        generate_if_missing(&passwords->admin))
        return CLI_NOT_DONE;
    if (str_eq(passwords->client, passwords->admin))
        return cli_refuse("the applications would have the password of admin-auth; expected "
                          "another one.");
    return CLI_DONE;
}

void setup_passwords_clear(struct plan_passwords *passwords)
{
    secret_free(steal_pointer(&passwords->client));
    secret_free(steal_pointer(&passwords->admin));
}
