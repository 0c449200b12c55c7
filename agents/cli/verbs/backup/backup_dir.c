// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * A backup is named CLUSTER-RESOURCE-TIME-COUNTkeys-ID.rdb. The ID separates clusters that have the
 * same name. The key count lets retention compare backups without reading them.
 *
 * All access is relative to the directory's descriptor, and no link in it is followed.
 */
#include "agents/cli/verbs/backup/backup_dir.h"

#include "lib/base/file.h"
#include "lib/base/untrusted.h"
#include "lib/corosync/nodes.h"
#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>

#define UNFINISHED      "unfinished.rdb"
#define TIME_FORMAT     "%Y-%m-%dT%H-%M-%SZ"
#define DIRECTORY_FLAGS (O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC)
constexpr int RANDOM_DIGITS = 16;

struct backup_file {
    const char *name;
    int64_t keys, size;
};

/* ---- Names ---- */

static uint32_t hash_of(const char *text)
{
    uint32_t hash = 2166136261U; /* This is FNV-1a. */

    for (; *text; text++)
        hash = (hash ^ (unsigned char)*text) * 16777619U;
    return hash;
}

static const char *choose_names(struct backup_dir *dir, const char *resource)
{
    cleanup_free char *cluster = nullptr, *identity = nullptr;
    int rc = nodes_read_cluster_identity(&cluster, &identity);
    char *prefix;

    if (rc)
        return text_format("the cluster's name cannot be read from corosync: %s", strerror(-rc));
    prefix = xasprintf("%.64s-%s-", cluster ? cluster : "cluster", resource);
    for (char *c = prefix; *c; c++) {
        bool is_plain = isalnum((unsigned char)*c) || (c > prefix && strchr("-.", *c));

        if (!is_plain)
            *c = '_';
    }
    dir->prefix = text_own(prefix);
    dir->suffix =
        text_format("keys-%08" PRIx32 ".rdb", hash_of(text_format("%s %s", identity, resource)));
    return nullptr;
}

/* Returns the key count if this is the name of one of this resource's backups, and -1 if not. */
static int64_t parse_name(const struct backup_dir *dir, const char *name)
{
    struct tm time = {};
    const char *count;
    char *end;
    int64_t keys;

    if (!str_starts(name, dir->prefix))
        return -1;
    count = strptime(name + strlen(dir->prefix), TIME_FORMAT "-", &time);
    if (!count || !isdigit((unsigned char)*count))
        return -1;
    keys = strtoll(count, &end, 10);
    return str_eq(end, dir->suffix) ? keys : -1;
}

static int compare_descending(const void *a, const void *b)
{
    return strcmp(*(char *const *)b, *(char *const *)a);
}

/* Lists the names that begin with `prefix`. For backups, the newest comes first. */
static struct strlist list_names(const struct backup_dir *dir, const char *prefix)
{
    cleanup_closedir DIR *listing = opendir(text_format("/proc/self/fd/%d", dir->fd));
    struct strlist names = {};
    const struct dirent *entry;

    while (listing && (entry = readdir(listing))) {
        if (str_starts(entry->d_name, prefix))
            strlist_add(&names, xstrdup(entry->d_name));
    }
    if (names.count)
        qsort((void *)names.item, names.count, sizeof(*names.item), compare_descending);
    return names;
}

/* ---- The unfinished file ---- */

static void remove_work_directory(const struct backup_dir *dir, const char *name)
{
    cleanup_close int work = openat(dir->fd, name, DIRECTORY_FLAGS);

    if (work >= 0)
        (void)unlinkat(work, UNFINISHED, 0);
    (void)unlinkat(dir->fd, name, AT_REMOVEDIR);
}

/*
 * Creates the backup file in a private subdirectory. The checker runs as Redis's user and reads the
 * file through a descriptor, so the file has to be readable. The private directory keeps everybody
 * else away from it.
 */
static int create_file(struct backup_dir *dir)
{
    struct stat work, file;

    if (mkdirat(dir->fd, dir->work_name, 0700) < 0)
        return -errno;
    dir->work = openat(dir->fd, dir->work_name, DIRECTORY_FLAGS);
    if (dir->work < 0)
        return -errno;
    dir->file = openat(dir->work, UNFINISHED, O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (dir->file < 0 || fstat(dir->work, &work) < 0 || fstat(dir->file, &file) < 0)
        return -errno;
    /* The owner of the backup directory may have replaced the subdirectory with another one. */
    if (work.st_uid != file.st_uid)
        return -EPERM;
    if (work.st_mode & 077) /* Some file systems have fixed permissions. */
        return file.st_mode & 077 ? 0 : -EPERM;
    return fchmod(dir->file, 0644) < 0 ? -errno : 0;
}

const char *backup_dir_open(struct backup_dir *dir, const char *path, const struct facts *facts)
{
    cleanup_strlist struct strlist leftovers = {};
    char random[RANDOM_DIGITS + 1] = "";
    const char *problem, *work_prefix;
    int rc;

    *dir = (struct backup_dir){.fd = -1, .file = -1, .work = -1};
    problem = choose_names(dir, facts->resource);
    if (problem)
        return problem;
    dir->fd = untrusted_open_directory(path);
    if (dir->fd == -EPERM)
        return text_format("%s is not permitted, or leads through another user's symbolic link",
                           path);
    if (dir->fd < 0)
        return text_format("%s: %s", path, strerror(-dir->fd));
    work_prefix = text_format(".%s%08" PRIx32 ".part-", dir->prefix,
                              hash_of(text_format("%s %s", dir->suffix, facts->here)));
    leftovers = list_names(dir, work_prefix);
    for (size_t i = 0; i < leftovers.count; i++)
        remove_work_directory(dir, leftovers.item[i]);
    rc = random_hex(random, sizeof(random));
    dir->work_name = text_format("%s%s", work_prefix, random);
    if (!rc)
        rc = create_file(dir);
    return rc ? text_format("no file can be created in %s: %s", path, strerror(-rc)) : nullptr;
}

int backup_dir_publish(struct backup_dir *dir, const struct rdb_summary *summary, bool is_rebuilt)
{
    time_t saved = (time_t)summary->saved_s;
    struct tm utc = {};
    struct stat work;
    char time[32] = "";

    gmtime_r(&saved, &utc);
    (void)strftime(time, sizeof(time), TIME_FORMAT, &utc);
    dir->name = text_format("%s%s%s-%" PRId64 "%s", dir->prefix, is_rebuilt ? "until-" : "", time,
                            summary->keys, dir->suffix);
    if (fstat(dir->work, &work) < 0)
        return -errno;
    if (!(work.st_mode & 077) && fchmod(dir->file, 0600) < 0)
        return -errno;
    if (fsync(dir->file) < 0 || renameat(dir->work, UNFINISHED, dir->fd, dir->name) < 0)
        return -errno;
    return fsync(dir->fd) < 0 ? -errno : 0;
}

void backup_dir_close(struct backup_dir *dir)
{
    cleanup_closep(&dir->file);
    cleanup_closep(&dir->work);
    if (dir->work_name)
        remove_work_directory(dir, dir->work_name);
    cleanup_closep(&dir->fd);
}

/* ---- Retention ---- */

/*
 * Lists the existing backups and returns their number. Only regular files with the same owner as
 * the new backup count, so no other user can plant one.
 */
static size_t find_backups(const struct backup_dir *dir, const struct strlist *names,
                           struct backup_file *files)
{
    struct stat own, status;
    size_t count = 0;

    if (fstat(dir->file, &own) < 0)
        return 0;
    for (size_t i = 0; i < names->count; i++) {
        const char *name = names->item[i];
        int64_t keys = parse_name(dir, name);

        if (keys < 0 || fstatat(dir->fd, name, &status, AT_SYMLINK_NOFOLLOW) < 0)
            continue;
        if (S_ISREG(status.st_mode) && status.st_uid == own.st_uid)
            files[count++] = (struct backup_file){name, keys, status.st_size};
    }
    return count;
}

static bool can_replace(const struct backup_file *newer, const struct backup_file *older)
{
    return newer->keys >= older->keys - newer->keys && newer->size >= older->size - newer->size;
}

struct retention backup_dir_prune(const struct backup_dir *dir, size_t keep)
{
    cleanup_strlist struct strlist names = list_names(dir, dir->prefix);
    cleanup_free struct backup_file *files = xcalloc(names.count + 1, sizeof(*files));
    size_t count = find_backups(dir, &names, files), remaining = 0;
    struct retention result = {};

    /* The files that remain move to the front, because only they can replace an older one. */
    for (size_t i = 0; i < count; i++) {
        size_t replacements = 0;

        for (size_t newer = 0; newer < remaining; newer++)
            replacements += can_replace(&files[newer], &files[i]);
        if (replacements < keep || str_eq(files[i].name, dir->name)) {
            result.spared += remaining >= keep && replacements < keep;
            files[remaining++] = files[i];
        } else if (unlinkat(dir->fd, files[i].name, 0) == 0) {
            result.deleted++;
        } else {
            result.failed += errno != ENOENT;
        }
    }
    return result;
}
