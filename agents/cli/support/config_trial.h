// SPDX-License-Identifier: GPL-2.0-or-later
/* Tries lines on a copy of a configuration, before `redis-ha append-config` changes the original.
 */
#ifndef RHA_CLI_SUPPORT_CONFIG_TRIAL_H
#define RHA_CLI_SUPPORT_CONFIG_TRIAL_H

/*
 * Returns NULL if Redis would start with `lines` at the end of the file `path`, which may be a
 * redis.conf, a file that one includes, or an ACL file. Otherwise returns the cause, or why that
 * cannot be tested, as a clause without secrets that need not be freed. This requires root.
 */
const char *config_trial_append(const char *path, const char *lines);

#endif
