// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Opens the directory of a file that a verb writes as root, and finds the helper programs.
 */
#include "agents/cli/support/cli.h"

#include "lib/base/file.h"
#include "lib/base/untrusted.h"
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

const char *cli_helper_program(const char *program)
{
    const char *installed = text_format(RHA_LIBEXEC_DIR "/%s", program);
    cleanup_free char *prefix = realpath("/proc/self/exe", nullptr);
    char *name = prefix ? strstr(prefix, OWN_PATH) : nullptr;
    const char *path;

    if (!name || !str_eq(name, OWN_PATH))
        return installed;
    *name = '\0';
    path = text_format("%s/libexec/redis-ha/%s", prefix, program);
    return file_is_program(path) ? path : installed;
}
