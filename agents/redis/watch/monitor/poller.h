// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Keeps a connection to the local server, configures the server on each connection, and polls it.
 */
#ifndef RHA_REDIS_WATCH_MONITOR_POLLER_H
#define RHA_REDIS_WATCH_MONITOR_POLLER_H

#include "agents/redis/watch/core/watch.h"

/* Starts polling. An unresponsive server is reported as PROTOCOL_EVENT_SERVER_SILENT. */
struct poller *poller_open(struct watch *watch);

#endif
