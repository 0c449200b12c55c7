// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The interface between redis-gate and the programs that control it. Each connection to the gate's
 * Unix socket carries one request, which has all settings. The reply is a line of gate_status.h.
 *
 * A request is a line with a number of bytes, followed by that many bytes of shell-quoted
 * NAME=VALUE strings. The gate outlives an upgrade, so it ignores names that it does not know.
 */
#ifndef RHA_LIB_HA_REDIS_RESOURCE_MESSAGES_GATE_CONTROL_H
#define RHA_LIB_HA_REDIS_RESOURCE_MESSAGES_GATE_CONTROL_H

#include "config.h"
#include "lib/ha/redis_resource/messages/gate_settings.h"
#include "lib/ha/redis_resource/messages/gate_status.h"
#include "lib/ha/redis_resource/settings/server.h"

#define GATE_PROGRAM       RHA_LIBEXEC_DIR "/redis-gate"
#define GATE_FIRST_ADDRESS 5 /* The index in its argv of the first address to listen on. */
/* With gate_only, this file in the run directory has ADDRESS=NODE_ID for each announced address. */
#define GATE_ADMITTED_FILE "admitted"

/*
 * Returns the path of gate.sock, gate.log or gate.process in the run directory. The caller frees
 * it.
 */
char *gate_path(const struct ocf_context *context, const char *suffix);

/* Returns the parameter gate_port or its default, which can exceed the highest port number. */
int gate_port_of(const struct redis_server *server);

/* Returns the port that Sentinel must name: the gate's with gate_only, and otherwise 0. */
int gate_announced_port(const struct redis_server *server);

/* Returns the user ID of the gate: that of the server, or of "nobody" in place of root. */
uid_t gate_user_of(const struct privileges *server_user);

/* Returns OCF_SUCCESS unless a gate is needed and cannot work. In that case, sets the exit reason.
 */
enum ocf_exit gate_validate(const struct redis_server *server);
/* Does the same for the number of servers, which is checked only in a cluster. */
enum ocf_exit gate_validate_layout(const struct redis_server *server);

/* Returns true, and sets *process, unless the recorded gate is known to be gone. */
bool gate_find(const struct ocf_context *context, struct proc_id *process);

/* Kills the gate if it is running, and removes its record. Returns 0 or -errno. */
[[nodiscard]] int gate_terminate(const struct ocf_context *context, struct deadline deadline);

/*
 * Sends the NAME=VALUE strings of `settings` to the gate, and reads its status. Returns 0,
 * -ETIMEDOUT, -EBADMSG, or another -errno. On failure *status is unchanged.
 */
[[nodiscard]] int gate_request(const struct ocf_context *context, const struct strlist *settings,
                               struct deadline deadline, struct gate_status *status);

/*
 * Returns the number of servers that the node list, clone-max and permanent location bans allow.
 * If Pacemaker does not respond, the result is `nodes`.
 */
size_t gate_count_possible_servers(const char *resource, size_t nodes, struct deadline deadline);

#endif
