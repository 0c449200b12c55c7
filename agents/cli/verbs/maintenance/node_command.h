// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Runs the command of `redis-ha restart --run` on a node, through the operator's own ssh.
 */
#ifndef RHA_CLI_VERBS_MAINTENANCE_NODE_COMMAND_H
#define RHA_CLI_VERBS_MAINTENANCE_NODE_COMMAND_H

#include "agents/cli/verbs/safeguards/maintenance_lock.h"

enum node_command_outcome {
    NODE_COMMAND_DONE,
    NODE_COMMAND_FAILED,    /* It has ended with an error, or was not started. */
    NODE_COMMAND_CONTINUES, /* This process was interrupted. Redis starts when the command ends. */
    NODE_COMMAND_UNKNOWN,   /* It may still be running. Redis stays stopped until further notice. */
};

struct node_command_result {
    enum node_command_outcome outcome;
    char error[256]; /* Why it has failed, or why the outcome is unknown. */
};

/* Returns NULL if ssh can run commands on the node, else the reason, which need not be freed. */
const char *node_command_test(struct maintenance_lock *lock, const char *node);

/*
 * Runs a command on the node that the lock bans, and keeps Redis stopped there until the command is
 * known to have ended, even if this process is killed. Unless the outcome is NODE_COMMAND_DONE or
 * NODE_COMMAND_FAILED, the lock remains indefinite, and the caller must not change it.
 */
struct node_command_result node_command_run(struct maintenance_lock *lock, const char *command);

#endif
