// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Fuzzes the download of a backup. The input is all that the server sends. A download that succeeds
 * must have stored a contiguous part of that, which has the announced size or ends at the mark.
 */
#include "fuzz.h"

#include "lib/redis/snapshot.h"
#include "scripted_server.h"
#include <sys/mman.h>

#define MARK_SIZE 40

static bool keep_going(const struct redis_snapshot *snapshot, void *data)
{
    return true;
}

/* Checks the file against the `size` bytes of the script that the download has read. */
static void check_file(const struct redis_snapshot *snapshot, const uint8_t *data, size_t size)
{
    cleanup_free char *sent = xcalloc(1, size + 1), *stored = xcalloc(1, size + 1);
    size_t length = 0, stored_length = (size_t)snapshot->received;

    require(pread(snapshot->fd, stored, size, 0) == snapshot->received);
    for (size_t i = 0; i < size; i++) {
        if (data[i] != SCRIPT_PAUSE)
            sent[length++] = (char)data[i];
    }
    if (accepted("sized", snapshot->total >= 0))
        require(snapshot->received == snapshot->total);
    if (accepted("marked", snapshot->total < 0))
        length -= MARK_SIZE;
    require(stored_length < length && sent[length - stored_length - 1] == '\n');
    require(memcmp(sent + length - stored_length, stored, stored_length) == 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const struct redis_endpoint endpoint = {.unix_path = "server", .password = "secret"};
    cleanup_close int fd = memfd_create("dump.rdb", 0);
    struct redis_snapshot snapshot = {.fd = fd, .on_progress = keep_going};
    cleanup_free char *problem = nullptr;
    int rc;

    script.next = (const char *)data;
    script.left = size;
    rc = redis_snapshot_download(&endpoint, deadline_in(60000), &snapshot, &problem);
    if (accepted("download", rc == 0))
        check_file(&snapshot, data, size - script.left);
    else
        require(problem && !strpbrk(problem, "\r\n"));
    return 0;
}
