// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Sends commands to the local Redis server, and tracks the ones that it rejects permanently.
 *
 * An "order" is a protocol effect from PROTOCOL_EFFECT_SEAL to PROTOCOL_EFFECT_DROP_CLIENTS. All
 * commands share one connection, so Redis executes them in the sequence in which they were issued.
 */
#ifndef RHA_REDIS_WATCH_SERVER_COMMANDS_H
#define RHA_REDIS_WATCH_SERVER_COMMANDS_H

#include "agents/redis/watch/core/watch.h"

/* Builds the NULL-terminated argument vector of a command. */
#define COMMAND(...) ((const char *const[]){__VA_ARGS__, nullptr})

struct commands *commands_open(struct watch *watch);

/*
 * Sends a command. If `on_reply` is NULL, an error reply is logged. Returns 0 on success, -ENOTCONN
 * if the server is not connected, or an error of redis_async_command().
 */
[[nodiscard]] int commands_send(struct commands *commands, redis_reply_fn on_reply, void *data,
                                const char *const *argv);

/* Sends CONFIG SET. A rejection is logged, unless the server has no such setting. */
void commands_config_set(struct commands *commands, const char *name, const char *value);

/* Starts a save in the background, also on a sealed server. Returns as commands_send() does. */
[[nodiscard]] int commands_save(struct commands *commands);

/* Starts a rewrite of the AOF, which must be on. `on_reply` may be NULL, and gets the last reply.
 */
void commands_rewrite_aof(struct commands *commands, redis_reply_fn on_reply, void *data);

/* Executes an order. Without a connection this does nothing, and the protocol repeats the order. */
void commands_execute(struct commands *commands, const struct protocol_effect *effect);

/* Keeps a server that has a link to the upstream from reconnecting by itself. */
void commands_lock_upstream_link(struct commands *commands);

/* Allows for settings of such a link that an earlier daemon or a lost connection has left. */
void commands_expect_upstream_link(struct commands *commands);

/*
 * Closes the server's clients ahead of an order of this kind, which the caller must execute before
 * it returns to the event loop. Both then leave in one write, and Redis executes them without
 * serving a client in between. Unlike MULTI and EXEC, that needs no further ACL permission, and the
 * order succeeds even if CLIENT KILL is rejected. Nothing is closed for an order that the server is
 * known to reject.
 */
void commands_close_clients(struct commands *commands, enum protocol_effect_kind kind,
                            bool includes_subscribers);

/* Closes the connection to the server and forgets which orders it has rejected. */
void commands_disconnect(struct commands *commands);

/* Returns min-replicas-max-lag in seconds: 2, or the value in redis.conf if that is stricter. */
int commands_max_lag_s(const struct commands *commands);

/* Returns true if the server has rejected a role change or a pause in the last 10 s. */
bool commands_role_change_is_blocked(const struct commands *commands);

/* Returns false if it has done so in the last 60 s, in which case it must not be promoted. */
bool commands_server_is_eligible(const struct commands *commands);

/* Returns the server's error message if it has rejected any order in the last 60 s, or NULL. */
const char *commands_last_rejection(const struct commands *commands);

#endif
