// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Starts, connects to and stops Sentinel. It runs in the foreground of its own session, so its PID
 * is known from the start, and anything it prints before opening its log is captured. This file
 * also finds the Redis resource if the parameter `redis` is not set.
 */
#include "agents/sentinel/server/sentinel.h"

#include "config.h"
#include "lib/base/log.h"
#include "lib/ha/resource/product.h"
#include "lib/pacemaker/effective.h"
#include "lib/process/run.h"
#include "lib/redis/log_line.h"
#include <errno.h>
#include <inttypes.h>
#include <signal.h>
#include <string.h>
#include <unistd.h>

#define CLONE_SUFFIX "-clone"    /* pcs appends this to the ID of a cloned resource. */
constexpr int FILES_MAX = 10032; /* The default maxclients plus 32 reserved descriptors. */
constexpr int POLL_MS = 20;
constexpr int TERM_MS = 3000; /* Sentinel has nothing to save, and normally exits within 100 ms. */
constexpr int KILL_MS = 1000;

#define RESOURCE_FILE "redis"
#define IDENTITY_FILE "identity"

/* ---- checking the state files ---- */

static bool is_identity(const char *text)
{
    return str_matches(text, "^[0-9a-f]{40} [0-9a-f]{40}( [0-9a-f]{40}( [^\n]*)?)?\n");
}

static bool is_resource_id(const char *text)
{
    return str_matches(text, "^[[:alpha:]_][[:alnum:]_.-]*$");
}

char *sentinel_find_unusable_state(const struct sentinel_server *server)
{
    const char *directory = server->context->state_dir, *name = IDENTITY_FILE;
    int rc = state_file_check(directory, name, is_identity);
    cleanup_free char *problem = nullptr;

    if (!rc) {
        name = RESOURCE_FILE;
        rc = state_file_check(directory, name, is_resource_id);
    }
    if (!rc)
        return nullptr;
    problem = state_file_problem(rc);
    return xasprintf("%s/%s %s; remove it, and the agent writes a new one", directory, name,
                     problem);
}

/* ---- finding the Redis resource ---- */

/*
 * Returns the ID of the only Redis resource, which the caller frees. The ID is saved, because more
 * resources may be added later. Outside a cluster, or without such a resource, it is "redis".
 */
static char *find_only_redis(struct sentinel_server *server)
{
    const struct ocf_context *context = server->context;
    cleanup_free char *saved = state_file_read(context->state_dir, RESOURCE_FILE);
    cleanup_strlist struct strlist ids = {};

    if (!context->in_cluster)
        return xstrdup(saved ? saved : "redis");
    if (saved && !str_eq(context->action, "start"))
        return steal_pointer(&saved);
    (void)cib_resources_of("redis", context->deadline, &ids);
    if (saved && (!ids.count || strlist_contains(&ids, saved)))
        return steal_pointer(&saved);
    server->is_redis_ambiguous = ids.count > 1;
    if (ids.count == 1 && !context->is_probe &&
        state_file_check(context->state_dir, RESOURCE_FILE, is_resource_id) == 0)
        (void)state_file_write(context->state_dir, RESOURCE_FILE, ids.item[0]);
    return xstrdup(ids.count ? ids.item[0] : "redis");
}

/*
 * The parameter `redis` may be the ID of the clone, as crm_mon shows it. Returns the ID of the
 * primitive, after which the run directory is named. The caller frees it.
 */
static char *resource_of(const char *id)
{
    cleanup_free char *directory = xasprintf(RHA_RUN_DIR "/redis/%s", id);
    size_t length = strlen(id), suffix = strlen(CLONE_SUFFIX);
    bool has_suffix = length > suffix && str_eq(id + length - suffix, CLONE_SUFFIX);
    char *resource = xstrdup(id);

    if (has_suffix && access(directory, F_OK) < 0)
        resource[length - suffix] = '\0';
    return resource;
}

/* ---- open and close ---- */

static void read_identity(struct sentinel_server *server)
{
    cleanup_free char *text = state_file_read(server->context->state_dir, IDENTITY_FILE);
    struct sentinel_identity *self = &server->self;
    int end = 0;

    if (!text || sscanf(text, "%40s %40s %40s %255s%n", self->id, self->secret, self->key,
                        self->address, &end) < 2)
        *self = (struct sentinel_identity){.id = ""};
    else if (end)
        snprintf(self->peer_keys, sizeof(self->peer_keys), "%.*s", (int)strcspn(text + end, "\n"),
                 text + end);
}

int sentinel_identity_write(const struct sentinel_server *server)
{
    const struct sentinel_identity *self = &server->self;
    cleanup_free char *text = xasprintf("%s %s %s %s%s\n", self->id, self->secret, self->key,
                                        self->address, self->peer_keys);
    int rc = state_file_check(server->context->state_dir, IDENTITY_FILE, is_identity);

    return rc ? rc : state_file_write(server->context->state_dir, IDENTITY_FILE, text);
}

void sentinel_server_open(struct sentinel_server *server, const struct ocf_context *context,
                          const struct sentinel_params *params)
{
    *server = (struct sentinel_server){.context = context, .params = params};
    server->binary = params->binary ? params->binary : product_default_program(PROGRAM_SENTINEL);
    server->directory = xasprintf("%s/data", context->state_dir);
    server->conf_path = xasprintf("%s/data/sentinel.conf", context->state_dir);
    server->socket_path = xasprintf("%s/sentinel.sock", server->directory);
    server->log_path = xasprintf("%s/sentinel.log", context->state_dir);
    server->redis = params->redis ? resource_of(params->redis) : find_only_redis(server);
    server->privileges = server_privileges(context, params->user, server->binary);
    read_identity(server);
}

void sentinel_server_close(struct sentinel_server *server)
{
    explicit_bzero(&server->self, sizeof(server->self));
    free(server->redis);
    free(server->directory);
    free(server->conf_path);
    free(server->socket_path);
    free(server->log_path);
}

/* ---- connecting ---- */

struct redis_endpoint sentinel_endpoint(const struct sentinel_server *server)
{
    return (struct redis_endpoint){
        .unix_path = server->socket_path,
        .username = SENTINEL_USER,
        .password = server->self.secret,
        .user = &server->privileges,
    };
}

struct deadline sentinel_deadline(const struct sentinel_server *server)
{
    return deadline_min(server->context->deadline, deadline_in(SERVER_RESPONSE_MS));
}

int sentinel_connect(const struct sentinel_server *server, struct redis_client **client,
                     char **problem)
{
    const struct redis_endpoint endpoint = sentinel_endpoint(server);

    return redis_client_open(&endpoint, sentinel_deadline(server), client, problem);
}

/* ---- starting and stopping ---- */

/* Returns 0 once Sentinel responds, -ESRCH if it has exited, or -ETIMEDOUT. */
static int wait_until_ready(const struct sentinel_server *server, struct redis_client **client)
{
    do {
        cleanup_free char *problem = nullptr;

        if (sentinel_connect(server, client, &problem) == 0)
            return 0;
        if (proc_check(&server->process) == PROC_GONE)
            return -ESRCH;
    } while (deadline_sleep(server->context->deadline, POLL_MS));
    return -ETIMEDOUT;
}

struct search {
    int64_t lines_left;
    char *place;
};

static void count_line(const struct redis_conf_directive *line, void *data)
{
    struct search *search = data;

    if (--search->lines_left == 0)
        search->place = xasprintf("%s line %d", line->path, line->number);
}

/* Returns "FILE line NUMBER" for the origin of a line that file.c wrote. The caller frees it. */
static char *find_origin(const struct sentinel_server *server, int64_t number)
{
    struct search search = {.lines_left = number};

    if (server->params->config)
        (void)redis_conf_walk(server->params->config, &server->privileges, count_line, &search);
    return search.place ? search.place : xasprintf("%s line %" PRId64, server->conf_path, number);
}

/*
 * Sets the exit reason for a failed start. The last line of Sentinel's output explains why it
 * exited. For a configuration error, it first prints "at line 3" and the offending line, which is
 * omitted because it may contain a password.
 */
static enum ocf_exit report_failed_launch(const struct sentinel_server *server, off_t log_offset,
                                          int rc)
{
    cleanup_free char *output = server_log_since(server->log_path, log_offset);
    const char *position = strstr(output, "at line ");
    /* This splits the text. */
    cleanup_free char *line = xstrdup(run_last_line(&(struct run_result){.output = output}));
    struct redis_log_line entry = redis_log_line_parse(line);
    const char *last = entry.level == REDIS_LOG_NOTICE ? "" : entry.message;

    if (rc == -ESRCH && position) {
        cleanup_free char *place =
            find_origin(server, parse_leading(position + strlen("at line "), INT32_MAX));

        return ocf_fail(OCF_ERR_ARGS, "%s: %s (log: %s)", place, last, server->log_path);
    }
    if (rc == -ESRCH)
        return ocf_fail(OCF_ERR_GENERIC, "Sentinel exited: %s%s (log: %s)",
                        *last ? last : "it has logged no error", *last ? "" : server_audit_hint(),
                        server->log_path);
    (void)proc_terminate(&server->process, SIGTERM, KILL_MS / 2, deadline_in(KILL_MS));
    return ocf_fail(OCF_ERR_GENERIC, "Sentinel does not respond after startup");
}

enum ocf_exit sentinel_launch(struct sentinel_server *server, struct redis_client **client)
{
    const char *const argv[] = {server->binary, server->conf_path, nullptr};
    const struct proc_spec spec = {
        .argv = argv,
        .user = server_user(server->params->user, server->binary),
        .dir = server->directory,
        .log_path = server->log_path,
        .nofile = FILES_MAX,
    };
    off_t log_offset = server_log_end(server->log_path);
    int rc = proc_start(&spec, &server->process);

    if (rc == -ESRCH) /* It exited before it could be identified. */
        return report_failed_launch(server, log_offset, rc);
    if (rc)
        return ocf_fail(OCF_ERR_GENERIC, "Could not start %s: %s", server->binary, strerror(-rc));
    rc = server_record(server->context, &server->process);
    if (rc)
        log_warning("Could not record Sentinel's PID: %s", strerror(-rc));
    rc = wait_until_ready(server, client);
    if (rc == 0)
        return OCF_SUCCESS;
    server_remove_record(server->context);
    return report_failed_launch(server, log_offset, rc);
}

enum ocf_exit sentinel_terminate(const struct sentinel_server *server, const struct proc_id *id)
{
    int rc = proc_terminate(id, SIGTERM, TERM_MS, server->context->deadline);

    if (rc)
        return ocf_fail(OCF_ERR_GENERIC, "Could not stop Sentinel (PID %d): %s", (int)id->pid,
                        proc_terminate_error(rc));
    server_remove_record(server->context);
    return OCF_SUCCESS;
}
