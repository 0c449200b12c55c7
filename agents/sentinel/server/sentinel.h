// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Internal interfaces of the agent ocf:redis-ha:sentinel and its helper daemon sentinel-feed.
 *
 * Code that runs as root trusts only root's own files in the resource's directories. Sentinel's
 * working directory below them belongs to Sentinel's user. Nothing is read from there, and files
 * there are created with that user's privileges.
 */
#ifndef RHA_SENTINEL_SERVER_SENTINEL_H
#define RHA_SENTINEL_SERVER_SENTINEL_H

#include "lib/ha/resource/process.h"
#include "lib/ha/resource/state_file.h"
#include "lib/ocf/ocf.h"
#include "lib/process/proc.h"
#include "lib/redis/client.h"
#include "lib/redis/conf.h"
#include "lib/redis/credentials.h"

/* ---- params.c: the parameters ---- */

/* The resource's parameters. params.c describes each of them. */
struct sentinel_params {
    const char *binary; /* NULL selects redis-sentinel or else valkey-sentinel. */
    const char *config; /* May be NULL. */
    const char *user;   /* NULL selects "redis", or "valkey" for Valkey. */
    const char *redis;  /* The ID of the Redis resource; NULL selects the only one. */
    int64_t port;
    const char *address; /* NULL selects this node's address. */
    const char *master_name;
    int64_t quorum;        /* 0 selects the majority. */
    int64_t down_after_ms; /* 0 selects half of the Redis resource's value. */
    const char *auth_file;
};
extern const struct param sentinel_param_table[];

/* ---- server.c: Sentinel's process and the connection to it ---- */

/* The ACL user of the agent and of sentinel-feed. It has all permissions. */
#define SENTINEL_USER "redis-ha"
/* The ACL user of the other Sentinels. */
#define SENTINEL_PEERS "redis-ha-sentinels"
/* The maximum number of other Sentinels, and of monitored primaries. */
#define SENTINEL_ENTRIES_MAX 64
/* IDs and passwords have 40 hexadecimal digits. */
#define SENTINEL_SECRET_SIZE 41
/*
 * Options for SENTINEL SET. Sentinel demotes a primary that it knows as a replica, as it does until
 * it hears of the promotion. With these names, the server rejects SLAVEOF and CONFIG REWRITE, and
 * with them the transaction that would also close its clients. Sentinel still logs
 * +convert-to-slave. Renaming EXEC instead would depend on the permissions of its ACL user. A
 * primary outside the cluster keeps its failover.
 */
#define SENTINEL_NO_DEMOTION                                                                       \
    "rename-command SLAVEOF disabled-slaveof rename-command CONFIG disabled-config"
/* This renaming makes it ignore the hello messages on the servers. file.c has the reason. */
#define SENTINEL_HELLO_FILTER "SUBSCRIBE PSUBSCRIBE"

/* This is generated at the first start on a node, and stored in a file that only root can read. */
struct sentinel_identity {
    char id[SENTINEL_SECRET_SIZE];     /* Sentinel's permanent ID; empty if not generated yet. */
    char secret[SENTINEL_SECRET_SIZE]; /* The password of SENTINEL_USER on this node. */
    char key[SENTINEL_SECRET_SIZE];    /* This Sentinel's password at the other Sentinels. */
    char address[HOST_SIZE];           /* The address that the other Sentinels connect to. */
    /* The passwords of the other Sentinels as ACL rules, each in the form " >KEY". */
    char peer_keys[SENTINEL_ENTRIES_MAX * (SENTINEL_SECRET_SIZE + 1) + 1];
};

struct sentinel_server {
    const struct ocf_context *context;
    const struct sentinel_params *params;
    const char *binary;           /* NULL if Sentinel is not installed. */
    char *redis;                  /* The ID of the Redis resource. */
    bool is_redis_ambiguous;      /* There are several, and the parameter `redis` is not set. */
    struct privileges privileges; /* Those of Sentinel's user. */
    struct sentinel_identity self;
    char *directory; /* Sentinel's working directory, with its configuration and socket. */
    char *conf_path, *socket_path, *log_path;
    struct proc_id process;
};

/*
 * Initializes *server. This cannot fail, because `stop` must always proceed. It may query the CIB
 * to find the Redis resource.
 */
void sentinel_server_open(struct sentinel_server *server, const struct ocf_context *context,
                          const struct sentinel_params *params);
void sentinel_server_close(struct sentinel_server *server);
#define cleanup_sentinel_server __attribute__((cleanup(sentinel_server_close)))

/* Saves server->self. Returns 0 or -errno. */
[[nodiscard]] int sentinel_identity_write(const struct sentinel_server *server);

/*
 * Returns the exit reason for a file in the state directory that exists but cannot be used, or
 * NULL. Such a file is never replaced. The caller frees the reason.
 */
char *sentinel_find_unusable_state(const struct sentinel_server *server);

/* Returns the deadline for one reply: SERVER_RESPONSE_MS, or the action's deadline if earlier. */
struct deadline sentinel_deadline(const struct sentinel_server *server);
/* Returns the local endpoint for SENTINEL_USER. Its strings belong to `server`. */
struct redis_endpoint sentinel_endpoint(const struct sentinel_server *server);
/* Connects to that endpoint. Returns 0, or -errno with *problem set; the caller frees it. */
[[nodiscard]] int sentinel_connect(const struct sentinel_server *server,
                                   struct redis_client **client, char **problem);

/*
 * Starts Sentinel with the generated configuration and waits until it responds. On success it sets
 * *client, which the caller closes. On failure it sets the exit reason and leaves no process
 * behind.
 */
enum ocf_exit sentinel_launch(struct sentinel_server *server, struct redis_client **client);
/* Terminates the process before the action's deadline. On failure it sets the exit reason. */
enum ocf_exit sentinel_terminate(const struct sentinel_server *server, const struct proc_id *id);

/* ---- redis.c: information from the Redis resource's state files and its redis-watch ---- */

struct sentinel_redis {
    /* These come from auth_file, or from the Redis resource if that has no Redis password. */
    struct credentials credentials;
    char *problem;           /* Why auth_file is unusable, or NULL. */
    int error;               /* The corresponding -errno, or 0. */
    char *file_stamps;       /* Path, inode, mtime and size of each source of the credentials. */
    struct redis_conf *conf; /* The Redis resource's redis.conf, or NULL if it is unknown. */
    bool uses_tls;
};

/* Fills *redis, which the caller clears. Errors are reported in redis->problem. */
void sentinel_redis_read(const struct sentinel_server *server, struct sentinel_redis *redis);
void sentinel_redis_clear(struct sentinel_redis *redis);
#define cleanup_sentinel_redis __attribute__((cleanup(sentinel_redis_clear)))

/*
 * Returns half of the Redis resource's down_after, because Sentinel pings at most once a second.
 * Returns 1000 if that value is unknown.
 */
int64_t sentinel_derived_down_after_ms(const struct sentinel_server *server);
/*
 * Finds the primary according to the local redis-watch. Falls back to this node's server, and then
 * to port 6379 at `address`. With gate_only, *port is that of the gate. `node` receives the node's
 * name, or "" if it is unknown.
 */
void sentinel_find_primary(const struct sentinel_server *server, const char *address,
                           char node[NODE_NAME_SIZE], char host[HOST_SIZE], int *port);
/* Returns true if that Redis server rejects our password. This takes at most 500 ms. */
bool sentinel_is_password_rejected(const struct sentinel_server *server,
                                   const struct sentinel_redis *redis, const char *host, int port);

/* ---- file.c: sentinel.conf, which is generated before each start ---- */

/*
 * Reads and validates the file that the parameter `config` names. The caller frees *config, which
 * is left unchanged if the parameter is not set. On failure it sets the exit reason.
 */
enum ocf_exit sentinel_read_config(const struct sentinel_server *server,
                                   const struct sentinel_redis *redis, struct redis_conf **config);
/*
 * Creates Sentinel's directory and configuration file, and its identity if there is none yet.
 * `config` may be NULL. On failure it sets the exit reason.
 */
enum ocf_exit sentinel_write_config(struct sentinel_server *server,
                                    const struct sentinel_redis *redis,
                                    const struct redis_conf *config);

/* ---- takeover.c: another Sentinel on our port ---- */

/*
 * Stops the Sentinel that is using our port, if any. `config` may be NULL. It fails with an exit
 * reason and changes nothing if that Sentinel monitors primaries that ours would not, if it cannot
 * be queried, or if another program is using the port.
 */
enum ocf_exit sentinel_stop_foreign(const struct sentinel_server *server,
                                    const struct sentinel_redis *redis,
                                    const struct redis_conf *config);

/* ---- settings.c: settings that are applied at run time ---- */

/*
 * Applies the client ACL, the passwords and the settings of master_name, unless nothing has changed
 * since the last call. `other_sentinels` is the number of peers that Sentinel knows, or -1 right
 * after its start. Returns 0, or -errno with *problem set; the caller frees it.
 */
[[nodiscard]] int sentinel_configure(const struct sentinel_server *server,
                                     const struct sentinel_redis *redis,
                                     struct redis_client *client, int other_sentinels,
                                     char **problem);
/* Appends the command SENTINEL SET that it sends. The caller wipes the list. */
void sentinel_format_settings(const struct sentinel_server *server,
                              const struct sentinel_redis *redis, int other_sentinels,
                              struct strlist *command);
/* Returns true if sentinel_configure() is known to have applied these credentials. */
bool sentinel_has_credentials(const struct sentinel_server *server,
                              const struct sentinel_redis *redis);

/* ---- view.c: parsing Sentinel's replies, without I/O ---- */

/* One entry in the reply to SENTINEL MASTERS, SENTINEL REPLICAS or SENTINEL SENTINELS. */
struct sentinel_entry {
    char name[128];       /* The name by which clients look up the primary. */
    char host[HOST_SIZE]; /* Empty if missing or invalid. */
    int port;             /* 0 if missing or invalid. */
    bool is_sdown, is_odown;
    uint64_t epoch;       /* The field config-epoch. */
    int other_sentinels;  /* The field num-other-sentinels. */
    int64_t hello_age_ms; /* A Sentinel's last-hello-message, or INT64_MAX if unknown. */
    char run_id[41];
};
/*
 * Parses a flattened reply and returns the number of entries, at most `max`. Missing fields are 0.
 */
size_t sentinel_entries_read(const struct strlist *reply, struct sentinel_entry *entries,
                             size_t max);

struct sentinel_view {
    struct sentinel_entry primary; /* The entry for master_name; all zero if there is none. */
    bool is_tilt;
    bool is_out_of_sync; /* It would not learn of a promotion from sentinel-feed. */
    bool has_quorum;     /* Enough Sentinels are reachable for quorum and majority. */
    int usable;          /* The usable Sentinels including this one, or 0 if unknown. */
};
/* Parses the reply to SENTINEL CKQUORUM: "OK 3 usable Sentinels..." or "NOQUORUM 1 usable...". */
void sentinel_quorum_read(const char *reply, struct sentinel_view *view);
/* Returns the value for <sentinel>-status, which is the most severe condition in the view. */
const char *sentinel_status(const struct sentinel_view *view);

#endif
