// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Direct access to the cluster's servers: the local Redis configuration, connections to any node,
 * and downloading and verifying RDB files.
 *
 * A function that returns a string returns NULL on success and otherwise the problem. The string
 * need not be freed.
 */
#ifndef RHA_LIB_HA_SCRATCH_DUMP_H
#define RHA_LIB_HA_SCRATCH_DUMP_H

#include "lib/ha/redis_resource/settings/server.h"
#include "lib/ha/scratch/rdb_file.h"
#include "lib/ha/text/format.h"
#include "lib/ha/text/progress.h"
#include "lib/redis/info.h"

#define DUMP_OPEN_MS 10000 /* The time limit for connecting to a server. */

struct dump {
    struct ocf_context context;
    struct redis_params params;
    struct redis_server server; /* The caller closes this with redis_server_close(). */
    /* Long operations call this regularly. Returning false cancels them. */
    bool (*should_continue)(void *data);
    void *data;
};

#define DUMP_INTERRUPTED "the command was interrupted"

/*
 * Reads the Redis configuration, using the parameters of the local redis-watch. Returns 0 or
 * -errno. `resource` must outlive `dump`.
 */
[[nodiscard]] int dump_open(struct dump *dump, const char *resource);

/* Returns the endpoint of a node's server. It points into both arguments. */
struct redis_endpoint dump_endpoint(const struct dump *dump, const struct report_node *node);

/*
 * Runs one administrative command on a new connection, with a timeout of a few seconds. `reply` may
 * be NULL. Returns 0 or -errno, and sets *problem, which need not be freed, on failure.
 */
[[nodiscard]] int dump_command(const struct redis_endpoint *endpoint, const char *const *command,
                               struct strlist *reply, const char **problem);
/* Reads INFO in the same way. Returns 0 or -errno. */
[[nodiscard]] int dump_query_info(const struct redis_endpoint *endpoint, struct redis_info *info);

/*
 * Downloads a node's dataset into the empty file `fd`, and syncs it. *write_failed is set if the
 * problem is with the file and not with the server.
 */
const char *dump_download(const struct dump *dump, const struct report_node *node, int fd,
                          bool *write_failed);

struct dump_copy {
    int from, to; /* The first is read from its start, and the second written at its position. */
    int64_t size;
    struct progress *progress;
    int64_t done, total; /* The bytes of the step before this file, and all of them. */
};

/* Copies a file, which must have that size at least. It does not sync the copy. */
const char *dump_copy(const struct dump *dump, const struct dump_copy *copy);

/*
 * Runs redis-check-rdb on the whole file, as Redis's user. If that user may not read it, the
 * checker gets a temporary copy in the state directory.
 */
const char *dump_verify(const struct dump *dump, int fd, struct rdb_summary *summary);

#endif
