// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Determines the state of the local server from its process and its response to INFO. Every action
 * that depends on the server begins with such a probe.
 */
#ifndef RHA_LIB_HA_REDIS_RESOURCE_RUNNING_PROBE_H
#define RHA_LIB_HA_REDIS_RESOURCE_RUNNING_PROBE_H

#include "lib/ha/redis_resource/settings/server.h"
#include "lib/redis/info.h"

enum redis_state {
    REDIS_STOPPED,       /* This resource has no process, and nothing listens on its port. */
    REDIS_FOREIGN,       /* This resource has no process, but another program is using its port. */
    REDIS_UNRESPONSIVE,  /* The process exists, but does not respond in time. */
    REDIS_ACCESS_DENIED, /* The server rejects the agent: password, ACL or protected mode. */
    REDIS_FULL,          /* The server has reached maxclients. */
    REDIS_UNTRUSTED,     /* One side of the TLS connection rejects the other's certificate. */
    REDIS_LOADING,       /* The server is loading its dataset. */
    REDIS_BUSY,          /* The server is running a long script. */
    REDIS_REPLICA,
    REDIS_PRIMARY,
    REDIS_UNKNOWN, /* The state could not be determined. */
};

/* The result of a probe. */
struct redis_view {
    enum redis_state state;
    enum proc_state recorded; /* The result of server_recorded(). */
    bool has_process;         /* The server's process is running. */
    struct proc_id process;   /* Valid with has_process, crashed or REDIS_FOREIGN. */
    /* The foreign process would be adopted, except that its data is older than the files. */
    bool is_outdated;
    bool crashed;                /* The recorded process is dead, but no action stopped it. */
    bool dying;                  /* It has crashed and still holds its port (proc_is_dying()). */
    struct redis_info info;      /* Valid in the states LOADING, REPLICA and PRIMARY. */
    struct redis_client *client; /* Connected in those states and in BUSY. */
    bool saved; /* Set by redis_shutdown() if the server exited on request, after saving. */
    bool saved_position; /* It has also written an RDB file with all of its AOF and its offset. */
    bool has_incomplete_aof; /* Only the RDB file of that shutdown has all of its data. */
    bool is_rescued;         /* The agent has written that file, because the server could not. */
    bool timed_out; /* Distinguishes a timeout from a failed connection in REDIS_UNRESPONSIVE. */
    char *problem;  /* One line that explains the state, or NULL. */
};

/*
 * Probes the server and returns by the deadline. A server that has just been started is given a
 * moment to open its port. The view must be released with redis_view_close().
 *
 * A server that no action started is adopted, which means that its process is recorded, if it runs
 * this resource's executable on this resource's port and no other resource has recorded it. In a
 * clone, the other nodes must also be able to reach it.
 */
void redis_probe(const struct redis_server *server, struct deadline deadline,
                 struct redis_view *view);
void redis_view_close(struct redis_view *view);
#define cleanup_redis_view __attribute__((cleanup(redis_view_close)))

/*
 * Turns a stopped view into a foreign one if a start would conflict with a process that listens on
 * an address or port which redis_probe() does not try. This may scan all processes.
 */
void redis_probe_other_addresses(const struct redis_server *server, struct redis_view *view);

/* Updates view->info over the existing connection. Returns 0 or -errno. */
[[nodiscard]] int redis_view_refresh(struct redis_view *view, struct deadline deadline);

/* Returns true if the server's process exists but did not respond before the deadline. */
bool redis_view_has_timed_out(const struct redis_view *view);

/*
 * Returns true, and fills in *id, if a server that could belong to this resource is listening on
 * its port, regardless of who started it. This scans all processes.
 */
bool redis_find_running(const struct redis_server *server, struct proc_id *id);

/*
 * A detached replica is one that is configured to replicate from this address. Connections to it
 * are refused immediately, and the replica keeps its data and its offset.
 */
#define REDIS_DETACHED_HOST "127.0.0.1"
#define REDIS_DETACHED_PORT "1"

/* With this port instead, it shows a standby that it has stopped accepting writes for good. */
#define REDIS_RETIRED_PORT "2"

static inline bool redis_has_retired(const struct redis_info *info)
{
    return str_eq(info->primary_host, REDIS_DETACHED_HOST) &&
           info->primary_port == parse_leading(REDIS_RETIRED_PORT, UINT16_MAX);
}

/* Returns true if the server is detached, but has not retired. */
static inline bool redis_awaits_role(const struct redis_info *info)
{
    return str_eq(info->primary_host, REDIS_DETACHED_HOST) &&
           info->primary_port == parse_leading(REDIS_DETACHED_PORT, UINT16_MAX);
}

static inline bool redis_is_detached(const struct redis_info *info)
{
    return redis_awaits_role(info) || redis_has_retired(info);
}

/*
 * These complete the sentence "the server is ...". The names of REDIS_LOADING and REDIS_PRIMARY are
 * also values of the node attribute <redis>-status.
 */
extern const char *const redis_state_names[];

/* Returns true if the server is running and responding, in any role. */
bool redis_state_is_alive(enum redis_state state);

/* Returns true if the server has loaded its data and has reported its role. */
bool redis_state_is_ready(enum redis_state state);

/* Returns true if the server is running, but the agent cannot query its role. */
bool redis_state_hides_role(enum redis_state state);

/*
 * Returns the state of a server to which no connection could be made. `process` is the state of the
 * recorded process, and `error` is the result of redis_client_open().
 */
enum redis_state redis_state_unconnected(enum proc_state process, int error);

/*
 * Returns true if the server is loading its data as a primary. Its role cannot be changed until it
 * has finished. The agent never starts a clone instance that way.
 */
bool redis_view_is_loading_primary(const struct redis_view *view);

/* Returns the pid in the pid file of redis.conf, or 0 if there is none. */
pid_t redis_read_pidfile(const struct redis_server *server);

/* Sets an exit reason that says why this state prevents `action`, and returns OCF_ERR_GENERIC. */
enum ocf_exit redis_view_fail(const struct redis_server *server, const struct redis_view *view,
                              const char *action);

#endif
