// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Plays the primary in a partial resynchronization that transfers nothing. The replica keeps its
 * data, its replication ID and its offset, and creates its backlog.
 */
#ifndef RHA_LIB_REDIS_EMPTY_SYNC_H
#define RHA_LIB_REDIS_EMPTY_SYNC_H

#include "lib/base/clock.h"

#define REDIS_EMPTY_SYNC_HOST "127.0.0.1"

/* Returns a socket that listens on a free port of that host, or -errno. The caller closes it. */
[[nodiscard]] int redis_empty_sync_listen(int *port);

/*
 * Lets one replica connect without TLS. Returns the link's descriptor, which the caller closes,
 * -ENODATA if it asks for a full sync, -ETIMEDOUT, or another negative errno value.
 */
[[nodiscard]] int redis_empty_sync_accept(int listener, struct deadline deadline);

/* Likewise, but ends the link, and blocks until the replica has closed it. Returns 0 then. */
[[nodiscard]] int redis_empty_sync_serve(int listener, struct deadline deadline);

#endif
