// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The rights by which a thread of root opens files. A file that a user can write may be a link to
 * one that he cannot read. With his rights the kernel refuses it, whatever the path.
 */
#ifndef RHA_LIB_BASE_RIGHTS_H
#define RHA_LIB_BASE_RIGHTS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#define RIGHTS_GROUPS 64

struct rights {
    uid_t uid;
    gid_t gid;
    size_t count; /* of groups */
    gid_t groups[RIGHTS_GROUPS];
};

/* Those of nobody if there is no such user. May ask a directory service, so a recurring monitor
 * must not call it. */
struct rights rights_of(const char *user);

/* Keeps them in a file. Both: 0 or -errno. Loading: -EINVAL: the file is not understood. */
int rights_save(const char *path, const struct rights *rights);
int rights_load(const char *path, struct rights *rights);

/*
 * `cleanup_rights struct rights before = rights_take(&theirs);`: from here to the end of the scope
 * this thread opens files, and connects to unix sockets, with those rights. What it makes belongs
 * to that user. NULL changes nothing, and neither does a process that is not root's.
 */
struct rights rights_take(const struct rights *rights);
void rights_return(const struct rights *before);
#define cleanup_rights __attribute__((cleanup(rights_return), unused))

/*
 * Returns the milliseconds since the latest change of any of these files, or INT64_MAX if none
 * exists. Paths that are NULL are skipped. The files are accessed with the privileges of `user`.
 */
int64_t files_youngest_ms(const char *const *paths, size_t count, const struct rights *user);

/*
 * Returns true if only root can change what an absolute path refers to: it contains no symbolic
 * link, and every directory above its last component is root's and writable by nobody else.
 */
bool path_is_root_controlled(const char *path);

/* Passwords are in our memory and in that of servers: neither this process nor what it starts
 * leaves a core file. */
void rights_leave_no_core(void);

#endif
