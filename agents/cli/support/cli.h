// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * What the verbs of redis-ha share: their exit codes, and the way to this node's redis-watch.
 */
#ifndef RHA_CLI_SUPPORT_CLI_H
#define RHA_CLI_SUPPORT_CLI_H

#include "cli/text/format.h"
#include "common/helper.h"
#include "common/redis/server.h"

enum cli_exit { /* of a verb that changes something; `status` has those of enum verdict_state */
    CLI_DONE = 0,
    CLI_NOT_DONE = 1, /* nothing has changed */
    CLI_FAILED = 2,   /* something has */
    CLI_UNKNOWN = 3,  /* of `status`: it could not find out */
};

/* What was typed behind the verb. */
struct cli_args {
    struct strlist options; /* NAME=VALUE, or `NAME=` */
    const char *name;       /* the word that is no option; NULL */
    const char *resource;   /* of a verb that is about one; of others NULL if none was given */
};

/* Each returns an exit code, and has told what there is to tell. */
int cli_status(const struct cli_args *words);
int cli_switchover(const struct cli_args *words);
int cli_check(const struct cli_args *words);
int cli_history(const struct cli_args *words);
int cli_force_promote(const struct cli_args *words);
int cli_metrics(const struct cli_args *words);
int cli_restart(const struct cli_args *words);
int cli_backup(const struct cli_args *words);
int cli_restore(const struct cli_args *words);
int cli_setup(const struct cli_args *words);
int cli_append_config(const struct cli_args *words);

/* ---- what a verb does for another one ---- */

/*
 * Switches over to the best replica, prints the result in one line, and updates `report`. Returns
 * an exit code. Sets `other_took_over` if it failed because a node other than that replica was
 * promoted.
 */
int cli_hand_over(struct report *report, bool *other_took_over);
/* Prints the first line of `status`, once all is well or the time is over. CLI_FAILED: clients
 * cannot write. */
int cli_print_state(const char *resource, int64_t settle_ms);
/*
 * Verifies that every running server could save its dataset within Pacemaker's stop timeout.
 * Returns CLI_DONE if so, or if no server runs or needs to save. Otherwise, and if a node's answer
 * is missing, prints the reasons and remedies on standard error and returns CLI_NOT_DONE. Changes
 * nothing, needs no local redis-watch, and usually takes less than a second. Requires root.
 */
int cli_require_save_fits(const char *resource);
/* Does the same for one node, or for all if `node` is NULL, but prints no "Not done" line. */
bool cli_save_fits(const char *resource, const char *node);
/*
 * Returns CLI_DONE unless a node reports that it has refused new certificates. Otherwise prints the
 * reasons on standard error and returns CLI_NOT_DONE. Changes nothing. Requires root.
 */
int cli_require_accepted_certificates(const char *resource);

/* ---- watch.c ---- */

/* Says why, on standard error. Returns CLI_FAILED if something has changed, else CLI_NOT_DONE. */
#define cli_end(changed, ...) cli_end_because(changed, text_format(__VA_ARGS__))
#define cli_refuse(...)       cli_end(false, __VA_ARGS__)
int cli_end_because(bool changed, const char *why);
/* Those that have a redis-watch on this node. The caller clears them. */
struct strlist cli_resources(void);
/* The only one that there is. NULL, with the reason on standard error: there is none, or there are
 * several. */
const char *cli_find_resource(void);
/* Root's order to the redis-watch. NULL: it is done; else why not, as phrase(). */
const char *cli_watch_request(const char *resource, const char *order, const char *node);
/* report_query() for a verb that cannot do without. False, with the reason on standard error. */
bool cli_query_report(const char *resource, struct report *report);
/* Asks again until it is so of that node. False: in vain. */
bool cli_wait(struct report *report, int64_t ms, const char *node,
              bool (*is_so)(const struct report *report, const char *node));
/* It has data of the primary's epoch, which come from the primary. */
bool cli_is_replicating(const struct report *report, const struct report_node *node);
/* Somebody leads, and takes writes. */
bool cli_accepts_writes(const struct report *report);

/* ---- paths.c ---- */

/*
 * Opens the existing directory that contains `path`, without following another user's symbolic
 * link, and points *name to the last component of `path`. Returns a descriptor that the caller
 * closes, or -1 after printing the reason.
 */
int cli_open_parent(const char *path, const char **name);

#endif
