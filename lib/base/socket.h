// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Non-blocking Unix and TCP sockets.
 */
#ifndef RHA_LIB_BASE_SOCKET_H
#define RHA_LIB_BASE_SOCKET_H

#include "lib/base/fd.h"

struct sockaddr_un;

/*
 * Sends a request and reads the reply until the server closes the connection. The caller frees
 * *reply. Returns 0 on success, -ECONNRESET if the reply is empty, -EFBIG if it exceeds `limit`
 * bytes, -ETIMEDOUT, or another negative errno value.
 */
[[nodiscard]] int fd_request(int fd, const char *line, size_t limit, struct deadline deadline,
                             char **reply);

/*
 * Creates a non-blocking Unix socket of `type`, such as SOCK_STREAM, and fills in `address`.
 * Returns a descriptor that the caller closes, -ENAMETOOLONG, or another negative errno value.
 */
[[nodiscard]] int fd_unix(const char *path, int type, struct sockaddr_un *address);
/*
 * Connects to a Unix socket. Returns a non-blocking descriptor that the caller closes, or a
 * negative errno value.
 */
[[nodiscard]] int fd_unix_connect(const char *path);
/* Listens at `path`, replacing any existing socket. Returns the same as fd_unix_connect(). */
[[nodiscard]] int fd_unix_listen(const char *path, int backlog);
/*
 * Starts a non-blocking TCP connection. The socket becomes writable when the attempt has finished,
 * and SO_ERROR then gives the result. `host` may be a name only if `resolve` is true. Returns a
 * descriptor that the caller closes, -EHOSTUNREACH if the name cannot be resolved, -EINVAL if a
 * numeric address was required, or another negative errno value.
 */
[[nodiscard]] int fd_tcp_connect(const char *host, int port, bool resolve);

#endif
