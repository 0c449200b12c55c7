// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Discovers the client endpoints of this resource. A client endpoint is a virtual IP (VIP) and a
 * port. The VIP is colocated either with the primary or with an HAProxy that routes to it.
 * Behind a load balancer there is no VIP, and the node's own address takes its place.
 */
#ifndef RHA_REDIS_WATCH_CLIENTS_ENDPOINTS_H
#define RHA_REDIS_WATCH_CLIENTS_ENDPOINTS_H

#include "agents/redis/watch/clients/vips.h"
#include "agents/redis/watch/cluster/settings.h"

#define CLIENT_ENDPOINTS_MAX 12

struct endpoint {
    struct report_endpoint_probe probe; /* The address, and the result that this node reports. */
    bool is_direct;                     /* It connects to Redis itself, rather than to HAProxy. */
    bool is_plaintext; /* The HAProxy frontend does not use TLS, although Redis does. */
    bool may_bind;     /* The address is configured for Redis. */
    bool is_generated; /* HAProxy's configuration leads it to a generated backend of this Redis. */
};

struct endpoint_list {
    size_t count;
    struct endpoint endpoint[CLIENT_ENDPOINTS_MAX];
    char haproxy[REPORT_NAME_SIZE]; /* The ID of the HAProxy resource, or empty. */
    bool is_balanced;               /* A load balancer sends clients to this node's own address. */
    int readiness_port;             /* The port that it checks, or 0 if that is not known. */
    int64_t cib_stamp;              /* See cib_change_stamp(); -1 if the CIB must be read again. */
};

/* The inputs and results of a discovery, which also caches what it has read from the CIB. */
struct endpoint_discovery {
    int redis_port;
    char own_address[HOST_SIZE];
    struct vip_list vips;
    struct strlist haproxy_vips;
    struct cluster_settings settings;
    struct endpoint_list found;
};

/* Returns true if another protocol has responded on this port. It is not probed again. */
bool endpoint_is_other_service(const struct endpoint *endpoint);

/* Returns true if the endpoint is known to lead to Redis. */
bool endpoint_is_proven(const struct endpoint *endpoint);

/* Returns the client endpoint with the probe's host and port, or NULL. */
const struct endpoint *endpoint_list_find(const struct endpoint_list *list,
                                          const struct report_endpoint_probe *probe);

/* Copies the inputs of the next discovery from the watch. This must run on the event loop. */
void endpoint_discovery_prepare(struct endpoint_discovery *discovery, const struct watch *watch);

/*
 * Fills in `found`. If the CIB has changed, it also reads the cluster's settings. This blocks, so
 * it must run on a worker's thread. Returns 0 on success, or a negative errno from Pacemaker.
 */
[[nodiscard]] int endpoint_discovery_run(struct endpoint_discovery *discovery,
                                         const struct watch *watch);

#endif
