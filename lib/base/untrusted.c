// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Resolves a path with O_PATH descriptors, so that the component that was examined is the one that
 * is used.
 */
#include "lib/base/untrusted.h"

#include "lib/base/fd.h"
#include "lib/base/privileges.h"
#include "lib/base/str.h"
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <pwd.h>
#include <string.h>
#include <sys/stat.h>

constexpr int LINKS_MAX = 40;
#define READ_FLAGS (O_RDONLY | O_CLOEXEC | O_NONBLOCK | O_NOCTTY)

struct walk {
    int fd;            /* The last component that was resolved. */
    char *rest;        /* The part of the path that is not resolved yet. */
    int links;         /* The number of symbolic links that were followed. */
    uid_t parent_user; /* The owner of the directory that contains `fd`. */
    bool is_blocked;   /* `rest` begins with a symbolic link of `link_user`. */
    uid_t link_user;
};

static void walk_close(struct walk *walk)
{
    cleanup_closep(&walk->fd);
    free(walk->rest);
}

static bool is_trusted(uid_t user)
{
    return user == 0 || user == geteuid();
}

/* Continues the walk at `path` and takes ownership of it. */
static int walk_continue_at(struct walk *walk, char *path)
{
    free(walk->rest);
    walk->rest = path;
    if (walk->fd >= 0 && *path != '/')
        return 0;
    cleanup_closep(&walk->fd);
    walk->fd = open(*path == '/' ? "/" : ".", O_PATH | O_DIRECTORY | O_CLOEXEC);
    return walk->fd < 0 ? -errno : 0;
}

static int walk_follow_link(struct walk *walk, int link, const char *after)
{
    char target[PATH_MAX] = "";

    if (++walk->links > LINKS_MAX)
        return -ELOOP;
    if (readlinkat(link, "", target, sizeof(target) - 1) < 0)
        return -errno;
    return walk_continue_at(walk, xasprintf("%s/%s", target, after));
}

static int open_component(int directory, const char *name, bool create)
{
    /* O_DIRECTORY triggers an automount. */
    int fd = openat(directory, name, O_PATH | O_NOFOLLOW | O_DIRECTORY | O_CLOEXEC);

    if (fd < 0 && errno == ENOTDIR)
        return openat(directory, name, O_PATH | O_NOFOLLOW | O_CLOEXEC);
    if (fd >= 0 || errno != ENOENT)
        return fd;
    if (!create)
        return -1;
    if (mkdirat(directory, name, 0700) < 0 && errno != EEXIST)
        return -1;
    return openat(directory, name, O_PATH | O_NOFOLLOW | O_CLOEXEC);
}

static int walk_step(struct walk *walk, bool create)
{
    const char *begin = walk->rest + strspn(walk->rest, "/");
    size_t length = strcspn(begin, "/");
    const char *after = begin + length + strspn(begin + length, "/");
    cleanup_free char *name = length ? xasprintf("%.*s", (int)length, begin) : xstrdup(".");
    cleanup_close int fd = open_component(walk->fd, name, create);
    struct stat parent, status;

    if (fd < 0 || fstat(fd, &status) < 0 || fstat(walk->fd, &parent) < 0)
        return -errno;
    if (S_ISLNK(status.st_mode) && is_trusted(status.st_uid))
        return walk_follow_link(walk, fd, after);
    if (S_ISLNK(status.st_mode)) {
        walk->is_blocked = true;
        walk->link_user = status.st_uid;
        return walk_continue_at(walk, xstrdup(begin));
    }
    close(walk->fd);
    walk->fd = fd;
    fd = -1;
    walk->parent_user = parent.st_uid;
    return walk_continue_at(walk, xstrdup(after));
}

/* Stops at the end of the path, or before the first symbolic link of another user. */
static int walk_path(struct walk *walk, const char *path, bool create)
{
    int rc;

    if (!*path)
        return -ENOENT;
    rc = walk_continue_at(walk, xstrdup(path));

    while (!rc && *walk->rest && !walk->is_blocked)
        rc = walk_step(walk, create);
    return rc;
}

int untrusted_open_directory(const char *path)
{
    __attribute__((cleanup(walk_close))) struct walk walk = {.fd = -1};
    int rc = walk_path(&walk, path, true);
    int fd;

    if (rc)
        return rc;
    if (walk.is_blocked)
        return -EPERM;
    fd = openat(walk.fd, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    return fd < 0 ? -errno : fd;
}

static int open_as(uid_t user, int directory, const char *path, int flags)
{
    const struct passwd *account = is_trusted(user) ? nullptr : getpwuid(user);
    cleanup_free char *name = xstrdup(account ? account->pw_name : "nobody");
    struct privileges privileges = privileges_of_user(name);
    cleanup_privileges struct privileges previous =
        privileges_assume(is_trusted(user) ? nullptr : &privileges);
    int fd = openat(directory, path, flags);

    return fd < 0 ? -errno : fd;
}

/* Opens the file behind an O_PATH descriptor for reading. */
static int reopen_as(uid_t user, int fd)
{
    cleanup_free char *path = xasprintf("/proc/self/fd/%d", fd);
    struct stat status;

    if (fstat(fd, &status) < 0)
        return -errno;
    if (!S_ISREG(status.st_mode))
        return -EINVAL;
    return open_as(user, AT_FDCWD, path, READ_FLAGS);
}

int untrusted_open_file(const char *path)
{
    __attribute__((cleanup(walk_close))) struct walk walk = {.fd = -1};
    int rc = walk_path(&walk, path, false);
    struct stat status;

    if (rc)
        return rc;
    if (walk.is_blocked) {
        cleanup_close int fd = open_as(walk.link_user, walk.fd, walk.rest, O_PATH | O_CLOEXEC);

        return fd < 0 ? fd : reopen_as(walk.link_user, fd);
    }
    if (fstat(walk.fd, &status) < 0)
        return -errno;
    /*
     * A file with a single link cannot be a planted hard link, so it is opened as root. A backup
     * that root wrote into another user's directory is readable in no other way.
     */
    return reopen_as(status.st_nlink == 1 ? 0 : walk.parent_user, walk.fd);
}

static bool is_controlled_by_others(const struct stat *status)
{
    bool is_sticky = S_ISDIR(status->st_mode) && status->st_mode & S_ISVTX;

    return status->st_uid != 0 || (status->st_mode & (S_IWGRP | S_IWOTH) && !is_sticky);
}

/* Returns the path of the last resolved component, or of the link that has blocked the walk. */
static char *walk_position(const struct walk *walk)
{
    cleanup_free char *descriptor = xasprintf("/proc/self/fd/%d", walk->fd);
    char path[PATH_MAX] = "";

    if (readlink(descriptor, path, sizeof(path) - 1) < 0)
        return xstrdup("a part of that path");
    if (!walk->is_blocked)
        return xstrdup(path);
    return xasprintf("%s/%.*s", str_eq(path, "/") ? "" : path, (int)strcspn(walk->rest, "/"),
                     walk->rest);
}

int untrusted_find_component(const char *path, char **component)
{
    __attribute__((cleanup(walk_close))) struct walk walk = {.fd = -1};
    int rc = walk_continue_at(&walk, xstrdup(path));

    for (; !rc; rc = walk_step(&walk, false)) {
        struct stat status;

        if (fstat(walk.fd, &status) < 0)
            return -errno;
        if (walk.is_blocked || is_controlled_by_others(&status)) {
            *component = walk_position(&walk);
            return -EPERM;
        }
        if (!*walk.rest)
            return 0;
    }
    return rc;
}
