// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The configuration of the local Redis server: its executable, redis.conf, address and credentials.
 * All of this is known without contacting the server. Its run-time state is in probe.h.
 */
#ifndef RHA_LIB_HA_REDIS_RESOURCE_SETTINGS_SERVER_H
#define RHA_LIB_HA_REDIS_RESOURCE_SETTINGS_SERVER_H

#include "lib/ha/redis_resource/settings/params.h"
#include "lib/ocf/ocf.h"
#include "lib/process/proc.h"
#include "lib/redis/client.h"
#include "lib/redis/conf.h"
#include "lib/redis/credentials.h"
#include <stdint.h>

#define REDIS_PORT 6379 /* The default port of Redis. */

/* `redis-ha setup` gives HAProxy its ports at these distances from that of the servers. */
#define WRITES_PORT_OFFSET   1
#define READS_PORT_OFFSET    2
#define UPSTREAM_PORT_OFFSET 4 /* Other sites replicate from this one. */

/* The ways in which the resource can be used. */
enum redis_mode {
    /*
     * The agent is run by hand or by ocf-tester. The server is a detached replica until promoted.
     */
    REDIS_MODE_STANDALONE,
    /* The resource is a primitive that is not cloned. The server's role comes from redis.conf. */
    REDIS_MODE_PLAIN,
    /* The resource is a promotable clone. The server is a replica until Pacemaker promotes it. */
    REDIS_MODE_PROMOTABLE,
};

struct redis_server {
    const struct ocf_context *context;
    const struct redis_params *params;
    enum redis_mode mode;
    const char *binary;      /* NULL if no server is installed. */
    const char *config;      /* NULL if no configuration file was found. */
    struct redis_conf *conf; /* NULL if the file could not be read. */
    int conf_error;          /* The -errno from reading it, or 0. */
    char *conf_problem;      /* The message for conf_error, or NULL. */
    const char *auth_file;   /* The parameter or its default, or NULL. */
    int auth_error;          /* The -errno from reading auth_file, or 0. */
    char *auth_problem;      /* The message for auth_error, or NULL. */
    struct credentials credentials;
    struct privileges privileges; /* Used to open redis.conf and every file that it names. */
    int port;                     /* 0 if the server has no TCP port. */
    bool uses_tls;                /* True if `port` is a TLS port. */
    struct redis_tls_files tls_files;
    /* The smaller of down_after and a third of the action's timeout. */
    int64_t response_timeout_ms;
    int priority;            /* The user's replica-priority. The server itself may run with 0. */
    int min_replicas;        /* The user's min-replicas-to-write. The server may run with more. */
    char address[HOST_SIZE]; /* The address that other nodes connect to. */
    /*
     * The address for local connections to the running server, or its Unix socket if `port` is 0.
     * It is saved at startup because redis.conf may change. It is empty if no server was started.
     */
    char local[HOST_SIZE];
    bool has_moved;                 /* Set by redis_server_find_listener(). */
    struct redis_endpoint endpoint; /* For local connections. Its strings belong to this struct. */
};

/* Returns true if the server has a redis-watch, as every promotable clone in a cluster does. */
static inline bool redis_server_is_watched(const struct redis_server *server)
{
    return server->mode == REDIS_MODE_PROMOTABLE && server->context->in_cluster;
}

#endif
