// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The file has the command, and then one line for each node.
 */
#include "agents/cli/support/restart_progress.h"

#include "config.h"
#include "lib/base/file.h"
#include "lib/base/str.h"
#include <errno.h>
#include <string.h>

constexpr int PROGRESS_MAX = 65536;

char *restart_progress_path(const char *resource)
{
    return xasprintf(RHA_STATE_DIR "/redis/%s/restart", resource);
}

int restart_progress_read(const char *path, const char *command, struct strlist *nodes)
{
    cleanup_free char *first_line = xasprintf("%s\n", command), *text = nullptr;
    int rc = file_read(path, PROGRESS_MAX, &text);

    if (rc)
        return rc == -ENOENT ? 0 : rc;
    if (!str_matches(text, "\n[^ \n]+\n$"))
        return -EBADMSG;
    if (str_starts(text, first_line))
        strlist_split(text + strlen(first_line), nodes);
    return 0;
}

int restart_progress_write(const char *path, const char *command, const struct strlist *nodes)
{
    cleanup_free char *lines = strlist_join((const char *const *)nodes->item, "\n", "\n");
    cleanup_free char *text = xasprintf("%s\n%s\n", command, lines);

    return file_write_atomic(path, text, 0600);
}
