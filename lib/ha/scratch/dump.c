// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * RDB files contain what clients wrote, so root only copies them and never parses them.
 */
#include "lib/ha/scratch/dump.h"

#include "lib/base/fd.h"
#include "lib/ha/redis_resource/settings/loader.h"
#include "lib/ha/resource/helper.h"
#include "lib/ha/resource/product.h"
#include "lib/process/run.h"
#include "lib/redis/snapshot.h"
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/param.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <sys/statvfs.h>

constexpr int REPLY_MS = 3000;
constexpr int VERIFY_MS = 60 * 60 * 1000;
constexpr int DOWNLOAD_MS = 24 * 60 * 60 * 1000;
#define COPY_CHUNK (16 * MB)
/* A temporary copy must leave this many bytes free for the state files and the CIB. */
#define DISK_RESERVE (INT64_C(64) << 20)

struct step {
    const struct dump *dump;
    struct progress progress;
};

/* ---- Configuration ---- */

int dump_open(struct dump *dump, const char *resource)
{
    int rc;

    dump->context = helper_context("redis", resource, "");
    dump->context.deadline = deadline_in(DUMP_OPEN_MS);
    rc = helper_params_read(&dump->context, redis_param_table, &dump->params);
    if (rc)
        return rc;
    redis_server_open(&dump->server, &dump->context, &dump->params);
    return 0;
}

/* ---- Servers ---- */

struct redis_endpoint dump_endpoint(const struct dump *dump, const struct report_node *node)
{
    struct redis_endpoint endpoint = dump->server.endpoint;

    endpoint.host = node->host;
    endpoint.port = node->port;
    endpoint.unix_path = nullptr;
    endpoint.user = nullptr; /* The owner of a process on another machine cannot be checked. */
    return endpoint;
}

int dump_command(const struct redis_endpoint *endpoint, const char *const *command,
                 struct strlist *reply, const char **problem)
{
    struct deadline deadline = deadline_in(REPLY_MS);
    cleanup_redis_client struct redis_client *client = nullptr;
    char *refusal = nullptr;
    int rc = redis_client_open(endpoint, deadline, &client, &refusal);

    *problem = text_own(refusal);
    if (rc)
        return rc;
    rc = redis_command_even_if_detached(client, deadline, reply, command);
    if (rc)
        *problem =
            text_format("%s", rc == -EREMOTEIO ? redis_client_error_text(client) : strerror(-rc));
    return rc;
}

int dump_query_info(const struct redis_endpoint *endpoint, struct redis_info *info)
{
    struct deadline deadline = deadline_in(REPLY_MS);
    cleanup_redis_client struct redis_client *client = nullptr;
    cleanup_strlist struct strlist reply = {};
    cleanup_free char *problem = nullptr;
    int rc = redis_client_open(endpoint, deadline, &client, &problem);

    if (rc)
        return rc;
    rc = redis_command_info(client, deadline, &reply);
    if (rc)
        return rc;
    return redis_info_parse(reply.item[0], info);
}

/* ---- Files ---- */

static bool on_download_progress(const struct redis_snapshot *snapshot, void *data)
{
    struct step *step = data;

    progress_update(&step->progress, snapshot->received, snapshot->total);
    return step->dump->should_continue(step->dump->data);
}

const char *dump_download(const struct dump *dump, const struct report_node *node, int fd,
                          bool *write_failed)
{
    const struct credentials *credentials = &dump->server.credentials;
    struct redis_endpoint endpoint = dump_endpoint(dump, node);
    struct step step = {dump,
                        progress_begin(text_format("Copying the dataset from %s", node->name))};
    struct redis_snapshot snapshot = {.fd = fd, .on_progress = on_download_progress, .data = &step};
    cleanup_free char *problem = nullptr;
    int rc;

    if (credentials->replication_password) {
        endpoint.username = credentials->replication_username;
        endpoint.password = credentials->replication_password;
    }
    rc = redis_snapshot_download(&endpoint, deadline_in(DOWNLOAD_MS), &snapshot, &problem);
    if (!rc && fsync(fd) < 0) {
        rc = -errno;
        snapshot.write_failed = true;
    }
    *write_failed = snapshot.write_failed;
    if (rc == -ECANCELED)
        return DUMP_INTERRUPTED;
    if (snapshot.write_failed)
        return text_format("the file cannot be written: %s", strerror(-rc));
    return rc ? text_format("the transfer from %s failed: %s", node->name, problem) : nullptr;
}

/* Returns 0 or -errno, which is -ECANCELED after an interruption. */
static int copy_bytes(const struct dump *dump, const struct dump_copy *copy)
{
    off_t copied = 0;

    while (copied < copy->size) {
        size_t chunk = (size_t)MIN(copy->size - copied, COPY_CHUNK);
        ssize_t count = sendfile(copy->to, copy->from, &copied, chunk);

        if (count <= 0)
            return count < 0 ? -errno : -ENODATA;
        if (!dump->should_continue(dump->data))
            return -ECANCELED;
        progress_update(copy->progress, copy->done + copied, copy->total);
    }
    return 0;
}

const char *dump_copy(const struct dump *dump, const struct dump_copy *copy)
{
    int rc = copy_bytes(dump, copy);

    if (rc == -ECANCELED)
        return DUMP_INTERRUPTED;
    if (rc == -ENODATA)
        return "the file has shrunk while it was being copied";
    return rc ? text_format("the file cannot be copied: %s", strerror(-rc)) : nullptr;
}

/* Returns the program that verifies RDB files, or the name of the one that is missing. */
static const char *find_checker(const struct dump *dump)
{
    const char *path = text_own(product_find_tool(dump->server.binary, PROGRAM_RDB_CHECKER));

    return path ? path : product_of(dump->server.binary)->programs[PROGRAM_RDB_CHECKER];
}

static bool on_verification_progress(void *data)
{
    struct step *step = data;

    progress_update(&step->progress, -1, -1);
    return step->dump->should_continue(step->dump->data);
}

/*
 * Reopens a file for reading only. Redis's user must not get a descriptor with write access.
 * Returns a descriptor or -errno.
 */
static int reopen_read_only(const struct dump *dump, int fd)
{
    cleanup_privileges struct privileges before = privileges_assume(&dump->server.privileges);
    int copy = open(text_format("/proc/self/fd/%d", fd), O_RDONLY | O_CLOEXEC);

    return copy < 0 ? -errno : copy;
}

/* Runs the checker on `input`, which Redis's user has opened. */
static const char *run_checker(const struct dump *dump, int input, struct rdb_summary *summary)
{
    const char *const argv[] = {find_checker(dump), "/proc/self/fd/0", nullptr};
    struct step step = {dump, progress_begin("Verifying the file")};
    const struct run_options options = {.deadline = deadline_in(VERIFY_MS),
                                        .should_continue = on_verification_progress,
                                        .data = &step,
                                        .user = &dump->server.privileges,
                                        .input = input};
    cleanup_run struct run_result result = {};
    int rc = input < 0 ? input : run_program_as(&options, argv, &result);

    if (!dump->should_continue(dump->data))
        return DUMP_INTERRUPTED;
    if (rc)
        return text_format("%s cannot be run: %s", argv[0], strerror(-rc));
    if (result.exit_code && strstr(result.output, "Unexpected EOF"))
        return text_format("%s refuses the file: it is truncated or damaged", argv[0]);
    if (result.exit_code)
        return text_format("%s refuses the file: it is damaged, or from a newer server version",
                           argv[0]);
    if (!rdb_summary_parse(result.output, summary))
        return text_format("the output of %s was not understood", argv[0]);
    return nullptr;
}

/* Copies `size` bytes into the empty file `copy`, with mode 0644. Returns 0 or -errno. */
static int copy_world_readable(const struct dump *dump, int from, int copy, int64_t size)
{
    struct progress progress = progress_begin("Copying the file to the local disk to verify it");
    struct statvfs disk;
    int64_t needed = 2 * size + DISK_RESERVE; /* Redis may have to save on the same disk. */

    if (fchmod(copy, 0644) < 0 || fstatvfs(copy, &disk) < 0)
        return -errno;
    if (disk.f_blocks && (int64_t)(disk.f_bavail * disk.f_frsize) < needed)
        return -ENOSPC;
    return copy_bytes(
        dump, &(struct dump_copy){
                  .from = from, .to = copy, .size = size, .progress = &progress, .total = size});
}

/*
 * Verifies a temporary copy of the file. Some mounts are for root only (FUSE, CIFS), so the checker
 * gets a copy of what was written. The copy has no name, so nobody else can open it, and it
 * disappears even if this process is killed.
 */
static const char *verify_copy(const struct dump *dump, int fd, struct rdb_summary *summary)
{
    cleanup_close int copy = open(dump->context.state_dir, O_TMPFILE | O_RDWR | O_CLOEXEC, 0600);
    cleanup_close int input = -1;
    int rc = copy < 0 ? -errno : copy_world_readable(dump, fd, copy, summary->size);

    if (rc == -ECANCELED)
        return DUMP_INTERRUPTED;
    if (rc)
        return text_format("Redis's user may not read files in this directory, and a copy for "
                           "verification cannot be made in %s: %s",
                           dump->context.state_dir, strerror(-rc));
    input = reopen_read_only(dump, copy);
    return run_checker(dump, input, summary);
}

const char *dump_verify(const struct dump *dump, int fd, struct rdb_summary *summary)
{
    cleanup_close int input = reopen_read_only(dump, fd);
    struct stat status;

    if (fstat(fd, &status) < 0)
        return text_format("the file cannot be read: %s", strerror(errno));
    *summary = (struct rdb_summary){.size = status.st_size};
    if (input == -EACCES || input == -EPERM)
        return verify_copy(dump, fd, summary);
    return run_checker(dump, input, summary);
}
