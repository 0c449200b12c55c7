// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The cluster's nodes and their addresses, from corosync's cmap (nodelist.node.N.*). Reading hangs
 * with the local corosync: only for actions that may wait, never for a recurring monitor.
 */
#ifndef RHA_LIB_COROSYNC_NODES_H
#define RHA_LIB_COROSYNC_NODES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define NODES_MAX 128 /* as many as fit into one of corosync's groups */

struct node {
    uint32_t id;
    char name[256];    /* nodelist's name; ring0_addr where it has none */
    char address[256]; /* the number that corosync uses on link 0; ring0_addr until it has met it */
    bool is_unnamed;   /* the list has no name, and `name` is a number: see cib_name_nodes() */
    uint32_t configured_votes; /* quorum_votes of the node list; votes.h has the value in force */
};

struct nodes {
    size_t count;
    struct node node[NODES_MAX];
    size_t local;            /* index of this node; SIZE_MAX: not known */
    uint32_t ring_change_ms; /* totem's token + consensus as in force; 0: not known */
    uint32_t token_ms;       /* the token of that */
    bool has_votequorum;     /* It is the quorum provider, so votes_read() can ask it. */
};

/* 0; -ENOTCONN: no corosync here (no cluster, or a remote node); -EAGAIN: corosync is busy; -errno.
 */
int nodes_read(struct nodes *nodes);
/* Whether it is one of IPv4 or IPv6, and no name. */
bool address_is_number(const char *address);
/* Whether it is that node's name, with or without a domain. */
bool address_is_name_of(const char *address, const char *node);
/* Replaces an address that is a name by its number. 0; -EAGAIN: the name cannot be looked up now,
 * and stays. Asks DNS. */
int address_resolve(char *address, size_t size);
void nodes_resolve(struct nodes *nodes); /* all of them */
/* Whether one of them has a number in the place of its name. */
bool nodes_lack_names(const struct nodes *nodes);
/* Which of them knet, corosync's transport, reaches at this moment, on one link at least. A cut
 * shows after 0.2 to 0.6 s, long before the ring changes. 0; -ENOTSUP: another transport; -errno.
 */
int nodes_connected(const struct nodes *nodes, bool reached[NODES_MAX]);
/* By its name, or by its address, which was its name as long as Pacemaker had none. */
const struct node *nodes_find(const struct nodes *nodes, const char *name);
/*
 * Reads the cluster's name, which is NULL if none is set, and a text that distinguishes clusters of
 * the same name: its UUID or, without one, the address of its first node. The caller frees both.
 * Returns 0 or the errors of nodes_read().
 */
int nodes_read_cluster_identity(char **name, char **identity);

#endif
