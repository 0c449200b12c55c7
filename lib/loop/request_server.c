// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * A companion's unix socket, at which others ask by a line. A line fits a socket's buffer, so no
 * answer waits. A caller who does not read until the buffer is full is disconnected. Callers are
 * few: one above the limit takes the place of the oldest that has asked nothing yet. If all have
 * asked, it is turned away and asks again.
 */
#include "lib/loop/loop.h"

#include "lib/base/log.h"
#include "lib/base/util.h"
#include <errno.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>

#define CALLERS_MAX 8

struct request {
    struct request_server *callers;
    struct loop_watch *input;
    int fd;
    bool waits; /* its line was taken */
    unsigned mark;
    size_t length;
    char line[REQUEST_LINE_SIZE];
};

struct request_server {
    struct loop *loop;
    int fd;
    request_fn fn;
    void *data;
    /* The oldest first, and NULL. One too many has a place until it is turned away. */
    struct request *caller[CALLERS_MAX + 2];
};

static void caller_end(struct request *caller)
{
    struct request **place = caller->callers->caller;

    while (*place != caller)
        place++;
    for (; *place; place++)
        place[0] = place[1];
    loop_watch_free(caller->input);
    close(caller->fd);
    free(caller);
}

void request_reply(struct request *caller, const char *text)
{
    cleanup_free char *lines = xasprintf("%s\n", text);
    ssize_t length = (ssize_t)strlen(lines);

    if (send(caller->fd, lines, (size_t)length, MSG_NOSIGNAL | MSG_DONTWAIT) != length)
        log_debug("a caller went away before its answer: %s", strerror(errno));
    caller_end(caller);
}

void request_set_tag(struct request *caller, unsigned mark)
{
    caller->mark = mark;
}

struct request *request_find(const struct request_server *callers, unsigned mark)
{
    struct request *const *caller = callers->caller;

    while (*caller && (*caller)->mark != mark)
        caller++;
    return *caller;
}

static void caller_read(void *data)
{
    struct request *caller = data;
    size_t space = sizeof(caller->line) - 1 - caller->length;
    ssize_t got = recv(caller->fd, caller->line + caller->length, space, MSG_DONTWAIT);
    char *end;

    if (got < 0 && (errno == EAGAIN || errno == EINTR))
        return;
    if (got <= 0 || caller->waits) {
        caller_end(caller);
        return;
    }
    caller->length += (size_t)got;
    caller->line[caller->length] = '\0';
    end = strchr(caller->line, '\n');
    if (end) {
        *end = '\0';
        caller->waits = true;
        caller->callers->fn(caller->callers->data, caller, caller->line);
    } else if (caller->length == sizeof(caller->line) - 1) {
        caller_end(caller);
    }
}

static void accept_caller(void *data)
{
    struct request_server *callers = data;
    struct request *caller, **place = callers->caller;
    int fd = accept4(callers->fd, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);

    if (fd < 0)
        return;
    while (callers->caller[CALLERS_MAX - 1] && *place && (*place)->waits)
        place++;
    if (callers->caller[CALLERS_MAX - 1] && *place)
        caller_end(*place);
    while (*place)
        place++;
    caller = *place = xcalloc(1, sizeof(*caller));
    *caller = (struct request){.callers = callers, .fd = fd};
    if (place == &callers->caller[CALLERS_MAX] ||
        loop_watch_new(callers->loop, fd, POLLIN, caller_read, caller, &caller->input))
        caller_end(caller);
}

static int listen_at(const char *path)
{
    struct sockaddr_un address;
    int fd = fd_unix(path, &address);

    if (fd < 0)
        return fd;
    (void)file_remove(path);
    if (bind(fd, (struct sockaddr *)&address, sizeof(address)) == 0 && listen(fd, CALLERS_MAX) == 0)
        return fd;
    int rc = -errno;
    close(fd);
    return rc;
}

int request_server_open(struct loop *loop, const char *path, request_fn fn, void *data,
                        struct request_server **callers)
{
    int fd = listen_at(path);
    struct loop_watch *input;

    if (fd < 0)
        return fd;
    *callers = xcalloc(1, sizeof(**callers));
    **callers = (struct request_server){.loop = loop, .fd = fd, .fn = fn, .data = data};
    return loop_watch_new(loop, fd, POLLIN, accept_caller, *callers, &input);
}
