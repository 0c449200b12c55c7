// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The network paths of a node, and the part of the state message that describes them. Nodes probe
 * each other's paths, and policy/reachability.c judges the results. Sets of paths are bit masks.
 */
#ifndef RHA_LIB_HA_PROTOCOL_CORE_PATHS_H
#define RHA_LIB_HA_PROTOCOL_CORE_PATHS_H

#include <stdint.h>

#define PATH_CLIENT_PORTS 2  /* The lowest ones, or the lowest and that of /ready. */
#define PATH_PEERS_MAX    15 /* The other servers of one resource, and then the proxy nodes */
#define PATH_HOST_SIZE    46 /* INET6_ADDRSTRLEN */

/* These values are part of the wire format. */
enum redis_path {
    PATH_SERVER,   /* To its Redis server */
    PATH_GATE,     /* To its redis-gate */
    PATH_FRONTEND, /* To the clients' ports, at its own address in the network of the VIP */
    PATH_VIP = PATH_FRONTEND + PATH_CLIENT_PORTS, /* To those ports, at the VIP that it holds */
    PATHS_PROBED = PATH_VIP + PATH_CLIENT_PORTS,
    PATH_TO_PRIMARY = PATHS_PROBED, /* From it to the primary's server and gate */
    PATH_TO_REPLICAS,               /* From its gate to the other servers */
    PATHS
};

#define PATH_BIT(path) (1U << (path))
#define PATHS_BACKEND  (PATH_BIT(PATH_SERVER) | PATH_BIT(PATH_GATE))
#define PATHS_FRONTEND (PATH_BIT(PATH_VIP) - PATH_BIT(PATH_FRONTEND))
#define PATHS_VIP      (PATH_BIT(PATHS_PROBED) - PATH_BIT(PATH_VIP))
#define PATHS_CLIENT   (PATHS_FRONTEND | PATHS_VIP)
#define PATHS_HOLDER                                                                               \
    (PATHS_CLIENT | PATH_BIT(PATH_TO_PRIMARY)) /* A VIP with HAProxy needs these. */

/* What sends clients to a node. These values are part of the wire format. */
enum client_access {
    CLIENTS_BY_PACEMAKER, /* A VIP that Pacemaker places, or nothing that is known */
    CLIENTS_BY_VRRP,
    CLIENTS_BY_LOAD_BALANCER, /* All such nodes have clients. */
};

/* Where a node asks to be probed. The server and the gate are at the server's address. */
struct redis_probe_targets {
    uint16_t port[PATHS_PROBED];   /* 0 if the node has no such path */
    char frontend[PATH_HOST_SIZE]; /* A numeric address, or empty */
    char vip[PATH_HOST_SIZE];      /* Empty unless the node holds a VIP */
    bool has_open_gate;
    enum client_access clients;
};

/* The latest probes of one node. Nothing is known about a path that is in neither mask. */
struct redis_probe_result {
    uint32_t node;
    uint16_t reached, failed;
};

/* The part of a state message that concerns the probes of these paths. */
struct redis_reachability {
    struct redis_probe_targets targets;
    uint8_t excused;          /* The paths that fail for a reason outside the network */
    uint8_t blocked;          /* The paths that fail now, perhaps on all nodes */
    uint8_t unfit;            /* The paths that rule this node out for the jobs that need them */
    bool is_unfit_as_primary; /* A primary needs one of those */
    bool is_isolated;         /* The last primary gives up the writes that no replica has */
    uint8_t result_count;
    struct redis_probe_result results[PATH_PEERS_MAX];
};

/* What the judgment means for a VIP that runs with HAProxy. */
enum vip_verdict {
    VIP_UNJUDGED,
    VIP_OBSERVED, /* The node holds it, and is either reached or being judged. */
    VIP_BLOCKED,  /* Nobody reaches the node, so it is no better than a holder with that fault. */
    VIP_UNFIT,    /* The node should hold it only if no other can. */
    VIP_VERDICTS
};

/* Returns what the sender of `state` has observed of `node`. Both masks are empty if nothing. */
static inline struct redis_probe_result redis_probe_result_for(
    const struct redis_reachability *state, uint32_t node)
{
    for (int i = 0; i < state->result_count; i++)
        if (state->results[i].node == node)
            return state->results[i];
    return (struct redis_probe_result){.node = node};
}

#endif
