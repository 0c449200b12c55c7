// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Linux keeps separate per-thread IDs for file system access (setfsuid(2)). Supplementary groups
 * are set with the raw system call, because the C library's wrapper would change them for all
 * threads.
 */
#include "lib/base/privileges.h"

#include "lib/base/fields.h"
#include "lib/base/file.h"
#include "lib/base/memory.h"
#include <errno.h>
#include <grp.h>
#include <libgen.h>
#include <pwd.h>
#include <string.h>
#include <sys/fsuid.h>
#include <sys/param.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/syscall.h>

constexpr int FILE_SIZE_MAX = 2048;

#ifdef SYS_setgroups32 /* On these architectures SYS_setgroups takes 16-bit IDs. */
#define SET_GROUPS SYS_setgroups32
#else
#define SET_GROUPS SYS_setgroups
#endif

struct privileges privileges_of_user(const char *user)
{
    const struct passwd *pw = getpwnam(user);
    struct privileges privileges = {.uid = NOBODY_ID, .gid = NOBODY_ID};
    int count = PRIVILEGES_MAX_GROUPS;

    if (!pw)
        return privileges;
    privileges.uid = pw->pw_uid;
    privileges.gid = pw->pw_gid;
    if (getgrouplist(user, pw->pw_gid, privileges.groups, &count) < 0) /* The list was truncated. */
        count = PRIVILEGES_MAX_GROUPS;
    privileges.count = (size_t)count;
    return privileges;
}

static const struct field privileges_fields[] = {
    FIELD("uid", struct privileges, uid, .is_required = true),
    FIELD("gid", struct privileges, gid, .is_required = true),
    FIELD_LIST("group", struct privileges, groups, count),
    {},
};

int privileges_save(const char *path, const struct privileges *privileges)
{
    cleanup_free char *text = fields_format(privileges_fields, privileges);

    return file_write_atomic(path, text, 0600);
}

int privileges_load(const char *path, struct privileges *privileges)
{
    cleanup_free char *text = nullptr;
    int rc = file_read(path, FILE_SIZE_MAX, &text);

    *privileges = (struct privileges){.uid = NOBODY_ID, .gid = NOBODY_ID};
    if (rc)
        return rc;
    return fields_parse(text, privileges_fields, privileges) ? -EINVAL : 0;
}

/*
 * Returns the file system user ID. setfsuid() and setfsgid() return the previous ID, and an invalid
 * argument changes nothing.
 */
static uid_t current_fsuid(void)
{
    return (uid_t)setfsuid((uid_t)-1);
}

static gid_t current_fsgid(void)
{
    return (gid_t)setfsgid((gid_t)-1);
}

/* Aborts on failure, because it is not safe to continue with a mix of two users' privileges. */
static void apply(const struct privileges *privileges)
{
    if (syscall(SET_GROUPS, privileges->count, privileges->groups) < 0)
        abort();
    setfsgid(privileges->gid);
    setfsuid(privileges->uid);
    if (current_fsgid() != privileges->gid || current_fsuid() != privileges->uid)
        abort();
}

struct privileges privileges_assume(const struct privileges *privileges)
{
    struct privileges previous = {.uid = current_fsuid(), .gid = current_fsgid()};
    int count = getgroups(PRIVILEGES_MAX_GROUPS, previous.groups);

    previous.count = count > 0 ? (size_t)count : 0;
    if (privileges)
        privileges_restore(privileges);
    return previous;
}

void privileges_restore(const struct privileges *previous)
{
    if (geteuid() == 0 && current_fsuid() != previous->uid)
        apply(previous);
}

int64_t files_min_age_ms(const char *const *paths, size_t count, const struct privileges *user)
{
    cleanup_privileges struct privileges previous = privileges_assume(user);
    int64_t youngest_ms = INT64_MAX;

    for (size_t i = 0; i < count; i++)
        if (paths[i])
            youngest_ms = MIN(youngest_ms, file_age_ms(paths[i]));
    return youngest_ms;
}

bool path_is_root_controlled(const char *path)
{
    cleanup_free char *copy = xstrdup(path);
    char *directory = copy;
    struct stat status;

    if (*path != '/' || lstat(path, &status) < 0 || S_ISLNK(status.st_mode))
        return false;
    do {
        directory = dirname(directory);
        if (lstat(directory, &status) < 0 || !S_ISDIR(status.st_mode))
            return false;
        if (status.st_uid != 0 || status.st_mode & (S_IWGRP | S_IWOTH))
            return false;
    } while (directory[strspn(directory, "/")]);
    return true;
}

/*
 * A limit of 1 also keeps the kernel from piping the core dump to a handler program; see core(5).
 */
void disable_core_dumps(void)
{
    struct rlimit limit;

    if (getrlimit(RLIMIT_CORE, &limit) == 0) {
        limit.rlim_cur = limit.rlim_max < 1 ? 0 : 1;
        (void)setrlimit(RLIMIT_CORE, &limit);
    }
}
