// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Configures, starts and stops the keepalived of one resource. All of its files are in the run
 * directory, so it does not interfere with another keepalived on the node.
 */
#ifndef RHA_VRRP_SERVER_KEEPALIVED_H
#define RHA_VRRP_SERVER_KEEPALIVED_H

#include "agents/vrrp/server/router.h"
#include "lib/process/proc.h"

struct keepalived {
    const struct ocf_context *context;
    const char *binary; /* NULL if it is not installed. */
    struct router router;
};

/* Returns the path of the executable, or NULL if it is not installed. */
const char *keepalived_binary(const struct vrrp_params *params);

/* Returns the path of the file with that suffix, such as "log". The caller frees it. */
char *keepalived_path(const struct ocf_context *context, const char *suffix);

/* Finds the child process that speaks VRRP, even if its parent is gone. Returns false if none. */
bool keepalived_find_child(const struct ocf_context *context, struct proc_id *child);

/* Starts keepalived and waits for its child. Returns 0, -ESRCH if it exits, or another -errno. */
[[nodiscard]] int keepalived_start(const struct keepalived *keepalived, struct deadline deadline);

/*
 * Stops both processes and removes the virtual IP. Within `grace_ms`, keepalived can notify the
 * other nodes, so that one takes over at once. Returns 0 or -errno.
 */
[[nodiscard]] int keepalived_stop(const struct keepalived *keepalived, int64_t grace_ms,
                                  struct deadline deadline);

/* Records the source address of another node, and reloads if it is new. Returns 0 or -errno. */
[[nodiscard]] int keepalived_set_peer(const struct keepalived *keepalived, uint32_t node,
                                      const char *address);

/* Forgets all peers. keepalived must not be running. */
void keepalived_clear_peers(const struct ocf_context *context);

/* Allows or forbids holding the virtual IP, with immediate effect. Returns 0 or -errno. */
[[nodiscard]] int keepalived_set_eligible(const struct ocf_context *context, bool is_eligible);
bool keepalived_is_eligible(const struct ocf_context *context);

#endif
