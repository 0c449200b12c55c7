// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Opens the directory of a file that a verb writes as root, and finds redis-inspect.
 */
#include "agents/cli/support/cli.h"

#include "lib/base/untrusted.h"
#include "lib/ha/redis_resource/inspect.h"
#include <errno.h>
#include <string.h>

#define OWN_PATH "/sbin/redis-ha"

int cli_open_parent(const char *path, const char **name)
{
    const char *slash = strrchr(path, '/');
    const char *parent = slash ? text_format("%.*s", (int)(slash - path + 1), path) : ".";
    /* untrusted_open_directory() would create a missing directory. */
    int fd = access(parent, F_OK) < 0 ? -errno : untrusted_open_directory(parent);

    *name = slash ? slash + 1 : path;
    if (fd == -EPERM)
        (void)cli_refuse("%s leads through another user's symbolic link.", path);
    else if (fd < 0)
        (void)cli_refuse("%s: %s", path, strerror(-fd));
    return fd < 0 ? -1 : fd;
}

const char *cli_inspect_program(void)
{
    cleanup_free char *prefix = realpath("/proc/self/exe", NULL);
    char *name = prefix ? strstr(prefix, OWN_PATH) : NULL;
    const char *path;

    if (!name || !str_eq(name, OWN_PATH))
        return INSPECT_PROGRAM;
    *name = '\0';
    path = text_format("%s/libexec/redis-ha/redis-inspect", prefix);
    return file_is_program(path) ? path : INSPECT_PROGRAM;
}
