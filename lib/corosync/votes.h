// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The quorum figures that corosync's votequorum service has in force (votequorum(5)). They include
 * what corosync derives by itself, and what an operator has changed at run time.
 */
#ifndef RHA_LIB_COROSYNC_VOTES_H
#define RHA_LIB_COROSYNC_VOTES_H

#include "lib/corosync/nodes.h"

struct votes {
    size_t count;             /* of nodes */
    uint32_t node[NODES_MAX]; /* the votes of each node, in the order of struct nodes */
    uint32_t device;          /* the votes of the quorum device, or 0 if there is none */
    uint32_t expected;
    uint32_t quorum; /* the votes that a partition needs; 0 if there is no votequorum service */
    bool two_node, last_man_standing, allow_downscale, auto_tie_breaker;
    bool master_wins; /* Any partition that has the device's vote is quorate. */
};

/*
 * Asks votequorum about these nodes. The call blocks while the local corosync hangs. Returns 0,
 * -ENOTCONN if corosync does not run, -EAGAIN if it is busy, or another negative errno value.
 */
int votes_read(const struct nodes *nodes, struct votes *votes);
/*
 * Returns the smallest number of nodes that can be quorate, assuming that they are the nodes with
 * the most votes, have the quorum device's vote, and win a tie. Returns 0 if that is not known.
 */
uint32_t votes_smallest_quorum(const struct votes *votes);
/* Names the setting that lets both sides of a network partition be quorate, or returns NULL. */
const char *votes_split_by(const struct votes *votes);

#endif
