// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The files of `redis-ha restore`. The operator's file is opened once, and every later step uses a
 * private copy. The data directory is only accessed with the privileges of Redis's user.
 */
#include "agents/cli/verbs/backup/restore.h"

#include "lib/base/fd.h"
#include "lib/base/untrusted.h"
#include "lib/ha/redis_resource/data/data_settings.h"
#include "lib/ha/redis_resource/data/set_aside.h"
#include "lib/ha/scratch/aof_copy.h"
#include "lib/ha/scratch/omission.h"
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>

#define PREVIOUS_RDB "previous-primary.rdb"
#define UNFINISHED   PREVIOUS_RDB ".part"

static const char *describe_error(const char *path, int error)
{
    return text_format("%s: %s", path, strerror(error));
}

static const char *in_kept_dir(const struct restore *run, const char *name)
{
    return text_format("%s/%s", run->kept_dir, name);
}

/* Returns a descriptor or -errno. */
static int create_file(const struct restore *run, const char *path)
{
    cleanup_privileges struct privileges before = privileges_assume(&run->dump.server.privileges);
    int fd = open(path, O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0600);

    return fd < 0 ? -errno : fd;
}

/* Renames a file durably. Returns 0 or -errno. */
static int rename_into(const struct restore *run, const char *path, const char *directory,
                       const char *name)
{
    cleanup_privileges struct privileges before = privileges_assume(&run->dump.server.privileges);
    cleanup_close int fd = open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

    if (fd < 0 || renameat(AT_FDCWD, path, fd, name) < 0)
        return -errno;
    return fsync(fd) < 0 ? -errno : 0;
}

static const char *verify_dataset(const struct restore *run, int fd, struct dataset *dataset)
{
    const char *problem = dump_verify(&run->dump, fd, &dataset->summary);

    dataset->min_keys = dataset->summary.keys - dataset->summary.volatile_keys;
    return problem;
}

/* ---- The operator's file ---- */

static const char *make_staging_dir(struct restore *run, int64_t size)
{
    const char *problem = scratch_make_directory(&run->dump, "restore", size, &run->staging_dir);

    run->backup.path = text_format("%s/" SCRATCH_RDB, run->staging_dir);
    return problem;
}

static const char *verify_converted(struct restore *run)
{
    cleanup_close int fd = scratch_open_result(&run->dump, run->staging_dir);

    if (fd < 0)
        return describe_error(run->backup.path, -fd);
    return verify_dataset(run, fd, &run->backup);
}

/* `path` is that of a manifest, or of the single file of Redis 6. */
static const char *stage_aof(struct restore *run, const char *path)
{
    cleanup_aof_copy struct aof_copy copy = {};
    struct aof_cut whole = {};
    const char *problem = aof_copy_open(&copy, path, nullptr);

    if (!problem)
        problem = make_staging_dir(run, aof_copy_space(&copy));
    if (!problem)
        problem = aof_copy_write(&copy, &run->dump, run->staging_dir, &whole);
    if (problem)
        return problem;
    if (copy.torn_bytes)
        return text_format("the last %s of this append-only file are not complete commands. To "
                           "give them up, run `redis-check-aof --fix` on a copy",
                           format_bytes((int64_t)copy.torn_bytes));
    run->scratch = aof_copy_convert(&copy, &run->dump, whole.end);
    if (run->scratch.outcome != SCRATCH_LOADED)
        return text_format("Redis cannot convert this append-only file: %s", run->scratch.reason);
    run->is_converted = true;
    problem = verify_converted(run);
    run->backup.summary.saved_s = whole.end.writes ? whole.end.last_write_s : whole.snapshot_s;
    return problem;
}

static const char *stage_rdb(struct restore *run, int from, const char *path)
{
    struct progress progress;
    struct stat status;
    cleanup_close int to = -1;
    const char *problem;

    if (fstat(from, &status) < 0)
        return strerror(errno);
    problem = make_staging_dir(run, status.st_size);
    if (problem)
        return problem;
    to = create_file(run, run->backup.path);
    if (to < 0)
        return describe_error(run->backup.path, -to);
    progress = progress_begin(text_format("Copying %s", run->source));
    problem = dump_copy(&run->dump, &(struct dump_copy){.from = from,
                                                        .to = to,
                                                        .size = status.st_size,
                                                        .progress = &progress,
                                                        .total = status.st_size});
    if (!problem && fsync(to) < 0)
        problem = describe_error(run->backup.path, errno);
    if (!problem)
        problem = verify_dataset(run, to, &run->backup);
    if (problem)
        return problem;
    /* The AOF of Redis 6 begins like an RDB file. */
    if (aof_copy_has_commands_at(to, run->backup.summary.end))
        return ftruncate(to, 0) < 0 ? strerror(errno) : stage_aof(run, path);
    return omission_find(to, &run->backup.summary);
}

/* The path is not resolved, so that no link of another user is followed as root. */
static const char *stage_directory(struct restore *run)
{
    const char *source = run->source, *manifest;

    if (*source != '/')
        source = text_format("%s/%s", text_own(get_current_dir_name()), source);
    manifest = aof_copy_manifest_in(source);
    if (!manifest)
        return "it is not a regular file, nor the directory of one append-only file";
    return stage_aof(run, manifest);
}

const char *restore_stage_backup(struct restore *run)
{
    cleanup_close int from = untrusted_open_file(run->source);
    const char *manifest, *problem;
    char path[PATH_MAX] = "";

    if (from < 0)
        return from == -EINVAL ? stage_directory(run) : strerror(-from);
    if (readlink(text_format("/proc/self/fd/%d", from), path, sizeof(path) - 1) < 0)
        return text_format("its directory cannot be determined: %s", strerror(errno));
    manifest = aof_copy_manifest_of(path);
    if (manifest)
        return stage_aof(run, manifest);
    problem = omission_find_in_name(path);
    if (problem)
        return problem;
    /* Redis's user can read the copy, so it must not be made of an arbitrary file of root's. */
    if (rdb_file_begins_at(from, 0))
        return stage_rdb(run, from, path);
    if (aof_copy_has_commands_at(from, 0))
        return stage_aof(run, path);
    if (rdb_file_packer(from))
        return text_format("it is packed with %s. Unpack it first", rdb_file_packer(from));
    return "it is not an RDB file or an append-only file";
}

/* ---- The previous dataset ---- */

/* The subdirectory is created now, so that a rollback needs no free disk space. */
const char *restore_make_kept_dir(struct restore *run)
{
    cleanup_privileges struct privileges before = privileges_assume(&run->dump.server.privileges);
    char *path = nullptr;
    int rc = set_aside_make_directory(&run->dump.server, SET_ASIDE_NAME, &path);

    if (rc)
        return describe_error(text_own(path), -rc);
    run->kept_dir = text_own(path);
    if (mkdir(in_kept_dir(run, RESTORE_FAILED_DIR), 0700) < 0)
        return describe_error(run->kept_dir, errno);
    return nullptr;
}

const char *restore_download_previous(struct restore *run)
{
    const char *unfinished = in_kept_dir(run, UNFINISHED);
    cleanup_close int fd = create_file(run, unfinished);
    bool write_failed = false;
    const char *problem;
    int rc;

    if (fd < 0)
        return describe_error(unfinished, -fd);
    problem = dump_download(&run->dump, &run->primary->redis, fd, &write_failed);
    if (write_failed)
        return text_format("%s: %s", run->kept_dir, problem);
    if (!problem)
        problem = verify_dataset(run, fd, &run->previous);
    if (problem)
        return problem;
    rc = rename_into(run, unfinished, run->kept_dir, PREVIOUS_RDB);
    if (rc)
        return describe_error(run->kept_dir, -rc);
    run->previous.path = in_kept_dir(run, PREVIOUS_RDB);
    return nullptr;
}

void restore_discard_previous(struct restore *run)
{
    cleanup_privileges struct privileges before = privileges_assume(&run->dump.server.privileges);

    if (!run->kept_dir)
        return;
    (void)unlink(in_kept_dir(run, UNFINISHED));
    (void)unlink(in_kept_dir(run, PREVIOUS_RDB));
    run->previous.path = nullptr;
}

/* ---- The server's files ---- */

static const char *install(const struct restore *run, const char *path, const char *old_files_dir)
{
    const char *data = redis_conf_data_dir(run->dump.server.conf);
    cleanup_strlist struct strlist settings = {};
    int rc = set_aside_files(&run->dump.server, old_files_dir);

    if (rc)
        return text_format("the data files cannot be moved to %s",
                           describe_error(old_files_dir, -rc));
    redis_data_configured(&run->dump.server, &settings);
    rc = rename_into(run, path, data, strlist_lookup(&settings, "dbfilename"));
    return rc ? text_format("the file cannot be moved to %s", describe_error(data, -rc)) : nullptr;
}

const char *restore_install_backup(const struct restore *run)
{
    return install(run, run->backup.path, run->kept_dir);
}

/* A hard link needs no space. Redis replaces its RDB file and never writes into it. */
const char *restore_install_previous(const struct restore *run)
{
    const char *link_path = in_kept_dir(run, UNFINISHED);
    cleanup_privileges struct privileges before = privileges_assume(&run->dump.server.privileges);

    if (link(run->previous.path, link_path) < 0)
        return describe_error(run->previous.path, errno);
    return install(run, link_path, in_kept_dir(run, RESTORE_FAILED_DIR));
}

const char *restore_reinstall_old_files(const struct restore *run)
{
    cleanup_privileges struct privileges before = privileges_assume(&run->dump.server.privileges);
    struct stat status;
    bool was_installed = lstat(run->backup.path, &status) < 0 && errno == ENOENT;
    int rc = 0;

    if (was_installed)
        rc = set_aside_files(&run->dump.server, in_kept_dir(run, RESTORE_FAILED_DIR));
    if (!rc)
        rc = set_aside_undo(&run->dump.server, run->kept_dir);
    return rc ? describe_error(run->kept_dir, -rc) : nullptr;
}

void restore_remove_temporary_files(const struct restore *run)
{
    cleanup_privileges struct privileges before = privileges_assume(&run->dump.server.privileges);

    if (run->staging_dir)
        scratch_remove_directory(&run->dump.server, run->staging_dir);
    if (!run->kept_dir)
        return;
    (void)rmdir(in_kept_dir(run, RESTORE_FAILED_DIR));
    (void)rmdir(run->kept_dir);
}
