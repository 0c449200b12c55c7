// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The directory of redis.conf usually belongs to Redis's user, so no link is followed.
 */
#include "lib/ha/scratch/file_edit.h"

#include "lib/base/file.h"
#include "lib/base/untrusted.h"
#include "lib/ha/text/format.h"
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/xattr.h>

constexpr int TEXT_MAX = 16 << 20;
constexpr int XATTR_MAX = 4096;

void file_edit_close(struct file_edit *edit)
{
    cleanup_closep(&edit->directory);
    cleanup_closep(&edit->fd);
    secret_free(edit->text);
}

struct file_edit file_edit_begin(const char *path)
{
    const char *name = strrchr(path, '/') + 1;
    int directory = untrusted_open_directory(text_format("%.*s", (int)(name - path), path));

    return (struct file_edit){
        .path = path, .name = name, .directory = directory, .fd = -1, .status.st_mode = 0600};
}

const char *file_edit_read(struct file_edit *edit, const struct privileges *user)
{
    cleanup_privileges struct privileges before = privileges_assume(user);
    int rc;

    if (edit->directory < 0)
        return text_format("cannot open the directory of %s: %s", edit->path,
                           strerror(-edit->directory));
    edit->fd = openat(edit->directory, edit->name,
                      O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_NOCTTY | O_CLOEXEC);
    if (edit->fd < 0 && errno == ELOOP)
        return text_format("%s is a symbolic link; expected a regular file", edit->path);
    if (edit->fd < 0 || fstat(edit->fd, &edit->status) < 0)
        return text_format("cannot read %s: %s", edit->path, strerror(errno));
    if (!S_ISREG(edit->status.st_mode) || edit->status.st_nlink != 1)
        return text_format("%s is not a regular file with a single hard link", edit->path);
    rc = file_read(text_format("/proc/self/fd/%d", edit->fd), TEXT_MAX, &edit->text);
    if (rc)
        return text_format("cannot read %s: %s", edit->path, strerror(-rc));
    /* An edit would drop the rest of the file, and Redis might well start without it. */
    if ((off_t)strlen(edit->text) < edit->status.st_size)
        return text_format("%s has a NUL byte at offset %zu; expected text", edit->path,
                           strlen(edit->text));
    return nullptr;
}

/*
 * Returns false with errno set. The directory's default ACL must not admit further readers. The
 * owner comes last, because a child of redis-watch may not change the mode of another's file.
 */
static bool copy_permissions(const struct file_edit *edit, int fd)
{
    static const char *const names[] = {"system.posix_acl_access", "security.selinux"};
    char value[XATTR_MAX];

    (void)fremovexattr(fd, names[0]);
    if (fchown(fd, (uid_t)-1, edit->status.st_gid) < 0)
        return false;
    for (size_t i = 0; edit->fd >= 0 && i < ARRAY_SIZE(names); i++) {
        ssize_t size = fgetxattr(edit->fd, names[i], value, sizeof(value));

        if (size > 0 && fsetxattr(fd, names[i], value, (size_t)size, 0) < 0 && errno != ENOTSUP)
            return false;
    }
    return fchmod(fd, edit->status.st_mode & 0777) == 0 &&
           fchown(fd, edit->status.st_uid, (gid_t)-1) == 0;
}

/* Returns false with errno set. */
static bool write_copy(const struct file_edit *edit, const char *name, const char *text)
{
    cleanup_close int fd =
        openat(edit->directory, name, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);

    if (fd < 0)
        return false;
    errno = ENOSPC; /* A short write does not set errno. */
    if (write(fd, text, strlen(text)) != (ssize_t)strlen(text))
        return false;
    return copy_permissions(edit, fd) && fsync(fd) == 0;
}

/* The copy has a fixed name, so that the next run deletes what a killed one has left. */
const char *file_edit_commit(const struct file_edit *edit, const char *text, bool *has_changed)
{
    const char *copy = text_format(".%s.redis-ha", edit->name);

    (void)unlinkat(edit->directory, copy, 0);
    if (!str_eq(text, edit->text)) {
        if (!write_copy(edit, copy, text) ||
            renameat(edit->directory, copy, edit->directory, edit->name) < 0) {
            const char *problem = text_format("cannot write %s: %s", edit->path, strerror(errno));

            (void)unlinkat(edit->directory, copy, 0);
            return problem;
        }
        *has_changed = true;
    }
    if (fsync(edit->directory) < 0)
        return text_format("cannot sync %s: %s", edit->path, strerror(errno));
    return nullptr;
}
