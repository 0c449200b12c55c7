// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The sender finds the receivers by their sockets, so neither side has a connection to maintain.
 */
#include "lib/ha/routing/relay.h"

#include "config.h"
#include "lib/base/socket.h"
#include <glob.h>
#include <sys/socket.h>

void relay_send_to(const char *pattern, const void *bytes, size_t length)
{
    glob_t paths = {};

    (void)glob(pattern, GLOB_BRACE, nullptr, &paths);
    for (size_t i = 0; i < paths.gl_pathc; i++) {
        struct sockaddr_un address;
        cleanup_close int fd = fd_unix(paths.gl_pathv[i], SOCK_DGRAM, &address);

        if (fd >= 0)
            (void)sendto(fd, bytes, length, 0, (struct sockaddr *)&address, sizeof(address));
    }
    globfree(&paths);
}

void relay_send(const void *bytes, size_t length)
{
    relay_send_to(RHA_RUN_DIR "/{haproxy,sentinel}/*/" RELAY_SOCKET_NAME, bytes, length);
}
