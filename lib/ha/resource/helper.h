// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Each agent runs a helper daemon next to its server: redis-watch, haproxy-watch, vrrp-watch or
 * sentinel-feed. The agent starts it with the instance and node names as arguments, sends it
 * requests, and stops it. Requests and replies are single lines. The reply to `ping` begins with
 * `done`.
 *
 * A helper's files are in the run directory: watch.sock, watch.params (lines of `NAME VALUE`),
 * watch.process and watch.log. Those of sentinel-feed are named feed.* instead.
 */
#ifndef RHA_LIB_HA_RESOURCE_HELPER_H
#define RHA_LIB_HA_RESOURCE_HELPER_H

#include "lib/loop/loop.h"
#include "lib/ocf/ocf.h"
#include "lib/pacemaker/attr_manager.h"
#include "lib/process/proc.h"

/* Returns the path of the helper's file with that suffix, such as "sock". The caller frees it. */
char *helper_path(const struct ocf_context *context, const char *suffix);

/*
 * Sends a request and stores the reply, without its newline, in `line`. Returns 0 on success,
 * -ETIMEDOUT, -ECONNREFUSED or -ENOENT if the helper is not running, or another -errno.
 */
[[nodiscard]] int helper_request(const struct ocf_context *context, const char *request,
                                 struct deadline deadline, char line[REQUEST_LINE_SIZE]);

/*
 * Returns true if the helper replies promptly, which a healthy one does because its event loop
 * never blocks. One that uses the CPU or waits for it gets up to 3 s more. The reply is stored in
 * `line`. The call also truncates the helper's log if it is too large.
 */
bool helper_ping(const struct ocf_context *context, char line[REQUEST_LINE_SIZE]);

/* Returns true if the helper's process exists, whether or not it responds. */
bool helper_is_running(const struct ocf_context *context);
/* Works like server_recorded(), but waits up to `restart_ms` for the helper to restart a server. */
enum proc_state helper_find_server(const struct ocf_context *context, int64_t restart_ms,
                                   struct proc_id *id);

/* Builds a context like the one that the agent's actions get. Its strings are never freed. */
struct ocf_context helper_context(const char *agent, const char *instance, const char *node);

/*
 * Reads the parameters that the agent has written. Returns 0 on success, -EINVAL for an invalid
 * value, or another -errno. A failure is logged.
 */
[[nodiscard]] int helper_params_read(const struct ocf_context *context, const struct param *table,
                                     void *params);
/* Returns one parameter of such a file, or NULL if it is not set. The caller frees it. */
char *helper_params_value(const char *path, const char *name);

/*
 * Formats the parameters that are set, for the helper's parameter file. The caller frees the text.
 */
char *helper_params_text(const struct param *table, const void *params);

/*
 * Starts the helper, after terminating any previous one, and waits until it responds. If some of
 * `params` are invalid and an earlier parameter file exists, that file is kept. A failure is logged
 * together with `consequence`, which says what will not work. Outside a cluster this does nothing.
 */
void helper_launch(const struct ocf_context *context, const struct param *table, const void *params,
                   const char *consequence);

/*
 * Stops the helper, with SIGKILL if necessary. Returns 0 if it has exited or was not running, or
 * -errno. A failure is logged.
 */
[[nodiscard]] int helper_terminate(const struct ocf_context *context);

/* The remaining functions are for the helper daemons themselves (helper_main.c). */

/*
 * Opens the log and fills in the context. This must be the first call in main(). Returns false,
 * after printing the usage on standard error, unless the arguments are INSTANCE and NODE.
 */
bool helper_init(int argc, char **argv, const char *agent, struct ocf_context *context);

/*
 * Creates the event loop, calls `open`, and runs the loop until SIGTERM, SIGINT or loop_stop(). No
 * thread may be started before this call. Resources that `open` acquires are released only by the
 * exit of the process. Returns 0, or the -errno that `open` returned.
 */
[[nodiscard]] int helper_run(struct loop **loop, int (*open)(void *data), void *data);

/*
 * Opens the request socket of a helper that supports no request but `ping`. Returns 0 or -errno. A
 * failure is logged.
 */
[[nodiscard]] int helper_serve_pings(struct loop *loop, const struct ocf_context *context);

/*
 * Connects to the attribute manager and logs every update. `description` names the attributes in
 * log messages and must remain valid as long as the manager is in use.
 */
struct attr_manager *helper_attributes_open(struct loop *loop, const char *description);

#endif
