// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Examines a process that the agent did not start, such as the Redis of the distribution's systemd
 * unit. It may still run with a configuration that redis.conf no longer has.
 */
#ifndef RHA_LIB_HA_REDIS_RESOURCE_RUNNING_UNMANAGED_H
#define RHA_LIB_HA_REDIS_RESOURCE_RUNNING_UNMANAGED_H

#include "lib/ha/redis_resource/settings/server.h"
#include "lib/redis/info.h"

/*
 * Returns why the other nodes of a clone cannot replicate from process `id`, as the end of a
 * sentence about it. Returns NULL if no reason was found. `info` is its response to INFO, or
 * all zeros. This may wait for the cluster. The caller frees the text.
 */
char *unmanaged_why_unreachable(const struct redis_server *server, const struct redis_info *info,
                                const struct proc_id *id);

/*
 * Finds a process on any address of the server's port that would keep a new server from listening,
 * or one on that port or on `gate_port` that would share its data directory. Returns its port and
 * fills in *id, or returns 0. This may scan all processes.
 */
int unmanaged_find_on_port(const struct redis_server *server, struct proc_id *id);

/*
 * Returns the exit reason for the foreign process `id` on `port`, with what is needed to stop it.
 * `defect` ends a sentence about the process. The caller frees the reason.
 */
char *unmanaged_reason(const struct redis_server *server, const struct redis_info *info,
                       const struct proc_id *id, int port, const char *defect);

#endif
