// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Declares the verbs of redis-ha and what they share: exit codes, error reporting, and access to
 * the local redis-watch.
 */
#ifndef RHA_CLI_SUPPORT_CLI_H
#define RHA_CLI_SUPPORT_CLI_H

#include "lib/ha/redis_resource/settings/server.h"
#include "lib/ha/resource/helper.h"
#include "lib/ha/text/format.h"

#define CLI_PACEMAKER_MS      10000 /* The time limit of a verb's query or change of the CIB. */
#define CLI_PACEMAKER_LONG_MS 15000 /* The same for `check` and `password`, which query more. */
#define CLI_SETTLE_MS         10000 /* Sentinels and HAProxies need a moment after an operation. */

/* `status` has exit codes of its own, which follow the conventions of monitoring plugins. */
enum cli_exit {
    CLI_DONE = 0,
    CLI_NOT_DONE = 1, /* The verb failed and changed nothing. */
    CLI_FAILED = 2,   /* The verb failed after it had changed something. */
    CLI_UNKNOWN = 3,  /* `status` could not determine the state. */
};

/* The parsed command line of a verb. */
struct cli_args {
    struct strlist options; /* "NAME=VALUE" for each option, or "NAME=" for a flag. */
    const char *operand;    /* The positional argument, or NULL. */
    char **command;         /* With `takes_command`, all arguments from there on, up to a NULL. */
    const char *resource;   /* The Redis resource. NULL if none was given or required. */
};

/* Each verb prints its own result or error, and returns the exit code of the program. */
int cli_status(const struct cli_args *args);
int cli_switchover(const struct cli_args *args);
int cli_check(const struct cli_args *args);
int cli_findings(const struct cli_args *args);
int cli_history(const struct cli_args *args);
int cli_force_promote(const struct cli_args *args);
int cli_metrics(const struct cli_args *args);
int cli_restart(const struct cli_args *args);
int cli_client(const struct cli_args *args);
int cli_sync(const struct cli_args *args);
int cli_backup(const struct cli_args *args);
int cli_restore(const struct cli_args *args);
int cli_follow(const struct cli_args *args);
int cli_take_over(const struct cli_args *args);
int cli_setup(const struct cli_args *args);
int cli_password(const struct cli_args *args);
int cli_node_info(const struct cli_args *args);
int cli_append_config(const struct cli_args *args);
int cli_prepare_reload(const struct cli_args *args);

/* ---- Parts of one verb that other verbs use ---- */

/*
 * Switches over to the best replica, prints the result in one line, and updates the lock's report.
 * Returns an exit code. Sets `other_took_over` if it failed because a node other than that replica
 * was promoted.
 */
struct maintenance_lock;
int cli_switch_to_best_replica(struct maintenance_lock *lock, bool is_forced,
                               bool *other_took_over);
/*
 * Prints the first line of `status` as soon as the state is OK, or else after `settle_ms`. Returns
 * CLI_DONE if clients can write, and CLI_FAILED if they cannot or if that is unknown.
 */
int cli_print_state(const char *resource, int64_t settle_ms);
/* Returns true as soon as `status` finds that clients can write, or false after the timeout. */
bool cli_wait_writable(const char *resource, int64_t timeout_ms);

/* ---- watch.c ---- */

/*
 * Prints why a verb has failed on standard error. Returns CLI_FAILED if `changed` is true, and
 * otherwise CLI_NOT_DONE. The macros take a printf format.
 */
int cli_print_failure(bool changed, const char *reason);
#define cli_fail(changed, ...) cli_print_failure(changed, text_format(__VA_ARGS__))
#define cli_refuse(...)        cli_fail(false, __VA_ARGS__)
#define refuse_unchanged(...)  cli_refuse("%s. Nothing was changed.", text_format(__VA_ARGS__))

/* Calls dump_open(). Returns an exit code, and prints the reason for a refusal. */
struct dump;
int cli_open_dump(struct dump *dump, const char *resource);

/* Asks the operator to type `word`. Returns an exit code, and prints the reason for a refusal. */
int cli_confirm(const char *word);

/* Returns the IDs of the resources that have a redis-watch on this node. The caller clears them. */
struct strlist cli_local_resources(void);

/*
 * Returns the ID of the only resource that has a redis-watch on this node. If there is none, or
 * more than one, prints an error and returns NULL.
 */
const char *cli_find_resource(void);

/* The commands of cli_watch_request(). They are part of the control socket's protocol. */
#define CLI_REQUEST_SWITCHOVER "move"    /* Makes the node the switchover target. */
#define CLI_REQUEST_FORCE      "force"   /* Promotes the node even if data may be lost. */
#define CLI_REQUEST_GIVE_UP    "give-up" /* Stops waiting for the data of an absent node. */
#define CLI_REQUEST_IS_RUNNING "runs"    /* Succeeds if the node's redis-watch is running. */

/*
 * Sends a command about `node` to the local redis-watch. Requires root. Returns NULL if it was
 * accepted, and otherwise the reason, which need not be freed.
 */
const char *cli_watch_request(const char *resource, const char *command, const char *node);

/*
 * Refuses to continue if a local redis-watch finds Corosync's ring stalled for a few seconds.
 * Corosync would queue any change, and apply it long after the verb has given up. Returns an exit
 * code, which is CLI_DONE if no redis-watch responds.
 */
int cli_require_ring(void);

/*
 * Refuses to continue on a proxy node, and names a server on which to run `verb`. Returns an exit
 * code, which is CLI_DONE if no redis-watch responds.
 */
int cli_require_server(const char *verb);

/* Refuses to continue if the local redis-watch reports a standby. Returns an exit code. */
int cli_require_active(const struct report *report);

/* Returns the name of the node that differs from `name` only in case, or else `name`. */
const char *cli_node_name(const char *name);
/* Returns a clause that says so, and lists the Redis resources that the cluster has. */
const char *cli_no_such_resource(void);
/* Refuses `name`, which the report lacks, and lists the nodes that it has. Returns an exit code. */
int cli_refuse_node(const struct report *report, const char *name);

/* Queries the local redis-watch for its report. Prints an error and returns false on failure. */
bool cli_query_report(const char *resource, struct report *report);

#define CLI_COMPARISON_MS 10000 /* Each redis-watch compares its server again within this time. */

/* Refreshes `report` for up to that time, so that no later status shows a fixed problem. */
void cli_wait_for_no_difference(struct report *report);

/*
 * Refreshes `report` until `condition` is true for it and `node`. Returns false if that does not
 * happen within `timeout_ms`. `node` must not point into the report.
 */
bool cli_wait(struct report *report, int64_t timeout_ms, const char *node,
              bool (*condition)(const struct report *report, const char *node));

/* Returns true if any node has found the upstream in this state. */
bool cli_has_upstream_state(const struct report *report, enum upstream_state state);

/* Returns true if the node is a connected replica and its data is from the newest epoch. */
bool cli_is_replicating(const struct report *report, const struct report_node *node);

/* Returns true if there is a primary and it accepts writes. */
bool cli_accepts_writes(const struct report *report);

/* ---- paths.c ---- */

/*
 * Opens the existing directory that contains `path`, without following another user's symbolic
 * link, and points *name to the last component of `path`. Returns a descriptor that the caller
 * closes, or -1 after printing the reason.
 */
int cli_open_parent(const char *path, const char **name);

/* Returns the path of a helper program that belongs to this one, even in an unpacked tree. */
const char *cli_helper_program(const char *program);

#endif
