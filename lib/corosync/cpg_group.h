// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Membership in a Corosync closed process group (CPG). Messages go to all members, including the
 * sender. All members receive messages and membership changes in the same order.
 */
#ifndef RHA_LIB_COROSYNC_CPG_GROUP_H
#define RHA_LIB_COROSYNC_CPG_GROUP_H

#include "lib/loop/loop.h"

#define CPG_GROUP_MESSAGE_MAX 8192
#define CPG_GROUP_WINDOW      64 /* Limit on our own messages in flight. */

struct cpg_group;

struct cpg_group_member { /* A process that has joined the group. */
    uint32_t node;        /* Corosync node ID. */
    uint32_t pid;
};

/*
 * These run on the loop, in delivery order, and each may be NULL. Pointer arguments are valid only
 * during the call.
 */
struct cpg_group_events {
    /*
     * The connection is established and a new stream of events begins. `self` is our identity in
     * it.
     */
    void (*up)(void *data, struct cpg_group_member self);
    /*
     * The connection is unavailable: Corosync is not running (-ENOTCONN), denies access (-EACCES),
     * or does not respond (-ETIMEDOUT). Messages that have not been delivered back to us may or may
     * not have reached the other members. Connection attempts continue until `up` is called.
     */
    void (*down)(void *data, int rc);
    /*
     * Reports the ring and all of its nodes, whether or not they are in the group. It is called
     * after the initial `members` and on every change. It implies nothing about quorum, but the
     * quorum service uses the same ring numbers.
     */
    void (*ring)(void *data, uint64_t ring, const uint32_t *nodes, size_t count);
    /*
     * Reports the current members, with one node ID per process. We are a member from the first
     * call after `up` that lists us. When a member leaves, `ring` shows whether its node left too.
     */
    void (*members)(void *data, const uint32_t *nodes, size_t count);
    void (*message)(void *data, struct cpg_group_member from, const void *bytes, size_t length);
    /* Corosync has dropped at least one of our messages, about two seconds ago or earlier. */
    void (*dropped)(void *data);
};

/*
 * Joins the group `name`, and rejoins it whenever Corosync restarts, until the process exits. No
 * callback runs before this function returns.
 */
struct cpg_group *cpg_group_open(struct loop *loop, const char *name,
                                 const struct cpg_group_events *events, void *data);
/*
 * Queues a message without blocking. Returns:
 *   - 0 if it will be delivered back through `message`, unless `down` or `dropped` reports its
 * loss;
 *   - -ENOTCONN if there is no connection;
 *   - -EMSGSIZE if it exceeds CPG_GROUP_MESSAGE_MAX;
 *   - -EAGAIN if CPG_GROUP_WINDOW messages are in flight or Corosync is busy with a ring change.
 *     The caller must retry later and is responsible for the order of retries.
 *
 * A queued message can be delayed by a ring change or a stopped Corosync. A message that must not
 * be trusted when it is late has to carry its send time.
 */
[[nodiscard]] int cpg_group_send(struct cpg_group *group, const void *bytes, size_t length);

#endif
