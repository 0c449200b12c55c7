// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The effective settings of Corosync's votequorum service (see votequorum(5)). They include values
 * that Corosync derives and changes that an operator has made at run time.
 */
#ifndef RHA_LIB_COROSYNC_VOTES_H
#define RHA_LIB_COROSYNC_VOTES_H

#include "lib/corosync/nodes.h"

struct votes {
    size_t count;             /* Number of nodes. */
    uint32_t node[NODES_MAX]; /* Votes of each node, in the order of struct nodes. */
    uint32_t device;          /* Votes of the quorum device, or 0 if there is none. */
    uint32_t expected;
    uint32_t quorum; /* Votes that a partition needs, or 0 without votequorum. */
    bool two_node, last_man_standing, allow_downscale, auto_tie_breaker;
    bool master_wins; /* Any partition that has the device's vote is quorate. */
};

/*
 * Queries votequorum about these nodes. The call blocks while the local Corosync hangs. Returns 0,
 * -ENOTCONN if Corosync is not running, -EAGAIN if it is busy, or another negative errno value.
 */
[[nodiscard]] int votes_read(const struct nodes *nodes, struct votes *votes);
/* Returns true if the node at that position has no vote, which makes it a proxy node. */
bool votes_is_proxy(const struct votes *votes, size_t index);
/* Returns the number of nodes that have a vote. A majority is always one of these. */
size_t votes_count_voting(const struct votes *votes);
/*
 * Returns true if the local node is a proxy node, and false if it is not or that is not known. The
 * call blocks while the local Corosync hangs.
 */
bool votes_local_is_proxy(void);
/*
 * Returns the smallest number of nodes that can be quorate, assuming that they are the nodes with
 * the most votes, have the quorum device's vote, and win a tie. Returns 0 if that is not known.
 */
uint32_t votes_smallest_quorum(const struct votes *votes);
/*
 * Returns true if any set of votes_smallest_quorum() voting nodes is quorate by itself, so that it
 * does not matter which nodes they are.
 */
bool votes_are_equal(const struct votes *votes);
#define VOTES_TWO_NODES "two nodes" /* The setting two_node, in a cluster that has two. */
/* Names the setting that lets both sides of a network partition be quorate, or returns NULL. */
const char *votes_split_brain_setting(const struct votes *votes);

#endif
