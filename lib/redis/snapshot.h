// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Downloads a server's dataset as an RDB file, using the replication protocol.
 *
 * `valkey-cli --rdb` is no substitute: it does not announce its version, and so receives an old RDB
 * format, and a child process could not report progress.
 */
#ifndef RHA_LIB_REDIS_SNAPSHOT_H
#define RHA_LIB_REDIS_SNAPSHOT_H

#include "lib/redis/client.h"

struct redis_snapshot {
    int fd; /* The caller's empty output file. */
    /* This is called at least twice a second. Returning false cancels the download. */
    bool (*on_progress)(const struct redis_snapshot *snapshot, void *data);
    void *data;
    /* The download sets the remaining fields. */
    int64_t received;  /* Bytes so far. */
    int64_t total;     /* Bytes; -1 if the server does not announce the size. */
    bool write_failed; /* The error came from the output file, not from the server. */
};

/*
 * Downloads a snapshot from the server. The endpoint's user needs the ACL permissions +replconf and
 * +sync. The caller syncs the file. Returns 0, -ECANCELED, -ETIMEDOUT if the deadline passes or the
 * server is silent for 30 s, -EREMOTEIO if the server refuses, or another -errno. After a failure
 * the caller frees *problem.
 */
[[nodiscard]] int redis_snapshot_download(const struct redis_endpoint *endpoint,
                                          struct deadline deadline, struct redis_snapshot *snapshot,
                                          char **problem);

#endif
