// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * An append-only file contains every write up to its modification time. An RDB file contains the
 * dataset as of the moment when the save began. That can be long before its modification time, so
 * it is read from the file's header.
 */
#include "lib/ha/redis_resource/data/stored.h"

#include "lib/base/file.h"
#include "lib/ha/redis_resource/running/config_history.h"
#include "lib/ha/redis_resource/settings/state_files.h"
#include "lib/redis/aof.h"
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>

constexpr int HEADER_SIZE = 256;
constexpr int FILES_MAX = 10000;

/* Returns the path of the file that the setting `name` refers to. The caller frees it. */
static char *path_of(const struct strlist *settings, const char *name)
{
    const char *dir = strlist_lookup(settings, "dir"), *file = strlist_lookup(settings, name);

    return xasprintf("%s/%s", dir ? dir : "", file ? file : "");
}

char *redis_stored_manifest(const struct strlist *settings)
{
    cleanup_free char *directory = path_of(settings, "appenddirname");
    const char *name = strlist_lookup(settings, "appendfilename");

    return xasprintf("%s/%s.manifest", directory, name ? name : "");
}

/*
 * Returns the modification time in milliseconds, or 0 if the file is missing or empty. A file that
 * the server's user cannot access is treated as existing, and as older than any other.
 */
static uint64_t file_time(const char *path)
{
    struct stat status;

    if (stat(path, &status) < 0)
        return errno == EACCES ? 1000 : 0;
    if (!S_ISREG(status.st_mode) || status.st_size <= 0)
        return 0;
    return (uint64_t)status.st_mtim.tv_sec * 1000 + (uint64_t)status.st_mtim.tv_nsec / 1000000;
}

/*
 * Before Redis 7 there is a single append-only file. Later versions have a directory with a
 * manifest. If the manifest is missing, the server was still writing the first files, and will not
 * load them.
 */
uint64_t redis_stored_in_aof(const struct redis_server *server, const struct strlist *settings)
{
    cleanup_privileges struct privileges before = privileges_assume(&server->privileges);
    cleanup_free char *directory = path_of(settings, "appenddirname");
    cleanup_free char *single = path_of(settings, "appendfilename");
    const char *name = strlist_lookup(settings, "appendfilename");
    cleanup_free char *manifest = nullptr;
    cleanup_closedir DIR *files = nullptr;
    const struct dirent *entry;
    uint64_t newest_ms, manifest_ms;

    if (!name)
        return 0;
    manifest = redis_stored_manifest(settings);
    newest_ms = file_time(single);
    manifest_ms = file_time(manifest);
    if (manifest_ms)
        files = opendir(directory);
    if (!files)
        return newest_ms ? newest_ms : manifest_ms;

    for (int i = 0; i < FILES_MAX && (entry = readdir(files)); i++) {
        cleanup_free char *path = xasprintf("%s/%s", directory, entry->d_name);
        uint64_t modified_ms;

        if (!str_starts(entry->d_name, name) || str_eq(path, manifest))
            continue;
        modified_ms = file_time(path);
        if (modified_ms > newest_ms)
            newest_ms = modified_ms;
    }
    return newest_ms;
}

/* Flushes a regular file to disk and returns its size in bytes, or 0 on any error. */
static uint64_t synced_size(const char *path)
{
    cleanup_close int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK | O_NOCTTY);
    struct stat status;

    if (fd < 0 || fstat(fd, &status) < 0)
        return 0;
    if (!S_ISREG(status.st_mode) || fdatasync(fd) < 0)
        return 0;
    return (uint64_t)status.st_size;
}

struct redis_extent redis_stored_extent(const struct redis_server *server,
                                        const struct strlist *settings)
{
    cleanup_privileges struct privileges before = privileges_assume(&server->privileges);
    cleanup_free char *path = redis_stored_manifest(settings);
    cleanup_aof_manifest struct aof_manifest manifest = aof_manifest_read(path);
    struct redis_extent extent = {.base = manifest.base, .last = manifest.last};

    for (size_t i = 0; i < manifest.paths.count; i++)
        extent.size += synced_size(manifest.paths.item[i]);
    return extent;
}

/*
 * The auxiliary field `ctime` in the RDB header is the start of the save in whole seconds, encoded
 * as a 32-bit little-endian integer (0xc2). If the save finished within the same second, the more
 * precise modification time is used.
 */
uint64_t redis_stored_in_rdb(const struct redis_server *server, const struct strlist *settings)
{
    static const uint8_t field[] = {5, 'c', 't', 'i', 'm', 'e', 0xc2};
    cleanup_privileges struct privileges before = privileges_assume(&server->privileges);
    cleanup_free char *path = path_of(settings, "dbfilename");
    uint64_t modified_ms = file_time(path), started_s;
    cleanup_close int fd = -1;
    uint8_t header[HEADER_SIZE];
    const uint8_t *value;
    ssize_t length;

    if (!modified_ms)
        return 0;
    fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK | O_NOCTTY);
    length = fd < 0 ? 0 : read(fd, header, sizeof(header));
    if (length <= 0)
        return modified_ms;
    value = memmem(header, (size_t)length, field, sizeof(field));
    if (!value || value + sizeof(field) + 4 > header + length)
        return modified_ms;

    value += sizeof(field);
    started_s =
        value[0] | (uint64_t)value[1] << 8 | (uint64_t)value[2] << 16 | (uint64_t)value[3] << 24;
    return modified_ms / 1000 == started_s ? modified_ms : started_s * 1000;
}

/* ---- The state file ---- */

static const char *const files_names[] = {
    [PROTOCOL_FILES_UNCLEAN] = "unclean",
    [PROTOCOL_FILES_CLEAN] = "clean",
    [PROTOCOL_FILES_TRUNCATED] = "truncated",
};

static const struct field startup_fields[] = {
    FIELD("until", struct redis_stored, until_s, .is_required = true),
    FIELD("files", struct redis_stored, files, FIELD_KEYWORDS(files_names), .is_required = true),
    FIELD("from-aof", struct redis_stored, from_aof, .is_required = true),
    FIELD("from-shutdown", struct redis_stored, from_shutdown, .omits_zero = true),
    FIELD("skips-aof", struct redis_stored, skips_aof, .omits_zero = true),
    FIELD("after-boot", struct redis_stored, follows_boot, .omits_zero = true),
    FIELD("watermark-epoch", struct redis_stored, watermark.epoch, .omits_zero = true),
    FIELD("watermark-offset", struct redis_stored, watermark.offset, .omits_zero = true),
    FIELD("watermark-loaded", struct redis_stored, has_loaded_watermark, .omits_zero = true),
    FIELD("retracted", struct redis_stored, has_retracted, .omits_zero = true),
    FIELD("damaged", struct redis_stored, damaged, .omits_zero = true),
    {},
};

void redis_stored_save(const struct redis_server *server, const struct redis_stored *stored)
{
    (void)state_record_write(server->context->run_dir, REDIS_STARTUP_FILE, startup_fields, stored);
    config_history_begin(server);
}

struct redis_stored redis_stored_load(const struct ocf_context *context)
{
    struct redis_stored stored = {};

    stored.is_recorded =
        state_record_read(context->run_dir, REDIS_STARTUP_FILE, startup_fields, &stored);
    return stored;
}
