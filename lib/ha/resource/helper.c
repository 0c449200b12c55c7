// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Starts, pings and stops an agent's helper daemon. The agent receives its parameters in the
 * environment, which the helper does not inherit, so they are passed on in a file.
 */
#include "lib/ha/resource/helper.h"

#include "config.h"
#include "lib/base/file.h"
#include "lib/base/log.h"
#include "lib/base/socket.h"
#include "lib/base/str.h"
#include "lib/ha/resource/process.h"
#include "lib/ha/resource/state_file.h"
#include <errno.h>
#include <linux/capability.h>
#include <signal.h>
#include <string.h>
#include <sys/param.h>

/* A helper replies much sooner unless it is stopped or lacks CPU time. */
constexpr int PING_MS = 500;
constexpr int BUSY_PING_MS = 3000;
constexpr int PARAMS_MAX = 65536;
constexpr int READY_MS = 3000;
constexpr int READY_POLL_MS = 20;
constexpr int TERM_GRACE_MS = 1000;

/*
 * A helper needs these capabilities to access the files, processes and IPC of the servers' users
 * and of Pacemaker, to reset the client connections of a virtual IP that has moved, and to drop all
 * privileges when it starts a server.
 */
#define CAPABILITIES                                                                               \
    (1 << CAP_CHOWN | 1 << CAP_DAC_OVERRIDE | 1 << CAP_KILL | 1 << CAP_NET_RAW | 1 << CAP_SETGID | \
     1 << CAP_SETUID | 1 << CAP_SETPCAP | 1 << CAP_SYS_PTRACE)

struct ocf_context helper_context(const char *agent, const char *instance, const char *node)
{
    return (struct ocf_context){.agent = agent,
                                .action = "watch",
                                .instance = instance,
                                .node = node,
                                .in_cluster = true,
                                .is_clone = true,
                                .is_promotable = true,
                                .params_valid = true,
                                .identity_params_valid = true,
                                .run_dir = xasprintf("%s/%s/%s", RHA_RUN_DIR, agent, instance),
                                .state_dir = xasprintf("%s/%s/%s", RHA_STATE_DIR, agent, instance)};
}

/*
 * Returns the second part of the helper's program name, which is also the base name of its files.
 */
static const char *name_of(const struct ocf_context *context)
{
    return str_eq(context->agent, "sentinel") ? "feed" : "watch";
}

char *helper_path(const struct ocf_context *context, const char *suffix)
{
    return xasprintf("%s/%s.%s", context->run_dir, name_of(context), suffix);
}

int helper_request(const struct ocf_context *context, const char *request, struct deadline deadline,
                   char line[REQUEST_LINE_SIZE])
{
    cleanup_free char *path = helper_path(context, "sock");
    cleanup_free char *text = xasprintf("%s\n", request), *reply = nullptr;
    cleanup_close int fd = fd_unix_connect(path);
    int rc;

    if (fd < 0)
        return fd;
    rc = fd_request(fd, text, REQUEST_LINE_SIZE - 1, deadline, &reply);
    if (rc)
        return rc;
    snprintf(line, REQUEST_LINE_SIZE, "%.*s", (int)strcspn(reply, "\n"), reply);
    return 0;
}

/* Returns 0, -EPROTO for an unexpected reply, or an error of helper_request(). */
static int ping(const struct ocf_context *context, int64_t timeout_ms, char line[REQUEST_LINE_SIZE])
{
    struct deadline deadline = deadline_min(context->deadline, deadline_in(timeout_ms));
    int rc = helper_request(context, "ping", deadline, line);

    return rc || str_starts(line, "done") ? rc : -EPROTO;
}

bool helper_ping(const struct ocf_context *context, char line[REQUEST_LINE_SIZE])
{
    cleanup_free char *log = helper_path(context, "log");
    cleanup_free char *process = helper_path(context, "process");
    struct proc_id id;
    bool is_recorded = proc_load(process, &id) == 0;
    uint64_t before_ns = is_recorded ? proc_sched_time_ns(&id) : 0;
    int rc;

    server_log_trim(log);
    rc = ping(context, PING_MS, line);
    /* A new helper would be just as slow, and would have to wait for Corosync as well. */
    if (rc == -ETIMEDOUT && is_recorded && proc_is_busy(&id, before_ns, PING_MS))
        rc = ping(context, MIN(BUSY_PING_MS, deadline_left_ms(context->deadline) / 2), line);
    if (rc == -ETIMEDOUT)
        log_warning("%s-%s does not respond", context->agent, name_of(context));
    return rc == 0;
}

bool helper_is_running(const struct ocf_context *context)
{
    cleanup_free char *path = helper_path(context, "process");
    struct proc_id id;

    return proc_load(path, &id) == 0 && proc_check(&id) != PROC_GONE;
}

enum proc_state helper_find_server(const struct ocf_context *context, int64_t restart_ms,
                                   struct proc_id *id)
{
    struct deadline deadline = deadline_min(context->deadline, deadline_in(restart_ms));
    enum proc_state state;

    do
        state = server_recorded(context, id);
    while (state == PROC_GONE && helper_is_running(context) &&
           deadline_sleep(deadline, READY_POLL_MS));
    return state;
}

char *helper_params_text(const struct param *table, const void *params)
{
    cleanup_strlist struct strlist lines = {};

    for (const struct param *param = table; param->name; param++) {
        cleanup_free char *value = param_text(param, params);
        bool is_number = param->type == PARAM_INTEGER || param->type == PARAM_MS;
        bool is_unset = is_number ? str_eq(value, "0") : str_is_empty(value);

        if (!is_unset)
            strlist_add(&lines, xasprintf("%s %s\n", param->name, value));
    }
    return strlist_join((const char *const *)lines.item, "", "");
}

static const char *param_from_lines(const char *name, void *data)
{
    const char *text = data;
    size_t length = strlen(name);

    for (const char *line = text; line; line = strchr(line, '\n')) {
        line += *line == '\n';
        if (strncmp(line, name, length) == 0 && line[length] == ' ')
            return xstrndup(line + length + 1, strcspn(line + length + 1, "\n"));
    }
    return nullptr;
}

char *helper_params_value(const char *path, const char *name)
{
    cleanup_free char *text = nullptr;

    return file_read(path, PARAMS_MAX, &text) ? nullptr : (char *)param_from_lines(name, text);
}

int helper_params_read(const struct ocf_context *context, const struct param *table, void *params)
{
    cleanup_free char *path = helper_path(context, "params");
    cleanup_free char *text = nullptr;
    cleanup_free char *problems = nullptr;
    int rc = file_read(path, PARAMS_MAX, &text);

    if (!rc)
        rc = params_parse(table, params, param_from_lines, text, &problems);
    if (rc)
        log_error("cannot read parameters from %s: %s", path, problems ? problems : strerror(-rc));
    return rc;
}

static int launch_process(const struct ocf_context *context, struct proc_id *id)
{
    cleanup_free char *program =
        xasprintf(RHA_LIBEXEC_DIR "/%s-%s", context->agent, name_of(context));
    const char *const argv[] = {program, context->instance, context->node, nullptr};
    cleanup_free char *log = helper_path(context, "log");
    cleanup_free char *process = helper_path(context, "process");
    struct proc_spec spec = {.argv = argv, .log_path = log, .capabilities = CAPABILITIES};
    int rc;

    /* haproxy-watch reloads HAProxy, whose configuration may need any capability. */
    if (str_eq(context->agent, "haproxy"))
        spec.capabilities = 0;
    /* vrrp-watch removes addresses, and restarts keepalived, which raises its own priority. */
    if (str_eq(context->agent, "vrrp"))
        spec.capabilities |= 1 << CAP_NET_ADMIN | 1 << CAP_SYS_NICE | 1 << CAP_SYS_RESOURCE;
    /* Recent kernels require this of redis-watch for a filter on the server's TCP sockets. */
    if (str_eq(context->agent, "redis"))
        spec.capabilities |= 1 << CAP_NET_ADMIN;
    server_log_trim(log);
    rc = proc_start(&spec, id);
    if (rc)
        return rc;
    log_notice("started %s, pid %d", program, (int)id->pid);
    return proc_save(process, id);
}

int helper_terminate(const struct ocf_context *context)
{
    cleanup_free char *path = helper_path(context, "process");
    struct proc_id id;
    int rc = proc_load(path, &id);

    if (rc == -ENOENT)
        return 0;
    if (rc == 0 && proc_check(&id) != PROC_GONE)
        rc = proc_terminate(&id, SIGTERM, TERM_GRACE_MS, context->deadline);
    if (!rc)
        return file_remove(path);
    log_warning("cannot stop %s-%s: %s", context->agent, name_of(context), strerror(-rc));
    return rc;
}

/*
 * Replaces the helper and waits until the new one responds. If `params` is NULL, the existing
 * parameter file is kept. Returns 0 on success, -ECHILD if the helper exited immediately (its log
 * has the reason), -ETIMEDOUT, or another -errno.
 */
static int launch(const struct ocf_context *context, const char *params)
{
    struct deadline ready = deadline_min(context->deadline, deadline_in(READY_MS));
    cleanup_free char *params_file = xasprintf("%s.params", name_of(context));
    char line[REQUEST_LINE_SIZE];
    struct proc_id id;
    int rc = helper_terminate(context);

    if (!rc && params)
        rc = state_file_write(context->run_dir, params_file, params);
    if (!rc)
        rc = launch_process(context, &id);
    if (rc)
        return rc;
    while (ping(context, PING_MS, line)) {
        if (proc_check(&id) == PROC_GONE)
            return -ECHILD;
        if (!deadline_sleep(ready, READY_POLL_MS))
            return -ETIMEDOUT;
    }
    return 0;
}

void helper_launch(const struct ocf_context *context, const struct param *table, const void *params,
                   const char *consequence)
{
    cleanup_free char *log = helper_path(context, "log"), *text = nullptr;
    cleanup_free char *params_path = helper_path(context, "params");
    int rc;

    if (!context->in_cluster)
        return;
    if (context->params_valid || access(params_path, F_OK) < 0)
        text = helper_params_text(table, params);
    rc = launch(context, text);
    if (rc)
        log_error("%s-%s is not running (%s), so %s; see %s", context->agent, name_of(context),
                  strerror(-rc), consequence, log);
}
