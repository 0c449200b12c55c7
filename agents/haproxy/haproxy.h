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

#include "common/announcement.h"
#include "common/helper.h"
#include "common/process.h"
#include "common/state_file.h"
#include "lib/loop/loop.h"
#include "lib/ocf/ocf.h"
#include "lib/process/proc.h"
#include "lib/process/sockets.h"
#include "lib/redis/tls_check.h"

/* ---- params.c: the parameters ---- */

struct haproxy_params {
    const char *binary;       /* NULL: the haproxy that is installed */
    const char *config;       /* a file, or a folder of *.cfg */
    const char *extra_config; /* the same; NULL: none */
    const char *environment;  /* NAME=VALUE words, quoted as in a shell; NULL: none */
    const char *user;         /* NULL: the `user` of config */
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
/* Returns false for a server that is down or in maintenance mode. */
bool haproxy_row_is_up(const struct haproxy_row *row);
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
    const char *binary;         /* NULL: none is installed */
    struct strlist environment; /* all of it */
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
 * - Those of common/state_file.h and common/blocked.h.
 */

/* This file in the run directory names the running configuration's write backends, one per line. */
#define WRITE_BACKENDS_FILE "write-backends"
/* This list in the state directory has all servers of those backends (see common/blocked.h). */
#define SERVERS_FILE "servers"

/* ---- sections.c: the sections of the configuration ---- */

struct haproxy_section {
    char *kind;                             /* The keyword, such as "listen". */
    char *name;                             /* NULL if the section has no name. */
    const struct haproxy_section *defaults; /* The section that it inherits from, or NULL. */
    size_t count;
    struct strlist *line; /* Each line has at least one word. */
    struct haproxy_section *next;
};
struct haproxy_sections {
    struct haproxy_section *first, *last, *latest_defaults;
};
#define for_each_line(one, section)                                                                \
    for (const struct strlist *one = (section)->line;                                              \
         one && one < (section)->line + (section)->count; one++)

/* Appends a copy of the configuration's next line, which must have at least one word. */
void haproxy_sections_add_line(struct haproxy_sections *sections, const struct strlist *line);
void haproxy_sections_clear(struct haproxy_sections *sections);
#define cleanup_haproxy_sections __attribute__((cleanup(haproxy_sections_clear)))
bool haproxy_section_is_backend(const struct haproxy_section *section);
/* Returns true if a server line of the section, or of its defaults, has the keyword. */
bool haproxy_section_has_server_option(const struct haproxy_section *section, const char *keyword);
/* Returns the word after the last `keyword` in the line, or NULL. */
const char *haproxy_option(const struct strlist *line, const char *keyword);
/*
 * Adds the names of the write backends to *names. A write backend carries client traffic, and its
 * health checks require the primary role. The backend that `parameter` names (may be NULL) is also
 * one if its checks accept any role.
 */
void haproxy_write_backends(const struct haproxy_sections *sections, const char *parameter,
                            struct strlist *names);

/* ---- startup.c: keeping servers blocked across a start or reload ---- */

/* Returns the text of WRITE_BACKENDS_FILE for the configuration on disk. The caller frees it. */
char *haproxy_write_backends_text(const struct haproxy_params *params);
/*
 * Writes the files that HAProxy needs to block servers when it next loads its configuration.
 * *directives is set in any case, to the lines for our `global` section; the caller frees it.
 * Returns 0 or -errno.
 */
int haproxy_startup_prepare(const struct haproxy_server *server, char **directives);
/*
 * Rebuilds the list of blocked servers before the resource starts, since no haproxy-watch has kept
 * it current. Only the primary that Pacemaker reports is left out.
 */
void haproxy_startup_restore(const struct ocf_context *context);
/*
 * Unblocks all servers, now and for later reloads. Call this if no haproxy-watch is going to run,
 * since a blocked server would stay blocked after its promotion. It takes two seconds at most.
 */
void haproxy_release_servers(const struct ocf_context *context);

/* ---- configuration.c: what has to be known before HAProxy runs; it alone parses it ---- */

/* The words that run HAProxy with these files. `mode`: -db in the foreground, -c to check them. */
void haproxy_command_line(const struct haproxy_server *server, const char *mode,
                          struct strlist *argv);
/* What `haproxy -c` says, and whether each variable of a `bind` line is set. 0; -EAGAIN: a name in
 * it cannot be looked up now; -errno. *problem says why not; caller frees. */
int haproxy_config_check(const struct haproxy_server *server, char **problem);
/* A number of the files' names and contents, as text; NULL: they cannot be read. Caller frees. */
char *haproxy_config_print(const struct haproxy_params *params);
/* Reads all files of the configuration into *sections. Files that cannot be read are skipped. */
void haproxy_config_sections(const struct haproxy_params *params,
                             struct haproxy_sections *sections);
/* Makes the folders below /run that the configuration names: a boot empties /run. */
void haproxy_config_directories(const struct haproxy_params *params);
/* Pure: the first [ALERT] line of process `pid` (0: of any), without the values of the
 * configuration that it quotes; NULL: none. Caller frees. */
char *haproxy_alert(const char *output, pid_t pid);

/* ---- certificates.c: renewed certificates ---- */

/*
 * Tests the running HAProxy's certificates if one has changed on disk since it was loaded. This
 * uses half of the action's remaining time at most. `is_requested` means that an operator asked for
 * the reload: then files are tested at once, including those that the configuration on disk
 * adds, and only a failed handshake refuses them. With
 * TLS_REFUSED, *problem is set; the caller frees it.
 */
enum tls_renewal_state haproxy_certificates_check(const struct haproxy_server *server,
                                                  bool is_requested, char **problem);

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
int haproxy_find_clients(const struct haproxy_server *server, char **unreachable, char **left_over);

/* ---- primaries.c: which server of each Redis resource is the elected primary ---- */

/* If two resources have the same servers, the one with the later of these states controls them. */
enum primary_state {
    PRIMARY_RESOURCE_DELETED,
    PRIMARY_UNKNOWN, /* Only the list of servers is known, from a previous run. */
    PRIMARY_NONE,    /* The first server in `news` was the last known primary. */
    PRIMARY_ELECTED, /* The first server in `news` is the primary. */
};

struct haproxy_primary {
    struct announcement news;
    enum primary_state state;
    bool is_confirmed; /* It has announced itself since the group's membership last changed. */
    bool has_resigned;
    int contradicting_polls; /* Polls in a row that have named a primary despite the resignation. */
    /* These hold Pacemaker's latest reply, and how many polls in a row have returned it. */
    enum primary_state polled_state;
    char polled_node[ANNOUNCEMENT_NAME_SIZE];
    int agreeing_polls;
};

struct haproxy_primaries {
    size_t count;
    struct haproxy_primary primary[ANNOUNCEMENT_RESOURCES_MAX];
};

/* Adds the resources and servers of SERVERS_FILE. `list` may be NULL; its text is modified. */
void haproxy_primaries_restore(struct haproxy_primaries *all, char *list);
/* Records an announcement. Returns the resource's entry if the primary has changed, else NULL. */
struct haproxy_primary *haproxy_primaries_announce(struct haproxy_primaries *all,
                                                   const struct announcement *news);
/* Records a resignation. Returns false if it is outdated or the resource is not known. */
bool haproxy_primaries_resign(struct haproxy_primaries *all, const char *resource, uint64_t epoch);
/* Marks all primaries as unconfirmed, after a membership change or the loss of corosync. */
void haproxy_primaries_doubt(struct haproxy_primaries *all, bool may_have_missed_messages);
/* Returns true if an announcement or repeated replies of Pacemaker support the current state. */
bool haproxy_primary_is_settled(const struct haproxy_primary *primary);
/* Records Pacemaker's reply: whether the resource exists, and its primary's node or NULL. */
void haproxy_primary_polled(struct haproxy_primary *primary, bool exists, const char *node);

/* ---- route.c: which of HAProxy's servers go up or down, and which clients are disconnected.
 * This module does no I/O. ---- */

/*
 * In a write backend, every server except the elected primary is blocked: it is DOWN and its health
 * check is disabled, so that a server cannot attract writes by claiming to be a primary. The same
 * is done in the backend that the parameter `backend` names, once its checks have been seen to pass
 * for the primary and for another server.
 *
 * Any other backend follows a promotion if the new primary is down in it and no server is up except
 * the previous primary, or if the new primary is already up while a third server is down. Backends
 * for reads do not match this pattern. Servers without checks are not changed there, because
 * nothing would correct a mistake. Servers in maintenance or drain mode are never changed.
 */
enum route_trigger {
    ROUTE_PROMOTION, /* The primary has just changed. */
    ROUTE_VERIFY,    /* Only correct the blocking. Other backends may still be in transition. */
    ROUTE_PERIODIC,  /* Also look for backends that mix roles, and for failing checks. */
};

struct haproxy_route_request {
    const struct haproxy_primary *primary; /* The resource to plan for, one of `all`. */
    const struct haproxy_primary *all;
    size_t count;
    const struct strlist *write_backends;
    const char *backend; /* The parameter, or NULL. */
    enum route_trigger trigger;
};

struct haproxy_route {
    struct strlist backends; /* These backends follow the primary. */
    struct strlist up,
        down;            /* Commands. All of `up` are sent first, so no backend is left empty. */
    struct strlist left; /* The clients of each BACKEND/SERVER are to be disconnected. */
    struct strlist servers, blocked; /* The lines for SERVERS_FILE and BLOCKED_FILE. */
    char *mixed; /* A backend that includes replicas, if none leads to the primary alone. */
    char *fails; /* The result of a check in `backend` that has marked the primary DOWN. */
    bool serves; /* HAProxy has a server of the resource. */
};
/* Fills *route, which the caller clears. */
void haproxy_route_plan(const struct haproxy_stat *stat,
                        const struct haproxy_route_request *request, struct haproxy_route *route);
void haproxy_route_clear(struct haproxy_route *route);
#define cleanup_haproxy_route __attribute__((cleanup(haproxy_route_clear)))

/* Splits "HOST:PORT" or "[HOST]:PORT". Returns the host, which the caller frees, or NULL. */
char *haproxy_split_address(const char *address, int *port);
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
bool haproxy_route_client(char **sessions, const struct strlist *left,
                          struct haproxy_client *client);

/* ---- follow.c: haproxy-watch keeps HAProxy's write backends on the elected primary ---- */

/* Runs until the program exits. `context` and `params` must live as long. */
void haproxy_follow_open(struct loop *loop, const struct ocf_context *context,
                         const struct haproxy_params *params);

#endif
