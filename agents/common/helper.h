// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Each agent has a companion, a resident program beside its server: redis-watch, haproxy-watch,
 * sentinel-feed. The agent launches it with the instance and the node's name, asks it and ends it.
 * A request is one line, and so is the answer; to `ping` it begins with `done`.
 *
 * A companion's files are in the run folder: watch.sock, watch.params (lines `NAME VALUE`),
 * watch.process and watch.log; those of sentinel-feed begin with `feed`.
 */
#ifndef RHA_COMMON_HELPER_H
#define RHA_COMMON_HELPER_H

#include "lib/loop/loop.h"
#include "lib/ocf/ocf.h"
#include "lib/pacemaker/attr_manager.h"
#include "lib/process/proc.h"

/* The path of such a file; `what` is "sock" or the like. Caller frees. */
char *helper_path(const struct ocf_context *context, const char *what);

/* Sends a request; `line` is the answer without its newline. 0; -ETIMEDOUT; -ECONNREFUSED or
 * -ENOENT: the companion does not run; -errno. */
int helper_request(const struct ocf_context *context, const char *request, struct deadline deadline,
                   char line[REQUEST_LINE_SIZE]);
/* Whether the companion answers at once, as its loop never blocks. `line` is the answer. Also keeps
 * its log short. */
bool helper_ping(const struct ocf_context *context, char line[REQUEST_LINE_SIZE]);
/* Whether the companion's process runs, even if it gives no answer. */
bool helper_is_running(const struct ocf_context *context);

/* A context like that of the agent's actions. Its texts are never freed. */
struct ocf_context helper_context(const char *agent, const char *instance, const char *node);
/* The parameters that the agent wrote. 0, or -EINVAL or -errno, logged. */
int helper_params_read(const struct ocf_context *context, const struct param *table, void *params);

/* The parameters that are set, as the companion's file has them. Caller frees. */
char *helper_params_text(const struct param *table, const void *params);

/* In a cluster: ends a companion that gives no answer, and launches another with these parameters,
 * unless some are bad and it has those of before. Waits until it answers. A failure is logged;
 * `lost`: what the cluster lacks then. */
void helper_launch(const struct ocf_context *context, const struct param *table, const void *params,
                   const char *lost);
/* Ends the companion, by KILL in the end. 0, also if there is none, or -errno, logged. */
int helper_terminate(const struct ocf_context *context);

/* ---- the companion's own side: helper_run.c ---- */

/* Each companion's main() calls this first. It opens the log, and fills the context. False, with
 * the usage on standard error: the arguments are not INSTANCE and NODE. */
bool helper_init(int argc, char **argv, const char *agent, struct ocf_context *context);
/* Makes the loop, calls `open`, and runs the loop until SIGTERM, SIGINT or loop_stop(). What was
 * opened ends with the process. No thread may run before. 0, or -errno of `open`. */
int helper_run(struct loop **loop, int (*open)(void *data), void *data);
/* Answers the agent's pings, for a companion that is asked nothing else. 0, or -errno, logged. */
int helper_answer_pings(struct loop *loop, const struct ocf_context *context);

/* `what` names the attributes in the log, and must live as long as the manager. */
struct attr_manager *helper_attributes_open(struct loop *loop, const char *what);

#endif
