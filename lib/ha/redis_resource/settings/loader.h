// SPDX-License-Identifier: GPL-2.0-or-later
/* Fills a struct redis_server from the parameters, redis.conf and the state files. */
#ifndef RHA_LIB_HA_REDIS_RESOURCE_SETTINGS_LOADER_H
#define RHA_LIB_HA_REDIS_RESOURCE_SETTINGS_LOADER_H

#include "lib/ha/redis_resource/settings/server.h"

/*
 * Loads everything that is available without waiting for the cluster. It never fails, because
 * `stop` has to work with whatever is there; errors are kept in the struct. Until
 * redis_server_locate() is called, `address` is the saved address or 127.0.0.1.
 */
void redis_server_open(struct redis_server *server, const struct ocf_context *context,
                       const struct redis_params *params);
void redis_server_close(struct redis_server *server);
#define cleanup_redis_server __attribute__((cleanup(redis_server_close)))

/* Returns the file that a resource without `binary` and `config` uses, or NULL if there is none. */
const char *redis_config_default(void);

/*
 * Returns true if the file begins with "#!". A wrapper script executes another program, whose
 * process could not be matched to `binary`.
 */
bool redis_binary_is_script(const char *path);

/*
 * Reads the configuration again. The previous one is kept if a file cannot be read. Returns true if
 * the user name, the password or the paths of the certificates have changed.
 */
bool redis_server_reload(struct redis_server *server);

/*
 * Determines this node's address, which may involve waiting for the cluster. Returns 0, or -errno
 * with a message in *problem that the caller frees.
 */
[[nodiscard]] int redis_server_locate(struct redis_server *server, char **problem);

/*
 * Searches for a server whose address or port was changed with CONFIG SET. Returns true if process
 * `id` responds on one of its listening sockets, which then becomes the endpoint.
 */
bool redis_server_find_listener(struct redis_server *server, const struct proc_id *id);

/* Returns OCF_SUCCESS if the server can be started on this node. Otherwise sets the exit reason. */
enum ocf_exit redis_server_validate(const struct redis_server *server);

#endif
