// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * What the files of the agent ocf:redis-ha:haproxy, and of its companion, know of each other.
 *
 * The local HAProxy is a master that the agent or haproxy-watch starts, and workers that the master
 * forks at its start and at each reload. It runs with the files and variables of the parameters,
 * and with a small file of ours before them, which opens a stats socket that nobody else reaches.
 */
#ifndef RHA_HAPROXY_HAPROXY_H
#define RHA_HAPROXY_HAPROXY_H

#include "common/companion.h"
#include "common/leader.h"
#include "common/notes.h"
#include "common/process.h"
#include "lib/loop/loop.h"
#include "lib/ocf/ocf.h"
#include "lib/process/proc.h"
#include "lib/process/sockets.h"

/* ---- params.c: the parameters ---- */

struct haproxy_params {
    const char *binary;       /* NULL: the haproxy that is installed */
    const char *config;       /* a file, or a folder of *.cfg */
    const char *extra_config; /* the same; NULL: none */
    const char *environment;  /* NAME=VALUE words, quoted as in a shell; NULL: none */
    const char *user;         /* NULL: the `user` of config */
    const char *stats_socket; /* not used any more */
    const char *backend;      /* NULL: all */
    int64_t drain_timeout_s;
    int64_t max_old_workers;
    const char *reload_token; /* NULL: none */
};
extern const struct param haproxy_param_table[];

/* ---- stats.c: HAProxy's runtime API on its stats socket: one question, one answer ---- */

/* Asks a socket that root, or our own user, listens at: another one's answers could be made up.
 * Several commands have `;` between them. 0 with *answer (caller frees); -ENOENT, -ECONNREFUSED:
 * nobody there; -ECONNRESET: closed without an answer, as by a worker that hands over to the next;
 * -EPERM: somebody else's; -ETIMEDOUT; -EFBIG: more than 16 MiB; -errno. */
int haproxy_ask(const char *socket_path, const char *commands, struct deadline deadline,
                char **answer);

/* The process that has answered `show info`; 0: that is no such answer, or it is about to end. */
pid_t haproxy_worker(const char *answer);

/* Of `show stat`. */
enum haproxy_column {
    HAPROXY_PROXY,
    HAPROXY_NAME, /* of the server; or FRONTEND, BACKEND */
    HAPROXY_STATUS,
    HAPROXY_TYPE,
    HAPROXY_CHECK, /* the last check's result; "": it has no checks of its own */
    HAPROXY_CHECK_TEXT,
    HAPROXY_ADDRESS,
    HAPROXY_SESSIONS,
    HAPROXY_LIMIT, /* of those */
    HAPROXY_COLUMNS,
};
struct haproxy_row {
    const char *field[HAPROXY_COLUMNS];
};
struct haproxy_stat {
    char *text; /* in which the fields are */
    size_t count;
    struct haproxy_row *row;
};
/* Other answers may stand before it. 0, or -EINVAL where it is missing or cut off;
 * haproxy_stat_clear in any case. */
int haproxy_stat_read(const char *answer, struct haproxy_stat *stat);
void haproxy_stat_clear(struct haproxy_stat *stat);
#define cleanup_haproxy_stat __attribute__((cleanup(haproxy_stat_clear)))
bool haproxy_row_is_server(const struct haproxy_row *row);
bool haproxy_row_is_frontend(const struct haproxy_row *row);

/*
 * NULL: clients are served. Else why not, for an exit reason; caller frees. `backend`: whose
 * servers count; NULL: all. *is_unsure: no server's check has a result yet, or the server is
 * busy with a script. A new worker takes every server for up until its check.
 */
char *haproxy_trouble(const struct haproxy_stat *stat, const char *backend, bool *is_unsure);
/* The maxconn at which new clients have to wait now: HAProxy's, or a frontend's; 0: none. */
int haproxy_limit_reached(const char *info, const struct haproxy_stat *stat);

/* ---- server.c: HAProxy's process ---- */

struct haproxy_server {
    const struct ocf_context *context;
    const struct haproxy_params *params;
    const char *binary;       /* NULL: none is installed */
    struct words environment; /* all of it */
    char *own_file;
    char *socket;           /* the stats socket */
    char *log_path;         /* standard error of the master and its workers */
    struct proc_id process; /* the master, once it was found or started */
    pid_t worker;           /* that answered last; 0: none has */
    /* Of the last look: */
    const char *status; /* `<haproxy>-status`: up or degraded */
    char *trouble;      /* why clients are not served; NULL: they are */
    int limit;          /* see haproxy_limit_reached() */
};

/* Gathers what can be had without waiting. Never fails, since `stop` goes on with what there is. */
void haproxy_server_open(struct haproxy_server *server, const struct ocf_context *context,
                         const struct haproxy_params *params);
void haproxy_server_close(struct haproxy_server *server);
#define cleanup_haproxy_server __attribute__((cleanup(haproxy_server_close)))

/* Where HAProxy answers. Caller frees. */
char *haproxy_socket(const struct ocf_context *context);

/* Looks at HAProxy. `last`: the status before, or NULL; it stays until a new worker's checks have
 * told. 0 or -errno, see haproxy_ask(); -EAGAIN: HAProxy was told to stop. */
int haproxy_look(struct haproxy_server *server, struct deadline deadline, const char *last);

/*
 * Starts HAProxy, and waits until it answers. What an HAProxy of ours has left behind is ended
 * first. OCF_SUCCESS, or an error whose exit reason was given; no process of it is left then.
 */
enum ocf_exit haproxy_launch(struct haproxy_server *server);
/*
 * Has HAProxy load its configuration again, which was checked before, and waits until a new worker
 * answers. 0; -ESRCH: HAProxy has ended; -errno: the old configuration goes on. *problem says why;
 * caller frees.
 */
int haproxy_reload(struct haproxy_server *server, char **problem);
/* Whether one of its certificates' files was replaced after HAProxy has read them. */
bool haproxy_has_new_certificates(const struct haproxy_server *server);
/* Has HAProxy stop listening, lets its sessions end for drain_timeout, then ends it and whatever is
 * left of it. server->process may have a pid of 0. OCF_SUCCESS, or an error whose exit reason was
 * given. */
enum ocf_exit haproxy_end(struct haproxy_server *server);

/*
 * Notes in the run folder:
 *
 * - `token`: the reload_token that was tried last. The action reload-agent does not say which
 *   parameter is new.
 * - `refusal`: why that reload failed; else there is none.
 * - `configuration`: a number of the files that were loaded.
 * - `unreached`: a floating address at which HAProxy does not listen; else there is none.
 * - `mixed`: a backend that leads to replicas as to the primary, where none leads to the primary
 *   alone; else there is none.
 * - Those of common/notes.h.
 */

/* ---- configuration.c: what has to be known before HAProxy runs; it alone parses it ---- */

/* The words that run HAProxy with these files. `mode`: -db in the foreground, -c to check them. */
void haproxy_command_line(const struct haproxy_server *server, const char *mode,
                          struct words *argv);
/* What `haproxy -c` says, and whether each variable of a `bind` line is set. 0; -EAGAIN: a name in
 * it cannot be looked up now; -errno. *problem says why not; caller frees. */
int haproxy_config_check(const struct haproxy_server *server, char **problem);
/* A number of the files' names and contents, as text; NULL: they cannot be read. Caller frees. */
char *haproxy_config_print(const struct haproxy_params *params);
/* Makes the folders below /run that the configuration names: a boot empties /run. */
void haproxy_config_folders(const struct haproxy_params *params);
/* Pure: the first [ALERT] line of process `pid` (0: of any), without the values of the
 * configuration that it quotes; NULL: none. Caller frees. */
char *haproxy_alert(const char *output, pid_t pid);

/* ---- ports.c: HAProxy shares its ports (SO_REUSEPORT), and the kernel gives each process some of
 * the connections ---- */

/* NULL, or which port that was taken `before` HAProxy shares now, and what to do. Caller frees. */
char *haproxy_shared_port(const struct listeners *before);
/* NULL, or what runs with our configuration though we did not start it, and what to do. Caller
 * frees. */
char *haproxy_stranger(const struct haproxy_server *server);
/* Whether that is a master or a worker that we have started: its standard error is our log, which
 * only root can open. */
bool haproxy_is_ours(const struct haproxy_server *server, pid_t pid);
/* Whether a master or a worker is left that we have started: *id is one. */
bool haproxy_remains(const struct haproxy_server *server, struct proc_id *id);
/* Where clients do not find it. *unreached: the first floating address that Pacemaker places with
 * this HAProxy and at which its worker does not listen. *left_over: what to do where it listens at
 * an address that neither this node nor any resource has, as after another `ip` of the floating
 * one. Both NULL before, and where there is none; the caller frees them. Asks the CIB. 0 or -errno.
 */
int haproxy_find_clients(const struct haproxy_server *server, char **unreached, char **left_over);

/* ---- route.c: another Redis leads: which of HAProxy's servers go up, which go down, and which
 * clients wait in vain. Pure ---- */

/*
 * A backend follows the role if the new leader is down in it, and nobody else of the resource is up
 * but the one who led before. The new leader may be up too, if a third server is down: then a check
 * has just found it. That is so where checks ask for the primary. It is not so where replicas are
 * read, or all servers: those stay as they are. Nothing is changed of a server that is in
 * maintenance or drained, nor of one without checks, which could never correct an error.
 *
 * `backend`, the parameter, names a backend that is to lead to the primary. If its checks take a
 * replica for as good, the cluster alone says who is up there: the others are down and not checked.
 */
struct haproxy_route {
    struct words backends; /* that follow the role */
    struct words up, down; /* commands by which servers do. The first come first, in all backends:
                              none is without a server, and one may track another's checks */
    struct words left;     /* BACKEND/SERVER of each that led before and is down, or will be */
    char *mixed; /* a backend that leads to replicas too, where none leads to the leader alone */
    char *fails; /* while all is quiet: what a check of `backend` says that has the leader down */
    bool serves; /* HAProxy has a server of that resource */
};
/* `is_quiet`: the news are old, and only what these checks cannot find out is put right. */
void haproxy_route_plan(const struct haproxy_stat *stat, const struct leader_news *news,
                        const char *backend, bool is_quiet, struct haproxy_route *route);
void haproxy_route_clear(struct haproxy_route *route);
#define cleanup_haproxy_route __attribute__((cleanup(haproxy_route_clear)))

/* Whether two texts are the same address, or the same name. */
bool haproxy_same_host(const char *a, const char *b);

/* A connection of HAProxy's with a client. */
struct haproxy_client {
    int fd;           /* HAProxy's own */
    char address[64]; /* the client's, ADDRESS:PORT */
};
/*
 * The next client in `show sess` whom HAProxy has assigned to a server in `left`, connected to it
 * or not, but for those who only have the rest of an answer to read. *sessions moves on, and is in
 * pieces afterwards. false: no other.
 */
bool haproxy_route_client(char **sessions, const struct words *left, struct haproxy_client *client);

/* ---- follow.c: haproxy-watch hears on the bus that another Redis leads, and has HAProxy send
 * clients there at once, instead of when its next checks find out ---- */

/* As long as the program runs. Without corosync it hears nothing. `backend`: the parameter. */
void haproxy_follow_open(struct loop *loop, const struct ocf_context *context, const char *backend);

#endif
