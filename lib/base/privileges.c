// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Opening files with a user's rights, the age of files, and no core
 * dumps. Linux has ids for files alone (setfsuid(2)), and keeps them for each thread. The C library
 * would change the groups of all threads, so the kernel is asked by itself.
 */
#include "lib/base/privileges.h"

#include "lib/base/util.h"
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

#define NOBODY   65534
#define FILE_MAX 1024

#ifdef SYS_setgroups32 /* the other one has groups of 16 bits there */
#define SET_GROUPS SYS_setgroups32
#else
#define SET_GROUPS SYS_setgroups
#endif

struct privileges privileges_of_user(const char *user)
{
    const struct passwd *pw = getpwnam(user);
    struct privileges privileges = {.uid = NOBODY, .gid = NOBODY};
    int count = PRIVILEGES_MAX_GROUPS;

    if (!pw)
        return privileges;
    privileges.uid = pw->pw_uid;
    privileges.gid = pw->pw_gid;
    if (getgrouplist(user, pw->pw_gid, privileges.groups, &count) < 0) /* he has more */
        count = PRIVILEGES_MAX_GROUPS;
    privileges.count = (size_t)count;
    return privileges;
}

int privileges_save(const char *path, const struct privileges *privileges)
{
    cleanup_free char *text = xasprintf("%u %u", privileges->uid, privileges->gid);

    for (size_t i = 0; i < privileges->count; i++) {
        cleanup_free char *before = text;

        text = xasprintf("%s %u", before, privileges->groups[i]);
    }
    return file_write_atomic(path, text, 0600);
}

int privileges_load(const char *path, struct privileges *privileges)
{
    cleanup_free char *text = NULL;
    int rc = file_read(path, FILE_MAX, &text), length = 0;

    *privileges = (struct privileges){.uid = NOBODY, .gid = NOBODY};
    if (rc)
        return rc;
    if (sscanf(text, "%u %u%n", &privileges->uid, &privileges->gid, &length) != 2)
        return -EINVAL;
    for (const char *at = text + length;
         privileges->count < PRIVILEGES_MAX_GROUPS &&
         sscanf(at, "%u%n", &privileges->groups[privileges->count], &length) == 1;
         at += length)
        privileges->count++;
    return 0;
}

static void apply(const struct privileges *privileges)
{
    bool failed = syscall(SET_GROUPS, privileges->count, privileges->groups) < 0;

    setfsgid(privileges->gid);
    setfsuid(privileges->uid);
    /* They return the ids of before, whether or not these have changed. */
    if (failed || (gid_t)setfsgid((gid_t)-1) != privileges->gid ||
        (uid_t)setfsuid((uid_t)-1) != privileges->uid)
        abort(); /* nothing works as it should with half of somebody's rights */
}

struct privileges privileges_assume(const struct privileges *privileges)
{
    struct privileges before = {.uid = (uid_t)setfsuid((uid_t)-1),
                                .gid = (gid_t)setfsgid((gid_t)-1)};
    int count = getgroups(PRIVILEGES_MAX_GROUPS, before.groups);

    before.count = count > 0 ? (size_t)count : 0;
    if (privileges)
        privileges_restore(privileges);
    return before;
}

void privileges_restore(const struct privileges *before)
{
    if (geteuid() == 0 && (uid_t)setfsuid((uid_t)-1) != before->uid)
        apply(before);
}

int64_t files_youngest_ms(const char *const *paths, size_t count, const struct privileges *user)
{
    cleanup_privileges struct privileges before = privileges_assume(user);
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

/* 1 also tells the kernel to start no program that would take the core (core(5)). */
void disable_core_dumps(void)
{
    struct rlimit limit;

    if (getrlimit(RLIMIT_CORE, &limit) == 0) {
        limit.rlim_cur = limit.rlim_max < 1 ? 0 : 1;
        (void)setrlimit(RLIMIT_CORE, &limit);
    }
}
