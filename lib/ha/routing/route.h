// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The route of a Redis resource, as redis-watch sends it to haproxy-watch and sentinel-feed
 * (docs/dev/architecture.md). Every message has the complete route and is repeated, so a receiver
 * needs no other source and may miss any number of them.
 *
 * This module only encodes, decodes and orders messages; it does no I/O.
 *
 * A receiver never asks Pacemaker, and keeps its route if all senders die.
 */
#ifndef RHA_LIB_HA_ROUTING_ROUTE_H
#define RHA_LIB_HA_ROUTING_ROUTE_H

#include "lib/base/sizes.h"
#include "lib/ha/protocol/core/message.h"

/* The helper daemons of all nodes join this CPG group, including those on nodes without Redis. */
#define HELPER_CPG_GROUP "redis-ha-3/helpers"

#define ROUTE_SERVERS_MAX   32
#define ROUTE_RESOURCES_MAX 32   /* Redis resources in one table. */
#define ROUTE_MESSAGE_MAX   8192 /* Size of a message, in bytes. */
#define ROUTE_NAME_SIZE     256
#define ROUTE_REPEAT_MS     6000 /* The interval between repetitions in the CPG group. */

/*
 * Epochs derive from ring numbers and from the time in seconds, so valid ones are far below this
 * limit. An epoch near the end of its type would leave no higher one for later primaries.
 */
#define ROUTE_EPOCH_MAX (1ULL << 50)

/*
 * sentinel-feed sends this message to the same group once per second while its Sentinel gets no
 * response from the primary. The arguments are the primary's host and port.
 */
#define WITNESS_HEADER       "redis-ha-witness 1 "
#define WITNESS_MESSAGE      WITNESS_HEADER "%s %d"
#define WITNESS_MESSAGE_SCAN WITNESS_HEADER "%255s %d"

/*
 * haproxy-watch maintains three node attributes, named by its resource's ID and these suffixes. The
 * first lists the Redis resources whose writers all pass the gate, and the second those whose
 * readers do too. The third has RESOURCE:BACKEND for each resource whose servers are in a backend
 * that is not generated.
 */
#define GATED_ATTRIBUTE        "-synchronous"
#define GATED_READS_ATTRIBUTE  "-gated-reads"
#define OWN_BACKENDS_ATTRIBUTE "-own-backends"

struct route_server {
    char node[NODE_NAME_SIZE];
    char host[HOST_SIZE]; /* IP address or host name. */
    int port;
    bool is_stale;      /* It must not serve reads as a replica. */
    bool is_incomplete; /* It is stale because its data has gaps, which no health check can see. */
};

/* The fields from `serial` to `announced_port` are those of struct redis_route. */
struct route {
    char resource[ROUTE_NAME_SIZE];
    uint64_t epoch;
    uint64_t serial;
    enum route_state state;
    int gate_port, announced_port;
    bool is_standby; /* No primary is expected, because the cluster has an upstream. */
    int max_clients; /* How many each HAProxy may send to the primary, or 0 if unknown. */
    /* All servers of the resource. Unless the state is ROUTE_NONE, the first is the primary. */
    size_t count;
    struct route_server server[ROUTE_SERVERS_MAX];
};

/* The keyword of each enum route_state. */
extern const char *const route_state_names[];

/* Returns the primary, which points into the route, or NULL if there is none. */
const struct route_server *route_primary(const struct route *route);

/* Returns the port at which Sentinel must name a server of the route. */
int route_announced_port(const struct route *route, const struct route_server *server);

/* Returns true if readers must use the gates too, because a replica may be promoted at any time. */
bool route_gates_readers(const struct route *route);

/*
 * Encodes a route. Returns the text, which the caller frees, or NULL if it would be too long, or if
 * a name is empty or contains a space or an unprintable character.
 */
char *route_write(const struct route *route);

/*
 * Parses untrusted bytes. Returns 0 on success, -EPROTONOSUPPORT for another version of the format,
 * or -EBADMSG. On success all names are printable and free of spaces, and the epoch does not exceed
 * ROUTE_EPOCH_MAX.
 */
[[nodiscard]] int route_read(const void *bytes, size_t length, struct route *route);

/* The current route of each Redis resource. Entries keep their position. All zero is empty. */
struct route_table {
    size_t count;
    struct route route[ROUTE_RESOURCES_MAX];
    int64_t heard_ms[ROUTE_RESOURCES_MAX]; /* When a message last had that route's epoch. */
};

/* Returns the route of a resource, which points into the table, or NULL. */
const struct route *route_table_find(const struct route_table *table, const char *resource);

/*
 * Returns true if nobody repeats that entry any more, as when its resource was stopped or deleted.
 */
bool route_table_is_abandoned(const struct route_table *table, size_t index, int64_t now_ms);

/* Copies only the entries that are in use, since a table is large. */
void route_table_copy(struct route_table *to, const struct route_table *from);

/*
 * Stores a route that has arrived at `now_ms` on the monotonic clock. Returns its entry, or NULL if
 * the route is outdated or known already, or if the table is full.
 */
const struct route *route_table_update(struct route_table *table, const struct route *route,
                                       int64_t now_ms);

/*
 * A haproxy-watch sends this to the group when it has drained a primary, and introduces itself with
 * it after each change of the group. A primary waits only for those that it knows.
 */
struct route_receipt {
    char resource[ROUTE_NAME_SIZE];
    bool can_drain;  /* Its HAProxy has a generated backend for the primary. */
    uint64_t serial; /* The serial of the last ROUTE_DRAINING that it has applied, or 0. */
};

/* Encodes a receipt. The caller frees the text. */
char *route_receipt_write(const struct route_receipt *receipt);
/* Parses untrusted text. Returns false if it is not a receipt. */
bool route_receipt_read(const char *text, struct route_receipt *receipt);
#define RECEIPT_HEADER "redis-ha-routed 1 " /* Every receipt begins with this. */

#endif
