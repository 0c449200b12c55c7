// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * What an action knows of the local Redis server before it looks at it: which program, which
 * configuration, which address, which passwords; and whether the server could be started.
 */
#ifndef RHA_COMMON_REDIS_SERVER_H
#define RHA_COMMON_REDIS_SERVER_H

#include "lib/ocf/ocf.h"
#include "lib/process/proc.h"
#include "lib/redis/client.h"
#include "lib/redis/conf.h"
#include "lib/redis/credentials.h"
#include <stdbool.h>
#include <stdint.h>

/* The values of the parameters. The table that fills them is in common/redis/params.c. */
struct redis_params {
    const char *binary; /* NULL: the first of redis-server, valkey-server that is installed */
    const char *config; /* NULL: the distribution's redis.conf */
    const char *user;
    int64_t port;        /* 0: as config says */
    const char *address; /* NULL: this node's */
    const char *auth_file;
    int64_t down_after_ms;
    int64_t max_lag_bytes; /* 0: no limit */
    bool early_promotion;
    bool tls;
    const char *tls_ca_file, *tls_cert_file, *tls_key_file;
};
extern const struct param redis_param_table[];

#define REDIS_ADDRESS_SIZE 256
#define REDIS_PORT         6379 /* Redis's own default */

/* How the resource is used. */
enum redis_mode {
    REDIS_MODE_STANDALONE, /* no cluster: by hand or in ocf-tester. A replica of nobody until
                              promoted */
    REDIS_MODE_PLAIN,      /* one primitive in a cluster: started as its configuration says */
    REDIS_MODE_PROMOTABLE, /* a promotable clone: a replica until Pacemaker promotes it */
};

struct redis_server {
    const struct ocf_context *context;
    const struct redis_params *params;
    enum redis_mode mode;
    const char *binary;      /* NULL: none is installed */
    const char *config;      /* NULL: none is there */
    struct redis_conf *conf; /* NULL: could not be read; conf_problem says why */
    int conf_error;          /* the -errno that belongs to conf_problem, or 0 */
    char *conf_problem;
    int auth_error;     /* why the auth_file could not be used: -errno; 0: all is well */
    char *auth_problem; /* the same in words; NULL: all is well */
    struct credentials credentials;
    struct privileges privileges; /* by which redis.conf and all that it names are opened */
    int port;                     /* 0: no TCP port */
    bool uses_tls;                /* at that port */
    struct redis_tls_files tls_files;
    int64_t response_timeout_ms; /* an action waits so long: down_after, or a third of its time */
    int priority;                /* the user's replica-priority; the server itself may run with 0 */
    int min_replicas;            /* the user's min-replicas-to-write; it may run with more */
    char address[REDIS_ADDRESS_SIZE]; /* by which the other nodes reach it */
    /* Where the server that runs was told to listen, for this node itself; a unix socket if `port`
     * is 0. redis.conf may have been changed since. "": no server was started. */
    char local[REDIS_ADDRESS_SIZE];
    bool has_moved;                 /* by redis_server_find() */
    struct redis_endpoint endpoint; /* how this node reaches it; strings owned by this struct */
};

/*
 * Gathers what can be had without waiting. Never fails: `stop` must go on with what there is.
 * `address` is the one that was noted, else 127.0.0.1, until redis_server_locate().
 */
void redis_server_open(struct redis_server *server, const struct ocf_context *context,
                       const struct redis_params *params);
void redis_server_close(struct redis_server *server);
#define cleanup_redis_server __attribute__((cleanup(redis_server_close)))
/* Whether a distribution has its configuration there. */
bool redis_config_is_usual(const char *path);
/* Returns the file that a resource without `binary` and `config` uses, or NULL if there is none. */
const char *redis_config_default(void);
/* Opens it anew, unless a file cannot be read now. True if user, password or the names of
 * certificates have changed. */
bool redis_server_reload(struct redis_server *server);

/* Works out this node's address. May wait for the cluster. 0, or -errno with *problem (caller
 * frees). */
int redis_server_locate(struct redis_server *server, char **problem);

/* Finds a server that was told by CONFIG SET to listen elsewhere. True: it answers there, and that
 * is its endpoint now. */
bool redis_server_find(struct redis_server *server, const struct proc_id *id);

/* Whether the server could be started here: OCF_SUCCESS, else the reason is given (ocf_fail). */
enum ocf_exit redis_server_validate(const struct redis_server *server);

/* A redis-watch belongs to it: the resource is a promotable clone in a cluster. */
bool redis_server_is_watched(const struct redis_server *server);

/* ---- port.c: the port of the cluster, and TLS there: by the parameters, and by redis.conf where
 * they say nothing ---- */

/* The port that the next start takes. */
int redis_port_of_start(const struct redis_server *server);
/* Sets port, speaks_tls and tls_files of a server whose params and conf are there. */
void redis_port_find(struct redis_server *server);
/* Whether a server can be started with that port: OCF_SUCCESS, else the reason is given. */
enum ocf_exit redis_port_validate(const struct redis_server *server);

/* Adds the words of the server's command line that say so. */
void redis_port_options(const struct redis_server *server, struct strlist *command);

/* ---- tls_copies.c: copies of the client certificate files that the running server accepts ---- */

/* Returns true if copies of these files were saved while the current server process was running. */
bool redis_tls_has_copies(const struct ocf_context *context, const struct redis_tls_files *files);
/* Returns the path of the copy of the CAs, or NULL if there is none. The caller frees it. */
char *redis_tls_ca_copy(const struct ocf_context *context, const struct redis_tls_files *files);

/* This holds the contents of the files between reading and saving them. */
struct redis_tls_copies {
    char *origin, *authorities, *identity;
};
/* Replaces *copies with the contents of the files. It is left empty if one cannot be read. */
void redis_tls_copies_read(const struct ocf_context *context, const struct redis_tls_files *files,
                           struct redis_tls_copies *copies);
/* Saves copies that the server is known to accept. Returns 0, -ENOKEY if empty, or -errno. */
int redis_tls_copies_save(const struct ocf_context *context, const struct redis_tls_copies *copies);
void redis_tls_copies_clear(struct redis_tls_copies *copies);
/* Saves copies unless there are some. The server must have loaded the files that are on disk. */
void redis_tls_ensure_copies(const struct ocf_context *context,
                             const struct redis_tls_files *files);
/* Points server->tls_files to the copies of those files, if there are any. */
void redis_tls_use_copies(struct redis_server *server);

/* ---- rights.c: whether the server takes all commands that a change of its role needs. An ACL may
 * forbid some, and `rename-command` may have taken their names away. The server itself is asked,
 * and nothing is changed ---- */

/* What to change, and the server's own words: the first thing that this agent and its redis-watch
 * lack. NULL: nothing, or the server could not be asked. Caller frees. */
char *redis_missing_permission(const struct redis_server *server, struct deadline deadline);
/* The same for what it takes to copy the server's data, which replicas do by masteruser and
 * masterauth. The server must follow nobody: another one would begin to copy. */
char *redis_missing_replication_permission(const struct redis_server *server,
                                           struct deadline deadline);

/* Whether the agent itself asks for these rules of an ACL. */
bool redis_permission_is_known(const char *rules);

#endif
