// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * What the files of the agent ocf:redis-ha:sentinel, and of its companion, know of each other.
 *
 * Root believes its own files alone, which are in the resource's folders. Sentinel's folder below
 * them belongs to Sentinel's user: nothing is read from there, and what is made there is made with
 * that user's rights.
 */
#ifndef RHA_SENTINEL_SENTINEL_H
#define RHA_SENTINEL_SENTINEL_H

#include "common/process.h"
#include "common/state_file.h"
#include "lib/ocf/ocf.h"
#include "lib/process/proc.h"
#include "lib/redis/client.h"
#include "lib/redis/conf.h"
#include "lib/redis/credentials.h"

/* ---- params.c: the parameters ---- */

struct sentinel_params {
    const char *binary; /* NULL: the first of redis-sentinel, valkey-sentinel that is installed */
    const char *config; /* NULL: none */
    const char *user;   /* NULL: redis; for Valkey valkey */
    const char *redis;  /* id of the redis resource; NULL: the only one there is */
    int64_t port;
    const char *address; /* NULL: this node's */
    const char *master_name;
    int64_t quorum;        /* 0: the majority */
    int64_t down_after_ms; /* 0: half of the redis resource's */
    const char *auth_file;
};
extern const struct param sentinel_param_table[];

/* ---- server.c: Sentinel's process, and how it is reached ---- */

/* At Sentinel: this node's programs, which may do everything; and the other Sentinels. */
#define SENTINEL_USER  "redis-ha"
#define SENTINEL_PEERS "redis-ha-sentinels"
/* Other Sentinels, or primaries, that are listened to. */
#define SENTINEL_ENTRIES_MAX 64
#define SENTINEL_SECRET_SIZE 41

/* In a file of root's. */
struct sentinel_identity {
    char id[SENTINEL_SECRET_SIZE]; /* for ever; "": no Sentinel of this build was started here */
    char secret[SENTINEL_SECRET_SIZE]; /* the password of SENTINEL_USER, for this node alone */
    char key[SENTINEL_SECRET_SIZE];    /* by which Sentinel is let in elsewhere */
    char address[256];                 /* at which the others reach it */
    /* Keys of the others, who are let in here, with " >" before each. */
    char others[SENTINEL_ENTRIES_MAX * (SENTINEL_SECRET_SIZE + 1) + 1];
};

struct sentinel_server {
    const struct ocf_context *context;
    const struct sentinel_params *params;
    const char *binary;           /* NULL: none is installed */
    char *redis;                  /* id of the redis resource */
    bool has_several;             /* parameter `redis` is needed, and not given */
    struct privileges privileges; /* of Sentinel's user */
    struct sentinel_identity self;
    char *directory; /* Sentinel's own, with its file and its socket */
    char *conf_path, *socket_path, *log_path;
    struct proc_id process;
};

/* Never fails, since `stop` goes on with what there is. `start` may ask the CIB. */
void sentinel_server_open(struct sentinel_server *server, const struct ocf_context *context,
                          const struct sentinel_params *params);
void sentinel_server_close(struct sentinel_server *server);
#define cleanup_sentinel_server __attribute__((cleanup(sentinel_server_close)))

/* 0 or -errno. */
int sentinel_identity_write(const struct sentinel_server *server);

/* For one answer: until the action's deadline, SERVER_RESPONSE_MS at most. */
struct deadline sentinel_deadline(const struct sentinel_server *server);
/* For this node's programs. The endpoint's texts belong to `server`. */
struct redis_endpoint sentinel_endpoint(const struct sentinel_server *server);
/* 0, or -errno with *problem (caller frees). */
int sentinel_connect(const struct sentinel_server *server, struct redis_client **client,
                     char **problem);

/* Starts Sentinel, whose file is there, and waits until it answers. OCF_SUCCESS with *client, or
 * the reason is given and no process is left. */
enum ocf_exit sentinel_launch(struct sentinel_server *server, struct redis_client **client);
/* Ends that process within the action's time. OCF_SUCCESS, or the reason is given. */
enum ocf_exit sentinel_end(const struct sentinel_server *server, const struct proc_id *id);

/* ---- redis.c: what the redis resource's agent has noted, and what its redis-watch says ---- */

struct sentinel_redis {
    struct credentials
        credentials;         /* of auth_file; without Redis's password there, the resource's */
    char *problem;           /* why auth_file cannot be used; NULL: it can */
    int error;               /* the -errno that belongs to it, or 0 */
    char *marks;             /* names and times of the files that the passwords are from */
    struct redis_conf *conf; /* redis.conf; NULL: it is not known here */
    bool speaks_tls;
};

void sentinel_redis_read(const struct sentinel_server *server, struct sentinel_redis *redis);
void sentinel_redis_clear(struct sentinel_redis *redis);
#define cleanup_sentinel_redis __attribute__((cleanup(sentinel_redis_clear)))

/* Half of the redis resource's down_after, since Sentinel pings once a second at most; 1000 ms
 * where that is not known. */
int64_t sentinel_derived_down_after_ms(const struct sentinel_server *server);
/*
 * The primary, as far as this node's redis-watch knows it, else this node's server, else one at
 * port 6379 of `address`. The name of its node is in `node`, "" where it is not known.
 */
void sentinel_find_primary(const struct sentinel_server *server, const char *address,
                           char node[256], char host[256], int *port);
/* Whether the Redis there refuses this resource's password. Asks for half a second at most. */
bool sentinel_is_refused(const struct sentinel_server *server, const struct sentinel_redis *redis,
                         const char *host, int port);

/* ---- file.c: sentinel.conf, written whole before each start ---- */

/* Whether parameter `config` can be used: OCF_SUCCESS, or the reason is given. *config is what the
 * file has, the caller's; untouched without that parameter. */
enum ocf_exit sentinel_read_config(const struct sentinel_server *server,
                                   const struct sentinel_redis *redis, struct redis_conf **config);
/* Makes Sentinel's folder and file, and its identity at the first start on a node. `config` may be
 * NULL here and below. OCF_SUCCESS, or the reason is given. */
enum ocf_exit sentinel_write_file(struct sentinel_server *server,
                                  const struct sentinel_redis *redis,
                                  const struct redis_conf *config);

/* ---- former.c: a Sentinel at our port that is not ours, or of a build before ---- */

/*
 * Ends it, so that ours can be started. OCF_SUCCESS, also where nobody is there. Else the reason is
 * given, and all is as it was: it watches primaries that ours would not watch, it cannot be asked,
 * or the port is another program's.
 */
enum ocf_exit sentinel_stop_foreign(const struct sentinel_server *server,
                                    const struct sentinel_redis *redis,
                                    const struct redis_conf *config);

/* ---- settings.c: what Sentinel is told after its start, and again once it changes ---- */

/* Who may use it, the passwords, and the settings of master_name. Does nothing if Sentinel was told
 * all of it already. `others`: how many other Sentinels it knows; -1: it was just started. 0, or
 * -errno with *problem (caller frees). */
int sentinel_settle(const struct sentinel_server *server, const struct sentinel_redis *redis,
                    struct redis_client *client, int others, char **problem);

/* ---- view.c: what Sentinel says. Pure ---- */

/* One of SENTINEL MASTERS. */
struct sentinel_entry {
    char name[128]; /* by which clients ask for the primary */
    char host[256]; /* "": none that we could pass on */
    int port;       /* 0: the same */
    bool is_sdown, is_odown;
    uint64_t epoch; /* config-epoch */
    int others;     /* num-other-sentinels */
    char run_id[41];
};
/* Reads a flattened list. Returns how many entries it has, `max` at most. Fields that an entry
 * lacks stay 0. */
size_t sentinel_entries_read(const struct strlist *words, struct sentinel_entry *entries,
                             size_t max);

struct sentinel_view {
    struct sentinel_entry primary; /* of master_name; name "": Sentinel does not know that */
    bool is_tilt;
    bool has_quorum; /* quorum and majority can be reached */
    int usable;      /* how many Sentinels answer, with this one; 0: not known */
};
/* From the text of SENTINEL CKQUORUM: "OK 3 usable Sentinels. ..." or "NOQUORUM 1 usable ...". */
void sentinel_quorum_read(const char *words, struct sentinel_view *view);
/* The value of <sentinel>-status: the worst thing that Sentinel says. */
const char *sentinel_status(const struct sentinel_view *view);

#endif
