// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * A message is its size as a uint32_t, followed by NUL-terminated strings.
 *
 * The program is executed as root and drops its privileges itself. A mere fork would keep the
 * caller's secrets and its shared memory with the cluster daemons. An exec as "nobody" would let
 * other processes of that user attach a debugger before the program could forbid it.
 */
#include "lib/process/unprivileged.h"

#include "lib/base/fd.h"
#include "lib/base/memory.h"
#include "lib/process/child.h"
#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/socket.h>

constexpr int REQUEST_MAX = 16 << 20; /* In bytes. A request may contain CA certificates. */
constexpr int TRANSFER_MS = 60000;    /* The program waits this long for the rest of a message. */

/* ---- Messages ---- */

/* Sends (POLLOUT) or receives (POLLIN) exactly `size` bytes. Returns 0 or -errno. */
static int transfer(int fd, short direction, void *data, size_t size, struct deadline deadline)
{
    char *bytes = data;

    while (size) {
        int rc = fd_wait(fd, direction, deadline);
        ssize_t count;

        if (rc)
            return rc;
        count = direction == POLLIN ? recv(fd, bytes, size, MSG_DONTWAIT)
                                    : send(fd, bytes, size, MSG_DONTWAIT | MSG_NOSIGNAL);
        if (count < 0 && (errno == EAGAIN || errno == EINTR))
            continue;
        if (count <= 0)
            return -ECONNRESET;
        bytes += count;
        size -= (size_t)count;
    }
    return 0;
}

static int send_message(int fd, const struct strlist *message, struct deadline deadline)
{
    cleanup_free char *bytes = nullptr;
    uint32_t size = 0;
    char *end;
    int rc;

    for (size_t i = 0; i < message->count; i++)
        size += (uint32_t)strlen(message->item[i]) + 1;
    bytes = xcalloc(1, sizeof(size) + size);
    end = mempcpy(bytes, &size, sizeof(size));
    for (size_t i = 0; i < message->count; i++)
        end = stpcpy(end, message->item[i]) + 1;
    rc = transfer(fd, POLLOUT, bytes, sizeof(size) + size, deadline);
    explicit_bzero(bytes, sizeof(size) + size);
    return rc;
}

static int receive_message(int fd, size_t limit, struct deadline deadline, struct strlist *message)
{
    cleanup_free char *bytes = nullptr;
    uint32_t size = 0;
    int rc = transfer(fd, POLLIN, &size, sizeof(size), deadline);

    if (rc)
        return rc;
    if (size > limit)
        return -EBADMSG;
    bytes = xcalloc(1, size + 1);
    rc = transfer(fd, POLLIN, bytes, size, deadline);
    for (size_t at = 0; !rc && at < size; at += strlen(bytes + at) + 1)
        strlist_add(message, xstrdup(bytes + at));
    explicit_bzero(bytes, size);
    return rc;
}

/* Replaces the characters that are not printable. Returns true if there were none. */
static bool make_printable(const struct strlist *message)
{
    bool was_printable = true;

    for (size_t i = 0; i < message->count; i++) {
        for (char *c = message->item[i]; *c; c++) {
            if (*c < ' ' || *c > '~') {
                *c = '?';
                was_printable = false;
            }
        }
    }
    return was_printable;
}

/* ---- The caller ---- */

static int start(struct unprivileged *child)
{
    const char *const argv[] = {child->program, nullptr};
    struct proc_spec spec = {.argv = argv, .changes_user = true};
    int ends[2], rc = child_socket_pair(ends);

    if (rc)
        return rc;
    spec.input = ends[1];
    rc = proc_start(&spec, &child->process);
    close(ends[1]);
    if (rc)
        close(ends[0]);
    child->fd = ends[0];
    return rc;
}

void unprivileged_close(struct unprivileged *child)
{
    if (!child->process.pid)
        return;
    child->process.exe[0] = '\0'; /* It may have executed another program. */
    (void)proc_signal(&child->process, SIGKILL);
    close(child->fd);
    child->process.pid = 0;
}

int unprivileged_call(struct unprivileged *child, const struct strlist *request,
                      struct deadline deadline, struct strlist *reply)
{
    size_t limit = child->reply_max ? child->reply_max : UNPRIVILEGED_REPLY_MAX;
    int rc;

    /* Between requests, the connection is readable only if the program has exited or misbehaves. */
    if (child->process.pid && fd_wait(child->fd, POLLIN, deadline_in(0)) != -ETIMEDOUT)
        unprivileged_close(child);
    rc = child->process.pid ? 0 : start(child);
    if (!rc)
        rc = send_message(child->fd, request, deadline);
    if (!rc)
        rc = receive_message(child->fd, limit, deadline, reply);
    if (!rc && !make_printable(reply))
        rc = -EBADMSG;
    if (rc) {
        unprivileged_close(child);
        strlist_clear(reply);
    }
    return rc;
}

/* ---- The program ---- */

static int serve_request(unprivileged_fn *handle)
{
    cleanup_secrets struct strlist request = {};
    cleanup_strlist struct strlist reply = {};
    int rc = fd_wait(STDIN_FILENO, POLLIN, deadline_in(INT32_MAX));

    if (rc == -ETIMEDOUT)
        return 0;
    rc = receive_message(STDIN_FILENO, REQUEST_MAX, deadline_in(TRANSFER_MS), &request);
    if (rc)
        return rc;
    handle(&request, &reply);
    (void)make_printable(&reply);
    return send_message(STDIN_FILENO, &reply, deadline_in(TRANSFER_MS));
}

void unprivileged_serve(unprivileged_fn *handle)
{
    const struct privileges nobody = {.uid = NOBODY_ID, .gid = NOBODY_ID};

    signal(SIGPIPE, SIG_IGN);
    if (geteuid() == 0 && child_become_user(&nobody))
        _exit(1);
    if (setrlimit(RLIMIT_NPROC, &(struct rlimit){}))
        _exit(1);
    while (serve_request(handle) == 0)
        ;
    _exit(0);
}
