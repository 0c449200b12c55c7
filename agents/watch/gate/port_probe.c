// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * An attempt has failed if it is not connected when the next one is due. Nothing is sent.
 */
#include "watch/gate/port_probe.h"

#include "lib/base/util.h"
#include <sys/socket.h>

#define INTERVAL_MS  800
#define FAILURES_MIN 2

static bool is_connected(int fd)
{
    struct sockaddr_storage peer;

    return getpeername(fd, (struct sockaddr *)&peer, &(socklen_t){sizeof(peer)}) == 0;
}

void port_probe_reset(struct port_probe *probe)
{
    cleanup_closep(&probe->fd);
    probe->fd = -1;
    probe->attempts = 0;
}

bool port_probe_update(struct port_probe *probe, const char *host, int port)
{
    if (probe->fd >= 0 && is_connected(probe->fd))
        port_probe_reset(probe);
    if (clock_ms() >= probe->started_ms + INTERVAL_MS) {
        cleanup_closep(&probe->fd);
        probe->fd = fd_tcp_connect(host, port, false);
        probe->started_ms = clock_ms();
        probe->attempts++;
    }
    return probe->attempts > FAILURES_MIN;
}
