// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Makes the judgment of protocol/policy/reachability.c known: to the programs that place the
 * virtual IP, to the log, and to redis-ha.
 *
 * That judgment has these limits:
 *
 * - While only two servers run, nothing is judged. Of three, one that can neither send nor receive
 *   leaves no pair to compare with, so a second fault is only reported.
 * - The loss of less than a fifth of the packets moves nothing. If Corosync stalls right after a
 *   fault, that seems up to 0.9 s longer than it was.
 * - If no node can connect to another's Redis, the virtual IP moves to the primary's node.
 * - A filter that all nodes share causes one move if it shows only on the node that has the job, as
 *   one that matches just the virtual IP does. The third node is not tried.
 * - An unreachable replica that alone has the newest data wins an election and stays the primary.
 *   One that has won a tie is replaced only if all other nodes are present.
 * - A node is probed at only one of its virtual IPs.
 * - That a repair moves nothing assumes fencing or no-quorum-policy=demote.
 */
#ifndef RHA_REDIS_WATCH_CLIENTS_REACHABILITY_H
#define RHA_REDIS_WATCH_CLIENTS_REACHABILITY_H

#include "agents/redis/watch/core/watch.h"

struct verdict_publisher *verdict_publisher_open(struct watch *watch);

/* Publishes the local verdict if that is due. This must be called after each event. */
void verdict_publisher_update(struct verdict_publisher *publisher);

/* Describes the most important path of `m` that is blocked or makes it unfit, if there is one. */
struct report_path reachability_describe(const struct watch *watch,
                                         const struct protocol_member *m);

#endif
