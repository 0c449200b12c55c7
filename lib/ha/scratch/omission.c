// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * An append-only file (AOF) begins with a snapshot in the RDB format. Up to Redis 6, the later
 * writes follow in the same file. Since then they are in other files, which a manifest lists.
 */
#include "lib/ha/scratch/omission.h"

#include "lib/base/file.h"
#include "lib/redis/aof.h"
#include <dirent.h>
#include <errno.h>
#include <string.h>
#include <sys/stat.h>

/* A diskless transfer ends with this many hex digits. `redis-cli --rdb -` cannot remove them. */
constexpr int END_MARK_BYTES = 40;
constexpr int FRAME_TRAILER_BYTES =
    8; /* An end mark and a checksum, which the checker has verified. */

#define CONVERT "Load the whole AOF into a server, and restore the RDB file that this saves"

static const char *check_rest(int fd, const struct rdb_summary *summary)
{
    int64_t length = summary->size - summary->end;
    char rest[END_MARK_BYTES + 1] = "";

    if (!length || (summary->is_compressed && length <= FRAME_TRAILER_BYTES))
        return nullptr;
    if (pread(fd, rest, END_MARK_BYTES, summary->end) < 0)
        return text_format("it cannot be read: %s", strerror(errno));
    if (length == END_MARK_BYTES && strspn(rest, "0123456789abcdef") == END_MARK_BYTES)
        return nullptr;
    if (str_matches(rest, "^(\\*[0-9]+\r\n|#TS:)"))
        return text_format("it is an append-only file (AOF), and the %s of writes after its "
                           "snapshot would be ignored. " CONVERT,
                           format_bytes(length));
    if (rdb_file_begins_at(fd, summary->end))
        return text_format("it has several RDB files, and only the first would be loaded. The "
                           "second begins at byte %lld",
                           (long long)summary->end);
    return text_format("its RDB data ends at byte %lld of %lld, and the rest would be ignored",
                       (long long)summary->end, (long long)summary->size);
}

/* Returns the manifest in the same directory that has the file as its base. It may be all zero. */
static struct aof_manifest find_manifest(const char *path)
{
    const char *directory = text_format("%.*s/", (int)(strrchr(path, '/') - path), path);
    cleanup_closedir DIR *listing = opendir(directory);
    const struct dirent *entry;

    while (listing && (entry = readdir(listing))) {
        struct aof_manifest manifest;

        if (!str_matches(entry->d_name, "\\.manifest$"))
            continue;
        manifest = aof_manifest_read(text_format("%s%s", directory, entry->d_name));
        if (manifest.paths.count && str_eq(manifest.paths.item[0], path))
            return manifest;
        aof_manifest_clear(&manifest);
    }
    return (struct aof_manifest){};
}

static const char *check_other_files(const char *path, const struct rdb_summary *summary)
{
    cleanup_aof_manifest struct aof_manifest manifest = find_manifest(path);
    /* A replica may turn the RDB file of a full sync into a base file, which only its name shows.
     */
    bool is_base = summary->is_aof_base || str_matches(path, "\\.[0-9]+\\.base\\.rdb$");

    if (is_base && !manifest.paths.count)
        return "it is the base of an append-only file (AOF), and without its manifest it is "
               "unknown whether other files have later writes. " CONVERT;
    for (size_t i = 1; i < manifest.paths.count; i++) {
        char *later = manifest.paths.item[i];
        struct stat status;
        int error = stat(later, &status) < 0 ? errno : 0;

        str_one_line(later);
        if (error)
            return text_format("it is the base of an append-only file (AOF), whose next part "
                               "cannot be examined: %s: %s",
                               later, strerror(error));
        if (status.st_size)
            return text_format("it is only the base of an append-only file (AOF), and lacks the "
                               "writes in %s. " CONVERT,
                               later);
    }
    return nullptr;
}

const char *omission_find(int fd, const char *path, const struct rdb_summary *summary)
{
    const char *problem = check_rest(fd, summary);

    return problem ? problem : check_other_files(path, summary);
}
