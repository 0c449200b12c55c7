// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The server responds to SYNC with newlines while it prepares the snapshot. Then it sends either
 * "$SIZE\r\n" and that many bytes, or "$EOF:MARK\r\n", the bytes, and the same 40-byte mark again.
 */
#include "lib/redis/snapshot.h"

#include "lib/base/fd.h"
#include "lib/redis/wire.h"
#include <errno.h>
#include <string.h>
#include <sys/param.h>

constexpr int IDLE_TIMEOUT_MS = 30000;
constexpr int POLL_MS = 200;
constexpr int MARK_SIZE = 40;
constexpr int HEADER_SIZE = 512;
constexpr int BUFFER_SIZE = 65536;

struct download {
    struct redis_wire wire;
    struct redis_snapshot *snapshot;
    struct deadline deadline;
    char *refusal; /* The last reply if it was an error, otherwise NULL. */
};

/* Waits for a short time. Returns 0 if the socket is ready, -EAGAIN if not, or another -errno. */
static int wait_for_socket(struct download *download, struct deadline deadline)
{
    struct redis_snapshot *snapshot = download->snapshot;
    int rc;

    if (!snapshot->on_progress(snapshot, snapshot->data))
        return -ECANCELED;
    if (deadline_passed(deadline_min(deadline, download->deadline)))
        return -ETIMEDOUT;
    rc = fd_wait(download->wire.fd, redis_wire_events(&download->wire), deadline_in(POLL_MS));
    return rc == -ETIMEDOUT ? -EAGAIN : rc;
}

/* Returns 0 for any reply. An error reply is stored in download->refusal. */
static int receive_reply(struct download *download)
{
    struct deadline deadline = deadline_in(IDLE_TIMEOUT_MS);
    cleanup_strlist struct strlist reply = {};

    free(steal_pointer(&download->refusal));
    while (!reply.count) {
        int rc = wait_for_socket(download, deadline);

        if (!rc)
            rc = redis_wire_pump(&download->wire);
        if (!rc)
            rc = redis_wire_reply(&download->wire, &reply);
        if (rc == -EREMOTEIO && reply.count)
            download->refusal = xstrdup(reply.item[0]);
        else if (rc && rc != -EAGAIN)
            return rc;
    }
    return 0;
}

/*
 * Negotiates the options and queues SYNC. A server rejects the options that it does not know, and
 * works without them.
 */
static int handshake(struct download *download, const struct redis_endpoint *endpoint)
{
    static const char *const options[][4] = {
        {"REPLCONF", "capa", "eof", nullptr},
        {"REPLCONF", "rdb-only", "1", nullptr},
        /* Otherwise Valkey 9 uses an old RDB format that cannot hold the TTLs of hash fields. */
        {"REPLCONF", "version", "255.255.255", nullptr},
    };
    int rc = redis_wire_open(&download->wire, endpoint, true);

    if (!rc)
        rc = receive_reply(download);
    if (rc)
        return rc;
    if (redis_wire_check_greeting(endpoint->password, download->refusal))
        return -EREMOTEIO;
    for (size_t i = 0; i < ARRAY_SIZE(options); i++) {
        redis_wire_queue(&download->wire, options[i]);
        rc = receive_reply(download);
        if (rc)
            return rc;
    }
    free(steal_pointer(&download->refusal));
    redis_wire_queue(&download->wire, (const char *const[]){"SYNC", nullptr});
    return 0;
}

/* Returns the number of bytes, which is at least 1, or -errno. */
static ssize_t receive_bytes(struct download *download, char *bytes, size_t size)
{
    struct deadline deadline = deadline_in(IDLE_TIMEOUT_MS);

    for (;;) {
        /* TLS may have buffered bytes, so the socket is polled only after an empty read. */
        ssize_t count = redis_wire_transfer(&download->wire, bytes, size);
        int rc;

        if (count)
            return count;
        rc = wait_for_socket(download, deadline);
        if (rc && rc != -EAGAIN)
            return rc;
    }
}

/* Reads the first line that is not empty. */
static int receive_header(struct download *download, char header[HEADER_SIZE])
{
    size_t length = 0;

    while (length + 1 < HEADER_SIZE) {
        char byte = 0;
        ssize_t count = receive_bytes(download, &byte, 1);

        if (count < 0)
            return (int)count;
        if (byte == '\n' && length) {
            header[length] = '\0';
            return 0;
        }
        if (byte != '\n' && byte != '\r')
            header[length++] = byte;
    }
    return -EPROTO;
}

static int store(struct redis_snapshot *snapshot, const char *bytes, size_t length)
{
    while (length) {
        ssize_t count = write(snapshot->fd, bytes, length);

        if (count < 0 && errno == EINTR)
            continue;
        if (count < 0) {
            snapshot->write_failed = true;
            return -errno;
        }
        bytes += count;
        length -= (size_t)count;
        snapshot->received += count;
    }
    return snapshot->on_progress(snapshot, snapshot->data) ? 0 : -ECANCELED;
}

static int receive_sized(struct download *download)
{
    struct redis_snapshot *snapshot = download->snapshot;
    char buffer[BUFFER_SIZE] = {};
    int rc = 0;

    while (!rc && snapshot->received < snapshot->total) {
        size_t wanted = (size_t)MIN(snapshot->total - snapshot->received, BUFFER_SIZE);
        ssize_t count = receive_bytes(download, buffer, wanted);

        rc = count < 0 ? (int)count : store(snapshot, buffer, (size_t)count);
    }
    return rc;
}

/*
 * Receives and stores data up to the end mark. The last bytes are always held back, because they
 * may turn out to be the mark.
 */
static int receive_until_mark(struct download *download, const char *mark)
{
    char buffer[BUFFER_SIZE] = {};
    size_t buffered = 0;

    while (buffered < MARK_SIZE || memcmp(buffer, mark, MARK_SIZE) != 0) {
        ssize_t count = receive_bytes(download, buffer + buffered, sizeof(buffer) - buffered);
        int rc;

        if (count < 0)
            return (int)count;
        buffered += (size_t)count;
        if (buffered <= MARK_SIZE)
            continue;
        rc = store(download->snapshot, buffer, buffered - MARK_SIZE);
        if (rc)
            return rc;
        memmove(buffer, buffer + buffered - MARK_SIZE, MARK_SIZE);
        buffered = MARK_SIZE;
    }
    return 0;
}

static int receive_snapshot(struct download *download)
{
    char header[HEADER_SIZE] = "";
    int rc = receive_header(download, header);

    if (rc)
        return rc;
    if (*header == '-') {
        download->refusal = xstrdup(header + 1);
        return -EREMOTEIO;
    }
    if (str_starts(header, "$EOF:") && strlen(header) == strlen("$EOF:") + MARK_SIZE)
        return receive_until_mark(download, header + strlen("$EOF:"));
    if (*header != '$' || parse_int64(header + 1, 0, INT64_MAX, &download->snapshot->total) < 0)
        return -EPROTO;
    return receive_sized(download);
}

int redis_snapshot_download(const struct redis_endpoint *endpoint, struct deadline deadline,
                            struct redis_snapshot *snapshot, char **problem)
{
    struct download download = {.snapshot = snapshot, .deadline = deadline};
    int rc;

    snapshot->received = 0;
    snapshot->total = -1;
    snapshot->write_failed = false;
    *problem = nullptr;
    rc = handshake(&download, endpoint);
    if (!rc)
        rc = receive_snapshot(&download);
    if (rc) {
        *problem =
            xstrdup(download.refusal ? download.refusal : redis_wire_problem(&download.wire, rc));
        str_one_line(*problem);
    }
    free(download.refusal);
    redis_wire_close(&download.wire);
    return rc;
}
