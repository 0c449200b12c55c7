// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Until when the data on this node's disk have every write. An append only file has all up to its
 * last write. An RDB file has what there was when the server began to save, which can be long
 * before the file's own time: its head says when.
 */
#include "common/redis/state_files.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <string.h>
#include <sys/stat.h>

#define HEAD_SIZE    256
#define FILES_MAX    10000
#define MANIFEST_MAX 65536

/* Caller frees. */
static char *path_of(const struct strlist *settings, const char *name)
{
    const char *dir = strlist_lookup(settings, "dir"), *file = strlist_lookup(settings, name);

    return xasprintf("%s/%s", dir ? dir : "", file ? file : "");
}

/* When it was last written; 0: it is not there, or empty. One that the server's user may not look
 * at is there, and older than all others. */
static uint64_t file_time(const char *path)
{
    struct stat status;

    if (stat(path, &status) < 0)
        return errno == EACCES ? 1000 : 0;
    return S_ISREG(status.st_mode) && status.st_size > 0
               ? (uint64_t)status.st_mtim.tv_sec * 1000 + (uint64_t)status.st_mtim.tv_nsec / 1000000
               : 0;
}

/* That of the last file that the server appended to. Without a manifest Redis 7 loads none of them:
 * it was writing the first ones. */
uint64_t redis_stored_in_aof(const struct redis_server *server, const struct strlist *settings)
{
    cleanup_privileges struct privileges before = privileges_assume(&server->privileges);
    cleanup_free char *directory = path_of(settings, "appenddirname");
    cleanup_free char *single = path_of(settings, "appendfilename"); /* before Redis 7 */
    const char *name = strlist_lookup(settings, "appendfilename");
    cleanup_free char *manifest = xasprintf("%s/%s.manifest", directory, name ? name : "");
    uint64_t last = name ? file_time(single) : 0, there = name ? file_time(manifest) : 0;
    cleanup_closedir DIR *files = there ? opendir(directory) : NULL;
    const struct dirent *entry;

    for (int i = 0; files && i < FILES_MAX && (entry = readdir(files)); i++) {
        cleanup_free char *path = xasprintf("%s/%s", directory, entry->d_name);
        uint64_t time =
            str_starts(entry->d_name, name) && !str_eq(path, manifest) ? file_time(path) : 0;

        if (time > last)
            last = time;
    }
    return last || files ? last : there;
}

/* Bytes of a file, once all of them are on the disk. */
static uint64_t synced_size(const char *path)
{
    cleanup_close int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK | O_NOCTTY);
    struct stat status;

    return fd >= 0 && fstat(fd, &status) == 0 && S_ISREG(status.st_mode) && fdatasync(fd) == 0
               ? (uint64_t)status.st_size
               : 0;
}

/* The manifest has a line for each file, `file NAME seq NUMBER type b|i|h`: the base, what came
 * after it, and what is about to be deleted. Each rewrite begins a base with a higher number. */
struct redis_extent redis_stored_extent(const struct redis_server *server,
                                        const struct strlist *settings)
{
    cleanup_privileges struct privileges before = privileges_assume(&server->privileges);
    cleanup_free char *directory = path_of(settings, "appenddirname");
    const char *name = strlist_lookup(settings, "appendfilename");
    cleanup_free char *manifest = xasprintf("%s/%s.manifest", directory, name ? name : "");
    struct redis_extent extent = {0};
    cleanup_free char *text = NULL;
    char *line, *rest;

    if (file_time(manifest) && file_read(manifest, MANIFEST_MAX, &text) < 0)
        return extent;
    rest = text;
    while ((line = strsep(&rest, "\n"))) {
        char file[256], type;
        uint64_t number;

        if (sscanf(line, "file %255s seq %" SCNu64 " type %c", file, &number, &type) != 3 ||
            type == 'h' || strchr(file, '/'))
            continue;
        cleanup_free char *path = xasprintf("%s/%s", directory, file);
        if (type == 'b')
            extent.base = number;
        extent.last = number;
        extent.size += synced_size(path);
    }
    return extent;
}

/* The head's field `ctime`, a number of 32 bits (0xc2), little endian, has whole seconds. What was
 * saved within one is as new as the file. */
uint64_t redis_stored_in_rdb(const struct redis_server *server, const struct strlist *settings)
{
    static const uint8_t field[] = {5, 'c', 't', 'i', 'm', 'e', 0xc2};
    cleanup_privileges struct privileges before = privileges_assume(&server->privileges);
    cleanup_free char *path = path_of(settings, "dbfilename");
    uint64_t saved = file_time(path), began;
    cleanup_close int fd = saved ? open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK | O_NOCTTY) : -1;
    uint8_t head[HEAD_SIZE];
    ssize_t length = fd < 0 ? 0 : read(fd, head, sizeof(head));
    const uint8_t *found = length > 0 ? memmem(head, (size_t)length, field, sizeof(field)) : NULL;

    if (!found || found + sizeof(field) + 4 > head + length)
        return saved;
    found += sizeof(field);
    began =
        found[0] | (uint64_t)found[1] << 8 | (uint64_t)found[2] << 16 | (uint64_t)found[3] << 24;
    return saved / 1000 == began ? saved : began * 1000;
}

void redis_stored_save(const struct ocf_context *context, const struct redis_stored *stored)
{
    cleanup_free char *text =
        xasprintf("%" PRIu64 " %d %d\n", stored->until_s, stored->files, stored->from_aof);

    (void)state_file_write(context->run_dir, "stored", text);
}

struct redis_stored redis_stored_load(const struct ocf_context *context)
{
    cleanup_free char *text = state_file_read(context->run_dir, "stored");
    struct redis_stored stored = {0};
    int files, from_aof;

    if (!text || sscanf(text, "%" SCNu64 " %d %d", &stored.until_s, &files, &from_aof) != 3 ||
        files < 0 || files > PROTOCOL_FILES_TRUNCATED)
        return (struct redis_stored){0};
    stored.is_noted = true;
    stored.files = (enum protocol_files)files;
    stored.from_aof = from_aof;
    return stored;
}
