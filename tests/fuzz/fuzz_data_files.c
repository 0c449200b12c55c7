// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Any bytes as the head of an RDB file, and as the manifest of append only files: no file but those
 * in its folder is looked at, and of none of them more than is there.
 */
#include "replay.h"

#include "common/redis/state_files.h"
#include <ftw.h>
#include <sys/stat.h>

static char directory[] = "/dev/shm/fuzz-data-XXXXXX";

static int remove_one(const char *path, const struct stat *status, int type, struct FTW *ftw)
{
    return remove(path);
}

static void remove_directory(void)
{
    (void)nftw(directory, remove_one, 8, FTW_DEPTH | FTW_PHYS);
}

static void put(const char *name, const uint8_t *data, size_t size)
{
    cleanup_free char *path = xasprintf("%s/%s", directory, name);
    FILE *out = fopen(path, "w");

    if (!out || fwrite(data, 1, size, out) != size || fclose(out))
        exit(1);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static char dir[64],
        *word[] = {dir, "dbfilename=dump.rdb", "appendfilename=aof", "appenddirname=.", NULL};
    static const struct strlist settings = {.count = 4, .item = word};
    struct redis_server server = {.privileges = {.uid = geteuid(), .gid = getegid()}};
    struct redis_extent extent;

    if (!*dir) {
        if (!mkdtemp(directory) || atexit(remove_directory))
            exit(1);
        snprintf(dir, sizeof(dir), "dir=%s", directory);
        put("aof.1.base.rdb", (const uint8_t *)"1234567", 7);
    }
    put("dump.rdb", data, size);
    put("aof.manifest", data, size);
    (void)redis_stored_in_rdb(&server, &settings);
    (void)redis_stored_in_aof(&server, &settings);
    extent = redis_stored_extent(&server, &settings);
    if (extent.size > 65536 / 10 * (7 + 2 * size)) /* each line has ten bytes at least */
        abort();
    return 0;
}
