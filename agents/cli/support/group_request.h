// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Sends a request to the CPG group of the helper daemons, and collects the replies.
 */
#ifndef RHA_CLI_SUPPORT_GROUP_REQUEST_H
#define RHA_CLI_SUPPORT_GROUP_REQUEST_H

#include "lib/corosync/cpg_group.h"
#include "lib/corosync/nodes.h"
#include "lib/ha/text/progress.h"
#include <stdio.h>

#define GROUP_REPLIES_MAX ((size_t)NODES_MAX * CPG_GROUP_MESSAGE_MAX) /* In bytes. */

/*
 * Gets each message of the group, which is untrusted, and writes what matters to `out`. Returns
 * true to wait for more. It runs in a child process, so the caller sees no change to `data`.
 */
typedef bool group_message_fn(void *data, const char *text, FILE *out);

/*
 * Waits for `wait_ms` at most, and updates `progress` unless that is NULL. Returns what
 * `on_message` has written, which is empty after a failure, and which the caller frees. This
 * requires root.
 */
char *group_request(const char *text, int64_t wait_ms, struct progress *progress,
                    group_message_fn *on_message, void *data);

#endif
