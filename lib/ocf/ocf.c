// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The skeleton of an OCF resource agent: from argv and environment to one action, and from there to
 * one exit code and one exit reason.
 */
#include "lib/ocf/ocf.h"

#include "config.h"
#include "lib/base/log.h"
#include "lib/base/privileges.h"

#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#define NOTE_MAX 512

static const char *run_root = RHA_RUN_DIR;
static const char *state_root = RHA_STATE_DIR;

static const char *env(const char *name)
{
    const char *value = getenv(name);

    return str_is_empty(value) ? NULL : value;
}

static int64_t env_number(const char *name, int64_t min, int64_t max, int64_t missing)
{
    const char *text = env(name);
    int64_t value;

    if (!text)
        return missing;
    if (parse_int64(text, min, max, &value) == 0)
        return value;
    log_warning("%s: \"%s\" is not a number in range, and not used; expected %" PRId64
                " to %" PRId64,
                name, text, min, max);
    return missing;
}

static bool env_bool(const char *name)
{
    bool value = false;

    return parse_bool(env(name), &value) == 0 && value;
}

static const char *param_from_env(const char *name, void *data)
{
    cleanup_free char *variable = xasprintf("OCF_RESKEY_%s", name);

    return getenv(variable);
}

static char **captured_reason;

void ocf_capture_reasons(char **reason)
{
    captured_reason = reason;
}

enum ocf_exit ocf_fail(enum ocf_exit code, const char *format, ...)
{
    cleanup_free char *text = NULL;
    va_list args;

    va_start(args, format);
    text = xvasprintf(format, args);
    va_end(args);
    /* Pacemaker takes what follows the last prefix, up to the end of its line (128 bytes of it). */
    str_one_line(text);
    if (captured_reason) {
        free(*captured_reason);
        *captured_reason = steal_pointer(&text);
        return code;
    }
    log_error("%s", text);
    fprintf(stderr, "ocf-exit-reason:%s\n", text);
    return code;
}

enum ocf_exit ocf_fault(int error)
{
    switch (-error) {
    case ENOENT:
    case ENOTDIR:
    case ENOTSUP:
    case ESRCH:
        return OCF_ERR_INSTALLED;
    case EACCES:
    case EFBIG:
    case EINVAL:
    case EISDIR:
    case EKEYREJECTED:
    case ELOOP:
    case ENAMETOOLONG:
    case ENOKEY:
    case ENXIO:
    case EPERM:
        return OCF_ERR_ARGS;
    default:
        return OCF_ERR_GENERIC;
    }
}

static void usage_print(const struct ocf_agent *agent, FILE *out)
{
    fprintf(out, "usage: %s {", agent->name);
    for (const struct ocf_action *action = agent->actions; action->name; action++)
        if (ocf_action_find(agent, action->name) == action)
            fprintf(out, "%s|", action->name);
    fprintf(out, "meta-data|usage}\n"
                 "An OCF resource agent: parameters are read from OCF_RESKEY_NAME, the resource's\n"
                 "name from OCF_RESOURCE_INSTANCE. `meta-data` lists the parameters.\n");
}

static enum ocf_exit print(const struct ocf_agent *agent,
                           void (*what)(const struct ocf_agent *, FILE *))
{
    what(agent, stdout);
    if (fflush(stdout) || ferror(stdout))
        return ocf_fail(OCF_ERR_GENERIC, "standard output cannot be written: %s", strerror(errno));
    return OCF_SUCCESS;
}

/* A folder is named after the instance. */
static enum ocf_exit instance_check(const char *instance)
{
    if (!*instance || strchr(instance, '/') || str_eq(instance, ".") || str_eq(instance, ".."))
        return ocf_fail(OCF_ERR_ARGS,
                        "OCF_RESOURCE_INSTANCE: \"%s\" is not a resource's name; expected one "
                        "without /",
                        instance);
    return OCF_SUCCESS;
}

/* The time that is kept for answering: a tenth, 200 ms to 2 s, but never more than half. */
static int64_t margin_ms(int64_t timeout_ms)
{
    int64_t margin = MAX(200, MIN(timeout_ms / 10, 2000));

    return MIN(margin, timeout_ms / 2);
}

static void context_read(struct ocf_context *context, const struct ocf_agent *agent,
                         const char *action)
{
    int64_t timeout = env_number("OCF_RESKEY_CRM_meta_timeout", 1, INT64_MAX, OCF_TIMEOUT_S * 1000);
    const char *id = env("OCF_RESKEY_CRM_meta_on_node_uuid");
    int64_t number;

    context->agent = agent->name;
    context->action = action;
    context->node = env("OCF_RESKEY_CRM_meta_on_node");
    context->in_cluster = context->node != NULL;
    /* Pacemaker knows a member of corosync's cluster by a number, any other node by its name. */
    context->is_remote = id && parse_int64(id, 0, UINT32_MAX, &number) < 0;
    context->is_clone = env("OCF_RESKEY_CRM_meta_clone") != NULL;
    /* Pacemaker (2.1.5 looked at) tells a promotable clone by how many may be promoted. */
    context->is_promotable = env_bool("OCF_RESKEY_CRM_meta_promotable") ||
                             env("OCF_RESKEY_CRM_meta_promoted_max") ||
                             env("OCF_RESKEY_CRM_meta_master_max");
    /* Pacemaker passes no interval at all to a probe. */
    context->interval_ms = env_number("OCF_RESKEY_CRM_meta_interval", 0, INT64_MAX, 0);
    context->is_probe = str_eq(action, "monitor") && context->interval_ms == 0;
    context->for_unpromoted = str_eq(env("OCF_RESKEY_CRM_meta_role"), "Unpromoted") ||
                              str_eq(env("OCF_RESKEY_CRM_meta_role"), "Slave"); /* as of old */
    context->check_level = (int)env_number("OCF_CHECK_LEVEL", 0, INT_MAX, 0);
    context->deadline = deadline_in(timeout - margin_ms(timeout));
}

/* validate-all changes nothing: an administrator may run it as any user, and pcs runs it for an
 * instance "test". */
static enum ocf_exit directories_make(const struct ocf_context *context)
{
    const char *const paths[] = {context->run_dir, context->state_dir};

    for (size_t i = 0; i < ARRAY_SIZE(paths) && !str_eq(context->action, "validate-all"); i++) {
        int rc = dir_make(paths[i], 0700);

        if (rc)
            return ocf_fail(rc == -EACCES || rc == -EPERM ? OCF_ERR_PERM : OCF_ERR_GENERIC,
                            "%s cannot be made: %s; agents run as root", paths[i], strerror(-rc));
    }
    return OCF_SUCCESS;
}

static enum ocf_exit action_prepare(const struct ocf_context *context, bool must_be_valid,
                                    const char *problem)
{
    enum ocf_exit code;

    /* A reloadable value may go bad while servers run on all nodes: OCF_ERR_CONFIGURED would end
     * them all. */
    if (problem && must_be_valid)
        return ocf_fail(context->params_name_server ? OCF_ERR_ARGS : OCF_ERR_CONFIGURED, "%s",
                        problem);
    if (problem)
        log_warning("%s goes on although %s", context->action, problem);
    code = directories_make(context);
    /* stop and probes go on without the folders: a full or read-only disk must not end in fencing.
     */
    return must_be_valid ? code : OCF_SUCCESS;
}

/*
 * Pacemaker gives a bad reloadable value to reload-agent, and then to each monitor. If one of them
 * failed, Pacemaker would end the server, which could not be started with that value
 * (Pacemaker 2.1.5 does so for OCF_DEGRADED from reload-agent too). So the reload succeeds and
 * changes nothing (action_run), and the monitor of a healthy server tells why.
 */
static enum ocf_exit monitor_judge(const char *problem, enum ocf_exit code)
{
    if (code == OCF_SUCCESS)
        return ocf_fail(OCF_DEGRADED, "%s", problem);
    if (code == OCF_RUNNING_PROMOTED)
        return ocf_fail(OCF_DEGRADED_PROMOTED, "%s", problem);
    return code;
}

/*
 * `crm_resource --force-...`, and a call by hand, run an action of the cluster's resource without
 * the cluster's variables. So each action of the cluster leaves a note of them, and an action
 * without them reads it. A boot empties /run, and Pacemaker probes every resource after that. *node
 * is freed by the caller, after the action.
 */
static void cluster_find(struct ocf_context *context, char **node)
{
    cleanup_free char *path = xasprintf("%s/cluster", context->run_dir);
    cleanup_free char *noted = NULL;
    cleanup_free char *now = NULL;
    int is_clone, is_promotable;

    (void)file_read(path, NOTE_MAX, &noted);
    if (!context->in_cluster) {
        if (!noted || sscanf(noted, "%d %d %ms", &is_clone, &is_promotable, node) != 3)
            return;
        context->node = *node;
        context->in_cluster = context->is_forced = true;
        context->is_clone = is_clone;
        context->is_promotable = is_promotable;
        return;
    }
    now = xasprintf("%d %d %s\n", context->is_clone, context->is_promotable, context->node);
    if (!str_eq(now, noted))
        (void)file_write_atomic(path, now, 0600);
}

static enum ocf_exit action_run(const struct ocf_agent *agent, const struct ocf_action *action,
                                struct ocf_context *context)
{
    cleanup_free char *run_dir = xasprintf("%s/%s/%s", run_root, agent->name, context->instance);
    cleanup_free char *state_dir =
        xasprintf("%s/%s/%s", state_root, agent->name, context->instance);
    cleanup_free void *params = xcalloc(1, agent->params_size);
    cleanup_free char *problem = NULL;
    cleanup_free char *node = NULL;
    enum ocf_exit code;
    int rc;

    context->run_dir = run_dir;
    context->state_dir = state_dir;
    rc = params_parse(agent->params, params, param_from_env, NULL, &problem);
    context->params_valid = !rc;
    context->params_name_server = rc != -EINVAL;
    if (problem && str_eq(context->action, "reload-agent"))
        return ocf_fail(OCF_SUCCESS, "not reloaded, what runs goes on as before: %s", problem);
    code = action_prepare(context, action->needs_valid_params && !context->is_probe, problem);
    cluster_find(context, &node);
    if (!code)
        code = action->run(context, params);
    return problem && str_eq(context->action, "monitor") && !context->is_probe
               ? monitor_judge(problem, code)
               : code;
}

static enum ocf_exit action_start(const struct ocf_agent *agent, const struct ocf_action *action)
{
    const char *given = getenv("OCF_RESOURCE_INSTANCE"); /* NULL: by hand */
    const char *name = given ? given : agent->name;
    /* Pacemaker names an instance of an anonymous clone "redis:0". */
    cleanup_free char *instance = xasprintf("%.*s", (int)strcspn(name, ":"), name);
    cleanup_free char *tag = xasprintf("%s(%s)", agent->name, instance);
    struct ocf_context context = {.instance = instance};
    enum ocf_exit code;

    log_open(tag, env_bool("HA_debug"));
    context_read(&context, agent, action->name);
    code = instance_check(instance);
    return code ? code : action_run(agent, action, &context);
}

int ocf_main(const struct ocf_agent *agent, int argc, char **argv)
{
    const char *name = argc > 1 && argv ? argv[1] : NULL;
    const struct ocf_action *action = name ? ocf_action_find(agent, name) : NULL;

    log_open(agent->name, false);
    signal(SIGPIPE, SIG_IGN);
    disable_core_dumps();
    signal(SIGCHLD, SIG_DFL); /* ignored by a parent, it would take our children's exit codes */
    if (!name) {
        usage_print(agent, stderr);
        return OCF_ERR_ARGS;
    }
    /* These read no environment, so that anybody can run them anywhere. */
    if (str_eq(name, "meta-data"))
        return print(agent, ocf_print_metadata);
    if (str_eq(name, "usage"))
        return print(agent, usage_print);
    if (str_eq(name, "man"))
        return print(agent, ocf_print_man);
    if (str_eq(name, "markdown"))
        return print(agent, ocf_print_markdown);
    if (!action) {
        usage_print(agent, stderr);
        return OCF_ERR_UNIMPLEMENTED;
    }
    return action_start(agent, action);
}
