// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * This node's part in `redis-ha sync --save`. See lib/ha/redis_resource/messages/config_save.h.
 */
#ifndef RHA_REDIS_SELFCHECK_PERSIST_H
#define RHA_REDIS_SELFCHECK_PERSIST_H

#include "lib/ha/scratch/dump.h"
#include "lib/ha/scratch/file_edit.h"

/*
 * Tests the edits that give this node's files the users and settings of the server on `source`, and
 * makes them if `writes` is set. Prints the pairs of the reply, and returns an exit code.
 */
int persist_config(const char *resource, const char *source, bool writes);

/* ---- persist_files.c. A string that is returned is a problem, and need not be freed. ---- */

/* One of redis_conf_files(). */
struct persist_file {
    struct file_edit edit;
    char *text;             /* The new text. */
    struct strlist changes; /* See conf_edit_apply(). */
};

/* The caller zeroes this at first, and closes it in any case. */
struct persist_files {
    struct persist_file *file;
    size_t count;
    const char *copies; /* The directory of persist_files_copy(), or NULL. */
};

/* Reads all files, and determines their new texts from the lines of inspect_plan_edits(). */
const char *persist_files_edit(struct persist_files *files, const struct redis_server *server,
                               const struct strlist *edits);
/* Checks that each file with changes may be replaced, and locks it. */
const char *persist_files_check(struct persist_files *files, const struct redis_server *server);
/* Writes the new texts to a temporary directory. The copy of redis.conf is named "0". */
const char *persist_files_copy(struct persist_files *files, const struct redis_server *server);
/* Replaces the files one after the other, and prints each one's path. */
const char *persist_files_write(const struct persist_files *files);
/* Appends the changes for display, without any secret. */
void persist_files_describe(const struct persist_files *files, struct strlist *lines);
void persist_files_close(struct persist_files *files);

#endif
