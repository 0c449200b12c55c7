// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The connection to the CPG group of all helper daemons. Its messages are text, and begin with a
 * keyword. Callbacks run on the loop, in the order of their subscription.
 */
#ifndef RHA_REDIS_WATCH_CORE_HELPER_GROUP_H
#define RHA_REDIS_WATCH_CORE_HELPER_GROUP_H

#include "lib/corosync/cpg_group.h"

/* `text` is untrusted, may concern another resource, and is valid only during the call. */
typedef void helper_message_fn(void *data, struct cpg_group_member from, const char *text);

struct helper_group *helper_group_open(struct loop *loop);

/* Receives the messages that begin with `prefix`, which is borrowed, including our own. */
void helper_group_subscribe(struct helper_group *group, const char *prefix, helper_message_fn *fn,
                            void *data);

/* Calls `fn` whenever a daemon has joined or left. */
void helper_group_on_change(struct helper_group *group, loop_fn fn, void *data);

/* Returns the same as cpg_group_send(). */
[[nodiscard]] int helper_group_send(struct helper_group *group, const char *text);

#endif
