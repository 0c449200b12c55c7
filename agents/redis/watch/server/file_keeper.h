// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Sets the files of the local server aside before a full sync replaces them, if the protocol finds
 * that they may have writes which the cluster lacks.
 */
#ifndef RHA_REDIS_WATCH_SERVER_FILE_KEEPER_H
#define RHA_REDIS_WATCH_SERVER_FILE_KEEPER_H

#include "agents/redis/watch/core/watch.h"

struct file_keeper *file_keeper_open(struct watch *watch);

/* Starts to execute PROTOCOL_EFFECT_SET_ASIDE, unless that is in progress. */
void file_keeper_set_aside(struct file_keeper *keeper, uint64_t epoch);

/* Returns the -errno of a failure that keeps the server from replicating, or 0. */
[[nodiscard]] int file_keeper_error(const struct file_keeper *keeper);

#endif
