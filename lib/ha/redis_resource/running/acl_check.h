// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Checks that the server accepts every command that a promotion or demotion needs. An ACL may
 * forbid a command, or `rename-command` may have removed it. The checks do not modify the server.
 *
 * They run at each start of a server or of redis-watch, and make that start fail. An adopted server
 * is then left alone, because redis-watch would stop a primary that it cannot pause.
 */
#ifndef RHA_LIB_HA_REDIS_RESOURCE_RUNNING_ACL_CHECK_H
#define RHA_LIB_HA_REDIS_RESOURCE_RUNNING_ACL_CHECK_H

#include "lib/base/clock.h"

struct redis_client;
struct redis_server;

/*
 * Finds the first command that the agent and redis-watch need but may not run. Returns the remedy
 * followed by the server's error, which the caller frees. Returns NULL if nothing is missing or the
 * server could not be queried.
 */
char *redis_missing_permission(const struct redis_server *server, struct deadline deadline);

/*
 * Does the same for the commands that replicas send, authenticated with masteruser and masterauth.
 * The server must be a detached replica, because any other server would begin a full sync.
 */
char *redis_missing_replication_permission(const struct redis_server *server,
                                           struct deadline deadline);

/* Returns true if `rules` are the ACL rules for one of the commands that the agent needs. */
bool redis_permission_is_known(const char *rules);

/*
 * Returns 1 if the user `default` may read or change a setting, a user or the role, and 0 if not.
 * Returns a negative errno value if the server cannot say, like Redis 6.
 */
[[nodiscard]] int redis_default_user_is_admin(struct redis_client *client,
                                              struct deadline deadline);

#endif
