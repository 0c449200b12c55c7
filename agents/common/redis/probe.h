// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The state of the local server: is its process there, does it answer, what does it say. Every
 * action begins with such a look.
 */
#ifndef RHA_COMMON_REDIS_PROBE_H
#define RHA_COMMON_REDIS_PROBE_H

#include "common/redis/server.h"
#include "lib/redis/info.h"

enum redis_state {
    REDIS_STOPPED,   /* no process of this resource, and nobody answers */
    REDIS_FOREIGN,   /* no process of this resource, but another program answers at its address */
    REDIS_SILENT,    /* the process is there and gives no answer in time */
    REDIS_REFUSING,  /* answers, but does not let the agent in: password, ACL, protected mode */
    REDIS_FULL,      /* answers that no connection is left (maxclients); its role is not known */
    REDIS_UNTRUSTED, /* answers, but one side does not take the other's certificate */
    REDIS_LOADING,   /* answers and loads its data */
    REDIS_BUSY,      /* answers and is in a long script; its role is not known */
    REDIS_REPLICA,
    REDIS_PRIMARY,
    REDIS_UNKNOWN, /* could not be found out */
};

struct redis_view {
    enum redis_state state;
    enum proc_state recorded; /* of server_recorded() */
    bool has_process;         /* the server's process runs */
    struct proc_id process;   /* valid with has_process, crashed or FOREIGN */
    bool is_outdated;         /* FOREIGN: ours but for its data, which are older than the files */
    bool crashed;             /* the recorded process is dead, though no action ended it */
    bool dying;               /* crashed, and its port is still taken (proc_is_dying) */
    struct redis_info info;   /* valid with LOADING, REPLICA, PRIMARY */
    struct redis_client *client; /* open with LOADING, BUSY, REPLICA, PRIMARY */
    bool saved; /* redis_shutdown(): it ended when it was asked to, which it does once it has saved
                 */
    bool timed_out; /* SILENT: no answer came in time; else the connection failed */
    char *problem;  /* the reason for the state: one line, or NULL */
};

/*
 * Looks until the deadline at most. A server that has just been started gets a moment to listen.
 *
 * A running server that no action started is adopted, so its process is recorded, if it
 * runs this resource's program at this resource's port and no other resource has recorded it.
 */
void redis_probe(const struct redis_server *server, struct deadline deadline,
                 struct redis_view *view);
void redis_view_close(struct redis_view *view);
#define cleanup_redis_view __attribute__((cleanup(redis_view_close)))

/* Asks for INFO again. 0 or -errno. */
int redis_view_refresh(struct redis_view *view, struct deadline deadline);

/* A server of this resource listens at its port, whoever started it. Looks at all processes. */
bool redis_find_running(const struct redis_server *server, struct proc_id *id);

/* A replica of nobody replicates from here: port 1 of loopback refuses at once, and the replica
 * keeps its data and offset. */
#define REDIS_NOWHERE_HOST "127.0.0.1"
#define REDIS_NOWHERE_PORT "1"

static inline bool redis_is_detached(const struct redis_info *info)
{
    return str_eq(info->primary_host, REDIS_NOWHERE_HOST) &&
           info->primary_port == atoi(REDIS_NOWHERE_PORT);
}

extern const char *const redis_state_names[];
/* The server runs and answers, whatever its role. */
bool redis_state_is_alive(enum redis_state state);
/* It lives, and does not tell the agent its role. */
bool redis_state_hides_role(enum redis_state state);
/* Pure. The state of a server to which no connection could be made: `process` is the recorded
 * one's, `error` is redis_client_open()'s. */
enum redis_state redis_state_unconnected(enum proc_state process, int error);
/* The dead server's process does not end (proc_is_stuck), and not just since a moment ago. Since
 * when it is so is noted by the first call. */
bool redis_view_is_stuck(const struct redis_server *server, const struct redis_view *view);
/* The server loads its data and will be a primary then. The agent starts none like that, and it
 * takes no other role before it has loaded. */
bool redis_view_is_loading_primary(const struct redis_view *view);
/* The process that the pid file of redis.conf names, as after a start by hand; 0: none. */
pid_t redis_pidfile_names(const struct redis_server *server);
/* Gives the reason why the action is not possible in this state, and returns OCF_ERR_GENERIC. */
enum ocf_exit redis_view_unusable(const struct redis_server *server, const struct redis_view *view,
                                  const char *action);

#endif
