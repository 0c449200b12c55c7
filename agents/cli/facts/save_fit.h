// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Predicts whether a server can save its dataset before Pacemaker's stop timeout expires.
 *
 * The agent's `stop` kills a server that is still saving shortly before the timeout, because a
 * failed stop would get the node fenced. Writes since the last completed save then exist only on
 * the other servers. This module does no I/O.
 *
 * No command starts a save just to measure it. A failed one can make a primary reject writes, and
 * its fork may exhaust the memory. With `save ""`, a stop does not save, since the operator may
 * have good reasons to keep the data off the disk.
 */
#ifndef RHA_CLI_FACTS_SAVE_FIT_H
#define RHA_CLI_FACTS_SAVE_FIT_H

#include "agents/cli/facts/facts.h"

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

/* Returns true if the node runs a server that may have writes that are not on its disk. */
bool save_fit_applies(const struct facts_node *node);

/* Evaluates the facts that redis-selfcheck reported on one node. They may be empty. */
struct save_fit save_fit_evaluate(const struct facts_node *node, int64_t timeout_ms);

/* Returns a stop timeout that is long enough for the estimated save. */
int64_t save_fit_suggested_timeout_s(const struct save_fit *fit);

#endif
