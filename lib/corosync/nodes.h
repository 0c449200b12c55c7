// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The cluster's nodes and their addresses, from Corosync's cmap (nodelist.node.N.*). Reading blocks
 * while the local Corosync hangs, so a recurring monitor must never do it.
 */
#ifndef RHA_LIB_COROSYNC_NODES_H
#define RHA_LIB_COROSYNC_NODES_H

#include "lib/base/sizes.h"
#include <stddef.h>
#include <stdint.h>

struct node {
    uint32_t id;
    char name[NODE_NAME_SIZE]; /* Name from the node list, or ring0_addr if there is none. */
    /* Numeric address that Corosync uses on link 0, or ring0_addr until it has seen the node. */
    char address[HOST_SIZE];
    bool is_unnamed; /* `name` is only a numeric address; see cib_name_nodes(). */
    /* quorum_votes from the node list. See votes.h for the effective value. */
    uint32_t configured_votes;
};

struct nodes {
    size_t count;
    struct node node[NODES_MAX];
    size_t local;            /* Index of the local node, or SIZE_MAX if unknown. */
    uint32_t ring_change_ms; /* Effective token plus consensus timeout, or 0 if unknown. */
    uint32_t token_ms;       /* Effective token timeout. */
    bool has_votequorum;     /* votequorum is the quorum provider, so votes_read() works. */
};

/*
 * Reads the node list. Returns 0, -ENOTCONN if Corosync does not run here (no cluster, or a remote
 * node), -EAGAIN if it is busy, or another negative errno value.
 */
[[nodiscard]] int nodes_read(struct nodes *nodes);
/* Returns true for a numeric IPv4 or IPv6 address. */
bool address_is_numeric(const char *address);
/*
 * Returns an IPv6 address as inet_ntop(3) spells it, so that it can be compared as text with the
 * addresses of sockets. Any other text is returned unchanged. The caller frees the result.
 */
char *address_canonical(const char *address);
/* Returns true if `address` is the node's name, with or without a domain. */
bool address_is_name_of(const char *address, const char *node);
/*
 * Replaces a host name with its numeric address, which may query DNS. Returns 0, or -EAGAIN with
 * the name unchanged if it cannot be resolved now.
 */
[[nodiscard]] int address_resolve(char *address, size_t size);
/* Calls address_resolve() for every node. */
void nodes_resolve(struct nodes *nodes);
/* Returns true if any node has only a numeric address in place of a name. */
bool nodes_lack_names(const struct nodes *nodes);
/*
 * Determines which nodes the knet transport currently reaches on at least one link. A network
 * partition shows here after about half of the token timeout, before the ring changes. Returns 0,
 * -ENOTSUP with any other transport, or another negative errno value.
 */
[[nodiscard]] int nodes_connected(const struct nodes *nodes, bool reachable[NODES_MAX]);
/*
 * Finds a node by name, or else by address, which served as its name until Pacemaker knew one.
 * Returns NULL if there is no match.
 */
const struct node *nodes_find(const struct nodes *nodes, const char *name);
/*
 * Reads the cluster's name, which is NULL if none is set, and a text that distinguishes clusters of
 * the same name: its UUID or, without one, the address of its first node. The caller frees both.
 * Returns 0 or the errors of nodes_read().
 */
[[nodiscard]] int nodes_read_cluster_identity(char **name, char **identity);

#endif
