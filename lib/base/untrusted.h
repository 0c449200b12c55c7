// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Opens paths that root names on a command line, but that may lead through other users'
 * directories. Each path is resolved once, one component at a time, so that no other user can
 * redirect root with a link.
 */
#ifndef RHA_LIB_BASE_UNTRUSTED_H
#define RHA_LIB_BASE_UNTRUSTED_H

/*
 * Opens a directory and creates missing components with mode 0700. Returns a descriptor that the
 * caller closes, -EPERM if the path contains another user's symbolic link, or another -errno.
 */
[[nodiscard]] int untrusted_open_directory(const char *path);

/*
 * Opens a regular file for reading. Another user's symbolic link, or a hard link in another user's
 * directory, is followed with that user's privileges. Returns a descriptor that the caller closes,
 * -EINVAL if the path is not a regular file, or another -errno.
 */
[[nodiscard]] int untrusted_open_file(const char *path);

/*
 * Returns 0 if only root can change or replace an existing file or directory, by any of the
 * directories and symbolic links that lead to it. In a sticky directory such as /tmp, others cannot
 * replace what is root's. Otherwise returns -EPERM and sets *component to the first path that
 * another user controls, which the caller frees, or returns another -errno.
 */
[[nodiscard]] int untrusted_find_component(const char *path, char **component);

#endif
