// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Serves the control socket, which only root can use. The agents and redis-ha send the requests
 * that are listed in lib/ha/redis_resource/messages/watch_client.h.
 */
#ifndef RHA_REDIS_WATCH_API_AGENT_SOCKET_H
#define RHA_REDIS_WATCH_API_AGENT_SOCKET_H

#include "agents/redis/watch/core/watch.h"

/* Starts listening. Returns 0 on success, or a negative errno. */
[[nodiscard]] int agent_socket_open(struct watch *watch, struct agent_socket **result);

/* Applies PROTOCOL_EFFECT_REPLY: replies to a promote, demote or stop if the agent still waits. */
void agent_socket_reply(struct agent_socket *agents, const struct protocol_effect *effect);

#endif
