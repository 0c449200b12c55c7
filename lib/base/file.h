// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Files and directories, by path.
 */
#ifndef RHA_LIB_BASE_FILE_H
#define RHA_LIB_BASE_FILE_H

#include "lib/base/fd.h"
#include <dirent.h>
#include <stdint.h>
#include <stdio.h>
#include <sys/types.h>

static inline void cleanup_fclosep(FILE **f)
{
    if (*f)
        fclose(*f);
}

static inline void cleanup_closedirp(DIR **dir)
{
    if (*dir)
        closedir(*dir);
}

/* These attributes close a stream or a directory when its variable goes out of scope. */
#define cleanup_fclose   __attribute__((cleanup(cleanup_fclosep)))
#define cleanup_closedir __attribute__((cleanup(cleanup_closedirp)))

/*
 * Reads a regular file into a NUL-terminated string, which the caller frees. Returns 0 on success,
 * -EFBIG if the file is larger than `limit` bytes, or another negative errno value.
 */
[[nodiscard]] int file_read(const char *path, size_t limit, char **text);
/* Does the same for a file that may have NUL bytes, and sets *length unless that is NULL. */
[[nodiscard]] int file_read_bytes(const char *path, size_t limit, char **bytes, size_t *length);
/*
 * Replaces a file atomically: a reader sees either the old or the new contents, even after a power
 * failure. Returns 0 or a negative errno value.
 */
[[nodiscard]] int file_write_atomic(const char *path, const char *text, mode_t mode);
[[nodiscard]] int file_write_bytes(const char *path, const void *bytes, size_t length, mode_t mode);
/* Does the same without waiting for the disk, so a power failure may leave the file empty. */
[[nodiscard]] int file_write_unsynced(const char *path, const char *text, mode_t mode);
/* Removes a file if it exists. Returns 0 or a negative errno value. */
[[nodiscard]] int file_remove(const char *path);
/*
 * Creates a directory and any missing parents with the given mode. Existing directories are not
 * changed. Returns 0 or a negative errno value.
 */
[[nodiscard]] int dir_make(const char *path, mode_t mode);

/*
 * Writes a byte to a nameless file in the directory, without waiting for the disk. Returns -EIO,
 * -EROFS or -ENOSPC if the file system fails in that way, and otherwise 0.
 */
[[nodiscard]] int dir_test_storage(const char *path);
/*
 * Returns the wall-clock milliseconds since a file was last written or renamed, or INT64_MAX if it
 * does not exist.
 */
int64_t file_age_ms(const char *path);
/*
 * Returns the line "PATH INODE MTIME SIZE", which changes whenever the file does. The numbers are 0
 * if the file does not exist. The caller frees the line.
 */
char *file_stamp(const char *path);
/*
 * Returns true if both paths refer to the same file or directory, for example through a link or
 * mount.
 */
bool file_is_same(const char *a, const char *b);
/*
 * Returns true if `path`, which may be NULL, is a regular file that the current user may execute.
 */
bool file_is_program(const char *path);

#endif
