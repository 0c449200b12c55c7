// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The sockets are looked up for each notification, which costs nothing while the node is healthy.
 */
#include "watch/clients/minority.h"

#include "common/vrrp.h"
#include "config.h"
#include "lib/base/util.h"
#include <glob.h>
#include <sys/socket.h>
#include <sys/un.h>

static void send_datagram(const char *path)
{
    cleanup_close int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    struct sockaddr_un address = {.sun_family = AF_UNIX};

    snprintf(address.sun_path, sizeof(address.sun_path), "%s", path);
    (void)sendto(fd, "\n", 1, 0, (struct sockaddr *)&address, sizeof(address));
}

void minority_notify(bool is_in_minority, int64_t *sent_ms)
{
    glob_t sockets = {0};

    if (!is_in_minority || clock_ms() < *sent_ms + VRRP_MINORITY_REPEAT_MS)
        return;
    *sent_ms = clock_ms();
    (void)glob(VRRP_RUN_DIRS "*/" VRRP_MINORITY_SOCKET, 0, NULL, &sockets);
    for (size_t i = 0; i < sockets.gl_pathc; i++)
        send_datagram(sockets.gl_pathv[i]);
    globfree(&sockets);
}
