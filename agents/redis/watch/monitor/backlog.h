// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Makes a server create its replication backlog.
 *
 * A primary without a backlog has no replication position: it does not count writes, does not save
 * its replication ID, and changes that ID when its first replica connects (see syncCommand() in
 * Redis). Its data could then not be compared with that of other servers. A server that has been
 * linked to a primary since its start already has a backlog.
 */
#ifndef RHA_REDIS_WATCH_MONITOR_BACKLOG_H
#define RHA_REDIS_WATCH_MONITOR_BACKLOG_H

#include "agents/redis/watch/core/watch.h"
#include "lib/redis/info.h"

struct backlog *backlog_open(struct watch *watch);

/*
 * Requests a backlog if `info` shows a primary without one, or a server that has just loaded the
 * RDB file of its shutdown while there is no primary. Returns true while that is in progress, in
 * which case the caller should discard `info` and poll again. It gives up after 2 s.
 */
bool backlog_ensure(struct backlog *backlog, const struct redis_info *info);

/* Returns true if this process of the server got its backlog by a link to the daemon itself. */
bool backlog_has_linked(const struct backlog *backlog, const struct redis_info *info);

#endif
