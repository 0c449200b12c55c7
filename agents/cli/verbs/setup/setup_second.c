// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * install.sh gives the data directory to the user of Redis, and replaces the configuration file.
 * What an earlier run of that script has left is accepted, so that the steps can be repeated.
 */
#include "agents/cli/verbs/setup/setup_second.h"

#include "agents/cli/support/cli.h"
#include "config.h"
#include "lib/base/file.h"
#include <errno.h>
#include <fnmatch.h>
#include <sys/stat.h>

/* The configuration files and logs of the distribution's server and Sentinel have these names. */
#define RESERVED_NAMES "@(sentinel|@(redis|valkey)?(-server|-sentinel))"

static bool is_missing(const char *path)
{
    struct stat status;

    return lstat(path, &status) < 0 && errno == ENOENT;
}

static bool is_empty_directory_of(const char *path, uid_t user)
{
    cleanup_closedir DIR *directory = nullptr;
    const struct dirent *entry;
    struct stat status;

    if (lstat(path, &status) < 0 || !S_ISDIR(status.st_mode) || status.st_uid != user)
        return false;
    directory = opendir(path);
    while (directory && (entry = readdir(directory))) {
        if (!str_eq(entry->d_name, ".") && !str_eq(entry->d_name, "..") &&
            !str_eq(entry->d_name, "lost+found"))
            return false;
    }
    return directory != nullptr;
}

/* The first line of a generated file names the path for which it was made. */
static bool is_generated(const char *path, const struct privileges *user)
{
    cleanup_privileges struct privileges previous = privileges_assume(user);
    cleanup_secret char *text = nullptr;

    return file_read(path, CONFIG_FILE_MAX, &text) == 0 &&
           str_starts(text, text_format("# Install this file on every node as %s,", path));
}

int setup_validate_second_name(const char *name)
{
    if (fnmatch(RESERVED_NAMES, name, FNM_EXTMATCH) == 0)
        return cli_refuse("--second: the name %s is that of the configuration or log of the first "
                          "Redis or of Sentinel; expected another name.",
                          name);
    return CLI_DONE;
}

int setup_validate_second(const struct plan *plan)
{
    const char *server = plan_server_name(plan), *name = plan->second, *data, *config;
    struct privileges user;

    if (!name)
        return CLI_DONE;
    data = text_format("/var/lib/%s-%s", server, name);
    config = text_format("/etc/%s/%s.conf", server, name);
    if (str_eq(data, RHA_STATE_DIR))
        return cli_refuse("--second: the name %s would give %s, which holds the state of the "
                          "cluster, to the user %s; expected another name.",
                          name, data, server);
    if (plan->has.redis)
        return CLI_DONE;
    user = privileges_of_user(server);
    if (!is_missing(data) && !is_empty_directory_of(data, user.uid))
        return cli_refuse("--second: the name %s needs the directory %s, which exists already; "
                          "expected another name.",
                          name, data);
    if (!is_missing(config) && !is_generated(config, &user))
        return cli_refuse("--second: the name %s needs the file %s, which exists already; "
                          "expected another name.",
                          name, config);
    return CLI_DONE;
}
