// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The sandbox of a Redis server, which the parameter `sandbox` turns on. A server can edit its own
 * redis.conf, so every program that loads that file must be started in one.
 */
#ifndef RHA_LIB_HA_REDIS_RESOURCE_SETTINGS_CONFINEMENT_H
#define RHA_LIB_HA_REDIS_RESOURCE_SETTINGS_CONFINEMENT_H

#include "lib/ha/redis_resource/settings/server.h"
#include "lib/process/sandbox.h"

/*
 * Fills a closed sandbox that lets the server write where redis.conf says. It stays closed, and
 * confines nothing, if the parameter is off. Returns 0 or a negative errno value.
 */
[[nodiscard]] int redis_sandbox_open(const struct redis_server *server, struct sandbox *sandbox);

/* Works like redis_sandbox_open(), for a scratch server that writes only to `directory`. */
[[nodiscard]] int redis_sandbox_open_scratch(const struct redis_server *server,
                                             const char *directory, struct sandbox *sandbox);

/*
 * Returns the words that precede `cause`, with which a server has exited at startup, if the sandbox
 * may be to blame. Returns "" otherwise. `cause` may be NULL. The string is static.
 */
const char *redis_sandbox_hint(const struct redis_server *server, const char *cause);

#endif
