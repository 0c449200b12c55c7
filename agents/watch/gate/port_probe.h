// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Tests whether this node can connect to the primary's gate. HAProxy checks only the server's own
 * port, so nothing else would show a firewall that blocks the gate's.
 */
#ifndef RHA_WATCH_GATE_PORT_PROBE_H
#define RHA_WATCH_GATE_PORT_PROBE_H

#include <stdbool.h>
#include <stdint.h>

/* Only `fd` needs an initial value other than zero. */
struct port_probe {
    int fd; /* The connection attempt, or -1. */
    int64_t started_ms;
    int attempts; /* The attempts since the last success, including the current one. */
};

/*
 * Advances the probe without blocking, and must be called several times per second. Returns true if
 * the last attempts have failed.
 */
bool port_probe_update(struct port_probe *probe, const char *host, int port);

/* Cancels the attempt, and forgets the results. */
void port_probe_reset(struct port_probe *probe);

#endif
