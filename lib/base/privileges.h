// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Lets a thread that runs as root access files with another user's privileges. A file that a user
 * can write could be replaced by a link to a file that the user must not read. With that user's
 * privileges, the kernel denies such an access regardless of the path.
 */
#ifndef RHA_LIB_BASE_PRIVILEGES_H
#define RHA_LIB_BASE_PRIVILEGES_H

#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#define PRIVILEGES_MAX_GROUPS 64
#define NOBODY_ID             65534 /* The user and group ID of "nobody". */

struct privileges {
    uid_t uid;
    gid_t gid;
    size_t count; /* Number of supplementary groups. */
    gid_t groups[PRIVILEGES_MAX_GROUPS];
};

/*
 * Returns the privileges of a user, or those of "nobody" if the user does not exist. This may query
 * a directory service, so a recurring monitor must not call it.
 */
struct privileges privileges_of_user(const char *user);

/*
 * These functions save privileges to a file and load them again. They return 0 or a negative errno
 * value, which is -EINVAL if the file is malformed.
 */
[[nodiscard]] int privileges_save(const char *path, const struct privileges *privileges);
[[nodiscard]] int privileges_load(const char *path, struct privileges *privileges);

/*
 * Makes the calling thread open files and connect to Unix sockets with the given privileges. New
 * files are owned by that user. Returns the previous privileges, which are restored at the end of
 * the scope:
 *
 *     cleanup_privileges struct privileges previous = privileges_assume(&user);
 *
 * The call has no effect if `privileges` is NULL or the process does not run as root.
 */
struct privileges privileges_assume(const struct privileges *privileges);
void privileges_restore(const struct privileges *previous);
#define cleanup_privileges __attribute__((cleanup(privileges_restore), unused))

/*
 * Returns the milliseconds since the latest change of any of these files, or INT64_MAX if none
 * exists. Paths that are NULL are skipped. The files are accessed with the privileges of `user`.
 */
int64_t files_min_age_ms(const char *const *paths, size_t count, const struct privileges *user);

/*
 * Returns true if only root can change what an absolute path refers to: it contains no symbolic
 * link, and every directory above its last component is root's and writable by nobody else.
 */
bool path_is_root_controlled(const char *path);

/*
 * Disables core dumps for this process and its children, because agents and servers keep passwords
 * in memory.
 */
void disable_core_dumps(void);

#endif
