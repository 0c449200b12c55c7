// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Detects files that two Redis servers on the same node must not share.
 */
#ifndef RHA_LIB_HA_REDIS_RESOURCE_DATA_FILE_CONFLICTS_H
#define RHA_LIB_HA_REDIS_RESOURCE_DATA_FILE_CONFLICTS_H

#include "lib/base/strlist.h"
#include "lib/ocf/ocf.h"

struct redis_server;

/* Adds the ACL file, socket, log and pid file of redis.conf to *settings, as KEY=PATH pairs. */
void redis_add_auxiliary_files(const struct redis_server *server, struct strlist *settings);

/*
 * Searches for another server that uses one of the files in `configured`. It may belong to a
 * resource that is running here, to one that has run here and is still in the CIB, or to no
 * resource at all. If `may_be_shared` is true, the log and the pid file are checked; otherwise all
 * other files are. Returns a message with the setting to change, which the caller frees, or NULL.
 */
char *redis_find_file_conflict(const struct redis_server *server, const struct strlist *configured,
                               bool may_be_shared);

/*
 * Keeps other Redis resources on this node from starting between the conflict check and the update
 * of the state file. Returns a descriptor that the caller closes to release the lock, or -errno. If
 * the lock is not available within five seconds, the descriptor is returned without it.
 */
[[nodiscard]] int redis_lock_starts(const struct ocf_context *context);

#endif
