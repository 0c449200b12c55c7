// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Starts, reaches and ends Sentinel's process. Sentinel runs in the foreground, in a session of its
 * own: so its process is known from the start, and what it writes before it opens its log is kept.
 * Also finds the redis resource where the parameter `redis` is not given.
 */
#include "sentinel/sentinel.h"

#include "config.h"
#include "lib/base/log.h"
#include "lib/pacemaker/cib.h"
#include "lib/process/run.h"
#include <errno.h>
#include <signal.h>
#include <string.h>

#define CLONE       "-clone" /* what pcs appends to the id of a resource */
#define FILES_MAX   10032    /* Redis's maxclients of 10000 and the 32 that it keeps for itself */
#define POLL_MS     20
#define TERM_MS     3000 /* Sentinel has nothing to save: it ends within its timer of 100 ms */
#define KILL_MARGIN 1000

/* ---- which redis resource ---- */

/* The id of the only redis resource. It is noted, since others may be added later. Outside of a
 * cluster, or without any, it is "redis". */
static char *find_only_redis(struct sentinel_server *server)
{
    const struct ocf_context *context = server->context;
    cleanup_free char *noted = state_file_read(context->state_dir, "redis");
    cleanup_strlist struct strlist ids = {0};

    if (!context->in_cluster || (noted && !str_eq(context->action, "start")))
        return xstrdup(noted ? noted : "redis");
    (void)cib_resources_of("redis", context->deadline, &ids);
    if (noted && (!ids.count || strlist_contains(&ids, noted)))
        return steal_pointer(&noted);
    server->has_several = ids.count > 1;
    if (ids.count == 1 && !context->is_probe)
        (void)state_file_write(context->state_dir, "redis", ids.item[0]);
    return xstrdup(ids.count ? ids.item[0] : "redis");
}

/* Parameter `redis` may be the clone's id, as crm_mon shows it; the run folder has the name of the
 * resource in the clone. */
static char *resource_of(const char *id)
{
    cleanup_free char *directory = xasprintf(RHA_RUN_DIR "/redis/%s", id);
    size_t length = strlen(id), end = strlen(CLONE);
    char *resource = xstrdup(id);

    if (length > end && str_eq(id + length - end, CLONE) && access(directory, F_OK) < 0)
        resource[length - end] = '\0';
    return resource;
}

/* ---- open and close ---- */

static void read_identity(struct sentinel_server *server)
{
    cleanup_free char *text = state_file_read(server->context->state_dir, "identity");
    struct sentinel_identity *self = &server->self;
    int end = 0;

    if (!text || sscanf(text, "%40s %40s %40s %255s%n", self->id, self->secret, self->key,
                        self->address, &end) < 2)
        *self = (struct sentinel_identity){.id = ""};
    else if (end)
        snprintf(self->others, sizeof(self->others), "%.*s", (int)strcspn(text + end, "\n"),
                 text + end);
}

int sentinel_identity_write(const struct sentinel_server *server)
{
    const struct sentinel_identity *self = &server->self;
    cleanup_free char *text = xasprintf("%s %s %s %s%s\n", self->id, self->secret, self->key,
                                        self->address, self->others);

    return state_file_write(server->context->state_dir, "identity", text);
}

void sentinel_server_open(struct sentinel_server *server, const struct ocf_context *context,
                          const struct sentinel_params *params)
{
    *server = (struct sentinel_server){.context = context, .params = params};
    server->binary =
        params->binary ? params->binary : server_find_program("redis-sentinel", "valkey-sentinel");
    server->directory = xasprintf("%s/data", context->state_dir);
    server->conf_path = xasprintf("%s/sentinel.conf", server->directory);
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

/* ---- how it is reached ---- */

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

/* ---- starting and ending it ---- */

/* 0: it answers; -ESRCH: it ended; -ETIMEDOUT. */
static int await_first_answer(const struct sentinel_server *server, struct redis_client **client)
{
    do {
        cleanup_free char *problem = NULL;

        if (sentinel_connect(server, client, &problem) == 0)
            return 0;
        if (proc_check(&server->process) == PROC_GONE)
            return -ESRCH;
    } while (deadline_sleep(server->context->deadline, POLL_MS));
    return -ETIMEDOUT;
}

/*
 * Sentinel's last line says why it ended. Of an error in its file it first writes "at line 3", then
 * the line itself, which may hold a password and is not quoted here.
 */
static enum ocf_exit report_failed_launch(const struct sentinel_server *server, off_t from, int rc)
{
    cleanup_free char *said = server_log_since(server->log_path, from);
    const char *where = strstr(said, "at line ");
    const char *last = run_last_line(&(struct run_result){.output = said}); /* cuts the text */

    if (rc == -ESRCH)
        return ocf_fail(where ? OCF_ERR_ARGS : OCF_ERR_GENERIC,
                        "Sentinel ended at once: %s%s%s (log: %s)", where ? where : "",
                        where ? ": " : "", last, server->log_path);
    (void)proc_terminate(&server->process, SIGTERM, KILL_MARGIN / 2, deadline_in(KILL_MARGIN));
    return ocf_fail(OCF_ERR_GENERIC, "Sentinel was started, but gave no answer in time");
}

enum ocf_exit sentinel_launch(struct sentinel_server *server, struct redis_client **client)
{
    const char *const argv[] = {server->binary, server->conf_path, NULL};
    const struct proc_spec spec = {
        .argv = argv,
        .user = server_user(server->params->user, server->binary),
        .dir = server->directory,
        .log_path = server->log_path,
        .nofile = FILES_MAX,
    };
    off_t from = server_log_end(server->log_path);
    int rc = proc_start(&spec, &server->process);

    if (rc == -ESRCH) /* it ended before it could be recorded */
        return report_failed_launch(server, from, rc);
    if (rc)
        return ocf_fail(OCF_ERR_GENERIC, "%s could not be started: %s", server->binary,
                        strerror(-rc));
    rc = server_record(server->context, &server->process);
    if (rc)
        log_warning("the process could not be recorded: %s", strerror(-rc));
    rc = await_first_answer(server, client);
    if (rc == 0)
        return OCF_SUCCESS;
    server_forget(server->context);
    return report_failed_launch(server, from, rc);
}

enum ocf_exit sentinel_end(const struct sentinel_server *server, const struct proc_id *id)
{
    int rc = proc_terminate(id, SIGTERM, TERM_MS, server->context->deadline);

    if (rc)
        return ocf_fail(OCF_ERR_GENERIC, "Sentinel, pid %d, could not be ended: %s", (int)id->pid,
                        proc_terminate_error(rc));
    server_forget(server->context);
    return OCF_SUCCESS;
}
