// SPDX-License-Identifier: GPL-2.0-or-later
/* Tries an edit on a copy of a configuration, before a verb changes the original. */
#ifndef RHA_CLI_SUPPORT_CONFIG_TRIAL_H
#define RHA_CLI_SUPPORT_CONFIG_TRIAL_H

#include "lib/ha/redis_resource/settings/server.h"

/*
 * Returns NULL if Redis would start with `lines` at the end of the file `path`, which may be a
 * redis.conf, a file that one includes, or an ACL file. Otherwise returns the cause, or why that
 * cannot be tested, as a clause without secrets that need not be freed. This requires root.
 */
const char *config_trial_append(const char *path, const char *lines);

/*
 * Works likewise for a new `text` of the redis.conf of `server`, but asks only whether Redis
 * accepts it. Also returns NULL if Redis rejects the present file too, or is not installed.
 */
const char *config_trial_replace(const struct redis_server *server, const char *text);

#endif
