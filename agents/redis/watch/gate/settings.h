// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The settings that redis-watch sends to redis-gate.
 */
#ifndef RHA_REDIS_WATCH_GATE_SETTINGS_H
#define RHA_REDIS_WATCH_GATE_SETTINGS_H

#include "agents/redis/watch/core/watch.h"

/* Appends the current settings as NAME=VALUE strings. They include secrets. */
void gate_settings_collect(const struct watch *watch, const struct protocol_gate_orders *orders,
                           struct strlist *settings);

#endif
