// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Turns facts into findings. The rules do no I/O and contain no prose.
 */
#ifndef RHA_CLI_RULES_RULES_H
#define RHA_CLI_RULES_RULES_H

#include "agents/cli/facts/facts.h"
#include "lib/ha/findings/list.h"

/*
 * Runs every rule and leaves the findings sorted worst first. The caller clears them.
 */
void rules_evaluate(const struct facts *facts, struct findings *findings);

/*
 * Appends a finding unless the node's server could save its dataset within the stop timeout. A node
 * that did not reply to the self-check counts as unable to. `facts->config` must be filled in.
 */
void rules_evaluate_save(const struct facts *facts, const struct facts_node *node,
                         struct findings *findings);

/* Returns the repl-backlog-size that suits a maxmemory of that many bytes, such as "4mb". */
const char *rules_backlog_size(int64_t maxmemory);

/* Returns the maxmemory that suits a node with that much memory. Both are in bytes. */
int64_t rules_maxmemory(int64_t memory);
/* Returns a maxmemory that leaves a dataset some room to grow, such as "120mb". */
const char *rules_maxmemory_for(uint64_t dataset_bytes);

#endif
