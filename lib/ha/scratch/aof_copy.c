// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * All files are opened before any is copied. A rewrite then deletes them in vain, and only the last
 * one still grows.
 */
#include "lib/ha/scratch/aof_copy.h"

#include "lib/base/file.h"
#include "lib/base/untrusted.h"
#include "lib/ha/redis_resource/data/aof_files.h"
#include "lib/ha/redis_resource/data/data_settings.h"
#include "lib/ha/text/progress.h"
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>

constexpr int ATTEMPTS = 5; /* A rewrite changes the manifest when it begins, and when it ends. */
constexpr size_t PARTS_MAX = 400; /* Each needs two descriptors. */

struct aof_part {
    const char *path, *copy_path;
    int fd, copy_fd;
    int64_t size;
};

#define for_each_part(each, copy)                                                                  \
    for (struct aof_part *each = (copy)->parts; each < (copy)->parts + (copy)->count; each++)

/* ---- Finding the files ---- */

static bool is_manifest(const char *path)
{
    return str_eq(strrchr(path, '.'), AOF_MANIFEST_SUFFIX);
}

/* Returns the only manifest in `directory` that lists `part`. Any manifest counts if that is NULL.
 */
static const char *find_manifest(const char *directory, const char *part)
{
    cleanup_closedir DIR *listing = opendir(*directory ? directory : "/");
    const struct dirent *entry;
    const char *found = nullptr;

    while (listing && (entry = readdir(listing))) {
        const char *candidate = text_format("%s/%s", directory, entry->d_name);
        cleanup_aof_manifest struct aof_manifest manifest = {};

        if (!is_manifest(candidate))
            continue;
        manifest = aof_manifest_read(candidate);
        if (part && !strlist_contains(&manifest.paths, part))
            continue;
        if (found)
            return nullptr;
        found = candidate;
    }
    return found;
}

const char *aof_copy_manifest_in(const char *directory)
{
    return find_manifest(directory, nullptr);
}

const char *aof_copy_manifest_of(const char *file)
{
    if (is_manifest(file))
        return file;
    return find_manifest(text_format("%.*s", (int)(strrchr(file, '/') - file), file), file);
}

bool aof_copy_has_commands_at(int fd, int64_t offset)
{
    char start[16] = "";

    return pread(fd, start, sizeof(start) - 1, offset) > 0 &&
           str_matches(start, "^(\\*[0-9]+\r\n|#[A-Z]+:)");
}

/* ---- Opening them ---- */

void aof_copy_close(struct aof_copy *copy)
{
    for_each_part (part, copy) {
        cleanup_closep(&part->fd);
        cleanup_closep(&part->copy_fd);
    }
    free(copy->parts);
    *copy = (struct aof_copy){};
}

static const char *open_part(struct aof_copy *copy, const char *path, bool is_own_user)
{
    struct aof_part *part = &copy->parts[copy->count++];
    char *name = xstrdup(path);
    struct stat status;

    str_one_line(name);
    *part = (struct aof_part){.path = text_own(name), .copy_fd = -1};
    part->fd = is_own_user ? open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK | O_NOCTTY)
                           : untrusted_open_file(path);
    if (part->fd < 0)
        return text_format("%s: %s", part->path, strerror(is_own_user ? errno : -part->fd));
    if (fstat(part->fd, &status) < 0 || !S_ISREG(status.st_mode))
        return text_format("%s is not a regular file", part->path);
    part->size = status.st_size;
    copy->size += part->size;
    /* Redis's user can read the copy, so it must not be made of an arbitrary file of root's. */
    if (!part->size || aof_copy_has_commands_at(part->fd, 0) ||
        (copy->count == 1 && rdb_file_begins_at(part->fd, 0)))
        return nullptr;
    return text_format("%s is not a part of an append-only file", part->path);
}

static struct aof_manifest list_files(const char *path)
{
    struct aof_manifest manifest = {};

    if (is_manifest(path))
        return aof_manifest_read(path);
    strlist_append(&manifest.paths, path, nullptr);
    return manifest;
}

static const char *open_parts(struct aof_copy *copy, const struct strlist *paths, bool is_own_user)
{
    const char *problem = nullptr;

    if (!paths->count)
        return "its manifest cannot be read, or lists no file";
    if (paths->count > PARTS_MAX)
        return text_format("its manifest lists more than %zu files", PARTS_MAX);
    copy->parts = xcalloc(paths->count, sizeof(*copy->parts));
    for (size_t i = 0; !problem && i < paths->count; i++)
        problem = open_part(copy, paths->item[i], is_own_user);
    return problem;
}

const char *aof_copy_open(struct aof_copy *copy, const char *path, const struct privileges *user)
{
    cleanup_privileges struct privileges before = privileges_assume(user);

    for (int i = 0; i < ATTEMPTS; i++) {
        cleanup_aof_manifest struct aof_manifest first = list_files(path), second = {};
        const char *problem;

        aof_copy_close(copy);
        copy->has_manifest = is_manifest(path);
        problem = open_parts(copy, &first.paths, user);
        second = list_files(path);
        if (first.base == second.base && first.last == second.last)
            return problem;
    }
    return "it is being rewritten again and again";
}

/* ---- Copying them ---- */

/* Returns the directory in which the scratch server expects the files. */
static const char *parts_directory(const struct aof_copy *copy, const struct redis_server *server)
{
    cleanup_strlist struct strlist settings = {};

    if (!copy->has_manifest)
        return copy->directory;
    redis_data_configured(server, &settings);
    return text_format("%s/%s", copy->directory, strlist_lookup(&settings, "appenddirname"));
}

static const char *create_copies(struct aof_copy *copy, const struct redis_server *server)
{
    const char *directory = parts_directory(copy, server);
    cleanup_privileges struct privileges before = privileges_assume(&server->privileges);

    if (copy->has_manifest && mkdir(directory, 0700) < 0)
        return text_format("%s: %s", directory, strerror(errno));
    for_each_part (part, copy) {
        part->copy_path = copy->has_manifest
                              ? text_format("%s/part-%td", directory, part - copy->parts)
                              : text_format("%s/" SCRATCH_AOF, directory);
        part->copy_fd = open(part->copy_path, O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
        if (part->copy_fd < 0)
            return text_format("%s: %s", part->copy_path, strerror(errno));
    }
    return nullptr;
}

static const char *scan_part(struct aof_copy *copy, const struct aof_part *part,
                             struct aof_cut *cut)
{
    size_t file = (size_t)(part - copy->parts), size = (size_t)part->size;
    size_t start = file == 0 ? (size_t)copy->snapshot.end : 0;
    char *bytes = size ? mmap(nullptr, size, PROT_READ, MAP_PRIVATE, part->copy_fd, 0) : nullptr;
    bool is_complete;

    if (bytes == MAP_FAILED)
        return text_format("%s: %s", part->copy_path, strerror(errno));
    /* A base file with a manifest has nothing after its snapshot but the end of a compression. */
    if (start > size || (start && copy->snapshot.is_compressed))
        start = size;
    is_complete = aof_cut_scan(cut, file, bytes, start, size);
    if (bytes)
        (void)munmap(bytes, size);
    copy->torn_bytes = size - cut->end.offset;
    if (is_complete || file + 1 == copy->count)
        return nullptr;
    return text_format("%s is damaged at byte %zu", part->path, cut->end.offset);
}

const char *aof_copy_write(struct aof_copy *copy, const struct dump *dump, const char *directory,
                           struct aof_cut *cut)
{
    struct progress progress = progress_begin("Copying the append-only file");
    const char *problem;
    int64_t done = 0;

    copy->directory = directory;
    problem = create_copies(copy, &dump->server);
    for_each_part (part, copy) {
        if (!problem)
            problem = dump_copy(dump, &(struct dump_copy){.from = part->fd,
                                                          .to = part->copy_fd,
                                                          .size = part->size,
                                                          .progress = &progress,
                                                          .done = done,
                                                          .total = copy->size});
        done += part->size;
    }
    if (!problem && rdb_file_begins_at(copy->parts->copy_fd, 0))
        problem = dump_verify(dump, copy->parts->copy_fd, &copy->snapshot);
    cut->snapshot_s = copy->snapshot.saved_s;
    for_each_part (part, copy) {
        if (!problem)
            problem = scan_part(copy, part, cut);
    }
    return problem;
}

/* ---- Loading them ---- */

/* The first file counts as the base even if it is an incremental one, which has the same effect. */
static int write_manifest(const struct aof_copy *copy, const struct redis_server *server,
                          size_t count)
{
    const char *path =
        text_format("%s/" SCRATCH_AOF AOF_MANIFEST_SUFFIX, parts_directory(copy, server));
    cleanup_privileges struct privileges before = privileges_assume(&server->privileges);
    cleanup_strlist struct strlist lines = {};

    for (size_t i = 0; i < count; i++)
        strlist_add(&lines, xasprintf("file part-%zu seq %zu type %c\n", i, i + 1, i ? 'i' : 'b'));
    return file_write_unsynced(path, text_join(&lines, ""), 0600);
}

struct scratch_result aof_copy_convert(struct aof_copy *copy, const struct dump *dump,
                                       struct aof_position end)
{
    int rc = ftruncate(copy->parts[end.file].copy_fd, (off_t)end.offset) < 0 ? -errno : 0;
    struct scratch_result result;

    if (!rc && copy->has_manifest)
        rc = write_manifest(copy, &dump->server, end.file + 1);
    if (rc)
        return (struct scratch_result){.outcome = SCRATCH_NOT_VERIFIED,
                                       .reason =
                                           text_format("%s: %s", copy->directory, strerror(-rc))};
    result = scratch_convert(dump, copy->directory, &copy->snapshot, end.file || end.offset);
    /* Only the RDB file needs its space from now on. */
    for_each_part (part, copy)
        (void)!ftruncate(part->copy_fd, 0);
    return result;
}
