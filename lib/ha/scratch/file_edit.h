// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Lets root replace a configuration file atomically. The file keeps its owner and permissions.
 *
 * A function that returns a string returns NULL on success, and otherwise the problem, which need
 * not be freed.
 */
#ifndef RHA_LIB_HA_SCRATCH_FILE_EDIT_H
#define RHA_LIB_HA_SCRATCH_FILE_EDIT_H

#include "lib/base/privileges.h"
#include <sys/stat.h>

struct file_edit {
    const char *path, *name;
    int directory, fd; /* `fd` is -1 until the file is read. A file that is not read is created. */
    struct stat status;
    char *text;
};

/* `path` must be absolute and outlive the result, which the caller closes. */
struct file_edit file_edit_begin(const char *path);
void file_edit_close(struct file_edit *edit);
#define cleanup_file_edit __attribute__((cleanup(file_edit_close)))

/* Reads up to 16 MiB into `text`, with the privileges of `user` unless that is NULL. */
const char *file_edit_read(struct file_edit *edit, const struct privileges *user);

/* Replaces the file durably, and sets *has_changed, unless it has that text already. */
const char *file_edit_commit(const struct file_edit *edit, const char *text, bool *has_changed);

#endif
