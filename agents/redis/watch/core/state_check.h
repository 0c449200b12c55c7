// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Checks the state directory of a Redis resource for other programs. That includes the epoch file,
 * because redis-watch does not run if it cannot use that file, and so cannot tell the operator.
 */
#ifndef RHA_REDIS_WATCH_CORE_STATE_CHECK_H
#define RHA_REDIS_WATCH_CORE_STATE_CHECK_H

#include "lib/ocf/ocf.h"

/* Returns the exit reason for a file that exists but cannot be used, or NULL. Free it. */
char *redis_find_unusable_state(const struct ocf_context *context);

#endif
