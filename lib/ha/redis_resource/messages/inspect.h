// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The interface of redis-inspect, which compares servers and probes client endpoints without
 * privileges; see lib/process/unprivileged.h. A request is built on any thread, and has copies of
 * all that it needs. The calls block, and validate the reply.
 *
 * Requests and replies consist of NAME=VALUE strings. An upgrade replaces the program while its
 * callers run, so both sides ignore names that they do not know.
 */
#ifndef RHA_LIB_HA_REDIS_RESOURCE_MESSAGES_INSPECT_H
#define RHA_LIB_HA_REDIS_RESOURCE_MESSAGES_INSPECT_H

#include "lib/ha/redis_resource/messages/report.h"
#include "lib/process/unprivileged.h"
#include "lib/redis/client.h"

#define INSPECT_PROGRAM RHA_LIBEXEC_DIR "/redis-inspect"

/* Besides these, a request has the names of login.h. A server is given as "HOST PORT". */
#define INSPECT_TASK    "task"
#define INSPECT_TIMEOUT "timeout-ms"
#define INSPECT_ERROR   "error" /* In a reply: a positive errno value, or 0. */

/* ---- Examining an upstream ---- */

#define INSPECT_TASK_UPSTREAM     "upstream"
#define INSPECT_UPSTREAM_USER     "upstream-user"
#define INSPECT_UPSTREAM_PASSWORD "upstream-password"
/* If the first of these is present, the other two are tested as a replica's login. */
#define INSPECT_TEST                 "test"
#define INSPECT_REPLICATION_USER     "replication-user"
#define INSPECT_REPLICATION_PASSWORD "replication-password"

/* Fills an empty request, which then contains secrets. */
void inspect_request_upstream(const struct redis_endpoint *local,
                              const struct upstream_login *login, bool is_test, int64_t timeout_ms,
                              struct strlist *request);
/*
 * Sets *status except for `address` and `test_id`. Returns 0, or an error of unprivileged_call().
 */
[[nodiscard]] int inspect_upstream(struct unprivileged *inspector, const struct strlist *request,
                                   struct upstream_status *status);

/* ---- Sending a command to a server that is not ours ---- */

#define INSPECT_TASK_COMMAND "command"
#define INSPECT_SERVER       "server"
#define INSPECT_ARGUMENT     "argument" /* Without any, the command is redis_command_info(). */
#define INSPECT_KEEPS        "keeps"    /* If this is present, the connection is used again. */
#define INSPECT_LINE         "line" /* In a reply: a line of the first string, or the problem. */
#define INSPECT_COMMAND_MAX  (32 << 20) /* This is the `reply_max` that the task needs. */

/*
 * Sends `command`, or INFO if that is NULL. With `keeps_connection`, the inspector must always get
 * the same server. Returns what redis_client_open() or redis_command() does, or an error of
 * unprivileged_call(). *text is the first string of the reply, or on failure the problem. It has
 * only printable characters and line ends, and the caller frees it.
 */
[[nodiscard]] int inspect_command(struct unprivileged *inspector,
                                  const struct redis_endpoint *server, const char *const *command,
                                  bool keeps_connection, int64_t timeout_ms, char **text);

/* ---- Comparing a replica with the primary ---- */

#define INSPECT_TASK_COMPARE "compare"
#define INSPECT_PRIMARY      "primary"
#define INSPECT_REPLICA      "replica"

struct inspect_comparison {
    int error; /* 0, or the -errno of a server that cannot be queried. The rest is then zero. */
    struct report_comparison summary; /* Only `unknown` and `groups` are set. */
    bool can_load_dataset;            /* The replica lacks neither a module nor a database. */
    bool is_too_small;                /* The replica's maxmemory is below the primary's dataset. */
    uint32_t users_checksum; /* It changes with the replica's users, and must not leave the node. */
};

/* Fills an empty request, which then contains secrets. Both servers get the replica's login. */
void inspect_request_comparison(const struct redis_endpoint *replica, const char *primary_host,
                                int primary_port, int64_t timeout_ms, struct strlist *request);
/* Returns 0 if *result is set, or an error of unprivileged_call(), which says nothing of Redis. */
[[nodiscard]] int inspect_compare(struct unprivileged *inspector, const struct strlist *request,
                                  struct inspect_comparison *result);

/* These convert between a result and a reply. Reading returns false if the reply is malformed. */
void inspect_write_comparison(const struct inspect_comparison *result, struct strlist *reply);
bool inspect_read_comparison(const struct strlist *reply, struct inspect_comparison *result);

/* ---- Copying users and settings ---- */

/* INSPECT_PRIMARY is the source, and INSPECT_REPLICA is the target. */
#define INSPECT_TASK_SYNC    "sync"
#define INSPECT_SYNC_STEP    "step"
#define INSPECT_STEP_READ    "read"   /* It only reads the source. */
#define INSPECT_STEP_SURVEY  "survey" /* It lists the changes that need confirmation. */
#define INSPECT_STEP_DRY_RUN "dry-run"
#define INSPECT_STEP_COPY    "copy"
#define INSPECT_SYNC_LABEL   "label" /* The source's node, unless it has the primary. */
/* In a reply, a line of output. In a request, a line of the survey that was confirmed. */
#define INSPECT_SYNC_LINE           "line"
#define INSPECT_SYNC_SOURCE_PROBLEM "source-problem" /* Why the source cannot be read. */
/* These flags of a request are true if they are present. */
#define INSPECT_SYNC_IS_PRIMARY    "is-primary"
#define INSPECT_SYNC_WAS_COMPARED  "was-compared" /* The primary accepts its redis-watch. */
#define INSPECT_SYNC_ALL_CONFIRMED "all-confirmed"
/* So are these of a reply. */
#define INSPECT_SYNC_CHANGED    "changed"
#define INSPECT_SYNC_INCOMPLETE "incomplete"

/* Begins a request, which then contains secrets. Both servers get the target's login. */
void inspect_request_sync(const struct redis_endpoint *target, const char *source_host,
                          int source_port, const char *step, struct strlist *request);

/* ---- Comparing the local server with its files ---- */

#define INSPECT_TASK_FILES "files"
/* A scratch server's reply to INFO, and each line of its ACL LIST. */
#define INSPECT_FILES_INFO "info"
#define INSPECT_FILES_USER "definition"
/* "NAME=VALUE" for each setting to compare, and for other values that count as equal. */
#define INSPECT_FILES_SETTING     "setting"
#define INSPECT_FILES_ALTERNATIVE "alternative"
/* Each item of redis_conf_checksums(), and each line of the history, which the reply updates. */
#define INSPECT_FILES_CHECKSUM "checksum"
#define INSPECT_FILES_HISTORY  "history"
/* The caller reports a difference in this setting itself. */
#define INSPECT_FILES_TRACKED "tracked"
/*
 * If this is present, no scratch server could start. `harmful` then names all that the history
 * shows as changed at run time, and the settings are `unknown` if they have never been compared.
 * The caller must discard the new history.
 */
#define INSPECT_FILES_UNUSABLE "unusable"

/* The texts have no secrets, and are empty if there is no such difference. */
struct inspect_files_result {
    unsigned unknown; /* The bits of enum report_unknown for the parts that were not compared. */
    char *pending;    /* The differences in which the files were changed last. */
    char *harmful;    /* Of the others, those whose loss could lose data or lock clients out. */
    char *harmless;
    /*
     * These are the names of the first 20 users in sorted order, separated by spaces, and followed
     * by "+N:CHECKSUM" if there are N more. Only enabled users count.
     */
    char *unsaved_users;     /* No file has them or had them. They are not in `harmful`. */
    char *changed_users;     /* They are not as the files define them, for whatever reason. */
    bool is_tracked_unsaved; /* That setting is known to have been changed at run time. */
};
extern const struct field inspect_files_fields[];

/* Begins a request, which then contains secrets. */
void inspect_request_files(const struct redis_endpoint *server, int64_t timeout_ms,
                           struct strlist *request);
/*
 * Fills a zeroed result, which the caller releases with fields_free() in any case, and appends the
 * new history. Returns 0, the -errno of a failed query, or an error of unprivileged_call().
 */
[[nodiscard]] int inspect_compare_files(struct unprivileged *inspector,
                                        const struct strlist *request,
                                        struct inspect_files_result *result,
                                        struct strlist *history);

/*
 * If such a request also has INSPECT_PRIMARY, the reply has the edits with which the local files
 * would give that server's users and settings.
 */
#define INSPECT_FILES_LINE    "line"
#define INSPECT_FILES_EDITED  "edited"
#define INSPECT_FILES_PENDING "pending"
#define INSPECT_FILES_LEFT    "left"

/* A subject is the name of a setting, "user NAME" or "role NAME". */
struct inspect_edits {
    struct strlist lines;   /* Lines of redis.conf with secrets, as conf_edit_add() takes them. */
    struct strlist edited;  /* Their subjects. */
    struct strlist pending; /* The subjects whose edit in the files awaits a restart, and stays. */
    struct strlist left;    /* A clause about each difference that remains. */
};

/* Sends it, and fills zeroed edits. Returns the same as inspect_compare_files(). */
[[nodiscard]] int inspect_plan_edits(struct unprivileged *inspector, const struct strlist *request,
                                     struct inspect_edits *edits);
void inspect_edits_clear(struct inspect_edits *edits);
#define cleanup_inspect_edits __attribute__((cleanup(inspect_edits_clear)))

/* ---- Probing client endpoints ---- */

#define INSPECT_TASK_PROBE "probe"
/* "HOST PORT TRANSPORT". This name has an index appended. The reply repeats INSPECT_ERROR. */
#define INSPECT_TARGET      "target"
#define INSPECT_TARGETS_MAX 12

enum inspect_transport {
    INSPECT_PLAINTEXT,
    INSPECT_TLS,           /* With this node's certificates. */
    INSPECT_ANONYMOUS_TLS, /* The handshake is rejected, which shows that the server responds. */
};

struct inspect_target {
    const char *host;
    int port;
    enum inspect_transport transport;
};

/* Fills an empty request. `tls` is used only for INSPECT_TLS, and no password is included. */
void inspect_request_probes(const struct inspect_target *targets, size_t count,
                            const struct redis_tls_files *tls, int64_t timeout_ms,
                            struct strlist *request);
/*
 * Connects to all targets at once, and stores a result of redis_client_open() for each. Returns 0,
 * or an error of unprivileged_call(), which says nothing about the targets.
 */
[[nodiscard]] int inspect_probe(struct unprivileged *inspector, const struct strlist *request,
                                size_t count, int *results);

#endif
