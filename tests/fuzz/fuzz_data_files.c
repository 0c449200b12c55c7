// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Uses the input as the header of an RDB file, as an AOF and as its manifest. The measured size
 * must be explained by the files in the data directory, so that no file outside it can have been
 * counted.
 */
#include "fuzz.h"

#include "lib/ha/redis_resource/data/stored.h"
#include "lib/ha/redis_resource/settings/state_files.h"
#include "lib/redis/aof.h"
#include <ftw.h>
#include <sys/stat.h>
#include <time.h>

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
        *pairs[] = {dir, "dbfilename=dump.rdb", "appendfilename=aof", "appenddirname=.", nullptr};
    static const struct strlist settings = {.count = 4, .item = pairs};
    struct redis_server server = {.privileges = {.uid = geteuid(), .gid = getegid()}};
    uint64_t started_s = (uint64_t)time(nullptr), saved_s;
    struct redis_extent extent;

    if (!*dir) {
        if (!mkdtemp(directory) || atexit(remove_directory))
            exit(1);
        snprintf(dir, sizeof(dir), "dir=%s", directory);
        put("aof.1.base.rdb", (const uint8_t *)"1234567", 7);
    }
    put("dump.rdb", data, size);
    put("aof.manifest", data, size);
    /* Without a time in the header, the result is the file's own time, which is the present. */
    saved_s = redis_stored_in_rdb(&server, &settings) / 1000;
    accepted("rdb", saved_s && (saved_s < started_s || saved_s > (uint64_t)time(nullptr) + 1));
    (void)redis_stored_in_aof(&server, &settings);
    extent = redis_stored_extent(&server, &settings);
    accepted("manifest", extent.size > 0);
    /* Each line of a manifest has at least ten bytes. */
    if (extent.size > size / 10 * (7 + 2 * size))
        abort();

    size_t complete = aof_complete_length((const char *)data, size);
    accepted("aof", complete > 0);
    if (complete > size || aof_complete_length((const char *)data, complete) != complete)
        abort();
    return 0;
}
