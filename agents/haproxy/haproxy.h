// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Internal interfaces of the agent ocf:redis-ha:haproxy and its helper daemon haproxy-watch.
 *
 * The local HAProxy consists of a master process, which the agent or haproxy-watch starts, and the
 * workers that the master forks at startup and at each reload. It loads a small generated file
 * before the user's configuration. That file opens a stats socket that only root can access.
 */
#ifndef RHA_HAPROXY_HAPROXY_H
#define RHA_HAPROXY_HAPROXY_H

#include "common/announcement.h"
#include "common/helper.h"
#include "common/process.h"
#include "common/state_file.h"
#include "common/vip_verdict.h"
#include "lib/loop/loop.h"
#include "lib/ocf/ocf.h"
#include "lib/process/proc.h"
#include "lib/process/sockets.h"
#include "lib/redis/tls_check.h"

/* ---- params.c: the parameters ---- */

/* The resource's parameters. params.c describes each of them. */
struct haproxy_params {
    const char *binary;       /* NULL selects the installed haproxy. */
    const char *config;       /* A file, or a directory of *.cfg files. */
    const char *extra_config; /* A second file or directory, or NULL. */
    const char *environment;  /* Shell-quoted NAME=VALUE assignments, or NULL. */
    const char *user;         /* NULL keeps the user that the configuration sets. */
    const char *backend;      /* NULL selects all backends. */
    int64_t drain_timeout_s;
    int64_t max_old_workers;
    const char *reload_token; /* May be NULL. */
};
extern const struct param haproxy_param_table[];

/* ---- stats.c: the runtime API on the stats socket ---- */

/*
 * Sends commands, separated by semicolons, to the stats socket and reads the reply. The socket must
 * belong to root or to our own user, since any other user could forge replies.
 *
 * Returns 0 and sets *reply, which the caller frees. Returns -ENOENT or -ECONNREFUSED if nothing
 * listens, -ECONNRESET if the connection is closed without a reply (as during a reload), -EPERM if
 * another user owns the socket, -EFBIG if the reply exceeds 16 MiB, -ETIMEDOUT, or another -errno.
 */
int haproxy_request(const char *socket_path, const char *commands, struct deadline deadline,
                    char **reply);

/* Returns the PID in a `show info` reply, or 0 if there is none or that worker is stopping. */
pid_t haproxy_worker_pid(const char *reply);

/* The columns of `show stat` that we use. */
enum haproxy_column {
    HAPROXY_PROXY,
    HAPROXY_NAME, /* The server's name, "FRONTEND" or "BACKEND". */
    HAPROXY_STATUS,
    HAPROXY_TYPE,
    HAPROXY_CHECK, /* The last health check's result; empty if checks are disabled. */
    HAPROXY_CHECK_TEXT,
    HAPROXY_ADDRESS,
    HAPROXY_SESSIONS,
    HAPROXY_LIMIT,   /* The session limit. */
    HAPROXY_TRACKED, /* The BACKEND/SERVER that the option `track` names, or empty. */
    HAPROXY_COLUMNS,
};
struct haproxy_row {
    const char *field[HAPROXY_COLUMNS];
    const struct haproxy_redirect *redirect; /* See haproxy_redirects_resolve(). */
};
struct haproxy_stat {
    char *text; /* The buffer that the fields point into. */
    size_t count;
    struct haproxy_row *row;
};
/*
 * Parses the output of `show stat`, which may follow the output of other commands. Returns 0, or
 * -EINVAL if it is missing or truncated. Call haproxy_stat_clear() in either case.
 */
int haproxy_stat_read(const char *reply, struct haproxy_stat *stat);
void haproxy_stat_clear(struct haproxy_stat *stat);
#define cleanup_haproxy_stat __attribute__((cleanup(haproxy_stat_clear)))
/* Returns "BACKEND/SERVER", as used in runtime API commands. The caller frees it. */
char *haproxy_row_name(const struct haproxy_row *row);
bool haproxy_row_is_server(const struct haproxy_row *row);
/* Returns false for a server that is down or in maintenance mode. */
bool haproxy_row_is_up(const struct haproxy_row *row);
bool haproxy_row_is_frontend(const struct haproxy_row *row);

/*
 * Returns NULL if HAProxy can serve clients, or else an exit reason, which the caller frees. Only
 * the servers of `backend` are considered, or all if it is NULL.
 *
 * Sets *is_pending if the only candidates are servers that have no conclusive check result yet or
 * are busy with a script. A new worker considers every server up until its first check.
 */
char *haproxy_service_problem(const struct haproxy_stat *stat, const char *backend,
                              bool *is_pending);
/* Returns the global or frontend maxconn value that has been reached, or 0 if none has. */
int haproxy_limit_reached(const char *info, const struct haproxy_stat *stat);

/* ---- server.c: HAProxy's process ---- */

struct haproxy_server {
    const struct ocf_context *context;
    const struct haproxy_params *params;
    const char *binary;         /* NULL if HAProxy is not installed. */
    struct strlist environment; /* HAProxy's complete environment. */
    char *global_config;
    char *socket;           /* The path of our stats socket. */
    char *log_path;         /* The standard error of the master and its workers. */
    struct proc_id process; /* The master, once it has been found or started. */
    pid_t worker;           /* The worker that responded last, or 0. */
    /* haproxy_poll() sets the following fields. */
    const char *status;    /* The value for <haproxy>-status, "up" or "degraded". */
    char *service_problem; /* Why clients cannot be served, or NULL. */
    bool is_unreachable;   /* HAProxy has a usable server, but clients cannot connect to it. */
    struct vip_judgment judgment; /* redis-watch's verdict on this node. */
    int limit;                    /* See haproxy_limit_reached(). */
};

/* Initializes *server without blocking. This cannot fail, because `stop` must always proceed. */
void haproxy_server_open(struct haproxy_server *server, const struct ocf_context *context,
                         const struct haproxy_params *params);
void haproxy_server_close(struct haproxy_server *server);
#define cleanup_haproxy_server __attribute__((cleanup(haproxy_server_close)))

/* Returns the path of our stats socket, which the caller frees. */
char *haproxy_socket(const struct ocf_context *context);
/* Returns the path of HAProxy's log in the run directory, which the caller frees. */
char *haproxy_log_path(const struct ocf_context *context);

/*
 * Queries HAProxy's state. `last` is the previous status or NULL; "degraded" persists until a new
 * worker's health checks have results. Returns 0, -EAGAIN if HAProxy is stopping, or an error of
 * haproxy_request().
 */
int haproxy_poll(struct haproxy_server *server, struct deadline deadline, const char *last);

/*
 * Kills leftovers of a previous instance, starts HAProxy and waits until it responds. On failure it
 * sets the exit reason and leaves no process behind.
 */
enum ocf_exit haproxy_launch(struct haproxy_server *server);
/*
 * Reloads the configuration, which the caller has validated, and waits until a new worker responds.
 * Returns 0, -ESRCH if HAProxy has exited, or another -errno if the previous configuration is still
 * running. On failure it sets *problem, which the caller frees.
 */
int haproxy_reload(struct haproxy_server *server, char **problem);
/*
 * Closes the listeners, drains sessions for up to drain_timeout, and terminates all remaining
 * processes. The PID in server->process may be 0. On failure it sets the exit reason.
 */
enum ocf_exit haproxy_terminate(struct haproxy_server *server);

/*
 * The following state files are in the run directory, in addition to those of common/state_file.h
 * and common/blocked.h. Their names must stay compatible with release 1.0.0.
 */

/* The last reload_token that was tried. reload-agent does not say which parameter has changed. */
#define TOKEN_FILE "token"
/* The reason why the last reload failed. The file is absent after a successful one. */
#define RELOAD_ERROR_FILE "refusal"
/* The checksum of the configuration that HAProxy has loaded. */
#define CHECKSUM_FILE "configuration"
/* A virtual IP on which HAProxy does not listen, if there is one. */
#define UNBOUND_VIP_FILE "unreached"
/* A backend that mixes the primary and replicas, if no backend routes to the primary only. */
#define MIXED_BACKEND_FILE "mixed"
/* The time since which HAProxy has been unable to serve clients. */
#define OUTAGE_FILE "unserved"
/* This file in the run directory names the running configuration's write backends, one per line. */
#define WRITE_BACKENDS_FILE "write-backends"
/* This list in the state directory has all servers of those backends (see common/blocked.h). */
#define SERVERS_FILE "servers"
/* This list of redirects.c is in the run directory, with a copy in the state directory. */
#define REDIRECTS_FILE "redirects"

/* ---- sections.c: the sections of the configuration ---- */

struct haproxy_section {
    char *kind;                             /* The keyword, such as "listen". */
    char *name;                             /* NULL if the section has no name. */
    const struct haproxy_section *defaults; /* The section that it inherits from, or NULL. */
    size_t count;
    struct strlist *line; /* Each line has at least one token. */
    struct haproxy_section *next;
};
struct haproxy_sections {
    struct haproxy_section *first, *last, *latest_defaults;
};
#define for_each_line(cursor, section)                                                             \
    for (const struct strlist *cursor = (section)->line;                                           \
         cursor && cursor < (section)->line + (section)->count; cursor++)

/* Appends a copy of the configuration's next line, which must have at least one token. */
void haproxy_sections_add_line(struct haproxy_sections *sections, const struct strlist *line);
void haproxy_sections_clear(struct haproxy_sections *sections);
#define cleanup_haproxy_sections __attribute__((cleanup(haproxy_sections_clear)))
bool haproxy_section_is_backend(const struct haproxy_section *section);
/* Returns true if the section or its defaults use the action of hold.lua. */
bool haproxy_section_holds_connections(const struct haproxy_section *section);
/* Returns true if a server line of the section, or of its defaults, has the keyword. */
bool haproxy_section_has_server_option(const struct haproxy_section *section, const char *keyword);
/* Returns the token after the last `keyword` in the line, or NULL. */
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
/* Writes NOT_HOLDING_FILE for `redis-ha check`. Call this when a configuration has been loaded. */
void haproxy_record_holding(const struct haproxy_server *server);
/*
 * Rebuilds the list of blocked servers before the resource starts, since no haproxy-watch has kept
 * it current. Only the primary that Pacemaker reports is left out, unless its clients would bypass
 * redis-gate. Redirects are restored too.
 */
void haproxy_startup_restore(const struct ocf_context *context);
/*
 * Unblocks all servers, now and for later reloads. Call this if no haproxy-watch is going to run,
 * since a blocked server would stay blocked after its promotion. It takes two seconds at most.
 */
void haproxy_release_servers(const struct ocf_context *context);

/* ---- configuration.c: reading and validating the configuration files ---- */

/* Appends HAProxy's command line to *argv. `mode` is "-db" to run it, or "-c" to validate. */
void haproxy_command_line(const struct haproxy_server *server, const char *mode,
                          struct strlist *argv);
/*
 * Validates the configuration with `haproxy -c`, and checks that every variable in a `bind` line is
 * set. Returns 0, -EAGAIN if a host name cannot be resolved at the moment, or another -errno. On
 * failure it sets *problem, which the caller frees.
 */
int haproxy_config_check(const struct haproxy_server *server, char **problem);
/*
 * Returns a checksum of the files' names and contents, which the caller frees, or NULL if they
 * cannot be read.
 */
char *haproxy_config_checksum(const struct haproxy_params *params);
/* Reads all files of the configuration into *sections. Files that cannot be read are skipped. */
void haproxy_config_sections(const struct haproxy_params *params,
                             struct haproxy_sections *sections);
/* Creates the directories under /run that the configuration uses, since a reboot removes them. */
void haproxy_create_run_directories(const struct haproxy_params *params);
/*
 * Returns the first fatal [ALERT] message that process `pid` (0 for any) has written to `output`,
 * or NULL. Quoted configuration values are removed. The caller frees the result.
 */
char *haproxy_alert(const char *output, pid_t pid);

/* ---- certificates.c: renewed certificates ---- */

/*
 * Tests the running HAProxy's certificates if one has changed on disk since it was loaded. This
 * uses half of the action's remaining time at most. `is_requested` means that an operator asked for
 * the reload: then files are tested at once, including those that the configuration on disk adds,
 * and only a failed handshake refuses them. With TLS_REFUSED, *problem is set; the caller frees it.
 */
enum tls_renewal_state haproxy_certificates_check(const struct haproxy_server *server,
                                                  bool is_requested, char **problem);

/* ---- ports.c: port conflicts and virtual IPs ---- */

/*
 * Checks for a port conflict. HAProxy binds with SO_REUSEPORT, so a port conflict does not fail:
 * the kernel splits the connections between the processes. Returns an exit reason if HAProxy now
 * shares a port with one of the listeners in `before`, or else NULL. The caller frees it.
 */
char *haproxy_shared_port(const struct haproxy_server *server, const struct listeners *before);
/*
 * Returns an exit reason if an HAProxy that we did not start is running with our configuration, or
 * else NULL. The caller frees it.
 */
char *haproxy_foreign_instance(const struct haproxy_server *server);
/*
 * Returns true if the process is a master or worker that we started. Such a process has our log
 * file, which only root can open, as its standard error.
 */
bool haproxy_is_ours(const struct haproxy_server *server, pid_t pid);
struct haproxy_processes {
    size_t count;
    struct proc_id *id;
};
/*
 * Lists the running masters and workers that we started. The caller frees the member `id`. A
 * process that is already exiting may be missing, because /proc no longer shows its standard error.
 */
struct haproxy_processes haproxy_list_processes(const struct haproxy_server *server);
/*
 * Compares the worker's listeners with the virtual IPs that the CIB colocates with this resource.
 * Sets *unreachable to the first VIP without a listener. Sets *stale_bind to an exit reason if
 * HAProxy listens on an address that belongs to neither this node nor any resource, as happens
 * after a VIP is changed.
 *
 * Both must be NULL on entry, and the caller frees them. Returns 0 or -errno.
 */
int haproxy_check_vips(const struct haproxy_server *server, char **unreachable, char **stale_bind);

/* ---- primaries.c: which server of each Redis resource is the elected primary ---- */

/* If two resources have the same servers, the one with the later of these states controls them. */
enum primary_state {
    PRIMARY_RESOURCE_DELETED,
    PRIMARY_UNKNOWN, /* Only the list of servers is known, from a previous run. */
    PRIMARY_NONE,    /* The first announced server was the last known primary. */
    PRIMARY_ELECTED, /* The first announced server is the primary. */
};

struct haproxy_primary {
    struct announcement announcement;
    enum primary_state state;
    bool is_confirmed;  /* It has announced itself since the group's membership last changed. */
    bool was_announced; /* announcement.gate_port is known. */
    bool has_resigned;
    /* Until this time, the primary is expected to close its clients and resign. */
    int64_t drain_until_ms;
    /* Until this time, the sessions of a drained server may finish delivering their replies. */
    int64_t finish_by_ms;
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
/*
 * Records an announcement. Returns the resource's entry if the primary or its gate's port has
 * changed, else NULL.
 */
struct haproxy_primary *haproxy_primaries_announce(struct haproxy_primaries *all,
                                                   const struct announcement *announcement);
/*
 * Records a request to drain, which expires at `until_ms`. Returns the resource's entry, or NULL if
 * the request is outdated or the resource is not known.
 */
struct haproxy_primary *haproxy_primaries_drain(struct haproxy_primaries *all, const char *resource,
                                                uint64_t epoch, int64_t until_ms);
/* Records a resignation. Returns the resource's entry, or NULL if it is outdated or unknown. */
struct haproxy_primary *haproxy_primaries_resign(struct haproxy_primaries *all,
                                                 const char *resource, uint64_t epoch);
/* Marks all primaries as unconfirmed, after a membership change or the loss of Corosync. */
void haproxy_primaries_unconfirm(struct haproxy_primaries *all, bool may_have_missed_messages);
/* Returns true if an announcement or repeated replies of Pacemaker support the current state. */
bool haproxy_primary_is_settled(const struct haproxy_primary *primary);
/*
 * Records Pacemaker's reply: whether the resource exists, and its primary's node or NULL. Returns
 * true if the state or the primary has changed.
 */
bool haproxy_primary_polled(struct haproxy_primary *primary, bool exists, const char *node);

/* ---- route.c: which servers go up or down, and which clients are disconnected (no I/O) ---- */

/*
 * In a write backend, every server except the elected primary is blocked: it is DOWN and its health
 * check is disabled, so that a server cannot attract writes by claiming to be a primary. The same
 * is done in the backend that the parameter `backend` names, once its checks have been seen to pass
 * for the primary and for another server.
 *
 * Any other backend is switched at a promotion if the new primary is down in it and no server is up
 * except the previous primary, or if the new primary is already up while a third server is down.
 * Backends for reads do not match this pattern. Servers without checks are not changed there,
 * because nothing would correct a mistake. Servers in maintenance or drain mode are never changed.
 *
 * A primary that is giving up its role is drained in the write backends. In the state "stopping"
 * (NOLB), with its check disabled, it gets no new connections but keeps its sessions. This counts
 * as blocked, so a server that remains the primary is unblocked when its request has expired.
 *
 * A server with `track` takes its state from another server, and HAProxy refuses to change it. Its
 * clients are disconnected together with those of the server that it tracks.
 */
enum route_trigger {
    ROUTE_PROMOTION, /* The primary has just changed. */
    ROUTE_VERIFY,    /* Only correct the blocking. Other backends may still be in transition. */
    ROUTE_PERIODIC,  /* Also look for backends that mix roles, and for failing checks. */
    ROUTE_DRAIN,     /* Only stop sending new connections to the first announced server. */
};

struct haproxy_route_request {
    const struct haproxy_primary *primary; /* The resource to plan for, one of `all`. */
    const struct haproxy_primary *all;
    size_t count;
    const struct strlist *write_backends;
    const char *backend; /* The parameter, or NULL. */
    enum route_trigger trigger;
    bool is_draining;          /* The primary has asked to be drained, and that has not expired. */
    bool lets_sessions_finish; /* A drained server has closed its clients itself. */
};

struct haproxy_route {
    struct strlist backends; /* The backends that are routed to the primary. */
    /* Runtime API commands. All of `up` are sent first, so that no backend is left empty. */
    struct strlist up, down;
    struct strlist to_disconnect; /* The clients of each BACKEND/SERVER are to be disconnected. */
    struct strlist servers, blocked; /* The lines for SERVERS_FILE and BLOCKED_FILE. */
    /* Each BACKEND/SERVER that sends writes to a server of the resource, if that is the primary. */
    struct strlist writers;
    bool has_unknown_writer; /* A server that could not be identified may also get writes. */
    char *mixed;             /* A backend with replicas, if none routes to the primary only. */
    char *failed_check; /* The result of a check in `backend` that has marked the primary DOWN. */
    bool has_servers;   /* HAProxy has a server of the resource. */
    bool has_running_check; /* A health check in progress would undo the draining when it ends. */
};
/* Fills *route, which the caller clears. */
void haproxy_route_plan(const struct haproxy_stat *stat,
                        const struct haproxy_route_request *request, struct haproxy_route *route);
void haproxy_route_clear(struct haproxy_route *route);
#define cleanup_haproxy_route __attribute__((cleanup(haproxy_route_clear)))

/* Splits "HOST:PORT" or "[HOST]:PORT". Returns the host, which the caller frees, or NULL. */
char *haproxy_split_address(const char *address, int *port);
/* Returns true if both strings are the same IP address or the same host name. */
bool haproxy_same_host(const char *a, const char *b);

/* A client's connection to HAProxy. */
struct haproxy_client {
    int fd;           /* The file descriptor in HAProxy's worker. */
    char address[64]; /* The client's ADDRESS:PORT. */
};
/*
 * Finds the next client in the output of `show sess` that is assigned to a server in
 * `to_disconnect`, whether or not it is connected yet. Skips clients that only have the rest of a
 * reply to read. Modifies the text and advances *sessions. Returns false at the end.
 */
bool haproxy_route_next_client(char **sessions, const struct strlist *to_disconnect,
                               struct haproxy_client *client);

/* ---- redirects.c: sending the write backends through redis-gate ---- */

struct haproxy_redirect {
    bool is_active; /* If not, it only serves to recognize a server that still has the port. */
    char resource[ANNOUNCEMENT_NAME_SIZE];
    char backend[ANNOUNCEMENT_NAME_SIZE];
    char address[ANNOUNCEMENT_NAME_SIZE]; /* HOST:PORT from the configuration. */
    int gate_port;
    struct haproxy_redirect *next;
};

struct haproxy_redirects {
    struct haproxy_redirect *first;
    bool has_grown; /* An entry was added since the list was loaded. */
};

/* These read and write REDIRECTS_FILE in the run directory. Writing returns 0 or -errno. */
void haproxy_redirects_load(const char *run_dir, struct haproxy_redirects *redirects);
int haproxy_redirects_save(const char *run_dir, const struct haproxy_redirects *redirects);
void haproxy_redirects_clear(struct haproxy_redirects *redirects);
#define cleanup_haproxy_redirects __attribute__((cleanup(haproxy_redirects_clear)))
/* Returns the port to which a resource is redirected, or 0. */
int haproxy_redirects_gate_port(const struct haproxy_redirects *redirects, const char *resource);
/* Copies REDIRECTS_FILE from one directory to the other, or removes the copy. */
void haproxy_redirects_copy(const char *from_directory, const char *to_directory);

/*
 * Gives each redirected server in *stat its configured address again, and sets its `redirect`.
 * The rows then point into `redirects`.
 */
void haproxy_redirects_resolve(const struct haproxy_redirects *redirects,
                               struct haproxy_stat *stat);

/*
 * Updates the resource's redirects for the servers in `writers`, and adds the commands and the
 * disconnections that HAProxy needs to *changes. Returns true if the resource is in synchronous
 * mode, and all of those servers were already redirected. A server that has been redirected is
 * included even if it can no longer be identified. This does no I/O.
 */
bool haproxy_redirects_plan(struct haproxy_redirects *redirects, const struct haproxy_stat *stat,
                            const struct haproxy_primary *primary, const struct strlist *writers,
                            struct haproxy_route *changes);

/*
 * Adds commands that keep the health checks of redirected servers on the configured port, unless
 * they have a port of their own. `state` is the output of `show servers state`, and is modified.
 */
void haproxy_redirects_plan_checks(const struct haproxy_stat *stat, char *state,
                                   struct haproxy_route *changes);

/*
 * Resets the direct connections to the resource's servers in all of HAProxy's processes except
 * `worker`. Workers from before a reload take no commands. Returns 0 or -errno.
 */
int haproxy_redirects_reset_old_workers(const struct haproxy_redirects *redirects,
                                        const char *resource, const struct haproxy_server *server,
                                        pid_t worker);

/* ---- status.c: writing <haproxy>-status. The functions return 0 or -errno. ---- */

/* Writes a value that concerns only this node. Pacemaker sees it at once. */
int haproxy_status_set_now(const char *name, const char *value, struct deadline deadline);
/*
 * Writes "up" or "degraded". Pacemaker sees it once no node has the other of these values, or else
 * after a few seconds.
 */
int haproxy_status_set_together(const char *name, const char *value, struct deadline deadline);
/*
 * Works like haproxy_status_set_together(). Even after an error, *dampening_ms is the dampening
 * with which the value may be written again.
 */
int haproxy_status_propose(const char *name, const char *value, struct deadline deadline,
                           unsigned *dampening_ms);
/*
 * Ends the dampening if the CIB still lacks the value that `node`, the local one, has proposed. A
 * change on any node restarts attrd's timer, so one that flaps could hold the value back forever.
 */
int haproxy_status_release(const char *node, const char *name, const char *value,
                           struct deadline deadline);

/* ---- updater.c: keeping the write backends on the elected primary ---- */

/* Runs until the program exits. The arguments must live as long. */
void haproxy_updater_open(struct loop *loop, const struct ocf_context *context,
                          const struct haproxy_params *params, struct attr_manager *attributes);

#endif
