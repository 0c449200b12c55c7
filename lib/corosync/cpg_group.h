// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * A seat in a group of corosync (CPG): messages to all members, oneself included, which all of them
 * get in the same order, with the changes of membership in that same stream.
 */
#ifndef RHA_LIB_COROSYNC_CPG_GROUP_H
#define RHA_LIB_COROSYNC_CPG_GROUP_H

#include "lib/loop/loop.h"

#define CPG_GROUP_MESSAGE_MAX 8192
#define CPG_GROUP_WINDOW      64 /* own messages under way before cpg_group_send says -EAGAIN */

struct cpg_group;

struct cpg_group_member { /* a process that joined the group */
    uint32_t node;        /* corosync's node id */
    uint32_t pid;
};

/* On the loop, in the order of the bus. Pointers live as long as the call. Each may be NULL. */
struct cpg_group_events {
    /* Connected; what comes now is of a new stream. `self`: as we are known in it. */
    void (*up)(void *data, struct cpg_group_member self);
    /*
     * No bus: corosync is gone (-ENOTCONN), does not let us in (-EACCES), does not answer
     * (-ETIMEDOUT). What was sent and has not come back may or may not have reached the others.
     * It goes on trying, then tells `up`.
     */
    void (*down)(void *data, int rc);
    /* The ring, at first (after `members`, as corosync has it) and at each change, with all nodes
     * in it, in the group or not. It says nothing of quorum, which names the ring alike. */
    void (*ring)(void *data, uint64_t ring, const uint32_t *nodes, size_t count);
    /* Who is in the group now, a node for each process. We are in it from the first call after `up`
     * that names us. Of who left, the node may be gone or the process only: `ring` tells. */
    void (*members)(void *data, const uint32_t *nodes, size_t count);
    void (*message)(void *data, struct cpg_group_member from, const void *bytes, size_t length);
};

/* Takes a seat in the group `name`, and takes it again whenever corosync was gone, as long as the
 * program runs. Nothing is called before this returns. */
struct cpg_group *cpg_group_open(struct loop *loop, const char *name,
                                 const struct cpg_group_events *events, void *data);
/*
 * Never blocks. 0: it will come back by `message`, unless `down` comes first. -ENOTCONN: no bus.
 * -EMSGSIZE. -EAGAIN: not taken: CPG_GROUP_WINDOW messages of ours have not come back, or corosync
 * is busy with a change of the ring; try again later, in an order of your own.
 *
 * Taken is not sent: while the ring changes, or with a corosync that is stopped, messages wait, and
 * go out late; what must not be believed late carries the time at which it was sent.
 */
int cpg_group_send(struct cpg_group *group, const void *bytes, size_t length);

#endif
