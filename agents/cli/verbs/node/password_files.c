// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Every file is replaced atomically, and keeps its owner and permissions. The directory of
 * redis.conf usually belongs to Redis's user, so no link is followed, and that file is read with
 * that user's privileges.
 */
#include "agents/cli/verbs/node/password.h"

#include "lib/base/fields.h"
#include "lib/base/untrusted.h"
#include "lib/redis/conf_password.h"
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/xattr.h>

#define DEFAULT_AUTH_FILE PASSWORD_DIRECTORY "/auth"
#define CHANGE_FILE       PASSWORD_DIRECTORY "/password-change"
#define TEXT_MAX          (16 << 20)
#define XATTR_MAX         4096
#define OWN_USERS                                                                                  \
    "the cluster has an ACL file or logs in with ACL users of its own. See \"Change a user's "     \
    "password\" in docs/how-to/acl-users.md"

static const struct field change_fields[] = {
    FIELD("old", struct password_change, old, .is_required = true, .is_verbatim = true),
    FIELD("new", struct password_change, new, .is_required = true, .is_verbatim = true),
    {0},
};

/* ---- Replacing one file ---- */

struct edit {
    const char *path, *name;
    int directory, fd; /* `fd` is -1 if the file does not exist yet. */
    struct stat status;
    char *text;
};

static void edit_close(struct edit *edit)
{
    cleanup_closep(&edit->directory);
    cleanup_closep(&edit->fd);
    secret_free(edit->text);
}
#define cleanup_edit __attribute__((cleanup(edit_close)))

/* `path` must be absolute, and its directory must exist. */
static struct edit edit_begin(const char *path)
{
    const char *name = strrchr(path, '/') + 1;
    int directory = untrusted_open_directory(text_format("%.*s", (int)(name - path), path));

    return (struct edit){
        .path = path, .name = name, .directory = directory, .fd = -1, .status.st_mode = 0600};
}

static const char *edit_read(struct edit *edit, const struct privileges *user)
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
    return rc ? text_format("cannot read %s: %s", edit->path, strerror(-rc)) : NULL;
}

/* Returns false with errno set. The directory's default ACL must not admit further readers. */
static bool copy_permissions(const struct edit *edit, int fd)
{
    static const char *const names[] = {"system.posix_acl_access", "security.selinux"};
    char value[XATTR_MAX];

    (void)fremovexattr(fd, names[0]);
    if (fchown(fd, edit->status.st_uid, edit->status.st_gid) < 0)
        return false;
    for (size_t i = 0; edit->fd >= 0 && i < ARRAY_SIZE(names); i++) {
        ssize_t size = fgetxattr(edit->fd, names[i], value, sizeof(value));

        if (size > 0 && fsetxattr(fd, names[i], value, (size_t)size, 0) < 0 && errno != ENOTSUP)
            return false;
    }
    return fchmod(fd, edit->status.st_mode & 0666) == 0;
}

/* Returns false with errno set. */
static bool write_copy(const struct edit *edit, const char *name, const char *text)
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
static const char *edit_commit(struct password_run *run, const struct edit *edit, const char *text)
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
        run->has_changed = true;
    }
    if (fsync(edit->directory) < 0)
        return text_format("cannot sync %s: %s", edit->path, strerror(errno));
    return NULL;
}

/* ---- Reading ---- */

static void add_in_use(struct password_run *run, const char *password)
{
    if (password && !strlist_contains(&run->in_use, password))
        strlist_add(&run->in_use, xstrdup(password));
}

static void require_replaceable(struct password_run *run, const char *path,
                                const struct privileges *user)
{
    cleanup_edit struct edit edit = edit_begin(path);

    if (!run->obstacle)
        run->obstacle = edit_read(&edit, user);
}

static void read_config(struct password_run *run)
{
    static const char *const keys[] = {"requirepass", "masterauth", "user"};
    const struct redis_server *server = &run->node.server;
    const struct redis_conf *conf = server->conf;

    run->has_config = conf && !redis_conf_is_passwordless(conf);
    if (!run->has_config && !run->node.self->has_redis)
        return;
    if (!conf) {
        run->obstacle = server->conf_problem ? server->conf_problem : "this node has no redis.conf";
        return;
    }
    add_in_use(run, redis_conf_default_password(conf));
    if (redis_conf_value(conf, "aclfile") || redis_conf_value(conf, "masteruser")) {
        run->obstacle = OWN_USERS;
        return;
    }
    add_in_use(run, redis_conf_value(conf, "masterauth"));
    for (size_t i = 0; i < ARRAY_SIZE(keys); i++) {
        if (redis_conf_is_included(conf, keys[i]))
            run->obstacle = text_format("`%s` is in an included file; expected it in %s itself",
                                        keys[i], server->config);
    }
    if (!run->has_config)
        run->obstacle = text_format("%s sets no password that could be changed", server->config);
    require_replaceable(run, server->config, &server->privileges);
}

static const char *read_auth_file(struct password_run *run, const char *path)
{
    __attribute__((cleanup(credentials_clear))) struct credentials file = {0};
    cleanup_free char *problem = NULL;
    int rc;

    if (!path || strlist_contains(&run->auth_files, path))
        return NULL;
    rc = credentials_read(path, &file, &problem);
    if (rc)
        return rc == -ENOENT ? NULL : text_own(steal_pointer(&problem));
    strlist_add(&run->auth_files, xstrdup(path));
    add_in_use(run, file.password);
    add_in_use(run, file.replication_password);
    if (file.username || file.replication_username)
        run->obstacle = OWN_USERS;
    if (file.sentinel_password && (strlist_contains(&run->in_use, file.sentinel_password) ||
                                   str_eq(file.sentinel_password, run->given)))
        run->obstacle = text_format("sentinel_password in %s is the same as a Redis password, and "
                                    "would outlive it. Change that line first",
                                    path);
    require_replaceable(run, path, NULL);
    return NULL;
}

static const char *read_change(struct password_run *run)
{
    cleanup_secret char *text = NULL;
    int rc = file_read(CHANGE_FILE, TEXT_MAX, &text);

    if (rc == -ENOENT)
        return NULL;
    if (!rc)
        rc = fields_parse(text, change_fields, &run->change);
    return rc ? text_format("cannot read " CHANGE_FILE ": %s", strerror(-rc)) : NULL;
}

const char *password_read_files(struct password_run *run)
{
    const char *const paths[] = {run->node.redis_params.auth_file,
                                 run->node.sentinel_params.auth_file, DEFAULT_AUTH_FILE};
    const char *problem = NULL;

    read_config(run);
    for (size_t i = 0; !problem && i < ARRAY_SIZE(paths); i++)
        problem = read_auth_file(run, paths[i]);
    return problem ? problem : read_change(run);
}

/* ---- Writing ---- */

const char *password_write_change(struct password_run *run, const char *old, const char *new)
{
    cleanup_edit struct edit edit = edit_begin(CHANGE_FILE);
    struct password_change change = {xstrdup(old), xstrdup(new)};
    cleanup_secret char *line = fields_format(change_fields, &change);
    cleanup_secret char *text = xasprintf("%s\n", line);

    fields_free(change_fields, &run->change);
    run->change = change;
    if (change.old)
        return edit_commit(run, &edit, text);
    run->has_changed = true;
    if (unlinkat(edit.directory, edit.name, 0) < 0 || fsync(edit.directory) < 0)
        return text_format("cannot delete " CHANGE_FILE ": %s", strerror(errno));
    return NULL;
}

const char *password_write_config(struct password_run *run, const char *own,
                                  const struct strlist *rules)
{
    const struct redis_server *server = &run->node.server;
    cleanup_edit struct edit edit = edit_begin(server->config);
    cleanup_secret char *text = NULL;
    const char *problem = edit_read(&edit, &server->privileges);

    if (problem)
        return problem;
    text = redis_conf_with_passwords(edit.text, server->conf, own, rules);
    return edit_commit(run, &edit, text);
}

static const char *write_auth_file(struct password_run *run, const char *path)
{
    cleanup_edit struct edit edit = edit_begin(path);
    cleanup_secret char *text = NULL;
    const char *problem = edit_read(&edit, NULL);

    if (problem)
        return problem;
    /* The file may have been swapped since credentials_read() checked this. */
    if (edit.status.st_uid != 0 || (edit.status.st_mode & 077))
        return text_format("other users than root can access %s", path);
    text = credentials_with_password(edit.text, run->given);
    return edit_commit(run, &edit, text);
}

const char *password_write_auth_files(struct password_run *run)
{
    const char *problem = NULL;

    for (size_t i = 0; !problem && i < run->auth_files.count; i++)
        problem = write_auth_file(run, run->auth_files.item[i]);
    return problem;
}
