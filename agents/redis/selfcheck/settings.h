// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The part of redis-selfcheck that prints the facts for cli/rules/check_settings.c.
 */
#ifndef RHA_REDIS_SELFCHECK_SETTINGS_H
#define RHA_REDIS_SELFCHECK_SETTINGS_H

#include "lib/redis/client.h"

/* Prints "setting.NAME" for each setting that can clash, as far as the server responds in time. */
void report_running_settings(struct redis_client *client, struct deadline deadline);

/* Prints "haproxy.*" and "ports.*" for the Redis `resource`, if the HAProxy `id` runs here. */
void report_haproxy_limits(const char *id, const char *resource);

#endif
