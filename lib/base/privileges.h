// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The rights by which a thread of root opens files. A file that a user can write may be a link to
 * one that he cannot read. With his rights the kernel refuses it, whatever the path.
 */
#ifndef RHA_LIB_BASE_PRIVILEGES_H
#define RHA_LIB_BASE_PRIVILEGES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#define PRIVILEGES_MAX_GROUPS 64

struct privileges {
    uid_t uid;
    gid_t gid;
    size_t count; /* of groups */
    gid_t groups[PRIVILEGES_MAX_GROUPS];
};

/* Those of nobody if there is no such user. May ask a directory service, so a recurring monitor
 * must not call it. */
struct privileges privileges_of_user(const char *user);

/* Keeps them in a file. Both: 0 or -errno. Loading: -EINVAL: the file is not understood. */
int privileges_save(const char *path, const struct privileges *privileges);
int privileges_load(const char *path, struct privileges *privileges);

/*
 * `cleanup_privileges struct rights before = privileges_assume(&theirs);`: from here to the end of
 * the scope this thread opens files, and connects to unix sockets, with those rights. What it makes
 * belongs to that user. NULL changes nothing, and neither does a process that is not root's.
 */
struct privileges privileges_assume(const struct privileges *privileges);
void privileges_restore(const struct privileges *before);
#define cleanup_privileges __attribute__((cleanup(privileges_restore), unused))

/*
 * Returns the milliseconds since the latest change of any of these files, or INT64_MAX if none
 * exists. Paths that are NULL are skipped. The files are accessed with the privileges of `user`.
 */
int64_t files_youngest_ms(const char *const *paths, size_t count, const struct privileges *user);

/*
 * Returns true if only root can change what an absolute path refers to: it contains no symbolic
 * link, and every directory above its last component is root's and writable by nobody else.
 */
bool path_is_root_controlled(const char *path);

/* Passwords are in our memory and in that of servers: neither this process nor what it starts
 * leaves a core file. */
void disable_core_dumps(void);

#endif
