// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Checks the persistent text files of a Redis resource. The modules that own them read a damaged
 * file like a missing one, so a server must not be started, and the file must not be replaced,
 * unless it passes. The epoch file and the watermark have checksums, and readers of their own.
 */
#ifndef RHA_LIB_HA_REDIS_RESOURCE_SETTINGS_STATE_FORMATS_H
#define RHA_LIB_HA_REDIS_RESOURCE_SETTINGS_STATE_FORMATS_H

#include "lib/ocf/ocf.h"

/* Checks one file of the state directory. The result is that of state_file_check(). */
[[nodiscard]] int redis_state_check(const struct ocf_context *context, const char *name);

/* Checks all of them. Returns the exit reason for the first that fails, or NULL. Free it. */
char *redis_state_find_problem(const struct ocf_context *context);

/* Returns the exit reason for a file that has failed with -errno `error`. The caller frees it. */
char *redis_state_reason(const struct ocf_context *context, const char *name, int error);

#endif
