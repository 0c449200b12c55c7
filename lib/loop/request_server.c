// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Serves one-line requests on a helper daemon's Unix socket.
 *
 * A reply fits into the socket buffer, so sending never blocks, and a client whose buffer is full
 * is disconnected. The number of connections is limited. At the limit, a new connection evicts the
 * oldest one that has not sent a request yet. If there is none, the new connection is closed and
 * its client must retry.
 */
#include "lib/loop/loop.h"

#include "lib/base/log.h"
#include "lib/base/memory.h"
#include "lib/base/socket.h"
#include <errno.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>

constexpr int CONNECTIONS_MAX = 8;

struct request {
    struct request_server *server;
    struct loop_watch *input;
    int fd;
    bool is_dispatched; /* The request was passed to the handler. */
    unsigned tag;
    size_t length;
    char line[REQUEST_LINE_SIZE];
};

struct request_server {
    struct loop *loop;
    int fd;
    request_fn fn;
    void *data;
    /* Oldest first, and NULL-terminated. */
    struct request *requests[CONNECTIONS_MAX + 1];
};

static void request_close(struct request *request)
{
    struct request **slot = request->server->requests;

    while (*slot != request)
        slot++;
    for (; *slot; slot++)
        slot[0] = slot[1];
    loop_watch_free(request->input);
    close(request->fd);
    free(request);
}

void request_reply(struct request *request, const char *text)
{
    cleanup_free char *lines = xasprintf("%s\n", text);
    ssize_t length = (ssize_t)strlen(lines);

    if (send(request->fd, lines, (size_t)length, MSG_NOSIGNAL | MSG_DONTWAIT) != length)
        log_debug("client disconnected before the reply was sent: %s", strerror(errno));
    request_close(request);
}

void request_set_tag(struct request *request, unsigned tag)
{
    request->tag = tag;
}

struct request *request_find(const struct request_server *server, unsigned tag)
{
    struct request *const *request = server->requests;

    while (*request && (*request)->tag != tag)
        request++;
    return *request;
}

static void on_readable(void *data)
{
    struct request *request = data;
    size_t space = sizeof(request->line) - 1 - request->length;
    ssize_t received = recv(request->fd, request->line + request->length, space, MSG_DONTWAIT);
    char *end;

    if (received < 0 && (errno == EAGAIN || errno == EINTR))
        return;
    if (received <= 0 || request->is_dispatched) {
        request_close(request);
        return;
    }
    request->length += (size_t)received;
    request->line[request->length] = '\0';
    end = strchr(request->line, '\n');
    if (end) {
        *end = '\0';
        request->is_dispatched = true;
        request->server->fn(request->server->data, request, request->line);
    } else if (request->length == sizeof(request->line) - 1) {
        request_close(request);
    }
}

static bool is_full(const struct request_server *server)
{
    return server->requests[CONNECTIONS_MAX - 1] != nullptr;
}

/* Closes the oldest connection that has not sent a request yet, if there is one. */
static void evict_idle_connection(struct request_server *server)
{
    for (struct request **slot = server->requests; *slot; slot++) {
        if (!(*slot)->is_dispatched) {
            request_close(*slot);
            return;
        }
    }
}

static void accept_connection(void *data)
{
    struct request_server *server = data;
    struct request *request, **slot = server->requests;
    int fd = accept4(server->fd, nullptr, nullptr, SOCK_CLOEXEC | SOCK_NONBLOCK);

    if (fd < 0)
        return;
    if (is_full(server))
        evict_idle_connection(server);
    if (is_full(server)) {
        close(fd);
        return;
    }
    while (*slot)
        slot++;
    request = *slot = xcalloc(1, sizeof(*request));
    *request = (struct request){.server = server, .fd = fd};
    if (loop_watch_new(server->loop, fd, POLLIN, on_readable, request, &request->input))
        request_close(request);
}

int request_server_open(struct loop *loop, const char *path, request_fn fn, void *data,
                        struct request_server **server)
{
    int fd = fd_unix_listen(path, CONNECTIONS_MAX);
    struct loop_watch *input;

    if (fd < 0)
        return fd;
    *server = xcalloc(1, sizeof(**server));
    **server = (struct request_server){.loop = loop, .fd = fd, .fn = fn, .data = data};
    return loop_watch_new(loop, fd, POLLIN, accept_connection, *server, &input);
}
