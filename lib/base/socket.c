// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Non-blocking Unix and TCP sockets.
 */
#include "lib/base/socket.h"

#include "lib/base/file.h"
#include "lib/base/memory.h"
#include <errno.h>
#include <netdb.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>

static int send_text(int fd, const char *text, struct deadline deadline)
{
    for (;;) {
        ssize_t count = send(fd, text, strlen(text), MSG_NOSIGNAL);
        int rc;

        if (count < 0 && errno != EAGAIN)
            return errno == EPIPE ? -ECONNRESET : -errno;
        if (count > 0)
            text += count;
        if (!*text)
            return 0;
        rc = fd_wait(fd, POLLOUT, deadline);
        if (rc)
            return rc;
    }
}

int fd_request(int fd, const char *line, size_t limit, struct deadline deadline, char **reply)
{
    int rc = send_text(fd, line, deadline);

    if (rc)
        return rc;
    rc = fd_read_all(fd, 0, limit, &deadline, reply);
    if (rc || **reply)
        return rc;
    free(steal_pointer(reply));
    return -ECONNRESET;
}

int fd_unix(const char *path, int type, struct sockaddr_un *address)
{
    int fd;

    *address = (struct sockaddr_un){.sun_family = AF_UNIX};
    if (strlen(path) >= sizeof(address->sun_path))
        return -ENAMETOOLONG;
    strcpy(address->sun_path, path);
    fd = socket(AF_UNIX, type | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    return fd < 0 ? -errno : fd;
}

int fd_unix_listen(const char *path, int backlog)
{
    struct sockaddr_un address;
    int fd = fd_unix(path, SOCK_STREAM, &address);

    if (fd < 0)
        return fd;
    (void)file_remove(path);
    if (bind(fd, (struct sockaddr *)&address, sizeof(address)) == 0 && listen(fd, backlog) == 0)
        return fd;
    return close_with_errno(fd);
}

int fd_unix_connect(const char *path)
{
    struct sockaddr_un address;
    int fd = fd_unix(path, SOCK_STREAM, &address);

    if (fd < 0 || connect(fd, (struct sockaddr *)&address, sizeof(address)) == 0)
        return fd;
    return close_with_errno(fd);
}

/* Like Redis's own clients, this prefers IPv4 and falls back to IPv6. */
static struct addrinfo *resolve_tcp_address(const char *host, int port, bool resolve)
{
    struct addrinfo hints = {
        .ai_flags = resolve ? 0 : AI_NUMERICHOST, .ai_family = AF_INET, .ai_socktype = SOCK_STREAM};
    struct addrinfo *address = nullptr;
    char service[16];

    snprintf(service, sizeof(service), "%d", port);
    if (getaddrinfo(host, service, &hints, &address) == 0)
        return address;
    hints.ai_family = AF_INET6;
    if (getaddrinfo(host, service, &hints, &address) == 0)
        return address;
    return nullptr;
}

static int start_connecting(int fd, const struct addrinfo *address)
{
    int enabled = 1;

    if (setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &enabled, sizeof(enabled)) < 0)
        return -errno;
    if (connect(fd, address->ai_addr, address->ai_addrlen) < 0 && errno != EINPROGRESS)
        return -errno;
    return 0;
}

int fd_tcp_connect(const char *host, int port, bool resolve)
{
    struct addrinfo *address = resolve_tcp_address(host, port, resolve);
    int fd, rc;

    if (!address)
        return resolve ? -EHOSTUNREACH : -EINVAL;
    fd = socket(address->ai_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    rc = fd < 0 ? -errno : start_connecting(fd, address);
    freeaddrinfo(address);
    if (rc) {
        cleanup_closep(&fd);
        return rc;
    }
    return fd;
}
