// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Reads the quorum figures with libvotequorum, and converts them from votes to nodes, which is what
 * the protocol counts.
 */
#include "lib/corosync/votes.h"

#include "lib/base/library.h"
#include "lib/corosync/private.h"
#include <corosync/votequorum.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

/* With this node id, votequorum_getinfo() describes the local node. */
constexpr int LOCAL_NODE = 0;

#define FUNCTIONS(USE) USE(votequorum_finalize) USE(votequorum_getinfo) USE(votequorum_initialize)

static struct {
    FUNCTIONS(LIBRARY_MEMBER)
} corosync;
static struct library library = {
    .file = "libvotequorum.so.8",
    .names = LIBRARY_NAMES(FUNCTIONS),
    .functions = &corosync,
};

static int read_settings(votequorum_handle_t handle, struct votes *votes)
{
    struct votequorum_info info;
    int rc = corosync_error(corosync.votequorum_getinfo(handle, LOCAL_NODE, &info));

    if (rc)
        return rc;
    /* The device counts even while it is not registered here, as it may vote for other nodes. */
    votes->device = info.qdevice_votes;
    votes->expected = info.highest_expected;
    votes->quorum = info.quorum;
    votes->two_node = info.flags & VOTEQUORUM_INFO_TWONODE;
    votes->last_man_standing = info.flags & VOTEQUORUM_INFO_LAST_MAN_STANDING;
    votes->allow_downscale = info.flags & VOTEQUORUM_INFO_ALLOW_DOWNSCALE;
    votes->auto_tie_breaker = info.flags & VOTEQUORUM_INFO_AUTO_TIE_BREAKER;
    votes->master_wins = info.flags & VOTEQUORUM_INFO_QDEVICE_MASTER_WINS;
    return 0;
}

/*
 * Reads the votes of a node. votequorum knows only the nodes that it has seen. For the others, the
 * node list applies.
 */
static int read_node(votequorum_handle_t handle, const struct node *node, uint32_t *votes)
{
    struct votequorum_info info;
    int rc =
        node->id ? corosync_error(corosync.votequorum_getinfo(handle, node->id, &info)) : -ENOENT;

    *votes = rc ? node->configured_votes : info.node_votes;
    return rc == -ENOENT ? 0 : rc;
}

int votes_read(const struct nodes *nodes, struct votes *votes)
{
    votequorum_handle_t handle;
    int rc;

    *votes = (struct votes){.count = nodes->count};
    if (!nodes->has_votequorum)
        return 0;
    if (!library_load(&library))
        return -ENOTCONN;
    rc = corosync_error(corosync.votequorum_initialize(&handle, nullptr));
    if (rc)
        return rc;
    rc = read_settings(handle, votes);
    for (size_t i = 0; !rc && i < nodes->count; i++)
        rc = read_node(handle, &nodes->node[i], &votes->node[i]);
    (void)corosync.votequorum_finalize(handle);
    return rc;
}

bool votes_is_proxy(const struct votes *votes, size_t index)
{
    return votes->quorum && index < votes->count && !votes->node[index];
}

size_t votes_count_voting(const struct votes *votes)
{
    size_t count = 0;

    for (size_t i = 0; i < votes->count; i++)
        count += !votes_is_proxy(votes, i);
    return count;
}

bool votes_local_is_proxy(void)
{
    struct nodes nodes;
    struct votes votes;

    if (nodes_read(&nodes) || votes_read(&nodes, &votes))
        return false;
    return votes_is_proxy(&votes, nodes.local);
}

static int compare_descending(const void *left, const void *right)
{
    uint32_t a = *(const uint32_t *)left, b = *(const uint32_t *)right;

    return (a < b) - (a > b);
}

/* Returns the fewest nodes that reach `needed` votes together with the quorum device. */
static uint32_t nodes_needed(const struct votes *votes, uint32_t needed)
{
    uint32_t sorted[NODES_MAX], count = 0;
    uint64_t sum = votes->device;

    memcpy(sorted, votes->node, votes->count * sizeof(*sorted));
    qsort(sorted, votes->count, sizeof(*sorted), compare_descending);
    while (count < votes->count && (count == 0 || sum < needed))
        sum += sorted[count++];
    return count;
}

uint32_t votes_smallest_quorum(const struct votes *votes)
{
    uint32_t needed = votes->quorum;

    if (!votes->quorum)
        return 0;
    if (votes->two_node || votes->master_wins)
        return 1;
    if (votes->auto_tie_breaker)
        needed = MIN(needed, votes->expected / 2);
    /*
     * A partition that we cannot see may have lowered its quorum step by step. That ends at two
     * votes, or at one if ties are broken.
     */
    if (votes->last_man_standing || votes->allow_downscale)
        needed = MIN(needed, votes->auto_tie_breaker ? 1U : 2U);
    return nodes_needed(votes, needed);
}

bool votes_are_equal(const struct votes *votes)
{
    uint32_t each = 0;

    if (!votes->quorum || votes->device)
        return false;
    for (size_t i = 0; i < votes->count; i++) {
        if (each && votes->node[i] && votes->node[i] != each)
            return false;
        each = MAX(each, votes->node[i]);
    }
    return (uint64_t)votes_smallest_quorum(votes) * each >= votes->quorum;
}

const char *votes_split_brain_setting(const struct votes *votes)
{
    uint64_t total = votes->device;

    if (votes->count < 2 || !votes->quorum)
        return nullptr;
    if (votes->two_node) /* Corosync applies it to any partition of up to two nodes. */
        return votes->count == 2 ? VOTES_TWO_NODES : "two_node in corosync.conf";
    if (votes->last_man_standing)
        return "last_man_standing";
    for (size_t i = 0; i < votes->count; i++)
        total += votes->node[i];
    return 2 * (uint64_t)votes->quorum <= total ? "a low expected_votes" : nullptr;
}
