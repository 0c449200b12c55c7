// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The file in which `redis-ha restart` records the completed nodes, so that it can be resumed.
 */
#ifndef RHA_CLI_SUPPORT_RESTART_PROGRESS_H
#define RHA_CLI_SUPPORT_RESTART_PROGRESS_H

#include "lib/base/strlist.h"

/* Returns the path for a Redis resource. The caller frees it. */
char *restart_progress_path(const char *resource);

/*
 * Appends the recorded nodes, unless the file is missing or belongs to another value of --run.
 * Returns 0, -EBADMSG if the file is damaged, or another -errno.
 */
[[nodiscard]] int restart_progress_read(const char *path, const char *command,
                                        struct strlist *nodes);

/* Replaces the file. Returns 0 or -errno. */
[[nodiscard]] int restart_progress_write(const char *path, const char *command,
                                         const struct strlist *nodes);

#endif
