// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Predicts whether the local Redis server would start again, while it may still be running.
 */
#ifndef RHA_LIB_HA_SCRATCH_STARTABLE_H
#define RHA_LIB_HA_SCRATCH_STARTABLE_H

#include "lib/ha/scratch/dump.h"

/*
 * Covers what a scratch server cannot prove: the agent's own validation, the addresses and the port
 * to listen on, the Unix socket and the log file. The data files are not examined. `node` is the
 * local node's name, and `is_running` says whether its server is.
 *
 * Returns NULL if no obstacle was found, and otherwise the first one, which need not be freed.
 */
const char *startable_find_obstacle(struct dump *dump, const char *node, bool is_running);

/* Returns the exit reason with which the agent would refuse a server that is located, or NULL. */
const char *startable_validate(const struct redis_server *server);

/* Covers the rest of startable_find_obstacle(), for a server whose redis.conf could be read. */
const char *startable_check_system(const struct redis_server *server, bool is_running);

#endif
