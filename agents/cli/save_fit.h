// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Predicts whether a server can save its dataset before Pacemaker's stop timeout expires.
 *
 * The agent's `stop` kills a server that is still saving shortly before the timeout, because a
 * failed stop would get the node fenced. Writes since the last completed save then exist only on
 * the other servers. See "Orderly stop" in docs/dev/architecture.md. This module does no I/O.
 */
#ifndef RHA_CLI_SAVE_FIT_H
#define RHA_CLI_SAVE_FIT_H

#include "cli/facts.h"

enum save_verdict {
    SAVE_NOT_NEEDED, /* Persistence is off, or the append-only file has every write. */
    SAVE_FITS,
    SAVE_TOO_SLOW,
    SAVE_UNMEASURED, /* The dataset is large, and no save of a similar size was measured. */
    SAVE_FAILS,      /* The last save failed, or the disk has no space for another RDB file. */
    SAVE_UNKNOWN,    /* The node did not report the facts, or the timeout cannot be parsed. */
};

struct save_fit {
    enum save_verdict verdict;
    int64_t timeout_ms; /* The stop timeout; -1 if it cannot be parsed. */
    int64_t save_ms;    /* The expected duration of the save; 0 if there is no estimate. */
    int64_t bytes;      /* The size of the dataset in memory; -1 if it is unknown. */
};

/* Returns the resource's stop timeout in milliseconds, or -1 if its value cannot be parsed. */
int64_t save_fit_stop_timeout_ms(const struct cluster_status *monitor, const char *resource);

/* Returns true if the node runs a server that may have writes that are not on its disk. */
bool save_fit_applies(const struct facts_node *node);

/* Evaluates the facts that redis-selfcheck reported on one node. They may be empty. */
struct save_fit save_fit_evaluate(const struct strlist *reported, int64_t timeout_ms);

/*
 * Both return texts that need not be freed. The problem is NULL if the server can be stopped
 * without losing writes. The remedy has one command per line, and is NULL if there is none; `cli`
 * is the redis-cli command that reaches the server on its own node.
 */
const char *save_fit_problem(const struct save_fit *fit);
const char *save_fit_remedy(const struct save_fit *fit, const char *resource, const char *cli);

#endif
