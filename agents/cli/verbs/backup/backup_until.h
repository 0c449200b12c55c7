// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The part of `redis-ha backup --until` that rebuilds an earlier dataset from this node's AOF. A
 * function that returns a string returns NULL on success, and otherwise the problem, which need not
 * be freed.
 */
#ifndef RHA_CLI_VERBS_BACKUP_BACKUP_UNTIL_H
#define RHA_CLI_VERBS_BACKUP_BACKUP_UNTIL_H

#include "agents/cli/facts/facts.h"
#include "lib/ha/scratch/dump.h"
#include "lib/redis/aof_cut.h"

/* Parses the value of --until into a zeroed *cut. */
const char *until_parse(const char *text, struct aof_cut *cut);

/* Writes the RDB file to the empty file `fd`, and completes *cut. */
const char *until_write(const struct dump *dump, const struct facts *facts, struct aof_cut *cut,
                        int fd);

/* Prints what that file lacks. */
void until_describe(const struct facts *facts, const struct aof_cut *cut);

#endif
