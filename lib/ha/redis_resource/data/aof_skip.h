// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Lets a server start without loading its AOF, when a full sync is about to replace that data. The
 * files stay until the new ones are complete, and any start before that loads them.
 * `settings` are the pairs of REDIS_DATA_FILE. Failures are logged.
 */
#ifndef RHA_LIB_HA_REDIS_RESOURCE_DATA_AOF_SKIP_H
#define RHA_LIB_HA_REDIS_RESOURCE_DATA_AOF_SKIP_H

#include "lib/ha/redis_resource/settings/server.h"

/*
 * Hides the AOF of a stopped server, which must satisfy the node's watermark. Returns false if it
 * has not, for example because the AOF is small.
 */
bool aof_skip_begin(const struct redis_server *server, const struct strlist *settings);

/* Returns true if the server's AOF is hidden behind the one that it uses. */
bool aof_skip_is_pending(const struct redis_server *server, const struct strlist *settings);

/*
 * Deletes a hidden AOF if it has been superseded. That is so if the node has a watermark for a
 * later one, or if `is_replaced` says that a later one has the data of a full sync.
 */
void aof_skip_release(const struct redis_server *server, const struct strlist *settings,
                      bool is_replaced);

/* Brings a hidden AOF back. Neither a server nor a gate may be running. Returns 0 or -errno. */
[[nodiscard]] int aof_skip_restore(const struct redis_server *server,
                                   const struct strlist *settings);

#endif
