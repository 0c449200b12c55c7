// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * redis-save-blackbox RUN_DIR STATE_DIR moves each REASON.blackbox from the run directory to
 * blackbox/REASON-TIME in the state directory, removes old dumps, and exits. This is no thread of
 * redis-watch, because a process cannot exit or restart while one of its threads waits for a disk.
 */
#include "lib/base/file.h"
#include "lib/base/log.h"
#include "lib/base/str.h"
#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <string.h>
#include <sys/file.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <time.h>

/* This applies to each reason, so that crashes displace no failover. */
constexpr int DUMPS_KEPT = 10;

/* Names sort by time, but the clock may have been set back before the dump `newest`. */
static void remove_old_dumps(const char *prefix, const char *newest)
{
    cleanup_free char *pattern = xasprintf("%s-*", prefix);
    glob_t dumps = {};
    size_t left;

    (void)glob(pattern, 0, nullptr, &dumps);
    left = dumps.gl_pathc;
    for (size_t i = 0; i < dumps.gl_pathc && left > DUMPS_KEPT; i++) {
        if (!str_eq(dumps.gl_pathv[i], newest) && file_remove(dumps.gl_pathv[i]) == 0)
            left--;
    }
    globfree(&dumps);
}

static int copy_dump(int fd, const char *prefix)
{
    cleanup_free char *path = nullptr;
    char time[32];
    struct stat status;
    void *bytes;
    int rc;

    if (fstat(fd, &status) < 0)
        return -errno;
    bytes = mmap(nullptr, (size_t)status.st_size, PROT_READ, MAP_PRIVATE, fd, 0);
    if (bytes == MAP_FAILED)
        return -errno;
    strftime(time, sizeof(time), "%Y%m%dT%H%M%SZ", gmtime(&status.st_mtime));
    path = xasprintf("%s-%s", prefix, time);
    rc = file_write_bytes(path, bytes, (size_t)status.st_size, 0600);
    munmap(bytes, (size_t)status.st_size);
    if (rc)
        return rc;
    remove_old_dumps(prefix, path);
    log_info("the blackbox was saved to %s", path);
    return 0;
}

static int move_dump(const char *path, const char *directory)
{
    const char *name = basename(path);
    cleanup_free char *prefix = xasprintf("%s/%.*s", directory, (int)strcspn(name, "."), name);
    cleanup_close int fd = -1;
    struct stat status;
    int rc = dir_make(directory, 0700);

    if (rc)
        return rc;
    fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return -errno;
    rc = copy_dump(fd, prefix);
    if (rc)
        return rc;
    if (fstat(fd, &status) == 0 && status.st_nlink == 0)
        return 0; /* A newer dump has replaced it meanwhile. */
    return file_remove(path);
}

/*
 * The lock keeps processes from piling up at a stalled disk. Its holder looks for dumps again after
 * releasing it, so that it finds those for which another process has given up. Returns true if a
 * dump was moved. After a failure, it stays in memory until the next one causes another attempt.
 */
static bool move_next_dump(const char *run_dir, const char *state_dir)
{
    cleanup_free char *directory = xasprintf("%s/blackbox", state_dir);
    cleanup_free char *pattern = xasprintf("%s/*.blackbox", run_dir);
    cleanup_free char *lock_path = xasprintf("%s/blackbox.lock", run_dir);
    cleanup_close int lock = open(lock_path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    glob_t dumps = {};
    int rc = -ENOENT;

    if (glob(pattern, 0, nullptr, &dumps) == 0 && flock(lock, LOCK_EX | LOCK_NB) == 0) {
        rc = move_dump(dumps.gl_pathv[0], directory);
        if (rc)
            log_warning("cannot move %s to %s: %s", dumps.gl_pathv[0], directory, strerror(-rc));
    }
    globfree(&dumps);
    return rc == 0;
}

int main(int argc, char **argv)
{
    if (argc != 3) {
        fputs("usage: redis-save-blackbox RUN_DIR STATE_DIR\nredis-watch runs this.\n", stderr);
        return 2;
    }
    log_open_daemon("redis-watch");
    while (move_next_dump(argv[1], argv[2]))
        ;
    return 0;
}
